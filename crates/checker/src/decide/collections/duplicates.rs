//! Checks a collection with duplicate values by matching each remove to the insert of one copy.
//!
//! ```text
//! enqueue a, enqueue a, dequeue → a     the first copy was removed; the second remains
//! ```
//!
//! The specialized algorithms require unique values. But two clients may happen to insert the same value, and
//! that should not force a search of the entire history. A linearization determines which copy each remove
//! took. So a history is linearizable if and only if it is linearizable under some *matching* of removes to
//! inserts for each duplicated value.
//!
//! - *Matchings.* A remove cannot return before its insert is called. Copies are interchangeable, so an
//!   insert that is called and returns no later than another can be assumed to come first, and likewise for
//!   removes. A queue then removes the first copy first, and a priority queue can be assumed to. A stack
//!   cannot remove the lower of two copies first if both were present before either was removed.
//! - *Backtracking.* Each value starts with its most likely matching. A contradiction that involves no
//!   duplicated value holds under every matching. Otherwise, every matching of one value in the contradiction
//!   is tried while the matchings of the other values stay the same, stopping early at a contradiction that
//!   does not involve that value. The union of all these contradictions proves that the history is not
//!   linearizable.
//!
//! If a value has many overlapping copies, this gives up after a few attempts and the caller falls back to
//! the general search.

use anachron_sorted::SortedMap;
use anachron_vocabulary::OperationId;

use super::dispatch::ObjectVerdict;
use super::{Action, BuildError, CheckFn, Collection, Event};
use crate::Budget;
use crate::table::to_u32;

/// The maximum number of matchings to try for one value.
const MAX_MATCHINGS: usize = 24;
/// The maximum number of insert-remove pairs to try while enumerating the matchings of one value, beyond one
/// pair per copy.
const MAX_PAIRS: usize = 4_000;
/// The limit on operations visited in total, while both enumerating and checking matchings.
const MAX_WORK: usize = 20_000_000;
/// The number of comparisons between copies after which the budget is polled.
const COMPARISONS_PER_POLL: usize = 100_000;

/// The order in which a collection removes copies of one value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RemovalOrder {
    Fifo,
    Lifo,
    Any,
}

/// The indices of the events that insert and remove one value.
#[derive(Clone, Debug, Default)]
struct Copies {
    inserts: Vec<usize>,
    removes: Vec<usize>,
}

/// For each remove of a value, the index of its insert among that value's inserts.
type Matching = Vec<usize>;

/// Checks a collection with duplicate values. Returns `None` if there are too many matchings, a work limit is
/// reached, `check` is inconclusive, or the budget requests a stop.
pub(super) fn decide(
    events: &[Event],
    removal_order: RemovalOrder,
    check: CheckFn,
    budget: &mut Budget<'_>,
) -> Option<ObjectVerdict> {
    let mut by_value: SortedMap<u32, Copies> = SortedMap::new();
    for (index, event) in events.iter().enumerate() {
        match event.action {
            Action::Insert { value, .. } => by_value.entry(value).or_default().inserts.push(index),
            Action::Remove { value } if event.returned.is_some() => {
                by_value.entry(value).or_default().removes.push(index);
            }
            _ => {}
        }
    }
    let value_id_bound = to_u32(events.len()) + by_value.keys().max().map_or(0, |&value| value + 1);
    let mut copies: Vec<Copies> = by_value.into_values().filter(|copies| copies.inserts.len() > 1).collect();
    for copies in &mut copies {
        for list in [&mut copies.inserts, &mut copies.removes] {
            anachron_sorted::by_key(list, |&index| {
                (events[index].call, return_time(&events[index]), events[index].id)
            });
        }
    }
    let mut group_of_operation: Vec<(OperationId, usize)> = Vec::new();
    for (group, copies) in copies.iter().enumerate() {
        let indices = copies.inserts.iter().chain(&copies.removes);
        if copies.removes.len() > copies.inserts.len() {
            return Some(ObjectVerdict::Contradiction(indices.map(|&index| events[index].id).collect()));
        }
        group_of_operation.extend(indices.map(|&index| (events[index].id, group)));
    }
    let has_pending =
        events.iter().any(|event| event.returned.is_none() && !matches!(event.action, Action::Insert { .. }));
    let mut solver = Solver {
        events,
        removal_order,
        check,
        copies,
        group_of_operation: group_of_operation.into_iter().collect(),
        has_pending,
        value_id_bound,
        work_left: MAX_WORK,
        budget,
    };
    let mut chosen = Vec::with_capacity(solver.copies.len());
    for group in 0..solver.copies.len() {
        match solver.matchings(group, 1)?.pop() {
            Some(matching) => chosen.push(matching),
            None => return Some(ObjectVerdict::Contradiction(solver.operations_of(group))),
        }
    }
    let mut is_fixed = vec![false; chosen.len()];
    let attempt = solver.decide(&mut chosen, &mut is_fixed)?;
    Some(match attempt {
        Attempt::Linearizable(order) => ObjectVerdict::Linearizable(order),
        Attempt::Contradiction { mut operations, groups } => {
            operations.extend(groups.iter().flat_map(|&group| solver.operations_of(group)));
            operations.sort_unstable();
            operations.dedup();
            ObjectVerdict::Contradiction(operations)
        }
    })
}

