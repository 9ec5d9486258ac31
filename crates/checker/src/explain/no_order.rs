//! Reports the longest partial linearization of a counterexample when no short argument applies.
//!
//! ```text
//! The longest partial linearization found is op2, op1. After that, c is 1.
//! op3 cannot come next: c is 1, but B read 2.
//! ```
//!
//! The search is independent of the checker's. It is a depth-first search that visits each configuration (the
//! linearized operations and the state) once. It stops at `MAX_CONFIGURATIONS`, or earlier for large
//! counterexamples, and the explanation then states that it stopped.

use std::collections::BTreeSet;

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::candidate::Candidate;
use super::elements::read_elements;
use super::fact::Fact;
use super::kind::AnomalyKind;
use super::omitted::{self, MAX_LISTED, weakened_operations_step};
use super::render::{Renderer, these_operations};
use super::subject::Subject;
use crate::object::{Object, ObjectState};
use crate::operations::reply_of;
use crate::{Budget, CounterexampleOperation, Model, OperationForm, Specification};

/// The maximum number of configurations to visit.
pub(crate) const MAX_CONFIGURATIONS: usize = 100_000;

/// The maximum number of explanation steps used to list the counterexample's operations.
const MAX_LISTING_STEPS: usize = 6;

/// The result of [`search`].
#[derive(Clone, Debug, Default)]
pub(crate) struct SearchResult {
    /// A linearization of the entire counterexample, if one exists. There is then nothing to explain.
    pub(crate) linearization: Option<Vec<CounterexampleOperation>>,
    /// The partial linearization with the most required operations and, among those, the fewest optional
    /// ones.
    pub(crate) longest: Vec<CounterexampleOperation>,
    /// The number of operations that a linearization must include.
    pub(crate) required: usize,
    /// The number of configurations visited.
    pub(crate) configurations: usize,
    /// Whether the search was exhaustive.
    pub(crate) is_exhaustive: bool,
    /// Whether the caller stopped the search.
    stopped: bool,
}

fn object(subject: &Subject<'_>) -> Object {
    Object { model: subject.model(), initial: subject.initial().clone() }
}

/// Returns whether a linearization must include the operation.
fn is_required(subject: &Subject<'_>, op: CounterexampleOperation) -> bool {
    op.kept != OperationForm::AsUnknown && subject.is_ok(op.id)
}

/// Returns whether `a` is required and returned before `b` was called.
fn precedes(subject: &Subject<'_>, a: CounterexampleOperation, b: OperationId) -> bool {
    is_required(subject, a) && subject.precedes(a.id, b)
}

/// Returns the elements to which reads of a set, multiset or list are restricted: those that the
/// counterexample's other operations take as arguments.
///
/// The counterexample omits the operations on all other elements, so those must be ignored in reads. Returns
/// an empty list, which means no restriction, for other models or if no read contains other elements.
fn element_filter(subject: &Subject<'_>, counterexample: &[CounterexampleOperation]) -> Vec<Value> {
    if !matches!(subject.model(), Model::Set | Model::Multiset | Model::List)
        || super::commands::has_commands(subject)
    {
        return Vec::new();
    }
    let ids = || counterexample.iter().map(|op| op.id);
    let mut involved: Vec<Value> = ids()
        .filter_map(|id| match &subject.record(id).operation {
            Operation::Add(element)
            | Operation::Remove(element)
            | Operation::Contains(element)
            | Operation::Append(element) => Some(element.clone()),
            _ => None,
        })
        .collect();
    // The search starts from the entire initial list, so reads must keep its elements.
    if let (Model::List, Value::List(initial)) = (subject.model(), subject.initial())
        && !involved.is_empty()
    {
        involved.extend(initial.iter().cloned());
    }
    anachron_sorted::by(&mut involved, Ord::cmp);
    involved.dedup();
    let reads_others = ids()
        .filter_map(|id| read_elements(subject, id))
        .any(|elements| elements.iter().any(|element| !involved.contains(element)));
    if reads_others { involved } else { Vec::new() }
}

