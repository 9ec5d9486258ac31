//! Assesses a run of a built-in or custom strategy, for `run`, `sweep`, `campaign` and `shrink` alike.

use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anachron_budget::runs::first_violation;
use anachron_checker::explain::{AnomalyKind, classify};
use anachron_checker::levels::{Level, State};
use anachron_checker::{Budget, Guarantee, VerdictKind};
use anachron_history::{History, Record};
use anachron_sim::{Environment, FinalState, Run};
use anachron_strategies::mode::Convergence;
use anachron_vocabulary::{Key, Value};

use super::{
    AssessedRun, Assessment, Evidence, Finding, Kind, LINEARIZABILITY, Requirements, Retry, Subject,
    assess_with_retry,
};
use crate::check::Limits;
use crate::requirements::{incomplete_after_healing, is_probe_client};
use crate::{Experiment, RunResult};

/// The rule of a finding about a guarantee that is weaker than linearizability.
const GUARANTEE: &str = "Consistency guarantee";

impl Experiment {
    /// Assesses a run that has been checked like that of an ordinary scenario. The failures of the returned run exclude those that
    /// the requirements excuse.
    pub(crate) fn assess(&self, run: AssessedRun, limits: Limits, interrupted: &AtomicBool) -> AssessedRun {
        let requirements = run.requirements;
        let subject = Simulation { experiment: self, requirements, limits, interrupted };
        let Ok((mut run, assessment)) = assess_with_retry(&subject, subject.check(run, None));
        if requirements.is_some() {
            run.result.retain_failures(|failure| assessment.findings().contains(failure));
        }
        run.result.assessment = assessment;
        run
    }

    /// Returns a run's failures, the finding about its `consistency`, and the finding that it has nothing to check.
    pub(super) fn findings(
        &self,
        result: &RunResult,
        consistency: Option<Finding>,
    ) -> impl Iterator<Item = Finding> {
        let empty = self.observes_nothing(&result.run).then(Finding::empty);
        result.failures.iter().cloned().chain(consistency).chain(empty)
    }

    /// Checks a history against one level weaker than linearizability.
    pub(super) fn check_level(
        &self,
        level: Level,
        result: &RunResult,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> State {
        let deadline = limits.time.and_then(|time| Instant::now().checked_add(time));
        let mut stop = || {
            deadline.is_some_and(|deadline| Instant::now() >= deadline) || interrupted.load(Ordering::Relaxed)
        };
        let mut budget = Budget::with_stop(&mut stop).memory(limits.memory);
        let result = Guarantee::from(level).check(
            &result.run.history,
            &self.options,
            Some(&result.verdict),
            &mut budget,
        );
        result.expect("a scenario's operations match its model").state
    }

    pub(crate) fn classify(&self, result: &RunResult) -> Option<AnomalyKind> {
        first_violation(&result.run.history, &self.options, &result.verdict)
            .and_then(|(subject, found)| classify(subject, found))
    }
}

impl RunResult {
    /// Returns the finding for a history that is not known to be linearizable.
    pub fn verdict_finding(&self, anomaly: Option<AnomalyKind>) -> Option<Finding> {
        match self.verdict_kind() {
            VerdictKind::Linearizable => None,
            VerdictKind::Undecided => Some(Finding::undecided(LINEARIZABILITY)),
            VerdictKind::NotLinearizable => {
                Some(Finding::not_linearizable(&self.run.history, &self.verdict, anomaly))
            }
        }
    }
}

struct Simulation<'a> {
    experiment: &'a Experiment,
    requirements: Option<Requirements>,
    limits: Limits,
    interrupted: &'a AtomicBool,
}

impl Simulation<'_> {
    /// Applies the checks that only a campaign's scenarios have. A retry passes the environment that it has `changed`.
    fn check(&self, mut run: AssessedRun, changed: Option<Environment>) -> AssessedRun {
        let Some(requirements) = &self.requirements else { return run };
        let result = &mut run.result;
        let has_panicked = result.panic().is_some();
        let mut failures = std::mem::take(&mut result.failures);
        let mode = &requirements.mode;
        failures.retain(|failure| match &failure.evidence {
            Some(Evidence::LostValues(values)) => values.len() > updates_during_probes(&result.run.history),
            _ => true,
        });
        run.level = match mode.checker_level(self.experiment.world.keys.len()) {
            Some(level) => Some(self.experiment.check_level(level, result, self.limits, self.interrupted)),
            None if mode.promise.keeps_siblings() => {
                let has_lost_write = failures.iter().any(|failure| failure.kind == Kind::LostWrite);
                Some(if has_lost_write { State::Violated } else { State::Holds })
            }
            None => requirements.meets_timing_assumptions.then_some(match result.verdict_kind() {
                VerdictKind::Linearizable => State::Holds,
                VerdictKind::NotLinearizable => State::Violated,
                VerdictKind::Undecided => State::Undecided,
            }),
        };
        // A panic ends the run early, so the run says nothing about liveness or convergence.
        if !has_panicked {
            let others = failures.into_iter().filter(|failure| applies_under(requirements, failure));
            failures = self.with_recovery_findings(others, &result.run, requirements);
            failures.extend(self.check_promises(result, requirements, changed, run.observed.is_backlog_done));
        }
        failures.extend(result.expected_violations.drain(..).map(|violation| Finding::from(&violation)));
        // A program that has exited or broken the protocol explains any request that is left unanswered.
        if self.experiment.strategy.declared().is_program && failures.iter().any(Finding::is_violation) {
            failures.retain(|failure| failure.kind != Kind::Liveness);
        }
        result.failures = failures;
        run
    }

    fn check_promises(
        &self,
        result: &RunResult,
        requirements: &Requirements,
        changed: Option<Environment>,
        is_backlog_done: bool,
    ) -> Vec<Finding> {
        let Some((promised, faults_end)) = requirements.promised.zip(requirements.faults_end) else {
            return Vec::new();
        };
        let Self { experiment, limits, interrupted, .. } = *self;
        let environment = changed.unwrap_or_else(|| experiment.environment(result.seed));
        let run = &result.run;
        let mut findings =
            promised.check_progress(experiment, &environment, run, faults_end, is_backlog_done);
        // A linearizable history keeps every weaker promise.
        if !requirements.mode.is_linearizable() && result.verdict_kind() != VerdictKind::Linearizable {
            findings.extend(promised.check_history(experiment, &environment, run, limits, interrupted));
        }
        findings
    }

    /// Returns `others` with the findings of a campaign's checks of liveness and convergence.
    fn with_recovery_findings(
        &self,
        others: impl Iterator<Item = Finding>,
        run: &Run,
        requirements: &Requirements,
    ) -> Vec<Finding> {
        let mut failures: Vec<Finding> = others.collect();
        if run.step_limit_reached || self.experiment.world.recovery.is_some() && run.rest.is_none() {
            failures.push(Evidence::StepLimit.into());
        } else if run.rest.as_ref().is_some_and(|state| !state.progressed) {
            failures.insert(0, Evidence::Stuck.into());
        }
        let incomplete = incomplete_after_healing(&run.history);
        if requirements.has_probes && !incomplete.is_empty() {
            failures.push(Evidence::Incomplete(incomplete).into());
        }
        if run.rest.as_ref().is_some_and(|state| !has_converged(state, requirements.mode.convergence())) {
            failures.push(Evidence::Diverged.into());
        }
        failures
    }
}

