//! The differences between supervising a node program and a program on a [host](super::host).

use crate::MAX_SYSCALLS;

/// The CPUs that every program sees, as a mask for `sched_getaffinity`.
pub(crate) const CPU_MASK: u64 = 0b11;

/// A column of the [table of system calls](super::table).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Node,
    Host,
}

#[derive(Clone, Copy)]
#[allow(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub(crate) struct Policy {
    pub(crate) mode: Mode,
    /// The limit on intercepted calls in one call to `Supervisor::run`.
    pub(crate) max_syscalls: u64,
    /// Whether the supervisor is the real parent of every process, and so sends `SIGCHLD` and stops processes itself.
    pub(crate) owns_processes: bool,
    /// Whether every write is intercepted. The output pipes are then drained between writes. Otherwise they are enlarged, which
    /// counts towards a quota that all of a user's pipes share.
    pub(crate) intercepts_writes: bool,
    /// Whether the first write to standard output ends a startup phase, in which threads run in a fixed order and may compute
    /// for longer. A runtime reads real caches and temporary directories in that phase, so its calls differ between runs.
    pub(crate) has_startup_phase: bool,
    /// Whether the CPU-time clocks advance only when they are read, instead of following the monotonic clock.
    pub(crate) separates_cpu_time: bool,
    /// Whether a thread that makes many calls without blocking is assumed to busy-wait.
    pub(crate) delays_busy_threads: bool,
    /// Whether to apply the patches in `go.rs` and `mutex_loops.rs`.
    pub(crate) patches_runtimes: bool,
    /// Whether the program sees a host's user instead of the real one.
    pub(crate) hides_user: bool,
    /// Whether the seed preempts threads that could continue.
    pub(crate) preempts: bool,
    /// Whether a [sampler](super::sampler) chooses time slices and stalls. It ignores Go's standard library.
    pub(crate) samples_calls: bool,
    /// The virtual time for which a thread may [spin](super::spin_loops) on memory that does not change, in nanoseconds.
    pub(crate) max_spin_ns: u64,
    /// Whether to record the [stack](super::stack) of a thread that is killed for never blocking.
    pub(crate) records_stack: bool,
    /// Whether a sync lasts until the caller completes it, instead of for a random time.
    pub(crate) delegates_syncs: bool,
}

impl Policy {
    pub(crate) const NODE: Self = Self {
        mode: Mode::Node,
        max_syscalls: MAX_SYSCALLS,
        owns_processes: false,
        intercepts_writes: false,
        has_startup_phase: true,
        separates_cpu_time: false,
        delays_busy_threads: false,
        patches_runtimes: false,
        hides_user: false,
        preempts: true,
        samples_calls: false,
        max_spin_ns: 1_000_000_000,
        records_stack: false,
        delegates_syncs: false,
    };

    pub(crate) const HOST: Self = Self {
        mode: Mode::Host,
        // File accesses are intercepted too.
        max_syscalls: 10 * MAX_SYSCALLS,
        owns_processes: true,
        intercepts_writes: true,
        has_startup_phase: false,
        separates_cpu_time: true,
        delays_busy_threads: true,
        patches_runtimes: true,
        hides_user: true,
        preempts: false,
        samples_calls: true,
        // A correct server may poll a queue for as long as it is idle.
        max_spin_ns: u64::MAX,
        records_stack: true,
        delegates_syncs: false,
    };

    /// A node program that needs a host only for its disk. Its threads are preempted as those of other node programs are.
    pub(crate) const NODE_ON_HOST: Self = Self {
        has_startup_phase: true,
        preempts: true,
        samples_calls: false,
        delegates_syncs: true,
        max_syscalls: Self::NODE.max_syscalls,
        max_spin_ns: Self::NODE.max_spin_ns,
        ..Self::HOST
    };
}
