//! Derives a readable proof that a small history violates a level.
//!
//! A level is violated if and only if every version order closes a cycle that the level forbids (Adya 1999;
//! Cerone, Gotsman and Yang 2017). A lemma fixes the order of two writers by refuting the opposite order,
//! until a forbidden cycle remains. This search shares no code with the checks in `weak` and `strong`, so a
//! proof also confirms their verdict.

use std::collections::VecDeque;

use super::counterexample::{DependencyEdge, Lemma, Refutation, Relation};
use super::effort::Effort;
use super::index::NONE;
use super::level::{Axioms, Definition, Respects};
use super::observed::{Observed, Read};
use crate::Limit;

/// The size limit for proofs. A proof about more transactions would be too long to read.
const MAX_TRANSACTIONS: u32 = 200;

/// Two transactions in commit order.
type Pair = (u32, u32);

#[derive(Clone, Copy)]
struct Edge {
    from: u32,
    to: u32,
    relation: Relation,
    key: u32,
    /// The step of the read for a write-read or read-write edge, and 0 for any other edge.
    step: usize,
    /// The commit order under which the edge exists, or `None` if it always exists.
    condition: Option<Pair>,
}

/// A [`Refutation`] that refers to edges by their index.
struct Proof {
    lemmas: Vec<(Pair, Proof)>,
    cycle: Vec<usize>,
}

/// The state of the automaton that recognizes forbidden cycles. Determines which edges may extend a path.
#[derive(Clone, Copy, PartialEq, Eq)]
enum PathState {
    Empty,
    /// The path is a single visibility edge: write-read, session or real-time.
    Direct,
    /// The path consists of several visibility edges, or has only such edges (at least one) since its last
    /// anti-dependency. Under prefix consistency, this is any longer path that ends with a visibility edge.
    Visible,
    /// The path contains a write-write edge since its last anti-dependency. Under prefix consistency, the
    /// path ends with a write-write edge.
    AfterWriteWrite,
    /// The path ends with an anti-dependency.
    AfterAntidependency,
}

/// Returns a proof, or `None` if the level holds, the history is too large or the work budget runs out.
pub(super) fn prove(
    observed: &Observed<'_>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Option<Refutation> {
    if observed.len() > MAX_TRANSACTIONS {
        return None;
    }
    let mut prover = Prover::new(observed, level);
    let proof = prover.refute(effort).ok()??;
    Some(prover.refutation(&proof))
}

struct Prover<'a, 'h> {
    observed: &'a Observed<'h>,
    axioms: Axioms,
    /// The dependency edges, sorted by source, with the most direct evidence first.
    edges: Vec<Edge>,
    /// The pairs of transactions that write a common key, in both orders, each with one such key. The pairs
    /// whose order agrees with the return times come first.
    pairs: Vec<(Pair, u32)>,
    /// The commit orders that are currently proved or assumed.
    known: Vec<Pair>,
}

impl<'a, 'h> Prover<'a, 'h> {
    fn new(observed: &'a Observed<'h>, level: Definition) -> Self {
        let mut prover =
            Self { observed, axioms: level.axioms, edges: Vec::new(), pairs: Vec::new(), known: Vec::new() };
        if level.axioms > Axioms::ReadUncommitted {
            observed.reads.iter().for_each(|read| prover.add_read(read));
        }
        let committed = || (0..observed.len()).filter(|&txn| observed.took_effect(txn));
        for (from, to) in
            committed().flat_map(|from| committed().map(move |to| (from, to))).filter(|(from, to)| from != to)
        {
            prover.add_write_write_edges(from, to);
            let (first, second) = (observed.transactions[from as usize], observed.transactions[to as usize]);
            let relation = match level.respects {
                _ if !observed.is_acknowledged(from) => continue,
                Respects::Sessions | Respects::RealTime if first.session == second.session && from < to => {
                    Relation::Session
                }
                Respects::RealTime if first.returned < second.call => Relation::RealTime,
                _ => continue,
            };
            prover.edges.push(Edge { from, to, relation, key: NONE, step: 0, condition: None });
        }
        // Among parallel edges, keep the earliest write-read edge and the most informative read-write edge.
        let priority = |edge: &Edge| match edge.relation {
            Relation::WriteRead => 0,
            Relation::Session => 1,
            Relation::WriteWrite { .. } => 2,
            Relation::RealTime => 3,
            Relation::ReadWrite { .. } => 4,
        };
        let identity =
            |edge: &Edge| (edge.from, edge.condition.is_some(), priority(edge), edge.to, edge.condition);
        anachron_sorted::by_key(&mut prover.edges, |edge| match edge.relation {
            Relation::ReadWrite { step, .. } if level.axioms == Axioms::MonotonicAtomicView => {
                (identity(edge), usize::MAX - step)
            }
            Relation::ReadWrite { is_update, .. } => (identity(edge), usize::from(!is_update)),
            _ => (identity(edge), edge.step),
        });
        prover.edges.dedup_by_key(|edge| identity(edge));
        let returned = |txn: u32| (observed.transactions[txn as usize].returned, txn);
        anachron_sorted::by_key(&mut prover.pairs, |&((first, second), _)| {
            returned(first) > returned(second)
        });
        prover
    }

