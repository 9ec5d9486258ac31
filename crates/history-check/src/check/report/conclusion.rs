//! Results that have neither a linearization nor a counterexample.
//!
//! ```text
//! ? no successful reads: none of the reads succeeded, so any system would pass.
//! ```

use anachron_history::History;
use anachron_report::number::count;
use anachron_report::text::paragraph;

use super::Verdict;
use crate::check::Style;

/// A verdict, and the sentence that is all its evidence.
#[derive(Clone, Debug)]
pub(crate) struct Conclusion {
    pub(crate) verdict: Verdict,
    /// The result in a few words.
    pub(crate) summary: &'static str,
    pub(crate) reason: String,
}

impl Conclusion {
    /// Describes a history without a successful operation.
    pub(super) fn no_success(history: &History) -> Self {
        let problem = match history.records.len() as u64 {
            0 => "the history contains no client operations".to_owned(),
            1 => "the only operation did not succeed".to_owned(),
            total => format!("none of the {} succeeded", count(total, "operation")),
        };
        let reason = format!("{problem}, so there is nothing to check");
        Self { verdict: Verdict::Empty, summary: "no successful operations", reason }
    }

    /// Describes a history that has no violation because all of its reads failed.
    pub(crate) fn no_read() -> Self {
        let reason = "every read failed or has an unknown outcome, so any system would pass".to_owned();
        Self { verdict: Verdict::Empty, summary: "no successful reads", reason }
    }

    /// Describes a truncated history whose intact part has no violation.
    pub(crate) fn truncated() -> Self {
        let reason =
            "the history is truncated. Its intact part has no violation, but the rest may have had one"
                .to_owned();
        Self { verdict: Verdict::Undecided, summary: "undecided", reason }
    }

    /// Describes an object that passes if a client's operations with equal timestamps may be reversed.
    pub(in crate::check) fn client_order(verdict: Verdict, key: &str) -> Self {
        let object = if key.is_empty() { String::new() } else { format!(" of {key:?}") };
        let order = format!(
            "linearization{object} keeps the order of each client's operations with equal timestamps"
        );
        if verdict == Verdict::Violation {
            return Self { verdict, summary: "not linearizable", reason: format!("no {order}") };
        }
        let reason =
            format!("the search could not decide whether a {order}; a finer clock avoids that search");
        Self { verdict, summary: "undecided", reason }
    }

    /// Describes a stream that passes if the operation in `line` may precede its client's previous one.
    pub(crate) fn streamed_client_order(line: u64) -> Self {
        let reason = format!(
            "the stream is too large to keep the order of a client's operations with equal timestamps, as in line {line}; \
             check the history as a file"
        );
        Self { verdict: Verdict::Undecided, summary: "undecided", reason }
    }

    /// Renders the conclusion, with `label` after its summary.
    pub(super) fn text(&self, label: &str, style: Style) -> String {
        let mark = if self.verdict == Verdict::Violation { style.verdict(false) } else { "?" };
        paragraph("", &format!("{mark} {}{label}: {}.", self.summary, self.reason), style)
    }
}
