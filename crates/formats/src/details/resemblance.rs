//! Says which kind of condition or result one value of an unfamiliar field could be.
//!
//! A field that is not recognized by its name is ignored, unless only updates set it and its values behave like one of these. It is
//! then an error until a mapping declares or ignores it.
//!
//! - Values that other operations wrote, or a string that ends with what was appended, may be the previous, required or new value.
//! - A boolean may be a condition, or say whether the operation applied.
//! - 0 or 1 on deletes, or an integer on increments, insertions or `acquire`, may be a count, a length or a fencing token.
//! - A word or command such as `CREATE_ONLY` or `SET k v NX` may be a condition.
//!
//! A field has one role in a file, and a zero value counts as absent. A field that is named like metadata, such as `node`, is
//! metadata. Only the first 1,024 field names are classified, and a stream's fields are classified every 1,024 lines and at its end.

use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::role::states_condition;
use super::{as_bool, word};
use crate::disambiguate::is_acquire;
use crate::naming::{advise, names_option, quote_path};
use crate::verb::Verb;

/// Larger integers are timestamps or IDs rather than counts.
const MAX_COUNT: u64 = 100_000_000;

/// What a value resembles.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Resemblance {
    /// The name suggests stored data, but not its meaning.
    Data,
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
    pub(super) verb: Verb,
    pub(super) operation: &'a Operation,
    pub(super) arguments: &'a [Value],
    pub(super) outcome: &'a Outcome,
    pub(super) value: Value,
    pub(super) at: usize,
}

impl Occurrence<'_> {
    pub(super) fn flag(&self) -> Option<bool> {
        word(&self.value).filter(|text| text.len() > 3).and(as_bool(&self.value))
    }

    /// Returns what the value resembles, given that the operation is an update. A field that `names_data` needs no other sign.
    pub(super) fn resemblance(&self, names_data: bool) -> Option<Resemblance> {
        let Self { verb, operation, arguments, outcome, ref value, .. } = *self;
        let counts = verb.sign().is_some() || verb.adds_elements() || is_acquire(operation);
        let may_have_no_effect =
            matches!(verb, Verb::Delete | Verb::CompareAndSet | Verb::PutIfAbsent | Verb::Add | Verb::Remove);
        Some(match (value, word(value), outcome) {
            (.., Outcome::Ok(Reply::Value(result))) if result == value => return None,
            (.., Outcome::Ok(Reply::Answer(answer))) if self.flag() == Some(*answer) => return None,
            // A write affects one row, unless it leaves the field unset.
            (Value::Integer(0 | 1), ..) if names_data && verb == Verb::Write => return None,
            _ if names_data => Resemblance::Data,
            _ if self.flag().is_some() => Resemblance::Flag,
            // A count that equals the argument is exactly what a lost update produces.
            (
                Value::Integer(number),
                _,
                Outcome::Ok(Reply::Done | Reply::Answer(true) | Reply::Value(Value::Integer(0))),
            ) if counts && number.unsigned_abs() < MAX_COUNT => Resemblance::Count,
            (Value::Integer(0 | 1), ..) if may_have_no_effect => Resemblance::Affected,
            _ if arguments.contains(value) || *value == Value::Integer(0) => return None,
            (Value::Integer(_), ..) => Resemblance::StoredInteger,
            (_, Some(text), _) if verb.takes_conditions() && states_condition(text) => Resemblance::Condition,
            (_, Some(text), _) if self.is_concatenation(text) => Resemblance::Concatenation,
            (_, Some(_), _) => Resemblance::StoredText,
            _ => return None,
        })
    }

    fn is_concatenation(&self, text: &str) -> bool {
        let Operation::Append(Value::Text(suffix)) = self.operation else { return false };
        // A description such as `append k x` also ends with the argument.
        text.strip_suffix(&**suffix)
            .is_some_and(|rest| !suffix.is_empty() && !rest.ends_with([' ', '=', '-']))
    }
}

/// Returns how to have the field at `path` checked.
pub(super) fn advice(kind: Resemblance, verb: Verb, path: &str) -> String {
    use Resemblance::{Affected, Concatenation, Condition, Count, Data, Flag, StoredInteger, StoredText};
    const EXISTED: (&str, &str) = ("says whether the key existed", "existed");
    const APPLIED: (&str, &str) = ("says whether the operation took effect", "applied");

    let result = format!("{verb}.ret");
    let roles: &[(&str, &str)] = match kind {
        Condition => return "record a conditional write as a `cas` or a `put-if-absent`".to_owned(),
        Concatenation => &[("is the value after the operation", "current")],
        Flag if verb == Verb::Write => &[("says that the key must be absent", "if-absent"), EXISTED, APPLIED],
        Flag | Affected | Data if verb == Verb::Delete => &[EXISTED],
        Flag if matches!(verb, Verb::CompareAndSet | Verb::PutIfAbsent | Verb::Transaction) => &[APPLIED],
        Flag => &[],
        Count | Data if verb.adds_elements() => &[("is the length after the operation", "length")],
        Data | StoredText | StoredInteger if verb.takes_conditions() => &[
            ("is the value that the key had before", "previous"),
            ("is the value that the key must have", "if-value"),
        ],
        _ => &[("is the operation's result", &result)],
    };
    let mut advice: Vec<String> = roles.iter().map(|(meaning, role)| advise(meaning, role, path)).collect();
    if kind == Flag {
        let unknown = names_option(&format!("unknown if {}", quote_path(path)));
        advice.push(format!("if it means that the operation may have failed, pass {unknown}"));
        advice.push(advise("says whether the operation completed", "outcome", path));
    }
    advice.join("; ")
}
