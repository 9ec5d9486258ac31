//! Checks the four session guarantees, individually and together.
//!
//! ```text
//! c1: w(x=1), r(x)→0     violated: read your writes
//! ```
//!
//! Each guarantee defines which writes are *visible* to a session when it reads an object (Terry, Demers,
//! Petersen, Spreitzer, Theimer and Welch, PDIS 1994). In the object's version order, the read must not
//! return a version older than any visible write. That order always starts with the initial value and
//! preserves the order of each client's writes.
//! - *Read your writes*: the session's earlier writes are visible.
//! - *Monotonic reads*: the writes that the session read earlier are visible.
//! - *Monotonic writes*: if the session has read a write, the writer's earlier writes are visible.
//! - *Writes follow reads*: if the session has read a write, the writes that the writer had read before are
//!   visible, and so on transitively. The version order also puts a write after those that its writer had
//!   read.
//! - *All four*: every write in the read's causal past is visible. The version order extends the causal
//!   order.
//!
//! A write stays visible for all later reads of the session. An individual guarantee ignores writes that only
//! another guarantee makes visible. For example, under monotonic writes alone, reading a client's second
//! write makes the first visible, but not the second.
//!
//! For the individual guarantees, each observing session may have a separate version order. The combination
//! of all four is checked both in this way and with an order shared by all sessions. A version order covers
//! only one object, so the combination follows from causal memory (separate orders) and from causal
//! convergence (shared order), but implies neither. (Brzezinski, Sobaniec and Wawrzyniak 2004 show that the
//! four guarantees are as strong as causal consistency if one order covers all objects.)
//!
//! The "not older than" constraints form a graph over the versions. A valid order exists if and only if no
//! cycle contains two different versions. A chain of auxiliary nodes, one per read, represents the writes
//! that are visible so far, which keeps the size of the graph linear.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use anachron_sorted::SortedSet;
use anachron_vocabulary::OperationId;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::EdgeRef;

use super::closure::{Closure, Contradiction, RuleScope};
use super::evidence::{Endpoint, Evidence, Link, LinkReason, VersionOrder};
use super::level::LevelResult;
use super::registers::{ChainOps, Kind, Op, Registers, Source};
use crate::budget::POLL_INTERVAL;
use crate::table::to_u32;
use crate::{Budget, Limit};

/// A session guarantee, or the combination of all four.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Guarantee {
    ReadYourWrites,
    MonotonicReads,
    MonotonicWrites,
    WritesFollowReads,
    AllFour,
}

/// Whether sessions share their version orders.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Sharing {
    PerSession,
    Shared,
}

/// A read, and the writes that became visible to its session since its previous read of the object.
struct SessionRead {
    read: u32,
    /// Each write, with the operation that made it visible.
    newly_visible: Vec<(u32, u32)>,
}

/// The reads of one object by one session, in order.
type ReadSequence = Vec<SessionRead>;

/// The label of an edge in the constraint graph.
#[derive(Clone, Copy, Debug)]
enum Label {
    /// From a version to a later version.
    Order(LinkReason),
    /// From a version to an auxiliary node: this operation made the version visible.
    Visible(u32),
    /// From an auxiliary node to the next one.
    Next,
    /// From an auxiliary node to the version that this read returned.
    Returned(u32),
}

/// Checks one guarantee. `order` is the causal order.
pub(super) fn check_guarantee(
    registers: &Registers,
    order: &Closure<'_>,
    guarantee: Guarantee,
    sharing: Sharing,
    budget: &mut Budget<'_>,
) -> LevelResult {
    if let Some(&read) = registers.thin_air.first() {
        return LevelResult::Violated(Evidence::ThinAir { read: registers.id(read) });
    }
    if guarantee == Guarantee::AllFour
        && let Some(cycle) = order.cycle()
    {
        return LevelResult::Violated(order.evidence(Contradiction::Cycle(cycle), RuleScope::None));
    }
    check_sessions(registers, order, guarantee, sharing, budget).unwrap_or_else(LevelResult::Undecided)
}

