//! Best-first search, which tries a pending operation only where the search is stuck.
//!
//! ```text
//! stuck after 500 operations:   backtrack a little, then try the latest pending operation,
//!                               then the 2 before it, then the 4 before those, ...
//! ```
//!
//! A machine without hints cannot predict which pending operations matter. Depth-first search evaluates all of them in every
//! configuration, and tries all their sequences at every dead end. But an operation that times out usually takes effect
//! soon or never. Here the pending operations of a configuration are therefore divided into *stages* of doubling size,
//! latest first, and each stage has a higher *cost* than the last. Work is ordered by the number of required operations
//! that are linearized, minus the cost. While the search makes progress, it never reaches the later stages, so the
//! number of steps is linear in the history.
//!
//! Work is only postponed and never discarded, so both verdicts are exact. Proving a violation still takes every stage
//! of every configuration: in a model about which nothing is known, any step that is skipped might explain the history.

use std::collections::BinaryHeap;

use super::rules::{Position, Rules};
use super::visited::Visited;
use super::{BudgetTracker, Forward, Move, ROOT, SliceResult, path_to};
use crate::machine::ILLEGAL;
use crate::memory::bytes;
use crate::table::to_u32;

/// The number of configurations by which each new operation in the longest linearization extends the time slice.
const PROGRESS_ALLOWANCE: u64 = 64;

/// The factor by which a time slice is shortened for a remote machine, for which breadth-first search has larger batches.
const REMOTE_DIVISOR: u64 = 8;

/// A configuration.
#[derive(Clone, Copy)]
struct Node {
    at: Position,
    /// The index in `links` of the last move, or `ROOT`.
    link: u32,
    /// The number of operations in `by_enabled_at` that have been enabled.
    admitted: u32,
    /// The start in `lists` of the enabled operations that are not linearized, and their number.
    enabled: (usize, u32),
    /// The cost of the pending operations that were used recently.
    cost: u32,
}

impl Node {
    fn linearized(&self) -> u32 {
        self.admitted - self.enabled.1
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Work {
    Move(Move),
    /// Generates the moves of the pending operations in this stage.
    Stage(u32),
}

/// Postponed work on a configuration. Among tasks with the same score, the latest runs first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Task {
    score: i64,
    serial: u64,
    node: u32,
    cost: u32,
    work: Work,
}

/// A best-first search that can be paused.
pub(super) struct BestFirst {
    tasks: BinaryHeap<Task>,
    serial: u64,
    nodes: Vec<Node>,
    lists: Vec<u32>,
    /// The search tree, as (parent link, move) pairs.
    links: Vec<(u32, Move)>,
    visited: Visited,
    /// The `enabled_at` and the pending class of each pending operation, sorted.
    pending: Vec<(u32, u32)>,
    /// The cost of one stage: how far a wrong order of concurrent operations may have to be undone.
    stage_cost: u32,
    /// Whether lookahead leaves only a few sequences of pending operations. Each sequence then costs little more than one stage.
    has_lookahead: bool,
    /// The last link of the longest partial linearization, and its number of required operations.
    longest: (u32, u32),
    /// The enabled operations of the current configuration, sorted.
    enabled: Vec<u32>,
    // Scratch buffers, reused between configurations.
    moves: Vec<Move>,
    key: Vec<u64>,
}

impl BestFirst {
    /// Creates a search. A frugal one backtracks further before it uses a pending operation, and so wastes fewer.
    pub(super) fn new(rules: &Rules<'_>, is_frugal: bool) -> Self {
        let instance = rules.instance;
        let classes = instance.pending.iter().zip(0..);
        let mut pending: Vec<(u32, u32)> = classes
            .flat_map(|(class, index)| {
                class.operations.iter().map(move |&(enabled_at, _)| (enabled_at, index))
            })
            .collect();
        pending.sort_unstable();
        let search = Self {
            tasks: BinaryHeap::new(),
            serial: 0,
            nodes: Vec::new(),
            lists: Vec::new(),
            links: Vec::new(),
            visited: Visited::new(instance.words() + 2),
            pending,
            stage_cost: instance.slots.max(4) * if is_frugal { 4 } else { 1 },
            has_lookahead: !instance.lookahead_reads.is_empty(),
            longest: (ROOT, 0),
            enabled: Vec::new(),
            moves: Vec::new(),
            key: Vec::new(),
        };
        rules.memory.charge(search.bytes());
        search
    }

