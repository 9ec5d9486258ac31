//! Counting arguments, which show that a quantity changed by more within an interval than the operations
//! allow.
//!
//! ```text
//! A acquires L ├──┤     B acquires L ├──┤     no release can lie between the two
//! ```
//!
//! Operations raise and lower a [`Quantity`]:
//!
//! ```text
//! quantity                                  raised by             lowered by
//! holds of a lock, or permits acquired      acquires              releases
//! value of a counter                        positive increments   negative increments
//! copies of an element in a collection      inserts               removes
//! whether a register has a given value      writes of the value   writes of other values
//! ```
//!
//! Two facts state a violation. The first lists all operations that *can* have raised (or lowered) the
//! quantity within an [`Interval`]. The second concludes that they do not account for the difference between
//! the observations at its start and end. It may also count operations that *must* have done the opposite
//! within the interval.
//!
//! `detectors` tries every interval of a small counterexample. Otherwise it finds those that end near the
//! violation, in O(n log n) time per quantity.
//!
//! For a counter, a second kind of argument shows that no subset of the increments sums to the observed
//! change.
//!
//! # Proof
//!
//! In every linearization, an interval contains all operations that must lie in it, and otherwise only
//! operations that can. The quantity therefore rises by at most the sum of all possible increases, less the
//! definite decreases. The argument for decreases is symmetric.

pub(crate) mod detectors;

use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::checks::{preserves, same_set};
use super::elements::{inserted_element, may_remove, read_elements, removed_element};
use super::fact::{CountFact, Fact, Quantity};
use super::interval::{Interval, IntervalEnd, IntervalStart, TimeBounds};
use super::subject::{Observed, Subject, is_acquire};
use crate::Model;

/// Inclusive lower and upper bounds.
type Bounds = [i128; 2];

/// A bound larger than any real count.
const UNBOUNDED: i128 = 1 << 100;

/// Returns the number of permits: the initial value for a semaphore, unbounded for a reentrant lock, and one
/// for any other lock.
pub(super) fn permit_count(subject: &Subject<'_>) -> i128 {
    match (subject.model(), subject.initial()) {
        (Model::Semaphore, Value::Integer(permits)) => i128::from(*permits),
        (Model::ReentrantLock, _) => UNBOUNDED,
        _ => 1,
    }
}

impl Quantity {
    /// Returns the bounds that apply at all times.
    fn limits(&self, subject: &Subject<'_>) -> Bounds {
        match self {
            // A semaphore with no initial permits needs releases first, so the net count is never positive.
            Self::Held(_) if permit_count(subject) == 0 => [-UNBOUNDED, 0],
            Self::Held(_) => [0, permit_count(subject)],
            Self::Count => [-UNBOUNDED, UNBOUNDED],
            Self::Copies(Some(_)) if subject.model() == Model::Set => [0, 1],
            Self::Copies(_) => [0, UNBOUNDED],
            Self::Holds(_) => [0, 1],
        }
    }

    /// Returns the value before the first operation.
    fn initial_value(&self, subject: &Subject<'_>) -> i128 {
        match (self, subject.initial()) {
            (Self::Count, Value::Integer(count)) => i128::from(*count),
            (Self::Copies(Some(element)), Value::List(initial)) if subject.model() == Model::List => {
                initial.iter().map(|other| i128::from(other == element)).sum()
            }
            (Self::Holds(value), initial) => i128::from(value == initial),
            _ => 0,
        }
    }

    /// Returns bounds on how much an operation changes the quantity if it takes effect.
    pub(super) fn delta(&self, subject: &Subject<'_>, id: OperationId) -> Bounds {
        let record = subject.record(id);
        match self {
            Self::Held(owner) => [hold_delta(owner.as_ref(), &record.operation); 2],
            Self::Count => match record.operation {
                Operation::Increment(amount) => [i128::from(amount); 2],
                _ => [0, 0],
            },
            Self::Copies(element) => {
                let is_counted = |other: &Value| element.as_ref().is_none_or(|element| element == other);
                let is_remove = matches!(
                    record.operation,
                    Operation::Dequeue | Operation::Pop | Operation::ExtractMin | Operation::Remove(_)
                );
                if inserted_element(subject, id).is_some_and(is_counted) {
                    // An add to a set may have changed nothing, unless it returned true.
                    let is_new =
                        subject.model() != Model::Set || record.outcome == Outcome::Ok(Reply::Answer(true));
                    [i128::from(is_new), 1]
                } else if removed_element(subject, id).is_some_and(is_counted) {
                    [-1, -1]
                } else {
                    let may_lower = match element {
                        Some(element) => may_remove(subject, id, element),
                        None => is_remove && !subject.is_ok(id),
                    };
                    [-i128::from(may_lower), 0]
                }
            }
            Self::Holds(value) if subject.may_write(id, value) => {
                [i128::from(subject.state_before(id).is_not(value)), 1]
            }
            Self::Holds(value)
                if subject.state_before(id).is(value) && subject.state_after(id).is_not(value) =>
            {
                [-1, -1]
            }
            Self::Holds(value) => [-i128::from(subject.may_change(id) && !preserves(subject, id, value)), 0],
        }
    }

