//! Reduces a run to the features by which a guided search distinguishes it from others.
//!
//! A *signal* is an event on a host, without the details that vary between runs. A *feature* is a signal, or two consecutive
//! signals of one host. The hosts of a group have the same signals.
//!
//! These events are signals:
//!
//! - An assertion is reached, whatever its details. A `reachable` or `sometimes` is the best way to mark a state.
//! - A host logs a line. Single letters, hexadecimal IDs and words with digits are ignored.
//! - A server opens, creates, writes, resizes, renames or removes a file in `$DATA`. Numbers in its path are ignored.
//! - A server restarts, or the client names a new leader.
//! - A server sends a packet of some length to another, whatever its contents.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher as _};
use std::path::Path;

use anachron_trace::EventKind;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::hosts::{LEADER_PREFIX, Outcome, SDK_PREFIX, UNFINISHED_SDK_PREFIX};

/// How strongly a rare feature suggests a rare state. Someone has chosen an assertion to mark one, whereas most rare packet
/// lengths and orders of events are chance.
const ASSERTION_WEIGHT: f64 = 5.0;
pub(super) const SERVER_WEIGHT: f64 = 1.0;
const INDIRECT_WEIGHT: f64 = 0.25;
const SEQUENCE_WEIGHT: f64 = 0.05;

/// The time within which two signals count as steps of one task. Their order then shows a path through the code, and has this weight.
const STEP_TIME: VirtualDuration = VirtualDuration::millis(5);
const STEP_WEIGHT: f64 = 0.25;

/// The number of words at the start of a line that determine its shape.
const MAX_WORDS: usize = 24;

/// The length above which packets are distinguished only by their order of magnitude.
const MAX_EXACT_LENGTH: usize = 128;

