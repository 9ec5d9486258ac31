//! Verifies that a counterexample omits only mutations that none of its operations can observe.
//!
//! ```text
//! w(1) ├──┤
//! w(2)        ├──┤
//! w(3)     ├──────┤
//! r→1                 ├──┤     r requires 1, which w(3) does not write: w(3) may be omitted
//! ```
//!
//! An object consists of *cells* that each hold one value. A register is one cell, and so is a lock (free or
//! held). A set has one cell per element (present or absent). An operation may *require* a value in a cell,
//! and may *write* one. The counterexample's *required* operations are those that must take effect.
//!
//! A mutation `u` may be omitted if each included operation `o` that `u` could satisfy in some cell is
//! either:
//! - *earlier*: `o` returned before `u` was called; or
//! - *shielded*: a required operation lies between the two in real time, and either writes that cell or
//!   requires a value there that `u` does not write.
//!
//! A mutation may also be omitted if it is:
//! - *late*: it was called after all required operations had returned; or
//! - *overwritten*: it returned before any required operation was called, and every required operation either
//!   replaces the entire state or was called after the return of a required operation that does.
//!
//! Observers may always be omitted.
//!
//! One more rule exists for readability and is not needed for the proof: if an operation requires a value
//! that was written, one write of that value must be included. This keeps a read in a register's
//! counterexample from looking like a garbage read. The rule applies only to non-initial values of registers,
//! mutexes, and key-value objects that do not mix appends with compare-and-sets.
//!
//! # Proof
//!
//! Take a linearization, truncate it after the last required operation, and remove all omitted observers. If
//! the first required operation replaces the entire state, also remove everything before it. Let `u` be the
//! last omitted mutation that remains, and suppose that a later operation `o` observes the value that `u`
//! wrote to some cell. Then no operation between them writes that cell, and those that read it observe the
//! same value. So `o` is neither earlier nor shielded, which contradicts the rule. Hence nothing observes
//! `u`, and the order is legal without it. Repeat until only included operations remain.
//!
//! **Strings.** The value of a key with appends contains every suffix appended since the last write. An
//! operation that reads a string may observe an append anywhere in it, and a write as its prefix. A failed
//! compare-and-set may observe any mutation. An append requires a string or null.
//!
//! **Full reads of a set** access every cell. An element in their results is relevant if no mutation that
//! affects it is missing, and is ignored otherwise. This is sound because a linearization remains legal when
//! all operations on an element are removed and the element is removed from every read result.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::{Record, Timestamp};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::records::{ObjectRecords, included_ids, read_elements};
use super::{CounterexampleOperation, Flaw, OperationForm};
use crate::{CheckOptions, Model};

static NULL: Value = Value::Null;
/// `FREE` and `HELD` are the values of a lock's cell. For a set element, they mean absent and present.
static FREE: Value = Value::Integer(0);
static HELD: Value = Value::Integer(1);

