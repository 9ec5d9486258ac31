//! Understands the fields of an operation under other names.
//!
//! ```json
//! {"clientId":0,"op":"write","object":"x","value":1,"start":120,"end":180,"status":"ok"}
//! ```
//!
//! A field with another name is taken for a known one that is missing, if its value fits. Where it would say something
//! else than the known field does, or where it looks like one that decides the verdict (the key, the argument, the reply,
//! the outcome) and can't be read as one, the line is refused by name. Anything else is not read, and [`Dialect::notes`]
//! lists it. So a field is understood, refused or told of, never half understood.
//!
//! `Input` and `Output` may hold what is asked and answered, as Go writes Porcupine's operations:
//! `{"ClientId":0,"Input":{"Op":"put","Key":"a","Value":"1"},"Call":10,"Output":{"Value":""},"Return":20}`.
//!
//! What the user says in a [`Naming`] comes first, and settles what its fields are.
//!
//! Cost: a name is thought about once a file; a line with only known names costs nothing.

use anachron_vocabulary::Value;

use super::answers;
use super::clock::{Clock, is_time};
use super::conditions::Condition;
use super::error::{Fault, Read, quoted};
use super::json::Json;
use super::json_fields::{Field, Fields, OutcomeWord, find, members};
use super::json_steps::StepReader;
use super::lookalikes::{Rank, Ranks, Said, outcome, ranks, said, simplified};
use super::naming::{IF_VERSION, Naming};
use super::note::{Note, Unjudged};
use super::verb::{Answer, Argument, Verb};
use crate::Names;

/// The field that names the server that answered.
const NODE: &str = "node";

/// Where a field stands: in the line itself, or in what was asked or answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Scope {
    Line,
    Input,
    Output,
}

impl Scope {
    /// The object that a field of this name opens.
    fn opened_by(name: &str) -> Option<Self> {
        Some(match &*simplified(name) {
            "input" | "request" | "req" | "args" | "arguments" | "params" => Self::Input,
            "output" | "response" | "resp" | "result" | "reply" => Self::Output,
            _ => return None,
        })
    }

    /// True if this field may stand here.
    fn has(self, field: Field) -> bool {
        match self {
            Self::Line => true,
            Self::Input => {
                !matches!(field, Field::Client | Field::Ret | Field::Outcome | Field::Call | Field::Return)
            }
            Self::Output => matches!(field, Field::Ret | Field::Outcome),
        }
    }
}

/// What is known of a name.
#[derive(Debug)]
struct Known {
    /// Where it was met first.
    scope: Scope,
    /// How well it fits each field; nothing if it looks like none.
    ranks: Option<Ranks>,
    opens: Option<Scope>,
    /// Whose version it is, if it is one.
    version: Option<Version>,
    /// How it may change the meaning of a write.
    condition: Option<Condition>,
    /// What it was taken for, for the notes.
    taken_for: Option<Field>,
    was_ignored: bool,
}

/// What a field tells that holds the version of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Version {
    /// The one that a put wants to replace.
    Asked,
    /// The one that a read found.
    Answered,
}

impl Version {
    fn of(scope: Scope, name: &str) -> Option<Self> {
        match (&*simplified(name), scope) {
            ("expectedversion" | "ifversion" | "ifmatch" | "oldversion", Scope::Line | Scope::Input) => {
                Some(Self::Asked)
            }
            ("version" | "ver", Scope::Input) => Some(Self::Asked),
            ("version" | "ver", Scope::Line | Scope::Output) => Some(Self::Answered),
            _ => None,
        }
    }
}

/// A field of a line that has no known name, but looks like one.
pub(super) struct Other {
    /// The number of its name.
    name: u32,
    name_at: usize,
    at: usize,
    is_used: bool,
}

/// Whether operations have call and return times.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Timing {
    /// Every operation must have them, because an earlier one did or because the input is a stream.
    #[default]
    Required,
    /// The first operation decides.
    Undetermined,
    Clockless,
}

/// What a file calls the fields of its operations.
#[derive(Default, Debug)]
pub(super) struct Dialect {
    naming: Naming,
    /// Names that are not the known ones; those within `Input` as `Input.Key`.
    names: Names,
    known: Vec<Known>,
    /// How times are written.
    pub(super) clock: Clock,
    pub(super) timing: Timing,
    pub(super) step_reader: StepReader,
    /// Whether transactions have their results in their steps instead of in `ret`, once one has been read.
    pub(super) has_inline_results: Option<bool>,
    /// True once an object of its own said what was asked, as in Porcupine's operations.
    pub(super) has_go: bool,
    /// True once a line said so.
    pub(super) is_in_nanoseconds: bool,
    /// Whether operations name their clients, once there was one.
    pub(super) has_clients: Option<bool>,
    /// How many lines tell of no operation.
    pub(super) remarks: usize,
    /// True once a put named the version that it wants to replace.
    pub(super) has_versions: bool,
    /// Where the server stands that answered, if the line tells it.
    pub(super) node: Option<usize>,
    /// Answers that say nothing to any model.
    pub(super) unjudged: Unjudged,
}

