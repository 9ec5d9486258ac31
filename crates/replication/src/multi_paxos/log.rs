//! The chosen values that one node has learned.
//!
//! Slots are chosen independently, so a node may learn them out of order. They are executed in order.

use anachron_sorted::SortedMap;

use super::{Command, Slot};

/// The values that a node knows to be chosen.
///
/// Invariants: all slots up to `prefix_end` are known and the next one is not. A stored value never changes.
#[derive(Debug, Default)]
pub struct Log {
    chosen: SortedMap<Slot, Command>,
    prefix_end: Slot,
}

/// The result of learning a decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum LearnResult {
    New,
    Known,
    /// A different value is already known to be chosen, which violates Paxos's safety.
    Conflict,
}

impl Log {
    /// Returns the value chosen for a slot, if known.
    pub fn chosen(&self, slot: Slot) -> Option<&Command> {
        self.chosen.get(&slot)
    }

    /// Returns all values known to be chosen.
    pub fn all(&self) -> &SortedMap<Slot, Command> {
        &self.chosen
    }

    /// Returns the last slot of the prefix that is known to be chosen.
    pub(crate) fn chosen_up_to(&self) -> Slot {
        self.prefix_end
    }

    /// Returns the first slot that is not known to be chosen.
    pub(crate) fn first_unchosen(&self) -> Slot {
        self.prefix_end.next()
    }

    /// Returns the highest slot known to be chosen, even if there are gaps below it.
    pub(super) fn last_chosen(&self) -> Option<Slot> {
        self.chosen.keys().next_back().copied()
    }

    pub(super) fn learn(&mut self, slot: Slot, command: &Command) -> LearnResult {
        match self.chosen.get(&slot) {
            Some(known) if known == command => return LearnResult::Known,
            Some(_) => return LearnResult::Conflict,
            None => {}
        }
        self.chosen.insert(slot, command.clone());
        while self.chosen.contains_key(&self.prefix_end.next()) {
            self.prefix_end = self.prefix_end.next();
        }
        LearnResult::New
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slots_are_learned_in_any_order() {
        let mut log = Log::default();
        assert_eq!(log.learn(Slot(2), &Command::NoOp), LearnResult::New);
        assert_eq!((log.first_unchosen(), log.last_chosen()), (Slot(1), Some(Slot(2))));
        assert_eq!(log.learn(Slot(2), &Command::NoOp), LearnResult::Known);
        assert_eq!(log.learn(Slot(1), &Command::NoOp), LearnResult::New);
        assert_eq!(log.chosen_up_to(), Slot(2));
    }
}
