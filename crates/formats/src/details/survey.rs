//! Classifies the fields whose names are unfamiliar, by the operations that have them and by the values that they hold.
//!
//! ```text
//! put b, "clobbered":"a"     another operation stored "a", so this may be the previous value
//! delete, "n":1              only deletes have it, so it may be a count
//! put b, "lane":7            reads have it too, so it is metadata
//! ```
//!
//! Metadata accompanies every kind of operation, whereas a condition or a result belongs to particular updates. Such a field is an
//! error until the user declares or ignores it. A field that may instead be the key, the client, the outcome or the result of reads is an
//! [`Ambiguity`]. Memory is bounded, so that streams follow the same rules as files.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::is_observer;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::marks::Marks;
use super::resemblance::{Occurrence, Resemblance, advice};
use super::role::{
    names_namespace, names_number, names_origin, names_unchecked_data, names_value_size, words,
};
use super::{Details, is_zero_value, word};
use crate::ambiguity::{Ambiguity, Effect, Interpretation};
use crate::ignored::{Ledger, Usage};
use crate::naming::candidates::result_rule;
use crate::naming::{NAMESPACE, Naming, is_inside, option, quote_path};
use crate::verb::{ResultShape, Verb};

/// The number of field names that are classified. A history has more only if it uses data as names.
pub(crate) const MAX_NAMES: usize = 1_024;

/// The number of calls and completions whose written values are remembered, and after which a field that is named like
/// metadata need not be examined any longer.
pub(crate) const MAX_WRITTEN: usize = 4_096;

/// The number of each field's distinct values that are remembered.
const MAX_SAMPLES: usize = 256;

/// On this many updates, a value that never changes is no coincidence.
const MANY_UPDATES: usize = 8;

/// A scalar field whose name does not make it a condition or a result.
#[derive(Clone, Debug)]
pub(crate) struct Unfamiliar {
    pub(super) path: String,
    pub(super) value: Value,
    pub(super) at: usize,
    /// Whether the name is typical of metadata.
    pub(super) is_typical: bool,
}

/// The fingerprints of the first distinct values of a field.
#[derive(Debug, Default)]
struct Samples(SortedSet<u64>);

impl Samples {
    /// Returns whether the value has been added before.
    fn add(&mut self, value: &Value) -> bool {
        let fingerprint = fingerprint(value);
        if self.0.len() < MAX_SAMPLES { !self.0.insert(fingerprint) } else { self.0.contains(&fingerprint) }
    }
}

/// What is known about one field.
#[derive(Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
struct Profile {
    is_typical: bool,
    names_data: bool,
    /// The verbs on which the field has had a value other than a zero value.
    verbs: SortedSet<Verb>,
    is_on_observer: bool,
    /// Whether it has had a zero value on a read or on a plain write.
    is_zero_filled: bool,
    /// Whether it has had a number greater than 1 on a plain write, which affects only one row.
    counts_on_writes: bool,
    /// Whether it has been `false` and `true`, anywhere and beside a value that was read.
    flags: [bool; 2],
    flags_beside_values: [bool; 2],
    /// A kind of lookup that has had the field, and no result.
    empty_lookup: Option<Verb>,
    on_observers: Samples,
    on_updates: Samples,
    /// The values on updates that another operation may have stored.
    candidates: Samples,
    /// The number of updates that have the field, that have their argument in it, and that repeat an earlier value.
    updates: usize,
    echoes: usize,
    repeats: usize,
    /// For each resemblance, the verb, the value and the offset of its first occurrence.
    matches: SortedMap<Resemblance, (Verb, String, usize)>,
    marks: Marks,
    /// Whether one of its values is a list with elements.
    has_list: bool,
}

/// The evidence on a history's unfamiliar fields.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// One bit for each verb.
    verbs: u64,
    /// The number of successful updates.
    updates: usize,
    /// The number of calls and completions.
    events: usize,
    /// Whether an operation has returned a value other than `null`.
    has_result: bool,
    /// What became of the fields that are not standard fields.
    pub(crate) ledger: Ledger,
    /// The fingerprints of the first written values.
    written: BTreeSet<u64>,
    profiles: BTreeMap<String, Profile>,
}

impl Survey {
    /// Records the call or the completion of an operation, and takes its unfamiliar fields.
    #[inline]
    pub(crate) fn record(
        &mut self,
        verb: Verb,
        operation: &Operation,
        outcome: &Outcome,
        details: &mut Details,
    ) {
        self.count(verb, operation, outcome);
        if !details.unfamiliar.is_empty() || !details.usage.is_empty() {
            self.add_fields(verb, operation, outcome, details);
        }
    }