/// Applies a possibly weakened operation to `state`, or returns `None` if the model rejects it. If `filter`
/// is non-empty, reads are restricted to its elements.
fn step(
    subject: &Subject<'_>,
    state: &ObjectState,
    op: CounterexampleOperation,
    filter: &[Value],
) -> Option<ObjectState> {
    let record = subject.record(op.id);
    if let Some(mut elements) = read_elements(subject, op.id).filter(|_| !filter.is_empty()) {
        elements.retain(|element| filter.contains(element));
        let reply = Reply::Value(elements.into_iter().collect());
        return object(subject).step(state, &record.operation, Some(&reply));
    }
    if op.kept == OperationForm::AsWrite {
        return match &record.operation {
            Operation::Write(new) | Operation::CompareAndSet { new, .. } => {
                Some(ObjectState::Holds(new.clone()))
            }
            Operation::Claim(leader) => Some(ObjectState::Holds(leader.clone())),
            Operation::Resign(_) | Operation::ReleaseAs(_) => Some(ObjectState::Holds(Value::Null)),
            Operation::Add(element) | Operation::Remove(element) => {
                let ObjectState::Bag(mut elements) = state.clone() else { return None };
                elements.remove(element);
                if matches!(record.operation, Operation::Add(_)) {
                    elements.insert(element.clone(), 1);
                }
                Some(ObjectState::Bag(elements))
            }
            Operation::AcquireAs(owner) => Some(ObjectState::Holds(owner.clone())),
            Operation::Acquire => Some(ObjectState::Held),
            Operation::Release => Some(ObjectState::Free),
            _ => None,
        };
    }
    object(subject).step(state, &record.operation, reply_of(record))
}

/// Returns the state after `order`, or `None` if it violates the model or real-time order.
pub(crate) fn replay(
    subject: &Subject<'_>,
    order: &[CounterexampleOperation],
    filter: &[Value],
) -> Option<ObjectState> {
    let mut state = object(subject).initial();
    for (index, op) in order.iter().enumerate() {
        let is_reordered = order[..index].iter().any(|before| precedes(subject, *op, before.id));
        if is_reordered || !subject.includes(op.id) {
            return None;
        }
        state = step(subject, &state, *op, filter)?;
    }
    Some(state)
}

/// Returns whether `order` is valid and real-time order allows `next` to follow it, but the model does not.
pub(crate) fn is_blocked(
    subject: &Subject<'_>,
    order: &[CounterexampleOperation],
    next: OperationId,
    filter: &[Value],
) -> bool {
    let Some(state) = replay(subject, order, filter) else { return false };
    let next = CounterexampleOperation { id: next, kept: OperationForm::AsItWas };
    is_required(subject, next)
        && order.iter().all(|linearized| linearized.id != next.id && !precedes(subject, next, linearized.id))
        && step(subject, &state, next, filter).is_none()
}

/// A bit set of the linearized operations.
type BitSet = Vec<u64>;

fn is_set(bits: &[u64], index: usize) -> bool {
    bits[index / 64] >> (index % 64) & 1 == 1
}

fn toggle(bits: &mut [u64], index: usize) {
    bits[index / 64] ^= 1 << (index % 64);
}

/// Constraints on the counterexample's operations, computed before the search.
struct Constraints {
    /// For each operation, the operations that must be linearized before it.
    predecessors: Vec<Vec<usize>>,
    /// Whether each operation is read-only.
    read_only: Vec<bool>,
    /// Whether each operation must be linearized.
    required: Vec<bool>,
}

