//! Builds the [`Observed`] history for one attribution of reads to writes.

use super::{DirtyReads, Returned, Source, Sources};
use crate::table::count;
use crate::transactions::dependency::writes;
use crate::transactions::index::{Index, NONE, Status};
use crate::transactions::observed::{INITIAL, Observed, Read, Version, sorted};
use crate::transactions::reads::{BadRead, ReadAnomaly};

/// The updates of one list, in the order that its longest read reveals.
#[derive(Clone, Default)]
struct Revealed {
    updates: Vec<u32>,
    /// For each element: its write, and the latest update up to and including it.
    elements: Vec<(u32, u32)>,
}

impl<'h> Sources<'h> {
    /// Resolves every choice to the candidate with the given rank.
    ///
    /// Without `ranks`, drops every ambiguous register read and every list update with an ambiguous element. The
    /// result then violates only levels that all attributions violate.
    pub(in crate::transactions) fn resolve(
        &self,
        index: &Index<'h>,
        ranks: Option<&[u32]>,
    ) -> Result<Observed<'h>, BadRead<'h>> {
        let write_of = |source| match source {
            Source::Write(write) => Some(write),
            Source::Choice(choice) => ranks.map(|ranks| self.candidate(choice, ranks[choice as usize])),
        };
        let mut is_dropped = vec![false; index.updates.len()];
        if ranks.is_none() {
            let of_lists = self.choices.iter().filter(|choice| choice.reader == NONE);
            for candidates in sorted(of_lists.map(|choice| choice.candidates)) {
                for &write in &self.candidates[candidates as usize] {
                    is_dropped[index.writes[write as usize].update as usize] = true;
                }
            }
        }
        let mut took_effect: Vec<bool> =
            index.transactions.iter().map(|transaction| transaction.status == Status::Committed).collect();
        let mut matched = vec![0; index.updates.len()];
        let mut lists = Vec::with_capacity(self.lists.len());
        for (list, key) in self.lists.iter().zip(0..) {
            let writes = list.elements.iter().map(|&(_, source)| {
                write_of(source).filter(|&write| !is_dropped[index.writes[write as usize].update as usize])
            });
            let revealed = self.reveal(index, key, writes, &mut matched)?;
            for &update in &revealed.updates {
                took_effect[index.updates[update as usize].transaction as usize] = true;
            }
            lists.push(revealed);
        }

        // Reads refer to updates until the versions are numbered below.
        let mut reads = Vec::with_capacity(self.reads.len());
        for (read, returned) in &self.reads {
            let (write, update) = match *returned {
                Returned::List(0) => (NONE, INITIAL),
                Returned::List(length) => lists[read.key as usize].elements[length as usize - 1],
                Returned::Register(source) => match write_of(source) {
                    None => continue,
                    Some(INITIAL) => (NONE, INITIAL),
                    Some(write) => (write, index.writes[write as usize].update),
                },
            };
            // Only the dropped elements after it made the reader's own append an external read.
            if write == NONE
                && index.updates.get(update as usize).is_some_and(|one| one.transaction == read.transaction)
            {
                continue;
            }
            if write != NONE && self.dirty_reads == DirtyReads::Forbidden {
                let writer = index.writer(write).number;
                let value = || match *returned {
                    Returned::List(length) => self.lists[read.key as usize].elements[length as usize - 1].0,
                    Returned::Register(_) => read.value,
                };
                let element =
                    if let Returned::List(length) = *returned { Some(length as usize - 1) } else { None };
                if writer == read.transaction {
                    return Err(BadRead { element, ..read.bad(ReadAnomaly::Future, value(), Some(writer)) });
                }
                if !index.is_final(write) {
                    return Err(BadRead {
                        element,
                        ..read.bad(ReadAnomaly::Intermediate, value(), Some(writer))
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

        let is_kept = |&update: &u32| {
            let (transaction, key) =
                (index.updates[update as usize].transaction, index.updates[update as usize].key);
            let is_visible = || !index.keys[key as usize].is_list || self.length(index, update) > 0;
            took_effect[transaction as usize] && !is_dropped[update as usize] && is_visible()
        };
        let mut kept: Vec<u32> = (0..count(index.updates.len())).filter(is_kept).collect();
        let update = |update: &u32| index.updates[*update as usize];
        for updates in kept.chunk_by_mut(|one, other| update(one).transaction == update(other).transaction) {
            updates.sort_unstable_by_key(|one| update(one).key);
        }
        let mut version_of = vec![NONE; index.updates.len()];
        kept.iter().zip(0..).for_each(|(&update, version)| version_of[update as usize] = version);
        for read in reads.iter_mut().filter(|read| read.version != INITIAL) {
            read.version = version_of[read.version as usize];
        }
        let versions = kept.iter().map(update).map(|one| Version {
            transaction: one.transaction,
            key: one.key,
            position: NONE,
        });
        let mut orders = vec![Vec::new(); index.keys.len()];
        for (order, list) in orders.iter_mut().zip(lists) {
            *order = list.updates.iter().map(|&update| version_of[update as usize]).collect();
        }
        Ok(Observed::new(index.transactions.clone(), index.keys.clone(), versions.collect(), reads, orders))
    }

    /// Splits a list into the updates of whole transactions. `matched` counts the elements seen of each update.
    fn reveal(
        &self,
        index: &Index<'h>,
        key: u32,
        elements: impl Iterator<Item = Option<u32>>,
        matched: &mut [u32],
    ) -> Result<Revealed, BadRead<'h>> {
        let mut revealed = Revealed::default();
        for (position, write) in elements.enumerate() {
            let current = revealed.updates.last().copied();
            let Some(write) = write else {
                revealed.elements.push((NONE, current.unwrap_or(INITIAL)));
                continue;
            };
            let (update, ordinal) = (index.writes[write as usize].update, self.ordinal(index, write));
            let is_unfinished =
                |&other: &u32| other != update && matched[other as usize] < self.length(index, other);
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
                    .find(|(read, returned)| {
                        read.key == key
                            && matches!(returned, Returned::List(length) if *length as usize > position)
                    })
                    .expect("some read returned the element");
                let value = self.lists[key as usize].elements[position].0;
                let interrupted = interrupted.filter(|_| anomaly == ReadAnomaly::Interleaved);
                let interrupted = interrupted.map(|update| index.updates[update as usize].transaction);
                return Err(BadRead {
                    interrupted,
                    element: Some(position),
                    ..read.bad(anomaly, value, Some(index.writer(write).number))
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
        self.ordered_elements(index, write.update, write.ordinal)
    }

    /// Returns how many elements of an update a list must contain.
    fn length(&self, index: &Index<'h>, update: u32) -> u32 {
        self.ordered_elements(index, update, index.updates[update as usize].writes)
    }

    /// Counts the elements among the first `appends` of an update that [`super::List::elements`] can contain.
    fn ordered_elements(&self, index: &Index<'h>, update: u32, appends: u32) -> u32 {
        if self.dirty_reads == DirtyReads::Forbidden {
            return appends;
        }
        let update = index.updates[update as usize];
        if self.lists[update.key as usize].is_certain {
            return appends;
        }
        let values = writes(index.record(update.transaction), index.keys[update.key as usize].name);
        let is_certain = |value: &&'h _| {
            index.writes_of(update.key, value).all(|write| index.writer(write).status == Status::Committed)
        };
        count(values.take(appends as usize).filter(is_certain).count())
    }
}
