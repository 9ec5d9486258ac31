//! Finds dirty writes (G0) in the `txn-rw-register` workload.
//!
//! ```text
//! T1: read x=1, write x=2, write y=1      T1 overwrote T2's x,
//! T2: write x=1, read y=1, write y=2      and T2 overwrote T1's y.
//! ```
//!
//! Registers do not reveal the order of their writes, so the isolation checker accepts this history as read
//! uncommitted. Maelstrom rejects it, because it assumes that a transaction's write follows the value that the
//! transaction read. Each such dependency is also a read dependency, so stronger levels need no separate check.
//!
//! # Differences from Maelstrom in the transaction workloads
//!
//! - A register value that no transaction wrote
//!   - Maelstrom: Accepted.
//!   - Anachron: Violates every model except the session guarantees.
//! - No dependencies between transactions
//!   - Maelstrom: Does not pass.
//!   - Anachron: Passes.
//! - One transaction's appends
//!   - Maelstrom: A read may skip or reorder them under `read-uncommitted` and `read-committed`.
//!   - Anachron: Only under the session guarantees.
//! - Lists under `read-uncommitted`
//!   - Maelstrom: Reads may disagree on the order. The longest read orders the appends, including those of indefinite
//!     transactions.
//!   - Anachron: Reads must agree on the order of committed appends. Appends of indefinite transactions are ignored.
//! - Internal consistency
//!   - Maelstrom: `repeatable-read`, `consistent-view`, `forward-consistent-view` and `update-serializable` let a transaction
//!     miss its own writes.
//!   - Anachron: These models require a transaction to observe its own writes. `repeatable-read` is checked as `serializable`,
//!     and `consistent-view` as `parallel-snapshot-isolation`.
//! - Dirty writes in `txn-rw-register`
//!   - Maelstrom: A transaction's write to a key is ordered after the write whose value it read from that key. The `strong-` and
//!     `strong-session-` variants of `read-uncommitted` combine that order with real-time or session order.
//!   - Anachron: The same order is assumed, but it is not combined with real-time or session order. Under `read-uncommitted` and
//!     its variants, a cycle in that order is reported in `:errors`.
//! - Sessions
//!   - Maelstrom: End at an indefinite result.
//!   - Anachron: Last for the whole test. A client's committed transactions must precede its later ones, but indefinite ones need
//!     not.
//!
//! ## Responses
//!
//! **Maelstrom:** The transaction in the response is checked in place of the requested one.
//!
//! **Anachron:** Only the values read are taken from a response. A response fails the test unless it has the request's
//! micro-operations, in order, with the same keys and written values. In `txn-rw-register`, a read that returns 0 or `[]` counts
//! as `null`, and one that returns a non-empty list is reported as a violation of linearizability.
//!
//! ## A list that ends with the reading transaction's own appends
//!
//! **Maelstrom:** The list must agree with the order of all other reads, so `[2]` and `[1, 2]` are incompatible and violate
//! `read-committed`.
//!
//! **Anachron:** Only the list without those appends constrains the order. If the transaction that read `[2]` appended 2 itself,
//! the two reads are valid under `read-committed`, `read-atomic`, `causal` and `prefix`, but violate
//! `parallel-snapshot-isolation`.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::{History, Record};
use anachron_vocabulary::{Operation, OperationId, Step, Value};

use super::{Checker, Finding, returned_value};

/// A value that one transaction read from another and then replaced.
#[derive(Clone, Copy)]
struct Overwrite<'h> {
    reader: OperationId,
    writer: OperationId,
    key: &'h str,
    value: &'h Value,
}

/// Reports a cycle of transactions in which each overwrote a value that the next one wrote, if there is one.
pub(crate) fn check_write_order(history: &History) -> Option<Finding> {
    let cycle = find_cycle(&overwrites(history))?;
    let name = |id| {
        let record = history.record(id);
        format!("{}'s transaction at {}", history.client_name(record.client), Checker::return_time(record))
    };
    let sentences = cycle.iter().map(|&Overwrite { reader, writer, key, value }| {
        format!(" {} read key[{key}]={value} from {} and then overwrote it.", name(reader), name(writer))
    });
    Some(Finding {
        rule: "Write order",
        text: format!(
            "Dirty write (G0): no order of the transactions explains their writes.{}",
            sentences.collect::<String>()
        ),
        operations: cycle.iter().map(|overwrite| overwrite.reader).collect(),
        about: None,
    })
}

fn steps(record: &Record) -> &[Step] {
    if let Operation::Transaction(steps) = &record.operation { steps } else { &[] }
}

