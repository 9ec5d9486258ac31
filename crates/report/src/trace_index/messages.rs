//! Joins each message's send event to its delivery or loss.

use std::collections::BTreeMap;

use anachron_history::History;
use anachron_node::{Property, Summary};
use anachron_sorted::SortedMap;
use anachron_trace::{Endpoint, Event, EventKind, Loss, MessageId};
use anachron_vocabulary::{ClientId, NodeId, OperationId, Value, VirtualTime};

use super::virtual_time;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Delivery {
    Delivered { at: VirtualTime, step: u64 },
    Lost { at: VirtualTime, reason: Loss },
    InFlight,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Message<'a> {
    pub(crate) id: MessageId,
    pub(crate) from: Endpoint,
    pub(crate) to: Endpoint,
    pub(crate) sent: VirtualTime,
    /// The simulation step in which it was sent.
    pub(crate) step: u64,
    /// The position of its `Sent` event in the trace.
    pub(crate) position: usize,
    pub(crate) delivery: Delivery,
    /// The client operations that it belongs to.
    pub(crate) operations: &'a [OperationId],
    pub(crate) summary: &'a Summary,
    /// The message as text, or an empty string if the trace has none.
    pub(crate) label: &'a str,
}

impl Message<'_> {
    pub(crate) fn arrived(&self) -> Option<VirtualTime> {
        match self.delivery {
            Delivery::Delivered { at, .. } => Some(at),
            Delivery::Lost { .. } | Delivery::InFlight => None,
        }
    }

    /// Returns the time of its arrival or loss, or `VirtualTime::MAX` if it is still in flight at the end.
    pub(crate) fn ended(&self) -> VirtualTime {
        match self.delivery {
            Delivery::Delivered { at, .. } | Delivery::Lost { at, .. } => at,
            Delivery::InFlight => VirtualTime::MAX,
        }
    }

    /// Returns whether it was lost by chance, on a link that worked.
    pub(crate) fn is_dropped(&self) -> bool {
        matches!(self.delivery, Delivery::Lost { reason: Loss::Dropped, .. })
    }

    pub(crate) fn is_delivered_by(&self, last_step: u64) -> bool {
        matches!(self.delivery, Delivery::Delivered { step, .. } if step <= last_step)
    }

    /// Returns the sender, unless it is a client.
    pub(crate) fn sender(&self) -> Option<NodeId> {
        match self.from {
            Endpoint::Node(node) => Some(node),
            Endpoint::Client(_) => None,
        }
    }

    /// Returns the receiver of a message between two nodes.
    pub(crate) fn receiving_peer(&self) -> Option<NodeId> {
        match (self.from, self.to) {
            (Endpoint::Node(_), Endpoint::Node(node)) => Some(node),
            _ => None,
        }
    }

    /// Returns whether it carries a stored value or a log entry.
    pub(crate) fn carries_data(&self) -> bool {
        self.summary
            .carries
            .iter()
            .any(|(property, _)| matches!(property, Property::Value(_) | Property::Entry(_)))
    }

    pub(crate) fn carries(&self, value: &Value) -> bool {
        self.summary.carries.iter().any(|(_, datum)| datum.values().contains(&value))
    }

    /// Returns whether the message gives a client a result, rather than a rejection or an unknown outcome.
    pub(crate) fn is_result(&self) -> bool {
        matches!(self.to, Endpoint::Client(_))
            && self.summary.kind != "refused"
            && self.summary.kind != "unknown"
    }
}

/// The node that served an operation, and when.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ServedBy {
    pub(crate) node: NodeId,
    /// When the request reached the node.
    pub(crate) received_at: VirtualTime,
    /// When the node sent the response that completed the operation. `None` if there was no such response,
    /// even if one arrived too late.
    pub(crate) responded_at: Option<VirtualTime>,
}

pub(crate) struct Messages<'a> {
    /// In the order in which they were sent.
    pub(crate) all: Vec<Message<'a>>,
    /// The index of each message in `all`.
    indices: SortedMap<MessageId, usize>,
    /// The step in which each operation returned.
    returns: BTreeMap<OperationId, u64>,
}

