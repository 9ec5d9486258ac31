//! Checkers for the workloads whose guarantee is not linearizability or transaction isolation.
//!
//! ```text
//! ✗ 17 is missing from c2's final read from n2 at 20.1 s. c1 had sent it to n1, which acknowledged it at 120 ms.
//! ```
//!
//! | Workload | Violations |
//! |---|---|
//! | `echo` | A response that differs from the request |
//! | `unique-ids` | A duplicate ID |
//! | `broadcast`, `g-set` | A final read that lacks a value that was acknowledged or read earlier, or contains one that was never added |
//! | `g-counter`, `pn-counter` | A final read that is not a possible sum of the increments |
//! | `kafka` | See `check/logs.rs` |
//! | `txn-rw-register` | See `check/write_order.rs`, which supplements the isolation checker |
//! | All | See `check/liveness.rs` |
//!
//! If a workload with final reads comes from a scenario, reads must reflect every acknowledged update once a deadline has passed.
//! The deadline is the latest of three times: 10 s after the last scheduled update, 10 s after the last fault ends, and 5 s after
//! the last acknowledged update.
//!
//! # Differences from Maelstrom
//!
//! - No operations, as with `--rate 0`
//!   - Maelstrom: `lin-kv` and other workloads that accept an empty history pass.
//!   - Anachron: Exit code 5 and `:valid? false`. A workload with final reads still makes them, and can pass.
//! - `--availability`
//!   - Maelstrom: Counts every operation, so the `:crash` operations of `kafka` always fail `total`. Because of rounding, 9
//!     successes out of 10 fall short of `0.9`.
//!   - Anachron: Ignores operations that a backlog leaves pending when the run ends. There are no `:crash` operations.
//! - Start of final reads
//!   - Maelstrom: 10 s after the last operation completes.
//!   - Anachron: 10 s after `--time-limit`. A read of a set or counter counts as final only if it starts at least 5 s after the
//!     last acknowledged update.
//! - No final read succeeds
//!   - Maelstrom: Counters pass, sets use the last successful read, and `kafka` passes if earlier polls returned every
//!     acknowledged message.
//!   - Anachron: The test is undecided. If a client's final `kafka` polls reach their limit of 10 s, a missing message counts as
//!     lost only if the node's last response had no new messages and no later request timed out.
//! - Checker limits
//!   - Maelstrom: A timeout in Elle's cycle search makes the result unknown in `txn-list-append`, and is ignored in
//!     `txn-rw-register`.
//!   - Anachron: A check that exceeds `--budget` or `--memory` is undecided.
//! - Counters
//!   - Maelstrom: After any error, an `add` may have taken effect. A read whose value does not fit in 64 bits is indefinite.
//!   - Anachron: After a definite error, an `add` must not have taken effect. A final read whose value does not fit in 64 bits is
//!     a violation.
//! - `echo`
//!   - Maelstrom: An unanswered request fails the test.
//!   - Anachron: The same, unless its node was down, paused or starting up, or a backlog leaves it pending when the run ends.
//! - `unique-ids`
//!   - Maelstrom: IDs cannot mix types, such as numbers and strings.
//!   - Anachron: Any JSON value is an ID.
//!
//! ## `broadcast` and `g-set`
//!
//! **Maelstrom:** A value counts as lost if it is missing from the read that started last, so a single stale node is found only
//! by chance. Values that no client added are ignored. The result is unknown if no value is in every read from some point on.
//!
//! **Anachron:** Every successful final read must contain every value that was acknowledged or that an earlier read returned. It
//! may contain only values that a client added. Only nodes that have a client are read. A test in which no value is added passes.
//!
//! ## Errors in `lin-kv`
//!
//! **Maelstrom:** Errors 20 (key does not exist) and 22 (precondition failed) count as failed operations, and are not checked. A
//! read of `null` is valid in any state.
//!
//! **Anachron:** For a `read`, error 20 or `null` means that the key was missing. For a `cas`, either error means that the value
//! was not `from`. These responses are checked, and count as successes for `--availability`. They also satisfy the rule that each
//! kind of operation must succeed, unless another response to that kind was malformed.

mod liveness;
mod logs;
mod set_stats;
mod sums;
mod write_order;

use std::collections::BTreeMap;

use anachron_history::{History, Record, Timestamp};
pub(crate) use anachron_program_output::Finding;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{ClientId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};
pub(crate) use liveness::{LIVENESS, Liveness, OperationStats, check_liveness, operation_stats};
pub(crate) use liveness::{fixed_node, timestamp};
pub(crate) use set_stats::{SetStats, set_stats};
use sums::Sums;
pub(crate) use write_order::check_write_order;

use crate::runtime::Workload;
use crate::runtime::consumer::is_complete;

