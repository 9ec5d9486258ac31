//! Reads Jepsen's events in JSON, either one per line or in an array. Names are case-insensitive.
//!
//! ```json
//! {"type":"invoke","f":"write","value":4,"process":0,"time":11,"index":0}
//! {"type":"ok","f":"write","value":4,"process":0,"time":12,"index":1}
//! ```
//!
//! This reader is used if the first object describes a single instant: it has a type (`invoke`, `ok`, `fail`
//! or `info`) and no call or return time. Fields may have other names (see [`NAMES`]), and `key`, `error`,
//! `time` and `index` are optional. An event without `f` whose value is a list of steps is a transaction. An
//! object with neither a process nor `f` is an annotation and is skipped. See [`pairing`](super::pairing) for
//! how events become operations.

use std::borrow::Cow;

use anachron_vocabulary::Value;

use super::ReadOptions;
use super::aliases::{
    OutcomeHint, is_call_or_return, means_not_found, normalize_name, parse_outcome_hint, parse_outcome_word,
    timestamp_rank,
};
use super::details::is_container;
use super::error::{ParseResult, RawError};
use super::json::Json;
use super::json_fields::{ReportedOutcome, find, for_each_member};
use super::json_lines::JsonFile;
use super::json_objects::{Layout, for_each};
use super::naming::{Inferred, Naming, suggest_process};
use super::pairing::{Event, EventCollector, EventType, Extras, Process};
use super::results::is_http_success;
use super::steps::is_transaction;
use super::timestamp::TimeFormat;
use super::verb::Verb;
use crate::{Names, Servers};

/// A field of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum EventField {
    Type,
    Process,
    F,
    Value,
    Key,
    Time,
    Index,
    Error,
}

/// The canonical name and the aliases of each field, best match first, in lower case and without `_` or `-`.
const NAMES: [(EventField, &str, &[&str]); 8] = [
    (EventField::Type, "type", &["type", "event", "kind", "phase", "status", "outcome", "state"]),
    (
        EventField::Process,
        "process",
        &["process", "processid", "client", "clientid", "worker", "workerid", "thread", "threadid"],
    ),
    (
        EventField::F,
        "f",
        &["f", "op", "operation", "function", "func", "fn", "method", "action", "command", "type", "name"],
    ),
    (
        EventField::Value,
        "value",
        &["value", "val", "v", "arg", "args", "argument", "ret", "result", "output", "input"],
    ),
    (EventField::Key, "key", &["key", "object", "register"]),
    // Time fields are matched by `timestamp_rank` instead.
    (EventField::Time, "time", &[]),
    (EventField::Index, "index", &["index", "idx"]),
    (EventField::Error, "error", &["error", "err", "exception", "reason"]),
];

/// Returns how well a name matches the type of an event. Lower is better.
pub(super) fn type_rank(name: &str) -> Option<usize> {
    let name = normalize_name(name);
    NAMES[EventField::Type as usize].2.iter().position(|alias| *alias == name)
}

/// The offset of each field's value, indexed like [`NAMES`].
type FieldOffsets = [Option<usize>; NAMES.len()];

/// Returns whether this object is an event rather than an operation. Returns `None` if it is invalid or may
/// be an annotation, which can appear in either kind of file.
pub(super) fn is_event(text: &str, mut json: Json<'_>, naming: &Naming) -> Option<bool> {
    let mut parser = EventParser::new(naming);
    if is_completed_operation(text, json.clone(), naming) {
        return Some(false);
    }
    let Ok(offsets) = parser.locate_fields(text, &mut json) else {
        // An operation may have two values, such as `Input` and `Output`.
        return parser.has_call_or_return.then_some(false);
    };
    let has = |field: EventField| offsets[field as usize].is_some();
    let is_event = has(EventField::Type) && !parser.has_call_or_return;
    (parser.has_call_or_return || has(EventField::Process) || has(EventField::F)).then_some(is_event)
}

