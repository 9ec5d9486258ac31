//! Looks for a linearization of registers by applying each write only when something needs it.
//!
//! ```text
//! r x→1 y→2 returns     one move: a write of x=1, a write of y=2 that leaves x alone, and the read
//! ```
//!
//! The Wing–Gong search tries every order of concurrent writes, most of which nothing observes. Here a write that is in
//! progress when its registers are overwritten is *hidden*: it can still be applied, but need not be, because it fits
//! just before that overwrite. Other writes wait until they return or a read needs them.
//!
//! A *level* is the return of one required operation. Only the best few configurations of a level are kept. They are
//! ranked mainly by the price of the pending operations that they have used, or that upcoming reads will make them use.
//! If none gets past a level, the search goes back a little with a wider beam and other weights. If that keeps failing, it raises the
//! price of the pending writes that ran out, and starts another *pass* from the beginning.
//!
//! [`OnDemand::repair`] runs a local search instead. Both are incomplete, so they never report a violation.

mod moves;
mod problem;
mod repair;
mod stock;

use anachron_vocabulary::OperationId;

use super::SearchResult;
use super::instance::Instance;
use crate::budget::POLL_INTERVAL;
use crate::machine::Cells;
use crate::memory::bytes;
use crate::schedule::Turn;
use crate::{Budget, Limit};
use moves::{Beam, Node};
use problem::{Problem, Window};
use repair::Repair;

/// The number of steps that take about as long as one configuration of the general search.
const STEPS_PER_CONFIGURATION: u64 = 8;
/// The number of configurations by which each new level extends a slice.
const PROGRESS_ALLOWANCE: u64 = 16;
/// The number of levels between two checkpoints.
const CHECKPOINT_INTERVAL: u32 = 16;
/// The number of checkpoints that are kept.
const MAX_CHECKPOINTS: usize = 64;
/// The number of passes after which the lowest effort rises.
const PASSES_PER_EFFORT: u32 = 4;
/// The additional effort that an obstacle gets before another pass may start.
const LOCAL_EFFORT: u32 = 3;
/// The highest effort. The beam's width doubles with each unit.
const MAX_EFFORT: u32 = 9;
/// An upper estimate of the memory that checkpoints and successors take per unit of width.
const BYTES_PER_WIDTH: usize = 1 << 14;

struct Checkpoint {
    window: Window,
    nodes: Vec<Node>,
    links: usize,
    uses: usize,
}

/// A search that can be paused.
pub(crate) struct OnDemand<'a> {
    beam: Beam<'a>,
    repair: Option<Repair>,
    /// The start of the history and some recent levels, oldest first.
    checkpoints: Vec<Checkpoint>,
    pass: u32,
    /// The highest level that any pass has reached.
    furthest: u32,
    /// The number of failures since the obstacle last moved.
    failures: u32,
    /// The highest level at which this pass has failed.
    obstacle: u32,
    /// The number of steps when this pass began, and when it first failed at the obstacle.
    pass_start: u64,
    stuck_since: u64,
}

impl<'a> OnDemand<'a> {
    /// Returns `None` if there are too many registers.
    pub(crate) fn new(cells: &'a Cells, instance: &'a Instance) -> Option<Self> {
        let beam = Beam::new(Problem::new(cells, instance)?);
        Some(Self {
            beam,
            repair: None,
            checkpoints: Vec::new(),
            pass: 0,
            furthest: 0,
            failures: 0,
            obstacle: 0,
            pass_start: 0,
            stuck_since: 0,
        })
    }

