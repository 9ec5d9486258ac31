//! Recognizes operations that succeeded, but could not have shown an anomaly.

use anachron_history::Record;
use anachron_scenario::Scenario;
use anachron_sim::{OperationKind, Workload};
use anachron_vocabulary::{Operation, Outcome, Reply};

use super::warnings::{NEVER_SWAPPED, SAW_NO_UPDATE, UNCONTENDED};

/// The number of generated compare-and-sets from which it is no accident that none has swapped.
const SIGNIFICANT_ATTEMPTS: usize = 10;

/// What a history does not say about its scenario.
pub(super) struct WorkloadShape {
    /// The number of the scenario's own clients. The simulator may add others.
    clients: usize,
    is_scripted: bool,
    has_faults: bool,
}

impl WorkloadShape {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            clients: scenario.clients.len(),
            is_scripted: scenario.clients.iter().all(|client| matches!(client.workload, Workload::Script(_))),
            has_faults: !scenario.faults.is_empty(),
        }
    }

    /// Returns the reason why the operations with this name have tested nothing, if there is one.
    pub(super) fn futility(&self, name: &str, records: &[Record]) -> Option<&'static str> {
        let own = records.iter().filter(|record| record.client.index() < self.clients);
        let mut calls = own.clone().filter(|record| record.operation.name() == name);
        let mut updates = own.filter(|record| !record.operation.is_read());
        if name == OperationKind::CompareAndSet.name() {
            // A script may test that a compare-and-set fails after another update.
            let is_futile = if self.is_scripted {
                !updates.any(may_have_changed)
            } else {
                calls.clone().count() >= SIGNIFICANT_ATTEMPTS
                    && !calls.any(|record| record.outcome == Outcome::Ok(Reply::Answer(true)))
            };
            is_futile.then_some(NEVER_SWAPPED)
        } else if !self.is_scripted {
            None
        } else if name == OperationKind::Read.name() {
            let sees_update = calls.any(|read| updates.clone().any(|update| could_see(read, update)));
            (!sees_update && updates.next().is_some()).then_some(SAW_NO_UPDATE)
        } else {
            // Without a fault, an acquire times out only because it waits for the holder, which is a test in itself.
            let mut acquires = calls.filter(|record| record.operation == Operation::Acquire);
            let mut answered = acquires.clone().filter(|record| record.outcome != Outcome::Unknown);
            let first = answered.next()?.client;
            let is_alone = answered.all(|record| record.client == first);
            (self.has_faults && is_alone && acquires.any(|record| record.client != first))
                .then_some(UNCONTENDED)
        }
    }
}

fn may_have_changed(update: &Record) -> bool {
    !matches!(update.outcome, Outcome::Failed | Outcome::Ok(Reply::Answer(false)))
}

fn could_see(read: &Record, update: &Record) -> bool {
    read.key == update.key && read.end.is_none_or(|end| update.call <= end)
}
