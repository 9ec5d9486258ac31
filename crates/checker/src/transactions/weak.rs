//! Decides the levels up to causal consistency in polynomial time.
//!
//! At these levels, the set of transactions that a read must observe does not depend on the commit order. If
//! a read of `x` must observe `U` and returns the write of `W`, and `U` also writes `x`, then `U` commits
//! before `W`. The level holds if and only if these constraints are acyclic (Biswas and Enea, OOPSLA 2019).

use super::CheckResult;
use super::clocks::{Chains, Clocks, Writers};
use super::effort::Effort;
use super::graph::{Graph, Sorted, session_order};
use super::index::NONE;
use super::level::{Axioms, Definition, Respects};
use super::observed::{Observed, Read};
use crate::Limit;
use crate::table::to_u32;

/// The target limit on the number of vector clock entries in memory. If there are too many chains, they are
/// processed in batches of at least 8.
const MAX_CLOCK_ENTRIES: usize = 1 << 24;

pub(super) fn check(
    observed: &Observed<'_>,
    level: Definition,
    effort: &mut Effort<'_, '_>,
) -> Result<CheckResult, Limit> {
    let mut constraints = Constraints::new(observed, level);
    let mut visibility = None;
    match level.axioms {
        Axioms::MonotonicAtomicView => constraints.add_atomicity(true, effort)?,
        Axioms::ReadAtomic => {
            constraints.add_atomicity(false, effort)?;
            if level.respects == Respects::Sessions {
                constraints.add_read_your_writes();
            }
        }
        Axioms::Causal => constraints.add_causality(visibility.insert(visibility_graph(observed)), effort)?,
        _ => {}
    }
    let Constraints { graph, first_inferred_edge, readers, missed, .. } = constraints;
    let (mut suspects, observations) = if let Some(missed) = missed {
        (vec![missed.0], vec![missed])
    } else {
        let cycle = match graph.sort(&graph.predecessors(), std::iter::empty(), effort)? {
            Sorted::Order(_) => return Ok(CheckResult::Holds(Vec::new())),
            Sorted::Cycle(cycle) => cycle,
        };
        let observation = |&edge: &u32| {
            Some((graph.edges[edge as usize].0, readers[edge.checked_sub(first_inferred_edge)? as usize]))
        };
        (graph.endpoints(&cycle).collect(), cycle.iter().filter_map(observation).collect())
    };
    suspects.extend(observations.iter().map(|&(_, reader)| reader));
    if let Some(visibility) = visibility {
        let predecessors = visibility.predecessors();
        for (writer, reader) in observations {
            suspects.extend(visibility.endpoints(&visibility.path(
                &predecessors,
                writer,
                reader,
                NONE,
                effort,
            )?));
        }
    }
    suspects.retain(|&node| node < observed.len());
    Ok(CheckResult::Violated(suspects))
}

/// Constraints on the commit order.
struct Constraints<'a, 'h> {
    observed: &'a Observed<'h>,
    graph: Graph,
    /// The index of the first edge that was added by `must_observe`.
    first_inferred_edge: u32,
    /// For each inferred edge, the transaction that observed its source and read from its target.
    readers: Vec<u32>,
    /// The first (writer, reader) pair in which the reader observed the writer, but read the initial value of
    /// a key that the writer wrote.
    missed: Option<(u32, u32)>,
}

impl<'a, 'h> Constraints<'a, 'h> {
    /// Creates the initial constraints: the version order of lists, write-read dependencies (above read
    /// uncommitted), and any session or real-time order that the level requires.
    fn new(observed: &'a Observed<'h>, level: Definition) -> Self {
        let mut graph = Graph::new(observed.len());
        let writer = |version| observed.version(version).transaction;
        for pair in observed.list_orders.iter().flat_map(|order| order.windows(2)) {
            graph.add(writer(pair[0]), writer(pair[1]));
        }
        for version in observed.versions.iter().filter(|version| version.position == NONE) {
            if let Some(&last) = observed.list_orders[version.key as usize].last() {
                graph.add(writer(last), version.transaction);
            }
        }
        if level.axioms > Axioms::ReadUncommitted {
            let write_read_edge = |read: &Read| Some((observed.writer(read.version)?, read.transaction));
            graph.edges.extend(observed.reads.iter().filter_map(write_read_edge));
        }
        graph.add_external_order(observed, level.respects, |txn| txn, |txn| txn);
        Self { observed, first_inferred_edge: graph.edge_count(), graph, readers: Vec::new(), missed: None }
    }

    /// Records that `read` must observe `writer`, which writes the same key.
    #[inline]
    fn must_observe(&mut self, read: &Read, writer: u32) {
        match self.observed.writer(read.version) {
            Some(source) if source == writer => {}
            Some(source) => {
                self.graph.add(writer, source);
                self.readers.push(read.transaction);
            }
            None => self.missed = self.missed.or(Some((writer, read.transaction))),
        }
    }

