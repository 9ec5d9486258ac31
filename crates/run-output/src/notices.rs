//! Converts what the checks of a run have found to notices, for the commands and for the browser alike.
//!
//! ```text
//! Finding { kind: Invariant, rule: "election-safety", … }  ─▶  failure `invariant`: Election Safety violated: …
//! CoverageWarning { name: "partition", … }                 ─▶  warning `not-exercised`: the partition had no effect
//! ```

use anachron_findings::coverage::{Coverage, CoverageWarning};
use anachron_findings::{Assessment, Finding, Findings, Kind, Policy, Severity, judge};
use anachron_report::notice::{Failure, Level, Notice, Shown};

/// Returns the failure of a result with this severity, or `None` for a pass.
pub fn failure(severity: Severity) -> Option<Failure> {
    match severity {
        Severity::Pass => None,
        Severity::Empty => Some(Failure::Empty),
        Severity::Undecided => Some(Failure::Undecided),
        Severity::Failure => Some(Failure::Run),
        Severity::Violation => Some(Failure::Violation),
    }
}

/// Returns a notice for each finding of a run, and a note for the label of each excused one. The run's text shows them all.
///
/// `result` is what the command's policy makes of the findings. None weighs more than that, so those of a pass are notes.
/// The findings of the rule `skipped` are left out.
pub fn of_findings(assessment: &Assessment, result: Severity, skipped: Option<&str>) -> Vec<Notice> {
    let findings = assessment.findings().iter().filter(|finding| Some(finding.rule) != skipped);
    let findings = findings.map(|finding| of_finding(finding, result));
    let excused =
        assessment.excused().into_iter().map(|label| Notice::note("excused", format!("excused: {label}")));
    findings.chain(excused).map(|notice| notice.shown(Shown::InResult)).collect()
}

/// Returns the notice of one finding, which weighs no more than `limit`.
fn of_finding(finding: &Finding, limit: Severity) -> Notice {
    let code = match finding.kind {
        Kind::Nondeterminism => "nondeterminism",
        Kind::Panic => "panic",
        Kind::Consistency => "consistency",
        Kind::Invariant => "invariant",
        Kind::LostWrite => "lost-write",
        Kind::BrokenTest => "broken-test",
        Kind::Liveness => "liveness",
        Kind::Availability => "availability",
        Kind::Divergence => "divergence",
        Kind::Undecided => "undecided",
        Kind::Empty => "empty",
    };
    let level = failure(finding.kind.severity().min(limit)).map_or(Level::Note, Level::Failure);

    // A node's last output may follow the first line.
    let (text, details) = finding.text.split_once('\n').unwrap_or((&finding.text, ""));
    Notice::new(level, code, text).with_details(details)
}

/// Returns the notice for one of the warnings of `coverage`. It is a failure if the run cannot pass under `policy`.
pub fn of_warning(coverage: &Coverage, warning: &CoverageWarning, policy: Policy) -> Notice {
    let level = failure(judge(&Findings::of(warning.problem), policy)).map_or(Level::Warning, Level::Failure);
    of_coverage(coverage, warning, level)
}

/// Returns the notice for one of the warnings or notes of `coverage`.
pub fn of_coverage(coverage: &Coverage, warning: &CoverageWarning, level: Level) -> Notice {
    Notice::new(level, coverage.code_of(warning), &*warning.text).with_hint(&*warning.hint)
}
