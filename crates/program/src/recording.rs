//! Records what happened in a run, and repeats the run to confirm that it is deterministic.
//!
//! A run normally records only its first events and messages, which is enough for the report of a run that passes.
//! Only a failure, or a request for all messages, needs a second simulation.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_experiment::Experiment;
use anachron_experiment::watch::{InvariantMonitor, InvariantViolation};
use anachron_history_check::check::{Limits, Style};
use anachron_loader::Source;
use anachron_program_output::Divergence;
use anachron_run::{Fingerprint, Report, Runner};
use anachron_sim::{Environment, Run};
use anachron_strategies::Strategy;
use anachron_trace::{
    Activity, BoundedRecorder, Event, EventKind, MAX_EVENTS, Observer, Trace, TraceLevel, TraceLimits,
};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::strategy::{ProgramStrategy, normalize_results};
use super::{Error, Test, TestRun};
use crate::runtime::{JournalEntry, RunOptions, SharedState, first_difference};

/// How much of a run to record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Nothing,
    /// Only the first events and messages of the run.
    Start,
    /// As much as the memory limit allows.
    Full,
}

/// The maximum number of events that [`Detail::Start`] records.
const START_EVENTS: usize = 10_000;
/// The size limit for [`Detail::Start`], which applies to the trace and the journal separately.
const START_BYTES: usize = 16 << 20;

/// The events and messages of one simulation.
pub(super) struct Recording {
    pub(super) fingerprint: Fingerprint,
    pub(super) activity: Activity,
    pub(super) trace: Arc<Trace>,
    /// The messages in the order sent, including those of clients and services.
    pub(super) journal: Vec<JournalEntry>,
    /// The number of messages that were not recorded because the journal was full.
    pub(super) omitted_messages: u64,
    /// The changes to the fields that the nodes reported in `@state` lines.
    pub(super) state_changes: Vec<(VirtualTime, NodeId, String, Option<String>)>,
}

pub(super) struct Simulation {
    pub(super) run: Run,
    pub(super) shared_state: SharedState,
    pub(super) violations: Vec<InvariantViolation>,
    pub(super) recording: Recording,
}

/// Simulates a run. With `stop_if_late`, it stops early if clients start before the nodes are ready.
pub(super) fn simulate(
    test: &Test,
    strategy: &ProgramStrategy,
    environment: &Environment,
    detail: Detail,
    stop_if_late: bool,
    interrupt: &AtomicBool,
) -> Simulation {
    let (events, bytes) = match detail {
        Detail::Nothing => (0, 0),
        Detail::Start => (START_EVENTS, START_BYTES),
        Detail::Full => (MAX_EVENTS, START_BYTES.max(test.limits.memory / 4)),
    };
    let mut observer = Observers {
        monitor: InvariantMonitor::with_names(strategy.config.nodes.clone()),
        checks_reported_state: test.checks_reported_state,
        activity: Activity::default(),
        recorder: BoundedRecorder::new(TraceLimits { events, bytes, in_words: true }),
    };
    // The first attempt at a generated scenario sets `stop_if_late`, so a `Start` recording without it is a restart.
    let is_rescheduled = !test.is_live && test.scenario.is_none() && detail == Detail::Start && !stop_if_late;
    let mut strategy = strategy.clone();
    strategy.is_rescheduled = is_rescheduled;
    let options = RunOptions {
        journal_bytes: bytes,
        stop_if_late,
        forbid_services: !test.allows_services,
        ..RunOptions::default()
    };
    let (run, shared_state) = strategy.execute(environment, &mut observer, interrupt, options);
    let journal = shared_state.journal();
    let recording = Recording {
        fingerprint: run.fingerprint,
        activity: observer.activity,
        trace: Arc::new(observer.recorder.into_trace()),
        omitted_messages: shared_state.total_messages().saturating_sub(journal.len() as u64),
        state_changes: shared_state.state_changes(),
        journal,
    };
    Simulation { run, shared_state, violations: observer.monitor.into_violations(false), recording }
}

/// Checks invariants and records the trace. Node programs do not expose their replicated logs, so only events are
/// checked.
struct Observers {
    monitor: InvariantMonitor,
    checks_reported_state: bool,
    activity: Activity,
    recorder: BoundedRecorder,
}

