//! Reads histories as lectures and textbooks write them: by process, or as a sequence of events.
//!
//! ```text
//! P1: W(x)1 @0-4            A q.enq(x)          q Enq(x) A
//! P2: R(x)0 @5-6            A q:void            q Ok() A
//! ```
//!
//! Each operation becomes a record with the standard field names. Spacing has a meaning only in a drawing. Without bars or intervals, the
//! operations of processes all get the time 0, and the history comes with [`Note::ProgramOrder`].
//!
//! Names that differ only in case or style are an error, as are tabs that could move a bar and a text over 1 MB. Without
//! intervals, bars or events, a pass is `sequential` in JSON, and short histories may repeat values at every level.

mod call;
mod cursor;
mod drawing;
mod events;
mod processes;
mod words;

use std::collections::BTreeMap;

use anachron_history::TimeUnit;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node, Row};
use anachron_vocabulary::Value;
use call::Call;
use cursor::{Cursor, Word};

use super::source::Visit;
use super::verb::Verb;
use super::{Note, Parsed, ReadOptions};

/// The size of the largest text. Its operations take far more memory per byte than those of other formats.
const MAX_BYTES: usize = 1_000_000;

/// The number of bytes in which an operation must appear for the notation to be recognized.
const SAMPLED_BYTES: usize = 4_096;

/// One operation of a process.
struct Entry<'a> {
    /// The name is empty on a line of a drawing without names. The offset then identifies the line.
    process: Word<'a>,
    call: Call<'a>,
    interval: Option<Interval<'a>>,
    has_failed: bool,
}

struct Interval<'a> {
    start: Node<'a>,
    /// `null` if the operation never returns.
    end: Node<'a>,
}

/// A line such as `initially x = y = 0`.
struct Declaration<'a> {
    objects: Vec<Word<'a>>,
    value: Node<'a>,
}

/// A parsed text.
pub(super) struct Textbook<'a> {
    entries: Vec<Entry<'a>>,
    initial: Option<Value>,
    /// The note that says how the operations are ordered.
    order: Note,
}

/// Returns whether the start of a text has an operation in one of the notations.
pub(super) fn has_operation(text: &str) -> bool {
    let mut cursor = Cursor::new(&text[..text.floor_char_boundary(SAMPLED_BYTES)]);
    while cursor.skip_to_content(&[]) {
        if processes::starts_with_operation(cursor) {
            return true;
        }
        events::read_number(&mut cursor);
        if cursor.rest().starts_with(['{', '[', '(', ';']) {
            return false;
        }
        while !cursor.is_at_line_end() {
            if call::is_known(cursor) {
                return true;
            }
            if cursor.word().is_none() {
                cursor.skip_character();
            }
        }
    }
    false
}

impl<'a> Textbook<'a> {
    pub(super) fn read(text: &'a str, options: &ReadOptions) -> ParseResult<Self> {
        if text.len() > MAX_BYTES {
            let error = RawError::expected(0, "at most 1 MB in textbook notation").found("a longer text");
            return Err(error.note("use JSON Lines or a table for a recorded history"));
        }
        let mut cursor = Cursor::new(text);
        let declaration = Declaration::read(&mut cursor)?;
        let (entries, order) = match processes::read(cursor) {
            Ok(ordered) => ordered,
            Err(first) => match events::read(cursor) {
                Ok(entries) => (entries, Note::EventOrder),
                Err(second) => return Err(if events::are_intended(cursor) { second } else { first }),
            },
        };
        if options.raw && order == Note::ProgramOrder {
            let error = RawError::expected(cursor.at, "intervals, which a custom model needs");
            return Err(error.found("none").note(processes::INTERVAL_HINT));
        }
        require_unambiguous_names(&entries)?;
        let entries = if declaration.is_none() { with_conventional_values(entries) } else { entries };
        let initial = match declaration {
            Some(declaration) => Some(declaration.value_of_all(&entries)?),
            None => conventional_initial(&entries),
        };
        Ok(Self { entries, initial, order })
    }

