//! Finds the node whose state a result reflects, and why that node was missing a write.
//!
//! ```text
//! B reads 5 from n2, which never received 10.        Never
//! B reads 1 from n2, which had not yet applied 2.    NotApplied: 2 was in its log
//! ```

use anachron_node::Datum;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::{Fate, TraceIndex};
use crate::Contradiction;
use crate::contradiction::operation_value;

/// The reason that a node's state does not include a write.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MissingReason {
    /// The node receives the write later.
    NotYet,
    /// The node never receives the write.
    Never,
    /// The node has received the write but has not applied it.
    NotApplied,
    /// The node had the write but lost it, for example in a crash or when its log was truncated.
    Lost,
    /// The node stored the write, and the given operation overwrote it.
    Replaced(OperationId),
    /// The node received the write but kept another value.
    NotKept,
    /// The node receives the write later but keeps another value, or the trace does not show what it receives.
    TooLate,
}

impl MissingReason {
    /// Returns the verb phrase in the past tense: `had not yet received`.
    pub(crate) fn past_tense(self) -> &'static str {
        match self {
            Self::NotYet => "had not yet received",
            Self::Never => "never received",
            Self::NotApplied => "had not yet applied",
            Self::Lost | Self::Replaced(_) => "no longer had",
            Self::NotKept => "discarded",
            Self::TooLate => "did not have",
        }
    }

    /// Returns the verb phrase in the present tense: `has not yet received`.
    pub fn present_tense(self) -> &'static str {
        match self {
            Self::NotYet => "has not yet received",
            Self::Never => "never received",
            Self::NotApplied => "has not yet applied",
            Self::Lost | Self::Replaced(_) => "no longer has",
            Self::NotKept => "discarded",
            Self::TooLate => "does not have",
        }
    }
}

/// An operation and the node whose state its result reflects, which need not be the node that the client contacted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ResultSource {
    /// The operation.
    pub operation: OperationId,
    /// The node.
    pub node: NodeId,
    /// When the node's state was read.
    pub at: VirtualTime,
    /// The reason that the node was missing the contradicting operation's write, if it was missing it.
    pub lack: Option<MissingReason>,
    /// Whether the result came from an uncommitted log entry.
    pub is_early: bool,
}

impl TraceIndex<'_> {
    /// Returns why a node's state does not include a write, or `None` if it does or the trace cannot show it.
    pub(crate) fn why_missing(
        &self,
        node: NodeId,
        id: OperationId,
        at: VirtualTime,
    ) -> Option<MissingReason> {
        if !self.has_state {
            return None;
        }
        let (update, last) =
            (self.update(id), self.steps.partition_point(|step| step.at <= at).checked_sub(1)?);
        Some(match update.fate(node, last) {
            Fate::Held | Fate::Unknown => return None,
            // A later entry of the same log builds on the write.
            Fate::Overwritten { .. } if self.log_index(node, id, at).is_some() => return None,
            Fate::Overwritten { .. } => {
                self.replacement(node, id, at).map_or(MissingReason::Lost, MissingReason::Replaced)
            }
            Fate::Truncated { .. } | Fate::LostInCrash { .. } => MissingReason::Lost,
            Fate::Unapplied { .. } => MissingReason::NotApplied,
            Fate::Unstored { .. } if self.has_write_later(node, id, at) => MissingReason::NotApplied,
            Fate::Unstored { .. } | Fate::Outranked { .. } => MissingReason::NotKept,
            // The node may have received it in a message whose summary does not say so.
            Fate::Absent if !self.has_payloads || self.possibly_informed(id, last).contains(&node) => {
                MissingReason::TooLate
            }
            Fate::Absent => match update.fate(node, usize::MAX) {
                Fate::Absent if !self.possibly_informed(id, usize::MAX).contains(&node) => {
                    MissingReason::Never
                }
                Fate::Absent | Fate::Unstored { .. } | Fate::Outranked { .. } => MissingReason::TooLate,
                _ => MissingReason::NotYet,
            },
        })
    }

    /// Returns the write whose value a node stores instead of the value written by `id`.
    fn replacement(&self, node: NodeId, id: OperationId, at: VirtualTime) -> Option<OperationId> {
        let key = self.history.record(id).key;
        let stored = self.value(node, key, at)?.values();
        self.operations.iter().copied().find(|&other| {
            other != id
                && self.history.record(other).key == key
                && self.written(other).is_some_and(|value| stored.contains(&value))
        })
    }

    /// Returns the operation itself if it writes, and otherwise the write that it read from.
    pub(crate) fn write_of(&self, id: OperationId) -> Option<OperationId> {
        let record = self.history.record(id);
        if !record.operation.is_read() {
            return Some(id);
        }
        let result = operation_value(self.history, id)?;
        let mut writes = self.operations.iter().copied();
        writes.find(|&other| {
            self.history.record(other).key == record.key && self.written(other) == Some(result)
        })
    }

    /// Returns the node whose state a result reflects, and when that state was read. Skips nodes that only
    /// forwarded the result.
    pub(crate) fn source(&self, id: OperationId) -> Option<(NodeId, VirtualTime)> {
        let observation = self.observation(id)?;
        let has_result = |stored: Option<&Datum>| {
            stored.zip(self.result(id)).is_some_and(|(stored, result)| stored.values().contains(&result))
        };
        let copies = observation.copies.iter().zip(self.stored(&observation));
        let (&(node, step), _) =
            copies.max_by_key(|&(&(node, _), stored)| (has_result(stored), node == observation.node))?;
        Some((node, self.steps[step].at))
    }

    /// Returns the sources of the two contradicting results: first the missed operation, then the anomalous
    /// one.
    pub(crate) fn contradiction_sources(&self, contradiction: &Contradiction<'_>) -> Vec<ResultSource> {
        let result_source = |(id, other): (Option<OperationId>, Option<OperationId>)| {
            let (id, (node, at)) = (id?, self.source(id?)?);
            let reason = |id| self.why_missing(node, self.write_of(id)?, at);
            let is_early =
                self.history.record(id).operation.is_read() && reason(id) == Some(MissingReason::NotApplied);
            Some(ResultSource { operation: id, node, at, lack: other.and_then(reason), is_early })
        };
        [(contradiction.missed, contradiction.wrong), (contradiction.wrong, contradiction.missed)]
            .into_iter()
            .filter_map(result_source)
            .collect()
    }

    /// Returns the write that an operation should have observed, if the operation is the anomalous one.
    pub(crate) fn missed_write(
        &self,
        contradiction: &Contradiction<'_>,
        id: OperationId,
    ) -> Option<OperationId> {
        self.write_of(contradiction.missed.filter(|_| contradiction.wrong == Some(id))?)
    }
}
