//! Parses an operation, a call, a return or a fault from a record, for files and streams.
//!
//! For example, `{"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":120,"return":180}` is a complete
//! operation. See [`json_lines`](super::json_lines) for the fields.

use std::borrow::Cow;

use anachron_history::Timestamp;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Node, Row};
use anachron_syntax::timestamp::{TimeFormat, is_never};
use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

use super::conditions::Condition;
use super::details::{Role, is_zero_value, word};
use super::dialect::{Dialect, Timing};
use super::guesses::Look;
use super::guesses::times::may_name_duration;
use super::json_argument::parse_operation;
use super::json_fields::{Field, Fields, ReportedOutcome};
use super::keys::key_name;
use super::naming::{Form, advise, candidates, names_option, option, quote_path, quote_value};
use super::nemesis::FaultEvent;
use super::operands;
use super::pairer::{Caller, Pairer};
use super::response::Reported;
use super::verb::{ArgumentShape, ResultShape, Verb};

/// A parsed line.
pub(super) enum Line<'a> {
    /// An operation, without a response if its return is on a later line.
    Operation { client: Cow<'a, str>, invocation: Invocation<'a>, response: Option<Response<'a>> },
    /// The return of the pending operation that was read with this `mark`.
    Return { mark: usize, invocation: Invocation<'a>, response: Response<'a> },
    /// An injected fault.
    Fault(FaultEvent),
    /// A line that is not an operation, such as a marker for a test phase. Holds the error to report if the
    /// file has no operations.
    Annotation(RawError),
}

/// An operation and its call time.
#[derive(Debug)]
pub(super) struct Invocation<'a> {
    pub(super) key: Cow<'a, str>,
    pub(super) verb: Verb,
    pub(super) operation: Operation,
    pub(super) call: i64,
    pub(super) call_offset: usize,
}

/// What the return of an operation says.
pub(super) struct Response<'a> {
    pub(super) end: Option<i64>,
    pub(super) outcome: Outcome,
    /// The version that a read returned, if it is a separate field.
    pub(super) version: Option<i64>,
    pub(super) server: Option<&'a Node<'a>>,
}

/// The pending calls, each with its mark.
pub(super) type Calls = Pairer<(usize, Invocation<'static>)>;

/// The fields of a return, which can be parsed only once the operation is known.
struct Completion<'f, 'r> {
    row: &'r Row<'r>,
    fields: &'f Fields<'r>,
}

/// Parses a record. If it is a call, its return will have the same `mark`. If it changes the scale of the dialect's times, it must be
/// parsed again.
#[inline]
pub(super) fn parse_line<'r>(
    row: &'r Row<'r>,
    mark: usize,
    dialect: &mut Dialect,
    calls: &mut Calls,
) -> ParseResult<Line<'r>> {
    let mut fields = Fields::default();
    fields.locate(row, dialect)?;
    parse_fields(row, &fields, mark, dialect, calls)
}

