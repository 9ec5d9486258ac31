//! Formats the clients, objects, operations and times that sentences refer to.
//!
//! ```text
//! c1 wrote x=2        client 3 read y=1        op2
//! ```
//!
//! The same text is used in the terminal, the HTML report and a JUnit message. A [`Renderer`] has the
//! names from one object's history and, optionally, labels for its operations.
//!
//! A name that consists of digits could be mistaken for a value, so it becomes `client 3` or `key 7`. A name
//! with spaces or special characters is quoted and escaped. An unnamed object is described by its type, such
//! as `the register` or `the lock`.

use std::rc::Rc;
use std::sync::Arc;

use anachron_history::{Record, TimeUnit, Timestamp};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{End, Operation, OperationId, Outcome, Reply, Step, Value, VirtualDuration};

use super::fact::Point;
use super::subject::{Subject, is_acquire};
use crate::Model;
use crate::operations::result_of;

/// Formats a number as a circled number, ① to ㊿. Numbers outside that range get parentheses: `(51)`.
pub fn circled(number: usize) -> String {
    let code = match number {
        1..=20 => 0x2460 + number - 1,
        21..=35 => 0x3251 + number - 21,
        36..=50 => 0x32b1 + number - 36,
        _ => return format!("({number})"),
    };
    u32::try_from(code).ok().and_then(char::from_u32).map_or_else(|| format!("({number})"), String::from)
}

/// The number of trailing elements shown for a long list.
const LIST_TAIL: usize = 4;

/// Formats the result of a read, showing only the last elements of a long list.
pub(crate) fn abbreviate(value: &Value) -> String {
    match value {
        Value::List(elements) if elements.len() > LIST_TAIL + 1 => {
            let last: Vec<String> =
                elements[elements.len() - LIST_TAIL..].iter().map(Value::to_string).collect();
            format!("[…, {}]", last.join(", "))
        }
        other => other.to_string(),
    }
}

/// Formats a number of occurrences: `once`, `twice`, `3 times`.
pub(crate) fn format_occurrences(count: usize) -> String {
    match count {
        0 => "never".to_owned(),
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{} times", thousands(count)),
    }
}

/// Formats `this operation` or `these 3 operations`.
pub(crate) fn these_operations(count: usize) -> String {
    match count {
        1 => "this operation".to_owned(),
        _ => format!("these {} operations", thousands(count)),
    }
}

/// Formats a number with thousands separators: `1,490`.
pub(crate) fn thousands(number: usize) -> String {
    match number {
        0..1000 => number.to_string(),
        _ => format!("{},{:03}", thousands(number / 1000), number % 1000),
    }
}

/// Formats a count and a noun whose plural ends in `s`: `1 state`, `1,490 states`.
pub(crate) fn count_of(count: usize, noun: &str) -> String {
    format!("{} {noun}{}", thousands(count), if count == 1 { "" } else { "s" })
}

/// The longest sequence that a sentence shows in full.
pub(crate) const MAX_ITEMS: usize = 12;

/// The number of items shown from a longer sequence.
pub(crate) const SHOWN_ITEMS: usize = 10;

/// The maximum length, in characters, of a value other than a list that [`format_value`] shows in full.
const MAX_CHARS: usize = 120;

/// Formats `a, b and c`. A long list ends in `and 1,490 more`.
pub(crate) fn list(items: &[String]) -> String {
    conjoin(items, "and")
}

/// Formats `a, b or c`. A long list ends in `or 1,490 more`.
pub(crate) fn alternatives(items: &[String]) -> String {
    conjoin(items, "or")
}

fn conjoin(items: &[String], conjunction: &str) -> String {
    match items {
        [] => "nothing".to_owned(),
        [item] => item.clone(),
        _ if items.len() > MAX_ITEMS => {
            let omitted = thousands(items.len() - SHOWN_ITEMS);
            format!("{} {conjunction} {omitted} more", items[..SHOWN_ITEMS].join(", "))
        }
        [rest @ .., last] => format!("{} {conjunction} {last}", rest.join(", ")),
    }
}

