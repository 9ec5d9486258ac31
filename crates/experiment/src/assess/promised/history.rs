//! Checks what a configuration that is not linearizable still promises about its operations.

use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_history::{History, Record};
use anachron_sim::{Environment, Fault, FinalState, Run};
use anachron_sorted::SortedMap;
use anachron_strategies::{Promises, Survives};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome, Reply, Value};

use super::Promised;
use crate::Experiment;
use crate::assess::{Finding, Kind, removes};
use crate::check::{Limits, check_history};
use crate::requirements::home;
use crate::workload::workload_records;

const UPDATE_ORDER: &str = "Update Order";
const READ_VALIDITY: &str = "Read Validity";
const QUORUM_FRESHNESS: &str = "Quorum Freshness";
const DURABILITY: &str = "Write Durability";

impl Promised {
    /// Returns the first promise about operations that a run breaks.
    pub(in crate::assess) fn check_history(
        self,
        experiment: &Experiment,
        environment: &Environment,
        run: &Run,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> Option<Finding> {
        let promises = self.operations?;
        let keeps_disks =
            !environment.faults.iter().any(|scheduled| scheduled.fault.any_part(&Fault::loses_synced_data));
        let settled = run.rest.as_ref().filter(|state| state.convergence() == Some(true) && state.progressed);
        let mut nodes = (0..environment.nodes).map(NodeId);
        let reads_only_replicas = promises.reads_only_replicas
            && !nodes.any(|node| environment.operator.iter().any(|action| removes(action, node)));
        let history = &run.history;
        let workload = workload_records(history, environment.duration).len();
        let replica_of = experiment.strategy.declared().protocol.and_then(|protocol| protocol.replica_of);
        // Only such a final read shows the state of every replica. Any other node may serve old values for good.
        let shows_replicas = |index: usize| {
            let is_from_replica = |state| {
                let read = &history.records[index];
                reads_only_replicas
                    || matches_state(read, state, experiment.options.initial_of(read.key), replica_of)
            };
            index >= workload && settled.is_some_and(is_from_replica)
        };
        let records = history.records.iter().enumerate();
        for (key, records) in SortedMap::grouped(records.map(|entry| (entry.1.key, entry))) {
            let initial = experiment.options.initial_of(key);
            let register = Register { history, environment, promises, key, initial, records: &records };
            // A configuration that survives fewer faults has ordered updates under those, which are checked below.
            let rule_for = |index: usize| {
                if !keeps_disks || promises.writes_survive != Survives::AnyCrashes {
                    None
                } else if shows_replicas(index) {
                    Some(DURABILITY)
                } else {
                    promises.fresh_reads.then_some(QUORUM_FRESHNESS)
                }
            };
            if let Some(finding) = register.check(&rule_for) {
                return Some(finding);
            }
        }
        if !promises.ordered_updates || !keeps_disks {
            return None;
        }
        let is_kept =
            |&(index, record): &(usize, &Record)| !record.operation.is_read() || shows_replicas(index);
        let kept: Vec<_> = history.records.iter().enumerate().filter(is_kept).collect();
        let records = kept.iter().map(|&(_, record)| record.clone());
        let updates = History { records: records.collect(), ..history.clone() };
        let verdict = check_history(&updates, &experiment.options, limits, interrupted).ok()?;
        match verdict.kind() {
            VerdictKind::Linearizable => None,
            VerdictKind::Undecided => Some(Finding::undecided(UPDATE_ORDER)),
            VerdictKind::NotLinearizable => {
                let text = "the updates and the final reads are not linearizable, although only other reads may be stale";
                let violation = verdict.first_violation(&updates);
                let shown = violation.iter().flat_map(|(_, counterexample)| &counterexample.operations);
                let shown = shown.map(|operation| OperationId::from_index(kept[operation.id.index()].0));
                Some(Finding::new(Kind::Consistency, UPDATE_ORDER, text).shown_by(history, shown))
            }
        }
    }
}

/// Returns whether a read returned the value on which the replicas have converged. A key that they do not store has its
/// `initial` value, or none if it was deleted.
fn matches_state(
    read: &Record,
    state: &FinalState,
    initial: &Value,
    replica_of: Option<fn(Key, usize) -> NodeId>,
) -> bool {
    let Outcome::Ok(Reply::Value(result)) = &read.outcome else { return false };
    let Some(contents) = &state.contents else { return false };
    // A fallback may keep its own copy of a key, which is older or newer than that of the replicas.
    let replica = replica_of.map(|replica_of| replica_of(read.key, contents.len()).index());
    let replicas = replica.map_or(&contents[..], |node| &contents[node..=node]);
    let stored = replicas.iter().flatten().find(|(key, _)| *key == read.key);
    match stored {
        Some((_, value)) => siblings(result) == siblings(value),
        None => [initial, &Value::Null].iter().any(|value| siblings(result) == siblings(value)),
    }
}

fn siblings(result: &Value) -> &[Value] {
    match result {
        // The union of no values is what an unwritten or deleted key reads as.
        Value::List(siblings) if siblings.is_empty() => &[Value::Null],
        Value::List(siblings) => siblings,
        value => std::slice::from_ref(value),
    }
}

/// The operations on one key.
struct Register<'a> {
    history: &'a History,
    environment: &'a Environment,
    promises: Promises,
    key: Key,
    initial: &'a Value,
    /// Each with its index in the history.
    records: &'a [(usize, &'a Record)],
}

