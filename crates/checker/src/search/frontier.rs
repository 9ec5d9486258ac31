//! Searches one window of a stream, from the configurations at one return to those at a later one.
//!
//! A stream is unbounded, so it is searched window by window (just-in-time linearization: Lowe 2017, section
//! 5). The boundary between two windows is the *cut*. The next window needs only the *frontier*: the
//! configurations that are still possible at the cut.
//!
//! # Proof
//!
//! Some operations of a window have not returned at the cut. They may be linearized before it, but the other
//! operations that could precede their returns are not all known yet. So the reductions never prune a
//! configuration because of them (`Rules::known_until`). All other reductions consider only the operations
//! that are enabled at a return before the cut. These are all known, because any operation that has not yet
//! arrived was called after that return.

use super::breadth_first::BreadthFirst;
use super::rules::Rules;
use super::{BudgetTracker, Reductions, SliceResult};
use crate::machine::Machine;
use crate::search::instance::Instance;
use crate::{Budget, Limit};

/// A configuration at a cut.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Configuration {
    pub(crate) state: u32,
    /// The previous state if the last operation was a pending one, otherwise `ILLEGAL`.
    pub(crate) before_pending: u32,
    /// The indices of the linearized operations that return after the cut.
    pub(crate) linearized: Vec<u32>,
    /// The index of each pending class that was used, and the number of its operations that were used.
    pub(crate) used: Vec<(u32, u32)>,
}

/// The result of searching a window.
#[derive(Debug)]
pub(crate) enum WindowResult {
    /// The configurations that are still possible at the end of the window. Never empty.
    Frontier(Vec<Configuration>),
    /// No configuration remains. Holds the highest index of a required operation that the violation may
    /// involve.
    Violation(u32),
    /// The budget ran out.
    LimitReached(Limit),
}

/// Advances the configurations in `from` until the first `until` required operations are linearized.
pub(crate) fn advance(
    instance: &Instance,
    machine: &mut dyn Machine,
    from: &[Configuration],
    until: u32,
    budget: &mut Budget<'_>,
) -> WindowResult {
    let mut rules = Rules::new(instance, machine, Reductions::ALL, budget.memory);
    rules.known_until = until;
    let mut search = BreadthFirst::from_frontier(&mut rules, from, until);
    let mut tracker = BudgetTracker { budget, explored: 0, pause_at: u64::MAX, limit: None };
    let result = search.run(&mut rules, &mut tracker);
    tracker.budget.explored_in_windows += tracker.explored;
    match result {
        SliceResult::Found(_) if rules.memory.charge(search.frontier_bytes()) => {
            WindowResult::Frontier(search.take_frontier(&rules))
        }
        SliceResult::Found(_) => WindowResult::LimitReached(Limit::Memory),
        SliceResult::Exhausted => WindowResult::Violation(rules.furthest.min(until - 1)),
        SliceResult::Paused => {
            WindowResult::LimitReached(tracker.limit.expect("only a limit pauses this search"))
        }
    }
}
