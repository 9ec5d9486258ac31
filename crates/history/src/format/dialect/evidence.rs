//! Passes the inferred fields of a line to [`Guesses`](crate::format::guesses::Guesses).

use anachron_vocabulary::Value;

use super::{Dialect, ExtraField};
use crate::format::aliases::ranks;
use crate::format::details::Role;
use crate::format::guesses::Observation;
use crate::format::guesses::times::TimeField;
use crate::format::json_fields::{Field, Fields, ReportedOutcome};
use crate::format::timestamp::is_time;
use crate::format::verb::{ResultShape, Verb};

impl Dialect {
    /// Returns the path of the field whose name has this index.
    pub(in crate::format) fn path(&self, name: u32) -> &str {
        self.names.name(name)
    }

    /// Returns whether the result of the current line is in a field that is neither standard nor declared.
    #[inline]
    pub(in crate::format) fn has_inferred_result(&self) -> bool {
        self.result_name.is_some()
    }

    /// Records where the current line has its undeclared call or return time, and any of the `extras` that could be that time.
    pub(super) fn observe_time(&mut self, field: Field, fields: &Fields<'_>, extras: &[ExtraField<'_>]) {
        let Some(chosen) = fields.at(field).filter(|node| node.name != field.name()) else { return };
        let times = &mut self.guesses.times;
        let known = if field == Field::Call { &mut times.call } else { &mut times.end };
        let known = known.get_or_insert_with(|| TimeField { path: chosen.name.to_string(), rival: None });
        if known.rival.is_some() || known.path != chosen.name {
            return;
        }

        for extra in extras.iter().filter(|extra| !extra.is_used) {
            let Some(rank) = self.name_info[extra.name as usize].ranks.and_then(|all| all[field as usize])
            else {
                continue;
            };
            if !is_time(extra.node)
                || extra.node.word() == chosen.word()
                || self.naming.ignores(&extra.node.name)
            {
                continue;
            }
            // Beside `Call`, a field such as `start` has one of its other meanings.
            let chosen_rank = ranks(&chosen.name).and_then(|all| all[field as usize]);
            if !rank.is_weak || chosen_rank.is_none_or(|chosen| chosen.is_weak) {
                known.rival = Some(extra.node.name.to_string());
                return;
            }
        }
    }

    /// Records the current line, which is the response to an operation that has a return time.
    pub(in crate::format) fn observe(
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
            is_empty: fields.is_response_empty,
        });
    }
}
