//! Checks that the documented commands of [`RELEASES`] still work, and that the files which they saved still open.
//!
//! `tests/data/release-302b72062/README.md` describes the data. Its pages have the conventions of the manual, except that a
//! command is followed by what the release did:
//!
//! ```text
//! $ anachron run scenarios/shrunk.json --output jsonl
//! {"kind":"run","verdict":"not-linearizable","fingerprint":"0e0ee812571478e303ba5464febfbb2c"}
//! [exit 1]
//! ```
//!
//! The output must have these records in this order, but may have further records and fields. The commands in an `sh` block are
//! slow or need other programs, so they are only parsed. Nothing rewrites these pages: list an intended difference in [`Release::breaks`].

use std::fs;
use std::path::{Path, PathBuf};

use anachron::Scenario;
use serde_json::Value as Json;

use super::{Session, copy_directory, files_below, root};
use crate::harness::{TestCommand, TestDir};

/// The exit code of a command that the argument parser rejects.
const INVALID_INPUT: i32 = 2;

/// An intended change of an exit code.
struct Break {
    /// Text that the command contains.
    command: &'static str,
    /// The exit codes that it may have instead of the recorded one.
    exit_codes: &'static [i32],
    /// Words of its upgrade step in `CHANGELOG.md`.
    upgrade_step: &'static str,
}

/// A release whose data is in `tests/data/`.
struct Release {
    commit: &'static str,
    /// The intended changes since this release.
    breaks: &'static [Break],
    /// Whether some of its confidence intervals were too narrow. Intervals are not stored, so they may have become wider.
    has_narrow_intervals: bool,
}

/// The only release whose `documented/` is complete. That of an earlier one has what differs from this.
const LATEST: Release = Release { commit: "302b72062", breaks: &[], has_narrow_intervals: false };

const EARLIER: Release = Release {
    commit: "2eaee26b",
    breaks: &[
        Break { command: "anachron merge ", exit_codes: &[1, 3, 5, 6], upgrade_step: "`merge` exits" },
        Break {
            command: "explore leader-death-under-raft --variant without-sessions",
            exit_codes: &[1],
            upgrade_step: "`explore` fails if the scenario's own run does",
        },
        // The tutorial shrinks a seed of chaos that now passes, and then uses the file.
        Break { command: " small.json", exit_codes: &[2, 5], upgrade_step: "their seeds draw other runs" },
    ],
    has_narrow_intervals: true,
};

const RELEASES: [Release; 2] = [EARLIER, LATEST];

/// A command, and what the release did for it.
struct Recording<'a> {
    command: &'a str,
    records: Vec<Json>,
    exit_code: i32,
}

/// Returns the lines of a page's code blocks in one language.
fn code_lines<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    let fence = format!("```{language}\n");
    let blocks = page.split(&fence).skip(1);
    blocks.flat_map(|block| block.lines().take_while(|line| *line != "```")).collect()
}

fn recordings(page: &str) -> Vec<Recording<'_>> {
    let lines = code_lines(page, "console");
    let mut recordings = Vec::new();
    for lines in lines.split_inclusive(|line| line.starts_with("[exit ")) {
        let [command, records @ .., exit] = lines else { panic!("no command before {lines:?}") };
        recordings.push(Recording {
            command,
            records: records.iter().map(|line| serde_json::from_str(line).expect("a JSON record")).collect(),
            exit_code: exit.trim_matches(|c: char| !c.is_ascii_digit()).parse().expect("an exit code"),
        });
    }
    recordings
}

/// Returns whether a field is an end of a confidence interval that has moved outwards.
fn is_wider(name: &str, current: &Json, recorded: &Json) -> bool {
    match (name, current.as_f64().zip(recorded.as_f64())) {
        ("low" | "rate_low", Some((current, recorded))) => current < recorded,
        ("high" | "rate_high", Some((current, recorded))) => current > recorded,
        _ => false,
    }
}

impl Release {
    /// Returns the path of a part of the release's data, relative to the repository root.
    fn path(&self, part: &str) -> PathBuf {
        format!("crates/cli/tests/data/release-{}/{part}", self.commit).into()
    }

    /// Returns the path and the text of each file with this extension below a directory of the release's data.
    fn read_files(&self, directory: &str, extension: &str) -> Vec<(PathBuf, String)> {
        let mut paths = files_below(self.path(directory));
        paths.retain(|path| path.extension().is_some_and(|other| other == extension));
        paths.sort();
        paths
            .into_iter()
            .map(|path| (path.clone(), fs::read_to_string(root().join(path)).expect("a file")))
            .collect()
    }

