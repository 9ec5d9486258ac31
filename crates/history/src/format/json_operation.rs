//! Reads one operation, its call or its return from a JSON object.
//!
//! `{"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":120,"return":180}` is a whole operation. What each field
//! may be is told in [`json_lines`](super::json_lines).

use std::borrow::Cow;

use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

use super::dialect::{Dialect, Timing};
use super::error::{Fault, Read, quoted};
use super::json::Json;
use super::json_answer::reply;
use super::json_argument::operation;
use super::json_fields::{Field, Fields, OutcomeWord, members};
use super::nemesis::FaultEvent;
use super::verb::{Answer, Verb};
use crate::Timestamp;

/// What one line tells.
pub(super) enum Line<'a> {
    /// A whole operation.
    Whole {
        client: Cow<'a, str>,
        asked: Asked<'a>,
        end: Option<i64>,
        outcome: Outcome,
        /// The version that a read found, where a field of its own tells it.
        version: Option<i64>,
    },
    /// The call of an operation whose end is told later.
    Called { client: Cow<'a, str>, asked: Asked<'a> },
    /// The end of the operation that this client has open.
    Ended { client: Cow<'a, str>, ending: Ending },
    /// A fault that was injected into the store.
    Fault(FaultEvent),
    /// Nothing of an operation: a remark of the test, such as the phase that begins.
    Remark(Fault),
}

/// What a client asks, and when.
pub(super) struct Asked<'a> {
    pub(super) key: Cow<'a, str>,
    pub(super) verb: Verb,
    pub(super) operation: Operation,
    pub(super) call: i64,
    pub(super) call_at: usize,
}

/// How an operation ends, in fields that can only be read once it is known which operation.
pub(super) struct Ending {
    fields: Fields,
    /// Where the object ends.
    end: usize,
    /// Where it starts.
    pub(super) start: usize,
}

#[cold]
fn missing(end: usize, field: &str) -> Fault {
    Fault::expected(end, format!("a field `{field}` before the end of the object"))
}

/// What the object at `json` tells.
pub(super) fn line<'a>(text: &'a str, json: &mut Json<'a>, dialect: &mut Dialect) -> Read<Line<'a>> {
    let start = json.at;
    let mut fields = Fields::read(text, json, dialect)?;
    let end = json.at - 1;
    if fields.is_fault {
        return fault(text, start, dialect).map(Line::Fault);
    }
    let at = |place: usize| Json::new(text, place);

    let event = fields.at(Field::Event).filter(|&place| at(place).peek() == Some(b'"'));
    let event = event.map(|place| at(place).string("an event")).transpose()?;
    let is_event = |name: &str| event.as_deref().is_some_and(|event| event.eq_ignore_ascii_case(name));
    let tells_no = |field| fields.at(field).is_none();
    let client = match fields.at(Field::Client) {
        Some(place) => name(text, place, "a client")?,
        // Porcupine needs no clients.
        None if fields.is_go => Cow::Borrowed(""),
        None if [Field::F, Field::Call, Field::Return].into_iter().all(tells_no) => {
            return Ok(Line::Remark(missing(end, "client")));
        }
        None if is_event("call") && tells_no(Field::Return)
            || is_event("return") && tells_no(Field::Call) =>
        {
            return Err(missing(end, "client"));
        }
        None => Cow::Borrowed(""),
    };
    if !fields.is_go && !is_event("return") {
        let has_client = fields.at(Field::Client).is_some();
        if *dialect.has_clients.get_or_insert(has_client) != has_client {
            let place = fields.at(Field::Client).unwrap_or(end);
            let expected = if has_client {
                "no client, because earlier operations have none"
            } else {
                "a field `client`, because earlier operations have one"
            };
            return Err(Fault::expected(place, expected));
        }
    }
    if is_event("return") && fields.at(Field::Call).is_none() {
        return Ok(Line::Ended { client, ending: Ending { fields, end, start } });
    }
    let key = match fields.at(Field::Key) {
        Some(place) if at(place).word("null") => Cow::Borrowed(""),
        Some(place) => name(text, place, "a key")?,
        None => Cow::Borrowed(""),
    };
    let verb_at = fields.at(Field::F).ok_or_else(|| missing(end, "f"))?;
    let verb = dialect.verb(at(verb_at))?;
    let verb = verb.ok_or_else(|| Verb::unknown(verb_at))?.with(&fields);
    dialect.has_versions |= verb == Verb::WriteIfVersion;
    let operation = operation(text, verb, &mut fields, end, &mut dialect.step_reader)?;
    let (call, call_at) = match call_time(&fields, event.is_some(), end, dialect)? {
        Some(place) => (dialect.clock.read(&mut at(place), "an integer call time")?, place),
        None => (0, start),
    };
    let asked = Asked { key, verb, operation, call, call_at };
    if is_event("call") && fields.at(Field::Return).is_none() && fields.at(Field::Outcome).is_none() {
        return Ok(Line::Called { client, asked });
    }
    let ending = Ending { fields, end, start };
    let (end, outcome) = ending.read(text, verb, &asked.operation, call, dialect)?;
    let version = ending.fields.versions[1].filter(|_| verb == Verb::Read);
    let version = version.and_then(|place| at(place).integer("a version").ok());
    Ok(Line::Whole { client, asked, end, outcome, version })
}

