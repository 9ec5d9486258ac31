//! Presents strict serializability as the linearizability verdict of an object, with a certificate.

use anachron_history::History;
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Step, Value};

use super::checker::IsolationChecker;
use super::counterexample::IsolationCounterexample;
use super::level::IsolationLevel;
use crate::decide::SMALL_OBJECT;
use crate::table::Interner;
use crate::{
    Algorithm, Budget, CheckOptions, FoundInitial, Limit, Model, Progress, Start, Subhistory,
    SubhistoryVerdict, Verdict, VerdictKind,
};

const STRICT: IsolationLevel = IsolationLevel::STRICT_SERIALIZABLE;

/// The first slice of the search over states, in configurations per transaction, if it is preferred and if it is not.
const PREFERRED_SLICE: u64 = 1_000;
const OTHER_SLICE: u64 = 4;
/// The number of transactions that decide whether it is preferred, and the most registers that they may access.
pub(super) const SAMPLE_SIZE: usize = 2_000;
const FEW_REGISTERS: usize = 16;

/// Decides whether the transactions of an object are strictly serializable.
pub(crate) fn check(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> SubhistoryVerdict {
    let options = options(Some(&subhistory.initial).filter(|_| !subhistory.any_initial));
    let mut states = StateSearch::new(subhistory.history, &subhistory.ids, &options);
    if let Some(searched) = &mut states.subhistory {
        searched.whole = subhistory.whole.or(Some(subhistory));
    }
    // Only the verdict is needed, so the dependencies may not have to be indexed at all.
    if states.is_preferred {
        budget.limited(budget.configurations.min(states.first_slice()), |budget| states.run(budget));
    }
    if let Some(result) = states.result.take_if(|result| match &result.verdict {
        Verdict::Linearizable(_) => true,
        Verdict::NotLinearizable(counterexample) => counterexample.start == Start::Any,
        Verdict::Undecided(_) => false,
    }) {
        return SubhistoryVerdict { operations: subhistory.len(), ..result };
    }
    match IsolationChecker::with_ids(subhistory.history, ids(subhistory.history, subhistory.key), &options) {
        Ok(mut checker) => {
            checker.states = states;
            checker.check_subhistory(subhistory, budget)
        }
        Err(_) => search(subhistory, budget),
    }
}

/// Returns a counterexample for the weakest level that [`IsolationChecker::survey`] finds violated on an
/// object, if any. Without `initial`, keys may start with any value.
pub(crate) fn weakest_counterexample(
    history: &History,
    key: Key,
    initial: Option<&Value>,
    budget: &mut Budget<'_>,
) -> Option<IsolationCounterexample> {
    let options = options(initial);
    let mut checker = IsolationChecker::with_ids(history, ids(history, key), &options).ok()?;
    checker.survey(STRICT, budget);
    checker.results().counterexamples().next().cloned()
}

impl IsolationChecker<'_> {
    /// Decides strict serializability and returns the verdict with its certificate. Unless a violation is
    /// known, [surveys](Self::survey) all levels first, so that the certificate shows the most serious
    /// anomaly.
    ///
    /// `subhistory` must be the only object of this checker's history.
    pub fn check_subhistory(
        &mut self,
        subhistory: &Subhistory<'_>,
        budget: &mut Budget<'_>,
    ) -> SubhistoryVerdict {
        if self.results().counterexample(STRICT).is_none() {
            self.survey(STRICT, budget);
        }
        if self.results().limit(STRICT).is_some() {
            self.decide(STRICT, budget);
            self.survey(STRICT, budget);
        }
        if let Some(verdict) = self.verdict(subhistory, budget) {
            return subhistory_verdict(subhistory, verdict);
        }
        let limit = self.results().limit(STRICT);
        if !self.states.is_decided() && limit != Some(Limit::Stopped) {
            // Either the dependencies cannot decide, or the verifier rejects their counterexample.
            self.states.run(budget);
            self.record_states(budget);
        }
        let violation = self.results().counterexample(STRICT).filter(|_| !self.states.is_decided());
        match (violation, self.states.result.clone()) {
            (Some(violation), _) => {
                let unverified = super::certificate::build_unverified(subhistory, violation);
                subhistory_verdict(subhistory, Verdict::NotLinearizable(unverified))
            }
            (None, Some(mut result)) => {
                if let (Verdict::Undecided(progress), Some(last @ (Limit::Stopped | Limit::Memory))) =
                    (&mut result.verdict, limit)
                {
                    progress.limit = last;
                }
                SubhistoryVerdict { operations: subhistory.len(), ..result }
            }
            (None, None) => undecided(subhistory, limit.unwrap_or(Limit::Stopped)),
        }
    }
}

