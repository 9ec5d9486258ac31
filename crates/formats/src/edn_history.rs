//! Yields the records of EDN histories from Jepsen, Knossos and Porcupine's key-value test data.
//!
//! A file is either one vector or list of events, which may be in a map as in `{:history […]}`, or a sequence of top-level
//! events (Jepsen writes one per line). An event is a map:
//!
//! ```clojure
//! {:process 0, :type :invoke, :f :append, :key "0", :value "x"}
//! ```
//!
//! As in Knossos, an event may also be a bare vector of process, type, operation and value:
//! `[0 :invoke :append "x"]`.
//!
//! A map may have a tag (`#jepsen.history.Op{…}`). See [`events`](super::events) for the meaning of its keys.
//!
//! If the last event is truncated, for example because the test was killed, it is dropped with a note.

use std::ops::Range;

use anachron_syntax::edn::{Bracket, Edn, Pool, unclosed};
use anachron_syntax::error::{ParseResult, RawError, count_newlines};
use anachron_syntax::node::{Data, Node, Notation, Row};

use super::Note;
use super::ignored::{WRAPPER, names_history};
use super::pairing::EventType;
use super::source::Visit;
use super::steps::RawStep;

/// Visits every record, and returns a note if the file is truncated.
pub(super) fn for_each(text: &str, owner: Option<&str>, visit: Visit<'_>) -> ParseResult<Vec<Note>> {
    let (events, others) = unwrap_history(text).unwrap_or((0..text.len(), Vec::new()));
    let text = &text[..events.end];
    let mut edn = Edn::new(text, events.start);
    let mut row = Row { notation: Notation::Edn, owner, text, pool: Pool::for_text(text), ..Row::default() };
    let mut has_events = false;
    edn.skip_blank()?;
    let open = edn.at;
    let closing = match edn.peek() {
        None => return Err(RawError::expected(open, "at least one event")),
        Some(b'[') if !is_bare_event(&edn) => Some(']'),
        Some(b'(') if !is_bare_event(&edn) => Some(')'),
        Some(_) => None,
    };
    edn.at += usize::from(closing.is_some());
    loop {
        edn.skip_blank()?;
        let start = edn.at;
        let event = match (edn.peek(), closing) {
            (None, None) => return Ok(Vec::new()),
            (None, Some(closing)) => Err(unclosed(start, &text[open..=open], closing, open)),
            (Some(byte), Some(closing)) if char::from(byte) == closing => break,
            (Some(_), _) => read_row(&mut edn, &mut row),
        };
        match event {
            Err(error) if has_events && is_truncated(text, start, &error) => {
                let line = count_newlines(&text[..start]) + 1;
                return Ok(vec![if start < text.len() {
                    Note::LastLineCut { line }
                } else {
                    Note::Unclosed
                }]);
            }
            event => event?,
        }
        row.resume_at = edn.at;
        visit(&mut row)?;
        edn.at = row.resume_at;
        has_events = true;
    }
    edn.at += 1;
    edn.skip_blank()?;
    if edn.peek().is_some() {
        return Err(RawError::expected(edn.at, "the end of the file")
            .note_line("this text is outside the list of events that starts", open));
    }
    Ok(Vec::from_iter((!others.is_empty()).then_some(Note::NotRead(others))))
}

/// Returns the place of the events and the paths of the other members, if the file is one map that holds them.
fn unwrap_history(text: &str) -> Option<(Range<usize>, Vec<String>)> {
    let mut edn = Edn::new(text, 0);
    let mut row = Row::default();
    edn.skip_blank().ok().filter(|()| edn.peek() == Some(b'{'))?;
    read_row(&mut edn, &mut row).and_then(|()| edn.skip_blank()).ok().filter(|()| edn.peek().is_none())?;
    let events = row
        .members
        .iter()
        .find(|member| names_history(&member.name) && member.source.starts_with(['[', '(']))?;
    let others = row.members.iter().filter(|member| !member.is(Some(events)));
    Some((
        events.at..events.at + events.source.len(),
        others.map(|member| format!("{WRAPPER}{}", member.name)).collect(),
    ))
}

/// Returns whether the vector or list that starts here is a single event, as opposed to a list of events.
fn is_bare_event(edn: &Edn<'_>) -> bool {
    let mut inside = Edn::new(edn.text, edn.at + 1);
    inside.skip_blank().is_ok()
        && !matches!(inside.peek(), None | Some(b'{' | b'#' | b'[' | b'(' | b']' | b')'))
}

/// Returns whether `error` occurred because the file ends in the middle of the event at `start`.
fn is_truncated(text: &str, start: usize, error: &RawError) -> bool {
    let rest = text[start..].trim_end();
    let last_word = start + rest.rfind(char::is_whitespace).unwrap_or_default();
    let at_end =
        error.at() >= start + rest.len() || error.at() >= last_word && !rest.ends_with(['}', ']', ')']);
    // An unclosed bracket or quote earlier in the file also causes an error at the end. In that case, `rest`
    // contains more than one event.
    at_end
        && !["\n{", "\n[", "\n("].iter().any(|event| rest.contains(event))
        && rest.matches(":type").nth(1).is_none()
        && count_bare_events(rest) < 2
}

