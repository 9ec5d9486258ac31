//! Simulates a cluster of node programs.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anachron_node::{Datum, Property};
use anachron_sim::{Control, Environment, OnPanic, Run, SimulationSettings, Workload as ClientWorkload};
use anachron_sorted::SortedMap;
use anachron_trace::{Activity, Event, EventKind, NoopObserver, Observer, TraceLevel};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome, VirtualDuration, VirtualTime};

use crate::runtime::check::{first_commit_regression, fixed_node};
use crate::runtime::disks::Disks;
use crate::runtime::disruption::Disruptions;
use crate::runtime::lockstep::Interrupt;
use crate::runtime::node::{MAX_SETUP_TIME, SetupMode, Startup};
use crate::runtime::{NodeEnvironment, Program, ProgramConfig, Recording, SharedState, Workload};

/// The name of the summary property that carries a message's journal index to [`Tracker`].
pub(crate) const JOURNAL_INDEX: &str = "journal index";

/// The number of events between two calls of [`RunOptions::progress`].
const PROGRESS_INTERVAL: u64 = 256;

/// The options of [`simulate_with`].
#[derive(Clone, Copy, Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools)] // the options are independent
pub(crate) struct RunOptions<'a> {
    /// The factor by which the programs' clocks run faster than those of their nodes. Zero means one.
    pub clock_speed: u16,
    /// Lets a client use its remaining attempts after error 11, "temporarily unavailable".
    pub retry_unavailable: bool,
    /// Replaces the values of registers and sets with integers in requests, and restores them in responses and reported states.
    pub sends_integers: bool,
    /// The memory, in bytes, for the messages in [`SharedState::journal`]. Messages beyond it are not recorded.
    /// Recording does not change the run.
    pub journal_bytes: usize,
    /// Called regularly with the current virtual time.
    pub progress: Option<&'a dyn Fn(VirtualTime)>,
    /// Called after `progress` while the nodes are in a long loop of messages, with a noun phrase that names the loop.
    pub on_loop: Option<&'a dyn Fn(&str)>,
    /// Aborts the run if clients or faults start before all nodes have answered `init` and `topology`.
    /// [`Test::with_later_start`](crate::runtime::Test::with_later_start) then returns the scenario to run instead.
    ///
    /// Without this option, nodes hold requests until then, and the requests may time out.
    pub stop_if_late: bool,
    /// Reports each message to a service as a violation. The service still responds.
    pub forbid_services: bool,
    /// Runs the programs without a supervisor. They must take their time from the lockstep protocol. This has no
    /// effect on programs that run in real time.
    pub lockstep: bool,
    /// The nodes' variables, if they do not simply inherit them.
    pub node_environment: Option<&'a NodeEnvironment>,
}

/// Simulates a cluster of node programs, and returns the run and the state that its nodes shared.
///
/// If `config` has an empty recording, the programs first run in real time to fill it. The run returned is a
/// replay of the recording.
pub(crate) fn simulate_with(
    environment: &Environment,
    config: &Arc<ProgramConfig>,
    observer: &mut dyn Observer,
    interrupted: &AtomicBool,
    mut options: RunOptions<'_>,
) -> (Run, SharedState) {
    let mode = if options.stop_if_late { SetupMode::StopIfLate } else { SetupMode::Wait };
    let run = |observer: &mut dyn Observer, options: RunOptions<'_>| {
        let shared = SharedState::default();
        shared.lock().startup = Startup::new(environment, mode);
        let warm_up = environment.settings.warm_up;
        shared.lock().startup.warm_up = warm_up.map(|warm_up| warm_up.limit).unwrap_or_default();
        shared.lock().clients.sends_integers = options.sends_integers;
        shared.lock().adaptation.clock_speed = options.clock_speed;
        shared.lock().adaptation.retry_unavailable = options.retry_unavailable;
        (run_once(environment, config, &shared, observer, interrupted, options), shared)
    };
    if let Some(recording) = config.tape.as_ref().filter(|recording| !recording.is_recorded()) {
        let (first, shared) = run(&mut NoopObserver, RunOptions { journal_bytes: 0, ..options });
        recording.finish();
        if shared.start_error().is_some() {
            return (first, shared);
        }
        options.progress = None;
    }
    let (mut run, shared) = run(observer, options);
    forget_incomplete_contents(&mut run, &shared.lock().reported_keys);
    if shared.lock().startup.is_late {
        let setup_time = measure_setup(environment, config, options, interrupted);
        shared.lock().setup_time = Some(setup_time);
    }
    let message_loop = shared.lock().storms.loop_in_fault.take();
    shared.lock().warnings.extend(message_loop.as_deref().map(crate::runtime::loop_warning));
    report_malformed_responses(environment, config, (&run, &shared), observer);
    if config.workload == Workload::Kafka {
        let node_name = |client| {
            fixed_node(environment, client).map_or("a node", |node| &config.nodes[node.index()]).to_owned()
        };
        shared.lock().warnings.extend(first_commit_regression(&run.history, &node_name));
    }
    (run, shared)
}

