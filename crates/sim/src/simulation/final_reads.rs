//! Reads every key after recovery, so that the history shows a write that was lost.
//!
//! The reads follow the workload in the history, but a liveness probe, which is not part of the history, may run before them. Their
//! positions are therefore reserved when the workload ends.

use std::sync::Arc;

use anachron_history::Record;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{
    Clause, Interactive, NodeId, Operation, OperationId, Outcome, Step, VirtualDuration, VirtualTime,
};

use super::Simulation;
use super::clients::unused_name;
use crate::probe_plans::ProbePlans;
use crate::replicas::Replicas;
use crate::{AfterTimeout, ClientPlan, Environment, NodeChoice, ScriptedOperation, Workload};

const CLIENT_NAME: &str = "final";

/// The number of timeouts that fit in the deadline of a read.
const MIN_ATTEMPTS: u64 = 10;

/// The number of unsuccessful reads after which the remaining keys are skipped, so that a stuck cluster does not prolong the run.
const MAX_FAILURES: usize = 3;

impl<'w> Simulation<'w> {
    /// Plans the final reads, if there are any, and reserves their positions in the history.
    pub(super) fn plan_final_reads(&mut self, plans: &'w ProbePlans) -> Option<&'w ClientPlan> {
        if !self.settings.final_reads {
            return None;
        }
        // Reads of the initial values must not turn a run that has tested nothing into a pass.
        let placeholder =
            self.history_records.iter().find(|record| matches!(record.outcome, Outcome::Ok(_)))?.clone();
        let script = script(&self.history_records);
        if script.is_empty() {
            return None;
        }
        let first = self.history_records.len();
        self.final_read_slots = first..first + script.len();
        self.history_records.resize(self.final_read_slots.end, placeholder);
        let plan = plans.final_reads.get_or_init(|| reader(self.env, &plans.after_healing, script));
        self.trace_state.name_prober(&plan.name);
        Some(plan)
    }

    /// Runs the final reads, until several of them have not succeeded.
    pub(super) fn run_final_reads(&mut self, replicas: &mut dyn Replicas, plan: &'w ClientPlan) {
        let client = self.env.clients.len();
        self.start_probe(client, plan);
        self.is_reading_keys = true;
        let mut failures = 0;
        for slot in self.final_read_slots.clone() {
            let has_ended = |simulation: &Self| {
                simulation.final_read_slots.start > slot && simulation.history_records[slot].end.is_some()
            };
            self.run_until(replicas, VirtualTime::MAX, Some(&has_ended));
            failures += usize::from(!self.has_succeeded(OperationId::from_index(slot)));
            if !has_ended(self) || failures == MAX_FAILURES {
                break;
            }
        }
        self.is_reading_keys = false;
        self.clients[client].stop();
        self.cancel_wakeup(client);
    }

    /// Adds a call to the history, and returns its ID.
    pub(super) fn record_call(&mut self, record: Record) -> OperationId {
        if self.is_reading_keys
            && let Some(slot) = self.final_read_slots.next()
        {
            self.history_records[slot] = record;
            self.history_length = Some(slot + 1);
            return OperationId::from_index(slot);
        }
        self.history_records.push(record);
        OperationId::from_index(self.history_records.len() - 1)
    }
}

/// Returns the client that runs `script`. It is as persistent as `probe`, and as patient as any client of the run.
fn reader(env: &Environment, probe: &ClientPlan, script: Vec<ScriptedOperation>) -> ClientPlan {
    let mut reader = probe.clone();
    reader.name = unused_name(env, CLIENT_NAME);
    reader.workload = Workload::Script(script);
    reader.choice = NodeChoice::Leader((0..env.nodes).map(NodeId).collect());
    reader.timeout = env.clients.iter().map(|client| client.timeout).fold(probe.timeout, Ord::max);
    reader.retry.deadline =
        probe.retry.deadline.max(Some(VirtualDuration(reader.timeout.0.saturating_mul(MIN_ATTEMPTS))));
    if env.recovery.as_ref().is_some_and(|probes| matches!(probes.probe.1, Operation::Enqueue(_))) {
        // A strategy without sessions would execute a retried dequeue twice.
        reader.retry.after_timeout = AfterTimeout::GiveUp;
    }
    reader
}

/// Returns the operations that observe the whole state of each key in a history. A queue is drained, and a lock has no read.
fn script(records: &[Record]) -> Vec<ScriptedOperation> {
    let mut script = Vec::new();
    for (key, operations) in SortedMap::grouped(records.iter().map(|record| (record.key, &record.operation)))
    {
        let reads = match operations[0] {
            Operation::Acquire | Operation::Release => Vec::new(),
            Operation::Enqueue(_) | Operation::Dequeue => {
                let enqueues =
                    operations.iter().filter(|operation| matches!(operation, Operation::Enqueue(_)));
                vec![Operation::Dequeue; enqueues.count() + 1]
            }
            Operation::Transaction(_) | Operation::Interactive(_) => {
                read_registers(&operations).into_iter().collect()
            }
            _ => vec![Operation::Read],
        };
        script.extend(reads.into_iter().map(|operation| ScriptedOperation {
            at: VirtualTime::ZERO,
            key,
            operation,
            node: None,
        }));
    }
    script
}

/// Returns a transaction that reads every register that `transactions` access.
fn read_registers(transactions: &[&Operation]) -> Option<Operation> {
    let mut registers: SortedSet<&str> = SortedSet::new();
    for transaction in transactions {
        if let Operation::Transaction(steps) = transaction {
            registers.extend(steps.iter().map(|step| -> &str { step.register() }));
        }
    }
    let plan = registers.iter().map(|&register| Clause::Take(Step::Read(Arc::from(register))));
    (!registers.is_empty()).then(|| Operation::Interactive(Interactive::Plan(plan.collect())))
}
