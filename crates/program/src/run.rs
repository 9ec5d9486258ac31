//! Runs and checks one seed of a test.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use anachron_budget::runs::first_violation;
use anachron_checker::explain::{AnomalyKind, explain_within};
use anachron_checker::levels::State;
use anachron_checker::{Budget, CheckOptions, HistoryVerdict};
use anachron_experiment::Experiment;
use anachron_experiment::assess::{self, Assessment, assess_with_retry, unexpected_failures};
use anachron_experiment::check::check_history as check_linearizability;
use anachron_experiment::watch::InvariantViolation;
use anachron_history::Record;
use anachron_history_check::check;
use anachron_history_check::check::analysis::Deadline;
use anachron_history_check::check::{History, Model};
use anachron_program_output::{Verdict, ViolatedModel};
use anachron_report::number::thousands;
use anachron_run::{Fingerprint, Severity};
use anachron_scenario::{NodeChoice, Scenario};
use anachron_sim::{Environment, Run};
use anachron_vocabulary::{ClientId, VirtualTime};

use super::assessment::Generated;
use super::invariants::Evidence;
use super::recording::{Detail, Recording, Simulation, simulate};
use super::shrink::script;
use super::strategy::ProgramStrategy;
use super::{ConsistencyModel, Error, Generator, Test, Workload};
use crate::runtime::{
    Finding, Liveness, ProgramConfig, Recording as LiveRecording, SetStats, SharedState,
    Test as TestGenerator, check_history as check_workload, check_liveness, check_write_order,
    final_reads_start, lacks_final_reads, set_stats, variant,
};

/// One seed of a [`Test`], with its verdict.
#[must_use = "call `status` to act on the result"]
pub struct TestRun<'a> {
    pub(super) test: &'a Test,
    pub(super) interrupt: &'a AtomicBool,
    /// The scenario, whose only variant runs the program.
    scenario: Scenario,
    pub(super) strategy: ProgramStrategy,
    pub(super) run: Run,
    pub(super) shared_state: SharedState,
    /// Protocol errors, such as a node that exits or writes an invalid message. These are checked for every
    /// workload.
    pub(super) violations: Vec<InvariantViolation>,
    /// The first reported state that breaks an invariant. It is also in `violations`, unless it does not count.
    pub(super) state_violation: Option<InvariantViolation>,
    /// The reason that the logs that the nodes reported were not checked.
    pub(super) unchecked_logs: Option<String>,
    /// Kinds of operations that never succeeded, nodes that never responded, and unmet `available` expectations.
    pub(super) liveness_failures: Vec<Finding>,
    pub(super) verdict: Verdict,
    /// The evidence, if the verdict is a violation of linearizability.
    pub(super) not_linearizable: Option<assess::Finding>,
    pub(super) assessment: Assessment,
    pub(super) fault_generator: Generator,
    /// Whether the scenario was generated from the seed.
    is_generated: bool,
    /// The time from which reads must return every update, or `None` if a fault lasts until the end of the
    /// run.
    pub(super) final_reads_start: Option<VirtualTime>,
    pub(super) config: Arc<ProgramConfig>,
    pub(super) environment: Environment,
    pub(super) first: Recording,
    /// The second run of the seed, or `None` if it was interrupted.
    pub(super) second: OnceLock<Option<Recording>>,
    set_stats: OnceLock<Option<SetStats>>,
    /// The number of generated operations that never started, because their clients were still waiting.
    pub(super) unsent_operations: usize,
}

