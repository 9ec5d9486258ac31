//! The arguments that a sweep file records, so that its failures can be replayed without the original command.

use std::path::Path;

use anachron_experiment::Experiment;
use anachron_report::Style;
use serde::{Deserialize, Serialize};

use super::Row;
use crate::scenarios::{Flags, Source, quote, split_quoted};

/// The options that a replay may have, besides the [`Flags`] that set one field. A sweep file may be untrusted, so
/// it must not be able to suggest one that runs a program or writes a file.
const OPTIONS: [&str; 5] = ["strategy", "faults", "variant", "set", "inject-bug"];

/// The arguments of `run` for each row of a sweep, without shell quoting.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Replay {
    /// The scenario, or the flags that build it.
    scenario: Vec<String>,
    rows: Vec<RowArguments>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct RowArguments {
    options: Vec<String>,
    engine: u32,
}

impl Replay {
    /// Returns `None` if an argument cannot be recorded, such as a path that is not UTF-8.
    pub(super) fn new(source: &Source, rows: &[(Source, Experiment)]) -> Option<Self> {
        let scenario = match &source.path {
            Some(path) => vec![path_argument(path)?],
            None => unquote(&source.name)?,
        };
        let rows = rows.iter().map(|(row, _)| {
            Some(RowArguments { options: unquote(&row.options)?, engine: row.scenario.engine_version() })
        });
        Some(Self { scenario, rows: rows.collect::<Option<_>>()? })
    }

    /// Replaces the scenario by a file, unless flags have built it.
    pub(super) fn relocate(&mut self, path: &Path) {
        if let ([scenario], Some(path)) = (&mut self.scenario[..], path_argument(path)) {
            *scenario = path;
        }
    }
}

impl Row<'_> {
    /// Returns the arguments of `anachron run` that replay a seed, quoted for a shell, or `None` if the sweep has not recorded them.
    #[doc(hidden)]
    pub fn replay_arguments(self, seed: u64, style: Style) -> Option<String> {
        let replay = self.header().replay.as_ref()?;
        let RowArguments { options, engine } = replay.rows.get(self.index)?;
        let mut words =
            [&replay.scenario[..], &["--variant".to_owned(), self.variant().to_owned()], options].concat();
        let is_allowed = |name: &str| OPTIONS.contains(&name) || Flags::path_of(name, &[]).is_some();
        if words.iter().any(|word| word.starts_with('-') && !word.strip_prefix("--").is_some_and(is_allowed))
        {
            return None;
        }
        words.extend(self.header().chaos.map(|version| format!("--chaos={version}")));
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
