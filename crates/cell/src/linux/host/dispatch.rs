//! Decides how to handle the system calls of a program on a host, where they differ from those of a standalone program.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, PipeWriter};
use std::os::fd::AsFd as _;

use nix::errno::Errno;
use nix::sys::stat::fstat;

use super::disk::Timestamp;
use super::metadata_calls::Listing;
use super::processes::{PendingVfork, SignalPipe, Zombie};
use super::shared_memory::Segment;
use super::{DATA_FD, HostState, LIFELINE_FD};
use crate::Supervisor;
use crate::linux::filter::{
    ENTRY_CALLS, FALLBACK_CALLS, IGNORED_CALLS, SYNC_CALLS, SYSTEM_INFO_CALLS, UNSUPPORTED_CALLS, WRITE_CALLS,
};
use crate::linux::kernel::{FdSlot, Syscall, kill_group_on_hangup};
use crate::linux::signals::Signal;
use crate::linux::syscalls::{CONTINUE, Decision, fail, succeed};

/// The state that a host keeps for one program and its descendants.
#[derive(Default)]
pub(crate) struct Guest {
    /// The write end of a pipe whose closure kills the program, even if the supervisor itself is killed.
    lifeline: Option<PipeWriter>,
    /// Whether the program has written to standard output or standard error since they were last read.
    pub(crate) has_output: bool,
    /// Each thread's pending sync: the real inode, or `None` for all files, and the timestamp at which the sync started.
    pub(super) syncs: BTreeMap<u32, (Option<u64>, Timestamp)>,
    /// The arguments of each thread's unfinished write to a pipe, and the number of bytes written.
    pub(super) partial_writes: BTreeMap<u32, (Vec<u64>, usize)>,
    /// The recent directory listings, by number.
    pub(super) listings: BTreeMap<u64, Listing>,
    pub(super) last_listing: u64,
    /// The new and the old group for each time that a process has changed its process group.
    pub(super) group_origins: Vec<(u32, u32)>,
    pub(super) zombies: Vec<Zombie>,
    pub(super) vforks: Vec<PendingVfork>,
    pub(super) signals: VecDeque<Signal>,
    pub(super) signal_pipes: Vec<SignalPipe>,
    pub(super) segments: Vec<Segment>,
}

impl Supervisor {
    /// Like [`decide`](Self::decide), for a program on a host.
    pub(crate) fn decide_on_host(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        if self.guest.lifeline.is_none() {
            self.install_host_fds(host, call).map_err(|_| Errno::EMFILE)?;
        }
        host.disk.confirm();
        let is_reserved = |fd: u64| matches!(fd as i32, DATA_FD | LIFELINE_FD);
        Ok(match number {
            // Errors in these calls go to the program. Returning `Err` would make the kernel execute the call instead.
            libc::SYS_socket => self.create_socket(host, call).unwrap_or_else(fail),
            libc::SYS_bind
            | libc::SYS_listen
            | libc::SYS_connect
            | libc::SYS_accept
            | libc::SYS_accept4
            | libc::SYS_shutdown
            | libc::SYS_getsockname
            | libc::SYS_getpeername
            | libc::SYS_getsockopt
            | libc::SYS_setsockopt => self.control_socket(host, call).unwrap_or_else(fail),
            libc::SYS_shmget | libc::SYS_shmat | libc::SYS_shmctl => {
                self.shared_memory(call).unwrap_or_else(fail)
            }
            libc::SYS_kill => self.kill_guest(call).unwrap_or_else(fail),
            libc::SYS_tkill | libc::SYS_tgkill
                if self.threads.position(self.real_id(args[0] as u32)).is_none() =>
            {
                fail(Errno::ESRCH)
            }

            libc::SYS_read | libc::SYS_readv | libc::SYS_recvfrom | libc::SYS_recvmsg => {
                let file = self.duplicate_fd(thread, args[0])?;
                let stat = fstat(&file)?;
                match stat.st_mode & libc::S_IFMT {
                    libc::S_IFREG if stat.st_size > 0 => CONTINUE,
                    libc::S_IFSOCK if let Some(id) = host.network.find(stat.st_ino) => {
                        self.receive(host, call, id, file).unwrap_or_else(fail)
                    }
                    _ => self.read_file(call, file)?,
                }
            }
            _ if WRITE_CALLS.contains(&number) => self.write_file(host, call)?,
            libc::SYS_open | libc::SYS_openat | libc::SYS_creat => self.open(host, call)?,
            libc::SYS_stat | libc::SYS_lstat | libc::SYS_fstat | libc::SYS_newfstatat => {
                self.stat(host, call)?
            }
            libc::SYS_truncate | libc::SYS_ftruncate | libc::SYS_fallocate => self.resize(host, call)?,
            libc::SYS_mmap => self.map_file(host, call)?,
            libc::SYS_getdents64 => self.list_directory(host, call)?,
            libc::SYS_getcwd => host.working_directory(call)?,
            libc::SYS_readlink | libc::SYS_readlinkat => host.read_link(call)?,
            libc::SYS_close | libc::SYS_fcntl if is_reserved(args[0]) => succeed(0),
            libc::SYS_dup2 | libc::SYS_dup3 if is_reserved(args[1]) => fail(Errno::EBUSY),

            libc::SYS_clone if args[0] & libc::CLONE_THREAD as u64 != 0 => self.decide(call)?,
            libc::SYS_clone | libc::SYS_fork | libc::SYS_vfork => match self.decide(call)? {
                Decision::Spawn { is_vfork } => self.fork(call, is_vfork)?,
                other => other,
            },
            libc::SYS_wait4 | libc::SYS_waitid => self.wait_for_guest(call)?,
            libc::SYS_setsid
            | libc::SYS_getsid
            | libc::SYS_setpgid
            | libc::SYS_getpgid
            | libc::SYS_getpgrp => self.process_group(call),
            libc::SYS_signalfd | libc::SYS_signalfd4 => self.create_signal_pipe(call)?,
            libc::SYS_gettid => succeed(
                self.threads.all[self.threads.position(thread).ok_or(Errno::ESRCH)?].virtual_id.into(),
            ),

            // After this error, Go and Java fall back to `read` and `write`.
            libc::SYS_sendfile | libc::SYS_splice => {
                fail(host.unsupported("sendfile and splice", Errno::EINVAL))
            }
            _ if SYNC_CALLS.contains(&number) => self.sync(host, call)?,
            _ if ENTRY_CALLS.contains(&number) => host.change_directory_entry(call)?,
            _ if SYSTEM_INFO_CALLS.contains(&number) => self.describe_system(host, call)?,
            _ if IGNORED_CALLS.contains(&number) => succeed(0),
            _ if FALLBACK_CALLS.contains(&number) => fail(Errno::ENOSYS),
            _ => match UNSUPPORTED_CALLS.iter().find(|(call, _)| *call == number) {
                Some((_, name)) => fail(host.unsupported(name, Errno::ENOSYS)),
                None => self.decide(call)?,
            },
        })
    }

    /// Gives the program, at its first call, the file descriptors that all of its descendants inherit.
    fn install_host_fds(&mut self, host: &HostState, call: &Syscall) -> io::Result<()> {
        self.listener.add_fd(call, File::open(host.disk.root())?.as_fd(), FdSlot::Replace(DATA_FD))?;
        let (reader, writer) = io::pipe()?;
        kill_group_on_hangup(reader.as_fd(), self.threads.process_of(call.thread)?.id)?;
        self.listener.add_fd(call, reader.as_fd(), FdSlot::Replace(LIFELINE_FD))?;
        self.guest.lifeline = Some(writer);
        Ok(())
    }
}
