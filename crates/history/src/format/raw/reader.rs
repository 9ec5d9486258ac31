//! Reads a history without interpreting its operations.
//!
//! Only the client, the key, the times and the outcome of an operation have a meaning here. An object is a complete
//! operation, as in the native format and Porcupine's, or an event of the native format, Jepsen or Porcupine.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use anachron_vocabulary::{ClientId, Key, OperationId, Outcome, Value};

use super::object::{is_metadata, members};
use super::translate::{edn_to_lines, name_of};
use super::{RawModel, RawOperation, succeeded};
use crate::format::aliases::{
    OutcomeHint, declared_outcome_name, normalize_name, parse_outcome_hint, parse_outcome_word, ranks,
};
use crate::format::error::{ParseResult, RawError, count_newlines, quoted};
use crate::format::ignored::{Ledger, Usage, add_ignored, wrapper_note};
use crate::format::json::Json;
use crate::format::json_fields::{Field, ReportedOutcome, find};
use crate::format::json_objects::{Layout, for_each, unwrap_history, wrapper_fields};
use crate::format::json_operation::unknown_outcome_error;
use crate::format::naming::Inferred;
use crate::format::timestamp::TimeFormat;
use crate::format::verb::{ArgumentShape, Verb};
use crate::format::{FaultEvent, Format, Naming, Note, Parsed, ReadOptions, json_lines, watch};
use crate::{History, Malformed, Record, Servers, TimeUnit, Timestamp};

/// Reads raw operations if the options ask for them or the history has watches. Otherwise returns the result of
/// `interpret`, which reads the operations of the built-in models.
pub(in crate::format) fn parse_or(
    format: Format,
    text: &str,
    options: &ReadOptions,
    interpret: impl FnOnce() -> ParseResult<Parsed>,
) -> ParseResult<Parsed> {
    let mut has_watch = false;
    if options.raw {
        return parse(format, text, options, RawModel::Custom, &mut has_watch);
    }
    interpret().or_else(|error| {
        let parsed = (text.contains("watch") || options.names.to_string().contains("watch"))
            .then(|| parse(format, text, options, RawModel::Watch, &mut has_watch));
        parsed.filter(|_| has_watch).unwrap_or(Err(error))
    })
}

fn parse(
    format: Format,
    text: &str,
    options: &ReadOptions,
    model: RawModel,
    has_watch: &mut bool,
) -> ParseResult<Parsed> {
    match format {
        Format::JsonLines => parse_json(text, options, model, has_watch),
        Format::Edn => {
            let (lines, offsets) = edn_to_lines(text)?;
            let source = |at| offsets[offsets.partition_point(|&(line, _)| line <= at) - 1].1;
            let parsed =
                parse_json(&lines, options, model, has_watch).map_err(|error| error.map_offsets(source))?;
            Ok(Parsed { format, ..parsed })
        }
        Format::JepsenLog => Err(RawError::expected(0, "JSON, EDN or a table")
            .found("a Jepsen log")
            .note("to use a custom model, check the test's `history.edn`")),
    }
}

