//! Updates, and a leader's log of them.

use anachron_sorted::SortedMap;
use anachron_vocabulary::Key;

use crate::common::{Actor, Dot, VersionVector};

/// A write as it is sent between leaders.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Update<V> {
    /// The update's origin and sequence number.
    pub dot: Dot,
    /// The object.
    pub key: Key,
    /// The written value and its version metadata.
    pub versions: V,
    /// The causal dependencies: the updates that the origin had already applied. Empty unless delivery is
    /// causal.
    pub seen: VersionVector,
}

/// All the updates that a leader has created or received, by origin. The log is never truncated, because
/// a leader that loses its disk needs all of them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Log<V> {
    by_origin: SortedMap<Actor, SortedMap<u64, Update<V>>>,
    /// For each origin, the counter up to which there are no gaps.
    complete: VersionVector,
}

impl<V> Default for Log<V> {
    fn default() -> Self {
        Self { by_origin: SortedMap::new(), complete: VersionVector::default() }
    }
}

impl<V: Clone> Log<V> {
    /// Adds an update, and returns `false` if it is a duplicate.
    pub(super) fn add(&mut self, update: Update<V>) -> bool {
        let Dot { actor, counter } = update.dot;
        let updates = self.by_origin.entry(actor).or_default();
        if updates.contains_key(&counter) {
            return false;
        }
        updates.insert(counter, update);
        let mut next = self.complete.get(actor) + 1;
        while updates.contains_key(&next) {
            self.complete.insert(Dot { actor, counter: next });
            next += 1;
        }
        true
    }

    /// Returns, for each origin, the counter up to which there are no gaps.
    pub(super) fn complete(&self) -> &VersionVector {
        &self.complete
    }

    /// Returns the updates that `known` does not cover, oldest first for each origin and stopping at the
    /// first gap.
    pub(super) fn updates_after(&self, known: &VersionVector) -> Vec<Update<V>> {
        let mut missing = Vec::new();
        for (&actor, updates) in &self.by_origin {
            let (from, to) = (known.get(actor) + 1, self.complete.get(actor));
            if from <= to {
                missing.extend(updates.range(from..=to).map(|(_, update)| update.clone()));
            }
        }
        missing
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anachron_vocabulary::NodeId;

    #[test]
    fn log_tracks_gaps() {
        let update = |node, counter| Update {
            dot: Dot { actor: Actor::node(NodeId(node)), counter },
            key: Key(0),
            versions: (),
            seen: VersionVector::default(),
        };
        let mut log = Log::default();
        assert!(log.add(update(0, 1)) && log.add(update(0, 3)) && !log.add(update(0, 3)));
        assert_eq!(format!("{:?}", log.complete()), "[1]");
        assert_eq!(log.updates_after(&VersionVector::default()).len(), 1, "updates after a gap are withheld");
        assert!(log.add(update(0, 2)) && log.add(update(1, 1)));
        assert_eq!(format!("{:?}", log.complete()), "[3,1]");
        let known: VersionVector = [(Actor::node(NodeId(0)), 1)].into_iter().collect();
        let counters: Vec<u64> = log.updates_after(&known).iter().map(|update| update.dot.counter).collect();
        assert_eq!(counters, [2, 3, 1]);
    }
}
