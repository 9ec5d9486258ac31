//! Chooses the failing runs of a sweep that are shown as small examples.

use std::sync::atomic::AtomicBool;

use anachron_experiment::assess::Severity;
use anachron_loader::Source;
use anachron_report::Style;
use anachron_report::text::{paragraph, sanitize};
use anachron_run::{Report, Runner};
use anachron_sorted::SortedSet;

use super::{Error, Limits, Results, Row, row_source};

/// The maximum number of variants that get an example.
const MAX_EXAMPLES: usize = 4;

/// Describes a shrunk failure of each of the first variants that had one. `source` is the scenario that was swept.
pub fn small_examples(
    results: &Results,
    source: &Source,
    limits: Limits,
    interrupt: &AtomicBool,
    style: Style,
) -> String {
    describe_failures(results, source, limits, interrupt, MAX_EXAMPLES, &|report, label| {
        let example = report.labelled_example(label, style);
        example.description + &example.command
    })
}

/// Describes a shrunk version of the most important failure, followed by the command that replays the original run. Empty if there is none.
pub fn first_example(
    results: &Results,
    source: &Source,
    limits: Limits,
    interrupt: &AtomicBool,
    style: Style,
) -> String {
    let describe = |report: &Report<'_>, label: &str| {
        let mut description = report.labelled_example(label, style).description;
        if let Some(explanation) = report.run().explanation().filter(|_| description.is_empty()) {
            let text = format!("{label}, seed {}. {}.", report.run().trial.seed, explanation.headline);
            description = paragraph("Example: ", &text, style);
        }
        format!("{description}Replay: {}\n", report.replay_command())
    };
    describe_failures(results, source, limits, interrupt, 1, &describe)
}

/// Repeats a failing run of each of the first `variants` that had one, and joins their descriptions.
fn describe_failures(
    results: &Results,
    source: &Source,
    limits: Limits,
    interrupt: &AtomicBool,
    variants: usize,
    describe: &dyn Fn(&Report<'_>, &str) -> String,
) -> String {
    // A program is too slow to shrink unasked.
    if source.program.is_some() {
        return String::new();
    }
    let failed = results.rows().filter(|row| row.severity() >= Severity::Failure);
    let mut failures: Vec<_> = failed.filter_map(|row| Some((row, row.example_seed()?))).collect();
    // A broken guarantee matters more than an expected anomaly.
    anachron_sorted::by_key(&mut failures, |(row, _)| row.causes().is_empty());
    let mut seen = SortedSet::new();
    failures.retain(|(row, _)| seen.insert(row.variant()));
    let describe_run = |row: Row<'_>, seed| {
        let source = source_of_run(row, source, seed)?;
        let runner = Runner::new(&source, source.variant(Some(row.variant()))?)?;
        // Only an interrupt keeps a run from ending.
        let report = runner.seed(seed).limits(limits).full_trace(false).run(interrupt);
        Ok(report.map(|report| describe(&report, &row.label())).unwrap_or_default())
    };
    let examples = failures.into_iter().take(variants).map(|(row, seed)| {
        describe_run(row, seed).unwrap_or_else(|error: Error| {
            let text = format!("error: seed {seed} of {} cannot be replayed: {error}", row.label());
            text.lines().map(|line| sanitize(line, Style::default()) + "\n").collect()
        })
    });
    examples.collect()
}

fn source_of_run(row: Row<'_>, swept: &Source, seed: u64) -> Result<Source, Error> {
    let source = row_source(row, swept)?;
    if row.chaos_version().is_none() {
        return Ok(source);
    }
    Ok(source.with_chaos(source.variant(Some(row.variant()))?, seed)?)
}
