//! Searches the moments of a core for two between which the count is off.
//!
//! The shortest story wins. [`CountFact::holds`] checks it before it is told.

use std::cmp::Reverse;

use anachron_vocabulary::{Operation, OperationId, Value};

use super::{
    CountFact, Quantity, Range, bound, can_add_up, counted, increments, is_beyond, is_still_held, permits,
    sum,
};
use crate::explain::elements::{attempts, taken};
use crate::explain::fact::Fact;
use crate::explain::stretch::{From, Stretch, Times, Until};
use crate::explain::subject::Subject;
use crate::explain::words::{Voice, is_acquire, times as often};
use crate::explain::{AnomalyKind, Candidate};
use crate::{Budget, CoreOperation, Model};

/// Of more moments than this only the first are looked at.
const MOMENTS: usize = 40;
/// In a collection's counterexample of more than this many operations, only the last [`LAST_MOMENTS`] moments are examined.
const LARGE_COLLECTION: usize = 100;
const LAST_MOMENTS: usize = 6;
/// Operations that all stretches together may look at.
const EFFORT: usize = 50_000_000;
/// Up to this many operations are told one by one.
const TOLD: usize = 8;
/// Of a lock, up to this many.
const TOLD_OF_A_LOCK: usize = 4;
/// A choice among more increments than this is not told.
const CHOSEN_FROM: usize = 12;

/// A stretch in which the count is off.
struct Miscount {
    quantity: Quantity,
    stretch: Stretch,
    raises: bool,
    possible: Vec<OperationId>,
    certain: Vec<OperationId>,
}

impl Miscount {
    /// The fewer operations, the better the story. Of equals, one between two operations is the best.
    fn cost(&self) -> (usize, bool, bool, bool) {
        let Stretch { from, until } = self.stretch;
        let operations = self.possible.len() + self.certain.len();
        (operations, matches!(from, From::Call(_)), matches!(until, Until::End(_)), self.raises)
    }
}

/// The quantities that the core speaks of.
fn quantities(subject: &Subject<'_>, core: &[CoreOperation]) -> Vec<Quantity> {
    let of = |value: fn(&Subject<'_>, OperationId) -> Option<Value>| {
        let mut values: Vec<Value> = core.iter().filter_map(|kept| value(subject, kept.id)).collect();
        values.sort();
        values.dedup();
        values
    };
    match subject.model() {
        Model::Mutex | Model::FencingLock | Model::Semaphore => vec![Quantity::Held(None)],
        Model::OwnedLock | Model::ReentrantLock => {
            let owners = of(|subject, id| match &subject.record(id).operation {
                Operation::AcquireAs(owner) | Operation::ReleaseAs(owner) => Some(owner.clone()),
                _ => None,
            });
            owners.into_iter().map(|owner| Quantity::Held(Some(owner))).collect()
        }
        Model::Counter => vec![Quantity::Count],
        Model::Queue | Model::Stack | Model::PriorityQueue => {
            let elements = attempts::spoken_of(subject, core).into_iter().map(Some);
            elements.chain([None]).map(Quantity::Copies).collect()
        }
        Model::Set | Model::Multiset | Model::List => {
            let elements = attempts::spoken_of(subject, core).into_iter();
            elements.map(|element| Quantity::Copies(Some(element))).collect()
        }
        _ => of(|subject, id| subject.found(id).cloned()).into_iter().map(Quantity::Holds).collect(),
    }
}

/// The operations of the core whose moments count, earliest return first.
fn moments(subject: &Subject<'_>, core: &[CoreOperation], quantity: &Quantity) -> Vec<OperationId> {
    let limits = quantity.limits(subject);
    let counts = |&id: &OperationId| match quantity {
        // What a read shows of a register is told in other ways.
        Quantity::Holds(_) => quantity.change(subject, id) == [-1, -1],
        _ => quantity.shown(subject, id) != [limits, limits],
    };
    let mut ids: Vec<OperationId> =
        core.iter().map(|kept| kept.id).filter(|&id| subject.is_ok(id)).filter(counts).collect();
    anachron_sorted::by_key(&mut ids, |&id| (subject.record(id).returned(), id));
    ids
}

