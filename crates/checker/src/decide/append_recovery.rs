//! Reduces a key with appends, or a list, to a register by recovering which append produced which string.
//!
//! ```text
//! append a, append b, append c     all concurrent
//! read → "ba", read → "bac"        so b was appended to "", a to "b", and c to "ba"
//! ```
//!
//! n concurrent appends can produce n! strings, so a direct search is infeasible at a concurrency of ten.
//! However, almost none of those strings are observed. An observed string ends with the last suffix appended.
//! Removing that suffix gives an earlier value, and so on back to a written or initial value. Elle recovers
//! the versions of a list in the same way (Kingsbury and Alvaro 2020, section 4.2).
//!
//! The result is a register whose values are these strings, which `clusters` or a short search can check. The
//! time is linear in the total length of the observed and written strings, multiplied by the number of
//! distinct suffix lengths.
//!
//! [`as_register`] returns `None` if the history does not determine which append produced which string:
//! - A *required* string (one that was observed, or that an observed string was built from) could have been
//!   produced in two ways.
//! - A failed or pending compare-and-set expects a string that appends can produce but that is not required.
//! - A value cannot be appended to, or an empty string is appended.
//!
//! It also returns `None` if there are too many distinct suffix lengths, or if it reaches its work limit.
//!
//! # Proof
//!
//! A *version* is a value that the object may have at some point. A version is *required* if a successful
//! operation observed or replaced it, or if a required version can only be reached by appending to it. Assume
//! that each required version is produced by at most one append, and in that case by no other operation.
//! - An append that produces a required version is equivalent to a compare-and-set from the previous version
//!   to that one. It must have taken effect on exactly that previous version, because no other operation
//!   produces the observed value.
//! - Any other append is equivalent to a write of a fresh value. Neither its result nor any extension of that
//!   result is required, because an append reaches a required version only from a required version. So no
//!   operation observes the object until the next write, just as after a write whose value is never read.
//!
//! The register and the original object therefore have the same linearizations.

use std::collections::BTreeMap;

use super::LARGE_OBJECT;
use crate::machine::{Class, Classes, Machine as _, RegisterMachine, TextClass, TextMachine};
use crate::search::instance::TimedOperation;
use crate::table::{IndexTable, Interner, PrefixHashes, to_u32};

/// The maximum number of distinct suffix lengths.
const MAX_SUFFIX_LENGTHS: usize = 64;
/// The work limit: bytes examined per byte of observed or written text.
const MAX_WORK_PER_BYTE: usize = 64;

/// A sentinel index that refers to no operation.
const NO_OPERATION: usize = usize::MAX;

/// The version for `null`, which an append treats as the empty string.
const NULL: u32 = 0;
/// The version for the empty string.
const EMPTY: u32 = 1;

/// The register that is equivalent to a key or list.
pub(crate) struct RecoveredRegister {
    pub(crate) machine: RegisterMachine,
    /// One operation for each of the original object's, in the same order.
    pub(crate) operations: Vec<TimedOperation>,
    /// The first update to return, if the recovery relied on it to rule out an append to the initial value.
    premise: Option<usize>,
    /// For each append, the operation whose result shows which string it extended.
    pub(crate) witnesses: Vec<Option<usize>>,
}

impl RecoveredRegister {
    /// Wraps an object that is a register already.
    pub(crate) fn without_appends(machine: RegisterMachine, operations: Vec<TimedOperation>) -> Self {
        Self { machine, witnesses: vec![None; operations.len()], operations, premise: None }
    }

    /// Extends the operations of a contradiction in the register, so that they are also a contradiction in
    /// the original object.
    pub(crate) fn with_premises(&self, indices: &[usize]) -> Vec<usize> {
        let witnesses = indices.iter().filter_map(|&index| self.witnesses[index]);
        let mut extended: Vec<usize> = indices.iter().copied().chain(witnesses).chain(self.premise).collect();
        extended.sort_unstable();
        extended.dedup();
        extended
    }
}

/// Converts the object to a register, or returns `Some(Err(_))` with the indices of operations that are not
/// linearizable. Returns `None` if the appends cannot be recovered.
pub(crate) fn as_register(
    machine: &TextMachine,
    operations: &[TimedOperation],
) -> Option<Result<RecoveredRegister, Vec<usize>>> {
    let mut recovery = Recovery::new(machine, operations)?;
    recovery.find_versions()?;
    recovery.mark_feasible();
    Some(match recovery.attribute()? {
        Ok(()) => Ok(recovery.into_register()),
        Err(indices) => Err(indices),
    })
}

