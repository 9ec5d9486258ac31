//! Checks histories of raw operations: etcd's reports, stores with watches, and models written in Python.

mod etcd_report;
mod python;
mod python_process;

use std::collections::BTreeMap;
use std::path::PathBuf;

use anachron_checker::stores::{Diagnose, Etcd, WatchedStore};
use anachron_checker::{
    Algorithm, Budget, Counterexample, CounterexampleOperation, OperationForm, Specification,
    SubhistoryVerdict, Verdict, combine,
};
use anachron_formats::raw::{InvalidRaw, RawModel, raw_model};
use anachron_formats::{Note, Parsed, etcd, strict_hint, watch};
use anachron_history::stores::etcd::Request;
use anachron_history::stores::watch::WatchHistory;
use anachron_report::notice::Notice;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Diagnostic, Key, Outcome};
pub(super) use etcd_report::read_etcd_report;

use super::analysis::Deadline;
use super::checker::Initial;
use super::{Checker, Error, Guarantee, History, Model, OperationId, Report, Setting, Value};
use crate::record::custom::explanation::{Explained, explain, explain_contradiction};
use crate::stream::memory::raw_search_bytes;

/// The verdict on one object, and the explanation of its violation.
type Checked = (SubhistoryVerdict, Option<Explained>);

fn invalid(error: &InvalidRaw) -> Error {
    Error::Model(error.to_string().into())
}

impl Checker {
    /// Checks histories against the model in a Python file, which defines `initial`, `step` and optionally `partition`.
    ///
    /// Each check runs the file with the interpreter in `$ANACHRON_PYTHON`, or else with `python3`. Pass the history as a
    /// file or as text, so that its operations reach the model as they were recorded.
    pub fn model_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.read_options.raw = true;
        self.model_file = Some(path.into());
        self
    }

    /// Returns whether a history needs [`check_raw`](Self::check_raw).
    pub(super) fn is_raw(&self, history: &History) -> bool {
        self.model_file.is_some() || raw_model(history).is_some()
    }

    pub(super) fn check_raw(&self, mut parsed: Parsed) -> Result<Report, Error> {
        let model =
            raw_model(&parsed.history).filter(|_| self.model_file.is_none()).unwrap_or(RawModel::Custom);
        let mut notes = self.validate_settings(model)?;
        self.notify_phase(super::Phase::Verdict);
        let limits =
            super::Limits { memory: raw_search_bytes(&parsed.history, self.limits.memory), ..self.limits };
        let deadline = Deadline::supervised(limits, self.interrupt, &parsed.history);
        let (history, mut unread) = (&mut parsed.history, Vec::new());
        let check = |history: &mut History, unread: &mut Vec<String>| match (model, &self.model_file) {
            (RawModel::Etcd, _) => Ok(vec![deadline.with_remaining(|budget| check_etcd(history, budget))?]),
            (RawModel::Watch, _) => {
                let initial =
                    if let Some(Initial::Value(value)) = &self.initial { value } else { &Value::Null };
                deadline.with_remaining(|budget| check_watches(history, initial, budget))
            }
            (RawModel::Custom, Some(path)) => python::check(path, history, &deadline, unread),
            (RawModel::Custom, None) => Err(Error::Model("this history needs a model file".into())),
        };
        let objects = check(history, &mut unread)?;
        let mut explanations = SortedMap::new();
        let parts = objects.into_iter().map(|(part, explanation)| {
            explanations.insert(part.key, explanation);
            part
        });
        let verdict = combine(parts.collect());
        let recheck = |mut finer| {
            let objects = check(&mut finer, &mut Vec::new()).ok()?;
            Some(combine(objects.into_iter().map(|(part, _)| part).collect()).kind())
        };
        let has_clients = !parsed.facts.has_invented_clients;
        let conclusion =
            has_clients.then(|| super::client_order::check_custom(history, &verdict, recheck)).flatten();
        let explained =
            verdict.first_violation(history).and_then(|(part, _)| explanations.remove(&part.key)?);
        notes.extend(
            explained.as_ref().and_then(|explained| Some(Notice::note("explanation", explained.caveat?))),
        );
        let explanation = explained.map(|explained| explained.explanation);
        if !unread.is_empty() {
            if self.read_options.strict {
                let (names, hint) = (unread.join("`, `"), strict_hint(&unread));
                return Err(Error::Model(
                    Diagnostic::new(format!(
                        "the model never read `{names}`, and every field must be used or declared as ignored"
                    ))
                    .with_hint(hint),
                ));
            }
            parsed.notes.push(Note::NotRead(unread));
        }
        let report =
            self.clone().all_levels(false).custom_report(parsed, deadline, (verdict, explanation), notes);
        Ok(report.concluded(conclusion))
    }

    /// Rejects the settings that `model` cannot honour, and returns notes on those that make no difference to it.
    fn validate_settings(&self, model: RawModel) -> Result<Vec<Notice>, Error> {
        let name = model.name();
        let reject = |setting| {
            let setting = self.syntax.quote(setting, "");
            Err(Error::Model(
                Diagnostic::new(format!("this value of {setting} cannot be used with the `{name}` model"))
                    .with_hint(format!("remove {setting}")),
            ))
        };
        match (&self.initial, model) {
            (None, _)
            | (Some(Initial::Value(Value::Null) | Initial::Any), RawModel::Etcd)
            | (Some(Initial::Value(Value::Null | Value::Integer(_) | Value::Text(_))), RawModel::Watch) => {}
            _ => return reject(Setting::Initial),
        }
        let is_included = |built_in| {
            model != RawModel::Custom
                && matches!(built_in, Model::Register | Model::CasRegister | Model::KeyValue)
        };
        if !self.model.is_none_or(is_included) {
            return reject(Setting::Model);
        }
        if self.guarantee.is_some_and(|guarantee| guarantee != Guarantee::LINEARIZABLE) {
            return reject(Setting::Level);
        }
        let unverified = self
            .verify
            .then(|| format!("the verdict was not verified, because the `{name}` model has no certificates"));
        let included = self
            .model
            .map(|built_in| format!("checked against the `{name}` model, which includes `{built_in}`"));
        let levels = self.all_levels.then(|| format!("weaker levels are not defined for the `{name}` model"));
        let notes = included.into_iter().chain(levels).chain(unverified);
        Ok(notes.map(|text| Notice::note("unused-setting", text)).collect())
    }
}

