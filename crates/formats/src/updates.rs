//! Turns operations with a condition or an additional result into [`Command`]s.
//!
//! ```text
//! put b → a                 a write that returns the previous value
//! delete → 0                a delete that found no value
//! put b if-match e1 → 412   a conditional write whose condition did not hold
//! ```
//!
//! The meaning of a result such as `1` or `null` depends on the other results of the same kind of operation, so
//! this runs after the entire file has been read. It never depends on whether the history would pass.

mod build;
mod meaning;
mod store;

use std::cell::LazyCell;
use std::collections::BTreeMap;

use anachron_history::History;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_syntax::error::{ParseResult, quoted};
use anachron_vocabulary::command::Command;
use anachron_vocabulary::{Operation, OperationId, Outcome, Value};
pub(super) use store::{empty_strings_to_null, implied_zero, map_values, replace_with_null};

use super::ambiguity::{Ambiguities, Ambiguity, ENOUGH_ZEROS, Effect, Interpretation};
use super::details::{Detail, Details, Flag, Role, Side, as_bool, boolean, is_zero_value};
use super::naming::quote_path;
use super::verb::Verb;
use super::{Note, Parsed, ReadOptions, Reading, unmodelled};

/// The conditions and results that are collected while a history is read.
#[derive(Default)]
pub(super) struct Updates {
    /// The record index, verb and result of each update whose result may be a bare acknowledgement.
    /// Nearly all are `null`, which is stored as `None` to save memory.
    acks: Vec<(OperationId, Verb, Option<Box<Value>>)>,
    /// Whether an operation may become a command without having an entry.
    has_batch_or_increment: bool,
    /// The operations that need interpreting, by record index.
    entries: BTreeMap<usize, Entry>,
    /// Whether each update adds exactly 1 to its key's version, as in Jepsen's `[version value]` registers.
    pub(super) counts_versions: bool,
}

/// An operation that needs interpreting.
struct Entry {
    verb: Verb,
    /// The offset of the operation in the file.
    at: usize,
    details: Details,
}

impl Entry {
    fn find(&self, role: Role) -> Option<&Detail> {
        self.details.fields.iter().find(|detail| detail.role == role)
    }

    fn is_conditional(&self) -> bool {
        self.verb == Verb::PutIfAbsent || self.details.fields.iter().any(|detail| detail.role.is_condition())
    }

    /// Returns the result whose meaning must be inferred.
    fn result(&self) -> Option<&Value> {
        self.find(Role::Result).map(|detail| &detail.value).or(self.details.ack.as_ref())
    }
}

impl Updates {
    /// Examines a new operation, which spares most histories several passes over their records.
    #[inline]
    pub(super) fn inspect(&mut self, operation: &Operation) {
        self.has_batch_or_increment |= store::batch(operation).is_some()
            || matches!(operation, Operation::Increment(_) | Operation::Add(_) | Operation::Command(_));
    }

    /// Takes the screened details of the call or the return, at offset `at`, of the record at `index`.
    #[inline(always)]
    #[allow(clippy::inline_always)] // runs for each record, and the call costs as much as the work
    pub(super) fn record(&mut self, index: usize, verb: Verb, at: usize, details: &mut Details) {
        if let Some(ack) = details.ack.take() {
            self.acks.push((
                OperationId::from_index(index),
                verb,
                (ack != Value::Null).then(|| Box::new(ack)),
            ));
        }
        if !details.fields.is_empty() || verb.is_command() {
            self.entry(index, verb, at).details.fields.append(&mut details.fields);
        }
    }

    /// Returns whether the record at `index` has a condition or is otherwise known not to be a plain operation.
    pub(super) fn contains(&self, index: usize) -> bool {
        self.entries.contains_key(&index)
    }

    pub(super) fn has_entries(&self) -> bool {
        !self.entries.is_empty()
    }

    fn entry(&mut self, index: usize, verb: Verb, at: usize) -> &mut Entry {
        self.entries.entry(index).or_insert_with(|| Entry { verb, at, details: Details::default() })
    }

