//! Adapts a host and its program to the simulator's `Replica` trait.
//!
//! ```text
//! simulator: on_message(packet) → the host's network stack, then the program if a socket has changed
//! program: write(socket, …)     → cx.send(packet)
//! program: sleeps for 100 ms    → cx.set_timer(100 ms)
//! ```
//!
//! A machine lasts from a boot to a power loss at a fixed time, and implements aimed power losses itself. The host's disk
//! outlives it.

mod operator;
mod reports;

use std::hash::{Hash, Hasher};
use std::os::unix::process::ExitStatusExt as _;
use std::rc::Rc;
use std::{io, process};

use anachron_node::{Context, Disk, Refusal, Replica, Request, View};
use anachron_supervisor::diagnostics::strip_colors;
use anachron_supervisor::{
    Clocks, DATA_DIRECTORY, Host, KillReason, Packet, PolicyViolation, RunStatus, SDK_OUTPUT, StartError,
    Supervisor,
};
use anachron_trace::EventKind;
use anachron_vocabulary::{Key, NodeId, OperatorCommand, Value, VirtualDuration, VirtualTime};

use super::{Cluster, FIRST_ADDRESS, TICK, address};
use crate::hosts::{Command, HostSpec, LEADER_PREFIX, PacketRecord, Termination, UPTIME};

/// The start of the lines that a program addresses to Anachron, which are never part of the history.
const REPORT_PREFIX: &str = "anachron: ";

/// The longest time between a boot and the start of the program. The delay is random, because servers that
/// start together would split the vote.
const MAX_START_DELAY: VirtualDuration = VirtualDuration::millis(50);

const SIGTERM: i32 = 15;
const ENOEXEC: i32 = 8;

/// The delay before a server is restarted after a permitted exit.
const RESTART_DELAY: VirtualDuration = VirtualDuration::secs(1);

/// The time after an injected disk error within which a server may exit.
const DISK_ERROR_GRACE: VirtualDuration = VirtualDuration::secs(5);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Timer {
    Start,
    /// One of the program's own timeouts expires.
    Program,
    /// A retransmission or a loopback packet is due.
    Network,
    /// The downtime of the aimed crash with this index ends.
    Recover(usize),
    /// A server that was asked to stop has taken too long.
    StopLimit,
    /// One of the timeouts of an action's command expires.
    Action,
    /// An action has taken too long.
    ActionLimit,
    /// An action that waits for another host's tries again.
    ActionRetry,
    /// The servers may have recovered, after the client has exited.
    End,
}

/// A packet and its index in the run's traffic, which is not part of its hash.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Message(Packet, usize);

impl Hash for Message {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash(state);
    }
}

pub(super) struct Machine {
    cluster: Rc<Cluster>,
    node: NodeId,
    host: Host,
    /// False during an aimed power loss.
    has_power: bool,
    program: Option<(Supervisor, Command)>,
    /// Whether `program` has been asked to stop.
    is_stopping: bool,
    /// The command of the host's current action.
    action: Option<Supervisor>,
    /// The [revision](super::faults::HostFaults::revision) of the faults that this machine has applied.
    revision: u64,
    /// The number of injected process kills that this machine has already applied.
    kills: u32,
    /// The deadline of [`Timer::Network`].
    network_deadline: Option<u64>,
}

type Cx<'a, 'b> = &'a mut Context<'b, Machine>;

/// Removes a log line's colours, and the slashes with which the paths in a host's environment are padded to a fixed length.
pub(super) fn tidy(line: &str) -> String {
    let mut line = strip_colors(line).into_owned();
    while let Some(start) = line.find("////////") {
        let end = line.len() - line[start..].trim_start_matches('/').len();
        line.replace_range(start..end, "/");
    }
    line
}

/// Returns the command that runs `script` on the host at `index`.
pub(super) fn shell_command(spec: &HostSpec, index: usize, script: &str) -> process::Command {
    let mut command = process::Command::new("/bin/sh");
    command.arg("-c").arg(script).env_clear();
    command.envs(["DATA", "HOME", "PWD", "TMPDIR"].map(|name| (name, DATA_DIRECTORY)));
    command
        .env("HOST", &spec.name)
        .env("IP", address(index).to_string())
        .envs(spec.environment.iter().cloned());
    command
}

