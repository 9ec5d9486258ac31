//! Reads the logs that Jepsen and Maelstrom have written since 2014: console output, `jepsen.log` and
//! `history.txt`.
//!
//! Each line has one event, and lines are in time order. Columns are separated by tabs or spaces:
//!
//! ```text
//! INFO  jepsen.util - 2   :invoke :cas    [3 0]
//! INFO  jepsen.util - 2   :fail   :cas    [3 0]
//! ```
//!
//! As in the other formats, `:fail` means that the operation did not take effect. The value of an `:info`
//! event is a reason and may be any text, as may an optional last column.
//!
//! | Source | Example line |
//! |---|---|
//! | Jepsen 0.0 | `INFO  jepsen.util - 0 :invoke :read nil` |
//! | the console since 0.1 | `INFO [2020-06-02 15:33:51,900] jepsen worker 0 - jepsen.util 0 :invoke :read nil` |
//! | `jepsen.log` | `2024-05-09 17:50:31,880{GMT} INFO [jepsen worker 0] jepsen.util: 0 :invoke :read nil` |
//! | Jepsen since 0.3.12 | as above, with the logger `jepsen.print` |
//! | consoles with timestamps | `jepsen.util: [ 900000123 ] 0 :invoke :read nil` |
//! | `history.txt` | `0 :invoke :read nil` |
//! | log shippers | JSON objects with such a line as their `message` ([`json`]) |
//!
//! Lines from other loggers are used only to find the boundaries between test runs and the start of a report
//! that repeats the history. A line that has an `:invoke`, `:ok`, `:fail` or `:info` column, or that starts
//! like an event, is either an event or an error, unless it is a message about the nemesis or follows the end
//! of a run.

pub(super) mod json;
mod line;
mod runs;

use std::borrow::Cow;

use anachron_syntax::edn::{Edn, Pool};
use anachron_syntax::error::{ParseResult, RawError, count_newlines};
use anachron_syntax::node::{Data, Node, Notation, Row};
use anachron_syntax::template::{Draft, Slot, Templates};
use anachron_syntax::timestamp::TimeFormat;
use line::{Line, classify, has_logger, may_have_events, skip_blank, trim_end};
use runs::RunTracker;

use super::events::plan::{Plan, StepParser};
use super::naming::Naming;
use super::pairing::{Event, EventCollector, EventType, Extras, Process};
use super::verb::{ArgumentShape, ResultShape, Verb, is_auxiliary};
use super::{Format, Note, ReadOptions, Reading};

/// The number of events that are paired at a time. They stay in the processor's cache.
const BATCH_EVENTS: usize = 2_048;

/// Returns whether any line is an event, which identifies the format.
pub(super) fn is_log(text: &str) -> bool {
    may_have_events(text) && text.lines().any(|line| matches!(classify(line), Line::Event { .. }))
}

/// Reads an entire file.
pub(super) fn parse(text: &str, options: &ReadOptions) -> ParseResult<Reading> {
    if options.raw || options.names.needs_translation() {
        let reason = if options.raw { "a custom model reads" } else { "the mapping refers to" };
        let error = RawError::expected(0, format!("JSON, EDN or a table, because {reason} fields"));
        return Err(error.found("a Jepsen log").note("check the test's `history.edn`"));
    }
    // A batch may contradict what the first one suggested, and only the entire log gives the right error.
    read_events(text, options, BATCH_EVENTS).or_else(|_| read_events(text, options, usize::MAX))
}

