//! Interprets the results of lookups that no operation writes.
//!
//! ```text
//! get → ""            put a    get → a      Go's zero value means "no value"
//! get → "NotFound"    put a    get → a      any other value may mean that, or may be garbage
//! put 5    get → "5"                        the digits may be the number, or another value
//! ```
//!
//! The last two cases are [ambiguities](Ambiguity), which the rules `no-value` and `digits` settle. Each key has its own evidence.
//! The field `ret` of the native format needs none, because that format says how it spells values.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, BuildHasherDefault};

use anachron_history::{History, Record, Timestamp, returns_element};
use anachron_sorted::SortedSet;
use anachron_vocabulary::command::Returns;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::aliases::parse_outcome_word;
use super::ambiguity::{Ambiguity, Effect, Interpretation};
use super::details::word;
use super::disambiguate::inserted_element;
use super::error_texts::to_pattern;
use super::guesses::is_zero;
use super::json_fields::ReportedOutcome;
use super::keys::key_name;
use super::naming::{Convention, NO_VALUE, Naming, quote_path, quote_value};
use super::updates::{map_values, replace_with_null};
use super::{Note, Parsed, ReadOptions};

/// A file with more unwritten values than this has garbage or initial data, and not words for "no value".
const MAX_SPELLINGS: usize = 8;

/// The size of the filter in which a stream remembers its written values.
const FILTER_WORDS: usize = 1 << 18;

/// The field that holds the results of lookups.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ResultField {
    pub(crate) path: String,
    /// Whether another field or a rule says if a lookup found a value.
    pub(crate) has_flag: bool,
}

impl ResultField {
    pub(crate) fn new(path: &str) -> Self {
        Self { path: path.to_owned(), has_flag: false }
    }
}

/// Returns the value that a read or a removal returned.
fn lookup_result(record: &Record) -> Option<&Value> {
    let Outcome::Ok(Reply::Value(value)) = &record.outcome else { return None };
    (record.operation == Operation::Read || returns_element(&record.operation)).then_some(value)
}

/// Returns the value that an operation on one object stores.
pub(super) fn stored_value(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Write(value)
        | Operation::Append(value)
        | Operation::Add(value)
        | Operation::Claim(value)
        | Operation::CompareAndSet { new: value, .. } => Some(value),
        _ => {
            operation.as_command().map_or(inserted_element(operation), |command| stored_value(&command.base))
        }
    }
}

/// Returns the integer whose usual spelling is this text.
pub(super) fn parse_digits(value: &Value) -> Option<i64> {
    let Value::Text(text) = value else { return None };
    text.parse().ok().filter(|number: &i64| number.to_string() == **text)
}

/// What the operations on one key show about its results.
#[derive(Clone, Copy, Default, Debug)]
#[allow(clippy::struct_excessive_bools)] // each is a separate observation
pub(super) struct KeyEvidence {
    /// The earliest time at which a value had been stored.
    first_stored: Option<Timestamp>,
    /// The earliest call of an update whose result is not its argument, such as an append.
    first_computed: Option<Timestamp>,
    has_removals: bool,
    has_counts: bool,
    /// Whether 0, and whether `""`, is a possible result.
    has_zero: [bool; 2],
    /// Whether a lookup has said with `null` that it found nothing.
    has_null: bool,
}

impl KeyEvidence {
    /// Returns the evidence on each key. Multi-key operations leave open which key has what, so all keys then share theirs.
    fn of_keys(history: &History) -> Vec<Self> {
        let mut keys = vec![Self::default(); history.keys.len()];
        if history
            .records
            .iter()
            .any(|record| matches!(record.operation, Operation::MultiWrite(_) | Operation::Transaction(_)))
        {
            keys.fill(Self::of(history));
        } else {
            history.records.iter().for_each(|record| keys[record.key.index()].add(record));
        }
        keys
    }

    /// Returns the evidence on all keys together.
    pub(super) fn of(history: &History) -> Self {
        let mut evidence = Self::default();
        history.records.iter().for_each(|record| evidence.add(record));
        evidence
    }