fn check_sessions(
    registers: &Registers,
    order: &Closure<'_>,
    guarantee: Guarantee,
    sharing: Sharing,
    budget: &mut Budget<'_>,
) -> Result<LevelResult, Limit> {
    let versions = version_numbers(registers);
    // The first object often shows a violation, so each graph is built on first use.
    let graphs: Vec<OnceCell<VersionGraph<'_>>> = registers.keys.iter().map(|_| OnceCell::new()).collect();
    let graph = |key: usize| {
        graphs[key].get_or_init(|| VersionGraph::new(registers, &versions, order, guarantee, key))
    };
    let mut version_orders = Vec::new();
    let mut shared: Vec<Vec<ReadSequence>> = registers.keys.iter().map(|_| Vec::new()).collect();
    for session in 0..to_u32(registers.clients.len()) {
        budget.poll()?;
        for (key, sequence) in read_sequences(registers, order, guarantee, session, budget)? {
            let key = key as usize;
            if sharing == Sharing::Shared {
                shared[key].push(sequence);
                continue;
            }
            let client = Some(registers.clients[session as usize]);
            match graph(key).solve(registers, &[sequence]) {
                Ok(order) => version_orders.push(VersionOrder { client, key: registers.keys[key], order }),
                Err(links) => return Ok(LevelResult::Violated(Evidence::Cycle { client, links })),
            }
            if budget.stopped() {
                return Err(Limit::Stopped);
            }
        }
    }
    if sharing == Sharing::Shared {
        for (key, sequences) in shared.iter().enumerate() {
            budget.poll()?;
            match graph(key).solve(registers, sequences) {
                Ok(order) => {
                    version_orders.push(VersionOrder { client: None, key: registers.keys[key], order });
                }
                Err(links) => return Ok(LevelResult::Violated(Evidence::Cycle { client: None, links })),
            }
        }
    }
    Ok(LevelResult::Holds(Evidence::Versions(version_orders)))
}

