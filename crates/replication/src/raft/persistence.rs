//! Raft's persistent state (Figure 2), and the rules for when it must be durable.
//!
//! The journal is append-only. Its records are the current term and vote, log entries, truncations and
//! snapshots. [`replay`] applies them in order, so every prefix of the journal that a crash can leave is a
//! state that the node was once in.
//!
//! The durability rules are:
//! - A candidate syncs its term and vote before it requests votes or counts its own.
//! - A voter syncs its term and vote before it grants or denies a vote.
//! - A follower syncs its term and the acknowledged entries before it responds to `AppendEntries`, and the
//!   snapshot before it responds to `InstallSnapshot`.
//! - A leader sends entries without waiting, so its disk write runs in parallel with replication
//!   (dissertation, section 10.2.1). It counts itself towards a quorum only once the entry is durable
//!   (`commit.rs`).
//!
//! The commit index is not persisted, because a leader's no-op restores it (section 8). The state machine
//! restarts from the latest snapshot, which covers only committed entries, and catches up from the log.

use std::sync::Arc;

use anachron_node::{Context, Disk, Position};
use anachron_vocabulary::NodeId;

use super::Raft;
use super::injected_bugs::{InjectedBug, InjectedBugs};
use super::log::{Command, Entry, Index, Log, Term};
use super::membership::{Configuration, Configurations};
use super::messages::Message;
use super::snapshot::Snapshot;

/// One record of the journal.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Record {
    /// The current term and this node's vote in it.
    Vote {
        /// The current term.
        term: Term,
        /// The candidate, if the node has voted.
        voted_for: Option<NodeId>,
    },
    /// The next entry of the log.
    Append(Entry),
    /// The removal of every entry after `keep`.
    Truncate {
        /// The last index that is kept.
        keep: Index,
    },
    /// A snapshot that replaces the entries up to its last index. If the log does not contain the snapshot's
    /// last entry, the snapshot replaces the entire log.
    Snapshot(Arc<Snapshot>),
}

/// The state recovered from the journal.
#[derive(Debug)]
pub(super) struct RecoveredState {
    pub(super) term: Term,
    pub(super) voted_for: Option<NodeId>,
    pub(super) log: Log,
    pub(super) configurations: Configurations,
    pub(super) snapshot: Option<Arc<Snapshot>>,
}

/// Recovers a node's state from its journal. `initial` is the configuration before any configuration entry.
///
/// The entries count as durable only once the journal is synced up to `position`, which the node requests at
/// boot. Data that is readable after one crash may not survive the next.
pub(super) fn replay(
    disk: &Disk<'_, Record>,
    position: Position,
    initial: Arc<Configuration>,
    bugs: InjectedBugs,
) -> RecoveredState {
    let mut recovered = RecoveredState {
        term: Term(0),
        voted_for: None,
        log: Log::with_capacity(disk.records.len()),
        configurations: Configurations::new(Index::ZERO, initial, bugs),
        snapshot: None,
    };
    for record in disk.records {
        recovered.apply(record, position, bugs);
    }
    if bugs.contains(InjectedBug::TermNotPersisted) && recovered.log.last_term() != recovered.term {
        recovered.term = recovered.log.last_term();
        recovered.voted_for = None;
    }
    recovered
}

impl RecoveredState {
    fn apply(&mut self, record: &Record, position: Position, bugs: InjectedBugs) {
        match record {
            Record::Vote { term, voted_for } => (self.term, self.voted_for) = (*term, *voted_for),
            Record::Append(entry) => {
                let index = self.log.append(entry.clone(), position);
                if let Command::Configuration(configuration) = &entry.command {
                    self.configurations.append(index, Arc::clone(configuration));
                }
            }
            Record::Truncate { keep } => {
                self.log.truncate(*keep);
                self.configurations.truncate(*keep);
            }
            Record::Snapshot(snapshot) => {
                let Snapshot { last_index, last_term, configuration, .. } = &**snapshot;
                if self.log.term_at(*last_index) == Some(*last_term) {
                    self.log.compact(*last_index);
                    self.configurations.compact(*last_index);
                } else {
                    self.log.reset(*last_index, *last_term, position);
                    self.configurations = Configurations::new(*last_index, Arc::clone(configuration), bugs);
                }
                self.snapshot = Some(Arc::clone(snapshot));
            }
        }
    }
}

impl Raft {
    /// Appends the term and vote to the journal if they have changed.
    #[inline]
    pub(super) fn save_vote(&mut self, cx: &mut Context<'_, Self>) {
        if !self.vote_is_saved {
            self.append_vote_record(cx);
        }
    }

    #[cold]
    fn append_vote_record(&mut self, cx: &mut Context<'_, Self>) {
        let is_self_vote = self.voted_for == Some(cx.me());
        let omit_vote = self.has_bug(InjectedBug::VoteNotPersisted)
            || is_self_vote && self.has_bug(InjectedBug::OwnVoteNotPersisted);
        let voted_for = if omit_vote { None } else { self.voted_for };
        if voted_for.is_some() && self.has_bug(InjectedBug::VoteWrittenApart) {
            // The injected bug syncs only the term. The vote becomes durable with a later sync, but the
            // response does not wait for it.
            self.vote_position = cx.append(Record::Vote { term: self.term, voted_for: None });
            cx.sync();
            self.sync_requested = cx.append(Record::Vote { term: self.term, voted_for });
        } else {
            self.vote_position = cx.append(Record::Vote { term: self.term, voted_for });
        }
        self.vote_is_saved = true;
    }

