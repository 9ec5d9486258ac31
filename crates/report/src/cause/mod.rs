//! Lists the events in the trace that led to a violation, or that prevented one.
//!
//! A counterexample shows that no linearization exists, using only what clients saw. This module adds what
//! the nodes did. For a [`violation`], it works backwards from the anomalous result. For a correct run, it
//! lists the [`rejections`].
//!
//! Every line describes an event that occurred in the trace, but nothing verifies that the event caused the
//! result.

mod chain;
mod rejections;
mod violation;

use anachron_checker::VerdictKind;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use crate::timeline::TimelineInput;
use crate::trace_index::Messages;

/// The maximum number of lines in a cause.
pub const MAX_CAUSE_LINES: usize = 6;

/// The maximum number of lines in a brief cause.
const BRIEF_LINES: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Detail {
    /// Keeps fewer lines, and omits background lines and what the timeline already shows, such as roles and
    /// what each numbered operation does.
    Brief,
    Full,
}

/// One line of a cause: a trace event and its description.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CauseLine {
    /// The virtual time of the event.
    pub at: VirtualTime,
    /// A description of the event.
    pub text: String,
}

/// The kinds of line, from most to least important.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Priority {
    Response,
    Acknowledgement,
    Rejection,
    Replication,
    /// A request that was executed more than once.
    Retry,
    /// A write that was never acknowledged.
    Unacknowledged,
    Leadership,
    Discarded,
    Crash,
    Fault,
    /// A read that was redirected to another node, or whose result came from another node.
    Forwarding,
    Background,
}

/// The operations that explain an anomalous result, and the nodes that served them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Involved {
    /// The anomalous operation, which cannot be linearized.
    pub wrong: OperationId,
    /// The node that responded to it.
    pub node: NodeId,
    /// The operation that `wrong` should have observed, and the node that acknowledged that operation.
    pub missed: Option<(OperationId, NodeId)>,
    /// The write whose value `wrong` returned, and the node that received that write. If `missed` is a read,
    /// this is the write whose value `missed` returned instead.
    pub origin: Option<(OperationId, NodeId)>,
}

/// Returns the operations and nodes behind the anomalous result, if the trace shows which node responded.
pub fn involved(input: &TimelineInput<'_>) -> Option<Involved> {
    violation::Anomaly::new(input, &Messages::new(input.events)).map(|anomaly| anomaly.involved())
}

/// Returns the events that led to the anomalous result, in order of time. Empty if the trace does not show which node
/// responded.
pub fn cause(input: &TimelineInput<'_>) -> Vec<CauseLine> {
    cause_lines(input, VerdictKind::NotLinearizable, Detail::Full)
}

/// Returns the cause of a violation, or what the nodes did to keep a run linearizable, in order of time.
/// Empty for an undecided verdict.
pub(crate) fn cause_lines(input: &TimelineInput<'_>, verdict: VerdictKind, detail: Detail) -> Vec<CauseLine> {
    match verdict {
        VerdictKind::NotLinearizable => violation::lines(input, detail).unwrap_or_default(),
        VerdictKind::Linearizable => rejections::lines(input, detail),
        VerdictKind::Undecided => Vec::new(),
    }
}
