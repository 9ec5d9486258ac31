//! Directed graphs of ordering constraints: topological sorting, paths and cycles.

use std::collections::VecDeque;

use super::effort::Effort;
use super::groups::Groups;
use super::index::NONE;
use super::observed::Observed;
use crate::Limit;
use crate::table::to_u32;
use crate::transactions::level::Respects;

/// One end of an edge, as seen from the other.
#[derive(Clone, Copy, Default)]
pub(super) struct Neighbour {
    pub(super) node: u32,
    pub(super) edge: u32,
}

/// The result of a topological sort.
pub(super) enum Sorted {
    Order(Vec<u32>),
    /// The edges of a short cycle.
    Cycle(Vec<u32>),
}

/// A directed graph, stored as a list of edges. Each edge means that its source comes before its target.
#[derive(Default)]
pub(super) struct Graph {
    pub(super) node_count: u32,
    pub(super) edges: Vec<(u32, u32)>,
}

impl Graph {
    pub(super) fn new(node_count: u32) -> Self {
        Self { node_count, edges: Vec::new() }
    }

    /// Adds an auxiliary node, which lets many nodes precede many others with a linear number of edges.
    pub(super) fn add_node(&mut self) -> u32 {
        self.node_count += 1;
        self.node_count - 1
    }

    #[inline]
    pub(super) fn add(&mut self, from: u32, to: u32) {
        self.edges.push((from, to));
    }

    /// Adds the orders that `respects` requires (session, real-time), as edges from the commit of a
    /// transaction to the start of a later one. `start` and `commit` map a transaction to its nodes.
    pub(super) fn add_external_order(
        &mut self,
        observed: &Observed<'_>,
        respects: Respects,
        start: impl Fn(u32) -> u32,
        commit: impl Fn(u32) -> u32,
    ) {
        if respects >= Respects::Sessions {
            session_order(observed).for_each(|(earlier, later)| self.add(commit(earlier), start(later)));
        }
        if respects == Respects::RealTime {
            self.add_real_time_order(observed, 0..observed.len(), start, commit);
        }
    }

    /// Adds the real-time order among `members`, which must be in ascending order.
    pub(super) fn add_real_time_order(
        &mut self,
        observed: &Observed<'_>,
        members: impl Iterator<Item = u32> + Clone,
        start: impl Fn(u32) -> u32,
        commit: impl Fn(u32) -> u32,
    ) {
        let acknowledged = members.clone().filter(|&txn| observed.is_acknowledged(txn));
        let mut returns: Vec<(i64, u32)> =
            acknowledged.map(|txn| (observed.transactions[txn as usize].returned, txn)).collect();
        returns.sort_unstable();
        let mut returns = returns.into_iter().peekable();
        // Everything that has returned so far precedes this node.
        let mut barrier = NONE;
        for transaction in members.filter(|&txn| observed.took_effect(txn)) {
            let has_returned =
                |&(time, _): &(i64, u32)| time < observed.transactions[transaction as usize].call;
            if returns.peek().is_some_and(has_returned) {
                let previous = std::mem::replace(&mut barrier, self.add_node());
                if previous != NONE {
                    self.add(previous, barrier);
                }
                while let Some((_, earlier)) = returns.next_if(has_returned) {
                    self.add(commit(earlier), barrier);
                }
            }
            if barrier != NONE {
                self.add(barrier, start(transaction));
            }
        }
    }

    pub(super) fn predecessors(&self) -> Groups<Neighbour> {
        let edges = self.edges.iter().zip(0..);
        Groups::new(self.node_count as usize, edges.map(|(&(node, to), edge)| (to, Neighbour { node, edge })))
    }

    pub(super) fn successors(&self) -> Groups<Neighbour> {
        let edges = self.edges.iter().zip(0..);
        Groups::new(
            self.node_count as usize,
            edges.map(|(&(from, node), edge)| (from, Neighbour { node, edge })),
        )
    }

