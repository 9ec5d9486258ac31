//! Finds the reports of sanitizers and the stack traces of language runtimes in a program's log.
//!
//! ```
//! use anachron_supervisor::diagnostics::ReportKind;
//! use anachron_supervisor::diagnostics::find_reports;
//!
//! let log = ["built with UndefinedBehaviorSanitizer", "adding ... node.c:12:7: runtime error: signed integer overflow"];
//! let reports = find_reports(&log);
//! assert_eq!((reports.len(), reports[0].kind, reports[0].start), (1, ReportKind::Sanitizer, 1));
//! assert_eq!(reports[0].lines, ["node.c:12:7: runtime error: signed integer overflow"]);
//! ```
//!
//! A report may be coloured, and may start in the middle of a line that the program has not finished.
//!
//! The findings have these effects on the test of a node program:
//!
//! - A report from Go's race detector, or from a sanitizer such as ThreadSanitizer or AddressSanitizer: The test fails with exit
//!   code 6, and shows the first report.
//! - An uncaught exception or panic that ends only a thread (Python, Java, Ruby, Rust): The first one is shown, even if the test
//!   passes.
//! - The stack trace with which a node exits (also Go and Node.js): It is shown with the exit.
//! - Any other stack trace of Python, Java, Node.js or Go: The first one is shown if the test fails.
//!
//! Anachron overrides a sanitizer's `log_path`, so a script that starts the program must not set that option again.

mod sanitizers;
mod stack_traces;

use std::borrow::Cow;

/// The number of lines to which a [`Report`] is shortened.
const MAX_LINES: usize = 30;

/// The number of lines that may separate the first line of a report from its stack, such as those of a long message.
const MAX_MESSAGE_LINES: usize = 40;

/// The source of a [`Report`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ReportKind {
    /// Go's race detector or ThreadSanitizer.
    DataRace,
    /// Another sanitizer.
    Sanitizer,
    /// An exception or a panic that ended a process, a thread or a task.
    Uncaught,
    /// A stack trace that the program may have caught and logged.
    Traceback,
}

impl ReportKind {
    /// Returns whether such a report proves a bug, even if the program keeps running.
    pub fn is_bug(self) -> bool {
        matches!(self, Self::DataRace | Self::Sanitizer)
    }
}

/// A sanitizer's report or a stack trace.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// The source.
    pub kind: ReportKind,
    /// The index of the first line in the log.
    pub start: usize,
    /// The lines, without colours and tabs. Long stacks are shortened.
    pub lines: Vec<String>,
}

/// A report at the start of some lines.
struct Match {
    kind: ReportKind,
    /// The offset in the first line at which the report starts.
    column: usize,
    /// The number of lines.
    length: usize,
    /// Whether stacks end with the faulty line instead of starting with it.
    is_innermost_last: bool,
}

impl Match {
    fn new(kind: ReportKind, column: usize, length: usize) -> Self {
        Self { kind, column, length, is_innermost_last: false }
    }
}

/// Returns the prefix of the files to which an environment variable sends sanitizer reports, if it does so.
pub fn log_path<'a>(variable: &str, options: &'a str) -> Option<&'a str> {
    if !variable.ends_with("SAN_OPTIONS") && variable != "GORACE" {
        return None;
    }
    let (_, value) = options.rsplit_once("log_path=")?;
    let path = match value.chars().next()? {
        quote @ ('"' | '\'') => value[1..].split(quote).next(),
        _ => value.split([':', ',', ' ', '\t', '\n']).next(),
    };
    path.filter(|&path| path != "stderr")
}

/// Returns the reports in the log of one program, in order.
pub fn find_reports(log: &[&str]) -> Vec<Report> {
    let plain: Vec<Cow<'_, str>> = log.iter().map(|line| strip_colors(line)).collect();
    let log: Vec<&str> = plain.iter().map(|line| &**line).collect();
    let (mut reports, mut start) = (Vec::new(), 0);
    while start < log.len() {
        let rest = &log[start..];
        let Some(found) = sanitizers::recognize(rest).or_else(|| stack_traces::recognize(rest)) else {
            start += 1;
            continue;
        };
        // No guess about the end of one report may hide a sanitizer's.
        let limit = found.length.min(rest.len());
        let length =
            (1..limit).find(|&index| sanitizers::recognize(&rest[index..]).is_some()).unwrap_or(limit);
        let mut lines = rest[..length].to_vec();
        lines[0] = &lines[0][found.column..];
        reports.push(Report { kind: found.kind, start, lines: shorten(&lines, found.is_innermost_last) });
        start += length;
    }
    reports
}

/// Removes the escape sequences that set a terminal's colours, or that erase the rest of a line.
pub fn strip_colors(line: &str) -> Cow<'_, str> {
    if !line.contains('\x1b') {
        return line.into();
    }
    let mut parts = line.split('\x1b');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let command = part.strip_prefix('[').map(|rest| rest.trim_start_matches(|c| matches!(c, '0'..=';')));
        match command.and_then(|command| command.strip_prefix(['m', 'K'])) {
            Some(text) => plain += text,
            None => plain.extend(["\x1b", part]),
        }
    }
    plain.into()
}

/// Returns whether a line continues a stack. Python indents even the first line of a group of exceptions.
fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t']) && !line.starts_with("  + Exception Group")
}

/// Returns the index of the first line from `start` on that is `wanted`, if a message could reach that far.
fn find_near(lines: &[&str], start: usize, wanted: impl Fn(&str) -> bool) -> Option<usize> {
    (start..lines.len()).take(MAX_MESSAGE_LINES).find(|&index| wanted(lines[index]))
}

/// Returns the index of the first line from `start` on that is not `skipped`.
fn skip_while(lines: &[&str], start: usize, skipped: impl Fn(&str) -> bool) -> usize {
    (start..lines.len()).find(|&index| !skipped(lines[index])).unwrap_or(lines.len())
}

/// Shortens a report to about [`MAX_LINES`]. Outer stack frames go first, because the lines between stacks name the causes.
fn shorten(lines: &[&str], is_innermost_last: bool) -> Vec<String> {
    let omit = |lines: &mut Vec<String>, start: usize, count: usize| {
        lines.splice(start..start + count, [format!("    ({count} more lines in the log)")]);
    };
    let with_frames = |frames: usize| {
        let runs = lines.chunk_by(|first, second| is_indented(first) && is_indented(second));
        let shorten_run = |run: &[&str]| {
            let mut run: Vec<String> = run.iter().map(|line| line.replace('\t', "    ")).collect();
            if let count @ 2.. = run.len().saturating_sub(frames) {
                omit(&mut run, if is_innermost_last { 0 } else { frames }, count);
            }
            run
        };
        runs.flat_map(shorten_run).collect::<Vec<String>>()
    };
    let mut fitting = [MAX_LINES, 24, 12, 6].into_iter().map(with_frames);
    let mut kept = fitting.find(|kept| kept.len() <= MAX_LINES).unwrap_or_else(|| with_frames(4));
    if let count @ 2.. = kept.len().saturating_sub(MAX_LINES) {
        omit(&mut kept, if is_innermost_last { 2 } else { MAX_LINES - 1 }, count);
    }
    kept
}