/// Returns whether this object is a complete operation rather than an event: it has an operation name and an
/// argument or result field such as `arg` or `ret` (an event uses `value`), and is neither marked as an
/// invocation nor has `info` in a field named `type`.
fn is_completed_operation(text: &str, mut json: Json<'_>, naming: &Naming) -> bool {
    let (mut has_operation, mut has_operand, mut is_event) = (false, false, false);
    let result = for_each_member(&mut json, |_, name, at| {
        let name = normalize_name(&name);
        let is = |field: EventField| NAMES[field as usize].2.contains(&&*name);
        let kind = is(EventField::Type).then(|| parse_event_type(text, at, naming)).flatten();
        is_event |= kind == Some(EventType::Invoke) || kind == Some(EventType::Info) && name == "type";
        has_operation |= is(EventField::F) && kind.is_none();
        has_operand |= is(EventField::Value) && !matches!(&*name, "value" | "val" | "v");
        Ok(())
    });
    result.is_ok() && has_operation && has_operand && !is_event
}

/// Reads an entire file. `text` and `layout` come from [`Layout::detect`].
pub(super) fn parse(text: &str, layout: Layout, options: &ReadOptions) -> ParseResult<JsonFile> {
    let mut parser = EventParser { inferred: Inferred::new(options), ..EventParser::new(&options.names) };
    let mut events = EventCollector::default();
    let truncated = for_each(text, layout, |json| match parser.parse_event(text, json)? {
        Ok(event) => events.push(event),
        Err(error) => {
            events.skip_annotation(error);
            Ok(())
        }
    })?;
    let (unused, lacks_processes) = (parser.unused_names(), events.lacks_processes());
    let mut paired = events.finish(&unused, options).map_err(|error| {
        if lacks_processes {
            suggest_process(&error, &unused, options, |options| parse(text, layout, options).is_ok())
        } else {
            error
        }
    })?;
    paired.notes.extend(parser.inferred.note());
    Ok(JsonFile { paired, servers: Servers::default(), truncated })
}

/// An event parser, which caches the classification of the file's field names.
struct EventParser<'n> {
    naming: &'n Naming,
    inferred: Inferred,
    /// The field names seen so far.
    names: Names,
    /// For each name, how well it matches each event field. Lower is better.
    ranks: Vec<[Option<usize>; NAMES.len()]>,
    /// Whether any object had a call or return time.
    has_call_or_return: bool,
    time_format: TimeFormat,
    /// For each name, the number of its values that may still be passed to the [`Extras`].
    wanted: Vec<usize>,
    /// For each name, whether a client's event has had it, and whether it was read as a standard field.
    usage: Vec<[bool; 2]>,
    /// The name ID and value offset of each field of the current event.
    members: Vec<(usize, usize)>,
    /// The name ID, name offset and value offset of each field of the current event that may be one of them.
    extras: Vec<(usize, usize, usize)>,
    has_invocations: bool,
}

impl<'n> EventParser<'n> {
    fn new(naming: &'n Naming) -> Self {
        Self {
            naming,
            inferred: Inferred::default(),
            names: Names::default(),
            ranks: Vec::new(),
            has_call_or_return: false,
            time_format: TimeFormat::default(),
            wanted: Vec::new(),
            usage: Vec::new(),
            members: Vec::new(),
            extras: Vec::new(),
            has_invocations: false,
        }
    }

    /// Returns the names of the clients' fields that are not standard fields.
    fn unused_names(&self) -> Vec<String> {
        let names = self.names.iter().zip(&self.usage).filter(|(_, usage)| **usage == [true, false]);
        names.map(|(name, _)| name.to_owned()).collect()
    }

