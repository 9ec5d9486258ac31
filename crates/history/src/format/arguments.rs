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
//! return the same results as in [`json_lines`](super::json_lines), such as a dequeued element or a boolean.

use std::sync::Arc;

use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Operation, Outcome, Reply, Step, Value};

use super::aliases::parse_outcome_word;
use super::disambiguate::is_release;
use super::edn::set_elements;
use super::error::{ParseResult, RawError};
use super::json_fields::ReportedOutcome;
use super::offsets::is_log_transaction;
use super::pairing::{ClientEvent, EventType, Payload};
use super::registers::Registers;
use super::steps::{RawStep, Results, is_transaction};
use super::verb::{ArgumentShape, Verb};
use super::{results, steps};

/// The byte offsets of an event and of its value.
#[derive(Clone, Copy, Debug)]
pub(super) struct EventOffsets {
    pub(super) event: usize,
    pub(super) value: usize,
}

/// Properties of a test run that determine how its values are interpreted. They are inferred from all of its
/// events.
#[derive(Default, Debug)]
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
    /// The interned names of the registers that transactions access.
    registers: Registers,
}

impl Workload {
    pub(super) fn infer(events: &[ClientEvent]) -> Self {
        let mut workload = Self::default();
        let mut has_unversioned_reads = false;
        let mut has_only_transactions = true;
        for event in events {
            has_only_transactions &= event.verb == Verb::Transaction;
            match (event.verb, event.value()) {
                _ if event.kind != EventType::Invoke => {}
                (Verb::Add | Verb::Remove | Verb::Contains, _) => workload.has_elements = true,
                (Verb::Acquire, Some(value)) if *value != Value::Null => workload.has_owners = true,
                (Verb::Transaction, Some(Value::List(steps))) => {
                    workload.has_appends = workload.has_appends || steps::has_append(steps);
                }
                (Verb::Transaction, None) => {
                    let is_append = |step: &Step| matches!(step, Step::Append(..));
                    workload.has_appends = workload.has_appends
                        || matches!(&event.payload, Payload::Steps(steps) if steps.iter().any(is_append));
                }
                (Verb::Read, Some(Value::List(pair))) if **pair == [Value::Null, Value::Null] => {
                    workload.has_versions = true;
                }
                (Verb::Read, _) => has_unversioned_reads = true,
                _ => {}
            }
        }
        // The remaining properties do not apply to transactions, and each takes another pass over the events.
        if has_only_transactions {
            return workload;
        }
        workload.has_elements |= writes_add_to_a_set(events);
        workload.has_versions &= !has_unversioned_reads;
        workload.returns_counts = returns_counts(events);
        workload.returns_results = !workload.has_versions && returns_results(events);
        workload
    }

    /// Returns the version in a register's `[version value]`.
    pub(super) fn version(&self, verb: Verb, value: Option<&Value>) -> Option<Value> {
        let is_register = matches!(verb, Verb::Read | Verb::Write | Verb::CompareAndSet);
        match value {
            Some(Value::List(pair)) if self.has_versions && is_register && pair.len() == 2 => {
                Some(pair[0].clone())
            }
            _ => None,
        }
    }

    /// Strips the version from a register's `[version value]`. Other values are returned unchanged.
    fn strip_version(&self, verb: Verb, value: Option<Value>) -> Option<Value> {
        let is_register = matches!(verb, Verb::Read | Verb::Write | Verb::CompareAndSet);
        match &value {
            Some(Value::List(pair)) if self.has_versions && is_register && pair.len() == 2 => {
                Some(pair[1].clone())
            }
            _ => value,
        }
    }
}

/// Returns whether the history has only reads and writes, and a read returns an EDN set although no write
/// stores one. Each write must then add an element to a set.
fn writes_add_to_a_set(events: &[ClientEvent]) -> bool {
    let has_set =
        |event: &ClientEvent| matches!(event.value(), Some(Value::Literal(text)) if text.starts_with("#{"));
    events.iter().any(|event| event.verb == Verb::Read && has_set(event))
        && events.iter().all(|event| event.verb == Verb::Read || event.verb == Verb::Write && !has_set(event))
}

