//! Checks one guarantee, and no other.

use std::borrow::Cow;
use std::collections::BTreeSet;

use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply};

use super::{Guarantee, Property, delivery, eventual};
use crate::explain::{AnomalyKind, Explanation, explain_counterexample};
use crate::levels::{self, Evidence, Level, LevelResult, StalenessBound, State};
use crate::transactions::{IsolationChecker, IsolationLevel};
use crate::{
    Budget, CheckOptions, HistoryVerdict, InvalidOperation, Limit, Model, VerdictKind, check_within,
};

/// The result of [`Guarantee::check`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct GuaranteeResult {
    /// Whether the guarantee holds.
    pub state: State,
    /// The limit that left it undecided, or `None` if a larger budget would not help.
    pub limit: Option<Limit>,
    /// The kind of violation, if it has a name.
    pub anomaly: Option<AnomalyKind>,
    /// The operations that show the violation.
    pub operations: Vec<OperationId>,
    /// Lines that describe the violation or qualify a pass, or say why there is no verdict although no limit was reached.
    pub evidence: Vec<String>,
    /// The explanation of a violated isolation level.
    pub explanation: Option<Explanation>,
    /// The evidence for or against a consistency level, unless it follows from linearizability.
    pub level_evidence: Option<Evidence>,
}

impl GuaranteeResult {
    pub(super) fn new(state: State, evidence: &str) -> Self {
        let evidence = evidence.lines().map(str::to_owned).collect();
        Self {
            state,
            limit: None,
            anomaly: None,
            operations: Vec::new(),
            evidence,
            explanation: None,
            level_evidence: None,
        }
    }

    pub(super) fn violation(anomaly: AnomalyKind, operations: Vec<OperationId>, text: &str) -> Self {
        Self { anomaly: Some(anomaly), operations, ..Self::new(State::Violated, text) }
    }

    /// Creates the result of a check that reached a limit.
    pub fn undecided(limit: Limit) -> Self {
        Self { limit: Some(limit), ..Self::new(State::Undecided, "") }
    }

    fn of_bound(bound: StalenessBound, k: u64, history: &History) -> Self {
        match bound {
            StalenessBound::Least { value, too_little: Some(evidence), .. } if value > k => {
                let mut result = Self::of_level(LevelResult::Violated(evidence), history);
                result.evidence.insert(0, format!("k = {value} is the smallest bound that holds"));
                result
            }
            StalenessBound::Least { .. } => Self::new(State::Holds, ""),
            StalenessBound::Never(evidence) => Self::of_level(LevelResult::Violated(evidence), history),
            StalenessBound::Undecided { at_least, .. } if at_least > k => {
                Self::new(State::Violated, &format!("no bound below k = {at_least} holds"))
            }
            StalenessBound::Undecided { limit, .. } => Self::undecided(limit),
            StalenessBound::NotDefined(reason) => Self::of_level(LevelResult::NotDefined(reason), history),
        }
    }

    fn of_level(result: LevelResult, history: &History) -> Self {
        match result {
            LevelResult::Holds(evidence) => {
                Self { level_evidence: Some(evidence), ..Self::new(State::Holds, "") }
            }
            LevelResult::Violated(evidence) => {
                let described = Self::new(State::Violated, &evidence.describe(history).to_string());
                Self { operations: evidence.operations(), level_evidence: Some(evidence), ..described }
            }
            LevelResult::Undecided(limit) => Self::undecided(limit),
            LevelResult::NotDefined(reason) => Self::new(State::NotDefined, &reason.to_string()),
        }
    }
}

impl Guarantee {
    /// Checks a [normalized](crate::normalize()) history. `verdict` is its verdict on linearizability, if that is known.
    ///
    /// Every consistency level holds for a linearizable history, even one for which the level is not otherwise defined,
    /// unless equal timestamps hide the order of a client's operations.
    ///
    /// # Errors
    /// Returns the first operation that the model does not support.
    pub fn check(
        self,
        history: &History,
        options: &CheckOptions,
        verdict: Option<&HistoryVerdict>,
        budget: &mut Budget<'_>,
    ) -> Result<GuaranteeResult, InvalidOperation> {
        let model = options.model;
        if model == Model::Transactions && (self.isolation.is_some() || self.is_session_guarantee()) {
            return Ok(self.check_transactions(history, options, budget));
        }
        let (level, k) = match self.property.filter(|_| self.applies_to(model)) {
            Some(Property::AtLeastOnce) => return Ok(delivery::check(history)),
            Some(Property::Eventual) => return Ok(eventual::check(history)),
            Some(Property::Level(level)) => (level, 1),
            Some(Property::KAtomic(k)) => (Level::KAtomicity, k),
            None => {
                let reason = format!("it does not apply to the `{model}` model");
                return Ok(GuaranteeResult::new(State::NotDefined, &reason));
            }
        };
        let verdict = match verdict {
            Some(verdict) => Cow::Borrowed(verdict),
            None => Cow::Owned(check_within(history, options, budget)?),
        };
        if levels::follows_from(level, history, &verdict) {
            return Ok(GuaranteeResult::new(State::Holds, ""));
        }
        let mut checked = Cow::Borrowed(history);
        if options.any_initial && level != Level::Linearizable && model.has_initial() {
            let Some(renamed) = with_known_initial_values(history, options) else {
                let reason = "the initial value is unknown, and not every operation is a read or a write";
                return Ok(match verdict.kind() {
                    VerdictKind::Undecided => GuaranteeResult::undecided(Limit::Stopped),
                    _ => GuaranteeResult::new(State::NotDefined, reason),
                });
            };
            checked = Cow::Owned(renamed);
        }
        let options = CheckOptions { any_initial: false, ..options.clone() };
        if level == Level::KAtomicity {
            return Ok(GuaranteeResult::of_bound(levels::min_k(&checked, &options, budget), k, history));
        }
        let result = levels::check_level(level, &checked, &options, &verdict, budget)?;
        Ok(GuaranteeResult::of_level(result, history))
    }

