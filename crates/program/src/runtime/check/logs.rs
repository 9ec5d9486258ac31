//! The checker for the `kafka` workload, in which every message has an offset in a log.
//!
//! ```text
//! ✗ c2's poll of log 1 from offset 4 on n1 at 3200 ms returned offset 6 but skipped offset 5, which contains 100017 (…).
//! ```
//!
//! | Violation | Consequence |
//! |---|---|
//! | Two messages at one offset, or one message at two | Consumers see different logs |
//! | A message that was never sent, or only after the poll | Consumers read garbage |
//! | An offset that does not fit in an `i64` | No valid poll can return the message |
//! | Offsets that do not increase within a poll or across one client's sends | Messages are reordered |
//! | A poll that skips an offset | The client moves past the message and never sees it |
//! | An acknowledged message that no poll returns, not even a final one | The message is lost |
//!
//! As in Maelstrom, it is enough that one poll, on any node and at any time, returns each acknowledged message.
//!
//! # Differences from Maelstrom
//!
//! - An empty array in `poll_ok`
//!   - Maelstrom: The client's next poll of that log is not compared with its earlier polls. If no poll returns a message from
//!     that log, the result is unknown.
//!   - Anachron: Equivalent to omitting the log.
//! - `kafka` sends
//!   - Maelstrom: A client's offsets in a log must increase until it crashes, has an indefinite result or is unassigned.
//!   - Anachron: Acknowledged ones must always increase.
//! - A `kafka` message that no client sent
//!   - Maelstrom: The result is unknown.
//!   - Anachron: A violation.
//! - `kafka` offsets
//!   - Maelstrom: Large offsets exhaust the checker's memory.
//!   - Anachron: Offsets may have gaps of any size. If an offset does not fit in a signed 64-bit integer, a `send_ok` is a
//!     violation and a `poll_ok` counts as malformed.
//!
//! ## Polls
//!
//! **Maelstrom:** Skipping a message or returning to an earlier offset is an error, both within a poll and between a client's
//! polls. After a definite error from `commit_offsets`, the client's next poll can be wrongly reported as skipping messages.
//!
//! **Anachron:** Each poll is compared with the offset that it requested: it must neither skip a message nor return an earlier
//! one. A poll whose commit fails or times out is not checked. If that happens to a client's final commit, none of its final
//! polls is checked. Anachron prints a warning if `list_committed_offsets` returns an offset below the client's own last commit,
//! unless another commit may have overwritten it.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Operation, OperationId, Outcome, Value};

use super::{Checker, DURABILITY, Finding, INTEGRITY, is_complete_read, returned_value};
use crate::runtime::consumer::log_name;

// Properties specific to logs.
const TOTAL_ORDER: &str = "Total order";
const NO_GAPS: &str = "Gap freedom";

/// A `send` operation.
struct SendOp<'h> {
    id: OperationId,
    record: &'h Record,
    log: String,
    message: &'h Value,
    /// The assigned offset, if the send was acknowledged and the offset is in range.
    offset: Option<i64>,
}

/// The part of a poll's result that concerns one log.
struct Poll<'h> {
    id: OperationId,
    record: &'h Record,
    log: String,
    /// The requested start offset.
    from: i64,
    entries: Vec<(i64, &'h Value)>,
}

/// The first observation of the message at an offset.
#[derive(Clone, Copy)]
struct Observation<'h> {
    message: &'h Value,
    observed_by: OperationId,
}

/// Everything that clients observed about the logs.
struct Logs<'c, 'h> {
    checker: &'c Checker<'h>,
    sends: Vec<SendOp<'h>>,
    polls: Vec<Poll<'h>>,
    observed: BTreeMap<String, BTreeMap<i64, Observation<'h>>>,
}

/// Returns all violations in a `kafka` history.
pub(super) fn check_logs(checker: &Checker<'_>) -> Vec<Finding> {
    let logs = Logs::new(checker);
    let mut findings = logs.contradictions();
    findings.extend(logs.sends.iter().filter_map(|send| logs.offset_out_of_range(send)));
    findings.extend(logs.sends_out_of_order());
    findings.extend(logs.polls.iter().filter_map(|poll| logs.poll_out_of_order(poll)));
    findings.extend(logs.polls.iter().filter_map(|poll| logs.skipped_offset(poll)));
    findings.extend(logs.lost_messages());
    findings
}

