//! Peels off bottom values until none remain or no remaining value can be a bottom.
//!
//! The endpoints of the presence intervals are numbered in time order, and a value covers the points strictly
//! between its two endpoints. Points that no remaining value covers are *cuts*, which divide time into
//! *segments*. A value is a bottom if it *reaches* both ends of its segment: its insert was called at or
//! before the left end, and its remove returned at or after the right end.
//!
//! Segments only shrink, so a bottom stays a bottom and the order of peeling does not matter. Each value is
//! marked once per end, and each point becomes a cut once, so the total time is O(n log n).

use std::collections::BTreeSet;
use std::ops::Range;

use super::super::lifetime::Lifetime;
use super::trees::{CoverageTree, MinTree};

/// The state of a value in the nesting.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Status {
    /// The value has not been found to be a bottom of its segment.
    Stuck,
    /// The value is pushed and popped at the ends of its segment, nested inside the values peeled before it.
    Bottom {
        /// The linearization point of the push.
        push: i64,
        /// The linearization point of the pop.
        pop: i64,
        /// The number of values peeled before this one.
        sequence: u32,
    },
    /// The value is left out of the peeling, because a pending remove must pop it in every linearization.
    Deferred,
}

/// The state of the peeling algorithm for the values that have a presence interval.
#[derive(Debug)]
pub(super) struct Nesting<'a> {
    /// The values, sorted by the return time of their inserts.
    values: Vec<&'a Lifetime>,
    /// The sorted endpoints of the presence intervals.
    points: Vec<i64>,
    /// The point at which each value's presence begins, in ascending order.
    begins: Vec<usize>,
    /// The point at which each value's presence ends.
    ends: Vec<usize>,
    statuses: Vec<Status>,
    cuts: BTreeSet<usize>,
    cover: CoverageTree,
    /// The insert call times of the values that do not yet reach the left end of their segment.
    insert_calls: MinTree,
    /// The remove return times of the values that do not yet reach the right end. They are stored as bitwise
    /// complements, so that the latest is the minimum.
    remove_returns: MinTree,
    /// The complemented remove return times of the remaining values that reach the left end.
    reaching_left: MinTree,
    /// The number of ends of its segment that each value reaches.
    ends_reached: Vec<u8>,
    /// The values that reach both ends of their segment and have not been peeled yet.
    ready: Vec<usize>,
    /// The number of values peeled so far.
    peeled: u32,
}

impl<'a> Nesting<'a> {
    /// Creates the initial state. Every value must have a non-empty presence interval.
    pub(super) fn new(mut values: Vec<&'a Lifetime>) -> Self {
        values.sort_unstable_by_key(|value| (value.insert_return, value.element));
        let mut points: Vec<i64> =
            values.iter().flat_map(|value| [value.insert_return, value.remove_call]).collect();
        points.sort_unstable();
        points.dedup();
        let point = |time: i64| points.binary_search(&time).expect("`points` contains every endpoint");
        let begins: Vec<usize> = values.iter().map(|value| point(value.insert_return)).collect();
        let ends: Vec<usize> = values.iter().map(|value| point(value.remove_call)).collect();
        let mut cover =
            CoverageTree::new(points.len(), begins.iter().zip(&ends).map(|(&begin, &end)| begin + 1..end));
        let mut cuts = BTreeSet::new();
        cover.report_gaps(|point| {
            cuts.insert(point);
        });
        let mut nesting = Self {
            statuses: vec![Status::Stuck; values.len()],
            insert_calls: MinTree::new(values.iter().map(|value| value.insert_call)),
            remove_returns: MinTree::new(values.iter().map(|value| !value.remove_return)),
            reaching_left: MinTree::new(values.iter().map(|_| i64::MAX)),
            ends_reached: vec![0; values.len()],
            ready: Vec::new(),
            peeled: 0,
            values,
            points,
            begins,
            ends,
            cuts,
            cover,
        };
        let cuts: Vec<usize> = nesting.cuts.iter().copied().collect();
        for segment in cuts.windows(2) {
            nesting.mark_left_end(segment[0], segment[1]);
            nesting.mark_right_end(segment[0], segment[1]);
        }
        nesting
    }

    /// Returns each value with its status.
    pub(super) fn statuses(&self) -> impl Iterator<Item = (&'a Lifetime, Status)> {
        self.values.iter().copied().zip(self.statuses.iter().copied())
    }

