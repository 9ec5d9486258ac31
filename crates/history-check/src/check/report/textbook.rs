//! Reports the [textbook's answers](crate::check::textbook).

use std::sync::Arc;

use anachron_checker::levels::{Evidence, Level, State};
use anachron_checker::{CheckOptions, GuaranteeResult, HistoryVerdict};
use anachron_formats::{Clock, Notation};
use anachron_history::Timestamp;
use anachron_report::jsonl;
use anachron_report::levels::{LevelRow, format_levels};
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_report::text::{paragraph, sanitize, truncate};
use anachron_report::verdict::footer;

use super::guarantee::{MAX_COLUMNS, MAX_LINES};
use super::{Report, Verdict};
use crate::check::analysis::{level_status, orders};
use crate::check::pipeline::{Findings, Task};
use crate::check::textbook::{Answers, missing_times};
use crate::check::{Error, History, Model, Setting, Style, VerdictKind};

impl Report {
    /// Creates the report on a history without times. `verdict` is a placeholder.
    pub(in crate::check) fn without_times(
        mut task: Task,
        verdict: HistoryVerdict,
        answers: Answers,
        notes: Vec<Notice>,
    ) -> Self {
        lay_out(&mut task.parsed.history, &answers);
        let mut findings = Findings::default();
        findings.verdict = Some(Arc::new(verdict));
        findings.guarantee = answers.required.and_then(|level| answers.get(level)).cloned();
        if matches!(
            findings.guarantee,
            Some(GuaranteeResult { level_evidence: Some(Evidence::ThinAir { .. }), .. })
        ) && task.checker.initial.is_none()
        {
            let setting = task.checker.syntax.quote(Setting::Initial, "");
            findings.hints.push(format!("if the object starts with that value, set it with {setting}"));
        }
        Self { answers: Some(answers), ..Self::new(Arc::new(task), findings, notes) }
    }

