//! The judge of `kafka`: logs in which every message has an offset.
//!
//! ```text
//! ✗ c2 polls n1 at 3200 ms from offset 4 of the log 1 on, and is shown offset 6 but not 5. There is 100017, as n2 told c1 at 120 ms.
//! ```
//!
//! | what is wrong | why it matters |
//! |---|---|
//! | two messages at one offset, or one at two | consumers see different logs |
//! | a message that nobody sent | |
//! | offsets that don't grow, in a poll or from one send of a client to its next | messages come out of their order |
//! | an offset that is left out before a later one | a client goes on behind it and never sees it |
//! | an acknowledged message that is missing in the end | it is lost |
//! | a committed offset that goes back, though nobody committed a lower one | a client does its work twice |

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_vocabulary::{Operation, OperationId, Outcome, Value};

use super::{Court, DURABILITY, Finding, INTEGRITY, answered};

// The rules that only logs have.
const ONE_ORDER: &str = "Total order";
const NO_GAPS: &str = "Gap freedom";
const COMMITS_GROW: &str = "Monotonicity of commits";

/// A message that was sent to a log.
struct Sent<'h> {
    id: OperationId,
    record: &'h Record,
    log: String,
    message: &'h Value,
    /// Its offset, if the client was told.
    offset: Option<i64>,
}

/// What a poll showed of a log.
struct Shown<'h> {
    id: OperationId,
    record: &'h Record,
    log: String,
    /// The offset that was asked for.
    from: i64,
    entries: Vec<(i64, &'h Value)>,
}

/// Who was the first to know what stands at an offset.
#[derive(Clone, Copy)]
struct Known<'h> {
    message: &'h Value,
    by: OperationId,
}

/// All that clients learned.
struct Logs<'c, 'h> {
    court: &'c Court<'h>,
    sent: Vec<Sent<'h>>,
    shown: Vec<Shown<'h>>,
    known: BTreeMap<String, BTreeMap<i64, Known<'h>>>,
}

/// All that is wrong with the logs of a history.
pub(super) fn findings(court: &Court<'_>) -> Vec<Finding> {
    let logs = Logs::of(court);
    let mut findings = logs.contradictions();
    findings.extend(logs.sends_out_of_order());
    findings.extend(logs.shown.iter().filter_map(|shown| logs.wrong_order(shown)));
    let (last, others): (Vec<_>, Vec<_>) =
        logs.shown.iter().partition(|shown| shown.record.operation == Operation::Drain);
    findings.extend(others.into_iter().filter_map(|shown| logs.skipped(shown)));
    findings.extend(logs.lost(&last));
    findings.extend(logs.commits_that_go_back());
    findings
}

/// `[a, b]`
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

fn name(log: &Value) -> String {
    if let Value::Text(name) = log { (**name).to_owned() } else { log.to_string() }
}

/// What an operation was shown of one log: `[3, 5, [[5, 17], [6, 20]]]`.
fn part<'h>(id: OperationId, record: &'h Record, told: &'h Value) -> Option<Shown<'h>> {
    let Value::List(parts) = told else { return None };
    let [log, from, entries] = &**parts else { return None };
    let entry = |entry| pair(entry).and_then(|(offset, message)| Some((integer(offset)?, message)));
    let entries = list(entries).iter().filter_map(entry).collect();
    Some(Shown { id, record, log: name(log), from: integer(from)?, entries })
}

impl<'c, 'h> Logs<'c, 'h> {
    fn of(court: &'c Court<'h>) -> Self {
        let (mut sent, mut shown) = (Vec::new(), Vec::new());
        let history: &'h anachron_history::History = court.history;
        for (id, record) in history.iter() {
            match &record.operation {
                Operation::Enqueue(what) => {
                    let Some((log, message)) = pair(what) else { continue };
                    let offset = answered(record).and_then(integer);
                    sent.push(Sent { id, record, log: name(log), message, offset });
                }
                Operation::Dequeue | Operation::Drain => {
                    let told = answered(record).map(list).unwrap_or_default();
                    shown.extend(told.iter().filter_map(|told| part(id, record, told)));
                }
                _ => {}
            }
        }
        let mut known: BTreeMap<String, BTreeMap<i64, Known<'h>>> = BTreeMap::new();
        let of_sends = sent.iter().filter_map(|sent| Some((&sent.log, sent.offset?, sent.message, sent.id)));
        let of_polls = shown.iter().flat_map(|shown| {
            shown.entries.iter().map(move |(offset, message)| (&shown.log, *offset, *message, shown.id))
        });
        for (log, offset, message, by) in of_sends.chain(of_polls) {
            known.entry(log.clone()).or_default().entry(offset).or_insert(Known { message, by });
        }
        Self { court, sent, shown, known }
    }

