//! Prints the results of a sweep.

use std::io;

use anachron::check::AnomalyKind;
use anachron::studies::Severity;
use anachron::sweeps::{Criterion, Results, Row, Summary, Warning, metrics};
use anachron_report::Style;
use anachron_report::number::{count, thousands, wilson};
use anachron_report::text::{self, paragraph, table};

use crate::output::{Output, note};

/// A table with the paragraphs that follow it.
#[derive(Default)]
pub(super) struct Table {
    pub cells: Vec<Vec<String>>,
    pub notes: Vec<String>,
    /// Both, formatted for the terminal.
    text: String,
}

impl Table {
    fn new<const N: usize>(cells: &[[String; N]], notes: Vec<String>, style: Style) -> Self {
        let text = table(cells, style) + &paragraphs(&notes, style);
        Self { cells: cells.iter().map(Vec::from).collect(), notes, text }
    }
}

fn paragraphs(texts: &[String], style: Style) -> String {
    texts.iter().map(|text| paragraph("", text, style)).collect()
}

pub(crate) fn print_results(results: &Results, output: &mut Output) -> io::Result<()> {
    print_totals(results, false, output)
}

/// Prints the tables and the remarks. If `is_brief`, it omits the kinds of anomaly, and what the rows that passed have exercised.
pub(super) fn print_totals(results: &Results, is_brief: bool, output: &mut Output) -> io::Result<()> {
    let style = output.style;
    results.rows().try_for_each(|row| output.json_line(|| row.to_json()))?;
    output.text(&format!("{}\n{}", verdict(results, style), summary_table(results, style).text))?;
    let remarks = if is_brief {
        paragraphs(&results.rows().flat_map(|row| remarks(results, row)).collect::<Vec<_>>(), style)
    } else {
        paragraphs(&all_remarks(results), style) + &exercised(results, style)
    };
    for section in [metrics_table(results, style).text, remarks] {
        if !section.is_empty() {
            output.text(&format!("\n{section}"))?;
        }
    }
    if is_brief {
        output.text("\n")?;
    }
    print_warnings(results, output)
}

pub(super) fn all_remarks(results: &Results) -> Vec<String> {
    let has_phantom = results.rows().any(|row| row.summary().kinds.contains_key(&AnomalyKind::Phantom));
    let legend = has_phantom.then(|| {
        "(A sibling read returns several versions. In JSON, it and a garbage read are both `phantom`.)"
            .to_owned()
    });
    results
        .rows()
        .flat_map(|row| anomalies(row).into_iter().chain(remarks(results, row)))
        .chain(legend)
        .collect()
}

/// Prints the totals of a search whose first failure is reported separately: one line for each cause, with the command that
/// `replay` returns for its first seed, and one for each kind of excused finding.
pub(crate) fn print_causes(
    results: &Results,
    replay: &dyn Fn(u64) -> Option<String>,
    output: &mut Output,
) -> io::Result<()> {
    let style = output.style;
    output.text(&verdict(results, style))?;
    for row in results.rows() {
        output.json_line(|| row.to_json())?;
        for (cause, runs, seed) in row.causes() {
            output.text(&paragraph("  ", &describe_group(cause, runs, seed), style))?;
            replay(seed).map_or(Ok(()), |command| output.verbatim(&format!("    {command}\n")))?;
        }
        caveats(results, row).iter().try_for_each(|caveat| output.text(&paragraph("", caveat, style)))?;
    }
    output.text("\n")
}

fn describe_group(cause: &str, runs: u64, seed: u64) -> String {
    format!("{cause} ({}, starting with seed {seed})", count(runs, "run"))
}

pub(crate) fn dash(style: Style) -> &'static str {
    if style.ascii { "-" } else { "–" }
}

