//! The machine for registers, mutexes, keys without appends and sets with a single element. Each state is one
//! value.
//!
//! A mutex is a register with the values *free* and *held*. An acquire is a compare-and-set from free to
//! held, and a release is the reverse.

use super::{ILLEGAL, Machine};
use crate::table::{Interner, to_u32};

/// The effect of an operation on a register, given its reply. Values are interned.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Class {
    /// A read of this value, or a successful compare-and-set whose expected and new values are equal.
    Read(u32),
    /// A failed compare-and-set that expected this value.
    FailedSwap(u32),
    /// A blind write of this value.
    Write(u32),
    /// A successful compare-and-set from the first value to a different second one.
    Swap(u32, u32),
}

/// A register over interned values.
#[derive(Debug)]
pub(crate) struct RegisterMachine {
    pub(crate) initial: u32,
    pub(crate) classes: Vec<Class>,
    /// For each `Swap` class, the `Write` class with the same resulting value.
    pub(crate) writes: Vec<Option<u32>>,
}

impl RegisterMachine {
    /// Creates a register with the given operation classes.
    pub(crate) fn new(initial: u32, mut classes: Interner<Class>) -> Self {
        let mut writes = Vec::new();
        for id in 0..classes.len() {
            writes.push(match *classes.get(to_u32(id)) {
                Class::Swap(_, new) => Some(classes.intern(Class::Write(new))),
                _ => None,
            });
        }
        let classes = (0..classes.len()).map(|id| *classes.get(to_u32(id))).collect();
        Self { initial, classes, writes }
    }

    fn class(&self, class: u32) -> Class {
        self.classes[class as usize]
    }
}

impl Machine for RegisterMachine {
    fn initial(&self) -> u32 {
        self.initial
    }

    fn step(&mut self, state: u32, class: u32) -> u32 {
        match self.class(class) {
            Class::Read(value) if value == state => state,
            Class::FailedSwap(value) if value != state => state,
            Class::Write(value) => value,
            Class::Swap(expected, new) if expected == state => new,
            _ => ILLEGAL,
        }
    }

    fn is_observer(&self, class: u32) -> bool {
        matches!(self.class(class), Class::Read(_) | Class::FailedSwap(_))
    }

    fn required_state(&self, class: u32) -> Option<u32> {
        match self.class(class) {
            Class::Read(value) | Class::Swap(value, _) => Some(value),
            Class::FailedSwap(_) | Class::Write(_) => None,
        }
    }

    fn resulting_state(&self, class: u32) -> Option<u32> {
        match self.class(class) {
            Class::Write(value) | Class::Swap(_, value) => Some(value),
            Class::Read(_) | Class::FailedSwap(_) => None,
        }
    }

    fn has_fixed_results(&self) -> bool {
        true
    }

    fn may_observe(&self, observer: u32, mutator: u32) -> bool {
        let (Class::Write(written) | Class::Swap(_, written)) = self.class(mutator) else { return false };
        match self.class(observer) {
            Class::Read(value) | Class::Swap(value, _) => value == written,
            Class::FailedSwap(value) => value != written,
            Class::Write(_) => false,
        }
    }

    fn is_blind_write(&self, class: u32) -> bool {
        matches!(self.class(class), Class::Write(_))
    }

    fn as_write(&self, class: u32) -> Option<u32> {
        self.writes.get(class as usize).copied().flatten()
    }

    fn bytes(&self) -> usize {
        self.classes.capacity() * size_of::<Class>()
    }
}
