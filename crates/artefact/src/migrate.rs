//! Reads the commands, checksums and data of an artefact from an earlier release.
//!
//! A stored command gets the arguments that select the defaults of its release. If it needs a generator or a flag that has been
//! removed, it is not run.

use std::hash::Hasher as _;
use std::path::Path;

use anachron_loader as scenarios;
use anachron_loader::MissingGenerator;
use anachron_sweep as sweeps;
use anachron_sweep::Results;
use anachron_trace::FingerprintHasher;
use serde_json::Value as Json;

use super::command::{Command, split_words};
use super::{Error, Executable};

/// The first text format in which campaigns do not use the `classic` generator by default.
const SWARM: u32 = 5;
/// The first text format in which a comparison keeps the routing and the operator commands of its scenario.
const FAITHFUL_COMPARISON: u32 = 7;
/// The first text format in which shrinking keeps the cause of a violation.
const SAME_CAUSE: u32 = 9;
/// The first text format in which `--chaos` means version 2.
const CHAOS_2: u32 = 10;
/// The first text format in which `--chaos` means version 3.
const CHAOS_3: u32 = 12;
/// The first text format in which an artefact has the summaries of its sweeps as JSON.
const SUMMARIES: u32 = 14;
/// The first text format in which `--seeds N` is always a count, and the exit code of `merge` is that of the search.
const COUNTED_SEEDS: u32 = 15;
/// The first text format in which campaigns use `--chaos` by default.
const ONE_SEARCH: u32 = 16;

const REWRITE_SCENARIO: &str = "`compare --rewrite-scenario`";

/// The command of a figure.
pub(super) enum StoredCommand {
    Runnable(Command),
    /// It needs what this noun phrase describes, which has been removed.
    Needs(String),
}

/// Parses the command of an artefact with this text format, so that it does what it did in its release.
pub(super) fn read_command(
    line: &str,
    text_format: u32,
    executable: &Executable,
) -> Result<StoredCommand, String> {
    if let Some(missing) = split_words(line)?.iter().find_map(|word| removed_argument(word, text_format)) {
        return Ok(StoredCommand::Needs(missing));
    }
    let mut command = Command::parse(line, executable)?;
    let approved = &command.approved;
    if approved.subcommand == "compare" && text_format < FAITHFUL_COMPARISON {
        return Ok(StoredCommand::Needs(REWRITE_SCENARIO.to_owned()));
    }
    // A name with an extension or a directory is that of a file.
    let mut cases = approved.scenarios.iter().filter(|name| !name.contains(['.', '/']));
    if let Some(missing) = cases.find_map(|name| MissingGenerator::of_case(name)) {
        return Ok(StoredCommand::Needs(missing.description().to_owned()));
    }

    let defaults: &[&str] = match &*approved.subcommand {
        "campaign" | "mutants" if text_format < SWARM && !approved.has("--generator") => {
            &["--generator", "classic"]
        }
        "campaign" | "mutants" if text_format < ONE_SEARCH && !approved.has("--generator") => {
            &["--generator", "full"]
        }
        "shrink" if text_format < SAME_CAUSE => &["--any-cause"],
        _ => &[],
    };
    command.keeps_summaries = text_format >= SUMMARIES;
    if text_format < COUNTED_SEEDS {
        command.has_recorded_code = approved.subcommand != "merge" || approved.has("--strict");
        select_single_seed(&mut command);
    }
    let end = command.end_of_options();
    command.arguments.splice(end..end, defaults.iter().map(|&word| word.to_owned()));
    Ok(StoredCommand::Runnable(command))
}

/// Describes what an argument selects, if that has been removed.
fn removed_argument(word: &str, text_format: u32) -> Option<String> {
    let version = match word {
        "--rewrite-scenario" => return Some(REWRITE_SCENARIO.to_owned()),
        "--chaos" if text_format < CHAOS_2 => "1",
        "--chaos" if text_format < CHAOS_3 => "2",
        "--chaos" | "--chaos=3" if text_format < ONE_SEARCH => {
            return Some(MissingGenerator::earlier_chaos().description().to_owned());
        }
        _ => word.strip_prefix("--chaos=")?,
    };
    MissingGenerator::of_case(&format!("chaos{version}")).map(|missing| missing.description().to_owned())
}

