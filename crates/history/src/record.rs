//! Histories and their records, one per operation.

use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Step, Value};

use crate::Names;

/// A point in time, in the history's [`TimeUnit`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Timestamp(pub i64);

/// The unit of a history's timestamps. It affects only how times are displayed, never the verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum TimeUnit {
    /// Nanoseconds, as in simulated histories.
    Nanoseconds,
    /// The index of an event, for formats that record the order of events but no times.
    EventIndex,
    /// The file does not specify a unit.
    #[default]
    Unstated,
}

/// One client operation, with its call time, end time and outcome.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    /// The client that called the operation.
    pub client: ClientId,
    /// The object that the operation accesses.
    pub key: Key,
    /// The operation and its arguments.
    pub operation: Operation,
    /// The time at which the client called the operation.
    pub call: Timestamp,
    /// The time at which the client stopped waiting because the operation succeeded, failed or timed out. If
    /// the outcome is unknown, this is used only for display, because such an operation never returns.
    pub end: Option<Timestamp>,
    /// The outcome that the client observed.
    pub outcome: Outcome,
}

impl Record {
    /// Returns the time at which the operation returned, or `None` if its outcome is unknown or it has no end
    /// time.
    pub fn returned(&self) -> Option<Timestamp> {
        match self.outcome {
            Outcome::Ok(_) | Outcome::Failed => self.end,
            Outcome::Unknown => None,
        }
    }

    /// Returns whether this operation returned strictly before `later` was called.
    pub fn precedes(&self, later: &Self) -> bool {
        self.returned().is_some_and(|returned| returned < later.call)
    }

    /// Rewrites an operation on one or several registers as a transaction. `register` names the register of a
    /// single-register operation. Returns `false`, and changes nothing, unless the operation is a read,
    /// write, delete, append, multi-read or multi-write.
    pub fn make_transaction(&mut self, register: &str) -> bool {
        let steps: Vec<Step> = match &self.operation {
            Operation::Read => vec![Step::Read(register.into())],
            Operation::Write(value) => vec![Step::Write(register.into(), value.clone())],
            Operation::Delete => vec![Step::Write(register.into(), Value::Null)],
            Operation::Append(value) => vec![Step::Append(register.into(), value.clone())],
            Operation::MultiRead(names) => names.iter().map(|name| Step::Read(name.clone())).collect(),
            Operation::MultiWrite(pairs) => {
                pairs.iter().map(|(name, value)| Step::Write(name.clone(), value.clone())).collect()
            }
            _ => return false,
        };
        self.outcome = match (&self.operation, &self.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(value))) => {
                Outcome::Ok(Reply::Value(Value::from_iter([value.clone()])))
            }
            (_, Outcome::Ok(Reply::Done)) => {
                Outcome::Ok(Reply::Value(steps.iter().map(|_| Value::Null).collect()))
            }
            (_, outcome) => outcome.clone(),
        };
        self.operation = Operation::Transaction(steps.into());
        true
    }
}

/// The operations that clients observed, in the order in which they were read or recorded.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The operations; a record's position is its [`OperationId`].
    pub records: Vec<Record>,
    /// The names of the objects.
    pub keys: Names,
    /// The names of the clients.
    pub clients: Names,
    /// The unit of the timestamps.
    pub time_unit: TimeUnit,
    /// The number of decimal places by which the file's times were shifted to make them integers.
    pub time_decimals: u32,
}

/// An error indicating that a history is not well-formed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Malformed {
    /// An operation ended before it was called.
    #[error("operation {} returns before it is called", .0.0)]
    EndsBeforeCall(OperationId),
    /// A successful operation has no return time.
    #[error("operation {} succeeded but has no return time", .0.0)]
    OkWithoutReturn(OperationId),
    /// A client called the second operation while the first, whose outcome is known, was still pending.
    #[error("operation {} is called while operation {} of the same client is still pending", .1.0, .0.0)]
    OverlapWithinClient(OperationId, OperationId),
}

impl History {
    /// Returns the record of an operation.
    ///
    /// # Panics
    /// If `id` is out of range.
    pub fn record(&self, id: OperationId) -> &Record {
        &self.records[id.index()]
    }

    /// Iterates over the records and their IDs.
    pub fn iter(&self) -> impl Iterator<Item = (OperationId, &Record)> {
        self.records.iter().enumerate().map(|(index, record)| (OperationId::from_index(index), record))
    }

    /// Returns the name of an object.
    pub fn key_name(&self, key: Key) -> &str {
        self.keys.name(key.0)
    }

    /// Returns the name of a client.
    pub fn client_name(&self, client: ClientId) -> &str {
        self.clients.name(client.0)
    }

