//! The evidence that a history violates an isolation level, and the standard name of the anomaly.

use anachron_vocabulary::{OperationId, Value};

use super::level::{Axioms, IsolationLevel};
use super::reads::ReadAnomaly;
use crate::explain::AnomalyKind;

/// A small set of transactions that violates an isolation level, regardless of the rest of the history.
///
/// [`explain_counterexample`](crate::explain::explain_counterexample) turns it into text.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct IsolationCounterexample {
    pub(crate) level: IsolationLevel,
    pub(crate) transactions: Vec<OperationId>,
    pub(crate) evidence: Evidence,
    /// Whether the evidence covers only the most plausible attribution of repeated values to their writers.
    /// The search has refuted all other attributions.
    pub(crate) is_ambiguous: bool,
    /// If the evidence is ambiguous, a read that violates the level under every attribution.
    pub(crate) early_read: Option<EarlyRead>,
}

/// A read that returned before any write of its value, or of one of its elements, began.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct EarlyRead {
    pub(crate) reader: OperationId,
    pub(crate) key: String,
    pub(crate) value: Value,
    pub(crate) is_element: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Evidence {
    Read(InvalidRead),
    Cycle(Refutation),
    /// The search found no valid execution, but no short proof was derived within the limits.
    Search,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct InvalidRead {
    pub(crate) anomaly: ReadAnomaly,
    pub(crate) reader: OperationId,
    pub(crate) step: usize,
    pub(crate) key: String,
    /// The offending value or list element.
    pub(crate) value: Value,
    /// The writer of that value, or the other reader of an incompatible list.
    pub(crate) other: Option<OperationId>,
    /// For an interleaved element, the transaction whose appends it separates.
    pub(crate) interrupted: Option<OperationId>,
}

/// A forbidden cycle in the dependency graph, with the reasons for the version orders that it relies on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Refutation {
    pub(crate) lemmas: Vec<Lemma>,
    pub(crate) cycle: Vec<DependencyEdge>,
}

/// A proof that `first` commits before `second`: both write `key`, and the opposite order leads to a cycle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Lemma {
    pub(crate) first: OperationId,
    pub(crate) second: OperationId,
    pub(crate) key: String,
    pub(crate) opposite: Refutation,
}

/// An edge of Adya's direct serialization graph.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct DependencyEdge {
    pub(crate) from: OperationId,
    pub(crate) to: OperationId,
    pub(crate) relation: Relation,
    /// The key that causes the dependency. Empty for session and real-time order.
    pub(crate) key: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Relation {
    /// `to` read what `from` wrote.
    WriteRead,
    /// `from` wrote the key before `to`. The order is shown by a read of the list, or else by a lemma.
    WriteWrite {
        reader: Option<OperationId>,
    },
    /// `from` read a version that precedes the one that `to` wrote.
    ReadWrite {
        step: usize,
        /// The writer of the register value that was read, which a lemma places before `to`.
        source: Option<OperationId>,
        /// Whether `from` also writes the key.
        is_update: bool,
    },
    Session,
    RealTime,
}

impl Relation {
    pub(crate) fn is_antidependency(self) -> bool {
        matches!(self, Self::ReadWrite { .. })
    }
}

impl IsolationCounterexample {
    /// Returns the violated level. Every level that implies it is violated too.
    pub fn level(&self) -> IsolationLevel {
        self.level
    }

    /// Returns the transactions involved, in the order of their calls.
    pub fn transactions(&self) -> &[OperationId] {
        &self.transactions
    }

    /// Returns the class of the anomaly, which has a stable name and a page in `anachron explain`.
    pub fn kind(&self) -> AnomalyKind {
        self.classify().0
    }

    /// Returns the usual name of the anomaly, followed by its label in the literature if it has one:
    /// `write skew (G2-item)`.
    pub fn name(&self) -> String {
        self.classify().1
    }