    /// Returns whether only program order was checked. The times in [`history`](Self::history) then serve only for drawing it.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn lacks_times(&self) -> bool {
        self.has_evidence() && self.task.parsed.facts.clock == Clock::ProgramOrder
    }

    /// Returns whether the history is sequentially consistent, so that its missing times would decide its linearizability.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn is_only_sequential(&self) -> bool {
        match self.task.parsed.facts.clock {
            Clock::RealTime => false,
            Clock::Sessions | Clock::SingleSteps => self.checked_kind() == VerdictKind::Linearizable,
            Clock::ProgramOrder => self.consistency_level(Level::Sequential) == Verdict::Pass,
        }
    }

    /// Rejects a report that has no certificate for lack of times.
    ///
    /// # Errors
    /// If the history [lacks times](Self::lacks_times).
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn require_certifiable(&self) -> Result<(), Error> {
        if self.lacks_times() { Err(missing_times("a certificate")) } else { Ok(()) }
    }

    /// Returns the options and the verdict of a history in textbook notation with real time.
    pub(in crate::check) fn textbook_verdict(&self) -> Option<(&CheckOptions, &HistoryVerdict)> {
        let facts = &self.task.parsed.facts;
        if (facts.notation, facts.clock) != (Notation::Textbook, Clock::RealTime)
            || self.task.options.model == Model::Transactions
        {
            return None;
        }
        Some((&self.task.options, self.findings.verdict.as_deref()?))
    }

    /// Returns the answer that replaces the verdict on linearizability, and the level that it is about.
    pub(super) fn main_answer(&self) -> Option<(Level, &GuaranteeResult)> {
        let answers = self.answers.as_ref()?;
        let level = answers.required?;
        Some((level, answers.get(level)?))
    }

    pub(super) fn answer_lines(&self, result: &GuaranteeResult) -> Vec<String> {
        let stopped = result.limit.map(|limit| self.wording(Style::default()).stopped_by(limit));
        result.evidence.iter().cloned().chain(stopped).collect()
    }

    /// Renders the main answer, with `label` after its headline.
    pub(super) fn main_answer_text(&self, label: &str, style: Style) -> Option<String> {
        let (level, result) = self.main_answer()?;
        let headline = answer_headline(level, result.state, str::to_uppercase);
        let sign =
            if result.state == State::Undecided { "?" } else { style.verdict(result.state == State::Holds) };
        let mut text = sanitize(&format!("{sign} {headline}{label}"), style) + "\n";
        let lines = self.answer_lines(result);
        for line in lines.iter().take(MAX_LINES) {
            let indent = if line.starts_with(' ') { "    " } else { "  " };
            text +=
                &paragraph(indent, &truncate(&sanitize(line.trim_start(), style), MAX_COLUMNS, style), style);
        }
        if lines.len() > MAX_LINES {
            text += &paragraph(
                "    ",
                &format!("and {}", count((lines.len() - MAX_LINES) as u64, "more line")),
                style,
            );
        }
        if result.state == State::Violated {
            text.extend(self.hints().iter().map(|hint| paragraph("hint: ", hint, style)));
        }
        Some(text)
    }

    /// Renders the entire report on a history without times.
    pub(super) fn text_without_times(&self, style: Style) -> Option<String> {
        let answer = self.main_answer_text("", style)?;
        let details = [
            self.name.clone(),
            if self.lacks_times() { self.model_label() } else { String::new() },
            count(self.history().records.len() as u64, "operation"),
            count(self.history().clients.len() as u64, "client"),
            format!("format {}", self.task.parsed.format_name()),
        ];
        Some([answer, self.answers_table(style)?, footer(&details, style)].join("\n"))
    }

    /// Renders one row per level, with the evidence that has not been shown yet.
    pub(super) fn answers_table(&self, style: Style) -> Option<String> {
        let answers = self.answers.as_ref()?;
        let row = |level: Level, state, said: &str, evidence| LevelRow {
            title: level.title(),
            standing: level_status(state),
            said: said.to_owned(),
            evidence,
        };
        let (state, reason) = match (answers.required, self.linearizability()) {
            (Some(_), VerdictKind::NotLinearizable) => (State::Violated, "whatever the times are"),
            (Some(_), _) => (State::Undecided, "the history has no times"),
            (None, VerdictKind::Linearizable) => (State::Holds, ""),
            (None, VerdictKind::NotLinearizable) => (State::Violated, ""),
            (None, VerdictKind::Undecided) => (State::Undecided, ""),
        };
        let mut rows = vec![row(Level::Linearizable, state, reason, Vec::new())];
        let mut shown = Vec::from_iter(self.main_answer().map(|(_, result)| self.answer_lines(result)));
        for (level, result) in &answers.levels {
            let lines = self.answer_lines(result);
            let is_implied =
                level.implied_by().iter().any(|&stronger| self.consistency_level(stronger) == Verdict::Pass);
            let is_new = !is_implied && !shown.contains(&lines);
            rows.push(row(*level, result.state, "", if is_new { lines.clone() } else { Vec::new() }));
            shown.push(lines);
        }
        Some(format!("Consistency levels:\n{}", format_levels(&rows, style)))
    }

    /// Returns a record of kind `level` for each answer, unless the records are those of transactions.
    pub(super) fn answers_json(&self, file: &str) -> Vec<String> {
        let (Some(answers), None) = (&self.answers, &self.findings.isolation) else { return Vec::new() };
        let record = |(level, result): &(Level, GuaranteeResult)| {
            let evidence = result.level_evidence.as_ref();
            jsonl::level(&jsonl::LevelRecord {
                file,
                level: level.name(),
                state: result.state.name(),
                least: None,
                evidence: evidence.map(Evidence::name),
                text: (result.state != State::Holds).then(|| self.answer_lines(result).join("\n")),
                operations: &result.operations,
                orders: evidence.map(|evidence| orders(self.history(), evidence)).unwrap_or_default(),
            })
        };
        answers.levels.iter().map(record).collect()
    }

    /// Returns the main answer for an HTML report.
    #[cfg(feature = "html")]
    pub(super) fn main_answer_ruling(&self) -> Option<anachron_page::PropertyVerdict> {
        let (level, result) = self.main_answer()?;
        let mut sentences = self.answer_lines(result);
        sentences
            .push("The history has no times, so positions on the timeline do not show real time.".to_owned());
        Some(anachron_page::PropertyVerdict {
            is_right: (result.state != State::Undecided).then_some(result.state == State::Holds),
            headline: answer_headline(level, result.state, str::to_owned),
            sentences,
            operations: result.operations.clone(),
        })
    }
}

/// Returns the headline of an answer, such as `Holds: weak causal (CC)`. `emphasize` is applied to the verdict.
fn answer_headline(level: Level, state: State, emphasize: fn(&str) -> String) -> String {
    let verdict = match (level, state) {
        (Level::Sequential, State::Holds) => return emphasize("Sequentially consistent"),
        (Level::Sequential, State::Violated) => return emphasize("Not sequentially consistent"),
        (_, State::Holds) => "Holds",
        (_, State::Violated) => "Violated",
        _ => "Undecided",
    };
    format!("{}: {}", emphasize(verdict), level.title())
}

/// Spreads the operations out for a timeline: in a legal order if there is one, and otherwise in program order.
fn lay_out(history: &mut History, answers: &Answers) {
    let mut ranks = vec![0; history.records.len()];
    if let Some(Evidence::Order(order)) =
        answers.get(Level::Sequential).and_then(|result| result.level_evidence.as_ref())
    {
        for (rank, id) in (0..).zip(order) {
            ranks[id.index()] = rank;
        }
    }
    let mut free_slots = vec![0; history.clients.len()];
    for (record, rank) in history.records.iter_mut().zip(ranks) {
        let slot = i64::max(rank, free_slots[record.client.index()]);
        free_slots[record.client.index()] = slot + 1;
        record.call = Timestamp(10 * slot);
        record.end = Some(Timestamp(10 * slot + 8));
    }
}