/// Returns the position of the call time, or `None` in a history without a clock.
#[inline]
fn call_time(fields: &Fields, is_event: bool, end: usize, dialect: &mut Dialect) -> Read<Option<usize>> {
    match (fields.at(Field::Call), dialect.timing) {
        (Some(place), Timing::Clockless) => {
            Err(Fault::expected(place, "timestamps on every operation or on none")
                .note("earlier operations have no timestamps"))
        }
        (Some(place), _) => {
            dialect.timing = Timing::Required;
            Ok(Some(place))
        }
        (None, Timing::Undetermined | Timing::Clockless)
            if !is_event && fields.at(Field::Return).is_none() && fields.invalid_times == [None; 2] =>
        {
            dialect.timing = Timing::Clockless;
            Ok(None)
        }
        (None, _) => {
            Err(fields.invalid_times[0].map_or_else(|| missing(end, "call"), |at| invalid_time(at, "call")))
        }
    }
}

#[cold]
fn invalid_time(at: usize, field: &str) -> Fault {
    Fault::expected(at, format!("a number or an RFC 3339 date as the {field} time"))
}

/// The fault that the object at `start` tells of: `{"event":"fault","name":"start-pause n1","at":5}`.
#[cold]
fn fault(text: &str, start: usize, dialect: &mut Dialect) -> Read<FaultEvent> {
    let mut json = Json::new(text, start);
    let (mut name, mut value, mut time) = (None, Value::Null, None);
    members(&mut json, |_, field, at| {
        let mut json = Json::new(text, at);
        match &*field {
            "name" => name = Some(json.string("a fault name")?.into_owned()),
            "value" => value = json.value()?,
            "at" => time = Some(dialect.clock.read(&mut json, "an integer fault time")?),
            _ => {}
        }
        Ok(())
    })?;
    let end = json.at - 1;
    let at = Timestamp(time.ok_or_else(|| missing(end, "at"))?);
    Ok(FaultEvent { at, name: name.ok_or_else(|| missing(end, "name"))?, value })
}

impl Ending {
    /// The end of an operation of this verb that was called then.
    pub(super) fn read(
        &self,
        text: &str,
        verb: Verb,
        operation: &Operation,
        call: i64,
        dialect: &mut Dialect,
    ) -> Read<(Option<i64>, Outcome)> {
        let Self { fields, end, .. } = self;
        let end = *end;
        let at = |place: usize| Json::new(text, place);
        let told = self.told(text, dialect)?;
        let returned = match fields.at(Field::Return) {
            Some(place) if at(place).word("null") => None,
            Some(place) => {
                let time = dialect.clock.read(&mut at(place), "an integer return time or `null`")?;
                if time < call {
                    let fault = Fault::expected(
                        place,
                        format!("a return time no earlier than the call time ({call})"),
                    );
                    return Err(fault);
                }
                Some(time)
            }
            None if dialect.timing == Timing::Clockless => Some(0),
            None if told.is_some_and(|told| told != OutcomeWord::Ok) => None,
            None => {
                if let Some(place) = fields.invalid_times[1] {
                    return Err(invalid_time(place, "return"));
                }
                return Err(missing(end, "return").note("write `\"return\":null` if the outcome is unknown"));
            }
        };
        let ret = fields.at(Field::Ret);
        let outcome = match (told, returned) {
            // It answered *no*, unless that is not an answer that it can give.
            (Some(OutcomeWord::NotOk | OutcomeWord::No), Some(_))
                if verb.answer() == Answer::Truth && !ret.is_some_and(|ret| at(ret).word("true")) =>
            {
                Outcome::Ok(Reply::Answer(false))
            }
            (Some(OutcomeWord::Fail | OutcomeWord::No), _) => Outcome::Failed,
            (Some(OutcomeWord::Maybe), Some(_)) if verb == Verb::WriteIfVersion => Outcome::Ok(Reply::Done),
            (
                Some(OutcomeWord::Unknown | OutcomeWord::Maybe | OutcomeWord::Error | OutcomeWord::NotOk),
                _,
            )
            | (None, None) => Outcome::Unknown,
            (Some(OutcomeWord::Ok), None) => {
                let place = fields.at(Field::Return).unwrap_or(end);
                return Err(Fault::expected(place, "a return time for a successful operation"));
            }
            (Some(OutcomeWord::Ok), Some(_))
                if ret.is_none() && verb.answer() == Answer::Truth && fields.told.is_some() =>
            {
                Outcome::Ok(Reply::Answer(true))
            }
            (Some(OutcomeWord::Ok) | None, Some(_)) => match (fields.found, verb.answer(), ret) {
                (Some(found), Answer::Truth, None) => Outcome::Ok(Reply::Answer(found)),
                (Some(false), Answer::Value, _) => self.nothing_found(text)?,
                _ => match self.transaction_results(text, operation, dialect)? {
                    Some(results) => Outcome::Ok(Reply::Value(results)),
                    None => reply(text, verb, operation, ret, end, dialect)?,
                },
            },
        };
        Ok((returned, outcome))
    }

