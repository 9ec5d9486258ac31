//! Writes a history as a program in Go, Python, Java, Rust or JavaScript would, with zero values, omitted fields and the
//! errors of its client library.

use serde_json::{Map, Value, json};

use crate::results::stores::Rng;

/// What client libraries report for a key that does not exist. The key is `k`.
pub(super) const MISSING_KEY_ERRORS: [&str; 32] = [
    "redis: nil",
    "redigo: nil returned",
    "leveldb: not found",
    "pebble: not found",
    "Key not found",
    "ErrNoKey",
    "404 Not Found",
    "HTTP 404",
    "sql: no rows in result set",
    "mongo: no documents in result",
    "memcache: cache miss",
    "zk: node does not exist",
    "nats: key not found",
    "100: Key not found (/k) [1234567]",
    "rpc error: code = NotFound desc = key not found",
    "NoSuchKey: The specified key does not exist.",
    "open /data/k: no such file or directory",
    "not exist",
    "KeyError('k')",
    "'k'",
    "NoNodeError()",
    "Item matching query does not exist.",
    "NoResultFound",
    "KeeperErrorCode = NoNode for /k",
    "java.util.NoSuchElementException: No value present",
    "EmptyResultDataAccessException",
    "DocumentNotFoundException",
    "RowNotFound",
    "Query returned no rows",
    "Response was of incompatible type (response was nil)",
    "LEVEL_NOT_FOUND",
    "ENOENT",
];

/// An error for a missing key whose words do not say so.
pub(super) const OPAQUE_ERROR: &str = "E1042";

/// Errors that say nothing about the key, although some have the words of those that do.
pub(super) const UNRELATED_ERRORS: [&str; 14] = [
    "context deadline exceeded",
    "TimeoutError()",
    "TimeoutException",
    "connection refused",
    "dial tcp 10.0.0.1:2379: connect: no route to host",
    "dial tcp: lookup db: no such host",
    "getaddrinfo ENOTFOUND db",
    "etcdserver: no leader",
    "leader not found",
    "session does not exist",
    "Empty reply from server",
    "unexpected EOF",
    "503 Service Unavailable",
    "internal error",
];

/// Errors of a store that is not serving reads, whose words say nothing.
pub(super) const UNLISTED_ERRORS: [&str; 3] = ["E77", "read index pending", "ReplicaLaggingException"];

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
    /// The error, if it timed out.
    pub(super) error: &'static str,
}

impl Call {
    fn name(&self) -> String {
        format!("{:?}", self.kind).to_lowercase()
    }

    pub(super) fn is_lookup(&self) -> bool {
        matches!(self.kind, Kind::Get | Kind::Dequeue)
    }

    pub(super) fn found(&self) -> bool {
        self.is_lookup() && !self.result.is_null()
    }

