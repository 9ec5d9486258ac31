//! Finds the server that handled each operation, and the error with which it ended.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::{History, Record};
use anachron_node::Summary;
use anachron_trace::{Endpoint, Event, EventKind, Loss, MessageId};
use anachron_vocabulary::{NodeId, OperationId, Outcome, VirtualTime};
use serde_json::Value as Json;

use crate::hosts::PacketRecord;

/// The greatest difference between the recorded time of a call and the time of its first packet, in nanoseconds.
const MAX_SEND_DELAY: u64 = 500_000;

/// What the client recorded about an operation besides its result.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct Annotation {
    pub(super) node: Option<String>,
    pub(super) error: Option<String>,
}

/// Returns the annotation of each operation of `history`, which was parsed from the JSON lines of `text`.
pub(super) fn annotations(text: &str, history: &History) -> Vec<Annotation> {
    let plain = |json: &Json| json.as_str().map_or_else(|| json.to_string(), str::to_owned);
    let mut clients: BTreeMap<String, Vec<Annotation>> = BTreeMap::new();
    for line in text.lines().filter_map(|line| serde_json::from_str::<Json>(line).ok()) {
        let field = |name: &str| line.get(name).filter(|value| !value.is_null()).map(plain);
        let Some(client) = field("client").or_else(|| field("process")) else { continue };
        let operations = clients.entry(client).or_default();
        if field("event").or_else(|| field("type")).is_none_or(|kind| kind == "call" || kind == "invoke") {
            operations.push(Annotation::default());
        }
        if let Some(last) = operations.last_mut() {
            last.node = field("node").or(last.node.take());
            last.error = field("error").or_else(|| field("note"));
        }
    }
    let mut ids: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (id, record) in history.iter() {
        ids.entry(history.client_name(record.client)).or_default().push(id.index());
    }
    let mut annotations = vec![Annotation::default(); history.records.len()];
    for (client, mut ids) in ids {
        // Some formats omit operations, in which case the lines cannot be matched by position.
        let Some(recorded) = clients.remove(client).filter(|recorded| recorded.len() == ids.len()) else {
            continue;
        };
        anachron_sorted::by_key(&mut ids, |&id| history.records[id].call);
        for (id, mut annotation) in ids.into_iter().zip(recorded) {
            annotation.error.take_if(|_| matches!(history.records[id].outcome, Outcome::Ok(_)));
            annotations[id] = annotation;
        }
    }
    annotations
}

/// Returns the time by which an event may follow its timestamp, because the client has rounded that down to milliseconds or
/// microseconds.
pub(super) fn resolution(history: &History) -> u64 {
    let times = || history.records.iter().flat_map(|record| [Some(record.call), record.end]).flatten();
    let is_step = |step: &u64| {
        times().zip(times().skip(1)).all(|(left, right)| left.0.abs_diff(right.0).is_multiple_of(*step))
    };
    [1_000_000, 1_000].into_iter().find(is_step).unwrap_or(0)
}

