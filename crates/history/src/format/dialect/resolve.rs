//! Maps the unrecognized fields of one line to the standard fields, and rejects ambiguous lines.

use anachron_vocabulary::Value;

use super::{Dialect, ExtraField, Scope, Version};
use crate::format::aliases::{
    OutcomeHint, Rank, declared_outcome_name, names_failure, normalize_name, parse_outcome_hint,
    parse_outcome_word,
};
use crate::format::details::{Detail, Flag, Role, Side, boolean, is_zero_value, word};
use crate::format::error::{ParseResult, RawError, quoted};
use crate::format::json::Json;
use crate::format::json_fields::{Field, Fields, ReportedOutcome, find, for_each_member};
use crate::format::naming::{IF_VERSION, is_inside};
use crate::format::results;
use crate::format::timestamp::is_time;
use crate::format::verb::{ArgumentShape, ResultShape, Verb};

impl Dialect {
    /// Fills in missing standard fields from `extras`, and rejects the line if it is ambiguous. `start` is
    /// the offset of the line's object.
    #[cold]
    #[inline(never)]
    pub(in crate::format) fn resolve(
        &mut self,
        text: &str,
        start: usize,
        fields: &mut Fields,
        extras: Vec<ExtraField>,
    ) -> ParseResult<()> {
        let declared = Field::ALL.map(|field| {
            self.naming.field(field.name()).is_some()
                || self.naming.is_partial(field.name()) && fields.at(field).is_some()
        });
        let mut line = Line { text, dialect: self, fields, extras, declared, verb: None };
        line.apply_naming(start)?;
        line.flatten_objects()?;
        for field in [Field::Client, Field::Key, Field::Event, Field::Call, Field::Return, Field::F] {
            line.map_field(field);
        }
        if line.dialect.had_nested_input && line.fields.at(Field::F).is_some() {
            (line.fields.has_nested_input, line.dialect.is_porcupine) = (true, true);
        }
        line.find_versions(start)?;
        line.find_invalid_times();
        let verb = match line.fields.at(Field::F) {
            Some(offset) => {
                line.dialect.read_verb(Json::new(text, offset))?.map(|verb| verb.refine(line.fields))
            }
            None => None,
        };
        line.verb = verb;
        if line.dialect.inferred.is_recording() {
            line.record_operation();
        }
        line.find_argument(verb);
        line.find_result(verb);
        line.find_outcome(verb)?;

        line.select_remaining(verb)?;
        line.reject_contradictions(verb)
    }
}

/// The state for resolving the fields of one line.
struct Line<'a, 'd> {
    text: &'a str,
    dialect: &'d mut Dialect,
    fields: &'d mut Fields,
    extras: Vec<ExtraField>,
    /// Whether the mapping declares each field for this line.
    declared: [bool; Field::COUNT],
    /// The operation, once it is known.
    verb: Option<Verb>,
}

