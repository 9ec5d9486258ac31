//! Adapts a host and its program to the simulator's `Replica` trait.
//!
//! ```text
//! simulator: on_message(packet) → the host's network stack, then the program if a socket has changed
//! program: write(socket, …)     → cx.send(packet)
//! program: sleeps for 100 ms    → cx.set_timer(100 ms)
//! ```
//!
//! A machine lasts from a boot to a power loss. The host's disk outlives it.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::process;
use std::rc::Rc;

use anachron_cell::{
    Clocks, DATA_DIRECTORY, Host, KillReason, Packet, PolicyViolation, RunStatus, Supervisor,
};
use anachron_node::{Context, Disk, Refusal, Replica, Request, View};
use anachron_vocabulary::{Key, NodeId, OperatorCommand, Value, VirtualDuration, VirtualTime};

use super::{Cluster, FIRST_ADDRESS, address};
use crate::{Command, EPOCH, HostSpec, Termination, UPTIME};

/// The longest time between a boot and the start of the program. The delay is random, because servers that
/// start together would split the vote.
const MAX_START_DELAY: VirtualDuration = VirtualDuration::millis(50);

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
}

pub(super) struct Machine {
    cluster: Rc<Cluster>,
    host: Host,
    program: Option<(Supervisor, Command)>,
    /// The number of injected process kills that this machine has already applied.
    kills: u32,
    /// The deadline of [`Timer::Network`].
    network_deadline: Option<u64>,
}

type Cx<'a, 'b> = &'a mut Context<'b, Machine>;

fn clocks(cx: &Context<'_, Machine>) -> Clocks {
    Clocks {
        monotonic: UPTIME.saturating_add(cx.now().0),
        wall: EPOCH.saturating_add_signed(cx.wall_clock()),
    }
}

