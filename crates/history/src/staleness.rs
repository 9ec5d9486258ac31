//! Lower bounds on how stale each read is.
//!
//! ```text
//! w1 ├─┤   w2 ├─┤   w3 ├─┤      r→1 ├──┤       2 versions behind, since w2 returned
//! ```
//!
//! A read is stale if its result provably lacks an update that had returned before the read was called.
//!
//! | Model | The updates that a read has missed |
//! |-|-|
//! | registers | those that were called after every update that could have produced its value had returned |
//! | set | the same, with one boolean register per element |
//! | list | the appends whose elements it lacks |
//! | counter | the fewest increments that make up its shortfall, unless some increment is negative |

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use crate::Record;

static PRESENT: Value = Value::Integer(1);
static ABSENT: Value = Value::Null;

/// The staleness of a read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Staleness {
    /// The number of newer writes that had returned before the read was called.
    pub versions: u64,
    /// The time from the earliest return of those writes to the read's call, in the history's time unit.
    pub time: u64,
}

/// Returns the staleness of each read of a written or initial value, in history order. `initial` gives each
/// object's initial value.
pub fn measure_reads<'v>(records: &[Record], initial: impl Fn(Key) -> &'v Value) -> Vec<Staleness> {
    measure_records(records, initial).into_iter().flatten().collect()
}

/// Like [`measure_reads`], but returns one entry per record, with `None` for records that are not such reads.
pub(crate) fn measure_records<'v>(
    records: &[Record],
    initial: impl Fn(Key) -> &'v Value,
) -> Vec<Option<Staleness>> {
    measure(records, DataType::Register, initial)
}

/// What the objects of a history are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names document the variants
pub enum DataType {
    Register,
    Set,
    List,
    Counter,
}

/// Returns the staleness of each record, or `None` unless it is a successful read that can be measured.
pub fn measure<'v>(
    records: &[Record],
    model: DataType,
    initial: impl Fn(Key) -> &'v Value,
) -> Vec<Option<Staleness>> {
    let mut objects: BTreeMap<Key, Object<'_>> = BTreeMap::new();
    for record in records {
        if !matches!(record.outcome, Outcome::Failed | Outcome::Ok(Reply::Answer(false))) {
            objects.entry(record.key).or_default().add(record, model);
        }
    }
    for object in objects.values_mut() {
        object.accumulate();
    }
    let untouched = Object::default();
    let measure =
        |read: &Record| objects.get(&read.key).unwrap_or(&untouched).measure(read, model, initial(read.key));
    records.iter().map(|record| record.operation.is_read().then(|| measure(record))?).collect()
}

/// Returns the time at which an operation returned, which is never if its outcome is unknown.
fn return_time(record: &Record) -> i64 {
    record.returned().map_or(i64::MAX, |time| time.0)
}

fn elements(value: &Value) -> &[Value] {
    if let Value::List(list) = value { list } else { &[] }
}

/// Returns the staleness of a read that lacks the updates which returned at these times.
fn lacking(returns: impl Iterator<Item = i64>, read: &Record) -> Staleness {
    returns.filter(|&time| time < read.call.0).fold(Staleness::default(), |sum, time| Staleness {
        versions: sum.versions + 1,
        time: sum.time.max(read.call.0.abs_diff(time)),
    })
}

/// The updates of one key that may have taken effect. Each model uses one field.
#[derive(Default)]
struct Object<'h> {
    register: Register<'h>,
    set: BTreeMap<&'h Value, Register<'h>>,
    /// The return times of the appends of each element, in order.
    list: BTreeMap<&'h Value, Vec<i64>>,
    counter: Counter,
}

#[derive(Default)]
struct Counter {
    /// The return time of each increment, in order, with the total up to it.
    totals: Vec<(i64, i64)>,
    largest: i64,
    can_decrease: bool,
}

#[derive(Default)]
struct Register<'h> {
    /// The call and return time of each update.
    spans: Vec<(i64, i64)>,
    /// The value and call time of each write, in that order, with the latest return of that value's writes up to it.
    writes: Vec<(&'h Value, i64, i64)>,
    /// The appends to a string, with their suffixes.
    appends: Vec<(&'h str, &'h Record)>,
}

impl<'h> Object<'h> {
    fn add(&mut self, record: &'h Record, model: DataType) {
        match &record.operation {
            Operation::Write(value)
            | Operation::Claim(value)
            | Operation::CompareAndSet { new: value, .. } => {
                self.register.write(value, record);
            }
            Operation::Delete | Operation::Resign(_) => self.register.write(&ABSENT, record),
            Operation::Append(Value::Text(suffix)) if model != DataType::List => {
                self.register.spans.push((record.call.0, return_time(record)));
                self.register.appends.push((suffix, record));
            }
            Operation::Append(element) => self.list.entry(element).or_default().push(return_time(record)),
            Operation::Add(element) => self.set.entry(element).or_default().write(&PRESENT, record),
            Operation::Remove(element) => self.set.entry(element).or_default().write(&ABSENT, record),
            &Operation::Increment(amount) => {
                self.counter.totals.push((return_time(record), amount));
                self.counter.largest = self.counter.largest.max(amount);
                self.counter.can_decrease |= amount < 0;
            }
            _ => {}
        }
    }