/// Every acknowledged value is present at the end.
const DURABILITY: &str = "Durability";
/// Every value that is present was added.
const INTEGRITY: &str = "Integrity";

/// Checks a history against the workload's guarantee. Returns `None` for workloads that use the
/// linearizability or isolation checker instead.
///
/// `final_reads_at` is the time at which the final reads start, and `node_name` returns the name of a
/// client's node.
pub(crate) fn check_history(
    workload: Workload,
    history: &History,
    final_reads_at: VirtualTime,
    node_name: &dyn Fn(ClientId) -> String,
) -> Option<Vec<Finding>> {
    let checker = Checker { history, final_reads_at: timestamp(final_reads_at.0), node_name };
    match workload {
        Workload::Echo => Some(checker.check_echo()),
        Workload::UniqueIds => Some(checker.check_unique_ids()),
        Workload::Broadcast | Workload::GSet => Some(checker.check_set()),
        Workload::GCounter | Workload::PnCounter => Some(checker.check_counter()),
        Workload::Kafka => Some(logs::check_logs(&checker)),
        Workload::LinKv | Workload::TxnListAppend | Workload::TxnRwRegister => None,
    }
}

/// Returns whether no final read succeeded, in which case lost writes cannot be detected.
pub(crate) fn lacks_final_reads(history: &History, final_reads_at: VirtualTime) -> bool {
    !history
        .records
        .iter()
        .any(|record| record.call >= timestamp(final_reads_at.0) && is_complete_read(record))
}

/// Returns whether the operation successfully read a node's entire state.
fn is_complete_read(record: &Record) -> bool {
    returned_value(record).is_some_and(|result| match record.operation {
        Operation::Read => true,
        Operation::Drain => is_complete(result),
        _ => false,
    })
}

/// Describes the first time that a `kafka` node listed a committed offset below the same client's earlier commit.
///
/// The client may then process messages twice, but the workload allows that.
pub(crate) fn first_commit_regression(
    history: &History,
    node_name: &dyn Fn(ClientId) -> String,
) -> Option<String> {
    logs::first_commit_regression(&Checker { history, final_reads_at: Timestamp(i64::MAX), node_name })
}

struct Checker<'a> {
    history: &'a History,
    final_reads_at: Timestamp,
    node_name: &'a dyn Fn(ClientId) -> String,
}

/// Returns the operation's result if it succeeded with a value.
pub(crate) fn returned_value(record: &Record) -> Option<&Value> {
    match &record.outcome {
        Outcome::Ok(Reply::Value(value)) => Some(value),
        _ => None,
    }
}

