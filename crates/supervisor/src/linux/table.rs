//! The treatment of every system call, from which the seccomp filter and the dispatcher are derived.
//!
//! A row has the typed arguments of a call, and a handler for `node` programs, for programs on a `host`, or for `all`:
//!
//! ```text
//! SYS_close(fd) node [STDIN] => …, host [RESERVED] => …;
//! ```
//!
//! The brackets say [when](When) the call is intercepted, if not always. The kernel executes a node program's unlisted calls. On
//! a host they are unsupported, so nothing reaches the real kernel by omission.

#![allow(
    non_upper_case_globals,
    clippy::wildcard_imports,
    reason = "this module names every `SYS_*` constant"
)]

use libc::*;
use nix::errno::Errno;
use nix::fcntl::OFlag;

use crate::linux::arguments::{Argument, CWD, Fd, Pointer};
use crate::linux::file_owners::OWNER_COMMANDS;
use crate::linux::filter::When::{self, Always, If, Unless};
use crate::linux::host::{
    DATA_FD, LIFELINE_FD, LOCK_COMMANDS, SIGNAL_COMMANDS, TimeFormat, USER_ID, describe_capabilities, fill,
};
use crate::linux::kernel::{DIRECT_CALL_MARK, STARTUP_WRITE_MARK};
use crate::linux::memory::Resolution::{Microseconds, Nanoseconds};
use crate::linux::policy::{CPU_MASK, Mode};
use crate::linux::poll::{epoll_fd, from_millis, poll_fds, read_timeout, select_fds};
use crate::linux::sockets::{check_socket_type, is_ignored_option};
use crate::linux::syscalls::{Caller, Context, Decision, Outcome, succeed};

/// The call that a thread makes when its time slice ends. Linux reserves this number but does not implement it.
pub(crate) const SYS_PREEMPT: i64 = SYS_tuxcall;
/// Like [`SYS_PREEMPT`], for a thread that keeps [locking mutexes](super::mutex_loops).
pub(crate) const SYS_MUTEX_LOOP: i64 = SYS_security;
/// Like [`SYS_PREEMPT`], for a thread that has been taken out of a [spin loop](super::spin_loops).
pub(crate) const SYS_SPIN: i64 = SYS_afs_syscall;

/// An upper bound on the numbers of the calls that are listed.
pub(crate) const CALL_LIMIT: i64 = 512;

