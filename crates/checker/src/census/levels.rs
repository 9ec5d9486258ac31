//! The guarantees below linearizability that a census checks, whether of consistency or of isolation.

use anachron_history::History;

use crate::levels::{Level, State, classify_with_verdict};
use crate::transactions::{self, IsolationLevel};
use crate::{Budget, CheckOptions, HistoryVerdict, Model};

/// A level that a history can satisfy without being linearizable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WeakerLevel {
    /// A consistency level.
    Consistency(Level),
    /// An isolation level.
    Isolation(IsolationLevel),
}

impl WeakerLevel {
    /// Returns every level. Those of one model are in order of strength.
    pub fn all() -> impl Iterator<Item = Self> {
        // The last two hold exactly if the history is linearizable.
        let is_weaker =
            |level: &Level| !matches!(level, Level::Linearizable | Level::KAtomicity | Level::DeltaAtomicity);
        let isolation = IsolationLevel::STANDARD.iter().copied();
        let isolation = isolation.filter(|&level| level != IsolationLevel::STRICT_SERIALIZABLE);
        Level::ALL.into_iter().filter(is_weaker).map(Self::Consistency).chain(isolation.map(Self::Isolation))
    }

    /// Returns the level's name in machine-readable output.
    pub fn name(self) -> &'static str {
        match self {
            Self::Consistency(level) => level.name(),
            Self::Isolation(level) => level.name(),
        }
    }

    /// Returns whether the level is defined for some histories of a model.
    pub fn applies_to(self, model: Model) -> bool {
        match self {
            Self::Isolation(_) => model == Model::Transactions,
            Self::Consistency(Level::Sequential) => model != Model::Transactions,
            Self::Consistency(_) => matches!(model, Model::Register | Model::CasRegister | Model::KeyValue),
        }
    }

    /// Checks every level that is defined for a history. `verdict` is the one on its linearizability.
    pub fn check_all(
        history: &History,
        options: &CheckOptions,
        verdict: &HistoryVerdict,
        budget: &mut Budget<'_>,
    ) -> Vec<(Self, State)> {
        let (mut consistency, mut isolation) = (None, None);
        if options.model == Model::Transactions {
            isolation = transactions::classify(history, options, budget).ok();
        } else {
            consistency = classify_with_verdict(history, options, verdict.clone(), budget, &mut |_| {}).ok();
        }

        let with_state = |level: Self| {
            let state = match level {
                Self::Consistency(level) => consistency.as_ref()?.state(level),
                Self::Isolation(level) => isolation.as_ref()?.state_of(level),
            };
            (state != State::NotDefined).then_some((level, state))
        };
        Self::all().filter(|level| level.applies_to(options.model)).filter_map(with_state).collect()
    }
}
