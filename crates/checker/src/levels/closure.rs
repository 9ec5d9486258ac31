//! Derives the ordering constraints that a consistency level imposes on operations.
//!
//! ```text
//! c1: w(1)    c2: r→1 w(2)    c3: r→2 r→1     w(1) before w(2); c3 saw 2 first, so w(2) before w(1): a cycle
//! ```
//!
//! Starting from process order and reads-from, the closure adds the edges that every legal order must
//! contain. A cycle is a violation. The causal levels, PRAM and sequential consistency use these rules for a
//! read of the value of `w` and another write `w'` to the same object:
//! - If `w'` precedes the read, `w` must have overwritten it, so `w'` precedes `w` (Bouajjani, Enea,
//!   Guerraoui and Hamza, POPL 2017; Wei et al., TPDS 2016).
//! - If `w'` follows `w`, it also follows the read (saturation: Zennou et al., CAV 2019). This rule is needed
//!   only if the reads belong to several sessions.
//!
//! Operations are partitioned into chains (see [`process_order`](super::process_order)). The predecessors of
//! an operation therefore form a vector clock with one entry per chain, and an edge merges the clock of its
//! source into that of its target. Only the last write to the object in each chain matters to a rule. Clocks
//! only grow, so the computation terminates: typically after about n·k steps for n operations in k chains,
//! and at worst after n²·k.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};

use super::evidence::{Evidence, Link, LinkReason};
use super::registers::{Kind, Registers, Source};
use crate::budget::POLL_INTERVAL;
use crate::table::to_u32;
use crate::{Budget, Limit};

/// An outgoing edge and the reason for it. `to` is an index into [`Registers::ops`], whereas `reason` refers
/// to reads by operation ID.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Edge {
    pub(super) to: u32,
    pub(super) reason: LinkReason,
}

/// Adjacency lists, indexed by source operation.
pub(super) type Edges = Vec<Vec<Edge>>;

/// The sessions to whose operations the rules apply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RuleScope {
    /// No session. The relation is only closed transitively, and a cycle does not stop the computation.
    None,
    /// One session, for which the first rule is sufficient.
    Session(u32),
    /// All sessions, using both rules.
    All,
}

/// The reason the ordering constraints cannot be satisfied.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Contradiction {
    /// The operation precedes itself.
    Cycle(u32),
    /// The write precedes a read of the initial value.
    InitialOverwritten { write: u32, read: u32 },
}

/// The reason a closure could not be computed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ClosureError {
    Contradiction(Contradiction),
    LimitReached(Limit),
}

/// A transitively closed precedence relation over the operations.
#[derive(Clone, Debug)]
pub(super) struct Closure<'r> {
    registers: &'r Registers,
    base: &'r Edges,
    /// Whether every edge of `base` goes from an earlier call to a later one.
    base_follows_calls: bool,
    added: BTreeMap<u32, Vec<Edge>>,
    /// One vector clock per operation: the number of its predecessors in each chain.
    clocks: Vec<u32>,
    chain_count: usize,
    queue: BinaryHeap<Reverse<u32>>,
    queued: Vec<bool>,
    steps: u64,
    /// An operation on a cycle, if one has been found.
    cycle: Option<u32>,
    /// The indices and old values of the `clocks` entries that changed since [`Closure::checkpoint`].
    undo: Option<Vec<(usize, u32)>>,
}

/// Returns the process-order edges and, if `reads_from` is set, the reads-from edges.
pub(super) fn base_edges(registers: &Registers, reads_from: bool) -> Edges {
    let mut edges: Edges = vec![Vec::new(); registers.len()];
    for (index, op) in registers.ops.iter().enumerate() {
        let to = to_u32(index);
        if let Some(previous) = op.location.previous {
            edges[previous as usize].push(Edge { to, reason: LinkReason::Session });
        }
        if reads_from && let Kind::Read(Source::Write(write)) = op.kind {
            edges[write as usize].push(Edge { to, reason: LinkReason::ReadsFrom });
        }
    }
    edges
}

