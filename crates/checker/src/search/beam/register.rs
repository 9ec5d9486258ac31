//! Moves for a register that many clients use at once.
//!
//! The moves are those of the Wing–Gong search, with *observers first* and *earliest of each class* (see
//! `rules`) and *preserve needed states* (see `register_rules`).
//!
//! The gain comes from the ranking: an open write can still supply a value, whereas an open read or
//! compare-and-set still needs one.

use super::{Domain, Node, Successors};
use crate::machine::{Class, RegisterMachine};
use crate::search::instance::Instance;

pub(super) struct Register<'a> {
    pub(super) machine: &'a RegisterMachine,
    pub(super) instance: &'a Instance,
}

/// Returns the value after an update, or `None` if the class is an observer or is illegal.
fn update(class: Class, value: u32) -> Option<u32> {
    match class {
        Class::Write(new) => Some(new),
        Class::Swap(expected, new) if expected == value => Some(new),
        _ => None,
    }
}

impl Register<'_> {
    fn class(&self, index: u32) -> Class {
        self.machine.classes[self.instance.required[index as usize].class as usize]
    }

    /// Returns whether an operation needs `value`, which is gone and which nothing can restore in time.
    fn is_stranded(&self, node: &Node<u32>, value: u32) -> bool {
        let (instance, level) = (self.instance, node.level());
        let restores = |&index: &u32| matches!(self.class(index), Class::Write(new) | Class::Swap(_, new) if new == value);
        if node.state == value || node.open.iter().any(restores) {
            return false;
        }
        let needs = |&index: &u32| matches!(self.class(index), Class::Read(old) | Class::Swap(old, _) if old == value);
        let later = instance.consumers_of(value).and_then(|consumers| consumers.first_after(level));
        let Some(first) = node.open.iter().copied().find(needs).into_iter().chain(later).min() else {
            return false;
        };
        instance.producers_of(value).is_none_or(|producers| {
            producers.next_enabled_at(level).is_none_or(|at| at > first)
                && producers.pending.iter().all(|&class| node.unused(instance, class as usize, first) == 0)
        })
    }

    fn observes(&self, value: u32, index: u32) -> bool {
        match self.class(index) {
            Class::Read(seen) => seen == value,
            Class::FailedSwap(expected) => expected != value,
            _ => false,
        }
    }
}

impl Domain for Register<'_> {
    type State = u32;

    fn initial(&self) -> u32 {
        self.machine.initial
    }

    fn expand(&self, node: &Node<u32>, successors: &mut Successors<'_, '_, u32>) {
        let instance = self.instance;
        let mut push = |mut next: Node<u32>| {
            next.take_observers(instance, |&value, index| self.observes(value, index));
            if !self.is_stranded(&next, node.state) {
                successors.push(next);
            }
        };
        if node.open.iter().any(|&index| self.observes(node.state, index)) {
            return push(node.clone());
        }
        let mut tried = Vec::new();
        for &index in &node.open {
            let class = self.class(index);
            if let Some(state) = update(class, node.state).filter(|_| !tried.contains(&class)) {
                tried.push(class);
                let mut next = Node { state, ..node.clone() };
                next.take(instance, index);
                push(next);
            }
        }
        for (index, pending) in instance.pending.iter().enumerate() {
            let class = self.machine.classes[pending.class as usize];
            if let Some(state) = update(class, node.state).filter(|&state| state != node.state)
                && !tried.contains(&class)
                && node.unused(instance, index, node.level()) > 0
            {
                let mut next = Node { state, ..node.clone() };
                next.take_pending(instance, index);
                push(next);
            }
        }
    }

    fn burden(&self, node: &Node<u32>) -> i64 {
        let weight = |&index: &u32| match self.class(index) {
            Class::Write(_) => -1,
            Class::Swap(..) => 2,
            _ => 1,
        };
        node.open.iter().map(weight).sum()
    }

    fn summary(&self, value: &u32) -> u64 {
        (*value).into()
    }
}