/// All stretches between these moments, or since the start.
fn stretches(subject: &Subject<'_>, moments: &[OperationId], most: usize) -> Vec<Stretch> {
    let near = &moments[..moments.len().min(most)];
    let froms =
        || std::iter::once(From::Start).chain(near.iter().flat_map(|&id| [From::After(id), From::Call(id)]));
    let untils = near.iter().flat_map(|&id| [Until::Before(id), Until::End(id)]);
    let mut stretches: Vec<Stretch> =
        untils.flat_map(|until| froms().map(move |from| Stretch { from, until })).collect();
    // A core that is large is so because it is all needed.
    let first = moments.iter().copied().min_by_key(|&id| (subject.record(id).call, id));
    if let (Some(first), Some(&last), true) = (first, moments.last(), moments.len() > near.len()) {
        let until = Until::End(last);
        stretches.extend([From::Call(first), From::Start].map(|from| Stretch { from, until }));
    }
    stretches
}

/// The best story by counting.
pub(crate) fn miscounted(
    subject: &Subject<'_>,
    core: &[CoreOperation],
    budget: &mut Budget<'_>,
) -> Vec<Candidate> {
    let times = Times::of(subject);
    let mut best: Option<Miscount> = None;
    for quantity in quantities(subject, core) {
        if budget.stopped() {
            break;
        }
        let movers: Vec<(OperationId, Range)> = subject
            .possible()
            .map(|id| (id, quantity.change(subject, id)))
            .filter(|(_, change)| *change != [0, 0])
            .collect();
        let mut moments = moments(subject, core, &quantity);
        if matches!(subject.model(), Model::Queue | Model::Stack | Model::PriorityQueue)
            && core.len() > LARGE_COLLECTION
        {
            // Such a counterexample holds every earlier operation on its elements, and the violation is at its end.
            moments.drain(..moments.len().saturating_sub(LAST_MOMENTS));
        }
        let affordable = (EFFORT / movers.len().max(1) / 8).isqrt().clamp(4, MOMENTS);
        for stretch in stretches(subject, &moments, affordable).into_iter().take_while(|_| !budget.stopped())
        {
            if !stretch.is_sound(&times) {
                continue;
            }
            for raises in [false, true] {
                let found = miscount(subject, &times, &quantity, stretch, raises, &movers);
                if let Some(found) = found
                    && best.as_ref().is_none_or(|best| found.cost() < best.cost())
                {
                    best = Some(found);
                }
            }
        }
    }
    best.map(|found| story(subject, found)).into_iter().collect()
}

/// Counts one stretch.
fn miscount(
    subject: &Subject<'_>,
    times: &Times<'_>,
    quantity: &Quantity,
    stretch: Stretch,
    raises: bool,
    movers: &[(OperationId, Range)],
) -> Option<Miscount> {
    let side = usize::from(raises);
    let beyond = |changed: i128| {
        let bound = bound(subject, quantity, stretch, raises, changed);
        is_beyond(subject, quantity, stretch, raises, bound)
    };
    let inside = || movers.iter().filter(|(id, _)| stretch.may_hold(times, *id));
    let counts = |change: i128| if raises { change > 0 } else { change < 0 };
    let possible: Vec<OperationId> =
        inside().filter(|(_, change)| counts(change[side])).map(|(id, _)| *id).collect();
    let mut changed = sum(subject, quantity, &possible, raises);
    let mut certain = Vec::new();
    if !beyond(changed) {
        let opposite = |(id, change): &&(OperationId, Range)| {
            change[side] != 0 && !counts(change[side]) && subject.is_ok(*id) && stretch.must_hold(times, *id)
        };
        let mut helpers: Vec<(OperationId, Range)> = inside().filter(opposite).copied().collect();
        // No need to sort them where they can't be enough.
        if !beyond(changed + helpers.iter().map(|(_, change)| change[side]).sum::<i128>()) {
            return None;
        }
        anachron_sorted::by_key(&mut helpers, |(id, change)| (Reverse(change[side].abs()), *id));
        for (id, change) in helpers {
            certain.push(id);
            changed += change[side];
            if beyond(changed) {
                break;
            }
        }
    }
    Some(Miscount { quantity: quantity.clone(), stretch, raises, possible, certain })
}

