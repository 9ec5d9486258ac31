//! Verifies the catalogue, and runs campaigns, explorations, the matrix and the injected bugs.
//!
//! The module `anachron::studies` has its public names, and an example. `anachron-studies-output` defines and renders the results.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | The settings that the studies share | `evaluator.rs` |
//! | Verifying scenarios against their expectations | `catalogue.rs` |
//! | Their claims and their baseline | `catalogue/claims.rs`, `catalogue/baseline.rs` |
//! | Campaigns | `campaign.rs` |
//! | Model checking | `explore.rs` |
//! | Measuring guarantees, which passes or fails no run | `matrix.rs` |
//! | Injected bugs | `mutants.rs` |
//! | The output of `list` | `list.rs` |

mod campaign;
mod catalogue;
mod evaluator;
mod explore;
pub mod list;
mod matrix;
mod mutants;

use std::sync::atomic::Ordering;

pub use anachron_experiment::assess::{Expectation, Severity};
pub use anachron_experiment::campaign::{Coverage, Generator};
pub use anachron_experiment::explore::{Clocks as ClockModel, Settings as ExploreSettings};
pub use anachron_experiment::find_anomaly;
pub use anachron_experiment::matrix::SEEDS as MATRIX_SEEDS;
pub use anachron_experiment::mutants::Mutant;
use anachron_loader as scenarios;
use anachron_loader::{Source, did_you_mean};
use anachron_report::notice::Notice;
pub use anachron_report::notice::markdown;
use anachron_report::{Style, text};
use anachron_strategies::{StrategyEntry, built_in_strategies, modes_in};
pub use anachron_studies_output::campaign::CampaignResults;
pub use anachron_studies_output::catalogue::UnmetExpectation;
pub use anachron_studies_output::explore::Exploration;
pub use anachron_studies_output::matrix::{Matrix, ScenarioOutcomes};
pub use anachron_studies_output::mutants::MutantResult;
pub use anachron_studies_output::{Render, Status};
pub use anachron_sweep::{StrategyMode, is_custom};
use anachron_vocabulary::Diagnostic;
pub use campaign::CampaignOptions;
pub use catalogue::{Baseline, CatalogueResults, OwnRuns, Selection};
pub use evaluator::{Evaluator, Event};
pub use mutants::{MutantBudget, mutants_markdown};

