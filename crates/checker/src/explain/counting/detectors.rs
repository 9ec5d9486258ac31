//! Searches a counterexample for an interval in which a count is impossible.
//!
//! [`CountFact::holds`] checks every proposed fact before it is reported.

use std::cmp::Reverse;

use anachron_vocabulary::{Operation, OperationId, Value};

use super::{
    Bounds, counter_change, end_bound, has_subset_sum, increments, is_beyond, is_still_held, permit_count,
    total_delta, violates_bound,
};
use crate::explain::candidate::{Candidate, ids_of};
use crate::explain::elements::{detectors, removed_element};
use crate::explain::fact::{CountFact, Fact, Quantity};
use crate::explain::interval::{Interval, IntervalEnd, IntervalStart, TimeBounds};
use crate::explain::kind::AnomalyKind;
use crate::explain::render::{Renderer, format_occurrences};
use crate::explain::subject::{Subject, is_acquire};
use crate::{Budget, CounterexampleOperation, Model, OperationForm};

/// The maximum number of operations used as interval endpoints. The earliest are used.
const MAX_ENDPOINTS: usize = 40;
/// If not every interval is tried, the number of endpoints on either side of the violation at which one may end.
const LAST_ENDPOINTS: usize = 6;
/// Every interval is tried if the number of pairs of endpoints times the number of updates is at most this.
const MAX_VISITS: usize = 50_000;
/// The maximum number of operations described individually.
const MAX_LISTED: usize = 8;
/// The maximum number of acquires or releases described individually.
const MAX_LISTED_LOCK_OPS: usize = 4;
/// The maximum number of increments in a subset-sum argument.
const MAX_INCREMENTS: usize = 12;

/// An interval in which the count is impossible.
struct CountViolation {
    quantity: Quantity,
    interval: Interval,
    /// Whether the quantity rose by more than is possible. If false, it fell by more than is possible.
    raises: bool,
    /// The operations that can have changed the quantity in that direction within the interval.
    possible: Vec<OperationId>,
    /// Operations that must have changed it in the opposite direction, as many as the argument needs.
    definite: Vec<OperationId>,
}

impl CountViolation {
    /// Returns the key by which arguments are ranked; the lowest is reported. Fewer operations are better.
    /// Ties go to an interval that excludes the operations at its endpoints.
    fn cost(&self) -> (usize, bool, bool, bool) {
        let Interval { from, until } = self.interval;
        let operations = self.possible.len() + self.definite.len();
        (
            operations,
            matches!(from, IntervalStart::Call(_)),
            matches!(until, IntervalEnd::End(_)),
            self.raises,
        )
    }
}

/// Returns the quantities that the counterexample involves.
fn quantities(subject: &Subject<'_>, counterexample: &[CounterexampleOperation]) -> Vec<Quantity> {
    let distinct_values = |extract: fn(&Subject<'_>, OperationId) -> Option<Value>| {
        let mut values: Vec<Value> = counterexample.iter().filter_map(|op| extract(subject, op.id)).collect();
        anachron_sorted::by(&mut values, Ord::cmp);
        values.dedup();
        values
    };
    match subject.model() {
        Model::Mutex | Model::FencingLock | Model::Semaphore => vec![Quantity::Held(None)],
        Model::OwnedLock | Model::ReentrantLock => {
            let owners = distinct_values(|subject, id| match &subject.record(id).operation {
                Operation::AcquireAs(owner) | Operation::ReleaseAs(owner) => Some(owner.clone()),
                _ => None,
            });
            owners.into_iter().map(|owner| Quantity::Held(Some(owner))).collect()
        }
        Model::Counter => vec![Quantity::Count],
        Model::Queue | Model::Stack | Model::PriorityQueue => {
            let elements = detectors::involved_elements(subject, counterexample).into_iter().map(Some);
            elements.chain([None]).map(Quantity::Copies).collect()
        }
        Model::Set | Model::Multiset | Model::List => {
            let elements = detectors::involved_elements(subject, counterexample).into_iter();
            elements.map(|element| Quantity::Copies(Some(element))).collect()
        }
        _ => distinct_values(|subject, id| subject.observed_value(id).cloned())
            .into_iter()
            .map(Quantity::Holds)
            .collect(),
    }
}