/// The result of checking under a choice of matchings.
enum Attempt {
    Linearizable(Vec<OperationId>),
    /// Operations that are not linearizable, and the indices in `Solver::copies` of the duplicated values
    /// that they involve.
    Contradiction {
        operations: Vec<OperationId>,
        groups: Vec<usize>,
    },
}

/// The backtracking search over the matchings of all duplicated values.
struct Solver<'a, 'b> {
    events: &'a [Event],
    removal_order: RemovalOrder,
    check: CheckFn,
    /// The values that are inserted more than once. A *group* is an index into this list.
    copies: Vec<Copies>,
    group_of_operation: SortedMap<OperationId, usize>,
    /// Whether any remove is pending.
    has_pending: bool,
    /// An upper bound on value IDs. The last `events.len()` IDs below it are free to be assigned to copies.
    value_id_bound: u32,
    work_left: usize,
    budget: &'a mut Budget<'b>,
}

impl Solver<'_, '_> {
    fn operations_of(&self, group: usize) -> Vec<OperationId> {
        let Copies { inserts, removes } = &self.copies[group];
        inserts.iter().chain(removes).map(|&index| self.events[index].id).collect()
    }

    /// Checks the chosen matchings, and backtracks over the unfixed values that appear in a contradiction.
    fn decide(&mut self, chosen: &mut [Matching], is_fixed: &mut [bool]) -> Option<Attempt> {
        let (mut operations, mut groups) = match self.try_matchings(chosen)? {
            Attempt::Linearizable(order) => return Some(Attempt::Linearizable(order)),
            Attempt::Contradiction { operations, groups } => (operations, groups),
        };
        let Some(&branch) = groups.iter().find(|&&group| !is_fixed[group]) else {
            return Some(Attempt::Contradiction { operations, groups });
        };
        let original = chosen[branch].clone();
        is_fixed[branch] = true;
        for matching in self.matchings(branch, MAX_MATCHINGS)? {
            chosen[branch] = matching;
            match self.decide(chosen, is_fixed)? {
                Attempt::Linearizable(order) => return Some(Attempt::Linearizable(order)),
                contradiction @ Attempt::Contradiction { .. } if !contradiction.involves(branch) => {
                    (is_fixed[branch], chosen[branch]) = (false, original);
                    return Some(contradiction);
                }
                Attempt::Contradiction { operations: more_operations, groups: more_groups } => {
                    operations.extend(more_operations);
                    groups.extend(more_groups);
                }
            }
        }
        (is_fixed[branch], chosen[branch]) = (false, original);
        groups.sort_unstable();
        groups.dedup();
        operations.sort_unstable();
        operations.dedup();
        Some(Attempt::Contradiction { operations, groups })
    }