impl<'a> TestRun<'a> {
    /// Runs and assesses a given scenario.
    pub(super) fn of_scenario(
        test: &'a Test,
        scenario: &Scenario,
        seed: u64,
        detail: Detail,
        interrupt: &'a AtomicBool,
    ) -> Result<Self, Error> {
        let mut only = variant(seed);
        only.strategy.options.clone_from(&scenario.variants[0].strategy.options);
        let seeded = Scenario { variants: vec![only], ..scenario.clone() };
        let (mut run, options) = Self::simulate(test, seeded, detail, false, interrupt)?;
        run.final_reads_start = final_reads_start(run.scenario(), run.history());
        let mut run = run.checked(&options, false)?;
        run.check_availability(&scenario.variants[0]);
        let expect = &scenario.variants[0].expect;
        let has_contents = run.run.rest.as_ref().is_some_and(|state| state.convergence().is_some());
        if !has_contents && (expect.converges.is_some() || !expect.retains.is_empty()) {
            run.first.activity.limitations.push(anachron_trace::Limitation::UnknownContents);
        }
        // Grades depend on the checks of engine 3, and only a key-value store understands the probes.
        if scenario.engine_version() > 3 && test.workload == Workload::LinKv && run.success_count() > 0 {
            let failures = unexpected_failures(&run.run, scenario.duration, Vec::new(), expect);
            // `check_liveness` has covered the time before the recovery.
            let later = failures
                .iter()
                .filter(|failure| !matches!(failure.evidence, Some(assess::Evidence::Silent { .. })));
            run.liveness_failures.extend(later.map(|failure| Finding {
                rule: "Recovery",
                text: failure.text.clone(),
                operations: Vec::new(),
                about: None,
            }));
        }
        Ok(Self { assessment: run.assess(), ..run })
    }

    /// Runs and assesses a scenario that `generator` produced, and adapts it to slow nodes if necessary.
    pub(super) fn generated(
        test: &'a Test,
        scenario: Scenario,
        generator: &TestGenerator,
        interrupt: &'a AtomicBool,
    ) -> Result<Self, Error> {
        let scheduled = count_scripted_operations(&scenario);
        let (mut run, mut options) = Self::simulate(test, scenario, Detail::Start, true, interrupt)?;
        // Such a run was stopped at the end of the nodes' setup, which the next one repeats.
        if let Some(later) = generator.with_later_start(run.scenario(), &run.shared_state) {
            (run, options) = Self::simulate(test, later, Detail::Start, false, interrupt)?;
        }
        let without_backlog = generator
            .without_backlog(run.scenario(), run.history())
            .filter(|_| !run.shared_state.is_aborted());
        run.final_reads_start =
            without_backlog.is_none().then(|| generator.convergence_deadline(run.scenario(), run.history()));
        let mut run = run.checked(&options, true)?;
        if without_backlog.is_some() && matches!(run.verdict, Verdict::NoFinalRead) {
            run.verdict =
                Verdict::Inconclusive("the nodes were too slow for the final reads to be checked".to_owned());
        }
        let (mut run, assessment) =
            assess_with_retry(&Generated { test, generator, interrupt, without_backlog }, run)?;
        if !run.shared_state.is_aborted() {
            run.unsent_operations = scheduled.saturating_sub(run.history().records.len());
        }
        Ok(Self { assessment, ..run })
    }

    /// Checks liveness and the history.
    pub(super) fn checked(self, options: &CheckOptions, is_generated: bool) -> Result<Self, Error> {
        let mut run = Self { is_generated, ..self };
        if !run.shared_state.is_aborted() && !run.run.step_limit_reached {
            run.liveness_failures = check_liveness(Liveness {
                workload: run.test.workload,
                environment: &run.environment,
                run: &run.run,
                shared: &run.shared_state,
                node_names: &run.config.nodes,
                is_generated,
            });
        }
        run.verdict = match run.check(options) {
            Verdict::Pass | Verdict::NoFinalRead if run.run.step_limit_reached => {
                Verdict::Inconclusive(format!(
                    "the run was stopped at the limit of {} simulation steps",
                    thousands(run.environment.step_limit)
                ))
            }
            verdict => verdict,
        };
        if run.interrupt.load(Ordering::Relaxed) { Err(Error::Interrupted) } else { Ok(run) }
    }

