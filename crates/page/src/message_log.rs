//! The messages of a node program's run, with their bodies and causes.

use std::sync::Arc;

use anachron_report::{NodeName, Style, text};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{NodeId, VirtualTime};
use serde_json::Value as Json;

use crate::data::{Timebase, escape_name, object};

/// The maximum number of messages in a report if any of them leads to the counterexample.
const MAX_MESSAGES_WITH_VIOLATION: usize = 20_000;
/// The maximum number of messages in any other report.
const MAX_MESSAGES: usize = 5_000;
/// The maximum body length, in characters, of a message that leads to the counterexample.
const MAX_RELEVANT_BODY_CHARS: usize = 20_000;
/// The maximum body length, in characters, of any other message.
const MAX_BODY_CHARS: usize = 300;

/// A message between nodes, services or clients.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct LoggedMessage {
    /// The name of the sender.
    pub from: Arc<str>,
    /// The name of the receiver.
    pub to: Arc<str>,
    /// The message type.
    pub kind: Arc<str>,
    /// The body, as JSON.
    pub body: Arc<str>,
    /// The time at which the message was sent.
    pub sent: VirtualTime,
    /// The time at which the message was received, or `None` if it never was.
    pub received: Option<VirtualTime>,
    /// The reason that the message was lost, or `None` if it was not lost.
    pub loss: Option<Loss>,
    /// The log indices of the messages that the sender read just before it sent this message.
    pub causes: Vec<usize>,
    /// Whether the message leads to the counterexample.
    pub is_relevant: bool,
}

/// Identifies a message in both the trace and the log: its sender, receiver, send time and type.
pub(crate) type MessageKey<'a> = (Endpoint, Endpoint, VirtualTime, &'a str);

/// Returns the keys of the relevant messages between nodes.
pub(crate) fn relevant_keys<'a>(log: &'a [LoggedMessage], nodes: &[NodeName]) -> SortedSet<MessageKey<'a>> {
    let node = |name: &str| {
        nodes.iter().position(|node| node.name == name).map(NodeId::from_index).map(Endpoint::Node)
    };
    let relevant = log.iter().filter(|message| message.is_relevant);
    relevant
        .filter_map(|message| Some((node(&message.from)?, node(&message.to)?, message.sent, &*message.kind)))
        .collect()
}

/// Escapes a body, and truncates it if it is long.
pub(crate) fn format_body(body: &str, is_relevant: bool) -> String {
    let limit = if is_relevant { MAX_RELEVANT_BODY_CHARS } else { MAX_BODY_CHARS };
    match body.char_indices().nth(limit) {
        Some((end, _)) => {
            format!("{}… ({} bytes)", text::sanitize(&body[..end], Style::default()), body.len())
        }
        None => text::sanitize(body, Style::default()),
    }
}

/// Returns the log in columnar form. A long log is reduced to the relevant messages and their nearest
/// neighbours, or to its first messages if none is relevant.
pub(crate) fn log_json(log: &[LoggedMessage], timebase: Timebase) -> Json {
    let relevant: Vec<usize> = (0..log.len()).filter(|&index| log[index].is_relevant).collect();
    let distance = |index: usize| {
        let next = relevant.partition_point(|&other| other < index);
        let neighbours = relevant.iter().skip(next.saturating_sub(1)).take(2);
        neighbours.map(|other| other.abs_diff(index)).min().unwrap_or(index)
    };
    let mut kept: Vec<usize> = (0..log.len()).collect();
    anachron_sorted::by_cached_key(&mut kept, |&index| distance(index));
    kept.truncate(if relevant.is_empty() { MAX_MESSAGES } else { MAX_MESSAGES_WITH_VIOLATION });
    anachron_sorted::ascending(&mut kept);
    let indices: SortedMap<usize, usize> = kept.iter().copied().zip(0..).collect();
    let column =
        |field: &dyn Fn(&LoggedMessage) -> Json| kept.iter().map(|&index| field(&log[index])).collect();
    object([
        ("omitted", (log.len() - kept.len()).into()),
        ("from", column(&|message| escape_name(&message.from).into())),
        ("to", column(&|message| escape_name(&message.to).into())),
        ("kind", column(&|message| escape_name(&message.kind).into())),
        ("body", column(&|message| format_body(&message.body, message.is_relevant).into())),
        ("sent", column(&|message| timebase.virtual_offset(message.sent).into())),
        ("received", column(&|message| message.received.map(|at| timebase.virtual_offset(at)).into())),
        ("loss", column(&|message| message.loss.map(|loss| loss.to_string()).into())),
        (
            "causes",
            column(&|message| message.causes.iter().map(|cause| indices.get(cause).copied()).collect()),
        ),
        ("relevant", column(&|message| message.is_relevant.into())),
    ])
}
