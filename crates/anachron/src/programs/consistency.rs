//! The consistency models that `--consistency-models` accepts, and how each is decided.

use std::fmt;

use anachron_checker::CheckOptions;
use anachron_checker::explain::Explanation;

use crate::check::analysis::{Deadline, Isolation};
use crate::check::{History, IsolationLevel, Verdict};

/// The names and titles of the session guarantees, all of which causal consistency implies.
const SESSION_GUARANTEES: [(&str, &str); 5] = [
    ("pram", "PRAM"),
    ("monotonic-reads", "monotonic reads"),
    ("monotonic-writes", "monotonic writes"),
    ("read-your-writes", "read your writes"),
    ("writes-follow-reads", "writes follow reads"),
];

/// A consistency model for transactions: an [`IsolationLevel`] or a session guarantee.
///
/// A session guarantee holds if the history is causally consistent, and is otherwise undecided.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConsistencyModel {
    name: &'static str,
    title: &'static str,
    /// `None` for a session guarantee.
    level: Option<IsolationLevel>,
}

/// The result of checking one model.
pub(super) enum Decision {
    Holds,
    Violated(Option<Box<Explanation>>),
    /// The model has no check of its own, and the history violates the stronger level that would imply it. The
    /// string explains this to the user.
    Inconclusive(String),
    OutOfBudget,
}

impl ConsistencyModel {
    /// Looks up a model by any name that Elle or [`IsolationLevel::from_name`] accepts.
    pub fn from_name(name: &str) -> Option<Self> {
        IsolationLevel::from_name(name).map(Self::from).or_else(|| {
            let name = name.trim_start_matches(':');
            let guarantee = SESSION_GUARANTEES.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
            guarantee.map(|&(name, title)| Self { name, title, level: None })
        })
    }

    /// Returns the canonical name, such as `read-committed`.
    pub fn name(self) -> &'static str {
        self.name
    }

    /// Returns Elle's name for the model, or the canonical name if Elle has none.
    ///
    /// Elle's `session-serializable` and `causal` are different models from Anachron's.
    pub(super) fn elle_name(self) -> &'static str {
        match self.name {
            "session-serializable" => "strong-session-serializable",
            "session-snapshot-isolation" => "strong-session-snapshot-isolation",
            "session-read-committed" => "strong-session-read-committed",
            "session-read-uncommitted" => "strong-session-read-uncommitted",
            "causal" => "causal-cerone",
            "pram" => "PRAM",
            name => name,
        }
    }

    /// Returns whether the model is an isolation level, as opposed to a session guarantee.
    pub(super) fn is_isolation_level(self) -> bool {
        self.level.is_some()
    }

    /// Checks a history of transactions. Returns `None` if isolation levels are not defined for it.
    pub(super) fn decide(
        self,
        history: &History,
        options: &CheckOptions,
        deadline: &Deadline<'_>,
    ) -> Option<Decision> {
        let decide = |level| Isolation::decide(history, options, level, deadline);
        let stronger = match self.level {
            None => IsolationLevel::CAUSAL,
            Some(level) => match (decide(level)?, level.bounds()) {
                ((Verdict::Pass, _), _) => return Some(Decision::Holds),
                ((Verdict::Violation, explanation), _) => {
                    return Some(Decision::Violated(explanation.map(Box::new)));
                }
                (_, None) => return Some(Decision::OutOfBudget),
                (_, Some((_, stronger))) => stronger,
            },
        };
        Some(match decide(stronger)?.0 {
            Verdict::Pass => Decision::Holds,
            Verdict::Violation => Decision::Inconclusive(format!(
                "{self} is not checked directly. It follows from {}, which this history violates",
                stronger.title()
            )),
            Verdict::Undecided | Verdict::Empty => Decision::OutOfBudget,
        })
    }
}

impl From<IsolationLevel> for ConsistencyModel {
    fn from(level: IsolationLevel) -> Self {
        Self { name: level.name(), title: level.title(), level: Some(level) }
    }
}

/// Prints the name used in sentences, such as `read committed`.
impl fmt::Display for ConsistencyModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.title)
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
