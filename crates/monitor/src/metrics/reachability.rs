//! Which nodes can exchange messages with a majority, given all the links that are down.

use anachron_vocabulary::NodeId;

use super::Side;

#[derive(Clone, Debug)]
pub(super) struct Reachability {
    nodes: usize,
    /// The number of nodes, from the first, among which a majority is counted.
    servers: usize,
    /// For each pair of nodes, the number of reasons why a link between them is down. Empty until there is one.
    cuts: Vec<u32>,
    /// For each node, the number of servers that it is cut off from.
    unreachable: Vec<usize>,
    /// The number of nodes without a majority.
    minority: usize,
}

impl Reachability {
    pub(super) fn new(nodes: usize, servers: usize) -> Self {
        Self { nodes, servers, cuts: Vec::new(), unreachable: Vec::new(), minority: 0 }
    }

    /// Adds or removes one reason why each of these directed links is down.
    pub(super) fn update(&mut self, links: &[(NodeId, NodeId)], are_down: bool) {
        if links.is_empty() {
            return;
        }
        self.cuts.resize(self.nodes * self.nodes, 0);
        self.unreachable.resize(self.nodes, 0);
        for (from, to) in links.iter().filter(|(from, to)| from != to) {
            let (low, high) = (from.min(to).index(), from.max(to).index());
            let reasons = &mut self.cuts[low * self.nodes + high];
            *reasons = if are_down { *reasons + 1 } else { *reasons - 1 };
            let has_changed = *reasons == u32::from(are_down);
            for (node, peer) in [(low, high), (high, low)] {
                if has_changed && peer < self.servers {
                    let count = &mut self.unreachable[node];
                    *count = if are_down { *count + 1 } else { *count - 1 };
                }
            }
        }
        self.minority = (0..self.nodes).filter(|&node| !self.has_majority(node)).count();
    }

    fn has_majority(&self, node: usize) -> bool {
        self.unreachable.get(node).is_none_or(|unreachable| 2 * unreachable < self.servers)
    }

    /// Like [`has_majority`](Self::has_majority), but does not count the servers that are crashed or paused.
    pub(super) fn has_running_majority(&self, node: usize, is_stopped: impl Fn(usize) -> bool) -> bool {
        let is_cut = |peer: usize| {
            self.cuts.get(node.min(peer) * self.nodes + node.max(peer)).is_some_and(|&reasons| reasons > 0)
        };
        let reachable = (0..self.servers).filter(|&peer| !is_stopped(peer) && !is_cut(peer)).count();
        2 * reachable > self.servers
    }

    /// Returns the side that a node is on, unless every node has a majority.
    pub(super) fn side(&self, node: usize) -> Option<Side> {
        let side = if self.has_majority(node) { Side::Majority } else { Side::Minority };
        (self.minority > 0).then_some(side)
    }
}
