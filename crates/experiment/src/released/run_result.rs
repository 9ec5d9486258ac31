//! A simulated run with the verdict on its history, and the released form of its other findings.

use anachron_checker::{HistoryVerdict, VerdictKind};
use anachron_history::ResponseStats;
use anachron_sim::{PANIC_INVARIANT, Run};
use anachron_trace::Event;

use crate::assess::Finding;
use crate::metrics::TraceMetrics;
use crate::run_failure::RunFailure;
use crate::watch::InvariantViolation;
use crate::workload::to_virtual_time;

/// The result of running one variant with one seed.
#[derive(Clone, Debug)]
pub struct RunResult {
    /// The seed.
    pub seed: u64,
    /// The run.
    pub run: Run,
    /// The verdict on the history, with certificates.
    pub judgement: HistoryVerdict,
    /// The number of operations that received a response, and the time after which none did.
    pub answering: ResponseStats,
    /// The run failures that the scenario does not expect, such as invariant violations. Linearizability
    /// violations are reported in the verdict instead.
    pub troubles: Vec<RunFailure>,
    /// The invariant violations that the scenario expects.
    pub expected_breaches: Vec<InvariantViolation>,
    /// The lines to show next to the verdict: the response summary, the expected violations and the failures.
    pub beside: Vec<String>,
    /// The data collected from the trace for [`Metrics`](crate::metrics::Metrics).
    pub seen: TraceMetrics,
    /// The events of the trace, up to [`MAX_EVENTS`](anachron_trace::MAX_EVENTS). Empty unless a custom metric is defined over events.
    pub events: Vec<Event>,
}

impl RunResult {
    /// Returns the verdict on the history, with certificates.
    pub fn verdict(&self) -> &HistoryVerdict {
        &self.judgement
    }

    /// Returns the failures that the scenario does not expect, excluding linearizability violations.
    pub fn failures(&self) -> &[RunFailure] {
        &self.troubles
    }

    /// Returns the findings behind [`failures`](Self::failures), for code that receives a run without its assessment.
    #[doc(hidden)]
    pub fn findings(&self) -> impl Iterator<Item = Finding> {
        self.troubles.iter().map(RunFailure::to_finding)
    }

    /// Replaces the failures, and the lines that describe them.
    pub(crate) fn set_failures(&mut self, findings: &[Finding]) {
        self.troubles = findings.iter().map(RunFailure::of).collect();
        self.beside = summary_lines(&self.answering, &self.expected_breaches, &self.troubles);
    }

    /// Adds a failure that is reported apart from the lines next to the verdict.
    #[doc(hidden)]
    pub fn add_failure(&mut self, finding: &Finding) {
        self.troubles.push(RunFailure::of(finding));
    }

    /// Returns the invariant violations, one per invariant, whether expected or not. See [`crate::watch`].
    pub fn invariant_violations(&self) -> impl Iterator<Item = &InvariantViolation> {
        let unexpected = self.failures().iter().filter_map(|failure| match failure {
            RunFailure::Broken(violation) => Some(violation),
            _ => None,
        });
        self.expected_breaches.iter().chain(unexpected)
    }

    /// Returns the panic that ended the run, if a replica panicked. Its text has the node, location and message.
    pub fn panic(&self) -> Option<&InvariantViolation> {
        self.invariant_violations().find(|violation| violation.invariant == PANIC_INVARIANT)
    }

    /// Returns the kind of verdict: linearizable, not linearizable or undecided.
    pub fn verdict_kind(&self) -> VerdictKind {
        self.verdict().kind()
    }
}

/// Returns the lines to show next to a verdict: a response summary
/// (`40 operations, 37 completed, none after 989 ms`), the expected invariant violations, and the failures.
fn summary_lines(
    stats: &ResponseStats,
    expected: &[InvariantViolation],
    failures: &[RunFailure],
) -> Vec<String> {
    let ResponseStats { called, answered, none_since } = *stats;
    let operations = if called == 1 { "1 operation".to_owned() } else { format!("{called} operations") };
    let mut summary = match answered {
        0 => format!("{operations}, none completed"),
        count if count == called => format!("{operations}, all completed"),
        count => format!("{operations}, {count} completed"),
    };
    if let Some(since) = none_since.filter(|_| answered > 0) {
        summary = format!("{summary}, none after {}", to_virtual_time(since));
    }
    let expected = expected.iter().map(ToString::to_string);
    std::iter::once(summary).chain(expected).chain(failures.iter().map(ToString::to_string)).collect()
}
