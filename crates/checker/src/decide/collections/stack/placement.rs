//! Completes a stack's linearization by adding the deferred values, which no completed remove returned and
//! which were left out of the peeling. A pending remove pops each one that blocks another operation. Any
//! other stays on the stack.

use anachron_vocabulary::OperationId;

use super::super::Pending;
use super::super::lifetime::Lifetime;
use super::trees::MinTree;

/// The effect of a step on the stack.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Effect {
    Push,
    Pop,
    Empty,
}

/// An operation and its linearization point.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Step {
    pub(super) point: i64,
    /// The latest point that the operation's own interval allows.
    pub(super) latest: i64,
    pub(super) effect: Effect,
    pub(super) id: OperationId,
}

/// The position of a deferred value, given as the indices of the steps before which it is pushed (`push`) and
/// must be popped (`deadline`).
struct Placement {
    push: usize,
    /// The first step that the value would block, or the number of steps if there is none.
    deadline: usize,
    insert: OperationId,
    insert_call: i64,
}

/// Inserts the deferred values into `steps`, with a pending remove to pop each one that blocks a step.
/// Returns `None` if some value has no remove that was called early enough.
///
/// Each value is pushed at the last position of minimum stack depth within its insert's interval. The element
/// on top of the stack at that position is popped no earlier than the top element at any other position in
/// the interval, so the value gets the latest deadline that these steps allow. Other deferred values do not
/// affect the deadline, because any that are on top of the value are popped just before it, at the same step.
/// Assigning the earliest call to the earliest deadline is therefore optimal.
pub(super) fn insert_deferred(
    steps: &[Step],
    deferred: &[&Lifetime],
    removes: &[Pending],
) -> Option<Vec<OperationId>> {
    let depths = depths(steps);
    let depth_tree = MinTree::new(depths.iter().copied());
    let deadlines = deadlines(steps, &depths);
    let mut placements: Vec<Placement> = deferred
        .iter()
        .map(|value| {
            let first = steps.partition_point(|step| step.point < value.insert_call);
            let last = steps.partition_point(|step| step.point <= value.insert_return);
            let push = depth_tree.last_min(&(first..last + 1)).expect("the range is not empty");
            Placement {
                push,
                deadline: deadlines[push],
                insert: value.insert,
                insert_call: value.insert_call,
            }
        })
        .collect();
    let mut removes = removes.to_vec();
    anachron_sorted::by_key(&mut removes, |pending| pending.call);
    anachron_sorted::by_key(&mut placements, |placement| (placement.deadline, placement.push));
    // A pop always takes the top element, so only the number of pops at each deadline matters.
    let mut pops: Vec<(usize, OperationId)> = Vec::new();
    let blocking = placements.iter().take_while(|placement| placement.deadline < steps.len());
    let mut removes = removes.iter();
    for placement in blocking {
        let remove = removes.next().filter(|remove| remove.call <= steps[placement.deadline].point)?;
        pops.push((placement.deadline, remove.id));
    }
    // Pushes at the same position are sorted by call, which respects real time.
    anachron_sorted::by_key(&mut placements, |placement| (placement.push, placement.insert_call));
    let mut order = Vec::with_capacity(steps.len() + placements.len() + pops.len());
    let mut pushes = placements.iter().peekable();
    let mut pops = pops.into_iter().peekable();
    for position in 0..=steps.len() {
        while let Some(placement) = pushes.next_if(|placement| placement.push == position) {
            order.push(placement.insert);
        }
        while let Some((_, remove)) = pops.next_if(|&(deadline, _)| deadline == position) {
            order.push(remove);
        }
        order.extend(steps.get(position).map(|step| step.id));
    }
    Some(order)
}

/// Moves each step to its latest possible point without changing the order.
pub(super) fn postpone(mut steps: Vec<Step>) -> Vec<Step> {
    let mut latest = i64::MAX;
    for step in steps.iter_mut().rev() {
        latest = latest.min(step.latest);
        assert!(step.point <= latest, "each step is inside its interval");
        step.point = latest;
    }
    steps
}

/// Returns the stack depth before each step and after the last.
fn depths(steps: &[Step]) -> Vec<i64> {
    let mut depth = 0;
    let mut depths = Vec::with_capacity(steps.len() + 1);
    depths.push(depth);
    for step in steps {
        depth += match step.effect {
            Effect::Push => 1,
            Effect::Pop => -1,
            Effect::Empty => 0,
        };
        depths.push(depth);
    }
    depths
}

/// For each position, returns the index of the step that pops the top element, or of the next empty remove if
/// the stack is empty there. The index is `steps.len()` if there is no such step.
fn deadlines(steps: &[Step], depths: &[i64]) -> Vec<usize> {
    let mut deadlines = vec![steps.len(); depths.len()];
    let mut next_empty = steps.len();
    // A monotonic stack of the later positions at which the depth reaches a new minimum, with the nearest on
    // top.
    let mut shallower: Vec<usize> = Vec::new();
    for position in (0..depths.len()).rev() {
        if steps.get(position).is_some_and(|step| step.effect == Effect::Empty) {
            next_empty = position;
        }
        while shallower.last().is_some_and(|&later| depths[later] >= depths[position]) {
            shallower.pop();
        }
        deadlines[position] = match shallower.last() {
            Some(&later) => later - 1,
            None if depths[position] == 0 => next_empty,
            None => steps.len(),
        };
        shallower.push(position);
    }
    deadlines
}
