//! What the checks of a simulated run observe, apart from the verdict on its history.

use std::fmt;

use anachron_history::describe_unanswered;
use anachron_monitor::InvariantViolation;
use anachron_trace::PANIC_INVARIANT;
use anachron_vocabulary::{Value, VirtualTime};

use super::{Finding, Kind, UNANSWERED};

/// The observation behind a [`Finding`], for code that must tell such findings apart or show their details.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Evidence {
    /// An invariant was violated, or a replica panicked.
    Violation(InvariantViolation),
    /// No node responded to any client after some time.
    Silent {
        /// The time of the last response.
        since: VirtualTime,
    },
    /// No operation completed after healing.
    Stuck,
    /// These clients had received responses earlier, but received none after healing.
    LockedOut(Vec<String>),
    /// The replicas did not converge after healing.
    Diverged,
    /// Some replica no longer stores these values after healing, although no write superseded them.
    LostValues(Vec<Value>),
    /// Some clients that should have received a response received none.
    Unanswered(Unanswered),
    /// These operations of a campaign's probe clients did not succeed after healing.
    Incomplete(Vec<String>),
    /// The run reached its step limit.
    StepLimit,
}

impl From<Evidence> for Finding {
    fn from(evidence: Evidence) -> Self {
        let (kind, rule) = match &evidence {
            Evidence::Violation(violation) => return violation.into(),
            Evidence::Silent { .. } => (Kind::Liveness, "silent"),
            Evidence::Stuck => (Kind::Liveness, "stuck"),
            Evidence::LockedOut(_) => (Kind::Liveness, "locked-out"),
            Evidence::Diverged => (Kind::Divergence, "diverged"),
            Evidence::LostValues(_) => (Kind::LostWrite, "vanished"),
            Evidence::Unanswered(_) => (Kind::Liveness, UNANSWERED),
            Evidence::Incomplete(_) => (Kind::Liveness, "incomplete"),
            Evidence::StepLimit => (Kind::Liveness, "step-limit"),
        };
        let finding = Self::new(kind, rule, evidence.to_string());
        Self { evidence: Some(evidence), ..finding }
    }
}

impl From<&InvariantViolation> for Finding {
    fn from(violation: &InvariantViolation) -> Self {
        let InvariantViolation { invariant, at, ref text, ref location, .. } = *violation;
        let finding = if invariant == PANIC_INVARIANT {
            let detail = location.clone().unwrap_or_default();
            Self { detail, ..Self::new(Kind::Panic, invariant, text) }
        } else {
            Self::new(Kind::Invariant, invariant, violation.to_string())
        };
        Self { at, evidence: Some(Evidence::Violation(violation.clone())), ..finding }
    }
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Violation(violation) => violation.fmt(f),
            Self::Silent { since } => {
                write!(f, "no operation gets a result after the one that ends at {since}")
            }
            Self::Stuck => f.write_str("a new request does not complete after healing"),
            Self::LockedOut(clients) => {
                let verb = if clients.len() == 1 { "completes" } else { "complete" };
                write!(
                    f,
                    "{} {verb} no operation after healing, despite earlier successes",
                    clients.join(", ")
                )
            }
            Self::Diverged => f.write_str("replicas do not converge after healing"),
            Self::LostValues(values) => {
                let values: Vec<String> = values.iter().map(ToString::to_string).collect();
                let (verb, pronoun) = if values.len() == 1 { ("is", "it") } else { ("are", "them") };
                let values = values.join(", ");
                write!(f, "{values} {verb} lost after healing, although no later write superseded {pronoun}")
            }
            Self::Unanswered(unanswered) => unanswered.fmt(f),
            Self::Incomplete(operations) => {
                write!(f, "operations do not complete after the time for recovery: {}", operations.join(", "))
            }
            Self::StepLimit => f.write_str("the run reached its step limit"),
        }
    }
}

/// The clients that should have received a response in a run but did not, which makes their part of the
/// history trivially correct.
///
/// If the variant has `expect.available` intervals, these are the clients of each interval in which no
/// operation completed. Otherwise, they are the clients that receive a response in some variant with the
/// anomaly, but not in this run. The variants have the same operations and faults, so a missing response is
/// caused by the fix. A failed operation does not count as a response, but the denial of a lock that is
/// already held does.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unanswered {
    /// The names of the clients.
    pub clients: Vec<String>,
    /// Whether the variant's expectations declare that these clients receive no response. Also `true` if there
    /// are no such clients.
    pub is_told: bool,
}

impl Unanswered {
    /// Returns whether there are no unanswered clients.
    pub fn is_empty(&self) -> bool {
        self.clients.is_empty()
    }
}

/// No unanswered clients.
impl Default for Unanswered {
    fn default() -> Self {
        Self { clients: Vec::new(), is_told: true }
    }
}

impl fmt::Display for Unanswered {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&describe_unanswered(&self.clients))
    }
}