    pub(super) fn is_miss(&self) -> bool {
        self.is_lookup() && !self.timed_out && !self.found()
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
    Rust,
    JavaScript,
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
    /// An error without a message, as `str(TimeoutError())` is.
    EmptyError,
    /// The status `error`, and a message in another field.
    Message,
    /// Only a field `code`, with these values for a response and for a timeout, as JSON.
    Code(&'static str, &'static str),
    /// Only a field such as `error_msg`.
    ErrorMessage,
    /// The HTTP status 0.
    StatusZero,
    /// Only this return time, as JSON.
    End(&'static str),
    /// Only Go's zero time, among dates.
    ZeroTime,
}

/// The choices of one program.
#[derive(Debug)]
#[allow(clippy::struct_excessive_bools)] // each is drawn by itself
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
    /// Whether a Go program has no objects for the request and the response.
    is_flat: bool,
    /// The error that a lookup reports if it finds nothing.
    miss: Option<&'static str>,
    /// The habits of a program that builds its own records. A Go program has none.
    habits: Habits,
}

/// Departures from the usual flat record.
#[derive(Debug, Default)]
struct Habits {
    /// What a lookup returns in the place of `null`.
    miss_result: Option<Value>,
    has_numbers_as_text: bool,
    /// The name of an object that holds the operation, its key and its arguments.
    request: Option<&'static str>,
    /// Unfamiliar names for the call time, the return time, the operation, the argument and the result.
    names: [Option<&'static str>; 5],
}

impl Habits {
    fn draw(rng: &mut Rng, is_table: bool, reports_misses: bool) -> Self {
        let word: String =
            (0..3 + rng.below(5)).map(|_| choose(rng, &['x', 'q', 'z', 'K', 'w', '_'])).collect();
        let results = [
            json!("NotFound"),
            json!("(nil)"),
            json!("no such key"),
            json!("<nil>"),
            json!(-1),
            json!(-999),
            json!(word),
        ];
        let miss_result = sometimes(rng, 3, &results).filter(|_| !reports_misses);
        let names = [
            ["t0", "issued", "before_ns"],
            ["t1", "done_ns", "after_ns"],
            ["what", "instr", "opcode"],
            ["datum", "written", "blob"],
            ["got", "seen", "observed"],
        ];
        Self {
            miss_result,
            has_numbers_as_text: rng.below(4) == 0,
            request: sometimes(rng, 4, &["op", "operation", "cmd", "job"]).filter(|_| !is_table),
            names: names.map(|names| sometimes(rng, 8, &names)),
        }
    }

    fn apply(&self, mut record: Value, call: &Call) -> Value {
        const USUAL: [&[&str]; 5] = [
            &["start", "startNanos", "start_ns", "startTime"],
            &["end", "endNanos", "end_ns", "endTime"],
            &["op", "operation"],
            &["value"],
            &["result"],
        ];
        if let Some(result) = self.miss_result.as_ref().filter(|_| call.is_miss()) {
            record["result"] = result.clone();
        } else if self.has_numbers_as_text && call.result.is_number() {
            record["result"] = json!(call.result.to_string());
        }

        let Value::Object(mut fields) = record else { unreachable!() };
        let mut request = Map::new();
        for (index, (usual, name)) in USUAL.into_iter().zip(self.names).enumerate() {
            let usual = usual.iter().find(|usual| fields.contains_key(**usual)).unwrap();
            let value = fields.remove(*usual).unwrap();
            let is_in_request = self.request.is_some() && matches!(index, 2 | 3);
            let name = name.unwrap_or(if is_in_request && index == 2 { "kind" } else { usual });
            if is_in_request { &mut request } else { &mut fields }.insert(name.to_owned(), value);
        }
        if let Some(name) = self.request {
            request.extend(
                ["key", "expected", "expectedValue"].iter().filter_map(|name| fields.remove_entry(*name)),
            );
            fields.insert(name.to_owned(), Value::Object(request));
        }
        Value::Object(fields)
    }
}

/// Returns one of the choices in one of `times` draws.
fn sometimes<T: Clone>(rng: &mut Rng, times: usize, choices: &[T]) -> Option<T> {
    (rng.below(times) == 0).then(|| choose(rng, choices))
}

pub(super) fn choose<T: Clone>(rng: &mut Rng, choices: &[T]) -> T {
    choices[rng.below(choices.len())].clone()
}

impl Serializer {
    pub(super) fn draw(rng: &mut Rng, zero: Value) -> Self {
        use {Flag as F, Timeout as T};
        const GREATEST: Timeout = T::End("9223372036854775807");

        let language = choose(
            rng,
            &[
                Language::Go,
                Language::Go,
                Language::Python,
                Language::Java,
                Language::Rust,
                Language::JavaScript,
            ],
        );
        let (flags, timeouts): (&[F], &[T]) = match language {
            Language::Go => (
                &[F::Missing, F::Answer, F::AnswerOrDone, F::Success],
                &[
                    T::Unmarked,
                    T::Unmarked,
                    T::Error,
                    T::Error,
                    T::ErrorWithoutEnd,
                    T::Unknown,
                    T::Code("0", "4"),
                    T::ErrorMessage,
                    T::StatusZero,
                    T::ZeroTime,
                    T::End("0"),
                    GREATEST,
                ],
            ),
            Language::Python => (
                &[F::Missing, F::Missing, F::Success],
                &[
                    T::Unmarked,
                    T::Error,
                    T::Status,
                    T::Result,
                    T::EmptyError,
                    T::Message,
                    T::ErrorMessage,
                    T::Code("200", "0"),
                    T::End("\"inf\""),
                ],
            ),
            Language::Java => (
                &[F::Missing, F::AnswerOrDone, F::Success],
                &[
                    T::Unmarked,
                    T::Error,
                    T::Status,
                    T::ErrorMessage,
                    T::Code("0", "-1"),
                    T::End("-1"),
                    GREATEST,
                ],
            ),
            Language::Rust => (&[F::Missing], &[T::Error, T::Error, T::End("18446744073709551615")]),
            Language::JavaScript => (
                &[F::Missing, F::Success],
                &[
                    T::Unmarked,
                    T::Error,
                    T::StatusZero,
                    T::Code("null", "\"ETIMEDOUT\""),
                    T::End("9007199254740991"),
                    T::End("null"),
                ],
            ),
        };
        let timeout = choose(rng, timeouts);
        let has_errors = matches!(timeout, T::Error | T::ErrorWithoutEnd | T::EmptyError | T::Message);
        let miss = if rng.below(3) == 0 { OPAQUE_ERROR } else { choose(rng, &MISSING_KEY_ERRORS) };
        let mut serializer = Self {
            language,
            zero,
            flag: choose(rng, flags),
            timeout,
            has_found: rng.below(2) == 0,
            omits: rng.below(4) == 0,
            // A table cannot tell an empty error from none.
            is_table: language == Language::Python && timeout != T::EmptyError && rng.below(2) == 0,
            is_flat: rng.below(2) == 0,
            miss: (has_errors && rng.below(2) == 0).then_some(miss),
            habits: Habits::default(),
        };
        if language != Language::Go {
            let has_found = language == Language::Java && serializer.has_found;
            let reports_misses = serializer.miss.is_some()
                || serializer.is_flag_an_answer()
                || has_found
                || timeout == T::StatusZero;
            serializer.habits = Habits::draw(rng, serializer.is_table, reports_misses);
        }
        serializer
    }

