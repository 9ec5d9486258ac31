//! Makes operations, calls and returns of the records that fit a [template](anachron_syntax::template).

use anachron_history::Timestamp;
use anachron_syntax::node::{Data, Node, Row};
use anachron_syntax::template::{Anchor, Captures, Draft, Operand, Slot};
use anachron_syntax::timestamp::TimeFormat;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use crate::aliases::{means_not_found, parse_outcome_word, ranks};
use crate::details::is_zero_value;
use crate::dialect::{Dialect, Timing};
use crate::error_texts::describes_error;
use crate::json_fields::{Field, Fields, ReportedOutcome};
use crate::json_operation::{Invocation, Line, Response};
use crate::verb::{ArgumentShape, ResultShape, Verb};

/// What the general reader made of a line, apart from the values in its holes.
pub(super) struct Plan {
    pub(super) start: Anchor,
    pub(super) aliases: Vec<(u32, Field)>,
    pub(super) part: Part,
}

/// The part of an operation that a line describes.
pub(super) enum Part {
    Operation(Call, Return),
    Call(Call),
    /// A return need not name its operation, so it has a meaning for each kind that it has completed.
    Return(Vec<(Verb, Return)>),
}

pub(super) struct Call {
    pub(super) anchor: Anchor,
    pub(super) verb: Verb,
    pub(super) has_client: bool,
    pub(super) has_key: bool,
    argument: Argument,
}

pub(super) struct Return {
    pub(super) has_server: bool,
    /// See [`Details::ack`](crate::details::Details::ack).
    pub(super) ack: Option<Value>,
    has_time: bool,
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
    /// The amount of an increment.
    Amount(Operand),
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
        let (Line::Operation { invocation, .. } | Line::Return { invocation, .. }) = line else {
            return None;
        };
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

        let optional = [
            (fields.at(Field::Client), Slot::Client),
            (fields.at(Field::Call), Slot::Time),
            (present(fields, Field::Key), Slot::Key),
            (present(fields, Field::Return), Slot::Return),
            (fields.server, Slot::Server),
        ];
        for (node, slot) in optional {
            node.map_or(Some(()), |node| draft.scalar(node, slot))?;
        }
        let members = row.members.iter().flat_map(|member| {
            let is_opened = !member.children().is_empty() && !fields.holds(member);
            if is_opened { member.children() } else { std::slice::from_ref(member) }
        });
        // The general reader must see each distinct error, even in a field that is otherwise metadata.
        let has_failed = fields.implied_outcome > Some(ReportedOutcome::Ok)
            || fields.at(Field::Outcome).is_some_and(|node| node.text() != Some("ok"));
        let is_error = |member: &Node<'_>| {
            has_failed && dialect.is_metadata(&member.name) && describes_error(&member.name)
        };
        members
            .filter(|member| !is_error(member))
            .try_for_each(|member| draft_other(draft, row, member, verb, fields, dialect))?;

        let is_unset = |field| fields.at(field).is_none_or(is_constant);
        let has_client = fields.at(Field::Client).is_some();
        let mut part = match line {
            Line::Operation { response: Some(response), .. } if has_client || !fields.has_nested_input => {
                Part::Operation(
                    Call::new(draft, invocation, fields)?,
                    Return::new(draft, verb, response, fields, dialect)?,
                )
            }
            Line::Operation { response: None, .. } if has_client && is_unset(Field::Ret) => {
                Part::Call(Call::new(draft, invocation, fields)?)
            }
            Line::Return { response, .. }
                if has_client
                    && is_unset(Field::Arg)
                    && is_independent_of_argument(verb, fields, dialect) =>
            {
                Part::Return(vec![(verb, Return::new(draft, verb, response, fields, dialect)?)])
            }
            _ => return None,
        };
        if let Part::Operation(call, _) | Part::Call(call) = &mut part {
            call.anchor = draft.anchor(invocation.call_offset)?;
        }
        Some(Self { start: draft.anchor(row.at)?, aliases: dialect.aliases.clone(), part })
    }

    /// Adds what another line with the same template has shown.
    pub(super) fn merge(&mut self, other: Self) {
        if let (Part::Return(known), Part::Return(mut new)) = (&mut self.part, other.part) {
            new.retain(|(verb, _)| known.iter().all(|(other, _)| other != verb));
            known.append(&mut new);
        }
    }
}

impl Call {
    /// The anchor is a placeholder, because it needs all holes.
    fn new(draft: &mut Draft<'_>, invocation: &Invocation<'_>, fields: &Fields<'_>) -> Option<Self> {
        Some(Self {
            anchor: Anchor::Start(0),
            verb: invocation.verb,
            has_client: fields.at(Field::Client).is_some(),
            has_key: present(fields, Field::Key).is_some(),
            argument: Argument::new(draft, invocation.verb, &invocation.operation, fields)?,
        })
    }