    fn start(&mut self, rules: &mut Rules<'_>) {
        let at = Position::start(rules.machine);
        let mut node = Node { at, link: ROOT, admitted: 0, enabled: (0, 0), cost: 0 };
        self.admit(rules, &mut node);
        self.enter(rules, node);
    }

    fn execute(&mut self, rules: &mut Rules<'_>, task: Task) {
        let mut node = self.nodes[task.node as usize];
        self.enabled.clear();
        self.enabled.extend_from_slice(&self.lists[node.enabled.0..][..node.enabled.1 as usize]);
        match task.work {
            Work::Move(step) => {
                node.cost = task.cost;
                if self.apply(rules, &mut node, step) {
                    self.enter(rules, node);
                }
            }
            Work::Stage(stage) => {
                let end = self.enabled_pending(node.at.m) + 1 - (1 << stage);
                let start = if self.has_lookahead { 0 } else { end.saturating_sub(1 << stage) };
                if start > 0 {
                    self.push(rules, task.node, task.cost + self.stage_cost, Work::Stage(stage + 1));
                }
                let mut classes: Vec<u32> =
                    self.pending[start..end].iter().map(|&(_, class)| class).collect();
                classes.sort_unstable();
                classes.dedup();
                for class in rules.select_pending(node.at, &self.enabled, classes) {
                    self.push(rules, task.node, task.cost, Work::Move(Move::Pending(class)));
                }
            }
        }
    }

    /// Returns the number of pending operations that are enabled at `m`.
    fn enabled_pending(&self, m: u32) -> usize {
        self.pending.partition_point(|&(enabled_at, _)| enabled_at <= m)
    }

    /// Makes a legal move. Returns `false` if the memory limit is reached.
    fn apply(&mut self, rules: &mut Rules<'_>, node: &mut Node, step: Move) -> bool {
        node.at = rules.apply(node.at, step);
        if rules.memory.is_exhausted() || !rules.memory.reserve(&mut self.links, 1) {
            return false;
        }
        assert_ne!(node.at.state, ILLEGAL, "only legal moves are made");
        self.links.push((node.link, step));
        node.link = to_u32(self.links.len() - 1);
        if let Move::Required(index) = step {
            self.enabled.retain(|&other| other != index);
            self.admit(rules, node);
        }
        if node.linearized() > self.longest.1 {
            self.longest = (node.link, node.linearized());
            // Progress justifies the pending operations used. Otherwise frequent timeouts would outweigh it.
            node.cost -= node.cost.div_ceil(4 * self.stage_cost);
        }
        true
    }

    /// Enables the operations whose predecessors are all linearized, and updates `m`.
    fn admit(&mut self, rules: &Rules<'_>, node: &mut Node) {
        let instance = rules.instance;
        while let Some(&index) = instance.by_enabled_at.get(node.admitted as usize)
            && self.enabled.first().is_none_or(|&m| instance.required[index as usize].enabled_at <= m)
        {
            self.enabled.insert(self.enabled.partition_point(|&other| other < index), index);
            node.admitted += 1;
        }
        node.at.m = self.enabled.first().copied().unwrap_or(instance.len());
        node.enabled.1 = to_u32(self.enabled.len());
    }

