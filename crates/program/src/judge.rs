//! Judges of the workloads that promise less than linearizability, or something else.
//!
//! ```text
//! ✗ c2 reads n2 for the last time at 20.1 s, and 17 is missing. c1 had told n1, which acknowledged it at 120 ms.
//! ```
//!
//! | workload | what is wrong |
//! |---|---|
//! | `echo` | an answer that is not what was asked |
//! | `unique-ids` | an id that was given twice |
//! | `broadcast`, `g-set` | a value that was acknowledged and is missing in a last read; one that nobody added |
//! | `g-counter`, `pn-counter` | a last read that no sum of the additions gives |
//! | `kafka` | see `judge/logs.rs` |

mod logs;
mod sums;

use std::collections::BTreeMap;

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use crate::Workload;
use sums::Sums;

/// A wrong answer, in words.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The rule that it breaks, by its name: `Durability`.
    pub rule: &'static str,
    /// What is wrong.
    pub text: String,
    /// The operations that show it.
    pub operations: Vec<OperationId>,
    /// The value that it is about, if messages can be searched for it.
    pub about: Option<Value>,
}

/// What was acknowledged is there in the end.
const DURABILITY: &str = "Durability";
/// What is there was added, and is there once.
const INTEGRITY: &str = "Integrity";

/// Judges what clients saw. `None` for a workload whose judge is the checker of linearizability or of transactions.
///
/// `last` is when the last reads begin; `node` names the node that a client asks.
pub fn judge(
    workload: Workload,
    history: &History,
    last: VirtualTime,
    node: &dyn Fn(ClientId) -> String,
) -> Option<Vec<Finding>> {
    let last = Timestamp(i64::try_from(last.0).unwrap_or(i64::MAX));
    let court = Court { history, last, node };
    match workload {
        Workload::Echo => Some(court.echoes()),
        Workload::UniqueIds => Some(court.ids()),
        Workload::Broadcast | Workload::GSet => Some(court.sets()),
        Workload::GCounter | Workload::PnCounter => Some(court.counters()),
        Workload::Kafka => Some(logs::findings(&court)),
        Workload::LinKv | Workload::TxnListAppend | Workload::TxnRwRegister => None,
    }
}

/// True if nobody was answered at the end: then it is not known whether anything is missing.
pub fn is_unread(history: &History, last: VirtualTime) -> bool {
    let last = i64::try_from(last.0).unwrap_or(i64::MAX);
    !history.records.iter().any(|record| record.call.0 >= last && answered(record).is_some())
}

struct Court<'a> {
    history: &'a History,
    last: Timestamp,
    node: &'a dyn Fn(ClientId) -> String,
}

/// An operation with its value, if it was answered with one.
fn answered(record: &Record) -> Option<&Value> {
    match &record.outcome {
        Outcome::Ok(Reply::Value(value)) => Some(value),
        _ => None,
    }
}

