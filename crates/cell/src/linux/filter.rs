//! The seccomp filter, which intercepts system calls that block, wake threads, read the time, set timers,
//! return randomness or process IDs, write output, create or end threads, send signals, reach the network or
//! leave the process group.
//!
//! A few unsupported calls fail with `ENOSYS`, and those that would change the machine fail with `EPERM`. All others go directly
//! to the kernel, at full speed.
//!
//! On a [host](super::host), the default is reversed: a call is intercepted unless its [class](Class) says otherwise.

use libc::sock_filter;

use crate::linux::host::{CALL_LIMIT, Class, DATA_FD, LIFELINE_FD, classify};
use crate::linux::kernel::{DIRECT_CALL_MARK, STARTUP_WRITE_MARK};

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

/// Calls that are intercepted only for some file descriptors.
const INTERCEPTED_ON_FDS: &[(i64, &[Test])] = &[
    // Output is a point at which to switch threads.
    (libc::SYS_write, &[(0, -1, &[1, 2])]),
    (libc::SYS_writev, &[(0, -1, &[1, 2])]),
    // Ways to replace standard input.
    (libc::SYS_close, &[(0, -1, &[0])]),
    (libc::SYS_close_range, &[(0, -1, &[0])]),
    (libc::SYS_dup2, &[(1, -1, &[0])]),
    (libc::SYS_dup3, &[(1, -1, &[0])]),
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

/// A condition on an argument: its index, a mask, and the values that the masked bits may have.
type Test = (u32, i32, &'static [i32]);

/// Standard input and the file descriptors that a host reserves.
const RESERVED_FDS: &[i32] = &[0, DATA_FD, LIFELINE_FD];

/// The simulated calls that a host intercepts only if one of the conditions holds.
const HOST_INTERCEPTS_IF: &[(i64, &[Test])] = &[
    (libc::SYS_close, &[(0, -1, RESERVED_FDS)]),
    (libc::SYS_dup2, &[(1, -1, RESERVED_FDS)]),
    (libc::SYS_dup3, &[(1, -1, RESERVED_FDS)]),
    (
        libc::SYS_fcntl,
        &[(0, -1, RESERVED_FDS), (1, -1, &[libc::F_GETLK, libc::F_SETLKW, libc::F_OFD_SETLKW])],
    ),
    // Only a shared, writable mapping of a file can change the disk.
    (libc::SYS_mmap, &[(3, libc::MAP_SHARED | libc::MAP_ANONYMOUS, &[libc::MAP_SHARED])]),
    (libc::SYS_mprotect, &[(2, libc::PROT_WRITE, &[libc::PROT_WRITE])]),
    (
        libc::SYS_prctl,
        &[(
            0,
            -1,
            &[
                libc::PR_SET_PDEATHSIG,
                libc::PR_GET_PDEATHSIG,
                libc::PR_SET_DUMPABLE,
                libc::PR_SET_CHILD_SUBREAPER,
            ],
        )],
    ),
];

/// The simulated calls that a host intercepts unless one of the conditions holds.
const HOST_ALLOWS_IF: &[(i64, &[Test])] = &[
    (libc::SYS_read, &[(5, -1, &[DIRECT_CALL_MARK])]),
    (libc::SYS_epoll_pwait, &[(5, -1, &[DIRECT_CALL_MARK])]),
    // The child process reports with this call that it has installed the filter.
    (libc::SYS_write, &[(3, -1, &[STARTUP_WRITE_MARK.cast_signed()])]),
    (
        libc::SYS_ioctl,
        &[(1, -1, &[libc::TCGETS as i32, libc::FIONBIO as i32, libc::FIOCLEX as i32, libc::FIONCLEX as i32])],
    ),
];

const NOTIFY: u32 = libc::SECCOMP_RET_USER_NOTIF;
const ALLOW: u32 = libc::SECCOMP_RET_ALLOW;
const RETURN_ZERO: u32 = libc::SECCOMP_RET_ERRNO;
const ENOSYS: u32 = libc::SECCOMP_RET_ERRNO | libc::ENOSYS.cast_unsigned();
const EPERM: u32 = libc::SECCOMP_RET_ERRNO | libc::EPERM.cast_unsigned();

/// Returns whether a call is intercepted for every program, whatever its arguments.
pub(crate) fn is_always_intercepted(call: i64) -> bool {
    [READ_CALLS, POLL_CALLS, INTERCEPTED, TIMER_CALLS, SOCKET_CALLS].iter().any(|calls| calls.contains(&call))
}

/// Builds the filter as a BPF program.
pub(crate) fn filter(is_on_host: bool) -> Vec<sock_filter> {
    let mut filter =
        vec![load(ARCH_OFFSET), skip_unless(X86_64, 1), skip(1), ret(ENOSYS), load(NUMBER_OFFSET)];
    let default = if is_on_host {
        filter.extend(conditional_rules(HOST_ALLOWS_IF, ALLOW, NOTIFY));
        filter.extend(conditional_rules(HOST_INTERCEPTS_IF, NOTIFY, ALLOW));
        NOTIFY
    } else {
        filter.extend(conditional_rules(INTERCEPTED_ON_FDS, NOTIFY, ALLOW));
        ALLOW
    };
    for call in 0..CALL_LIMIT {
        let action = match (is_on_host, classify(call)) {
            (true, Class::PassThrough) => ALLOW,
            (true, Class::Ignored) => RETURN_ZERO,
            (true, Class::HasFallback) => ENOSYS,
            (false, Class::Privileged(_)) => EPERM,
            // These can set the clock too.
            (false, _) if matches!(call, libc::SYS_adjtimex | libc::SYS_clock_adjtime) => EPERM,
            (false, _) if ENOSYS_CALLS.contains(&call) => ENOSYS,
            (false, _) if is_always_intercepted(call) => NOTIFY,
            _ => continue,
        };
        filter.extend([skip_unless(number(call), 1), ret(action)]);
    }
    filter.push(ret(default));
    filter
}

/// Returns the instructions that choose between two actions for each of `calls`.
fn conditional_rules(calls: &[(i64, &[Test])], if_any: u32, otherwise: u32) -> Vec<sock_filter> {
    let mut rules = Vec::new();
    for &(call, tests) in calls {
        let mut body = Vec::new();
        for &(argument, mask, values) in tests {
            body.extend([
                load_argument(argument),
                instruction(libc::BPF_ALU | libc::BPF_AND | libc::BPF_K, 0, mask.cast_unsigned()),
            ]);
            body.extend(values.iter().flat_map(|value| [skip_unless(value.cast_unsigned(), 1), ret(if_any)]));
        }
        body.push(ret(otherwise));
        rules.push(skip_unless(number(call), body.len() as u8));
        rules.extend(body);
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

#[cfg(test)]
mod tests {
    use super::*;

    /// Interprets the filter for a call whose arguments are zero. No call is made.
    fn action(is_on_host: bool, call: i64) -> u32 {
        let (program, mut next, mut word) = (filter(is_on_host), 0, 0);
        loop {
            let sock_filter { code, jf, k, .. } = program[next];
            next += 1;
            match u32::from(code) & 7 {
                libc::BPF_LD => word = [number(call), X86_64].get(k as usize / 4).copied().unwrap_or(0),
                libc::BPF_ALU => word &= k,
                libc::BPF_RET => return k,
                _ if u32::from(code) & libc::BPF_JEQ == 0 => next += k as usize,
                _ => next += usize::from(if word == k { 0 } else { jf }),
            }
        }
    }

    #[test]
    fn calls_that_change_the_machine_never_reach_the_kernel() {
        for call in [
            libc::SYS_clock_settime,
            libc::SYS_settimeofday,
            libc::SYS_sethostname,
            libc::SYS_reboot,
            libc::SYS_mount,
            libc::SYS_init_module,
        ] {
            assert!(matches!(classify(call), Class::Privileged(_)), "{call}");
            assert_eq!([action(true, call), action(false, call)], [NOTIFY, EPERM], "{call}");
        }
        assert_eq!([action(true, libc::SYS_adjtimex), action(false, libc::SYS_adjtimex)], [NOTIFY, EPERM]);
        assert_eq!([action(true, libc::SYS_brk), action(false, libc::SYS_brk)], [ALLOW, ALLOW]);
    }

    #[test]
    fn a_host_reports_unknown_calls() {
        for call in [400, CALL_LIMIT, 1 << 30 | libc::SYS_brk] {
            assert!(matches!(classify(call), Class::Unsupported(_)), "{call}");
            assert_eq!(action(true, call), NOTIFY);
        }
    }
}
