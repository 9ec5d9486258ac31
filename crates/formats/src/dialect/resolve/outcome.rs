//! Works out the outcome of an operation from the non-standard fields of its line.
//!
//! ```text
//! "ok":true                       it succeeded
//! "status_code":404               it succeeded, and found no value
//! "ok":true,"error":"timeout"     an error, because the fields contradict each other
//! ```
//!
//! What one line cannot decide is recorded as evidence for [`Guesses`](crate::guesses::Guesses).

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::Node;

use super::Line;
use crate::aliases::{OutcomeHint, declared_outcome_name, names_failure, names_status, parse_outcome_hint};
use crate::details::{Flag, Role, Side, as_bool, boolean, is_zero_value};
use crate::dialect::{Dialect, ExtraField};
use crate::guesses::Look;
use crate::json_fields::{Field, ReportedOutcome};
use crate::naming::{Form, names_option, option, quote_path};
use crate::raw::to_json;
use crate::response::SuccessFlag;
use crate::results::is_http_success;
use crate::verb::{ResultShape, Verb};

impl Line<'_, '_> {
    /// Returns what a field indicates about the outcome, or `None` if it is not an outcome field.
    pub(super) fn outcome_hint(&self, extra: &ExtraField<'_>) -> Option<OutcomeHint> {
        let path = self.dialect.names.name(extra.name);
        let name = path.rsplit('.').next().unwrap_or(path);
        match parse_outcome_hint(name, extra.node, |word| self.dialect.outcome(word)) {
            OutcomeHint::Unrecognized => None,
            hint => Some(hint),
        }
    }

