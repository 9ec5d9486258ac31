//! Finds a counterexample for a lock by counting: more acquires than the releases allow, or the reverse.
//!
//! ```text
//! acquire ├──┤     ├──┤ acquire      two acquires, and no release that can lie between them
//! ```
//!
//! The result is the smallest counterexample of either of two shapes:
//! - a time *window* that contains *k* successful acquires and in which at most *k* - 2 releases can take
//!   effect, or the same with acquires and releases exchanged;
//! - *k* releases since the start of the history, with at most *k* - 1 acquires called by then.
//!
//! `proof/counting.rs` explains why all other operations may be omitted. All windows are examined together in
//! O(n log n) time.
//!
//! # Limitations
//!
//! Some violations have neither shape, so finding nothing does not prove that a history is linearizable.
//! Take these sequential operations, with one more acquire and one more release that overlap them all:
//!
//! ```text
//! acquire, release, release, acquire, acquire, release, release
//! ```
//!
//! Each pair of adjacent releases needs the one overlapping acquire between them. If another acquire follows
//! before the overlapping release returns, the counts are within bounds in every window. `decide` builds the
//! counterexample for such a history from the point at which its greedy pass got stuck.

use anachron_vocabulary::Operation;

use crate::search::instance::TimedOperation;
use crate::{Counterexample, CounterexampleOperation, OperationForm, Start, Subhistory};

/// A time window that contains too many operations of one kind.
#[derive(Clone, Copy, Debug)]
struct Window {
    /// The start time, or `i64::MIN` for the start of the history.
    start: i64,
    end: i64,
    /// The number of operations of the excess kind to include, taken in return order.
    required: usize,
    /// The number of operations of the opposite kind that can take effect in the window.
    opposite: usize,
}

impl Window {
    fn size(self) -> usize {
        self.required + self.opposite
    }
}

/// Returns a lock's smallest counterexample of either shape, if there is one. Fencing tokens are ignored.
pub(crate) fn find_counterexample(subhistory: &Subhistory<'_>) -> Option<Counterexample> {
    let operations = subhistory.ids.iter().map(|&id| {
        let record = subhistory.history.record(id);
        TimedOperation { id, class: 0, call: record.call.0, returned: record.returned().map(|end| end.0) }
    });
    let (acquires, releases): (Vec<TimedOperation>, Vec<TimedOperation>) =
        operations.partition(|op| subhistory.history.record(op.id).operation == Operation::Acquire);
    smallest_counterexample(&acquires, &releases)
}

/// Returns the smallest counterexample of either shape, if there is one.
fn smallest_counterexample(
    acquires: &[TimedOperation],
    releases: &[TimedOperation],
) -> Option<Counterexample> {
    let returned = [by_return(acquires), by_return(releases)];
    let candidates = [
        (smallest_window(&returned[0], releases), &returned[0], releases, Start::Any),
        (smallest_window(&returned[1], acquires), &returned[1], acquires, Start::Any),
        (shortest_prefix(&returned[1], acquires), &returned[1], acquires, Start::Initial),
    ];
    let (window, excess, opposite, start) = candidates
        .iter()
        .filter_map(|(window, excess, opposite, start)| Some(((*window)?, excess, opposite, *start)))
        .min_by_key(|(window, ..)| window.size())?;
    let overlaps = |op: &&TimedOperation| {
        op.call <= window.end && op.returned.is_none_or(|returned| returned >= window.start)
    };
    let with_form = |form: OperationForm| {
        move |op: &TimedOperation| (op.call, CounterexampleOperation { id: op.id, kept: form })
    };
    let inside = excess.iter().map(|(_, op)| *op).filter(|op| op.call >= window.start);
    let mut operations: Vec<(i64, CounterexampleOperation)> = inside
        .take(window.required)
        .map(with_form(OperationForm::AsItWas))
        .chain(opposite.iter().filter(overlaps).map(with_form(OperationForm::AsUnknown)))
        .collect();
    assert_eq!(operations.len(), window.size(), "the window contains the counted operations");
    anachron_sorted::by_key(&mut operations, |(call, entry)| (*call, entry.id));
    let operations = operations.into_iter().map(|(_, entry)| entry).collect();
    // This is minimal: there are just enough operations of the excess kind, and all of the opposite kind are
    // needed.
    Some(Counterexample { operations, longest_order: Vec::new(), minimal: true, start })
}

/// Returns the shortest prefix of the history in which more `excess` operations have returned than `opposite`
/// operations have been called.
fn shortest_prefix(excess: &[(i64, &TimedOperation)], opposite: &[TimedOperation]) -> Option<Window> {
    let mut calls: Vec<i64> = opposite.iter().map(|op| op.call).collect();
    calls.sort_unstable();
    excess.iter().zip(1..).find_map(|(&(end, _), required)| {
        let opposite = calls.partition_point(|&call| call <= end);
        (required > opposite).then_some(Window { start: i64::MIN, end, required, opposite })
    })
}

