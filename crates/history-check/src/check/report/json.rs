//! Renders a report as JSON Lines.

use std::io;

use anachron_report::jsonl;
use anachron_report::number::thousands;
use serde_json::json;

use super::{Report, numbered_operations};
use crate::check::Style;
use crate::check::analysis::Evidence;

/// This many operations of a counterexample are listed even if the budget is used up.
const MIN_LISTED: usize = 1_000;

impl Report {
    /// Passes each record of the JSON Lines output to `emit`, ending with the verdict. `file` identifies the history.
    ///
    /// The records do not include [`notes`](Self::notes). The list of a very large counterexample's operations is cut
    /// short when the budget runs out.
    ///
    /// # Errors
    /// Returns the first error from `emit`.
    pub fn json_lines(&self, file: &str, mut emit: impl FnMut(String) -> io::Result<()>) -> io::Result<()> {
        let (history, checker, wording) =
            (self.history(), &self.task.checker, self.wording(Style::default()));
        let message = |kind, text: &str| jsonl::line(kind, json!({ "file": file, "said": text }));
        let mut records = Vec::new();
        if let Some(verdict) = &self.findings.verdict
            && !self.has_constant_total()
            && !self.lacks_times()
        {
            let operations = verdict
                .first_violation(history)
                .map_or(&[][..], |(_, counterexample)| &counterexample.operations);
            for (listed, operation) in operations.iter().enumerate() {
                if listed >= MIN_LISTED && self.task.deadline.has_passed() {
                    let (listed, total) = (thousands(listed as u64), thousands(operations.len() as u64));
                    let text = format!(
                        "time ran out after listing {listed} of the counterexample's {total} operations"
                    );
                    emit(message("note", &text))?;
                    break;
                }
                let node = self.task.parsed.servers.name_of(operation.id);
                emit(jsonl::operation(history, operation.id, node))?;
            }
            records = self.with_report_input(verdict, numbered_operations, |input| {
                Evidence { input, content: &input.content(None, wording.style) }.json_lines(None)
            });
        }
        records.extend(self.hints().iter().map(|hint| message("hint", hint)));
        let wants_levels = checker.all_levels || self.task.isolation_level().is_some();
        match (&self.findings.isolation, self.levels()) {
            (Some(isolation), _) if wants_levels || self.findings.explanation.is_some() => {
                records.extend(isolation.json_lines(file, wording));
            }
            (_, Some(levels)) => records.extend(levels.json_lines(file, wording)),
            _ if wants_levels => {
                records.extend(self.missing_levels_note().map(|text| message("note", &text)));
            }
            _ => {}
        }
        records.extend(self.answers_json(file));
        records.extend(self.guarantee_json(file));
        let mut verdict = jsonl::file_verdict_fields(&jsonl::FileVerdict {
            file,
            model: if self.is_empty() && checker.model.is_none() { "" } else { self.model_name() },
            operations: self
                .large_file_totals
                .as_ref()
                .map_or(history.records.len(), |file| usize::try_from(file.operations).unwrap_or(usize::MAX)),
            verdict: if self.is_empty() {
                "nothing-observed"
            } else if self.has_constant_total() {
                "constant-total"
            } else if self.is_only_sequential() {
                "sequential"
            } else {
                self.linearizability().name()
            },
            check_ms: self.elapsed.as_secs_f64() * 1e3,
        });
        self.ignored.add_to(&mut verdict);
        records.push(jsonl::line("verdict", verdict));
        records.into_iter().try_for_each(emit)
    }
}
