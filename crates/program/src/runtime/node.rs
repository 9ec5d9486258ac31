//! Adapts a node program to the simulator's `Replica` trait.
//!
//! ```text
//! simulator: on_message(n2 → n1)    → writes a line to the program, which runs until it blocks
//! program: {"src":"n1","dest":"n3"} → cx.send(n3)
//! program: sleeps for 100 ms        → cx.set_timer(100 ms)
//! ```
//!
//! All of the simulator's faults therefore apply to programs. A crash kills the process, and a restart starts
//! a new one. [`crate::runtime::disks`] describes what happens to its files.

mod adaptation;
mod probes;
mod routing;
mod setup;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

pub(crate) use adaptation::Adaptation;
use anachron_node::{
    Context, Disk, Position, Property, Refusal, Replica, Request, RequestId, State, Summary, View,
};
use anachron_supervisor::{Clocks, DiskUse, KillReason, PolicyViolation, RunStatus, Supervisor};
use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration, VirtualTime};
use probes::ProbeQueue;
use routing::{MAX_BATCHED_DEPTH, Task, parse_client};
pub(crate) use setup::NO_VIRTUAL_TIME_HINT;
pub(crate) use setup::{MAX_SETUP_TIME, SetupMode, Startup};
use setup::{Phase, SetupClock};

use crate::runtime::journal::JournalRef;
use crate::runtime::json::{Raw, compact};
use crate::runtime::last_lines;
use crate::runtime::last_lines::LastLines;
use crate::runtime::message::{Body, Envelope, has_several_messages, truncate};
use crate::runtime::process::{Process, RunOutput};
use crate::runtime::shared_state::{ProgramConfig, SharedState};
use crate::runtime::stderr::{LogLine, STATE_PREFIX, diagnostics};
use crate::runtime::storm::Window;
use crate::runtime::storm::growth::{MessageKey, Step};

/// The monotonic clock at the start of a run, in nanoseconds, as if the machine had been up for a while.
const UPTIME: u64 = 1_000_000_000_000;
/// The wall clock at the start of a run: 1 January 2026.
const EPOCH: i64 = 1_767_225_600_000_000_000;

/// The invariant that a node violates if its process cannot be started.
pub(crate) const START_INVARIANT: &str = "a node starts";

/// The invariant that a node violates if it is killed for exceeding a limit on its computation.
pub(crate) const IDLE_INVARIANT: &str = "a node comes to rest";

/// The timer that makes the program read a batch of input. No task has the ID 0.
const READ_TIMER: Timer = Timer::Answered(0);
/// On average, one input in this many is delayed, so that later inputs are batched with it and the program's
/// threads can race.
const BATCH_ODDS: u64 = 4;
/// The maximum delay of an input for batching, which is about the scheduling delay on a busy machine.
const MAX_BATCH_DELAY: VirtualDuration = VirtualDuration::micros(250);

/// The maximum number of inputs in a batch. The supervisor limits the work that a program may do at one instant.
const MAX_BATCH_SIZE: usize = 16;

/// The number of inputs after which a program that has not finished its work is hurried. Its event loop would otherwise do
/// about one task per millisecond, and a storm would pile up inside it unseen.
const LONG_STEP: usize = 32;

/// The roles that a program can report.
const ROLES: [&str; 6] = ["leader", "follower", "candidate", "primary", "backup", "replica"];

/// A message between programs.
#[derive(Clone)]
pub(crate) struct Message {
    envelope: Envelope,
    journal_ref: JournalRef,
    /// The message's position in its causal chain. See [`crate::runtime::storm`].
    depth: u64,
    /// The key of a message from a node to a node. See [`crate::runtime::storm::growth`].
    key: Option<MessageKey>,
}

impl PartialEq for Message {
    fn eq(&self, other: &Self) -> bool {
        self.envelope == other.envelope
    }
}

impl Eq for Message {}

/// Hashes only the contents, so that recording a journal does not change the fingerprint.
impl Hash for Message {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.envelope.hash(state);
    }
}

/// Prints the body.
impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.envelope.body.0)
    }
}

/// The timers of a node program.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Timer {
    /// One of the program's own timeouts expires.
    Wake,
    /// The next step or deadline of the node's setup is due.
    Init,
    /// The request with this ID reaches its service.
    Asked(u32),
    /// The task with this ID is due, such as a service's response or a follow-up client request. With ID 0, the
    /// node reads its pending input.
    Answered(u32),
}

