//! The arguments that a sweep file records, so that it can be resumed and its failures replayed without the original command.

use std::path::Path;
use std::sync::Arc;

use anachron_loader::{Delays, FlagList, Flags, Source, quote, split_quoted};
use anachron_report::Style;
use anachron_strategies::StrategyEntry;
use serde::{Deserialize, Serialize};

use super::drawn::DrawnRow;
use super::file::StoredSweep;
use super::fixed::FixedRow;
use super::selection::pick;
use super::{Error, RecordedModes, Results, Row, migrate};
use crate::context::Context;

/// The options that a replay may have, besides the [`Flags`] that set one field. A sweep file may be untrusted, so
/// it must not be able to suggest one that runs a program or writes a file.
const OPTIONS: [&str; 6] = ["strategy", "faults", "benchmark", "variant", "set", "inject-bug"];

/// The arguments of `run` for each row of a sweep, without shell quoting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Replay {
    /// The scenario, or the flags that build it.
    scenario: Vec<String>,
    rows: Vec<RowArguments>,
    /// The text of a scenario file, with its delays inlined. It may already have the arguments applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    text: Option<String>,
    /// The contents of the delay files that the arguments name.
    #[serde(default, skip_serializing_if = "Delays::is_empty")]
    delays: Delays,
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

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct RowArguments {
    /// The flags that build the scenario, if they are not those of the sweep.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    scenario: Option<Vec<String>>,
    options: Vec<String>,
    engine: u32,
}

impl Replay {
    /// Returns `None` if an argument cannot be recorded, such as a path that is not UTF-8.
    pub(super) fn new(source: &Source, rows: &[FixedRow]) -> Option<Self> {
        let scenario = match &source.path {
            Some(path) => vec![path_argument(path)?],
            None => unquote(&source.name)?,
        };
        let delays = rows.iter().flat_map(|row| row.source.delay_files.contents()).collect();
        let rows = rows.iter().map(|FixedRow { source: row, .. }| {
            Some(RowArguments {
                scenario: if row.name == source.name { None } else { Some(unquote(&row.name)?) },
                options: unquote(&row.options)?,
                engine: row.scenario.engine_version(),
            })
        });
        let text = source.file_document.as_ref().map(|file| file.canonical_text().replace('\r', ""));
        Some(Self { scenario, rows: rows.collect::<Option<_>>()?, text, delays })
    }

    /// Keeps the path and the text of a `saved` sweep that is resumed from that text.
    pub(super) fn keep_origin(&mut self, saved: &Self) {
        if self.text.is_none() && saved.text.is_some() {
            self.clone_from(saved);
        }
    }

    pub(super) fn keep_rows(&mut self, kept: &[usize]) {
        self.rows = pick(&self.rows, kept);
    }

    pub(super) fn delays(&self) -> &Delays {
        &self.delays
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

    /// Loads the copy of the scenario's file that the sweep file at `path` holds, without any option of the sweep.
    ///
    /// # Errors
    /// Fails if that is not a sweep file, or has no such copy.
    pub fn open_scenario_copy(path: &Path, strategies: &'static [StrategyEntry]) -> Result<Source, Error> {
        let header = StoredSweep::open(path)?.header;
        let Some(Replay { text: Some(text), delays, .. }) = header.replay else {
            let reason = "it has no copy of a scenario's file".to_owned();
            return Err(Error::Invalid { path: path.to_owned(), reason });
        };

        let mut source = Source::from_copy(path, text, &header.scenario, strategies)?;
        if !delays.is_empty() {
            source.restrict_delays(&delays);
        }
        Ok(source)
    }

    /// Checks that the seeds of the sweep can run again.
    ///
    /// # Errors
    /// Fails if this build does not have the generator that drew them.
    pub fn ensure_generator(&self) -> Result<(), Error> {
        Ok(self.header.ensure_generator()?)
    }

    /// Returns whether the sweep runs a node program or a cluster.
    pub fn has_programs(&self) -> bool {
        self.header.host.is_some()
    }
}

impl Row<'_> {
    /// Returns the scenario of the row. `swept` is that of the sweep.
    ///
    /// # Errors
    /// Fails if the row's values do not apply to it, or if this build cannot draw its runs.
    pub fn source(self, swept: &Source) -> Result<Source, Error> {
        let mut source = self.header().source_of(self.case(), swept)?;
        migrate::ensure_current_rule(&source, self.header(), self.case(), self.tally())?;
        // Any further override is the user's, and may name a file.
        source.delay_files = Arc::default();
        Ok(source)
    }

    /// Returns the version of `--chaos` with which each seed draws from the [`source`](Self::source), if it does.
    pub fn chaos_version(self) -> Option<u32> {
        self.header().chaos
    }

    /// Returns the name under which `anachron run` finds the scenario of a seed, if the row is a mode that `context` has.
    pub fn case_name(self, seed: u64, context: &Context<'_>) -> Option<String> {
        let mode = context.find_mode(self.variant())?;
        Some(
            DrawnRow::of_mode(mode, self.header().campaign.as_ref()?.settings().ok()?)
                .ok()?
                .runner
                .case(seed)
                .name(),
        )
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
        let is_allowed = |name: &str| OPTIONS.contains(&name) || Flags::path_of(name, &[]).is_some();
        if words.iter().any(|word| word.starts_with('-') && !word.strip_prefix("--").is_some_and(is_allowed))
        {
            return None;
        }
        words.extend(self.header().chaos.map(|version| format!("--chaos={version}")));
        Some(words)
    }

    /// Returns the arguments of a sweep of the row's scenario and seeds without `--chaos`, provided that they name the faults.
    pub(super) fn arguments_with_named_faults(self) -> Option<String> {
        let mut words = self.recorded_words()?;
        words.retain(|word| !word.starts_with("--chaos="));
        let variant = words.iter().position(|word| word == "--variant")?;
        words.drain(variant..variant + 2);
        if !self.header().is_unlimited() {
            let seeds = self.header().all_seeds();
            words.extend(["--seeds".to_owned(), format!("{}..{}", seeds.start, seeds.end)]);
        }
        words.iter().any(|word| word == "--faults").then(|| join(&words, Style::default()))
    }

    /// Returns the arguments of `anachron run` that replay a seed, quoted for a shell, or `None` if the sweep has not recorded them.
    pub(super) fn replay_arguments(self, seed: u64, style: Style) -> Option<String> {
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

fn path_argument(path: &Path) -> Option<String> {
    path.to_str().map(|path| if path.starts_with('-') { format!("./{path}") } else { path.to_owned() })
}

fn unquote(text: &str) -> Option<Vec<String>> {
    split_quoted(text).filter(|words| join(words, Style::default()) == text.trim_start())
}

fn join(words: &[String], style: Style) -> String {
    words.iter().map(|word| quote(word.as_ref(), style)).collect::<Vec<_>>().join(" ")
}
