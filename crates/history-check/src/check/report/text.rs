//! Renders a report as text: in full, or as one entry in a list of histories.

use anachron_checker::{HistoryVerdict, Limit, SubhistoryVerdict};
use anachron_formats::Note;
use anachron_report::number::{count, format_elapsed, thousands};
use anachron_report::text::paragraph;
use anachron_report::verdict::{footer, split};
use anachron_report::{CauseLine, TimelineInput, Window, text, timeline};
use anachron_vocabulary::Outcome;

use super::{Report, Verdict, numbered_operations};
use crate::check::analysis::{Evidence, first_undecided};
use crate::check::{AnomalyKind, Model, Style, VerdictKind};

/// The maximum number of initial values that a report lists.
const MAX_INITIAL_VALUES: usize = 5;

impl Report {
    /// Renders the verdict, the timeline of a violation, the evidence, the hints and the levels, but not the notes.
    pub fn text(&self, style: Style) -> String {
        self.account("").qualify(&self.text_with_cause(&[], style), style)
    }

    /// Like [`text`](Self::text), for a run that has an account of its own. Unless `cause` is empty, it replaces the cause that
    /// the history alone shows.
    pub(crate) fn text_with_cause(&self, cause: &[CauseLine], style: Style) -> String {
        let mut text = self.text_without_fields(cause, style);
        text.insert_str(split(&text).0.len(), &self.ignored.text("  ", style));
        text
    }

    fn text_without_fields(&self, cause: &[CauseLine], style: Style) -> String {
        if let Some(conclusion) = &self.conclusion {
            return conclusion.text("", style);
        }
        if let Some(file) = &self.large_file_totals {
            return self.passing_large_file_text(file, style);
        }
        if let Some(text) = self.text_without_times(style) {
            return text;
        }
        let (history, isolation) = (self.history(), self.findings.isolation.as_ref());
        let summary = isolation.map(|isolation| abridge(&isolation.summary(self.wording(style)), style));
        let mut out = summary.unwrap_or_default();
        let clients = count(self.recorded_size().1 as u64, "client");
        let format = format!("format {}", self.task.parsed.format_name());
        let format = if self.recorded.is_some() { String::new() } else { format };
        let time = format!("checking took {}", format_elapsed(self.elapsed));
        let Some(verdict) = &self.findings.verdict else {
            let transactions = count(history.records.len() as u64, "transaction");
            return out + "\n" + &footer(&[self.name.clone(), transactions, clients, format, time], style);
        };
        match self.guarantee_text(style) {
            Some(text) => out = text + "\n",
            None if self.has_constant_total() => out = self.total_text(style),
            None => out += &self.evidence(verdict, isolation.is_none(), cause, style),
        }
        if let Some(assumption) = self.assumed_initial_values(verdict, style) {
            out += &(paragraph("", &assumption, style) + "\n");
        }
        let unknown =
            history.records.iter().filter(|record| matches!(record.outcome, Outcome::Unknown)).count();
        let details = [
            self.name.clone(),
            self.model_label(),
            self.operations_label(),
            clients,
            count(verdict.parts.len() as u64, "object"),
            if unknown > 0 { count(unknown as u64, "unknown outcome") } else { String::new() },
            format,
        ];
        out += &footer(&details, style);
        out += &footer(&[algorithms(verdict), time], style);
        if self.findings.are_levels_deferred { out } else { out + &self.levels_text(style) }
    }

    /// Renders the end of the text: the levels, or the reason that they are missing.
    fn levels_text(&self, style: Style) -> String {
        let levels = self.levels_table(style).or_else(|| self.answers_table(style));
        let levels = levels.or_else(|| Some(paragraph("", &self.missing_levels_note()?, style)));
        levels.map_or_else(String::new, |levels| format!("\n{levels}"))
    }

    /// Checks the levels that [`Pace::VerdictFirst`](crate::check::Pace::VerdictFirst) has deferred, if any, and returns
    /// what they add to the [`text`](Self::text).
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn finish_levels(&mut self, style: Style) -> String {
        let is_deferred = std::mem::take(&mut self.findings.are_levels_deferred);
        let Some(verdict) = self.findings.verdict.as_ref().filter(|_| is_deferred) else {
            return String::new();
        };

        self.findings.levels = self.task.check_deferred_levels(verdict);
        self.interrupted = self.task.deadline.is_interrupted();
        self.levels_text(style)
    }

