//! Finds the fields of Jepsen's events in records of any syntax.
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
//!
//! EDN is Jepsen's own notation, so there the fields have no aliases and a process is an integer or `:nemesis`.

pub(super) mod detection;
pub(super) mod plan;

use std::borrow::Cow;
use std::mem::take;

use anachron_history::Names;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::names::is_same;
use anachron_syntax::node::{Data, Node, Notation, Row};
use anachron_syntax::template::Templates;
use anachron_syntax::timestamp::TimeFormat;
use anachron_vocabulary::Value;
use plan::{Plan, StepParser};

use super::aliases::{
    OutcomeHint, means_not_found, normalize_name, parse_outcome_hint, parse_outcome_word, ranks,
    timestamp_rank,
};
use super::details::{Role, Side};
use super::error_texts::ErrorTexts;
use super::json_argument::find_named_pair;
use super::json_fields::{Field, ReportedOutcome};
use super::json_operation::unknown_outcome_error;
use super::keys::key_name;
use super::naming::{
    Convention, Form, Inferred, Naming, candidates, quote_path, quote_value, suggest_process,
};
use super::order::order_ambiguity;
use super::pairing::{Event, EventCollector, EventType, Extras, Process};
use super::second_results::SecondResults;
use super::source::{Source, Syntax};
use super::steps::{RawStep, is_transaction};
use super::table::is_null_word;
use super::values::ResultField;
use super::values::{read_zeros_as_absent, reports_misses};
use super::verb::{ResultShape, Verb, is_auxiliary};
use super::{ReadOptions, Reading};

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

/// The member that holds each field, indexed like [`NAMES`].
type Fields<'r> = [Option<&'r Node<'r>>; NAMES.len()];

/// Reads all the records of `source`.
pub(super) fn parse(source: Source<'_>, options: &ReadOptions) -> ParseResult<Reading> {
    let mut parser = EventParser::new(&options.names, source.is_edn());
    let mut events = EventCollector::default();
    events.is_split = source.is_split();
    let mut templates = Templates::new(source.rest.map(|rest| rest.lookahead));
    let mut block = 0;
    let notes = source.for_each(&mut |row| {
        if source.rest.is_some() && std::mem::replace(&mut block, row.base) != row.base {
            events.pair_batch(options)?;
        }
        let mut fields = Fields::default();
        let event = parser.parse_event(row, &mut fields, &mut events)?;
        let has_invocations = events.has_invocations();
        templates.learn(row, |draft| {
            let (event, steps) = event.as_ref()?;
            if has_invocations {
                Plan::new(draft, row, &fields, event, !steps.is_empty(), &parser)
            } else {
                None
            }
        });
        if let Some((event, steps)) = event {
            events.push_with_steps(event, steps)?;
        }

        let mut steps = StepParser {
            text: row.text,
            base: row.base,
            pool: take(&mut row.pool),
            steps: take(&mut row.steps),
        };
        let time_format = if parser.is_edn { TimeFormat::Integers } else { parser.time_format };
        templates.read_following(row, |plan, captures| {
            ParseResult::Ok(plan.read(captures, time_format, &mut steps, &mut events))
        })?;
        row.pool = steps.pool;
        row.steps = steps.steps;
        Ok(())
    })?;
    parser.second_results.require_unambiguous(true)?;
    // Jepsen itself has `nil` for no value.
    let is_edn = matches!(source.files[0].1, Syntax::Edn(_));
    let infers_zeros = !is_edn && options.names.field("value").is_none();
    let inferred = parser.name_of(EventField::Value).map(ResultField::new);
    events.result_field = options.names.result_field().or(inferred).filter(|_| !is_edn);
    events.settles_zeros = infers_zeros && events.has_invocations();
    let clock = parser.competing_clock();
    let unused = parser.info.into_iter().filter(|info| info.is_on_client && !info.is_used);
    let unused: Vec<String> = unused.map(|info| info.name).collect();
    let lacks_processes = events.lacks_processes();
    let mut reading = events.finish(&unused, options).map_err(|error| {
        if lacks_processes {
            suggest_process(&error, &unused, options, |options| parse(source, options).is_ok())
        } else {
            error
        }
    })?;
    reading.parsed.notes.extend(parser.second_results.note().into_iter().chain(notes));
    reading.parsed.notes.extend(parser.errors.note());
    let errors = parser.errors.ambiguities(|| reports_misses(reading.history()), &options.names);
    reading.ambiguities.open.extend(errors);
    if infers_zeros {
        read_zeros_as_absent(&mut reading.parsed, options);
    }
    reading.inferred = parser.inferred;
    reading.event_times.format = parser.time_format;
    reading.event_times.is_edn = parser.is_edn;
    if let Some(field) = clock
        && !reading.event_times.are_ascending()
    {
        reading.ambiguities.open.push(order_ambiguity(&field));
    }
    Ok(reading)
}

