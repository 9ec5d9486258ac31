//! Numbers the transactions, keys and writes of a history, and finds writes by value.

use std::fmt;

use anachron_history::{History, Record};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::last_writes::LastWrites;
use crate::CheckOptions;
use crate::proof::infer_initial_values;
use crate::table::{Interner, to_u32};

/// The sentinel index for a missing transaction, key, write or node.
pub(super) const NONE: u32 = u32::MAX;

/// The outcome of a transaction, as known to its client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Status {
    Committed,
    Unknown,
    Aborted,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Transaction {
    pub(super) id: OperationId,
    /// The transaction's position in the [`Index`]. It is the same in every subhistory.
    pub(super) number: u32,
    /// The session ID. Within a session, a committed transaction precedes every transaction with a higher
    /// number.
    pub(super) session: u32,
    pub(super) status: Status,
    pub(super) call: i64,
    /// The time of the return. For an unknown outcome, an estimate that only guides the search.
    pub(super) returned: i64,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Key<'h> {
    pub(super) name: &'h str,
    /// Whether transactions append to the key instead of overwriting it.
    pub(super) is_list: bool,
    /// The initial value, or `None` if it is unknown and may be any value that no transaction wrote.
    pub(super) initial: Option<&'h Value>,
}

/// All writes of one transaction to one key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Update {
    pub(super) transaction: u32,
    pub(super) key: u32,
    pub(super) write_count: u32,
}

/// One write or append.
#[derive(Clone, Copy, Debug)]
pub(super) struct Write {
    pub(super) update: u32,
    /// The number of earlier writes in the same update.
    pub(super) ordinal: u32,
    /// The previous write of the same value to the same key, or `NONE`.
    duplicate: u32,
}

/// The reason that the isolation levels of a history cannot be checked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum UnsupportedHistory {
    /// A key is appended to, but is also overwritten or does not start as a list.
    Mixed(String),
    /// A value was written to a key twice. This error is never returned, because the checker tries every
    /// attribution of a repeated value to its writers.
    WrittenTwice {
        /// The key.
        register: String,
        /// The value.
        value: Value,
    },
}

impl fmt::Display for UnsupportedHistory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mixed(key) => {
                write!(f, "key {key:?} is appended to, but is also overwritten or does not start as a list")
            }
            Self::WrittenTwice { register, value } => {
                write!(f, "two transactions wrote {value} to key {register:?}")
            }
        }
    }
}

impl std::error::Error for UnsupportedHistory {}

/// The transactions of a history, including aborted ones, in the order of their calls.
pub(super) struct Index<'h> {
    pub(super) history: &'h History,
    pub(super) transactions: Vec<Transaction>,
    pub(super) keys: Vec<Key<'h>>,
    /// The key of every step of every transaction.
    pub(super) step_keys: Vec<u32>,
    /// All updates, sorted by transaction.
    pub(super) updates: Vec<Update>,
    pub(super) writes: Vec<Write>,
    last_writes: LastWrites<'h>,
}

impl<'h> Index<'h> {
    pub(super) fn new(
        history: &'h History,
        ids: Vec<OperationId>,
        options: &'h CheckOptions,
    ) -> Result<Self, UnsupportedHistory> {
        let step_count = ids.iter().map(|&id| steps(history.record(id)).len()).sum();
        let mut index = Self {
            history,
            transactions: number_transactions(history, ids),
            keys: Vec::new(),
            step_keys: Vec::with_capacity(step_count),
            updates: Vec::with_capacity(step_count),
            writes: Vec::with_capacity(step_count),
            last_writes: LastWrites::default(),
        };
        // The objects of a history are independent, even if their keys have the same names.
        let mut objects: SortedMap<_, Vec<_>> = SortedMap::new();
        for transaction in index.transactions.iter().filter(|_| options.any_initial) {
            let record = history.record(transaction.id);
            objects.entry(record.key).or_default().push((transaction.id, record));
        }
        let inferred: SortedMap<_, _> = objects
            .into_iter()
            .map(|(object, records)| (object, infer_initial_values(records.into_iter(), |_| true)))
            .collect();
        let mut names = Interner::default();
        // For each key: its latest update, and whether it is overwritten or does not start as a list.
        let mut latest: Vec<(u32, bool)> = Vec::new();
        for transaction in 0..to_u32(index.transactions.len()) {
            let record = index.record(transaction);
            let first_update = to_u32(index.updates.len());
            for step in steps(record) {
                let name = &**step.register();
                let key = names.intern((record.key, name));
                if key as usize == index.keys.len() {
                    let initial = match inferred.get(&record.key) {
                        Some(inferred) => inferred.get(name).copied(),
                        None => Some(options.initial_of(record.key)),
                    };
                    index.keys.push(Key { name, is_list: false, initial });
                    latest.push((NONE, initial.is_some_and(|value| elements(value).is_none())));
                }
                index.step_keys.push(key);
                let (update, is_register) = &mut latest[key as usize];
                let value = match step {
                    Step::Read(_) => continue,
                    Step::Write(_, value) => {
                        *is_register = true;
                        normalized(value)
                    }
                    Step::Append(_, value) => {
                        index.keys[key as usize].is_list = true;
                        value
                    }
                };
                if *is_register && index.keys[key as usize].is_list {
                    return Err(UnsupportedHistory::Mixed(name.to_owned()));
                }
                if !(first_update..NONE).contains(update) {
                    *update = to_u32(index.updates.len());
                    index.updates.push(Update { transaction, key, write_count: 0 });
                }
                index.add_write(*update, value);
            }
        }
        Ok(index)
    }

