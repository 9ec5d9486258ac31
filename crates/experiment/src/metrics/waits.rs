//! The intervals in which a group of clients had no success, and the metrics of availability that follow from them.

use std::ops::Range;

use anachron_vocabulary::VirtualDuration;

use super::clients::OperationSet;
use super::observed::{MeasuredOperation, Observed};
use super::scope::Group;
use super::table::proportion;
use super::{MetricValue, threshold};

/// If no request is pending for this long, the system may have recovered unnoticed.
const MIN_SILENCE: VirtualDuration = VirtualDuration::millis(100);

/// What a group observed until the end of the run. Times are in nanoseconds, and every list is in order.
pub(super) struct Waits {
    /// The times at which operations succeeded.
    pub successes: Vec<u64>,
    /// The intervals without a success. Each starts when an operation is first pending after the previous success. It lasts
    /// until the next success, even if clients are idle in between, or else until the last operation ends.
    pub intervals: Vec<Range<u64>>,
    silences: Vec<Silence>,
    /// The shortest latency after the first success. Even a healthy system makes its clients wait that long at the start.
    lead_time: u64,
}

/// A time of at least [`MIN_SILENCE`] without a pending request.
struct Silence {
    idle: Range<u64>,
    /// The time at which the next request ended.
    next_end: u64,
    /// Whether the next request succeeded, and took less time than the silence.
    is_next_prompt: bool,
    /// Whether it is shorter than the request before it.
    is_brief: bool,
}

impl Waits {
    /// Analyses operations that are in order of arrival.
    pub(super) fn new(operations: &[&MeasuredOperation<'_>], duration: VirtualDuration) -> Self {
        let called = operations.iter().copied().filter(|operation| operation.call() <= duration.0);
        let end_of = |operation: &MeasuredOperation<'_>| operation.end.min(duration.0);
        let is_success =
            |operation: &&MeasuredOperation<'_>| operation.is_ok() && operation.end <= duration.0;
        let mut successes: Vec<u64> = called.clone().filter(is_success).map(end_of).collect();
        successes.sort_unstable();

        let mut pending = called.clone().peekable();
        let mut intervals = Vec::with_capacity(successes.len() + 1);
        let mut previous = 0;
        for end in successes.iter().copied().chain(called.clone().map(end_of).max()) {
            while pending.next_if(|operation| operation.end <= previous).is_some() {}
            if end > previous
                && let Some(first) = pending.peek()
            {
                intervals.push(first.arrival.max(previous)..end);
            }
            previous = end;
        }

        let mut silences = Vec::new();
        let mut busy_until = 0;
        for (before, next) in called.clone().zip(called.clone().skip(1)) {
            busy_until = busy_until.max(before.end);
            if next.arrival >= busy_until + MIN_SILENCE.0 {
                silences.push(Silence {
                    idle: busy_until..next.arrival,
                    next_end: end_of(next),
                    is_brief: next.arrival - busy_until < before.end - before.arrival,
                    is_next_prompt: is_success(&next) && next.end - next.arrival < next.arrival - busy_until,
                });
            }
        }

        let later = called.filter(is_success).filter(|operation| operation.arrival >= successes[0]);
        let lead_time = later.filter_map(MeasuredOperation::latency).min().unwrap_or(0);
        Self { successes, intervals, silences, lead_time }
    }

    fn silences_in(&self, interval: Range<u64>) -> impl Iterator<Item = &Silence> {
        let first = self.silences.partition_point(|silence| silence.idle.end <= interval.start);
        self.silences[first..].iter().take_while(move |silence| silence.idle.start < interval.end)
    }

    /// Returns the time from the first operation to the last. Nothing is known about the rest.
    fn span(&self) -> Option<Range<u64>> {
        Some(self.intervals.first()?.start..self.intervals.last()?.end)
    }
}

impl Silence {
    /// Returns whether an outage has probably outlasted the silence: the next request was held up too, but not by a new fault.
    fn continues_outage(&self, run: &Observed<'_>) -> bool {
        let interval = self.idle.start..self.next_end;
        !self.is_next_prompt
            && (self.is_brief
                || !run.result.trace_metrics.faults.iter().any(|(start, _)| interval.contains(&start.0)))
    }
}

/// A time in which requests did not succeed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Outage {
    pub length: u64,
    pub is_unfinished: bool,
}

