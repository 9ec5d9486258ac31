//! Verdicts: linearizable, not linearizable or undecided.
//!
//! The first two carry a certificate, which [`proof`](crate::proof) verifies independently of the algorithm
//! that produced it. An undecided verdict records how far the search got, and never counts as a pass.

use std::fmt;

use anachron_history::History;
use anachron_vocabulary::{Key, OperationId, Value};

use crate::{Counterexample, Limit, Linearization};

/// How far a search got before it exhausted its budget.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The longest partial linearization found.
    pub longest_order: Vec<OperationId>,
    /// The number of successful operations in `longest_order`.
    pub placed: usize,
    /// The number of successful operations that a complete linearization must contain.
    pub required: usize,
    /// The limit that ended the search.
    pub limit: Limit,
}

/// The result of checking one object.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The operations are linearizable, as this linearization shows.
    Linearizable(Linearization),
    /// The operations are not linearizable, as this counterexample shows.
    NotLinearizable(Counterexample),
    /// The check reached no conclusion, usually because the budget ran out.
    Undecided(Progress),
}

impl Verdict {
    /// Returns the verdict without its certificate.
    pub fn kind(&self) -> VerdictKind {
        match self {
            Self::Linearizable(_) => VerdictKind::Linearizable,
            Self::NotLinearizable(_) => VerdictKind::NotLinearizable,
            Self::Undecided(_) => VerdictKind::Undecided,
        }
    }

    /// Replaces each operation ID with the result of `map_id`.
    pub(crate) fn with_ids(self, map_id: impl Fn(OperationId) -> OperationId) -> Self {
        let renumber = |order: Vec<OperationId>| order.into_iter().map(&map_id).collect();
        match self {
            Self::Linearizable(Linearization(order)) => Self::Linearizable(Linearization(renumber(order))),
            Self::NotLinearizable(counterexample) => Self::NotLinearizable(counterexample.with_ids(&map_id)),
            Self::Undecided(progress) => {
                Self::Undecided(Progress { longest_order: renumber(progress.longest_order), ..progress })
            }
        }
    }

    /// Returns the verdict of a check that reached `limit` before it placed any of its `required` operations.
    pub(crate) fn without_progress(required: usize, limit: Limit) -> Self {
        Self::Undecided(Progress { longest_order: Vec::new(), placed: 0, required, limit })
    }
}

/// A verdict without its certificate.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum VerdictKind {
    /// Every object is linearizable.
    Linearizable,
    /// At least one object is not linearizable.
    NotLinearizable,
    /// No violation was found, but at least one object is undecided.
    Undecided,
}

impl VerdictKind {
    /// Returns the name used in machine-readable output: `linearizable`, `not-linearizable` or `undecided`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::NotLinearizable => "not-linearizable",
            Self::Undecided => "undecided",
        }
    }
}

impl fmt::Display for VerdictKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotLinearizable => "not linearizable",
            other => other.name(),
        })
    }
}

/// The algorithm that produced a verdict.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Algorithm {
    /// A replay of the operations in call order, or nearly so, which reproduced the recorded results.
    CallOrder,
    /// The zone test for a register whose writes are distinguishable by value or by time (Gibbons and Korach
    /// 1997).
    Zones,
    /// The zone test extended to compare-and-sets, which link the clusters (a write and its reads) into chains.
    Chains,
    /// A greedy pass over a lock, whose acquires and releases must alternate.
    Turns,
    /// The specialized algorithms for queues, stacks and priority queues whose removals can be matched to
    /// their insertions (Henzinger, Sezgin and Vafeiadis 2013; Lee and Mathur 2025).
    Collections,
    /// Analysis of the dependency graph of transactions (Adya 1999).
    Dependencies,
    /// The search over configurations (Wing and Gong 1993; Lowe 2017).
    Search,
}

impl Algorithm {
    /// Returns `call-order`, `zones`, `chains`, `turns`, `collections`, `dependencies` or `search`.
    pub fn name(self) -> &'static str {
        match self {
            Self::CallOrder => "call-order",
            Self::Zones => "zones",
            Self::Chains => "chains",
            Self::Turns => "turns",
            Self::Collections => "collections",
            Self::Dependencies => "dependencies",
            Self::Search => "search",
        }
    }
}

impl fmt::Display for Algorithm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The verdict on one object, and how it was reached.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SubhistoryVerdict {
    /// The object's key.
    pub key: Key,
    /// The number of operations on the object, including failed ones.
    pub operations: usize,
    /// The verdict and its certificate.
    pub verdict: Verdict,
    /// The algorithm that produced the verdict.
    pub road: Algorithm,
    /// The number of configurations explored, or 0 if no search was needed.
    pub configurations: u64,
    /// The initial value that the verdict refers to, if
    /// [`CheckOptions::any_initial`](crate::CheckOptions::any_initial) is set.
    pub initial: Option<FoundInitial>,
}

/// The initial value that the checker chose for an object whose initial value is unknown.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FoundInitial {
    /// The initial value of the linearization or counterexample. For transactions, whose keys may each start
    /// with a different value, this is a [`Value::Null`] placeholder.
    pub value: Value,
    /// For a violation, the other candidate values, each with its counterexample.
    pub others: Vec<(Value, Counterexample)>,
}

/// The verdicts on all objects of a history.
///
/// A history is linearizable if and only if the subhistory of each object is (locality: Herlihy and Wing
/// 1990, theorem 1).
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct HistoryVerdict {
    /// One verdict per object, sorted by key.
    pub parts: Vec<SubhistoryVerdict>,
}

impl HistoryVerdict {
    /// Returns the overall verdict: not linearizable if any object has a violation, otherwise undecided if
    /// any object is undecided, and otherwise linearizable.
    pub fn kind(&self) -> VerdictKind {
        let kinds = || self.parts.iter().map(|result| result.verdict.kind());
        if kinds().any(|kind| kind == VerdictKind::NotLinearizable) {
            VerdictKind::NotLinearizable
        } else if kinds().any(|kind| kind == VerdictKind::Undecided) {
            VerdictKind::Undecided
        } else {
            VerdictKind::Linearizable
        }
    }

    /// Returns the objects that are not linearizable, with their counterexamples, in key order.
    fn violations(&self) -> impl Iterator<Item = (&SubhistoryVerdict, &Counterexample)> {
        self.parts.iter().filter_map(|result| match &result.verdict {
            Verdict::NotLinearizable(counterexample) => Some((result, counterexample)),
            _ => None,
        })
    }

    /// Returns the violation with the smallest key. See also [`first_violation`](Self::first_violation).
    pub fn violation(&self) -> Option<(&SubhistoryVerdict, &Counterexample)> {
        self.violations().next()
    }

    /// Returns the violation that became certain earliest in `history`, which must be the history that was
    /// checked.
    ///
    /// Ties go to the counterexample with the fewest operations.
    pub fn first_violation(&self, history: &History) -> Option<(&SubhistoryVerdict, &Counterexample)> {
        self.violations().min_by_key(|(_, counterexample)| {
            (counterexample.certain_at(history), counterexample.operations.len())
        })
    }

    /// Returns the total number of configurations explored.
    pub fn configurations(&self) -> u64 {
        self.parts.iter().map(|result| result.configurations).sum()
    }
}

/// Combines the verdicts on a history's objects. They may be in any order, for example from several threads.
pub fn combine(mut verdicts: Vec<SubhistoryVerdict>) -> HistoryVerdict {
    anachron_sorted::by_key(&mut verdicts, |result| result.key);
    HistoryVerdict { parts: verdicts }
}