/// Reads a log, and tries to pair its events whenever their number is a multiple of `batch_events`.
fn read_events(text: &str, options: &ReadOptions, batch_events: usize) -> ParseResult<Reading> {
    let mut events = EventCollector::default();
    let mut templates = Templates::new(None);
    let mut steps = StepParser { text, base: 0, pool: Pool::for_text(text), steps: Vec::new() };
    // If any event has a logger prefix, events without one belong to a report.
    let has_logger = has_logger(text);
    let mut runs = RunTracker::default();
    let mut has_report = false;
    let mut next_batch = batch_events;
    let mut pair_batch = |events: &mut EventCollector| {
        if events.len() < next_batch {
            return Ok(());
        }
        next_batch += batch_events;
        events.pair_batch(options)
    };
    let mut next = 0;
    while let Some(line) = text[next..].split_inclusive('\n').next() {
        let (start, content) = (next, trim_end(line));
        next += line.len();
        match classify(content) {
            Line::Other => runs.on_other_line(content),
            Line::Malformed(_) if runs.is_over() => {}
            Line::Malformed(offset) => {
                return Err(RawError::expected(start + offset, "a process (an integer or `:nemesis`)")
                    .note("event lines have the form `INFO jepsen.util - PROCESS :TYPE :F VALUE`"));
            }
            Line::Event { has_logger_prefix: false, .. } if has_logger || runs.is_over() => has_report = true,
            Line::Event { offset, .. } => {
                if runs.on_event(&content[offset..]) {
                    events.start_run();
                }
                let end = start + content.len();
                let has_templates =
                    !options.names.renames() && events.has_invocations() && line.ends_with('\n');
                let resume_at = if has_templates { next } else { 0 };
                let mut row = Row { notation: Notation::Edn, text, resume_at, ..Row::default() };
                let pushed = parse_event(&text[..end], start + offset, &options.names).and_then(|event| {
                    templates.learn(&row, |draft| plan_event(draft, &text[..end], &event));
                    events.push(event)
                });
                match pushed {
                    Err(error)
                        if end == text.len() && events.len() > 0 && error.at() >= last_word_start(text) =>
                    {
                        events.notes.push(Note::LastLineCut { line: count_newlines(&text[..start]) + 1 });
                        break;
                    }
                    result => result?,
                }

                pair_batch(&mut events)?;
                templates.read_following(&mut row, |plan, captures| {
                    let is_read = plan.read(captures, TimeFormat::Unknown, &mut steps, &mut events);
                    if is_read {
                        runs.on_event(captures.word(Slot::Client));
                    }
                    pair_batch(&mut events).map(|()| is_read)
                })?;
                next = next.max(row.resume_at);
            }
        }
        templates.skip_to(next);
    }
    if events.len() == 0 && !events.has_faults() {
        return Err(RawError::expected(
            text.len(),
            "at least one line of the form `INFO jepsen.util - PROCESS :TYPE :F VALUE`",
        ));
    }
    if has_report {
        events.notes.push(Note::Report);
    }
    let mut reading = events.finish(&[], options)?;
    reading.parsed.format = Format::JepsenLog;
    Ok(reading)
}

/// Describes an event that extends to the end of `text`. The time and the thread in a logger's prefix may vary.
fn plan_event(draft: &mut Draft<'_>, text: &str, event: &Event<'_>) -> Option<Plan> {
    let Process::Client(process) = &event.process else { return None };
    let process = Node { source: process, ..Node::new(event.at, Data::Integer(process.parse().ok()?)) };
    draft.ignore_digits_before(event.at);

    // A value that was not needed often repeats the invocation's. Any other text stays in the template.
    let rest = &text[event.value_at..];
    let mut edn = Edn::new(text, event.value_at);
    let has_steps = event.verb == Some(Verb::Transaction);
    let has_holes = event.value.is_some() || rest.starts_with(|c: char| c == '[' || c.is_ascii_digit());
    let value = edn.value().ok().filter(|_| has_holes).map(|value| Node {
        source: &text[event.value_at..edn.at],
        ..Node::new(event.value_at, Data::Edn(Some(value)))
    });
    if has_steps && value.is_none() {
        return None;
    }
    Plan::with_other_holes(draft, event, &process, value.as_ref(), has_steps)
}

/// Returns the offset of the last word of `text`.
fn last_word_start(text: &str) -> usize {
    text.rfind(char::is_whitespace).map_or(0, |space| space + 1)
}