    /// Sorts the nodes topologically, or finds a cycle. Follows the order of `preferred`, and moves a node
    /// earlier only if it must precede a node that is listed before it.
    pub(super) fn sort(
        &self,
        predecessors: &Groups<Neighbour>,
        preferred: impl Iterator<Item = u32>,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Sorted, Limit> {
        let mut is_on_stack = vec![false; self.node_count as usize];
        let mut is_seen = vec![false; self.node_count as usize];
        let mut order = Vec::with_capacity(self.node_count as usize);
        let mut stack = Vec::new();
        for root in preferred.chain(0..self.node_count) {
            let mut next = Some(Neighbour { node: root, edge: NONE });
            loop {
                if let Some(Neighbour { node, edge }) = next {
                    if is_on_stack[node as usize] {
                        let path = stack.iter().rev().take_while(|&&(open, _, _)| open != node);
                        let cycle = path.map(|&(_, edge, _)| edge).chain([edge]).collect();
                        return Ok(Sorted::Cycle(self.shorten(predecessors, cycle, effort)));
                    }
                    if !std::mem::replace(&mut is_seen[node as usize], true) {
                        effort.poll(2 + predecessors.get(node).len())?;
                        is_on_stack[node as usize] = true;
                        stack.push((node, edge, predecessors.get(node).iter()));
                    }
                }
                let Some((node, _, remaining)) = stack.last_mut() else { break };
                next = remaining.next().copied();
                if next.is_none() {
                    is_on_stack[*node as usize] = false;
                    order.push(*node);
                    stack.pop();
                }
            }
        }
        Ok(Sorted::Order(order))
    }

    /// Returns the shortest cycle found through a sample of the edges of `cycle`, or `cycle` itself.
    fn shorten(
        &self,
        predecessors: &Groups<Neighbour>,
        mut cycle: Vec<u32>,
        effort: &mut Effort<'_, '_>,
    ) -> Vec<u32> {
        const SAMPLES: usize = 8;
        for _ in 0..2 {
            let sample: Vec<u32> = cycle.iter().copied().step_by(cycle.len().div_ceil(SAMPLES)).collect();
            for edge in sample {
                let (from, to) = self.edges[edge as usize];
                let Ok(mut path) = self.path(predecessors, to, from, NONE, effort) else { return cycle };
                path.push(edge);
                if path.len() < cycle.len() {
                    cycle = path;
                }
            }
        }
        cycle
    }

    /// Returns the edges of a shortest path that uses only edges whose index is below `limit`. The result is
    /// empty if there is no such path.
    pub(super) fn path(
        &self,
        predecessors: &Groups<Neighbour>,
        from: u32,
        to: u32,
        limit: u32,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Vec<u32>, Limit> {
        // For each node, one plus the index of its next edge towards `to`, or 0 if it has not been reached.
        let mut next_edges = vec![0_u32; self.node_count as usize];
        let mut queue = VecDeque::from([to]);
        while next_edges[from as usize] == 0 {
            let Some(node) = queue.pop_front() else { return Ok(Vec::new()) };
            effort.poll(1 + predecessors.get(node).len())?;
            for earlier in predecessors.get(node).iter().filter(|earlier| earlier.edge < limit) {
                if next_edges[earlier.node as usize] == 0 {
                    next_edges[earlier.node as usize] = earlier.edge + 1;
                    queue.push_back(earlier.node);
                }
            }
        }
        let (mut path, mut node) = (Vec::new(), from);
        while node != to {
            path.push(next_edges[node as usize] - 1);
            node = self.edges[next_edges[node as usize] as usize - 1].1;
        }
        Ok(path)
    }

    /// Returns the source and target of each of the given edges.
    pub(super) fn endpoints<'a>(&'a self, edges: &'a [u32]) -> impl Iterator<Item = u32> + 'a {
        edges.iter().flat_map(|&edge| <[u32; 2]>::from(self.edges[edge as usize]))
    }

    /// Returns the number of edges.
    pub(super) fn edge_count(&self) -> u32 {
        to_u32(self.edges.len())
    }
}

/// Returns the session-order edges as (earlier, later) pairs: each transaction that took effect follows the
/// last acknowledged transaction before it in its session.
pub(super) fn session_order<'a>(observed: &'a Observed<'_>) -> impl Iterator<Item = (u32, u32)> + 'a {
    let mut sessions = crate::table::Interner::default();
    let mut latest: Vec<u32> = Vec::new();
    (0..observed.len()).filter(|&txn| observed.took_effect(txn)).filter_map(move |transaction| {
        let session = sessions.intern(observed.transactions[transaction as usize].session) as usize;
        if session == latest.len() {
            latest.push(NONE);
        }
        let earlier = latest[session];
        if observed.is_acknowledged(transaction) {
            latest[session] = transaction;
        }
        (earlier != NONE).then_some((earlier, transaction))
    })
}
