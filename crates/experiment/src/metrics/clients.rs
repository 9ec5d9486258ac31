//! Metrics computed from the operations of all clients, or of a group of them.

use std::cell::OnceCell;
use std::ops::Range;

use anachron_history::Record;
use anachron_history::staleness::Staleness;
use anachron_vocabulary::{Outcome, VirtualDuration};

use super::MetricValue;
use super::observed::{MeasuredOperation, Observed};
use super::scope::Group;
use super::table::{per_second, proportion};

/// By default, a wait counts as unavailability if it lasts at least this long, and this many times a typical latency.
const MIN_UNAVAILABLE: VirtualDuration = VirtualDuration::millis(100);
const LATENCY_MULTIPLE: u64 = 5;

/// The names of the outcomes, as used in metric names.
pub(super) const OUTCOMES: [&str; 3] = ["failed", "ok", "unknown"];

/// Returns the name of an operation's outcome, which is one of [`OUTCOMES`].
pub(super) fn outcome_name(record: &Record) -> &'static str {
    match record.outcome {
        Outcome::Failed => OUTCOMES[0],
        Outcome::Ok(_) => OUTCOMES[1],
        Outcome::Unknown => OUTCOMES[2],
    }
}

/// The operations of a group throughout a run, and what its windows share.
pub(super) struct Members<'a> {
    run: &'a Observed<'a>,
    pub group: &'a Group,
    operations: Vec<&'a MeasuredOperation<'a>>,
    /// The times at which operations succeeded, in order.
    successes: OnceCell<Vec<u64>>,
    waits: OnceCell<Vec<Range<u64>>>,
    max_wait: OnceCell<u64>,
}

impl<'a> Members<'a> {
    pub(super) fn new(run: &'a Observed<'a>, group: &'a Group) -> Self {
        let mut operations = Vec::with_capacity(run.operations.len());
        operations.extend(run.operations.iter().filter(|operation| group.contains(run.result, operation)));
        Self {
            run,
            group,
            operations,
            successes: OnceCell::new(),
            waits: OnceCell::new(),
            max_wait: OnceCell::new(),
        }
    }

    /// Restricts the group to a window, and to the time after the warm-up.
    pub(super) fn during(&'a self, window: Option<&Range<u64>>) -> OperationSet<'a> {
        let Range { start, end } = window.cloned().unwrap_or(0..u64::MAX);
        let window = start.max(self.run.period.start)..end;
        OperationSet {
            run: self.run,
            members: self,
            operations: within(&self.operations, &window, |operation| operation.arrival),
            period: window.start..end.min(self.run.period.end),
            window,
        }
    }

    fn successes(&self) -> &[u64] {
        self.successes.get_or_init(|| {
            let succeeded = self.operations.iter().filter(|operation| operation.is_ok());
            let mut times: Vec<u64> = succeeded.map(|operation| operation.end).collect();
            times.sort_unstable();
            times
        })
    }

    /// Returns the intervals without a success. Each starts when an operation is first pending after the previous success. It lasts
    /// until the next success, even if clients are idle in between, or else until the last operation ends.
    fn waits(&self) -> &[Range<u64>] {
        self.waits.get_or_init(|| {
            let last = self.operations.iter().map(|operation| operation.end).max();
            let mut operations = self.operations.iter().peekable();
            let mut waits = Vec::with_capacity(self.successes().len() + 1);
            let mut previous = 0;
            for end in self.successes().iter().copied().chain(last) {
                while operations.next_if(|operation| operation.end <= previous).is_some() {}
                if end > previous
                    && let Some(first) = operations.peek()
                {
                    waits.push(first.arrival.max(previous)..end);
                }
                previous = end;
            }
            waits
        })
    }

    /// Returns the length from which a wait counts as unavailability.
    fn max_wait(&self) -> u64 {
        let default = || {
            let successes = self.operations.iter().copied().filter(|operation| operation.is_ok());
            // With a rate, an outage delays every request that arrives during it, which may be most of them.
            let divisor = if self.operations.iter().any(|operation| operation.is_open_loop) { 20 } else { 2 };
            let typical = latencies(successes).into_iter().map(|(_, mut values)| {
                values.sort_unstable();
                values[(values.len() - 1) / divisor]
            });
            typical.max().map_or(0, |latency| latency.saturating_mul(LATENCY_MULTIPLE).max(MIN_UNAVAILABLE.0))
        };
        self.run
            .experiment
            .measurement
            .max_wait
            .map_or_else(|| *self.max_wait.get_or_init(default), |time| time.0)
    }
}

/// Returns the items whose time is in `window`. They must be sorted by it.
fn within<'i, T>(items: &'i [T], window: &Range<u64>, time: impl Fn(&T) -> u64) -> &'i [T] {
    let rest = &items[items.partition_point(|item| time(item) < window.start)..];
    &rest[..rest.partition_point(|item| time(item) < window.end)]
}

