//! Measures the staleness of reads: how many writes had overwritten the returned value when the read was
//! called, and how long ago the first of them returned.
//!
//! ```text
//! w1 ├─┤   w2 ├─┤   w3 ├─┤      r→1 ├──┤       2 versions behind, since w2 returned
//! ```
//!
//! The result is a lower bound. A write counts as overwriting a value only if it was called after that
//! value's write returned, and itself returned before the read was called. Concurrent writes and writes with
//! an unknown outcome therefore never make a read stale. If a value was written more than once, the read is
//! matched with the write that minimizes its staleness.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use crate::Record;
pub use crate::renamed::staleness::*;

/// The staleness of a read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Staleness {
    /// The number of newer writes that had returned before the read was called.
    pub versions: u64,
    /// The time from the earliest return of those writes to the read's call, in the history's time unit.
    pub time: u64,
}

/// The writes to one object that took effect or may have taken effect.
#[derive(Default)]
struct Writes<'h> {
    /// The call and return time of each write, sorted by call time. A write with an unknown outcome returns
    /// at `i64::MAX`.
    spans: Vec<(i64, i64)>,
    /// For each value, the latest return time of any write of it. Matching a read with that write minimizes
    /// its staleness.
    last_return: BTreeMap<&'h Value, i64>,
}

/// Returns the staleness of each read of a written or initial value, in history order. `initial` gives each
/// object's initial value.
pub fn measure_reads<'v>(records: &[Record], initial: impl Fn(Key) -> &'v Value) -> Vec<Staleness> {
    measure_records(records, initial).into_iter().flatten().collect()
}

/// Like [`measure_reads`], but returns one entry per record, with `None` for records that are not such reads.
pub fn measure_records<'v>(records: &[Record], initial: impl Fn(Key) -> &'v Value) -> Vec<Option<Staleness>> {
    let mut objects: BTreeMap<Key, Writes<'_>> = BTreeMap::new();
    for record in records {
        let value = match (&record.operation, &record.outcome) {
            (_, Outcome::Failed) | (Operation::CompareAndSet { .. }, Outcome::Ok(Reply::Answer(false))) => {
                continue;
            }
            (Operation::Write(value), _) => value,
            (Operation::Delete, _) => &Value::Null,
            (Operation::CompareAndSet { new, .. }, _) => new,
            _ => continue,
        };
        let returned = record.returned().map_or(i64::MAX, |returned| returned.0);
        let writes = objects.entry(record.key).or_default();
        writes.spans.push((record.call.0, returned));
        let last = writes.last_return.entry(value).or_insert(returned);
        *last = returned.max(*last);
    }
    for writes in objects.values_mut() {
        anachron_sorted::by_key(&mut writes.spans, |&(call, _)| call);
    }
    let no_writes = Writes::default();
    let measure = |record: &Record| {
        let (Operation::Read, Outcome::Ok(Reply::Value(read))) = (&record.operation, &record.outcome) else {
            return None;
        };
        let writes = objects.get(&record.key).unwrap_or(&no_writes);
        // If the read returned siblings from concurrent writes, use the freshest.
        let siblings = if let Value::List(list) = read { &**list } else { &[] };
        let values = || siblings.iter().chain([read]);
        let initial_time = values().any(|value| value == initial(record.key)).then_some(i64::MIN);
        let since =
            values().filter_map(|value| writes.last_return.get(value).copied()).chain(initial_time).max()?;
        Some(staleness_since(&writes.spans, since, record.call.0))
    };
    records.iter().map(measure).collect()
}

/// Computes staleness from the writes that were called after `since` and returned before `read_call`.
fn staleness_since(writes: &[(i64, i64)], since: i64, read_call: i64) -> Staleness {
    let later = writes.partition_point(|&(call, _)| call <= since);
    let later = writes[later..].iter().take_while(|&&(call, _)| call < read_call);
    let returned = later.map(|&(_, returned)| returned).filter(|&returned| returned < read_call);
    returned.fold(Staleness::default(), |staleness, returned| Staleness {
        versions: staleness.versions + 1,
        time: staleness.time.max(read_call.abs_diff(returned)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;

    /// Measures comma-separated operations of the form `f value call return`. A return time of `-` means that
    /// the operation never returns.
    fn measure(operations: &str) -> Vec<(u64, u64)> {
        let mut lines: Vec<String> = Vec::new();
        for (client, operation) in operations.split(", ").enumerate() {
            let [f, value, call, end] = operation.split(' ').collect::<Vec<_>>()[..] else {
                panic!("{operation}")
            };
            let end = end.replace('-', "null");
            let value = if f == "read" { format!(r#""ret":{value}"#) } else { format!(r#""arg":{value}"#) };
            lines.push(format!(r#"{{"client":{client},"f":"{f}",{value},"call":{call},"return":{end}}}"#));
        }
        let history = parse(lines.join("\n").as_bytes(), None).expect("a history").history;
        measure_reads(&history.records, |_| &Value::Integer(0))
            .iter()
            .map(|read| (read.versions, read.time))
            .collect()
    }

    #[test]
    fn counts_only_definite_overwrites() {
        let three_writes = "write 1 0 10, write 2 20 30, write 3 40 50";
        assert_eq!(measure(&format!("{three_writes}, read 1 100 110")), [(2, 70)]);
        assert_eq!(measure(&format!("{three_writes}, read 2 100 110")), [(1, 50)]);
        assert_eq!(measure(&format!("{three_writes}, read 3 100 110")), [(0, 0)]);
        assert_eq!(measure(&format!("{three_writes}, read 0 100 110")), [(3, 90)]);
        // A write that is still pending when the read is called does not count. A read of an unwritten value
        // is skipped.
        assert_eq!(measure("write 1 0 10, write 2 20 130, read 1 100 110, read 7 100 110"), [(0, 0)]);
        // Concurrent writes may take effect in either order, and a write with an unknown outcome at any time.
        assert_eq!(measure("write 1 0 30, write 2 20 40, read 1 100 110"), [(0, 0)]);
        assert_eq!(measure("write 1 0 -, write 2 20 40, read 1 100 110"), [(0, 0)]);
        // A value that was written twice is matched with the later write.
        assert_eq!(measure("write 1 0 10, write 2 20 30, write 1 40 50, read 1 100 110"), [(0, 0)]);
    }
}
