//! The result of a check.

mod account;
mod bank;
mod conclusion;
mod guarantee;
#[cfg(feature = "html")]
mod html;
mod json;
mod large;
mod recorded;
#[cfg(feature = "html")]
mod sample;
mod text;
mod textbook;

use std::fmt;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anachron_checker::levels::State;
use anachron_checker::{CheckOptions, HistoryVerdict};
use anachron_formats::{EventTimes, Parsed};
use anachron_report::ReportInput;
use anachron_report::notice::Notice;

pub(crate) use conclusion::Conclusion;

use super::account::join_hints;
use super::analysis::{Deadline, Levels, Verification, Wording};
use super::ignored::IgnoredFields;
use super::pipeline::{Findings, Task};
use super::textbook::Answers;
use super::{
    AnomalyKind, Certificate, Checker, ConsistencyLevel, History, IsolationLevel, Model, OperationId, Style,
    VerdictKind, faults,
};
use crate::stream::{FileLocation, LargeFile};

/// Whether a history meets a consistency model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Verdict {
    /// The history is linearizable, has the expected guarantee, or is a bank's with a constant total.
    Pass,
    /// The history violates the consistency model.
    Violation,
    /// The check ended without a verdict, because time or memory ran out, or the history is truncated.
    Undecided,
    /// No operation succeeded, or no read did, so there is nothing to check.
    Empty,
}

impl From<VerdictKind> for Verdict {
    fn from(kind: VerdictKind) -> Self {
        match kind {
            VerdictKind::Linearizable => Self::Pass,
            VerdictKind::NotLinearizable => Self::Violation,
            VerdictKind::Undecided => Self::Undecided,
        }
    }
}

impl Verdict {
    pub(crate) fn from_level_state(state: State) -> Self {
        match state {
            State::Holds => Self::Pass,
            State::Violated => Self::Violation,
            State::Undecided | State::NotDefined => Self::Undecided,
        }
    }
}

/// A checked history with its verdict and evidence. `Display` prints it as `anachron check` does.
#[must_use = "call `assert` or `verdict` to act on the result"]
pub struct Report {
    task: Arc<Task>,
    findings: Findings,
    pub(super) answers: Option<Answers>,
    name: String,
    /// The notices that are not about the result itself.
    pub(crate) notes: Vec<Notice>,
    /// The value of [`Self::notes`].
    note_texts: OnceLock<Vec<String>>,
    /// The one of the notes that says that a pass depends on failed compare-and-sets.
    pub(super) failed_cas_caveat: Option<Notice>,
    pub(crate) ignored: IgnoredFields,
    elapsed: Duration,
    /// The result, if the findings do not give it.
    conclusion: Option<Conclusion>,
    /// Whether the caller asks about linearizability, which a history without times leaves open.
    pub(super) needs_real_time: bool,
    /// Whether the timestamps are finer than those of the file.
    pub(super) has_finer_times: bool,
    /// The totals of a linearizable file that was not held in memory.
    large_file_totals: Option<Box<LargeFile>>,
    /// The location of the file, if it was not held in memory and the history is at most an excerpt of it.
    large_file: Option<FileLocation>,
    #[cfg_attr(not(feature = "html"), allow(dead_code))]
    pub(super) event_times: EventTimes,
    interrupted: bool,
    recorded: Option<recorded::Recorded>,
}

impl Report {
    pub(super) fn new(task: Arc<Task>, mut findings: Findings, mut notes: Vec<Notice>) -> Self {
        notes.extend(findings.failed_cas.clone());
        let (elapsed, interrupted) = (task.deadline.elapsed(), task.deadline.is_interrupted());
        Self {
            ignored: IgnoredFields::from_notes(&task.parsed.notes),
            note_texts: OnceLock::new(),
            failed_cas_caveat: findings.failed_cas.take(),
            task,
            findings,
            answers: None,
            name: String::new(),
            notes,
            elapsed,
            conclusion: None,
            needs_real_time: false,
            has_finer_times: false,
            large_file_totals: None,
            large_file: None,
            event_times: EventTimes::default(),
            interrupted,
            recorded: None,
        }
    }

