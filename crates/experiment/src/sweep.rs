//! Runs many seeds in parallel.
//!
//! Seeds are distributed across threads by [`in_order()`]. Outcomes are delivered in seed order, so the result does not depend on
//! thread scheduling.

mod in_order;

pub(crate) use in_order::with_lookahead;
pub use in_order::{in_batches, in_order, over_seeds};
