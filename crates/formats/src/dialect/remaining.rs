//! Passes the fields of a line that are not standard fields to [`Details`](crate::details::Details).

use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_syntax::node::Node;
use anachron_vocabulary::{Operation, Outcome, Value};

use super::Dialect;
use crate::aliases::ranks;
use crate::details::{MAX_WRITTEN, ROLES, Role, Side, is_zero_value};
use crate::ignored::Usage;
use crate::json_fields::{Field, Fields};
use crate::keys::key_name;
use crate::members;
use crate::naming::{Form, names_option, option, quote_path};
use crate::verb::{ArgumentShape, Verb};

impl Dialect {
    /// Forgets the fields of the previous line.
    #[inline]
    pub(crate) fn start_line(&mut self) {
        self.details.fields.clear();
        self.details.unfamiliar.clear();
        self.details.usage.clear();
        self.aliases.clear();
        (self.details.ack, self.result_name) = (None, None);
    }

    /// Collects the conditions and results among the fields that were not mapped to `fields`.
    pub(crate) fn collect_details(&mut self, fields: &Fields<'_>) -> ParseResult<()> {
        for field in &fields.remaining {
            let holds = |node: &Node<'_>| {
                std::iter::once(node).chain(node.children()).any(|node| node.is(Some(field.node)))
            };
            if Field::ALL.into_iter().filter_map(|field| fields.at(field)).any(holds) {
                continue;
            }
            let (path, info) = (self.names.name(field.name), &mut self.name_info[field.name as usize]);
            if self.naming.ignores(path) {
                continue;
            }
            let (side, value) = (info.scope.side(), field.node.value()?);

            match info.role {
                // Go writes every field of a struct, with 0 for those that are unset.
                Some(role)
                    if fields.has_nested_input
                        && !matches!(path.rsplit_once('.'), Some((_, "cas")))
                        && value == Value::Integer(0)
                        && self.naming.role(path).is_none()
                        && (role.is_condition() || role == Role::Version) =>
                {
                    self.survey.ledger.record(path, Usage::Unset);
                }
                Some(role) if role != Role::Other => {
                    let side = if self.naming.role(path).is_some() { Side::Completion } else { side };
                    self.details.push_on(side, path, role, value, field.node.name_at);
                }
                None if !info.is_relevant && !field.node.is_container() => {
                    info.surveyed += 1;
                    if info.is_typical && info.surveyed % MAX_WRITTEN == 0 && self.survey.is_settled(path) {
                        info.is_surveyed = false;
                    }
                    let is_typical = info.is_typical && !info.is_time;
                    self.details.add_unfamiliar(path, value, field.node.name_at, is_typical);
                }
                _ => self.details.add(path, side, value, field.node.name_at, &self.naming),
            }
        }
        Ok(())
    }

    /// Returns the path of the current line's result.
    pub(crate) fn result_path(&self) -> &str {
        self.result_name.map(|name| self.names.name(name)).or(self.naming.field("ret")).unwrap_or("ret")
    }

    /// Records the result of an update, which is at offset `at`.
    #[inline]
    pub(crate) fn add_result(&mut self, value: Value, at: usize) {
        if value == Value::Null && !self.has_naming() {
            self.details.ack = Some(value);
        } else {
            let path = self.result_path().to_owned();
            self.details.add_result(&path, value, at, &self.naming);
        }
    }

    /// Interprets the conditions and results of the current line, as far as one line allows.
    #[inline]
    pub(crate) fn screen(
        &mut self,
        verb: Verb,
        operation: &Operation,
        outcome: &mut Outcome,
    ) -> ParseResult<()> {
        self.had_unfamiliar_fields = !self.details.unfamiliar.is_empty();
        if !self.details.fields.is_empty() {
            self.record_roles(verb);
            self.details.screen(verb, operation, outcome, &self.naming, true)?;
            if !self.takes_details {
                self.details.require_streamable(verb)?;
            }
        }
        self.survey.record(verb, operation, outcome, &mut self.details);
        Ok(())
    }

    /// Records the roles that the names of the current line's fields imply.
    fn record_roles(&mut self, verb: Verb) {
        for detail in self
            .details
            .fields
            .iter()
            .filter(|detail| self.naming.role(&detail.path).is_none() && !is_zero_value(&detail.value))
        {
            let name = match detail.role {
                Role::Flag(flag) if flag.answers(verb) => Some("applied"),
                Role::Size if detail.side != Side::Response => None,
                role => ROLES.iter().find(|(_, known)| *known == role).map(|(name, _)| *name),
            };
            if let Some(name) = name.filter(|name| *name != "status" && !verb.is_lookup()) {
                self.inferred.add(None, Form::Field(name), &detail.path);
            }
        }
    }

    /// Accounts for a value that is in the place of an argument although `verb` takes none. `name` is the
    /// index of its field's name, unless that is `arg`.
    ///
    /// # Errors
    /// If the value may be the key of an operation that has none.
    pub(crate) fn check_lost_argument(
        &mut self,
        verb: Verb,
        fields: &Fields<'_>,
        node: &Node<'_>,
        name: Option<u32>,
    ) -> ParseResult<()> {
        // In `arg`, a delete's argument is a condition.
        let takes_none = verb.argument_shape() == ArgumentShape::Ignored
            && !matches!(verb, Verb::Acquire | Verb::ListCommittedOffsets | Verb::Transfer)
            && (verb != Verb::Delete || name.is_some());
        if !takes_none || node.is_null() {
            return Ok(());
        }
        let value = node.value()?;
        let parts = if let Value::List(parts) = &value { &**parts } else { std::slice::from_ref(&value) };
        let other =
            |field| fields.at(field).and_then(|node| node.value().ok()).filter(|value| *value != Value::Null);
        let key = other(Field::Key).map(|key| key_name(&key));
        let path = name.map_or("arg", |name| self.names.name(name));
        // `[0]` beside updates such as `[0,5]` is the key 0.
        let is_zero_key = key.is_none()
            && self.has_compound_arguments
            && matches!(&value, Value::List(parts) if parts.len() == 1);
        if !is_zero_key && parts.iter().all(|part| is_zero_value(part) || Some(key_name(part)) == key)
            || other(Field::Ret).as_ref() == Some(&value)
            || self.naming.ignores(path)
        {
            return Ok(());
        }
        let is_key = |name: &String| ranks(name).is_some_and(|ranks| ranks[Field::Key as usize].is_some());
        let inner = |step: &str| quote_path(&format!("{path}{step}"));
        let rules = match members(&value) {
            Some(members) => members
                .into_iter()
                .map(|(name, _)| name)
                .find(is_key)
                .map(|name| format!("key={},arg={}", inner(&format!(".{name}")), inner(".value"))),
            None => {
                matches!(value, Value::List(_)).then(|| format!("key={},arg={}", inner("[0]"), inner("[1]")))
            }
        };
        // The native format allows anything in an unused `arg`, so that field needs more evidence.
        let may_be_key = key.is_none()
            && self.naming.field("key").is_none()
            && (name.is_some() || self.has_compound_arguments);
        if let Some(rules) = rules.filter(|_| may_be_key) {
            return Err(RawError::expected(node.at, format!("no argument for `{verb}`"))
                .found(quoted(&value.to_string()))
                .note(format!(
                    "if the arguments include the key, pass {}; otherwise pass {}",
                    names_option(&rules),
                    option("ignore", path)
                )));
        }
        match name {
            Some(name) => self.name_info[name as usize].has_lost_argument = true,
            None => self.has_lost_argument = true,
        }
        Ok(())
    }
}