impl<'a> Messages<'a> {
    pub(crate) fn new(events: &'a [Event]) -> Self {
        let mut all: Vec<Message<'a>> = Vec::new();
        let (mut indices, mut returns) = (SortedMap::new(), BTreeMap::new());
        for (position, event) in events.iter().enumerate() {
            let (at, step) = (event.time, event.step);
            let (id, delivery) = match event.what {
                EventKind::Sent { message: id, from, to, ref operations, ref summary, ref label } => {
                    indices.insert(id, all.len());
                    let delivery = Delivery::InFlight;
                    all.push(Message {
                        id,
                        from,
                        to,
                        sent: at,
                        step,
                        position,
                        delivery,
                        operations,
                        summary,
                        label,
                    });
                    continue;
                }
                EventKind::Return { id, .. } => {
                    returns.insert(id, step);
                    continue;
                }
                EventKind::Delivered { message } => (message, Delivery::Delivered { at, step }),
                EventKind::Lost { message, why: reason } => (message, Delivery::Lost { at, reason }),
                _ => continue,
            };
            if let Some(&index) = indices.get(&id) {
                all[index].delivery = delivery;
            }
        }
        Self { all, indices, returns }
    }

    /// Returns the index of a message in [`all`](Self::all).
    pub(crate) fn index_of(&self, id: MessageId) -> Option<usize> {
        self.indices.get(&id).copied()
    }

    pub(crate) fn get(&self, id: MessageId) -> Option<&Message<'a>> {
        self.index_of(id).map(|index| &self.all[index])
    }

    /// Returns the node whose response completed an operation or, failing that, the first node that received
    /// the request.
    pub(crate) fn served_by(&self, history: &History, id: OperationId) -> Option<ServedBy> {
        let record = history.record(id);
        let completes = |(_, reply): &(NodeId, &Message<'_>)| matches!(reply.delivery, Delivery::Delivered { step, .. } if self.returns.get(&id) == Some(&step));
        let requests = self.requests(record.client, id);
        if let Some((node, reply)) = self.replies(record.client, id).find(completes) {
            let latest = requests.filter(|&(to, at)| to == node && at <= reply.sent).last();
            let received_at = latest.map_or(virtual_time(record.call.0), |(_, at)| at);
            return Some(ServedBy { node, received_at, responded_at: Some(reply.sent) });
        }
        let (node, received_at) = requests.min_by_key(|&(_, at)| at)?;
        Some(ServedBy { node, received_at, responded_at: None })
    }

    /// Returns where and when a client's requests for an operation arrived.
    pub(crate) fn requests(
        &self,
        client: ClientId,
        id: OperationId,
    ) -> impl Iterator<Item = (NodeId, VirtualTime)> {
        self.for_operation(id).filter(move |message| message.from == Endpoint::Client(client)).filter_map(
            |message| {
                let Endpoint::Node(node) = message.to else { return None };
                Some((node, message.arrived()?))
            },
        )
    }

    /// Returns the replies to an operation with their senders, including the lost ones.
    pub(crate) fn replies(
        &self,
        client: ClientId,
        id: OperationId,
    ) -> impl Iterator<Item = (NodeId, &Message<'a>)> {
        let replies = self.for_operation(id).filter(move |message| message.to == Endpoint::Client(client));
        replies.filter_map(|message| Some((message.sender()?, message)))
    }

    /// Returns the sender and the time of loss of each lost result of an operation.
    pub(crate) fn lost_results(&self, id: OperationId) -> impl Iterator<Item = (NodeId, VirtualTime)> {
        self.for_operation(id).filter_map(|message| match message.delivery {
            Delivery::Lost { at, .. } if message.is_result() => Some((message.sender()?, at)),
            _ => None,
        })
    }

    /// Returns the first node that a client's requests for an operation reached, and when.
    pub(crate) fn first_request(&self, client: ClientId, id: OperationId) -> Option<(NodeId, VirtualTime)> {
        self.requests(client, id).min_by_key(|&(_, at)| at)
    }

    /// Returns the indices of the messages of the same type that were sent in the same step as the one at `index`.
    pub(crate) fn broadcast(&self, index: usize) -> impl Iterator<Item = usize> {
        let key = |index: usize| (self.all[index].step, &self.all[index].summary.kind);
        let start = |step| self.all.partition_point(|other| other.step < step);
        let step = self.all[index].step;
        (start(step)..start(step + 1)).filter(move |&other| key(other) == key(index))
    }

    /// Returns the messages that belong to an operation.
    pub(crate) fn for_operation(&self, id: OperationId) -> impl Iterator<Item = &Message<'a>> {
        self.all.iter().filter(move |message| message.operations.contains(&id))
    }
}