impl<'a> Line<'a, '_> {
    fn json(&self, offset: usize) -> Json<'a> {
        Json::new(self.text, offset)
    }

    fn rank(&self, extra: &ExtraField, field: Field) -> Option<Rank> {
        self.dialect.name_info[extra.name as usize].ranks?[field as usize]
    }

    fn scope(&self, extra: &ExtraField) -> Scope {
        self.dialect.name_info[extra.name as usize].scope
    }

    /// Returns whether the user specified the name of `field`.
    fn is_explicit(&self, field: Field) -> bool {
        self.declared[field as usize]
    }

    #[cold]
    fn record_operation(&mut self) {
        let word = self.fields.at(Field::F).and_then(|at| self.json(at).string("a name").ok());
        if let Some(word) = word.filter(|word| self.dialect.naming.operation(word) == word)
            && let Some(verb) = Verb::from_alias(&word)
        {
            self.dialect.inferred.operation(verb, &word);
        }
    }

    /// Resolves the fields whose names the user specified.
    fn apply_naming(&mut self, start: usize) -> ParseResult<()> {
        for field in Field::ALL.into_iter().filter(|field| !matches!(field, Field::Expected | Field::New)) {
            let Dialect { naming, replaced, .. } = &mut *self.dialect;
            let Some(path) = naming.field(field.name()).filter(|path| *path != field.name()) else {
                continue;
            };
            if self.fields.at(field).is_some_and(|at| !self.text[at..].starts_with("null"))
                && !replaced.contains(&field.name())
            {
                replaced.push(field.name());
            }
            let offset = find(Json::new(self.text, start), path)?;
            self.fields.set(field, offset);
            self.extras.retain(|extra| Some(extra.at) != offset);
        }
        Ok(())
    }

    /// Adds the candidate fields inside `Input` and `Output` objects to `extras`.
    fn flatten_objects(&mut self) -> ParseResult<()> {
        for index in 0..self.extras.len() {
            let ExtraField { name, at, .. } = self.extras[index];
            let Some(scope) = self.dialect.name_info[name as usize].nested_scope else { continue };
            let mut json = self.json(at);
            if json.peek() != Some(b'{') {
                continue;
            }
            let parent = self.dialect.names.name(name).to_owned();
            let mut inner = Vec::new();
            let (text, dialect) = (self.text, &mut *self.dialect);
            dialect.remaining.retain(|field| field.at != at);
            for_each_member(&mut json, |name_at, name, at| {
                let path = format!("{parent}.{name}");
                inner.extend(dialect.record_field_in(text, scope, &path, &name, name_at, at));
                Ok(())
            })?;
            self.fields.has_nested_input |= scope == Scope::Input;
            self.dialect.is_porcupine |= scope == Scope::Input;
            // Go omits every field of the response to a read that found nothing.
            let is_empty = json.text_since(at)[1..].trim_start() == "}";
            let is_empty_response = is_empty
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
        Ok(())
    }

    /// Resolves the fields that hold a key's expected or returned version.
    fn find_versions(&mut self, start: usize) -> ParseResult<()> {
        for index in 0..self.extras.len() {
            let extra = &self.extras[index];
            let Some(version) = self.dialect.name_info[extra.name as usize].version else { continue };
            if matches!(self.json(extra.at).peek(), Some(b'0'..=b'9')) {
                self.fields.versions[version as usize] = Some(extra.at);
            }
            self.extras[index].is_used = true;
        }
        if let Some(path) = self.dialect.naming.field(IF_VERSION) {
            let offset = find(self.json(start), path)?;
            self.fields.versions[Version::Expected as usize] =
                offset.filter(|&offset| !self.json(offset).token("null"));
        }
        Ok(())
    }

    /// If the call or return time is missing, records the first field that has a matching name but does not
    /// contain a valid time.
    fn find_invalid_times(&mut self) {
        for (index, field) in [Field::Call, Field::Return].into_iter().enumerate() {
            if self.fields.at(field).is_none() && !self.is_explicit(field) {
                let invalid =
                    self.extras.iter().find(|extra| !extra.is_used && self.rank(extra, field).is_some());
                self.fields.invalid_times[index] = invalid.map(|extra| extra.at);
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
        let Dialect { remaining, name_info, naming, names, .. } = &mut *self.dialect;
        remaining.retain(|field| {
            let info = &name_info[field.name as usize];
            let is_outcome = info.ranks.is_some_and(|ranks| ranks[Field::Outcome as usize].is_some());
            // By naming the result or the outcome, the user has dismissed its aliases.
            let is_dismissed = if info.role == Some(Role::Result) {
                has_result
            } else {
                has_outcome && is_outcome && naming.role(names.name(field.name)).is_none()
            };
            !is_dismissed && Some(field.at) != version
        });
        // A delete has no argument, so its `value` is what it returned.
        if matches!(verb, Some(Verb::Delete | Verb::GetAndDelete)) && !self.fields.has_nested_input {
            for extra in self.extras.iter().filter(|extra| !extra.is_used) {
                let Dialect { names, details, naming, .. } = &mut *self.dialect;
                let path = names.name(extra.name);
                if path.eq_ignore_ascii_case("value") && naming.role(path).is_none() {
                    details.add_result(path, Json::new(self.text, extra.at).value()?, extra.at, naming);
                }
            }
        }
        Ok(())
    }

    /// Records a field that says whether the key of an update existed, or that the update failed because it did not.
    fn record_found(&mut self, index: usize, found: bool) {
        let ExtraField { name, at, .. } = self.extras[index];
        let Dialect { names, name_info, details, naming, .. } = &mut *self.dialect;
        let (path, info) = (names.name(name), &name_info[name as usize]);
        let is_flag =
            matches!(info.role, Some(Role::Flag(Flag::Existed))) || self.text[at..].starts_with(['t', 'f']);
        let (role, value) = if is_flag {
            (Role::Flag(Flag::Existed), boolean(found))
        } else {
            (Role::Status, "not found".into())
        };
        if !naming.ignores(path) {
            let side = info.scope.side();
            details.fields.push(Detail { path: path.to_owned(), role, side, value, at });
        }
    }

    /// If `field` is missing, maps the best-ranked candidate with a suitable value to it. Returns whether a
    /// candidate was mapped.
    fn map_field(&mut self, field: Field) -> bool {
        self.map_field_where(field, |_, _| true)
    }

    fn map_field_where(&mut self, field: Field, predicate: impl Fn(&Self, &ExtraField) -> bool) -> bool {
        if self.fields.at(field).is_some() || self.is_explicit(field) {
            return false;
        }
        let candidates = (0..self.extras.len()).filter(|&index| {
            let extra = &self.extras[index];
            !extra.is_used
                && self.rank(extra, field).is_some()
                && self.has_valid_type(field, extra)
                && !(matches!(field, Field::Client | Field::Key)
                    && self.dialect.naming.ignores(self.dialect.names.name(extra.name)))
                && predicate(self, extra)
        });
        // For the result, prefer a field in the response object. Then prefer a non-null key, argument or
        // result, and finally the best-ranked name.
        let is_value = matches!(field, Field::Key | Field::Arg | Field::Ret);
        let is_null = |extra: &ExtraField| is_value && self.json(extra.at).token("null");
        let is_outside_output =
            |extra: &ExtraField| field == Field::Ret && self.scope(extra) != Scope::Output;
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
        self.fields.set(field, Some(extra.at));
        self.dialect.name_info[extra.name as usize].mapped_to = Some(field);
        if field == Field::Ret {
            self.dialect.result_name = Some(extra.name);
        }
        let target = match field {
            Field::Expected => "expected",
            Field::New => "new",
            _ => field.name(),
        };
        self.dialect.inferred.field(self.verb, target, self.dialect.names.name(extra.name));
        true
    }

    /// Returns whether a field such as `value` is a zero-filled argument, because another one holds the result.
    fn is_unset_argument(&self, extra: &ExtraField) -> bool {
        let value = |extra: &ExtraField| self.json(extra.at).value().ok();
        let is_result = |other: &ExtraField| {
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

    fn has_valid_type(&self, field: Field, extra: &ExtraField) -> bool {
        let json = self.json(extra.at);
        let first = json.peek();
        let is_number = matches!(first, Some(b'-' | b'0'..=b'9'));
        match field {
            Field::Client => is_number || first == Some(b'"'),
            // A weak alias must have a string value: `"queue":3` may be the queue's length.
            Field::Key if self.rank(extra, field).is_some_and(|rank| rank.is_weak) => first == Some(b'"'),
            Field::Key => is_number || matches!(first, Some(b'"' | b'n')),
            Field::Call | Field::Return if first == Some(b'"') => {
                json.clone().string("a date").is_ok_and(|text| is_time(&text))
            }
            Field::Call => is_number,
            Field::Return => is_number || first == Some(b'n'),
            Field::F => self.dialect.read_verb(json).is_ok_and(|verb| verb.is_some()),
            Field::Event => first == Some(b'"'),
            Field::Arg | Field::Ret | Field::Outcome | Field::Expected | Field::New => true,
        }
    }

    fn find_argument(&mut self, verb: Option<Verb>) {
        if verb == Some(Verb::Acquire) {
            // A `value` names the owner if it cannot be the result.
            self.map_field_where(Field::Arg, |line, extra| {
                let is_result = |other: &ExtraField| {
                    line.rank(other, Field::Ret).is_some() && line.rank(other, Field::Arg).is_none()
                };
                line.rank(extra, Field::Arg).is_some_and(|rank| !rank.is_weak)
                    && line.json(extra.at).string("an owner").is_ok_and(|owner| !owner.is_empty())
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
            let has_role = |field: &ExtraField| self.dialect.name_info[field.name as usize].role;
            let is_conditional = self.dialect.remaining.iter().any(|field| {
                has_role(field).is_some_and(Role::is_condition) && !self.json(field.at).token("null")
            });
            if is_conditional || verb.is_some_and(|verb| verb == Verb::Delete || verb.is_command()) {
                self.map_field_where(Field::Ret, |line, extra| {
                    line.rank(extra, Field::Outcome).is_some()
                        && (line.json(extra.at).peek() != Some(b'"')
                            || matches!(
                                line.outcome_hint(extra),
                                None | Some(OutcomeHint::Outcome(ReportedOutcome::Ok))
                            ))
                });
            }
            return;
        }
        self.map_field_where(Field::Ret, |line, extra| {
            let json = line.json(extra.at);
            let first = json.peek();
            let is_bool_or_null = matches!(first, Some(b't' | b'f' | b'n'));
            match result_shape {
                ResultShape::Bool | ResultShape::OptionalBool => {
                    let value = || json.clone().value().ok();
                    is_bool_or_null
                        || value()
                            .is_some_and(|value| results::parse_bool(&value, &parse_outcome_word).is_some())
                }
                ResultShape::Lock => true,
                ResultShape::OptionalInteger => {
                    is_bool_or_null || matches!(first, Some(b'-' | b'0'..=b'9' | b'['))
                }
                // In `"result":"timeout"`, the string is an outcome and not a value that was read.
                _ => {
                    line.rank(extra, Field::Outcome).is_none()
                        || first != Some(b'"')
                        || !matches!(
                            line.outcome_hint(extra),
                            Some(OutcomeHint::Outcome(_) | OutcomeHint::Found(_))
                        )
                }
            }
        });
    }

    /// Returns what a field indicates about the outcome, or `None` if it is not an outcome field.
    fn outcome_hint(&self, extra: &ExtraField) -> Option<OutcomeHint> {
        let path = self.dialect.names.name(extra.name);
        let name = path.rsplit('.').next().unwrap_or(path);
        match parse_outcome_hint(name, self.json(extra.at), |word| self.dialect.outcome(word)) {
            OutcomeHint::Unrecognized => None,
            hint => Some(hint),
        }
    }

    /// Returns whether an outcome field could instead hold the value that a read returned, as in
    /// `"result":"pending"`.
    fn may_be_stored_value(&self, extra: &ExtraField, verb: Option<Verb>) -> bool {
        verb.is_some_and(|verb| verb.result_shape() == ResultShape::Value)
            && self.fields.at(Field::Ret).is_none()
            && self.fields.at(Field::Return).is_some_and(|at| !self.json(at).token("null"))
            && self.rank(extra, Field::Ret).is_some()
    }

    /// Interprets a declared outcome that is not a known word, such as `true`, 404 or `NotFound`.
    fn interpret_declared_outcome(&mut self, verb: Option<Verb>) {
        let Some(at) = self.fields.at(Field::Outcome) else { return };
        let (naming, mut json) = (&self.dialect.naming, self.json(at));
        let text = if json.peek() == Some(b'"') {
            json.string("a word").ok()
        } else {
            json.skip().ok().map(|()| json.text_since(at).into())
        };
        // Python writes booleans to a table as `True` and `False`.
        let is_flag = text.as_deref().is_some_and(|text| matches!(text, "True" | "False" | "TRUE" | "FALSE"));
        if let Some(outcome) = text.and_then(|text| self.dialect.outcome(&text)) {
            self.fields.implied_outcome = Some(outcome).filter(|outcome| *outcome == ReportedOutcome::Ok);
            return;
        }
        let name = declared_outcome_name(naming.outcome_path());
        let hint = parse_outcome_hint(
            if is_flag && name == "status" { "ok" } else { name },
            self.json(at),
            |word| self.dialect.outcome(word),
        );
        self.fields.implied_outcome = match (hint, naming.other_outcome()) {
            (OutcomeHint::Unrecognized | OutcomeHint::Outcome(ReportedOutcome::Error), Some(outcome))
            | (OutcomeHint::Outcome(outcome), _) => Some(outcome),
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
                        at,
                    });
                }
                None
            }
            (OutcomeHint::Known | OutcomeHint::Empty, _) => None,
        };
        self.fields.is_outcome_implied = true;
    }

    /// Records the rule that an inferred outcome field follows.
    #[cold]
    fn record_outcome_rule(&mut self, index: usize, hint: &OutcomeHint) {
        let ExtraField { name, at, .. } = self.extras[index];
        let Dialect { inferred, names, name_info, .. } = &mut *self.dialect;
        let (path, value) = (names.name(name), &self.text[at..]);
        match (hint, self.verb) {
            (OutcomeHint::Found(false), Some(verb)) if verb.is_lookup() && value.starts_with(['t', 'f']) => {
                inferred.condition(
                    &format!("{verb}.ret = null"),
                    path,
                    if value.starts_with('t') { "" } else { " is false" },
                );
            }
            (OutcomeHint::Found(_), _) if value.starts_with(['t', 'f']) => {}
            _ if names_failure(path.rsplit('.').next().unwrap_or(path)) => {
                inferred.condition("unknown", path, "");
            }
            (OutcomeHint::Outcome(_), _) if name_info[name as usize].role != Some(Role::Result) => {
                inferred.field(None, "outcome", path);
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
        let mut previous_at: Option<usize> = None;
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
            let (name, name_at) = (extra.name, extra.name_at);
            let Some(mut hint) = self.outcome_hint(extra) else { continue };
            if matches!(hint, OutcomeHint::Outcome(ReportedOutcome::Unknown))
                && let (Some(verb), Ok(word)) = (verb, self.json(extra.at).string("a string"))
                && self.dialect.is_not_found(&word, verb)
            {
                hint = OutcomeHint::Found(false);
            }
            // A declared outcome leaves open whether a value was found.
            if is_explicit
                && !(matches!(hint, OutcomeHint::Found(_)) && self.text[extra.at..].starts_with(['t', 'f']))
            {
                continue;
            }
            if self.dialect.inferred.is_recording() {
                self.record_outcome_rule(index, &hint);
            }
            self.extras[index].is_used = true;
            // `"result":null` may still be the previous value of an absent key.
            if !matches!(hint, OutcomeHint::Empty)
                || self.dialect.name_info[name as usize].role != Some(Role::Result)
            {
                self.dialect.remaining.retain(|field| field.name_at != name_at);
            }
            let word = match hint {
                OutcomeHint::Outcome(word) => word,
                OutcomeHint::Found(found) => {
                    self.dialect.name_info[name as usize].mapped_to = Some(Field::Outcome);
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
            self.dialect.ambiguous_results +=
                usize::from(self.may_be_stored_value(&self.extras[index], verb));
            self.dialect.name_info[name as usize].mapped_to = Some(Field::Outcome);
            if let (Some(previous), Some(previous_at)) = (self.fields.implied_outcome, previous_at)
                && (previous == ReportedOutcome::Ok) != (word == ReportedOutcome::Ok)
            {
                return Err(RawError::expected(name_at, "a single outcome")
                    .found(format!("{} and {}", self.quote_field(previous_at), self.quote_field(name_at)))
                    .note("select the outcome field with `--names outcome=FIELD`"));
            }
            self.fields.implied_outcome = self.fields.implied_outcome.max(Some(word));
            previous_at = Some(name_at);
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
            let is_mapped = Field::ALL.into_iter().any(|field| self.fields.at(field) == Some(extra.at));
            if extra.is_used || is_mapped {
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
                && self.json(extra.at).integer("a number").is_ok()
            {
                return Err(Verb::unknown_code_error(extra.at));
            }
            let is_argument =
                self.rank(extra, Field::Arg).is_some() && self.rank(extra, Field::Ret).is_none();
            if let Some(verb) = verb.filter(|verb| {
                has_no_argument && is_argument && !matches!(verb, Verb::Acquire) && normalized_name != "arg"
            }) {
                self.dialect.check_lost_argument(self.text, verb, self.fields, extra.at, Some(extra.name))?;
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
                return Err(Verb::unknown_name_error(extra.at));
            }
            let (name, standard) = (quoted(path), field.name());
            return Err(if self.fields.at(field).is_some() {
                RawError::expected(extra.name_at, format!("a single field for the {}", field.description()))
                    .found(format!("a second one, {name}"))
                    .note(format!(
                        "if {name} means something else, pass `--names {standard}={standard}` to ignore it"
                    ))
            } else if field == Field::Outcome {
                RawError::expected(extra.at, format!("a valid outcome in {name}")).note(format!("map its values with `--names ok=WORD,fail=WORD,unknown=WORD`; if {name} is not the outcome, \
                     pass `--names ignore={path}`"))
            } else {
                RawError::expected(extra.at, format!("a valid {} in {name}", field.description()))
                    .note(format!("if {name} means something else, pass `--names {standard}=` to ignore it"))
            });
        }
        Ok(())
    }

    /// Returns whether a field is empty or repeats the value of a resolved field. Go serializes every field
    /// of a struct, with `""` or 0 for those that are unset.
    fn is_redundant(&self, extra: &ExtraField) -> bool {
        let Ok(value) = self.json(extra.at).value() else { return false };
        let same = |field| {
            self.fields
                .at(field)
                .is_some_and(|at| self.json(at).value().is_ok_and(|resolved| resolved == value))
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
    fn is_request_value(&self, extra: &ExtraField) -> bool {
        let result_at = self.fields.at(Field::Ret);
        let is_nested_result =
            |field: &ExtraField| Some(field.at) == result_at && self.scope(field) == Scope::Output;
        self.scope(extra) == Scope::Line
            && self.rank(extra, Field::Ret).is_some()
            && self.rank(extra, Field::Key).is_none()
            && self.extras.iter().any(is_nested_result)
    }

    /// Returns a field's source text in backticks, such as `"ok":true`, for an error message.
    fn quote_field(&self, name_at: usize) -> String {
        let mut json = self.json(name_at);
        let _ = json.string("a name").and_then(|_| {
            json.skip_space();
            json.at += 1;
            json.skip_space();
            json.skip()
        });
        quoted(json.text_since(name_at))
    }
}
