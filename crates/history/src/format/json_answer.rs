//! Reads what a client was told from the field `ret` of a JSON object.

use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::answers;
use super::dialect::Dialect;
use super::error::{Fault, Read};
use super::json::Json;
use super::json_fields::OutcomeWord;
use super::settle::gives_back;
use super::verb::{Answer, Verb};

/// What the field `ret` answers to an operation; the object ends at `end`.
pub(super) fn reply(
    text: &str,
    verb: Verb,
    operation: &Operation,
    ret: Option<usize>,
    end: usize,
    dialect: &mut Dialect,
) -> Read<Outcome> {
    let answer = || {
        ret.map(|place| Json::new(text, place)).ok_or_else(|| {
            Fault::expected(end, format!("a field `ret` for `{verb}` before the end of the object"))
        })
    };
    let value = |place: usize| Json::new(text, place).value();
    let says = |reply: Reply| Ok(Outcome::Ok(reply));
    match (verb.answer(), ret) {
        (Answer::Value, _) => says(Reply::Value(answer()?.value()?)),
        (Answer::Values, _) => {
            let mut json = answer()?;
            let at = json.at;
            let (length, expected) = match operation {
                Operation::MultiRead(names) => (names.len(), "an array with one value per register"),
                Operation::Transaction(steps) => (steps.len(), "an array with one value per step"),
                _ => unreachable!("{verb} has no list of values"),
            };
            match json.value()? {
                Value::List(values) if values.len() == length => says(Reply::Value(Value::List(values))),
                _ => Err(match operation {
                    Operation::MultiRead(names) => {
                        Fault::expected(at, expected).note(format!("the registers are {}", names.join(", ")))
                    }
                    _ => Fault::expected(at, expected),
                }),
            }
        }
        (Answer::Truth, _) => {
            let json = answer()?;
            let at = json.at;
            if let Some(truth) = truth(json) {
                return says(Reply::Answer(truth));
            }
            if verb == Verb::WriteIfVersion
                && let Some(told) = answers::of_version(&value(at)?, &|word| dialect.outcome(word))
            {
                return Ok(told);
            }
            let told = answers::truth(&value(at)?, &|word| dialect.outcome(word));
            told.ok_or_else(|| Fault::expected(at, format!("`true` or `false` as the result of `{verb}`")))
        }
        (_, None) => says(Reply::Done),
        (_, Some(place)) if Json::new(text, place).word("null") => says(Reply::Done),
        (Answer::TruthOrNothing, Some(place)) => {
            // The answer, even if the element is `true` or `false` too.
            if let Some(truth) = truth(Json::new(text, place)) {
                return says(Reply::Answer(truth));
            }
            let answer = value(place)?;
            // The argument once more; a set may say how many were new, a counter its new value.
            if operation.arguments().contains(&answer) && !matches!(answer, Value::Integer(_)) {
                return says(Reply::Done);
            }
            match (answers::truth(&answer, &|word| dialect.outcome(word)), answer) {
                (_, answer @ Value::Integer(_)) => says(Reply::Value(answer)),
                (Some(told), _) => Ok(told),
                (None, _) => Err(Fault::expected(
                    place,
                    format!("`true`, `false` or `null` as the result of `{verb}`"),
                )),
            }
        }
        (Answer::NumberOrNothing, Some(place)) => {
            let amount = if let Operation::Increment(amount) = operation { *amount } else { 0 };
            let told = answers::of_counter(&value(place)?, amount, verb.answers_before());
            told.map(Outcome::Ok).ok_or_else(|| Fault::expected(place, "an integer or `null`"))
        }
        (Answer::Lock, Some(place)) => {
            let told =
                answers::of_lock(&value(place)?, &operation.arguments(), &|word| dialect.outcome(word));
            // Whatever stands behind a release, it only matters that it was refused.
            let told = told.or_else(|| gives_back(operation).then_some(Outcome::Ok(Reply::Done)));
            told.ok_or_else(|| {
                let expected = format!("`true`, `false`, a token or `null` as the result of `{verb}`");
                Fault::expected(place, expected).note("map other results with `--names ok=WORD,fail=WORD`")
            })
        }
        (Answer::Nothing, Some(place)) => {
            let answer = value(place)?;
            // Its place in the list, perhaps.
            if verb == Verb::Append && matches!(answer, Value::Integer(_)) {
                return says(Reply::Value(answer));
            }
            let is_refusal = matches!(&answer, Value::Literal(text) if &**text == "false");
            if is_refusal
                && !matches!(
                    verb,
                    Verb::Enqueue
                        | Verb::Push
                        | Verb::Insert
                        | Verb::PushFront
                        | Verb::PushBack
                        | Verb::Delete
                )
            {
                return Err(refused(verb, place));
            }
            if !says_nothing(&answer, operation, dialect) {
                dialect.unjudged.add(verb, &answer);
            }
            // A queue that is full takes nothing; a key that is not there is deleted all the same.
            if is_refusal && verb != Verb::Delete { Ok(Outcome::Failed) } else { says(Reply::Done) }
        }
    }
}

/// True if an answer only says that it is done.
fn says_nothing(answer: &Value, operation: &Operation, dialect: &Dialect) -> bool {
    match answer {
        Value::Null => true,
        Value::Literal(text) if &**text == "true" => !matches!(operation, Operation::Delete),
        Value::Text(text) if text.is_empty() || dialect.outcome(text) == Some(OutcomeWord::Ok) => true,
        answer => operation.arguments() == [answer.clone()],
    }
}

fn truth(mut json: Json<'_>) -> Option<bool> {
    if json.word("true") {
        Some(true)
    } else if json.word("false") {
        Some(false)
    } else {
        None
    }
}

#[cold]
fn refused(verb: Verb, place: usize) -> Fault {
    Fault::expected(place, format!("`null` as the result of `{verb}`"))
        .note("if the operation was rejected and had no effect, record it with `\"outcome\":\"fail\"`")
}
