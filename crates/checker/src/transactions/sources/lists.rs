//! Matches the elements of lists to appends.
//!
//! A list has one version order, so every valid read is a prefix of the longest read, and only that read
//! needs matching. If dirty reads are allowed, this applies only to the elements that certainly committed.

use anachron_vocabulary::Value;

use super::{DirtyReads, Source, Sources};
use crate::table::{Interner, to_u32};
use crate::transactions::index::{Index, NONE, Status, elements};
use crate::transactions::reads::{BadRead, ExternalRead, ReadAnomaly};

/// The version order of a list, as inferred from its reads.
#[derive(Clone, Default)]
pub(super) struct List<'h> {
    /// The elements of the list's initial value.
    initial: &'h [Value],
    longest: Option<ExternalRead<'h>>,
    /// Whether every transaction that appends to the list is known to have committed.
    pub(super) all_committed: bool,
    /// The appended elements. If dirty reads are allowed, only those that certainly committed: G0 is a
    /// cycle of committed transactions, and a dirty read does not show that its writer committed.
    pub(super) elements: Vec<(&'h Value, Source)>,
}

impl<'h> Sources<'h> {
    /// Finds the longest read of each list, and the sources of its elements.
    pub(super) fn match_lists(
        &mut self,
        index: &Index<'h>,
        reads: &[ExternalRead<'h>],
    ) -> Result<(), BadRead<'h>> {
        if !index.keys.iter().any(|key| key.is_list) {
            return Ok(());
        }
        let reads = || reads.iter().filter(|read| index.keys[read.key as usize].is_list);
        let mut lists = vec![List { all_committed: true, ..List::default() }; index.keys.len()];
        for update in &index.updates {
            let status = index.transactions[update.transaction as usize].status;
            lists[update.key as usize].all_committed &= status == Status::Committed;
        }
        for read in reads() {
            let list = &mut lists[read.key as usize];
            let length =
                read.external_len().ok_or(read.with_anomaly(ReadAnomaly::Garbage, read.value, None))?;
            if list.longest.is_none_or(|longest| longest.external_len() < Some(length)) {
                list.longest = Some(*read);
            }
        }
        for (list, key) in lists.iter_mut().zip(&index.keys) {
            let Some(longest) = list.longest else { continue };
            let is_unwritten = |value: &&'h Value| index.writes_of(longest.key, value).next().is_none();
            list.initial = match key.initial {
                Some(initial) => elements(initial).unwrap_or_default(),
                None => &external_elements(&longest)
                    [..external_elements(&longest).iter().take_while(is_unwritten).count()],
            };
        }
        let mut appended: Vec<Vec<&'h Value>> = vec![Vec::new(); lists.len()];
        let mut witnesses: Vec<Option<ExternalRead<'h>>> = vec![None; lists.len()];
        // Equal reads of a key usually share their memory, so most need no comparison.
        let mut last_prefixes: Vec<&[Value]> = vec![&[]; lists.len()];
        for read in reads() {
            let key = read.key as usize;
            let List { initial, longest: Some(longest), .. } = lists[key] else { continue };
            let is_longest = (read.transaction, read.step) == (longest.transaction, longest.step);
            let is_prefix = std::ptr::eq(last_prefixes[key], external_elements(read))
                || starts_with(external_elements(&longest), external_elements(read));
            if is_prefix {
                last_prefixes[key] = external_elements(read);
            }
            if !starts_with(external_elements(read), initial) {
                return Err(read.with_anomaly(ReadAnomaly::Garbage, read.value, None));
            }
            if self.dirty_reads == DirtyReads::Forbidden && !is_prefix {
                return Err(read.with_anomaly(
                    ReadAnomaly::Incompatible,
                    read.value,
                    Some(longest.transaction),
                ));
            }
            let may_duplicate_own = self.dirty_reads == DirtyReads::Allowed && read.own_appends > 0;
            if is_prefix && !is_longest && !may_duplicate_own {
                continue;
            }
            let values = self.validate_elements(index, read, initial.len())?;
            if values.iter().zip(&appended[key]).any(|(left, right)| left != right) {
                let other = witnesses[key].map(|witness| witness.transaction);
                return Err(read.with_anomaly(ReadAnomaly::Incompatible, read.value, other));
            }
            if values.len() > appended[key].len() {
                (appended[key], witnesses[key]) = (values, Some(*read));
            }
        }
        for ((list, values), witness) in lists.iter_mut().zip(appended).zip(witnesses) {
            list.longest = witness;
            if let Some(witness) = witness {
                list.elements = self.element_sources(index, witness.key, &values);
            }
        }
        self.lists = lists;
        Ok(())
    }