#[derive(Clone, Copy)]
pub(crate) enum Handler {
    Program(fn(&mut Caller<'_>) -> Outcome),
    /// A handler that also gets the state of the host.
    Host(fn(&mut Context<'_>) -> Outcome),
}

/// How a system call is treated.
#[derive(Clone, Copy)]
pub(crate) enum Class {
    /// A handler decides.
    Simulated(When, Handler),
    /// The real kernel executes the call, which affects only the caller and does not depend on the time.
    PassThrough,
    /// The call returns 0 and has no effect.
    Ignored,
    /// The call would change the machine. It fails with `EPERM`, as for any unprivileged user, and a host reports it.
    Privileged(&'static str),
    /// The call fails with `ENOSYS`, as on an older kernel, and programs use another one with the same effect.
    HasFallback,
    /// The call fails with `ENOSYS`, and this feature is reported.
    Unsupported(&'static str),
}

const UNKNOWN: &str = "obsolete or very recent system calls";

pub(crate) fn classify(mode: Mode, number: i64) -> Class {
    let tables = [blocking_calls, process_calls, socket_calls, file_calls, host_calls];
    tables.iter().find_map(|table| table(mode, number)).unwrap_or_else(|| {
        match (mode, number, unhandled(number)) {
            (Mode::Host, _, class) | (.., class @ Class::Privileged(_)) => class,
            (_, SYS_adjtimex | SYS_clock_adjtime, _) => Class::Privileged("setting the clock"),
            (_, SYS_clone3 | SYS_io_uring_setup | SYS_futex_waitv | 454..=456, _) => Class::HasFallback,
            _ => Class::PassThrough,
        }
    })
}

/// Returns how a host treats a call that has no handler.
#[rustfmt::skip]
fn unhandled(number: i64) -> Class {
    match number {
        // Memory.
        SYS_munmap | SYS_brk | SYS_mremap | SYS_mincore | SYS_madvise | SYS_membarrier | SYS_memfd_create | SYS_pkey_alloc
        | SYS_pkey_free | SYS_mseal | SYS_get_mempolicy
        // The state of the calling thread or process.
        | SYS_rt_sigaction | SYS_rt_sigprocmask | SYS_rt_sigreturn | SYS_rt_sigpending | SYS_sigaltstack | SYS_restart_syscall
        | SYS_arch_prctl | SYS_modify_ldt | SYS_set_thread_area | SYS_get_thread_area | SYS_set_tid_address
        | SYS_personality | SYS_seccomp | SYS_umask | SYS_fchdir
        // Constants.
        | SYS_sched_get_priority_max | SYS_sched_get_priority_min
        // File descriptors.
        | SYS_lseek | SYS_dup | SYS_pipe | SYS_pipe2 | SYS_socketpair | SYS_eventfd | SYS_eventfd2 | SYS_epoll_create
        | SYS_epoll_create1 | SYS_epoll_ctl | SYS_inotify_init | SYS_inotify_init1 | SYS_inotify_rm_watch
        | SYS_readahead | SYS_fadvise64
        // Extended attributes, which a power loss never reverts.
        | SYS_setxattr..=SYS_fremovexattr => Class::PassThrough,

        // A host has one memory node, one scheduling policy and no swap.
        SYS_sched_setparam | SYS_sched_setscheduler | SYS_sched_getscheduler | SYS_setpriority
        | SYS_ioprio_set | SYS_ioprio_get | SYS_mbind | SYS_set_mempolicy | SYS_mlock..=SYS_munlockall | SYS_mlock2
        // It has one user.
        | SYS_getgroups | SYS_setuid | SYS_setgid | SYS_setreuid | SYS_setregid | SYS_setresuid | SYS_setresgid | SYS_setgroups
        | SYS_capset
        // Shared memory stays mapped, and `sync_file_range` guarantees nothing.
        | SYS_shmdt | SYS_sync_file_range => Class::Ignored,

        SYS_settimeofday | SYS_clock_settime => Class::Privileged("setting the clock"),
        SYS_sethostname | SYS_setdomainname => Class::Privileged("setting the host name"),
        SYS_mount | SYS_umount2 | SYS_pivot_root | SYS_open_tree..=SYS_fspick | SYS_mount_setattr | SYS_setns => {
            Class::Privileged("mounts and namespaces")
        }
        SYS_reboot | SYS_kexec_load | SYS_kexec_file_load | SYS_init_module | SYS_finit_module | SYS_delete_module | SYS_swapon
        | SYS_swapoff | SYS_acct | SYS_syslog | SYS_vhangup | SYS_iopl | SYS_ioperm | SYS_quotactl | SYS_quotactl_fd | SYS_bpf
        | SYS_fanotify_init | SYS_fanotify_mark | SYS_open_by_handle_at => Class::Privileged("system administration"),

        SYS_statx | SYS_openat2 | SYS_preadv2 | SYS_close_range | SYS_sendmmsg | SYS_recvmmsg | SYS_clone3
        | SYS_pidfd_open | SYS_pidfd_send_signal | SYS_fchmodat2 | SYS_futex_waitv | SYS_sched_setattr | SYS_sched_getattr
        // `io_pgetevents`, and `futex_wake` to `futex_requeue`.
        | 333 | 454..=456 => Class::HasFallback,

        SYS_io_uring_setup..=SYS_io_uring_register => Class::Unsupported("io_uring"),
        SYS_semget | SYS_semop | SYS_semctl | SYS_semtimedop => Class::Unsupported("System V semaphores"),
        SYS_msgget..=SYS_msgctl => Class::Unsupported("System V message queues"),
        SYS_mq_open..=SYS_mq_getsetattr => Class::Unsupported("POSIX message queues"),
        SYS_rt_tgsigqueueinfo => Class::Unsupported("pthread_sigqueue"),
        SYS_perf_event_open => Class::Unsupported("performance counters"),
        SYS_process_vm_readv | SYS_process_vm_writev | SYS_kcmp | SYS_pidfd_getfd | SYS_process_madvise | SYS_process_mrelease => {
            Class::Unsupported("access to other processes")
        }
        SYS_tee | SYS_vmsplice => Class::Unsupported("splice"),
        SYS_chroot | SYS_unshare => Class::Unsupported("mounts and namespaces"),
        SYS_add_key..=SYS_keyctl => Class::Unsupported("keyrings"),
        SYS_landlock_create_ruleset..=SYS_landlock_restrict_self => Class::Unsupported("Landlock"),
        SYS_migrate_pages | SYS_move_pages | SYS_set_mempolicy_home_node => Class::Unsupported("NUMA"),
        SYS_userfaultfd => Class::Unsupported("userfaultfd"),
        SYS_name_to_handle_at => Class::Unsupported("file handles"),

        _ => Class::Unsupported(UNKNOWN),
    }
}

/// Builds a [`Handler`]. Each argument is decoded to the type that the body needs. A row declares the type of an argument that
/// one of its handlers does not use.
macro_rules! handler {
    (host, $($rest:tt)+) => { Handler::Host(handler!(@ $($rest)+)) };
    ($column:ident, $($rest:tt)+) => { Handler::Program(handler!(@ $($rest)+)) };
    (@ $cx:ident, ($($argument:ident $(: $type:ty)?),*), $body:expr) => {
        |$cx| {
            let mut registers = $cx.call.args.into_iter();
            $(let $argument $(: $type)? = Argument::decode($cx.call.thread, registers.next().unwrap_or(0));)*
            $body
        }
    };
}

/// Defines a function that looks up a call in these rows.
macro_rules! calls {
    (@ all, $mode:ident) => { true };
    (@ node, $mode:ident) => { $mode == Mode::Node };
    (@ host, $mode:ident) => { $mode == Mode::Host };
    // The arguments must become one token tree, so that they can be repeated for each column.
    ($name:ident($cx:ident): $($($call:ident)|+ ($($argument:tt)*) $($column:ident $([$when:expr])? => $body:expr),+;)+) => {
        calls! { @ $name($cx): $([$($call)|+] ($($argument)*) $($column $([$when])? => $body),+;)+ }
    };
    (@ $name:ident($cx:ident): $([$calls:pat] $arguments:tt $($column:ident $([$when:expr])? => $body:expr),+;)+) => {
        #[allow(unused_variables, unused_mut, reason = "handlers may ignore arguments")]
        fn $name(mode: Mode, number: i64) -> Option<Class> {
            match number {
                $($calls => {$(
                    if calls!(@ $column, mode) {
                        let when = [$($when,)? Always][0];
                        return Some(Class::Simulated(when, handler!($column, $cx, $arguments, $body)));
                    }
                )+})+
                _ => {}
            }
            None
        }
    };
}

const RESERVED_FDS: &[i32] = &[0, DATA_FD, LIFELINE_FD];

/// The first argument is standard input.
const STDIN: When = If(&[(0, -1, &[0])]);
/// The first argument is standard input or a file descriptor that a host reserves.
const RESERVED: When = If(&[(0, -1, RESERVED_FDS)]);
/// The call does not come from [Go's stub](super::go).
const NOT_DIRECT: When = Unless(&[(5, -1, &[DIRECT_CALL_MARK])]);

calls! { blocking_calls(cx):
    // Programs use the first three only if they bypass the vDSO or exhaust their budget of reads (see `clock.rs`).
    SYS_clock_gettime(clock, output) all => cx.read_clock(clock, Some(output), Nanoseconds);
    SYS_gettimeofday(output) all => cx.read_clock(CLOCK_REALTIME as u64, output, Microseconds);
    SYS_time(output) all => cx.read_seconds(output);
    // A negative ID names the CPU-time clock of a process or thread.
    SYS_clock_getres(clock, output) all [If(&[(0, i32::MIN, &[i32::MIN])])] => cx.describe_cpu_clock(clock, output);
    // Computation takes no virtual time, so these report no usage.
    SYS_getrusage(who: i32, output: Pointer) all => output.write(&[0; size_of::<rusage>()]).map(|()| succeed(0));
    SYS_times(output) all => cx.read_ticks(output);

    SYS_nanosleep(duration) all => cx.sleep(CLOCK_MONOTONIC as u64, 0, duration);
    SYS_clock_nanosleep(clock, flags, time) all => cx.sleep(clock, flags, time);
    SYS_pause | SYS_rt_sigsuspend() all => cx.wait_for_signal(None);
    SYS_rt_sigtimedwait(set: u64, info: u64, timeout) all => cx.wait_for_signal(timeout);
    SYS_futex(word, operation, value, timeout, second, extra) all => cx.program.futex(word, operation, value, timeout, second, extra);
    SYS_sched_yield() all => Ok(cx.yield_cpu());
    SYS_PREEMPT() all => Ok(cx.end_time_slice());
    SYS_SPIN() all => cx.wait_for_memory();
    SYS_MUTEX_LOOP() host => Ok(cx.delay_mutex_loop());

    SYS_poll(fds, count, millis) all => cx.poll(poll_fds(fds, count)?, from_millis(millis));
    SYS_ppoll(fds, count, timeout) all => cx.poll(poll_fds(fds, count)?, read_timeout(timeout, Nanoseconds)?);
    SYS_select(count, read, write, except, timeout)
        all => cx.poll(select_fds(count, [read, write, except])?, read_timeout(timeout, Microseconds)?);
    SYS_pselect6(count, read, write, except, timeout)
        all => cx.poll(select_fds(count, [read, write, except])?, read_timeout(timeout, Nanoseconds)?);
    SYS_epoll_wait | SYS_epoll_pwait(fd, events: u64, count: i32, millis) all [NOT_DIRECT] => cx.poll(epoll_fd(fd), from_millis(millis));
    SYS_epoll_pwait2(fd, events: u64, count: i32, timeout) all => cx.poll(epoll_fd(fd), read_timeout(timeout, Nanoseconds)?);

    SYS_alarm(seconds) all => cx.set_alarm(seconds);
    SYS_getitimer(which, output) all => cx.get_interval_timer(which, output);
    SYS_setitimer(which, new, old) node => cx.set_interval_timer(which, new, old), host => cx.set_real_timer(which, new, old);
    SYS_timer_create(clock, event, id) all => cx.create_posix_timer(clock, event, id);
    SYS_timer_settime(id, flags, new, old) all => cx.posix_timer(id).and_then(|key| cx.set_timer(key, flags, new, old));
    SYS_timer_gettime(id, output) all => cx.posix_timer(id).and_then(|key| cx.get_timer(key, output));
    SYS_timer_getoverrun(id) all => cx.count_overruns(id);
    SYS_timer_delete(id) all => cx.delete_timer(id);
    SYS_timerfd_create(clock, flags) all => cx.create_timerfd(clock, flags);
    SYS_timerfd_settime(fd, flags, new, old) all => cx.timerfd(fd, true).and_then(|key| cx.set_timer(key, flags, new, old));
    SYS_timerfd_gettime(fd, output) all => cx.timerfd(fd, false).and_then(|key| cx.get_timer(key, output));
}

calls! { process_calls(cx):
    SYS_clone(flags, stack: u64) node => Ok(cx.spawn(flags)), host => cx.clone_process(flags, stack);
    SYS_fork() node => Ok(cx.spawn(SIGCHLD)), host => cx.clone_process(SIGCHLD, 0);
    SYS_vfork() node => Ok(cx.spawn(CLONE_VFORK)), host => cx.clone_process(CLONE_VM | CLONE_VFORK | SIGCHLD, 0);
    SYS_execve(path: Pointer) node => Ok(Decision::Exec), host => cx.execute_program(path);
    SYS_execveat() all => Ok(Decision::Exec);
    SYS_exit() all => cx.exit_thread();
    SYS_exit_group() all => Ok(Decision::ExitProcess);
    // A new thread usually starts with one of these, and stops there until it is scheduled.
    SYS_set_robust_list() all => Ok(Decision::PassThrough);
    SYS_rseq() all => Err(Errno::ENOSYS);
    // A program is patched at its first intercepted call, and this is musl's first call.
    SYS_set_tid_address() node => Ok(Decision::PassThrough);
    SYS_wait4(target: i32, status: Option<Pointer>, options, usage: Option<Pointer>)
        node => cx.wait_for_child(options),
        host => cx.wait_for_status(target, status, options, usage);
    SYS_waitid(kind: u32, id: i32, info: Option<Pointer>, options, usage: Option<Pointer>)
        node => cx.wait_for_child(options),
        host => cx.wait_for_info(kind, id, info, options, usage);
    SYS_get_robust_list(id, head, length) host => cx.find_robust_list(id, head, length);
    SYS_ptrace(request, target, set, data) host => cx.trace_parent(request, target, set, data);
    SYS_prctl(option, argument)
        host [If(&[(0, -1, &[PR_SET_PDEATHSIG, PR_GET_PDEATHSIG, PR_SET_DUMPABLE, PR_SET_CHILD_SUBREAPER])])]
        => cx.control_process(option, argument);
    SYS_getrandom(output, length) all => cx.fill_randomly(output, length);

    SYS_getpid() all => Ok(succeed(cx.process()?.virtual_pid.into()));
    SYS_getppid() all => cx.parent();
    SYS_gettid() all => Ok(succeed(cx.thread().virtual_id.into()));
    // The real processes stay in one group, so that they can be killed together.
    SYS_setsid() node => Ok(succeed(cx.process()?.virtual_pid.into())), host => cx.set_group(0, 0).and_then(|_| cx.group(0));
    SYS_setpgid(pid: u32, group: u32) node => Ok(succeed(0)), host => cx.set_group(pid, group);
    SYS_getsid | SYS_getpgid(pid) host => cx.group(pid);
    SYS_getpgrp() host => cx.group(0);

    // Only one thread runs at a time, but runtimes size their pools by the CPUs, and many programs need more than one worker.
    SYS_sched_getaffinity(id, length: u32, mask: Pointer) all => cx.find_process(id).and(mask.write_words(&[CPU_MASK])).map(|()| succeed(8));
    SYS_sched_setaffinity(id, length: u32, mask: Pointer) node => Ok(cx.ignore_if_virtual(id)), host => cx.set_affinity(id, length, mask);
    SYS_sched_setparam | SYS_sched_setscheduler | SYS_sched_getscheduler(id) node => Ok(cx.ignore_if_virtual(id));
    SYS_sched_getparam(id, priority) all => cx.find_process(id).and_then(|_| fill(&[priority], 0));
    SYS_setpriority(which: i32, id) node => Ok(cx.ignore_if_virtual(id));
    // The kernel returns 20 minus the nice value.
    SYS_getpriority() all => Ok(succeed(20));

    SYS_kill(target: i32, signal)
        node => Ok(cx.send_signal(Some(target.cast_unsigned()), None, signal)),
        host => cx.kill(target, signal, None);
    SYS_tkill(thread, signal) all => Ok(cx.send_signal(None, Some(thread), signal));
    SYS_tgkill(process, thread, signal) all => Ok(cx.send_signal(Some(process), Some(thread), signal));
    SYS_rt_sigqueueinfo(target, signal, info) host => cx.kill(target, signal, Some(info));
    SYS_signalfd(fd, mask) host => cx.create_signal_pipe(fd, mask, OFlag::empty());
    SYS_signalfd4(fd, mask, size: u64, flags) host => cx.create_signal_pipe(fd, mask, flags);
}

calls! { socket_calls(cx):
    SYS_socket(family, kind, protocol) node => check_socket_type(family, kind, protocol), host => cx.create_socket(family, kind, protocol);
    SYS_bind(fd, address, length) node => cx.bind(fd, address, length), host => cx.bind(fd, address, length);
    SYS_listen(fd) node => cx.listen(fd), host => cx.listen(fd);
    SYS_connect(fd, address, length: u32) node => cx.connect(fd, address), host => cx.connect(fd, address, length);
    SYS_accept(fd, address: Pointer, length: Pointer) node => cx.read_fd(fd), host => cx.accept(fd, address, length, 0);
    SYS_accept4(fd, address: Pointer, length: Pointer, flags: i32) node => cx.read_fd(fd), host => cx.accept(fd, address, length, flags);
    SYS_sendto(fd, data: u64, count: u64, flags: i32, address: Option<Pointer>)
        node => address.map_or(Ok(Decision::PassThrough), |address| cx.send_to(fd, address)),
        host => cx.write(fd, None, 0);
    SYS_sendmsg(fd, message: Pointer) node => cx.send_message(fd, message), host => cx.write(fd, None, 0);
    SYS_sendmmsg(fd, messages) node => cx.send_message(fd, messages);
    SYS_shutdown(fd, how) host => cx.shut_down(fd, how);
    SYS_getsockname(fd, address, length) node => cx.local_name(fd, address, length), host => cx.local_name(fd, address, length);
    SYS_getpeername(fd, address, length) host => cx.peer_name(fd, address, length);
    SYS_getsockopt(fd, level, name, value, length) host => cx.get_option(fd, (level, name), value, length);
    SYS_setsockopt(fd, level, name, value: Pointer, length: u32)
        node => if is_ignored_option(level, name) { cx.ignore_option(fd) } else { Ok(Decision::PassThrough) },
        host => cx.set_option(fd, (level, name), value, length);
}

calls! { file_calls(cx):
    SYS_open(path, flags, mode) host => cx.open(CWD, path, flags, mode);
    SYS_openat(base, path, flags, mode) host => cx.open(base, path, flags, mode);
    SYS_creat(path, mode) host => cx.open(CWD, path, OFlag::O_CREAT | OFlag::O_WRONLY | OFlag::O_TRUNC, mode);
    SYS_close(fd) node [STDIN] => cx.release_fd(fd), host [RESERVED] => cx.close(fd);
    SYS_close_range(first) node [STDIN] => cx.release_fd(first);
    SYS_dup2 | SYS_dup3(old: i32, new)
        node [If(&[(1, -1, &[0])])] => cx.release_fd(new),
        host [If(&[(1, -1, RESERVED_FDS)])] => cx.replace_fd(new);
    SYS_fcntl(fd, command, argument)
        node [If(&[(1, -1, OWNER_COMMANDS)])] => cx.control_owner(fd, command, argument),
        host [If(&[(0, -1, RESERVED_FDS), (1, -1, OWNER_COMMANDS), (1, -1, LOCK_COMMANDS), (1, -1, SIGNAL_COMMANDS)])]
        => cx.control_file(fd, command, argument);
    SYS_ioctl(fd, request, argument)
        host [Unless(&[(1, -1, &[TCGETS as i32, FIONBIO as i32, FIOCLEX as i32, FIONCLEX as i32])])] => cx.control_device(fd, request, argument);
    SYS_flock(fd, operation) host => cx.lock_file(fd, operation);

    // `buffers.rs` decodes the buffers of reads and writes.
    SYS_read | SYS_readv(fd, data: u64, count: u64) node => cx.read_stream(fd, count), host [NOT_DIRECT] => cx.read(fd);
    SYS_recvfrom | SYS_recvmsg(fd) node => cx.read_fd(fd), host => cx.read(fd);
    SYS_pread64 | SYS_preadv(fd) all => cx.read_fd(fd);
    // Output is a point at which to switch threads. A new process reports with a marked write that it has installed the filter.
    SYS_write | SYS_writev(fd: Fd)
        node [If(&[(0, -1, &[1, 2])])] => Ok(Decision::PassThrough),
        host [Unless(&[(3, -1, &[STARTUP_WRITE_MARK as i32])])] => cx.write(fd, None, 0);
    SYS_pwrite64 | SYS_pwritev(fd, data: u64, count: u64, offset) host => cx.write(fd, Some(offset), 0);
    SYS_pwritev2(fd, data: u64, count: u64, offset: i64, high: u64, flags) host => cx.write(fd, (offset != -1).then_some(offset), flags);
    SYS_sendfile(output, input, offset, count) host => cx.send_file(output, input, offset, count);
    SYS_copy_file_range(input, from, output, to, count, flags) host => cx.copy_range((input, from), (output, to), count, flags);
    // After this error, Go and Rust fall back to `read` and `write`.
    SYS_splice() host => Err(cx.host.unsupported("splice", Errno::EINVAL));
    SYS_truncate(path, size) host => cx.truncate_path(path, size);
    SYS_ftruncate(fd, size) host => cx.truncate(fd, size);
    SYS_fallocate(fd, mode, offset, length) host => cx.allocate(fd, mode, offset, length);

    // Only a shared, writable mapping of a file can change the disk.
    SYS_mmap(address: u64, length: u64, protection, flags: i32, fd)
        host [If(&[(3, MAP_SHARED | MAP_ANONYMOUS, &[MAP_SHARED])])] => cx.map_file(protection, fd);
    SYS_mprotect | SYS_pkey_mprotect(address, length)
        host [If(&[(2, PROT_WRITE, &[PROT_WRITE])])] => Ok(cx.make_writable(address, length));
    SYS_fsync | SYS_fdatasync(fd) host => cx.sync_file(fd);
    SYS_msync(address, length, flags) host => cx.sync_memory(address, length, flags);
    SYS_sync() host => cx.sync_all(None);
    SYS_syncfs(fd) host => cx.sync_all(Some(fd));

    SYS_io_setup(capacity, id) host => cx.create_aio_queue(capacity, id);
    SYS_io_destroy(id) host => cx.destroy_aio_queue(id);
    SYS_io_submit(id, count, requests) host => cx.submit_aio(id, count, requests);
    SYS_io_getevents(id, min, max, events, timeout) host => cx.wait_for_aio(id, min, max, events, timeout);
    // Linux cannot cancel requests for regular files.
    SYS_io_cancel() host => Err(Errno::EINVAL);

    SYS_mkdir | SYS_mknod(path) host => cx.create_entry(CWD, path);
    SYS_mkdirat | SYS_mknodat(base, path) host => cx.create_entry(base, path);
    SYS_symlink(target: u64, path) host => cx.create_symlink(CWD, path);
    SYS_symlinkat(target: u64, base, path) host => cx.create_symlink(base, path);
    SYS_unlink | SYS_rmdir(path) host => cx.remove_entry(CWD, path);
    SYS_unlinkat(base, path) host => cx.remove_entry(base, path);
    SYS_link(from, to) host => cx.link((CWD, from), (CWD, to), 0);
    SYS_linkat(from_base, from, to_base, to, flags) host => cx.link((from_base, from), (to_base, to), flags);
    SYS_rename(from, to) host => cx.rename((CWD, from), (CWD, to), 0);
    SYS_renameat(from_base, from, to_base, to) host => cx.rename((from_base, from), (to_base, to), 0);
    SYS_renameat2(from_base, from, to_base, to, flags) host => cx.rename((from_base, from), (to_base, to), flags);

    SYS_stat(path, output) host => cx.stat(CWD, Some(path), output, 0);
    SYS_lstat(path, output) host => cx.stat(CWD, Some(path), output, AT_SYMLINK_NOFOLLOW);
    SYS_fstat(fd, output) host => cx.stat(fd, None, output, 0);
    SYS_newfstatat(base, path, output, flags) host => cx.stat(base, path, output, flags);
    SYS_statfs(path, output) host => cx.describe_file_system(CWD, Some(path), output);
    SYS_fstatfs(fd, output) host => cx.describe_file_system(fd, None, output);
    SYS_access(path, mode) host => cx.access(CWD, path, mode, 0);
    SYS_faccessat(base, path, mode) host => cx.access(base, path, mode, 0);
    SYS_faccessat2(base, path, mode, flags) host => cx.access(base, path, mode, flags);
    SYS_setxattr | SYS_removexattr(path) host => cx.change_attribute(path, true);
    SYS_lsetxattr | SYS_lremovexattr(path) host => cx.change_attribute(path, false);
    SYS_chdir(path) host => cx.pass_path(path);
    SYS_inotify_add_watch(fd: i32, path) host => cx.pass_path(path);
    SYS_chmod(path, mode) host => cx.change_mode(CWD, Some(path), mode);
    SYS_fchmod(fd, mode) host => cx.change_mode(fd, None, mode);
    SYS_fchmodat(base, path, mode) host => cx.change_mode(base, Some(path), mode);
    SYS_chown(path) host => cx.change_owner(CWD, Some(path), 0);
    SYS_lchown(path) host => cx.change_owner(CWD, Some(path), AT_SYMLINK_NOFOLLOW);
    SYS_fchown(fd) host => cx.change_owner(fd, None, 0);
    SYS_fchownat(base, path, user: u32, group: u32, flags) host => cx.change_owner(base, Some(path), flags);
    SYS_utime(path, times) host => cx.set_times(CWD, Some(path), times, TimeFormat::Utimbuf, 0);
    SYS_utimes(path, times) host => cx.set_times(CWD, Some(path), times, TimeFormat::Timeval, 0);
    SYS_futimesat(base, path, times) host => cx.set_times(base, path, times, TimeFormat::Timeval, 0);
    SYS_utimensat(base, path, times, flags) host => cx.set_times(base, path, times, TimeFormat::Timespec, flags);
    SYS_getdents | SYS_getdents64(fd, output, capacity) host => cx.list_directory(fd, output, capacity);
    SYS_getcwd(output, capacity) host => cx.working_directory(output, capacity);
    SYS_readlink(path, output, capacity) host => cx.read_link(CWD, path, output, capacity);
    SYS_readlinkat(base, path, output, capacity) host => cx.read_link(base, path, output, capacity);
}

calls! { host_calls(cx):
    SYS_shmget(key, size, flags) host => cx.get_segment(key, size, flags).map(|id| succeed(id.into()));
    SYS_shmat(id, address) host => cx.attach_segment(id, address);
    SYS_shmctl(id, command, output) host => cx.control_segment(id, command, output);

    SYS_uname(output) host => cx.describe_kernel(output);
    SYS_sysinfo(output) host => cx.describe_memory(output);
    SYS_adjtimex(state) host => cx.describe_clock(state);
    SYS_clock_adjtime(clock: i32, state) host => cx.describe_clock(state);
    SYS_getuid | SYS_geteuid | SYS_getgid | SYS_getegid | SYS_setfsuid | SYS_setfsgid() host => Ok(succeed(USER_ID.into()));
    SYS_getresuid | SYS_getresgid(real, effective, saved) host => fill(&[real, effective, saved], USER_ID);
    SYS_getcpu(cpu, node) host => fill(&[cpu, node], 0);
    SYS_sched_rr_get_interval(pid: u32, output: Pointer) host => output.write_words(&[0, 4_000_000]).map(|()| succeed(0));
    SYS_capget(header, sets) host => describe_capabilities(header, sets);
    SYS_getrlimit(resource, old) host => cx.limit(0, resource, None, Some(old));
    SYS_setrlimit(resource, new) host => cx.limit(0, resource, Some(new), None);
    SYS_prlimit64(pid, resource, new, old) host => cx.limit(pid, resource, new, old);
}

#[cfg(test)]
mod tests {
    use super::{Class, Mode, UNKNOWN, classify};

    #[test]
    fn only_obsolete_calls_are_unlisted() {
        let is_unlisted = |number: &i64| matches!(classify(Mode::Host, *number), Class::Unsupported(UNKNOWN));
        let unlisted: Vec<i64> = (0..=libc::SYS_rseq).filter(is_unlisted).collect();
        // `uselib`, `ustat`, `sysfs`, `remap_file_pages`, and the calls that Linux does not implement.
        assert_eq!(unlisted, [134, 136, 139, 156, 174, 177, 178, 180, 181, 182, 212, 214, 215, 216, 236]);
    }
}
