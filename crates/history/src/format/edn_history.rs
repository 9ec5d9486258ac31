//! Reads EDN histories from Jepsen, Knossos and Porcupine's key-value test data.
//!
//! A file is either one vector or list of events, or a sequence of top-level events (Jepsen writes one per
//! line). An event is a map:
//!
//! ```clojure
//! {:process 0, :type :invoke, :f :append, :key "0", :value "x"}
//! ```
//!
//! As in Knossos, an event may also be a bare vector of process, type, operation and value:
//! `[0 :invoke :append "x"]`.
//!
//! - `:process` is an integer or `:nemesis`. If no event has one, all events belong to a single process.
//! - `:type` is `:invoke`, `:ok`, `:fail` or `:info`. Both `:type` and `:f` may be strings.
//! - `:key` and `:value` are optional.
//! - `:index` and `:time` determine the order of events (see [`order`](super::order)).
//!
//! Other keys are passed to [`details`](super::details).
//! A map may have a tag (`#jepsen.history.Op{…}`). An event without `:f` is a
//! transaction if its value is a list of steps. Otherwise, if it also has no `:process`, it is skipped as an
//! annotation. See [`pairing`](super::pairing) for how events become operations.
//!
//! If the last event is truncated, for example because the test was killed, it is dropped with a note.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use anachron_vocabulary::Value;

use super::aliases::timestamp_rank;
use super::details::{MAX_NAMES, is_container};
use super::edn::{Edn, Pool, unclosed};
use super::edn_field::{Field, FieldName};
use super::error::{ParseResult, RawError, count_newlines};
use super::naming::{Naming, suggest_process};
use super::pairing::{Event, EventCollector, EventType, Extras, PairedHistory, Process};
use super::steps::{RawStep, is_transaction};
use super::verb::Verb;
use super::{Note, ReadOptions};

/// Reads an entire file.
pub(super) fn parse(text: &str, options: &ReadOptions) -> ParseResult<PairedHistory> {
    let mut edn = Edn::new(text, 0);
    let mut reader = Reader {
        names: &options.names,
        events: EventCollector::default(),
        keys: Vec::new(),
        wanted: BTreeMap::new(),
        unused: Vec::new(),
        pool: Pool::for_text(text),
        steps: Vec::new(),
    };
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
            (None, None) => return reader.finish(text, options),
            (None, Some(closing)) => Err(unclosed(start, &text[open..=open], closing, open)),
            (Some(byte), Some(closing)) if char::from(byte) == closing => break,
            (Some(_), _) => reader.read_event(&mut edn),
        };
        match event {
            Err(error) if reader.events.len() > 0 && is_truncated(text, start, &error) => {
                reader.events.notes.push(if start < text.len() {
                    Note::LastLineCut { line: count_newlines(&text[..start]) + 1 }
                } else {
                    Note::Unclosed
                });
                return reader.finish(text, options);
            }
            event => event?,
        }
    }
    edn.at += 1;
    edn.skip_blank()?;
    if edn.peek().is_some() {
        return Err(RawError::expected(edn.at, "the end of the file")
            .note_line("this text is outside the list of events that starts", open));
    }
    reader.finish(text, options)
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

struct Reader<'a> {
    names: &'a Naming,
    events: EventCollector,
    /// The positions of the current map's keys. The buffer is reused between maps.
    keys: Vec<Range<usize>>,
    /// For each name so far, what remains of [`Extras::wanted_values`], and whether it is in `unused`. Classifying a name takes
    /// longer than reading an event.
    wanted: BTreeMap<&'a str, (usize, bool)>,
    /// The names of the clients' fields that are not standard fields.
    unused: Vec<String>,
    pool: Pool<'a>,
    /// The value of the current event, if it was read as the steps of a transaction. Otherwise it is empty.
    steps: Vec<RawStep>,
}