/// The linearizability search of a database. If values repeat, it is faster than trying every reads-from relation.
pub(super) struct StateSearch<'h> {
    /// `None` unless the transactions belong to exactly one object.
    subhistory: Option<Subhistory<'h>>,
    /// Whether the history is not small, has few registers and writes the same values often.
    pub(super) is_preferred: bool,
    pub(super) result: Option<SubhistoryVerdict>,
    /// The limit on configurations under which `result` was found.
    slice: u64,
}

impl<'h> StateSearch<'h> {
    pub(super) fn new(history: &'h History, ids: &[OperationId], options: &CheckOptions) -> Self {
        let key = ids.first().map(|&id| history.record(id).key);
        let key = key.filter(|&key| ids.iter().all(|&id| history.record(id).key == key));
        let (failed, ids) = ids.iter().partition(|&&id| history.record(id).outcome == Outcome::Failed);
        let subhistory = key.map(|key| Subhistory {
            history,
            model: Model::Transactions,
            initial: options.initial_of(key).clone(),
            any_initial: options.for_key(key).any_initial,
            key,
            ids,
            failed,
            whole: None,
        });
        Self {
            is_preferred: subhistory.as_ref().is_some_and(repeats_values),
            subhistory,
            result: None,
            slice: 0,
        }
    }

    pub(super) fn first_slice(&self) -> u64 {
        let transactions = self.subhistory.as_ref().map_or(0, |subhistory| subhistory.ids.len());
        transactions.max(1_000) as u64 * if self.is_preferred { PREFERRED_SLICE } else { OTHER_SLICE }
    }

    pub(super) fn is_decided(&self) -> bool {
        self.result.as_ref().is_some_and(|result| result.verdict.kind() != VerdictKind::Undecided)
    }

    /// Searches, unless an earlier search shows that this budget would give the same result.
    pub(super) fn run(&mut self, budget: &mut Budget<'_>) {
        let may_improve = self.result.as_ref().is_none_or(|result| match &result.verdict {
            Verdict::Undecided(Progress { limit: Limit::Stopped, .. }) => true,
            Verdict::Undecided(_) => {
                result.configurations >= self.slice && budget.configurations > self.slice
            }
            _ => false,
        });
        if may_improve {
            self.slice = budget.configurations;
            self.result = self.subhistory.as_ref().map(|subhistory| search(subhistory, budget));
        }
    }
}

pub(super) fn repeats_values(subhistory: &Subhistory<'_>) -> bool {
    let mut registers = Interner::default();
    let mut distinct = Interner::default();
    let mut writes = 0;
    for &id in subhistory.ids.iter().take(SAMPLE_SIZE) {
        let Operation::Transaction(steps) = &subhistory.history.record(id).operation else { return false };
        for step in steps.iter() {
            let register = registers.intern(&**step.register());
            match step {
                Step::Read(_) => {}
                Step::Write(_, value) => {
                    distinct.intern((register, value));
                    writes += 1;
                }
                Step::Append(..) => return false,
            }
        }
    }
    subhistory.ids.len() >= SMALL_OBJECT && registers.len() <= FEW_REGISTERS && writes > 2 * distinct.len()
}

/// Runs the general linearizability search. The result is undecided if it finds no order and the initial values are
/// unknown.
fn search(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> SubhistoryVerdict {
    let result = subhistory.check_by_model(budget);
    match &result.verdict {
        // The search gives all keys the same initial value. If the initial values are unknown, failing to
        // find an order proves nothing.
        Verdict::NotLinearizable(found) if subhistory.any_initial && found.start != Start::Any => {
            undecided(subhistory, Limit::Configurations)
        }
        Verdict::NotLinearizable(_) if subhistory.any_initial => {
            subhistory_verdict(subhistory, result.verdict)
        }
        _ => result,
    }
}

fn options(initial: Option<&Value>) -> CheckOptions {
    let options = CheckOptions::new(Model::Transactions);
    match initial {
        Some(initial) => options.initial(initial.clone()),
        None => options.any_initial(),
    }
}

/// Returns the IDs of an object's operations, including the failed ones.
fn ids(history: &History, key: Key) -> Vec<OperationId> {
    history.iter().filter(|(_, record)| record.key == key).map(|(id, _)| id).collect()
}

fn undecided(subhistory: &Subhistory<'_>, limit: Limit) -> SubhistoryVerdict {
    subhistory_verdict(subhistory, Verdict::without_progress(subhistory.ids.len(), limit))
}

fn subhistory_verdict(subhistory: &Subhistory<'_>, verdict: Verdict) -> SubhistoryVerdict {
    // Each key may have started with a different value, so there is no single one to report.
    let violates_any_initial = subhistory.any_initial && verdict.kind() == VerdictKind::NotLinearizable;
    let initial = violates_any_initial.then(|| FoundInitial { value: Value::Null, others: Vec::new() });
    SubhistoryVerdict { initial, ..subhistory.conclude(verdict, Algorithm::Dependencies, 0) }
}