/// An append of the given class that produces a version from the version `before`.
#[derive(Clone, Copy, Debug)]
struct Derivation {
    class: u32,
    before: u32,
}

/// A value that the object may have had.
#[derive(Clone, Debug, Default)]
struct Version<'m> {
    /// `None` if the value is not a string.
    text: Option<&'m str>,
    /// The number of writes and compare-and-sets that store this value, and the earliest call among them.
    writers: u32,
    first_written: i64,
    derivations: Vec<Derivation>,
    is_feasible: bool,
    /// An operation whose result makes this version required, or [`NO_OPERATION`].
    required_by: usize,
}

/// The appends that share one suffix: the index of the last one, and how many there are.
#[derive(Clone, Copy, Debug)]
struct Appends {
    operation: usize,
    count: u32,
}

struct Recovery<'m> {
    machine: &'m TextMachine,
    operations: &'m [TimedOperation],
    /// Indexed by operation class.
    appends: Vec<Appends>,
    /// The appended strings. `suffix_classes` holds the operation class of each string.
    suffixes: Interner<&'m str>,
    suffix_classes: Vec<u32>,
    suffix_lengths: Vec<usize>,
    versions: Vec<Version<'m>>,
    table: IndexTable,
    prefix_hashes: PrefixHashes,
    /// The version for each state of the text machine, once it has been created.
    version_by_state: Vec<Option<u32>>,
    initial: u32,
    /// The successful update that returned first. The initial value is gone after its return.
    first_update: usize,
    /// Whether the recovery relied on `first_update` to rule out a derivation.
    uses_first_update: bool,
    /// For each attributed append, the versions before and after it.
    attributed: Vec<Option<(u32, u32)>>,
    total_length: usize,
    work: usize,
}

impl<'m> Recovery<'m> {
    fn new(machine: &'m TextMachine, operations: &'m [TimedOperation]) -> Option<Self> {
        if machine.has_unappendable_value() {
            return None;
        }
        let mut appends = vec![Appends { operation: NO_OPERATION, count: 0 }; machine.classes().len()];
        let (mut suffixes, mut suffix_classes) = (Interner::default(), Vec::new());
        for (class, class_id) in machine.classes().iter().zip(0..) {
            if let TextClass::Append(suffix) = class {
                suffixes.intern(&**suffix);
                suffix_classes.push(class_id);
            }
        }
        let mut first_update = NO_OPERATION;
        for (index, operation) in operations.iter().enumerate() {
            let class = &machine.classes()[operation.class as usize];
            if let TextClass::Append(suffix) = class {
                if suffix.is_empty() {
                    return None;
                }
                let entry = &mut appends[operation.class as usize];
                *entry = Appends { operation: index, count: entry.count + 1 };
            }
            let is_update = !matches!(class, TextClass::Read(_) | TextClass::FailedSwap(_));
            if let Some(returned) = operation.returned
                && is_update
                && (first_update == NO_OPERATION || Some(returned) < operations[first_update].returned)
            {
                first_update = index;
            }
        }
        let mut suffix_lengths: Vec<usize> =
            (0..to_u32(suffixes.len())).map(|id| suffixes.get(id).len()).collect();
        suffix_lengths.sort_unstable();
        suffix_lengths.dedup();
        (suffix_lengths.len() <= MAX_SUFFIX_LENGTHS).then(|| Self {
            machine,
            operations,
            appends,
            suffixes,
            suffix_classes,
            suffix_lengths,
            versions: Vec::new(),
            table: IndexTable::default(),
            prefix_hashes: PrefixHashes::default(),
            version_by_state: Vec::new(),
            initial: NULL,
            first_update,
            uses_first_update: false,
            attributed: vec![None; operations.len()],
            total_length: 0,
            work: 0,
        })
    }

