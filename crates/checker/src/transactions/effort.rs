//! Accounts for the work of a check, so that searches are bounded and deadlines are met.

use crate::{Budget, Limit};

/// Units of work between two calls of the budget's callback. A unit takes a few nanoseconds.
const POLL_INTERVAL: u64 = 1 << 15;

/// A deterministic work counter on top of the caller's [`Budget`].
pub(super) struct Effort<'a, 'b> {
    budget: &'a mut Budget<'b>,
    spent: u64,
    limit: u64,
    since_poll: u64,
    is_stopped: bool,
}

impl<'a, 'b> Effort<'a, 'b> {
    pub(super) fn new(budget: &'a mut Budget<'b>) -> Self {
        Self { budget, spent: 0, limit: u64::MAX, since_poll: 0, is_stopped: false }
    }

    /// Records work done by a polynomial algorithm. Only the budget's callback can stop such work.
    #[inline]
    pub(super) fn poll(&mut self, units: usize) -> Result<(), Limit> {
        self.since_poll += units as u64;
        if self.since_poll >= POLL_INTERVAL {
            self.is_stopped = self.is_stopped || self.budget.stopped();
            if self.is_stopped {
                return Err(Limit::Stopped);
            }
            self.since_poll = 0;
        }
        Ok(())
    }

    /// Records work done by a search, which also counts towards the limit of [`within`](Self::within).
    #[inline]
    pub(super) fn spend(&mut self, units: usize) -> Result<(), Limit> {
        self.spent += units as u64;
        if self.spent > self.limit {
            return Err(Limit::Configurations);
        }
        self.poll(units)
    }

    /// Runs `work`, limiting its searches to `units` of effort.
    pub(super) fn within<T>(&mut self, units: u64, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.limit;
        self.limit = outer.min(self.spent.saturating_add(units));
        let result = work(self);
        self.limit = outer;
        result
    }

    /// Runs `work` with its own limit of `units`. Its effort does not count towards the current limit.
    pub(super) fn separately<T>(&mut self, units: u64, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = (self.spent, self.limit);
        (self.spent, self.limit) = (0, units);
        let result = work(self);
        (self.spent, self.limit) = outer;
        result
    }

    /// Returns the units that are left under the current limit.
    pub(super) fn remaining(&self) -> u64 {
        self.limit.saturating_sub(self.spent)
    }

    /// Returns the number of bytes that search state may occupy.
    pub(super) fn memory(&self) -> usize {
        self.budget.memory
    }
}
