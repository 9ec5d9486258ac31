//! Lists the messages of an interval, and each node's log at its end.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use anachron_node::{Datum, Property};
use anachron_sorted::SortedMap;
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::number::count;
use crate::phrases::Phrases;
use crate::text::paragraph;
use crate::trace_index::{Delivery, Message, TraceIndex};
use crate::{ReportInput, Style};

/// The number of messages in an overview.
const MAX_MESSAGES: usize = 40;

/// The number of entries at the end of a log that an overview shows.
const MAX_ENTRIES: usize = 12;

/// A message that waits for an earlier one on its link arrives within this time after it.
const BACK_TO_BACK: VirtualDuration = VirtualDuration::micros(1);

impl ReportInput<'_> {
    /// Renders the messages that were sent in an interval, and the logs at its end. An overview omits heartbeats, and is cut short.
    pub fn messages_and_logs(
        &self,
        interval: &RangeInclusive<VirtualTime>,
        is_overview: bool,
        style: Style,
    ) -> String {
        let trace = TraceIndex::new(self.history, self.events, self.nodes, Vec::new(), VirtualTime::MAX);
        let phrases = Phrases::new(&trace, style);
        let mut text = messages(&phrases, interval, is_overview);
        if trace.has_log {
            let end = *interval.end();
            text.push('\n');
            text += &paragraph(
                "",
                &format!("Logs at {} (* is not known to this node to be committed):", phrases.time(end)),
                style,
            );
            text.extend(trace.nodes().map(|node| log(&phrases, node, end, is_overview)));
        }
        text
    }
}

fn messages(phrases: &Phrases<'_>, interval: &RangeInclusive<VirtualTime>, is_overview: bool) -> String {
    let style = phrases.style;
    let heading = format!(
        "Messages sent from {} to {}:",
        phrases.time(*interval.start()),
        phrases.time(*interval.end())
    );
    let mut text = paragraph("", &heading, style);
    let mut listed = 0;
    let mut omitted = 0;
    // For each link, the message that later ones may be waiting for.
    let mut heads: SortedMap<(Endpoint, Endpoint), &Message<'_>> = SortedMap::new();
    for message in &phrases.trace.messages.all {
        let link = (message.from, message.to);
        let blocker = heads.get(&link).copied().filter(|head| is_queued_behind(message, head));
        if blocker.is_none() {
            heads.insert(link, message);
        }
        if !interval.contains(&message.sent) {
            continue;
        }
        if is_overview && (listed == MAX_MESSAGES || is_heartbeat(phrases, message)) {
            omitted += 1;
            continue;
        }
        listed += 1;
        let time = format!("{:>10}  ", phrases.time(message.sent));
        text += &paragraph(&time, &describe(phrases, message, blocker), style);
    }
    if omitted > 0 {
        let note =
            format!("Omitted: {}. `--between FROM..TO` lists all of an interval.", count(omitted, "message"));
        text += &paragraph("  ", &note, style);
    } else if listed == 0 {
        text += "  None\n";
    }
    text
}

/// Returns whether a message is a heartbeat or the response to one.
fn is_heartbeat(phrases: &Phrases<'_>, message: &Message<'_>) -> bool {
    let trigger = phrases.trace.trigger(message).map(|index| &phrases.trace.messages.all[index]);
    phrases.is_background(message) && trigger.is_none_or(|trigger| phrases.is_background(trigger))
}

fn is_queued_behind(message: &Message<'_>, head: &Message<'_>) -> bool {
    let Some((arrived, head_arrived)) = message.arrived().zip(head.arrived()) else { return false };
    head.sent + BACK_TO_BACK < message.sent && (head_arrived..=head_arrived + BACK_TO_BACK).contains(&arrived)
}

fn describe(phrases: &Phrases<'_>, message: &Message<'_>, blocker: Option<&Message<'_>>) -> String {
    let content = match message.receiving_peer() {
        Some(_) if message.label.is_empty() => phrases.quoted(&message.summary.kind),
        Some(_) => phrases.quoted(message.label),
        None => phrases.label(message),
    };
    let delivery = match message.delivery {
        Delivery::Delivered { at, .. } => format!("arrives at {}", phrases.time(at)),
        Delivery::Lost { reason, .. } => format!("lost ({reason})"),
        Delivery::InFlight => "still in flight".to_owned(),
    };
    let queue = blocker.map(|head| {
        format!(", queued behind the {} of {}", phrases.quoted(&head.summary.kind), phrases.time(head.sent))
    });
    let [from, to] = [message.from, message.to].map(|endpoint| phrases.endpoint(endpoint));
    format!("{from} to {to}: {content}, {delivery}{}", queue.unwrap_or_default())
}

/// Renders one node's log, with its entries grouped by term.
fn log(phrases: &Phrases<'_>, node: NodeId, at: VirtualTime, is_overview: bool) -> String {
    let entries = entries_at(phrases.trace, node, at);
    let status = phrases.trace.status(node, at);
    let skipped = if is_overview { entries.len().saturating_sub(MAX_ENTRIES) } else { 0 };
    let mut parts = Vec::new();
    let mut term = 0;
    for (&index, &datum) in entries.iter().skip(skipped) {
        let mark = if index > status.commit_index { "*" } else { "" };
        let mut part = format!("#{index}{mark} {}", phrases.entry(datum));
        if let Datum::Entry(entry) = datum
            && entry.term != term
        {
            term = entry.term;
            part = format!("[{}] {part}", phrases.term(term));
        }
        parts.push(part);
    }
    let listing = if parts.is_empty() { "no entries".to_owned() } else { parts.join(", ") };
    let down = if status.down { "down; before its crash: " } else { "" };
    paragraph(&format!("  {}  ", phrases.node(node)), &format!("{down}{listing}"), phrases.style)
}

fn entries_at<'a>(trace: &TraceIndex<'a>, node: NodeId, at: VirtualTime) -> BTreeMap<u64, &'a Datum> {
    let mut entries = BTreeMap::new();
    for event in trace.events.iter().take_while(|event| event.time <= at) {
        match &event.what {
            // After a restart, a node publishes everything that it recovered.
            EventKind::Booted { node: booted, .. } if *booted == node => entries.clear(),
            EventKind::Facts { node: publisher, changed } if *publisher == node => {
                for change in changed {
                    match change {
                        (Property::Entry(index), Some(datum)) => _ = entries.insert(*index, datum),
                        (Property::Entry(index), None) => _ = entries.remove(index),
                        _ => {}
                    }
                }
            }
            _ => {}
        }
    }
    entries
}
