//! Maps the unrecognized fields of one line to the standard fields, and rejects ambiguous lines.

use anachron_vocabulary::Value;

use super::{Dialect, Other, Scope, Version};
use crate::format::answers;
use crate::format::clock::is_time;
use crate::format::error::{Fault, Read, quoted};
use crate::format::json::Json;
use crate::format::json_fields::{Field, Fields, OutcomeWord, find, members};
use crate::format::lookalikes::{Rank, Said, outcome, said, simplified};
use crate::format::naming::IF_VERSION;
use crate::format::verb::{Answer, Argument, Verb};

impl Dialect {
    /// Finds the fields that are missing among the others, and refuses what is ambiguous. `start` is where the object
    /// starts.
    #[cold]
    #[inline(never)]
    pub(in crate::format) fn resolve(
        &mut self,
        text: &str,
        start: usize,
        fields: &mut Fields,
        others: Vec<Other>,
    ) -> Read<()> {
        let mut line = Line { text, dialect: self, fields, others };
        line.take_named(start)?;
        line.open_objects()?;
        for field in [Field::Client, Field::Key, Field::Event, Field::Call, Field::Return, Field::F] {
            line.find(field);
        }
        line.take_versions(start)?;
        line.find_invalid_times();
        let verb = match line.fields.at(Field::F) {
            Some(place) => line.dialect.verb(Json::new(text, place))?.map(|verb| verb.with(line.fields)),
            None => None,
        };
        line.find_argument(verb);
        line.find_reply(verb);
        line.find_outcome(verb)?;
        line.reject_conditions(verb)?;
        line.refuse_contradictions(verb)
    }
}

/// A line whose fields are being found.
struct Line<'a, 'd> {
    text: &'a str,
    dialect: &'d mut Dialect,
    fields: &'d mut Fields,
    others: Vec<Other>,
}

