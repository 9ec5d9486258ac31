//! Raft's messages: the two RPCs of Figure 2 and their replies, `InstallSnapshot` (section 7), and three
//! extensions from the dissertation: pre-vote (section 9.6), `TimeoutNow` (section 3.10) and `ReadIndex` for
//! follower reads (section 6.4).
//!
//! Entries and snapshots are the only heap-allocated parts of a message, and they are reference-counted. A
//! snapshot is sent as a single message. Chunking, which matters only on links with limited bandwidth, is not
//! implemented.

use std::fmt;
use std::sync::Arc;

use anachron_node::{Property, Summary};

use crate::common::Nonce;

use super::log::{Entries, Index, Term};
use super::snapshot::Snapshot;

/// The sequence number of a heartbeat round, with which a leader confirms its leadership. Rounds are
/// comparable only within one term.
///
/// Every `AppendEntries` carries the current round, and the reply echoes it. Without the round, a leader
/// could confirm a read with an acknowledgement that is older than the read.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Round(pub u64);

impl Round {
    /// Returns the next round.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// A message between nodes.
#[derive(Clone, PartialEq, Eq, Hash)]
#[repr(u64)] // a one-byte tag would cause unaligned copies of the payload, which stall the CPU
pub enum Message {
    /// A candidate's request for a vote.
    RequestVote(Candidate),
    /// The response to `RequestVote`.
    Vote {
        /// The voter's term. A granted vote is valid only in this term.
        term: Term,
        /// Whether the vote was granted.
        granted: bool,
    },
    /// A leader's log entries or heartbeat.
    AppendEntries(AppendEntries),
    /// The response to `AppendEntries` or `InstallSnapshot`.
    AppendReply {
        /// The follower's term.
        term: Term,
        /// The round of the request.
        round: Round,
        /// The result of the request.
        outcome: AppendOutcome,
    },
    /// A pre-vote request for a term that the sender has not entered yet.
    RequestPreVote(Candidate),
    /// The response to `RequestPreVote`.
    PreVote {
        /// The responder's term.
        term: Term,
        /// The term in the request.
        next_term: Term,
        /// Whether the responder would grant its vote.
        granted: bool,
    },
    /// A `RequestVote` that bypasses leader stickiness, because the leader or an operator requested the
    /// election.
    RequestVoteInTransfer(Candidate),
    /// A leader's request that the recipient start an election immediately.
    TimeoutNow {
        /// The leader's term.
        term: Term,
    },
    /// A leader's snapshot, sent instead of entries that have been compacted. The response is `AppendReply`.
    InstallSnapshot {
        /// The leader's term.
        term: Term,
        /// The leader's round, which the response echoes.
        round: Round,
        /// The snapshot.
        snapshot: Arc<Snapshot>,
    },
    /// A follower's request for a read index.
    ReadIndex {
        /// The sender's term.
        term: Term,
        /// The request ID, which the response echoes.
        ticket: Nonce,
    },
    /// The response to `ReadIndex`.
    ReadIndexReply {
        /// The responder's term.
        term: Term,
        /// The request ID.
        ticket: Nonce,
        /// The index to apply before serving the read, or `None` if the responder is not the leader.
        index: Option<Index>,
    },
}

/// The arguments of a vote or pre-vote request.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Candidate {
    /// The term that the vote is for.
    pub term: Term,
    /// The index of the candidate's last entry (`lastLogIndex`).
    pub last_index: Index,
    /// The term of the candidate's last entry (`lastLogTerm`).
    pub last_term: Term,
}

/// The arguments of the `AppendEntries` RPC. A request without entries is a heartbeat.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct AppendEntries {
    /// The leader's term.
    pub term: Term,
    /// The index before the first entry sent (`prevLogIndex`).
    pub previous_index: Index,
    /// The term of the entry at `previous_index` (`prevLogTerm`).
    pub previous_term: Term,
    /// The entries that follow `previous_index` in the leader's log.
    pub entries: Entries,
    /// The leader's commit index (`leaderCommit`).
    pub commit: Index,
    /// The leader's round, which the response echoes.
    pub round: Round,
}

impl Message {
    /// Summarizes the message for display.
    pub(super) fn summary(&self) -> Summary {
        let summary = Summary::from_debug(self);
        match self {
            Self::RequestVote(candidate)
            | Self::RequestPreVote(candidate)
            | Self::RequestVoteInTransfer(candidate) => {
                summary.term(candidate.term.0).with("last entry", candidate.last_index.0)
            }
            Self::Vote { term, granted } => summary.term(term.0).with("granted", *granted),
            Self::PreVote { next_term, granted, .. } => summary.term(next_term.0).with("granted", *granted),
            Self::AppendEntries(append) => {
                let index = |offset| append.previous_index.plus(offset + 1).0;
                let entries = append.entries.iter().enumerate();
                summary
                    .term(append.term.0)
                    .with(Property::Committed, append.commit.0)
                    .entries(entries.map(|(offset, entry)| (index(offset), entry.to_datum())))
            }
            Self::AppendReply { term, outcome: AppendOutcome::Matched { index }, .. } => {
                summary.term(term.0).with("matched", index.0)
            }
            Self::InstallSnapshot { term, snapshot, .. } => {
                summary.term(term.0).with("snapshot up to", snapshot.last_index.0)
            }
            Self::AppendReply { term, .. }
            | Self::TimeoutNow { term }
            | Self::ReadIndex { term, .. }
            | Self::ReadIndexReply { term, .. } => summary.term(term.0),
        }
    }

