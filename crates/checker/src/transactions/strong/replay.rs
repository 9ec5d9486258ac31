//! Executes events in the solver's current order, and reports each violated constraint to the solver.
//!
//! When the solver changes the order, the replay undoes the events from the first changed position on. If the
//! replay reaches the end, every read has been validated against the final order, so a valid result does not
//! depend on the solver being correct.

use super::Events;
use super::order::Order;
use super::solver::Solver;
use crate::Limit;
use crate::transactions::effort::Effort;
use crate::transactions::graph::Neighbour;
use crate::transactions::groups::Groups;
use crate::transactions::index::NONE;
use crate::transactions::level::Axioms;
use crate::transactions::observed::{INITIAL, Read};

pub(super) enum ReplayResult {
    /// The transactions that took effect, in commit order.
    Valid(Vec<u32>),
    /// No order is valid, because of these nodes and fixed edges.
    Impossible { nodes: Vec<u32>, edges: Vec<u32> },
}

/// A disjunction of edges: a valid order must contain at least one of them.
type Alternatives = Vec<(u32, u32)>;

pub(super) struct Replay<'a> {
    events: &'a Events<'a, 'a>,
    solver: Solver<'a>,
    executed: Vec<u32>,
    /// The current version of each key.
    current: Vec<u32>,
    /// For each executed version, the one that it replaced.
    replaced: Vec<u32>,
    /// The transactions on the visibility paths found so far. A refutation relies on them, although its
    /// clauses may not mention them.
    witnesses: Vec<u32>,
    /// For each transaction that a visibility search has reached: the transaction that observes it, and
    /// whether that dependency is write-write rather than write-read.
    observers: Vec<(u32, bool)>,
}

impl<'a> Replay<'a> {
    pub(super) fn new(
        events: &'a Events<'a, 'a>,
        predecessors: &'a Groups<Neighbour>,
        order: Vec<u32>,
    ) -> Self {
        let observed = events.observed;
        let observer_count =
            if events.axioms == Axioms::ParallelSnapshot { observed.transactions.len() } else { 0 };
        Self {
            events,
            executed: Vec::with_capacity(order.len()),
            solver: Solver::new(Order::new(&events.graph, predecessors, order)),
            current: vec![INITIAL; observed.keys.len()],
            replaced: vec![INITIAL; observed.versions.len()],
            witnesses: Vec::new(),
            observers: vec![(NONE, false); observer_count],
        }
    }

    pub(super) fn run(&mut self, effort: &mut Effort<'_, '_>) -> Result<ReplayResult, Limit> {
        let (events, observed) = (self.events, self.events.observed);
        while let Some(&node) = self.solver.order.nodes().get(self.executed.len()) {
            effort.spend(2)?;
            let Some(alternatives) = self.violation(node, effort)? else {
                for version in self.written_at(node) {
                    let current = &mut self.current[observed.version(version).key as usize];
                    self.replaced[version as usize] = std::mem::replace(current, version);
                }
                self.executed.push(node);
                continue;
            };
            let refutation = match &alternatives[..] {
                [] => Some((Vec::new(), Vec::new())),
                _ => self
                    .solver
                    .require_any(&alternatives, effort)?
                    .map(|conflict| self.solver.refutation(conflict)),
            };
            if let Some((mut nodes, edges)) = refutation {
                nodes.extend(&self.witnesses);
                return Ok(ReplayResult::Impossible { nodes, edges });
            }
            let stable = self.solver.order.take_stable_prefix();
            while self.executed.len() > stable {
                let undone = self.executed.pop().expect("the list is not empty");
                for version in self.written_at(undone) {
                    self.current[observed.version(version).key as usize] = self.replaced[version as usize];
                }
            }
        }
        let commits = self.executed.iter().filter_map(|&node| {
            events.transaction(node).filter(|&txn| events.commit(txn) == node && observed.took_effect(txn))
        });
        Ok(ReplayResult::Valid(commits.collect()))
    }