    /// Returns the timestamp to display as time zero.
    ///
    /// This is the earliest timestamp if timestamps are in nanoseconds and it is greater than the history's
    /// duration. Otherwise it is 0. Times measured from the start of a test are thus preserved, while times
    /// measured from an arbitrary point, such as boot, are made relative.
    pub fn origin(&self) -> Timestamp {
        if self.time_unit != TimeUnit::Nanoseconds {
            return Timestamp(0);
        }
        let times = || self.records.iter().flat_map(|record| [Some(record.call), record.end]).flatten();
        let (Some(Timestamp(first)), Some(Timestamp(last))) = (times().min(), times().max()) else {
            return Timestamp(0);
        };
        let has_offset = first > last.saturating_sub(first);
        Timestamp(if has_offset { first } else { 0 })
    }

    /// Returns the power of ten by which the file's times were multiplied to make them integers.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn time_scale(&self) -> i64 {
        10_i64.pow(self.time_decimals)
    }

    /// Sets the number of timestamps per unit of time, which is a power of ten.
    pub fn set_time_scale(&mut self, scale: i64) {
        self.time_decimals = scale.ilog10();
    }

    /// Formats a time or a duration without a unit, as the file would write it.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn format_unitless(&self, time: i64) -> String {
        decimal(time, self.time_scale())
    }

    /// Returns whether no operation succeeded, in which case the history is trivially linearizable.
    pub fn is_vacuous(&self) -> bool {
        !self.records.iter().any(|record| matches!(record.outcome, Outcome::Ok(_)))
    }

    /// Checks that the history is well-formed: no operation ends before its call, every successful operation
    /// has a return time, and each client has at most one pending operation.
    ///
    /// A client may continue after an operation with an unknown outcome. An operation may be called at the
    /// same timestamp at which the previous one ends.
    ///
    /// # Errors
    /// Returns the first violation found.
    pub fn validate(&self) -> Result<(), Malformed> {
        if self.is_well_formed_in_order() { Ok(()) } else { self.validate_in_any_order() }
    }

    /// Returns whether a single pass shows that the history is well-formed. This requires each client's
    /// operations to be sorted by call time, as they are in nearly every file, so `false` is inconclusive.
    fn is_well_formed_in_order(&self) -> bool {
        // A client that has no entry in `clients` can have an arbitrarily large ID. Leave such histories to
        // the slow path, to bound memory use.
        let client_limit = self.records.len() + self.clients.len() + 1_000;
        let mut order = ClientOrder::default();
        self.records.iter().enumerate().all(|(index, record)| {
            record.end.map_or(!matches!(record.outcome, Outcome::Ok(_)), |end| end >= record.call)
                && record.client.index() < client_limit
                && order.push(record, index) == OrderCheck::InOrder
        })
    }

    fn validate_in_any_order(&self) -> Result<(), Malformed> {
        let mut by_client: Vec<OperationId> = Vec::with_capacity(self.records.len());
        for (id, record) in self.iter() {
            match (&record.outcome, record.end) {
                (_, Some(end)) if end < record.call => return Err(Malformed::EndsBeforeCall(id)),
                (Outcome::Ok(_), None) => return Err(Malformed::OkWithoutReturn(id)),
                _ => by_client.push(id),
            }
        }
        let sort_key = |id: &OperationId| {
            let record = self.record(*id);
            (record.client, record.call, record.end)
        };
        anachron_sorted::by_cached_key(&mut by_client, sort_key);
        for pair in by_client.windows(2) {
            let (first, second) = (self.record(pair[0]), self.record(pair[1]));
            if first.client == second.client
                && first.returned().is_some_and(|returned| returned > second.call)
            {
                return Err(Malformed::OverlapWithinClient(pair[0], pair[1]));
            }
        }
        Ok(())
    }
}

/// Each client's latest operation, which is tracked to detect overlaps in a single pass.
#[derive(Default)]
pub struct ClientOrder {
    latest: Vec<Option<Latest>>,
}

struct Latest {
    sort_key: (Timestamp, Option<Timestamp>),
    returned: Option<Timestamp>,
    tag: usize,
}

/// The relation of an operation to its client's previous operation.
#[derive(PartialEq, Eq, Debug)]
pub enum OrderCheck {
    /// The previous operation has returned, or never will.
    InOrder,
    /// The operation sorts before the previous one, so a single pass is inconclusive.
    OutOfOrder,
    /// The previous operation, which has this tag, was still pending at the time of the call.
    Overlaps(usize),
}