    /// Gives each copy a unique value according to `chosen`, and checks the resulting collection.
    fn try_matchings(&mut self, chosen: &[Matching]) -> Option<Attempt> {
        self.work_left = self.work_left.checked_sub(self.events.len())?;
        if self.budget.stopped() {
            return None;
        }
        let mut events = self.events.to_vec();
        let mut fresh_value = self.value_id_bound - to_u32(self.events.len());
        for (copies, matching) in self.copies.iter().zip(chosen) {
            for &insert in &copies.inserts {
                let Action::Insert { value, .. } = &mut events[insert].action else {
                    unreachable!("`inserts` lists only inserts");
                };
                *value = fresh_value;
                fresh_value += 1;
            }
            let first = fresh_value - to_u32(copies.inserts.len());
            for (&remove, &insert) in copies.removes.iter().zip(matching) {
                events[remove].action = Action::Remove { value: first + to_u32(insert) };
            }
        }
        let operations = match Collection::from_events(&events) {
            Ok(collection) => match (self.check)(&collection)? {
                super::CollectionVerdict::Order(order) => return Some(Attempt::Linearizable(order)),
                super::CollectionVerdict::Clash(contradiction) => contradiction.operations(&collection),
            },
            Err(BuildError::Clash(operations)) => operations,
            Err(BuildError::NotUnique) => unreachable!("each copy has a fresh value"),
        };
        let mut groups: Vec<usize> =
            operations.iter().filter_map(|id| self.group_of_operation.get(id)).copied().collect();
        groups.sort_unstable();
        groups.dedup();
        Some(Attempt::Contradiction { operations, groups })
    }

    /// Returns a value's matchings, the most likely first, or `None` if there are more than `limit` or the
    /// enumeration reaches a work limit. With a `limit` of 1, returns the first matching even if there are
    /// others.
    fn matchings(&mut self, group: usize, limit: usize) -> Option<Vec<Matching>> {
        let mut search = MatchingSearch {
            inserts: self.copies[group].inserts.iter().map(|&index| &self.events[index]).collect(),
            removes: self.copies[group].removes.iter().map(|&index| &self.events[index]).collect(),
            removal_order: self.removal_order,
            is_strict_fifo: self.removal_order == RemovalOrder::Fifo && !self.has_pending,
            limit,
            is_matched: vec![false; self.copies[group].inserts.len()],
            work_left: self.work_left,
            pairs_left: MAX_PAIRS + self.copies[group].inserts.len(),
            found: Vec::new(),
            comparisons_since_poll: 0,
            budget: self.budget,
        };
        let is_complete = search.extend(&mut Vec::new());
        self.work_left = search.work_left;
        (is_complete || limit == 1).then_some(search.found).filter(|found| is_complete || !found.is_empty())
    }
}

impl Attempt {
    fn involves(&self, group: usize) -> bool {
        matches!(self, Self::Contradiction { groups, .. } if groups.contains(&group))
    }
}

/// The search for the matchings of one value.
struct MatchingSearch<'a, 'b> {
    inserts: Vec<&'a Event>,
    removes: Vec<&'a Event>,
    removal_order: RemovalOrder,
    /// Whether every earlier copy must be matched before a later one is, as in a queue without pending
    /// removes.
    is_strict_fifo: bool,
    limit: usize,
    /// Whether the current matching uses each insert.
    is_matched: Vec<bool>,
    /// The number of operations that may still be visited.
    work_left: usize,
    pairs_left: usize,
    found: Vec<Matching>,
    /// Comparisons since the last poll of the budget.
    comparisons_since_poll: usize,
    budget: &'a mut Budget<'b>,
}

/// Returns the time of the return, or `i64::MAX` for a pending operation.
fn return_time(event: &Event) -> i64 {
    event.returned.unwrap_or(i64::MAX)
}

