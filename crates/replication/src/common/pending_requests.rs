//! Client requests that a coordinator has accepted and that are waiting for a quorum.
//!
//! Every quorum coordinator tracks the same state:
//! - The pending requests. A client has at most one, and a newer request replaces it.
//! - The last response sent to each client, to deduplicate retries.
//! - The durable journal position, because the coordinator's local copy counts only once it is synced.
//! - A single retransmission timer.
//!
//! Only the coordinator that first accepted a request recognizes a retry, and only until it restarts. Any
//! other node treats the retry as a new request.

use anachron_node::{Answer, Context, Position, Replica, RequestId};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, NodeId, Reply, VirtualDuration};

use super::{Quorum, RequestStatus, Sessions};

/// A request that is waiting for its quorum.
#[derive(Debug)]
pub struct PendingRequest<W> {
    /// The request ID.
    pub id: RequestId,
    /// The key that the request accesses.
    pub key: Key,
    /// The nodes that have responded.
    pub quorum: Quorum,
    /// The strategy's state for this request.
    pub work: W,
}

/// The pending requests of one coordinator.
#[derive(Debug)]
pub struct PendingRequests<W> {
    pending: SortedMap<ClientId, PendingRequest<W>>,
    /// The last response sent to each client since boot.
    sessions: Sessions,
    /// The position up to which the journal is durable.
    synced: Position,
    /// The journal position at the end of the last step. If it has advanced, a sync is needed.
    position: Position,
    /// Whether the retransmission timer is set.
    resend_timer_set: bool,
}

impl<W> PendingRequests<W> {
    /// Creates an empty set at boot, given the end of the journal. Recovered records may have come from the
    /// page cache, so they count as durable only after the next sync.
    pub fn new(journal_end: Position) -> Self {
        Self {
            pending: SortedMap::new(),
            sessions: Sessions::default(),
            synced: Position(0),
            position: journal_end,
            resend_timer_set: false,
        }
    }

    /// Returns whether a request is new and should be processed, and handles it if it is a retry.
    ///
    /// A retry of a completed request is sent the cached response once the journal is durable. A retry of a
    /// pending request waits for the original. Older requests are ignored.
    pub fn admits<R: Replica>(&self, id: RequestId, cx: &mut Context<'_, R>) -> bool {
        match self.sessions.status(id) {
            RequestStatus::New => {
                self.pending.get(&id.client).is_none_or(|request| request.id.serial < id.serial)
            }
            RequestStatus::Before(response) => {
                cx.reply_after_sync(cx.appended(), id, response);
                false
            }
            RequestStatus::Outdated => false,
        }
    }

    /// Returns whether the journal is durable up to `position`.
    pub(crate) fn is_synced(&self, position: Position) -> bool {
        position <= self.synced
    }

    /// Returns whether the current step has appended records, given the end of the journal.
    pub(crate) fn has_appended(&self, appended: Position) -> bool {
        appended != self.position
    }

    /// Adds a request, replacing any pending request from the same client.
    pub fn insert(&mut self, request: PendingRequest<W>) {
        self.pending.insert(request.id.client, request);
    }

    /// Returns the pending request with this ID.
    pub fn get_mut(&mut self, id: RequestId) -> Option<&mut PendingRequest<W>> {
        self.pending.get_mut(&id.client).filter(|request| request.id == id)
    }

    /// Removes and returns the pending request with this ID.
    pub fn take(&mut self, id: RequestId) -> Option<PendingRequest<W>> {
        self.get_mut(id)?;
        self.pending.remove(&id.client)
    }

    /// Removes and returns the request if it has reached its quorum.
    pub(crate) fn take_if_reached(&mut self, id: RequestId) -> Option<PendingRequest<W>> {
        self.get_mut(id).filter(|request| request.quorum.is_reached())?;
        self.pending.remove(&id.client)
    }

    /// Iterates over the pending requests in client order.
    pub fn iter(&self) -> impl Iterator<Item = &PendingRequest<W>> {
        self.pending.values()
    }

    /// Like [`iter`](Self::iter), for changing the requests.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut PendingRequest<W>> {
        self.pending.values_mut()
    }

    /// Records that the journal is durable up to `position`.
    pub fn on_synced(&mut self, position: Position) {
        self.synced = position;
    }

    /// Counts the coordinator towards the quorum of each request whose local copy has become durable, and
    /// returns the IDs of those requests.
    ///
    /// `local_position` returns the journal position after a request's local copy, or `None` if that copy
    /// does not count.
    pub(crate) fn count_local_copies(
        &mut self,
        me: NodeId,
        local_position: impl Fn(&W) -> Option<Position>,
    ) -> Vec<RequestId> {
        let synced = self.synced;
        let durable = |request: &&mut PendingRequest<W>| {
            local_position(&request.work).is_some_and(|position| position <= synced)
        };
        let counted = self.pending.values_mut().filter(durable).filter_map(|request| {
            let is_new = request.quorum.insert(me);
            is_new.then_some(request.id)
        });
        counted.collect()
    }

    /// Caches the response to a request for retries, and returns it.
    pub fn record(&mut self, id: RequestId, reply: Reply) -> Answer {
        let response = Answer::Ok(reply);
        self.sessions.record(id, response.clone());
        response
    }

    /// Records that the retransmission timer has fired.
    pub(crate) fn on_timer_fired(&mut self) {
        self.resend_timer_set = false;
    }

    /// Finishes a step: syncs any new journal records, and keeps the retransmission timer set while
    /// `needs_resend` is true for any request.
    pub(crate) fn end_step<R: Replica>(
        &mut self,
        needs_resend: impl Fn(&PendingRequest<W>) -> bool,
        (timer, interval): (R::Timer, VirtualDuration),
        cx: &mut Context<'_, R>,
    ) {
        if cx.appended() != self.position {
            self.position = cx.appended();
            cx.sync();
        }
        let waiting = self.pending.values().any(needs_resend);
        if waiting && !self.resend_timer_set {
            cx.set_timer(timer, interval);
        } else if !waiting && self.resend_timer_set {
            cx.cancel_timer(timer);
        }
        self.resend_timer_set = waiting;
    }
}
