//! Rewrites a log with offsets, such as Kafka's, as a register that stores its last entry.
//!
//! ```text
//! send a → 0,        send b → 1,               poll → [[0,a],[1,b]]      original
//! cas null→[0,a],    cas [0,a]→[1,b],          read → [1,b]              rewritten
//! ```
//!
//! Entries are ordered by offset, and offsets may have gaps. Each entry was therefore the last one at some
//! point, and was appended directly after its predecessor.
//!
//! A poll need not return all entries. It shows only that its last entry was appended before the poll
//! returned, so it becomes a read that may take effect at any time between the start of the history and that
//! return. A poll that returns a conflicting entry for an offset becomes a read of a list of entries, which
//! the register never stores. A poll that skips entries or goes backwards (see [`polls`]) becomes a read of a
//! string that describes the anomaly, which the register never stores either.
//!
//! A send that returned no offset is assigned the offset at which a poll returned its message. If no poll
//! did, the send is ignored.
//!
//! Appends that return their list index are rewritten in the same way, provided that reads return the entire
//! list.
//!
//! Committed offsets form a separate register. Some stores ignore a commit that is lower than an earlier one,
//! so such a commit has an unknown outcome, unless a read returns its offset and no other commit has the same
//! offset.

mod polls;

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use anachron_history::{History, Record, Timestamp};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_syntax::edn::map_entries;
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};
pub(super) use polls::Consumer;

use super::Note;
use super::keys::key_name;
use super::verb::Verb;

/// The description of polls that cannot be checked.
pub(super) const UNREADABLE_POLLS: &str = "polls whose result is not a list of `[offset, message]` pairs";

/// One operation's access to one log.
#[derive(Debug)]
enum LogAccess {
    /// Sent this message, and received its offset if the send returned one.
    Send(Value, Option<i64>),
    /// Polled these entries, which may be only part of the log.
    Poll(Vec<(i64, Value)>),
    /// Read the entire list.
    ReadList(Vec<Value>),
    /// Committed this offset.
    Commit(i64),
    /// Read this committed offset.
    ReadCommitted(Value),
}

/// The entries of a log that any client observed.
#[derive(Default)]
struct Log {
    entries: BTreeMap<i64, Value>,
    /// The offsets of polled entries that no send returned, by message.
    unclaimed: SortedMap<Value, SortedSet<i64>>,
}

impl Log {
    /// Returns the register's value while the given entry is the last one.
    fn register_value(offset: i64, value: &Value) -> Value {
        Value::from_iter([offset.into(), value.clone()])
    }

    /// Returns the register's value just before the entry at `offset` was appended.
    fn value_before(&self, offset: i64) -> Value {
        let previous = self.entries.range(..offset).next_back();
        previous.map_or(Value::Null, |(&offset, value)| Self::register_value(offset, value))
    }

    /// Converts the entries that a poll returned to a register value, or returns `None` if there are none.
    /// Entries that contradict the log become a value that the register never stores.
    fn observed_value(&self, polled: &[(i64, Value)]) -> Option<Value> {
        let is_adjacent = |pair: &[(i64, Value)]| {
            let next = self.entries.range((Bound::Excluded(pair[0].0), Bound::Unbounded)).next();
            next.is_some_and(|(offset, _)| *offset == pair[1].0)
        };
        let is_in_log = |(offset, value): &(i64, Value)| self.entries.get(offset) == Some(value);
        if !polled.iter().all(is_in_log) || !polled.windows(2).all(is_adjacent) {
            return Some(polled.iter().map(|(offset, value)| Self::register_value(*offset, value)).collect());
        }
        polled.last().map(|(offset, value)| Self::register_value(*offset, value))
    }
}

