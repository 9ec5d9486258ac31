//! Moves for a queue, stack or deque, whose values may repeat.
//!
//! Only removals are ordered. A move linearizes one removal and chooses the insert that it undoes. Until then,
//! an insert is *waiting*, and has an interval instead of a linearization point. One configuration thus stands
//! for every order of the elements in the collection. Drains are not supported, and peeks only in a queue.
//!
//! # Proof
//!
//! The linearization points of the inserts determine the order of the elements: the later an insert, the
//! nearer its element is to the end at which it was inserted. A removal at time `r`, of an element that was
//! inserted at time `i`, is therefore legal if and only if the points of the waiting inserts avoid a *gap*:
//!
//! | Removal | Gap at the removal's end | Gap at the other end |
//! |---|---|---|
//! | of an element inserted at the same end | from `i` to `r` | none |
//! | of an element inserted at the other end | before `r` | before `i` |
//! | that found the collection empty | before `r` | before `r` |
//!
//! The gaps are smallest if `r` is as early as possible, and `i` is as late as possible in the first row and as
//! early as possible in the second. Nothing else depends on `i`, and an earlier `r` leaves more room for the
//! next removal, so these choices lose no linearization.
//!
//! A gap moves the bounds of intervals out of it. It need not be remembered, because every later point is such
//! a bound or follows the gap. A gap begins at a return and ends at a call. So of the operations that share a
//! point, one that is placed later goes first at a return, and last at a call.
//!
//! If two inserts or two removals are equal and can exchange their points, only one of them is tried.
//!
//! **Peeks.** In a queue, a peek is legal exactly if a removal with its result would be, so it makes the same choices. Its element
//! then stays the *head* until the next removal, because later inserts go behind it. Until then, every peek and that removal
//! must return the head, and no gap is needed. The peek fixes the insert at its earliest point, as that removal would.

use std::rc::Rc;

use anachron_history::{History, Record};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{End, Operation, OperationId, Outcome, Reply, Value};

use super::{Domain, Node, Step, Successors, pending_cost};
use crate::machine::Machine;
use crate::search::instance::{Instance, TimedOperation};
use crate::table::{Interner, mix, to_u32};
use crate::{Model, ObjectState};

/// The return time of a pending operation. Times are ranks, which are even for calls and odd for returns.
const NEVER: u32 = u32::MAX;
/// The time beyond which a later deadline does not make a configuration more promising.
const AMPLE_TIME: i64 = 40;
/// The number of waiting inserts, at each end of their list, on which the next moves are assumed to depend.
const SUMMARY_LENGTH: usize = 12;

/// A removal or a peek.
#[derive(Clone, Copy)]
struct Removal {
    id: OperationId,
    /// 0 for the front and 1 for the back.
    end: usize,
    /// `None` for a removal that found the collection empty or is pending.
    value: Option<u32>,
    is_peek: bool,
    call: u32,
    returned: u32,
}

/// Returns whether the operation is an insert, its end, and its value.
fn parse(record: &Record, model: Model) -> Option<(bool, End, Option<&Value>)> {
    let (end, inserted) = match &record.operation {
        Operation::Enqueue(value) | Operation::Push(value) => (End::Back, Some(value)),
        Operation::PushAt(end, value) => (*end, Some(value)),
        Operation::Dequeue => (End::Front, None),
        Operation::Peek if model == Model::Queue => (End::Front, None),
        Operation::Pop => (End::Back, None),
        Operation::PopAt(end) => (*end, None),
        _ => return None,
    };
    match (inserted, &record.outcome) {
        (Some(_), Outcome::Ok(Reply::Done) | Outcome::Unknown) => Some((true, end, inserted)),
        (None, Outcome::Ok(Reply::Value(Value::Null)) | Outcome::Unknown) => Some((false, end, None)),
        (None, Outcome::Ok(Reply::Value(value))) => Some((false, end, Some(value))),
        _ => None,
    }
}

/// A waiting insert, with the bounds on its linearization point.
#[derive(Clone, Copy, PartialEq)]
struct Waiting {
    id: OperationId,
    value: u32,
    from: u32,
    to: u32,
}

#[derive(Clone, PartialEq, Default)]
pub(super) struct State {
    /// The linearization point of the last removal.
    now: u32,
    /// For each end, the waiting inserts among its first `admitted`, in call order.
    waiting: [Vec<Waiting>; 2],
    admitted: [usize; 2],
    /// The value that a peek has seen, and that has not been removed. Its insert is linearized.
    head: Option<u32>,
}

