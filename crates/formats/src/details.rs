//! The conditions and results that a file records in addition to an operation's standard fields.
//!
//! ```text
//! "headers":{"If-None-Match":"*"}     a condition
//! "output":{"applied":false}          a result
//! "latency_ms":3                      metadata
//! ```
//!
//! Every reader passes its remaining fields to [`Details`], so that all formats follow one rule: a condition or
//! a result is checked, or the user has ignored it, or it is an error that names the field. [`Role`] classifies
//! a field by its name, `screen` handles what one operation can decide, and [`updates`](super::updates) handles
//! what depends on the entire history. If the name is unfamiliar, [`Survey`] classifies the field by its values.

mod marks;
mod resemblance;
mod role;
mod screen;
mod survey;

use anachron_syntax::edn::map_entries;
use anachron_syntax::error::{RawError, quoted};
pub(super) use anachron_syntax::literals::{boolean, is_zero_value};
use anachron_vocabulary::Value;
pub(super) use role::{
    Flag, ROLES, Role, Side, is_error_detail, is_failure_word, is_typical_of_metadata, is_unfamiliar, words,
};
pub(super) use screen::apply_status;
use survey::Unfamiliar;
pub(super) use survey::{MAX_NAMES, MAX_WRITTEN, Survey};

use super::aliases::{http_outcome, parse_outcome_word};
use super::conditions::Condition;
use super::error_words::{suggests_absence, suggests_trouble};
use super::ignored::Usage;
use super::json_fields::ReportedOutcome;
use super::keys::key_name;
use super::naming::{Naming, advise, names_option, quote_path};
use super::verb::Verb;

/// The status with which gRPC reports a missing key.
const GRPC_NOT_FOUND: i64 = 5;

/// A field that holds a condition or a result.
#[derive(Clone, Debug)]
pub(super) struct Detail {
    /// The dotted path of the field.
    pub(super) path: String,
    pub(super) role: Role,
    pub(super) side: Side,
    pub(super) value: Value,
    /// The offset of the field, or of the object that contains it.
    pub(super) at: usize,
}

impl Detail {
    /// Returns the error for a result that cannot be checked.
    #[cold]
    pub(super) fn unchecked(&self, verb: Verb) -> RawError {
        let path = &self.path;
        let previous = |target| advise("is the value that the key had before", target, path);
        let mut advice = match (self.role, verb) {
            (Role::Result, Verb::Write | Verb::Delete) if matches!(self.value, Value::Integer(200..=599)) => {
                vec![advise("is an HTTP status", "status", path), previous("previous")]
            }
            (Role::Result, Verb::Write | Verb::Delete) => vec![previous("previous")],
            (Role::Result | Role::Size | Role::Other, _) if verb.adds_elements() => {
                vec![advise("is the length after the operation", "length", path)]
            }
            (Role::Result | Role::Size | Role::Previous | Role::Other, _)
                if verb.sign().is_some() || verb.is_lookup() =>
            {
                let rule = names_option(&format!("{verb}.ret={} or null", quote_path(path)));
                vec![format!("if it is the operation's result, pass {rule}")]
            }
            (Role::Other, Verb::CompareAndSet | Verb::WriteIfVersion | Verb::PutIfAbsent)
                if as_bool(&self.value).is_some() =>
            {
                vec![advise("says whether the value was written", "applied", path)]
            }
            (_, Verb::CompareAndSet) => vec![previous("cas.previous")],
            _ => Vec::new(),
        };
        if self.role == Role::Other && self.side == Side::Line {
            let rule = names_option(&format!("ret={} or null", quote_path(path)));
            advice.push(format!("if it holds the results of all operations, pass {rule}"));
            if self.value == Value::Integer(0) && !verb.is_lookup() {
                let lookup = if verb == Verb::Enqueue { Verb::Dequeue } else { Verb::Read };
                advice.push(advise(
                    &format!("holds the results of `{lookup}`"),
                    &format!("{lookup}.ret"),
                    path,
                ));
            }
        }
        let is_code = role::names_status(path) && matches!(self.value, Value::Integer(_));
        if is_code || word(&self.value).and_then(parse_outcome_word) > Some(ReportedOutcome::Ok) {
            let rule = names_option(&format!("unknown if {} is {}", quote_path(path), self.value));
            advice.push(format!("if {} marks an unknown outcome, pass {rule}", self.value));
        }
        if verb == Verb::Write && self.value == Value::Integer(0) && self.role != Role::Other {
            let rule = names_option(&format!("write.fail if {} is 0", quote_path(path)));
            advice.push(format!("if 0 means that nothing was written, pass {rule}"));
        }
        advice.push(advise("depends on neither the stored data nor the outcome", "ignore", path));
        RawError::expected(self.at, format!("a result of `{verb}` that can be checked"))
            .found(format!("{} in the field {}", quoted(&self.value.to_string()), quoted(path)))
            .note(advice.join("; "))
    }
}

/// The additional conditions and results of one line or event.
#[derive(Clone, Debug, Default)]
pub(super) struct Details {
    pub(super) fields: Vec<Detail>,
    /// The result of an update, if it may be a bare acknowledgement. For example, `null` is also the previous
    /// value of an absent key.
    pub(super) ack: Option<Value>,
    pub(super) unfamiliar: Vec<Unfamiliar>,
    /// What became of each field that has a role.
    pub(super) usage: Vec<(String, Usage)>,
}

