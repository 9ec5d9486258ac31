//! The coordinator role, which runs the query and store phases for each client request.

use anachron_node::{Context, Position, Request, RequestId, StepFact};
use anachron_vocabulary::{NodeId, Operation, Reply};

use super::{Abd, InjectedBug, Message, Timer};
use crate::common::{Content, LamportTimestamp, PendingRequest, Quorum, Timestamped, waits};

/// The state of a request in progress.
#[derive(Debug)]
pub(super) struct Work {
    /// The content to write, or `None` for a read.
    new_content: Option<Content>,
    phase: Phase,
}

#[derive(Debug)]
enum Phase {
    /// Querying a majority for the newest version.
    Query {
        /// The newest version seen so far.
        newest: Timestamped,
        /// The node that reported `newest`.
        source: NodeId,
    },
    /// Storing a version at a majority.
    Store {
        stamped: Timestamped,
        /// The journal position that must be synced for the coordinator's local copy to be durable.
        local_position: Position,
    },
}

impl Abd {
    /// Starts the query phase for a client's read or write.
    pub(super) fn coordinate(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let Request { id, key, operation } = request;
        if !self.requests.admits(id, cx) {
            return;
        }
        let new_content = match operation {
            Operation::Write(value) => Some(Content::Value(value)),
            Operation::Delete => Some(Content::Deleted),
            _ => None,
        };
        // The coordinator counts towards its own quorum.
        let mut quorum = Quorum::new(self.config.quorum_size(cx.nodes()));
        quorum.insert(cx.me());
        let skip_query = new_content.is_some() && self.has_bug(InjectedBug::WriterSkipsQuery);
        let newest = self.registers.get(key).clone();
        let pending = PendingRequest {
            id,
            key,
            quorum,
            work: Work { new_content, phase: Phase::Query { newest, source: cx.me() } },
        };
        if skip_query || pending.quorum.is_reached() {
            self.finish_query(pending, cx);
        } else {
            cx.note(|| {
                format!(
                    "{}: queries the other replicas; its local version is {:?}",
                    label(id),
                    self.registers.get(key)
                )
            });
            send_phase_messages(&pending, cx);
            self.requests.insert(pending);
        }
    }

    /// Handles a replica's response in the query phase.
    pub(super) fn on_query_reply(
        &mut self,
        from: NodeId,
        id: RequestId,
        version: Timestamped,
        cx: &mut Context<'_, Self>,
    ) {
        let order = self.config.version_order();
        let Some(pending) = self.requests.get_mut(id) else { return };
        let Phase::Query { newest, source } = &mut pending.work.phase else { return };
        if version.is_newer(newest, order) {
            *newest = version;
            *source = from;
        }
        pending.quorum.insert(from);
        if let Some(pending) = self.requests.take_if_reached(id) {
            self.finish_query(pending, cx);
        }
    }

    /// Finishes the query phase and starts the store phase.
    fn finish_query(&mut self, pending: PendingRequest<Work>, cx: &mut Context<'_, Self>) {
        let PendingRequest { id, key, quorum, work: Work { new_content, phase } } = pending;
        let nodes = cx.peers().chain([cx.me()]);
        cx.fact(|| StepFact::ReadQuorum(nodes.filter(|&node| quorum.contains(node)).collect()));
        let Phase::Query { newest, source } = phase else {
            unreachable!("the request must be in the query phase")
        };
        cx.note(|| format!("{}: the newest version is {newest:?}, from {source}", label(id)));
        let version = match &new_content {
            Some(content) => {
                // The new timestamp exceeds that of every write that completed before this one began, because
                // each such write is stored at a majority and therefore at one of the responders. It also
                // exceeds every timestamp that this node has issued, because two of its clients may write
                // concurrently.
                if !self.has_bug(InjectedBug::WriterSkipsQuery) {
                    self.clock.observe(newest.stamp);
                }
                Timestamped { stamp: self.clock.tick(cx.me()), content: content.clone() }
            }
            None if self.has_bug(InjectedBug::NoWriteBack) => {
                return self.respond(id, Reply::Value(newest.content.value()), cx);
            }
            None => newest,
        };
        let early_reply = (new_content.is_none() && self.has_bug(InjectedBug::AsyncWriteBack))
            .then(|| Reply::Value(version.content.value()));
        cx.note(|| {
            let verb = if new_content.is_some() { "stores" } else { "writes back" };
            format!("{}: {verb} {version:?}", label(id))
        });
        self.store(key, &version, cx);
        let work =
            Work { new_content, phase: Phase::Store { stamped: version, local_position: cx.appended() } };
        let pending =
            PendingRequest { id, key, quorum: Quorum::new(self.config.quorum_size(cx.nodes())), work };
        send_phase_messages(&pending, cx);
        if let Some(reply) = early_reply {
            return self.respond(id, reply, cx);
        }
        self.requests.insert(pending);
        self.count_local_stores(cx);
    }

