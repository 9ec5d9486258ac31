//! Recognizes conditions and results whose names are unfamiliar, by the values that they hold.
//!
//! ```text
//! put b, "clobbered":"a"     another operation stored "a", so this may be the previous value
//! delete, "n":1              only deletes have it, so it may be a count
//! put b, "lane":7            reads have it too, so it is metadata
//! ```
//!
//! Metadata accompanies every kind of operation, whereas a condition or a result belongs to particular updates.
//! A zero value counts as absent, because Go writes one for every field that an operation does not set.
//! A name that is typical of metadata only raises the evidence needed.
//! A field that looks like the latter is an error until the user declares or ignores it, so a wrong guess costs an
//! option but never a verdict. Memory is bounded, so that streams follow the same rule as files.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Div, Sub};

use anachron_history::is_observer;
use anachron_sorted::SortedMap;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::marks::Marks;
use super::resemblance::{Occurrence, Resemblance, Suggestion, advice};
use super::role::is_failure_word;
use super::{Details, is_zero_value, word};
use crate::Ambiguity;
use crate::aliases::{means_not_found, parse_outcome_word};
use crate::ignored::{Ledger, Usage};
use crate::json_fields::ReportedOutcome;
use crate::naming::{is_inside, option};
use crate::verb::Verb;

/// The number of field names that are classified. A history has more only if it uses data as names.
pub(crate) const MAX_NAMES: usize = 1_024;
/// The number of calls and completions whose written values are remembered, and after which a field that is named like
/// metadata need not be examined any longer.
pub(crate) const MAX_WRITTEN: usize = 4_096;
/// The number of each field's distinct values that are remembered.
const MAX_SAMPLES: usize = 32;
/// On this many updates, a field's values show a pattern that a few wrong results cannot explain.
const MANY_UPDATES: usize = 8;

/// Returns whether `part` is at least three quarters of `whole`.
fn is_most<T: Copy + Ord + From<u8> + Sub<Output = T> + Div<Output = T>>(part: T, whole: T) -> bool {
    part >= whole - whole / T::from(4)
}

/// A scalar field whose name does not make it a condition or a result.
#[derive(Clone, Debug)]
pub(crate) struct Unfamiliar {
    pub(super) path: String,
    pub(super) value: Value,
    pub(super) at: usize,
    /// Whether the name is typical of metadata.
    pub(super) is_typical: bool,
}

/// A set of verbs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Verbs(u64);

impl Verbs {
    fn insert(&mut self, verb: Verb) {
        self.0 |= 1 << verb as u64;
    }

    fn has_several(self) -> bool {
        self.0.count_ones() > 1
    }
}

/// The occurrences of a field that resemble one thing.
#[derive(Debug)]
struct Matches {
    count: usize,
    /// The verb, abbreviated value and offset of the first.
    first: (Verb, String, usize),
}

/// How closely a field follows the running total of the updates of each key.
#[derive(Debug, Default)]
struct Total {
    /// The total so far, by the fingerprint of the key.
    sums: BTreeMap<u64, i64>,
    /// The number of updates that were not the first of their key, and of those whose value was near the total.
    compared: usize,
    near: usize,
    recent: BTreeSet<(u64, i64)>,
    /// Whether two updates of a key had the same value, which is what a lost update produces.
    has_repeat: bool,
}

impl Total {
    /// Records an update by `amount` whose field is `value`, which may be `slack` further from the total.
    fn add(&mut self, key: &str, amount: i64, value: i64, slack: u64) {
        if self.recent.len() >= MAX_WRITTEN {
            self.recent.clear();
        }
        let key = hash(key);
        if self.sums.len() >= MAX_WRITTEN && !self.sums.contains_key(&key) {
            return;
        }
        let sum = self.sums.entry(key).or_default();
        self.compared += usize::from(*sum != 0);
        let is_first = *sum == 0;
        *sum = sum.saturating_add(amount);
        let (size, error) = (sum.unsigned_abs(), value.abs_diff(*sum));
        let is_near = error <= slack || is_most(size.saturating_sub(error), size);
        self.near += usize::from(is_near && !is_first);
        self.has_repeat |= !self.recent.insert((key, value)) && is_near;
    }

    fn is_followed(&self) -> bool {
        self.compared > 0 && is_most(self.near, self.compared)
    }
}

