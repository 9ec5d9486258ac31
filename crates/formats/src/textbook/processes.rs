//! Parses the notation with one process per line, such as `P1: W(x)1 R(y)0`.

use anachron_sorted::SortedMap;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node};

use super::call::{self, Call, Terms, read_values};
use super::cursor::{Cursor, Word};
use super::drawing::{self, Span};
use super::{Entry, Interval, words};
use crate::Note;
use crate::verb::Verb;

pub(super) const INTERVAL_HINT: &str = "write each operation's start and end after it, as in `W(x)1 @0-5`";

/// What may appear between operations, including a drawn time axis.
const SEPARATORS: &[&str] = &[",", ";", "->", "-", "–", "—", "─", "_", "→", ">", "▶", ".", "…", "·"];

/// Reads all lines, and returns the operations with the note that says how they are ordered.
pub(super) fn read(mut cursor: Cursor<'_>) -> ParseResult<(Vec<Entry<'_>>, Note)> {
    let mut entries = Vec::new();
    let mut drawn = 0;
    let mut has_names = false;
    while cursor.skip_to_content(SEPARATORS) {
        if cursor.attempt(skip_time_axis).is_some() {
            continue;
        }
        let label = read_label(&mut cursor, true);
        has_names |= label.is_some();
        // Only a drawing can do without names. Below a name, such a line might continue that process.
        if label.is_none() && (has_names || drawing::skip_opener(cursor).is_none()) {
            return Err(cursor
                .expected("a process and a colon on every line, as in `P1: W(x)1`")
                .note("start a title or a comment with `#`"));
        }

        let mut process = label.unwrap_or(Word { at: cursor.at, text: "" });
        let mut has_operation = false;
        while !cursor.is_at_line_end() {
            // In `A: q:enq(x)`, q is not a process.
            if has_operation && let Some(next) = read_label(&mut cursor, false) {
                process = next;
                has_operation = false;
            } else if let Some(Span { mut label, interval }) = drawing::read_span(&mut cursor)? {
                entries.push(read_operation(&mut label, process, Some(interval))?);
                if !label.is_at_line_end() {
                    return Err(label.expected("one operation between two bars"));
                }
                drawn += 1;
            } else if !cursor.eat(SEPARATORS) {
                entries.push(read_operation(&mut cursor, process, None)?);
                has_operation = true;
            }
            if drawn != 0 && drawn != entries.len() {
                let at = entries[entries.len() - 1].call.at;
                return Err(RawError::expected(at, "bars around every operation or around none"));
            }
        }
    }

    let order = match entries.iter().find(|entry| entry.interval.is_some()) {
        Some(_) if drawn > 0 => Note::Drawing,
        Some(_) => Note::Intervals,
        None => Note::ProgramOrder,
    };
    if drawn > 0 {
        drawing::measure_columns(&mut entries, cursor.moved_to(0).rest())?;
    }
    let named = &entries[entries.partition_point(|entry| entry.process.text.is_empty())..];
    require_one_subscript_each(named, cursor)?;
    require_ordered_intervals(named)?;
    words::unwrap_register_reads(&mut entries);
    Ok((entries, order))
}

/// Consumes the rest of a line such as `time ----->`.
fn skip_time_axis(cursor: &mut Cursor<'_>) -> Option<()> {
    cursor.word().filter(|word| word.is(&["time"]))?;
    while cursor.eat(SEPARATORS) {}
    cursor.is_at_line_end().then_some(())
}

/// Returns whether a line starts with a drawn operation, or with a process and an operation in words.
pub(super) fn starts_with_operation(mut cursor: Cursor<'_>) -> bool {
    let has_label = read_label(&mut cursor, true).is_some();
    while cursor.eat(SEPARATORS) {}
    match drawing::skip_opener(cursor) {
        Some(mut label) => {
            label.word_before(&["."]);
            call::is_known(label) || words::read_verb(&mut label).is_some()
        }
        None => has_label && words::read_verb(&mut cursor).is_some(),
    }
}

/// Consumes `P1:`, or at the start of a line also `Process 1:` and a name before a bar.
fn read_label<'a>(cursor: &mut Cursor<'a>, starts_line: bool) -> Option<Word<'a>> {
    let before_bar = |ahead: &mut Cursor<'a>| {
        ahead.word().filter(|_| starts_line && ahead.rest().starts_with(['|', '│', '├']))
    };
    cursor.word_before(&[":"]).or_else(|| cursor.attempt(before_bar)).or_else(|| {
        cursor.attempt(|ahead| {
            let is_title = starts_line && ahead.word()?.is(&["process", "processor", "thread", "client"]);
            if is_title { ahead.word_before(&[":"]) } else { None }
        })
    })
}