    /// Visits every operation, and returns the note on their order.
    pub(super) fn for_each(&self, visit: Visit<'_>) -> ParseResult<Vec<Note>> {
        let mut lines = Vec::new();
        // A name has no space, so it differs from that of every unnamed row.
        let has_names = self.entries.iter().any(|entry| !entry.process.text.is_empty());
        let prefix = if has_names { "row " } else { "C" };
        for Entry { process, call, interval, has_failed } in &self.entries {
            if lines.last() != Some(&process.at) {
                lines.push(process.at);
            }
            let client = match process.text {
                "" => Node::string(process.at, format!("{prefix}{}", lines.len())),
                _ => process.to_node(),
            };
            let zero = Node::new(call.at, Data::Integer(0));
            let fields = [
                ("client", Some(client)),
                ("key", call.object.map(Word::to_node)),
                ("f", Some(Node::string(call.at, call.verb.to_string()))),
                ("arg", call.argument.clone()),
                ("ret", call.result.clone()),
                ("call", Some(interval.as_ref().map_or(&zero, |interval| &interval.start).clone())),
                ("return", Some(interval.as_ref().map_or(&zero, |interval| &interval.end).clone())),
                ("outcome", has_failed.then(|| Node::string(call.at, "fail"))),
            ];
            let members = fields.into_iter().filter_map(|(name, node)| Some(node?.named(name))).collect();
            visit(&mut Row { at: call.at, end: call.at, members, ..Row::default() })?;
        }
        Ok(vec![self.order.clone()])
    }

    /// Adds what the records cannot express.
    pub(super) fn complete(&self, parsed: &mut Parsed) {
        parsed.initial_hint.clone_from(&self.initial);
        parsed.notes.retain(|note| *note != Note::NoClock);
        parsed.facts.notation = super::Notation::Textbook;
        parsed.facts.clock = if self.order == Note::ProgramOrder {
            super::Clock::ProgramOrder
        } else {
            super::Clock::RealTime
        };
        if self.order == Note::EventOrder {
            parsed.history.time_unit = TimeUnit::EventIndex;
        }
    }
}

impl<'a> Declaration<'a> {
    const KEYWORDS: &'static [&'static str] = &["initially", "initial", "init"];
    const HINT: &'static str = r#"to give each object its own value, remove this line and pass them as in `--initial '{"x":1,"y":2}'`"#;

    fn read(cursor: &mut Cursor<'a>) -> ParseResult<Option<Self>> {
        cursor.skip_to_content(&[]);
        if cursor.attempt(|ahead| ahead.word().filter(|word| word.is(Self::KEYWORDS))).is_none() {
            return Ok(None);
        }
        cursor.eat(&[":", ","]);
        let mut objects = Vec::new();
        let mut assignment = |cursor: &mut Cursor<'a>| {
            objects.extend(std::iter::from_fn(|| cursor.word_before(&["=", ":="])));
            let value = cursor.value();
            cursor.eat(&[",", ";", "."]);
            value.ok_or_else(|| cursor.expected("an initial value, as in `initially x = y = 0`"))
        };
        let value = assignment(cursor)?;
        while !cursor.is_at_line_end() {
            let other = assignment(cursor)?;
            if other.value()? != value.value()? {
                return Err(
                    RawError::expected(other.at, "one initial value for all objects").note(Self::HINT)
                );
            }
        }
        Ok(Some(Self { objects, value }))
    }

    /// Returns the value, unless the line names some objects and leaves out another.
    fn value_of_all(&self, entries: &[Entry<'_>]) -> ParseResult<Value> {
        let names: anachron_sorted::SortedSet<&str> = self.objects.iter().map(|object| object.text).collect();
        match entries
            .iter()
            .filter_map(|entry| entry.call.object)
            .find(|object| !names.contains(&object.text))
        {
            Some(object) if !names.is_empty() => {
                Err(RawError::expected(object.at, "an object with an initial value")
                    .found(quoted(object.text))
                    .note_line("add it to the initial values", self.value.at))
            }
            _ => self.value.value(),
        }
    }
}