    pub(super) fn simulate(
        test: &'a Test,
        scenario: Scenario,
        detail: Detail,
        stop_if_late: bool,
        interrupt: &'a AtomicBool,
    ) -> Result<(Self, CheckOptions), Error> {
        // Record a live run so that simulating it again yields the same events.
        let recording = test.is_live.then(LiveRecording::default);
        let strategy = test.program.strategy(
            &scenario,
            &scenario.variants[0],
            test.workload,
            test.topology,
            recording,
        )?;
        let experiment =
            Experiment::with_strategy(Box::new(strategy.clone()), &scenario, &scenario.variants[0])
                .map_err(|error| Error::Invalid(error.diagnostic()))?;
        let mut environment = experiment.environment(scenario.variants[0].seed);
        // A test checks the states that its programs report, and no obligations of replicas.
        environment.settings.check_obligations = false;
        // The other workloads script their final reads, or cannot express them.
        environment.settings.final_reads &= test.workload == Workload::LinKv;
        let Simulation { run, shared_state, mut violations, recording: first } =
            simulate(test, &strategy, &environment, detail, stop_if_late, interrupt);
        test.program.check_start(&shared_state)?;
        if interrupt.load(Ordering::Relaxed) {
            return Err(Error::Interrupted);
        }
        let config = Arc::clone(&strategy.config);
        let evidence = Evidence {
            config: &config,
            environment: &environment,
            run: &run,
            shared_state: &shared_state,
            journal: &first.journal,
        };
        let states = evidence.check(&mut violations, test.checks_reported_logs);
        let test_run = Self {
            test,
            interrupt,
            scenario,
            strategy,
            run,
            shared_state,
            violations,
            state_violation: states.violation,
            unchecked_logs: states.unchecked,
            liveness_failures: Vec::new(),
            verdict: Verdict::Undecided,
            not_linearizable: None,
            assessment: Assessment::default(),
            fault_generator: Generator::Swarm,
            is_generated: false,
            final_reads_start: None,
            config,
            environment,
            first,
            second: OnceLock::new(),
            set_stats: OnceLock::new(),
            unsent_operations: 0,
        };
        Ok((test_run, experiment.options))
    }

    fn check(&mut self, options: &CheckOptions) -> Verdict {
        let (Test { workload, limits, .. }, history) = (self.test, self.history());
        if self.success_count() == 0 {
            return Verdict::Empty;
        }
        if self.shared_state.is_aborted() {
            return Verdict::Aborted;
        }
        let scenario = &self.scenario;
        let node_of = |client: ClientId| match scenario.clients[client.index()].choice {
            NodeChoice::Fixed(node) => scenario.cluster.nodes[node.index()].clone(),
            _ => "a node".to_owned(),
        };
        let final_reads_from = self.final_reads_start.unwrap_or(VirtualTime(u64::MAX));
        match check_workload(*workload, history, final_reads_from, &node_of) {
            Some(findings) if !findings.is_empty() => return Verdict::Incorrect(findings),
            Some(_) if workload.has_final_reads() && lacks_final_reads(history, final_reads_from) => {
                return Verdict::NoFinalRead;
            }
            Some(_) => return Verdict::Pass,
            None => {}
        }
        if *workload != Workload::LinKv
            && let Some(verdict) = self.check_transactions(options)
        {
            return verdict;
        }
        let Ok(checked) = check_linearizability(history, options, *limits, self.interrupt) else {
            return Verdict::Undecided;
        };
        match checked.kind().into() {
            check::Verdict::Pass => Verdict::Pass,
            check::Verdict::Violation => {
                let anomaly = self.classify(&checked, options);
                self.not_linearizable = Some(assess::Finding::not_linearizable(history, &checked, anomaly));
                Verdict::ConsistencyViolation(None)
            }
            _ => Verdict::Undecided,
        }
    }

    fn classify(&self, verdict: &HistoryVerdict, options: &CheckOptions) -> Option<AnomalyKind> {
        let (subject, counterexample) = first_violation(self.history(), options, verdict)?;
        let start = Instant::now();
        let mut stop = || {
            self.interrupt.load(Ordering::Relaxed)
                || self.test.limits.time.is_some_and(|time| start.elapsed() >= time)
        };
        Some(explain_within(&subject, counterexample, &mut Budget::with_stop(&mut stop))?.kind)
    }

