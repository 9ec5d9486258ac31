//! Finds two operations that cannot be linearized in either order.
//!
//! ```text
//! cas 1→2 ├────┤
//! cas 1→3   ├────┤     each overwrites the 1 that the other needs, and nothing restores it
//! ```
//!
//! Suppose that one operation leaves a register or leader register in some state, and another observes a
//! different state. If the observer comes later, the old state must have been overwritten in between, and the
//! new one written. Only an operation that overlaps the interval between the two can have done either. If no
//! such operation can overwrite the old state, or none can write the new one, the second cannot follow the
//! first. If the first cannot follow the second either, no linearization exists.

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::candidate::{Candidate, step_after};
use super::checks::preserves;
use super::fact::{Fact, Point, SuccessionFact, Transition};
use super::kind::AnomalyKind;
use super::render::Renderer;
use super::subject::{Observed, Subject};
use crate::Model;

/// Returns the leader that a successful claim installed. Such a claim observed either no leader or that same
/// leader.
pub(super) fn claimed_leader<'a>(subject: &Subject<'a>, id: OperationId) -> Option<&'a Value> {
    let record = subject.record(id);
    match (&record.operation, &record.outcome) {
        (Operation::Claim(candidate), Outcome::Ok(Reply::Answer(true))) => Some(candidate),
        _ => None,
    }
}

/// Returns whether the operation's result implies that the state just before it was not `value`.
fn rules_out(subject: &Subject<'_>, id: OperationId, value: &Value) -> bool {
    let has_other_leader =
        claimed_leader(subject, id).is_some_and(|candidate| *value != Value::Null && value != candidate);
    has_other_leader || subject.state_before(id).is_not(value)
}

/// Returns the state just after `point`.
fn state_after<'a>(subject: &'a Subject<'_>, point: Point) -> Observed<'a> {
    point.map_or(Observed::Is(subject.initial()), |id| subject.state_after(id))
}

/// Returns whether `point` precedes the operation in real time. The initial state precedes every operation.
pub(super) fn precedes(subject: &Subject<'_>, point: Point, id: OperationId) -> bool {
    point.is_none_or(|point| subject.precedes(point, id))
}

/// Returns whether `state` implies that no candidate other than `candidate` is leader.
fn has_no_other_leader(state: Observed<'_>, candidate: &Value) -> bool {
    state.is(candidate) || state.is(&Value::Null)
}

impl Transition {
    /// Returns whether the transition is required to get from the state after `first` to the state before
    /// `second`.
    fn is_required(&self, subject: &Subject<'_>, first: Point, second: OperationId) -> bool {
        match self {
            Self::TakeAway(value) => {
                state_after(subject, first).is(value) && rules_out(subject, second, value)
            }
            Self::Make(value) => {
                state_after(subject, first).is_not(value) && subject.state_before(second).is(value)
            }
            Self::MakeAnother(candidate) => {
                subject.state_before(second) == Observed::OtherLeader(candidate)
                    && has_no_other_leader(state_after(subject, first), candidate)
            }
            Self::Vacate(candidate) => {
                state_after(subject, first) == Observed::OtherLeader(candidate)
                    && claimed_leader(subject, second) == Some(candidate)
            }
        }
    }

    /// Returns whether the operation can make the transition if it takes effect.
    fn can_be_made_by(&self, subject: &Subject<'_>, id: OperationId) -> bool {
        match self {
            Self::TakeAway(value) => subject.may_change(id) && !preserves(subject, id, value),
            Self::Make(value) => subject.may_write(id, value),
            Self::MakeAnother(candidate) => {
                let claims =
                    matches!(&subject.record(id).operation, Operation::Claim(other) if other != candidate);
                claims && subject.may_change(id)
            }
            Self::Vacate(_) => subject.may_write(id, &Value::Null),
        }
    }

    /// Returns whether the transition is required and no operation in between can make it.
    fn is_missing(&self, subject: &Subject<'_>, first: Point, second: OperationId) -> bool {
        let lies_between = |id: OperationId| {
            id != second
                && !subject.precedes(second, id)
                && first.is_none_or(|first| id != first && !subject.precedes(id, first))
        };
        first != Some(second)
            && self.is_required(subject, first, second)
            && !subject.non_failed().any(|id| lies_between(id) && self.can_be_made_by(subject, id))
    }
}

impl SuccessionFact {
    /// Returns whether the fact is true of the entire history or follows from the `earlier` facts.
    pub(crate) fn holds(&self, subject: &Subject<'_>, earlier: &[Fact]) -> bool {
        match self {
            Self::CannotFollow { first, second, lack: transition } => {
                first.is_none_or(|first| subject.includes(first))
                    && subject.includes(*second)
                    && transition.is_missing(subject, *first, *second)
            }
            Self::NeitherFirst { one, other } => {
                let cannot_follow = |from: Point, to: OperationId| {
                    earlier.iter().any(|fact| {
                        matches!(fact, Fact::Succession(Self::CannotFollow { first, second, .. })
                            if (*first, *second) == (from, to))
                    })
                };
                cannot_follow(*one, *other)
                    && (precedes(subject, *one, *other)
                        || one.is_some_and(|one| cannot_follow(Some(*other), one)))
            }
        }
    }
}

/// Returns a transition that `second` needs in order to follow `first`, but that no operation can make.
fn missing_transition(subject: &Subject<'_>, first: Point, second: OperationId) -> Option<Transition> {
    let overwrite = match state_after(subject, first) {
        Observed::Is(value) => Some(Transition::TakeAway(value.clone())),
        _ => None,
    };
    let write = match subject.state_before(second) {
        Observed::Is(value) => Some(Transition::Make(value.clone())),
        Observed::OtherLeader(candidate) => Some(Transition::MakeAnother(candidate.clone())),
        _ => claimed_leader(subject, second).map(|candidate| Transition::Vacate(candidate.clone())),
    };
    overwrite.into_iter().chain(write).find(|transition| transition.is_missing(subject, first, second))
}

