//! Formats verdicts and their evidence.
//!
//! ```text
//! ✗ NOT LINEARIZABLE: stale read
//!   Client B read X=5 after X=10 had been written.
//!
//! Counterexample (3 of 5 operations):
//!   1. …
//! ```
//!
//! The verdict always comes first. A blank line separates it from the evidence, so a caller can [`split`] the
//! text there and insert a timeline. The length of the text is bounded, whatever the size of the history.

use anachron_history::{History, Timestamp};
use anachron_vocabulary::{Key, OperationId, Outcome, VirtualTime};

use crate::ReportInput;
use crate::cause::CauseLine;
use crate::content::capitalize_word;
use crate::describe::{format_relative_time, format_virtual_time, interval, phrase, round_time};
use crate::failure::sources::Citation;
use crate::listing::Listing;
use crate::number::{count, thousands};
use crate::style::{Ink, Style};
use crate::text::{escape, pad, sanitize, truncate, width, wrap};

/// The badge of a violation.
pub const NOT_LINEARIZABLE: &str = "NOT LINEARIZABLE";

/// The maximum length of a linearization that is printed in full.
const MAX_FULL_LINEARIZATION: usize = 20;
/// The number of leading operations printed from a longer linearization.
const HEAD_OPERATIONS: usize = 8;
/// The maximum number of sentences in an explanation that is printed in full.
const MAX_FULL_STEPS: usize = 12;
/// The number of leading sentences printed from a longer explanation.
const HEAD_STEPS: usize = 6;
/// The number of trailing sentences printed from a longer explanation. They contain the contradiction.
const TAIL_STEPS: usize = 4;
/// A sentence is truncated to this many columns, so that a huge value cannot bury the verdict.
const MAX_SENTENCE_WIDTH: usize = 480;

/// A violation to report. The explanation comes from the checker, which has verified it.
#[derive(Clone, Copy, Debug)]
pub struct Violation<'a> {
    /// The name of the anomaly, such as `Stale read`.
    pub title: Option<&'a str>,
    /// What happened, in one line: `client c3 read x=1 after x=2 had been written`.
    pub summary: &'a str,
    /// The steps of the explanation.
    pub sentences: &'a [String],
    /// The number of operations in the counterexample.
    pub core: usize,
    /// The total number of operations on the object.
    pub operations: usize,
    /// Whether the counterexample is minimal: no single operation can be removed from it.
    pub minimal: bool,
    /// The trace events that led to the violation. Empty for a recorded history.
    pub cause: &'a [CauseLine],
}

/// Turns the summary of a violation into a sentence.
pub(crate) fn summary_sentence(summary: &str) -> String {
    format!("{}.", capitalize_word(summary.trim_end_matches('.')))
}

/// Splits the text of a verdict into the verdict itself and its evidence, which may be empty.
pub fn split(text: &str) -> (&str, &str) {
    text.find("\n\n").map_or((text, ""), |at| (&text[..=at], &text[at + 2..]))
}

/// Puts backticks around the name that opens a headline's summary if it could be mistaken for a word, so that
/// [`violation`] does not capitalize it. A `client` before such a name is dropped.
pub(crate) fn quote_leading_name(summary: &str, history: &History) -> String {
    let quote = |sentence: &str| {
        let (word, rest) = sentence.split_at(sentence.find([' ', '\''])?);
        let is_word = word.len() > 1 && word.chars().all(|c| c.is_ascii_lowercase());
        let is_name = || {
            let mut records = history.records.iter();
            records.any(|record| {
                history.client_name(record.client) == word || history.key_name(record.key) == word
            })
        };
        (is_word && is_name()).then(|| format!("`{word}`{rest}"))
    };
    match summary.strip_prefix("client ") {
        Some(rest) => quote(rest),
        None => quote(summary),
    }
    .unwrap_or_else(|| summary.to_owned())
}

/// Formats a violation: the verdict, the counterexample and the cause.
pub fn violation(details: &Violation<'_>, style: Style) -> String {
    violation_with_listing(details, &Listing::default(), style)
}

