//! The words in which every explanation of a run refers to its nodes, clients, operations, messages and steps.
//!
//! The cause of a violation, the explanation of another failure, the walkthrough and the captions differ in which events
//! they select, and share these phrases.

mod faults;
mod messages;
mod operations;
mod script;
mod state;
mod steps;

use anachron_history::History;
use anachron_node::{Datum, Naming as _};
use anachron_trace::Endpoint;
use anachron_vocabulary::{ClientId, Key, NodeId, OperationId, Value, VirtualTime};

pub(crate) use messages::{carried, carried_entries};
pub(crate) use operations::ReadSource;
pub(crate) use script::{script_record, script_value};
pub(crate) use state::{clock_noun, is_essential, is_vector};

use crate::content::capitalize_word;
use crate::describe::{format_virtual_time, round_time};
use crate::text::{escape, format_value, sanitize, truncate};
use crate::trace_index::{Step, TraceIndex};
use crate::{Style, with_node_names};

/// The width at which names and values are truncated, to keep sentences short.
pub(crate) const MAX_VALUE_WIDTH: usize = 24;
/// The width at which a part of a node's state or the label of a fault is truncated.
const MAX_DATUM_WIDTH: usize = 80;
/// The width at which quoted text is truncated.
const MAX_QUOTE_WIDTH: usize = 160;

/// Describes the parts of an indexed trace.
#[derive(Clone, Copy)]
pub(crate) struct Phrases<'a> {
    pub(crate) trace: &'a TraceIndex<'a>,
    pub(crate) history: &'a History,
    pub(crate) style: Style,
    /// Whether the operations of interest have several keys, so that values must be labelled with their key.
    pub(crate) multiple_keys: bool,
    /// Whether the reader is debugging the protocol. If so, messages and timers are quoted, and a step's description
    /// includes previous values, bookkeeping and notes.
    pub(crate) is_exact: bool,
}

impl<'a> Phrases<'a> {
    pub(crate) fn new(trace: &'a TraceIndex<'a>, style: Style) -> Self {
        let (history, operations) = (trace.history, &trace.operations);
        let key = |id: &OperationId| history.record(*id).key;
        let multiple_keys = operations.iter().any(|id| key(id) != key(&operations[0]));
        Self { trace, history, style, multiple_keys, is_exact: false }
    }

    /// Escapes untrusted text and truncates it to [`MAX_VALUE_WIDTH`] columns.
    pub(crate) fn shorten(&self, text: &str) -> String {
        truncate(&escape(text, self.style), MAX_VALUE_WIDTH, self.style)
    }

    /// Sanitizes and truncates text whose untrusted parts are already escaped.
    pub(crate) fn text(&self, text: &str) -> String {
        truncate(&sanitize(text, self.style), MAX_DATUM_WIDTH, self.style)
    }

    /// Quotes a strategy's own text, such as a message or a note.
    pub(crate) fn quoted(&self, text: &str) -> String {
        let text = sanitize(&with_node_names(text, &self.trace.names()), self.style);
        format!("`{}`", truncate(&text, MAX_QUOTE_WIDTH, self.style))
    }

    /// Formats a time, rounded as far as a timeline allows. In a script, names the step instead.
    pub(crate) fn time(&self, time: VirtualTime) -> String {
        let starts = &self.trace.script_steps;
        match starts.partition_point(|&start| start <= time) {
            _ if starts.is_empty() => self.duration(time.0),
            0 => "the start".to_owned(),
            number => format!("step {number}"),
        }
    }

    /// Formats a number of nanoseconds, rounded as far as a timeline allows.
    pub(crate) fn duration(&self, nanoseconds: u64) -> String {
        format_virtual_time(VirtualTime(round_time(nanoseconds)), self.style)
    }

    /// Names a term as the protocol does: `term 2`, `view 2`.
    pub(crate) fn term(&self, term: u64) -> String {
        self.text(&self.trace.terms.format(term, &self.trace.names()))
    }

    pub(crate) fn datum(&self, datum: &Datum) -> String {
        self.text(&datum.format(&self.trace.names()))
    }

    pub(crate) fn node(&self, node: NodeId) -> String {
        self.shorten(&self.trace.names().node(node))
    }

