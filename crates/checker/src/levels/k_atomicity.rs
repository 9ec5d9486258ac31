//! Computes the minimum k such that, in some order that respects real time, every read returns one of the
//! last k writes.
//!
//! ```text
//! w(1) ├──┤   w(2) ├──┤   r→1 ├──┤     k = 2: the read returned the second-to-last write
//! ```
//!
//! The definition is that of Golab, Li and Shah (PODC 2011, section 3). k = 1 is linearizability, which the
//! zone test in `delta` decides. Larger values of k need a search, which the budget limits. Two rules keep
//! the search short:
//! - k must exceed the number of writes that lie, in real time, entirely between a read and the write that it
//!   observed. The search starts at this bound, which is often already the minimum if the only anomaly is
//!   replication lag.
//! - A write must not evict a value from the last k while a remaining read needs it. A branch is also pruned
//!   if the writes that must precede such a read would evict the value.
//!
//! The search branches only on writes. A read is placed as soon as possible: it does not change the state, so
//! it can be moved to the front of any valid completion. A configuration consists of the first unplaced
//! operation in return order, the placed operations after it, and those of the last k values that still have
//! unplaced reads.

use std::collections::BTreeSet;

use anachron_sorted::{SortedMap, SortedSet};

use super::delta::{Cluster, build_clusters, find_conflict, find_impossible_read, linearize, witnesses};
use super::evidence::Evidence;
use super::level::StalenessBound;
use super::registers::{Kind, Registers, Source};
use crate::budget::POLL_INTERVAL;
use crate::table::to_u32;
use crate::{Budget, Limit};

/// Returns the minimum k for which every object is k-atomic.
pub(super) fn min_k(registers: &Registers, budget: &mut Budget<'_>) -> StalenessBound {
    let by_key = registers.by_key();
    if let Some(evidence) = by_key.iter().find_map(|operations| find_impossible_read(registers, operations)) {
        return StalenessBound::Never(evidence);
    }
    let mut overall_k = 1;
    let mut refutation = None;
    let mut undecided: Option<(u64, Limit)> = None;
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
        loop {
            let window = usize::try_from(k).expect("k fits in a usize");
            match Search::new(registers, operations, &clusters, window).run(budget) {
                SearchResult::Found(order) => {
                    orders.push((object, to_ids(order)));
                    break;
                }
                SearchResult::Exhausted { configurations } => {
                    reason = Evidence::NoOrder { configurations };
                    k += 1;
                }
                SearchResult::LimitReached(limit) => {
                    if undecided.is_none_or(|(at_least, _)| at_least < k) {
                        undecided = Some((k, limit));
                    }
                    break;
                }
            }
        }
        if k > overall_k {
            overall_k = k;
            refutation = Some(reason);
        }
    }
    match undecided {
        Some((at_least, limit)) => StalenessBound::Undecided { at_least: at_least.max(overall_k), limit },
        None => StalenessBound::Least {
            value: overall_k,
            enough: Evidence::Orders(orders),
            too_little: refutation,
        },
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

enum SearchResult {
    Found(Vec<u32>),
    Exhausted { configurations: u64 },
    LimitReached(Limit),
}

/// A search step that can be undone.
enum Step {
    Write(u32),
    Read { cluster: u32, position: usize },
}

/// The search for one object and one k. A value is identified by its cluster's index; 0 is the initial value.
struct Search<'a> {
    registers: &'a Registers,
    clusters: &'a [Cluster],
    k: usize,
    /// The operations that returned, and so must be placed, in return order.
    by_return: Vec<u32>,
    /// The position of each operation in `by_return`.
    return_rank: SortedMap<u32, u32>,
    /// The earliest return time among the operations of each cluster.
    earliest_return: Vec<i64>,
    /// The position of the first unplaced operation in `by_return`.
    first_unplaced: usize,
    /// The positions of the placed operations after `first_unplaced`.
    placed_ahead: BTreeSet<u32>,
    /// The clusters whose write is not placed, ordered by the call of the write.
    unwritten: BTreeSet<(i64, u32)>,
    /// The clusters whose write is placed, in placement order.
    written: Vec<u32>,
    /// The positions in `written` of the clusters with unplaced reads. All are among the last k, whose values a read may return.
    unread: SortedSet<usize>,
    /// The number of placed reads in each cluster.
    reads_placed: Vec<u32>,
    trail: Vec<Step>,
}

