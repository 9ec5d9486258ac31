//! Records with positions, which every syntax yields and every reader consumes.
//!
//! ```text
//! {"f":"read","value":1}      {:f :read, :value 1}      read,1      a record with the members `f` and `value`
//! ```
//!
//! Scalars are parsed at once. A collection is validated, but most are parsed only if a reader asks for their value.

use std::borrow::Cow;
use std::sync::Arc;

use anachron_vocabulary::{Step, Value};

use super::edn::{Edn, map_entries, set_elements};
use super::error::{ParseResult, RawError};
use super::json::Json;
use super::literals::{RawStep, boolean};
use super::to_json::{name_of, object_json, to_json};

/// The levels of objects that readers look into: a request, and the argument in it.
pub const OPEN_DEPTH: usize = 2;

/// The content of a [`Node`].
#[derive(Clone, Default, Debug)]
#[allow(missing_docs)] // the names document the variants
pub enum Data<'a> {
    #[default]
    Null,
    Bool(bool),
    Integer(i64),
    /// Any other number, in JSON's notation.
    Number(Cow<'a, str>),
    Text(Cow<'a, str>),
    Map(Vec<Node<'a>>),
    List(Vec<Node<'a>>),
    /// A JSON array or object, and its value if that has been parsed.
    Json(Option<Value>),
    /// A JSON array that has been parsed as the steps of a transaction.
    Steps(Arc<[Step]>),
    Keyword,
    /// Any other EDN form, and its value if that has been parsed.
    Edn(Option<Value>),
}

/// A value in a record.
#[derive(Clone, Default, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Node<'a> {
    /// The member's name, which is empty for an element of a list.
    pub name: Cow<'a, str>,
    pub name_at: usize,
    pub at: usize,
    /// The value's text, or nothing if it does not appear in the file in this form.
    pub source: &'a str,
    pub data: Data<'a>,
}

impl<'a> Data<'a> {
    /// Consumes a JSON value. The members of objects become nodes, down to `depth` levels.
    #[inline(always)]
    #[allow(clippy::inline_always)] // returning a scalar costs as much as reading it
    pub fn read(json: &mut Json<'a>, depth: usize) -> ParseResult<Self> {
        Ok(match json.peek() {
            Some(b'"') => Self::Text(json.string("a string")?),
            Some(b'0'..=b'9') if let Some(number) = json.short_integer() => Self::Integer(number),
            Some(b'n') if json.token("null") => Self::Null,
            _ => Self::read_other(json, depth)?,
        })
    }

    fn read_other(json: &mut Json<'a>, depth: usize) -> ParseResult<Self> {
        Ok(match json.peek() {
            Some(b'-' | b'0'..=b'9') => match json.number()?.text {
                text if text != "-0"
                    && let Ok(number) = text.parse() =>
                {
                    Self::Integer(number)
                }
                text => Self::Number(text.into()),
            },
            Some(b'{') if depth > 0 => Self::Map(read_children(json, depth - 1)?),
            Some(first @ (b't' | b'f')) => json.skip().map(|()| Self::Bool(first == b't'))?,
            // Python writes `float("inf")` like this, for example as the return time of a timeout.
            Some(b'I') if json.token("Infinity") => Self::Text("Infinity".into()),
            _ => json.skip().map(|()| Self::Json(None))?,
        })
    }
}

/// Consumes a JSON array or object.
#[inline]
pub fn read_children<'a>(json: &mut Json<'a>, depth: usize) -> ParseResult<Vec<Node<'a>>> {
    let mut children = Vec::new();
    let mut push = |name_at, name, json: &mut Json<'a>| {
        let at = json.at;
        let data = Data::read(json, depth)?;
        children.push(Node { name, name_at, at, source: json.text_since(at), data });
        Ok(())
    };
    if json.peek() == Some(b'{') {
        json.members(push)?;
    } else {
        json.elements("`[`", |json| push(json.at, "".into(), json))?;
    }
    Ok(children)
}

impl<'a> Node<'a> {
    /// Creates a node without a name or a source.
    #[inline]
    pub fn new(at: usize, data: Data<'a>) -> Self {
        Self { name: "".into(), name_at: at, at, source: "", data }
    }

    /// Creates a string without a name or a source.
    pub fn string(at: usize, text: impl Into<Cow<'a, str>>) -> Self {
        Self::new(at, Data::Text(text.into()))
    }

    /// Gives the node a name.
    #[must_use]
    pub fn named(self, name: impl Into<Cow<'a, str>>) -> Self {
        Self { name: name.into(), ..self }
    }

    /// Parses a text at offset `at` if all of it is one JSON value.
    #[inline]
    pub fn from_json(at: usize, source: &'a str) -> Option<Self> {
        let mut json = Json::new(source, 0);
        let mut node = Self { source, ..Self::new(0, Data::read(&mut json, OPEN_DEPTH).ok()?) };
        node.shift(at);
        json.peek().is_none().then_some(node)
    }