/// Like [`violation`], with a table of operations before the steps.
pub(crate) fn violation_with_listing(details: &Violation<'_>, listing: &Listing, style: Style) -> String {
    let glyphs = style.glyphs();
    let badge = style.paint(Ink::Violation, &format!("{} {NOT_LINEARIZABLE}", glyphs.fail));
    let anomaly = details
        .title
        .map_or_else(String::new, |title| format!(": {}", uncapitalized(&sanitize(title, style))));
    // The title counts towards the width of the summary.
    let summary = truncate(
        &sanitize(details.summary, style),
        MAX_SENTENCE_WIDTH.saturating_sub(width(&anomaly)),
        style,
    );
    let mut out = vec![badge + &anomaly];
    push_paragraph(&mut out, &summary_sentence(&summary), Ink::Plain, style);
    out.push(String::new());
    out.extend(counterexample_heading(
        details.core,
        details.operations,
        &listing.object,
        details.minimal,
        listing.unlisted,
        style,
    ));
    out.extend(align_rows(&listing.rows, style));
    if details.sentences.is_empty() && listing.rows.is_empty() {
        push_paragraph(
            &mut out,
            "No explanation is available. `--output jsonl` lists the operations.",
            Ink::Plain,
            style,
        );
    }
    out.extend(format_steps(details.sentences, style));
    let mut text = join_lines(&out);
    if !details.cause.is_empty() {
        text.push('\n');
        text.push_str(&format_cause(details.cause, style));
    }
    text
}

/// Numbers and wraps the steps of an explanation, without the middle of a long one.
pub(crate) fn format_steps(sentences: &[String], style: Style) -> Vec<String> {
    let (mut out, steps, glyphs) = (Vec::new(), sentences.len(), style.glyphs());
    let omitted = if steps > MAX_FULL_STEPS { HEAD_STEPS..steps - TAIL_STEPS } else { 0..0 };
    for (index, step) in sentences.iter().enumerate() {
        if !omitted.contains(&index) {
            push_numbered(&mut out, &format!("{}.", index + 1), step, style);
        } else if index == omitted.start {
            let more = count(omitted.len() as u64, "more step");
            push_paragraph(
                &mut out,
                &format!("{} and {more} (see `--output jsonl`)", glyphs.ellipsis),
                Ink::Dim,
                style,
            );
        }
    }
    out
}

/// Lowercases the first letter of a title, if a lowercase letter follows it. This preserves acronyms.
fn uncapitalized(title: &str) -> String {
    match title.as_bytes() {
        [first @ b'A'..=b'Z', b'a'..=b'z', ..] => {
            format!("{}{}", char::from(first.to_ascii_lowercase()), &title[1..])
        }
        _ => title.to_owned(),
    }
}

/// Returns a heading such as `Counterexample (3 of 5 operations):`, wrapped into lines.
pub(crate) fn counterexample_heading(
    size: usize,
    total: usize,
    object: &str,
    is_minimal: bool,
    unlisted: usize,
    style: Style,
) -> Vec<String> {
    let caveat = if is_minimal { "" } else { ", may not be minimal" };
    let (size, total) = (thousands(size as u64), count(total as u64, "operation"));
    let rest = match unlisted {
        0 => String::new(),
        more => format!(", and {} more in `--output jsonl`", thousands(more as u64)),
    };
    let object = truncate(&sanitize(object, style), style.columns(), style);
    heading(&format!("Counterexample ({size} of {total}{object}{rest}{caveat}):"), style)
}

fn heading(text: &str, style: Style) -> Vec<String> {
    wrap(text, style.columns()).iter().map(|line| style.paint(Ink::Strong, line)).collect()
}

fn join_lines(lines: &[String]) -> String {
    lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect()
}

pub(crate) const CAUSE_HEADING: &str = "Cause (from the trace):";

/// Formats the events that led to a violation.
pub fn format_cause(cause: &[CauseLine], style: Style) -> String {
    format_events(CAUSE_HEADING, cause, style)
}

