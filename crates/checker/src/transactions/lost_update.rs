//! Finds two transactions that read the same version of a key, and then both write that key.
//!
//! Cursor stability (Adya 1999, G-cursor) and update atomic isolation (Cerone, Bernardi and Gotsman 2015) forbid
//! this, whichever of the two commits first.

use std::collections::BTreeMap;

use super::observed::{Observed, sorted_unique};

/// Returns the two transactions and the writer of the version that they read, in ascending order.
pub(super) fn find(observed: &Observed<'_>) -> Option<Vec<u32>> {
    let mut first_writers = BTreeMap::new();
    let mut updates =
        observed.reads.iter().filter(|read| observed.version_of(read.transaction, read.key).is_some());
    updates.find_map(|read| {
        let first = *first_writers.entry((read.key, read.version)).or_insert(read.transaction);
        (first != read.transaction).then(|| {
            sorted_unique([first, read.transaction].into_iter().chain(observed.writer(read.version)))
        })
    })
}
