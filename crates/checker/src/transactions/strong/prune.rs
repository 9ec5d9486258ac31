//! Derives the edges that every valid order contains, as Cobra and PolySI do before they call a solver.
//!
//! Let `R` read a register from `W`, and let `U` also write it. `U` commits either before `W` commits or
//! after `R` starts, so a path that rules out one alternative proves the other.

use super::Events;
use crate::Limit;
use crate::table::to_u32;
use crate::transactions::clocks::{Chains, Clocks, Writers};
use crate::transactions::effort::Effort;
use crate::transactions::graph::{Sorted, session_order};
use crate::transactions::groups::Groups;
use crate::transactions::index::NONE;
use crate::transactions::level::Axioms;

/// The maximum number of vector clock entries that pruning allocates.
const MAX_CLOCK_ENTRIES: usize = 1 << 26;

impl Events<'_, '_> {
    /// Adds derived edges until no more can be derived or the graph has a cycle.
    ///
    /// Returns the number of events that precede each commit, as an estimate of the commit order. Returns
    /// `None` if the level is parallel snapshot isolation, if there is a cycle, or if the vector clocks would
    /// need too much memory.
    pub(super) fn prune(&mut self, effort: &mut Effort<'_, '_>) -> Result<Option<Vec<i64>>, Limit> {
        // Parallel snapshot isolation does not order reads against the writes that they miss.
        if self.axioms == Axioms::ParallelSnapshot {
            return Ok(None);
        }
        let observed = self.observed;
        let readers = self.readers();
        let mut successors = vec![NONE; self.start(observed.len()) as usize];
        for (earlier, later) in session_order(observed) {
            successors[self.commit(earlier) as usize] = self.start(later);
        }
        // Keep two events on the same chain only if the graph has a session-order or start-to-commit edge
        // between them.
        let mut reserved = vec![NONE; successors.len()];
        for &(from, to) in &self.graph.edges {
            let is_start_to_commit = self.stride == 2 && from % 2 == 0 && to == from + 1;
            if successors.get(from as usize).is_some_and(|&next| next == to || is_start_to_commit) {
                reserved[from as usize] = to;
            }
        }
        loop {
            let predecessors = self.graph.predecessors();
            let Sorted::Order(order) = self.graph.sort(&predecessors, std::iter::empty(), effort)? else {
                return Ok(None);
            };
            let is_active = |&node: &u32| self.transaction(node).is_some_and(|txn| observed.took_effect(txn));
            let active: Vec<u32> = order.iter().copied().filter(is_active).collect();
            let chains = Chains::cover(&predecessors, &active, &reserved);
            if order.len().saturating_mul(chains.count as usize) > MAX_CLOCK_ENTRIES.min(effort.memory() / 8)
            {
                return Ok(None);
            }
            effort.spend(self.graph.edges.len() * (1 + chains.count as usize / 16))?;
            let clocks = Clocks::new(&predecessors, &order, &chains, 0..chains.count, effort)?;
            if !self.derive(&chains, &clocks, &readers, effort)? {
                let ancestors = |txn| clocks.get(self.commit(txn)).iter().copied().map(i64::from).sum();
                return Ok(Some((0..observed.len()).map(ancestors).collect()));
            }
        }
    }

    /// Adds the edges that follow from the current paths, and returns whether there were any.
    fn derive(
        &mut self,
        chains: &Chains,
        clocks: &Clocks,
        readers: &Groups<u32>,
        effort: &mut Effort<'_, '_>,
    ) -> Result<bool, Limit> {
        let observed = self.observed;
        let writers = Writers::new(observed, chains, |txn| self.commit(txn));
        let reaches = |from: u32, to: u32| {
            let (chain, position) = chains.locate(from);
            clocks.get(to)[chain as usize] >= position
        };
        let mut derived = Vec::new();
        let mut add = |from, to, premise| {
            if !reaches(from, to) {
                derived.push(((from, to), premise));
            }
        };
        for version_id in 0..to_u32(observed.versions.len()) {
            let version = observed.version(version_id);
            let (source, readers) = (version.transaction, readers.get(version_id));
            if observed.is_list(version.key) || readers.is_empty() && self.axioms != Axioms::Snapshot {
                continue;
            }
            let runs = writers.by_chain(version.key, 0..chains.count);
            effort.spend(runs.len() * (1 + readers.len()))?;
            let origin = self.overwrite_event(source);
            let (origin_chain, origin_position) = chains.locate(origin);
            let origin_clock = clocks.get(origin);
            for (chain, run) in runs {
                // The writers up to this position precede the origin, so their own clocks need not be fetched.
                let ancestors = origin_clock[chain as usize];
                let first = run.partition_point(|writer| {
                    writer.position <= ancestors
                        || clocks.get(self.commit(writer.transaction))[origin_chain as usize]
                            < origin_position
                });
                if let Some(later) =
                    run[first..].iter().map(|writer| writer.transaction).find(|&writer| writer != source)
                {
                    let premise = (origin, self.commit(later));
                    add(self.commit(source), self.overwrite_event(later), premise);
                    for &reader in readers {
                        add(self.start(reader), self.commit(later), premise);
                    }
                }
                for &reader in readers {
                    let last = clocks.get(self.start(reader))[chain as usize];
                    if last <= ancestors {
                        continue;
                    }
                    let before = &run[..run.partition_point(|writer| writer.position <= last)];
                    let earlier =
                        before.iter().rev().map(|other| other.transaction).find(|&other| other != reader);
                    if let Some(earlier) = earlier.filter(|&earlier| earlier != source) {
                        add(self.commit(earlier), origin, (self.commit(earlier), self.start(reader)));
                    }
                }
            }
        }
        self.graph.edges.extend(derived.iter().map(|&(edge, _)| edge));
        self.premises.extend(derived.iter().map(|&(_, premise)| premise));
        Ok(!derived.is_empty())
    }
}