/// Joins a sequence whose order matters. A long one keeps both ends: `a → b → (1,490 more) → y → z`.
pub(crate) fn sequence(items: &[String], separator: &str) -> String {
    if items.len() <= MAX_ITEMS {
        return items.join(separator);
    }
    let (head, tail) = (&items[..SHOWN_ITEMS / 2], &items[items.len() - SHOWN_ITEMS / 2..]);
    let omitted = format!("({} more)", thousands(items.len() - SHOWN_ITEMS));
    [head.join(separator), omitted, tail.join(separator)].join(separator)
}

/// Formats a non-empty cycle, repeating its first item at the end: `a → b → a`.
pub(crate) fn cycle(items: &[String]) -> String {
    format!("{} → {}", sequence(items, " → "), items[0])
}

/// Formats a value, omitting the middle of a long list or string.
pub(crate) fn format_value(value: &Value) -> String {
    if let Value::List(elements) = value {
        return format!("[{}]", sequence(&elements.iter().map(format_value).collect::<Vec<_>>(), ", "));
    }
    let text = value.to_string();
    let length = text.chars().count();
    if length <= MAX_CHARS {
        return text;
    }
    let end_length = MAX_CHARS / 3;
    text.chars().take(end_length).chain(['…']).chain(text.chars().skip(length - end_length)).collect()
}

/// Formats a name for use in a sentence. A numeric name is prefixed with `noun`. A name that is empty or
/// contains anything but letters, digits and `_-./:@#` is prefixed, quoted and escaped.
pub(crate) fn format_name(name: &str, noun: &str) -> String {
    let is_safe = |c: char| c.is_alphanumeric() || "_-./:@#".contains(c);
    if !name.is_empty() && name.chars().all(|c| c.is_ascii_digit()) {
        format!("{noun} {name}")
    } else if !name.is_empty() && name.chars().all(is_safe) {
        name.to_owned()
    } else {
        format!("{noun} \"{}\"", name.escape_debug())
    }
}

/// Formats `x=2`, or `key[7]=2` if `name`, a result of [`format_name`], starts with a noun.
pub(crate) fn format_assignment(name: &str, value: impl std::fmt::Display) -> String {
    match name.split_once(' ') {
        Some((noun, name)) => format!("{noun}[{name}]={value}"),
        None => format!("{name}={value}"),
    }
}

/// Renders one object's operations and facts as text.
pub(crate) struct Renderer<'a> {
    pub(crate) subject: &'a Subject<'a>,
    numbers: Rc<SortedMap<OperationId, usize>>,
}

impl<'a> Renderer<'a> {
    /// Creates a renderer without operation labels, for headlines.
    pub(crate) fn new(subject: &'a Subject<'a>) -> Self {
        Self { subject, numbers: Rc::new(SortedMap::new()) }
    }

    /// Creates a renderer that labels the operations in `order` as `op1`, `op2` and so on.
    pub(crate) fn numbered(subject: &'a Subject<'a>, order: &[OperationId]) -> Self {
        Self { subject, numbers: Rc::new(order.iter().copied().zip(1..).collect()) }
    }

    /// Formats the client of an operation: `c1`, `client 3`.
    pub(crate) fn client(&self, id: OperationId) -> String {
        format_name(self.subject.history().client_name(self.subject.record(id).client), "client")
    }

    /// Formats the client of an operation, always with the prefix: `client c1`, `client 3`.
    pub(crate) fn prefixed_client(&self, id: OperationId) -> String {
        let client = self.client(id);
        if client.starts_with("client ") { client } else { format!("client {client}") }
    }

