//! Shows the nodes' state as a lecture does: logs as a table, timestamps as `2@B`, and version vectors as `[3, 1]`.

use std::collections::BTreeMap;

use anachron_history::Record;
use anachron_node::{Clock, Datum, Naming as _, Property, Version};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, Operation, Value, VirtualTime};

use crate::phrases::Phrases;
use crate::text::{format_value, pad, width, wrap};

/// The number of columns by which a table is indented.
const INDENT: usize = 8;

/// The narrowest space for a node's data.
const MIN_DATA_WIDTH: usize = 20;

/// The label of the line of log indices.
const HEADING: &str = "index";

type Facts<'a> = BTreeMap<Property, &'a Datum>;

/// Formats a clock with its noun: `timestamp 2@B` or `vector [3, 1]`.
pub(super) fn version(phrases: &Phrases<'_>, clock: &Clock) -> String {
    let noun = if matches!(clock, Clock::Vector(_) | Clock::Dotted { .. }) { "vector" } else { "timestamp" };
    format!("{noun} {}", reading(phrases, clock))
}

/// Returns a clock as lectures show it: a dot that directly follows its context is part of that vector.
#[doc(hidden)]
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

fn reading(phrases: &Phrases<'_>, clock: &Clock) -> String {
    phrases.text(&without_dot(clock).format(&phrases.trace.names())).replace(',', ", ")
}

/// Formats a value with room for a sentence or a list of siblings.
pub(super) fn whole_value(phrases: &Phrases<'_>, value: &Value) -> String {
    if *value == Value::Null {
        phrases.value(value)
    } else {
        phrases.text(&format_value(value, phrases.style))
    }
}

/// Describes a stored object, such as `X=4 [3, 1]`. Returns `None` for any other property.
pub(super) fn object(phrases: &Phrases<'_>, property: Property, datum: &Datum) -> Option<String> {
    let name = |key| phrases.shorten(&phrases.trace.names().key(key));
    match (property, datum) {
        (Property::Value(key), Datum::Value(value)) => {
            Some(format!("{}={}", name(key), whole_value(phrases, value)))
        }
        (Property::Value(key), Datum::Versions(versions)) => {
            let describe = |Version { value, clock }: &Version| {
                let value =
                    value.as_ref().map_or_else(|| "deleted".to_owned(), |value| whole_value(phrases, value));
                let clock = reading(phrases, clock);
                if clock.starts_with('[') {
                    format!("{}={value} {clock}", name(key))
                } else {
                    format!("{}={value} ({clock})", name(key))
                }
            };
            let prefix = if versions.len() > 1 { "siblings " } else { "" };
            (!versions.is_empty()).then(|| {
                format!("{prefix}{}", versions.iter().map(describe).collect::<Vec<_>>().join(" and "))
            })
        }
        (Property::Holder(key), Datum::Holder(holder)) => {
            let token = holder.token.map(|token| format!(" with token {token}")).unwrap_or_default();
            Some(format!("{} held by {}{token}", name(key), phrases.session(holder.client)))
        }
        _ => None,
    }
}

/// Returns the client's operation in a log entry.
pub(super) fn record_in<'a>(phrases: &Phrases<'a>, entry: &Datum) -> Option<&'a Record> {
    let Datum::Entry(entry) = entry else { return None };
    Some(phrases.history.record(*phrases.trace.requests.get(&entry.command.request()?)?))
}

/// Names an operation in a log: `X=5`, `acquire L`.
pub(super) fn command(phrases: &Phrases<'_>, record: &Record) -> String {
    let names = phrases.trace.names();
    match &record.operation {
        Operation::Write(value) => {
            format!("{}={}", phrases.shorten(&names.key(record.key)), phrases.value(value))
        }
        operation => phrases.shorten(&names.operation(record.key, operation)),
    }
}

/// Returns what a node had published by a time. For a node that is down, that is its state before the crash.
pub(super) fn facts_at<'a>(phrases: &Phrases<'a>, node: NodeId, at: VirtualTime) -> Facts<'a> {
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

