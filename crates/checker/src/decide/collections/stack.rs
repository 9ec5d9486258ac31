//! Checks a last-in, first-out stack.
//!
//! ```text
//! push a ├──┤   push b ├──┤   pop → a ├──┤   pop → b ├──┤     not linearizable: b was on top of a
//! ```
//!
//! The following hold for a stack history without operations of unknown outcome (Lee and Mathur 2025, section
//! 5; Abdulla et al. 2025, section 4; both based on Gibbons, Bruno and Phillips 2002):
//! 1. A value whose remove was called no later than its insert returned can be ignored.
//! 2. The history is linearizable if and only if each segment between gaps is (see the parent module). Each
//!    empty remove needs a gap.
//! 3. A segment without a gap extends from the first return of an insert to the last call of a remove. It is
//!    linearizable if and only if it has a *bottom* value and is linearizable without that value. A bottom is
//!    a value whose insert was called by the segment's start, and whose remove returned no earlier than the
//!    segment's end.
//!
//! The algorithm peels off bottoms in any order (`nesting`), until no values remain or some segment has no
//! bottom. In the latter case, values that cover that segment without a gap form a contradiction. It takes
//! O(n log n) time and O(n) memory.
//!
//! # Proof
//!
//! **1.** The value is pushed and immediately popped at an instant within both intervals, so it blocks no
//! other value, whatever the stack contains.
//!
//! **3.** *Only if:* the stack is never empty during the segment, so the same value is at the bottom of the
//! stack throughout. *If:* clamp a linearization of the other values to the segment. Every operation stays
//! within its interval, because none returns before the segment starts or is called after it ends. Push the
//! bottom at the start, before all others, and pop it at the end, after all others.
//!
//! **Pending removes.** Let U be the values whose insert succeeded and that are not known to be removed.
//! Those that would block an empty remove are *deferred*: they are left out of the peeling and added to the
//! linearization afterwards. Assume at first that the others stay on the stack forever. Peeling gets stuck on
//! a segment that contains values of U only if the segment's bottom would have to be a value outside U, that
//! is, a value that is removed. So at some earlier gap, a pending remove must have popped the value of U
//! whose insert returned first. That value is deferred too, and peeling continues without it.
//!
//! Deferred values are therefore removed in every linearization, each by some deadline. If the pending
//! removes cannot meet those deadlines, the history is not linearizable. Otherwise the deferred values are
//! inserted into the linearization of the remaining values at the positions that give them the latest
//! deadlines, and are assigned pending removes in deadline order (`placement`). This is tried with the other
//! operations at their original points, and then at their latest points. If both attempts fail, a different
//! linearization of the remaining values might succeed, so the result is inconclusive.

mod nesting;
mod placement;
mod trees;

use super::deadlines::{Deadlines, any_missed};
use super::empties::{self, EmptyPoint, PendingCounts};
use super::intervals::minimal_cover;
use super::lifetime::{Lifetime, tighten};
use super::minimize::RawVerdict;
use super::{Collection, Contradiction};

use nesting::{Nesting, Status};
use placement::{Effect, Step, insert_deferred, postpone};

/// Checks a stack. A contradiction in the result is not necessarily minimal.
pub(super) fn decide(collection: &Collection) -> Option<RawVerdict> {
    let lifetimes = match tighten(collection)? {
        Ok(lifetimes) => lifetimes,
        Err(contradiction) => return Some(RawVerdict::Contradiction(contradiction)),
    };
    let counts = PendingCounts::new(collection, &lifetimes);
    let points = match empties::find_points(collection, &lifetimes, &counts) {
        Ok(points) => points,
        Err(index) => return Some(empties::contradiction(collection, &lifetimes, &counts, index)),
    };
    // A value that is present before an empty remove must be removed by then.
    let mut empty_deadlines = Deadlines::default();
    for (point, empty) in points.iter().zip(&collection.empties) {
        empty_deadlines.add(point.earliest, empty.returned);
    }
    let deadline =
        |value: &Lifetime| value.is_unremoved().then(|| empty_deadlines.get(value.insert_return)).flatten();
    let mut deferred: Vec<&Lifetime> = lifetimes.iter().filter(|value| deadline(value).is_some()).collect();
    let is_nested = |value: &&Lifetime| value.has_presence() && deadline(value).is_none();
    let mut nesting = Nesting::new(lifetimes.iter().filter(is_nested).collect());
    if collection.pending.is_empty() {
        nesting.peel();
    } else {
        let mut deadlines = nesting.peel_and_defer();
        deadlines.extend(deferred.iter().filter_map(|value| deadline(value)));
        if any_missed(collection, deadlines) {
            return Some(RawVerdict::Contradiction(Contradiction::full(collection)));
        }
    }
    if let Some(stuck) = nesting.stuck() {
        return Some(RawVerdict::Contradiction(Contradiction {
            elements: select_contradiction(&stuck),
            ..Contradiction::default()
        }));
    }
    deferred
        .extend(nesting.statuses().filter(|&(_, status)| status == Status::Deferred).map(|(value, _)| value));
    let steps = steps(collection, &lifetimes, &nesting, &points);
    if deferred.is_empty() {
        return Some(RawVerdict::Linearizable(steps.iter().map(|step| step.id).collect()));
    }
    // Try the steps at their original points, then at the latest points that preserve their order.
    let order = insert_deferred(&steps, &deferred, &collection.pending);
    order
        .or_else(|| insert_deferred(&postpone(steps), &deferred, &collection.pending))
        .map(RawVerdict::Linearizable)
}

