//! Collects what a host's programs report outside their logs: the output of the Antithesis SDKs, crashes of child
//! processes, and sanitizer reports on a standard error that is redirected.
//!
//! An SDK needs a regular file, which some truncate after opening it. All processes therefore append to one memory file that
//! belongs to the host, and its contents are moved out before each opening. No restart or power loss can erase them.

use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::sys::signal::Signal;
use rustix::fs::{MemfdFlags, memfd_create};

use super::real_files::{proc_fd_path, to_errno};
use super::{Host, HostState};
use crate::diagnostics::find_reports;
use crate::linux::proc::sanitizer_log_paths;
use crate::linux::threads::Process;

/// The path of the file whose lines [`Host::take_sdk_output`] returns.
pub const SDK_OUTPUT: &str = "/dev/shm/sdk.jsonl";

/// The signals that mean a bug in the process. Others, such as `SIGTERM` and `SIGKILL`, are how servers stop their workers.
const CRASH_SIGNALS: [Signal; 7] = {
    use Signal::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP};
    [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP]
};

/// The amount of redirected standard error that is kept before it is searched for reports.
const MAX_REDIRECTED_BYTES: usize = 1 << 20;

/// The crash of a process other than a program's first.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ChildCrash {
    /// The name of the process.
    pub name: String,
    /// The name of the signal that terminated it, such as `SIGSEGV`.
    pub signal: &'static str,
    /// The monotonic time at which a disk fault had last made a system call fail.
    pub last_disk_error: Option<u64>,
}

#[derive(Default)]
pub(super) struct Reports {
    sdk_file: Option<File>,
    sdk_output: Vec<u8>,
    crashes: Vec<ChildCrash>,
    /// Redirected standard error that has not been searched yet.
    redirected: Vec<u8>,
    /// The lines of the reports that were found in it.
    report_lines: Vec<String>,
}

impl Reports {
    pub(super) fn add_redirected(&mut self, bytes: &[u8]) {
        self.redirected.extend(bytes);
        if self.redirected.len() > MAX_REDIRECTED_BYTES {
            self.search_redirected();
            self.redirected.truncate(MAX_REDIRECTED_BYTES / 2);
        }
    }

    fn search_redirected(&mut self) {
        let Some(end) = memchr::memrchr(b'\n', &self.redirected) else { return };
        let text = String::from_utf8_lossy(&self.redirected[..end]);
        let reports = find_reports(&text.lines().collect::<Vec<_>>()).into_iter();
        self.report_lines
            .extend(reports.filter(|report| report.kind.is_bug()).flat_map(|report| report.lines));
        self.redirected.drain(..=end);
    }

    fn drain_sdk_file(&mut self) -> io::Result<()> {
        let Some(file) = &mut self.sdk_file else { return Ok(()) };
        if file.read_to_end(&mut self.sdk_output)? > 0 {
            file.set_len(0)?;
            file.rewind()?;
        }
        Ok(())
    }

    /// Returns the real path to open, for appending, in place of [`SDK_OUTPUT`].
    pub(super) fn sdk_path(&mut self) -> Result<PathBuf, Errno> {
        self.drain_sdk_file().map_err(to_errno)?;
        let file = match self.sdk_file.take() {
            Some(file) => file,
            None => memfd_create("sdk", MemfdFlags::CLOEXEC).map_err(|_| Errno::EMFILE)?.into(),
        };
        Ok(proc_fd_path(self.sdk_file.insert(file)))
    }
}

/// Returns whether a sanitizer would write the process's reports to this file, `LOG_PATH.PID`, where nothing would read them.
pub(super) fn is_sanitizer_log(process: &Process, path: &Path) -> bool {
    let name = path.to_string_lossy();
    if !name.contains(&format!(".{}", process.virtual_pid)) {
        return false;
    }
    sanitizer_log_paths(process.id).iter().any(|prefix| name.starts_with(&format!("{prefix}.")))
}

impl HostState {
    /// Records the end of a child process, if its wait status is that of a crash.
    pub(super) fn record_child_status(&mut self, name: String, status: i32) {
        if let Some(signal) = CRASH_SIGNALS.into_iter().find(|&signal| signal as i32 == status & 0x7f) {
            let crash = ChildCrash { name, signal: signal.as_str(), last_disk_error: self.disk.last_error };
            self.reports.crashes.push(crash);
        }
    }
}

impl Host {
    /// Returns the complete lines that programs have written to [`SDK_OUTPUT`] since the last call.
    ///
    /// # Errors
    /// Fails if the real file cannot be read.
    pub fn take_sdk_output(&self) -> io::Result<Vec<String>> {
        let reports = &mut self.lock().reports;
        reports.drain_sdk_file()?;
        let end = reports.sdk_output.iter().rposition(|&byte| byte == b'\n').map_or(0, |last| last + 1);
        let complete: Vec<u8> = reports.sdk_output.drain(..end).collect();
        Ok(String::from_utf8_lossy(&complete).lines().map(str::to_owned).collect())
    }

    /// Returns the last line of [`SDK_OUTPUT`], if it has no newline. Call this after [`take_sdk_output`](Self::take_sdk_output),
    /// once the program that was writing it has ended.
    pub fn take_unfinished_sdk_output(&self) -> Option<String> {
        let rest = std::mem::take(&mut self.lock().reports.sdk_output);
        (!rest.is_empty()).then(|| String::from_utf8_lossy(&rest).into_owned())
    }

    /// Returns the lines of the sanitizer reports that programs have written to a redirected standard error since the last call.
    pub fn take_redirected_reports(&self) -> Vec<String> {
        let reports = &mut self.lock().reports;
        reports.search_redirected();
        std::mem::take(&mut reports.report_lines)
    }

    /// Returns the child processes that have crashed since the last call.
    pub fn take_child_crashes(&self) -> Vec<ChildCrash> {
        std::mem::take(&mut self.lock().reports.crashes)
    }
}
