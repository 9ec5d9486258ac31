//! Renders the run of a cluster as text.

use std::fmt::Write as _;

use anachron_findings::Severity;
use anachron_history_check::check::{Model, Verdict};
use anachron_history_check::cluster_support;
use anachron_report::number::{count, thousands};
use anachron_report::text::{paragraph, sanitize};
use anachron_report::verdict::footer;
use anachron_report::{CauseLine, Style};
use anachron_vocabulary::Outcome;

use crate::{Analysis, HistoryResult, InjectedFault, PowerLoss, Run, printable, seconds};

/// The maximum number of faults listed in the text output.
const MAX_LISTED_FAULTS: usize = 12;

/// The maximum number of lost changes listed for each power loss in the text output.
const MAX_LISTED_CHANGES: usize = 3;

/// Renders the verdict, any failure outside the history, and a summary of the run. Also lists what a passing run has covered,
/// or the faults and the lost data of any other.
pub fn text(run: &Run<'_>, analysis: &Analysis, style: Style) -> String {
    let logs = analysis.failure_logs.as_ref().map(|logs| format!("{logs}\n")).unwrap_or_default();
    let finding = run.failure.as_ref().map(|headline| {
        paragraph(if style.ascii { "X " } else { "✗ " }, &format!("FAILED: {headline}"), style) + "\n" + &logs
    });
    let mut parts = [finding.unwrap_or_default(), verdict_text(run, &analysis.history, style)];
    if run.status == Severity::Violation {
        parts.reverse();
    }
    let nondeterminism = run.nondeterminism.as_ref().map(|text| {
        let hint = "hint: look for state that a program keeps outside `$DATA`, which a `root` makes private";
        format!("{} NOT DETERMINISTIC: {text}\n{hint}\n\n", style.verdict(false))
    });
    let known = run.known_failures.iter().map(|(name, headline)| {
        paragraph("! ", &printable(&format!("KNOWN FAILURE `{name}`: {headline}")), style) + "\n"
    });
    let mut out: String = nondeterminism.into_iter().chain(known).chain(parts).collect();
    if run.status != Severity::Pass || !run.known_failures.is_empty() {
        let sections = [faults_text(&run.faults, style), losses_text(run, style), damages_text(run, style)];
        for section in sections.iter().filter(|section| !section.is_empty()) {
            let gap = if out.ends_with("\n\n") { "" } else { "\n" };
            let _ = writeln!(out, "{gap}{section}");
        }
    }
    let details = [
        format!("seed {}", run.seed),
        count(run.servers as u64, "server"),
        count(run.faults.len() as u64, "fault"),
        count(run.packets, "packet"),
        format!("{} of virtual time", seconds(run.end.0.cast_signed())),
        format!("fingerprint {:.8}", run.fingerprint.to_string()),
    ];
    out += &footer(&details, style);
    if run.status == Severity::Pass {
        out = format!("{out}\n{}\n", run.coverage.text(style));
    }
    out
}

fn verdict_text(run: &Run<'_>, history: &HistoryResult, style: Style) -> String {
    match history {
        HistoryResult::Inconclusive { reason, client_log } => {
            format!("? INCONCLUSIVE: {reason}\n\n{client_log}\n")
        }
        HistoryResult::Unneeded { has_test_succeeded } => {
            if run.status != Severity::Pass || !run.known_failures.is_empty() {
                return String::new();
            }
            let reason = if *has_test_succeeded { "the test succeeded" } else { "no assertion failed" };
            format!("{} PASSED: {reason}\n\n", style.verdict(true))
        }
        HistoryResult::Checked { cause, is_bank } => checked_text(run, cause, *is_bank, style),
    }
}

/// Renders the checker's result. For a pass, omits the linearization, which is too long to be useful.
fn checked_text(run: &Run<'_>, cause: &[CauseLine], is_bank: bool, style: Style) -> String {
    let text = cluster_support::text_with_cause(run.report, cause, style);
    if run.report.verdict() != Verdict::Pass || run.report.model() == Model::Transactions {
        return text + "\n";
    }
    let records = &run.report.history().records;
    let unknown = records.iter().filter(|record| record.outcome == Outcome::Unknown).count();
    let details = [
        run.name.clone(),
        format!("model {}", if is_bank { "bank" } else { run.report.model_name() }),
        count(records.len() as u64, "operation"),
        format!("{} with an unknown outcome", thousands(unknown as u64)),
    ];
    format!("{}\n\n{}", text.lines().next().unwrap_or_default(), footer(&details, style))
}

/// Lists the faults that have started. Empty if there are none.
fn faults_text(faults: &[InjectedFault], style: Style) -> String {
    let mut out = String::from(if faults.is_empty() { "" } else { "Faults:\n" });
    for InjectedFault { at, until, label } in faults.iter().take(MAX_LISTED_FAULTS) {
        let until = until.map(|until| format!("to {:>8}", seconds(until.cast_signed()))).unwrap_or_default();
        let _ = writeln!(out, "  {:>8} {until:11}  {}", seconds(at.cast_signed()), sanitize(label, style));
    }
    if let omitted @ 1.. = faults.len().saturating_sub(MAX_LISTED_FAULTS) {
        let _ = writeln!(out, "  and {omitted} more");
    }
    out
}

/// Lists the changes to disks that power losses have undone. Empty if there are none.
fn losses_text(run: &Run<'_>, style: Style) -> String {
    let losses: Vec<_> = run.power_losses.iter().filter(|loss| !loss.changes.is_empty()).collect();
    let mut out =
        String::from(if losses.is_empty() { "" } else { "Unsynced data that power losses discarded:\n" });
    for PowerLoss { time, host, changes } in losses.iter().take(MAX_LISTED_FAULTS) {
        let mut items: Vec<String> = changes.iter().take(MAX_LISTED_CHANGES).cloned().collect();
        if let omitted @ 1.. = changes.len().saturating_sub(MAX_LISTED_CHANGES) {
            items.push(format!("{omitted} more (see `--log`)"));
        }
        let text = format!("{} loses {}", run.scenario.node_name(*host), items.join("; "));
        out += &paragraph(&format!("  {:>8}  ", run.format_time(*time)), &text, style);
    }
    if let omitted @ 1.. = losses.len().saturating_sub(MAX_LISTED_FAULTS) {
        let _ = writeln!(out, "  and {omitted} more");
    }
    out
}

/// Lists what corruption has done to files. Empty if nothing.
fn damages_text(run: &Run<'_>, style: Style) -> String {
    let lines = run.damages.iter().filter_map(|(time, host, description)| {
        let text = printable(&format!("on {}, {}", run.scenario.node_name(*host), description.as_ref()?));
        Some(paragraph(&format!("  {:>8}  ", run.format_time(*time)), &text, style))
    });
    lines
        .reduce(|text, line| text + &line)
        .map(|lines| format!("Damaged files:\n{lines}"))
        .unwrap_or_default()
}
