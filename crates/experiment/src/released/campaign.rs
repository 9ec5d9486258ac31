//! The released results of one seed of a campaign, and the methods that return them.

use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::State;
use anachron_trace::Fingerprint;
use anachron_vocabulary::Outcome;

use crate::assess::{AssessedRun, Assessment, Assessor, Evidence, Kind, Recording};
use crate::campaign::{Campaign, Case, Cause, Runner};
use crate::check::Limits;
use crate::strategy::Mode;
use crate::strategy::mode::Consistency;
use crate::{Coverage, Experiment};

/// The result of one seed of a campaign.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SeedResult {
    /// The seed.
    pub seed: u64,
    /// The run's fingerprint, or `None` if the run was aborted by a panic that the simulator did not catch, for
    /// example in a custom implementation of [`Strategy`](crate::strategy::Strategy).
    pub fingerprint: Option<Fingerprint>,
    /// The linearizability verdict.
    pub decision: VerdictKind,
    /// Whether the history satisfies the mode's weaker guarantee, if it has one that can be checked.
    pub level: Option<State>,
    /// The kind of anomaly, if there is one.
    pub kind: Option<AnomalyKind>,
    /// Descriptions of the invariant violations, including panics and the loss of a write that the scenario
    /// expects to survive.
    pub broken: Vec<String>,
    /// Whether the replicas converged as guaranteed after healing.
    pub at_rest: bool,
    /// Descriptions of the liveness failures: operations that did not succeed after healing, or a run that
    /// reached its step limit.
    pub stuck: Vec<String>,
    /// The number of operations called.
    pub called: usize,
    /// The number of operations that succeeded.
    pub answered: usize,
    /// The number of faults scheduled.
    pub faults: usize,
}

impl SeedResult {
    /// Converts the result of [`Assessor::try_run`] for a seed of `experiment`.
    #[doc(hidden)]
    pub fn new(experiment: &Experiment, seed: u64, run: &Result<AssessedRun, Assessment>) -> Self {
        match run {
            Ok(run) => Self::of_run(run),
            Err(panic) => Self {
                seed,
                fingerprint: None,
                decision: VerdictKind::Undecided,
                level: None,
                kind: None,
                broken: panic.findings().iter().map(|finding| finding.text.clone()).collect(),
                at_rest: true,
                stuck: Vec::new(),
                called: 0,
                answered: 0,
                faults: experiment.environment(seed).faults.len(),
            },
        }
    }

    fn of_run(AssessedRun { result, anomaly, level, observed, .. }: &AssessedRun) -> Self {
        let (mut broken, mut stuck, mut at_rest) = (Vec::new(), Vec::new(), true);
        for finding in result.findings() {
            match (finding.evidence, finding.kind) {
                (Some(Evidence::Violation(violation)), _) => broken.push(violation.to_string()),
                (Some(Evidence::Diverged), _) => at_rest = false,
                (Some(Evidence::Incomplete(operations)), _) => stuck = [operations, stuck].concat(),
                (Some(Evidence::Stuck), _) => stuck.push("the final liveness probe".to_owned()),
                (_, Kind::Liveness) => stuck.push(finding.text),
                (_, Kind::Undecided) => {}
                _ => broken.push(finding.text),
            }
        }

        let records = &result.run.history.records;
        Self {
            seed: result.seed,
            fingerprint: Some(result.run.fingerprint),
            decision: result.verdict_kind(),
            level: *level,
            kind: *anomaly,
            broken,
            at_rest,
            stuck,
            called: records.len(),
            answered: records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_))).count(),
            faults: observed.faults,
        }
    }

    /// Returns whether the run satisfied all of the mode's guarantees. An undecided check of a guarantee counts
    /// as a failure.
    pub fn is_clean(&self, mode: &Mode) -> bool {
        let is_consistent = match mode.promise {
            Consistency::Linearizable => self.decision == VerdictKind::Linearizable,
            Consistency::Less { .. } => {
                self.fingerprint.is_some() && self.level.is_none_or(|state| state == State::Holds)
            }
        };
        is_consistent && self.broken.is_empty() && self.at_rest && self.stuck.is_empty()
    }
}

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

impl Runner<'_> {
    /// Runs a case and checks the mode's guarantees. A panic in a replica counts as an invariant violation.
    ///
    /// Except with the classic generator, a liveness or convergence failure of a run that may merely be slow to recover counts
    /// only if it recurs in a second run that has longer.
    pub fn run(&self, case: &Case<'_>, limits: Limits, interrupted: &AtomicBool) -> SeedReport {
        let run = self.assess(case, limits, interrupted);
        let result = SeedResult::new(&case.experiment, case.seed, &run);
        match run {
            Ok(run) => {
                SeedReport { result, cause: Cause::of(&run.assessment), coverage: run.observed.states }
            }
            Err(panic) => SeedReport { result, cause: Cause::of(&panic), coverage: Coverage::default() },
        }
    }
}

impl Campaign {
    /// Runs and checks one seed. A panic in a replica counts as an invariant violation.
    pub fn run_seed(&self, seed: u64, limits: Limits, interrupted: &AtomicBool) -> SeedResult {
        let experiment = &self.scenario_for(seed).experiment;
        let assessor =
            Assessor { recording: Recording::States, ..Assessor::new(experiment, limits, interrupted) };
        SeedResult::new(experiment, seed, &assessor.try_run(experiment, seed))
    }
}
