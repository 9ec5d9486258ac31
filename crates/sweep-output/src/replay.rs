//! The arguments that a sweep file records, so that it can be resumed and its failures replayed without the original command.

use std::path::Path;

use anachron_files::shell::quote;
use anachron_report::Style;
use anachron_scenario::{Delays, FlagList, path_of_flag};
use serde::{Deserialize, Serialize};

use super::file::StoredSweep;
use super::header::Header;
use super::selection::pick;
use super::{Error, RecordedModes, Results, Row};

/// The last version of `--chaos` whose commands named their version.
const LAST_NUMBERED_CHAOS: u32 = 3;

/// The options that a replay may have, besides the flags that set one field. A sweep file may be untrusted, so
/// it must not be able to suggest one that runs a program or writes a file.
const OPTIONS: [&str; 6] = ["strategy", "faults", "benchmark", "variant", "set", "inject-bug"];

/// The arguments of `run` for each row of a sweep, without shell quoting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[allow(missing_docs)] // the names document the fields
pub struct Replay {
    /// The scenario, or the flags that build it.
    pub scenario: Vec<String>,
    pub rows: Vec<RowArguments>,
    /// The text of a scenario file, with its delays inlined. It may already have the arguments applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// The contents of the delay files that the arguments name.
    #[serde(default, skip_serializing_if = "Delays::is_empty")]
    pub delays: Delays,
}

/// What a sweep file records of the command that created it.
pub enum Recorded<'a> {
    /// A sweep of a scenario or of flags.
    Scenario {
        /// The arguments of `run` for the first row.
        arguments: Vec<String>,
        /// The number of `--set` options, at the end, that belong to that row rather than to the scenario.
        row_changes: usize,
        /// The text of the scenario, if it came from a file.
        text: Option<&'a str>,
        /// The contents of the delay files that the arguments name.
        delays: &'a Delays,
        /// The flags that have several values, of which the arguments have one each.
        flag_lists: &'a [FlagList],
    },
    /// A campaign of modes, whose names are those of the variants.
    Modes(&'a RecordedModes),
    /// The file records no arguments, as after `test` and `cluster`.
    Unknown,
}

/// The arguments of one row.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[allow(missing_docs)] // the names document the fields
pub struct RowArguments {
    /// The flags that build the scenario, if they are not those of the sweep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scenario: Option<Vec<String>>,
    pub options: Vec<String>,
    pub engine: u32,
}

impl Replay {
    /// Keeps the path and the text of a `saved` sweep that is resumed from that text.
    pub fn keep_origin(&mut self, saved: &Self) {
        if self.text.is_none() && saved.text.is_some() {
            self.clone_from(saved);
        }
    }

    pub(super) fn keep_rows(&mut self, kept: &[usize]) {
        self.rows = pick(&self.rows, kept);
    }

    /// Returns the contents of the delay files that the arguments name.
    pub fn delays(&self) -> &Delays {
        &self.delays
    }
}

impl Header {
    /// Returns the flags of a chaos sweep that has no other settings. They identify its runs, whereas its hashes also cover the
    /// defaults of flags, which the seeds replace.
    pub fn flags_of_drawn_runs(&self) -> Option<&[String]> {
        let Replay { scenario, rows, .. } = self.replay.as_ref()?;
        // A scenario that is not built from flags has only its path or ID here.
        let is_from_flags = scenario.len() > 1;
        let has_changes = rows.iter().any(|row| row.options.iter().any(|word| word == "--set"));
        (self.chaos.is_some() && self.program.is_none() && is_from_flags && !has_changes).then_some(scenario)
    }
}

impl Results {
    /// Reads the description of the sweep in a file, without its results. Returns `None` if the file is missing or empty.
    ///
    /// # Errors
    /// Fails if it is not a sweep file.
    pub fn open_header(path: &Path) -> Result<Option<Self>, Error> {
        StoredSweep::read(path)?.map(|stored| Self::new(stored.header, None)).transpose()
    }

