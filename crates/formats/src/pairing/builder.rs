//! Builds a history from ordered events by matching each completion with its process's pending invocation.

mod accesses;

use std::borrow::Cow;
use std::collections::BTreeMap;

use anachron_history::{Names, TimeUnit, Timestamp};
use anachron_sorted::SortedMap;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::{ClientEvent, EventType, FailedCas, Payload, is_rebalance_log, position};
use crate::arguments::{EventOffsets, Workload, parse_operation, parse_result, transaction_outcome};
use crate::bank::Span;
use crate::details::{Details, Role, Survey};
use crate::interpreter::Interpreter;
use crate::keys::{is_argument, key_name};
use crate::order::Order;
use crate::pairer::{Caller, Pairer, UNPAIRED};
use crate::registers::Registers;
use crate::verb::{ResultShape, Verb};
use crate::{Naming, Note, ReadOptions, Reading};

/// The mapping from keys to the object names of one test run.
pub(super) struct ObjectNames<'a> {
    pub(super) names: &'a Names,
    /// The run's number, if there are several.
    pub(super) run: Option<usize>,
}

impl ObjectNames<'_> {
    fn name(&self, key: Option<Key>) -> Cow<'_, str> {
        let name = key.map_or("", |key| self.names.name(key.0));
        match self.run {
            None => Cow::Borrowed(name),
            Some(run) if name.is_empty() => Cow::Owned(format!("run {run}")),
            Some(run) => Cow::Owned(format!("run {run}: {name}")),
        }
    }
}

/// A history under construction.
#[derive(Default)]
pub(super) struct HistoryBuilder {
    pub(super) out: Interpreter,
    /// Whether the file records how consumers are assigned to logs.
    has_consumers: bool,
    /// Whether a file with consumers had its events reordered by `:index`. This invalidates the consumer
    /// states, which were tracked in file order.
    is_reordered: bool,
    /// The record index and verb of each pending operation.
    calls: Pairer<(usize, Verb)>,
    /// The number of `:info` events that complete nothing.
    unpaired: usize,
    /// The number of reads that were invoked with something other than their key.
    read_arguments: usize,
    pub(super) workload: Workload,
    registers: Registers,
    /// The object of each key of the current test run. The first entry is for events without a key.
    objects: Vec<Option<Key>>,
    failed_cas: FailedCas,
    /// Compare-and-sets that failed without a reason.
    cas_failures_without_reason: Vec<OperationId>,
    survey: Survey,
    /// The value of each pending delete that was invoked with one, which its completion may echo.
    delete_arguments: SortedMap<usize, Value>,
    naming: Naming,
    /// The conditions and additional results of the events that have not been added yet, by offset.
    pub(super) details: BTreeMap<usize, Details>,
}

impl HistoryBuilder {
    pub(super) fn new(options: &ReadOptions, has_consumers: bool) -> Self {
        let mut out = Interpreter::default();
        out.history.time_unit = TimeUnit::EventIndex;
        Self {
            out,
            has_consumers,
            failed_cas: options.failed_cas,
            naming: options.names.clone(),
            ..Self::default()
        }
    }

    /// Interprets the history. `unused` lists the names of the fields that are not standard fields.
    pub(super) fn finish(
        mut self,
        mut notes: Vec<Note>,
        is_clockless: bool,
        unused: &[String],
        options: &ReadOptions,
    ) -> ParseResult<Reading> {
        self.survey.require_metadata()?;
        notes.extend((self.unpaired > 0).then_some(Note::LeftOut { count: self.unpaired, what: UNPAIRED }));
        let count = self.read_arguments;
        notes.extend((count > 0).then_some(Note::LeftOut { count, what: "arguments of reads" }));
        notes.extend(
            self.survey
                .ledger
                .note(unused.iter().map(String::as_str).filter(|name| !is_rebalance_log(name)), &self.naming),
        );
        if self.is_reordered {
            self.out.rewriter.consumers.clear();
        }
        let has_tuples = notes.iter().any(|note| matches!(note, Note::IndependentKeys));
        let mut reading = self.out.finish(notes, is_clockless, options)?;
        reading.parsed.facts.failed_cas = self.cas_failures_without_reason;
        let has_keys = reading.history().keys.iter().ne([""]);
        reading.ambiguities.open.extend(self.survey.ambiguities(
            has_keys,
            has_tuples,
            &|| false,
            &self.naming,
        ));
        Ok(reading)
    }

