//! Finds cycles in the ordering constraints between operations, and checks the facts that describe them.
//!
//! ```text
//! op1 precedes op2 in real time, op2 precedes op3 because op3 read its write, op3 precedes op1 because …
//! ```
//!
//! Three kinds of edge order one operation before another in every linearization:
//! - Real-time order.
//! - A read follows its *source*, the write that it observed, if that write is uniquely determined.
//! - No write comes between a source and its read. A write that precedes the read therefore precedes the
//!   source, and a write that follows the source follows the read.
//!
//! Edges are added until a cycle appears or a fixed point is reached. The shortest cycle is reported, with
//! the reason for each edge. This is Adya's direct serialization graph with real-time edges, as in Elle
//! (Kingsbury and Alvaro, VLDB 2020), except that the write order is inferred rather than given.
//!
//! A source is determined only if real-time order excludes every other writer of the value, so repeated
//! values are handled correctly. Choices between several possible sources are left to the exhaustive search.

use std::collections::VecDeque;
use std::sync::Arc;

use anachron_sorted::SortedMap;
use anachron_vocabulary::OperationId;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::EdgeRef;

use super::candidate::Candidate;
use super::fact::{Exclusion, Fact, Point};
use super::kind::AnomalyKind;
use super::render::{Renderer, cycle};
use super::subject::Subject;
use crate::transactions::Dependency;

/// The maximum number of operations in the graph. It is limited because the search takes cubic time.
const MAX_OPERATIONS: usize = 64;

/// The maximum number of facts in a readable argument. Beyond this, the exhaustive search is reported
/// instead.
const MAX_FACTS: usize = 30;

// ---- Fact checks ----

/// Checks [`Fact::Source`]: every writer of the value that `read` observed, other than `source`, is ruled
/// out.
pub(crate) fn source_holds(
    subject: &Subject<'_>,
    read: OperationId,
    source: Point,
    excluded: &[(Point, Exclusion)],
) -> bool {
    let Some(value) = subject.observed_value(read) else { return false };
    let reasons_hold = excluded.iter().all(|(point, reason)| match (point, reason) {
        (Some(writer), Exclusion::BeganAfter) => subject.precedes(read, *writer),
        (None, Exclusion::BeganAfter) => false,
        (point, Exclusion::Replaced(overwriter)) => {
            subject.includes(*overwriter)
                && subject.precedes(*overwriter, read)
                && subject.implies_other_value(*overwriter, value)
                && point.is_none_or(|writer| subject.precedes(writer, *overwriter))
        }
    });
    let mut candidates: Vec<Point> = subject.writers(value).into_iter().map(Some).collect();
    candidates.extend((subject.initial() == value).then_some(None));
    candidates.retain(|candidate| excluded.iter().all(|(point, _)| point != candidate));
    reasons_hold && subject.includes(read) && source != Some(read) && candidates == [source]
}

/// Returns whether `a` is the initial state and `b` is not, or one of `facts` orders `a` before `b`.
fn is_before(a: Point, b: Point, facts: &[Fact]) -> bool {
    (a.is_none() && b.is_some()) || facts.iter().any(|fact| edge(fact) == Some((a, b)))
}

/// Returns the pair of points that a fact orders.
fn edge(fact: &Fact) -> Option<(Point, Point)> {
    match fact {
        Fact::FinishedBefore { earlier, later } | Fact::Depends(Dependency { earlier, later, .. }) => {
            Some((Some(*earlier), Some(*later)))
        }
        Fact::Source { read, source, .. } => Some((*source, Some(*read))),
        Fact::BeforeSource { path, source } => Some((*path.first()?, *source)),
        Fact::AfterRead { path, read } => Some((Some(*read), *path.last()?)),
        Fact::Of { fact, .. } => edge(fact),
        _ => None,
    }
}

/// Returns whether `facts` establish every edge of the path.
fn path_holds(path: &[Point], facts: &[Fact]) -> bool {
    path.len() >= 2 && path.windows(2).all(|step| is_before(step[0], step[1], facts))
}

/// Returns whether the operation definitely took effect and may have changed the state.
fn is_definite_write(subject: &Subject<'_>, id: OperationId, facts: &[Fact]) -> bool {
    let is_source =
        facts.iter().any(|fact| matches!(fact, Fact::Source { source, .. } if *source == Some(id)));
    subject.may_change(id) && (subject.is_ok(id) || is_source)
}

