//! The order in which received updates are applied: arrival, FIFO or causal (Birman, Schiper and Stephenson,
//! *Lightweight Causal and Atomic Group Multicast*, TOCS 1991, section 5.1; COPS, SOSP 2011).
//!
//! For example (DDIA figure 5-9), client A inserts a row at leader 1, and client B then updates it at leader
//! 3. Leader 2 receives the update before the insert. If leader 2 applies them in arrival order, a reader
//! sees an update to a row that does not exist. Unless something else orders the two, the insert also
//! overwrites the update permanently.

use anachron_sorted::SortedMap;

use super::update::Update;
use crate::common::{Dot, VersionVector};

/// The order in which updates are applied.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Delivery {
    /// In order of arrival.
    #[default]
    Arrival,
    /// In the order in which each origin created them.
    Fifo,
    /// In causal order: each update waits for all the updates that its origin had applied before creating
    /// it.
    Causal,
}

/// A leader's buffer of updates that are waiting for their dependencies.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Inbox<V> {
    delivery: Delivery,
    /// The updates applied so far. Not maintained for arrival order.
    applied: VersionVector,
    waiting: SortedMap<Dot, Update<V>>,
}

impl<V> Inbox<V> {
    pub(super) fn new(delivery: Delivery) -> Self {
        Self { delivery, applied: VersionVector::default(), waiting: SortedMap::new() }
    }

    /// Returns the causal dependencies of a new local update.
    pub(super) fn dependencies(&self) -> VersionVector {
        match self.delivery {
            Delivery::Causal => self.applied.clone(),
            Delivery::Arrival | Delivery::Fifo => VersionVector::default(),
        }
    }

    pub(super) fn applied(&self) -> &VersionVector {
        &self.applied
    }

    /// Returns the number of buffered updates.
    pub(super) fn waiting(&self) -> usize {
        self.waiting.len()
    }

    /// Adds an update, which must not be a duplicate, and returns the updates that can now be applied, in
    /// order.
    pub(super) fn receive(&mut self, update: Update<V>) -> Vec<Update<V>> {
        if self.delivery == Delivery::Arrival {
            return vec![update];
        }
        self.waiting.insert(update.dot, update);
        let mut ready = Vec::new();
        loop {
            let next =
                self.waiting.values().find(|update| self.is_deliverable(update)).map(|update| update.dot);
            let Some(dot) = next else { return ready };
            self.applied.insert(dot);
            ready.push(self.waiting.remove(&dot).expect("the update is buffered"));
        }
    }

    fn is_deliverable(&self, update: &Update<V>) -> bool {
        update.dot.counter == self.applied.get(update.dot.actor) + 1 && self.applied.covers_all(&update.seen)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::Actor;
    use anachron_node::Random;
    use anachron_vocabulary::{Key, NodeId};

    /// Generates updates from three leaders that exchange some of them, and returns them shuffled.
    fn shuffled_updates(random: &mut Random) -> Vec<Update<()>> {
        let mut leaders: Vec<Inbox<()>> = (0..3).map(|_| Inbox::new(Delivery::Causal)).collect();
        let mut updates: Vec<Update<()>> = Vec::new();
        for _ in 0..12 {
            let node = usize::try_from(random.below(3)).expect("the index fits in usize");
            if random.below(2) == 0 {
                let actor = Actor::node(NodeId::from_index(node));
                let dot = Dot { actor, counter: leaders[node].applied().get(actor) + 1 };
                let update = Update { dot, key: Key(0), versions: (), seen: leaders[node].dependencies() };
                assert_eq!(
                    leaders[node].receive(update.clone()).len(),
                    1,
                    "a local update is applied immediately"
                );
                updates.push(update);
            } else if let Some(update) = updates.get(
                usize::try_from(random.below(updates.len() as u64 + 1)).expect("the index fits in usize"),
            ) && !leaders[node].applied.covers(update.dot)
                && !leaders[node].waiting.contains_key(&update.dot)
            {
                leaders[node].receive(update.clone());
            }
        }
        for last in (1..updates.len()).rev() {
            updates
                .swap(last, usize::try_from(random.below(last as u64 + 1)).expect("the index fits in usize"));
        }
        updates
    }

    #[test]
    fn delivers_every_update_in_the_configured_order() {
        let mut random = Random::new(3, 0);
        for _ in 0..5_000 {
            let updates = shuffled_updates(&mut random);
            for delivery in [Delivery::Arrival, Delivery::Fifo, Delivery::Causal] {
                let mut inbox = Inbox::new(delivery);
                let mut applied = VersionVector::default();
                let mut count = 0;
                for update in &updates {
                    for ready in inbox.receive(update.clone()) {
                        let is_fifo = ready.dot.counter == applied.get(ready.dot.actor) + 1;
                        assert!(is_fifo || delivery == Delivery::Arrival);
                        assert!(applied.covers_all(&ready.seen) || delivery != Delivery::Causal);
                        applied.insert(ready.dot);
                        count += 1;
                    }
                }
                assert_eq!((count, inbox.waiting()), (updates.len(), 0));
            }
        }
    }
}
