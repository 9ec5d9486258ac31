//! The result of a simulated run: its history, the verdict on that, and the findings of every check.

use anachron_checker::explain::AnomalyKind;
use anachron_checker::{HistoryVerdict, VerdictKind};
use anachron_findings::{Assessment, Evidence, Finding, Findings, Problem};
use anachron_history::ResponseStats;
use anachron_monitor::metrics::TraceMetrics;
use anachron_sim::{PANIC_INVARIANT, Run};
use anachron_trace::Event;

use crate::watch::InvariantViolation;

/// The result of running one variant with one seed.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// The seed.
    pub seed: u64,
    /// The run.
    pub run: Run,
    /// The verdict on the history, with certificates.
    pub verdict: HistoryVerdict,
    /// The findings of every check, including the verdict.
    pub assessment: Assessment,
    /// The findings that are listed next to the verdict, in the order in which the checks report them.
    pub(crate) failures: Vec<Finding>,
    /// The invariant violations that the scenario expects.
    pub expected_violations: Vec<InvariantViolation>,
    /// The number of operations that received a response, and the time after which none did.
    pub responses: ResponseStats,
    /// The lines to show next to the verdict: the expected violations and the failures.
    pub failure_lines: Vec<String>,
    /// The data collected from the trace for [`Metrics`](crate::metrics::Metrics).
    pub trace_metrics: TraceMetrics,
    /// The events of the trace, up to [`MAX_EVENTS`](anachron_trace::MAX_EVENTS). Empty unless a custom metric is defined over events.
    pub events: Vec<Event>,
}

impl RunResult {
    /// Returns the failures that the scenario does not expect and no retry has excused, apart from the verdict.
    pub fn failures(&self) -> &[Finding] {
        &self.failures
    }

    /// Keeps only some of the failures, and describes those in the failure lines.
    pub(crate) fn retain_failures(&mut self, keep: impl FnMut(&Finding) -> bool) {
        self.failures.retain(keep);
        self.summarize();
    }

    /// Writes the failure lines.
    pub(crate) fn summarize(&mut self) {
        let expected = self.expected_violations.iter().map(ToString::to_string);
        self.failure_lines = expected.chain(self.failures.iter().map(ToString::to_string)).collect();
    }

    /// Adds a failure that is reported apart from the failure lines.
    pub fn add_failure(&mut self, finding: Finding) {
        self.failures.push(finding);
    }

    /// Returns the invariant violations, one per invariant, whether expected or not. See [`crate::watch`].
    pub fn invariant_violations(&self) -> impl Iterator<Item = &InvariantViolation> {
        let unexpected = self.failures.iter().filter_map(|failure| match &failure.evidence {
            Some(Evidence::Violation(violation)) => Some(violation),
            _ => None,
        });
        self.expected_violations.iter().chain(unexpected)
    }

    /// Returns the panic that ended the run, if a replica panicked. Its text has the node, location and message.
    pub fn panic(&self) -> Option<&InvariantViolation> {
        self.invariant_violations().find(|violation| violation.invariant == PANIC_INVARIANT)
    }

    /// Returns the kind of verdict: linearizable, not linearizable or undecided.
    pub fn verdict_kind(&self) -> VerdictKind {
        self.verdict.kind()
    }

    /// Returns what the judge needs to know of this run, whose history has this `anomaly`.
    pub fn findings(&self, anomaly: Option<AnomalyKind>) -> Findings {
        let mut findings = Findings::of(self.assessment.findings().iter().map(Finding::problem));
        // A run that has violated an invariant shows something even if no operation succeeded.
        if self.invariant_violations().next().is_some() {
            findings.problems.retain(|&problem| problem != Problem::Empty);
        }
        Findings { verdict: Some(self.verdict_kind()), anomaly, ..findings }
    }
}
