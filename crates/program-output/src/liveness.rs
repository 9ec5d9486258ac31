//! Shows the request behind a liveness failure, and what the cluster did while the client waited.

use std::collections::BTreeSet;

use anachron_report::number::count;
use anachron_report::text::truncate;
use anachron_report::{Style, TimelineInput, Window, timeline};
use anachron_vocabulary::{Operation, OperationId, VirtualTime};

use crate::messages::summarize_message;
use crate::text::{indented, render_faults};
use crate::{FailedRequest, JournalEntry, NodeLine, Run};

/// The maximum number of lines for messages.
const MAX_MESSAGES: usize = 12;
/// The maximum width of a log line.
const MAX_LINE_WIDTH: usize = 100;

/// Renders the evidence for a liveness failure or low availability, after a blank line.
pub(crate) fn render_failed_request(run: &Run<'_>, request: &FailedRequest<'_>, style: Style) -> String {
    let FailedRequest { id, call, end, .. } = *request;
    let margin = (end.0 - call.0).max(100_000_000) / 2;
    let [from, to] = [call.0.saturating_sub(margin), end.0.saturating_add(margin)]
        .map(|time| i64::try_from(time).unwrap_or(i64::MAX));
    let timeline =
        draw(&request.input.timeline_input(Window::Between(from, to), style), request.is_unique_ids);

    let log = request.log.iter().map(|NodeLine { time, node, text }| {
        format!("{time}  {node}  {}", truncate(text, MAX_LINE_WIDTH, style))
    });
    let states = request.states.iter().map(|NodeLine { time, node, text }| format!("{time}  {node}  {text}"));
    let section = |title: &str, lines: Vec<String>| {
        let lines: String = lines.iter().map(|line| indented(line, style)).collect();
        if lines.is_empty() { lines } else { format!("  {title}:\n{lines}") }
    };
    format!(
        "\n{timeline}\n{}{}{}{}",
        section("The request and what followed it", following_messages(run.journal, id, end)),
        section("Log lines while the client waited", log.collect()),
        section("Last reported states", states.collect()),
        render_faults(run, call..=end, style)
    )
}

fn draw(input: &TimelineInput<'_>, is_unique_ids: bool) -> String {
    if !is_unique_ids {
        return timeline(input);
    }

    // The history records each `generate` as a dequeue.
    let mut history = input.history.clone();
    for record in &mut history.records {
        record.operation = Operation::Custom { label: "generate".into(), is_read: false };
    }
    timeline(&TimelineInput { history: &history, ..*input })
}

/// Describes the request, and the messages until `end` from and to the nodes that it reached. Messages with the same
/// sender, receiver, type and fate share a line.
fn following_messages(journal: &[JournalEntry], id: OperationId, end: VirtualTime) -> Vec<String> {
    let Some(start) = journal.iter().position(|message| message.operation == Some(id)) else {
        return Vec::new();
    };
    let (mut effects, mut nodes) = (BTreeSet::from([start]), BTreeSet::from([&journal[start].dest]));
    // Each group has its first message, its size, and whether the request caused it.
    let mut groups: Vec<(&JournalEntry, u64, bool)> = vec![(&journal[start], 1, true)];
    let later = journal.iter().enumerate().skip(start + 1).take_while(|(_, message)| message.sent <= end);
    for (index, message) in later.filter(|(_, message)| message.operation.is_none_or(|other| other == id)) {
        let is_effect =
            message.operation.is_some() || message.causes.iter().any(|cause| effects.contains(cause));
        if is_effect {
            effects.insert(index);
            nodes.extend(message.received.map(|_| &message.dest));
        } else if !nodes.contains(&message.sender) && !nodes.contains(&message.dest) {
            continue;
        }
        let is_alike = |other: &JournalEntry| {
            (&other.sender, &other.dest, &other.kind, other.loss)
                == (&message.sender, &message.dest, &message.kind, message.loss)
        };
        match groups.iter_mut().find(|(first, ..)| is_alike(first)) {
            Some((_, size, _)) => *size += 1,
            None => groups.push((message, 1, is_effect)),
        }
    }
    anachron_sorted::by_key(&mut groups, |(_, _, is_effect)| !is_effect);
    let omitted: u64 = groups.drain(groups.len().min(MAX_MESSAGES)..).map(|(_, size, _)| size).sum();
    anachron_sorted::by_key(&mut groups, |(first, ..)| first.sent);
    let mut lines: Vec<String> = groups
        .iter()
        .map(|&(first, size, _)| match size {
            1 => summarize_message(first),
            _ => format!("{}  (and {} more)", summarize_message(first), size - 1),
        })
        .collect();
    if omitted > 0 {
        lines.push(format!("({}; see the HTML report)", count(omitted, "more message")));
    } else if effects.len() == 1 {
        lines.push(format!("({} sent nothing in reaction to the request)", journal[start].dest));
    }
    lines
}
