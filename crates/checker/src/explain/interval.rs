//! Intervals of a linearization, and the operations that can or must lie in them.
//!
//! ```text
//! op1  ├──┤                    between op1 and op3:
//! op2        ├──┤              op2 must lie in the interval
//! op3               ├──┤
//! op4           ├────────┤     op4 may lie in the interval
//! ```
//!
//! An endpoint is the start of the history, the position just before or after an operation, or the time of an
//! operation's call or return. Every linearization can be split at such a point.

use std::collections::BTreeMap;

use anachron_history::Timestamp;
use anachron_vocabulary::{Operation, OperationId};

use super::subject::Subject;
use crate::operations::token;

/// The start of an interval.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IntervalStart {
    /// The start of the history.
    Start,
    /// The call time of this operation.
    Call(OperationId),
    /// Just after this operation takes effect.
    After(OperationId),
}

/// The end of an interval.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IntervalEnd {
    /// Just before this operation takes effect.
    Before(OperationId),
    /// The return time of this operation.
    End(OperationId),
}

/// A contiguous range of a linearization, defined by its endpoints.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Interval {
    /// The start of the interval.
    pub from: IntervalStart,
    /// The end of the interval.
    pub until: IntervalEnd,
}

/// Bounds on when each operation can take effect, by default its call and return times.
///
/// Fencing tokens tighten the bounds. Tokens increase with every grant, so a grant follows the calls of all
/// operations with smaller tokens and precedes the returns of all with greater ones. The same applies to
/// releases that specify a token.
pub(super) struct TimeBounds<'s> {
    subject: &'s Subject<'s>,
    /// The earliest and latest time of each operation whose bounds are derived from fencing tokens.
    by_token: BTreeMap<OperationId, (Timestamp, Option<Timestamp>)>,
}

impl<'s> TimeBounds<'s> {
    pub(super) fn new(subject: &'s Subject<'s>) -> Self {
        let mut tokens: Vec<((i64, bool), OperationId)> =
            subject.non_failed().filter_map(|id| Some((token(subject.record(id))?, id))).collect();
        anachron_sorted::ascending(&mut tokens);
        let mut by_token = BTreeMap::new();
        let mut call = None;
        for &(_, id) in &tokens {
            call = call.max(Some(subject.record(id).call));
            by_token.extend(call.map(|call| (id, (call, None))));
        }
        let mut first_return = None;
        for &(_, id) in tokens.iter().rev() {
            let returned = subject.record(id).returned();
            first_return = first_return.into_iter().chain(returned).min();
            by_token.entry(id).and_modify(|(_, end)| *end = first_return);
        }
        // If the tokens contradict real time, an operation could precede itself, so use real time alone.
        if by_token.values().any(|&(call, end)| end.is_some_and(|end| end < call)) {
            return Self { subject, by_token: BTreeMap::new() };
        }
        // A release of unknown outcome, if it took effect, lies between the grant of its token and the next
        // grant.
        for id in subject.non_failed().filter(|id| !by_token.contains_key(id)).collect::<Vec<_>>() {
            let Operation::ReleaseToken(released) = subject.record(id).operation else { continue };
            let split = tokens.partition_point(|&(token, _)| token < (released, true));
            let bounds_of = |id: OperationId| by_token.get(&id).copied();
            let call =
                split.checked_sub(1).and_then(|index| bounds_of(tokens[index].1)).map(|(call, _)| call);
            let end = tokens.get(split).and_then(|(_, next)| bounds_of(*next)).and_then(|(_, end)| end);
            by_token.insert(id, (subject.record(id).call.max(call.unwrap_or(Timestamp(i64::MIN))), end));
        }
        Self { subject, by_token }
    }

    /// Returns the earliest time at which the operation can take effect.
    pub(super) fn call(&self, id: OperationId) -> Timestamp {
        self.by_token.get(&id).map_or_else(|| self.subject.record(id).call, |(call, _)| *call)
    }

    /// Returns the latest time at which the operation can take effect, or `None` if there is no bound.
    pub(super) fn returned(&self, id: OperationId) -> Option<Timestamp> {
        self.by_token.get(&id).map_or_else(|| self.subject.record(id).returned(), |(_, end)| *end)
    }

    pub(super) fn precedes(&self, earlier: OperationId, later: OperationId) -> bool {
        self.returned(earlier).is_some_and(|end| end < self.call(later))
    }
}

impl Interval {
    /// Returns the operations that define the endpoints.
    pub(super) fn operations(self) -> impl Iterator<Item = OperationId> {
        let from = match self.from {
            IntervalStart::Start => None,
            IntervalStart::Call(id) | IntervalStart::After(id) => Some(id),
        };
        let (IntervalEnd::Before(until) | IntervalEnd::End(until)) = self.until;
        from.into_iter().chain([until])
    }

    /// Returns whether the endpoints are successful operations and the start precedes the end in every
    /// linearization.
    pub(super) fn is_valid(self, timing: &TimeBounds<'_>) -> bool {
        let in_order = match (self.from, self.until) {
            (IntervalStart::Start, _) => true,
            (IntervalStart::After(first), IntervalEnd::Before(last)) => timing.precedes(first, last),
            (IntervalStart::Call(first), IntervalEnd::Before(last)) => {
                timing.call(first) <= timing.call(last)
            }
            (IntervalStart::After(first), IntervalEnd::End(last)) => {
                timing.returned(first) <= timing.returned(last)
            }
            (IntervalStart::Call(first), IntervalEnd::End(last)) => {
                Some(timing.call(first)) <= timing.returned(last)
            }
        };
        in_order && self.operations().all(|id| timing.subject.includes(id) && timing.subject.is_ok(id))
    }

    /// Returns whether the operation can lie within the interval.
    pub(super) fn may_contain(self, timing: &TimeBounds<'_>, id: OperationId) -> bool {
        (match self.from {
            IntervalStart::Start => true,
            IntervalStart::Call(first) => timing.returned(id).is_none_or(|end| end >= timing.call(first)),
            IntervalStart::After(first) => id != first && !timing.precedes(id, first),
        }) && match self.until {
            IntervalEnd::Before(last) => id != last && !timing.precedes(last, id),
            IntervalEnd::End(last) => timing.returned(last).is_none_or(|end| timing.call(id) <= end),
        }
    }

    /// Returns whether the operation, if it takes effect, lies within the interval in every linearization.
    pub(super) fn must_contain(self, timing: &TimeBounds<'_>, id: OperationId) -> bool {
        (match self.from {
            IntervalStart::Start => true,
            IntervalStart::Call(first) => timing.call(id) >= timing.call(first),
            IntervalStart::After(first) => timing.precedes(first, id),
        }) && match self.until {
            IntervalEnd::Before(last) => timing.precedes(id, last),
            IntervalEnd::End(last) => {
                timing.returned(id).is_some_and(|end| Some(end) <= timing.returned(last))
            }
        }
    }
}