fn parse_json(
    text: &str,
    options: &ReadOptions,
    model: RawModel,
    has_watch: &mut bool,
) -> ParseResult<Parsed> {
    let (layout, prepared) = Layout::detect(text);
    let (others, layout, prepared) = match unwrap_history(&prepared, layout) {
        Some(array) => (wrapper_fields(&prepared, layout, &array), Layout::Array, Cow::Owned(array)),
        None => (Vec::new(), layout, prepared),
    };
    let (names, mut inferred, mut lines) = (&options.names, Inferred::new(options), Vec::new());
    let truncated = for_each(&prepared, layout, |json| {
        let line = Line::read(&mut Fields {
            object: json.clone(),
            members: members(json)?,
            names,
            inferred: &mut inferred,
        })?;
        *has_watch |= line.f == "watch";
        lines.push(line);
        Ok(())
    })?;
    let (time_unit, time_scale) = assign_times(&mut lines)?;
    let mut parsed = Parsed {
        history: History { time_unit, ..History::default() },
        format: Format::JsonLines,
        initial_hint: None,
        notes: Vec::from_iter(
            truncated.then(|| Note::LastLineCut { line: count_newlines(text.trim_end()) + 1 }),
        ),
        faults: Vec::new(),
        servers: Servers::default(),
    };
    parsed.history.set_time_scale(time_scale);
    let operations = pair(lines, &mut parsed)?;
    if operations.is_empty() {
        return Err(RawError::expected(0, "at least one operation with `f`, `call` and `return`"));
    }
    for operation in &operations {
        operation.push(model, &mut parsed);
    }
    let offset = |id: OperationId| operations[id.index()].at;
    if operations.iter().any(|operation| operation.is_porcupine_event) {
        json_lines::reassign_clients(&mut parsed.history);
    }
    match parsed.history.validate() {
        Ok(()) => {}
        Err(Malformed::OverlapWithinClient(..))
            if parsed.history.clients.len() == 1 && operations[0].may_overlap() =>
        {
            json_lines::reassign_clients(&mut parsed.history);
        }
        Err(Malformed::OverlapWithinClient(earlier, later)) => {
            return Err(overlap(offset(later), offset(earlier)));
        }
        Err(Malformed::EndsBeforeCall(id) | Malformed::OkWithoutReturn(id)) => {
            return Err(RawError::expected(offset(id), "a return time no earlier than the call time"));
        }
    }
    if model == RawModel::Watch {
        watch::validate(&parsed.history, names).map_err(|(id, error)| error.map_offsets(|_| offset(id)))?;
        parsed.notes.extend(skipped_metadata(&operations).note(std::iter::empty(), names));
    }
    add_ignored(&mut parsed.notes, wrapper_note(&others, names));
    parsed.notes.extend(inferred.note());
    Ok(parsed)
}

