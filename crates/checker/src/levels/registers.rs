//! Derives the reads-from relation of a history of registers with unique values.
//!
//! The levels below sequential consistency are defined here only if it is known which write each read
//! observed. That requires that every object is a register that is only read and written, that no value is
//! written to it twice, and that its initial value is never written. For any other history the result is *not
//! defined*. The model must be a register or a key-value store, even if the history contains only reads.
//!
//! Failed operations and reads of unknown outcome are excluded. A write of unknown outcome is included if its
//! value was read. Otherwise every valid order remains valid without it, so it is excluded too. Only the
//! check of safe registers needs such an unread write; see [`Registers::first_unread_write_calls`].

use std::collections::BTreeMap;
use std::fmt;

use anachron_history::{History, Record};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};

use super::process_order::{Location, Sessions};
use crate::table::to_u32;
use crate::{CheckOptions, Model};

/// The reason the levels that require the reads-from relation are not defined for a history.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Undefined {
    /// The model is neither a register nor a key-value store.
    OtherObjects(Model),
    /// This operation is neither a read nor a write.
    NotARegister(OperationId),
    /// These two operations write the same value to the same object.
    WrittenTwice(OperationId, OperationId),
    /// This operation writes the object's initial value.
    InitialWritten(OperationId),
}

impl fmt::Display for Undefined {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OtherObjects(model) => {
                write!(f, "applies only to registers, not to the `{model}` model")
            }
            Self::NotARegister(id) => write!(f, "operation {} is neither a read nor a write", id.0),
            Self::WrittenTwice(first, second) => {
                write!(f, "operations {} and {} write the same value", first.0, second.0)
            }
            Self::InitialWritten(id) => write!(f, "operation {} writes the initial value", id.0),
        }
    }
}

/// The origin of the value that a read returned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    /// The initial value.
    Initial,
    /// The write with this index.
    Write(u32),
    /// The value was never written.
    ThinAir,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    Write,
    Read(Source),
}

/// A read or a write.
#[derive(Clone, Copy, Debug)]
pub(super) struct Op {
    pub(super) id: OperationId,
    pub(super) kind: Kind,
    /// The object, as an index into [`Registers::keys`].
    pub(super) key: u32,
    pub(super) location: Location,
    pub(super) call: i64,
    /// `None` for a write of unknown outcome.
    pub(super) returned: Option<i64>,
}

impl Op {
    pub(super) fn is_write(&self) -> bool {
        self.kind == Kind::Write
    }

    /// Returns whether this operation returned strictly before `later` was called.
    pub(super) fn precedes(&self, later: &Self) -> bool {
        self.returned.is_some_and(|returned| returned < later.call)
    }
}

/// The reads or the writes of one object within one chain of the process order (see `Sessions`), in order.
#[derive(Clone, Debug)]
pub(super) struct ChainOps {
    pub(super) chain: u32,
    positions: Vec<u32>,
    pub(super) operations: Vec<u32>,
}

impl ChainOps {
    /// Returns how many of these operations are among the chain's first `length` operations.
    pub(super) fn count_within(&self, length: u32) -> usize {
        self.positions.partition_point(|&position| position < length)
    }

    /// Like [`count_within`](Self::count_within), but faster if the result is close to `guess`, which must not exceed their number.
    pub(super) fn count_near(&self, guess: usize, length: u32) -> usize {
        const REACH: usize = 4;
        let start = guess.saturating_sub(REACH);
        let near = &self.positions[start..self.positions.len().min(guess + REACH)];
        match near.partition_point(|&position| position < length) {
            0 if start > 0 => self.count_within(length),
            count if count == near.len() && start + count < self.positions.len() => self.count_within(length),
            count => start + count,
        }
    }

    /// Returns the last of these operations that is among the chain's first `length` operations.
    pub(super) fn last_within(&self, length: u32) -> Option<u32> {
        self.count_within(length).checked_sub(1).map(|last| self.operations[last])
    }
}

