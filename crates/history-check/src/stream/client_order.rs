//! Keeps the order of a client's operations in a stream, where one is called at the timestamp at which the previous one returned.
//!
//! ```text
//! A: write from 2 to 3, read from 3 to 5        the read is checked from 4 to 5
//! ```
//!
//! The later call also follows every other operation that returned at 3. It is therefore moved only if the key has none, so that no
//! order is invented. A stream has no finer timestamps, so the two operations otherwise remain concurrent.

use std::collections::BTreeMap;
use std::sync::Arc;

use anachron_vocabulary::Key;

/// The operations on one key that returned at one time.
enum Returned {
    /// Only one, of this client.
    Once(Arc<str>),
    Several,
    /// Only one, and its client's next call has been moved.
    BeforeMovedCall,
}

/// The returns that a later line may be called at.
#[derive(Default)]
pub(super) struct RecentReturns(BTreeMap<(i64, Key), Returned>);

impl RecentReturns {
    /// Adds a successful operation, and returns the times of its call and its return for the checker.
    pub(super) fn separate(
        &mut self,
        key: Key,
        client: &Arc<str>,
        (mut call, mut end): (i64, i64),
        watermark: i64,
    ) -> (i64, i64) {
        while let Some(oldest) = self.0.first_entry().filter(|entry| entry.key().0 < watermark) {
            oldest.remove();
        }
        if let Some(returned) = self.0.get_mut(&(call, key))
            && matches!(returned, Returned::Once(previous) if previous == client && !client.is_empty())
            && call < end
        {
            *returned = Returned::BeforeMovedCall;
            call += 1;
        }

        // A return that is logged late must stay concurrent with the call that was moved.
        while matches!(self.0.get(&(end, key)), Some(Returned::BeforeMovedCall)) {
            end += 1;
        }
        let returned = self.0.entry((end, key)).and_modify(|returned| *returned = Returned::Several);
        returned.or_insert_with(|| Returned::Once(Arc::clone(client)));
        (call, end)
    }
}
