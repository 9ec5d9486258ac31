//! Runs an experiment under the observers that the caller needs, checks its history and explains any violation.
//!
//! Observers slow a run down, so each method attaches only those that its result needs. All of them end in `check_run`.
//!
//! | Method | Also returns |
//! |---|---|
//! | `run` | Nothing |
//! | `run_accounted`, `run_observed` | Which of the scenario's faults and commands have acted |
//! | `run_counting_states` | The states that a campaign looks for, in a given environment |
//! | `run_with_events` | The first events |
//! | `run_with_trace`, `run_traced` | The events around the violation |

use std::sync::atomic::AtomicBool;

use anachron_budget::runs::{Holds, first_violation};
use anachron_checker::explain::{Explanation, explain_within};
use anachron_checker::{Budget, CheckOptions, HistoryVerdict, Model, partition};
use anachron_findings::coverage::Coverage;
use anachron_history::History;
use anachron_monitor::metrics::TraceMetrics;
use anachron_sim::{Environment, PANIC_INVARIANT, Run};
use anachron_strategies::obligations::lists_invariant;
use anachron_trace::{Activity, BoundedRecorder, Event, MAX_EVENTS, NoopObserver, Trace, TraceLimits};
use anachron_vocabulary::{Outcome, Reply, Value, VirtualDuration, VirtualTime};

use super::failures::{silent_since, unexpected_failures};
use super::observer::ActivityObserver;
use super::states::CoverageObserver;
use super::{Assessment, Backlog, Evidence, Finding, Observed, convergence, loss};
use crate::check::{Limits, check_history};
use crate::checklist::run_facts;
use crate::run::REPLY_INVARIANT;
use crate::watch::{InvariantMonitor, InvariantViolation};
use crate::workload::{response_stats, workload_end};
use crate::{Experiment, RunResult};

/// A run with at most this many operations is short enough to show all of them.
const MAX_SHOWN_OPERATIONS: usize = 40;

impl Experiment {
    /// Runs and checks one seed. Setting `interrupted` stops both steps early, and [`Run::ending`] shows
    /// whether the run was cut short.
    pub fn run(&self, seed: u64, limits: Limits, interrupted: &AtomicBool) -> RunResult {
        self.run_accounted(seed, limits, interrupted).0
    }

    /// Like [`run`](Self::run), but also returns what the run has exercised.
    pub fn run_accounted(
        &self,
        seed: u64,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Coverage) {
        let (result, observed) = self.run_observed(seed, limits, false, interrupted);
        (result, observed.account)
    }

    pub(crate) fn run_observed(
        &self,
        seed: u64,
        limits: Limits,
        counts_states: bool,
        interrupted: &AtomicBool,
    ) -> (RunResult, Observed) {
        let needs_events = self.measurement.keeps_events && self.own.iter().any(|metric| metric.of_events);
        let trace_limits =
            needs_events.then_some(TraceLimits { events: MAX_EVENTS, bytes: usize::MAX, in_words: false });
        let (result, mut observed) =
            self.run_recorded(seed, limits, trace_limits, counts_states, interrupted);
        (RunResult { events: std::mem::take(&mut observed.trace.events), ..result }, observed)
    }

    /// Runs and checks the strategy in `environment`, and counts the states that the run reaches.
    ///
    /// Setting `interrupted` stops only the check, because a truncated run would look like a liveness failure.
    pub(crate) fn run_counting_states(
        &self,
        environment: &Environment,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Observed) {
        let mut observer = self.states_observer(environment);
        if self.requirements.is_some_and(|requirements| requirements.promised.is_some()) {
            observer.backlog = Backlog::new(self.strategy.declared(), environment);
        }
        // Only a program's run is long enough to be worth interrupting.
        let stop = if self.strategy.declared().is_program { interrupted } else { &AtomicBool::new(false) };
        let run = self.strategy.simulate(environment, &mut observer, stop);
        let mut states = observer.finish(&run);
        let violations = self.review.violations(observer.monitor, self.keeps_commits);
        let result = self.check_run(environment.seed, run, violations, limits, interrupted);
        self.review.add_notes(self, environment, &result, &mut states);
        let (faults, is_backlog_done) = (environment.faults.len(), observer.is_backlog_done);
        (result, Observed { states, faults, is_backlog_done, ..Observed::default() })
    }

    /// Like [`run`](Self::run), but also returns the events of the trace, up to [`MAX_EVENTS`].
    pub fn run_with_events(
        &self,
        seed: u64,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Vec<Event>) {
        let trace_limits = TraceLimits { events: MAX_EVENTS, bytes: usize::MAX, in_words: true };
        let (result, observed) = self.run_recorded(seed, limits, Some(trace_limits), false, interrupted);
        (result, observed.trace.events)
    }

    /// Like [`run`](Self::run), but also returns a trace that is bounded by `trace_limits`.
    ///
    /// If the trace reaches its limits before the relevant operations end, the run is repeated to record the
    /// interval around them. The relevant operations are those in the explanation of the violation or, for a
    /// short history without a violation, all operations.
    pub fn run_with_trace(
        &self,
        seed: u64,
        limits: Limits,
        trace_limits: TraceLimits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Trace) {
        let (result, observed) = self.run_traced(seed, limits, trace_limits, interrupted);
        (result, observed.trace)
    }

