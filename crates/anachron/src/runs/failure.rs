//! Chooses the failure that leads the output of a run, and records the events that explain it.

use std::sync::Arc;

use anachron_experiment::assess::{Evidence, Kind};
use anachron_experiment::strategy::Mode;
use anachron_report::Failure;
use anachron_sim::Ending;
use anachron_trace::{BoundedRecorder, Investigation, Trace, TraceLimits};
use anachron_vocabulary::VirtualTime;

use super::{Report, Runner};
use crate::check::VerdictKind;

/// The maximum number of events that are recorded to explain a failure, unless a full trace was requested.
const FAILURE_TRACE_EVENTS: usize = 200_000;

impl Report<'_> {
    /// Repeats the run if its trace lacks the events or the message contents that explain a failure.
    pub(super) fn trace_failure(&mut self) {
        let Some(failure) = self.explained_failure(false) else { return };
        let Runner { experiment, seed, .. } = &self.runner;
        let limits = self.runner.trace_limits();
        let mut environment = experiment.environment(*seed);
        let request = failure.operations().iter().max().map(|&id| self.run.history().record(id).call.0);
        let at = failure.time().or(request.map(|call| VirtualTime(call.unsigned_abs())));
        let covers = |(from, until)| at.is_some_and(|at| from <= at && at < until);
        let is_covered = self.traced_interval.is_none_or(covers);
        // A counterexample keeps the part of a long trace that was recorded for it.
        if is_covered && limits.in_words || self.traced_interval.is_some() && self.leading_failure().is_none()
        {
            return;
        }
        // The first recording shows how much time a trace can cover.
        let span = self.traced_interval.map_or(u64::MAX, |(from, until)| until.since(from).0);
        let since = VirtualTime(at.map_or(environment.duration.0, |at| at.0).saturating_sub(span));
        if let Some(at) =
            failure.time().filter(|at| self.traced_interval.is_some() && at.0 < environment.duration.0)
        {
            environment.duration.0 = environment.duration.0.min(at.0.saturating_add(span / 10 + 1));
            environment.recovery = None;
        }
        let events = limits.events.max(FAILURE_TRACE_EVENTS);
        let mut recorder =
            BoundedRecorder::starting_at(since, TraceLimits { events, in_words: true, ..limits });
        if experiment.strategy.simulate(&environment, &mut recorder, self.interrupt).ending
            == Ending::Interrupted
        {
            return;
        }
        let mut detail = recorder.into_trace();
        if self.traced_interval.is_some() {
            let end = detail.events.last().map_or(since, |event| event.time);
            detail.part = detail.part.or(Some((since, end)));
        }
        let mut whole = Trace { events: std::mem::take(&mut self.run.events), part: self.traced_interval };
        // The new recording has its own major events after its limit.
        let (start, end) =
            (detail.part.map(|(_, until)| until), detail.events.last().map(|event| event.time));
        whole.events.retain(|event| Some(event.time) <= start || Some(event.time) > end);
        let trace = whole.splice(detail);
        (self.run.events, self.traced_interval) = (trace.events, trace.part);
    }

    /// Returns the mode of a campaign's scenario, if it does not promise linearizability.
    pub(super) fn weaker_mode(&self) -> Option<Mode> {
        self.experiment()
            .requirements
            .map(|requirements| requirements.mode)
            .filter(|mode| !mode.is_linearizable())
    }

    /// Returns the failure that leads the output. A history that should be linearizable and is not takes precedence.
    pub(super) fn leading_failure(&self) -> Option<Failure> {
        let (run, weaker_mode) = (self.scenario_run(), self.weaker_mode());
        // Only outside a campaign is a stall without any successful operation reported as an empty run.
        let is_stuck =
            self.experiment().requirements.is_some() && self.run.trial.assessment.has(&Evidence::Stuck);
        if is_stuck && self.run.history().is_vacuous() {
            return run.failure().or_else(|| Some(Failure::liveness(None, &Evidence::Stuck.to_string())));
        }
        if weaker_mode.is_some() && self.run.trial.assessment.find(Kind::Consistency).is_some() {
            let find = || run.broken_guarantee(&weaker_mode?);
            if let Some(failure) = self.broken_guarantee.get_or_init(find) {
                return Some(failure.clone());
            }
        } else if weaker_mode.is_some() {
            return run.failure();
        }
        run.failure().filter(|_| self.run.verdict() != VerdictKind::NotLinearizable)
    }

    /// Returns the leading failure, or else an invariant violation that accompanies a counterexample. For a reader of the source
    /// code, the counterexample itself comes last.
    pub(super) fn explained_failure(&self, is_verbose: bool) -> Option<Failure> {
        let run = self.scenario_run();
        let failure =
            self.leading_failure().or_else(|| run.failure().filter(|failure| failure.time().is_some()));
        if failure.is_none() && self.cites_sources(is_verbose) { run.counterexample() } else { failure }
    }

    /// Repeats the run, once, for its evidence and the replicas' calls. A node program is too slow to repeat.
    fn investigation(&self) -> &Arc<Investigation> {
        self.investigation.get_or_init(|| {
            if self.source().program.is_none() {
                return self.scenario_run().investigate(
                    self.experiment(),
                    self.traced_interval,
                    self.interrupt,
                );
            }
            Arc::new(Investigation { traced: self.traced_interval, ..Investigation::default() })
        })
    }

    /// Returns whether an explanation cites the replicas' source code.
    fn cites_sources(&self, is_verbose: bool) -> bool {
        // The reader has the source code at hand only if the protocol is not built in.
        let is_custom = self.experiment().strategy.declared().built_in_name().is_none();
        self.source().program.is_none() && (is_verbose || is_custom)
    }

    /// Adds the evidence to a failure of this run.
    pub(super) fn with_evidence(&self, failure: Failure, is_verbose: bool) -> Failure {
        let failure = failure.of_program(self.variant().strategy.name == crate::scenarios::PROGRAM_STRATEGY);
        failure.with_investigation(Arc::clone(self.investigation()), self.cites_sources(is_verbose))
    }
}
