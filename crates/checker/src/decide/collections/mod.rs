//! Checks queues, stacks and priority queues without a search, if few or no values are inserted twice.
//!
//! ```text
//! enqueue a ├──┤   enqueue b ├──┤   dequeue → b ├──┤   dequeue → a ├──┤     not linearizable: a was enqueued first
//! ```
//!
//! If values are unique, linearizability depends only on the intervals of each value's insert and remove.
//! Each data type has its own algorithm, with a proof in its module: [`queue`](self::queue()),
//! [`stack`](self::stack()) and `priority_queue`). They follow Henzinger, Sezgin and
//! Vafeiadis (CONCUR 2013), Lee and Mathur (OOPSLA 2025, arXiv 2410.04581) and Abdulla, Grahn, Jonsson,
//! Krishna and Mishra (PLDI 2025, arXiv 2509.17795), extended to handle unknown outcomes and to construct a
//! linearization. All take O(n log n) time and O(n) memory.
//!
//! A *pending remove* has an unknown outcome: it may have removed any value, or none.
//! [`queue`](self::queue()) handles these exactly. [`stack`](self::stack()) and
//! `priority_queue`) decide most such histories and return `None` for the rest.
//!
//! Duplicate values are handled by matching each remove to an insert (`duplicates`). Histories with many
//! overlapping copies of a value fall back to the general search, as do queues with a `drain` that
//! `normalize` has not split into dequeues.
//!
//! # Proof
//!
//! An *empty remove* is one that found the collection empty. All three proofs use these lemmas:
//! - **Projection.** A valid sequence stays valid if all operations on one value are deleted. The same holds
//!   for an empty remove, and for a pending remove that removed none of the remaining values. So a subset of
//!   values and empty removes that is not linearizable proves that the history is not: a [`Contradiction`].
//!   The contradictions returned here are locally minimal if [`Contradiction::minimal`] is set.
//! - **Linearization points.** A linearization assigns each operation a point in its closed interval, and
//!   orders the operations that share a point. So an insert can be assumed to end no later than its value's
//!   remove, and a remove to begin no earlier than its value's insert (`lifetime`). An insert of unknown
//!   outcome is bounded in the same way if its value was removed, and is omitted otherwise.
//! - **Presence.** A value is *certainly present* strictly between the return of its insert and the call of
//!   its remove. A *gap* is an instant at which no value is certainly present. The collection can be empty at
//!   a gap, so the history can be cut there: values whose remove has been called go before the cut, and all
//!   other values go after it. A value whose remove has been called but whose insert has not yet returned is
//!   inserted and removed at the gap itself. Clamping the linearization points of each side to the gap keeps
//!   them within their intervals, so the history is linearizable if and only if both sides are.

mod deadlines;
mod dispatch;
mod duplicates;
mod empties;
mod events;
#[cfg(test)]
mod examples;
mod intervals;
mod lifetime;
mod minimize;
#[cfg(test)]
mod oracle;
mod peeks;
mod priority_queue;
mod queue;
mod stack;
pub mod testing;

pub(crate) use dispatch::{ObjectVerdict, assign_ranks, decide};
pub use events::{Action, BuildError, Event};

use anachron_vocabulary::OperationId;

/// An insert operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Insert {
    /// The operation's ID.
    pub id: OperationId,
    /// The time of the call.
    pub call: i64,
    /// The time of the return, or `None` if the outcome is unknown.
    pub returned: Option<i64>,
}

/// An operation that returned a result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Completed {
    /// The operation's ID.
    pub id: OperationId,
    /// The time of the call.
    pub call: i64,
    /// The time of the return.
    pub returned: i64,
}

/// A remove of unknown outcome.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pending {
    /// The operation's ID.
    pub id: OperationId,
    /// The time of the call.
    pub call: i64,
}