/// What is known about one field.
#[derive(Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
struct Profile {
    suggestion: Suggestion,
    is_typical: bool,
    /// The verbs on which the field has had a value other than a zero value.
    verbs: Verbs,
    is_on_observer: bool,
    /// Whether it has had a zero value on a read, and on a plain write.
    is_zero_on_observer: bool,
    is_zero_on_write: bool,
    has_zero: bool,
    /// The largest magnitude of an integer on a plain write.
    largest_on_write: u64,
    total: Total,
    /// The fingerprints of the first distinct words, and what each resembles. `None` is a word for success.
    words: SortedMap<u64, Option<Resemblance>>,
    /// Those of the words that an operation which returned a value has had, and which therefore are no failures.
    words_beside_values: BTreeSet<u64>,
    /// The number of successful operations on which it is a word.
    word_count: usize,
    /// Whether an operation that returned a value has had a word for failure, which therefore is not its outcome.
    has_failure_beside_value: bool,
    /// Whether the field has been `false` and `true` anywhere.
    flags: [bool; 2],
    /// Whether it has been `false` and `true` next to a value that was observed.
    flags_beside_values: [bool; 2],
    has_other_than_statuses: bool,
    /// The number of updates that have the field.
    updates: usize,
    /// The number of successful updates on which it is not a zero value.
    set_updates: usize,
    /// The number of updates on which it equals the last argument.
    echoes: usize,
    /// The largest magnitude of an integer on an update.
    largest: u64,
    /// The fingerprints of the first distinct values on updates.
    values: BTreeSet<u64>,
    /// The number of updates on which the value was already in `values`.
    repeats: usize,
    /// The fingerprints of the first distinct values that another operation may have stored.
    candidates: BTreeSet<u64>,
    matches: SortedMap<Resemblance, Matches>,
    /// Its values, if it may be a status or an error.
    marks: Option<Marks>,
    /// Whether one of its values is a list with elements.
    has_list: bool,
}

/// The evidence on a history's unfamiliar fields.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    verbs: Verbs,
    has_overwrites: bool,
    /// The number of successful updates.
    updates: usize,
    /// The number of calls and completions.
    events: usize,
    /// The number of successful operations.
    successes: usize,
    /// What became of the fields that are not standard fields.
    pub(crate) ledger: Ledger,
    /// The largest count or list length that a read returned.
    largest_read: u64,
    /// The fingerprints of the first written values.
    written: BTreeSet<u64>,
    profiles: BTreeMap<String, Profile>,
}

impl Survey {
    /// Records the call or the completion of an operation, and takes its unfamiliar fields.
    #[inline]
    pub(crate) fn record(
        &mut self,
        key: &str,
        verb: Verb,
        operation: &Operation,
        outcome: &Outcome,
        details: &mut Details,
    ) {
        self.verbs.insert(verb);
        self.has_overwrites |= matches!(operation, Operation::Write(_));
        self.updates += usize::from(matches!(outcome, Outcome::Ok(_)) && !is_observer(operation));
        if let (Operation::Read, Outcome::Ok(Reply::Value(value))) = (operation, outcome) {
            self.largest_read = self.largest_read.max(magnitude(value));
        }
        self.events += 1;
        self.successes += usize::from(matches!(outcome, Outcome::Ok(_)));
        if self.events <= MAX_WRITTEN {
            self.add_written(operation);
        }
        if !details.unfamiliar.is_empty() || !details.usage.is_empty() {
            self.add_fields(key, verb, operation, outcome, details);
        }
    }

    #[cold]
    fn add_written(&mut self, operation: &Operation) {
        self.written.extend(match operation {
            Operation::Read => None,
            Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => Some(fingerprint(value)),
            _ => operation.arguments().last().map(fingerprint),
        });
    }

    #[inline(never)]
    fn add_fields(
        &mut self,
        key: &str,
        verb: Verb,
        operation: &Operation,
        outcome: &Outcome,
        details: &mut Details,
    ) {
        details.usage.drain(..).for_each(|(path, usage)| self.ledger.record(&path, usage));
        let arguments = &operation.arguments();
        for Unfamiliar { path, value, at, is_typical } in details.unfamiliar.drain(..) {
            if self.profiles.len() < MAX_NAMES || self.profiles.contains_key(&path) {
                let profile = self.profiles.entry(path).or_insert_with_key(|path| {
                    if path.contains('.') {
                        self.ledger.record(path, Usage::Unread);
                    }
                    let suggestion = Suggestion::from_path(path);
                    let marks = Marks::new(path, is_typical);
                    Profile { suggestion, is_typical, marks, ..Profile::default() }
                });
                profile.add(&Occurrence { key, verb, operation, arguments, outcome, value, at });
            }
        }
    }

