//! The invariant monitor's copy of a node's log, updated incrementally by comparing the ends of the two logs.

use anachron_node::{AuditedLog, LogOutline, Voters};

/// The metadata of a log entry.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct LoggedEntry {
    pub(super) term: u64,
    /// A digest of the entry's command.
    pub(super) digest: u64,
    /// The term of the preceding entry.
    pub(super) previous_term: u64,
    /// The new voters, if this is a configuration entry.
    pub(super) voters: Option<Voters>,
}

/// The terms and configurations of a node's log.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct ShadowLog {
    /// The last index that the node's snapshot covers, or 0 if there is no snapshot.
    pub(super) base: u64,
    /// The terms at `base` and at each later index. Empty until the node's log is first observed.
    terms: Vec<u64>,
    /// The last durable index.
    pub(super) durable: u64,
    /// The configurations and their indices, starting with the one in effect at `base`.
    configurations: Vec<(u64, Voters)>,
    /// Set after a crash, which may have changed entries anywhere in the log.
    pub(super) needs_full_scan: bool,
}

impl ShadowLog {
    /// Returns the last index.
    pub(super) fn last_index(&self) -> u64 {
        self.base + (self.terms.len() as u64).saturating_sub(1)
    }

    /// Returns the last index and its term.
    pub(super) fn last_index_and_term(&self) -> (u64, u64) {
        (self.last_index(), self.terms.last().copied().unwrap_or_default())
    }

    /// Returns the term at `index`, if it is known.
    pub(super) fn term(&self, index: u64) -> Option<u64> {
        let offset = usize::try_from(index.checked_sub(self.base)?).ok()?;
        self.terms.get(offset).copied()
    }

    /// Returns whether the log contains the entry with this index and term, or a snapshot that covers it.
    pub(super) fn contains(&self, index: u64, term: u64) -> bool {
        index < self.base || self.term(index) == Some(term)
    }

    /// Returns whether the entry is present and durable. Entries covered by a snapshot count: they are
    /// committed, and there is no way to determine which were on disk before the snapshot.
    pub(super) fn is_durable(&self, index: u64, term: u64) -> bool {
        self.contains(index, term) && (index <= self.base || self.durable >= index)
    }

    /// Returns the voters of the latest configuration, or an empty slice if the log was never observed.
    pub(super) fn voters(&self) -> &[Vec<anachron_vocabulary::NodeId>] {
        self.configurations.last().map_or(&[], |(_, voters)| voters)
    }

    /// Returns the configurations under which the entry at `index` may have been committed. The latest
    /// configuration is always included. If it comes after `index` in the log, it may have been appended in
    /// the step that committed the entry, so the previous configuration is included too.
    pub(super) fn commit_configurations(&self, index: u64) -> impl Iterator<Item = &Voters> {
        let newest_first = self.configurations.iter().rev();
        let predecessor_count = newest_first.clone().take_while(|(start, _)| *start > index).take(1).count();
        newest_first.take(1 + predecessor_count).map(|(_, voters)| voters)
    }

    /// Returns the index of the latest configuration before `index`, or 0 if there is none.
    pub(super) fn previous_configuration_index(&self, index: u64) -> u64 {
        let earlier = self.configurations.iter().rev().find(|(start, _)| *start < index);
        earlier.map_or(0, |(start, _)| *start)
    }

    /// Returns whether the node's log has the same base and last entry as this copy, and no crash has
    /// intervened.
    pub(super) fn matches_outline(&self, outline: &LogOutline) -> bool {
        !self.needs_full_scan
            && self.base == outline.base
            && self.last_index() == outline.last
            && self.terms.last() == Some(&outline.last_term)
    }

    /// Returns the last index up to which `log` matches this copy, or `None` if there is no such index, as
    /// after the node installs a snapshot.
    pub(super) fn last_common_index(&self, log: &dyn AuditedLog, outline: &LogOutline) -> Option<u64> {
        let (first, last) = (self.base.max(outline.base), self.last_index().min(outline.last));
        let is_same = |index: u64| self.term(index) == Some(log.term(index));
        if self.terms.is_empty() || first > last {
            return None;
        }
        if self.needs_full_scan {
            return (first..=last).take_while(|&index| is_same(index)).last();
        }
        (first..=last).rev().find(|&index| is_same(index))
    }

    /// Discards every entry after `last_kept`.
    pub(super) fn truncate(&mut self, last_kept: u64) {
        self.terms.truncate(usize::try_from(last_kept + 1 - self.base).unwrap_or(usize::MAX));
        self.configurations.retain(|(index, _)| *index <= last_kept || *index <= self.base);
        self.durable = self.durable.min(last_kept);
    }

    /// Resets the copy to the snapshot at the base of `log`.
    pub(super) fn reset(&mut self, log: &dyn AuditedLog) {
        let base = log.base();
        let voters = log.voters(base).unwrap_or_default();
        *self = Self {
            base,
            terms: vec![log.term(base)],
            // Until the snapshot is durable, a crash restores the old log.
            durable: self.durable,
            configurations: vec![(base, voters)],
            needs_full_scan: false,
        };
    }

    /// Discards the entries covered by a snapshot that the node took at `base`.
    pub(super) fn compact(&mut self, base: u64) {
        if base > self.base {
            self.terms.drain(..usize::try_from(base - self.base).unwrap_or(usize::MAX).min(self.terms.len()));
            self.base = base;
            let first_after_base = self.configurations.partition_point(|(index, _)| *index <= base);
            self.configurations.drain(..first_after_base.saturating_sub(1));
        }
    }

    /// Appends an entry.
    pub(super) fn push(&mut self, entry: &LoggedEntry) {
        self.terms.push(entry.term);
        if let Some(voters) = &entry.voters {
            self.configurations.push((self.last_index(), voters.clone()));
        }
    }
}