/// Parses the event that starts at offset `at` and extends to the end of `text`.
fn parse_event<'a>(text: &'a str, at: usize, names: &Naming) -> ParseResult<Event<'a>> {
    let mut columns = Columns { text, at };
    let (process_at, process) = columns.next();
    let process = match process {
        ":nemesis" => Process::Nemesis,
        _ if process.parse::<i64>().is_ok() => Process::Client(Cow::Borrowed(process)),
        _ => return Err(RawError::expected(process_at, "a process (a 64-bit integer or `:nemesis`)")),
    };
    let (kind_at, kind) = columns.next();
    let kind = kind
        .strip_prefix(':')
        .and_then(EventType::from_name)
        .ok_or_else(|| columns.error(kind_at, "an event type (`:invoke`, `:ok`, `:fail` or `:info`)"))?;
    let (f_at, f) = columns.next();
    let f = f.strip_prefix(':').ok_or_else(|| columns.error(f_at, "an operation name such as `:read`"))?;
    let f = names.operation_cow(Cow::Borrowed(f));
    let value_at = columns.skip_space();
    let mut event = Event {
        at,
        process,
        kind,
        verb: Verb::from_alias(&f),
        f,
        f_at,
        key: None,
        value: None,
        value_at,
        has_reason: false,
        index: None,
        time: None,
        extras: Extras::default(),
    };
    if event.process == Process::Nemesis {
        // The value of a nemesis event may be arbitrary text.
        event.value = Some(Edn::new(text, value_at).value().unwrap_or_else(|_| text[value_at..].into()));
        return Ok(event);
    }
    if is_auxiliary(&event.f) || event.verb.map_or(kind == EventType::Info, |verb| verb == Verb::Transfer) {
        return Ok(event);
    }
    let verb = event.verb.ok_or_else(|| Verb::unknown_name_error(f_at, "FIELD is NAME"))?;
    let should_parse_value = match kind {
        EventType::Invoke | EventType::Ok => true,
        // The value is either a reason or the repeated argument.
        EventType::Fail => verb == Verb::CompareAndSet && text[value_at..].starts_with(['[', '(']),
        EventType::Info => false,
    };
    if value_at < text.len() && should_parse_value {
        let mut edn = Edn::new(text, value_at);
        event.value = Some(edn.value()?);
        let (after, rest) = (edn.at, skip_blank(&text[edn.at..]));
        event.has_reason = !rest.is_empty();
        // An error message may follow in a separate column. Text after a single space is rejected, because it
        // may be the rest of a value that was parsed incorrectly.
        let gap = &text[after..text.len() - rest.len()];
        if event.has_reason && kind != EventType::Fail && !gap.contains('\t') && gap.len() < 2 {
            return Err(RawError::expected(after, "the end of the line or a tab"));
        }
    } else if verb == Verb::Transaction {
        // In a log without invocations, only the completion has the steps of a failed or indeterminate
        // transaction.
        event.value = Edn::new(text, value_at).value().ok();
    }
    // A failed compare-and-set needs its value too, because the meaning of its `:fail` depends on it.
    let needs_value = match kind {
        EventType::Invoke | EventType::Ok => {
            verb.argument_shape() != ArgumentShape::Ignored && verb.argument_shape() != ArgumentShape::Token
                || verb.result_shape() == ResultShape::Value
        }
        EventType::Fail => verb == Verb::CompareAndSet,
        EventType::Info => false,
    };
    if needs_value && value_at == text.len() {
        return Err(columns.error(value_at, &format!("a value for `{verb}`")));
    }
    Ok(event)
}

/// A cursor over the columns of the last line of `text`.
struct Columns<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> Columns<'a> {
    fn skip_space(&mut self) -> usize {
        self.at = self.text.len() - skip_blank(&self.text[self.at..]).len();
        self.at
    }

    /// Returns the offset and text of the next column.
    fn next(&mut self) -> (usize, &'a str) {
        let start = self.skip_space();
        let rest = &self.text[start..];
        let length = rest.find(|c: char| c.is_whitespace() || c == '\x1b').unwrap_or(rest.len());
        self.at = start + length;
        (start, &rest[..length])
    }

    fn error(&self, at: usize, expected: &str) -> RawError {
        let error = RawError::expected(at, expected);
        if at == self.text.len() { error.found("the end of the line") } else { error }
    }
}
