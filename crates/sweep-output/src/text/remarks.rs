//! Describes what the tables of a sweep have no column for.

use anachron_checker::explain::AnomalyKind;
use anachron_report::Style;
use anachron_report::notice::{Level, Notice, Shown};
use anachron_report::number::{count, thousands};
use anachron_report::text::paragraph;

use super::tables::{dash, name_rows};
use super::{Layout, paragraphs};
use crate::grouping::group;
use crate::{Criterion, Results, Row, metrics};

/// Returns the anomalies and the failures of each row.
pub(super) fn all_remarks(results: &Results, layout: Layout, style: Style) -> String {
    let mut text = String::new();
    let mut has_anomalies = results.rows().any(|row| metrics::anomalies::statistics(row).next().is_some());
    for row in results.rows() {
        // A campaign of modes lists its anomalies beside their guarantees.
        if let Some(anomalies) = anomalies(row, style).filter(|_| !layout.is_brief && !results.shows_modes) {
            text += &paragraph("Anomalies ", &anomalies, style);
            has_anomalies = true;
        }
        text += &paragraphs(&failures(results, row), style);
    }

    if has_anomalies {
        text += &paragraph("", "(Each run counts once here, under the anomaly of its verdict.)", style);
    }
    if !layout.is_brief && results.rows().any(|row| row.summary().kinds.contains_key(&AnomalyKind::Phantom)) {
        let legend =
            "(A sibling read returns several versions. In JSON, it and a garbage read are both `phantom`.)";
        text += &paragraph("", legend, style);
    }
    text
}

/// Describes the runs that share a cause, and names the first of them.
pub fn describe_group(cause: &str, runs: u64, seed: u64) -> String {
    format!("{cause} ({}, starting with seed {seed})", count(runs, "run"))
}

/// Describes the runs that have an anomaly, and names the first of them.
pub fn describe_anomaly(kind: AnomalyKind, runs: u64, seed: u64) -> String {
    let title = kind.title().to_lowercase().replace(' ', "-");
    let name = if kind == AnomalyKind::Phantom { "sibling-read or garbage-read" } else { &title };
    format!("{name} {} (first at seed {seed})", thousands(runs))
}

/// Lists the kinds of anomaly in a row, unless its failures are grouped by cause.
fn anomalies(row: Row<'_>, style: Style) -> Option<String> {
    let mut kinds = Vec::new();
    for (&kind, &(runs, seed)) in &row.summary().kinds {
        let share = metrics::anomalies::statistic(row, kind)?;
        let [_, share] = metrics::format_rounded(share.unit, share.estimate, dash(style));
        kinds.push(format!("{} in {share}", describe_anomaly(kind, runs, seed)));
    }
    (row.causes().is_empty() && !kinds.is_empty())
        .then(|| format!("in {}: {}", row.label(), kinds.join(", ")))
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

/// Returns the notes that belong to the text of the result, followed by their hints. Each is stated once, with its rows.
pub fn notes(results: &Results, style: Style) -> String {
    let mut notes = Vec::new();
    for row in results.rows() {
        let own = row.subject().notices.into_iter();
        let own = own.filter(|note| note.level == Level::Note && note.shown == Shown::InResult);
        notes.extend(own.map(|note| (without_figures(&note.text), (note, row))));
    }

    let mut text = String::new();
    let mut hints = Vec::new();
    for (_, similar) in group(notes) {
        text += &paragraph("note: ", &describe_similar(results, &similar), style);
        let hint = &similar[0].0.hint;
        if !hint.is_empty() && !hints.contains(hint) {
            hints.push(hint.clone());
        }
    }
    hints.iter().fold(text, |text, hint| text + &paragraph("hint: ", hint, style))
}

/// Of some notes that differ only in their figures, states the one whose first figure is largest, and names the other rows.
fn describe_similar(results: &Results, similar: &[(Notice, Row<'_>)]) -> String {
    let first_figure =
        |text: &str| text.split(|c: char| !c.is_ascii_digit()).find_map(|digits| digits.parse::<u64>().ok());
    let texts = similar.iter().map(|(note, _)| &note.text);
    let text = texts.rev().max_by_key(|text| first_figure(text)).expect("a group has a note");
    let [same, others] = [true, false].map(|is_same| {
        let rows = similar.iter().filter(|(other, _)| (other.text == *text) == is_same);
        name_rows(results, &rows.map(|(_, row)| *row).collect::<Vec<_>>())
    });
    if others.is_empty() {
        format!("{same}: {text}")
    } else {
        format!("{same}: {text}. The same goes for {others}, with other figures.")
    }
}

/// Returns what two notes have in common if they differ only in their figures, and so perhaps in a plural.
fn without_figures(note: &str) -> String {
    let words = note.split(' ').filter(|word| !word.starts_with(|c: char| c.is_ascii_digit()));
    words.map(|word| if word == "runs" { "run" } else { word }).collect()
}
