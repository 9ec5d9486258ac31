//! Builds the facts in which a node says what an open request waits for.
//!
//! Only the protocol knows why it has not answered. If it needs one of two peers and neither has responded, the account of a step says:
//!
//! ```text
//! stays open: n1 waits for n2 or n3, as a majority must log the operation first
//! ```

use anachron_node::{RequestId, StepFact};
use anachron_vocabulary::NodeId;

/// The reason of every protocol that commits by a majority of logs.
pub(crate) const MAJORITY_LOGS: &str = "a majority must log the operation first";

/// States that a request waits for one node.
pub(crate) fn for_node(request: RequestId, node: NodeId, reason: &str) -> StepFact {
    StepFact::Waits { request, nodes: vec![node], needed: 1, reason: reason.to_owned() }
}

/// States that a request waits until `quorum` of the `peers` have responded. Returns `None` if enough have.
pub(crate) fn for_quorum(
    request: RequestId,
    quorum: usize,
    peers: impl IntoIterator<Item = NodeId>,
    has_responded: impl Fn(NodeId) -> bool,
    reason: &str,
) -> Option<StepFact> {
    let (responders, nodes): (Vec<NodeId>, Vec<NodeId>) =
        peers.into_iter().partition(|&peer| has_responded(peer));
    let needed = u16::try_from(quorum.saturating_sub(responders.len())).ok()?;
    (needed > 0).then(|| StepFact::Waits { request, nodes, needed, reason: reason.to_owned() })
}