    /// Names a node or a client. In exact descriptions, a client's name is always prefixed with `client`.
    pub(crate) fn endpoint(&self, endpoint: Endpoint) -> String {
        match endpoint {
            Endpoint::Node(node) => self.node(node),
            Endpoint::Client(client) if client.index() >= self.history.clients.len() => {
                "a liveness probe".to_owned()
            }
            Endpoint::Client(client) if self.is_exact => {
                format!("client {}", self.shorten(&self.trace.names().client(client)))
            }
            Endpoint::Client(client) => self.client(client),
        }
    }

    /// Names the node or client that took a step.
    pub(crate) fn actor(&self, step: &Step<'_>) -> String {
        step.actor.map(|actor| self.endpoint(actor)).unwrap_or_default()
    }

    /// Capitalizes a sentence, unless it starts with the name of a node or a client.
    pub(crate) fn capitalized(&self, text: &str) -> String {
        let word = text.split([' ', '\'']).next().unwrap_or_default();
        let is_name = self.trace.nodes().any(|node| self.node(node) == word)
            || self.history.clients.iter().any(|name| name == word);
        match word {
            _ if is_name => text.to_owned(),
            "a" => capitalize(text),
            _ => capitalize_word(text),
        }
    }

    pub(crate) fn nodes(&self, nodes: &[NodeId]) -> String {
        list(&nodes.iter().map(|&node| self.node(node)).collect::<Vec<_>>())
    }

    /// Returns a client's name, prefixed with `client` if it is a number or also a node's name.
    pub(crate) fn client(&self, client: ClientId) -> String {
        if let Some(name) = self.namesake(client) {
            return name;
        }
        let name = self.history.client_name(client);
        if name.chars().all(|c| c.is_ascii_digit()) { format!("client {name}") } else { self.shorten(name) }
    }

    /// Names the client of a session, whose ID differs from the client's own after a restart.
    pub(crate) fn session(&self, session: ClientId) -> String {
        let request = self.trace.requests.iter().find(|(request, _)| request.client == session);
        self.endpoint(Endpoint::Client(request.map_or(session, |(_, &id)| self.history.record(id).client)))
    }

    pub(crate) fn value(&self, raw: &Value) -> String {
        match raw {
            Value::Null => "nothing".to_owned(),
            raw => truncate(&format_value(&self.worded(raw), self.style), MAX_VALUE_WIDTH, self.style),
        }
    }

    /// Names an object: `x`, `key 5`, `the lock`.
    pub(crate) fn object(&self, key: Key, kind: &str) -> String {
        match &*self.trace.names().key(key) {
            "" => format!("the {kind}"),
            name if name == kind => format!("the {kind}"),
            name if name.chars().all(|c| c.is_ascii_digit()) => format!("key {}", self.shorten(name)),
            name => self.shorten(name),
        }
    }

    /// Formats a value as `10`, or as `x=10` if there are several keys.
    pub(crate) fn keyed_value(&self, key: Key, value: &Value) -> String {
        let prefix = if self.multiple_keys { self.key_prefix(key) } else { String::new() };
        prefix + &self.value(value)
    }

    /// Returns `x=`, or `key[5]=` for a key that would look like a value. Empty for an unnamed key.
    fn key_prefix(&self, key: Key) -> String {
        match self.shorten(&self.trace.names().key(key)) {
            name if name.is_empty() => name,
            name if name.chars().all(|c| c.is_ascii_digit()) => format!("key[{name}]="),
            name => name + "=",
        }
    }
}

/// Joins items as `a`, `a and b` or `a, b and c`.
pub(crate) fn list(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [only] => only.clone(),
        [rest @ .., last] => format!("{} and {last}", rest.join(", ")),
    }
}

/// Formats a count, spelling it out if it is at most twelve. Zero becomes `no`.
pub(crate) fn number(number: usize) -> String {
    const WORDS: [&str; 13] = [
        "no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven",
        "twelve",
    ];
    WORDS.get(number).map_or_else(|| crate::number::thousands(number as u64), |&word| word.to_owned())
}

/// Capitalizes the first character.
pub(crate) fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}
