//! A node's registers, each with the log index of its last write.

use std::sync::Arc;

use anachron_node::transaction::apply_step;
use anachron_node::{Answer, Applied, Refusal, Request};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Interactive, Key, Operation, Reply, Step, Value};

use super::Validation;
use crate::common::digest;

#[derive(Debug)]
pub(super) struct Registers {
    initial: Value,
    names: Arc<[Arc<str>]>,
    /// The value and log index of the last write to each register that has been written.
    entries: SortedMap<Key, (Value, u64)>,
    applied: Applied,
}

/// The error for an unsupported operation, an unknown register name, or a step that does not apply to the
/// register's value.
struct Unsupported;

impl Registers {
    pub(super) fn new(initial: Value, names: Arc<[Arc<str>]>) -> Self {
        Self { initial, names, entries: SortedMap::new(), applied: Applied::default() }
    }

    pub(super) fn contents(&self) -> Vec<(Key, Value)> {
        self.entries.iter().map(|(&key, (value, _))| (key, value.clone())).collect()
    }

    pub(super) fn applied(&self) -> Applied {
        self.applied
    }

    fn value(&self, key: Key) -> &Value {
        self.entries.get(&key).map_or(&self.initial, |(value, _)| value)
    }

    fn key(&self, name: &str) -> Result<Key, Unsupported> {
        self.names.iter().position(|known| **known == *name).map(Key::from_index).ok_or(Unsupported)
    }

    /// Executes a read-only request against the current state, which is the state at log index `index`.
    pub(super) fn read(&self, index: u64, request: &Request) -> Answer {
        let result = match &request.operation {
            Operation::Read => Ok(Reply::Value(self.value(request.key).clone())),
            Operation::Interactive(Interactive::Snapshot(names)) => self.snapshot(index, names),
            // The client already has the values that it read.
            Operation::Interactive(Interactive::Commit { .. }) => Ok(Reply::Done),
            Operation::Transaction(steps) => self.evaluate(steps).map(|(_, results)| Reply::Value(results)),
            _ => Err(Unsupported),
        };
        into_response(result)
    }

    /// Applies the request at log index `index`.
    pub(super) fn apply(&mut self, index: u64, validation: Validation, request: &Request) -> Answer {
        let operation = &request.operation;
        let (writes, reply) = match operation {
            Operation::Write(value) => (vec![(request.key, value.clone())], Reply::Done),
            Operation::Transaction(steps) | Operation::Interactive(Interactive::Commit { steps, .. }) => {
                let Ok((writes, results)) = self.evaluate(steps) else {
                    return into_response(Err(Unsupported));
                };
                match operation {
                    Operation::Interactive(Interactive::Commit { snapshot, .. }) => {
                        if self.conflicts(validation, *snapshot, steps) {
                            return Answer::Refused(Refusal::Conflict);
                        }
                        (writes, Reply::Done)
                    }
                    _ => (writes, Reply::Value(results)),
                }
            }
            _ => return self.read(index, request),
        };
        if !writes.is_empty() {
            let Applied { changes: count, digest: previous_digest } = self.applied;
            self.applied =
                Applied { changes: count + 1, digest: digest(&(previous_digest, request.key, operation)) };
        }
        for (key, value) in writes {
            self.entries.insert(key, (value, index));
        }
        Answer::Ok(reply)
    }

    /// Returns whether any validated register was written after the snapshot.
    fn conflicts(&self, validation: Validation, snapshot: i64, steps: &[Step]) -> bool {
        let is_validated = |step: &&Step| match validation {
            Validation::Nothing => false,
            Validation::Writes => !matches!(step, Step::Read(_)),
            Validation::Reads => true,
        };
        let changed = |step: &Step| {
            let entry = self.key(step.register()).ok().and_then(|key| self.entries.get(&key));
            entry.is_some_and(|&(_, index)| i64::try_from(index).map_or(true, |index| index > snapshot))
        };
        steps.iter().filter(is_validated).any(changed)
    }

    /// Returns a snapshot as a list: the log index, followed by the value of each named register.
    fn snapshot(&self, index: u64, names: &[Arc<str>]) -> Result<Reply, Unsupported> {
        let index = Value::Integer(i64::try_from(index).expect("a log has fewer than 2^63 entries"));
        let mut values = vec![index];
        for name in names {
            values.push(self.value(self.key(name)?).clone());
        }
        Ok(Reply::Value(values.into_iter().collect()))
    }

    /// Evaluates a transaction without applying it. Returns its writes and the result of each step.
    fn evaluate(&self, steps: &[Step]) -> Result<(Vec<(Key, Value)>, Value), Unsupported> {
        let mut writes: Vec<(Key, Value)> = Vec::new();
        let mut results = Vec::with_capacity(steps.len());
        for step in steps {
            let key = self.key(step.register())?;
            let own_write = writes.iter().rfind(|(written, _)| *written == key);
            let current = own_write.map_or_else(|| self.value(key), |(_, value)| value);
            let value = apply_step(current, step).ok_or(Unsupported)?;
            if let Step::Read(_) = step {
                results.push(value);
            } else {
                results.push(Value::Null);
                writes.push((key, value));
            }
        }
        Ok((writes, results.into_iter().collect()))
    }
}

fn into_response(result: Result<Reply, Unsupported>) -> Answer {
    match result {
        Ok(reply) => Answer::Ok(reply),
        Err(Unsupported) => Answer::Refused(Refusal::Unsupported),
    }
}