/// The values of an event's recognized keys.
#[derive(Default)]
struct Fields {
    process: Option<Field>,
    kind: Option<Field>,
    f: Option<Field>,
    key: Option<Field>,
    /// The offset of the value.
    value: Option<usize>,
    /// The value itself, if it was parsed successfully while the map was read.
    parsed_value: Option<Value>,
    index: Option<Field>,
    time: Option<Field>,
    /// Whether the event has an `:error` or `:exception` other than `nil`.
    has_reason: bool,
    /// The offsets of the key and the value of each field that may be one of the [`Extras`].
    extras: Vec<(usize, usize)>,
    /// The other names that no client's event has had yet.
    new_names: Vec<Range<usize>>,
}

impl<'a> Reader<'a> {
    fn finish(self, text: &str, options: &ReadOptions) -> ParseResult<PairedHistory> {
        let lacks_processes = self.events.lacks_processes();
        self.events.finish(&self.unused, options).map_err(|error| {
            if lacks_processes {
                suggest_process(&error, &self.unused, options, |options| parse(text, options).is_ok())
            } else {
                error
            }
        })
    }

    fn read_event(&mut self, edn: &mut Edn<'a>) -> ParseResult<()> {
        let text = edn.text;
        let start = edn.at;
        if edn.peek() == Some(b'#') {
            // Skip the tag before the map. The token is empty if this is a set (`#{`).
            edn.at += 1;
            if edn.token().is_empty() {
                return Err(RawError::expected(start, "an event map"));
            }
            edn.skip_blank()?;
        }
        let open = edn.at;
        self.steps.clear();
        let mut fields = match edn.peek() {
            Some(b'{') => self.read_fields(edn)?,
            Some(b'[' | b'(') => read_bare_fields(edn)?,
            _ => return Err(RawError::expected(start, "an event map")),
        };
        let missing =
            |key: &str| RawError::expected(start, format!("a map with `{key}`")).found("a map without it");
        let process = fields.process.map_or(Ok(Process::Unspecified), |field| field.process(text))?;
        let mut reread = || fields.value.map(|offset| Edn::new(text, offset).pooled_value(&mut self.pool, 0));
        let parsed = fields.parsed_value.take().map(Ok);
        let mut value = if self.steps.is_empty() { parsed.or_else(&mut reread) } else { None };
        let has_steps = fields.f.is_none()
            && (!self.steps.is_empty() || matches!(&value, Some(Ok(steps)) if is_step_list(steps)));
        if process == Process::Unspecified && fields.f.is_none() && !has_steps {
            self.events.skip_annotation(missing(if fields.kind.is_none() { ":type" } else { ":f" }));
            return Ok(());
        }
        let kind_field = fields.kind.ok_or_else(|| missing(":type"))?;
        let kind = kind_field.name(text)?.and_then(|name| EventType::from_name(self.names.outcome(&name)));
        let kind = kind.ok_or_else(|| {
            RawError::expected(kind_field.at, "an event type (`:invoke`, `:ok`, `:fail` or `:info`)")
        })?;
        let f = match fields.f {
            Some(field) => {
                let f = field.name(text)?.ok_or_else(|| RawError::expected(field.at, "an operation name"))?;
                self.names.operation_cow(f)
            }
            None => Cow::Borrowed(if has_steps { "txn" } else { "" }),
        };
        if !self.steps.is_empty() && !self.events.accepts_steps(&process, &f) {
            self.steps.clear();
            value = reread();
        }
        let key = fields.key.map_or(Ok(None), |field| field.key(text))?;
        let repeats_argument = kind == EventType::Fail && Verb::from_name(&f) == Some(Verb::CompareAndSet);
        let needs_value = process == Process::Nemesis
            || matches!(kind, EventType::Invoke | EventType::Ok)
            || repeats_argument;
        let value = match value {
            Some(value) if needs_value => Some(value?),
            // In a history without invocations, the argument of a failed or indeterminate operation appears
            // only in its completion.
            Some(value) if !self.events.has_invocations() => value.ok(),
            _ => None,
        };
        for name in
            fields.new_names.iter().filter(|_| process != Process::Nemesis).map(|range| &text[range.clone()])
        {
            self.wanted.entry(name).or_default().1 = true;
            self.unused.push(name.to_owned());
        }
        let (mut extras, side) = (Extras::default(), kind.side(self.events.has_invocations()));
        for &(name_at, at) in fields.extras.iter().filter(|_| process != Process::Nemesis) {
            let name = Edn::new(text, name_at).token().trim_start_matches(':');
            match Edn::new(text, at).value() {
                Ok(value) => extras.add(name, side, value, name_at, self.names),
                Err(error) if Extras::interprets(name, self.names) => return Err(error),
                // Metadata only needs to be well-formed.
                Err(_) => {}
            }
        }
        let event = Event {
            at: open,
            process,
            kind,
            f,
            f_at: fields.f.map_or(open, |field| field.at),
            key,
            value,
            value_at: fields.value.unwrap_or(open),
            has_reason: fields.has_reason,
            // Knossos uses -1 for events without an index.
            index: fields.index.and_then(|field| field.integer(text)).filter(|index| *index >= 0),
            time: fields.time.and_then(|field| field.integer(text)),
            extras,
        };
        self.events.push_with_steps(event, &self.steps)
    }