/// A part of an object that holds one value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Cell<'h> {
    Object,
    Element(&'h Value),
    Register(&'h str),
}

/// The value that an operation requires in a cell.
#[derive(Clone, Copy, Debug)]
enum Precondition<'h> {
    Any,
    OneOf([&'h Value; 2]),
    NoneOf([&'h Value; 2]),
    /// A value that can be appended to.
    Appendable,
}

/// The contents of a cell after a mutation.
#[derive(Clone, Copy, Debug)]
enum Effect<'h> {
    Value(&'h Value),
    /// This value, or a string with this prefix. Null counts as the empty prefix.
    Prefix(&'h Value),
    /// A string that contains this substring.
    Substring(&'h str),
}

impl<'h> Precondition<'h> {
    fn equal_to(value: &'h Value) -> Self {
        Self::OneOf([value; 2])
    }

    /// Returns whether the effect could be what satisfies this precondition. `Any` depends on no effect, so
    /// it gives `false`.
    fn is_satisfied_by(self, effect: Effect<'h>) -> bool {
        let matches = |value: &Value| match (effect, value) {
            (Effect::Prefix(Value::Null), Value::Text(_)) => true,
            (Effect::Prefix(Value::Text(prefix)), Value::Text(text)) => text.starts_with(&**prefix),
            (Effect::Value(written) | Effect::Prefix(written), _) => written == value,
            (Effect::Substring(suffix), Value::Text(text)) => text.contains(suffix),
            (Effect::Substring(_), _) => false,
        };
        match self {
            Self::Any => false,
            Self::OneOf(values) => values.into_iter().any(matches),
            Self::NoneOf(values) => match effect {
                Effect::Value(written) => !values.contains(&written),
                Effect::Prefix(_) | Effect::Substring(_) => true,
            },
            Self::Appendable => !matches!(effect, Effect::Substring(_)),
        }
    }
}

/// An operation's access to one cell.
struct Access<'h> {
    cell: Cell<'h>,
    precondition: Precondition<'h>,
    effect: Option<Effect<'h>>,
}

/// Whether the object has appends and, if so, whether it can hold a value that cannot be appended to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Appends {
    None,
    AlwaysLegal,
    MaybeIllegal,
}

/// Returns whether a value can be appended to.
fn is_appendable(value: &Value) -> bool {
    matches!(value, Value::Null | Value::Text(_))
}

/// Returns an operation's accesses to cells. The caller handles full reads of a set with [`read_elements`].
fn cell_accesses<'h>(record: &'h Record, form: OperationForm, appends: Appends) -> Vec<Access<'h>> {
    let reply = match &record.outcome {
        Outcome::Ok(reply) if form != OperationForm::AsWrite => Some(reply),
        _ => None,
    };
    let succeeded = if let Some(Reply::Answer(succeeded)) = reply { Some(*succeeded) } else { None };
    let access = |precondition: Precondition<'h>, effect: Option<&'h Value>| {
        let effect = effect.map(|value| match appends {
            Appends::None => Effect::Value(value),
            Appends::AlwaysLegal | Appends::MaybeIllegal => Effect::Prefix(value),
        });
        vec![Access { cell: Cell::Object, precondition, effect }]
    };
    // A conditional update from one of the `expected` values to `new`, or a blind write if it is weakened to
    // one.
    let swap = |expected: [&'h Value; 2], new: &'h Value| match (form, succeeded) {
        (OperationForm::AsWrite, _) => access(Precondition::Any, Some(new)),
        (_, Some(false)) => access(Precondition::NoneOf(expected), None),
        _ => access(Precondition::OneOf(expected), (expected != [new; 2]).then_some(new)),
    };
    match &record.operation {
        Operation::Read => match reply {
            Some(Reply::Value(seen)) => access(Precondition::equal_to(seen), None),
            _ => Vec::new(),
        },
        Operation::Write(value) => access(Precondition::Any, Some(value)),
        Operation::Delete => access(Precondition::Any, Some(&NULL)),
        Operation::CompareAndSet { expected, new } => swap([expected; 2], new),
        Operation::Append(Value::Text(suffix)) => {
            let precondition =
                if appends == Appends::MaybeIllegal { Precondition::Appendable } else { Precondition::Any };
            vec![Access { cell: Cell::Object, precondition, effect: Some(Effect::Substring(suffix)) }]
        }
        Operation::Acquire => swap([&FREE; 2], &HELD),
        Operation::Release => swap([&HELD; 2], &FREE),
        Operation::AcquireAs(owner) => swap([&NULL; 2], owner),
        Operation::ReleaseAs(owner) => swap([owner; 2], &NULL),
        Operation::Claim(candidate) => swap([&NULL, candidate], candidate),
        Operation::Resign(candidate) => swap([candidate; 2], &NULL),
        Operation::Add(element) | Operation::Remove(element) | Operation::Contains(element) => {
            let [before, after] = match record.operation {
                Operation::Add(_) => [&FREE, &HELD],
                _ => [&HELD, &FREE],
            };
            let (precondition, effect) = match (&record.operation, succeeded) {
                (Operation::Contains(_), None) => return Vec::new(),
                (Operation::Contains(_), Some(present)) => {
                    (Precondition::equal_to(if present { &HELD } else { &FREE }), None)
                }
                (_, Some(true)) => (Precondition::equal_to(before), Some(Effect::Value(after))),
                (_, Some(false)) => (Precondition::equal_to(after), None),
                (_, None) => (Precondition::Any, Some(Effect::Value(after))),
            };
            vec![Access { cell: Cell::Element(element), precondition, effect }]
        }
        Operation::MultiRead(_) | Operation::MultiWrite(_) | Operation::Transaction(_) => {
            register_accesses(&record.operation, reply)
        }
        _ => Vec::new(),
    }
}

/// Returns the accesses of an operation on multiple registers.
fn register_accesses<'h>(operation: &'h Operation, reply: Option<&'h Reply>) -> Vec<Access<'h>> {
    let results: &[Value] = match reply {
        Some(Reply::Value(Value::List(list))) => list,
        _ => &[],
    };
    let mut accesses: SortedMap<&str, Access<'h>> = SortedMap::new();
    let mut add_access = |register: &'h str, read: Option<&'h Value>, written: Option<&'h Value>| {
        let empty = Access { cell: Cell::Register(register), precondition: Precondition::Any, effect: None };
        let access = accesses.entry(register).or_insert(empty);
        if let Some(value) = written {
            access.effect = Some(Effect::Value(value));
        } else if let (Some(seen), None) = (read, access.effect) {
            // A read that follows a write in the same transaction does not observe other transactions.
            access.precondition = match (operation, seen) {
                // A transaction reads an absent register as null or as an empty list.
                (Operation::Transaction(_), Value::List(list)) if list.is_empty() => {
                    Precondition::OneOf([&NULL, seen])
                }
                _ => Precondition::equal_to(seen),
            };
        }
    };
    match operation {
        Operation::MultiRead(names) => {
            names.iter().zip(results).for_each(|(name, seen)| add_access(name, Some(seen), None));
        }
        Operation::MultiWrite(pairs) => {
            pairs.iter().for_each(|(name, value)| add_access(name, None, Some(value)));
        }
        Operation::Transaction(steps) => {
            for (index, step) in steps.iter().enumerate() {
                let written = match step {
                    // A transaction may read an empty list as null.
                    Step::Write(_, Value::List(list)) if list.is_empty() => Some(&NULL),
                    Step::Write(_, value) => Some(value),
                    _ => None,
                };
                add_access(step.register(), results.get(index), written);
            }
        }
        _ => {}
    }
    accesses.into_values().collect()
}

/// A mutation of one cell.
#[derive(Clone, Copy, Debug)]
struct Mutation<'h> {
    id: OperationId,
    record: &'h Record,
    effect: Effect<'h>,
    /// The latest return among this mutation and those of the same cell that were called before it. `None` if
    /// one of them never returned.
    latest_return: Option<Timestamp>,
}

/// All mutations of an object, grouped by cell and sorted by call time.
#[derive(Debug)]
pub(super) struct Mutations<'h> {
    appends: Appends,
    /// Whether a counterexample must include one write of each value that it requires.
    needs_source_write: bool,
    by_cell: SortedMap<Cell<'h>, Vec<Mutation<'h>>>,
}