impl Constraints {
    fn new(subject: &Subject<'_>, counterexample: &[CounterexampleOperation]) -> Self {
        let required: Vec<bool> = counterexample.iter().map(|op| is_required(subject, *op)).collect();
        let end =
            |index: usize| subject.record(counterexample[index].id).returned().filter(|_| required[index]);
        let is_ordered_by_symmetry = |a: usize, b: usize| {
            let (first, second) =
                (subject.record(counterexample[a].id), subject.record(counterexample[b].id));
            let equivalent = counterexample[a].kept == counterexample[b].kept
                && first.operation == second.operation
                && first.outcome == second.outcome;
            // Of two equivalent operations, the one with no later call and no later return goes first.
            // Swapping them into this order preserves real-time order.
            let no_later = first.call <= second.call
                && end(b).is_none_or(|end_b| end(a).is_some_and(|end_a| end_a <= end_b));
            let same_interval = first.call == second.call && end(a) == end(b);
            equivalent && no_later && (!same_interval || a < b)
        };
        let predecessors = (0..counterexample.len())
            .map(|index| {
                (0..counterexample.len())
                    .filter(|&other| {
                        other != index
                            && (precedes(subject, counterexample[other], counterexample[index].id)
                                || is_ordered_by_symmetry(other, index))
                    })
                    .collect()
            })
            .collect();
        let object = object(subject);
        let is_read_only = |op: &CounterexampleOperation| match &subject.record(op.id).outcome {
            Outcome::Ok(reply) if op.kept == OperationForm::AsItWas => {
                object.is_observer(&subject.record(op.id).operation, Some(reply))
            }
            _ => false,
        };
        Self { predecessors, read_only: counterexample.iter().map(is_read_only).collect(), required }
    }
}

/// A stack frame of the search: a state and the next operation to try.
struct Frame {
    state: ObjectState,
    next: usize,
}

/// Searches for a linearization of the counterexample, up to the configuration limit.
///
/// Three pruning rules apply, none of which can miss a linearization:
/// - A read-only operation is linearized as soon as possible.
/// - Of two equivalent operations, the one with no later call and no later return goes first.
/// - An optional operation is skipped while it would not change the state.
pub(crate) fn search(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    filter: &[Value],
    budget: &mut Budget<'_>,
) -> SearchResult {
    let constraints = Constraints::new(subject, counterexample);
    let mut result = SearchResult {
        required: constraints.required.iter().filter(|required| **required).count(),
        is_exhaustive: true,
        ..SearchResult::default()
    };
    // The cost of a configuration grows with the counterexample, so scale the limit down quadratically.
    let limit = MAX_CONFIGURATIONS / (1 + (counterexample.len() / 64).pow(2));
    let mut linearized: BitSet = vec![0; counterexample.len().div_ceil(64).max(1)];
    let mut visited: BTreeSet<(BitSet, ObjectState)> = BTreeSet::new();
    let mut order: Vec<usize> = Vec::new();
    let mut required_done = 0;
    let mut best = (0, 0);
    let start = object(subject).initial();
    visited.insert((linearized.clone(), start.clone()));
    // An explicit stack, so that a large counterexample cannot overflow the call stack.
    let mut stack = vec![Frame { state: start, next: 0 }];
    while let Some(frame) = stack.last_mut() {
        if required_done == result.required {
            result.linearization = Some(order.iter().map(|&index| counterexample[index]).collect());
            break;
        }
        let index = frame.next;
        frame.next += 1;
        if index >= counterexample.len() {
            stack.pop();
            if let Some(last) = order.pop() {
                toggle(&mut linearized, last);
                required_done -= usize::from(constraints.required[last]);
            }
            continue;
        }
        let has_remaining_predecessor =
            || constraints.predecessors[index].iter().any(|&other| !is_set(&linearized, other));
        if is_set(&linearized, index) || has_remaining_predecessor() {
            continue;
        }
        let Some(state) = step(subject, &frame.state, counterexample[index], filter) else { continue };
        if !constraints.required[index] && state == frame.state {
            continue;
        }
        if constraints.read_only[index] {
            // Linearizing a read-only operation now is always safe, so skip the alternatives.
            frame.next = counterexample.len();
        }
        toggle(&mut linearized, index);
        if !visited.insert((linearized.clone(), state.clone())) {
            toggle(&mut linearized, index);
            continue;
        }
        result.stopped = budget.stopped();
        if visited.len() > limit || result.stopped {
            result.is_exhaustive = false;
            break;
        }
        order.push(index);
        required_done += usize::from(constraints.required[index]);
        stack.push(Frame { state, next: 0 });
        let optional_done = order.len() - required_done;
        if required_done > best.0 || (required_done == best.0 && optional_done < best.1) {
            best = (required_done, optional_done);
            result.longest = order.iter().map(|&index| counterexample[index]).collect();
        }
    }
    result.configurations = visited.len();
    result
}

