//! Decides whether one register is k-atomic, by giving each write a position.
//!
//! ```text
//! w(1) ├────────┤
//! w(2) ├──┤   w(3) ├──┤   r→1 ├──┤      k = 2: w(1) moves to position 2, so that only w(3) follows it
//! ```
//!
//! A write *finishes* when it or a read of its value first returns. The writes are numbered in that order, so those that
//! must precede any operation are a prefix. Let `end[m]` be the last position among the first `m` writes. A read is best
//! placed directly after its prefix and its own write, so positions are valid exactly if, for every write:
//! - it follows `end[m]`, where `m` writes finished before its call;
//! - it is fewer than k positions before `end[m]`, where `m` writes finished before the call of its last read.
//!
//! # Proof
//!
//! Given `end`, both conditions are lower bounds on a write's position. A *pass* gives each write in turn the first free
//! position that meets them, which minimizes the last position of every prefix at once. It raises `end` to match.
//!
//! The bounds grow with `end`. So by induction, `end` never exceeds that of any valid order, and there is no valid order
//! if it exceeds what real time allows. A pass that raises nothing has met every condition. Unused positions do no harm,
//! because removing them only brings writes closer. With n writes, `end` is raised at most n² times.

use crate::levels::delta::Cluster;
use crate::levels::registers::Registers;
use crate::{Budget, Limit};

/// The result of testing one value of k.
pub(super) enum Attempt {
    /// The operations, in an order that is k-atomic.
    Found(Vec<u32>),
    /// No order is k-atomic. Each placement of a write counts as a configuration.
    Impossible { configurations: u64 },
}

/// A write, with the lengths of the two prefixes that constrain it.
struct Write<'a> {
    cluster: &'a Cluster,
    before_call: usize,
    before_last_read: usize,
}

/// The constraints on the positions of a register's writes. Position 0 belongs to the initial value.
pub(super) struct Schedule<'a> {
    registers: &'a Registers,
    initial: &'a Cluster,
    /// In the order in which they finish.
    writes: Vec<Write<'a>>,
    /// For each prefix, the largest `end` that real time allows: the number of writes that need not follow it.
    max_end: Vec<usize>,
}

impl<'a> Schedule<'a> {
    /// Prepares the clusters of a register, none of whose reads may return before its write is called.
    pub(super) fn new(registers: &'a Registers, clusters: &'a [Cluster]) -> Self {
        let mut by_finish: Vec<&Cluster> = clusters[1..].iter().collect();
        anachron_sorted::by_key(&mut by_finish, |cluster| cluster.earliest_return);
        let writes: Vec<Write<'a>> = (by_finish.iter())
            .map(|&cluster| Write {
                cluster,
                before_call: by_finish.partition_point(|other| other.earliest_return < cluster.write_call),
                before_last_read: by_finish
                    .partition_point(|other| other.earliest_return < cluster.latest_read_call),
            })
            .collect();

        let mut max_end = vec![0; writes.len() + 1];
        for write in &writes {
            max_end[write.before_call + 1] += 1;
        }
        for length in 1..max_end.len() {
            max_end[length] += max_end[length - 1];
        }
        Self { registers, initial: &clusters[0], writes, max_end }
    }

    /// Looks for an order in which every read returns one of the last `k` writes.
    pub(super) fn attempt(&self, k: usize, budget: &mut Budget<'_>) -> Result<Attempt, Limit> {
        let before_initial_reads = self.finished_before(self.initial.latest_read_call);
        let mut end: Vec<usize> = (0..=self.writes.len()).collect();
        let mut placements = 0;
        loop {
            let mut is_taken = vec![false; end.len() + 1];
            let mut positions = Vec::with_capacity(self.writes.len());
            let mut is_stable = true;
            for (write, length) in self.writes.iter().zip(1..) {
                budget.poll_at(placements)?;
                placements += 1;
                if placements as u64 > budget.configurations {
                    return Err(Limit::Configurations);
                }

                let mut position =
                    1 + end[write.before_call].max(end[write.before_last_read].saturating_sub(k));
                while is_taken[position] {
                    position += 1;
                }
                is_taken[position] = true;
                positions.push(position);

                let last = position.max(end[length - 1]);
                if last > end[length] {
                    end[length] = last;
                    is_stable = false;
                }
                if last > self.max_end[length] || end[before_initial_reads] >= k {
                    return Ok(Attempt::Impossible { configurations: placements as u64 });
                }
            }
            if is_stable {
                return Ok(Attempt::Found(self.order(&positions, &end)));
            }
        }
    }

    fn finished_before(&self, time: i128) -> usize {
        self.writes.partition_point(|write| write.cluster.earliest_return < time)
    }

    /// Lists the writes by position, with each read as early as it can be.
    fn order(&self, positions: &[usize], end: &[usize]) -> Vec<u32> {
        let clusters = self.writes.iter().map(|write| write.cluster).zip(positions.iter().copied());
        // After a position's write come its reads, in call order.
        let mut placed: Vec<(usize, Option<i64>, u32)> = Vec::new();
        for (cluster, position) in clusters.chain([(self.initial, 0)]) {
            placed.extend(cluster.write.map(|write| (position, None, write)));
            for &read in &cluster.reads {
                let call = self.registers.op(read).call;
                placed.push((position.max(end[self.finished_before(call.into())]), Some(call), read));
            }
        }

        anachron_sorted::ascending(&mut placed);
        placed.into_iter().map(|(_, _, operation)| operation).collect()
    }
}
