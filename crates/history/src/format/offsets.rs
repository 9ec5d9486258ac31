//! Reads a log with offsets, such as Kafka's, as a register that holds its last entry.
//!
//! ```text
//! send a → 0,        send b → 1,               poll → [[0,a],[1,b]]      what the file tells
//! cas null→[0,a],    cas [0,a]→[1,b],          read → [1,b]              what it becomes
//! ```
//!
//! Entries stand in the order of their offsets, which may have gaps. So each entry was the last one for a while, and was added behind
//! the one before it.
//!
//! A poll may show less than there is. It only tells that its last entry had been added before it returned. So it becomes a read
//! that may have taken effect at any time before. One that shows another entry at an offset becomes a read of several entries,
//! which the register never holds. One that skips entries or goes backwards ([`polls`]) becomes a read of the anomaly's name.
//!
//! A message whose offset nobody was told has the one at which a poll shows it. If none does, it tells nothing.
//!
//! Appends that are answered their place in the list are read the same way, where reads show the whole list.
//!
//! Offsets that consumers commit are a register of their own. Some stores ignore a commit that is lower than one before it, so that
//! may take effect or not.

mod polls;

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use super::Note;
use super::edn::map_entries;
use super::keys::name;
use super::verb::Verb;
use crate::{History, Record, Timestamp};
pub(super) use polls::Consumer;

/// What an operation did with one log.
#[derive(Debug)]
enum Part {
    /// It sent this message, and was told its offset.
    Sent(Value, Option<i64>),
    /// It was shown these entries, perhaps not all.
    Shown(Vec<(i64, Value)>),
    /// It was shown the whole list.
    Listed(Vec<Value>),
    /// It committed this offset.
    Committed(i64),
    /// It was told this committed offset.
    Found(Value),
}

/// The entries of a log, as far as anybody saw them.
#[derive(Default)]
struct Log {
    entries: BTreeMap<i64, Value>,
    /// Entries that a poll showed and no answer to a send explains.
    unclaimed: SortedMap<Value, SortedSet<i64>>,
}

impl Log {
    /// The register's value when this was the last entry.
    fn last(offset: i64, value: &Value) -> Value {
        Value::from_iter([offset.into(), value.clone()])
    }

    fn before(&self, offset: i64) -> Value {
        let before = self.entries.range(..offset).next_back();
        before.map_or(Value::Null, |(&offset, value)| Self::last(offset, value))
    }

    /// What a poll shows, as a value of the register.
    fn seen(&self, shown: &[(i64, Value)]) -> Option<Value> {
        let follows = |pair: &[(i64, Value)]| {
            let next = self.entries.range((Bound::Excluded(pair[0].0), Bound::Unbounded)).next();
            next.is_some_and(|(offset, _)| *offset == pair[1].0)
        };
        let is_there = |(offset, value): &(i64, Value)| self.entries.get(offset) == Some(value);
        if !shown.iter().all(is_there) || !shown.windows(2).all(follows) {
            return Some(shown.iter().map(|(offset, value)| Self::last(*offset, value)).collect());
        }
        shown.last().map(|(offset, value)| Self::last(*offset, value))
    }
}

