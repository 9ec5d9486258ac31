//! Draws a run as a small SVG timeline for the scenario catalogue.
//!
//! A thumbnail has a few operations around the anomaly, their messages, each node's status and the network
//! faults. It preserves the order of events but not their durations. Its colours come from the site's stylesheet.

use anachron_history::Record;
use anachron_report::{Contradiction, ReportInput, Style, Tone, text};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{ClientId, Endpoint, OperationId, Outcome};

use super::markdown::escape;

const WIDTH: usize = 320;
const HEIGHT: usize = 168;
/// The horizontal extent of the lanes. Their names are to the left.
const LEFT: usize = 58;
const RIGHT: usize = WIDTH - 12;
/// The approximate width of a character in an operation's label.
const CHARACTER_WIDTH: usize = 7;

const MAX_OPERATIONS: usize = 5;
const MAX_CLIENTS: usize = 4;
const MAX_NODES: usize = 5;
/// The maximum number of messages drawn per operation. It applies separately to messages between nodes and to client messages.
const MAX_MESSAGES: usize = 4;
/// The maximum number of fault starts, fault ends, node boots and operator commands, in total, that get their own
/// position on the time axis.
const MAX_CHANGES: usize = 10;

struct Operation<'a> {
    id: OperationId,
    record: &'a Record,
    tone: Tone,
    /// Empty unless the operation is highlighted.
    label: String,
}

impl Operation<'_> {
    fn end(&self) -> i64 {
        self.record.end.map_or(i64::MAX, |end| end.0)
    }
}

struct Message {
    from: Endpoint,
    to: Endpoint,
    sent: i64,
    arrival: i64,
    is_lost: bool,
    tone: Tone,
}

/// Returns an `<svg>` element that summarizes the run.
pub(super) fn thumbnail(input: &ReportInput<'_>) -> String {
    let operations = select_operations(input);
    let clients: SortedSet<ClientId> = operations.iter().map(|operation| operation.record.client).collect();
    let lanes = Lanes { clients: clients.into_iter().collect(), nodes: input.nodes.len().min(MAX_NODES) };
    let messages: Vec<Message> =
        operations.iter().flat_map(|operation| messages_of(operation, input.events)).collect();
    let axis = Axis::new(&operations, &messages, input.events);

    let mut shapes = network_faults(input.events, &lanes, &axis);
    for (lane, client) in lanes.clients.iter().enumerate() {
        let y = lanes.y(lane);
        shapes.push(lane_name(input.history.clients.name(client.0), y));
        shapes.push(format!("<path class=\"t-lane\" d=\"M{LEFT} {y}H{RIGHT}\"/>"));
    }
    for (index, node) in input.nodes.iter().take(lanes.nodes).enumerate() {
        let y = lanes.y(lanes.clients.len() + index);
        shapes.push(lane_name(&node.name, y));
        shapes.extend(status_bars(index, input.events, &axis, y));
    }
    shapes.extend(messages.iter().filter_map(|message| draw_message(message, &lanes, &axis)));
    // Draw the highlighted operations last, so that nothing covers them.
    shapes.extend(operations.iter().rev().filter_map(|operation| draw_operation(operation, &lanes, &axis)));
    format!(
        "<svg class=\"thumbnail\" viewBox=\"0 0 {WIDTH} {HEIGHT}\" width=\"{WIDTH}\" height=\"{HEIGHT}\" \
         aria-hidden=\"true\">{}</svg>",
        shapes.concat()
    )
}