    /// Sorts the updates, and computes their running totals and maxima.
    fn accumulate(&mut self) {
        for Register { spans, writes, .. } in self.set.values_mut().chain([&mut self.register]) {
            spans.sort_unstable();
            writes.sort_unstable();
            for index in 1..writes.len() {
                if writes[index].0 == writes[index - 1].0 {
                    writes[index].2 = writes[index].2.max(writes[index - 1].2);
                }
            }
        }
        self.list.values_mut().for_each(|returns| returns.sort_unstable());
        self.counter.totals.sort_unstable();
        let mut total = 0_i64;
        for (_, amount) in &mut self.counter.totals {
            total = total.saturating_add(*amount);
            *amount = total;
        }
    }

    fn measure(&self, read: &Record, model: DataType, initial: &Value) -> Option<Staleness> {
        let value = match (&read.operation, &read.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(value))) => value,
            (Operation::Contains(element), &Outcome::Ok(Reply::Answer(is_present))) => {
                let registers = self.set.get(element).into_iter();
                return Some(lacking(
                    registers.flat_map(|register| register.missed_by(is_present, read)),
                    read,
                ));
            }
            _ => return None,
        };
        if let (DataType::Counter, Value::Integer(count)) = (model, value) {
            return self.counter.measure(*count, read);
        }
        if !matches!(model, DataType::List | DataType::Set) {
            // If the read returned siblings from concurrent writes, use the freshest.
            let values = elements(value).iter().chain([value]);
            let since = values.filter_map(|value| self.register.produced(value, initial, read)).max()?;
            return Some(lacking(self.register.returns_after(since, read), read));
        }
        let mut seen: BTreeMap<&Value, usize> = BTreeMap::new();
        for element in elements(value) {
            *seen.entry(element).or_default() += 1;
        }
        let copies = |element: &Value| seen.get(element).copied().unwrap_or(0);
        let appends =
            self.list.iter().flat_map(|(element, returns)| returns.iter().copied().skip(copies(element)));
        let changes =
            self.set.iter().flat_map(|(element, register)| register.missed_by(copies(element) > 0, read));
        Some(lacking(appends.chain(changes), read))
    }
}

impl Counter {
    fn measure(&self, count: i64, read: &Record) -> Option<Staleness> {
        if self.can_decrease {
            return None;
        }
        let before = &self.totals[..self.totals.partition_point(|&(time, _)| time < read.call.0)];
        let higher = &before[before.partition_point(|&(_, total)| total <= count)..];
        let staleness = higher.first().zip(higher.last()).map(|((since, _), (_, total))| Staleness {
            versions: total.abs_diff(count).div_ceil(self.largest.unsigned_abs().max(1)),
            time: read.call.0.abs_diff(*since),
        });
        Some(staleness.unwrap_or_default())
    }
}

impl<'h> Register<'h> {
    fn write(&mut self, value: &'h Value, record: &Record) {
        self.spans.push((record.call.0, return_time(record)));
        self.writes.push((value, record.call.0, return_time(record)));
    }

    /// Returns the latest return of an update that may have given `read` this value.
    fn produced(&self, value: &Value, initial: &Value, read: &Record) -> Option<i64> {
        let end = return_time(read);
        let earlier =
            &self.writes[..self.writes.partition_point(|&(other, call, _)| (other, call) <= (value, end))];
        let write = earlier.last().filter(|(other, ..)| *other == value).map(|&(.., returned)| returned);
        let appends = self.appends.iter().filter(|(suffix, append)| {
            append.call.0 <= end && matches!(value, Value::Text(text) if text.ends_with(suffix))
        });
        appends
            .map(|(_, append)| return_time(append))
            .chain(write)
            .chain((value == initial).then_some(i64::MIN))
            .max()
    }

    /// Returns the return times of the updates that were called after `since` and before `read`.
    fn returns_after(&self, since: i64, read: &Record) -> impl Iterator<Item = i64> {
        let later = &self.spans[self.spans.partition_point(|&(call, _)| call <= since)..];
        later.iter().take_while(|(call, _)| *call < read.call.0).map(|&(_, returned)| returned)
    }

    /// Returns the return times of the updates of a set's element that `read` does not reflect.
    fn missed_by(&self, is_present: bool, read: &Record) -> impl Iterator<Item = i64> {
        let since = self.produced(if is_present { &PRESENT } else { &ABSENT }, &ABSENT, read);
        self.returns_after(since.unwrap_or(i64::MAX), read)
    }
}
