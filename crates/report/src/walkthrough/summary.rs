//! Summarizes in a sentence or two what the nodes did in a violation.
//!
//! ```text
//! n1 had acknowledged X=10, but n2 never received it and returned X=5 to B.
//! ```

use anachron_node::{Datum, Naming, Property};
use anachron_trace::EventKind;
use anachron_vocabulary::{Endpoint, NodeId, Operation, OperationId};

use super::{MissingReason, ResultSource, Walkthrough};
use crate::contradiction::operation_value;
use crate::trace_index::statuses;
use crate::{Contradiction, ReportInput};

/// A summary of what the nodes did in a violation.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Summary {
    /// The summary text, or an empty string if the trace shows no cause.
    pub sentence: String,
    /// The anomalous results, each with a note on what its node was missing: `never received X=10`.
    pub anomalies: Vec<(ResultSource, Option<String>)>,
}

/// Summarizes a violation. `state` labels the state that an operation wrote or read, such as `X=10`.
pub fn summary(
    input: &ReportInput<'_>,
    walkthrough: &Walkthrough,
    names: &dyn Naming,
    state: &dyn Fn(OperationId) -> Option<String>,
) -> Summary {
    let summarizer = Summarizer { input, contradiction: input.contradiction(), walkthrough, names, state };
    let sentence = summarizer.sentence().unwrap_or_default();
    Summary {
        sentence: sentence
            .strip_prefix("node ")
            .map_or_else(|| sentence.clone(), |rest| format!("Node {rest}")),
        anomalies: summarizer.anomalies(),
    }
}

struct Summarizer<'a> {
    input: &'a ReportInput<'a>,
    contradiction: Contradiction<'a>,
    walkthrough: &'a Walkthrough,
    names: &'a dyn Naming,
    state: &'a dyn Fn(OperationId) -> Option<String>,
}