/// Returns whether `facts` establish `source` as the source of `read`.
fn has_source(read: OperationId, source: Point, facts: &[Fact]) -> bool {
    facts
        .iter()
        .any(|fact| matches!(fact, Fact::Source { read: r, source: s, .. } if *r == read && *s == source))
}

/// Checks [`Fact::BeforeSource`]: a write that precedes a read also precedes that read's source.
pub(crate) fn before_source_holds(
    subject: &Subject<'_>,
    path: &[Point],
    source: Point,
    facts: &[Fact],
) -> bool {
    let (Some(Some(writer)), Some(Some(read))) = (path.first(), path.last()) else { return false };
    Some(*writer) != source
        && writer != read
        && is_definite_write(subject, *writer, facts)
        && has_source(*read, source, facts)
        && path_holds(path, facts)
}

/// Checks [`Fact::AfterRead`]: a write that follows a read's source also follows that read.
pub(crate) fn after_read_holds(
    subject: &Subject<'_>,
    path: &[Point],
    read: OperationId,
    facts: &[Fact],
) -> bool {
    let (Some(source), Some(Some(writer))) = (path.first(), path.last()) else { return false };
    Some(*writer) != *source
        && *writer != read
        && is_definite_write(subject, *writer, facts)
        && has_source(read, *source, facts)
        && path_holds(path, facts)
}

/// Checks [`Fact::Ring`]: `facts` order each point before the next, and the last before the first.
pub(crate) fn cycle_holds(points: &[Point], facts: &[Fact]) -> bool {
    let (Some(first), Some(last)) = (points.first(), points.last()) else { return false };
    points.len() >= 2 && path_holds(points, facts) && is_before(*last, *first, facts)
}

// ---- Cycle search ----

/// Returns the [`Fact::Source`] of a read if all other writers of its value can be excluded.
fn unique_source(subject: &Subject<'_>, ids: &[OperationId], read: OperationId) -> Option<Fact> {
    let value = subject.observed_value(read)?;
    let mut candidates: Vec<Point> = subject.writers(value).into_iter().map(Some).collect();
    candidates.extend((subject.initial() == value).then_some(None));
    let mut excluded = Vec::new();
    let mut remaining = Vec::new();
    for point in candidates {
        let find_overwriter = || {
            ids.iter().copied().find(|&overwriter| {
                subject.precedes(overwriter, read)
                    && subject.implies_other_value(overwriter, value)
                    && point.is_none_or(|writer| subject.precedes(writer, overwriter))
            })
        };
        match point {
            Some(writer) if subject.precedes(read, writer) => excluded.push((point, Exclusion::BeganAfter)),
            _ => match find_overwriter() {
                Some(overwriter) => excluded.push((point, Exclusion::Replaced(overwriter))),
                None => remaining.push(point),
            },
        }
    }
    match remaining.as_slice() {
        [source] if *source != Some(read) => Some(Fact::Source { read, source: *source, excluded }),
        _ => None,
    }
}

/// A graph of ordering constraints, each labelled with the fact that justifies it. Edges from the initial
/// state need no fact.
struct PrecedenceGraph {
    graph: DiGraph<Point, Option<Fact>>,
    nodes: SortedMap<Point, NodeIndex>,
    /// The [`Fact::Source`] of each read that has a unique source, across all registers.
    sources: Vec<Fact>,
}

/// Splits a [`Fact::Of`] into its register and inner fact. Other facts have no register.
fn split_register(fact: &Fact) -> (Option<&Arc<str>>, &Fact) {
    match fact {
        Fact::Of { register, fact } => (Some(register), fact),
        fact => (None, fact),
    }
}

impl PrecedenceGraph {
    /// Adds the edge that `fact` establishes, if any. Returns whether the edge is new.
    fn add_edge(&mut self, fact: Fact) -> bool {
        let Some((from, to)) = edge(&fact) else { return false };
        let (from, to) = (self.nodes[&from], self.nodes[&to]);
        let is_new = self.graph.find_edge(from, to).is_none();
        if is_new {
            self.graph.add_edge(from, to, Some(fact));
        }
        is_new
    }

