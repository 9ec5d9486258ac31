//! Recognizes operations that succeeded, but could not have shown an anomaly.

use anachron_environment::{Fault, OperationKind, Workload};
use anachron_history::Record;
use anachron_scenario::Scenario;
use anachron_vocabulary::{Operation, Outcome, Reply};

use super::warnings::{NEVER_SWAPPED, SAW_NO_UPDATE, UNCONTENDED};

/// The number of generated compare-and-sets from which it is no accident that none has swapped.
const SIGNIFICANT_ATTEMPTS: usize = 10;

/// What a history does not say about its scenario.
pub(super) struct WorkloadShape {
    /// The number of the scenario's own clients. The simulator may add others.
    clients: usize,
    is_scripted: bool,
    /// Whether an acquire may time out because it waits for a healthy holder, which is a test in itself.
    may_wait_for_lock: bool,
}

impl WorkloadShape {
    pub(super) fn new(scenario: &Scenario, has_workers: bool) -> Self {
        let polls = scenario.clients.iter().any(|client| client.retry.lock_retry_interval.is_some());
        let mut faults = scenario.faults.iter().flat_map(|scheduled| scheduled.fault.parts());
        let pauses_client = faults.any(|part| matches!(part, Fault::PauseClient { .. }));
        Self {
            clients: scenario.clients.len(),
            is_scripted: scenario.clients.iter().all(|client| matches!(client.workload, Workload::Script(_))),
            may_wait_for_lock: if has_workers { !pauses_client } else { polls },
        }
    }

    /// Returns the reason why the operations with this name have tested nothing, if there is one.
    pub(super) fn vacuity(&self, name: &str, records: &[Record]) -> Option<&'static str> {
        let own = records.iter().filter(|record| record.client.index() < self.clients);
        let mut calls = own.clone().filter(|record| record.operation.name() == name);
        let mut updates = own.filter(|record| !record.operation.is_read());
        if name == OperationKind::CompareAndSet.name() {
            // A script may test that a compare-and-set fails after another update.
            let is_vacuous = if self.is_scripted {
                !updates.any(may_have_changed)
            } else {
                calls.clone().count() >= SIGNIFICANT_ATTEMPTS
                    && !calls.any(|record| record.outcome == Outcome::Ok(Reply::Answer(true)))
            };
            is_vacuous.then_some(NEVER_SWAPPED)
        } else if !self.is_scripted {
            None
        } else if name == OperationKind::Read.name() {
            // A read may precede the updates of its key on purpose, if a final read follows them.
            let has_final_reads = records.last().is_some_and(|record| record.client.index() >= self.clients);
            let sees_update = calls.any(|read| {
                let mut of_key = updates.clone().filter(|update| update.key == read.key);
                of_key.any(|update| has_final_reads || read.end.is_none_or(|end| update.call <= end))
            });
            let has_other_observer = updates
                .clone()
                .any(|update| matches!(update.outcome, Outcome::Ok(Reply::Value(_) | Reply::Answer(_))));
            (!sees_update && !has_other_observer && updates.next().is_some()).then_some(SAW_NO_UPDATE)
        } else {
            let mut acquires = calls.filter(|record| record.operation == Operation::Acquire);
            let mut answered = acquires.clone().filter(|record| record.outcome != Outcome::Unknown);
            let first = answered.next()?.client;
            let is_alone = answered.all(|record| record.client == first);
            (!self.may_wait_for_lock && is_alone && acquires.any(|record| record.client != first))
                .then_some(UNCONTENDED)
        }
    }
}

fn may_have_changed(update: &Record) -> bool {
    !matches!(update.outcome, Outcome::Failed | Outcome::Ok(Reply::Answer(false)))
}
