//! JSON with source positions, so that an error found long after parsing can still name a line and a column.
//!
//! [`parse()`] builds a tree of [`Node`]s from JSON with comments and trailing commas, and rejects duplicate
//! fields. [`decode()`] deserializes that tree with serde, so the format's types can derive `Deserialize`.

mod comments;
mod decode;
mod parse;
mod recover;
pub(crate) mod union;

pub use comments::strip_comments;
pub(crate) use decode::{DecodeError, decode, reject};
pub(crate) use parse::{convert_whole_floats, from_value, parse, parse_as_written};
pub(crate) use recover::decode_all;

use crate::path::{Path, Segment};

/// The maximum nesting depth of a value. It is just below the limit of `serde_json`, whose error has no path.
const MAX_DEPTH: usize = 126;

/// A JSON value and its source position.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    /// Byte offset of its first character.
    pub(crate) start: usize,
    pub(crate) kind: Kind,
    /// Whether the value failed to decode. The decoder skips rejected values, and array indices in paths do
    /// not count them.
    pub(crate) rejected: bool,
}

/// The type and contents of a JSON value.
#[derive(Clone, Debug)]
pub(crate) enum Kind {
    Null,
    Boolean(bool),
    Number(serde_json::Number),
    String(String),
    Array(Vec<Node>),
    Object(Vec<Member>),
}

/// One field of an object.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) key: String,
    /// Byte offset of the key's opening quote.
    pub(crate) key_start: usize,
    pub(crate) value: Node,
    pub(crate) origin: Origin,
}

/// How a field relates to the source text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Origin {
    /// It appears in the text under the name in [`Member::key`].
    Written,
    /// It appears in the text under this other name.
    Renamed(String),
    /// It was added when a shorthand was expanded.
    Implicit,
}

impl Member {
    /// Creates a field that does not appear in the source text.
    pub(crate) fn implicit(key: &str, value: Node) -> Self {
        Self { key: key.to_owned(), key_start: value.start, value, origin: Origin::Implicit }
    }
}

impl Node {
    pub(crate) fn new(start: usize, kind: Kind) -> Self {
        Self { start, kind, rejected: false }
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Kind::String(text) = &self.kind { Some(text) } else { None }
    }

    fn members(&self) -> &[Member] {
        if let Kind::Object(members) = &self.kind { members } else { &[] }
    }

    fn items(&self) -> &[Self] {
        if let Kind::Array(items) = &self.kind { items } else { &[] }
    }

    /// Returns the elements of an array or the values of an object, including rejected ones.
    pub(crate) fn children(&self) -> impl Iterator<Item = &Self> {
        self.items().iter().chain(self.members().iter().map(|member| &member.value))
    }

    /// Returns the child that `segment` selects, and its position among [`children`](Self::children).
    fn child(&self, segment: &Segment) -> Option<(usize, &Self)> {
        match segment {
            Segment::Field(name) => {
                let position = self.members().iter().position(|member| member.key == *name)?;
                Some((position, &self.members()[position].value))
            }
            Segment::Index(index) => {
                self.items().iter().enumerate().filter(|(_, item)| !item.rejected).nth(*index)
            }
        }
    }

    pub(crate) fn child_mut(&mut self, segment: &Segment) -> Option<&mut Self> {
        let (position, _) = self.child(segment)?;
        match &mut self.kind {
            Kind::Array(items) => items.get_mut(position),
            Kind::Object(members) => members.get_mut(position).map(|member| &mut member.value),
            _ => None,
        }
    }

    /// Returns the value at `path`.
    pub(crate) fn get(&self, path: &Path) -> Option<&Self> {
        path.segments().iter().try_fold(self, |node, segment| Some(node.child(segment)?.1))
    }

    /// Returns whether the value at `path` was rejected.
    pub(crate) fn is_rejected(&self, path: &Path) -> bool {
        self.get(path).is_some_and(|node| node.rejected)
    }

    pub(crate) fn has_rejected_child(&self) -> bool {
        self.children().any(|child| child.rejected)
    }

    /// Returns whether this value or any value inside it was rejected.
    pub(crate) fn has_rejections(&self) -> bool {
        self.rejected || self.children().any(Self::has_rejections)
    }

    /// Returns whether any field was renamed or added after parsing.
    pub(crate) fn is_rewritten(&self) -> bool {
        self.members().iter().any(|member| member.origin != Origin::Written)
            || self.children().any(Self::is_rewritten)
    }