/// A replica that runs as a separate process.
pub(crate) struct Program {
    id: NodeId,
    me: Arc<str>,
    clock_speed: u16,
    config: Arc<ProgramConfig>,
    shared: SharedState,
    /// `None` if the process has not started yet, or has terminated.
    process: Option<Process>,
    phase: Phase,
    /// Whether this incarnation booted at the start of the run.
    is_initial: bool,
    /// The time for which the current setup request has waited.
    setup_clock: SetupClock,
    /// Whether the program has sent a message to another node.
    has_contacted_peers: bool,
    /// The messages that arrived before the process started or, after a restart, before it had its topology.
    held_messages: Vec<Message>,
    /// The client requests that arrived before the setup was complete.
    held_requests: Vec<Request>,
    /// The messages written to the program since it last ran.
    inputs: Vec<JournalRef>,
    /// The greatest chain depth among `inputs`.
    depth: u64,
    /// The inputs that the program is still handling, and its outputs since the first of them.
    storm_step: Step,
    /// The depths of the inputs that a stalled program has not answered yet, because it writes that output in a
    /// later step. Which input caused that output is a guess, so these are capped at [`MAX_BATCHED_DEPTH`].
    stalled_depths: Vec<u64>,
    /// The latest inputs that the program may still be handling.
    unfinished_inputs: VecDeque<Envelope>,
    /// The number of times that the node's process has started.
    incarnation: usize,
    /// The number of times that the process has run.
    steps: u64,
    /// The length of the shared log when the process started.
    log_start: usize,
    is_read_scheduled: bool,
    /// The pending work, by due time and ID. Only the first has a timer, because the simulator searches a
    /// node's timers linearly.
    tasks: BTreeMap<(VirtualTime, u32), Task>,
    last_task: u32,
    /// The arrival time of the last message on each [`routing::LocalLink`], if links preserve order.
    local_arrivals: [VirtualTime; 3],
    storm_window: Window,
    probes: ProbeQueue,
    last_lines: LastLines,
    /// The state that the program last reported in an `@state` line.
    state: Option<Body>,
}

impl Program {
    fn clocks(&self, cx: &Context<'_, Self>) -> Clocks {
        let wall = cx.wall_clock().saturating_mul(self.clock_speed.into());
        Clocks {
            monotonic: UPTIME.saturating_add(cx.now().0.saturating_mul(self.clock_speed.into())),
            wall: u64::try_from(EPOCH.saturating_add(wall)).unwrap_or_default(),
        }
    }

    fn is_live(&self) -> bool {
        self.config.tape.is_some()
    }

    /// Writes a message to the program's standard input.
    fn write(&mut self, message: &Message) {
        let Some(process) = &mut self.process else { return };
        let mut shared = self.shared.lock();
        shared.journal.receive(message.journal_ref);
        shared.last_message_id += 1;
        process.write(message.envelope.encode(shared.last_message_id).as_bytes());
        self.inputs.push(message.journal_ref);
        self.depth = self.depth.max(message.depth);
        self.storm_step.inputs.push(message.key);
        if self.unfinished_inputs.len() == MAX_BATCH_SIZE {
            self.unfinished_inputs.pop_front();
        }
        self.unfinished_inputs.push_back(message.envelope.clone());
    }

    /// Lets the program read what has been written to it, either now or together with later input.
    ///
    /// With `wait_for_same_instant`, it waits at least for the other input that arrives at this instant.
    fn read_input(&mut self, wait_for_same_instant: bool, cx: &mut Context<'_, Self>) {
        if self.inputs.len() >= MAX_BATCH_SIZE {
            return self.run(cx);
        }
        if self.is_read_scheduled {
            return;
        }
        let delay = if self.is_live() {
            None
        } else if cx.random().below(BATCH_ODDS) == 0 {
            Some(cx.random().between(VirtualDuration::ZERO, MAX_BATCH_DELAY))
        } else {
            wait_for_same_instant.then_some(VirtualDuration::ZERO)
        };
        let Some(delay) = delay else { return self.run(cx) };
        self.is_read_scheduled = true;
        cx.set_timer(READ_TIMER, delay);
    }

