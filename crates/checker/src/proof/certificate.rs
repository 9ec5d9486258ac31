//! Certificate types: a linearization proves that an object is linearizable, and a counterexample proves that
//! it is not.
//!
//! ```text
//! w(1) ├──┤
//! w(2)       ├──┤
//! r→1              ├──┤     counterexample: w(1), w(2) and r→1, all unchanged
//! ```
//!
//! The parent module verifies them.

use anachron_history::{History, Timestamp};
use anachron_vocabulary::OperationId;

/// A total order of an object's operations that respects real-time order and satisfies the specification.
///
/// It contains every successful operation, no failed ones, and those of unknown outcome that took effect.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Linearization(pub Vec<OperationId>);

/// The form in which a counterexample includes an operation. Operations in the first two forms are
/// *required*: they must take effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperationForm {
    /// Unchanged from the history.
    AsItWas,
    /// Weakened to a blind write of its resulting value, so that the state it observed is ignored. Applies to
    /// conditional updates such as a successful compare-and-set, an acquire or a release. Used only if the
    /// unchanged operation would require including further operations.
    AsWrite,
    /// Weakened to an unknown outcome: the operation may take effect at any time after its call, or never. If
    /// it succeeded in the history and does take effect, it must return the recorded result.
    AsUnknown,
}

/// One operation of a counterexample.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CounterexampleOperation {
    /// The operation's ID in the history.
    pub id: OperationId,
    /// The form in which the operation is included.
    pub kept: OperationForm,
}

/// The states from which a counterexample is evaluated, and whether omitted operations may take effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub enum Start {
    /// From the object's initial state.
    #[default]
    Initial,
    /// From the initial state, with the omitted operations taken into account. Each may take effect any number of times
    /// between its call and its return, except that an increment of a counter keeps its outcome. So does an append,
    /// if a read and one append are refuted by counting characters. Used for reads of strings and counters, which
    /// depend on every earlier update.
    WithOthers,
    /// From any state, so that earlier operations are irrelevant. Used for counting arguments over an
    /// interval, out-of-order fencing tokens, stale values, lost appends and locks that were granted twice.
    Any,
}

/// A small set of one object's operations that has no linearization, regardless of the other operations.
///
/// [`verify_counterexample`](super::verify_counterexample) verifies it. The [`proof`](super) module lists the
/// rules for omitting operations.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Counterexample {
    /// The operations, sorted by call time.
    pub operations: Vec<CounterexampleOperation>,
    /// The longest partial linearization found. It is the longest possible if the search was exhaustive.
    /// Empty if no search was run, for example because counting sufficed.
    pub longest_order: Vec<OperationId>,
    /// Whether the counterexample is locally minimal: if any operation is removed or weakened to an unknown
    /// outcome, it no longer proves the violation. False if minimization was skipped or ran out of budget, in
    /// which case the counterexample is still valid.
    pub minimal: bool,
    /// The states from which the counterexample is evaluated.
    pub start: Start,
}

impl Counterexample {
    /// Returns the latest return time of the required operations. From then on, the violation is certain.
    /// Returns `None` if there are no required operations.
    pub fn certain_at(&self, history: &History) -> Option<Timestamp> {
        let required = self.operations.iter().filter(|entry| entry.kept != OperationForm::AsUnknown);
        required.filter_map(|entry| history.record(entry.id).returned()).max()
    }

    /// Returns a copy with every operation ID translated by `map_id`.
    pub(crate) fn with_ids(&self, map_id: impl Fn(OperationId) -> OperationId) -> Self {
        let entry =
            |entry: &CounterexampleOperation| CounterexampleOperation { id: map_id(entry.id), ..*entry };
        Self {
            operations: self.operations.iter().map(entry).collect(),
            longest_order: self.longest_order.iter().map(|&id| map_id(id)).collect(),
            ..*self
        }
    }
}