impl<'h> Mutations<'h> {
    pub(super) fn new(object: &ObjectRecords<'h>, options: &CheckOptions) -> Self {
        let records = || object.iter().filter(|(_, record)| record.outcome != Outcome::Failed);
        let blocks_appends = |(_, record): (_, &Record)| match &record.operation {
            Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => !is_appendable(value),
            _ => false,
        };
        let appends = match options.model {
            Model::KeyValue
                if records().any(|(_, record)| matches!(record.operation, Operation::Append(_))) =>
            {
                if records().any(blocks_appends) {
                    Appends::MaybeIllegal
                } else {
                    Appends::AlwaysLegal
                }
            }
            _ => Appends::None,
        };
        let mut by_cell = SortedMap::grouped(records().flat_map(|(id, record)| {
            let accesses = cell_accesses(record, OperationForm::AsItWas, appends).into_iter();
            let latest_return = record.returned();
            accesses.filter_map(move |Access { cell, effect, .. }| {
                Some((cell, Mutation { id, record, effect: effect?, latest_return }))
            })
        }));
        for mutations in by_cell.values_mut() {
            anachron_sorted::by_key(mutations, |mutation| (mutation.record.call, mutation.id));
            for index in 1..mutations.len() {
                let latest = mutations[index - 1].latest_return.zip(mutations[index].latest_return);
                mutations[index].latest_return = latest.map(|(before, current)| before.max(current));
            }
        }
        let is_cas = |(_, record): (_, &Record)| matches!(record.operation, Operation::CompareAndSet { .. });
        let needs_source_write = match options.model {
            Model::Register | Model::CasRegister | Model::Mutex => true,
            Model::KeyValue => appends == Appends::None || !records().any(is_cas),
            _ => false,
        };
        Self { appends, needs_source_write, by_cell }
    }
}

/// An included operation's access to a cell.
#[derive(Clone, Copy)]
struct IncludedAccess<'h> {
    record: &'h Record,
    is_required: bool,
    precondition: Precondition<'h>,
    /// Whether the access replaces the cell's value. An append does not.
    writes: bool,
    /// Whether this is a read of an entire set. Its result for this cell may be ignored (see the module
    /// documentation).
    is_full_read: bool,
}

