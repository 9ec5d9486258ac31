//! Passes the inferred fields of a response to [`Guesses`](crate::format::guesses::Guesses).

use anachron_vocabulary::Value;

use super::Dialect;
use crate::format::details::Role;
use crate::format::guesses::Observation;
use crate::format::json_fields::{Fields, ReportedOutcome};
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