    /// Returns the shortest path with at least one edge. Ties go to the nodes that were added first, so that
    /// the explanation is deterministic.
    fn shortest_path(&self, from: Point, to: Point) -> Option<Vec<Point>> {
        let (start, goal) = (self.nodes[&from], self.nodes[&to]);
        let mut came_from: SortedMap<NodeIndex, NodeIndex> = SortedMap::new();
        let mut queue = VecDeque::from([start]);
        while let Some(node) = queue.pop_front() {
            let mut targets: Vec<NodeIndex> = self.graph.edges(node).map(|e| e.target()).collect();
            anachron_sorted::ascending(&mut targets);
            for target in targets {
                if came_from.contains_key(&target) {
                    continue;
                }
                came_from.insert(target, node);
                if target == goal {
                    return Some(self.reconstruct_path(&came_from, start, goal));
                }
                queue.push_back(target);
            }
        }
        None
    }

    fn reconstruct_path(
        &self,
        came_from: &SortedMap<NodeIndex, NodeIndex>,
        start: NodeIndex,
        goal: NodeIndex,
    ) -> Vec<Point> {
        let mut path = vec![self.graph[goal]];
        let mut node = came_from[&goal];
        while node != start {
            path.push(self.graph[node]);
            node = came_from[&node];
        }
        path.push(self.graph[start]);
        path.reverse();
        path
    }

    /// Returns the shortest cycle, without repeating its first point. Ties go to the cycle with the most
    /// reads.
    fn shortest_cycle(&self, is_read: impl Fn(OperationId) -> bool) -> Option<Vec<Point>> {
        let cycles = self.nodes.keys().filter_map(|&point| self.shortest_path(point, point));
        let reads = |cycle: &[Point]| cycle[1..].iter().filter(|point| point.is_some_and(&is_read)).count();
        let mut cycle = cycles.min_by_key(|cycle| (cycle.len(), std::cmp::Reverse(reads(cycle))))?;
        cycle.pop();
        Some(cycle)
    }

    /// Appends the facts that justify the edge from `from` to `to`, premises first and without duplicates.
    fn justify_edge(&self, from: Point, to: Point, justification: &mut Vec<Fact>) {
        let edge_index = self.graph.find_edge(self.nodes[&from], self.nodes[&to]);
        let Some(fact) = edge_index.and_then(|index| self.graph[index].as_ref()) else { return };
        if justification.contains(fact) {
            return;
        }
        let (register, inner) = split_register(fact);
        let (path, read, source) = match inner {
            Fact::BeforeSource { path, source } => (path, *path.last().unwrap_or(&None), *source),
            Fact::AfterRead { path, read } => (path, Some(*read), path[0]),
            _ => {
                justification.push(fact.clone());
                return;
            }
        };
        let is_source =
            |fact: &&Fact| split_register(fact).0 == register && edge(fact) == Some((source, read));
        let source_fact = self.sources.iter().find(is_source).expect("an inferred edge has a source fact");
        if !justification.contains(source_fact) {
            justification.push(source_fact.clone());
        }
        for step in path.windows(2) {
            self.justify_edge(step[0], step[1], justification);
        }
        justification.push(fact.clone());
    }
}

/// Finds a cycle among the counterexample's operations on a single register.
pub(crate) fn find_cycle(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let views = [(Arc::from(""), subject.clone())];
    find_cycle_across(subject, &views, ids, &|_, fact| fact)
        .map(|(_, candidate)| candidate)
        .into_iter()
        .collect()
}

