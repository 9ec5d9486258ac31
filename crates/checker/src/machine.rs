//! State machines over integer states and operation classes, as used by the search.
//!
//! ```text
//! a register:  states  null 0, "a" 1, "b" 2      classes  write "a" 0, read → "a" 1, cas "a" "b" → true 2
//! ```
//!
//! States are interned, so a configuration has constant size regardless of the object's contents. An
//! operation's effect depends only on its *class*: the operation together with its reply. Operations of the
//! same class are interchangeable except for their timestamps. A class that never changes the state is an
//! *observer*; any other is a *mutator*.
//!
//! The search's reductions (its pruning rules) access the object only through [`Machine`]. The methods marked
//! as hints are optional: without them the search is slower but still correct.

mod cells;
mod compiled;
mod generic;
mod lengths;
mod register;
mod text;

use std::rc::Rc;

use crate::memory::Memory;
use crate::transactions::sessions::Ties;
pub(crate) use cells::{Access, Cells, Need};
pub(crate) use compiled::{Compiled, compile, compile_object, compile_register};
pub(crate) use generic::GenericMachine;
pub(crate) use lengths::LengthMachine;
pub(crate) use register::{Class, Classes, RegisterMachine};
pub(crate) use text::{TextClass, TextMachine};

/// The result of a transition that the specification does not allow.
pub(crate) const ILLEGAL: u32 = u32::MAX;

/// A deterministic state machine whose states and operation classes are integer IDs.
pub(crate) trait Machine {
    /// Returns the initial state.
    fn initial(&self) -> u32;

    /// Returns the state after applying an operation of `class`.
    ///
    /// Returns [`ILLEGAL`] if the operation is not allowed in `state`, or if storing the new state would
    /// exceed the memory limit. The machine's [`Memory`] records the latter case.
    fn step(&mut self, state: u32, class: u32) -> u32;

    /// Returns whether steps are much cheaper in batches, because another process evaluates them.
    fn is_remote(&self) -> bool {
        false
    }

    /// Evaluates and caches the step of each class in each state.
    fn prefetch(&mut self, _states: &[u32], _classes: &[u32]) {}

    /// Returns whether the class never changes the state.
    fn is_observer(&self, class: u32) -> bool;

    /// Returns the pairs of operations that are ordered although their intervals touch, if there are any. A machine
    /// that has some must give no hints.
    fn ties(&self) -> Option<&Ties> {
        None
    }

    /// Hint: the only state in which the class is legal.
    fn required_state(&self, _class: u32) -> Option<u32> {
        None
    }

    /// Hint: the state that the class always results in.
    fn resulting_state(&self, _class: u32) -> Option<u32> {
        None
    }

    /// Hint: every mutator has a [`resulting_state`](Self::resulting_state), so a state can be reached only
    /// through a class that results in it.
    fn has_fixed_results(&self) -> bool {
        false
    }

    /// Hint: no sequence of operations without a [`resulting_state`](Self::resulting_state), such as appends,
    /// leads from this state to one in which the class is legal.
    fn is_unreachable(&mut self, _state: u32, _class: u32) -> bool {
        false
    }

    /// Hint: every mutator without a [`resulting_state`](Self::resulting_state), such as an append, is legal
    /// in this state and in every state that such mutators lead to from it.
    fn accepts_appends(&self, _state: u32) -> bool {
        false
    }

    /// Hint: the class is a read for which [`is_unreachable`](Self::is_unreachable) can prune the search.
    fn is_lookahead_read(&self, _class: u32) -> bool {
        false
    }

    /// Returns whether the machine gives no reliable hints about which operations can observe each other's
    /// effects. A counterexample must then include every mutator that was called no later than the last
    /// return of its required operations.
    fn is_opaque(&self) -> bool {
        false
    }

    /// Hint for the minimizer: returns `false` if an operation of class `observer` cannot detect that one of
    /// class `mutator` took effect, at any point before the next blind write.
    fn may_observe(&self, _observer: u32, _mutator: u32) -> bool {
        true
    }

    /// Hint: the class is legal in every state and always results in the same state.
    fn is_blind_write(&self, _class: u32) -> bool {
        false
    }

    /// Hint for the minimizer: the class of a blind write with the same resulting state. For example, a
    /// compare-and-set becomes a write of its new value, and an acquire becomes a write of "held".
    fn as_write(&self, _class: u32) -> Option<u32> {
        None
    }

    /// Returns the memory used by cached states and transitions, in bytes.
    fn bytes(&self) -> usize;

    /// Charges future allocations to `memory`. Machines without a cache ignore it.
    fn set_memory(&mut self, _memory: &Rc<Memory>) {}
}
