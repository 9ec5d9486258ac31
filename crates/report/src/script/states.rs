//! Shows the nodes' state as a lecture does: logs as a table, timestamps as `2@B`, and version vectors as `[3, 1]`.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_node::{Clock, Datum, Naming as _, Property, Version};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{NodeId, Operation, Value, VirtualTime};

use crate::phrases::{Phrases, clock_noun};
use crate::text::{format_value, pad, width, wrap};

/// The number of columns by which a table is indented.
const INDENT: usize = 8;

/// The narrowest space for a node's data.
const MIN_DATA_WIDTH: usize = 20;

/// The label of the line of log indices.
const HEADING: &str = "index";

/// The roles of nodes that only coordinate the replicas.
const ROLES_WITHOUT_DATA: [&str; 4] = ["controller", "master", "instance", "worker"];

type Facts<'a> = BTreeMap<Property, &'a Datum>;

/// Formats a clock with its noun: `timestamp 2@B` or `vector [3, 1]`.
pub(super) fn version(phrases: &Phrases<'_>, clock: &Clock) -> String {
    format!("{} {}", clock_noun(clock), phrases.reading(clock))
}

/// Returns a clock as lectures show it: a dot that directly follows its context is part of that vector.
pub fn without_dot(clock: &Clock) -> Clock {
    match clock {
        Clock::Dotted { dot: dot @ (writer, count), past }
            if *count == 1 || past.contains(&(*writer, count - 1)) =>
        {
            let counts: SortedMap<_, _> = past.iter().chain([dot]).copied().collect();
            Clock::Vector(counts.into_iter().collect())
        }
        _ => clock.clone(),
    }
}

impl Phrases<'_> {
    /// Formats a clock as a script's steps do: `2@B` or `[3, 1]`.
    pub(crate) fn reading(&self, clock: &Clock) -> String {
        self.text(&without_dot(clock).format(&self.trace.names())).replace(',', ", ")
    }
}

/// Formats a value with room for a sentence or a list of siblings.
pub(super) fn whole_value(phrases: &Phrases<'_>, value: &Value) -> String {
    if *value == Value::Null {
        phrases.value(value)
    } else {
        phrases.text(&format_value(&phrases.worded(value), phrases.style))
    }
}

/// Describes a stored object, such as `X=4 [3, 1]`. Returns `None` for any other property.
pub(super) fn object(phrases: &Phrases<'_>, property: Property, datum: &Datum) -> Option<String> {
    let name = |key| phrases.shorten(&phrases.trace.names().key(key));
    match (property, datum) {
        (Property::Value(key), Datum::Value(value)) => {
            Some(format!("{}={}", name(key), whole_value(phrases, value)))
        }
        (Property::Value(key), Datum::Versions(versions)) if !versions.is_empty() => {
            Some(siblings(phrases, &format!("{}=", name(key)), versions))
        }
        (Property::Holder(key), Datum::Holder(holder)) => {
            let token = holder.token.map(|token| format!(" with token {token}")).unwrap_or_default();
            Some(format!("{} held by {}{token}", name(key), phrases.session(holder.client)))
        }
        _ => None,
    }
}

/// Describes a node's copy of an object that a message does not name, such as `4 [3, 1]`.
pub(super) fn copy(phrases: &Phrases<'_>, datum: &Datum) -> String {
    match datum {
        Datum::Versions(versions) if versions.is_empty() => phrases.value(&Value::Null),
        Datum::Versions(versions) => siblings(phrases, "", versions),
        Datum::Value(value) => whole_value(phrases, value),
        other => phrases.datum(other),
    }
}

/// Lists versions, each after `prefix` and with its clock.
fn siblings(phrases: &Phrases<'_>, prefix: &str, versions: &[Version]) -> String {
    let described = versions.iter().map(|Version { value, clock }| {
        let value = value.as_ref().map_or_else(|| "deleted".to_owned(), |value| whole_value(phrases, value));
        match without_dot(clock) {
            Clock::Vector(_) => format!("{prefix}{value} {}", phrases.reading(clock)),
            _ => format!("{prefix}{value} ({})", phrases.reading(clock)),
        }
    });
    let noun = if versions.len() > 1 { "siblings " } else { "" };
    format!("{noun}{}", described.collect::<Vec<_>>().join(" and "))
}

/// Returns the client's operation in a log entry.
pub(super) fn record_in<'a>(phrases: &Phrases<'a>, entry: &Datum) -> Option<&'a Record> {
    let Datum::Entry(entry) = entry else { return None };
    Some(phrases.history.record(*phrases.trace.requests.get(&entry.command.request()?)?))
}

/// Names an operation in a log: `X=5`, `acquire L`.
pub(super) fn command(phrases: &Phrases<'_>, record: &Record) -> String {
    let names = phrases.trace.names();
    match &phrases.worded_record(record).operation {
        Operation::Write(value) => {
            format!("{}={}", phrases.shorten(&names.key(record.key)), phrases.value(value))
        }
        operation => phrases.shorten(&names.operation(record.key, operation)),
    }
}

