//! Formats the counts and the metrics of a sweep as tables.

use anachron_experiment::assess::Severity;
use anachron_report::Style;
use anachron_report::number::{count, thousands, wilson};
use anachron_report::text::{self, table};

use super::paragraphs;
use crate::sweeps::modes::ANSWERED;
use crate::sweeps::{Results, Row, Summary, metrics};

/// A table with the paragraphs that follow it.
#[derive(Default)]
pub struct Table {
    pub cells: Vec<Vec<String>>,
    pub notes: Vec<String>,
    /// Both, formatted for the terminal.
    pub(super) text: String,
}

impl Table {
    fn new<const N: usize>(cells: &[[String; N]], notes: Vec<String>, style: Style) -> Self {
        let text = table(cells, style) + &paragraphs(&notes, style);
        Self { cells: cells.iter().map(Vec::from).collect(), notes, text }
    }
}

pub fn dash(style: Style) -> &'static str {
    if style.ascii { "-" } else { "–" }
}

/// Returns the number of failed runs, without a few in which the faults merely blocked every operation.
pub(super) fn failed(row: Row<'_>) -> u64 {
    if row.has_few_empty_runs() { row.summary().unsound } else { row.failed() }
}

/// Returns the table of a chaos search, which separates the anomalies that a strategy allows from its bugs.
fn guarantee_table(results: &Results, style: Style) -> Table {
    let cross = if style.ascii { "X" } else { "✗" };
    let mut cells = vec![["variant", "seeds", cross, "?", "broken", "result"].map(str::to_owned)];
    for row in results.rows() {
        let seeds = row.summary().seeds;
        let outside = row.coverage().runs_outside_fault_model();
        let results = [
            (row.broken() > 0, "broke its own guarantee"),
            (row.undecided() > 0, "undecided"),
            (outside > 0, &format!("{} outside the fault model", count(outside, "run"))),
            (row.not_linearizable() > 0, "not linearizable, as expected"),
            (seeds == 0 || row.severity() != Severity::Pass, "too little tested"),
        ];
        let result =
            results.into_iter().find_map(|(applies, text)| applies.then_some(text)).unwrap_or("passed");
        let [seeds, violations, undecided, broken] =
            [seeds, row.not_linearizable(), row.undecided(), row.broken()].map(thousands);
        cells.push([row.label(), seeds, violations, undecided, broken, result.to_owned()]);
    }
    let legend = format!("({cross}: not linearizable; ?: undecided; broken: violates its own guarantee)");
    Table::new(&cells, vec![legend], style)
}

fn mode_table(results: &Results, style: Style) -> Table {
    let cross = if style.ascii { "X" } else { "✗" };
    let mut cells =
        vec![["mode", "seeds", "ok", cross, "?", "invariants", "diverged", "stuck"].map(str::to_owned)];
    for row in results.rows() {
        let ok = format!("{}%", row.count(ANSWERED) * 100 / row.count("called").max(1));
        let [seeds, violations, undecided] =
            [row.summary().seeds, row.not_linearizable(), row.undecided()].map(thousands);
        let [invariants, diverged, stuck] =
            ["broken", "diverged", "stuck"].map(|name| thousands(row.count(name)));
        cells.push([row.label(), seeds, ok, violations, undecided, invariants, diverged, stuck]);
    }
    let legend = format!("(ok: successful operations, {cross} non-linearizable runs, ? undecided runs)");
    Table::new(&cells, vec![legend], style)
}

/// Returns the counts of each row. Each kind of search keeps its columns, because saved artefacts are compared by them.
pub(super) fn summary_table(results: &Results, style: Style) -> Table {
    if results.shows_modes {
        return mode_table(results, style);
    }
    if results.header.chaos.is_some() {
        return guarantee_table(results, style);
    }
    let (dash, cross) = (dash(style), if style.ascii { "X" } else { "✗" });
    let heading =
        ["variant", "seeds", cross, "per 1,000 (95%)", "?", "first", "size", "diverged", "stuck", "failed"];
    let mut cells = vec![heading.map(str::to_owned)];
    for row in results.rows() {
        let summary = row.summary();
        // Identical runs are not a random sample, so they have no rate.
        let has_rate = decided_runs(summary) > 0 && !summary.all_runs_identical();
        cells.push([
            row.label(),
            thousands(summary.seeds),
            thousands(summary.violations),
            if has_rate {
                wilson(summary.violations, decided_runs(summary)).per_thousand(dash)
            } else {
                dash.to_owned()
            },
            thousands(summary.undecided),
            summary.first_violation.map_or(dash.to_owned(), |seed| seed.to_string()),
            summary.smallest_core.map_or(dash.to_owned(), |size| size.to_string()),
            if summary.diverged == 0 && row.coverage().is_convergence_unknown {
                dash.to_owned()
            } else {
                thousands(summary.diverged)
            },
            thousands(summary.stuck),
            thousands(failed(row)),
        ]);
    }
    let legend = format!(
        "({cross}: runs with a violation; 95%: confidence interval; ?: undecided runs; first: first seed with a \
         violation; size: operations in the smallest counterexample; diverged: runs whose replicas did not converge \
         after all faults ended; stuck: runs in which no operation completed after all faults ended; failed: runs \
         with an invariant, liveness or convergence failure, or without successful operations)"
    );
    Table::new(&cells, vec![legend], style)
}

