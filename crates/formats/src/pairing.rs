//! Builds operations by pairing each process's `:invoke` with the `:ok`, `:fail` or `:info` that completes
//! it.
//!
//! ```text
//! 0  :invoke  :write  3        one operation of process 0: write 3, which took effect
//! 0  :ok      :write  3        between the two events
//! ```
//!
//! The readers of event records and of logs pass their [`Event`]s to this module.
//!
//! Pairing follows Jepsen's rules (<https://github.com/jepsen-io/history>). A process has at most one pending
//! operation. `:ok` means that it took effect, `:fail` that it certainly did not, and `:info` or a missing
//! completion that the outcome is unknown. Jepsen retires a process after `:info`, but a file may reuse its
//! number: the outcome of the old operation stays unknown and the process may invoke another operation.
//!
//! Timestamps are event ranks: the first client event is at time 0, the next at 1, and so on. See
//! [`order`](super::order) for how events are ordered, and [`keys`](super::keys) and
//! [`arguments`](super::arguments) for how values are interpreted.
//!
//! A file that records only completions has no real-time order: see [`completions`].
//!
//! A file may contain several test runs, as the console output of consecutive tests does. Each run has
//! separate objects, named `run 1`, `run 2` and so on.
//!
//! # Conventions of events
//!
//! In JSON, a completion may have a type such as `return` or `response`, and its outcome in `status` or `outcome`. An `error`
//! makes the outcome unknown unless the event is marked as failed. An `:info` event without an invocation is skipped, with a
//! note, but is an error if it is an update that may have taken effect.
//!
//! Events also have conventions that whole operations do not:
//!
//! - Only `get`, `put` and `append` of strings, with keys
//!   - As an operation: Keys start as `null`, unless requests are nested as in Porcupine's `Input`.
//!   - As events: Keys start as `""`, which a pass notes.
//! - `prev` beside a write's result
//!   - As an operation: An error, because it may be a condition.
//!   - As events: The previous value.
//! - A successful `cas` without a result
//!   - As an operation: An error.
//!   - As events: `true`.
//! - A synonym such as `op`
//!   - As an operation: Inferred.
//!   - As events: Inferred in JSON and tables; needs a mapping in EDN.

mod batches;
mod builder;

use std::borrow::{Borrow, Cow};
use std::collections::BTreeMap;
use std::fmt;
use std::mem::take;
use std::sync::Arc;

use anachron_history::{Names, Timestamp};
use anachron_syntax::error::{ParseResult, RawError};
use anachron_vocabulary::{ClientId, Key, Step, Value};
use batches::Batches;
use builder::{HistoryBuilder, ObjectNames};

use super::aliases::{is_operation_field, normalize_name, parse_outcome_word};
use super::arguments::{EventOffsets, Workload};
use super::bank::Transfers;
use super::details::{self, Details, Side};
use super::event_times::{EventIndices, EventTimes};
use super::json_fields::ReportedOutcome;
use super::json_lines::is_key_value;
use super::keys::{KeyEvidence, separate_key};
use super::naming::{Naming, quote_value};
use super::nemesis::{EventPositions, FaultEvent, PendingFault};
use super::offsets::Consumer;
use super::order::{Order, determine_order, interleave};
use super::registers::Registers;
use super::steps::{self, RawStep, Results, is_transaction};
use super::values::ResultField;
use super::verb::{Verb, is_auxiliary};
use super::{Clock, Note, ReadOptions, Reading, completions};

/// The `:type` of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum EventType {
    Invoke,
    Ok,
    Fail,
    Info,
}

impl EventType {
    /// Parses a type name without its colon, ignoring case.
    pub(super) fn from_name(name: &str) -> Option<Self> {
        match name {
            "invoke" => Some(Self::Invoke),
            "ok" => Some(Self::Ok),
            _ => [Self::Invoke, Self::Ok, Self::Fail, Self::Info]
                .into_iter()
                .find(|kind| kind.name()[1..].eq_ignore_ascii_case(name)),
        }
    }

    /// Like [`Self::from_name`], but also accepts the names that other tools use, such as `INV`, `RES`,
    /// `call`, `return` and `timeout`.
    pub(super) fn from_alias(name: &str) -> Option<Self> {
        Self::from_name(name).or_else(|| match &*normalize_name(name) {
            "inv" | "invocation" | "invoked" | "call" | "called" | "start" | "begin" | "req" | "request" => {
                Some(Self::Invoke)
            }
            "res" | "resp" | "response" | "ret" | "return" | "returned" | "end" => Some(Self::Ok),
            word => parse_outcome_word(word).map(Self::from),
        })
    }