    /// Renders one entry in a list of histories: a line with the verdict, then its reason and the levels.
    ///
    /// The name is padded to `name_width` columns. With `explain`, a violation is shown in full.
    pub fn list_entry(&self, name_width: usize, explain: bool, style: Style) -> String {
        // At the end of the entry's first line, a qualification would seem to be about the time.
        let caveats =
            self.qualified_summary().map_or_else(String::new, |summary| paragraph("    ", &summary, style))
                + &self.ignored.text("    ", style);
        if let Some(conclusion) = &self.conclusion {
            return conclusion.text(&format!("  {}", self.name), style) + &caveats;
        }
        if let Some(file) = &self.large_file_totals {
            let (sign, operations) = (style.verdict(true), count(file.operations, "operation"));
            return format!(
                "{sign} linearizable  {}  {operations}  {}\n{caveats}",
                self.name,
                format_elapsed(self.elapsed)
            );
        }
        if let Some(answer) = self.main_answer_text(&format!("  {}", self.name), style) {
            let levels = if self.task.checker.all_levels { self.answers_table(style) } else { None };
            return answer + &caveats + &levels.unwrap_or_default();
        }
        let wording = self.wording(style);
        let kind = if self.has_constant_total() { VerdictKind::Linearizable } else { self.checked_kind() };
        let sign = match kind {
            VerdictKind::Undecided => "?",
            decided => style.verdict(decided == VerdictKind::Linearizable),
        };
        let line = format!(
            "{} {:<16}  {}  {:>16}  {:>9}",
            text::pad(sign, if style.ascii { 2 } else { 1 }),
            match kind {
                _ if self.has_constant_total() => "constant total".to_owned(),
                _ if self.is_only_sequential() => "sequential".to_owned(),
                _ => kind.to_string(),
            },
            text::pad(&self.name, name_width),
            self.operations_label(),
            format_elapsed(self.elapsed)
        );
        let mut out = text::sanitize(&line, style) + "\n" + &caveats;
        match (kind, &self.findings.verdict) {
            (VerdictKind::NotLinearizable, Some(verdict)) if explain => {
                out = out + "\n" + &self.evidence(verdict, true, &[], style);
            }
            (VerdictKind::NotLinearizable, Some(verdict)) => {
                out += &self.with_report_input(verdict, numbered_operations, |input| {
                    paragraph("    ", input.headline(), style)
                });
                out.extend(self.hints().iter().map(|hint| paragraph("    hint: ", hint, style)));
            }
            (VerdictKind::Undecided, Some(verdict)) => {
                let (_, progress) =
                    first_undecided(verdict).expect("an undecided history has an undecided object");
                let (limit, _) = wording.describe_limit(progress.limit);
                let linearized = thousands(progress.placed as u64);
                let required = count(progress.required as u64, "operation");
                out += &paragraph(
                    "    ",
                    &format!("stopped by {limit}; linearized {linearized} of {required}"),
                    style,
                );
            }
            _ => {}
        }
        let guarantee = self.guarantee_text(Style { width: style.width.saturating_sub(4), ..style });
        out.extend(guarantee.iter().flat_map(|text| text.lines()).map(|line| ["    ", line, "\n"].concat()));
        let wants_levels = self.task.checker.all_levels || self.task.isolation_level().is_some();
        let levels = self
            .levels_table(style)
            .or_else(|| self.findings.isolation.as_ref()?.format_expected_level(wording));
        out.extend(levels.or_else(|| {
            Some(paragraph("    ", &self.missing_levels_note().filter(|_| wants_levels)?, style))
        }));
        out
    }

    /// Counts the operations, and those of the file if the history is an excerpt of a large one.
    /// Returns the numbers of operations and clients, without those that the reader has added for the checker.
    pub(super) fn recorded_size(&self) -> (u64, usize) {
        let history = self.history();
        let added = self.task.parsed.notes.iter().find_map(|note| match *note {
            Note::SplitPuts { puts, clients } => Some((puts, clients)),
            _ => None,
        });
        let (puts, clients) = added.unwrap_or_default();
        (history.records.len().saturating_sub(puts) as u64, history.clients.len().saturating_sub(clients))
    }

    fn operations_label(&self) -> String {
        let (shown, _) = self.recorded_size();
        match &self.large_file {
            Some(file) => format!("{} of {}", thousands(shown), count(file.size.operations, "operation")),
            None => count(shown, "operation"),
        }
    }

    pub(super) fn model_label(&self) -> String {
        match self.task.checker.model {
            _ if self.model_name() != self.model().name() => format!("model {}", self.model_name()),
            _ if self.is_custom() => "custom specification".to_owned(),
            Some(model) => format!("model {model}"),
            None => format!("model {} (inferred)", self.model()),
        }
    }

    /// Renders the verdict, the timeline of a violation, the evidence and the hints.
    ///
    /// `needs_heading` is false if the isolation levels have already been rendered in place of the verdict line.
    fn evidence(
        &self,
        verdict: &HistoryVerdict,
        needs_heading: bool,
        cause: &[CauseLine],
        style: Style,
    ) -> String {
        self.with_report_input(verdict, numbered_operations, |input| {
            let mut content = input.content(None, style);
            if !cause.is_empty() {
                content.causes = cause.to_vec();
            }
            let text = Evidence { input, content: &content }.text(self.wording(style));
            let (heading, evidence) = split(&text);
            let is_classified =
                input.explanation.is_some_and(|explanation| explanation.kind != AnomalyKind::NoOrder);
            let isolation = self.findings.isolation.as_ref().filter(|_| is_classified);
            let counterexamples = isolation.and_then(|isolation| isolation.counterexamples(style));
            let mut out = String::new();
            if needs_heading || counterexamples.is_none() && verdict.kind() != VerdictKind::Linearizable {
                out += heading;
            }
            if input.anomalous_operation().is_some() {
                // A recorded history has too little information about the nodes to give them timeline rows.
                out = out
                    + "\n"
                    + &timeline(&TimelineInput { nodes: &[], ..input.timeline_input(Window::Auto, style) });
            }
            let evidence = counterexamples.map_or_else(|| evidence.to_owned(), |text| abridge(&text, style));
            if !evidence.is_empty() {
                out = out + "\n" + &evidence;
            }
            out.extend(self.hints().iter().map(|hint| paragraph("hint: ", hint, style)));
            out + "\n"
        })
    }

