//! The invariants of the ABD register, for nodes that report their registers:
//!
//! ```text
//! @state {"protocol":"abd","registers":{"x":{"timestamp":[2,"n1"],"value":5}}}
//! ```
//!
//! A key's *stable* timestamp is the highest that a majority of the nodes have reached. Every later query finds at least
//! that one, and a query may miss any higher one. An operation is therefore safe if its timestamp is at least the stable one
//! at its call, and at most the stable one at its response.
//!
//! A timestamp that is a list is compared element by element. A run passes if it satisfies the invariants with strings in
//! alphabetical order, or with their digits read as numbers.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualTime};
use serde_json::Value as Json;

use super::replicas::{Access, Breach, Observations, Rule, abbreviate};
use crate::runtime::LogLine;

const MONOTONICITY: Rule =
    ("Timestamp Monotonicity", "A node replaces a register only with one that has a higher timestamp.");
const UNIQUENESS: Rule = ("Timestamp Uniqueness", "Two values of a key never have the same timestamp.");
const FRESHNESS: Rule = (
    "Timestamp Freshness",
    "The timestamp of a request's value is at least as high as any that a majority had reached when the request began.",
);
const QUORUM: Rule = (
    "Majority Before Response",
    "When a request gets its response, a majority of the nodes store its value with its timestamp, or have a higher timestamp.",
);
pub(super) const RULES: [Rule; 4] = [MONOTONICITY, UNIQUENESS, FRESHNESS, QUORUM];

/// A new content of one node's register. `None` is an unwritten register.
struct Change<'a> {
    line: &'a LogLine,
    register: Option<Register<'a>>,
}

#[derive(Clone, Copy, PartialEq)]
struct Register<'a> {
    timestamp: &'a Json,
    value: &'a Json,
}

/// A way to compare the strings in timestamps.
type StringOrder = fn(&str, &str) -> Ordering;

/// Returns the first broken invariant, or the reason why the reports cannot be checked.
pub(super) fn check(observations: &Observations<'_>) -> Result<Option<Breach>, &'static str> {
    let changes = read_changes(observations)?;
    let first_breach = |order: StringOrder| {
        let check_key = |(key, changes): (&&str, &Vec<Change<'_>>)| {
            let checker = Checker { observations, key, changes, order };
            checker
                .check_changes()
                .into_iter()
                .chain(checker.check_responses())
                .min_by_key(|breach| breach.at)
        };
        changes.iter().filter_map(check_key).min_by_key(|breach| breach.at)
    };
    // A program may parse a timestamp such as "10-n1" before it compares it, so both readings must fail.
    let Some(plain) = first_breach(str::cmp) else { return Ok(None) };
    Ok(first_breach(compare_with_numbers).map(|parsed| if parsed.at > plain.at { parsed } else { plain }))
}

/// Returns the changes to each key's registers.
fn read_changes<'a>(
    observations: &'a Observations<'_>,
) -> Result<SortedMap<&'a str, Vec<Change<'a>>>, &'static str> {
    let mut written: SortedMap<&str, Vec<&Json>> = SortedMap::new();
    for access in &observations.accesses {
        written.entry(access.key).or_default().extend(access.is_write.then_some(&access.value));
    }
    let mut changes: SortedMap<&str, Vec<Change<'_>>> =
        written.keys().map(|key| (*key, Vec::new())).collect();
    let mut current: SortedMap<(NodeId, &str), Option<Register<'_>>> = SortedMap::new();
    for snapshot in &observations.snapshots {
        let registers = snapshot.state["registers"].as_object().ok_or("`registers` must be an object")?;
        if registers.keys().any(|key| !observations.run.config.keys.contains(key)) {
            return Err("the keys of `registers` must be those of the requests");
        }
        for (key, changes) in &mut changes {
            let register = registers.get(*key).map(|register| {
                let fields = register.get("timestamp").zip(register.get("value"));
                let (timestamp, value) = fields.ok_or("each register needs a `timestamp` and a `value`")?;
                match value {
                    Json::Null => Ok(None),
                    _ if !is_ordered(timestamp) => {
                        Err("a timestamp must be a number of up to 64 bits, a string or a list of those")
                    }
                    _ if !written[key].contains(&value) => {
                        Err("a register's `value` must be one that a client wrote")
                    }
                    _ => Ok(Some(Register { timestamp, value })),
                }
            });
            let register = register.transpose()?.flatten();
            if current.insert((snapshot.line.node, key), register).flatten() != register {
                changes.push(Change { line: snapshot.line, register });
            }
        }
    }
    let has_write = observations.accesses.iter().any(|access| access.is_write && access.end.is_some());
    if has_write && changes.values().all(Vec::is_empty) {
        Err("`registers` is always empty")
    } else {
        Ok(changes)
    }
}