    /// Continues the search until it has been stuck for `slice` configurations. Also returns the work done.
    pub(crate) fn run(&mut self, slice: u64, budget: &mut Budget<'_>) -> (Turn<SearchResult>, u64) {
        let mut pause_at = slice;
        let start = self.beam.steps;
        let mut next_poll = 0;
        loop {
            let beam = &self.beam;
            let explored = (beam.steps - start).div_ceil(STEPS_PER_CONFIGURATION);
            if beam.window.level == beam.problem.instance.len() {
                return (Turn::Decided(SearchResult::Linearizable(self.order())), explored);
            }
            if beam.window.level > self.furthest {
                self.furthest = beam.window.level;
                pause_at = pause_at.saturating_add(PROGRESS_ALLOWANCE).min(explored.saturating_add(slice));
            }
            if explored >= budget.configurations.min(pause_at) {
                return (Turn::Paused(Limit::Configurations), explored);
            }
            if explored >= next_poll {
                next_poll = explored + POLL_INTERVAL;
                if budget.stopped() {
                    return (Turn::Paused(Limit::Stopped), explored);
                }
            }
            if bytes(&beam.links) + bytes(&beam.stock.uses) + BYTES_PER_WIDTH * beam.width() > budget.memory {
                return (Turn::Paused(Limit::Memory), explored);
            }
            if beam.window.level.is_multiple_of(CHECKPOINT_INTERVAL) {
                self.save();
            }
            if !self.beam.advance() {
                self.rewind();
                if self.min_effort() > MAX_EFFORT {
                    return (Turn::Retired, explored);
                }
            }
        }
    }

    /// Continues the local search for `slice` configurations. Also returns the work done.
    pub(crate) fn repair(&mut self, slice: u64, budget: &mut Budget<'_>) -> (Turn<SearchResult>, u64) {
        let problem = &self.beam.problem;
        self.repair.get_or_insert_with(|| Repair::new(problem)).run(problem, slice, budget)
    }

    /// Returns the indices of the required operations that have resisted the local search, worst first.
    pub(crate) fn suspects(&self) -> Vec<u32> {
        self.repair.as_ref().map(Repair::suspects).unwrap_or_default()
    }

    fn min_effort(&self) -> u32 {
        self.pass.div_ceil(PASSES_PER_EFFORT)
    }

    fn save(&mut self) {
        if self.beam.window.level > self.obstacle {
            self.beam.effort = self.beam.effort.saturating_sub(1).max(self.min_effort());
            self.failures /= 2;
        }
        if self.checkpoints.len() == 2 * MAX_CHECKPOINTS {
            self.checkpoints.drain(1..MAX_CHECKPOINTS);
        }
        let Beam { window, nodes, links, stock, .. } = &self.beam;
        self.checkpoints.push(Checkpoint {
            window: window.clone(),
            nodes: nodes.clone(),
            links: links.len(),
            uses: stock.uses.len(),
        });
    }

    /// Returns to a checkpoint after a failure.
    fn rewind(&mut self) {
        let level = self.beam.window.level;
        let instance = self.beam.problem.instance;
        if level > self.obstacle {
            self.obstacle = level;
            self.stuck_since = self.beam.steps;
            self.failures /= 2;
        }
        self.failures += 1;
        self.beam.learn_from_failure();
        let extra = self.failures.div_ceil(2);
        self.beam.effort = self.min_effort() + extra;
        let mut target = level.saturating_sub(extra * (4 + instance.slots / 4));
        // Start again only once the obstacle has cost more than getting there.
        let is_costly = self.beam.steps - self.stuck_since > self.stuck_since - self.pass_start;
        if self.beam.effort > MAX_EFFORT || (is_costly && extra > LOCAL_EFFORT && self.beam.raise_prices()) {
            self.failures = 0;
            self.pass += 1;
            self.pass_start = self.beam.steps;
            self.stuck_since = self.beam.steps;
            self.obstacle = 0;
            self.beam.effort = self.min_effort();
            target = 0;
        }
        self.checkpoints.retain(|saved| saved.window.level <= target);
        let saved = self.checkpoints.pop().expect("the first checkpoint is kept");
        self.beam.stock.select(saved.nodes[0].used);
        self.beam.stock.uses.truncate(saved.uses);
        self.beam.links.truncate(saved.links);
        self.beam.window = saved.window;
        self.beam.nodes = saved.nodes;
        self.beam.weigh(self.beam.window.live);
    }

    /// Returns the best linearization of the operations that have returned before the current level.
    fn order(&self) -> Vec<OperationId> {
        let Beam { problem, links, nodes, window, .. } = &self.beam;
        let path =
            std::iter::successors(links.get(nodes[0].link as usize), |link| links.get(link.0 as usize));
        let mut updates: Vec<_> = path.map(|&(_, level, step)| (level, step)).collect();
        updates.reverse();
        problem.replay(&updates, window.level)
    }
}
