//! Runs a row whose seeds all have the same scenario.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_analysis::Replayer;
use anachron_experiment::Experiment;
use anachron_experiment::assess::{Assessor, UNANSWERED, Variants};
use anachron_experiment::metrics::Selection;
use anachron_experiment::shrink::{ShrinkError, Size};
use anachron_loader::{Source, failover_hint};
use anachron_run::{Runner, differs};
use anachron_scenario::Variant;
use anachron_sweep_output::notes::ONE_LEADER;
use anachron_vocabulary::VirtualDuration;

use super::census::Census;
use super::rows::{RunSettings, SmallCase};
use super::simulated::record_of_run;
use super::{Limits, RunRecord};

/// One seed in this many runs again without each injected bug, to see whether the bug has changed it.
const CONTROL_INTERVAL: u64 = 100;

pub(super) struct FixedRow {
    pub source: Arc<Source>,
    pub variant: Variant,
    pub experiment: Experiment,
    /// The metrics to compute.
    pub metrics: Selection,
    pub census: Census,
    /// Whether the clients that get a response in the scenario's other variants must get one in this row.
    pub compares_variants: bool,
    /// The advice for a sweep in which nobody replaces a lost leader, if that takes an operator.
    pub failover_hint: Option<String>,
    /// Whether the configuration lets replicas differ after healing.
    pub may_diverge: bool,
}

impl FixedRow {
    pub(super) fn new(source: impl Into<Arc<Source>>, variant: Variant, experiment: Experiment) -> Self {
        let source = source.into();
        Self {
            failover_hint: failover_hint(&source, &variant),
            may_diverge: experiment.may_diverge(&source.scenario, &variant),
            source,
            variant,
            experiment,
            metrics: Selection::default(),
            census: Census::default(),
            compares_variants: true,
        }
    }

    pub(super) fn run(&self, seed: u64, settings: RunSettings<'_>) -> Option<RunRecord> {
        let Self { source, variant, experiment, .. } = self;
        let RunSettings { policy, limits, interrupted, .. } = settings;
        let prepare = &|scenario: &_, variant: &_| source.prepare(scenario, variant);
        let variants = Variants { scenario: &source.scenario, own: variant, prepare };
        let assessor = Assessor {
            variants: self.compares_variants.then_some(variants),
            ..Assessor::new(experiment, limits, interrupted)
        };
        let run = assessor.run_to_end(experiment, seed)?;

        // The verdict on a weak mode's case refers to its own guarantee, unless one on linearizability is expected.
        let has_weaker_guarantee = run
            .requirements
            .is_some_and(|required| !required.rejects_weak_histories && !required.mode.is_linearizable());
        let mut entry = record_of_run(&run, policy, has_weaker_guarantee && policy.expectation.is_none());
        if !run.unanswered.is_told {
            entry.counts.push((UNANSWERED, 1));
            entry
                .milestones
                .extend(run.unanswered.clients.iter().map(|client| format!("{UNANSWERED}:{client}")));
        }

        entry.counts.push((ONE_LEADER, (run.result.trace_metrics.leaders == 1).into()));

        entry.may_diverge = self.may_diverge;
        entry.coverage = run.observed.account;
        if run.result.trace_metrics.leaderless > VirtualDuration::ZERO {
            entry.coverage.failover_hint.clone_from(&self.failover_hint);
        }
        if seed.is_multiple_of(CONTROL_INTERVAL) {
            // An interrupt must not change the account of a seed that is recorded.
            entry.coverage.run_controls(variant, false, &|control| {
                differs(source, control, &run.result, &AtomicBool::new(false))
            });
        }

        // Measuring may simulate the seed again, which an interrupt cuts short.
        entry.metrics = self.metrics.compute(experiment, &run.result, interrupted);
        let replayer = Replayer { scenario: &source.scenario, variant, experiment, limits, interrupted };
        self.census.measure(&replayer, &run.result, &mut entry.metrics);
        (!interrupted.load(Ordering::Relaxed)).then_some(entry)
    }

    pub(super) fn shrink(
        &self,
        seed: u64,
        most_runs: u64,
        limits: Limits,
        interrupted: &AtomicBool,
        progress: &(dyn Fn(Size) + Sync),
    ) -> Result<SmallCase, ShrinkError> {
        let Self { source, variant, .. } = self;
        let runner = Runner::new(source, variant).expect("the sweep has prepared this variant");
        let shrunk = runner.seed(seed).limits(limits).shrink(Some(most_runs), interrupted, progress)?;
        Ok(SmallCase { file_name: format!("{}-{}-{seed}.json", source.scenario.id, variant.name), shrunk })
    }
}
