//! Runs a program under the supervisor, and offers it the lockstep protocol.
//!
//! A program that accepts gets the same seed, clocks and steps as it would without the supervisor, which still enforces
//! its limits and runs any other threads. Any other program sees only an extra environment variable.

use std::process::Command;

use anachron_supervisor::{Clocks, DiskUse, RunStatus, StartError, Supervisor};

use super::session::{Breach, STEP, Session, Signal, setting};
use crate::runtime::disks::SimulatedDisk;
use crate::runtime::process::RunOutput;

/// The environment variable that holds the seed and the initial clocks.
const VARIABLE: &str = "ANACHRON_LOCKSTEP_OFFER";

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    /// The program has written neither the greeting nor a message.
    Offered,
    Declined,
    /// The program is in a step. That outlasts an instant if the program blocks in a system call.
    Busy,
    /// The program waits for a step, and has requested one at the given time.
    Idle(Option<u64>),
}

pub(crate) struct Supervised {
    pub(crate) supervisor: Supervisor,
    session: Session,
    state: State,
    pub(crate) breach: Option<Breach>,
    /// The use of the disk in the last step. Its lines exclude those of the lockstep protocol.
    pub(crate) disk_use: DiskUse,
}

impl Supervised {
    pub(crate) fn start(
        mut command: Command,
        disk: Option<&SimulatedDisk>,
        seed: u64,
        now: Clocks,
    ) -> Result<Self, StartError> {
        command.env(VARIABLE, setting(seed, now));
        let supervisor = match disk {
            Some(disk) => disk.start(command, seed, now)?,
            None => Supervisor::start(command, seed, now)?,
        };
        Ok(Self {
            supervisor,
            session: Session::default(),
            state: State::Offered,
            breach: None,
            disk_use: DiskUse::default(),
        })
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) {
        if self.session.has_greeted {
            self.session.input.extend(bytes);
        } else {
            self.supervisor.write(bytes);
        }
    }

    /// Runs the program until all of its threads are blocked.
    pub(crate) fn run(&mut self, now: Clocks) -> RunOutput {
        let mut stdout = Vec::new();
        self.disk_use = DiskUse::default();
        let status = loop {
            if matches!(self.state, State::Idle(_)) {
                self.supervisor.write(&self.session.start_step(now));
                self.state = State::Busy;
            }
            let status = self.supervisor.run(now);
            if !self.read_stdout(now, &mut stdout) || status != RunStatus::Quiet {
                break status;
            }
        };
        let requested = if let State::Idle(wake) = self.state { wake } else { None };
        let wakes_at = requested.into_iter().chain(self.supervisor.wakes_at(now)).min();
        RunOutput { status, stdout, stderr: self.supervisor.take_stderr(), wakes_at }
    }

    /// Moves the program's output to `stdout`, and returns whether the program has more input to read at this instant.
    fn read_stdout(&mut self, now: Clocks, stdout: &mut Vec<String>) -> bool {
        let disk_use = self.supervisor.take_disk_use();
        let mut lines = self.supervisor.take_stdout();
        let after_write = lines.split_off(disk_use.lines_before_write);
        let has_input = self.read_lines(lines, false, now, stdout);
        if self.disk_use.writes == 0 {
            self.disk_use.lines_before_write = stdout.len();
        }
        self.disk_use.writes += disk_use.writes;
        self.disk_use.syncs += disk_use.syncs;
        self.read_lines(after_write, has_input, now, stdout)
    }

    fn read_lines(
        &mut self,
        lines: Vec<String>,
        mut has_input: bool,
        now: Clocks,
        stdout: &mut Vec<String>,
    ) -> bool {
        for line in lines {
            if self.state == State::Declined {
                stdout.push(line);
                continue;
            }
            match self.session.read_line(line, stdout) {
                Some(Signal::Greeting) => {
                    self.supervisor.write(STEP);
                    (self.state, has_input) = (State::Busy, true);
                }
                Some(Signal::Idle(wake)) => {
                    self.state = State::Idle(self.session.wake_time(now, wake));
                    has_input = !self.session.input.is_empty();
                }
                Some(Signal::Breach(Breach::Unsupported(_))) => self.state = State::Declined,
                Some(Signal::Breach(breach)) => self.breach = Some(breach),
                None => {}
            }
        }
        has_input
    }
}
