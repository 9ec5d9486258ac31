//! Builds the state bars, which show each node's role and value over time.
//!
//! ```text
//! n1  X=5 leader | X=10 leader                                the expected value
//! n2  X=5 follower      | X=5 leader · never received X=10    the node that returned the anomalous result
//! ```

use anachron_checker::{ObjectState, Specification as _};
use anachron_node::{Clock, Naming as _, Writer};
use anachron_report::contradiction::operation_value;
use anachron_report::walkthrough::ResultSource;
use anachron_vocabulary::{NodeId, Operation, OperationId, Value, VirtualTime};
use serde_json::Value as Json;

use super::Builder;
use crate::data::object;
use crate::label::format_value;

/// The state that a node's bar shows.
#[derive(Clone, PartialEq, Eq, Default)]
#[allow(clippy::struct_excessive_bools)] // The flags are independent.
pub(super) struct Bar {
    pub(super) down: bool,
    pub(super) paused: bool,
    pub(super) role: String,
    pub(super) is_leader: bool,
    /// The name of the term in which the node leads, such as `term 3`.
    pub(super) term: String,
    pub(super) value: String,
    /// The end of the lease, if the value is the holder of one.
    pub(super) expiry: Option<String>,
    /// The value's timestamp or version vector.
    pub(super) timestamp: String,
    /// Whether the report omits the events that determine the value.
    pub(super) is_value_omitted: bool,
}

impl Bar {
    /// Describes the node without its value: `leader, term 3`, `follower`, `down`.
    fn status(&self) -> String {
        match &*self.term {
            _ if self.down => "down".to_owned(),
            _ if self.paused => "paused".to_owned(),
            "" => self.role.clone(),
            term => format!("{}, {term}", self.role),
        }
    }

    fn label(&self) -> String {
        match &self.expiry {
            Some(expiry) => format!("{} until {expiry}", self.value),
            None => self.value.clone(),
        }
    }
}

/// Formats a lock holder as `held by C1`.
pub(super) fn held_by(holder: &str) -> String {
    format!("held by {holder}")
}