    /// Builds the operation in its final `place`, which holds a read.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub(super) fn store_operation(&self, captures: &Captures<'_>, place: &mut Operation) {
        match &self.argument {
            Argument::Constant(Operation::Read) => {}
            Argument::Value(operand)
                if self.verb == Verb::Write
                    && let Some(number) = captures.integer(operand) =>
            {
                *place = Operation::Write(Value::Integer(number));
            }
            _ => *place = self.operation(captures),
        }
    }

    fn operation(&self, captures: &Captures<'_>) -> Operation {
        match &self.argument {
            Argument::Constant(operation) => operation.clone(),
            Argument::Value(operand) => self.verb.unary_operation(captures.value(operand)),
            Argument::Amount(operand) => match captures.value(operand) {
                Value::Integer(amount) => Operation::Increment(amount),
                _ => unreachable!("the hole holds an integer"),
            },
            Argument::Pair(expected, new) => {
                Operation::CompareAndSet { expected: captures.value(expected), new: captures.value(new) }
            }
        }
    }
}

impl Return {
    fn new(
        draft: &mut Draft<'_>,
        verb: Verb,
        response: &Response<'_>,
        fields: &Fields<'_>,
        dialect: &Dialect,
    ) -> Option<Self> {
        // The time stood for "never", which another time in the same hole would not.
        if response.end.is_none() && present(fields, Field::Return).is_some() {
            return None;
        }
        let result = match (present(fields, Field::Ret), &response.outcome) {
            (Some(node), _) if is_constant(node) || is_fixed_word(verb, node, dialect) => None,
            (Some(node), Outcome::Ok(Reply::Value(value)))
                if (verb.result_shape() == ResultShape::Value || verb == Verb::Increment)
                    && !node.is_container()
                    && node.value().ok()? == *value =>
            {
                Some(draft.operand(node)?)
            }
            (Some(_), _) => return None,
            (None, _) => None,
        };
        Some(Self {
            has_server: fields.server.is_some(),
            ack: dialect.details.ack.clone(),
            has_time: present(fields, Field::Return).is_some(),
            result,
            may_hold_outcome: fields.at(Field::Ret).is_some_and(|node| node.name != "ret"),
            outcome: response.outcome.clone(),
        })
    }

    /// Returns the time of the return, if it has one, for a call at time `call`.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub(super) fn end(
        &self,
        captures: &Captures<'_>,
        format: TimeFormat,
        call: i64,
    ) -> Result<Option<Timestamp>, NeedsInterpretation> {
        let is_outcome = |text: &str| parse_outcome_word(text).is_some() || means_not_found(text);
        if self.may_hold_outcome
            && self.result.as_ref().and_then(|result| captures.text(result)).is_some_and(is_outcome)
        {
            return Err(NeedsInterpretation);
        }
        if !self.has_time {
            return Ok(None);
        }
        let end = format.read_capture(captures, Slot::Return).filter(|&end| end >= call);
        Ok(Some(Timestamp(end.ok_or(NeedsInterpretation)?)))
    }

    /// Builds the outcome in its final `place`.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub(super) fn store_outcome(&self, captures: &Captures<'_>, place: &mut Outcome) {
        match (&self.result, &self.outcome) {
            (None, Outcome::Ok(Reply::Done)) => *place = Outcome::Ok(Reply::Done),
            (None, outcome) => place.clone_from(outcome),
            (Some(result), _) if let Some(number) = captures.integer(result) => {
                *place = Outcome::Ok(Reply::Value(Value::Integer(number)));
            }
            (Some(result), _) => *place = Outcome::Ok(Reply::Value(captures.value(result))),
        }
    }
}

/// A return is for the general reader, because of its time or of a word in its result.
pub(super) struct NeedsInterpretation;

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
            (ArgumentShape::Amount, operand @ Operand::Integer(_)) if verb == Verb::Increment => {
                Some(Self::Amount(operand))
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

fn present<'r>(fields: &Fields<'r>, field: Field) -> Option<&'r Node<'r>> {
    fields.at(field).filter(|node| !node.is_null())
}

/// Returns whether a result such as `"OK"` means the same whatever the argument was.
fn is_fixed_word(verb: Verb, node: &Node<'_>, dialect: &Dialect) -> bool {
    let is_success = node.text().and_then(parse_outcome_word) == Some(ReportedOutcome::Ok);
    verb.result_shape() == ResultShape::Bool && !node.is_container()
        || dialect.details.ack.is_some() && is_success
}

/// Returns whether a return means the same after any call of `verb`.
fn is_independent_of_argument(verb: Verb, fields: &Fields<'_>, dialect: &Dialect) -> bool {
    match (verb.result_shape(), present(fields, Field::Ret)) {
        (ResultShape::Values, _) => false,
        (ResultShape::Value | ResultShape::Bool, _) | (_, None) => true,
        (ResultShape::OptionalBool, Some(node)) => node.flag().is_some(),
        (_, Some(node)) => {
            verb == Verb::Increment || node.flag() == Some(true) || is_fixed_word(verb, node, dialect)
        }
    }
}

/// Drafts a member that may not be one of the `fields`. It must be metadata, or mean the same in every record.
fn draft_other(
    draft: &mut Draft<'_>,
    row: &Row<'_>,
    member: &Node<'_>,
    verb: Verb,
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
    // An outcome that could be the missing result is counted for a note.
    let may_be_result = ranks[Field::Ret as usize].is_some()
        && fields.at(Field::Ret).is_none()
        && verb.result_shape() == ResultShape::Value;
    let is_stated = dialect.has_stated_outcome(&member.name) && !member.is_container() && !may_be_result;
    (is_stated || is_outcome && member.text().and_then(parse_outcome_word).is_some()).then_some(())
}
