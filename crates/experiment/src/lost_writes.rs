//! Finds the acknowledged writes that a run has lost for good, whether or not a read shows that.
//!
//! The run is repeated with a recovery phase, because a node that is down or cut off may still have the write. A write is lost if no
//! node has it afterwards, and one of these proofs shows that it was not just overwritten:
//!
//! - Every replica ends with a value that is older.
//! - Every log has dropped its entry.
//! - A replica that compares versions has replaced it with an older value.
//! - No such replica ever stored it, although all had older values when it was acknowledged.

use std::sync::atomic::AtomicBool;

use anachron_checker::census::{Writes, is_acknowledged_write};
use anachron_history::Record;
use anachron_monitor::{StorageRecorder, StoredValues};
use anachron_sim::Environment;
use anachron_vocabulary::{Key, Operation, OperationId, Value, VirtualTime};

use crate::{Experiment, RunResult};

impl Experiment {
    /// Returns the writes that a run has provably lost, in history order. This simulates the seed again.
    ///
    /// Returns `None` if nothing can be proved, as for a node program, a model without plain writes or a cluster that does not recover.
    pub fn lost_writes(&self, result: &RunResult, interrupted: &AtomicBool) -> Option<Vec<OperationId>> {
        let history = &result.run.history;
        if !Writes::supports(self.options.model)
            || self.strategy.declared().is_program
            || result.panic().is_some()
        {
            return None;
        }
        if !history.records.iter().any(is_acknowledged_write) {
            return Some(Vec::new());
        }

        let mut storage = StorageRecorder::new(self.world.nodes);
        let replay = self.strategy.simulate(&self.with_recovery(result.seed)?, &mut storage, interrupted);
        // A cluster that makes no progress may have a write that it has not applied yet.
        let contents = replay.rest.filter(|state| state.progressed)?.contents?;
        let is_repeated =
            |(own, other): (&Record, &Record)| own.call == other.call && own.operation == other.operation;
        if !history.records.iter().zip(&replay.history.records).all(is_repeated) {
            return None;
        }

        let replicas = Replicas { writes: Writes::new(history, &self.options), storage, contents };
        let lost =
            history.iter().filter(|(_, record)| is_acknowledged_write(record) && replicas.have_lost(record));
        Some(lost.map(|(id, _)| id).collect())
    }

    /// Returns the environment of a seed, which ends with a recovery phase even if the scenario has none.
    fn with_recovery(&self, seed: u64) -> Option<Environment> {
        let mut environment = self.environment(seed);
        if environment.recovery.is_none() {
            let probes = self.recovery_probes.clone()?;
            environment.extend_script_to_heal(probes.settle);
            environment.settings.final_reads = false;
            environment.recovery = Some(probes);
        }
        Some(environment)
    }
}

/// What the replicas have stored during a run and its recovery.
struct Replicas<'a> {
    writes: Writes<'a>,
    storage: StorageRecorder,
    /// The objects of each node once the cluster has settled.
    contents: Vec<Vec<(Key, Value)>>,
}

impl Replicas<'_> {
    fn have_lost(&self, write: &Record) -> bool {
        let Record { key, operation, .. } = write;
        let settled =
            self.contents.iter().flatten().filter(|(other, _)| other == key).map(|(_, value)| value);
        let last = self.storage.changes(*key).filter_map(<[_]>::last).flat_map(|change| &change.values);
        let values: Vec<&Value> = settled.chain(last).collect();
        if self.storage.may_retain(*key, operation) {
            return false;
        }

        self.are_older(write, &values)
            || !values.iter().any(|value| shows(value, operation))
                && (self.storage.is_truncated(*key, operation) || self.is_outranked(write))
    }

    /// Returns whether some values of the write's object all lack it. No value stands for an object that was never written.
    fn are_older(&self, write: &Record, values: &[&Value]) -> bool {
        let values = if values.is_empty() { &[&Value::Null] } else { values };
        values.iter().all(|value| self.writes.is_missing_from(write, value))
    }

    /// Returns whether a write has lost a comparison of versions to one that had returned before it started.
    fn is_outranked(&self, write: &Record) -> bool {
        let Some(value) = self.writes.unique_value(write).filter(|_| self.storage.has_versions()) else {
            return false;
        };
        let nodes = self.storage.changes(write.key);
        let is_older =
            |change: &StoredValues| self.are_older(write, &change.values.iter().collect::<Vec<_>>());

        if nodes.clone().flatten().any(|change| change.values.contains(value)) {
            let mut changes = nodes.flat_map(|changes| changes.windows(2));
            return changes.any(|pair| {
                pair[0].values.contains(value) && !pair[1].values.is_empty() && is_older(&pair[1])
            });
        }

        let acknowledged = VirtualTime(write.end.map_or(0, |end| end.0.unsigned_abs()));
        let mut stored =
            nodes.filter_map(|changes| changes.iter().rfind(|change| change.since <= acknowledged));
        !self.storage.has_had_hint(write.key) && stored.all(is_older)
    }
}

/// Returns whether a stored value is or contains what an operation writes.
fn shows(stored: &Value, operation: &Operation) -> bool {
    let (Operation::Write(value)
    | Operation::CompareAndSet { new: value, .. }
    | Operation::Append(value)
    | Operation::Add(value)
    | Operation::Enqueue(value)) = operation
    else {
        return false;
    };
    stored == value || matches!(stored, Value::List(elements) if elements.contains(value))
}