impl Details {
    /// Adds a field if it is a condition or a result, or else the conditions and results nested in it.
    pub(super) fn add(&mut self, path: &str, side: Side, value: Value, at: usize, naming: &Naming) {
        if naming.ignores(path) || naming.is_standard_field(path) {
            return;
        }
        match Role::classify(path, side, naming) {
            Some(role) if !(role == Role::Other && is_map(&value)) => {
                self.push_on(side, path, role, value, at);
            }
            _ => {
                self.add_nested(path, side.inside(path), &value, at, naming);
                if self.unfamiliar.len() < MAX_NAMES && !is_map(&value) && path.len() <= role::MAX_PATH_BYTES
                {
                    self.add_unfamiliar(path, value, at, !role::is_unfamiliar(path, side));
                }
            }
        }
    }

    /// Adds a field for the [`Survey`].
    pub(super) fn add_unfamiliar(&mut self, path: &str, value: Value, at: usize, is_typical: bool) {
        self.unfamiliar.push(Unfamiliar { path: path.to_owned(), value, at, is_typical });
    }

    pub(super) fn is_empty(&self) -> bool {
        self.fields.is_empty() && self.unfamiliar.is_empty()
    }

    fn add_nested(&mut self, path: &str, side: Side, value: &Value, at: usize, naming: &Naming) {
        if let Some(members) = map_entries(value) {
            for (name, value) in members {
                let path = format!("{path}.{}", key_name(&name).trim_start_matches(':'));
                self.add(&path, side, value, at, naming);
            }
        } else if let Value::List(items) = value {
            for item in items.iter() {
                self.add_nested(path, side, item, at, naming);
            }
        } else if let Some(text) = word(value).filter(|_| role::holds_options(path)) {
            // The value itself may name a condition, as in `"flags":["NX"]` or `"If-Match: e1"`.
            for option in text.split([' ', ':', '=', ',', '|', '#', '{', '}', '?', '&']) {
                let role = match Role::classify(option, Side::Metadata, naming) {
                    Some(role @ (Role::IfAbsent | Role::IfPresent)) if option == text => role,
                    Some(role) if role.is_condition() => Role::Unsupported(Condition::Other),
                    _ if ["create", "prevExist", "prevValue", "prevIndex", "cas"].contains(&option)
                        && (option != "cas" || option != text) =>
                    {
                        Role::Unsupported(Condition::Other)
                    }
                    _ => continue,
                };
                self.push_on(side, path, role, boolean(true), at);
            }
        }
    }

    /// Adds a result whose role the reader has determined.
    pub(super) fn push(&mut self, path: &str, role: Role, value: Value, at: usize) {
        self.push_on(Side::Completion, path, role, value, at);
    }

    /// Like [`Self::push`], for a field in any part of the record.
    pub(super) fn push_on(&mut self, side: Side, path: &str, role: Role, value: Value, at: usize) {
        self.fields.push(Detail { path: path.to_owned(), role, side, value, at });
    }

    /// Adds the standard result of an update.
    pub(super) fn add_result(&mut self, path: &str, value: Value, at: usize, naming: &Naming) {
        if !naming.ignores(path) {
            self.push(path, naming.role(path).unwrap_or(Role::Result), value, at);
        }
    }

    /// Returns whether a field is declared to hold the value from before or after the operation.
    pub(super) fn has_stored_value(&self, naming: &Naming) -> bool {
        self.fields.iter().any(|detail| naming.role(&detail.path).is_some_and(Role::is_stored_value))
    }

    /// Returns whether a field such as `Output.Code` or `error_msg` has an error that a success cannot have.
    pub(super) fn reports_error(&self) -> bool {
        let has_code = self.fields.iter().any(|Detail { path, value, .. }| {
            matches!(value, Value::Integer(code) if ![0, GRPC_NOT_FOUND].contains(code) && http_outcome(&code.to_string()).is_none())
                && is_error_detail(path, true)
        });
        let messages = self.unfamiliar.iter().filter(|field| is_error_detail(&field.path, false));
        let mut texts = messages.filter_map(|field| word(&field.value));
        has_code
            || texts.any(|text| (suggests_trouble(text) || is_failure_word(text)) && !suggests_absence(text))
    }

    /// Returns whether a field says that the operation's condition did not hold.
    pub(super) fn is_mismatch(&self) -> bool {
        self.fields.iter().any(|detail| detail.role == Role::Status && detail.value == Value::Integer(412))
    }

    /// Returns whether a field says that `verb`, which returns a boolean, returned `true` or `false`.
    pub(super) fn answer(&self, verb: Verb) -> Option<bool> {
        let answers = |detail: &&Detail| matches!(detail.role, Role::Flag(flag) if flag.answers(verb));
        self.fields.iter().filter(answers).find_map(|detail| as_bool(&detail.value))
    }
}

/// Returns whether a field's name says that it is or may contain a condition or a result.
pub(super) fn is_relevant(path: &str, side: Side, naming: &Naming) -> bool {
    role::holds_options(path) || Role::classify(path, side, naming).is_some()
}

fn is_map(value: &Value) -> bool {
    matches!(value, Value::Literal(text) if text.starts_with('{'))
}

/// Returns the text of a string or keyword.
pub(super) fn word(value: &Value) -> Option<&str> {
    let (Value::Text(text) | Value::Literal(text)) = value else { return None };
    Some(text.trim_start_matches(':'))
}

/// Parses a boolean, which a table or a count may spell as a string or as 1 and 0.
pub(super) fn as_bool(value: &Value) -> Option<bool> {
    match (value, word(value)) {
        (Value::Integer(1), _) | (_, Some("1" | "true" | "True" | "TRUE" | "yes")) => Some(true),
        (Value::Integer(0), _) | (_, Some("0" | "false" | "False" | "FALSE" | "no")) => Some(false),
        _ => None,
    }
}
