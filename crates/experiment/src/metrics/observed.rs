//! What metrics are computed from: a scenario's settings, and a run with the arrival time of each operation.

use std::cell::OnceCell;
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use anachron_checker::Model;
use anachron_history::staleness::{self, DataType, Staleness};
use anachron_history::{History, Record};
use anachron_monitor::metrics::Attempt;
use anachron_sim::Arrivals;
use anachron_vocabulary::{ClientId, NodeId, Outcome};

use super::versions::Samples;
use crate::workload::{end_of, workload_end, workload_records};
use crate::{Experiment, RunResult};

/// An operation of a workload. Times are in nanoseconds.
#[derive(Clone)]
pub(super) struct MeasuredOperation<'r> {
    /// The index in the history.
    pub index: usize,
    pub record: &'r Record,
    /// The time of the call, unless the operation had to wait for a stream.
    pub arrival: u64,
    /// The time of the response or timeout, or the end of the run if it has neither.
    pub end: u64,
    /// The node that answered it, or else that it was last sent to.
    pub node: Option<NodeId>,
    /// Whether this is only the part of an operation at a `node` that the client gave up on, before it asked another.
    pub is_abandoned: bool,
    /// Whether its client has a rate.
    pub is_open_loop: bool,
}

impl MeasuredOperation<'_> {
    /// Returns whether the operation returned a result.
    pub(super) fn is_ok(&self) -> bool {
        !self.is_abandoned && matches!(self.record.outcome, Outcome::Ok(_))
    }

    pub(super) fn call(&self) -> u64 {
        self.record.call.0.unsigned_abs()
    }

    pub(super) fn latency(&self) -> Option<u64> {
        (self.record.end.is_some() && !self.is_abandoned).then(|| self.end - self.arrival)
    }
}

/// The requests that arrived during a run.
pub(super) struct Requests<'r> {
    /// All operations, in order of arrival.
    pub operations: Vec<MeasuredOperation<'r>>,
    /// For each client with a rate, its first stream and the arrivals that were still waiting for a stream at the end.
    pub unsent: Vec<(ClientId, Vec<u64>)>,
    /// The time from the first arrival, or the end of the warm-up, to the [`workload_end`]. It includes all the time in which a rate applies.
    pub period: Range<u64>,
}

impl<'r> Requests<'r> {
    /// Finds the requests in the history of a run, or of its [continuation](super::continuation). `nodes` has the target of each.
    pub(super) fn new(experiment: &Experiment, seed: u64, history: &'r History, nodes: &[NodeId]) -> Self {
        let (world, setup) = (&experiment.world, &experiment.measurement);
        let pools = Arrivals::of_clients(&world.clients, seed).into_iter();
        let mut pools: Vec<_> =
            pools.map(|(streams, arrivals)| (streams, arrivals.map(|time| time.0).peekable())).collect();
        let is_in_run = |time: &u64| *time <= world.duration.0;
        let mut operations = Vec::with_capacity(history.records.len());
        for (index, record) in history.records.iter().enumerate() {
            if anachron_sim::is_expiry(history, record) {
                continue;
            }
            let position = pools.partition_point(|(streams, _)| streams.last() < Some(&record.client));
            let pool = pools.get_mut(position).filter(|(streams, _)| streams[0] <= record.client);
            let scheduled = pool.and_then(|(_, arrivals)| arrivals.next_if(is_in_run));
            let arrival = record.call.0.unsigned_abs().min(scheduled.unwrap_or(u64::MAX));
            if is_in_run(&arrival) {
                operations.push(MeasuredOperation {
                    index,
                    record,
                    arrival,
                    end: end_of(record, world.duration),
                    node: nodes.get(index).copied(),
                    is_abandoned: false,
                    is_open_loop: scheduled.is_some(),
                });
            }
        }
        if !pools.is_empty() {
            anachron_sorted::by_key(&mut operations, |operation| operation.arrival);
        }
        let mut period = operations.first().map_or(0, |first| first.arrival)
            ..workload_end(history, world.duration).0.min(world.duration.0);
        let mut unsent = Vec::new();
        // A period that began and ended with an arrival would overstate the rate.
        for (streams, mut times) in pools {
            if let anachron_sim::Workload::Generated(workload) = &world.clients[streams[0].index()].workload {
                period.start = period.start.min(workload.start.0);
            }
            unsent.push((streams[0], std::iter::from_fn(|| times.next_if(is_in_run)).collect()));
            if times.peek().is_some() {
                period.end = world.duration.0;
            }
        }
        period.start = period.start.max(setup.collector.start.0);
        Self { operations, unsent, period }
    }

    /// Returns whether every request has been sent, and has returned or timed out.
    pub(super) fn have_ended(&self) -> bool {
        self.unsent.iter().all(|(_, arrivals)| arrivals.is_empty())
            && self.operations.iter().all(|operation| operation.record.end.is_some())
    }
}

/// A run that is being measured.
pub(super) struct Observed<'r> {
    pub experiment: &'r Experiment,
    pub result: &'r RunResult,
    pub requests: Requests<'r>,
    /// The length from which a wait counts as unavailability, if a selected metric needs it.
    pub max_wait: Option<u64>,
    pub interrupted: &'r AtomicBool,
    pub staleness: OnceCell<Vec<Option<Staleness>>>,
    /// The attempts of the [continuation](super::continuation), if `requests` are from one.
    pub continued_attempts: Option<&'r [Attempt]>,
    pub versions: OnceCell<Samples>,
    /// The attempts, sorted by operation.
    pub attempts: OnceCell<Vec<Attempt>>,
}

impl<'r> Observed<'r> {
    /// Returns the requests that were sent for an operation, in order.
    pub(super) fn attempts(&self, operation: &MeasuredOperation<'_>) -> &[Attempt] {
        let all = self.attempts.get_or_init(|| {
            let mut all = self.continued_attempts.unwrap_or(&self.result.trace_metrics.attempts).to_vec();
            anachron_sorted::by_key(&mut all, |attempt| attempt.operation);
            all
        });
        let rest = &all[all.partition_point(|attempt| attempt.operation.index() < operation.index)..];
        &rest[..rest.partition_point(|attempt| attempt.operation.index() == operation.index)]
    }

    /// Returns the operations that were sent to a node but ended at another, each up to the time at which its client moved on.
    pub(super) fn abandoned_at(&self, node: NodeId) -> Vec<MeasuredOperation<'r>> {
        let mut abandoned = Vec::new();
        for operation in self.requests.operations.iter().filter(|operation| operation.node != Some(node)) {
            let attempts = self.attempts(operation);
            let Some(last) = attempts.iter().rposition(|attempt| attempt.node == node) else { continue };
            let end = attempts.get(last + 1).map_or(operation.end, |next| next.sent.0);
            abandoned.push(MeasuredOperation {
                end,
                node: Some(node),
                is_abandoned: true,
                ..operation.clone()
            });
        }
        abandoned
    }

    pub(super) fn staleness(&self, operation: &MeasuredOperation<'_>) -> Option<Staleness> {
        if operation.is_abandoned {
            return None;
        }
        let measure = || {
            let records = workload_records(&self.result.run.history, self.experiment.world.duration);
            let options = &self.experiment.options;
            let data_type = match options.model {
                Model::Set => DataType::Set,
                Model::List => DataType::List,
                Model::Counter => DataType::Counter,
                _ => DataType::Register,
            };
            staleness::measure(records, data_type, |key| options.initial_of(key))
        };
        *self.staleness.get_or_init(measure).get(operation.index)?
    }
}