    fn check_transactions(
        self,
        history: &History,
        options: &CheckOptions,
        budget: &mut Budget<'_>,
    ) -> GuaranteeResult {
        let mut checker = match IsolationChecker::new(history, options) {
            Ok(checker) => checker,
            Err(reason) => return GuaranteeResult::new(State::NotDefined, &reason.to_string()),
        };
        let undecided = |checker: &IsolationChecker<'_>, level| {
            GuaranteeResult::undecided(checker.results().limit(level).unwrap_or(Limit::Configurations))
        };
        let malformed = || GuaranteeResult::new(State::NotDefined, "the history is malformed");
        let stronger = match self.isolation {
            None => IsolationLevel::CAUSAL,
            Some(level) => match (checker.decide(level, budget), level.bounds()) {
                (State::Holds, _) => return GuaranteeResult::new(State::Holds, ""),
                (State::NotDefined, _) => return malformed(),
                (State::Violated, _) => {
                    // The survey finds the most serious anomaly.
                    checker.survey(level, budget);
                    let counterexample = checker.results().counterexample(level);
                    let explanation =
                        counterexample.map(|found| explain_counterexample(history, options, found));
                    let text = explanation.as_ref().map(ToString::to_string).unwrap_or_default();
                    return GuaranteeResult {
                        anomaly: explanation.as_ref().map(|explanation| explanation.kind),
                        operations: counterexample
                            .map(|found| found.transactions().to_vec())
                            .unwrap_or_default(),
                        explanation,
                        ..GuaranteeResult::new(State::Violated, &text)
                    };
                }
                (State::Undecided, None) => return undecided(&checker, level),
                (State::Undecided, Some((_, stronger))) => stronger,
            },
        };
        match checker.decide(stronger, budget) {
            State::Holds => GuaranteeResult::new(State::Holds, ""),
            State::Violated => GuaranteeResult::new(
                State::Undecided,
                &format!(
                    "{} is not checked directly. It follows from {}, which this history violates",
                    self.title(Model::Transactions),
                    stronger.title()
                ),
            ),
            State::Undecided => undecided(&checker, stronger),
            State::NotDefined => malformed(),
        }
    }
}

/// Renames the values of registers with unknown initial values, so that each starts with its value in `options`. A value that
/// is read but never written must be the initial one. Returns `None` if the history is not one of reads and writes.
fn with_known_initial_values(history: &History, options: &CheckOptions) -> Option<History> {
    if !matches!(options.model, Model::Register | Model::CasRegister | Model::KeyValue) {
        return None;
    }
    let (mut written, mut reads) = (BTreeSet::new(), Vec::new());
    for record in &history.records {
        match (&record.operation, &record.outcome) {
            (_, Outcome::Failed) | (Operation::Read, Outcome::Unknown) => {}
            (Operation::Write(value), _) => drop(written.insert((record.key, value))),
            (Operation::Read, Outcome::Ok(Reply::Value(value))) => reads.push((record.key, value)),
            _ => return None,
        }
    }
    // The first of several such values remains in the map.
    let initial: SortedMap<_, _> = reads.into_iter().rev().filter(|read| !written.contains(read)).collect();
    let mut renamed = history.clone();
    for record in &mut renamed.records {
        if let Some(&actual) = initial.get(&record.key)
            && let (Operation::Write(value), _) | (_, Outcome::Ok(Reply::Value(value))) =
                (&mut record.operation, &mut record.outcome)
        {
            let assumed = options.initial_of(record.key);
            if value == actual {
                value.clone_from(assumed);
            } else if value == assumed {
                value.clone_from(actual);
            }
        }
    }
    Some(renamed)
}
