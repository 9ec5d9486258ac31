//! Runs one seed of a strategy and applies every check, for all commands alike.

use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::VerdictKind;
use anachron_checker::explain::{AnomalyKind, Explanation};
use anachron_checker::levels::State;
use anachron_scenario::{Scenario, Variant};
use anachron_sim::{Ending, PANIC_INVARIANT, catch_panic};
use anachron_trace::{Trace, TraceLimits};

use super::{
    Assessment, Evidence, Finding, Kind, Policy, Requirements, SeedSearch, Severity, Unanswered,
    find_unanswered, judge,
};
use crate::check::Limits;
use crate::run::Prepare;
use crate::{Coverage, Experiment, RunResult, determinism};

/// What to observe during a simulation. This affects neither the run nor its findings.
#[derive(Clone, Copy)]
pub enum Recording {
    /// Which faults, commands and operations acted, and what metrics need.
    Account,
    /// That, and a trace.
    Trace(TraceLimits),
    /// Only the states that a campaign looks for, which is the cheapest. An interrupt does not stop this simulation.
    States,
    /// Both the account and the states.
    AccountAndStates,
}

/// A variant and the scenario that has its alternatives.
#[derive(Clone, Copy)]
pub struct Variants<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The variant that runs.
    pub own: &'a Variant,
    /// Prepares the other variants.
    pub prepare: Prepare<'a>,
}

/// A function that explains a run's violation, if it has one.
pub type Explain<'a> = &'a dyn Fn(&Experiment, &RunResult) -> Option<Explanation>;

/// The settings for running and checking a seed.
#[derive(Clone, Copy)]
pub struct Assessor<'a> {
    /// The further checks of a campaign's scenario.
    pub requirements: Option<Requirements>,
    /// The limits for checking the history.
    pub limits: Limits,
    /// Stops the work when set.
    pub interrupted: &'a AtomicBool,
    /// What to observe.
    pub recording: Recording,
    /// If present, the clients that get a response in another variant must get one in this run too.
    pub variants: Option<Variants<'a>>,
    /// If absent, a violation is only classified.
    pub explain: Option<Explain<'a>>,
    /// The seed's index in a search that tests determinism. Every failing run and a sample of the others run twice.
    pub determinism_index: Option<u64>,
}

/// The result of a run, with what its [`Assessor`] has also explained and observed.
pub struct AssessedRun {
    /// The result.
    pub result: RunResult,
    /// The requirements that were checked.
    pub requirements: Option<Requirements>,
    /// The kind of anomaly, if the history is not linearizable.
    pub anomaly: Option<AnomalyKind>,
    /// The result of [`Assessor::explain`].
    pub explanation: Option<Explanation>,
    /// Whether the history satisfies the mode's weaker guarantee, if it has one that can be checked.
    pub level: Option<State>,
    /// The clients that should have received a response and did not.
    pub unanswered: Unanswered,
    /// What the [`Recording`] asked for.
    pub observed: Observed,
}

impl AssessedRun {
    /// Wraps a run to which the `requirements` have not been applied yet.
    pub(crate) fn new(result: RunResult, observed: Observed, requirements: Option<&Requirements>) -> Self {
        let requirements = requirements.copied();
        let unanswered = Unanswered::default();
        Self { result, requirements, anomaly: None, explanation: None, level: None, unanswered, observed }
    }

    /// Returns the result of the run under a command's policy.
    pub fn severity(&self, policy: Policy) -> Severity {
        let coverage = [&self.observed.account, &self.observed.states];
        judge_run(&self.result, self.anomaly, &coverage, self.requirements, policy)
    }
}

/// Returns the result of a simulated run under a command's policy, as the scenario's `requirements` amend it. Its `coverage` adds
/// the false statements of a script and the step limit.
pub fn judge_run(
    result: &RunResult,
    anomaly: Option<AnomalyKind>,
    coverage: &[&Coverage],
    requirements: Option<Requirements>,
    policy: Policy,
) -> Severity {
    let mut findings = result.findings(anomaly);
    findings.problems.extend(coverage.iter().flat_map(|coverage| coverage.problems()));
    judge(&findings, requirements.map_or(policy, |requirements| requirements.apply_to(policy)))
}

/// The observations of a run. Those that were not asked for are empty.
#[derive(Default)]
pub struct Observed {
    /// The faults, commands and operations that acted.
    pub account: Coverage,
    /// The states that the run reached.
    pub states: Coverage,
    /// The trace.
    pub trace: Trace,
    /// The number of scheduled faults, with [`Recording::States`].
    pub faults: usize,
    /// Whether the nodes were seen to finish their handoffs and purges, with [`Recording::States`].
    pub(crate) is_backlog_done: bool,
}

impl<'a> Assessor<'a> {
    /// Returns the settings for an account of the run, with the checks that the experiment itself requires.
    pub fn new(experiment: &Experiment, limits: Limits, interrupted: &'a AtomicBool) -> Self {
        Self {
            requirements: experiment.requirements,
            limits,
            interrupted,
            recording: Recording::Account,
            variants: None,
            explain: None,
            determinism_index: None,
        }
    }