/// Returns the successful operations, sorted by return time.
fn by_return(operations: &[TimedOperation]) -> Vec<(i64, &TimedOperation)> {
    let mut successful: Vec<(i64, &TimedOperation)> =
        operations.iter().filter_map(|op| Some((op.returned?, op))).collect();
    anachron_sorted::by_key(&mut successful, |&(returned, op)| (returned, op.call, op.id));
    successful
}

/// Returns the window with the fewest operations that contains too many `excess` operations.
///
/// Sweeps the start time backwards. For every possible end, a segment tree holds the number of `excess`
/// operations in the window minus the number of `opposite` operations called by that end. An `excess`
/// operation called at the start counts for every end at or after its return. An `opposite` operation that
/// returned before the start is outside the window, which the search allows for by lowering its threshold.
fn smallest_window(excess: &[(i64, &TimedOperation)], opposite: &[TimedOperation]) -> Option<Window> {
    let mut calls: Vec<i64> = opposite.iter().map(|op| op.call).collect();
    calls.sort_unstable();
    let mut returns: Vec<i64> = opposite.iter().filter_map(|op| op.returned).collect();
    returns.sort_unstable();
    let called_by = |end: i64| calls.partition_point(|&call| call <= end);
    let signed = |number: usize| i64::try_from(number).expect("the count fits in i64");
    // A window must end with an operation that lies in it, so disable each end until its operation is added.
    let mut surplus = SegmentTree::new(excess.iter().map(|&(end, _)| -signed(called_by(end)) - DISABLED));
    let mut by_call: Vec<(i64, usize)> =
        excess.iter().enumerate().map(|(index, (_, op))| (op.call, index)).collect();
    anachron_sorted::by(&mut by_call, |a, b| b.cmp(a));
    let mut best: Option<Window> = None;
    for (position, &(start, index)) in by_call.iter().enumerate() {
        surplus.add_to_suffix(index, 1 + DISABLED);
        surplus.add_to_suffix(index + 1, -DISABLED);
        let is_last_with_this_start = by_call.get(position + 1).is_none_or(|&(next, _)| next < start);
        if !is_last_with_this_start {
            continue;
        }
        let finished = returns.partition_point(|&returned| returned < start);
        // The earliest end is best, because a later one admits more opposite operations.
        if let Some(first) = surplus.first_at_least(2 - signed(finished)) {
            let end = excess[first].0;
            // Every operation that returned before the start was called before the end.
            let opposite = called_by(end) - finished;
            // Any `opposite + 2` of the excess operations suffice.
            let window = Window { start, end, required: opposite + 2, opposite };
            if best.is_none_or(|best| window.size() < best.size()) {
                best = Some(window);
            }
        }
    }
    best
}

/// An offset larger than any operation count, used to disable an entry of the tree.
const DISABLED: i64 = 1 << 40;

/// A segment tree of maxima (Bentley 1977). Adding to a suffix and finding the first value that reaches a
/// threshold each take O(log n) time.
struct SegmentTree {
    /// The maximum of each node's subtree, excluding the additions stored at its ancestors.
    max: Vec<i64>,
    /// The amount added to each node's entire subtree.
    added: Vec<i64>,
    leaves: usize,
}

impl SegmentTree {
    fn new(values: impl ExactSizeIterator<Item = i64>) -> Self {
        let leaves = values.len().next_power_of_two();
        let mut max = vec![-2 * DISABLED; 2 * leaves];
        for (leaf, value) in max[leaves..].iter_mut().zip(values) {
            *leaf = value;
        }
        for node in (1..leaves).rev() {
            max[node] = max[2 * node].max(max[2 * node + 1]);
        }
        Self { max, added: vec![0; 2 * leaves], leaves }
    }

    /// Adds `amount` to all values from `position` onwards.
    fn add_to_suffix(&mut self, position: usize, amount: i64) {
        if position == self.leaves {
            return;
        }
        let mut node = position + self.leaves;
        self.max[node] += amount;
        while node > 1 {
            // Every right sibling of the path to the root lies entirely within the suffix.
            if node.is_multiple_of(2) {
                self.max[node + 1] += amount;
                self.added[node + 1] += amount;
            }
            node /= 2;
            self.max[node] = self.max[2 * node].max(self.max[2 * node + 1]) + self.added[node];
        }
    }

    /// Returns the first position whose value is at least `threshold`.
    fn first_at_least(&self, mut threshold: i64) -> Option<usize> {
        if self.max[1] < threshold {
            return None;
        }
        let mut node = 1;
        while node < self.leaves {
            threshold -= self.added[node];
            node = if self.max[2 * node] >= threshold { 2 * node } else { 2 * node + 1 };
        }
        Some(node - self.leaves)
    }
}