    /// Who said what stands at an offset: `n2 told c1 at 120 ms`.
    fn source(&self, id: OperationId) -> String {
        let record = self.court.history.record(id);
        let (client, node) = self.court.who(record);
        format!("reported by {node} to {client} at {}", Court::when(record))
    }

    /// Offsets with two messages, messages with two offsets, and messages that nobody sent.
    fn contradictions(&self) -> Vec<Finding> {
        let mut findings = Vec::new();
        let may_be_there = |sent: &&Sent<'_>| sent.record.outcome != Outcome::Failed;
        let sent: BTreeSet<(&str, &Value)> =
            self.sent.iter().filter(may_be_there).map(|sent| (&*sent.log, sent.message)).collect();
        let told_by_sends =
            self.sent.iter().filter_map(|sent| Some((sent.id, &sent.log, sent.offset?, sent.message)));
        let told_by_polls = self.shown.iter().flat_map(|shown| {
            shown.entries.iter().map(move |(offset, message)| (shown.id, &shown.log, *offset, *message))
        });
        let mut told: BTreeSet<(&str, i64)> = BTreeSet::new();
        let mut places: BTreeMap<(&str, &Value), i64> = BTreeMap::new();
        for (id, log, offset, message) in told_by_sends.chain(told_by_polls) {
            let log = &**log;
            let known = self.known[log][&offset];
            let place = *places.entry((log, message)).or_insert(offset);
            let source = || self.source(id);
            let (rule, text) = if !sent.contains(&(log, message)) {
                (
                    INTEGRITY,
                    format!(
                        "Log {log} contains {message} ({}), but no client sent that message to it.",
                        source()
                    ),
                )
            } else if known.message != message {
                let text = format!(
                    "Offset {offset} of log {log} has two messages: {} ({}) and {message} ({}).",
                    known.message,
                    self.source(known.by),
                    source()
                );
                (ONE_ORDER, text)
            } else if place != offset {
                let text = format!(
                    "Log {log} contains {message} twice: at offset {place} and at offset {offset} ({}).",
                    source()
                );
                (INTEGRITY, text)
            } else {
                continue;
            };
            if told.insert((log, offset)) {
                let operations = if known.by == id { vec![id] } else { vec![known.by, id] };
                findings.push(Finding { rule, text, operations, about: Some(message.clone()) });
            }
        }
        findings
    }

    /// Messages that a client sent one after the other, and that stand the other way round.
    fn sends_out_of_order(&self) -> Vec<Finding> {
        let mut latest: BTreeMap<(u32, &str), &Sent<'_>> = BTreeMap::new();
        let mut findings = Vec::new();
        for sent in self.sent.iter().filter(|sent| sent.offset.is_some()) {
            let Some(before) = latest.insert((sent.record.client.0, &sent.log), sent) else { continue };
            let (Some(first), Some(second)) = (before.offset, sent.offset) else { continue };
            if second > first {
                continue;
            }
            let (client, node) = self.court.who(sent.record);
            findings.push(Finding {
                rule: ONE_ORDER,
                text: format!(
                    "{client} sent {} and then {} to log {}, but {node} assigned them offsets {first} and {second}, which \
                     reverses their order.", before.message, sent.message, sent.log
                ),
                operations: vec![before.id, sent.id],
                about: Some(sent.message.clone()),
            });
        }
        findings
    }

    /// A poll whose offsets don't grow, or that begins before what was asked for.
    fn wrong_order(&self, shown: &Shown<'_>) -> Option<Finding> {
        let Shown { id, record, log, from, entries } = shown;
        let (client, node) = self.court.who(record);
        let asks =
            format!("{client}'s poll of log {log} from offset {from} on {node} at {}", Court::when(record));
        let (offset, why) = if let Some(early) = entries.iter().find(|(offset, _)| offset < from) {
            (early, format!("returned the earlier offset {}", early.0))
        } else {
            let turn = entries.windows(2).find(|pair| pair[1].0 <= pair[0].0)?;
            (&turn[1], format!("returned offset {} after offset {}", turn[1].0, turn[0].0))
        };
        Some(Finding {
            rule: ONE_ORDER,
            text: format!("{asks} {why}."),
            operations: vec![*id],
            about: Some(offset.1.clone()),
        })
    }

