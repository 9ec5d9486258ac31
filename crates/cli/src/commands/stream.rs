//! `anachron check -`: prints the events and the result of a stream.

use anachron::check::{self, Checker, Verdict, VerdictKind};
use anachron::stream::{Error, Event, Stream, Summary, Violation};
use anachron_report::jsonl;
use anachron_report::number::{count, thousands};
use serde_json::{Value, json};

use crate::exit::CliError;
use crate::output::{Output, note};

/// The number of undecided objects that are announced while the stream is being read.
const MAX_UNDECIDED_NOTES: usize = 40;

/// Checks standard input incrementally, printing violations, retractions and notes as they occur.
pub(super) fn follow(checker: &Checker, lag: usize, output: &mut Output) -> Result<Stream, CliError> {
    let mut stream = checker.check_stdin().lag(lag);
    let mut undecided = 0;
    for event in &mut stream {
        match event {
            Event::Provisional(violation) => {
                note(&format!("-: provisional violation: {violation}"));
                note(
                    "-: an operation with an unknown outcome on a later line could still explain it; checking continues",
                );
                output.json_line(|| jsonl::line("provisional-violation", violation_fields(&violation)))?;
            }
            Event::Retracted { key, line, .. } => {
                note(&format!(
                    "-: retracted the provisional violation in line {}: an operation with an unknown outcome on a later line may explain it",
                    thousands(line)
                ));
                output.json_line(|| {
                    jsonl::line("retraction", json!({ "file": "-", "key": key, "line": line }))
                })?;
            }
            Event::Violation(violation) => note(&format!(
                "-: found a violation in the first {}; the rest of the input is not checked",
                count(violation.found_after, "line")
            )),
            Event::Buffering(error) => {
                let problem = error.message.lines().next().unwrap_or_default();
                note(&format!("-:{}: {problem}; reading the entire input before checking it", error.line));
            }
            Event::Undecided { message, .. } => {
                undecided += 1;
                if undecided <= MAX_UNDECIDED_NOTES {
                    note(&format!("-: {message}"));
                } else if undecided == MAX_UNDECIDED_NOTES + 1 {
                    note("-: more objects are undecided; checking continues");
                }
            }
            Event::Note(message) => note(&format!("-: {message}")),
            _ => {}
        }
    }
    Ok(stream)
}

/// Prints the summary of a finished stream, or converts its error to a [`CliError`]. The caller prints the summary's
/// report, if it has one.
pub(super) fn print_summary(
    summary: Result<Summary, Error>,
    output: &mut Output,
) -> Result<Summary, CliError> {
    let summary = match summary {
        Ok(summary) => summary,
        Err(Error::Line(error)) => {
            output.json_line(|| jsonl::error("-", Some((error.line, error.column)), &error.message))?;
            return Err(CliError::usage(format!("-:{}:{}: {}", error.line, error.column, error.message)));
        }
        Err(Error::Read(error)) => return Err(CliError::unreadable("-".as_ref(), &error)),
        Err(Error::Check(check::Error::TooLarge)) => {
            return Err(CliError::internal("not enough memory to read standard input").with_hint(
                "this input cannot be checked without keeping more of it in memory; raise `--memory`",
            ));
        }
        Err(error) => return Err(CliError::usage(format!("-: {error}"))),
    };
    output.text(&summary.text(output.style))?;
    if let Some(violation) = &summary.violation {
        let mut fields = violation_fields(violation);
        fields["certain_after"] = json!(violation.found_after);
        output.json_line(|| jsonl::line("violation", fields))?;
    }
    for message in &summary.undecided {
        output.json_line(|| jsonl::line("note", json!({ "file": "-", "said": message })))?;
    }
    let (lines, operations) = (summary.progress.lines, summary.progress.operations);
    if summary.interrupted {
        output.json_line(|| {
            jsonl::line("interrupted", json!({ "file": "-", "lines": lines, "operations": operations }))
        })?;
    } else if summary.report.is_none() {
        let verdict = if summary.verdict == Verdict::Empty {
            "nothing-observed"
        } else {
            verdict_kind(summary.verdict).name()
        };
        let mut fields = json!({ "file": "-", "operations": operations, "verdict": verdict });
        if !summary.ignored_fields().is_empty() {
            fields["ignored_fields"] = json!(summary.ignored_fields());
            fields["undeclared_fields"] = json!(summary.undeclared_fields());
        }
        output.json_line(|| jsonl::line("verdict", fields))?;
    }
    Ok(summary)
}

pub(super) fn verdict_kind(verdict: Verdict) -> VerdictKind {
    match verdict {
        Verdict::Pass => VerdictKind::Linearizable,
        Verdict::Violation => VerdictKind::NotLinearizable,
        _ => VerdictKind::Undecided,
    }
}

fn violation_fields(violation: &Violation) -> Value {
    json!({ "file": "-", "key": violation.key, "line": violation.line, "lines": violation.lines })
}
