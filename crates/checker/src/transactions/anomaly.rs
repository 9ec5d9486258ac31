//! Converts an [`IsolationCounterexample`] into claims about the history. Explanations present the claims,
//! and each claim can be checked against the history.

use anachron_history::History;
use anachron_vocabulary::{OperationId, Value};

use super::counterexample::{DependencyEdge, Evidence, InvalidRead, IsolationCounterexample, Relation};
use super::dependency::{Dependency, DependencyKind, writes};
use super::misread::{Misread, MisreadKind};
use super::reads::ReadAnomaly;
use crate::explain::AnomalyKind;

/// The evidence for an anomaly, as claims that can be checked against the history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Claims {
    /// An invalid read.
    Misread(Misread),
    /// A dependency cycle: each transaction precedes the next, and the last precedes the first. Each
    /// dependency may rely on the ones listed before it.
    Ring(Vec<OperationId>, Vec<Dependency>),
    /// Transactions that have no valid execution, for a reason that [`Claims::Ring`] cannot express.
    NoOrder(Vec<OperationId>),
}

/// An anomaly that violates an isolation level.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Anomaly {
    /// The class of the anomaly.
    pub kind: AnomalyKind,
    /// The evidence.
    pub claims: Claims,
}

impl IsolationCounterexample {
    pub(super) fn anomaly(&self, history: &History) -> Anomaly {
        let claims = match &self.evidence {
            _ if self.is_ambiguous => None,
            Evidence::Read(read) => Some(Claims::Misread(read.misread())),
            Evidence::Cycle(refutation) => {
                let edges = || refutation.cycle.iter();
                let dependencies: Option<Vec<_>> = edges()
                    .map(|edge| edge.dependency(history).filter(|claim| claim.holds(history, &[])))
                    .collect();
                dependencies
                    .map(|dependencies| Claims::Ring(edges().map(|edge| edge.from).collect(), dependencies))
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
        let kind = match self.anomaly {
            ReadAnomaly::Garbage | ReadAnomaly::Absent => MisreadKind::Unwritten,
            ReadAnomaly::Aborted => MisreadKind::Aborted,
            ReadAnomaly::Intermediate => MisreadKind::Intermediate,
            ReadAnomaly::Future => MisreadKind::Future,
            ReadAnomaly::Duplicate => MisreadKind::Repeated,
            ReadAnomaly::Reordered | ReadAnomaly::Interleaved => MisreadKind::Disordered,
            ReadAnomaly::Incompatible => MisreadKind::Incompatible,
            ReadAnomaly::MissedOwnWrite | ReadAnomaly::NonRepeatable => MisreadKind::Internal,
        };
        let (register, value) = (self.key.clone(), self.value.clone());
        Misread { wrong: kind, reader: self.reader, other: self.other, register, value }
    }
}

impl DependencyEdge {
    /// Returns the last value that `writer` wrote to this edge's key, or null if it wrote none.
    pub(crate) fn written_by(&self, history: &History, writer: OperationId) -> Value {
        writes(history.record(writer), &self.key).last().cloned().unwrap_or_default()
    }

    /// Converts the edge to a [`Dependency`]. Returns `None` if the history does not support the claim, as
    /// when a write-write edge follows only from a lemma. For an anti-dependency on a register, the order of
    /// the two writes is assumed, not checked.
    pub(crate) fn dependency(&self, history: &History) -> Option<Dependency> {
        let register = self.key.clone();
        let (first, second) = (self.written_by(history, self.from), self.written_by(history, self.to));
        let kind = match self.relation {
            Relation::WriteRead => DependencyKind::Read { register, value: first },
            Relation::WriteWrite { reader: Some(reader) } => {
                DependencyKind::Appended { register, first, second, reader }
            }
            // If a writer read the key without observing the other's write, that read justifies the edge.
            Relation::WriteWrite { reader: None } | Relation::ReadWrite { .. } => {
                DependencyKind::Missed { register, value: second }
            }
            Relation::Session => DependencyKind::Session,
            Relation::RealTime => DependencyKind::Time,
        };
        Some(Dependency { earlier: self.from, later: self.to, shown: kind })
            .filter(|dependency| dependency.holds_given_write_order(history, &[]))
    }
}
