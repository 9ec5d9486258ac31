//! Presents the anomalies of a row: those that its verdicts name, and the shares from the census of its runs.
//!
//! Every sweep counts the anomaly of each verdict, and those shares add up to that of `violations`. The metric `anomalies`
//! counts every kind that a run contains, and must be collected.

use anachron_checker::explain::AnomalyKind;
use anachron_sorted::SortedSet;
use serde_json::{Value as Json, json};

use super::{Statistic, counts, export_values};
use crate::header::CENSUS_VERSION;
use crate::{Results, Row};

/// The metric of the kinds of anomaly that a run contains.
pub const ANOMALIES: &str = "anomalies";
/// The metric of the levels that a run violates.
pub const VIOLATED: &str = "violated";
/// The metric of the causes of a run's violation.
pub const CAUSES: &str = "causes";

/// The statistics that stand for their groups if no run has any of them.
const COMMON: [&str; 3] = ["anomalies.stale-read", "violated.serializable", "causes.missing-update"];

/// Returns the part of the census that a statistic belongs to, such as `causes` for `causes.partition`.
pub fn group_of(statistic: &str) -> Option<&str> {
    let (group, _) = statistic.split_once('.').filter(|_| super::distribution_name(statistic).is_none())?;
    [ANOMALIES, VIOLATED, CAUSES].contains(&group).then_some(group)
}

fn has_occurred(results: &Results, kind: AnomalyKind) -> bool {
    results.rows().any(|row| row.summary().kinds.contains_key(&kind))
}

/// Returns the share of the runs whose verdict names a kind, unless no run was decided.
pub(crate) fn statistic(row: Row<'_>, kind: AnomalyKind) -> Option<Statistic> {
    let summary = row.summary();
    let runs = summary.kinds.get(&kind).map_or(0, |&(runs, _)| runs);
    counts::share(row, format!("{ANOMALIES}.{}", kind.name()), runs, summary.seeds - summary.undecided)
}

/// Returns the selected `anomalies` of a file from before the census, which are those of its verdicts. A note says so.
pub(crate) fn statistics(row: Row<'_>) -> impl Iterator<Item = Statistic> {
    let header = row.header();
    let names = if header.metric_version < Some(CENSUS_VERSION) { &header.statistics[..] } else { &[] };
    let kinds = names.iter().filter_map(|name| name.strip_prefix(ANOMALIES)?.strip_prefix('.'));
    kinds.filter_map(move |kind| statistic(row, AnomalyKind::from_name(kind)?))
}

/// Returns the statistics that tables and plots leave out, because their whole group is selected and no run has them.
pub(crate) fn hidden(results: &Results) -> Vec<&String> {
    let header = &results.header;
    let is_implied = |name: &&String| {
        group_of(name).is_some_and(|group| header.metrics.iter().any(|metric| metric == group))
            && !header.metrics.contains(name)
    };
    let implied: Vec<&String> = header.statistics.iter().filter(is_implied).collect();
    if implied.is_empty() {
        return implied;
    }

    let statistics = results.rows().flat_map(Row::statistics);
    let positive = statistics.filter(|statistic| statistic.estimate.value > 0.0);
    let mut shown: SortedSet<String> = positive.map(|statistic| statistic.name).collect();
    // One of each group stays, so that a sweep without anomalies shows a rate too.
    for group in [ANOMALIES, VIOLATED, CAUSES] {
        let members = || implied.iter().filter(|name| group_of(name) == Some(group));
        if !members().any(|&name| shown.contains(name)) {
            let common = members().find(|name| COMMON.contains(&name.as_str()));
            shown.extend(common.or(members().next()).map(|&name| name.clone()));
        }
    }
    implied.into_iter().filter(|&name| !shown.contains(name)).collect()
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