/// Returns a session's reads of each object, with the writes that are visible to them.
fn read_sequences(
    registers: &Registers,
    order: &Closure<'_>,
    guarantee: Guarantee,
    session: u32,
    budget: &mut Budget<'_>,
) -> Result<BTreeMap<u32, ReadSequence>, Limit> {
    let mut sequences: BTreeMap<u32, ReadSequence> = BTreeMap::new();
    // For each object: the write that becomes visible at its next read, and the operation that makes it
    // visible.
    let mut pending: BTreeMap<u32, (u32, u32)> = BTreeMap::new();
    // For each object: the number of operations already processed in each chain.
    let mut cursors: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
    // For each chain: the length of its visible prefix, and the read that made it visible.
    let mut prefixes: Vec<(u32, u32)> = vec![(0, u32::MAX); registers.chains.len()];
    for (step, &index) in registers.chains[session as usize].iter().enumerate() {
        if (step as u64 + 1).is_multiple_of(POLL_INTERVAL) && budget.stopped() {
            return Err(Limit::Stopped);
        }
        let op = registers.op(index);
        let Kind::Read(source) = op.kind else {
            if guarantee == Guarantee::ReadYourWrites {
                pending.insert(op.key, (index, index));
            }
            continue;
        };
        let mut visible: Vec<(u32, u32)> = Vec::new();
        match (guarantee, source) {
            (Guarantee::ReadYourWrites, _) => visible.extend(pending.remove(&op.key)),
            (Guarantee::MonotonicReads, _) => {
                visible.extend(pending.remove(&op.key));
                if let Source::Write(write) = source {
                    pending.insert(op.key, (write, index));
                }
            }
            (Guarantee::MonotonicWrites, Source::Write(write)) => {
                // The writer's earlier completed operations become visible.
                let writer = registers.op(write).location;
                let length =
                    writer.previous.map_or(0, |previous| registers.op(previous).location.position + 1);
                extend_prefix(&mut prefixes[writer.session as usize], length, index);
            }
            (Guarantee::WritesFollowReads, Source::Write(write)) => {
                for (prefix, &length) in prefixes.iter_mut().zip(order.prefixes(write)) {
                    extend_prefix(prefix, length, index);
                }
            }
            (Guarantee::AllFour, _) => {
                for (prefix, &length) in prefixes.iter_mut().zip(order.prefixes(index)) {
                    extend_prefix(prefix, length, index);
                }
            }
            _ => {}
        }
        let key = op.key as usize;
        let groups = match guarantee {
            Guarantee::ReadYourWrites | Guarantee::MonotonicReads => &[][..],
            Guarantee::MonotonicWrites | Guarantee::AllFour => &registers.writes[key],
            Guarantee::WritesFollowReads => &registers.reads[key],
        };
        let key_cursors = cursors.entry(op.key).or_insert_with(|| vec![0; groups.len()]);
        for (group, cursor) in groups.iter().zip(key_cursors) {
            let (length, via) = prefixes[group.chain as usize];
            let count = group.count_near(*cursor, length);
            let mut new_ops = &group.operations[*cursor..count.max(*cursor)];
            *cursor = count.max(*cursor);
            if guarantee == Guarantee::WritesFollowReads {
                let mut seen = BTreeSet::new();
                for &read in new_ops {
                    if let Some(Source::Write(write)) = registers.source(read)
                        && seen.insert(write)
                    {
                        visible.push((write, via));
                    }
                }
            } else {
                // The chain's last visible write is enough, because the version order puts the chain's
                // earlier writes before it.
                new_ops = &new_ops[new_ops.len().saturating_sub(1)..];
                visible.extend(new_ops.iter().map(|&write| (write, via)));
            }
        }
        // The list may include the write that this read returned. That is harmless here, and constrains later
        // reads.
        sequences.entry(op.key).or_default().push(SessionRead { read: index, newly_visible: visible });
    }
    Ok(sequences)
}

fn extend_prefix(prefix: &mut (u32, u32), length: u32, via: u32) {
    if prefix.0 < length {
        *prefix = (length, via);
    }
}

/// Returns the version that each write creates in its object. The entries of reads mean nothing.
fn version_numbers(registers: &Registers) -> Vec<u32> {
    let mut latest = vec![0; registers.keys.len()];
    let version = |op: &Op| {
        latest[op.key as usize] += u32::from(op.is_write());
        latest[op.key as usize]
    };
    registers.ops.iter().map(version).collect()
}

/// The versions of one object, and the constraints on their order that do not depend on the observing
/// session.
struct VersionGraph<'a> {
    /// The version of each write, by operation.
    versions: &'a [u32],
    /// Sorted by call time. Version 0 is the initial value, and the write at index i is version i + 1.
    writes: Vec<u32>,
    /// Ordering constraints between versions.
    edges: Vec<(u32, u32, LinkReason)>,
    /// Whether every edge goes from an earlier call to a later one, so that call order is a valid version
    /// order.
    respects_call_order: bool,
}

