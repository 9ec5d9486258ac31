//! Converts the sweep files of earlier releases to today's types.
//!
//! [`complete_header`], [`complete_tally`] and [`csv_upgrader`] run when a file is read. Whatever such a file does not imply stays
//! unknown, such as its build or what its runs have exercised.
//!
//! A file whose generator has been removed opens and merges like any other. Only its seeds cannot run again.

use super::criterion::Severities;
use super::header::Header;
use super::modes::{CAMPAIGN, RecordedModes, warn_about_models};
use super::records::{case_cells, csv_header_row, csv_line, unquoted};
use super::samples::{SAMPLES, Sample};
use super::tally::{BROKEN_GUARANTEE, StoredTally, Tally};
use super::{Criterion, StopAt};

/// Fills in the fields that a header only implies.
pub(super) fn complete_header(header: &mut Header) {
    // Only the digest had the settings of a sweep of modes.
    if header.campaign.is_none() && header.scenario == CAMPAIGN && header.behavior_hash.is_none() {
        let mut names = header.text_hash.split(' ').next().unwrap_or_default().split('+');
        let generator = names
            .next()
            .filter(|name| ["classic", "swarm", "full"].contains(name) || name.starts_with("chaos"));
        header.campaign = generator
            .map(|name| RecordedModes { generator: name.to_owned(), bug: names.next().map(str::to_owned) });
    }

    let is_campaign = header.campaign.is_some() || header.stop_at == Some(StopAt::BrokenGuarantee);
    let implied = if is_campaign { Criterion::Guarantees } else { Criterion::Verdict };
    header.criterion = header.stated_criterion.unwrap_or(implied);
}

/// Returns the totals of a row, with the fields that they only imply.
pub(super) fn complete_tally(stored: StoredTally, header: &Header) -> Result<Tally, String> {
    let has_severities = stored.severities.is_some();
    let mut tally = Tally::try_from(stored)?;

    if header.campaign.is_some() {
        count_broken_guarantees(&mut tally);
        move_warnings(&mut tally);
        count_permitted_anomalies(&mut tally);
    }
    if !has_severities {
        tally.severities = Severities::of_totals(&tally, header);
    }
    add_passing_samples(&mut tally, header);
    Ok(tally)
}

/// Counts the runs of a mode that broke a guarantee, which only their causes recorded.
fn count_broken_guarantees(tally: &mut Tally) {
    let causes = tally.causes.iter().filter(|(cause, _)| !tally.inconclusive_causes.contains(*cause));
    let broken = causes.fold(0, |sum: u64, (_, &(runs, _))| sum.saturating_add(runs));
    if broken > 0 {
        tally.counts.entry(BROKEN_GUARANTEE.to_owned()).or_insert(broken);
    }
}

/// Moves the warnings about untested models from the milestones of a mode to its coverage.
fn move_warnings(tally: &mut Tally) {
    let warnings = tally.first_seeds.keys().filter_map(|name| name.strip_prefix("warning:"));
    warn_about_models(&mut tally.coverage, &warnings.map(str::to_owned).collect::<Vec<_>>());
    tally.first_seeds.retain(|name, _| !name.starts_with("warning:"));
}

/// Corrects the summary of a mode that counted only the anomalies which the mode forbids. The seeds of the others are unknown.
fn count_permitted_anomalies(tally: &mut Tally) {
    let summary = &mut tally.summary;
    if let Some(violations) = tally.counts.remove("violations") {
        summary.violations = violations.min(summary.seeds);
        for sample in &mut tally.samples {
            sample.forget_pass();
        }
    }
    let undecided = summary.undecided.max(tally.counts.remove("undecided").unwrap_or(0));
    summary.undecided = undecided.min(summary.seeds - summary.violations);
}

/// Gives totals without samples one for each of their first runs, if all runs passed.
fn add_passing_samples(tally: &mut Tally, header: &Header) {
    let summary = &tally.summary;
    let has_passed = [summary.violations, summary.unsound, summary.undecided] == [0; 3];
    if tally.samples.is_empty() && has_passed && !header.is_search_of_programs() {
        let runs = usize::try_from(summary.seeds).map_or(SAMPLES, |seeds| seeds.min(SAMPLES));
        tally.samples = vec![Sample::new(None, Some(false)); runs];
    }
}

/// Returns a function that rewrites the CSV record of a run in which ratios and durations are text.
pub(super) fn csv_upgrader(header: &Header) -> impl Fn(&mut Vec<u8>) {
    let prefixes = header.cases.iter().map(|case| {
        let text = [case.variant.clone()].into_iter().chain(case.parameters.values().map(unquoted));
        (csv_line(text) + ",", csv_line(case_cells(header, case)) + ",")
    });
    let changed: Vec<_> = prefixes.filter(|(old, new)| old != new).collect();
    move |line| {
        if let Some((old, new)) = changed.iter().find(|(old, _)| line.starts_with(old.as_bytes())) {
            line.splice(..old.len(), new.bytes());
        }
    }
}

/// Returns whether a line is the header row of a sweep's CSV file, which may lack the last columns.
pub(super) fn is_csv_header_row(line: &[u8], header: &Header) -> bool {
    let columns = csv_header_row(header);
    let added = columns.as_bytes().strip_prefix(line);
    !line.is_empty() && added.is_some_and(|added| added.is_empty() || added.starts_with(b","))
}