    /// Returns the sender's term. Returns term 0 for a pre-vote request, which carries only a proposed term
    /// that the receiver must not adopt.
    pub fn term(&self) -> Term {
        match self {
            Self::RequestVote(candidate) | Self::RequestVoteInTransfer(candidate) => candidate.term,
            Self::RequestPreVote(_) => Term(0),
            Self::Vote { term, .. }
            | Self::AppendReply { term, .. }
            | Self::PreVote { term, .. }
            | Self::TimeoutNow { term }
            | Self::InstallSnapshot { term, .. }
            | Self::ReadIndex { term, .. }
            | Self::ReadIndexReply { term, .. } => *term,
            Self::AppendEntries(append) => append.term,
        }
    }

    /// Returns whether this message identifies its sender as the leader of its term.
    pub(super) fn is_from_leader(&self) -> bool {
        matches!(self, Self::AppendEntries(_) | Self::InstallSnapshot { .. })
    }
}

impl Candidate {
    fn fmt_request(&self, name: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { term, last_index, last_term } = self;
        write!(f, "{name}(term {term}, last entry {last_index} of term {last_term})")
    }
}

fn vote_label(is_granted: bool) -> &'static str {
    if is_granted { "granted" } else { "denied" }
}

/// Formats as one readable line, for traces.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::RequestVote(candidate) => candidate.fmt_request("RequestVote", f),
            Self::RequestPreVote(candidate) => candidate.fmt_request("RequestPreVote", f),
            Self::RequestVoteInTransfer(candidate) => candidate.fmt_request("RequestVoteInTransfer", f),
            Self::Vote { term, granted: is_granted } => {
                write!(f, "Vote(term {term}, {})", vote_label(*is_granted))
            }
            Self::PreVote { term, next_term, granted: is_granted } => {
                write!(f, "PreVote(term {term}, for term {next_term} {})", vote_label(*is_granted))
            }
            Self::TimeoutNow { term } => write!(f, "TimeoutNow(term {term})"),
            Self::InstallSnapshot { term, round, snapshot } => {
                write!(f, "InstallSnapshot(term {term}, {snapshot:?}, round {})", round.0)
            }
            Self::ReadIndex { term, ticket } => write!(f, "ReadIndex(term {term}, ticket {ticket:?})"),
            Self::ReadIndexReply { term, ticket, index: Some(index) } => {
                write!(f, "ReadIndexReply(term {term}, ticket {ticket:?}, entry {index})")
            }
            Self::ReadIndexReply { term, ticket, index: None } => {
                write!(f, "ReadIndexReply(term {term}, ticket {ticket:?}, not the leader)")
            }
            Self::AppendEntries(append) => {
                let AppendEntries { term, previous_index, previous_term, entries, commit, round } = append;
                let name = if entries.is_empty() { "Heartbeat" } else { "AppendEntries" };
                write!(f, "{name}(term {term}, after {previous_index} of term {previous_term}")?;
                if !entries.is_empty() {
                    write!(f, ": {entries:?}")?;
                }
                write!(f, ", commit {commit}, round {})", round.0)
            }
            Self::AppendReply { term, round, outcome } => {
                write!(f, "AppendReply(term {term}, ")?;
                match outcome {
                    AppendOutcome::Matched { index } => write!(f, "matched {index}")?,
                    AppendOutcome::Conflict { previous_index, term: Term(0), first } => {
                        write!(f, "no entry {previous_index}, missing entries from {first}")?;
                    }
                    AppendOutcome::Conflict { previous_index, term, first } => {
                        write!(
                            f,
                            "conflict at entry {previous_index}: term {term}, which starts at {first}"
                        )?;
                    }
                    AppendOutcome::StaleTerm => f.write_str("stale term")?,
                }
                write!(f, ", round {})", round.0)
            }
        }
    }
}

/// The result of an `AppendEntries` or `InstallSnapshot` request.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AppendOutcome {
    /// The follower's log durably matches the leader's up to and including `index`.
    Matched {
        /// The last index known to match.
        index: Index,
    },
    /// The consistency check failed: the follower's entry at `previous_index` is missing or has a different
    /// term.
    Conflict {
        /// The `previous_index` of the request.
        previous_index: Index,
        /// The term of the follower's entry at that index, or zero if its log is too short.
        term: Term,
        /// The follower's first index with that term, or the index after its last entry if its log is too
        /// short.
        first: Index,
    },
    /// The request's term is older than the follower's.
    StaleTerm,
}
