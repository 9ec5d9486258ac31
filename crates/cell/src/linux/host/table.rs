//! The classification of every system call on a host, from which both the seccomp filter and the dispatcher are derived.
//!
//! A call that is not listed here is unsupported, so nothing reaches the real kernel by omission.

#![allow(
    non_upper_case_globals,
    clippy::wildcard_imports,
    reason = "this module names every `SYS_*` constant"
)]

use libc::*;
use nix::errno::Errno;
use nix::fcntl::OFlag;

use super::dispatch::{Context, Outcome};
use super::identity::USER_ID;
use super::metadata_calls::TimeFormat;
use crate::linux::arguments::{Argument, CWD, Pointer};
use crate::linux::filter::is_always_intercepted;
use crate::linux::syscalls::succeed;

/// An upper bound on the numbers of the calls that are listed.
pub(crate) const CALL_LIMIT: i64 = 512;

type Handler = fn(&mut Context<'_>) -> Outcome;

/// How a host treats a system call.
#[derive(Clone, Copy)]
pub(crate) enum Class {
    /// A handler decides.
    Simulated(Handler),
    /// The real kernel executes the call, which affects only the caller and does not depend on the time.
    PassThrough,
    /// The call returns 0 and has no effect.
    Ignored,
    /// The call would change the machine. It fails with `EPERM`, as for any unprivileged user, and is reported.
    Privileged(&'static str),
    /// The call fails with `ENOSYS`, as on an older kernel, and programs use another one with the same effect.
    HasFallback,
    /// The call fails with `ENOSYS`, and this feature is reported.
    Unsupported(&'static str),
}

const UNKNOWN: &str = "obsolete or very recent system calls";

#[rustfmt::skip]
pub(crate) fn classify(number: i64) -> Class {
    if let Some(handler) = file_handler(number).or_else(|| other_handler(number)) {
        return Class::Simulated(handler);
    }
    match number {
        // Memory.
        SYS_munmap | SYS_brk | SYS_mremap | SYS_mincore | SYS_madvise | SYS_membarrier | SYS_memfd_create | SYS_pkey_alloc
        | SYS_pkey_free | SYS_mseal | SYS_get_mempolicy
        // The state of the calling thread or process.
        | SYS_rt_sigaction | SYS_rt_sigprocmask | SYS_rt_sigreturn | SYS_rt_sigpending | SYS_sigaltstack | SYS_restart_syscall
        | SYS_arch_prctl | SYS_modify_ldt | SYS_set_thread_area | SYS_get_thread_area | SYS_set_tid_address | SYS_get_robust_list
        | SYS_personality | SYS_seccomp | SYS_umask | SYS_chdir | SYS_fchdir
        // Constants.
        | SYS_clock_getres | SYS_sched_get_priority_max | SYS_sched_get_priority_min
        // File descriptors.
        | SYS_lseek | SYS_dup | SYS_pipe | SYS_pipe2 | SYS_socketpair | SYS_eventfd | SYS_eventfd2 | SYS_epoll_create
        | SYS_epoll_create1 | SYS_epoll_ctl | SYS_inotify_init | SYS_inotify_init1 | SYS_inotify_add_watch | SYS_inotify_rm_watch
        | SYS_readahead | SYS_fadvise64
        // Extended attributes, which a power loss never reverts.
        | SYS_setxattr..=SYS_fremovexattr => Class::PassThrough,

        // A host has one CPU, one scheduling policy and no swap.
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

        _ if is_always_intercepted(number) => Class::Simulated(|cx| cx.program.decide(&cx.call)),
        _ => Class::Unsupported(UNKNOWN),
    }
}

/// Defines a function that maps call numbers to handlers. Each argument is decoded to the type that its handler declares.
macro_rules! handlers {
    ($name:ident($cx:ident): $($($call:ident)|+ ($($argument:ident $(: $type:ty)?),*) => $body:expr,)+) => {
        #[allow(unused_variables, unused_mut, reason = "some handlers take no arguments")]
        fn $name(number: i64) -> Option<Handler> {
            match number {
                $($(libc::$call)|+ => Some(|$cx| {
                    let mut registers = $cx.call.args.into_iter();
                    $(let $argument $(: $type)? = Argument::decode($cx.call.thread, registers.next().unwrap_or(0));)*
                    $body
                }),)+
                _ => None,
            }
        }
    };
}

handlers! { file_handler(cx):
    SYS_open(path, flags, mode) => cx.open(CWD, path, flags, mode),
    SYS_openat(base, path, flags, mode) => cx.open(base, path, flags, mode),
    SYS_creat(path, mode) => cx.open(CWD, path, OFlag::O_CREAT | OFlag::O_WRONLY | OFlag::O_TRUNC, mode),
    SYS_close(fd) => cx.close(fd),
    SYS_dup2 | SYS_dup3(old: i32, new) => cx.replace_fd(new),
    SYS_fcntl(fd, command, argument) => cx.control_file(fd, command, argument),
    SYS_ioctl(fd, request, argument) => cx.control_device(fd, request, argument),
    SYS_flock(fd, operation) => cx.lock_file(fd, operation),

    // `buffers.rs` decodes the buffers of reads and writes.
    SYS_read | SYS_readv | SYS_recvfrom | SYS_recvmsg(fd) => cx.read(fd),
    SYS_write | SYS_writev | SYS_sendto | SYS_sendmsg(fd) => cx.write(fd, None, 0),
    SYS_pwrite64 | SYS_pwritev(fd, data: u64, count: u64, offset) => cx.write(fd, Some(offset), 0),
    SYS_pwritev2(fd, data: u64, count: u64, offset: i64, high: u64, flags) => cx.write(fd, (offset != -1).then_some(offset), flags),
    SYS_sendfile(output, input, offset, count) => cx.send_file(output, input, offset, count),
    SYS_copy_file_range(input, from, output, to, count, flags) => cx.copy_range((input, from), (output, to), count, flags),
    // After this error, Go and Rust fall back to `read` and `write`.
    SYS_splice() => Err(cx.host.unsupported("splice", Errno::EINVAL)),
    SYS_truncate(path, size) => cx.truncate_path(path, size),
    SYS_ftruncate(fd, size) => cx.truncate(fd, size),
    SYS_fallocate(fd, mode, offset, length) => cx.allocate(fd, mode, offset, length),

    SYS_mmap(address: u64, length: u64, protection, flags: i32, fd) => cx.map_file(protection, fd),
    SYS_mprotect | SYS_pkey_mprotect(address, length) => Ok(cx.make_writable(address, length)),
    SYS_fsync | SYS_fdatasync(fd) => cx.sync_file(fd),
    SYS_msync(address, length, flags) => cx.sync_memory(address, length, flags),
    SYS_sync() => cx.sync_all(None),
    SYS_syncfs(fd) => cx.sync_all(Some(fd)),

    SYS_io_setup(capacity, id) => cx.create_aio_queue(capacity, id),
    SYS_io_destroy(id) => cx.destroy_aio_queue(id),
    SYS_io_submit(id, count, requests) => cx.submit_aio(id, count, requests),
    SYS_io_getevents(id, min, max, events, timeout) => cx.wait_for_aio(id, min, max, events, timeout),
    // Linux cannot cancel requests for regular files.
    SYS_io_cancel() => Err(Errno::EINVAL),

    SYS_mkdir | SYS_mknod(path) => cx.create_entry(CWD, path),
    SYS_mkdirat | SYS_mknodat(base, path) => cx.create_entry(base, path),
    SYS_symlink(target: u64, path) => cx.create_symlink(CWD, path),
    SYS_symlinkat(target: u64, base, path) => cx.create_symlink(base, path),
    SYS_unlink | SYS_rmdir(path) => cx.remove_entry(CWD, path),
    SYS_unlinkat(base, path) => cx.remove_entry(base, path),
    SYS_link(from, to) => cx.link((CWD, from), (CWD, to), 0),
    SYS_linkat(from_base, from, to_base, to, flags) => cx.link((from_base, from), (to_base, to), flags),
    SYS_rename(from, to) => cx.rename((CWD, from), (CWD, to), 0),
    SYS_renameat(from_base, from, to_base, to) => cx.rename((from_base, from), (to_base, to), 0),
    SYS_renameat2(from_base, from, to_base, to, flags) => cx.rename((from_base, from), (to_base, to), flags),

    SYS_stat(path, output) => cx.stat(CWD, Some(path), output, 0),
    SYS_lstat(path, output) => cx.stat(CWD, Some(path), output, AT_SYMLINK_NOFOLLOW),
    SYS_fstat(fd, output) => cx.stat(fd, None, output, 0),
    SYS_newfstatat(base, path, output, flags) => cx.stat(base, path, output, flags),
    SYS_statfs(path, output) => cx.describe_file_system(CWD, Some(path), output),
    SYS_fstatfs(fd, output) => cx.describe_file_system(fd, None, output),
    SYS_access(path, mode) => cx.access(CWD, path, mode, 0),
    SYS_faccessat(base, path, mode) => cx.access(base, path, mode, 0),
    SYS_faccessat2(base, path, mode, flags) => cx.access(base, path, mode, flags),
    SYS_chmod(path, mode) => cx.change_mode(CWD, Some(path), mode),
    SYS_fchmod(fd, mode) => cx.change_mode(fd, None, mode),
    SYS_fchmodat(base, path, mode) => cx.change_mode(base, Some(path), mode),
    SYS_chown(path) => cx.change_owner(CWD, Some(path), 0),
    SYS_lchown(path) => cx.change_owner(CWD, Some(path), AT_SYMLINK_NOFOLLOW),
    SYS_fchown(fd) => cx.change_owner(fd, None, 0),
    SYS_fchownat(base, path, user: u32, group: u32, flags) => cx.change_owner(base, Some(path), flags),
    SYS_utime(path, times) => cx.set_times(CWD, Some(path), times, TimeFormat::Utimbuf, 0),
    SYS_utimes(path, times) => cx.set_times(CWD, Some(path), times, TimeFormat::Timeval, 0),
    SYS_futimesat(base, path, times) => cx.set_times(base, path, times, TimeFormat::Timeval, 0),
    SYS_utimensat(base, path, times, flags) => cx.set_times(base, path, times, TimeFormat::Timespec, flags),
    SYS_getdents | SYS_getdents64(fd, output, capacity) => cx.list_directory(fd, output, capacity),
    SYS_getcwd(output, capacity) => cx.working_directory(output, capacity),
    SYS_readlink(path, output, capacity) => cx.read_link(CWD, path, output, capacity),
    SYS_readlinkat(base, path, output, capacity) => cx.read_link(base, path, output, capacity),
}

handlers! { other_handler(cx):
    SYS_socket(family, kind, protocol) => cx.create_socket(family, kind, protocol),
    SYS_bind(fd, address, length) => cx.bind(fd, address, length),
    SYS_listen(fd) => cx.listen(fd),
    SYS_connect(fd, address, length) => cx.connect(fd, address, length),
    SYS_accept(fd, address, length) => cx.accept(fd, address, length, 0),
    SYS_accept4(fd, address, length, flags) => cx.accept(fd, address, length, flags),
    SYS_shutdown(fd, how) => cx.shut_down(fd, how),
    SYS_getsockname(fd, address, length) => cx.local_name(fd, address, length),
    SYS_getpeername(fd, address, length) => cx.peer_name(fd, address, length),
    SYS_getsockopt(fd, level, name, value, length) => cx.get_option(fd, (level, name), value, length),
    SYS_setsockopt(fd, level, name, value, length) => cx.set_option(fd, (level, name), value, length),

    SYS_clone(flags, stack) => cx.clone_process(flags, stack),
    SYS_fork() => cx.clone_process(SIGCHLD, 0),
    SYS_vfork() => cx.clone_process(CLONE_VM | CLONE_VFORK | SIGCHLD, 0),
    SYS_wait4(target, status, options, usage) => cx.wait_for_status(target, status, options, usage),
    SYS_waitid(kind, id, info, options, usage) => cx.wait_for_info(kind, id, info, options, usage),
    SYS_ptrace(request, target, set, data) => cx.trace_parent(request, target, set, data),
    SYS_setsid() => cx.set_group(0, 0).and_then(|_| cx.group(0)),
    SYS_setpgid(pid, group) => cx.set_group(pid, group),
    SYS_getsid | SYS_getpgid(pid) => cx.group(pid),
    SYS_getpgrp() => cx.group(0),
    // `SYS_PREEMPT`
    SYS_tuxcall() => Ok(cx.delay_mutex_loop()),
    SYS_gettid() => Ok(succeed(cx.thread().virtual_id.into())),
    SYS_prctl(option, argument) => cx.control_process(option, argument),
    SYS_kill(target, signal) => cx.kill(target, signal, None),
    SYS_rt_sigqueueinfo(target, signal, info) => cx.kill(target, signal, Some(info)),
    SYS_tkill | SYS_tgkill(target) => cx.kill_thread(target),
    SYS_setitimer(which, setting) => cx.set_interval_timer(which, setting),
    SYS_signalfd(fd, mask) => cx.create_signal_pipe(fd, mask, OFlag::empty()),
    SYS_signalfd4(fd, mask, size: u64, flags) => cx.create_signal_pipe(fd, mask, flags),

    SYS_shmget(key, size, flags) => cx.get_segment(key, size, flags).map(|id| succeed(id.into())),
    SYS_shmat(id, address) => cx.attach_segment(id, address),
    SYS_shmctl(id, command, output) => cx.control_segment(id, command, output),

    SYS_uname(output) => cx.describe_kernel(output),
    SYS_sysinfo(output) => cx.describe_memory(output),
    SYS_adjtimex(state) => cx.describe_clock(state),
    SYS_clock_adjtime(clock: i32, state) => cx.describe_clock(state),
    SYS_getuid | SYS_geteuid | SYS_getgid | SYS_getegid | SYS_setfsuid | SYS_setfsgid() => Ok(succeed(USER_ID.into())),
    SYS_getresuid | SYS_getresgid(real, effective, saved) => super::identity::fill(&[real, effective, saved], USER_ID),
    SYS_getcpu(cpu, node) => super::identity::fill(&[cpu, node], 0),
    SYS_sched_getparam(pid: u32, priority) => super::identity::fill(&[priority], 0),
    SYS_sched_getaffinity(pid) => cx.find_process(pid).map(drop).and_then(|()| cx.program.decide(&cx.call)),
    SYS_sched_setaffinity(pid, length, mask) => cx.set_affinity(pid, length, mask),
    SYS_sched_rr_get_interval(pid: u32, output: Pointer) => output.write_words(&[0, 4_000_000]).map(|()| succeed(0)),
    SYS_capget(header, sets) => super::identity::describe_capabilities(header, sets),
    // The kernel returns 20 minus the nice value.
    SYS_getpriority() => Ok(succeed(20)),
    SYS_getrlimit(resource, old) => cx.limit(0, resource, None, Some(old)),
    SYS_setrlimit(resource, new) => cx.limit(0, resource, Some(new), None),
    SYS_prlimit64(pid, resource, new, old) => cx.limit(pid, resource, new, old),
}

#[cfg(test)]
mod tests {
    use super::{Class, UNKNOWN, classify};

    #[test]
    fn only_obsolete_calls_are_unlisted() {
        let is_unlisted = |number: &i64| matches!(classify(*number), Class::Unsupported(UNKNOWN));
        let unlisted: Vec<i64> = (0..=libc::SYS_rseq).filter(is_unlisted).collect();
        // `uselib`, `ustat`, `sysfs`, `remap_file_pages`, and the calls that Linux does not implement.
        assert_eq!(
            unlisted,
            [134, 136, 139, 156, 174, 177, 178, 180, 181, 182, 183, 185, 212, 214, 215, 216, 236]
        );
    }
}