    /// Records a call or a completion without details.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub(crate) fn count(&mut self, verb: Verb, operation: &Operation, outcome: &Outcome) {
        self.verbs |= 1 << verb as u64;
        self.updates += usize::from(matches!(outcome, Outcome::Ok(_)) && !is_observer(operation));
        self.has_result |=
            matches!(outcome, Outcome::Ok(Reply::Value(value)) if !matches!(value, Value::Null));
        self.events += 1;
        if self.events <= MAX_WRITTEN {
            self.written.extend(operation.arguments().last().map(fingerprint));
        }
    }

    #[inline(never)]
    fn add_fields(&mut self, verb: Verb, operation: &Operation, outcome: &Outcome, details: &mut Details) {
        details.usage.drain(..).for_each(|(path, usage)| self.ledger.record(&path, usage));
        let arguments = &operation.arguments();
        for Unfamiliar { path, value, at, is_typical } in details.unfamiliar.drain(..) {
            if self.profiles.len() < MAX_NAMES || self.profiles.contains_key(&path) {
                let profile = self.profiles.entry(path).or_insert_with_key(|path| {
                    if path.contains('.') {
                        self.ledger.record(path, Usage::Unread);
                    }
                    let marks = Marks::new(path, is_typical);
                    Profile {
                        is_typical,
                        names_data: names_unchecked_data(path),
                        marks,
                        ..Profile::default()
                    }
                });
                profile.add(&Occurrence { verb, operation, arguments, outcome, value, at });
            }
        }
    }

    /// Returns whether the values so far leave no doubt that a field which is named like metadata is metadata.
    pub(crate) fn is_settled(&self, path: &str) -> bool {
        self.profiles.get(path).is_none_or(|profile| {
            !profile.marks.has_success_word() && (profile.is_on_observer || !profile.may_count(path))
        })
    }

    /// Returns the readings of the fields that may be the outcome, the result of lookups, a part of the key or the client.
    /// `lacks_order` says whether the file has no clients, although their order could separate equal timestamps.
    pub(crate) fn ambiguities(
        &self,
        has_keys: bool,
        has_tuples: bool,
        lacks_order: &dyn Fn() -> bool,
        naming: &Naming,
    ) -> Vec<Ambiguity> {
        let lacks_order = !self.profiles.is_empty() && lacks_order();
        let mut found = Vec::new();
        for (path, profile) in &self.profiles {
            // A rule cannot test the members of a list's elements, so the list stands for them.
            if self.profiles.iter().any(|(outer, parent)| parent.has_list && is_inside(path, outer)) {
                continue;
            }
            let (name, field) = (quoted(path), quote_path(path));
            let mut readings = profile.marks.readings(path, self.updates);

            if let Some(verb) = profile.empty_lookup.filter(|&verb| !naming.declares_result(verb))
                && !self.has_result
                && profile.verbs.iter().all(|verb| verb.result_shape() != ResultShape::Ack)
                && !profile.is_typical
                && !profile.marks.is_named
            {
                let premise = format!("{name} is the result of `{verb}`");
                readings.push((Interpretation::new(premise, result_rule(verb, &field)), Effect::Either));
            }

            // One object for each server or client would hide any stale read.
            let Profile { on_updates: Samples(updated), on_observers: Samples(observed), .. } = profile;
            let overlaps = updated.iter().any(|value| observed.contains(value));
            let is_shared = updated.len() > 1 && overlaps;
            let first = updated.first().or(observed.first());
            let varies = updated.iter().chain(observed.iter()).any(|value| Some(value) != first);
            // Numbers in `ns` that reads and updates do not share are nanoseconds.
            let is_time = words(path) == ["ns"] && profile.counts_on_writes && !overlaps;
            let is_namespace = names_namespace(path) && varies && !is_time;
            let may_name_object =
                self.has_result && is_shared && !(names_origin(path) || has_keys && profile.is_typical);
            if profile.flags == [false; 2] && (is_namespace || may_name_object) {
                let key = if has_tuples { ",key=value[0],value=value[1]" } else { "" };
                let rule =
                    if has_keys { format!("{NAMESPACE}={field}{key}") } else { format!("key={field}") };
                // Only a short history of several objects can pass as that of one.
                let is_short = !has_keys && !profile.is_typical && self.updates < MANY_UPDATES;
                let effect = if is_namespace || is_short { Effect::Either } else { Effect::Disruptive };
                readings.push((Interpretation::new(format!("{name} names the object"), rule), effect));
            }
            if lacks_order && profile.flags == [false; 2] && !profile.marks.is_named {
                let client =
                    Interpretation::new(format!("{name} names the client"), format!("client={field}"));
                readings.push((client, Effect::Either));
            }

            let assumed = Interpretation::new(format!("{name} is metadata"), format!("ignore={field}"));
            for (other, effect) in readings {
                found.push(Ambiguity { field: path.clone(), assumed: assumed.clone(), other, effect });
            }
        }
        found
    }

    /// Requires every unfamiliar field so far to look like metadata.
    ///
    /// # Errors
    /// If a field may be a condition or a result.
    pub(crate) fn require_metadata(&self) -> ParseResult<()> {
        for (path, profile) in self.profiles.iter().filter(|(_, profile)| !profile.marks.is_named) {
            let mut matches = profile.matches.iter();
            if let Some((&kind, (verb, value, at))) =
                matches.find(|(kind, _)| self.confirms(path, profile, **kind))
            {
                return Err(RawError::expected(*at, "only metadata in the fields that are not checked")
                    .found(format!("{value} in the field {} of `{verb}`", quoted(path)))
                    .note(format!(
                        "{}; if it depends on neither the stored data nor the outcome, pass {}",
                        advice(kind, *verb, path),
                        option("ignore", path)
                    )));
            }
        }
        Ok(())
    }

    /// Returns whether a field as a whole fits what one of its values resembles.
    fn confirms(&self, path: &str, profile: &Profile, kind: Resemblance) -> bool {
        let (verb, ..) = profile.matches[&kind];
        let is_everywhere =
            profile.verbs.len() > 1 && profile.verbs.len() == self.verbs.count_ones() as usize;
        let is_echo = profile.echoes == profile.updates && profile.on_updates.0.len() > 1;
        // A result would not stay the same on different kinds of update, and neither would a count above 1.
        let is_setting = profile.on_updates.0.len() == 1
            && profile.updates >= MANY_UPDATES
            && (profile.verbs.len() > 1
                || kind == Resemblance::Count
                    && profile.on_updates.0.first() > Some(&1)
                    && profile.echoes < profile.updates);
        let stored = profile.candidates.0.iter().filter(|value| self.written.contains(value)).count();
        match kind {
            _ if profile.is_typical && !(kind == Resemblance::Count && names_number(path)) => false,
            _ if profile.verbs.is_empty() && profile.is_zero_filled => false,
            Resemblance::Data => true,
            // Reads that lack a condition may still have its field, as `false`.
            Resemblance::Flag if profile.flags == [true; 2] => profile.flags_beside_values != [true; 2],
            _ if profile.is_on_observer || is_everywhere || is_echo || is_setting => false,
            Resemblance::Condition | Resemblance::Concatenation => true,
            Resemblance::Flag => verb.sign().is_none() && (verb.takes_conditions() || !verb.adds_elements()),
            Resemblance::Affected => !profile.counts_on_writes,
            Resemblance::Count if names_value_size(path) => verb == Verb::Append,
            Resemblance::Count => profile.may_count(path),
            Resemblance::StoredText => stored > 0,
            // Small integers often coincide with stored values, but the first update of a key has no previous value.
            Resemblance::StoredInteger => {
                2 * stored > profile.candidates.0.len()
                    && (profile.is_zero_filled || profile.updates < self.updates)
            }
        }
    }
}