/// Returns the overall result in one line, followed by the injected bugs.
pub(super) fn verdict<'a>(results: &'a Results, style: Style) -> String {
    let sum = |count: fn(Row<'a>) -> u64| results.rows().map(count).sum::<u64>();
    let (total, has_expectation) = (results.runs(), results.expectation().is_some());
    let runs = count(total, "run");
    let (pass, fail) = if style.ascii { ("ok", "X") } else { ("✓", "✗") };
    // Tests and campaigns, whose runs have causes, may require other models than linearizability.
    let violation = if results.rows().all(|row| row.causes().is_empty() || row.broken_guarantees().is_some())
    {
        "NOT LINEARIZABLE"
    } else {
        "Consistency violation"
    };
    // Report the first problem in this list that occurred. With `--expect`, a violation counts only if it is
    // unexpected.
    let problems = [
        (fail, "Unexpected verdict", sum(Row::unexpected)),
        (fail, violation, if has_expectation { 0 } else { sum(|row| row.summary().violations) }),
        (fail, "Invariant, liveness or convergence failure", sum(|row| row.summary().unsound)),
        (fail, "Guarantee broken", sum(|row| row.broken_guarantees().unwrap_or(0))),
        ("?", "Undecided", sum(|row| row.summary().undecided)),
        (
            "?",
            "INCONCLUSIVE: none of the listed faults occurred",
            sum(|row| if row.coverage().has_reached_no_fault() { row.summary().seeds } else { 0 }),
        ),
        (
            "?",
            "No successful operations",
            sum(|row| if row.has_few_empty_runs() { 0 } else { row.summary().nothing_observed }),
        ),
    ];
    let is_campaign = results.criterion() == Criterion::Guarantees && total > 0;
    let line = match problems.into_iter().find(|(_, _, times)| *times > 0) {
        _ if is_campaign => match results.rows().map(Row::severity).fold(Severity::Pass, Ord::max) {
            Severity::Pass => format!("{pass} No guarantee violated in {runs}\n"),
            Severity::Empty => "? No operation succeeded in some row, so it was not tested\n".to_owned(),
            Severity::Undecided => format!("? Undecided in some of {runs}\n"),
            Severity::Failure | Severity::Violation => {
                let broken = sum(|row| {
                    row.broken_guarantees().unwrap_or(row.summary().violations + row.summary().unsound)
                });
                format!("{fail} Guarantees violated in {} of {runs}\n", thousands(broken))
            }
        },
        Some((mark, problem, times)) => format!("{mark} {problem} in {} of {runs}\n", thousands(times)),
        None if total == 0 => "? No runs completed\n".to_owned(),
        None if has_expectation => format!("{pass} Expected verdict in {} of {runs}\n", thousands(total)),
        None => format!("{pass} No violations in {runs}\n"),
    };
    match results.injected_bugs() {
        [] => line,
        [bug] => line + &paragraph("Injected bug: ", bug, style),
        bugs => line + &paragraph("Injected bugs: ", &bugs.join(", "), style),
    }
}

/// Returns the number of failed runs, without a few in which the faults merely blocked every operation.
fn failed(row: Row<'_>) -> u64 {
    if row.has_few_empty_runs() { row.summary().unsound } else { row.failed() }
}

/// Returns the table of a chaos sweep, which separates the anomalies that a strategy allows from its bugs.
fn chaos_table(results: &Results, style: Style) -> Table {
    let cross = if style.ascii { "X" } else { "✗" };
    let mut cells = vec![["variant", "seeds", cross, "?", "broken", "result"].map(str::to_owned)];
    for row in results.rows() {
        let summary = row.summary();
        let broken = row.broken_guarantees().unwrap_or(0);
        let results = [
            (broken > 0, "broke its own guarantee"),
            (summary.undecided > 0, "undecided"),
            (summary.violations > 0, "not linearizable, as expected"),
            (summary.seeds == 0 || row.severity() != Severity::Pass, "too little tested"),
        ];
        let result =
            results.into_iter().find_map(|(applies, text)| applies.then_some(text)).unwrap_or("passed");
        let [seeds, violations, undecided, broken] =
            [summary.seeds, summary.violations, summary.undecided, broken].map(thousands);
        cells.push([row.label(), seeds, violations, undecided, broken, result.to_owned()]);
    }
    let legend = format!(
        "({cross}: runs that are not linearizable; ?: undecided runs; broken: runs that break a guarantee of their own configuration)"
    );
    Table::new(&cells, vec![legend], style)
}

pub(super) fn summary_table(results: &Results, style: Style) -> Table {
    if results.rows().any(|row| row.broken_guarantees().is_some()) {
        return chaos_table(results, style);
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

/// Returns a line for each passing row that says what it has exercised.
pub(crate) fn exercised(results: &Results, style: Style) -> String {
    let is_campaign = results.criterion() == Criterion::Guarantees;
    let has_passed = |row: &Row<'_>| {
        if is_campaign {
            row.severity() == Severity::Pass
        } else {
            row.summary().violations + failed(*row) == 0
        }
    };
    let line = |row: Row<'_>| {
        let coverage = row.coverage();
        if is_campaign || row.broken_guarantees().is_some() {
            let operations = coverage.operations().map(|(_, _, succeeded)| succeeded).sum();
            let mut parts = vec![count(operations, "successful operation")];
            parts.extend(row.states().map(|(state, runs)| format!("{state} in {}", count(runs, "run"))));
            return paragraph("Exercised: ", &format!("{}: {}", row.label(), parts.join(", ")), style);
        }
        let scope = match row.summary().seeds.saturating_sub(coverage.runs()) {
            0 => String::new(),
            runs => format!(" (without {} that an earlier release saved)", count(runs, "run")),
        };
        paragraph("Exercised: ", &format!("{}: {}{scope}", row.label(), coverage.summary()), style)
    };
    results.rows().filter(|row| row.coverage().runs() > 0).filter(has_passed).map(line).collect()
}

/// Prints each distinct warning once, with the rows that have it.
pub(crate) fn print_warnings(results: &Results, output: &mut Output) -> io::Result<()> {
    output.flush()?;
    note_warnings(results, Row::warnings);
    for row in results.rows() {
        for remark in row.coverage().notes() {
            note(&format!("note: {}: {}\nhint: {}", row.label(), remark.text, remark.hint));
        }
    }
    Ok(())
}

/// Like [`print_warnings`], for the warnings that `of_row` returns. Returns whether there were any.
pub(crate) fn note_warnings<'a>(results: &'a Results, of_row: fn(Row<'a>) -> Vec<Warning>) -> bool {
    let mut groups: Vec<(Warning, Vec<String>)> = Vec::new();
    for row in results.rows() {
        for warning in of_row(row) {
            match groups.iter_mut().find(|(known, _)| *known == warning) {
                Some((_, labels)) => labels.push(row.label()),
                None => groups.push((warning, vec![row.label()])),
            }
        }
    }
    for (Warning { text, hint }, labels) in &groups {
        note(&format!("warning: {}: {text}", labels.join(", ")));
        if !hint.is_empty() {
            note(&format!("hint: {hint}"));
        }
    }
    !groups.is_empty()
}

/// Names the variants whose replay command shows no failure, but only a run that diverged or was stuck.
pub(super) fn note_harmless_replays(results: &Results, style: Style) {
    let is_harmless = |variant: &&str| {
        let mut rows = results.rows().filter(|row| row.variant() == *variant);
        rows.find(|row| row.first_failure().is_some()).is_some_and(|row| {
            row.summary().violations + row.summary().undecided + row.failed() + row.unexpected() == 0
        })
    };
    for variant in results.variants().into_iter().filter(is_harmless) {
        note(&format!(
            "note: the replay of `{}` shows a run that diverged or was stuck, which is a failure only if `expect` forbids it",
            text::sanitize(variant, style)
        ));
    }
}

fn decided_runs(summary: &Summary) -> u64 {
    summary.seeds - summary.undecided
}

/// Lists the kinds of anomaly in a row, unless its failures are grouped by cause.
fn anomalies(row: Row<'_>) -> Option<String> {
    let kinds = row.summary().kinds.iter().map(|(kind, (runs, seed))| {
        let name = if *kind == AnomalyKind::Phantom { "sibling-read or garbage-read" } else { kind.name() };
        format!("{name} {} (first at seed {seed})", thousands(*runs))
    });
    let kinds: Vec<String> = kinds.collect();
    (row.causes().is_empty() && !kinds.is_empty())
        .then(|| format!("Anomalies in {}: {}", row.label(), kinds.join(", ")))
}

/// Returns notes on one row, covering what the summary table has no column for.
fn remarks(results: &Results, row: Row<'_>) -> Vec<String> {
    let (summary, name) = (row.summary(), row.label());
    let mut remarks = Vec::new();
    let mut groups = row.causes();
    if summary.all_runs_identical() {
        remarks.push(format!("{name}: every seed produced the same run, so no rate is estimated"));
    }
    if summary.cut_off > 0 {
        remarks.push(format!("{name}: {} reached the step limit", count(summary.cut_off, "run")));
    }
    if groups.is_empty() {
        groups.extend(summary.troubles.values().map(|(runs, seed, failure)| (&**failure, *runs, *seed)));
    }
    remarks.extend(
        groups
            .into_iter()
            .map(|(cause, runs, seed)| format!("{name}: {}", describe_group(cause, runs, seed))),
    );
    if let Some(seed) = row.first_unexpected_seed() {
        let runs = count(row.unexpected() + row.unconfirmed(), "run");
        remarks.push(format!("{name}: {runs} did not have the expected verdict, starting with seed {seed}"));
    }
    remarks.extend(caveats(results, row));
    remarks
}

/// Returns notes on what one row has not tested, or has excused.
fn caveats(results: &Results, row: Row<'_>) -> Vec<String> {
    let (summary, name) = (row.summary(), row.label());
    let mut remarks: Vec<String> = row
        .excused()
        .map(|(label, runs)| format!("Excused in {} of {name}: {label}", count(runs, "run")))
        .collect();
    remarks.extend(row.caveats().iter().map(|caveat| format!("{name}: {caveat}")));
    if summary.nothing_observed > 0 {
        let first =
            row.first_empty_seed().map(|seed| format!(", starting with seed {seed}")).unwrap_or_default();
        remarks.push(format!(
            "{name}: {} had no successful operations to check{first}",
            count(summary.nothing_observed, "run")
        ));
    }
    if !results.is_complete() && results.seeds().end < u64::MAX {
        let reason = if results.is_interrupted() { "interrupted" } else { "out of time" };
        let (done, total) =
            (thousands(summary.seeds), count(results.seeds().end - results.seeds().start, "seed"));
        remarks.push(format!("{name}: {reason} after {done} of {total}; the results cover only those seeds"));
    }
    remarks
}

/// Returns a table with one line for each statistic of each sweep row, including its difference from the
/// baseline, followed by one note if any row has a [`hidden_difference`]. It is empty if there are no metrics.
pub(super) fn metrics_table(results: &Results, style: Style) -> Table {
    let names = results.statistic_names();
    if names.is_empty() {
        return Table::default();
    }
    let rows: Vec<_> = results.rows().map(|row| (row, row.statistics())).collect();
    let baseline = match results.baseline() {
        [] => rows[0].0.label(),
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
            let difference = row
                .difference(name)
                .map(|delta| metrics::format_difference(statistic.unit, delta, dash(style)));
            let value = metrics::format(statistic.unit, statistic.estimate, dash(style));
            cells.push([text::sanitize(name, style), row.label(), value, difference.unwrap_or_default()]);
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
