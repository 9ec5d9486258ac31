//! Reads `@state` lines, and decides whether and how they describe Raft logs.
//!
//! Programs number their logs in different ways, and other protocols use the same field names. The decision therefore takes
//! the entire run into account. Where two readings are possible, the one with fewer committed entries applies.
//!
//! In the explanation of a failure, `17×9` stands for nine entries of term 17, and indices start at 1.

use std::hash::{DefaultHasher, Hash, Hasher};

use anachron_sorted::SortedMap;
use anachron_vocabulary::NodeId;
use serde_json::Value as Json;

use crate::runtime::LogLine;

/// Parts of message types that indicate Paxos or Viewstamped Replication, whose logs do not obey Raft's invariants.
const FOREIGN_MESSAGES: [&str; 3] = ["prepare", "promise", "view"];

/// The state of a node at the end of a step.
pub(super) struct Report<'a> {
    pub(super) line: &'a LogLine,
    /// The role, if it is one that at most one node may have in a term.
    pub(super) leader_role: Option<&'static str>,
    pub(super) term: u64,
    pub(super) log: Option<Log>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Entry {
    pub(super) term: u64,
    /// A hash of the command, or zero if it is not compared.
    pub(super) command: u64,
}

/// A reported log, with indices that start at 1.
pub(super) struct Log {
    /// The index of the first of `entries`.
    pub(super) first: u64,
    pub(super) entries: Vec<Entry>,
    /// The commit index, which is at most [`last`](Self::last).
    pub(super) commit: u64,
}

impl Log {
    pub(super) fn last(&self) -> u64 {
        self.first + self.entries.len() as u64 - 1
    }

    pub(super) fn get(&self, index: u64) -> Option<Entry> {
        self.entries.get(usize::try_from(index.checked_sub(self.first)?).ok()?).copied()
    }
}

/// A log in the program's own numbering.
struct RawLog {
    node: NodeId,
    first_index: Option<i64>,
    entries: Vec<Entry>,
    commit: i64,
}

impl RawLog {
    fn length(&self) -> i64 {
        i64::try_from(self.entries.len()).unwrap_or(i64::MAX)
    }

    fn starts_with_sentinel(&self) -> bool {
        self.entries.first().is_some_and(|entry| entry.term == 0)
    }
}

/// What the reports say about the protocol.
#[derive(Default)]
struct Evidence {
    /// Whether the `protocol` field names Raft, if there is one.
    is_declared_raft: Option<bool>,
    has_foreign_role: bool,
    has_entry_without_term: bool,
    /// Whether a log of numbers has one above the node's term, so that they cannot be terms.
    has_values: bool,
}