    /// Counts the coordinator towards the quorum of each request whose local copy is durable.
    pub(super) fn count_local_stores(&mut self, cx: &mut Context<'_, Self>) {
        let local_position = |work: &Work| match work.phase {
            Phase::Store { local_position: position, .. } => Some(position),
            Phase::Query { .. } => None,
        };
        for id in self.requests.count_local_copies(cx.me(), local_position) {
            self.maybe_finish_store(id, cx);
        }
    }

    /// Handles a replica's acknowledgement in the store phase.
    pub(super) fn on_stored(
        &mut self,
        from: NodeId,
        id: RequestId,
        timestamp: LamportTimestamp,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(pending) = self.requests.get_mut(id) else { return };
        if let Phase::Store { stamped: version, .. } = &pending.work.phase
            && version.stamp == timestamp
        {
            pending.quorum.insert(from);
            self.maybe_finish_store(id, cx);
        }
    }

    /// Responds to the client if a majority has stored the version.
    fn maybe_finish_store(&mut self, id: RequestId, cx: &mut Context<'_, Self>) {
        let Some(pending) = self.requests.take_if_reached(id) else { return };
        let Phase::Store { stamped: version, .. } = pending.work.phase else {
            unreachable!("the request must be in the store phase")
        };
        cx.note(|| format!("{}: a majority has stored {:?}", label(id), version.stamp));
        let reply = if pending.work.new_content.is_some() {
            Reply::Done
        } else {
            Reply::Value(version.content.value())
        };
        self.respond(id, reply, cx);
    }

    fn respond(&mut self, id: RequestId, reply: Reply, cx: &mut Context<'_, Self>) {
        let response = self.requests.record(id, reply);
        cx.reply(id, response);
    }

    /// Resends each pending request's message to the nodes that have not responded.
    pub(super) fn resend(&mut self, cx: &mut Context<'_, Self>) {
        self.requests.on_timer_fired();
        self.requests.iter().for_each(|pending| send_phase_messages(pending, cx));
    }

    /// Finishes a step: syncs the journal, and keeps the resend timer set while any request is pending.
    pub(super) fn end_step(&mut self, cx: &mut Context<'_, Self>) {
        self.requests.end_step(|_| true, (Timer::Resend, self.config.resend_interval), cx);
        cx.reasons(|cx| self.requests.iter().filter_map(|pending| wait_of(pending, cx)).collect::<Vec<_>>());
    }
}

/// Says which replicas can still complete the current phase of a request.
fn wait_of(pending: &PendingRequest<Work>, cx: &Context<'_, Abd>) -> Option<StepFact> {
    let reason = match pending.work.phase {
        Phase::Query { .. } => "it must first ask a majority for the newest version",
        Phase::Store { .. } => "a majority must store the version first",
    };
    let quorum = &pending.quorum;
    waits::for_quorum(pending.id, quorum.needed() - 1, cx.peers(), |peer| quorum.contains(peer), reason)
}

/// Sends the current phase's message to every node that has not responded to it.
fn send_phase_messages(pending: &PendingRequest<Work>, cx: &mut Context<'_, Abd>) {
    let &PendingRequest { id, key, .. } = pending;
    for peer in cx.peers().filter(|&peer| !pending.quorum.contains(peer)) {
        match &pending.work.phase {
            Phase::Query { .. } => cx.send(peer, Message::Query { id, key }),
            // Sync the local copy first. If the coordinator lost a timestamp in a crash after revealing it,
            // it could reuse that timestamp for a different value.
            Phase::Store { stamped: version, local_position } => {
                cx.send_after_sync(
                    *local_position,
                    peer,
                    Message::Store { id, key, stamped: version.clone() },
                );
            }
        }
    }
}

/// Formats a request ID for trace notes.
fn label(id: RequestId) -> String {
    format!("{id:?}")
}
