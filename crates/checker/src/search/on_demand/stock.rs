//! Tracks which pending operations a configuration has used, and what another one costs.

use super::problem::{Effect, Problem};
use crate::table::{mix, to_u32};

/// The base price of a pending write, in the units of a configuration's score.
pub(super) const PRICE: u64 = 64;

/// A node in a tree whose paths are the sequences of pending classes that configurations have used.
#[derive(Clone, Copy, Default)]
pub(super) struct Use {
    parent: u32,
    class: u32,
    /// A hash of the path that ignores its order.
    pub(super) hash: u64,
}

pub(super) struct Stock {
    /// The tree. Parents precede their children, and the first node is the empty sequence.
    pub(super) uses: Vec<Use>,
    /// The node to which `counts` refers. The configurations of a beam are closely related, so moving it is cheap.
    cursor: u32,
    counts: Vec<i64>,
    /// What a write of each assignment costs in addition, because earlier passes ran out of them.
    pub(super) surcharges: Vec<u64>,
    prices: Vec<u64>,
}

impl Stock {
    pub(super) fn new(problem: &Problem<'_>) -> Self {
        let price = |effect: &Effect| if effect.needs.mask == 0 { PRICE } else { PRICE / 2 };
        Self {
            uses: vec![Use::default()],
            cursor: 0,
            counts: vec![0; problem.pending.len()],
            surcharges: vec![0; problem.suppliers.len()],
            prices: problem.pending.iter().map(price).collect(),
        }
    }

    /// Selects the sequence to which [`Self::price`] refers.
    pub(super) fn select(&mut self, mut to: u32) {
        let mut from = std::mem::replace(&mut self.cursor, to);
        while from != to {
            let (later, change) = if from > to { (&mut from, -1) } else { (&mut to, 1) };
            let Use { parent, class, .. } = self.uses[*later as usize];
            self.counts[class as usize] += change;
            *later = parent;
        }
    }

    /// Returns the longest prefix of a sequence that is among the first `len` nodes.
    pub(super) fn ancestor(&self, mut node: u32, len: usize) -> u32 {
        while node as usize >= len {
            node = self.uses[node as usize].parent;
        }
        node
    }

    /// Returns the sequence that extends `parent` by one operation.
    pub(super) fn take(&mut self, parent: u32, class: u32) -> u32 {
        let hash = self.uses[parent as usize].hash.wrapping_add(mix(1, u64::from(class) + 2));
        self.uses.push(Use { parent, class, hash });
        to_u32(self.uses.len() - 1)
    }

    /// Returns the price of an operation of a class, if one is available. The last ones cost more.
    #[inline]
    pub(super) fn price(&self, problem: &Problem<'_>, class: u32, level: u32) -> Option<u64> {
        let enabled = problem.instance.pending[class as usize].enabled_count(level);
        let unused = u64::try_from(i64::from(enabled) - self.counts[class as usize]).ok()?;
        let price = self.prices[class as usize];
        Some(price + (price / 2).checked_div(unused)?)
    }

    /// Raises the price of an assignment's classes that the selected sequence has used up. Returns whether there are any.
    pub(super) fn raise(&mut self, problem: &Problem<'_>, assignment: u32, level: u32) -> bool {
        let classes = &problem.suppliers[assignment as usize];
        let mut is_used = false;
        for &class in classes {
            if self.counts[class as usize] > 0 && self.price(problem, class, level).is_none() {
                is_used = true;
                self.prices[class as usize] += PRICE;
            }
        }
        if is_used {
            self.surcharges[assignment as usize] += PRICE;
        }
        is_used
    }
}
