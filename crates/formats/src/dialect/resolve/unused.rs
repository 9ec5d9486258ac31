//! Accounts for the fields of a line that were not mapped to a standard field.
//!
//! ```text
//! "key":"a","object":"a"     redundant
//! "key":"a","object":"b"     an error, because either may be the key
//! "key":"a","queue":3        ignored, because the name has other meanings
//! ```
//!
//! Dropping a field that holds the key, the argument, the result or the outcome could change the verdict.

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::Node;
use anachron_vocabulary::Value;

use super::Line;
use crate::aliases::normalize_name;
use crate::details::{Role, is_zero_value};
use crate::dialect::{Dialect, ExtraField, Scope};
use crate::json_fields::{Field, ReportedOutcome};
use crate::naming::{advise_or_ignore, candidates, option};
use crate::verb::{ArgumentShape, ResultShape, Verb};

impl Line<'_, '_> {
    /// Records the fields that are named like a result and unlike an argument.
    pub(super) fn record_second_results(&mut self) -> ParseResult<()> {
        let shape = self.verb.map_or(ResultShape::Value, Verb::result_shape);
        let is_unanswered = self.fields.implied_outcome > Some(ReportedOutcome::Ok)
            || self.fields.at(Field::Return).is_some_and(Node::is_null);
        if self.verb == Some(Verb::Write) || is_unanswered {
            return Ok(());
        }
        let result = if shape == ResultShape::Ack { None } else { self.fields.at(Field::Ret) };
        let is_guessed_read = shape == ResultShape::Value && self.dialect.result_name.is_some();
        let Dialect { names, name_info, naming, second_results, .. } = &mut *self.dialect;
        for field in self.extras.iter().chain(&self.fields.remaining) {
            let info = &name_info[field.name as usize];
            let has_rank = |field: Field| info.ranks.is_some_and(|ranks| ranks[field as usize].is_some());
            let path = names.name(field.name);
            if (info.role == Some(Role::Result) || has_rank(Field::Ret))
                && !has_rank(Field::Arg)
                && info.scope == Scope::Line
                && field.node.children().is_empty()
                && !naming.ignores(path)
                && naming.role(path).is_none()
            {
                second_results.add(path, field.node, result, is_guessed_read)?;
            }
        }
        Ok(())
    }

    /// Adjusts the fields that may be conditions or results, now that the operation is known.
    pub(super) fn select_remaining(&mut self, verb: Option<Verb>) -> ParseResult<()> {
        let is_update = verb.is_none_or(|verb| verb.result_shape() == ResultShape::Ack);
        let has_outcome = self.is_explicit(Field::Outcome);
        let has_result =
            self.is_explicit(Field::Ret) && (self.dialect.naming.field("ret") == Some("") || !is_update);
        let version = self.fields.versions[0].filter(|_| verb == Some(Verb::WriteIfVersion));
        let Dialect { name_info, naming, names, second_results, .. } = &mut *self.dialect;
        let standard = Field::ALL.map(|field| self.fields.at(field));
        self.fields.remaining.retain(|field| {
            let info = &name_info[field.name as usize];
            let is_outcome = info.ranks.is_some_and(|ranks| ranks[Field::Outcome as usize].is_some());
            // By naming the result or the outcome, the user has dismissed its aliases.
            let is_dismissed = if info.role == Some(Role::Result) {
                has_result
            } else {
                has_outcome && is_outcome && naming.role(names.name(field.name)).is_none()
            };
            let path = names.name(field.name);
            if is_dismissed
                && info.role == Some(Role::Result)
                && !standard.into_iter().any(|node| field.node.is(node))
                && field.node.value().is_ok_and(|value| {
                    !is_zero_value(&value)
                        && standard[Field::Ret as usize].and_then(|ret| ret.value().ok()) != Some(value)
                })
            {
                second_results.ignore(path);
            }
            !is_dismissed && !field.node.is(version)
        });
        // A delete has no argument, so its `value` is what it returned.
        if matches!(verb, Some(Verb::Delete | Verb::GetAndDelete)) && !self.fields.has_nested_input {
            for extra in self.extras.iter().filter(|extra| !extra.is_used) {
                let Dialect { names, details, naming, .. } = &mut *self.dialect;
                let path = names.name(extra.name);
                if path.eq_ignore_ascii_case("value") && naming.role(path).is_none() {
                    details.add_result(path, extra.node.value()?, extra.node.at, naming);
                }
            }
        }
        Ok(())
    }

