//! Turns the anomalies of a row into metrics.
//!
//! `anomalies.flip-flop` is the share of the decided runs for which a flip-flop is reported, and `anomalies` selects every
//! kind. A history may contain several anomalies, but its run counts only under the one that the checker reports.
//! The shares therefore add up to that of `violations`. Every sweep has them, because they follow from its counts.

use anachron_checker::explain::AnomalyKind;
use serde_json::{Value as Json, json};

use super::{Statistic, counts, export_values};
use crate::{Results, Row};

const GROUP: &str = "anomalies";

fn metric_name(kind: AnomalyKind) -> String {
    format!("{GROUP}.{}", kind.name())
}

/// Returns the kind of anomaly that a statistic counts, if any.
fn kind_of(name: &str) -> Option<AnomalyKind> {
    AnomalyKind::from_name(name.strip_prefix(GROUP)?.strip_prefix('.')?)
}

/// Returns the statistics that a name selects. There are none unless it is about anomalies.
pub fn expand(name: &str) -> Vec<String> {
    let kinds = AnomalyKind::ALL.into_iter().filter(|&kind| name == GROUP || kind_of(name) == Some(kind));
    kinds.map(metric_name).collect()
}

fn has_occurred(results: &Results, kind: AnomalyKind) -> bool {
    results.rows().any(|row| row.summary().kinds.contains_key(&kind))
}

/// Returns the share of one kind, unless no run was decided.
pub(crate) fn statistic(row: Row<'_>, kind: AnomalyKind) -> Option<Statistic> {
    let summary = row.summary();
    let runs = summary.kinds.get(&kind).map_or(0, |&(runs, _)| runs);
    counts::share(row, metric_name(kind), runs, summary.seeds - summary.undecided)
}

/// Returns the shares of the selected kinds.
pub(crate) fn statistics(row: Row<'_>) -> impl Iterator<Item = Statistic> {
    row.header().statistics.iter().filter_map(move |name| statistic(row, kind_of(name)?))
}

/// Returns whether a table or a plot leaves a statistic out, because all kinds are selected and no row has this one.
pub(crate) fn is_hidden(results: &Results, name: &str) -> bool {
    let selected = results.statistic_names().iter().filter_map(|name| kind_of(name)).count();
    // The most common kind stays, so that a sweep without anomalies shows a rate too.
    let is_absent = |kind| kind != AnomalyKind::StaleRead && !has_occurred(results, kind);
    selected == AnomalyKind::ALL.len() && kind_of(name).is_some_and(is_absent)
}

/// Returns the field `anomalies` of a summary, which has each kind that occurred in some row.
pub(crate) fn to_json(row: Row<'_>) -> Json {
    let entry = |kind: AnomalyKind| {
        let [value, low, high] = export_values(&statistic(row, kind)?);
        let (runs, first_seed) = row.summary().kinds.get(&kind).copied().unzip();
        let fields = json!({ "runs": runs.unwrap_or(0), "first_seed": first_seed, "value": value, "low": low, "high": high });
        Some((kind.name(), fields))
    };
    AnomalyKind::ALL.into_iter().filter(|&kind| has_occurred(row.results, kind)).filter_map(entry).collect()
}
