//! Parses a sequence of invocations and responses, in which the process comes first or last.
//!
//! ```text
//! A q.deq()    A q:x          Herlihy and Shavit's lectures
//! q Deq() A    q Ok(x) A      Herlihy and Wing 1990, section 2.1
//! ```

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node};

use super::call::{self, Call, Terms, read_values};
use super::cursor::{Cursor, Word};
use super::{Entry, Interval, drawing};
use crate::pairer::{Caller, Pairer};

const SEPARATORS: &[&str] = &[",", ";", "·", "<", ">", "⟨", "⟩"];

const HINT: &str = "write an invocation as `A q.enq(x)` and its response as `A q:void`, or list each process's \
                    operations after a colon, as in `A: q.enq(x) q.deq():x`";

/// The exceptions that mean that a collection is empty.
const EMPTY: &[&str] = &["empty", "EmptyException"];

struct Event<'a> {
    process: Word<'a>,
    object: Option<Word<'a>>,
    body: Body<'a>,
}

enum Body<'a> {
    Invocation { name: Word<'a>, arguments: Vec<Node<'a>> },
    Response(Option<Node<'a>>),
}

pub(super) fn read(mut cursor: Cursor<'_>) -> ParseResult<Vec<Entry<'_>>> {
    let mut entries: Vec<Entry<'_>> = Vec::new();
    let mut pending = Pairer::default();
    let mut has_response = false;
    let mut number = 0;
    let mut last_label = None;
    let is_numbered = are_numbered(cursor);
    while cursor.skip_to_content(SEPARATORS) {
        if is_numbered {
            let at = cursor.at;
            let label = read_number(&mut cursor).filter(|&label| Some(label) > last_label);
            last_label =
                Some(label.ok_or_else(|| RawError::expected(at, "an increasing number before every event"))?);
        }
        let at = cursor.at;
        let Event { process, object, body } = read_event(&mut cursor)?;
        number += 1;
        let now = Node::new(at, Data::Integer(number));
        // Pairing ignores case, so that a second spelling is reported as such.
        let caller = process.text.to_uppercase();
        match body {
            Body::Invocation { name, arguments } => {
                let terms = Terms { object, name, inside: arguments, after: None };
                let call = Call::new(terms, false, cursor).map_err(|error| error.note(HINT))?;
                pending.call(Caller::Client(&caller), at, entries.len()).map_err(|error| error.note(HINT))?;
                let interval = Some(Interval { start: now, end: Node::new(at, Data::Null) });
                entries.push(Entry { process, call, interval, has_failed: false });
            }
            Body::Response(result) => {
                let entry = &mut entries[pending.complete(Caller::Client(&caller), at)?];
                if entry.process.text != process.text {
                    return Err(process.differs_in_case("process", entry.process));
                }
                if let Some(object) = object
                    && entry.call.object.is_none_or(|invoked| invoked.text != object.text)
                {
                    return Err(RawError::expected(object.at, "a response from the object that was invoked")
                        .found(quoted(object.text))
                        .note_line("the invocation is", entry.call.at));
                }
                entry.call.set_result(result, at)?;
                if let Some(interval) = &mut entry.interval {
                    interval.end = now;
                }
                has_response = true;
            }
        }
    }
    if has_response { Ok(entries) } else { Err(cursor.expected("at least one response").note(HINT)) }
}

/// Consumes the number of an event, such as `1.`, `1:`, `1)` or `(1)`.
pub(super) fn read_number(cursor: &mut Cursor<'_>) -> Option<i64> {
    cursor.attempt(|ahead| {
        ahead.eat(&["("]);
        let number = ahead.number()?.integer()?;
        ahead.eat(&[".", ":", ")"]);
        while ahead.eat(SEPARATORS) {}
        Some(number)
    })
}

/// Returns whether the first event is valid only after a number, which otherwise names a process or an object.
fn are_numbered(mut cursor: Cursor<'_>) -> bool {
    cursor.skip_to_content(SEPARATORS);
    read_event(&mut { cursor }).is_err()
        && read_number(&mut cursor).is_some()
        && read_event(&mut cursor).is_ok()
}

/// Returns whether a text that is valid in neither notation is closer to this one.
pub(super) fn are_intended(mut cursor: Cursor<'_>) -> bool {
    if are_numbered(cursor) {
        return true;
    }
    let mut has_label = false;
    while cursor.skip_to_content(SEPARATORS) {
        has_label |= { cursor }.word_before(&[":"]).is_some() || drawing::skip_opener(cursor).is_some();
        let is_in_words = super::processes::starts_with_operation(cursor);
        has_label |= is_in_words;
        let event = read_event(&mut cursor);
        if !is_in_words && matches!(event, Ok(Event { object: Some(_), body: Body::Response(_), .. })) {
            return true;
        }
        cursor.skip_line();
    }
    !has_label
}

fn read_event<'a>(cursor: &mut Cursor<'a>) -> ParseResult<Event<'a>> {
    let at = cursor.at;
    let invalid = || RawError::expected(at, "an invocation or a response").note(HINT);
    let first = cursor.attempt(|ahead| {
        let word = ahead.word()?;
        (!ahead.eat(&["("])).then_some(word)
    });
    let starts_with_object = cursor.eat(&["."]);
    cursor.eat(&[":"]);
    let second = cursor.word_before(&[":"]).or_else(|| {
        cursor.attempt(|ahead| {
            let word = ahead.word()?;
            ahead.eat(&["."]);
            { *ahead }.word_before(&["("]).and(Some(word))
        })
    });
    let body = read_body(cursor)?.ok_or_else(invalid)?;
    let last = cursor.word();
    if !cursor.is_at_line_end() && !cursor.eat(SEPARATORS) {
        return Err(cursor.expected("the end of the event").note(HINT));
    }
    match (first, second, last) {
        (object, None, Some(process)) => Ok(Event { process, object, body }),
        (Some(process), object, None) if !starts_with_object => Ok(Event { process, object, body }),
        _ => Err(invalid()),
    }
}

fn read_body<'a>(cursor: &mut Cursor<'a>) -> ParseResult<Option<Body<'a>>> {
    let is_operation = call::is_known(*cursor);
    let Some(name) = cursor.word_before(&["("]) else {
        if is_operation {
            return Ok(None);
        }
        return Ok(cursor.value().map(|value| Body::Response(Some(value))));
    };
    let mut arguments = read_values(cursor)?;
    Ok(Some(match arguments.len() {
        0 | 1 if name.is(&["ok", "void", "ret", "return"]) => Body::Response(arguments.pop()),
        0 if name.is(EMPTY) => Body::Response(Some(Node::new(name.at, Data::Null))),
        _ => Body::Invocation { name, arguments },
    }))
}