impl<'r> Closure<'r> {
    /// Computes the transitive closure of `base`, which may contain cycles.
    pub(super) fn new(
        registers: &'r Registers,
        base: &'r Edges,
        budget: &mut Budget<'_>,
    ) -> Result<Self, Limit> {
        let chain_count = registers.chains.len();
        // Allow for two copies, because one closure is cloned as the starting point of another.
        if chain_count.saturating_mul(registers.len()).saturating_mul(2 * size_of::<u32>()) > budget.memory {
            return Err(Limit::Memory);
        }
        let mut sources = (0_u32..).zip(base);
        let mut closure = Self {
            registers,
            base,
            base_follows_calls: sources.all(|(from, edges)| edges.iter().all(|edge| from < edge.to)),
            added: BTreeMap::new(),
            clocks: vec![0; chain_count * registers.len()],
            chain_count,
            queue: (0..to_u32(registers.len())).map(Reverse).collect(),
            queued: vec![true; registers.len()],
            steps: 0,
            cycle: None,
            undo: None,
        };
        match closure.propagate(RuleScope::None, budget) {
            Ok(()) => Ok(closure),
            Err(ClosureError::LimitReached(limit)) => Err(limit),
            Err(ClosureError::Contradiction(_)) => unreachable!("no rule applies in an empty scope"),
        }
    }

    /// Closes the relation under the rules for `scope`.
    pub(super) fn saturate(&mut self, scope: RuleScope, budget: &mut Budget<'_>) -> Result<(), ClosureError> {
        if let Some(cycle) = self.cycle {
            return Err(ClosureError::Contradiction(Contradiction::Cycle(cycle)));
        }
        for index in 0..to_u32(self.registers.len()) {
            if self.rules_apply(index, scope) {
                self.enqueue(index);
            }
        }
        self.propagate(scope, budget)
    }

    fn rules_apply(&self, index: u32, scope: RuleScope) -> bool {
        let op = self.registers.op(index);
        match scope {
            RuleScope::None => false,
            RuleScope::Session(session) => !op.is_write() && op.location.session == session,
            RuleScope::All => true,
        }
    }

    fn propagate(&mut self, scope: RuleScope, budget: &mut Budget<'_>) -> Result<(), ClosureError> {
        let base = self.base;
        while let Some(Reverse(index)) = self.queue.pop() {
            self.queued[index as usize] = false;
            self.steps += 1;
            // One step can merge as many clocks as there are chains.
            let interval = (POLL_INTERVAL / (1 + self.chain_count as u64 / 16)).max(1);
            if self.steps.is_multiple_of(interval) && budget.stopped() {
                return Err(ClosureError::LimitReached(Limit::Stopped));
            }
            for edge in &base[index as usize] {
                self.join(index, edge.to);
            }
            let added: Vec<u32> = self.added.get(&index).into_iter().flatten().map(|edge| edge.to).collect();
            for to in added {
                self.join(index, to);
            }
            if self.cycle.is_none() && self.rules_apply(index, scope) {
                match self.registers.op(index).kind {
                    Kind::Read(source) => self.apply_read_rule(index, source)?,
                    Kind::Write => self.apply_write_rule(index),
                }
            }
            if scope != RuleScope::None
                && let Some(cycle) = self.cycle
            {
                return Err(ClosureError::Contradiction(Contradiction::Cycle(cycle)));
            }
        }
        Ok(())
    }

    fn enqueue(&mut self, index: u32) {
        if !self.queued[index as usize] {
            self.queued[index as usize] = true;
            self.queue.push(Reverse(index));
        }
    }

    /// Returns the number of operations of `chain` that precede operation `index`.
    pub(super) fn prefix(&self, index: u32, chain: u32) -> u32 {
        self.clocks[index as usize * self.chain_count + chain as usize]
    }

    /// Returns the number of operations of each chain that precede operation `index`.
    pub(super) fn prefixes(&self, index: u32) -> &[u32] {
        &self.clocks[index as usize * self.chain_count..][..self.chain_count]
    }

