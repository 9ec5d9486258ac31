//! Parses an operation, a call, a return or a fault from a JSON object.
//!
//! For example, `{"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":120,"return":180}` is a complete
//! operation. See [`json_lines`](super::json_lines) for the fields.

use std::borrow::Cow;

use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

use super::conditions::Condition;
use super::details::{Role, is_zero_value};
use super::dialect::{Dialect, Timing};
use super::error::{ParseResult, RawError, quoted};
use super::json::Json;
use super::json_argument::parse_operation;
use super::json_fields::{Field, Fields, ReportedOutcome, for_each_member};
use super::json_result::{add_write_results, missing_result_error, parse_outcome};
use super::keys::key_name;
use super::nemesis::FaultEvent;
use super::timestamp::TimeFormat;
use super::verb::{ArgumentShape, ResultShape, Verb};
use crate::Timestamp;

/// A parsed line.
pub(super) enum Line<'a> {
    /// A complete operation.
    Complete {
        client: Cow<'a, str>,
        invocation: Invocation<'a>,
        end: Option<i64>,
        outcome: Outcome,
        /// The version that a read returned, if it is a separate field.
        version: Option<i64>,
    },
    /// A call whose return is on a later line.
    Call { client: Cow<'a, str>, invocation: Invocation<'a> },
    /// The return of the client's pending operation.
    Return { client: Cow<'a, str>, completion: Completion },
    /// An injected fault.
    Fault(FaultEvent),
    /// A line that is not an operation, such as a marker for a test phase. Holds the error to report if the
    /// file has no operations.
    Annotation(RawError),
}

/// An operation and its call time.
pub(super) struct Invocation<'a> {
    pub(super) key: Cow<'a, str>,
    pub(super) verb: Verb,
    pub(super) operation: Operation,
    pub(super) call: i64,
    pub(super) call_offset: usize,
}

/// The unparsed completion of an operation. Its fields can be parsed only once the operation is known.
pub(super) struct Completion {
    fields: Fields,
    /// The offset of the object's closing brace.
    end: usize,
    /// The offset of the object's opening brace.
    pub(super) start: usize,
}

#[cold]
fn missing_field_error(end: usize, field: &str) -> RawError {
    RawError::expected(end, format!("a field `{field}` before the end of the object"))
}