/// Returns the fields that the `watch` model skips, in operations and in the events that they return.
fn skipped_metadata(operations: &[Line<'_>]) -> Ledger {
    let mut names = BTreeSet::new();
    for operation in operations {
        let events = if let (Value::List(events), true) = (&operation.ret, operation.f.starts_with("watch")) {
            &**events
        } else {
            &[]
        };
        let nested: Vec<_> = events.iter().filter_map(crate::format::members).flatten().collect();
        for name in operation.fields.keys().chain(nested.iter().map(|(name, _)| name)) {
            if !names.contains(name) {
                names.insert(name.clone());
            }
        }
    }
    let mut ledger = Ledger::default();
    names.iter().filter(|name| is_metadata(name)).for_each(|name| ledger.record(name, Usage::Unread));
    ledger
}

fn overlap(at: usize, earlier: usize) -> RawError {
    RawError::expected(at, "at most one pending operation per client")
        .found("a call before the previous operation returned")
        .note_line("concurrent operations need different clients; the pending operation is", earlier)
}

/// The fields of an object that have not been given a role.
struct Fields<'a, 'i> {
    inferred: &'i mut Inferred,
    object: Json<'a>,
    members: Vec<(Cow<'a, str>, Json<'a>)>,
    names: &'a Naming,
}

impl<'a> Fields<'a, '_> {
    fn take_if(&mut self, accept: impl Fn(&str, &Json<'a>) -> bool) -> Option<Json<'a>> {
        let index = self.members.iter().position(|(name, value)| accept(name, value))?;
        Some(self.members.remove(index).1)
    }

    /// Removes the field that the user mapped to one of `aliases`, or else the first of them that is present.
    fn take(&mut self, aliases: &[&str]) -> Option<Json<'a>> {
        if let Some(path) = aliases.iter().find_map(|alias| self.names.field(alias)) {
            let nested = find(self.object.clone(), path).ok()?.map(|at| self.object.moved_to(at));
            return self.take_if(|name, _| name == path).or(nested);
        }
        aliases.iter().find_map(|alias| self.infer(aliases[0], |name| name.eq_ignore_ascii_case(alias)))
    }

    /// Removes the first field whose name may stand for `standard`.
    fn infer(&mut self, standard: &str, accept: impl Fn(&str) -> bool) -> Option<Json<'a>> {
        let (name, json) = self.members.remove(self.members.iter().position(|(name, _)| accept(name))?);
        if name != standard {
            self.inferred.field(None, standard, &name);
        }
        Some(json)
    }

    fn value(&mut self, aliases: &[&str]) -> ParseResult<Value> {
        self.take(aliases).map_or(Ok(Value::Null), |mut json| json.value())
    }

    fn name(&mut self, aliases: &[&str]) -> ParseResult<String> {
        self.value(aliases).map(|value| name_of(&value))
    }

    fn time(&mut self, field: Field) -> Option<Json<'a>> {
        let is_alias = |name: &str| ranks(name).is_some_and(|ranks| ranks[field as usize].is_some());
        self.take(&[field.name()]).or_else(|| self.infer(field.name(), is_alias))
    }

    /// Removes the outcome. A field such as `status` is left to the model unless it names one.
    fn outcome(&mut self) -> ParseResult<Option<ReportedOutcome>> {
        let names = self.names;
        let parse = |json: &Json<'a>| {
            let outcome = parse_outcome_word(names.outcome(&name_of(&json.clone().value().ok()?)))?;
            matches!(outcome, ReportedOutcome::Ok | ReportedOutcome::Fail | ReportedOutcome::Unknown)
                .then_some(outcome)
        };
        if let Some(json) = self.take(&["outcome"]).filter(|json| json.peek() != Some(b'n')) {
            let hint =
                || parse_outcome_hint(declared_outcome_name(names.outcome_path()), json.clone(), |_| None);
            return match parse(&json).map_or_else(hint, OutcomeHint::Outcome) {
                OutcomeHint::Outcome(outcome @ (ReportedOutcome::Ok | ReportedOutcome::Fail)) => {
                    Ok(Some(outcome))
                }
                OutcomeHint::Outcome(
                    ReportedOutcome::Unknown | ReportedOutcome::NotOk | ReportedOutcome::Error,
                ) => Ok(Some(ReportedOutcome::Unknown)),
                OutcomeHint::Empty | OutcomeHint::Known => Ok(None),
                _ => names.other_outcome().map(Some).ok_or_else(|| {
                    unknown_outcome_error(json.at, &name_of(&json.clone().value().unwrap_or_default()))
                }),
            };
        }
        let is_free = names.field("outcome").is_none();
        Ok(self
            .take_if(|name, json| is_free && name == "status" && parse(json).is_some())
            .as_ref()
            .and_then(parse))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Kind {
    #[default]
    Complete,
    Call,
    Return,
    Fault,
    Remark,
}

/// An operation or an event.
#[derive(Default)]
struct Line<'a> {
    at: usize,
    kind: Kind,
    client: String,
    key: String,
    /// The client and the key as they were recorded.
    recorded: [Value; 2],
    f: String,
    arg: Value,
    ret: Value,
    outcome: Option<ReportedOutcome>,
    node: String,
    fields: BTreeMap<String, Value>,
    /// The call time and the return time, before [`assign_times`] has parsed them.
    time_fields: [Option<Json<'a>>; 2],
    times: [Option<i64>; 2],
    /// For an event that is ordered by its position, its `index` or else its `time`, if it has one.
    position: Option<Json<'a>>,
    is_positional: bool,
    is_porcupine_event: bool,
    is_in_nanoseconds: bool,
}

