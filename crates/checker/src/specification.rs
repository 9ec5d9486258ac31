//! Checks histories against a custom sequential specification (Herlihy and Wing 1990, section 2).
//!
//! [`check_specification`] has an example. Each built-in [`Model`](crate::Model) is also a [`Specification`].

use std::hash::Hash;

use anachron_vocabulary::{Key, OperationId};

use crate::decide::{check_without_hints, locality, prefix_counterexample};
use crate::machine::{GenericMachine, Machine};
use crate::schedule::Turn;
use crate::search::instance::{Instance, TimedOperation};
use crate::search::{Reductions, SearchResult, Specialist, Strategy, search, search_with};
use crate::{Algorithm, Budget, Counterexample, Limit, Linearization, Progress, SubhistoryVerdict, Verdict};

/// The behaviour of an object when it runs one operation at a time.
///
/// An operation may have several valid replies, but each reply must determine the next state. The provided
/// methods are optional hints. They make a check faster and its counterexample smaller, but an incorrect hint
/// can change the verdict.
pub trait Specification {
    /// The object's state. Equal states must behave identically.
    type State: Clone + Eq + Hash;
    /// An operation with its arguments. Equal operations must behave identically.
    type Operation: Clone + Eq + Hash;
    /// The result of an operation.
    type Reply: Clone + Eq + Hash;

    /// Returns the state before the first operation.
    fn initial(&self) -> Self::State;

    /// Returns the state after `operation` returns `reply` in `state`, or `None` if that reply is impossible
    /// in `state`. This must be a pure function.
    ///
    /// `reply` is `None` if the outcome is unknown. In that case, return the state after the operation takes
    /// effect, or `None` if it would block, like an attempt to acquire a held lock.
    fn step(
        &self,
        state: &Self::State,
        operation: &Self::Operation,
        reply: Option<&Self::Reply>,
    ) -> Option<Self::State>;

    /// Returns the partition that `operation` acts on, such as a bank account.
    ///
    /// Operations on one partition must not affect those on another. Partitions are checked separately, which
    /// can be exponentially faster (P-compositionality: Horn and Kroening 2015). If this method returns
    /// `None` for any operation, the history is not partitioned.
    fn part(&self, _operation: &Self::Operation) -> Option<u64> {
        None
    }

    /// Returns whether `operation` with this reply leaves *every* state in which it is valid unchanged.
    ///
    /// This holds for a read or a failed compare-and-set. It does not hold for a write, even of the current
    /// value, because another order may need that write to restore the value.
    fn is_observer(&self, _operation: &Self::Operation, _reply: Option<&Self::Reply>) -> bool {
        false
    }

    /// Returns the heap size of a state in bytes. A search stores millions of states and counts them against
    /// its memory limit.
    fn bytes(&self, _state: &Self::State) -> usize {
        0
    }

    /// Returns whether the search should call [`step_all`](Self::step_all), because a step takes a round trip to
    /// another process.
    #[doc(hidden)] // internal, but `anachron` re-exports the trait
    fn is_remote(&self) -> bool {
        false
    }

    /// Returns the result of [`step`](Self::step) for each of several independent steps.
    #[doc(hidden)] // internal, but `anachron` re-exports the trait
    fn step_all(&self, steps: &[StepArguments<'_, Self>]) -> Vec<Option<Self::State>> {
        steps.iter().map(|&(state, operation, reply)| self.step(state, operation, reply)).collect()
    }

    /// Guesses in which states the operations of unknown outcome took effect, in at most `tries` cheap attempts. A wrong
    /// guess only wastes time.
    #[doc(hidden)] // internal, but `anachron` re-exports the trait
    fn guess_unknown(&self, _tries: u64, _budget: &mut Budget<'_>) -> Option<StepFilter<'_, Self>> {
        None
    }
}

/// Returns whether an operation of unknown outcome is worth trying in a state.
pub(crate) type StepFilter<'a, S> =
    Box<dyn Fn(&<S as Specification>::State, &<S as Specification>::Operation) -> bool + 'a>;

/// The number of attempts at a guess that take about as long as one configuration.
const TRIES_PER_CONFIGURATION: u64 = 128;
/// The longest slice that is spent on one guess.
const MAX_GUESS_SLICE: u64 = 1 << 16;
/// With fewer pending classes, the general search needs no guess.
const MIN_GUESSED: usize = 3;

/// A specification that allows only the guessed steps of unknown outcome.
struct Guessed<'a, S: Specification>(&'a S, StepFilter<'a, S>);

impl<S: Specification> Specification for Guessed<'_, S> {
    type State = S::State;
    type Operation = S::Operation;
    type Reply = S::Reply;

    fn initial(&self) -> S::State {
        self.0.initial()
    }

    fn step(&self, state: &S::State, operation: &S::Operation, reply: Option<&S::Reply>) -> Option<S::State> {
        (reply.is_some() || self.1(state, operation)).then(|| self.0.step(state, operation, reply))?
    }

    fn is_observer(&self, operation: &S::Operation, reply: Option<&S::Reply>) -> bool {
        self.0.is_observer(operation, reply)
    }

    fn bytes(&self, state: &S::State) -> usize {
        self.0.bytes(state)
    }
}

/// The arguments of [`Specification::step`].
type StepArguments<'a, S> = (
    &'a <S as Specification>::State,
    &'a <S as Specification>::Operation,
    Option<&'a <S as Specification>::Reply>,
);