/// Parses the object at the position of `json`.
pub(super) fn parse_line<'a>(
    text: &'a str,
    json: &mut Json<'a>,
    dialect: &mut Dialect,
) -> ParseResult<Line<'a>> {
    let start = json.at;
    let mut fields = Fields::read(text, json, dialect)?;
    let end = json.at - 1;
    if fields.is_fault {
        return parse_fault(text, start, dialect).map(Line::Fault);
    }
    let parser_at = |offset: usize| Json::new(text, offset);

    let event = fields.at(Field::Event).filter(|&offset| parser_at(offset).peek() == Some(b'"'));
    let event = event.map(|offset| parser_at(offset).string("an event")).transpose()?;
    let is_event = |name: &str| event.as_deref().is_some_and(|event| event.eq_ignore_ascii_case(name));
    let is_missing = |field| fields.at(field).is_none();
    let client = match fields.at(Field::Client) {
        Some(offset) => parse_name(text, offset, "a client")?,
        // Porcupine does not require client IDs.
        None if fields.has_nested_input => Cow::Borrowed(""),
        None if [Field::F, Field::Call, Field::Return].into_iter().all(is_missing) => {
            return Ok(Line::Annotation(missing_field_error(end, "client")));
        }
        None if is_event("call") && is_missing(Field::Return)
            || is_event("return") && is_missing(Field::Call) =>
        {
            return Err(missing_field_error(end, "client"));
        }
        None => Cow::Borrowed(""),
    };
    if !fields.has_nested_input && !is_event("return") {
        let has_client = fields.at(Field::Client).is_some();
        if *dialect.has_clients.get_or_insert(has_client) != has_client {
            let offset = fields.at(Field::Client).unwrap_or(end);
            let expected = if has_client {
                "no client, because earlier operations have none"
            } else {
                "a field `client`, because earlier operations have one"
            };
            return Err(RawError::expected(offset, expected));
        }
    }
    dialect.collect_details(text, &fields)?;
    if is_event("return") && fields.at(Field::Call).is_none() {
        return Ok(Line::Return { client, completion: Completion { fields, end, start } });
    }
    let key = match fields.at(Field::Key) {
        Some(offset) if parser_at(offset).token("null") => Cow::Borrowed(""),
        Some(offset) => parse_name(text, offset, "a key")?,
        None => Cow::Borrowed(""),
    };
    let verb_at = fields.at(Field::F).ok_or_else(|| missing_field_error(end, "f"))?;
    let verb = dialect.read_verb(parser_at(verb_at))?;
    let verb = verb.ok_or_else(|| Verb::unknown_name_error(verb_at))?.refine(&fields);
    let verb = refine_key_operation(text, verb, &key, &fields, dialect)?;
    dialect.has_versions |= verb == Verb::WriteIfVersion;
    if let Some(at) = fields.at(Field::Arg).filter(|&at| text.as_bytes()[at] != b'n') {
        dialect.stores_empty_maps |= text.as_bytes()[at..].starts_with(b"{}");
        if verb.argument_shape() == ArgumentShape::Ignored {
            dialect.check_lost_argument(text, verb, &fields, at, None)?;
        } else if matches!(text.as_bytes()[at], b'[' | b'{') && verb.argument_shape() == ArgumentShape::Value
        {
            dialect.has_compound_arguments |= !matches!(verb, Verb::Send | Verb::CommitOffsets);
        }
    }
    let operation = parse_operation(text, verb, &mut fields, end, &mut dialect.step_reader)?;
    let (call, call_offset) = match call_time_offset(&fields, event.is_some(), end, dialect)? {
        Some(offset) => {
            let expected = "a number or an RFC 3339 date as the call time";
            (dialect.time_format.read(&mut parser_at(offset), expected)?, offset)
        }
        None => (0, start),
    };
    let invocation = Invocation { key, verb, operation, call, call_offset };
    if is_event("call") && fields.at(Field::Return).is_none() && fields.at(Field::Outcome).is_none() {
        dialect.screen(&invocation.key, verb, &invocation.operation, &mut Outcome::Unknown)?;
        return Ok(Line::Call { client, invocation });
    }
    let completion = Completion { fields, end, start };
    let (return_time, outcome) =
        completion.read(text, &invocation.key, verb, &invocation.operation, call, dialect)?;
    let version = completion.version(text, verb);
    Ok(Line::Complete { client, invocation, end: return_time, outcome, version })
}

/// Recognizes a map's `remove` and `contains`, which take only a key, and a delete that also takes a value.
#[inline]
fn refine_key_operation(
    text: &str,
    verb: Verb,
    key: &str,
    fields: &Fields,
    dialect: &mut Dialect,
) -> ParseResult<Verb> {
    Ok(match (verb, fields.at(Field::Arg)) {
        (Verb::Remove, None) if !key.is_empty() => Verb::Delete,
        (Verb::Contains, None) if !key.is_empty() => Verb::Exists,
        (Verb::Delete, Some(at)) => {
            let (value, naming) = (Json::new(text, at).value()?, dialect.naming());
            let path = naming.field("arg").unwrap_or("arg").to_owned();
            if !is_zero_value(&value) && key_name(&value) != key && !naming.ignores(&path) {
                let role = naming.role(&path).unwrap_or(Role::Unsupported(Condition::Value));
                dialect.details.push(&path, role, value, at);
            }
            verb
        }
        _ => verb,
    })
}

/// Returns the offset of the call time, or `None` if the history has no timestamps.
#[inline]
fn call_time_offset(
    fields: &Fields,
    is_event: bool,
    end: usize,
    dialect: &mut Dialect,
) -> ParseResult<Option<usize>> {
    match (fields.at(Field::Call), dialect.timing) {
        (Some(offset), Timing::Clockless) => {
            Err(RawError::expected(offset, "timestamps on every operation or on none")
                .note("earlier operations have no timestamps"))
        }
        (Some(offset), _) => {
            dialect.timing = Timing::Required;
            Ok(Some(offset))
        }
        (None, Timing::Undetermined | Timing::Clockless)
            if !is_event && fields.at(Field::Return).is_none() && fields.invalid_times == [None; 2] =>
        {
            dialect.timing = Timing::Clockless;
            Ok(None)
        }
        (None, _) => Err(fields.invalid_times[0]
            .map_or_else(|| missing_field_error(end, "call"), |at| invalid_time_error(at, "call"))),
    }
}

