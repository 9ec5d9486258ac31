//! Maps the unrecognized fields of one line to the standard fields. Its modules find the outcome, and account for the rest.

mod outcome;
mod unused;

use anachron_syntax::error::ParseResult;
use anachron_syntax::node::{Node, Row};
use anachron_syntax::timestamp::{is_never, is_time};

use super::{Dialect, ExtraField, Scope, Version, may_hold_request};
use crate::aliases::{OutcomeHint, Rank, normalize_name, parse_outcome_word, ranks};
use crate::details::{Role, boolean, is_error_detail, is_zero_value, word};
use crate::json_fields::{Field, Fields, ReportedOutcome};
use crate::naming::{Form, IF_VERSION, is_inside};
use crate::response::response_time;
use crate::results;
use crate::verb::{ArgumentShape, ResultShape, Verb};

impl Dialect {
    /// Fills in missing standard fields from `extras`, and rejects the line if it is ambiguous.
    #[inline(never)]
    pub(crate) fn resolve<'r>(
        &mut self,
        row: &'r Row<'r>,
        fields: &mut Fields<'r>,
        extras: Vec<ExtraField<'r>>,
    ) -> ParseResult<()> {
        let declared = Field::ALL.map(|field| {
            self.naming.field(field.name()).is_some()
                || self.naming.is_partial(field.name()) && fields.at(field).is_some()
        });
        let mut line = Line { row, dialect: self, fields, extras, declared, verb: None };
        line.apply_naming();
        line.flatten_objects();
        for field in [Field::Client, Field::Key, Field::Event, Field::Call, Field::Return, Field::F] {
            line.map_field(field);
        }
        line.find_response_time();
        for field in [Field::Call, Field::Return] {
            if !line.is_explicit(field) {
                line.dialect.observe_time(field, line.fields, &line.extras);
            }
        }
        line.dialect.require_one_time_unit(line.fields)?;
        if line.dialect.had_nested_input && line.fields.at(Field::F).is_some() {
            (line.fields.has_nested_input, line.dialect.is_porcupine) = (true, true);
        }
        line.find_versions();
        line.find_invalid_times();
        let verb = match line.fields.at(Field::F) {
            Some(node) => line.dialect.read_verb(node)?.map(|verb| verb.refine(line.fields)),
            None => None,
        };
        line.verb = verb;
        // A bank is checked by its reads alone.
        if verb == Some(Verb::Transfer) {
            line.fields.remaining.clear();
            return line.find_outcome(verb);
        }
        line.find_wrapped_error();
        line.find_argument(verb);
        line.find_result(verb);
        line.record_words();
        line.find_outcome(verb)?;

        line.dialect.require_one_role(verb, line.fields, &line.extras)?;
        line.record_second_results()?;
        line.select_remaining(verb)?;
        line.reject_contradictions(verb)
    }
}

/// The state for resolving the fields of one line.
struct Line<'a, 'd> {
    row: &'a Row<'a>,
    dialect: &'d mut Dialect,
    fields: &'d mut Fields<'a>,
    extras: Vec<ExtraField<'a>>,
    /// Whether the mapping declares each field for this line.
    declared: [bool; Field::COUNT],
    /// The operation, once it is known.
    verb: Option<Verb>,
}

impl Line<'_, '_> {
    fn rank(&self, extra: &ExtraField<'_>, field: Field) -> Option<Rank> {
        self.dialect.name_info[extra.name as usize].ranks?[field as usize]
    }

    fn scope(&self, extra: &ExtraField<'_>) -> Scope {
        self.dialect.name_info[extra.name as usize].scope
    }

    /// Returns whether the user specified the name of `field`.
    fn is_explicit(&self, field: Field) -> bool {
        self.declared[field as usize]
    }

    /// Resolves the fields whose names the user specified.
    fn apply_naming(&mut self) {
        for field in Field::ALL.into_iter().filter(|field| !matches!(field, Field::Expected | Field::New)) {
            let Dialect { naming, replaced, .. } = &mut *self.dialect;
            let Some(path) = naming.field(field.name()).filter(|path| *path != field.name()) else {
                continue;
            };
            if self.fields.at(field).is_some_and(|node| !node.is_null()) && !replaced.contains(&field.name())
            {
                replaced.push(field.name());
            }
            let node = self.row.get(path);
            self.fields.set(field, node);
            // A standard name that is declared as another field has lost its own meaning.
            let own = Field::ALL.into_iter().find(|own| own.name() == path && naming.field(path).is_none());
            own.inspect(|&own| self.fields.set(own, None));
            self.extras.retain(|extra| !extra.node.is(node));
        }
    }