/// Returns what a node had published by a time. For a node that is down, that is its state before the crash.
fn facts_at<'a>(phrases: &Phrases<'a>, node: NodeId, at: VirtualTime) -> Facts<'a> {
    let inputs = phrases.trace.steps_of(node, ..).take_while(|(_, input)| input.at <= at);
    let mut facts = Facts::new();
    for &(property, _, after) in inputs.flat_map(|(_, input)| &input.changes) {
        match after {
            Some(datum) => facts.insert(property, datum),
            None => facts.remove(&property),
        };
    }
    facts
}

/// Returns the initial values that a node still has, because it stores no other.
fn initial_values<'a>(phrases: &Phrases<'a>, node: NodeId, facts: &Facts<'_>, at: VirtualTime) -> Facts<'a> {
    if ROLES_WITHOUT_DATA.contains(&phrases.trace.status(node, at).role) {
        return Facts::new();
    }
    let initial = phrases.trace.initial_values.iter().map(|(&key, value)| (Property::Value(key), value));
    initial.filter(|(property, _)| !facts.contains_key(property)).collect()
}

/// Returns whether a node's log had an entry at a time.
pub(super) fn has_entries(phrases: &Phrases<'_>, node: NodeId, at: VirtualTime) -> bool {
    let trace = phrases.trace;
    let end = trace.steps.partition_point(|step| step.at <= at);
    let mut latest_first =
        trace.steps_of(node, ..end).rev().flat_map(|(_, input)| input.changes.iter().rev());
    let mut superseded = BTreeSet::new();
    trace.has_log
        && latest_first.any(|&(property, _, after)| {
            matches!(property, Property::Entry(index) if superseded.insert(index))
                && matches!(after, Some(Datum::Entry(_)))
        })
}