/// Like [`parse_line`], for a record whose fields have been located.
pub(super) fn parse_fields<'r>(
    row: &'r Row<'r>,
    fields: &Fields<'r>,
    mark: usize,
    dialect: &mut Dialect,
    calls: &mut Calls,
) -> ParseResult<Line<'r>> {
    if fields.is_fault {
        return parse_fault(row, dialect).map(Line::Fault);
    }
    let event = fields.at(Field::Event).and_then(Node::text);
    let is_event = |name: &str| event.is_some_and(|event| event.eq_ignore_ascii_case(name));
    let is_missing = |field| fields.at(field).is_none();
    let is_call = is_event("call") && is_missing(Field::Return);
    let is_return = is_event("return") && is_missing(Field::Call);
    let client = match fields.at(Field::Client) {
        Some(node) => node.identifier("a client")?,
        // Porcupine does not require client IDs.
        None if fields.has_nested_input => row.owner.unwrap_or_default().into(),
        None if [Field::F, Field::Call, Field::Return].into_iter().all(is_missing) => {
            return Ok(Line::Annotation(row.missing("client", "")));
        }
        None if row.owner.is_none() && (is_call || is_return) => return Err(row.missing("client", "")),
        None => row.owner.unwrap_or_default().into(),
    };
    if !fields.has_nested_input && !is_event("return") {
        let has_client = fields.at(Field::Client).is_some() || row.owner.is_some();
        if *dialect.has_clients.get_or_insert(has_client) != has_client {
            let offset = fields.at(Field::Client).map_or(row.end, |node| node.at);
            let name =
                fields.at(Field::Client).map(|node| &*node.name).or(dialect.inferred.path_of("client"));
            let expected = if has_client {
                "no client, because earlier operations have none"
            } else {
                "a field `client`, because earlier operations have one"
            };
            let rule = names_option(&format!("client={} or 0", quote_path(name.unwrap_or("client"))));
            return Err(
                RawError::expected(offset, expected).note(format!("if the client 0 is omitted, pass {rule}"))
            );
        }
    }
    if !fields.remaining.is_empty() {
        dialect.collect_details(fields)?;
    }
    let completion = Completion { row, fields };
    if is_return {
        let (mark, invocation) = calls.complete(Caller::Client(&client), row.at)?;
        let response = completion.read(&invocation, dialect)?;
        return Ok(Line::Return { mark, invocation, response });
    }
    let key = fields
        .at(Field::Key)
        .filter(|node| !node.is_null())
        .map_or(Ok("".into()), |node| node.identifier("a key"))?;
    let unknown = |error| candidates::for_operation(error, row, dialect.naming(), false);
    let name = fields.at(Field::F).ok_or_else(|| unknown(row.missing("f", "")))?;
    let verb = dialect
        .read_verb(name)?
        .ok_or_else(|| unknown(Verb::unknown_name_error(name.at, "FIELD is NAME")))?;
    if let Some(word) =
        name.text().filter(|word| *word != verb.name() && dialect.naming().operation(word) == *word)
    {
        dialect.inferred.add(None, Form::Operation(verb), word);
    }
    let verb = verb.refine(fields);
    let verb = refine_key_operation(verb, &key, fields, dialect)?;
    dialect.has_versions |= verb == Verb::WriteIfVersion;
    if let Some(arg) = fields.at(Field::Arg).filter(|arg| !arg.is_null()) {
        dialect.stores_empty_maps |= arg.is_map() && arg.children().is_empty();
        if verb.argument_shape() == ArgumentShape::Ignored {
            dialect.check_lost_argument(verb, fields, arg, None)?;
        } else if arg.is_container() && verb.argument_shape() == ArgumentShape::Value {
            dialect.has_compound_arguments |= !matches!(verb, Verb::Send | Verb::CommitOffsets);
        }
    }
    let operation = parse_operation(row, verb, fields, dialect)?;
    let (call, call_offset) = match call_time(row, fields, event.is_some(), dialect)? {
        Some(node) => {
            let time = dialect.time_format.read(node, "a number or an RFC 3339 date as the call time");
            (time.inspect_err(|_| dialect.has_time_overflow = node.is_number())?, node.at)
        }
        None => (0, row.at),
    };
    if is_call && is_missing(Field::Outcome) {
        dialect.screen(verb, &operation, &mut Outcome::Unknown)?;
        let pending =
            Invocation { key: key.to_string().into(), verb, operation: operation.clone(), call, call_offset };
        calls.call(Caller::Client(&client), call_offset, (mark, pending))?;
        return Ok(Line::Operation {
            client,
            invocation: Invocation { key, verb, operation, call, call_offset },
            response: None,
        });
    }
    let invocation = Invocation { key, verb, operation, call, call_offset };
    let response = Some(completion.read(&invocation, dialect)?);
    Ok(Line::Operation { client, invocation, response })
}

/// Recognizes a map's `remove` and `contains`, which take only a key, and a delete that also takes a value.
#[inline]
fn refine_key_operation(
    verb: Verb,
    key: &str,
    fields: &Fields<'_>,
    dialect: &mut Dialect,
) -> ParseResult<Verb> {
    Ok(match (verb, fields.at(Field::Arg)) {
        (Verb::Remove, None) if !key.is_empty() => Verb::Delete,
        (Verb::Contains, None) if !key.is_empty() => Verb::Exists,
        (Verb::Delete, Some(node)) => {
            let (value, naming) = (node.value()?, dialect.naming());
            let path = naming.field("arg").unwrap_or("arg").to_owned();
            if !is_zero_value(&value) && key_name(&value) != key && !naming.ignores(&path) {
                let role = naming.role(&path).unwrap_or(Role::Unsupported(Condition::Value));
                dialect.details.push(&path, role, value, node.at);
            }
            verb
        }
        _ => verb,
    })
}