    /// Simulates a seed and checks the run. Returns `None` if an interrupt may have affected the findings.
    pub fn run_to_end(&self, experiment: &Experiment, seed: u64) -> Option<AssessedRun> {
        let assessed = self.run(experiment, seed);
        (!self.interrupted.load(Ordering::Relaxed)).then_some(assessed)
    }

    /// Simulates a seed and checks the run, for a strategy that may panic where the simulator does not catch it.
    ///
    /// # Errors
    /// Returns the assessment of such a panic, which leaves no run.
    pub fn try_run(&self, experiment: &Experiment, seed: u64) -> Result<AssessedRun, Assessment> {
        catch_panic(|| self.run(experiment, seed)).map_err(|panic| {
            let finding = Finding::new(Kind::Panic, PANIC_INVARIANT, format!("a replica {panic}"));
            Assessment::from_iter([Finding { detail: panic.location.unwrap_or_default(), ..finding }])
        })
    }

    /// Simulates a seed and checks the run.
    pub fn run(&self, experiment: &Experiment, seed: u64) -> AssessedRun {
        let (result, observed) = self.simulate(experiment, seed);

        // A truncated run is not worth explaining, and would look like a liveness failure.
        let is_whole = result.run.ending != Ending::Interrupted;
        let requirements = if is_whole { self.requirements } else { None };
        let (explanation, anomaly) = match self.explain {
            _ if !is_whole => (None, None),
            Some(explain) => {
                let explanation = explain(experiment, &result);
                let anomaly = explanation.as_ref().map(|explanation| explanation.kind);
                (explanation, anomaly)
            }
            None => (None, experiment.classify(&result)),
        };
        let run =
            AssessedRun { anomaly, explanation, ..AssessedRun::new(result, observed, requirements.as_ref()) };
        let mut run = experiment.assess(run, self.limits, self.interrupted);

        if is_whole {
            run.unanswered = self.find_unanswered(&run.result);
        }
        if !run.unanswered.is_told {
            run.result.assessment.extend([Evidence::Unanswered(run.unanswered.clone()).into()]);
        }
        if let Some(finding) = self.find_nondeterminism(experiment, &run.result) {
            run.result.add_failure(finding.clone());
            run.result.assessment.extend([finding]);
        }
        run
    }

    fn simulate(&self, experiment: &Experiment, seed: u64) -> (RunResult, Observed) {
        let Self { limits, interrupted, .. } = *self;
        match self.recording {
            Recording::Account => experiment.run_observed(seed, limits, false, interrupted),
            Recording::AccountAndStates => experiment.run_observed(seed, limits, true, interrupted),
            Recording::Trace(trace_limits) => experiment.run_traced(seed, limits, trace_limits, interrupted),
            Recording::States => {
                experiment.run_counting_states(&experiment.environment(seed), limits, interrupted)
            }
        }
    }

    /// A variant may avoid an anomaly only by being unavailable. A campaign's faults may leave any client without a response.
    fn find_unanswered(&self, result: &RunResult) -> Unanswered {
        let history = &result.run.history;
        let applies = self.requirements.is_none()
            && result.verdict_kind() == VerdictKind::Linearizable
            && !history.is_vacuous();
        match self.variants {
            Some(Variants { scenario, own, prepare }) if applies => {
                find_unanswered(prepare, scenario, own, history)
            }
            _ => Unanswered::default(),
        }
    }

    fn find_nondeterminism(&self, experiment: &Experiment, result: &RunResult) -> Option<Finding> {
        let index = self.determinism_index?;
        if result.assessment.severity() <= Severity::Empty && !determinism::is_sampled(index) {
            return None;
        }
        let difference =
            determinism::check(experiment, result.seed, result.run.fingerprint, self.interrupted)?;
        Some(Finding::nondeterminism(difference.to_string()))
    }
}

impl Experiment {
    /// Assesses a range of seeds on `limits.threads` threads, and passes what `measure` makes of each run to `consume`, in seed
    /// order. After an interrupt, the consumed seeds are a prefix of the range.
    pub fn assess_seeds<T: Send>(
        &self,
        seeds: Range<u64>,
        limits: Limits,
        interrupted: &AtomicBool,
        measure: &(dyn Fn(AssessedRun) -> T + Sync),
        consume: &mut (dyn FnMut(T) + Send),
    ) {
        let work = |_, seed| {
            Assessor::new(self, limits.per_thread(), interrupted).run_to_end(self, seed).map(measure)
        };
        let search = SeedSearch { seeds, rows: 1, time: None, threads: limits.threads, interrupted };
        search.run(&work, &mut |measured| {
            measured.into_iter().for_each(&mut *consume);
            ControlFlow::Continue(())
        });
    }
}
