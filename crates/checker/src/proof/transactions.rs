//! Checks a core of transactions by what they saw of one another.
//!
//! ```text
//! ① append x 1, r y → []
//! ② append y 1, r x → []      whatever others did: each of the two missed the other, so neither can come first
//! ```
//!
//! A core may leave out any transaction. What its reads show of those is struck out, and the rest has to fit:
//! - A list shows the elements that only transactions of the core appended.
//! - A plain register shows a value if only transactions of the core wrote it. Other reads of it don't count.
//!
//! The core is a proof if it has no order then.
//!
//! # Proof
//!
//! Take a legal order of all transactions, and strike out those that the core lacks. In a list, this takes out their elements,
//! which are just those that are struck out of what reads show. Of a plain register, take a read that counts. In front of it, the
//! last write wrote the value that it shows, or there was none and the register held it at the start. That write is in the
//! core, so it is still the last one in front of the read. So the order is legal for the core.

mod initial;

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::records::Records;
use super::{CoreOperation, Flaw, Kept};
use crate::CheckOptions;
pub(crate) use initial::inferred_initials;

/// A core has no more transactions than a word has bits.
const MOST: usize = 64;

static NOTHING: Value = Value::Null;

/// The transactions of a core, ready for the check of it and of every part of it.
#[derive(Debug)]
pub(crate) struct Transactions<'h> {
    /// `None` if each register may have held anything that no transaction wrote, unless it is in `inferred`.
    initial: Option<&'h Value>,
    /// Initial values that transactions also write; see [`inferred_initials`].
    inferred: BTreeMap<&'h str, &'h Value>,
    records: SortedMap<OperationId, &'h Record>,
    /// For each value of a register that the core wrote or saw: the transactions that wrote it. `None` stands for one that the
    /// core lacks.
    writers: SortedMap<(&'h str, &'h Value), Vec<Option<OperationId>>>,
    /// The values in `writers` that an aborted transaction wrote.
    aborted: BTreeSet<(&'h str, &'h Value)>,
    /// Registers that are appended to.
    lists: SortedSet<&'h str>,
    /// Registers that are both written and appended to. Their reads don't count.
    mixed: SortedSet<&'h str>,
}

/// A step of a transaction that counts.
#[derive(Debug)]
enum Does<'h> {
    Write(&'h str, &'h Value),
    Append(&'h str, &'h Value),
    /// It has to find these elements of a list, or this value.
    Find(&'h str, Vec<&'h Value>),
}

/// A transaction as the search sees it.
struct Candidate<'h> {
    id: OperationId,
    does: Vec<Does<'h>>,
    call: i64,
    returned: Option<i64>,
    is_required: bool,
    /// The required transactions that precede it in its session, as a set of bits.
    session: u64,
}

/// What the registers hold that were changed.
type State<'h> = SortedMap<&'h str, Vec<&'h Value>>;