    /// Returns the part of an operation that an event of this type describes.
    pub(super) fn side(self, has_invocations: bool) -> Side {
        match self {
            Self::Invoke => Side::Request,
            _ if has_invocations => Side::Completion,
            _ => Side::Line,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Invoke => ":invoke",
            Self::Ok => ":ok",
            Self::Fail => ":fail",
            Self::Info => ":info",
        }
    }
}

impl From<ReportedOutcome> for EventType {
    fn from(outcome: ReportedOutcome) -> Self {
        match outcome {
            ReportedOutcome::Ok => Self::Ok,
            ReportedOutcome::Fail | ReportedOutcome::Mismatch => Self::Fail,
            _ => Self::Info,
        }
    }
}

impl fmt::Display for EventType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The process that an event belongs to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Process<'a> {
    /// A client, identified by name.
    Client(Cow<'a, str>),
    /// The nemesis, which injects faults.
    Nemesis,
    /// The event does not specify a process.
    Unspecified,
}

/// An event, independent of the file format.
#[derive(Clone, Debug)]
pub(super) struct Event<'a> {
    /// The offset of the event, for error messages.
    pub(super) at: usize,
    pub(super) process: Process<'a>,
    pub(super) kind: EventType,
    /// The operation name without its colon, or empty if the event has none.
    pub(super) f: Cow<'a, str>,
    /// The operation that `f` names, if it is a known one.
    pub(super) verb: Option<Verb>,
    /// The offset of the operation name.
    pub(super) f_at: usize,
    /// The object's name, if it is a separate field.
    pub(super) key: Option<Cow<'a, str>>,
    /// The event's value. It may be omitted for a client's `:info`.
    pub(super) value: Option<Value>,
    /// The offset of the value.
    pub(super) value_at: usize,
    /// Whether the event gives a reason, either in `:error` or as text after the value.
    pub(super) has_reason: bool,
    /// The event's `:index`.
    pub(super) index: Option<i64>,
    /// The event's `:time`, in any unit.
    pub(super) time: Option<i64>,
    pub(super) extras: Extras,
}

impl Event<'_> {
    /// Makes a field named `token` the value of a grant or a release that has none. Returns whether it did.
    pub(super) fn take_token(&mut self, token: i64) -> bool {
        let has_token = matches!(
            (self.verb, self.kind),
            (Some(Verb::Acquire), EventType::Ok) | (Some(Verb::Release), EventType::Invoke)
        );
        self.extras.has_token = has_token && matches!(self.value, None | Some(Value::Null));
        if self.extras.has_token {
            self.value = Some(token.into());
        }
        self.extras.has_token
    }
}

/// Rarely used fields of an event: Kafka's rebalance log, conditions and additional results.
#[derive(Clone, Debug, Default)]
pub(super) struct Extras {
    /// Whether a consumer group was rebalanced during the operation.
    was_rebalanced: bool,
    has_token: bool,
    details: Details,
}

fn is_rebalance_log(name: &str) -> bool {
    matches!(name, "rebalance-log" | "rebalance_log")
}

impl Extras {
    /// Returns how many scalar values of the `index`th distinct name should be passed to [`Self::add`].
    pub(super) fn wanted_values(name: &str, index: usize, naming: &Naming) -> usize {
        match () {
            () if Self::interprets(name, naming) => usize::MAX,
            () if index >= details::MAX_NAMES || naming.ignores(name) || is_operation_field(name) => 0,
            () if details::is_unfamiliar(name, Side::Line) => usize::MAX,
            () => details::MAX_WRITTEN,
        }
    }

    /// Returns whether a field's name gives it a meaning.
    pub(super) fn interprets(name: &str, naming: &Naming) -> bool {
        !naming.ignores(name)
            && (name.starts_with("rebalance") || details::is_relevant(name, Side::Line, naming))
    }

    pub(super) fn add(&mut self, name: &str, side: Side, value: Value, at: usize, naming: &Naming) {
        if is_rebalance_log(name) {
            self.was_rebalanced = matches!(value, Value::List(log) if !log.is_empty());
        } else {
            self.details.add(name, side, value, at, naming);
        }
    }
}

