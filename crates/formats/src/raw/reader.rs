//! Reads a history without interpreting its operations.
//!
//! Only the client, the key, the times and the outcome of an operation have a meaning here. An object is a complete
//! operation, as in the native format and Porcupine's, or an event of the native format, Jepsen or Porcupine.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::{History, Malformed, Record, TimeUnit, Timestamp};
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Data, Node, Row};
use anachron_syntax::timestamp::TimeFormat;
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Value};

use super::object::is_metadata;
use super::{RawModel, RawOperation, name_of, succeeded};
use crate::aliases::{
    OutcomeHint, declared_outcome_name, normalize_name, parse_outcome_hint, parse_outcome_word, ranks,
};
use crate::ignored::{Ledger, Usage};
use crate::json_fields::{Field, ReportedOutcome};
use crate::json_operation::unknown_outcome_error;
use crate::naming::{Convention, Form, Inferred};
use crate::pairer::{Caller, Pairer, UNPAIRED};
use crate::source::Source;
use crate::verb::{ArgumentShape, Verb};
use crate::{FaultEvent, Naming, Note, Parsed, ReadOptions, Reading, json_lines, watch};

/// Reads raw operations if the options ask for them or the history has watches. Otherwise returns the result of
/// `interpret`, which reads the operations of the built-in models.
pub(crate) fn parse_or(
    source: Source<'_>,
    texts: &[(usize, &str)],
    options: &ReadOptions,
    interpret: impl FnOnce() -> ParseResult<Reading>,
) -> ParseResult<Reading> {
    let source = Source { is_plain: true, has_porcupine_events: false, ..source };
    let mut has_watch = false;
    if options.raw {
        return parse(source, &options.names, RawModel::Custom, &mut has_watch);
    }
    // Raw operations take much more memory, which the reader of an entire file estimates first.
    if source.rest.is_some() {
        return interpret();
    }
    interpret().or_else(|error| {
        let names = source.mapping.unwrap_or(&options.names);
        let parsed = (texts.iter().any(|(_, text)| super::mentions_watch(text)) || names.names_watches())
            .then(|| parse(source, &options.names, RawModel::Watch, &mut has_watch));
        parsed.filter(|_| has_watch).unwrap_or(Err(error))
    })
}

fn parse(source: Source<'_>, names: &Naming, model: RawModel, has_watch: &mut bool) -> ParseResult<Reading> {
    let mut inferred = Inferred::default();
    let mut lines = Vec::new();
    let notes = source.for_each(&mut |row| {
        let mut members: Vec<&Node<'_>> = row.members.iter().collect();
        anachron_sorted::by(&mut members, |left, right| left.name.cmp(&right.name));
        if let Some(pair) = members.windows(2).find(|pair| pair[0].name == pair[1].name) {
            return Err(row.duplicate(pair[1]));
        }
        let line = Line::read(&mut Fields { row, members, names, inferred: &mut inferred })?;
        *has_watch |= line.f == "watch";
        if line.is_positional && source.is_split() {
            return Err(RawError::expected(
                row.at,
                "`call` and `return` times, which this model needs to merge files or arrays",
            )
            .found("an event"));
        }
        lines.push(line);
        Ok(())
    })?;
    let (time_unit, time_scale) = assign_times(&mut lines)?;
    let mut parsed = Reading::new(History { time_unit, ..History::default() }, notes, None).parsed;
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
            parsed.facts.has_invented_clients = true;
        }
        Err(Malformed::OverlapWithinClient(earlier, later)) => {
            return Err(
                Caller::Client(&operations[later.index()].client).overlap(offset(later), offset(earlier))
            );
        }
        Err(Malformed::EndsBeforeCall(id) | Malformed::OkWithoutReturn(id)) => {
            return Err(RawError::expected(offset(id), "a return time no earlier than the call time"));
        }
    }
    if model == RawModel::Watch {
        watch::validate(&parsed.history, names).map_err(|(id, error)| error.map_offsets(|_| offset(id)))?;
        parsed.notes.extend(skipped_metadata(&operations).note(std::iter::empty(), names));
    }
    Ok(Reading { inferred, ..parsed.into() })
}