    /// Converts a value to the types of JSON. A keyword becomes a string, and a set becomes a list.
    pub fn from_value(at: usize, value: &Value) -> Self {
        let data = match value {
            Value::Null => Data::Null,
            Value::Integer(number) => Data::Integer(*number),
            Value::List(values) => {
                Data::List(values.iter().map(|value| Self::from_value(at, value)).collect())
            }
            Value::Literal(_) if let Some(entries) = map_entries(value) => Data::Map(
                entries
                    .iter()
                    .map(|(name, value)| Self::from_value(at, value).named(name_of(name)))
                    .collect(),
            ),
            Value::Literal(text) if let Some(elements) = set_elements(text) => {
                return Self::from_value(at, &elements);
            }
            Value::Literal(text) if let Some(node) = Node::from_json(0, text) => {
                node.flag().map_or_else(|| Data::Number(text.to_string().into()), Data::Bool)
            }
            _ => Data::Text(name_of(value).into()),
        };
        Self::new(at, data)
    }

    /// Like [`Self::from_value`], but borrows an object's JSON text, and has no position.
    #[inline]
    pub fn view(value: &'a Value) -> Self {
        let object = if let Value::Literal(text) = value { Self::from_json(0, text) } else { None };
        object.unwrap_or_else(|| Self::from_value(0, value))
    }

    /// Adds `distance` to all positions.
    #[inline]
    pub fn shift(&mut self, distance: usize) {
        self.name_at += distance;
        self.at += distance;
        if let Data::Map(children) | Data::List(children) = &mut self.data {
            for child in children {
                child.shift(distance);
            }
        }
    }

    /// Makes nodes of the contents of JSON collections, down to `depth` levels.
    #[inline]
    pub fn open(&mut self, depth: usize) -> ParseResult<()> {
        let Some(depth) = depth.checked_sub(1) else { return Ok(()) };
        if matches!(self.data, Data::Json(_) | Data::Steps(_)) {
            let mut children = self.parse(|json| read_children(json, 0))?;
            for child in &mut children {
                child.shift(self.at);
            }
            self.data = if self.is_map() { Data::Map(children) } else { Data::List(children) };
        }
        let (Data::Map(children) | Data::List(children)) = &mut self.data else { return Ok(()) };
        children.iter_mut().try_for_each(|child| child.open(depth))
    }

    /// Runs a parser on the source of a JSON value.
    pub fn parse<T>(&self, parse: impl FnOnce(&mut Json<'a>) -> ParseResult<T>) -> ParseResult<T> {
        parse(&mut Json::new(self.source, 0)).map_err(|error| error.map_offsets(|at| self.at + at))
    }

    /// Parses the node as a value.
    #[inline]
    pub fn value(&self) -> ParseResult<Value> {
        match &self.data {
            Data::Null => Ok(Value::Null),
            Data::Integer(number) => Ok(Value::Integer(*number)),
            _ => self.other_value(),
        }
    }

    fn other_value(&self) -> ParseResult<Value> {
        let locate = |error: RawError| error.map_offsets(|at| self.at + at);
        match &self.data {
            Data::Bool(flag) => Ok(boolean(*flag)),
            Data::Text(text) => Ok(Value::from(&**text)),
            Data::Json(Some(value)) | Data::Edn(Some(value)) => Ok(value.clone()),
            Data::Keyword | Data::Edn(None) => Edn::new(self.source, 0).value().map_err(locate),
            Data::Number(text) => Json::new(text, 0).value().map_err(locate),
            Data::List(elements) => elements.iter().map(Self::value).collect(),
            // The value of a map is its canonical text.
            Data::Map(members) if self.source.is_empty() => {
                let values = members.iter().map(Self::value).collect::<ParseResult<Vec<_>>>()?;
                let text = object_json(members.iter().map(|member| &*member.name).zip(&values));
                Json::new(&text, 0).value().map_err(|error| error.map_offsets(|_| self.at))
            }
            _ => self.parse(Json::value),
        }
    }

    /// Returns the members or elements that are nodes. See [`OPEN_DEPTH`].
    #[inline]
    pub fn children(&self) -> &[Self] {
        if let Data::Map(children) | Data::List(children) = &self.data { children } else { &[] }
    }

    /// Returns the content of a string, or the name of a keyword.
    #[inline]
    pub fn text(&self) -> Option<&str> {
        match &self.data {
            Data::Text(text) => Some(text),
            Data::Keyword => self.source.strip_prefix("::").or_else(|| self.source.strip_prefix(':')),
            _ => None,
        }
    }

    /// Returns the [`text`](Self::text), or else the value as it is written.
    #[inline(always)]
    #[allow(clippy::inline_always)] // nearly every call only borrows a string
    pub fn word(&self) -> Cow<'_, str> {
        match (self.text(), &self.data) {
            (Some(text), _) => text.into(),
            (_, Data::Number(text)) => Cow::Borrowed(text),
            _ if self.source.is_empty() => to_json(&self.value().unwrap_or_default()).into(),
            _ => self.source.into(),
        }
    }

