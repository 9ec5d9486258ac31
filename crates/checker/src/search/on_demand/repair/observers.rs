//! Compares a state with the results of many observers at once, using one bit for each.

use std::ops::{BitAnd, BitOrAssign};

use super::timeline::Operation;
use crate::search::on_demand::problem::{Problem, Slots, slots, unpack};

/// The cost of a second and of a third wrong register. It lets a read be repaired one write at a time.
const DISTANCE_COST: i64 = 64;

/// The observers for which some states have no wrong register, at most one, and at most two.
#[derive(Clone, Copy, Default)]
pub(super) struct Coverage([Slots; 3]);

impl BitOrAssign for Coverage {
    #[inline]
    fn bitor_assign(&mut self, Self([exact, near, far]): Self) {
        self.0 = [self.0[0] | exact, self.0[1] | near, self.0[2] | far];
    }
}

impl BitAnd<Slots> for Coverage {
    type Output = Self;

    #[inline]
    fn bitand(self, set: Slots) -> Self {
        Self([self.0[0] & set, self.0[1] & set, self.0[2] & set])
    }
}

/// The observers that one move can affect.
#[derive(Default)]
pub(super) struct Observers {
    /// The index and weight of each observer.
    members: Vec<(usize, i64)>,
    all: Slots,
    registers: Vec<Register>,
    /// The register and packed value of each nonempty element of a register's `named`.
    touched: Vec<(usize, usize)>,
    /// The level to which the first element of `called` and `open` refers.
    base: u32,
    /// For each level, the observers that have been called by then, and those that have not returned before.
    called: Vec<Slots>,
    open: Vec<Slots>,
}

struct Register {
    mask: u64,
    /// The observers that need a particular value.
    readers: Slots,
    /// For each packed value, the observers that need or exclude it.
    named: Vec<Slots>,
}

impl Observers {
    pub(super) fn new(problem: &Problem<'_>) -> Self {
        let register = |(mask, values): &(u64, Vec<u32>)| Register {
            mask: *mask,
            readers: 0,
            named: vec![0; values.len()],
        };
        Self { registers: problem.fields.iter().map(register).collect(), ..Self::default() }
    }

    /// Replaces the observers by as many of `indices` as there are bits. Returns `levels`, extended to their intervals.
    pub(super) fn select(
        &mut self,
        indices: &[usize],
        operations: &[Operation],
        levels: (u32, u32),
    ) -> (u32, u32) {
        let indices = &indices[..indices.len().min(Slots::BITS as usize)];
        let (first, last) = indices.iter().fold(levels, |(first, last), &index| {
            (first.min(operations[index].earliest), last.max(operations[index].latest))
        });
        self.clear(first, last);
        for (position, &index) in indices.iter().enumerate() {
            let Operation { effect, earliest, latest, weight, .. } = operations[index];
            let bit = 1 << position;
            self.members.push((index, weight));
            self.all |= bit;
            self.called[(earliest - first) as usize] |= bit;
            self.open[(latest - first) as usize] |= bit;
            for (number, register) in self.registers.iter_mut().enumerate() {
                if effect.needs.mask & register.mask != 0 {
                    let value = unpack(effect.needs.bits, register.mask);
                    register.named[value] |= bit;
                    register.readers |= if effect.is_negated { 0 } else { bit };
                    self.touched.push((number, value));
                }
            }
        }
        accumulate(self.called.iter_mut());
        accumulate(self.open.iter_mut().rev());
        (first, last)
    }

    fn clear(&mut self, first: u32, last: u32) {
        self.members.clear();
        self.all = 0;
        for (number, value) in self.touched.drain(..) {
            self.registers[number].readers = 0;
            self.registers[number].named[value] = 0;
        }
        self.base = first;
        for sets in [&mut self.called, &mut self.open] {
            sets.clear();
            sets.resize((last - first) as usize + 1, 0);
        }
    }

    /// Returns the observers whose results are legal, or nearly legal, in this state.
    #[inline]
    pub(super) fn matching(&self, state: u64) -> Coverage {
        // The observers with at least one, two and three wrong registers.
        let mut wrong: [Slots; 3] = [0; 3];
        for register in &self.registers {
            let here = register.readers ^ register.named[unpack(state, register.mask)];
            wrong = [wrong[0] | here, wrong[1] | wrong[0] & here, wrong[2] | wrong[1] & here];
        }
        Coverage([!wrong[0], !wrong[1], !wrong[2]])
    }

    /// Returns the observers whose intervals overlap these levels, which must overlap those that `select` returned.
    #[inline]
    pub(super) fn during(&self, first: u32, last: u32) -> Slots {
        let last = ((last - self.base) as usize).min(self.called.len() - 1);
        self.open[first.saturating_sub(self.base) as usize] & self.called[last]
    }

    /// Returns the cost of the observers that lack a legal state.
    #[inline]
    pub(super) fn cost(&self, Coverage([exact, near, far]): Coverage) -> i64 {
        let cost = |position: usize| {
            let distance = i64::from(near >> position & 1 == 0) + i64::from(far >> position & 1 == 0);
            self.members[position].1 + DISTANCE_COST * distance
        };
        slots(self.all & !exact).map(cost).sum()
    }

    /// Returns the indices of the observers that lack a legal state.
    pub(super) fn violated(&self, coverage: Coverage) -> impl Iterator<Item = usize> {
        slots(self.all & !coverage.0[0]).map(|position| self.members[position].0)
    }
}

/// Adds each set to all that follow it.
fn accumulate<'s>(sets: impl Iterator<Item = &'s mut Slots>) {
    let mut union = 0;
    for set in sets {
        union |= *set;
        *set = union;
    }
}