/// Returns the fields that the `watch` model skips, in operations and in the events that they return.
fn skipped_metadata(operations: &[Line]) -> Ledger {
    let mut names = BTreeSet::new();
    for operation in operations {
        let events = if let (Value::List(events), true) = (&operation.ret, operation.f.starts_with("watch")) {
            &**events
        } else {
            &[]
        };
        let nested: Vec<_> = events.iter().filter_map(crate::members).flatten().collect();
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

/// The fields of an object that have not been given a role.
struct Fields<'a, 'i> {
    inferred: &'i mut Inferred,
    row: &'a Row<'a>,
    members: Vec<&'a Node<'a>>,
    names: &'a Naming,
}

impl<'a> Fields<'a, '_> {
    fn take_if(&mut self, accept: impl Fn(&str, &Node<'_>) -> bool) -> Option<&'a Node<'a>> {
        let index = self.members.iter().position(|node| accept(&node.name, node))?;
        Some(self.members.remove(index))
    }

    /// Removes the field that the user mapped to one of `aliases`, or else the first of them that is present.
    fn take(&mut self, aliases: &[&'static str]) -> Option<&'a Node<'a>> {
        if let Some(path) = aliases.iter().find_map(|alias| self.names.field(alias)) {
            return self.take_if(|name, _| name == path).or(self.row.get(path));
        }
        aliases.iter().find_map(|alias| self.infer(aliases[0], |name| name.eq_ignore_ascii_case(alias)))
    }

    /// Removes the first field whose name may stand for `standard`.
    fn infer(&mut self, standard: &'static str, accept: impl Fn(&str) -> bool) -> Option<&'a Node<'a>> {
        let node = self.members.remove(self.members.iter().position(|node| accept(&node.name))?);
        if node.name != standard {
            self.inferred.add(None, Form::Field(standard), &node.name);
        }
        Some(node)
    }

    fn value(&mut self, aliases: &[&'static str]) -> ParseResult<Value> {
        self.take(aliases).map_or(Ok(Value::Null), Node::value)
    }

    fn name(&mut self, aliases: &[&'static str]) -> ParseResult<String> {
        self.value(aliases).map(|value| name_of(&value))
    }

    fn time(&mut self, field: Field) -> Option<&'a Node<'a>> {
        let is_alias = |name: &str| ranks(name).is_some_and(|ranks| ranks[field as usize].is_some());
        self.take(&[field.name()]).or_else(|| self.infer(field.name(), is_alias))
    }

    /// Removes the outcome. A field such as `status` is left to the model unless it names one.
    fn outcome(&mut self, result: &Value) -> ParseResult<Option<ReportedOutcome>> {
        let names = self.names;
        let parse = |node: &Node<'_>| {
            let outcome = parse_outcome_word(names.outcome(&name_of(&node.value().ok()?)))?;
            matches!(outcome, ReportedOutcome::Ok | ReportedOutcome::Fail | ReportedOutcome::Unknown)
                .then_some(outcome)
        };
        if let Some(node) = self.take(&["outcome"]).filter(|node| !node.is_null()) {
            let hint = || parse_outcome_hint(declared_outcome_name(names.outcome_path()), node, |_| None);
            return match parse(node).map_or_else(hint, OutcomeHint::Outcome) {
                OutcomeHint::Outcome(outcome @ (ReportedOutcome::Ok | ReportedOutcome::Fail)) => {
                    Ok(Some(outcome))
                }
                OutcomeHint::Outcome(
                    ReportedOutcome::Unknown | ReportedOutcome::NotOk | ReportedOutcome::Error,
                ) => Ok(Some(ReportedOutcome::Unknown)),
                OutcomeHint::Empty | OutcomeHint::Known => Ok(None),
                _ if let Some(outcome) = self.inferred.other_outcome(names, &node.word()) => {
                    if outcome != ReportedOutcome::Ok {
                        // Only the model knows which operations are updates.
                        self.inferred.discard(&node.word(), (*result != Value::Integer(0)).then_some(result));
                    }
                    Ok(Some(outcome))
                }
                _ => Err(unknown_outcome_error(node.at, &name_of(&node.value().unwrap_or_default()))),
            };
        }
        let is_free = names.field("outcome").is_none();
        Ok(self.take_if(|name, node| is_free && name == "status" && parse(node).is_some()).and_then(parse))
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
struct Line {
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
    /// The call time and the return time, before [`assign_times`] has parsed them, with their offsets. An event that is
    /// ordered by its position has its `index` or else its `time`, if any.
    time_fields: [Option<(usize, Value)>; 2],
    times: [Option<i64>; 2],
    is_positional: bool,
    is_porcupine_event: bool,
    is_in_nanoseconds: bool,
}

impl Line {
    fn read(fields: &mut Fields<'_, '_>) -> ParseResult<Self> {
        let names = fields.names;
        fields.members.retain(|node| !names.ignores(&node.name) || names.is_standard_field(&node.name));
        if fields.row.members.first().is_some_and(|first| {
            first.name == "v" && first.source == "1" && first.at == fields.row.at + r#"{"v":"#.len()
        }) {
            fields.take(&["v"]);
        }
        let recorded =
            [fields.value(&["client", "clientid", "client_id", "process"])?, fields.value(&["key"])?];
        let mut line = Self {
            at: fields.row.at,
            client: name_of(&recorded[0]),
            key: name_of(&recorded[1]),
            recorded,
            f: names.operation(&fields.name(&["f", "op", "operation"])?).to_owned(),
            node: fields.name(&["node"])?,
            is_in_nanoseconds: fields.name(&["time_unit"])? == "ns",
            ..Self::default()
        };
        let event = fields.take_if(|name, node| {
            name == names.field("event").unwrap_or("event")
                && matches!(node.text(), Some("call" | "return" | "fault"))
        });
        line.kind = match event.and_then(Node::text) {
            Some("call") => Kind::Call,
            Some("return") => Kind::Return,
            Some(_) => Kind::Fault,
            None => Kind::Complete,
        };
        if line.kind == Kind::Fault {
            (line.f, line.arg) = (fields.name(&["name"])?, fields.value(&["value"])?);
            line.time_fields[0] = keep(fields.take(&["at"]));
        } else if line.kind != Kind::Complete || !line.read_event(fields)? {
            line.read_operation(fields)?;
        }
        if let Some(owner) = fields.row.owner
            && line.client.is_empty()
        {
            owner.clone_into(&mut line.client);
            line.recorded[0] = owner.into();
        }
        for node in &fields.members {
            line.fields.insert(node.name.to_string(), node.value()?);
        }
        Ok(line)
    }

    /// Reads an event of Jepsen or Porcupine. Returns `false` if the object is neither.
    fn read_event(&mut self, fields: &mut Fields<'_, '_>) -> ParseResult<bool> {
        let names = fields.names;
        if fields.members.iter().any(|node| normalize_name(&node.name) == "call") {
            return Ok(false);
        }
        let event_type = |node: &Node<'_>| match names.outcome(node.text()?) {
            "invoke" => Some((Kind::Call, None)),
            "ok" => Some((Kind::Return, Some(ReportedOutcome::Ok))),
            "fail" => Some((Kind::Return, Some(ReportedOutcome::Fail))),
            "info" => Some((Kind::Return, Some(ReportedOutcome::Unknown))),
            _ => None,
        };
        let type_field = names.field("type").unwrap_or("type");
        let jepsen = fields.take_if(|name, node| name == type_field && event_type(node).is_some());
        if let Some((kind, outcome)) = jepsen.and_then(event_type) {
            (self.kind, self.outcome) = (if self.client == "nemesis" { Kind::Fault } else { kind }, outcome);
            let (index, time) = (fields.take(&["index"]), fields.take(&["time"]));
            if names.declares(Convention::TimeOrder) {
                self.time_fields[0] = keep(time);
            } else if !names.declares(Convention::FileOrder) {
                self.time_fields[0] = keep(index.or(time));
            }
        } else if let Some(kind) = fields.take_if(|name, node| name == "Kind" && node.flag().is_some()) {
            self.kind = if kind.flag() == Some(true) { Kind::Return } else { Kind::Call };
            (self.client, self.is_porcupine_event) = (fields.name(&["id"])?, true);
        } else {
            return Ok(false);
        }
        self.is_positional = true;
        *(if self.kind == Kind::Return { &mut self.ret } else { &mut self.arg }) =
            fields.value(&["value"])?;
        Ok(true)
    }

    fn read_operation(&mut self, fields: &mut Fields<'_, '_>) -> ParseResult<()> {
        // An event has one time, so a field such as the `end` of a range is not the other.
        let call = if self.kind == Kind::Return { fields.take(&["call"]) } else { fields.time(Field::Call) };
        let end = if self.kind == Kind::Call { fields.take(&["return"]) } else { fields.time(Field::Return) };
        self.arg = fields.value(&["arg", "argument", "args", "input"])?;
        self.ret = fields.value(&["ret", "result", "output"])?;
        self.outcome = fields.outcome(&self.ret)?;
        // As for a built-in model, `value` is the argument of an operation that takes one. It also remains a field.
        if let Some(node) = fields.members.iter().find(|node| node.name == "value" && self.arg == Value::Null)
            && self.kind != Kind::Return
            && fields.names.field("arg").is_none()
            && Verb::from_alias(&self.f).is_some_and(|verb| verb.argument_shape() == ArgumentShape::Value)
        {
            self.arg = node.value()?;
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
        self.time_fields = [keep(call), keep(end)];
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
        let shown = self.fields.iter().filter(|(name, value)| {
            !is_metadata(name) && **value != Value::Null && (*name != "value" || **value != self.arg)
        });
        let arg = (self.arg != Value::Null).then(|| self.arg.to_string());
        let arguments: Vec<String> =
            arg.into_iter().chain(shown.map(|(name, value)| format!("{name}={value}"))).collect();
        let label = format!("{}({})", self.f, arguments.join(", "));
        let f = if model == RawModel::Watch { watch::standard_name(&self.f) } else { &self.f };
        let [client, key] = self.recorded.clone();
        let raw = RawOperation {
            model,
            f: f.into(),
            client,
            key,
            arg: self.arg.clone(),
            ret: self.ret.clone(),
            fields: self.fields.iter().map(|(name, value)| (name.as_str().into(), value.clone())).collect(),
            label: label.into(),
            is_read: matches!(f, "read" | "get" | "watch" | "watch-next"),
        };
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
            operation: Operation::Raw(raw.into()),
            call: Timestamp(self.times[0].expect("an operation has a call time")),
            end: self.times[1].map(Timestamp),
            outcome,
        });
    }
}

/// Copies a time out of its record, at its full precision.
fn keep(time: Option<&Node<'_>>) -> Option<(usize, Value)> {
    let node = time.filter(|node| !node.is_null())?;
    Some((
        node.at,
        if let Data::Integer(time) = node.data { time.into() } else { Value::from(&*node.word()) },
    ))
}

/// Parses the timestamps, and returns their unit and scale. Events of Jepsen and Porcupine are instead sorted and numbered.
fn assign_times(lines: &mut [Line]) -> ParseResult<(TimeUnit, i64)> {
    let mut format = TimeFormat::default();
    // The first pass settles the scale, which depends on whether any timestamp has a fraction.
    for _ in 0..2 {
        for line in &mut *lines {
            for (time, field) in line.times.iter_mut().zip(&line.time_fields) {
                *time = field
                    .as_ref()
                    .map(|(at, value)| {
                        format.read(&Node::from_value(*at, value), "a number or an RFC 3339 date")
                    })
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
fn pair(lines: Vec<Line>, parsed: &mut Parsed) -> ParseResult<Vec<Line>> {
    let (mut operations, mut pending, mut remarks) = (Vec::<Line>::new(), Pairer::default(), 0);
    let mut unpaired = 0;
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
                pending.call(Caller::Client(&line.client), line.at, operations.len())?;
                operations.push(line);
            }
            Kind::Return => match pending.complete(Caller::Client(&line.client), line.at) {
                Err(_) if line.is_positional && line.outcome == Some(ReportedOutcome::Unknown) => {
                    unpaired += 1;
                }
                call => operations[call?].complete(line)?,
            },
        }
    }
    parsed.notes.extend((unpaired > 0).then_some(Note::LeftOut { count: unpaired, what: UNPAIRED }));
    parsed.notes.extend((remarks > 0).then_some(Note::Remarks(remarks)));
    Ok(operations)
}