    /// Rejects an unused field with a conflicting or invalid value if its name is a strong alias of a field
    /// that affects the verdict, or a standard name in another spelling. Marks other unused fields as
    /// ignored, unless they are redundant.
    pub(super) fn reject_contradictions(&mut self, verb: Option<Verb>) -> ParseResult<()> {
        for index in 0..self.extras.len() {
            let extra = &self.extras[index];
            let is_mapped = Field::ALL.into_iter().any(|field| extra.node.is(self.fields.at(field)));
            // The members of a response have been examined, and only a read can return an object.
            let is_response = self.dialect.name_info[extra.name as usize].nested_scope == Some(Scope::Output)
                && !extra.node.children().is_empty()
                && extra.node.is_map()
                && verb.is_some_and(|verb| {
                    matches!(verb.result_shape(), ResultShape::Bool | ResultShape::OptionalBool)
                });
            if extra.is_used || is_mapped || is_response {
                continue;
            }
            let path = self.dialect.names.name(extra.name);
            let normalized_name = normalize_name(path);
            let has_no_argument = verb.is_some_and(|verb| verb.argument_shape() == ArgumentShape::Ignored);
            let is_operation = self.rank(extra, Field::F).is_some_and(|rank| !rank.is_weak);
            if is_operation
                && self.fields.at(Field::F).is_none()
                && self.fields.at(Field::Call).is_some()
                && !self.is_explicit(Field::F)
                && extra.node.integer().is_some()
            {
                return Err(Verb::unknown_code_error(extra.node.at));
            }
            let is_argument =
                self.rank(extra, Field::Arg).is_some() && self.rank(extra, Field::Ret).is_none();
            if let Some(verb) = verb.filter(|verb| {
                has_no_argument && is_argument && !matches!(verb, Verb::Acquire) && normalized_name != "arg"
            }) {
                self.dialect.check_lost_argument(verb, self.fields, extra.node, Some(extra.name))?;
                continue;
            }
            if self.dialect.naming.ignores(path)
                || self.is_redundant(extra)
                || has_no_argument && self.is_request_value(extra)
            {
                continue;
            }
            if let Some(field) = self.contested_field(extra, verb) {
                return Err(self.contradiction(extra, field));
            }
            self.dialect.name_info[extra.name as usize].was_ignored = true;
        }
        Ok(())
    }

    /// Returns the standard field that an unused field is named like, if dropping it could change the verdict.
    fn contested_field(&self, extra: &ExtraField<'_>, verb: Option<Verb>) -> Option<Field> {
        let normalized_name = normalize_name(self.dialect.names.name(extra.name));
        Field::ALL.into_iter().find(|&field| {
            let affects_verdict = match field {
                Field::Key => true,
                Field::Arg => verb.is_some_and(|verb| verb.argument_shape() != ArgumentShape::Ignored),
                Field::Ret => verb.is_some_and(|verb| verb.result_shape() != ResultShape::Ack),
                Field::Outcome => self.fields.at(Field::Outcome).is_none(),
                Field::F => self.fields.at(Field::F).is_none() && self.fields.at(Field::Call).is_some(),
                _ => false,
            };
            let is_strong = self.rank(extra, field).is_some_and(|rank| !rank.is_weak);
            (affects_verdict && is_strong || normalized_name == field.name()) && !self.is_explicit(field)
        })
    }

    /// Returns the error for an unused field that is named like `field`.
    fn contradiction(&self, extra: &ExtraField<'_>, field: Field) -> RawError {
        let path = self.dialect.names.name(extra.name);
        if field == Field::F && self.fields.at(field).is_none() {
            let error = Verb::unknown_name_error(extra.node.at, &format!("{path} is {}", extra.node.word()));
            return candidates::for_operation(error, self.row, &self.dialect.naming, false);
        }
        let (name, standard) = (quoted(path), field.name());
        if self.fields.at(field).is_some() {
            RawError::expected(extra.node.name_at, format!("a single field for the {}", field.description()))
                .found(format!("a second one, {name}"))
                .note(advise_or_ignore(&format!("is the {}", field.description()), standard, path))
        } else if field == Field::Outcome {
            RawError::expected(extra.node.at, format!("a valid outcome in {name}")).note(format!(
                "map its values with `--names ok=WORD,fail=WORD,unknown=WORD`; if {name} is not the outcome, \
                     pass {}",
                option("ignore", path)
            ))
        } else if field == Field::Ret {
            // Advice to ignore a result could hide a violation.
            let expected = match self.verb.map(Verb::result_shape) {
                Some(ResultShape::OptionalInteger) => "an integer",
                _ => "`true` or `false`",
            };
            let error = RawError::expected(extra.node.at, format!("{expected} as the result in {name}"));
            if self.verb == Some(Verb::Add) && extra.node.integer().is_some() {
                return error.note("if `add` returns a count, pass `--names increment=add`");
            }
            error
        } else {
            RawError::expected(extra.node.at, format!("a valid {} in {name}", field.description()))
                .note(format!("if {name} means something else, pass `--names {standard}=` to ignore it"))
        }
    }

    /// Returns whether a field is empty or repeats the value of a resolved field. Go serializes every field
    /// of a struct, with `""` or 0 for those that are unset.
    fn is_redundant(&self, extra: &ExtraField<'_>) -> bool {
        let Ok(value) = extra.node.value() else { return false };
        let same = |field| {
            self.fields.at(field).is_some_and(|node| node.value().is_ok_and(|resolved| resolved == value))
        };
        let is_filled_in = self.fields.has_nested_input
            || [Field::Arg, Field::Ret]
                .into_iter()
                .any(|field| self.rank(extra, field).is_some_and(|rank| !rank.is_weak));
        let is_empty = value == Value::Null || is_filled_in && (value == 0.into() || value == "".into());
        is_empty || Field::ALL.into_iter().any(|field| self.rank(extra, field).is_some() && same(field))
    }

    /// Returns whether a top-level value belongs to the request because the result is in a nested object, as
    /// in `"value":"","output":{"value":"a"}`.
    fn is_request_value(&self, extra: &ExtraField<'_>) -> bool {
        let is_nested_result = |field: &ExtraField<'_>| {
            field.node.is(self.fields.at(Field::Ret)) && self.scope(field) == Scope::Output
        };
        self.scope(extra) == Scope::Line
            && self.rank(extra, Field::Ret).is_some()
            && self.rank(extra, Field::Key).is_none()
            && self.extras.iter().any(is_nested_result)
    }
}