/// Selects the operations to draw, with the most important first.
fn select_operations<'a>(input: &ReportInput<'a>) -> Vec<Operation<'a>> {
    let (history, contradiction) = (input.history, input.contradiction());
    let counterexample = if input.explanation.is_some() { contradiction.numbered } else { &[] };
    let unsuccessful = history.iter().find(|(_, record)| !matches!(record.outcome, Outcome::Ok(_)));
    // Without a violation, the point of a scenario is usually a request that did not succeed.
    let focus = counterexample.last().copied().or(unsuccessful.map(|(id, _)| id));
    let focus_time = focus.map_or(0, |id| history.record(id).call.0);
    let tone = |id: OperationId| match contradiction.tone(id) {
        // A dependency cycle has no single anomalous operation.
        Tone::Plain if contradiction.wrong.is_none() && counterexample.contains(&id) => Tone::Got,
        Tone::Plain if focus == Some(id) => Tone::Got,
        tone => tone,
    };
    let mut candidates: Vec<(OperationId, &Record)> = history.iter().collect();
    anachron_sorted::by_key(&mut candidates, |&(id, record)| {
        (tone(id) == Tone::Plain, !counterexample.contains(&id), record.call.0.abs_diff(focus_time))
    });
    let mut clients = SortedSet::new();
    candidates.retain(|(_, record)| {
        clients.contains(&record.client) || clients.len() < MAX_CLIENTS && clients.insert(record.client)
    });
    let operations = candidates.into_iter().take(MAX_OPERATIONS).map(|(id, record)| {
        let tone = tone(id);
        let label = if tone == Tone::Plain { String::new() } else { label(id, record, &contradiction) };
        Operation { id, record, tone, label }
    });
    operations.collect()
}

/// Returns a label such as `read 5`. A value that does not fit is omitted.
fn label(id: OperationId, record: &Record, contradiction: &Contradiction<'_>) -> String {
    let values = [(contradiction.wrong, contradiction.got), (contradiction.missed, contradiction.due)];
    let value = values.into_iter().find(|(operation, _)| *operation == Some(id)).and_then(|(_, value)| value);
    let detail = match record.outcome {
        Outcome::Ok(_) => value.map(|value| text::format_value(value, Style::default())),
        Outcome::Failed => Some("failed".to_owned()),
        Outcome::Unknown => Some("timeout".to_owned()),
    };
    let verb = record.operation.name();
    match detail {
        Some(detail) if verb.len() + text::width(&detail) < 14 => format!("{verb} {detail}"),
        _ => verb.to_owned(),
    }
}

/// Returns the first message on each link that carries the operation or its response, within the limit of [`MAX_MESSAGES`].
/// Returns no messages unless the operation is highlighted.
fn messages_of(operation: &Operation<'_>, events: &[Event]) -> Vec<Message> {
    if operation.tone == Tone::Plain {
        return Vec::new();
    }
    let (mut in_flight, mut messages) = (SortedMap::new(), Vec::new());
    let (mut node_links, mut client_links) = (Vec::new(), Vec::new());
    for event in events {
        match &event.what {
            EventKind::Sent { message, from, to, operations, .. } if operations.contains(&operation.id) => {
                let is_internal = matches!((from, to), (Endpoint::Node(_), Endpoint::Node(_)));
                let links = if is_internal { &mut node_links } else { &mut client_links };
                if links.len() < MAX_MESSAGES && !links.contains(&(*from, *to)) {
                    links.push((*from, *to));
                    in_flight.insert(*message, (*from, *to, time_of(event)));
                }
            }
            EventKind::Delivered { message } | EventKind::Lost { message, .. } => {
                messages.extend(in_flight.remove(message).map(|(from, to, sent)| Message {
                    from,
                    to,
                    sent,
                    arrival: time_of(event),
                    is_lost: matches!(event.what, EventKind::Lost { .. }),
                    tone: operation.tone,
                }));
            }
            _ => {}
        }
    }
    messages
}

fn time_of(event: &Event) -> i64 {
    i64::try_from(event.time.0).unwrap_or(i64::MAX)
}

/// The rows of a thumbnail: the clients, then the first `nodes` nodes.
struct Lanes {
    clients: Vec<ClientId>,
    nodes: usize,
}

impl Lanes {
    fn spacing(&self) -> usize {
        ((HEIGHT - 20) / (self.clients.len() + self.nodes).max(1)).min(30)
    }

    fn y(&self, lane: usize) -> usize {
        let height = self.spacing() * (self.clients.len() + self.nodes).saturating_sub(1);
        (HEIGHT - height) / 2 + lane * self.spacing()
    }

