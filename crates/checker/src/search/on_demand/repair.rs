//! Looks for a linearization of registers by local search.
//!
//! ```text
//! w(x=1)  w(x=2,y=2)  r x→1 y→2     the read is violated, until one write moves past the other
//! ```
//!
//! Every required update has a place within its interval, so real-time order always holds, but results may be wrong. An
//! observer is *violated* if no state during its interval allows its result, and an update if the state before it does not. A
//! *move* picks an update near a violated operation, and puts it where the violations weigh least, with some noise. An
//! operation gains weight while it is violated, which leads out of local minima.
//!
//! Unlike the beam, this can revise a decision at any level without redoing later ones. That matters if many clients write
//! several registers, or if reads that are far apart compete for the same pending writes.

mod observers;
mod timeline;

use super::problem::{Pattern, Problem};
use crate::budget::POLL_INTERVAL;
use crate::schedule::Turn;
use crate::search::{Move, SearchResult};
use crate::table::{mix, to_u32};
use crate::{Budget, Limit};
use timeline::{Operation, Timeline};

/// The number of steps that take about as long as one configuration of the general search.
const STEPS_PER_CONFIGURATION: u64 = 32;

// These constants affect only the speed, and were tuned on the benchmark's grid.
/// The initial weight of a violation.
const BASE_WEIGHT: i64 = 64;
/// The weight that an operation gains with each move that is made for it.
const WEIGHT_GAIN: i64 = 6;
/// The number of moves after which weights lose a fifth of their gain.
const DECAY_INTERVAL: u64 = 20_000;
/// The difference in cost that makes a place half as likely to be chosen.
const TEMPERATURE: i64 = 18;
/// The cost of using a pending update.
const PENDING_COST: i64 = 16;
/// One in this many moves tries a pending write of a value that the violated operation needs.
const PENDING_ODDS: usize = 5;
/// One in this many other moves tries a required update from elsewhere, instead of one that is near.
const REQUIRED_ODDS: usize = 2;
/// One in this many of those does not insist on a needed value.
const ANY_ODDS: usize = 4;
/// One in this many moves for an operation with more than [`FORCE_THRESHOLD`] ignores the cost to the others.
const FORCE_ODDS: usize = 50;
const FORCE_THRESHOLD: i64 = 256;
/// The number of levels around a violated operation in which updates are moved for it.
const MARGIN: u32 = 10;

/// A search that can be paused.
pub(super) struct Repair {
    timeline: Timeline,
    /// The pending updates that write each assignment, in the order in which they become enabled.
    suppliers: Vec<Vec<usize>>,
    noise: Noise,
    moves: u64,
    candidates: Vec<usize>,
}

impl Repair {
    pub(super) fn new(problem: &Problem<'_>) -> Self {
        let timeline = Timeline::new(problem);
        let mut suppliers = vec![Vec::new(); problem.suppliers.len()];
        for (index, operation) in timeline.operations.iter().enumerate() {
            if let Move::Pending(_) = operation.step {
                for assignment in problem.assignments(operation.effect.writes) {
                    suppliers[assignment as usize].push(index);
                }
            }
        }
        Self { timeline, suppliers, noise: Noise(0), moves: 0, candidates: Vec::new() }
    }

    /// Continues the search for `slice` configurations. Also returns the work done.
    pub(super) fn run(
        &mut self,
        problem: &Problem<'_>,
        slice: u64,
        budget: &mut Budget<'_>,
    ) -> (Turn<SearchResult>, u64) {
        if self.timeline.bytes() > budget.memory {
            return (Turn::Paused(Limit::Memory), 0);
        }
        let start = self.timeline.steps;
        let mut next_poll = 0;
        loop {
            let violated = self.pick_violated();
            let explored = (self.timeline.steps - start).div_ceil(STEPS_PER_CONFIGURATION);
            let Some(violated) = violated else {
                let order = problem.replay(&self.timeline.updates(), problem.instance.len());
                return (Turn::Decided(SearchResult::Linearizable(order)), explored);
            };
            if explored >= budget.configurations.min(slice) {
                return (Turn::Paused(Limit::Configurations), explored);
            }
            if explored >= next_poll {
                next_poll = explored + POLL_INTERVAL;
                if budget.stopped() {
                    return (Turn::Paused(Limit::Stopped), explored);
                }
            }
            self.move_for(problem, violated);
        }
    }

    /// Returns the indices of the required operations that have been violated the most, worst first.
    pub(super) fn suspects(&self) -> Vec<u32> {
        let entry = |operation: &Operation| match operation.step {
            Move::Required(index) if operation.weight > BASE_WEIGHT => Some((-operation.weight, index)),
            _ => None,
        };
        let mut suspects: Vec<(i64, u32)> = self.timeline.operations.iter().filter_map(entry).collect();
        suspects.sort_unstable();
        suspects.into_iter().map(|(_, index)| index).collect()
    }

    /// Returns a random violated operation, or `None` if the timeline is a linearization.
    fn pick_violated(&mut self) -> Option<usize> {
        loop {
            if self.timeline.flagged.is_empty() && !self.timeline.flag_violated() {
                return None;
            }
            let position = self.noise.below(self.timeline.flagged.len());
            if let Some(index) = self.timeline.confirm(position) {
                return Some(index);
            }
        }
    }

