//! Keeps the order of a client's operations in a stream, where one is called at the timestamp at which the previous one returned.
//!
//! ```text
//! A: write from 2 to 3, read from 3 to 5        the read is checked from 4 to 5
//! ```
//!
//! The later call would also follow every other operation that returned at 3. It is therefore moved only if the key has none, so that no
//! order is invented. A stream has no finer timestamps, so the two operations otherwise remain concurrent. A violation then still
//! counts, but a pass does not.

use std::collections::BTreeMap;
use std::sync::Arc;

use anachron_checker::stream::StreamOperation;
use anachron_vocabulary::Key;

/// The events of one key at one timestamp.
#[derive(Default)]
struct Moment {
    /// The clients that called, and those that had a successful return.
    callers: Vec<Arc<str>>,
    returners: Vec<Arc<str>>,
    has_moved_call: bool,
}

/// The events that a later line may have the timestamp of.
#[derive(Default)]
pub(super) struct Ties {
    moments: BTreeMap<(i64, Key), Moment>,
    /// Whether any client has called at the timestamp of its previous return.
    is_coarse: bool,
    /// The line of the first operation that may have lost its place in the order.
    pub(super) first_hidden: Option<u64>,
}

impl Ties {
    /// Adds a complete operation, and moves its call past its client's previous return if that is exact.
    pub(super) fn separate(&mut self, key: Key, operation: &mut StreamOperation, watermark: i64) {
        let StreamOperation { ref client, ref mut call, ref answer, .. } = *operation;
        if let Some(moment) = self.moments.get_mut(&(*call, key))
            && matches!(&moment.returners[..], [only] if only == client && !client.is_empty())
            && *call < answer.as_ref().map_or(i64::MAX, |(end, _)| *end)
        {
            (moment.has_moved_call, self.is_coarse) = (true, true);
            *call += 1;
        }

        let Some(&(end, _)) = operation.answer.as_ref() else {
            return self.add_call(key, operation, watermark);
        };
        // The client's next operation may have been logged first.
        let is_overtaken =
            self.moments.get(&(end, key)).is_some_and(|moment| moment.callers.contains(&operation.client));
        self.add_call(key, operation, watermark);

        // A return that is logged late must stay concurrent with a call that was moved.
        let mut later = end;
        while self.moments.get(&(later, key)).is_some_and(|moment| moment.has_moved_call) {
            later += 1;
        }
        self.hide_if(later != end || is_overtaken && !operation.client.is_empty(), operation.mark);
        operation.answer.iter_mut().for_each(|(end, _)| *end = later);
        self.add_return(key, operation, later);
    }

    /// Adds a call that stays where it is.
    pub(super) fn add_call(&mut self, key: Key, operation: &StreamOperation, watermark: i64) {
        while let Some(oldest) = self.moments.first_entry().filter(|entry| entry.key().0 < watermark) {
            oldest.remove();
        }
        let StreamOperation { client, call, mark, .. } = operation;
        let moment = self.moments.entry((*call, key)).or_default();
        let is_tied = moment.returners.contains(client) && !client.is_empty();
        moment.callers.push(Arc::clone(client));

        // The return before a timeout that is logged late has been forgotten.
        let may_be_tied = self.is_coarse && *call < watermark && !operation.operation.is_read();
        self.hide_if(is_tied || may_be_tied, *mark);
    }

    /// Adds the successful return of an operation at time `end`.
    pub(super) fn add_return(&mut self, key: Key, operation: &StreamOperation, end: i64) {
        self.moments.entry((end, key)).or_default().returners.push(Arc::clone(&operation.client));
    }

    fn hide_if(&mut self, is_hidden: bool, line: u64) {
        self.first_hidden = self.first_hidden.or(is_hidden.then_some(line));
    }
}
