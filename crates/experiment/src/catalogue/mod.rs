//! Tests whether each variant of a scenario has the result that the scenario expects.
//!
//! CI runs this over the whole catalogue. An anomaly that no longer appears is as much a failure as a fix
//! that no longer works: either means that the behaviour of a strategy, the simulator or the checker has
//! changed.
//!
//! - With a variant's default seed, every expectation is tested: the verdict and its certificate, the
//!   anomaly, the levels that hold, availability, convergence and progress. For the seeds in the
//!   variant's range (`expect.seeds`), the certificate and the levels are skipped.
//! - A random variant that expects to pass and has no range is tested with [`SAMPLE_SIZE`] seeds.
//! - The bounds in `expect.seeds.metrics` apply to all the runs of the range together.
//! - A failure in `known_failures` must occur, and excuses only itself.
//! - A run whose clients unexpectedly stop receiving responses produces a [`Warning`].
//! - An invariant that a variant does not list fails it, unless it expects an anomaly and lists none.
//! - A [`Mismatch`] records the expected result, the actual result and the run.
//! - An undecided result is never a pass.
//! - The result does not depend on the number of threads.

mod bounds;
mod declare;
mod expectation;
mod idle;
mod outcome;
mod parallel;
mod reference;
mod sample;

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_scenario::{ExpectedVerdict, Scenario, Variant};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_strategies::StrategyEntry;
use anachron_trace::Fingerprint;
pub use declare::{Declarations, declare_failure, declare_idle_parts, declare_outcomes};
pub use expectation::check_expectations;
pub use idle::idle_parts;
pub use outcome::{Outcome, outcome};
pub use parallel::verify;
pub(crate) use parallel::verify_default_seed;
pub use reference::has_reference_operations;
pub use sample::SAMPLE_SIZE;

use crate::assess::{
    Assessor, Evidence, Finding, Findings, Policy, Problem, Severity, Unanswered, Variants, judge,
};
use crate::check::Limits;
use crate::run::Prepare;
use crate::{Coverage, Experiment, RunResult};

/// A variant to verify.
pub struct Case<'s> {
    /// The variant, with its expectations.
    pub variant: &'s Variant,
    /// The experiment that runs the variant.
    pub experiment: Experiment,
}

/// The options for verifying cases.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The number of worker threads.
    pub threads: NonZeroUsize,
    /// The limits for checking one history. The memory limit is shared among all threads.
    pub limits: Limits,
    /// The maximum number of seeds to run from each range or sample, or `None` for all. It does not apply to a range in
    /// which only one seed must produce the expected result, or whose metrics have bounds.
    pub most_seeds: Option<u64>,
}

impl Plan {
    /// Returns an upper bound on the number of runs needed to verify `cases`.
    pub fn max_runs(self, cases: &[Case<'_>]) -> u64 {
        let seed_count = |case: &Case<'_>| {
            let stated = case.variant.expect.seeds;
            stated.map_or(0, |range| parallel::range_end(case, range, self) - range.from)
                + sample::further_seeds(case, self.most_seeds).len() as u64
        };
        cases.iter().fold(0, |sum: u64, case| sum.saturating_add(1).saturating_add(seed_count(case)))
    }
}

/// The result of testing one variant's expectations.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Verification {
    /// The number of runs.
    pub runs: u64,
    /// The unmet expectations: for each field, the one with the smallest seed.
    pub missed: Vec<Mismatch>,
    /// The run failures that the scenario does not expect: for each kind, the one with the smallest seed.
    pub warnings: Vec<Warning>,
    /// The clients that received no response with the variant's default seed. Set by
    /// [`check_responses`](Self::check_responses).
    pub unanswered: Unanswered,
    /// The first seed that produced the expected result, if the variant requires only one such seed in its
    /// range.
    pub found_at: Option<u64>,
    /// Whether verification was interrupted.
    pub interrupted: bool,
    /// What the runs have exercised.
    pub coverage: Coverage,
    /// The number of those runs that had each anomaly or broke each rule, whether or not that was expected.
    pub failures: SortedMap<&'static str, u64>,
    /// The titles of the invariants that those runs have violated, but that the variant does not list.
    pub unlisted_invariants: SortedSet<&'static str>,
    /// The result of the variant's own seed alone, if the runs include a sample of further seeds.
    pub own_seed: Option<Box<Self>>,
    /// During the search for a matching seed, the first run that did not match.
    first_mismatch: Option<Mismatch>,
    /// The metrics of the range so far, if they have bounds.
    range_totals: bounds::RangeTotals,
}