    /// Rewrites the operations.
    ///
    /// # Errors
    /// If a condition or a result cannot be checked.
    pub(super) fn finish(mut self, reading: &mut Reading, options: &ReadOptions) -> ParseResult<()> {
        let Parsed { history, notes, facts, .. } = &mut reading.parsed;
        if let Some(detail) = self.drop_unset_fields(history) {
            report_unset_result(detail, history, notes, &mut reading.ambiguities);
        }
        if self.entries.is_empty() && !self.has_batch_or_increment {
            reading.may_have_increments = false;
            return Ok(());
        }

        let has_batches = store::has_batches(history);
        notes.extend(self.fill_omitted_flags(history));
        if let Some(at) = self.entries.values().next().map(|entry| entry.at) {
            for (id, verb, ack) in std::mem::take(&mut self.acks) {
                self.entry(id.index(), verb, at).details.ack = Some(ack.map_or(Value::Null, |ack| *ack));
            }
            let meanings =
                meaning::infer_all(history, &mut self.entries, has_batches, options.has_strings, notes)?;
            let versions =
                self.entries.iter().map(|(&index, entry)| (index, entry.verb, entry.find(Role::Version)));
            if let Some((problem, counters)) =
                unmodelled::check_versions(history, versions, self.counts_versions)
            {
                facts.unchecked = Some(problem);
                reading.version_counters = counters;
            }
            let has_tags = self.entries.values().any(|entry| entry.find(Role::IfMatch).is_some());
            for (index, entry) in &self.entries {
                let meaning = meanings.get(&meaning::group(entry)).copied().unwrap_or_default();
                build::rewrite(&mut history.records[*index], entry, meaning, has_tags)?;
            }
            store::mark_effective_deletes(history, &self.entries);
            store::resolve_tags(history, &self.entries)?;
            store::merge_into_map(history);
        }
        if has_batches {
            store::mark_batches(history);
        }
        store::combine_writes_and_increments(history);
        Ok(())
    }

    /// Reads an omitted flag as `false`, as Go's `omitempty` requires, if deletes or conditional updates of the same kind have
    /// that flag and it is never `false`.
    fn fill_omitted_flags(&mut self, history: &History) -> Option<Note> {
        let is_answer = |detail: &&Detail| {
            matches!(detail.role, Role::Flag(Flag::Applied | Flag::Swapped | Flag::Existed | Flag::Removed))
        };
        let mut flags: SortedMap<(Verb, bool), Option<Detail>> = SortedMap::new();
        for entry in
            self.entries.values().filter(|entry| entry.verb == Verb::Delete || entry.is_conditional())
        {
            for detail in entry.details.fields.iter().filter(is_answer) {
                let flag = flags.entry(meaning::group(entry)).or_insert_with(|| Some(detail.clone()));
                flag.take_if(|flag| flag.path != detail.path || is_zero_value(&detail.value));
            }
        }
        flags.values().flatten().next()?;
        let has_result: SortedSet<usize> = self
            .acks
            .iter()
            .filter(|(.., ack)| !ack.as_deref().is_none_or(is_zero_value))
            .map(|(id, ..)| id.index())
            .collect();
        let mut note = None;
        for (index, record) in history
            .records
            .iter()
            .enumerate()
            .filter(|(index, record)| is_ok(record) && !has_result.contains(index))
        {
            let group = match self.entries.get(&index) {
                Some(entry)
                    if entry.details.fields.iter().any(|detail| {
                        is_answer(&detail) || matches!(detail.role, Role::Result | Role::Rejected)
                    }) =>
                {
                    continue;
                }
                Some(entry) => meaning::group(entry),
                None if record.operation == Operation::Delete => (Verb::Delete, false),
                None => continue,
            };
            if let Some(Some(flag)) = flags.get(&group) {
                self.entry(index, group.0, flag.at)
                    .details
                    .fields
                    .push(Detail { value: boolean(false), ..flag.clone() });
                note = Some(Note::ResultsAs {
                    operation: group.0.to_string(),
                    meaning: "`false` where it is omitted",
                });
            }
        }
        note
    }