    /// Returns whether the values so far leave no doubt that a field which is named like metadata is metadata.
    pub(crate) fn is_settled(&self, path: &str) -> bool {
        self.profiles.get(path).is_none_or(|profile| {
            profile.suggestion != Suggestion::Error
                && !profile.has_success_word()
                && (profile.is_on_observer || !profile.total.is_followed())
        })
    }

    /// Iterates over the fields that may mark timeouts.
    pub(crate) fn timeout_marks(&self) -> impl Iterator<Item = Ambiguity> {
        self.profiles.iter().filter_map(|(path, profile)| {
            let has_codes = matches!(profile.suggestion, Suggestion::Error | Suggestion::Status);
            let marks = profile.marks.as_ref()?;
            let mark = marks.find(path, has_codes || !profile.is_typical, self.updates)?;
            // A rule cannot test the members of a list's elements, so the list stands for them.
            let is_in_list =
                self.profiles.iter().any(|(outer, parent)| parent.has_list && is_inside(path, outer));
            (!is_in_list).then_some(mark)
        })
    }

    /// Requires every unfamiliar field so far to look like metadata.
    ///
    /// # Errors
    /// If a field may be a condition or a result.
    pub(crate) fn require_metadata(&self) -> ParseResult<()> {
        for (path, profile) in &self.profiles {
            let found =
                profile.matches.iter().find(|(kind, matches)| self.confirms(profile, **kind, matches.count));
            if let Some((&kind, Matches { first: (verb, value, at), .. })) = found {
                return Err(RawError::expected(*at, "only metadata in the fields that are not checked")
                    .found(format!("{value} in the field {} of `{verb}`", quoted(path)))
                    .note(format!(
                        "{}; if it depends on neither the stored data nor the outcome, pass {}",
                        advice(kind, *verb, path, profile.flags_beside_values),
                        option("ignore", path)
                    )));
            }
        }
        Ok(())
    }

    /// Returns whether a field as a whole fits what `count` of its values resemble.
    fn confirms(&self, profile: &Profile, kind: Resemblance, count: usize) -> bool {
        let is_never_set = profile.verbs == Verbs::default();
        match kind {
            Resemblance::Failure
                if profile.has_failure_beside_value && profile.suggestion != Suggestion::Status =>
            {
                false
            }
            Resemblance::Failure
                if profile.suggestion == Suggestion::TestPart && !profile.has_plain_outcome() =>
            {
                false
            }
            Resemblance::Failure if profile.has_success_word() => true,
            // Some harnesses record a status only if it is not success.
            Resemblance::Failure => {
                !profile.is_typical
                    && count == profile.word_count
                    && count < self.successes
                    && self.written.iter().all(|value| !profile.words.contains_key(value))
            }
            Resemblance::Word => {
                let is_open = |(word, kind): (&u64, &Option<Resemblance>)| {
                    *kind == Some(Resemblance::Word) && !profile.words_beside_values.contains(word)
                };
                profile.has_success_word()
                    && profile.suggestion == Suggestion::Status
                    && profile.words.iter().any(is_open)
            }
            _ if profile.is_typical => self.outweighs_name(profile, kind),
            _ if is_never_set && (profile.is_zero_on_observer || profile.is_zero_on_write) => false,
            Resemblance::Data | Resemblance::Error => true,
            // A rejection matters only to the operations that could observe the update.
            Resemblance::Status => !profile.has_other_than_statuses && self.events > 1,
            // Reads that lack a condition may still have its field, as `false`.
            Resemblance::Flag if profile.flags == [true; 2] => profile.flags_beside_values != [true; 2],
            _ if profile.is_on_observer || profile.verbs == self.verbs && self.verbs.has_several() => false,
            Resemblance::Condition | Resemblance::Concatenation => true,
            Resemblance::Flag => {
                let (verb, ..) = profile.matches[&kind].first;
                let is_unconditional =
                    verb.sign().is_some() || verb.adds_elements() && !verb.takes_conditions();
                // A condition or a result would not be the same on many updates of different kinds.
                let is_setting = profile.verbs.has_several() && profile.updates >= MANY_UPDATES;
                !is_setting && !is_unconditional
            }
            // A plain write affects exactly one row, so a number that varies on writes counts something else.
            Resemblance::Affected if profile.largest_on_write > u64::from(!profile.is_zero_on_write) => false,
            Resemblance::Affected
                if profile.largest_on_write == 1 && !profile.has_zero && profile.updates >= MANY_UPDATES =>
            {
                false
            }
            // Other small integers are 0 or 1 some of the time.
            Resemblance::Affected if profile.largest > 1 => is_most(count, profile.updates),
            Resemblance::Affected => !profile.is_echo(),
            Resemblance::Count => self.confirms_count(profile),
            Resemblance::StoredText | Resemblance::StoredInteger => self.confirms_stored(profile, kind),
        }
    }