    /// Adds the candidate fields inside `Input` and `Output` objects to `extras`.
    fn flatten_objects(&mut self) {
        for index in 0..self.extras.len() {
            let ExtraField { name, node, .. } = self.extras[index];
            if !node.is_map() {
                continue;
            }
            let info = &self.dialect.name_info[name as usize];
            let is_request =
                || info.ranks.as_ref().is_some_and(may_hold_request) && self.has_operation_only_in(node);
            let Some(scope) = info.nested_scope.or_else(|| is_request().then_some(Scope::Input)) else {
                continue;
            };
            let parent = self.dialect.names.name(name).to_owned();
            let mut inner = Vec::new();
            self.fields.remaining.retain(|field| !field.node.is(Some(node)));
            for member in node.children() {
                inner.extend(self.dialect.record_field_in(
                    scope,
                    &format!("{parent}.{}", member.name),
                    member,
                    self.fields,
                ));
            }
            self.fields.has_nested_input |= scope == Scope::Input;
            self.dialect.is_porcupine |= scope == Scope::Input;
            // Go omits every field of the response to a read that found nothing, and all but the error if it failed.
            let is_empty_response =
                node.children().iter().all(|member| is_error_detail(&member.name, member.is_number()))
                    && scope == Scope::Output
                    && !self.dialect.stores_empty_maps
                    && (node.children().is_empty() || !self.dialect.has_compound_arguments)
                    && self.rank(&self.extras[index], Field::Outcome).is_none();
            self.fields.is_response_empty |= is_empty_response;
            let is_opened = self.dialect.naming.moved_paths().iter().any(|path| is_inside(path, &parent));
            if !inner.is_empty() || is_empty_response || is_opened {
                self.extras[index].is_used = true;
                self.extras.extend(inner);
            }
        }
    }

