//! Interprets an event's value as the argument or result of its operation.
//!
//! ```text
//! :invoke :cas [1 2]   compare-and-set from 1 to 2
//! :ok     :cas [1 2]   repeats the argument: the swap succeeded
//! :ok     :read 2      the value that was read
//! ```
//!
//! A read's completion contains the value that was read. The completion of a write, append or compare-and-set
//! repeats the invocation's value or is a bare acknowledgement such as `nil`. A different value is an error,
//! unless most completions have one: see [`updates`](super::updates).
//! A compare-and-set may also return `true` or
//! `false`. A transaction's completion repeats its steps, with the result of each read. Other operations
//! return the results that [`operands`] reads, such as a dequeued element or a boolean.

use std::sync::Arc;

use anachron_sorted::SortedMap;
use anachron_syntax::edn::set_elements;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::literals;
use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

use super::aliases::parse_outcome_word;
use super::json_fields::ReportedOutcome;
use super::naming::names_option;
use super::offsets::is_log_transaction;
use super::pairing::{ClientEvent, EventType, Payload};
use super::registers::Registers;
use super::steps::{RawStep, Results, is_transaction};
use super::verb::{ArgumentShape, ResultShape, Verb};
use super::{operands, steps};

/// The byte offsets of an event and of its value.
#[derive(Clone, Copy, Debug)]
pub(super) struct EventOffsets {
    pub(super) event: usize,
    pub(super) value: usize,
}

/// Properties of a test run that determine how its values are interpreted. They are inferred from all of its
/// events.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct Workload {
    /// Whether elements are added or removed, in which case a read of `#{…}` returns a set of elements.
    has_elements: bool,
    /// Whether lock acquisitions specify an owner, in which case a release's value is also an owner.
    has_owners: bool,
    /// Whether transactions append to lists, in which case an empty list means that the key does not exist
    /// yet.
    has_appends: bool,
    /// Whether register values have the form `[version value]`.
    pub(super) has_versions: bool,
    /// Whether increments return the new count instead of repeating the amount.
    returns_counts: bool,
    /// Whether writes, appends and insertions return a result instead of repeating their argument.
    pub(super) returns_results: bool,
}

/// What the events so far reveal about their [`Workload`].
#[derive(Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct WorkloadEvidence {
    /// The properties that some event has suggested.
    seen: Workload,
    has_unversioned_reads: bool,
    reads_sets: bool,
    may_store_sets: bool,
    /// The value of each process's pending invocation, unless that is a read.
    arguments: Vec<Option<Value>>,
    /// For each kind of update, the number of completions that repeat their invocation, and the number that differ.
    counts: SortedMap<Verb, [usize; 2]>,
}

impl WorkloadEvidence {
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each event, and the call costs as much as the work
    pub(super) fn add(&mut self, event: &ClientEvent) {
        let has_set = matches!(event.value(), Some(Value::Literal(text)) if text.starts_with("#{"));
        if event.kind == EventType::Invoke {
            self.add_invocation(event);
        }
        if event.verb == Verb::Read {
            self.reads_sets |= has_set;
            return;
        }
        self.may_store_sets |= event.verb != Verb::Write || has_set;

        let process = event.client.index();
        if self.arguments.len() <= process {
            self.arguments.resize(process + 1, None);
        }
        if event.kind == EventType::Invoke {
            self.arguments[process] = Some(event.value().cloned().unwrap_or_default());
        } else if let Some(argument) = self.arguments[process].take()
            && event.kind == EventType::Ok
        {
            self.add_completion(event, &argument);
        }
    }

    pub(super) fn workload(&self) -> Workload {
        let has_versions = self.seen.has_versions && !self.has_unversioned_reads;
        // An occasional difference is more likely a mistake in the recording.
        let differs_often = self.counts.values().any(|&[same, different]| different >= same.max(2));
        Workload {
            // If reads return EDN sets although no write stores one, each write adds an element.
            has_elements: self.seen.has_elements || self.reads_sets && !self.may_store_sets,
            has_versions,
            returns_results: self.seen.returns_results && differs_often && !has_versions,
            ..self.seen
        }
    }

    #[inline]
    fn add_invocation(&mut self, event: &ClientEvent) {
        let seen = &mut self.seen;
        match (event.verb, event.value()) {
            (Verb::Add | Verb::Remove | Verb::Contains, _) => seen.has_elements = true,
            (Verb::Acquire, Some(value)) if *value != Value::Null => seen.has_owners = true,
            (Verb::Transaction, Some(Value::List(steps))) => {
                seen.has_appends = seen.has_appends || steps::has_append(steps);
            }
            (Verb::Transaction, None) => {
                let is_append = |step: &Step| matches!(step, Step::Append(..));
                seen.has_appends = seen.has_appends
                    || matches!(&event.payload, Payload::Steps(steps) if steps.iter().any(is_append));
            }
            (Verb::Read, Some(Value::List(pair))) if **pair == [Value::Null, Value::Null] => {
                seen.has_versions = true;
            }
            (Verb::Read, _) => self.has_unversioned_reads = true,
            _ => {}
        }
    }

