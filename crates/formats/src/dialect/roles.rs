//! Rejects a field whose role on one line contradicts its role on another.
//!
//! ```text
//! {"op":"get","value":"a","result":"ok"}              `result` is the outcome,
//! {"op":"get","value":null,"result":"not_leader"}     so it cannot be the value that was read
//! ```

use anachron_syntax::error::{ParseResult, RawError, quoted};

use super::{Dialect, ExtraField};
use crate::aliases::parse_outcome_word;
use crate::json_fields::{Field, Fields, ReportedOutcome};
use crate::naming::{advise_or_ignore, names_option, quote_path, quote_value};
use crate::verb::{ResultShape, Verb};

impl Dialect {
    /// Records the roles of the fields of a line that has been resolved, and compares them with those on earlier lines.
    pub(super) fn require_one_role(
        &mut self,
        verb: Option<Verb>,
        fields: &Fields<'_>,
        extras: &[ExtraField<'_>],
    ) -> ParseResult<()> {
        for extra in extras {
            self.require_one_key_role(fields, extra)?;
            if verb.is_none_or(|verb| verb.result_shape() == ResultShape::Value) {
                self.require_one_result_role(fields, extra)?;
            }
        }
        Ok(())
    }

    fn require_one_key_role(&mut self, fields: &Fields<'_>, extra: &ExtraField<'_>) -> ParseResult<()> {
        let (path, info) = (self.names.name(extra.name), &mut self.name_info[extra.name as usize]);
        let may_be_key = info.ranks.is_some_and(|ranks| ranks[Field::Key as usize].is_some());
        info.has_skipped_key |= may_be_key && extra.node.is_number() && fields.at(Field::Key).is_none();
        if info.has_skipped_key && extra.node.is(fields.at(Field::Key)) {
            let expected = format!("one role for the field {}", quoted(path));
            return Err(RawError::expected(extra.node.at, expected)
                .found("a key here, and a number that was ignored on an earlier line")
                .note(advise_or_ignore("is the key", "key", path)));
        }
        Ok(())
    }

    fn require_one_result_role(&mut self, fields: &Fields<'_>, extra: &ExtraField<'_>) -> ParseResult<()> {
        let (path, info) = (self.names.name(extra.name), &mut self.name_info[extra.name as usize]);
        let has_rank = |field: Field| info.ranks.is_some_and(|ranks| ranks[field as usize].is_some());
        let Some(result) = fields.at(Field::Ret) else { return Ok(()) };
        if !has_rank(Field::Ret) || has_rank(Field::Arg) || extra.node.is_null() || self.naming.ignores(path)
        {
            return Ok(());
        }

        let word = extra.node.word();
        if extra.node.is(Some(result)) {
            info.first_result.get_or_insert_with(|| word.into_owned());
        } else if extra.node.flag() == Some(true) || parse_outcome_word(&word) == Some(ReportedOutcome::Ok) {
            info.has_held_status |= word != result.word();
        }
        let (Some(word), true) = (&info.first_result, info.has_held_status) else { return Ok(()) };
        let rules = |outcome: &str| {
            let word = quote_value(if word.len() <= 64 { word } else { "WORD" });
            names_option(&format!("outcome={},{outcome}={word}", quote_path(path)))
        };
        Err(RawError::expected(
            extra.node.at,
            format!("an outcome in {} on every read or on none", quoted(path)),
        )
        .found(format!("both a success and {}, which is not a known outcome", quoted(word)))
        .note(format!(
            "pass {} if that operation certainly had no effect, or {} if it may have had one",
            rules("fail"),
            rules("unknown")
        )))
    }
}
