//! The commands, and the verdict counting and formatting that they share.

pub(crate) mod artefact;
pub(crate) mod campaign;
pub(crate) mod catalogue;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod compare;
pub(crate) mod explain;
pub(crate) mod explore;
pub(crate) mod grade;
pub(crate) mod list;
pub(crate) mod matrix;
pub(crate) mod merge;
mod metrics;
pub(crate) mod mutants;
pub(crate) mod new;
pub(crate) mod reproduce;
pub(crate) mod run;
pub(crate) mod serve;
pub(crate) mod shell;
pub(crate) mod shrink;
pub(crate) mod site;
mod stream;
pub(crate) mod sweep;
pub(crate) mod test;
pub(crate) mod verify;

use std::time::Duration;

use anachron::check::{AnomalyKind, VerdictKind};
use anachron_report::jsonl;
use anachron_report::number::{count, format_elapsed, thousands};
use clap::CommandFactory;
use serde_json::json;

use crate::args::{Cli, Expected};
use crate::exit::{CliError, Exit};
use crate::output::Output;

/// Prints an introduction and some commands to try, when `anachron` is run without a command.
pub(crate) fn welcome(output: &mut Output) -> Result<Exit, CliError> {
    output.text(&crate::with_program_name(
        "\
Anachron is a deterministic simulator and linearizability checker for
distributed systems.

Get started:
  anachron run lost-acked-write-on-failover   See a failover lose a write
  anachron list                               List the built-in scenarios
  anachron check history.jsonl                Check a history from your system

Run `anachron --help` to see all commands.
",
    ))?;
    output.json_line(|| {
        let commands: Vec<String> =
            Cli::command().get_subcommands().map(|command| command.get_name().to_owned()).collect();
        jsonl::line("welcome", json!({ "version": env!("CARGO_PKG_VERSION"), "commands": commands }))
    })?;
    Ok(Exit::Success)
}

/// Formats the number of runs, their duration and their rate.
fn format_throughput(runs: u64, elapsed: Duration) -> String {
    #[allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    // The rate is only displayed.
    let rate = (runs as f64 / elapsed.as_secs_f64().max(1e-9)) as u64;
    format!("{} in {}, {} per second", count(runs, "run"), format_elapsed(elapsed), thousands(rate))
}

/// Whether a verdict matches `--expect`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ExpectationResult {
    /// The verdict is the expected one.
    Met,
    /// The verdict or the anomaly differs from the expected one.
    Unmet,
    /// The check is undecided or the anomaly is unknown, so the expectation is neither confirmed nor refuted.
    Undecided,
}

fn check_expectation(
    expected: Expected,
    verdict: VerdictKind,
    kind: Option<AnomalyKind>,
) -> ExpectationResult {
    if expected.verdict == verdict && (expected.kind.is_none() || expected.kind == kind) {
        ExpectationResult::Met
    } else if verdict == VerdictKind::Undecided {
        ExpectationResult::Undecided
    } else {
        ExpectationResult::Unmet
    }
}

/// Counts of verdicts, which determine the exit code.
#[derive(Clone, Copy, Default)]
struct VerdictCounts {
    linearizable: u64,
    violations: u64,
    undecided: u64,
    /// Histories with no successful operations, which are neither passes nor violations.
    vacuous: u64,
    /// Verdicts that contradict `--expect`.
    unexpected: u64,
    /// Results that neither confirm nor contradict `--expect`: undecided checks, and violations whose anomaly is unknown.
    unconfirmed: u64,
}

impl VerdictCounts {
    /// Compares a verdict with the expectation and counts it.
    fn record(&mut self, verdict: VerdictKind, kind: Option<AnomalyKind>, expected: Option<Expected>) {
        self.record_result(
            verdict,
            expected.map_or(ExpectationResult::Met, |expected| check_expectation(expected, verdict, kind)),
        );
    }

    /// Counts a verdict that has already been compared with the expectation.
    fn record_result(&mut self, verdict: VerdictKind, result: ExpectationResult) {
        match verdict {
            VerdictKind::Linearizable => self.linearizable += 1,
            VerdictKind::NotLinearizable => self.violations += 1,
            VerdictKind::Undecided => self.undecided += 1,
        }
        self.unexpected += u64::from(result == ExpectationResult::Unmet);
        self.unconfirmed += u64::from(result == ExpectationResult::Undecided);
    }

    /// Returns the exit code. A failure (an unmet expectation, or a violation if there is no `--expect`)
    /// takes precedence over an undecided result, which takes precedence over a history with no successful
    /// operations. An undecided verdict is a pass only with `--expect undecided`.
    fn exit_code(self, expected: Option<Expected>) -> Exit {
        let (failed, undecided) = match expected {
            Some(_) => (self.unexpected, self.unconfirmed),
            None => (self.violations, self.undecided),
        };
        if failed > 0 {
            Exit::Violation
        } else if undecided > 0 {
            Exit::Undecided
        } else if self.vacuous > 0 {
            Exit::Empty
        } else {
            Exit::Success
        }
    }
}