/// The meaning of a compare-and-set's `:fail` event that repeats the argument and gives no reason.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum FailedCas {
    /// The operation did not take effect, and nothing is known about the stored value.
    #[default]
    DidNotHappen,
    /// The operation observed a value other than the expected one and returned `false`.
    Observed,
}

impl FailedCas {
    /// All choices.
    pub const ALL: [Self; 2] = [Self::DidNotHappen, Self::Observed];

    /// The choice's name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::DidNotHappen => "did-not-happen",
            Self::Observed => "observed",
        }
    }
}

/// A client event that has not been paired yet.
#[derive(Clone)]
pub(super) struct ClientEvent {
    pub(super) client: ClientId,
    pub(super) key: Option<Key>,
    pub(super) kind: EventType,
    pub(super) verb: Verb,
    pub(super) has_reason: bool,
    /// The integer of a value `[integer payload]`, which is probably a `[key value]` tuple, so that no list is allocated.
    pub(super) tuple_key: Option<i64>,
    pub(super) payload: Payload,
    pub(super) offsets: EventOffsets,
    pub(super) index: Option<i64>,
    pub(super) time: Option<i64>,
    pub(super) consumer: Consumer,
}

impl ClientEvent {
    /// Returns the event's value, unless it was converted to steps.
    pub(super) fn value(&self) -> Option<&Value> {
        if let Payload::Value(value) = &self.payload { value.as_ref() } else { None }
    }
}

/// The value of a [`ClientEvent`].
///
/// Transactions are converted early, because keeping their nested lists until pairing would fragment the heap, which slows
/// down both reading and checking.
#[derive(Clone)]
pub(super) enum Payload {
    /// The value as the file states it, if there is one.
    Value(Option<Value>),
    /// The steps of a transaction's invocation.
    Steps(Arc<[Step]>),
    /// The steps and results of a transaction's successful completion.
    Results(Arc<[Step]>, Results),
}

impl Payload {
    fn take(&mut self) -> Self {
        std::mem::replace(self, Self::Value(None))
    }

    /// Like [`ClientEvent::value`].
    fn into_value(self) -> Option<Value> {
        if let Self::Value(value) = self { value } else { None }
    }
}

/// A process's pending invocation, if it has one.
#[derive(Clone, Default)]
struct Invoked {
    verb: Option<Verb>,
    steps: Option<Arc<[Step]>>,
}

impl Invoked {
    /// Returns the payload of a transaction's invocation or successful completion, which share their steps.
    #[inline(never)]
    fn convert_steps<V: Borrow<Value>>(
        &mut self,
        raw: &[RawStep<V>],
        kind: EventType,
        registers: &mut Registers,
    ) -> Payload {
        let steps = steps::convert(raw, self.steps.take(), registers);
        if kind == EventType::Ok {
            Payload::Results(steps, steps::results(raw))
        } else {
            Payload::Steps(Arc::clone(self.steps.insert(steps)))
        }
    }
}

/// The result of pairing all events.
struct Paired {
    builder: HistoryBuilder,
    /// Whether the values of any test run are `[key value]` tuples.
    has_keys: bool,
    times: EventTimes,
    faults: Vec<FaultEvent>,
}

/// A collector for the events of a file, which pairs them in [`batches`] or once all have been read.
#[derive(Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct EventCollector {
    pub(super) keys: Names,
    pub(super) clients: Names,
    /// The events that have not been paired yet, and the number of those that have.
    client_events: Vec<ClientEvent>,
    paired: usize,
    batches: Option<Box<Batches>>,
    /// The number of events at the last attempt to start pairing in batches.
    last_attempt: usize,
    faults: Vec<PendingFault>,
    /// The index of the first event of each test run after the first.
    run_starts: Vec<usize>,
    /// The offset of the first event without a process.
    first_without_process: Option<usize>,
    /// The offset of the first event with a client process.
    first_with_process: Option<usize>,
    /// The pending invocations in file order, which may not be the true order.
    invoked: Vec<Invoked>,
    /// Whether the events are stored by client, so that only their times order them.
    pub(super) is_split: bool,
    /// The field of the events' values, unless the format says how it spells them.
    pub(super) result_field: Option<ResultField>,
    /// Whether the reader itself decides what a result of 0 or `""` means.
    pub(super) settles_zeros: bool,
    has_tokens: bool,
    indices: EventIndices,
    registers: Registers,
    /// The number of events that are not operations.
    annotation_count: usize,
    /// The error for the first such event, which is reported if the file has no other events.
    first_annotation: Option<RawError>,
    /// Whether any event rules out Porcupine's key-value data, because it has no key or is not a get, put or
    /// append.
    has_non_key_value_event: bool,
    transfers: Transfers,
    /// The conditions and additional results of the events that have any, by offset.
    details: BTreeMap<usize, Details>,
    /// The consumer of each process that has been assigned logs, subscribed to them or crashed.
    consumers: BTreeMap<String, Consumer>,
    has_invocations: bool,
    pub(super) notes: Vec<Note>,
}