    fn move_for(&mut self, problem: &Problem<'_>, violated: usize) {
        self.moves += 1;
        if self.moves.is_multiple_of(DECAY_INTERVAL) {
            for operation in &mut self.timeline.operations {
                operation.weight -= (operation.weight - BASE_WEIGHT) / 5;
            }
        }
        self.timeline.operations[violated].weight += WEIGHT_GAIN;
        let operation = self.timeline.operations[violated];
        let mut needs = operation.effect.needs;
        if operation.effect.is_negated {
            // A rejected compare-and-set concerns the only register. Any other value will do, so aim at a random one.
            needs.bits = self.noise.below(problem.fields[0].1.len()) as u64;
        }
        let (first, last) = operation.levels();
        if operation.weight > FORCE_THRESHOLD && self.noise.one_in(FORCE_ODDS) {
            let level = first + to_u32(self.noise.below((last - first) as usize + 1));
            return self.force(needs, level);
        }
        let first = first.saturating_sub(MARGIN);
        if let Some(update) = self.pick_update(problem, needs, first, last) {
            self.relocate(update, first, last);
        }
    }

    /// Returns a random update that may help an operation with these needs between these levels.
    fn pick_update(&mut self, problem: &Problem<'_>, needs: Pattern, first: u32, last: u32) -> Option<usize> {
        let operations = &self.timeline.operations;
        self.candidates.clear();
        if self.noise.one_in(PENDING_ODDS) {
            for assignment in problem.assignments(needs) {
                let suppliers = &self.suppliers[assignment as usize];
                let enabled = suppliers.partition_point(|&supplier| operations[supplier].earliest <= last);
                self.candidates.extend(self.noise.choose(&suppliers[..enabled]));
            }
        }
        if self.candidates.is_empty() && self.noise.one_in(REQUIRED_ODDS) {
            let is_any_wanted = self.noise.one_in(ANY_ODDS);
            let is_wanted = |&index: &usize| {
                let writes = operations[index].effect.writes;
                let common = writes.mask & needs.mask;
                let is_shared =
                    |(mask, _): &(u64, _)| common & mask != 0 && (writes.bits ^ needs.bits) & mask == 0;
                common != 0 && (is_any_wanted || problem.fields.iter().any(is_shared))
            };
            self.candidates.extend(self.timeline.overlapping(first, last).filter(is_wanted));
        }
        if self.candidates.is_empty() {
            self.candidates.extend(self.timeline.placed(first, last + MARGIN));
        }
        self.noise.choose(&self.candidates)
    }

    /// Moves an update to a cheap place. A pending one stays at its level, comes between these levels, or is dropped.
    fn relocate(&mut self, update: usize, first: u32, last: u32) {
        let previous = self.timeline.remove(update);
        let operation = self.timeline.operations[update];
        let mut find_place =
            |first, last| self.timeline.find_place(update, first, last, |cost| self.noise.perturb(cost));
        let place = if let Move::Required(_) = operation.step {
            find_place(operation.earliest, operation.latest).1
        } else {
            let stay = previous.map(|level| find_place(level, level));
            let come = find_place(first.max(operation.earliest), last.max(operation.earliest));
            let (cost, place) = stay.filter(|stay| stay.0 < come.0).unwrap_or(come);
            if self.noise.perturb(-PENDING_COST) < cost {
                return;
            }
            place
        };
        self.timeline.insert(update, place);
    }

    /// Gathers required updates at the start of a level, whatever that costs, until `goal` holds after them or none helps.
    /// This crosses plateaus on which no single move lowers the cost.
    fn force(&mut self, mut goal: Pattern, level: u32) {
        while !goal.matches(self.timeline.start_of(level).1) {
            let operations = &self.timeline.operations;
            let supplies = |&index: &usize| operations[index].effect.writes.supplies(goal);
            self.candidates.clear();
            self.candidates.extend(self.timeline.overlapping(level, level).filter(supplies));
            let Some(update) = self.noise.choose(&self.candidates) else { return };
            let written = operations[update].effect.writes.mask;
            goal = Pattern { mask: goal.mask & !written, bits: goal.bits & !written };
            self.timeline.remove(update);
            self.timeline.insert(update, self.timeline.start_of(level).0);
            self.timeline.flag_near(update);
        }
    }
}

/// A deterministic source of pseudorandom choices.
struct Noise(u64);

impl Noise {
    fn draw(&mut self) -> u64 {
        self.0 += 1;
        mix(mix(1, self.0), self.0)
    }

    fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.draw() % bound as u64).expect("the result is below the bound")
    }

    fn one_in(&mut self, odds: usize) -> bool {
        self.below(odds) == 0
    }

    fn choose(&mut self, choices: &[usize]) -> Option<usize> {
        (!choices.is_empty()).then(|| choices[self.below(choices.len())])
    }

    /// Subtracts an exponentially distributed amount, and scales the result so that ties are rare.
    fn perturb(&mut self, cost: i64) -> i64 {
        let bits = self.draw();
        let fraction = i64::from(bits.to_be_bytes()[0]);
        256 * cost - TEMPERATURE * (256 * i64::from(bits.trailing_zeros()) + fraction)
    }
}
