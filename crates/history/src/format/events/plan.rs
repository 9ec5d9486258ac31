//! Makes events of the records that fit a [template](crate::format::template).

use anachron_vocabulary::Value;

use super::{EventParser, Fields, is_nemesis};
use crate::format::error::ParseResult;
use crate::format::node::{Data, Node, Row};
use crate::format::pairing::{Event, EventCollector, EventType, Extras, Process};
use crate::format::template::{Anchor, Captures, Draft, Operand, Slot};
use crate::format::verb::Verb;

/// What the general reader made of a client's event, apart from the values in its holes.
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct Plan {
    start: Anchor,
    kind: EventType,
    f: String,
    verb: Verb,
    has_named_process: bool,
    has_key: bool,
    has_index: bool,
    has_time: bool,
    has_reason: bool,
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
        parser: &EventParser<'_>,
    ) -> Option<Self> {
        let [_, process, f, value, key, time, index, _] = *fields;
        let verb = event.verb.filter(|verb| !matches!(verb, Verb::Transaction | Verb::Transfer))?;
        if !matches!(event.process, Process::Client(_))
            || f.is_none()
            || !row.steps.is_empty()
            || parser.pair_names.is_some()
        {
            return None;
        }

        let key = key.filter(|node| !node.is_null());
        if index.is_some() != event.index.is_some() || time.is_some() != event.time.is_some() {
            return None;
        }
        let is_integer = |node: &Node<'_>| matches!(node.data, Data::Integer(_));
        if !index.is_none_or(is_integer) || parser.is_edn && !time.is_none_or(is_integer) {
            return None;
        }
        for (node, slot) in
            [(process, Slot::Client), (key, Slot::Key), (time, Slot::Time), (index, Slot::Index)]
        {
            node.map_or(Some(()), |node| draft.scalar(node, slot))?;
        }
        for member in row.members.iter().filter(|member| !fields.iter().any(|&field| member.is(field))) {
            parser.is_metadata(&member.name).then(|| draft.scalar(member, Slot::Ignored))??;
        }

        let value_at = event.value_at;
        let operand = match (value, &event.value) {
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
            start: draft.anchor(row.at)?,
            kind: event.kind,
            f: event.f.to_string(),
            verb,
            has_named_process: !is_integer(process?),
            has_key: key.is_some(),
            has_index: index.is_some(),
            has_time: time.is_some(),
            has_reason: event.has_reason,
            tuple_key,
            value,
            value_anchor: draft.anchor(value_at)?,
        })
    }

    /// Adds an event. Returns `false` if it needs the general reader after all.
    #[inline]
    pub(super) fn read(
        &self,
        captures: &Captures<'_>,
        parser: &EventParser<'_>,
        events: &mut EventCollector,
    ) -> ParseResult<bool> {
        let process = captures.word(Slot::Client);
        let time = match (self.has_time, parser.is_edn) {
            (false, _) => None,
            (true, true) => Some(captures.get(Slot::Time).number),
            (true, false) => parser.time_format.read_capture(captures, Slot::Time),
        };
        if time.is_some() != self.has_time || self.has_named_process && is_nemesis(process) {
            return Ok(false);
        }

        let event = Event {
            at: captures.offset(self.start),
            process: Process::Client(process.into()),
            kind: self.kind,
            f: self.f.as_str().into(),
            verb: Some(self.verb),
            // Only an unknown name is reported at its position.
            f_at: captures.offset(self.start),
            key: self.has_key.then(|| captures.word(Slot::Key).into()),
            value: self.value.as_ref().map(|value| captures.value(value)),
            value_at: captures.offset(self.value_anchor),
            has_reason: self.has_reason,
            index: self.has_index.then(|| captures.get(Slot::Index).number),
            time,
            extras: Extras::default(),
        };
        events.push_with_steps(event, &[])?;
        if let Some(Value::Integer(key)) = self.tuple_key.as_ref().map(|key| captures.value(key)) {
            events.prefix_last_value(key);
        }
        Ok(true)
    }
}