/// Returns the call time, or `None` if the history has no timestamps.
#[inline]
fn call_time<'r>(
    row: &Row<'_>,
    fields: &Fields<'r>,
    is_event: bool,
    dialect: &mut Dialect,
) -> ParseResult<Option<&'r Node<'r>>> {
    match (fields.at(Field::Call), dialect.timing) {
        (Some(node), Timing::Clockless) => {
            Err(RawError::expected(node.at, "timestamps on every operation or on none")
                .note("earlier operations have no timestamps"))
        }
        (Some(node), _) => {
            dialect.timing = Timing::Required;
            Ok(Some(node))
        }
        (None, Timing::Undetermined | Timing::Clockless)
            if !is_event && fields.at(Field::Return).is_none() && fields.invalid_times == [None; 2] =>
        {
            if std::mem::replace(&mut dialect.timing, Timing::Clockless) == Timing::Undetermined {
                dialect.time_advice = candidates::for_times(row, fields);
            }
            Ok(None)
        }
        (None, _) => Err(fields.invalid_times[0]
            .map_or_else(|| missing_time_error(row, fields, "call"), |at| invalid_time_error(at, "call"))),
    }
}

#[cold]
pub(super) fn unknown_outcome_error(at: usize, word: &str) -> RawError {
    let word = quote_value(if word.len() <= 64 { word } else { "WORD" });
    let [fail, unknown, ok] =
        ["fail", "unknown", "ok"].map(|outcome| names_option(&format!("{outcome}={word}")));
    RawError::expected(at, "an outcome (`ok`, `fail` or `unknown`)").note(format!(
        "pass {fail} if the operation certainly had no effect, {unknown} if it may have had one, or {ok} if it succeeded"
    ))
}

#[cold]
fn unset_time_hint(node: &Node<'_>) -> String {
    format!("if 0 means that the operation did not return, pass {}", option("zero-is-unset", &node.name))
}

/// Returns whether any text of a record is `error`, or says that a key was not found.
fn mentions_error(row: &Row<'_>, verb: Verb, dialect: &Dialect) -> bool {
    let mut words = row.members.iter().filter_map(Node::text);
    words.any(|word| word.eq_ignore_ascii_case("error") || dialect.is_not_found(word, verb))
}

#[cold]
fn missing_time_error(row: &Row<'_>, fields: &Fields<'_>, field: &str) -> RawError {
    match (row.missing(field, ""), candidates::for_times(row, fields)) {
        (error, Some(advice)) => error.note(advice),
        (error, None) if field == "return" => error.note("write `\"return\":null` if the outcome is unknown"),
        (error, None) => error,
    }
}

#[cold]
fn invalid_time_error(at: usize, field: &str) -> RawError {
    RawError::expected(at, format!("a number or an RFC 3339 date as the {field} time"))
}

/// Parses a fault such as `{"event":"fault","name":"start-pause n1","at":5}`.
#[cold]
fn parse_fault(row: &Row<'_>, dialect: &mut Dialect) -> ParseResult<FaultEvent> {
    let field = |name| row.get(name).ok_or_else(|| row.missing(name, ""));
    let at = Timestamp(dialect.time_format.read(field("at")?, "a fault time")?);
    let name = field("name")?;
    let name = name.text().ok_or_else(|| RawError::expected(name.at, "a fault name"))?.to_owned();
    Ok(FaultEvent { at, name, value: row.get("value").map_or(Ok(Value::Null), Node::value)? })
}

