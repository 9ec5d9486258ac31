//! The seccomp filter, which intercepts system calls that block, wake threads, read the time, set timers,
//! return randomness or process IDs, write output, create or end threads, send signals, reach the network or
//! leave the process group.
//!
//! On a [host](super::host), it also intercepts the calls that use sockets, change or describe files, or describe the machine.
//!
//! A few unsupported calls fail with `ENOSYS`. All others go directly to the kernel, at full speed.

mod host_calls;

use libc::sock_filter;

use crate::linux::host::{DATA_FD, LIFELINE_FD};
use crate::linux::kernel::STARTUP_WRITE_MARK;
use host_calls::OTHER_HOST_CALLS;
pub(crate) use host_calls::{
    ENTRY_CALLS, FALLBACK_CALLS, IGNORED_CALLS, SYNC_CALLS, SYSTEM_INFO_CALLS, UNSUPPORTED_CALLS, WRITE_CALLS,
};

/// The call that a thread makes when its time slice ends. Linux reserves this number but does not implement it.
pub(crate) const SYS_PREEMPT: i64 = libc::SYS_tuxcall;

/// Calls that wait for one of several file descriptors to become ready.
pub(crate) const POLL_CALLS: &[i64] = &[
    libc::SYS_epoll_wait,
    libc::SYS_epoll_pwait,
    libc::SYS_epoll_pwait2,
    libc::SYS_poll,
    libc::SYS_ppoll,
    libc::SYS_select,
    libc::SYS_pselect6,
];

/// Calls that read from one file or socket, or accept a connection.
pub(crate) const READ_CALLS: &[i64] = &[
    libc::SYS_read,
    libc::SYS_readv,
    libc::SYS_pread64,
    libc::SYS_preadv,
    libc::SYS_recvfrom,
    libc::SYS_recvmsg,
    libc::SYS_accept,
    libc::SYS_accept4,
];

/// Calls that manage timers.
pub(crate) const TIMER_CALLS: &[i64] = &[
    libc::SYS_alarm,
    libc::SYS_setitimer,
    libc::SYS_getitimer,
    libc::SYS_timer_create,
    libc::SYS_timer_settime,
    libc::SYS_timer_gettime,
    libc::SYS_timer_getoverrun,
    libc::SYS_timer_delete,
    libc::SYS_timerfd_create,
    libc::SYS_timerfd_settime,
    libc::SYS_timerfd_gettime,
];

/// Calls that could reach the network, or reveal a port that the kernel has chosen.
pub(crate) const SOCKET_CALLS: &[i64] = &[
    libc::SYS_socket,
    libc::SYS_bind,
    libc::SYS_listen,
    libc::SYS_connect,
    libc::SYS_getsockname,
    libc::SYS_setsockopt,
    libc::SYS_sendto,
    libc::SYS_sendmsg,
    libc::SYS_sendmmsg,
];

/// The other calls that are always intercepted.
const INTERCEPTED: &[i64] = &[
    // Clocks. Programs use the first three only if they bypass the vDSO or exhaust their budget of reads (see `clock.rs`).
    libc::SYS_clock_gettime,
    libc::SYS_gettimeofday,
    libc::SYS_time,
    libc::SYS_times,
    libc::SYS_getrusage,
    // Blocking.
    libc::SYS_nanosleep,
    libc::SYS_clock_nanosleep,
    libc::SYS_futex,
    libc::SYS_pause,
    libc::SYS_rt_sigsuspend,
    libc::SYS_rt_sigtimedwait,
    libc::SYS_wait4,
    libc::SYS_waitid,
    libc::SYS_sched_yield,
    SYS_PREEMPT,
    // Randomness and other sources of nondeterminism.
    libc::SYS_getrandom,
    libc::SYS_getpid,
    libc::SYS_getppid,
    libc::SYS_gettid,
    libc::SYS_sched_getaffinity,
    // Thread and process lifecycle. A new thread usually starts with `set_robust_list` or `rseq`, and stops there until it is
    // scheduled.
    libc::SYS_clone,
    libc::SYS_fork,
    libc::SYS_vfork,
    libc::SYS_execve,
    libc::SYS_execveat,
    libc::SYS_exit,
    libc::SYS_exit_group,
    libc::SYS_set_robust_list,
    libc::SYS_rseq,
    // Signals.
    libc::SYS_kill,
    libc::SYS_tkill,
    libc::SYS_tgkill,
    // Ways to leave the process group.
    libc::SYS_setsid,
    libc::SYS_setpgid,
];

/// Calls that are intercepted only for some file descriptors: the call, the index of its argument, and the
/// descriptors.
const INTERCEPTED_ON_FDS: &[(i64, u32, &[u32])] = &[
    // Output is a point at which to switch threads.
    (libc::SYS_write, 0, &[1, 2]),
    (libc::SYS_writev, 0, &[1, 2]),
    // Ways to replace standard input.
    (libc::SYS_close, 0, &[0]),
    (libc::SYS_close_range, 0, &[0]),
    (libc::SYS_dup2, 1, &[0]),
    (libc::SYS_dup3, 1, &[0]),
];

/// System calls that fail with `ENOSYS`. They are newer alternatives to other calls, which programs fall back
/// to.
const ENOSYS_CALLS: &[i64] = &[
    libc::SYS_clone3,
    libc::SYS_io_uring_setup,
    libc::SYS_futex_waitv,
    454, // futex_wake
    455, // futex_wait
    456, // futex_requeue
];

