//! Finds the object, the argument and the result among the terms of an operation.
//!
//! ```text
//! W(x)1    W(x,1)    x.write(1)    Wx1          write 1 to x
//! q.deq()y    q.deq(y)    deq(q):y              dequeue y from q
//! ```

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node};

use super::cursor::{Cursor, Word};
use crate::verb::{ArgumentShape, ResultShape, Verb};

/// An operation without its process and times.
pub(super) struct Call<'a> {
    pub(super) at: usize,
    pub(super) verb: Verb,
    pub(super) object: Option<Word<'a>>,
    pub(super) argument: Option<Node<'a>>,
    pub(super) result: Option<Node<'a>>,
}

/// An operation as it is written.
pub(super) struct Terms<'a> {
    pub(super) object: Option<Word<'a>>,
    pub(super) name: Word<'a>,
    /// The values in parentheses.
    pub(super) inside: Vec<Node<'a>>,
    /// The value after the parentheses.
    pub(super) after: Option<Node<'a>>,
}

/// Looks up an operation's name, which may have a subscript, as in `W1`.
pub(super) fn verb_of(name: Word<'_>) -> Option<Verb> {
    let verb = match name.text.trim_end_matches(|c: char| c.is_numeric() || c == '_') {
        "E" | "e" => Verb::Enqueue,
        "D" | "d" => Verb::Dequeue,
        name => Verb::from_alias(name)?,
    };
    // These become several operations, or access several objects.
    let is_compound = verb.needs_full_history() && !verb.is_command()
        || matches!(verb, Verb::Drain | Verb::MultiRead | Verb::MultiWrite | Verb::Transaction);
    (!is_compound).then_some(verb)
}

/// Returns whether an operation with a known name comes next.
pub(super) fn is_known(mut cursor: Cursor<'_>) -> bool {
    cursor.word_before(&["("]).and_then(verb_of).is_some() || Call::read_compact(&mut cursor).is_some()
}

/// Consumes `W(` or `q.enq(`, and returns the object and the operation's name.
pub(super) fn read_name<'a>(cursor: &mut Cursor<'a>) -> Option<(Option<Word<'a>>, Word<'a>)> {
    cursor.attempt(|ahead| Some((ahead.word_before(&["."]), ahead.word_before(&["("])?)))
}

/// Returns whether another process or operation comes next, rather than a result.
pub(super) fn starts_next_item(mut cursor: Cursor<'_>) -> bool {
    cursor.word_before(&[":"]).is_some()
        || cursor.number().is_none()
            && (read_name(&mut cursor).is_some() || Call::read_compact(&mut cursor).is_some())
}

/// Consumes the values after an opening parenthesis, and the closing one.
pub(super) fn read_values<'a>(cursor: &mut Cursor<'a>) -> ParseResult<Vec<Node<'a>>> {
    let mut values = Vec::new();
    while !cursor.eat(&[")"]) {
        if !values.is_empty() && !cursor.eat(&[",", ":=", "=", ":", "<-", "←", "->", "→"]) {
            return Err(cursor.expected("`,` or `)`"));
        }
        values.push(cursor.value().ok_or_else(|| cursor.expected("a name or a number"))?);
    }
    Ok(values)
}

pub(super) fn is_acknowledgement(value: &Node<'_>) -> bool {
    value.text().is_some_and(|text| Word { at: value.at, text }.is(&["ok", "void", "ack", "done"]))
}

pub(super) fn returns_value(verb: Verb) -> bool {
    verb.result_shape() == ResultShape::Value || verb.returns_previous_value() || verb.always_returns_count()
}

pub(super) fn returns_nothing(verb: Verb) -> bool {
    verb.result_shape() == ResultShape::Ack && !verb.is_command()
}

impl<'a> Call<'a> {
    /// Consumes a read or a write without parentheses, such as `Wx1`.
    pub(super) fn read_compact(cursor: &mut Cursor<'a>) -> Option<Self> {
        cursor.attempt(|ahead| {
            let Word { at, text } = ahead.word()?;
            let (verb, letter) = match text.as_bytes() {
                [b'W' | b'w', letter, ..] => (Verb::Write, letter),
                [b'R' | b'r', letter, ..] => (Verb::Read, letter),
                _ => return None,
            };
            if !letter.is_ascii_alphabetic() || ahead.eat(&["("]) {
                return None;
            }
            let value = Some(Node::new(at + 2, Data::Integer(text[2..].parse().ok()?)));
            let (argument, result) = if verb == Verb::Write { (value, None) } else { (None, value) };
            Some(Self { at, verb, object: Some(Word { at: at + 1, text: &text[1..2] }), argument, result })
        })
    }