/// Verifies that every omitted operation may be omitted. For a set, returns the elements to which full reads
/// are restricted.
pub(super) fn verify_omissions(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
) -> Result<SortedSet<Value>, Flaw> {
    let mutations = object.mutations(options);
    let needs_source_write = mutations.needs_source_write;
    let initial = if options.model == Model::Mutex { &FREE } else { &options.initial };
    let appends = match mutations.appends {
        Appends::AlwaysLegal if !is_appendable(&options.initial) => Appends::MaybeIllegal,
        appends => appends,
    };
    let is_set = options.model == Model::Set;
    let mut by_cell: BTreeMap<Cell<'_>, Vec<IncludedAccess<'_>>> = BTreeMap::new();
    let mut reads: Vec<(&Record, &[Value])> = Vec::new();
    for &CounterexampleOperation { id, kept: form } in operations {
        let record = object.record(id);
        if is_set && let Some(list) = read_elements(record) {
            if form == OperationForm::AsItWas {
                reads.push((record, list));
            }
            continue;
        }
        let is_required = form != OperationForm::AsUnknown;
        for Access { cell, precondition, effect } in cell_accesses(record, form, appends) {
            let writes = effect.is_some_and(|effect| !matches!(effect, Effect::Substring(_)));
            let access = IncludedAccess { record, is_required, precondition, writes, is_full_read: false };
            by_cell.entry(cell).or_default().push(access);
        }
    }
    let accessed: SortedSet<Cell<'_>> = by_cell.keys().copied().collect();
    let elements = accessed
        .iter()
        .filter_map(|cell| if let Cell::Element(element) = cell { Some(*element) } else { None });
    let returned = reads.iter().flat_map(|(_, returned)| returned.iter());
    let mut relevant: BTreeSet<&Value> = anachron_sorted::insert_all(elements.chain(returned));
    for &(record, list) in &reads {
        let list: SortedSet<&Value> = list.iter().collect();
        for &element in &relevant {
            let precondition = Precondition::equal_to(if list.contains(&element) { &HELD } else { &FREE });
            let access =
                IncludedAccess { record, is_required: true, precondition, writes: false, is_full_read: true };
            by_cell.entry(Cell::Element(element)).or_default().push(access);
        }
    }
    let end = last_return(object, operations);
    let included = included_ids(operations);
    // Report the missing mutation that was called last, because including it may make the others
    // unobservable.
    let mut missing: Option<(Timestamp, OperationId)> = None;
    for (&cell, accesses) in &by_cell {
        let begin = if cell == Cell::Object { overwritten_before(accesses) } else { None };
        let mutations = mutations.by_cell.get(&cell).map_or(&[][..], Vec::as_slice);
        for access in accesses {
            let observed =
                find_observable(mutations, accesses, access, [begin, end], |id| included.contains(&id));
            match cell {
                Cell::Element(element) if access.is_full_read && !accessed.contains(&cell) => {
                    if observed.is_some() {
                        relevant.remove(element);
                    }
                }
                _ => {
                    let source =
                        || find_missing_source(mutations, access, initial, |id| included.contains(&id));
                    let mutation = observed.or_else(|| source().filter(|_| needs_source_write));
                    missing = missing.max(mutation.map(|mutation| (mutation.record.call, mutation.id)));
                }
            }
        }
    }
    missing.map_or_else(|| Ok(relevant.into_iter().cloned().collect()), |(_, id)| Err(Flaw::Needed(id)))
}

