//! Lists what the clients of a script observed, and marks the reads that the explanation names.
//!
//! A counterexample omits operations, so the verdict's step and its slide show the whole history beside it:
//!
//! ```text
//! c1 writes 1 (op1)   c2 writes 5 (op2)   reader reads 1 (op3) ✗   reader reads 5   reader reads 1 ✗
//! ```

use anachron_environment::script::Script;
use anachron_vocabulary::Outcome;

use crate::ReportInput;
use crate::phrases::Phrases;
use crate::trace_index::virtual_time;

/// An operation in the history of a script's run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HistoryLine {
    /// The operation and its result, after the number of the step that has called it.
    pub text: String,
    /// Whether its result cannot be explained, or goes back in time.
    pub is_anomalous: bool,
    /// Whether it is a read that the explanation names.
    pub is_named_read: bool,
}

impl ReportInput<'_> {
    pub(super) fn history_lines(&self, phrases: &Phrases<'_>, script: &Script) -> Vec<HistoryLine> {
        let marks = self.marks();
        // The operations of a passing run are numbered too, but no sentence refers to them.
        let numbered = if self.explanation.is_some() { marks.numbered } else { &[] };
        let regression = self.named_reads_back_in_time();

        let lines = self.history.iter().map(|(id, record)| {
            let step = script.steps.partition_point(|step| step.at <= virtual_time(record.call.0));
            let rank = numbered.iter().position(|&other| other == id);
            let label = rank.map(|rank| format!(" (op{})", rank + 1)).unwrap_or_default();
            let is_anomalous = marks.wrong == Some(id) || regression.last() == Some(&id);
            let remark = match record.outcome {
                Outcome::Ok(_) if is_anomalous => " ✗",
                Outcome::Ok(_) => "",
                Outcome::Failed => ", but is refused",
                Outcome::Unknown => ", but gets no result",
            };
            HistoryLine {
                text: format!("Step {step}: {}{label}{remark}", phrases.operation(id, None)),
                is_anomalous,
                is_named_read: record.operation.is_read() && (rank.is_some() || regression.contains(&id)),
            }
        });
        lines.collect()
    }
}
