//! Chooses where a server is preempted, at a bounded cost.
//!
//! A race may have one call site in its window, among thousands of calls in a request. Stops and stalls are therefore rationed.
//! Time slices are short while the budget for stops is full, and grow as it drains. Stalls are spread evenly over call sites
//! instead of calls, as DataCollider does with memory accesses (Erickson et al. 2010), so that hot loops do not use them up.

use std::collections::BTreeMap;

use crate::linux::kernel::Syscall;
use crate::linux::scheduler::STALL_BURST_NS;
use crate::linux::table::SYS_PREEMPT;

/// The virtual time that pays for one stop at a function call.
const STOP_COST_NS: u64 = 2_000_000;
/// The number of stops that can be saved up.
const STOP_BURST: u64 = 1_000;

#[derive(Default)]
pub(crate) struct Sampler {
    /// The cost of the stops that time has not paid for yet.
    debt_ns: u64,
    /// The number of times that each site could have been stalled.
    visits: BTreeMap<u64, u64>,
}

impl Sampler {
    /// Stalls take up at most the reciprocal of this share of the virtual time.
    pub(crate) const STALL_SHARE: u64 = 4;

    pub(crate) fn pass_time(&mut self, nanoseconds: u64) {
        self.debt_ns = self.debt_ns.saturating_sub(nanoseconds);
    }

    pub(crate) fn count_call(&mut self, call: &Syscall) {
        if call.number == SYS_PREEMPT {
            self.debt_ns = (self.debt_ns + STOP_COST_NS).min(STOP_BURST * STOP_COST_NS);
        }
    }

    /// Returns the bound on the number of function calls before the next stop, from 2 to 2^19.
    pub(crate) fn slice_bound(&self) -> u64 {
        2 << (18 * self.debt_ns / (STOP_BURST * STOP_COST_NS))
    }

    /// Returns the odds against a stall at `call`. The less of the budget is left, the rarer its site must be.
    pub(crate) fn stall_odds(&mut self, call: &Syscall, budget_ns: u64) -> u64 {
        let site = if call.number == SYS_PREEMPT { call.args[0] } else { call.number.cast_unsigned() };
        let visits = self.visits.entry(site).or_default();
        *visits += 1;
        2 + (*visits << (16 * (STALL_BURST_NS - budget_ns) / STALL_BURST_NS) >> 8)
    }
}