    /// Makes each transaction observe all writes of the transactions that it reads from. With `only_later`, this
    /// applies only to the reads that follow its first read from each writer.
    fn add_atomicity(&mut self, only_later: bool, effort: &mut Effort<'_, '_>) -> Result<(), Limit> {
        let observed = self.observed;
        // `next_reads` holds one read per key for the current transaction. `last_readers` holds, for each
        // writer, the last transaction that read from it, so that a source is listed once per reader.
        let mut next_reads: Vec<Option<&Read>> = vec![None; observed.keys.len()];
        let mut last_readers = vec![NONE; observed.len() as usize];
        let mut sources = Vec::new();
        for transaction in 0..observed.len() {
            let reads = observed.reads_of(transaction);
            if reads.len() < 2 {
                continue;
            }
            for (read, position) in reads.iter().zip(1..) {
                effort.poll(1 + observed.visible(read).len())?;
                let previous = next_reads[read.key as usize].replace(read);
                if let Some(source) = previous.and_then(|previous| observed.writer(previous.version)) {
                    self.must_observe(read, source);
                }
                for &version in observed.visible(read) {
                    let source = observed.version(version).transaction;
                    if std::mem::replace(&mut last_readers[source as usize], transaction) != transaction {
                        sources.push((source, if only_later { position } else { 0 }));
                    }
                }
            }
            // Constraining the next read of a key suffices, because the loop above chains the reads of each
            // key.
            for read in reads {
                next_reads[read.key as usize] = None;
            }
            let mut bound = reads.len();
            while let Some((source, first)) = sources.pop() {
                reads[first..bound].iter().rev().for_each(|read| next_reads[read.key as usize] = Some(read));
                bound = first;
                let (versions, reads) = (observed.versions_of(source), &reads[first..]);
                effort.poll(versions.len().min(reads.len()))?;
                let constrain = |read: &Read| self.must_observe(read, source);
                if versions.len() <= reads.len() {
                    versions
                        .filter_map(|version| next_reads[observed.version(version).key as usize])
                        .for_each(constrain);
                } else {
                    reads
                        .iter()
                        .filter(|read| observed.version_of(source, read.key).is_some())
                        .for_each(constrain);
                }
            }
            for read in reads {
                next_reads[read.key as usize] = None;
            }
        }
        Ok(())
    }

    /// Makes each read observe the latest acknowledged write to its key by an earlier transaction of its session.
    fn add_read_your_writes(&mut self) {
        let observed = self.observed;
        let session = |transaction: u32| observed.transactions[transaction as usize].session;
        let mut by_session: Vec<u32> = (0..observed.len()).collect();
        anachron_sorted::by_cached_key(&mut by_session, |&transaction| session(transaction));
        let mut last_writers = vec![NONE; observed.keys.len()];
        for transaction in by_session {
            for read in observed.reads_of(transaction) {
                let writer = last_writers[read.key as usize];
                if writer != NONE && session(writer) == session(transaction) {
                    self.must_observe(read, writer);
                }
            }
            for version in observed.versions_of(transaction).filter(|_| observed.is_acknowledged(transaction))
            {
                last_writers[observed.version(version).key as usize] = transaction;
            }
        }
    }

    /// Makes each read observe every writer of its key that reaches it in `visibility`.
    fn add_causality(&mut self, visibility: &Graph, effort: &mut Effort<'_, '_>) -> Result<(), Limit> {
        let observed = self.observed;
        let predecessors = visibility.predecessors();
        // A cycle in `visibility` implies a cycle in the constraints, which the caller reports.
        let Sorted::Order(order) = visibility.sort(&predecessors, std::iter::empty(), effort)? else {
            return Ok(());
        };
        let mut successors = vec![NONE; observed.len() as usize];
        session_order(observed).for_each(|(earlier, later)| successors[earlier as usize] = later);
        let is_active = |&node: &u32| node < observed.len() && observed.took_effect(node);
        let active: Vec<u32> = order.iter().copied().filter(is_active).collect();
        let chains = Chains::cover(&predecessors, &active, &successors);
        let writers = Writers::new(observed, &chains, |txn| txn);
        let width = (MAX_CLOCK_ENTRIES / order.len().max(1)).max(8);
        for first in (0..chains.count).step_by(width) {
            let columns = first..chains.count.min(first + to_u32(width));
            let clocks = Clocks::new(&predecessors, &order, &chains, columns.clone(), effort)?;
            for read in &observed.reads {
                let (reader_chain, reader_clock) =
                    (chains.locate(read.transaction).0, clocks.get(read.transaction));
                let source_clock = observed.writer(read.version).map(|writer| clocks.get(writer));
                let groups = writers.by_chain(read.key, columns.clone());
                effort.poll(1 + groups.len())?;
                for (chain, group) in groups {
                    let column = (chain - first) as usize;
                    let last = reader_clock[column] - u32::from(chain == reader_chain);
                    // Writers that precede the source already commit before it.
                    let known = source_clock.map_or(0, |source| source[column]);
                    if last > known
                        && let Some(writer) =
                            group[..group.partition_point(|writer| writer.position <= last)].last()
                        && writer.position > known
                    {
                        self.must_observe(read, writer.transaction);
                    }
                }
            }
        }
        Ok(())
    }
}

/// Builds the graph of session order and write-read dependencies. Reading a list observes all of its elements.
fn visibility_graph(observed: &Observed<'_>) -> Graph {
    let mut graph = Graph::new(observed.len());
    graph.edges.extend(session_order(observed));
    let mut nodes: Vec<u32> = observed.versions.iter().map(|version| version.transaction).collect();
    for pair in observed.list_orders.iter().flat_map(|order| order.windows(2)) {
        let prefix = graph.add_node();
        graph.add(nodes[pair[0] as usize], prefix);
        graph.add(std::mem::replace(&mut nodes[pair[1] as usize], prefix), prefix);
    }
    let write_read_edge = |read: &Read| Some((*nodes.get(read.version as usize)?, read.transaction));
    graph.edges.extend(observed.reads.iter().filter_map(write_read_edge));
    graph
}
