//! Searches for the linearization that a counter with many different amounts most likely went through.
//!
//! ```text
//! counter at 10, read → 47, increments of -60 to 80 in flight     +37 alone is likelier than +80 -60 +17
//! ```
//!
//! With ten such increments in flight, some subset explains almost any read, and a wrong choice fails only several reads
//! later. This search therefore applies one increment at a time. A *layer* has the configurations with the best [`Odds`] among
//! those that have applied equally many required increments. If one is empty, the search goes back and doubles its width.
//!
//! Every move is legal, so a linearization is certain. The search never proves a violation.

use std::cmp::Reverse;
use std::collections::VecDeque;

use anachron_vocabulary::OperationId;

use super::Counter;
use super::odds::{Level, Odds, Slots, UNIT};
use crate::memory::bytes;
use crate::search::SearchResult;
use crate::table::{IndexTable, hash_of, to_u32};
use crate::{Budget, Limit};

/// The score for reaching a count that an operation has observed, and for each further one that has.
const FIRST_OBSERVER: i64 = 9 * UNIT / 2;
const FURTHER_OBSERVER: i64 = UNIT;
/// After its nth doubling of the width, the search goes back n + 1 times this many layers.
const REWIND: usize = 24;
/// Past an obstacle, the width is halved after this many layers.
const RECOVERY: usize = 8;
/// The most pending increments between two required ones.
const MAX_PENDING_IN_A_ROW: usize = 8;

/// The number of configurations in a layer, and how often an obstacle may double it.
#[derive(Clone, Copy)]
pub(super) struct Width {
    pub(super) initial: usize,
    pub(super) max_doublings: usize,
}

#[derive(Clone, Copy)]
struct Configuration {
    count: i64,
    /// The index of the first required operation that is not linearized.
    level: u32,
    /// The operations of that level that are not linearized.
    open: Slots,
    /// The score at time `t` is `slope * t + offset`.
    slope: i64,
    offset: i64,
    /// The last increment that is stored in [`Search::links`], and the one after it.
    link: Option<u32>,
    unlinked: Option<u32>,
}

impl Configuration {
    fn start(count: i64, odds: &Odds, on_take: &mut impl FnMut(OperationId)) -> Self {
        let open = odds.levels[0].admitted;
        let mut start = Self { count, level: 0, open, slope: 0, offset: 0, link: None, unlinked: None };
        start.take_reads(odds, on_take);
        start
    }

    fn key(&self) -> (i64, u32, Slots) {
        (self.count, self.level, self.open)
    }

    fn score(&self, time: i64) -> i64 {
        self.slope * time + self.offset
    }

    /// Linearizes an open increment, and then the reads of the new count.
    fn apply(&mut self, index: u32, time: i64, odds: &Odds, on_take: &mut impl FnMut(OperationId)) {
        let increment = &odds.candidates[index as usize];
        on_take(increment.id);
        self.count += increment.effect.amount;
        self.open &= !increment.slot;
        self.unlinked = Some(index);

        self.offset += increment.offset + increment.effect.before.map_or(0, |_| FIRST_OBSERVER);
        if increment.is_pending {
            // Its delay ends here, so its score no longer changes.
            self.offset += increment.slope * time;
        } else {
            self.slope += increment.slope;
        }
        self.take_reads(odds, on_take);
    }

    /// Linearizes the reads of the current count, including those that this enables.
    fn take_reads(&mut self, odds: &Odds, on_take: &mut impl FnMut(OperationId)) {
        let mut reward = FIRST_OBSERVER;
        let mut unexamined = self.open;
        while let Some(level) = odds.levels.get(self.level as usize) {
            let reads = if level.may_read(self.count) { unexamined & level.reads } else { 0 };
            for read in level.occupants(reads).map(|index| &odds.candidates[index as usize]) {
                if read.effect.accepts(self.count) {
                    on_take(read.id);
                    self.open &= !read.slot;
                    self.slope += read.slope;
                    self.offset += read.offset + std::mem::replace(&mut reward, FURTHER_OBSERVER);
                }
            }
            // A required operation that returns at this level must be linearized before the next level starts.
            if self.open & level.expiring & !level.pending != 0 {
                return;
            }

            // The next level frees the expired slots, and admits the operations that are called in it.
            self.level += 1;
            unexamined = odds.levels.get(self.level as usize).map_or(0, |next| next.admitted);
            self.open = (self.open & !level.expiring) | unexamined;
        }
    }
}