/// Describes the first listed committed offset that is missing or lower than the same client's earlier commit,
/// unless another commit may have overwritten it.
pub(super) fn first_commit_regression(checker: &Checker<'_>) -> Option<String> {
    Logs::new(checker).first_commit_regression()
}

/// Destructures a two-element list.
fn pair(value: &Value) -> Option<(&Value, &Value)> {
    let Value::List(parts) = value else { return None };
    if let [first, second] = &**parts { Some((first, second)) } else { None }
}

fn list(value: &Value) -> &[Value] {
    if let Value::List(values) = value { values } else { &[] }
}

fn integer(value: &Value) -> Option<i64> {
    if let Value::Integer(number) = value { Some(*number) } else { None }
}

/// Parses one log's part of a poll result, such as `[3, 5, [[5, 17], [6, 20]]]`.
fn parse_poll<'h>(id: OperationId, record: &'h Record, value: &'h Value) -> Option<Poll<'h>> {
    let Value::List(parts) = value else { return None };
    let [log, from, entries] = &**parts else { return None };
    let entry = |entry| pair(entry).and_then(|(offset, message)| Some((integer(offset)?, message)));
    let entries = list(entries).iter().filter_map(entry).collect();
    Some(Poll { id, record, log: log_name(log), from: integer(from)?, entries })
}

/// Returns the operation, the log, the offset and the message of each entry that a send or a poll has reported.
fn reported_entries<'a, 'h>(
    sends: &'a [SendOp<'h>],
    polls: &'a [Poll<'h>],
) -> impl Iterator<Item = (OperationId, &'a str, i64, &'h Value)> {
    let from_sends = sends.iter().filter_map(|send| Some((send.id, &*send.log, send.offset?, send.message)));
    let from_polls = polls.iter().flat_map(|poll| {
        poll.entries.iter().map(move |&(offset, message)| (poll.id, &*poll.log, offset, message))
    });
    from_sends.chain(from_polls)
}

impl<'c, 'h> Logs<'c, 'h> {
    fn new(checker: &'c Checker<'h>) -> Self {
        let (mut sends, mut polls) = (Vec::new(), Vec::new());
        let history: &'h anachron_history::History = checker.history;
        for (id, record) in history.iter() {
            match &record.operation {
                Operation::Enqueue(args) => {
                    let Some((log, message)) = pair(args) else { continue };
                    let offset = returned_value(record).and_then(integer);
                    sends.push(SendOp { id, record, log: log_name(log), message, offset });
                }
                Operation::Dequeue | Operation::Drain => {
                    let results = returned_value(record).map(list).unwrap_or_default();
                    polls.extend(results.iter().filter_map(|result| parse_poll(id, record, result)));
                }
                _ => {}
            }
        }
        let mut observed: BTreeMap<String, BTreeMap<i64, Observation<'h>>> = BTreeMap::new();
        for (observed_by, log, offset, message) in reported_entries(&sends, &polls) {
            let entries = observed.entry(log.to_owned()).or_default();
            entries.entry(offset).or_insert(Observation { message, observed_by });
        }
        Self { checker, sends, polls, observed }
    }

    /// Describes where an observation came from, as in `reported by n2 to c1 at 120 ms`.
    fn source(&self, id: OperationId) -> String {
        let record = self.checker.history.record(id);
        let (client, node) = self.checker.client_and_node(record);
        format!("reported by {node} to {client} at {}", Checker::return_time(record))
    }

