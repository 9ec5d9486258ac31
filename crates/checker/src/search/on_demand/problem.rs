//! Packs the registers into one word, and tracks the operations that are in progress at one level.

use anachron_vocabulary::OperationId;

use crate::machine::{Cells, Need};
use crate::search::instance::Instance;
use crate::search::{Move, operation_ids};

/// The number of levels before its return from which a read can affect the ranking.
const MAX_LOOKAHEAD: u32 = 256;

/// A set of slots.
pub(super) type Slots = u128;

pub(super) fn slots(mut set: Slots) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let slot = (set != 0).then(|| set.trailing_zeros() as usize);
        set &= set.wrapping_sub(1);
        slot
    })
}

/// The values of some of the registers.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Pattern {
    pub(super) mask: u64,
    pub(super) bits: u64,
}

impl Pattern {
    #[inline]
    pub(super) fn matches(self, state: u64) -> bool {
        state & self.mask == self.bits
    }

    #[inline]
    pub(super) fn agrees_with(self, other: Self) -> bool {
        (self.bits ^ other.bits) & self.mask & other.mask == 0
    }

    /// Returns whether a write of this pattern establishes part of `goal` and contradicts none of it.
    #[inline]
    pub(super) fn supplies(self, goal: Self) -> bool {
        self.mask & goal.mask != 0 && self.agrees_with(goal)
    }
}

/// An operation class.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Effect {
    pub(super) needs: Pattern,
    pub(super) writes: Pattern,
    /// Whether the state must differ from `needs`, as for a rejected compare-and-set.
    pub(super) is_negated: bool,
}

impl Effect {
    #[inline]
    pub(super) fn is_legal(&self, state: u64) -> bool {
        self.needs.matches(state) != self.is_negated
    }

    #[inline]
    pub(super) fn apply(&self, state: u64) -> u64 {
        state & !self.writes.mask | self.writes.bits
    }
}

/// The input of the search.
pub(super) struct Problem<'a> {
    pub(super) instance: &'a Instance,
    pub(super) cells: &'a Cells,
    pub(super) initial: u64,
    /// The mask of each register, and the assignment for each of its packed values.
    pub(super) fields: Vec<(u64, Vec<u32>)>,
    patterns: Vec<Pattern>,
    effects: Vec<Effect>,
    /// The effect of each pending class.
    pub(super) pending: Vec<Effect>,
    /// The pending classes that write each assignment, in the order in which they become enabled.
    pub(super) suppliers: Vec<Vec<u32>>,
    /// The level at which each required operation enters the window, and its index, sorted.
    arrivals: Vec<(u32, u32)>,
    /// Each need with the level from which all required writes that can meet it have arrived, sorted by that level.
    needs: Vec<(u32, Need)>,
}

impl<'a> Problem<'a> {
    /// Returns `None` if the registers do not fit in one word.
    pub(super) fn new(cells: &'a Cells, instance: &'a Instance) -> Option<Self> {
        let mut fields = vec![(0, Vec::new()); cells.initial.len()];
        for (&register, assignment) in cells.registers.iter().zip(0..) {
            fields[register as usize].1.push(assignment);
        }
        let mut patterns = vec![Pattern::default(); cells.registers.len()];
        let mut shift = 0;
        for (mask, assignments) in &mut fields {
            let width = (assignments.len() - 1).max(1).ilog2() + 1;
            if shift + width > u64::BITS {
                return None;
            }
            *mask = ((1_u64 << width) - 1) << shift;
            for (&assignment, value) in assignments.iter().zip(0_u64..) {
                patterns[assignment as usize] = Pattern { mask: *mask, bits: value << shift };
            }
            shift += width;
        }
        let pack = |assignments: &[u32]| {
            let parts = assignments.iter().map(|&assignment| patterns[assignment as usize]);
            parts.fold(Pattern::default(), |a, b| Pattern { mask: a.mask | b.mask, bits: a.bits | b.bits })
        };
        let effects = cells.classes.iter().map(|access| Effect {
            needs: access.excludes.map_or_else(|| pack(&access.needs), |excluded| pack(&[excluded])),
            writes: pack(&access.writes),
            is_negated: access.excludes.is_some(),
        });
        let effects: Vec<Effect> = effects.collect();
        let mut suppliers = vec![Vec::new(); patterns.len()];
        for (group, index) in instance.pending.iter().zip(0..) {
            for &assignment in &cells.classes[group.class as usize].writes {
                suppliers[assignment as usize].push(index);
            }
        }
        let arrival = |&index: &u32| (arrival(instance, index), index);
        let mut arrivals: Vec<(u32, u32)> = instance.by_enabled_at.iter().map(arrival).collect();
        arrivals.sort_unstable();
        Some(Self {
            instance,
            cells,
            initial: pack(&cells.initial).bits,
            pending: instance.pending.iter().map(|group| effects[group.class as usize]).collect(),
            needs: schedule_needs(cells, instance, &arrivals),
            fields,
            patterns,
            effects,
            suppliers,
            arrivals,
        })
    }

