//! Finds the cause of a seed's violation, for a caller that has no trace of the run.

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_experiment::Experiment;
use anachron_experiment::check::Limits;
use anachron_report::{Cause, Style};
use anachron_scenario::{Scenario, Variant};
use anachron_trace::TraceLimits;

use crate::{ScenarioRun, node_names, tested_cause};

/// The maximum number of events in a short trace. No built-in scenario produces this many.
pub const SHORT_TRACE_EVENTS: usize = 20_000;

/// A variant whose seeds can be repeated with a trace.
#[derive(Clone, Copy)]
pub struct Replayer<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// The variant.
    pub variant: &'a Variant,
    /// The variant, prepared to run.
    pub experiment: &'a Experiment,
    /// The limits for checking a history.
    pub limits: Limits,
    /// Stops the work when set.
    pub interrupted: &'a AtomicBool,
}

impl Replayer<'_> {
    /// Returns the cause of a run's violation, unless it clearly differs from a `wanted` one.
    pub fn cause(&self, seed: u64, wanted: Option<&Cause>) -> Option<Cause> {
        let Self { scenario, variant, experiment, interrupted, .. } = *self;
        let limits = Limits { threads: NonZeroUsize::MIN, ..self.limits };
        let trace_limits =
            TraceLimits { events: SHORT_TRACE_EVENTS, bytes: limits.memory / 2, in_words: false };
        let (result, trace) = experiment.run_with_trace(seed, limits, trace_limits, interrupted);
        let explanation = experiment.explain(&result)?;
        let run = ScenarioRun {
            scenario,
            variant,
            options: &experiment.options,
            trial: &result,
            events: &trace.events,
            explanation: Some(&explanation),
            original: None,
        };

        let nodes = node_names(&scenario.cluster);
        let cause = |can_replay| {
            tested_cause(&run, &run.report_input(&nodes), experiment, can_replay, Style::default())
        };
        if let Some(wanted) = wanted
            && !cause(false)?.may_keep_mechanism_of(wanted)
        {
            return None;
        }
        cause(true)
    }
}
