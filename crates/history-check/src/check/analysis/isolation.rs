//! Checks transactions against isolation levels.

use std::cell::LazyCell;

use anachron_checker::explain::{AnomalyKind, Explanation, explain_counterexample};
use anachron_checker::levels::State;
use anachron_checker::transactions::{
    IsolationChecker, IsolationCounterexample, IsolationLevel, IsolationResults,
};
use anachron_checker::{CheckOptions, HistoryVerdict, Model, combine, partition};

use super::Deadline;
use crate::check::{History, OperationId, Verdict};

/// Up to this many transactions, a bounded search of all standard levels takes no noticeable time, so it is always done.
const SMALL_HISTORY: usize = 2_000;

/// The isolation levels to check.
#[derive(Clone, Copy, Debug)]
pub struct IsolationOptions {
    /// The level that must hold.
    pub expected: Option<IsolationLevel>,
    /// Whether to spend the budget on every standard level.
    pub all_levels: bool,
    /// Whether to decide strict serializability, even if another level is expected.
    pub needs_verdict: bool,
}

/// The isolation levels of a history.
#[derive(Debug)]
pub struct Isolation {
    pub(super) results: IsolationResults,
    pub(super) expected: Option<IsolationLevel>,
    /// Each counterexample with its explanation. The one for the expected level comes first.
    pub(super) explained: Vec<(IsolationCounterexample, Explanation)>,
    pub(super) transactions: usize,
    /// Whether the history has more than one distinct timestamp.
    pub(super) has_timestamps: bool,
    /// Whether this is a snapshot of a check that has not finished.
    pub(super) is_partial: bool,
}

impl Isolation {
    /// Checks a history, and returns its verdict on strict serializability along with its levels.
    ///
    /// The verdict is `None` if the history is large, `request` asks only for an expected level, and that level is not
    /// found to be violated. `publish` receives partial results, in case the check is abandoned.
    ///
    /// # Errors
    /// Fails with `Some(reason)` if isolation levels are not defined for this history, and with `None` if the model is
    /// not [`Model::Transactions`].
    pub fn check(
        history: &History,
        options: &CheckOptions,
        request: IsolationOptions,
        deadline: &Deadline<'_>,
        publish: impl Fn(Self),
    ) -> Result<(Option<HistoryVerdict>, Self), Option<String>> {
        let IsolationOptions { expected, all_levels, needs_verdict } = request;
        let partial = |results: &IsolationResults| Self {
            is_partial: true,
            ..Self::new(history, options, results.clone(), expected)
        };
        if options.model == Model::Transactions && expected.is_some() {
            publish(partial(&IsolationResults::default()));
        }
        let mut checker = new_checker(history, options)?;
        let is_full_check =
            expected.is_none() || all_levels || needs_verdict || history.records.len() <= SMALL_HISTORY;
        let verdict = deadline.with_remaining(|budget| {
            // Several databases are checked separately, so a survey of all of them would be discarded.
            let databases = LazyCell::new(|| partition(history, options));
            if is_full_check && databases.as_ref().ok()?.len() > 1 {
                return None;
            }
            let is_violated = expected.is_some_and(|level| checker.decide(level, budget) == State::Violated);
            if expected.is_some() {
                publish(partial(checker.results()));
            }
            checker.survey(
                expected.filter(|_| !is_full_check).unwrap_or(IsolationLevel::STRICT_SERIALIZABLE),
                budget,
            );
            if all_levels {
                checker.decide_all(IsolationLevel::STANDARD, budget);
            }
            if !is_full_check && !is_violated {
                return Some(None);
            }
            let [subhistory] = &databases.as_ref().ok()?[..] else { return None };
            Some(Some(combine(vec![checker.check_subhistory(subhistory, budget)])))
        });
        let verdict =
            verdict.ok_or_else(|| Some("the transactions use several independent databases".to_owned()))?;
        Ok((verdict, Self::new(history, options, checker.results().clone(), expected)))
    }

    fn new(
        history: &History,
        options: &CheckOptions,
        results: IsolationResults,
        expected: Option<IsolationLevel>,
    ) -> Self {
        let explain = |counterexample: &IsolationCounterexample| {
            (counterexample.clone(), explain_counterexample(history, options, counterexample))
        };
        let mut explained: Vec<_> = results.counterexamples().map(explain).collect();
        anachron_sorted::by_key(&mut explained, |(counterexample, _)| {
            expected.is_some_and(|level| !level.implies(counterexample.level()))
        });
        let first_call = history.records.first().map(|record| record.call);
        let has_timestamps = history.records.iter().any(|record| {
            Some(record.call) != first_call || record.end.is_some() && record.end != first_call
        });
        Self {
            results,
            expected,
            explained,
            transactions: history.records.len(),
            has_timestamps,
            is_partial: false,
        }
    }

    /// Decides one level, and explains the violation if there is one. Returns `None` if isolation levels are not defined
    /// for this history.
    pub fn decide(
        history: &History,
        options: &CheckOptions,
        level: IsolationLevel,
        deadline: &Deadline<'_>,
    ) -> Option<(Verdict, Option<Explanation>)> {
        let mut checker = new_checker(history, options).ok()?;
        let state = deadline.with_remaining(|budget| {
            let state = checker.decide(level, budget);
            checker.survey(level, budget);
            state
        });
        let counterexample = checker.results().counterexample(level);
        Some((
            Verdict::from_level_state(state),
            counterexample.map(|counterexample| explain_counterexample(history, options, counterexample)),
        ))
    }

    /// Returns the explanation of the first counterexample.
    pub(crate) fn explanation(&self) -> Option<&Explanation> {
        self.explained.first().map(|(_, explanation)| explanation)
    }

    /// Returns whether it is worth retrying with a different initial value or model, to find a hint. A large
    /// history is retried only if it has a garbage read (a read of a value that was never written).
    pub(crate) fn should_look_for_hints(&self) -> bool {
        self.transactions <= SMALL_HISTORY
            || self.explained.iter().any(|(counterexample, _)| counterexample.kind() == AnomalyKind::Phantom)
    }

    /// Returns the verdict on a level.
    pub fn verdict(&self, level: IsolationLevel) -> Verdict {
        Verdict::from_level_state(self.results.state_of(level))
    }

    /// Returns the transactions that violate a level.
    pub(crate) fn counterexample(&self, level: IsolationLevel) -> Option<&[OperationId]> {
        self.results.counterexample(level).map(IsolationCounterexample::transactions)
    }
}

/// Creates an isolation checker. The error has the same meaning as that of [`Isolation::check`].
fn new_checker<'h>(
    history: &'h History,
    options: &'h CheckOptions,
) -> Result<IsolationChecker<'h>, Option<String>> {
    if options.model != Model::Transactions {
        return Err(None);
    }
    let checker = IsolationChecker::new(history, options).map_err(|reason| Some(reason.to_string()))?;
    match checker.results().state_of(IsolationLevel::READ_UNCOMMITTED) {
        State::NotDefined => Err(Some("the history is malformed".to_owned())),
        _ => Ok(checker),
    }
}