/// Counts the places in `text` that look like the start of `[process type f value]`.
fn count_bare_events(text: &str) -> usize {
    let starts_event = |text: &&str| {
        let mut words = text.split(|c: char| c.is_whitespace() || c == ',').filter(|word| !word.is_empty());
        words.next().is_some_and(|process| process == ":nemesis" || process.parse::<i64>().is_ok())
            && words.next().and_then(|kind| EventType::from_name(kind.strip_prefix(':')?)).is_some()
            && words.next().is_some_and(|f| f.starts_with(':'))
    };
    text.split(['[', '(']).filter(starts_event).count()
}

/// Consumes a map or `[process type f value]` into `row`.
fn read_row<'a>(edn: &mut Edn<'a>, row: &mut Row<'a>) -> ParseResult<()> {
    const POSITIONS: [&str; 4] = ["process", "type", "f", "value"];
    let start = edn.at;
    // The tag before the map is empty if this is a set (`#{`).
    let is_set = edn.take("#") && edn.token().is_empty();
    edn.skip_blank()?;
    let open = edn.at;
    let bracket = match edn.peek() {
        Some(b'{') if !is_set => Bracket::Map,
        Some(b'[') if !is_set => Bracket::Vector,
        Some(b'(') if !is_set => Bracket::List,
        _ => return Err(RawError::expected(start, "an event map")),
    };
    let closing = bracket.closing();
    row.at = open;
    row.end = start;
    row.members.clear();
    row.steps.clear();
    edn.at += 1;
    while edn.has_more(bracket, open, 0)? {
        let name_at = edn.at;
        let name = if closing == '}' {
            read_key(edn)?
        } else {
            POSITIONS
                .get(row.members.len())
                .ok_or_else(|| RawError::expected(name_at, format!("`{closing}`")))?
        };
        if !edn.has_more(bracket, open, 0)? {
            return Err(RawError::expected(edn.at - 1, "a value for the last key of the map"));
        }
        let at = edn.at;
        let data = match edn.peek() {
            Some(b'0'..=b'9') if let Some(number) = edn.short_integer() => Data::Integer(number),
            Some(b':') if edn.keyword().is_some() => Data::Keyword,
            Some(b':') => edn.skip().map(|()| Data::Keyword)?,
            Some(b'"') => Data::Text(edn.string()?),
            Some(b'n') if edn.token() == "nil" => Data::Null,
            Some(b'n') => Data::Edn(None),
            _ if name == "value" => read_value(edn, &mut row.steps, &mut row.pool)?,
            _ => edn.skip().map(|()| Data::Edn(None))?,
        };
        row.members.push(Node { name: name.into(), name_at, at, source: &edn.text[at..edn.at], data });
        edn.take(", ");
    }
    if closing != '}' && row.members.len() < POSITIONS.len() - 1 {
        return Err(RawError::expected(open, "an event of the form `[process type f value]`"));
    }
    Ok(())
}

/// Consumes the key of a map, and returns it without a colon or quotes.
#[inline]
fn read_key<'a>(edn: &mut Edn<'a>) -> ParseResult<&'a str> {
    let start = edn.at;
    // Comparing with the keys that nearly every event has is faster than reading a token.
    match edn.text.as_bytes().get(start + 1) {
        Some(b'f') if edn.take(":f ") => return Ok("f"),
        Some(b't') if edn.take(":type ") => return Ok("type"),
        Some(b't') if edn.take(":time ") => return Ok("time"),
        Some(b'i') if edn.take(":index ") => return Ok("index"),
        Some(b'v') if edn.take(":value ") => return Ok("value"),
        Some(b'p') if edn.take(":process ") => return Ok("process"),
        _ => {}
    }
    edn.skip()?;
    let key = &edn.text[start..edn.at];
    Ok(key.strip_prefix(':').unwrap_or_else(|| key.trim_matches('"')))
}

/// Consumes the content of `:value` and parses it, which saves a second pass over it.
fn read_value<'a>(edn: &mut Edn<'a>, steps: &mut Vec<RawStep>, pool: &mut Pool<'a>) -> ParseResult<Data<'a>> {
    let start = edn.at;
    if edn.steps(pool, steps).is_some() {
        return Ok(Data::Edn(None));
    }
    steps.clear();
    edn.at = start;
    let value = edn.pooled_value(pool, 0).ok();
    // A value that is well-formed but invalid, such as a set with duplicates, is an error only if it is used.
    if value.is_none() {
        edn.at = start;
        edn.skip()?;
    }
    Ok(Data::Edn(value))
}