    /// Records which fields of a client's event are standard fields. With `has_status`, its type came from a status field.
    fn record_usage(&mut self, offsets: &FieldOffsets, has_status: bool) {
        for &(id, at) in &self.members {
            if self.usage[id][1] {
                continue;
            }
            let field = offsets.iter().position(|offset| *offset == Some(at));
            // A second field for the value or the key has been compared with the first.
            let is_compared = [EventField::Value, EventField::Key].into_iter().any(|field| {
                self.ranks[id][field as usize].is_some()
                    && self.naming.field(NAMES[field as usize].1).is_none()
            });

            let name = self.names.name(u32::try_from(id).expect("an interned name"));
            let is_status = (has_status || self.naming.declares_outcome())
                && self.ranks[id][EventField::Type as usize].is_some()
                && ["status", "outcome"].iter().any(|status| name.eq_ignore_ascii_case(status));
            self.usage[id] = [true, field.is_some() || is_compared || is_status];
            let standard = field
                .or(is_compared
                    .then_some(EventField::Value as usize)
                    .filter(|&value| self.ranks[id][value].is_some()))
                .map(|field| NAMES[field].1);
            if let Some(standard) =
                standard.filter(|standard| *standard != name && self.naming.field(standard).is_none())
            {
                self.inferred.field(None, standard, name);
            }
        }
    }

    /// Reads an object and returns the offset of the best match for each event field.
    fn locate_fields(&mut self, text: &str, json: &mut Json<'_>) -> ParseResult<FieldOffsets> {
        let start = json.at;
        self.extras.clear();
        let mut count = 0;
        let mut offsets = FieldOffsets::default();
        let mut best = [usize::MAX; NAMES.len()];
        let mut duplicates: Vec<(EventField, usize, usize)> = Vec::new();
        let mut invalid_type_at = None;
        let naming = self.naming;
        for_each_member(json, |name_at, name, at| {
            // Most events have the same names in the same order as the previous one.
            let is_same = |&id: &usize| self.names.name(u32::try_from(id).expect("an interned name")) == name;
            let id = self
                .members
                .get(count)
                .map(|&(id, _)| id)
                .filter(is_same)
                .unwrap_or_else(|| self.intern_name(&name));
            match self.members.get_mut(count) {
                Some(member) => *member = (id, at),
                None => self.members.push((id, at)),
            }
            count += 1;
            if self.wanted[id] > 0 || is_container(text.as_bytes().get(at).copied()) {
                self.wanted[id] = self.wanted[id].saturating_sub(1);
                self.extras.push((id, name_at, at));
            }
            for (field, rank) in self.ranks[id].into_iter().enumerate() {
                let Some(rank) = rank else { continue };
                if rank == best[field] && NAMES[field].0 == EventField::Time {
                    continue;
                }
                if rank == best[field] {
                    return Err(RawError::expected(name_at, "unique field names")
                        .note("this field appears more than once"));
                }
                let event_field = NAMES[field].0;
                // In `{"event":"invoke","type":"read"}`, both names match but only one value is an event
                // type.
                if event_field == EventField::Type && parse_event_type(text, at, naming).is_none() {
                    invalid_type_at = invalid_type_at.or((rank == 0).then_some(at));
                    continue;
                }
                if matches!(event_field, EventField::Value | EventField::Key) && best[field] < usize::MAX {
                    duplicates.push((
                        event_field,
                        name_at,
                        if rank < best[field] { offsets[field].unwrap_or(at) } else { at },
                    ));
                }
                if rank < best[field] {
                    (offsets[field], best[field]) = (Some(at), rank);
                }
            }
            Ok(())
        })?;
        self.members.truncate(count);
        for (offset, (_, canonical, _)) in offsets.iter_mut().zip(NAMES) {
            if let Some(path) = naming.field(canonical) {
                *offset = find(Json::new(text, start), path)?;
            }
        }
        for (field, name_at, at) in duplicates {
            if naming.field(NAMES[field as usize].1).is_some() {
                continue;
            }
            let offset = &mut offsets[field as usize];
            let value = |at: usize| Json::new(text, at).value();
            let (chosen, other) = (offset.map(value).transpose()?.unwrap_or_default(), value(at)?);
            if chosen == Value::Null {
                *offset = Some(at);
            } else if other != Value::Null && other != chosen {
                let canonical = NAMES[field as usize].1;
                return Err(RawError::expected(name_at, format!("a single field for `{canonical}`"))
                    .found("a second one with a different value")
                    .note(format!("select the field with `--names {canonical}=FIELD`")));
            }
        }
        // Keep an invalid type, so that the caller reports it.
        let is_event = offsets[EventField::Process as usize].is_some() && !self.has_call_or_return;
        offsets[EventField::Type as usize] =
            offsets[EventField::Type as usize].or(invalid_type_at.filter(|_| is_event));
        // One field cannot be both the type and the operation name.
        if offsets[EventField::F as usize] == offsets[EventField::Type as usize] {
            offsets[EventField::F as usize] = None;
        }
        Ok(offsets)
    }

