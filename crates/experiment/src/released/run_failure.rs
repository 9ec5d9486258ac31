//! The released form of a finding other than the verdict on linearizability.

use std::fmt;

use anachron_vocabulary::{Value, VirtualTime};

use crate::assess::{Evidence, Finding};
use crate::run_failure::Unanswered;
use crate::watch::InvariantViolation;

/// A failure of a run that is independent of its verdict.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum RunFailure {
    /// An invariant was violated.
    Broken(InvariantViolation),
    /// No node responded to any client after some time.
    Silent {
        /// The time of the last response.
        since: VirtualTime,
    },
    /// No operation completed after healing.
    Stuck,
    /// These clients had received responses earlier, but received none after healing.
    LockedOut(Vec<String>),
    /// The replicas were expected to converge after healing, but did not.
    Diverged,
    /// Some replica no longer stores these values after healing, although no write superseded them.
    Vanished(Vec<Value>),
    /// Some clients that should have received a response received none. This is checked only for the
    /// variant's default seed.
    Unanswered(Unanswered),
    /// These operations of a campaign's probe clients did not succeed after healing.
    Incomplete(Vec<String>),
    /// A run of a campaign reached its step limit.
    StepLimit,
    /// A failure of a node program, of a cluster, or of one of a scenario's `checks`.
    #[doc(hidden)]
    Other(Box<Finding>),
}

impl RunFailure {
    /// Converts a finding.
    #[doc(hidden)]
    pub fn of(finding: &Finding) -> Self {
        match finding.evidence.clone() {
            Some(Evidence::Violation(violation)) => Self::Broken(violation),
            Some(Evidence::Silent { since }) => Self::Silent { since },
            Some(Evidence::Stuck) => Self::Stuck,
            Some(Evidence::LockedOut(clients)) => Self::LockedOut(clients),
            Some(Evidence::Diverged) => Self::Diverged,
            Some(Evidence::LostValues(values)) => Self::Vanished(values),
            Some(Evidence::Unanswered(unanswered)) => Self::Unanswered(unanswered),
            Some(Evidence::Incomplete(operations)) => Self::Incomplete(operations),
            Some(Evidence::StepLimit) => Self::StepLimit,
            None => Self::Other(finding.clone().into()),
        }
    }

    /// Recovers the finding. Released functions need this, because they receive a run without its assessment.
    pub(super) fn to_finding(&self) -> Finding {
        let evidence = match self.clone() {
            Self::Broken(violation) => Evidence::Violation(violation),
            Self::Silent { since } => Evidence::Silent { since },
            Self::Stuck => Evidence::Stuck,
            Self::LockedOut(clients) => Evidence::LockedOut(clients),
            Self::Diverged => Evidence::Diverged,
            Self::Vanished(values) => Evidence::LostValues(values),
            Self::Unanswered(unanswered) => Evidence::Unanswered(unanswered),
            Self::Incomplete(operations) => Evidence::Incomplete(operations),
            Self::StepLimit => Evidence::StepLimit,
            Self::Other(finding) => return *finding,
        };
        evidence.into()
    }

    /// Returns whether a replica panicked, which ends a run early and fails it whatever its verdict.
    pub fn is_panic(&self) -> bool {
        matches!(self, Self::Broken(violation) if violation.invariant == crate::PANIC_INVARIANT)
    }

    /// Returns the machine-readable name.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Broken(_) => "broken-invariant",
            other => other.to_finding().rule,
        }
    }
}

impl fmt::Display for RunFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Broken(violation) => violation.fmt(f),
            other => f.write_str(&other.to_finding().text),
        }
    }
}
