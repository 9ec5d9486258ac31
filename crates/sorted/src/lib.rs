//! Small maps and sets backed by sorted vectors, and stable sorts ([`by_key`], [`by_cached_key`]) that generate little code.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```
//! use anachron_sorted::SortedMap;
//!
//! let mut last_heard = SortedMap::from([(2, "at 10 ms"), (1, "at 5 ms")]);
//! last_heard.insert(3, "at 7 ms");
//! assert_eq!(last_heard.keys().collect::<Vec<_>>(), [&1, &2, &3]);
//! ```
//!
//! [`SortedMap`] and [`SortedSet`] mirror the API of `BTreeMap` and `BTreeSet`. A B-tree is monomorphized
//! into thousands of instructions for each key and value type. A sorted vector needs a tenth of the code and
//! is as fast for up to a few hundred entries.
//!
//! An insertion shifts all later entries. Use these types for collections that are small, that grow at the
//! end (such as a log keyed by index), or that are built once. Otherwise, use a B-tree.

mod map;
mod order;
mod set;

pub use map::{Entry, SortedMap};
pub use order::{ascending, by, by_cached_key, by_key};
pub use set::SortedSet;

/// Builds a collection by inserting each item. Collecting into a B-tree instead compiles a sort and a bulk loader for its type.
///
/// ```
/// let terms: std::collections::BTreeSet<u64> = anachron_sorted::insert_all([3, 1, 3]);
/// assert!(terms.iter().eq(&[1, 3]));
/// ```
pub fn insert_all<C: Default + Extend<T>, T>(items: impl IntoIterator<Item = T>) -> C {
    let mut collection = C::default();
    collection.extend(items);
    collection
}