/// An occurrence of a signal or a feature.
#[derive(Clone, Copy)]
pub(super) struct Sighting {
    pub(super) time: VirtualTime,
    pub(super) host: NodeId,
    pub(super) id: u64,
    /// Identifies the features that may differ only in a detail that was not recognized as one, such as a random name.
    pub(super) family: u64,
    pub(super) weight: f64,
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// Returns the words of a text, except those that look like values: single letters, numbers and hexadecimal IDs.
fn shape(text: &str) -> Vec<&str> {
    let is_value = |word: &str| {
        word.len() < 2
            || word.contains(|letter: char| letter.is_ascii_digit())
            || word.len() >= 8 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
    };
    text.split(|letter: char| !letter.is_alphanumeric())
        .filter(|word| !is_value(word))
        .take(MAX_WORDS)
        .collect()
}

/// Returns the ID and the family of a log line.
fn of_line(line: &str) -> (u64, u64) {
    let words = shape(line);
    (hash(&words), hash((words.len(), words.first())))
}

/// Returns the ID and the family of an access to a file. A name such as `wal7` keeps its letters.
fn of_access(verb: &str, path: &Path) -> (u64, u64) {
    let stems = |path: &Path| {
        let text = path.to_string_lossy();
        let words = text.split(|letter: char| !letter.is_alphanumeric());
        let stems = words.filter(|word| !word.bytes().all(|byte| byte.is_ascii_hexdigit()) || word.len() < 4);
        hash(shape(
            &stems
                .map(|word| word.trim_end_matches(|letter: char| letter.is_ascii_digit()))
                .collect::<Vec<_>>()
                .join(" "),
        ))
    };
    (hash((verb, stems(path))), hash((verb, path.parent().map(stems))))
}

/// Returns the signals since the start of the workload, in order. Their times are relative to it.
fn signals(
    outcome: &Outcome,
    assertions: &[(VirtualTime, NodeId, String)],
    servers: &[String],
) -> Vec<Sighting> {
    let Some(start) = outcome.start else { return Vec::new() };
    let group = |host: NodeId| {
        servers.get(host.index()).map(|name| name.trim_end_matches(|letter: char| letter.is_ascii_digit()))
    };
    let mut signals = Vec::new();
    let mut add = |time: VirtualTime, host, source: &str, (id, family): (u64, u64), weight| {
        if time > start {
            let [id, family] = [id, family].map(|value| hash((group(host), source, value)));
            signals.push(Sighting { time: VirtualTime(time.0 - start.0), host, id, family, weight });
        }
    };
    for (time, host, name) in assertions {
        add(*time, *host, "assertion", (hash(name), hash(shape(name))), ASSERTION_WEIGHT);
    }
    let mut leader = None;
    for event in &outcome.events {
        match &event.what {
            EventKind::Booted { node, .. } => add(event.time, *node, "boot", (0, 0), SERVER_WEIGHT),
            EventKind::Note { node, text } => {
                if let Some(name) = text.strip_prefix(LEADER_PREFIX).filter(|_| group(*node).is_none()) {
                    let named = servers.iter().position(|server| server == name.trim());
                    if let Some(index) = named.filter(|index| leader.replace(*index) != Some(*index)) {
                        add(event.time, NodeId::from_index(index), "leader", (0, 0), SERVER_WEIGHT);
                    }
                } else if ![SDK_PREFIX, UNFINISHED_SDK_PREFIX, "{\"antithesis_"]
                    .iter()
                    .any(|prefix| text.starts_with(prefix))
                {
                    let weight = if group(*node).is_some() { SERVER_WEIGHT } else { INDIRECT_WEIGHT };
                    add(event.time, *node, "log", of_line(text), weight);
                }
            }
            _ => {}
        }
    }
    for (time, host, verb, path) in &outcome.file_accesses {
        add(*time, *host, "file", of_access(verb, path), SERVER_WEIGHT);
    }
    for packet in outcome.traffic.iter().filter(|packet| packet.length > 0) {
        if let [Some(_), Some(receiver)] = packet.hosts.map(group) {
            let length = if packet.length > MAX_EXACT_LENGTH {
                packet.length.next_power_of_two()
            } else {
                packet.length
            };
            add(
                packet.sent,
                packet.hosts[0],
                "packet",
                (hash((receiver, length)), hash(receiver)),
                INDIRECT_WEIGHT,
            );
        }
    }
    anachron_sorted::by_key(&mut signals, |signal| signal.time);
    signals
}

/// Returns the first occurrence of each of a run's features.
pub(super) fn find(
    outcome: &Outcome,
    assertions: &[(VirtualTime, NodeId, String)],
    servers: &[String],
) -> Vec<Sighting> {
    let (mut previous, mut seen) = (HashMap::new(), HashSet::new());
    let mut features = Vec::new();
    for signal in signals(outcome, assertions, servers) {
        // Packets and the client's errors would separate the steps that a server takes.
        let before = if signal.weight >= SERVER_WEIGHT { previous.insert(signal.host, signal) } else { None };
        let pair = before.map(|before| {
            let is_step = signal.time.since(before.time) <= STEP_TIME;
            Sighting {
                id: hash((is_step, signal.id, before.id)),
                family: hash((is_step, signal.family)),
                weight: if is_step { STEP_WEIGHT } else { SEQUENCE_WEIGHT },
                ..signal
            }
        });
        features.extend([signal].into_iter().chain(pair).filter(|feature| seen.insert(feature.id)));
    }
    features
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shape_ignores_values_but_not_words() {
        let id = |line| of_line(line).0;
        assert_eq!(
            id("2026-01-01T00:00:03Z 8e9e05c5 became leader at term 7 (peer 10.0.0.2:2380, key x)"),
            id("2026-01-01T00:01:19Z deadbeef became leader at term 12 (peer 10.0.0.3:2380, key y)")
        );
        assert_ne!(id("node1 became leader"), id("node1 became follower"));
        let access = |verb, path| of_access(verb, Path::new(path)).0;
        assert_eq!(access("write", "wal/00a3-001f.wal"), access("write", "wal/abcd-0200.wal"));
        assert_eq!(access("write", "log7"), access("write", "log12"));
        assert_ne!(access("write", "log7"), access("write", "snapshot7"));
        assert_ne!(access("write", "log"), access("remove", "log"));
    }
}
