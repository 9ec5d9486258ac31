//! Says which kind of condition or result one value of an unfamiliar field could be.
//!
//! A field that is not recognized by its name is ignored, unless its values behave like one of these. It is then an error until a
//! mapping declares or ignores it.
//!
//! - Values that other operations wrote, or a string that ends with what was appended, may be the previous, required or new
//!   value.
//! - A boolean that is set only on updates, or is the same on all reads that found a value, may be a condition or say whether the
//!   operation applied.
//! - 0 or 1 on deletes, or an integer on increments, insertions or `acquire` but not on reads, may be a count, a length or a
//!   fencing token.
//! - A word or command such as `CREATE_ONLY` or `SET k v NX` may be a condition.
//! - An HTTP error, an `errno` or a word such as `DeadlineExceeded` on a successful operation may be the outcome.
//!
//! A field has one role in a file, and a zero value counts as absent. A field that is named like metadata, such as `seq` or
//! `node`, needs stronger evidence before it is an error. Only the first 1,024 field names are classified, and a stream's fields
//! are classified every 1,024 lines and at its end.

use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::role::{
    names_error, names_index, names_number, names_status, names_test_part, names_unchecked_data,
    names_value_size, states_condition,
};
use super::{is_zero_value, word};
use crate::aliases::parse_outcome_word;
use crate::disambiguate::is_acquire;
use crate::json_fields::ReportedOutcome;
use crate::naming::{advise, names_option, quote_path};
use crate::verb::Verb;

/// Larger integers are timestamps or IDs rather than counts.
const MAX_COUNT: u64 = 100_000_000;

/// What a field's name suggests.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Suggestion {
    #[default]
    Nothing,
    Error,
    Data,
    /// The number of a line, or the position of an added element.
    Index,
    /// The size of the argument, or of the value after an append.
    ValueSize,
    /// The number of a request, or one that it returned.
    Number,
    Status,
    /// A part of the test, such as its phase.
    TestPart,
}

impl Suggestion {
    pub(super) fn from_path(path: &str) -> Self {
        match path {
            _ if names_error(path) => Self::Error,
            _ if names_unchecked_data(path) => Self::Data,
            _ if names_index(path) => Self::Index,
            _ if names_value_size(path) => Self::ValueSize,
            _ if names_number(path) => Self::Number,
            _ if names_status(path) => Self::Status,
            _ if names_test_part(path) => Self::TestPart,
            _ => Self::Nothing,
        }
    }

    pub(super) fn may_be_result_of(self, verb: Verb) -> bool {
        match self {
            Self::Index => verb.adds_elements(),
            Self::ValueSize => matches!(verb, Verb::Append | Verb::AppendAll),
            Self::Nothing | Self::Error | Self::Data | Self::Number | Self::Status | Self::TestPart => true,
        }
    }
}

/// What a value resembles.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Resemblance {
    /// The name suggests stored data, but not its meaning.
    Data,
    Error,
    Status,
    /// A word such as `DeadlineExceeded`, on an operation that counts as successful.
    Failure,
    /// Any other word than `OK`, on such an operation.
    Word,
    Condition,
    Flag,
    /// 0 or 1, for whether the update found or changed anything.
    Affected,
    /// A counter's value, a length, a position or a fencing token.
    Count,
    /// A string that ends with what was appended.
    Concatenation,
    StoredText,
    StoredInteger,
}

/// A field's value on one operation.
pub(super) struct Occurrence<'a> {
    pub(super) key: &'a str,
    pub(super) verb: Verb,
    pub(super) operation: &'a Operation,
    pub(super) arguments: &'a [Value],
    pub(super) outcome: &'a Outcome,
    pub(super) value: Value,
    pub(super) at: usize,
}

