//! Metrics computed from the operations of all clients, or of a group of them.

use std::cell::OnceCell;
use std::ops::Range;

use anachron_history::Record;
use anachron_history::staleness::Staleness;
use anachron_vocabulary::Outcome;

use super::MetricValue;
use super::observed::{MeasuredOperation, Observed};
use super::scope::Group;
use super::table::{per_second, proportion};
use super::waits::Waits;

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
    waits: OnceCell<Waits>,
}

impl<'a> Members<'a> {
    /// Collects the operations of a group. That of a node also has the operations that were `abandoned` there.
    pub(super) fn new(
        run: &'a Observed<'a>,
        group: &'a Group,
        abandoned: &'a [MeasuredOperation<'a>],
    ) -> Self {
        let mut operations = Vec::with_capacity(run.requests.operations.len());
        operations.extend(run.requests.operations.iter().filter(|operation| group.contains(operation)));
        if !abandoned.is_empty() {
            operations.extend(abandoned);
            anachron_sorted::by_key(&mut operations, |operation| operation.arrival);
        }
        Self { run, group, operations, waits: OnceCell::new() }
    }

    /// Restricts the group to a window, and to the time after the warm-up.
    pub(super) fn during(&'a self, window: Option<&Range<u64>>) -> OperationSet<'a> {
        let Range { start, end } = window.cloned().unwrap_or(0..u64::MAX);
        let window = start.max(self.run.requests.period.start)..end;
        OperationSet {
            run: self.run,
            members: self,
            operations: within(&self.operations, &window, |operation| operation.arrival),
            period: window.start..end.min(self.run.requests.period.end),
            window,
        }
    }

    pub(super) fn waits(&self) -> &Waits {
        self.waits.get_or_init(|| Waits::new(&self.operations, self.run.experiment.world.duration))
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
    pub window: Range<u64>,
    /// The part of the window in which the workload was running.
    pub period: Range<u64>,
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

    pub(super) fn unsent(&self) -> u64 {
        let clients =
            self.run.requests.unsent.iter().filter(|(client, _)| self.members.group.has_client(*client));
        clients.map(|(_, arrivals)| within(arrivals, &self.window, |&time| time).len() as u64).sum()
    }

    /// Returns how much of an interval lies in the period.
    pub(super) fn overlap(&self, interval: &Range<u64>) -> u64 {
        interval.end.min(self.period.end).saturating_sub(interval.start.max(self.period.start))
    }
}

pub(super) fn completed(set: &OperationSet<'_>) -> Option<MetricValue> {
    let successes = set.operations.iter().filter(|operation| operation.is_ok()).count();
    proportion(successes as u64, set.operations.len() as u64 + set.unsent())
}

pub(super) fn queued(set: &OperationSet<'_>) -> Option<MetricValue> {
    let delayed = set.count(|operation| operation.arrival < operation.call());
    proportion(delayed + set.unsent(), set.count(|operation| operation.is_open_loop) + set.unsent())
}

pub(super) fn throughput(set: &OperationSet<'_>) -> Option<MetricValue> {
    per_second(
        within(&set.members.waits().successes, &set.window, |&time| time).len() as u64,
        set.overlap(&set.period),
    )
}

pub(super) fn faulty(set: &OperationSet<'_>) -> Option<MetricValue> {
    let duration = set.run.experiment.world.duration.0;
    let mut active = 0;
    let mut covered = 0;
    for (start, end) in &set.run.result.trace_metrics.faults {
        let end = end.map_or(duration, |end| end.0);
        if start.0 > 0 || end < duration {
            active += set.overlap(&(start.0.max(covered)..end));
            covered = covered.max(end);
        }
    }
    proportion(active, set.overlap(&set.period))
}

/// Returns whether more requests were outstanding at the end than halfway through, by more than chance explains.
pub(super) fn growing_backlog(set: &OperationSet<'_>) -> Option<MetricValue> {
    const STANDARD_DEVIATIONS: u64 = 4;
    let outstanding = |time| set.count(|operation| (operation.arrival..=operation.end).contains(&time));
    let halfway = outstanding(set.period.start.midpoint(set.period.end));
    let last = outstanding(set.period.end) + set.unsent();
    proportion((last > halfway + STANDARD_DEVIATIONS * (halfway + last).isqrt()).into(), 1)
}
