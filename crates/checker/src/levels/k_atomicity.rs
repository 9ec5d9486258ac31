//! Computes the minimum k such that, in some order that respects real time, every read returns one of the
//! last k writes.
//!
//! ```text
//! w(1) ├──┤   w(2) ├──┤   r→1 ├──┤     k = 2: the read returned the second-to-last write
//! ```
//!
//! The definition is that of Golab, Li and Shah (PODC 2011, section 3). k = 1 is linearizability, which the
//! zone test in `delta` decides. A larger k must exceed the number of writes that lie, in real time, entirely
//! between a read and the write that it observed. That bound is often the minimum already. From there, a binary
//! search tests values of k with a [`Schedule`], in polynomial time.

mod schedule;

use super::delta::{Cluster, build_clusters, find_conflict, find_impossible_read, linearize, witnesses};
use super::evidence::Evidence;
use super::level::StalenessBound;
use super::registers::{Kind, Registers, Source};
use crate::{Budget, Limit};
use schedule::{Attempt, Schedule};

/// Returns the minimum k for which every object is k-atomic.
pub(super) fn min_k(registers: &Registers, budget: &mut Budget<'_>) -> StalenessBound {
    let by_key = registers.by_key();
    if let Some(evidence) = by_key.iter().find_map(|operations| find_impossible_read(registers, operations)) {
        return StalenessBound::Never(evidence);
    }
    let mut overall_k = 1;
    let mut refutation = None;
    let mut undecided = None;
    let mut orders = Vec::new();
    for (key, operations) in by_key.iter().enumerate() {
        let object = registers.keys[key];
        let to_ids = |order: Vec<u32>| order.into_iter().map(|index| registers.id(index)).collect();
        let clusters = build_clusters(registers, operations);
        let Some(conflict) = find_conflict(&clusters, 0) else {
            orders.push((object, to_ids(linearize(&clusters, 0))));
            continue;
        };
        let mut reason = Evidence::Clash(witnesses(registers, &clusters, conflict));
        // The result is the maximum over all objects, so values below the current maximum need not be tried.
        let mut k = overall_k.max(2);
        let (read, intervening_writes) = stalest_read(registers, operations, &clusters);
        if intervening_writes + 1 >= k {
            k = intervening_writes + 1;
            reason = staleness_evidence(registers, operations, read);
        }
        let mut bound = LowerBound { k, reason };
        match bound.raise_to_minimum(&Schedule::new(registers, &clusters), budget) {
            Ok(order) => orders.push((object, to_ids(order))),
            Err(limit) => undecided = Some(limit),
        }
        if bound.k > overall_k {
            overall_k = bound.k;
            refutation = Some(bound.reason);
        }
    }
    match undecided {
        Some(limit) => StalenessBound::Undecided { at_least: overall_k, limit },
        None => StalenessBound::Least {
            value: overall_k,
            enough: Evidence::Orders(orders),
            too_little: refutation,
        },
    }
}

/// The smallest k that has not been ruled out, and the evidence against the value below it.
struct LowerBound {
    k: u64,
    reason: Evidence,
}

impl LowerBound {
    /// Raises the bound until it holds, and returns an order that shows this.
    fn raise_to_minimum(
        &mut self,
        schedule: &Schedule<'_>,
        budget: &mut Budget<'_>,
    ) -> Result<Vec<u32>, Limit> {
        let start = self.k;
        let mut best: Option<(u64, Vec<u32>)> = None;
        loop {
            // The distance from the start doubles until some value holds.
            let k = match best {
                None => 2 * self.k - start,
                Some((k, order)) if k == self.k => return Ok(order),
                Some((k, _)) => self.k.midpoint(k),
            };
            match schedule.attempt(usize::try_from(k).expect("k fits in a usize"), budget)? {
                Attempt::Found(order) => best = Some((k, order)),
                Attempt::Impossible { configurations } => {
                    self.k = k + 1;
                    self.reason = Evidence::NoOrder { configurations };
                }
            }
        }
    }
}

/// Returns the read that is separated from the write it observed by the most intervening writes, and the
/// number of those writes. Returns `(None, 0)` if no write lies entirely between a read and its write.
fn stalest_read(registers: &Registers, operations: &[u32], clusters: &[Cluster]) -> (Option<u32>, u64) {
    // Sweep over time. When a write returns, add its call time to a Fenwick tree, which counts the calls up
    // to a given time.
    let mut calls: Vec<i64> = operations
        .iter()
        .map(|&index| registers.op(index))
        .filter(|op| op.is_write())
        .map(|op| op.call)
        .collect();
    calls.sort_unstable();
    let mut returns: Vec<(i64, i64)> = operations
        .iter()
        .map(|&index| registers.op(index))
        .filter(|op| op.is_write())
        .filter_map(|op| Some((op.returned?, op.call)))
        .collect();
    returns.sort_unstable();
    let mut tree = vec![0_u32; calls.len() + 1];
    let mut stalest = (None, 0);
    let mut reads: Vec<(i64, u32, Option<u32>)> = clusters
        .iter()
        .flat_map(|cluster| cluster.reads.iter().map(|&read| (registers.op(read).call, read, cluster.write)))
        .collect();
    anachron_sorted::ascending(&mut reads);
    let mut upcoming_returns = returns.iter().peekable();
    let mut total: u64 = 0;
    for (call, read, write) in reads {
        while let Some(&(_, write_call)) = upcoming_returns.next_if(|(time, _)| *time < call) {
            total += 1;
            let mut slot = calls.partition_point(|&other| other < write_call) + 1;
            while slot < tree.len() {
                tree[slot] += 1;
                slot += slot & slot.wrapping_neg();
            }
        }
        // Exclude the writes that were called no later than the return of the observed write.
        let mut slot = match write {
            None => 0,
            Some(write) => match registers.op(write).returned {
                None => continue,
                Some(returned) => calls.partition_point(|&other| other <= returned),
            },
        };
        let mut excluded: u64 = 0;
        while slot > 0 {
            excluded += u64::from(tree[slot]);
            slot -= slot & slot.wrapping_neg();
        }
        if total - excluded > stalest.1 {
            stalest = (Some(read), total - excluded);
        }
    }
    stalest
}

fn staleness_evidence(registers: &Registers, operations: &[u32], read: Option<u32>) -> Evidence {
    let read = registers.op(read.expect("a nonzero bound comes from a read"));
    let write = match read.kind {
        Kind::Read(Source::Write(write)) => Some(registers.op(write)),
        _ => None,
    };
    let between = operations
        .iter()
        .map(|&index| registers.op(index))
        .filter(|op| op.is_write() && op.precedes(read) && write.is_none_or(|write| write.precedes(op)));
    Evidence::Behind {
        read: read.id,
        write: write.map(|op| op.id),
        between: between.map(|op| op.id).collect(),
    }
}