    /// Creates the report for a history without successful operations.
    pub(super) fn empty(checker: &Checker, parsed: Parsed) -> Self {
        let conclusion = Some(Conclusion::no_success(&parsed.history));
        let options = CheckOptions::new(checker.resolve_model(&parsed).unwrap_or(Model::Register));
        let deadline = Deadline::start(checker.limits, checker.interrupt);
        let task = Task { checker: checker.clone(), parsed, options, deadline, is_excerpt: false };
        Self {
            conclusion,
            elapsed: Duration::ZERO,
            ..Self::new(Arc::new(task), Findings::default(), Vec::new())
        }
    }

    /// Replaces the findings with a conclusion, if there is one.
    pub(super) fn concluded(self, conclusion: Option<Conclusion>) -> Self {
        if conclusion.is_none() {
            return self;
        }
        Self { conclusion, findings: Findings::default(), answers: None, ..self }
    }

    pub(super) fn with_finer_times(self) -> Self {
        Self { has_finer_times: true, ..self }
    }

    /// Returns whether the verdict has a linearization or a counterexample, or would have one with more time.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn has_evidence(&self) -> bool {
        self.conclusion.is_none()
    }

    /// Adds notes on what a pass rests on, and drops the levels that a bank's total does not establish.
    pub(super) fn qualify_pass(mut self, assumptions: Vec<Notice>) -> Self {
        if self.verdict() == Verdict::Pass {
            self.notes.extend(assumptions);
        }
        if self.has_constant_total() {
            self.findings.levels = None;
            self.findings.are_levels_deferred = false;
        }
        self
    }

    /// Sets the name under which the text and the HTML report show the history. [`Checker::check_file`] uses the path.
    pub fn named(self, name: impl Into<String>) -> Self {
        Self { name: name.into(), ..self }
    }

    /// Returns the verdict on linearizability, or on the guarantee that [`Checker::expect`] or [`Checker::level`] set.
    ///
    /// For a history without times, the default is sequential consistency.
    pub fn verdict(&self) -> Verdict {
        match (self.guarantee(), self.task.isolation_level()) {
            _ if let Some(conclusion) = &self.conclusion => conclusion.verdict,
            _ if self.needs_real_time && self.is_only_sequential() => Verdict::Undecided,
            (Some((_, result)), _) => Verdict::from_level_state(result.state),
            (None, Some(level)) => self.isolation_level(level),
            (None, None) if self.has_constant_total() => Verdict::Pass,
            (None, None) => self.checked_kind().into(),
        }
    }

    /// Panics with the report's text unless `anachron check` would exit with 0, as it does for [`Verdict::Pass`] or else for the
    /// [expected](Checker::expected) verdict.
    ///
    /// With the `html` feature, a failure also saves the HTML report, if there is a verdict to show, and prints its path. The
    /// file is named after the test, and goes in `$ANACHRON_REPORT_DIR`, or else in `target/anachron`.
    #[track_caller]
    pub fn assert(&self) {
        assert!(self.account(&self.name).failure().is_none(), "{}", self.failure_message());
        self.print_warning();
    }

    fn failure_message(&self) -> String {
        #[cfg(feature = "html")]
        if self.findings.verdict.is_some() {
            return format!("{self}\n{}", crate::assertion::save_report(|file| self.write_html(file)));
        }
        self.to_string()
    }

    /// Returns whether the history is linearizable, which for transactions means strictly serializable.
    ///
    /// Unlike [`verdict`](Self::verdict), this ignores [`Checker::expect`]. It is undecided for an empty history, and for one
    /// without times that has no violation.
    pub fn linearizability(&self) -> VerdictKind {
        if self.is_only_sequential() { VerdictKind::Undecided } else { self.checked_kind() }
    }

    /// Returns the verdict on the history's own timestamps. If it has none, a pass shows only that it is sequentially consistent.
    pub(super) fn checked_kind(&self) -> VerdictKind {
        if self.conclusion.as_ref().is_some_and(|conclusion| conclusion.verdict == Verdict::Violation) {
            return VerdictKind::NotLinearizable;
        }
        if self.large_file_totals.is_some() {
            return VerdictKind::Linearizable;
        }
        if self.has_constant_total() {
            return VerdictKind::Undecided;
        }
        if self.lacks_times() && self.consistency_level(ConsistencyLevel::Sequential) == Verdict::Violation {
            return VerdictKind::NotLinearizable;
        }
        self.findings.verdict.as_deref().map_or(VerdictKind::Undecided, HistoryVerdict::kind)
    }

    /// Returns the verdict on an isolation level. A level that the check did not settle is undecided.
    pub fn isolation_level(&self, level: IsolationLevel) -> Verdict {
        match (&self.findings.isolation, self.checked_kind()) {
            _ if self.is_empty() => Verdict::Empty,
            _ if self.model() != Model::Transactions => Verdict::Undecided,
            (Some(isolation), _) => isolation.verdict(level),
            (None, VerdictKind::NotLinearizable) if level != IsolationLevel::STRICT_SERIALIZABLE => {
                Verdict::Undecided
            }
            (None, kind) => kind.into(),
        }
    }

    /// Returns the verdict on a weaker consistency level. It is undecided without [`Checker::all_levels`], and if the level
    /// is not defined for the model. A history in textbook notation always gets the usual levels.
    pub fn consistency_level(&self, level: ConsistencyLevel) -> Verdict {
        if let Some(answer) = self.answers.as_ref().and_then(|answers| answers.get(level)) {
            return Verdict::from_level_state(answer.state);
        }
        match &self.findings.levels {
            Some(levels) => Verdict::from_level_state(levels.state(level)),
            None if self.is_empty() => Verdict::Empty,
            None => Verdict::Undecided,
        }
    }

    /// Returns the history, normalized for its model.
    ///
    /// For a large file that was not held in memory, this is an excerpt that contains the violation, or an empty history
    /// if there is no violation.
    pub fn history(&self) -> &History {
        &self.task.parsed.history
    }

    /// Returns the model that was given or inferred. For a history without successful operations, this is
    /// [`Model::Register`] if none can be inferred.
    pub fn model(&self) -> Model {
        self.task.options.model
    }

    /// Returns the kind of anomaly, or `None` if there is no violation or time ran out before it was identified.
    pub fn anomaly(&self) -> Option<AnomalyKind> {
        if let Some((_, result)) = self.guarantee() {
            return result.anomaly;
        }
        let is_known = self.verdict() == Verdict::Violation && self.findings.is_classified;
        self.findings.explanation.as_ref().filter(|_| is_known).map(|explanation| explanation.kind)
    }

    /// Returns a few operations of [`history`](Self::history) that prove the violation, or `None` if there is no violation.
    pub fn counterexample(&self) -> Option<Vec<OperationId>> {
        if self.verdict() != Verdict::Violation {
            return None;
        }
        if let Some((_, result)) = self.guarantee() {
            return Some(result.operations.clone());
        }
        if let (Some(level), Some(isolation)) = (self.task.isolation_level(), &self.findings.isolation) {
            return isolation.counterexample(level).map(<[_]>::to_vec);
        }
        let (_, counterexample) = self.findings.verdict.as_ref()?.first_violation(self.history())?;
        Some(counterexample.operations.iter().map(|operation| operation.id).collect())
    }

    /// Returns caveats: how the input was interpreted, what the verdict depends on, and which phases ran out of time.
    pub fn notes(&self) -> &[String] {
        self.note_texts.get_or_init(|| self.notes.iter().map(join_hints).collect())
    }

    /// Returns the paths of the file's fields that the verdict does not cover, including those declared as ignored.
    pub fn ignored_fields(&self) -> &[String] {
        &self.ignored.all
    }

    /// Returns the [ignored fields](Self::ignored_fields) that the mapping does not declare, which [`Checker::strict`] rejects.
    pub fn undeclared_fields(&self) -> &[String] {
        self.ignored.undeclared()
    }

    /// Returns possible causes of a violation other than a bug in the system, such as a wrong initial value.
    pub fn hints(&self) -> &[String] {
        &self.findings.hints
    }

    /// Returns the result of verifying the certificates, or `None` if [`Checker::verify`] was not set or the check ended
    /// before the verification did.
    pub fn verification(&self) -> Option<Verification> {
        self.findings.verification
    }

    /// Returns a certificate of [`linearizability`](Self::linearizability) for the entire input.
    ///
    /// Returns `None` if the history is empty or truncated, or only a custom specification or program order was checked. A large
    /// history may also have no certificate unless [`Checker::certify`] was set.
    pub fn certificate(&self) -> Option<Certificate> {
        let verdict = self
            .findings
            .verdict
            .as_ref()
            .filter(|_| !self.task.is_excerpt && !self.is_custom() && !self.lacks_times())?;
        Some(Certificate::new(self.history(), &self.task.options, verdict))
    }

    /// Returns how long the check took, excluding the time to read the input.
    pub fn elapsed(&self) -> Duration {
        self.elapsed
    }

    fn is_empty(&self) -> bool {
        self.conclusion.as_ref().is_some_and(|conclusion| conclusion.verdict == Verdict::Empty)
    }

    fn is_custom(&self) -> bool {
        let first = self.history().records.first();
        first.is_some_and(|record| anachron_report::custom::label(&record.operation).is_some())
    }

    fn wording(&self, style: Style) -> Wording {
        Wording { style, syntax: self.task.checker.syntax, interrupted: self.interrupted }
    }

    fn levels(&self) -> Option<Levels<'_>> {
        self.findings.levels.as_ref().map(|results| Levels { history: self.history(), results })
    }

    /// Returns the history and its verdict, without events. `fallback` is used if there is no verdict.
    pub(crate) fn report_input<'a>(&'a self, fallback: &'a HistoryVerdict) -> ReportInput<'a> {
        ReportInput {
            history: self.history(),
            events: &[],
            nodes: &[],
            options: &self.task.options,
            judgement: self.findings.verdict.as_deref().unwrap_or(fallback),
            explanation: self.findings.explanation.as_ref(),
            responses: None,
            run_failures: &[],
        }
    }

    /// Calls `render` with a report input that has the verdict, the fault events, and the events of the operations that
    /// `shown` selects.
    fn with_report_input<T>(
        &self,
        verdict: &HistoryVerdict,
        shown: fn(&ReportInput<'_>) -> Vec<OperationId>,
        render: impl FnOnce(ReportInput<'_>) -> T,
    ) -> T {
        let parsed = &self.task.parsed;
        let nodes = faults::nodes(parsed);
        let input = ReportInput { nodes: &nodes, judgement: verdict, ..self.report_input(verdict) };
        let events = faults::events(parsed, &nodes, || shown(&input));
        render(ReportInput { events: &events, ..input })
    }
}

/// Returns the operations of the counterexample, or of a short linearization.
fn numbered_operations(input: &ReportInput<'_>) -> Vec<OperationId> {
    input.marks().numbered.to_vec()
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let style = Style::default();
        let text = self.text(style) + &self.account("").all_remarks();
        f.write_str(&anachron_report::text::fold(&text, style.width))
    }
}

impl fmt::Debug for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Report")
            .field("verdict", &self.verdict())
            .field("model", &self.model())
            .field("anomaly", &self.anomaly())
            .finish_non_exhaustive()
    }
}
