//! Checks regular and safe registers by comparing each read with the real-time order of the writes.
//!
//! ```text
//! w(1) ├──┤   w(2) ├────┤
//!                r→1 ├─┤     regular: the read overlaps w(2), so it may still return 1
//! ```
//!
//! The definitions are Lamport's for a single writer (Distributed Computing 1986), and the weak form of Shao,
//! Pierce and Welch for multiple writers (DISC 2003; SIAM J. Comput. 2011): for each read, some order of all
//! writes and that read respects real time and makes the read legal. This fails if and only if the read
//! returned before its write was called, or another write lies entirely between the two. It is therefore
//! enough to find the latest call among the writes that returned before the read was called. The check takes
//! O(n log n) time.
//!
//! In a safe register, a read that overlaps a write may return any value, even one that was never written. A
//! write of unknown outcome may be in progress at any time after its call. It therefore overlaps every later
//! read of its object, whether or not its value was ever read.

use super::evidence::Evidence;
use super::level::LevelResult;
use super::registers::{Kind, Registers, Source};

/// Returns the results for the regular and safe levels, in that order.
pub(super) fn check_regular_and_safe(registers: &Registers) -> (LevelResult, LevelResult) {
    let (mut regular_violation, mut safe_violation) = (None, None);
    for (key, operations) in registers.by_key().iter().enumerate() {
        let timeline = Timeline::new(registers, operations);
        for &index in operations {
            let Kind::Read(source) = registers.op(index).kind else { continue };
            let Some(evidence) = timeline.find_violation(registers, index, source) else { continue };
            regular_violation.get_or_insert_with(|| evidence.clone());
            if safe_violation.is_none() && !timeline.overlaps_write(registers, key, index) {
                safe_violation = Some(evidence);
            }
        }
    }
    let to_result = |violation: Option<Evidence>| {
        violation.map_or(LevelResult::Holds(Evidence::EveryReadFits), LevelResult::Violated)
    };
    (to_result(regular_violation), to_result(safe_violation))
}

/// The writes to one object, indexed by time.
pub(super) struct Timeline {
    /// Sorted return times, each with the last-called write among those that returned no later.
    by_return: Vec<(i64, u32)>,
    /// Sorted call times, each with the latest return among the writes called no later (`None` if one never
    /// returns).
    by_call: Vec<(i64, Option<i64>)>,
}

impl Timeline {
    pub(super) fn new(registers: &Registers, operations: &[u32]) -> Self {
        let writes = || operations.iter().copied().filter(|&index| registers.op(index).is_write());
        let mut by_return: Vec<(i64, u32)> =
            writes().filter_map(|index| Some((registers.op(index).returned?, index))).collect();
        anachron_sorted::ascending(&mut by_return);
        for position in 1..by_return.len() {
            let (before, current) = (by_return[position - 1].1, by_return[position].1);
            if registers.op(before).call >= registers.op(current).call {
                by_return[position].1 = before;
            }
        }
        let mut by_call: Vec<(i64, Option<i64>)> =
            writes().map(|index| (registers.op(index).call, registers.op(index).returned)).collect();
        anachron_sorted::by_cached_key(&mut by_call, |&(call, _)| call);
        for position in 1..by_call.len() {
            let before = by_call[position - 1].1;
            let current = &mut by_call[position].1;
            *current = before.zip(*current).map(|(before, current)| before.max(current));
        }
        Self { by_return, by_call }
    }

    /// Returns the last-called write among those that returned before `time`.
    pub(super) fn latest_before(&self, time: i64) -> Option<u32> {
        let before = self.by_return.partition_point(|&(returned, _)| returned < time);
        before.checked_sub(1).map(|last| self.by_return[last].1)
    }

    /// Returns evidence that `read` violates regularity, if it does.
    fn find_violation(&self, registers: &Registers, read: u32, source: Source) -> Option<Evidence> {
        let op = registers.op(read);
        let newer = self.latest_before(op.call);
        let stale = |write, newer| Evidence::Stale { read: op.id, write, by: registers.id(newer) };
        match source {
            Source::ThinAir => Some(Evidence::ThinAir { read: op.id }),
            Source::Initial => newer.map(|newer| stale(None, newer)),
            Source::Write(write) => {
                let source_op = registers.op(write);
                if op.precedes(source_op) {
                    return Some(Evidence::FromTheFuture { read: op.id, write: source_op.id });
                }
                newer
                    .filter(|&newer| source_op.precedes(registers.op(newer)))
                    .map(|newer| stale(Some(source_op.id), newer))
            }
        }
    }

    fn overlaps_write(&self, registers: &Registers, key: usize, read: u32) -> bool {
        let op = registers.op(read);
        let returned = op.returned.expect("reads of unknown outcome are excluded");
        if registers.first_unread_write_calls[key].is_some_and(|call| call <= returned) {
            return true;
        }
        let called = self.by_call.partition_point(|&(call, _)| call <= returned);
        called.checked_sub(1).is_some_and(|last| self.by_call[last].1.is_none_or(|latest| latest >= op.call))
    }
}