/// The operations on one value.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Element {
    /// The insert that added the value.
    pub insert: Insert,
    /// The remove that returned the value, if any.
    pub remove: Option<Completed>,
    /// The value's priority, used only by priority queues. Lower ranks are removed first, and equal ranks in
    /// any order.
    pub rank: i64,
}

/// The operations on one initially empty collection with unique values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Collection {
    /// One entry per value.
    pub elements: Vec<Element>,
    /// The removes that found the collection empty.
    pub empties: Vec<Completed>,
    /// The removes of unknown outcome.
    pub pending: Vec<Pending>,
}

/// The result of checking a [`Collection`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CollectionVerdict {
    /// A linearization of all completed operations, and of the operations of unknown outcome that took
    /// effect.
    Order(Vec<OperationId>),
    /// The history is not linearizable, as this contradiction shows.
    Clash(Contradiction),
}

/// A subset of a collection's values and empty removes that is not linearizable.
///
/// It includes the pending removes that could have removed one of its values, although the contradiction
/// holds whatever those removes did. Every other pending remove was called after all listed operations had
/// returned, or cannot have removed any of these values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Contradiction {
    /// Indices into [`Collection::elements`], in ascending order.
    pub elements: Vec<usize>,
    /// Indices into [`Collection::empties`], in ascending order.
    pub empties: Vec<usize>,
    /// Indices into [`Collection::pending`], in ascending order.
    pub pending: Vec<usize>,
    /// Whether every element and empty remove is known to be necessary. This is false if minimization reached
    /// its work limit, or if a subset with pending removes could not be decided.
    pub minimal: bool,
}

impl Contradiction {
    /// Returns the IDs of the operations in the contradiction, sorted by call.
    pub fn operations(&self, collection: &Collection) -> Vec<OperationId> {
        let subset = collection.project(self);
        let inserts = subset.elements.iter().map(|element| (element.insert.call, element.insert.id));
        let removes = subset.elements.iter().filter_map(|element| element.remove);
        let completed =
            removes.chain(subset.empties.iter().copied()).map(|completed| (completed.call, completed.id));
        let pending = subset.pending.iter().map(|pending| (pending.call, pending.id));
        let mut operations: Vec<(i64, OperationId)> = inserts.chain(completed).chain(pending).collect();
        operations.sort_unstable();
        operations.into_iter().map(|(_, id)| id).collect()
    }
}

/// A function that checks one kind of collection, or returns `None` if it is inconclusive.
type CheckFn = fn(&Collection) -> Option<CollectionVerdict>;

impl Collection {
    /// Returns the collection restricted to the operations that `contradiction` lists.
    #[must_use]
    pub fn project(&self, contradiction: &Contradiction) -> Self {
        Self {
            elements: contradiction.elements.iter().map(|&index| self.elements[index]).collect(),
            empties: contradiction.empties.iter().map(|&index| self.empties[index]).collect(),
            pending: contradiction.pending.iter().map(|&index| self.pending[index]).collect(),
        }
    }
}

/// Checks a first-in, first-out queue in O(n log n) time.
///
/// Returns `None` only if a timestamp is one of the reserved values `i64::MIN`, `i64::MAX - 1` and
/// `i64::MAX`.
pub fn queue(collection: &Collection) -> Option<CollectionVerdict> {
    minimize::check_and_minimize(collection, queue::decide)
}

/// Checks a last-in, first-out stack in O(n log n) time.
///
/// Returns `None` for the same timestamps as [`queue()`](self::queue()), and for some histories with pending
/// removes.
pub fn stack(collection: &Collection) -> Option<CollectionVerdict> {
    minimize::check_and_minimize(collection, stack::decide)
}

/// Checks a priority queue that removes the lowest rank first, in O(n log n) time.
///
/// Returns `None` for the same timestamps as [`queue()`](self::queue()), and for some histories with pending
/// removes.
pub(crate) fn priority_queue(collection: &Collection) -> Option<CollectionVerdict> {
    minimize::check_and_minimize(collection, priority_queue::decide)
}
