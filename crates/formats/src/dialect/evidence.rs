//! Passes the inferred fields of a line to [`Guesses`](crate::guesses::Guesses).

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::{Node, Row};
use anachron_syntax::timestamp::is_time;
use anachron_vocabulary::Value;

use super::{Dialect, ExtraField};
use crate::aliases::ranks;
use crate::details::Role;
use crate::guesses::times::{NamedUnit, TimeField, may_name_duration};
use crate::guesses::{Look, Observation};
use crate::json_fields::{Field, Fields, ReportedOutcome};
use crate::naming::{Convention, option};
use crate::verb::{ResultShape, Verb};

impl Dialect {
    /// Returns the path of the field whose name has this index.
    pub(crate) fn path(&self, name: u32) -> &str {
        self.names.name(name)
    }

    /// Returns whether the result of the current line is in a field that is neither standard nor declared.
    #[inline]
    pub(crate) fn has_inferred_result(&self) -> bool {
        self.result_name.is_some()
    }

    /// Records where the current line has its undeclared call or return time, and any of the `extras` that could be that time.
    pub(super) fn observe_time(&mut self, field: Field, fields: &Fields<'_>, extras: &[ExtraField<'_>]) {
        // Porcupine's users also write `call` and `return`, but mean what Porcupine does.
        let is_native = fields.at(Field::F).is_none_or(|node| node.name == Field::F.name());
        let Some(chosen) = fields.at(field).filter(|node| node.name != field.name() || !is_native) else {
            return;
        };
        let times = &mut self.guesses.times;
        let known = if field == Field::Call { &mut times.call } else { &mut times.end };
        let known = known.get_or_insert_with(|| TimeField { path: chosen.name.to_string(), rival: None });
        if known.rival.is_some() || known.path != chosen.name {
            return;
        }

        let rivals = extras.iter().filter(|extra| {
            let Some(rank) = self.name_info[extra.name as usize].ranks.and_then(|all| all[field as usize])
            else {
                return false;
            };
            let is_candidate =
                !extra.is_used && is_time(extra.node) && !self.naming.ignores(&extra.node.name);
            // Beside `Call`, a field such as `start` has one of its other meanings.
            let chosen_rank = || ranks(&chosen.name).and_then(|all| all[field as usize]);
            is_candidate
                && extra.node.word() != chosen.word()
                && (!rank.is_weak || chosen_rank().is_none_or(|chosen| chosen.is_weak))
        });
        // The finest clock orders the most operations.
        let finest = rivals.min_by_key(|extra| NamedUnit::of(&extra.node.name));
        known.rival = finest.map(|extra| extra.node.name.to_string());
    }

    /// Refuses inferred call and return times whose names show that they cannot be compared.
    pub(super) fn require_one_time_unit(&mut self, fields: &Fields<'_>) -> ParseResult<()> {
        let times = &mut self.guesses.times;
        let has_no_rival = |time: &Option<TimeField>| time.as_ref().is_some_and(|time| time.rival.is_none());
        let (Some(call), Some(end)) = (fields.at(Field::Call), fields.at(Field::Return)) else {
            return Ok(());
        };
        let is_first = !std::mem::replace(&mut times.has_compared_units, true);
        if !is_first || !has_no_rival(&times.call) || !has_no_rival(&times.end) {
            return Ok(());
        }

        let differ = match (NamedUnit::of(&call.name), NamedUnit::of(&end.name)) {
            (_, NamedUnit::Unstated) | (NamedUnit::Unstated, NamedUnit::Seconds) => false,
            // A decimal without a unit usually counts seconds.
            (NamedUnit::Unstated, _) => may_name_duration(&end.name) && call.word().contains('.'),
            (call_unit, end_unit) => call_unit != end_unit,
        };
        if !differ {
            return Ok(());
        }
        Err(RawError::expected(end.name_at, format!("a return time in the unit of {}", quoted(&call.name)))
            .found(quoted(&end.name))
            .note(format!(
                "write both times in one unit; if they already are, pass {}",
                option("return", &end.name)
            )))
    }

    /// Records the current line, which is the response to an operation that has a return time.
    pub(crate) fn observe(
        &mut self,
        verb: Verb,
        fields: &Fields<'_>,
        stated: Option<ReportedOutcome>,
        result: Option<Value>,
    ) {
        let mut results = self.details.fields.iter().filter(|detail| detail.role == Role::Result);
        self.guesses.has_zero_filled_result |= verb.result_shape() == ResultShape::Ack
            && results.any(|detail| detail.value == Value::Integer(0));
        self.guesses.observe(&Observation {
            verb,
            stated,
            flag: fields.flag.map(|flag| (self.names.name(flag.name), flag.is_true)),
            result_path: self.result_name.map(|name| self.names.name(name)),
            result,
            found: fields.found,
            answer: self.details.answer(verb),
        });
    }

    /// Records the errors of an operation that did not succeed. Returns whether one is declared to mean that it found nothing.
    #[inline(never)]
    pub(crate) fn observe_errors(
        &mut self,
        row: &Row<'_>,
        key: &str,
        verb: Verb,
        has_returned: bool,
    ) -> bool {
        // A record with only standard fields has no place for an error.
        !self.name_info.is_empty()
            && self.errors.observe(&row.members, key, Some(verb), has_returned, &self.naming)
    }

    /// Records the look of the current line, which is the response to an operation that has a return time. Returns whether the
    /// file shows that look to be a timeout's.
    #[inline(never)]
    pub(crate) fn is_unanswered(&mut self, verb: Verb, fields: &Fields<'_>) -> bool {
        let (look, path) =
            fields.look.map_or((Look::Silent, ""), |(look, name)| (look, self.names.name(name)));
        if !self.guesses.may_be_timeout(verb, look) {
            return false;
        }
        let has_result = look != Look::Success
            && (fields.has_result() || fields.found.max(self.details.answer(verb)) == Some(true));
        self.guesses.observe_look(verb, look, path, has_result);

        // A stream is read only once, so a declaration applies to it as far as the earlier lines allow.
        let is_declared = !self.takes_details && self.naming.declares(Convention::BlankIsUnknown);
        // A compare-and-set that had completed would have an answer.
        let lacks_answer = verb == Verb::CompareAndSet
            && self.has_inferred_result()
            && fields.at(Field::Ret).is_some_and(Node::is_null)
            && self.details.fields.is_empty();
        self.guesses.blanks.contains(&(verb, look))
            || lacks_answer && look == Look::EmptyError
            || (is_declared || lacks_answer)
                && !has_result
                && look != Look::Other
                && self.guesses.has_seen_better(verb, look)
    }
}
