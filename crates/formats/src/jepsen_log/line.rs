//! Distinguishes the event lines of a log from other output.

use super::super::pairing::EventType;

/// The loggers to which Jepsen writes operations.
const LOGGERS: [&str; 2] = ["jepsen.util", "jepsen.print"];

/// The classification of a log line.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Line {
    Other,
    /// An event whose process column starts at `offset`.
    Event {
        offset: usize,
        has_logger_prefix: bool,
    },
    /// A line with a type column but no process before it. Holds the offset at which the process was
    /// expected.
    Malformed(usize),
}

/// Returns whether any event of a log has a logger prefix.
pub(super) fn has_logger(text: &str) -> bool {
    // This search is much faster than classifying each line.
    LOGGERS.iter().any(|logger| text.contains(logger))
        && text.lines().any(|line| matches!(classify(line), Line::Event { has_logger_prefix: true, .. }))
}

/// Returns whether a text has a logger, a colour code, or a colon that may start a column. This spares a table the cost of
/// classifying each row.
#[allow(clippy::needless_bitwise_bool)] // branches would prevent vectorization
pub(super) fn may_have_events(text: &str) -> bool {
    const BLOCK: usize = 4_096;
    let is_sign = |(&before, &byte): (&u8, &u8)| {
        let may_be_blank = (before <= b' ') | (before == b']') | !before.is_ascii();
        (before == 0x1b) | ((byte == b':') & may_be_blank)
    };
    let bytes = text.as_bytes();
    let mut blocks = bytes.chunks(BLOCK).zip(bytes.get(1..).unwrap_or_default().chunks(BLOCK));
    text.starts_with(':')
        || blocks
            .any(|(before, block)| before.iter().zip(block).fold(false, |found, pair| found | is_sign(pair)))
        || LOGGERS.iter().any(|logger| text.contains(logger))
}

pub(super) fn classify(line: &str) -> Line {
    let message = LOGGERS.iter().find_map(|logger| after_logger(line, logger));
    let has_logger_prefix = message.is_some();
    let rest = skip_time(skip_blank(message.unwrap_or(line)));
    let offset = line.len() - rest.len();
    let event = Line::Event { offset, has_logger_prefix };
    let unsigned = rest.strip_prefix('-').unwrap_or(rest);
    let after_digits = unsigned.trim_start_matches(|c: char| c.is_ascii_digit());
    let has_process = after_digits.len() < unsigned.len();
    let next_column = skip_blank(after_digits);
    let has_separator = next_column.len() < after_digits.len();
    if has_process && (has_separator && next_column.starts_with(':')) {
        return event;
    }
    if has_logger_prefix && has_process && (next_column.is_empty() || after_digits.starts_with('\t')) {
        return event;
    }
    if !has_type_column(rest) {
        return Line::Other;
    }
    if rest.starts_with(":nemesis") {
        return event;
    }
    // The line has a type column but does not start with a process. Report it, unless it is about the
    // nemesis.
    if rest.split_whitespace().take_while(|word| !is_type(word)).any(|word| word == ":nemesis") {
        return Line::Other;
    }
    Line::Malformed(offset)
}

/// Skips a leading timestamp in brackets, as in `[ 900000123 ] 0 :invoke`.
fn skip_time(text: &str) -> &str {
    let is_time = |time: &str| {
        time.contains(|c: char| c.is_ascii_digit())
            && time.chars().all(|c| c.is_ascii_digit() || " .,:-/+TZnums".contains(c))
    };
    match text.strip_prefix('[').and_then(|text| text.split_once(']')) {
        Some((time, rest)) if is_time(time) => skip_blank(rest),
        _ => text,
    }
}

/// Returns the message of a log line: the text after `jepsen.util - `, `jepsen.util: ` or `jepsen.util `.
fn after_logger<'a>(line: &'a str, logger: &str) -> Option<&'a str> {
    // If the logger's name appears after an event's columns, it is part of a value or an error message.
    let (_, rest) = line.split_once(logger).filter(|(before, _)| !has_type_column(before))?;
    if rest.starts_with(|c: char| c.is_alphanumeric() || c == '.' || c == '$') {
        return None;
    }
    let rest = skip_blank(rest);
    let message = rest.strip_prefix('-').or_else(|| rest.strip_prefix(':'));
    Some(
        message
            .filter(|message| message.is_empty() || skip_blank(message).len() < message.len())
            .unwrap_or(rest),
    )
}

/// Returns whether the line has an event type followed by an operation name, such as `:ok :read`.
fn has_type_column(line: &str) -> bool {
    let mut words = line.split_whitespace();
    while let Some(word) = words.next() {
        if is_type(word) {
            return words.next().is_some_and(|next| next.starts_with(':'));
        }
    }
    false
}

fn is_type(word: &str) -> bool {
    word.strip_prefix(':').is_some_and(|name| EventType::from_name(name).is_some())
}

/// Skips leading whitespace and ANSI colour codes.
pub(super) fn skip_blank(mut text: &str) -> &str {
    loop {
        text = text.trim_start();
        let Some(code) = text.strip_prefix("\x1b[") else { return text };
        let Some(rest) = code.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';').strip_prefix('m')
        else {
            return text;
        };
        text = rest;
    }
}

/// Removes the line terminator and any trailing ANSI colour codes.
pub(super) fn trim_end(line: &str) -> &str {
    let mut line = line.trim_end_matches(['\n', '\r']);
    while let Some(start) = line.strip_suffix('m').and_then(|_| line.rfind("\x1b["))
        && skip_blank(&line[start..]).is_empty()
    {
        line = &line[..start];
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_needs_a_digit() {
        assert_eq!(classify("- :note hello"), Line::Other);
        assert_eq!(classify("- :invoke :read nil"), Line::Malformed(0));
        assert_eq!(classify("-1 :invoke :read nil"), Line::Event { offset: 0, has_logger_prefix: false });
    }
}