    /// Consumes the value of `:value`. Returns it unless it is invalid, or was read into [`Self::steps`].
    fn read_value(&mut self, edn: &mut Edn<'a>) -> ParseResult<Option<Value>> {
        let start = edn.at;
        // Without invocations, the collector needs the value itself.
        if self.events.has_invocations() && edn.steps(&mut self.pool, &mut self.steps).is_some() {
            return Ok(None);
        }
        self.steps.clear();
        edn.at = start;
        if let Ok(value) = edn.pooled_value(&mut self.pool, 0) {
            return Ok(Some(value));
        }
        // A value that is well-formed but invalid, such as a set with duplicates, is an error only if it is used.
        edn.at = start;
        edn.skip().map(|()| None)
    }

    /// Reads an event map and records its recognized values.
    fn read_fields(&mut self, edn: &mut Edn<'a>) -> ParseResult<Fields> {
        let open = edn.at;
        let (mut fields, mut unused) = (Fields::default(), None);
        let has_standard_names = self.names.is_empty();
        self.keys.clear();
        edn.at += 1;
        loop {
            edn.skip_blank()?;
            let at = edn.at;
            let name = match edn.peek() {
                Some(b'}') => break,
                Some(b')' | b']') | None => return Err(unclosed(at, "{", '}', open)),
                Some(b':') => match has_standard_names.then(|| FieldName::take_common(edn)).flatten() {
                    Some(name) => name,
                    None => edn.skip().map(|()| FieldName::of(&edn.text[at..edn.at], self.names))?,
                },
                Some(_) => edn.value().map(|_| FieldName::Ignored)?,
            };
            self.keys.push(at..edn.at);
            edn.skip_blank()?;
            match edn.peek() {
                Some(b'}') => return Err(RawError::expected(edn.at, "a value for the last key of the map")),
                Some(b')' | b']') | None => return Err(unclosed(edn.at, "{", '}', open)),
                Some(_) => {}
            }
            let field = match name {
                FieldName::Process => &mut fields.process,
                FieldName::Type => &mut fields.kind,
                FieldName::F => &mut fields.f,
                FieldName::Key => &mut fields.key,
                FieldName::Index => &mut fields.index,
                FieldName::Time => &mut fields.time,
                FieldName::Other(name) if fields.time.is_none() && timestamp_rank(name).is_some() => {
                    &mut fields.time
                }
                FieldName::Value => {
                    fields.value = Some(edn.at);
                    fields.parsed_value = self.read_value(edn)?;
                    continue;
                }
                FieldName::Reason => {
                    fields.has_reason |= edn.clone().token() != "nil";
                    &mut unused
                }
                FieldName::Other(name) if self.is_extra(name, at, edn, &mut fields.new_names) => {
                    fields.extras.push((at, edn.at));
                    &mut unused
                }
                FieldName::Other(_) | FieldName::Ignored => &mut unused,
            };
            *field = Some(Field::read(edn)?);
        }
        edn.at += 1;
        // If every key filled a different field, there are no duplicates. Skip the sort, which would dominate
        // the cost of a typical event.
        let known = [&fields.process, &fields.kind, &fields.f, &fields.key, &fields.index, &fields.time];
        if known.into_iter().flatten().count() + usize::from(fields.value.is_some()) != self.keys.len() {
            require_unique_keys(edn.text, &self.keys)?;
        }
        Ok(fields)
    }