impl<'r> Completion<'_, 'r> {
    /// Parses the response to an invocation.
    #[inline]
    fn read(&self, invocation: &Invocation<'_>, dialect: &mut Dialect) -> ParseResult<Response<'r>> {
        let Self { row, fields } = self;
        let Invocation { ref key, verb, ref operation, call, .. } = *invocation;
        let stated = self.stated_outcome(dialect)?;
        let returned = self.return_time(verb, call, stated, dialect)?;
        let mut reported = Reported::new(fields, stated);
        if returned.is_some()
            && (fields.flag.is_some() || fields.is_response_empty || dialect.has_inferred_result())
        {
            reported.revise(verb, fields, dialect);
        }
        let is_inferred =
            fields.at(Field::Outcome).is_none() && (!dialect.aliases.is_empty() || dialect.has_naming());
        if returned.is_some() && is_inferred && dialect.is_unanswered(verb, fields) {
            reported.stated = Some(ReportedOutcome::Error);
        }

        let stated = reported.stated;
        let mut outcome = self.outcome(verb, operation, reported, returned, dialect)?;
        let has_error = outcome == Outcome::Unknown || outcome == Outcome::Failed && verb.is_lookup();
        if has_error && dialect.observe_errors(row, key, verb, returned.is_some()) {
            outcome = Outcome::Ok(Reply::Value(Value::Null));
            // The fields that describe the error would contradict that success.
            dialect.details.fields.clear();
            dialect.details.unfamiliar.clear();
        }
        if !matches!(outcome, Outcome::Ok(_))
            && let Some(word) = fields.at(Field::Outcome)
        {
            let result = fields.at(Field::Ret).and_then(|ret| ret.value().ok()).unwrap_or_default();
            dialect
                .inferred
                .discard(&word.word(), (verb.result_shape() != ResultShape::Ack).then_some(&result));
        }
        if matches!(stated, Some(ReportedOutcome::NotOk | ReportedOutcome::Mismatch))
            && verb.takes_conditions()
        {
            dialect.details.push("outcome", Role::Rejected, Value::Null, self.row.at);
        }
        add_write_results(
            operation,
            &outcome,
            fields.at(Field::Ret).map_or(row.end, |node| node.at),
            dialect,
        );
        dialect.screen(verb, operation, &mut outcome)?;
        let version = if verb == Verb::Read { fields.versions[1].and_then(Node::integer) } else { None };
        Ok(Response { end: returned, outcome, version, server: fields.server })
    }

    /// Returns the return time, unless no response came.  
    #[inline]
    fn return_time(
        &self,
        verb: Verb,
        call: i64,
        stated: Option<ReportedOutcome>,
        dialect: &mut Dialect,
    ) -> ParseResult<Option<i64>> {
        let Self { row, fields } = self;
        Ok(match fields.at(Field::Return) {
            Some(node) if node.is_null() => None,
            Some(node) => {
                // The native format has `null` for an operation without a response.
                let is_native = node.name == "return" && dialect.aliases.is_empty();
                // A result shows that a response came, and would be lost if the operation counted as a timeout.
                let is_answered =
                    || stated.is_none_or(|outcome| outcome == ReportedOutcome::Ok) && fields.has_result();
                let time = match dialect
                    .time_format
                    .read(node, "a number, an RFC 3339 date or `null` as the return time")
                {
                    Err(_) if (!is_native || dialect.has_naming()) && is_never(node) && !is_answered() => {
                        return Ok(None);
                    }
                    time => time.inspect_err(|_| dialect.has_time_overflow = node.is_number())?,
                };
                // A program may leave the return time of an operation without a response at 0 or -1.
                let is_unset = time <= 0 && time < call && !is_native;
                let is_unsuccessful =
                    || stated.map_or_else(|| !fields.has_result(), |outcome| outcome != ReportedOutcome::Ok);
                if time < call && !(is_unset && is_unsuccessful()) {
                    // Decimals and dates are stored in units that do not appear in the file.
                    let is_verbatim = dialect.time_format == TimeFormat::Integers;
                    let shown = if is_verbatim { format!(" ({call})") } else { String::new() };
                    let error = RawError::expected(
                        node.at,
                        format!("a return time no earlier than the call time{shown}"),
                    );
                    return Err(if is_unset && time == 0 {
                        error.note(unset_time_hint(node))
                    } else if may_name_duration(&node.name) {
                        error.note(advise(
                            "is a duration in the unit of the call time",
                            "duration",
                            &node.name,
                        ))
                    } else {
                        error
                    });
                }
                (!is_unset).then_some(time)
            }
            None if dialect.timing == Timing::Clockless => Some(0),
            None if stated.is_some_and(|outcome| outcome != ReportedOutcome::Ok) => {
                // A flag that is `false`, a mismatch, or a lookup's error for a missing key may be the answer of an operation that did return.
                let may_be_answer = match stated {
                    Some(ReportedOutcome::NotOk | ReportedOutcome::Mismatch) => true,
                    Some(ReportedOutcome::Error) => verb.is_lookup(),
                    Some(ReportedOutcome::Unknown) => verb.is_lookup() && mentions_error(row, verb, dialect),
                    _ => false,
                };
                if may_be_answer {
                    dialect.return_advice.get_or_insert_with(|| candidates::for_times(row, fields));
                }
                None
            }
            None => {
                if let Some(offset) = fields.invalid_times[1] {
                    return Err(invalid_time_error(offset, "return"));
                }
                return Err(missing_time_error(row, fields, "return"));
            }
        })
    }

    /// Determines the outcome from the stated outcome, the return time and the result.
    #[inline]
    fn outcome(
        &self,
        verb: Verb,
        operation: &Operation,
        reported: Reported<'_>,
        returned: Option<i64>,
        dialect: &mut Dialect,
    ) -> ParseResult<Outcome> {
        let Self { row, fields } = self;
        let Reported { stated, result: mut ret, found, answer } = reported;
        if verb == Verb::CompareAndSet
            && dialect.naming().role(dialect.result_path()).is_some_and(Role::is_stored_value)
            && let Some(stored) = ret.take_if(|ret| ret.flag().is_none())
        {
            dialect.add_result(stored.value()?, stored.at);
        }
        Ok(match (stated, returned) {
            _ if verb == Verb::Transfer => Outcome::Unknown,
            // For an operation with a boolean result, `"ok":false` or a mismatch is the result `false`.
            (Some(ReportedOutcome::NotOk | ReportedOutcome::Mismatch), Some(_))
                if verb.result_shape() == ResultShape::Bool && ret.and_then(Node::flag) != Some(true) =>
            {
                Outcome::Ok(Reply::Answer(false))
            }
            (Some(ReportedOutcome::Fail | ReportedOutcome::Mismatch), _) => Outcome::Failed,
            (Some(ReportedOutcome::Unknown), Some(_))
                if fields
                    .at(Field::Outcome)
                    .and_then(Node::text)
                    .is_some_and(|word| dialect.is_not_found(word, verb)) =>
            {
                self.not_found_outcome()?
            }
            (Some(ReportedOutcome::Maybe), Some(_)) if verb == Verb::WriteIfVersion => {
                Outcome::Ok(Reply::Done)
            }
            (
                Some(
                    ReportedOutcome::Unknown
                    | ReportedOutcome::Maybe
                    | ReportedOutcome::Error
                    | ReportedOutcome::NotOk,
                ),
                _,
            )
            | (None, None) => Outcome::Unknown,
            (Some(ReportedOutcome::Ok), None) => {
                let offset = fields.at(Field::Return).map_or(row.end, |node| node.at);
                return Err(RawError::expected(offset, "a return time for a successful operation"));
            }
            (Some(ReportedOutcome::Ok) | None, Some(_)) if let Some(answer) = answer => {
                Outcome::Ok(Reply::Answer(answer))
            }
            (Some(ReportedOutcome::Ok) | None, Some(_))
                if verb.result_shape() == ResultShape::Bool
                    && ret.is_none_or(Node::is_null)
                    && let Some(answer) = dialect.details.answer(verb) =>
            {
                dialect.has_answer_field = true;
                Outcome::Ok(Reply::Answer(answer))
            }
            // The stored value implies the answer.
            (Some(ReportedOutcome::Ok) | None, Some(_))
                if verb == Verb::CompareAndSet
                    && ret.is_none_or(Node::is_null)
                    && dialect.details.has_stored_value(dialect.naming()) =>
            {
                Outcome::Ok(Reply::Done)
            }
            // Like any other put, a versioned put that reports nothing has succeeded.
            (Some(ReportedOutcome::Ok) | None, Some(_))
                if verb == Verb::WriteIfVersion
                    && fields.found.is_none()
                    && (fields.versions[0].is_some() || fields.at(Field::F).is_none())
                    && ret.is_none_or(Node::is_null) =>
            {
                Outcome::Ok(Reply::Answer(true))
            }
            (Some(ReportedOutcome::Ok) | None, Some(_))
                if ret.is_none() && verb.result_shape() == ResultShape::Bool =>
            {
                Outcome::Ok(Reply::Answer(self.implied_answer(verb, dialect)?))
            }
            (Some(ReportedOutcome::Ok) | None, Some(_)) => {
                self.successful_outcome(verb, operation, found, ret, dialect)?
            }
        })
    }

    /// Determines the outcome of a successful operation from its result, and from whether it `found` a value.
    #[inline]
    fn successful_outcome(
        &self,
        verb: Verb,
        operation: &Operation,
        found: Option<bool>,
        ret: Option<&Node<'_>>,
        dialect: &mut Dialect,
    ) -> ParseResult<Outcome> {
        let Self { row, fields } = self;
        Ok(match (found, verb.result_shape(), ret) {
            (Some(true), _, None) if verb == Verb::Exists => Outcome::Ok(Reply::Answer(true)),
            (Some(false), ResultShape::Value, _) => self.not_found_outcome()?,
            (None, _, None) if verb.is_lookup() && fields.is_response_empty => {
                Outcome::Ok(Reply::Value(Value::Null))
            }
            (.., None)
                if verb.is_lookup() && dialect.takes_details && !dialect.naming().declares_result(verb) =>
            {
                dialect.omissions.add(verb, row, fields, &dialect.naming);
                Outcome::Ok(Reply::Value(Value::Null))
            }
            _ if let Some(results) = self.inline_results(operation, dialect)? => {
                Outcome::Ok(Reply::Value(results))
            }
            (_, ResultShape::Bool, Some(ret))
                if ret.is_null() && (dialect.has_inferred_result() || dialect.has_naming()) =>
            {
                let declared = dialect.naming().result_field();
                let path = declared.as_ref().map_or(dialect.result_path(), |field| &field.path);
                let advice = candidates::for_null_answer(row, fields, verb, path);
                parse_result(verb, operation, ret, dialect).map_err(|error| error.note(advice))?
            }
            (.., Some(ret)) => {
                if verb.is_lookup() && !ret.is_null() && !dialect.omissions.results.contains_key(&verb) {
                    let path = dialect.naming().result_field().filter(|_| !dialect.has_inferred_result());
                    let result = path
                        .map_or((dialect.result_path().to_owned(), dialect.has_inferred_result()), |field| {
                            (field.path, true)
                        });
                    dialect.omissions.results.insert(verb, result);
                }
                parse_result(verb, operation, ret, dialect)?
            }
            (_, ResultShape::Value | ResultShape::Values, None) => {
                return Err(self.missing_result(verb, dialect));
            }
            (.., None) => Outcome::Ok(Reply::Done),
        })
    }

    #[cold]
    fn missing_result(&self, verb: Verb, dialect: &Dialect) -> RawError {
        let mut results = candidates::Results::default();
        results.add(self.row, self.fields, verb, dialect.naming());
        let mut advice = Vec::from_iter(results.propose(verb));
        if verb.result_shape() == ResultShape::Bool {
            advice.push(format!(
                "if every `{verb}` returned `false`, pass {}",
                names_option(&format!("{verb}.ret=false"))
            ));
        } else if advice.is_empty() {
            let example = names_option(&candidates::result_rule(verb, "FIELD"));
            advice.push(format!("name the field and the value that it has if omitted, as in {example}"));
        }
        if let Some((Look::EmptyError, name)) = self.fields.look {
            let rule = names_option(&format!("unknown if {} is \"\"", quote_path(dialect.path(name))));
            advice.push(format!("if an empty error means an unknown outcome, pass {rule}"));
        }
        let advice = advice.join("; ");
        self.row.missing("ret", &format!(" for `{verb}`")).note(advice)
    }

    /// Returns the boolean result of an operation that has no field for it.
    #[cold]
    fn implied_answer(&self, verb: Verb, dialect: &mut Dialect) -> ParseResult<bool> {
        let is_declared = dialect.naming().declares_result(verb);
        dialect.has_answer_field |= is_declared;
        let naming = dialect.naming();
        let is_success = self.fields.implied_outcome.is_some() && !is_declared;
        match self.fields.found {
            Some(found) if verb == Verb::Contains || !is_success => {
                dialect.has_answer_field = true;
                Ok(found)
            }
            // Go omits a field that is `false`.
            _ if naming.field("applied").is_some() && !naming.is_partial("applied") => Ok(false),
            _ if is_success => {
                dialect.guesses.has_flagless_answer |= self.fields.flag.is_none();
                dialect.omitted_answer = Some(Ok(()));
                Ok(true)
            }
            // Only the rest of the file can show whether it omits `false`.
            _ if dialect.takes_details => {
                dialect.omitted_answer = Some(Err(self.missing_result(verb, dialect)));
                Ok(false)
            }
            _ => Err(self.missing_result(verb, dialect)),
        }
    }

    /// Returns the results of a transaction if they are part of its steps.
    #[inline]
    fn inline_results(&self, operation: &Operation, dialect: &mut Dialect) -> ParseResult<Option<Value>> {
        let Operation::Transaction(steps) = operation else { return Ok(None) };
        if dialect.timing == Timing::Clockless
            && let Some(arg) = self.fields.at(Field::Arg)
        {
            // A file without timestamps must have its read results either always in `ret` or always in the
            // steps, so that an accidentally missing `ret` does not turn the placeholders in `arg` into reads
            // of null.
            let is_inline = self.fields.at(Field::Ret).is_none();
            let has_reads = steps.iter().any(|step| matches!(step, Step::Read(_)));
            if has_reads && *dialect.has_inline_results.get_or_insert(is_inline) != is_inline {
                let error = RawError::expected(
                    self.row.at,
                    "a field `ret` in every transaction that reads, or in none",
                );
                return Err(error.found("a mixture"));
            }
            if is_inline {
                return dialect.step_reader.inline_results(arg).map(Some);
            }
        }
        Ok(None)
    }

    /// Returns the outcome of a read for which another field indicates that nothing was found.
    fn not_found_outcome(&self) -> ParseResult<Outcome> {
        let Some(node) = self.fields.at(Field::Ret) else {
            return Ok(Outcome::Ok(Reply::Value(Value::Null)));
        };
        match node.value()? {
            // Go and some other languages write a zero value when there is no value.
            value if is_zero_value(&value) => Ok(Outcome::Ok(Reply::Value(Value::Null))),
            _ => Err(RawError::expected(
                node.at,
                "no value, because another field indicates that nothing was found",
            )
            .note("to use this value and ignore the other field, pass `--names outcome=`")),
        }
    }

    /// Returns the outcome that the line states, in `outcome` or in other fields.
    fn stated_outcome(&self, dialect: &mut Dialect) -> ParseResult<Option<ReportedOutcome>> {
        let Some(node) = self.fields.at(Field::Outcome).filter(|_| !self.fields.is_outcome_implied) else {
            return Ok(self.fields.implied_outcome);
        };
        if node.is_null() {
            return Ok(self.fields.implied_outcome);
        }
        let word = node.word();
        let outcome = dialect
            .outcome(&word)
            .or_else(|| dialect.other_outcome(&word))
            .ok_or_else(|| unknown_outcome_error(node.at, &word))?;
        match self.fields.implied_outcome {
            Some(implied) if (implied == ReportedOutcome::Ok) != (outcome == ReportedOutcome::Ok) => {
                Err(RawError::expected(node.at, "a single outcome")
                    .found(format!("{} and another field that contradicts it", quoted(&word)))
                    .note("select the outcome field with `--names outcome=FIELD`"))
            }
            _ => Ok(Some(outcome)),
        }
    }
}

