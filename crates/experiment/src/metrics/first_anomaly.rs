//! The time at which the history of a run first stops being linearizable.
//!
//! Like the verdict, it covers the whole run, including any warm-up. A run is at risk only while its clients send requests, so
//! one without an anomaly is censored at the end of its workload.

use anachron_checker::VerdictKind;

use super::clients::OperationSet;
use super::table::proportion;
use crate::workload::{to_virtual_time, workload_end};
use anachron_findings::metrics::MetricValue;

/// Returns the time of the response after which no linearization exists, if there is one.
fn violation_time(set: &OperationSet<'_>) -> Option<u64> {
    let history = &set.run.result.run.history;
    let (_, counterexample) = set.run.result.verdict.first_violation(history)?;
    Some(counterexample.certain_at(history).map_or(observed_until(set), |time| to_virtual_time(time).0))
}

/// Returns the time until which the workload could have shown an anomaly.
fn observed_until(set: &OperationSet<'_>) -> u64 {
    let result = set.run.result;
    let duration = set.run.experiment.world.duration;
    let end = workload_end(&result.run.history, duration).0.min(duration.0);
    if !result.run.step_limit_reached && result.panic().is_none() {
        return end;
    }

    // The operations that were pending when the run stopped did not last until its planned end.
    let last = result.run.history.records.iter().map(|record| record.end.unwrap_or(record.call)).max();
    last.map_or(0, |last| to_virtual_time(last).0.min(end))
}

/// Returns the time of the first anomaly or else of the end of the workload, unless the verdict is undecided.
pub(super) fn first_anomaly(set: &OperationSet<'_>) -> Option<MetricValue> {
    if set.run.result.verdict_kind() == VerdictKind::Undecided {
        return None;
    }
    let end = observed_until(set);
    let event = violation_time(set).filter(|&time| time <= end);
    Some(MetricValue::TimeToEvent { time: event.unwrap_or(end), has_occurred: event.is_some() })
}

pub(super) fn anomaly_rate(set: &OperationSet<'_>) -> Option<MetricValue> {
    let MetricValue::TimeToEvent { time, has_occurred } = first_anomaly(set)? else { return None };
    Some(MetricValue::HourlyRate { events: has_occurred.into(), time: time.max(1) })
}

/// Returns whether only the final reads show a violation. Its time says more about the length of the run than about the strategy.
pub(super) fn is_late(set: &OperationSet<'_>) -> Option<MetricValue> {
    proportion(violation_time(set).is_some_and(|time| time > observed_until(set)).into(), 1)
}
