//! Checks one run against the guarantees of its mode.

use std::cell::Cell;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::{Level, State, classify_with_verdict};
use anachron_checker::{Budget, CheckOptions, HistoryVerdict, VerdictKind};
use anachron_history::History;
use anachron_sim::{FinalState, Panic, catch_panic};
use anachron_vocabulary::{Key, Outcome, Value};

use super::scenario::PROBE_CLIENTS;
use super::{Coverage, SeedResult};
use crate::check::Limits;
use crate::run_failure::RunFailure;
use crate::strategy::Mode;
use crate::strategy::mode::Convergence;
use crate::watch::invariant_title;
use crate::{Experiment, RunResult};

/// The check results, failure cause and coverage of one seed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SeedReport {
    /// The results of the checks.
    pub result: SeedResult,
    /// The cause of the failure, or `None` if the run passed.
    pub cause: Option<Cause>,
    /// The coverage of the run: which of the tracked states it reached.
    pub coverage: Coverage,
}

impl SeedReport {
    /// Clears the liveness and convergence failures of a run that violates no invariant.
    pub(super) fn mark_recovered(&mut self, mode: &Mode) {
        self.result.stuck.clear();
        self.result.at_rest = true;
        self.cause = (!self.result.is_clean(mode)).then(|| symptom(mode, &self.result));
    }
}

/// The most specific symptom of a failing run, by which failures are grouped.
///
/// Runs with different causes may still be due to one bug.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// A replica panicked at this source location, which is empty if it is unknown.
    Panic(String),
    /// This invariant was the first to be violated.
    Invariant(&'static str),
    /// The history is not linearizable, although the mode guarantees linearizability.
    Anomaly(Option<AnomalyKind>),
    /// The history violates a guarantee that is weaker than linearizability.
    Guarantee,
    /// Operations do not complete after healing.
    Liveness,
    /// The replicas do not converge after healing.
    Divergence,
    /// Two runs of the seed differ.
    Nondeterminism,
    /// The checker reached its limits.
    Undecided,
}

impl Cause {
    /// Returns the panic or the first invariant violation of a run, which is closer to the bug than any later symptom.
    pub fn violated_invariant(result: &RunResult) -> Option<Self> {
        if let Some(panic) = result.panic() {
            return Some(Self::Panic(Panic::location_in(&panic.text).unwrap_or_default().to_owned()));
        }
        let first = result.invariant_violations().min_by_key(|violation| violation.at)?;
        Some(Self::Invariant(first.invariant))
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Panic(location) if location.is_empty() => f.write_str("panic"),
            Self::Panic(location) => {
                // The last three components are usually the crate, `src` and the file.
                let start = location.rmatch_indices(['/', '\\']).nth(2).map_or(0, |(index, _)| index + 1);
                write!(f, "panic at {}", &location[start..])
            }
            Self::Invariant(name) => write!(f, "{} violated", invariant_title(name)),
            Self::Anomaly(Some(kind)) => f.write_str(&kind.title().to_lowercase()),
            Self::Anomaly(None) => f.write_str("linearizability violation"),
            Self::Guarantee => f.write_str("consistency guarantee violated"),
            Self::Liveness => f.write_str("liveness failure"),
            Self::Divergence => f.write_str("replica divergence"),
            Self::Nondeterminism => f.write_str("nondeterminism"),
            Self::Undecided => f.write_str("undecided"),
        }
    }
}