impl Dialect {
    pub(super) fn new(naming: Naming) -> Self {
        Self { naming, ..Self::default() }
    }

    pub(super) fn naming(&self) -> &Naming {
        &self.naming
    }

    /// True if the user named something.
    pub(super) fn has_naming(&self) -> bool {
        !self.naming.is_empty()
    }

    /// Takes notice of a field without a known name. Returns it if it may be one of the known fields.
    #[inline]
    pub(super) fn meet(&mut self, name: &str, name_at: usize, at: usize) -> Option<Other> {
        if name == NODE {
            self.node = Some(at);
        }
        self.meet_in(Scope::Line, name, name, name_at, at)
    }

    fn meet_in(&mut self, scope: Scope, path: &str, name: &str, name_at: usize, at: usize) -> Option<Other> {
        let number = self.names.number(path);
        if number as usize == self.known.len() {
            let ranks = ranks(name).and_then(|mut ranks| {
                for field in Field::ALL {
                    ranks[field as usize] = ranks[field as usize].filter(|_| scope.has(field));
                }
                ranks.iter().any(Option::is_some).then_some(ranks)
            });
            let opens = if scope == Scope::Line { Scope::opened_by(name) } else { None };
            let is_ignored = self.naming.ignores(path);
            let version = Version::of(scope, name).filter(|_| !is_ignored);
            let condition = Condition::named(name).filter(|_| scope != Scope::Output && !is_ignored);
            self.known.push(Known {
                scope,
                ranks,
                opens,
                version,
                condition,
                taken_for: None,
                was_ignored: false,
            });
        }
        let known = &mut self.known[number as usize];
        if known.version.is_some() || known.condition.is_some() && known.ranks.is_none() {
            known.was_ignored = true;
        } else if known.ranks.is_none() && known.opens.is_none() {
            known.was_ignored = true;
            return None;
        }
        Some(Other { name: number, name_at, at, is_used: false })
    }

    /// How many names were met.
    #[inline]
    pub(super) fn names(&self) -> usize {
        self.known.len()
    }

    /// Says nothing of names that were met since there were so many: they tell of a fault.
    #[cold]
    pub(super) fn forget_from(&mut self, names: usize) {
        self.known[names..].iter_mut().for_each(|known| known.was_ignored = false);
    }

    /// What the user has to know of the names.
    pub(super) fn notes(&self) -> Vec<Note> {
        let named = |wanted: fn(&Known) -> bool| {
            self.names.iter().zip(&self.known).filter(move |(_, known)| wanted(known))
        };
        let understood: Vec<_> = named(|known| known.taken_for.is_some())
            .filter_map(|(name, known)| Some((name.to_owned(), known.taken_for?.name())))
            .collect();
        let ignored: Vec<_> = named(|known| known.was_ignored && known.taken_for.is_none())
            .filter(|(name, known)| {
                // `node`, the server that answered, is for people.
                *name != NODE
                    && !self.naming.leads_through(name)
                    && !(self.has_versions && known.version.is_some())
            })
            .map(|(name, _)| name.to_owned())
            .collect();
        let mut notes: Vec<Note> = Vec::new();
        notes.extend((!understood.is_empty()).then_some(Note::Understood(understood)));
        notes.extend((!ignored.is_empty()).then_some(Note::NotRead(ignored)));
        notes.extend((self.has_clients == Some(false)).then_some(Note::NoClients));
        notes.extend((self.remarks > 0).then_some(Note::Remarks(self.remarks)));
        notes.extend(self.unjudged.notes());
        notes
    }

    /// The verb whose name stands here.
    pub(super) fn verb(&self, mut json: Json<'_>) -> Read<Option<Verb>> {
        let start = json.at;
        let name = match json.peek() {
            // A number or a truth value is a name only if the user says so: `read=0`.
            Some(b'-' | b'0'..=b'9' | b't' | b'f') if self.has_naming() => {
                json.skip()?;
                json.since(start).into()
            }
            _ => json.string("the name of an operation in quotes")?,
        };
        Ok(Verb::spelled(self.naming.word(&name)))
    }

    /// What a word says of an operation's end.
    pub(super) fn outcome(&self, name: &str) -> Option<OutcomeWord> {
        outcome(self.naming.word(name))
    }

    /// Finds the fields that are missing among the others, and refuses what is ambiguous. `start` is where the object
    /// starts.
    #[cold]
    #[inline(never)]
    pub(super) fn resolve(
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
                return Err(Fault::expected(name_at, "one outcome")
                    .found(format!("{} and {}", self.shown(place), self.shown(name_at)))
                    .note("say which counts: --names outcome=NAME"));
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
                return Err(Fault::expected(other.at, Verb::expectation())
                    .note("say what its own names mean: --names read=NAME,write=NAME"));
            }
            let (name, known) = (quoted(path), field.name());
            return Err(if self.fields.at(field).is_some() {
                Fault::expected(other.name_at, format!("one {}", field.meaning()))
                    .found(format!("{name} as well"))
                    .note(format!("if it is something else, say so: --names {known}={known}"))
            } else {
                Fault::expected(other.at, format!("the {} in {name}", field.meaning()))
                    .note(format!("if {name} is something else, say so: --names {known}="))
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
