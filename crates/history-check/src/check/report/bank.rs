//! Reports on a bank whose reads all have the same total, which is a weaker property than linearizability.

use anachron_formats::Workload;
use anachron_report::text::paragraph;
use anachron_vocabulary::Diagnostic;

use super::Report;
use crate::check::{Error, Style, VerdictKind};

const LIMITATION: &str = "balances are not compared with transfers, so the history may not be linearizable";

impl Report {
    /// Returns whether the history is a bank's and has passed. That shows only that every read has the same total, so
    /// [`linearizability`](Self::linearizability) is undecided.
    pub fn has_constant_total(&self) -> bool {
        self.task.parsed.facts.workload == Workload::Bank
            && self
                .findings
                .verdict
                .as_ref()
                .is_some_and(|verdict| verdict.kind() == VerdictKind::Linearizable)
    }

    /// Rejects a pass that rests only on a bank's total, for a caller that expects a consistency model.
    ///
    /// # Errors
    /// If the report [has a constant total](Self::has_constant_total).
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn require_more_than_total(&self) -> Result<(), Error> {
        if self.has_constant_total() {
            return Err(Error::Guarantee(
                Diagnostic::new(format!("the bank's total is constant, but {LIMITATION}")).with_hint(
                    "omit the expectation to check only the total, or check \
                 the balances with a custom model",
                ),
            ));
        }
        Ok(())
    }

    pub(super) fn total_summary(&self) -> String {
        format!("Every read has the total {}, but {LIMITATION}.", self.task.options.initial)
    }

    pub(super) fn total_text(&self, style: Style) -> String {
        format!("{} CONSTANT TOTAL\n{}\n", style.verdict(true), paragraph("  ", &self.total_summary(), style))
    }
}
