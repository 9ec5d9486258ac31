//! Recognizes the stack traces of Python, Java, Node.js, Rust, Ruby and Go.

use super::ReportKind::{Traceback, Uncaught};
use super::{Match, find_near, is_indented, skip_while};

const TRACEBACK: &str = "Traceback (most recent call last):";

/// The lines with which Python joins the exceptions of a chain.
const CHAIN_LINKS: [&str; 2] = [
    "During handling of the above exception, another exception occurred:",
    "The above exception was the direct cause of the following exception:",
];

/// Recognizes a stack trace that starts in the first of `lines`.
pub(super) fn recognize(lines: &[&str]) -> Option<Match> {
    [java, python, node, rust, ruby, go, logged_exception].iter().find_map(|recognize| recognize(lines))
}

/// Returns whether a line is a stack frame of Java or JavaScript.
fn is_frame(line: &str) -> bool {
    is_indented(line) && line.trim_start().starts_with("at ")
}

/// Returns the end of the stack that starts at `start`, and of those of its causes.
fn end_of_frames(lines: &[&str], start: usize) -> usize {
    let mut end = skip_while(lines, start, is_indented);
    while lines.get(end).is_some_and(|line| line.starts_with("Caused by: ")) {
        end = skip_while(lines, find_near(lines, end, is_indented).unwrap_or(end + 1), is_indented);
    }
    end
}

fn java(lines: &[&str]) -> Option<Match> {
    const HEADER: &str = "Exception in thread \"";
    let column = lines[0].find(HEADER)?;
    let stack = find_near(lines, 1, |line| is_frame(line) || line.contains(HEADER));
    // An `OutOfMemoryError` may have no stack.
    let stack = stack.filter(|&index| is_frame(lines[index])).or((column == 0).then_some(1))?;
    Some(Match::new(Uncaught, column, end_of_frames(lines, stack)))
}

/// Recognizes an exception that a program in Java or JavaScript has printed.
fn logged_exception(lines: &[&str]) -> Option<Match> {
    let is_trace = is_frame(lines.get(1)?) && (lines[0].contains("Error") || lines[0].contains("Exception"));
    is_trace.then(|| Match::new(Traceback, 0, end_of_frames(lines, 1)))
}

/// Recognizes a traceback with all exceptions of its chain. The one that was raised last is printed last.
fn python(lines: &[&str]) -> Option<Match> {
    let first = lines[0];
    let thread = first.find("Exception in thread ").filter(|_| first.ends_with(':'));
    let (kind, column) = match thread.or_else(|| first.find("Task exception was never retrieved")) {
        Some(column) => find_near(lines, 1, |line| line.ends_with(TRACEBACK)).map(|_| (Uncaught, column))?,
        None if first.strip_suffix(TRACEBACK)?.ends_with("Exception Group ") => (Traceback, 0),
        None => (Traceback, first.len() - TRACEBACK.len()),
    };
    let mut end = 1;
    loop {
        end = skip_while(lines, find_near(lines, end, is_indented)?, is_indented);
        // The message follows the stack, except that a group of exceptions is indented throughout.
        end += usize::from(!lines[end - 1].trim_start().starts_with("+--"));
        let starts_another =
            |line: &str| line.ends_with(TRACEBACK) || line.starts_with("Exception in thread ");
        match find_near(lines, end, |line| CHAIN_LINKS.contains(&line) || starts_another(line)) {
            Some(link)
                if CHAIN_LINKS.contains(&lines[link]) && find_near(lines, link, is_indented).is_some() =>
            {
                end = link;
            }
            _ => return Some(Match { is_innermost_last: true, ..Match::new(kind, column, end) }),
        }
    }
}

/// Recognizes the location, the source line and the caret with which Node.js starts to report an uncaught exception.
fn node(lines: &[&str]) -> Option<Match> {
    lines.get(2).filter(|line| line.ends_with('^') && line.trim().trim_matches('^').is_empty())?;
    lines[0].rsplit_once(':')?.1.parse::<u32>().ok()?;
    let is_version = |line: &str| line.starts_with("Node.js v");
    // A thrown value may have no stack, and an old version does not print its number.
    let stack_end =
        skip_while(lines, find_near(lines, 3, |line| is_frame(line) || is_version(line))?, is_indented);
    Some(Match::new(
        Uncaught,
        0,
        find_near(lines, stack_end, is_version).map_or(stack_end, |index| index + 1),
    ))
}

fn rust(lines: &[&str]) -> Option<Match> {
    let column = lines[0].find("thread '").filter(|&column| column == 0 || lines[0].ends_with(':'))?;
    lines[0][column..].find(" panicked at ")?;
    // Only the first panic of a process is followed by a note on backtraces.
    let is_end =
        |line: &str| line == "stack backtrace:" || line.starts_with("note: run with `RUST_BACKTRACE");
    let end = find_near(lines, 1, is_end).unwrap_or(2);
    Some(Match::new(
        Uncaught,
        column,
        skip_while(lines, end, |line| is_indented(line) || line == "stack backtrace:"),
    ))
}

fn ruby(lines: &[&str]) -> Option<Match> {
    let column = lines[0].find("#<Thread:").filter(|_| lines[0].contains("terminated with exception"))?;
    Some(Match::new(Uncaught, column, skip_while(lines, 2, is_indented)))
}

/// Recognizes a panic, up to the stack of the second goroutine.
fn go(lines: &[&str]) -> Option<Match> {
    const HEADERS: [&str; 2] = ["panic: ", "fatal error: "];
    let column = HEADERS.iter().find_map(|header| lines[0].find(header))?;
    // A program may log these words itself, and the stack of a panic from which it has recovered.
    let is_header = |line: &str| HEADERS.iter().any(|header| line.starts_with(header));
    let stack = find_near(lines, 1, |line| line.starts_with("goroutine ") || is_header(line))?;
    let kind = if lines[stack - 1].is_empty() { Uncaught } else { Traceback };
    (!is_header(lines[stack]))
        .then(|| Match::new(kind, column, skip_while(lines, stack, |line| !line.is_empty())))
}