/// The cached classification of a field name.
#[derive(Default)]
struct NameInfo {
    name: String,
    /// The fields that the name matches, and how well. Lower is better.
    ranks: Vec<(EventField, usize)>,
    /// The number of its values that may still be passed to the [`Extras`].
    wanted: usize,
    is_result: bool,
    /// Whether a client's event has had the name.
    is_on_client: bool,
    /// Whether it has been read as a standard field.
    is_used: bool,
    /// The number of the last record that had the name.
    last_seen: usize,
}

/// An event parser, which caches the classification of the file's field names.
struct EventParser<'n> {
    naming: &'n Naming,
    is_edn: bool,
    inferred: Inferred,
    second_results: SecondResults,
    errors: ErrorTexts,
    time_format: TimeFormat,
    names: Names,
    info: Vec<NameInfo>,
    /// The index in `info` of each member of the current record.
    members: Vec<usize>,
    count: usize,
    /// The fields in which a compare-and-set has been invoked with its expected and its new value.
    pair_names: Option<[String; 2]>,
}

impl<'n> EventParser<'n> {
    fn new(naming: &'n Naming, is_edn: bool) -> Self {
        let (inferred, second_results, time_format, names) = Default::default();
        Self {
            naming,
            is_edn,
            inferred,
            second_results,
            errors: ErrorTexts::default(),
            time_format,
            names,
            info: Vec::new(),
            members: Vec::new(),
            count: 0,
            pair_names: None,
        }
    }

    /// Returns the field of the events' times, unless Jepsen's EDN, an index or the mapping defines their order.
    fn competing_clock(&self) -> Option<String> {
        let is_declared = self.naming.field("time").is_some() || self.naming.declares(Convention::FileOrder);
        if self.is_edn || is_declared || self.name_of(EventField::Index).is_some() {
            return None;
        }
        self.name_of(EventField::Time).map(str::to_owned)
    }

    /// Returns a name under which a standard field has been read.
    fn name_of(&self, field: EventField) -> Option<&str> {
        let mut used = self.info.iter().filter(|info| info.is_used);
        Some(&used.find(|info| info.ranks.iter().any(|&(ranked, _)| ranked == field))?.name)
    }

    /// Returns the ID of a field name, and classifies the name if it is new.
    fn intern_name(&mut self, name: &str) -> usize {
        let id = self.names.intern(name) as usize;
        if id == self.info.len() {
            let naming = self.naming;
            let normalized = normalize_name(name);
            let rank =
                |(field, canonical, aliases): (_, &str, &[&str])| match (field, naming.field(canonical)) {
                    (_, Some(path)) => (path == name).then_some(0),
                    _ if name != canonical && field == EventField::Value && naming.ignores(name) => None,
                    (EventField::Time, _) => timestamp_rank(name),
                    (EventField::Error, _) if name == "exception" => Some(2),
                    _ if self.is_edn => (name == canonical && !naming.is_standard_field(name)).then_some(0),
                    _ => aliases.iter().position(|alias| *alias == normalized),
                };
            self.info.push(NameInfo {
                name: name.to_owned(),
                ranks: NAMES.into_iter().filter_map(|names| Some((names.0, rank(names)?))).collect(),
                wanted: Extras::wanted_values(name, id, naming),
                is_result: Role::classify(name, Side::Line, naming) == Some(Role::Result)
                    && !naming.ignores(name),
                ..NameInfo::default()
            });
        }
        id
    }

