//! Passes the fields of a line that are not standard fields to [`Details`](crate::format::details::Details).

use anachron_vocabulary::{Operation, Outcome, Value};

use super::Dialect;
use crate::format::details::{Detail, Role, Side, is_container};
use crate::format::error::ParseResult;
use crate::format::json::Json;
use crate::format::json_fields::{Field, Fields};
use crate::format::verb::Verb;

impl Dialect {
    /// Forgets the fields of the previous line.
    #[inline]
    pub(in crate::format) fn start_line(&mut self) {
        self.remaining.clear();
        self.details.fields.clear();
        self.details.unfamiliar.clear();
        (self.details.ack, self.result_name) = (None, None);
    }

    /// Collects the conditions and results among the fields that were not mapped to `fields`.
    pub(in crate::format) fn collect_details(&mut self, text: &str, fields: &Fields) -> ParseResult<()> {
        if self.remaining.is_empty() {
            return Ok(());
        }
        for start in Field::ALL.into_iter().filter_map(|field| fields.at(field)) {
            let mut json = Json::new(text, start);
            json.skip()?;
            self.remaining.retain(|field| !(start..json.at).contains(&field.at));
        }
        for field in self.remaining.drain(..) {
            let (path, info) = (self.names.name(field.name), &mut self.name_info[field.name as usize]);
            if self.naming.ignores(path) {
                continue;
            }
            let (side, value) = (info.scope.side(), Json::new(text, field.at).value()?);
            let count = self.details.fields.len();
            match info.role {
                // Go writes every field of a struct, with 0 for those that are unset.
                Some(role)
                    if fields.has_nested_input
                        && !matches!(path.rsplit_once('.'), Some((_, "cas")))
                        && value == Value::Integer(0)
                        && self.naming.role(path).is_none()
                        && (role.is_condition() || role == Role::Version) => {}
                Some(role) if role != Role::Other => {
                    let side = if self.naming.role(path).is_some() { Side::Completion } else { side };
                    self.details.fields.push(Detail {
                        path: path.to_owned(),
                        role,
                        side,
                        value,
                        at: field.name_at,
                    });
                }
                None if info.is_unfamiliar && !is_container(text.as_bytes().get(field.at).copied()) => {
                    self.details.add_unfamiliar(path, value, field.name_at);
                }
                _ => self.details.add(path, side, value, field.name_at, &self.naming),
            }
            let is_checked = |detail: &Detail| {
                !matches!(detail.role, Role::Unsupported(_) | Role::Other)
                    && (detail.side != Side::Line || !matches!(detail.role, Role::Size | Role::Version))
            };
            info.was_checked |= self.details.fields[count..].iter().any(is_checked);
        }
        Ok(())
    }

    /// Records the result of an update, which is at offset `at`.
    #[inline]
    pub(in crate::format) fn add_result(&mut self, value: Value, at: usize) {
        if value == Value::Null && !self.has_naming() {
            self.details.ack = Some(value);
        } else {
            let alias = self.result_name.map(|name| self.names.name(name));
            self.details.add_result(
                alias.or(self.naming.field("ret")).unwrap_or("ret"),
                value,
                at,
                &self.naming,
            );
        }
    }

    /// Interprets the conditions and results of the current line, as far as one line allows.
    #[inline]
    pub(in crate::format) fn screen(
        &mut self,
        verb: Verb,
        operation: &Operation,
        outcome: &mut Outcome,
    ) -> ParseResult<()> {
        if !self.details.fields.is_empty() {
            self.details.screen(verb, operation, outcome, &self.naming, true)?;
            if !self.takes_details {
                self.details.require_streamable(verb)?;
            }
        }
        self.survey.record(verb, operation, outcome, &mut self.details.unfamiliar);
        Ok(())
    }
}
