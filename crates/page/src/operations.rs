//! The operations that a view shows, and their data in columnar form.

use std::collections::BTreeMap;

use anachron_formats::EventTimes;
use anachron_history::{History, Names, Record};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{OperationId, Outcome};
use serde_json::{Value as Json, json};

use crate::data::{Timebase, escape_name, object};
use crate::label::Label;

/// The operations that a view shows. The browser refers to each by its index in this list.
pub(crate) struct Operations<'a> {
    history: &'a History,
    /// The shown operations in order of call, and the index of each. `None` if the view shows the entire history.
    subset: Option<(Vec<OperationId>, SortedMap<OperationId, usize>)>,
}

impl<'a> Operations<'a> {
    pub(crate) fn all(history: &'a History) -> Self {
        Self { history, subset: None }
    }

    pub(crate) fn subset(history: &'a History, ids: impl Iterator<Item = OperationId>) -> Self {
        let mut ids: Vec<OperationId> = ids.collect();
        anachron_sorted::by_key(&mut ids, |&id| (history.record(id).call, id));
        ids.dedup();
        let indices = ids.iter().copied().zip(0..).collect();
        Self { history, subset: Some((ids, indices)) }
    }

    pub(crate) fn len(&self) -> usize {
        self.subset.as_ref().map_or(self.history.records.len(), |(ids, _)| ids.len())
    }

    /// Returns the index of a shown operation.
    pub(crate) fn index(&self, id: OperationId) -> usize {
        self.subset.as_ref().map_or(id.index(), |(_, indices)| indices[&id])
    }

    /// Returns the index of an operation, if it is shown.
    pub(crate) fn find(&self, id: OperationId) -> Option<usize> {
        self.subset.as_ref().map_or(Some(id.index()), |(_, indices)| indices.get(&id).copied())
    }

    pub(crate) fn indices(&self, ids: &[OperationId]) -> Json {
        ids.iter().map(|&id| self.index(id)).collect()
    }

    pub(crate) fn records(&self) -> impl Iterator<Item = &'a Record> {
        (0..self.len()).map(|index| match &self.subset {
            Some((ids, _)) => self.history.record(ids[index]),
            None => &self.history.records[index],
        })
    }

    /// Returns the names of the clients or keys. In a subset, names that no shown operation uses are empty.
    /// `used_by` returns the index of an operation's client or key.
    pub(crate) fn names(&self, names: &Names, used_by: fn(&Record) -> u32) -> Json {
        if self.subset.is_none() {
            return names.iter().map(escape_name).collect();
        }
        let used: SortedSet<u32> = self.records().map(used_by).collect();
        let name = |(index, name)| if used.contains(&index) { escape_name(name) } else { String::new() };
        (0..).zip(names.iter()).map(name).collect()
    }

    /// Returns each call and return with the time that the file gives it, in order.
    pub(crate) fn clock(&self, times: &EventTimes, timebase: Timebase) -> Json {
        let mut events: Vec<_> =
            self.records().flat_map(|record| [Some(record.call), record.end]).flatten().collect();
        anachron_sorted::ascending(&mut events);
        events.dedup();
        events
            .into_iter()
            .filter_map(|event| Some(json!([timebase.offset(event.0), times.text(event)?])))
            .collect()
    }

    /// Returns the list of distinct labels, and the operations in columnar form. The `label` column holds
    /// indices into that list.
    pub(crate) fn json(&self, timebase: Timebase) -> (Json, Json) {
        let mut label_indices: BTreeMap<Label, usize> = BTreeMap::new();
        let mut labels = Vec::new();
        let label_column: Json = self
            .records()
            .map(|record| {
                *label_indices.entry(Label::new(record)).or_insert_with_key(|label| {
                    labels.push(label.json());
                    labels.len() - 1
                })
            })
            .collect();
        let outcome_column: String = self
            .records()
            .map(|record| match record.outcome {
                Outcome::Ok(_) => 'o',
                Outcome::Failed => 'f',
                Outcome::Unknown => 'u',
            })
            .collect();
        let column = |field: &dyn Fn(&Record) -> Json| self.records().map(field).collect();
        let columns = object([
            ("client", column(&|record| record.client.0.into())),
            ("key", column(&|record| record.key.0.into())),
            ("call", column(&|record| timebase.offset(record.call.0).into())),
            ("end", column(&|record| record.returned().map(|end| timebase.offset(end.0)).into())),
            (
                "timeout",
                column(&|record| match record.outcome {
                    Outcome::Unknown => record.end.map(|end| timebase.offset(end.0)).into(),
                    _ => Json::Null,
                }),
            ),
            ("outcome", outcome_column.into()),
            ("label", label_column),
        ]);
        (labels.into(), columns)
    }
}
