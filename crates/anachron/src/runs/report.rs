//! A finished run and the checks that follow it.

use std::io::{self, Write};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use anachron_experiment::assess::{
    AssessedRun, Expectation, Findings, Kind, Policy, Severity, Unanswered, judge,
};
use anachron_experiment::{Coverage, Experiment};
use anachron_history::write_json_lines;
use anachron_page::{ScenarioRun, node_names};
use anachron_report::{Cause, Failure, NodeName, ReportInput, jsonl};
use anachron_scenario::{ExpectedVerdict, Variant};
use anachron_trace::{Investigation, NoopObserver};
use anachron_vocabulary::VirtualTime;

use super::nearby::Neighbourhood;
use super::{Error, Runner};
use crate::Run;
use crate::check::analysis::{
    Deadline, Isolation, IsolationOptions, Levels, Verification, Wording, check_levels, verify_objects,
    with_initial_writes,
};
use crate::check::{self, AnomalyKind, ConsistencyLevel, Style, Syntax, VerdictKind};
use crate::scenarios::Source;

/// The overall result of a run. Only [`Pass`](Self::Pass) is a success.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Status {
    /// The history has the expected verdict. If it is linearizable, no other check failed either.
    Pass,
    /// The history violates its consistency model, its verdict or anomaly is not the expected one, or a script has
    /// a false statement.
    Violation,
    /// An invariant, liveness, availability or convergence check failed, and the history shows no violation.
    /// Also covers a replica that panics in a run whose violation was expected.
    Failure,
    /// The checker reached no verdict, or the run stopped at its step limit.
    Undecided,
    /// No operation succeeded, so there is nothing to check. Also covers a cluster run in which no write succeeded.
    Empty,
}

impl Status {
    pub(crate) fn new(severity: Severity) -> Self {
        match severity {
            Severity::Pass => Self::Pass,
            Severity::Empty => Self::Empty,
            Severity::Undecided => Self::Undecided,
            Severity::Failure => Self::Failure,
            Severity::Violation => Self::Violation,
        }
    }

    /// Returns the status in a form that can be aggregated.
    pub(crate) fn severity(self) -> Severity {
        match self {
            Self::Pass => Severity::Pass,
            Self::Empty => Severity::Empty,
            Self::Undecided => Severity::Undecided,
            Self::Failure => Severity::Failure,
            Self::Violation => Severity::Violation,
        }
    }
}

/// A finished run with its verdict and explanation. `Display` prints it as `anachron run` does.
///
/// [`levels`](Self::levels) and [`verify`](Self::verify) use what is left of the run's time limit.
#[must_use = "call `status` to act on the result"]
pub struct Report<'a> {
    pub(super) runner: Runner<'a>,
    pub(super) interrupt: &'a AtomicBool,
    pub(super) run: Run,
    pub(super) coverage: Coverage,
    /// The clients that should have received a response and did not.
    pub(super) unanswered: Unanswered,
    pub(super) nodes: Vec<NodeName>,
    variant: Variant,
    pub(super) traced_interval: Option<(VirtualTime, VirtualTime)>,
    deadline: Deadline<'a>,
    isolation: OnceLock<Option<Isolation>>,
    pub(super) neighbourhood: OnceLock<Neighbourhood>,
    pub(super) broken_guarantee: OnceLock<Option<Failure>>,
    pub(super) investigation: OnceLock<Arc<Investigation>>,
}

impl<'a> Report<'a> {
    pub(super) fn new(
        runner: Runner<'a>,
        AssessedRun { result, explanation, unanswered, observed, .. }: AssessedRun,
        deadline: Deadline<'a>,
        interrupt: &'a AtomicBool,
    ) -> Self {
        let (source, trace) = (runner.source, observed.trace);
        let mut variant = runner.variant.clone();
        // A node program has no expected verdict, so a violation must not be described as unexpected.
        if Source::has_default_expectation(&variant) && result.verdict_kind() == VerdictKind::NotLinearizable
        {
            variant.expect.verdict = ExpectedVerdict::NotLinearizable;
        }
        Self {
            coverage: observed.account,
            nodes: node_names(&source.scenario.cluster),
            run: Run { trial: result, events: trace.events, explanation },
            traced_interval: trace.part,
            isolation: OnceLock::new(),
            neighbourhood: OnceLock::new(),
            broken_guarantee: OnceLock::new(),
            investigation: OnceLock::new(),
            runner,
            interrupt,
            unanswered,
            variant,
            deadline,
        }
    }

    /// Returns the history, trace, verdict and explanation.
    pub fn run(&self) -> &Run {
        &self.run
    }