impl Summarizer<'_> {
    fn source(&self, id: OperationId) -> Option<ResultSource> {
        self.walkthrough.clash.iter().copied().find(|source| source.operation == id)
    }

    fn is_acquire(&self, id: OperationId) -> bool {
        self.input.history.record(id).operation == Operation::Acquire
    }

    fn client(&self, id: OperationId) -> String {
        self.names.client(self.input.history.record(id).client).into_owned()
    }

    /// Returns the client that got a result, with the node that relayed it if that is not its source.
    fn recipient(&self, id: OperationId) -> String {
        let relay =
            self.responder(id).filter(|&node| self.source(id).is_some_and(|source| source.node != node));
        self.client(id) + &relay.map(|node| format!(" through {}", self.node(node))).unwrap_or_default()
    }

    /// Returns the node whose message completed an operation.
    fn responder(&self, id: OperationId) -> Option<NodeId> {
        let events = self.input.events;
        let end = events
            .iter()
            .find(|event| matches!(event.what, EventKind::Return { id: other, .. } if other == id))?;
        let response = events.iter().find_map(|event| match event.what {
            EventKind::Delivered { message } if event.step == end.step => Some(message),
            _ => None,
        })?;
        events.iter().find_map(|event| match event.what {
            EventKind::Sent { message, from: Endpoint::Node(node), .. } if message == response => Some(node),
            _ => None,
        })
    }

    /// Returns a node's name, prefixed with `node` if it is a single character, which could be mistaken for a
    /// client's name.
    fn node(&self, node: NodeId) -> String {
        let name = self.names.node(node);
        if name.chars().count() == 1 { format!("node {name}") } else { name.into_owned() }
    }

    fn operation(&self, id: OperationId) -> String {
        let record = self.input.history.record(id);
        format!("“{}”", self.names.operation(record.key, &record.operation))
    }

    /// Returns the verb phrase for why the node of `source` was missing the effect of `other`.
    fn missing_reason_phrase(&self, source: ResultSource, other: OperationId) -> Option<&'static str> {
        if !self.is_acquire(other) {
            return source.lack.map(|reason| match reason {
                MissingReason::Lost => "had lost",
                MissingReason::Replaced(_) => "had overwritten",
                // The node may have rejected the write, or preferred another version.
                MissingReason::NotKept => "did not store",
                other => other.past_tense(),
            });
        }
        let acquire = self.input.history.record(other);
        let changes = statuses(self.input.events, source.node).flat_map(|(at, event, _)| {
            let changed = if let EventKind::Facts { changed, .. } = event { &changed[..] } else { &[] };
            changed.iter().map(move |(property, datum)| (at, *property, datum.as_ref()))
        });
        let holders = changes.filter_map(|(at, property, datum)| match datum? {
            Datum::Holder(holder) if property == Property::Holder(acquire.key) => Some((at, holder.client)),
            _ => None,
        });
        // A node that never publishes a lock holder may still know of one.
        let mut holders = holders.peekable();
        holders.peek()?;
        match holders.find(|&(_, client)| client == acquire.client) {
            Some((since, _)) => (since > source.at).then_some("had not yet learned of"),
            None => Some("never learned of"),
        }
    }

    fn anomalies(&self) -> Vec<(ResultSource, Option<String>)> {
        let Some(anomalous) = self.contradiction.wrong else { return Vec::new() };
        let mutual =
            self.contradiction.parted.and(self.contradiction.missed).map(|missed| (missed, Some(anomalous)));
        let annotate = |(id, other): (OperationId, Option<OperationId>)| {
            let source = self.source(id)?;
            let note = other.and_then(|other| {
                let label =
                    if self.is_acquire(other) { Some(self.client(other)) } else { (self.state)(other) };
                Some(format!(
                    "{} {}",
                    self.missing_reason_phrase(source, other)?,
                    label.unwrap_or_else(|| self.operation(other))
                ))
            });
            Some((source, note))
        };
        mutual.into_iter().chain([(anomalous, self.contradiction.missed)]).filter_map(annotate).collect()
    }

    fn sentence(&self) -> Option<String> {
        let (anomalous, missed) = (self.contradiction.wrong?, self.contradiction.missed?);
        let source = self.source(anomalous)?;
        let [node, other] = [source.node, self.source(missed)?.node].map(|node| self.node(node));
        let (client, missing) = (self.recipient(anomalous), self.missing_reason_phrase(source, missed));
        if self.contradiction.parted.is_some() {
            return Some(self.divergence().unwrap_or_else(|| {
                format!("{other} and {node} had diverged, and each responded from its local replica.")
            }));
        }
        let history = self.input.history;
        let record = history.record(missed);
        if self.is_acquire(missed) && self.is_acquire(anomalous) {
            let name = self.names.key(record.key);
            let subject = if name.is_empty() || name == "lock" { "the lock" } else { &*name };
            let granted = format!("{other} had granted {subject} to {}", self.client(missed));
            return Some(match missing {
                Some(_) => format!("{granted}. {node} was unaware of this and also granted it to {client}."),
                None => format!("{granted}, but {node} later granted it to {client}."),
            });
        }
        // A node that returned or acknowledged a write had received it, even if its published state omits it.
        let is_unreceived = matches!(
            source.lack,
            Some(MissingReason::Never | MissingReason::NotYet | MissingReason::TooLate)
        );
        let missing = missing.filter(|_| node != other || !is_unreceived).map(|missing| {
            match (node == other, source.lack) {
                (true, Some(MissingReason::Lost)) => "later lost it".to_owned(),
                (true, Some(MissingReason::Replaced(_))) => "later overwrote it".to_owned(),
                (true, _) => format!("{missing} it"),
                (false, _) => format!("{node} {missing} it"),
            }
        });
        let value = |id| operation_value(history, id).and((self.state)(id));
        let (Some(expected), Some(actual)) = (value(missed), value(anomalous)) else {
            let responded = match missing {
                Some(missing) => format!("{missing} and responded"),
                None if node == other => "later responded".to_owned(),
                None => format!("{node} responded"),
            };
            let missed = self.operation(missed);
            return Some(format!(
                "{other} had acknowledged {missed}, but {responded} to {client} as if that had not happened."
            ));
        };
        let before = if record.operation.is_read() {
            format!("{other} had returned {expected} to {}", self.recipient(missed))
        } else {
            format!("{other} had acknowledged {expected}")
        };
        let is_same_reader = record.operation.is_read() && record.client == history.record(anomalous).client;
        match missing {
            Some(missing) => Some(format!("{before}, but {missing} and returned {actual} to {client}.")),
            None if node == other && is_same_reader => {
                Some(format!("{before}, but later returned {actual}."))
            }
            None if node == other => Some(format!("{before}, but later returned {actual} to {client}.")),
            // The trace shows only that a different node responded, which does not explain the anomaly.
            None => None,
        }
    }

    /// Describes two results from diverged nodes, each of which was missing the value that the other had.
    fn divergence(&self) -> Option<String> {
        let mut anomalies: [_; 2] = self.anomalies().try_into().ok()?;
        anachron_sorted::by_key(&mut anomalies, |(source, _)| source.operation);
        let [first, second] = anomalies.map(|(source, note)| {
            Some(format!(
                "{} was served by {}, which {}",
                self.client(source.operation),
                self.node(source.node),
                note?
            ))
        });
        Some(format!("{}; {}.", first?, second?))
    }
}
