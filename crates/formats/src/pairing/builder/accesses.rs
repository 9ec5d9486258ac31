//! Pairs the events that need no interpretation: reads and writes of integers, which are nearly all of a large history.
//!
//! Any other event, and any that is wrong, is left to [`HistoryBuilder::add_event`].

use anachron_history::Timestamp;
use anachron_syntax::error::ParseResult;
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::HistoryBuilder;
use crate::arguments::Workload;
use crate::pairer::Caller;
use crate::pairing::{ClientEvent, EventType};
use crate::verb::Verb;

impl HistoryBuilder {
    /// Returns whether nothing in the file or its mapping gives a read or a write another meaning.
    pub(in crate::pairing) fn is_plain(&self) -> bool {
        self.workload == Workload::default()
            && self.details.is_empty()
            && !self.out.updates.has_entries()
            && !self.naming.renames()
    }

    /// Adds an event of a [plain](Self::is_plain) history. Returns `false` if it needs interpretation.
    #[inline]
    pub(in crate::pairing) fn add_access(
        &mut self,
        event: &ClientEvent,
        now: Timestamp,
    ) -> ParseResult<bool> {
        let Some(&Some(key)) = self.objects.get(event.key.map_or(0, |key| key.index() + 1)) else {
            return Ok(false);
        };
        match (event.kind, event.verb, event.value()) {
            _ if event.consumer.was_rebalanced => Ok(false),
            (EventType::Invoke, Verb::Read, Some(Value::Null)) => {
                self.call_access(event, Verb::Read, key, now, || Operation::Read)
            }
            (EventType::Invoke, Verb::Write, Some(&Value::Integer(number))) => {
                self.call_access(event, Verb::Write, key, now, || Operation::Write(Value::Integer(number)))
            }
            (EventType::Ok, Verb::Read, Some(&Value::Integer(number))) => {
                let is_call = |operation: &Operation| matches!(operation, Operation::Read);
                Ok(self.complete_access(event, key, now, is_call, || Reply::Value(Value::Integer(number))))
            }
            (EventType::Ok, Verb::Write, Some(&Value::Integer(number))) => {
                let is_call = |operation: &Operation| matches!(operation, &Operation::Write(Value::Integer(written)) if written == number);
                Ok(self.complete_access(event, key, now, is_call, || Reply::Done))
            }
            _ => Ok(false),
        }
    }

    #[inline]
    fn call_access(
        &mut self,
        event: &ClientEvent,
        verb: Verb,
        key: Key,
        call: Timestamp,
        operation: impl FnOnce() -> Operation,
    ) -> ParseResult<bool> {
        let (client, at, index) = (event.client, event.offsets.event, self.out.history.records.len());
        self.calls.call(Caller::Process(client, &self.out.history.clients), at, (index, verb))?;
        let record = self.out.start(client, key, call);
        record.operation = operation();
        self.survey.count(verb, &record.operation, &Outcome::Unknown);
        self.out.accept(verb, at);
        Ok(true)
    }

    #[inline]
    fn complete_access(
        &mut self,
        event: &ClientEvent,
        key: Key,
        now: Timestamp,
        is_call: impl FnOnce(&Operation) -> bool,
        reply: impl FnOnce() -> Reply,
    ) -> bool {
        let history = &mut self.out.history;
        let matches_event = |&(index, verb): &(usize, Verb)| {
            let record = &history.records[index];
            (verb == event.verb && record.key == key && is_call(&record.operation)).then_some(index)
        };
        let caller = Caller::Process(event.client, &history.clients);
        let Some((_, index)) = self.calls.take_with(caller, matches_event) else { return false };
        let record = &mut history.records[index];
        record.end = Some(now);
        record.outcome = Outcome::Ok(reply());
        self.survey.count(event.verb, &record.operation, &record.outcome);
        true
    }
}