/// Rewrites `--seeds N` to `--seed N` in the commands in which it selected one seed.
fn select_single_seed(command: &mut Command) {
    let selected_one = match &*command.approved.subcommand {
        "sweep" => command.approved.has("SCENARIO"),
        subcommand => ["campaign", "compare"].contains(&subcommand),
    };
    if !selected_one {
        return;
    }
    for index in 0..command.end_of_options() {
        let Some(rest) = command.arguments[index].strip_prefix("--seeds") else { continue };
        let value = rest.strip_prefix('=').or(command.arguments.get(index + 1).map(String::as_str));
        if value.is_some_and(|value| !value.contains("..")) {
            command.arguments[index] = format!("--seed{rest}");
        }
    }
}

/// Describes the missing generator of a sweep file under `root`, if a command would replay a run of that file.
pub(super) fn missing_generator_of_input(command: &Command, root: &Path) -> Result<Option<String>, Error> {
    if !["run", "shrink"].contains(&&*command.approved.subcommand) {
        return Ok(None);
    }
    let inputs = command.inputs(root)?;
    let mut files = inputs.iter().filter_map(|name| Results::open_header(&root.join(name)).ok().flatten());
    Ok(files.find_map(|file| match sweeps::ensure_generator(&file) {
        Err(sweeps::Error::Scenario(scenarios::Error::Generator(missing))) => {
            Some(missing.description().to_owned())
        }
        _ => None,
    }))
}

/// Returns whether `bytes` matches one of the 128-bit checksums that the first artefacts have.
pub(super) fn matches_short_checksum(recorded: &str, bytes: &[u8]) -> bool {
    if recorded.len() != 32 {
        return false;
    }
    let mut hasher = FingerprintHasher::default();
    hasher.write(bytes);
    hasher.fingerprint().to_string() == recorded
}

/// Removes the fields that cannot be compared if the recorded scenario is a case whose ID implied its checks. Such a case did not
/// always record its failure either.
pub(super) fn omit_implied_checks(recorded: &mut Json, reproduced: &mut Json) {
    if recorded["checks"]["against"].is_null() && !reproduced["checks"]["against"].is_null() {
        for field in ["id", "checks", "known_failures"] {
            recorded[field] = Json::Null;
            reproduced[field] = Json::Null;
        }
    }
}

/// Returns whether a column or field of an estimate is an end of its confidence interval. Releases compute those differently
/// from the same runs.
pub(super) fn is_interval_bound(name: &str) -> bool {
    matches!(name.rsplit('_').next(), Some("low" | "high"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ParsedCommand;

    /// Returns the arguments with which a stored command runs, or what it needs.
    fn read(arguments: &str, text_format: u32) -> String {
        let executable =
            Executable::new("anachron".into(), |words| Ok(ParsedCommand::new(&words[1], Vec::new())));
        match read_command(&format!("anachron {arguments}"), text_format, &executable).unwrap() {
            StoredCommand::Runnable(command) => command.arguments.join(" "),
            StoredCommand::Needs(missing) => missing,
        }
    }

    #[test]
    fn a_command_keeps_its_meaning_or_is_not_run() {
        for (arguments, text_format, expected) in [
            ("sweep --chaos", 9, "the generator `--chaos=1`"),
            ("sweep --chaos", 11, "the generator `--chaos=2`"),
            ("sweep --chaos=2", 14, "the generator `--chaos=2`"),
            ("sweep --chaos", 12, "the earlier generator of `--chaos=3`"),
            ("sweep --chaos=3", 16, "sweep --chaos=3"),
            ("campaign abd", 15, "campaign abd --generator full"),
            ("compare", 6, REWRITE_SCENARIO),
            ("compare --rewrite-scenario", 14, REWRITE_SCENARIO),
            ("compare --seeds 2", 7, "compare --seed 2"),
            ("campaign", 4, "campaign --generator classic"),
            ("shrink", 8, "shrink --any-cause"),
        ] {
            assert_eq!(read(arguments, text_format), expected, "{arguments} in format {text_format}");
        }
    }
}