impl State {
    /// Keeps the waiting inserts at `end` out of a gap. Returns `None` if one of them lies within it.
    fn exclude(&mut self, end: usize, start: u32, stop: u32) -> Option<()> {
        for insert in &mut self.waiting[end] {
            if (start..stop).contains(&insert.from) {
                insert.from = stop;
            }
            if (start..stop).contains(&insert.to) {
                insert.to = start;
            }
            if insert.from > insert.to {
                return None;
            }
        }
        Some(())
    }

    /// Returns the time by which one of the waiting inserts at `end` must have taken effect.
    fn deadline(&self, end: usize) -> u32 {
        self.waiting[end].iter().map(|insert| insert.to).min().unwrap_or(NEVER)
    }
}

pub(super) struct Sequence {
    /// The removals.
    instance: Rc<Instance>,
    required: Vec<Removal>,
    /// The removals of each pending class, in call order.
    pending: Vec<Vec<Removal>>,
    /// The inserts at each end, in call order.
    inserts: [Vec<Waiting>; 2],
    has_removals: [bool; 2],
    /// Whether each value has more inserts than required removals, so that a pending removal may take it.
    has_surplus: Vec<bool>,
}

impl Sequence {
    /// Returns the domain and the instance to search, which contains only the removals.
    pub(super) fn new(
        history: &History,
        model: Model,
        machine: &dyn Machine,
        operations: &[TimedOperation],
        initial: &ObjectState,
    ) -> Option<(Self, Rc<Instance>)> {
        if !matches!(initial, ObjectState::Sequence(elements) if elements.is_empty()) {
            return None;
        }
        let mut calls: Vec<i64> = operations.iter().map(|operation| operation.call).collect();
        calls.sort_unstable();
        let rank = |time: i64| 2 * to_u32(calls.partition_point(|&call| call <= time));
        let mut values = Interner::default();
        let (mut inserts, mut removals, mut timed) = ([Vec::new(), Vec::new()], Vec::new(), Vec::new());
        // The numbers of removals, inserts and peeks of each value.
        let mut counts = vec![[0_u32; 3]; operations.len()];
        for operation in operations {
            let (is_insert, end, value) = parse(history.record(operation.id), model)?;
            let is_peek = history.record(operation.id).operation == Operation::Peek;
            let (id, end) = (operation.id, usize::from(end == End::Back));
            let value = value.map(|value| values.intern(value));
            let (call, returned) =
                (rank(operation.call), operation.returned.map_or(NEVER, |time| rank(time) + 1));
            if let Some(value) = value {
                counts[value as usize][if is_peek { 2 } else { usize::from(is_insert) }] += 1;
            }
            if is_insert {
                inserts[end].push(Waiting { id, value: value?, from: call, to: returned });
            } else {
                removals.push((id, Removal { id, end, value, is_peek, call, returned }));
                timed.push(*operation);
            }
        }
        for inserts in &mut inserts {
            inserts
                .retain(|insert| insert.to != NEVER || !matches!(counts[insert.value as usize], [0, _, 0]));
            anachron_sorted::by_key(inserts, |insert| (insert.from, insert.to));
        }
        let has_removals = [0, 1].map(|end| removals.iter().any(|(_, removal)| removal.end == end));
        let removals: SortedMap<OperationId, Removal> = removals.into_iter().collect();
        let mut instance = Instance::new(machine, &timed);
        for class in &mut instance.pending {
            anachron_sorted::by_key(&mut class.operations, |(_, id)| removals[id].call);
        }
        let instance = Rc::new(instance);
        let sequence = Self {
            required: instance.required.iter().map(|removal| removals[&removal.id]).collect(),
            pending: (instance.pending.iter())
                .map(|class| class.operations.iter().map(|(_, id)| removals[id]).collect())
                .collect(),
            instance: Rc::clone(&instance),
            inserts,
            has_removals,
            has_surplus: counts.iter().map(|[removals, inserts, _]| inserts > removals).collect(),
        };
        Some((sequence, instance))
    }