    /// Returns the word with which a field states an outcome.
    pub(super) fn outcome_word<'e>(&self, extra: &ExtraField<'e>) -> Option<&'e str> {
        let word = self.rank(extra, Field::Outcome).and(extra.node.text())?;
        matches!(self.outcome_hint(extra)?, OutcomeHint::Outcome(_) | OutcomeHint::Found(_)).then_some(word)
    }

    /// Records a word for an outcome that could instead be the value that a lookup returned, as in `"result":"pending"`.
    pub(super) fn record_words(&mut self) {
        let verb = self.verb.unwrap_or(Verb::Read);
        let is_unanswered = self.fields.at(Field::Return).is_some_and(Node::is_null);
        if verb.result_shape() != ResultShape::Value || is_unanswered || self.is_explicit(Field::Ret) {
            return;
        }
        let mut candidates =
            self.extras.iter().filter(|extra| !extra.is_used && self.rank(extra, Field::Ret).is_some());
        let Some((name, word)) = candidates.find_map(|extra| Some((extra.name, self.outcome_word(extra)?)))
        else {
            return;
        };

        let is_status = |extra: &ExtraField<'_>| {
            extra.name != name
                && self.rank(extra, Field::Outcome).is_some()
                && self.outcome_hint(extra).is_some_and(|hint| !matches!(hint, OutcomeHint::Found(_)))
        };
        let has_status = self.fields.at(Field::Outcome).is_some() || self.extras.iter().any(is_status);
        let value = self.fields.at(Field::Ret).and_then(|node| node.value().ok()).unwrap_or_default();
        let Dialect { guesses, names, naming, .. } = &mut *self.dialect;
        if !is_zero_value(&value) {
            guesses.observe_value_beside_word();
        } else if !naming.ignores(names.name(name)) {
            guesses.observe_word(verb, names.name(name), word, has_status);
        }
    }

    /// Interprets a declared outcome that is not a known word, such as `true`, 404 or `NotFound`.
    fn interpret_declared_outcome(&mut self, verb: Option<Verb>) {
        let Some(node) = self.fields.at(Field::Outcome) else { return };
        let naming = &self.dialect.naming;
        let text = node.word();
        // Python writes booleans to a table as `True` and `False`.
        let is_flag = matches!(&*text, "True" | "False" | "TRUE" | "FALSE");
        if let Some(outcome) = self.dialect.outcome(&text) {
            self.fields.implied_outcome = Some(outcome).filter(|outcome| *outcome == ReportedOutcome::Ok);
            return;
        }
        let name = declared_outcome_name(naming.outcome_path());
        let hint = parse_outcome_hint(if is_flag && name == "status" { "ok" } else { name }, node, |word| {
            self.dialect.outcome(word)
        });
        self.fields.implied_outcome = match (hint, naming.other_outcome()) {
            (OutcomeHint::Unrecognized | OutcomeHint::Outcome(ReportedOutcome::Error), Some(_)) => {
                self.dialect.inferred.other_outcome(naming, &text)
            }
            (OutcomeHint::Outcome(outcome), _) => Some(outcome),
            (OutcomeHint::Unrecognized, None) => return,
            (OutcomeHint::Found(found), _) => {
                self.fields.found = Some(found);
                if !found && lacks_result(verb) {
                    let path = naming.outcome_path();
                    self.dialect.details.push_on(Side::Line, path, Role::Status, "not found".into(), node.at);
                }
                None
            }
            (OutcomeHint::Known | OutcomeHint::Empty, _) => None,
        };
        self.fields.is_outcome_implied = true;
    }

    /// Like [`Self::outcome_hint`], but also interprets the status 0 or -1, which an HTTP client reports if no response came.
    fn status_hint(&mut self, index: usize) -> Option<OutcomeHint> {
        let node = self.extras[index].node;
        let hint = self.outcome_hint(&self.extras[index]);
        if self.dialect.keeps_zeros || !node.is_number() || !names_status(&node.name) {
            return hint;
        }

        // Until the operation is known, its argument may pass for a result.
        let has_result =
            self.fields.has_result() && (self.verb.is_some() || self.fields.at(Field::Call).is_none());
        let may_be_timeout = hint.is_none() && matches!(node.integer(), Some(0 | -1)) && !has_result;
        let guesses = &mut self.dialect.guesses;
        guesses.is_http |= node.integer().is_some_and(is_http_success);
        if may_be_timeout && guesses.is_http {
            return Some(OutcomeHint::Outcome(ReportedOutcome::Unknown));
        } else if may_be_timeout {
            guesses.zero_status.get_or_insert_with(|| node.name.to_string());
        }
        hint
    }

    fn record_look(&mut self, index: usize, hint: &OutcomeHint) {
        let ExtraField { name, node, .. } = self.extras[index];
        let look = match hint {
            OutcomeHint::Empty if node.text() == Some("") && names_failure(&node.name) => Look::EmptyError,
            OutcomeHint::Empty => Look::Silent,
            OutcomeHint::Found(_) if node.flag().is_some() => Look::Silent,
            // An update that has `"result":"OK"` may have `null` if its condition did not hold.
            _ if self.dialect.name_info[name as usize].role == Some(Role::Result) => Look::Other,
            OutcomeHint::Outcome(ReportedOutcome::Ok) => Look::Success,
            _ => Look::Other,
        };
        self.fields.look = self.fields.look.max(Some((look, name)));
    }

    /// Records the rule that an inferred outcome field follows.
    fn record_outcome_rule(&mut self, index: usize, hint: &OutcomeHint) {
        let ExtraField { name, node, .. } = self.extras[index];
        let Dialect { inferred, names, name_info, .. } = &mut *self.dialect;
        let path = names.name(name);
        match (hint, self.verb) {
            (OutcomeHint::Found(false), Some(verb)) if verb.is_lookup() && node.flag().is_some() => {
                let test = if node.flag() == Some(true) { "" } else { " is false" };
                inferred.add(Some(verb), Form::Condition("ret = null", test), path);
            }
            (OutcomeHint::Found(_), _) if node.flag().is_some() => {}
            _ if names_failure(path.rsplit('.').next().unwrap_or(path)) => {
                inferred.add(None, Form::Condition("unknown", ""), path);
            }
            (OutcomeHint::Outcome(_), _) if name_info[name as usize].role != Some(Role::Result) => {
                inferred.add(None, Form::Field("outcome"), path);
            }
            _ => {}
        }
    }

    /// Combines the line's outcome fields into one outcome.
    ///
    /// # Errors
    /// Fails if one field states a success and another does not.
    pub(super) fn find_outcome(&mut self, verb: Option<Verb>) -> ParseResult<()> {
        if self.dialect.naming.field("outcome") == Some("") {
            return Ok(());
        }
        if self.is_explicit(Field::Outcome) {
            self.interpret_declared_outcome(verb);
        }

        let mut previous_index = None;
        let mut is_outcome_known = false;
        for index in 0..self.extras.len() {
            let name = self.extras[index].name;
            match self.take_outcome_field(index, verb) {
                Some(OutcomeHint::Outcome(word)) => {
                    self.add_outcome(index, word, previous_index)?;
                    previous_index = Some(index);
                }
                Some(OutcomeHint::Found(found)) => {
                    self.dialect.map_name(name, Field::Outcome);
                    self.fields.found = Some(found);
                    if lacks_result(verb) {
                        self.record_found(index, found);
                    }
                }
                Some(OutcomeHint::Known) => {
                    is_outcome_known |=
                        self.fields.has_nested_input || self.dialect.names.name(name) == "Unknown";
                }
                Some(OutcomeHint::Empty | OutcomeHint::Unrecognized) | None => {}
            }
        }

        // Go serializes `"Ok":false` for every operation, although only a compare-and-set sets the field. If
        // such a record also has `"Unknown":false`, ignore `Ok` unless the operation returns a boolean or is
        // a lock operation.
        if is_outcome_known
            && self.fields.implied_outcome == Some(ReportedOutcome::NotOk)
            && verb.is_some_and(|verb| !matches!(verb.result_shape(), ResultShape::Bool | ResultShape::Lock))
        {
            self.fields.implied_outcome = None;
        }
        Ok(())
    }

    /// Returns what an unused field says about the outcome, and marks it as used. Returns `None` for any other field.
    fn take_outcome_field(&mut self, index: usize, verb: Option<Verb>) -> Option<OutcomeHint> {
        let extra = &self.extras[index];
        let (naming, path) = (&self.dialect.naming, self.dialect.names.name(extra.name));
        if extra.is_used
            || self.rank(extra, Field::Outcome).is_none()
            || naming.ignores(path)
            || naming.role(path).is_some()
        {
            return None;
        }

        let ExtraField { name, node, .. } = *extra;
        let mut hint = self.status_hint(index)?;
        if matches!(hint, OutcomeHint::Outcome(ReportedOutcome::Unknown | ReportedOutcome::Error))
            && (verb.is_some_and(|verb| self.dialect.is_not_found(&node.word(), verb))
                || verb == Some(Verb::Delete) && self.dialect.naming.is_not_found(&node.word()))
        {
            hint = OutcomeHint::Found(false);
        }
        // A declared outcome leaves open whether a value was found.
        if self.is_explicit(Field::Outcome)
            && !(matches!(hint, OutcomeHint::Found(_)) && node.flag().is_some())
        {
            return None;
        }

        self.record_outcome_rule(index, &hint);
        self.record_look(index, &hint);
        self.extras[index].is_used = true;
        // `"result":null` may still be the previous value of an absent key.
        if !matches!(hint, OutcomeHint::Empty)
            || self.dialect.name_info[name as usize].role != Some(Role::Result)
        {
            self.fields.remaining.retain(|field| !field.node.is(Some(node)));
        }
        Some(hint)
    }

    /// Adds the outcome that a field states to that of the field at `previous_index`.
    fn add_outcome(
        &mut self,
        index: usize,
        word: ReportedOutcome,
        previous_index: Option<usize>,
    ) -> ParseResult<()> {
        let ExtraField { name, node, .. } = self.extras[index];
        let is_true = word == ReportedOutcome::Ok;
        if word == ReportedOutcome::NotOk
            || is_true && node.value().is_ok_and(|value| as_bool(&value).is_some())
        {
            self.fields.flag = Some(SuccessFlag { name, at: node.at, is_true });
        }
        self.dialect.map_name(name, Field::Outcome);

        if let (Some(previous), Some(previous_index)) = (self.fields.implied_outcome, previous_index)
            && (previous == ReportedOutcome::Ok) != is_true
        {
            let paths = [previous_index, index].map(|index| self.dialect.path(self.extras[index].name));
            let [first, second] = paths.map(|path| option("outcome", path));
            let mut advice = format!("pass {first} or {second} to select the outcome");
            if let Some(flag) = self.fields.flag.map(|flag| self.dialect.path(flag.name)) {
                let [outcome, result] = [paths[usize::from(paths[0] == flag)], flag].map(quote_path);
                let rules = names_option(&format!("outcome={outcome},cas.ret={result}"));
                advice = format!("{advice}, or {rules} if {} is the result of `cas`", quoted(flag));
            }
            return Err(RawError::expected(node.name_at, "a single outcome")
                .found(format!("{} and {}", quote_field(self.extras[previous_index].node), quote_field(node)))
                .note(advice));
        }
        self.fields.implied_outcome = self.fields.implied_outcome.max(Some(word));
        Ok(())
    }

    /// Records a field that says whether the key of an update existed, or that the update failed because it did not.
    fn record_found(&mut self, index: usize, found: bool) {
        let ExtraField { name, node, .. } = self.extras[index];
        let Dialect { names, name_info, details, naming, .. } = &mut *self.dialect;
        let (path, info) = (names.name(name), &name_info[name as usize]);
        let is_flag = matches!(info.role, Some(Role::Flag(Flag::Existed))) || node.flag().is_some();
        let (role, value) = if is_flag {
            (Role::Flag(Flag::Existed), boolean(found))
        } else {
            (Role::Status, "not found".into())
        };
        if !naming.ignores(path) {
            details.push_on(info.scope.side(), path, role, value, node.at);
        }
    }
}

/// Returns a field in backticks, such as `"ok":true`, for an error message.
fn quote_field(node: &Node<'_>) -> String {
    quoted(&format!("{:?}:{}", node.name, to_json(&node.value().unwrap_or_default())))
}

/// Returns whether an operation may have no result that says whether its key was found.
fn lacks_result(verb: Option<Verb>) -> bool {
    verb.is_none_or(|verb| !matches!(verb.result_shape(), ResultShape::Value | ResultShape::Bool))
}
