//! Runs one variant with one seed, and reports or shrinks it.
//!
//! The module `anachron::runs` has its public names, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | A finished run | `report.rs` |
//! | The replays behind its explanation | `analysis.rs` |
//! | The smallest edit that makes it fail | `nearby.rs` |
//! | Notices | `account.rs` |
//! | JSON and HTML | `json.rs`, `records.rs`, `html.rs` |
//! | Shrinking | `shrink.rs` |
//! | A failure as a script | `script/` |
//! | The functions at the root of `anachron` | `simulation.rs` |

mod account;
mod advice;
mod analysis;
mod census;
mod coverage;
mod example;
mod failure;
mod html;
mod json;
mod nearby;
mod notes;
mod promise;
mod report;
pub mod rules;
mod script;
mod shrink;
pub mod simulation;

use std::cell::OnceCell;
use std::sync::atomic::AtomicBool;

pub use account::warning_notices;
pub use advice::{Advice, MAX_OTHER_VARIANTS};
use anachron_analysis::SHORT_TRACE_EVENTS;
pub use anachron_analysis::strategy_line;
pub use anachron_analysis::suggestion::{StrategyChange, Suggestion};
use anachron_experiment::assess::{Assessor, Recording, Variants};
pub use anachron_experiment::metrics::CustomMetric;
use anachron_experiment::shrink::{Settings, Shrinker};
pub use anachron_experiment::shrink::{ShrinkError, Shrunk, Size};
pub use anachron_experiment::{Coverage, CoverageWarning};
use anachron_experiment::{Ending, Experiment, RunResult};
pub use anachron_findings::Severity;
use anachron_history_check::check::Limits;
use anachron_history_check::check::analysis::Deadline;
use anachron_loader as scenarios;
use anachron_loader::Source;
pub use anachron_monitor::invariant_title;
pub use anachron_run_output::Layout;
use anachron_scenario::{Scenario, Variant};
pub use anachron_trace::Fingerprint;
use anachron_trace::{MAX_EVENTS, TraceLimits};
use anachron_vocabulary::{CaptionSegment, OperationFact, Placeholder};
pub use coverage::differs;
pub use html::Html;
pub use report::Report;
pub use script::{ScriptError, WrittenScript};
pub use shrink::{Reduction, ShrinkOptions};

pub use anachron_findings::records::failures_json;

/// An error from preparing, simulating or self-checking a run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The scenario or variant is invalid.
    #[error(transparent)]
    Scenario(#[from] scenarios::Error),
    /// The simulation was interrupted. Its partial history is discarded, because no seed reproduces it.
    #[error("interrupted")]
    Interrupted {
        /// The number of operations that had started.
        operations: usize,
    },
    /// Two runs of the same seed differ. The text describes the first difference.
    #[error("self-check failed: {0}")]
    Nondeterministic(String),
}

/// Runs or shrinks one variant with one seed.
#[must_use]
pub struct Runner<'a> {
    source: &'a Source,
    variant: &'a Variant,
    experiment: Experiment,
    seed: u64,
    /// The seed of the other variants in the HTML report, unless each has its own.
    shared_seed: Option<u64>,
    limits: Limits,
    full_trace: bool,
    trace_labels: bool,
    all_levels: bool,
}

impl<'a> Runner<'a> {
    /// Prepares a variant of `source`.
    ///
    /// # Errors
    /// See [`Source::experiment`].
    pub fn new(source: &'a Source, variant: &'a Variant) -> Result<Self, scenarios::Error> {
        Ok(Self::with_experiment(source, variant, source.experiment(variant)?))
    }

    /// Creates a runner for a variant that has already been prepared.
    pub fn with_experiment(source: &'a Source, variant: &'a Variant, experiment: Experiment) -> Self {
        let (seed, limits) = (variant.seed, Limits::default());
        Self {
            source,
            variant,
            experiment,
            seed,
            shared_seed: None,
            limits,
            full_trace: true,
            trace_labels: false,
            all_levels: false,
        }
    }

    /// Sets the seed, also for the other variants in the HTML report. By default, each variant has its own.
    pub fn seed(self, seed: u64) -> Self {
        Self { seed, shared_seed: Some(seed), ..self }
    }

    /// Sets the limits for checking and explaining the history.
    pub fn limits(self, limits: Limits) -> Self {
        Self { limits, ..self }
    }

    /// Sets whether to keep the entire trace with the contents of messages, as far as memory allows. The default is `true`.
    ///
    /// A short trace is faster. It is complete around the counterexample, or else at the start of the run. Writing a
    /// trace file requires a full trace, and without one the self-check compares only fingerprints.
    pub fn full_trace(self, full_trace: bool) -> Self {
        Self { full_trace, ..self }
    }