/// A register history with its reads-from relation.
#[derive(Clone, Debug)]
pub(super) struct Registers {
    /// Sorted by call time.
    pub(super) ops: Vec<Op>,
    pub(super) keys: Vec<Key>,
    pub(super) clients: Vec<ClientId>,
    pub(super) chains: Vec<Vec<u32>>,
    /// For each object, its writes by chain.
    pub(super) writes: Vec<Vec<ChainOps>>,
    /// For each object, its reads by chain.
    pub(super) reads: Vec<Vec<ChainOps>>,
    /// For each write, the last read of its value in each chain.
    pub(super) last_reads: Vec<Vec<u32>>,
    /// For each object, the last read of its initial value in each chain.
    pub(super) last_initial_reads: Vec<Vec<u32>>,
    /// Reads of values that were never written.
    pub(super) thin_air: Vec<u32>,
    /// For each object, the earliest call of a write of unknown outcome whose value was never read. That
    /// write may be in progress at any later time.
    pub(super) first_unread_write_calls: Vec<Option<i64>>,
}

impl Registers {
    pub(super) fn new(history: &History, options: &CheckOptions) -> Result<Self, Undefined> {
        if !matches!(options.model, Model::Register | Model::CasRegister | Model::KeyValue) {
            return Err(Undefined::OtherObjects(options.model));
        }
        let writers = index_writers(history, options)?;
        let source = |record: &Record| match (&record.operation, &record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(value))) => writers.get(&(record.key, value)).copied(),
            _ => None,
        };
        let sources: Vec<Option<OperationId>> = history.records.iter().map(source).collect();
        let mut is_read = vec![false; history.records.len()];
        for writer in sources.iter().flatten() {
            is_read[writer.index()] = true;
        }
        let mut ids: Vec<OperationId> = Vec::new();
        let mut unread_writes: Vec<OperationId> = Vec::new();
        for (id, record) in history.iter() {
            match (&record.operation, &record.outcome) {
                (_, Outcome::Failed) | (Operation::Read, Outcome::Unknown) => {}
                (Operation::Write(_), Outcome::Unknown) if !is_read[id.index()] => unread_writes.push(id),
                _ => ids.push(id),
            }
        }
        anachron_sorted::by_cached_key(&mut ids, |&id| {
            let record = history.record(id);
            (record.call, record.returned().is_none(), record.returned(), id)
        });
        let mut keys: Vec<Key> = ids.iter().chain(&unread_writes).map(|&id| history.record(id).key).collect();
        anachron_sorted::ascending(&mut keys);
        keys.dedup();
        let key_index = |key: Key| keys.binary_search(&key).expect("every key was collected");
        let mut first_unread_write_calls: Vec<Option<i64>> = vec![None; keys.len()];
        for &id in &unread_writes {
            let record = history.record(id);
            let first = &mut first_unread_write_calls[key_index(record.key)];
            *first = Some(first.map_or(record.call.0, |call| call.min(record.call.0)));
        }
        let mut index_of = vec![u32::MAX; history.records.len()];
        for (index, id) in (0..).zip(&ids) {
            index_of[id.index()] = index;
        }
        let sessions = Sessions::new(history, &ids);
        let to_op = |(index, &id): (usize, &OperationId)| {
            let record = history.record(id);
            let kind = match (&record.operation, &record.outcome) {
                (Operation::Read, Outcome::Ok(Reply::Value(value)))
                    if value == options.initial_of(record.key) =>
                {
                    Kind::Read(Source::Initial)
                }
                (Operation::Read, Outcome::Ok(Reply::Value(_))) => {
                    let writer = sources[id.index()].map(|writer| index_of[writer.index()]);
                    Kind::Read(writer.map_or(Source::ThinAir, Source::Write))
                }
                _ => Kind::Write,
            };
            Op {
                id,
                kind,
                key: to_u32(key_index(record.key)),
                location: sessions.locations[index],
                call: record.call.0,
                returned: match record.outcome {
                    Outcome::Ok(_) => Some(record.end.map_or(i64::MAX, |end| end.0)),
                    _ => None,
                },
            }
        };
        let ops: Vec<Op> = ids.iter().enumerate().map(to_op).collect();
        Ok(Self::build_indices(ops, keys, first_unread_write_calls, sessions))
    }

    fn build_indices(
        ops: Vec<Op>,
        keys: Vec<Key>,
        first_unread_write_calls: Vec<Option<i64>>,
        sessions: Sessions,
    ) -> Self {
        let mut registers = Self {
            writes: group_by_key_and_chain(&ops, &sessions.chains, keys.len(), Op::is_write),
            reads: group_by_key_and_chain(&ops, &sessions.chains, keys.len(), |op| !op.is_write()),
            last_reads: vec![Vec::new(); ops.len()],
            last_initial_reads: vec![Vec::new(); keys.len()],
            thin_air: Vec::new(),
            ops,
            keys,
            clients: sessions.clients,
            chains: sessions.chains,
            first_unread_write_calls,
        };
        for chain in &registers.chains {
            let mut reads: Vec<((u32, Option<u32>), u32)> = Vec::new();
            for &index in chain {
                let op = &registers.ops[index as usize];
                match op.kind {
                    Kind::Write => {}
                    Kind::Read(Source::Initial) => reads.push(((op.key, None), index)),
                    Kind::Read(Source::Write(write)) => reads.push(((op.key, Some(write)), index)),
                    Kind::Read(Source::ThinAir) => registers.thin_air.push(index),
                }
            }
            // Collecting into a map keeps the last read of each value.
            for ((key, write), read) in reads.into_iter().collect::<SortedMap<_, _>>() {
                match write {
                    Some(write) => registers.last_reads[write as usize].push(read),
                    None => registers.last_initial_reads[key as usize].push(read),
                }
            }
        }
        registers.thin_air.sort_unstable();
        registers
    }

    pub(super) fn len(&self) -> usize {
        self.ops.len()
    }

    pub(super) fn op(&self, index: u32) -> &Op {
        &self.ops[index as usize]
    }

    pub(super) fn id(&self, index: u32) -> OperationId {
        self.ops[index as usize].id
    }

    /// Returns the indices of each object's operations, in call order.
    pub(super) fn by_key(&self) -> Vec<Vec<u32>> {
        let mut by_key = vec![Vec::new(); self.keys.len()];
        for (index, op) in self.ops.iter().enumerate() {
            by_key[op.key as usize].push(to_u32(index));
        }
        by_key
    }

    /// Returns the source of a read, or `None` for a write.
    pub(super) fn source(&self, read: u32) -> Option<Source> {
        match self.op(read).kind {
            Kind::Read(source) => Some(source),
            Kind::Write => None,
        }
    }
}

