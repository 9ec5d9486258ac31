//! Formats operations, logical clocks and times.
//!
//! The timeline, the verdict and the cause all use these functions, so an operation has the same name
//! everywhere.

use std::borrow::Cow;

use anachron_history::{History, Record, TimeUnit, Timestamp};
use anachron_node::{Clock, Naming, Writer};
use anachron_vocabulary::{
    ClientId, Key, NodeId, Operation, OperationId, Outcome, Reply, Step, Value, VirtualDuration, VirtualTime,
};

use crate::NodeName;
use crate::number::thousands;
use crate::style::{Ink, Style};
use crate::text::{escape, format_value, truncate};

/// The width at which values and names in timeline labels are truncated.
const LABEL_VALUE_WIDTH: usize = 12;
/// The width at which values and names in sentences are truncated.
const SENTENCE_VALUE_WIDTH: usize = 40;

/// The maximum number of transaction steps or keys that are listed in an operation's description.
const MAX_LISTED_ITEMS: usize = 4;

/// Returns the timeline label of an operation: `write 5`, or `write x=5` if the history has several keys.
pub(crate) fn label(history: &History, record: &Record, style: Style) -> String {
    let key = if history.keys.len() > 1 { history.key_name(record.key) } else { "" };
    let text = describe(record, key, LABEL_VALUE_WIDTH, style);
    match record.outcome {
        Outcome::Ok(_) => text,
        Outcome::Failed => text + " (failed)",
        Outcome::Unknown if record.end.is_some() => text + " (no result)",
        Outcome::Unknown => text + " (pending)",
    }
}

/// Describes an operation for use in a sentence: `write x=1`, `read x=1`, `CAS x 1→2`.
pub(crate) fn phrase(history: &History, id: OperationId, style: Style) -> String {
    record_phrase(history, history.record(id), style)
}

/// Like [`phrase`], for a record that may be a reworded copy.
pub(crate) fn record_phrase(history: &History, record: &Record, style: Style) -> String {
    describe(record, history.key_name(record.key), SENTENCE_VALUE_WIDTH, style)
}

/// Describes an operation and its result. An empty `key` is omitted; names and values are truncated to `columns`.
fn describe(record: &Record, key: &str, columns: usize, style: Style) -> String {
    let custom = crate::custom::label(&record.operation);
    // A custom label includes the name of the operation, so it needs more room than a value.
    let columns = if custom.is_some() { 2 * columns } else { columns };
    let show = |value: &Value| truncate(&format_value(value, style), columns, style);
    let name = |text: &str| truncate(&escape(text, style), columns, style);
    let key = name(key);
    let object = |prefix: &str| if key.is_empty() { String::new() } else { format!("{prefix}{key}") };
    let assigned =
        |value: &Value| if key.is_empty() { show(value) } else { format!("{key}={}", show(value)) };
    let arrow = style.glyphs().arrow;
    let result = match &record.outcome {
        Outcome::Ok(Reply::Value(value)) => format!(" {arrow} {}", show(value)),
        Outcome::Ok(Reply::Answer(answer)) => format!(" {arrow} {answer}"),
        Outcome::Ok(Reply::Done) | Outcome::Failed | Outcome::Unknown => String::new(),
    };
    if let Some(label) = &custom {
        return format!("{}{}{result}", show(label), object(" on "));
    }
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(read))) => format!("read {}", assigned(read)),
        (Operation::Write(written), _) => format!("write {}", assigned(written)),
        (Operation::CompareAndSet { expected, new }, outcome) => {
            let mismatch =
                if *outcome == Outcome::Ok(Reply::Answer(false)) { " (returned false)" } else { "" };
            format!("CAS{} {}{arrow}{}{mismatch}", object(" "), show(expected), show(new))
        }
        (Operation::Acquire, Outcome::Ok(Reply::Value(token))) => {
            format!("acquire{} (token {})", object(" "), show(token))
        }
        (Operation::ReleaseToken(token), _) => format!("release{} (token {token})", object(" ")),
        (Operation::Contains(element), _) if !key.is_empty() => {
            format!("{key} contains {}{result}", show(element))
        }
        (Operation::MultiRead(keys), _) => {
            format!("read {}{result}", abbreviated(keys.iter().map(|key| name(key))))
        }
        (Operation::MultiWrite(pairs), _) => {
            let pairs = pairs.iter().map(|(key, written)| format!("{}={}", name(key), show(written)));
            format!("write {}", abbreviated(pairs))
        }
        (Operation::Transaction(steps), outcome) => {
            let results = match outcome {
                Outcome::Ok(Reply::Value(Value::List(results))) => &**results,
                _ => &[],
            };
            abbreviated(steps.iter().enumerate().map(|(index, step)| {
                let key = name(step.register());
                match (step, results.get(index)) {
                    (Step::Read(_), Some(read)) => format!("read {key}={}", show(read)),
                    (Step::Read(_), None) => format!("read {key}"),
                    (Step::Write(_, written), _) => format!("write {key}={}", show(written)),
                    (Step::Append(_, element), _) => format!("append {} to {key}", show(element)),
                }
            }))
        }
        (operation, _) => {
            let preposition = match operation {
                Operation::Append(_) | Operation::Add(_) | Operation::Enqueue(_) => " to ",
                Operation::Insert(_) => " into ",
                Operation::Remove(_) | Operation::Dequeue | Operation::Pop | Operation::ExtractMin => {
                    " from "
                }
                Operation::Read | Operation::Acquire | Operation::Release | Operation::Delete => " ",
                _ => " on ",
            };
            format!("{}{}{}{result}", operation.name(), operation.format_arguments(show), object(preposition))
        }
    }
}