impl EventCollector {
    /// Returns the number of client events.
    pub(super) fn len(&self) -> usize {
        self.paired + self.client_events.len()
    }

    /// Returns whether a client has invoked anything so far.
    pub(super) fn has_invocations(&self) -> bool {
        self.has_invocations
    }

    /// Returns whether there are any nemesis events.
    pub(super) fn has_faults(&self) -> bool {
        !self.faults.is_empty()
    }

    /// Starts a new test run.
    pub(super) fn start_run(&mut self) {
        if self.run_starts.last().copied().unwrap_or_default() < self.len() {
            self.run_starts.push(self.len());
        }
    }

    /// Counts an event that is not an operation, such as a marker for a test phase. `reason` explains why it
    /// is not one.
    pub(super) fn skip_annotation(&mut self, reason: RawError) {
        self.annotation_count += 1;
        self.first_annotation.get_or_insert(reason);
    }

    /// Adds the next event of the file.
    pub(super) fn push(&mut self, event: Event<'_>) -> ParseResult<()> {
        self.push_with_steps(event, &[])
    }

    /// Like [`Self::push`]. Unless `steps` is empty, it replaces the event's value, and the event must be a
    /// client's transaction in a file with invocations.
    #[inline(always)]
    #[allow(clippy::inline_always)] // an event is expensive to move
    pub(super) fn push_with_steps(&mut self, event: Event<'_>, steps: &[RawStep]) -> ParseResult<()> {
        let (index, time) = (event.index, event.time);
        let parsed_verb = event.verb;
        self.has_tokens |= event.extras.has_token;
        self.has_invocations |= event.kind == EventType::Invoke && event.process != Process::Nemesis;
        let process = match event.process {
            // An event without a process is an annotation, such as a fault or a marker for a test phase, if
            // it names no operation or is an `:info` that names an unknown one.
            Process::Unspecified
                if event.f.is_empty() || parsed_verb.is_none() && event.kind == EventType::Info =>
            {
                self.skip_annotation(RawError::expected(
                    event.at,
                    "an event with a process and an operation",
                ));
                return Ok(());
            }
            Process::Client(process)
                if parsed_verb.is_none()
                    && (is_auxiliary(&event.f) || event.kind == EventType::Info && !event.f.is_empty()) =>
            {
                if matches!(&*event.f, "assign" | "subscribe" | "crash")
                    && matches!(event.kind, EventType::Ok | EventType::Info)
                {
                    let consumer = self.consumers.entry(process.into_owned()).or_default();
                    consumer.epoch += 1;
                    consumer.is_subscribed =
                        event.f == "subscribe" || event.f == "crash" && consumer.is_subscribed;
                }
                self.skip_annotation(Verb::unknown_name_error(
                    event.f_at,
                    &format!("f is {}", quote_value(&event.f)),
                ));
                return Ok(());
            }
            Process::Client(_) if parsed_verb == Some(Verb::Transfer) => {
                self.transfers.push(position(event.at), event.kind != EventType::Invoke);
                return Ok(());
            }
            Process::Client(process) => {
                self.first_with_process.get_or_insert(event.at);
                process
            }
            Process::Unspecified => {
                self.first_without_process.get_or_insert(event.at);
                Cow::Borrowed("0")
            }
            Process::Nemesis => {
                let (name, value) = (event.f.into_owned(), event.value.unwrap_or_default());
                self.faults.push(PendingFault { events_before: self.len(), index, time, name, value });
                return Ok(());
            }
        };
        let client = ClientId(self.clients.intern(&process));
        let invoked_verb = self.invoked.get(client.index()).and_then(|invoked| invoked.verb);
        let verb =
            if event.f.is_empty() && event.kind != EventType::Invoke { invoked_verb } else { parsed_verb };
        if verb.is_none() && event.kind == EventType::Info {
            self.skip_annotation(Verb::unknown_name_error(
                event.f_at,
                &format!("f is {}", quote_value(&event.f)),
            ));
            return Ok(());
        }
        let verb = verb.ok_or_else(|| match &*event.f {
            "" => RawError::expected(event.at, "an operation name (`f`)").found("an event without one"),
            _ => Verb::unknown_name_error(event.f_at, &format!("f is {}", quote_value(&event.f))),
        })?;

        if !event.extras.details.is_empty() {
            self.details.insert(event.at, event.extras.details);
        }
        self.has_non_key_value_event |= event.key.is_none()
            || !["get", "put", "append"].iter().any(|name| event.f.eq_ignore_ascii_case(name));
        let may_have_steps = verb == Verb::Transaction && self.has_invocations;
        let list = if may_have_steps { event.value.clone() } else { None };
        let event = ClientEvent {
            client,
            key: event.key.map(|key| Key(self.keys.intern(&key))),
            kind: event.kind,
            verb,
            has_reason: event.has_reason,
            tuple_key: None,
            payload: Payload::Value(event.value),
            offsets: EventOffsets { event: event.at, value: event.value_at },
            index,
            time,
            consumer: Consumer { was_rebalanced: event.extras.was_rebalanced, ..self.consumer(client) },
        };
        match list.as_ref().and_then(anachron_syntax::literals::parse_steps) {
            Some(parsed) => self.push_client_event(&parsed, || event),
            None => self.push_client_event(steps, || event),
        };
        Ok(())
    }

