//! Presents strict serializability as the linearizability verdict of an object, with a certificate.

use anachron_history::History;
use anachron_vocabulary::{Key, OperationId, Value};

use super::checker::IsolationChecker;
use super::counterexample::Counterexample;
use super::index::session_key;
use super::level::IsolationLevel;
use crate::table::Interner;
use crate::{
    Budget, CheckOptions, Decision, FoundInitial, Limit, Method, Model, Order, Part, PartVerdict, Progress,
    Verdict,
};

const STRICT: IsolationLevel = IsolationLevel::STRICT_SERIALIZABLE;

/// Decides whether the transactions of an object are strictly serializable.
pub(crate) fn check(part: &Part<'_>, budget: &mut Budget<'_>) -> PartVerdict {
    let options = options(Some(&part.initial).filter(|_| !part.any_initial));
    match IsolationChecker::of(part.history, ids(part.history, part.key), &options) {
        Ok(mut checker) => checker.part_verdict(part, budget),
        Err(_) => search(part, budget),
    }
}

/// Returns a counterexample for the weakest violated level of an object. Without `initial`, keys may start with
/// any value.
pub(crate) fn weakest_counterexample(
    history: &History,
    key: Key,
    initial: Option<&Value>,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    let options = options(initial);
    let mut checker = IsolationChecker::of(history, ids(history, key), &options).ok()?;
    checker.survey(STRICT, budget);
    checker.grades().counterexamples().next().cloned()
}

impl IsolationChecker<'_> {
    /// Decides strict serializability and returns the verdict with its certificate. Unless a violation is known,
    /// [surveys](Self::survey) all levels first, so that the certificate shows the most serious anomaly.
    ///
    /// `part` must be the only object of this checker's history.
    pub fn part_verdict(&mut self, part: &Part<'_>, budget: &mut Budget<'_>) -> PartVerdict {
        if self.grades().counterexample(STRICT).is_none() {
            self.survey(STRICT, budget);
        }
        if self.grades().limit(STRICT).is_some() && !self.is_ambiguous() {
            self.decide(STRICT, budget);
            self.survey(STRICT, budget);
        }
        if let Some(verdict) = self.verdict(part, budget) {
            return with_verdict(part, verdict);
        }
        if self.grades().limit(STRICT).is_some_and(|limit| limit != Limit::Configurations) {
            return undecided(part, self.grades().limit(STRICT).unwrap_or(Limit::Stopped));
        }
        // With many repeated values, searching over states is faster than searching over attributions.
        let searched = search(part, budget);
        match &searched.verdict {
            Verdict::Linearizable(_) => self.set_strictly_serializable(),
            Verdict::NotLinearizable(core) => {
                self.set_refuted(core.operations.iter().map(|one| one.id).collect());
            }
            Verdict::Undecided(_) => {
                self.decide(STRICT, budget);
                let known =
                    self.grades().counterexample(STRICT).map(|one| super::core::unverified(part, one));
                return self
                    .verdict(part, budget)
                    .or(known.map(Verdict::NotLinearizable))
                    .map_or(searched, |verdict| with_verdict(part, verdict));
            }
        }
        searched
    }
}

/// Runs the general linearizability search, which treats equal timestamps as concurrent even within a session.
fn search(part: &Part<'_>, budget: &mut Budget<'_>) -> PartVerdict {
    // The search starts all keys with one value. If that was not given, finding no order proves nothing.
    let searched = part.check_by_model(budget);
    match &searched.verdict {
        Verdict::Linearizable(order) if !respects_sessions(part.history, order) => {
            undecided(part, Limit::Configurations)
        }
        Verdict::NotLinearizable(_) if part.any_initial => undecided(part, Limit::Configurations),
        _ => searched,
    }
}

fn respects_sessions(history: &History, Order(order): &Order) -> bool {
    let mut clients = Interner::default();
    let mut latest: Vec<OperationId> = Vec::new();
    order.iter().all(|&id| {
        let record = history.record(id);
        let client = clients.number(record.client) as usize;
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

/// Returns the operations of an object, including the failed ones.
fn ids(history: &History, key: Key) -> Vec<OperationId> {
    history.iter().filter(|(_, record)| record.key == key).map(|(id, _)| id).collect()
}

fn undecided(part: &Part<'_>, limit: Limit) -> PartVerdict {
    let progress = Progress { longest_order: Vec::new(), placed: 0, required: part.ids.len(), limit };
    with_verdict(part, Verdict::Undecided(progress))
}

fn with_verdict(part: &Part<'_>, verdict: Verdict) -> PartVerdict {
    // Each key may have started with a different value, so there is no single one to report.
    let is_any = part.any_initial && verdict.decision() == Decision::NotLinearizable;
    PartVerdict {
        key: part.key,
        operations: part.len(),
        verdict,
        road: Method::Dependencies,
        configurations: 0,
        initial: is_any.then(|| FoundInitial { value: Value::Null, others: Vec::new() }),
    }
}
