//! Lists what the nodes did to keep a run correct: rejected and unanswered requests, forwarded reads and
//! discarded log entries. Lost responses, late writes and leader changes are listed too.

use std::collections::BTreeMap;

use anachron_node::{Datum, Holder, Property};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome, Reply};

use super::chain::{Chain, USUAL_LINES};
use super::statement::leaders::Leadership;
use super::statement::rejections::Incident;
use super::{CauseLine, Detail, Priority};
use crate::phrases::carried;
use crate::timeline::TimelineInput;
use crate::trace_index::{Message, RoleChange, ServedBy, TraceIndex, virtual_time};

/// The maximum number of lines with [`Detail::Brief`].
const BRIEF_LINES: usize = 4;

/// No lines are produced for a history with more operations than this.
const MAX_OPERATIONS: usize = 40;

/// Returns the lines for a linearizable run, in order of time.
pub(super) fn lines(input: &TimelineInput<'_>, detail: Detail) -> Vec<CauseLine> {
    let history = input.history;
    if history.records.len() > MAX_OPERATIONS || input.events.is_empty() {
        return Vec::new();
    }
    let end = history.records.iter().filter_map(|record| record.end).max().map_or(0, |end| end.0);
    let operations = history.iter().map(|(id, _)| id).collect();
    let trace = &TraceIndex::new(history, input.events, input.nodes, operations, virtual_time(end));
    let mut chain = Chain::new(input, trace, detail);
    for &id in &trace.operations {
        chain.add_rejections(id);
        chain.add_remote_read(id);
    }
    chain.add_late_writes();
    chain.add_discarded_entries();
    if !chain.lines.is_empty() || history.records.iter().any(|record| record.outcome == Outcome::Unknown) {
        chain.add_leader_changes();
    }
    chain.finish(if detail == Detail::Brief { BRIEF_LINES } else { USUAL_LINES })
}

impl<'a> Chain<'a> {
    /// Adds lines for the attempts at operation `id` that were rejected, redirected or unanswered or whose
    /// response was lost, and for the node that finally responded.
    fn add_rejections(&mut self, id: OperationId) {
        let (history, messages) = (self.trace.history, &self.trace.messages);
        let record = history.record(id);
        let ended = record.end.map_or(self.trace.until, |end| virtual_time(end.0));
        let replies: Vec<_> = messages.replies(record.client, id).collect();
        if record.outcome == Outcome::Failed {
            if let Some(&(node, reply)) = replies.iter().rfind(|(_, reply)| !reply.is_result()) {
                let rejection = self.stale_token(node, id, reply).unwrap_or_else(|| Incident::Rejected {
                    id,
                    reply,
                    holder: self.blocking_holder(id, reply),
                });
                self.add_at(Priority::Rejection, reply.sent, rejection);
            }
            return;
        }
        let served = messages.served_by(history, id).filter(|served| served.responded_at.is_some());
        // In chain replication, the head receives the request and the tail responds.
        if served
            .is_some_and(|served| messages.requests(record.client, id).all(|(node, _)| node != served.node))
        {
            return;
        }
        let lines_before = self.lines.len();
        for (node, at) in messages.lost_results(id) {
            self.add_at(Priority::Rejection, at, Incident::ResponseLost(node, id));
        }
        let mut silent = SortedSet::new();
        for (node, received_at) in
            messages.requests(record.client, id).filter(|&(_, received_at)| received_at <= ended)
        {
            let has_responded = replies
                .iter()
                .any(|(from, reply)| *from == node && (received_at..=ended).contains(&reply.sent));
            if !has_responded && silent.insert(node) {
                self.add_at(Priority::Rejection, received_at, Incident::Unanswered(node, id));
            }
        }
        let Some(ServedBy { node, responded_at: Some(responded_at), .. }) = served else { return };
        let redirect = replies.iter().find(|(from, reply)| *from != node && reply.summary.kind == "refused");
        if self.lines.len() > lines_before {
            if self.detail == Detail::Full {
                let status = self.trace.status(node, responded_at);
                self.add_at(Priority::Response, responded_at, Incident::Responded(node, id, status));
            }
        } else if let Some(&(_, reply)) = redirect.filter(|_| record.operation.is_read()) {
            self.add_at(Priority::Forwarding, reply.sent, Incident::Declined { id, reply, server: node });
        }
    }