impl Checker<'_> {
    /// Returns the names of the operation's client and of that client's node.
    fn client_and_node(&self, record: &Record) -> (String, String) {
        (self.history.client_name(record.client).to_owned(), (self.node_name)(record.client))
    }

    /// Returns the time at which the operation returned.
    fn return_time(record: &Record) -> VirtualTime {
        VirtualTime(record.end.and_then(|end| u64::try_from(end.0).ok()).unwrap_or_default())
    }

    fn check_echo(&self) -> Vec<Finding> {
        let mismatch = |(id, record): (OperationId, &Record)| {
            let (Operation::Contains(sent), Some(received)) = (&record.operation, returned_value(record))
            else {
                return None;
            };
            let (client, node) = self.client_and_node(record);
            let at = Self::return_time(record);
            (sent != received).then(|| Finding {
                rule: "Echo",
                text: format!("{client} asked {node} to echo {sent}, but received {received} at {at}."),
                operations: vec![id],
                about: None,
            })
        };
        self.history.iter().filter_map(mismatch).collect()
    }

    fn check_unique_ids(&self) -> Vec<Finding> {
        let mut seen: BTreeMap<&Value, OperationId> = BTreeMap::new();
        let mut findings = Vec::new();
        for (id, record) in self.history.iter() {
            let Some(generated) = returned_value(record) else { continue };
            let Some(first) = seen.insert(generated, id) else { continue };
            let describe = |record: &Record| {
                let (client, node) = self.client_and_node(record);
                format!("{node} returned it to {client} at {}", Self::return_time(record))
            };
            findings.push(Finding {
                rule: "Uniqueness",
                text: format!(
                    "Duplicate ID {generated}: {}, and {}.",
                    describe(self.history.record(first)),
                    describe(record)
                ),
                operations: vec![first, id],
                about: None,
            });
        }
        findings
    }

    /// Returns the successful reads that were called at or after `final_reads_at`.
    fn final_reads(&self) -> impl Iterator<Item = (OperationId, &Record, &Value)> {
        self.history.iter().filter_map(|(id, record)| {
            let is_final = record.operation == Operation::Read && record.call >= self.final_reads_at;
            returned_value(record).filter(|_| is_final).map(|value| (id, record, value))
        })
    }

    fn check_set(&self) -> Vec<Finding> {
        let added = set_stats::track_elements(self.history);
        let mut findings = Vec::new();
        for (id, record, value) in self.final_reads() {
            let (client, node) = self.client_and_node(record);
            let at = Self::return_time(record);
            let Value::List(elements) = value else {
                findings.push(Finding {
                    rule: INTEGRITY,
                    text: format!("{client} read {value} from {node} at {at}, but expected a list."),
                    operations: vec![id],
                    about: None,
                });
                continue;
            };
            let present: SortedSet<&Value> = elements.iter().collect();
            for value in present.iter().filter(|value| !added.contains_key(*value)) {
                findings.push(Finding {
                    rule: INTEGRITY,
                    text: format!(
                        "{client} read {value} from {node} at {at}, but no client added that value."
                    ),
                    operations: vec![id],
                    about: Some((*value).clone()),
                });
            }
            for (value, element) in added.iter().filter(|(value, _)| !present.contains(*value)) {
                let Some((_, first)) = element.known.filter(|(time, _)| *time < record.call) else {
                    continue;
                };
                let is_acknowledged = matches!(self.history.record(element.add).outcome, Outcome::Ok(_));
                let witness = if is_acknowledged { element.add } else { first };
                let (other, other_node) = self.client_and_node(self.history.record(witness));
                let known_at = Self::return_time(self.history.record(witness));
                let evidence = if is_acknowledged {
                    format!("{other} had sent it to {other_node}, which acknowledged it at {known_at}")
                } else {
                    format!("{other} had read it from {other_node} at {known_at}")
                };
                findings.push(Finding {
                    rule: DURABILITY,
                    text: format!(
                        "{value} is missing from {client}'s final read from {node} at {at}. {evidence}."
                    ),
                    operations: vec![witness, id],
                    about: Some((*value).clone()),
                });
            }
        }
        findings
    }

    fn check_counter(&self) -> Vec<Finding> {
        let mut acknowledged = 0_i128;
        // Increments that may or may not have taken effect.
        let mut unknown = Vec::new();
        for record in &self.history.records {
            if let Operation::Increment(delta) = record.operation {
                match record.outcome {
                    Outcome::Ok(_) => acknowledged += i128::from(delta),
                    Outcome::Unknown => unknown.push(delta),
                    Outcome::Failed => {}
                }
            }
        }
        let possible = Sums::new(acknowledged, &unknown);
        let check_read = |(id, record, value): (OperationId, &Record, &Value)| {
            if matches!(value, Value::Integer(value) if possible.contains(*value)) {
                return None;
            }
            let (client, node) = self.client_and_node(record);
            Some(Finding {
                rule: "Convergence",
                text: format!(
                    "{client}'s final read from {node} at {} returned {value}. {}",
                    Self::return_time(record),
                    possible.describe(unknown.len())
                ),
                operations: vec![id],
                about: None,
            })
        };
        self.final_reads().filter_map(check_read).collect()
    }
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::Key;

    use super::*;

    /// Builds a history from `(call time in seconds, operation, outcome)` triples. Each operation has its own
    /// client and takes half a second.
    pub(super) fn history(operations: Vec<(i64, Operation, Outcome)>) -> History {
        let second = 1_000_000_000;
        let records = operations.into_iter().zip(0..).map(|((at, operation, outcome), client)| Record {
            client: ClientId(client),
            key: Key(0),
            operation,
            call: Timestamp(at * second),
            end: Some(Timestamp(at * second + second / 2)),
            outcome,
        });
        let records: Vec<Record> = records.collect();
        let clients = (1..=records.len()).map(|number| format!("c{number}")).collect();
        History { records, clients, keys: ["x"].into_iter().collect(), ..History::default() }
    }

    fn finding_texts(workload: Workload, operations: Vec<(i64, Operation, Outcome)>) -> Vec<String> {
        let node = |client: ClientId| format!("n{}", client.0 + 1);
        let findings = check_history(workload, &history(operations), VirtualTime(20_000_000_000), &node);
        findings
            .expect("the workload has a dedicated checker")
            .into_iter()
            .map(|finding| finding.text)
            .collect()
    }

    fn list(values: impl IntoIterator<Item = i64>) -> Outcome {
        Outcome::Ok(Reply::Value(values.into_iter().map(Value::from).collect()))
    }

    fn value(value: i64) -> Outcome {
        Outcome::Ok(Reply::Value(value.into()))
    }

    const DONE: Outcome = Outcome::Ok(Reply::Done);

    #[test]
    fn final_reads_must_contain_acknowledged_values() {
        let add = |value: i64| Operation::Add(value.into());
        let operations = vec![
            (1, add(1), DONE),
            (2, add(2), Outcome::Unknown),
            (3, add(3), DONE),
            // Before the final reads, any value may be missing.
            (4, Operation::Read, list([])),
            (20, Operation::Read, list([1, 2, 3])),
            (20, Operation::Read, list([1, 7])),
        ];
        let expected = [
            "c6 read 7 from n6 at 20500 ms, but no client added that value.",
            "3 is missing from c6's final read from n6 at 20500 ms. c3 had sent it to n3, which acknowledged it at 3500 ms.",
        ];
        for workload in [Workload::Broadcast, Workload::GSet] {
            let messages = finding_texts(workload, operations.clone());
            assert_eq!(messages.len(), 2, "{messages:?}");
            for (message, expected) in messages.iter().zip(expected) {
                assert_eq!(message.replace("20.5 s", "20500 ms"), expected);
            }
        }
    }

    #[test]
    fn value_that_was_read_must_not_disappear() {
        let with_reads = |early: Outcome| {
            let add = (1, Operation::Add(0.into()), Outcome::Unknown);
            finding_texts(
                Workload::GSet,
                vec![add, (2, Operation::Read, early), (20, Operation::Read, list([]))],
            )
        };
        assert!(with_reads(list([])).is_empty());
        assert!(with_reads(list([0]))[0].ends_with("c2 had read it from n2 at 2500 ms."));
    }

    #[test]
    fn read_may_repeat_a_value() {
        let operations = vec![(1, Operation::Add(6.into()), DONE), (20, Operation::Read, list([6, 6]))];
        assert!(finding_texts(Workload::Broadcast, operations).is_empty());
    }

    #[test]
    fn stable_latency_ends_at_last_read_without_value() {
        let add = |at, value: i64, outcome| (at, Operation::Add(value.into()), outcome);
        let read = |at, values: &[i64]| (at, Operation::Read, list(values.iter().copied()));
        let history = history(vec![
            add(1, 0, DONE),
            add(1, 1, DONE),
            add(1, 2, DONE),
            add(1, 3, Outcome::Unknown),
            read(2, &[0, 1, 2]),
            read(4, &[2, 0]),
            read(6, &[1, 0]),
        ]);
        let stats = set_stats(Workload::Broadcast, &history).expect("a set workload");
        assert_eq!((stats.attempt_count, stats.stable_count), (4, 2));
        assert_eq!(
            [stats.stale, stats.lost, stats.never_read],
            [1, 2, 3].map(|value| vec![Value::from(value)])
        );
        assert_eq!(stats.stable_latencies, [(0.0, 0), (0.5, 2500), (0.95, 2500), (0.99, 2500), (1.0, 2500)]);
        assert_eq!(stats.lost_latencies[0], (0.0, 2500));
    }

    #[test]
    fn value_is_not_lost_if_a_concurrent_read_lacks_it() {
        let mut history = history(vec![
            (1, Operation::Add(0.into()), Outcome::Unknown),
            (20, Operation::Read, list([0])),
            (20, Operation::Read, list([])),
        ]);
        // The first read returns at the instant at which the second is called.
        history.records[1].end = Some(history.records[2].call);
        let stats = set_stats(Workload::GSet, &history).expect("a set workload");
        assert_eq!((stats.lost, stats.never_read), (vec![], vec![Value::from(0)]));
    }

    #[test]
    fn counter_read_must_be_a_possible_sum() {
        let add = Operation::Increment;
        let read = |value_read: i64| (20, Operation::Read, value(value_read));
        let increments = [(1, add(5), DONE), (2, add(-2), Outcome::Unknown), (3, add(4), Outcome::Unknown)];
        let violations = |sum: i64| {
            finding_texts(Workload::PnCounter, increments.iter().cloned().chain([read(sum)]).collect()).len()
        };
        let accepted: Vec<i64> = (0..15).filter(|sum| violations(*sum) == 0).collect();
        assert_eq!(accepted, [3, 5, 7, 9]);
    }

    #[test]
    fn detects_duplicate_ids_and_wrong_echoes() {
        let generate = |id| (1, Operation::Dequeue, value(id));
        let duplicates = finding_texts(Workload::UniqueIds, vec![generate(7), generate(8), generate(7)]);
        assert_eq!(
            duplicates,
            ["Duplicate ID 7: n1 returned it to c1 at 1500 ms, and n3 returned it to c3 at 1500 ms."]
        );
        let echo = |sent: i64, received| (1, Operation::Contains(sent.into()), value(received));
        assert_eq!(
            finding_texts(Workload::Echo, vec![echo(1, 1), echo(2, 3)]),
            ["c2 asked n2 to echo 2, but received 3 at 1500 ms."]
        );
    }
}
