//! Finds a few operations of a store with watches that contradict each other.

use std::collections::BTreeMap;

use anachron_history::stores::watch::Watch;

use super::{Feed, WatchedStore, opening, update_of};
use crate::stores::Anomaly;
use crate::stores::revisions::{self, Stamp};
use crate::stores::watches::{self, Broken};

impl WatchedStore<'_> {
    /// Checks the guarantees that the search takes for granted, and looks for the common violations of the others.
    pub(super) fn scan(&self) -> Result<(), Anomaly> {
        let acknowledged = self.acknowledged.iter().map(|(id, change)| (*id, change));
        let stamps = acknowledged
            .clone()
            .filter_map(|(id, change)| Some(Stamp { id, revision: change.revision?, is_change: true }));
        revisions::check(self.history, stamps.collect())?;
        watches::check(&self.decoded.watches, &self.spans, &self.acknowledged)?;
        // An operation changes one key, so a revision has one event.
        let mut log = BTreeMap::new();
        for (id, change) in acknowledged.chain(self.decoded.watches.iter().flat_map(watches::events)) {
            let (source, known) = *log.entry(change.revision).or_insert((id, change));
            if change.revision.is_some() && known != change {
                let text = format!("a watch delivered {change}, but that revision belongs to {known}");
                return Err(Broken::Accuracy.anomaly(text, [source, id]));
            }
        }
        for (watch, feed) in self.decoded.watches.iter().zip(&self.feeds) {
            self.check_counts(feed)?;
            self.check_real_time(watch, feed)?;
        }
        Ok(())
    }

    /// Checks that no update is delivered more often than it may have been made.
    fn check_counts(&self, feed: &Feed<'_>) -> Result<(), Anomaly> {
        let mut deliveries = BTreeMap::<_, Vec<_>>::new();
        for &(id, change) in &feed.events {
            let Some(writers) = self.writers.get(&update_of(change)) else {
                return Err(Broken::Accuracy
                    .anomaly(format!("a watch delivered {change}, which no operation wrote"), [id]));
            };
            let responses = deliveries.entry(update_of(change)).or_default();
            responses.push(id);
            if responses.len() > writers.len() {
                let text = format!("a watch delivered {change} more often than it was written");
                return Err(Broken::Uniqueness.anomaly(text, writers.iter().chain(&*responses).copied()));
            }
        }
        Ok(())
    }

    /// Checks the events that identify their writer against the real-time order of the writes.
    fn check_real_time(&self, watch: &Watch, feed: &Feed<'_>) -> Result<(), Anomaly> {
        let identified = feed
            .events
            .iter()
            .filter_map(|&(id, change)| Some((self.only_writer(update_of(change))?, id, change)));
        let identified: Vec<_> = identified.collect();
        for (&(first, earlier, before), &(second, later, after)) in
            identified.iter().zip(identified.iter().skip(1))
        {
            if self.precedes(second, first) {
                let text = format!(
                    "a watch delivered {before} before {after}, but they were written in the opposite order"
                );
                return Err(Broken::Order.anomaly(text, [second, first, earlier, later]));
            }
        }
        let (Some(&(first, first_response, _)), Some(&(last, ..))) = (identified.first(), identified.last())
        else {
            return Ok(());
        };
        let is_from_start = watch.from.is_some_and(|from| from == 0 || feed.events[0].1.revision.is_none());
        let start = opening(watch).map_or([first, first_response], |open| [open; 2]);
        for (id, change) in &self.acknowledged {
            if (is_from_start || self.precedes(start[0], *id))
                && self.precedes(*id, last)
                && watch.covers(&change.key)
                && !feed.indices.contains_key(&update_of(change))
                && let Some(&(next, response, after)) =
                    identified.iter().find(|(next, ..)| self.precedes(*id, *next))
            {
                let before = identified.iter().rfind(|(writer, ..)| self.precedes(*writer, *id));
                let before =
                    before.map_or([watch.batches[0].id; 2], |&(writer, response, _)| [writer, response]);
                let text = format!("a watch skipped {change}, and delivered the later {after}");
                return Err(
                    Broken::Completeness.anomaly(text, before.into_iter().chain([*id, next, response]))
                );
            }
        }
        Ok(())
    }
}