impl Builder<'_> {
    /// Formats the state that an operation wrote or read, as in the bars: `X=10`, `held by C1`. Returns
    /// `None` if the operation does not determine the object's entire state.
    pub(super) fn state_label(&self, id: OperationId) -> Option<String> {
        let record = self.input.history.record(id);
        match record.operation {
            Operation::Acquire => Some(held_by(&self.names.client(record.client))),
            Operation::Read | Operation::Write(_) | Operation::CompareAndSet { .. } | Operation::Claim(_) => {
                operation_value(self.input.history, id).map(|value| self.with_key(&format_value(value)))
            }
            _ => None,
        }
    }

    /// Shows the initial value on each replica until it stores another one.
    pub(super) fn fill_initial(&mut self) {
        let ObjectState::Holds(value) = self.input.options.object_of(self.key).initial() else { return };
        if value == Value::Null || !self.registers.is_empty() {
            return;
        }
        let initial = self.with_key(&format_value(&value));
        for node in &self.walkthrough.keepers {
            let Some(bars) = self.bars.get_mut(node.index()) else { continue };
            for (_, bar) in
                bars.iter_mut().filter(|(_, bar)| !bar.down && !bar.is_value_omitted && bar.value.is_empty())
            {
                bar.value.clone_from(&initial);
            }
        }
    }

    /// Returns the bars, highlighting those with an anomalous result or the expected value. Each node's last
    /// bar ends at `end`.
    pub(super) fn highlighted_bars(
        &self,
        anomalies: &[(ResultSource, Option<String>)],
        end: Option<VirtualTime>,
    ) -> Vec<Json> {
        let expected = self
            .contradiction
            .missed
            .filter(|_| self.contradiction.parted.is_none())
            .and_then(|id| self.state_label(id));
        // The old value becomes stale only when the missed operation returns.
        let stale_since =
            self.contradiction.missed.filter(|_| self.contradiction.parted.is_none()).and_then(|id| {
                let end = self.input.history.record(id).returned()?;
                u64::try_from(end.0).ok().map(VirtualTime)
            });
        // A bar shows committed state, so add a note if a result came from an uncommitted entry.
        let uncommitted = self
            .walkthrough
            .clash
            .iter()
            .find(|source| source.is_early && self.contradiction.wrong != Some(source.operation));
        let uncommitted = uncommitted
            .and_then(|source| Some((source.node, source.at, self.state_label(source.operation)?)));
        let mut output = Vec::new();
        for (node, bars) in self.bars.iter().enumerate() {
            for (index, (since, bar)) in bars.iter().enumerate() {
                let until = bars.get(index + 1).map(|(next, _)| *next).or(end);
                let within = |at: VirtualTime| *since <= at && until.is_none_or(|until| at < until);
                let anomaly =
                    anomalies.iter().find(|(source, _)| source.node.index() == node && within(source.at));
                let mut push = |from: VirtualTime, to: Option<VirtualTime>, tone: &str, note: String| {
                    let kind = if bar.down {
                        "down"
                    } else if bar.paused {
                        "paused"
                    } else {
                        "up"
                    };
                    let role = if bar.timestamp.is_empty() { &bar.role } else { &bar.timestamp };
                    output.push(object([
                        ("node", node.into()),
                        ("from", self.time_offset(from).into()),
                        ("to", to.map(|to| self.time_offset(to)).into()),
                        ("kind", kind.into()),
                        ("leads", bar.is_leader.into()),
                        ("value", bar.label().into()),
                        ("role", role.as_str().into()),
                        ("status", bar.status().into()),
                        ("term", bar.term.as_str().into()),
                        ("tone", tone.into()),
                        ("note", note.into()),
                    ]));
                };
                let Some((source, note)) = anomaly else {
                    let is_expected = expected.as_ref().is_some_and(|expected| bar.value == *expected);
                    let uncommitted =
                        uncommitted.as_ref().filter(|(other, at, _)| other.index() == node && within(*at));
                    let note = uncommitted
                        .map_or_else(String::new, |(.., value)| format!("returned uncommitted {value}"));
                    push(*since, until, if is_expected { "want" } else { "" }, note);
                    continue;
                };
                let split_at = stale_since.filter(|&at| *since < at && at <= source.at);
                if let Some(split_at) = split_at {
                    push(*since, Some(split_at), "", String::new());
                }
                push(split_at.unwrap_or(*since), until, "got", note.clone().unwrap_or_default());
            }
        }
        output
    }

    /// Returns a node's name for use in a sentence. A one-letter name is prefixed with `node`, so that it is
    /// not mistaken for a client.
    fn node_phrase(&self, node: NodeId) -> String {
        let name = self.names.node(node);
        if name.chars().count() == 1 { format!("node {name}") } else { name.into_owned() }
    }

    /// Explains the timestamp that is shown after a value.
    pub(super) fn legend(&self, clock: &Clock) -> String {
        let example = clock.format(&self.names);
        match clock {
            Clock::Stamp { counter, node } if *counter > 0 => {
                format!(
                    "{example} after a value is its Lamport timestamp: counter {counter}, assigned by {}.",
                    self.node_phrase(*node)
                )
            }
            Clock::Wall { node, .. } => {
                format!(
                    "{example} after a value is its timestamp, taken from the local clock of {}.",
                    self.node_phrase(*node)
                )
            }
            Clock::Vector(entries) if !entries.is_empty() => {
                let by_client = entries.iter().any(|(writer, _)| matches!(writer, Writer::Client(_)));
                let writer_kind = if by_client { "client" } else { "node" };
                format!(
                    "{example} after a value is its version vector: the number of writes from each {writer_kind} that it includes."
                )
            }
            _ => String::new(),
        }
    }
}
