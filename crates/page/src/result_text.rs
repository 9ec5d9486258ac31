//! Adds the terminal's text of a result to a view, so that a report cannot lack any of it.
//!
//! The report shows the entire text, and the notices of its account above the timeline. It also repeats the verdict's line
//! and the labelled sentences below it, which it finds by the signs and labels that all commands share.

use anachron_report::notice::{Level, Shown};
use anachron_report::{Style, text};
use serde_json::Value as Json;

use crate::Coverage;

const VERDICT_SIGNS: [&str; 7] = ["✓ ", "✗ ", "? ", "○ ", "OK ", "X ", "o "];
const VIOLATION_SIGNS: [&str; 2] = ["✗ ", "X "];
const CAVEAT_LABELS: [&str; 3] = ["  Unsuccessful: ", "  Nearby: ", "  Run: "];
/// The phrases that start a wall-clock time, which would make two reports of one run differ.
const TIMINGS: [&str; 2] = ["checking took ", "computed in "];
/// [`text::fold`] also leaves this many columns free in the first line that it wraps.
const HANGING_INDENT: usize = 2;

pub(crate) fn add_result_text(data: &mut Json, coverage: &Coverage) {
    let result = coverage.text.clone() + &coverage.account.all_remarks();
    let lines: Vec<String> = result
        .lines()
        .filter_map(without_timing)
        .map(|line| text::sanitize(line, Style::default()))
        .collect();
    if let Some(verdict) = paragraphs(&lines, &VERDICT_SIGNS).next() {
        let width = wrap_width(&lines);
        let mut parts = vec![verdict_line(verdict, width)];
        // The expected level may hold while the view explains the violation of a stronger one.
        if data["status"].as_str().is_some_and(is_violation) && !is_violation(&verdict[0]) {
            parts.extend(paragraphs(&lines, &VIOLATION_SIGNS).next().map(|other| verdict_line(other, width)));
        }
        data["status"] = parts.join(" · ").into();
    }
    data["remarks"] =
        remarks(coverage, &lines).lines().map(|line| text::sanitize(line, Style::default())).collect();
    let caveats = caveats(&lines);
    if !caveats.is_empty() {
        data["caveats"] = caveats.into();
    }
    data["text"] = lines.join("\n").trim_end().into();
}

/// Returns the lines of every notice that the headline and the explanation do not state.
fn remarks(coverage: &Coverage, lines: &[String]) -> String {
    let explanation = paragraphs(lines, &VERDICT_SIGNS).next().map(unwrap_lines).unwrap_or_default();
    let mut account = coverage.account.clone();
    for subject in &mut account.subjects {
        // The most important failure comes first, and the headline is about it.
        if subject
            .notices
            .first()
            .is_some_and(|first| first.level > Level::Warning && first.shown == Shown::InResult)
        {
            subject.notices.remove(0);
        }
        // The page of a script shows the verdict's whole paragraph.
        if coverage.script.is_some() {
            subject.notices.retain(|notice| !explanation.contains(&notice.text));
        }
    }
    account.remarks(&[Shown::Always, Shown::IfVerbose, Shown::InResult]).join("\n")
}

/// Returns the sentences that follow the verdict in a view's text.
pub(crate) fn explanation(view: &Json) -> String {
    let lines: Vec<String> = view["text"].as_str().unwrap_or_default().lines().map(str::to_owned).collect();
    let paragraph = paragraphs(&lines, &VERDICT_SIGNS).next().map(unwrap_lines).unwrap_or_default();
    let status = view["status"].as_str().unwrap_or_default();
    paragraph.strip_prefix(status).unwrap_or(&paragraph).trim().to_owned()
}

/// Returns the indented sentences below a run's verdict that qualify a pass.
fn caveats(lines: &[String]) -> Vec<String> {
    let is_labelled = |line: &str| CAVEAT_LABELS.iter().any(|label| line.starts_with(label));
    let sentences = lines.chunk_by(|line, next| {
        line.starts_with(' ') && !line.ends_with('.') && next.starts_with(' ') && !is_labelled(next)
    });
    sentences.filter(|lines| is_labelled(&lines[0])).map(unwrap_lines).collect()
}

fn is_violation(line: &str) -> bool {
    VIOLATION_SIGNS.iter().any(|sign| line.starts_with(sign))
}

/// Estimates the width at which the text was wrapped. A low estimate only lengthens the status, whereas a high one cuts it.
fn wrap_width(lines: &[String]) -> usize {
    // Commands are never wrapped.
    let widest = lines.iter().filter(|line| !line.contains("anachron ")).map(|line| text::width(line)).max();
    widest.unwrap_or(0).clamp(Style::MIN_WIDTH, Style::default().width)
}

/// Returns the verdict that starts a paragraph.
fn verdict_line(paragraph: &[String], width: usize) -> String {
    // A line continues the verdict after a colon or if its first word did not fit, and otherwise starts the explanation.
    let mut parts = paragraph.chunk_by(|line, next| {
        let word = next.split_whitespace().next().unwrap_or_default();
        line.ends_with(':') || text::width(line) + text::width(word) + HANGING_INDENT >= width
    });
    unwrap_lines(parts.next().unwrap_or_default())
}

fn unwrap_lines(lines: &[String]) -> String {
    lines.iter().map(|line| line.trim()).collect::<Vec<_>>().join(" ")
}

fn without_timing(line: &str) -> Option<&str> {
    let is_timing = |part: &str| TIMINGS.iter().any(|timing| part.starts_with(timing));
    match line.rsplit_once(" · ") {
        _ if is_timing(line) => None,
        Some((rest, last)) if is_timing(last) => Some(rest),
        _ => Some(line),
    }
}

/// Iterates over the lines that start with one of `prefixes`, each with the indented lines that follow it.
fn paragraphs<'a>(lines: &'a [String], prefixes: &'a [&str]) -> impl Iterator<Item = &'a [String]> {
    let all = lines.chunk_by(|_, next| next.starts_with(' '));
    all.filter(|lines| prefixes.iter().any(|prefix| lines[0].starts_with(prefix)))
}
