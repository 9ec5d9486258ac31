//! Jepsen's events in JSON, one a line or in an array, in capitals or not.
//!
//! ```json
//! {"type":"invoke","f":"write","value":4,"process":0,"time":11,"index":0}
//! {"type":"ok","f":"write","value":4,"process":0,"time":12,"index":1}
//! ```
//!
//! A file is read so if its first object tells of one moment: it has a type (`invoke`, `ok`, `fail` or `info`), and not the
//! times of a call and a return. The fields may have other names ([`NAMES`]); `key` and `error` may be missing, and so may
//! `time` and `index`. An event without `f` whose value is a list of steps is a transaction's; one that names neither its process
//! nor `f` is a remark of the test. How events become operations is told in [`pairing`](super::pairing).

use std::borrow::Cow;

use anachron_vocabulary::Value;

use super::arguments::is_transaction;
use super::clock::Clock;
use super::error::{Fault, Read};
use super::json::Json;
use super::json_fields::{find, members};
use super::json_lines::JsonFile;
use super::json_objects::{Layout, for_each};
use super::lookalikes::{is_span, moment, simplified};
use super::naming::Naming;
use super::pairing::{Event, Events, Extras, Kind, Process};
use super::{Note, ReadOptions};
use crate::{Names, Servers};

/// What an event's fields tell.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Part {
    Type,
    Process,
    F,
    Value,
    Key,
    Time,
    Index,
    Error,
}

/// The names of each field, the best first, in small letters and without `_` and `-`.
const NAMES: [(Part, &str, &[&str]); 8] = [
    (Part::Type, "type", &["type", "event", "kind", "phase", "status", "outcome", "state"]),
    (
        Part::Process,
        "process",
        &["process", "processid", "client", "clientid", "worker", "workerid", "thread", "threadid"],
    ),
    (
        Part::F,
        "f",
        &["f", "op", "operation", "function", "func", "fn", "method", "action", "command", "type", "name"],
    ),
    (
        Part::Value,
        "value",
        &["value", "val", "v", "arg", "args", "argument", "ret", "result", "output", "input"],
    ),
    (Part::Key, "key", &["key", "object", "register"]),
    // And what `moment` says.
    (Part::Time, "time", &[]),
    (Part::Index, "index", &["index", "idx"]),
    (Part::Error, "error", &["error", "err", "exception", "reason"]),
];

/// Where the parts of an event stand, by the position in [`NAMES`].
type Places = [Option<usize>; NAMES.len()];

/// True if this object is an event; nothing if it may be a remark among events or among operations.
pub(super) fn is_event(text: &str, mut json: Json<'_>, naming: &Naming) -> Option<bool> {
    let mut dialect = Dialect::new(naming.clone());
    if is_operation_without_times(text, json.clone(), naming) {
        return Some(false);
    }
    let places = dialect.places(text, &mut json).ok()?;
    let has = |part: Part| places[part as usize].is_some();
    let is_event = has(Part::Type) && !dialect.has_span;
    (dialect.has_span || has(Part::Process) || has(Part::F)).then_some(is_event)
}

/// Returns whether this object is a finished operation with a separate argument or result, rather than an event with a value.
fn is_operation_without_times(text: &str, mut json: Json<'_>, naming: &Naming) -> bool {
    let (mut has_operation, mut has_operand, mut is_event) = (false, false, false);
    let read = members(&mut json, |_, name, at| {
        let name = simplified(&name);
        let is = |part: Part| NAMES[part as usize].2.contains(&&*name);
        let kind = is(Part::Type).then(|| kind(text, at, naming)).flatten();
        is_event |= kind == Some(Kind::Invoke) || kind == Some(Kind::Info) && name == "type";
        has_operation |= is(Part::F) && kind.is_none();
        has_operand |= is(Part::Value) && !matches!(&*name, "value" | "val" | "v");
        Ok(())
    });
    read.is_ok() && has_operation && has_operand && !is_event
}