    /// Runs the program at the current time and handles its output.
    fn run(&mut self, cx: &mut Context<'_, Self>) {
        if std::mem::take(&mut self.is_read_scheduled) {
            cx.cancel_timer(READ_TIMER);
        }
        let (now, reduce_cpu_limit) = (self.clocks(cx), self.shared.lock().is_cpu_limit_reduced);
        let Some(process) = &mut self.process else { return };
        let is_hurried = self.probes.is_waiting() || self.storm_step.inputs.len() >= LONG_STEP;
        if let Some(supervisor) = process.supervisor() {
            supervisor.hurry(is_hurried);
        }
        let RunOutput { status, stdout, stderr, wakes_at } = process.run(now, reduce_cpu_limit);
        let is_stalled = process.supervisor().is_some_and(|supervisor| supervisor.is_stalled());
        let input_depth = self.depth.min(MAX_BATCHED_DEPTH);
        // A program that busy-waits always seems to have work. It has finished if even a hurried run has no input or output.
        let is_quiet = is_hurried && self.inputs.is_empty() && stdout.is_empty();
        self.probes.is_busy =
            is_stalled || !is_quiet && process.supervisor().is_some_and(Supervisor::may_have_work);
        let breach = process.take_breach();
        let disk_use = process.disk_use();
        self.steps += 1;
        if let Some(supervisor) = process.supervisor() {
            for warning in supervisor.take_limitations() {
                let warnings = &mut self.shared.lock().warnings;
                if !warnings.contains(&warning) {
                    warnings.push(warning);
                }
            }
            for violation in supervisor.violations().collect::<Vec<_>>() {
                self.report_policy_violation(violation, cx);
            }
        }
        let stderr = self.shared.lock().log_limit.apply(stderr, status != RunStatus::Quiet);
        for line in stderr {
            self.log(line, cx);
        }
        if let Some(breach) = breach {
            return self.report_breach(breach, cx);
        }
        self.handle_effects(&stdout, disk_use, cx);
        // A live program responds at a later poll.
        if !self.is_live() || !stdout.is_empty() {
            if is_stalled {
                self.stalled_depths.extend(std::iter::repeat_n(input_depth, self.inputs.len()));
            } else {
                self.stalled_depths.clear();
                self.unfinished_inputs.clear();
            }
            if !self.probes.is_busy {
                self.shared.lock().storms.growth.on_step(std::mem::take(&mut self.storm_step));
            }
            self.inputs.clear();
            self.depth = 0;
        }
        match status {
            _ if self.process.is_none() => {}
            RunStatus::Quiet => match wakes_at {
                Some(at) => {
                    let delay = at.saturating_sub(now.monotonic).div_ceil(self.clock_speed.into());
                    cx.set_timer(Timer::Wake, VirtualDuration(delay));
                }
                None => cx.cancel_timer(Timer::Wake),
            },
            RunStatus::Ended(exit_status) => {
                self.report_exit(&format!("exited unexpectedly ({exit_status})"), cx);
            }
            RunStatus::Restless(reason) => {
                self.shared.lock().is_cpu_limit_reduced = true;
                let is_lockstep = self.shared.lock().lockstep.is_some();
                self.terminate(describe_kill(reason, is_lockstep), IDLE_INVARIANT, cx);
            }
        }
        self.deliver_probes(cx);
    }

    /// Passes a step's messages and disk accesses to the simulator. A crash at the first write cancels the messages after it.
    fn handle_effects(&mut self, stdout: &[String], disk_use: DiskUse, cx: &mut Context<'_, Self>) {
        let (before_write, after_write) = stdout.split_at(disk_use.lines_before_write);
        for line in before_write {
            self.handle_output(line, cx);
        }
        for _ in 0..disk_use.writes {
            cx.append(());
        }
        for line in after_write {
            self.handle_output(line, cx);
        }
        for _ in 0..disk_use.syncs {
            cx.sync();
        }
    }

    fn handle_output(&mut self, line: &str, cx: &mut Context<'_, Self>) {
        if self.process.is_none() {
            return;
        }
        self.last_lines.push(line);
        match Envelope::parse(line) {
            Ok(envelope) => self.route(envelope, cx),
            Err(error) => {
                let problem = if has_several_messages(line) {
                    "it contains more than one message. Write each message and its newline together, under a \
                     lock if there are several threads"
                        .to_owned()
                } else {
                    format!("{error}. Write logs to standard error instead")
                };
                let text = format!(
                    "wrote an invalid message to standard output: {problem}. The line was:\n{}",
                    truncate(line)
                );
                cx.report_violation("standard output is for messages", text);
            }
        }
    }

    /// Reports that the process has exited. The last lines of a long crash report, such as Go's, do not show the cause,
    /// so the report replaces them.
    fn report_exit(&mut self, description: &str, cx: &mut Context<'_, Self>) {
        let mut shared = self.shared.lock();
        let is_last_words = |line: &LogLine| line.node == self.id && line.step == self.steps;
        let report = diagnostics(&shared.logs, self.log_start)
            .filter(|report| is_last_words(&shared.logs[report.position]))
            .last();
        let mut output = self.last_lines.to_string();
        if let Some(report) = report {
            shared.quoted_diagnostics.insert(report.position);
            if shared.logs.len() - report.position > last_lines::MAX_LINES {
                output = format!(" It reported:\n{}", report.lines.join("\n"));
            }
        }
        drop(shared);
        self.fail("a node stays up", format!("{description}.{output}"), cx);
    }