impl<'h> Transactions<'h> {
    /// Reads the history once, for what others wrote.
    pub(crate) fn new<'r: 'h>(
        object: &Records<'r>,
        options: &'h CheckOptions,
        core: &[CoreOperation],
    ) -> Self {
        let records: SortedMap<OperationId, &'h Record> =
            core.iter().map(|kept| (kept.id, object.record(kept.id))).collect();
        let mut values = Vec::new();
        for (step, shown) in records.values().flat_map(|record| steps(record)) {
            let register = &**step.register();
            let elements = shown.map_or(&[][..], elements);
            let named = elements.iter().chain(shown).chain(step.value()).chain([&NOTHING]);
            values.extend(named.map(|value| ((register, plain(value)), Vec::new())));
        }
        let mut writers: SortedMap<(&'h str, &'h Value), Vec<Option<OperationId>>> =
            values.into_iter().collect();
        let registers: SortedSet<&'h str> = writers.keys().map(|&(register, _)| register).collect();
        let mut aborted = BTreeSet::new();
        let (mut lists, mut written) = (SortedSet::new(), SortedSet::new());
        for (id, record) in object.iter() {
            for (step, _) in steps(record) {
                let (Some(value), register) = (step.value(), &**step.register()) else { continue };
                if !registers.contains(&register) {
                    continue;
                }
                let kind = if matches!(step, Step::Append(..)) { &mut lists } else { &mut written };
                kind.insert(register);
                let Some(writers) = writers.get_mut(&(register, plain(value))) else { continue };
                if record.outcome == Outcome::Failed {
                    aborted.insert((register, plain(value)));
                } else {
                    writers.push(records.contains_key(&id).then_some(id));
                }
            }
        }
        let initial = (!options.any_initial).then_some(&options.initial);
        let starts_as_list = matches!(initial, None | Some(Value::Null | Value::List(_)));
        let is_mixed = |register: &&&str| written.contains(*register) || !starts_as_list;
        let mixed = lists.iter().filter(is_mixed).copied().collect();
        let inferred = match initial {
            Some(_) => BTreeMap::new(),
            None => inferred_initials(
                object.iter().map(|(id, record)| -> (_, &'h Record) { (id, record) }),
                |register| registers.contains(&register),
            ),
        };
        Self { initial, inferred, records, writers, aborted, lists, mixed }
    }

    /// Returns the initial value of a register, if it is given or inferred.
    fn initial(&self, register: &str) -> Option<&'h Value> {
        self.initial.or_else(|| self.inferred.get(register).copied())
    }

    /// Returns whether no transaction wrote a value that the core mentions, not even one that aborted.
    fn is_unwritten(&self, register: &'h str, value: &'h Value) -> bool {
        self.writers[&(register, value)].is_empty() && !self.aborted.contains(&(register, value))
    }

    /// Checks that these operations have no order. They are those that `self` was made for, or fewer.
    pub(crate) fn check(&self, core: &[CoreOperation], effort: usize) -> Result<(), Flaw> {
        if core.len() > MOST {
            return Err(Flaw::TooBig);
        }
        let ids: SortedSet<OperationId> = core.iter().map(|kept| kept.id).collect();
        let counts = |register: &'h str, value: &'h Value| {
            let writers = self.writers.get(&(register, plain(value)));
            writers.is_some_and(|writers| {
                writers.iter().all(|writer| writer.is_some_and(|id| ids.contains(&id)))
            })
        };
        if self.lists_start_differently(core) {
            return Ok(());
        }
        let candidates: Vec<Candidate<'h>> = core
            .iter()
            .map(|kept| {
                let record = self.records[&kept.id];
                Candidate {
                    id: kept.id,
                    does: steps(record).filter_map(|(step, shown)| self.does(step, shown, &counts)).collect(),
                    call: record.call.0,
                    returned: record.returned().map(|returned| returned.0),
                    is_required: kept.kept != Kept::AsUnknown,
                    session: bits(core, |earlier| {
                        earlier.kept != Kept::AsUnknown
                            && precedes_in_session((earlier.id, self.records[&earlier.id]), (kept.id, record))
                    }),
                }
            })
            .collect();
        let mut start = State::new();
        for register in self.lists.iter().filter(|register| !self.mixed.contains(*register)) {
            let held = self
                .initial(register)
                .map_or(&[][..], elements)
                .iter()
                .filter(|element| counts(register, element));
            start.insert(register, held.collect());
        }
        self.search(&candidates, start, effort)
    }

    /// Splits a list into the elements that an unknown initial state must account for, and the rest.
    fn split_initial(&self, register: &'h str, list: &'h Value) -> (&'h [Value], &'h [Value]) {
        let is_initial = |element: &&'h Value| {
            self.initial(register).is_none() && self.is_unwritten(register, plain(element))
        };
        elements(list).split_at(elements(list).iter().take_while(is_initial).count())
    }

    /// Returns whether two reads of a list require different initial states.
    fn lists_start_differently(&self, core: &[CoreOperation]) -> bool {
        let required = core.iter().filter(|kept| kept.kept != Kept::AsUnknown);
        let mut starts = BTreeMap::new();
        required.flat_map(|kept| steps(self.records[&kept.id])).any(|(step, shown)| match (step, shown) {
            (Step::Read(register), Some(list))
                if self.lists.contains(&&**register) && !self.mixed.contains(&&**register) =>
            {
                let (start, _) = self.split_initial(register, list);
                *starts.entry(&**register).or_insert(start) != start
            }
            _ => false,
        })
    }

