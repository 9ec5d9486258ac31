//! Starts a node's process and sets it up, in the order that Maelstrom does.
//!
//! ```text
//! start → `init` → all nodes have answered → `topology` → all nodes have answered → client requests
//! ```
//!
//! A node that restarts does not wait for the others. Maelstrom never restarts nodes, so programs can assume that
//! the setup has a healthy network and precedes all gossip. To keep those assumptions true, time under a fault
//! does not count towards the timeouts, and messages from other nodes are held until the node has its topology.
//!
//! A node has 10 s to respond to `init` and 5 s to respond to `topology`, excluding any time during which a partition, crash or
//! pause is active.
//!
//! In the `broadcast` workload, messages from other nodes are also queued until the node sends `topology_ok`. However, a node
//! that contacts its peers during the setup receives their responses immediately, and their other messages within a second. In
//! the other workloads, messages from other nodes can arrive before the node sends `init_ok`.
//!
//! # Differences from Maelstrom
//!
//! **Maelstrom:** Each node is initialized by a separate client. The `line` topology of a single node is an empty map.
//!
//! **Anachron:** At each start, client `c0` sends `init` and, in `broadcast`, `topology`, with `msg_id` 1 and 2. Only the node's
//! own responses count. The topology has an entry for every node. Nodes start within 50 ms of each other.

use std::io;

use anachron_node::Context;
use anachron_sim::{Environment, Workload as ClientWorkload};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_supervisor::StartError;
use anachron_vocabulary::{Diagnostic, NodeId, VirtualDuration, VirtualTime};
use serde_json::json;

use super::{Message, Program, START_INVARIANT, Timer};
use crate::runtime::child::is_out_of_files;
use crate::runtime::disruption::stopped_node;
use crate::runtime::json::Raw;
use crate::runtime::lockstep::Breach;
use crate::runtime::message::{Body, truncate};
use crate::runtime::process::Process;
use crate::runtime::schema::{Response, parse_response};

/// The client that sends the `init` and `topology` requests.
pub(super) const SETUP_CLIENT: &str = "c0";

/// The hint that is appended to a start error if this machine cannot run programs in virtual time.
pub(crate) const NO_VIRTUAL_TIME_HINT: &str = "use `anachron test --live` to run them in real time";

const INIT_ID: u64 = 1;
const TOPOLOGY_ID: u64 = 2;
const INIT_TIMEOUT: VirtualDuration = VirtualDuration::secs(10);
const TOPOLOGY_TIMEOUT: VirtualDuration = VirtualDuration::secs(5);
/// A time by which the setup has either succeeded or failed.
pub(crate) const MAX_SETUP_TIME: VirtualDuration = VirtualDuration::secs(16);

const INIT_INVARIANT: &str = "a node answers `init`";
const TOPOLOGY_INVARIANT: &str = "a node answers `topology`";

/// The longest period over which the nodes' starts are spread. Programs often seed their random number
/// generators with the clock, in milliseconds.
const MAX_START_WINDOW: VirtualDuration = VirtualDuration::millis(50);

/// The ratio of a warm-up to the part of it in which the nodes start.
const STARTS_PER_WARM_UP: u64 = 100;

/// The interval at which a node checks whether the others have caught up.
const POLL_INTERVAL: VirtualDuration = VirtualDuration::millis(1);

/// The granularity of the setup timeouts.
const TICK: VirtualDuration = VirtualDuration::secs(1);

/// Measures the fault-free time for which a setup request has waited.
#[derive(Default)]
pub(super) struct SetupClock {
    elapsed: VirtualDuration,
    /// The number of faults that had ended at the last tick.
    ended_faults: u64,
}

/// The progress of a node's setup.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Phase {
    /// The process has not started yet.
    Booted,
    AwaitingInit,
    /// Waiting for the other nodes to answer `init`.
    Initialized,
    AwaitingTopology,
    /// Waiting for the other nodes to answer `topology`.
    Configured,
    Ready,
    /// The process has terminated, or failed to start.
    Stopped,
}