    #[inline]
    fn add_completion(&mut self, event: &ClientEvent, argument: &Value) {
        let Some(value) = event.value() else { return };
        let differs = argument != value;
        if event.verb == Verb::Write || event.verb.adds_elements() {
            self.counts.entry(event.verb).or_default()[usize::from(differs)] += 1;
            self.seen.returns_results = self.seen.returns_results || differs && !is_ack(value);
        } else if event.verb.argument_shape() == ArgumentShape::Amount {
            self.seen.returns_counts |= differs && matches!(value, Value::Integer(_));
        }
    }
}

impl Workload {
    pub(super) fn infer(events: &[ClientEvent]) -> Self {
        let mut evidence = WorkloadEvidence::default();
        for event in events {
            evidence.add(event);
        }
        evidence.workload()
    }

    /// Returns the version in a register's `[version value]`.
    pub(super) fn version(self, verb: Verb, value: Option<&Value>) -> Option<Value> {
        self.versioned_part(verb, value, 0)
    }

    /// Returns the element at `index` of `[version value]`, if the workload has such values.
    #[inline]
    fn versioned_part(self, verb: Verb, value: Option<&Value>, index: usize) -> Option<Value> {
        let Some(Value::List(pair)) = value else { return None };
        let is_register = matches!(verb, Verb::Read | Verb::Write | Verb::CompareAndSet);
        (self.has_versions && is_register && pair.len() == 2).then(|| pair[index].clone())
    }

    /// Strips the version from a register's `[version value]`. Other values are returned unchanged.
    fn strip_version(self, verb: Verb, value: Option<Value>) -> Option<Value> {
        self.versioned_part(verb, value.as_ref(), 1).or(value)
    }
}

fn parse_transaction(value: &Value, at: usize, registers: &mut Registers) -> ParseResult<Arc<[Step]>> {
    Ok(steps::convert(&parse_steps(value, at)?, None, registers))
}

fn parse_steps(value: &Value, at: usize) -> ParseResult<Vec<RawStep<&Value>>> {
    literals::parse_steps(value).ok_or_else(|| {
        RawError::expected(
            at,
            "transaction steps such as `[:r KEY nil]`, `[:w KEY VALUE]` or `[:append KEY VALUE]`",
        )
    })
}

/// Returns the outcome of a transaction whose completion has `steps` and `results`. `at` is the offset of
/// the completion's value, and `call_at` that of the invocation.
pub(super) fn transaction_outcome(
    operation: &Operation,
    (steps, results): (&Arc<[Step]>, Results),
    at: usize,
    call_at: usize,
    workload: Workload,
) -> ParseResult<Outcome> {
    if !matches!(operation, Operation::Transaction(called) if Arc::ptr_eq(called, steps) || called == steps) {
        return Err(differs_from_invocation(operation, at, call_at));
    }
    // In a list-append workload, a read of an empty list becomes `null`, like a read of a missing key.
    let normalize = |result: &Value| if steps::is_empty_list(result) { Value::Null } else { result.clone() };
    Ok(Outcome::Ok(Reply::Value(Value::List(if workload.has_appends && results.has_empty_list {
        results.values.iter().map(normalize).collect()
    } else {
        results.values
    }))))
}

fn differs_from_invocation(operation: &Operation, at: usize, call_at: usize) -> RawError {
    let expected = format!("the same value as in the invocation of `{}`", operation.name());
    RawError::expected(at, expected).note_line("the invocation is", call_at)
}

/// Parses the operation of an `:invoke` event.
#[inline]
pub(super) fn parse_operation(
    verb: Verb,
    value: Option<Value>,
    offsets: EventOffsets,
    workload: Workload,
    registers: &mut Registers,
) -> ParseResult<Operation> {
    let EventOffsets { event: at, value: value_at } = offsets;
    let value = workload.strip_version(verb, value);
    let required =
        |value: Option<Value>| value.ok_or_else(|| RawError::expected(at, format!("a value for `{verb}`")));
    Ok(match verb {
        Verb::Dequeue | Verb::Transaction if matches!(&value, Some(Value::List(steps)) if is_log_transaction(steps)) => {
            Operation::Append(required(value)?)
        }
        // Some workloads, such as long fork, call a transaction `:read` or `:write`, depending on its steps.
        Verb::Read | Verb::Write if matches!(&value, Some(Value::List(steps)) if is_keyword_transaction(steps)) => {
            Operation::Transaction(parse_transaction(&required(value)?, value_at, registers)?)
        }
        Verb::Transaction => {
            Operation::Transaction(parse_transaction(&required(value)?, value_at, registers)?)
        }
        Verb::Release => match value.unwrap_or_default() {
            owner if workload.has_owners && owner != Value::Null => Operation::ReleaseAs(owner),
            Value::Integer(token) => Operation::ReleaseToken(token),
            _ => Operation::Release,
        },
        Verb::MultiRead | Verb::MultiWrite => {
            return Err(RawError::expected(at, "an operation that is supported in Jepsen-style histories")
                .found(format!("`{verb}`"))
                .note("use the JSON Lines format for multi-register operations"));
        }
        _ if matches!(verb.argument_shape(), ArgumentShape::Value | ArgumentShape::Pair) => {
            operands::operation(verb, required(value)?, value_at)?
        }
        _ => operands::operation(verb, value.unwrap_or_default(), value_at)?,
    })
}

