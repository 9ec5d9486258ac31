//! Machine-readable output as JSON Lines: one object per line, with fields in a fixed order.
//!
//! Every object has `v` (the format version, 1) and `kind`. Later versions may add fields, so consumers
//! should ignore unknown ones. `docs/output-fields.json` lists the fields. A literal that is not valid JSON
//! is written as a string.
//!
//! Each record is returned as one line without a trailing newline. Terminal control characters and line
//! separators in untrusted text are escaped.

use std::fmt::Write as _;

use anachron_checker::Extent;
use anachron_formats::{Format, parse};
use anachron_history::{History, TimeUnit};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value, VirtualTime};
use serde_json::{Map, Value as Json, json};

use crate::cause::{Cause, CauseLine};
use crate::content::plain_text;
use crate::walkthrough::{CandidateOrder, CandidateOrders, WalkthroughStep};

mod event;
mod state;

pub use event::event;

/// The version of the format.
const VERSION: u64 = 1;

/// Formats a record of any kind: `v` and `kind`, followed by `fields`.
///
/// # Panics
/// Panics if `fields` is not a JSON object.
pub fn line(kind: &str, fields: Json) -> String {
    let Json::Object(fields) = fields else { panic!("`fields` must be a JSON object") };
    let mut object = Map::with_capacity(fields.len() + 2);
    object.insert("v".to_owned(), json!(VERSION));
    object.insert("kind".to_owned(), json!(kind));
    object.extend(fields);
    escape_unprintable(&Json::Object(object).to_string())
}

/// Adds a last field to a record that [`line()`] has formatted.
pub fn with_field(record: &str, name: &str, value: &Json) -> String {
    let fields = record.strip_suffix('}').expect("a record is an object");
    format!("{fields},\"{name}\":{}}}", escape_unprintable(&value.to_string()))
}

/// Escapes characters that JSON allows but that can confuse a terminal or a line-based parser, such as C1
/// control characters, Unicode line separators, direction marks and combining marks. JSON is ASCII outside
/// strings, so these occur only inside strings.
fn escape_unprintable(json: &str) -> String {
    // `serde_json` escapes every other ASCII control character.
    if json.is_ascii() && !json.contains('\x7f') {
        return json.to_owned();
    }
    let mut out = String::with_capacity(json.len());
    for c in json.chars() {
        let is_printable = c.is_ascii() && !c.is_ascii_control();
        if is_printable || c.escape_debug().count() == 1 {
            out.push(c);
            continue;
        }
        for unit in c.encode_utf16(&mut [0; 2]) {
            write!(out, "\\u{unit:04x}").expect("writing to a String cannot fail");
        }
    }
    out
}

/// The contents of a `start` record, which is written before a command runs.
#[derive(Clone, Copy, Debug)]
pub struct Start<'a> {
    /// The command, such as `run`, `check` or `sweep`.
    pub command: &'a str,
    /// The version of Anachron.
    pub version: &'a str,
    /// The scenario's ID, or `None` for `check`.
    pub scenario: Option<&'a str>,
    /// The variant's name.
    pub variant: Option<&'a str>,
    /// The seed, or the first of several.
    pub seed: Option<u64>,
}

/// Formats a `start` record.
pub fn start(start: &Start<'_>) -> String {
    let mut fields = json!({ "command": start.command, "version": start.version });
    set_optional(&mut fields, "scenario", start.scenario);
    set_optional(&mut fields, "variant", start.variant);
    set_optional(&mut fields, "seed", start.seed);
    line("start", fields)
}

fn set_optional<T: Into<Json>>(fields: &mut Json, name: &str, value: Option<T>) {
    if let Some(value) = value {
        fields[name] = value.into();
    }
}

fn ids(operations: &[OperationId]) -> Vec<u32> {
    operations.iter().map(|id| id.0).collect()
}

fn outcome_name(outcome: &Outcome) -> &'static str {
    match outcome {
        Outcome::Ok(_) => "ok",
        Outcome::Failed => "fail",
        Outcome::Unknown => "unknown",
    }
}