/// Returns the steps of the linearization in order, omitting the deferred values.
fn steps(
    collection: &Collection,
    lifetimes: &[Lifetime],
    nesting: &Nesting<'_>,
    points: &[EmptyPoint],
) -> Vec<Step> {
    // At one instant, first come the pops that end a segment, innermost first. Then come the operations that
    // leave the stack unchanged, and then the pushes that start a segment, outermost first.
    let mut steps: Vec<((i64, u8, i64), Step)> = Vec::with_capacity(2 * lifetimes.len() + points.len());
    for (value, status) in nesting.statuses() {
        let Status::Bottom { push, pop, sequence } = status else { continue };
        let sequence = i64::from(sequence);
        steps.push((
            (push, 2, sequence),
            Step { point: push, latest: value.insert_return, effect: Effect::Push, id: value.insert },
        ));
        if let Some(id) = value.remove {
            steps.push((
                (pop, 0, -sequence),
                Step { point: pop, latest: value.remove_return, effect: Effect::Pop, id },
            ));
        }
    }
    let mut tiebreak = 0;
    for value in lifetimes.iter().filter(|value| !value.has_presence()) {
        let point = value.remove_call;
        let remove = value.remove.expect("a value with no presence interval was removed");
        steps.push((
            (point, 1, tiebreak),
            Step { point, latest: value.insert_return, effect: Effect::Push, id: value.insert },
        ));
        steps.push((
            (point, 1, tiebreak + 1),
            Step { point, latest: value.remove_return, effect: Effect::Pop, id: remove },
        ));
        tiebreak += 2;
    }
    for (point, empty) in points.iter().map(|point| point.chosen).zip(&collection.empties) {
        steps.push((
            (point, 1, tiebreak),
            Step { point, latest: empty.returned, effect: Effect::Empty, id: empty.id },
        ));
        tiebreak += 1;
    }
    steps.sort_unstable_by_key(|&(key, _)| key);
    steps.into_iter().map(|(_, step)| step).collect()
}

/// Selects a contradiction from a segment that has no bottom: a crossed pair if there is one, and otherwise a
/// minimal cover of the segment.
fn select_contradiction(stuck: &[&Lifetime]) -> Vec<usize> {
    if let Some(crossed) = find_crossed_pair(stuck) {
        return crossed.to_vec();
    }
    let start = stuck.iter().map(|value| value.insert_return).min().expect("some value is stuck");
    let end = stuck.iter().map(|value| value.remove_call).max().expect("some value is stuck");
    // Cover the open interval between the segment's ends.
    let cover = minimal_cover(stuck.iter().map(|value| value.presence()).collect(), start + 1, end - 1);
    empties::elements(&cover)
}

/// Finds two values that form a contradiction by themselves: b is pushed after a, and a is popped while b is
/// certainly present.
fn find_crossed_pair(stuck: &[&Lifetime]) -> Option<[usize; 2]> {
    // For each b, find the value a whose remove returned first, among those whose insert returned before b's
    // was called and whose remove was called after b's insert returned. This is a two-dimensional
    // range-minimum query. Sweep over the inserts' returns, adding each value to a segment tree that is
    // indexed by the call of its remove.
    let mut by_remove_call: Vec<&Lifetime> = stuck.to_vec();
    anachron_sorted::by_cached_key(&mut by_remove_call, |value| value.remove_call);
    let position = |time: i64| by_remove_call.partition_point(|value| value.remove_call <= time);
    let leaves = by_remove_call.len().next_power_of_two();
    let mut tree: Vec<Option<(i64, usize)>> = vec![None; 2 * leaves];
    let mut by_insert_return: Vec<usize> = (0..by_remove_call.len()).collect();
    anachron_sorted::by_cached_key(&mut by_insert_return, |&index| by_remove_call[index].insert_return);
    let mut by_insert_return = by_insert_return.into_iter().peekable();
    let mut by_insert_call: Vec<&Lifetime> = by_remove_call.clone();
    anachron_sorted::by_key(&mut by_insert_call, |value| value.insert_call);
    for b in by_insert_call {
        while let Some(index) =
            by_insert_return.next_if(|&index| by_remove_call[index].insert_return < b.insert_call)
        {
            let entry = Some((by_remove_call[index].remove_return, by_remove_call[index].element));
            let mut node = leaves + index;
            while node > 0 {
                if tree[node].is_none() || entry < tree[node] {
                    tree[node] = entry;
                }
                node /= 2;
            }
        }
        let (mut low, mut high) = (leaves + position(b.insert_return), 2 * leaves);
        let mut first: Option<(i64, usize)> = None;
        let mut consider = |entry: Option<(i64, usize)>| {
            if entry.is_some() && (first.is_none() || entry < first) {
                first = entry;
            }
        };
        while low < high {
            if low % 2 == 1 {
                consider(tree[low]);
                low += 1;
            }
            if high % 2 == 1 {
                high -= 1;
                consider(tree[high]);
            }
            low /= 2;
            high /= 2;
        }
        if let Some((remove_return, a)) = first
            && remove_return < b.remove_call
        {
            let mut elements = [a, b.element];
            elements.sort_unstable();
            return Some(elements);
        }
    }
    None
}