#[cfg(test)]
mod tests {
    use anachron_history::History;
    use anachron_vocabulary::Operation;

    use super::{OperationForm, TimedOperation, smallest_counterexample};
    use crate::machine::{Compiled, compile};
    use crate::oracle::oracle;
    use crate::proof::verify_counterexample;
    use crate::testing::{TestRng, random_history};
    use crate::{CheckOptions, Counterexample, Model, partition};

    /// Splits a history into acquires and releases.
    fn split_by_kind(
        history: &History,
        options: &CheckOptions,
    ) -> (Vec<TimedOperation>, Vec<TimedOperation>) {
        let subhistories = partition(history, options).expect("a valid lock history");
        let (Compiled::Register(_), operations) = compile(&subhistories[0]) else {
            panic!("a lock compiles to a register")
        };
        operations.into_iter().partition(|op| history.record(op.id).operation == Operation::Acquire)
    }

    /// Returns the size of the smallest counterexample that begins at the start of the history, by brute
    /// force.
    fn naive_prefix_size(acquires: &[TimedOperation], releases: &[TimedOperation]) -> Option<usize> {
        let ends = releases.iter().filter_map(|op| op.returned);
        let sizes = ends.filter_map(|end| {
            let returned = releases.iter().filter(|op| op.returned.is_some_and(|r| r <= end)).count();
            let called = acquires.iter().filter(|op| op.call <= end).count();
            (returned > called).then_some(2 * called + 1)
        });
        sizes.min()
    }

    /// Returns the size of the smallest window, by brute force.
    fn naive_window_size(excess: &[TimedOperation], opposite: &[TimedOperation]) -> Option<usize> {
        let mut best: Option<usize> = None;
        for (first, last) in excess.iter().flat_map(|a| excess.iter().map(move |b| (a, b))) {
            let Some(end) = last.returned else { continue };
            let is_inside =
                |op: &&TimedOperation| op.call >= first.call && op.returned.is_some_and(|r| r <= end);
            let inside = excess.iter().filter(is_inside).count();
            let overlaps =
                |op: &&TimedOperation| op.call <= end && op.returned.is_none_or(|r| r >= first.call);
            let overlapping = opposite.iter().filter(overlaps).count();
            if inside > overlapping + 1 {
                // Any `overlapping + 2` of the excess operations suffice.
                best = Some(best.map_or(2 * overlapping + 2, |best| best.min(2 * overlapping + 2)));
            }
        }
        best
    }

    #[test]
    fn finds_smallest_valid_counterexample() {
        let mut rng = TestRng::new(11);
        let options = CheckOptions::new(Model::Mutex);
        let (mut found, mut large) = (0, 0);
        for _ in 0..5_000 {
            let history = random_history(Model::Mutex, &mut rng);
            let (acquires, releases) = split_by_kind(&history, &options);
            let key = history.records[0].key;
            let counterexample = smallest_counterexample(&acquires, &releases);
            let expected = [
                naive_window_size(&acquires, &releases),
                naive_window_size(&releases, &acquires),
                naive_prefix_size(&acquires, &releases),
            ];
            let expected = expected.into_iter().flatten().min();
            let case = crate::testing::format_history(&history);
            assert_eq!(counterexample.as_ref().map(|found| found.operations.len()), expected, "{case}");
            // The scan is incomplete, so finding nothing says nothing about the verdict.
            let Some(counterexample) = counterexample else { continue };
            assert!(!oracle(&history, &options), "{case}");
            found += 1;
            large += usize::from(counterexample.operations.len() > 2);
            assert_eq!(
                verify_counterexample(&history, &options, key, &counterexample),
                Ok(()),
                "{counterexample:?}\n{case}"
            );
            for position in 0..counterexample.operations.len() {
                let mut operations = counterexample.operations.clone();
                operations.remove(position);
                let smaller = Counterexample { operations, ..counterexample.clone() };
                assert!(
                    verify_counterexample(&history, &options, key, &smaller).is_err(),
                    "{position} {counterexample:?}\n{case}"
                );
                let mut operations = counterexample.operations.clone();
                if operations[position].kept == OperationForm::AsItWas {
                    operations[position].kept = OperationForm::AsUnknown;
                    let weaker = Counterexample { operations, ..counterexample.clone() };
                    assert!(
                        verify_counterexample(&history, &options, key, &weaker).is_err(),
                        "{counterexample:?}\n{case}"
                    );
                }
            }
        }
        assert!(found > 2_000 && large > 20, "too few violations were generated: {found}, {large}");
    }
}