    /// Derives the type of the completion at `start` from its status and error fields. The default is `Ok`.
    ///
    /// Also returns whether one of those fields says that a lookup found nothing.
    fn completion_type(
        &self,
        text: &str,
        start: usize,
        offsets: &FieldOffsets,
    ) -> ParseResult<(EventType, bool)> {
        let hint = |name: &str, at: usize| {
            parse_outcome_hint(name, Json::new(text, at), |word| {
                parse_outcome_word(self.naming.outcome(word).trim_start_matches(':'))
            })
        };
        let is_error = |at: usize| matches!(hint("error", at), OutcomeHint::Outcome(outcome) if outcome != ReportedOutcome::Ok);
        let is_error_mapped = self.naming.field("error").is_some();
        let mut has_error = is_error_mapped && offsets[EventField::Error as usize].is_some_and(is_error);
        let word_at = |at: usize| parse_name(text, at).ok().flatten();
        // `None` if the completion does not name its operation.
        let is_lookup = offsets[EventField::F as usize].map(|f_at| {
            word_at(f_at)
                .and_then(|f| Verb::from_alias(self.naming.operation(&f).trim_start_matches(':')))
                .is_some_and(Verb::is_lookup)
        });
        let is_not_found =
            |at: usize| word_at(at).is_some_and(|word| means_not_found(self.naming.outcome(&word)));
        let mut found_nothing = offsets[EventField::Error as usize].is_some_and(is_not_found);
        let mut kind = EventType::Ok;
        for_each_member(&mut Json::new(text, start), |_, name, at| {
            let is_mapped = NAMES.iter().any(|(_, field, _)| self.naming.field(field) == Some(&*name));
            match &*normalize_name(&name) {
                _ if is_mapped || self.naming.ignores(&name) => {}
                "error" | "err" | "exception" if !is_error_mapped => {
                    has_error |= is_error(at);
                    found_nothing |= is_not_found(at);
                }
                "status" | "outcome" if kind == EventType::Ok => {
                    found_nothing |= is_not_found(at);
                    kind = match (parse_event_type(text, at, self.naming), hint("status", at)) {
                        (Some(EventType::Info), _) if is_lookup == Some(true) && is_not_found(at) => {
                            EventType::Ok
                        }
                        (Some(stated), _) if stated != EventType::Invoke => stated,
                        (_, OutcomeHint::Outcome(ReportedOutcome::NotOk | ReportedOutcome::Unknown)) => {
                            EventType::Info
                        }
                        (_, OutcomeHint::Outcome(ReportedOutcome::Fail)) => EventType::Fail,
                        (_, OutcomeHint::Unrecognized)
                            if let Some(other) = self.naming.other_outcome()
                                && !is_blank_or_success(text, at) =>
                        {
                            match other {
                                ReportedOutcome::Ok => EventType::Ok,
                                ReportedOutcome::Fail => EventType::Fail,
                                _ => EventType::Info,
                            }
                        }
                        (_, OutcomeHint::Unrecognized) if !is_blank_or_success(text, at) => {
                            return Err(RawError::expected(at, "an outcome (`ok`, `fail` or `unknown`)")
                                .note(format!(
                                    "map it with `--names ok=WORD,fail=WORD`, or pass `--names ignore={name}`"
                                )));
                        }
                        _ => EventType::Ok,
                    };
                }
                _ => {}
            }
            Ok(())
        })?;
        let kind = if has_error && kind == EventType::Ok { EventType::Info } else { kind };
        Ok((kind, found_nothing && is_lookup != Some(false)))
    }