/// Converts the reason that a command of a host has not started.
pub(super) fn start_error(spec: &HostSpec, error: StartError) -> io::Error {
    let (StartError::Program(cause), Some(root)) = (&error, &spec.root) else {
        return io::Error::other(error);
    };
    let subject = format!("the root of {}, `{}`", spec.name, root.source.display());
    match (cause.kind(), cause.raw_os_error()) {
        (kind @ io::ErrorKind::Unsupported, None) => {
            io::Error::new(kind, format!("cannot use {subject}: {cause}"))
        }
        (io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied, _) | (_, Some(ENOEXEC)) => {
            io::Error::new(
                io::ErrorKind::InvalidInput,
                format!(
                    "cannot run `/bin/sh` in {subject}: {cause}\n\
                 hint: a root needs a shell for x86-64; if the image has none, copy a statically linked BusyBox to its `bin/sh`"
                ),
            )
        }
        _ => io::Error::other(error),
    }
}

fn monotonic(cx: &Context<'_, Machine>) -> u64 {
    UPTIME.saturating_add(cx.now().0)
}

fn set_deadline(timer: Timer, deadline: Option<u64>, cx: Cx<'_, '_>) {
    match deadline {
        Some(time) => cx.set_timer(timer, VirtualDuration(time.saturating_sub(monotonic(cx)))),
        None => cx.cancel_timer(timer),
    }
}

/// Returns the exit code, unless the program was killed, and a description of its end. Returns `None` if it is still running.
fn describe_exit(status: RunStatus, has_daemonized: bool) -> Option<(Option<i32>, String)> {
    Some(match status {
        RunStatus::Quiet => return None,
        RunStatus::Ended(status) => match status.code() {
            Some(0) if has_daemonized => (Some(0), "exited and left processes in the background".to_owned()),
            Some(code) => (Some(code), format!("exited with code {code}")),
            None => (None, format!("was terminated by signal {}", status.signal().unwrap_or_default())),
        },
        RunStatus::Restless(KillReason::Stuck) => {
            (None, "was killed after a minute in a system call that is not simulated".to_owned())
        }
        RunStatus::Restless(KillReason::Writes) => {
            (None, "was killed after printing 64 MiB without blocking".to_owned())
        }
        RunStatus::Restless(KillReason::Computes | KillReason::Calls) => {
            (None, "was killed because it ran without ever blocking".to_owned())
        }
    })
}

impl Machine {
    fn clocks(&self, cx: &Context<'_, Self>) -> Clocks {
        Clocks { monotonic: monotonic(cx), wall: self.cluster.epoch.saturating_add_signed(cx.wall_clock()) }
    }

    fn is_client(cx: &Context<'_, Self>) -> bool {
        cx.me().index() + 1 == cx.nodes()
    }

    /// Records an I/O error of the real machine, which ends the run.
    fn record_error(&self, result: io::Result<()>) {
        if let Err(error) = result {
            self.cluster.progress.borrow_mut().error.get_or_insert(error);
        }
    }

    fn power_on(&mut self, cx: Cx<'_, '_>) -> io::Result<()> {
        let index = cx.me().index();
        if self.cluster.faults.borrow_mut().apply_power_loss(index, &self.host, cx.random().bits())? {
            self.cluster.progress.borrow_mut().starts[index] = 0;
        }
        (self.has_power, self.network_deadline) = (true, None);
        self.host.boot(cx.random().bits())
    }

    /// Applies the active faults and any new kill, then schedules a start if the program is not running.
    fn apply_faults(&mut self, cx: Cx<'_, '_>) {
        if !self.has_power && !self.cluster.faults.borrow().is_down(self.node) {
            let result = self.power_on(cx);
            self.record_error(result);
        }
        let faults = self.cluster.faults.borrow();
        faults.configure(self.node, &self.host, cx.random());
        self.revision = faults.revision(self.node);
        let kills = faults.kills(self.node);
        drop(faults);
        if std::mem::replace(&mut self.kills, kills) != kills {
            self.end_program(cx);
            self.end_action(cx);
            self.host.advance(self.clocks(cx));
        }
        if self.has_power {
            let result = self.cluster.faults.borrow_mut().corrupt_files(self.node, &self.host);
            self.record_error(
                result.map(|damages| damages.iter().for_each(|damage| cx.note(|| format!("[{damage}]")))),
            );
        }
        if self.program.is_none() {
            let delay = cx.random().between(VirtualDuration::ZERO, MAX_START_DELAY);
            let settle = self.cluster.settle.filter(|_| Self::is_client(cx));
            cx.set_timer(Timer::Start, delay + settle.unwrap_or_default());
        }
        self.operate(cx);
    }