    /// Returns whether `current` has every value of `recorded`. An object may have gained fields.
    fn has_values_of(&self, current: &Json, recorded: &Json) -> bool {
        match (current, recorded) {
            (Json::Object(current), Json::Object(recorded)) => recorded.iter().all(|(name, recorded)| {
                current.get(name).is_some_and(|current| {
                    self.has_values_of(current, recorded)
                        || self.has_narrow_intervals && is_wider(name, current, recorded)
                })
            }),
            (Json::Array(current), Json::Array(recorded)) => {
                current.len() == recorded.len()
                    && current
                        .iter()
                        .zip(recorded)
                        .all(|(current, recorded)| self.has_values_of(current, recorded))
            }
            _ => current == recorded,
        }
    }

    /// Returns whether a command's new exit code is an intended break that has its upgrade step.
    fn is_announced(&self, command: &str, exit_code: i32) -> bool {
        let changelog = fs::read_to_string(root().join("CHANGELOG.md")).expect("the changelog");
        self.breaks.iter().any(|intended| {
            command.contains(intended.command)
                && intended.exit_codes.contains(&exit_code)
                && changelog.contains(intended.upgrade_step)
        })
    }

    /// Runs the commands of a page in a merged copy of some directories, and describes each difference.
    fn differences(&self, directories: &[PathBuf], path: &Path, page: &str) -> Vec<String> {
        let temp_dir = TestDir::new();
        for directory in directories {
            copy_directory(&root().join(directory), temp_dir.path());
        }
        let mut session = Session::in_directory(temp_dir, path, page);

        let mut differences = Vec::new();
        for Recording { command, records, exit_code } in recordings(page) {
            let Some(output) = session.run(command) else { continue };
            let mut report =
                |problem| differences.push(format!("{}: {command}\n{problem}\n{output}", path.display()));

            let code = session.last_exit_code;
            if code != exit_code && !self.is_announced(command, code) {
                report(format!("exits with {code} instead of {exit_code}, without an upgrade step"));
            }
            let mut current = output.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok());
            if let Some(lost) =
                records.iter().find(|record| !current.any(|other| self.has_values_of(&other, record)))
            {
                report(format!("no longer prints {lost}"));
            }
        }
        differences
    }

    /// Runs the documented commands of the pages whose text is selected, and returns their number.
    #[track_caller]
    fn assert_exit_codes_are_kept(&self, is_selected: fn(&str) -> bool) -> usize {
        let directories = [LATEST.path("documented"), self.path("documented")];
        let mut count = 0;
        let mut found = Vec::new();
        for (path, page) in self.read_files("documented", "md") {
            if page.contains("```console") && is_selected(&page) {
                count += recordings(&page).len();
                found.extend(self.differences(&directories, &path, &page));
            }
        }
        assert_none(&found);
        count
    }

    /// Opens stored files with the commands of a page in `results/`.
    #[track_caller]
    fn assert_results_are_kept(&self, name: &str) {
        let path = self.path("results").join(name);
        let page = fs::read_to_string(root().join(&path)).expect("a page of results");
        let has_records = |recording: &Recording<'_>| !recording.records.is_empty();
        assert!(recordings(&page).iter().any(has_records), "{} has no results", path.display());
        assert_none(&self.differences(&[self.path("stored")], &path, &page));
    }
}

#[track_caller]
fn assert_none(differences: &[String]) {
    assert!(
        differences.is_empty(),
        "fix these, or add them to the release's `breaks`:\n\n{}",
        differences.join("\n\n")
    );
}

fn runs_node_programs(page: &str) -> bool {
    page.contains("--bin python3")
}

#[test]
fn documented_commands_for_node_programs_keep_their_exit_codes() {
    let count = LATEST.assert_exit_codes_are_kept(runs_node_programs);
    assert!(count > 5, "only {count} commands were found");
}

#[test]
fn commands_that_only_an_earlier_release_documented_keep_their_exit_codes() {
    let count = EARLIER.assert_exit_codes_are_kept(|_| true);
    assert!(count > 10, "only {count} commands were found");
}

#[test]
fn documented_commands_are_accepted() {
    let mut definitions = anachron_cli::definitions();
    let mut count = 0;
    let mut rejected = Vec::new();
    for release in RELEASES {
        for (path, page) in release.read_files("documented", "md") {
            for command in code_lines(&page, "sh") {
                let Some(arguments) = command.strip_prefix("anachron ") else { continue };
                let process = TestCommand::parse(&root(), arguments).into_command();
                let words = std::iter::once(process.get_program()).chain(process.get_args());
                if let Err(error) = definitions.try_get_matches_from_mut(words)
                    && error.use_stderr()
                    && !release.is_announced(command, INVALID_INPUT)
                {
                    rejected.push(format!("{}: {command}\n{error}", path.display()));
                }
                count += 1;
            }
        }
    }
    assert_none(&rejected);
    assert!(count > 150, "only {count} commands were found");
}