    /// Formats the object: `x`, `key 7`, `the lock`.
    pub(crate) fn object(&self) -> String {
        let noun = match self.subject.model() {
            Model::Register | Model::CasRegister => "register".to_owned(),
            Model::KeyValue => "key".to_owned(),
            Model::Mutex | Model::FencingLock | Model::OwnedLock | Model::ReentrantLock => "lock".to_owned(),

            Model::MultiRegister | Model::Transactions => "registers".to_owned(),
            other => other.name().replace('-', " "),
        };
        match self.subject.history().key_name(self.subject.key()) {
            key if key.is_empty() || key == noun => format!("the {noun}"),
            key => format_name(key, "key"),
        }
    }

    /// Returns a renderer with the same labels for another subject, such as a projection onto one register.
    pub(crate) fn with_subject<'b>(&self, subject: &'b Subject<'b>) -> Renderer<'b> {
        Renderer { subject, numbers: Rc::clone(&self.numbers) }
    }

    /// Formats a state as a clause: `x was 1`, `there was no leader`.
    pub(crate) fn state_clause(&self, value: &Value) -> String {
        match (self.subject.model(), value) {
            (Model::LeaderRegister, Value::Null) => "there was no leader".to_owned(),
            (Model::LeaderRegister, leader) => format!("{leader} was leader"),
            _ => format!("{} was {}", self.object(), format_value(value)),
        }
    }

    /// Formats a state without the object's name: `1`, or for a leader register, `held by n1` or `vacant`.
    pub(crate) fn state_value(&self, value: &Value) -> String {
        match (self.subject.model(), value) {
            (Model::LeaderRegister, Value::Null) => "vacant".to_owned(),
            (Model::LeaderRegister, leader) => format!("held by {leader}"),
            _ => format_value(value),
        }
    }

    /// Formats `x=2`, or `2` if the object has no name.
    pub(crate) fn assignment(&self, value: &Value) -> String {
        let (object, value) = (self.object(), format_value(value));
        // An unnamed object is `the register`; a name with a space would have been quoted.
        if object.starts_with("the ") { value } else { format_assignment(&object, value) }
    }

    /// Quotes and escapes a string.
    #[allow(clippy::unused_self)] // a method, for consistency with the other formatting methods
    pub(crate) fn quoted(&self, text: &str) -> String {
        format!("{text:?}")
    }

    /// Formats an operation and its result: `c1 wrote x=2`, `c3 read x=1`,
    /// `c2's CAS of x from 1 to 2 succeeded`.
    pub(crate) fn operation(&self, id: OperationId) -> String {
        if let Some(text) = super::commands::describe(self, id) {
            return text;
        }
        let record = self.subject.record(id);
        let (client, object) = (self.client(id), self.object());
        let unknown = record.outcome == Outcome::Unknown;
        match &record.operation {
            Operation::Read => match &record.outcome {
                Outcome::Ok(Reply::Value(value)) => format!("{client} read {}", self.assignment(value)),
                _ => format!("{client}'s read of {object}"),
            },
            Operation::Write(value) if unknown => format!("{client}'s write of {}", self.assignment(value)),
            Operation::Write(value) => format!("{client} wrote {}", self.assignment(value)),
            Operation::CompareAndSet { expected, new } => {
                let cas = format!("{client}'s CAS of {object} from {expected} to {new}");
                match record.outcome {
                    Outcome::Ok(Reply::Answer(true)) => format!("{cas} succeeded"),
                    Outcome::Ok(Reply::Answer(false)) => format!("{cas} returned false"),
                    _ => cas,
                }
            }
            Operation::Append(suffix) if unknown => format!("{client}'s append of {suffix} to {object}"),
            Operation::Append(suffix) => format!("{client} appended {suffix} to {object}"),
            Operation::Acquire if unknown => format!("{client}'s attempt to acquire {object}"),
            Operation::Acquire => match &record.outcome {
                Outcome::Ok(Reply::Value(token)) => format!("{client} acquired {object} (token {token})"),
                _ => format!("{client} acquired {object}"),
            },
            Operation::Release | Operation::ReleaseToken(_) if unknown => {
                format!("{client}'s release of {object}")
            }
            Operation::Release => format!("{client} released {object}"),
            Operation::ReleaseToken(token) => format!("{client} released {object} (token {token})"),
            _ => self.data_structure_operation(record),
        }
    }