/// Returns whether, for some kind of update, at least two completions and at least half of them differ from their
/// invocations. An occasional difference is more likely a mistake in the recording.
fn returns_results(events: &[ClientEvent]) -> bool {
    let mut arguments: Vec<Option<&Value>> = Vec::new();
    let mut counts: SortedMap<Verb, [usize; 2]> = SortedMap::new();
    let mut has_result = false;
    for event in events.iter().filter(|event| event.verb == Verb::Write || event.verb.adds_elements()) {
        arguments.resize(arguments.len().max(event.client.index() + 1), None);
        let argument = &mut arguments[event.client.index()];
        match (event.kind, event.value()) {
            (EventType::Invoke, value) => *argument = value,
            (EventType::Ok, Some(value)) => {
                let differs = *argument != Some(value);
                counts.entry(event.verb).or_default()[usize::from(differs)] += 1;
                has_result = has_result || differs && !is_ack(value);
            }
            _ => {}
        }
    }
    has_result && counts.values().any(|&[same, different]| different >= same.max(2))
}

/// Returns whether any increment returns an integer other than its amount.
fn returns_counts(events: &[ClientEvent]) -> bool {
    let mut amounts: SortedMap<ClientId, Option<&Value>> = SortedMap::new();
    events.iter().filter(|event| event.verb.argument_shape() == ArgumentShape::Amount).any(
        |event| match event.kind {
            EventType::Invoke => {
                amounts.insert(event.client, event.value());
                false
            }
            EventType::Ok => {
                matches!(event.value(), Some(Value::Integer(_)))
                    && amounts.get(&event.client).is_some_and(|amount| *amount != event.value())
            }
            EventType::Fail | EventType::Info => false,
        },
    )
}

fn parse_transaction(value: &Value, at: usize, registers: &mut Registers) -> ParseResult<Arc<[Step]>> {
    Ok(steps::convert(&parse_steps(value, at)?, None, registers))
}