    /// Pairs the events of one test run, with timestamps starting at `start_time`. Returns the start time for
    /// the next run.
    pub(super) fn add_run(
        &mut self,
        events: Vec<ClientEvent>,
        order: Order,
        start_time: i64,
        objects: &ObjectNames<'_>,
    ) -> ParseResult<i64> {
        self.is_reordered |= self.has_consumers && matches!(order, Order::Index(_));
        self.calls = Pairer::default();
        self.objects.clear();
        self.out.history.records.reserve(events.len() / 2);
        let mut next = start_time;
        let mut add = |mut event, now| {
            next = next.max(now + 1);
            self.add_event(&mut event, Timestamp(now), objects)
        };
        match order {
            Order::File => {
                (start_time..).zip(events).try_for_each(|(now, event)| add(event, now))?;
            }
            Order::Index(ranks) | Order::Time(ranks) => {
                let mut sorted: Vec<(i64, ClientEvent)> = ranks.into_iter().zip(events).collect();
                anachron_sorted::by_cached_key(&mut sorted, |(rank, _)| *rank);
                sorted.into_iter().try_for_each(|(rank, event)| add(event, start_time + rank))?;
            }
        }
        Ok(next)
    }

    pub(super) fn add_event(
        &mut self,
        event: &mut ClientEvent,
        now: Timestamp,
        objects: &ObjectNames<'_>,
    ) -> ParseResult<()> {
        let ClientEvent { client, key, kind, verb, has_reason, offsets, consumer, .. } = *event;
        let caller = Caller::Process(client, &self.out.history.clients);
        if kind == EventType::Invoke {
            self.calls.call(caller, offsets.event, (self.out.history.records.len(), verb))?;
            return self.add_call(event, now, objects);
        }
        let (index, pending) = match self.calls.complete(caller, offsets.event) {
            Ok(call) => call,
            // An update without a call may have taken effect, so leaving it out could cause a false alarm.
            Err(_) if kind == EventType::Info && verb == Verb::Read => {
                self.unpaired += 1;
                return Ok(());
            }
            Err(error) => return Err(error.found(format!("`{kind}` for `{verb}`"))),
        };
        let invoked_at = self.out.starts[index];
        if verb != pending {
            let expected = format!("{} to complete its pending `{pending}`", caller.describe());
            return Err(RawError::expected(offsets.event, expected)
                .found(format!("`{kind}` for `{verb}`"))
                .note_line(format!("the pending `{pending}` was invoked"), invoked_at));
        }
        if let Some(span) = self.out.spans.get_mut(index) {
            *span = Span { end: position(offsets.event), at: offsets.event, ..*span };
        }
        if consumer.was_rebalanced {
            self.out.rewriter.consumers.insert(index, consumer);
        }
        let record = &mut self.out.history.records[index];
        if key.is_some_and(|key| self.objects.get(key.index() + 1) != Some(&Some(record.key)))
            && let pending_key = self.out.history.keys.name(record.key.0)
            && objects.name(key) != pending_key
        {
            return Err(RawError::expected(
                offsets.event,
                format!("the invocation's key, {}", quoted(pending_key)),
            )
            .found(quoted(&objects.name(key)))
            .note_line("the invocation is", invoked_at));
        }
        record.end = Some(now);
        let payload = event.payload.take();
        record.outcome = match kind {
            EventType::Ok => return self.complete(index, verb, payload, offsets),
            EventType::Fail
                if verb == Verb::CompareAndSet
                    && let Some(details) = self.details.get_mut(&offsets.event)
                    && details.has_stored_value(&self.naming) =>
            {
                details.screen(verb, &record.operation, &mut Outcome::Failed, &self.naming, false)?;
                self.out.updates.record(index, verb, offsets.event, details);
                Outcome::Failed
            }
            EventType::Fail
                if verb == Verb::CompareAndSet
                    && !has_reason
                    && matches!(payload, Payload::Value(Some(Value::List(_)))) =>
            {
                let value = payload.into_value();
                let parsed = parse_result(
                    verb,
                    &record.operation,
                    value,
                    offsets,
                    invoked_at,
                    self.workload,
                    &mut self.registers,
                );
                if self.failed_cas == FailedCas::Observed {
                    parsed.map(|_| Outcome::Ok(Reply::Answer(false)))?
                } else {
                    self.cas_failures_without_reason
                        .extend(parsed.is_ok().then(|| OperationId::from_index(index)));
                    Outcome::Failed
                }
            }
            // A status such as 412 says more than that the operation failed.
            EventType::Fail
                if self.out.updates.contains(index)
                    && self.details.get(&offsets.event).is_some_and(Details::is_mismatch) =>
            {
                return self.complete(index, verb, Payload::Value(None), offsets);
            }
            EventType::Fail => Outcome::Failed,
            EventType::Info | EventType::Invoke => Outcome::Unknown,
        };
        Ok(())
    }