/// Marks the final values as unknown if they agree only because no node has reported some updated key in an `@state` line.
fn forget_incomplete_contents(run: &mut Run, reported: &BTreeSet<Key>) {
    let Some(state) = &mut run.rest else { return };
    let has_unreported_update = run.history.records.iter().any(|record| {
        record.operation != Operation::Read
            && matches!(record.outcome, Outcome::Ok(_))
            && !reported.contains(&record.key)
    });
    if state.converged && (reported.is_empty() || has_unreported_update) {
        state.contents = None;
    }
}

fn run_once(
    environment: &Environment,
    config: &Arc<ProgramConfig>,
    shared: &SharedState,
    observer: &mut dyn Observer,
    interrupted: &AtomicBool,
    options: RunOptions<'_>,
) -> Run {
    let RunOptions { journal_bytes, progress, forbid_services, lockstep, node_environment, .. } = options;
    shared.lock().keeps_order = environment.network.fifo;
    shared.lock().forbids_services = forbid_services;
    let interrupt = lockstep.then(Interrupt::default);
    shared.lock().lockstep.clone_from(&interrupt);
    shared.lock().journal.free_bytes = journal_bytes;
    shared.lock().disruptions = Disruptions::new(environment);
    shared.lock().environment = node_environment.cloned().unwrap_or_default();
    let is_supervised = !lockstep && config.tape.is_none();
    shared.lock().disks = Disks::new(environment.settings.program_disk && is_supervised, environment.seed);
    let replica_config = (Arc::clone(config), shared.clone());
    let needs_messages = journal_bytes > 0 || progress.is_some();
    let mut tracker = Tracker {
        inner: observer,
        environment,
        shared,
        progress,
        on_loop: options.on_loop,
        needs_messages,
        events: 0,
        skipped_roles: SortedMap::new(),
    };
    let on_disk_event = |node, event| shared.lock().disks.apply(node, event);
    // A replica only drives a process, so its panic is not a result of the run.
    let control = Control {
        interrupted: Some(interrupted),
        on_panic: OnPanic::Propagate,
        disk_listener: Some(&on_disk_event),
    };
    let mut run = || anachron_sim::simulate::<Program>(environment, &replica_config, &mut tracker, control);
    match &interrupt {
        Some(interrupt) => interrupt.follow(interrupted, run),
        None => run(),
    }
}

/// Runs the setup without clients and faults, and returns a time by which it is complete or has failed.
fn measure_setup(
    environment: &Environment,
    config: &ProgramConfig,
    options: RunOptions<'_>,
    interrupted: &AtomicBool,
) -> VirtualDuration {
    let shared = SharedState::default();
    shared.lock().startup = Startup::new(environment, SetupMode::Measure);
    let mut idle = Environment { faults: Vec::new(), duration: MAX_SETUP_TIME, ..environment.clone() };
    for client in &mut idle.clients {
        client.workload = ClientWorkload::Script(Vec::new());
    }
    let is_live = config.tape.is_some();
    let config = Arc::new(ProgramConfig { tape: is_live.then(Recording::default), ..config.clone() });
    idle.settings = SimulationSettings::default();
    idle.settings.program_disk = environment.settings.program_disk;
    run_once(
        &idle,
        &config,
        &shared,
        &mut NoopObserver,
        interrupted,
        RunOptions {
            lockstep: options.lockstep,
            node_environment: options.node_environment,
            ..RunOptions::default()
        },
    );
    let finished_at = shared.lock().startup.finished_at;
    match finished_at.map(|time| time.since(VirtualTime::ZERO)) {
        // The next start in real time may be slower.
        Some(time) if is_live => time.saturating_mul(2),
        Some(time) => time,
        None => MAX_SETUP_TIME,
    }
}

