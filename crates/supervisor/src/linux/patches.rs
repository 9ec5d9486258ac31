//! Decides when a program's machine code is patched, and reports the patches that do not apply.
//!
//! The patches recognize code by its bytes, so a new release of Go or glibc may defeat one.
//!
//! The output then names the program and the consequence. Abseil, which V8 includes, is made deterministic in an executable, but
//! not in a shared library.

use std::fs;
use std::io;

use crate::Supervisor;
use crate::linux::call_counter::CallCounter;
use crate::linux::random_device::LibraryPatch;
use crate::linux::{cycles, go, host, mutex_loops, proc};

/// The state of the patches in an address space. `fork` copies it, and `exec` resets it.
#[derive(Clone, Copy, Default)]
pub(crate) struct Patches {
    has_started: bool,
    has_had_threads: bool,
    /// Whether the program is written in Go, and [its round trips are reduced](go).
    pub(crate) is_go: bool,
    pub(crate) library: LibraryPatch,
    pub(crate) call_counter: CallCounter,
}

impl Supervisor {
    /// Returns what the user should know about the supervision since the last call: the patches that could not be applied, and
    /// the threads that have spun for long or in a way that may not replay.
    pub fn take_limitations(&mut self) -> Vec<String> {
        std::mem::take(&mut self.limitations)
    }

    /// Applies the patches that are due before a call of `thread` is handled.
    pub(crate) fn patch_before_call(&mut self, thread: u32) {
        let Ok(process) = self.threads.process_of(thread) else { return };
        let id = process.id;
        process.patches.library.retry(id);
        if std::mem::replace(&mut process.patches.has_started, true) {
            return;
        }
        if self.policy.hides_user {
            host::hide_user(id);
        }
        process.patches.is_go = self.policy.patches_runtimes && go::is_go_program(id);
        if process.patches.is_go {
            self.check_patch(id, go::install_stub(id), "Go's system calls", "it runs more slowly");
        }
        self.check_patch(id, cycles::hide_counter(id), "the use of the cycle counter", "it may not replay");
        // A host redirects these files to standard error.
        if self.host.is_none()
            && let Some(prefix) = proc::sanitizer_log_paths(id).first()
        {
            self.limitations.push(format!("sanitizer reports go to the files `{prefix}.*`, which the test does not read; remove `log_path` from the script that starts the node"));
        }
    }

    /// Applies the patches that are due before `thread` creates another.
    pub(crate) fn patch_before_thread(&mut self, thread: u32) {
        if let Ok(process) = self.threads.process_of(thread)
            && !std::mem::replace(&mut process.patches.has_had_threads, true)
            && self.policy.patches_runtimes
        {
            let (id, consequence) = (process.id, "a thread that polls under a mutex may not yield");
            self.check_patch(id, mutex_loops::count_locks(id), "glibc's mutexes", consequence);
        }
    }

    /// Reports a patch unless `result` is `Ok(true)` or the process has been killed.
    pub(crate) fn check_patch(
        &mut self,
        process: u32,
        result: io::Result<bool>,
        target: &str,
        consequence: &str,
    ) {
        if !result.unwrap_or(false)
            && let Ok(program) = fs::read_link(format!("/proc/{process}/exe"))
        {
            let name = program.file_name().unwrap_or_default().display();
            self.limitations.push(format!("cannot patch {target} in `{name}`, so {consequence}"));
        }
    }
}
