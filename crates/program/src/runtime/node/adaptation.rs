//! Adapts a program to a scenario that was written for the built-in strategies.

use anachron_node::{Answer, Refusal};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, NodeId};

use crate::runtime::json::Raw;
use crate::runtime::message::Body;

/// Maelstrom's error code for a request that had no effect, and that may succeed later.
const TEMPORARILY_UNAVAILABLE: u64 = 11;

/// See the fields of the same names in [`RunOptions`](crate::runtime::RunOptions).
#[derive(Default)]
pub(crate) struct Adaptation {
    pub(crate) clock_speed: u16,
    pub(crate) retry_unavailable: bool,
    /// The node that has received each client's latest request.
    pub(super) contacted: SortedMap<ClientId, NodeId>,
}

impl Adaptation {
    /// Returns the answer that a client gets for a node's `response`.
    pub(super) fn answer(&self, node: NodeId, client: ClientId, response: &Body, decoded: Answer) -> Answer {
        // A client accepts such a refusal only from the node that it has contacted.
        let may_retry = self.retry_unavailable
            && matches!(decoded, Answer::Refused(_))
            && self.contacted.get(&client) == Some(&node)
            && response.get("code").and_then(Raw::as_u64) == Some(TEMPORARILY_UNAVAILABLE);
        if may_retry { Answer::Refused(Refusal::NotLeader { leader: None }) } else { decoded }
    }
}