/// Joins the first few items with commas, and appends the number of omitted items: `a, b, c, d and 3 more`.
fn abbreviated(items: impl ExactSizeIterator<Item = String>) -> String {
    let omitted = items.len().saturating_sub(MAX_LISTED_ITEMS);
    let text = items.take(MAX_LISTED_ITEMS).collect::<Vec<_>>().join(", ");
    if omitted == 0 { text } else { format!("{text} and {} more", thousands(omitted as u64)) }
}

/// Formats a logical clock: `(2, B)` for a Lamport timestamp, `{A:3, B:1}` for a version vector.
pub(crate) fn clock(clock: &Clock, names: &dyn Naming) -> String {
    let entry = |(writer, count): &(Writer, u64)| match writer {
        Writer::Node(node, None) => format!("{}:{count}", names.node(*node)),
        Writer::Node(node, Some(disk)) => {
            format!("{} (disk {:04x}):{count}", names.node(*node), disk & 0xFFFF)
        }
        Writer::Client(client) => format!("{}:{count}", names.client(*client)),
    };
    let vector = |entries: &[(Writer, u64)]| {
        format!("{{{}}}", entries.iter().map(entry).collect::<Vec<_>>().join(", "))
    };
    match clock {
        Clock::Stamp { counter: number @ 1.., node } | Clock::Ballot { round: number, node } => {
            format!("({number}, {})", names.node(*node))
        }
        Clock::Stamp { .. } => "0".to_owned(),
        Clock::Wall { nanoseconds, counter, node } => {
            let time = format_time(TimeUnit::Nanoseconds, Timestamp(*nanoseconds), Style::default());
            let counter = if *counter > 0 { format!(", {counter}") } else { String::new() };
            format!("({time}{counter}, {})", names.node(*node))
        }
        Clock::Vector(entries) => vector(entries),
        Clock::Dotted { dot, past } => format!("{} after {}", entry(dot), vector(past)),
    }
}

/// Resolves the names of a run's keys, clients and nodes.
pub(crate) struct Names<'a, N> {
    history: &'a History,
    /// Returns a node's name, if it has one.
    node: N,
    /// Whether the keys and the client after the history's are those of a simulation's final probes.
    has_probe_key: bool,
    /// Names that replace those of the history's first clients.
    clients: &'a [String],
}

impl<'a, N: Fn(NodeId) -> Option<&'a str>> Names<'a, N> {
    pub(crate) fn new(history: &'a History, node: N) -> Self {
        Self { history, node, has_probe_key: false, clients: &[] }
    }

    pub(crate) fn with_probe_key(self) -> Self {
        Self { has_probe_key: true, ..self }
    }

    pub(crate) fn with_clients(self, clients: &'a [String]) -> Self {
        Self { clients, ..self }
    }
}

impl<'a, N: Fn(NodeId) -> Option<&'a str>> Naming for Names<'a, N> {
    fn node(&self, node: NodeId) -> Cow<'_, str> {
        (self.node)(node).map_or_else(|| node.to_string().into(), Into::into)
    }

    fn client(&self, client: ClientId) -> Cow<'_, str> {
        if let Some(name) = self.clients.get(client.index()) {
            return name.into();
        }
        if self.has_probe_key && client.index() == self.history.clients.len() {
            return "probe".into();
        }
        let is_known = client.index() < self.history.clients.len();
        if is_known { self.history.client_name(client).into() } else { client.to_string().into() }
    }

    fn nodes(&self) -> usize {
        (0..u16::MAX).take_while(|&index| (self.node)(NodeId(index)).is_some()).count()
    }

    fn key(&self, key: Key) -> Cow<'_, str> {
        match key.index().checked_sub(self.history.keys.len()) {
            None => self.history.key_name(key).into(),
            Some(0) if self.has_probe_key => "probe".into(),
            Some(further) if self.has_probe_key => format!("probe{}", further + 1).into(),
            Some(_) => key.0.to_string().into(),
        }
    }
}

