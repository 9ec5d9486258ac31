//! Writes a history as a program in Go, Python or Java would, with zero values and omitted fields.

use serde_json::{Map, Value, json};

use crate::results::stores::Rng;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Put,
    Get,
    Delete,
    Cas,
    Enqueue,
    Dequeue,
    Increment,
}

/// An operation as its client saw it. Whatever it does not have is `null`.
#[derive(Clone, Debug)]
pub(super) struct Call {
    pub(super) kind: Kind,
    pub(super) argument: Value,
    pub(super) expected: Value,
    pub(super) result: Value,
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) timed_out: bool,
}

impl Call {
    fn name(&self) -> String {
        format!("{:?}", self.kind).to_lowercase()
    }

    pub(super) fn is_lookup(&self) -> bool {
        matches!(self.kind, Kind::Get | Kind::Dequeue)
    }

    fn found(&self) -> bool {
        self.is_lookup() && !self.result.is_null()
    }

    fn swapped(&self) -> bool {
        self.result == true
    }

    /// Returns the value that a lookup found, or else `zero`.
    fn value_or(&self, zero: &Value) -> Value {
        if self.found() { self.result.clone() } else { zero.clone() }
    }

    pub(super) fn to_native(&self, client: usize) -> Value {
        let argument = if self.kind == Kind::Cas {
            json!([self.expected, self.argument])
        } else {
            self.argument.clone()
        };
        json!({
            "client": client, "key": "k", "f": self.name(), "arg": argument, "ret": self.result,
            "call": self.start, "return": (!self.timed_out).then_some(self.end),
        })
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Language {
    Go,
    Python,
    Java,
}

/// What a program's `ok` or `success` says.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Flag {
    /// There is no such field.
    Missing,
    /// A lookup found a value, or a compare-and-set swapped. Updates leave the field unset.
    Answer,
    /// Like `Answer`, but updates set it.
    AnswerOrDone,
    /// The operation did not time out.
    Success,
}

/// How a program marks a timeout, besides with [`Flag::Success`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Timeout {
    Unmarked,
    Error,
    /// An error, and a return time that was never set.
    ErrorWithoutEnd,
    Unknown,
    Status,
    /// A word in the place of the result.
    Result,
}

/// The choices of one program.
#[derive(Debug)]
pub(super) struct Serializer {
    pub(super) language: Language,
    /// The zero value of the stored type.
    pub(super) zero: Value,
    flag: Flag,
    timeout: Timeout,
    /// Whether lookups have a field `found`, unless the flag says that.
    has_found: bool,
    /// Whether unset fields are left out, as with Go's `omitempty` or Jackson's `NON_NULL`.
    omits: bool,
    is_table: bool,
}

pub(super) fn choose<T: Clone>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len())].clone()
}

impl Serializer {
    pub(super) fn draw(rng: &mut Rng, zero: Value) -> Self {
        use {Flag as F, Timeout as T};

        let language = choose(rng, &[Language::Go, Language::Python, Language::Java]);
        let (flags, timeouts): (&[F], &[T]) = match language {
            Language::Go => (
                &[F::Missing, F::Answer, F::AnswerOrDone, F::Success],
                &[T::Unmarked, T::Unmarked, T::Error, T::ErrorWithoutEnd, T::Unknown],
            ),
            Language::Python => {
                (&[F::Missing, F::Missing, F::Success], &[T::Unmarked, T::Error, T::Status, T::Result])
            }
            Language::Java => {
                (&[F::Missing, F::AnswerOrDone, F::Success], &[T::Unmarked, T::Error, T::Status])
            }
        };
        Self {
            language,
            zero,
            flag: choose(rng, flags),
            timeout: choose(rng, timeouts),
            has_found: rng.below(2) == 0,
            omits: rng.below(4) == 0,
            is_table: language == Language::Python && rng.below(2) == 0,
        }
    }

    pub(super) fn can_time_out(&self) -> bool {
        self.timeout != Timeout::Unmarked || self.flag == Flag::Success
    }

    /// Returns whether a stored zero value looks different from no value. Otherwise, no reader could recover the history.
    pub(super) fn can_store_zero(&self) -> bool {
        match self.language {
            Language::Go => self.has_found || self.is_flag_an_answer(),
            Language::Python => !self.is_table || self.zero == 0,
            Language::Java => true,
        }
    }

    /// Returns whether `Swapped` is omitted everywhere. The file then has the same bytes as one in which `Ok` is that answer.
    pub(super) fn loses_answers(&self, calls: &[Call]) -> bool {
        self.language == Language::Go
            && self.omits
            && self.flag == Flag::Success
            && calls.iter().any(|call| call.kind == Kind::Cas)
            && !calls.iter().any(Call::swapped)
    }

    fn is_flag_an_answer(&self) -> bool {
        matches!(self.flag, Flag::Answer | Flag::AnswerOrDone)
    }