impl<S: Specification> Specification for &S {
    type State = S::State;
    type Operation = S::Operation;
    type Reply = S::Reply;

    fn initial(&self) -> Self::State {
        (**self).initial()
    }

    fn step(
        &self,
        state: &Self::State,
        operation: &Self::Operation,
        reply: Option<&Self::Reply>,
    ) -> Option<Self::State> {
        (**self).step(state, operation, reply)
    }

    fn part(&self, operation: &Self::Operation) -> Option<u64> {
        (**self).part(operation)
    }

    fn is_observer(&self, operation: &Self::Operation, reply: Option<&Self::Reply>) -> bool {
        (**self).is_observer(operation, reply)
    }

    fn bytes(&self, state: &Self::State) -> usize {
        (**self).bytes(state)
    }

    fn is_remote(&self) -> bool {
        (**self).is_remote()
    }

    fn step_all(&self, steps: &[StepArguments<'_, Self>]) -> Vec<Option<Self::State>> {
        (**self).step_all(steps)
    }
}

/// One operation of a history for [`check_specification`]. Omit operations that certainly had no effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event<S: Specification> {
    /// The operation with its arguments.
    pub operation: S::Operation,
    /// The result, or `None` if the outcome is unknown.
    pub reply: Option<S::Reply>,
    /// The time of the call.
    pub call: i64,
    /// The time of the return, which is ignored if there is no reply.
    pub returned: i64,
}

/// Checks whether the operations on one object are linearizable. The verdict identifies each operation by its
/// index in `events`.
///
/// ```
/// use anachron_checker::{Budget, Event, Specification, Verdict, check_specification};
///
/// /// A counter that returns its new value.
/// #[derive(Clone)]
/// struct Counter;
///
/// impl Specification for Counter {
///     type State = u64;
///     type Operation = u64;
///     type Reply = u64;
///     fn initial(&self) -> u64 {
///         0
///     }
///     fn step(&self, count: &u64, add: &u64, reply: Option<&u64>) -> Option<u64> {
///         let after = count + add;
///         reply.is_none_or(|&reply| reply == after).then_some(after)
///     }
/// }
///
/// let add = |operation, reply, call, returned| Event::<Counter> { operation, reply, call, returned };
/// // The outcome of adding 2 is unknown, but the last result shows that it took effect.
/// let events = [add(1, Some(1), 0, 5), add(2, None, 3, 0), add(1, Some(4), 10, 15)];
/// let verdict = check_specification(&Counter, &events, &mut Budget::default());
/// assert!(matches!(verdict, Verdict::Linearizable(_)));
/// ```
///
/// # Panics
/// Panics if an event that has a reply returns before its call.
pub fn check_specification<S: Specification>(
    specification: &S,
    events: &[Event<S>],
    budget: &mut Budget<'_>,
) -> Verdict {
    decide(specification, events, budget).0
}

/// Returns the verdict and the number of configurations explored.
fn decide<S: Specification>(
    specification: &S,
    events: &[Event<S>],
    budget: &mut Budget<'_>,
) -> (Verdict, u64) {
    let mut configurations = 0;
    let mut check = |positions: &mut dyn Iterator<Item = usize>| {
        let mut machine = GenericMachine::new(specification);
        let operations = convert_events_at::<S>(&mut machine, events, positions);
        let (verdict, explored) = check_without_hints(&mut machine, &operations, budget);
        configurations += explored;
        verdict
    };
    let verdict = match locality::split_events(specification, events) {
        Some(partitions) => {
            let verdicts = partitions.iter().map(|partition| check(&mut partition.iter().copied()));
            locality::combine(verdicts, |id| events[id.index()].call)
        }
        None => check(&mut (0..events.len())),
    };
    (verdict, configurations)
}

impl SubhistoryVerdict {
    /// Like [`check_specification`], for one object of a larger history in which `events` have the IDs `ids`.
    ///
    /// A counterexample's `longest_order` respects every recorded outcome, including those that the
    /// counterexample weakens to unknown. Its states are therefore ones that the object could have had.
    pub fn from_specification<S: Specification>(
        specification: &S,
        key: Key,
        ids: &[OperationId],
        events: &[Event<S>],
        budget: &mut Budget<'_>,
    ) -> Self {
        let (mut verdict, configurations) = decide(specification, events, budget);
        if let Verdict::NotLinearizable(counterexample) = &mut verdict {
            counterexample.longest_order =
                longest_recorded_order(specification, events, counterexample, budget);
        }
        Self::of_events(key, ids, events.len(), verdict, configurations)
    }