    fn add_read(&mut self, read: &Read) {
        let (observed, reader, key, step) = (self.observed, read.transaction, read.key, read.step as usize);
        let visible = observed.visible(read);
        for from in visible
            .iter()
            .map(|&version| observed.version(version).transaction)
            .filter(|&from| from != reader)
        {
            self.edges.push(Edge {
                from,
                to: reader,
                relation: Relation::WriteRead,
                key,
                step,
                condition: None,
            });
        }
        let source = observed.writer(read.version).filter(|_| !observed.is_list(key));
        let is_update = observed.version_of(reader, key).is_some();
        for to in (0..observed.len()).filter(|&to| to != reader) {
            if observed.version_of(to, key).is_some_and(|version| !visible.contains(&version)) {
                let id = |source: u32| observed.transactions[source as usize].id;
                let relation = Relation::ReadWrite { step, source: source.map(id), is_update };
                let condition = source.map(|source| (source, to));
                self.edges.push(Edge { from: reader, to, relation, key, step, condition });
            }
        }
    }

    /// Adds the write-write edges from one transaction to another.
    fn add_write_write_edges(&mut self, from: u32, to: u32) {
        let observed = self.observed;
        let mut shared = None;
        for first in observed.versions_of(from).map(|version| observed.version(version)) {
            let Some(second) = observed.version_of(to, first.key).map(|version| observed.version(version))
            else {
                continue;
            };
            let reads_key = |txn| observed.reads_of(txn).iter().any(|read| read.key == first.key);
            if shared.is_none_or(|(_, was_read): (u32, bool)| !was_read) {
                shared = Some((first.key, reads_key(from) || reads_key(to)));
            }
            if first.position < second.position {
                let needed_position = if second.position == NONE { first.position } else { second.position };
                let reveals_order = |read: &&Read| {
                    read.key == first.key && observed.visible(read).len() > needed_position as usize
                };
                let reader = observed
                    .reads
                    .iter()
                    .find(reveals_order)
                    .map(|read| observed.transactions[read.transaction as usize].id);
                let relation = Relation::WriteWrite { reader };
                self.edges.push(Edge { from, to, relation, key: first.key, step: 0, condition: None });
                break;
            }
        }
        if let Some((key, _)) = shared {
            let relation = Relation::WriteWrite { reader: None };
            self.edges.push(Edge { from, to, relation, key, step: 0, condition: Some((from, to)) });
            self.pairs.push(((from, to), key));
        }
    }

    /// Refutes the known commit orders, or returns `None` if they can be completed without a forbidden cycle.
    fn refute(&mut self, effort: &mut Effort<'_, '_>) -> Result<Option<Proof>, Limit> {
        let assumptions = self.known.len();
        let mut lemmas = Vec::new();
        let cycle = loop {
            if let Some(cycle) = self.forbidden_cycle(effort)? {
                break Some(cycle);
            }
            let Some((pair, proof)) = self.next_lemma(effort)? else { break None };
            self.known.push(pair);
            lemmas.push((pair, proof));
        };
        self.known.truncate(assumptions);
        let Some(cycle) = cycle else { return Ok(None) };
        let mut needed: Vec<Pair> = cycle.iter().filter_map(|&edge| self.edges[edge].condition).collect();
        let mut used = Vec::new();
        for (pair, proof) in lemmas.into_iter().rev() {
            if needed.contains(&pair) {
                self.collect_conditions(&proof, &mut needed);
                used.insert(0, (pair, proof));
            }
        }
        Ok(Some(Proof { lemmas: used, cycle }))
    }

    /// Proves the commit order of one more pair. Prefers a proof that needs no further lemmas, and falls back
    /// to a case split.
    fn next_lemma(&mut self, effort: &mut Effort<'_, '_>) -> Result<Option<(Pair, Proof)>, Limit> {
        let is_unordered = |&(first, second): &Pair| {
            !self.known.contains(&(first, second)) && !self.known.contains(&(second, first))
        };
        let unordered: Vec<Pair> = self.pairs.iter().map(|&(pair, _)| pair).filter(is_unordered).collect();
        let mut indirect = None;
        for &(first, second) in &unordered {
            self.known.push((second, first));
            let cycle = self.forbidden_cycle(effort);
            self.known.pop();
            let Some(cycle) = cycle? else { continue };
            let is_direct = !cycle.iter().any(|&edge| self.edges[edge].relation.is_antidependency());
            let lemma = ((first, second), Proof { lemmas: Vec::new(), cycle });
            if is_direct {
                return Ok(Some(lemma));
            }
            indirect.get_or_insert(lemma);
        }
        let (None, Some(&(first, second))) = (&indirect, unordered.first()) else { return Ok(indirect) };
        self.known.push((second, first));
        let proof = self.refute(effort);
        self.known.pop();
        Ok(proof?.map(|proof| ((first, second), proof)))
    }

