//! Selects the messages that a walkthrough draws.
//!
//! These are the messages between clients and nodes, the first message that replicates each operation on each
//! link, and the messages that led to a response or to a new leader. All others are background traffic.

use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, MessageId};
use anachron_vocabulary::{OperationId, VirtualTime};

use crate::phrases::Phrases;
use crate::trace_index::grants_vote;

/// A message that the walkthrough draws.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DrawnMessage {
    /// The message's ID.
    pub message: MessageId,
    /// A short label, such as `write 10` or `vote?`.
    pub text: String,
}

/// A drawn message, with the data needed to assign it to steps.
pub(super) struct VisibleMessage {
    pub(super) drawn: DrawnMessage,
    pub(super) sent: VirtualTime,
    /// The time of its arrival or loss, or `VirtualTime::MAX` if it is still in flight at the end.
    pub(super) ended: VirtualTime,
    /// The operations that it belongs to.
    pub(super) operations: Vec<OperationId>,
    /// The election that it belongs to, as an index into `TraceIndex::leaders`.
    pub(super) election: Option<usize>,
}

/// Why a message is drawn.
#[derive(Default)]
struct Reason {
    operations: SortedSet<OperationId>,
    election: Option<usize>,
    /// The label, if the message is part of an election.
    text: &'static str,
}

/// Returns the messages to draw, including those whose indices in `trace.messages.all` are in `extra`.
pub(super) fn select_messages(phrases: &Phrases<'_>, extra: &[usize]) -> Vec<VisibleMessage> {
    let trace = phrases.trace;
    let all = &trace.messages.all;
    let mut reasons: SortedMap<usize, Reason> = SortedMap::new();
    for &index in extra.iter().filter(|&&index| all[index].sent <= trace.until) {
        reasons.entry(index).or_default();
    }
    let mut replicated = SortedSet::new();
    for (index, message) in all.iter().enumerate().filter(|(_, message)| message.sent <= trace.until) {
        let covered: Vec<OperationId> =
            message.operations.iter().copied().filter(|id| trace.operations.contains(id)).collect();
        match (message.from, message.to) {
            _ if covered.is_empty() => continue,
            (Endpoint::Node(node), Endpoint::Client(_)) if message.is_result() => {
                // Include the messages that led to this result.
                let chain = trace.chain(node, message.step);
                for earlier in chain.into_iter().flat_map(|index| trace.quorum_messages(index)) {
                    reasons.entry(earlier).or_default().operations.extend(covered.iter().copied());
                }
            }
            (Endpoint::Node(from), Endpoint::Node(to))
                if !message.carries_data() || !replicated.insert((from, to, covered.clone())) =>
            {
                continue;
            }
            _ => {}
        }
        reasons.entry(index).or_default().operations.extend(covered);
    }
    for (election, leader) in trace.leaders.iter().enumerate() {
        let mut add_to_election = |index: usize, text| {
            let reason: &mut Reason = reasons.entry(index).or_default();
            (reason.election, reason.text) = (Some(election), text);
        };
        for vote in trace.votes(leader) {
            add_to_election(vote, "yes");
            // Include the entire broadcast, even the requests that received no response.
            let requests =
                trace.trigger(&all[vote]).into_iter().flat_map(|request| trace.messages.broadcast(request));
            requests.for_each(|index| add_to_election(index, "vote?"));
        }
    }
    let visible = reasons.iter().map(|(&index, reason)| {
        let message = &all[index];
        let text = if reason.text.is_empty() || grants_vote(message) == Some(false) {
            phrases.label(message)
        } else {
            reason.text.to_owned()
        };
        VisibleMessage {
            drawn: DrawnMessage { message: message.id, text },
            sent: message.sent,
            ended: message.ended(),
            operations: reason.operations.iter().copied().collect(),
            election: reason.election,
        }
    });
    visible.collect()
}
