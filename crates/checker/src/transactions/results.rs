//! The result for each isolation level of a history.

use super::anomaly::Anomaly;
use super::counterexample::IsolationCounterexample;
use super::level::{Axioms, Definition, IsolationLevel, Level};
use crate::Limit;
use crate::levels::State;

/// The isolation levels that a history satisfies and violates.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct IsolationResults {
    pub(super) satisfied: Vec<Definition>,
    /// The counterexamples, sorted by level, weakest first. No level in the list implies another.
    pub(super) counterexamples: Vec<(IsolationCounterexample, Anomaly)>,
    /// The level and limit of each attempt that ran out of budget, oldest first.
    pub(super) limits: Vec<(Definition, Limit)>,
    pub(super) is_malformed: bool,
}

impl IsolationResults {
    /// Returns the result for a level. Like [`state_of`](Self::state_of), but takes a [`Level`].
    pub fn state(&self, level: Level) -> State {
        self.state_of(level.into())
    }

    /// Returns whether a level holds, is violated or is undecided. For a malformed history, returns
    /// [`State::NotDefined`].
    pub fn state_of(&self, level: IsolationLevel) -> State {
        if self.is_malformed {
            State::NotDefined
        } else if self.counterexample(level).is_some() {
            State::Violated
        } else if self.satisfied.iter().any(|satisfied| satisfied.implies(level.sufficient)) {
            State::Holds
        } else {
            State::Undecided
        }
    }

    /// Returns the strongest level that holds, in the order of [`Level::ALL`].
    pub fn highest(&self) -> Option<Level> {
        Level::ALL.into_iter().find(|&level| self.state(level) == State::Holds)
    }

    /// Returns the weakest violated level, in the order of [`Level::ALL`], with its anomaly.
    pub fn weakest_violation(&self) -> Option<(Level, &Anomaly)> {
        Level::ALL.into_iter().rev().find_map(|level| Some((level, &self.evidence(level.into())?.1)))
    }

    /// Returns the standard levels that hold and that no other such level implies.
    pub fn strongest(&self) -> Vec<IsolationLevel> {
        let holds =
            || IsolationLevel::STANDARD.iter().copied().filter(|&level| self.state_of(level) == State::Holds);
        holds().filter(|&level| !holds().any(|other| other != level && other.implies(level))).collect()
    }

    /// Returns a counterexample for each of the weakest violated levels, weakest first.
    pub fn counterexamples(&self) -> impl Iterator<Item = &IsolationCounterexample> {
        self.counterexamples.iter().map(|(counterexample, _)| counterexample)
    }

    /// Returns a counterexample if the level is violated. The counterexample may also violate a weaker level.
    pub fn counterexample(&self, level: IsolationLevel) -> Option<&IsolationCounterexample> {
        self.evidence(level).map(|(counterexample, _)| counterexample)
    }

    /// Returns the limit that left a level undecided, or `None` if it is decided or was not checked.
    pub fn limit(&self, level: IsolationLevel) -> Option<Limit> {
        let mut limits = self.limits.iter().rev().filter(|_| self.state_of(level) == State::Undecided);
        let is_undecided = |definition: Definition| self.state_of(definition.level()) == State::Undecided;
        limits
            .find(|&&(definition, _)| {
                [level.necessary, level.sufficient].contains(&definition) && is_undecided(definition)
            })
            .map(|entry| entry.1)
    }

    fn evidence(&self, level: IsolationLevel) -> Option<&(IsolationCounterexample, Anomaly)> {
        self.counterexamples.iter().find(|(counterexample, _)| level.implies(counterexample.level))
    }

    pub(super) fn add_counterexample(&mut self, counterexample: IsolationCounterexample, anomaly: Anomaly) {
        self.counterexamples.retain(|(existing, _)| !existing.level.implies(counterexample.level));
        self.counterexamples.push((counterexample, anomaly));
        // Snapshot isolation and prefix consistency are incomparable. Snapshot isolation comes first because
        // it is better known.
        let rank = |axioms| if axioms == Axioms::Prefix { (Axioms::Snapshot, 1) } else { (axioms, 0) };
        anachron_sorted::by_key(&mut self.counterexamples, |(entry, _)| {
            (rank(entry.level.necessary.axioms), entry.level.necessary.respects)
        });
    }
}