/// Formats an `operation` record: the fields of the native history format, plus the operation's ID and the
/// time unit. It includes the node that responded, if that is known: `"node":"n2"`.
pub fn operation(history: &History, id: OperationId, node: Option<&str>) -> String {
    let record = history.record(id);
    let (arg, ret) = argument_and_result(&record.operation, &record.outcome);
    let unit = match history.time_unit {
        TimeUnit::Nanoseconds => "ns",
        TimeUnit::EventIndex => "event",
        TimeUnit::Unstated => "unstated",
    };
    let mut fields = json!({
        "id": id.0,
        "client": history.client_name(record.client),
        "key": history.key_name(record.key),
        "f": record.operation.name(),
        "arg": arg,
        "ret": ret,
        "call": record.call.0,
        "return": record.returned().map(|time| time.0),
        "end": record.end.map(|time| time.0),
        "outcome": outcome_name(&record.outcome),
        "unit": unit,
    });
    if let Some(raw) = record.operation.as_raw() {
        (fields["f"], fields["arg"], fields["ret"]) =
            (json!(raw.f), json_value(&raw.arg), json_value(&raw.ret));
        raw.named_fields().for_each(|(name, value)| fields["fields"][name] = json_value(value));
    }
    set_optional(&mut fields, "node", node);
    line("operation", fields)
}

fn argument_and_result(operation: &Operation, outcome: &Outcome) -> (Json, Json) {
    let arg = match operation {
        Operation::CompareAndSet { expected, new } => json!([json_value(expected), json_value(new)]),
        Operation::MultiRead(names) => names.iter().map(|name| json!(&**name)).collect(),
        Operation::MultiWrite(pairs) => {
            Json::Object(pairs.iter().map(|(name, value)| (name.to_string(), json_value(value))).collect())
        }
        Operation::Transaction(_) => operation.arguments().iter().map(json_value).collect(),
        other => other.arguments().first().map_or(Json::Null, json_value),
    };
    let ret = match outcome {
        Outcome::Ok(Reply::Value(value)) => json_value(value),
        Outcome::Ok(Reply::Answer(flag)) => json!(flag),
        Outcome::Ok(Reply::Done) | Outcome::Failed | Outcome::Unknown => Json::Null,
    };
    (arg, ret)
}

/// Converts a value to JSON. A literal that is valid JSON, such as `1.5` or `true`, is not quoted.
pub fn json_value(value: &Value) -> Json {
    match value {
        Value::Null => Json::Null,
        Value::Integer(number) => json!(number),
        Value::Text(text) => json!(&**text),
        Value::List(values) => values.iter().map(json_value).collect(),
        Value::Literal(text) => serde_json::from_str(text).unwrap_or_else(|_| json!(&**text)),
    }
}

/// Converts JSON to a value as the history parser does. This is the inverse of [`json_value`].
///
/// # Errors
/// Fails if the JSON does not represent a value.
pub fn value(json: &Json) -> Result<Value, String> {
    let line = json!({ "client": 0, "f": "write", "arg": json, "call": 0, "return": 1 });
    let parsed = parse(line.to_string().as_bytes(), Some(Format::JsonLines));
    let history =
        parsed.map_err(|error| format!("expected {}, found {}", error.expected, error.found))?.history;
    match history.records.first().map(|record| &record.operation) {
        Some(Operation::Write(value)) => Ok(value.clone()),
        other => unreachable!("a line with one write was read as {other:?}"),
    }
}

/// The verdict on a file.
#[derive(Clone, Copy, Debug)]
pub struct FileVerdict<'a> {
    /// The path as the user gave it.
    pub file: &'a str,
    /// The model, such as `register` or `cas-register`.
    pub model: &'a str,
    /// The number of operations.
    pub operations: usize,
    /// `linearizable`, `not-linearizable`, `undecided`, or `nothing-observed` if no operation succeeded.
    pub verdict: &'a str,
    /// The wall-clock time spent checking, excluding parsing, in milliseconds.
    pub check_ms: f64,
}

/// Formats a `verdict` record.
pub fn file_verdict(verdict: &FileVerdict<'_>) -> String {
    line("verdict", file_verdict_fields(verdict))
}

/// Returns the fields of a [`file_verdict`], so that more can be added.
pub fn file_verdict_fields(verdict: &FileVerdict<'_>) -> serde_json::Value {
    json!({
        "file": verdict.file,
        "model": verdict.model,
        "operations": verdict.operations,
        "verdict": verdict.verdict,
        "check_ms": verdict.check_ms,
    })
}