    /// Returns the bounds that an operation implies just before and just after it takes effect.
    fn observed_bounds(&self, subject: &Subject<'_>, id: OperationId) -> [Bounds; 2] {
        let limits = self.limits(subject);
        if !subject.is_ok(id) {
            return [limits, limits];
        }
        let record = subject.record(id);
        match self {
            Self::Held(owner) => {
                let (delta, [min, max]) = (hold_delta(owner.as_ref(), &record.operation), limits);
                match delta {
                    // The operation belongs to another owner, so `owner` cannot hold the lock at this point.
                    0 => [[0, 0], [0, 0]],
                    1.. => [[min, max - delta], [min + delta, max]],
                    _ => [[min - delta, max], [min, max + delta]],
                }
            }
            Self::Count => match record.outcome {
                Outcome::Ok(Reply::Value(Value::Integer(count))) => {
                    let count = i128::from(count);
                    [[count - self.delta(subject, id)[0]; 2], [count; 2]]
                }
                _ => [limits, limits],
            },
            Self::Copies(element) => observed_copies(subject, id, element.as_ref(), limits),
            Self::Holds(value) => {
                [subject.state_before(id), subject.state_after(id)].map(|state: Observed<'_>| {
                    if state.is(value) {
                        [1, 1]
                    } else if state.is_not(value) {
                        [0, 0]
                    } else {
                        limits
                    }
                })
            }
        }
    }

    /// Returns the operations that can have raised the quantity within an interval, or lowered it if `raises`
    /// is false.
    pub(super) fn possible_changes(
        &self,
        subject: &Subject<'_>,
        interval: Interval,
        raises: bool,
    ) -> Vec<OperationId> {
        let timing = TimeBounds::new(subject);
        let is_relevant = |&id: &OperationId| {
            let delta = self.delta(subject, id)[usize::from(raises)];
            (if raises { delta > 0 } else { delta < 0 }) && interval.may_contain(&timing, id)
        };
        subject.non_failed().filter(is_relevant).collect()
    }

    /// Returns the lower bound that an operation implies just after it takes effect.
    pub(super) fn min_after(&self, subject: &Subject<'_>, id: OperationId) -> i128 {
        self.observed_bounds(subject, id)[1][0]
    }

    /// Returns the observed bounds at the start and at the end of an interval.
    fn endpoint_bounds(&self, subject: &Subject<'_>, interval: Interval) -> [Bounds; 2] {
        [self.bounds_at_start(subject, interval.from), self.bounds_at_end(subject, interval.until)]
    }

    fn bounds_at_start(&self, subject: &Subject<'_>, from: IntervalStart) -> Bounds {
        match from {
            IntervalStart::Start => [self.initial_value(subject); 2],
            IntervalStart::Call(_) => self.limits(subject),
            IntervalStart::After(id) => self.observed_bounds(subject, id)[1],
        }
    }

    fn bounds_at_end(&self, subject: &Subject<'_>, until: IntervalEnd) -> Bounds {
        match until {
            IntervalEnd::Before(id) => self.observed_bounds(subject, id)[0],
            IntervalEnd::End(_) => self.limits(subject),
        }
    }
}

/// Returns how much an operation changes the hold count of `owner`, or the total hold count if `owner` is
/// `None`.
fn hold_delta(owner: Option<&Value>, operation: &Operation) -> i128 {
    let is_owner = |other: &Value| owner.is_none_or(|owner| owner == other);
    match operation {
        Operation::Acquire => 1,
        Operation::Release | Operation::ReleaseToken(_) => -1,
        Operation::AcquireAs(other) if is_owner(other) => 1,
        Operation::ReleaseAs(other) if is_owner(other) => -1,
        Operation::AcquirePermits(number) => i128::from(*number),
        Operation::ReleasePermits(number) => -i128::from(*number),
        _ => 0,
    }
}