impl<'a> Line<'a, '_> {
    fn json(&self, place: usize) -> Json<'a> {
        Json::new(self.text, place)
    }

    fn rank(&self, other: &Other, field: Field) -> Option<Rank> {
        self.dialect.known[other.name as usize].ranks?[field as usize]
    }

    fn scope(&self, other: &Other) -> Scope {
        self.dialect.known[other.name as usize].scope
    }

    /// True if the user said where this field stands.
    fn is_settled(&self, field: Field) -> bool {
        self.dialect.naming.field(field.name()).is_some()
    }

    /// Takes the fields whose places the user told.
    fn take_named(&mut self, start: usize) -> Read<()> {
        for field in Field::ALL {
            let Some(path) = self.dialect.naming.field(field.name()) else { continue };
            let place = find(self.json(start), path)?;
            self.fields.set(field, place);
            self.others.retain(|other| Some(other.at) != place);
        }
        Ok(())
    }

    /// Takes the members of `Input` and `Output` for fields of the line, if they look like some.
    fn open_objects(&mut self) -> Read<()> {
        for index in 0..self.others.len() {
            let Other { name, at, .. } = self.others[index];
            let Some(scope) = self.dialect.known[name as usize].opens else { continue };
            let mut json = self.json(at);
            if json.peek() != Some(b'{') {
                continue;
            }
            let parent = self.dialect.names.name(name).to_owned();
            let mut inner = Vec::new();
            let dialect = &mut *self.dialect;
            members(&mut json, |name_at, name, at| {
                let path = format!("{parent}.{name}");
                inner.extend(dialect.meet_in(scope, &path, &name, name_at, at));
                Ok(())
            })?;
            self.fields.is_go |= scope == Scope::Input;
            self.dialect.has_go |= scope == Scope::Input;
            if !inner.is_empty() {
                self.others[index].is_used = true;
                self.others.extend(inner);
            }
        }
        Ok(())
    }

    /// Takes the versions of keys.
    fn take_versions(&mut self, start: usize) -> Read<()> {
        for index in 0..self.others.len() {
            let other = &self.others[index];
            let Some(version) = self.dialect.known[other.name as usize].version else { continue };
            if matches!(self.json(other.at).peek(), Some(b'0'..=b'9')) {
                self.fields.versions[version as usize] = Some(other.at);
            }
            self.others[index].is_used = true;
        }
        if let Some(path) = self.dialect.naming.field(IF_VERSION) {
            let place = find(self.json(start), path)?;
            self.fields.versions[Version::Asked as usize] =
                place.filter(|&place| !self.json(place).word("null"));
        }
        Ok(())
    }

    /// Records the fields that are named like a missing time but do not hold one.
    fn find_invalid_times(&mut self) {
        for (index, field) in [Field::Call, Field::Return].into_iter().enumerate() {
            if self.fields.at(field).is_none() && !self.is_settled(field) {
                let invalid =
                    self.others.iter().find(|other| !other.is_used && self.rank(other, field).is_some());
                self.fields.invalid_times[index] = invalid.map(|other| other.at);
            }
        }
    }

    /// Rejects a field that would change the meaning of a write if it were checked.
    fn reject_conditions(&self, verb: Option<Verb>) -> Read<()> {
        let Some(verb) = verb else { return Ok(()) };
        for other in &self.others {
            let Some(condition) = self.dialect.known[other.name as usize].condition else { continue };
            let value = self.json(other.at).value()?;
            // Go writes every field of a struct, with 0 for those that are unset.
            let is_unset = self.fields.is_go && value == Value::Integer(0);
            let is_taken = Field::ALL.into_iter().any(|field| self.fields.at(field) == Some(other.at));
            if !is_unset && !is_taken && condition.affects(verb, &value) {
                return Err(condition.reject(self.dialect.names.name(other.name), other.name_at, verb, true));
            }
        }
        Ok(())
    }

    /// Takes the best name whose value fits, if the field is missing.
    fn find(&mut self, field: Field) -> bool {
        self.find_where(field, |_, _| true)
    }

    fn find_where(&mut self, field: Field, fits: impl Fn(&Self, &Other) -> bool) -> bool {
        if self.fields.at(field).is_some() || self.is_settled(field) {
            return false;
        }
        let candidates = (0..self.others.len()).filter(|&index| {
            let other = &self.others[index];
            !other.is_used
                && self.rank(other, field).is_some()
                && self.fits(field, other)
                && fits(self, other)
        });
        // A value that is null says less than another one. What stands among the answers is the answer.
        let is_value = matches!(field, Field::Key | Field::Arg | Field::Ret);
        let is_null = |other: &Other| is_value && self.json(other.at).word("null");
        let is_asked = |other: &Other| field == Field::Ret && self.scope(other) != Scope::Output;
        let order = |&index: &usize| {
            let other = &self.others[index];
            (is_asked(other), is_null(other), self.rank(other, field))
        };
        let Some(index) = candidates.min_by_key(order) else {
            return false;
        };
        let other = &mut self.others[index];
        other.is_used = true;
        self.fields.set(field, Some(other.at));
        self.dialect.known[other.name as usize].taken_for = Some(field);
        true
    }

    fn fits(&self, field: Field, other: &Other) -> bool {
        let json = self.json(other.at);
        let first = json.peek();
        let is_number = matches!(first, Some(b'-' | b'0'..=b'9'));
        match field {
            Field::Client => is_number || first == Some(b'"'),
            // `"queue":3` may count its elements.
            Field::Key if self.rank(other, field).is_some_and(|rank| rank.is_vague) => first == Some(b'"'),
            Field::Key => is_number || matches!(first, Some(b'"' | b'n')),
            Field::Call | Field::Return if first == Some(b'"') => {
                json.clone().string("a date").is_ok_and(|text| is_time(&text))
            }
            Field::Call => is_number,
            Field::Return => is_number || first == Some(b'n'),
            Field::F => self.dialect.verb(json).is_ok_and(|verb| verb.is_some()),
            Field::Event => first == Some(b'"'),
            Field::Arg | Field::Ret | Field::Outcome | Field::Expected | Field::New => true,
        }
    }

    fn find_argument(&mut self, verb: Option<Verb>) {
        let Some(verb) = verb.filter(|verb| verb.argument() != Argument::Ignored) else { return };
        if verb.argument() == Argument::Pair
            && self.fields.at(Field::Arg).is_none()
            && self.find(Field::Expected)
        {
            self.find(Field::New);
            return;
        }
        self.find(Field::Arg);
    }

    fn find_reply(&mut self, verb: Option<Verb>) {
        let answer = verb.map_or(Answer::Value, Verb::answer);
        if answer == Answer::Nothing {
            return;
        }
        self.find_where(Field::Ret, |line, other| {
            let json = line.json(other.at);
            let first = json.peek();
            let is_truth = matches!(first, Some(b't' | b'f' | b'n'));
            match answer {
                Answer::Truth | Answer::TruthOrNothing => {
                    let value = || json.clone().value().ok();
                    is_truth || value().is_some_and(|value| answers::truth(&value, &outcome).is_some())
                }
                Answer::Lock => true,
                Answer::NumberOrNothing => is_truth || matches!(first, Some(b'-' | b'0'..=b'9' | b'[')),
                // `"result":"timeout"` is no value that was read.
                _ => {
                    line.rank(other, Field::Outcome).is_none()
                        || first != Some(b'"')
                        || !matches!(line.said(other), Some(Said::OutcomeWord(_) | Said::Found(_)))
                }
            }
        });
    }

    /// What a field says of the outcome, if it says something.
    fn said(&self, other: &Other) -> Option<Said> {
        let path = self.dialect.names.name(other.name);
        let name = path.rsplit('.').next().unwrap_or(path);
        match said(name, self.json(other.at), |word| self.dialect.outcome(word)) {
            Said::Else => None,
            said => Some(said),
        }
    }

    fn find_outcome(&mut self, verb: Option<Verb>) -> Read<()> {
        if self.is_settled(Field::Outcome) {
            return Ok(());
        }
        let mut place: Option<usize> = None;
        let mut is_known = false;
        for index in 0..self.others.len() {
            let other = &self.others[index];
            if other.is_used || self.rank(other, Field::Outcome).is_none() {
                continue;
            }
            let (name, name_at) = (other.name, other.name_at);
            let Some(said) = self.said(other) else { continue };
            self.others[index].is_used = true;
            let told = match said {
                Said::OutcomeWord(told) => told,
                Said::Found(found) => {
                    self.dialect.known[name as usize].taken_for = Some(Field::Outcome);
                    self.fields.found = Some(found);
                    continue;
                }
                Said::Known => {
                    is_known = true;
                    continue;
                }
                Said::Nothing | Said::Else => continue,
            };
            self.dialect.known[name as usize].taken_for = Some(Field::Outcome);
            if let (Some(before), Some(place)) = (self.fields.told, place)
                && (before == OutcomeWord::Ok) != (told == OutcomeWord::Ok)
            {
                return Err(Fault::expected(name_at, "a single outcome")
                    .found(format!("{} and {}", self.shown(place), self.shown(name_at)))
                    .note("select the outcome field with `--names outcome=FIELD`"));
            }
            self.fields.told = self.fields.told.max(Some(told));
            place = Some(name_at);
        }
        // Go writes `"Ok":false` for a read, too, where only a compare-and-set sets it.
        if is_known
            && self.fields.told == Some(OutcomeWord::NotOk)
            && verb.is_some_and(|verb| verb.answer() != Answer::Truth)
        {
            self.fields.told = None;
        }
        Ok(())
    }

    /// Refuses a field that looks like a known one and says something else.
    fn refuse_contradictions(&mut self, verb: Option<Verb>) -> Read<()> {
        for index in 0..self.others.len() {
            let other = &self.others[index];
            let is_taken = Field::ALL.into_iter().any(|field| self.fields.at(field) == Some(other.at));
            if other.is_used || is_taken {
                continue;
            }
            let path = self.dialect.names.name(other.name);
            let spelled = simplified(path);
            let asks_nothing = verb.is_some_and(|verb| verb.argument() == Argument::Ignored);
            if self.is_repeated(other) || asks_nothing && self.is_what_was_asked(other) {
                continue;
            }
            let field = Field::ALL.into_iter().find(|&field| {
                let decides = match field {
                    Field::Key => true,
                    Field::Arg => verb.is_some_and(|verb| verb.argument() != Argument::Ignored),
                    Field::Ret => verb.is_some_and(|verb| verb.answer() != Answer::Nothing),
                    Field::Outcome => self.fields.at(Field::Outcome).is_none(),
                    Field::F => self.fields.at(Field::F).is_none() && self.fields.at(Field::Call).is_some(),
                    _ => false,
                };
                let is_clear = self.rank(other, field).is_some_and(|rank| !rank.is_vague);
                (decides && is_clear || spelled == field.name()) && !self.is_settled(field)
            });
            let Some(field) = field else {
                self.dialect.known[other.name as usize].was_ignored = true;
                continue;
            };
            if field == Field::F && self.fields.at(field).is_none() {
                return Err(Verb::unknown(other.at));
            }
            let (name, known) = (quoted(path), field.name());
            return Err(if self.fields.at(field).is_some() {
                Fault::expected(other.name_at, format!("a single field for the {}", field.meaning()))
                    .found(format!("a second one, {name}"))
                    .note(format!(
                        "if {name} means something else, pass `--names {known}={known}` to ignore it"
                    ))
            } else {
                Fault::expected(other.at, format!("a valid {} in {name}", field.meaning()))
                    .note(format!("if {name} means something else, pass `--names {known}=` to ignore it"))
            });
        }
        Ok(())
    }

    /// True if a value says nothing, or the same as a field that was understood. Go writes all fields of a structure, and
    /// `""` or 0 where it has no value.
    fn is_repeated(&self, other: &Other) -> bool {
        let Ok(value) = self.json(other.at).value() else { return false };
        let same = |field| {
            self.fields.at(field).is_some_and(|at| self.json(at).value().is_ok_and(|other| other == value))
        };
        let is_empty = value == Value::Null || self.fields.is_go && (value == 0.into() || value == "".into());
        is_empty || Field::ALL.into_iter().any(|field| self.rank(other, field).is_some() && same(field))
    }

    /// True if this is a value of the line where the answer stands in an object of its own: `"value":"","output":{"value":"a"}`.
    fn is_what_was_asked(&self, other: &Other) -> bool {
        let answer = self.fields.at(Field::Ret);
        let answers = |one: &Other| Some(one.at) == answer && self.scope(one) == Scope::Output;
        self.scope(other) == Scope::Line
            && self.rank(other, Field::Ret).is_some()
            && self.rank(other, Field::Key).is_none()
            && self.others.iter().any(answers)
    }

    /// A field as it stands in the line: `"ok":true`.
    fn shown(&self, name_at: usize) -> String {
        let mut json = self.json(name_at);
        let _ = json.string("a name").and_then(|_| {
            json.skip_space();
            json.at += 1;
            json.skip_space();
            json.skip()
        });
        quoted(json.since(name_at))
    }
}