fn decided_runs(summary: &Summary) -> u64 {
    summary.seeds - summary.undecided
}

/// Returns a table with one line for each statistic of each sweep row, including its difference from the
/// baseline, followed by one note if any row has a `hidden_difference`. It is empty if there are no metrics.
pub fn metrics_table(results: &Results, style: Style) -> Table {
    let names = results.statistic_names();
    if names.is_empty() {
        return Table::default();
    }
    let rows: Vec<_> = results.rows().map(|row| (row, row.displayed_statistics())).collect();
    // The name of the only variant would just widen the table.
    let has_one_variant = results.variants().len() == 1;
    let label = |row: Row<'_>| match row.label().split_once(' ') {
        Some((_, fields)) if has_one_variant && fields.split(' ').all(|field| field.contains('=')) => {
            fields.to_owned()
        }
        _ => row.label(),
    };
    let baseline = match results.baseline() {
        [] => label(rows[0].0),
        parts => parts.iter().map(|part| without_path_prefix(part)).collect::<Vec<_>>().join(" "),
    };
    let difference = text::sanitize(&format!("difference from {baseline}"), style);
    let heading = ["metric", "variant", "value (95% CI)", if rows.len() > 1 { &difference } else { "" }];
    let mut cells = vec![heading.map(str::to_owned)];
    for name in names {
        for (row, statistics) in &rows {
            let Some(statistic) = statistics.iter().find(|statistic| statistic.name == *name) else {
                continue;
            };
            let is_constant = |row: Row<'_>| row.tally().metrics.is_constant_share(name);
            let is_exact = is_constant(*row) && row.baseline().is_some_and(is_constant);
            let difference = row
                .difference(name)
                .map(|delta| if is_exact { delta.without_interval() } else { delta })
                .map(|delta| metrics::format_difference(statistic.unit, delta, dash(style)));
            let value = metrics::format(statistic.unit, statistic.estimate, dash(style));
            cells.push([text::sanitize(name, style), label(*row), value, difference.unwrap_or_default()]);
        }
    }
    let has_violations_metric = names.iter().any(|name| name.ends_with("violations"));
    let mut hidden = results.rows().filter(|_| !has_violations_metric).filter_map(hidden_difference);
    let advice = hidden.next().map(|example| {
        let others = match hidden.count() as u64 {
            0 => String::new(),
            rows => format!(" The same goes for {}.", count(rows, "other row")),
        };
        format!(
            "{example} Too few runs have stale reads for `stale-reads` to show this difference; use \
             `--metric violations` instead.{others}"
        )
    });
    if cells.len() == 1 {
        return Table::new(
            &cells[..0],
            vec!["None of the selected metrics has a value in these runs.".to_owned()],
            style,
        );
    }
    Table::new(&cells, thresholds(results).into_iter().chain(advice).collect(), style)
}

/// States the threshold of `available` once, or for each row if the sweep varies it.
fn thresholds(results: &Results) -> Vec<String> {
    if let Some(max_wait) = results.shared_max_wait() {
        return vec![metrics::describe_max_wait(max_wait)];
    }
    results
        .rows()
        .filter_map(|row| Some(format!("{}: {}", row.label(), metrics::describe_max_wait(row.max_wait()?))))
        .collect()
}

/// Shortens `cluster.network.latency=1.5ms` to `latency=1.5ms`.
fn without_path_prefix(baseline: &str) -> &str {
    let path = baseline.split('=').next().unwrap_or_default();
    path.rfind('.').map_or(baseline, |dot| &baseline[dot + 1..])
}

/// Returns a sentence if the violation rate differs significantly from the baseline but the fraction of stale
/// reads does not. The sample consists of runs, not reads, so a few runs with many stale reads make the
/// confidence interval of that fraction very wide.
fn hidden_difference(row: Row<'_>) -> Option<String> {
    let (baseline, (low, high)) = (row.baseline()?, row.difference("stale-reads")?.interval?);
    let [rate, baseline_rate] =
        [row, baseline].map(|row| wilson(row.summary().violations, decided_runs(row.summary())));
    let rates_differ = rate.low > baseline_rate.high || baseline_rate.low > rate.high;
    let fraction = |summary: &Summary| {
        format!("{} of {}", thousands(summary.violations), thousands(decided_runs(summary)))
    };
    (rates_differ && (low..=high).contains(&0.0)).then(|| {
        format!(
            "{}: {} runs have a violation, compared with {} for {}.",
            row.label(),
            fraction(row.summary()),
            fraction(baseline.summary()),
            baseline.label()
        )
    })
}
