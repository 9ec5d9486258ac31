//! A topological order that is maintained while edges are added and removed.

use std::collections::VecDeque;

use crate::Limit;
use crate::table::to_u32;
use crate::transactions::effort::Effort;
use crate::transactions::graph::{Graph, Neighbour};
use crate::transactions::groups::Groups;
use crate::transactions::index::NONE;

const FORWARD: usize = 0;
const BACKWARD: usize = 1;

/// A removable edge, linked into the adjacency lists of both of its ends.
struct RemovableEdge {
    /// The neighbour in each direction: the target, then the source.
    ends: [u32; 2],
    next: [u32; 2],
}

/// The existing path with which a new edge would form a cycle.
pub(super) struct Cycle {
    /// Indices into the stack of removable edges.
    pub(super) removable: Vec<u32>,
    /// Edges of the underlying graph.
    pub(super) fixed: Vec<u32>,
}

/// A topological order of a graph and a stack of removable edges.
pub(super) struct Order<'g> {
    graph: &'g Graph,
    predecessors: &'g Groups<Neighbour>,
    /// The successors of each node. Built on first use, because many replays add no edge.
    successors: Option<Groups<Neighbour>>,
    removable: Vec<RemovableEdge>,
    /// For each node and direction, its latest removable edge.
    heads: Vec<[u32; 2]>,
    nodes: Vec<u32>,
    positions: Vec<u32>,
    /// The length of the prefix that has not changed since [`Self::take_stable_prefix`].
    stable_len: usize,
    /// For each direction and node, the edge by which the current search reached it. Removable edges are
    /// numbered after the fixed ones.
    reached_by: [Vec<u32>; 2],
}

impl<'g> Order<'g> {
    pub(super) fn new(graph: &'g Graph, predecessors: &'g Groups<Neighbour>, nodes: Vec<u32>) -> Self {
        let mut positions = vec![0; nodes.len()];
        nodes.iter().zip(0..).for_each(|(&node, position)| positions[node as usize] = position);
        Self {
            graph,
            predecessors,
            successors: None,
            removable: Vec::new(),
            heads: vec![[NONE; 2]; nodes.len()],
            stable_len: nodes.len(),
            reached_by: [vec![NONE; nodes.len()], vec![NONE; nodes.len()]],
            nodes,
            positions,
        }
    }

    pub(super) fn nodes(&self) -> &[u32] {
        &self.nodes
    }

    #[inline]
    pub(super) fn position(&self, node: u32) -> u32 {
        self.positions[node as usize]
    }

    /// Returns how many leading nodes have kept their positions since the last call.
    pub(super) fn take_stable_prefix(&mut self) -> usize {
        std::mem::replace(&mut self.stable_len, self.nodes.len())
    }

    /// Returns the number of removable edges.
    pub(super) fn removable_count(&self) -> usize {
        self.removable.len()
    }

    /// Removes all but the first `length` removable edges. The order stays valid and does not change.
    pub(super) fn truncate(&mut self, length: usize) {
        for RemovableEdge { ends: [to, from], next } in
            self.removable.drain(length.min(self.removable.len())..).rev()
        {
            self.heads[from as usize][FORWARD] = next[FORWARD];
            self.heads[to as usize][BACKWARD] = next[BACKWARD];
        }
    }

