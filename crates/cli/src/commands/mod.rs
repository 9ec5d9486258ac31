//! The commands, and the formatting that they share.

#[cfg(feature = "artefacts")]
pub(crate) mod artefact;
pub(crate) mod campaign;
pub(crate) mod catalogue;
pub(crate) mod check;
#[cfg(feature = "clusters")]
pub(crate) mod cluster;
pub(crate) mod compare;
pub(crate) mod explain;
pub(crate) mod explore;
#[cfg(feature = "programs")]
pub(crate) mod grade;
pub(crate) mod list;
pub(crate) mod matrix;
pub(crate) mod merge;
mod metrics;
pub(crate) mod mutants;
pub(crate) mod new;
#[cfg(feature = "artefacts")]
pub(crate) mod reproduce;
pub(crate) mod run;
#[cfg(feature = "programs")]
pub(crate) mod serve;
#[cfg(feature = "shell")]
pub(crate) mod shell;
pub(crate) mod shrink;
#[cfg(feature = "site")]
pub(crate) mod site;
mod stream;
pub(crate) mod sweep;
#[cfg(feature = "programs")]
pub(crate) mod test;
pub(crate) mod verify;

use std::time::Duration;

use anachron_report::jsonl;
use anachron_report::notice::{Account, Failure, Level, Notice, Subject};
use anachron_report::number::{count, format_elapsed, thousands};
use clap::CommandFactory;
use serde_json::json;

use crate::args::Cli;
use crate::exit::{CliError, Exit};
use crate::output::Output;

/// Prints an introduction and some commands to try, when `anachron` is run without a command.
pub(crate) fn welcome(output: &mut Output) -> Result<Exit, CliError> {
    output.text(&crate::with_program_name(
        "\
Anachron is a deterministic simulator and linearizability checker for
distributed systems.

Get started:
  anachron run lecture-7-failover             See a failover lose a write
  anachron sweep --strategy lamport,raft      Compare strategies under faults
  anachron list                               List the built-in scenarios
  anachron list course                        List the course's scenarios
  anachron site course                        Build the course as a website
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

/// Adds the notices of the one run that `test` or `cluster` reports. If a search has found the run, its totals already have the
/// warnings of all runs, and decide about `--strict`.
fn add_run(seed: u64, mut notices: Vec<Notice>, is_strict: bool, output: &mut Output) {
    let is_searched = !output.account().subjects.is_empty();
    notices.retain(|notice| !is_searched || notice.level != Level::Warning);
    let strict = if is_searched { output.account().strict } else { is_strict.then_some(Failure::Empty) };

    let name = format!("seed {seed}");
    let mut account = Account::of(&name, Subject::new(&name, "", notices));
    account.strict = strict;
    output.add(account);
}

/// Formats the number of runs, their duration and their rate.
fn format_throughput(runs: u64, elapsed: Duration) -> String {
    #[allow(clippy::cast_precision_loss, clippy::cast_possible_truncation, clippy::cast_sign_loss)]
    // The rate is only displayed.
    let rate = (runs as f64 / elapsed.as_secs_f64().max(1e-9)) as u64;
    format!("{} in {}, {} per second", count(runs, "run"), format_elapsed(elapsed), thousands(rate))
}
