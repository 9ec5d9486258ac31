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

use anachron_vocabulary::Value;

use super::aliases::timestamp_rank;
use super::details::{MAX_NAMES, is_container};
use super::edn::{Edn, Pool, unclosed};
use super::error::{ParseResult, RawError, count_newlines};
use super::keys;
use super::naming::Naming;
use super::pairing::{Event, EventCollector, EventType, Extras, PairedHistory, Process};
use super::steps::is_transaction;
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
        pool: Pool::for_text(text),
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
            (None, None) => return reader.events.finish(options),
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
                return reader.events.finish(options);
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
    reader.events.finish(options)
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
    /// The keys of the current map and their offsets. The buffer is reused between maps.
    keys: Vec<(Cow<'a, str>, usize)>,
    /// The result of [`Extras::wants`] for each name so far, because classifying a name takes longer than reading an event.
    wanted: BTreeMap<String, bool>,
    pool: Pool<'a>,
}

/// The offsets of the values of an event's recognized keys.
#[derive(Default)]
struct Fields {
    process: Option<usize>,
    kind: Option<usize>,
    f: Option<usize>,
    key: Option<usize>,
    value: Option<usize>,
    /// The value itself, if it was parsed successfully while the map was read.
    parsed_value: Option<Value>,
    index: Option<usize>,
    time: Option<usize>,
    /// Whether the event has an `:error` or `:exception` other than `nil`.
    has_reason: bool,
    /// The offsets of the key and the value of each field that may be one of the [`Extras`].
    extras: Vec<(usize, usize)>,
}

impl<'a> Reader<'a> {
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
        let mut fields = match edn.peek() {
            Some(b'{') => self.read_fields(edn)?,
            Some(b'[' | b'(') => read_bare_fields(edn)?,
            _ => return Err(RawError::expected(start, "an event map")),
        };
        let missing =
            |key: &str| RawError::expected(start, format!("a map with `{key}`")).found("a map without it");
        let process =
            fields.process.map_or(Ok(Process::Unspecified), |offset| parse_process(text, offset))?;
        let parsed = fields.parsed_value.take().map(Ok);
        let value = parsed.or_else(|| fields.value.map(|offset| Edn::new(text, offset).value()));
        let has_steps = fields.f.is_none() && matches!(&value, Some(Ok(steps)) if is_step_list(steps));
        if process == Process::Unspecified && fields.f.is_none() && !has_steps {
            self.events.skip_annotation(missing(if fields.kind.is_none() { ":type" } else { ":f" }));
            return Ok(());
        }
        let kind_at = fields.kind.ok_or_else(|| missing(":type"))?;
        let kind =
            parse_name(text, kind_at)?.and_then(|name| EventType::from_name(self.names.translate(&name)));
        let kind = kind.ok_or_else(|| {
            RawError::expected(kind_at, "an event type (`:invoke`, `:ok`, `:fail` or `:info`)")
        })?;
        let f = match fields.f {
            Some(f_at) => {
                let f =
                    parse_name(text, f_at)?.ok_or_else(|| RawError::expected(f_at, "an operation name"))?;
                self.names.translate_cow(f)
            }
            None => Cow::Borrowed(if has_steps { "txn" } else { "" }),
        };
        let key = fields.key.map_or(Ok(None), |offset| parse_key(text, offset))?;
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
        self.events.push(Event {
            at: open,
            process,
            kind,
            f,
            f_at: fields.f.unwrap_or(open),
            key,
            value,
            value_at: fields.value.unwrap_or(open),
            has_reason: fields.has_reason,
            // Knossos uses -1 for events without an index.
            index: fields.index.and_then(|offset| parse_integer(text, offset)).filter(|index| *index >= 0),
            time: fields.time.and_then(|offset| parse_integer(text, offset)),
            extras,
        })
    }

    /// Reads an event map and records the offsets of its recognized values.
    fn read_fields(&mut self, edn: &mut Edn<'a>) -> ParseResult<Fields> {
        let open = edn.at;
        let mut fields = Fields::default();
        self.keys.clear();
        edn.at += 1;
        loop {
            edn.skip_blank()?;
            let at = edn.at;
            match edn.peek() {
                Some(b'}') => break,
                Some(b')' | b']') | None => return Err(unclosed(at, "{", '}', open)),
                Some(b':') => {
                    edn.skip()?;
                    self.keys.push((Cow::Borrowed(&edn.text[at..edn.at]), at));
                }
                Some(_) => {
                    let key = edn.value()?;
                    // `{:?}` distinguishes a string from a symbol with the same text.
                    self.keys.push((Cow::Owned(format!("{key:?}")), at));
                }
            }
            edn.skip_blank()?;
            match edn.peek() {
                Some(b'}') => return Err(RawError::expected(edn.at, "a value for the last key of the map")),
                Some(b')' | b']') | None => return Err(unclosed(edn.at, "{", '}', open)),
                Some(_) => {}
            }
            let offset = Some(edn.at);
            match self.keys.last().map(|(key, _)| standard_name(self.names, key)) {
                Some("process") => fields.process = offset,
                Some("type") => fields.kind = offset,
                Some("f") => fields.f = offset,
                Some("key") => fields.key = offset,
                Some("value") => {
                    fields.value = offset;
                    // A value that is well-formed but invalid, such as a set with duplicates, is an error
                    // only if it is used.
                    let mut ahead = edn.clone();
                    fields.parsed_value = ahead.pooled_value(&mut self.pool, 0).ok();
                    if fields.parsed_value.is_some() {
                        *edn = ahead;
                        continue;
                    }
                }
                Some("index") => fields.index = offset,
                Some("time") => fields.time = offset,
                Some("error" | "exception") => fields.has_reason |= edn.clone().token() != "nil",
                Some(name) if fields.time.is_none() && timestamp_rank(name).is_some() => fields.time = offset,
                Some(name) if !name.is_empty() => {
                    let is_wanted = match self.wanted.get(name) {
                        Some(&is_wanted) => is_wanted,
                        None if self.wanted.len() >= MAX_NAMES => Extras::interprets(name, self.names),
                        None => {
                            *self.wanted.entry(name.to_owned()).or_insert(Extras::wants(name, self.names))
                        }
                    };
                    if is_wanted || is_container(edn.peek()) && !self.names.ignores(name) {
                        fields.extras.push((at, edn.at));
                    }
                }
                _ => {}
            }
            edn.skip()?;
        }
        edn.at += 1;
        // If every key filled a different field, there are no duplicates. Skip the sort, which would dominate
        // the cost of a typical event.
        let known =
            [fields.process, fields.kind, fields.f, fields.key, fields.value, fields.index, fields.time];
        if known.iter().flatten().count() == self.keys.len() {
            return Ok(fields);
        }
        self.keys.sort_unstable();
        match self.keys.windows(2).find(|pair| pair[0].0 == pair[1].0) {
            Some(pair) => Err(RawError::expected(pair[1].1, "unique map keys")
                .note("this key appears earlier in the same map")),
            None => Ok(fields),
        }
    }
}