/// Rewrites the log operations of a history.
///
/// `operations` lists their record indices and verbs. Except for polls and reads, the parser has stored each
/// operation as an append of its raw argument, with its raw result. `consumers` holds the state of the
/// consumer at each call, by record index. Returns notes for the user.
pub(super) fn rewrite_logs(
    history: &mut History,
    operations: &[(usize, Verb)],
    consumers: &SortedMap<usize, Consumer>,
) -> Vec<Note> {
    let unreadable = note_unreadable_polls(history, operations);
    let mut accesses = collect_accesses(history, operations);
    let index_base = infer_index_base(&accesses);
    let with_offsets = |list: Vec<Value>| (index_base..).zip(list).collect::<Vec<_>>();
    let mut is_full_read = vec![false; accesses.len()];
    for ((.., access), is_full_read) in accesses.iter_mut().zip(&mut is_full_read) {
        if let LogAccess::ReadList(list) = access {
            *access = LogAccess::Poll(with_offsets(std::mem::take(list)));
            *is_full_read = true;
        }
    }
    let mut logs = reconstruct_logs(&accesses);
    let jumps = polls::find_jumps(history, operations, &accesses, &logs, consumers);
    let first_jump = jumps.iter().find(|&(&position, _)| !is_full_read[position]).map(|(&position, jump)| {
        let (index, log, _) = &accesses[position];
        jump.note(history.client_name(history.records[*index].client), log)
    });
    assign_polled_offsets(history, &mut accesses, &mut logs);
    let regressing = regressing_commits(history, &accesses);
    let start = history.records.iter().map(|record| record.call).min().unwrap_or(Timestamp(0));
    // Operations that yield no access remain as reads with an unknown outcome, which constrain nothing.
    let mut originals: SortedMap<usize, Record> = SortedMap::new();
    for &(index, _) in operations {
        let record = &mut history.records[index];
        let no_op = Record { operation: Operation::Read, outcome: Outcome::Unknown, ..record.clone() };
        originals.insert(index, std::mem::replace(record, no_op));
    }
    // The number of records that each original record has produced.
    let mut record_counts: SortedMap<usize, usize> = SortedMap::new();
    let mut without_offset = 0;
    for (position, (index, key, access)) in accesses.into_iter().enumerate() {
        let log = logs.entry(key.clone()).or_default();
        let Record { call, client, end, outcome, .. } = originals[&index].clone();
        let is_ok = matches!(outcome, Outcome::Ok(_));
        let mut client_name = history.client_name(client).to_owned();
        let (key, call, operation, outcome) = match access {
            LogAccess::Send(value, offset) => {
                let Some(offset) = offset else {
                    without_offset += usize::from(is_ok);
                    continue;
                };
                let (expected, new) = (log.value_before(offset), Log::register_value(offset, &value));
                let outcome = if is_ok { Outcome::Ok(Reply::Answer(true)) } else { outcome };
                (key, call, Operation::CompareAndSet { expected, new }, outcome)
            }
            LogAccess::Poll(polled) if is_full_read[position] => (
                key,
                call,
                Operation::Read,
                Outcome::Ok(Reply::Value(log.observed_value(&polled).unwrap_or_default())),
            ),
            LogAccess::Poll(polled) => {
                let observed =
                    jumps.get(&position).map(|jump| jump.value()).or_else(|| log.observed_value(&polled));
                let Some(observed) = observed.filter(|_| is_ok) else { continue };
                // The read's call time is the start of the history, so it overlaps the client's earlier
                // operations and needs a separate client.
                client_name = format!("{client_name}, poll {}", position + 1);
                (key, start, Operation::Read, Outcome::Ok(Reply::Value(observed)))
            }
            LogAccess::ReadList(_) => continue,
            LogAccess::Commit(offset) => {
                let outcome = match outcome {
                    Outcome::Ok(_) if regressing.contains(&position) => Outcome::Unknown,
                    Outcome::Ok(_) => Outcome::Ok(Reply::Done),
                    outcome => outcome,
                };
                (commit_register_name(&key), call, Operation::Write(offset.into()), outcome)
            }
            LogAccess::ReadCommitted(offset) => {
                let outcome = if is_ok { Outcome::Ok(Reply::Value(offset)) } else { outcome };
                (commit_register_name(&key), call, Operation::Read, outcome)
            }
        };
        let key = Key(history.keys.intern(&key));
        let count = record_counts.entry(index).or_default();
        *count += 1;
        let is_first = *count == 1;
        if !is_first {
            // Records from the same operation are concurrent, so they need separate clients.
            client_name = format!("{client_name}/{count}");
        }
        let client = ClientId(history.clients.intern(&client_name));
        let record = Record { client, key, operation, call, end, outcome };
        if is_first {
            history.records[index] = record;
        } else {
            history.records.push(record);
        }
    }
    let description = "sent messages whose offset is unknown";
    let left_out = (without_offset > 0).then_some(Note::LeftOut { count: without_offset, what: description });
    std::iter::once(Note::Log).chain(left_out).chain(unreadable).chain(first_jump).collect()
}