    /// Names what a claim is for: `the leader of db`.
    fn office(&self) -> String {
        let object = self.object();
        if object == "leader" { "the leader".to_owned() } else { format!("the leader of {object}") }
    }

    /// Formats an operation on a collection, counter, leader register or multi-register, or a delete:
    /// `c1 enqueued a in q`, or `c1's enqueue of a in q` if the outcome is unknown. Passes any other
    /// operation to [`Self::other_operation`].
    fn data_structure_operation(&self, record: &Record) -> String {
        let client = format_name(self.subject.history().client_name(record.client), "client");
        let object = self.object();
        let office = self.office();
        let unknown = record.outcome == Outcome::Unknown;
        let result = result_of(record);
        let returned_true = record.outcome == Outcome::Ok(Reply::Answer(true));
        let returned_false = record.outcome == Outcome::Ok(Reply::Answer(false));
        let with_element = |verb: &str, noun: &str, element: &Value, preposition: &str| {
            if unknown {
                format!("{client}'s {noun} of {element} {preposition} {object}")
            } else {
                format!("{client} {verb} {element} {preposition} {object}")
            }
        };
        let removal = |verb: &str, noun: &str| match result {
            None => format!("{client}'s {noun} from {object}"),
            Some(Value::Null) => format!("{client} found {object} empty"),
            Some(element) => format!("{client} {verb} {element} from {object}"),
        };
        match &record.operation {
            Operation::Enqueue(element) => with_element("enqueued", "enqueue", element, "in"),
            Operation::Push(element) => with_element("pushed", "push", element, "onto"),
            Operation::Insert(element) => with_element("inserted", "insert", element, "into"),
            Operation::Dequeue => removal("dequeued", "dequeue"),
            Operation::Pop => removal("popped", "pop"),
            Operation::ExtractMin => removal("extracted", "extract-min"),
            Operation::PushAt(End::Front, element) => {
                with_element("pushed", "push", element, "at the front of")
            }
            Operation::PushAt(End::Back, element) => {
                with_element("pushed", "push", element, "at the back of")
            }
            Operation::PopAt(end) if let Some(element) = result.filter(|value| **value != Value::Null) => {
                let side = if *end == End::Front { "from the front of" } else { "from the back of" };
                with_element("popped", "pop", element, side)
            }
            Operation::PopAt(End::Front) => removal("popped", "pop-front"),
            Operation::PopAt(End::Back) => removal("popped", "pop-back"),
            Operation::Add(element) if returned_false => {
                format!("{client}'s add of {element} to {object} returned false (already present)")
            }
            Operation::Add(element) => with_element("added", "add", element, "to"),
            Operation::Remove(element) if returned_false => {
                format!("{client}'s removal of {element} from {object} returned false (not present)")
            }
            Operation::Remove(element) => with_element("removed", "removal", element, "from"),
            Operation::Contains(element) if returned_true => format!("{client} found {element} in {object}"),
            Operation::Contains(element) if returned_false => {
                format!("{client} did not find {element} in {object}")
            }
            Operation::Contains(element) => format!("{client}'s lookup of {element} in {object}"),
            Operation::Increment(amount) => match result {
                _ if unknown => format!("{client}'s increment of {object} by {amount}"),
                Some(value) => format!("{client} incremented {object} by {amount} and received {value}"),
                None => format!("{client} incremented {object} by {amount}"),
            },
            Operation::Claim(candidate) if returned_true => format!("{client} made {candidate} {office}"),
            Operation::Claim(candidate) if returned_false => {
                format!("{client}'s request to make {candidate} {office} was rejected")
            }
            Operation::Claim(candidate) => {
                format!("{client}'s request to make {candidate} {office}")
            }
            Operation::Resign(leader) if returned_true => {
                format!("{client}'s resignation for {leader} on {object} succeeded")
            }
            Operation::Resign(leader) if returned_false => {
                format!("{client}'s resignation for {leader} on {object} was rejected")
            }
            Operation::Resign(leader) => format!("{client}'s resignation for {leader} on {object}"),
            Operation::Delete if unknown => format!("{client}'s deletion of {object}"),
            Operation::Delete => format!("{client} deleted {object}"),
            Operation::MultiRead(names) => match result {
                Some(Value::List(values)) if values.len() == names.len() => {
                    let pair = |(register, value): (&Arc<str>, &Value)| {
                        format_assignment(&format_name(register, "register"), value)
                    };
                    let items: Vec<String> = names.iter().zip(values.iter()).map(pair).collect();
                    format!("{client} read {}", list(&items))
                }
                _ => {
                    let names: Vec<String> =
                        names.iter().map(|register| format_name(register, "register")).collect();
                    format!("{client}'s read of {}", list(&names))
                }
            },
            Operation::MultiWrite(pairs) => {
                let pair = |(register, value): &(Arc<str>, Value)| {
                    format_assignment(&format_name(register, "register"), value)
                };
                let items: Vec<String> = pairs.iter().map(pair).collect();
                let verb = if unknown { "'s write of" } else { " wrote" };
                format!("{client}{verb} {}", list(&items))
            }
            _ => self.other_operation(record),
        }
    }

