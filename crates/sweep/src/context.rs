//! What a sweep needs from its caller in order to run the modes that a file names.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use anachron_history_check::check::Limits;
use anachron_strategies::{Mode, StrategyEntry, is_built_in, modes_in};

/// A mode, which is a named configuration of a strategy, together with that strategy.
pub type StrategyMode = (&'static StrategyEntry, &'static Mode);

/// The strategies and the resources that are available to a sweep.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// The available strategies.
    pub strategies: &'static [StrategyEntry],
    /// The time limit for checking one history, and the memory and threads for the entire sweep.
    pub limits: Limits,
    /// A flag that stops the sweep when set.
    pub interrupted: &'a AtomicBool,
    /// The end of a command line that selects the program in `strategies`. It is empty if there is none.
    pub program_command: &'a str,
    /// The files of that program.
    pub program_files: &'a [PathBuf],
}

impl Context<'_> {
    /// Returns the mode with this name.
    pub fn find_mode(&self, name: &str) -> Option<StrategyMode> {
        modes_in(self.strategies).find(|(_, mode)| mode.name == name)
    }
}

/// Returns whether an entry of a table of strategies is a custom strategy.
pub fn is_custom(entry: &StrategyEntry) -> bool {
    !is_built_in(entry.name)
}
