//! Describes what the tables of a sweep have no column for.

use anachron_checker::explain::AnomalyKind;
use anachron_report::number::{count, thousands};

use super::Layout;
use super::tables::{group_rows, name_rows};
use crate::sweeps::{Criterion, FALLBACKS, Results, Row};

/// Returns the failures of each row, followed by the caveats.
pub(super) fn all_remarks(results: &Results, layout: Layout) -> Vec<String> {
    let has_phantom = results.rows().any(|row| row.summary().kinds.contains_key(&AnomalyKind::Phantom));
    let legend = (has_phantom && !layout.is_brief).then(|| {
        "(A sibling read returns several versions. In JSON, it and a garbage read are both `phantom`.)"
            .to_owned()
    });
    let mut remarks = Vec::new();
    for row in results.rows() {
        // A campaign of modes lists its anomalies beside their guarantees.
        remarks.extend(anomalies(row).filter(|_| !layout.is_brief && !results.shows_modes));
        remarks.extend(failures(results, row));
    }

    let identical: Vec<Row<'_>> = results.rows().filter(|row| row.summary().all_runs_identical()).collect();
    let note = "every seed produced the same run, so no rate is estimated";
    if layout.has_long_tables {
        remarks.extend(identical.iter().map(|row| format!("{}: {note}", row.label())));
        remarks.extend(results.rows().flat_map(|row| caveats(results, row)));
    } else {
        remarks
            .extend((!identical.is_empty()).then(|| format!("{}: {note}", name_rows(results, &identical))));
        remarks.extend(all_caveats(results));
    }
    remarks.extend(legend);
    remarks
}

pub fn describe_group(cause: &str, runs: u64, seed: u64) -> String {
    format!("{cause} ({}, starting with seed {seed})", count(runs, "run"))
}

/// Artefacts are compared by this text, so `find_anomaly` must know the last word of the name.
pub(crate) fn describe_anomaly(kind: AnomalyKind, runs: u64, seed: u64) -> String {
    let title = kind.title().to_lowercase().replace(' ', "-");
    let name = if kind == AnomalyKind::Phantom { "sibling-read or garbage-read" } else { &title };
    format!("{name} {} (first at seed {seed})", thousands(runs))
}

/// Lists the kinds of anomaly in a row, unless its failures are grouped by cause.
fn anomalies(row: Row<'_>) -> Option<String> {
    let kinds = row.summary().kinds.iter().map(|(&kind, &(runs, seed))| describe_anomaly(kind, runs, seed));
    let kinds: Vec<String> = kinds.collect();
    (row.causes().is_empty() && !kinds.is_empty())
        .then(|| format!("Anomalies in {}: {}", row.label(), kinds.join(", ")))
}

/// Describes each kind of failure in one row.
fn failures(results: &Results, row: Row<'_>) -> Vec<String> {
    let (summary, name) = (row.summary(), row.label());
    let mut remarks = Vec::new();
    let mut groups = row.causes();
    if groups.is_empty() {
        groups.extend(summary.troubles.values().map(|(runs, seed, failure)| (&**failure, *runs, *seed)));
    }
    for (cause, runs, seed) in groups {
        let mut parts = vec![name.clone(), describe_group(cause, runs, seed)];
        // A sweep shows an example instead.
        if results.criterion() == Criterion::Guarantees {
            let symptoms =
                summary.troubles.values().filter(|(_, first, text)| *first == seed && text != cause);
            let symptoms: Vec<&str> = symptoms
                .filter_map(|(.., text)| text.split(" Its last output was:").next()?.lines().next())
                .map(|line| line.trim_end_matches(" The line was:"))
                .collect();
            parts.extend((!symptoms.is_empty()).then(|| symptoms.join("; ")));
        }
        remarks.push(parts.join(": "));
    }
    if let Some(seed) = row.first_unexpected_seed() {
        let runs = count(row.unexpected() + row.unconfirmed(), "run");
        remarks.push(format!("{name}: {runs} did not have the expected verdict, starting with seed {seed}"));
    }
    remarks
}

/// Returns notes on what one row has not tested, or has excused.
pub fn caveats(results: &Results, row: Row<'_>) -> Vec<String> {
    let limits = limits(results, row).into_iter().map(|limit| format!("{}: {limit}", row.label()));
    excused(row).chain(limits).collect()
}

/// Like [`caveats`] for all rows, but states each note once. It omits the doubtful percentiles, which the table marks.
pub fn all_caveats(results: &Results) -> Vec<String> {
    let mut notes = Vec::new();
    for row in results.rows() {
        let marked = row.tally().metrics.interval_caveat(&results.header.metrics);
        let limits = limits(results, row).into_iter().filter(|limit| Some(limit) != marked.as_ref());
        notes.extend(limits.map(|limit| (without_figures(&limit), (limit, row))));
    }

    let describe = |(_, similar): (String, Vec<(String, Row<'_>)>)| {
        let text = &similar[0].0;
        let [same, others] = [true, false].map(|is_same| {
            let rows = similar.iter().filter(|(other, _)| (other == text) == is_same);
            name_rows(results, &rows.map(|(_, row)| *row).collect::<Vec<_>>())
        });
        if others.is_empty() {
            format!("{same}: {text}")
        } else {
            format!("{same}: {text}. The same goes for {others}, with other figures.")
        }
    };
    results.rows().flat_map(excused).chain(group_rows(notes.into_iter()).into_iter().map(describe)).collect()
}

/// Returns what two notes have in common if they differ only in their figures, and so perhaps in a plural.
fn without_figures(note: &str) -> String {
    let words = note.split(' ').filter(|word| !word.starts_with(|c: char| c.is_ascii_digit()));
    words.map(|word| if word == "runs" { "run" } else { word }).collect()
}

fn excused(row: Row<'_>) -> impl Iterator<Item = String> {
    row.excused()
        .map(move |(label, runs)| format!("Excused in {} of {}: {label}", count(runs, "run"), row.label()))
}

/// Returns what one row has not tested, and why its figures may mislead.
fn limits(results: &Results, row: Row<'_>) -> Vec<String> {
    let summary = row.summary();
    let mut remarks = row.caveats();
    if summary.cut_off > 0 {
        remarks.push(format!("{} reached the step limit", count(summary.cut_off, "run")));
    }
    if row.count(FALLBACKS) > 0 {
        let runs = count(row.count(FALLBACKS), "run");
        remarks.push(format!(
            "{runs} used the classic generator, because the strategy rejected the generated scenario"
        ));
    }
    if summary.nothing_observed > 0 {
        let first =
            row.first_empty_seed().map(|seed| format!(", starting with seed {seed}")).unwrap_or_default();
        remarks.push(format!(
            "{} had no successful operations to check{first}",
            count(summary.nothing_observed, "run")
        ));
    }
    let is_partial = !results.is_complete() && summary.seeds < results.seeds().end - results.seeds().start;
    if is_partial && results.seeds().end < u64::MAX && !results.header.is_partial {
        let reason = if results.is_interrupted() { "interrupted" } else { "out of time" };
        let (done, total) =
            (thousands(summary.seeds), count(results.seeds().end - results.seeds().start, "seed"));
        remarks.push(format!("{reason} after {done} of {total}; the results cover only those seeds"));
    }
    remarks
}