/// Returns the counterexample's operations that can serve as interval endpoints, by return time.
fn endpoints(subject: &Subject<'_>, ids: &[OperationId], quantity: &Quantity) -> Vec<OperationId> {
    let limits = quantity.limits(subject);
    let is_endpoint = |&id: &OperationId| match quantity {
        // Other detectors handle reads of registers.
        Quantity::Holds(_) => quantity.delta(subject, id) == [-1, -1],
        _ => quantity.observed_bounds(subject, id) != [limits, limits],
    };
    subject.ok_by_return(ids).into_iter().filter(is_endpoint).collect()
}

/// Returns all intervals that end at one of the first `max` endpoints, and start at one of them or at the
/// start of the history. If there are more endpoints, adds two intervals that span all of them.
fn candidate_intervals(subject: &Subject<'_>, endpoints: &[OperationId], max: usize) -> Vec<Interval> {
    let earliest = &endpoints[..endpoints.len().min(max)];
    let starts = || {
        std::iter::once(IntervalStart::Start)
            .chain(earliest.iter().flat_map(|&id| [IntervalStart::After(id), IntervalStart::Call(id)]))
    };
    let ends = earliest.iter().flat_map(|&id| [IntervalEnd::Before(id), IntervalEnd::End(id)]);
    let mut intervals: Vec<Interval> =
        ends.flat_map(|until| starts().map(move |from| Interval { from, until })).collect();
    // A large counterexample needs all of its operations, so also try the intervals that span it.
    let first = endpoints.iter().copied().min_by_key(|&id| (subject.record(id).call, id));
    if let (Some(first), Some(&last), true) = (first, endpoints.last(), endpoints.len() > earliest.len()) {
        let until = IntervalEnd::End(last);
        intervals
            .extend([IntervalStart::Call(first), IntervalStart::Start].map(|from| Interval { from, until }));
    }
    intervals
}

/// Returns, for each of `ends`, the shortest few intervals from one of `starts` in which the count appears to be
/// impossible. Takes O(n log n) time per end: the change within an interval is the change up to its end, less
/// the change before its start.
fn promising_intervals(
    subject: &Subject<'_>,
    timing: &TimeBounds<'_>,
    quantity: &Quantity,
    raises: bool,
    deltas: &[(OperationId, Bounds)],
    starts: &[OperationId],
    ends: &[OperationId],
) -> Vec<Interval> {
    let changes = deltas.iter().map(|&(id, delta)| (id, delta[usize::from(raises)]));
    let (mut possible, mut opposing): (Vec<_>, Vec<_>) =
        changes.partition(|&(_, delta)| (delta > 0) == raises);
    opposing.retain(|&(id, _)| subject.is_ok(id));
    anachron_sorted::by_key(&mut possible, |&(id, _)| timing.returned(id).map_or(i64::MAX, |time| time.0));
    anachron_sorted::by_key(&mut opposing, |&(id, _)| timing.call(id).0);
    let side = usize::from(raises);
    let start_bound = |from| quantity.bounds_at_start(subject, from)[side];
    let from = IntervalStart::Start;
    let mut cuts = vec![Cut { from, possible_before: 0, opposing_before: 0, bound: start_bound(from) }];
    for &first in starts {
        let possible_before = possible.partition_point(|&(id, _)| timing.precedes(id, first));
        let own = quantity.delta(subject, first)[side];
        cuts.push(Cut {
            from: IntervalStart::Call(first),
            possible_before,
            opposing_before: opposing.partition_point(|&(id, _)| timing.call(id) < timing.call(first)),
            bound: start_bound(IntervalStart::Call(first)),
        });
        cuts.push(Cut {
            from: IntervalStart::After(first),
            possible_before,
            opposing_before: opposing.partition_point(|&(id, _)| !timing.precedes(first, id)),
            bound: start_bound(IntervalStart::After(first)) - if (own > 0) == raises { own } else { 0 },
        });
    }
    let mut intervals = Vec::new();
    for until in ends.iter().flat_map(|&id| [IntervalEnd::Before(id), IntervalEnd::End(id)]) {
        let whole = Interval { from: IntervalStart::Start, until };
        let possible = suffix_sums(&possible, |id| whole.may_contain(timing, id));
        let opposing = suffix_sums(&opposing, |id| whole.must_contain(timing, id));
        let observed = quantity.bounds_at_end(subject, until);
        let violated = cuts.iter().rev().filter_map(|cut| {
            let interval = Interval { from: cut.from, until };
            let bound = cut.bound + possible[cut.possible_before] + opposing[cut.opposing_before];
            (is_beyond(observed, raises, bound) && interval.is_valid(timing)).then_some(interval)
        });
        intervals.extend(violated.take(LAST_ENDPOINTS));
    }
    intervals
}

