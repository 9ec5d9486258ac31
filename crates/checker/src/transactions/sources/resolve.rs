//! Builds the [`Observed`] history for one attribution of reads to writes.

use super::{DirtyReads, ReadResult, Source, Sources};
use crate::table::to_u32;
use crate::transactions::dependency::writes;
use crate::transactions::index::{Index, NONE, Status};
use crate::transactions::observed::{INITIAL, Observed, Read, Version, sorted_unique};
use crate::transactions::reads::{BadRead, ReadAnomaly};

/// The updates of one list, in the order that its longest read reveals.
#[derive(Clone, Default)]
struct RevealedOrder {
    updates: Vec<u32>,
    /// For each element: its write (`NONE` if the element was dropped), and the latest update up to and
    /// including it (`INITIAL` if there is none).
    elements: Vec<(u32, u32)>,
}

impl<'h> Sources<'h> {
    /// Builds the history in which every choice is resolved to the candidate with the given rank. Returns an
    /// error if that makes a read invalid.
    ///
    /// Without `ranks`, drops every ambiguous register read and every list update with an ambiguous element.
    /// The result then violates only levels that all attributions violate.
    pub(in crate::transactions) fn resolve(
        &self,
        index: &Index<'h>,
        ranks: Option<&[u32]>,
    ) -> Result<Observed<'h>, BadRead<'h>> {
        let write_of = |source| match source {
            Source::Write(write) => Some(write),
            Source::Choice(choice) => ranks.map(|ranks| self.candidate(choice, ranks[choice as usize])),
        };
        let is_dropped =
            if ranks.is_none() { self.ambiguous_updates(index) } else { vec![false; index.updates.len()] };
        let mut took_effect: Vec<bool> =
            index.transactions.iter().map(|transaction| transaction.status == Status::Committed).collect();
        let mut matched = vec![0; index.updates.len()];
        let mut lists = Vec::with_capacity(self.lists.len());
        for (list, key) in self.lists.iter().zip(0..) {
            let writes = list.elements.iter().map(|&(_, source)| {
                write_of(source).filter(|&write| !is_dropped[index.writes[write as usize].update as usize])
            });
            let revealed = self.split_into_updates(index, key, writes, &mut matched)?;
            for &update in &revealed.updates {
                took_effect[index.updates[update as usize].transaction as usize] = true;
            }
            lists.push(revealed);
        }

        // Reads refer to updates until the versions are numbered below.
        let mut reads = Vec::with_capacity(self.reads.len());
        for (read, result) in &self.reads {
            let (write, update) = match *result {
                ReadResult::List(0) => (NONE, INITIAL),
                ReadResult::List(length) => lists[read.key as usize].elements[length as usize - 1],
                ReadResult::Register(source) => match write_of(source) {
                    None => continue,
                    Some(INITIAL) => (NONE, INITIAL),
                    Some(write) => (write, index.writes[write as usize].update),
                },
            };
            // Without the dropped elements, the list ends with the reader's own append, so the read is no
            // longer external.
            if write == NONE
                && index
                    .updates
                    .get(update as usize)
                    .is_some_and(|update| update.transaction == read.transaction)
            {
                continue;
            }
            if write != NONE && self.dirty_reads == DirtyReads::Forbidden {
                let writer = index.writer(write).number;
                let value = || match *result {
                    ReadResult::List(length) => self.lists[read.key as usize].elements[length as usize - 1].0,
                    ReadResult::Register(_) => read.value,
                };
                let element =
                    if let ReadResult::List(length) = *result { Some(length as usize - 1) } else { None };
                if writer == read.transaction {
                    return Err(BadRead {
                        element,
                        ..read.with_anomaly(ReadAnomaly::Future, value(), Some(writer))
                    });
                }
                if !index.is_final(write) {
                    return Err(BadRead {
                        element,
                        ..read.with_anomaly(ReadAnomaly::Intermediate, value(), Some(writer))
                    });
                }
                took_effect[writer as usize] = true;
            }
            reads.push(Read {
                transaction: read.transaction,
                key: read.key,
                step: read.step,
                version: update,
            });
        }

        let is_retained = |&update: &u32| {
            let (transaction, key) =
                (index.updates[update as usize].transaction, index.updates[update as usize].key);
            let is_visible = || !index.keys[key as usize].is_list || self.element_count(index, update) > 0;
            took_effect[transaction as usize] && !is_dropped[update as usize] && is_visible()
        };
        let mut retained: Vec<u32> = (0..to_u32(index.updates.len())).filter(is_retained).collect();
        let update = |update: &u32| index.updates[*update as usize];
        for updates in
            retained.chunk_by_mut(|left, right| update(left).transaction == update(right).transaction)
        {
            anachron_sorted::by_cached_key(updates, |number| update(number).key);
        }
        let mut version_of = vec![NONE; index.updates.len()];
        retained.iter().zip(0..).for_each(|(&update, version)| version_of[update as usize] = version);
        for read in reads.iter_mut().filter(|read| read.version != INITIAL) {
            read.version = version_of[read.version as usize];
        }
        let versions = retained.iter().map(update).map(|update| Version {
            transaction: update.transaction,
            key: update.key,
            position: NONE,
        });
        let mut orders = vec![Vec::new(); index.keys.len()];
        for (order, list) in orders.iter_mut().zip(lists) {
            *order = list.updates.iter().map(|&update| version_of[update as usize]).collect();
        }
        Ok(Observed::new(index.transactions.clone(), index.keys.clone(), versions.collect(), reads, orders))
    }