/// How a run handles a slow setup.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum SetupMode {
    /// Hold client requests for as long as it takes.
    #[default]
    Wait,
    /// Abort the run if a client or fault starts before the setup is complete.
    StopIfLate,
    /// Abort the run as soon as the setup is complete.
    Measure,
}

/// The setup of a cluster at the start of a run.
#[derive(Default)]
pub(crate) struct Startup {
    mode: SetupMode,
    /// The time at which the first client or fault starts.
    deadline: VirtualTime,
    /// The longest time for which the nodes may run before time zero.
    pub(crate) warm_up: VirtualDuration,
    /// Rotates the order in which nodes start.
    seed: u64,
    /// Whether nodes wait for each other. They do not if a fault is active from the start, because the fault could
    /// block one of them.
    has_barriers: bool,
    /// The nodes that start with the run and have not booted yet.
    unbooted: SortedSet<NodeId>,
    /// The phase of each node that has yet to answer `init` or `topology`.
    unfinished: SortedMap<NodeId, Phase>,
    /// Whether the run was aborted under [`SetupMode::StopIfLate`].
    pub(crate) is_late: bool,
    /// The time at which the last node finished.
    pub(crate) finished_at: Option<VirtualTime>,
}

impl Startup {
    pub(crate) fn new(environment: &Environment, mode: SetupMode) -> Self {
        let first_calls = environment.clients.iter().filter_map(|client| match &client.workload {
            ClientWorkload::Script(script) => Some(script.first()?.at),
            ClientWorkload::Generated(generated) => Some(generated.start),
        });
        let first_fault = environment.faults.iter().map(|fault| fault.at).min();
        let mut unbooted: SortedSet<NodeId> = (0..environment.nodes).map(NodeId).collect();
        let initial_faults = environment.faults.iter().filter(|fault| fault.at == VirtualTime::ZERO);
        for node in initial_faults.flat_map(|fault| fault.fault.parts()).filter_map(stopped_node) {
            unbooted.remove(&node);
        }
        Self {
            mode,
            unbooted,
            deadline: first_calls.chain(first_fault).min().unwrap_or(VirtualTime::MAX),
            seed: environment.seed,
            has_barriers: first_fault != Some(VirtualTime::ZERO),
            ..Self::default()
        }
    }

    /// Records a boot of `node`, and returns whether it is the one at the start of the run.
    pub(super) fn take_first_boot(&mut self, node: NodeId) -> bool {
        self.unbooted.remove(&node)
    }

    /// Returns whether the run must be aborted because the setup has missed its deadline.
    pub(super) fn check_late(&mut self, now: VirtualTime) -> bool {
        self.is_late |=
            self.mode == SetupMode::StopIfLate && now >= self.deadline && !self.unfinished.is_empty();
        self.is_late
    }

    /// Stops waiting for a node, because it has finished its setup or has crashed.
    pub(super) fn remove(&mut self, node: NodeId) {
        self.unfinished.remove(&node);
    }
}

impl Program {
    /// Schedules the start of the process. After a restart, it starts immediately. At the start of the run, each
    /// node starts at a different time.
    pub(super) fn schedule_start(&mut self, cx: &mut Context<'_, Self>) {
        if !self.is_initial {
            return self.start(cx);
        }
        let startup = &mut self.shared.lock().startup;
        startup.unfinished.insert(self.id, Phase::Booted);
        let nodes = cx.nodes() as u64;
        let available = (startup.deadline.0 / 2).max(startup.warm_up.0 / STARTS_PER_WARM_UP);
        let slot_width = (MAX_START_WINDOW.0.min(available) / nodes).max(2);
        let slot = (u64::from(self.id.0) + startup.seed % nodes) % nodes;
        let delay = slot * slot_width + cx.random().below(slot_width / 2);
        cx.set_timer(Timer::Init, VirtualDuration(delay));
    }

