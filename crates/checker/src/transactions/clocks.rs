//! Reachability in a directed acyclic graph, using vector clocks over a path cover.
//!
//! With `k` paths, computing the clocks takes O(k) per edge and a query takes O(1). Sessions are paths, so
//! `k` is usually the number of clients (Møldrup and Pavlogiannis, "AWDIT", PLDI 2025).

use std::ops::Range;

use super::effort::Effort;
use super::graph::Neighbour;
use super::groups::Groups;
use super::index::NONE;
use super::observed::Observed;
use crate::Limit;
use crate::table::to_u32;

/// A partition of nodes into paths, called chains.
pub(super) struct Chains {
    /// For each covered node: its chain, and its position in that chain, starting at 1.
    locations: Vec<(u32, u32)>,
    pub(super) count: u32,
}

impl Chains {
    /// Greedily covers the nodes `0..successors.len()` with chains, visiting them in the topological `order`.
    /// If a node's entry in `successors` is not `NONE`, only that successor may extend its chain.
    pub(super) fn cover(predecessors: &Groups<Neighbour>, order: &[u32], successors: &[u32]) -> Self {
        let mut locations = vec![(NONE, 0); successors.len()];
        let mut tails: Vec<u32> = Vec::new();
        for &node in order.iter().filter(|&&node| (node as usize) < successors.len()) {
            let find_tail = |reserved: u32| {
                predecessors.get(node).iter().map(|earlier| earlier.node).find(|&earlier| {
                    successors.get(earlier as usize) == Some(&reserved)
                        && tails[locations[earlier as usize].0 as usize] == earlier
                })
            };
            let (chain, position) = find_tail(node)
                .or_else(|| find_tail(NONE))
                .map_or((to_u32(tails.len()), 0), |earlier| locations[earlier as usize]);
            locations[node as usize] = (chain, position + 1);
            match tails.get_mut(chain as usize) {
                Some(tail) => *tail = node,
                None => tails.push(node),
            }
        }
        Self { locations, count: to_u32(tails.len()) }
    }

    /// Returns the chain of a node and the node's position in that chain.
    #[inline]
    pub(super) fn locate(&self, node: u32) -> (u32, u32) {
        self.locations[node as usize]
    }
}

/// The vector clock of every node, restricted to a range of chains. Each entry is the position of the last
/// member of that chain from which the node is reachable (including the node itself), or 0 if there is none.
pub(super) struct Clocks {
    width: usize,
    entries: Vec<u32>,
}

impl Clocks {
    /// Computes the clocks for the chains in `columns`. `order` is a topological order of all nodes.
    pub(super) fn new(
        predecessors: &Groups<Neighbour>,
        order: &[u32],
        chains: &Chains,
        columns: Range<u32>,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Self, Limit> {
        let width = columns.len();
        let mut entries = vec![0; order.len() * width];
        let mut clock = vec![0; width];
        for &node in order {
            effort.poll((1 + predecessors.get(node).len()) * (1 + width / 16))?;
            clock.fill(0);
            // Pruning adds ever tighter edges, so the last ones usually imply the others.
            for earlier in predecessors.get(node).iter().rev() {
                if let Some(&(chain, position)) = chains.locations.get(earlier.node as usize)
                    && columns.contains(&chain)
                    && clock[(chain - columns.start) as usize] >= position
                {
                    continue;
                }
                let other = &entries[earlier.node as usize * width..][..width];
                clock
                    .iter_mut()
                    .zip(other)
                    .for_each(|(entry, &other): (&mut u32, _)| *entry = other.max(*entry));
            }
            if let Some(&(chain, position)) = chains.locations.get(node as usize)
                && columns.contains(&chain)
            {
                clock[(chain - columns.start) as usize] = position;
            }
            entries[node as usize * width..][..width].copy_from_slice(&clock);
        }
        Ok(Self { width, entries })
    }

    #[inline]
    pub(super) fn get(&self, node: u32) -> &[u32] {
        &self.entries[node as usize * self.width..][..self.width]
    }
}

/// A transaction that writes some key.
#[derive(Clone, Copy, Default)]
pub(super) struct Writer {
    pub(super) chain: u32,
    pub(super) position: u32,
    pub(super) transaction: u32,
}

/// The writers of each key, grouped by the chain of their commit.
pub(super) struct Writers {
    writers: Groups<Writer>,
    /// For each key, a (chain, start, end) triple per chain: the range of the key's `writers` in that chain.
    runs: Groups<(u32, u32, u32)>,
}

impl Writers {
    pub(super) fn new(observed: &Observed<'_>, chains: &Chains, commit: impl Fn(u32) -> u32) -> Self {
        let mut by_location: Vec<Writer> = (0..observed.len())
            .map(|transaction| {
                let (chain, position) = chains.locate(commit(transaction));
                Writer { chain, position, transaction }
            })
            .collect();
        by_location.sort_unstable_by_key(|writer| (writer.chain, writer.position));
        let written = by_location.iter().flat_map(|&writer| {
            observed
                .versions_of(writer.transaction)
                .map(move |version| (observed.version(version).key, writer))
        });
        let writers = Groups::new(observed.keys.len(), written);
        let mut runs = Vec::new();
        for key in 0..to_u32(observed.keys.len()) {
            let mut start = 0;
            for run in writers.get(key).chunk_by(|left, right| left.chain == right.chain) {
                runs.push((key, (run[0].chain, start, start + to_u32(run.len()))));
                start += to_u32(run.len());
            }
        }
        Self { runs: Groups::new(observed.keys.len(), runs.iter().copied()), writers }
    }

    /// Returns each chain in `columns` that writes `key`, with its writers in order.
    #[inline]
    pub(super) fn by_chain(
        &self,
        key: u32,
        columns: Range<u32>,
    ) -> impl ExactSizeIterator<Item = (u32, &[Writer])> {
        let (runs, writers) = (self.runs.get(key), self.writers.get(key));
        let first_run = |chain| runs.partition_point(|run| run.0 < chain);
        let runs = runs[first_run(columns.start)..first_run(columns.end)].iter();
        runs.map(|&(chain, start, end)| (chain, &writers[start as usize..end as usize]))
    }
}