struct Frame {
    depth: usize,
    choices: Vec<u32>,
}

impl<'a> Search<'a> {
    fn new(registers: &'a Registers, operations: &[u32], clusters: &'a [Cluster], k: usize) -> Self {
        let mut by_return: Vec<u32> =
            operations.iter().copied().filter(|&index| registers.op(index).returned.is_some()).collect();
        anachron_sorted::by_key(&mut by_return, |&index| registers.op(index).returned);
        let return_rank = by_return.iter().enumerate().map(|(rank, &index)| (index, to_u32(rank))).collect();
        let mut earliest_return = Vec::with_capacity(clusters.len());
        let mut unwritten = BTreeSet::new();
        for (cluster, Cluster { write, reads, .. }) in clusters.iter().enumerate() {
            let returns = write.iter().chain(reads).filter_map(|&index| registers.op(index).returned);
            earliest_return.push(returns.min().unwrap_or(i64::MAX));
            unwritten.extend(write.map(|write| (registers.op(write).call, to_u32(cluster))));
        }
        Self {
            registers,
            clusters,
            k,
            by_return,
            return_rank,
            earliest_return,
            first_unplaced: 0,
            placed_ahead: BTreeSet::new(),
            unwritten,
            written: vec![0],
            unread: if clusters[0].reads.is_empty() { SortedSet::new() } else { SortedSet::from([0]) },
            reads_placed: vec![0; clusters.len()],
            trail: Vec::new(),
        }
    }

    fn run(mut self, budget: &mut Budget<'_>) -> SearchResult {
        let mut visited: BTreeSet<Vec<u32>> = BTreeSet::new();
        let mut bytes = 0;
        let mut configurations = 0;
        let mut frames: Vec<Frame> = Vec::new();
        let mut is_new = true;
        loop {
            if is_new {
                configurations += 1;
                if configurations > budget.configurations {
                    return SearchResult::LimitReached(Limit::Configurations);
                }
                if configurations.is_multiple_of(POLL_INTERVAL) && budget.stopped() {
                    return SearchResult::LimitReached(Limit::Stopped);
                }
                self.place_reads();
                if self.first_unplaced == self.by_return.len() {
                    return SearchResult::Found(self.finish());
                }
                let mut choices = if self.is_dead_end() { Vec::new() } else { self.choices() };
                if choices.len() > 1 {
                    let key = self.configuration();
                    bytes += key.len() * size_of::<u32>() + 64;
                    if bytes > budget.memory {
                        return SearchResult::LimitReached(Limit::Memory);
                    }
                    if !visited.insert(key) {
                        choices.clear();
                    }
                }
                frames.push(Frame { depth: self.trail.len(), choices });
            }
            let Some(frame) = frames.last_mut() else { return SearchResult::Exhausted { configurations } };
            let (depth, next) = (frame.depth, frame.choices.pop());
            while self.trail.len() > depth {
                self.undo();
            }
            if let Some(cluster) = next {
                self.place_write(cluster);
                is_new = true;
            } else {
                frames.pop();
                is_new = false;
            }
        }
    }

    /// Returns the earliest return among the unplaced operations. Only operations called by then can be
    /// placed next.
    fn horizon(&self) -> i64 {
        self.by_return
            .get(self.first_unplaced)
            .and_then(|&index| self.registers.op(index).returned)
            .unwrap_or(i64::MAX)
    }

    /// Returns the number of writes that were placed after the one at `position`.
    fn age(&self, position: usize) -> usize {
        self.written.len() - 1 - position
    }