    /// Finds the best match for each field.
    #[inline]
    fn locate_fields<'r>(&mut self, row: &'r Row<'r>, fields: &mut Fields<'r>) -> ParseResult<()> {
        let mut best = [0; NAMES.len()];
        let mut invalid_type = None;
        self.count += 1;
        self.members.resize(row.members.len().max(self.members.len()), 0);
        for (index, member) in row.members.iter().enumerate() {
            // Most events have the same names in the same order as the previous one.
            if self.info.get(self.members[index]).is_none_or(|info| !is_same(&info.name, &member.name)) {
                self.members[index] = self.intern_name(&member.name);
            }
            let info = &mut self.info[self.members[index]];
            if std::mem::replace(&mut info.last_seen, self.count) == self.count && self.is_edn {
                return Err(row.duplicate(member));
            }
            for &(field, rank) in &info.ranks {
                let is_better = match fields[field as usize] {
                    // In `{"event":"invoke","type":"read"}`, both names match but only one value is an event type.
                    _ if field == EventField::Type
                        && !self.is_edn
                        && parse_event_type(member, self.naming).is_none() =>
                    {
                        invalid_type = invalid_type.or((rank == 0).then_some(member));
                        false
                    }
                    None => true,
                    Some(_) if rank == best[field as usize] && field != EventField::Time => {
                        return Err(row.duplicate(member));
                    }
                    Some(other) => prefers(field, member, other)?.unwrap_or(rank < best[field as usize]),
                };
                if is_better {
                    fields[field as usize] = Some(member);
                    best[field as usize] = rank;
                }
            }
        }
        let [kind, process, f, ..] = fields;
        // Keep an invalid type, so that the caller reports it.
        *kind = kind.or(process.and(invalid_type));
        // One field cannot be both the type and the operation name.
        f.take_if(|f| f.is(*kind));
        Ok(())
    }

    /// Derives the type of a completion from its status and error fields. The default is `Ok`.
    ///
    /// Also returns whether one of those fields says that a lookup found nothing.
    fn completion_type(&mut self, row: &Row<'_>, fields: &Fields<'_>) -> ParseResult<(EventType, bool)> {
        let hint = |name: &str, node: &Node<'_>| {
            parse_outcome_hint(name, node, |word| {
                parse_outcome_word(self.naming.outcome(word).trim_start_matches(':'))
            })
        };
        let is_error = |node: &Node<'_>| matches!(hint("error", node), OutcomeHint::Outcome(outcome) if outcome != ReportedOutcome::Ok);
        let is_error_mapped = self.naming.field("error").is_some();
        let mut has_error = is_error_mapped && fields[EventField::Error as usize].is_some_and(is_error);

        // `None` if the completion does not name its operation.
        let is_lookup = fields[EventField::F as usize].map(|f| {
            Verb::from_alias(self.naming.operation(&f.word()).trim_start_matches(':'))
                .is_some_and(Verb::is_lookup)
        });
        let is_not_found = |node: &Node<'_>| means_not_found(self.naming.outcome(&node.word()));
        let mut found_nothing = fields[EventField::Error as usize].is_some_and(is_not_found);
        let mut kind = EventType::Ok;
        for node in &row.members {
            let name = &*node.name;
            let is_mapped = NAMES.iter().any(|(_, field, _)| self.naming.field(field) == Some(name));
            match &*normalize_name(name) {
                _ if is_mapped || self.naming.ignores(name) => {}
                "error" | "err" | "exception" if !is_error_mapped => {
                    has_error |= is_error(node);
                    found_nothing |= is_not_found(node);
                }
                "status" | "outcome" if kind == EventType::Ok => {
                    found_nothing |= is_not_found(node);
                    let word = node.word();
                    kind = match (parse_event_type(node, self.naming), hint("status", node)) {
                        (Some(EventType::Info), _) if is_lookup == Some(true) && is_not_found(node) => {
                            EventType::Ok
                        }
                        (Some(stated), _) if stated != EventType::Invoke => stated,
                        (_, OutcomeHint::Outcome(outcome)) if outcome != ReportedOutcome::Mismatch => {
                            outcome.into()
                        }
                        (_, OutcomeHint::Unrecognized) => {
                            let other = self.inferred.other_outcome(self.naming, &word);
                            let kind = other.ok_or_else(|| unknown_outcome_error(node.at, &word))?.into();
                            if kind != EventType::Ok {
                                let value =
                                    fields[EventField::Value as usize].and_then(|value| value.value().ok());
                                let result = (is_lookup == Some(true)).then(|| value.unwrap_or_default());
                                self.inferred.discard(&word, result.as_ref());
                            }
                            kind
                        }
                        _ => EventType::Ok,
                    };
                }
                _ => {}
            }
        }
        let kind = if has_error && kind == EventType::Ok { EventType::Info } else { kind };
        Ok((kind, found_nothing && is_lookup != Some(false)))
    }

    /// Returns the members that hold the expected and the new value of a compare-and-set, unless its value is a list of both.
    fn find_pair<'r>(
        &mut self,
        row: &'r Row<'r>,
        kind: EventType,
        value: Option<&'r Node<'r>>,
    ) -> ParseResult<Option<[&'r Node<'r>; 2]>> {
        if let Some((expected, new)) = value.map(find_named_pair).transpose()?.flatten() {
            return Ok(Some([expected, new]));
        }
        if kind == EventType::Invoke {
            let best = |field: Field| {
                let members = row.members.iter().filter(|member| !self.naming.ignores(&member.name));
                let ranked =
                    members.filter_map(|member| Some((ranks(&member.name)?[field as usize]?, member)));
                ranked.min_by_key(|&(rank, _)| rank).map(|(_, member)| member)
            };
            let is_list = |value: &Node<'_>| matches!(value.value(), Ok(Value::List(_)));
            let Some(pair) = value
                .is_none_or(|value| !is_list(value))
                .then(|| best(Field::Expected).zip(best(Field::New)))
                .flatten()
            else {
                return Ok(None);
            };
            let pair = <[_; 2]>::from(pair);
            self.pair_names = Some(pair.map(|member| member.name.to_string()));
            return Ok(Some(pair));
        }

        let Some([expected, new]) = &self.pair_names else { return Ok(None) };
        match (row.get(expected), row.get(new)) {
            (Some(expected), Some(new))
                if value.is_none_or(|value| value.is(Some(new)) || value.is_null()) =>
            {
                Ok(Some([expected, new]))
            }
            // 0 and 1 would otherwise be read as `false` and `true`.
            (_, Some(new)) if kind == EventType::Ok && new.is(value) && new.is_number() => {
                Err(RawError::expected(new.at, "`true` or `false` as the result of `cas`")
                    .found("a number, which could also be the new value")
                    .note(format!("if it repeats the invocation's value, repeat {} too", quoted(expected))))
            }
            _ => Ok(None),
        }
    }

    /// Reads the members of a client's event that are not standard fields, and records what became of each name. With
    /// `has_status`, the event's type came from a status field.
    fn read_extras(
        &mut self,
        row: &Row<'_>,
        fields: &Fields<'_>,
        event: &mut Event<'_>,
        side: Side,
        has_status: bool,
    ) -> ParseResult<()> {
        let naming = self.naming;
        for (member, &id) in row.members.iter().zip(&self.members) {
            let info = &mut self.info[id];
            // A second field for the value or the key has been compared with the first.
            let field = info.ranks.iter().map(|&(field, _)| field).find(|&field| {
                member.is(fields[field as usize])
                    || matches!(field, EventField::Value | EventField::Key)
                    || field == EventField::Error && self.is_edn
            });
            let name = &*member.name;
            if !info.is_used {
                info.is_on_client = true;
                info.is_used = field.is_some()
                    || (has_status || naming.declares_outcome())
                        && ["status", "outcome"].iter().any(|status| name.eq_ignore_ascii_case(status));
                if let Some(standard) = field.map(|field| NAMES[field as usize].1)
                    && standard != name
                    && naming.field(standard).is_none()
                {
                    self.inferred.add(None, Form::Field(standard), name);
                }
            }
            if info.is_result
                && event.kind == EventType::Ok
                && event.verb.is_none_or(|verb| verb.result_shape() != ResultShape::Ack)
            {
                let is_guessed_read =
                    event.verb.is_none_or(Verb::is_lookup) && naming.field("value").is_none();
                self.second_results.add(name, member, fields[EventField::Value as usize], is_guessed_read)?;
            }
            let is_operand = event.verb == Some(Verb::CompareAndSet)
                && self.pair_names.as_ref().is_some_and(|names| names.contains(&info.name));
            info.is_used |= is_operand;
            if field.is_some() || is_operand {
                continue;
            }
            if name == "token"
                && !naming.ignores(name)
                && let Some(token) = member.integer()
                && event.take_token(token)
            {
                info.is_used = true;
            } else if (info.wanted > 0 || member.is_container())
                && !(info.is_result && !self.is_edn && naming.field("value").is_some())
            {
                info.wanted = info.wanted.saturating_sub(1);
                match member.value() {
                    Ok(value) => event.extras.add(name, side, value, member.name_at, naming),
                    Err(error) if Extras::interprets(name, naming) => return Err(error),
                    // Metadata only needs to be well-formed.
                    Err(_) => {}
                }
            }
        }
        Ok(())
    }

    #[inline]
    fn process<'r>(&self, node: &'r Node<'r>) -> ParseResult<Process<'r>> {
        Ok(match node.data {
            Data::Integer(_) => Process::Client(node.word()),
            _ if node.text().is_some_and(is_nemesis) => Process::Nemesis,
            _ if self.is_edn && node.integer().is_none() => {
                return Err(RawError::expected(node.at, "a process (an integer or `:nemesis`)"));
            }
            _ => parse_name(node)?.map_or(Process::Unspecified, Process::Client),
        })
    }

    /// Returns the time of an event, unless its format differs from that of earlier ones, which makes them incomparable.
    #[inline]
    fn time(&mut self, node: &Node<'_>) -> Option<i64> {
        if self.is_edn {
            return node.integer();
        }
        let previous = self.time_format;
        let time = self.time_format.read(node, "a time").ok()?;
        (previous == TimeFormat::Unknown || previous == self.time_format).then_some(time)
    }

    /// Returns whether a number or a string in this field no longer has any effect.
    fn is_metadata(&self, name: &str) -> bool {
        let info = self.names.find(name).map(|id| &self.info[id as usize]);
        info.is_some_and(|info| info.ranks.is_empty() && info.wanted == 0 && !info.is_result)
            && name != "token"
    }

    /// Returns the event in a record, with the steps that replace its value. An annotation is counted in `events` instead.
    #[inline]
    #[allow(clippy::too_many_lines)] // one step per field
    fn parse_event<'r>(
        &mut self,
        row: &'r Row<'r>,
        fields: &mut Fields<'r>,
        events: &mut EventCollector,
    ) -> ParseResult<Option<(Event<'r>, &'r [RawStep])>>
    where
        'n: 'r,
    {
        let is_standard = self.is_edn && !self.naming.renames() && locate_standard_fields(row, fields);
        if !is_standard {
            *fields = Fields::default();
            self.locate_fields(row, fields)?;
        }
        let fields = *fields;
        let [type_field, process, f_field, value_field, key, time, index, error] = fields;
        let kind = type_field.and_then(|node| {
            if self.is_edn {
                EventType::from_name(self.naming.outcome(node.text()?))
            } else {
                parse_event_type(node, self.naming)
            }
        });
        let has_steps = |node: &Node<'_>| {
            !row.steps.is_empty()
                || matches!(node.value(), Ok(Value::List(steps)) if is_transaction(&steps) || self.is_edn && steps.is_empty())
        };
        let f = match f_field {
            Some(node) if !node.is_null() => self.naming.operation_cow(node.word()),
            _ => Cow::Borrowed(if value_field.is_some_and(has_steps) { "txn" } else { "" }),
        };
        let process = match process.map(|node| self.process(node)) {
            // Tests also log messages from processes of their own.
            Some(Err(error)) if kind == Some(EventType::Info) => {
                events.skip_annotation(error);
                return Ok(None);
            }
            None if kind.is_some()
                && let Some(owner) = row.owner =>
            {
                Process::Client(owner.into())
            }
            process => process.unwrap_or(Ok(Process::Unspecified))?,
        };
        if matches!(process, Process::Unspecified) && f.is_empty() {
            events.skip_annotation(row.missing(if type_field.is_none() { "type" } else { "f" }, ""));
            return Ok(None);
        }
        let type_field = type_field.ok_or_else(|| row.missing("type", ""))?;
        let kind = kind.ok_or_else(|| {
            let colon = if self.is_edn { ":" } else { "" };
            RawError::expected(
                type_field.at,
                format!("an event type (`{colon}invoke`, `{colon}ok`, `{colon}fail` or `{colon}info`)"),
            )
        })?;
        let is_nemesis = matches!(process, Process::Nemesis);
        // A type such as `return` does not state the outcome, so look for the outcome in other fields.
        let is_neutral = kind == EventType::Ok
            && !is_nemesis
            && type_field.text() != Some("ok")
            && parse_outcome_word(self.naming.outcome(&type_field.word()).trim().trim_start_matches(':'))
                .is_none();
        let (mut kind, mut found_nothing) =
            if is_neutral { self.completion_type(row, &fields)? } else { (kind, false) };
        let verb = Verb::from_alias(&f);
        let names_operation = |member: &Node<'_>| {
            let mut words = member.children().iter().chain([member]).filter_map(Node::text);
            words.any(|word| Verb::from_alias(word).is_some())
        };
        match (verb, f_field) {
            // The first record completes no call, so it is an entire operation whose name is in an unfamiliar field.
            (_, None)
                if self.count <= 1 && kind == EventType::Ok && row.members.iter().any(names_operation) =>
            {
                return Err(candidates::for_operation(row.missing("f", ""), row, self.naming, false));
            }
            _ if is_nemesis || kind != EventType::Invoke || is_auxiliary(&f) => {}
            (None, Some(node)) if !f.is_empty() => {
                let error = Verb::unknown_name_error(
                    node.at,
                    &format!("{} is {}", quote_path(&node.name), quote_value(&f)),
                );
                return Err(candidates::for_operation(error, row, self.naming, true));
            }
            (None, _) => return Err(candidates::for_operation(row.missing("f", ""), row, self.naming, true)),
            (Some(verb), _) if f != verb.name() => self.inferred.add(None, Form::Operation(verb), &f),
            (Some(_), _) => {}
        }
        // A completion need not name its operation.
        let has_error =
            kind == EventType::Info || kind == EventType::Fail && verb.is_none_or(Verb::is_lookup);
        if has_error && !is_nemesis && !self.is_edn {
            let key = key.map(Node::word).unwrap_or_default();
            if self.errors.observe(&row.members, &key, verb, true, self.naming) {
                (kind, found_nothing) = (EventType::Ok, true);
            }
        }
        // Without invocations, the values are needed to infer them.
        let takes_steps = verb == Some(Verb::Transaction)
            && events.has_invocations()
            && !is_nemesis
            && value_field.is_some_and(|node| node.name == "value");
        let steps = if takes_steps { &*row.steps } else { &[] };
        let needs_value = is_nemesis
            || matches!(
                (kind, verb),
                (EventType::Invoke | EventType::Ok, _) | (EventType::Fail, Some(Verb::CompareAndSet) | None)
            );
        let is_cas = verb == Some(Verb::CompareAndSet) && !is_nemesis;
        let value = match value_field {
            _ if !steps.is_empty() => None,
            _ if is_cas && let Some(pair) = self.find_pair(row, kind, value_field)? => {
                Some(pair.into_iter().map(Node::value).collect::<ParseResult<_>>()?)
            }
            // Go and some other languages write a zero value when there is no value.
            Some(node) if found_nothing && (node.integer() == Some(0) || node.text() == Some("")) => {
                Some(Value::Null)
            }
            Some(node) if needs_value => Some(node.value()?),
            Some(node) if !events.has_invocations() => node.value().ok(),
            _ => None,
        };
        // A key is its text, but a completion may have a placeholder instead. Its invocation has named the key.
        let has_placeholder = row.notation == Notation::Table
            && kind != EventType::Invoke
            && events.has_invocations()
            && key.and_then(Node::text).is_some_and(is_null_word);
        let mut event = Event {
            at: row.at,
            process,
            kind,
            f,
            verb,
            f_at: f_field.map_or(row.at, |node| node.at),
            key: if has_placeholder { None } else { key.map_or(Ok(None), parse_name)? },
            value,
            value_at: value_field.map_or(row.at, |node| node.at),
            has_reason: error.is_some_and(|node| !node.is_null()),
            // Knossos uses -1 for events without an index.
            index: index.and_then(Node::integer).filter(|index| *index >= 0),
            time: time.and_then(|node| self.time(node)),
            extras: Extras::default(),
        };
        if !is_nemesis && !is_standard {
            self.read_extras(row, &fields, &mut event, kind.side(events.has_invocations()), is_neutral)?;
        }
        Ok(Some((event, steps)))
    }
}

