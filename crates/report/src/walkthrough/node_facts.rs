//! Describes the protocol state that the walkthrough shows for a node besides its values and log, such as
//! tokens, votes, leases and unsynced entries.

use anachron_node::{Change, Clock, Datum, Naming, Property, State};
use anachron_sorted::SortedMap;
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{Key, NodeId, VirtualDuration, VirtualTime};

use crate::number::count;

/// A sync that takes at least this long is shown as slow.
const SLOW_SYNC: VirtualDuration = VirtualDuration::millis(10);

/// The number of events that are searched for the end of a sync. A node that never syncs would otherwise take
/// quadratic time.
const MAX_LOOKAHEAD: usize = 1_000;

/// The facts that are of interest only in some runs.
#[derive(Clone, Copy)]
pub(super) struct OptionalFacts {
    shows_vote: bool,
    shows_clock: bool,
}

impl OptionalFacts {
    /// Selects the facts for a run with these events.
    pub(super) fn new(events: &[Event]) -> Self {
        Self { shows_vote: has_contested_votes(events), shows_clock: !has_lagging_clock(events) }
    }
}

/// Returns short descriptions of a node's state, most important first: `token 2`, `1 hint`, `voted for n1`.
pub(super) fn facts(state: &State, keys: &[Key], names: &dyn Naming, optional: OptionalFacts) -> Vec<String> {
    let mut facts = Vec::new();
    for &key in keys {
        if let Some(Datum::Versions(versions)) = state.get(Property::Value(key))
            && versions.len() > 1
        {
            let clocks: Vec<String> = versions.iter().map(|version| version.clock.format(names)).collect();
            facts.push(clocks.join(" | "));
        }
        if let Some(Datum::Holder(holder)) = state.get(Property::Holder(key)) {
            facts.extend(holder.token.map(|token| format!("token {token}")));
        }
        facts.extend(
            state.get(Property::Fence(key)).map(|token| format!("highest token {}", token.format(names))),
        );
    }
    for (name, noun, suffix) in [
        ("updates held back", "update", " buffered"),
        ("hints pending", "hint", " to hand off"),
        ("requests queued", "request", " queued"),
    ] {
        if let Some(&Datum::Number(number @ 1..)) = state.get(Property::Own(name)) {
            facts.push(format!("{}{suffix}", count(number, noun)));
        }
    }
    for (property, prefix) in [
        (Property::Members, "members"),
        (Property::InSync, "in sync:"),
        (Property::Vector, "seen"),
        (Property::Clock, "logical clock"),
        (Property::Promised, "promised"),
        (Property::Own("snapshot up to"), "snapshot up to"),
    ] {
        if property != Property::Clock || optional.shows_clock {
            facts.extend(state.get(property).map(|datum| format!("{prefix} {}", datum.format(names))));
        }
    }
    let vote = state.get(Property::VotedFor).filter(|_| optional.shows_vote);
    facts.extend(vote.map(|vote| format!("voted for {}", vote.format(names))));
    facts
}

/// Returns whether a node stores a timestamp above its logical clock. Such a clock only numbers the node's own writes, as in ABD,
/// and would be mistaken for a Lamport clock.
fn has_lagging_clock(events: &[Event]) -> bool {
    let mut clocks: SortedMap<NodeId, u64> = SortedMap::new();
    for event in events {
        let EventKind::Facts { node, changed } = &event.what else { continue };
        let mut highest = 0;
        for change in changed {
            match change {
                (Property::Clock, Some(Datum::Number(counter))) => {
                    clocks.insert(*node, *counter);
                }
                (Property::Value(_), Some(Datum::Versions(versions))) => {
                    for version in versions {
                        if let Clock::Stamp { counter, .. } = version.clock {
                            highest = highest.max(counter);
                        }
                    }
                }
                _ => {}
            }
        }
        if clocks.get(node).is_some_and(|&clock| clock < highest) {
            return true;
        }
    }
    false
}

/// Returns whether nodes have voted for different candidates.
fn has_contested_votes(events: &[Event]) -> bool {
    let changes = events.iter().flat_map(|event| match &event.what {
        EventKind::Facts { changed, .. } => &changed[..],
        _ => &[],
    });
    let mut votes =
        changes.filter(|(property, _)| *property == Property::VotedFor).filter_map(|(_, vote)| vote.as_ref());
    votes.next().is_some_and(|first| votes.any(|vote| vote != first))
}

/// Returns when a node's lease on its leadership or on a lock expires, by its local clock.
pub(super) fn lease(state: &State, keys: &[Key]) -> Option<VirtualTime> {
    if let Some(Datum::Time(expiry)) = state.get(Property::Lease) {
        return Some(*expiry);
    }
    keys.iter().find_map(|&key| match state.get(Property::Holder(key))? {
        Datum::Holder(holder) => holder.until,
        _ => None,
    })
}

/// Returns whether `node` takes at least [`SLOW_SYNC`] to complete its next sync. The first of `events` must
/// be the append that is waiting for that sync.
pub(super) fn is_slow_sync(events: &[Event], node: NodeId) -> bool {
    let end = events.iter().take(MAX_LOOKAHEAD).find(|event| {
        matches!(event.what, EventKind::Synced { node: other, .. } | EventKind::Booted { node: other, .. } if other == node)
    });
    end.is_some_and(|end| {
        matches!(end.what, EventKind::Synced { .. }) && end.time.since(events[0].time) >= SLOW_SYNC
    })
}

/// Tracks which of a node's log entries are still waiting for a sync.
#[derive(Default)]
pub(super) struct Disk {
    /// The number of records that the node has appended, including those lost in crashes.
    appended: u64,
    /// The simulation step of the last append.
    last_step: Option<u64>,
    /// The journal position that must be synced for each waiting entry, by log index.
    waiting: SortedMap<u64, u64>,
}

impl Disk {
    pub(super) fn append(&mut self, step: u64) {
        self.appended += 1;
        self.last_step = Some(step);
    }

    /// Associates the entries that changed in `step` with the records that the node appended in that step.
    pub(super) fn log_changed(&mut self, step: u64, changes: &[Change]) {
        for (property, datum) in changes {
            let (Property::Entry(index) | Property::Accepted(index)) = *property else { continue };
            // A value that Paxos moves from a vote to the log is as durable as the vote was.
            let has = |wanted| changes.iter().any(|(other, _)| *other == wanted);
            if has(Property::Entry(index)) && has(Property::Accepted(index)) {
                continue;
            }
            if datum.is_some() && self.last_step == Some(step) {
                self.waiting.insert(index, self.appended);
            } else {
                self.waiting.remove(&index);
            }
        }
    }

    pub(super) fn sync(&mut self, position: u64) {
        self.waiting.retain(|_, needed| *needed > position);
    }

    /// Handles a restart. Every entry that the node recovers was on its disk.
    pub(super) fn restart(&mut self) {
        self.waiting.clear();
    }

    pub(super) fn is_unsynced(&self, index: u64) -> bool {
        self.waiting.contains_key(&index)
    }
}