/// Returns the flags that a command accepts, with their aliases.
fn flags_of(definitions: &clap::Command, name: &str) -> Vec<String> {
    let mut flags = Vec::new();
    for argument in definitions.find_subcommand(name).into_iter().flat_map(clap::Command::get_arguments) {
        let long = argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
        flags.extend(long.map(|long| format!("--{long}")));
        let short =
            argument.get_short().into_iter().chain(argument.get_all_short_aliases().unwrap_or_default());
        flags.extend(short.map(|short| format!("-{short}")));
    }
    flags
}

#[test]
fn flags_in_the_help_still_exist() {
    let mut definitions = anachron_cli::definitions();
    // This gives each command the global flags.
    definitions.build();

    let mut count = 0;
    let mut missing = Vec::new();
    for release in RELEASES {
        let list =
            fs::read_to_string(root().join(release.path("documented/flags.txt"))).expect("the list of flags");
        for line in list.lines() {
            let (name, flags) = line.split_once(' ').expect("a command and its flags");
            let known = flags_of(&definitions, name);
            let unknown = flags.split(' ').filter(|flag| !known.iter().any(|other| other == flag));
            let commands = unknown.map(|flag| format!("anachron {name} {flag}"));
            missing.extend(commands.filter(|command| !release.is_announced(command, INVALID_INPUT)));
            count += 1;
        }
    }
    assert_none(&missing);
    assert!(count > 25, "the lists are incomplete");
}

#[track_caller]
fn assert_results_are_kept(name: &str) {
    for release in RELEASES {
        release.assert_results_are_kept(name);
    }
}

#[test]
fn stored_scenarios_keep_their_runs() {
    assert_results_are_kept("scenarios.md");
}

#[test]
fn stored_histories_mappings_and_certificates_keep_their_verdicts() {
    assert_results_are_kept("histories.md");
}

#[test]
fn stored_sweeps_keep_their_totals() {
    assert_results_are_kept("sweeps.md");
}

#[test]
fn stored_baseline_still_passes() {
    assert_results_are_kept("baseline.md");
}

#[test]
fn stored_artefact_is_reproduced() {
    assert_results_are_kept("artefact.md");
}

/// An output replaces only a file that it recognizes as Anachron's, by a ledger, a checksum or a mark. Earlier releases wrote none.
#[test]
fn stored_outputs_can_be_replaced() {
    LATEST.assert_results_are_kept("outputs.md");
}

/// Returns the strings, numbers and booleans in a document, whatever their fields are called.
fn leaves(json: &Json) -> Vec<&Json> {
    match json {
        Json::Object(fields) => fields.values().flat_map(leaves).collect(),
        Json::Array(items) => items.iter().flat_map(leaves).collect(),
        leaf => vec![leaf],
    }
}

/// A fingerprint does not cover texts, expectations or checks.
#[test]
fn stored_scenarios_lose_no_value_when_saved_again() {
    let mut files = RELEASES.map(|release| release.read_files("stored/scenarios", "json")).concat();
    // Only the writer of scenarios is sure to omit defaults, and to spell each value as it will again.
    files.retain(|(_, text)| text.contains("\"checks\""));
    assert!(files.len() >= 12, "only {} scenarios were found", files.len());

    for (path, text) in files {
        let scenario = Scenario::parse(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let [stored, saved]: [Json; 2] = [text, scenario.to_json().expect("the scenario can be saved")]
            .map(|text| serde_json::from_str(&text).expect("JSON"));
        let mut remaining = leaves(&saved);
        for leaf in leaves(&stored) {
            let position = remaining.iter().position(|other| *other == leaf);
            remaining.swap_remove(position.unwrap_or_else(|| panic!("{} has lost {leaf}", path.display())));
        }
    }
}

#[test]
fn another_exit_code_or_value_is_a_difference() {
    let count = |verdict: &str, exit_code: i32| {
        let page = format!(
            "```console\n$ anachron check inputs/commands.jsonl --output jsonl\n\
             {{\"kind\":\"verdict\",\"verdict\":\"{verdict}\"}}\n[exit {exit_code}]\n```\n"
        );
        LATEST.differences(&[LATEST.path("stored")], Path::new("page.md"), &page).len()
    };
    assert_eq!(count("not-linearizable", 1), 0);
    assert_eq!(count("not-linearizable", 0), 1);
    assert_eq!(count("linearizable", 1), 1);
}

mod slow {
    use super::*;

    #[test]
    fn stored_models_suites_and_clusters_keep_their_results() {
        assert_results_are_kept("programs.md");
    }

    #[test]
    fn documented_commands_keep_their_exit_codes() {
        let count = LATEST.assert_exit_codes_are_kept(|page| !runs_node_programs(page));
        assert!(count > 100, "only {count} commands were found");
    }
}
