//! Turns what a recording tells of the store into events, so that it is drawn and told as a run's trace is: the faults of the test's
//! nemesis, and which server answered.

use anachron_history::{FaultBand, Parsed, TimeUnit, Timestamp, fault_bands};
use anachron_report::NodeName;
use anachron_trace::{Endpoint, Event, Happening, MessageId, Summary};
use anachron_vocabulary::{NodeId, OperationId, Outcome, Value, VirtualTime};

/// The servers that are known by name. None where times are not those of a trace, which counts nanoseconds from its start.
pub(super) fn servers(parsed: &Parsed) -> Vec<NodeName> {
    let history = &parsed.history;
    if history.time_unit != TimeUnit::Nanoseconds || history.origin() != Timestamp(0) {
        return Vec::new();
    }
    parsed.servers.names().iter().map(|name| NodeName { name: name.to_owned(), note: None }).collect()
}

/// The beginning and the end of each fault, and how some operations were asked and answered, in the order of time.
pub(super) fn events(
    parsed: &Parsed,
    nodes: &[NodeName],
    told: impl IntoIterator<Item = OperationId>,
) -> Vec<Event> {
    if parsed.faults.is_empty() && nodes.is_empty() {
        return Vec::new();
    }
    let event =
        |at: Timestamp, step, what| Event { time: VirtualTime(u64::try_from(at.0).unwrap_or(0)), step, what };
    let mut events: Vec<Event> = Vec::new();
    for (fault, FaultBand { from, to, name, value }) in fault_bands(&parsed.faults).into_iter().enumerate() {
        let (struck, separates) = (struck(&name, nodes), Vec::new());
        let (begins, ends) = state(&name, &struck);
        let label = if value == Value::Null { name } else { format!("{name} {value}") };
        let cuts = Vec::new();
        events.push(event(from, 0, Happening::FaultBegins { fault, label, nodes: struck, separates, cuts }));
        events.extend(begins.map(|what| event(from, 0, what)));
        if let Some(to) = to {
            events.push(event(to, 0, Happening::FaultEnds { fault }));
            events.extend(ends.map(|what| event(to, 0, what)));
        }
    }
    // The step says that an answer and the end of its operation are one thing.
    for (step, id) in (1..).zip(told) {
        events.extend(asked(parsed, nodes, id).into_iter().map(|(at, what)| event(at, step, what)));
    }
    anachron_sorted::by_key(&mut events, |event| event.time);
    events
}

/// The servers that a fault names: `cut n1, n2`.
fn struck(fault: &str, nodes: &[NodeName]) -> Vec<NodeId> {
    let named = fault.split_once(' ').map_or("", |(_, named)| named).split(", ");
    let place = |name| nodes.iter().position(|node| node.name == name).map(NodeId::from_index);
    named.filter_map(place).collect()
}

/// What a fault of a lab does to its server at its beginning, and at its end.
fn state(fault: &str, struck: &[NodeId]) -> (Option<Happening>, Option<Happening>) {
    match (fault.split_once(' '), struck) {
        (Some(("kill", _)), &[node]) => {
            (Some(Happening::Crashed { node, lost_records: 0 }), Some(Happening::Booted { node, boot: 2 }))
        }
        (Some(("pause", _)), &[node]) => {
            (Some(Happening::Paused { node }), Some(Happening::Resumed { node }))
        }
        _ => (None, None),
    }
}

/// An operation from its call to its end, with the message of the server that answered. It left no later than it came.
fn asked(parsed: &Parsed, nodes: &[NodeName], id: OperationId) -> Vec<(Timestamp, Happening)> {
    let record = parsed.history.record(id);
    let (client, message) = (record.client, MessageId(u64::from(id.0)));
    let call = Happening::Call { client, id, key: record.key, operation: record.operation.clone() };
    let mut events = vec![(record.call, call)];
    let Some(end) = record.end else { return events };
    if let Some(node) = parsed.servers.of(id)
        && node.index() < nodes.len()
        && matches!(record.outcome, Outcome::Ok(_))
    {
        let sent = Happening::Sent {
            message,
            from: Endpoint::Node(node),
            to: Endpoint::Client(client),
            label: "response".to_owned(),
            summary: Summary::default(),
            operations: vec![id],
        };
        events.extend([(end, sent), (end, Happening::Delivered { message })]);
    }
    events.push((end, Happening::Return { client, id, outcome: record.outcome.clone() }));
    events
}
