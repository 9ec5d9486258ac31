//! Holds a process at one of its system calls, so that a debugger can see it before it exits.
//!
//! Which exit ends a run is known only afterwards. One run therefore finds the number of the call, and a replay stops there.

use std::fs;

use super::{Host, HostState};

#[derive(Default)]
pub(super) struct Breakpoint {
    /// The number of the call at which to stop.
    target: u64,
    calls: u64,
    /// The number of the latest call of a process other than a shell, which usually just passes a failure on.
    last_program_call: Option<u64>,
    held_process: Option<u32>,
}

impl Host {
    /// Starts to count the host's system calls, and makes the one with this number, and all later ones, block forever.
    pub fn set_breakpoint(&self, call: u64) {
        self.lock().breakpoint = Some(Breakpoint { target: call, ..Breakpoint::default() });
    }

    /// Returns the number of the latest call that has been counted. Those of shells matter only if there are no others.
    pub fn last_call(&self) -> Option<u64> {
        self.lock()
            .breakpoint
            .as_ref()
            .map(|breakpoint| breakpoint.last_program_call.unwrap_or(breakpoint.calls))
    }

    /// Returns the real ID of the process that has reached the breakpoint.
    pub fn held_process(&self) -> Option<u32> {
        self.lock().breakpoint.as_ref()?.held_process
    }
}

impl HostState {
    /// Counts a call of a process. Returns whether it must block.
    pub(crate) fn holds(&mut self, process: u32) -> bool {
        let is_shell =
            self.breakpoint.is_some() && fs::read_link(format!("/proc/{process}/exe")).ok() == self.shell();
        let Some(breakpoint) = &mut self.breakpoint else { return false };
        breakpoint.calls += 1;
        if !is_shell {
            breakpoint.last_program_call = Some(breakpoint.calls);
        }
        if breakpoint.calls == breakpoint.target {
            breakpoint.held_process = Some(process);
        }
        breakpoint.held_process.is_some()
    }
}
