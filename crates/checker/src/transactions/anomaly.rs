//! Restates a [`Counterexample`] as claims about the history, which reports draw and explanations check.

use anachron_history::History;
use anachron_vocabulary::{OperationId, Value};

use super::counterexample::{Counterexample, Evidence, InvalidRead, Link, Relation};
use super::dependency::{Dependency, Shown, writes};
use super::misread::{Misread, Wrong};
use super::reads::ReadAnomaly;
use crate::explain::AnomalyKind;

/// The evidence for an anomaly, as claims that can be checked against the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Claims {
    /// An invalid read.
    Misread(Misread),
    /// Each of these transactions comes before the next, and the last before the first. Each dependency may rest on those
    /// before it.
    Ring(Vec<OperationId>, Vec<Dependency>),
    /// These transactions have no valid execution, and the reason does not fit a [`Claims::Ring`].
    NoOrder(Vec<OperationId>),
}

/// An anomaly that violates a level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anomaly {
    /// Its class.
    pub kind: AnomalyKind,
    /// The evidence.
    pub claims: Claims,
}

impl AnomalyKind {
    /// Returns the name of the anomaly in the literature (Adya 1999; Kingsbury and Alvaro 2020), if it has one.
    pub fn literature(self) -> Option<&'static str> {
        Some(match self {
            Self::DirtyWrite => "G0",
            Self::AbortedRead => "G1a",
            Self::IntermediateRead => "G1b",
            Self::CircularReads => "G1c",
            Self::FracturedRead | Self::ReadSkew => "G-single",
            Self::LostUpdate => "P4, G-single",
            Self::LongFork => "G-nonadjacent",
            Self::WriteSkew => "G2-item",
            Self::OwnWriteMissed => "internal",
            Self::NonRepeatableRead => "P2",
            _ => return None,
        })
    }
}

impl Counterexample {
    pub(super) fn anomaly(&self, history: &History) -> Anomaly {
        let claims = match &self.evidence {
            Evidence::Read(read) => Some(Claims::Misread(read.misread())),
            Evidence::Cycle(refutation) => {
                let links = || refutation.cycle.iter();
                let dependencies: Option<Vec<_>> = links().map(|link| link.dependency(history)).collect();
                dependencies.map(|all| Claims::Ring(links().map(|link| link.from).collect(), all))
            }
            Evidence::Search => None,
        };
        Anomaly {
            kind: self.kind(),
            claims: claims.unwrap_or_else(|| Claims::NoOrder(self.transactions.clone())),
        }
    }
}

impl InvalidRead {
    pub(crate) fn misread(&self) -> Misread {
        let wrong = match self.anomaly {
            ReadAnomaly::Garbage | ReadAnomaly::Absent => Wrong::Unwritten,
            ReadAnomaly::Aborted => Wrong::Aborted,
            ReadAnomaly::Intermediate => Wrong::Intermediate,
            ReadAnomaly::Future => Wrong::Future,
            ReadAnomaly::Duplicate => Wrong::Repeated,
            ReadAnomaly::Reordered | ReadAnomaly::Interleaved => Wrong::Disordered,
            ReadAnomaly::Incompatible => Wrong::Incompatible,
            ReadAnomaly::MissedOwnWrite | ReadAnomaly::NonRepeatable => Wrong::Internal,
        };
        let (register, value) = (self.key.clone(), self.value.clone());
        Misread { wrong, reader: self.reader, other: self.other, register, value }
    }
}

impl Link {
    /// Returns the last value that a transaction wrote to this link's key.
    pub(crate) fn written_by(&self, history: &History, writer: OperationId) -> Value {
        writes(history.record(writer), &self.key).last().cloned().unwrap_or_default()
    }

    /// Returns the link as a checked claim, or `None` if it holds only by a lemma that has no such form.
    pub(crate) fn dependency(&self, history: &History) -> Option<Dependency> {
        let register = self.key.clone();
        let (first, second) = (self.written_by(history, self.from), self.written_by(history, self.to));
        let shown = match self.relation {
            Relation::WriteRead => Shown::Read { register, value: first },
            Relation::WriteWrite { reader: Some(reader) } => {
                Shown::Appended { register, first, second, reader }
            }
            // A writer that read the key without the other's write is drawn by that read.
            Relation::WriteWrite { reader: None } | Relation::ReadWrite { .. } => {
                Shown::Missed { register, value: second }
            }
            Relation::Session => Shown::Session,
            Relation::RealTime => Shown::Time,
        };
        Some(Dependency { earlier: self.from, later: self.to, shown }).filter(|one| one.holds(history, &[]))
    }
}