fn is_ordered(timestamp: &Json) -> bool {
    match timestamp {
        Json::Array(parts) => parts.iter().all(is_ordered),
        // An integer of more than 64 bits has been rounded, so it may equal a different one.
        Json::Number(number) if number.is_f64() => {
            number.as_f64().is_some_and(|size| size.abs() < 2f64.powi(63))
        }
        _ => timestamp.is_number() || timestamp.is_string(),
    }
}

/// Compares timestamps as Python does: lists element by element.
fn compare(a: &Json, b: &Json, order: StringOrder) -> Ordering {
    match (a, b) {
        (Json::Array(a), Json::Array(b)) => {
            let difference =
                a.iter().zip(b).map(|(a, b)| compare(a, b, order)).find(|ordering| ordering.is_ne());
            difference.unwrap_or(a.len().cmp(&b.len()))
        }
        (Json::String(a), Json::String(b)) => order(a, b),
        (Json::Number(a), Json::Number(b)) => match a.as_i128().zip(b.as_i128()) {
            Some((a, b)) => a.cmp(&b),
            None => a.as_f64().partial_cmp(&b.as_f64()).unwrap_or(Ordering::Equal),
        },
        _ => (a.is_array(), a.is_string()).cmp(&(b.is_array(), b.is_string())),
    }
}

/// Compares strings, with each run of digits as a number.
fn compare_with_numbers(a: &str, b: &str) -> Ordering {
    fn parts(text: &str) -> impl Iterator<Item = (usize, &[u8])> {
        let runs = text.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
        runs.map(|run| (if run[0].is_ascii_digit() { run.len() } else { usize::MAX }, run))
    }
    parts(a).cmp(parts(b))
}

/// Checks one key.
struct Checker<'a> {
    observations: &'a Observations<'a>,
    key: &'a str,
    changes: &'a [Change<'a>],
    order: StringOrder,
}

impl<'a> Checker<'a> {
    /// Compares the timestamps of two registers.
    fn compare(&self, a: Option<Register<'_>>, b: Option<Register<'_>>) -> Ordering {
        match (a, b) {
            (Some(a), Some(b)) => compare(a.timestamp, b.timestamp, self.order),
            _ => a.is_some().cmp(&b.is_some()),
        }
    }