    /// Like [`run_with_trace`](Self::run_with_trace), but also returns what the run has exercised.
    pub(crate) fn run_traced(
        &self,
        seed: u64,
        limits: Limits,
        trace_limits: TraceLimits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Observed) {
        let (result, observed) = self.run_recorded(seed, limits, Some(trace_limits), false, interrupted);
        let Some((_, until)) = observed.trace.part else { return (result, observed) };
        let history = &result.run.history;
        let relevant = match self.explain(&result) {
            Some(explanation) => explanation.numbered,
            None if history.records.len() <= MAX_SHOWN_OPERATIONS => {
                history.iter().map(|(id, _)| id).collect()
            }
            None => Vec::new(),
        };
        let times = relevant.iter().map(|&id| history.record(id)).flat_map(|record| {
            let times = [record.call, record.returned().unwrap_or(record.call)];
            times.map(|time| VirtualTime(u64::try_from(time.0).unwrap_or(0)))
        });
        let trace = match times.clone().min().zip(times.max()) {
            Some(interval) if interval.1 > until => {
                observed.trace.splice(self.record_interval(seed, interval, until, trace_limits, interrupted))
            }
            _ => observed.trace,
        };
        (result, Observed { trace, ..observed })
    }

    /// Repeats a run and records the events around the interval from `first` to `last`.
    ///
    /// The first recording started at time zero and reached its limits at `recorded_until`, which gives an
    /// estimate of how much time a trace can cover. Recording therefore starts at most that long before `last`.
    fn record_interval(
        &self,
        seed: u64,
        (first, last): (VirtualTime, VirtualTime),
        recorded_until: VirtualTime,
        trace_limits: TraceLimits,
        interrupted: &AtomicBool,
    ) -> Trace {
        let margin = VirtualDuration(last.since(first).0 / 4) + VirtualDuration::millis(1);
        let earliest = VirtualTime(first.0.saturating_sub(margin.0));
        let since = earliest.max(VirtualTime(last.0.saturating_sub(recorded_until.0)));
        let mut environment = self.environment(seed);
        let mut until = last + margin;
        // Final reads follow the workload, and need the recovery phase.
        if last.since(VirtualTime::ZERO) <= environment.duration {
            environment.duration = environment.duration.min(until.since(VirtualTime::ZERO));
            environment.recovery = None;
            until = VirtualTime::ZERO + environment.duration;
        }
        // Events may be denser in this interval than at the start of the run.
        let trace_limits = TraceLimits { events: 4 * trace_limits.events, ..trace_limits };
        let mut recorder = BoundedRecorder::starting_at(since, trace_limits);
        self.strategy.simulate(&environment, &mut recorder, interrupted);
        let trace = recorder.into_trace();
        Trace { part: Some((since, trace.part.map_or(until, |(_, until)| until))), ..trace }
    }

    fn run_recorded(
        &self,
        seed: u64,
        limits: Limits,
        trace_limits: Option<TraceLimits>,
        counts_states: bool,
        interrupted: &AtomicBool,
    ) -> (RunResult, Observed) {
        let (environment, random) = self.environment_with_origins(seed);
        let inner = self.observer(trace_limits.map(BoundedRecorder::new), environment.duration);
        let states = counts_states.then(|| self.states_observer(&environment));
        let mut observer = ActivityObserver { inner, activity: Activity::default(), states };
        let run = self.strategy.simulate(&environment, &mut observer, interrupted);
        let ActivityObserver { inner: observer, mut activity, states } = observer;
        let mut states = states.map(|mut states| states.finish(&run)).unwrap_or_default();
        let violations = self.review.violations(observer.watch, self.keeps_commits);
        let trace_bytes = observer.chronicle.as_ref().map_or(0, BoundedRecorder::bytes);
        let limits = Limits { memory: limits.memory.saturating_sub(trace_bytes), ..limits };
        let result = self.check_run(seed, run, violations, limits, interrupted);
        let trace = observer.chronicle.map(BoundedRecorder::into_trace).unwrap_or_default();
        activity.steps.extend(self.false_claims(&result, limits, interrupted));
        let mut account = self.checklist.account(&run_facts(&result), activity, &random);
        let coverage = if counts_states { &mut states } else { &mut account };
        self.review.add_notes(self, &environment, &result, coverage);
        let trace_metrics = observer.meter.finish(workload_end(&result.run.history, self.world.duration));
        (RunResult { trace_metrics, ..result }, Observed { account, states, trace, ..Observed::default() })
    }

    fn states_observer(&self, environment: &Environment) -> CoverageObserver {
        let mut observer =
            CoverageObserver::new(InvariantMonitor::with_names(self.nodes.clone()), environment.nodes);
        for &(state, is_reached) in &self.review.states {
            anachron_trace::Observer::sometimes(&mut observer, state, is_reached);
        }
        observer
    }

