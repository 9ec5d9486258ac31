//! Makes events of the records that fit a [template](anachron_syntax::template).

use anachron_syntax::edn::{Edn, Pool};
use anachron_syntax::node::{Data, Node, Row};
use anachron_syntax::template::{Anchor, Captures, Draft, Operand, Slot};
use anachron_syntax::timestamp::TimeFormat;
use anachron_vocabulary::{ClientId, Key, Value};

use super::{EventParser, Fields, is_nemesis};
use crate::arguments::EventOffsets;
use crate::pairing::{ClientEvent, Event, EventCollector, EventType, Payload, Process};
use crate::steps::RawStep;
use crate::verb::Verb;

/// What the general reader made of a client's event, apart from the values in its holes.
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(crate) struct Plan {
    start: Anchor,
    kind: EventType,
    verb: Verb,
    has_named_process: bool,
    has_key: bool,
    has_index: bool,
    has_time: bool,
    has_reason: bool,
    /// Whether the value is one hole with the steps of a transaction.
    has_steps: bool,
    /// The integer in a value that may be a `[key value]` tuple.
    tuple_key: Option<Operand>,
    /// The value, or the second part of a tuple.
    value: Option<Operand>,
    value_anchor: Anchor,
}

impl Plan {
    /// Describes an event that has just been parsed. Returns `None` if its meaning could depend on its values.
    pub(super) fn new(
        draft: &mut Draft<'_>,
        row: &Row<'_>,
        fields: &Fields<'_>,
        event: &Event<'_>,
        has_steps: bool,
        parser: &EventParser<'_>,
    ) -> Option<Self> {
        let [_, process, f, value, key, time, index, _] = *fields;
        if f.is_none()
            || (event.verb == Some(Verb::Transaction) || !row.steps.is_empty())
                && !(has_steps && parser.is_edn)
            || parser.pair_names.is_some()
        {
            return None;
        }

        let key = key.filter(|node| !node.is_null());
        if index.is_some() != event.index.is_some() || time.is_some() != event.time.is_some() {
            return None;
        }
        if !index.is_none_or(is_integer) || parser.is_edn && !time.is_none_or(is_integer) {
            return None;
        }
        for (node, slot) in [(key, Slot::Key), (time, Slot::Time), (index, Slot::Index)] {
            node.map_or(Some(()), |node| draft.scalar(node, slot))?;
        }
        for member in row.members.iter().filter(|member| !fields.iter().any(|&field| member.is(field))) {
            parser.is_metadata(&member.name).then(|| draft.scalar(member, Slot::Ignored))??;
        }
        Self::with_other_holes(draft, event, process?, value, has_steps)
    }

    /// Describes an event whose record has all of its holes, apart from those of its `process` and its `value`.
    pub(crate) fn with_other_holes(
        draft: &mut Draft<'_>,
        event: &Event<'_>,
        process: &Node<'_>,
        value: Option<&Node<'_>>,
        has_steps: bool,
    ) -> Option<Self> {
        let verb = event.verb.filter(|&verb| verb != Verb::Transfer)?;
        matches!(event.process, Process::Client(_)).then(|| draft.scalar(process, Slot::Client))??;
        let operand = match (value, &event.value) {
            (Some(node), _) if has_steps => draft.vector(node).map(|()| None)?,
            (Some(node), Some(value)) if node.value().ok()? != *value => return None,
            (Some(node), Some(_)) => Some(draft.operand(node)?),
            // An unused value that cannot have holes stays in the template's text.
            (Some(node), None) => draft.operand(node).map(|_| None)?,
            (None, _) => None,
        };
        let (tuple_key, value) = match operand {
            Some(Operand::List(mut pair))
                if let [Operand::Integer(_) | Operand::Constant(Value::Integer(_)), _] = *pair =>
            {
                let value = pair.pop();
                (pair.pop(), value)
            }
            operand => (None, operand),
        };
        Some(Self {
            start: draft.anchor(event.at)?,
            kind: event.kind,
            verb,
            has_named_process: !is_integer(process),
            has_key: event.key.is_some(),
            has_index: event.index.is_some(),
            has_time: event.time.is_some(),
            has_reason: event.has_reason,
            has_steps,
            tuple_key,
            value,
            value_anchor: draft.anchor(event.value_at)?,
        })
    }

    /// Adds an event. Returns `false` if it needs the general reader after all.
    #[inline]
    pub(crate) fn read(
        &self,
        captures: &Captures<'_>,
        time_format: TimeFormat,
        steps: &mut StepParser<'_>,
        events: &mut EventCollector,
    ) -> bool {
        let time = if self.has_time { time_format.read_capture(captures, Slot::Time) } else { None };
        if time.is_some() != self.has_time
            || self.has_named_process && is_nemesis(captures.word(Slot::Client))
        {
            return false;
        }

        let offsets =
            EventOffsets { event: captures.offset(self.start), value: captures.offset(self.value_anchor) };
        let steps = if self.has_steps {
            steps.parse(offsets.value, captures.word(Slot::Values).len())
        } else {
            Some(&[][..])
        };
        let Some(steps) = steps else { return false };
        let client = ClientId(captures.intern(Slot::Client, &mut events.clients));
        let key = self.has_key.then(|| Key(captures.intern(Slot::Key, &mut events.keys)));
        let consumer = events.consumer(client);
        let tuple_key = self.tuple_key.as_ref().and_then(|key| captures.integer(key));
        let event = events.push_client_event(steps, || ClientEvent {
            client,
            key,
            kind: self.kind,
            verb: self.verb,
            has_reason: self.has_reason,
            tuple_key,
            payload: Payload::Value(self.value.as_ref().map(|_| Value::Null)),
            offsets,
            index: self.has_index.then(|| captures.get(Slot::Index).number),
            time,
            consumer,
        });
        if let Some(operand) = &self.value
            && let Payload::Value(Some(place)) = &mut event.payload
        {
            captures.store(operand, place);
        }
        true
    }
}

fn is_integer(node: &Node<'_>) -> bool {
    matches!(node.data, Data::Integer(_))
}

/// Parses the steps of transactions in a text that starts at offset `base`.
pub(crate) struct StepParser<'a> {
    pub(crate) text: &'a str,
    pub(crate) base: usize,
    pub(crate) pool: Pool<'a>,
    pub(crate) steps: Vec<RawStep>,
}

impl StepParser<'_> {
    /// Returns the steps at offset `at`, if they take exactly `length` bytes.
    #[inline(never)]
    fn parse(&mut self, at: usize, length: usize) -> Option<&[RawStep]> {
        let mut edn = Edn::new(self.text, at - self.base);
        self.steps.clear();
        edn.steps(&mut self.pool, &mut self.steps)?;
        (self.base + edn.at == at + length).then_some(&self.steps)
    }
}
