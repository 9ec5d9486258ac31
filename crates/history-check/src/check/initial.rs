//! Initial values for individual keys, given as a map such as `{"x":100,"y":50}`.
//!
//! The entry `*` applies to all other keys. If several keys form one object, as in transactions, their values are
//! written by an operation that precedes all others.

use std::collections::BTreeMap;
use std::sync::Arc;

use anachron_checker::CheckOptions;
use anachron_formats::{Parsed, members};
use anachron_history::{History, Record, Timestamp};
use anachron_sorted::SortedSet;
use anachron_vocabulary::command::Command;
use anachron_vocabulary::{ClientId, Diagnostic, Key, Operation, Outcome, Reply, Value};

use super::checker::Initial;
use super::{Checker, Error, Input, Model, Setting};

const OTHER_KEYS: &str = "*";

/// Returns the keys that a multi-key operation accesses.
fn registers(operation: &Operation) -> Vec<Arc<str>> {
    match operation {
        Operation::MultiRead(names) => names.to_vec(),
        Operation::MultiWrite(pairs) => pairs.iter().map(|(name, _)| Arc::clone(name)).collect(),
        Operation::Transaction(steps) => steps.iter().map(|step| Arc::clone(step.register())).collect(),
        other => other.as_command().and_then(|command| command.entry.clone()).into_iter().collect(),
    }
}

impl Checker {
    /// Returns the entries of the initial value, if it is a map.
    pub(crate) fn initial_entries(&self) -> Option<Vec<(String, Value)>> {
        if let Some(Initial::Value(value)) = &self.initial { members(value) } else { None }
    }

    /// Returns whether the initial value is a map of this history's keys, rather than the value of every object.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn has_initial_per_key(&self, input: &Input) -> bool {
        self.values_by_key(input.history()).is_some()
    }

    fn values_by_key(&self, history: &History) -> Option<Vec<(String, Value)>> {
        let (Some(Initial::Value(map)), Some(mut entries)) = (&self.initial, self.initial_entries()) else {
            return None;
        };
        let in_objects: SortedSet<Arc<str>> =
            history.records.iter().flat_map(|record| registers(&record.operation)).collect();
        let is_key =
            |name: &str| name == OTHER_KEYS || history.keys.find(name).is_some() || in_objects.contains(name);
        // JSON has no keywords, so `x` also names the EDN key `:x`.
        for (name, _) in entries.iter_mut().filter(|(name, _)| !is_key(name) && is_key(&format!(":{name}"))) {
            name.insert(0, ':');
        }
        let reads_map = |record: &Record| match &record.outcome {
            Outcome::Ok(Reply::Value(Value::List(results))) => results.contains(map),
            outcome => matches!(outcome, Outcome::Ok(Reply::Value(result)) if result == map),
        };
        (entries.iter().any(|(name, _)| is_key(name)) && !history.records.iter().any(reads_map))
            .then_some(entries)
    }

    /// Like [`Self::prepare`], but also supports a different initial value for each key.
    pub(super) fn prepare_keys(&self, parsed: &mut Parsed) -> Result<CheckOptions, Error> {
        self.prepare_keys_as(self.resolve_model(parsed)?, parsed)
    }

    pub(super) fn prepare_keys_as(&self, model: Model, parsed: &mut Parsed) -> Result<CheckOptions, Error> {
        let Some(mut entries) = self.values_by_key(&parsed.history) else {
            return self.prepare_as(model, parsed);
        };
        let mut checker = self.clone().model(model);
        for (_, value) in &mut entries {
            checker = checker.initial(value.clone());
            checker.validate_initial(model)?;
            *value = parsed.spell_initial(value);
        }
        let others =
            entries.iter().position(|(name, _)| name == OTHER_KEYS).map(|index| entries.remove(index).1);
        let own = entries
            .iter()
            .filter_map(|(name, value)| Some((Key(parsed.history.keys.find(name)?), value.clone())));
        let own_initial: BTreeMap<Key, Value> = own.collect();
        // A semaphore has no default, and needs none if every key has a value.
        if model != Model::Semaphore || own_initial.len() < parsed.history.keys.len() {
            checker.initial = others.map(Initial::Value);
        }
        let options = checker.prepare(parsed)?;
        if !matches!(model, Model::Transactions | Model::MultiRegister) {
            return Ok(CheckOptions { own_initial, ..options });
        }
        // Weaker levels ignore real time, so they could order the initial write after other operations.
        if self.guarantee.is_some() || self.all_levels {
            return Err(Error::InvalidInitial(
                Diagnostic::new("weaker levels cannot be checked with an initial value for each key")
                    .with_hint(format!(
                        "pass {} to infer the \
                 values from the reads",
                        self.syntax.quote(Setting::Initial, "any")
                    )),
            ));
        }
        write_first(&mut parsed.history, &entries, model);
        Ok(options)
    }
}

/// Adds operations that write `entries` to each object before its first operation.
fn write_first(history: &mut History, entries: &[(String, Value)], model: Model) {
    let pairs = entries.iter().map(|(name, value)| (Arc::from(name.as_str()), value.clone()));
    let operations = if history.records.iter().any(|record| record.operation.is_command()) {
        pairs
            .map(|(key, value): (Arc<str>, Value)| {
                let entry = (!key.is_empty()).then_some(key);
                Command { entry, ..Command::new(Operation::Write(value)) }.into()
            })
            .collect()
    } else {
        vec![Operation::MultiWrite(pairs.collect())]
    };
    let client = ClientId(history.clients.intern("initial state"));
    let call =
        Timestamp(history.records.iter().map(|record| record.call.0).min().unwrap_or(0).saturating_sub(1));
    let objects: SortedSet<Key> = history.records.iter().map(|record| record.key).collect();
    for key in objects {
        // Distinct times spare the search from ordering the writes.
        for (operation, earlier) in operations.iter().cloned().zip(0..) {
            let call = Timestamp(call.0.saturating_sub(earlier));
            let mut record =
                Record { client, key, operation, call, end: Some(call), outcome: Outcome::Ok(Reply::Done) };
            if model == Model::Transactions {
                record.make_transaction("");
            }
            history.records.push(record);
        }
    }
}