impl<'a> Line<'a> {
    fn read(fields: &mut Fields<'a, '_>) -> ParseResult<Self> {
        let names = fields.names;
        fields.members.retain(|(name, _)| !names.ignores(name) || names.is_standard_field(name));
        if fields.object.rest().starts_with(b"{\"v\":1,") {
            fields.take(&["v"]);
        }
        let recorded =
            [fields.value(&["client", "clientid", "client_id", "process"])?, fields.value(&["key"])?];
        let mut line = Self {
            at: fields.object.at,
            client: name_of(&recorded[0]),
            key: name_of(&recorded[1]),
            recorded,
            f: names.operation(&fields.name(&["f", "op", "operation"])?).to_owned(),
            node: fields.name(&["node"])?,
            is_in_nanoseconds: fields.name(&["time_unit"])? == "ns",
            ..Self::default()
        };
        let event = fields.take_if(|name, json| {
            name == names.field("event").unwrap_or("event")
                && ["\"call\"", "\"return\"", "\"fault\""].iter().any(|word| json.clone().token(word))
        });
        line.kind = match event.map(|json| json.rest()[1]) {
            Some(b'c') => Kind::Call,
            Some(b'r') => Kind::Return,
            Some(_) => Kind::Fault,
            None => Kind::Complete,
        };
        if line.kind == Kind::Fault {
            (line.f, line.arg) = (fields.name(&["name"])?, fields.value(&["value"])?);
            line.time_fields[0] = fields.take(&["at"]);
        } else if line.kind != Kind::Complete || !line.read_event(fields)? {
            line.read_operation(fields)?;
        }
        for (name, json) in &mut fields.members {
            line.fields.insert(name.to_string(), json.value()?);
        }
        Ok(line)
    }

