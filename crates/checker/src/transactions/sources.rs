//! Finds the writes that each read could have returned.
//!
//! If every value is written once per key and differs from the initial value, each read has one source.
//! Otherwise a read of a register, or an element of a list, is a [`Choice`] among the writes of its value.

mod lists;
mod registers;
mod resolve;

use anachron_vocabulary::Value;

use super::index::{Index, NONE};
use super::observed::INITIAL;
use super::reads::{BadRead, ExternalRead, Reads};
use crate::table::to_u32;
use lists::List;
use registers::Registers;

/// Whether reads may return uncommitted data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DirtyReads {
    Forbidden,
    /// Reads may return uncommitted data, so they constrain only the order of committed appends.
    Allowed,
}

/// The origin of a register value or list element.
#[derive(Clone, Copy, Debug)]
enum Source {
    /// An index into [`Index::writes`], or [`INITIAL`].
    Write(u32),
    /// An index into [`Sources::choices`].
    Choice(u32),
}

/// The result of a read.
#[derive(Clone, Copy, Debug)]
enum ReadResult {
    Register(Source),
    /// A prefix of the key's longest read, with this many appended elements.
    List(u32),
}

/// A register read or list element whose value has several possible sources.
#[derive(Clone, Copy, Debug)]
struct Choice {
    /// The transaction that read the register, or `NONE` for a list element.
    reader: u32,
    /// An index into [`Sources::candidates`].
    candidates: u32,
    /// The position of the most plausible candidate in the list of candidates.
    guess: u32,
}

/// The possible sources of all external reads.
pub(super) struct Sources<'h> {
    dirty_reads: DirtyReads,
    reads: Vec<(ExternalRead<'h>, ReadResult)>,
    /// The longest read of each list, indexed by key. The entries for registers are empty.
    lists: Vec<List<'h>>,
    choices: Vec<Choice>,
    /// For each repeated value, its writes in the order in which their transactions returned.
    candidates: Vec<Vec<u32>>,
    /// The first read with the [`Absent`](super::reads::ReadAnomaly::Absent) anomaly. Such reads have no
    /// source.
    pub(super) absent: Option<BadRead<'h>>,
}

impl<'h> Sources<'h> {
    /// Matches reads to writes, or returns a read that has no valid source.
    pub(super) fn new(
        index: &Index<'h>,
        reads: &Reads<'h>,
        dirty_reads: DirtyReads,
    ) -> Result<Self, BadRead<'h>> {
        let mut sources = Self {
            dirty_reads,
            reads: Vec::with_capacity(reads.external.len()),
            lists: Vec::new(),
            choices: Vec::new(),
            candidates: Vec::new(),
            absent: None,
        };
        sources.match_lists(index, &reads.external)?;
        let mut registers = Registers::new(index, &reads.external);
        for read in &reads.external {
            let result = if index.keys[read.key as usize].is_list {
                sources.list_prefix(read).map(ReadResult::List)
            } else {
                registers.match_read(&mut sources, read)?.map(ReadResult::Register)
            };
            sources.reads.extend(result.map(|result| (*read, result)));
        }
        Ok(sources)
    }

    /// Returns the number of choices.
    pub(super) fn choice_count(&self) -> usize {
        self.choices.len()
    }

    /// Returns the number of candidates of a choice.
    pub(super) fn candidate_count(&self, choice: u32) -> u32 {
        to_u32(self.candidates[self.choices[choice as usize].candidates as usize].len())
    }

    /// Returns a candidate of a choice. Rank 0 is the most plausible one, and higher ranks alternate between
    /// earlier and later candidates.
    fn candidate(&self, choice: u32, rank: u32) -> u32 {
        let Choice { candidates, guess, .. } = self.choices[choice as usize];
        let candidates = &self.candidates[candidates as usize];
        let later = to_u32(candidates.len()) - 1 - guess;
        let position = match rank {
            _ if rank > 2 * guess && guess <= later => rank,
            _ if rank > 2 * later => to_u32(candidates.len()) - 1 - rank,
            _ if rank % 2 == 1 => guess - rank.div_ceil(2),
            _ => guess + rank / 2,
        };
        candidates[position as usize]
    }

    /// Returns the choices that affect the subhistory of `members` (sorted transaction numbers), when each
    /// choice is resolved to the candidate given by `ranks`.
    pub(super) fn choices_among(&self, index: &Index<'h>, members: &[u32], ranks: &[u32]) -> Vec<u32> {
        let is_member = |transaction: u32| members.binary_search(&transaction).is_ok();
        let by_member = |write: u32| write == INITIAL || is_member(index.writer(write).number);
        let mut has_member = vec![None; self.candidates.len()];
        let is_involved = |&number: &u32| match self.choices[number as usize] {
            // Any element with a member's value could be that member's append.
            Choice { reader: NONE, candidates, .. } => *has_member[candidates as usize]
                .get_or_insert_with(|| self.candidates[candidates as usize].iter().copied().any(by_member)),
            Choice { reader, .. } => {
                is_member(reader) && by_member(self.candidate(number, ranks[number as usize]))
            }
        };
        (0..to_u32(self.choices.len())).filter(is_involved).collect()
    }

    /// Returns the choices among the elements of a list up to and including index `last`.
    pub(super) fn choices_in_prefix(&self, key: u32, last: usize) -> Vec<u32> {
        let choice = |&(_, source): &(&Value, Source)| {
            if let Source::Choice(choice) = source { Some(choice) } else { None }
        };
        self.lists[key as usize].elements[..=last].iter().filter_map(choice).collect()
    }

    /// Estimates how implausible the next candidate of a choice is, by its distance in call order from the
    /// current one.
    ///
    /// Returns 0 for every list element, so that the elements are varied from front to back and each invalid
    /// prefix is visited once.
    pub(super) fn next_candidate_distance(&self, index: &Index<'h>, choice: u32, rank: u32) -> u64 {
        if self.choices[choice as usize].reader == NONE {
            return 0;
        }
        if rank + 1 == self.candidate_count(choice) {
            return u64::MAX;
        }
        let number = |rank| match self.candidate(choice, rank) {
            INITIAL => 0,
            write => index.writer(write).number,
        };
        number(rank).abs_diff(number(rank + 1)).into()
    }

    fn add_candidates(&mut self, index: &Index<'h>, writes: impl Iterator<Item = u32>) -> u32 {
        let mut writes: Vec<u32> = writes.collect();
        sort_by_commit(index, &mut writes);
        self.candidates.push(writes);
        to_u32(self.candidates.len() - 1)
    }

    fn add_choice(&mut self, reader: u32, candidates: u32, guess: usize) -> Source {
        self.choices.push(Choice { reader, candidates, guess: to_u32(guess) });
        Source::Choice(to_u32(self.choices.len() - 1))
    }
}

fn sort_by_commit(index: &Index<'_>, writes: &mut [u32]) {
    writes.sort_unstable_by_key(|&write| (commit_time(index, write), write));
}

/// A timestamp and a transaction number. The number breaks ties, as in a history without timestamps.
type Time = (i64, u32);

/// Estimates when a write committed, using the return time of its transaction.
fn commit_time(index: &Index<'_>, write: u32) -> Time {
    match write {
        INITIAL => (i64::MIN, 0),
        write => (index.writer(write).returned, index.writer(write).number),
    }
}