    #[inline]
    pub(super) fn consumer(&self, client: ClientId) -> Consumer {
        if self.consumers.is_empty() { Consumer::default() } else { self.find_consumer(client) }
    }

    #[inline(never)]
    fn find_consumer(&self, client: ClientId) -> Consumer {
        self.consumers.get(self.clients.name(client.0)).copied().unwrap_or_default()
    }

    /// Adds an event whose names are interned. Any `raw` steps replace the value of an invocation or a successful completion.
    #[inline(always)]
    #[allow(clippy::inline_always)] // an event is expensive to move
    pub(super) fn push_client_event<V: Borrow<Value>>(
        &mut self,
        raw: &[RawStep<V>],
        event: impl FnOnce() -> ClientEvent,
    ) -> &mut ClientEvent {
        // Unlike `push`, this makes room first, so that the event is built in place.
        self.client_events.extend(std::iter::once_with(event));
        let event = self.client_events.last_mut().expect("an event was just added");

        if self.invoked.len() <= event.client.index() {
            self.invoked.resize(event.client.index() + 1, Invoked::default());
        }
        let invoked = &mut self.invoked[event.client.index()];
        invoked.verb = (event.kind == EventType::Invoke).then_some(event.verb);

        if !raw.is_empty() && matches!(event.kind, EventType::Invoke | EventType::Ok) {
            event.payload = invoked.convert_steps(raw, event.kind, &mut self.registers);
        }
        event
    }

    /// Returns whether the file deliberately records only completions.
    ///
    /// A file with a single completion is more likely a fragment of a history, so it does not count, and
    /// pairing reports the missing invocation. The exceptions are a transaction and a read in the bank
    /// workload.
    fn is_clockless(&self) -> bool {
        let has_steps =
            |event: &ClientEvent| matches!(event.value(), Some(Value::List(steps)) if is_transaction(steps));
        !self.has_invocations
            && match &*self.client_events {
                [] => false,
                [only] => only.verb == Verb::Transaction || has_steps(only) || !self.transfers.is_empty(),
                _ => true,
            }
    }

    /// Returns whether no event names its process although operations overlap.
    pub(super) fn lacks_processes(&self) -> bool {
        let is_call = |event: &ClientEvent| event.kind == EventType::Invoke;
        self.first_with_process.is_none()
            && self.client_events.windows(2).any(|pair| pair.iter().all(is_call))
    }