#[cold]
pub(super) fn unknown_outcome_error(at: usize, word: &str) -> RawError {
    let word = if word.len() <= 64 && word.chars().all(|c| c.is_alphanumeric() || "_-.".contains(c)) {
        word
    } else {
        "WORD"
    };
    RawError::expected(at, "an outcome (`ok`, `fail` or `unknown`)").note(format!(
        "pass `--names fail={word}` if the operation certainly had no effect, `--names unknown={word}` if it may have had \
         one, or `--names ok={word}` if it succeeded"
    ))
}

#[cold]
fn invalid_time_error(at: usize, field: &str) -> RawError {
    RawError::expected(at, format!("a number or an RFC 3339 date as the {field} time"))
}

/// Parses the fault at offset `start`, such as `{"event":"fault","name":"start-pause n1","at":5}`.
#[cold]
fn parse_fault(text: &str, start: usize, dialect: &mut Dialect) -> ParseResult<FaultEvent> {
    let mut json = Json::new(text, start);
    let (mut name, mut value, mut time) = (None, Value::Null, None);
    for_each_member(&mut json, |_, field, at| {
        let mut json = Json::new(text, at);
        match &*field {
            "name" => name = Some(json.string("a fault name")?.into_owned()),
            "value" => value = json.value()?,
            "at" => time = Some(dialect.time_format.read(&mut json, "a fault time")?),
            _ => {}
        }
        Ok(())
    })?;
    let end = json.at - 1;
    let at = Timestamp(time.ok_or_else(|| missing_field_error(end, "at"))?);
    Ok(FaultEvent { at, name: name.ok_or_else(|| missing_field_error(end, "name"))?, value })
}

impl Completion {
    /// Returns the version that a read returned, if it is a separate field.
    pub(super) fn version(&self, text: &str, verb: Verb) -> Option<i64> {
        let offset = self.fields.versions[1].filter(|_| verb == Verb::Read)?;
        Json::new(text, offset).integer("a version").ok()
    }

    /// Parses the return time and outcome of `operation`, which was called at time `call`.
    pub(super) fn read(
        &self,
        text: &str,
        key: &str,
        verb: Verb,
        operation: &Operation,
        call: i64,
        dialect: &mut Dialect,
    ) -> ParseResult<(Option<i64>, Outcome)> {
        let Self { fields, end, .. } = self;
        let end = *end;
        let parser_at = |offset: usize| Json::new(text, offset);
        let stated = self.stated_outcome(text, dialect)?;
        let returned = match fields.at(Field::Return) {
            Some(offset) if parser_at(offset).token("null") => None,
            Some(offset) => {
                let expected = "a number, an RFC 3339 date or `null` as the return time";
                let time = dialect.time_format.read(&mut parser_at(offset), expected)?;
                if time < call {
                    // Decimals and dates are stored in units that do not appear in the file.
                    let is_verbatim = dialect.time_format == TimeFormat::Integers;
                    let shown = if is_verbatim { format!(" ({call})") } else { String::new() };
                    let error = RawError::expected(
                        offset,
                        format!("a return time no earlier than the call time{shown}"),
                    );
                    return Err(error);
                }
                Some(time)
            }
            None if dialect.timing == Timing::Clockless => Some(0),
            None if stated.is_some_and(|outcome| outcome != ReportedOutcome::Ok) => None,
            None => {
                if let Some(offset) = fields.invalid_times[1] {
                    return Err(invalid_time_error(offset, "return"));
                }
                return Err(missing_field_error(end, "return")
                    .note("write `\"return\":null` if the outcome is unknown"));
            }
        };
        let mut outcome = self.outcome(text, verb, operation, (stated, returned), dialect)?;
        if matches!(stated, Some(ReportedOutcome::NotOk | ReportedOutcome::Mismatch))
            && verb.takes_conditions()
        {
            dialect.details.push("outcome", Role::Rejected, Value::Null, self.start);
        }
        add_write_results(operation, &outcome, fields.at(Field::Ret).unwrap_or(end), dialect);
        dialect.screen(key, verb, operation, &mut outcome)?;
        Ok((returned, outcome))
    }