    #[inline]
    pub(super) fn slot(&self, index: u32) -> usize {
        let is_crowded = self.instance.slots > Slots::BITS;
        (if is_crowded { index % Slots::BITS } else { self.instance.required[index as usize].slot }) as usize
    }

    /// Returns the effect of a required operation.
    pub(super) fn effect(&self, index: u32) -> &Effect {
        &self.effects[self.instance.required[index as usize].class as usize]
    }

    /// Returns the assignments of a pattern.
    pub(super) fn assignments(&self, pattern: Pattern) -> impl Iterator<Item = u32> {
        let fields = self.fields.iter().filter(move |(mask, _)| pattern.mask & mask != 0);
        fields.map(move |(mask, assignments)| assignments[unpack(pattern.bits, *mask)])
    }

    /// Builds the linearization in which these updates take effect at these levels, up to level `end`. Each observer is
    /// placed as early as possible, and each remaining write just before one that hides it.
    pub(super) fn replay(&self, updates: &[(u32, Move)], end: u32) -> Vec<OperationId> {
        let instance = self.instance;
        let mut is_listed = vec![false; instance.required.len()];
        for &(_, update) in updates {
            if let Move::Required(index) = update {
                is_listed[index as usize] = true;
            }
        }
        let effect = |index: u32| self.effect(index);
        let mut arrivals = self.arrivals.iter().filter(|&&(_, index)| !is_listed[index as usize]).peekable();
        let mut updates = updates.iter().peekable();
        let mut open: Vec<u32> = Vec::new();
        let mut moves = Vec::new();
        let mut state = self.initial;
        let mut is_placed = vec![false; instance.required.len()];
        for level in 0..end {
            while let Some(&(_, index)) = arrivals.next_if(|&&(at, _)| at <= level) {
                open.push(index);
            }
            loop {
                let observes = |index: &mut u32| {
                    effect(*index).writes.mask == 0
                        && effect(*index).is_legal(state)
                        && try_place(instance, &mut is_placed, *index)
                };
                moves.extend(open.extract_if(.., observes).map(Move::Required));
                let Some(&(_, update)) = updates.next_if(|&&(at, _)| at == level) else { break };
                let applied = match update {
                    Move::Required(index) => effect(index),
                    Move::Pending(class) => &self.pending[class as usize],
                };
                let hidden = open.extract_if(.., |index| {
                    hides(applied, effect(*index)) && try_place(instance, &mut is_placed, *index)
                });
                moves.extend(hidden.map(Move::Required));
                let is_unblocked = match update {
                    Move::Required(index) => try_place(instance, &mut is_placed, index),
                    Move::Pending(class) => instance.pending[class as usize]
                        .blocker
                        .is_none_or(|blocker| is_placed[blocker as usize]),
                };
                assert!(is_unblocked && applied.is_legal(state), "only legal moves are made");
                state = applied.apply(state);
                moves.push(update);
            }
            assert!(!open.contains(&level), "an operation is linearized before it returns");
        }
        operation_ids(instance, &moves)
    }
}

/// Marks a required operation as placed, unless it is blocked. Returns whether it did.
fn try_place(instance: &Instance, is_placed: &mut [bool], index: u32) -> bool {
    is_placed[index as usize] = instance.blocker(index).is_none_or(|blocker| is_placed[blocker as usize]);
    is_placed[index as usize]
}

/// Returns the level at which a required operation enters the window.
pub(super) fn arrival(instance: &Instance, index: u32) -> u32 {
    // If there are too few slots, long operations arrive late. That only rules out some linearizations.
    let max_span = if instance.slots > Slots::BITS { Slots::BITS - 1 } else { u32::MAX };
    instance.required[index as usize].enabled_at.max(index.saturating_sub(max_span))
}

/// Returns the packed value of the register with this mask.
#[inline]
pub(super) fn unpack(bits: u64, mask: u64) -> usize {
    usize::try_from((bits & mask) >> mask.trailing_zeros()).expect("a value is an index")
}

/// Returns whether `other` is a blind write that leaves no trace if `update` directly follows it.
#[inline]
pub(super) fn hides(update: &Effect, other: &Effect) -> bool {
    other.needs.mask == 0 && other.writes.mask & (!update.writes.mask | update.needs.mask) == 0
}

fn schedule_needs(cells: &Cells, instance: &Instance, arrivals: &[(u32, u32)]) -> Vec<(u32, Need)> {
    // The last arrival and the highest index of the writes of each assignment so far.
    let mut latest = vec![(0, 0); cells.registers.len()];
    let mut arrivals = arrivals.iter().peekable();
    let schedule = |need: Need| {
        while let Some(&(level, index)) = arrivals.next_if(|&&(level, _)| level <= need.reader) {
            for &written in &cells.classes[instance.required[index as usize].class as usize].writes {
                latest[written as usize] = (level, index.max(latest[written as usize].1));
            }
        }
        let (arrival, highest) = latest[need.assignment as usize];
        let level = if highest < need.since { need.since } else { arrival };
        (level.max(need.reader.saturating_sub(MAX_LOOKAHEAD)), need)
    };
    let mut needs: Vec<(u32, Need)> = cells.needs(instance).into_iter().map(schedule).collect();
    anachron_sorted::by_cached_key(&mut needs, |&(level, _)| level);
    needs
}