    /// Converts a level to the position of its removal among all required operations, in return order.
    pub(super) fn position_among(&self, operations: &[TimedOperation], level: u32) -> u32 {
        let order = |operation: &TimedOperation| Some((operation.returned?, operation.id));
        let id = self.required[level as usize].id;
        let removal = operations.iter().find(|operation| operation.id == id).and_then(order);
        to_u32(operations.iter().filter_map(order).filter(|&other| Some(other) < removal).count())
    }

    /// Lists the inserts that a removal at this level can take or constrain. At an end without removals, these
    /// are only the oldest ones, so the length of a queue does not affect the size of its state.
    fn admit(&self, state: &mut State, level: u32) {
        let Some(first) = self.required.get(level as usize) else { return };
        for end in [0, 1] {
            let mut deadline = if self.has_removals[end] { NEVER } else { state.deadline(end) };
            while let Some(insert) = self.inserts[end].get(state.admitted[end])
                && insert.from < first.returned
                && (self.has_removals[end] || insert.from < deadline)
            {
                deadline = deadline.min(insert.to);
                state.waiting[end].push(*insert);
                state.admitted[end] += 1;
            }
        }
    }

    /// Returns the waiting inserts that a removal may undo, each with its end.
    fn candidates(&self, state: &State, removal: Removal) -> Vec<(usize, Waiting)> {
        let now = state.now.max(removal.call);
        let matches = |insert: &&Waiting| match removal.value {
            Some(value) => insert.value == value,
            None => insert.to != NEVER && self.has_surplus[insert.value as usize],
        };
        let (near, far) = (removal.end, 1 - removal.end);
        let mut candidates: Vec<(usize, Waiting)> = Vec::new();
        // The latest time at which an insert that has certainly taken effect at the removal's end began.
        let top = state.waiting[near].iter().rev().find(|insert| insert.to < now).map(|insert| insert.from);
        for insert in state.waiting[near].iter().rev().filter(|insert| Some(insert.to) > top).filter(matches)
        {
            let is_tighter = |(_, other): &(usize, Waiting)| {
                other.value == insert.value && other.from <= now && now < other.to && other.to <= insert.to
            };
            if !candidates.iter().any(is_tighter) {
                candidates.push((near, *insert));
            }
        }
        if top.is_none() {
            let (deadline, start) = (state.deadline(far), candidates.len());
            for insert in
                state.waiting[far].iter().take_while(|insert| insert.from < deadline).filter(matches)
            {
                let is_earlier =
                    |(_, other): &(usize, Waiting)| other.value == insert.value && other.to <= insert.to;
                if !candidates[start..].iter().any(is_earlier) {
                    candidates.push((far, *insert));
                }
            }
        }
        candidates
    }

    /// Adds the successors in which `removal` comes next. `take` marks it as linearized.
    fn remove(
        &self,
        node: &Node<State>,
        removal: Removal,
        take: impl Fn(&mut Node<State>),
        successors: &mut Successors<'_, '_, State>,
    ) {
        let mut push = |next: Option<Node<State>>| {
            let Some(mut next) = next else { return };
            take(&mut next);
            next.steps.last_mut().expect("the removal is a step").time = next.state.now;
            let level = next.level();
            self.admit(&mut next.state, level);
            successors.push(next);
        };
        if let Some(head) = node.state.head {
            let is_possible = removal.returned == NEVER && self.has_surplus[head as usize];
            return push((is_possible || removal.value == Some(head)).then(|| take_head(node, removal)));
        }
        if removal.value.is_none() && removal.returned != NEVER {
            return push(find_empty(node, removal));
        }
        for (end, insert) in self.candidates(&node.state, removal) {
            push(undo_insert(node, removal, end, insert));
        }
    }
}

/// Applies a removal that found the collection empty.
fn find_empty(node: &Node<State>, removal: Removal) -> Option<Node<State>> {
    let (mut next, now) = (node.clone(), node.state.now.max(removal.call));
    next.state.now = now;
    next.state.exclude(0, 0, now)?;
    next.state.exclude(1, 0, now)?;
    Some(next)
}

/// Applies a removal or a peek of the element that an earlier peek has seen.
fn take_head(node: &Node<State>, removal: Removal) -> Node<State> {
    let mut next = node.clone();
    next.state.now = node.state.now.max(removal.call);
    next.state.head = if removal.is_peek { node.state.head } else { None };
    next
}