    fn add(&mut self, record: &Record) {
        let earliest =
            |known: Option<Timestamp>, time: Option<Timestamp>| known.into_iter().chain(time).min();
        let command = record.operation.as_command();
        let base = command.map_or(&record.operation, |command| &command.base);
        let is_count = matches!(base, Operation::Increment(_) | Operation::Add(_))
            || command.is_some_and(|command| {
                matches!(command.returns, Returns::Size | Returns::FirstIndex | Returns::LastIndex)
            });
        self.has_counts |= is_count;
        self.has_removals |= *base == Operation::Delete || returns_element(base);
        self.has_null |= lookup_result(record) == Some(&Value::Null);

        let parts = match stored_value(base) {
            None if *base != Operation::Read => base.arguments(),
            _ => Vec::new(),
        };
        for zero in parts.iter().chain(stored_value(base)).filter(|value| is_zero(value)) {
            self.has_zero[usize::from(matches!(zero, Value::Text(_)))] = true;
        }
        if is_count
            || matches!(base, Operation::Append(_) | Operation::MultiWrite(_) | Operation::Transaction(_))
        {
            self.first_computed = earliest(self.first_computed, Some(record.call));
        }
        if (is_count || stored_value(base).is_some()) && record.outcome == Outcome::Ok(Reply::Done) {
            self.first_stored = earliest(self.first_stored, record.end);
        }
    }

    /// Returns whether an operation makes 0 or `""` a possible result, as a stored value or as a count.
    pub(super) fn explains_any_zero(&self) -> bool {
        self.has_counts || self.has_zero.contains(&true)
    }

    /// Returns whether `value` is a zero that the key cannot hold, and the key has no other way to say "no value".
    fn lacks_zero(&self, value: &Value) -> bool {
        let is_explained =
            if matches!(value, Value::Text(_)) { self.has_zero[1] } else { self.explains_any_zero() };
        is_zero(value) && !is_explained && !self.has_null
    }

    /// Returns the result of a lookup that could have found nothing, unless an update may have computed it.
    fn possible_miss<'r>(&self, record: &'r Record) -> Option<&'r Value> {
        let value =
            lookup_result(record).filter(|value| !self.has_null && !matches!(value, Value::List(_)))?;
        let is_count = matches!(value, Value::Integer(0..)) || parse_digits(value) >= Some(0);
        let is_computed = if self.has_counts {
            is_count
        } else {
            self.first_computed.is_some_and(|time| Some(time) <= record.end)
        };
        let could_be_missing = self.has_removals || self.first_stored.is_none_or(|time| record.call <= time);
        (could_be_missing && !is_computed).then_some(value)
    }
}

/// Applies the rules `no-value` and `digits` to an operation. Returns the result that it has replaced with `null`, if any.
pub(super) fn apply_rules(naming: &Naming, record: &mut Record) -> Option<Value> {
    let miss =
        lookup_result(record).filter(|value| **value != Value::Null && naming.is_no_value(value)).cloned();
    if miss.is_some() {
        record.outcome = Outcome::Ok(Reply::Value(Value::Null));
    }
    if naming.declares(Convention::DigitsAreNumbers) {
        map_values(record, |value| {
            *value = parse_digits(value).map_or_else(|| value.clone(), Value::Integer);
        });
    }
    miss
}

/// Returns whether a successful lookup has said that it found nothing.
pub(super) fn reports_misses(history: &History) -> bool {
    let evidence = KeyEvidence::of(history);
    evidence.has_null
        || history.records.iter().filter_map(lookup_result).any(|value| evidence.lacks_zero(value))
}

