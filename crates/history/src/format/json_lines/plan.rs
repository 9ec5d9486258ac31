//! Makes operations of the records that fit a [template](crate::format::template).

use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use crate::format::aliases::{means_not_found, parse_outcome_word, ranks};
use crate::format::details::is_zero_value;
use crate::format::dialect::{Dialect, Timing};
use crate::format::json_fields::{Field, Fields};
use crate::format::json_operation::Line;
use crate::format::node::{Data, Node, Row};
use crate::format::template::{Anchor, Captures, Draft, Operand, Slot};
use crate::format::timestamp::TimeFormat;
use crate::format::verb::{ArgumentShape, ResultShape, Verb};

/// What the general reader made of a complete operation, apart from the values in its holes.
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct Plan {
    pub(super) start: Anchor,
    pub(super) call_anchor: Anchor,
    pub(super) verb: Verb,
    pub(super) has_key: bool,
    pub(super) has_server: bool,
    /// See [`Details::ack`](crate::format::details::Details::ack).
    pub(super) ack: Option<Value>,
    pub(super) aliases: Vec<(u32, Field)>,
    has_return: bool,
    argument: Argument,
    /// The value that was returned, if it varies.
    result: Option<Operand>,
    /// Whether a string in the result's field could be an outcome instead.
    may_hold_outcome: bool,
    /// The outcome, if the result does not vary.
    outcome: Outcome,
}

enum Argument {
    Constant(Operation),
    Value(Operand),
    /// The expected and the new value.
    Pair(Operand, Operand),
}

impl Plan {
    /// Describes a line that has just been parsed. Returns `None` if its meaning or its effect on `dialect` could depend on
    /// its values.
    pub(super) fn new(
        draft: &mut Draft<'_>,
        row: &Row<'_>,
        fields: &Fields<'_>,
        line: &Line<'_>,
        dialect: &Dialect,
    ) -> Option<Self> {
        let Line::Operation { invocation, response: Some(response), .. } = line else { return None };
        let verb = invocation.verb;
        let is_plain = dialect.timing == Timing::Required
            && dialect.details.fields.is_empty()
            && dialect.omitted_answer.is_none()
            && !dialect.had_unfamiliar_fields
            && !verb.needs_full_history()
            && fields.versions.iter().all(Option::is_none);
        if !is_plain {
            return None;
        }

        let present = |field| fields.at(field).filter(|node| !node.is_null());
        draft.scalar(fields.at(Field::Client)?, Slot::Client)?;
        draft.scalar(fields.at(Field::Call)?, Slot::Time)?;
        let optional = [
            (present(Field::Key), Slot::Key),
            (present(Field::Return), Slot::Return),
            (fields.server, Slot::Server),
        ];
        for (node, slot) in optional {
            node.map_or(Some(()), |node| draft.scalar(node, slot))?;
        }
        let mut members = row.members.iter().flat_map(|member| {
            let is_opened = !member.children().is_empty() && !fields.holds(member);
            if is_opened { member.children() } else { std::slice::from_ref(member) }
        });
        members.try_for_each(|member| draft_other(draft, row, member, fields, dialect))?;

        let argument = Argument::new(draft, verb, &invocation.operation, fields)?;
        let result = match (present(Field::Ret), &response.outcome) {
            (Some(node), _) if is_constant(node) => None,
            (Some(node), Outcome::Ok(Reply::Value(value)))
                if verb.result_shape() == ResultShape::Value
                    && !node.is_container()
                    && node.value().ok()? == *value =>
            {
                Some(draft.operand(node)?)
            }
            (Some(_), _) => return None,
            (None, _) => None,
        };
        Some(Self {
            start: draft.anchor(row.at)?,
            call_anchor: draft.anchor(invocation.call_offset)?,
            verb,
            has_key: present(Field::Key).is_some(),
            has_server: fields.server.is_some(),
            ack: dialect.details.ack.clone(),
            aliases: dialect.aliases.clone(),
            has_return: present(Field::Return).is_some(),
            argument,
            result,
            may_hold_outcome: fields.at(Field::Ret).is_some_and(|node| node.name != "ret"),
            outcome: response.outcome.clone(),
        })
    }