/// Replaces `n1`, `n2` and so on in a strategy's text with the nodes' configured names. Quoted text is left
/// unchanged.
pub fn with_node_names(text: &str, names: &dyn Naming) -> String {
    let mut out = String::with_capacity(text.len());
    let mut quoted = false;
    let mut previous = ' ';
    let mut rest = text;
    while let Some(c) = rest.chars().next() {
        let digits = rest[c.len_utf8()..].bytes().take_while(u8::is_ascii_digit).count();
        let number = rest.get(1..=digits).and_then(|digits| digits.parse::<u16>().ok());
        let ends_word = !rest[c.len_utf8() + digits..].starts_with(|c: char| c.is_alphanumeric() || c == '_');
        match number {
            Some(number @ 1..)
                if c == 'n' && !quoted && ends_word && !previous.is_alphanumeric() && previous != '_' =>
            {
                out.push_str(&names.node(NodeId(number - 1)));
                previous = '1';
                rest = &rest[1 + digits..];
            }
            _ => {
                quoted ^= c == '"' && previous != '\\';
                out.push(c);
                previous = c;
                rest = &rest[c.len_utf8()..];
            }
        }
    }
    out
}

/// Rounds a time of 1 ms or more to the nearest 0.1 ms, which is precise enough to locate it in a timeline.
pub(crate) fn round_time(nanoseconds: u64) -> u64 {
    const NANOS_PER_TENTH_MS: u64 = 100_000;
    if nanoseconds < 10 * NANOS_PER_TENTH_MS {
        nanoseconds
    } else {
        (nanoseconds + NANOS_PER_TENTH_MS / 2) / NANOS_PER_TENTH_MS * NANOS_PER_TENTH_MS
    }
}

/// Formats the interval from `from` to `to`: `8.0–10.1 ms`, `events 3–7`.
pub(crate) fn interval(history: &History, from: i64, to: i64, style: Style) -> String {
    const TENTH_MS: i64 = 100_000;
    let dash = style.glyphs().dash;
    let millis = |time: i64| {
        let tenths = time.saturating_add(TENTH_MS / 2) / TENTH_MS;
        format!("{}.{}", tenths / 10, tenths % 10)
    };
    let unit = history.time_unit;
    match unit {
        TimeUnit::Unstated => format!("{} to {}", history.format_unitless(from), history.format_unitless(to)),
        TimeUnit::Nanoseconds if from >= 0 && to.saturating_sub(from) >= 5 * TENTH_MS => {
            format!("{}{dash}{} ms", millis(from), millis(to))
        }
        TimeUnit::EventIndex => format!("events {from}{dash}{to}"),
        TimeUnit::Nanoseconds => format!(
            "{} to {}",
            format_time(unit, Timestamp(from), style),
            format_time(unit, Timestamp(to), style)
        ),
    }
}

/// Returns the colour of an operation.
pub(crate) fn operation_ink(record: &Record) -> Ink {
    match record.outcome {
        Outcome::Failed => Ink::Dim,
        Outcome::Unknown => Ink::Unknown,
        Outcome::Ok(_) if record.operation.is_read() => Ink::Read,
        Outcome::Ok(_) => Ink::Write,
    }
}

/// Formats a timestamp: `145.2 ms`, `event 12` if the history records only the order of events, or a bare
/// number if the unit is unknown.
pub fn format_time(unit: TimeUnit, time: Timestamp, style: Style) -> String {
    match (unit, u64::try_from(time.0)) {
        (TimeUnit::Nanoseconds, Ok(nanos)) => format_virtual_time(VirtualTime(nanos), style),
        (TimeUnit::Nanoseconds, Err(_)) => {
            format!("-{}", format_virtual_time(VirtualTime(time.0.unsigned_abs()), style))
        }
        (TimeUnit::EventIndex, _) => format!("event {}", time.0),
        (TimeUnit::Unstated, _) => time.0.to_string(),
    }
}

/// Returns the time from which displayed times are measured: zero for a simulated run (one with `nodes`), and
/// otherwise the history's origin.
pub(crate) fn origin(history: &History, nodes: &[NodeName]) -> Timestamp {
    if nodes.is_empty() { history.origin() } else { Timestamp(0) }
}

/// Formats a timestamp relative to `origin`.
pub(crate) fn format_relative_time(
    history: &History,
    origin: Timestamp,
    time: Timestamp,
    style: Style,
) -> String {
    if history.time_unit == TimeUnit::Unstated {
        return history.format_unitless(time.0.saturating_sub(origin.0));
    }
    format_time(history.time_unit, Timestamp(time.0.saturating_sub(origin.0)), style)
}

/// Formats a virtual time.
pub(crate) fn format_virtual_time(time: VirtualTime, style: Style) -> String {
    if time == VirtualTime::ZERO {
        return "0 ms".to_owned();
    }
    crate::text::sanitize(&VirtualDuration(time.0).to_string(), style)
}