    /// Formats a peek, a drain, a transaction, or an operation on an owned lock or a semaphore:
    /// `c1 acquired 2 permits of s`, `c2 read x=1 and wrote y=2`.
    fn other_operation(&self, record: &Record) -> String {
        let client = format_name(self.subject.history().client_name(record.client), "client");
        let object = self.object();
        let unknown = record.outcome == Outcome::Unknown;
        let result = result_of(record);
        match &record.operation {
            Operation::AcquireAs(_) | Operation::ReleaseAs(_) if unknown => {
                format!(
                    "{client}'s {} of {object}",
                    if is_acquire(&record.operation) { "acquire" } else { "release" }
                )
            }
            Operation::AcquireAs(owner) | Operation::ReleaseAs(owner) => {
                let verb = if is_acquire(&record.operation) { "acquired" } else { "released" };
                // Omit the owner if it is the client itself.
                if *owner == Value::from(self.subject.history().client_name(record.client)) {
                    format!("{client} {verb} {object}")
                } else {
                    format!("{client} {verb} {object} as owner {owner}")
                }
            }
            Operation::AcquirePermits(number) | Operation::ReleasePermits(number) => {
                let permits = if *number == 1 { "1 permit".to_owned() } else { format!("{number} permits") };
                match (is_acquire(&record.operation), unknown) {
                    (true, false) => format!("{client} acquired {permits} of {object}"),
                    (true, true) => format!("{client}'s attempt to acquire {permits} of {object}"),
                    (false, false) => format!("{client} released {permits} of {object}"),
                    (false, true) => format!("{client}'s attempt to release {permits} of {object}"),
                }
            }
            Operation::Peek | Operation::PeekAt(_) => match result {
                Some(Value::Null) => format!("{client} found {object} empty"),
                Some(element) => {
                    let position = match record.operation {
                        Operation::PeekAt(End::Front) => "at the front of",
                        Operation::PeekAt(End::Back) => "at the back of",
                        _ => "as the next element of",
                    };
                    format!("{client} peeked and saw {element} {position} {object}")
                }
                None => format!("{client}'s peek at {object}"),
            },
            Operation::Drain => match result {
                Some(Value::List(elements)) if !elements.is_empty() => {
                    format!(
                        "{client} drained {} from {object}",
                        list(&elements.iter().map(Value::to_string).collect::<Vec<_>>())
                    )
                }
                Some(_) => format!("{client} found {object} empty"),
                None => format!("{client}'s drain of {object}"),
            },
            Operation::Transaction(steps) => {
                let results = match result {
                    Some(Value::List(results)) => &**results,
                    _ => &[],
                };
                let step = |(index, step): (usize, &Step)| {
                    let register = format_name(step.register(), "key");
                    match (step, results.get(index)) {
                        (Step::Read(_), Some(value)) => {
                            format!("read {}", format_assignment(&register, abbreviate(value)))
                        }
                        (Step::Read(_), None) => format!("read {register}"),
                        (Step::Write(_, value), _) => {
                            format!("wrote {}", format_assignment(&register, value))
                        }
                        (Step::Append(_, value), _) => format!("appended {value} to {register}"),
                    }
                };
                let steps: Vec<String> = steps.iter().enumerate().map(step).collect();
                if unknown {
                    format!("{client}'s transaction ({})", list(&steps))
                } else {
                    format!("{client} {}", list(&steps))
                }
            }
            other => format!("{client}'s {} on {object}", other.name()),
        }
    }