    fn classify(&self) -> (AnomalyKind, String) {
        let (kind, name) = match &self.evidence {
            _ if self.early_read.is_some() => (AnomalyKind::FromTheFuture, "future read (G1c-realtime)"),
            // Another choice of writers may give another anomaly.
            _ if self.is_ambiguous => (AnomalyKind::NoOrder, "no valid choice of writers"),
            Evidence::Cycle(refutation) => return self.classify_cycle(&refutation.cycle),
            Evidence::Search => (AnomalyKind::NoOrder, "dependency cycle"),
            Evidence::Read(read) => match read.anomaly {
                ReadAnomaly::Garbage | ReadAnomaly::Absent => (AnomalyKind::Phantom, "garbage read"),
                ReadAnomaly::Aborted => (AnomalyKind::AbortedRead, "aborted read (G1a)"),
                ReadAnomaly::Intermediate => (AnomalyKind::IntermediateRead, "intermediate read (G1b)"),
                ReadAnomaly::Future => (AnomalyKind::FromTheFuture, "future read"),
                ReadAnomaly::Duplicate => (AnomalyKind::DuplicateAppend, "duplicate append"),
                ReadAnomaly::Reordered => (AnomalyKind::OutOfOrder, "reordered appends"),
                ReadAnomaly::Interleaved => (AnomalyKind::DirtyWrite, "dirty write (G0)"),
                ReadAnomaly::Incompatible => (AnomalyKind::AppendFork, "incompatible order"),
                ReadAnomaly::MissedOwnWrite => (AnomalyKind::OwnWriteMissed, "internal inconsistency"),
                ReadAnomaly::NonRepeatable => (AnomalyKind::NonRepeatableRead, "non-repeatable read (P2)"),
            },
        };
        (kind, name.to_owned())
    }

    fn classify_cycle(&self, cycle: &[DependencyEdge]) -> (AnomalyKind, String) {
        let has = |relation| cycle.iter().any(|edge| edge.relation == relation);
        let suffix = match (has(Relation::RealTime), has(Relation::Session)) {
            (true, _) => "-realtime",
            (false, true) => "-process",
            (false, false) => "",
        };
        let is_anti = |position: usize| cycle[position % cycle.len()].relation.is_antidependency();
        let antidependencies = (0..cycle.len()).filter(|&position| is_anti(position)).count();
        let is_adjacent = (0..cycle.len()).any(|position| is_anti(position) && is_anti(position + 1));
        let is_update =
            cycle.iter().any(|edge| matches!(edge.relation, Relation::ReadWrite { is_update: true, .. }));
        let axioms = self.level.sufficient.axioms;
        let (kind, name, class) = match (antidependencies, suffix) {
            (0, "") if has(Relation::WriteRead) => {
                (AnomalyKind::CircularReads, "circular information flow", "G1c")
            }
            (0, "") => (AnomalyKind::DirtyWrite, "dirty write", "G0"),
            (0, _) if has(Relation::WriteRead) => (AnomalyKind::FromTheFuture, "future read", "G1c"),
            (0, _) => (AnomalyKind::OutOfOrder, "reordered writes", "G0"),
            (1, "") if axioms <= Axioms::ReadAtomic => {
                (AnomalyKind::FracturedRead, "fractured read", "read skew, G-single")
            }
            (1, "") if axioms == Axioms::Causal => {
                (AnomalyKind::ReadSkew, "causality violation", "read skew, G-single")
            }
            (1, "") if is_update && cycle.len() == 2 => {
                (AnomalyKind::LostUpdate, "lost update", "P4, G-single")
            }
            (1, "") => (AnomalyKind::ReadSkew, "read skew", "G-single"),
            (1, "-process") if cycle.len() == 2 => {
                (AnomalyKind::StaleRead, "read-your-writes violation", "stale read, G-single")
            }
            (1, "-process") if axioms == Axioms::Causal => {
                (AnomalyKind::StaleRead, "causality violation", "stale read, G-single")
            }
            (1, _) => (AnomalyKind::StaleRead, "stale read", "G-single"),
            (_, "") if is_adjacent => (AnomalyKind::WriteSkew, "write skew", "G2-item"),
            (_, _) if is_adjacent => (AnomalyKind::StaleRead, "stale read", "G2-item"),
            (_, "-realtime") => (AnomalyKind::StaleRead, "stale read", "G-nonadjacent"),
            (_, _) => (AnomalyKind::LongFork, "long fork", "G-nonadjacent"),
        };
        (kind, format!("{name} ({class}{suffix})"))
    }
}
