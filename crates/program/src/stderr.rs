//! The lines that nodes write to standard error, and the crash and race reports among them.

use std::sync::Arc;

use anachron_vocabulary::{NodeId, VirtualTime};

/// The prefix of a line in which a node reports its state.
pub(crate) const STATE_PREFIX: &str = "@state ";

/// The number of lines at which a [`Diagnostic`] is cut off.
const MAX_LINES: usize = 30;

/// A line of a node's standard error.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LogLine {
    /// The node.
    pub node: NodeId,
    /// The simulator's time, which the node's clock faults do not affect.
    pub time: VirtualTime,
    /// The text, without the newline.
    pub text: String,
    /// The number of times that the node's process has started, including this one.
    pub incarnation: usize,
    /// The number of steps that the process has started. A step lasts until the process blocks.
    pub step: u64,
    /// For an `@state` line, the sender and body of each message that the node was handling.
    pub inputs: Vec<(Arc<str>, Arc<str>)>,
}

impl LogLine {
    /// Returns the text after `@state`, if the line starts with that.
    pub fn state(&self) -> Option<&str> {
        self.text.strip_prefix(STATE_PREFIX)
    }
}

/// The source of a [`Diagnostic`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum DiagnosticKind {
    /// Go's race detector or ThreadSanitizer.
    DataRace,
    /// Another sanitizer.
    Sanitizer,
    /// An exception or a panic that ended a thread or a task.
    Uncaught,
    /// A Python traceback, which the program may have caught and logged.
    Traceback,
}

/// A report of a bug that a language runtime or a sanitizer wrote to standard error.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Diagnostic {
    /// The source.
    pub kind: DiagnosticKind,
    /// The node.
    pub node: NodeId,
    /// The time of the first line.
    pub time: VirtualTime,
    /// The lines. A long report is shortened.
    pub lines: Vec<String>,
    /// The position of the first line in the log.
    pub(crate) position: usize,
}

/// How a report ends.
#[derive(Clone, Copy)]
enum Format {
    /// With the first line after the stack frames that is not indented.
    Python,
    /// Before the first line that is not a stack frame.
    Indented,
    /// With the message, or with the backtrace that follows it.
    Rust,
    /// Before the second goroutine's stack.
    Go,
    /// With a `SUMMARY` line, or before a line of equals signs.
    Sanitizer,
}

const TRACEBACK: &str = "Traceback (most recent call last):";

/// Recognizes the first line of a report.
fn classify(line: &str) -> Option<(DiagnosticKind, Format)> {
    use DiagnosticKind::{DataRace, Sanitizer, Traceback, Uncaught};
    let starts = |prefixes: &[&str]| prefixes.iter().any(|prefix| line.starts_with(prefix));
    // Sanitizers prefix some reports with the process ID, as in `==7==ERROR: AddressSanitizer: …`.
    let tool = line
        .trim_start_matches(|c: char| c == '=' || c.is_ascii_digit())
        .split_once(": ")
        .filter(|(severity, _)| matches!(*severity, "ERROR" | "WARNING"))
        .and_then(|(_, rest)| rest.split_once("Sanitizer: "));
    Some(match tool {
        Some(("Thread", problem)) if problem.starts_with("data race") => (DataRace, Format::Sanitizer),
        Some(("Thread" | "Address" | "Memory" | "Leak" | "UndefinedBehavior", _)) => {
            (Sanitizer, Format::Sanitizer)
        }
        _ if line == "WARNING: DATA RACE" => (DataRace, Format::Sanitizer),
        _ if is_undefined_behaviour(line) => (Sanitizer, Format::Indented),
        _ if starts(&["Exception in thread \""]) => (Uncaught, Format::Indented),
        _ if starts(&["Exception in thread ", "Task exception was never retrieved"]) => {
            (Uncaught, Format::Python)
        }
        _ if starts(&["#<Thread:"]) && line.contains("terminated with exception") => (Uncaught, Format::Rust),
        _ if starts(&["thread '"]) && line.contains(" panicked at ") => (Uncaught, Format::Rust),
        _ if starts(&["panic: ", "fatal error: "]) => (Uncaught, Format::Go),
        _ if line == TRACEBACK => (Traceback, Format::Python),
        _ => return None,
    })
}

/// Recognizes `node.c:12:7: runtime error: …`.
fn is_undefined_behaviour(line: &str) -> bool {
    line.split_once(": runtime error: ").is_some_and(|(location, _)| {
        let mut parts = location.rsplitn(3, ':');
        parts.by_ref().take(2).all(|number| number.parse::<u32>().is_ok())
            && parts.next().is_some_and(|file| !file.contains(' '))
    })
}

/// Returns the number of `lines` that belong to the report that starts with the first of them.
fn length(format: Format, lines: &[&str]) -> usize {
    let is_indented = |line: &str| line.starts_with([' ', '\t']);
    let first_from = |start: usize, is_end: &dyn Fn(&str) -> bool| {
        (start..lines.len()).find(|&index| is_end(lines[index])).unwrap_or(lines.len())
    };
    let end = match format {
        Format::Python => first_from(first_from(1, &is_indented), &|line| !is_indented(line)) + 1,
        Format::Indented => first_from(1, &|line| !is_indented(line) && !line.starts_with("Caused by: ")),
        Format::Rust => first_from(2, &|line| !is_indented(line) && line != "stack backtrace:"),
        Format::Go => first_from(first_from(1, &|line| line.starts_with("goroutine ")), &str::is_empty),
        Format::Sanitizer => first_from(1, &|line| line.starts_with("=========="))
            .min(first_from(1, &|line| line.starts_with("SUMMARY: ")) + 1),
    };
    end.min(lines.len())
}