fn parse_steps(value: &Value, at: usize) -> ParseResult<Vec<RawStep<&Value>>> {
    steps::parse(value).ok_or_else(|| {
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
    workload: &Workload,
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
pub(super) fn parse_operation(
    verb: Verb,
    value: Option<Value>,
    offsets: EventOffsets,
    workload: &mut Workload,
) -> ParseResult<Operation> {
    let EventOffsets { event: at, value: value_at } = offsets;
    let value = workload.strip_version(verb, value);
    let required =
        |value: Option<Value>| value.ok_or_else(|| RawError::expected(at, format!("a value for `{verb}`")));
    Ok(match verb {
        Verb::Dequeue | Verb::Transaction if matches!(&value, Some(Value::List(steps)) if is_log_transaction(steps)) => {
            Operation::Append(required(value)?)
        }
        Verb::WriteIfVersion => {
            let (new, expected) = parse_pair(&required(value)?, value_at).map_err(|error| {
                error.map_expected(|_| format!("`[value version]` as the argument of `{verb}`"))
            })?;
            Operation::CompareAndSet { expected, new }
        }
        // Some workloads, such as long fork, call a transaction `:read` or `:write`, depending on its steps.
        Verb::Read | Verb::Write if matches!(&value, Some(Value::List(steps)) if starts_with_keyword(steps) && is_transaction(steps)) => {
            Operation::Transaction(parse_transaction(&required(value)?, value_at, &mut workload.registers)?)
        }
        Verb::Transaction => {
            Operation::Transaction(parse_transaction(&required(value)?, value_at, &mut workload.registers)?)
        }
        Verb::CompareAndSet => {
            let (expected, new) = parse_pair(&required(value)?, value_at)?;
            Operation::CompareAndSet { expected, new }
        }
        Verb::Increment
        | Verb::Decrement
        | Verb::AddAndGet
        | Verb::SubtractAndGet
        | Verb::GetAndAdd
        | Verb::GetAndSubtract => {
            let signed = parse_amount(value.as_ref(), value_at)?.checked_mul(verb.sign().unwrap_or(1));
            Operation::Increment(
                signed.ok_or_else(|| {
                    RawError::expected(value_at, "an amount whose negation fits in 64 bits")
                })?,
            )
        }
        Verb::Acquire | Verb::AcquireAs if value.as_ref().is_some_and(|value| *value != Value::Null) => {
            Operation::AcquireAs(required(value)?)
        }
        Verb::Release | Verb::ReleaseAs
            if workload.has_owners && value.as_ref().is_some_and(|value| *value != Value::Null) =>
        {
            Operation::ReleaseAs(required(value)?)
        }
        Verb::Release => match value {
            Some(Value::Integer(token)) => Operation::ReleaseToken(token),
            _ => Operation::Release,
        },
        Verb::AcquirePermits => Operation::AcquirePermits(parse_amount(value.as_ref(), value_at)?),
        Verb::ReleasePermits => Operation::ReleasePermits(parse_amount(value.as_ref(), value_at)?),
        Verb::MultiRead | Verb::MultiWrite => {
            return Err(RawError::expected(at, "an operation that is supported in Jepsen-style histories")
                .found(format!("`{verb}`"))
                .note("use the JSON Lines format for multi-register operations"));
        }
        _ if verb.argument_shape() == ArgumentShape::Value => verb.unary_operation(required(value)?),
        _ => verb.nullary_operation(),
    })
}

/// Returns whether the first step starts with a keyword, as transaction steps do in EDN.
fn starts_with_keyword(steps: &[Value]) -> bool {
    let Some(Value::List(step)) = steps.first() else { return false };
    matches!(step.first(), Some(Value::Literal(name)) if name.starts_with(':'))
}

/// Parses the argument of a compare-and-set: `[expected new]`.
fn parse_pair(value: &Value, at: usize) -> ParseResult<(Value, Value)> {
    let invalid = || RawError::expected(at, "`[expected new]` as the argument of `cas`");
    let Value::List(values) = value else { return Err(invalid()) };
    match &**values {
        [expected, new] => Ok((expected.clone(), new.clone())),
        [] => Err(invalid().found("an empty list")),
        [_] => Err(invalid().found("one value")),
        _ => Err(invalid().found("more than two values")),
    }
}

/// Parses an integer amount. A missing or `nil` amount is 1.
fn parse_amount(value: Option<&Value>, at: usize) -> ParseResult<i64> {
    match value {
        None | Some(Value::Null) => Ok(1),
        Some(Value::Integer(number)) => Ok(*number),
        Some(_) => Err(RawError::expected(at, "an integer or `nil`")),
    }
}

/// Parses the result of a conditional put that writes `new` if the version is `expected`. `at` is the offset
/// of the result.
fn parse_versioned_put_result(
    value: &Value,
    expected: &Value,
    new: &Value,
    at: usize,
) -> ParseResult<Outcome> {
    let is_echo = matches!(value, Value::List(pair) if **pair == [new.clone(), expected.clone()]);
    if is_echo || *value == Value::Null {
        return Ok(Outcome::Ok(Reply::Answer(true)));
    }
    results::parse_versioned_put(value, &parse_outcome_word).ok_or_else(|| {
        RawError::expected(at, "the invocation's value and version, `true`, `false` or `maybe`")
    })
}

/// Parses the value of an `:ok` event as the result of `operation`, whose invocation is at offset `call_at`.
pub(super) fn parse_result(
    verb: Verb,
    operation: &Operation,
    value: Option<Value>,
    at: EventOffsets,
    call_at: usize,
    workload: &mut Workload,
) -> ParseResult<Outcome> {
    let ok = |reply: Reply| Ok(Outcome::Ok(reply));
    let Some(value) = workload.strip_version(verb, value) else { return default_result(operation, at) };
    let ensure_same = |matches: bool| {
        if matches { Ok(()) } else { Err(differs_from_invocation(operation, at.value, call_at)) }
    };
    let as_bool = |expected: &str| {
        results::parse_bool(&value, &parse_outcome_word).ok_or_else(|| RawError::expected(at.value, expected))
    };
    match operation {
        Operation::CompareAndSet { expected, new } if verb == Verb::WriteIfVersion => {
            parse_versioned_put_result(&value, expected, new, at.value)
        }
        Operation::Append(_) if verb != Verb::Append => ok(Reply::Value(value)),
        Operation::Read if workload.has_elements && verb == Verb::Read => {
            ok(Reply::Value(set_to_list(value)))
        }
        Operation::Drain => ok(Reply::Value(drained_elements(value))),
        Operation::Read
        | Operation::Dequeue
        | Operation::Pop
        | Operation::ExtractMin
        | Operation::Peek
        | Operation::PopAt(_)
        | Operation::PeekAt(_) => ok(Reply::Value(value)),
        Operation::Transaction(_) => {
            let raw = parse_steps(&value, at.value)?;
            let steps = steps::convert(&raw, None, &mut workload.registers);
            transaction_outcome(operation, (&steps, steps::results(&raw)), at.value, call_at, workload)
        }
        Operation::Write(written)
        | Operation::Append(written)
        | Operation::Enqueue(written)
        | Operation::Push(written)
        | Operation::Insert(written)
        | Operation::PushAt(_, written) => {
            ensure_same(is_ack(&value) || value == *written)?;
            ok(Reply::Done)
        }
        Operation::CompareAndSet { expected, new } => match &value {
            Value::Null => ok(Reply::Answer(true)),
            Value::List(_) => {
                let (echoed_expected, echoed_new) = parse_pair(&value, at.value)?;
                ensure_same(echoed_expected == *expected && echoed_new == *new)?;
                ok(Reply::Answer(true))
            }
            _ => as_bool("the invocation's `[expected new]`, `true` or `false`"),
        },
        Operation::Contains(_) | Operation::Claim(_) | Operation::Resign(_) => as_bool("`true` or `false`"),
        Operation::Add(element) | Operation::Remove(element) => match &value {
            Value::Null => ok(Reply::Done),
            value if value == element => ok(Reply::Done),
            Value::Integer(_) => ok(Reply::Value(value)),
            _ => results::parse_bool(&value, &parse_outcome_word)
                .map_or_else(|| ensure_same(false).and(ok(Reply::Done)), Ok),
        },
        Operation::Increment(amount) => {
            let is_count = workload.returns_counts || verb.always_returns_count();
            let is_amount = matches!(value, Value::Integer(_)) && !is_count;
            let parsed = if is_amount {
                Some(Reply::Done)
            } else {
                results::parse_counter(&value, *amount, verb.returns_previous_count())
            };
            parsed.map(Outcome::Ok).ok_or_else(|| {
                RawError::expected(at.value, "the new count, `[amount count]` or the invocation's amount")
            })
        }
        Operation::Acquire
        | Operation::AcquireAs(_)
        | Operation::AcquirePermits(_)
        | Operation::Release
        | Operation::ReleaseToken(_)
        | Operation::ReleaseAs(_)
        | Operation::ReleasePermits(_) => {
            results::parse_lock(&value, operation, &parse_outcome_word)
                // For a release, only failure matters. Any unrecognized result counts as success.
                .or_else(|| is_release(operation).then_some(Outcome::Ok(Reply::Done)))
                .ok_or_else(|| {
                    let expected = format!("`true`, `false`, a token or `nil` as the result of `{verb}`");
                    RawError::expected(at.value, expected)
                })
        }
        Operation::Delete => ok(Reply::Done),
        Operation::MultiRead(_) | Operation::MultiWrite(_) | Operation::Interactive(_) => {
            unreachable!("rejected at invocation")
        }
    }
}

/// Returns the outcome of an `:ok` event that has no value, or an error if the operation requires a result.
fn default_result(operation: &Operation, at: EventOffsets) -> ParseResult<Outcome> {
    let reply = match operation {
        Operation::Read
        | Operation::Dequeue
        | Operation::Pop
        | Operation::ExtractMin
        | Operation::Drain
        | Operation::Peek
        | Operation::PopAt(_)
        | Operation::PeekAt(_)
        | Operation::Transaction(_) => {
            let expected = format!("the result of `{}`", operation.name());
            return Err(RawError::expected(at.event, expected));
        }
        Operation::Contains(_) => return Err(RawError::expected(at.event, "`true` or `false`")),
        Operation::CompareAndSet { .. } | Operation::Claim(_) | Operation::Resign(_) => Reply::Answer(true),
        _ => Reply::Done,
    };
    Ok(Outcome::Ok(reply))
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
