//! The verdict on each object of a history, and its anomalous results.

use anachron_checker::{Budget, OperationForm, SubhistoryVerdict, Verdict, VerdictKind, first_anomalies};
use anachron_history::History;
use anachron_report::ReportInput;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Key, OperationId};
use serde_json::{Value as Json, json};

use crate::data::Timebase;
use crate::linearization::Linearizer;
use crate::operations::Operations;

/// The maximum number of anomalous results that a report marks. They are spread evenly over all of them.
const MAX_MARKED: usize = 10_000;

/// The operations with anomalous results, in order of return.
#[derive(Default)]
pub(crate) struct Anomalies {
    operations: Vec<OperationId>,
    /// Whether there are no others.
    is_complete: bool,
}

impl Anomalies {
    /// Finds the results that the explanation has counted, and one for each failing object that the count did not reach.
    pub(crate) fn find(input: &ReportInput<'_>) -> Self {
        let history = input.history;
        let extent = input.explanation.and_then(|explanation| explanation.extent);
        let mut operations = extent.map_or_else(Vec::new, |extent| {
            // The limit ends this search no later than the one that counted, which had a deadline.
            first_anomalies(history, input.options, input.judgement, extent.wrong, &mut Budget::default()).0
        });
        let counted: SortedSet<Key> = operations.iter().map(|&id| history.record(id).key).collect();
        let others = input.judgement.parts.iter().filter(|part| !counted.contains(&part.key));
        operations.extend(others.filter_map(|part| last_required(input.history, part)));
        anachron_sorted::by_key(&mut operations, |&id| history.record(id).returned());
        Self { operations, is_complete: extent.is_some_and(|extent| extent.complete) }
    }

    pub(crate) fn marked(&self) -> impl Iterator<Item = OperationId> {
        self.operations.iter().copied().step_by(self.operations.len().div_ceil(MAX_MARKED).max(1))
    }

    pub(crate) fn json(&self, shown: &Operations<'_>) -> Json {
        let marked: Vec<usize> = self.marked().map(|id| shown.index(id)).collect();
        json!({ "operations": marked, "total": self.operations.len(), "complete": self.is_complete })
    }
}

/// Returns the operation whose return completes an object's counterexample, if it has one.
pub(crate) fn last_required(history: &History, part: &SubhistoryVerdict) -> Option<OperationId> {
    let Verdict::NotLinearizable(counterexample) = &part.verdict else { return None };
    let required = counterexample.operations.iter().filter(|entry| entry.kept != OperationForm::AsUnknown);
    required.map(|entry| entry.id).max_by_key(|&id| history.record(id).returned())
}

/// Returns the verdict and the order of each object that has a shown operation.
pub(crate) fn objects_json(
    input: &ReportInput<'_>,
    anomalies: &Anomalies,
    shown: &Operations<'_>,
    timebase: Timebase,
) -> Json {
    let mut by_key: SortedMap<Key, Vec<OperationId>> =
        shown.records().map(|record| (record.key, Vec::new())).collect();
    for &id in &anomalies.operations {
        if let Some(list) = by_key.get_mut(&input.history.record(id).key) {
            list.push(id);
        }
    }
    let mut parts: Vec<&SubhistoryVerdict> =
        input.judgement.parts.iter().filter(|part| by_key.contains_key(&part.key)).collect();
    // The linearizer's work is limited, so the explained violation goes first, and passing objects last.
    let explained = input.violation().map(|(part, _)| part.key);
    anachron_sorted::by_key(&mut parts, |part| {
        (Some(part.key) != explained, part.verdict.kind() == VerdictKind::Linearizable)
    });
    let mut linearizer = Linearizer::new(input, shown, timebase);
    let objects = parts.into_iter().map(|part| {
        let anomalous = &by_key[&part.key];
        let mut data = linearizer.json(part, anomalous.first().copied());
        data["key"] = part.key.0.into();
        data["verdict"] = part.verdict.kind().name().into();
        data["operations"] = part.operations.into();
        data["anomalies"] = anomalous.len().into();
        data
    });
    objects.collect()
}