/// Returns a note if any successful poll has a result in an unrecognized shape.
fn note_unreadable_polls(history: &History, operations: &[(usize, Verb)]) -> Option<Note> {
    let is_readable = |polled: &Value| {
        let is_entries = |entries: &Value| *entries == Value::Null || parse_entries(entries).is_some();
        is_entries(polled)
            || matches!(polled, Value::List(steps) if is_log_transaction(steps))
            || map_entries(polled).is_some_and(|logs| logs.iter().all(|(_, entries)| is_entries(entries)))
    };
    let is_unreadable = |&&(index, verb): &&(usize, Verb)| {
        verb == Verb::Dequeue
            && matches!(&history.records[index].outcome, Outcome::Ok(Reply::Value(polled)) if !is_readable(polled))
    };
    let count = operations.iter().filter(is_unreadable).count();
    (count > 0).then_some(Note::LeftOut { count, what: UNREADABLE_POLLS })
}

/// Returns the record index, log name and access for each log that each operation uses.
fn collect_accesses(history: &History, operations: &[(usize, Verb)]) -> Vec<(usize, String, LogAccess)> {
    let mut accesses = Vec::new();
    for &(index, verb) in operations {
        let record = &history.records[index];
        let argument =
            if let Operation::Append(argument) = &record.operation { argument } else { &Value::Null };
        let result = match &record.outcome {
            Outcome::Ok(Reply::Value(result)) => Some(result),
            _ => None,
        };
        let key = history.key_name(record.key);
        accesses.extend(
            operation_accesses(verb, key, argument, result)
                .into_iter()
                .map(|(key, access)| (index, key, access)),
        );
    }
    accesses
}

/// Infers from the reads whether list indices start at 0 or, if appends return the new length, at 1.
fn infer_index_base(accesses: &[(usize, String, LogAccess)]) -> i64 {
    let mut sent: SortedSet<(&str, &Value, i64)> = SortedSet::new();
    for (_, key, access) in accesses {
        if let LogAccess::Send(value, Some(offset)) = access {
            sent.insert((key, value, *offset));
        }
    }
    let mut votes = [0_usize; 2];
    for (_, key, access) in accesses {
        let LogAccess::ReadList(list) = access else { continue };
        for (index, value) in (0..).zip(list) {
            for (offset, votes) in (index..).zip(&mut votes) {
                *votes += usize::from(sent.contains(&(&**key, value, offset)));
            }
        }
    }
    i64::from(votes[1] > votes[0])
}

fn commit_register_name(log: &str) -> String {
    if log.is_empty() { "committed".to_owned() } else { format!("{log}, committed") }
}

/// Reconstructs each log. Offsets returned by sends take precedence over those returned by polls.
fn reconstruct_logs(accesses: &[(usize, String, LogAccess)]) -> SortedMap<String, Log> {
    let mut logs: SortedMap<String, Log> = SortedMap::new();
    for (_, key, access) in accesses {
        if let LogAccess::Send(value, Some(offset)) = access {
            logs.entry(key.clone()).or_default().entries.entry(*offset).or_insert_with(|| value.clone());
        }
    }
    let claimed: SortedMap<String, SortedSet<i64>> =
        logs.iter().map(|(key, log)| (key.clone(), log.entries.keys().copied().collect())).collect();
    for (_, key, access) in accesses {
        let LogAccess::Poll(polled) = access else { continue };
        let log = logs.entry(key.clone()).or_default();
        for (offset, value) in polled {
            log.entries.entry(*offset).or_insert_with(|| value.clone());
            if !claimed.get(key).is_some_and(|claimed| claimed.contains(offset)) {
                log.unclaimed.entry(value.clone()).or_default().insert(*offset);
            }
        }
    }
    logs
}

