//! Reads operations that are written as words, without parentheses.
//!
//! ```text
//! write X=1    read 1 from x    cas x 1 2 ok    deq q a
//! mw . a 1 b 1    mr . a 1 b 2    txn . a:x:1 r:y:1,2        the dot stands for no object
//! ```

use anachron_sorted::SortedSet;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node};

use super::Entry;
use super::call::{self, Call, Terms};
use super::cursor::{Cursor, Word};
use crate::verb::{ArgumentShape, ResultShape, Verb};

const CONNECTORS: &[&str] = &["->", "→", "=>", "⇒", ":=", "==", "=", ":", "<-", "←"];

/// Looks up an operation's name, which may be in the third person.
fn verb_of(name: Word<'_>) -> Option<Verb> {
    Some(match &*name.text.to_ascii_lowercase() {
        "txn" | "transaction" => Verb::Transaction,
        "mr" => Verb::MultiRead,
        "mw" => Verb::MultiWrite,
        "relt" => Verb::Release,
        "take" => Verb::AcquirePermits,
        "give" => Verb::ReleasePermits,
        _ if name.text.ends_with(|c: char| c.is_numeric()) => return None,
        text => call::verb_of(name).or_else(|| {
            call::verb_of(Word { text: text.strip_suffix('s').filter(|stem| stem.len() > 2)?, ..name })
        })?,
    })
}

/// Consumes the name of an operation. In `Wx=1` and in a pending `Rx`, that is only the first letter.
pub(super) fn read_verb<'a>(cursor: &mut Cursor<'a>) -> Option<(Word<'a>, Verb)> {
    let mut ahead = *cursor;
    let word = ahead.word()?;
    if let Some(verb) = verb_of(word) {
        *cursor = ahead;
        return Some((word, verb));
    }

    let [b'W' | b'w' | b'R' | b'r', b'A'..=b'Z' | b'a'..=b'z'] = word.text.as_bytes() else { return None };
    if !ahead.is_at_line_end() && !ahead.rest().starts_with(['=', ':', '@', '-', '→', '?']) {
        return None;
    }
    let name = Word { text: &word.text[..1], ..word };
    *cursor = cursor.moved_to(word.at + 1);
    Some((name, verb_of(name)?))
}

/// Returns the least and the greatest number of words after an operation's name, without an acknowledgement.
fn word_counts(verb: Verb) -> (usize, usize) {
    let (least, most) = match verb.argument_shape() {
        ArgumentShape::Value => (1, 1),
        ArgumentShape::Pair => (2, 2),
        ArgumentShape::Amount | ArgumentShape::Token => (0, 1),
        _ => (0, 0),
    };
    let needs_result = call::returns_value(verb) || verb.result_shape() == ResultShape::Bool;
    (least + usize::from(needs_result), 1 + most + usize::from(!call::returns_nothing(verb)))
}

/// Consumes the words after the name of an operation on one object.
pub(super) fn read_operands<'a>(
    cursor: &mut Cursor<'a>,
    verb: Verb,
    is_drawn: bool,
) -> ParseResult<Vec<Node<'a>>> {
    // A preposition and an acknowledgement may be among the words.
    const OTHER_WORDS: usize = 2;
    let (least, most) = word_counts(verb);
    let mut operands = Vec::new();
    while operands.len() <= most + OTHER_WORDS
        && let Some(operand) = cursor.attempt(|ahead| {
            ahead.eat(CONNECTORS);
            ahead.attempt(|ahead| ahead.word().filter(|word| word.is(&["returns", "returned"])));
            if !operands.is_empty() && call::starts_next_item(*ahead) { None } else { ahead.value() }
        })
    {
        operands.push(operand);
    }

    // An interval ends an operation. Without one, a word may be the name of the next operation.
    if is_drawn || cursor.rest().starts_with(['@', '[']) && operands.len() <= most {
        return Ok(operands);
    }
    let starts_operation = |&index: &usize| {
        let mut ahead = cursor.moved_to(operands[index].at);
        if operands.len() > most {
            return read_verb(&mut ahead).is_some();
        }
        ahead.word().and_then(verb_of).is_some_and(|next| operands.len() - index > word_counts(next).0)
    };
    if let Some(index) = (least..operands.len()).find(starts_operation) {
        let next = &operands[index];
        if operands.len() <= most {
            return Err(RawError::expected(next.at, "a comma before the next operation")
                .found(format!("{}, which could also be a name", quoted(&next.word())))
                .note("if it is a name, use parentheses, as in `acquire(lock)`"));
        }
        *cursor = cursor.moved_to(next.at);
        operands.truncate(index);
    }
    Ok(operands)
}