    fn spawn(&mut self, cx: &mut Context<'_, Self>) -> Result<Process, StartError> {
        let disk = self.shared.lock().disks.open(self.id, &self.me).map_err(StartError::Program)?;
        let mut command =
            self.shared.lock().environment.command(&self.config, disk.as_ref().map(|disk| &*disk.path));
        let simulated = disk.and_then(|disk| disk.simulated);
        if simulated.is_some() {
            // Elsewhere, a runtime can skip its syncs, which would only cost real time.
            command.env("ANACHRON_POWER_LOSS", "1");
        }
        let incarnation = (self.me.to_string(), self.shared.count_start(self.id));
        (self.incarnation, self.log_start) = (incarnation.1 + 1, self.shared.lock().logs.len());
        let seed = cx.random().bits();
        let (recording, lockstep) = (self.config.tape.as_ref(), self.shared.lock().lockstep.clone());
        Process::start(command, simulated.as_ref(), recording, lockstep, incarnation, seed, self.clocks(cx))
    }

    fn start(&mut self, cx: &mut Context<'_, Self>) {
        match self.spawn(cx) {
            Ok(process) => self.process = Some(process),
            Err(error) => {
                self.shared.lock().start_error = Some(describe_start_error(&error));
                self.shared.lock().lacks_virtual_time = match &error {
                    StartError::NoCell(_) => true,
                    StartError::Program(cause) => {
                        is_out_of_files(cause) || cause.kind() == io::ErrorKind::OutOfMemory
                    }
                    StartError::Clocks => false,
                };
                return self.fail(START_INVARIANT, format!("failed to start: {error}"), cx);
            }
        }
        self.enter(Phase::AwaitingInit, TICK, cx);
        let init =
            json!({"type": "init", "node_id": *self.me, "node_ids": self.config.nodes, "msg_id": INIT_ID});
        self.write_setup_request(init.into(), cx);
        if !self.awaits_topology() {
            self.release_messages(cx);
        }
    }

    /// Stops a program that has departed from the lockstep protocol.
    pub(super) fn report_breach(&mut self, breach: Breach, cx: &mut Context<'_, Self>) {
        match breach {
            Breach::Unsupported(observation) => {
                let error = describe_missing_lockstep(&observation);
                self.shared.lock().start_error = Some(error.clone());
                self.shared.lock().lacks_virtual_time = true;
                self.fail(START_INVARIANT, format!("failed to start: {error}"), cx);
            }
            Breach::InvalidIdle(line) => {
                let text =
                    format!("wrote `{line}`, but only a whole number of nanoseconds may follow `@idle`");
                self.terminate(&text, "standard output is for messages", cx);
            }
        }
    }

    /// Returns whether this node is still waiting for its topology while the other nodes may already be gossiping.
    fn awaits_topology(&self) -> bool {
        self.phase < Phase::Ready && self.config.topology.is_some() && !self.waits_for_cluster()
    }

    /// Returns whether a message from another node must wait for the end of the setup. A response does not,
    /// because the setup may depend on it.
    pub(super) fn must_hold(&self, message: &Message) -> bool {
        self.awaits_topology()
            && !(self.has_contacted_peers && message.envelope.body.get("in_reply_to").is_some())
    }

    fn release_messages(&mut self, cx: &mut Context<'_, Self>) {
        for message in std::mem::take(&mut self.held_messages) {
            self.deliver(message, cx);
        }
    }

    fn write_setup_request(&mut self, body: Body, cx: &mut Context<'_, Self>) {
        let message = self.client_message(SETUP_CLIENT, body, &[]);
        self.write(&message);
        self.run(cx);
    }