    /// Adds a removable edge, or returns the cycle that it would close.
    ///
    /// If `to` precedes `from`, the nodes between them are reordered: either the descendants of `to` move to
    /// the back of that range or the ancestors of `from` move to its front, whichever are fewer.
    pub(super) fn add(
        &mut self,
        from: u32,
        to: u32,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Option<Cycle>, Limit> {
        let (low, high) = (self.position(to), self.position(from));
        if low < high {
            self.successors.get_or_insert_with(|| self.graph.successors());
            let descendants = self.search(FORWARD, to, from, effort)?;
            if self.reached_by[FORWARD][from as usize] != NONE {
                let cycle = self.cycle(to, from);
                self.clear_marks(FORWARD, &descendants);
                return Ok(Some(cycle));
            }
            let ancestors = self.search(BACKWARD, from, to, effort)?;
            effort.spend((high - low) as usize / 2)?;
            let direction = if descendants.len() < ancestors.len() { FORWARD } else { BACKWARD };
            let goes_last =
                |node: &&u32| (self.reached_by[direction][**node as usize] != NONE) == (direction == FORWARD);
            let (back, mut front): (Vec<u32>, Vec<u32>) =
                self.nodes[low as usize..=high as usize].iter().partition(goes_last);
            front.extend(back);
            for (node, position) in front.into_iter().zip(low..) {
                self.nodes[position as usize] = node;
                self.positions[node as usize] = position;
            }
            self.stable_len = self.stable_len.min(low as usize);
            self.clear_marks(FORWARD, &descendants);
            self.clear_marks(BACKWARD, &ancestors);
        }
        let edge = to_u32(self.removable.len());
        let next_out = std::mem::replace(&mut self.heads[from as usize][FORWARD], edge);
        let next_in = std::mem::replace(&mut self.heads[to as usize][BACKWARD], edge);
        self.removable.push(RemovableEdge { ends: [to, from], next: [next_out, next_in] });
        Ok(None)
    }

    /// Marks and returns the nodes between `origin` and `goal` that `origin` reaches in `direction`, stopping
    /// at `goal`.
    ///
    /// Follows a removable edge only when no fixed edge is left, so that paths contain few removable edges.
    fn search(
        &mut self,
        direction: usize,
        origin: u32,
        goal: u32,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Vec<u32>, Limit> {
        let fixed = self.successors.as_ref().filter(|_| direction == FORWARD).unwrap_or(self.predecessors);
        let (start, end) = (self.position(origin), self.position(goal));
        let window = start.min(end)..=start.max(end);
        let reached_by = &mut self.reached_by[direction];
        let (mut fixed_queue, mut removable_queue) =
            (VecDeque::from([Neighbour { node: origin, edge: 0 }]), VecDeque::new());
        let mut reached = Vec::new();
        while let Some(Neighbour { node, edge }) =
            fixed_queue.pop_front().or_else(|| removable_queue.pop_front())
        {
            if reached_by[node as usize] != NONE {
                continue;
            }
            reached_by[node as usize] = edge;
            reached.push(node);
            if node == goal {
                break;
            }
            let is_new = |next: &Neighbour| {
                window.contains(&self.positions[next.node as usize]) && reached_by[next.node as usize] == NONE
            };
            fixed_queue.extend(fixed.get(node).iter().copied().filter(is_new));
            let mut work = 2 + fixed.get(node).len();
            let mut edge = self.heads[node as usize][direction];
            while let Some(added) = self.removable.get(edge as usize) {
                removable_queue.extend(
                    Some(Neighbour { node: added.ends[direction], edge: self.graph.edge_count() + edge })
                        .filter(is_new),
                );
                (edge, work) = (added.next[direction], work + 1);
            }
            effort.spend(work)?;
        }
        Ok(reached)
    }

    fn cycle(&self, origin: u32, mut node: u32) -> Cycle {
        let mut cycle = Cycle { removable: Vec::new(), fixed: Vec::new() };
        while node != origin {
            let edge = self.reached_by[FORWARD][node as usize];
            node = if let Some(added) = edge.checked_sub(self.graph.edge_count()) {
                cycle.removable.push(added);
                self.removable[added as usize].ends[BACKWARD]
            } else {
                cycle.fixed.push(edge);
                self.graph.edges[edge as usize].0
            };
        }
        cycle
    }

    fn clear_marks(&mut self, direction: usize, nodes: &[u32]) {
        for &node in nodes {
            self.reached_by[direction][node as usize] = NONE;
        }
    }
}