    /// Returns whether a field that is named like metadata behaves so much like a result that it must be declared.
    fn outweighs_name(&self, profile: &Profile, kind: Resemblance) -> bool {
        let Profile { total, candidates, .. } = profile;
        !profile.is_on_observer
            && match kind {
                Resemblance::Count => {
                    total.compared >= MANY_UPDATES && total.is_followed() && total.has_repeat
                }
                Resemblance::StoredText => {
                    candidates.intersection(&self.written).count() >= MANY_UPDATES
                        && self.confirms_stored(profile, kind)
                }
                _ => false,
            }
    }

    /// Returns whether a field may be a counter's value, a length, a position or a fencing token.
    fn confirms_count(&self, profile: &Profile) -> bool {
        // A line number or a log index does not repeat.
        let repeats_from_start =
            profile.repeats > 0 && profile.values.first().is_some_and(|&least| least <= 1);
        if profile.suggestion == Suggestion::Index {
            return repeats_from_start;
        }
        if profile.suggestion == Suggestion::Number {
            return profile.total.is_followed() && profile.total.has_repeat;
        }
        // Zero-filled metadata, such as a log index or a tally of retries, is common. A count is rarely 0, and varies.
        if profile.is_zero_on_observer {
            let is_count = repeats_from_start && profile.values.len() > 1 || profile.total.is_followed();
            if !is_count || !is_most(profile.set_updates, profile.total.compared + profile.total.sums.len()) {
                return false;
            }
        }
        if profile.updates < MANY_UPDATES {
            return true;
        }
        let is_setting = profile.values.len() == 1 && profile.largest > 1 && profile.echoes < profile.updates;
        // An object that was never overwritten has reached its size through the updates.
        let stays_behind = !self.has_overwrites
            && is_most(profile.updates, self.updates)
            && self.largest_read > profile.largest.saturating_add(1).saturating_mul(2);
        !is_setting && !stays_behind && !profile.is_echo()
    }

    /// Returns whether a field may hold the values that other operations stored.
    fn confirms_stored(&self, profile: &Profile, kind: Resemblance) -> bool {
        let stored = profile.candidates.intersection(&self.written).count();
        // Over many updates, previous or required values range over what was written. IDs keep to a few values.
        let expected = self.written.len().min(profile.set_updates / 4).min(MAX_SAMPLES / 4);
        let is_varied = stored + 2 >= expected;
        // The first update of a key has no previous value, unless a placeholder stands for it.
        let is_always_set = profile.set_updates >= self.updates;
        if kind == Resemblance::StoredInteger {
            // Small integers often coincide with stored values.
            is_varied && !is_always_set && 2 * stored > profile.candidates.len()
        } else {
            let has_placeholder = stored < profile.candidates.len();
            is_varied && stored > 0 && (!is_always_set || has_placeholder || profile.updates < MANY_UPDATES)
        }
    }
}

impl Profile {
    fn add(&mut self, occurrence: &Occurrence<'_>) {
        let Occurrence { verb, operation, outcome, ref value, at, .. } = *occurrence;
        if *value == Value::Null || word(value) == Some("") || *outcome == Outcome::Failed {
            return;
        }
        self.has_list |= matches!(value, Value::List(items) if !items.is_empty());
        if let Some(marks) = &mut self.marks {
            marks.add(occurrence);
        }
        if is_zero_value(value) {
            self.has_zero = true;
            self.is_zero_on_observer |= is_observer(operation);
            self.is_zero_on_write |= verb == Verb::Write;
        } else {
            self.verbs.insert(verb);
            self.is_on_observer |= is_observer(operation);
        }
        if !self.suggestion.may_be_result_of(verb) {
            return;
        }
        self.has_other_than_statuses |= !matches!(value, Value::Integer(200..=206 | 400..=429 | 500..=507));
        if let Some(flag) = occurrence.flag() {
            self.flags[usize::from(flag)] = true;
            self.flags_beside_values[usize::from(flag)] |= is_observer(operation) && occurrence.succeeded();
        }
        let is_rejection = matches!(value, Value::Integer(400..=507))
            && occurrence.succeeded()
            && self.suggestion != Suggestion::Index;
        let by_value = if is_observer(operation) { None } else { self.add_update(occurrence) };
        let by_name = occurrence.resemblance_by_name(self.suggestion);
        for kind in
            [by_name, is_rejection.then_some(Resemblance::Status), self.add_word(occurrence), by_value]
                .into_iter()
                .flatten()
        {
            let start = || Matches { count: 0, first: (verb, quoted(&value.to_string()), at) };
            self.matches.entry(kind).or_insert_with(start).count += 1;
        }
    }

