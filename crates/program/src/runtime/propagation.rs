//! Traces how a value spread between nodes and services, including the messages that were dropped.
//!
//! ```text
//! 120 ms  n1 → n2  broadcast, delivered at 120.2 ms
//! 120 ms  n1 → n4  broadcast, dropped: link cut
//! ```
//!
//! A number in a message may equal the value by coincidence, such as an ID or a sequence number. A message therefore carries
//! the value only if its sender had received it, and only in a field that holds client data rather than numbers that the
//! nodes generate.

use std::collections::{BTreeMap, BTreeSet};

use anachron_program_output::PROTOCOL_FIELDS;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Value, VirtualTime};
use serde_json::Value as Json;

use crate::runtime::JournalEntry;
use crate::runtime::message::to_json;

/// The number of messages, from the start of a run, that [`generated_fields`] examines.
const CLASSIFIED_MESSAGES: usize = 2_000;

/// A message, from either a journal or a trace.
pub(crate) struct Hop<'a> {
    from: &'a str,
    to: &'a str,
    kind: &'a str,
    body: &'a str,
    sent: VirtualTime,
    received: Option<VirtualTime>,
}

impl<'a> From<&'a JournalEntry> for Hop<'a> {
    fn from(entry: &'a JournalEntry) -> Self {
        let JournalEntry { sender, dest, kind, body, sent, received, .. } = entry;
        Self { from: sender, to: dest, kind, body, sent: *sent, received: *received }
    }
}

impl Hop<'_> {
    /// Returns each number and string in the body as JSON text, with the path of its field.
    fn scalars(&self) -> Vec<(String, String)> {
        fn collect(json: &Json, path: &str, scalars: &mut Vec<(String, String)>) {
            match json {
                Json::Array(items) => items.iter().for_each(|item| collect(item, path, scalars)),
                Json::Object(fields) => {
                    for (name, field) in fields {
                        // A set is often written as the keys of an object.
                        if name.parse::<i64>().is_ok() {
                            scalars.push((path.to_owned(), name.clone()));
                            collect(field, &format!("{path}/*"), scalars);
                        } else if !PROTOCOL_FIELDS.contains(&name.as_str()) {
                            collect(field, &format!("{path}/{name}"), scalars);
                        }
                    }
                }
                Json::Number(_) | Json::String(_) => scalars.push((path.to_owned(), json.to_string())),
                Json::Null | Json::Bool(_) => {}
            }
        }
        let mut scalars = Vec::new();
        collect(&serde_json::from_str(self.body).unwrap_or_default(), self.kind, &mut scalars);
        scalars
    }
}

/// Returns the indices of the messages that carried `value` to a node or service that did not have it yet,
/// including dropped messages but not client requests.
pub(crate) fn carriers(journal: &[JournalEntry], value: &Value) -> Vec<usize> {
    let hops: Vec<Hop<'_>> = journal.iter().map(Hop::from).collect();
    // A node may have a name like a client's, but only nodes receive `init`.
    let nodes: SortedSet<&str> = hops.iter().filter(|hop| hop.kind == "init").map(|hop| hop.to).collect();
    let is_client = |name: &str| name.starts_with('c') && !nodes.contains(name);
    let generated = generated_fields(&hops, &is_client);
    let mut carriers = find_carriers(&hops, value, &generated, &is_client);
    carriers.retain(|&index| !is_client(hops[index].from));
    carriers
}