impl<'a> VersionGraph<'a> {
    fn new(
        registers: &Registers,
        versions: &'a [u32],
        order: &Closure<'_>,
        guarantee: Guarantee,
        key: usize,
    ) -> Self {
        let groups = &registers.writes[key];
        let mut writes = vec![0; groups.iter().map(|group| group.operations.len()).sum()];
        for &write in groups.iter().flat_map(|group| &group.operations) {
            writes[versions[write as usize] as usize - 1] = write;
        }
        let mut graph = Self { versions, writes, edges: Vec::new(), respects_call_order: true };
        for version in 1..=to_u32(graph.writes.len()) {
            graph.edges.push((0, version, LinkReason::Initial));
        }
        // Successive writes have similar pasts, so each search starts where the previous one in its chain has ended.
        let mut counts = vec![0; registers.chains.len()];
        let mut count_past = |group: &ChainOps, write: u32| {
            let count = &mut counts[group.chain as usize];
            *count = group.count_near(*count, order.prefix(write, group.chain));
            *count
        };
        for position in 0..graph.writes.len() {
            let write = graph.writes[position];
            let location = registers.op(write).location;
            if guarantee == Guarantee::AllFour {
                for group in groups {
                    if let Some(last) = count_past(group, write).checked_sub(1) {
                        graph.add_edge(group.operations[last], write, LinkReason::Causal);
                    }
                }
                continue;
            }
            // Find the client's previous write. A write of unknown outcome follows the operations that
            // completed before it.
            let completed_count =
                location.previous.map_or(0, |previous| registers.op(previous).location.position + 1);
            let session_writes = groups.iter().find(|group| group.chain == location.session);
            let last = session_writes.and_then(|group| group.last_within(completed_count));
            if let Some(last) = last {
                graph.add_edge(last, write, LinkReason::Session);
            }
            if guarantee == Guarantee::WritesFollowReads {
                // Skip the reads that precede the client's previous write, whose edges are already implied.
                let sources: SortedSet<u32> = registers.reads[key]
                    .iter()
                    .flat_map(|group| {
                        let count = count_past(group, write);
                        let implied =
                            last.map_or(0, |last| group.count_near(count, order.prefix(last, group.chain)));
                        &group.operations[implied.min(count)..count]
                    })
                    .filter_map(|&read| match registers.source(read) {
                        Some(Source::Write(source)) if source != write => Some(source),
                        _ => None,
                    })
                    .collect();
                for source in sources {
                    graph.add_edge(source, write, LinkReason::Causal);
                }
            }
        }
        graph
    }

    fn version(&self, write: u32) -> u32 {
        self.versions[write as usize]
    }

    fn add_edge(&mut self, before: u32, after: u32, reason: LinkReason) {
        self.respects_call_order &= before < after;
        self.edges.push((self.version(before), self.version(after), reason));
    }

    /// Returns a version order that is consistent with all of these reads, or a cycle if there is none.
    fn solve(
        &self,
        registers: &Registers,
        sequences: &[ReadSequence],
    ) -> Result<Vec<OperationId>, Vec<Link>> {
        // Fast path: call order almost always works, and needs no graph.
        if self.respects_call_order
            && sequences.iter().all(|sequence| agrees_with_call_order(registers, sequence))
        {
            return Ok(self.writes.iter().map(|&write| registers.id(write)).collect());
        }
        let version_count = self.writes.len() + 1;
        let reads = || sequences.iter().flatten();
        let read_edges: usize = reads().map(|entry| entry.newly_visible.len() + 2).sum();
        let mut graph: DiGraph<(), Label> =
            DiGraph::with_capacity(version_count + reads().count(), self.edges.len() + read_edges);
        for _ in 0..version_count {
            graph.add_node(());
        }
        for &(from, to, reason) in &self.edges {
            graph.add_edge(node(from), node(to), Label::Order(reason));
        }
        for sequence in sequences {
            let mut last: Option<NodeIndex> = None;
            for entry in sequence {
                let auxiliary = graph.add_node(());
                if let Some(last) = last {
                    graph.add_edge(last, auxiliary, Label::Next);
                }
                for &(write, via) in &entry.newly_visible {
                    graph.add_edge(node(self.version(write)), auxiliary, Label::Visible(via));
                }
                let returned = match registers.source(entry.read) {
                    Some(Source::Write(write)) => self.version(write),
                    _ => 0,
                };
                graph.add_edge(auxiliary, node(returned), Label::Returned(entry.read));
                last = Some(auxiliary);
            }
        }
        let mut order = Vec::new();
        // `kosaraju_scc` returns the components in reverse topological order.
        for component in kosaraju_scc(&graph) {
            let mut component_versions = component.iter().filter(|node| node.index() < version_count);
            let Some(&version) = component_versions.next() else { continue };
            if component_versions.next().is_some() {
                return Err(self.find_cycle(registers, &graph, &component, version));
            }
            if version.index() > 0 {
                order.push(registers.id(self.writes[version.index() - 1]));
            }
        }
        order.reverse();
        Ok(order)
    }