    /// Applies the faults if they have changed. Otherwise, a fault on another host would affect this one's random choices.
    fn apply_new_faults(&mut self, cx: Cx<'_, '_>) {
        if self.revision != self.cluster.faults.borrow().revision(self.node) {
            self.apply_faults(cx);
        }
    }

    /// Crashes the host if a program has triggered an aimed crash.
    fn crash_if_triggered(&mut self, cx: Cx<'_, '_>) {
        let Some(index) = self.host.take_crash() else { return };
        self.send_packets(cx);
        let (is_power_loss, downtime) = self.cluster.faults.borrow_mut().trigger(index, self.node);
        self.end_program(cx);
        self.end_action(cx);
        self.has_power = !is_power_loss;
        if self.has_power {
            self.host.advance(self.clocks(cx));
        }
        if let Some(downtime) = downtime {
            cx.set_timer(Timer::Recover(index), downtime);
        }
    }

    /// Starts the setup command or, if there is none or it is complete, the `run` command. Does nothing if a
    /// program is already running or a fault keeps the node down.
    fn start(&mut self, is_set_up: bool, cx: Cx<'_, '_>) -> io::Result<()> {
        let index = cx.me().index();
        let is_done = Self::is_client(cx) && self.has_client_exited();
        if is_done || self.program.is_some() || !self.cluster.faults.borrow().may_run(self.node) {
            return Ok(());
        }
        let (spec, starts) = (&self.cluster.specs[index], self.cluster.progress.borrow().starts[index]);
        // A host whose disk is wiped later runs its setup again, as a new machine would.
        let image = self.cluster.images.borrow_mut()[index].take();
        if let Some(image) = &image {
            self.host.restore_disk(&image.disk)?;
            for line in &image.log {
                cx.note(|| line.clone());
            }
        }
        let (script, kind) = match &spec.setup {
            Some(setup) if starts == 0 && !is_set_up && image.is_none() => {
                // Start from an empty disk, because a fault may have interrupted an earlier setup.
                self.host.erase_disk()?;
                (setup, Command::Setup)
            }
            _ => {
                self.cluster.progress.borrow_mut().starts[index] += 1;
                (&spec.run, if starts == 0 { Command::FirstStart } else { Command::Restart })
            }
        };
        self.host.take_disk_error();
        self.host.set_write_through(kind == Command::Setup || Self::is_client(cx));
        let mut supervisor = self.spawn(script, cx)?;
        if spec.preempts && kind != Command::Setup {
            supervisor.enable_preemption();
        }
        self.program = Some((supervisor, kind));
        self.is_stopping = false;
        self.operate(cx);
        self.run(cx);
        Ok(())
    }

    fn spawn(&self, script: &str, cx: Cx<'_, '_>) -> io::Result<Supervisor> {
        let spec = &self.cluster.specs[self.node.index()];
        let mut command = shell_command(spec, self.node.index(), script);
        // These override the cluster file, because a failed assertion that went to another file would be missed.
        command.envs([("ANTITHESIS_SDK_LOCAL_OUTPUT", SDK_OUTPUT), ("ANTITHESIS_OUTPUT_DIR", "/dev/shm")]);
        Supervisor::start_on(&self.host, command, cx.random().bits(), self.clocks(cx))
            .map_err(|error| start_error(spec, error))
    }

    /// Runs the program and the current action until both are idle.
    fn run(&mut self, cx: Cx<'_, '_>) {
        // When a paused node resumes, its queued timers and packets arrive before the operator command that
        // reports a kill, so the kill may not have been applied yet.
        self.apply_new_faults(cx);
        // No program runs once a crash has been triggered.
        self.run_program(cx);
        while self.run_action(cx) {
            self.run_program(cx);
        }
        self.crash_if_triggered(cx);
        if self.cluster.inspector.is_some() && self.host.held_process().is_some() {
            let progress = &mut *self.cluster.progress.borrow_mut();
            progress.finish.get_or_insert(cx.now());
            progress.recovery = Some(cx.now());
        }
    }