/// Finds a cycle across several registers. Each view is a projection of `subject` onto one register, and
/// `wrap` turns a fact about a view into a fact about `subject`.
pub(crate) fn find_cycle_across(
    subject: &Subject<'_>,
    views: &[(Arc<str>, Subject<'_>)],
    ids: &[OperationId],
    wrap: &dyn Fn(&Arc<str>, Fact) -> Fact,
) -> Option<(Vec<Point>, Candidate)> {
    // The source facts of each view, not yet wrapped.
    let sources: Vec<Vec<Fact>> = views
        .iter()
        .map(|(_, view)| {
            let in_view = ids.iter().filter(|&&id| view.includes(id));
            let mut sources: Vec<Fact> = in_view.filter_map(|&id| unique_source(view, ids, id)).collect();
            anachron_sorted::by_key(&mut sources, Fact::operations);
            sources
        })
        .collect();
    let mut ids: Vec<OperationId> = ids.iter().copied().filter(|&id| subject.is_ok(id)).collect();
    ids.extend(sources.iter().flatten().filter_map(|fact| match fact {
        Fact::Source { source, .. } => *source,
        _ => None,
    }));
    anachron_sorted::by_key(&mut ids, |&id| (subject.record(id).call, id));
    ids.dedup();
    if ids.len() > MAX_OPERATIONS {
        return None;
    }
    let wrapped = views
        .iter()
        .zip(&sources)
        .flat_map(|((name, _), facts)| facts.iter().map(move |fact| wrap(name, fact.clone())));
    let mut precedence =
        PrecedenceGraph { graph: DiGraph::new(), nodes: SortedMap::new(), sources: wrapped.collect() };
    for point in std::iter::once(None).chain(ids.iter().copied().map(Some)) {
        let node = precedence.graph.add_node(point);
        precedence.nodes.insert(point, node);
    }
    // Add the source edges first, because they are more informative than a parallel real-time edge.
    for fact in precedence.sources.clone() {
        precedence.add_edge(fact);
    }
    for &earlier in &ids {
        for &later in ids.iter().filter(|&&later| subject.precedes(earlier, later)) {
            precedence.add_edge(Fact::FinishedBefore { earlier, later });
        }
    }
    for &id in &ids {
        let (start, node) = (precedence.nodes[&None], precedence.nodes[&Some(id)]);
        if precedence.graph.find_edge(start, node).is_none() {
            precedence.graph.add_edge(start, node, None);
        }
    }
    loop {
        // Break ties by the number of reads only if there are several registers.
        let is_read = |id| views.len() > 1 && subject.record(id).operation.is_read();
        if let Some(cycle) = precedence.shortest_cycle(is_read) {
            return build_candidate(subject, &precedence, cycle.clone()).map(|candidate| (cycle, candidate));
        }
        let mut new_facts = Vec::new();
        for ((name, view), sources) in views.iter().zip(&sources) {
            let inferred = infer_edges(view, &precedence, sources, &ids);
            new_facts.extend(inferred.into_iter().map(|fact| wrap(name, fact)));
        }
        let mut progress = false;
        for fact in new_facts {
            progress |= precedence.add_edge(fact);
        }
        if !progress {
            return None;
        }
    }
}

/// Returns the edges that one inference step derives from the sources of one register.
fn infer_edges(
    subject: &Subject<'_>,
    precedence: &PrecedenceGraph,
    sources: &[Fact],
    ids: &[OperationId],
) -> Vec<Fact> {
    let relevant = ids.iter().copied().filter(|&id| subject.includes(id));
    let writers: Vec<OperationId> = relevant.filter(|&id| is_definite_write(subject, id, sources)).collect();
    let mut inferred = Vec::new();
    for fact in sources {
        let Fact::Source { read, source, .. } = fact else { continue };
        for &writer in writers.iter().filter(|&&id| id != *read && Some(id) != *source) {
            if let Some(path) = precedence.shortest_path(Some(writer), Some(*read))
                && precedence.shortest_path(Some(writer), *source).is_none()
            {
                inferred.push(Fact::BeforeSource { path, source: *source });
            }
            if let Some(path) = precedence.shortest_path(*source, Some(writer))
                && precedence.shortest_path(Some(*read), Some(writer)).is_none()
            {
                inferred.push(Fact::AfterRead { path, read: *read });
            }
        }
    }
    inferred
}

/// Builds the argument for the cycle through `points`. Returns `None` if it needs more than [`MAX_FACTS`]
/// facts.
fn build_candidate(
    subject: &Subject<'_>,
    precedence: &PrecedenceGraph,
    points: Vec<Point>,
) -> Option<Candidate> {
    let renderer = Renderer::new(subject);
    let mut justification = Vec::new();
    let mut closed = points.clone();
    closed.push(points[0]);
    for step in closed.windows(2) {
        precedence.justify_edge(step[0], step[1], &mut justification);
    }
    if justification.len() > MAX_FACTS {
        return None;
    }
    let mut listed: Vec<OperationId> = justification.iter().flat_map(Fact::operations).collect();
    anachron_sorted::by_key(&mut listed, |&id| (subject.record(id).call, id));
    listed.dedup();
    let mut sentences = vec![listed.into_iter().map(Fact::Did).collect::<Vec<_>>()];
    sentences.extend(justification.into_iter().map(|fact| vec![fact]));
    let descriptions: Vec<String> = points
        .iter()
        .map(|point| point.map_or_else(|| "the initial state".to_owned(), |id| renderer.operation(id)))
        .collect();
    let headline = format!("each of these operations must precede the next: {}", cycle(&descriptions));
    sentences.push(vec![Fact::Ring(points)]);
    Some(Candidate { kind: AnomalyKind::Cycle, headline, sentences })
}