/// Removes the slashes with which the paths in a host's environment are padded to a fixed length.
fn remove_padding(mut line: String) -> String {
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

fn set_deadline(timer: Timer, deadline: Option<u64>, cx: Cx<'_, '_>) {
    match deadline {
        Some(time) => cx.set_timer(timer, VirtualDuration(time.saturating_sub(clocks(cx).monotonic))),
        None => cx.cancel_timer(timer),
    }
}

impl Machine {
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
        self.host.boot(cx.random().bits())?;
        self.apply_faults(cx);
        Ok(())
    }

    /// Applies the active disk faults and any new kill, then schedules a start if the program is not running.
    fn apply_faults(&mut self, cx: Cx<'_, '_>) {
        let (node, faults) = (cx.me(), self.cluster.faults.borrow());
        self.host.set_disk_faults(faults.disk_faults(node, cx.random()));
        if std::mem::replace(&mut self.kills, faults.kills(node)) != self.kills {
            self.program = None;
            self.host.advance(clocks(cx));
        }
        if self.program.is_none() {
            let delay = cx.random().between(VirtualDuration::ZERO, MAX_START_DELAY);
            cx.set_timer(Timer::Start, delay);
        }
    }

    /// Starts the setup command or, if there is none or it is complete, the `run` command. Does nothing if a
    /// program is already running or a fault keeps the node down.
    fn start(&mut self, is_set_up: bool, cx: Cx<'_, '_>) -> io::Result<()> {
        let index = cx.me().index();
        if self.program.is_some() || self.cluster.faults.borrow().is_down(cx.me()) {
            return Ok(());
        }
        let (spec, starts) = (&self.cluster.specs[index], self.cluster.progress.borrow().starts[index]);
        // A host whose disk is wiped later runs its setup again, as a new machine would.
        let image = self.cluster.images.borrow_mut()[index].take();
        if let Some(image) = &image {
            self.host.restore_disk(image)?;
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
        let command = shell_command(spec, index, script);
        let supervisor = Supervisor::start_on(&self.host, command, cx.random().bits(), clocks(cx));
        self.program = Some((supervisor.map_err(io::Error::other)?, kind));
        self.run(cx);
        Ok(())
    }

    /// Runs the program until it is idle or exits, and handles its output and its exit.
    fn run(&mut self, cx: Cx<'_, '_>) {
        // When a paused node resumes, its queued timers and packets arrive before the operator command that
        // reports a kill, so the kill may not have been applied yet.
        if self.kills != self.cluster.faults.borrow().kills(cx.me()) {
            self.apply_faults(cx);
        }
        let (Some((supervisor, command)), now) = (&mut self.program, clocks(cx)) else { return };
        let (status, command) = (supervisor.run(now), *command);
        set_deadline(Timer::Program, supervisor.wakes_at(now), cx);
        let mut log = supervisor.take_stdout();
        if Self::is_client(cx) {
            let progress = &mut *self.cluster.progress.borrow_mut();
            for line in log.drain(..) {
                progress.start.get_or_insert(cx.now());
                progress.history.extend([&*line, "\n"]);
                cx.append(line);
            }
        }
        for line in log.into_iter().chain(supervisor.take_stderr()) {
            cx.note(|| remove_padding(line));
        }
        let has_daemonized =
            supervisor.violations().any(|violation| violation == PolicyViolation::LeftBehind);
        let (code, description) = match status {
            RunStatus::Quiet => return,
            RunStatus::Ended(status) => match status.code() {
                Some(0) if has_daemonized => {
                    (Some(0), "exited and left processes in the background".to_owned())
                }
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
        };
        let exceeded_limit = matches!(status, RunStatus::Restless(_));
        self.program = None;
        self.host.advance(now);
        self.on_exit(
            Termination {
                node: cx.me(),
                command,
                time: VirtualTime::ZERO,
                code,
                description,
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
            disk_error.is_some_and(|time| clocks(cx).monotonic < time + DISK_ERROR_GRACE.0);
        if is_setup && exit.code == Some(0) {
            let result = self.start(true, cx);
            self.record_error(result);
        } else if Self::is_client(cx) && exit.code == Some(0) {
            self.cluster.progress.borrow_mut().finish = Some(cx.now());
        } else if !exit.exceeded_limit && (may_exit || follows_disk_error) {
            // Stopping is the safe response to a disk error (Rebello et al. 2020).
            cx.note(|| format!("[the server {}, and will be started again]", exit.description));
            cx.set_timer(Timer::Start, RESTART_DELAY);
        } else {
            // A node has only its local clock, so the `Recorder` sets `exit.time` when it observes this
            // violation.
            cx.report_violation("a command keeps running", exit.description.clone());
            self.cluster.progress.borrow_mut().termination.get_or_insert(exit);
        }
    }

    /// Runs the program if its sockets have changed, sends the host's packets and updates the network timer.
    fn finish_step(&mut self, cx: Cx<'_, '_>) {
        if self.host.has_events() {
            self.run(cx);
        }
        for packet in self.host.take_packets() {
            let index = packet.destination().to_bits() - FIRST_ADDRESS.to_bits();
            cx.send(NodeId::from_index(index as usize), packet);
        }
        let deadline = self.host.wakes_at();
        if std::mem::replace(&mut self.network_deadline, deadline) != deadline {
            set_deadline(Timer::Network, deadline, cx);
        }
    }
}

impl Replica for Machine {
    type Config = Rc<Cluster>;
    type Message = Packet;
    type Timer = Timer;
    /// A line of the history, which is appended so that the fingerprint covers it.
    type Record = String;

    fn boot(cluster: &Rc<Cluster>, _: Disk<'_, String>, cx: Cx<'_, '_>) -> Self {
        let host = cluster.hosts[cx.me().index()].clone();
        let mut machine =
            Self { cluster: Rc::clone(cluster), host, program: None, kills: 0, network_deadline: None };
        let result = machine.power_on(cx);
        machine.record_error(result);
        machine
    }

    fn on_client(&mut self, request: Request, cx: Cx<'_, '_>) {
        cx.refuse(request.id, Refusal::Unsupported);
    }

    fn on_message(&mut self, _: NodeId, packet: Packet, cx: Cx<'_, '_>) {
        self.host.receive(packet, clocks(cx));
        self.finish_step(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: Cx<'_, '_>) {
        match timer {
            Timer::Start => {
                let result = self.start(false, cx);
                self.record_error(result);
            }
            Timer::Program => self.run(cx),
            Timer::Network => {
                self.network_deadline = None;
                self.host.advance(clocks(cx));
            }
        }
        self.finish_step(cx);
    }

    fn on_operator(&mut self, _: OperatorCommand, cx: Cx<'_, '_>) {
        self.apply_faults(cx);
        self.finish_step(cx);
    }

    fn view(&self) -> View {
        View::default()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }
}
