//! The consistency models that `--consistency-models` accepts, and how each is decided.
//!
//! Every listed model must hold. If the option is repeated, the last list applies.
//!
//! - The isolation levels and their synonyms, such as `read-committed`, `repeatable-read`, `strong-session-serializable` and
//!   `PL-2`: Directly, by their definitions.
//! - `linearizable`, `sequential`, `causal`: As `strict-serializable`, `session-serializable` and transactional causal
//!   consistency, respectively.
//! - `cursor-stability`, `monotonic-view`, `monotonic-snapshot-read`, `forward-consistent-view`, `update-atomic`,
//!   `update-serializable`: Indirectly, so the test may be undecided.
//! - The session guarantees: `PRAM`, `monotonic-reads`, `monotonic-writes`, `read-your-writes`, `writes-follow-reads`: The test
//!   passes if `causal` holds. Otherwise it is undecided.
//!
//! In Maelstrom, a model holds if Elle detects none of the anomalies that it forbids. Elle defines no anomalies for
//! `linearizable`, `sequential`, `causal`, `session-serializable`, `1SR`, `view-serializable` and the session guarantees, and
//! ignores session order for `prefix` and `causal-cerone`. A list of models must have spaces around its commas.

use std::fmt;

use anachron_history_check::check::{Guarantee, IsolationLevel, Model};

/// A consistency model for transactions: an [`IsolationLevel`] or a session guarantee.
///
/// A session guarantee holds if the history is causally consistent, and is otherwise undecided.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConsistencyModel(Guarantee);

impl ConsistencyModel {
    /// Looks up a model by any name of a [`Guarantee`] that applies to transactions. These include all of Elle's names.
    pub fn from_name(name: &str) -> Option<Self> {
        let guarantee =
            Guarantee::from_name(name).filter(|guarantee| guarantee.applies_to(Model::Transactions))?;
        Some(guarantee.isolation_level().map_or(Self(guarantee), Self::from))
    }

    /// Returns the canonical name, such as `read-committed`.
    pub fn name(self) -> &'static str {
        self.0.name()
    }

    /// Returns Elle's name for the model, or the canonical name if Elle has none.
    ///
    /// Elle's `session-serializable` and `causal` are different models from Anachron's.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn elle_name(self) -> &'static str {
        match self.name() {
            "session-serializable" => "strong-session-serializable",
            "session-snapshot-isolation" => "strong-session-snapshot-isolation",
            "session-read-committed" => "strong-session-read-committed",
            "session-read-uncommitted" => "strong-session-read-uncommitted",
            "causal" => "causal-cerone",
            "pram" => "PRAM",
            name => name,
        }
    }

    /// Returns the guarantee that decides the model.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn guarantee(self) -> Guarantee {
        self.0
    }

    /// Returns whether the model is an isolation level, as opposed to a session guarantee.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn is_isolation_level(self) -> bool {
        self.0.isolation_level().is_some()
    }
}

impl From<IsolationLevel> for ConsistencyModel {
    fn from(level: IsolationLevel) -> Self {
        Self(level.into())
    }
}

/// Prints the name used in sentences, such as `read committed`.
impl fmt::Display for ConsistencyModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.title(Model::Transactions))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elle_names_round_trip() {
        let names = "strong-session-serializable strong-session-snapshot-isolation strong-session-read-committed \
                     strong-session-read-uncommitted causal-cerone PRAM serializable strong-read-committed";
        for name in names.split(' ') {
            assert_eq!(ConsistencyModel::from_name(name).map(ConsistencyModel::elle_name), Some(name));
        }
    }

    #[test]
    fn accepts_every_model_of_elle() {
        let names = "1SR PL-1 PL-2 PL-2+ PL-2.99 PL-2L PL-3 PL-3U PL-CS PL-FCV PL-MSR PL-SI PL-SS PRAM causal \
                     causal-cerone conflict-serializable consistent-view cursor-stability forward-consistent-view \
                     linearizable monotonic-atomic-view monotonic-reads monotonic-snapshot-read monotonic-view \
                     monotonic-writes parallel-snapshot-isolation prefix read-atomic read-committed \
                     read-uncommitted read-your-writes repeatable-read sequential serializable \
                     session-serializable snapshot-isolation strict-serializable strong-PL-1 strong-PL-2 \
                     strong-read-committed strong-read-uncommitted strong-serializable strong-session-PL-1 \
                     strong-session-PL-2 strong-session-read-committed strong-session-read-uncommitted \
                     strong-session-serializable strong-session-snapshot-isolation strong-snapshot-isolation \
                     update-atomic update-serializable view-serializable writes-follow-reads";
        for name in names.split(' ') {
            assert!(ConsistencyModel::from_name(name).is_some(), "{name}");
        }
        assert_eq!(ConsistencyModel::from_name("eventual"), None);
    }
}