/// Returns whether `first` can be assumed to precede `second`, given that they are interchangeable.
fn comes_first(first: &Event, second: &Event) -> bool {
    (first.call, return_time(first), first.id) < (second.call, return_time(second), second.id)
        && return_time(first) <= return_time(second)
}

impl MatchingSearch<'_, '_> {
    /// Enumerates the matchings that extend `matching`. Returns `false` if it stopped early, because it
    /// reached a limit or the budget requested a stop.
    fn extend(&mut self, matching: &mut Matching) -> bool {
        let Some(&remove) = self.removes.get(matching.len()) else {
            if self.found.len() == self.limit {
                return false;
            }
            self.found.push(matching.clone());
            return true;
        };
        let Some(work_left) = self.work_left.checked_sub(self.inserts.len()) else { return false };
        self.work_left = work_left;
        let split = match self.removal_order {
            // For a stack, start with the latest insert that was called by the time of the remove's call.
            RemovalOrder::Lifo => self.inserts.partition_point(|insert| insert.call <= remove.call),
            RemovalOrder::Fifo | RemovalOrder::Any => 0,
        };
        for insert in (0..split).rev().chain(split..self.inserts.len()) {
            if self.is_matched[insert] || self.inserts[insert].call > return_time(remove) {
                continue;
            }
            let Some(work_left) = self.work_left.checked_sub(matching.len()) else { return false };
            self.work_left = work_left;
            self.comparisons_since_poll += self.inserts.len();
            if self.comparisons_since_poll >= COMPARISONS_PER_POLL {
                self.comparisons_since_poll = 0;
                if self.budget.stopped() {
                    return false;
                }
            }
            let is_compatible =
                |other| self.are_compatible((matching[other], other), (insert, matching.len()));
            if !(0..matching.len()).all(is_compatible) || self.skips_earlier_copy(matching, insert) {
                continue;
            }
            let Some(pairs_left) = self.pairs_left.checked_sub(1) else { return false };
            self.pairs_left = pairs_left;
            matching.push(insert);
            self.is_matched[insert] = true;
            let is_complete = self.extend(matching);
            self.is_matched[insert] = false;
            matching.pop();
            if !is_complete {
                return false;
            }
        }
        true
    }

    /// Returns whether matching the next remove to `insert` would overtake an earlier copy whose insert
    /// completed and which no remove has taken yet. Always returns `false` unless `is_strict_fifo` is set and
    /// that remove can be assumed to precede all remaining removes.
    fn skips_earlier_copy(&self, matching: &Matching, insert: usize) -> bool {
        let remove = self.removes[matching.len()];
        let is_skipped = |&other: &usize| {
            self.inserts[other].returned.is_some()
                && comes_first(self.inserts[other], self.inserts[insert])
                && !self.is_matched[other]
        };
        self.is_strict_fifo
            && self.removes[matching.len() + 1..].iter().all(|later| comes_first(remove, later))
            && (0..insert).any(|other| is_skipped(&other))
    }

    /// Returns whether two `(insert, remove)` pairs can be in the same matching.
    fn are_compatible(&self, first: (usize, usize), second: (usize, usize)) -> bool {
        let pair = |(insert, remove): (usize, usize)| (self.inserts[insert], self.removes[remove]);
        let is_allowed = |(insert, remove): (&Event, &Event),
                          (later_insert, later_remove): (&Event, &Event)| {
            match self.removal_order {
                RemovalOrder::Fifo | RemovalOrder::Any => {
                    !(comes_first(insert, later_insert) && comes_first(later_remove, remove))
                }
                RemovalOrder::Lifo => {
                    !(return_time(insert) < later_insert.call
                        && return_time(later_insert) < remove.call
                        && return_time(remove) < later_remove.call)
                }
            }
        };
        is_allowed(pair(first), pair(second)) && is_allowed(pair(second), pair(first))
    }
}