    fn remaining_reads(&self, cluster: u32) -> &'a [u32] {
        &self.clusters[cluster as usize].reads[self.reads_placed[cluster as usize] as usize..]
    }

    fn place_reads(&mut self) {
        loop {
            let horizon = self.horizon();
            let is_ready = |&position: &usize| {
                self.remaining_reads(self.written[position])
                    .first()
                    .is_some_and(|&read| self.registers.op(read).call <= horizon)
            };
            let Some(position) = self.unread.iter().copied().find(is_ready) else { return };
            let cluster = self.written[position];
            let read = self.remaining_reads(cluster)[0];
            self.reads_placed[cluster as usize] += 1;
            if self.remaining_reads(cluster).is_empty() {
                self.unread.remove(&position);
            }
            self.mark_placed(read);
            self.trail.push(Step::Read { cluster, position });
        }
    }

    fn mark_placed(&mut self, index: u32) {
        let Some(&rank) = self.return_rank.get(&index) else { return };
        self.placed_ahead.insert(rank);
        while self.placed_ahead.remove(&to_u32(self.first_unplaced)) {
            self.first_unplaced += 1;
        }
    }

    fn mark_unplaced(&mut self, index: u32) {
        let Some(&rank) = self.return_rank.get(&index) else { return };
        if (rank as usize) < self.first_unplaced {
            self.placed_ahead.extend(rank + 1..to_u32(self.first_unplaced));
            self.first_unplaced = rank as usize;
        } else {
            self.placed_ahead.remove(&rank);
        }
    }

    fn place_write(&mut self, cluster: u32) {
        let write = self.clusters[cluster as usize].write.expect("only the initial value has no write");
        self.unwritten.remove(&(self.registers.op(write).call, cluster));
        if !self.remaining_reads(cluster).is_empty() {
            self.unread.insert(self.written.len());
        }
        self.written.push(cluster);
        self.mark_placed(write);
        self.trail.push(Step::Write(cluster));
    }

    fn undo(&mut self) {
        match self.trail.pop().expect("the trail is not empty") {
            Step::Write(cluster) => {
                let write = self.clusters[cluster as usize].write.expect("a placed cluster has a write");
                self.unwritten.insert((self.registers.op(write).call, cluster));
                self.written.pop();
                self.unread.remove(&self.written.len());
                self.mark_unplaced(write);
            }
            Step::Read { cluster, position } => {
                self.unread.insert(position);
                self.reads_placed[cluster as usize] -= 1;
                let read = self.remaining_reads(cluster)[0];
                self.mark_unplaced(read);
            }
        }
    }

    /// Returns whether a placed value will be evicted by writes that must precede one of its reads.
    fn is_dead_end(&self) -> bool {
        self.unread.iter().any(|&position| {
            let Some(&read) = self.remaining_reads(self.written[position]).last() else { return false };
            let call = self.registers.op(read).call;
            let room = self.k - 1 - self.age(position);
            let forced_writes = self.by_return[self.first_unplaced..]
                .iter()
                .zip(self.first_unplaced..)
                .map(|(&index, rank)| (self.registers.op(index), rank))
                .take_while(|(op, _)| op.returned.is_some_and(|returned| returned < call))
                .filter(|(op, rank)| op.is_write() && !self.placed_ahead.contains(&to_u32(*rank)));
            forced_writes.take(room + 1).count() > room
        })
    }

    /// Returns the clusters whose write can be placed next. The cluster with the earliest return is last, so
    /// that it is tried first.
    fn choices(&self) -> Vec<u32> {
        let evicted = self.written.len().checked_sub(self.k).map(|position| self.written[position]);
        if evicted.is_some_and(|cluster| !self.remaining_reads(cluster).is_empty()) {
            return Vec::new();
        }
        let horizon = self.horizon();
        let mut choices: Vec<u32> = self
            .unwritten
            .iter()
            .take_while(|(call, _)| *call <= horizon)
            .map(|&(_, cluster)| cluster)
            .collect();
        anachron_sorted::by_key(&mut choices, |&cluster| {
            std::cmp::Reverse(self.earliest_return[cluster as usize])
        });
        choices
    }

    fn configuration(&self) -> Vec<u32> {
        let mut key = vec![to_u32(self.first_unplaced), to_u32(self.placed_ahead.len())];
        key.extend(&self.placed_ahead);
        for &position in self.unread.iter().rev() {
            key.extend([to_u32(self.age(position)), self.written[position]]);
        }
        key
    }

    /// Returns the order that was found. It is complete, because every read has returned and every write has
    /// returned or was read.
    fn finish(self) -> Vec<u32> {
        let mut reads_placed = vec![0; self.clusters.len()];
        let mut order = Vec::new();
        for step in &self.trail {
            order.push(match *step {
                Step::Write(cluster) => {
                    self.clusters[cluster as usize].write.expect("a placed cluster has a write")
                }
                Step::Read { cluster, .. } => {
                    reads_placed[cluster as usize] += 1;
                    self.clusters[cluster as usize].reads[reads_placed[cluster as usize] - 1]
                }
            });
        }
        assert!(self.unwritten.is_empty(), "every write is placed");
        order
    }
}
