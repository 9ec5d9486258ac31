//! Resource limits and cancellation for a check.
//!
//! ```
//! use anachron_checker::Budget;
//!
//! let mut interrupted = || false;
//! let budget = Budget::with_stop(&mut interrupted).configurations(1_000_000);
//! ```
//!
//! Checking linearizability is NP-complete (Gibbons and Korach 1997), so the caller must be able to bound a
//! search. This crate has no clock and no threads: time limits and interrupts reach it through the callback.

use std::fmt;

/// The limit that ended a search.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Limit {
    /// The limit on the number of configurations (search states) to explore.
    Configurations,
    /// The limit on the memory that stores explored configurations.
    Memory,
    /// The callback requested a stop, because of a time limit or an interrupt.
    Stopped,
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Configurations => "the state limit",
            Self::Memory => "the memory limit",
            Self::Stopped => "the time limit",
        })
    }
}

/// The number of configurations (search states) between two polls of the callback.
pub(crate) const POLL_INTERVAL: u64 = 1024;

/// The resource limits of one check.
pub struct Budget<'a> {
    /// The maximum number of configurations to explore.
    pub configurations: u64,
    /// The maximum size of the search's tables, in bytes.
    pub memory: usize,
    /// Whether to minimize counterexamples. If false, a counterexample only lists the operations that
    /// revealed the violation.
    pub(crate) minimize: bool,
    /// The maximum size of a counterexample that is minimized one operation at a time.
    pub(crate) max_minimized_size: usize,
    /// The number of configurations that the searches of stream windows have explored.
    pub(crate) explored_in_windows: u64,
    /// Whether counting anomalies is limited only by this budget.
    pub(crate) is_exhaustive: bool,
    stop: Option<&'a mut dyn FnMut() -> bool>,
}

impl Default for Budget<'_> {
    /// No limit on configurations, 4 GiB of memory, and no callback.
    fn default() -> Self {
        Self {
            configurations: u64::MAX,
            memory: u32::MAX as usize,
            minimize: true,
            max_minimized_size: usize::MAX,
            explored_in_windows: 0,
            is_exhaustive: false,
            stop: None,
        }
    }
}

impl fmt::Debug for Budget<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Budget")
            .field("configurations", &self.configurations)
            .field("memory", &self.memory)
            .finish_non_exhaustive()
    }
}

impl<'a> Budget<'a> {
    /// Creates a default budget with a callback that stops the check by returning `true`.
    ///
    /// The callback is polled about once per thousand configurations, and between the steps of minimization
    /// and explanation.
    pub fn with_stop(stop: &'a mut dyn FnMut() -> bool) -> Self {
        Self { stop: Some(stop), ..Self::default() }
    }

    /// Sets the maximum number of configurations to explore.
    #[must_use]
    pub fn configurations(mut self, configurations: u64) -> Self {
        self.configurations = configurations;
        self
    }

    /// Sets the memory limit in bytes.
    #[must_use]
    pub fn memory(mut self, bytes: usize) -> Self {
        self.memory = bytes;
        self
    }

    /// Sets whether [`extent_within`](crate::extent_within) counts until this budget is used up. By default, it also gives up
    /// once a count has become expensive. An exhaustive count can take exponential time, so it needs a callback or a limit.
    pub fn set_exhaustive(&mut self, is_exhaustive: bool) {
        self.is_exhaustive = is_exhaustive;
    }

    /// Runs `work` with a different limit on configurations.
    pub(crate) fn limited<T>(&mut self, configurations: u64, work: impl FnOnce(&mut Self) -> T) -> T {
        let limit = std::mem::replace(&mut self.configurations, configurations);
        let result = work(self);
        self.configurations = limit;
        result
    }

    /// Polls the callback and returns whether it requests a stop.
    pub(crate) fn stopped(&mut self) -> bool {
        self.stop.as_mut().is_some_and(|stop| stop())
    }

    /// Returns an error if the callback asks to stop.
    pub(crate) fn poll(&mut self) -> Result<(), Limit> {
        if self.stopped() { Err(Limit::Stopped) } else { Ok(()) }
    }

    /// Polls the callback once per [`POLL_INTERVAL`] iterations of a loop whose steps are cheap.
    pub(crate) fn poll_at(&mut self, step: usize) -> Result<(), Limit> {
        if (step as u64 + 1).is_multiple_of(POLL_INTERVAL) { self.poll() } else { Ok(()) }
    }
}