/// Returns the reports that start at `start` or later, in the order written.
pub(crate) fn diagnostics(log: &[LogLine], start: usize) -> impl Iterator<Item = Diagnostic> {
    // A Python thread's report contains the first line of a plain traceback.
    let mut last_line = vec![None; log.iter().map(|line| line.node.index() + 1).max().unwrap_or(0)];
    log.iter().enumerate().skip(start).filter_map(move |(position, first)| {
        let (kind, format) = classify(&first.text)?;
        let (node, time) = (first.node, first.time);
        if last_line[node.index()] >= Some(position) {
            return None;
        }
        let (positions, texts): (Vec<usize>, Vec<&str>) = (position..)
            .zip(&log[position..])
            .filter(|(_, line)| line.node == node && line.state().is_none())
            .take_while(|(_, line)| line.incarnation == first.incarnation)
            .map(|(position, line)| (position, &*line.text))
            .take(10 * MAX_LINES)
            .unzip();
        let texts = &texts[..length(format, &texts)];
        // A program may log `fatal error: …` itself.
        if matches!(format, Format::Go) && !texts.iter().any(|line| line.starts_with("goroutine ")) {
            return None;
        }
        last_line[node.index()] = Some(positions[texts.len() - 1]);
        let mut lines: Vec<String> =
            texts.iter().map(|line| crate::message::truncate(&line.replace('\t', "    "))).collect();
        if let omitted @ 2.. = lines.len().saturating_sub(MAX_LINES) {
            // Python prints the faulty line last, and the others print it first.
            let kept = if matches!(format, Format::Python) { 2 } else { MAX_LINES - 1 };
            lines.splice(kept..kept + omitted, [format!("({omitted} more lines in the node's log)")]);
        }
        Some(Diagnostic { kind, node, time, lines, position })
    })
}

#[cfg(test)]
mod tests {
    use super::DiagnosticKind::{DataRace, Sanitizer, Traceback, Uncaught};
    use super::*;

    /// Returns the reports in `text`, each line of which is followed by a line from another node.
    fn find(text: &str) -> Vec<(DiagnosticKind, String)> {
        let line = |node, text: &str| LogLine {
            node: NodeId(node),
            time: VirtualTime::ZERO,
            text: text.to_owned(),
            incarnation: 1,
            step: 0,
            inputs: Vec::new(),
        };
        let log: Vec<LogLine> = text.lines().flat_map(|text| [line(0, text), line(1, "tick")]).collect();
        diagnostics(&log, 0).map(|report| (report.kind, report.lines.join("\n"))).collect()
    }

    #[test]
    fn finds_the_extent_of_each_kind_of_report() {
        let python = "Traceback (most recent call last):\n  File \"a.py\", line 3, in f\nKeyError: 1";
        for (kind, report, rest) in [
            (Traceback, python, ""),
            (Uncaught, &format!("Exception in thread Thread-1 (f):\n{python}"), ""),
            (Uncaught, &format!("Task exception was never retrieved\nfuture: <Task>\n{python}"), ""),
            (Uncaught, "Exception in thread \"a\" java.lang.Error\n    at A.run(A.java:3)", ""),
            (Uncaught, "thread '<unnamed>' (7) panicked at src/main.rs:3:5:\noverflow", ""),
            (
                Uncaught,
                "#<Thread:0x1 a.rb:2 run> terminated with exception:\na.rb:3: boom\n    from a.rb:2",
                "",
            ),
            (
                Uncaught,
                "panic: nil map\n\ngoroutine 6 [running]:\nmain.f()\n    a.go:3",
                "\n\ngoroutine 1 [idle]:",
            ),
            (
                DataRace,
                "WARNING: DATA RACE\nRead at 0x1:\n  a.go:3\n\nPrevious write:",
                "\n==================",
            ),
            (
                DataRace,
                "WARNING: ThreadSanitizer: data race (pid=2)\n  #0 f\nSUMMARY: ThreadSanitizer: x",
                "",
            ),
            (Sanitizer, "==2==ERROR: AddressSanitizer: heap-use-after-free\nREAD\nSUMMARY: x", ""),
            (Sanitizer, "node.c:12:7: runtime error: signed integer overflow", ""),
        ] {
            assert_eq!(find(&format!("started\n{report}{rest}\nstill running")), [(kind, report.to_owned())]);
        }
    }

    #[test]
    fn ordinary_log_lines_are_not_reports() {
        let lines = "fatal error: no leader\nWARNING: data race avoided\nERROR: InputSanitizer: bad key\n\
                     12:30:01: runtime error handler installed\nat 12:30:01: runtime error: recovered";
        assert_eq!(find(lines), []);
    }

    #[test]
    fn long_traceback_keeps_its_last_lines() {
        let found = find(&format!("{TRACEBACK}\n{}  last frame\nRecursionError", "  frame\n".repeat(100)));
        assert!(found[0].1.ends_with("  last frame\nRecursionError") && found[0].1.lines().count() < 40);
    }
}