    /// Returns the loaded scenario.
    pub fn source(&self) -> &'a Source {
        self.runner.source
    }

    /// Returns the variant that ran.
    pub fn variant(&self) -> &Variant {
        &self.variant
    }

    /// Returns the variants that the scenario lists as fixing its anomaly, or `None` if it has no `claims` field.
    pub(crate) fn claimed_fixes(&self) -> Option<Vec<&'a Variant>> {
        let Source { scenario, document, .. } = self.source();
        let fixes = document.claims()?.fixes;
        Some(scenario.variants.iter().filter(|variant| fixes.contains(&variant.name)).collect())
    }

    /// Returns the experiment that produced the run.
    pub fn experiment(&self) -> &Experiment {
        &self.runner.experiment
    }

    /// Returns the overall result for a history that should be linearizable. A scenario of the full generator, or a shrunk
    /// failure of any campaign, needs to satisfy only the guarantee of its mode.
    pub fn status(&self) -> Status {
        self.status_under(Policy::RUN)
    }

    /// Returns the overall result for a history that should have this verdict and, if given, this anomaly.
    pub fn status_expecting(&self, verdict: VerdictKind, anomaly: Option<AnomalyKind>) -> Status {
        self.status_under(Policy::RUN.expecting(Some(Expectation { verdict, anomaly })))
    }

    pub(super) fn status_under(&self, policy: Policy) -> Status {
        let of_coverage = judge(&Findings::of(self.coverage.problems()), policy);
        Status::new(self.severity_of_findings(policy).max(of_coverage))
    }

    pub(super) fn severity_of_findings(&self, policy: Policy) -> Severity {
        let policy = self.experiment().requirements.map_or(policy, |required| required.apply_to(policy));
        judge(&self.run.trial.findings(self.anomaly()), policy)
    }

    /// Returns the kind of anomaly, if the history is not linearizable.
    pub fn anomaly(&self) -> Option<AnomalyKind> {
        self.run.explanation().map(|explanation| explanation.kind)
    }

    /// Returns the names of the violated invariants, excluding violations that the scenario expects.
    pub(crate) fn violated_invariants(&self) -> impl Iterator<Item = &'static str> {
        let result = &self.run.trial;
        result
            .invariant_violations()
            .skip(result.expected_violations.len())
            .map(|violation| violation.invariant)
    }

    /// Returns the titles of the unexpectedly violated rules that `anachron explain` describes.
    pub fn explained_rules(&self) -> Vec<&'static str> {
        let guarantee = self.run.trial.assessment.find(Kind::Consistency).map(|finding| finding.rule);
        let failures = self.run.trial.failures().iter().map(|finding| finding.rule);

        let mut titles = Vec::new();
        for name in self.violated_invariants().chain(guarantee).chain(failures) {
            let title = super::invariant_title(name);
            if super::is_documented_invariant(name) && !titles.contains(&title) {
                titles.push(title);
            }
        }
        titles
    }

    /// Returns the number of steps, if the simulation stopped at its step limit. The verdict then covers only that prefix.
    pub fn stopped_after_steps(&self) -> Option<u64> {
        let run = &self.run.trial.run;
        run.step_limit_reached.then_some(run.statistics.steps)
    }

    /// Returns the interval in which the trace is complete, if it was truncated. The verdict still covers the entire run.
    pub fn traced_interval(&self) -> Option<(VirtualTime, VirtualTime)> {
        self.traced_interval
    }

    /// Returns a warning if time ran out while explaining the violation.
    pub fn budget_warning(&self, syntax: Syntax) -> Option<String> {
        self.deadline.note(syntax)
    }

    /// Returns the shell command that replays the run.
    pub fn replay_command(&self) -> String {
        self.source().replay_command(&self.variant, self.run.trial.seed, self.run.fingerprint())
    }

    /// Returns the scenario's description of its setup, with placeholders filled in from this run.
    pub fn setup(&self, style: Style) -> String {
        self.scenario_run().caption(&self.source().scenario.setup, style)
    }

    /// Returns the scenario's description of the result or, if that may not apply to this run, a sentence that says why.
    pub fn result_text(&self, style: Style) -> String {
        self.scenario_run().outcome(style).unwrap_or_else(|caveat| caveat)
    }

    /// Checks the weaker consistency levels, or the isolation levels of transactions. Returns a table and its JSON records.
    pub fn levels(&self, wording: Wording, on_level: impl FnMut(ConsistencyLevel)) -> (String, Vec<String>) {
        let (id, history, isolation) = (&self.source().scenario.id, self.run.history(), self.isolation());
        let (options, verdict) = (&self.experiment().options, &self.run.trial.verdict);
        let results = &check_levels(history, options, verdict, &self.deadline, on_level);
        let wording = Wording { interrupted: self.deadline.is_interrupted(), ..wording };
        let levels = Levels { history, results };
        let mut records = levels.json_lines(id, wording);
        records.extend(isolation.iter().flat_map(|isolation| isolation.json_lines(id, wording)));
        (isolation.map_or_else(|| levels.table(wording), |isolation| isolation.table(wording)), records)
    }

    /// Verifies the verdict's certificates with code that is independent of the checker.
    ///
    /// # Errors
    /// Fails if a certificate is invalid, which is a bug in the checker.
    pub fn verify(&self) -> Result<Verification, check::Error> {
        let result = &self.run.trial;
        verify_objects(&result.run.history, &self.experiment().options, &result.verdict, &self.deadline)
    }

    /// Simulates the seed twice more, with and without tracing, and compares the runs. Events are compared
    /// only if this run has a [full trace](Runner::full_trace) that was not truncated; otherwise only the fingerprints are.
    ///
    /// # Errors
    /// Returns [`Error::Nondeterministic`] if the runs differ.
    pub fn self_check(&self) -> Result<(), Error> {
        let (experiment, fingerprint) = (self.experiment(), self.run.fingerprint());
        let environment = experiment.environment(self.run.trial.seed);
        let (traced, second) = experiment.strategy.run_observed(&environment);
        let untraced = experiment
            .strategy
            .simulate(&environment, &mut NoopObserver, &AtomicBool::new(false))
            .fingerprint;
        // Without a complete trace, only the fingerprints can be compared.
        let is_complete = self.runner.full_trace && self.traced_interval.is_none();
        let first = if is_complete { self.run.trace() } else { &second };
        let difference = if let Some(index) = first.iter().zip(&second).position(|(a, b)| a != b) {
            format!("two runs diverge at event {index}:\n  {:?}\n  {:?}", first[index], second[index])
        } else if first.len() != second.len() {
            format!("the first run has {} events and the second has {}", first.len(), second.len())
        } else if traced.fingerprint != fingerprint {
            format!("two runs have the fingerprints {fingerprint} and {}", traced.fingerprint)
        } else if untraced != fingerprint {
            format!("the fingerprint is {fingerprint} with tracing and {untraced} without")
        } else {
            return Ok(());
        };
        Err(Error::Nondeterministic(difference))
    }

    /// Writes the history as JSON Lines, in the format that [`check`] reads.
    ///
    /// # Errors
    /// Fails if writing fails.
    pub fn write_history(&self, out: impl Write) -> io::Result<()> {
        write_json_lines(
            &with_initial_writes(self.run.history(), &self.source().scenario.initial_by_key),
            out,
        )
    }

    /// Writes the trace as JSON Lines.
    ///
    /// # Errors
    /// Fails if writing fails.
    pub fn write_trace(&self, mut out: impl Write) -> io::Result<()> {
        let (history, nodes) = (self.run.history(), &self.source().scenario.cluster.nodes);
        self.run.trace().iter().try_for_each(|event| writeln!(out, "{}", jsonl::event(history, nodes, event)))
    }

    /// Replaces the checker's verdict, discards its explanation and restores the variant's original expectation.
    #[cfg(feature = "programs")]
    pub(crate) fn replace_verdict(&mut self, verdict: anachron_checker::HistoryVerdict) {
        (self.run.trial.verdict, self.run.explanation) = (verdict, None);
        self.variant.clone_from(self.runner.variant);
    }

    /// Classifies a history of transactions by isolation level, on first use.
    pub(super) fn isolation(&self) -> Option<&Isolation> {
        let check = || {
            let history = Some(self.run.history()).filter(|history| !history.is_vacuous())?;
            let isolation_options =
                IsolationOptions { expected: None, all_levels: self.runner.all_levels, needs_verdict: false };
            let checked = Isolation::check(
                history,
                &self.experiment().options,
                isolation_options,
                &self.deadline,
                drop,
            );
            Some(checked.ok()?.1)
        };
        self.isolation.get_or_init(check).as_ref()
    }

    /// Returns the input for rendering captions and HTML.
    pub(crate) fn scenario_run(&self) -> ScenarioRun<'_> {
        ScenarioRun {
            scenario: &self.source().scenario,
            variant: &self.variant,
            options: &self.experiment().options,
            trial: &self.run.trial,
            events: self.run.trace(),
            explanation: self.run.explanation(),
            original: self.source().original.as_deref(),
        }
    }

    /// Derives the cause of the violation, if there is one. A node program is too slow to replay.
    pub(super) fn tested_cause(&self, style: Style) -> Option<Cause> {
        self.scenario_run().cause(
            &self.report_input(),
            self.experiment(),
            self.source().program.is_none(),
            style,
        )
    }

    /// Returns the input for rendering timelines and explanations.
    pub(crate) fn report_input(&self) -> ReportInput<'_> {
        self.scenario_run().report_input(&self.nodes)
    }
}
