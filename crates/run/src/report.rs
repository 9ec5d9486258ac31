//! A finished run, with every method that reads, analyses or renders it.

use std::fmt;
use std::io::{self, Write};
use std::ops::RangeInclusive;
use std::sync::atomic::AtomicBool;

use anachron_analysis::suggestion::Suggestion;
use anachron_analysis::{ScenarioRun, node_names, views};
use anachron_experiment::assess::{AssessedRun, Expectation, Kind, Policy, Severity, Unanswered, judge_run};
use anachron_experiment::{Coverage, CoverageWarning, Experiment};
use anachron_formats::write_json_lines;
use anachron_history_check::check;
use anachron_history_check::check::analysis::{
    Deadline, Levels, Verification, Wording, check_levels, verify_objects, with_initial_writes,
};
use anachron_history_check::check::{AnomalyKind, ConsistencyLevel, Style, Syntax, VerdictKind};
use anachron_loader::Source;
use anachron_page::{PropertyVerdict, View};
use anachron_report::notice::Account;
use anachron_report::script::StepAccount;
use anachron_report::{NodeName, ReportInput, jsonl};
use anachron_run_output::{self as output, AfterHealing, Statistics};
use anachron_scenario::{ExpectedVerdict, Script, Variant};
use anachron_trace::NoopObserver;
use anachron_vocabulary::VirtualTime;