/// Returns the fields in which a node sends numbers that it has not received, such as counters and terms.
fn generated_fields(hops: &[Hop<'_>], is_client: &dyn Fn(&str) -> bool) -> BTreeSet<String> {
    let mut known_since: BTreeMap<(&str, String), VirtualTime> = BTreeMap::new();
    let mut generated = BTreeSet::new();
    for hop in hops.iter().take(CLASSIFIED_MESSAGES).filter(|hop| !is_client(hop.to)) {
        for (field, scalar) in hop.scalars() {
            let is_known = is_client(hop.from)
                || known_since.get(&(hop.from, scalar.clone())).is_some_and(|&since| since <= hop.sent);
            if !is_known {
                generated.insert(field);
            } else if let Some(at) = hop.received {
                let since = known_since.entry((hop.to, scalar)).or_insert(at);
                *since = at.min(*since);
            }
        }
    }
    generated
}

/// Returns the indices of the hops that carried `value` to a receiver that did not have it yet.
fn find_carriers(
    hops: &[Hop<'_>],
    value: &Value,
    ignored_fields: &BTreeSet<String>,
    is_client: &dyn Fn(&str) -> bool,
) -> Vec<usize> {
    let value = to_json(value).to_string();
    let carries = |hop: &Hop<'_>| {
        let matches =
            |(field, scalar): &(String, String)| *scalar == value && !ignored_fields.contains(field);
        hop.body.contains(&value) && hop.scalars().iter().any(matches)
    };
    // If no client sent the value, any node may be its origin.
    let origin = hops.iter().position(|hop| is_client(hop.from) && carries(hop));
    // The time at which each endpoint first received the value.
    let mut first_known: BTreeMap<&str, VirtualTime> = BTreeMap::new();
    // The time at which each endpoint learned the value since its last restart, and the hop that delivered it.
    let mut informed: SortedMap<&str, (VirtualTime, Option<usize>)> = SortedMap::new();
    let mut selected = BTreeSet::new();
    for (index, hop) in hops.iter().enumerate().skip(origin.unwrap_or(0)) {
        if hop.kind == "init" {
            informed.remove(hop.to);
        }
        let may_send = origin.is_none_or(|origin| origin == index)
            || first_known.get(hop.from).is_some_and(|&at| at <= hop.sent);
        let earlier = informed.get(hop.to).copied();
        let is_redundant = earlier.is_some_and(|(at, _)| at <= hop.received.unwrap_or(hop.sent));
        if !may_send || is_redundant || is_client(hop.to) || !carries(hop) {
            continue;
        }
        informed.entry(hop.from).or_insert((hop.sent, None));
        selected.insert(index);
        if let Some(at) = hop.received {
            // If a hop that was sent earlier delivers the value later, this hop replaces it.
            selected.retain(|&other| Some(other) != earlier.and_then(|(_, overtaken)| overtaken));
            informed.insert(hop.to, (at, Some(index)));
            first_known.entry(hop.to).and_modify(|first| *first = at.min(*first)).or_insert(at);
        }
    }
    selected.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates hops that are sent at times 0, 10, 20 and so on, and take 1 ns unless they are lost.
    fn hops<'a>(messages: &[(&'a str, &'a str, &'a str, bool)]) -> Vec<Hop<'a>> {
        let hop = |(step, &(from, to, body, is_delivered)): (u64, &(&'a str, &'a str, &'a str, bool))| Hop {
            from,
            to,
            kind: if from == "c1" { "broadcast" } else { "gossip" },
            body,
            sent: VirtualTime(step * 10),
            received: is_delivered.then_some(VirtualTime(step * 10 + 1)),
        };
        (0..).zip(messages).map(hop).collect()
    }

    #[test]
    fn ignores_numbers_that_equal_the_value_by_coincidence() {
        let hops = hops(&[
            ("c1", "n1", r#"{"message":3}"#, true),
            ("n1", "n2", r#"{"message":3,"seq":16,"msg_id":17}"#, true),
            ("c1", "n1", r#"{"message":17}"#, true),
            ("n1", "n2", r#"{"message":17,"seq":1}"#, false),
            ("n1", "n2", r#"{"message":3,"seq":17}"#, true),
            ("n3", "n2", r#"{"other":17}"#, true),
            ("n1", "n3", r#"{"set":{"3":true,"17":true}}"#, true),
            ("n3", "n1", r#"{"message":17}"#, true),
        ]);
        let is_client = |name: &str| name == "c1";
        assert_eq!(
            find_carriers(&hops, &17.into(), &generated_fields(&hops, &is_client), &is_client),
            [2, 3, 6]
        );
    }
}