/// An error that prevents a study from producing a result.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[allow(missing_docs)] // the messages document the fields
pub enum Error {
    /// A custom strategy or mode has a name that is already in use. `kind` is `strategy` or `mode`.
    #[error("{}", self.diagnostic())]
    DuplicateName { kind: &'static str, name: &'static str },
    /// No mode has this name.
    #[error("{}", self.diagnostic())]
    UnknownMode { name: String, hints: Vec<String> },
    /// No strategy has this name.
    #[error("{}", self.diagnostic())]
    UnknownStrategy { name: String, available: Vec<&'static str> },
    /// None of the selected modes has an injectable bug with this name.
    #[error("{}", self.diagnostic())]
    UnknownBug { name: String, available: Vec<&'static str> },
    /// The name is neither an injectable bug nor a strategy that has one.
    #[error("{}", self.diagnostic())]
    UnknownMutant { name: String, available: Vec<&'static str> },
    /// The study cannot run this mode, for example because the strategy rejects its cluster size.
    #[error("cannot test mode `{mode}`: {reason}")]
    UnsupportedMode { mode: &'static str, reason: String },
    /// The scenario cannot be model-checked.
    #[error("{scenario}: {reason}")]
    NotExplorable { scenario: String, reason: String },
    /// A replica panicked, so the mode's guarantees cannot be determined.
    #[error("mode `{mode}`: {details}")]
    Panicked { mode: &'static str, details: String },
    /// Two runs of a custom strategy with the same seed differ.
    #[error("mode `{mode}`: {details}")]
    Nondeterministic { mode: &'static str, details: String },
    /// A scenario is invalid.
    #[error(transparent)]
    Scenario(#[from] scenarios::Error),
    /// The file for a campaign's results cannot be used.
    #[error(transparent)]
    Sweep(Box<anachron_sweep::Error>),
}

impl Error {
    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::DuplicateName { kind, name } => Diagnostic::new(format!("duplicate {kind} name `{name}`"))
                .with_hint(format!(
                    "rename the custom {kind}; it must differ from all others, including built-in ones"
                )),
            Self::UnknownMode { name, hints } => {
                Diagnostic::new(format!("unknown mode `{}`", escape(name))).with_hints(hints.clone())
            }
            Self::UnknownStrategy { name, available } => {
                Diagnostic::new(format!("strategy `{}` not found", escape(name)))
                    .with_hints(did_you_mean(name, available))
            }
            Self::UnknownBug { name, available } => Diagnostic::new(format!(
                "none of the selected modes has an injectable bug named `{}`",
                escape(name)
            ))
            .with_hints(did_you_mean(name, available)),
            Self::UnknownMutant { name, available } => {
                Diagnostic::new(format!("unknown bug or strategy `{}`", escape(name)))
                    .with_hints(did_you_mean(name, available))
            }
            Self::Scenario(error) => error.diagnostic(),
            Self::Sweep(error) => error.diagnostic(),
            _ => self.to_string().into(),
        }
    }
}

fn escape(input: &str) -> String {
    text::sanitize(input, Style::default())
}

/// Returns the built-in strategies followed by `custom`.
///
/// # Errors
/// Returns [`Error::DuplicateName`] if two strategies or two modes have the same name. A strategy without modes has one mode,
/// which is named after it.
pub fn strategy_table(custom: &[StrategyEntry]) -> Result<Vec<StrategyEntry>, Error> {
    let table = [built_in_strategies(), custom].concat();
    // Scenario files use the name `program` for an external node program.
    let strategies: Vec<&str> = table.iter().map(|entry| entry.name).chain(["program"]).collect();
    let modes: Vec<&str> = modes_in(&table).map(|(_, mode)| mode.name).collect();
    for (kind, names) in [("strategy", strategies), ("mode", modes)] {
        if let Some(index) = (0..names.len()).find(|&index| names[..index].contains(&names[index])) {
            return Err(Error::DuplicateName { kind, name: names[index] });
        }
    }
    Ok(table)
}

impl Evaluator<'_> {
    /// Returns every mode of every strategy.
    pub fn modes(&self) -> Vec<StrategyMode> {
        modes_in(self.strategies).collect()
    }

    /// Returns the modes with the given names, without duplicates.
    ///
    /// # Errors
    /// Returns [`Error::UnknownMode`] for the first name that is not a mode.
    pub fn modes_named(&self, names: &[impl AsRef<std::ffi::OsStr>]) -> Result<Vec<StrategyMode>, Error> {
        let mut modes: Vec<StrategyMode> = Vec::new();
        for name in names {
            let name = name.as_ref().to_string_lossy();
            let found = self.find_mode(&name).ok_or_else(|| self.unknown_mode(&name))?;
            if modes.iter().all(|(_, mode)| mode.name != name) {
                modes.push(found);
            }
        }
        Ok(modes)
    }

    fn unknown_mode(&self, name: &str) -> Error {
        let names = |table| modes_in(table).map(|(_, mode)| mode.name).collect::<Vec<_>>();
        let hints = match self.strategies.iter().find(|entry| entry.name == name) {
            Some(entry) => {
                let modes = names(std::slice::from_ref(entry)).join(", ");
                vec![
                    format!("`{name}` is a strategy; choose from its modes: {modes}"),
                    "or add `--chaos` to a campaign, which draws its options".to_owned(),
                ]
            }
            None => Vec::from_iter(did_you_mean(name, &names(self.strategies))),
        };
        Error::UnknownMode { name: name.to_owned(), hints }
    }

    /// Loads a scenario whose replay commands use this evaluator's executable.
    fn load(&self, name: impl AsRef<std::ffi::OsStr>) -> Result<Source, Error> {
        let mut source = Source::load_with(name, self.strategies)?;
        self.executable.clone_into(&mut source.executable);
        Ok(source)
    }

    fn emit(&self, event: Event<'_>) {
        (self.observer)(event);
    }

    /// Reports a notice that is known before the result.
    fn notify(&self, notice: &Notice) {
        self.emit(Event::Warning(&notice.lines()));
        self.emit(Event::Notice(notice));
    }

    /// Runs `work` between an [`Event::Started`] and an [`Event::Finished`].
    fn task<T>(&self, name: &str, total: Option<(u64, &'static str)>, work: impl FnOnce() -> T) -> T {
        self.emit(Event::Started(name, total));
        let result = work();
        self.emit(Event::Finished);
        result
    }

    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }
}
