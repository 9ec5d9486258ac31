//! Reports on files that were checked without being held in memory.

use std::sync::Arc;

use anachron_checker::CheckOptions;
use anachron_report::notice::Notice;
use anachron_report::number::{count, format_elapsed, thousands};
use anachron_report::text::paragraph;
use anachron_report::verdict::footer;

use super::Report;
use crate::check::account::reader_notices;
use crate::check::analysis::Deadline;
use crate::check::pipeline::{Findings, Task};
use crate::check::{Checker, History, Input, Setting, Style};
use crate::stream::{FileLocation, LargeFile};

impl Report {
    /// Converts the result of [`Checker::check_large_file`] to a report.
    pub fn from_large_file(checker: &Checker, mut file: LargeFile) -> Self {
        if let Some(mut report) = file.violation.take() {
            let shown = count(report.history().records.len() as u64, "operation");
            let total = thousands(file.operations);
            let text = format!("found a violation among {total} operations; showing {shown}");
            report.notes.insert(0, Notice::note("excerpt", text));
            report.elapsed += file.elapsed;
            return report;
        }
        let parsed = Input::new(History::default()).expect("an empty history is well-formed").0.parsed;
        let (options, deadline) =
            (CheckOptions::new(file.model), Deadline::start(checker.limits, checker.interrupt));
        let task = Task { checker: checker.clone(), parsed, options, deadline, is_excerpt: true };
        let notes = reader_notices(file.note.as_slice());
        let report =
            Self::new(Arc::new(task), Findings::default(), notes).with_large_file(file.location.clone());
        Self { elapsed: file.elapsed, large_file_totals: Some(Box::new(file)), ..report }
    }

    /// Records the large file that the report is about.
    pub(crate) fn with_large_file(self, location: FileLocation) -> Self {
        Self { large_file: Some(location), ..self }
    }

    pub(super) fn passing_large_file_text(&self, file: &LargeFile, style: Style) -> String {
        let details = [
            self.name.clone(),
            self.model_label(),
            count(file.operations, "operation"),
            count(file.clients as u64, "client"),
            count(file.objects as u64, "object"),
            if file.unknown > 0 { count(file.unknown, "unknown outcome") } else { String::new() },
            "format jsonl".to_owned(),
        ];
        let certify = self.task.checker.syntax.quote(Setting::Certify, "FILE");
        let verdict = format!("{} linearizable. Use {certify} to save a linearization.", style.verdict(true));
        let time = format!("checking took {}", format_elapsed(self.elapsed));
        [footer(&details, style), paragraph("", &verdict, style), footer(&[time], style)].join("\n")
    }
}
