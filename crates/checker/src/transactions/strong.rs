//! Decides prefix consistency, (parallel) snapshot isolation and serializability, which are NP-complete.
//!
//! Each of these levels requires a total order of events. Under serializability and parallel snapshot
//! isolation, a transaction is one event. Under snapshot isolation and prefix consistency, it has two: its
//! start, at which it reads, and its commit, at which it writes (Biswas and Enea, OOPSLA 2019).
//!
//! Cobra, Viper and PolySI encode all constraints on that order up front, which is quadratic in the writes of
//! a key. This module starts from the order that the timestamps suggest and replays it. Only a constraint
//! that the replay violates becomes a clause for the [`solver`], which reorders the nearby events. If the
//! replay stalls, [`relax`] holds it to real-time order wherever the history allows. If that fails too, as it may
//! when timestamps are missing or misleading, [`prune`] derives edges that every valid order contains, and the
//! replay starts over.

mod order;
mod prune;
mod relax;
mod replay;
mod solver;

use super::CheckResult;
use super::effort::Effort;
use super::graph::{Graph, Neighbour, Sorted};
use super::groups::Groups;
use super::index::NONE;
use super::level::{Axioms, Definition};
use super::observed::{INITIAL, Observed, sorted_unique};
use crate::Limit;
use crate::table::to_u32;
use replay::{Replay, ReplayResult};

/// The work per transaction, read and version that a replay may take before the constraints are pruned.
const REPLAY_EFFORT: u64 = 30;

pub(super) fn check(
    observed: &Observed<'_>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Result<CheckResult, Limit> {
    let mut events = Events::new(observed, level);
    let return_time = |transaction: u32| observed.transactions[transaction as usize].returned;
    let allowance = REPLAY_EFFORT * observed.size() as u64 + 10_000;
    match effort.within(allowance, |effort| events.solve(return_time, effort)) {
        Err(Limit::Configurations) => {}
        result => return result,
    }
    if let Some(result) = relax::check(observed, level, allowance, effort)? {
        return Ok(result);
    }
    match events.prune(effort)? {
        Some(ranks) => events.solve(|transaction| ranks[transaction as usize], effort),
        None => events.solve(return_time, effort),
    }
}

/// The events of a history, and the edges that every valid order of them contains.
struct Events<'a, 'h> {
    observed: &'a Observed<'h>,
    axioms: Axioms,
    /// The number of events per transaction: 2 if start and commit are separate, otherwise 1.
    stride: u32,
    graph: Graph,
    /// The index of the first edge that pruning derived.
    first_derived_edge: u32,
    /// For each derived edge, the ends of the path of earlier edges that implies it.
    premises: Vec<(u32, u32)>,
}

impl<'a, 'h> Events<'a, 'h> {
    fn new(observed: &'a Observed<'h>, level: Definition) -> Self {
        let stride = if matches!(level.axioms, Axioms::Prefix | Axioms::Snapshot) { 2 } else { 1 };
        let mut graph = Graph::new(observed.len() * stride);
        graph.add_external_order(observed, level.respects, |txn| txn * stride, |txn| (txn + 1) * stride - 1);
        let mut events = Self {
            observed,
            axioms: level.axioms,
            stride,
            graph,
            first_derived_edge: 0,
            premises: Vec::new(),
        };
        if stride == 2 {
            (0..observed.len()).for_each(|txn| events.graph.add(events.start(txn), events.commit(txn)));
        }
        for read in &observed.reads {
            if let Some(source) = observed.writer(read.version) {
                events.graph.add(events.commit(source), events.start(read.transaction));
            }
        }
        events.add_known_version_orders();
        events.first_derived_edge = events.graph.edge_count();
        events
    }

    #[inline]
    fn start(&self, transaction: u32) -> u32 {
        transaction * self.stride
    }

    #[inline]
    fn commit(&self, transaction: u32) -> u32 {
        (transaction + 1) * self.stride - 1
    }

    /// Returns the transaction of an event, or `None` for an auxiliary node.
    #[inline]
    fn transaction(&self, node: u32) -> Option<u32> {
        Some(node >> (self.stride - 1)).filter(|&transaction| transaction < self.observed.len())
    }

    /// Returns the event of `writer` that must follow the commit of the previous writer of the same key.
    fn overwrite_event(&self, writer: u32) -> u32 {
        if self.axioms == Axioms::Snapshot { self.start(writer) } else { self.commit(writer) }
    }

    /// Groups the readers by version. The readers of a key's initial version are in group
    /// `versions.len() + key`.
    fn readers(&self) -> Groups<u32> {
        let (observed, version_count) = (self.observed, to_u32(self.observed.versions.len()));
        let readers = observed.reads.iter().map(|read| {
            (if read.version == INITIAL { version_count + read.key } else { read.version }, read.transaction)
        });
        Groups::new(observed.versions.len() + observed.keys.len(), readers)
    }