/// Offsets in `seccomp_data` of the system call number, the architecture and the low half of the first
/// argument.
const NUMBER_OFFSET: u32 = 0;
const ARCH_OFFSET: u32 = 4;
const FIRST_ARGUMENT_OFFSET: u32 = 16;
/// `AUDIT_ARCH_X86_64`
const X86_64: u32 = 0xc000_003e;

/// The calls that could close or replace standard input or the file descriptors that a host reserves. On a host, this table is
/// used instead of [`INTERCEPTED_ON_FDS`].
const INTERCEPTED_ON_HOST_FDS: &[(i64, u32, &[u32])] = {
    const RESERVED: &[u32] = &[0, DATA_FD.cast_unsigned(), LIFELINE_FD.cast_unsigned()];
    &[
        (libc::SYS_close, 0, RESERVED),
        (libc::SYS_fcntl, 0, RESERVED),
        (libc::SYS_dup2, 1, RESERVED),
        (libc::SYS_dup3, 1, RESERVED),
    ]
};

const NOTIFY: u32 = libc::SECCOMP_RET_USER_NOTIF;
const ALLOW: u32 = libc::SECCOMP_RET_ALLOW;

/// Builds the filter as a BPF program.
pub(crate) fn filter(is_on_host: bool) -> Vec<sock_filter> {
    let enosys = libc::SECCOMP_RET_ERRNO | libc::ENOSYS.cast_unsigned();
    let mut filter =
        vec![load(ARCH_OFFSET), skip_unless(X86_64, 1), skip(1), ret(enosys), load(NUMBER_OFFSET)];
    if is_on_host {
        filter.extend(host_rules());
    }
    for &call in ENOSYS_CALLS {
        filter.extend([skip_unless(number(call), 1), ret(enosys)]);
    }
    for call in [READ_CALLS, POLL_CALLS, INTERCEPTED, TIMER_CALLS, SOCKET_CALLS].concat() {
        filter.extend([skip_unless(number(call), 1), ret(NOTIFY)]);
    }
    for &(call, argument, fds) in if is_on_host { INTERCEPTED_ON_HOST_FDS } else { INTERCEPTED_ON_FDS } {
        filter.push(skip_unless(number(call), 2 * fds.len() as u8 + 2));
        filter.push(load_argument(argument));
        filter.extend(fds.iter().flat_map(|&fd| [skip_unless(fd, 1), ret(NOTIFY)]));
        filter.push(ret(ALLOW));
    }
    filter.push(ret(ALLOW));
    filter
}

/// Returns the instructions that intercept the additional calls of a program on a host.
fn host_rules() -> Vec<sock_filter> {
    let mask = |bits: i32| instruction(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, 0, bits.cast_unsigned());
    let mut rules = vec![
        // Intercept every `write` except the one with which the child process reports that it has installed the filter.
        skip_unless(number(libc::SYS_write), 4),
        load_argument(3),
        skip_unless(STARTUP_WRITE_MARK, 1),
        ret(ALLOW),
        ret(NOTIFY),
        // Only a shared, writable mapping of a file can change the disk.
        skip_unless(number(libc::SYS_mmap), 8),
        load_argument(2),
        mask(libc::PROT_WRITE),
        skip_unless(libc::PROT_WRITE.cast_unsigned(), 4),
        load_argument(3),
        mask(libc::MAP_SHARED | libc::MAP_ANONYMOUS),
        skip_unless(libc::MAP_SHARED.cast_unsigned(), 1),
        ret(NOTIFY),
        ret(ALLOW),
    ];
    let calls = [
        WRITE_CALLS,
        OTHER_HOST_CALLS,
        SYNC_CALLS,
        ENTRY_CALLS,
        SYSTEM_INFO_CALLS,
        IGNORED_CALLS,
        FALLBACK_CALLS,
    ]
    .concat();
    for call in calls.into_iter().chain(UNSUPPORTED_CALLS.iter().map(|(call, _)| *call)) {
        rules.extend([skip_unless(number(call), 1), ret(NOTIFY)]);
    }
    rules
}

fn number(call: i64) -> u32 {
    u32::try_from(call).expect("the numbers of system calls are small")
}

fn instruction(code: u32, jump_if_false: u8, value: u32) -> sock_filter {
    let code = u16::try_from(code).expect("BPF opcodes fit in 16 bits");
    sock_filter { code, jt: 0, jf: jump_if_false, k: value }
}

/// Loads a word of `seccomp_data`.
fn load(offset: u32) -> sock_filter {
    instruction(libc::BPF_LD | libc::BPF_W | libc::BPF_ABS, 0, offset)
}

/// Loads the low half of an argument.
fn load_argument(index: u32) -> sock_filter {
    load(FIRST_ARGUMENT_OFFSET + 8 * index)
}

/// Skips the next `count` instructions unless the loaded word equals `value`.
fn skip_unless(value: u32, count: u8) -> sock_filter {
    instruction(libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K, count, value)
}

/// Skips the next `count` instructions.
fn skip(count: u32) -> sock_filter {
    instruction(libc::BPF_JMP | libc::BPF_JA, 0, count)
}

fn ret(action: u32) -> sock_filter {
    instruction(libc::BPF_RET | libc::BPF_K, 0, action)
}
