//! Handles calls that read from one file, which may block, return randomness or read a timerfd.

use std::fs::{self, File};
use std::os::fd::{AsFd as _, AsRawFd as _, OwnedFd};
use std::os::unix::fs::FileExt as _;

use nix::errno::Errno;
use nix::poll::PollFlags;
use nix::sys::stat::{fstat, makedev};
use rand_core::Rng as _;
use rustix::fs::{MemfdFlags, memfd_create};

use crate::Supervisor;
use crate::linux::arguments::Fd;
use crate::linux::buffers::{self, capacity, message_flags};
use crate::linux::kernel::{FdSlot, Response, Syscall};
use crate::linux::random_device::HEADER_READ_BYTES;
use crate::linux::scheduler::{MIN_SPIN_DELAY_NS, Spin};
use crate::linux::syscalls::Decision::PassThrough;
use crate::linux::syscalls::{Caller, Context, Decision, Outcome, fail, succeed};
use crate::linux::wait::{Condition, Deadline, WatchedFile, is_nonblocking, is_ready, socket_deadline};

/// The device numbers of `/dev/random` and `/dev/urandom`.
const RANDOM_DEVICES: [u64; 2] = [makedev(1, 8), makedev(1, 9)];

/// The most random bytes that one call returns, which is also the limit of older kernels.
const MAX_RANDOM_BYTES: u64 = (32 << 20) - 1;

/// The number of calls after waking within which a thread that finds a pipe empty is not considered to be busy-waiting.
const CALLS_AFTER_WAKING: u64 = 32;

/// The calls that read from one file or socket, or accept a connection.
pub(crate) const READ_CALLS: [i64; 8] = {
    use libc::{
        SYS_accept, SYS_accept4, SYS_pread64, SYS_preadv, SYS_read, SYS_readv, SYS_recvfrom, SYS_recvmsg,
    };
    [SYS_read, SYS_readv, SYS_pread64, SYS_preadv, SYS_recvfrom, SYS_recvmsg, SYS_accept, SYS_accept4]
};

impl Caller<'_> {
    /// Handles a node program's `read` and `readv`.
    pub(crate) fn read_stream(&mut self, fd: Fd, count: u64) -> Outcome {
        if fd == Fd(0) && count != 0 && self.process()?.reads_input_pipe {
            return Ok(self.program.read_input(&self.call));
        }
        self.read_fd(fd)
    }

    pub(crate) fn read_fd(&mut self, fd: Fd) -> Outcome {
        let file = self.file(fd)?;
        self.program.read_file(&self.call, file.into())
    }
}

impl<H> Context<'_, H> {
    /// Handles a call that closes or replaces a file descriptor.
    pub(crate) fn release_fd(&mut self, fd: Fd) -> Outcome {
        self.process()?.reads_input_pipe &= fd != Fd(0);
        Ok(PassThrough)
    }
}

impl Supervisor {
    /// Handles one of the [`READ_CALLS`], given a duplicate of its file descriptor.
    pub(crate) fn read_file(&mut self, call: &Syscall, file: OwnedFd) -> Outcome {
        let Syscall { thread, number, args, .. } = *call;
        let is_stream_read = matches!(number, libc::SYS_read | libc::SYS_readv);
        let is_positioned = matches!(number, libc::SYS_pread64 | libc::SYS_preadv);
        let is_stdin = is_stream_read && args[0] as i32 == 0;
        if is_stream_read && args[2] == 0 {
            return Ok(PassThrough);
        }
        let stat = fstat(&file)?;
        let mut deadline = Deadline::Never;
        match stat.st_mode & libc::S_IFMT {
            libc::S_IFCHR if RANDOM_DEVICES.contains(&stat.st_rdev) && (is_stream_read || is_positioned) => {
                let mut bytes = vec![0; capacity(&buffers::locate(call)?).min(MAX_RANDOM_BYTES) as usize];
                self.random.fill_bytes(&mut bytes);
                return complete_read(call, &bytes);
            }
            libc::S_IFREG if stat.st_size == 0 && link_target(&file) == "/proc/sys/kernel/random/uuid" => {
                self.replace_with_uuid(call)?;
                return Ok(PassThrough);
            }
            libc::S_IFREG if number == libc::SYS_read && HEADER_READ_BYTES.contains(&args[2]) => {
                self.threads.process_of(thread)?.patches.library.on_read(link_target(&file).as_ref());
                return Ok(PassThrough);
            }
            libc::S_IFREG | libc::S_IFDIR => return Ok(PassThrough),
            _ if is_positioned => return Ok(PassThrough),
            libc::S_IFSOCK if message_flags(call) & libc::MSG_OOB != 0 => return Ok(PassThrough),
            libc::S_IFSOCK => deadline = socket_deadline(&file, libc::SO_RCVTIMEO, self.clock.now())?,
            _ if !is_stream_read => return Ok(PassThrough),
            libc::S_IFIFO if stat.st_ino == self.stdin.inode() && is_stdin => {
                self.threads.process_of(thread)?.reads_input_pipe = true;
                return Ok(self.read_input(call));
            }
            libc::S_IFIFO => {
                if let Some(count @ 1..) = self.timers.take_expirations(&file, stat.st_ino) {
                    let fits = capacity(&buffers::locate(call)?) >= 8;
                    return if fits {
                        complete_read(call, &count.to_ne_bytes())
                    } else {
                        Ok(fail(Errno::EINVAL))
                    };
                }
            }
            // The supervisor cannot poll a signalfd, which reports the signals of whichever process polls it.
            0 if link_target(&file) == "anon_inode:[signalfd]" => return Ok(PassThrough),
            _ => {}
        }
        if is_ready(&file, PollFlags::POLLIN) {
            return Ok(PassThrough);
        }
        let is_nonblocking = message_flags(call) & libc::MSG_DONTWAIT != 0 || is_nonblocking(&file);
        let condition = Condition::Files(vec![WatchedFile { file, events: PollFlags::POLLIN }]);
        Ok(if !is_nonblocking {
            Decision::Wait(condition, deadline)
        } else if self.policy.delays_busy_threads && stat.st_mode & libc::S_IFMT == libc::S_IFIFO {
            self.handle_empty_pipe(thread, condition)
        } else {
            self.handle_empty_read(condition)
        })
    }