    /// Applies forced moves, and then queues the work on the configuration unless it has been visited.
    fn enter(&mut self, rules: &mut Rules<'_>, mut node: Node) {
        loop {
            rules.prefetch(&[node.at.state], &self.enabled);
            let Some(index) = rules.forced_observer(node.at, self.enabled.iter().copied()) else { break };
            if !self.apply(rules, &mut node, Move::Required(index)) {
                return;
            }
        }
        if self.enabled.is_empty() || !self.visit(rules, node.at) {
            return;
        }
        self.moves.clear();
        let may_use_pending = rules.generate_required_moves(node.at, &self.enabled, &mut self.moves);
        if !(rules.memory.reserve(&mut self.nodes, 1)
            && rules.memory.reserve(&mut self.lists, self.enabled.len()))
        {
            return;
        }
        let index = to_u32(self.nodes.len());
        node.enabled.0 = self.lists.len();
        self.lists.extend_from_slice(&self.enabled);
        self.nodes.push(node);
        if may_use_pending && self.enabled_pending(node.at.m) > 0 {
            let is_continuation = self.has_lookahead && node.at.before_pending != ILLEGAL;
            let cost = if is_continuation { 1 } else { self.stage_cost };
            self.push(rules, index, node.cost + cost, Work::Stage(0));
        }
        while let Some(step) = self.moves.pop() {
            self.push(rules, index, node.cost, Work::Move(step));
        }
    }

    /// Marks the current configuration as visited. Returns `false` if it is dominated or the memory limit is reached.
    fn visit(&mut self, rules: &Rules<'_>, at: Position) -> bool {
        self.key.clear();
        self.key.extend([(u64::from(at.m) << 32) | u64::from(at.state), u64::from(ILLEGAL)]);
        self.key.resize(rules.instance.words() + 2, 0);
        for &index in &self.enabled {
            let slot = rules.instance.required[index as usize].slot as usize;
            self.key[2 + slot / 64] |= 1 << (slot % 64);
        }
        if at.before_pending != ILLEGAL && rules.is_visited(&self.visited, &self.key, at) {
            return false;
        }
        self.key[1] = u64::from(at.before_pending);
        rules.visit(&mut self.visited, &self.key, at)
    }

    fn push(&mut self, rules: &Rules<'_>, node: u32, cost: u32, work: Work) {
        if rules.memory.reserve(&mut self.tasks, 1) {
            let score = i64::from(self.nodes[node as usize].linearized()) - i64::from(cost);
            self.serial += 1;
            self.tasks.push(Task { score, serial: self.serial, node, cost, work });
        }
    }
}

impl Forward for BestFirst {
    fn run(&mut self, rules: &mut Rules<'_>, tracker: &mut BudgetTracker<'_, '_>) -> SliceResult {
        let slice_len = (tracker.pause_at - tracker.explored)
            / if rules.machine.is_remote() { REMOTE_DIVISOR } else { 1 };
        if self.nodes.is_empty() {
            self.start(rules);
        }
        loop {
            if tracker.is_out_of_memory(&rules.memory) {
                return SliceResult::Paused;
            }
            let linearized = self.longest.1;
            if linearized == rules.instance.len() {
                return SliceResult::Found(self.longest().0);
            }
            if self.tasks.is_empty() {
                return SliceResult::Exhausted;
            }
            if !tracker.try_charge() {
                return SliceResult::Paused;
            }
            let task = self.tasks.pop().expect("a task is queued");
            self.execute(rules, task);
            let allowance = u64::from(self.longest.1 - linearized) * PROGRESS_ALLOWANCE;
            tracker.pause_at =
                tracker.pause_at.saturating_add(allowance).min(tracker.explored.saturating_add(slice_len));
        }
    }

    fn longest(&mut self) -> (Vec<Move>, u32) {
        (path_to(&self.links, self.longest.0), self.longest.1)
    }

    fn bytes(&self) -> usize {
        let tree = bytes(&self.nodes) + bytes(&self.lists) + bytes(&self.links);
        self.visited.bytes() + tree + bytes(&self.tasks) + bytes(&self.pending)
    }
}