    /// Describes the initial values that the checker assumed, if it was free to choose them (`any_initial`).
    fn assumed_initial_values(&self, verdict: &HistoryVerdict, style: Style) -> Option<String> {
        if !self.task.options.any_initial || self.model() == Model::Transactions || self.guarantee().is_some()
        {
            return None;
        }
        let describe = |subhistory: &SubhistoryVerdict| {
            let name = self.history().key_name(subhistory.key);
            let name = if name.is_empty() { "the object" } else { name };
            let value = text::format_value(&subhistory.initial.as_ref()?.value, style);
            // The checker represents any value that the history does not mention by a string of question marks.
            let is_placeholder = value.len() > 2 && value.trim_matches('"').chars().all(|c| c == '?');
            let value = if is_placeholder {
                "an unobserved value".to_owned()
            } else {
                text::truncate(&value, 40, style)
            };
            Some(format!("{name} was {value}"))
        };
        let kind = verdict.kind();
        let subhistories = verdict.parts.iter().filter(|subhistory| subhistory.verdict.kind() == kind);
        let values: Vec<String> = subhistories.filter_map(describe).collect();
        let first = values.first()?;
        if kind == VerdictKind::NotLinearizable {
            return Some(format!(
                "The explanation assumes that initially {first}. No other initial value makes the history linearizable."
            ));
        }
        let (shown, omitted) = values.split_at(values.len().min(MAX_INITIAL_VALUES));
        let more = match omitted.len() {
            0 => String::new(),
            number => format!(", and {} more", thousands(number as u64)),
        };
        Some(format!("The result assumes that initially {}{more}.", shown.join(", ")))
    }

    fn levels_table(&self, style: Style) -> Option<String> {
        match &self.findings.isolation {
            Some(isolation) if self.task.checker.all_levels => Some(isolation.table(self.wording(style))),
            _ => self.levels().map(|levels| levels.table(self.wording(style))),
        }
    }

    /// Explains why the report lacks levels that it would otherwise show.
    pub(super) fn missing_levels_note(&self) -> Option<String> {
        let Self { task, findings, .. } = self;
        if !self.has_evidence()
            || self.lacks_times()
            || findings.isolation.is_some()
            || findings.levels.is_some()
        {
            return None;
        }
        if self.has_constant_total() {
            return task
                .checker
                .all_levels
                .then(|| "The weaker levels are not checked for a bank.".to_owned());
        }
        let stopped = || self.wording(Style::default()).stopped_by(Limit::Stopped);
        if self.model() != Model::Transactions {
            return task
                .checker
                .all_levels
                .then(|| format!("The weaker levels are undecided: {}.", stopped()));
        }
        let is_requested = task.checker.all_levels
            || task.isolation_level().is_some() && self.verdict() == Verdict::Undecided;
        let reason = match &findings.isolation_undefined {
            Some(reason) if is_requested || self.checked_kind() != VerdictKind::Linearizable => {
                reason.clone()
            }
            None if is_requested => stopped(),
            _ => return None,
        };
        Some(format!("The levels below strict serializability are undecided: {reason}."))
    }
}

/// Lists the algorithms that checked the objects, and the number of configurations that they searched.
fn algorithms(verdict: &HistoryVerdict) -> String {
    // After a violation, other objects may be left undecided without any algorithm having checked them.
    let is_violated = verdict.kind() == VerdictKind::NotLinearizable;
    let checked = verdict.parts.iter().filter(|part| {
        !is_violated || part.configurations > 0 || part.verdict.kind() != VerdictKind::Undecided
    });
    let mut names: Vec<&str> = checked.map(|subhistory| subhistory.road.name()).collect();
    anachron_sorted::ascending(&mut names);
    names.dedup();
    let configurations = match verdict.configurations() {
        0 => String::new(),
        number => format!(", {}", count(number, "configuration")),
    };
    format!("algorithm: {}{configurations}", names.join(" and "))
}

/// Truncates very long lines, and replaces the middle of a long text with a count of the omitted lines. The end is kept
/// because it has the conclusion.
fn abridge(text: &str, style: Style) -> String {
    const HEAD: usize = 40;
    const TAIL: usize = 10;
    let lines = text.lines().map(|line| text::truncate(line, 4 * style.width, style) + "\n");
    let mut lines: Vec<String> = lines.collect();
    if lines.len() > HEAD + TAIL + 1 {
        let omitted = HEAD..lines.len() - TAIL;
        let note = format!("… and {} (see `--output jsonl`)", count(omitted.len() as u64, "more line"));
        lines.splice(omitted, [paragraph("  ", &note, style)]);
    }
    lines.concat()
}
