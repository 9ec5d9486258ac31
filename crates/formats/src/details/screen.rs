//! Interprets the conditions and results whose meaning does not depend on other operations.

use anachron_history::returns_element;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::{Detail, Details, Flag, Role, Side, as_bool, boolean, is_map, is_zero_value, word};
use crate::aliases::{OutcomeHint, http_outcome, means_not_found, parse_outcome_word};
use crate::conditions::Condition;
use crate::ignored::Usage;
use crate::json_fields::ReportedOutcome;
use crate::keys::key_name;
use crate::naming::Naming;
use crate::results::parse_counter;
use crate::verb::{ResultShape, Verb};

impl Details {
    /// Applies the fields that determine `outcome`, removes those that carry no information, and keeps those
    /// that need the entire history. `can_rename` is whether the format supports `--names if-version=FIELD`.
    ///
    /// # Errors
    /// If a field is a condition or a result that cannot be checked.
    pub(crate) fn screen(
        &mut self,
        verb: Verb,
        operation: &Operation,
        outcome: &mut Outcome,
        naming: &Naming,
        can_rename: bool,
    ) -> ParseResult<()> {
        if self.fields.is_empty() {
            return Ok(());
        }
        let mut screen = Screen {
            verb,
            operation,
            arguments: operation.arguments(),
            outcome,
            naming,
            can_rename,
            is_unread: false,
        };
        // A map is a response object, unless the stored values may be maps.
        let stores_maps = screen.arguments.iter().any(is_map) || verb.returns_previous_value();
        let is_response = |detail: &Detail| detail.role == Role::Result && is_map(&detail.value);
        while let Some(index) = self.fields.iter().position(is_response).filter(|_| !stores_maps) {
            let Detail { path, value, at, .. } = self.fields.remove(index);
            self.add_nested(&path, Side::Response, &value, at, naming);
        }
        let mut fields = std::mem::take(&mut self.fields);
        // The outcome comes first, because the results of an unsuccessful operation mean nothing.
        anachron_sorted::by_key(&mut fields, |detail| !matches!(detail.role, Role::Status | Role::Error));
        for mut detail in fields {
            // Proxies mark the tag of a compressed response as weak.
            if matches!(detail.role, Role::Tag | Role::IfMatch | Role::Result)
                && let Some(tag) = word(&detail.value)
                    .and_then(|tag| tag.strip_prefix("W/"))
                    .filter(|tag| tag.starts_with('"'))
            {
                detail.value = tag.into();
            }
            // The result of an operation that did not succeed says nothing about whether the field is checked.
            let has_effect = detail.role.is_condition() || matches!(screen.outcome, Outcome::Ok(_));
            self.usage.push((detail.path.clone(), if has_effect { Usage::Used } else { Usage::Unset }));
            let is_kept = if detail.role.is_condition() {
                screen.condition(&detail)?
            } else if verb == Verb::CompareAndSet
                && detail.role.is_stored_value()
                && screen.is_declared(&detail)
            {
                true
            } else if !matches!(screen.outcome, Outcome::Ok(_)) {
                // Without a response, a version or a tag can only be a condition.
                if detail.role == Role::Version && detail.side == Side::Line {
                    screen.version(&detail)?;
                    screen.is_unread = false;
                }
                if detail.role == Role::Tag
                    && detail.side == Side::Line
                    && verb.takes_conditions()
                    && !is_zero_value(&detail.value)
                {
                    self.fields.push(detail);
                    continue;
                }
                detail.role == Role::Rejected
            } else if detail.role == Role::Result && screen.is_ack(&detail.value) {
                self.ack = Some(detail.value);
                continue;
            } else {
                screen.result(&mut detail)?
            };
            // A zero may be the result, if the lookup has no other.
            if detail.role == Role::Other && detail.side == Side::Line && verb.is_lookup() {
                self.add_unfamiliar(&detail.path, detail.value.clone(), detail.at, false);
            }
            let is_unread = std::mem::take(&mut screen.is_unread);
            match self.usage.last_mut().filter(|_| !is_kept) {
                Some((_, usage)) if is_zero_value(&detail.value) => *usage = Usage::Unset,
                Some((_, usage)) if is_unread => *usage = Usage::Unread,
                _ => {}
            }
            self.fields.extend(is_kept.then_some(detail));
        }
        Ok(())
    }

    /// Rejects the fields that [`Self::screen`] kept, unless they carry no information by themselves.
    pub(crate) fn require_streamable(&self, verb: Verb) -> ParseResult<()> {
        let is_inert = |detail: &&Detail| match detail.role {
            Role::Rejected | Role::OutcomeWord => true,
            Role::Flag(Flag::Applied) => as_bool(&detail.value) == Some(true),
            _ => verb != Verb::Delete && detail.side == Side::Response && is_zero_value(&detail.value),
        };
        self.fields.iter().find(|detail| !is_inert(detail)).map_or(Ok(()), |detail| {
            Err(RawError::expected(detail.at, "an operation that supports streaming")
                .found(format!("`{verb}` with a condition or result in {}", quoted(&detail.path)))
                .needs_file())
        })
    }
}