    /// Runs the program until it is idle or exits, and handles its output and its exit.
    fn run_program(&mut self, cx: Cx<'_, '_>) {
        let (now, Some((supervisor, command))) = (self.clocks(cx), &mut self.program) else { return };
        let (status, command) = (supervisor.run(now), *command);
        set_deadline(Timer::Program, supervisor.wakes_at(now), cx);
        let mut log = reports::without_banner(supervisor.take_stdout());
        if Self::is_client(cx) && self.cluster.is_test {
            self.cluster.start_workload(cx.now());
        } else if Self::is_client(cx) {
            for line in log.extract_if(.., |line| !line.starts_with(REPORT_PREFIX)) {
                self.cluster.start_workload(cx.now());
                self.cluster.progress.borrow_mut().history.extend([&*line, "\n"]);
                cx.append(reports::without_addresses(&line));
            }
        }
        for line in log.into_iter().chain(supervisor.take_stderr()) {
            if let Some(name) = line.strip_prefix(LEADER_PREFIX).filter(|_| Self::is_client(cx)) {
                let index =
                    self.cluster.specs[..cx.nodes() - 1].iter().position(|spec| spec.name == name.trim());
                self.cluster.faults.borrow_mut().set_leader(index.map(NodeId::from_index));
            }
            cx.note(|| tidy(&line));
        }
        self.cluster.progress.borrow_mut().limitations.extend(supervisor.take_limitations());
        let stack = supervisor.stack().map(str::to_owned);
        let has_daemonized =
            supervisor.violations().any(|violation| violation == PolicyViolation::LeftBehind);
        self.collect_reports(command, cx);
        let Some((code, description)) = describe_exit(status, has_daemonized) else { return };
        let exceeded_limit = matches!(status, RunStatus::Restless(_));
        // A server that was asked to stop may exit with any code, or through the request itself, but must not crash.
        self.is_stopping &=
            code.is_some() || matches!(status, RunStatus::Ended(status) if status.signal() == Some(SIGTERM));
        self.end_program(cx);
        self.host.advance(now);
        self.on_exit(
            Termination {
                node: cx.me(),
                command,
                time: VirtualTime::ZERO,
                code,
                description,
                stack,
                exceeded_limit,
            },
            cx,
        );
    }

    fn on_exit(&mut self, exit: Termination, cx: Cx<'_, '_>) {
        let is_setup = exit.command == Command::Setup;
        let may_exit = self.cluster.specs[cx.me().index()].restarts && !is_setup;
        let disk_error = self.host.take_disk_error();
        let follows_disk_error =
            disk_error.is_some_and(|time| self.clocks(cx).monotonic < time + DISK_ERROR_GRACE.0);
        if !exit.exceeded_limit && (self.is_stopping || self.cluster.faults.borrow().has_left(self.node)) {
            self.allow_exit(&exit.description, false, cx);
            self.apply_faults(cx);
        } else if is_setup && exit.code == Some(0) {
            let result = self.start(true, cx);
            self.record_error(result);
        } else if Self::is_client(cx) && exit.code == Some(0) {
            self.cluster.progress.borrow_mut().finish = Some(cx.now());
            self.await_recovery(cx);
        } else if self.has_client_exited() && exit.code == Some(0) && exit.command == Command::FirstStart {
            // A test may shut its servers down.
            self.allow_exit(&exit.description, false, cx);
        } else if !exit.exceeded_limit && (may_exit || follows_disk_error) {
            // Stopping is the safe response to a disk error (Rebello et al. 2020).
            self.allow_exit(&exit.description, true, cx);
            cx.set_timer(Timer::Start, RESTART_DELAY);
        } else if self.cluster.faults.borrow().is_damaged(self.node) {
            let description = format!("{}, which is allowed because its files are damaged", exit.description);
            self.allow_exit(&description, false, cx);
        } else {
            // A node has only its local clock, so the `Recorder` sets `exit.time` when it observes this
            // violation.
            cx.report_violation("a command keeps running", exit.description.clone());
            self.cluster.progress.borrow_mut().termination.get_or_insert(exit);
        }
    }

    /// Records and logs an exit of the server that is no failure.
    fn allow_exit(&self, description: &str, restarts: bool, cx: Cx<'_, '_>) {
        self.cluster.progress.borrow_mut().new_exits.push((self.node, restarts));
        let sequel = if restarts { ", and will be started again" } else { "" };
        cx.note(|| format!("[the server {description}{sequel}]"));
    }

    fn has_client_exited(&self) -> bool {
        self.cluster.progress.borrow().finish.is_some()
    }

    /// Ends the run once the servers have recovered. This runs on the client's host, whose clock is exact.
    fn await_recovery(&self, cx: Cx<'_, '_>) {
        let rest = self.cluster.faults.borrow().time_to_recover(cx.now());
        match rest {
            Some(rest) => cx.set_timer(Timer::End, rest),
            None => self.cluster.progress.borrow_mut().recovery = Some(cx.now()),
        }
    }

