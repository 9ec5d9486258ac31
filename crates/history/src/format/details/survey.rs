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

use super::resemblance::{Occurrence, Resemblance, Suggestion, advice, is_observer};
use super::{is_zero_value, word};
use crate::format::error::{ParseResult, RawError, quoted};
use crate::format::verb::Verb;

/// The number of field names that are classified. A history has more only if it uses data as names.
pub(in crate::format) const MAX_NAMES: usize = 1_024;
/// The number of calls and completions whose written values are remembered.
const MAX_WRITTEN: usize = 4_096;
/// The number of each field's distinct values that are remembered.
const MAX_SAMPLES: usize = 32;
/// On this many updates, a field's values show a pattern that a few wrong results cannot explain.
const MANY_UPDATES: usize = 8;

/// A scalar field whose name is typical of neither metadata, conditions nor results.
#[derive(Clone, Debug)]
pub(in crate::format) struct Unfamiliar {
    pub(super) path: String,
    pub(super) value: Value,
    pub(super) at: usize,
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

/// What is known about one field.
#[derive(Debug, Default)]
struct Profile {
    suggestion: Suggestion,
    verbs: Verbs,
    is_on_observer: bool,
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
    matches: BTreeMap<Resemblance, Matches>,
}

/// The evidence on a history's unfamiliar fields.
#[derive(Debug, Default)]
pub(in crate::format) struct Survey {
    verbs: Verbs,
    has_overwrites: bool,
    /// The number of successful updates.
    updates: usize,
    /// The number of calls and completions.
    events: usize,
    /// The largest count or list length that a read returned.
    largest_read: u64,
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
        self.has_overwrites |= matches!(operation, Operation::Write(_));
        self.updates += usize::from(matches!(outcome, Outcome::Ok(_)) && !is_observer(operation));
        if let (Operation::Read, Outcome::Ok(Reply::Value(value))) = (operation, outcome) {
            self.largest_read = self.largest_read.max(magnitude(value));
        }
        self.events += 1;
        if self.events <= MAX_WRITTEN {
            self.written.extend(operation.arguments().last().map(fingerprint));
        }
        if fields.is_empty() {
            return;
        }
        let arguments = &operation.arguments();
        for Unfamiliar { path, value, at } in fields.drain(..) {
            if self.profiles.len() < MAX_NAMES || self.profiles.contains_key(&path) {
                let profile = self.profiles.entry(path).or_insert_with_key(|path| Profile {
                    suggestion: Suggestion::from_path(path),
                    ..Profile::default()
                });
                profile.add(&Occurrence { verb, operation, arguments, outcome, value, at });
            }
        }
    }

    /// Requires every unfamiliar field so far to look like metadata.
    ///
    /// # Errors
    /// If a field may be a condition or a result.
    pub(in crate::format) fn require_metadata(&self) -> ParseResult<()> {
        for (path, profile) in &self.profiles {
            let found =
                profile.matches.iter().find(|(kind, matches)| self.confirms(profile, **kind, matches.count));
            if let Some((&kind, Matches { first: (verb, value, at), .. })) = found {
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

    /// Returns whether a field as a whole fits what `count` of its values resemble.
    fn confirms(&self, profile: &Profile, kind: Resemblance, count: usize) -> bool {
        match kind {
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
            // Other small integers are 0 or 1 some of the time.
            Resemblance::Affected if profile.largest > 1 => 4 * count >= 3 * profile.updates,
            Resemblance::Affected => !profile.is_echo(),
            Resemblance::Count => self.confirms_count(profile),
            Resemblance::StoredText | Resemblance::StoredInteger => self.confirms_stored(profile, kind),
        }
    }

    /// Returns whether a field may be a counter's value, a length, a position or a fencing token.
    fn confirms_count(&self, profile: &Profile) -> bool {
        // A line number or a log index does not repeat.
        if profile.suggestion == Suggestion::Index {
            return profile.repeats > 0 && profile.values.first().is_some_and(|&least| least <= 1);
        }
        if profile.updates < MANY_UPDATES {
            return true;
        }
        let is_setting = profile.values.len() == 1 && profile.largest > 1 && profile.echoes < profile.updates;
        // An object that was never overwritten has reached its size through the updates.
        let stays_behind = !self.has_overwrites
            && 2 * profile.updates > self.updates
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
        self.verbs.insert(verb);
        self.is_on_observer |= is_observer(operation);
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
        for kind in [by_name, is_rejection.then_some(Resemblance::Status), by_value].into_iter().flatten() {
            let start = || Matches { count: 0, first: (verb, quoted(&value.to_string()), at) };
            self.matches.entry(kind).or_insert_with(start).count += 1;
        }
    }

    /// Records the field's value on an update, and returns what it resembles.
    fn add_update(&mut self, occurrence: &Occurrence<'_>) -> Option<Resemblance> {
        let Occurrence { arguments, outcome, ref value, .. } = *occurrence;
        let (kind, fingerprint) = (occurrence.resemblance(), fingerprint(value));
        self.updates += 1;
        self.set_updates += usize::from(matches!(outcome, Outcome::Ok(_)) && !is_zero_value(value));
        self.echoes += usize::from(arguments.last() == Some(value));
        self.largest = self.largest.max(magnitude(value));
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

/// Hashes a value with FNV-1a, so that large values need not be kept.
fn fingerprint(value: &Value) -> u64 {
    let step = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    match value {
        Value::Integer(number) => number.cast_unsigned(),
        _ => word(value).unwrap_or_default().bytes().fold(0xcbf2_9ce4_8422_2325, step),
    }
}