    /// Returns whether the field whose key is at `at`, and whose value comes next, may be one of the [`Extras`].
    fn is_extra(
        &mut self,
        name: &'a str,
        at: usize,
        edn: &Edn<'_>,
        new_names: &mut Vec<Range<usize>>,
    ) -> bool {
        let count = self.wanted.len();
        let is_wanted = if count >= MAX_NAMES && !self.wanted.contains_key(name) {
            Extras::interprets(name, self.names)
        } else {
            let (remaining, is_listed) = self
                .wanted
                .entry(name)
                .or_insert_with(|| (Extras::wanted_values(name, count, self.names), false));
            new_names.extend((!*is_listed).then_some(at + 1..at + 1 + name.len()));
            std::mem::replace(remaining, remaining.saturating_sub(1)) > 0
        };
        is_wanted || is_container(edn.peek()) && !self.names.ignores(name)
    }
}

/// Rejects a map in which two of the keys at `positions` are equal.
fn require_unique_keys(text: &str, positions: &[Range<usize>]) -> ParseResult<()> {
    // Comparing the few keywords of a typical event is faster than sorting them.
    let key = |position: &Range<usize>| &text.as_bytes()[position.clone()];
    let is_new = |(index, position): (usize, &Range<usize>)| {
        key(position)[0] == b':'
            && positions[..index]
                .iter()
                .all(|other| other.len() != position.len() || key(other) != key(position))
    };
    if positions.len() <= 16 && positions.iter().enumerate().all(is_new) {
        return Ok(());
    }
    let mut keys = Vec::with_capacity(positions.len());
    for position in positions {
        let key = match &text[position.clone()] {
            keyword if keyword.starts_with(':') => Cow::Borrowed(keyword),
            // `{:?}` distinguishes a string from a symbol with the same text.
            _ => Cow::Owned(format!("{:?}", Edn::new(text, position.start).value()?)),
        };
        keys.push((key, position.start));
    }
    keys.sort_unstable();
    match keys.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        Some(pair) => {
            Err(RawError::expected(pair[1].1, "unique map keys")
                .note("this key appears earlier in the same map"))
        }
        None => Ok(()),
    }
}

/// Reads `[process type f value]` and records its elements.
fn read_bare_fields(edn: &mut Edn<'_>) -> ParseResult<Fields> {
    let (open, expected) = (edn.at, "an event of the form `[process type f value]`");
    let closing = if edn.peek() == Some(b'[') { b']' } else { b')' };
    let mut elements = [None; 4];
    let mut count = 0;
    edn.at += 1;
    loop {
        edn.skip_blank()?;
        match edn.peek() {
            Some(byte) if byte == closing => break,
            Some(b')' | b']' | b'}') | None => {
                let opening = &edn.text[open..=open];
                return Err(unclosed(edn.at, opening, char::from(closing), open));
            }
            Some(_) => {
                let too_long = || RawError::expected(edn.at, format!("`{}`", char::from(closing)));
                let element = elements.get_mut(count).ok_or_else(too_long)?;
                *element = Some(Field::read(edn)?);
                count += 1;
            }
        }
    }
    edn.at += 1;
    let [process, kind, f, value] = elements;
    if f.is_none() {
        return Err(RawError::expected(open, expected));
    }
    Ok(Fields { process, kind, f, value: value.map(|field| field.at), ..Fields::default() })
}

/// Returns whether a value is a possibly empty list of transaction steps.
fn is_step_list(value: &Value) -> bool {
    matches!(value, Value::List(steps) if steps.is_empty() || is_transaction(steps))
}