pub(super) fn is_nemesis(process: &str) -> bool {
    process.trim_start_matches(':').eq_ignore_ascii_case("nemesis")
}

/// Finds the fields of a record without classifying its names. Returns `false` unless they are all common and distinct.
#[inline]
fn locate_standard_fields<'r>(row: &'r Row<'r>, fields: &mut Fields<'r>) -> bool {
    row.members.iter().rev().all(|member| {
        let field = match &*member.name {
            "type" => EventField::Type,
            "process" => EventField::Process,
            "f" => EventField::F,
            "value" => EventField::Value,
            "key" => EventField::Key,
            "time" => EventField::Time,
            "index" => EventField::Index,
            _ => return false,
        };
        fields[field as usize].replace(member).is_none()
    })
}

/// Returns whether `member` replaces `other` as `field`, if their values decide that.
fn prefers(field: EventField, member: &Node<'_>, other: &Node<'_>) -> ParseResult<Option<bool>> {
    match field {
        EventField::Value | EventField::Key | EventField::Error if member.is_null() != other.is_null() => {
            Ok(Some(other.is_null()))
        }
        EventField::Value | EventField::Key if member.value()? != other.value()? => {
            let canonical = NAMES[field as usize].1;
            Err(RawError::expected(member.name_at, format!("a single field for `{canonical}`"))
                .found("a second one with a different value")
                .note(format!("select the field with `--names {canonical}=FIELD`")))
        }
        _ => Ok(None),
    }
}

#[inline]
fn parse_event_type(node: &Node<'_>, naming: &Naming) -> Option<EventType> {
    let word = node.word();
    let name = naming.outcome(&word);
    EventType::from_name(name).or_else(|| EventType::from_alias(name.trim().trim_start_matches(':')))
}

/// Parses any value other than `null` as a name.
fn parse_name<'r>(node: &'r Node<'r>) -> ParseResult<Option<Cow<'r, str>>> {
    Ok(match node.data {
        Data::Null => None,
        Data::Text(_) | Data::Integer(_) => Some(node.word()),
        _ => Some(key_name(&node.value()?).into()),
    })
}