/// Reads the zero that the lookups of a key returned as "no value", if the key lacks that zero.
pub(super) fn read_zeros_as_absent(parsed: &mut Parsed, options: &ReadOptions) {
    let Parsed { history, initial_hint: initial_hint @ None, notes, facts, .. } = parsed else { return };
    let results = history.records.iter().filter_map(lookup_result);
    let zeros: SortedSet<Value> = results.filter(|value| is_zero(value)).cloned().collect();
    let Some(first) = zeros.first().filter(|_| !options.keeps_zeros) else { return };

    // If all keys lack the same zero, and have no value only at the start, the results can stay as they were recorded.
    let all = KeyEvidence::of(history);
    let keeps_values = history.records.iter().all(|record| {
        matches!(
            record.operation,
            Operation::Read | Operation::Write(_) | Operation::Append(_) | Operation::CompareAndSet { .. }
        )
    });
    if keeps_values
        && zeros.len() == 1
        && !all.has_null
        && !all.explains_any_zero()
        && !options.replaces_zeros
    {
        *initial_hint = Some(first.clone());
        return;
    }

    let keys = KeyEvidence::of_keys(history);
    for zero in zeros {
        let is_affected = |record: &Record| keys[record.key.index()].lacks_zero(&zero);
        if history.records.iter().any(|record| lookup_result(record) == Some(&zero) && is_affected(record)) {
            replace_with_null(history.records.iter_mut().filter(|record| is_affected(record)), &zero);
            facts.absent_values.push(zero.clone());
            notes.push(Note::ZeroIsAbsent(zero));
        }
    }
}

/// Whether integers, and whether strings of digits, have been written and read.
#[derive(Default, Debug)]
struct Digits {
    written: [bool; 2],
    read: [bool; 2],
}

impl Digits {
    fn add(&mut self, record: &Record) {
        for (kinds, value) in
            [(&mut self.written, stored_value(&record.operation)), (&mut self.read, lookup_result(record))]
        {
            kinds[0] |= matches!(value, Some(Value::Integer(_)));
            kinds[1] = kinds[1] || value.and_then(parse_digits).is_some();
        }
    }

    fn differ(&self) -> bool {
        self.read[1] && !self.written[1] || self.read[0] && !self.written[0] && self.written[1]
    }
}

/// Describes the readings of the results in `field`, which has these `spellings` of values that are never written.
fn describe(
    field: &ResultField,
    spellings: &SortedSet<String>,
    digits: &Digits,
    naming: &Naming,
) -> Vec<Ambiguity> {
    let ambiguity =
        |assumed, other| Ambiguity { field: field.path.clone(), assumed, other, effect: Effect::Weaker };
    let mut found = Vec::new();
    if digits.differ() && !naming.declares(Convention::DigitsAreText) {
        let reading =
            |premise: &str, rule: Convention| Interpretation::new(premise.to_owned(), rule.to_string());
        found.push(ambiguity(
            reading("a string of digits differs from the number", Convention::DigitsAreText),
            reading("a string of digits is the number", Convention::DigitsAreNumbers),
        ));
    }
    if (1..=MAX_SPELLINGS).contains(&spellings.len()) && !field.has_flag && !naming.declares_no_values() {
        let values = spellings.iter().map(|text| quote_value(text)).collect::<Vec<_>>().join(" or ");
        found.push(ambiguity(
            Interpretation::new(
                format!("{values}, which nothing writes, is a stored value"),
                format!("{NO_VALUE}="),
            ),
            Interpretation::new(
                format!("{values} means that no value was found"),
                format!("{NO_VALUE}={values}"),
            ),
        ));
    }
    found
}

/// Returns the ambiguities of the results in `field`. Unless it `may_doubt_zeros`, those are left to [`read_zeros_as_absent`].
pub(super) fn ambiguities(
    history: &History,
    field: &ResultField,
    may_doubt_zeros: bool,
    naming: &Naming,
) -> Vec<Ambiguity> {
    let (keys, mut digits) = (KeyEvidence::of_keys(history), Digits::default());
    let mut unwritten = BTreeMap::new();
    for record in &history.records {
        digits.add(record);
        let key = &keys[record.key.index()];
        let miss = key.possible_miss(record).filter(|value| may_doubt_zeros || !is_zero(value));
        unwritten.extend(miss.map(|value| (value, record.key)));
    }
    for value in history.records.iter().filter_map(|record| stored_value(&record.operation)) {
        unwritten.remove(value);
        if digits.differ() {
            unwritten
                .remove(&parse_digits(value).map_or_else(|| key_name(value).as_str().into(), Value::Integer));
        }
    }
    let spellings = unwritten.into_iter().map(|(value, key)| spelling(value, history.key_name(key)));
    let mut found = describe(field, &spellings.collect(), &digits, naming);
    if !naming.declares_outcome() {
        found.extend(outcome_word(history, field));
    }
    found
}