/// The verdict on one object of a history.
#[derive(Clone, Copy, Debug)]
pub struct ObjectVerdict<'a> {
    /// The object's name.
    pub key: &'a str,
    /// The number of operations on the object.
    pub operations: usize,
    /// `linearizable`, `not-linearizable` or `undecided`.
    pub verdict: &'a str,
    /// The algorithm, such as `zones` or `search`.
    pub road: &'a str,
    /// The number of configurations explored.
    pub configurations: u64,
}

/// Formats an `object` record.
pub fn object_verdict(verdict: &ObjectVerdict<'_>) -> String {
    line(
        "object",
        json!({
            "key": verdict.key,
            "operations": verdict.operations,
            "verdict": verdict.verdict,
            "road": verdict.road,
            "configurations": verdict.configurations,
        }),
    )
}

/// The result for one consistency level.
#[derive(Clone, Debug)]
pub struct LevelRecord<'a> {
    /// The path as the user gave it.
    pub file: &'a str,
    /// The level's stable name, such as `causal_memory`.
    pub level: &'a str,
    /// `holds`, `violated`, `undecided` or `not-defined`.
    pub state: &'a str,
    /// For a quantitative level, the smallest bound that holds, if there is one.
    pub least: Option<u64>,
    /// The kind of evidence, such as `order`, `cycle` or `thin-air`.
    pub evidence: Option<&'a str>,
    /// Why the level is violated, undecided or not defined.
    pub text: Option<String>,
    /// The operations involved in the violation.
    pub operations: &'a [OperationId],
    /// The orders that show that the level holds, each with its object or client.
    pub orders: Vec<(Option<&'a str>, &'a [OperationId])>,
}

/// Formats a `level` record.
pub fn level(record: &LevelRecord<'_>) -> String {
    let orders: Vec<Json> =
        record.orders.iter().map(|(owner, order)| json!({ "of": owner, "order": ids(order) })).collect();
    line(
        "level",
        json!({
            "file": record.file,
            "level": record.level,
            "state": record.state,
            "least": record.least,
            "evidence": record.evidence,
            "text": record.text,
            "operations": ids(record.operations),
            "orders": orders,
        }),
    )
}

/// The result of verifying a certificate.
#[derive(Clone, Copy, Debug)]
pub struct VerificationRecord<'a> {
    /// The path of the certificate.
    pub file: &'a str,
    /// The path of the history.
    pub history: &'a str,
    /// The certificate's model.
    pub model: &'a str,
    /// The verdict that the certificate claims.
    pub verdict: &'a str,
    /// Whether the certificate proves its verdict, or `None` if verification was inconclusive.
    pub proven: Option<bool>,
    /// The number of linearizations verified.
    pub orders: usize,
    /// The number of counterexamples verified.
    pub cores: usize,
    /// Why the verdict was not verified.
    pub why: Option<&'a str>,
}

/// Formats a `certified` record, which reports the result of verifying a certificate.
pub fn certified(record: &VerificationRecord<'_>) -> String {
    line(
        "certified",
        json!({
            "file": record.file,
            "history": record.history,
            "model": record.model,
            "verdict": record.verdict,
            "proven": record.proven,
            "orders": record.orders,
            "cores": record.cores,
            "why": record.why,
        }),
    )
}

/// The explanation of a violation.
#[derive(Clone, Copy, Debug)]
pub struct ExplanationRecord<'a> {
    /// The object's name.
    pub key: &'a str,
    /// The anomaly's stable name, such as `stale-read`.
    pub anomaly: &'a str,
    /// A one-line summary.
    pub headline: &'a str,
    /// The numbered operations, starting with `op1`.
    pub numbered: &'a [OperationId],
    /// The operations of the counterexample.
    pub core: &'a [OperationId],
    /// The steps of the explanation.
    pub sentences: &'a [String],
    /// The trace events that led to the violation.
    pub cause: &'a [CauseLine],
}

/// Formats an `explanation` record, with the cited faults and the replays of a tested cause.
pub fn explanation(record: &ExplanationRecord<'_>, tested: Option<&Cause>) -> String {
    let cause: Vec<Json> =
        record.cause.iter().map(|line| json!({ "at_ns": line.at.0, "text": line.text })).collect();
    let mut fields = json!({
        "key": record.key,
        "anomaly": record.anomaly,
        "headline": record.headline,
        "numbered": ids(record.numbered),
        "core": ids(record.core),
        "sentences": record.sentences,
        "story": cause,
    });
    set_optional(&mut fields, "faults", tested.map(|cause| json!(cause.faults)));
    set_optional(&mut fields, "replays", tested.map(|cause| json!(cause.replays)));
    line("explanation", fields)
}

