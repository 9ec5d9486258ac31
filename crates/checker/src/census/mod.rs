//! Finds every kind of anomaly in a history, where a verdict names only the first.
//!
//! ```text
//! w(1), w(2), r→2, r→1, r→2      verdict: stale read      census: stale read, flip-flop
//! ```
//!
//! A kind is listed only with a proof, so a linearizable history has none. For a register, each kind is a pattern of results
//! (`registers.rs`), and the list is exact. Other objects are checked repeatedly (`repeated.rs`), and their list is a lower bound.
//! The list always has the verdict's own anomaly.
//!
//! A history cannot show that a write is lost for good. [`Writes`] defines that for a caller that knows what the replicas store.

mod levels;
mod registers;
mod repeated;
mod writes;

use anachron_history::History;
use anachron_sorted::SortedSet;

use crate::explain::{AnomalyKind, Subject, classify};
use crate::{Budget, CheckOptions, HistoryVerdict, Model, SubhistoryVerdict, Verdict};
pub use levels::WeakerLevel;
pub use writes::{Writes, is_acknowledged_write};

/// A kind of anomaly in the census of a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// An anomaly that the history shows.
    Observed(AnomalyKind),
    /// The replicas have discarded an acknowledged write, whether or not a read shows that.
    LostWrite,
}

impl Kind {
    /// Returns every kind.
    pub fn all() -> impl Iterator<Item = Self> {
        AnomalyKind::ALL.into_iter().map(Self::Observed).chain([Self::LostWrite])
    }

    /// Returns the stable name, such as `stale-read`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Observed(kind) => kind.name(),
            Self::LostWrite => "lost-write",
        }
    }

    /// Returns whether a run of a model can have this kind.
    pub fn can_occur_in(self, model: Model) -> bool {
        use AnomalyKind as A;
        use Model as M;

        let is_lock = matches!(model, M::Mutex | M::FencingLock | M::OwnedLock | M::ReentrantLock);
        let has_values = !is_lock && !matches!(model, M::Semaphore | M::Counter);
        let has_conditions = matches!(model, M::CasRegister | M::KeyValue | M::LeaderRegister);
        let is_register = has_conditions || matches!(model, M::Register | M::MultiRegister);
        let is_set = matches!(model, M::Set | M::Multiset);
        let has_order = matches!(model, M::Queue | M::Stack | M::Deque | M::PriorityQueue);
        let has_appends = matches!(model, M::List | M::KeyValue | M::Transactions);

        let Self::Observed(kind) = self else { return Writes::supports(model) };
        match kind {
            A::NoOrder => true,
            A::Phantom | A::FromTheFuture | A::StaleRead => has_values,
            A::FlipFlop | A::Cycle => is_register,
            A::DoubleWinner | A::FalseRefusal => has_conditions || is_set,
            A::TwoHolders => is_lock,
            A::TooManyHolders => model == M::Semaphore,
            A::ReleaseWithoutHold => is_lock || model == M::Semaphore,
            A::TokenRegression => model == M::FencingLock,
            A::TwoLeaders => model == M::LeaderRegister,
            A::LostAppend => matches!(model, M::List | M::KeyValue),
            A::AppendFork | A::DuplicateAppend => has_appends,
            A::DeliveredTwice | A::Vanished => has_order || is_set,
            A::OutOfOrder => has_order || has_appends,
            A::ImpossibleValue => model == M::Counter,
            A::FracturedRead => matches!(model, M::MultiRegister | M::Transactions),
            A::DirtyWrite
            | A::AbortedRead
            | A::IntermediateRead
            | A::CircularReads
            | A::ReadSkew
            | A::LostUpdate
            | A::LongFork
            | A::WriteSkew
            | A::OwnWriteMissed
            | A::NonRepeatableRead => model == M::Transactions,
        }
    }
}

/// Returns the kinds of anomaly in a history that has been checked, in the order of [`AnomalyKind::ALL`].
pub fn anomalies(
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    budget: &mut Budget<'_>,
) -> Vec<AnomalyKind> {
    let subject_of = |part: &SubhistoryVerdict| {
        let initial = part.initial.as_ref().map_or(options.initial_of(part.key), |initial| &initial.value);
        Subject::new(history, part.key, options.model, initial.clone())
    };

    let mut kinds = SortedSet::new();
    if let Some((part, counterexample)) = verdict.first_violation(history) {
        kinds.extend(classify(subject_of(part), counterexample));
    }
    for part in verdict.parts.iter().filter(|part| matches!(part.verdict, Verdict::NotLinearizable(_))) {
        let subject = subject_of(part);
        if registers::is_register(&subject) {
            kinds.extend(registers::anomalies(&subject));
        } else {
            kinds.extend(repeated::anomalies(&subject, options, budget));
        }
    }
    kinds.into_iter().collect()
}
