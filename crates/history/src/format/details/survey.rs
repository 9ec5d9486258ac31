//! Recognizes conditions and results whose names are unfamiliar, by the values that they hold.
//!
//! ```text
//! put b, "clobbered":"a"     another operation stored "a", so this may be the previous value
//! delete, "n":1              only deletes have it, so it may be a count
//! put b, "lane":7            reads have it too, so it is metadata
//! ```
//!
//! Metadata accompanies every kind of operation, whereas a condition or a result belongs to particular updates.
//! A field that looks like the latter is an error until the user declares or ignores it, so a wrong guess costs an
//! option but never a verdict. Memory is bounded, so that streams follow the same rule as files.

use std::collections::{BTreeMap, BTreeSet};

use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::role::{names_error, names_unchecked_data, states_condition};
use super::{is_zero_value, word};
use crate::format::aliases::parse_outcome_word;
use crate::format::disambiguate::{is_acquire, returns_element};
use crate::format::error::{ParseResult, RawError, quoted};
use crate::format::json_fields::ReportedOutcome;
use crate::format::verb::Verb;

/// The number of fields that are tracked. A history has more only if data is used as field names.
const MAX_FIELDS: usize = 256;
/// The number of operations whose written values are remembered.
const MAX_WRITTEN: usize = 4_096;
/// The number of each field's values that are compared with the written values.
const MAX_SAMPLES: usize = 32;
/// Larger integers are timestamps or IDs rather than counts.
const MAX_COUNT: u64 = 100_000_000;

/// A scalar field whose name is typical of neither metadata, conditions nor results.
#[derive(Clone, Debug)]
pub(in crate::format) struct Unfamiliar {
    pub(super) path: String,
    pub(super) value: Value,
    pub(super) at: usize,
}

/// What a value resembles.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Resemblance {
    /// The name suggests stored data, but not its meaning.
    Data,
    Error,
    Status,
    Condition,
    Flag,
    Count,
    /// A string that ends with what was appended.
    Concatenation,
    StoredText,
    StoredInteger,
}

/// A set of verbs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Verbs(u64);

impl Verbs {
    fn insert(&mut self, verb: Verb) {
        self.0 |= 1 << verb as u64;
    }
}

/// What is known about one field.
#[derive(Debug, Default)]
struct Profile {
    verbs: Verbs,
    is_on_observer: bool,
    /// Whether the field has been `false` and `true`: anywhere, and next to a value that was observed.
    flags: [bool; 2],
    flags_beside_values: [bool; 2],
    /// The number of successful updates on which the field was set.
    updates: usize,
    has_other_than_statuses: bool,
    /// The fingerprints of the first values on updates.
    samples: BTreeSet<u64>,
    /// The first occurrence of each resemblance: its verb, abbreviated value and offset.
    examples: BTreeMap<Resemblance, (Verb, String, usize)>,
}

/// The evidence on a history's unfamiliar fields.
#[derive(Debug, Default)]
pub(in crate::format) struct Survey {
    verbs: Verbs,
    /// The number of successful updates.
    updates: usize,
    operations: usize,
    /// The fingerprints of the first written values.
    written: BTreeSet<u64>,
    profiles: BTreeMap<String, Profile>,
}

impl Survey {
    /// Records the call or the completion of an operation, and takes its unfamiliar fields.
    #[inline]
    pub(in crate::format) fn record(
        &mut self,
        verb: Verb,
        operation: &Operation,
        outcome: &Outcome,
        fields: &mut Vec<Unfamiliar>,
    ) {
        self.verbs.insert(verb);
        self.updates += usize::from(matches!(outcome, Outcome::Ok(_)) && !is_observer(operation));
        self.operations += 1;
        if self.operations <= MAX_WRITTEN {
            self.written.extend(operation.arguments().last().map(fingerprint));
        }
        while let Some(field) = fields.pop() {
            if self.profiles.len() < MAX_FIELDS || self.profiles.contains_key(&field.path) {
                let Unfamiliar { path, value, at } = field;
                let occurrence = Occurrence { verb, operation, outcome, value, at };
                let named = occurrence.resemblance_by_name(&path);
                self.profiles.entry(path).or_default().add(&occurrence, named);
            }
        }
    }

    /// Requires every unfamiliar field so far to look like metadata.
    ///
    /// # Errors
    /// If a field may be a condition or a result.
    pub(in crate::format) fn require_metadata(&self) -> ParseResult<()> {
        for (path, profile) in &self.profiles {
            let found = profile.examples.iter().find(|(kind, _)| self.confirms(profile, **kind));
            if let Some((&kind, (verb, value, at))) = found {
                return Err(RawError::expected(*at, "only metadata in the fields that are not checked")
                    .found(format!("{value} in the field {} of `{verb}`", quoted(path)))
                    .note(format!(
                        "{}; if it depends on neither the stored data nor the outcome, pass `--names ignore={path}`",
                        advice(kind, *verb, path)
                    )));
            }
        }
        Ok(())
    }

    /// Returns whether the field's other values fit what one of them resembles.
    fn confirms(&self, profile: &Profile, kind: Resemblance) -> bool {
        let is_general =
            profile.is_on_observer || profile.verbs == self.verbs && self.verbs.0.count_ones() > 1;
        let stored = profile.samples.intersection(&self.written).count();
        match kind {
            Resemblance::Data | Resemblance::Error => true,
            Resemblance::Status => !profile.has_other_than_statuses,
            Resemblance::Flag if profile.flags == [true; 2] => profile.flags_beside_values != [true; 2],
            Resemblance::Flag | Resemblance::Condition | Resemblance::Count | Resemblance::Concatenation => {
                !is_general
            }
            Resemblance::StoredText => !is_general && stored > 0,
            // Small integers equal stored values by chance. The first update of a key has no previous value.
            Resemblance::StoredInteger => {
                !is_general && 2 * stored > profile.samples.len() && profile.updates < self.updates
            }
        }
    }
}