/// Returns the latencies by the name and outcome of the operation.
pub(super) fn latencies<'a>(
    operations: impl Iterator<Item = &'a MeasuredOperation<'a>>,
) -> Vec<([&'static str; 2], Vec<u64>)> {
    let mut groups: Vec<([&'static str; 2], Vec<u64>)> = Vec::new();
    for operation in operations {
        let Some(latency) = operation.latency() else { continue };
        let key = [operation.record.operation.name(), outcome_name(operation.record)];
        match groups.iter_mut().find(|(other, _)| *other == key) {
            Some((_, values)) => values.push(latency),
            None => groups.push((key, vec![latency])),
        }
    }
    groups
}

/// The operations of a group that arrived in a window.
pub(super) struct OperationSet<'a> {
    pub run: &'a Observed<'a>,
    pub members: &'a Members<'a>,
    pub operations: &'a [&'a MeasuredOperation<'a>],
    window: Range<u64>,
    /// The part of the window in which the workload was running.
    period: Range<u64>,
}

impl OperationSet<'_> {
    fn staleness(&self) -> impl Iterator<Item = Staleness> {
        self.operations.iter().filter_map(|operation| self.run.staleness(operation))
    }

    /// Returns the proportion of reads that are stale by at least `min_versions` writes.
    pub(super) fn stale_reads(&self, min_versions: u64) -> Option<MetricValue> {
        let stale = self.staleness().filter(|staleness| staleness.versions >= min_versions).count();
        proportion(stale as u64, self.staleness().count() as u64)
    }

    /// Returns the distribution of one staleness field over all reads.
    pub(super) fn staleness_distribution(
        &self,
        wrap: fn(Vec<u64>) -> MetricValue,
        field: fn(Staleness) -> u64,
    ) -> Option<MetricValue> {
        let values: Vec<u64> = self.staleness().map(field).collect();
        (!values.is_empty()).then(|| wrap(values))
    }

    pub(super) fn count(&self, matches: impl Fn(&MeasuredOperation<'_>) -> bool) -> u64 {
        self.operations.iter().filter(|operation| matches(operation)).count() as u64
    }

    fn unsent(&self) -> u64 {
        let clients = self.run.unsent.iter().filter(|(client, _)| self.members.group.has_client(*client));
        clients.map(|(_, arrivals)| within(arrivals, &self.window, |&time| time).len() as u64).sum()
    }

    /// Returns how much of an interval lies in the period.
    fn overlap(&self, interval: &Range<u64>) -> u64 {
        interval.end.min(self.period.end).saturating_sub(interval.start.max(self.period.start))
    }

    fn waits(&self) -> impl Iterator<Item = &Range<u64>> {
        let waits = self.members.waits();
        let later = &waits[waits.partition_point(|wait| wait.end <= self.period.start)..];
        later.iter().take_while(|wait| wait.start < self.window.end)
    }

    /// Returns the length of the longest wait, and whether no success ended it. The cluster is still starting until the first
    /// success, so the wait for that one is excluded.
    pub(super) fn longest_outage(&self) -> Option<(u64, bool)> {
        let successes = self.members.successes();
        let outages = self.waits().filter(|wait| successes.first() != Some(&wait.end));
        outages.map(|wait| (self.overlap(wait), successes.last() < Some(&wait.end))).max()
    }
}

pub(super) fn completed(set: &OperationSet<'_>) -> Option<MetricValue> {
    let successes = set.operations.iter().filter(|operation| operation.is_ok()).count();
    proportion(successes as u64, set.operations.len() as u64 + set.unsent())
}

pub(super) fn queued(set: &OperationSet<'_>) -> Option<MetricValue> {
    let delayed = set.count(|operation| operation.arrival < operation.record.call.0.unsigned_abs());
    proportion(delayed + set.unsent(), set.count(|operation| operation.is_open_loop) + set.unsent())
}

pub(super) fn throughput(set: &OperationSet<'_>) -> Option<MetricValue> {
    per_second(
        within(set.members.successes(), &set.window, |&time| time).len() as u64,
        set.overlap(&set.period),
    )
}

pub(super) fn available(set: &OperationSet<'_>) -> Option<MetricValue> {
    // Nothing is known about the time before a group's first operation and after its last.
    let waits = set.members.waits();
    let total = set.overlap(&(waits.first()?.start..waits.last()?.end));
    let long = set.waits().filter(|wait| wait.end - wait.start >= set.members.max_wait());
    proportion(total - long.map(|wait| set.overlap(wait)).sum::<u64>(), total)
}

pub(super) fn faulty(set: &OperationSet<'_>) -> Option<MetricValue> {
    let duration = set.run.experiment.world.duration.0;
    let mut active = 0;
    let mut covered = 0;
    for (start, end) in &set.run.details?.faults {
        let end = end.map_or(duration, |end| end.0);
        if start.0 > 0 || end < duration {
            active += set.overlap(&(start.0.max(covered)..end));
            covered = covered.max(end);
        }
    }
    proportion(active, set.overlap(&set.period))
}