/// Restates the checker's verdict without a search, and lists the operations of a small counterexample.
pub(crate) fn summary(subject: &Subject<'_>, counterexample: &[CounterexampleOperation]) -> Candidate {
    let listed = if counterexample.len() <= MAX_LISTED { counterexample } else { &[] };
    let headline = format!("the operations on {} have no linearization", Renderer::new(subject).object());
    let sentences = listed.iter().map(|op| vec![Fact::Did(op.id)]).collect();
    Candidate { kind: AnomalyKind::NoOrder, headline, sentences }
}

/// Runs the search and describes its result. Returns `None` if the search finds a linearization, and only a
/// [`summary`] if the budget runs out.
pub(crate) fn explain(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    budget: &mut Budget<'_>,
) -> Option<Candidate> {
    // Sort into the order in which the operations are labelled (`op1`, `op2` and so on).
    let mut counterexample = counterexample.to_vec();
    anachron_sorted::by_key(&mut counterexample, |op| subject.call_order(op.id));
    let mut filter = element_filter(subject, &counterexample);
    let mut result = search(subject, &counterexample, &filter, budget);
    if result.linearization.is_some() && !filter.is_empty() {
        filter.clear();
        result = search(subject, &counterexample, &filter, budget);
    }
    if result.linearization.is_some() {
        return None;
    }
    if result.stopped {
        return Some(summary(subject, &counterexample));
    }
    let order = result.longest;
    let remaining: Vec<&CounterexampleOperation> =
        counterexample.iter().filter(|op| is_required(subject, **op) && !order.contains(op)).collect();
    let mut sentences = Vec::new();
    if counterexample.len() <= MAX_LISTED {
        let chunks = counterexample.chunks(counterexample.len().div_ceil(MAX_LISTING_STEPS).max(1));
        sentences.extend(chunks.map(|chunk| chunk.iter().map(|op| Fact::Did(op.id)).collect()));
    }
    sentences.extend(
        [OperationForm::AsUnknown, OperationForm::AsWrite]
            .into_iter()
            .filter_map(|form| weakened_operations_step(subject, &counterexample, form)),
    );
    let required = result.required;
    sentences.push(vec![Fact::LongestOrder { order: order.clone(), required, only: filter.clone() }]);
    for next in &remaining {
        let has_predecessor =
            remaining.iter().any(|other| other.id != next.id && precedes(subject, **other, next.id));
        if has_predecessor {
            continue;
        }
        if budget.stopped() {
            return Some(summary(subject, &counterexample));
        }
        let blocked = Fact::Blocked { order: order.clone(), next: next.id, only: filter.clone() };
        if blocked.holds(subject, &[]) {
            sentences.push(vec![blocked]);
        }
    }
    let (exhaustive, configurations) = (result.is_exhaustive, result.configurations);
    sentences.push(vec![Fact::Tried {
        core: counterexample.clone(),
        configurations,
        all: exhaustive,
        only: filter,
    }]);
    if exhaustive && !budget.stopped() {
        sentences.extend(omitted::sufficiency_fact(subject, &counterexample).map(|fact| vec![fact]));
    }
    let renderer = Renderer::new(subject);
    let linearized = required - remaining.len();
    let found = if exhaustive { "" } else { " found" };
    let headline = format!(
        "{} on {} cannot be linearized; the longest partial linearization{found} covers {linearized} of \
         {required} required operations",
        these_operations(counterexample.len()),
        renderer.object(),
    );
    Some(Candidate { kind: AnomalyKind::NoOrder, headline, sentences })
}