/// Reports the malformed responses to each request type: as a violation if they fail the test, for example because
/// no request of that type succeeded, and otherwise as a warning.
fn report_malformed_responses(
    environment: &Environment,
    config: &ProgramConfig,
    (run, shared): (&Run, &SharedState),
    observer: &mut dyn Observer,
) {
    let shared = &mut *shared.lock();
    // There are at most three rounds of final probes.
    let probes = environment.recovery.as_ref().map(|probes| probes.settle + probes.within.saturating_mul(3));
    let end = VirtualTime::ZERO + environment.duration + probes.unwrap_or_default();
    for (malformed, is_fatal) in shared.clients.malformed() {
        let (node, problem) = (malformed.node, &malformed.problem);
        if !is_fatal {
            shared.warnings.push(format!(
                "{} responded to {problem}. Such a response does not count as a success. Malformed responses to this \
                 type of request: {}.",
                config.nodes[node.index()],
                malformed.count
            ));
        } else if observer.attention() >= TraceLevel::Invariants {
            let reason =
                if malformed.is_fatal { "" } else { " No request of this type got a valid response." };
            let text = format!("had responded to {problem}.{reason}");
            let what = EventKind::Broken { node, invariant: malformed.invariant, text, location: None };
            observer.observe(Event { time: end, step: run.statistics.steps, what });
        }
    }
}

/// An observer that updates the active faults and the journal, and reports progress. It forwards events to
/// `inner` according to that observer's trace level and start time.
struct Tracker<'a> {
    inner: &'a mut dyn Observer,
    environment: &'a Environment,
    shared: &'a SharedState,
    progress: Option<&'a dyn Fn(VirtualTime)>,
    on_loop: Option<&'a dyn Fn(&str)>,
    needs_messages: bool,
    events: u64,
    /// Each node's latest role event from before `inner` starts observing. They are forwarded when it starts.
    skipped_roles: SortedMap<NodeId, EventKind>,
}

impl Observer for Tracker<'_> {
    fn attention(&self) -> TraceLevel {
        if self.needs_messages {
            TraceLevel::Everything
        } else {
            self.inner.attention().max(TraceLevel::Invariants)
        }
    }

    fn reads(&self) -> bool {
        self.inner.reads() && self.inner.attention() >= TraceLevel::Nodes
    }

    fn observe(&mut self, mut event: Event) {
        let mut index = None;
        if let EventKind::Sent { summary, .. } = &mut event.what
            && let Some((_, Datum::Number(number))) =
                summary.carries.pop_if(|(property, _)| *property == Property::from(JOURNAL_INDEX))
        {
            index = usize::try_from(number).ok();
        }
        let mut shared = self.shared.lock();
        shared.now = event.time;
        shared.journal.observe(&event, index);
        shared.disruptions.observe(&event.what);
        drop(shared);
        self.events += 1;
        if let Some(progress) = self.progress.filter(|_| self.events.is_multiple_of(PROGRESS_INTERVAL)) {
            progress(event.time);
            let message_loop = {
                let storms = &self.shared.lock().storms;
                storms.current_loop.as_ref().or(storms.burst.as_ref()).cloned()
            };
            if let Some((on_loop, name)) = self.on_loop.zip(message_loop) {
                on_loop(&name);
            }
        }
        let level = match event.what {
            EventKind::Call { .. }
            | EventKind::Return { .. }
            | EventKind::Sent { .. }
            | EventKind::Delivered { .. }
            | EventKind::Lost { .. }
            | EventKind::Timer { .. } => TraceLevel::Everything,
            EventKind::Note { .. } => TraceLevel::Nodes,
            EventKind::Facts { .. } | EventKind::StepFact { .. } => TraceLevel::State,
            _ => TraceLevel::Invariants,
        };
        if self.inner.attention() < level {
            return;
        }
        if event.time >= self.inner.since() {
            while let Some((_, what)) = self.skipped_roles.pop_first() {
                self.inner.observe(Event { time: self.inner.since(), step: event.step, what });
            }
            self.inner.observe(event);
        } else if let EventKind::Role { node, .. } = event.what {
            self.skipped_roles.insert(node, event.what);
        } else if let EventKind::Crashed { node, .. } = event.what {
            self.skipped_roles.remove(&node);
        }
    }

    fn ask(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        let mut shared = self.shared.lock();
        if shared.starting_nodes.contains(&node) {
            shared.held_operations.insert(operation);
        }
        drop(shared);
        if self.inner.attention() >= TraceLevel::Invariants && time >= self.inner.since() {
            self.inner.ask(time, operation, node);
        }
    }

    fn on_activity(&mut self, mut activity: Activity) {
        self.shared.lock().disks.correct(&mut activity, self.environment);
        self.inner.on_activity(activity);
    }

    fn on_other_responder(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        self.inner.on_other_responder(time, operation, node);
    }

    fn weighs(&self) -> bool {
        self.inner.weighs()
    }

    fn on_traffic(&mut self, time: VirtualTime, link: (NodeId, NodeId), bytes: &dyn Fn() -> u64) {
        self.inner.on_traffic(time, link, bytes);
    }

    fn on_return(&mut self, time: VirtualTime) {
        self.inner.on_return(time);
    }

    fn weigh(&mut self, time: VirtualTime, bytes: u64) {
        self.inner.weigh(time, bytes);
    }
}
