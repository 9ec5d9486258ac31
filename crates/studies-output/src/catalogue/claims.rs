//! The results of testing the fixes and causes that a scenario claims.

use anachron_scenario::ScenarioError;

use super::ScenarioFile;
use crate::Status;

/// The kind of a claim.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClaimKind {
    /// A variant fixes the anomaly.
    Fix,
    /// A fault causes the anomaly.
    Cause,
}

impl ClaimKind {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Fix => "fix",
            Self::Cause => "cause",
        }
    }
}

/// The result of testing one claim.
pub struct ClaimResult<'s> {
    /// The scenario that makes the claim.
    pub source: ScenarioFile<'s>,
    /// The name under which the scenario is reported.
    pub label: &'s str,
    /// The place of the variant that the claim names, or of the first variant, unless the claim holds.
    pub place: Option<ScenarioError>,
    /// The kind of the claim.
    pub kind: ClaimKind,
    /// The name of the variant, or the label of the fault.
    pub name: String,
    /// The result.
    pub finding: Finding,
}

/// Whether a claim holds, and the evidence.
pub struct Finding {
    /// A pass, a violation or undecided.
    pub status: Status,
    /// What was tested, or what refutes the claim.
    pub evidence: String,
    /// The command that reproduces a refutation.
    pub command: Option<String>,
    /// Whether the claim is undecided because there was nothing to test it against.
    pub is_untested: bool,
}

impl Finding {
    /// Creates a finding without a command.
    pub fn new(status: Status, evidence: impl Into<String>) -> Self {
        Self { status, evidence: evidence.into(), command: None, is_untested: false }
    }

    /// Creates the finding for a claim that could not be tested.
    pub fn untested(reason: &str) -> Self {
        Self { is_untested: true, ..Self::new(Status::Undecided, format!("untested, because {reason}")) }
    }
}