    /// Returns whether `first` precedes `second`.
    pub(super) fn precedes(&self, first: u32, second: u32) -> bool {
        let location = self.registers.op(first).location;
        self.prefix(second, location.chain) > location.position
    }

    /// Returns an operation on a cycle, if there is one.
    pub(super) fn cycle(&self) -> Option<u32> {
        self.cycle
    }

    /// Merges `from` and its predecessors into the clock of `to`, and queues `to` if that clock changed.
    fn join(&mut self, from: u32, to: u32) {
        let (from_row, to_row) = (from as usize * self.chain_count, to as usize * self.chain_count);
        let mut changed = false;
        if from_row != to_row {
            let (low, high) = self.clocks.split_at_mut(from_row.max(to_row));
            let (source, target) = if from_row < to_row {
                (&low[from_row..][..self.chain_count], &mut high[..self.chain_count])
            } else {
                (&high[..self.chain_count], &mut low[to_row..][..self.chain_count])
            };
            for (chain, (target, &source)) in target.iter_mut().zip(source).enumerate() {
                if *target < source {
                    if let Some(undo) = &mut self.undo {
                        undo.push((to_row + chain, *target));
                    }
                    *target = source;
                    changed = true;
                }
            }
        }
        let location = self.registers.op(from).location;
        let entry = &mut self.clocks[to_row + location.chain as usize];
        if *entry <= location.position {
            if let Some(undo) = &mut self.undo {
                undo.push((to_row + location.chain as usize, *entry));
            }
            *entry = location.position + 1;
            changed = true;
        }
        if changed {
            if self.cycle.is_none() && self.precedes(to, to) {
                self.cycle = Some(to);
            }
            self.enqueue(to);
        }
    }

    /// Starts recording changes for [`rollback`](Self::rollback). The relation must have no added edges and
    /// no cycle.
    pub(super) fn checkpoint(&mut self) {
        assert!(
            self.added.is_empty() && self.cycle.is_none() && self.queue.is_empty(),
            "the closure is complete, acyclic and unmodified"
        );
        self.undo = Some(Vec::new());
    }

    /// Undoes all changes since the checkpoint.
    pub(super) fn rollback(&mut self) {
        let changes = self.undo.take().expect("a checkpoint was taken");
        for (index, old) in changes.into_iter().rev() {
            self.clocks[index] = old;
        }
        self.added.clear();
        assert!(
            self.cycle.is_none() && self.queue.is_empty(),
            "only a complete, acyclic closure is rolled back"
        );
    }

    /// Adds an edge unless the relation already implies it.
    pub(super) fn add(&mut self, from: u32, to: u32, reason: LinkReason) {
        if !self.precedes(from, to) {
            self.added.entry(from).or_default().push(Edge { to, reason });
            self.join(from, to);
        }
    }

    /// Applies the first rule: other writes to the object that precede `read` also precede the write that it
    /// observed.
    fn apply_read_rule(&mut self, read: u32, source: Source) -> Result<(), ClosureError> {
        let registers = self.registers;
        for group in &registers.writes[registers.op(read).key as usize] {
            let Some(other) = group.last_within(self.prefix(read, group.chain)) else { continue };
            match source {
                Source::Initial => {
                    let write = group.operations[0];
                    let contradiction = Contradiction::InitialOverwritten { write, read };
                    return Err(ClosureError::Contradiction(contradiction));
                }
                Source::Write(write) if write != other => {
                    self.add(other, write, LinkReason::Overwritten { read: registers.id(read) });
                }
                Source::Write(_) => {}
                Source::ThinAir => unreachable!("the caller handles thin-air reads"),
            }
        }
        Ok(())
    }

