//! Lists a counter's operations by level, with the odds that each has taken effect by a given time.
//!
//! A real system applies an operation somewhere within its interval, and one that timed out soon after its call or never. Scores
//! are logarithms of odds, so those of independent operations add up. The weights were tuned on simulated accounts.
//!
//! Time is counted in half levels: an operation returns at twice its index, and calls lie between returns.

use anachron_vocabulary::OperationId;

use super::{Counter, Effect};
use crate::table::to_u32;

/// The score of odds of e to 1.
pub(super) const UNIT: i64 = 1 << 12;
/// The score that an operation gains between its call and its return. That of a read is lower, because the search takes a read
/// as early as it can.
const INCREMENT_SPREAD: i64 = 7 * UNIT;
const READ_SPREAD: i64 = 3 * UNIT;
/// The cost of using a pending increment, and its growth during an operation of average length.
const PENDING_COST: i64 = 4 * UNIT;
const DELAY_COST: i64 = 3 * UNIT / 10;
/// A pending increment is available for this many average operations, and at least for this many levels.
const PENDING_LIFETIME: usize = 16;
const MIN_PENDING_LEVELS: usize = 256;
/// The number of instants that stand for the interval of an increment.
const SAMPLES: u8 = 4;
/// With more operations, a score could overflow.
const MAX_OPERATIONS: usize = 1 << 20;

/// A set of operations of one level, each of which has its own bit.
pub(super) type Slots = u128;

pub(super) struct Candidate {
    pub(super) id: OperationId,
    pub(super) effect: Effect,
    pub(super) slot: Slots,
    pub(super) is_pending: bool,
    /// Taking the operation at time `t` scores `slope * t + offset`.
    pub(super) slope: i64,
    pub(super) offset: i64,
    /// The first and the last level at which the operation is available.
    first: usize,
    last: usize,
}

/// The operations that are available while one required operation is the next to return.
#[derive(Clone, Default)]
pub(super) struct Level {
    /// The index of the candidate in each slot.
    occupants: Vec<u32>,
    pub(super) reads: Slots,
    pub(super) increments: Slots,
    pub(super) pending: Slots,
    /// The operations for which this is the first level, and those for which it is the last.
    pub(super) admitted: Slots,
    pub(super) expiring: Slots,
    /// A Bloom filter of the counts that the reads accept.
    counts: u128,
}

impl Level {
    /// Iterates over the indices of the candidates in `slots`.
    pub(super) fn occupants(&self, mut slots: Slots) -> impl Iterator<Item = u32> {
        std::iter::from_fn(move || {
            let lowest = self.occupants.get(slots.trailing_zeros() as usize)?;
            slots &= slots - 1;
            Some(*lowest)
        })
    }

    pub(super) fn may_read(&self, count: i64) -> bool {
        self.counts & filter_bit(count) != 0
    }

    fn occupied(&self) -> Slots {
        self.reads | self.increments | self.pending
    }

    /// Gives a candidate the lowest free slot.
    fn admit(&mut self, index: usize, candidate: &mut Candidate) {
        let position = self.occupied().trailing_ones() as usize;
        self.occupants.resize(self.occupants.len().max(position + 1), 0);
        self.occupants[position] = to_u32(index);

        candidate.slot = 1 << position;
        self.admitted |= candidate.slot;
        match (candidate.is_pending, candidate.effect.amount) {
            (true, _) => self.pending |= candidate.slot,
            (false, 0) => self.reads |= candidate.slot,
            (false, _) => self.increments |= candidate.slot,
        }
    }

    /// Returns the next level, before it admits any operation.
    fn successor(&self) -> Self {
        Self {
            occupants: self.occupants.clone(),
            reads: self.reads & !self.expiring,
            increments: self.increments & !self.expiring,
            pending: self.pending & !self.expiring,
            ..Self::default()
        }
    }
}

fn filter_bit(count: i64) -> u128 {
    1 << count.rem_euclid(u128::BITS.into())
}

pub(super) struct Odds {
    /// The required operations in return order, followed by the pending ones.
    pub(super) candidates: Vec<Candidate>,
    pub(super) levels: Vec<Level>,
    /// Evenly spread instants of every required increment, in ascending order.
    instants: Vec<i64>,
}

impl Odds {
    /// An upper bound on the memory for one required operation.
    pub(super) const BYTES_PER_OPERATION: usize = 1_024;