    pub(super) fn can_time_out(&self) -> bool {
        self.timeout != Timeout::Unmarked || self.flag == Flag::Success
    }

    /// Returns whether a stored zero value looks different from no value. Otherwise, no reader could recover the history.
    pub(super) fn can_store_zero(&self) -> bool {
        match self.language {
            Language::Go => self.has_found || self.is_flag_an_answer(),
            Language::Python => !self.is_table || self.zero == 0,
            Language::Java | Language::Rust | Language::JavaScript => true,
        }
    }

    /// Returns whether `Swapped` is omitted everywhere. The file then has the same bytes as one in which `Ok` or the
    /// status is that answer.
    pub(super) fn loses_answers(&self, calls: &[Call]) -> bool {
        self.language == Language::Go
            && self.omits
            && (self.flag == Flag::Success || self.timeout == Timeout::StatusZero)
            && calls.iter().any(|call| call.kind == Kind::Cas)
            && !calls.iter().any(Call::swapped)
    }

    /// Returns whether timeouts are marked only by what they lack, and no update shows what that is.
    pub(super) fn hides_timeouts(&self, calls: &[Call]) -> bool {
        let is_blank = match self.timeout {
            Timeout::EmptyError | Timeout::StatusZero | Timeout::Code(..) => true,
            Timeout::Unmarked => self.omits && matches!(self.language, Language::Go | Language::JavaScript),
            _ => false,
        };
        let is_update = |call: &Call| matches!(call.kind, Kind::Put | Kind::Enqueue | Kind::Increment);
        is_blank
            && calls.iter().any(|call| call.timed_out)
            && !calls.iter().any(|call| is_update(call) && !call.timed_out)
    }