fn role(phrases: &Phrases<'_>, node: NodeId, at: VirtualTime) -> String {
    let status = phrases.trace.status(node, at);
    if status.down {
        return "down".to_owned();
    }
    let parts = [
        Some(status.role.to_owned()),
        status.paused.then(|| "paused".to_owned()),
        (status.term > 0).then(|| phrases.term(status.term)),
        (phrases.trace.has_log && status.term.max(status.commit_index) > 0)
            .then(|| format!("commit {}", status.commit_index)),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(", ")
}

/// Returns the lines of a table with each node's role, and its log or its values.
pub(super) fn table(phrases: &Phrases<'_>, at: VirtualTime) -> Vec<String> {
    let nodes = || phrases.trace.nodes();
    let name_width = nodes().map(|node| width(&phrases.node(node))).max().unwrap_or(0);
    let names: Vec<String> = nodes().map(|node| pad(&phrases.node(node), name_width)).collect();
    let mut labels: Vec<String> =
        nodes().zip(&names).map(|(node, name)| format!("{name}  {}", role(phrases, node, at))).collect();

    // On a narrow screen, the roles precede the data.
    let mut rows = Vec::new();
    if labels.iter().any(|label| INDENT + width(label) + MIN_DATA_WIDTH > phrases.style.width) {
        rows = std::mem::replace(&mut labels, names);
    }
    let label_width = labels.iter().map(|label| width(label)).fold(HEADING.len(), usize::max) + 2;
    let data_width = phrases.style.width.saturating_sub(INDENT + label_width).max(MIN_DATA_WIDTH);
    let row = |label: &str, data: &str| format!("{}{data}", pad(label, label_width)).trim_end().to_owned();

    let facts: Vec<Facts<'_>> = nodes().map(|node| facts_at(phrases, node, at)).collect();
    let blocks = log_blocks(phrases, &facts, data_width);
    let heading = format!("{HEADING:>width$}", width = label_width - 2);
    for block in &blocks {
        rows.extend(
            std::iter::once(&heading).chain(&labels).zip(block).map(|(label, cells)| row(label, cells)),
        );
    }

    for (node, (label, facts)) in nodes().zip(labels.iter().zip(&facts)) {
        let values = values(phrases, facts);
        if !blocks.is_empty() {
            // A log implies the values only if it starts at the first index.
            if !values.is_empty() && !facts.contains_key(&Property::Entry(1)) {
                rows.extend(wrap(&format!("{} has {values}", phrases.node(node)), label_width + data_width));
            }
            continue;
        }

        let lines = wrap(if values.is_empty() { "no data" } else { &values }, data_width);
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
fn log_blocks(phrases: &Phrases<'_>, facts: &[Facts<'_>], columns: usize) -> Vec<Vec<String>> {
    let mut indices: Vec<u64> = Vec::new();
    for property in facts.iter().flat_map(BTreeMap::keys) {
        if let Property::Entry(index) | Property::Accepted(index) = property
            && let Err(position) = indices.binary_search(index)
        {
            indices.insert(position, *index);
        }
    }

    let mut blocks: Vec<Vec<String>> = Vec::new();
    for index in indices {
        let entries = facts.iter().map(|facts| match facts.get(&Property::Entry(index)) {
            Some(entry) => Some(cell(phrases, entry)),
            None => facts.get(&Property::Accepted(index)).map(|entry| accepted_cell(phrases, entry)),
        });
        let cells: Vec<String> =
            std::iter::once(index.to_string()).chain(entries.map(Option::unwrap_or_default)).collect();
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
fn accepted_cell(phrases: &Phrases<'_>, datum: &Datum) -> String {
    let round = if let Datum::Entry(entry) = datum { entry.term } else { 0 };
    let proposal = record_in(phrases, datum).map(|record| command(phrases, record) + " ");
    format!("{}accepted in round {round}", proposal.unwrap_or_default())
}