    /// Finds offsets with two messages, messages with two offsets, and messages that were never sent.
    fn contradictions(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        let may_have_succeeded = |send: &&SendOp<'_>| send.record.outcome != Outcome::Failed;
        let mut first_sends: BTreeMap<(&str, &Value), &Record> = BTreeMap::new();
        for send in self.sends.iter().filter(may_have_succeeded) {
            let first = first_sends.entry((&send.log, send.message)).or_insert(send.record);
            if send.record.call < first.call {
                *first = send.record;
            }
        }
        let mut reported: BTreeSet<(&str, i64)> = BTreeSet::new();
        let mut offsets: BTreeMap<(&str, &Value), i64> = BTreeMap::new();
        for (id, log, offset, message) in reported_entries(&self.sends, &self.polls) {
            let first = self.observed[log][&offset];
            let first_offset = *offsets.entry((log, message)).or_insert(offset);
            let source = || self.source(id);
            let was_sent = |send: &&Record| !self.checker.history.record(id).precedes(send);
            let (rule, text) = if !first_sends.get(&(log, message)).is_some_and(was_sent) {
                (
                    INTEGRITY,
                    format!(
                        "Log {log} contains {message} ({}), but no client had sent that message to it, or the send was rejected.",
                        source()
                    ),
                )
            } else if first.message != message {
                let text = format!(
                    "Offset {offset} of log {log} has two messages: {} ({}) and {message} ({}).",
                    first.message,
                    self.source(first.observed_by),
                    source()
                );
                (TOTAL_ORDER, text)
            } else if first_offset != offset {
                let text = format!(
                    "Log {log} contains {message} twice: at offset {first_offset} and at offset {offset} ({}).",
                    source()
                );
                (INTEGRITY, text)
            } else {
                continue;
            };
            if reported.insert((log, offset)) {
                let operations = if first.observed_by == id { vec![id] } else { vec![first.observed_by, id] };
                findings.push(Finding { rule, text, operations, about: Some(message.clone()) });
            }
        }
        findings
    }

    /// Reports an acknowledged send whose offset does not fit in an `i64`. The other checks would mistake such a
    /// send for an unacknowledged one.
    fn offset_out_of_range(&self, send: &SendOp<'_>) -> Option<Finding> {
        let offset = returned_value(send.record).filter(|_| send.offset.is_none())?;
        Some(Finding {
            rule: INTEGRITY,
            text: format!(
                "Log {} has {} at offset {offset} ({}), but an offset must fit in a signed 64-bit integer.",
                send.log,
                send.message,
                self.source(send.id)
            ),
            operations: vec![send.id],
            about: Some(send.message.clone()),
        })
    }

    /// Finds sends whose offset is below that of the client's last acknowledged send to the same log.
    fn sends_out_of_order(&self) -> Vec<Finding> {
        let mut latest: BTreeMap<(u32, &str), &SendOp<'_>> = BTreeMap::new();
        let mut findings = Vec::new();
        for send in self.sends.iter().filter(|send| send.record.outcome != Outcome::Failed) {
            let key = (send.record.client.0, &*send.log);
            // A send without a response may take effect after the client's later ones.
            let previous =
                if send.offset.is_some() { latest.insert(key, send) } else { latest.get(&key).copied() };
            let Some(previous) = previous else { continue };
            let offset = send.offset.or_else(|| self.observed_offset(send));
            let (Some(first), Some(second)) = (previous.offset, offset) else { continue };
            // Two messages at one offset are reported as a contradiction.
            if second >= first {
                continue;
            }
            let (client, node) = self.checker.client_and_node(send.record);
            findings.push(Finding {
                rule: TOTAL_ORDER,
                text: format!(
                    "{client} sent {} and then {} to log {}, but {node} assigned them offsets {first} and {second}, which \
                     reverses their order.", previous.message, send.message, send.log
                ),
                operations: vec![previous.id, send.id],
                about: Some(send.message.clone()),
            });
        }
        findings
    }

    /// Returns the highest offset at which a client observed the message of `send`.
    fn observed_offset(&self, send: &SendOp<'_>) -> Option<i64> {
        let mut entries = self.observed.get(&send.log)?.iter();
        entries.rfind(|(_, observation)| observation.message == send.message).map(|(offset, _)| *offset)
    }