use super::example::{self, Example};
use super::failure::{explained_failure, leading_failure, with_evidence};
use super::{Advice, Error, Html, Layout, Runner, account, advice, analysis, html, json};
use crate::simulation::Run;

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
    pub(super) deadline: Deadline<'a>,
    pub(super) cache: analysis::Cache,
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
            cache: analysis::Cache::default(),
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
    pub fn status(&self) -> Severity {
        self.status_under(Policy::RUN)
    }

    /// Returns the overall result for a history that should have this verdict and, if given, this anomaly.
    pub fn status_expecting(&self, verdict: VerdictKind, anomaly: Option<AnomalyKind>) -> Severity {
        self.status_under(Policy::RUN.expecting(Some(Expectation { verdict, anomaly })))
    }

    pub(super) fn status_under(&self, policy: Policy) -> Severity {
        judge_run(&self.run.trial, self.anomaly(), &[&self.coverage], self.experiment().requirements, policy)
    }

    /// Returns the result without what the coverage adds, which has its own notices.
    pub(super) fn severity_of_findings(&self, policy: Policy) -> Severity {
        judge_run(&self.run.trial, self.anomaly(), &[], self.experiment().requirements, policy)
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
        let (id, history, isolation) =
            (&self.source().scenario.id, self.run.history(), analysis::isolation(self));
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

    /// Returns what the run has exercised. Unless the run is long, this repeats it without each option and injected bug, to see
    /// whether that has changed it.
    pub fn coverage(&self) -> Coverage {
        analysis::coverage(self, true).clone()
    }

    /// Returns the reasons to doubt that the run has tested its scenario.
    pub fn warnings(&self) -> Vec<CoverageWarning> {
        self.coverage.warnings()
    }

    /// Describes each step, and marks what the script states about it.
    pub fn step_accounts(&self, script: &Script, style: Style) -> Vec<StepAccount> {
        analysis::step_accounts(self, script, style)
    }

    /// Renders the verdict and its evidence. Failures of any kind are shown in every layout.
    ///
    /// The first output that needs the cause or the nearby failures repeats the run to find them. Later outputs reuse them.
    pub fn text(&self, layout: Layout, wording: Wording) -> String {
        let analysis = analysis::for_text(self, layout, wording.style);
        output::text(&self.recorded(), &analysis, layout, wording)
    }

    /// Renders only the verdict, the timeline, the evidence and the cause, to illustrate a scenario's description.
    pub fn summary(&self, style: Style) -> String {
        output::summary(&self.recorded(), analysis::cause(self, style), analysis::unkept_promise(self), style)
    }

    /// Renders the numbers of operations and messages, and whether the replicas converge and make progress after healing.
    pub fn statistics(&self, style: Style) -> String {
        let run = &self.run.trial.run;
        let after_healing = run
            .rest
            .as_ref()
            .map(|state| AfterHealing { converged: state.convergence(), progressed: state.progressed });
        let statistics = Statistics { sent: run.statistics.sent, lost: run.statistics.lost(), after_healing };
        output::statistics_text(&self.recorded(), &statistics, style)
    }

    /// Renders every message of an interval, and each node's log at its end. Without an interval, gives an overview of a script.
    pub fn messages_text(
        &self,
        interval: Option<&RangeInclusive<VirtualTime>>,
        style: Style,
    ) -> Option<String> {
        output::messages_text(&self.recorded(), interval, style)
    }

    /// Describes a shrunk version of a long run that has failed. Empty for any other run.
    pub fn small_example(&self, style: Style) -> String {
        let Example { description, command } = self.labelled_example(&self.runner.variant.name, style);
        description + &command
    }

    /// Returns a JSON record for each operation and each step of the walkthrough, and then for the explanation.
    pub fn json_details(&self) -> impl Iterator<Item = String> {
        let cause = analysis::cause(self, Style::default());
        let failure = explained_failure(self, false).map(|failure| with_evidence(self, failure, false));
        output::json_details(self.report_input(), cause, failure.as_ref())
    }

    /// Returns the account of the run, which decides whether it passes. If `is_strict`, a warning fails it.
    ///
    /// `shown` is the layout of the run's text, if a person reads that. The warnings then get remedies, which take further runs.
    pub fn account(
        &self,
        expectation: Option<Expectation>,
        is_strict: bool,
        shown: Option<Layout>,
        style: Style,
    ) -> Account {
        account::account(self, expectation, is_strict, shown, style)
    }

    /// Suggests a fix after a failure, or a variant that shows the anomaly after a pass.
    ///
    /// `seed` is the seed that the user chose, if any. Without one, following the advice uses the other variant's own
    /// seed, so a fix must pass with that seed as well as with this run's.
    pub fn advice(&self, seed: Option<u64>) -> Option<Advice<'a>> {
        advice::advice(self, seed)
    }

    /// Returns a strategy that has been seen to prevent a script's violation without skipping a step.
    pub fn strategy_to_try(&self) -> Option<Suggestion> {
        #[allow(clippy::redundant_closure_for_method_calls)]
        // The method is not general enough in its lifetime.
        advice::suggest(self, |suggester| suggester.fix())
    }

    /// Returns the injected bugs and changed options that each make all statements of a script true, if one is false.
    pub fn ways_to_hold(&self) -> Vec<Suggestion> {
        let is_false = !self.coverage.false_statements().is_empty();
        advice::suggest(self, |suggester| if is_false { suggester.ways_to_hold() } else { Vec::new() })
    }

    /// Runs another variant of this scenario, with the same overrides. Returns `None` if it cannot run, if this run
    /// was too long to repeat unasked, or if it would start a node program.
    pub fn run_variant(&self, variant: &'a Variant, seed: u64) -> Option<Self> {
        advice::run_variant(self, variant, seed)
    }

    /// Returns the parts of a [`small_example`](Self::small_example), for a run that is called `label`.
    pub fn labelled_example(&self, label: &str, style: Style) -> Example {
        example::labelled_example(self, label, style)
    }

    /// Returns the `run` record, which has the verdict, the failures and the replay command.
    pub fn json_summary(&self) -> String {
        json::json_summary(self)
    }

    /// Prepares the HTML report. This runs each of the other variants with the [chosen seed](Runner::seed) or its own, except for those whose
    /// strategy lacks an injected bug.
    ///
    /// If the run is long and has no [full trace](Runner::full_trace), the other variants are skipped to save time, and the
    /// browser runs them on request. For a built-in scenario, they are skipped only if the trace is truncated.
    ///
    /// # Errors
    /// Fails if another variant is invalid, or on an interrupt.
    pub fn html(&self) -> Result<Html<'_>, Error> {
        html::html(self)
    }

    /// Returns the data of this run's tab in an HTML report, without a command.
    #[doc(hidden)] // only for `anachron-browser`
    pub fn view_data(&self) -> serde_json::Value {
        html::view_data(self)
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
    pub fn replace_verdict(&mut self, verdict: anachron_checker::HistoryVerdict) {
        (self.run.trial.verdict, self.run.explanation) = (verdict, None);
        self.variant.clone_from(self.runner.variant);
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

    /// Returns the input for rendering timelines and explanations.
    pub fn report_input(&self) -> ReportInput<'_> {
        self.scenario_run().report_input(&self.nodes)
    }

    /// Returns the input for rendering text.
    pub(super) fn recorded(&self) -> output::Run<'_> {
        output::Run {
            input: self.report_input(),
            clients: &self.source().scenario.clients,
            unanswered: &self.unanswered.clients,
            is_truncated: self.traced_interval.is_some(),
        }
    }

    /// Returns this run as one tab of an HTML report.
    pub fn view(&self, command: String) -> View<'_> {
        let mut view =
            views::view(&self.scenario_run(), &self.nodes, self.unanswered.clients.clone(), command);
        if let Some(failure) = leading_failure(self) {
            (view.ruling, view.telling.explanation) = (Some(PropertyVerdict::from(&failure)), None);
        }
        view
    }

    /// Returns whether the scenario lists every operation.
    pub(super) fn is_scripted(&self) -> bool {
        self.recorded().is_scripted()
    }

    /// Says what became of the scripted operations that a warning is about.
    pub(super) fn account_of(&self, warning: &CoverageWarning, style: Style) -> Option<String> {
        let is_selected = |name: &str| warning.is_about_operations() && name == warning.name;
        output::unsuccessful_summary(&self.recorded(), &is_selected, style)
    }
}

impl fmt::Display for Report<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let account = account::plain_account(self);
        let text = account.qualify(&self.text(Layout::default(), Wording::default()), Style::default());
        f.write_str(&(text + &account.all_remarks()))
    }
}