/// One operation whose fields are being interpreted. Each method returns whether to keep its field.
struct Screen<'a> {
    verb: Verb,
    operation: &'a Operation,
    arguments: Vec<Value>,
    outcome: &'a mut Outcome,
    naming: &'a Naming,
    can_rename: bool,
    /// Whether the current field was dropped without affecting the check.
    is_unread: bool,
}

impl Screen<'_> {
    fn is_update(&self) -> bool {
        self.verb.result_shape() == ResultShape::Ack
    }

    /// Returns whether the user assigned the field's role.
    fn is_declared(&self, detail: &Detail) -> bool {
        self.naming.role(&detail.path).is_some()
    }

    fn reported(&self, value: &Value) -> Option<ReportedOutcome> {
        let text = key_name(value);
        parse_outcome_word(self.naming.outcome(text.trim_start_matches(':')).trim_start_matches("200 "))
    }

    fn is_ack(&self, value: &Value) -> bool {
        self.is_update()
            && match word(value) {
                Some("true" | "True") => self.verb != Verb::Delete,
                Some("" | "STORED") => true,
                _ => {
                    *value == Value::Null
                        || self.arguments.contains(value)
                        || self.reported(value) == Some(ReportedOutcome::Ok)
                }
            }
    }

    /// Returns whether `size` is the length or the number of the elements that the operation returned.
    fn measures_result(&self, size: &Value) -> bool {
        let (Outcome::Ok(Reply::Value(result)), Value::Integer(size)) = (&*self.outcome, size) else {
            return false;
        };
        let length = if let Value::List(items) = result { items.len() } else { key_name(result).len() };
        *result != Value::Null && (*size == 1 || usize::try_from(*size) == Ok(length))
    }

    fn reject(&self, condition: Condition, detail: &Detail) -> RawError {
        condition.reject(&detail.path, detail.at, self.verb, self.can_rename)
    }

    /// Drops a field that has no bearing on the operation.
    #[allow(clippy::unnecessary_wraps)] // the result of the calling method
    fn leave_unread(&mut self) -> ParseResult<bool> {
        self.is_unread = true;
        Ok(false)
    }

    fn condition(&mut self, detail: &Detail) -> ParseResult<bool> {
        let kind = match detail.role {
            Role::Unsupported(kind) => kind,
            Role::IfValue => Condition::Value,
            Role::IfMatch => Condition::Version,
            _ => Condition::Other,
        };
        let is_supported = self.verb.takes_conditions() && !matches!(detail.role, Role::Unsupported(_));
        // These fields state a condition by being false.
        let name = detail.path.to_ascii_lowercase().replace(['_', '-'], "");
        if name.ends_with("overwrite")
            || name.ends_with("replace")
            || name.ends_with("prevexist") && as_bool(&detail.value) != Some(true)
        {
            let is_set = self.verb.takes_conditions() && as_bool(&detail.value) == Some(false);
            return if is_set { Err(self.reject(kind, detail)) } else { Ok(false) };
        }
        if kind.affects(self.verb, &detail.value) {
            return if is_supported { Ok(true) } else { Err(self.reject(kind, detail)) };
        }
        // Where such a field cannot be a condition, it is a result.
        let is_result = match self.verb {
            Verb::Read => name.ends_with("revision") || name == "rev",
            Verb::Acquire | Verb::AcquireAs => name.starts_with("fenc"),
            Verb::CompareAndSet => {
                kind == Condition::Value && detail.side != Side::Request && detail.role != Role::IfValue
            }
            _ => false,
        };
        if is_result && matches!(self.outcome, Outcome::Ok(_)) {
            self.other(detail)
        } else {
            self.leave_unread()
        }
    }

    fn result(&mut self, detail: &mut Detail) -> ParseResult<bool> {
        let verb = self.verb;
        match detail.role {
            Role::Rejected => Ok(true),
            Role::Error if is_zero_value(&detail.value) => Ok(false),
            Role::Status | Role::Error => self.status(detail),
            Role::Flag(flag) => self.flag(flag, detail),
            Role::Result if self.is_update() => self.update_result(detail),
            Role::Result if self.reported(&detail.value) == Some(ReportedOutcome::Ok) => Ok(false),
            Role::Previous | Role::Current if self.is_update() => Ok(true),
            Role::Previous | Role::Current
                if let (Operation::Increment(amount), Value::Integer(_), Outcome::Ok(Reply::Done)) =
                    (self.operation, &detail.value, &*self.outcome)
                    && self.is_declared(detail)
                    && let Some(reply) =
                        parse_counter(&detail.value, *amount, detail.role == Role::Previous) =>
            {
                *self.outcome = Outcome::Ok(reply);
                Ok(false)
            }
            Role::Size if self.is_declared(detail) || detail.side == Side::Response => {
                if self.is_update() {
                    Ok(detail.value != Value::Null)
                } else {
                    self.other(detail)
                }
            }
            Role::Size if verb.adds_elements() || verb == Verb::Delete || verb.sign().is_some() => {
                self.other(detail)
            }
            Role::Size if returns_element(self.operation) && !self.measures_result(&detail.value) => {
                self.other(detail)
            }
            // Next to any other operation, a size is that of the payload.
            Role::Size => self.leave_unread(),
            Role::Tag if verb == Verb::Read || verb.takes_conditions() => Ok(!is_zero_value(&detail.value)),
            Role::Version => self.version(detail),
            _ => self.other(detail),
        }
    }

    /// Accepts a result only if it is unset, or repeats an argument or the checked result.
    fn other(&self, detail: &Detail) -> ParseResult<bool> {
        let is_repeated = match &*self.outcome {
            Outcome::Ok(Reply::Value(result)) => *result == detail.value,
            Outcome::Ok(Reply::Answer(answer)) => boolean(*answer) == detail.value,
            _ => false,
        };
        // `"seen":false` may be the answer, whereas `"conflict":false` confirms a success.
        let is_unfamiliar = detail.role == Role::Other
            && detail.side == Side::Line
            && !super::words(&detail.path)
                .iter()
                .any(|word| matches!(&**word, "conflict" | "rejected" | "aborted"));
        let may_deny = self.verb.result_shape() == ResultShape::Bool
            && (detail.role == Role::Result || is_unfamiliar)
            && detail.value == boolean(false);
        // A count or an observed value that equals an argument is exactly what a lost update produces.
        let may_echo = match self.verb {
            _ if detail.role == Role::Result || detail.path.to_ascii_lowercase().contains("expect") => true,
            Verb::CompareAndSet => *self.outcome == Outcome::Ok(Reply::Answer(true)),
            verb => {
                !matches!(detail.value, Value::Integer(_))
                    || verb.sign().is_none() && detail.path.to_ascii_lowercase().ends_with("value")
            }
        };
        let may_be_unset = !may_deny
            && (detail.value != Value::Integer(0)
                || detail.side == Side::Response
                || !self.is_update()
                || detail.role == Role::Status);
        if is_repeated
            || may_be_unset && is_zero_value(&detail.value)
            || may_echo && self.arguments.contains(&detail.value)
        {
            return Ok(false);
        }
        Err(detail.unchecked(self.verb))
    }

    fn version(&mut self, detail: &Detail) -> ParseResult<bool> {
        let may_be_condition =
            detail.side == Side::Line && !detail.path.to_ascii_lowercase().starts_with("new");
        let is_update =
            self.verb.takes_conditions() || matches!(self.verb, Verb::CompareAndSet | Verb::MultiWrite);
        match (self.verb, &detail.value) {
            (_, Value::Text(text)) if is_release_number(text) => self.leave_unread(),
            (verb, value) if may_be_condition && is_update && Condition::Version.affects(verb, value) => {
                Err(self.reject(Condition::Version, detail))
            }
            (Verb::WriteIfVersion, version) if self.arguments.first() == Some(version) => Ok(false),
            (
                Verb::Read | Verb::Write | Verb::CompareAndSet | Verb::WriteIfVersion,
                Value::Integer(version),
            ) => Ok(*version != 0),
            (Verb::Read, Value::Text(text)) if text.parse::<i64>().is_ok() => self.other(detail),
            _ if detail.side == Side::Response || is_update => self.other(detail),
            _ => self.leave_unread(),
        }
    }

    fn status(&mut self, detail: &mut Detail) -> ParseResult<bool> {
        let text = key_name(&detail.value);
        let hint = match (self.reported(&detail.value), http_outcome(&text)) {
            _ if means_not_found(text.trim_start_matches(':')) => OutcomeHint::Found(false),
            (Some(ReportedOutcome::Fail) | None, _) if detail.role == Role::Error => {
                OutcomeHint::Outcome(ReportedOutcome::Error)
            }
            (Some(reported), _) => OutcomeHint::Outcome(reported),
            (None, Some(hint)) => hint,
            (None, None) if self.is_declared(detail) && detail.value != Value::Null => {
                return Err(detail.unchecked(self.verb));
            }
            (None, None) if detail.side == Side::Response || matches!(detail.value, Value::Integer(_)) => {
                return self.other(detail);
            }
            (None, None) => return self.leave_unread(),
        };
        apply_status(&hint, self.verb, self.outcome, detail)
    }

    fn update_result(&mut self, detail: &mut Detail) -> ParseResult<bool> {
        if self.verb.returns_previous_value() {
            return Ok(true);
        }
        if word(&detail.value).is_some_and(means_not_found) {
            return apply_status(&OutcomeHint::Found(false), self.verb, self.outcome, detail);
        }
        let is_insertion = self.verb.adds_elements() && !self.verb.takes_conditions();
        let text = key_name(&detail.value);
        let is_mapped = self.naming.outcome(&text) != text;
        *self.outcome = match self.reported(&detail.value) {
            // The collection was full.
            None if is_insertion && text == "false" => Outcome::Failed,
            None => return Ok(true),
            Some(ReportedOutcome::Fail) if is_insertion || is_mapped => Outcome::Failed,
            // The word may be a previous value, so it does not prove that the update had no effect.
            Some(reported) => {
                *self.outcome = Outcome::Unknown;
                detail.role =
                    if reported == ReportedOutcome::Mismatch { Role::Rejected } else { Role::OutcomeWord };
                return Ok(!is_insertion);
            }
        };
        Ok(false)
    }

    fn flag(&mut self, flag: Flag, detail: &mut Detail) -> ParseResult<bool> {
        let verb = self.verb;
        let is_index = detail.side == Side::Metadata && matches!(detail.value, Value::Integer(_));
        let Some(is_set) = as_bool(&detail.value).filter(|_| !is_index) else {
            // Fields such as `created` and `applied` also hold times and log indices.
            if self.is_declared(detail) && !is_zero_value(&detail.value) {
                return Err(detail.unchecked(verb));
            }
            let is_result = detail.side == Side::Response || matches!(flag, Flag::Existed | Flag::Removed);
            return if is_result { self.other(detail) } else { self.leave_unread() };
        };
        match (flag, &*self.outcome) {
            (Flag::Succeeded, _) if is_set => {}
            (_, Outcome::Ok(Reply::Answer(false))) if flag.answers(verb) && is_set => {
                return Err(detail.unchecked(verb));
            }
            (_, Outcome::Ok(Reply::Value(_))) if flag.answers(verb) && is_set => {}
            _ if flag.answers(verb) => *self.outcome = Outcome::Ok(Reply::Answer(is_set)),
            (Flag::Succeeded, _) => {
                (*self.outcome, detail.role) = (Outcome::Unknown, Role::Rejected);
                return Ok(true);
            }
            // A read that found a value has left the result of an update unset.
            (Flag::Existed, Outcome::Ok(Reply::Value(value)))
                if verb.is_lookup() && self.is_declared(detail) && !is_zero_value(value) => {}
            (Flag::Existed, _) if verb.is_lookup() && !is_set => {
                return apply_status(&OutcomeHint::Found(false), verb, self.outcome, detail);
            }
            (Flag::Existed, _) if verb == Verb::CompareAndSet => {}
            _ => return Ok(!verb.is_lookup() && verb != Verb::Contains),
        }
        Ok(false)
    }
}