    /// Checks every required model. Returns `None` if the models are not defined for the history.
    fn check_transactions(&self, options: &CheckOptions) -> Option<Verdict> {
        let deadline = Deadline::start(self.test.limits, self.interrupt);
        let mut verdict = Verdict::Pass;
        for &model in &self.test.models {
            match check_model(model, self.history(), options, &deadline)? {
                Verdict::Pass => {}
                violation @ Verdict::ConsistencyViolation(_) => return Some(violation),
                undecided => verdict = undecided,
            }
        }
        // Every isolation level forbids dirty writes, so they are a violation even if a model is undecided.
        if self.test.models.iter().any(|model| model.is_isolation_level())
            && let Some(finding) = check_write_order(self.history())
        {
            verdict = Verdict::Incorrect(vec![finding]);
        }
        Some(verdict)
    }

    /// Returns the overall result. A protocol error, a liveness failure or low availability is a
    /// [`Severity::Failure`], unless the history also has a violation.
    pub fn status(&self) -> Severity {
        self.assessment.severity()
    }

    /// Returns the label by which a search groups the run, if it has failed.
    pub fn cause(&self) -> Option<String> {
        self.assessment.cause().filter(|_| self.assessment.has_failed()).map(assess::Finding::label)
    }

    /// Returns the seed.
    pub fn seed(&self) -> u64 {
        self.environment.seed
    }

    /// Returns the scenario that ran.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// Returns the history of the clients' operations.
    pub fn history(&self) -> &History {
        &self.run.history
    }

    /// Returns the hash of the run.
    pub fn fingerprint(&self) -> Fingerprint {
        self.run.fingerprint
    }

    /// Returns the fraction of operations that succeeded, if it is less than [`Test::availability`] requires.
    pub fn low_availability(&self) -> Option<f64> {
        Some(self.success_fraction()).filter(|fraction| *fraction < self.test.availability)
    }

    #[allow(clippy::cast_precision_loss)] // far fewer than 2^52 operations
    pub(super) fn success_fraction(&self) -> f64 {
        // In a generated test, an operation is still pending at the end only if it started after the time
        // limit, so its node did not get the full timeout.
        let is_counted = |record: &&Record| record.end.is_some() || !self.is_generated;
        let total = self.history().records.iter().filter(is_counted).count();
        if total == 0 { 1.0 } else { self.success_count() as f64 / total as f64 }
    }

    /// Returns each line that a node wrote to its standard error, in order, with the node's name.
    pub fn logs(&self) -> Vec<(&str, String)> {
        self.shared_state
            .logs()
            .into_iter()
            .map(|(node, line)| (&*self.config.nodes[node.index()], line))
            .collect()
    }

    /// Writes the history as JSON Lines.
    ///
    /// # Errors
    /// Fails if writing fails.
    pub fn write_history(&self, out: impl Write) -> io::Result<()> {
        crate::runtime::write_history(self.test.workload, self.history(), out)
    }

    /// Returns the statistics of a set workload. They are cached, because computing them visits every value of every read.
    pub(super) fn set_stats(&self) -> Option<&SetStats> {
        self.set_stats.get_or_init(|| set_stats(self.test.workload, self.history())).as_ref()
    }

    pub(super) fn success_count(&self) -> usize {
        self.successes().count()
    }
}

fn count_scripted_operations(scenario: &Scenario) -> usize {
    scenario.clients.iter().map(|client| script(client).len()).sum()
}

/// Checks a history of transactions. Returns `None` if isolation levels are not defined for it.
fn check_model(
    model: ConsistencyModel,
    history: &History,
    options: &CheckOptions,
    deadline: &Deadline<'_>,
) -> Option<Verdict> {
    if options.model != Model::Transactions {
        return None;
    }
    let result =
        deadline.with_remaining(|budget| model.guarantee().check(history, options, None, budget)).ok()?;
    match result.state {
        State::Holds => Some(Verdict::Pass),
        State::Violated => {
            let violated = ViolatedModel { model, explanation: result.explanation.map(Box::new) };
            Some(Verdict::ConsistencyViolation(Some(violated)))
        }
        State::Undecided if result.limit.is_some() => Some(Verdict::Undecided),
        // The model has no check of its own, and the history violates the stronger level that would imply it.
        State::Undecided => Some(Verdict::Inconclusive(result.evidence.join(" "))),
        State::NotDefined => None,
    }
}