/// Reads `[process type f value]` and records the offsets of its elements.
fn read_bare_fields(edn: &mut Edn<'_>) -> ParseResult<Fields> {
    let (open, expected) = (edn.at, "an event of the form `[process type f value]`");
    let closing = if edn.peek() == Some(b'[') { b']' } else { b')' };
    let mut offsets = [None; 4];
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
                let offset = offsets.get_mut(count).ok_or_else(too_long)?;
                *offset = Some(edn.at);
                count += 1;
                edn.skip()?;
            }
        }
    }
    edn.at += 1;
    let [process, kind, f, value] = offsets;
    if f.is_none() {
        return Err(RawError::expected(open, expected));
    }
    Ok(Fields { process, kind, f, value, ..Fields::default() })
}

/// Returns whether a value is a possibly empty list of transaction steps.
fn is_step_list(value: &Value) -> bool {
    matches!(value, Value::List(steps) if steps.is_empty() || is_transaction(steps))
}

/// Parses an event's process: an integer or `:nemesis`.
fn parse_process(text: &str, offset: usize) -> ParseResult<Process<'_>> {
    let mut edn = Edn::new(text, offset);
    if edn.short_integer().is_some() {
        return Ok(Process::Client(Cow::Borrowed(&text[offset..edn.at])));
    }
    if edn.token() == ":nemesis" {
        return Ok(Process::Nemesis);
    }
    // `+1` and `1` are the same process.
    let number = parse_integer(text, offset)
        .ok_or_else(|| RawError::expected(offset, "a process (an integer or `:nemesis`)"))?;
    Ok(Process::Client(Cow::Owned(number.to_string())))
}

fn parse_integer(text: &str, offset: usize) -> Option<i64> {
    let mut edn = Edn::new(text, offset);
    edn.short_integer().or_else(|| {
        let token = edn.token();
        token.strip_suffix('N').unwrap_or(token).parse().ok()
    })
}

/// Returns the standard name of a map key without its colon, after applying the user's mappings. Returns `""`
/// for a key that should be ignored.
fn standard_name<'a>(names: &Naming, key: &'a str) -> &'a str {
    const FIELDS: [&str; 8] = ["process", "type", "f", "key", "value", "index", "time", "error"];
    let Some(key) = key.strip_prefix(':') else { return "" };
    if names.is_empty() {
        return key;
    }
    if let Some(field) = FIELDS.into_iter().find(|field| names.field(field) == Some(key)) {
        return field;
    }
    // If the user mapped a field to another key, ignore its standard key.
    if FIELDS.contains(&key) && names.field(key).is_some() { "" } else { key }
}

/// Parses a keyword or string as a name.
fn parse_name(text: &str, offset: usize) -> ParseResult<Option<Cow<'_, str>>> {
    let mut edn = Edn::new(text, offset);
    Ok(match edn.peek() {
        Some(b'"') => Some(edn.string()?),
        Some(b':') => Some(Cow::Borrowed(edn.token().trim_start_matches(':'))),
        _ => None,
    })
}

/// Parses the name of an object. `nil` means that there is none.
fn parse_key(text: &str, offset: usize) -> ParseResult<Option<Cow<'_, str>>> {
    let key = Edn::new(text, offset).value()?;
    Ok((key != Value::Null).then(|| Cow::Owned(keys::key_name(&key))))
}