/// Returns the owner that an acquire or release specifies, or else its client.
fn owner(subject: &Subject<'_>, id: OperationId) -> Value {
    let record = subject.record(id);
    match &record.operation {
        Operation::AcquireAs(owner) | Operation::ReleaseAs(owner) => owner.clone(),
        _ => Value::from(subject.history().client_name(record.client)),
    }
}

/// Returns whether `holder` and `acquirer` are successful acquires by different owners, in that order, and
/// `acquirer` returned before the owner of `holder` had started to release the lock.
///
/// A release by another owner may still have freed the lock. The counting argument rules that out.
pub(super) fn is_still_held(subject: &Subject<'_>, holder: OperationId, acquirer: OperationId) -> bool {
    let is_grant =
        |id| subject.includes(id) && subject.is_ok(id) && is_acquire(&subject.record(id).operation);
    let (from, until) = (subject.record(holder).call, subject.record(acquirer).returned());
    let is_release_by_holder = |id: OperationId| {
        let record = subject.record(id);
        !is_acquire(&record.operation)
            && owner(subject, id) == owner(subject, holder)
            && record.call > from
            && Some(record.call) <= until
    };
    is_grant(holder)
        && is_grant(acquirer)
        && subject.precedes(holder, acquirer)
        && owner(subject, holder) != owner(subject, acquirer)
        && !subject.non_failed().any(is_release_by_holder)
}

/// Returns the bounds that a successful operation implies on the number of copies of `element`, or of all
/// elements if it is `None`, just before and just after it takes effect.
fn observed_copies(
    subject: &Subject<'_>,
    id: OperationId,
    element: Option<&Value>,
    limits: Bounds,
) -> [Bounds; 2] {
    let (absent, present) = ([0, 0], [1, limits[1]]);
    let record = subject.record(id);
    let Outcome::Ok(reply) = &record.outcome else { return [limits, limits] };
    let Some(element) = element else {
        return match (&record.operation, removed_element(subject, id)) {
            (_, Some(_)) => [present, limits],
            (Operation::Dequeue | Operation::Pop | Operation::ExtractMin, None) => [absent, absent],
            _ if inserted_element(subject, id).is_some() => [limits, present],
            _ => [limits, limits],
        };
    };
    if let Some(elements) = read_elements(subject, id) {
        let copies = elements.iter().map(|other| i128::from(other == element)).sum();
        return [[copies; 2]; 2];
    }
    let is_set = subject.model() == Model::Set;
    match (&record.operation, reply) {
        (Operation::Contains(argument), Reply::Answer(true)) if argument == element => [present, present],
        (Operation::Contains(argument) | Operation::Remove(argument), Reply::Answer(false))
            if argument == element =>
        {
            [absent, absent]
        }
        (Operation::Add(argument), Reply::Answer(false)) if argument == element && is_set => {
            [present, present]
        }
        (Operation::Add(argument), Reply::Answer(true)) if argument == element && is_set => [absent, present],
        (Operation::Remove(argument), reply) if argument == element => {
            let before = if *reply == Reply::Answer(true) { present } else { limits };
            [before, if is_set { absent } else { limits }]
        }
        (Operation::Dequeue | Operation::Pop, Reply::Value(Value::Null)) => [absent, absent],
        // No element smaller than the extracted minimum is present.
        (Operation::ExtractMin, Reply::Value(min)) if *min == Value::Null || element < min => {
            [absent, absent]
        }
        _ if removed_element(subject, id) == Some(element) => [present, limits],
        _ if inserted_element(subject, id) == Some(element) => [limits, present],
        _ => [limits, limits],
    }
}

/// Returns the sum of the upper bounds of the operations' deltas, or of the lower bounds if `raises` is
/// false.
pub(super) fn total_delta(
    subject: &Subject<'_>,
    quantity: &Quantity,
    ids: &[OperationId],
    raises: bool,
) -> i128 {
    ids.iter().map(|&id| quantity.delta(subject, id)[usize::from(raises)]).sum()
}

/// Returns the quantity's upper bound at the end of the interval, or its lower bound if `raises` is false,
/// given its net change.
pub(super) fn end_bound(
    subject: &Subject<'_>,
    quantity: &Quantity,
    interval: Interval,
    raises: bool,
    net_change: i128,
) -> i128 {
    quantity.bounds_at_start(subject, interval.from)[usize::from(raises)] + net_change
}

/// Returns whether the observation at the end of the interval violates `bound`.
fn violates_bound(
    subject: &Subject<'_>,
    quantity: &Quantity,
    interval: Interval,
    raises: bool,
    bound: i128,
) -> bool {
    is_beyond(quantity.bounds_at_end(subject, interval.until), raises, bound)
}