impl Verification {
    /// Returns whether verification finished and every expectation was met.
    pub fn is_met(&self) -> bool {
        self.missed.is_empty() && !self.interrupted
    }

    /// Returns whether every expectation was met, and no run had an unexpected failure.
    pub fn has_passed(&self) -> bool {
        self.is_met() && self.warnings.is_empty()
    }

    /// Runs the variant again and records the clients that receive no response, since a variant may avoid the
    /// anomaly only by being unavailable to them. Adds a warning unless its expectations declare this.
    ///
    /// Does nothing unless the variant is expected to be linearizable and has met its expectations. A campaign's case may
    /// leave clients without a response.
    pub fn check_responses(&mut self, strategies: &[StrategyEntry], scenario: &Scenario, case: &Case<'_>) {
        let prepare = &|scenario: &_, variant: &_| Experiment::with_strategies(strategies, scenario, variant);
        self.check_responses_of(prepare, scenario, case);
    }

    fn check_responses_of(&mut self, prepare: Prepare<'_>, scenario: &Scenario, case: &Case<'_>) {
        if !self.is_met()
            || case.variant.expect.verdict != ExpectedVerdict::Linearizable
            || case.experiment.requirements.is_some()
        {
            return;
        }
        let seed = case.variant.seed;
        let interrupted = AtomicBool::new(false);
        let assessor = Assessor {
            variants: Some(Variants { scenario, own: case.variant, prepare }),
            ..Assessor::new(&case.experiment, Limits::default(), &interrupted)
        };
        let run = assessor.run(&case.experiment, seed);
        self.unanswered = run.unanswered;
        if !self.unanswered.is_told {
            let failure = Evidence::Unanswered(self.unanswered.clone()).into();
            self.warnings.push(Warning::new(failure, &run.result));
        }
    }

    /// Returns whether the only problem is that no operation succeeded, which left nothing to check.
    pub fn is_vacuous(&self) -> bool {
        !self.missed.is_empty() && self.missed.iter().all(|unmet| unmet.severity() == Severity::Empty)
    }

    /// Returns whether the only problem is that the checker reached its time or memory limit.
    pub fn is_undecided(&self) -> bool {
        !self.missed.is_empty() && self.missed.iter().all(Mismatch::is_undecided)
    }
}

/// A run failure that the scenario does not expect, such as clients that stop receiving responses.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Warning {
    /// The failure.
    pub finding: Finding,
    /// The seed.
    pub seed: u64,
    /// The run's fingerprint.
    pub fingerprint: Fingerprint,
}

impl Warning {
    fn new(finding: Finding, result: &RunResult) -> Self {
        Self { finding, seed: result.seed, fingerprint: result.run.fingerprint }
    }
}

/// An expectation that was not met, and the run that shows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mismatch {
    /// The field of the expectation (`verdict`, `kind`, `holds`, …), or one of the implicit checks:
    /// `certificate`, `invariants` or `observed` (at least one operation succeeded).
    pub field: &'static str,
    /// The expected result.
    pub expected: String,
    /// The actual result.
    pub found: String,
    /// The class in which the judge sees the mismatch.
    problem: Problem,
    /// The seed.
    pub seed: u64,
    /// The run's fingerprint.
    pub fingerprint: Fingerprint,
}

impl Mismatch {
    fn new(
        problem: Problem,
        field: &'static str,
        expected: impl Into<String>,
        found: impl Into<String>,
        result: &RunResult,
    ) -> Self {
        let (seed, fingerprint) = (result.seed, result.run.fingerprint);
        Self { field, expected: expected.into(), found: found.into(), problem, seed, fingerprint }
    }

    /// Returns the weight of the mismatch, which is the one that `run` gives to the same finding.
    pub fn severity(&self) -> Severity {
        judge(&Findings::of([self.problem]), Policy::EVERY_FINDING)
    }

    /// Returns whether the checker or the run reached its limits without a result.
    pub fn is_undecided(&self) -> bool {
        self.severity() == Severity::Undecided
    }
}