    /// Determines the outcome from the stated outcome, the return time and the result.
    #[inline]
    fn outcome(
        &self,
        text: &str,
        verb: Verb,
        operation: &Operation,
        (stated, returned): (Option<ReportedOutcome>, Option<i64>),
        dialect: &mut Dialect,
    ) -> ParseResult<Outcome> {
        let (fields, end) = (&self.fields, self.end);
        let parser_at = |offset: usize| Json::new(text, offset);
        let ret = fields.at(Field::Ret);
        Ok(match (stated, returned) {
            // For an operation with a boolean result, `"ok":false` or a mismatch is the result `false`.
            (Some(ReportedOutcome::NotOk | ReportedOutcome::Mismatch), Some(_))
                if verb.result_shape() == ResultShape::Bool
                    && !ret.is_some_and(|ret| parser_at(ret).token("true")) =>
            {
                Outcome::Ok(Reply::Answer(false))
            }
            (Some(ReportedOutcome::Fail | ReportedOutcome::Mismatch), _) => Outcome::Failed,
            (Some(ReportedOutcome::Unknown), Some(_))
                if let Some(offset) = fields.at(Field::Outcome)
                    && parser_at(offset)
                        .string("a string")
                        .is_ok_and(|word| dialect.is_not_found(&word, verb)) =>
            {
                self.not_found_outcome(text)?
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
                let offset = fields.at(Field::Return).unwrap_or(end);
                return Err(RawError::expected(offset, "a return time for a successful operation"));
            }
            (Some(ReportedOutcome::Ok) | None, Some(_))
                if verb.result_shape() == ResultShape::Bool
                    && ret.is_none_or(|ret| parser_at(ret).token("null"))
                    && let Some(answer) = dialect.details.answer(verb) =>
            {
                dialect.has_answer_field = true;
                Outcome::Ok(Reply::Answer(answer))
            }
            // Like any other put, a versioned put that reports nothing has succeeded.
            (Some(ReportedOutcome::Ok) | None, Some(_))
                if verb == Verb::WriteIfVersion
                    && fields.found.is_none()
                    && (fields.versions[0].is_some() || fields.at(Field::F).is_none())
                    && ret.is_none_or(|ret| parser_at(ret).token("null")) =>
            {
                Outcome::Ok(Reply::Answer(true))
            }
            (Some(ReportedOutcome::Ok) | None, Some(_))
                if ret.is_none() && verb.result_shape() == ResultShape::Bool =>
            {
                Outcome::Ok(Reply::Answer(self.implied_answer(verb, dialect)?))
            }
            (Some(ReportedOutcome::Ok) | None, Some(_)) => match (fields.found, verb.result_shape(), ret) {
                (Some(true), _, None) if verb == Verb::Exists => Outcome::Ok(Reply::Answer(true)),
                (Some(false), ResultShape::Value, _) => self.not_found_outcome(text)?,
                (Some(true), ResultShape::Value, None) => {
                    return Err(missing_result_error(end, verb).note(format!(
                        "if the file omits a stored zero value, such as 0 or \"\", pass `--names '{verb}.ret=FIELD or 0,{verb}.ret=null if not FOUND'` \
                         with the fields of the value and of the flag"
                    )));
                }
                (None, _, None) if fields.is_response_empty && verb.is_lookup() => {
                    Outcome::Ok(Reply::Value(Value::Null))
                }
                _ => match self.transaction_results(text, operation, dialect)? {
                    Some(results) => Outcome::Ok(Reply::Value(results)),
                    None => parse_outcome(text, verb, operation, ret, end, dialect)?,
                },
            },
        })
    }

