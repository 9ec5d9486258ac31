//! Reachability in a directed acyclic graph, by vector clocks over a cover of the graph by paths.
//!
//! With `k` paths, computing the clocks takes O(k) per edge and a query takes O(1). Sessions are paths, so `k` is
//! usually the number of clients (Møldrup and Pavlogiannis, "AWDIT", PLDI 2025).

use std::ops::Range;

use super::effort::Effort;
use super::graph::Neighbour;
use super::groups::Groups;
use super::index::NONE;
use super::observed::Observed;
use crate::Limit;
use crate::table::count;

/// A partition of nodes into paths, called chains.
pub(super) struct Chains {
    /// For each covered node: its chain and its position in it, starting at 1.
    places: Vec<(u32, u32)>,
    pub(super) count: u32,
}

impl Chains {
    /// Greedily covers the nodes below `successors.len()`. A node whose entry in `successors` is not `NONE` leaves
    /// its chain to that node only.
    pub(super) fn cover(predecessors: &Groups<Neighbour>, order: &[u32], successors: &[u32]) -> Self {
        let mut places = vec![(NONE, 0); successors.len()];
        let mut tails: Vec<u32> = Vec::new();
        for &node in order.iter().filter(|&&node| (node as usize) < successors.len()) {
            let extended = |reserved: u32| {
                predecessors.get(node).iter().map(|earlier| earlier.node).find(|&earlier| {
                    successors.get(earlier as usize) == Some(&reserved)
                        && tails[places[earlier as usize].0 as usize] == earlier
                })
            };
            let (chain, position) = extended(node)
                .or_else(|| extended(NONE))
                .map_or((count(tails.len()), 0), |earlier| places[earlier as usize]);
            places[node as usize] = (chain, position + 1);
            match tails.get_mut(chain as usize) {
                Some(tail) => *tail = node,
                None => tails.push(node),
            }
        }
        Self { places, count: count(tails.len()) }
    }

    /// Returns the chain of a node and its position in it.
    #[inline]
    pub(super) fn place(&self, node: u32) -> (u32, u32) {
        self.places[node as usize]
    }
}

/// For each node and each chain in a range, the last position in the chain that is the node or reaches it.
pub(super) struct Clocks {
    width: usize,
    cells: Vec<u32>,
}

impl Clocks {
    pub(super) fn new(
        predecessors: &Groups<Neighbour>,
        order: &[u32],
        chains: &Chains,
        columns: Range<u32>,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Self, Limit> {
        let width = columns.len();
        let mut cells = vec![0; order.len() * width];
        let mut clock = vec![0; width];
        for &node in order {
            effort.poll((1 + predecessors.get(node).len()) * (1 + width / 16))?;
            clock.fill(0);
            for earlier in predecessors.get(node) {
                let other = &cells[earlier.node as usize * width..][..width];
                clock.iter_mut().zip(other).for_each(|(own, &other): (&mut u32, _)| *own = other.max(*own));
            }
            if let Some(&(chain, position)) = chains.places.get(node as usize)
                && columns.contains(&chain)
            {
                clock[(chain - columns.start) as usize] = position;
            }
            cells[node as usize * width..][..width].copy_from_slice(&clock);
        }
        Ok(Self { width, cells })
    }

    #[inline]
    pub(super) fn of(&self, node: u32) -> &[u32] {
        &self.cells[node as usize * self.width..][..self.width]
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
    /// For each key: a chain, and the range of its writers among those of the key.
    runs: Groups<(u32, u32, u32)>,
}

impl Writers {
    pub(super) fn new(observed: &Observed<'_>, chains: &Chains, commit: impl Fn(u32) -> u32) -> Self {
        let mut by_place: Vec<Writer> = (0..observed.len())
            .map(|transaction| {
                let (chain, position) = chains.place(commit(transaction));
                Writer { chain, position, transaction }
            })
            .collect();
        by_place.sort_unstable_by_key(|writer| (writer.chain, writer.position));
        let written = by_place.iter().flat_map(|&writer| {
            observed
                .versions_of(writer.transaction)
                .map(move |version| (observed.version(version).key, writer))
        });
        let writers = Groups::new(observed.keys.len(), written);
        let mut runs = Vec::new();
        for key in 0..count(observed.keys.len()) {
            let mut start = 0;
            for run in writers.get(key).chunk_by(|one, other| one.chain == other.chain) {
                runs.push((key, (run[0].chain, start, start + count(run.len()))));
                start += count(run.len());
            }
        }
        Self { runs: Groups::new(observed.keys.len(), runs.iter().copied()), writers }
    }

    /// Returns each chain in `columns` that writes `key`, with its writers in order.
    #[inline]
    pub(super) fn of(
        &self,
        key: u32,
        columns: Range<u32>,
    ) -> impl ExactSizeIterator<Item = (u32, &[Writer])> {
        let (runs, writers) = (self.runs.get(key), self.writers.get(key));
        let from = |chain| runs.partition_point(|run| run.0 < chain);
        let runs = runs[from(columns.start)..from(columns.end)].iter();
        runs.map(|&(chain, start, end)| (chain, &writers[start as usize..end as usize]))
    }
}
