//! `anachron check -`: prints the events and the result of a stream.

use anachron::check::{self, Checker, Verdict, VerdictKind};
use anachron::stream::{Error, Event, Stream, Summary, Violation};
use anachron_report::jsonl;
use anachron_report::notice::Notice;
use anachron_report::number::{count, thousands};
use serde_json::{Value, json};

use super::check::refusal::{Refusal, print_note_records};
use crate::exit::CliError;
use crate::output::{Output, status};

/// The number of undecided objects that are announced while the stream is being read.
const MAX_UNDECIDED_NOTES: usize = 40;

/// Checks standard input incrementally, printing violations and retractions as they occur. These are progress: the
/// summary has what remains of them.
pub(super) fn follow(checker: &Checker, lag: usize, output: &mut Output) -> Result<Stream, CliError> {
    let mut stream = checker.check_stdin().lag(lag);
    let mut undecided = 0;
    for event in &mut stream {
        match event {
            Event::Provisional(violation) => {
                status(&format!("-: provisional violation: {violation}"));
                status(
                    "-: an operation with an unknown outcome on a later line could still explain it; checking continues",
                );
                output.json_line(|| jsonl::line("provisional-violation", violation_fields(&violation)))?;
            }
            Event::Retracted { key, line, .. } => {
                status(&format!(
                    "-: retracted the provisional violation in line {}: an operation with an unknown outcome on a later line may explain it",
                    thousands(line)
                ));
                output.json_line(|| {
                    jsonl::line("retraction", json!({ "file": "-", "key": key, "line": line }))
                })?;
            }
            Event::Violation(violation) => status(&format!(
                "-: found a violation in the first {}; the rest of the input is not checked",
                count(violation.found_after, "line")
            )),
            Event::Buffering(error) => {
                let problem = error.diagnostic.message.lines().next().unwrap_or_default();
                let text =
                    format!("-:{}: {problem}; reading the entire input before checking it", error.line);
                output.notify(Notice::note("buffered", text));
            }
            Event::Undecided { message, .. } => {
                undecided += 1;
                if undecided <= MAX_UNDECIDED_NOTES {
                    status(&format!("-: {message}"));
                } else if undecided == MAX_UNDECIDED_NOTES + 1 {
                    status("-: more objects are undecided; checking continues");
                }
            }
            _ => {}
        }
    }
    Ok(stream)
}

/// Converts the error that has ended a stream.
pub(super) fn refuse(error: Error) -> Refusal {
    match error {
        Error::Line(error) => Refusal::new(
            CliError::usage(
                error.diagnostic.clone().within(format_args!("-:{}:{}", error.line, error.column)),
            ),
            jsonl::error("-", Some((error.line, error.column)), &error.diagnostic.to_string()),
        ),
        Error::Check(check::Error::Ambiguous(ambiguous)) => Refusal::ambiguous(&ambiguous, "-", "-"),
        Error::Read(error) => CliError::unreadable("-".as_ref(), &error).into(),
        Error::Check(check::Error::TooLarge) => {
            CliError::internal("not enough memory to read standard input")
                .with_hint(
                    "this input cannot be checked without keeping more of it in memory; raise `--memory`",
                )
                .into()
        }
        error => CliError::usage(format!("-: {error}")).into(),
    }
}

/// Prints the summary of a finished stream, which is the subject with this index. The caller prints the summary's report, if it
/// has one.
pub(super) fn print_summary(summary: &Summary, subject: usize, output: &mut Output) -> Result<(), CliError> {
    output.text(&summary.text(output.style))?;
    if let Some(violation) = &summary.violation {
        let mut fields = violation_fields(violation);
        fields["certain_after"] = json!(violation.found_after);
        output.json_line(|| jsonl::line("violation", fields))?;
    }
    print_note_records("-", &summary.undecided, output)?;
    let (lines, operations) = (summary.progress.lines, summary.progress.operations);
    if summary.interrupted {
        let fields = json!({ "file": "-", "lines": lines, "operations": operations });
        output.json_result(Some(subject), || jsonl::line("interrupted", fields));
    } else if summary.report.is_none() {
        let verdict = match summary.verdict {
            Verdict::Empty => "nothing-observed",
            Verdict::Pass => VerdictKind::Linearizable.name(),
            Verdict::Violation => VerdictKind::NotLinearizable.name(),
            _ => VerdictKind::Undecided.name(),
        };
        let mut fields = json!({ "file": "-", "operations": operations, "verdict": verdict });
        if !summary.ignored_fields().is_empty() {
            fields["ignored_fields"] = json!(summary.ignored_fields());
            fields["undeclared_fields"] = json!(summary.undeclared_fields());
        }
        output.json_result(Some(subject), || jsonl::line("verdict", fields));
    }
    Ok(())
}

fn violation_fields(violation: &Violation) -> Value {
    json!({ "file": "-", "key": violation.key, "line": violation.line, "lines": violation.lines })
}
