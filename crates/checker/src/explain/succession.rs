//! Explains two operations of which neither can come after the other.
//!
//! ```text
//! cas 1→2 ├────┤
//! cas 1→3   ├────┤     each takes the 1 that the other needs, and nothing brings it back
//! ```
//!
//! One operation leaves a register, or a leadership, in some state, and another one finds it in a different one. If
//! the other comes later, something in between must have taken away what was there, and have put there what was
//! found. Only operations that overlap the time between the two can have done that. If none can, the second can't
//! come after the first. If the first can't come after the second either, no order exists.

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::fact::{Fact, Point};
use super::scans::keeps;
use super::subject::{Seen, Subject};
use super::words::Voice;
use super::{AnomalyKind, Candidate};
use crate::{CoreOperation, Model};

/// What nothing between two operations can have done.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Lack {
    /// Taken away what the first left.
    TakeAway(Value),
    /// Put there what the second found.
    Make(Value),
    /// Made another candidate than this one leader.
    MakeAnother(Value),
    /// Ended the leadership of another candidate than this one.
    Vacate(Value),
}

/// What is true of the order of two operations.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SuccessionFact {
    /// The second can't come after the first: what it found differs from what the first left, and nothing that lies between
    /// can have done this.
    CannotFollow {
        /// The first, or the start.
        first: Point,
        /// The second.
        second: OperationId,
        /// What would have to be done.
        lack: Lack,
    },
    /// Conclusion: neither can come first.
    NeitherFirst {
        /// The one, or the start.
        one: Point,
        /// The other. Where the clock says that it comes after the one, nothing need be said of the other half.
        other: OperationId,
    },
}

/// The candidate of a claim that was granted: it found no leader, or its candidate.
pub(super) fn granted<'a>(subject: &Subject<'a>, id: OperationId) -> Option<&'a Value> {
    let record = subject.record(id);
    match (&record.operation, &record.outcome) {
        (Operation::Claim(candidate), Outcome::Ok(Reply::Answer(true))) => Some(candidate),
        _ => None,
    }
}

/// True if the operation can't have found `value`.
fn denies(subject: &Subject<'_>, id: OperationId, value: &Value) -> bool {
    let taken = granted(subject, id).is_some_and(|candidate| *value != Value::Null && value != candidate);
    taken || subject.before(id).is_not(value)
}

/// What the object is after the point.
fn after<'a>(subject: &'a Subject<'_>, point: Point) -> Seen<'a> {
    point.map_or(Seen::Is(subject.initial()), |id| subject.after(id))
}

/// True if the point comes before the operation by the clock.
pub(super) fn comes_before(subject: &Subject<'_>, point: Point, id: OperationId) -> bool {
    point.is_none_or(|point| subject.precedes(point, id))
}

/// True if no other candidate leads.
fn is_none_but(seen: Seen<'_>, candidate: &Value) -> bool {
    seen.is(candidate) || seen.is(&Value::Null)
}

impl Lack {
    /// True if it is needed to come from what the first left to what the second found.
    fn is_needed(&self, subject: &Subject<'_>, first: Point, second: OperationId) -> bool {
        match self {
            Self::TakeAway(value) => after(subject, first).is(value) && denies(subject, second, value),
            Self::Make(value) => after(subject, first).is_not(value) && subject.before(second).is(value),
            Self::MakeAnother(candidate) => {
                subject.before(second) == Seen::AnotherLeads(candidate)
                    && is_none_but(after(subject, first), candidate)
            }
            Self::Vacate(candidate) => {
                after(subject, first) == Seen::AnotherLeads(candidate)
                    && granted(subject, second) == Some(candidate)
            }
        }
    }

    /// True if the operation can do it, if it takes effect.
    fn is_done_by(&self, subject: &Subject<'_>, id: OperationId) -> bool {
        match self {
            Self::TakeAway(value) => subject.may_change(id) && !keeps(subject, id, value),
            Self::Make(value) => subject.makes(id, value),
            Self::MakeAnother(candidate) => {
                let claims =
                    matches!(&subject.record(id).operation, Operation::Claim(other) if other != candidate);
                claims && subject.may_change(id)
            }
            Self::Vacate(_) => subject.makes(id, &Value::Null),
        }
    }

    /// True if it is needed, and nothing can do it.
    fn holds(&self, subject: &Subject<'_>, first: Point, second: OperationId) -> bool {
        let lies_between = |id: OperationId| {
            id != second
                && !subject.precedes(second, id)
                && first.is_none_or(|first| id != first && !subject.precedes(id, first))
        };
        first != Some(second)
            && self.is_needed(subject, first, second)
            && !subject.possible().any(|id| lies_between(id) && self.is_done_by(subject, id))
    }
}

impl SuccessionFact {
    /// True if the fact is true of the whole history, or follows from the facts before it.
    pub(crate) fn holds(&self, subject: &Subject<'_>, earlier: &[Fact]) -> bool {
        match self {
            Self::CannotFollow { first, second, lack } => {
                first.is_none_or(|first| subject.owns(first))
                    && subject.owns(*second)
                    && lack.holds(subject, *first, *second)
            }
            Self::NeitherFirst { one, other } => {
                let cannot = |a: Point, b: OperationId| {
                    earlier.iter().any(|fact| {
                        matches!(fact, Fact::Succession(Self::CannotFollow { first, second, .. })
                            if (*first, *second) == (a, b))
                    })
                };
                cannot(*one, *other)
                    && (comes_before(subject, *one, *other)
                        || one.is_some_and(|one| cannot(Some(*other), one)))
            }
        }
    }

    /// The operations that the fact names.
    pub(crate) fn operations(&self) -> Vec<OperationId> {
        let (Self::CannotFollow { first: a, second: b, .. } | Self::NeitherFirst { one: a, other: b }) = self;
        a.iter().copied().chain([*b]).collect()
    }
}

