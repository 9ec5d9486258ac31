//! Makes the heading of a counterexample agree with the operations below it.
//!
//! A certificate also contains the operations that the verifier needs as context, such as the write that
//! produced a value. A reader needs only those that the explanation refers to, so the heading counts these. Any
//! that the steps leave out are listed in a table.

use anachron_checker::explain::{AnomalyKind, Fact};
use anachron_sorted::SortedSet;
use anachron_vocabulary::OperationId;

use crate::verdict::{
    Violation, format_steps, linearization_row, quote_leading_name, violation_with_listing,
};
use crate::{CauseLine, ReportInput, Style};

/// The length of the longest table that is printed in full.
const MAX_ROWS: usize = 40;
/// The number of rows printed from the end of a longer table, which is where the violation is.
const TAIL_ROWS: usize = 10;

/// The operations of a counterexample that its steps do not describe.
#[derive(Default)]
pub(crate) struct Listing {
    pub(crate) rows: Vec<[String; 4]>,
    /// The number of operations that appear neither in a step nor in a row.
    pub(crate) unlisted: usize,
    /// See [`ReportInput::counted_object`].
    pub(crate) object: String,
}

impl ReportInput<'_> {
    /// Formats the first violation with the given explanation and cause. Returns `None` if there is none.
    pub fn violation_text(&self, sentences: &[String], cause: &[CauseLine], style: Style) -> Option<String> {
        let (subhistory, counterexample) = self.violation()?;
        let operations: Vec<OperationId> = match self.marks().numbered {
            [] => counterexample.operations.iter().map(|operation| operation.id).collect(),
            numbered => numbered.to_vec(),
        };
        let history = &self.worded_history();
        let steps = format_steps(sentences, style);
        let words: SortedSet<&str> =
            steps.iter().flat_map(|line| line.split(|c: char| !c.is_alphanumeric())).collect();
        let is_named = |number: &usize| words.contains(style.mark(*number).as_str());
        let has_bare_labels = self.has_bare_labels();
        let missing: Vec<usize> =
            (1..=operations.len()).filter(|number| has_bare_labels || !is_named(number)).collect();
        let (hidden, shown) =
            missing.split_at(if missing.len() > MAX_ROWS { missing.len() - TAIL_ROWS } else { 0 });
        let origin = self.origin();
        let row = |&number: &usize| linearization_row(history, origin, number, operations[number - 1], style);
        let listing = Listing {
            rows: shown.iter().map(row).collect(),
            unlisted: hidden.iter().filter(|number| !is_named(number)).count(),
            object: self.counted_object(),
        };
        let violation = Violation {
            title: self.explanation.map(anachron_checker::explain::Explanation::title),
            summary: &quote_leading_name(&self.worded_summary(), history),
            sentences,
            core: operations.len() - listing.unlisted,
            operations: subhistory.operations,
            minimal: counterexample.minimal,
            cause,
        };
        Some(violation_with_listing(&violation, &listing, style))
    }

    /// Returns whether the explanation gives an order of operations without saying what they did.
    fn has_bare_labels(&self) -> bool {
        let unclassified = self.explanation.filter(|explanation| explanation.kind == AnomalyKind::NoOrder);
        let facts = || {
            unclassified
                .into_iter()
                .flat_map(|explanation| &explanation.sentences)
                .flat_map(|step| &step.facts)
        };
        facts().any(|fact| matches!(fact, Fact::LongestOrder { .. }))
            && !facts().any(|fact| matches!(fact, Fact::Did(_)))
    }
}