    /// Returns a string or an integer of any size as a name. `description` says what it names.
    #[inline]
    pub fn identifier(&self, description: &str) -> ParseResult<Cow<'_, str>> {
        match &self.data {
            Data::Text(_) | Data::Integer(_) => Ok(self.word()),
            Data::Number(text) if let Ok(Some(digits)) = Json::new(text, 0).integer_text() => Ok(digits),
            _ => Err(RawError::expected(self.at, format!("{description} (an integer or a string)"))),
        }
    }

    /// Returns the value if it is an integer.
    #[inline]
    pub fn integer(&self) -> Option<i64> {
        match self.data {
            Data::Integer(number) => Some(number),
            _ if let Ok(Value::Integer(number)) = self.value() => Some(number),
            _ => None,
        }
    }

    /// Returns the value if it is a boolean.
    #[inline]
    pub fn flag(&self) -> Option<bool> {
        if let Data::Bool(flag) = self.data { Some(flag) } else { None }
    }

    /// Returns whether the value is `null` or `nil`.
    #[inline]
    pub fn is_null(&self) -> bool {
        matches!(self.data, Data::Null)
    }

    /// Returns whether the value is a number of any kind.
    #[inline]
    pub fn is_number(&self) -> bool {
        matches!(self.data, Data::Integer(_) | Data::Number(_))
    }

    /// Returns whether the value is an object or a map.
    #[inline]
    pub fn is_map(&self) -> bool {
        matches!(self.data, Data::Map(_)) || self.source.starts_with('{')
    }

    /// Returns whether the value is an array or a vector.
    #[inline]
    pub fn is_list(&self) -> bool {
        matches!(self.data, Data::List(_)) || self.source.starts_with('[')
    }

    /// Returns whether the value is a map or a list.
    #[inline]
    pub fn is_container(&self) -> bool {
        self.is_map() || self.is_list()
    }

    /// Returns whether `other` is this very node.
    #[inline]
    pub fn is(&self, other: Option<&Self>) -> bool {
        other.is_some_and(|other| std::ptr::eq(self, other))
    }
}

/// The notation of a record, which determines the words of error messages.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[allow(missing_docs)] // the names document the variants
pub enum Notation {
    #[default]
    Json,
    Edn,
    Table,
}

/// An object, a map or a row that describes an operation or an event.
#[derive(Default, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Row<'a> {
    pub notation: Notation,
    pub at: usize,
    /// The offset at which a missing field is reported.
    pub end: usize,
    pub members: Vec<Node<'a>>,
    /// Whether the members are the elements of an array.
    pub is_list: bool,
    /// The content of `:value`, if it has been parsed as the steps of a transaction.
    pub steps: Vec<RawStep>,
    /// The values of earlier EDN records in the same text.
    pub pool: super::edn::Pool<'a>,
    /// The client that the enclosing array or file belongs to.
    pub owner: Option<&'a str>,
    /// The text that the record is in, or nothing if no template may be made of it.
    pub text: &'a str,
    /// The offset of that text among all offsets.
    pub base: usize,
    /// The offset in that text after the record, or 0 if the syntax cannot resume there. A reader that has consumed the following records
    /// by their templates moves it past them.
    pub resume_at: usize,
}

impl<'a> Row<'a> {
    /// Returns the last member that has this name.
    #[inline]
    pub fn get(&self, name: &str) -> Option<&Node<'a>> {
        self.members.iter().rfind(|member| member.name == name && !name.is_empty())
    }

    /// Moves the members into one node.
    #[inline]
    pub fn take(&mut self) -> Node<'a> {
        let members = self.members.drain(..).collect();
        Node::new(self.at, if self.is_list { Data::List(members) } else { Data::Map(members) })
    }

    /// Returns the error for a missing field. `purpose` follows its name.
    #[cold]
    pub fn missing(&self, name: &str, purpose: &str) -> RawError {
        let expected = |text| RawError::expected(self.end, text);
        match self.notation {
            Notation::Json => expected(format!("a field `{name}`{purpose} before the end of the object")),
            Notation::Edn => expected(format!("a map with `:{name}`{purpose}")).found("a map without it"),
            Notation::Table => expected(format!("a column `{name}`{purpose}")).found("a row without it"),
        }
    }

    /// Returns the error for a member whose name is not unique.
    #[cold]
    pub fn duplicate(&self, member: &Node<'_>) -> RawError {
        let (expected, note) = match self.notation {
            Notation::Json => ("unique field names", "this field appears more than once"),
            Notation::Edn => ("unique map keys", "this key appears earlier in the same map"),
            Notation::Table => ("unique column names", "this field appears more than once"),
        };
        RawError::expected(member.name_at, expected).note(note)
    }
}