    /// Checks that a poll's offsets increase and do not precede the requested offset.
    fn poll_out_of_order(&self, poll: &Poll<'_>) -> Option<Finding> {
        let Poll { id, record, log, from, entries } = poll;
        let (client, node) = self.checker.client_and_node(record);
        let subject = format!(
            "{client}'s poll of log {log} from offset {from} on {node} at {}",
            Checker::return_time(record)
        );
        let (entry, problem) = if let Some(early) = entries.iter().find(|(offset, _)| offset < from) {
            (early, format!("returned the earlier offset {}", early.0))
        } else {
            let inversion = entries.windows(2).find(|pair| pair[1].0 <= pair[0].0)?;
            (&inversion[1], format!("returned offset {} after offset {}", inversion[1].0, inversion[0].0))
        };
        Some(Finding {
            rule: TOTAL_ORDER,
            text: format!("{subject} {problem}."),
            operations: vec![*id],
            about: Some(entry.1.clone()),
        })
    }

    /// Checks that a poll omits no known message before the last one that it returns.
    fn skipped_offset(&self, poll: &Poll<'_>) -> Option<Finding> {
        let Poll { id, record, log, from, entries } = poll;
        let offsets: BTreeSet<i64> = entries.iter().map(|(offset, _)| *offset).collect();
        let last = *offsets.last().filter(|last| *last > from)?;
        let mut between = self.observed[log].range(*from..last);
        let (offset, missing) = between.find(|(offset, _)| !offsets.contains(offset))?;
        let next = offsets.range(offset..).next().unwrap_or(&last);
        let (client, node) = self.checker.client_and_node(record);
        Some(Finding {
            rule: NO_GAPS,
            text: format!(
                "{client}'s poll of log {log} from offset {from} on {node} at {} returned offset {next} but skipped offset \
                 {offset}, which contains {} ({}).",
                Checker::return_time(record),
                missing.message,
                self.source(missing.observed_by)
            ),
            operations: vec![missing.observed_by, *id],
            about: Some(missing.message.clone()),
        })
    }

