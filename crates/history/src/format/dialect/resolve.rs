//! Maps the unrecognized fields of one line to the standard fields, and rejects ambiguous lines.

use anachron_vocabulary::Value;

use super::{Dialect, ExtraField, Scope, Version};
use crate::format::aliases::{
    OutcomeHint, Rank, declared_outcome_name, names_failure, names_status, normalize_name,
    parse_outcome_hint, parse_outcome_word,
};
use crate::format::details::{Detail, Flag, Role, Side, as_bool, boolean, is_zero_value, word};
use crate::format::error::{ParseResult, RawError, quoted};
use crate::format::guesses::{Look, Meaning};
use crate::format::json_fields::{Field, Fields, ReportedOutcome};
use crate::format::naming::option;
use crate::format::naming::{Form, IF_VERSION, is_inside};
use crate::format::node::{Node, Row};
use crate::format::raw::to_json;
use crate::format::response::{SuccessFlag, response_time};
use crate::format::results;
use crate::format::timestamp::{is_never, is_time};
use crate::format::verb::{ArgumentShape, ResultShape, Verb};

impl Dialect {
    /// Fills in missing standard fields from `extras`, and rejects the line if it is ambiguous.
    #[inline(never)]
    pub(in crate::format) fn resolve<'r>(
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
        line.record_operation();
        // A bank is checked by its reads alone.
        if verb == Some(Verb::Transfer) {
            line.fields.remaining.clear();
            return line.find_outcome(verb);
        }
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

    fn record_operation(&mut self) {
        if let (Some(word), Some(verb)) = (self.fields.at(Field::F).and_then(Node::text), self.verb)
            && self.dialect.naming.operation(word) == word
            && let Some(verb) = if verb == Verb::WriteIfVersion { Verb::from_alias(word) } else { Some(verb) }
        {
            self.dialect.inferred.add(None, Form::Operation(verb), word);
        }
    }