/// Returns whether a version is that of a program, such as `3.5.1`.
fn is_release_number(text: &str) -> bool {
    let parts = || text.trim_start_matches('v').split('.');
    parts().count() == 3 && parts().all(|part| part.parse::<u8>().is_ok())
}

/// Applies the status in `detail` to a completed operation. Returns whether the field, whose role may have
/// changed, is still needed.
pub(crate) fn apply_status(
    hint: &OutcomeHint,
    verb: Verb,
    outcome: &mut Outcome,
    detail: &mut Detail,
) -> ParseResult<bool> {
    *outcome = match hint {
        OutcomeHint::Outcome(ReportedOutcome::Ok) => return Ok(false),
        OutcomeHint::Found(_) if verb.is_lookup() => match outcome {
            Outcome::Ok(Reply::Value(value)) if !is_zero_value(value) => return Err(detail.unchecked(verb)),
            _ => Outcome::Ok(Reply::Value(Value::Null)),
        },
        OutcomeHint::Found(_) if matches!(verb, Verb::Delete | Verb::GetAndDelete) => {
            (detail.role, detail.value) = (Role::Flag(Flag::Removed), boolean(false));
            return Ok(true);
        }
        OutcomeHint::Found(_) | OutcomeHint::Outcome(ReportedOutcome::Mismatch) => {
            if verb.result_shape() != ResultShape::Bool && verb != Verb::Remove {
                (*outcome, detail.role) = (Outcome::Failed, Role::Rejected);
                return Ok(true);
            }
            Outcome::Ok(Reply::Answer(false))
        }
        OutcomeHint::Outcome(ReportedOutcome::Fail) => Outcome::Failed,
        _ => Outcome::Unknown,
    };
    Ok(false)
}