    /// Like [`handle_empty_read`](Self::handle_empty_read), for a pipe.
    ///
    /// An Erlang thread drains a pipe whenever it wakes, and until it sleeps again, its peers may busy-wait for it by waking
    /// themselves. Delaying one thread thus makes the others spin, and two that are delayed in turn keep each other spinning.
    fn handle_empty_pipe(&mut self, thread: u32, condition: Condition) -> Decision {
        let calls = self.threads.position(thread).map_or(0, |index| self.threads.all[index].busy_calls);
        if calls < CALLS_AFTER_WAKING {
            fail(Errno::EAGAIN)
        } else if self.scheduler.count_spin(Spin::Attempt) {
            // The threads that spin together also wake together.
            let end = (self.clock.now().monotonic + 1).next_multiple_of(MIN_SPIN_DELAY_NS);
            Decision::Wait(condition, Deadline::Monotonic(end))
        } else {
            self.scheduler.pass_over(thread);
            Decision::Complete(Response::Error(Errno::EAGAIN))
        }
    }

    /// Handles a read from the supervisor's input pipe.
    fn read_input(&mut self, call: &Syscall) -> Decision {
        if self.stdin.is_readable() {
            if call.number == libc::SYS_read {
                self.stdin.record_read(call.args[2] as usize);
            }
            PassThrough
        } else if self.stdin.is_nonblocking() {
            self.handle_empty_read(Condition::Input)
        } else {
            Decision::Wait(Condition::Input, Deadline::Never)
        }
    }

    /// Handles a non-blocking read that finds no data. It usually fails immediately with `EAGAIN`, but occasionally waits
    /// first, so that virtual time advances while a program retries in a loop.
    pub(crate) fn handle_empty_read(&mut self, condition: Condition) -> Decision {
        if self.scheduler.count_spin(Spin::Attempt) {
            Decision::Wait(condition, Deadline::after(self.clock.now(), MIN_SPIN_DELAY_NS))
        } else {
            fail(Errno::EAGAIN)
        }
    }

    /// Replaces the file that `call` reads with one that contains a seeded version 4 UUID.
    fn replace_with_uuid(&mut self, call: &Syscall) -> Result<(), Errno> {
        let [low, mid, high, clock, node] =
            [32, 16, 12, 14, 48].map(|bits| self.random.next_u64() >> (64 - bits));
        let text = format!("{low:08x}-{mid:04x}-4{high:03x}-{:04x}-{node:012x}\n", clock | 0x8000);
        let file = File::from(memfd_create("uuid", MemfdFlags::CLOEXEC).map_err(|_| Errno::EIO)?);
        file.write_all_at(text.as_bytes(), 0).map_err(|_| Errno::EIO)?;
        self.listener.add_fd(call, file.as_fd(), FdSlot::Replace(call.args[0] as i32)).map(drop)
    }
}

/// Returns the path or description that `/proc` gives for an open file.
fn link_target(file: &OwnedFd) -> std::ffi::OsString {
    fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd())).unwrap_or_default().into_os_string()
}

/// Completes a read with `bytes`.
fn complete_read(call: &Syscall, bytes: &[u8]) -> Outcome {
    Ok(succeed(buffers::scatter(call.thread, &buffers::locate(call)?, bytes)? as i64))
}
