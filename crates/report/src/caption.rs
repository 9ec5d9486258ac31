//! Fills in a caption's placeholders from a run: `C reads {C#1}` becomes `C reads 5`.

use std::cell::LazyCell;

use anachron_node::Naming as _;
use anachron_vocabulary::{
    CaptionSegment, ClientId, Key, NodeId, Operation, OperationFact, OperationId, Outcome, Placeholder,
    Reply, Step, Value, VirtualDuration, VirtualTime,
};

use crate::describe::{format_virtual_time, round_time};
use crate::style::Style;
use crate::text::{escape, format_value, truncate};
use crate::timeline::TimelineInput;
use crate::trace_index::TraceIndex;

/// The width at which values are truncated.
const MAX_VALUE_WIDTH: usize = 40;

/// Returns the caption with its placeholders filled in.
pub(crate) fn fill_caption(segments: &[CaptionSegment], input: &TimelineInput<'_>) -> String {
    // Most captions have no placeholders and do not need the index.
    let trace = LazyCell::new(|| {
        TraceIndex::new(input.history, input.events, input.nodes, Vec::new(), VirtualTime::MAX)
    });
    let render = |segment: &CaptionSegment| match segment {
        CaptionSegment::Text(text) => text.clone(),
        CaptionSegment::Blank(Placeholder::Operation { client, number, fact }) => {
            match nth_operation(input, *client, *number) {
                Some(id) => describe_fact(input, id, *fact, &trace),
                None => "nothing (no request was sent)".to_owned(),
            }
        }
        CaptionSegment::Blank(Placeholder::Holds { node, at }) => stored_values(input, &trace, *node, *at),
        CaptionSegment::Blank(Placeholder::Leader { at }) => leader_name(input, &trace, *at),
    };
    segments.iter().map(render).collect()
}

/// Returns a client's `number`-th operation, counting from 1.
fn nth_operation(input: &TimelineInput<'_>, client: ClientId, number: usize) -> Option<OperationId> {
    let mut ids: Vec<OperationId> =
        input.history.iter().filter(|(_, record)| record.client == client).map(|(id, _)| id).collect();
    anachron_sorted::by_key(&mut ids, |&id| (input.history.record(id).call, id));
    ids.get(number.checked_sub(1)?).copied()
}

fn describe_fact(
    input: &TimelineInput<'_>,
    id: OperationId,
    fact: OperationFact,
    trace: &TraceIndex<'_>,
) -> String {
    let record = input.history.record(id);
    let time = |nanoseconds: i64| VirtualTime(round_time(u64::try_from(nanoseconds).unwrap_or(0)));
    match fact {
        OperationFact::Answer => describe_result(input, id),
        OperationFact::When => record
            .returned()
            .map_or_else(|| "never".to_owned(), |end| format_virtual_time(time(end.0), input.style)),
        OperationFact::Took => record.returned().map_or_else(
            || "forever".to_owned(),
            |end| VirtualDuration(time(end.0 - record.call.0).0).to_string(),
        ),
        OperationFact::By => {
            let served = trace.messages.served_by(input.history, id);
            match served.filter(|served| served.responded_at.is_some()) {
                Some(served) => escape(&trace.names().node(served.node), input.style),
                None => "no node".to_owned(),
            }
        }
        OperationFact::Stamp => {
            trace.clock_of(id).map_or_else(|| "no timestamp".to_owned(), |clock| clock.format(&trace.names()))
        }
    }
}

/// Describes an operation's result, for use in a caption. For a read or dequeue, the text completes "the
/// client gets ...". For other operations, it completes "the request is ...".
fn describe_result(input: &TimelineInput<'_>, id: OperationId) -> String {
    let record = input.history.record(id);
    let is_query = record.operation.is_read() || record.operation == Operation::Dequeue;
    match &record.outcome {
        Outcome::Unknown if is_query => "no response".to_owned(),
        Outcome::Unknown => "never acknowledged".to_owned(),
        Outcome::Failed if is_query => "an error".to_owned(),
        Outcome::Failed => "rejected with an error".to_owned(),
        Outcome::Ok(Reply::Value(_) | Reply::Done) if record.operation == Operation::Acquire => {
            "granted".to_owned()
        }
        Outcome::Ok(Reply::Value(Value::List(results)))
            if let Operation::Transaction(steps) = &record.operation =>
        {
            if is_query {
                describe_reads(steps, results, input.style)
            } else {
                "acknowledged".to_owned()
            }
        }
        Outcome::Ok(Reply::Value(Value::Null)) => "nothing".to_owned(),
        Outcome::Ok(Reply::Value(result)) => {
            truncate(&format_value(result, input.style), MAX_VALUE_WIDTH, input.style)
        }
        Outcome::Ok(Reply::Answer(answer)) if is_query => answer.to_string(),
        Outcome::Ok(Reply::Answer(answer)) if matches!(record.operation, Operation::CompareAndSet { .. }) => {
            (if *answer { "successful" } else { "unsuccessful" }).to_owned()
        }
        Outcome::Ok(Reply::Answer(true) | Reply::Done) => "acknowledged".to_owned(),
        Outcome::Ok(Reply::Answer(false)) => "rejected".to_owned(),
    }
}

/// Formats a read-only transaction's results: `alice=on, bob=off`, or just the value if it has a single step.
fn describe_reads(steps: &[Step], results: &[Value], style: Style) -> String {
    let show = |result: &Value| truncate(&format_value(result, style), MAX_VALUE_WIDTH, style);
    if let ([_], [only]) = (steps, results) {
        return show(only);
    }
    let assignment = |(step, result)| format!("{}={}", escape(Step::register(step), style), show(result));
    steps.iter().zip(results).map(assignment).collect::<Vec<_>>().join(", ")
}

/// Describes the values that a node stores, with their keys if the history has several.
fn stored_values(input: &TimelineInput<'_>, trace: &TraceIndex<'_>, node: NodeId, at: VirtualTime) -> String {
    let keys = &input.history.keys;
    let describe_key = |key: Key| {
        let mut values = trace.value(node, key, at).filter(|_| !trace.status(node, at).down)?.values();
        anachron_sorted::ascending(&mut values);
        let values: Vec<String> =
            values.into_iter().map(|stored| format_value(stored, input.style)).collect();
        let text = match values.as_slice() {
            [] => return None,
            [only] => only.clone(),
            several => format!("[{}]", several.join(", ")),
        };
        Some(if keys.len() > 1 {
            format!("{} = {text}", escape(input.history.key_name(key), input.style))
        } else {
            text
        })
    };
    let texts: Vec<String> =
        (0..keys.len()).filter_map(|index| describe_key(Key::from_index(index))).collect();
    if texts.is_empty() { "nothing".to_owned() } else { texts.join(", ") }
}

/// Returns the name of the active leader with the highest term, or "no node" if there is none.
fn leader_name(input: &TimelineInput<'_>, trace: &TraceIndex<'_>, at: VirtualTime) -> String {
    let statuses = trace.nodes().map(|node| (trace.status(node, at), node));
    let newest = statuses
        .filter(|(status, _)| status.is_active_leader())
        .map(|(status, node)| (status.term, node))
        .max();
    newest.map_or_else(|| "no node".to_owned(), |(_, node)| escape(&trace.names().node(node), input.style))
}