/// Consumes an operation and its interval, unless that is `drawn` around it.
fn read_operation<'a>(
    cursor: &mut Cursor<'a>,
    process: Word<'a>,
    drawn: Option<Interval<'a>>,
) -> ParseResult<Entry<'a>> {
    let body = read_body(cursor, drawn.is_some())?;
    let interval = if drawn.is_some() { drawn } else { read_interval(cursor)? };
    let has_failed = interval.is_some() && cursor.eat(&["!"]);
    let has_returned = !has_failed && interval.as_ref().is_none_or(|interval| !interval.end.is_null());

    let call = match body {
        Body::Terms(terms) => Call::new(terms, has_returned, *cursor)?,
        Body::Words { name, verb, operands } => {
            Call::with_verb(verb, words::arrange(name, verb, operands, has_returned), has_returned, *cursor)?
        }
        Body::Compact(call) if call.result.is_some() && !has_returned => {
            return Err(RawError::expected(call.at, "no result, because the operation never returns"));
        }
        Body::Compound(call) if interval.is_none() => {
            return Err(
                RawError::expected(call.at, format!("an interval for `{}`", call.verb)).note(INTERVAL_HINT)
            );
        }
        Body::Compact(call) | Body::Compound(call) => {
            Call { result: if has_returned { call.result } else { None }, ..call }
        }
    };
    Ok(Entry { process, call, interval, has_failed })
}

/// An operation as it is written. Which of its terms is a result depends on whether it returned.
enum Body<'a> {
    Terms(Terms<'a>),
    Words { name: Word<'a>, verb: Verb, operands: Vec<Node<'a>> },
    Compact(Call<'a>),
    Compound(Call<'a>),
}

fn read_body<'a>(cursor: &mut Cursor<'a>, is_drawn: bool) -> ParseResult<Body<'a>> {
    if let Some((object, name)) = call::read_name(cursor) {
        let inside = read_values(cursor)?;
        let after = cursor.attempt(|ahead| {
            ahead.eat(&["->", "→", "=>", "⇒", ":=", "==", "=", ":", "<-", "←", "/"]);
            if call::starts_next_item(*ahead) { None } else { ahead.value() }
        });
        return Ok(Body::Terms(Terms { object, name, inside, after }));
    }
    if let Some(call) = Call::read_compact(cursor) {
        return Ok(Body::Compact(call));
    }
    let (name, verb) = words::read_verb(cursor)
        .ok_or_else(|| cursor.expected("an operation such as `W(x)1`, `read x=1` or `q.enq(a)`"))?;
    Ok(match words::read_compound(cursor, name, verb)? {
        Some(call) => Body::Compound(call),
        None => Body::Words { name, verb, operands: words::read_operands(cursor, verb, is_drawn)? },
    })
}

/// Consumes `@0-5` or `[0,5]`, if either comes next. The end is `?` if the operation never returns.
fn read_interval<'a>(cursor: &mut Cursor<'a>) -> ParseResult<Option<Interval<'a>>> {
    let has_sign = cursor.eat(&["@"]);
    let has_bracket = cursor.eat(&["["]);
    if !has_sign && !has_bracket {
        return Ok(None);
    }
    let invalid = |cursor: &Cursor<'_>, expected| cursor.expected(expected).note(INTERVAL_HINT);
    let start = cursor.number().ok_or_else(|| invalid(cursor, "a start time"))?;
    if !(cursor.eat(&["-", "–", "−", ".."]) || has_bracket && cursor.eat(&[",", ";"])) {
        return Err(invalid(cursor, "`-` and an end time"));
    }
    let at = cursor.at;
    let end = if cursor.eat(&["?", "∞"]) { Some(Node::new(at, Data::Null)) } else { cursor.number() };
    let end = end.ok_or_else(|| invalid(cursor, "an end time, or `?` if the operation never returns"))?;
    if has_bracket && !cursor.eat(&["]"]) {
        return Err(invalid(cursor, "`]`"));
    }
    Ok(Some(Interval { start, end }))
}

/// Rejects a line such as `H: w1(x,1) r2(x,0)`, in which the subscripts rather than the label may name the processes.
fn require_one_subscript_each(entries: &[Entry<'_>], cursor: Cursor<'_>) -> ParseResult<()> {
    let mut subscripts = SortedMap::new();
    for Entry { process, call, .. } in entries {
        // The digits of `Wx1` are a value.
        let Some(name) = cursor.moved_to(call.at).word_before(&["("]) else { continue };
        let subscript: String = name.folded().chars().filter(char::is_ascii_digit).collect();
        if !subscript.is_empty()
            && subscripts
                .insert(process.text, subscript.clone())
                .is_some_and(|previous| previous != subscript)
        {
            let expected = format!("the same subscript on every operation of {}", quoted(process.text));
            return Err(RawError::expected(name.at, expected).note(
                "if the subscripts name processes, give each process its own line; otherwise, remove them",
            ));
        }
    }
    Ok(())
}

/// Requires that no operation has an interval, or that all have intervals which agree with program order.
fn require_ordered_intervals(entries: &[Entry<'_>]) -> ParseResult<()> {
    if entries.iter().all(|entry| entry.interval.is_none()) {
        return Ok(());
    }
    let time = |node: &Node<'_>| node.word().parse::<f64>().ok();
    let mut latest = SortedMap::new();
    for Entry { process, call, interval, .. } in entries {
        let Some(Interval { start, end }) = interval else {
            let error = RawError::expected(call.at, "an interval on every operation or on none");
            return Err(error.found("an operation without one").note(INTERVAL_HINT));
        };
        if latest
            .insert(process.text, time(end).or(time(start)))
            .is_some_and(|previous| time(start) < previous)
        {
            let expected = format!("a start after the previous operation of {}", quoted(process.text));
            return Err(RawError::expected(start.at, expected)
                .note("a process performs one operation at a time, from left to right"));
        }
    }
    Ok(())
}