impl Register<'_> {
    /// Checks that each read returns a value that was written and, if `rule_for` its index says so, not yet superseded.
    fn check(&self, rule_for: &dyn Fn(usize) -> Option<&'static str>) -> Option<Finding> {
        // A list is indistinguishable from a set of siblings.
        let is_plain = |operation: &Operation| match operation {
            Operation::Write(value) => !matches!(value, Value::List(_)),
            other => matches!(other, Operation::Read | Operation::Delete),
        };
        let has_write =
            self.records.iter().any(|(_, record)| matches!(record.operation, Operation::Write(_)));
        if !has_write
            || matches!(self.initial, Value::List(_))
            || !self.records.iter().all(|(_, record)| is_plain(&record.operation))
        {
            return None;
        }
        self.records.iter().find_map(|&(index, read)| {
            let (Operation::Read, Outcome::Ok(Reply::Value(result))) = (&read.operation, &read.outcome)
            else {
                return None;
            };
            let siblings = siblings(result);
            let (rule, problem) = if siblings.iter().any(|value| self.sources(read, value).next().is_none()) {
                (READ_VALIDITY, "which no operation had written")
            } else {
                let rule = rule_for(index)?;
                let mut sources = siblings.iter().flat_map(|value| self.sources(read, value));
                sources
                    .all(|source| self.is_superseded(source, read))
                    .then_some((rule, "which an acknowledged write had superseded"))?
            };
            let client = self.history.client_name(read.client);
            let key = &self.environment.keys[self.key.index()];
            let text = format!("{rule} violated: {client} read {key}={result}, {problem}");
            let finding = Finding::new(Kind::Consistency, rule, text);
            Some(finding.shown_by(self.history, [OperationId::from_index(index)]))
        })
    }

    fn updates(&self) -> impl Iterator<Item = &Record> {
        self.records.iter().map(|&(_, record)| record).filter(|record| record.operation != Operation::Read)
    }

    /// Returns the updates from which a read may have its value. `None` stands for the initial value.
    fn sources<'s>(&'s self, read: &'s Record, value: &'s Value) -> impl Iterator<Item = Option<&'s Record>> {
        let updates = self.updates().filter(move |update| {
            let written =
                if let Operation::Write(written) = &update.operation { written } else { &Value::Null };
            written == value && update.outcome != Outcome::Failed && Some(update.call) <= read.end
        });
        updates.map(Some).chain((value == self.initial).then_some(None))
    }

    /// Returns whether an update that must win over `source` was acknowledged before `read` began.
    fn is_superseded(&self, source: Option<&Record>, read: &Record) -> bool {
        let precedes = |first: &Record, second: &Record| {
            matches!(first.outcome, Outcome::Ok(_)) && first.end.is_some_and(|end| end < second.call)
        };
        self.updates().filter(|update| precedes(update, read)).any(|update| {
            source.is_none_or(|source| {
                self.promises.ordered_per_node
                    && precedes(source, update)
                    && self.node_of(source).is_some_and(|node| self.node_of(update) == Some(node))
            })
        })
    }

    fn node_of(&self, record: &Record) -> Option<NodeId> {
        home(self.environment.clients.get(record.client.index())?)
    }
}

#[cfg(test)]
mod tests {
    use anachron_history::Timestamp;
    use anachron_replication::leaderless::first_replica;
    use anachron_vocabulary::ClientId;

    use super::*;

    #[test]
    fn the_copy_of_a_fallback_is_not_the_state_of_the_replicas() {
        // The third node is the only replica of this key.
        let key = Key(2);
        let read = |value| Record {
            client: ClientId(0),
            key,
            operation: Operation::Read,
            call: Timestamp(0),
            end: Some(Timestamp(1)),
            outcome: Outcome::Ok(Reply::Value(value)),
        };
        for (replica, value) in [(vec![(key, 2.into())], 2.into()), (Vec::new(), Value::Null)] {
            let contents = vec![vec![(key, 1.into())], Vec::new(), replica];
            let state = FinalState { converged: true, contents: Some(contents), progressed: true };
            assert!(matches_state(&read(value), &state, &Value::Null, Some(first_replica)));
            assert!(!matches_state(&read(1.into()), &state, &Value::Null, Some(first_replica)));
        }
    }
}