    /// Returns each node's register after the first `count` changes.
    fn registers(&self, count: usize) -> Vec<Option<Register<'a>>> {
        let last = |node| self.changes[..count].iter().rfind(|change| change.line.node == node)?.register;
        self.observations.nodes().map(last).collect()
    }

    /// Returns the register with the stable timestamp after the first `count` changes.
    fn stable(&self, count: usize) -> Option<Register<'a>> {
        let mut registers = self.registers(count);
        anachron_sorted::by(&mut registers, |a, b| self.compare(*b, *a));
        registers[registers.len() / 2]
    }

    fn check_changes(&self) -> Option<Breach> {
        let (observations, key) = (self.observations, self.key);
        let mut first_seen: BTreeMap<String, &Change<'_>> = BTreeMap::new();
        for (index, change) in self.changes.iter().enumerate() {
            let (line, after) = (change.line, change.register);
            let (node, before) = (observations.name(line.node), self.registers(index)[line.node.index()]);
            let first = after.map(|after| *first_seen.entry(after.timestamp.to_string()).or_insert(change));
            let mut details = observations.describe_step(line);
            details.extend([
                format!("Before:   {}", describe(before)),
                format!("After:    {}", describe(after)),
            ]);
            let (rule, summary) = if let Some(first) = first.filter(|first| first.register != after) {
                let (other, time) = (observations.name(first.line.node), first.line.time);
                details.push(format!("Earlier:  at {time}, {other} stored {}", describe(first.register)));
                (
                    UNIQUENESS,
                    format!("{node} stores a value of key {key} with the timestamp of another value"),
                )
            } else if self.compare(after, before).is_lt() {
                (MONOTONICITY, format!("{node} lowers its timestamp of key {key}"))
            } else {
                continue;
            };
            return Some(Breach { rule, at: line.time, node: Some(line.node), summary, details });
        }
        None
    }

    fn check_responses(&self) -> Option<Breach> {
        let responses = self.observations.responses().into_iter();
        responses
            .filter(|(_, access)| access.key == self.key)
            .find_map(|(end, access)| self.check_response(access, end))
    }

    fn check_response(&self, access: &Access<'_>, end: VirtualTime) -> Option<Breach> {
        let at_call = self.changes.partition_point(|change| change.line.time < access.call);
        let at_end = self.changes.partition_point(|change| change.line.time <= end);
        let (floor, ceiling) = (self.stable(at_call), self.stable(at_end));
        // A value may be written several times, each with its own timestamp.
        let with_value = self.changes.iter().filter_map(|change| change.register);
        let mut candidates: Vec<_> =
            with_value.filter(|register| *register.value == access.value).map(Some).collect();
        candidates.extend(access.value.is_null().then_some(None));
        anachron_sorted::by(&mut candidates, |a, b| self.compare(*a, *b));
        candidates.dedup();
        let fresh = candidates.iter().copied().find(|candidate| self.compare(*candidate, floor).is_ge());
        let is_same_write =
            |other: &&Access<'_>| other.is_write && (other.key, &other.value) == (self.key, &access.value);
        // No report shows a write that every node overwrites within a step, or ignores in favour of a concurrent one.
        let may_be_hidden =
            self.observations.accesses.iter().filter(is_same_write).count() > candidates.len();
        if fresh.is_some_and(|fresh| self.compare(fresh, ceiling).is_le())
            || may_be_hidden && self.compare(ceiling, floor).is_gt()
        {
            return None;
        }
        let response = self.observations.describe(access);
        let mut details = self.observations.describe_response_step(access);
        let registers = self.observations.nodes().zip(self.registers(at_end));
        details.extend(registers.map(|(node, register)| {
            format!("State:    {} has {}", self.observations.name(node), describe(register))
        }));
        // A read cannot have returned a later write of the same value that no node had stored yet.
        let is_stored = |register| self.changes[..at_end].iter().any(|change| change.register == register);
        let is_stale =
            fresh.is_none_or(|fresh| !access.is_write && !is_stored(fresh) && candidates[0] != fresh);
        let (rule, summary) = if is_stale && floor.is_some() && !(access.is_write && may_be_hidden) {
            details.push(format!(
                "Earlier:  at the call ({}), a majority had reached {}",
                access.call,
                describe(floor)
            ));
            (FRESHNESS, format!("{response}, but a majority had a higher timestamp before the request began"))
        } else {
            details.extend(fresh.map(|fresh| format!("Write:    {}", describe(fresh))));
            (QUORUM, format!("{response}, but no majority stores that write or a later one"))
        };
        Some(Breach { rule, at: end, node: None, summary, details })
    }
}

fn describe(register: Option<Register<'_>>) -> String {
    register.map_or_else(
        || "no value".to_owned(),
        |Register { timestamp, value }| {
            format!("value={} timestamp={}", abbreviate(value), abbreviate(timestamp))
        },
    )
}
