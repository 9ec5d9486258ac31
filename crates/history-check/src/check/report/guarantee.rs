//! Renders the result for a guarantee other than linearizability or an isolation level.

use anachron_checker::GuaranteeResult;
use anachron_checker::levels::State;
use anachron_report::jsonl;
use anachron_report::text::{paragraph, sanitize, truncate};
use serde_json::json;

use super::{Report, Verdict};
use crate::check::{AnomalyKind, Guarantee, Setting, Style};

/// The maximum number of lines of evidence in the text.
pub(super) const MAX_LINES: usize = 20;
/// The width to which those lines are truncated.
pub(super) const MAX_COLUMNS: usize = 400;

impl Report {
    /// Adds a hint on whether a set that violates a stronger guarantee loses elements, or only shows them late.
    pub(in crate::check) fn with_eventual_hint(mut self) -> Self {
        let task = &self.task;
        if self.verdict() != Verdict::Violation
            || task.checker.guarantee == Some(Guarantee::EVENTUAL)
            // A delay cannot explain these, although Jepsen's definition overlooks some of them.
            || matches!(self.anomaly(), Some(AnomalyKind::Phantom | AnomalyKind::DeliveredTwice))
            || self.lacks_times()
            || task.deadline.has_passed()
        {
            return self;
        }
        let result = task
            .deadline
            .with_remaining(|budget| Guarantee::EVENTUAL.check(self.history(), &task.options, None, budget));
        let setting = task.checker.syntax.quote(Setting::Level, Guarantee::EVENTUAL.name());
        let hint = match result.map(|result| result.state) {
            Ok(State::Holds) => format!(
                "no acknowledged element is lost and none is invented, so the set is eventually consistent; if elements may \
                 appear late, pass {setting}"
            ),
            Ok(State::Violated) => format!(
                "the set is not eventually consistent either; {setting} lists the lost, invented and late elements"
            ),
            _ => return self,
        };
        self.findings.hints.push(hint);
        self
    }

    /// Returns the title of the guarantee and its result, if it replaces the verdict on linearizability.
    pub(crate) fn guarantee(&self) -> Option<(&'static str, &GuaranteeResult)> {
        Some((self.task.guarantee()?.title(self.model()), self.findings.guarantee.as_ref()?))
    }

    /// Returns the lines that explain a violation of that guarantee, or why it is undecided.
    pub(crate) fn guarantee_evidence(&self) -> Option<Vec<String>> {
        self.guarantee().map(|(_, result)| self.answer_lines(result))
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
        // The page has its own words for a history without a successful operation.
        if let Some(conclusion) = self.conclusion.as_ref().filter(|_| !self.history().is_vacuous()) {
            let capitalize = |text: &str| text[..1].to_uppercase() + &text[1..];
            return Some(anachron_page::PropertyVerdict {
                is_right: (conclusion.verdict == Verdict::Violation).then_some(false),
                headline: capitalize(conclusion.summary),
                sentences: vec![capitalize(&conclusion.reason) + "."],
                operations: Vec::new(),
            });
        }
        if let Some(ruling) = self.main_answer_ruling() {
            return Some(ruling);
        }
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