/// Returns the readings of a word such as `timeout` in the field of results, unless the history stores that word.
fn outcome_word(history: &History, field: &ResultField) -> Option<Ambiguity> {
    let results = history.records.iter().filter_map(lookup_result);
    let mut words: BTreeSet<&Value> = results
        .filter(|value| word(value).and_then(parse_outcome_word) > Some(ReportedOutcome::Ok))
        .collect();
    history
        .records
        .iter()
        .filter_map(|record| stored_value(&record.operation))
        .for_each(|value| _ = words.remove(value));
    let text = quote_value(word(words.first()?)?);
    let [assumed, other] =
        [("a stored value", "ok"), ("an unknown outcome", "unknown")].map(|(meaning, outcome)| {
            let rule = format!("{outcome} if {} is {text}", quote_path(&field.path));
            Interpretation::new(format!("{text} is {meaning}"), rule)
        });
    Some(Ambiguity { field: field.path.clone(), assumed, other, effect: Effect::Weaker })
}

/// Returns a result as a rule names it. A message may mention its `key`.
fn spelling(value: &Value, key: &str) -> String {
    let text = key_name(value);
    if text.contains(' ') { to_pattern(&text, key) } else { text }
}

/// The same evidence for a stream, which sees each operation once and cannot keep its values.
#[derive(Default, Debug)]
pub(super) struct StreamValues {
    /// The evidence by the hash of the key, with the zero that has been read as "no value".
    keys: BTreeMap<u64, (KeyEvidence, Option<Value>)>,
    /// One bit for the hash of each written value.
    filter: Vec<u64>,
    unwritten: BTreeMap<Value, String>,
    digits: Digits,
    pub(super) has_miss: bool,
    pub(super) absent_zeros: BTreeSet<Value>,
}

#[allow(clippy::disallowed_types)] // The hashes are neither stored nor shown.
fn hash(value: impl std::hash::Hash) -> u64 {
    BuildHasherDefault::<std::hash::DefaultHasher>::default().hash_one(value)
}

impl StreamValues {
    /// Adds an operation on `key`, and reads a zero that the key lacks as "no value" if `replaces_zeros` is set.
    ///
    /// # Errors
    /// Returns the zero if the operation shows that it was wrong to read it so.
    pub(super) fn add(&mut self, key: &str, record: &mut Record, replaces_zeros: bool) -> Result<(), Value> {
        let (evidence, absent) = self.keys.entry(hash(key)).or_default();
        evidence.add(record);
        if let Some(zero) = lookup_result(record).filter(|value| replaces_zeros && evidence.lacks_zero(value))
        {
            self.absent_zeros.insert(absent.insert(zero.clone()).clone());
        }
        if let Some(zero) = absent {
            evidence.lacks_zero(zero).then_some(()).ok_or_else(|| zero.clone())?;
            replace_with_null([&mut *record], zero);
        }

        self.digits.add(record);
        self.has_miss |= lookup_result(record) == Some(&Value::Null);
        self.filter.resize(FILTER_WORDS, 0);
        let position = |value: &Value| {
            let hash = hash(value);
            (usize::try_from(hash >> 40).unwrap_or_default() % FILTER_WORDS, 1 << (hash % 64))
        };
        if let Some(value) = stored_value(&record.operation) {
            let (word, bit) = position(value);
            self.filter[word] |= bit;
            self.unwritten.remove(value);
        } else if let Some(value) = evidence.possible_miss(record).filter(|value| **value != Value::Null)
            && let (word, bit) = position(value)
            && self.filter[word] & bit == 0
            && self.unwritten.len() < MAX_SPELLINGS
        {
            self.unwritten.insert(value.clone(), spelling(value, key));
        }
        Ok(())
    }

    /// Returns the ambiguities of the results in `field`, for objects that start with the `initial` value.
    pub(super) fn ambiguities(
        &self,
        field: &ResultField,
        initial: &Value,
        naming: &Naming,
    ) -> Vec<Ambiguity> {
        let has_removals = self.keys.values().any(|(evidence, _)| evidence.has_removals);
        let unwritten = self.unwritten.iter().filter(|(value, _)| has_removals || *value != initial);
        describe(field, &unwritten.map(|(_, text)| text.clone()).collect(), &self.digits, naming)
    }
}
