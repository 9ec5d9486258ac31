//! Matches reads of registers to writes.

use anachron_vocabulary::Value;

use super::{DirtyReads, Source, Sources, Time, commit_time};
use crate::table::{Interner, to_u32};
use crate::transactions::groups::Groups;
use crate::transactions::index::{Index, Status, normalized};
use crate::transactions::observed::INITIAL;
use crate::transactions::reads::{BadRead, ExternalRead, ReadAnomaly};

/// The initial values of registers, and the candidates for values with several sources.
pub(super) struct Registers<'a, 'h> {
    index: &'a Index<'h>,
    initial_by_key: Vec<&'h Value>,
    /// The (key, value) pairs that have several sources.
    repeated: Interner<(u32, &'h Value)>,
    /// For each entry of `repeated`, its index in [`Sources::candidates`].
    candidates: Vec<u32>,
    /// The sorted return times of each key's committed writers. Computed lazily, on the first guess.
    commits: Option<Vec<Vec<Time>>>,
}

impl<'a, 'h> Registers<'a, 'h> {
    pub(super) fn new(index: &'a Index<'h>, reads: &[ExternalRead<'h>]) -> Self {
        let initial_by_key = initial_values(index, reads);
        Self { index, initial_by_key, repeated: Interner::default(), candidates: Vec::new(), commits: None }
    }

    /// Returns the source of a read, or `None` if the read constrains nothing. Returns an error if the read
    /// has no valid source.
    pub(super) fn match_read(
        &mut self,
        sources: &mut Sources<'h>,
        read: &ExternalRead<'h>,
    ) -> Result<Option<Source>, BadRead<'h>> {
        let index = self.index;
        let initial = (read.value == self.initial_by_key[read.key as usize]).then_some(INITIAL);
        let writes = index.writes_of(read.key, read.value);
        if initial.is_none() && writes.clone().next().is_none() {
            // If the initial state is unknown, a write before the start of the history may have set it, so
            // null is a stale value rather than garbage.
            if *read.value == Value::Null && index.keys[read.key as usize].initial.is_none() {
                sources.absent.get_or_insert(read.with_anomaly(ReadAnomaly::Absent, read.value, None));
                return Ok(None);
            }
            return Err(read.with_anomaly(ReadAnomaly::Garbage, read.value, None));
        }
        if sources.dirty_reads == DirtyReads::Allowed {
            return Ok(None);
        }
        let may_have_committed = |&write: &u32| index.writer(write).status != Status::Aborted;
        let versions = writes.clone().filter(may_have_committed).filter(|&write| index.is_final(write));
        let is_own = |write: u32| write != INITIAL && index.writer(write).number == read.transaction;
        // The writes of a repeated value are scanned once, however many reads return it.
        let candidates = writes.clone().chain(initial).nth(1).map(|_| {
            let value_id = self.repeated.intern((read.key, read.value)) as usize;
            if value_id == self.candidates.len() {
                self.candidates.push(sources.add_candidates(index, versions.clone().chain(initial)));
            }
            self.candidates[value_id]
        });
        let (first, ambiguous_candidates) = if let Some(candidates) = candidates {
            let mut eligible =
                sources.candidates[candidates as usize].iter().filter(|&&write| !is_own(write));
            (eligible.next().copied(), eligible.next().map(|_| candidates))
        } else {
            (versions.chain(initial).find(|&write| !is_own(write)), None)
        };
        match (first, ambiguous_candidates) {
            (Some(write), None) => Ok(Some(Source::Write(write))),
            (Some(_), Some(candidates)) => {
                let guess = self.guess(read, &sources.candidates[candidates as usize], is_own);
                Ok(Some(sources.add_choice(read.transaction, candidates, guess)))
            }
            (None, _) => {
                let write = writes
                    .clone()
                    .find(may_have_committed)
                    .or(writes.clone().next())
                    .expect("the value was written");
                let anomaly = match index.writer(write).status {
                    Status::Aborted => ReadAnomaly::Aborted,
                    _ if is_own(write) => ReadAnomaly::Future,
                    _ => ReadAnomaly::Intermediate,
                };
                Err(read.with_anomaly(anomaly, read.value, Some(index.writer(write).number)))
            }
        }
    }

    /// Returns the position of the most plausible candidate: the last write that returned before the reader
    /// was called. If there is none, returns the next write by another transaction. That write is also
    /// preferred if it is concurrent with the reader and the earlier write had already been overwritten.
    fn guess(&mut self, read: &ExternalRead<'h>, candidates: &[u32], is_own: impl Fn(u32) -> bool) -> usize {
        let index = self.index;
        let reader = &index.transactions[read.transaction as usize];
        let start = (reader.call, reader.number);
        let split = candidates.partition_point(|&write| commit_time(index, write) < start);
        let next = (split..candidates.len()).find(|&position| !is_own(candidates[position]));
        let Some(previous) = split.checked_sub(1) else { return next.expect("a candidate is eligible") };
        let commits = &self.commits.get_or_insert_with(|| commit_times(index))[read.key as usize];
        let written_at = commit_time(index, candidates[previous]);
        let overwritten_at = commits.get(commits.partition_point(|&time| time <= written_at));
        let is_concurrent = |&position: &usize| {
            let writer = index.writer(candidates[position]);
            (writer.call, writer.number) < (reader.returned, reader.number)
        };
        next.filter(|_| overwritten_at.is_some_and(|&time| time < start))
            .filter(is_concurrent)
            .unwrap_or(previous)
    }
}

/// Returns the initial value of each key. If it is unknown, it is taken to be the first value that was read
/// but never written, or null if there is no such value.
fn initial_values<'h>(index: &Index<'h>, reads: &[ExternalRead<'h>]) -> Vec<&'h Value> {
    let mut initial_by_key: Vec<&Value> =
        index.keys.iter().map(|key| key.initial.map_or(&Value::Null, normalized)).collect();
    for read in reads.iter().filter(|read| index.keys[read.key as usize].initial.is_none()) {
        let initial = &mut initial_by_key[read.key as usize];
        if **initial == Value::Null && index.writes_of(read.key, read.value).next().is_none() {
            *initial = read.value;
        }
    }
    initial_by_key
}

fn commit_times(index: &Index<'_>) -> Vec<Vec<Time>> {
    let writers =
        index.updates.iter().map(|update| (update.key, &index.transactions[update.transaction as usize]));
    let committed = writers.filter(|(_, writer)| writer.status == Status::Committed);
    let times =
        Groups::new(index.keys.len(), committed.map(|(key, writer)| (key, (writer.returned, writer.number))));
    let sorted = |key| {
        let mut times = times.get(key).to_vec();
        times.sort_unstable();
        times
    };
    (0..to_u32(times.len())).map(sorted).collect()
}