/// Returns whether an observation lies above `bound`, or below it if `raises` is false.
fn is_beyond([min, max]: Bounds, raises: bool, bound: i128) -> bool {
    if raises { min > bound } else { max < bound }
}

/// The maximum number of distinct subset sums to enumerate.
const MAX_SUBSET_SUMS: usize = 100_000;

/// Returns whether a subset of the increments sums to `target`. Conservatively returns true if there are too
/// many sums.
fn has_subset_sum(subject: &Subject<'_>, increments: &[OperationId], target: i128) -> bool {
    let mut sums = SortedSet::from([0_i128]);
    for &id in increments {
        let [amount, _] = Quantity::Count.delta(subject, id);
        sums = sums.iter().copied().chain(sums.iter().map(|sum| sum + amount)).collect();
        if sums.len() > MAX_SUBSET_SUMS {
            return true;
        }
    }
    sums.contains(&target)
}

/// Returns the non-zero increments that must have taken effect within an interval, and the remaining non-zero
/// increments that may have.
fn increments(timing: &TimeBounds<'_>, subject: &Subject<'_>, interval: Interval) -> [Vec<OperationId>; 2] {
    let is_relevant =
        |&id: &OperationId| Quantity::Count.delta(subject, id) != [0, 0] && interval.may_contain(timing, id);
    let is_certain = |&id: &OperationId| subject.is_ok(id) && interval.must_contain(timing, id);
    let (definite, optional) = subject.non_failed().filter(is_relevant).partition(is_certain);
    [definite, optional]
}

/// Returns how much a counter changed within an interval, if its value is known at both ends.
pub(super) fn counter_change(subject: &Subject<'_>, interval: Interval) -> Option<i128> {
    let [first, last] = Quantity::Count.endpoint_bounds(subject, interval);
    (first[0] == first[1] && last[0] == last[1]).then_some(last[0] - first[0])
}

impl CountFact {
    /// Returns whether the fact is true of the entire history or follows from the `earlier` facts.
    pub(crate) fn holds(&self, subject: &Subject<'_>, earlier: &[Fact]) -> bool {
        let timing = TimeBounds::new(subject);
        let earlier =
            || earlier.iter().filter_map(|fact| if let Fact::Count(fact) = fact { Some(fact) } else { None });
        match self {
            Self::Possible { quantity, stretch: interval, raises, operations } => {
                same_set(operations, quantity.possible_changes(subject, *interval, *raises))
            }
            Self::Impossible { quantity, stretch: interval, raises, certain: definite } => {
                let possible = earlier().find_map(|fact| match fact {
                    Self::Possible { quantity: q, stretch: s, raises: r, operations }
                        if (q, s, r) == (quantity, interval, raises) =>
                    {
                        Some(operations)
                    }
                    _ => None,
                });
                let is_opposite = |&id: &OperationId| {
                    let delta = quantity.delta(subject, id)[usize::from(*raises)];
                    subject.includes(id)
                        && subject.is_ok(id)
                        && (if *raises { delta < 0 } else { delta > 0 })
                        && interval.may_contain(&timing, id)
                        && interval.must_contain(&timing, id)
                };
                let distinct: SortedSet<&OperationId> = definite.iter().collect();
                possible.is_some_and(|possible| {
                    let net_change = total_delta(subject, quantity, possible, *raises)
                        + total_delta(subject, quantity, definite, *raises);
                    let bound = end_bound(subject, quantity, *interval, *raises, net_change);
                    distinct.len() == definite.len()
                        && definite.iter().all(is_opposite)
                        && interval.is_valid(&timing)
                        && violates_bound(subject, quantity, *interval, *raises, bound)
                })
            }
            Self::Increments { stretch: interval, certain: definite, others: optional } => {
                let [actual_definite, actual_optional] = increments(&timing, subject, *interval);
                same_set(definite, actual_definite) && same_set(optional, actual_optional)
            }
            Self::NoChoice { stretch: interval } => {
                let listed = earlier().find_map(|fact| match fact {
                    Self::Increments { stretch: s, certain: definite, others: optional } if s == interval => {
                        Some((definite, optional))
                    }
                    _ => None,
                });
                interval.is_valid(&timing)
                    && listed.zip(counter_change(subject, *interval)).is_some_and(
                        |((definite, optional), delta)| {
                            !has_subset_sum(
                                subject,
                                optional,
                                delta - total_delta(subject, &Quantity::Count, definite, true),
                            )
                        },
                    )
            }
        }
    }
}