fn story(subject: &Subject<'_>, found: Miscount) -> Candidate {
    let (kind, headline) = headline(subject, &found);
    let Miscount { quantity, stretch, raises, possible, certain } = found;
    let mut named: Vec<OperationId> = stretch.operations().collect();
    let is_lock = matches!(quantity, Quantity::Held(_));
    let mut sentences = Vec::new();
    let mut crowd = crowd(subject, stretch, &certain);
    let are_two = crowd.len() == 2 && possible.is_empty();
    let holders = if is_lock && !raises && !are_two { two_holders(subject, &crowd) } else { None };
    let still_held = holders.map(|[holder, taker]| Fact::StillHeld { holder, taker });
    if is_lock && certain.len() + 2 > TOLD_OF_A_LOCK {
        let both = holders.into_iter().flatten().map(Fact::Did);
        sentences.extend(still_held.map(|still_held| both.chain([still_held]).collect()));
        anachron_sorted::by_key(&mut crowd, |&id| (subject.record(id).call, id));
        sentences.push(vec![Fact::AllDid(crowd)]);
    } else {
        named.extend(&certain[..certain.len().min(TOLD)]);
        named.extend(possible.iter().filter(|_| !is_lock && possible.len() <= TOLD));
        sentences = attempts::told(subject, &named);
        if let Some(last) = sentences.last_mut() {
            last.extend(still_held);
        }
    }
    let only = CountFact::Possible { quantity: quantity.clone(), stretch, raises, operations: possible };
    sentences.push(vec![Fact::Count(only)]);
    sentences.push(vec![Fact::Count(CountFact::Impossible { quantity, stretch, raises, certain })]);
    Candidate { kind, headline, sentences }
}

/// The operations of one kind of which there are too many: those that are certain, and those at the ends that are like them.
pub(crate) fn crowd(subject: &Subject<'_>, stretch: Stretch, certain: &[OperationId]) -> Vec<OperationId> {
    let (Until::Before(last) | Until::End(last)) = stretch.until;
    let kind = certain.first().copied().unwrap_or(last);
    let acquires = |id: OperationId| is_acquire(&subject.record(id).operation);
    let mut crowd: Vec<OperationId> = stretch
        .operations()
        .filter(|&id| acquires(id) == acquires(kind))
        .chain(certain.iter().copied())
        .collect();
    crowd.sort_unstable();
    crowd.dedup();
    crowd
}

/// Two grants of a crowd of which the second came while the first owner still held the lock: the latest ones.
fn two_holders(subject: &Subject<'_>, crowd: &[OperationId]) -> Option<[OperationId; 2]> {
    if matches!(subject.model(), Model::Semaphore | Model::ReentrantLock) {
        return None;
    }
    let mut grants = crowd.to_vec();
    anachron_sorted::by_key(&mut grants, |&id| Reverse((subject.record(id).returned(), id)));
    grants.truncate(TOLD);
    let before = |index: usize| grants[index + 1..].iter().map(move |&holder| (holder, index));
    let pairs = (0..grants.len()).flat_map(before);
    pairs
        .map(|(holder, index)| [holder, grants[index]])
        .find(|&[holder, taker]| is_still_held(subject, holder, taker))
}

fn headline(subject: &Subject<'_>, found: &Miscount) -> (AnomalyKind, String) {
    let voice = Voice::new(subject);
    let Miscount { quantity, stretch, raises, possible, certain } = found;
    let (Until::Before(last) | Until::End(last)) = stretch.until;
    let (did, object) = (voice.did(last), voice.object());
    match quantity {
        Quantity::Held(owner) => {
            let crowd = crowd(subject, *stretch, certain);
            match (raises, crowd.as_slice()) {
                (true, _) if owner.is_some() => {
                    (AnomalyKind::ReleaseWithoutHold, format!("{did} without holding it"))
                }
                (true, _) => (
                    AnomalyKind::ReleaseWithoutHold,
                    format!("{} released {object} while it was free", voice.client(last)),
                ),
                (false, _) if subject.model() == Model::Semaphore => {
                    let taken = sum(subject, quantity, &crowd, true);
                    let all = permits(subject);
                    let headline = match all {
                        0 => {
                            format!(
                                "{taken} permits of {object} were acquired before enough had been released"
                            )
                        }
                        all => format!(
                            "{taken} permits of {object} were held concurrently, but its limit is {all}"
                        ),
                    };
                    (AnomalyKind::TooManyHolders, headline)
                }
                (false, &[a, b]) if possible.is_empty() => {
                    let (a, b) = (voice.client(a), voice.client(b));
                    let headline = if a == b {
                        format!("{a} acquired {object} twice with no release in between")
                    } else {
                        format!("{a} and {b} both acquired {object} with no release in between")
                    };
                    (AnomalyKind::TwoHolders, headline)
                }
                (false, crowd) => {
                    let headline = if let Some([holder, taker]) = two_holders(subject, crowd) {
                        let [holder, taker] = [holder, taker].map(|id| voice.client(id));
                        format!("{taker} acquired {object} while {holder} held it")
                    } else {
                        let times = often(crowd.len());
                        format!("{object} was acquired {times} with too few releases in between")
                    };
                    (AnomalyKind::TwoHolders, headline)
                }
            }
        }
        Quantity::Count => {
            let than = if *raises { "higher" } else { "lower" };
            (
                AnomalyKind::ImpossibleValue,
                format!("{did}, which is {than} than any possible value at that point"),
            )
        }
        Quantity::Copies(element) => headline_of_copies(subject, found, element.as_ref(), last),
        Quantity::Holds(value) if subject.model() == Model::LeaderRegister => (
            AnomalyKind::DoubleWinner,
            format!("{value} resigned more often than it could have become leader"),
        ),
        Quantity::Holds(value) => (
            AnomalyKind::DoubleWinner,
            format!("more operations changed {object} from {value} than could have found that value"),
        ),
    }
}