/// Rewrites the operations on logs. `told` are their records: each an append of what was asked, which answers what was told.
pub(super) fn settle(
    history: &mut History,
    told: &[(usize, Verb)],
    consumers: &BTreeMap<usize, Consumer>,
) -> Vec<Note> {
    let mut parts: Vec<(usize, String, Part)> = Vec::new();
    for &(index, verb) in told {
        let record = &history.records[index];
        let asked = if let Operation::Append(asked) = &record.operation { asked } else { &Value::Null };
        let answered = match &record.outcome {
            Outcome::Ok(Reply::Value(answered)) => Some(answered),
            _ => None,
        };
        let key = history.key_name(record.key);
        parts.extend(parts_of(verb, key, asked, answered).into_iter().map(|(key, part)| (index, key, part)));
    }
    let first = first_place(&parts);
    let placed = |list: Vec<Value>| (first..).zip(list).collect::<Vec<_>>();
    let mut is_whole = vec![false; parts.len()];
    for ((.., part), is_whole) in parts.iter_mut().zip(&mut is_whole) {
        if let Part::Listed(list) = part {
            *part = Part::Shown(placed(std::mem::take(list)));
            *is_whole = true;
        }
    }
    let mut logs = logs_of(&parts);
    let jumps = polls::find_jumps(history, told, &parts, &logs, consumers);
    let first_jump = jumps.iter().find(|&(&number, _)| !is_whole[number]).map(|(&number, jump)| {
        let (index, log, _) = &parts[number];
        jump.note(history.client_name(history.records[*index].client), log)
    });
    let lowered = lowered_commits(history, &parts);
    let start = history.records.iter().map(|record| record.call).min().unwrap_or(Timestamp(0));
    // What tells nothing of a log stays as a read that nobody was answered.
    let mut originals: SortedMap<usize, Record> = SortedMap::new();
    for &(index, _) in told {
        let record = &mut history.records[index];
        let nothing = Record { operation: Operation::Read, outcome: Outcome::Unknown, ..record.clone() };
        originals.insert(index, std::mem::replace(record, nothing));
    }
    // How many operations each became.
    let mut became: SortedMap<usize, usize> = SortedMap::new();
    let mut without_offset = 0;
    for (number, (index, key, part)) in parts.into_iter().enumerate() {
        let log = logs.entry(key.clone()).or_default();
        let Record { call, client, end, outcome, .. } = originals[&index].clone();
        let is_ok = matches!(outcome, Outcome::Ok(_));
        let mut whose = history.client_name(client).to_owned();
        let (key, call, operation, outcome) = match part {
            Part::Sent(value, offset) => {
                let offset = offset.or_else(|| {
                    let offsets = log.unclaimed.get_mut(&value)?;
                    let first = *offsets.first()?;
                    offsets.remove(&first);
                    Some(first)
                });
                let Some(offset) = offset else {
                    without_offset += usize::from(is_ok);
                    continue;
                };
                let (expected, new) = (log.before(offset), Log::last(offset, &value));
                let outcome = if is_ok { Outcome::Ok(Reply::Answer(true)) } else { outcome };
                (key, call, Operation::CompareAndSet { expected, new }, outcome)
            }
            Part::Shown(shown) if is_whole[number] => {
                (key, call, Operation::Read, Outcome::Ok(Reply::Value(log.seen(&shown).unwrap_or_default())))
            }
            Part::Shown(shown) => {
                let seen = jumps.get(&number).map(|jump| jump.value()).or_else(|| log.seen(&shown));
                let Some(seen) = seen.filter(|_| is_ok) else { continue };
                // It begins with the history, so it needs a client of its own.
                whose = format!("{whose}, poll {}", number + 1);
                (key, start, Operation::Read, Outcome::Ok(Reply::Value(seen)))
            }
            Part::Listed(_) => continue,
            Part::Committed(offset) => {
                let outcome = match outcome {
                    Outcome::Ok(_) if lowered.contains(&number) => Outcome::Unknown,
                    Outcome::Ok(_) => Outcome::Ok(Reply::Done),
                    outcome => outcome,
                };
                (committed(&key), call, Operation::Write(offset.into()), outcome)
            }
            Part::Found(offset) => {
                let outcome = if is_ok { Outcome::Ok(Reply::Value(offset)) } else { outcome };
                (committed(&key), call, Operation::Read, outcome)
            }
        };
        let key = Key(history.keys.number(&key));
        let times = became.entry(index).or_default();
        *times += 1;
        let is_first = *times == 1;
        if !is_first {
            // They are one client's at the same time.
            whose = format!("{whose}/{times}");
        }
        let client = ClientId(history.clients.number(&whose));
        let record = Record { client, key, operation, call, end, outcome };
        if is_first {
            history.records[index] = record;
        } else {
            history.records.push(record);
        }
    }
    let what = "sent messages whose offset is unknown";
    let left_out = (without_offset > 0).then_some(Note::LeftOut { count: without_offset, what });
    std::iter::once(Note::Log).chain(left_out).chain(first_jump).collect()
}

/// The place of a list's first element: 0, or 1 where appends are answered the new length. What reads show tells.
fn first_place(parts: &[(usize, String, Part)]) -> i64 {
    let mut sent: SortedMap<(&str, &Value), i64> = SortedMap::new();
    for (_, key, part) in parts {
        if let Part::Sent(value, Some(offset)) = part {
            sent.insert((key, value), *offset);
        }
    }
    let mut votes = [0_usize; 2];
    for (_, key, part) in parts {
        let Part::Listed(list) = part else { continue };
        for (place, value) in (0..).zip(list) {
            let first = sent.get(&(&**key, value)).map(|offset| offset - place);
            if let Some(votes) = first.and_then(|first| votes.get_mut(usize::try_from(first).ok()?)) {
                *votes += 1;
            }
        }
    }
    i64::from(votes[1] > votes[0])
}

fn committed(log: &str) -> String {
    if log.is_empty() { "committed".to_owned() } else { format!("{log}, committed") }
}

/// Every log's entries: what was answered to a send first, then what was shown.
fn logs_of(parts: &[(usize, String, Part)]) -> SortedMap<String, Log> {
    let mut logs: SortedMap<String, Log> = SortedMap::new();
    for (_, key, part) in parts {
        if let Part::Sent(value, Some(offset)) = part {
            logs.entry(key.clone()).or_default().entries.entry(*offset).or_insert_with(|| value.clone());
        }
    }
    let claimed: SortedMap<String, SortedSet<i64>> =
        logs.iter().map(|(key, log)| (key.clone(), log.entries.keys().copied().collect())).collect();
    for (_, key, part) in parts {
        let Part::Shown(shown) = part else { continue };
        let log = logs.entry(key.clone()).or_default();
        for (offset, value) in shown {
            log.entries.entry(*offset).or_insert_with(|| value.clone());
            if !claimed.get(key).is_some_and(|claimed| claimed.contains(offset)) {
                log.unclaimed.entry(value.clone()).or_default().insert(*offset);
            }
        }
    }
    logs
}

