//! A stub for unsupported platforms. `start` always fails, so the other methods are unreachable.

use std::convert::Infallible;
use std::process::Command;

use anachron_vocabulary::Diagnostic;

use crate::{Clocks, DiskUse, PolicyViolation, RunStatus, StartError};

/// Runs a program in virtual time. Not supported on this platform.
#[derive(Debug)]
pub struct Supervisor(Infallible);

#[allow(clippy::missing_errors_doc, missing_docs)]
impl Supervisor {
    pub fn start(command: Command, seed: u64, now: Clocks) -> Result<Self, StartError> {
        let _ = (command, seed, now);
        let hint = if !cfg!(target_arch = "x86_64") {
            "use an x86-64 machine, such as a CI runner; an emulated x86-64 container does not work"
        } else if cfg!(windows) {
            "use the Linux build in WSL2"
        } else {
            "use a Linux container or virtual machine"
        };
        Err(StartError::NoCell(Diagnostic::new("this requires Linux on x86-64").with_hint(hint)))
    }

    pub fn set_cpu_limit(&mut self, _: u64) {
        match self.0 {}
    }

    pub fn write(&mut self, _: &[u8]) {
        match self.0 {}
    }

    pub fn run(&mut self, _: Clocks) -> RunStatus {
        match self.0 {}
    }

    pub fn wakes_at(&self, _: Clocks) -> Option<u64> {
        match self.0 {}
    }

    pub fn suppress_stalls(&mut self, _: u64) {
        match self.0 {}
    }

    pub fn is_delayed(&self) -> bool {
        match self.0 {}
    }

    pub fn hurry(&mut self, _: bool) {
        match self.0 {}
    }

    pub fn may_have_work(&mut self) -> bool {
        match self.0 {}
    }

    pub fn is_stalled(&self) -> bool {
        match self.0 {}
    }

    pub fn take_disk_use(&mut self) -> DiskUse {
        match self.0 {}
    }

    pub fn complete_sync(&mut self) {
        match self.0 {}
    }

    pub fn describe_threads(&self) -> Vec<String> {
        match self.0 {}
    }

    pub fn take_stdout(&mut self) -> Vec<String> {
        match self.0 {}
    }

    pub fn take_stderr(&mut self) -> Vec<String> {
        match self.0 {}
    }

    pub fn take_unfinished_lines(&mut self) -> [Option<String>; 2] {
        match self.0 {}
    }

    pub fn violations(&self) -> impl Iterator<Item = PolicyViolation> {
        match self.0 {}
        #[allow(unreachable_code)]
        std::iter::empty()
    }

    pub fn take_limitations(&mut self) -> Vec<String> {
        match self.0 {}
    }

    pub fn syscall_count(&self) -> u64 {
        match self.0 {}
    }
}