/// Runs and checks one seed. If `meets_timing_assumptions` is set, a mode that is linearizable only under
/// timing assumptions must produce a linearizable history.
pub(super) fn check_seed(
    mode: &Mode,
    experiment: &Experiment,
    seed: u64,
    meets_timing_assumptions: bool,
    limits: Limits,
    interrupted: &AtomicBool,
) -> SeedReport {
    let environment = experiment.environment(seed);
    let faults = environment.faults.len();
    let (result, coverage) =
        match catch_panic(|| experiment.run_with_coverage(&environment, limits, interrupted)) {
            Ok(observed) => observed,
            Err(panic) => return panic_report(seed, &panic, faults),
        };
    let (run, verdict) = (&result.run, result.verdict_kind());
    let lost_write = result.failures().iter().find(|failure| matches!(failure, RunFailure::Vanished(_)));
    let level = match mode.checker_level(experiment.world.keys.len()) {
        Some(level) => {
            Some(check_level(level, &run.history, &experiment.options, result.verdict(), limits, interrupted))
        }
        None if mode.promise.keeps_siblings() => {
            Some(if lost_write.is_none() { State::Holds } else { State::Violated })
        }
        None => meets_timing_assumptions.then_some(match verdict {
            VerdictKind::Linearizable => State::Holds,
            VerdictKind::NotLinearizable => State::Violated,
            VerdictKind::Undecided => State::Undecided,
        }),
    };
    // A panic ends the run early, so the run says nothing about liveness or convergence.
    let has_panicked = result.panic().is_some();
    let mut stuck = if has_panicked { Vec::new() } else { incomplete_after_healing(&run.history) };
    let is_unfinished = environment.afterwards.is_some() && run.rest.is_none() && !has_panicked;
    if run.step_limit_reached || is_unfinished {
        stuck.push("the run reached its step limit".to_owned());
    } else if run.rest.as_ref().is_some_and(|final_state| !final_state.progressed) {
        stuck.push("the final liveness probe".to_owned());
    }
    let has_converged = match &run.rest {
        Some(final_state) => has_converged(final_state, mode.convergence()),
        None => has_panicked || environment.afterwards.is_none(),
    };
    let records = &run.history.records;
    let seed_result = SeedResult {
        seed,
        fingerprint: Some(run.fingerprint),
        decision: verdict,
        level,
        kind: experiment.explain(&result).map(|explanation| explanation.kind),
        broken: result
            .invariant_violations()
            .map(ToString::to_string)
            .chain(lost_write.map(ToString::to_string))
            .collect(),
        at_rest: has_converged,
        stuck,
        called: records.len(),
        answered: records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_))).count(),
        faults,
    };
    let cause = (!seed_result.is_clean(mode))
        .then(|| Cause::violated_invariant(&result).unwrap_or_else(|| symptom(mode, &seed_result)));
    SeedReport { result: seed_result, cause, coverage }
}

/// Returns the cause of a failing run that violates no invariant.
fn symptom(mode: &Mode, result: &SeedResult) -> Cause {
    if mode.is_linearizable() && result.decision == VerdictKind::NotLinearizable {
        Cause::Anomaly(result.kind)
    } else if result.level == Some(State::Violated) {
        Cause::Guarantee
    } else if !result.stuck.is_empty() {
        Cause::Liveness
    } else if !result.at_rest {
        Cause::Divergence
    } else {
        Cause::Undecided
    }
}

/// Returns the report of a run that was aborted by a panic that the simulator did not catch, for example in a
/// custom implementation of [`Strategy`](crate::strategy::Strategy).
fn panic_report(seed: u64, panic: &Panic, faults: usize) -> SeedReport {
    let result = SeedResult {
        seed,
        fingerprint: None,
        decision: VerdictKind::Undecided,
        level: None,
        kind: None,
        broken: vec![format!("a replica {panic}")],
        at_rest: true,
        stuck: Vec::new(),
        called: 0,
        answered: 0,
        faults,
    };
    let location = Panic::location_in(&panic.to_string()).unwrap_or_default().to_owned();
    SeedReport { result, cause: Some(Cause::Panic(location)), coverage: Coverage::default() }
}

/// Checks a history against one level weaker than linearizability. The checks of all other levels are stopped
/// as soon as they start.
fn check_level(
    level: Level,
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    limits: Limits,
    interrupted: &AtomicBool,
) -> State {
    // The causal levels are computed together, in a phase that the checker reports as `CausalMemory`.
    let target_phase = if level == Level::Sequential { level } else { Level::CausalMemory };
    let in_target_phase = Cell::new(false);
    let deadline = limits.time.and_then(|time| Instant::now().checked_add(time));
    let mut stop = || {
        let timed_out = deadline.is_some_and(|deadline| Instant::now() >= deadline);
        !in_target_phase.get() || timed_out || interrupted.load(Ordering::Relaxed)
    };
    let mut budget = Budget::with_stop(&mut stop).memory(limits.memory);
    let mut on_phase = |phase| in_target_phase.set(phase == target_phase);
    classify_with_verdict(history, options, verdict.clone(), &mut budget, &mut on_phase)
        .expect("a scenario's operations match its model")
        .state(level)
}

/// Describes each unsuccessful operation of the probe clients, which send their requests after healing.
pub fn incomplete_after_healing(history: &History) -> Vec<String> {
    let is_probe_client = |name: &str| PROBE_CLIENTS.iter().any(|prefix| name.starts_with(prefix));
    let incomplete = history.records.iter().filter(|record| {
        is_probe_client(history.client_name(record.client)) && !matches!(record.outcome, Outcome::Ok(_))
    });
    incomplete
        .map(|record| format!("{} by {}", record.operation.name(), history.client_name(record.client)))
        .collect()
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
            let majority = final_state.contents.len() / 2 + 1;
            final_state.contents.iter().flatten().all(|&(key, _)| {
                let values: Vec<_> = final_state.contents.iter().map(|node| value_at(key, node)).collect();
                values.iter().any(|value| values.iter().filter(|other| *other == value).count() >= majority)
            })
        }
    }
}