    /// Moves to `phase`, whose timer fires after `delay`.
    fn enter(&mut self, phase: Phase, delay: VirtualDuration, cx: &mut Context<'_, Self>) {
        self.phase = phase;
        let ended_faults = self.shared.lock().disruptions.ended;
        self.setup_clock = SetupClock { elapsed: VirtualDuration::ZERO, ended_faults };
        cx.set_timer(Timer::Init, delay);
        if !self.is_initial {
            return;
        }
        let shared = &mut *self.shared.lock();
        let startup = &mut shared.startup;
        if phase < Phase::Configured {
            startup.unfinished.insert(self.id, phase);
            return;
        }
        startup.remove(self.id);
        if startup.unfinished.is_empty() {
            startup.finished_at = Some(cx.now());
            shared.is_aborted |= startup.mode == SetupMode::Measure;
        }
    }

    fn waits_for_cluster(&self) -> bool {
        self.is_initial && self.shared.lock().startup.has_barriers
    }

    /// Returns whether every node that this one waits for has reached `phase`.
    fn has_cluster_reached(&self, phase: Phase) -> bool {
        !self.waits_for_cluster()
            || self.shared.lock().startup.unfinished.values().all(|other| *other >= phase)
    }

    /// Takes the next step of the setup if the other nodes have caught up.
    pub(super) fn advance_setup(&mut self, cx: &mut Context<'_, Self>) {
        if !matches!(self.phase, Phase::Initialized | Phase::Configured) {
            return;
        }
        if !self.has_cluster_reached(self.phase) {
            cx.set_timer(Timer::Init, POLL_INTERVAL);
        } else if self.phase == Phase::Initialized {
            self.enter(Phase::AwaitingTopology, TICK, cx);
            let request =
                json!({"type": "topology", "topology": self.config.topology, "msg_id": TOPOLOGY_ID});
            self.write_setup_request(request.into(), cx);
        } else {
            self.phase = Phase::Ready;
            self.shared.lock().starting_nodes.remove(&self.id);
            cx.cancel_timer(Timer::Init);
            self.release_messages(cx);
            for request in std::mem::take(&mut self.held_requests) {
                self.write_request(request, cx);
                self.read_input(true, cx);
            }
        }
    }

    pub(super) fn on_setup_timer(&mut self, cx: &mut Context<'_, Self>) {
        let (invariant, request, id, timeout) = match self.phase {
            Phase::Booted => return self.start(cx),
            Phase::AwaitingInit => (INIT_INVARIANT, "init", INIT_ID, INIT_TIMEOUT),
            Phase::AwaitingTopology => (TOPOLOGY_INVARIANT, "topology", TOPOLOGY_ID, TOPOLOGY_TIMEOUT),
            _ => return self.advance_setup(cx),
        };
        if self.tick_setup_clock() < timeout {
            cx.set_timer(Timer::Init, TICK);
            // The program may be waiting for a message that is not marked as a response.
            if self.has_contacted_peers {
                self.release_messages(cx);
            }
            return;
        }
        let supervisor = self.process.as_mut().and_then(Process::supervisor);
        let threads = supervisor.map(|supervisor| supervisor.describe_threads()).unwrap_or_default();
        let waits = if threads.is_empty() { String::new() } else { format!(": {}", threads.join("; ")) };
        let description = format!(
            "did not respond to `{request}` within {timeout}{waits}. It must write the line \
             {{\"src\":\"{}\",\"dest\":\"{SETUP_CLIENT}\",\"body\":{{\"type\":\"{request}_ok\",\"in_reply_to\":{id}}}}} and \
             flush standard output",
            self.me
        );
        self.terminate(&description, invariant, cx);
    }

    /// Counts the last [`TICK`] unless a fault was active in it, and returns the total.
    fn tick_setup_clock(&mut self) -> VirtualDuration {
        let (clock, disruptions) = (&mut self.setup_clock, &self.shared.lock().disruptions);
        if !disruptions.is_active() && disruptions.ended == clock.ended_faults {
            clock.elapsed = clock.elapsed + TICK;
        }
        clock.ended_faults = disruptions.ended;
        clock.elapsed
    }