    /// Finds acknowledged messages that no poll returned. It is enough that one poll on any node returned a
    /// message, because a node may lag behind the others indefinitely.
    fn lost_messages(&self) -> Vec<Finding> {
        let is_final =
            |record: &Record| record.call >= self.checker.final_reads_at && is_complete_read(record);
        let Some((id, record)) = self.checker.history.iter().filter(|(_, record)| is_final(record)).last()
        else {
            return Vec::new();
        };
        let present: SortedSet<(&str, &Value)> = self
            .polls
            .iter()
            .flat_map(|poll| poll.entries.iter().map(|(_, message)| (&*poll.log, *message)))
            .collect();
        let (client, node) = self.checker.client_and_node(record);
        let describe = |send: &SendOp<'_>| {
            let (sender, sender_node) = self.checker.client_and_node(send.record);
            Some(Finding {
                rule: DURABILITY,
                text: format!(
                    "{} is missing from log {}: no poll returned it, including {client}'s final poll on {node} at {}. \
                     {sender} had sent it to {sender_node}, which assigned it offset {} at {}.",
                    send.message,
                    send.log,
                    Checker::return_time(record),
                    send.offset?,
                    Checker::return_time(send.record)
                ),
                operations: vec![send.id, id],
                about: Some(send.message.clone()),
            })
        };
        self.sends
            .iter()
            .filter(|send| send.record.precedes(record) && !present.contains(&(&*send.log, send.message)))
            .filter_map(describe)
            .collect()
    }

    fn first_commit_regression(&self) -> Option<String> {
        let highest = |poll: &Poll<'_>| poll.entries.iter().map(|(offset, _)| *offset).max();
        let commits: Vec<(&Poll<'_>, i64)> = self
            .polls
            .iter()
            .filter(|poll| poll.record.operation == Operation::Dequeue)
            .filter_map(|poll| Some((poll, highest(poll)?)))
            .collect();
        // Each client's latest commit for each log. A client's operations are sequential, so history order is enough.
        let mut latest: BTreeMap<(u32, &str), (&Poll<'_>, i64)> = BTreeMap::new();
        let mut remaining = commits.iter().peekable();
        for (id, record) in
            self.checker.history.iter().filter(|(_, record)| record.operation == Operation::Peek)
        {
            while let Some(&(poll, offset)) = remaining.next_if(|(poll, _)| poll.id < id) {
                latest.insert((poll.record.client.0, &poll.log), (poll, offset));
            }
            let Some(listed) = returned_value(record) else { continue };
            let listed: SortedMap<String, Option<i64>> = list(listed)
                .iter()
                .filter_map(pair)
                .map(|(log, offset)| (log_name(log), integer(offset)))
                .collect();
            for (log, &actual) in &listed {
                let Some(&(commit, offset)) = latest.get(&(record.client.0, &**log)) else { continue };
                if actual.is_some_and(|actual| actual >= offset)
                    || self.may_be_overwritten(commit, actual, &commits)
                {
                    continue;
                }
                let (client, node) = self.checker.client_and_node(record);
                let actual = actual.map_or("no offset".to_owned(), |actual| format!("offset {actual}"));
                return Some(format!(
                    "{client} requested the committed offset of log {log} from {node} at {} and received {actual}. It had committed \
                     offset {offset} at {}, and no other commit explains the result.",
                    Checker::return_time(record),
                    Checker::return_time(commit.record)
                ));
            }
        }
        None
    }

    /// Returns whether another commit may have set the offset to `actual` after `commit` took effect.
    fn may_be_overwritten(
        &self,
        commit: &Poll<'_>,
        actual: Option<i64>,
        commits: &[(&Poll<'_>, i64)],
    ) -> bool {
        let Some(actual) = actual else { return false };
        let may_follow = |record: &Record| !record.precedes(commit.record);
        let has_matching_commit = commits.iter().any(|(other, offset)| {
            other.id != commit.id && other.log == commit.log && *offset == actual && may_follow(other.record)
        });
        has_matching_commit
            || self.checker.history.iter().any(|(_, record)| {
                record.operation == Operation::Dequeue
                    && record.outcome == Outcome::Unknown
                    && may_follow(record)
            })
    }
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::{ClientId, Reply, VirtualTime};

    use super::super::tests::history;
    use super::*;
    use crate::runtime::{Workload, check_history};

    type Step = (Operation, Outcome);

    /// A send to log 0, whose outcome is unknown if it has no offset.
    fn send(message: i64, offset: Option<i64>) -> Step {
        let outcome = offset.map_or(Outcome::Unknown, |offset| Outcome::Ok(Reply::Value(offset.into())));
        (Operation::Enqueue(Value::from_iter(["0".into(), message.into()])), outcome)
    }

    /// A poll that returns log 0 from its start.
    fn poll(messages: &[i64]) -> Step {
        let entries = (0..)
            .zip(messages)
            .map(|(offset, &message): (i64, _)| Value::from_iter([offset.into(), message.into()]));
        let log = Value::from_iter(["0".into(), 0.into(), entries.collect()]);
        (Operation::Dequeue, Outcome::Ok(Reply::Value(Value::from_iter([log]))))
    }

    /// Returns the rules that are violated if one client performs `steps` in order.
    fn violated_rules(steps: &[Step]) -> Vec<&'static str> {
        let operations =
            (0..).zip(steps.iter().cloned()).map(|(at, (operation, outcome))| (at, operation, outcome));
        let mut history = history(operations.collect());
        for record in &mut history.records {
            record.client = ClientId(0);
        }
        let findings = check_history(Workload::Kafka, &history, VirtualTime::MAX, &|_| "n0".to_owned());
        findings.expect("a dedicated checker").iter().map(|finding| finding.rule).collect()
    }

    #[test]
    fn unacknowledged_send_must_follow_earlier_sends() {
        assert_eq!(violated_rules(&[send(7, Some(1)), send(8, None), poll(&[8, 7])]), [TOTAL_ORDER]);
        assert!(violated_rules(&[send(7, Some(0)), send(8, None), poll(&[7, 8])]).is_empty());
        assert!(violated_rules(&[send(7, None), send(8, Some(0)), poll(&[8, 7])]).is_empty());
    }

    #[test]
    fn message_must_be_sent_before_it_is_polled() {
        assert_eq!(violated_rules(&[poll(&[7]), send(7, Some(0))]), [INTEGRITY]);
        assert!(violated_rules(&[send(7, Some(0)), poll(&[7])]).is_empty());
    }
}