/// Assigns polled offsets to the sends that returned none. If several sends have the same message, offsets
/// are assigned in call order, first to the sends that may have taken effect and then to those that failed.
fn assign_polled_offsets(
    history: &History,
    accesses: &mut [(usize, String, LogAccess)],
    logs: &mut SortedMap<String, Log>,
) {
    let mut sends: Vec<_> =
        accesses.iter_mut().filter(|(.., access)| matches!(access, LogAccess::Send(_, None))).collect();
    anachron_sorted::by_cached_key(&mut sends, |(index, ..)| {
        let record = &history.records[*index];
        (record.outcome == Outcome::Failed, record.call)
    });
    for (_, key, access) in sends {
        if let LogAccess::Send(value, offset) = access
            && let Some(offsets) = logs.entry(key.clone()).or_default().unclaimed.get_mut(&*value)
            && let Some(&first) = offsets.first()
        {
            offsets.remove(&first);
            *offset = Some(first);
        }
    }
}

/// Returns the indices in `accesses` of commits whose offset is lower than that of a commit that may have
/// taken effect before them. Omits a commit that a read shows to have taken effect.
fn regressing_commits(history: &History, accesses: &[(usize, String, LogAccess)]) -> SortedSet<usize> {
    let mut commits: Vec<(&str, usize, &Record, i64)> = Vec::new();
    for (position, (index, key, access)) in accesses.iter().enumerate() {
        if let LogAccess::Commit(offset) = access {
            commits.push((key, position, &history.records[*index], *offset));
        }
    }
    let regresses = |(key, _, record, offset): &&(&str, usize, &Record, i64)| {
        commits.iter().any(|(other, _, earlier, higher)| {
            other == key && higher > offset && earlier.outcome != Outcome::Failed && !record.precedes(earlier)
        })
    };
    let is_observed = |(key, position, record, offset): &(&str, usize, &Record, i64)| {
        let is_repeated = commits.iter().any(|(other, at, commit, same)| {
            same == offset && other == key && at != position && commit.outcome != Outcome::Failed
        });
        !is_repeated
            && accesses.iter().any(|(index, other, access)| {
                matches!(access, LogAccess::ReadCommitted(Value::Integer(read)) if read == offset)
                    && other == key
                    && !history.records[*index].precedes(record)
            })
    };
    commits
        .iter()
        .filter(regresses)
        .filter(|commit| !is_observed(commit))
        .map(|(_, position, ..)| *position)
        .collect()
}