impl ClientOrder {
    /// Records the next operation. `tag` identifies it in a later [`OrderCheck::Overlaps`].
    ///
    /// Memory use is proportional to the highest client ID, so IDs should be dense.
    #[inline]
    pub fn push(&mut self, record: &Record, tag: usize) -> OrderCheck {
        let index = record.client.index();
        if index >= self.latest.len() {
            self.latest.resize_with(index + 1, || None);
        }
        let sort_key = (record.call, record.end);
        let slot = &mut self.latest[index];
        let result = match slot {
            Some(latest) if sort_key < latest.sort_key => return OrderCheck::OutOfOrder,
            Some(latest) if latest.returned.is_some_and(|returned| returned > record.call) => {
                OrderCheck::Overlaps(latest.tag)
            }
            _ => OrderCheck::InOrder,
        };
        *slot = Some(Latest { sort_key, returned: record.returned(), tag });
        result
    }
}

/// Formats `number / scale` without trailing zeros. The scale is a power of 10.
pub fn decimal(number: i64, scale: i64) -> String {
    let sign = if number < 0 { "-" } else { "" };
    let digits = scale.ilog10() as usize;
    let text =
        format!("{sign}{}.{:0digits$}", (number / scale).unsigned_abs(), (number % scale).unsigned_abs());
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(client: u32, call: i64, end: Option<i64>, outcome: Outcome) -> Record {
        Record {
            client: ClientId(client),
            key: Key(0),
            operation: Operation::Write(1.into()),
            call: Timestamp(call),
            end: end.map(Timestamp),
            outcome,
        }
    }

    fn validate(records: Vec<Record>) -> Result<(), Malformed> {
        History { records, ..History::default() }.validate()
    }

    #[test]
    fn precedes_requires_strictly_earlier_return() {
        let first = record(0, 0, Some(10), Outcome::Ok(Reply::Done));
        assert!(!first.precedes(&record(1, 10, Some(20), Outcome::Failed)));
        assert!(first.precedes(&record(1, 11, Some(20), Outcome::Failed)));
        assert!(!record(0, 0, Some(10), Outcome::Unknown).precedes(&record(1, 99, None, Outcome::Unknown)));
    }

    #[test]
    fn validate_allows_timeouts_and_rejects_malformed_records() {
        let ok = |call, end| record(0, call, Some(end), Outcome::Ok(Reply::Done));
        assert_eq!(validate(vec![record(0, 0, None, Outcome::Unknown), ok(5, 9), ok(9, 12)]), Ok(()));
        assert_eq!(
            validate(vec![ok(0, 10), ok(5, 20)]),
            Err(Malformed::OverlapWithinClient(OperationId(0), OperationId(1)))
        );
        assert_eq!(validate(vec![ok(5, 4)]), Err(Malformed::EndsBeforeCall(OperationId(0))));
        let no_return = record(0, 0, None, Outcome::Ok(Reply::Done));
        assert_eq!(validate(vec![no_return]), Err(Malformed::OkWithoutReturn(OperationId(0))));
    }

    /// The single-pass check must never accept a history that the sorting check rejects, and the two must
    /// agree on sorted histories.
    #[test]
    fn fast_validation_matches_slow_validation() {
        let outcomes = [Outcome::Ok(Reply::Done), Outcome::Failed, Outcome::Unknown];
        let mut state = 7_u64;
        let mut next = |bound: u64| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            (state >> 33) % bound
        };
        let (mut valid, mut invalid) = (0, 0);
        for _ in 0..20_000 {
            let records = (0..next(5))
                .map(|_| {
                    let call = i64::try_from(next(6)).expect("the call time fits in an i64");
                    let end = (next(5) > 0).then(|| {
                        call + i64::try_from(next(4)).expect("the duration fits in an i64") - 1 / (1 + call)
                    });
                    let client = u32::try_from(next(2)).expect("the client ID fits in a u32");
                    record(
                        client,
                        call,
                        end,
                        outcomes[usize::try_from(next(3)).expect("the index fits in a usize")].clone(),
                    )
                })
                .collect();
            let mut history = History { records, ..History::default() };
            if history.is_well_formed_in_order() {
                assert_eq!(history.validate_in_any_order(), Ok(()));
            }
            history.records.sort_by_key(|record| (record.call, record.end));
            let slow = history.validate_in_any_order();
            assert_eq!(history.is_well_formed_in_order(), slow.is_ok(), "{:?}", history.records);
            if slow.is_ok() { valid += 1 } else { invalid += 1 }
        }
        assert!(valid > 1_000 && invalid > 1_000, "{valid} valid, {invalid} invalid");
    }

    #[test]
    fn large_client_id_does_not_exhaust_memory() {
        let large_id = record(u32::MAX, 0, Some(1), Outcome::Failed);
        assert_eq!(validate(vec![large_id]), Ok(()));
    }
}