/// The start of an interval, and the numbers of changes that lie before it.
struct Cut {
    from: IntervalStart,
    possible_before: usize,
    opposing_before: usize,
    /// The bound on the quantity there, less the operation's own change if that would count twice.
    bound: i128,
}

/// Returns the changes that can lie between two of the endpoints.
fn changes_between(
    timing: &TimeBounds<'_>,
    endpoints: &[OperationId],
    deltas: &[(OperationId, Bounds)],
) -> Vec<(OperationId, Bounds)> {
    let first = endpoints.iter().min_by_key(|&&id| timing.call(id));
    let last = endpoints.iter().max_by_key(|&&id| timing.returned(id));
    let Some((&first, &last)) = first.zip(last) else { return Vec::new() };
    let span = Interval { from: IntervalStart::Call(first), until: IntervalEnd::End(last) };
    deltas.iter().filter(|(id, _)| span.may_contain(timing, *id)).copied().collect()
}

/// Returns the sum of the counted changes in each suffix, including the empty one.
fn suffix_sums(changes: &[(OperationId, i128)], is_counted: impl Fn(OperationId) -> bool) -> Vec<i128> {
    let mut sums = vec![0; changes.len() + 1];
    for (index, &(id, delta)) in changes.iter().enumerate().rev() {
        sums[index] = sums[index + 1] + if is_counted(id) { delta } else { 0 };
    }
    sums
}