    /// Returns the holder of the lock when a leader rejected an acquire or release.
    fn blocking_holder(&self, id: OperationId, reply: &Message<'_>) -> Option<&'a Holder> {
        let (trace, record, step) =
            (self.trace, self.trace.history.record(id), self.trace.step_index(reply.position));
        let Datum::Holder(holder) = trace.fact(reply.sender()?, Property::Holder(record.key), step)? else {
            return None;
        };
        let is_blocked = record.operation == Operation::Acquire || holder.client != record.client;
        (is_blocked && trace.steps[step].after.is_leader).then_some(holder)
    }

    /// Describes a rejection, if the request carried a stale fencing token.
    fn stale_token(&self, node: NodeId, id: OperationId, reply: &'a Message<'a>) -> Option<Incident<'a>> {
        let at = reply.sent;
        let fence = Property::Fence(self.trace.history.record(id).key);
        let mut earlier = self.trace.steps.iter().rev().skip_while(|step| step.at > at);
        let (resource, seen) = earlier.find_map(|step| {
            Some((step.node()?, step.changes.iter().find(|(property, ..)| *property == fence)?.2?))
        })?;
        let sent = self.trace.messages.for_operation(id).filter(|message| message.sent <= at);
        let own = sent.filter(|message| message.sender() == Some(node));
        let token = own.filter_map(|message| carried(message, Property::Own("token"))).last()?;
        // A message and a resource may report the same token as different kinds of datum.
        let number = |datum: &Datum| datum.to_string().parse::<u64>().ok();
        (number(token)? < number(seen)?).then_some(Incident::StaleToken { id, reply, token, resource, seen })
    }

    /// Adds a line if `id` is a read whose result the responding node learned from another node.
    fn add_remote_read(&mut self, id: OperationId) {
        let trace = self.trace;
        let record = trace.history.record(id);
        let Outcome::Ok(Reply::Value(result)) = &record.outcome else { return };
        let served = trace.messages.served_by(trace.history, id).filter(|_| record.operation.is_read());
        let Some(ServedBy { node, received_at, responded_at: Some(responded_at) }) = served else { return };
        let had_result = trace
            .value(node, record.key, received_at)
            .is_some_and(|stored| stored.values().contains(&result));
        // The query is not worth reporting if the node never stores the key or the result is the initial
        // value.
        let stores_key = trace.values(node, record.key).any(|(_, datum)| datum.is_some());
        if had_result || !stores_key || trace.write_of(id).is_none() {
            return;
        }
        let response = trace.messages.for_operation(id).find_map(|message| {
            let at = message
                .arrived()
                .filter(|&at| at <= responded_at && message.receiving_peer() == Some(node))?;
            message.carries(result).then_some((message, at))
        });
        if let Some((answer, at)) = response {
            self.add_at(Priority::Forwarding, at, Incident::Queried { id, answer, result });
        }
    }

    fn add_discarded_entries(&mut self) {
        for (node, log) in self.trace.logs() {
            let mut seen = SortedSet::new();
            for &(at, id, index) in &log.discarded {
                if !self.trace.history.record(id).operation.is_read() && seen.insert(id) {
                    self.add_at(Priority::Discarded, at, Incident::Discarded { node, id, index });
                }
            }
        }
    }

    /// Adds a line for the last time that each node became leader. The initial election or
    /// appointment of a leader is omitted.
    fn add_leader_changes(&mut self) {
        let leaders = &self.trace.leaders;
        for node in self.trace.nodes() {
            let latest = leaders.iter().rfind(|leader| leader.node == node && leader.at > leaders[0].at);
            let Some(leader @ &RoleChange { at, term, .. }) = latest else { continue };
            let is_promoted = self.trace.operator_commands.contains(&(at, node));
            let election = Leadership::Elected { leader, is_promoted, voters: Vec::new(), missing: None };
            // If a leader with a higher term already existed, this change matters less to the report.
            let is_stale = leaders.iter().any(|other| other.at < at && other.term > term);
            self.add_at(if is_stale { Priority::Background } else { Priority::Leadership }, at, election);
        }
    }

    /// Adds the writes that reached a lock-protected resource late and overwrote a newer value.
    fn add_late_writes(&mut self) {
        let trace = self.trace;
        let history = trace.history;
        let mut latest: BTreeMap<(NodeId, Key), OperationId> = BTreeMap::new();
        for step in trace.early_steps().iter().filter(|step| step.after.role == "resource") {
            let (Some(node), Some(message)) = (step.node(), trace.delivered_in(step)) else { continue };
            for (property, ..) in &step.changes {
                let Property::Value(key) = *property else { continue };
                let writes_key = |id: &&OperationId| {
                    history.records.get(id.index()).is_some_and(|record| record.key == key)
                };
                let Some(&id) = message.operations.iter().find(writes_key) else { continue };
                let newer = latest
                    .insert((node, key), id)
                    .filter(|&other| history.record(id).call < history.record(other).call);
                if let Some(newer) = newer
                    && message.sender().is_some()
                {
                    self.add_at(Priority::Replication, step.at, Incident::LateWrite { id, message, newer });
                }
            }
        }
    }
}