    /// Interprets the terms that `cursor` has read. They include the result only if the operation `has_returned`.
    pub(super) fn new(terms: Terms<'a>, has_returned: bool, cursor: Cursor<'a>) -> ParseResult<Self> {
        let verb = verb_of(terms.name).ok_or_else(|| {
            RawError::expected(
                terms.name.at,
                "an operation such as `W`, `R`, `cas`, `enq`, `deq`, `push`, `pop` or `add`",
            )
        })?;
        Self::with_verb(verb, terms, has_returned, cursor)
    }

    /// Like [`Self::new`], for a name that has been looked up.
    pub(super) fn with_verb(
        verb: Verb,
        terms: Terms<'a>,
        has_returned: bool,
        cursor: Cursor<'a>,
    ) -> ParseResult<Self> {
        let Terms { mut object, name, mut inside, mut after } = terms;
        let invalid = |expected: &str| RawError::expected(name.at, expected);
        if returns_nothing(verb) && verb.argument_shape() == ArgumentShape::Value {
            inside.extend(after.take_if(|value| !is_acknowledgement(value) && value.flag().is_none()));
            // A boolean after `W(x)` is the value, but after `enq(x)` it is the result.
            inside.extend(after.take_if(|value| verb == Verb::Write && value.flag().is_some()));
        }
        if matches!(verb, Verb::Read | Verb::Write)
            && has_returned
            && object.is_none()
            && after.is_none()
            && let [only] = &*inside
            && let Some(text) = only.text()
        {
            return Err(invalid(&format!("an object and a value, as in `{}(x)1`", name.text))
                .found(format!("only {}, which could be either", quoted(text))));
        }
        let arity = match verb.argument_shape() {
            ArgumentShape::Value => 1,
            ArgumentShape::Pair => 2,
            ArgumentShape::Amount => usize::from(inside.last().is_some_and(Node::is_number)),
            ArgumentShape::Token => usize::from(inside.len() == 2),
            _ => 0,
        };
        if has_returned && after.is_none() && verb.result_shape() == ResultShape::Value {
            after = inside.pop();
        }
        if object.is_none() && inside.len() > arity {
            let first = inside.remove(0);
            object = match first.data {
                Data::Text(std::borrow::Cow::Borrowed(text)) => Some(Word { at: first.at, text }),
                Data::Integer(0..) => cursor.moved_to(first.at).word(),
                _ => return Err(RawError::expected(first.at, "the name of an object")),
            };
        }
        if inside.len() != arity {
            let expected = ["no argument", "one argument", "two arguments"][arity];
            return Err(invalid(&format!("{expected} for `{verb}`")).found(inside.len().to_string()));
        }
        let argument = if arity == 2 { Some(Node::new(name.at, Data::List(inside))) } else { inside.pop() };
        let mut call = Self { at: name.at, verb, object, argument, result: None };
        if has_returned {
            call.set_result(after, name.at)?;
        } else if let Some(result) = after {
            return Err(RawError::expected(result.at, "no result, because the operation never returns"));
        }
        Ok(call)
    }

    /// Sets the result of a response at offset `at`.
    pub(super) fn set_result(&mut self, result: Option<Node<'a>>, at: usize) -> ParseResult<()> {
        let verb = self.verb;
        let needs_boolean = verb.result_shape() == ResultShape::Bool;
        self.result = match result.filter(|value| needs_boolean || !is_acknowledgement(value)) {
            None if needs_boolean || returns_value(verb) => {
                return Err(RawError::expected(at, format!("the result of `{verb}`"))
                    .found("none")
                    .note("write results as in `R(x)1`, `q.deq():a`, `s.read():{1,2}` and `cas(x,0,1):true`, or in a response such as `A q:a`"));
            }
            Some(value) if returns_nothing(verb) && value.flag() != Some(true) => {
                return Err(RawError::expected(
                    value.at,
                    format!("`void` or `ok` as the result of `{verb}`"),
                ));
            }
            Some(_) if returns_nothing(verb) => None,
            result => result,
        };
        Ok(())
    }
}
