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
    /// An update that found any value but the first, which is null, and wrote the second. An example is a delete that
    /// says that the key existed.
    Replace(u32, u32),
}

/// Assigns consecutive IDs to classes in order of first appearance. Values are dense, so only swaps need hashing.
#[derive(Default)]
pub(crate) struct Classes {
    by_id: Vec<Class>,
    swaps: Interner<(u32, u32)>,
    /// For each value or swap, the ID of its class of each kind, or [`ILLEGAL`].
    ids: Vec<[u32; 4]>,
}

impl Classes {
    #[inline]
    pub(crate) fn intern(&mut self, class: Class) -> u32 {
        let (row, kind) = match class {
            Class::Read(value) => (value as usize, 0),
            Class::FailedSwap(value) => (value as usize, 1),
            Class::Write(value) => (value as usize, 2),
            Class::Swap(expected, new) => (self.swaps.intern((expected, new)) as usize, 3),
            // No value has its highest bit set, so the complement tells this pair from that of a swap.
            Class::Replace(absent, new) => (self.swaps.intern((!absent, new)) as usize, 3),
        };
        if self.ids.len() <= row {
            self.ids.resize(row + 64, [ILLEGAL; 4]);
        }

        let id = &mut self.ids[row][kind];
        if *id == ILLEGAL {
            *id = to_u32(self.by_id.len());
            self.by_id.push(class);
        }
        *id
    }

    pub(super) fn get(&self, id: u32) -> Class {
        self.by_id[id as usize]
    }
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
    pub(crate) fn new(initial: u32, mut classes: Classes) -> Self {
        let ids = 0..classes.by_id.len();
        let as_write = |id: usize| match classes.by_id[id] {
            Class::Swap(_, new) => Some(classes.intern(Class::Write(new))),
            _ => None,
        };
        let writes = ids.map(as_write).collect();
        classes.by_id.shrink_to_fit();
        Self { initial, classes: classes.by_id, writes }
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
            Class::Replace(absent, new) if absent != state => new,
            _ => ILLEGAL,
        }
    }

    fn is_observer(&self, class: u32) -> bool {
        matches!(self.class(class), Class::Read(_) | Class::FailedSwap(_))
    }

    fn required_state(&self, class: u32) -> Option<u32> {
        match self.class(class) {
            Class::Read(value) | Class::Swap(value, _) => Some(value),
            Class::FailedSwap(_) | Class::Write(_) | Class::Replace(..) => None,
        }
    }

    fn resulting_state(&self, class: u32) -> Option<u32> {
        match self.class(class) {
            Class::Write(value) | Class::Swap(_, value) | Class::Replace(_, value) => Some(value),
            Class::Read(_) | Class::FailedSwap(_) => None,
        }
    }

    fn has_fixed_results(&self) -> bool {
        true
    }

    fn may_observe(&self, observer: u32, mutator: u32) -> bool {
        let Some(written) = self.resulting_state(mutator) else { return false };
        match self.class(observer) {
            Class::Read(value) | Class::Swap(value, _) => value == written,
            Class::FailedSwap(value) | Class::Replace(value, _) => value != written,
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