impl Report {
    /// Returns the name of the model: that of [`model`](Self::model), or `etcd`, `watch` or `custom`.
    pub fn model_name(&self) -> &'static str {
        raw_model(self.history()).map_or(self.model().name(), RawModel::name)
    }
}

fn check_etcd(history: &History, budget: &mut Budget<'_>) -> Result<Checked, Error> {
    const HINT: &str = "pass the report's directory, which has the requests of all clients";
    let decoded = etcd::decode(history).map_err(|error| invalid(&error))?;
    let etcd = Etcd::new(history, &decoded);
    let has_requests = decoded.operations.iter().any(|(request, _)| *request != Request::Watch);
    if !(has_requests && etcd.starts_empty()) && etcd.contradiction().is_none() {
        return Err(Error::Model(if has_requests {
            Diagnostic::new(
                "the history lacks the first revisions, but the `etcd` model starts with an empty store",
            )
            .with_hint(HINT)
        } else {
            Diagnostic::new("the watches agree with each other, but their `Events` cannot be checked without the requests").with_hint(HINT)
        }));
    }
    let ids: Vec<_> = history.iter().map(|(id, _)| id).collect();
    Ok(check_object(&etcd, history, history.records[0].key, &ids, budget))
}

/// Checks the store as one object or, if no watch spans several keys, each key separately.
fn check_watches(history: &History, initial: &Value, budget: &mut Budget<'_>) -> Result<Vec<Checked>, Error> {
    let WatchHistory { accesses, mut watches } = watch::decode(history).map_err(|error| invalid(&error))?;
    let store = history.keys.find("").filter(|_| watches.iter().any(|watch| watch.is_prefix)).map(Key);
    watches.retain(|watch| !watch.batches.is_empty());
    let mut objects = BTreeMap::<Key, WatchHistory>::new();
    for access in accesses {
        objects.entry(store.unwrap_or(history.record(access.0).key)).or_default().accesses.push(access);
    }
    for watch in watches {
        let key =
            store.or(history.keys.find(&watch.key).map(Key)).expect("a watch has the key of its operation");
        objects.entry(key).or_default().watches.push(watch);
    }
    let check = |(&key, object)| {
        let store = WatchedStore::new(history, object, initial.clone());
        check_object(&store, history, key, &store.operations(), budget)
    };
    Ok(objects.iter().map(check).collect())
}

/// Checks the operations `ids` of one object.
fn check_object<S: Specification + Diagnose>(
    specification: &S,
    history: &History,
    key: Key,
    ids: &[OperationId],
    budget: &mut Budget<'_>,
) -> Checked {
    let include = |counterexample: &mut Counterexample, mut added: Vec<OperationId>| {
        anachron_sorted::ascending(&mut added);
        let operations = &mut counterexample.operations;
        operations.retain(|operation| added.binary_search(&operation.id).is_err());
        operations.extend(added.into_iter().map(|id| {
            let has_result = history.record(id).returned().is_some();
            CounterexampleOperation {
                id,
                kept: if has_result { OperationForm::AsItWas } else { OperationForm::AsUnknown },
            }
        }));
        anachron_sorted::by_key(operations, |operation| (history.record(operation.id).call, operation.id));
    };
    let operations = ids.len();
    if let Some(anomaly) = specification.contradiction() {
        let mut counterexample =
            Counterexample { minimal: anomaly.operations.len() <= 2, ..Counterexample::default() };
        include(&mut counterexample, anomaly.operations.clone());
        let verdict = Verdict::NotLinearizable(counterexample);
        let part = SubhistoryVerdict {
            key,
            operations,
            verdict,
            road: Algorithm::Search,
            configurations: 0,
            initial: None,
        };
        return (part, Some(explain_contradiction(history, &anomaly)));
    }
    let ids: Vec<_> =
        ids.iter().copied().filter(|&id| history.record(id).outcome != Outcome::Failed).collect();
    let events: Vec<_> = ids.iter().map(|&id| specification.event(id)).collect();
    let mut part = SubhistoryVerdict {
        operations,
        ..SubhistoryVerdict::from_search(specification, key, &ids, &events, budget)
    };
    let Verdict::NotLinearizable(counterexample) = &mut part.verdict else { return (part, None) };
    let explanation = explain(specification, specification, history, counterexample);
    include(counterexample, specification.witnesses());
    (part, explanation)
}
