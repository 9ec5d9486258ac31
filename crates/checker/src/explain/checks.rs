//! Checks [facts](super::fact) about registers and strings by scanning the history, independently of the
//! detectors that propose them.

use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, OperationId, Outcome, Value};

use super::fact::{Fact, Observation, Point};
use super::subject::{Observed, Subject, value_text};

/// Returns whether `ids` and `others` contain the same operations, ignoring order and duplicates.
pub(super) fn same_set(ids: &[OperationId], others: impl IntoIterator<Item = OperationId>) -> bool {
    ids.iter().copied().collect::<SortedSet<_>>() == others.into_iter().collect()
}

pub(super) fn count_distinct(ids: &[OperationId]) -> usize {
    ids.iter().copied().collect::<SortedSet<_>>().len()
}

/// Returns whether the operation implies the observation.
pub(super) fn implies(subject: &Subject<'_>, id: OperationId, observation: &Observation) -> bool {
    match observation {
        Observation::Is(value) => subject.implies_value(id, value),
        Observation::IsNot(value) => subject.implies_other_value(id, value),
    }
}

/// Returns whether every writer of `value` returned before `from` started, or started after `until` returned.
/// Returns `false` if `from` or `until` is itself a writer of `value`.
pub(super) fn no_writer_between(
    subject: &Subject<'_>,
    value: &Value,
    from: OperationId,
    until: OperationId,
) -> bool {
    missing_prerequisites(subject, value, from, until).is_some()
}

/// Returns the values that the compare-and-sets which could write `value` between `from` and `until` would need, directly
/// or through other compare-and-sets. The object has none of them after `from`, so it cannot get any of them before `until`.
///
/// The list is empty if no operation at all can write `value` in between. Returns `None` if one may succeed.
pub(super) fn missing_prerequisites(
    subject: &Subject<'_>,
    value: &Value,
    from: OperationId,
    until: OperationId,
) -> Option<Vec<Value>> {
    const MAX_VALUES: usize = 5;
    let is_between = |&writer: &OperationId| {
        writer == from
            || writer == until
            || !subject.precedes(writer, from) && !subject.precedes(until, writer)
    };

    let mut values = vec![value.clone()];
    let mut next = 0;
    while next < values.len() {
        for writer in subject.writers(&values[next]).into_iter().filter(is_between) {
            let Operation::CompareAndSet { expected, .. } = &subject.record(writer).operation else {
                return None;
            };
            let state = subject.state_after(from);
            if !state.is_not(value) || !state.is_not(expected) || values.len() > MAX_VALUES {
                return None;
            }
            if !values.contains(expected) {
                values.push(expected.clone());
            }
        }
        next += 1;
    }
    Some(values.split_off(1))
}

/// Returns the value that `since` wrote or observed, if `since` precedes `at` and no other operation can have
/// changed the value before `at` takes effect.
pub(super) fn unchanged_value<'a>(
    subject: &Subject<'a>,
    since: OperationId,
    at: OperationId,
) -> Option<&'a Value> {
    let Observed::Is(value) = subject.state_after(since) else { return None };
    let cannot_interfere = |id: OperationId| {
        id == since
            || id == at
            || preserves(subject, id, value)
            || subject.precedes(id, since)
            || subject.precedes(at, id)
    };
    let unchanged = subject.non_failed().filter(|&id| subject.may_change(id)).all(cannot_interfere);
    (unchanged && subject.precedes(since, at)).then_some(value)
}

/// Returns whether the operation is an update that is known to have no effect when the state is `value`.
/// Returns `false` for a read.
pub(super) fn preserves(subject: &Subject<'_>, id: OperationId, value: &Value) -> bool {
    match &subject.record(id).operation {
        Operation::Write(written) => written == value,
        Operation::CompareAndSet { expected, .. } => expected != value,
        // A claim changes only a vacant register, and a resignation ends only its own candidate's leadership.
        Operation::Claim(_) => *value != Value::Null,
        Operation::Resign(candidate) => candidate != value,
        Operation::Delete => *value == Value::Null,
        _ => false,
    }
}

/// Returns the value that the object must have when `at` takes effect, because it had that value at `since`
/// and no operation can have changed it.
pub(super) fn required_value<'a>(
    subject: &'a Subject<'_>,
    at: OperationId,
    since: Point,
) -> Option<&'a Value> {
    match since {
        Some(since) => unchanged_value(subject, since, at),
        None => Some(subject.initial()).filter(|initial| is_still_initial(subject, initial, at)),
    }
}

/// Returns whether an object whose initial value is `value` must still have it when `at` takes effect.
fn is_still_initial(subject: &Subject<'_>, value: &Value, at: OperationId) -> bool {
    subject
        .non_failed()
        .filter(|&id| id != at && subject.may_change(id))
        .all(|id| preserves(subject, id, value) || subject.precedes(at, id))
}

/// Checks [`Fact::NeverMade`]: none of `values` is initial, and each can be written only by a compare-and-set
/// that expects one of them.
pub(super) fn are_unreachable(subject: &Subject<'_>, values: &[Value], writers: &[OperationId]) -> bool {
    let expects_listed_value = |id: &OperationId| match &subject.record(*id).operation {
        Operation::CompareAndSet { expected, .. } => values.contains(expected),
        _ => false,
    };
    let actual: Vec<OperationId> = values.iter().flat_map(|value| subject.writers(value)).collect();
    !values.contains(subject.initial())
        && actual.iter().all(expects_listed_value)
        && same_set(writers, actual)
}