    fn flag_of(&self, call: &Call) -> Option<bool> {
        match self.flag {
            Flag::Missing => None,
            Flag::AnswerOrDone if !call.is_lookup() && call.kind != Kind::Cas => Some(!call.timed_out),
            Flag::Answer | Flag::AnswerOrDone => Some(call.found() || call.swapped()),
            Flag::Success => Some(!call.timed_out),
        }
    }

    pub(super) fn write(&self, calls: &[Call]) -> String {
        let records = calls.iter().enumerate().map(|(client, call)| match self.language {
            Language::Go => self.go_operation(client, call),
            Language::Python => self.python_dictionary(client, call),
            Language::Java => self.java_bean(client, call),
        });
        if self.is_table {
            return data_frame(&records.collect::<Vec<_>>());
        }
        records.map(|record| self.without_unset(record).to_string() + "\n").collect()
    }

    fn without_unset(&self, mut record: Value) -> Value {
        let Some(fields) = record.as_object_mut().filter(|_| self.omits) else { return record };
        fields.retain(|_, value| !value.is_null());
        if let Some(Value::Object(output)) = fields.get_mut("Output") {
            output.retain(|_, value| *value != self.zero && *value != false && *value != "");
        }
        record
    }

    fn go_operation(&self, client: usize, call: &Call) -> Value {
        let mut output = json!({ "Value": call.value_or(&self.zero) });
        if let Some(flag) = self.flag_of(call) {
            output["Ok"] = json!(flag);
        }
        if !self.is_flag_an_answer() {
            output["Swapped"] = json!(call.swapped());
            if self.has_found {
                output["Found"] = json!(call.found());
            }
        }
        match self.timeout {
            Timeout::Unmarked => {}
            Timeout::Unknown => output["Unknown"] = json!(call.timed_out),
            _ => output["Err"] = json!(if call.timed_out { "context deadline exceeded" } else { "" }),
        }

        let [argument, expected] =
            [&call.argument, &call.expected].map(|value| if value.is_null() { &self.zero } else { value });
        let end = if call.timed_out && self.timeout == Timeout::ErrorWithoutEnd { 0 } else { call.end };
        json!({
            "ClientId": client, "Call": call.start, "Return": end, "Output": output,
            "Input": { "Op": call.name(), "Key": "k", "Value": argument, "Expected": expected },
        })
    }

    fn python_dictionary(&self, client: usize, call: &Call) -> Value {
        let mut record = json!({
            "client": client, "op": call.name(), "key": "k", "value": call.argument, "expected": call.expected,
            "result": call.result, "start": call.start, "end": call.end,
        });
        if let Some(flag) = self.flag_of(call) {
            record["ok"] = json!(flag);
        }
        match self.timeout {
            Timeout::Error => record["error"] = json!(call.timed_out.then_some("TimeoutError()")),
            Timeout::Status => record["status"] = json!(if call.timed_out { "timeout" } else { "ok" }),
            Timeout::Result if call.timed_out => record["result"] = json!("timeout"),
            _ => {}
        }
        record
    }

    fn java_bean(&self, client: usize, call: &Call) -> Value {
        let mut record = json!({
            "threadId": client, "operation": call.name().to_uppercase(), "key": "k", "value": call.argument,
            "expected": call.expected, "result": call.value_or(&Value::Null), "startNanos": call.start,
            "endNanos": call.end,
        });
        if let Some(flag) = self.flag_of(call) {
            record["success"] = json!(flag);
        }
        if !self.is_flag_an_answer() {
            record["swapped"] = json!(call.swapped());
        }
        // A primitive cannot be `null`.
        if self.has_found && self.zero == 0 {
            record["result"] = call.value_or(&self.zero);
            record["found"] = json!(call.found());
        }
        match self.timeout {
            Timeout::Error => record["exception"] = json!(call.timed_out.then_some("TimeoutException")),
            Timeout::Status => record["status"] = json!(if call.timed_out { "TIMEOUT" } else { "OK" }),
            _ => {}
        }
        record
    }
}

/// Writes records as pandas does, which turns a column of integers with a gap into decimals.
fn data_frame(records: &[Value]) -> String {
    let columns: Vec<&String> = records[0].as_object().map(Map::keys).unwrap().collect();
    let mut lines = vec![columns.iter().map(|name| name.as_str()).collect::<Vec<_>>().join(",")];
    for record in records {
        let cells = columns.iter().map(|&name| match &record[name] {
            Value::Null => String::new(),
            Value::Bool(flag) => if *flag { "True" } else { "False" }.to_owned(),
            Value::Number(number) if records.iter().any(|other| other[name].is_null()) => {
                format!("{number}.0")
            }
            Value::String(text) => text.clone(),
            other => other.to_string(),
        });
        lines.push(cells.collect::<Vec<_>>().join(","));
    }
    lines.join("\n") + "\n"
}