    fn collect_conditions(&self, proof: &Proof, conditions: &mut Vec<Pair>) {
        conditions.extend(proof.cycle.iter().filter_map(|&edge| self.edges[edge].condition));
        proof.lemmas.iter().for_each(|(_, proof)| self.collect_conditions(proof, conditions));
    }

    /// Returns a shortest cycle that the level forbids, preferring one with few anti-dependencies.
    fn forbidden_cycle(&self, effort: &mut Effort<'_, '_>) -> Result<Option<Vec<usize>>, Limit> {
        let transaction_count = self.observed.len() as usize;
        let mut is_known = vec![false; transaction_count * transaction_count];
        let pair_index = |(first, second): Pair| first as usize * transaction_count + second as usize;
        self.known.iter().for_each(|&pair| is_known[pair_index(pair)] = true);
        let mut outgoing = vec![Vec::new(); transaction_count];
        for (number, edge) in self.edges.iter().enumerate() {
            if edge.condition.is_none_or(|pair| is_known[pair_index(pair)]) {
                outgoing[edge.from as usize].push(number);
            }
        }
        let cost = |cycle: &Vec<usize>| {
            let edges = || cycle.iter().map(|&edge| &self.edges[edge]);
            let antidependencies = edges().filter(|edge| edge.relation.is_antidependency()).count();
            (cycle.len(), antidependencies, edges().filter(|edge| edge.condition.is_some()).count())
        };
        let mut best: Option<Vec<usize>> = None;
        for origin in 0..self.observed.len() {
            effort.spend(10 + self.edges.len())?;
            let cycle = self.cycle_from(origin, &outgoing);
            best = best.into_iter().chain(cycle).min_by_key(cost);
        }
        Ok(best)
    }

    /// Returns the edges of a shortest forbidden cycle that starts at `origin`.
    fn cycle_from(&self, origin: u32, outgoing: &[Vec<usize>]) -> Option<Vec<usize>> {
        let mut is_seen = vec![[false; 5]; outgoing.len()];
        let mut queue = VecDeque::from([(origin, PathState::Empty, Vec::<usize>::new())]);
        while let Some((transaction, state, edges)) = queue.pop_front() {
            for &number in &outgoing[transaction as usize] {
                let edge = &self.edges[number];
                let previous = edges.last().map(|&last| &self.edges[last]);
                let Some(next) = self.extend(state, previous, edge) else { continue };
                let extended = || edges.iter().copied().chain([number]).collect();
                if edge.to == origin {
                    return Some(extended());
                }
                if !std::mem::replace(&mut is_seen[edge.to as usize][next as usize], true) {
                    queue.push_back((edge.to, next, extended()));
                }
            }
        }
        None
    }

    /// Steps the automaton that accepts the level's forbidden cycles. Returns `None` if `edge` cannot extend
    /// the path.
    fn extend(&self, state: PathState, previous: Option<&Edge>, edge: &Edge) -> Option<PathState> {
        let axioms = self.axioms;
        let allows_several = matches!(axioms, Axioms::Prefix | Axioms::Snapshot | Axioms::Serializable);
        if state == PathState::AfterAntidependency && !allows_several {
            return None;
        }
        match edge.relation {
            Relation::ReadWrite { step, .. } => match axioms {
                Axioms::ReadUncommitted | Axioms::ReadCommitted => false,
                Axioms::MonotonicAtomicView => {
                    state == PathState::Direct && previous.is_some_and(|read| read.step < step)
                }
                Axioms::ReadAtomic => state == PathState::Direct,
                Axioms::Causal | Axioms::Prefix => matches!(state, PathState::Direct | PathState::Visible),
                Axioms::ParallelSnapshot | Axioms::Snapshot => {
                    !matches!(state, PathState::Empty | PathState::AfterAntidependency)
                }
                Axioms::Serializable => true,
            }
            .then_some(PathState::AfterAntidependency),
            Relation::WriteWrite { .. } => Some(PathState::AfterWriteWrite),
            Relation::WriteRead | Relation::Session | Relation::RealTime => Some(match state {
                PathState::Empty => PathState::Direct,
                PathState::AfterWriteWrite if axioms != Axioms::Prefix => PathState::AfterWriteWrite,
                _ => PathState::Visible,
            }),
        }
    }

    fn refutation(&self, proof: &Proof) -> Refutation {
        let id = |transaction: u32| self.observed.transactions[transaction as usize].id;
        let name = |key: u32| self.observed.keys.get(key as usize).map_or("", |key| key.name).to_owned();
        let lemma = |(pair, proof): &(Pair, Proof)| {
            let &(_, key) = self.pairs.iter().find(|(other, _)| other == pair).expect("the pair is listed");
            Lemma { first: id(pair.0), second: id(pair.1), key: name(key), opposite: self.refutation(proof) }
        };
        let dependency_edge = |&edge: &usize| {
            let Edge { from, to, relation, key, .. } = self.edges[edge];
            DependencyEdge { from: id(from), to: id(to), relation, key: name(key) }
        };
        Refutation {
            lemmas: proof.lemmas.iter().map(lemma).collect(),
            cycle: proof.cycle.iter().map(dependency_edge).collect(),
        }
    }
}