    fn is_flag_an_answer(&self) -> bool {
        matches!(self.flag, Flag::Answer | Flag::AnswerOrDone)
    }

    fn flag_of(&self, call: &Call) -> Option<bool> {
        match self.flag {
            Flag::Missing => None,
            Flag::AnswerOrDone if !call.is_lookup() && call.kind != Kind::Cas => Some(!call.timed_out),
            Flag::Answer | Flag::AnswerOrDone => Some(call.found() || call.swapped()),
            Flag::Success => Some(!call.timed_out && self.error_of(call).is_none()),
        }
    }

    fn error_of(&self, call: &Call) -> Option<&'static str> {
        match self.timeout {
            _ if call.is_miss() => self.miss,
            Timeout::EmptyError => call.timed_out.then_some(""),
            _ => call.timed_out.then_some(call.error),
        }
    }

    /// Adds the field that is the only mark of a timeout, under the name for a code or the one for a message.
    fn add_mark(&self, record: &mut Value, call: &Call, [code, message]: [&str; 2]) {
        match (self.timeout, self.error_of(call)) {
            (Timeout::Code(answered, timed_out), _) => {
                record[code] =
                    serde_json::from_str(if call.timed_out { timed_out } else { answered }).unwrap();
            }
            (Timeout::ErrorMessage, None) if self.language == Language::Go => record[message] = json!(""),
            (Timeout::ErrorMessage, error) => record[message] = json!(error),
            _ => {}
        }
    }

    fn times_of(&self, call: &Call) -> [Value; 2] {
        let date = |time: usize| json!(format!("2026-03-04T10:00:00.{time:03}Z"));
        let end = match self.timeout {
            Timeout::ZeroTime if call.timed_out => json!("0001-01-01T00:00:00Z"),
            Timeout::ZeroTime => date(call.end),
            Timeout::ErrorWithoutEnd if call.timed_out => json!(0),
            Timeout::End(end) if call.timed_out => serde_json::from_str(end).unwrap(),
            _ => json!(call.end),
        };
        [if self.timeout == Timeout::ZeroTime { date(call.start) } else { json!(call.start) }, end]
    }

    pub(super) fn write(&self, calls: &[Call]) -> String {
        // A client goes on after a timeout.
        let records = (0..3).cycle().zip(calls).map(|(client, call)| {
            let record = match self.language {
                Language::Go => return self.go_operation(client, call),
                Language::Python => self.python_dictionary(client, call),
                Language::Java => self.java_bean(client, call),
                Language::Rust => self.rust_struct(client, call),
                Language::JavaScript => self.javascript_object(client, call),
            };
            self.habits.apply(record, call)
        });
        if self.is_table {
            return data_frame(&records.collect::<Vec<_>>());
        }
        records.map(|record| self.without_unset(record).to_string() + "\n").collect()
    }

    fn without_unset(&self, mut record: Value) -> Value {
        let Some(fields) = record.as_object_mut().filter(|_| self.omits) else { return record };
        fields.retain(|name, value| {
            !value.is_null() || name == "endTime" || Some(name.as_str()) == self.habits.names[1]
        });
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
            Timeout::Unknown => output["Unknown"] = json!(call.timed_out),
            Timeout::StatusZero => output["StatusCode"] = json!(http_status(call)),
            Timeout::Error | Timeout::ErrorWithoutEnd => {
                output["Err"] = json!(self.error_of(call).unwrap_or_default());
            }
            _ => {}
        }
        self.add_mark(&mut output, call, ["Code", "ErrMsg"]);
        let Value::Object(mut output) = output else { unreachable!() };
        if self.omits {
            output.retain(|name, value| {
                name == "StatusCode" || *value != self.zero && *value != false && *value != ""
            });
        }