/// Approximates the score of reaching a configuration in either of two ways, which is `ln(exp(a) + exp(b))`.
fn add_odds(a: i64, b: i64) -> i64 {
    const LN_2: i64 = 7 * UNIT / 10;
    a.max(b) + (LN_2 - (a - b).abs() / 3).max(0)
}

struct Search<'a> {
    odds: &'a Odds,
    /// The search tree, as pairs of a parent and an increment.
    links: Vec<(Option<u32>, u32)>,
    furthest: Configuration,
    explored: u64,
    /// The width and the estimated time of the layer that is being built.
    width: usize,
    time: i64,
}

/// Returns the result and the number of configurations explored, or `None` if the history is unsuitable.
pub(super) fn search(
    counter: &Counter<'_>,
    width: Width,
    budget: &mut Budget<'_>,
) -> Option<(SearchResult, u64)> {
    let memory =
        budget.memory.checked_sub(counter.effects.len().saturating_mul(Odds::BYTES_PER_OPERATION))?;
    let odds = &Odds::new(counter)?;
    let furthest = Configuration::start(counter.initial, odds, &mut drop);
    let mut search = Search { odds, links: Vec::new(), furthest, explored: 0, width: width.initial, time: 0 };

    let outcome = search.run(width, memory, budget);
    let longest = search.longest_order(counter.initial);
    let result = match outcome {
        Ok(()) => SearchResult::Linearizable(longest),
        Err(limit) => SearchResult::LimitReached { limit, longest, linearized: search.furthest.level },
    };
    Some((result, search.explored))
}