/// The commits that are lower than one that had returned before them, by their place among the parts.
fn lowered_commits(history: &History, parts: &[(usize, String, Part)]) -> SortedSet<usize> {
    let mut commits: Vec<(&str, usize, &Record, i64)> = Vec::new();
    for (number, (index, key, part)) in parts.iter().enumerate() {
        if let Part::Committed(offset) = part {
            commits.push((key, number, &history.records[*index], *offset));
        }
    }
    let is_lowered = |(key, _, record, offset): &&(&str, usize, &Record, i64)| {
        commits
            .iter()
            .any(|(other, _, before, higher)| other == key && higher > offset && before.precedes(record))
    };
    commits.iter().filter(is_lowered).map(|(_, number, ..)| *number).collect()
}

/// What an operation did with each log.
fn parts_of(verb: Verb, key: &str, asked: &Value, answered: Option<&Value>) -> Vec<(String, Part)> {
    let steps = match (asked, answered) {
        (Value::List(steps), _) | (Value::Null, Some(Value::List(steps))) => steps,
        _ => &Arc::default(),
    };
    if is_log_transaction(steps) {
        let answers = match answered {
            Some(Value::List(answers)) => &**answers,
            _ => &[],
        };
        let step = |(index, step): (usize, &Value)| step_of(step, answers.get(index));
        return steps.iter().enumerate().flat_map(step).collect();
    }
    let one = |part: Part| vec![(key.to_owned(), part)];
    let of_each = |map: &Value, part: fn(Value) -> Option<Part>| -> Vec<(String, Part)> {
        let entries = map_entries(map).unwrap_or_default();
        entries.into_iter().filter_map(|(key, value)| Some((name(&key), part(value)?))).collect()
    };
    match (verb, answered) {
        (Verb::Send, answered) => {
            // `["k" 71]`, answered by `["k" [0 71]]` or 0.
            if let Value::List(pair) = asked
                && let [of, message] = &**pair
                && key.is_empty()
            {
                let answered = match answered {
                    Some(Value::List(answer)) if answer.len() == 2 && answer[0] == *of => answer.get(1),
                    answered => answered,
                };
                return vec![(name(of), Part::Sent(message.clone(), answered.and_then(offset)))];
            }
            one(Part::Sent(asked.clone(), answered.and_then(offset)))
        }
        (Verb::Append, answered) => one(Part::Sent(asked.clone(), answered.and_then(offset))),
        (Verb::Read, Some(shown)) => one(Part::Listed(match shown {
            Value::List(list) => list.to_vec(),
            _ => Vec::new(),
        })),
        (Verb::Dequeue, Some(shown)) => match entries(shown) {
            Some(shown) => one(Part::Shown(shown)),
            None => of_each(shown, |shown| entries(&shown).map(Part::Shown)),
        },
        (Verb::CommitOffsets, _) => {
            match offset(asked) {
                Some(offset) => one(Part::Committed(offset)),
                None => of_each(asked, |offset| {
                    if let Value::Integer(it) = offset { Some(Part::Committed(it)) } else { None }
                }),
            }
        }
        (Verb::ListCommittedOffsets, Some(found)) => match found {
            Value::Integer(_) | Value::Null => one(Part::Found(found.clone())),
            _ => of_each(found, |offset| Some(Part::Found(offset))),
        },
        _ => Vec::new(),
    }
}

/// True if these are steps that send and poll: `[[:send "k" 71] [:poll]]`.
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

/// What a step did, with the same step as it was answered.
fn step_of(step: &Value, answered: Option<&Value>) -> Vec<(String, Part)> {
    let part = |step: Option<&Value>, place: usize| match step {
        Some(Value::List(parts)) => parts.get(place).cloned(),
        _ => None,
    };
    if step_name(step) == Some("poll") {
        let shown = part(answered, 1).and_then(|shown| map_entries(&shown)).unwrap_or_default();
        let shown =
            shown.into_iter().filter_map(|(key, shown)| Some((name(&key), Part::Shown(entries(&shown)?))));
        return shown.collect();
    }
    let (Some(key), Some(value)) = (part(Some(step), 1), part(Some(step), 2)) else { return Vec::new() };
    let offset = part(answered, 2).filter(|answer| *answer != value).as_ref().and_then(offset);
    vec![(name(&key), Part::Sent(value, offset))]
}

/// An offset, alone or before its message: `0`, `[0 71]`.
fn offset(answer: &Value) -> Option<i64> {
    match answer {
        Value::Integer(offset) => Some(*offset),
        Value::List(pair) => match &**pair {
            [Value::Integer(offset), _] => Some(*offset),
            _ => None,
        },
        _ => None,
    }
}

/// Entries with their offsets: `[[0 71] [1 72]]`.
fn entries(shown: &Value) -> Option<Vec<(i64, Value)>> {
    let Value::List(shown) = shown else { return None };
    let entry = |entry: &Value| match entry {
        Value::List(pair) => match &**pair {
            [Value::Integer(offset), value] => Some((*offset, value.clone())),
            _ => None,
        },
        _ => None,
    };
    shown.iter().map(entry).collect()
}
