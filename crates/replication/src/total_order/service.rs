//! A deterministic state machine that applies the delivered requests (Schneider, *Implementing Fault-Tolerant
//! Services Using the State Machine Approach*, ACM Computing Surveys 1990).
//!
//! Every node applies the same operations in the same order, so all nodes have the same state after the same
//! number of deliveries. The node that a client contacted responds once it has delivered the operation.
//!
//! Client sessions are part of the state. A request that is broadcast twice, possibly by different nodes, is
//! delivered twice but applied once, and gets the same response each time.

use anachron_node::{Answer, Applied, Datum, Request, RequestId, State};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, Value};

use super::{Config, InjectedBug, MessageId};
use crate::common::{RequestStatus, Sessions, Store};

/// A delivered message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Delivery {
    /// The message ID.
    pub id: MessageId,
    /// The ID of the request that it carries.
    pub request: RequestId,
}

/// One node's objects and its pending client requests.
#[derive(Debug)]
pub(super) struct Service {
    store: Store,
    sessions: Sessions,
    deduplicate: bool,
    /// The messages delivered since boot, in order.
    delivered: Vec<Delivery>,
    /// For each client that is waiting for a response from this node, the serial number of its request.
    waiting: SortedMap<ClientId, u64>,
    /// Local reads waiting until the node has recovered its state from before the restart.
    pending_reads: Vec<Request>,
}

/// How to handle a client's request.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Action {
    /// Broadcast the request.
    Broadcast,
    /// Send the cached response, because the request has already been applied.
    Respond(Answer),
    /// Ignore the request, because it is in progress or outdated.
    Ignore,
}

impl Service {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            store: Store::new((&config.initial_value, &config.own_initial)),
            sessions: Sessions::default(),
            deduplicate: !config.has_bug(InjectedBug::NoDedup),
            delivered: Vec::new(),
            waiting: SortedMap::new(),
            pending_reads: Vec::new(),
        }
    }

    /// Registers a request that must be ordered, and returns how to handle it.
    pub(super) fn admit(&mut self, id: RequestId) -> Action {
        if self.deduplicate {
            match self.sessions.status(id) {
                RequestStatus::New => {}
                RequestStatus::Before(response) => return Action::Respond(response),
                RequestStatus::Outdated => return Action::Ignore,
            }
            // A retry of a pending request waits for the original.
            if self.waiting.get(&id.client).is_some_and(|&serial| serial >= id.serial) {
                return Action::Ignore;
            }
        }
        self.waiting.insert(id.client, id.serial);
        Action::Broadcast
    }

    /// Applies the next message in the total order. Returns the response if a client of this node is waiting
    /// for it.
    pub(super) fn deliver(&mut self, id: MessageId, request: &Request) -> Option<Answer> {
        self.delivered.push(Delivery { id, request: request.id });
        let status = if self.deduplicate { self.sessions.status(request.id) } else { RequestStatus::New };
        let response = match status {
            RequestStatus::New => {
                let response = self.store.apply(request.id.client, request.key, &request.operation);
                self.sessions.record(request.id, response.clone());
                Some(response)
            }
            RequestStatus::Before(response) => Some(response),
            RequestStatus::Outdated => None,
        };
        if self.waiting.get(&request.id.client) == Some(&request.id.serial) {
            self.waiting.remove(&request.id.client);
            return response;
        }
        None
    }

    /// Applies a request that is about to be delivered for the first time, but after a later one from its client. Without a total
    /// order, other nodes may have applied it, so it cannot be dropped as outdated.
    pub(super) fn apply_if_overtaken(&mut self, request: &Request) {
        if self.deduplicate
            && self.sessions.status(request.id) == RequestStatus::Outdated
            && self.delivered.iter().all(|delivery| delivery.request != request.id)
        {
            self.store.apply(request.id.client, request.key, &request.operation);
        }
    }

    /// Queues a local read.
    pub(super) fn enqueue_read(&mut self, request: Request) {
        self.pending_reads.push(request);
    }

    /// Serves all queued local reads and returns their responses.
    pub(super) fn serve_reads(&mut self) -> Vec<(RequestId, Answer)> {
        let read = |request: &Request| self.store.observe(request.key, &request.operation);
        let responses = self.pending_reads.iter().map(|request| (request.id, read(request))).collect();
        self.pending_reads.clear();
        responses
    }

    pub(super) fn delivered(&self) -> &[Delivery] {
        &self.delivered
    }

    /// Adds the delivered messages and the lock holders to `state`, for display.
    pub(super) fn show(&self, state: &mut State) {
        let delivered = self.delivered.iter().enumerate();
        state.log(
            0,
            delivered.map(|(offset, delivery)| (offset as u64 + 1, Datum::request_id(0, delivery.request))),
        );
        self.store.show(state);
    }

    pub(super) fn contents(&self) -> Vec<(Key, Value)> {
        self.store.contents()
    }

    pub(super) fn applied(&self) -> Applied {
        self.store.applied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anachron_vocabulary::{NodeId, Operation, Reply};

    fn request(serial: u64, suffix: &str) -> Request {
        let id = RequestId { client: ClientId(0), serial };
        Request { id, key: Key(0), operation: Operation::Append(suffix.into()) }
    }

    fn message(number: u64) -> MessageId {
        MessageId { origin: NodeId(0), number }
    }

    #[test]
    fn duplicate_delivery_is_applied_once() {
        let mut service = Service::new(&Config::default());
        let first = request(1, "a");
        assert_eq!(service.admit(first.id), Action::Broadcast);
        assert_eq!(service.admit(first.id), Action::Ignore, "the request is in progress");
        let done = Answer::Ok(Reply::Done);
        assert_eq!(service.deliver(message(1), &first), Some(done.clone()));
        assert_eq!(service.deliver(message(2), &first), None, "no client is waiting");
        assert_eq!(service.admit(first.id), Action::Respond(done));
        assert_eq!(service.contents(), [(Key(0), "a".into())]);
        assert_eq!(service.delivered().len(), 2);
    }

    #[test]
    fn outdated_request_is_neither_applied_nor_answered() {
        let mut service = Service::new(&Config::default());
        assert_eq!(service.admit(request(1, "a").id), Action::Broadcast);
        assert_eq!(service.admit(request(2, "b").id), Action::Broadcast);
        assert_eq!(service.deliver(message(2), &request(2, "b")), Some(Answer::Ok(Reply::Done)));
        assert_eq!(service.deliver(message(1), &request(1, "a")), None);
        assert_eq!(service.admit(request(1, "a").id), Action::Ignore);
        assert_eq!(service.contents(), [(Key(0), "b".into())]);
    }
}