    fn endpoint(&self, registers: &Registers, version: NodeIndex) -> Endpoint {
        version.index().checked_sub(1).map(|position| registers.id(self.writes[position]))
    }

    /// Returns a cycle through `version` and another version of its strongly connected component.
    fn find_cycle(
        &self,
        registers: &Registers,
        graph: &DiGraph<(), Label>,
        component: &[NodeIndex],
        version: NodeIndex,
    ) -> Vec<Link> {
        let members: SortedSet<NodeIndex> = component.iter().copied().collect();
        let is_version = |node: NodeIndex| node.index() <= self.writes.len();
        let forward = shortest_path(graph, &members, version, |node| node != version && is_version(node));
        let other = forward.last().expect("there is another version").1;
        let back = shortest_path(graph, &members, other, |node| node == version);
        let mut links = Vec::new();
        let mut start: Option<(NodeIndex, u32)> = None;
        for (from, to, label) in forward.into_iter().chain(back) {
            match label {
                Label::Visible(via) => start = Some((from, via)),
                Label::Next => {}
                Label::Order(reason) => {
                    let (from, to) = (self.endpoint(registers, from), self.endpoint(registers, to));
                    links.push(Link { from, to, why: reason });
                }
                Label::Returned(read) => {
                    let (from, via) = start.take().expect("an auxiliary node is entered from a version");
                    let reason = LinkReason::NotOlder { read: registers.id(read), met: registers.id(via) };
                    let (from, to) = (self.endpoint(registers, from), self.endpoint(registers, to));
                    links.push(Link { from, to, why: reason });
                }
            }
        }
        links
    }
}

/// Returns whether call order explains these reads: none returned a write that was called before a visible
/// one.
fn agrees_with_call_order(registers: &Registers, sequence: &ReadSequence) -> bool {
    let mut newest: Option<u32> = None;
    sequence.iter().all(|entry| {
        newest = entry.newly_visible.iter().map(|&(write, _)| write).max().max(newest);
        match registers.source(entry.read) {
            Some(Source::Write(write)) => newest <= Some(write),
            _ => newest.is_none(),
        }
    })
}

fn node(version: u32) -> NodeIndex {
    NodeIndex::new(version as usize)
}

/// Returns a shortest non-empty path within `members` from `start` to a node that satisfies `is_goal`.
fn shortest_path(
    graph: &DiGraph<(), Label>,
    members: &SortedSet<NodeIndex>,
    start: NodeIndex,
    is_goal: impl Fn(NodeIndex) -> bool,
) -> Vec<(NodeIndex, NodeIndex, Label)> {
    let mut reached_by: Vec<Option<(NodeIndex, Label)>> = vec![None; graph.node_count()];
    let mut queue = VecDeque::from([start]);
    let goal = 'search: loop {
        let from = queue.pop_front().expect("the members are strongly connected");
        for edge in graph.edges(from) {
            let to = edge.target();
            if members.contains(&to) && reached_by[to.index()].is_none() {
                reached_by[to.index()] = Some((from, *edge.weight()));
                if is_goal(to) {
                    break 'search to;
                }
                queue.push_back(to);
            }
        }
    };
    let mut steps = Vec::new();
    let mut to = goal;
    loop {
        let (from, label) = reached_by[to.index()].expect("every node on the path was visited");
        steps.push((from, to, label));
        to = from;
        if to == start {
            break;
        }
    }
    steps.reverse();
    steps
}