    /// Reads the fields of the current event that are not among its standard fields.
    fn read_extras(&mut self, text: &str, kind: EventType, offsets: &FieldOffsets) -> ParseResult<Extras> {
        self.has_invocations |= kind == EventType::Invoke;
        let (mut extras, side) = (Extras::default(), kind.side(self.has_invocations));
        for &(id, name_at, at) in &self.extras {
            // A second field for the value has already been compared with the first.
            if !offsets.contains(&Some(at)) && self.ranks[id][EventField::Value as usize].is_none() {
                let name = self.names.name(u32::try_from(id).expect("an interned name"));
                extras.add(name, side, Json::new(text, at).value()?, name_at, self.naming);
            }
        }
        Ok(extras)
    }

    /// Returns the ID of a field name, and classifies the name if it is new.
    fn intern_name(&mut self, name: &str) -> usize {
        let id = self.names.intern(name) as usize;
        if id == self.ranks.len() {
            let normalized = normalize_name(name);
            self.has_call_or_return |= is_call_or_return(name);
            let is_renamed = NAMES.iter().any(|(_, canonical, _)| self.naming.field(canonical) == Some(name));
            self.wanted.push(if is_renamed { 0 } else { Extras::wanted_values(name, id, self.naming) });
            self.usage.push([false; 2]);
            self.ranks.push(NAMES.map(|(field, _, names)| match field {
                EventField::Time => timestamp_rank(name),
                _ => names.iter().position(|alias| *alias == normalized),
            }));
        }
        id
    }