/// The packets between the client's host and the servers. Times are relative to the start of the history.
pub(super) struct Servers<'a> {
    /// The packets that open a connection or carry data to a server.
    requests: Vec<(u64, &'a PacketRecord)>,
    /// The delivered packets that carry data to the client.
    responses: Vec<(u64, &'a PacketRecord)>,
    /// The [`resolution`] of the history.
    resolution: u64,
}

/// An operation's request to a server, and the response.
pub(super) struct Exchange {
    pub(super) server: NodeId,
    is_delivered: bool,
    responded: Option<u64>,
}

impl<'a> Servers<'a> {
    /// Indexes the traffic of `hosts` hosts, of which the last runs the client.
    pub(super) fn new(
        traffic: &'a [PacketRecord],
        start: VirtualTime,
        hosts: usize,
        resolution: u64,
    ) -> Self {
        let (mut requests, mut responses, mut connections) = (Vec::new(), Vec::new(), BTreeSet::new());
        for packet in traffic {
            let [is_request, is_response] = packet.hosts.map(|host| host.index() + 1 == hosts);
            let is_new = is_request && connections.insert((packet.hosts, packet.ports));
            let Some(time) = packet.sent.0.checked_sub(start.0) else { continue };
            if is_request && (is_new || packet.length > 0) {
                requests.push((time, packet));
            } else if is_response && packet.length > 0 && packet.is_delivered {
                responses.push((time, packet));
            }
        }
        Self { requests, responses, resolution }
    }

    /// Returns the exchange with the server at index `named` or else with the receiver of the packet that the client sent
    /// closest to the call. Returns `None` if there is no such packet, or if packets to several servers are equally close.
    pub(super) fn exchange(&self, record: &Record, named: Option<usize>) -> Option<Exchange> {
        let call = u64::try_from(record.call.0).ok()?;
        let end = record.end.map_or(u64::MAX, |end| end.0.unsigned_abs() + self.resolution);
        let near = between(
            &self.requests,
            call.saturating_sub(MAX_SEND_DELAY),
            end.min(call + MAX_SEND_DELAY.max(self.resolution)),
        );
        let near =
            || near.iter().filter(|(_, packet)| named.is_none_or(|named| packet.hosts[1].index() == named));
        let distance = near().map(|(time, _)| time.abs_diff(call)).min();
        let mut closest =
            near().filter(|(time, _)| Some(time.abs_diff(call)) == distance).map(|(_, packet)| *packet);
        let request = closest.next();
        let server = named.map(NodeId::from_index).or(request.map(|packet| packet.hosts[1]))?;
        if closest.any(|packet| packet.hosts[1] != server) {
            return None;
        }
        let is_reply = |packet: &PacketRecord| {
            packet.hosts[0] == server && request.is_none_or(|request| packet.ports[1] == request.ports[0])
        };
        let responses = if record.returned().is_some() { between(&self.responses, call, end) } else { &[] };
        let responded = responses
            .iter()
            .rfind(|(_, packet)| is_reply(packet))
            .map(|(time, _)| (end - self.resolution).min(*time));
        // A result without a reply on this connection came from another server.
        if named.is_none() && responded.is_none() && matches!(record.outcome, Outcome::Ok(_)) {
            return None;
        }
        let is_delivered = responded.is_some() || request.is_none_or(|packet| packet.is_delivered);
        Some(Exchange { server, is_delivered, responded })
    }
}

fn between<T>(packets: &[(u64, T)], from: u64, to: u64) -> &[(u64, T)] {
    let rest = &packets[packets.partition_point(|(time, _)| *time < from)..];
    &rest[..rest.partition_point(|(time, _)| *time <= to)]
}

impl Exchange {
    /// Returns the request and the response as the events of a trace. Packets have no time of arrival, so the request is
    /// taken to travel as long as the response.
    pub(super) fn events(&self, id: OperationId, record: &Record) -> Vec<Event> {
        let call = record.call.0.unsigned_abs();
        let end = record.end.map_or(call, |end| end.0.unsigned_abs());
        let (client, server) = (Endpoint::Client(record.client), Endpoint::Node(self.server));
        let [request, response] = [0, 1].map(|offset| MessageId(2 * id.index() as u64 + offset));
        let sent = |message, from, to, kind: &'static str| EventKind::Sent {
            message,
            from,
            to,
            label: kind.to_owned(),
            summary: Summary::new(kind),
            operations: vec![id],
        };
        let arrival = if self.is_delivered {
            EventKind::Delivered { message: request }
        } else {
            EventKind::Lost { message: request, why: Loss::Dropped }
        };
        let arrived = self.responded.map_or(call, |responded| responded.min(call + (end - responded)));
        let mut events = vec![(call, sent(request, client, server, "request")), (arrived, arrival)];
        if let Some(responded) = self.responded {
            let kind = if matches!(record.outcome, Outcome::Ok(_)) { "response" } else { "refused" };
            events.extend([
                (responded, sent(response, server, client, kind)),
                (end, EventKind::Delivered { message: response }),
                (end, EventKind::Return { client: record.client, id, outcome: record.outcome.clone() }),
            ]);
        }
        events.into_iter().map(|(time, what)| Event { time: VirtualTime(time), step: 0, what }).collect()
    }
}

/// Puts each return in the step of the delivery before it, which is its response.
pub(super) fn join_steps(events: &mut [Event]) {
    for index in 1..events.len() {
        if matches!(events[index].what, EventKind::Return { .. }) {
            events[index].step = events[index - 1].step;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn annotations_follow_each_clients_calls() {
        let text = r#"{"event": "call", "client": 0, "f": "write", "arg": 1, "call": 0}
{"event": "call", "client": "b", "f": "write", "arg": 2, "call": 1}
{"event": "return", "client": "b", "outcome": "unknown", "error": "connection reset", "return": 2}
{"event": "return", "client": 0, "node": "db2", "return": 3}
{"event": "call", "client": 0, "f": "write", "arg": 3, "call": 4}
{"event": "return", "client": 0, "outcome": "fail", "note": "deadlock", "return": 5}"#;
        let history = anachron_formats::parse(text.as_bytes(), None).unwrap().history;
        let mut found: Vec<_> =
            history.records.iter().map(|record| record.call).zip(annotations(text, &history)).collect();
        found.sort_by_key(|(call, _)| *call);
        let found: Vec<_> =
            found.iter().map(|(_, found)| (found.node.as_deref(), found.error.as_deref())).collect();
        assert_eq!(found, [(Some("db2"), None), (None, Some("connection reset")), (None, Some("deadlock"))]);
    }
}
