//! The replicated log (Raft, section 5.3). Entries are indexed from 1, and each has the term of the leader
//! that created it.
//!
//! Access by index takes constant time. The log tracks its durable prefix by storing the journal position of
//! each entry. The commit index is handled in `commit.rs`.
//!
//! After compaction (section 7; dissertation, chapter 5), a snapshot replaces all entries up to the log's
//! *base* index (`snapshot.rs`). The term of the base entry is kept for the consistency check on the next
//! entry. Callers identify entries by [`Index`] and never see their offsets in the compacted vector.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use anachron_node::{Datum, Position, Request};

use crate::common::Submission;

use super::membership::Configuration;

/// A term, which has at most one leader (Raft, section 5.1). Term 0 precedes the first election.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Term(pub u64);

/// A log index. The first entry has index 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Index(pub u64);

impl Term {
    /// Returns the next term.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl Index {
    /// The index before the first entry.
    pub const ZERO: Self = Self(0);

    /// Returns the next index.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Returns the previous index, saturating at zero.
    #[must_use]
    pub fn previous(self) -> Self {
        Self(self.0.saturating_sub(1))
    }

    /// Returns the index `count` entries later.
    #[must_use]
    pub fn plus(self, count: usize) -> Self {
        Self(self.0 + count as u64)
    }
}

/// Formats as a bare number, to keep traces short.
impl fmt::Debug for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Formats as a bare number, to keep traces short.
impl fmt::Debug for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The payload of a log entry.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Command {
    /// A no-op. A leader appends one at the start of its term to learn which entries are committed (section
    /// 8).
    NoOp,
    /// A client's request.
    Client(Request),
    /// A cluster configuration, which takes effect from this entry (section 6).
    Configuration(Arc<Configuration>),
    /// A payload for a higher layer, ignored by Raft's state machine.
    Submitted(Arc<Submission>),
}

/// One entry of the log.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The term of the leader that created the entry.
    pub term: Term,
    /// The payload.
    pub command: Command,
}

impl Entry {
    /// Converts the entry for display.
    pub(super) fn to_datum(&self) -> Datum {
        let term = self.term.0;
        match &self.command {
            Command::NoOp => Datum::custom(term, "no-op"),
            Command::Configuration(configuration) => Datum::custom(term, format!("members {configuration}")),
            Command::Submitted(submission) => Datum::request(term, &submission.request),
            Command::Client(request) => Datum::request(term, request),
        }
    }
}

/// Formats compactly for traces: the term and then the command, as in `2:NoOp`.
impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.command {
            Command::NoOp => write!(f, "{}:NoOp", self.term),
            Command::Configuration(configuration) => write!(f, "{}:{configuration:?}", self.term),
            Command::Submitted(submission) => write!(f, "{}:{submission:?}", self.term),
            Command::Client(request) => write!(f, "{}:{request:?}", self.term),
        }
    }
}

/// Consecutive entries that can be shared between messages. An empty batch does not allocate, which keeps
/// heartbeats cheap.
#[derive(Clone, PartialEq, Eq, Hash, Default)]
pub struct Entries(Option<Arc<[Entry]>>);

impl Entries {
    /// Creates a shared copy of `entries`.
    pub fn new(entries: &[Entry]) -> Self {
        Self((!entries.is_empty()).then(|| entries.into()))
    }
}

impl Deref for Entries {
    type Target = [Entry];

    fn deref(&self) -> &[Entry] {
        self.0.as_deref().unwrap_or(&[])
    }
}

impl fmt::Debug for Entries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

/// A node's log entries after the base index.
///
/// Invariants: `entries` and `positions` have the same length, and `durable` is at most the last index.
#[derive(Clone, Debug, Default)]
pub struct Log {
    /// The last index included in the snapshot, or zero if there is none.
    base: Index,
    base_term: Term,
    /// The journal position at which everything up to `base` is durable.
    base_position: Position,
    entries: Vec<Entry>,
    /// The journal position after each entry's record.
    positions: Vec<Position>,
    durable: Index,
}

impl Log {
    /// Returns an empty log with room for this many entries.
    pub(super) fn with_capacity(entries: usize) -> Self {
        Self {
            entries: Vec::with_capacity(entries),
            positions: Vec::with_capacity(entries),
            ..Self::default()
        }
    }

    /// Returns the last index that has been compacted into a snapshot, or zero if there is none.
    #[inline]
    pub fn base(&self) -> Index {
        self.base
    }

