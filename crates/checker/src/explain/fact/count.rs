//! Facts about how much a quantity can change within an interval. The `counting` module checks them.

use anachron_vocabulary::{OperationId, Value};

use crate::explain::interval::Interval;

/// A number that an object's operations raise and lower.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Quantity {
    /// The hold count of a lock, or the acquired permits of a semaphore, for one owner or (`None`) in total.
    Held(Option<Value>),
    /// The value of a counter.
    Count,
    /// The number of copies of an element in a collection, or (`None`) the collection's size.
    Copies(Option<Value>),
    /// 1 while a register has this value or this candidate is leader, and 0 otherwise.
    Holds(Value),
}

/// A fact about a quantity within an interval.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CountFact {
    /// Only these operations can have raised (or lowered) the quantity.
    Possible {
        /// The quantity.
        quantity: Quantity,
        /// The interval.
        stretch: Interval,
        /// Whether the operations raise the quantity rather than lower it.
        raises: bool,
        /// The operations.
        operations: Vec<OperationId>,
    },
    /// Conclusion: the operations in [`CountFact::Possible`] cannot produce the value observed at the
    /// end of the interval.
    Impossible {
        /// As in [`CountFact::Possible`].
        quantity: Quantity,
        /// As in [`CountFact::Possible`].
        stretch: Interval,
        /// Whether the observed value is too high rather than too low.
        raises: bool,
        /// The operations that must have lowered the quantity within the interval (or raised it, if
        /// `raises` is false), limited to those that the argument needs.
        certain: Vec<OperationId>,
    },
    /// Only these increments can have changed a counter.
    Increments {
        /// The interval.
        stretch: Interval,
        /// The increments that must have taken effect within the interval.
        certain: Vec<OperationId>,
        /// The increments that may have taken effect within the interval.
        others: Vec<OperationId>,
    },
    /// Conclusion: the observed change in the counter is not the sum of the increments that must have taken
    /// effect and any subset of those that may have.
    NoChoice {
        /// As in [`CountFact::Increments`].
        stretch: Interval,
    },
}

impl CountFact {
    /// Returns the operations that the fact refers to.
    pub(crate) fn operations(&self) -> Vec<OperationId> {
        let (interval, listed) = match self {
            Self::Possible { stretch: interval, operations, .. } => (interval, operations.clone()),
            Self::Impossible { stretch: interval, certain: definite, .. } => (interval, definite.clone()),
            Self::Increments { stretch: interval, certain: definite, others: optional } => {
                (interval, [&**definite, &**optional].concat())
            }
            Self::NoChoice { stretch: interval } => (interval, Vec::new()),
        };
        interval.operations().chain(listed).collect()
    }
}