    /// Parses an event. Returns `Ok(Err(_))` if the object is an annotation, with an error that states which
    /// field it lacks.
    fn parse_event<'a>(
        &mut self,
        text: &'a str,
        json: &mut Json<'a>,
    ) -> ParseResult<Result<Event<'a>, RawError>> {
        let start = json.at;
        let offsets = self.locate_fields(text, json)?;
        let end = json.at - 1;
        let missing = |field: EventField| {
            RawError::expected(
                end,
                format!("a field `{}` before the end of the event", NAMES[field as usize].1),
            )
        };
        let required = |field: EventField| offsets[field as usize].ok_or_else(|| missing(field));
        let parser_at = |field: EventField| offsets[field as usize].map(|offset| Json::new(text, offset));

        let value = parser_at(EventField::Value).map(|mut json| json.value()).transpose()?;
        let f = match offsets[EventField::F as usize] {
            Some(f_at) => parse_name(text, f_at)?,
            None if matches!(&value, Some(Value::List(steps)) if is_transaction(steps)) => Some("txn".into()),
            None => None,
        };
        let process = match offsets[EventField::Process as usize] {
            Some(offset) => parse_name(text, offset)?,
            None => None,
        };
        if let (None, None) = (&process, &f) {
            return Ok(Err(required(EventField::Process)
                .map_or_else(|error| error, |offset| RawError::expected(offset, "a process"))));
        }
        let type_at = required(EventField::Type)?;
        let kind = parse_event_type(text, type_at, self.naming)
            .ok_or_else(|| RawError::expected(type_at, "an event type (`invoke`, `ok`, `fail` or `info`)"))?;
        let is_nemesis = |process: &str| process.trim_start_matches(':').eq_ignore_ascii_case("nemesis");
        // A type such as `return` does not state the outcome, so look for the outcome in other fields.
        let is_neutral = kind == EventType::Ok
            && process.as_deref().is_some_and(|process| !is_nemesis(process))
            && parse_name(text, type_at)?.is_some_and(|word| {
                parse_outcome_word(self.naming.outcome(&word).trim().trim_start_matches(':')).is_none()
            });
        let (kind, found_nothing) =
            if is_neutral { self.completion_type(text, start, &offsets)? } else { (kind, false) };
        // Go and some other languages write a zero value when there is no value.
        let value = match value {
            Some(Value::Integer(0)) if found_nothing => Some(Value::Null),
            Some(Value::Text(empty)) if found_nothing && empty.is_empty() => Some(Value::Null),
            value => value,
        };
        let f = match (f, kind) {
            (Some(f), _) => f,
            (None, EventType::Invoke) => return Err(missing(EventField::F)),
            (None, _) => "".into(),
        };
        let f_at = offsets[EventField::F as usize].unwrap_or(start);
        let key = offsets[EventField::Key as usize].map_or(Ok(None), |offset| parse_key(text, offset))?;
        let has_reason = parser_at(EventField::Error).is_some_and(|mut json| !json.token("null"));
        let index = parser_at(EventField::Index).and_then(|mut json| json.integer("an index").ok());
        let extras = self.read_extras(text, kind, &offsets)?;
        if !process.as_deref().is_some_and(is_nemesis) {
            self.record_usage(&offsets, is_neutral);
        }
        let previous_format = self.time_format;
        let time =
            parser_at(EventField::Time).and_then(|mut json| self.time_format.read(&mut json, "a time").ok());
        // Timestamps in different formats are not comparable.
        let time =
            time.filter(|_| previous_format == TimeFormat::Unknown || previous_format == self.time_format);
        Ok(Ok(Event {
            at: start,
            process: match process {
                Some(process) if is_nemesis(&process) => Process::Nemesis,
                Some(process) => Process::Client(process),
                None => Process::Unspecified,
            },
            kind,
            f: self.naming.operation_cow(f),
            f_at,
            key,
            value,
            value_at: offsets[EventField::Value as usize].unwrap_or(start),
            has_reason,
            index,
            time,
            extras,
        }))
    }
}

/// Parses the event type at `offset`, if there is a valid one.
fn parse_event_type(text: &str, offset: usize, naming: &Naming) -> Option<EventType> {
    let name = parse_name(text, offset).ok()??;
    EventType::from_alias(naming.outcome(&name).trim().trim_start_matches(':'))
}

/// Returns whether the status at `offset` is an empty string or an HTTP status that reports success.
fn is_blank_or_success(text: &str, offset: usize) -> bool {
    let status = parse_name(text, offset).ok().flatten();
    status.is_some_and(|status| status.is_empty() || status.parse().is_ok_and(is_http_success))
}

/// Parses any value as the name of a key. Returns `None` for `null`.
fn parse_key(text: &str, offset: usize) -> ParseResult<Option<Cow<'_, str>>> {
    if let Some(name) = parse_name(text, offset)? {
        return Ok(Some(name));
    }
    Ok(match Json::new(text, offset).value()? {
        Value::Null => None,
        fraction => Some(Cow::Owned(fraction.to_string())),
    })
}

/// Parses any value as a name. Returns `None` for `null` or a fractional number.
fn parse_name(text: &str, offset: usize) -> ParseResult<Option<Cow<'_, str>>> {
    let mut json = Json::new(text, offset);
    match json.peek() {
        Some(b'"') => json.string("a string").map(Some),
        Some(b'-' | b'0'..=b'9') => json.integer_text(),
        Some(b'n') if json.token("null") => Ok(None),
        _ => Ok(match json.value()? {
            Value::Literal(text) => Some(Cow::Owned(text.to_string())),
            other => Some(Cow::Owned(other.to_string())),
        }),
    }
}