    /// Appends an entry to the log and the journal. A configuration takes effect immediately, before it is
    /// committed.
    pub(super) fn append_entry(&mut self, entry: Entry, cx: &mut Context<'_, Self>) -> Index {
        // The term must reach the disk before any entry from that term.
        self.save_vote(cx);
        let position = cx.append(Record::Append(entry.clone()));
        let configuration = match &entry.command {
            Command::Configuration(configuration) => Some(Arc::clone(configuration)),
            Command::NoOp | Command::Client(_) | Command::Submitted(_) => None,
        };
        let index = self.log.append(entry, position);
        if let Some(configuration) = configuration {
            cx.note(|| format!("adopts the configuration {configuration} at index {index}"));
            self.configurations.append(index, configuration);
        }
        index
    }

    /// Removes every entry after `keep` from the log, and records that in the journal. Reverts any
    /// configuration in the removed entries, and reports an invariant violation if any of them was committed.
    pub(super) fn truncate_log(&mut self, keep: Index, cx: &mut Context<'_, Self>) {
        let last = self.log.last_index();
        assert!(keep < last, "a truncation must remove at least one entry");
        self.save_vote(cx);
        cx.append(Record::Truncate { keep });
        self.log.truncate(keep);
        let config_reverted = self.configurations.truncate(keep);
        let first = keep.next();
        if self.commit_index > keep {
            let commit = self.commit_index;
            cx.report_violation(
                "Leader Completeness",
                format!("discards the committed entries {first} to {commit}"),
            );
        }
        cx.note(|| {
            let range =
                if first == last { format!("entry {first}") } else { format!("entries {first} to {last}") };
            format!("discards its conflicting {range}")
        });
        if config_reverted {
            let configuration = Arc::clone(self.configurations.current());
            cx.note(|| format!("reverts to the configuration {configuration}"));
        }
        self.roll_back_state_machine(keep);
    }

    /// Sends `message` once the term, the vote and the entries up to `index` are durable.
    pub(super) fn send_when_durable(
        &mut self,
        to: NodeId,
        index: Index,
        message: Message,
        cx: &mut Context<'_, Self>,
    ) {
        self.save_vote(cx);
        let position = self.vote_position.max(self.log.position_of(index));
        if position <= self.synced {
            cx.send(to, message);
        } else {
            cx.send_after_sync(position, to, message);
        }
    }

    /// Appends the term and vote if they have changed, then requests a sync if any record is not covered by
    /// an earlier request.
    #[inline(never)]
    pub(super) fn sync_journal(&mut self, cx: &mut Context<'_, Self>) {
        self.save_vote(cx);
        if cx.appended() > self.sync_requested {
            cx.sync();
            self.sync_requested = cx.appended();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{TestNode, append, journal};
    use super::super::{AppendOutcome, Config};
    use super::*;

    fn initial_configuration() -> Arc<Configuration> {
        Arc::new(Configuration::new(vec![NodeId(0)], Vec::new()))
    }

    fn entry(term: u64) -> Record {
        Record::Append(Entry { term: Term(term), command: Command::NoOp })
    }

    fn vote(term: u64, voted_for: u16) -> Record {
        Record::Vote { term: Term(term), voted_for: Some(NodeId(voted_for)) }
    }

    fn terms(log: &Log) -> Vec<u64> {
        log.entries().iter().map(|entry| entry.term.0).collect()
    }

    #[test]
    fn journal_is_replayed_in_order() {
        let truncate = Record::Truncate { keep: Index(1) };
        let records = [vote(1, 0), entry(1), entry(1), vote(3, 2), truncate, entry(3)];
        let disk = Disk { records: &records, torn_tail: false };
        let recovered = replay(&disk, Position(6), initial_configuration(), InjectedBugs::NONE);
        assert_eq!((recovered.term, recovered.voted_for), (Term(3), Some(NodeId(2))));
        assert_eq!(terms(&recovered.log), [1, 3]);
        assert_eq!(recovered.log.durable(), Index(0), "nothing is durable before the first sync");
    }

    #[test]
    fn every_journal_prefix_is_recoverable() {
        let records = [vote(1, 0), entry(1), entry(1), Record::Truncate { keep: Index(0) }, entry(2)];
        let lengths: Vec<_> = (0..=records.len())
            .map(|count| {
                let disk = Disk { records: &records[..count], torn_tail: true };
                replay(&disk, Position(0), initial_configuration(), InjectedBugs::NONE).log.last_index().0
            })
            .collect();
        assert_eq!(lengths, [0, 0, 1, 2, 0, 1]);
    }

    #[test]
    fn recovered_entries_are_synced_before_acknowledgement() {
        let mut node = TestNode::new_unsynced(3, Config::original(), journal(2, &[1, 2]));
        node.receive(1, append(2, (2, 2), &[], 0));
        assert_eq!(node.take_append_outcome(), None, "the entries may be only in the page cache");
        node.sync();
        assert_eq!(node.take_append_outcome(), Some(AppendOutcome::Matched { index: Index(2) }));
    }

    #[test]
    fn term_not_persisted_bug_recovers_last_entry_term() {
        let records = [vote(1, 0), entry(1), vote(4, 2)];
        let disk = Disk { records: &records, torn_tail: false };
        let bugs = InjectedBugs::NONE.with(InjectedBug::TermNotPersisted);
        let recovered = replay(&disk, Position(3), initial_configuration(), bugs);
        assert_eq!((recovered.term, recovered.voted_for), (Term(1), None));
    }
}