impl Occurrence<'_> {
    pub(super) fn flag(&self) -> Option<bool> {
        match word(&self.value)? {
            "true" | "True" | "TRUE" => Some(true),
            "false" | "False" | "FALSE" => Some(false),
            _ => None,
        }
    }

    /// Returns whether the operation is recorded as having taken effect or found a value.
    pub(super) fn succeeded(&self) -> bool {
        matches!(self.outcome, Outcome::Ok(reply) if !matches!(reply, Reply::Answer(false) | Reply::Value(Value::Null)))
    }

    pub(super) fn repeats_result(&self) -> bool {
        match self.outcome {
            Outcome::Ok(Reply::Value(result)) => *result == self.value,
            Outcome::Ok(Reply::Answer(answer)) => self.flag() == Some(*answer),
            _ => false,
        }
    }

    /// Returns what the value resembles because of the field's name.
    pub(super) fn resemblance_by_name(&self, suggestion: Suggestion) -> Option<Resemblance> {
        if self.operation.is_read() || self.repeats_result() {
            return None;
        }
        let is_ok = || word(&self.value).and_then(parse_outcome_word) == Some(ReportedOutcome::Ok);
        // A write affects one row, unless it leaves the field unset.
        let is_one_row = self.verb == Verb::Write && matches!(self.value, Value::Integer(0 | 1));
        match suggestion {
            Suggestion::Error if self.succeeded() && !is_ok() && !is_zero_value(&self.value) => {
                Some(Resemblance::Error)
            }
            Suggestion::Data if !is_ok() && !is_one_row => Some(Resemblance::Data),
            _ => None,
        }
    }

    /// Returns what the value resembles, given that the operation is an update.
    pub(super) fn resemblance(&self) -> Option<Resemblance> {
        let (verb, arguments) = (self.verb, self.arguments);
        match (&self.value, word(&self.value)) {
            _ if self.repeats_result() => None,
            _ if self.flag().is_some() => Some(Resemblance::Flag),
            // A count that equals the argument is exactly what a lost update produces.
            (Value::Integer(number), _) if self.may_count(*number) => Some(Resemblance::Count),
            (Value::Integer(0 | 1), _) if may_have_no_effect(verb) => Some(Resemblance::Affected),
            _ if arguments.contains(&self.value) || self.value == Value::Integer(0) => None,
            (Value::Integer(_), _) => Some(Resemblance::StoredInteger),
            (_, Some(text)) if verb.takes_conditions() && states_condition(text) => {
                Some(Resemblance::Condition)
            }
            (_, Some(text)) if self.is_concatenation(text) => Some(Resemblance::Concatenation),
            (_, Some(_)) => Some(Resemblance::StoredText),
            _ => None,
        }
    }

    fn is_concatenation(&self, text: &str) -> bool {
        let Operation::Append(Value::Text(suffix)) = self.operation else { return false };
        // A description such as `append k x` also ends with the argument.
        text.strip_suffix(&**suffix)
            .is_some_and(|rest| !suffix.is_empty() && !rest.ends_with([' ', '=', '-']))
    }

    /// Returns whether the update could have returned `number` as a count, a position or a fencing token.
    fn may_count(&self, number: i64) -> bool {
        (self.verb.sign().is_some() || self.verb.adds_elements() || is_acquire(self.operation))
            && number.unsigned_abs() < MAX_COUNT
    }
}

/// Returns whether an update commonly reports whether it changed anything.
fn may_have_no_effect(verb: Verb) -> bool {
    matches!(verb, Verb::Delete | Verb::CompareAndSet | Verb::PutIfAbsent | Verb::Add | Verb::Remove)
}

/// Returns how to have the field checked. `flags_beside_values` is whether it has been `false` and `true` next to a
/// value that was observed.
pub(super) fn advice(kind: Resemblance, verb: Verb, path: &str, flags_beside_values: [bool; 2]) -> String {
    let option = |meaning: &str, role: &str| advise(meaning, role, path);
    let failure = format!(
        "if it means that the operation may have failed, pass {}",
        names_option(&format!("unknown if {}", quote_path(path)))
    );
    let success = option("says whether the operation completed", "outcome");
    // An operation that observed a value has completed.
    let completion = match flags_beside_values {
        [_, true] => success,
        [true, false] => failure.clone(),
        [false, false] => format!("{success}; {failure}"),
    };
    match kind {
        Resemblance::Error => failure,
        Resemblance::Status => option("is an HTTP status", "status"),
        Resemblance::Failure | Resemblance::Word => option("is the outcome", "outcome"),
        Resemblance::Count if verb.sign().is_some() => {
            option("is the count after the operation", &format!("{verb}.ret"))
        }
        Resemblance::Count if verb == Verb::Acquire => option("is the fencing token", "acquire.ret"),
        Resemblance::Concatenation => option("is the value after the operation", "current"),
        Resemblance::Condition => "record a conditional write as a `cas` or a `put-if-absent`".to_owned(),
        Resemblance::Flag if verb == Verb::Write => [
            option("says that the key must be absent", "if-absent"),
            option("says whether the key existed", "existed"),
            option("says whether the value was written", "applied"),
            completion,
        ]
        .join("; "),
        Resemblance::Flag | Resemblance::Affected | Resemblance::Data if verb == Verb::Delete => {
            option("says whether the key existed", "existed")
        }
        Resemblance::Count | Resemblance::Data if verb.adds_elements() => {
            option("is the length after the operation", "length")
        }
        Resemblance::Flag if matches!(verb, Verb::CompareAndSet | Verb::PutIfAbsent | Verb::Transaction) => {
            option("says whether the operation took effect", "applied")
        }
        Resemblance::Data | Resemblance::StoredText | Resemblance::StoredInteger
            if verb.takes_conditions() =>
        {
            [
                option("is the value that the key had before", "previous"),
                option("is the value that the key must have", "if-value"),
            ]
            .join("; ")
        }
        Resemblance::Flag => completion,
        _ => option("is the operation's result", &format!("{verb}.ret")),
    }
}