    fn send_packets(&self, cx: Cx<'_, '_>) {
        let progress = &mut *self.cluster.progress.borrow_mut();
        for packet in self.host.take_packets() {
            let to = NodeId::from_index((packet.destination().to_bits() - FIRST_ADDRESS.to_bits()) as usize);
            cx.send(to, Message(packet.clone(), progress.traffic.len()));
            progress.traffic.push(PacketRecord {
                sent: VirtualTime::ZERO,
                hosts: [self.node, to],
                ports: packet.ports(),
                length: packet.payload_len(),
                is_delivered: false,
            });
            progress.new_packets.push(packet);
        }
    }

    /// Runs the program if its sockets have changed, sends the host's packets and updates the network timer.
    fn finish_step(&mut self, cx: Cx<'_, '_>) {
        if self.has_power && self.host.has_events() {
            self.run(cx);
        }
        if self.has_power {
            self.send_packets(cx);
        }
        let (calls, mut progress) = (self.host.take_traced_calls(), self.cluster.progress.borrow_mut());
        progress.new_accesses.extend(self.host.take_file_accesses());
        if !calls.is_empty()
            || !progress.new_accesses.is_empty()
            || !progress.new_packets.is_empty()
            || self.cluster.faults.borrow().has_events()
        {
            progress.new_calls.extend(calls);
            cx.note(|| TICK.to_owned());
        }
        let deadline = self.host.wakes_at().filter(|_| self.has_power);
        if std::mem::replace(&mut self.network_deadline, deadline) != deadline {
            set_deadline(Timer::Network, deadline, cx);
        }
    }
}

impl Drop for Machine {
    /// Shows the program to the inspector, unless a power loss is the reason for the drop, and logs its unfinished lines.
    fn drop(&mut self) {
        if let (Some(inspect), Some((supervisor, _))) = (&self.cluster.inspector, &self.program)
            && !self.cluster.faults.borrow().is_down(self.node)
        {
            let held = self.host.held_process();
            let others = supervisor.main_processes().into_iter().filter(|process| Some(*process) != held);
            inspect(self.node, &held.into_iter().chain(others).collect::<Vec<_>>());
        }
        let lines = [self.unfinished_action_lines(), self.unfinished_program_lines()].concat();
        let lines = lines.into_iter().map(|text| EventKind::Note { node: self.node, text });
        self.cluster.progress.borrow_mut().last_words.extend(lines);
    }
}

impl Replica for Machine {
    type Config = Rc<Cluster>;
    type Message = Message;
    type Timer = Timer;
    /// A line of the history, which is appended so that the fingerprint covers it.
    type Record = String;

    fn boot(cluster: &Rc<Cluster>, _: Disk<'_, String>, cx: Cx<'_, '_>) -> Self {
        let mut machine = Self {
            cluster: Rc::clone(cluster),
            node: cx.me(),
            host: cluster.hosts[cx.me().index()].clone(),
            has_power: false,
            program: None,
            is_stopping: false,
            action: None,
            revision: 0,
            kills: 0,
            network_deadline: None,
        };
        machine.apply_faults(cx);
        machine.finish_step(cx);
        machine
    }

    fn on_client(&mut self, request: Request, cx: Cx<'_, '_>) {
        cx.refuse(request.id, Refusal::Unsupported);
    }

    fn on_message(&mut self, _: NodeId, Message(packet, index): Message, cx: Cx<'_, '_>) {
        if self.has_power {
            self.cluster.progress.borrow_mut().traffic[index].is_delivered = true;
            self.host.receive(packet, self.clocks(cx));
            self.finish_step(cx);
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: Cx<'_, '_>) {
        match timer {
            Timer::Start => {
                let result = self.start(false, cx);
                self.record_error(result);
            }
            Timer::Program | Timer::Action => self.run(cx),
            Timer::Recover(index) => {
                self.cluster.faults.borrow_mut().end(index);
                self.apply_new_faults(cx);
            }
            Timer::StopLimit => self.on_stop_limit(cx),
            Timer::ActionLimit => self.on_action_limit(cx),
            Timer::ActionRetry => self.operate(cx),
            Timer::End => self.await_recovery(cx),
            Timer::Network => {
                self.network_deadline = None;
                self.host.advance(self.clocks(cx));
            }
        }
        self.finish_step(cx);
    }

    fn on_operator(&mut self, _: OperatorCommand, cx: Cx<'_, '_>) {
        self.apply_new_faults(cx);
        self.finish_step(cx);
    }

    fn view(&self) -> View {
        let is_leader = self.cluster.faults.borrow().leader() == Some(self.node);
        View { role: if is_leader { "leader" } else { "" }, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}