    /// Handles a message to [`SETUP_CLIENT`], which ignores everything but the response that it awaits.
    pub(super) fn on_setup_response(&mut self, body: &Body, cx: &mut Context<'_, Self>) {
        let response = || truncate(&body.0);
        let (invariant, problem) = match (self.phase, body.get("in_reply_to").and_then(Raw::as_u64)) {
            (Phase::AwaitingInit, Some(INIT_ID)) if body.kind() == "init_ok" => {
                let next =
                    if self.config.topology.is_some() { Phase::Initialized } else { Phase::Configured };
                return self.enter(next, VirtualDuration::ZERO, cx);
            }
            (Phase::AwaitingInit, Some(INIT_ID)) => {
                (INIT_INVARIANT, format!("`init` with {} instead of `init_ok`", response()))
            }
            (Phase::AwaitingTopology, Some(TOPOLOGY_ID)) => {
                let problem = match parse_response(self.config.workload, "topology", body) {
                    Ok(Response::Ok(_)) => return self.enter(Phase::Configured, VirtualDuration::ZERO, cx),
                    Ok(Response::Error(_)) => {
                        format!("`topology` with {} instead of `topology_ok`", response())
                    }
                    Err(problem) => problem,
                };
                (TOPOLOGY_INVARIANT, problem)
            }
            _ => return,
        };
        self.fail(invariant, format!("responded to {problem}"), cx);
    }

    /// Fails a program that copies its input to its output. Delivering the copy would produce another one.
    pub(super) fn reject_echoed_init(&mut self, cx: &mut Context<'_, Self>) {
        self.terminate("echoed the `init` request instead of responding with `init_ok`", INIT_INVARIANT, cx);
    }
}

/// Returns the message for a program that does not implement the lockstep protocol, with the alternatives.
fn describe_missing_lockstep(observation: &str) -> Diagnostic {
    let alternative = match anachron_supervisor::check_support() {
        Err(error) => Diagnostic::new("without that protocol, ")
            .followed_by(error.diagnostic())
            .with_hint(NO_VIRTUAL_TIME_HINT),
        Ok(()) => "omit `--lockstep` to run any program under the supervisor".into(),
    };
    Diagnostic::new(format!("the program does not implement the lockstep protocol: {observation}")).with_hint("for an assignment, replace `runtime.py` with the current one from Anachron's `assignments` directory").with_hint("to implement the protocol, see docs/node-runtime.md#lockstep").with_hint(alternative.message).with_hints(alternative.hints)
}

/// Returns the message for a start error, with a hint where possible.
fn describe_start_error(error: &StartError) -> Diagnostic {
    let cause = match error {
        StartError::NoCell(_) => {
            return error.diagnostic().with_hint(NO_VIRTUAL_TIME_HINT);
        }
        StartError::Clocks => return error.diagnostic(),
        StartError::Program(cause) => cause,
    };
    match cause.kind() {
        io::ErrorKind::NotFound => "program not found".into(),
        io::ErrorKind::PermissionDenied => {
            Diagnostic::new("permission denied").with_hint("make the file executable with `chmod +x`")
        }
        _ if is_out_of_files(cause) => {
            error.diagnostic().with_hint("raise `ulimit -n`, or lower `--threads`")
        }
        _ => error.diagnostic(),
    }
}

#[cfg(test)]
mod tests {
    use anachron_environment::{Fault, ScheduledFault};
    use anachron_scenario::Scenario;

    use super::*;

    #[test]
    fn only_the_boot_at_the_start_of_the_run_is_initial() {
        let scenario = Scenario::new(crate::runtime::Workload::Echo.model(), 2, "program");
        let mut environment = scenario.environment(&crate::runtime::variant(0));
        let fault = Fault::Pause { node: NodeId(1) };
        environment.faults.push(ScheduledFault {
            at: VirtualTime::ZERO,
            until: None,
            fault,
            label: String::new(),
        });
        let mut startup = Startup::new(&environment, SetupMode::Wait);
        assert_eq!([0, 0, 1].map(|node| startup.take_first_boot(NodeId(node))), [true, false, false]);
    }
}