    fn class(&self, index: usize) -> &'m TextClass {
        &self.machine.classes()[self.operations[index].class as usize]
    }

    /// Finds every version from which an observed or written value may derive.
    fn find_versions(&mut self) -> Option<()> {
        for text in [None, Some("")] {
            self.add_version(text);
        }
        self.initial = self.version(self.machine.initial())?;
        for (index, operation) in self.operations.iter().enumerate() {
            let written = match *self.class(index) {
                TextClass::Read(value) | TextClass::FailedSwap(value) => {
                    self.version(value)?;
                    continue;
                }
                TextClass::Write(value) => value,
                TextClass::Swap(expected, value) => {
                    self.version(expected)?;
                    value
                }
                TextClass::Append(_) => continue,
            };
            let written = self.version(written)?;
            let version = &mut self.versions[written as usize];
            version.writers += 1;
            version.first_written = version.first_written.min(operation.call);
        }
        Some(())
    }

    /// Returns the version for a state of the text machine, creating it if necessary.
    fn version(&mut self, state: u32) -> Option<u32> {
        if state as usize >= self.version_by_state.len() {
            self.version_by_state.resize(state as usize + 1, None);
        }
        if let Some(known) = self.version_by_state[state as usize] {
            return Some(known);
        }
        let version = match self.machine.text_of(state) {
            Some("") => EMPTY,
            Some(text) => self.version_of_text(text)?,
            None if self.machine.is_null(state) => NULL,
            None => self.add_version(None),
        };
        self.version_by_state[state as usize] = Some(version);
        Some(version)
    }

    fn known_version(&self, state: u32) -> u32 {
        self.version_by_state[state as usize].expect("all versions have been created")
    }

    fn add_version(&mut self, text: Option<&'m str>) -> u32 {
        let id = to_u32(self.versions.len());
        self.versions.push(Version {
            text,
            first_written: i64::MAX,
            required_by: NO_OPERATION,
            ..Version::default()
        });
        id
    }

    /// Returns the version for `text`, also creating those that it may derive from. Returns `None` if the
    /// work limit is exceeded.
    fn version_of_text(&mut self, text: &'m str) -> Option<u32> {
        self.total_length += text.len();
        self.work += text.len();
        let mut prefix_hashes = std::mem::take(&mut self.prefix_hashes);
        let hashes = prefix_hashes.of(text);
        // The versions of this string's prefixes, by length, and their derivations.
        let mut prefixes: BTreeMap<usize, u32> = BTreeMap::new();
        let mut derivations: Vec<(u32, u32, usize)> = Vec::new();
        let mut worklist = vec![text.len()];
        while let Some(length) = worklist.pop() {
            if prefixes.contains_key(&length) {
                continue;
            }
            let prefix = &text[..length];
            let (versions, work) = (&self.versions, &mut self.work);
            let (version, known) =
                self.table.find_or_insert(hashes[length], to_u32(versions.len()), |version| {
                    *work += length;
                    versions[version as usize].text == Some(prefix)
                });
            prefixes.insert(length, version);
            if known {
                continue;
            }
            self.add_version(Some(prefix));
            for &suffix_length in &self.suffix_lengths {
                let Some(suffix_start) = length
                    .checked_sub(suffix_length)
                    .filter(|&suffix_start| text.is_char_boundary(suffix_start))
                else {
                    continue;
                };
                self.work += suffix_length;
                if let Some(suffix) = self.suffixes.find(&&prefix[suffix_start..]) {
                    derivations.push((version, self.suffix_classes[suffix as usize], suffix_start));
                    if suffix_start > 0 {
                        worklist.push(suffix_start);
                    }
                }
            }
            if self.work / MAX_WORK_PER_BYTE > self.total_length + self.operations.len() {
                return None;
            }
        }
        for (version, class, suffix_start) in derivations {
            let derivations = &mut self.versions[version as usize].derivations;
            match prefixes.get(&suffix_start) {
                Some(&before) => derivations.push(Derivation { class, before }),
                None => derivations.extend([NULL, EMPTY].map(|before| Derivation { class, before })),
            }
        }
        self.prefix_hashes = prefix_hashes;
        Some(prefixes[&text.len()])
    }

    /// Marks the feasible versions, which are initial, written, or derived from a feasible version. Removes
    /// the derivations that start from an infeasible version or that real-time order rules out.
    fn mark_feasible(&mut self) {
        let mut by_length: Vec<u32> = (0..to_u32(self.versions.len())).collect();
        anachron_sorted::by_key(&mut by_length, |&version| {
            self.versions[version as usize].text.map_or(0, str::len)
        });
        for id in by_length {
            let mut derivations = std::mem::take(&mut self.versions[id as usize].derivations);
            derivations.retain(|derivation| self.is_feasible(*derivation));
            let version = &mut self.versions[id as usize];
            version.is_feasible = version.writers > 0 || id == self.initial || !derivations.is_empty();
            version.derivations = derivations;
        }
    }

    fn is_feasible(&mut self, derivation: Derivation) -> bool {
        let before = &self.versions[derivation.before as usize];
        if !before.is_feasible {
            return false;
        }
        let Appends { operation, count } = self.appends[derivation.class as usize];
        if derivation.before > EMPTY || count > 1 {
            return true;
        }
        // The first append may extend either `null` or the empty string. Real-time order usually determines
        // which.
        let append = &self.operations[operation];
        if append.returned.is_none_or(|returned| before.first_written <= returned) && before.writers > 0 {
            return true;
        }
        let is_too_late = self.first_update != NO_OPERATION
            && self.operations[self.first_update].returned < Some(append.call);
        let is_initial = derivation.before == self.initial;
        self.uses_first_update |= is_initial && is_too_late;
        is_initial && !is_too_late
    }

    /// Attributes each required version to the append that produced it. Returns `None` if that is ambiguous,
    /// and `Some(Err(_))` with the indices of the operations involved if one append produced two versions.
    fn attribute(&mut self) -> Option<Result<(), Vec<usize>>> {
        let mut required: Vec<(u32, usize)> = Vec::new();
        let mut compared: Vec<u32> = Vec::new();
        for (index, operation) in self.operations.iter().enumerate() {
            match *self.class(index) {
                TextClass::Read(value) | TextClass::Swap(value, _) if operation.returned.is_some() => {
                    required.push((self.known_version(value), index));
                }
                TextClass::FailedSwap(value) | TextClass::Swap(value, _) => {
                    compared.push(self.known_version(value));
                }
                _ => {}
            }
        }
        if self.operations.len() >= LARGE_OBJECT {
            // The earliest witnesses show when a violation became certain, which saves checking many prefixes.
            anachron_sorted::by_cached_key(&mut required, |&(_, index)| self.operations[index].returned);
            required.reverse();
        }
        while let Some((id, witness)) = required.pop() {
            let version = &mut self.versions[id as usize];
            if version.required_by != NO_OPERATION {
                continue;
            }
            version.required_by = witness;
            let Some(derivation) = version.derivations.first().copied() else { continue };
            let appends = self.appends[derivation.class as usize];
            let is_unambiguous = version.derivations.len() == 1
                && appends.count == 1
                && version.writers == 0
                && id != self.initial;
            if !is_unambiguous {
                return None;
            }
            if let Some((_, other_version)) = self.attributed[appends.operation] {
                let mut indices =
                    vec![appends.operation, witness, self.versions[other_version as usize].required_by];
                indices.extend(self.premise());
                indices.sort_unstable();
                indices.dedup();
                return Some(Err(indices));
            }
            self.attributed[appends.operation] = Some((derivation.before, id));
            required.push((derivation.before, witness));
        }
        let is_resolved = |&id: &u32| {
            let version = &self.versions[id as usize];
            version.required_by != NO_OPERATION || version.derivations.is_empty()
        };
        compared.iter().all(is_resolved).then_some(Ok(()))
    }

    fn premise(&self) -> Option<usize> {
        Some(self.first_update).filter(|_| self.uses_first_update)
    }

    fn into_register(self) -> RecoveredRegister {
        let mut classes = Classes::default();
        let mut next_fresh = to_u32(self.versions.len());
        let version = |value: u32| self.known_version(value);
        let operations = self.operations.iter().enumerate().map(|(index, operation)| {
            let class = match *self.class(index) {
                TextClass::Read(value) => Class::Read(version(value)),
                TextClass::FailedSwap(value) => Class::FailedSwap(version(value)),
                TextClass::Write(value) => Class::Write(version(value)),
                TextClass::Swap(expected, new) => Class::Swap(version(expected), version(new)),
                TextClass::Append(_) => self.attributed[index].map_or_else(
                    || {
                        next_fresh += 1;
                        Class::Write(next_fresh - 1)
                    },
                    |(before, after)| Class::Swap(before, after),
                ),
            };
            TimedOperation { class: classes.intern(class), ..*operation }
        });
        let operations = operations.collect();
        let witness = |after: u32| self.versions[after as usize].required_by;
        RecoveredRegister {
            machine: RegisterMachine::new(self.initial, classes),
            operations,
            premise: self.premise(),
            witnesses: self.attributed.iter().map(|append| append.map(|(_, after)| witness(after))).collect(),
        }
    }
}