/// Returns the time before which mutations count as *overwritten* (see the module documentation): the first
/// call of the required accesses. Returns `None` if that rule does not apply.
fn overwritten_before(accesses: &[IncludedAccess<'_>]) -> Option<Timestamp> {
    let required = || accesses.iter().filter(|access| access.is_required);
    let replaces =
        |access: &IncludedAccess<'_>| access.writes && matches!(access.precondition, Precondition::Any);
    let first_end =
        required().filter(|access| replaces(access)).filter_map(|access| access.record.returned()).min();
    let is_later = |access: &IncludedAccess<'_>| first_end.is_some_and(|end| end < access.record.call);
    let can_truncate = required().all(|access| replaces(access) || is_later(access));
    required().map(|access| access.record.call).min().filter(|_| can_truncate)
}

/// Returns the last-called omitted mutation that `access` may observe. Mutations that returned before `begin`
/// or were called after `end` are ignored.
fn find_observable<'a, 'h>(
    mutations: &'a [Mutation<'h>],
    accesses: &[IncludedAccess<'h>],
    access: &IncludedAccess<'h>,
    [begin, end]: [Option<Timestamp>; 2],
    is_included: impl Fn(OperationId) -> bool,
) -> Option<&'a Mutation<'h>> {
    if matches!(access.precondition, Precondition::Any) {
        return None;
    }
    let earlier =
        || accesses.iter().filter(|other| other.is_required && other.record.precedes(access.record));
    // Of the writes that precede the access, the one called last shields it from the most mutations.
    let shield = earlier().filter(|other| other.writes).map(|write| write.record.call).max().max(begin);
    let access_end = if access.is_required { access.record.returned() } else { None };
    let end = access_end.map_or(end, |returned| end.map(|end| end.min(returned)));
    let candidate_count = mutations.partition_point(|mutation| Some(mutation.record.call) <= end);
    mutations[..candidate_count]
        .iter()
        .rev()
        .take_while(|mutation| mutation.latest_return.is_none_or(|returned| Some(returned) >= shield))
        .find(|mutation| {
            let is_shielded = |returned| {
                shield > Some(returned)
                    || earlier().any(|other| {
                        returned < other.record.call
                            && matches!(other.precondition, Precondition::OneOf(_) | Precondition::NoneOf(_))
                            && !other.precondition.is_satisfied_by(mutation.effect)
                    })
            };
            !is_included(mutation.id)
                && access.precondition.is_satisfied_by(mutation.effect)
                && !mutation.record.returned().is_some_and(is_shielded)
        })
}

/// Returns the first write of the value that `access` requires, if that value is not the initial one and the
/// counterexample includes no write of it.
fn find_missing_source<'a, 'h>(
    mutations: &'a [Mutation<'h>],
    access: &IncludedAccess<'h>,
    initial: &Value,
    is_included: impl Fn(OperationId) -> bool,
) -> Option<&'a Mutation<'h>> {
    let Precondition::OneOf([needed, _]) = access.precondition else { return None };
    let writes_value = |mutation: &&Mutation<'_>| match mutation.effect {
        Effect::Value(written) | Effect::Prefix(written) => written == needed,
        Effect::Substring(_) => false,
    };
    let mut writes = mutations.iter().filter(writes_value);
    let first = writes.next().filter(|_| needed != initial)?;
    let has_included_source = is_included(first.id) || writes.any(|write| is_included(write.id));
    (!has_included_source).then_some(first)
}

/// Returns the latest return time of the required operations.
fn last_return(object: &ObjectRecords<'_>, operations: &[CounterexampleOperation]) -> Option<Timestamp> {
    let required = operations.iter().filter(|entry| entry.kept != OperationForm::AsUnknown);
    required.filter_map(|entry| object.record(entry.id).returned()).max()
}

/// Verifies that every omitted mutation was called after all required operations had returned. This is the
/// rule for objects that are not modelled as cells.
pub(super) fn verify_only_late_omitted(
    object: &ObjectRecords<'_>,
    operations: &[CounterexampleOperation],
) -> Result<(), Flaw> {
    let (end, included) = (last_return(object, operations), included_ids(operations));
    let is_missing = |&(id, record): &(OperationId, &Record)| {
        may_mutate(record) && !included.contains(&id) && Some(record.call) <= end
    };
    object.iter().find(is_missing).map_or(Ok(()), |(id, _)| Err(Flaw::Needed(id)))
}

/// Returns whether the operation may have changed the object.
pub(super) fn may_mutate(record: &Record) -> bool {
    match (&record.operation, &record.outcome) {
        (
            Operation::Read
            | Operation::MultiRead(_)
            | Operation::Contains(_)
            | Operation::Peek
            | Operation::PeekAt(_),
            _,
        )
        | (_, Outcome::Failed)
        | (
            Operation::CompareAndSet { .. }
            | Operation::Claim(_)
            | Operation::Resign(_)
            | Operation::Add(_)
            | Operation::Remove(_),
            Outcome::Ok(Reply::Answer(false)),
        )
        | (
            Operation::Dequeue | Operation::Pop | Operation::ExtractMin | Operation::PopAt(_),
            Outcome::Ok(Reply::Value(Value::Null)),
        ) => false,
        (Operation::Transaction(_), _) => !record.operation.is_read(),
        (Operation::CompareAndSet { expected, new }, _) => expected != new,
        _ => !super::commands::is_read_only(record),
    }
}