    /// Returns the times of the call and the return, unless they are invalid or would change the `format`.
    #[inline]
    pub(super) fn times(&self, captures: &Captures<'_>, format: TimeFormat) -> Option<(i64, Option<i64>)> {
        let call = format.read_capture(captures, Slot::Time)?;
        if !self.has_return {
            return Some((call, None));
        }
        format.read_capture(captures, Slot::Return).filter(|&end| end >= call).map(|end| (call, Some(end)))
    }

    #[inline]
    pub(super) fn operation(&self, captures: &Captures<'_>) -> Operation {
        match &self.argument {
            Argument::Constant(Operation::Read) => Operation::Read,
            Argument::Constant(operation) => operation.clone(),
            Argument::Value(operand) if self.verb == Verb::Write => Operation::Write(captures.value(operand)),
            Argument::Value(operand) => self.verb.unary_operation(captures.value(operand)),
            Argument::Pair(expected, new) => {
                Operation::CompareAndSet { expected: captures.value(expected), new: captures.value(new) }
            }
        }
    }

    /// Returns `None` if the result is a word that needs interpreting.
    #[inline]
    pub(super) fn outcome(&self, captures: &Captures<'_>) -> Option<Outcome> {
        match self.result.as_ref().map(|result| captures.value(result)) {
            None => Some(self.outcome.clone()),
            Some(Value::Text(text))
                if self.may_hold_outcome
                    && (parse_outcome_word(&text).is_some() || means_not_found(&text)) =>
            {
                None
            }
            Some(value) => Some(Outcome::Ok(Reply::Value(value))),
        }
    }
}

impl Argument {
    fn new(draft: &mut Draft<'_>, verb: Verb, operation: &Operation, fields: &Fields<'_>) -> Option<Self> {
        let argument = fields.at(Field::Arg);
        if let Some((expected, new)) = fields.at(Field::Expected).zip(fields.at(Field::New)) {
            (argument.is_none() && !expected.is_container() && !new.is_container()).then_some(())?;
            return Some(Self::Pair(draft.operand(expected)?, draft.operand(new)?));
        }
        let Some(argument) = argument.filter(|node| !is_constant(node)) else {
            return Some(Self::Constant(operation.clone()));
        };
        match (verb.argument_shape(), draft.operand(argument)?) {
            (ArgumentShape::Pair, Operand::List(pair)) => {
                let [expected, new] = pair.try_into().ok()?;
                Some(Self::Pair(expected, new))
            }
            // Other operations may return their argument, which then has a meaning.
            (ArgumentShape::Value, operand @ (Operand::Integer(_) | Operand::Text(_)))
                if verb.result_shape() != ResultShape::Lock =>
            {
                Some(Self::Value(operand))
            }
            _ => None,
        }
    }
}

/// Returns whether a value is a boolean or one that stands for an unset field. It then cannot equal the value of a hole.
fn is_constant(node: &Node<'_>) -> bool {
    node.flag().is_some() || !node.is_list() && node.value().is_ok_and(|value| is_zero_value(&value))
}

/// Drafts a member that may not be one of the `fields`. It must be metadata, or mean the same in every record.
fn draft_other(
    draft: &mut Draft<'_>,
    row: &Row<'_>,
    member: &Node<'_>,
    fields: &Fields<'_>,
    dialect: &Dialect,
) -> Option<()> {
    let is_version =
        member.name == "v" && member.is(row.members.first()) && matches!(member.data, Data::Integer(1));
    if fields.holds(member)
        || member.is(fields.server)
        || is_version && !dialect.knows_name("v")
        || is_constant(member)
    {
        return Some(());
    }
    if row.members.iter().any(|other| other.is(Some(member))) && dialect.is_metadata(&member.name) {
        return draft.scalar(member, Slot::Ignored);
    }

    let ranks = ranks(&member.name)?;
    let is_outcome =
        Field::ALL.into_iter().all(|field| ranks[field as usize].is_some() == (field == Field::Outcome));
    (is_outcome && member.text().and_then(parse_outcome_word).is_some()).then_some(())
}