    fn does(
        &self,
        step: &'h Step,
        shown: Option<&'h Value>,
        counts: &impl Fn(&'h str, &'h Value) -> bool,
    ) -> Option<Does<'h>> {
        let register = &**step.register();
        if self.mixed.contains(&register) {
            return None;
        }
        match step {
            Step::Write(_, value) => Some(Does::Write(register, value)),
            Step::Append(_, value) => counts(register, value).then_some(Does::Append(register, value)),
            Step::Read(_) if self.lists.contains(&register) => {
                let (_, appended) = self.split_initial(register, shown?);
                let elements = appended.iter().filter(|element| counts(register, element));
                Some(Does::Find(register, elements.collect()))
            }
            Step::Read(_) => {
                let value = plain(shown?);
                counts(register, value).then(|| Does::Find(register, vec![value]))
            }
        }
    }

    /// Tries every order. There is none if all fail.
    fn search(&self, candidates: &[Candidate<'h>], start: State<'h>, effort: usize) -> Result<(), Flaw> {
        let required = bits(candidates, |candidate| candidate.is_required);
        let mut seen: BTreeSet<(u64, State<'h>)> = BTreeSet::new();
        let mut stack = vec![(0_u64, start, Vec::new())];
        while let Some((placed, state, order)) = stack.pop() {
            if placed & required == required {
                return Err(Flaw::Linearizable(order));
            }
            if !seen.insert((placed, state.clone())) {
                continue;
            }
            if seen.len() * candidates.len() > effort {
                return Err(Flaw::TooBig);
            }
            let open = |number: usize| placed & (1 << number) == 0;
            let left = candidates.iter().enumerate().filter(|&(number, _)| open(number));
            let first_return =
                left.clone().filter(|(_, one)| one.is_required).filter_map(|(_, one)| one.returned).min();
            for (number, candidate) in left.clone() {
                if first_return.is_some_and(|returned| candidate.call > returned)
                    || candidate.session & !placed != 0
                {
                    continue;
                }
                let Some(after) = self.after(&state, candidate) else { continue };
                let others = || left.clone().filter(|&(other, _)| other != number).map(|(_, other)| other);
                let is_lost = |other: &Candidate<'h>| self.is_lost(&after, other, others());
                if !others().any(|other| other.is_required && is_lost(other)) {
                    let mut order = order.clone();
                    order.push(candidate.id);
                    stack.push((placed | 1 << number, after, order));
                }
            }
        }
        Ok(())
    }

    /// True if the transaction can't see any more what it saw: a list has grown into another one, or nothing is left that writes
    /// the value.
    fn is_lost<'a>(
        &self,
        state: &State<'h>,
        candidate: &Candidate<'h>,
        mut left: impl Iterator<Item = &'a Candidate<'h>>,
    ) -> bool
    where
        'h: 'a,
    {
        let Some(Does::Find(register, wanted)) = candidate.does.first() else { return false };
        let Some(held) = state.get(register) else { return false };
        if self.lists.contains(register) {
            return !wanted.starts_with(held);
        }
        let writes = |does: &Does<'h>| matches!(does, Does::Write(other, value) if other == register && plain(value) == wanted[0]);
        held != wanted && !left.any(|other| other.does.iter().any(writes))
    }

    /// What the registers hold after a transaction; `None` if it can't have seen what it did.
    fn after(&self, state: &State<'h>, candidate: &Candidate<'h>) -> Option<State<'h>> {
        let mut after = state.clone();
        for does in &candidate.does {
            match does {
                Does::Write(register, value) => {
                    after.insert(register, vec![plain(value)]);
                }
                Does::Append(register, value) => after.entry(register).or_default().push(value),
                Does::Find(register, wanted) => {
                    let held = match (after.get(register), self.initial(register)) {
                        (Some(held), _) => held.clone(),
                        (None, Some(initial)) => vec![plain(initial)],
                        // The first read tells what was there, unless a transaction wrote that.
                        (None, None) if self.is_unwritten(register, wanted[0]) => wanted.clone(),
                        (None, None) => vec![&NOTHING],
                    };
                    if held != *wanted {
                        return None;
                    }
                    after.insert(register, held);
                }
            }
        }
        Some(after)
    }
}

/// Returns whether one transaction precedes another of the same client. If timestamps cannot distinguish them, their
/// positions in the history do.
pub(super) fn precedes_in_session(earlier: (OperationId, &Record), later: (OperationId, &Record)) -> bool {
    earlier.1.client == later.1.client
        && earlier.1.returned().is_some_and(|returned| returned <= later.1.call)
        && session_rank(earlier) < session_rank(later)
}

pub(super) fn session_rank((id, record): (OperationId, &Record)) -> (i64, bool, OperationId) {
    (record.call.0, record.end > Some(record.call), id)
}

fn bits<T>(candidates: &[T], is_in: impl Fn(&T) -> bool) -> u64 {
    candidates
        .iter()
        .enumerate()
        .filter(|(_, one)| is_in(one))
        .fold(0, |bits, (number, _)| bits | 1 << number)
}

/// The steps of a transaction, with what each was answered if that is known.
fn steps(record: &Record) -> impl Iterator<Item = (&Step, Option<&Value>)> {
    let steps = if let Operation::Transaction(steps) = &record.operation { &**steps } else { &[] };
    let answers = match &record.outcome {
        Outcome::Ok(Reply::Value(Value::List(answers))) => Some(answers),
        _ => None,
    };
    steps.iter().enumerate().map(move |(place, step)| (step, answers.and_then(|answers| answers.get(place))))
}

/// What a list shows.
fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::List(elements) => elements,
        other => std::slice::from_ref(other),
    }
}

/// What a plain register holds: an empty list is nothing.
fn plain(value: &Value) -> &Value {
    match value {
        Value::List(elements) if elements.is_empty() => &NOTHING,
        other => other,
    }
}