    /// Stops the process and reports a violation of `invariant`, with the program's last lines of output.
    fn terminate(&mut self, description: &str, invariant: &'static str, cx: &mut Context<'_, Self>) {
        let [stdout, stderr] = self.process.as_mut().map(Process::take_unfinished_lines).unwrap_or_default();
        if let Some(line) = stderr {
            self.log(line, cx);
        }
        if let Some(line) = stdout {
            self.last_lines.push(&format!("(on standard output, without a newline) {line}"));
        }
        self.fail(invariant, format!("{description}.{}", self.last_lines), cx);
    }

    /// Stops the process and reports a violation. A failure of the initial setup aborts the run.
    fn fail(&mut self, invariant: &'static str, text: String, cx: &mut Context<'_, Self>) {
        let mut shared = self.shared.lock();
        if self.is_initial && self.phase != Phase::Ready {
            shared.is_aborted = true;
            shared.failed_setup.get_or_insert_with(|| format!("{} {text}", self.me));
        }
        let now = shared.now;
        shared.first_stop.get_or_insert_with(|| (now, format!("{} {text}", self.me)));
        drop(shared);
        cx.report_violation(invariant, text);
        self.stop(cx);
    }

    fn stop(&mut self, cx: &mut Context<'_, Self>) {
        (self.process, self.phase) = (None, Phase::Stopped);
        self.shared.lock().starting_nodes.remove(&self.id);
        cx.cancel_timer(Timer::Wake);
        cx.cancel_timer(Timer::Init);
    }

    /// Aborts the run if the setup has missed its deadline. Then stops the process if the run has been aborted for
    /// any reason, and returns whether it has.
    fn stop_if_aborted(&mut self, cx: &mut Context<'_, Self>) -> bool {
        let mut shared = self.shared.lock();
        if self.is_initial && !shared.is_aborted && shared.startup.check_late(cx.now()) {
            shared.is_aborted = true;
        }
        let is_aborted = shared.is_aborted;
        drop(shared);
        if is_aborted {
            self.stop(cx);
        }
        is_aborted
    }

    fn report_policy_violation(&self, violation: PolicyViolation, cx: &mut Context<'_, Self>) {
        if !self.shared.lock().violations.insert((cx.me(), violation)) {
            return;
        }
        match violation {
            PolicyViolation::Socket => cx.report_violation(
                "nodes talk by messages",
                "tried to open a network connection, which is not allowed. Nodes must communicate through standard input and output.",
            ),
            PolicyViolation::Threads => cx.report_violation(
                "a node has few threads",
                format!("tried to exceed the limit of {} threads", anachron_supervisor::MAX_THREADS),
            ),
            PolicyViolation::LeftBehind => cx.note(|| "left child processes running; they were killed".to_owned()),
        }
    }

    /// Handles a line of standard error, which is either a log message or an `@state` report.
    fn log(&mut self, line: String, cx: &mut Context<'_, Self>) {
        self.last_lines.push(&line);
        match line.strip_prefix(STATE_PREFIX).and_then(compact).filter(|json| Raw(json).is_object()) {
            Some(state) => {
                self.shared.lock().journal.report_state(cx.me(), &state);
                self.state = Some(Body(state.into()));
                let contents = self.contents();
                self.shared.lock().reported_keys.extend(contents.into_iter().map(|(key, _)| key));
            }
            None => cx.note(|| truncate(&line)),
        }
        let inputs = self.unfinished_inputs.iter().filter(|_| line.starts_with(STATE_PREFIX));
        let inputs = inputs.map(|input| (Arc::clone(&input.src), Arc::clone(&input.body.0))).collect();
        let mut shared = self.shared.lock();
        let (time, step, incarnation) = (shared.now, self.steps, self.incarnation);
        shared.logs.push(LogLine { node: self.id, time, text: line, incarnation, step, inputs });
    }

    fn reported(&self, name: &str) -> Option<Raw<'_>> {
        self.state.as_ref()?.get(name)
    }
}

impl Replica for Program {
    type Config = (Arc<ProgramConfig>, SharedState);
    type Message = Message;
    type Timer = Timer;
    type Record = ();

