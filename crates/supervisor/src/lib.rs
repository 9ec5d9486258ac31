//! A supervisor that runs one program in virtual time, including its threads and timers.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! ```no_run
//! use std::process::Command;
//! use anachron_supervisor::Clocks;
//! use anachron_supervisor::RunStatus;
//! use anachron_supervisor::Supervisor;
//!
//! let mut now = Clocks { monotonic: 1_000_000_000, wall: 1_767_225_600_000_000_000 };
//! let mut command = Command::new("sleep");
//! command.arg("60");
//! let mut supervisor = Supervisor::start(command, 17, now)?;
//! assert_eq!(supervisor.run(now), RunStatus::Quiet);
//! let minute = supervisor.wakes_at(now).expect("the program is asleep") - now.monotonic;
//! now.monotonic += minute;
//! // No real time has passed.
//! assert!(matches!(supervisor.run(now), RunStatus::Ended(status) if status.success()));
//! # Ok::<(), anachron_supervisor::StartError>(())
//! ```
//!
//! # Guarantees
//!
//! - The program runs unmodified and may be written in any language. The supervisor intercepts the system
//!   calls that block, wake threads, read the time, set timers or return randomness. It uses seccomp user
//!   notification, which needs no privileges.
//! - Only one thread runs at a time, and the clocks advance only when the caller sets them or the program reads them. The
//!   same program, seed, input and clock values therefore produce the same output, even on a busy machine.
//! - The seed determines the order of threads and the points at which they are preempted: system calls, clock reads and, in
//!   compiled programs and CPython, function calls. On a `Host`, the caller must enable this.
//! - No real packet is sent or received. A standalone program can create and bind Internet sockets, but they never reach a
//!   peer. A program that runs on a `Host` gets a simulated network, and a disk that can lose power.
//! - [`run`](Supervisor::run) returns in bounded time, and dropping the supervisor kills all of the program's
//!   processes.
//!
//! # Limitations
//!
//! The supervisor is not a security boundary: the program runs with the user's privileges, and can use any of
//! the user's files. A run may differ on another machine or with another version of the program.
//!
//! The `rdrand` and `rdseed` instructions are not intercepted, except in libstdc++'s `std::random_device`. A race
//! is not found if its window contains none of the preemption points.
//!
//! The supervisor requires Linux 5.9 or later on x86-64. [`check_support`] tells whether it works on a machine, and why not.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | The class and handler of each system call | `linux/table.rs`, from which `filter.rs` is derived |
//! | System call emulation | `linux/syscalls.rs`, `futex.rs`, `poll.rs`, `reads.rs`, `signals.rs`, `sockets.rs` and `timers.rs` |
//! | The differences between node programs and hosts | `linux/policy.rs` |
//! | Starting a program | `linux/startup.rs` |
//! | The main loop and process exit | `linux/supervisor.rs` |
//! | Networks, disks and process trees for servers | `linux/host.rs` |
//! | Thread scheduling and preemption | `linux/scheduler.rs`, `linux/sampler.rs`, `linux/call_counter.rs` |
//! | Threads that spin without system calls | `linux/spin_loops.rs`, `linux/loop_trace.rs`, `linux/stack.rs` |
//! | Virtual clocks | `linux/clock.rs`, `linux/exec.rs` |
//! | Patches to machine code | `linux/patches.rs`, then `cycles.rs`, `random_device.rs`, `go.rs` and `mutex_loops.rs` |
//! | Sanitizer reports and stack traces in a log | `diagnostics.rs` |
//! | All `unsafe` code | `linux/kernel.rs` |

use std::ops::Range;
use std::path::PathBuf;
use std::process::{Command, ExitStatus};
use std::sync::OnceLock;
use std::{fmt, io};

use anachron_vocabulary::Diagnostic;

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
pub use linux::{
    ChildCrash, DATA_DIRECTORY, DiskFaults, DiskImage, Host, Packet, PacketEncoder, PowerLossMode,
    SDK_OUTPUT, Supervisor, Usage,
};

#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
mod unsupported;
#[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
pub use unsupported::Supervisor;

pub mod diagnostics;
pub mod environment;

/// The values of a program's clocks, in nanoseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Clocks {
    /// The monotonic clock.
    pub monotonic: u64,
    /// The wall clock, as time since the Unix epoch.
    pub wall: u64,
}

/// The state of a program once it can make no more progress at the current virtual time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RunStatus {
    /// Every thread is blocked, waiting for input or for time to pass.
    Quiet,
    /// The program exited.
    Ended(ExitStatus),
    /// The program was killed because it exceeded a limit without becoming idle.
    Restless(KillReason),
}

/// The reason the supervisor killed a program.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum KillReason {
    /// It used too much CPU time: [10 seconds](CPU_LIMIT_SECS) without an intercepted system call, or 10 seconds without
    /// becoming idle. The latter limit is one minute for a program that runs on a host or has not written any output yet.
    Computes,
    /// It made more than [200,000](MAX_SYSCALLS) intercepted system calls without becoming idle. The limit is ten times
    /// as high on a host.
    Calls,
    /// It wrote more than [64 MiB](MAX_OUTPUT_BYTES) without becoming idle.
    Writes,
    /// It made no progress for [one minute](STALL_LIMIT_SECS).
    Stuck,
}

/// What a node program has done to its simulated disk.
#[derive(Clone, Copy, Default, Debug)]
#[non_exhaustive]
pub struct DiskUse {
    /// The number of writes to files.
    pub writes: u64,
    /// The number of lines of standard output that precede the first write.
    pub lines_before_write: usize,
    /// The number of syncs that have started.
    pub syncs: u64,
}