    /// Formats a timestamp relative to the subject's origin: `145.2 ms`, `event 12`, `t=145`.
    pub(crate) fn time(&self, timestamp: Timestamp) -> String {
        let offset = timestamp.0.saturating_sub(self.subject.origin().0);
        match self.subject.history().time_unit {
            TimeUnit::Nanoseconds => {
                let sign = if offset < 0 { "-" } else { "" };
                format!("{sign}{}", VirtualDuration(offset.unsigned_abs()))
            }
            TimeUnit::EventIndex => format!("event {offset}"),
            TimeUnit::Unstated => format!("t={}", self.subject.history().format_unitless(offset)),
        }
    }

    /// Returns the operation's return time, or its call time if it has none.
    pub(crate) fn end_time(&self, id: OperationId) -> Timestamp {
        let record = self.subject.record(id);
        record.returned().unwrap_or(record.call)
    }

    /// Returns the operation's label, such as `op2`. An operation without a label is shown by its ID:
    /// `operation 17`.
    pub(crate) fn label(&self, id: OperationId) -> String {
        match self.numbers.get(&id) {
            Some(&number) => format!("op{number}"),
            None => format!("operation {}", id.0),
        }
    }

    pub(crate) fn labels(&self, ids: &[OperationId]) -> String {
        let mut ids = ids.to_vec();
        anachron_sorted::by_key(&mut ids, |id| self.numbers.get(id).copied());
        list(&ids.iter().map(|&id| self.label(id)).collect::<Vec<_>>())
    }

    pub(crate) fn point(&self, point: Point) -> String {
        point.map_or_else(|| "the initial state".to_owned(), |id| self.label(id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn numbers(count: usize) -> Vec<String> {
        (1..=count).map(|number| number.to_string()).collect()
    }

    #[test]
    fn long_lists_are_abbreviated() {
        assert_eq!(list(&numbers(3)), "1, 2 and 3");
        assert_eq!(list(&numbers(1500)), "1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 1,490 more");
        assert_eq!(cycle(&numbers(13)), "1 → 2 → 3 → 4 → 5 → (3 more) → 9 → 10 → 11 → 12 → 13 → 1");
    }

    #[test]
    fn long_values_keep_both_ends() {
        let elements = Value::List((1..=1500).map(Value::Integer).collect());
        assert_eq!(format_value(&elements), "[1, 2, 3, 4, 5, (1,490 more), 1496, 1497, 1498, 1499, 1500]");
        let text = Value::from(&*("é".repeat(500) + "z"));
        assert_eq!(format_value(&text), format!("{}…{}z", "é".repeat(40), "é".repeat(39)));
    }
}