    /// Returns the position of an endpoint's lane, if it has one.
    fn y_of(&self, endpoint: Endpoint) -> Option<usize> {
        let lane = match endpoint {
            Endpoint::Client(client) => self.clients.iter().position(|&other| other == client)?,
            Endpoint::Node(node) if node.index() < self.nodes => self.clients.len() + node.index(),
            Endpoint::Node(_) => return None,
        };
        Some(self.y(lane))
    }
}

/// The x coordinate of each time at which something is drawn. The times are evenly spaced, except where a label needs room.
struct Axis(SortedMap<i64, usize>);

impl Axis {
    fn new(operations: &[Operation<'_>], messages: &[Message], events: &[Event]) -> Self {
        let mut times: SortedSet<i64> =
            operations.iter().flat_map(|operation| [operation.record.call.0, operation.end()]).collect();
        let (first, last) = (times.first().copied().unwrap_or(0), times.last().copied().unwrap_or(i64::MAX));
        times.extend(messages.iter().flat_map(|message| [message.sent, message.arrival]));
        let is_change = |event: &&Event| {
            matches!(
                event.what,
                EventKind::FaultBegins { .. }
                    | EventKind::FaultEnds { .. }
                    | EventKind::Booted { .. }
                    | EventKind::Operator { .. }
            )
        };
        let changes = events.iter().filter(is_change).map(time_of);
        times.extend(changes.filter(|time| (first..last).contains(time)).take(MAX_CHANGES));

        let lay_out = |step: usize| {
            let (mut positions, mut x) = (SortedMap::new(), 0);
            for &time in &times {
                let ending = operations.iter().filter(|operation| operation.end() == time);
                let label_ends = ending.filter_map(|operation| {
                    let start = positions.get(&operation.record.call.0)?;
                    Some(start + text::width(&operation.label) * CHARACTER_WIDTH + 12)
                });
                x = label_ends.fold(x + step, usize::max);
                positions.insert(time, x);
            }
            (positions, x + step)
        };
        let span = RIGHT - LEFT;
        let fitting = (2..span).rev().map(lay_out).find(|(_, width)| *width <= span);
        let (positions, width) = fitting.unwrap_or_else(|| lay_out(1));
        Self(positions.into_iter().map(|(time, x)| (time, LEFT + x * span / width)).collect())
    }

    /// Returns the x coordinate of the first drawn time that is not before `time`, or the left or right edge if `time` is
    /// outside the axis.
    fn x(&self, time: i64) -> usize {
        match self.0.first_key_value() {
            Some((&first, _)) if time < first => LEFT,
            _ => self.0.range(time..).next().map_or(RIGHT, |(_, &x)| x),
        }
    }
}

fn lane_name(name: &str, y: usize) -> String {
    let style = Style::default();
    let name = text::truncate(&text::escape(name, style), 8, style);
    format!("<text class=\"t-name\" x=\"{}\" y=\"{}\">{}</text>", LEFT - 6, y + 4, escape(&name))
}

/// Draws a node's lane as one bar for each interval in which it is a leader, a follower, or not running.
fn status_bars(index: usize, events: &[Event], axis: &Axis, y: usize) -> Vec<String> {
    // Of several changes at one position, only the last is kept.
    let mut changes = SortedMap::from([(LEFT, "t-node")]);
    let mut role = "t-node";
    for event in events {
        let class = match event.what {
            EventKind::Role { node, leads, .. } if node.index() == index => {
                role = if leads { "t-leader" } else { "t-node" };
                role
            }
            EventKind::Crashed { node, .. } if node.index() == index => {
                role = "t-node";
                "t-down"
            }
            EventKind::Paused { node } if node.index() == index => "t-down",
            EventKind::Booted { node, .. } | EventKind::Resumed { node } if node.index() == index => role,
            _ => continue,
        };
        changes.insert(axis.x(time_of(event)), class);
    }
    changes.remove(&RIGHT);
    let mut bars: Vec<(usize, &str)> = changes.into_iter().collect();
    bars.dedup_by_key(|(_, class)| *class);
    let ends = bars.iter().skip(1).map(|&(x, _)| x).chain([RIGHT]);
    let bar = |(&(start, class), end): (&(usize, &str), usize)| {
        format!("<path class=\"{class}\" d=\"M{start} {y}H{end}\"/>")
    };
    bars.iter().zip(ends).map(bar).collect()
}

/// Draws a line between adjacent lanes for as long as a fault disconnects their nodes.
fn network_faults(events: &[Event], lanes: &Lanes, axis: &Axis) -> Vec<String> {
    let mut segments = SortedSet::new();
    for (position, event) in events.iter().enumerate() {
        let EventKind::FaultBegins { fault, cuts, .. } = &event.what else { continue };
        let end = events[position..].iter().find(|end| end.what == EventKind::FaultEnds { fault: *fault });
        let (start, end) = (axis.x(time_of(event)), end.map_or(RIGHT, |end| axis.x(time_of(end))));
        let adjacent = cuts.iter().filter(|(from, to)| start < end && from.index().abs_diff(to.index()) == 1);
        let lower_lanes = adjacent.filter_map(|&(from, to)| lanes.y_of(Endpoint::Node(from.max(to))));
        segments.extend(lower_lanes.map(|y| (start, end, y - lanes.spacing() / 2)));
    }
    let line = |(start, end, y)| format!("<path class=\"t-cut\" d=\"M{start} {y}H{end}\"/>");
    segments.into_iter().map(line).collect()
}

/// Draws a message as a line. A lost message ends in a cross just before the receiver's lane.
fn draw_message(message: &Message, lanes: &Lanes, axis: &Axis) -> Option<String> {
    let (x1, y1) = (axis.x(message.sent), lanes.y_of(message.from)?);
    let (x2, y2) = (axis.x(message.arrival), lanes.y_of(message.to)?);
    let rest = if message.is_lost {
        let y = if y1 < y2 { y2 - lanes.spacing() / 2 } else { y2 + lanes.spacing() / 2 };
        format!("{x2} {y}m-3-3l6 6m0-6l-6 6")
    } else {
        format!("{x2} {y2}")
    };
    Some(format!("<path class=\"t-message t-{}\" d=\"M{x1} {y1}L{rest}\"/>", tone_name(message.tone)))
}

fn draw_operation(operation: &Operation<'_>, lanes: &Lanes, axis: &Axis) -> Option<String> {
    let y = lanes.y_of(Endpoint::Client(operation.record.client))?;
    let start = axis.x(operation.record.call.0);
    let width = axis.x(operation.end()).saturating_sub(start).max(6);
    let (height, label) = match operation.label.as_str() {
        "" => (10, String::new()),
        label => (18, format!("<text x=\"{}\" y=\"{}\">{}</text>", start + width / 2, y + 4, escape(label))),
    };
    Some(format!(
        "<rect class=\"t-{}\" x=\"{start}\" y=\"{}\" width=\"{width}\" height=\"{height}\" rx=\"5\"/>{label}",
        tone_name(operation.tone),
        y - height / 2
    ))
}

fn tone_name(tone: Tone) -> &'static str {
    if tone == Tone::Plain { "plain" } else { tone.name() }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicBool;

    use anachron_loader::Source;

    use super::*;
    use crate::with_run;

    fn draw(id: &str, variant: Option<&str>) -> String {
        let source = Source::load(id).expect("a built-in scenario");
        with_run(&source, variant, &AtomicBool::new(false), |report| Ok(thumbnail(&report.report_input())))
            .expect("the scenario runs")
    }

    #[test]
    fn shows_the_anomaly_and_its_faults() {
        let svg = draw("lost-acked-write-on-failover", None);
        for part in [">write 10<", ">read 5<", "t-want", "t-got", "t-leader", "t-down", "t-cut"] {
            assert!(svg.contains(part), "{part} is missing from {svg}");
        }
        assert!(svg.len() < 3000, "{} bytes", svg.len());
    }

    #[test]
    fn highlights_nothing_if_every_operation_succeeds_and_is_valid() {
        let svg = draw("lamport-1-5-1", Some("abd"));
        assert!(svg.contains("t-plain") && !svg.contains("t-got"), "{svg}");
    }
}