impl Subject for Simulation<'_> {
    type Case = Environment;
    type Run = AssessedRun;
    type Error = Infallible;

    fn execute(&self, environment: Environment) -> Result<AssessedRun, Infallible> {
        let (result, observed) =
            self.experiment.run_counting_states(&environment, self.limits, self.interrupted);
        Ok(self.check(AssessedRun::new(result, observed, self.requirements.as_ref()), Some(environment)))
    }

    fn assess(&self, AssessedRun { result, anomaly, level, .. }: &AssessedRun) -> Assessment {
        let weaker =
            self.requirements.map(|requirements| requirements.mode).filter(|mode| !mode.is_linearizable());
        let consistency = match (weaker, level) {
            (None, _) => result.verdict_finding(*anomaly),
            (Some(_), None | Some(State::Holds)) => None,
            // A lost sibling is among the run's failures.
            (Some(mode), _) if mode.promise.keeps_siblings() => None,
            (Some(mode), Some(State::Violated)) => {
                let text = format!("the guarantee of {} ({}) is violated", mode.name, mode.promise.label());
                Some(Finding::new(Kind::Consistency, GUARANTEE, text))
            }
            (Some(_), Some(_)) => Some(Finding::undecided(GUARANTEE)),
        };
        let findings = self.experiment.findings(result, consistency);

        // A note reports what was not promised.
        let promised = self.requirements.and_then(|required| required.promised);
        findings.filter(|finding| promised.is_none_or(|promised| promised.forbids(finding.kind))).collect()
    }

    fn retry(&self, run: &AssessedRun, assessment: &Assessment) -> Option<Retry<Environment>> {
        self.requirements?.longer_recovery(self.experiment, run.result.seed, assessment.cause()?.kind)
    }

    fn retests(&self, _: &AssessedRun, finding: &Finding, _: &AssessedRun) -> bool {
        // The reported history stays empty, whatever happens in the longer run.
        finding.kind != Kind::Empty
    }
}

/// Returns whether a failure of an ordinary scenario is also one of a campaign's. No strategy stays available under every fault,
/// so a campaign has its own checks of liveness and convergence, which apply only after healing.
fn applies_under(requirements: &Requirements, failure: &Finding) -> bool {
    match failure.evidence {
        Some(Evidence::Silent { .. } | Evidence::Stuck | Evidence::Diverged) => false,
        Some(Evidence::LockedOut(_)) => requirements.serves_every_client,
        _ => true,
    }
}

/// Counts the workload's updates that faults have held up until the probes wrote the same key. Each may supersede one probe's write.
fn updates_during_probes(history: &History) -> usize {
    let is_probe = |record: &&Record| is_probe_client(history.client_name(record.client));
    let updates = history.records.iter().filter(|record| !record.operation.is_read());
    let Some(first) = updates.clone().find(is_probe) else { return 0 };
    let late =
        updates.filter(|record| record.key == first.key && record.end.is_none_or(|end| end >= first.call));
    late.filter(|record| !is_probe(record)).count()
}

/// Returns whether the replicas converged as guaranteed after healing.
fn has_converged(final_state: &FinalState, guarantee: Convergence) -> bool {
    match guarantee {
        Convergence::AllAgree => final_state.converged,
        Convergence::MayDiffer => true,
        Convergence::MajorityAgrees => {
            let value_at = |key: Key, contents: &Vec<(Key, Value)>| {
                contents.iter().find(|(stored_key, _)| *stored_key == key).map(|(_, value)| value.clone())
            };
            let Some(replicas) = &final_state.contents else { return true };
            let majority = replicas.len() / 2 + 1;
            replicas.iter().flatten().all(|&(key, _)| {
                let values: Vec<_> = replicas.iter().map(|node| value_at(key, node)).collect();
                values.iter().any(|value| values.iter().filter(|other| *other == value).count() >= majority)
            })
        }
    }
}
