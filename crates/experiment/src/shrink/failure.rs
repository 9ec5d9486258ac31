//! Names and describes the failure that a shrunk scenario preserves.

use std::fmt;

use anachron_checker::explain::AnomalyKind;
use anachron_monitor::invariant_title;
use anachron_sim::PANIC_INVARIANT;

use super::describe::capitalize;
use crate::assess::{Assessment, Finding, Kind};
use crate::watch::{INVARIANTS, violation_label};
use crate::{Experiment, RunResult};

/// How a run fails.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Failure {
    /// The anomaly that clients observed, if any.
    pub anomaly: Option<AnomalyKind>,
    /// The first invariant that was violated, if any.
    pub breaks: Option<&'static str>,
    /// The name of another run failure, such as `stuck` or `diverged`, if there is no anomaly or invariant
    /// violation.
    pub trouble: Option<&'static str>,
}

impl Failure {
    /// Describes the failure of the scenario that was generated for it, whose title may name the anomaly more precisely than its
    /// kind does.
    pub fn describe_for(self, generated: &anachron_scenario::Scenario) -> String {
        match (self.anomaly, generated.title.split_once(':')) {
            (Some(kind), Some((title, _))) if crate::find_anomaly(title) == Some(kind) => {
                self.to_string().replace(&kind.title().to_lowercase(), &title.to_lowercase())
            }
            _ => self.to_string(),
        }
    }

    const PANIC: Self = Self { anomaly: None, breaks: Some(PANIC_INVARIANT), trouble: None };

    /// Returns how a run fails, or `None` if no failure was found. An undecided verdict is not a failure.
    pub fn of(experiment: &Experiment, result: &RunResult) -> Option<Self> {
        let anomaly = experiment.explain(result).map(|explanation| explanation.kind);
        let expected = result.expected_violations.iter().map(Finding::from);
        let failures = expected.chain(result.failures().iter().cloned());
        let assessment: Assessment = failures.chain(result.verdict_finding(anomaly)).collect();
        assessment.has_failed().then(|| Self::from_symptoms(&assessment))
    }

    pub(super) fn from_symptoms(assessment: &Assessment) -> Self {
        let mut failure = Self { anomaly: None, breaks: None, trouble: None };
        for finding in assessment.symptoms() {
            match finding.kind {
                Kind::Consistency if finding.anomaly.is_some() => failure.anomaly = finding.anomaly,
                kind if kind.is_safety() => failure.breaks = failure.breaks.or(Some(finding.rule)),
                _ => failure.trouble = Some(finding.rule),
            }
        }
        failure
    }

    /// Returns a title, such as `Stale read`.
    pub(super) fn title(self) -> String {
        if self == Self::PANIC {
            return "Panic".to_owned();
        }
        let other = || capitalize(describe_run_failure(self.trouble.unwrap_or_default()));
        let invariant = || self.breaks.map(|name| capitalize(&violation_label(name)));
        self.anomaly.map(|kind| kind.title().to_owned()).or_else(invariant).unwrap_or_else(other)
    }

    /// Describes the failure in a sentence or two.
    pub(super) fn description(self) -> String {
        if self == Self::PANIC {
            return "A replica panics.".to_owned();
        }
        let anomaly = self.anomaly.map(|kind| format!("{}: {}.", kind.title(), kind.summary()));
        let invariant = self.breaks.map(|name| {
            let info = INVARIANTS.iter().copied().flatten().find(|info| info.name == name);
            let statement = info.map_or(String::new(), |info| format!(" {}", info.says));
            format!("Invariant violated: {}.{statement}", invariant_title(name))
        });
        let other = self.trouble.map(|other| match other {
            "diverged" => "The replicas do not converge after healing.".to_owned(),
            "vanished" => "A write is lost even though no later write superseded it.".to_owned(),
            "stable-leader" => "A healthy leader is deposed.".to_owned(),
            "catch-up" => "A follower never catches up.".to_owned(),
            "membership" => "A membership change never completes.".to_owned(),
            "handoff" => "A hint is never handed off.".to_owned(),
            "purge" => "A tombstone is never purged.".to_owned(),
            "drill" => "A feature fails its drill.".to_owned(),
            _ => "Clients stop receiving responses.".to_owned(),
        });
        anomaly.into_iter().chain(invariant).chain(other).collect::<Vec<_>>().join(" ")
    }

    /// Returns whether the failure is an anomaly or an invariant violation, which can be detected without
    /// healing.
    pub(crate) fn is_safety_violation(self) -> bool {
        self.trouble.is_none()
    }
}

/// Returns a noun phrase for the finding with this rule.
fn describe_run_failure(name: &str) -> &str {
    match name {
        "diverged" => "replica divergence",
        "vanished" => "lost write",
        "silent" | "stuck" | "locked-out" | "unanswered" | "incomplete" | "Liveness" | "completion"
        | "stable-leader" | "catch-up" | "membership" | "handoff" | "purge" | "drill" => "liveness failure",
        other => other,
    }
}

/// Formats as `stale read, Leader Completeness violated`.
impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::PANIC {
            return f.write_str("panic");
        }
        let anomaly = self.anomaly.map(|kind| kind.title().to_lowercase());
        let invariant = self.breaks.map(violation_label);
        let other = self.trouble.map(|name| describe_run_failure(name).to_owned());
        let parts: Vec<String> = anomaly.into_iter().chain(invariant).chain(other).collect();
        f.write_str(&parts.join(", "))
    }
}
