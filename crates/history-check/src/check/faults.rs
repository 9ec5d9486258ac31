//! Converts a recorded history's nemesis faults and responding nodes to trace events, so that reports show them as they do
//! for a simulated run.

use anachron_formats::{FaultBand, Parsed, fault_bands};
use anachron_history::{TimeUnit, Timestamp};
use anachron_report::NodeName;
use anachron_trace::{Endpoint, Event, EventKind, MessageId, Summary};
use anachron_vocabulary::{NodeId, OperationId, Outcome, Value, VirtualTime};

use super::grudge::describe_partition;

/// Returns the nodes that the history names. The list is empty unless the history's timestamps count nanoseconds from
/// zero, as those of a trace do.
pub(super) fn nodes(parsed: &Parsed) -> Vec<NodeName> {
    let history = &parsed.history;
    if history.time_unit != TimeUnit::Nanoseconds || history.origin() != Timestamp(0) {
        return Vec::new();
    }
    // A `NodeId` has 16 bits, so any further nodes are omitted.
    let names = parsed.servers.names().iter().take(usize::from(u16::MAX) + 1);
    names.map(|name| NodeName { name: name.to_owned(), note: None }).collect()
}

/// Returns the start and end of each fault, and the events of the given operations, in time order. Returns no
/// events if there are neither faults nor nodes.
pub(super) fn events(
    parsed: &Parsed,
    nodes: &[NodeName],
    operations: impl FnOnce() -> Vec<OperationId>,
) -> Vec<Event> {
    if parsed.faults.is_empty() && nodes.is_empty() {
        return Vec::new();
    }
    let event = |at: Timestamp, step, kind| Event {
        time: VirtualTime(u64::try_from(at.0).unwrap_or(0)),
        step,
        what: kind,
    };
    let mut events: Vec<Event> = Vec::new();
    for (fault, FaultBand { from, to, name, value }) in fault_bands(&parsed.faults).into_iter().enumerate() {
        let (targets, separates) = (targets(&name, nodes), Vec::new());
        let (begins, ends) = state_changes(&name, &targets);
        let label = match value {
            Value::Null => name,
            _ => describe_partition(&value.to_string()).unwrap_or_else(|| format!("{name} {value}")),
        };
        let cuts = Vec::new();
        events.push(event(from, 0, EventKind::FaultBegins { fault, label, nodes: targets, separates, cuts }));
        events.extend(begins.map(|kind| event(from, 0, kind)));
        if let Some(to) = to {
            events.push(event(to, 0, EventKind::FaultEnds { fault }));
            events.extend(ends.map(|kind| event(to, 0, kind)));
        }
    }
    // A response and the return that it causes share a step.
    for (step, id) in (1..).zip(operations()) {
        events
            .extend(operation_events(parsed, nodes, id).into_iter().map(|(at, kind)| event(at, step, kind)));
    }
    anachron_sorted::by_key(&mut events, |event| event.time);
    events
}

/// Returns the nodes that a fault's name lists, as in `cut n1, n2`.
fn targets(fault: &str, nodes: &[NodeName]) -> Vec<NodeId> {
    let names = fault.split_once(' ').map_or("", |(_, names)| names).split(", ");
    let find = |name| nodes.iter().position(|node| node.name == name).map(NodeId::from_index);
    names.filter_map(find).collect()
}

/// Returns the target node's events at the start and at the end of a `kill` or `pause` fault.
fn state_changes(fault: &str, targets: &[NodeId]) -> (Option<EventKind>, Option<EventKind>) {
    match (fault.split_once(' '), targets) {
        (Some(("kill", _)), &[node]) => {
            (Some(EventKind::Crashed { node, lost_records: 0 }), Some(EventKind::Booted { node, boot: 2 }))
        }
        (Some(("pause", _)), &[node]) => {
            (Some(EventKind::Paused { node }), Some(EventKind::Resumed { node }))
        }
        _ => (None, None),
    }
}

/// Returns an operation's call and, if it ended, its return. A successful operation on a known node also has a
/// response message. The time at which the response was sent is unknown, so its arrival time is used instead.
fn operation_events(parsed: &Parsed, nodes: &[NodeName], id: OperationId) -> Vec<(Timestamp, EventKind)> {
    let record = parsed.history.record(id);
    let (client, message) = (record.client, MessageId(u64::from(id.0)));
    let call = EventKind::Call { client, id, key: record.key, operation: record.operation.clone() };
    let mut events = vec![(record.call, call)];
    let Some(end) = record.end else { return events };
    if let Some(node) = parsed.servers.get(id)
        && node.index() < nodes.len()
        && matches!(record.outcome, Outcome::Ok(_))
    {
        let sent = EventKind::Sent {
            message,
            from: Endpoint::Node(node),
            to: Endpoint::Client(client),
            label: "response".to_owned(),
            summary: Summary::default(),
            operations: vec![id],
        };
        events.extend([(end, sent), (end, EventKind::Delivered { message })]);
    }
    events.push((end, EventKind::Return { client, id, outcome: record.outcome.clone() }));
    events
}