    /// Returns whether a member of `object` names the operation, and no member of the line does.
    fn has_operation_only_in(&self, object: &Node<'_>) -> bool {
        let names_operation = |node: &Node<'_>| {
            ranks(&node.name).is_some_and(|ranks| ranks[Field::F as usize].is_some())
                && matches!(self.dialect.read_verb(node), Ok(Some(_)))
        };
        object.children().iter().any(names_operation) && !self.row.members.iter().any(names_operation)
    }

    /// Resolves the fields that hold a key's expected or returned version.
    fn find_versions(&mut self) {
        for index in 0..self.extras.len() {
            let extra = &self.extras[index];
            let Some(version) = self.dialect.name_info[extra.name as usize].version else { continue };
            if extra.node.is_number() && !extra.node.word().starts_with('-') {
                self.fields.versions[version as usize] = Some(extra.node);
            }
            self.extras[index].is_used = true;
        }
        if let Some(path) = self.dialect.naming.field(IF_VERSION) {
            self.fields.versions[Version::Expected as usize] =
                self.row.get(path).filter(|node| !node.is_null());
        }
    }

    /// Takes a field such as `response` as the return time, if the operation has no other.
    fn find_response_time(&mut self) {
        if let Some(time) = self.fields.at(Field::Return) {
            self.dialect.guesses.return_time.get_or_insert_with(|| time.name.to_string());
            return;
        } else if self.is_explicit(Field::Return) {
            return;
        }
        let Some(call) = self.fields.at(Field::Call) else { return };
        let Some(node) = response_time(self.row) else { return };
        let Some(name) = self.dialect.names.find(&node.name) else { return };

        // Unless it is the counterpart of an invocation, a bare `response` may well be a result or a status.
        let is_result = self.dialect.name_info[name as usize].nested_scope.is_some();
        if is_result && !normalize_name(&call.name).starts_with("invo")
            || self.dialect.naming.ignores(&node.name)
        {
            return;
        }
        self.extras.retain(|extra| extra.name != name);
        self.fields.remaining.retain(|extra| extra.name != name);
        self.fields.set(Field::Return, Some(node));
        self.dialect.map_name(name, Field::Return);
        self.dialect.inferred.add(None, Form::Field("return"), &node.name);
        self.dialect.guesses.response_time = Some(node.name.to_string());
    }

    /// If the call or return time is missing, records the first field that has a matching name but does not
    /// contain a valid time.
    fn find_invalid_times(&mut self) {
        for (index, field) in [Field::Call, Field::Return].into_iter().enumerate() {
            if self.fields.at(field).is_none() && !self.is_explicit(field) {
                let invalid =
                    self.extras.iter().find(|extra| !extra.is_used && self.rank(extra, field).is_some());
                self.fields.invalid_times[index] = invalid.map(|extra| extra.node.at);
            }
        }
    }

    /// If `field` is missing, maps the best-ranked candidate with a suitable value to it. Returns whether a
    /// candidate was mapped.
    fn map_field(&mut self, field: Field) -> bool {
        self.map_field_where(field, |_, _| true)
    }

    fn map_field_where(&mut self, field: Field, predicate: impl Fn(&Self, &ExtraField<'_>) -> bool) -> bool {
        if self.fields.at(field).is_some() || self.is_explicit(field) {
            return false;
        }
        let candidates = (0..self.extras.len()).filter(|&index| {
            let extra = &self.extras[index];
            !extra.is_used
                && self.rank(extra, field).is_some()
                && self.has_valid_type(field, extra)
                && !((matches!(field, Field::Client | Field::Key)
                    || field == Field::Ret && self.has_other_result(extra))
                    && self.dialect.naming.ignores(self.dialect.names.name(extra.name)))
                && predicate(self, extra)
        });
        // For the result, prefer a field in the response object. Then prefer a non-null key, argument or
        // result, and finally the best-ranked name.
        let is_value = matches!(field, Field::Key | Field::Arg | Field::Ret);
        let is_null = |extra: &ExtraField<'_>| is_value && extra.node.is_null();
        let is_outside_output =
            |extra: &ExtraField<'_>| field == Field::Ret && self.scope(extra) != Scope::Output;
        let priority = |&index: &usize| {
            let extra = &self.extras[index];
            (
                is_outside_output(extra),
                is_null(extra) || field == Field::Ret && self.is_unset_argument(extra),
                self.rank(extra, field),
            )
        };
        let Some(index) = candidates.min_by_key(priority) else {
            return false;
        };
        if field == Field::Ret
            && self.dialect.output_name.is_none()
            && self.rank(&self.extras[index], Field::Arg).is_none()
            && self.extras.iter().any(|extra| !extra.is_used && self.is_unset_argument(extra))
        {
            self.dialect.output_name = Some(self.extras[index].name);
        }
        self.take(index, field);
        true
    }

    /// Makes the extra field at `index` a standard field.
    fn take(&mut self, index: usize, field: Field) {
        let extra = &mut self.extras[index];
        extra.is_used = true;
        self.fields.set(field, Some(extra.node));
        self.dialect.map_name(extra.name, field);
        if field == Field::Ret {
            self.dialect.result_name = Some(extra.name);
            self.dialect.has_tokens |= extra.node.name.eq_ignore_ascii_case("token");
        }
        let target = match field {
            Field::Expected => "expected",
            Field::New => "new",
            _ => field.name(),
        };
        self.dialect.inferred.add(self.verb, Form::Field(target), self.dialect.names.name(extra.name));
    }

    fn has_other_result(&self, extra: &ExtraField<'_>) -> bool {
        self.extras
            .iter()
            .any(|other| other.name != extra.name && !other.is_used && self.rank(other, Field::Ret).is_some())
    }

    /// Returns whether a field such as `value` is a zero-filled argument, because another one holds the result.
    fn is_unset_argument(&self, extra: &ExtraField<'_>) -> bool {
        let value = |extra: &ExtraField<'_>| extra.node.value().ok();
        let is_result = |other: &ExtraField<'_>| {
            self.dialect.name_info[other.name as usize].role == Some(Role::Result)
                && self.rank(other, Field::Ret).is_some()
                && !other.is_used
                && value(other).is_some_and(|value| {
                    !is_zero_value(&value)
                        && value != boolean(true)
                        && word(&value).and_then(parse_outcome_word).is_none()
                })
        };
        self.rank(extra, Field::Arg).is_some()
            && (self
                .extras
                .iter()
                .any(|other| !other.is_used && Some(other.name) == self.dialect.output_name)
                || self.extras.iter().any(is_result)
                    && value(extra).is_some_and(|value| is_zero_value(&value)))
    }

    fn has_valid_type(&self, field: Field, extra: &ExtraField<'_>) -> bool {
        let node = extra.node;
        let is_text = node.text().is_some();
        match field {
            Field::Client => node.is_number() || is_text,
            // A weak alias must first have a string value: `"queue":3` may be the queue's length.
            Field::Key if self.rank(extra, field).is_some_and(|rank| rank.is_weak) => {
                is_text
                    || node.is_number()
                        && self.dialect.name_info[extra.name as usize].mapped_to == Some(field)
            }
            Field::Key => node.is_number() || is_text || node.is_null(),
            Field::Call => is_time(node),
            Field::Return => is_time(node) || node.is_null() || is_never(node),
            Field::F => self.dialect.read_verb(node).is_ok_and(|verb| verb.is_some()),
            Field::Event => is_text,
            Field::Arg | Field::Ret | Field::Outcome | Field::Expected | Field::New => true,
        }
    }

    /// Takes a result such as `{"Err":"timeout"}`, which is how serde writes the error of a `Result`, as the outcome.
    fn find_wrapped_error(&mut self) {
        let is_error =
            |node: &Node<'_>| node.is_map() && matches!(node.children(), [only] if only.name == "Err");
        if self.is_explicit(Field::Ret) && self.fields.at(Field::Ret).is_some_and(is_error) {
            self.fields.set(Field::Ret, None);
            self.fields.implied_outcome = Some(ReportedOutcome::Error);
        }
        let Dialect { name_info, names, naming, .. } = &*self.dialect;
        let unfamiliar = self.fields.remaining.iter().position(|field| {
            is_error(field.node)
                && name_info[field.name as usize].ranks.is_none()
                && !naming.ignores(names.name(field.name))
        });
        if let Some(index) = unfamiliar {
            self.fields.remaining.remove(index);
            self.fields.implied_outcome = Some(ReportedOutcome::Error);
        }
    }

    fn find_argument(&mut self, verb: Option<Verb>) {
        if verb == Some(Verb::Acquire) {
            // A `value` names the owner if it cannot be the result.
            self.map_field_where(Field::Arg, |line, extra| {
                let is_result = |other: &ExtraField<'_>| {
                    line.rank(other, Field::Ret).is_some() && line.rank(other, Field::Arg).is_none()
                };
                line.rank(extra, Field::Arg).is_some_and(|rank| !rank.is_weak)
                    && extra.node.text().is_some_and(|owner| !owner.is_empty())
                    && (line.scope(extra) == Scope::Input || line.extras.iter().any(is_result))
            });
        }
        let Some(verb) = verb.filter(|verb| verb.argument_shape() != ArgumentShape::Ignored) else { return };
        if verb.argument_shape() == ArgumentShape::Pair
            && self.fields.at(Field::Arg).is_none()
            && self.map_field(Field::Expected)
        {
            self.map_field(Field::New);
            return;
        }
        self.map_field(Field::Arg);
    }

    fn find_result(&mut self, verb: Option<Verb>) {
        let result_shape = verb.map_or(ResultShape::Value, Verb::result_shape);
        if result_shape == ResultShape::Ack {
            // In `"result":false`, the boolean is the outcome, unless the update has something else to report.
            let has_role = |field: &ExtraField<'_>| self.dialect.name_info[field.name as usize].role;
            let is_conditional = self
                .fields
                .remaining
                .iter()
                .any(|field| has_role(field).is_some_and(Role::is_condition) && !field.node.is_null());
            if is_conditional || verb.is_some_and(|verb| verb == Verb::Delete || verb.is_command()) {
                self.map_field_where(Field::Ret, |line, extra| {
                    line.rank(extra, Field::Outcome).is_some()
                        && (extra.node.text().is_none()
                            || matches!(
                                line.outcome_hint(extra),
                                None | Some(OutcomeHint::Outcome(ReportedOutcome::Ok))
                            ))
                });
            }
            return;
        }
        self.map_field_where(Field::Ret, |line, extra| {
            let node = extra.node;
            let is_bool_or_null = node.flag().is_some() || node.is_null();
            match result_shape {
                ResultShape::Bool | ResultShape::OptionalBool => {
                    let value = || node.value().ok();
                    is_bool_or_null
                        || value()
                            .is_some_and(|value| results::parse_bool(&value, &parse_outcome_word).is_some())
                }
                ResultShape::Lock => true,
                ResultShape::OptionalInteger => {
                    is_bool_or_null
                        || node.is_number()
                        || node.is_list()
                        || node.text().is_some_and(|text| text.parse::<i64>().is_ok())
                }
                // In `"result":"timeout"`, the string is an outcome and not a value that was read.
                _ => line.outcome_word(extra).is_none(),
            }
        });

        // If the line itself has an outcome, a boolean such as `ok` in the response is the result.
        let is_flag = |extra: &ExtraField<'_>| {
            extra.node.flag().is_some()
                && matches!(
                    self.outcome_hint(extra),
                    Some(OutcomeHint::Outcome(ReportedOutcome::Ok | ReportedOutcome::NotOk))
                )
        };
        let has_outcome = self.is_explicit(Field::Outcome)
            || self.extras.iter().any(|extra| self.scope(extra) == Scope::Line && is_flag(extra));
        let flag = self.extras.iter().position(|extra| {
            !extra.is_used
                && (self.scope(extra) == Scope::Output || self.is_explicit(Field::Outcome))
                && self.rank(extra, Field::Outcome).is_some()
                && is_flag(extra)
        });
        if let (Some(index), ResultShape::Bool, None) = (flag, result_shape, self.fields.at(Field::Ret))
            && has_outcome
            && !self.is_explicit(Field::Ret)
        {
            self.take(index, Field::Ret);
        }
    }
}