    /// Returns the stuck values of the first segment that has any.
    pub(super) fn stuck(&self) -> Option<Vec<&'a Lifetime>> {
        let is_stuck = |index: &usize| self.statuses[*index] == Status::Stuck;
        let first = (0..self.values.len()).find(is_stuck)?;
        let (_, right) = self.segment(first);
        Some(
            self.values_in(self.begins[first], right)
                .filter(is_stuck)
                .map(|index| self.values[index])
                .collect(),
        )
    }

    /// Peels off bottoms until there are none.
    pub(super) fn peel(&mut self) {
        while let Some(index) = self.ready.pop() {
            let (left, right) = self.segment(index);
            let (push, pop) = (self.points[left], self.points[right]);
            let value = self.values[index];
            assert!(
                value.insert_call <= push && push <= value.insert_return,
                "the push is within its interval"
            );
            assert!(value.remove_call <= pop && pop <= value.remove_return, "the pop is within its interval");
            self.statuses[index] = Status::Bottom { push, pop, sequence: self.peeled };
            self.peeled += 1;
            self.remove(index);
        }
    }

    /// Peels off bottoms. Whenever that gets stuck on values that are not known to be removed, defers the one
    /// whose insert returned first and continues. Returns the deadlines of the deferred values.
    ///
    /// When peeling is stuck, the removed values of the last segment leave no gap from the segment's left end
    /// until after the deferred value's insert returned. So one of those values, whose insert was called by
    /// the left end, is at the bottom during that time, and the deferred value must be popped before that
    /// bottom value is.
    pub(super) fn peel_and_defer(&mut self) -> Vec<i64> {
        self.peel();
        let mut deadlines = Vec::new();
        for index in 0..self.values.len() {
            if self.values[index].is_unremoved() && self.statuses[index] == Status::Stuck {
                let (left, right) = self.segment(index);
                let last = self.reaching_left.last_min(&self.values_in(left, right));
                deadlines.push(last.map_or(i64::MIN, |last| self.values[last].remove_return));
                self.statuses[index] = Status::Deferred;
                self.ends_reached[index] = DEFERRED;
                self.remove(index);
                self.peel();
            }
        }
        deadlines
    }

    /// Returns the cuts on either side of a remaining value.
    fn segment(&self, index: usize) -> (usize, usize) {
        let left = self.cuts.range(..=self.begins[index]).next_back();
        let right = self.cuts.range(self.ends[index]..).next();
        (*left.expect("the first point is a cut"), *right.expect("the last point is a cut"))
    }

    /// Returns the index range of the values whose presence begins at a point in `left..right`.
    fn values_in(&self, left: usize, right: usize) -> Range<usize> {
        self.begins.partition_point(|&begin| begin < left)
            ..self.begins.partition_point(|&begin| begin < right)
    }

    /// Marks the values of the segment `left..right` that reach its left end.
    fn mark_left_end(&mut self, left: usize, right: usize) {
        let range = self.values_in(left, right);
        let (ends_reached, ready) = (&mut self.ends_reached, &mut self.ready);
        let (reaching_left, values) = (&mut self.reaching_left, &self.values);
        self.insert_calls.drain_at_most(range, self.points[left], |index| {
            reaching_left.set(index, !values[index].remove_return);
            count_end(ends_reached, ready, index);
        });
    }

    /// Marks the values of the segment `left..right` that reach its right end.
    fn mark_right_end(&mut self, left: usize, right: usize) {
        let range = self.values_in(left, right);
        let (ends_reached, ready) = (&mut self.ends_reached, &mut self.ready);
        self.remove_returns
            .drain_at_most(range, !self.points[right], |index| count_end(ends_reached, ready, index));
    }

    /// Removes a value, and adds a cut at each point that becomes uncovered.
    fn remove(&mut self, index: usize) {
        self.reaching_left.set(index, i64::MAX);
        self.cover.uncover(self.begins[index] + 1..self.ends[index]);
        let mut new_cuts = Vec::new();
        self.cover.report_gaps(|point| new_cuts.push(point));
        for point in new_cuts {
            let left = *self.cuts.range(..point).next_back().expect("the first point is a cut");
            let right = *self.cuts.range(point..).next().expect("the last point is a cut");
            self.cuts.insert(point);
            self.mark_right_end(left, point);
            self.mark_left_end(point, right);
        }
    }
}

/// The `ends_reached` count of a deferred value. It exceeds 2, so the value never becomes ready.
const DEFERRED: u8 = 3;

/// Records that a value reaches one more end of its segment. It is ready to be peeled once it reaches both.
fn count_end(ends_reached: &mut [u8], ready: &mut Vec<usize>, index: usize) {
    ends_reached[index] += 1;
    if ends_reached[index] == 2 {
        ready.push(index);
    }
}