impl Court<'_> {
    /// `c2` and the node that it asks.
    fn who(&self, record: &Record) -> (String, String) {
        (self.history.client_name(record.client).to_owned(), (self.node)(record.client))
    }

    /// When an operation returned.
    fn when(record: &Record) -> VirtualTime {
        VirtualTime(record.end.and_then(|end| u64::try_from(end.0).ok()).unwrap_or_default())
    }

    fn echoes(&self) -> Vec<Finding> {
        let differs = |(id, record): (OperationId, &Record)| {
            let (Operation::Contains(asked), Some(answer)) = (&record.operation, answered(record)) else {
                return None;
            };
            let (client, node) = self.who(record);
            let at = Self::when(record);
            (asked != answer).then(|| Finding {
                rule: "Echo",
                text: format!("{client} asked {node} to echo {asked}, but received {answer} at {at}."),
                operations: vec![id],
                about: None,
            })
        };
        self.history.iter().filter_map(differs).collect()
    }

    fn ids(&self) -> Vec<Finding> {
        let mut given: BTreeMap<&Value, OperationId> = BTreeMap::new();
        let mut findings = Vec::new();
        for (id, record) in self.history.iter() {
            let Some(answer) = answered(record) else { continue };
            let Some(first) = given.insert(answer, id) else { continue };
            let told = |record: &Record| {
                let (client, node) = self.who(record);
                format!("{node} returned it to {client} at {}", Self::when(record))
            };
            findings.push(Finding {
                rule: "Uniqueness",
                text: format!(
                    "Duplicate ID {answer}: {}, and {}.",
                    told(self.history.record(first)),
                    told(record)
                ),
                operations: vec![first, id],
                about: None,
            });
        }
        findings
    }

    /// The answered reads that were called when all had been quiet for long.
    fn last_reads(&self) -> impl Iterator<Item = (OperationId, &Record, &Value)> {
        self.history.iter().filter_map(|(id, record)| {
            let is_last = record.operation == Operation::Read && record.call >= self.last;
            answered(record).filter(|_| is_last).map(|value| (id, record, value))
        })
    }

    fn sets(&self) -> Vec<Finding> {
        let mut added: BTreeMap<&Value, (OperationId, &Record)> = BTreeMap::new();
        for (id, record) in self.history.iter() {
            if let Operation::Add(value) = &record.operation {
                added.insert(value, (id, record));
            }
        }
        let mut findings = Vec::new();
        for (id, record, value) in self.last_reads() {
            let (client, node) = self.who(record);
            let at = Self::when(record);
            let Value::List(shown) = value else {
                findings.push(Finding {
                    rule: INTEGRITY,
                    text: format!("{client} read {value} from {node} at {at}, but expected a list."),
                    operations: vec![id],
                    about: None,
                });
                continue;
            };
            let mut seen: BTreeMap<&Value, u32> = BTreeMap::new();
            for value in shown.iter() {
                *seen.entry(value).or_default() += 1;
            }
            for (value, times) in &seen {
                if !added.contains_key(value) {
                    findings.push(Finding {
                        rule: INTEGRITY,
                        text: format!(
                            "{client} read {value} from {node} at {at}, but no client added that value."
                        ),
                        operations: vec![id],
                        about: Some((*value).clone()),
                    });
                } else if *times > 1 {
                    findings.push(Finding {
                        rule: INTEGRITY,
                        text: format!("{client}'s read from {node} at {at} contains {value} {times} times."),
                        operations: vec![id],
                        about: Some((*value).clone()),
                    });
                }
            }
            for (value, (addition, added)) in &added {
                if !matches!(added.outcome, Outcome::Ok(_)) || seen.contains_key(value) {
                    continue;
                }
                let (other, told) = self.who(added);
                findings.push(Finding {
                    rule: DURABILITY,
                    text: format!(
                        "{value} is missing from {client}'s final read from {node} at {at}. {other} had sent it to {told}, \
                         which acknowledged it at {}.",
                        Self::when(added)
                    ),
                    operations: vec![*addition, id],
                    about: Some((*value).clone()),
                });
            }
        }
        findings
    }

    fn counters(&self) -> Vec<Finding> {
        let mut certain = 0_i128;
        // Additions that may have happened, and may not.
        let mut doubtful = Vec::new();
        for record in &self.history.records {
            if let Operation::Increment(delta) = record.operation {
                match record.outcome {
                    Outcome::Ok(_) => certain += i128::from(delta),
                    Outcome::Unknown => doubtful.push(delta),
                    Outcome::Failed => {}
                }
            }
        }
        let possible = Sums::of(certain, &doubtful);
        let wrong = |(id, record, value): (OperationId, &Record, &Value)| {
            if matches!(value, Value::Integer(value) if possible.contain(*value)) {
                return None;
            }
            let (client, node) = self.who(record);
            Some(Finding {
                rule: "Convergence",
                text: format!(
                    "{client}'s final read from {node} at {} returned {value}. {}",
                    Self::when(record),
                    possible.told(doubtful.len())
                ),
                operations: vec![id],
                about: None,
            })
        };
        self.last_reads().filter_map(wrong).collect()
    }
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::Key;

    use super::*;

    /// A history of operations, each of a client of its own and with its call, in seconds; it returns half a second later.
    fn history(operations: Vec<(i64, Operation, Outcome)>) -> History {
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

    fn texts(workload: Workload, operations: Vec<(i64, Operation, Outcome)>) -> Vec<String> {
        let node = |client: ClientId| format!("n{}", client.0 + 1);
        let found = judge(workload, &history(operations), VirtualTime(20_000_000_000), &node);
        found.expect("a judge of its own").into_iter().map(|finding| finding.text).collect()
    }

    fn shown(values: impl IntoIterator<Item = i64>) -> Outcome {
        Outcome::Ok(Reply::Value(values.into_iter().map(Value::from).collect()))
    }

    fn value(value: i64) -> Outcome {
        Outcome::Ok(Reply::Value(value.into()))
    }

    const DONE: Outcome = Outcome::Ok(Reply::Done);

    #[test]
    fn what_was_acknowledged_must_be_in_every_last_read() {
        let add = |value: i64| Operation::Add(value.into());
        let operations = vec![
            (1, add(1), DONE),
            (2, add(2), Outcome::Unknown),
            (3, add(3), DONE),
            // In time, everything may be missing.
            (4, Operation::Read, shown([])),
            (20, Operation::Read, shown([1, 2, 3])),
            (20, Operation::Read, shown([1, 7])),
        ];
        let expected = [
            "c6 read 7 from n6 at 20500 ms, but no client added that value.",
            "3 is missing from c6's final read from n6 at 20500 ms. c3 had sent it to n3, which acknowledged it at 3500 ms.",
        ];
        for workload in [Workload::Broadcast, Workload::GSet] {
            let found = texts(workload, operations.clone());
            assert_eq!(found.len(), 2, "{found:?}");
            for (found, expected) in found.iter().zip(expected) {
                assert_eq!(found.replace("20.5 s", "20500 ms"), expected);
            }
        }
    }

    #[test]
    fn a_counter_shows_a_sum_that_is_possible() {
        let add = Operation::Increment;
        let read = |value_read: i64| (20, Operation::Read, value(value_read));
        let additions = [(1, add(5), DONE), (2, add(-2), Outcome::Unknown), (3, add(4), Outcome::Unknown)];
        let judged = |shown: i64| {
            texts(Workload::PnCounter, additions.iter().cloned().chain([read(shown)]).collect()).len()
        };
        let right: Vec<i64> = (0..15).filter(|shown| judged(*shown) == 0).collect();
        assert_eq!(right, [3, 5, 7, 9]);
    }

    #[test]
    fn ids_and_echoes() {
        let take = |id| (1, Operation::Dequeue, value(id));
        let twice = texts(Workload::UniqueIds, vec![take(7), take(8), take(7)]);
        assert_eq!(
            twice,
            ["Duplicate ID 7: n1 returned it to c1 at 1500 ms, and n3 returned it to c3 at 1500 ms."]
        );
        let echo = |asked: i64, got| (1, Operation::Contains(asked.into()), value(got));
        assert_eq!(
            texts(Workload::Echo, vec![echo(1, 1), echo(2, 3)]),
            ["c2 asked n2 to echo 2, but received 3 at 1500 ms."]
        );
    }
}