    /// Removes the results that a kind of operation never sets. Go writes every field of a struct, and a table has
    /// every column in every row, so each put may have `"Found":false` or a previous value of `null`.
    ///
    /// A store whose deletes never find their key may write the same bytes, so this returns such a field if deletes have
    /// no other result.
    fn drop_unset_fields(&mut self, history: &History) -> Option<Detail> {
        let (mut set, mut on_writes) = (SortedSet::new(), SortedSet::new());
        for entry in self.entries.values() {
            for detail in &entry.details.fields {
                if !is_zero_value(&detail.value) {
                    set.insert((entry.verb, detail.path.clone()));
                }
                if entry.verb == Verb::Write {
                    on_writes.insert(detail.path.clone());
                }
            }
        }
        // An unset field has the zero of its type. Among strings, a delete's `false` or 0 is therefore an answer.
        let stored = LazyCell::new(|| {
            let values = history.records.iter().filter_map(|record| record.operation.arguments().pop());
            values.fold([false; 2], |[flags, numbers], value| {
                [flags || is_flag(&value), numbers || is_number(&value)]
            })
        });
        let is_stored_type = |zero: &Value| (!is_flag(zero) || stored[0]) && (!is_number(zero) || stored[1]);
        // Without a successful update of another kind, nothing shows which fields all updates have.
        let has_other_updates = history
            .records
            .iter()
            .any(|record| is_ok(record) && !matches!(record.operation, Operation::Read | Operation::Delete));
        let mut ambiguous: Option<Detail> = None;
        self.entries.retain(|_, entry| {
            let (verb, is_conditional) = (entry.verb, entry.is_conditional());
            entry.details.fields.retain(|detail| {
                let may_be_unset = match detail.role {
                    Role::Rejected => return is_conditional,
                    Role::Flag(Flag::Applied) => false,
                    Role::Flag(Flag::Removed) => !matches!(verb, Verb::Delete | Verb::GetAndDelete),
                    _ if is_conditional || verb.is_command() => false,
                    _ if verb == Verb::Delete => {
                        (detail.side == Side::Response || detail.side == Side::Line && is_shared_flag(detail))
                            && (on_writes.contains(&detail.path) || !has_other_updates)
                            || detail.path.eq_ignore_ascii_case("value")
                                && !matches!(detail.role, Role::Flag(_) | Role::Previous)
                                && is_stored_type(&detail.value)
                    }
                    Role::Flag(_) => {
                        // The flags of reads and compare-and-sets have already been applied, so they are not in `set`.
                        is_shared_flag(detail) || set.iter().any(|(_, path)| *path == detail.path)
                    }
                    Role::Previous => false,
                    _ => detail.side == Side::Response,
                };
                let is_kept = !may_be_unset || set.contains(&(verb, detail.path.clone()));
                let may_say_absent = verb == Verb::Delete
                    && detail.role != Role::Flag(Flag::Swapped)
                    && detail.side != Side::Request
                    && as_bool(&detail.value) == Some(false);
                // `found` is more likely to be the answer than `value`.
                if !is_kept
                    && may_say_absent
                    && !ambiguous.as_ref().is_some_and(|other| is_flag(&other.value))
                {
                    ambiguous = Some(detail.clone());
                }
                is_kept
            });
            !entry.details.fields.is_empty() || verb.is_command()
        });
        let is_answer =
            |detail: &Detail| matches!(detail.role, Role::Result | Role::Previous | Role::Flag(_));
        let has_answer =
            |entry: &Entry| entry.verb == Verb::Delete && entry.details.fields.iter().any(is_answer);
        ambiguous.filter(|_| !self.entries.values().any(has_answer))
    }
}

/// Returns whether a field is a flag such as `found` or `swapped`, which updates have only because other operations do.
fn is_shared_flag(detail: &Detail) -> bool {
    let name = detail.path.to_ascii_lowercase();
    matches!(detail.role, Role::Flag(_))
        && !["existed", "created", "replaced"].iter().any(|end| name.ends_with(end))
}

/// Reports a field that is 0 or `false` in every delete. If there are few deletes, they may all have missed their keys.
fn report_unset_result(
    detail: Detail,
    history: &History,
    notes: &mut Vec<Note>,
    ambiguities: &mut Ambiguities,
) {
    let Detail { path, role, side, .. } = detail;
    let is_flag = matches!(role, Role::Flag(_));
    // A rule only for deletes would hide a flag such as `found` from reads, which need it.
    let rule = format!("{}existed={}", if is_flag { "" } else { "delete." }, quote_path(&path));
    let mut deletes = history.records.iter().filter(|record| record.operation == Operation::Delete);
    if side == Side::Response && !is_flag || deletes.nth(ENOUGH_ZEROS - 1).is_some() {
        notes.push(Note::UnsetResult { rule, field: path });
        return;
    }

    let premise = format!("{} says whether `delete` found its key", quoted(&path));
    ambiguities.open.push(Ambiguity {
        assumed: Interpretation::unset(Verb::Delete, &path),
        other: Interpretation::new(premise, rule),
        field: path,
        effect: Effect::Stricter,
    });
}

fn is_flag(value: &Value) -> bool {
    matches!(value, Value::Literal(text) if matches!(&**text, "true" | "false"))
}

fn is_number(value: &Value) -> bool {
    match value {
        Value::Integer(_) => true,
        Value::Literal(text) => text.parse::<f64>().is_ok(),
        _ => false,
    }
}

/// Returns the command that behaves like a record's operation.
fn as_command(record: &anachron_history::Record) -> Command {
    Command::new(record.operation.clone())
}

fn is_ok(record: &anachron_history::Record) -> bool {
    matches!(record.outcome, Outcome::Ok(_))
}