    /// Like [`from_specification`](Self::from_specification), but without partitions, and the counterexample is the part of
    /// the history that the search reached. This suits a specification whose steps are slow or depend on the entire history.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn from_search<S: Specification>(
        specification: &S,
        key: Key,
        ids: &[OperationId],
        events: &[Event<S>],
        budget: &mut Budget<'_>,
    ) -> Self {
        let (result, configurations, operations) =
            search_events(specification, events, &mut (0..events.len()), budget);
        let verdict = match result {
            SearchResult::Linearizable(order) => Verdict::Linearizable(Linearization(order)),
            SearchResult::LimitReached { limit, longest, linearized } => Verdict::Undecided(Progress {
                longest_order: longest,
                placed: linearized as usize,
                required: events.iter().filter(|event| event.reply.is_some()).count(),
                limit,
            }),
            SearchResult::NotLinearizable { furthest, longest } => {
                Verdict::NotLinearizable(prefix_counterexample(&operations, furthest, longest))
            }
        };
        Self::of_events(key, ids, events.len(), verdict, configurations)
    }

    /// Builds a result from a verdict whose operation IDs are indices into `ids`.
    fn of_events(key: Key, ids: &[OperationId], count: usize, verdict: Verdict, configurations: u64) -> Self {
        let verdict = verdict.with_ids(|index| ids[index.index()]);
        Self { key, operations: count, verdict, road: Algorithm::Search, configurations, initial: None }
    }
}

/// Searches the events at `positions`. Returns the result, the number of configurations explored and the operations.
fn search_events<S: Specification>(
    specification: &S,
    events: &[Event<S>],
    positions: &mut dyn Iterator<Item = usize>,
    budget: &mut Budget<'_>,
) -> (SearchResult, u64, Vec<TimedOperation>) {
    let mut machine = GenericMachine::new(specification);
    let operations = convert_events_at::<S>(&mut machine, events, positions);
    let instance = Instance::new(&machine, &operations);
    let follow_guess = &mut |_: &dyn Machine, slice: u64, budget: &mut Budget<'_>| {
        let tries = slice.min(MAX_GUESS_SLICE) * TRIES_PER_CONFIGURATION;
        let Some(filter) = specification.guess_unknown(tries, budget) else {
            return (Turn::Paused(Limit::Configurations), 0);
        };
        let mut machine = GenericMachine::new(Guessed(specification, filter));
        // Interning the same events in the same order gives the same classes.
        for event in operations.iter().map(|operation| &events[operation.id.index()]) {
            machine.class(&event.operation, event.reply.as_ref());
        }
        match budget.limited(slice, |budget| {
            search(&instance, &mut machine, Strategy::DepthFirst, Reductions::ALL, budget)
        }) {
            (found @ SearchResult::Linearizable(_), cost) => (Turn::Decided(found), cost),
            (_, cost) => (Turn::Paused(Limit::Configurations), cost),
        }
    };
    let guess = Specialist { first_slice: 4 * operations.len().max(1_000) as u64, run: follow_guess };
    let guess = (instance.pending.len() >= MIN_GUESSED).then_some(guess);
    let (result, explored) =
        search_with(guess, &instance, &mut machine, Strategy::Guided, Reductions::ALL, budget);
    (result, explored, operations)
}

/// Returns the longest partial linearization of the counterexample's operations with their recorded outcomes.
fn longest_recorded_order<S: Specification>(
    specification: &S,
    events: &[Event<S>],
    counterexample: &Counterexample,
    budget: &mut Budget<'_>,
) -> Vec<OperationId> {
    let mut positions: Vec<usize> =
        counterexample.operations.iter().map(|operation| operation.id.index()).collect();
    positions.sort_unstable();
    match search_events(specification, events, &mut positions.into_iter(), budget).0 {
        SearchResult::Linearizable(longest)
        | SearchResult::NotLinearizable { longest, .. }
        | SearchResult::LimitReached { longest, .. } => longest,
    }
}

/// Converts all events to the search's representation.
#[cfg(test)]
pub(crate) fn convert_events<S: Specification>(
    machine: &mut GenericMachine<&S>,
    events: &[Event<S>],
) -> Vec<TimedOperation> {
    convert_events_at(machine, events, &mut (0..events.len()))
}

/// Converts the events at `positions` to the search's representation.
fn convert_events_at<S: Specification>(
    machine: &mut GenericMachine<&S>,
    events: &[Event<S>],
    positions: &mut dyn Iterator<Item = usize>,
) -> Vec<TimedOperation> {
    let timed = |index: usize| {
        let event = &events[index];
        assert!(event.reply.is_none() || event.call <= event.returned, "event {index} ends before its call");
        TimedOperation {
            id: OperationId::from_index(index),
            class: machine.class(&event.operation, event.reply.as_ref()),
            call: event.call,
            returned: event.reply.as_ref().map(|_| event.returned),
        }
    };
    positions.map(timed).collect()
}