    /// Returns what is recorded of the command. That never includes a node program, because the file may be untrusted.
    pub fn recorded(&self) -> Recorded<'_> {
        if let Some(settings) = &self.header.campaign {
            return Recorded::Modes(settings);
        }
        let row = self.rows().next().expect("a sweep has a row");
        let Some((replay, arguments)) = self.header.replay.as_ref().zip(row.recorded_words()) else {
            return Recorded::Unknown;
        };
        let flag_lists = &self.header.flag_lists;
        let varied = row.parameters().len().saturating_sub(flag_lists.len());
        Recorded::Scenario {
            arguments,
            row_changes: varied + usize::from(row.case().extra_nodes.is_some()),
            text: replay.text.as_deref(),
            delays: &replay.delays,
            flag_lists,
        }
    }

    /// Returns the scenario's ID, followed by the flags that build or change it in every row. It tells two sweeps apart in CI.
    pub(super) fn name_with_flags(&self) -> String {
        let mut words = vec![self.scenario().to_owned()];
        if let Some(Replay { scenario, rows, .. }) = &self.header.replay {
            // A scenario that is not built from flags has only its path or ID here.
            if scenario.len() > 1 {
                words.extend_from_slice(scenario);
            }
            // The name of each row has the value of a flag with several.
            for list in &self.header.flag_lists {
                let flag = format!("--{}", list.flag);
                if let Some(index) = words.iter().position(|word| *word == flag) {
                    words.drain(index..words.len().min(index + 2));
                }
            }
            let mut common = rows.first().map_or(&[][..], |row| &row.options);
            for row in rows {
                let shared =
                    common.iter().zip(&row.options).take_while(|(left, right)| left == right).count();
                common = &common[..shared];
            }
            // The rows may differ in the value of the last common flag.
            let dangling = usize::from(common.last() == Some(&"--set".to_owned()));
            words.extend_from_slice(&common[..common.len() - dangling]);
        }
        words.extend(self.header.chaos.map(|_| "--chaos".to_owned()));
        words.join(" ")
    }

    /// Sets the path of the scenario's file in replay commands, unless flags have built the scenario.
    pub fn set_scenario_path(&mut self, path: &Path) {
        let Some(replay) = &mut self.header.replay else { return };
        if let ([scenario], Some(path)) = (&mut replay.scenario[..], path_argument(path)) {
            let old = std::mem::replace(scenario, path.clone());
            self.header.rename_scenario_in_notes(&old, &path);
        }
    }

    /// Returns whether the sweep runs a node program or a cluster.
    pub fn has_programs(&self) -> bool {
        self.header.host.is_some()
    }
}

impl Row<'_> {
    /// Returns the version of `--chaos` with which each seed draws from the row's scenario, if it does.
    pub fn chaos_version(self) -> Option<u32> {
        self.header().chaos
    }

    /// Returns the seed of the run that the row's replay command shows, if it has one.
    pub fn example_seed(self) -> Option<u64> {
        let broken = self.causes().first().map(|&(.., seed)| seed);
        broken.or_else(|| self.tally().examples.into_iter().flatten().next().map(|(seed, _)| seed))
    }

    /// Returns the arguments of `anachron run` that select the row.
    fn recorded_words(self) -> Option<Vec<String>> {
        let replay = self.header().replay.as_ref()?;
        let RowArguments { scenario, options, .. } = replay.rows.get(self.index)?;
        let scenario = scenario.as_ref().unwrap_or(&replay.scenario);
        let mut words =
            [&scenario[..], &["--variant".to_owned(), self.variant().to_owned()], options].concat();
        let is_allowed = |name: &str| OPTIONS.contains(&name) || path_of_flag(name).is_some();
        if words.iter().any(|word| word.starts_with('-') && !word.strip_prefix("--").is_some_and(is_allowed))
        {
            return None;
        }
        words.extend(self.header().chaos.map(|version| match version {
            ..=LAST_NUMBERED_CHAOS => format!("--chaos={version}"),
            _ => "--chaos".to_owned(),
        }));
        Some(words)
    }

    /// Returns the scenario that a seed has drawn as JSON, if it was the first to fail in its way.
    pub fn kept_scenario(self, seed: u64) -> Option<String> {
        self.tally().scenarios.get(&seed).cloned()
    }

    /// Returns the arguments of `anachron run` that replay a seed, quoted for a shell, or `None` if the sweep has not recorded them.
    #[doc(hidden)] // only for `anachron-sweep`
    pub fn replay_arguments(self, seed: u64, style: Style) -> Option<String> {
        let words = self.recorded_words()?;
        let engine = self.header().replay.as_ref()?.rows.get(self.index)?.engine;
        let example = self.tally().examples.into_iter().flatten().find(|(other, _)| *other == seed);
        let expected =
            example.map(|(_, fingerprint)| format!(" --expect-run {fingerprint}")).unwrap_or_default();
        let program =
            if self.header().program.is_some() { "  # append the sweep's --bin and arguments" } else { "" };
        Some(format!("{} --seed {seed} --engine {engine}{expected}{program}", join(&words, style)))
    }
}

/// Returns a path as an argument that is not taken for an option, if it is UTF-8.
pub fn path_argument(path: &Path) -> Option<String> {
    path.to_str().map(|path| if path.starts_with('-') { format!("./{path}") } else { path.to_owned() })
}

/// Joins the words of a command, quoted for a shell.
pub fn join(words: &[String], style: Style) -> String {
    words.iter().map(|word| quote(word.as_ref(), style)).collect::<Vec<_>>().join(" ")
}
