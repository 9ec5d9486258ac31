//! Groups the failures of a campaign by cause.

use std::fmt;

use anachron_checker::explain::AnomalyKind;
use anachron_monitor::invariant_title;

use crate::{Assessment, Kind, LINEARIZABILITY};

/// The most specific symptom of a failing run, by which failures are grouped.
///
/// Runs with different causes may still be due to one bug.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// A replica panicked at this source location, which is empty if it is unknown.
    Panic(String),
    /// This invariant was the first to be violated.
    Invariant(&'static str),
    /// The history is not linearizable, although the mode guarantees linearizability.
    Anomaly(Option<AnomalyKind>),
    /// The history violates a guarantee that is weaker than linearizability.
    Guarantee,
    /// Operations do not complete after healing.
    Liveness,
    /// The replicas do not converge after healing.
    Divergence,
    /// Two runs of the seed differ.
    Nondeterminism,
    /// The checker reached its limits.
    Undecided,
}

impl Cause {
    /// Returns the cause of a run, unless it has passed.
    pub fn of(assessment: &Assessment) -> Option<Self> {
        let finding = assessment.cause()?;
        Some(match finding.kind {
            Kind::Nondeterminism => Self::Nondeterminism,
            Kind::Panic => Self::Panic(finding.detail.clone()),
            Kind::Consistency if finding.rule == LINEARIZABILITY => Self::Anomaly(finding.anomaly),
            Kind::Consistency | Kind::LostWrite => Self::Guarantee,
            Kind::Invariant | Kind::BrokenTest => Self::Invariant(finding.rule),
            Kind::Liveness | Kind::Availability => Self::Liveness,
            Kind::Divergence => Self::Divergence,
            Kind::Undecided => Self::Undecided,
            // Random faults may block every operation of one run. A campaign requires a success in some run.
            Kind::Empty => return None,
        })
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Panic(location) if location.is_empty() => f.write_str("panic"),
            Self::Panic(location) => {
                // The last three components are usually the crate, `src` and the file.
                let start = location.rmatch_indices(['/', '\\']).nth(2).map_or(0, |(index, _)| index + 1);
                write!(f, "panic at {}", &location[start..])
            }
            Self::Invariant(name) => write!(f, "{} violated", invariant_title(name)),
            Self::Anomaly(Some(kind)) => f.write_str(&kind.title().to_lowercase()),
            Self::Anomaly(None) => f.write_str("linearizability violation"),
            Self::Guarantee => f.write_str("consistency guarantee violated"),
            Self::Liveness => f.write_str("liveness failure"),
            Self::Divergence => f.write_str("replica divergence"),
            Self::Nondeterminism => f.write_str("nondeterminism"),
            Self::Undecided => f.write_str("undecided"),
        }
    }
}
