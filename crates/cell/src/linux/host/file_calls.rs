//! Handles the calls that open, change or sync files, and those that write to pipes and sockets.
//!
//! The simulated disk records each change to a file before the kernel makes it. Syncs of the disk never reach the kernel.

use std::os::fd::{AsFd as _, OwnedFd};
use std::path::Path;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl, open};
use nix::poll::PollFlags;
use nix::sys::stat::{Mode, fstat, lstat};
use nix::unistd::{Whence, ftruncate, lseek};
use rand_core::Rng as _;

use super::HostState;
use super::paths::{CWD, LastLink, Location, proc_fd_path};
use super::unix_sockets::private_name;
use crate::Supervisor;
use crate::linux::buffers;
use crate::linux::kernel::{FdSlot, Syscall};
use crate::linux::proc::mappings;
use crate::linux::syscalls::{CONTINUE, Decision, fail, succeed};
use crate::linux::wait::{Condition, Deadline, is_nonblocking, is_ready};

/// The range of the time that a sync takes, as on an SSD.
const SYNC_NS: std::ops::Range<u64> = 100_000..1_000_000;

/// The number of bytes that a writable pipe accepts without blocking.
const PIPE_ATOMIC_BYTES: u64 = 4_096;

impl Supervisor {
    /// Handles `open`, `openat` and `creat`.
    pub(super) fn open(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args: [a, b, c, d, ..], .. } = *call;
        let (base, path, flags, mode) = match number {
            libc::SYS_open => (CWD, a, b as i32, c),
            libc::SYS_creat => (CWD, a, libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC, b),
            _ => (a, b, c as i32, d),
        };
        let flags = OFlag::from_bits_retain(flags);
        let keeps_link = flags.contains(OFlag::O_NOFOLLOW) || flags.contains(OFlag::O_CREAT | OFlag::O_EXCL);
        let last = if keeps_link { LastLink::Keep } else { LastLink::Follow };
        let Location { path, is_on_disk } = host.locate_argument(thread, base, path, last)?;
        if is_on_disk {
            match lstat(&path) {
                _ if flags.contains(OFlag::O_TMPFILE) => return Ok(fail(Errno::EOPNOTSUPP)),
                Err(_) if flags.contains(OFlag::O_CREAT) => return Ok(host.create(path)),
                Ok(stat)
                    if flags.contains(OFlag::O_TRUNC)
                        && !flags.contains(OFlag::O_EXCL)
                        && is_regular(&stat) =>
                {
                    host.disk.record_change(&path, &stat, 0, None);
                }
                _ => {}
            }
            return Ok(CONTINUE);
        }
        let replacement = if let Some(path) = host.shared_memory_path(&path) {
            let is_new = lstat(&path).is_err();
            let file = open(
                &path,
                flags | OFlag::O_CLOEXEC | OFlag::O_NOFOLLOW,
                Mode::from_bits_truncate(mode as u32),
            );
            if let (true, Ok(stat)) = (is_new, lstat(&path)) {
                host.disk.forget_inode(stat.st_ino);
            }
            file
        } else if let Some(file) = self.open_system_file(host, thread, &path) {
            file
        } else {
            host.record_outside_access(&path, flags.intersects(OFlag::O_WRONLY | OFlag::O_RDWR));
            return Ok(CONTINUE);
        };
        let slot = if flags.contains(OFlag::O_CLOEXEC) { FdSlot::CloseOnExec } else { FdSlot::Inherited };
        let fd = replacement.and_then(|file| self.listener.add_fd(call, file.as_fd(), slot));
        Ok(fd.map_or_else(fail, |fd| succeed(fd.into())))
    }

    /// Handles a call that writes to a file, pipe or socket.
    pub(super) fn write_file(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let file = self.duplicate_fd(call.thread, call.args[0])?;
        let stat = fstat(&file)?;
        match stat.st_mode & libc::S_IFMT {
            libc::S_IFSOCK => Ok(match host.network.find(stat.st_ino) {
                Some(id) => self.send(host, call, id, file).unwrap_or_else(fail),
                None => match buffers::peer_address(call)? {
                    (address @ 1.., length)
                        if private_name(host, call.thread, address, length) != Ok(None) =>
                    {
                        fail(Errno::ENOENT)
                    }
                    _ => self.write_stream(call, file, false)?,
                },
            }),
            libc::S_IFIFO if self.is_output(stat.st_ino) => {
                if std::mem::replace(&mut self.guest.has_output, true) {
                    self.read_output();
                }
                Ok(CONTINUE)
            }
            libc::S_IFIFO => self.write_stream(call, file, true),
            libc::S_IFREG if host.is_on_disk(&file) && is_writable(&file) => {
                let flags = OFlag::from_bits_retain(fcntl(&file, FcntlArg::F_GETFL)?);
                let offset = match (call.number, call.args[3]) {
                    _ if flags.contains(OFlag::O_APPEND) => stat.st_size.cast_unsigned(),
                    (libc::SYS_write | libc::SYS_writev, _) | (libc::SYS_pwritev2, u64::MAX) => {
                        lseek(&file, 0, Whence::SeekCur)?.cast_unsigned()
                    }
                    (_, offset) => offset,
                };
                let length = buffers::capacity(&buffers::locate(call)?);
                let has_sync_flag = call.number == libc::SYS_pwritev2
                    && call.args[5] as i32 & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0;
                let is_synchronous = flags.contains(OFlag::O_DSYNC) || has_sync_flag;
                if host.disk.faults.is_full && offset.saturating_add(length) > stat.st_size.cast_unsigned() {
                    return Ok(host.inject_error(Errno::ENOSPC));
                } else if host.disk.faults.fails_syncs && is_synchronous {
                    return Ok(host.inject_error(Errno::EIO));
                }
                // A synchronous write takes effect when the disk completes it.
                if is_synchronous
                    && !host.disk.is_write_through
                    && self.guest.syncs.remove(&call.thread).is_none()
                {
                    self.guest.syncs.insert(call.thread, (Some(stat.st_ino), host.disk.next_timestamp()));
                    return Ok(self.wait_for_disk(host));
                }
                host.disk.record_change(&proc_fd_path(&file), &stat, offset, Some(length));
                if is_synchronous {
                    let timestamp = host.disk.next_timestamp();
                    host.disk.finish_sync(Some(stat.st_ino), timestamp);
                }
                Ok(CONTINUE)
            }
            _ => Ok(CONTINUE),
        }
    }

    /// Handles a write to a pipe or a Unix socket. The writer must not block in the kernel, because the kernel would wake it
    /// while the reader is still running.
    fn write_stream(&mut self, call: &Syscall, file: OwnedFd, is_pipe: bool) -> Result<Decision, Errno> {
        if is_nonblocking(&file) {
            return Ok(CONTINUE);
        } else if !is_ready(&file, PollFlags::POLLOUT) {
            return self.wait_until_ready(call, file, PollFlags::POLLOUT);
        }
        let parts = buffers::locate(call)?;
        let length = buffers::capacity(&parts);
        if !is_pipe || length <= PIPE_ATOMIC_BYTES {
            return Ok(CONTINUE);
        }
        let pipe = open(
            &proc_fd_path(&file),
            OFlag::O_WRONLY | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC,
            Mode::empty(),
        )?;
        let done = self
            .guest
            .partial_writes
            .remove(&call.thread)
            .filter(|(args, _)| *args == call.args[..3])
            .map_or(0, |(_, done)| done);
        let bytes = buffers::gather(call.thread, &parts, length.min(done as u64 + (1 << 16)))?;
        let done = done + nix::unistd::write(pipe, &bytes[done..])?;
        if done as u64 == length {
            return Ok(succeed(length.cast_signed()));
        }
        self.guest.partial_writes.insert(call.thread, (call.args[..3].to_vec(), done));
        self.wait_until_ready(call, file, PollFlags::POLLOUT)
    }

    /// Handles `truncate`, `ftruncate` and `fallocate`.
    pub(super) fn resize(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        let file = if number == libc::SYS_truncate {
            let Location { path, is_on_disk } =
                host.locate_argument(thread, CWD, args[0], LastLink::Follow)?;
            if !is_on_disk {
                host.record_outside_access(&path, true);
                return Ok(CONTINUE);
            }
            open(&path, OFlag::O_WRONLY | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC, Mode::empty())?
        } else {
            self.duplicate_fd(thread, args[0])?
        };
        let stat = fstat(&file)?;
        if !is_regular(&stat) || !host.is_on_disk(&file) || !is_writable(&file) || args[1].cast_signed() < 0 {
            return Ok(CONTINUE);
        }
        if number != libc::SYS_fallocate {
            host.disk.record_change(&proc_fd_path(&file), &stat, args[1], None);
            return Ok(CONTINUE);
        }
        let end = args[2].saturating_add(args[3]);
        Ok(match args[1] as i32 {
            0 | libc::FALLOC_FL_KEEP_SIZE if end <= stat.st_size.cast_unsigned() => succeed(0),
            0 | libc::FALLOC_FL_KEEP_SIZE if host.disk.faults.is_full => host.inject_error(Errno::ENOSPC),
            libc::FALLOC_FL_KEEP_SIZE => succeed(0),
            // A sparse file behaves the same, and costs no real space.
            0 => {
                host.disk.record_change(&proc_fd_path(&file), &stat, end, None);
                ftruncate(&file, end.cast_signed()).map_or_else(fail, |()| succeed(0))
            }
            _ => fail(host.unsupported("`fallocate` modes that deallocate or move data", Errno::EOPNOTSUPP)),
        })
    }

    /// Handles an `mmap` that is shared and writable.
    pub(super) fn map_file(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let file = self.duplicate_fd(call.thread, call.args[4])?;
        if host.is_on_disk(&file) {
            host.disk.record_mapping(&proc_fd_path(&file), &fstat(&file)?);
        }
        Ok(CONTINUE)
    }

    /// Handles `fsync` and similar calls. Each is handled twice: when it starts, and when the disk completes it.
    pub(super) fn sync(&mut self, host: &mut HostState, call: &Syscall) -> Result<Decision, Errno> {
        let Syscall { thread, number, args, .. } = *call;
        let inode = match number {
            libc::SYS_sync | libc::SYS_syncfs => None,
            libc::SYS_msync => {
                let mapping = mappings(thread)
                    .into_iter()
                    .find(|mapping| (mapping.start..mapping.end).contains(&args[0]));
                match mapping.filter(|mapping| Path::new(&mapping.path).starts_with(host.disk.root())) {
                    Some(mapping) if args[2] as i32 & libc::MS_SYNC != 0 => Some(mapping.inode),
                    _ => return Ok(CONTINUE),
                }
            }
            _ => match self.duplicate_fd(thread, args[0])? {
                file if host.is_on_disk(&file) => Some(fstat(&file)?.st_ino),
                _ => return Ok(CONTINUE),
            },
        };
        if host.disk.is_write_through {
            return Ok(succeed(0));
        }
        // A signal may have aborted the thread's sync of another file.
        if let Some((_, start)) = self.guest.syncs.remove(&thread).filter(|(pending, _)| *pending == inode) {
            if host.disk.faults.fails_syncs && number != libc::SYS_sync {
                return Ok(host.inject_error(Errno::EIO));
            }
            host.disk.finish_sync(inode, start);
            return Ok(succeed(0));
        }
        self.guest.syncs.insert(thread, (inode, host.disk.start_sync(inode)));
        Ok(self.wait_for_disk(host))
    }

    /// Suspends a thread for the time that a sync takes, and then handles its call again.
    fn wait_for_disk(&mut self, host: &HostState) -> Decision {
        let latency = SYNC_NS.start + self.random.next_u64() % (SYNC_NS.end - SYNC_NS.start);
        Decision::Wait(
            Condition::Delay,
            Deadline::after(self.clock.now(), latency + host.disk.faults.extra_sync_ns),
        )
    }
}

fn is_writable(file: &OwnedFd) -> bool {
    fcntl(file, FcntlArg::F_GETFL).is_ok_and(|flags| flags & libc::O_ACCMODE != libc::O_RDONLY)
}

fn is_regular(stat: &libc::stat) -> bool {
    stat.st_mode & libc::S_IFMT == libc::S_IFREG
}