    /// A poll that leaves out a message before one that it shows.
    fn skipped(&self, shown: &Shown<'_>) -> Option<Finding> {
        let Shown { id, record, log, from, entries } = shown;
        let offsets: BTreeSet<i64> = entries.iter().map(|(offset, _)| *offset).collect();
        let last = *offsets.last().filter(|last| *last > from)?;
        let mut between = self.known[log].range(*from..last);
        let (offset, known) = between.find(|(offset, _)| !offsets.contains(offset))?;
        let next = offsets.range(offset..).next().unwrap_or(&last);
        let (client, node) = self.court.who(record);
        Some(Finding {
            rule: NO_GAPS,
            text: format!(
                "{client}'s poll of log {log} from offset {from} on {node} at {} returned offset {next} but skipped offset \
                 {offset}, which contains {} ({}).",
                Court::when(record),
                known.message,
                self.source(known.by)
            ),
            operations: vec![known.by, *id],
            about: Some(known.message.clone()),
        })
    }

    /// Acknowledged messages that a client does not find when it reads everything in the end.
    fn lost(&self, last: &[&Shown<'_>]) -> Vec<Finding> {
        let mut findings = Vec::new();
        let readers = self.court.history.iter().filter(|(_, record)| {
            record.operation == Operation::Drain
                && record.call >= self.court.last
                && answered(record).is_some()
        });
        for (id, record) in readers {
            let shown = last.iter().filter(|shown| shown.id == id);
            let found: BTreeSet<(&str, &Value)> = shown
                .flat_map(|shown| shown.entries.iter().map(|(_, message)| (&*shown.log, *message)))
                .collect();
            let acknowledged = self.sent.iter().filter(|sent| sent.offset.is_some());
            for sent in acknowledged.filter(|sent| !found.contains(&(&*sent.log, sent.message))) {
                let (client, node) = self.court.who(record);
                let (other, told) = self.court.who(sent.record);
                findings.push(Finding {
                    rule: DURABILITY,
                    text: format!(
                        "{client} read all of log {} from {node} at {}, but {} is missing. {other} had sent it to {told}, which \
                         assigned it offset {} at {}.",
                        sent.log,
                        Court::when(record),
                        sent.message,
                        sent.offset.unwrap_or_default(),
                        Court::when(sent.record)
                    ),
                    operations: vec![sent.id, id],
                    about: Some(sent.message.clone()),
                });
            }
        }
        findings
    }

    /// What clients are told is committed, and is lower than what they committed themselves.
    fn commits_that_go_back(&self) -> Vec<Finding> {
        let highest = |shown: &Shown<'_>| shown.entries.iter().map(|(offset, _)| *offset).max();
        let commits: Vec<(&Shown<'_>, i64)> = self
            .shown
            .iter()
            .filter(|shown| shown.record.operation == Operation::Dequeue)
            .filter_map(|shown| Some((shown, highest(shown)?)))
            .collect();
        let mut findings = Vec::new();
        for (id, record) in
            self.court.history.iter().filter(|(_, record)| record.operation == Operation::Peek)
        {
            let Some(listed) = answered(record) else { continue };
            let listed: BTreeMap<String, Option<i64>> = list(listed)
                .iter()
                .filter_map(pair)
                .map(|(log, offset)| (name(log), integer(offset)))
                .collect();
            // The latest of its own, of each log.
            let mut own: BTreeMap<&str, (&Shown<'_>, i64)> = BTreeMap::new();
            for (shown, offset) in &commits {
                let is_own = shown.record.client == record.client && shown.record.precedes(record);
                if is_own && listed.contains_key(&shown.log) {
                    own.insert(&shown.log, (shown, *offset));
                }
            }
            for (log, (commit, offset)) in own {
                let found = listed[log];
                if found.is_some_and(|found| found >= offset) || self.is_lowered(commit, found, &commits) {
                    continue;
                }
                let (client, node) = self.court.who(record);
                let found = found.map_or("no offset".to_owned(), |found| format!("offset {found}"));
                findings.push(Finding {
                    rule: COMMITS_GROW,
                    text: format!(
                        "{client} requested the committed offset of log {log} from {node} at {} and received {found}. It had committed \
                     offset {offset} at {}, and no client has committed a lower offset since.",
                        Court::when(record),
                        Court::when(commit.record)
                    ),
                    operations: vec![commit.id, id],
                    about: None,
                });
            }
        }
        findings
    }

    /// True if somebody may have committed this offset after that commit had begun.
    fn is_lowered(&self, commit: &Shown<'_>, found: Option<i64>, commits: &[(&Shown<'_>, i64)]) -> bool {
        let Some(found) = found else { return false };
        let is_later = |record: &Record| !record.precedes(commit.record);
        let is_told = commits.iter().any(|(other, offset)| {
            other.id != commit.id && other.log == commit.log && *offset == found && is_later(other.record)
        });
        is_told
            || self.court.history.iter().any(|(_, record)| {
                record.operation == Operation::Dequeue
                    && record.outcome == Outcome::Unknown
                    && is_later(record)
            })
    }
}
