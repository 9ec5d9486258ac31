//! The settings that the studies share, and the events with which they report progress.

use std::sync::atomic::AtomicBool;

use anachron_history_check::check::Limits;
use anachron_report::notice::Notice;
use anachron_strategies::{StrategyEntry, built_in_strategies};
use anachron_studies_output::Render;
use anachron_sweep::{Context, StrategyMode};

/// Runs studies. Start from [`Evaluator::default`] and assign to its fields.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Evaluator<'a> {
    /// The available strategies; see [`strategy_table`](crate::strategy_table). The default is the built-in ones.
    pub strategies: &'static [StrategyEntry],
    /// The first word of replay commands. The default is `anachron`.
    pub executable: &'a str,
    /// The time limit for checking one history, and the memory and threads for the entire study.
    pub limits: Limits,
    /// A flag that stops the study when set.
    pub interrupted: &'a AtomicBool,
    /// Receives progress and partial results, possibly on worker threads.
    pub observer: &'a (dyn Fn(Event<'_>) + Sync),
    /// The end of a command line that selects the program in `strategies`. It is empty if there is none.
    pub program_command: &'a str,
    /// The files of that program.
    pub program_files: &'a [std::path::PathBuf],
}

impl Default for Evaluator<'_> {
    fn default() -> Self {
        static NEVER_INTERRUPTED: AtomicBool = AtomicBool::new(false);
        Self {
            strategies: built_in_strategies(),
            executable: "anachron",
            limits: Limits::default(),
            interrupted: &NEVER_INTERRUPTED,
            observer: &|_| {},
            program_command: "",
            program_files: &[],
        }
    }
}

impl<'a> Evaluator<'a> {
    /// Returns the settings that a sweep needs.
    pub fn context(&self) -> Context<'a> {
        let Self { strategies, limits, interrupted, program_command, program_files, .. } = *self;
        Context { strategies, limits, interrupted, program_command, program_files }
    }

    /// Returns the mode with this name.
    pub fn find_mode(&self, name: &str) -> Option<StrategyMode> {
        self.context().find_mode(name)
    }
}

/// Progress or a partial result of a study.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Event<'a> {
    /// A task started. The fields are its name and, if known, the amount of work and its unit.
    Started(&'a str, Option<(u64, &'static str)>),
    /// One unit of work is done.
    Advanced,
    /// A run, variant or claim did not pass.
    Failed,
    /// The task's status message changed.
    Message(&'a str),
    /// The task ended.
    Finished,
    /// A result is available. Results arrive in a deterministic order.
    Result(&'a dyn Render),
    /// A warning, for example about a skipped mode or a suspicious option.
    Warning(&'a str),
    /// The same as the preceding [`Warning`](Self::Warning), with its parts.
    Notice(&'a Notice),
}