/// Formats a walkthrough step as a `moment` record. Steps are numbered from 1. A step of kind `orders` also
/// lists the orders that are consistent with real time.
pub fn walkthrough_step(number: usize, step: &WalkthroughStep, orders: &CandidateOrders) -> String {
    let mut fields = json!({
        "number": number,
        "what": step.kind,
        "at_ns": step.at.0,
        "sentence": plain_text(&step.sentence),
        "operations": ids(&step.operations),
    });
    if step.kind == "orders" {
        let order = |row: &CandidateOrder| {
            let steps: Vec<OperationId> = row.steps.iter().map(|step| step.operation).collect();
            json!({ "operations": ids(&steps), "breaks": row.breaks })
        };
        fields["orders"] = orders.rows.iter().map(order).collect();
    }
    line("moment", fields)
}

/// Formats an `extent` record: the number of anomalous results, and the times of the first and last.
pub fn extent(extent: &Extent) -> String {
    let Extent { wrong, stale, reads, answers, first, last, complete } = extent;
    line(
        "extent",
        json!({
            "wrong": wrong,
            "stale": stale,
            "of": answers,
            "answers": if *reads { "reads" } else { "all" },
            "first": first.0,
            "last": last.0,
            "complete": complete,
        }),
    )
}

/// The result of a run.
#[derive(Clone, Copy, Debug)]
pub struct Run<'a> {
    /// The scenario's ID.
    pub scenario: &'a str,
    /// The variant's name.
    pub variant: &'a str,
    /// The seed.
    pub seed: u64,
    /// `linearizable`, `not-linearizable`, `undecided`, or `nothing-observed` if no operation succeeded.
    pub verdict: &'a str,
    /// The kind of the anomaly, if there is one.
    pub anomaly: Option<&'a str>,
    /// The run's fingerprint in hexadecimal.
    pub fingerprint: &'a str,
    /// The engine version. With another version, the same seed may produce a different run.
    pub engine: u32,
    /// The number of operations in the history.
    pub operations: usize,
    /// The number of operations with an unknown outcome.
    pub unknown: usize,
    /// The number of messages sent.
    pub messages: u64,
    /// The number of messages lost.
    pub lost: u64,
    /// The time at which the last operation ended.
    pub end: VirtualTime,
    /// Whether the replicas converged after healing, if that was checked.
    pub converged: Option<bool>,
    /// Whether an operation completed after healing, if that was checked.
    pub progressed: Option<bool>,
    /// The command that replays the run.
    pub replay: &'a str,
}

/// Formats a `run` record, and adds the fields of `extra`.
pub fn run(run: &Run<'_>, extra: Json) -> String {
    let fields = json!({
        "scenario": run.scenario,
        "variant": run.variant,
        "seed": run.seed,
        "verdict": run.verdict,
        "anomaly": run.anomaly,
        "fingerprint": run.fingerprint,
        "engine": run.engine,
        "operations": run.operations,
        "unknown": run.unknown,
        "messages": run.messages,
        "lost": run.lost,
        "end_ns": run.end.0,
        "converged": run.converged,
        "progressed": run.progressed,
        "replay": run.replay,
    });
    line("run", merge_fields(fields, extra))
}

fn merge_fields(mut fields: Json, extra: Json) -> Json {
    if let Json::Object(extra) = extra {
        extra.into_iter().for_each(|(name, value)| fields[name] = value);
    }
    fields
}

/// Formats a `progress` record.
pub fn progress(done: u64, total: u64, violations: u64) -> String {
    line("progress", json!({ "done": done, "total": total, "violations": violations }))
}

/// Formats an `error` record for invalid input. Lines and columns are numbered from 1.
pub fn error(file: &str, position: Option<(u64, u64)>, message: &str) -> String {
    let mut fields = json!({ "file": file });
    set_optional(&mut fields, "line", position.map(|(line, _)| line));
    set_optional(&mut fields, "column", position.map(|(_, column)| column));
    set_optional(&mut fields, "message", Some(message));
    line("error", fields)
}