/// Returns the last report of each step. If the nodes report logs that cannot be checked, also returns the reason.
pub(super) fn read<'a>(
    lines: &'a [LogLine],
    message_types: &[String],
) -> (Vec<Report<'a>>, Option<&'static str>) {
    let (mut reports, mut logs, mut evidence) = (Vec::<Report<'a>>::new(), Vec::new(), Evidence::default());
    let step = |line: &LogLine| (line.node, line.incarnation, line.step);
    for line in lines.iter().rev() {
        // Earlier reports of the step may show a handler's work half done.
        if reports.last().is_some_and(|later| step(later.line) == step(line)) {
            continue;
        }
        let state = line.state().and_then(|text| serde_json::from_str(text).ok());
        let Some(state) = state.filter(Json::is_object) else { continue };
        let log = read_log(line.node, &state, &mut evidence);
        let role = state["role"].as_str().unwrap_or_default();
        let is_leader = role == "leader" || log.is_some() && role.eq_ignore_ascii_case("leader");
        let leader_role = if is_leader { Some("leader") } else { (role == "primary").then_some("primary") };
        reports.push(Report { line, leader_role, term: state["term"].as_u64().unwrap_or(0), log: None });
        logs.push(log);
    }
    reports.reverse();
    logs.reverse();
    let has_logs = evidence.has_entry_without_term || logs.iter().any(Option::is_some);
    if !has_logs || evidence.is_declared_raft == Some(false) {
        return (reports, None);
    }
    let numbered = evidence.check(message_types).and_then(|()| renumber(&mut logs));
    if numbered.is_ok() {
        for (report, log) in reports.iter_mut().zip(logs) {
            report.log = log.and_then(|log| {
                let first = u64::try_from(log.first_index?).ok().filter(|first| *first > 0)?;
                let commit = u64::try_from(log.commit).unwrap_or(0);
                let log = Log { first, entries: log.entries, commit };
                Some(Log { commit: commit.min(log.last()), ..log })
            });
        }
    }
    (reports, numbered.err())
}

/// Returns the log of a report that has a log, a term and a commit index.
fn read_log(node: NodeId, state: &Json, evidence: &mut Evidence) -> Option<RawLog> {
    let declared = state["protocol"].as_str().map(|name| name.eq_ignore_ascii_case("raft"));
    evidence.is_declared_raft = evidence.is_declared_raft.or(declared);
    let (values, term) = (state["log"].as_array()?, state["term"].as_u64()?);
    // The bound keeps arithmetic on indices from overflowing.
    let index = |name| state[name].as_i64().filter(|index| index.unsigned_abs() < 1 << 60);
    let commit = index("commit")?;
    evidence.has_foreign_role |= state["role"].as_str().is_some_and(|role| {
        let role = role.to_ascii_lowercase();
        !["leader", "follower", "candidate", "learner"].iter().any(|known| role.contains(known))
    });
    evidence.has_values |= values.iter().any(|value| value.as_u64().is_some_and(|number| number > term));
    let entry = |(position, value): (usize, &Json)| {
        let term = value.get("term").or_else(|| value.get("Term")).unwrap_or(value);
        let is_blank = term.is_null() || term.as_object().is_some_and(serde_json::Map::is_empty);
        let term = term.as_i64().or((position == 0 && is_blank).then_some(0))?;
        // Without a declaration, the field may hold something that only the leader knows.
        let command = value.get("command").filter(|_| declared == Some(true)).map_or(0, |command| {
            let mut hasher = DefaultHasher::new();
            command.hash(&mut hasher);
            hasher.finish()
        });
        Some(Entry { term: u64::try_from(term).unwrap_or(0), command })
    };
    let entries: Option<Vec<Entry>> = values.iter().enumerate().map(entry).collect();
    evidence.has_entry_without_term |= entries.is_none();
    Some(RawLog { node, first_index: index("first_index"), entries: entries?, commit })
}

impl Evidence {
    fn check(&self, message_types: &[String]) -> Result<(), &'static str> {
        let is_sent = |word: &str| message_types.iter().any(|name| name.to_ascii_lowercase().contains(word));
        let has_foreign_messages =
            FOREIGN_MESSAGES.into_iter().any(is_sent) || !message_types.is_empty() && !is_sent("vote");
        let is_declared = self.is_declared_raft.is_some();
        if self.has_entry_without_term || self.has_values && !is_declared {
            Err("each element of `log` must be a term, or an object with a `term`")
        } else if (self.has_foreign_role || has_foreign_messages) && !is_declared {
            Err("the roles or message types do not look like Raft's")
        } else {
            Ok(())
        }
    }
}

/// Removes sentinels, sets every `first_index`, and makes indices start at 1.
fn renumber(logs: &mut [Option<RawLog>]) -> Result<(), &'static str> {
    let mut logs: Vec<&mut RawLog> = logs.iter_mut().flatten().collect();
    if logs.iter().any(|log| log.first_index.is_some()) {
        let from_zero = || logs.iter().filter(|log| log.first_index == Some(0));
        let has_sentinel = from_zero().all(|log| log.starts_with_sentinel());
        for log in &mut logs {
            if !has_sentinel {
                (log.first_index, log.commit) = (log.first_index.map(|first| first + 1), log.commit + 1);
            } else if log.first_index == Some(0) {
                log.entries.remove(0);
                log.first_index = Some(1);
            }
        }
        return Ok(());
    }
    let has_sentinel = logs.iter().all(|log| log.starts_with_sentinel());
    for log in &mut logs {
        log.entries.drain(..usize::from(has_sentinel));
        log.first_index = Some(1);
    }
    let is_seen =
        |commit, is_empty| logs.iter().any(|log| log.commit == commit && log.entries.is_empty() == is_empty);
    let shift = if !has_sentinel && is_seen(-1, true) && is_seen(0, false) {
        1
    } else if is_seen(1, false) && !is_seen(1, true) {
        0
    } else {
        // The commit index may count a sentinel.
        -1
    };
    // The highest term that each node has reported as committed.
    let mut committed_terms = SortedMap::new();
    for log in &mut logs {
        log.commit += shift;
        let committed_term = committed_terms.entry(log.node).or_insert(0);
        if log.commit <= log.length() {
            let entry = usize::try_from(log.commit - 1).ok().map(|position| log.entries[position]);
            *committed_term = entry.map_or(0, |entry| entry.term).max(*committed_term);
        // Compaction keeps the end of the log, so a log that ends in an earlier term has lost committed entries.
        } else if log.entries.last().is_none_or(|last| last.term >= *committed_term) {
            return Err(
                "`commit` is beyond the end of `log`, which needs a `first_index` if it is compacted",
            );
        }
    }
    // Raft's first leader has term 1, so this is a sentinel that some reports lack.
    if logs.iter().any(|log| log.starts_with_sentinel()) {
        return Err("only some logs start with a placeholder, so they need a `first_index`");
    }
    Ok(())
}
