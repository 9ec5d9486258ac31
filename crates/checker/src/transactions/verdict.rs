//! Presents strict serializability as the linearizability verdict of an object, with a certificate.

use anachron_history::History;
use anachron_vocabulary::{Key, OperationId, Value};

use super::checker::IsolationChecker;
use super::counterexample::IsolationCounterexample;
use super::index::session_key;
use super::level::IsolationLevel;
use crate::table::Interner;
use crate::{
    Algorithm, Budget, CheckOptions, FoundInitial, Limit, Linearization, Model, Progress, Subhistory,
    SubhistoryVerdict, Verdict, VerdictKind,
};

const STRICT: IsolationLevel = IsolationLevel::STRICT_SERIALIZABLE;

/// Decides whether the transactions of an object are strictly serializable.
pub(crate) fn check(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> SubhistoryVerdict {
    let options = options(Some(&subhistory.initial).filter(|_| !subhistory.any_initial));
    match IsolationChecker::with_ids(subhistory.history, ids(subhistory.history, subhistory.key), &options) {
        Ok(mut checker) => checker.check_subhistory(subhistory, budget),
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
        if self.results().limit(STRICT).is_some() && !self.is_ambiguous() {
            self.decide(STRICT, budget);
            self.survey(STRICT, budget);
        }
        if let Some(verdict) = self.verdict(subhistory, budget) {
            return subhistory_verdict(subhistory, verdict);
        }
        if self.results().limit(STRICT).is_some_and(|limit| limit != Limit::Configurations) {
            return undecided(subhistory, self.results().limit(STRICT).unwrap_or(Limit::Stopped));
        }
        // With many repeated values, searching over states is faster than trying every reads-from relation.
        let result = search(subhistory, budget);
        match &result.verdict {
            Verdict::Linearizable(_) => self.set_strictly_serializable(),
            Verdict::NotLinearizable(counterexample) => {
                self.set_refuted(counterexample.operations.iter().map(|operation| operation.id).collect());
            }
            Verdict::Undecided(_) => {
                self.decide(STRICT, budget);
                let unverified = self
                    .results()
                    .counterexample(STRICT)
                    .map(|violation| super::certificate::build_unverified(subhistory, violation));
                return self
                    .verdict(subhistory, budget)
                    .or(unverified.map(Verdict::NotLinearizable))
                    .map_or(result, |verdict| subhistory_verdict(subhistory, verdict));
            }
        }
        result
    }
}

/// Runs the general linearizability search, which treats equal timestamps as concurrent even within a session.
///
/// The result is undecided if the linearization violates session order, or if the search finds none and the
/// initial values are unknown.
fn search(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> SubhistoryVerdict {
    let result = subhistory.check_by_model(budget);
    match &result.verdict {
        Verdict::Linearizable(order) if !respects_sessions(subhistory.history, order) => {
            undecided(subhistory, Limit::Configurations)
        }
        // The search gives all keys the same initial value. If the initial values are unknown, failing to
        // find an order proves nothing.
        Verdict::NotLinearizable(_) if subhistory.any_initial => undecided(subhistory, Limit::Configurations),
        _ => result,
    }
}

fn respects_sessions(history: &History, Linearization(order): &Linearization) -> bool {
    let mut clients = Interner::default();
    let mut latest: Vec<OperationId> = Vec::new();
    order.iter().all(|&id| {
        let record = history.record(id);
        let client = clients.intern(record.client) as usize;
        latest.resize(latest.len().max(client + 1), id);
        let is_earlier = session_key(history, id) < session_key(history, latest[client]);
        if !is_earlier {
            latest[client] = id;
        }
        !is_earlier || record.returned().is_none_or(|returned| returned > history.record(latest[client]).call)
    })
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
    let progress = Progress { longest_order: Vec::new(), placed: 0, required: subhistory.ids.len(), limit };
    subhistory_verdict(subhistory, Verdict::Undecided(progress))
}

fn subhistory_verdict(subhistory: &Subhistory<'_>, verdict: Verdict) -> SubhistoryVerdict {
    // Each key may have started with a different value, so there is no single one to report.
    let violates_any_initial = subhistory.any_initial && verdict.kind() == VerdictKind::NotLinearizable;
    SubhistoryVerdict {
        key: subhistory.key,
        operations: subhistory.len(),
        verdict,
        road: Algorithm::Dependencies,
        configurations: 0,
        initial: violates_any_initial.then(|| FoundInitial { value: Value::Null, others: Vec::new() }),
    }
}