/// Applies a removal or a peek of the element that `insert` added at `end`, and linearizes the insert.
fn undo_insert(node: &Node<State>, removal: Removal, end: usize, insert: Waiting) -> Option<Node<State>> {
    let (mut next, now) = (node.clone(), node.state.now.max(removal.call).max(insert.from));
    if insert.to == NEVER {
        let is_equal = |other: &&Waiting| other.to == NEVER && other.value == insert.value;
        next.cost += pending_cost(to_u32(node.state.waiting[end].iter().filter(is_equal).count()));
    }
    next.state.now = now;
    next.state.head = removal.is_peek.then_some(insert.value);
    next.state.waiting[end].retain(|other| other.id != insert.id);
    let time = if end == removal.end { insert.to.min(now) } else { insert.from };
    if end == removal.end {
        next.state.exclude(end, time, now)?;
    } else {
        next.state.exclude(end, 0, time)?;
        next.state.exclude(removal.end, 0, now)?;
    }
    next.steps.push(Step { id: insert.id, time });
    Some(next)
}

impl Domain for Sequence {
    type State = State;

    fn initial(&self) -> State {
        let mut state = State::default();
        self.admit(&mut state, 0);
        state
    }

    fn expand(&self, node: &Node<State>, successors: &mut Successors<'_, '_, State>) {
        let instance = &*self.instance;
        for (position, &index) in node.open.iter().enumerate() {
            let removal = self.required[index as usize];
            let goes_first = |&other: &u32| {
                let other = self.required[other as usize];
                (other.end, other.value, other.is_peek) == (removal.end, removal.value, removal.is_peek)
                    && other.call <= removal.call.max(node.state.now)
            };
            if !node.open[..position].iter().any(goes_first) {
                self.remove(node, removal, |next| next.take(instance, index), successors);
            }
        }
        for (class, removals) in self.pending.iter().enumerate() {
            if node.unused(instance, class, node.level()) > 0 {
                let removal = removals[node.used[class] as usize];
                self.remove(node, removal, |next| next.take_pending(instance, class), successors);
            }
        }
    }

    fn burden(&self, node: &Node<State>) -> i64 {
        // Prefer to leave few removals, and then the operations that have the most time.
        let slack: i64 = node.open.iter().map(|&index| i64::from(index - node.level())).sum();
        let (now, deadline) = (i64::from(node.state.now), i64::from(node.state.deadline(1)));
        250 * i64::from(to_u32(node.open.len())) - slack - 5 * (deadline - now).min(AMPLE_TIME)
    }

    fn summary(&self, state: &State) -> u64 {
        let mut hash = state.head.map_or(0, |head| mix(1, head.into()));
        for (end, waiting) in state.waiting.iter().enumerate() {
            let required = || waiting.iter().filter(|insert| insert.to != NEVER);
            let length = |end: usize| if self.has_removals[end] { SUMMARY_LENGTH } else { 0 };
            for insert in required().take(length(1 - end)).chain(required().rev().take(length(end))) {
                hash = mix(hash, insert.id.index() as u64 + 1);
            }
        }
        hash
    }

    fn dominates(&self, state: &State, other: &State) -> bool {
        let covers = |(a, b): (&Waiting, &Waiting)| {
            a.value == b.value && (a == b || a.id == b.id && a.from <= b.from && a.to >= b.to)
        };
        state.now <= other.now
            && (state.admitted, state.head) == (other.admitted, other.head)
            && (state.waiting.iter().zip(&other.waiting))
                .all(|(a, b)| a.len() == b.len() && a.iter().zip(b).all(covers))
    }

    fn state_bytes(&self, state: &State) -> usize {
        state.waiting.iter().map(crate::memory::bytes).sum()
    }

    fn order(&self, node: &Node<State>, mut steps: Vec<Step>) -> Vec<OperationId> {
        let State { waiting, admitted, .. } = &node.state;
        let until = self.required.get(node.level() as usize).map_or(NEVER, |first| first.returned);
        for end in [0, 1] {
            let rest = waiting[end].iter().chain(&self.inserts[end][admitted[end]..]);
            let due = rest.filter(|insert| insert.to != NEVER && insert.to <= until);
            steps.extend(due.map(|insert| Step { id: insert.id, time: insert.from }));
        }
        anachron_sorted::by_cached_key(&mut steps, |step| step.time);
        for shared in steps.chunk_by_mut(|a, b| a.time == b.time).filter(|shared| shared[0].time % 2 == 1) {
            shared.reverse();
        }
        steps.into_iter().map(|step| step.id).collect()
    }
}