    /// Returns the boolean result of an operation that has no field for it.
    #[cold]
    fn implied_answer(&self, verb: Verb, dialect: &mut Dialect) -> ParseResult<bool> {
        let naming = dialect.naming();
        let is_declared =
            naming.field("ret").is_some_and(|path| !path.is_empty()) || naming.is_partial("ret");
        let is_success = self.fields.implied_outcome.is_some() && !is_declared;
        match self.fields.found {
            Some(found) if verb == Verb::Contains || !is_success => {
                dialect.has_answer_field = true;
                Ok(found)
            }
            // Go omits a field that is `false`.
            _ if naming.field("applied").is_some() && !naming.is_partial("applied") => Ok(false),
            _ if is_success => {
                dialect.omitted_answer = Some(Ok(()));
                Ok(true)
            }
            // Only the rest of the file can show whether it omits `false`.
            _ if dialect.takes_details => {
                dialect.omitted_answer = Some(Err(missing_result_error(self.end, verb)));
                Ok(false)
            }
            _ => Err(missing_result_error(self.end, verb)),
        }
    }

    /// Returns the results of a transaction if they have already been parsed or are part of its steps.
    #[inline]
    fn transaction_results(
        &self,
        text: &str,
        operation: &Operation,
        dialect: &mut Dialect,
    ) -> ParseResult<Option<Value>> {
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
                    self.start,
                    "a field `ret` in every transaction that reads, or in none",
                );
                return Err(error.found("a mixture"));
            }
            if is_inline {
                return dialect.step_reader.inline_results(&mut Json::new(text, arg)).map(Some);
            }
        }
        Ok(self.fields.results.clone().filter(|results| results.len() == steps.len()).map(Value::List))
    }

    /// Returns the outcome of a read for which another field indicates that nothing was found.
    fn not_found_outcome(&self, text: &str) -> ParseResult<Outcome> {
        let Some(offset) = self.fields.at(Field::Ret) else {
            return Ok(Outcome::Ok(Reply::Value(Value::Null)));
        };
        match Json::new(text, offset).value()? {
            // Go and some other languages write a zero value when there is no value.
            Value::Null | Value::Integer(0) => Ok(Outcome::Ok(Reply::Value(Value::Null))),
            Value::Text(empty) if empty.is_empty() => Ok(Outcome::Ok(Reply::Value(Value::Null))),
            _ => Err(RawError::expected(
                offset,
                "no value, because another field indicates that nothing was found",
            )
            .note("to use this value and ignore the other field, pass `--names outcome=`")),
        }
    }

    /// Returns the outcome that the line states, in `outcome` or in other fields.
    fn stated_outcome(&self, text: &str, dialect: &Dialect) -> ParseResult<Option<ReportedOutcome>> {
        let Some(offset) = self.fields.at(Field::Outcome).filter(|_| !self.fields.is_outcome_implied) else {
            return Ok(self.fields.implied_outcome);
        };
        let mut json = Json::new(text, offset);
        if json.token("null") {
            return Ok(self.fields.implied_outcome);
        }
        let expected = "an outcome (`ok`, `fail` or `unknown`)";
        let word = if dialect.has_naming() && json.peek() != Some(b'"') {
            json.skip()?;
            json.text_since(offset).into()
        } else {
            json.string(expected)?
        };
        let outcome = dialect
            .outcome(&word)
            .or_else(|| dialect.naming().other_outcome())
            .ok_or_else(|| unknown_outcome_error(offset, &word))?;
        match self.fields.implied_outcome {
            Some(implied) if (implied == ReportedOutcome::Ok) != (outcome == ReportedOutcome::Ok) => {
                Err(RawError::expected(offset, "a single outcome")
                    .found(format!("{} and another field that contradicts it", quoted(&word)))
                    .note("select the outcome field with `--names outcome=FIELD`"))
            }
            _ => Ok(Some(outcome)),
        }
    }
}

/// Parses the name of a client, key or server. `description` is used in the error message.
pub(super) fn parse_name<'a>(text: &'a str, offset: usize, description: &str) -> ParseResult<Cow<'a, str>> {
    let mut json = Json::new(text, offset);
    match json.peek() {
        Some(b'"') => json.string("a string"),
        Some(b'-' | b'0'..=b'9') => {
            let number = json.integer_text()?;
            number
                .ok_or_else(|| RawError::expected(offset, format!("{description} (an integer or a string)")))
        }
        _ => Err(RawError::expected(offset, format!("{description} (an integer or a string)"))),
    }
}
