//! Runs the search with a model written in Python, whose process keeps the states and refers to them by number.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anachron_checker::stores::{Anomaly, Diagnose, event_of};
use anachron_checker::{Budget, Event, Limit, Progress, Specification, Verdict};
use anachron_formats::option;
use anachron_formats::raw::{
    RawModel, declaration_hint, fields_json, is_metadata, null_means_absent, raw_operation, to_json,
};
use anachron_history::Record;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Diagnostic, Key, Outcome};
use serde_json::{Value as Json, json};

use super::python_process::{Failure, ModelProcess};
use super::{Checked, check_object, invalid};
use crate::check::analysis::Deadline;
use crate::check::{AnomalyKind, Error, History, OperationId, Value, VerdictKind};

/// A connection that stops at its first failure.
struct Connection<'a> {
    process: RefCell<Result<ModelProcess, Failure>>,
    deadline: &'a Deadline<'a>,
}

impl Connection<'_> {
    /// Returns the reply to a request, or `null` after a failure.
    fn call(&self, request: &str) -> Json {
        let mut process = self.process.borrow_mut();
        let Ok(running) = &mut *process else { return Json::Null };
        running.call(request, self.deadline).unwrap_or_else(|failure| {
            *process = Err(failure);
            Json::Null
        })
    }

    /// Returns whether every request has had a reply, or else the model's error if there was one.
    fn is_intact(&self) -> Result<bool, Error> {
        match &*self.process.borrow() {
            Err(Failure::Model(message)) => Err(Error::Model(format!("the model failed: {message}").into())),
            process => Ok(process.is_ok()),
        }
    }
}

struct PythonModel<'a> {
    connection: &'a Connection<'a>,
    history: &'a History,
    /// The index of each record among the distinct operations.
    operations: SortedMap<OperationId, usize>,
    /// For each distinct operation, its partition, whether it is read-only, and whether it can be part of a batch.
    properties: Json,
}

