//! Chooses the failure that leads the output of a run, and records the events that explain it.

use std::sync::Arc;

use anachron_analysis::investigation::{broken_guarantee, counterexample};
use anachron_experiment::assess::{Evidence, Kind};
use anachron_history_check::check::VerdictKind;
use anachron_report::Failure;
use anachron_sim::Ending;
use anachron_strategies::Mode;
use anachron_trace::{BoundedRecorder, Trace, TraceLimits};
use anachron_vocabulary::VirtualTime;

use super::{Report, Runner, analysis};

/// The maximum number of events that are recorded to explain a failure, unless a full trace was requested.
const FAILURE_TRACE_EVENTS: usize = 200_000;

/// Repeats the run if its trace lacks the events or the message contents that explain a failure.
pub(super) fn trace_failure(report: &mut Report<'_>) {
    let Some(failure) = explained_failure(report, false) else { return };
    let Runner { experiment, seed, .. } = &report.runner;
    let limits = report.runner.trace_limits();
    let mut environment = experiment.environment(*seed);
    let request = failure.operations().iter().max().map(|&id| report.run.history().record(id).call.0);
    let at = failure.time().or(request.map(|call| VirtualTime(call.unsigned_abs())));
    let covers = |(from, until)| at.is_some_and(|at| from <= at && at < until);
    let is_covered = report.traced_interval.is_none_or(covers);
    // A counterexample keeps the part of a long trace that was recorded for it.
    if is_covered && limits.in_words || report.traced_interval.is_some() && leading_failure(report).is_none()
    {
        return;
    }
    // The first recording shows how much time a trace can cover.
    let span = report.traced_interval.map_or(u64::MAX, |(from, until)| until.since(from).0);
    let since = VirtualTime(at.map_or(environment.duration.0, |at| at.0).saturating_sub(span));
    if let Some(at) =
        failure.time().filter(|at| report.traced_interval.is_some() && at.0 < environment.duration.0)
    {
        environment.duration.0 = environment.duration.0.min(at.0.saturating_add(span / 10 + 1));
        environment.recovery = None;
    }
    let events = limits.events.max(FAILURE_TRACE_EVENTS);
    let mut recorder = BoundedRecorder::starting_at(since, TraceLimits { events, in_words: true, ..limits });
    if experiment.strategy.simulate(&environment, &mut recorder, report.interrupt).ending
        == Ending::Interrupted
    {
        return;
    }
    let mut detail = recorder.into_trace();
    if report.traced_interval.is_some() {
        let end = detail.events.last().map_or(since, |event| event.time);
        detail.part = detail.part.or(Some((since, end)));
    }
    let mut whole = Trace { events: std::mem::take(&mut report.run.events), part: report.traced_interval };
    // The new recording has its own major events after its limit.
    let (start, end) = (detail.part.map(|(_, until)| until), detail.events.last().map(|event| event.time));
    whole.events.retain(|event| Some(event.time) <= start || Some(event.time) > end);
    let trace = whole.splice(detail);
    (report.run.events, report.traced_interval) = (trace.events, trace.part);
}

/// Returns the mode of a campaign's scenario, if it does not promise linearizability.
pub(super) fn weaker_mode(report: &Report<'_>) -> Option<Mode> {
    report
        .experiment()
        .requirements
        .map(|requirements| requirements.mode)
        .filter(|mode| !mode.is_linearizable())
}

/// Returns the failure that leads the output. A history that should be linearizable and is not takes precedence.
pub(super) fn leading_failure(report: &Report<'_>) -> Option<Failure> {
    let run = report.scenario_run();
    let weaker_mode = weaker_mode(report);
    // Only outside a campaign is a stall without any successful operation reported as an empty run.
    let is_stuck =
        report.experiment().requirements.is_some() && report.run.trial.assessment.has(&Evidence::Stuck);
    if is_stuck && report.run.history().is_vacuous() {
        return run.failure().or_else(|| Some(Failure::liveness(None, &Evidence::Stuck.to_string())));
    }
    if weaker_mode.is_some() && report.run.trial.assessment.find(Kind::Consistency).is_some() {
        let find = || broken_guarantee(&run, &weaker_mode?);
        if let Some(failure) = report.cache.broken_guarantee.get_or_init(find) {
            return Some(failure.clone());
        }
    } else if weaker_mode.is_some() {
        return run.failure();
    }
    run.failure().filter(|_| report.run.verdict() != VerdictKind::NotLinearizable)
}

/// Returns the leading failure, or else an invariant violation that accompanies a counterexample. For a reader of the source
/// code, the counterexample itself comes last.
pub(super) fn explained_failure(report: &Report<'_>, is_verbose: bool) -> Option<Failure> {
    let run = report.scenario_run();
    let failure =
        leading_failure(report).or_else(|| run.failure().filter(|failure| failure.time().is_some()));
    if failure.is_none() && cites_sources(report, is_verbose) { counterexample(&run) } else { failure }
}

/// Returns whether an explanation cites the replicas' source code.
fn cites_sources(report: &Report<'_>, is_verbose: bool) -> bool {
    // The reader has the source code at hand only if the protocol is not built in.
    let is_custom = report.experiment().strategy.declared().built_in_name().is_none();
    report.source().program.is_none() && (is_verbose || is_custom)
}

/// Adds the evidence to a failure of this run.
pub(super) fn with_evidence(report: &Report<'_>, failure: Failure, is_verbose: bool) -> Failure {
    let failure = failure.of_program(report.variant().strategy.name == anachron_loader::PROGRAM_STRATEGY);
    failure.with_investigation(Arc::clone(analysis::investigation(report)), cites_sources(report, is_verbose))
}
