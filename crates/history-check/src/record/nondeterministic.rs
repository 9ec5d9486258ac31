//! Reduces a nondeterministic specification to a deterministic one by the powerset construction.

use std::collections::BTreeSet;
use std::fmt;
use std::hash::Hash;

use super::Specification;

/// A sequential object whose operations may leave it in one of several states.
///
/// Wrap it in [`Nondeterministic`] to use it as a [`Specification`]. An operation that may return several *results* needs
/// only a `Specification`, as long as the result determines the next state.
///
/// ```
/// # use anachron_history_check as anachron;
/// use anachron::check::Verdict;
/// use anachron::record::{Nondeterministic, NondeterministicSpecification, Recorder};
///
/// /// A cache entry that may be evicted at any time.
/// struct Cache;
///
/// #[derive(Clone, PartialEq, Eq, Hash, Debug)]
/// enum Request { Put(u8), Get }
///
/// impl NondeterministicSpecification for Cache {
///     type State = Option<u8>;
///     type Operation = Request;
///     type Reply = Option<u8>;
///
///     fn initial(&self) -> Vec<Option<u8>> {
///         vec![None]
///     }
///
///     fn step(&self, state: &Option<u8>, request: &Request, reply: Option<&Option<u8>>) -> Vec<Option<u8>> {
///         match request {
///             Request::Put(value) => vec![Some(*value), None],
///             Request::Get if reply.is_none_or(|found| found == state) => vec![*state, None],
///             Request::Get => vec![],
///         }
///     }
/// }
///
/// let log = Recorder::of(Nondeterministic(Cache));
/// log.call("a", Request::Put(1), || None);
/// log.call("a", Request::Get, || None);
/// log.check().assert();
///
/// // An evicted value cannot reappear.
/// log.call("a", Request::Get, || Some(1));
/// assert_eq!(log.check().verdict(), Verdict::Violation);
/// ```
pub trait NondeterministicSpecification {
    /// The object's state.
    type State: Clone + Ord + Hash;
    /// An operation with its arguments.
    type Operation: Clone + Eq + Hash;
    /// The result of an operation.
    type Reply: Clone + Eq + Hash;

    /// Returns the states in which the object may start. There must be at least one.
    fn initial(&self) -> Vec<Self::State>;

    /// Returns every state that may follow if `operation` returns `reply` in `state`. The list is empty if that
    /// reply is impossible.
    ///
    /// `reply` is `None` if the outcome is unknown. In that case, return the states for all possible replies.
    /// This must be a pure function.
    fn step(
        &self,
        state: &Self::State,
        operation: &Self::Operation,
        reply: Option<&Self::Reply>,
    ) -> Vec<Self::State>;
}

/// A [`Specification`] that tracks every state in which a [`NondeterministicSpecification`] may be.
#[derive(Clone, Copy, Debug)]
pub struct Nondeterministic<S>(pub S);

/// A non-empty set of states.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct PossibleStates<T>(BTreeSet<T>);

impl<T: fmt::Debug> fmt::Debug for PossibleStates<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let states: Vec<String> = self.0.iter().map(|state| format!("{state:?}")).collect();
        f.write_str(&states.join(" or "))
    }
}

// No operation is an observer here: even a read changes the set, by ruling out the states that contradict its result.
impl<S: NondeterministicSpecification> Specification for Nondeterministic<S> {
    type State = PossibleStates<S::State>;
    type Operation = S::Operation;
    type Reply = S::Reply;

    fn initial(&self) -> Self::State {
        let states = BTreeSet::from_iter(self.0.initial());
        assert!(!states.is_empty(), "a specification needs at least one initial state");
        PossibleStates(states)
    }

    fn step(
        &self,
        states: &Self::State,
        operation: &Self::Operation,
        reply: Option<&Self::Reply>,
    ) -> Option<Self::State> {
        let next: BTreeSet<_> =
            states.0.iter().flat_map(|state| self.0.step(state, operation, reply)).collect();
        (!next.is_empty()).then_some(PossibleStates(next))
    }

    fn bytes(&self, states: &Self::State) -> usize {
        // Half of a B-tree's slots may be empty.
        2 * states.0.len() * size_of::<S::State>()
    }
}
