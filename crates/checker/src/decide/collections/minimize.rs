//! Minimizes a contradiction by dropping values and empty removes.
//!
//! By the projection lemma (see the parent module), a linearizable history stays linearizable when an item
//! (all operations on one value, or one empty remove) is dropped. An item that a contradiction needs is
//! therefore also needed by every smaller contradiction within it, so one pass over single items is enough.
//! Larger chunks are tried first for speed (delta debugging: Zeller and Hildebrandt 2002).

use anachron_vocabulary::OperationId;

use super::{Collection, CollectionVerdict, Contradiction};

/// An algorithm's result, before its contradiction is minimized and the relevant pending removes are added.
pub(super) enum RawVerdict {
    /// A linearization.
    Linearizable(Vec<OperationId>),
    /// Items that are not linearizable, regardless of what the collection's pending removes did.
    Contradiction(Contradiction),
    /// A contradiction that consists of one blocked item and a minimal cover of its interval by the values
    /// that block it. An item is *blocked* if its remove cannot take effect at any point in its interval,
    /// because some other value is certainly present there.
    Blocked(Contradiction, Item),
}

/// A value or an empty remove, identified by its index in the collection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Item {
    Element(usize),
    Empty(usize),
}

/// A function that checks one kind of collection without minimizing its contradiction.
type RawCheckFn = fn(&Collection) -> Option<RawVerdict>;

/// The total number of items that may be rechecked before minimization gives up.
const MAX_WORK: usize = 4_000_000;

/// Runs `decide`, and minimizes the contradiction if it finds one.
pub(super) fn check_and_minimize(collection: &Collection, decide: RawCheckFn) -> Option<CollectionVerdict> {
    let mut minimizer = Minimizer { collection, decide, work_left: MAX_WORK };
    let verdict = match decide(collection)? {
        RawVerdict::Linearizable(order) => return Some(CollectionVerdict::Order(order)),
        // Prefer a contradiction among removed values, which is usually smaller than one that depends on
        // counting pending removes.
        RawVerdict::Contradiction(contradiction) if minimizer.needs_pending(&contradiction) => {
            match minimizer.check_subset(removed_only(collection)) {
                Some(verdict @ (RawVerdict::Contradiction(_) | RawVerdict::Blocked(..))) => verdict,
                _ => RawVerdict::Contradiction(contradiction),
            }
        }
        verdict => verdict,
    };
    let mut contradiction = minimizer.minimize(verdict);
    if minimizer.needs_pending(&contradiction) {
        contradiction.pending = minimizer.relevant_removes(&contradiction);
    }
    Some(CollectionVerdict::Clash(contradiction))
}

/// Returns all values that are known to be removed, and all empty removes.
fn removed_only(collection: &Collection) -> Contradiction {
    let mut contradiction = Contradiction::full(collection);
    contradiction.elements.retain(|&index| collection.elements[index].remove.is_some());
    contradiction
}

struct Minimizer<'a> {
    collection: &'a Collection,
    decide: RawCheckFn,
    work_left: usize,
}