impl Observer for Observers {
    fn on_activity(&mut self, activity: Activity) {
        self.activity = activity;
    }

    fn attention(&self) -> TraceLevel {
        self.recorder.attention().max(self.monitor.attention())
    }

    fn observe(&mut self, event: Event) {
        if self.checks_reported_state || matches!(event.what, EventKind::Broken { .. }) {
            self.monitor.on_event(&event);
        }
        self.recorder.observe(event);
    }
}

impl TestRun<'_> {
    /// Simulates the seed a second time, to test [determinism](Self::is_deterministic) and to record as many
    /// messages as the memory limit allows. Later calls do nothing. Methods that need the second run call this
    /// themselves. A run that ended in a storm of messages is too slow to repeat.
    pub fn repeat(&self) {
        if self.shared_state.has_storm() {
            return;
        }
        self.second.get_or_init(|| {
            let second =
                simulate(self.test, &self.strategy, &self.environment, Detail::Full, false, self.interrupt)
                    .recording;
            (!self.interrupt.load(Ordering::Relaxed)).then_some(second)
        });
    }

    /// Returns whether the [second run](Self::repeat) matched the first. Returns `None` if there was no
    /// second run, and for a live test, whose second run replays a recording.
    pub fn is_deterministic(&self) -> Option<bool> {
        let second = self.second_recording().filter(|_| !self.test.is_live)?;
        Some(second.fingerprint == self.first.fingerprint)
    }

    pub(super) fn divergence(&self) -> Option<Divergence<'_>> {
        let second = self.second_recording().filter(|_| self.is_deterministic() == Some(false))?;
        let truncated = [&self.first, second].into_iter().filter(|recording| recording.omitted_messages > 0);
        let length = truncated.map(|recording| recording.journal.len()).min().unwrap_or(usize::MAX);
        let [first_messages, second_messages] =
            [&self.first.journal, &second.journal].map(|journal| &journal[..length.min(journal.len())]);
        Some(Divergence {
            second_fingerprint: second.fingerprint,
            messages: first_difference(first_messages, second_messages),
        })
    }

    fn second_recording(&self) -> Option<&Recording> {
        self.second.get()?.as_ref()
    }

    /// Returns the most complete recording so far of the run that was checked.
    pub(super) fn recording(&self) -> &Recording {
        self.second_recording()
            .filter(|second| second.fingerprint == self.first.fingerprint)
            .unwrap_or(&self.first)
    }

    /// Like [`recording`](Self::recording), but repeats the run if the first recording is incomplete.
    pub(super) fn full_recording(&self) -> &Recording {
        if self.first.trace.part.is_some() || self.first.omitted_messages > 0 {
            self.repeat();
        }
        self.recording()
    }

    pub(super) fn source(&self) -> Source {
        let mut source = Source::of_scenario(self.scenario().clone());
        source.original = None;
        source.program = Some(self.test.program.info(Style::default()));
        source
    }

    /// Calls `render` with a report on the recorded run. This starts no process. `limits` apply to checking
    /// the history for linearizability.
    pub(super) fn with_report<T>(
        &self,
        limits: Limits,
        render: impl FnOnce(Report<'_>) -> T,
    ) -> Result<T, Error> {
        let run = normalize_results(self.test.workload, self.run.clone());
        let replay = Replay(Arc::new(run), Arc::clone(&self.recording().trace));
        let source = self.source();
        let variant = &source.scenario.variants[0];
        let experiment = Experiment::with_strategy(Box::new(replay), &source.scenario, variant)
            .map_err(|error| Error::Invalid(error.diagnostic()))?;
        let runner = Runner::with_experiment(&source, variant, experiment).limits(limits);
        runner.run(self.interrupt).map(render).map_err(|_| Error::Interrupted)
    }
}

/// A strategy that reproduces a recorded run, even if the program that made it is not deterministic.
struct Replay(Arc<Run>, Arc<Trace>);

impl Strategy for Replay {
    fn simulate(&self, _: &Environment, observer: &mut dyn Observer, _: &AtomicBool) -> Run {
        self.1.events.iter().for_each(|event| observer.observe(event.clone()));
        Run::clone(&self.0)
    }
}