    /// Reads an event of Jepsen or Porcupine. Returns `false` if the object is neither.
    fn read_event(&mut self, fields: &mut Fields<'a, '_>) -> ParseResult<bool> {
        let names = fields.names;
        if fields.members.iter().any(|(name, _)| normalize_name(name) == "call") {
            return Ok(false);
        }
        let event_type = |json: &Json<'a>| match names.outcome(&json.clone().string("a type").ok()?) {
            "invoke" => Some((Kind::Call, None)),
            "ok" => Some((Kind::Return, Some(ReportedOutcome::Ok))),
            "fail" => Some((Kind::Return, Some(ReportedOutcome::Fail))),
            "info" => Some((Kind::Return, Some(ReportedOutcome::Unknown))),
            _ => None,
        };
        let type_field = names.field("type").unwrap_or("type");
        let jepsen = fields.take_if(|name, json| name == type_field && event_type(json).is_some());
        if let Some((kind, outcome)) = jepsen.as_ref().and_then(event_type) {
            (self.kind, self.outcome) = (if self.client == "nemesis" { Kind::Fault } else { kind }, outcome);
            self.position = fields.take(&["index"]).or(fields.take(&["time"]));
        } else if let Some(kind) =
            fields.take_if(|name, json| name == "Kind" && matches!(json.peek(), Some(b't' | b'f')))
        {
            self.kind = if kind.peek() == Some(b't') { Kind::Return } else { Kind::Call };
            (self.client, self.is_porcupine_event) = (fields.name(&["id"])?, true);
        } else {
            return Ok(false);
        }
        self.is_positional = true;
        *(if self.kind == Kind::Return { &mut self.ret } else { &mut self.arg }) =
            fields.value(&["value"])?;
        Ok(true)
    }

    fn read_operation(&mut self, fields: &mut Fields<'a, '_>) -> ParseResult<()> {
        // An event has one time, so a field such as the `end` of a range is not the other.
        let call = if self.kind == Kind::Return { fields.take(&["call"]) } else { fields.time(Field::Call) };
        let end = if self.kind == Kind::Call { fields.take(&["return"]) } else { fields.time(Field::Return) };
        self.outcome = fields.outcome()?;
        self.arg = fields.value(&["arg", "argument", "args", "input"])?;
        self.ret = fields.value(&["ret", "result", "output"])?;
        // As for a built-in model, `value` is the argument of an operation that takes one. It also remains a field.
        if let Some((_, json)) =
            fields.members.iter().find(|(name, _)| name == "value" && self.arg == Value::Null)
            && self.kind != Kind::Return
            && fields.names.field("arg").is_none()
            && Verb::from_alias(&self.f).is_some_and(|verb| verb.argument_shape() == ArgumentShape::Value)
        {
            self.arg = json.clone().value()?;
        }
        let is_blank =
            self.client.is_empty() && self.f.is_empty() && self.arg == Value::Null && self.ret == Value::Null;
        if is_blank && self.kind == Kind::Complete && call.is_none() && end.is_none() {
            self.kind = Kind::Remark;
            return Ok(());
        }
        let missing =
            |name| RawError::expected(self.at, format!("a field `{name}`")).found("an object without one");
        if self.kind != Kind::Call
            && end.is_none()
            && self.outcome.is_none_or(|outcome| outcome == ReportedOutcome::Ok)
        {
            return Err(missing("return").note("write `\"return\":null` if the outcome is unknown"));
        }
        self.time_fields = [call, end].map(|time| time.filter(|json| json.peek() != Some(b'n')));
        if self.kind != Kind::Return && self.time_fields[0].is_none() {
            return Err(missing("call"));
        }
        if self.kind == Kind::Call && (self.time_fields[1].is_some() || self.outcome.is_some()) {
            self.kind = Kind::Complete;
        }
        Ok(())
    }

    /// Returns whether the client is missing, or is one of Porcupine's, which are often all 0.
    fn may_overlap(&self) -> bool {
        self.client.is_empty() || self.f.is_empty()
    }

    /// Adds a return event to its call.
    fn complete(&mut self, event: Self) -> ParseResult<()> {
        let differs = |new: &str, old: &str| !new.is_empty() && new != old;
        if differs(&event.f, &self.f) || differs(&event.key, &self.key) {
            return Err(RawError::expected(event.at, "a return that matches its call")
                .note_line("the call is", self.at));
        }
        for (name, value) in event.fields {
            let old = self.fields.entry(name.clone()).or_default();
            if *old == Value::Null {
                *old = value;
            } else if *old != value && value != Value::Null && !is_metadata(&name) {
                let expected = format!("the same {} in a call and its return", quoted(&name));
                return Err(RawError::expected(event.at, expected).note("rename one of the two fields"));
            }
        }
        (self.ret, self.outcome, self.times[1]) = (event.ret, event.outcome, event.times[1]);
        if !event.node.is_empty() {
            self.node = event.node;
        }
        Ok(())
    }

    fn push(&self, model: RawModel, parsed: &mut Parsed) {
        let fields: Vec<Value> =
            self.fields.iter().flat_map(|(name, value)| [name.as_str().into(), value.clone()]).collect();
        let shown = self.fields.iter().filter(|(name, value)| {
            !is_metadata(name) && **value != Value::Null && (*name != "value" || **value != self.arg)
        });
        let arg = (self.arg != Value::Null).then(|| self.arg.to_string());
        let arguments: Vec<String> =
            arg.into_iter().chain(shown.map(|(name, value)| format!("{name}={value}"))).collect();
        let label = format!("{}({})", self.f, arguments.join(", "));
        let f = if model == RawModel::Watch { watch::standard_name(&self.f) } else { &self.f };
        let [client, key] = &self.recorded;
        let raw = RawOperation { model, f, client, key, arg: &self.arg, ret: &self.ret, fields: &fields };
        let has_error = self
            .fields
            .get("error")
            .is_some_and(|error| matches!(error, Value::Text(text) if !text.is_empty()));
        let outcome = match (self.outcome, self.times[1]) {
            // For a custom model, an error may be a result.
            (None, _) if has_error && model == RawModel::Watch => Outcome::Unknown,
            (Some(ReportedOutcome::Ok), _) | (None, Some(_)) => succeeded(&self.ret.to_string()),
            (Some(ReportedOutcome::Fail), _) => Outcome::Failed,
            _ => Outcome::Unknown,
        };
        let history = &mut parsed.history;
        if !self.node.is_empty() {
            parsed.servers.set(OperationId::from_index(history.records.len()), &self.node);
        }
        history.records.push(Record {
            client: ClientId(history.clients.intern(&self.client)),
            key: Key(history.keys.intern(&self.key)),
            operation: raw.pack(&label, matches!(f, "read" | "get" | "watch" | "watch-next")),
            call: Timestamp(self.times[0].expect("an operation has a call time")),
            end: self.times[1].map(Timestamp),
            outcome,
        });
    }
}

