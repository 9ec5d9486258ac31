//! Display names for IDs: `NodeId(0)` is printed as `n1`, and `Key(0)` as `x`.
//!
//! ```
//! use anachron_node::Names;
//! use anachron_vocabulary::{Key, Value};
//!
//! let names = Names::new(["x"], ["A"]);
//! let debug = format!("Update {{ key: {:?}, value: {:?} }}", Key(0), Value::Integer(5));
//! assert_eq!(names.readable(&debug), "Update { key: x, value: 5 }");
//! ```

use std::borrow::Cow;

use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Value, VirtualDuration, VirtualTime};

use crate::RequestId;

/// A source of display names for IDs.
pub trait Naming {
    /// Returns an object's name.
    fn key(&self, key: Key) -> Cow<'_, str>;

    /// Returns a client's name.
    fn client(&self, client: ClientId) -> Cow<'_, str>;

    /// Returns a node's name.
    fn node(&self, node: NodeId) -> Cow<'_, str> {
        node.to_string().into()
    }

    /// Returns the number of nodes, or zero if it is unknown. Version vectors are padded to this length.
    fn nodes(&self) -> usize {
        0
    }

    /// Describes a request, such as `A's 2nd request`.
    fn request(&self, id: RequestId) -> String {
        format!("{}'s {} request", self.client(id.client), ordinal(id.serial))
    }

    /// Describes an operation on an object, such as `write x=5`, `read x` or `cas x 1 2`.
    fn operation(&self, key: Key, operation: &Operation) -> String {
        format_operation(&self.key(key), operation)
    }
}

/// The names of a run's objects and clients.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Names {
    keys: Vec<String>,
    clients: Vec<String>,
    /// The client's name for each additional ID that a client takes when it starts a new session.
    sessions: SortedMap<ClientId, String>,
}

impl Names {
    /// Creates a table from object and client names in ID order. An ID without a name is printed as
    /// `key0` or `c1`, for example.
    pub fn new<K: Into<String>, C: Into<String>>(
        keys: impl IntoIterator<Item = K>,
        clients: impl IntoIterator<Item = C>,
    ) -> Self {
        Self {
            keys: keys.into_iter().map(Into::into).collect(),
            clients: clients.into_iter().map(Into::into).collect(),
            sessions: SortedMap::new(),
        }
    }

    /// Registers `session` as another ID with the same name as `client`.
    pub fn new_session(&mut self, client: ClientId, session: ClientId) {
        if let Some(name) = self.client_name(client).cloned() {
            self.sessions.insert(session, name);
        }
    }

    /// Replaces the name of the last client.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn rename_last_client(&mut self, name: &str) {
        if let Some(last) = self.clients.last_mut() {
            name.clone_into(last);
        }
    }

    fn client_name(&self, client: ClientId) -> Option<&String> {
        self.clients.get(client.index()).or_else(|| self.sessions.get(&client))
    }

    /// Returns the key with this name, assigning the next key if the name is new.
    pub fn key_named(&mut self, name: &str) -> Key {
        let index = self.keys.iter().position(|known| known == name).unwrap_or_else(|| {
            self.keys.push(name.to_owned());
            self.keys.len() - 1
        });
        Key::from_index(index)
    }

    /// Rewrites `Debug` output with readable IDs, times and values. Quoted strings are left unchanged.
    pub fn readable(&self, debug: &str) -> String {
        let mut out = String::with_capacity(debug.len());
        let mut rest = debug;
        let mut in_word = false;
        while let Some(c) = rest.chars().next() {
            if c == '"' {
                let end = quoted_len(rest);
                out.push_str(&rest[..end]);
                rest = &rest[end..];
                in_word = false;
            } else if let Some((word, after)) = (!in_word).then(|| self.rewrite(rest)).flatten() {
                out.push_str(&word);
                rest = after;
                in_word = false;
            } else {
                out.push(c);
                rest = &rest[c.len_utf8()..];
                in_word = c.is_alphanumeric() || c == '_';
            }
        }
        out
    }

    /// If `text` starts with an ID, time or value, returns its replacement and the remaining text.
    fn rewrite<'a>(&self, text: &'a str) -> Option<(String, &'a str)> {
        if !text.starts_with(|c: char| c.is_ascii_uppercase()) {
            return None;
        }
        let (name, rest) = text.split_once('(')?;
        if matches!(name, "Text" | "Literal") {
            let end = quoted_len(rest);
            return Some((rest[..end].to_owned(), rest[end..].strip_prefix(')')?));
        }
        let (number, rest) = split_number(rest)?;
        let rest = rest.strip_prefix(')')?;
        let word = match name {
            "NodeId" => NodeId(u16::try_from(number).ok()?).to_string(),
            "ClientId" => {
                let client = ClientId(u32::try_from(number).ok()?);
                if let Some((serial, rest)) = rest.strip_prefix('#').and_then(self::split_number) {
                    let serial = u64::try_from(serial).ok()?;
                    return Some((self.request(RequestId { client, serial }), rest));
                }
                self.client(client).into_owned()
            }
            "Key" => self.key(Key(u32::try_from(number).ok()?)).into_owned(),
            "Integer" | "Epoch" => number.to_string(),
            "VirtualTime" => VirtualTime(u64::try_from(number).ok()?).to_string(),
            "VirtualDuration" => VirtualDuration(u64::try_from(number).ok()?).to_string(),
            _ => return None,
        };
        Some((word, rest))
    }
}