/// Returns whether `facts` establish that `value` was set exactly once, counting the initial value.
pub(super) fn is_set_once(value: &Value, facts: &[Fact]) -> bool {
    facts.iter().any(|fact| {
        matches!(fact, Fact::OnlyMakers { value: v, starts: is_initial, makers: writers, until: None }
            if v == value && writers.len() + usize::from(*is_initial) == 1)
    })
}

/// Returns whether `facts` and the history together rule out that `at` observed `value`.
pub(super) fn is_impossible(subject: &Subject<'_>, at: OperationId, value: &Value, facts: &[Fact]) -> bool {
    let is_initial = subject.initial() == value;
    let is_unreachable =
        |fact: &Fact| matches!(fact, Fact::NeverMade { values, .. } if values.contains(value));
    if facts.contains(&Fact::NoCut { read: at }) || facts.iter().any(is_unreachable) {
        return true;
    }
    let writers = subject.writers(value);
    // Garbage or future read: no writer of the value can have taken effect yet.
    if !is_initial && writers.iter().all(|&writer| subject.precedes(at, writer)) {
        return true;
    }
    // Stale read: an intervening operation implies another value, and no operation can have restored `value`.
    facts.iter().any(|fact| {
        let Fact::FinishedBefore { earlier: witness, later } = fact else { return false };
        if *later != at || !subject.implies_other_value(*witness, value) {
            return false;
        }
        // Either no writer of the value lies between the witness and `at`, or all of its writers that can
        // precede `at` returned before the only writer of the witness's value started.
        no_writer_between(subject, value, *witness, at)
            || facts.iter().any(|fact| match fact {
                Fact::OnlyMakers { value: newer, starts: false, makers: newer_writers, until: None } => {
                    let [newer_writer] = newer_writers.as_slice() else { return false };
                    newer != value
                        && subject.implies_value(*witness, newer)
                        && writers.iter().all(|&writer| {
                            subject.precedes(writer, *newer_writer) || subject.precedes(at, writer)
                        })
                }
                _ => false,
            })
    })
}

/// Returns whether a sequence of observations ([`Fact::InTurn`]) in `facts` has `first` directly followed by
/// `second`.
pub(super) fn observed_in_order(facts: &[Fact], first: &Value, second: &Value) -> bool {
    facts.iter().any(|fact| match fact {
        Fact::InTurn(observations) => observations.windows(2).any(|pair| {
            pair[0].1 == Observation::Is(first.clone()) && pair[1].1 == Observation::Is(second.clone())
        }),
        _ => false,
    })
}

/// Checks [`Fact::BackAndForth`]: `value` was observed again after another state, but cannot have been
/// written again.
pub(super) fn is_flip_flop(value: &Value, middle: Option<&Value>, once: bool, facts: &[Fact]) -> bool {
    let original = Observation::Is(value.clone());
    let is_middle = |observation: &Observation| match middle {
        Some(middle) => *observation == Observation::Is(middle.clone()) && middle != value,
        None => *observation == Observation::IsNot(value.clone()),
    };
    facts.iter().any(|fact| {
        let Fact::InTurn(observations) = fact else { return false };
        match observations.as_slice() {
            [first, second, third] if once => {
                // The list of writers must be complete, or omit only writers that started after the third
                // operation returned.
                first.1 == original
                    && is_middle(&second.1)
                    && third.1 == original
                    && facts.iter().any(|fact| {
                        matches!(fact, Fact::OnlyMakers { value: v, starts: is_initial, makers: writers, until }
                            if v == value
                                && writers.len() + usize::from(*is_initial) == 1
                                && until.is_none_or(|until| until == third.0))
                    })
            }
            [.., second, third] if !once => {
                is_middle(&second.1)
                    && third.1 == original
                    && facts.contains(&Fact::NoMakerBetween {
                        value: value.clone(),
                        from: second.0,
                        until: third.0,
                    })
            }
            _ => false,
        }
    })
}

/// Checks [`Fact::TooManyWinners`]: more operations replaced `value` than the number of times that it can
/// have been set.
pub(super) fn are_conflicting_updates(
    subject: &Subject<'_>,
    value: &Value,
    winners: &[OperationId],
    facts: &[Fact],
) -> bool {
    let changes_value = |id: &OperationId| {
        subject.includes(*id) && subject.state_before(*id).is(value) && subject.state_after(*id).is_not(value)
    };
    count_distinct(winners) == winners.len()
        && winners.iter().all(changes_value)
        && facts.iter().any(|fact| {
            matches!(fact, Fact::OnlyMakers { value: v, starts: is_initial, makers: writers, until: None }
                if v == value && writers.len() + usize::from(*is_initial) < winners.len())
        })
}

/// Checks [`Fact::LacksPiece`]: the result of `read` does not contain the suffix of the acknowledged
/// `append`.
pub(super) fn is_missing_append(subject: &Subject<'_>, append: OperationId, read: OperationId) -> bool {
    let Operation::Append(suffix) = &subject.record(append).operation else { return false };
    let acknowledged = matches!(subject.record(append).outcome, Outcome::Ok(_));
    acknowledged
        && subject.observed_value(read).is_some_and(|value| !value_text(value).contains(&value_text(suffix)))
}

/// Returns whether the operations are distinct, all succeeded and are of the same kind.
pub(super) fn all_ok_and_same_kind(subject: &Subject<'_>, ids: &[OperationId]) -> bool {
    let first = ids.first().map(|&id| subject.record(id).operation.name());
    let is_match = |&id: &OperationId| {
        subject.includes(id) && subject.is_ok(id) && Some(subject.record(id).operation.name()) == first
    };
    !ids.is_empty() && count_distinct(ids) == ids.len() && ids.iter().all(is_match)
}
