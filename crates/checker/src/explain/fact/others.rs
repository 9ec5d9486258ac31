//! Facts about the operations that a counterexample omits. The `omitted` module checks them.

#[allow(deprecated)]
use crate::proof::Moment;
use crate::{Counterexample, CounterexampleOperation};

/// A fact that relates a counterexample to the rest of the history, that is, to the operations that it omits.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(deprecated)]
pub enum OthersFact {
    #[deprecated(since = "0.1.0", note = "explanations no longer contain this fact")]
    #[doc(hidden)]
    OthersAct { core: Vec<CounterexampleOperation>, others: usize },
    #[deprecated(since = "0.1.0", note = "explanations no longer contain this fact")]
    #[doc(hidden)]
    CanHold(Moment),
    #[deprecated(since = "0.1.0", note = "explanations no longer contain this fact")]
    #[doc(hidden)]
    CannotBePlaced { moment: Moment, met: usize },
    /// The verifier accepts this counterexample, so the entire history is not linearizable.
    Verified(Counterexample),
}