    /// Pairs the events. Operations that are still pending have an unknown outcome. `unused` lists the names of the fields
    /// that are not standard fields.
    pub(super) fn finish(mut self, unused: &[String], options: &ReadOptions) -> ParseResult<Reading> {
        let is_one_sequence = self.has_invocations && !self.is_split && self.run_starts.is_empty();
        if let (Some(without_process), Some(with_process)) =
            (self.first_without_process, self.first_with_process)
        {
            return Err(RawError::expected(without_process, "an event with `:process`")
                .found("an event without it")
                .note_line("other events specify a process, such as the one", with_process));
        }
        let is_clockless = self.is_clockless();
        if self.first_without_process.is_some() && is_clockless {
            // Give each event its own client, because a single process would impose a session order that the
            // file does not state.
            for (number, event) in self.client_events.iter_mut().enumerate() {
                event.client = ClientId(self.clients.intern(&number.to_string()));
            }
            self.notes.push(Note::NoClients);
        } else if self.first_without_process.is_some() {
            self.notes.push(Note::OneProcess);
        }
        let count = self.len();
        self.run_starts.retain(|&start| start < count);
        let run_count = self.run_starts.len() + 1;
        if run_count > 1 {
            self.notes.push(Note::Runs(run_count));
        }
        if let Some(reason) = self.first_annotation.take() {
            if self.len() == 0 && self.faults.is_empty() {
                return Err(reason);
            }
            self.notes.push(Note::Remarks(self.annotation_count));
        }

        let Paired { mut builder, has_keys, times, faults } = match self.batches.take() {
            Some(batches) => self.pair_last_batch(*batches, options)?,
            None => self.pair_runs(is_clockless, options)?,
        };
        builder.out.has_tokens = self.has_tokens;
        builder.out.result_field = self.result_field;
        builder.out.settles_zeros = self.settles_zeros;
        if has_keys {
            self.notes.push(Note::IndependentKeys);
        }
        let mut reading = builder.finish(self.notes, is_clockless, unused, options)?;
        let parsed = &mut reading.parsed;
        if !self.has_non_key_value_event
            && !parsed.history.records.is_empty()
            && is_key_value(&parsed.history)
        {
            parsed.initial_hint = Some(Value::from(""));
        }
        parsed.faults = if parsed.facts.clock == Clock::RealTime { faults } else { Vec::new() };
        if is_one_sequence {
            reading.event_indices = self.indices.with_gaps();
        }
        reading.event_times = times;
        Ok(reading)
    }

    /// Orders and pairs the events of each test run.
    fn pair_runs(&mut self, is_clockless: bool, options: &ReadOptions) -> ParseResult<Paired> {
        let mut builder = HistoryBuilder::new(options, !self.consumers.is_empty());
        builder.details = take(&mut self.details);
        builder.out.history.clients = take(&mut self.clients);
        builder.out.transfers = take(&mut self.transfers);
        self.indices.add(&self.client_events);

        let run_count = self.run_starts.len() + 1;
        let mut faults = Vec::new();
        let mut has_keys = false;
        // Split the runs off from last to first, so that each event is moved only once.
        let mut runs: Vec<Vec<ClientEvent>> = Vec::with_capacity(run_count);
        for &start in self.run_starts.iter().rev() {
            runs.push(self.client_events.split_off(start));
        }
        runs.push(take(&mut self.client_events));
        let mut pending_faults = self.faults.drain(..).peekable();
        let mut event_times = EventTimes::default();
        let (mut start, mut start_time) = (0, 0);
        for (number, mut events) in runs.into_iter().rev().enumerate() {
            let mut order = match (self.is_split, is_clockless) {
                (true, false) => interleave(&events)?,
                (true, true) => Order::File,
                _ => determine_order(&events, options)?,
            };
            let end = if number + 1 == run_count { usize::MAX } else { start + events.len() };
            let positions = EventPositions::new(start, &order, &events);
            while let Some(fault) = pending_faults.next_if(|fault| fault.events_before < end) {
                let at = Timestamp(start_time + positions.rank_after(&fault));
                faults.push(FaultEvent { at, name: fault.name, value: fault.value });
            }
            start += events.len();
            if is_clockless {
                events = completions::with_invocations(events, std::mem::replace(&mut order, Order::File));
            } else {
                event_times.add_run(&events, &order, start_time);
            }
            let are_tuples = KeyEvidence::of(&events).shows_tuples(options.keys)?;
            has_keys |= are_tuples;
            events.iter_mut().try_for_each(|event| separate_key(event, are_tuples, &mut self.keys))?;
            builder.workload = Workload::infer(&events);
            if builder.workload.has_versions && !self.notes.contains(&Note::Versions) {
                self.notes.push(Note::Versions);
            }
            let run = (run_count > 1).then_some(number + 1);
            start_time =
                builder.add_run(events, order, start_time, &ObjectNames { names: &self.keys, run })?;
        }
        Ok(Paired { builder, has_keys, times: event_times, faults })
    }
}

/// Converts the offset or the rank of an event to a time.
fn position(at: usize) -> i64 {
    i64::try_from(at).unwrap_or(i64::MAX)
}
