//! Finds what the hosts' logs say about a failure: sanitizer reports, stack traces and the last lines.

use anachron_cluster_output::printable;
use anachron_report::Style;
use anachron_report::text::truncate;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualTime};

use super::assertions::is_sdk_record;
use super::run::log_lines;
use crate::hosts::diagnostics::{Report, ReportKind, find_reports};
use crate::hosts::{ACTION_PREFIX, Outcome};

/// The maximum number of lines in an excerpt of a log.
pub(super) const EXCERPT_LINES: usize = 10;
/// The width to which the lines of an excerpt are truncated.
pub(super) const EXCERPT_COLUMNS: usize = 200;

/// The words that mark a log line as an error, the most serious first.
const ERROR_WORDS: [&[&str]; 2] =
    [&["fatal", "panic", "sigsegv", "sigabrt", "assertion"], &["error", "exception"]];

/// A report of a sanitizer or a race detector.
#[derive(Debug)]
pub(super) struct SanitizerReport {
    pub(super) node: NodeId,
    pub(super) time: VirtualTime,
    report: Report,
}

impl SanitizerReport {
    /// Returns all reports.
    pub(super) fn find(outcome: &Outcome) -> Vec<Self> {
        let mut logs: SortedMap<_, (Vec<VirtualTime>, Vec<&str>)> = SortedMap::new();
        for (time, node, line) in log_lines(outcome).filter(|(.., line)| !is_sdk_record(line)) {
            let of_action = line.strip_prefix(ACTION_PREFIX);
            logs.entry((node, of_action.is_some())).or_default().extend([(time, of_action.unwrap_or(line))]);
        }
        let mut found = Vec::new();
        for ((node, _), (times, lines)) in logs {
            let reports = find_reports(&lines).into_iter().filter(|report| report.kind.is_bug());
            found.extend(reports.map(|report| Self { node, time: times[report.start], report }));
        }
        found
    }

    /// Keeps the first data race and the first report of any other sanitizer, in order of time.
    pub(super) fn keep_first(found: &mut Vec<Self>) {
        anachron_sorted::by_key(found, |found| (found.rule(), found.time));
        found.dedup_by_key(|found| found.rule());
        anachron_sorted::by_key(found, |found| found.time);
    }

    pub(super) fn lines(&self) -> Vec<&str> {
        self.report.lines.iter().map(String::as_str).collect()
    }

    /// Returns the property that the report refutes. It has the same name in `anachron test`.
    pub(super) fn rule(&self) -> &'static str {
        if self.report.kind == ReportKind::DataRace { "Data Race Freedom" } else { "No Sanitizer Errors" }
    }

    /// Returns a sentence that names the host and the time, which the caller has formatted.
    pub(super) fn headline(&self, host: &str, time: &str) -> String {
        let what = if self.report.kind == ReportKind::DataRace { "a data race" } else { "a sanitizer error" };
        format!("{host} reported {what} at {time}")
    }

    /// Returns the report under a heading.
    pub(super) fn excerpt(&self, host: &str) -> String {
        section(&format!("The report that {host} logged"), &self.report.lines)
    }
}

/// Returns the names of the tests that `go test`, pytest or `unittest` has reported as failed on a host.
pub(super) fn failed_tests(outcome: &Outcome, host: NodeId) -> Vec<String> {
    let name = |line: &str| {
        let words: Vec<&str> = line.split_whitespace().take(3).collect();
        let name = match words[..] {
            ["---", "FAIL:", name] => name,
            // The summary of `unittest` is `FAILED (errors=1)`.
            ["FAILED" | "FAIL:", name, ..] if !name.starts_with('(') => name,
            // An exception other than a failed assertion, as opposed to a line that the test has logged.
            ["ERROR:", name, class] if class.starts_with('(') => name,
            ["ERROR", path, ..] if path.split("::").next()?.rsplit('.').next() == Some("py") => path,
            _ => return None,
        };
        // pytest gives the path from `$DATA`, which depends on the location of the test.
        let start = name.find(".py").and_then(|end| name[..end].rfind('/')).map_or(0, |slash| slash + 1);
        Some(printable(&name[start..]))
    };
    log_lines(outcome).filter(|(_, node, _)| *node == host).filter_map(|(.., line)| name(line)).collect()
}

pub(super) fn section(heading: &str, lines: &[impl AsRef<str>]) -> String {
    let quote = |line: &str| truncate(&printable(line), EXCERPT_COLUMNS, Style::default());
    lines.iter().fold(format!("{heading}:\n"), |text, line| text + "  " + &quote(line.as_ref()) + "\n")
}

/// Returns the last lines that a host has logged, under a heading, and the error that precedes them.
pub(super) fn log_excerpt(outcome: &Outcome, host: NodeId, name: &str) -> String {
    let (times, lines): (Vec<VirtualTime>, Vec<&str>) = log_lines(outcome)
        .filter(|(_, node, line)| *node == host && !is_sdk_record(line))
        .map(|(time, _, line)| (time, line))
        .unzip();
    if lines.is_empty() {
        return format!("{name} logged nothing.\n");
    }
    let (earlier, mut last) = lines.split_at(lines.len().saturating_sub(EXCERPT_LINES));
    // A stack trace or the messages of a shutdown often push the cause out of the last lines.
    let final_report = find_reports(&lines).pop().filter(|report| times.get(report.start) == times.last());
    let find = |words: &&[&str]| {
        earlier.iter().find(|line| words.iter().any(|word| line.to_lowercase().contains(word)))
    };
    let cause = match final_report.filter(|report| report.start < earlier.len()) {
        Some(report) => {
            let text = section(&format!("The report that {name} logged"), &report.lines);
            let is_end = |line: &&str| report.lines.last().is_some_and(|end| end == line);
            last = &last[last.iter().rposition(is_end).map_or(0, |end| end + 1)..];
            if report.kind != ReportKind::Traceback || last.is_empty() {
                return text;
            }
            Some(text)
        }
        None => ERROR_WORDS
            .iter()
            .find_map(find)
            .map(|line| section(&format!("An earlier error that {name} logged"), &[line])),
    };
    cause.unwrap_or_default() + &section(&format!("The last lines that {name} logged"), last)
}

/// The remedy for a cluster in which only some servers take requests.
pub(super) const PARTLY_SERVED_HINT: &str = "hint: the workload starts only once every client has completed a read\n\
    hint: if only the leader serves requests, let a refused client try another server. It is constructed again after each error, \
    so `__init__` can take the next server from a list that the class keeps, such as `next(SERVERS)` with \
    `SERVERS = itertools.cycle([...])`";

/// Returns the Python client's report that some of its clients were served at the start, and others were not.
pub(super) fn partly_served(outcome: &Outcome, client: NodeId) -> Option<String> {
    let lines = log_lines(outcome).filter(|(_, node, _)| *node == client);
    let (_, _, last) = lines.last()?;
    last.starts_with("the cluster served the clients with index").then(|| last.to_owned())
}