/// A need that no required operation outside the window can meet.
#[derive(Clone, Copy)]
pub(super) struct Urgent {
    pub(super) need: Need,
    pub(super) pattern: Pattern,
    /// The reader's slot, or no slot if it has yet to arrive.
    pub(super) reader: Slots,
    pub(super) writers: Slots,
    /// The operations that must precede the reader, and that need or write another value.
    pub(super) blockers: Slots,
    pub(super) has_pending_writer: bool,
}

impl Urgent {
    /// Takes account of an operation in the window.
    #[inline]
    fn add(&mut self, instance: &Instance, slot: usize, &(index, effect): &(u32, Effect)) {
        if index == self.need.reader {
            self.reader = 1 << slot;
        } else if effect.writes.supplies(self.pattern) && index >= self.need.since {
            self.writers |= 1 << slot;
        } else if index < instance.required[self.need.reader as usize].enabled_at
            && (!effect.writes.agrees_with(self.pattern)
                || effect.needs.mask & self.pattern.mask != 0
                    && effect.needs.agrees_with(self.pattern) == effect.is_negated)
        {
            self.blockers |= 1 << slot;
        }
    }
}

/// The required operations that are in progress when the one with index `level` returns.
#[derive(Clone, Default)]
pub(super) struct Window {
    pub(super) level: u32,
    /// The index and effect of the operation in each slot.
    pub(super) operations: Vec<(u32, Effect)>,
    pub(super) live: Slots,
    pub(super) observers: Slots,
    pub(super) blind: Slots,
    /// Sorted by assignment.
    pub(super) urgent: Vec<Urgent>,
    /// The slots of each blocker and of the operation that it blocks.
    ties: Vec<(Slots, Slots)>,
    arrived: usize,
    scheduled: usize,
}

impl Window {
    /// Returns the operations of `open` that no other one blocks.
    #[inline]
    pub(super) fn unblocked(&self, open: Slots) -> Slots {
        self.ties
            .iter()
            .filter(|(blocker, _)| open & blocker != 0)
            .fold(open, |set, (_, blocked)| set & !blocked)
    }

    /// Returns whether a pending class is blocked by an operation that is open or has yet to arrive.
    #[inline]
    pub(super) fn blocks_pending(&self, problem: &Problem<'_>, open: Slots, class: u32) -> bool {
        problem.instance.pending[class as usize].blocker.is_some_and(|blocker| {
            blocker >= self.level
                && (arrival(problem.instance, blocker) > self.level || open >> problem.slot(blocker) & 1 == 1)
        })
    }

    /// Adds the operations and needs that arrive at this level. Returns the slots of the operations.
    pub(super) fn admit(&mut self, problem: &Problem<'_>) -> Slots {
        let instance = problem.instance;
        let before = self.live;
        self.operations.resize(instance.slots.min(Slots::BITS) as usize, Default::default());
        while let Some(&(_, index)) = problem.arrivals.get(self.arrived).filter(|next| next.0 <= self.level) {
            self.arrived += 1;
            let effect = problem.effects[instance.required[index as usize].class as usize];
            self.operations[problem.slot(index)] = (index, effect);
            let bit = 1 << problem.slot(index);
            self.live |= bit;
            if let Some(blocker) = instance.blocker(index).filter(|&blocker| blocker >= self.level) {
                self.ties.push((1 << problem.slot(blocker), bit));
            }
            if effect.writes.mask == 0 {
                self.observers |= bit;
            } else if effect.needs.mask == 0 {
                self.blind |= bit;
            }
            for urgent in &mut self.urgent {
                urgent.add(instance, problem.slot(index), &(index, effect));
            }
        }
        while let Some(&(_, need)) = problem.needs.get(self.scheduled).filter(|next| next.0 <= self.level) {
            self.scheduled += 1;
            let pattern = problem.patterns[need.assignment as usize];
            let first_pending = problem.suppliers[need.assignment as usize].first();
            let mut urgent = Urgent {
                need,
                pattern,
                reader: 0,
                writers: 0,
                blockers: 0,
                has_pending_writer: first_pending
                    .is_some_and(|&class| instance.pending[class as usize].operations[0].0 <= need.reader),
            };
            for slot in slots(self.live) {
                urgent.add(instance, slot, &self.operations[slot]);
            }
            let position = self.urgent.partition_point(|other| other.need.assignment <= need.assignment);
            self.urgent.insert(position, urgent);
        }
        self.live & !before
    }

    /// Removes the operation that returns, and moves to the next level.
    pub(super) fn advance(&mut self, problem: &Problem<'_>) {
        let others = !(1 << problem.slot(self.level));
        self.live &= others;
        self.observers &= others;
        self.blind &= others;
        self.ties.retain(|(blocker, _)| blocker & others != 0);
        self.urgent.retain_mut(|urgent| {
            urgent.writers &= others;
            urgent.blockers &= others;
            urgent.need.reader != self.level
        });
        self.level += 1;
    }
}