    /// Returns the length of the prefix that a read observed, or `None` if the read constrains nothing.
    pub(super) fn list_prefix(&self, read: &ExternalRead<'h>) -> Option<u32> {
        let list = &self.lists[read.key as usize];
        let length = match self.dirty_reads {
            DirtyReads::Forbidden => read.external_len().unwrap_or(0) as usize - list.initial.len(),
            DirtyReads::Allowed => {
                list.longest
                    .filter(|longest| (longest.transaction, longest.step) == (read.transaction, read.step))?;
                list.elements.len()
            }
        };
        Some(to_u32(length))
    }

    /// Checks that enough appends exist for the elements of a read, and returns the elements that constrain
    /// the version order.
    fn validate_elements(
        &self,
        index: &Index<'h>,
        read: &ExternalRead<'h>,
        initial_len: usize,
    ) -> Result<Vec<&'h Value>, BadRead<'h>> {
        let allows_dirty_reads = self.dirty_reads == DirtyReads::Allowed;
        let values = if allows_dirty_reads {
            elements(read.value).unwrap_or_default()
        } else {
            external_elements(read)
        };
        let mut distinct = Interner::default();
        // For each distinct value: its unmatched appends, those of them that did not abort, and whether all
        // of its appends committed.
        let mut counts: Vec<(usize, usize, bool)> = Vec::new();
        let mut ordered = Vec::with_capacity(values.len() - initial_len);
        for (position, value) in values.iter().enumerate().skip(initial_len) {
            let writers = || index.writes_of(read.key, value).map(|write| index.writer(write));
            let number = distinct.intern(value) as usize;
            if number == counts.len() {
                counts.push(writers().fold((0, 0, true), |(all, not_aborted, committed), writer| {
                    let is_not_aborted = usize::from(writer.status != Status::Aborted);
                    (all + 1, not_aborted + is_not_aborted, committed && writer.status == Status::Committed)
                }));
            }
            let (all, not_aborted, is_committed) = &mut counts[number];
            if *all == 0 {
                let writer = writers().next().map(|writer| writer.number);
                let anomaly = if writer.is_some() { ReadAnomaly::Duplicate } else { ReadAnomaly::Garbage };
                return Err(read.with_anomaly(anomaly, value, writer));
            }
            if *not_aborted == 0 && !allows_dirty_reads {
                let writer = writers().find(|writer| writer.status == Status::Aborted);
                return Err(read.with_anomaly(
                    ReadAnomaly::Aborted,
                    value,
                    writer.map(|writer| writer.number),
                ));
            }
            (*all, *not_aborted) = (*all - 1, not_aborted.saturating_sub(1));
            if position < external_elements(read).len() && (*is_committed || !allows_dirty_reads) {
                ordered.push(value);
            }
        }
        Ok(ordered)
    }

    /// Finds the append of each element. If a value was appended more than once, the search first tries
    /// matching its occurrences to the appends in order.
    fn element_sources(
        &mut self,
        index: &Index<'h>,
        key: u32,
        values: &[&'h Value],
    ) -> Vec<(&'h Value, Source)> {
        let mut repeated = Interner::default();
        // For each repeated value: its candidates, and the positions at which it occurs.
        let mut occurrences: Vec<(u32, Vec<usize>)> = Vec::new();
        let mut sources = Vec::with_capacity(values.len());
        for (position, &value) in values.iter().enumerate() {
            let writes =
                index.writes_of(key, value).filter(|&write| index.writer(write).status != Status::Aborted);
            let mut rest = writes.clone();
            sources.push((value, Source::Write(rest.next().unwrap_or(NONE))));
            if rest.next().is_some() {
                let number = repeated.intern(value) as usize;
                if number == occurrences.len() {
                    occurrences.push((self.add_candidates(index, writes), Vec::new()));
                }
                occurrences[number].1.push(position);
            }
        }
        let mut choices = Vec::new();
        for (candidates, positions) in occurrences {
            let writes = &self.candidates[candidates as usize];
            let is_committed = |guess: &usize| index.writer(writes[*guess]).status == Status::Committed;
            let mut guesses: Vec<usize> = (0..writes.len()).filter(is_committed).collect();
            let missing = positions.len().saturating_sub(guesses.len());
            guesses.extend((0..writes.len()).filter(|guess| !is_committed(guess)).take(missing));
            guesses.sort_unstable();
            choices.extend(
                positions.into_iter().zip(guesses).map(|(position, guess)| (position, candidates, guess)),
            );
        }
        choices.sort_unstable();
        for (position, candidates, guess) in choices {
            sources[position].1 = self.add_choice(NONE, candidates, guess);
        }
        sources
    }
}

fn external_elements<'h>(read: &ExternalRead<'h>) -> &'h [Value] {
    read.external_elements().unwrap_or_default()
}

/// Equivalent to `list.starts_with(prefix)`, but several times faster for integers.
fn starts_with(list: &[Value], prefix: &[Value]) -> bool {
    let is_equal = |(left, right): (&Value, &Value)| match (left, right) {
        (Value::Integer(left), Value::Integer(right)) => left == right,
        (left, right) => left == right,
    };
    prefix.len() <= list.len() && prefix.iter().zip(list).all(is_equal)
}