impl Specification for PythonModel<'_> {
    /// The state's number and its size in bytes.
    type State = (u64, u64);
    type Operation = usize;
    type Reply = ();

    fn initial(&self) -> (u64, u64) {
        (0, 0)
    }

    fn step(&self, state: &(u64, u64), operation: &usize, _: Option<&()>) -> Option<(u64, u64)> {
        if self.is_remote() {
            return self.step_all(&[(state, operation, None)])[0];
        }
        let reply = self.connection.call(&format!(r#"["step",{},{operation}]"#, state.0));
        reply[0].as_u64().zip(reply[1].as_u64())
    }

    /// An older Python package evaluates only one step per request.
    fn is_remote(&self) -> bool {
        self.properties[0][2] == true
    }

    fn step_all(&self, steps: &[(&(u64, u64), &usize, Option<&()>)]) -> Vec<Option<(u64, u64)>> {
        let (states, operations): (Vec<u64>, Vec<usize>) =
            steps.iter().map(|&(state, operation, _)| (state.0, *operation)).unzip();
        let reply = self.connection.call(&format!(r#"["step_all",{states:?},{operations:?}]"#));
        let parse = |result: &str| {
            let (number, bytes) = result.split_once(',')?;
            number.parse().ok().zip(bytes.parse().ok())
        };
        let mut results = reply.as_str().unwrap_or_default().split(' ');
        steps.iter().map(|_| results.next().and_then(parse)).collect()
    }

    fn is_observer(&self, operation: &usize, _: Option<&()>) -> bool {
        self.properties[operation][1] == true
    }

    fn bytes(&self, &(_, bytes): &(u64, u64)) -> usize {
        usize::try_from(bytes).unwrap_or(usize::MAX / 2)
    }
}

impl Diagnose for PythonModel<'_> {
    fn event(&self, id: OperationId) -> Event<Self> {
        event_of(self.history, id, self.operations[&id])
    }

    fn describe(&self, (state, _): &(u64, u64)) -> String {
        self.connection.call(&format!(r#"["describe",{state}]"#)).as_str().unwrap_or_default().to_owned()
    }

    fn diagnose(&self, states: &[&(u64, u64)], id: OperationId) -> Option<Anomaly> {
        let text = self.connection.call(&format!(r#"["diagnose",{},{}]"#, states[0].0, self.operations[&id]));
        Some(Anomaly::new(AnomalyKind::NoOrder, "", text.as_str()?.to_owned(), [id]))
    }
}

/// The operations of a history that did not fail.
#[derive(Default)]
struct Operations {
    /// The distinct operations, as JSON text.
    distinct: Vec<String>,
    indices: SortedMap<OperationId, usize>,
    /// The extra fields that have a value.
    fields: BTreeSet<String>,
}

impl Operations {
    fn new(history: &History) -> Result<Self, Error> {
        let (mut operations, mut known) = (Self::default(), BTreeMap::new());
        for (id, record) in history.iter().filter(|(_, record)| record.outcome != Outcome::Failed) {
            let raw = raw_operation(history, id, RawModel::Custom).map_err(|error| invalid(&error))?;
            let is_unknown = record.outcome == Outcome::Unknown;
            let fields = raw.named_fields().filter(|(name, value)| {
                let is_cause = is_unknown && matches!(*name, "error" | "exception");
                let is_argument = *name == "value" && **value == raw.arg;
                !is_cause && !is_argument && (**value != Value::Null || null_means_absent(name))
            });
            operations.fields.extend(fields.map(|(name, _)| name.to_owned()));
            let (key, ret) = (to_json(&raw.key), to_json(if is_unknown { &Value::Null } else { &raw.ret }));
            let (f, arg, client) = (json!(raw.f), to_json(&raw.arg), to_json(&raw.client));
            let text = format!("[{f},{key},{arg},{ret},{is_unknown},{client},{}]", fields_json(raw));
            let index = *known.entry(text).or_insert_with_key(|text| {
                operations.distinct.push(text.clone());
                operations.distinct.len() - 1
            });
            operations.indices.insert(id, index);
        }
        Ok(operations)
    }
}

/// Checks each partition of a history, and adds the partitions' names to its keys. `unread` receives the fields that the
/// model never read.
pub(super) fn check(
    path: &Path,
    history: &mut History,
    deadline: &Deadline<'_>,
    unread: &mut Vec<String>,
) -> Result<Vec<Checked>, Error> {
    let Operations { distinct, indices, mut fields } = Operations::new(history)?;
    let connection = Connection { process: RefCell::new(Ok(ModelProcess::start(path)?)), deadline };
    // Wait for the model to load, because writing a long request would block until then.
    connection.call(r#"["reset"]"#);
    let properties = connection.call(&json!(["load", distinct]).to_string());
    let mut partitions = BTreeMap::<Key, Vec<OperationId>>::new();
    for (&id, index) in &indices {
        let name = properties[index][0].as_str().unwrap_or_default();
        partitions.entry(Key(history.keys.intern(name))).or_default().push(id);
    }
    let model = PythonModel { connection: &connection, history, operations: indices, properties };
    let mut objects = Vec::new();
    for (key, ids) in partitions {
        let mut stop = || connection.process.borrow().is_err() || deadline.has_passed();
        let budget = &mut Budget::with_stop(&mut stop).memory(deadline.memory());
        let (mut part, explanation) = check_object(&model, history, key, &ids, budget);
        for name in connection.call(r#"["reset"]"#).as_array().into_iter().flatten().filter_map(Json::as_str)
        {
            fields.remove(name);
        }
        if !connection.is_intact()? {
            // Every step after the deadline looks illegal.
            let longest_order = match part.verdict {
                Verdict::Linearizable(order) => order.0,
                Verdict::NotLinearizable(counterexample) => counterexample.longest_order,
                Verdict::Undecided(progress) => progress.longest_order,
            };
            let successes = |ids: &[OperationId]| {
                ids.iter().filter(|&&id| history.record(id).returned().is_some()).count()
            };
            let (placed, required) = (successes(&longest_order), successes(&ids));
            let is_out_of_memory = matches!(*connection.process.borrow(), Err(Failure::OutOfMemory));
            let limit = if is_out_of_memory { Limit::Memory } else { Limit::Stopped };
            part.verdict = Verdict::Undecided(Progress { longest_order, placed, required, limit });
        } else if part.verdict.kind() == VerdictKind::NotLinearizable && explanation.is_none() {
            return Err(Error::Model(
                "the model's `step` gave different results for the same state and operation".into(),
            ));
        }
        objects.push((part, explanation));
    }
    require_read(history, &objects, &fields)?;
    unread.extend(fields);
    Ok(objects)
}

/// Rejects a pass if the model never read a field that may be a condition or a result, and a violation if it never read what
/// a built-in model would take for the key, the argument, the result or the outcome of an operation up to that violation.
fn require_read(history: &History, objects: &[Checked], unread: &BTreeSet<String>) -> Result<(), Error> {
    let is_pass = objects.iter().all(|(part, _)| part.verdict.kind() == VerdictKind::Linearizable);
    let involved = objects.iter().flat_map(|(part, _)| match &part.verdict {
        Verdict::NotLinearizable(counterexample) => &*counterexample.operations,
        _ => &[],
    });
    let latest = involved.filter_map(|operation| history.record(operation.id).end).max();
    let is_relevant = |record: &&Record| {
        !unread.is_empty()
            && matches!(record.outcome, Outcome::Ok(_))
            && (is_pass || Some(record.call) <= latest)
    };
    for raw in history.records.iter().filter(is_relevant).filter_map(|record| record.operation.as_raw()) {
        for (name, value) in raw.named_fields().filter(|(name, _)| unread.contains(*name)) {
            if let Some((meaning, rule)) = declaration_hint(raw, name, value) {
                return Err(Error::Model(
                    Diagnostic::new(format!("the model never read the field {name:?}")).with_hint(format!(
                        "if it is the {meaning}, pass {rule}; otherwise use \
                     `op.fields[{name:?}]`, or pass {}",
                        option("ignore", name)
                    )),
                ));
            }
        }
    }
    unread.iter().find(|name| is_pass && !is_metadata(name)).map_or(Ok(()), |name| {
        Err(Error::Model(Diagnostic::new(format!("the model never read the field {name:?}")).with_hint(
            format!(
                "use `op.fields[{name:?}]`, or pass {} if it is neither a condition nor a result",
                option("ignore", name)
            ),
        )))
    })
}