fn waits_in<'s>(set: &'s OperationSet<'_>) -> impl Iterator<Item = &'s Range<u64>> {
    let intervals = &set.members.waits().intervals;
    let end = set.window.end;
    let later = &intervals[intervals.partition_point(|wait| wait.end <= set.period.start)..];
    later.iter().take_while(move |wait| wait.start < end)
}

/// Returns the longest outage. The cluster is still starting until the first success, so the wait for that one is excluded.
pub(super) fn longest_outage(set: &OperationSet<'_>) -> Option<Outage> {
    let waits = set.members.waits();
    let mut longest = None;
    for wait in waits_in(set).filter(|wait| waits.successes.first() != Some(&wait.end)) {
        let mut start = wait.start;
        let mut length = 0;
        for silence in waits.silences_in(wait.clone()).filter(|silence| !silence.continues_outage(set.run)) {
            length = length.max(set.overlap(&(start..silence.idle.start)));
            start = silence.idle.end;
        }
        length = length.max(set.overlap(&(start..wait.end)));
        longest =
            longest.max(Some(Outage { length, is_unfinished: waits.successes.last() < Some(&wait.end) }));
    }
    longest
}

/// Returns whether the longest time without a success, which bounds any outage, far exceeds the longest in which requests were pending.
pub(super) fn uncertain_outage(set: &OperationSet<'_>) -> Option<MetricValue> {
    let waits = set.members.waits();
    let mut confirmed = 0;
    let mut possible = 0;
    for (previous, wait) in waits.intervals.iter().zip(waits.intervals.iter().skip(1)) {
        let idle: u64 = waits.silences_in(wait.clone()).map(|silence| set.overlap(&silence.idle)).sum();
        confirmed = confirmed.max(set.overlap(wait) - idle);
        possible = possible.max(set.overlap(&(previous.end..wait.end)));
    }
    confirmed = confirmed.min(longest_outage(set)?.length);
    proportion((possible > confirmed + confirmed / 2 + 2 * MIN_SILENCE.0).into(), 1)
}

/// Returns the fraction of time outside long waits. Each request stands for the time until the next, because leaving out only the
/// silences after failures would overstate the availability.
pub(super) fn available(set: &OperationSet<'_>) -> Option<MetricValue> {
    let waits = set.members.waits();
    let total = set.overlap(&waits.span()?);
    let max_wait = set.run.max_wait?;
    let long = waits_in(set).filter(|wait| match waits.successes.first() {
        None => true,
        Some(&first) if first == wait.end => {
            wait.end - wait.start >= max_wait.saturating_add(waits.lead_time)
        }
        Some(_) => wait.end - wait.start >= max_wait,
    });
    proportion(total - long.map(|wait| set.overlap(wait)).sum::<u64>(), total)
}

/// Returns the fraction of time in silences that could hide a long wait.
pub(super) fn unobserved(set: &OperationSet<'_>) -> Option<MetricValue> {
    let waits = set.members.waits();
    let max_wait = set.run.max_wait?;
    let long = waits.silences.iter().filter(|silence| silence.idle.end - silence.idle.start >= max_wait);
    proportion(long.map(|silence| set.overlap(&silence.idle)).sum(), set.overlap(&waits.span()?))
}

/// Returns the fraction of time in waits that would count against `available` if the row were not compared with slower ones.
pub(super) fn hidden_by_shared_threshold(set: &OperationSet<'_>) -> Option<MetricValue> {
    let waits = set.members.waits();
    let lengths =
        threshold::calibrate(set.run.experiment, &[&Group::All], set.run.interrupted)..set.run.max_wait?;
    let hidden = waits_in(set).filter(|wait| {
        waits.successes.first() != Some(&wait.end) && lengths.contains(&(wait.end - wait.start))
    });
    proportion(hidden.map(|wait| set.overlap(wait)).sum(), set.overlap(&waits.span()?))
}
