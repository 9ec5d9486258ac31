//! A common interface to programs that run in virtual time or in real time.

use std::process::Command;

use anachron_supervisor::{Clocks, DiskUse, RunStatus, StartError, Supervisor};

use crate::runtime::disks::SimulatedDisk;
use crate::runtime::live::{Live, Recording};
use crate::runtime::lockstep::{Breach, Interrupt, Lockstep, Supervised};

/// The process of a node program.
pub(crate) enum Process {
    Supervised(Box<Supervised>),
    Lockstep(Box<Lockstep>),
    Live(Live),
}

/// The result of running a program at one instant.
pub(crate) struct RunOutput {
    pub(crate) status: RunStatus,
    /// The lines written to standard output.
    pub(crate) stdout: Vec<String>,
    /// The lines written to standard error.
    pub(crate) stderr: Vec<String>,
    /// The monotonic time at which the program must run again.
    pub(crate) wakes_at: Option<u64>,
}

impl Process {
    /// Starts a program, in real time if a `recording` is given, and else in lockstep if that is. `incarnation` is its key in the recording: the node's
    /// name and number of earlier starts.
    pub(crate) fn start(
        command: Command,
        disk: Option<&SimulatedDisk>,
        recording: Option<&Recording>,
        lockstep: Option<Interrupt>,
        incarnation: (String, usize),
        seed: u64,
        now: Clocks,
    ) -> Result<Self, StartError> {
        match (recording, lockstep) {
            (None, Some(interrupt)) => Lockstep::start(command, seed, now, interrupt)
                .map(|lockstep| Self::Lockstep(Box::new(lockstep)))
                .map_err(StartError::Program),
            (None, None) => {
                Supervised::start(command, disk, seed, now).map(|process| Self::Supervised(Box::new(process)))
            }
            (Some(recording), _) => {
                Live::start(command, recording, incarnation).map(Self::Live).map_err(StartError::Program)
            }
        }
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) {
        match self {
            Self::Supervised(process) => process.write(bytes),
            Self::Lockstep(lockstep) => lockstep.write(bytes),
            Self::Live(live) => live.write(bytes),
        }
    }

    /// Runs the program at `now`. With `reduce_cpu_limit`, it is killed after one second of uninterrupted
    /// computation.
    pub(crate) fn run(&mut self, now: Clocks, reduce_cpu_limit: bool) -> RunOutput {
        match self {
            Self::Supervised(process) => {
                if reduce_cpu_limit {
                    process.supervisor.set_cpu_limit(1);
                }
                process.run(now)
            }
            Self::Lockstep(lockstep) => lockstep.run(now, reduce_cpu_limit),
            Self::Live(live) => live.run(now.monotonic),
        }
    }

    /// Returns what the last step has done to the simulated disk.
    pub(crate) fn disk_use(&self) -> DiskUse {
        if let Self::Supervised(process) = self { process.disk_use } else { DiskUse::default() }
    }

    /// Returns the supervisor of the process, unless it runs without one.
    pub(crate) fn supervisor(&mut self) -> Option<&mut Supervisor> {
        if let Self::Supervised(process) = self { Some(&mut process.supervisor) } else { None }
    }

    /// Returns the text after the last newline of standard output and of standard error, if there is any.
    pub(crate) fn take_unfinished_lines(&mut self) -> [Option<String>; 2] {
        match self {
            Self::Supervised(process) => process.supervisor.take_unfinished_lines(),
            Self::Lockstep(lockstep) => [None, lockstep.take_partial_line()],
            Self::Live(_) => [None, None],
        }
    }

    /// Returns the departure from the lockstep protocol that ended the last step, if any.
    pub(crate) fn take_breach(&mut self) -> Option<Breach> {
        match self {
            Self::Supervised(process) => process.breach.take(),
            Self::Lockstep(lockstep) => lockstep.breach.take(),
            Self::Live(_) => None,
        }
    }
}
