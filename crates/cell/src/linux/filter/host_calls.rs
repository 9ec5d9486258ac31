//! The system calls that a host intercepts, in addition to those that are intercepted for every program.

/// Calls that write to one file or socket.
pub(crate) const WRITE_CALLS: &[i64] = &[
    libc::SYS_write,
    libc::SYS_writev,
    libc::SYS_pwrite64,
    libc::SYS_pwritev,
    libc::SYS_pwritev2,
    libc::SYS_sendto,
    libc::SYS_sendmsg,
];

/// Calls that make changes durable.
pub(crate) const SYNC_CALLS: &[i64] =
    &[libc::SYS_fsync, libc::SYS_fdatasync, libc::SYS_msync, libc::SYS_sync, libc::SYS_syncfs];

/// Calls that create, remove or rename a directory entry, other than `open`.
pub(crate) const ENTRY_CALLS: &[i64] = &[
    libc::SYS_mkdir,
    libc::SYS_mkdirat,
    libc::SYS_mknod,
    libc::SYS_mknodat,
    libc::SYS_link,
    libc::SYS_linkat,
    libc::SYS_symlink,
    libc::SYS_symlinkat,
    libc::SYS_unlink,
    libc::SYS_unlinkat,
    libc::SYS_rmdir,
    libc::SYS_rename,
    libc::SYS_renameat,
    libc::SYS_renameat2,
];

/// Calls that describe the machine or the user.
pub(crate) const SYSTEM_INFO_CALLS: &[i64] = &[
    libc::SYS_uname,
    libc::SYS_sysinfo,
    libc::SYS_statfs,
    libc::SYS_fstatfs,
    libc::SYS_getcpu,
    libc::SYS_getuid,
    libc::SYS_geteuid,
    libc::SYS_getgid,
    libc::SYS_getegid,
    libc::SYS_getresuid,
    libc::SYS_getresgid,
];

/// Calls that return 0 and have no effect: a host has one CPU and one user, shared memory stays mapped, and `sync_file_range`
/// guarantees nothing.
pub(crate) const IGNORED_CALLS: &[i64] = &[
    libc::SYS_sched_setaffinity,
    libc::SYS_sync_file_range,
    libc::SYS_shmdt,
    libc::SYS_getgroups,
    libc::SYS_setuid,
    libc::SYS_setgid,
    libc::SYS_setreuid,
    libc::SYS_setregid,
    libc::SYS_setresuid,
    libc::SYS_setresgid,
    libc::SYS_setgroups,
    libc::SYS_chown,
    libc::SYS_fchown,
    libc::SYS_lchown,
    libc::SYS_fchownat,
];

/// Calls that fail with `ENOSYS`, after which programs use older calls with the same effect.
pub(crate) const FALLBACK_CALLS: &[i64] = &[
    libc::SYS_statx,
    libc::SYS_openat2,
    libc::SYS_preadv2,
    libc::SYS_close_range,
    libc::SYS_copy_file_range,
    libc::SYS_sendmmsg,
    libc::SYS_recvmmsg,
    libc::SYS_pidfd_open,
];

/// Calls that fail with `ENOSYS` and are reported to the user, each with the name of its feature.
pub(crate) const UNSUPPORTED_CALLS: &[(i64, &str)] = &[
    (libc::SYS_io_uring_setup, "io_uring"),
    (libc::SYS_io_setup, "Linux AIO"),
    (libc::SYS_semget, "System V semaphores"),
    (libc::SYS_msgget, "System V message queues"),
    (libc::SYS_mq_open, "POSIX message queues"),
    (libc::SYS_rt_sigqueueinfo, "sigqueue"),
    (libc::SYS_perf_event_open, "performance counters"),
    (libc::SYS_ptrace, "ptrace"),
];

/// The calls that a host intercepts and that belong to none of the groups above.
pub(super) const OTHER_HOST_CALLS: &[i64] = &[
    libc::SYS_open,
    libc::SYS_openat,
    libc::SYS_creat,
    libc::SYS_stat,
    libc::SYS_lstat,
    libc::SYS_fstat,
    libc::SYS_newfstatat,
    libc::SYS_getdents64,
    libc::SYS_getcwd,
    libc::SYS_readlink,
    libc::SYS_readlinkat,
    libc::SYS_truncate,
    libc::SYS_ftruncate,
    libc::SYS_fallocate,
    libc::SYS_sendfile,
    libc::SYS_splice,
    libc::SYS_shutdown,
    libc::SYS_getpeername,
    libc::SYS_getsockopt,
    libc::SYS_shmget,
    libc::SYS_shmat,
    libc::SYS_shmctl,
    libc::SYS_signalfd,
    libc::SYS_signalfd4,
    libc::SYS_getsid,
    libc::SYS_getpgid,
    libc::SYS_getpgrp,
];