/// Formats the notable events of a run without a violation.
pub fn key_events(events: &[CauseLine], style: Style) -> String {
    format_events("Key events (from the trace):", events, style)
}

pub(crate) fn format_events(title: &str, events: &[CauseLine], style: Style) -> String {
    let lines: Vec<(VirtualTime, &str)> = events.iter().map(|line| (line.at, &*line.text)).collect();
    format_cited_events(title, &lines, &[], style)
}

/// Like [`format_events`], with the calls that belong to each event below it.
pub(crate) fn format_cited_events(
    title: &str,
    lines: &[(VirtualTime, impl AsRef<str>)],
    calls: &[Vec<Citation>],
    style: Style,
) -> String {
    join_lines(&heading(title, style)) + &format_cited_lines(lines, calls, style)
}

/// Formats sentences with their times in a column on the left.
pub(crate) fn format_timed_lines(lines: &[(VirtualTime, impl AsRef<str>)], style: Style) -> String {
    format_cited_lines(lines, &[], style)
}

fn format_cited_lines(
    lines: &[(VirtualTime, impl AsRef<str>)],
    calls: &[Vec<Citation>],
    style: Style,
) -> String {
    let mut out = Vec::new();
    // Whole milliseconds get a decimal too, so that the column lines up.
    let time = |at: VirtualTime| match format_virtual_time(VirtualTime(round_time(at.0)), style) {
        integral if !integral.contains('.') => integral.replace(" ms", ".0 ms"),
        time => time,
    };
    let times: Vec<String> = lines.iter().map(|(at, _)| time(*at)).collect();
    let widest = times.iter().map(|time| width(time)).max().unwrap_or(0);
    for (number, ((_, message), time)) in lines.iter().zip(&times).enumerate() {
        let text = wrap(message.as_ref(), style.columns().saturating_sub(widest + 4).max(20));
        for (index, line) in text.iter().enumerate() {
            let left = format!("{:>widest$}", if index == 0 { time.as_str() } else { "" });
            out.push(format!("  {}  {line}", style.paint(Ink::Dim, &left)));
        }
        let calls = calls.get(number).into_iter().flatten();
        out.extend(calls.map(|call| call.render(widest + 6, style).trim_end().to_owned()));
    }
    join_lines(&out)
}

/// The linearization of one object.
#[derive(Clone, Copy, Debug)]
pub struct ObjectLinearization<'a> {
    /// The object.
    pub key: Key,
    /// The object's operations in linearization order.
    pub order: &'a [OperationId],
}

/// Formats the verdict for a linearizable history, followed by a linearization. A long linearization is
/// abbreviated.
pub fn linearizable(history: &History, linearizations: &[ObjectLinearization<'_>], style: Style) -> String {
    with_pass_badge(&format_linearizations(Timestamp(0), history, linearizations, style), style)
}

impl ReportInput<'_> {
    /// Like [`linearizable`], with times relative to the history's origin and in the words of the run's script if it has one.
    pub fn linearization_text(&self, style: Style) -> String {
        let table =
            format_linearizations(self.origin(), &self.worded_history(), &self.linearizations(), style);
        with_pass_badge(&table, style)
    }
}

fn with_pass_badge(evidence: &str, style: Style) -> String {
    let badge = style.paint(Ink::Success, &format!("{} LINEARIZABLE", style.glyphs().pass));
    format!("{badge}\n\n{evidence}")
}

/// Lays out operations as a table.
fn align_rows(lines: &[[String; 4]], style: Style) -> Vec<String> {
    let mut out = Vec::new();
    let widest = |column: usize| lines.iter().map(|line| width(&line[column])).max().unwrap_or(0);
    let widths = [widest(0), widest(1), widest(2)];
    for line in lines {
        let joined = format!(
            "  {}  {}  {}  {}",
            pad(&line[0], widths[0]),
            pad(&line[1], widths[1]),
            pad(&line[2], widths[2]),
            style.paint(Ink::Dim, &line[3])
        );
        out.push(joined.trim_end().to_owned());
    }
    out
}