#[inline]
fn parse_result(
    verb: Verb,
    operation: &Operation,
    ret: &Node<'_>,
    dialect: &mut Dialect,
) -> ParseResult<Outcome> {
    match (verb.result_shape(), ret.flag()) {
        // A boolean is the result, even if the element is a boolean too.
        (ResultShape::Bool | ResultShape::OptionalBool, Some(flag)) => Ok(Outcome::Ok(Reply::Answer(flag))),
        (ResultShape::Ack, _) => {
            dialect.add_result(ret.value()?, ret.at);
            Ok(Outcome::Ok(Reply::Done))
        }
        (shape, _) => operands::outcome(verb, operation, ret.value()?, ret.at, &|word| dialect.outcome(word))
            .map_err(|error| {
                if shape == ResultShape::Lock {
                    error.note("map other results with `--names ok=WORD,fail=WORD`")
                } else {
                    error
                }
            }),
    }
}

/// Records the results of a transaction's writes that are more than acknowledgements. No model checks them.
#[inline]
fn add_write_results(operation: &Operation, outcome: &Outcome, at: usize, dialect: &mut Dialect) {
    let (Operation::Transaction(steps), Outcome::Ok(Reply::Value(Value::List(results)))) =
        (operation, outcome)
    else {
        return;
    };
    for (step, result) in steps.iter().zip(results.iter()) {
        if let Step::Write(_, value) | Step::Append(_, value) = step
            && *result != Value::Null
            && result != value
            && word(result) != Some("true")
        {
            dialect.add_result(result.clone(), at);
        }
    }
}