/// The maximum number of operations to compare pairwise. The limit is needed because the work is quadratic.
const MAX_COMPARED: usize = 120;

/// Finds a pair that cannot be linearized in either order, such as two successful claims with no resignation
/// between them. The initial state can be one of the pair.
pub(crate) fn find_unorderable_pair(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let mut ids: Vec<OperationId> = ids.iter().copied().filter(|&id| subject.is_ok(id)).collect();
    // Sort successful claims first, because two claims make a clearer argument than a read and a claim.
    anachron_sorted::by_key(&mut ids, |&id| {
        (claimed_leader(subject, id).is_none(), subject.record(id).call, id)
    });
    ids.truncate(subject.pairwise_limit(MAX_COMPARED));
    let pairs = ids
        .iter()
        .enumerate()
        .flat_map(|(index, &right)| ids[..index].iter().map(move |&left| (left, right)));
    let mut unorderable: Vec<(bool, Point, OperationId, Vec<Transition>)> = Vec::new();
    for (left, right) in pairs {
        let (first, second) = if (subject.record(right).call, right) < (subject.record(left).call, left) {
            (right, left)
        } else {
            (left, right)
        };
        let Some(forwards) = missing_transition(subject, Some(first), second) else { continue };
        if subject.precedes(first, second) {
            unorderable.push((false, Some(first), second, vec![forwards]));
        } else if let Some(backwards) = missing_transition(subject, Some(second), first) {
            unorderable.push((true, Some(first), second, vec![forwards, backwards]));
        }
    }
    unorderable.extend(
        ids.iter().filter_map(|&id| Some((false, None, id, vec![missing_transition(subject, None, id)?]))),
    );
    // Prefer sequential operations, which are easier to follow than concurrent ones.
    anachron_sorted::by_key(&mut unorderable, |(concurrent, ..)| *concurrent);
    unorderable.truncate(1);
    unorderable
        .into_iter()
        .map(|(_, first, second, transitions)| build_candidate(subject, first, second, transitions))
        .collect()
}

fn build_candidate(
    subject: &Subject<'_>,
    first: Point,
    second: OperationId,
    transitions: Vec<Transition>,
) -> Candidate {
    let renderer = Renderer::new(subject);
    let action = renderer.operation(second);
    let is_ordered = precedes(subject, first, second);
    let is_rejected = |id| matches!(subject.state_before(id), Observed::IsNot(_) | Observed::OtherLeader(_));
    let leader = match state_after(subject, first) {
        Observed::Is(leader) if subject.model() == Model::LeaderRegister && *leader != Value::Null => {
            Some(leader)
        }
        _ => None,
    };
    let has_other_leader = leader.is_some_and(|leader| {
        claimed_leader(subject, second)
            .or(subject.observed_value(second))
            .is_some_and(|other| other != leader && *other != Value::Null)
    });
    let is_conditional_update = |id: OperationId| {
        subject.state_before(id) != subject.state_after(id) && subject.observed_value(id).is_some()
    };
    let (kind, headline) = if let Transition::MakeAnother(_) = transitions[0] {
        (AnomalyKind::FalseRefusal, format!("{action}, although no other candidate could have been leader"))
    } else if is_rejected(second) || first.is_some_and(is_rejected) {
        let (rejected, other) = match first {
            Some(first) if !is_rejected(second) => (first, Some(second)),
            _ => (second, first),
        };
        let state = match state_after(subject, other) {
            Observed::Is(value) => renderer.state_clause(value),
            _ => other.map(|other| renderer.operation(other)).unwrap_or_default(),
        };
        (AnomalyKind::FalseRefusal, format!("{}, although {state}", renderer.operation(rejected)))
    } else if let Some(leader) = leader.filter(|_| has_other_leader) {
        (AnomalyKind::TwoLeaders, format!("{action} while {leader} was still leader"))
    } else {
        let first_action = first.map(|first| renderer.operation(first));
        match (first_action, first.is_some_and(is_conditional_update) && is_conditional_update(second)) {
            (None, _) => (
                AnomalyKind::StaleRead,
                format!("{action}, but no operation could have produced that state yet"),
            ),
            (Some(first_action), _) if is_ordered => {
                (AnomalyKind::StaleRead, format!("{action} after {first_action}"))
            }
            (Some(first_action), both_update) => {
                let kind = if both_update { AnomalyKind::DoubleWinner } else { AnomalyKind::StaleRead };
                (kind, format!("{first_action} and {action}, which is impossible in either order"))
            }
        }
    };
    let mut sentences: Vec<Vec<Fact>> = first.iter().map(|&first| vec![Fact::Did(first)]).collect();
    sentences.push(step_after(subject, first, second));
    let orders = [Some((first, second)), first.map(|first| (Some(second), first))];
    for (transition, (first, second)) in transitions.into_iter().zip(orders.into_iter().flatten()) {
        sentences.push(vec![Fact::Succession(SuccessionFact::CannotFollow {
            first,
            second,
            lack: transition,
        })]);
    }
    let conclusion = Fact::Succession(SuccessionFact::NeitherFirst { one: first, other: second });
    match sentences.last_mut() {
        Some(last) if is_ordered => last.push(conclusion),
        _ => sentences.push(vec![conclusion]),
    }
    Candidate { kind, headline, sentences }
}