fn format_linearizations(
    origin: Timestamp,
    history: &History,
    linearizations: &[ObjectLinearization<'_>],
    style: Style,
) -> String {
    let glyphs = style.glyphs();
    // Looking up the records in the order of the linearizations would cause a cache miss for each.
    let is_unknown: Vec<bool> =
        history.records.iter().map(|record| matches!(record.outcome, Outcome::Unknown)).collect();
    let unknown = is_unknown.iter().filter(|&&is_unknown| is_unknown).count();
    let total: usize = linearizations.iter().map(|object| object.order.len()).sum();
    let operations = count(total as u64, "operation");
    let title = match linearizations.len() {
        0 | 1 => format!("Linearization ({operations}):"),
        objects => format!("Linearizations of {} ({operations}):", count(objects as u64, "object")),
    };
    let mut out = heading(&title, style);
    let has_several_objects = linearizations.len() > 1;
    let shown = if total > MAX_FULL_LINEARIZATION { HEAD_OPERATIONS } else { total };
    let mut remaining = shown;
    for object in linearizations {
        if remaining == 0 {
            break;
        }
        if has_several_objects {
            let name = truncate(&escape(history.key_name(object.key), style), 40, style);
            out.push(format!("  {}", style.paint(Ink::Strong, &name)));
        }
        let lines: Vec<[String; 4]> = object
            .order
            .iter()
            .take(remaining)
            .enumerate()
            .map(|(index, &id)| linearization_row(history, origin, index + 1, id, style))
            .collect();
        remaining -= lines.len();
        out.extend(align_rows(&lines, style));
    }
    if total > shown {
        let more = format!("  {} and {} more", glyphs.ellipsis, thousands((total - shown) as u64));
        out.push(style.paint(Ink::Dim, &more));
    }
    if unknown > 0 {
        let included =
            linearizations.iter().flat_map(|object| object.order).filter(|id| is_unknown[id.index()]).count();
        let text = format!(
            "{} had an unknown outcome: {} included in the linearization, {} omitted.",
            count(unknown as u64, "operation"),
            thousands(included as u64),
            thousands((unknown - included) as u64)
        );
        push_paragraph(&mut out, &text, Ink::Dim, style);
    }
    join_lines(&out)
}

/// Formats a linearizable run in which each client in `unanswered` had a request that did not succeed in time.
pub fn unavailable(
    history: &History,
    unanswered: &[String],
    linearizations: &[ObjectLinearization<'_>],
    style: Style,
) -> String {
    const MAX_NAMES: usize = 8;
    let names = unanswered.iter().take(MAX_NAMES).map(|name| truncate(&escape(name, style), 40, style));
    let mut names: Vec<String> = names.collect();
    if unanswered.len() > MAX_NAMES {
        names.push(count((unanswered.len() - MAX_NAMES) as u64, "other"));
    }
    let clients = match names.as_slice() {
        [] => "Some clients".to_owned(),
        [only] => format!("Client {only}"),
        [first @ .., last] => format!("Clients {} and {last}", first.join(", ")),
    };
    let mut out =
        vec![style.paint(Ink::Unknown, &format!("{} LINEARIZABLE, BUT UNAVAILABLE", style.no_response()))];
    push_paragraph(
        &mut out,
        &format!("{clients} had at least one request that did not succeed in time."),
        Ink::Plain,
        style,
    );
    format!("{}\n{}", join_lines(&out), format_linearizations(Timestamp(0), history, linearizations, style))
}

/// Returns the cells of one row of a linearization: number, client, operation and interval.
pub(crate) fn linearization_row(
    history: &History,
    origin: Timestamp,
    number: usize,
    id: OperationId,
    style: Style,
) -> [String; 4] {
    let record = history.record(id);
    let since = |time: Timestamp| time.0.saturating_sub(origin.0);
    let interval = match record.returned() {
        Some(end) => interval(history, since(record.call), since(end), style),
        None => {
            format!(
                "called at {}, outcome unknown",
                format_relative_time(history, origin, record.call, style)
            )
        }
    };
    [
        style.mark(number),
        truncate(&escape(history.client_name(record.client), style), 20, style),
        phrase(history, id, style),
        interval,
    ]
}

/// The progress of a search that ended without a verdict.
#[derive(Clone, Copy, Debug)]
pub struct Undecided<'a> {
    /// What stopped the search, such as `the time limit`.
    pub limit: &'a str,
    /// The number of configurations explored.
    pub configurations: u64,
    /// The length of the longest partial linearization.
    pub placed: usize,
    /// The number of operations that a complete linearization needs.
    pub required: usize,
    /// A suggestion for the next attempt, such as `--budget 10m`.
    pub advice: &'a str,
}

/// Formats an undecided verdict: how far the search got, and what to try.
pub fn undecided(progress: &Undecided<'_>, style: Style) -> String {
    let mut out = vec![style.paint(Ink::Unknown, "? UNDECIDED")];
    let stop_message = format!(
        "The search was stopped by {} after {}.",
        escape(progress.limit, style),
        count(progress.configurations, "configuration")
    );
    push_paragraph(&mut out, &stop_message, Ink::Plain, style);
    let text = format!(
        "The longest partial linearization found has {} of {}. The history may or may not be linearizable.",
        thousands(progress.placed as u64),
        count(progress.required as u64, "operation")
    );
    push_paragraph(&mut out, &text, Ink::Plain, style);
    if !progress.advice.is_empty() {
        push_paragraph(&mut out, &format!("Try {}.", sanitize(progress.advice, style)), Ink::Plain, style);
    }
    join_lines(&out)
}

/// Joins the non-empty `parts` with dots into a status line. A line that is too long breaks between parts
/// where possible.
pub fn footer(parts: &[String], style: Style) -> String {
    let dot = format!(" {} ", style.glyphs().dot);
    let mut lines: Vec<String> = Vec::new();
    for part in parts.iter().filter(|part| !part.is_empty()) {
        let part = sanitize(part, style);
        match lines.last_mut() {
            Some(line) if width(line) + width(&dot) + width(&part) <= style.columns() => {
                line.push_str(&dot);
                line.push_str(&part);
            }
            _ => lines.extend(wrap(&part, style.columns())),
        }
    }
    lines.iter().map(|line| style.paint(Ink::Dim, line) + "\n").collect()
}

fn push_numbered(out: &mut Vec<String>, number: &str, message: &str, style: Style) {
    let left = format!("  {number} ");
    let text = truncate(&sanitize(message, style), MAX_SENTENCE_WIDTH, style);
    for (index, line) in wrap(&text, style.columns().saturating_sub(width(&left)).max(20)).iter().enumerate()
    {
        let left = if index == 0 { left.clone() } else { " ".repeat(width(&left)) };
        out.push(format!("{left}{line}"));
    }
}

fn push_paragraph(out: &mut Vec<String>, text: &str, ink: Ink, style: Style) {
    for line in wrap(text, style.columns() - 2) {
        out.push(format!("  {}", style.paint(ink, &line)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_explanation_omits_middle_steps() {
        let render = |number: usize| {
            let sentences: Vec<String> = (1..=number).map(|n| format!("Fact {n}.")).collect();
            let details = Violation {
                title: None,
                summary: "Cycle",
                sentences: &sentences,
                core: 30,
                operations: 40,
                minimal: true,
                cause: &[],
            };
            violation(&details, Style::default())
        };
        let short = render(12);
        assert!(short.contains("  12. Fact 12.") && !short.contains("more steps"), "{short}");
        let long = render(30);
        assert!(long.contains("  … and 20 more steps (see `--output jsonl`)\n"), "{long}");
        assert_eq!(long.matches("Fact").count(), 10, "{long}");
        assert!(long.contains(" 1. Fact 1.") && long.contains("30. Fact 30."), "{long}");
    }
}
