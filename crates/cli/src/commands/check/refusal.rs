//! Adds a history that gets no verdict to the command's account.
//!
//! One unreadable file must not end a check of many, and must appear in JUnit and JSON like the others:
//!
//! ```text
//! error: cannot read `b.jsonl`: file not found
//! {"kind":"error","file":"b.jsonl",…,"notices":[{"code":"no-verdict","level":"failure",…}]}
//! ```

use std::io;
use std::path::Path;

use anachron::check::{Ambiguous, history_account};
use anachron_report::jsonl;
use anachron_report::notice::{Notice, Shown};
use serde_json::json;

use crate::exit::{CliError, Exit};
use crate::output::Output;

/// The reason why a history has no verdict.
pub(crate) struct Refusal {
    pub error: CliError,
    /// The JSON record of kind `error`, if it says more than the error, such as a line number.
    pub record: Option<String>,
    /// The notices on how the file was read, which may explain the error.
    pub notices: Vec<Notice>,
}

impl<E: Into<CliError>> From<E> for Refusal {
    fn from(error: E) -> Self {
        Self { error: error.into(), record: None, notices: Vec::new() }
    }
}

impl Refusal {
    /// Creates a refusal that has a JSON record.
    pub(crate) fn new(error: CliError, record: String) -> Self {
        Self { record: Some(record), ..error.into() }
    }

    /// Refuses the history in `file`, which is called `name`, because its readings disagree.
    pub(crate) fn ambiguous(ambiguous: &Ambiguous, file: &str, name: &str) -> Self {
        let readings: Vec<_> = ambiguous
            .choices
            .iter()
            .map(|choice| json!({ "meaning": choice.premise, "names": choice.rules }))
            .collect();
        let fields = json!({
            "file": file, "message": ambiguous.to_string(), "ambiguous_fields": ambiguous.fields, "readings": readings,
        });
        Self::new(CliError::usage(ambiguous.diagnostic().within(name)), jsonl::line("error", fields))
    }

    /// Adds the history to the account and prints the error. Returns its exit code.
    pub(crate) fn report(self, path: &Path, output: &mut Output) -> Result<Exit, CliError> {
        let Self { error, record, mut notices } = self;
        let Some(failure) = error.notice("no-verdict") else { return Err(error) };
        let file = path.display().to_string();
        let texts: Vec<String> = notices.iter().map(|notice| notice.text.clone()).collect();

        let message = format!("{}\n{}", failure.text, failure.details);
        let record = record.unwrap_or_else(|| jsonl::error(&file, None, message.trim_end()));

        // The error is printed below with its excerpt of the file, which a remark would omit.
        notices.insert(0, failure.shown(Shown::InResult));
        let index = output.add(history_account(&file, "no verdict", notices));
        let printed = print_note_records(&file, &texts, output).and_then(|()| output.print_notices());
        output.json_result(Some(index), || record);
        let exit = error.report();
        Ok(printed.map(|()| exit)?)
    }
}

/// Writes a JSON record of kind `note` for each text.
pub(crate) fn print_note_records(file: &str, texts: &[String], output: &mut Output) -> io::Result<()> {
    texts
        .iter()
        .try_for_each(|text| output.json_line(|| jsonl::line("note", json!({ "file": file, "said": text }))))
}
