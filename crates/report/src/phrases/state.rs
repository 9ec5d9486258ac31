//! Phrases for what a node stores: values with their clocks, log entries, and its entire state.

use anachron_node::{Clock, Command, Datum, Naming as _, Property, Version};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, NodeId, Value, VirtualTime};

use super::{Phrases, list};
use crate::number::count;

/// The maximum number of changes that are listed for a step, and of log entries and values for a node.
pub(super) const MAX_LISTED: usize = 4;

impl Phrases<'_> {
    pub(crate) fn property(&self, property: Property) -> String {
        self.text(&property.label(&self.trace.names()))
    }

    /// Describes a stored value: `x=5`, `x=5 (timestamp 2@n1)`, `the siblings x=1 (vector [1,0]) and x=2 (vector [0,1])`.
    pub(super) fn stored(&self, key: Option<Key>, datum: &Datum) -> String {
        let prefix = key.map(|key| self.key_prefix(key)).unwrap_or_default();
        let show =
            |value: &Value| if self.is_exact { self.text(&value.to_string()) } else { self.value(value) };
        let version = |Version { value, clock }: &Version| {
            let noun = clock_noun(clock);
            let value = value.as_ref().map_or_else(|| "deleted".to_owned(), show);
            format!("{prefix}{value} ({noun} {})", self.text(&clock.format(&self.trace.names())))
        };
        match datum {
            Datum::Value(value) => format!("{prefix}{}", show(value)),
            Datum::Versions(versions) if versions.len() == 1 => version(&versions[0]),
            Datum::Versions(versions) if (2..=MAX_LISTED).contains(&versions.len()) => {
                format!("the siblings {}", list(&versions.iter().map(version).collect::<Vec<_>>()))
            }
            other => format!("{prefix}{}", self.datum(other)),
        }
    }

    /// Describes the command in a log entry: `write x=5`.
    pub(crate) fn entry(&self, datum: &Datum) -> String {
        let (Datum::Entry(entry), false) = (datum, self.is_exact) else { return self.datum(datum) };
        let names = self.trace.names();
        let record = entry.command.request().and_then(|request| self.trace.requests.get(&request));
        self.text(&match (&entry.command, record.map(|&id| self.history.record(id))) {
            (_, Some(record)) => names.operation(record.key, &self.worded_record(record).operation),
            // The arguments of an internal request mean nothing to the user.
            (Command::Request(request), None) => request.operation.name().to_owned(),
            (Command::Named(request), None) => names.request(*request),
            (Command::Own(description), None) => description.clone(),
        })
    }

    /// Describes log entries that are sorted by index: `entry 3 (write x=5)`, `entries 3 to 5`. Returns `None` if there are none.
    pub(super) fn entries(&self, entries: &[(u64, &Datum)]) -> Option<String> {
        Some(match *entries {
            [] => return None,
            [(index, datum)] => format!("entry {index} ({})", self.entry(datum)),
            [(first, _), .., (last, _)] if last.checked_sub(first) == Some(entries.len() as u64 - 1) => {
                format!("entries {first} to {last}")
            }
            _ => format!("{} entries", entries.len()),
        })
    }

    /// Describes a node's state at the end of the trace. The properties in `focus` come first, even if the node lacks them.
    pub(crate) fn final_state(&self, node: NodeId, focus: &[Property]) -> String {
        let status = self.trace.status(node, VirtualTime::MAX);
        let mut parts = vec![match status.role {
            _ if status.down => "crashed".to_owned(),
            "" => "running".to_owned(),
            role => role.to_owned(),
        }];
        parts.extend(status.paused.then(|| "paused".to_owned()));
        parts.extend((status.term > 0).then(|| self.term(status.term)));
        let has_commit_index = status.commit_index > 0 && self.trace.commits_entries();
        parts.extend(has_commit_index.then(|| format!("commit index {}", status.commit_index)));
        let mut parts = vec![parts.join(", ")];
        let fact = |(property, datum)| format!("{} = {}", self.property(property), self.datum(datum));
        let focus: SortedSet<Property> = focus.iter().copied().collect();
        for &property in
            focus.iter().filter(|property| !matches!(property, Property::Matched(_) | Property::Term))
        {
            let datum = self.trace.fact(node, property, usize::MAX);
            parts.push(
                datum.map_or_else(
                    || format!("no {}", self.property(property)),
                    |datum| fact((property, datum)),
                ),
            );
        }
        // The records of a lock service are not the user's data.
        let is_shown = |&(property, _): &(Property, &Datum)| match property {
            Property::Matched(_) => true,
            Property::Grant(_) => false,
            _ => !focus.contains(&property),
        };
        let facts = || self.trace.facts(node).filter(is_shown);
        let values: Vec<_> = facts().filter(|(property, _)| matches!(property, Property::Value(_))).collect();
        parts.extend(values.iter().copied().take(MAX_LISTED).map(fact));
        if values.len() > MAX_LISTED {
            parts.push(count((values.len() - MAX_LISTED) as u64, "more key"));
        }
        let is_indexed = |property| matches!(property, Property::Entry(_) | Property::Accepted(_));
        let others =
            facts().filter(|&(property, _)| !is_indexed(property) && !matches!(property, Property::Value(_)));
        parts.extend(others.take(3 * MAX_LISTED).map(fact));
        let last: Vec<_> = facts().rev().filter(|&(property, _)| is_indexed(property)).take(2).collect();
        parts.extend(last.into_iter().rev().map(fact));
        parts.join("; ")
    }
}

/// Returns whether a property is replicated or durable state, as opposed to a node's bookkeeping.
pub(crate) fn is_essential(property: Property) -> bool {
    !matches!(property, Property::Matched(_) | Property::Follows | Property::Clock | Property::Own(_))
}

pub(crate) fn is_vector(clock: &Clock) -> bool {
    matches!(clock, Clock::Vector(_) | Clock::Dotted { .. })
}

pub(crate) fn clock_noun(clock: &Clock) -> &'static str {
    if is_vector(clock) { "vector" } else { "timestamp" }
}