    fn boot((config, shared): &Self::Config, _: Disk<'_, ()>, cx: &mut Context<'_, Self>) -> Self {
        let mut state = shared.lock();
        // A monotonic time of zero does not identify the first boot, because a restart may reset the clock.
        let is_initial = state.startup.take_first_boot(cx.me()) && cx.now() == VirtualTime::ZERO;
        state.starting_nodes.insert(cx.me());
        let clock_speed = state.adaptation.clock_speed.max(1);
        drop(state);
        let mut program = Self {
            id: cx.me(),
            clock_speed,
            me: Arc::from(&*config.nodes[cx.me().index()]),
            config: Arc::clone(config),
            shared: shared.clone(),
            process: None,
            phase: Phase::Booted,
            is_initial,
            setup_clock: SetupClock::default(),
            has_contacted_peers: false,
            held_messages: Vec::new(),
            held_requests: Vec::new(),
            inputs: Vec::new(),
            depth: 0,
            storm_step: Step::default(),
            stalled_depths: Vec::new(),
            unfinished_inputs: VecDeque::new(),
            incarnation: 0,
            steps: 0,
            log_start: 0,
            is_read_scheduled: false,
            tasks: BTreeMap::new(),
            last_task: 0,
            local_arrivals: [VirtualTime::ZERO; 3],
            storm_window: Window::default(),
            probes: ProbeQueue::default(),
            last_lines: LastLines::default(),
            state: None,
        };
        if !program.stop_if_aborted(cx) {
            program.schedule_start(cx);
        }
        program
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        if self.stop_if_aborted(cx) {
            return cx.refuse(request.id, Refusal::Unsupported);
        }
        self.advance_setup(cx);
        if matches!(self.phase, Phase::Ready | Phase::Stopped) {
            self.write_request(request, cx);
            self.read_input(true, cx);
        } else {
            self.held_requests.push(request);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if self.stop_if_aborted(cx) {
            return;
        }
        if from != self.id && self.must_hold(&message) {
            self.held_messages.push(message);
        } else {
            self.deliver(message, cx);
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        if self.stop_if_aborted(cx) {
            return;
        }
        match timer {
            Timer::Wake | READ_TIMER => self.run(cx),
            Timer::Init => self.on_setup_timer(cx),
            Timer::Asked(_) | Timer::Answered(_) => self.run_first_task(cx),
        }
    }

    fn on_synced(&mut self, _: Position, cx: &mut Context<'_, Self>) {
        if !self.stop_if_aborted(cx)
            && let Some(process) = &mut self.process
        {
            if let Some(supervisor) = process.supervisor() {
                supervisor.complete_sync();
            }
            self.run(cx);
        }
    }

    fn view(&self) -> View {
        let reported = self.reported("role").and_then(Raw::as_str);
        let role = reported.and_then(|reported| ROLES.iter().copied().find(|role| *role == reported));
        let number = |name: &str| self.reported(name).and_then(Raw::as_u64).unwrap_or_default();
        View {
            role: if self.phase == Phase::Stopped { "ended" } else { role.unwrap_or("program") },
            term: number("term"),
            commit: number("commit"),
            facts: Vec::new(),
        }
    }

    fn state(&self, state: &mut State) {
        for (key, value) in self.contents() {
            state.set(Property::Value(key), value);
        }
    }

    fn summary(message: &Message) -> Summary {
        let Envelope { src, body, .. } = &message.envelope;
        let mut summary = Summary::new(body.kind().into_owned());
        if let Some(client) = parse_client(src)
            && let Some(serial) = body.get("msg_id").and_then(Raw::as_u64)
        {
            summary = summary.about(RequestId { client, serial });
        }
        match message.journal_ref.index {
            Some(index) => summary.with(crate::runtime::simulation::JOURNAL_INDEX, index),
            None => summary,
        }
    }

    /// Returns the values in the program's last `@state` report.
    fn contents(&self) -> Vec<(Key, Value)> {
        let keys = self.config.keys.iter().enumerate();
        keys.filter_map(|(index, name)| {
            let reported = self.reported(name)?.to_value();
            Some((Key::from_index(index), self.shared.lock().clients.substitutes.decode(reported)))
        })
        .collect()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.shared.lock().startup.remove(self.id);
        }
    }
}

fn describe_kill(reason: KillReason, is_lockstep: bool) -> &'static str {
    match reason {
        KillReason::Stuck if is_lockstep => {
            "was killed after taking too much real time for one step. It may be in an endless loop or a blocking call, or may \
             not have flushed `@idle`"
        }
        KillReason::Computes => "was killed after using too much CPU time without blocking",
        KillReason::Calls => "was killed after making more than 200,000 system calls without blocking",
        KillReason::Writes => "was killed after writing more than 64 MiB without blocking",
        KillReason::Stuck => "was killed after making no progress for one minute",
    }
}