    /// Returns the versions that an event installs.
    fn written_at(&self, node: u32) -> std::ops::Range<u32> {
        let committed = self.events.transaction(node).filter(|&txn| self.events.commit(txn) == node);
        committed.map_or(0..0, |transaction| self.events.observed.versions_of(transaction))
    }

    /// Returns a constraint that executing `node` next would violate, if there is one.
    fn violation(&mut self, node: u32, effort: &mut Effort<'_, '_>) -> Result<Option<Alternatives>, Limit> {
        let (events, observed) = (self.events, self.events.observed);
        let Some(transaction) = events.transaction(node) else { return Ok(None) };
        let start = events.start(transaction);
        if node == start {
            effort.spend(observed.reads_of(transaction).len())?;
            for read in observed.reads_of(transaction) {
                let current = self.current[read.key as usize];
                if current == read.version {
                    continue;
                }
                if events.axioms != Axioms::ParallelSnapshot {
                    let missed = events.commit(observed.version(current).transaction);
                    let before_source = observed.writer(read.version).map(|txn| (missed, events.commit(txn)));
                    return Ok(Some(before_source.into_iter().chain([(start, missed)]).collect()));
                }
                if let Some(alternatives) = self.visible_overwrite(read, effort)? {
                    return Ok(Some(alternatives));
                }
            }
        } else if events.axioms == Axioms::Snapshot {
            for version in observed.versions_of(transaction) {
                let previous = observed.writer(self.current[observed.version(version).key as usize]);
                if let Some(conflicting) = previous.map(|txn| events.commit(txn))
                    && self.solver.order.position(conflicting) > self.solver.order.position(start)
                {
                    return Ok(Some(vec![(conflicting, start), (node, conflicting)]));
                }
            }
        }
        Ok(None)
    }

    /// Under parallel snapshot isolation, a read may miss a later version unless a path of write-read and
    /// write-write dependencies makes that version visible. Returns the ways to break such a path, or `None`
    /// if there is no such path.
    fn visible_overwrite(
        &mut self,
        read: &Read,
        effort: &mut Effort<'_, '_>,
    ) -> Result<Option<Alternatives>, Limit> {
        let observed = self.events.observed;
        let mut overwrite = self.current[read.key as usize];
        while self.replaced[overwrite as usize] != read.version {
            effort.spend(1)?;
            overwrite = self.replaced[overwrite as usize];
        }
        let earliest = self.solver.order.position(observed.version(overwrite).transaction);
        let (mut visible, mut searched, mut found) = (vec![read.transaction], 0, None);
        while found.is_none() && searched < visible.len() {
            let later = visible[searched];
            searched += 1;
            let sources = observed.reads_of(later).iter().map(|source| (source.version, false));
            let conflicts = observed.versions_of(later).map(|version| match later {
                _ if later == read.transaction => {
                    (self.current[observed.version(version).key as usize], true)
                }
                _ => (self.replaced[version as usize], true),
            });
            effort.spend(4 + sources.len() + conflicts.len())?;
            for (version, is_conflict) in sources.chain(conflicts) {
                let Some(writer) = observed.writer(version) else { continue };
                if self.solver.order.position(writer) >= earliest && self.observers[writer as usize].0 == NONE
                {
                    self.observers[writer as usize] = (later, is_conflict);
                    visible.push(writer);
                    found = found.or(observed.version_of(writer, read.key).map(|_| writer));
                }
            }
        }
        let alternatives = found.map(|mut transaction| {
            let before_source = observed.writer(read.version).map(|source| (transaction, source));
            let mut alternatives: Alternatives = before_source.into_iter().collect();
            while transaction != read.transaction {
                let (later, is_conflict) = self.observers[transaction as usize];
                alternatives.extend(is_conflict.then_some((later, transaction)));
                self.witnesses.extend([transaction, later]);
                transaction = later;
            }
            alternatives
        });
        for transaction in visible {
            self.observers[transaction as usize].0 = NONE;
        }
        Ok(alternatives)
    }
}