    /// Returns `None` if the history is empty or too long, or if too many operations overlap.
    pub(super) fn new(counter: &Counter<'_>) -> Option<Self> {
        let required = &counter.instance.required;
        let pending_slots = Slots::BITS.checked_sub(counter.instance.slots)?;
        if !(1..=MAX_OPERATIONS).contains(&required.len()) {
            return None;
        }

        let spans = required
            .iter()
            .enumerate()
            .map(|(index, operation)| (index + 1 - operation.enabled_at as usize) as u64);
        let mean_levels = usize::try_from(spans.sum::<u64>() / required.len() as u64).ok()?;
        let mut odds = Self { candidates: Vec::new(), levels: Vec::new(), instants: Vec::new() };
        odds.add_required(counter, mean_levels);
        odds.add_pending(counter, mean_levels);
        odds.add_levels(required.len(), pending_slots);
        Some(odds)
    }

    /// Returns the time at which this many required increments have most likely taken effect.
    pub(super) fn time_after(&self, increments: usize) -> i64 {
        self.instants.get(increments * usize::from(SAMPLES)).or(self.instants.last()).copied().unwrap_or(0)
    }

    fn add_required(&mut self, counter: &Counter<'_>, mean_levels: usize) {
        // The search only estimates the time, which blurs even the shortest interval.
        let blur = time_of(mean_levels) / 3;
        for (last, (operation, &effect)) in counter.instance.required.iter().zip(&counter.effects).enumerate()
        {
            let first = operation.enabled_at as usize;
            let call = time_of(first) - 1;
            let duration = time_of(last) - call;
            let spread = if effect.amount == 0 { READ_SPREAD } else { INCREMENT_SPREAD };
            let slope = spread / (duration + blur);
            // The odds are even in the middle of the interval.
            let offset = -slope * (2 * call + duration) / 2;
            self.candidates.push(Candidate {
                id: operation.id,
                effect,
                slot: 0,
                is_pending: false,
                slope,
                offset,
                first,
                last,
            });

            if effect.amount != 0 {
                let samples = i64::from(SAMPLES);
                self.instants
                    .extend((0..samples).map(|sample| call + duration * (2 * sample + 1) / (2 * samples)));
            }
        }
        self.instants.sort_unstable();
    }

    fn add_pending(&mut self, counter: &Counter<'_>, mean_levels: usize) {
        let slope = -DELAY_COST / time_of(mean_levels);
        for &(amount, class) in &counter.pending {
            let effect =
                Effect { before: None, amount: amount.try_into().expect("the amount of one increment") };
            for &(enabled_at, id) in &counter.instance.pending[class].operations {
                let first = enabled_at as usize;
                let last = first + MIN_PENDING_LEVELS.max(PENDING_LIFETIME * mean_levels);
                let offset = -PENDING_COST - slope * time_of(first);
                self.candidates.push(Candidate {
                    id,
                    effect,
                    slot: 0,
                    is_pending: true,
                    slope,
                    offset,
                    first,
                    last,
                });
            }
        }
    }

    /// Assigns the slots. A pending increment is left out if `pending_slots` others are available.
    fn add_levels(&mut self, count: usize, pending_slots: u32) {
        let candidates = &mut self.candidates;
        let mut by_call: Vec<usize> = (0..candidates.len()).collect();
        anachron_sorted::by_cached_key(&mut by_call, |&index| candidates[index].first);
        let mut by_call = by_call.into_iter().peekable();

        for number in 0..count {
            let mut level = self.levels.last().map(Level::successor).unwrap_or_default();
            while let Some(index) = by_call.next_if(|&index| candidates[index].first <= number) {
                if !candidates[index].is_pending || level.pending.count_ones() < pending_slots {
                    level.admit(index, &mut candidates[index]);
                }
            }

            let (mut expiring, mut counts) = (0, 0);
            for candidate in level.occupants(level.occupied()).map(|index| &candidates[index as usize]) {
                if candidate.last == number {
                    expiring |= candidate.slot;
                }
                if candidate.effect.amount == 0 {
                    counts |= candidate.effect.before.map_or(u128::MAX, filter_bit);
                }
            }
            self.levels.push(Level { expiring, counts, ..level });
        }
    }
}

fn time_of(levels: usize) -> i64 {
    2 * i64::from(to_u32(levels))
}