/// Splits an operation into its accesses, each with the name of its log.
fn operation_accesses(
    verb: Verb,
    key: &str,
    argument: &Value,
    result: Option<&Value>,
) -> Vec<(String, LogAccess)> {
    let steps = match (argument, result) {
        (Value::List(steps), _) | (Value::Null, Some(Value::List(steps))) => steps,
        _ => &Arc::default(),
    };
    if is_log_transaction(steps) {
        let step_results = match result {
            Some(Value::List(step_results)) => &**step_results,
            _ => &[],
        };
        let step = |(index, step): (usize, &Value)| step_accesses(step, step_results.get(index));
        return steps.iter().enumerate().flat_map(step).collect();
    }
    let single = |access: LogAccess| vec![(key.to_owned(), access)];
    let per_log = |map: &Value, convert: fn(Value) -> Option<LogAccess>| -> Vec<(String, LogAccess)> {
        let entries = map_entries(map).unwrap_or_default();
        entries.into_iter().filter_map(|(key, value)| Some((key_name(&key), convert(value)?))).collect()
    };
    match (verb, result) {
        (Verb::Send, result) => {
            // The argument is `["k" 71]`, and the result is `["k" [0 71]]` or `0`.
            if let Value::List(pair) = argument
                && let [log_key, message] = &**pair
                && key.is_empty()
            {
                let result = match result {
                    Some(Value::List(tuple)) if tuple.len() == 2 && tuple[0] == *log_key => tuple.get(1),
                    result => result,
                };
                return vec![(
                    key_name(log_key),
                    LogAccess::Send(message.clone(), result.and_then(parse_offset)),
                )];
            }
            single(LogAccess::Send(argument.clone(), result.and_then(parse_offset)))
        }
        (Verb::Append, result) => single(LogAccess::Send(argument.clone(), result.and_then(parse_offset))),
        (Verb::Read, Some(returned)) => single(LogAccess::ReadList(match returned {
            Value::List(list) => list.to_vec(),
            _ => Vec::new(),
        })),
        (Verb::Dequeue, Some(polled)) => match parse_entries(polled) {
            Some(polled) => single(LogAccess::Poll(polled)),
            None => per_log(polled, |polled| parse_entries(&polled).map(LogAccess::Poll)),
        },
        (Verb::CommitOffsets, _) => match parse_offset(argument) {
            Some(offset) => single(LogAccess::Commit(offset)),
            None => per_log(argument, |offset| {
                if let Value::Integer(offset) = offset { Some(LogAccess::Commit(offset)) } else { None }
            }),
        },
        (Verb::ListCommittedOffsets, Some(committed)) => match committed {
            Value::Integer(_) | Value::Null => single(LogAccess::ReadCommitted(committed.clone())),
            _ => per_log(committed, |offset| Some(LogAccess::ReadCommitted(offset))),
        },
        _ => Vec::new(),
    }
}

/// Returns whether there is at least one step and all steps are sends or polls, as in
/// `[[:send "k" 71] [:poll]]`.
pub(super) fn is_log_transaction(steps: &[Value]) -> bool {
    !steps.is_empty() && steps.iter().all(|step| matches!(step_name(step), Some("send" | "poll")))
}

fn step_name(step: &Value) -> Option<&str> {
    let Value::List(parts) = step else { return None };
    match parts.first()? {
        Value::Literal(name) | Value::Text(name) => Some(name.strip_prefix(':').unwrap_or(name)),
        _ => None,
    }
}

/// Returns the accesses of a transaction step. `result` is the same step in the completion.
fn step_accesses(step: &Value, result: Option<&Value>) -> Vec<(String, LogAccess)> {
    let element = |step: Option<&Value>, index: usize| match step {
        Some(Value::List(parts)) => parts.get(index).cloned(),
        _ => None,
    };
    if step_name(step) == Some("poll") {
        let polled = element(result, 1).and_then(|polled| map_entries(&polled)).unwrap_or_default();
        let polled = polled
            .into_iter()
            .filter_map(|(key, polled)| Some((key_name(&key), LogAccess::Poll(parse_entries(&polled)?))));
        return polled.collect();
    }
    let (Some(key), Some(value)) = (element(Some(step), 1), element(Some(step), 2)) else {
        return Vec::new();
    };
    let offset = element(result, 2).filter(|returned| *returned != value).as_ref().and_then(parse_offset);
    vec![(key_name(&key), LogAccess::Send(value, offset))]
}

/// Parses an offset that appears alone or before its message: `0` or `[0 71]`.
fn parse_offset(result: &Value) -> Option<i64> {
    match result {
        Value::Integer(offset) => Some(*offset),
        entry => parse_entry(entry).map(|(offset, _)| offset),
    }
}

/// Parses entries with their offsets: `[[0 71] [1 72]]`.
fn parse_entries(polled: &Value) -> Option<Vec<(i64, Value)>> {
    let Value::List(polled) = polled else { return None };
    polled.iter().map(parse_entry).collect()
}

/// Parses `[offset, message]`.
fn parse_entry(entry: &Value) -> Option<(i64, Value)> {
    match entry {
        Value::List(pair) if let [Value::Integer(offset), value] = &**pair => Some((*offset, value.clone())),
        _ => None,
    }
}