    /// Returns the results of a transaction if they have already been parsed or are part of its steps.
    #[inline]
    fn transaction_results(
        &self,
        text: &str,
        operation: &Operation,
        dialect: &mut Dialect,
    ) -> Read<Option<Value>> {
        let Operation::Transaction(steps) = operation else { return Ok(None) };
        if dialect.timing == Timing::Clockless
            && let Some(arg) = self.fields.at(Field::Arg)
        {
            // One forgotten `ret` must not turn the placeholders in `arg` into reads of null.
            let is_inline = self.fields.at(Field::Ret).is_none();
            let reads = steps.iter().any(|step| matches!(step, Step::Read(_)));
            if reads && *dialect.has_inline_results.get_or_insert(is_inline) != is_inline {
                let fault =
                    Fault::expected(self.start, "a field `ret` in every transaction that reads, or in none");
                return Err(fault.found("a mixture"));
            }
            if is_inline {
                return dialect.step_reader.inline_results(&mut Json::new(text, arg)).map(Some);
            }
        }
        Ok(self.fields.results.clone().filter(|results| results.len() == steps.len()).map(Value::List))
    }

    /// The answer where another field says that there was nothing to be found.
    fn nothing_found(&self, text: &str) -> Read<Outcome> {
        let Some(place) = self.fields.at(Field::Ret) else {
            return Ok(Outcome::Ok(Reply::Value(Value::Null)));
        };
        match Json::new(text, place).value()? {
            // What Go and others write where there is no value.
            Value::Null | Value::Integer(0) => Ok(Outcome::Ok(Reply::Value(Value::Null))),
            Value::Text(empty) if empty.is_empty() => Ok(Outcome::Ok(Reply::Value(Value::Null))),
            _ => Err(Fault::expected(
                place,
                "no value, because another field indicates that nothing was found",
            )
            .note("to use this value and ignore the other field, pass `--names outcome=`")),
        }
    }

    /// What the line says of the outcome.
    fn told(&self, text: &str, dialect: &Dialect) -> Read<Option<OutcomeWord>> {
        let Some(place) = self.fields.at(Field::Outcome) else { return Ok(self.fields.told) };
        let mut json = Json::new(text, place);
        if json.word("null") {
            return Ok(self.fields.told);
        }
        let expected = "an outcome (`ok`, `fail` or `unknown`)";
        let word = if dialect.has_naming() && json.peek() != Some(b'"') {
            json.skip()?;
            json.since(place).into()
        } else {
            json.string(expected)?
        };
        let outcome = dialect.outcome(&word).ok_or_else(|| Fault::expected(place, expected))?;
        match self.fields.told {
            Some(told) if (told == OutcomeWord::Ok) != (outcome == OutcomeWord::Ok) => {
                Err(Fault::expected(place, "a single outcome")
                    .found(format!("{} and another field that contradicts it", quoted(&word)))
                    .note("select the outcome field with `--names outcome=FIELD`"))
            }
            _ => Ok(Some(outcome)),
        }
    }
}

/// A client, a key or a server.
pub(super) fn name<'a>(text: &'a str, place: usize, what: &str) -> Read<Cow<'a, str>> {
    let mut json = Json::new(text, place);
    match json.peek() {
        Some(b'"') => json.string("a string"),
        Some(b'-' | b'0'..=b'9') => {
            let number = json.whole_number()?;
            number.ok_or_else(|| Fault::expected(place, format!("{what} (an integer or a string)")))
        }
        _ => Err(Fault::expected(place, format!("{what} (an integer or a string)"))),
    }
}