    fn add_write(&mut self, update: u32, value: &'h Value) {
        let Update { key, write_count: ordinal, .. } = self.updates[update as usize];
        self.updates[update as usize].write_count += 1;
        let duplicate = self.last_writes.replace(key, value, to_u32(self.writes.len())).unwrap_or(NONE);
        self.writes.push(Write { update, ordinal, duplicate });
    }

    pub(super) fn record(&self, transaction: u32) -> &'h Record {
        self.history.record(self.transactions[transaction as usize].id)
    }

    /// Returns every write of `value` to `key`, latest first.
    #[inline]
    pub(super) fn writes_of(&self, key: u32, value: &Value) -> impl Iterator<Item = u32> + Clone + use<'_> {
        let writes = &self.writes;
        std::iter::successors(self.last_writes.get(key, value), move |&write| {
            Some(writes[write as usize].duplicate).filter(|&previous| previous != NONE)
        })
    }

    /// Returns the transaction that made a write.
    #[inline]
    pub(super) fn writer(&self, write: u32) -> &Transaction {
        &self.transactions[self.updates[self.writes[write as usize].update as usize].transaction as usize]
    }

    /// Returns whether a write is its transaction's last to the key.
    #[inline]
    pub(super) fn is_final(&self, write: u32) -> bool {
        let Write { update, ordinal, .. } = self.writes[write as usize];
        ordinal + 1 == self.updates[update as usize].write_count
    }
}

/// Returns the sort key that orders the transactions of one client.
///
/// If two transactions are called at the same time, one that has zero duration or no end time precedes one
/// that ends later. Their positions in the history break any remaining tie, as in a history without
/// timestamps.
pub(super) fn session_key(history: &History, id: OperationId) -> (i64, bool, OperationId) {
    let record = history.record(id);
    (record.call.0, record.end.is_some_and(|end| end > record.call), id)
}

/// Sorts the transactions by call time, numbers them and assigns them to sessions.
fn number_transactions(history: &History, mut ids: Vec<OperationId>) -> Vec<Transaction> {
    if !ids.is_sorted_by_key(|&id| session_key(history, id)) {
        anachron_sorted::by_cached_key(&mut ids, |&id| session_key(history, id));
    }
    let mut clients = Interner::default();
    // For each client: its session, and the time at which its last committed transaction returned.
    let mut latest: Vec<(u32, i64)> = Vec::new();
    // `latency` is a moving average, which estimates the return time of a transaction that has none.
    let (mut sessions, mut latency) = (0, 0_i64);
    let mut transactions = Vec::with_capacity(ids.len());
    for (id, number) in ids.into_iter().zip(0..) {
        let record = history.record(id);
        let status = match record.outcome {
            Outcome::Ok(_) => Status::Committed,
            Outcome::Unknown => Status::Unknown,
            Outcome::Failed => Status::Aborted,
        };
        let call = record.call.0;
        let client = clients.intern(record.client) as usize;
        if client == latest.len() {
            latest.push((NONE, i64::MAX));
        }
        let (session, last_return) = &mut latest[client];
        // Nothing is known about the order of overlapping transactions, so an overlap starts a new session.
        if *session == NONE || *last_return > call {
            (*session, *last_return) = (sessions, call);
            sessions += 1;
        }
        let returned = record.returned().map_or(call.saturating_add(latency), |time| time.0);
        if status == Status::Committed {
            *last_return = returned;
            latency = latency - latency / 8 + returned.saturating_sub(call).max(0) / 8;
        }
        transactions.push(Transaction { id, number, session: *session, status, call, returned });
    }
    transactions
}

pub(super) fn steps(record: &Record) -> &[Step] {
    if let Operation::Transaction(steps) = &record.operation { steps } else { &[] }
}

/// Returns the result of each step, or an empty slice if the transaction is not known to have committed.
pub(super) fn results(record: &Record) -> &[Value] {
    if let Outcome::Ok(Reply::Value(Value::List(results))) = &record.outcome { results } else { &[] }
}

/// Returns the elements of a list, treating null as the empty list, or `None` for any other value.
pub(super) fn elements(value: &Value) -> Option<&[Value]> {
    match value {
        Value::Null => Some(&[]),
        Value::List(elements) => Some(elements),
        _ => None,
    }
}

/// Maps the empty list to null, because a key that is only read could be a register or a list.
pub(super) fn normalized(value: &Value) -> &Value {
    match value {
        Value::List(elements) if elements.is_empty() => &Value::Null,
        value => value,
    }
}