    /// Returns whether the field has a word that names an outcome, and could hardly name a part of a test.
    fn has_plain_outcome(&self) -> bool {
        let has = |word: &str| self.words.contains_key(&hash(word));
        ["Fail", "Failed", "Error", "Aborted", "Rejected", "Timeout", "Unknown"]
            .iter()
            .any(|word| has(word) || has(&word.to_lowercase()) || has(&word.to_uppercase()))
    }

    fn has_success_word(&self) -> bool {
        self.words.values().any(Option::is_none)
    }

    /// Records a word on an operation that counts as successful, and returns whether it resembles another outcome.
    fn add_word(&mut self, occurrence: &Occurrence<'_>) -> Option<Resemblance> {
        let Occurrence { arguments, outcome, ref value, .. } = *occurrence;
        let text =
            word(value).filter(|_| matches!(outcome, Outcome::Ok(_)) && occurrence.flag().is_none())?;
        self.word_count += 1;
        if occurrence.repeats_result() || arguments.contains(value) {
            return None;
        }
        let kind = match self.words.get(&hash(text)) {
            Some(kind) => *kind,
            // A field with this many words holds IDs or messages.
            None if self.words.len() >= MAX_SAMPLES => return None,
            None => *self.words.entry(hash(text)).or_insert(match parse_outcome_word(text) {
                Some(ReportedOutcome::Ok) => None,
                // A message may mention an error that was overcome.
                _ if is_failure_word(text) && !(self.is_typical && text.contains(' ')) => {
                    Some(Resemblance::Failure)
                }
                _ => Some(Resemblance::Word),
            }),
        };
        // The word may only explain a negative result that is already checked.
        let is_explained =
            *outcome == Outcome::Ok(Reply::Answer(false)) || !occurrence.succeeded() && means_not_found(text);
        if matches!(outcome, Outcome::Ok(Reply::Value(result)) if !is_zero_value(result)) && kind.is_some() {
            self.has_failure_beside_value |= kind == Some(Resemblance::Failure);
            self.words_beside_values.insert(hash(text));
        }
        kind.filter(|_| !is_explained)
    }

    /// Records the field's value on an update, and returns what it resembles.
    fn add_update(&mut self, occurrence: &Occurrence<'_>) -> Option<Resemblance> {
        let Occurrence { arguments, outcome, ref value, .. } = *occurrence;
        let (kind, fingerprint) = (occurrence.resemblance(), fingerprint(value));
        self.updates += 1;
        self.set_updates += usize::from(matches!(outcome, Outcome::Ok(_)) && !is_zero_value(value));
        self.echoes += usize::from(arguments.last() == Some(value));
        self.largest = self.largest.max(magnitude(value));
        if occurrence.verb == Verb::Write {
            self.largest_on_write = self.largest_on_write.max(magnitude(value));
        }
        if let (Some(Resemblance::Count), &Value::Integer(number), Outcome::Ok(_)) = (kind, value, outcome) {
            let amount = if let Operation::Increment(amount) = occurrence.operation { *amount } else { 1 };
            let slack = if self.is_typical { 0 } else { amount.unsigned_abs() };
            self.total.add(occurrence.key, amount, number, slack);
        }
        self.repeats += usize::from(self.values.contains(&fingerprint));
        if self.values.len() < MAX_SAMPLES {
            self.values.insert(fingerprint);
        }
        if matches!(kind, Some(Resemblance::StoredText | Resemblance::StoredInteger))
            && self.candidates.len() < MAX_SAMPLES
        {
            self.candidates.insert(fingerprint);
        }
        kind
    }

    /// Returns whether the field follows an argument that varies.
    fn is_echo(&self) -> bool {
        self.echoes == self.updates && self.values.len() > 1
    }
}

/// Returns the absolute value of an integer or the length of a list, or else 0.
fn magnitude(value: &Value) -> u64 {
    match value {
        Value::Integer(number) => number.unsigned_abs(),
        Value::List(elements) => elements.len() as u64,
        _ => 0,
    }
}

/// Returns a hash of a value, so that large values need not be kept.
fn fingerprint(value: &Value) -> u64 {
    match value {
        Value::Integer(number) => number.cast_unsigned(),
        _ => hash(word(value).unwrap_or_default()),
    }
}

/// Hashes a text with FNV-1a.
fn hash(text: &str) -> u64 {
    text.bytes()
        .fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}