    /// Applies the second rule: reads of the values that `write` overwrote precede it.
    fn apply_write_rule(&mut self, write: u32) {
        let registers = self.registers;
        let key = registers.op(write).key as usize;
        for &read in &registers.last_initial_reads[key] {
            self.add(read, write, LinkReason::NotYet);
        }
        for group in &registers.writes[key] {
            let Some(other) = group.last_within(self.prefix(write, group.chain)) else { continue };
            // `other` can be `write` itself only if an edge added above has closed a cycle.
            if other != write {
                registers.last_reads[other as usize]
                    .iter()
                    .for_each(|&read| self.add(read, write, LinkReason::NotYet));
            }
        }
    }

    fn successors(&self, index: u32) -> impl Iterator<Item = &Edge> {
        self.base[index as usize].iter().chain(self.added.get(&index).into_iter().flatten())
    }

    /// Returns a shortest non-empty path from `from` to `target`, which must be reachable.
    pub(super) fn path(&self, from: u32, target: u32) -> Vec<Link> {
        let mut reached_by: Vec<Option<(u32, LinkReason)>> = vec![None; self.registers.len()];
        let mut queue = VecDeque::from([from]);
        while let Some(index) = queue.pop_front() {
            if index == target && reached_by[target as usize].is_some() {
                break;
            }
            for edge in self.successors(index) {
                let reached = &mut reached_by[edge.to as usize];
                if reached.is_none() {
                    *reached = Some((index, edge.reason));
                    queue.push_back(edge.to);
                }
            }
        }
        let mut links = Vec::new();
        let mut to = target;
        loop {
            let (before, reason) = reached_by[to as usize].expect("the target is reachable");
            let (from_id, to_id) = (self.registers.id(before), self.registers.id(to));
            links.push(Link { from: Some(from_id), to: Some(to_id), why: reason });
            to = before;
            if to == from {
                break;
            }
        }
        links.reverse();
        links
    }

    /// Returns the evidence for a contradiction, including the edges that imply it.
    pub(super) fn evidence(&self, contradiction: Contradiction, scope: RuleScope) -> Evidence {
        let client = match scope {
            RuleScope::Session(session) => Some(self.registers.clients[session as usize]),
            RuleScope::None | RuleScope::All => None,
        };
        match contradiction {
            Contradiction::Cycle(index) => {
                let mut links = self.path(index, index);
                // Start the cycle at the operation with the lowest ID.
                let first = (0..links.len()).min_by_key(|&position| links[position].from).unwrap_or(0);
                links.rotate_left(first);
                Evidence::Cycle { client, links }
            }
            Contradiction::InitialOverwritten { write, read } => {
                Evidence::InitialOverwritten { client, links: self.path(write, read) }
            }
        }
    }

    /// Returns each operation's rank in a topological order that prefers earlier calls. The relation must be
    /// acyclic.
    pub(super) fn ranks(&self) -> Vec<u32> {
        let follows_calls = self.base_follows_calls
            && self.added.iter().all(|(&from, edges)| edges.iter().all(|edge| from < edge.to));
        if follows_calls {
            return (0..to_u32(self.registers.len())).collect();
        }
        let mut in_degree: Vec<u32> = vec![0; self.registers.len()];
        for index in 0..to_u32(self.registers.len()) {
            for edge in self.successors(index) {
                in_degree[edge.to as usize] += 1;
            }
        }
        let to_queue_entry = |(index, _): (usize, &u32)| Reverse(to_u32(index));
        let mut queue: BinaryHeap<Reverse<u32>> =
            in_degree.iter().enumerate().filter(|(_, degree)| **degree == 0).map(to_queue_entry).collect();
        let mut ranks = vec![u32::MAX; self.registers.len()];
        let mut rank = 0;
        while let Some(Reverse(index)) = queue.pop() {
            ranks[index as usize] = rank;
            rank += 1;
            for edge in self.successors(index) {
                let degree = &mut in_degree[edge.to as usize];
                *degree -= 1;
                if *degree == 0 {
                    queue.push(Reverse(edge.to));
                }
            }
        }
        assert!(rank as usize == self.registers.len(), "an acyclic relation has a topological order");
        ranks
    }
}