    /// Returns, for each update, whether it may have written an ambiguous list element.
    fn ambiguous_updates(&self, index: &Index<'h>) -> Vec<bool> {
        let mut is_ambiguous = vec![false; index.updates.len()];
        let list_choices = self.choices.iter().filter(|choice| choice.reader == NONE);
        for candidates in sorted_unique(list_choices.map(|choice| choice.candidates)) {
            for &write in &self.candidates[candidates as usize] {
                is_ambiguous[index.writes[write as usize].update as usize] = true;
            }
        }
        is_ambiguous
    }

    /// Splits a list into one update per transaction, or returns an error if its elements are duplicated,
    /// reordered or interleaved. `matched` counts the elements seen so far for each update.
    fn split_into_updates(
        &self,
        index: &Index<'h>,
        key: u32,
        elements: impl Iterator<Item = Option<u32>>,
        matched: &mut [u32],
    ) -> Result<RevealedOrder, BadRead<'h>> {
        let mut revealed = RevealedOrder::default();
        for (position, write) in elements.enumerate() {
            let current = revealed.updates.last().copied();
            let Some(write) = write else {
                revealed.elements.push((NONE, current.unwrap_or(INITIAL)));
                continue;
            };
            let (update, ordinal) = (index.writes[write as usize].update, self.ordinal(index, write));
            let is_unfinished =
                |&other: &u32| other != update && matched[other as usize] < self.element_count(index, other);
            let interrupted = current.filter(is_unfinished);
            let anomaly = match ordinal.cmp(&matched[update as usize]) {
                std::cmp::Ordering::Less => Some(ReadAnomaly::Duplicate),
                std::cmp::Ordering::Greater => Some(ReadAnomaly::Reordered),
                std::cmp::Ordering::Equal => interrupted.map(|_| ReadAnomaly::Interleaved),
            };
            if let Some(anomaly) = anomaly {
                let (read, _) = self
                    .reads
                    .iter()
                    .find(|(read, result)| {
                        read.key == key
                            && matches!(result, ReadResult::List(length) if *length as usize > position)
                    })
                    .expect("some read returned the element");
                let value = self.lists[key as usize].elements[position].0;
                let interrupted = interrupted.filter(|_| anomaly == ReadAnomaly::Interleaved);
                let interrupted = interrupted.map(|update| index.updates[update as usize].transaction);
                return Err(BadRead {
                    interrupted,
                    element: Some(position),
                    ..read.with_anomaly(anomaly, value, Some(index.writer(write).number))
                });
            }
            matched[update as usize] += 1;
            if current != Some(update) {
                revealed.updates.push(update);
            }
            revealed.elements.push((write, update));
        }
        Ok(revealed)
    }

    /// Returns how many elements of a write's update must precede it in a list.
    fn ordinal(&self, index: &Index<'h>, write: u32) -> u32 {
        let write = index.writes[write as usize];
        self.count_ordered_elements(index, write.update, write.ordinal)
    }

    /// Returns how many elements of an update a list must contain.
    fn element_count(&self, index: &Index<'h>, update: u32) -> u32 {
        self.count_ordered_elements(index, update, index.updates[update as usize].write_count)
    }

    /// Counts how many of an update's first `appends` elements can appear in [`super::List::elements`].
    fn count_ordered_elements(&self, index: &Index<'h>, update: u32, appends: u32) -> u32 {
        if self.dirty_reads == DirtyReads::Forbidden {
            return appends;
        }
        let update = index.updates[update as usize];
        if self.lists[update.key as usize].all_committed {
            return appends;
        }
        let values = writes(index.record(update.transaction), index.keys[update.key as usize].name);
        let is_certain = |value: &&'h _| {
            index.writes_of(update.key, value).all(|write| index.writer(write).status == Status::Committed)
        };
        to_u32(values.take(appends as usize).filter(is_certain).count())
    }
}