/// Reads a result of `None` as `NIL` unless it is also an argument, and flags as 0 and 1 if other registers start with 0.
fn with_conventional_values(mut entries: Vec<Entry<'_>>) -> Vec<Entry<'_>> {
    let is_none = |value: &Node<'_>| value.text().is_some_and(|text| text.eq_ignore_ascii_case("none"));
    let calls = || entries.iter().map(|entry| &entry.call);
    let results = || calls().filter_map(|call| call.result.as_ref());
    let mut arguments = calls().filter_map(|call| call.argument.as_ref());
    let stores_none = arguments.any(|value| is_none(value) || value.children().iter().any(is_none));
    let mixes_flags = calls().all(|call| matches!(call.verb, Verb::Read | Verb::Write))
        && results().any(|value| value.integer() == Some(0))
        && results().any(|value| value.flag() == Some(false));
    for value in
        entries.iter_mut().flat_map(|entry| entry.call.argument.iter_mut().chain(&mut entry.call.result))
    {
        match value.flag() {
            Some(flag) if mixes_flags => value.data = Data::Integer(flag.into()),
            None if is_none(value) && !stores_none => value.data = Data::Null,
            _ => {}
        }
    }
    entries
}

/// Returns 0 or `false` if the objects are registers that follow the convention of starting with it, rather than with `NIL`.
fn conventional_initial(entries: &[Entry<'_>]) -> Option<Value> {
    let calls = || entries.iter().map(|entry| &entry.call);
    let observed = || {
        let expected = calls().filter_map(|call| call.argument.as_ref()?.children().first());
        calls()
            .filter(|call| call.verb != Verb::CompareAndSet)
            .filter_map(|call| call.result.as_ref())
            .chain(expected)
    };
    let are_registers = calls()
        .all(|call| matches!(call.verb, Verb::Read | Verb::Write | Verb::CompareAndSet | Verb::GetAndSet));
    if !are_registers || observed().any(Node::is_null) {
        return None;
    }
    let zero = observed().find(|value| value.integer() == Some(0));
    zero.or_else(|| observed().find(|value| value.flag() == Some(false)))?.value().ok()
}

/// Rejects names that may or may not denote the same thing, because either guess could give a wrong verdict.
fn require_unambiguous_names(entries: &[Entry<'_>]) -> ParseResult<()> {
    let calls = || entries.iter().map(|entry| &entry.call);
    if let Some(named) = calls().find_map(|call| call.object)
        && let Some(unnamed) = calls().find(|call| call.object.is_none())
    {
        return Err(RawError::expected(unnamed.at, "an object in every operation or in none")
            .found("an operation without one")
            .note_line(format!("another operation names the object {}", quoted(named.text)), named.at));
    }
    let values = calls()
        .flat_map(|call| call.argument.iter().chain(&call.result))
        .flat_map(|value| std::iter::once(value).chain(value.children()))
        // The first part of a transaction's step is its kind.
        .flat_map(|value| std::iter::once(value).chain(value.children().iter().skip(1)))
        .filter_map(|value| Some(("value", Word { at: value.at, text: value.text()? })));
    let processes = entries.iter().map(|entry| ("process", entry.process));
    let objects = calls().filter_map(|call| Some(("object", call.object?)));
    let mut spellings = BTreeMap::new();
    for (kind, word) in processes.chain(objects).chain(values) {
        if kind == "value" && word.text.starts_with(|c: char| c.is_numeric() && !c.is_ascii()) {
            return Err(RawError::expected(word.at, "the plain digits 0 to 9").found(quoted(word.text)));
        }
        if kind == "process" && word.is(Declaration::KEYWORDS) {
            return Err(RawError::expected(word.at, "the name of a process")
                .note("state the initial value on the first line, as in `initially x = y = 0`"));
        }
        let first = *spellings.entry((kind, word.folded())).or_insert(word);
        if first.text != word.text {
            return Err(word.differs_in_case(kind, first));
        }
    }
    Ok(())
}