/// Finds the counting argument with the fewest operations among the candidate intervals.
pub(crate) fn find_count_violation(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Vec<Candidate> {
    let timing = TimeBounds::new(subject);
    let mut best: Option<CountViolation> = None;
    for quantity in quantities(subject, counterexample) {
        if budget.stopped() {
            break;
        }
        let deltas: Vec<(OperationId, Bounds)> = subject
            .non_failed()
            .map(|id| (id, quantity.delta(subject, id)))
            .filter(|(_, delta)| *delta != [0, 0])
            .collect();
        let endpoints = endpoints(subject, &ids_of(counterexample), &quantity);
        let intervals =
            if endpoints.len() <= MAX_ENDPOINTS && endpoints.len().pow(2) * deltas.len() <= MAX_VISITS {
                candidate_intervals(subject, &endpoints, MAX_ENDPOINTS)
            } else {
                let required = counterexample.iter().filter(|op| op.kept != OperationForm::AsUnknown);
                let certain_at = required.filter_map(|op| subject.record(op.id).returned()).max();
                let end = endpoints.partition_point(|&id| subject.record(id).returned() <= certain_at);
                let last =
                    &endpoints[end.saturating_sub(LAST_ENDPOINTS)..endpoints.len().min(end + LAST_ENDPOINTS)];
                [false, true]
                    .map(|raises| {
                        promising_intervals(subject, &timing, &quantity, raises, &deltas, &endpoints, last)
                    })
                    .concat()
            };
        let nearby = changes_between(&timing, &endpoints, &deltas);
        for interval in intervals.into_iter().take_while(|_| !budget.stopped()) {
            if !interval.is_valid(&timing) {
                continue;
            }
            let candidates = if interval.from == IntervalStart::Start { &deltas } else { &nearby };
            let inside: Vec<_> =
                candidates.iter().filter(|(id, _)| interval.may_contain(&timing, *id)).copied().collect();
            for raises in [false, true] {
                let violation = check_interval(subject, &timing, &quantity, interval, raises, &inside);
                if let Some(violation) = violation
                    && best.as_ref().is_none_or(|best| violation.cost() < best.cost())
                {
                    best = Some(violation);
                }
            }
        }
    }
    best.map(|violation| build_candidate(subject, violation)).into_iter().collect()
}

/// Returns the violation in one interval and direction, if there is one. `inside` has the changes that can lie in it.
fn check_interval(
    subject: &Subject<'_>,
    timing: &TimeBounds<'_>,
    quantity: &Quantity,
    interval: Interval,
    raises: bool,
    inside: &[(OperationId, Bounds)],
) -> Option<CountViolation> {
    let side = usize::from(raises);
    let is_violation = |net_change: i128| {
        let bound = end_bound(subject, quantity, interval, raises, net_change);
        violates_bound(subject, quantity, interval, raises, bound)
    };
    let is_in_direction = |delta: i128| if raises { delta > 0 } else { delta < 0 };
    let possible: Vec<OperationId> =
        inside.iter().filter(|(_, delta)| is_in_direction(delta[side])).map(|(id, _)| *id).collect();
    let mut net_change = total_delta(subject, quantity, &possible, raises);
    let mut definite = Vec::new();
    if !is_violation(net_change) {
        let is_opposing = |(id, delta): &&(OperationId, Bounds)| {
            delta[side] != 0
                && !is_in_direction(delta[side])
                && subject.is_ok(*id)
                && interval.must_contain(timing, *id)
        };
        let mut opposing: Vec<(OperationId, Bounds)> = inside.iter().filter(is_opposing).copied().collect();
        // Skip the sort if even all of the opposing operations together are not enough.
        if !is_violation(net_change + opposing.iter().map(|(_, delta)| delta[side]).sum::<i128>()) {
            return None;
        }
        anachron_sorted::by_key(&mut opposing, |(id, delta)| (Reverse(delta[side].abs()), *id));
        for (id, delta) in opposing {
            definite.push(id);
            net_change += delta[side];
            if is_violation(net_change) {
                break;
            }
        }
    }
    Some(CountViolation { quantity: quantity.clone(), interval, raises, possible, definite })
}

fn build_candidate(subject: &Subject<'_>, violation: CountViolation) -> Candidate {
    let (kind, headline) = headline(subject, &violation);
    let CountViolation { quantity, interval, raises, possible, definite } = violation;
    let mut listed: Vec<OperationId> = interval.operations().collect();
    let is_lock = matches!(quantity, Quantity::Held(_));
    let mut sentences = Vec::new();
    let mut group = excess_operations(subject, interval, &definite);
    let is_simple_pair = group.len() == 2 && possible.is_empty();
    let holders =
        if is_lock && !raises && !is_simple_pair { find_overlapping_grants(subject, &group) } else { None };
    let still_held = holders.map(|[holder, acquirer]| Fact::StillHeld { holder, taker: acquirer });
    if is_lock && definite.len() + 2 > MAX_LISTED_LOCK_OPS {
        let holder_facts = holders.into_iter().flatten().map(Fact::Did);
        sentences.extend(still_held.map(|still_held| holder_facts.chain([still_held]).collect()));
        anachron_sorted::by_key(&mut group, |&id| (subject.record(id).call, id));
        sentences.push(vec![Fact::AllDid(group)]);
    } else {
        listed.extend(&definite[..definite.len().min(MAX_LISTED)]);
        listed.extend(possible.iter().filter(|_| !is_lock && possible.len() <= MAX_LISTED));
        sentences = detectors::operation_steps(subject, &listed);
        if let Some(last) = sentences.last_mut() {
            last.extend(still_held);
        }
    }
    let possible_fact =
        CountFact::Possible { quantity: quantity.clone(), stretch: interval, raises, operations: possible };
    sentences.push(vec![Fact::Count(possible_fact)]);
    sentences.push(vec![Fact::Count(CountFact::Impossible {
        quantity,
        stretch: interval,
        raises,
        certain: definite,
    })]);
    Candidate { kind, headline, sentences }
}

/// Returns the acquires that lack matching releases, or vice versa: `definite`, plus the operations of the
/// same kind at the interval's endpoints.
pub(crate) fn excess_operations(
    subject: &Subject<'_>,
    interval: Interval,
    definite: &[OperationId],
) -> Vec<OperationId> {
    let (IntervalEnd::Before(last) | IntervalEnd::End(last)) = interval.until;
    let representative = definite.first().copied().unwrap_or(last);
    let acquires = |id: OperationId| is_acquire(&subject.record(id).operation);
    let mut group: Vec<OperationId> = interval
        .operations()
        .filter(|&id| acquires(id) == acquires(representative))
        .chain(definite.iter().copied())
        .collect();
    anachron_sorted::ascending(&mut group);
    group.dedup();
    group
}

/// Returns the latest two grants in `group` such that the first owner still held the lock when the second was
/// granted. Considers only the last [`MAX_LISTED`] grants, and returns `None` for a semaphore or a reentrant
/// lock.
fn find_overlapping_grants(subject: &Subject<'_>, group: &[OperationId]) -> Option<[OperationId; 2]> {
    if matches!(subject.model(), Model::Semaphore | Model::ReentrantLock) {
        return None;
    }
    let mut grants = group.to_vec();
    anachron_sorted::by_key(&mut grants, |&id| Reverse((subject.record(id).returned(), id)));
    grants.truncate(MAX_LISTED);
    let earlier_grants = |index: usize| grants[index + 1..].iter().map(move |&holder| (holder, index));
    let pairs = (0..grants.len()).flat_map(earlier_grants);
    pairs
        .map(|(holder, index)| [holder, grants[index]])
        .find(|&[holder, acquirer]| is_still_held(subject, holder, acquirer))
}

fn headline(subject: &Subject<'_>, violation: &CountViolation) -> (AnomalyKind, String) {
    let renderer = Renderer::new(subject);
    let CountViolation { quantity, interval, raises, possible, definite } = violation;
    let (IntervalEnd::Before(last) | IntervalEnd::End(last)) = interval.until;
    let (action, object) = (renderer.operation(last), renderer.object());
    match quantity {
        Quantity::Held(owner) => {
            let group = excess_operations(subject, *interval, definite);
            match (raises, group.as_slice()) {
                (true, _) if owner.is_some() => {
                    (AnomalyKind::ReleaseWithoutHold, format!("{action} without holding it"))
                }
                (true, _) => (
                    AnomalyKind::ReleaseWithoutHold,
                    format!("{} released {object} while it was free", renderer.client(last)),
                ),
                (false, _) if subject.model() == Model::Semaphore => {
                    let acquired = total_delta(subject, quantity, &group, true);
                    let capacity = permit_count(subject);
                    let headline = match capacity {
                        0 if acquired == 1 => {
                            format!("1 permit of {object} was acquired before enough had been released")
                        }
                        0 => {
                            format!(
                                "{acquired} permits of {object} were acquired before enough had been released"
                            )
                        }
                        capacity => {
                            let held = acquired + total_delta(subject, quantity, possible, false);
                            format!(
                                "{held} permits of {object} were held concurrently, but its limit is {capacity}"
                            )
                        }
                    };
                    (AnomalyKind::TooManyHolders, headline)
                }
                (false, &[a, b]) if possible.is_empty() => {
                    let (a, b) = (renderer.client(a), renderer.client(b));
                    let headline = if a == b {
                        format!("{a} acquired {object} twice with no release in between")
                    } else {
                        format!("{a} and {b} both acquired {object} with no release in between")
                    };
                    (AnomalyKind::TwoHolders, headline)
                }
                (false, group) => {
                    let headline = if let Some([holder, acquirer]) = find_overlapping_grants(subject, group) {
                        let [holder, acquirer] = [holder, acquirer].map(|id| renderer.client(id));
                        format!("{acquirer} acquired {object} while {holder} held it")
                    } else {
                        let count = format_occurrences(group.len());
                        format!("{object} was acquired {count} with too few releases in between")
                    };
                    (AnomalyKind::TwoHolders, headline)
                }
            }
        }
        Quantity::Count => {
            let comparison = if *raises { "higher" } else { "lower" };
            (
                AnomalyKind::ImpossibleValue,
                format!("{action}, which is {comparison} than any possible value at that point"),
            )
        }
        Quantity::Copies(element) => collection_headline(subject, violation, element.as_ref(), last),
        Quantity::Holds(value) if subject.model() == Model::LeaderRegister => (
            AnomalyKind::DoubleWinner,
            format!("{value} resigned more often than it could have become leader"),
        ),
        Quantity::Holds(value) => (
            AnomalyKind::DoubleWinner,
            format!("{object} was changed from {value} more often than it could have had that value"),
        ),
    }
}

fn collection_headline(
    subject: &Subject<'_>,
    violation: &CountViolation,
    element: Option<&Value>,
    last: OperationId,
) -> (AnomalyKind, String) {
    let renderer = Renderer::new(subject);
    let is_list = subject.model() == Model::List;
    let is_removal = removed_element(subject, last)
        .is_some_and(|removed| element.is_none_or(|element| element == removed));
    let item = element.map_or_else(|| "an element".to_owned(), Value::to_string);
    let (action, object) = (renderer.operation(last), renderer.object());
    match (violation.interval.until, violation.raises) {
        (IntervalEnd::End(_), false) => (
            AnomalyKind::DoubleWinner,
            format!("{item} was added to {object} as a new element while it was already present"),
        ),
        (IntervalEnd::End(_), true) => (
            AnomalyKind::DeliveredTwice,
            format!("{item} was removed from {object} more often than it was inserted"),
        ),
        (IntervalEnd::Before(_), true) if is_list => (
            AnomalyKind::DuplicateAppend,
            format!("{action}, which contains {item} more often than it was appended"),
        ),
        (IntervalEnd::Before(_), true) if is_removal => (
            AnomalyKind::DeliveredTwice,
            format!("{action}, but every copy of {item} had already been removed"),
        ),
        (IntervalEnd::Before(_), true) => (
            AnomalyKind::StaleRead,
            format!("{action}, but {object} could not still have contained that many copies of {item}"),
        ),
        (IntervalEnd::Before(_), false) if is_list => {
            (AnomalyKind::LostAppend, format!("{action}, which is missing an acknowledged append of {item}"))
        }
        (IntervalEnd::Before(_), false) if removed_element(subject, last).is_some() => {
            (AnomalyKind::OutOfOrder, format!("{action}, but {item} should have been removed first"))
        }
        (IntervalEnd::Before(_), false) => {
            (AnomalyKind::Vanished, format!("{action}, but {object} still contained {item}"))
        }
    }
}

/// Finds a change in a counter that no subset of the increments accounts for.
pub(crate) fn find_unreachable_sum(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let timing = TimeBounds::new(subject);
    let endpoints = endpoints(subject, ids, &Quantity::Count);
    for interval in candidate_intervals(subject, &endpoints, subject.pairwise_limit(MAX_ENDPOINTS)) {
        let Some(delta) = counter_change(subject, interval).filter(|_| interval.is_valid(&timing)) else {
            continue;
        };
        let [definite, optional] = increments(&timing, subject, interval);
        let is_short = definite.len() + optional.len() <= MAX_INCREMENTS;
        if !is_short
            || has_subset_sum(
                subject,
                &optional,
                delta - total_delta(subject, &Quantity::Count, &definite, true),
            )
        {
            continue;
        }
        let (IntervalEnd::Before(last) | IntervalEnd::End(last)) = interval.until;
        let headline = format!(
            "{}, which no combination of the increments can produce",
            Renderer::new(subject).operation(last)
        );
        let listed: Vec<OperationId> =
            interval.operations().chain(definite.clone()).chain(optional.clone()).collect();
        let mut sentences = detectors::operation_steps(subject, &listed);
        sentences.push(vec![Fact::Count(CountFact::Increments {
            stretch: interval,
            certain: definite,
            others: optional,
        })]);
        sentences.push(vec![Fact::Count(CountFact::NoChoice { stretch: interval })]);
        return vec![Candidate { kind: AnomalyKind::ImpossibleValue, headline, sentences }];
    }
    Vec::new()
}