    /// Returns the index of the last entry, or the base if the log is empty.
    #[inline]
    pub fn last_index(&self) -> Index {
        self.base.plus(self.entries.len())
    }

    /// Returns the term at the last index, or zero if there has never been an entry.
    #[inline]
    pub fn last_term(&self) -> Term {
        self.entries.last().map_or(self.base_term, |entry| entry.term)
    }

    /// Returns the number of stored entries up to and including `index`.
    fn count_up_to(&self, index: Index) -> usize {
        usize::try_from(index.0.saturating_sub(self.base.0)).unwrap_or(usize::MAX).min(self.entries.len())
    }

    /// Returns the offset of `index` in `entries`, or `None` if it is at or before the base.
    fn offset(&self, index: Index) -> Option<usize> {
        usize::try_from(index.0.checked_sub(self.base.0)?.checked_sub(1)?).ok()
    }

    /// Returns the entry at `index`, or `None` if it has been compacted or not yet appended.
    pub fn get(&self, index: Index) -> Option<&Entry> {
        self.entries.get(self.offset(index)?)
    }

    /// Returns the term at `index`, or `None` if it is before the base or after the last entry. Index 0 has
    /// term 0, so that the consistency check needs no special case.
    #[inline]
    pub fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base { Some(self.base_term) } else { self.get(index).map(|entry| entry.term) }
    }

    /// Returns all entries after the base, in order.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// Appends an entry whose journal record ends at `position`.
    pub(super) fn append(&mut self, entry: Entry, position: Position) -> Index {
        self.entries.push(entry);
        self.positions.push(position);
        self.last_index()
    }

    /// Removes every entry after `keep`.
    pub(super) fn truncate(&mut self, keep: Index) {
        assert!(keep >= self.base, "cannot truncate compacted entries");
        let remaining = self.count_up_to(keep);
        self.entries.truncate(remaining);
        self.positions.truncate(remaining);
        self.durable = self.durable.min(keep);
    }

    /// Discards the entries up to and including `index`, which a snapshot now covers.
    pub(super) fn compact(&mut self, index: Index) {
        let term = self.term_at(index).expect("the snapshot index is in the log");
        let position = self.position_of(index);
        let discarded = self.count_up_to(index);
        self.entries.drain(..discarded);
        self.positions.drain(..discarded);
        (self.base, self.base_term, self.base_position) = (index, term, position);
    }

    /// Replaces the entire log with a snapshot whose journal record ends at `position`.
    pub(super) fn reset(&mut self, index: Index, term: Term, position: Position) {
        self.entries.clear();
        self.positions.clear();
        (self.base, self.base_term, self.base_position) = (index, term, position);
        self.durable = Index::ZERO;
    }

    /// Returns the entries after `index`.
    pub(super) fn tail(&self, index: Index) -> &[Entry] {
        &self.entries[self.count_up_to(index)..]
    }

    /// Returns a shared copy of at most `limit` entries, starting at `first`.
    pub(super) fn batch(&self, first: Index, limit: usize) -> Entries {
        let tail = self.tail(first.previous());
        Entries::new(&tail[..tail.len().min(limit)])
    }

    /// Returns the index of the first stored entry that has the same term as the entry at `index`, or `index`
    /// itself if that entry is not stored.
    pub(super) fn first_of_term_at(&self, index: Index) -> Index {
        let Some(term) = self.term_at(index) else { return index };
        let mut first = index;
        while first.previous() > self.base && self.term_at(first.previous()) == Some(term) {
            first = first.previous();
        }
        first
    }

    /// Returns the last index up to `limit` whose term is at most `term`, or the base if there is none.
    pub(super) fn last_with_term_at_most(&self, term: Term, limit: Index) -> Index {
        let head = &self.entries[..self.count_up_to(limit)];
        self.base.plus(head.partition_point(|entry| entry.term <= term))
    }

    /// Returns the journal position that must be synced for everything up to `index` to be durable, or zero
    /// if `index` is past the end of the log.
    pub(super) fn position_of(&self, index: Index) -> Position {
        if index == Index::ZERO {
            return Position::default();
        }
        match self.offset(index) {
            None => self.base_position,
            Some(offset) => self.positions.get(offset).copied().unwrap_or_default(),
        }
    }

    /// Returns the highest index known to be durable.
    #[inline]
    pub fn durable(&self) -> Index {
        self.durable
    }

    /// Advances the durable index after the journal has been synced up to `synced`.
    pub(super) fn on_synced(&mut self, synced: Position) {
        if self.base_position <= synced {
            self.durable = self.durable.max(self.base);
        }
        while self.durable < self.last_index() && self.position_of(self.durable.next()) <= synced {
            self.durable = self.durable.next();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log(terms: &[u64]) -> Log {
        let mut log = Log::default();
        for (offset, &term) in terms.iter().enumerate() {
            log.append(Entry { term: Term(term), command: Command::NoOp }, Position(offset as u64 + 1));
        }
        log
    }

    #[test]
    fn index_zero_has_term_zero() {
        let log = log(&[2, 3]);
        assert_eq!(log.term_at(Index(0)), Some(Term(0)));
        assert_eq!(log.term_at(Index(2)), Some(Term(3)));
        assert_eq!(log.term_at(Index(3)), None);
        assert_eq!((log.last_index(), log.last_term()), (Index(2), Term(3)));
    }

    #[test]
    fn entry_is_durable_once_its_record_is_synced() {
        let mut log = log(&[1, 1, 1]);
        log.on_synced(Position(2));
        assert_eq!(log.durable(), Index(2));
        // The entry that replaces a truncated one is not durable yet.
        log.truncate(Index(1));
        log.append(Entry { term: Term(2), command: Command::NoOp }, Position(5));
        log.on_synced(Position(4));
        assert_eq!(log.durable(), Index(1));
        log.on_synced(Position(5));
        assert_eq!(log.durable(), Index(2));
    }

    #[test]
    fn batch_stops_at_limit_or_end_of_log() {
        let log = log(&[1, 2, 3]);
        let terms = |entries: Entries| entries.iter().map(|entry| entry.term.0).collect::<Vec<_>>();
        assert_eq!(terms(log.batch(Index(2), 1)), [2]);
        assert_eq!(terms(log.batch(Index(2), 9)), [2, 3]);
        assert_eq!(log.batch(Index(4), 9), Entries::default());
    }

    #[test]
    fn finds_first_and_last_index_of_term() {
        let log = log(&[1, 1, 4, 4, 4, 6]);
        assert_eq!(log.first_of_term_at(Index(5)), Index(3));
        assert_eq!(log.first_of_term_at(Index(2)), Index(1));
        assert_eq!(log.last_with_term_at_most(Term(4), Index(6)), Index(5));
        assert_eq!(log.last_with_term_at_most(Term(4), Index(4)), Index(4));
        assert_eq!(log.last_with_term_at_most(Term(0), Index(6)), Index(0));
    }

    #[test]
    fn compaction_preserves_indices_and_base_term() {
        let mut log = log(&[1, 1, 2, 3]);
        log.on_synced(Position(1));
        log.compact(Index(3));
        assert_eq!((log.base(), log.last_index(), log.last_term()), (Index(3), Index(4), Term(3)));
        assert_eq!(
            [2, 3, 4, 5].map(|index| log.term_at(Index(index)).map(|term| term.0)),
            [None, Some(2), Some(3), None]
        );
        assert_eq!((log.get(Index(3)), log.tail(Index(3)).len(), log.tail(Index(1)).len()), (None, 1, 1));
        assert_eq!(log.position_of(Index(2)), Position(3), "a compacted entry has the position of the base");
        assert_eq!(log.durable(), Index(1));
        log.on_synced(Position(2));
        assert_eq!(log.durable(), Index(1), "the base is not durable yet");
        log.on_synced(Position(4));
        assert_eq!(log.durable(), Index(4));
        assert_eq!(
            (log.first_of_term_at(Index(4)), log.last_with_term_at_most(Term(2), Index(4))),
            (Index(4), Index(3))
        );
    }

    #[test]
    fn reset_log_is_durable_once_snapshot_is_synced() {
        let mut log = log(&[1, 1]);
        log.on_synced(Position(2));
        log.reset(Index(7), Term(3), Position(3));
        assert_eq!((log.last_index(), log.last_term(), log.durable()), (Index(7), Term(3), Index(0)));
        log.append(Entry { term: Term(3), command: Command::NoOp }, Position(4));
        assert_eq!(log.position_of(Index(7)), Position(3));
        log.on_synced(Position(3));
        assert_eq!(log.durable(), Index(7));
        log.on_synced(Position(4));
        assert_eq!(log.durable(), Index(8));
    }
}