    /// Checks a run's history, and assesses the run like that of an ordinary scenario. An anomaly is not classified.
    fn check_run(
        &self,
        seed: u64,
        mut run: Run,
        mut violations: Vec<InvariantViolation>,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> RunResult {
        let stats = response_stats(&run, self.world.duration);
        if self.skipped_probes.is_some() && silent_since(&run, self.world.duration).is_some() {
            // The clients may only have contacted a node that was down. Ruling that out requires probing every node.
            let environment = Environment { recovery: self.skipped_probes.clone(), ..self.environment(seed) };
            let probed = self.strategy.simulate(&environment, &mut NoopObserver, interrupted);
            run.asked.progressed_in_trouble = Some(silent_since(&probed, self.world.duration).is_none());
        }
        loss::probe_without_loss(self, seed, &mut run, interrupted);

        // Check the history. A reply of the wrong type is a violation, and must not keep the rest from being checked.
        let check = |history: &History| check_history(history, &self.options, limits, interrupted);
        let verdict = check(&run.history).unwrap_or_else(|_| {
            violations.extend(discard_invalid_replies(&mut run.history, &self.options));
            check(&run.history).expect("a scenario's model supports its operations")
        });

        // Collect the other failures, apart from those that the scenario expects.
        let is_expected = |violation: &InvariantViolation| lists_invariant(&self.expect, violation.invariant);
        let has_panicked = violations.iter().any(|violation| violation.invariant == PANIC_INVARIANT);
        let (expected_violations, violations) = violations.into_iter().partition(is_expected);
        let mut failures = unexpected_failures(&run, self.world.duration, violations, &self.expect);
        if self.implies_convergence && convergence::never_converges(self, seed, &mut run, interrupted) {
            failures.push(Evidence::Diverged.into());
        }
        // Nothing recovers in a script unless a step says so.
        failures.retain(|failure| {
            self.world.settings.script.is_none() || !matches!(failure.evidence, Some(Evidence::Silent { .. }))
        });
        if has_panicked {
            // The run ended early, so it says nothing about liveness or convergence.
            failures.retain(Finding::is_violation);
        }

        let mut result = RunResult {
            seed,
            run,
            verdict,
            assessment: Assessment::default(),
            failures,
            expected_violations,
            responses: stats,
            failure_lines: Vec::new(),
            trace_metrics: TraceMetrics::default(),
            events: Vec::new(),
        };
        result.assessment = self.findings(&result, result.verdict_finding(None)).collect();
        result.summarize();
        result
    }

    /// Explains why a run's history is not linearizable. Returns `None` if no violation was found.
    pub fn explain(&self, result: &RunResult) -> Option<Explanation> {
        self.explain_within(result, &mut Budget::default())
    }

    /// Like [`explain`](Self::explain), but returns a summary if the budget's callback asks to stop.
    pub fn explain_within(&self, result: &RunResult, budget: &mut Budget<'_>) -> Option<Explanation> {
        let (subject, counterexample) = first_violation(&result.run.history, &self.options, &result.verdict)?;
        explain_within(&subject, counterexample, budget)
    }

    /// Like [`explain`](Self::explain), but adds the number of anomalous results and the interval in which
    /// they occurred.
    pub fn explain_with_extent(&self, result: &RunResult) -> Option<Explanation> {
        let explanation = self.explain(result)?;
        Some(explanation.with_extent(&result.run.history, &self.options, &result.verdict))
    }
}

impl Holds<CheckOptions> for Experiment {
    fn held(&self) -> &CheckOptions {
        &self.options
    }
}

impl Holds<History> for RunResult {
    fn held(&self) -> &History {
        &self.run.history
    }
}

impl Holds<HistoryVerdict> for RunResult {
    fn held(&self) -> &HistoryVerdict {
        &self.verdict
    }
}

/// Makes the outcome of each operation unknown whose reply has the wrong type for the model, so that the rest can be
/// checked. Returns the violation with which such a run fails.
fn discard_invalid_replies(history: &mut History, options: &CheckOptions) -> Option<InvariantViolation> {
    let mut violation: Option<InvariantViolation> = None;
    for record in &mut history.records {
        let alone = History { records: vec![record.clone()], ..History::default() };
        let (Outcome::Ok(reply), Err(_)) = (&record.outcome, partition(&alone, options)) else { continue };
        let (client, name) = (history.clients.name(record.client.0), record.operation.name());
        let result = match reply {
            Reply::Value(value) => value.to_string(),
            Reply::Answer(answer) => answer.to_string(),
            Reply::Done => "no result".to_owned(),
        };
        // The built-in stores concatenate strings that are appended to null.
        let advice = match (options.model, reply) {
            (Model::List, Reply::Value(Value::Text(_))) => "; to append strings, use `key-value`",
            _ => "",
        };
        let text = format!(
            "{client}'s {name} returned {result}, but the `{}` model requires another type{advice}",
            options.model
        );
        let at = VirtualTime(u64::try_from(record.end.unwrap_or(record.call).0).unwrap_or(0));
        violation
            .get_or_insert(InvariantViolation {
                invariant: REPLY_INVARIANT,
                at,
                node: None,
                text,
                location: None,
                times: 0,
            })
            .times += 1;
        record.outcome = Outcome::Unknown;
    }
    violation
}