/// Returns the last value that a transaction writes to each key.
fn final_writes(record: &Record) -> BTreeMap<&str, &Value> {
    let mut writes = BTreeMap::new();
    for step in steps(record) {
        if let Step::Write(key, value) = step {
            writes.insert(&**key, value);
        }
    }
    writes
}

/// Returns the overwrites of each transaction, indexed by its ID.
fn overwrites(history: &History) -> Vec<Vec<Overwrite<'_>>> {
    // A scenario may write a value twice, in which case a read does not identify the writer.
    let mut writers: BTreeMap<(&str, &Value), Option<OperationId>> = BTreeMap::new();
    for (id, record) in history.iter() {
        let last = final_writes(record);
        for step in steps(record) {
            let Step::Write(key, value) = step else { continue };
            let is_final = last[&**key] == value && *value != Value::Null;
            writers.entry((key, value)).and_modify(|writer| *writer = None).or_insert(is_final.then_some(id));
        }
    }
    let mut all = Vec::new();
    for (reader, record) in history.iter() {
        let mut overwrites = Vec::new();
        if let Some(Value::List(results)) = returned_value(record) {
            let (written, mut accessed) = (final_writes(record), BTreeSet::new());
            for (step, value) in steps(record).iter().zip(results.iter()) {
                let key: &str = step.register();
                if accessed.insert(key)
                    && matches!(step, Step::Read(_))
                    && written.contains_key(key)
                    && let Some(&Some(writer)) = writers.get(&(key, value))
                    && writer != reader
                {
                    overwrites.push(Overwrite { reader, writer, key, value });
                }
            }
        }
        all.push(overwrites);
    }
    all
}

/// Finds a cycle of overwrites by depth-first search. The stack is explicit because a path can span the entire history.
fn find_cycle<'h>(overwrites: &[Vec<Overwrite<'h>>]) -> Option<Vec<Overwrite<'h>>> {
    let mut unexplored: Vec<_> = overwrites.iter().map(|edges| edges.iter().copied()).collect();
    let mut is_on_path = vec![false; overwrites.len()];
    let mut path: Vec<Overwrite<'h>> = Vec::new();
    for start in 0..overwrites.len() {
        loop {
            let current = path.last().map_or(start, |edge| edge.writer.index());
            let next = unexplored[current].next();
            is_on_path[current] = next.is_some();
            if let Some(edge) = next {
                path.push(edge);
                if is_on_path[edge.writer.index()] {
                    return Some(path.into_iter().skip_while(|other| other.reader != edge.writer).collect());
                }
            } else if path.pop().is_none() {
                break;
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::{Outcome, Reply};

    use super::super::tests::history;
    use super::*;

    /// Returns the transactions on the cycle. Each is a list of steps such as `rx1`, a read of 1 from `x`.
    fn cycle(transactions: &[&str]) -> Option<Vec<usize>> {
        let parse_step = |text: &str| {
            let (key, value) = (text[1..2].into(), Value::Integer(text[2..].parse().expect("a number")));
            if text.starts_with('r') {
                (Step::Read(key), value)
            } else {
                (Step::Write(key, value), Value::Null)
            }
        };
        let operations = transactions.iter().map(|text| {
            let (steps, results): (Vec<_>, Vec<_>) = text.split(' ').map(parse_step).unzip();
            (1, Operation::Transaction(steps.into()), Outcome::Ok(Reply::Value(Value::from_iter(results))))
        });
        let finding = check_write_order(&history(operations.collect()))?;
        Some(finding.operations.iter().map(|id| id.index()).collect())
    }

    #[test]
    fn detects_cycles_of_overwrites() {
        assert_eq!(cycle(&["rx1 wx2 wy1", "wx1 ry1 wy2"]), Some(vec![0, 1]));
        // The first transaction leads to the cycle, and the second is a dead end.
        let longer = ["rx1 wx9", "wz1", "rz1 wz2 rx3 wx1", "rx1 wx2", "rx2 wx3"];
        assert_eq!(cycle(&longer), Some(vec![2, 4, 3]));
    }

    #[test]
    fn accepts_what_maelstrom_accepts() {
        for transactions in [
            // Two paths to one writer.
            &["rx2 wx3 ry1 wy2", "rx1 wx2", "wx1 wy1"][..],
            // The reads are not followed by writes.
            &["rx1 wy1", "wx1 ry1"],
            // A read follows the transaction's own write.
            &["wx4 rx1 wx2", "rx2 wx1"],
            // An intermediate value is read.
            &["rx1 wx2", "rx2 wx1 wx3"],
            // A value has two writers.
            &["rx1 wx2", "rx2 wx1", "wx1"],
            &["rx1 wx1"],
        ] {
            assert_eq!(cycle(transactions), None, "{transactions:?}");
        }
    }
}