    /// Returns whether `name` is a field that appears in the source text.
    pub(crate) fn has_explicit_field(&self, name: &str) -> bool {
        self.members().iter().any(|member| member.key == name && member.origin != Origin::Implicit)
    }

    /// Calls `action` on every value that matches `pattern`, in which `*` matches any field or array element.
    pub(crate) fn visit(&mut self, pattern: &[&str], action: &mut dyn FnMut(&mut Self)) {
        let Some((&step, rest)) = pattern.split_first() else { return action(self) };
        match &mut self.kind {
            Kind::Array(items) if step == "*" => items.iter_mut().for_each(|item| item.visit(rest, action)),
            Kind::Object(members) => {
                for member in members.iter_mut().filter(|member| step == "*" || member.key == step) {
                    member.value.visit(rest, action);
                }
            }
            _ => {}
        }
    }

    /// Returns the value of a field, if this is an object that has it.
    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        self.members().iter().find(|member| member.key == name).map(|member| &member.value)
    }

    /// Returns the byte offset of the value at `path`, and the path as the source text spells it.
    ///
    /// If there is no such value, the offset is that of the closest enclosing one.
    pub(crate) fn locate(&self, path: &Path) -> (usize, Path) {
        let (mut current, mut source_path) = (self, Path::default());
        let (mut exists, mut is_implicit) = (true, false);
        for segment in path.segments() {
            let child = current.child(segment).filter(|_| exists);
            match (segment, child) {
                (Segment::Field(name), None) => source_path.push_field(name),
                (Segment::Index(index), None) => source_path.push_index(*index),
                (Segment::Field(name), Some((position, _))) => {
                    let origin = &current.members()[position].origin;
                    is_implicit = *origin == Origin::Implicit;
                    match origin {
                        Origin::Written => source_path.push_field(name),
                        Origin::Renamed(name) => source_path.push_field(name),
                        Origin::Implicit => {}
                    }
                }
                (Segment::Index(_), Some(_)) if is_implicit => {}
                (Segment::Index(_), Some((position, _))) => source_path.push_index(position),
            }
            exists = child.is_some();
            current = child.map_or(current, |(_, node)| node);
        }
        (current.start, source_path)
    }

    /// Returns whether this value is or contains the string `text`. Field names are ignored.
    pub(crate) fn contains_string(&self, text: &str) -> bool {
        self.as_str() == Some(text) || self.children().any(|child| child.contains_string(text))
    }

    /// Describes the value for an "expected …, found …" message.
    pub(crate) fn describe(&self) -> String {
        match &self.kind {
            Kind::Null => "null".into(),
            Kind::Boolean(value) => value.to_string(),
            Kind::Number(number) => format!("the number {number}"),
            Kind::String(text) => format!("the string \"{}\"", excerpt(text)),
            Kind::Array(_) => "an array".into(),
            Kind::Object(_) => "an object".into(),
        }
    }
}

/// Converts byte offset `at` in a decoded string to an offset in the source text, where escape sequences take
/// more space. `start` is the offset of the opening quote.
pub(crate) fn offset_in_string(text: &str, start: usize, at: usize) -> usize {
    let mut offset = start + 1;
    let mut decoded = 0;
    while decoded < at {
        let rest = text.get(offset..).unwrap_or_default();
        let Some(first) = rest.chars().next() else { break };
        let (source_len, decoded_len) = match rest.as_bytes() {
            // A surrogate pair decodes to four bytes, so each half counts as two.
            [b'\\', b'u', digits @ ..] => {
                let code = digits.get(..4).and_then(|digits| std::str::from_utf8(digits).ok());
                let code = code.and_then(|digits| u32::from_str_radix(digits, 16).ok()).unwrap_or(0);
                (6, char::from_u32(code).map_or(2, char::len_utf8))
            }
            [b'\\', ..] => (2, 1),
            _ => (first.len_utf8(), first.len_utf8()),
        };
        offset = (offset + source_len).min(text.len());
        decoded += decoded_len;
    }
    offset
}

/// Prepares untrusted text for a message: truncates it to 40 characters and escapes control characters.
pub(crate) fn excerpt(text: &str) -> String {
    let mut output = String::new();
    let mut characters = text.chars();
    for character in characters.by_ref().take(40) {
        if character.is_control() {
            output.extend(character.escape_debug());
        } else {
            output.push(character);
        }
    }
    output.extend(characters.next().map(|_| '…'));
    output
}