impl Naming for Names {
    fn key(&self, key: Key) -> Cow<'_, str> {
        self.keys.get(key.index()).map_or_else(|| format!("key{}", key.0).into(), Into::into)
    }

    fn client(&self, client: ClientId) -> Cow<'_, str> {
        self.client_name(client).map_or_else(|| client.to_string().into(), Into::into)
    }

    /// Describes a request, such as `A's 2nd request`. For an unnamed client the form is `c1#2`, or `c1~3fa0`
    /// if the sequence number exceeds 32 bits and is therefore assumed to be random.
    fn request(&self, id: RequestId) -> String {
        match self.client_name(id.client) {
            Some(name) => format!("{name}'s {} request", ordinal(id.serial)),
            None if id.serial > u64::from(u32::MAX) => format!("{}~{:04x}", id.client, id.serial & 0xFFFF),
            None => format!("{}#{}", id.client, id.serial),
        }
    }
}

/// Formats an operation on the object named `key`, such as `write x=5`, `read x` or `cas x 1 2`.
pub(crate) fn format_operation(key: &str, operation: &Operation) -> String {
    match operation {
        Operation::Write(value) => format!("write {key}={value}"),
        Operation::Interactive(interactive) => interactive.to_string(),
        Operation::Transaction(steps) => steps.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "),
        other => format!("{} {key}{}", other.name(), other.format_arguments(Value::to_string)),
    }
}

/// Formats an ordinal such as `1st`, `2nd` or `11th`.
fn ordinal(number: u64) -> String {
    let suffix = match (number % 10, number % 100) {
        (_, 11..=13) => "th",
        (1, _) => "st",
        (2, _) => "nd",
        (3, _) => "rd",
        _ => "th",
    };
    format!("{number}{suffix}")
}

/// Returns the length in bytes of the quoted string at the start of `text`, including the quotes.
fn quoted_len(text: &str) -> usize {
    let mut escaped = false;
    for (offset, c) in text.char_indices().skip(1) {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            '"' => return offset + 1,
            _ => {}
        }
    }
    text.len()
}

/// Splits `text` into its leading integer and the remaining text.
fn split_number(text: &str) -> Option<(i128, &str)> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let end = text.len() - digits.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    Some((text[..end].parse().ok()?, &text[end..]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Request;

    #[test]
    fn rewrites_ids_times_and_values() {
        let names = Names::new(["x"], ["A", "B"]);
        let id = RequestId { client: ClientId(1), serial: 2 };
        let message = format!(
            "Append {{ to: {:?}, id: {id:?}, key: {:?}, value: {:?}, text: {:?} }}",
            NodeId(0),
            Key(0),
            Value::Integer(-5),
            Value::from("NodeId(3) \" ")
        );
        assert_eq!(
            names.readable(&message),
            r#"Append { to: n1, id: B's 2nd request, key: x, value: -5, text: "NodeId(3) \" " }"#
        );
        assert_eq!(names.readable("Key(9) MyKey(0) VirtualDuration(5000000)"), "key9 MyKey(0) 5 ms");
        assert_eq!(names.readable("Read { epoch: Epoch(0) }"), "Read { epoch: 0 }");
        assert_eq!(names.readable("Text(\"open"), "Text(\"open");
    }

    #[test]
    fn rewrites_requests() {
        let id = RequestId { client: ClientId(0), serial: 1 };
        let request = Request { id, key: Key(0), operation: Operation::Write(1.into()) };
        let debug = format!("Pass({request:?})");
        assert_eq!(Names::new(["x"], ["A"]).readable(&debug), "Pass(write x=1 (A's 1st request))");
        assert_eq!(Names::default().readable(&debug), "Pass(write key0=1 (c1#1))");
    }

    #[test]
    fn ordinals_have_english_suffixes() {
        let ordinals: Vec<String> = [1, 2, 3, 4, 11, 12, 13, 21, 111, 122].map(ordinal).to_vec();
        assert_eq!(ordinals, ["1st", "2nd", "3rd", "4th", "11th", "12th", "13th", "21st", "111th", "122nd"]);
    }
}