impl Search<'_> {
    /// Builds layers until `furthest` has linearized every required operation.
    fn run(&mut self, width: Width, memory: usize, budget: &mut Budget<'_>) -> Result<(), Limit> {
        let mut recent = VecDeque::from([self.with_pending(vec![self.furthest])]);
        // The number of the latest layer, and of the highest that has been empty.
        let (mut depth, mut obstacle) = (0_usize, 0);
        let mut doublings = 0;
        while (self.furthest.level as usize) < self.odds.levels.len() {
            let layer = recent.back().expect("the oldest layer is never undone");
            if layer.is_empty() {
                if doublings == width.max_doublings {
                    return Err(Limit::Configurations);
                }
                doublings += 1;
                obstacle = depth.max(obstacle);
                depth -= rewind(&mut recent, doublings);
                continue;
            }

            // Leave room for the successors of the layer, and for `links` to double.
            let successors = Slots::BITS as usize * bytes(layer);
            if recent.iter().map(bytes).sum::<usize>() + successors + 2 * bytes(&self.links) > memory {
                return Err(Limit::Memory);
            }
            self.charge(layer.len(), budget)?;

            if depth > obstacle && depth.is_multiple_of(RECOVERY) {
                doublings = doublings.saturating_sub(1);
            }
            depth += 1;
            self.width = width.initial << doublings;
            self.time = self.odds.time_after(depth);
            let mut next = Vec::new();
            self.extend(&mut next, layer, |level| level.increments);
            recent.push_back(self.with_pending(next));
            if recent.len() > REWIND * (width.max_doublings + 2) {
                recent.pop_front();
            }
        }
        Ok(())
    }

    fn charge(&mut self, configurations: usize, budget: &mut Budget<'_>) -> Result<(), Limit> {
        if configurations as u64 > budget.configurations - self.explored {
            return Err(Limit::Configurations);
        }
        self.explored += configurations as u64;
        budget.poll()
    }

    /// Completes a layer with the configurations that pending increments lead to.
    fn with_pending(&mut self, mut layer: Vec<Configuration>) -> Vec<Configuration> {
        let mut parents = layer.clone();
        for _ in 0..MAX_PENDING_IN_A_ROW {
            parents = self.extend(&mut layer, &parents, |level| level.pending);
            if parents.is_empty() {
                break;
            }
        }
        layer.shrink_to_fit();
        layer
    }

    /// Adds the configurations that one of the `moves` leads to from `parents`. Returns those that stay in the layer.
    fn extend(
        &mut self,
        layer: &mut Vec<Configuration>,
        parents: &[Configuration],
        moves: fn(&Level) -> Slots,
    ) -> Vec<Configuration> {
        let Self { odds, time, width, .. } = *self;
        let mut positions = IndexTable::default();
        for (position, known) in layer.iter().enumerate() {
            positions.find_or_insert(hash_of(&known.key()), to_u32(position), |_| false);
        }
        // A configuration that is well below the worst of a full layer would not stay.
        let threshold = match layer.iter().map(|known| known.score(time)).min() {
            Some(worst) if layer.len() >= width => worst - UNIT,
            _ => i64::MIN,
        };

        for parent in parents {
            let Some(level) = odds.levels.get(parent.level as usize) else { continue };
            let increments = level.occupants(parent.open & moves(level));
            for index in
                increments.filter(|&index| odds.candidates[index as usize].effect.accepts(parent.count))
            {
                let mut next = *parent;
                next.apply(index, time, odds, &mut drop);
                if next.level > self.furthest.level {
                    self.furthest = next;
                }
                if next.score(time) >= threshold {
                    merge(layer, &mut positions, &next);
                }
            }
        }
        self.keep_best(layer)
    }

    /// Narrows a layer to its width, and links its new configurations. Returns those.
    fn keep_best(&mut self, layer: &mut Vec<Configuration>) -> Vec<Configuration> {
        if layer.len() > self.width {
            // Positions break ties, so the result does not depend on the selection algorithm.
            let ranks: Vec<_> =
                layer.iter().map(|known| Reverse(known.score(self.time))).zip(0_u32..).collect();
            let cutoff = *ranks.clone().select_nth_unstable(self.width).1;
            *layer =
                layer.iter().zip(ranks).filter(|(_, rank)| *rank < cutoff).map(|(known, _)| *known).collect();
        }

        let mut new = Vec::new();
        for configuration in layer {
            if let Some(increment) = configuration.unlinked.take() {
                self.links.push((configuration.link, increment));
                configuration.link = Some(to_u32(self.links.len() - 1));
                new.push(*configuration);
            }
        }
        new
    }

    /// Replays the increments that led to `furthest`, which restores the reads between them.
    fn longest_order(&self, initial: i64) -> Vec<OperationId> {
        let links = std::iter::successors(self.furthest.link, |&link| self.links[link as usize].0);
        let increments: Vec<u32> = links.map(|link| self.links[link as usize].1).collect();

        let mut order = Vec::new();
        let mut configuration = Configuration::start(initial, self.odds, &mut |id| order.push(id));
        for increment in increments.into_iter().rev().chain(self.furthest.unlinked) {
            configuration.apply(increment, 0, self.odds, &mut |id| order.push(id));
        }
        order
    }
}

/// Undoes the latest layers, but never the oldest. Returns their number.
fn rewind(recent: &mut VecDeque<Vec<Configuration>>, doublings: usize) -> usize {
    let distance = (REWIND * (doublings + 1)).min(recent.len() - 1);
    recent.truncate(recent.len() - distance);
    distance
}

/// Adds a configuration to a layer, or its odds to those of an equal one. Equal configurations have the same slope.
fn merge(layer: &mut Vec<Configuration>, positions: &mut IndexTable, new: &Configuration) {
    let key = new.key();
    match positions
        .find_or_insert(hash_of(&key), to_u32(layer.len()), |known| layer[known as usize].key() == key)
    {
        (known, true) => layer[known as usize].offset = add_odds(layer[known as usize].offset, new.offset),
        (_, false) => layer.push(*new),
    }
}