    /// Records the fields that are named like a result and unlike an argument.
    fn record_second_results(&mut self) -> ParseResult<()> {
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
            self.extras.retain(|extra| !extra.node.is(node));
        }
    }

    /// Adds the candidate fields inside `Input` and `Output` objects to `extras`.
    fn flatten_objects(&mut self) {
        for index in 0..self.extras.len() {
            let ExtraField { name, node, .. } = self.extras[index];
            let Some(scope) = self.dialect.name_info[name as usize].nested_scope else { continue };
            if !node.is_map() {
                continue;
            }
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
            // Go omits every field of the response to a read that found nothing.
            let is_empty_response = node.children().is_empty()
                && scope == Scope::Output
                && !self.dialect.stores_empty_maps
                && self.rank(&self.extras[index], Field::Outcome).is_none();
            self.fields.is_response_empty |= is_empty_response;
            let is_opened = self.dialect.naming.moved_paths().iter().any(|path| is_inside(path, &parent));
            if !inner.is_empty() || is_empty_response || is_opened {
                self.extras[index].is_used = true;
                self.extras.extend(inner);
            }
        }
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
        let has_time = self.fields.at(Field::Return).is_some();
        self.dialect.guesses.has_return_time |= has_time;
        if has_time
            || self.is_explicit(Field::Return)
            || self.dialect.guesses.assumes(&Meaning::ResponseIsNoTime)
        {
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

    /// Adjusts the fields that may be conditions or results, now that the operation is known.
    fn select_remaining(&mut self, verb: Option<Verb>) -> ParseResult<()> {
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
            let side = info.scope.side();
            details.fields.push(Detail { path: path.to_owned(), role, side, value, at: node.at });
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
        true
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
                        && word(&value).is_none_or(|word| {
                            parse_outcome_word(word).is_none() || self.dialect.guesses.is_stored_word(word)
                        })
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
                ResultShape::OptionalInteger => is_bool_or_null || node.is_number() || node.is_list(),
                // In `"result":"timeout"`, the string is an outcome and not a value that was read.
                _ => line.outcome_word(extra).is_none_or(|word| line.dialect.guesses.is_stored_word(word)),
            }
        });
    }

    /// Returns what a field indicates about the outcome, or `None` if it is not an outcome field.
    fn outcome_hint(&self, extra: &ExtraField<'_>) -> Option<OutcomeHint> {
        let path = self.dialect.names.name(extra.name);
        let name = path.rsplit('.').next().unwrap_or(path);
        match parse_outcome_hint(name, extra.node, |word| self.dialect.outcome(word)) {
            OutcomeHint::Unrecognized => None,
            hint => Some(hint),
        }
    }

    /// Returns the word with which a field states an outcome.
    fn outcome_word<'e>(&self, extra: &ExtraField<'e>) -> Option<&'e str> {
        let word = self.rank(extra, Field::Outcome).and(extra.node.text())?;
        matches!(self.outcome_hint(extra)?, OutcomeHint::Outcome(_) | OutcomeHint::Found(_)).then_some(word)
    }

    /// Records a word for an outcome that could instead be the value that a lookup returned, as in `"result":"pending"`.
    fn record_words(&mut self) {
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
                if !found
                    && verb.is_none_or(|verb| {
                        !matches!(verb.result_shape(), ResultShape::Value | ResultShape::Bool)
                    })
                {
                    let path = naming.outcome_path().to_owned();
                    self.dialect.details.fields.push(Detail {
                        path,
                        role: Role::Status,
                        side: Side::Line,
                        value: "not found".into(),
                        at: node.at,
                    });
                }
                None
            }
            (OutcomeHint::Known | OutcomeHint::Empty, _) => None,
        };
        self.fields.is_outcome_implied = true;
    }

    /// Like [`Self::outcome_hint`], but also interprets the status 0 or -1, which an HTTP client reports if no response came.
    fn status_hint(&mut self, index: usize) -> Option<OutcomeHint> {
        let ExtraField { name, node, .. } = self.extras[index];
        let hint = self.outcome_hint(&self.extras[index]);
        if self.dialect.keeps_zeros || !node.is_number() || !names_status(&node.name) {
            return hint;
        }

        let may_be_timeout =
            hint.is_none() && matches!(node.integer(), Some(0 | -1)) && !self.fields.has_result();
        let Dialect { guesses, names, .. } = &mut *self.dialect;
        if node.integer().is_some_and(results::is_http_success) {
            guesses.assume(Meaning::HttpStatus);
        } else if may_be_timeout {
            if guesses.assumes(&Meaning::HttpStatus) {
                return Some(OutcomeHint::Outcome(ReportedOutcome::Unknown));
            }
            guesses.zero_status.get_or_insert_with(|| names.name(name).to_owned());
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

    fn find_outcome(&mut self, verb: Option<Verb>) -> ParseResult<()> {
        let is_explicit = self.is_explicit(Field::Outcome);
        if self.dialect.naming.field("outcome") == Some("") {
            return Ok(());
        } else if is_explicit {
            self.interpret_declared_outcome(verb);
        }
        let mut previous_node = None;
        let mut is_outcome_known = false;
        for index in 0..self.extras.len() {
            let extra = &self.extras[index];
            let (naming, path) = (&self.dialect.naming, self.dialect.names.name(extra.name));
            if extra.is_used
                || self.rank(extra, Field::Outcome).is_none()
                || naming.ignores(path)
                || naming.role(path).is_some()
            {
                continue;
            }
            let ExtraField { name, node, .. } = *extra;
            let Some(mut hint) = self.status_hint(index) else { continue };
            if matches!(hint, OutcomeHint::Outcome(ReportedOutcome::Unknown | ReportedOutcome::Error))
                && (verb.is_some_and(|verb| self.dialect.is_not_found(&node.word(), verb))
                    || verb == Some(Verb::Delete) && self.dialect.naming.is_not_found(&node.word()))
            {
                hint = OutcomeHint::Found(false);
            }
            // A declared outcome leaves open whether a value was found.
            if is_explicit && !(matches!(hint, OutcomeHint::Found(_)) && node.flag().is_some()) {
                continue;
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
            let word = match hint {
                OutcomeHint::Outcome(word) => word,
                OutcomeHint::Found(found) => {
                    self.dialect.map_name(name, Field::Outcome);
                    self.fields.found = Some(found);
                    if verb.is_none_or(|verb| {
                        !matches!(verb.result_shape(), ResultShape::Value | ResultShape::Bool)
                    }) {
                        self.record_found(index, found);
                    }
                    continue;
                }
                OutcomeHint::Known => {
                    is_outcome_known |=
                        self.fields.has_nested_input || self.dialect.names.name(name) == "Unknown";
                    continue;
                }
                OutcomeHint::Empty | OutcomeHint::Unrecognized => continue,
            };
            let is_true = word == ReportedOutcome::Ok;
            if word == ReportedOutcome::NotOk
                || is_true && node.value().is_ok_and(|value| as_bool(&value).is_some())
            {
                self.fields.flag = Some(SuccessFlag { name, at: node.at, is_true });
            }
            self.dialect.map_name(name, Field::Outcome);
            if let (Some(previous), Some(previous_node)) = (self.fields.implied_outcome, previous_node)
                && (previous == ReportedOutcome::Ok) != (word == ReportedOutcome::Ok)
            {
                return Err(RawError::expected(node.name_at, "a single outcome")
                    .found(format!("{} and {}", quote_field(previous_node), quote_field(node)))
                    .note("select the outcome field with `--names outcome=FIELD`"));
            }
            self.fields.implied_outcome = self.fields.implied_outcome.max(Some(word));
            previous_node = Some(node);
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

    /// Rejects an unused field with a conflicting or invalid value if its name is a strong alias of a field
    /// that affects the verdict, or a standard name in another spelling. Marks other unused fields as
    /// ignored, unless they are redundant.
    fn reject_contradictions(&mut self, verb: Option<Verb>) -> ParseResult<()> {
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
            let field = Field::ALL.into_iter().find(|&field| {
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
            });
            let Some(field) = field else {
                self.dialect.name_info[extra.name as usize].was_ignored = true;
                continue;
            };
            if field == Field::F && self.fields.at(field).is_none() {
                return Err(Verb::unknown_name_error(extra.node.at));
            }
            let (name, standard) = (quoted(path), field.name());
            return Err(if self.fields.at(field).is_some() {
                RawError::expected(
                    extra.node.name_at,
                    format!("a single field for the {}", field.description()),
                )
                .found(format!("a second one, {name}"))
                .note(format!(
                    "if {name} means something else, pass `--names {standard}={standard}` to ignore it"
                ))
            } else if field == Field::Outcome {
                RawError::expected(extra.node.at, format!("a valid outcome in {name}")).note(format!("map its values with `--names ok=WORD,fail=WORD,unknown=WORD`; if {name} is not the outcome, \
                     pass {}", option("ignore", path)))
            } else {
                RawError::expected(extra.node.at, format!("a valid {} in {name}", field.description()))
                    .note(format!("if {name} means something else, pass `--names {standard}=` to ignore it"))
            });
        }
        Ok(())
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

/// Returns a field in backticks, such as `"ok":true`, for an error message.
fn quote_field(node: &Node<'_>) -> String {
    quoted(&format!("{:?}:{}", node.name, to_json(&node.value().unwrap_or_default())))
}