/// Returns the writer of each value of each object.
fn index_writers<'h>(
    history: &'h History,
    options: &CheckOptions,
) -> Result<BTreeMap<(Key, &'h Value), OperationId>, Undefined> {
    let mut writers = BTreeMap::new();
    for (id, record) in history.iter() {
        match (&record.operation, &record.outcome) {
            (_, Outcome::Failed) | (Operation::Read, Outcome::Unknown | Outcome::Ok(Reply::Value(_))) => {}
            (Operation::Write(value), _) => {
                if value == options.initial_of(record.key) {
                    return Err(Undefined::InitialWritten(id));
                }
                if let Some(first) = writers.insert((record.key, value), id) {
                    return Err(Undefined::WrittenTwice(first, id));
                }
            }
            _ => return Err(Undefined::NotARegister(id)),
        }
    }
    Ok(writers)
}

fn group_by_key_and_chain(
    ops: &[Op],
    chains: &[Vec<u32>],
    key_count: usize,
    include: impl Fn(&Op) -> bool,
) -> Vec<Vec<ChainOps>> {
    let mut groups: Vec<Vec<ChainOps>> = vec![Vec::new(); key_count];
    for (chain, operations) in chains.iter().enumerate() {
        let chain = to_u32(chain);
        for &index in operations {
            let op = &ops[index as usize];
            if !include(op) {
                continue;
            }
            let key_groups = &mut groups[op.key as usize];
            if key_groups.last().is_none_or(|group| group.chain != chain) {
                key_groups.push(ChainOps { chain, positions: Vec::new(), operations: Vec::new() });
            }
            let group = key_groups.last_mut().expect("the chain has a group");
            group.positions.push(op.location.position);
            group.operations.push(index);
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guess_does_not_change_a_count() {
        let positions: Vec<u32> = (0..20).map(|index| 3 * index + 1).collect();
        let group = ChainOps { chain: 0, operations: positions.clone(), positions };
        for (guess, length) in (0..=20).flat_map(|guess| (0..65).map(move |length| (guess, length))) {
            assert_eq!(group.count_near(guess, length), group.count_within(length), "{guess} {length}");
        }
    }
}