/// Reads a whole file, whose text [`Layout::of`] gave.
pub(super) fn parse(text: &str, layout: Layout, options: &ReadOptions) -> Read<JsonFile> {
    let mut dialect = Dialect::new(options.names.clone());
    let mut events = Events::default();
    let was_cut = for_each(text, layout, |json| match dialect.event(text, json)? {
        Ok(event) => events.push(event),
        Err(lack) => {
            events.remark(lack);
            Ok(())
        }
    })?;
    let mut paired = events.finish(options)?;
    paired.notes.extend(dialect.notes());
    Ok(JsonFile { paired, servers: Servers::default(), was_cut })
}

/// What a file calls the parts of its events.
#[derive(Default)]
struct Dialect {
    naming: Naming,
    /// Names that were met, and how well each fits each part.
    names: Names,
    ranks: Vec<[Option<usize>; NAMES.len()]>,
    /// True once an object had the time of a call or a return.
    has_span: bool,
    clock: Clock,
    /// Whether each name is one of the [`Extras`], and those of the current event.
    is_extra: Vec<bool>,
    extras: Extras,
}

impl Dialect {
    fn new(naming: Naming) -> Self {
        Self { naming, ..Self::default() }
    }

    fn notes(&self) -> Option<Note> {
        let names = self.names.iter().zip(&self.ranks).filter(|(_, ranks)| ranks.iter().all(Option::is_none));
        let names: Vec<String> = names.map(|(name, _)| name.to_owned()).collect();
        (!names.is_empty()).then_some(Note::NotRead(names))
    }

    /// Reads an object and finds its parts: for each the name that fits best.
    fn places(&mut self, text: &str, json: &mut Json<'_>) -> Read<Places> {
        let start = json.at;
        let mut places = Places::default();
        let mut best = [usize::MAX; NAMES.len()];
        let mut others: Vec<(Part, usize, usize)> = Vec::new();
        let mut unfit = None;
        let naming = self.naming.clone();
        members(json, |name_at, name, at| {
            let number = self.number(&name);
            if self.is_extra[number] {
                self.extras.add(&name, Json::new(text, at).value()?, name_at);
            }
            for (part, rank) in self.ranks[number].into_iter().enumerate() {
                let Some(rank) = rank else { continue };
                if rank == best[part] && NAMES[part].0 == Part::Time {
                    continue;
                }
                if rank == best[part] {
                    return Err(Fault::expected(name_at, "unique field names")
                        .note("this field appears more than once"));
                }
                let what = NAMES[part].0;
                // `{"event":"invoke","type":"read"}`: only one of them is the type.
                if what == Part::Type && kind(text, at, &naming).is_none() {
                    unfit = unfit.or((rank == 0).then_some(at));
                    continue;
                }
                if matches!(what, Part::Value | Part::Key) && best[part] < usize::MAX {
                    others.push((
                        what,
                        name_at,
                        if rank < best[part] { places[part].unwrap_or(at) } else { at },
                    ));
                }
                if rank < best[part] {
                    (places[part], best[part]) = (Some(at), rank);
                }
            }
            Ok(())
        })?;
        for (place, (_, known, _)) in places.iter_mut().zip(NAMES) {
            if let Some(path) = naming.field(known) {
                *place = find(Json::new(text, start), path)?;
            }
        }
        for (part, name_at, at) in others {
            let place = &mut places[part as usize];
            let value = |at: usize| Json::new(text, at).value();
            let (chosen, other) = (place.map(value).transpose()?.unwrap_or_default(), value(at)?);
            if chosen == Value::Null {
                *place = Some(at);
            } else if other != Value::Null && other != chosen {
                let known = NAMES[part as usize].1;
                return Err(Fault::expected(name_at, format!("a single field for `{known}`"))
                    .found("a second one with a different value")
                    .note(format!("select the field with `--names {known}=FIELD`")));
            }
        }
        // Where the type is none, its reader says so.
        let is_event = places[Part::Process as usize].is_some() && !self.has_span;
        places[Part::Type as usize] = places[Part::Type as usize].or(unfit.filter(|_| is_event));
        // What tells the type is not the operation's name.
        if places[Part::F as usize] == places[Part::Type as usize] {
            places[Part::F as usize] = None;
        }
        Ok(places)
    }