        let [argument, expected] =
            [&call.argument, &call.expected].map(|value| if value.is_null() { &self.zero } else { value });
        let [start, end] = self.times_of(call);
        if !self.is_flat {
            return json!({
                "ClientId": client, "Call": start, "Return": end, "Output": output,
                "Input": { "Op": call.name(), "Key": "k", "Value": argument, "Expected": expected },
            });
        }

        // One field holds the value that was written or read.
        let mut record =
            json!({ "Client": client, "Op": call.name(), "Key": "k", "Start": start, "End": end });
        record.as_object_mut().unwrap().append(&mut output);
        if !call.argument.is_null() {
            record["Value"] = argument.clone();
        }
        if call.kind == Kind::Cas {
            record["Expected"] = expected.clone();
        }
        record
    }

    fn python_dictionary(&self, client: usize, call: &Call) -> Value {
        let [start, end] = self.times_of(call);
        let mut record = json!({
            "client": client, "op": call.name(), "key": "k", "value": call.argument, "expected": call.expected,
            "result": call.result, "start": start, "end": end,
        });
        if let Some(flag) = self.flag_of(call) {
            record["ok"] = json!(flag);
        }
        match self.timeout {
            Timeout::Error | Timeout::EmptyError => record["error"] = json!(self.error_of(call)),
            Timeout::Message => {
                record["status"] = json!(if self.error_of(call).is_some() { "error" } else { "ok" });
                record["message"] = json!(self.error_of(call));
            }
            Timeout::Status => record["status"] = json!(if call.timed_out { "timeout" } else { "ok" }),
            Timeout::Result if call.timed_out => record["result"] = json!("timeout"),
            _ => self.add_mark(&mut record, call, ["code", "error_msg"]),
        }
        record
    }

    fn java_bean(&self, client: usize, call: &Call) -> Value {
        let [start, end] = self.times_of(call);
        let mut record = json!({
            "threadId": client, "operation": call.name().to_uppercase(), "key": "k", "value": call.argument,
            "expectedValue": call.expected, "result": call.value_or(&Value::Null), "startNanos": start,
            "endNanos": end,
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
            Timeout::Error => record["exception"] = json!(self.error_of(call)),
            Timeout::Status => record["status"] = json!(if call.timed_out { "TIMEOUT" } else { "OK" }),
            _ => self.add_mark(&mut record, call, ["code", "errorMessage"]),
        }
        record
    }

    /// Writes the response as serde writes a `Result`.
    fn rust_struct(&self, client: usize, call: &Call) -> Value {
        let [start, end] = self.times_of(call);
        let mut record = json!({
            "client_id": client, "op": call.name(), "key": "k", "value": call.argument, "expected": call.expected,
            "result": call.result, "start_ns": start, "end_ns": end,
        });
        if self.timeout == Timeout::Error
            && let Some(error) = self.error_of(call)
        {
            record["result"] = json!({ "Err": error });
        }
        record
    }

    /// `JSON.stringify` leaves out whatever is `undefined`.
    fn javascript_object(&self, client: usize, call: &Call) -> Value {
        let [start, end] = self.times_of(call);
        let mut record = json!({
            "worker": client, "op": call.name(), "key": "k", "value": call.argument, "expected": call.expected,
            "result": call.result, "startTime": start, "endTime": end,
        });
        if let Some(flag) = self.flag_of(call).filter(|&flag| flag || !self.omits) {
            record["ok"] = json!(flag);
        }
        match (self.timeout, self.error_of(call)) {
            (Timeout::Error, Some(error)) => record["error"] = json!({ "name": "Error", "message": error }),
            (Timeout::StatusZero, _) => record["status"] = json!(http_status(call)),
            _ => self.add_mark(&mut record, call, ["code", "errorMessage"]),
        }
        record
    }
}

fn http_status(call: &Call) -> u16 {
    match call {
        Call { timed_out: true, .. } => 0,
        _ if call.is_miss() => 404,
        _ => 200,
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