/// Puts the object first and separates the result, as they are around parentheses.
pub(super) fn arrange<'a>(
    name: Word<'a>,
    verb: Verb,
    mut inside: Vec<Node<'a>>,
    has_returned: bool,
) -> Terms<'a> {
    let is = |node: &Node<'_>, words: &[&str]| node.text().is_some_and(|text| Word { at: 0, text }.is(words));
    if inside.len() > 2 && is(&inside[1], &["to", "into", "from"]) {
        inside.remove(1);
        // `write 1 to x`, but `set x to 1`.
        if !name.is(&["set", "sets"]) && !inside[1].is_number() {
            inside.swap(0, 1);
        }
    }

    let (least, most) = word_counts(verb);
    let is_answer = |node: &Node<'_>| node.flag().is_some() || is(node, &["yes", "no", "ok"]);
    let has_result = match (verb.result_shape(), &*inside) {
        (ResultShape::Ack, [first, .., word]) if call::returns_nothing(verb) => {
            call::is_acknowledgement(word) && (inside.len() > most || first.is_number())
        }
        _ if inside.len() >= most && !call::returns_nothing(verb) => true,
        (ResultShape::OptionalBool | ResultShape::Lock, [.., word]) => {
            inside.len() > least && is_answer(word)
        }
        _ => has_returned && (call::returns_value(verb) || verb.result_shape() == ResultShape::Bool),
    };
    // `Call::new` takes a value from among the others itself, and then notices if it may be the object.
    let after = if has_result && verb.result_shape() != ResultShape::Value { inside.pop() } else { None };
    Terms { object: None, name, inside, after }
}

/// Consumes what follows the name of an operation on several registers. Returns `None` for any other operation.
pub(super) fn read_compound<'a>(
    cursor: &mut Cursor<'a>,
    name: Word<'a>,
    verb: Verb,
) -> ParseResult<Option<Call<'a>>> {
    if !matches!(verb, Verb::Transaction | Verb::MultiRead | Verb::MultiWrite) {
        return Ok(None);
    }
    cursor.eat(&["."]);

    let mut arguments = Vec::new();
    let mut results = Vec::new();
    let read_part = if verb == Verb::Transaction { read_step } else { read_assignment };
    while let Some((argument, value)) = cursor.attempt(read_part) {
        if verb == Verb::MultiWrite {
            arguments.push(value.named(argument.word().into_owned()));
        } else {
            arguments.push(argument);
            results.push(value);
        }
    }
    if arguments.is_empty() {
        let expected = if verb == Verb::Transaction {
            "steps such as `r:x:1`, `w:x:2` and `a:y:3`"
        } else {
            "registers and their values, as in `x=1 y=2`"
        };
        return Err(cursor.expected(expected));
    }

    let (argument, result) = match verb {
        Verb::MultiWrite => (Data::Map(arguments), None),
        _ => (Data::List(arguments), Some(Node::new(name.at, Data::List(results)))),
    };
    Ok(Some(Call { at: name.at, verb, object: None, argument: Some(Node::new(name.at, argument)), result }))
}

/// Consumes `x 1` or `x=1`.
fn read_assignment<'a>(cursor: &mut Cursor<'a>) -> Option<(Node<'a>, Node<'a>)> {
    let register = cursor.word()?;
    cursor.eat(&["="]);
    Some((register.to_node(), cursor.value()?))
}

/// Consumes `a:x:1`, `w:x:1`, `r:x` or `r:x:1,2`, and returns the step and its result. That of a read is a list.
fn read_step<'a>(cursor: &mut Cursor<'a>) -> Option<(Node<'a>, Node<'a>)> {
    let kind = cursor.word_before(&[":"])?;
    let name = ["append", "write", "read"].into_iter().find(|name| kind.is(&[name, &name[..1]]))?;
    let register = cursor.word()?;
    let mut values = Vec::new();
    if cursor.eat(&[":"]) {
        values.push(cursor.value()?);
        let next = |ahead: &mut Cursor<'a>| {
            if ahead.eat(&[","]) && !call::starts_next_item(*ahead) { ahead.value() } else { None }
        };
        values.extend(std::iter::from_fn(|| cursor.attempt(next)));
    }
    cursor.attempt(|ahead| (ahead.eat(&[","]) && call::starts_next_item(*ahead)).then_some(()));

    let null = Node::new(kind.at, Data::Null);
    let (operand, result) = match (name, values.len()) {
        ("read", _) => (null, Node::new(kind.at, Data::List(values))),
        (_, 1) => (values.pop()?, null),
        _ => return None,
    };
    let step = vec![Node::string(kind.at, name), register.to_node(), operand];
    Some((Node::new(kind.at, Data::List(step)), result))
}

/// Makes a transaction's read return a plain value if nothing is appended to its key.
pub(super) fn unwrap_register_reads(entries: &mut [Entry<'_>]) {
    let mut calls: Vec<&mut Call<'_>> = entries
        .iter_mut()
        .map(|entry| &mut entry.call)
        .filter(|call| call.verb == Verb::Transaction)
        .collect();
    let steps = calls.iter().flat_map(|call| &call.argument).flat_map(Node::children).map(Node::children);
    let lists: SortedSet<String> = steps
        .filter(|step| step[0].text() == Some("append"))
        .map(|step| step[1].word().into_owned())
        .collect();

    for call in &mut calls {
        let (Some(steps), Some(Node { data: Data::List(results), .. })) = (&call.argument, &mut call.result)
        else {
            continue;
        };
        for (step, result) in steps.children().iter().zip(results) {
            if result.children().len() <= 1 && !lists.contains(&*step.children()[1].word()) {
                result.data = result.children().first().map_or(Data::Null, |value| value.data.clone());
            }
        }
    }
}
