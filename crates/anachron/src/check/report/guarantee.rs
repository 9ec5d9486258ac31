//! Renders the result for a guarantee other than linearizability or an isolation level.

use anachron_checker::GuaranteeResult;
use anachron_checker::levels::State;
use anachron_report::jsonl;
use anachron_report::text::{paragraph, sanitize, truncate};
use serde_json::json;

use super::{Report, Verdict};
use crate::check::{AnomalyKind, Style};

/// The maximum number of lines of evidence in the text.
const MAX_LINES: usize = 20;
/// The width to which those lines are truncated.
const MAX_COLUMNS: usize = 400;

impl Report {
    /// Returns the title of the guarantee and its result, if it replaces the verdict on linearizability.
    pub(crate) fn guarantee(&self) -> Option<(&'static str, &GuaranteeResult)> {
        Some((self.task.guarantee()?.title(self.model()), self.findings.guarantee.as_ref()?))
    }

    /// Returns the lines that explain a violation of that guarantee, or why it is undecided.
    pub(crate) fn guarantee_evidence(&self) -> Option<Vec<String>> {
        let (_, result) = self.guarantee()?;
        let stopped = result.limit.map(|limit| self.wording(Style::default()).stopped_by(limit));
        Some(result.evidence.iter().cloned().chain(stopped).collect())
    }

    /// Like [`guarantee`](Self::guarantee), but the title includes any parameter, such as the k of k-atomicity.
    fn described_guarantee(&self) -> Option<(String, &GuaranteeResult)> {
        let (guarantee, (title, result)) = (self.task.guarantee()?, self.guarantee()?);
        let name = guarantee.to_string();
        Some((if name == guarantee.name() { title.to_owned() } else { name }, result))
    }

    pub(super) fn guarantee_text(&self, style: Style) -> Option<String> {
        let (title, result) = self.described_guarantee()?;
        let heading = match result.state {
            State::Holds => format!("{} HOLDS: {title}", style.verdict(true)),
            State::Violated => format!("{} VIOLATED: {title}", style.verdict(false)),
            _ => format!("? UNDECIDED: {title}"),
        };
        let lines = self.guarantee_evidence()?.into_iter().take(MAX_LINES);
        let lines = lines.map(|line| truncate(&sanitize(&line, style), MAX_COLUMNS, style));
        let text = lines.fold(heading + "\n", |text, line| text + &paragraph("  ", line.trim_start(), style));
        let hints = self.hints().iter().filter(|_| result.state == State::Violated);
        Some(hints.fold(text, |text, hint| text + &paragraph("hint: ", hint, style)))
    }

    /// Returns the verdict that an HTML report shows in place of the one on linearizability.
    #[cfg(feature = "html")]
    pub(crate) fn guarantee_ruling(&self) -> Option<anachron_page::PropertyVerdict> {
        if self.has_constant_total() {
            return Some(anachron_page::PropertyVerdict {
                is_right: Some(true),
                headline: "Constant total".to_owned(),
                sentences: vec![self.total_summary()],
                operations: Vec::new(),
            });
        }
        let (title, result) = self.described_guarantee()?;
        let (is_right, word) = match result.state {
            State::Holds => (Some(true), "Holds"),
            State::Violated => (Some(false), "Violated"),
            _ => (None, "Undecided"),
        };
        Some(anachron_page::PropertyVerdict {
            is_right,
            headline: format!("{word}: {title}"),
            sentences: self.guarantee_evidence()?,
            operations: result.operations.clone(),
        })
    }

    /// Returns the record of kind `guarantee`, for any guarantee that was expected.
    pub(super) fn guarantee_json(&self, file: &str) -> Option<String> {
        let state = match self.verdict() {
            Verdict::Pass => State::Holds,
            Verdict::Violation => State::Violated,
            Verdict::Undecided | Verdict::Empty => State::Undecided,
        };
        let fields = json!({
            "file": file,
            "guarantee": self.task.checker.guarantee?.to_string(),
            "state": state.name(),
            "anomaly": self.anomaly().map(AnomalyKind::name),
            "evidence": self.guarantee_evidence().unwrap_or_default(),
            "operations": self.counterexample().unwrap_or_default().iter().map(|id| id.0).collect::<Vec<_>>(),
        });
        Some(jsonl::line("guarantee", fields))
    }
}