/// Returns whether these are the steps of a transaction, and start with a keyword as they do in EDN.
pub(super) fn is_keyword_transaction(steps: &[Value]) -> bool {
    let Some(Value::List(step)) = steps.first() else { return false };
    matches!(step.first(), Some(Value::Literal(name)) if name.starts_with(':')) && is_transaction(steps)
}

/// Parses the value of an `:ok` event as the result of `operation`, whose invocation is at offset `call_at`.
pub(super) fn parse_result(
    verb: Verb,
    operation: &Operation,
    value: Option<Value>,
    at: EventOffsets,
    call_at: usize,
    workload: Workload,
    registers: &mut Registers,
) -> ParseResult<Outcome> {
    let ok = |reply: Reply| Ok(Outcome::Ok(reply));
    let Some(value) = workload.strip_version(verb, value) else {
        return match (operation, verb.result_shape()) {
            (Operation::Append(_), _) => ok(Reply::Done),
            (Operation::Contains(_) | Operation::Transaction(_), _) | (_, ResultShape::Value) => {
                Err(RawError::expected(at.event, format!("the result of `{}`", operation.name())))
            }
            (_, ResultShape::Bool) => ok(Reply::Answer(true)),
            _ => ok(Reply::Done),
        };
    };
    let ensure_same = |matches: bool| {
        if matches { Ok(()) } else { Err(differs_from_invocation(operation, at.value, call_at)) }
    };
    match operation {
        Operation::Append(_) if verb != Verb::Append => ok(Reply::Value(value)),
        Operation::Read if workload.has_elements && verb == Verb::Read => {
            ok(Reply::Value(set_to_list(value)))
        }
        Operation::Drain => ok(Reply::Value(drained_elements(value))),
        Operation::Transaction(_) => {
            let raw = parse_steps(&value, at.value)?;
            let steps = steps::convert(&raw, None, registers);
            transaction_outcome(operation, (&steps, steps::results(&raw)), at.value, call_at, workload)
        }
        Operation::Write(written)
        | Operation::Append(written)
        | Operation::Enqueue(written)
        | Operation::Push(written)
        | Operation::Insert(written)
        | Operation::PushAt(_, written) => {
            ensure_same(value == *written || is_ack(&value))?;
            ok(Reply::Done)
        }
        Operation::CompareAndSet { expected, new } if matches!(value, Value::Null | Value::List(_)) => {
            ensure_same(value == Value::Null || operands::pair(verb, &value, at.value)? == (expected, new))?;
            ok(Reply::Answer(true))
        }
        Operation::Add(element) | Operation::Remove(element) if value == *element => ok(Reply::Done),
        Operation::Increment(_)
            if matches!(value, Value::Integer(_))
                && !workload.returns_counts
                && !verb.always_returns_count() =>
        {
            ok(Reply::Done)
        }
        // An unfamiliar word may name the owner, but it may also be a rejection.
        _ if verb.result_shape() == ResultShape::Lock => {
            operands::outcome(verb, operation, value, at.value, &parse_outcome_word).map_err(|error| {
                error.note(format!(
                    "if every `:ok` grants the lock, and its value only names the owner, pass {} (for a log, check its history.edn)",
                    names_option(&format!("{verb}.ret=null"))
                ))
            })
        }
        _ => operands::outcome(verb, operation, value, at.value, &parse_outcome_word),
    }
}

/// Returns whether a result is a bare acknowledgement, such as `nil`, `true` or `:ok`.
fn is_ack(result: &Value) -> bool {
    match result {
        Value::Null => true,
        Value::Literal(text) | Value::Text(text) => {
            &**text == "true" || parse_outcome_word(text.trim_start_matches(':')) == Some(ReportedOutcome::Ok)
        }
        Value::Integer(_) | Value::List(_) => false,
    }
}

/// Returns the elements that a drain removed. `nil` becomes an empty list.
fn drained_elements(value: Value) -> Value {
    match set_to_list(value) {
        Value::Null => Value::List(Arc::default()),
        value => value,
    }
}

/// Converts a set literal to the list of its elements. Other values are returned unchanged.
fn set_to_list(value: Value) -> Value {
    match &value {
        Value::Literal(text) => set_elements(text).unwrap_or(value),
        _ => value,
    }
}