    /// Returns the number of a field name, and classifies the name if it is new.
    fn number(&mut self, name: &str) -> usize {
        let number = self.names.number(name) as usize;
        if number == self.ranks.len() {
            let simple = simplified(name);
            self.has_span |= is_span(name);
            let is_renamed = NAMES.iter().any(|(_, known, _)| self.naming.field(known) == Some(name));
            self.is_extra.push(Extras::wants(name) && !is_renamed && !self.naming.ignores(name));
            self.ranks.push(NAMES.map(|(part, _, names)| match part {
                Part::Time => moment(name),
                _ => names.iter().position(|known| *known == simple),
            }));
        }
        number
    }

    /// Reads an event, or says what a remark lacks to be one.
    fn event<'a>(&mut self, text: &'a str, json: &mut Json<'a>) -> Read<Result<Event<'a>, Fault>> {
        let start = json.at;
        let places = self.places(text, json)?;
        let extras = std::mem::take(&mut self.extras);
        let end = json.at - 1;
        let missing = |part: Part| {
            Fault::expected(end, format!("a field `{}` before the end of the event", NAMES[part as usize].1))
        };
        let needed = |part: Part| places[part as usize].ok_or_else(|| missing(part));
        let at = |part: Part| places[part as usize].map(|place| Json::new(text, place));

        let value = at(Part::Value).map(|mut json| json.value()).transpose()?;
        let f = match places[Part::F as usize] {
            Some(f_at) => name(text, f_at)?,
            None if matches!(&value, Some(Value::List(steps)) if is_transaction(steps)) => Some("txn".into()),
            None => None,
        };
        let process = match places[Part::Process as usize] {
            Some(place) => name(text, place)?,
            None => None,
        };
        if let (None, None) = (&process, &f) {
            return Ok(Err(
                needed(Part::Process).map_or_else(|lack| lack, |place| Fault::expected(place, "a process"))
            ));
        }
        let type_at = needed(Part::Type)?;
        let kind = kind(text, type_at, &self.naming)
            .ok_or_else(|| Fault::expected(type_at, "an event type (`invoke`, `ok`, `fail` or `info`)"))?;
        let f = match (f, kind) {
            (Some(f), _) => f,
            (None, Kind::Invoke) => return Err(missing(Part::F)),
            (None, _) => "".into(),
        };
        let f_at = places[Part::F as usize].unwrap_or(start);
        let key = places[Part::Key as usize].map_or(Ok(None), |place| name(text, place))?;
        let has_reason = at(Part::Error).is_some_and(|mut json| !json.word("null"));
        let index = at(Part::Index).and_then(|mut json| json.integer("an index").ok());
        let clock = self.clock;
        let time = at(Part::Time).and_then(|mut json| self.clock.read(&mut json, "a time").ok());
        // Times of two units have no common order.
        let time = time.filter(|_| clock == Clock::Unknown || clock == self.clock);
        let is_nemesis = |process: &str| process.trim_start_matches(':').eq_ignore_ascii_case("nemesis");
        Ok(Ok(Event {
            at: start,
            process: match process {
                Some(process) if is_nemesis(&process) => Process::Nemesis,
                Some(process) => Process::Client(process),
                None => Process::Untold,
            },
            kind,
            f: self.naming.known(f),
            f_at,
            key,
            value,
            value_at: places[Part::Value as usize].unwrap_or(start),
            has_reason,
            index,
            time,
            extras,
        }))
    }
}

/// The type that stands here, if it is one.
fn kind(text: &str, place: usize, naming: &Naming) -> Option<Kind> {
    let name = name(text, place).ok()??;
    Kind::spelled(naming.word(&name).trim().trim_start_matches(':'))
}

/// A string, or the digits of a number; nothing for `null`.
fn name(text: &str, place: usize) -> Read<Option<Cow<'_, str>>> {
    let mut json = Json::new(text, place);
    match json.peek() {
        Some(b'"') => json.string("a string").map(Some),
        Some(b'-' | b'0'..=b'9') => json.whole_number(),
        Some(b'n') if json.word("null") => Ok(None),
        _ => Ok(match json.value()? {
            Value::Literal(text) => Some(Cow::Owned(text.to_string())),
            other => Some(Cow::Owned(other.to_string())),
        }),
    }
}