impl Profile {
    /// Returns whether the field may be a counter's value, a length, a position or a fencing token.
    fn may_count(&self, path: &str) -> bool {
        let starts_low = self.on_updates.0.first() <= Some(&1);
        // The number of a line or of a request never repeats. A log index, which reads leave at 0, starts anywhere.
        self.matches.contains_key(&Resemblance::Count)
            && if names_number(path) {
                starts_low && self.repeats > 0
            } else {
                starts_low || !self.is_zero_filled
            }
    }

    fn add(&mut self, occurrence: &Occurrence<'_>) {
        let Occurrence { verb, operation, arguments, outcome, ref value, at } = *occurrence;
        let is_empty = matches!(outcome, Outcome::Ok(Reply::Value(Value::Null)));
        if is_empty && verb.is_lookup() && matches!(value, Value::Integer(_) | Value::Text(_)) {
            self.empty_lookup = Some(verb);
        }
        if *value == Value::Null || word(value) == Some("") || *outcome == Outcome::Failed {
            return;
        }
        self.has_list |= matches!(value, Value::List(items) if !items.is_empty());
        self.marks.add(occurrence);

        let is_read = is_observer(operation);
        if is_zero_value(value) {
            self.is_zero_filled |= is_read || verb == Verb::Write;
        } else {
            self.verbs.insert(verb);
            self.is_on_observer |= is_read;
        }
        if let Some(flag) = occurrence.flag() {
            self.flags[usize::from(flag)] = true;
            self.flags_beside_values[usize::from(flag)] |=
                is_read && !is_empty && *outcome != Outcome::Unknown;
        }
        if is_read {
            self.on_observers.add(value);
            return;
        }

        self.updates += 1;
        self.echoes += usize::from(arguments.last() == Some(value));
        self.repeats += usize::from(self.on_updates.add(value) && matches!(outcome, Outcome::Ok(_)));
        self.counts_on_writes |= verb == Verb::Write && matches!(value, Value::Integer(2..));
        if let Some(kind) = occurrence.resemblance(self.names_data) {
            self.matches.entry(kind).or_insert_with(|| (verb, quoted(&value.to_string()), at));
            if matches!(kind, Resemblance::StoredText | Resemblance::StoredInteger) {
                self.candidates.add(value);
            }
        }
    }
}

/// Returns an integer itself, or else the FNV-1a hash of a text, so that large values need not be kept.
fn fingerprint(value: &Value) -> u64 {
    if let Value::Integer(number) = value {
        return number.cast_unsigned();
    }
    let bytes = word(value).unwrap_or_default().bytes();
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}