fn headline_of_copies(
    subject: &Subject<'_>,
    found: &Miscount,
    element: Option<&Value>,
    last: OperationId,
) -> (AnomalyKind, String) {
    let voice = Voice::new(subject);
    let is_list = subject.model() == Model::List;
    let is_taken = taken(subject, last).is_some_and(|taken| element.is_none_or(|it| it == taken));
    let it = element.map_or_else(|| "an element".to_owned(), Value::to_string);
    let (did, object) = (voice.did(last), voice.object());
    match (found.stretch.until, found.raises) {
        (Until::End(_), false) => (
            AnomalyKind::DoubleWinner,
            format!("{it} was added to {object} as a new element while it was already present"),
        ),
        (Until::End(_), true) => (
            AnomalyKind::DeliveredTwice,
            format!("{it} was removed from {object} more often than it was inserted"),
        ),
        (Until::Before(_), true) if is_list => (
            AnomalyKind::DuplicateAppend,
            format!("{did}, which contains {it} more often than it was appended"),
        ),
        (Until::Before(_), true) if is_taken => {
            (AnomalyKind::DeliveredTwice, format!("{did}, but every copy of {it} had already been removed"))
        }
        (Until::Before(_), true) => (
            AnomalyKind::StaleRead,
            format!("{did}, but {object} could not still have contained that many copies of {it}"),
        ),
        (Until::Before(_), false) if is_list => {
            (AnomalyKind::LostAppend, format!("{did}, which is missing an acknowledged append of {it}"))
        }
        (Until::Before(_), false) if taken(subject, last).is_some() => {
            (AnomalyKind::OutOfOrder, format!("{did}, but {it} should have been removed first"))
        }
        (Until::Before(_), false) => {
            (AnomalyKind::Vanished, format!("{did}, but {object} still contained {it}"))
        }
    }
}

/// A counter that changed by something that no choice of increments adds up to.
pub(crate) fn no_choice(subject: &Subject<'_>, core: &[CoreOperation]) -> Vec<Candidate> {
    let times = Times::of(subject);
    let moments = moments(subject, core, &Quantity::Count);
    for stretch in stretches(subject, &moments, subject.compared(MOMENTS)) {
        let Some(change) = counted(subject, stretch).filter(|_| stretch.is_sound(&times)) else { continue };
        let [certain, others] = increments(&times, subject, stretch);
        let is_told = certain.len() + others.len() <= CHOSEN_FROM;
        if !is_told || can_add_up(subject, &others, change - sum(subject, &Quantity::Count, &certain, true)) {
            continue;
        }
        let (Until::Before(last) | Until::End(last)) = stretch.until;
        let headline =
            format!("{}, which no combination of the increments can produce", Voice::new(subject).did(last));
        let named: Vec<OperationId> =
            stretch.operations().chain(certain.clone()).chain(others.clone()).collect();
        let mut sentences = attempts::told(subject, &named);
        sentences.push(vec![Fact::Count(CountFact::Increments { stretch, certain, others })]);
        sentences.push(vec![Fact::Count(CountFact::NoChoice { stretch })]);
        return vec![Candidate { kind: AnomalyKind::ImpossibleValue, headline, sentences }];
    }
    Vec::new()
}
