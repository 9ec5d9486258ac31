//! Unwraps a log whose lines are JSON objects, as written by log shippers.
//!
//! ```text
//! input:   {"logger_name":"jepsen.print","message":"0\t:invoke\t:write\t1"}
//! output:  jepsen.print: 0   :invoke   :write   1
//! ```

use anachron_syntax::json::Json;
use anachron_syntax::node::read_children;

use super::super::Note;
use super::super::aliases::normalize_name;
use super::super::json_objects::is_unclosed;
use super::line::{Line, classify};

/// Converts a JSON-wrapped Jepsen log to plain text, line for line, with a note if the last line is
/// truncated. Returns `None` for any other input.
pub(in super::super) fn unwrap_log(text: &str) -> Option<(String, Option<Note>)> {
    may_be_wrapped(text).then_some(())?;
    let is_event = |line: &str| {
        extract_message(line).is_some_and(|message| matches!(classify(&message), Line::Event { .. }))
    };
    text.lines().any(is_event).then(|| {
        let mut log = String::with_capacity(text.len() / 2);
        let mut truncation = None;
        let mut lines = (1..).zip(text.trim_end().lines()).peekable();
        while let Some((number, line)) = lines.next() {
            let record = line.trim_start();
            match extract_message(line) {
                Some(message) => log.push_str(&message),
                None if Json::new(record, 0).skip().is_ok() && record.starts_with('{') => {}
                None if lines.peek().is_none() && record.starts_with('{') && is_unclosed(record) => {
                    truncation = Some(Note::LastLineCut { line: number });
                }
                // Keep an invalid record, so that an event in it is reported as an error.
                None => log.push_str(&line.replace("\\t", "\t")),
            }
            log.push('\n');
        }
        (log, truncation)
    })
}

/// Returns whether the first line of a text is a JSON log record.
pub(in super::super) fn may_be_wrapped(text: &str) -> bool {
    text.trim_ascii_start().lines().find(|line| !line.trim().is_empty()).and_then(extract_message).is_some()
}

/// The fields that can hold a record's message, in order of preference.
const MESSAGE_FIELDS: [&str; 5] = ["message", "@message", "msg", "log", "text"];

/// Returns the message of a JSON log record, prefixed with the name of its logger if it has one. Fields that
/// are not strings are ignored: in the Elastic Common Schema, for example, `log` is an object. If several
/// fields could be the message, one that holds an event is preferred, so that the event is not dropped.
fn extract_message(line: &str) -> Option<String> {
    let mut json = Json::new(line, 0);
    json.skip_space();
    if json.peek() != Some(b'{') {
        return None;
    }
    let members = read_children(&mut json, 0).ok()?;
    let mut logger = None;
    let mut messages = Vec::new();
    for member in &members {
        let name = normalize_name(&member.name);
        if let Some(preference) = MESSAGE_FIELDS.iter().position(|field| *field == &*name) {
            messages.extend(member.text().map(|message| (preference, message)));
        } else if matches!(&*name, "logger" | "loggername" | "log.logger") {
            logger = member.text().or(logger.take());
        }
    }
    let prefix = logger.map_or_else(String::new, |logger| format!("{logger}: "));
    messages
        .into_iter()
        .map(|(preference, message)| (preference, prefix.clone() + &message.trim_end().replace('\n', " ")))
        .min_by_key(|(preference, message)| (rank(message), *preference))
        .map(|(_, message)| message)
}

/// Ranks a message by how much it resembles an event. Lower is closer.
fn rank(message: &str) -> u8 {
    match classify(message) {
        Line::Event { has_logger_prefix: true, .. } => 0,
        Line::Event { has_logger_prefix: false, .. } => 1,
        Line::Malformed(_) => 2,
        Line::Other => 3,
    }
}
