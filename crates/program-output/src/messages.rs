//! Renders the messages of a run, and the first difference between two runs.

use anachron_report::Style;
use anachron_report::number::count;
use anachron_report::text::paragraph;
use anachron_trace::Loss;
use anachron_vocabulary::VirtualTime;
use serde_json::Value as Json;

use crate::text::indented;
use crate::{Divergence, JournalEntry, PROTOCOL_FIELDS};

/// The maximum number of characters of a message's fields in its description.
const MAX_FIELD_CHARS: usize = 72;
/// The number of characters shown on each side of a difference between two messages.
const EXCERPT_CONTEXT: usize = 100;

/// Returns a line for each send (if `sent` is set) and each delivery (if `received` is set). `omitted` is the number of later
/// messages that the journal lacks.
pub fn message_lines(journal: &[JournalEntry], omitted: u64, sent: bool, received: bool) -> Vec<String> {
    let mut events = Vec::new();
    for message in journal {
        events.extend(sent.then_some((message.sent, "sent    ", message)));
        events.extend(message.received.filter(|_| received).map(|time| (time, "received", message)));
    }
    // The sort is stable, and a message is sent after those that caused it, so causes stay first.
    anachron_sorted::by_key(&mut events, |&(time, ..)| time);
    let lines = events.iter().map(|(time, action, message)| {
        let loss = message.loss.map(|loss| match loss {
            Loss::Dropped => "  (dropped at random)".to_owned(),
            _ => format!("  (dropped: {loss})"),
        });
        let loss = loss.unwrap_or_default();
        format!("{}  {action}  {message}{loss}", format_time(*time))
    });
    let omitted = Some(omitted).filter(|omitted| *omitted > 0);
    lines
        .chain(omitted.map(|omitted| format!("({} not recorded)", count(omitted, "later message"))))
        .collect()
}

/// Describes a message with its delivery status and its fields: `120 ms  n1 → n4  gossip, dropped: link cut  {"message":7}`.
pub(crate) fn summarize_message(entry: &JournalEntry) -> String {
    let description = describe_delivery(entry);
    let Ok(Json::Object(mut fields)) = serde_json::from_str(&entry.body) else { return description };
    fields.retain(|name, _| !PROTOCOL_FIELDS.contains(&name.as_str()));
    if fields.is_empty() {
        return description;
    }
    let fields = Json::from(fields).to_string();
    match fields.char_indices().nth(MAX_FIELD_CHARS) {
        Some((end, _)) => format!("{description}  {}…", &fields[..end]),
        None => format!("{description}  {fields}"),
    }
}

/// Returns a description such as `120 ms  n1 → n4  broadcast, dropped: link cut`.
fn describe_delivery(entry: &JournalEntry) -> String {
    let delivery = match (entry.received, entry.loss) {
        (Some(at), _) if at == entry.sent => String::new(),
        (Some(at), _) => format!(", delivered at {}", format_message_time(at)),
        (None, Some(Loss::Dropped)) => ", dropped at random".to_owned(),
        (None, Some(reason)) => format!(", dropped: {reason}"),
        (None, None) => ", still in flight when the run ended".to_owned(),
    };
    format!(
        "{}  {} → {}  {}{delivery}",
        format_message_time(entry.sent),
        entry.sender,
        entry.dest,
        entry.kind
    )
}

/// Formats a time to the microsecond. `Display` rounds to milliseconds from 10 s on, which would hide the order
/// of messages.
fn format_message_time(time: VirtualTime) -> String {
    if time.0 < 10_000_000_000 { time.to_string() } else { format_time(time) }
}

/// Reports that two runs of the seed differ, and where.
pub(crate) fn render_divergence(divergence: &Divergence<'_>, was_killed: bool, style: Style) -> String {
    let problem = "The node program is not deterministic: a second run of this seed differs from the first, which is the \
                   one reported above.";
    let mut out = paragraph("! ", problem, style);
    if let Some((first, second)) = divergence.messages {
        out += &paragraph("  ", "The first difference:", style);
        let [first, second] = excerpts([first, second].map(describe_message));
        out += &(indented(&format!("run 1: {first}"), style) + &indented(&format!("run 2: {second}"), style));
    } else {
        out += &paragraph(
            "  ",
            "The recorded messages agree, so a timer, an exit or a later message differs.",
            style,
        );
    }
    let cause = if was_killed {
        "The moment at which a node exceeds a limit on CPU time varies between runs."
    } else {
        "The program may depend on state outside the simulation, such as a file from an earlier run or a file's timestamp."
    };
    out + &paragraph("  ", cause, style)
}

fn describe_message(message: Option<&JournalEntry>) -> String {
    let Some(message) = message else { return "no further message".to_owned() };
    let delivery = match (message.received, message.loss) {
        (Some(time), _) => format!("received at {}", format_time(time)),
        (None, Some(loss)) => format!("lost: {loss}"),
        (None, None) => "not received".to_owned(),
    };
    format!("{}  {message}, {delivery}", format_time(message.sent))
}

/// Formats a time in milliseconds with microsecond precision, to distinguish consecutive messages.
pub fn format_time(time: VirtualTime) -> String {
    let micros = time.0 / 1_000;
    format!("{}.{:03} ms", micros / 1_000, micros % 1_000)
}

/// Shortens two long lines to their start and the text around their first difference.
fn excerpts(lines: [String; 2]) -> [String; 2] {
    let common = lines[0].chars().zip(lines[1].chars()).take_while(|(a, b)| a == b).count();
    lines.map(|line| {
        let chars: Vec<char> = line.chars().collect();
        let end = chars.len().min(common + EXCERPT_CONTEXT);
        let ellipsis = |is_cut: bool| if is_cut { &['…'][..] } else { &[] };
        let head = EXCERPT_CONTEXT.min(end);
        let resume = head.max(common.saturating_sub(EXCERPT_CONTEXT));
        let parts =
            [&chars[..head], ellipsis(resume > head), &chars[resume..end], ellipsis(end < chars.len())];
        parts.concat().into_iter().collect()
    })
}