    /// Adds the write-write and read-write dependencies of the versions whose successors are known.
    fn add_known_version_orders(&mut self) {
        let observed = self.observed;
        let (readers, unordered) = (self.readers(), observed.unordered_versions());
        let writer = |version: &u32| observed.version(*version).transaction;
        let mut writers = Vec::new();
        for (order, key) in observed.list_orders.iter().zip(0..) {
            let mut previous = to_u32(observed.versions.len()) + key;
            for next in order.chunks(1).chain([unordered.get(key)]) {
                writers.clear();
                writers.extend(next.iter().map(writer));
                if let Some(earlier) = observed.versions.get(previous as usize) {
                    for &later in &writers {
                        self.graph.add(self.commit(earlier.transaction), self.overwrite_event(later));
                    }
                }
                self.add_antidependencies(readers.get(previous), &writers);
                previous = next.first().copied().unwrap_or(NONE);
            }
        }
        // A transaction that reads a register and then writes it overwrites the version that it read.
        for (version, number) in observed.versions.iter().zip(0..) {
            if readers.get(number).len() > 1 && !observed.is_list(version.key) {
                writers.clear();
                writers.extend(
                    readers
                        .get(number)
                        .iter()
                        .filter(|&&txn| observed.version_of(txn, version.key).is_some()),
                );
                writers.dedup();
                self.add_antidependencies(readers.get(number), &writers);
            }
        }
    }

    /// Orders the start of every reader before the commit of every other transaction in `writers`. Both
    /// slices must be sorted. Does nothing under parallel snapshot isolation.
    fn add_antidependencies(&mut self, readers: &[u32], writers: &[u32]) {
        if self.axioms == Axioms::ParallelSnapshot || readers.is_empty() || writers.is_empty() {
            return;
        }
        // With one event per transaction, a reader that is also a writer would precede itself through an
        // auxiliary node, so it serves as the intermediate node (`hub`) instead.
        let reader_and_writer =
            readers.iter().copied().find(|txn| self.stride == 1 && writers.binary_search(txn).is_ok());
        let hub = match (reader_and_writer, writers) {
            (Some(transaction), _) | (None, &[transaction]) => self.commit(transaction),
            _ => self.graph.add_node(),
        };
        for &reader in readers {
            if self.start(reader) != hub {
                self.graph.add(self.start(reader), hub);
            }
        }
        for &writer in writers {
            if self.commit(writer) != hub {
                self.graph.add(hub, self.commit(writer));
            }
        }
    }

    /// Searches for a valid order, starting from the one that sorts commits by `estimate`.
    fn solve(
        &self,
        estimate: impl Fn(u32) -> i64,
        effort: &mut Effort<'_, '_>,
    ) -> Result<CheckResult, Limit> {
        let mut commits: Vec<(i64, u32)> =
            (0..self.observed.len()).map(|txn| (estimate(txn), self.commit(txn))).collect();
        commits.sort_unstable();
        let predecessors = self.graph.predecessors();
        let sorted = self.graph.sort(&predecessors, commits.iter().map(|&(_, node)| node), effort);
        let (nodes, edges) = match sorted? {
            Sorted::Cycle(edges) => (Vec::new(), edges),
            Sorted::Order(order) => {
                let order = self.hoist_reads(&predecessors, order);
                match Replay::new(self, &predecessors, order).run(effort)? {
                    ReplayResult::Valid(order) => return Ok(CheckResult::Holds(order)),
                    ReplayResult::Impossible { nodes, edges } => (nodes, edges),
                }
            }
        };
        Ok(CheckResult::Violated(self.suspects(&predecessors, nodes, edges, effort)))
    }

    /// Moves each event that writes nothing as early as its dependencies allow, so that the versions that it
    /// read are least likely to have been overwritten.
    fn hoist_reads(&self, predecessors: &Groups<Neighbour>, mut order: Vec<u32>) -> Vec<u32> {
        let observed = self.observed;
        // For each node, the position of the last writing commit that it must follow, or its own position if
        // it is such a commit.
        let mut anchors = vec![0_u32; order.len()];
        let mut last_commits = vec![0; observed.keys.len()];
        for (&node, position) in order.iter().zip(1..) {
            let transaction = self.transaction(node);
            let versions = transaction.map_or(0..0, |txn| observed.versions_of(txn));
            let keys = versions.clone().map(|version| observed.version(version).key as usize);
            anchors[node as usize] =
                if !versions.is_empty() && transaction.map(|txn| self.commit(txn)) == Some(node) {
                    keys.for_each(|key| last_commits[key] = position);
                    position
                } else {
                    let overwritten =
                        keys.filter(|_| self.axioms == Axioms::Snapshot).map(|key| last_commits[key]);
                    let earlier = predecessors.get(node).iter().map(|earlier| anchors[earlier.node as usize]);
                    earlier.chain(overwritten).max().unwrap_or(0)
                };
        }
        anachron_sorted::by_cached_key(&mut order, |&node| anchors[node as usize]);
        order
    }

    /// Returns the transactions that the given nodes and edges involve, including the premises of derived
    /// edges.
    fn suspects(
        &self,
        predecessors: &Groups<Neighbour>,
        mut nodes: Vec<u32>,
        mut edges: Vec<u32>,
        effort: &mut Effort<'_, '_>,
    ) -> Vec<u32> {
        let mut is_explained = vec![false; self.premises.len()];
        while let Some(edge) = edges.pop() {
            nodes.extend(self.graph.endpoints(&[edge]));
            if let Some(derived) = edge.checked_sub(self.first_derived_edge)
                && !std::mem::replace(&mut is_explained[derived as usize], true)
            {
                let (from, to) = self.premises[derived as usize];
                edges.extend(self.graph.path(predecessors, from, to, edge, effort).unwrap_or_default());
            }
        }
        sorted_unique(nodes.into_iter().filter_map(|node| self.transaction(node)))
    }
}