/// Describes a node's role and term, or says that it is down.
pub(super) fn role(phrases: &Phrases<'_>, node: NodeId, at: VirtualTime) -> String {
    let status = phrases.trace.status(node, at);
    if status.down {
        return "down".to_owned();
    }
    let parts = [
        Some(status.role.to_owned()),
        status.paused.then(|| "paused".to_owned()),
        (status.term > 0).then(|| phrases.term(status.term)),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// The nodes' roles, and their logs or values.
#[derive(Clone, Debug, Default)]
pub struct StateTable {
    /// The log indices at which any node has an entry, in order.
    pub indices: Vec<u64>,
    /// A row for each node.
    pub nodes: Vec<NodeState>,
}

/// A row of a [`StateTable`].
#[derive(Clone, Debug)]
pub struct NodeState {
    /// The node's name.
    pub name: String,
    /// The role, the term and the commit index.
    pub role: String,
    /// The node's entry at each of the table's indices.
    pub cells: Vec<Option<Cell>>,
    /// The stored values, unless the log implies them.
    pub values: String,
}

/// A log entry in a [`StateTable`].
#[derive(Clone, Debug)]
pub struct Cell {
    /// The entry's term, followed by any operation.
    pub text: String,
    /// The entry's term, or 0 if the protocol's entries have none.
    pub term: u64,
    /// Whether the node has accepted the entry, and does not know it to be chosen.
    pub is_proposal: bool,
    /// Whether the entry has a client's operation.
    pub has_operation: bool,
}

impl StateTable {
    /// Returns the state at a time, with at most the last `max_indices` indices of the logs.
    pub(super) fn new(phrases: &Phrases<'_>, at: VirtualTime, max_indices: usize) -> Self {
        let facts: Vec<Facts<'_>> = phrases.trace.nodes().map(|node| facts_at(phrases, node, at)).collect();
        let indices = facts.iter().flat_map(BTreeMap::keys).filter_map(|property| match property {
            Property::Entry(index) | Property::Accepted(index) => Some(*index),
            _ => None,
        });
        let mut indices = Vec::from_iter(indices.collect::<SortedSet<u64>>());
        indices.drain(..indices.len().saturating_sub(max_indices));

        let nodes = phrases.trace.nodes().zip(&facts).map(|(node, facts)| {
            let status = phrases.trace.status(node, at);
            let mut role = role(phrases, node, at);
            if phrases.trace.has_log && !status.down && status.term.max(status.commit_index) > 0 {
                role = format!("{role}, commit {}", status.commit_index);
            }
            // A log implies the stored values only if it starts at the first index, and never implies the initial ones.
            let mut shown = initial_values(phrases, node, facts, at);
            if !facts.contains_key(&Property::Entry(1)) {
                shown.extend(facts);
            }
            let values = values(phrases, &shown);
            let cells = indices.iter().map(|&index| Cell::at(phrases, facts, index)).collect();
            NodeState { name: phrases.node(node), role, cells, values }
        });
        Self { nodes: nodes.collect(), indices }
    }
}

impl Cell {
    fn at(phrases: &Phrases<'_>, facts: &Facts<'_>, index: u64) -> Option<Self> {
        let chosen = facts.get(&Property::Entry(index));
        let entry = chosen.or_else(|| facts.get(&Property::Accepted(index)))?;
        let text = if chosen.is_some() { cell(phrases, entry) } else { accepted_cell(phrases, entry) };
        let term = if let Datum::Entry(entry) = entry { entry.term } else { 0 };
        Some(Self {
            text,
            term,
            is_proposal: chosen.is_none(),
            has_operation: record_in(phrases, entry).is_some(),
        })
    }
}

/// Returns the lines of a table with each node's role, and its log or its values.
pub(super) fn table(phrases: &Phrases<'_>, at: VirtualTime) -> Vec<String> {
    let table = StateTable::new(phrases, at, usize::MAX);
    let name_width = table.nodes.iter().map(|node| width(&node.name)).max().unwrap_or(0);
    let names: Vec<String> = table.nodes.iter().map(|node| pad(&node.name, name_width)).collect();
    let mut labels: Vec<String> =
        table.nodes.iter().zip(&names).map(|(node, name)| format!("{name}  {}", node.role)).collect();

    // On a narrow screen, the roles precede the data.
    let mut rows = Vec::new();
    if labels.iter().any(|label| INDENT + width(label) + MIN_DATA_WIDTH > phrases.style.width) {
        rows = std::mem::replace(&mut labels, names);
    }
    let label_width = labels.iter().map(|label| width(label)).fold(HEADING.len(), usize::max) + 2;
    let data_width = phrases.style.width.saturating_sub(INDENT + label_width).max(MIN_DATA_WIDTH);
    let row = |label: &str, data: &str| format!("{}{data}", pad(label, label_width)).trim_end().to_owned();

    let blocks = log_blocks(&table, data_width);
    let heading = format!("{HEADING:>width$}", width = label_width - 2);
    for block in &blocks {
        rows.extend(
            std::iter::once(&heading).chain(&labels).zip(block).map(|(label, cells)| row(label, cells)),
        );
    }

    for (NodeState { name, values, .. }, label) in table.nodes.iter().zip(&labels) {
        if !blocks.is_empty() {
            if !values.is_empty() {
                rows.extend(wrap(&format!("{name} has {values}"), label_width + data_width));
            }
            continue;
        }

        let lines = wrap(if values.is_empty() { "no data" } else { values }, data_width);
        rows.extend(
            lines.iter().enumerate().map(|(index, line)| row(if index == 0 { label } else { "" }, line)),
        );
    }
    rows
}

fn values(phrases: &Phrases<'_>, facts: &Facts<'_>) -> String {
    let describe = |(&property, &datum): (&Property, &&Datum)| match (property, datum) {
        (Property::Vector, Datum::Clock(clock)) => Some(version(phrases, clock)),
        (Property::Fence(_), _) => Some(format!("seen token {}", phrases.datum(datum))),
        (Property::Clock, _) => Some(format!("clock {}", phrases.datum(datum))),
        _ => object(phrases, property, datum),
    };
    facts.iter().filter_map(describe).collect::<Vec<_>>().join("; ")
}

/// Lays out the logs with a column per index. Each block fits in `columns`, and has a line of indices and a line per node.
fn log_blocks(table: &StateTable, columns: usize) -> Vec<Vec<String>> {
    let mut blocks: Vec<Vec<String>> = Vec::new();
    for (position, index) in table.indices.iter().enumerate() {
        let index = index.to_string();
        let entries =
            table.nodes.iter().map(|node| node.cells[position].as_ref().map_or("", |cell| &cell.text));
        let cells: Vec<&str> = std::iter::once(&*index).chain(entries).collect();
        let widest = cells.iter().map(|cell| width(cell)).max().unwrap_or(0);

        if blocks.last().is_none_or(|block| width(&block[0]) + widest > columns) {
            blocks.push(vec![String::new(); cells.len()]);
        }
        for (line, cell) in blocks.last_mut().into_iter().flatten().zip(&cells) {
            *line += &pad(cell, widest + if widest > 2 { 2 } else { 1 });
        }
    }
    blocks
}

/// Formats an entry as its term, followed by its client's operation if it has one: `4` or `2:X=5`.
fn cell(phrases: &Phrases<'_>, datum: &Datum) -> String {
    let term = if let Datum::Entry(entry) = datum { entry.term } else { 0 };
    let number = phrases.trace.terms.number(term, &phrases.trace.names());
    match (term, record_in(phrases, datum)) {
        (0, Some(record)) => command(phrases, record),
        (0, None) => phrases.shorten(&phrases.entry(datum)),
        (_, Some(record)) => format!("{number}:{}", command(phrases, record)),
        (_, None) => number,
    }
}

/// Formats a proposal that a node has accepted, but does not know to be chosen: `X=5 accepted in round 2`.
pub(super) fn accepted_cell(phrases: &Phrases<'_>, datum: &Datum) -> String {
    let round = if let Datum::Entry(entry) = datum { entry.term } else { 0 };
    let proposal = record_in(phrases, datum).map(|record| command(phrases, record) + " ");
    format!("{}accepted in round {round}", proposal.unwrap_or_default())
}