impl Profile {
    fn add(&mut self, occurrence: &Occurrence<'_>, named: Option<Resemblance>) {
        let Occurrence { verb, operation, outcome, ref value, at } = *occurrence;
        if *value == Value::Null || word(value) == Some("") || *outcome == Outcome::Failed {
            return;
        }
        self.verbs.insert(verb);
        self.has_other_than_statuses |= !matches!(value, Value::Integer(200..=206 | 400..=429 | 500..=507));
        if let Some(flag) = occurrence.flag() {
            self.flags[usize::from(flag)] = true;
            self.flags_beside_values[usize::from(flag)] |= is_observer(operation) && occurrence.succeeded();
        }
        let is_rejection = matches!(value, Value::Integer(400..=507)) && occurrence.succeeded();
        let by_value = if is_observer(operation) {
            self.is_on_observer = true;
            None
        } else {
            self.updates += usize::from(matches!(outcome, Outcome::Ok(_)) && !is_zero_value(value));
            occurrence.resemblance()
        };
        if matches!(by_value, Some(Resemblance::StoredText | Resemblance::StoredInteger))
            && self.samples.len() < MAX_SAMPLES
        {
            self.samples.insert(fingerprint(value));
        }
        for kind in [named, is_rejection.then_some(Resemblance::Status), by_value].into_iter().flatten() {
            self.examples.entry(kind).or_insert_with(|| (verb, quoted(&value.to_string()), at));
        }
    }
}

/// A field's value on one operation.
struct Occurrence<'a> {
    verb: Verb,
    operation: &'a Operation,
    outcome: &'a Outcome,
    value: Value,
    at: usize,
}

impl Occurrence<'_> {
    fn flag(&self) -> Option<bool> {
        match word(&self.value)? {
            "true" | "True" | "TRUE" => Some(true),
            "false" | "False" | "FALSE" => Some(false),
            _ => None,
        }
    }

    /// Returns whether the operation is recorded as having taken effect or found a value.
    fn succeeded(&self) -> bool {
        matches!(self.outcome, Outcome::Ok(reply) if !matches!(reply, Reply::Answer(false) | Reply::Value(Value::Null)))
    }

    fn repeats_result(&self) -> bool {
        match self.outcome {
            Outcome::Ok(Reply::Value(result)) => *result == self.value,
            Outcome::Ok(Reply::Answer(answer)) => self.flag() == Some(*answer),
            _ => false,
        }
    }

    fn resemblance_by_name(&self, path: &str) -> Option<Resemblance> {
        if self.operation.is_read() || self.repeats_result() {
            return None;
        }
        let is_ok = word(&self.value).and_then(parse_outcome_word) == Some(ReportedOutcome::Ok);
        if names_error(path) {
            return (self.succeeded() && !is_ok && !is_zero_value(&self.value)).then_some(Resemblance::Error);
        }
        let is_ack = is_ok || self.verb == Verb::Write && self.value == Value::Integer(1);
        (!is_ack && names_unchecked_data(path)).then_some(Resemblance::Data)
    }

    /// Returns what the value resembles, given that the operation is an update.
    fn resemblance(&self) -> Option<Resemblance> {
        let (verb, arguments) = (self.verb, self.operation.arguments());
        match (&self.value, word(&self.value)) {
            _ if self.repeats_result() => None,
            _ if self.flag().is_some() => Some(Resemblance::Flag),
            // A count that equals the argument is exactly what a lost update produces.
            (Value::Integer(number), _) if self.may_count(*number) => Some(Resemblance::Count),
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
        let verb = self.verb;
        if verb.sign().is_some() || verb.adds_elements() || is_acquire(self.operation) {
            return number.unsigned_abs() < MAX_COUNT;
        }
        matches!(number, 0 | 1)
            && matches!(
                verb,
                Verb::Delete | Verb::CompareAndSet | Verb::PutIfAbsent | Verb::Add | Verb::Remove
            )
    }
}

/// Returns whether an operation's standard result already shows what it found.
fn is_observer(operation: &Operation) -> bool {
    operation.is_read() || returns_element(operation)
}

/// Hashes a value with FNV-1a, so that large values need not be kept.
fn fingerprint(value: &Value) -> u64 {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    match value {
        Value::Integer(number) => number.cast_unsigned(),
        _ => word(value).unwrap_or_default().bytes().fold(0xcbf2_9ce4_8422_2325, step),
    }
}

/// Returns how to have the field checked.
fn advice(kind: Resemblance, verb: Verb, path: &str) -> String {
    let option = |meaning: &str, role: &str| format!("if it {meaning}, pass `--names {role}={path}`");
    match kind {
        Resemblance::Error => {
            "if the operation failed or may have failed, record that as its outcome".to_owned()
        }
        Resemblance::Status => option("is an HTTP status", "status"),
        Resemblance::Concatenation => option("is the value after the operation", "current"),
        Resemblance::Condition => "record a conditional write as a `cas` or a `put-if-absent`".to_owned(),
        Resemblance::Flag if verb == Verb::Write => [
            option("says that the key must be absent", "if-absent"),
            option("says whether the key existed", "existed"),
            option("says whether the value was written", "applied"),
        ]
        .join("; "),
        Resemblance::Flag | Resemblance::Count if verb == Verb::Delete => {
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
        _ => "if it is the operation's result, record it as such".to_owned(),
    }
}