/// A way to corrupt a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Damage {
    /// One bit changes.
    BitFlip,
    /// The file loses its end.
    Truncation,
    /// One page reverts to earlier contents, as after writes that the disk has acknowledged and lost.
    StaleBlock,
}

/// The system calls at which a crash of a host can be aimed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum CrashPoint {
    /// After any intercepted call.
    Call,
    /// Before a write to a file on the disk.
    Write,
    /// Before a sync completes.
    Sync,
    /// After a file or directory is created, renamed or removed.
    Rename,
    /// After a send to another host.
    Send,
    /// After such a send, while a recent change to the disk is not durable.
    UnsyncedSend,
    /// After a write to a file on the disk.
    Written,
}

/// A change to a host's disk that a power loss has undone.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum LostChange {
    /// A write of these bytes of a file. Paths are relative to `$DATA`, or else absolute in the host's root.
    Write(PathBuf, Range<u64>),
    /// A change of a file's length to this value.
    Resize(PathBuf, u64),
    /// The creation of a file or directory.
    Creation(PathBuf),
    /// The removal of a file or directory.
    Removal(PathBuf),
    /// A rename from the first path to the second.
    Rename(PathBuf, PathBuf),
}

impl LostChange {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    fn paths(&mut self) -> Vec<&mut PathBuf> {
        match self {
            Self::Write(path, _) | Self::Resize(path, _) | Self::Creation(path) | Self::Removal(path) => {
                vec![path]
            }
            Self::Rename(from, to) => vec![from, to],
        }
    }
}

impl fmt::Display for LostChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Write(path, bytes) => write!(f, "bytes {bytes:?} of {}", path.display()),
            Self::Resize(path, size) => write!(f, "the resizing of {} to {size} bytes", path.display()),
            Self::Creation(path) => write!(f, "the creation of {}", path.display()),
            Self::Removal(path) => write!(f, "the removal of {}", path.display()),
            Self::Rename(from, to) => write!(f, "the renaming of {} to {}", from.display(), to.display()),
        }
    }
}

/// The default limit on CPU time between intercepted system calls, in seconds.
pub const CPU_LIMIT_SECS: u64 = 10;
/// The maximum number of intercepted system calls in one call to [`Supervisor::run`]. A program on a host may make ten times
/// as many.
pub const MAX_SYSCALLS: u64 = 200_000;
/// The maximum number of bytes that a program may write in one call to [`Supervisor::run`]. Standard error also
/// adds up over the calls in which the program busy-waits.
pub const MAX_OUTPUT_BYTES: usize = 64 << 20;

/// The least number of bytes with which a line counts towards [`MAX_OUTPUT_BYTES`], because it takes about that much memory.
pub const MIN_LINE_BYTES: usize = 64;

/// Makes further threads share glibc's existing heaps. Otherwise, each reserves 64 MiB of address space.
pub fn share_heaps() {
    #[cfg(all(target_os = "linux", target_arch = "x86_64", target_env = "gnu"))]
    linux::kernel::share_heaps();
}
/// The time for which a program may stall outside the supervisor's control, in seconds of real time.
pub const STALL_LIMIT_SECS: u64 = 60;
/// The maximum number of threads across all of a program's processes.
pub const MAX_THREADS: usize = 1_000;

/// Program behaviour that the supervisor denied or cleaned up after.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum PolicyViolation {
    /// The program tried to open a connection or send a datagram.
    Socket,
    /// The program tried to exceed the [thread limit](MAX_THREADS).
    Threads,
    /// The program left processes running when it exited. They were killed.
    LeftBehind,
}

/// An error from starting a program.
#[derive(Debug)]
pub enum StartError {
    /// Supervision is unavailable on this machine, for the given reason.
    NoCell(Diagnostic),
    /// The layout of this kernel's vDSO is not recognized, so its clock functions cannot be replaced.
    Clocks,
    /// The program could not be executed.
    Program(io::Error),
}

impl StartError {
    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::NoCell(reason) => reason.clone().within("programs can't run in virtual time here"),
            Self::Clocks => Diagnostic::new("cannot replace the clock functions in this kernel's vDSO")
                .with_hint("this is a bug in Anachron; please report it with the output of `uname -r`"),
            // The error of a thread that cannot start has a hint.
            Self::Program(error) => {
                match error.get_ref().and_then(|inner| inner.downcast_ref::<Diagnostic>()) {
                    Some(problem) => problem.clone().within("cannot start the program"),
                    None => format!("cannot start the program: {error}").into(),
                }
            }
        }
    }
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.diagnostic().fmt(f)
    }
}

impl std::error::Error for StartError {}

/// Checks that programs can run in virtual time on this machine. The first call starts a shell, and later ones repeat its result.
///
/// # Errors
/// Returns [`StartError::NoCell`] or [`StartError::Clocks`], with the cause and a hint.
pub fn check_support() -> Result<(), StartError> {
    static RESULT: OnceLock<Result<(), StartError>> = OnceLock::new();
    let probe = || {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", ":"]);
        Supervisor::start(shell, 0, Clocks { monotonic: 0, wall: 0 }).map(drop)
    };
    match RESULT.get_or_init(probe) {
        Err(StartError::NoCell(reason)) => Err(StartError::NoCell(reason.clone())),
        Err(StartError::Clocks) => Err(StartError::Clocks),
        // A missing shell is detected only after the supervisor has intercepted its `exec`.
        Ok(()) | Err(StartError::Program(_)) => Ok(()),
    }
}