/// Parses the timestamps, and returns their unit and scale. Events of Jepsen and Porcupine are instead sorted and numbered.
fn assign_times(lines: &mut [Line<'_>]) -> ParseResult<(TimeUnit, i64)> {
    let mut format = TimeFormat::default();
    // The first pass settles the scale, which depends on whether any timestamp has a fraction.
    for _ in 0..2 {
        for line in &mut *lines {
            let fields =
                if line.is_positional { [line.position.clone(), None] } else { line.time_fields.clone() };
            for (time, field) in line.times.iter_mut().zip(fields) {
                *time = field
                    .map(|mut json| format.read(&mut json, "a number or an RFC 3339 date"))
                    .transpose()?;
            }
        }
    }
    if !lines.iter().any(|line| line.is_positional) {
        let is_in_nanoseconds = format.scale() == 1 && lines.iter().any(|line| line.is_in_nanoseconds);
        return Ok((
            if is_in_nanoseconds { TimeUnit::Nanoseconds } else { TimeUnit::Unstated },
            format.scale(),
        ));
    }
    if let Some(line) = lines.iter().find(|line| !line.is_positional && line.kind != Kind::Remark) {
        return Err(RawError::expected(line.at, "an event with a `type`, like the others"));
    }
    if lines.iter().all(|line| line.times[0].is_some() || line.kind == Kind::Remark) {
        anachron_sorted::by_cached_key(lines, |line| line.times[0]);
    }
    for (line, index) in lines.iter_mut().zip(0..) {
        line.times = [Some(index), (line.kind == Kind::Return).then_some(index)];
    }
    Ok((TimeUnit::EventIndex, 1))
}

/// Joins calls and returns into operations, and moves the faults to `parsed`.
fn pair<'a>(lines: Vec<Line<'a>>, parsed: &mut Parsed) -> ParseResult<Vec<Line<'a>>> {
    let (mut operations, mut pending, mut remarks) = (Vec::<Line<'a>>::new(), BTreeMap::new(), 0);
    for line in lines {
        match line.kind {
            Kind::Remark => remarks += 1,
            Kind::Fault => {
                let at =
                    line.times[0].ok_or_else(|| RawError::expected(line.at, "a fault with a field `at`"))?;
                parsed.faults.push(FaultEvent { at: Timestamp(at), name: line.f, value: line.arg });
            }
            Kind::Complete => operations.push(line),
            Kind::Call => {
                if let Some(earlier) = pending.insert(line.client.clone(), operations.len()) {
                    return Err(overlap(line.at, operations[earlier].at));
                }
                operations.push(line);
            }
            Kind::Return => {
                let call = pending.remove(&line.client);
                let call = call.ok_or_else(|| json_lines::unmatched_return_error(line.at, &line.client))?;
                operations[call].complete(line)?;
            }
        }
    }
    anachron_sorted::by_key(&mut parsed.faults, |fault| fault.at);
    parsed.notes.extend((remarks > 0).then_some(Note::Remarks(remarks)));
    Ok(operations)
}