/// Why the second can't come after the first, if that can be seen.
fn lack(subject: &Subject<'_>, first: Point, second: OperationId) -> Option<Lack> {
    let left = match after(subject, first) {
        Seen::Is(value) => Some(Lack::TakeAway(value.clone())),
        _ => None,
    };
    let wanted = match subject.before(second) {
        Seen::Is(value) => Some(Lack::Make(value.clone())),
        Seen::AnotherLeads(candidate) => Some(Lack::MakeAnother(candidate.clone())),
        _ => granted(subject, second).map(|candidate| Lack::Vacate(candidate.clone())),
    };
    left.into_iter().chain(wanted).find(|lack| lack.holds(subject, first, second))
}

/// Of more operations than this only the first are compared: pairs grow with the square.
const COMPARED: usize = 120;

/// Two leaders, a leader that no claim made, and other pairs of which neither can come first.
pub(crate) fn neither_first(subject: &Subject<'_>, core: &[CoreOperation]) -> Vec<Candidate> {
    let mut ids: Vec<OperationId> = core.iter().map(|kept| kept.id).filter(|&id| subject.is_ok(id)).collect();
    // Two claims say more than a read and a claim.
    anachron_sorted::by_key(&mut ids, |&id| (granted(subject, id).is_none(), subject.record(id).call, id));
    ids.truncate(subject.compared(COMPARED));
    let pairs = ids.iter().enumerate().flat_map(|(index, &b)| ids[..index].iter().map(move |&a| (a, b)));
    let mut found: Vec<(bool, Point, OperationId, Vec<Lack>)> = Vec::new();
    for (a, b) in pairs {
        let (first, second) =
            if (subject.record(b).call, b) < (subject.record(a).call, a) { (b, a) } else { (a, b) };
        let Some(forwards) = lack(subject, Some(first), second) else { continue };
        if subject.precedes(first, second) {
            found.push((false, Some(first), second, vec![forwards]));
        } else if let Some(backwards) = lack(subject, Some(second), first) {
            found.push((true, Some(first), second, vec![forwards, backwards]));
        }
    }
    found.extend(ids.iter().filter_map(|&id| Some((false, None, id, vec![lack(subject, None, id)?]))));
    // In turn is easier to follow than at once.
    anachron_sorted::by_key(&mut found, |(at_once, ..)| *at_once);
    found.truncate(1);
    found.into_iter().map(|(_, first, second, lacks)| told(subject, first, second, lacks)).collect()
}

fn told(subject: &Subject<'_>, first: Point, second: OperationId, lacks: Vec<Lack>) -> Candidate {
    let voice = Voice::new(subject);
    let did = voice.did(second);
    let in_turn = comes_before(subject, first, second);
    let is_refusal = |id| matches!(subject.before(id), Seen::IsNot(_) | Seen::AnotherLeads(_));
    let leader = match after(subject, first) {
        Seen::Is(leader) if subject.model() == Model::LeaderRegister && *leader != Value::Null => {
            Some(leader)
        }
        _ => None,
    };
    let shows_another = leader.is_some_and(|leader| {
        granted(subject, second)
            .or(subject.found(second))
            .is_some_and(|other| other != leader && *other != Value::Null)
    });
    let both_end = |id: OperationId| subject.before(id) != subject.after(id) && subject.found(id).is_some();
    let (kind, headline) = if let Lack::MakeAnother(_) = lacks[0] {
        (AnomalyKind::FalseRefusal, format!("{did}, although no other candidate could have been leader"))
    } else if is_refusal(second) || first.is_some_and(is_refusal) {
        let (refused, other) = match first {
            Some(first) if !is_refusal(second) => (first, Some(second)),
            _ => (second, first),
        };
        let held = match after(subject, other) {
            Seen::Is(value) => voice.holds(value),
            _ => other.map(|other| voice.did(other)).unwrap_or_default(),
        };
        (AnomalyKind::FalseRefusal, format!("{}, although {held}", voice.did(refused)))
    } else if let Some(leader) = leader.filter(|_| shows_another) {
        (AnomalyKind::TwoLeaders, format!("{did} while {leader} was still leader"))
    } else {
        let after = first.map(|first| voice.did(first));
        match (after, first.is_some_and(both_end) && both_end(second)) {
            (None, _) => (
                AnomalyKind::StaleRead,
                format!("{did}, but no operation could have produced that state yet"),
            ),
            (Some(after), _) if in_turn => (AnomalyKind::StaleRead, format!("{did} after {after}")),
            (Some(after), double) => {
                let kind = if double { AnomalyKind::DoubleWinner } else { AnomalyKind::StaleRead };
                (kind, format!("{after} and {did}, which is impossible in either order"))
            }
        }
    };
    let mut sentences: Vec<Vec<Fact>> = first.iter().map(|&first| vec![Fact::Did(first)]).collect();
    let mut later = vec![Fact::Did(second)];
    if let Some(earlier) = first.filter(|_| in_turn) {
        later.push(Fact::FinishedBefore { earlier, later: second });
    }
    sentences.push(later);
    let ways = [Some((first, second)), first.map(|first| (Some(second), first))];
    for (lack, (first, second)) in lacks.into_iter().zip(ways.into_iter().flatten()) {
        sentences.push(vec![Fact::Succession(SuccessionFact::CannotFollow { first, second, lack })]);
    }
    let conclusion = Fact::Succession(SuccessionFact::NeitherFirst { one: first, other: second });
    match sentences.last_mut() {
        Some(last) if in_turn => last.push(conclusion),
        _ => sentences.push(vec![conclusion]),
    }
    Candidate { kind, headline, sentences }
}