impl Minimizer<'_> {
    fn minimize(&mut self, mut verdict: RawVerdict) -> Contradiction {
        while let RawVerdict::Blocked(contradiction, blocked) = verdict {
            let mut items = items(&contradiction);
            items.retain(|&item| item != blocked);
            verdict = match self.check_subset(from_items(&items)) {
                Some(smaller @ (RawVerdict::Contradiction(_) | RawVerdict::Blocked(..))) => smaller,
                rest => return Contradiction { minimal: rest.is_some(), ..contradiction },
            };
        }
        let RawVerdict::Contradiction(contradiction) = verdict else {
            unreachable!("only contradictions are minimized")
        };
        let mut items = items(&contradiction);
        let mut minimal = true;
        let mut chunk_size = items.len().next_power_of_two() / 2;
        while chunk_size > 0 {
            let mut start = 0;
            while start < items.len() {
                let next = items[start];
                let mut rest = items.clone();
                rest.drain(start..items.len().min(start + chunk_size));
                match self.check_subset(from_items(&rest)) {
                    Some(blocked @ RawVerdict::Blocked(..)) => return self.minimize(blocked),
                    // The new contradiction is often smaller still. It contains every item before `next` that
                    // could not be dropped.
                    Some(RawVerdict::Contradiction(smaller)) => {
                        items = self::items(&smaller);
                        start = items.partition_point(|&item| item < next);
                    }
                    Some(RawVerdict::Linearizable(_)) => start += chunk_size,
                    None => {
                        minimal &= chunk_size > 1;
                        start += chunk_size;
                    }
                }
            }
            chunk_size /= 2;
        }
        Contradiction { minimal, ..from_items(&items) }
    }

    /// Checks a subset together with its relevant pending removes. The result uses the full collection's
    /// indices. Returns `None` if the check is inconclusive or the work limit is reached.
    fn check_subset(&mut self, mut subset: Contradiction) -> Option<RawVerdict> {
        self.work_left = self.work_left.checked_sub(subset.elements.len() + subset.empties.len())?;
        if self.needs_pending(&subset) {
            subset.pending = self.relevant_removes(&subset);
        }
        Some((self.decide)(&self.collection.project(&subset))?.lift(&subset))
    }

    /// Returns whether `subset` has a value that no completed remove returned, so that a pending remove, if
    /// there is one, may have taken it.
    fn needs_pending(&self, subset: &Contradiction) -> bool {
        subset.elements.iter().any(|&index| self.collection.elements[index].remove.is_none())
    }

    /// Returns the pending removes that were called no later than the last return in `subset`. Later pending
    /// removes come after all completed operations of `subset` in every linearization, and cannot affect
    /// them.
    fn relevant_removes(&self, subset: &Contradiction) -> Vec<usize> {
        let element_end = |&index: &usize| {
            let element = &self.collection.elements[index];
            element.remove.map(|remove| remove.returned).max(element.insert.returned)
        };
        let empty_end = |&index: &usize| self.collection.empties[index].returned;
        let last_return =
            subset.elements.iter().filter_map(element_end).chain(subset.empties.iter().map(empty_end)).max();
        (0..self.collection.pending.len())
            .filter(|&index| Some(self.collection.pending[index].call) <= last_return)
            .collect()
    }
}

fn items(contradiction: &Contradiction) -> Vec<Item> {
    let elements = contradiction.elements.iter().map(|&index| Item::Element(index));
    elements.chain(contradiction.empties.iter().map(|&index| Item::Empty(index))).collect()
}

fn from_items(items: &[Item]) -> Contradiction {
    let mut contradiction = Contradiction::default();
    for &item in items {
        match item {
            Item::Element(index) => contradiction.elements.push(index),
            Item::Empty(index) => contradiction.empties.push(index),
        }
    }
    contradiction
}

impl RawVerdict {
    /// Translates indices that are relative to the subset `parent` into indices of the full collection.
    fn lift(self, parent: &Contradiction) -> Self {
        match self {
            Self::Linearizable(order) => Self::Linearizable(order),
            Self::Contradiction(subset) => Self::Contradiction(subset.lift(parent)),
            Self::Blocked(subset, blocked) => {
                let blocked = match blocked {
                    Item::Element(index) => Item::Element(parent.elements[index]),
                    Item::Empty(index) => Item::Empty(parent.empties[index]),
                };
                Self::Blocked(subset.lift(parent), blocked)
            }
        }
    }
}

impl Contradiction {
    /// Returns the set of all values and empty removes.
    pub(super) fn full(collection: &Collection) -> Self {
        Self {
            elements: (0..collection.elements.len()).collect(),
            empties: (0..collection.empties.len()).collect(),
            ..Self::default()
        }
    }

    /// Translates indices that are relative to the subset `parent` into indices of the full collection.
    fn lift(&self, parent: &Self) -> Self {
        let map = |indices: &[usize], chosen: &[usize]| chosen.iter().map(|&index| indices[index]).collect();
        Self {
            elements: map(&parent.elements, &self.elements),
            empties: map(&parent.empties, &self.empties),
            ..Self::default()
        }
    }
}