    /// Adds the record of an invocation, with an unknown outcome.
    fn add_call(
        &mut self,
        event: &mut ClientEvent,
        now: Timestamp,
        objects: &ObjectNames<'_>,
    ) -> ParseResult<()> {
        let ClientEvent { client, key, verb, offsets, consumer, .. } = *event;
        let payload = event.payload.take();
        if let (Verb::Delete, Payload::Value(Some(value))) = (verb, &payload)
            && *value != Value::Null
        {
            self.delete_arguments.insert(self.out.history.records.len(), value.clone());
        }
        if let (Verb::Read, Payload::Value(Some(value))) = (verb, &payload)
            && is_argument(value)
        {
            self.read_arguments += usize::from(key_name(value) != objects.name(key));
        }
        let operation = match payload {
            Payload::Steps(steps) => Operation::Transaction(steps),
            other => parse_operation(verb, other.into_value(), offsets, self.workload, &mut self.registers)?,
        };
        // A poll that is a list of steps is parsed as `Append`, and continues from its consumer's
        // position. Any other poll may have requested an offset, so it is tracked only if the file
        // records consumer assignments.
        let has_steps = matches!(operation, Operation::Append(_));
        if matches!(verb, Verb::Dequeue | Verb::Transaction) && (has_steps || self.has_consumers) {
            self.out.rewriter.consumers.insert(self.out.history.records.len(), consumer);
        }
        // In a file without invocations, the completion has the same offset and needs the same fields.
        let mut details = self.details.get(&offsets.event).cloned().unwrap_or_default();
        details.screen(verb, &operation, &mut Outcome::Unknown, &self.naming, false)?;
        self.survey.record(verb, &operation, &Outcome::Unknown, &mut details);
        if !self.out.transfers.is_empty() {
            let call = position(offsets.event);
            self.out.spans.push(Span { call, end: call, at: offsets.event });
        }
        let key = self.object(key, objects);
        self.out.updates.record(self.out.history.records.len(), verb, offsets.event, &mut details);
        self.out.start(client, key, now).operation = operation;
        self.out.accept(verb, offsets.event);
        Ok(())
    }

    fn object(&mut self, key: Option<Key>, objects: &ObjectNames<'_>) -> Key {
        let index = key.map_or(0, |key| key.index() + 1);
        if self.objects.len() <= index {
            self.objects.resize(index + 1, None);
        }
        *self.objects[index].get_or_insert_with(|| Key(self.out.history.keys.intern(&objects.name(key))))
    }

    /// Sets the outcome of the record at `index` from the value and the other fields of its completion.
    fn complete(
        &mut self,
        index: usize,
        verb: Verb,
        payload: Payload,
        offsets: EventOffsets,
    ) -> ParseResult<()> {
        let (value, transaction) = match payload {
            Payload::Results(steps, results) => (None, Some((steps, results))),
            other => (other.into_value(), None),
        };
        let Self {
            out: Interpreter { history, updates, starts, .. },
            workload,
            registers,
            naming,
            survey,
            ..
        } = self;
        let record = &mut history.records[index];
        let mut details = self.details.remove(&offsets.event).unwrap_or_default();
        if let Some(version) = workload.version(verb, value.as_ref()).filter(|_| !naming.ignores("version")) {
            details.push("version", Role::Version, version, offsets.value);
            updates.counts_versions = true;
        }
        let path = naming.field("value").unwrap_or("value");
        let is_update = verb.result_shape() == ResultShape::Ack
            && verb != Verb::CommitOffsets
            && !matches!(record.operation, Operation::Transaction(_));
        let has_result = || {
            workload.returns_results
                || verb == Verb::Delete
                || updates.contains(index)
                || naming.role(path).is_some()
                || naming.ignores(path)
        };
        let call_at = starts[index];
        record.outcome = if let Some((steps, results)) = transaction {
            transaction_outcome(&record.operation, (&steps, results), offsets.value, call_at, *workload)?
        } else if is_update && has_result() {
            let argument = self.delete_arguments.remove(&index);
            if let Some(value) = value.filter(|value| argument.as_ref() != Some(value)) {
                details.add_result(path, value, offsets.value, naming);
            }
            Outcome::Ok(Reply::Done)
        } else if verb == Verb::CompareAndSet
            && naming.role(path).is_some_and(Role::is_stored_value)
            && let Some(stored) = &value
            && !matches!(stored, Value::List(_) | Value::Literal(_))
        {
            details.add_result(path, stored.clone(), offsets.value, naming);
            Outcome::Ok(Reply::Done)
        } else if verb == Verb::CompareAndSet
            && matches!(value, None | Some(Value::Null))
            && details.has_stored_value(naming)
        {
            Outcome::Ok(Reply::Done)
        } else if let (Verb::Contains, Some(answer)) = (verb, details.answer(verb)) {
            Outcome::Ok(Reply::Answer(answer))
        } else {
            parse_result(verb, &record.operation, value, offsets, call_at, *workload, registers)?
        };
        details.screen(verb, &record.operation, &mut record.outcome, naming, false)?;
        survey.record(verb, &record.operation, &record.outcome, &mut details);
        updates.record(index, verb, offsets.event, &mut details);
        Ok(())
    }
}