    /// Sets whether a short trace keeps the contents of messages, which the HTML report shows. The default is `false`.
    pub fn trace_labels(self, trace_labels: bool) -> Self {
        Self { trace_labels, ..self }
    }

    /// Sets whether to reserve part of the time limit for [`Report::levels`]. The default is `false`.
    pub fn all_levels(self, all_levels: bool) -> Self {
        Self { all_levels, ..self }
    }

    /// Returns the experiment, for example to add custom metrics.
    pub fn experiment_mut(&mut self) -> &mut Experiment {
        &mut self.experiment
    }

    /// Simulates the run, checks its history and explains any violation.
    ///
    /// # Errors
    /// Fails if `interrupt` is set during the simulation. A later interrupt is not an error, but may leave the verdict
    /// undecided.
    pub fn run(self, interrupt: &'a AtomicBool) -> Result<Report<'a>, Error> {
        let deadline = Deadline::start(self.limits, interrupt);
        let limits = deadline.verdict_limits(self.all_levels);
        // The explanation and the later checks share what the simulation has left of the time limit.
        let remaining = OnceCell::new();
        let explain = |experiment: &Experiment, result: &RunResult| {
            remaining.get_or_init(|| deadline.after_simulation()).explain_run(experiment, result)
        };
        let prepare = &|scenario: &_, variant: &_| self.source.prepare(scenario, variant);
        let assessor = Assessor {
            recording: Recording::Trace(self.trace_limits()),
            variants: Some(Variants { scenario: &self.source.scenario, own: self.variant, prepare }),
            explain: Some(&explain),
            ..Assessor::new(&self.experiment, limits, interrupt)
        };
        let run = assessor.run(&self.experiment, self.seed);
        if run.result.run.ending == Ending::Interrupted {
            return Err(Error::Interrupted { operations: run.result.run.history.records.len() });
        }
        let deadline = remaining.into_inner().expect("a whole run is explained");
        let mut report = Report::new(self, run, deadline, interrupt);
        failure::trace_failure(&mut report);
        Ok(report)
    }

    /// Calls a function with the shrinker of this runner's variant.
    pub fn with_shrinker<T>(
        &self,
        max_runs: Option<u64>,
        interrupted: &AtomicBool,
        progress: &(dyn Fn(Size) + Sync),
        shrink: impl FnOnce(Shrinker<'_>) -> T,
    ) -> T {
        let (source, limits) = (self.source, self.limits);
        let is_slow = source.program.is_some();
        let max_runs = max_runs.unwrap_or(if is_slow { 1_000 } else { Settings::default().most_runs });
        shrink(Shrinker {
            prepare: &|scenario, variant| source.prepare(scenario, variant),
            is_slow,
            settings: Settings { threads: limits.threads, limits, most_runs: max_runs },
            interrupted,
            observe: &|_, size| progress(size),
        })
    }

    fn trace_limits(&self) -> TraceLimits {
        let needs_all_events = self.full_trace
            || self.source.scenario.has_steps()
            || captions_need_trace(&self.source.scenario, self.variant);
        let events = if needs_all_events { MAX_EVENTS } else { SHORT_TRACE_EVENTS };
        let in_words =
            self.full_trace || self.trace_labels || self.experiment.simulation_settings().script.is_some();
        TraceLimits { events, bytes: self.limits.memory / 2, in_words }
    }
}

/// Returns whether `name` is one of the built-in rules, which `anachron explain` describes.
pub(crate) fn is_documented_invariant(name: &str) -> bool {
    rules::rules().any(|rule| rule.name == name)
}

/// Returns whether a caption has a placeholder that may refer to any event of the run.
fn captions_need_trace(scenario: &Scenario, variant: &Variant) -> bool {
    let needs_trace = |segment: &CaptionSegment| match segment {
        CaptionSegment::Blank(Placeholder::Operation { fact, .. }) => {
            matches!(fact, OperationFact::By | OperationFact::Stamp)
        }
        CaptionSegment::Blank(Placeholder::Holds { .. }) => true,
        // Even a short trace keeps every change of leader.
        CaptionSegment::Blank(Placeholder::Leader { .. }) | CaptionSegment::Text(_) => false,
    };
    let captions = [&scenario.setup, variant.result.as_ref().unwrap_or(&scenario.result)];
    captions.iter().any(|text| scenario.caption(text).iter().any(needs_trace))
}
