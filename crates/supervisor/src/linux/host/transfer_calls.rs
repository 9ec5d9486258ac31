//! Handles the calls that read from or write to a file descriptor, according to the kind of file.

use std::fs::File;
use std::ops::Range;
use std::os::fd::AsRawFd as _;

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::poll::PollFlags;
use nix::sys::socket::{MsgFlags, SockType, UnixAddr, getpeername, getsockopt, send, sockopt};
use nix::sys::stat::{Mode, fstat};
use nix::unistd::{Whence, lseek};

use super::HostState;
use super::disk::SyncScope;
use super::dispatch::{Context, Outcome};
use super::file_calls::{file_type, is_writable, status_flags};
use super::real_files::{self, PAGE, force_open, proc_fd_path, to_errno};
use super::unsynced::SECTOR;
use crate::CrashPoint;
use crate::linux::arguments::{Fd, Pointer};
use crate::linux::buffers::{self, Buffers};
use crate::linux::random_device::HEADER_READ_BYTES;
use crate::linux::syscalls::Decision::{self, PassThrough};
use crate::linux::syscalls::succeed;
use crate::linux::wait::{Condition, Deadline, is_ready};

/// The number of bytes that a writable pipe accepts without blocking.
const PIPE_ATOMIC_BYTES: u64 = 4_096;

/// The most bytes that Linux transfers in one call.
const MAX_TRANSFER_BYTES: u64 = 0x7fff_f000;

/// The most bytes that one `copy_file_range` copies, which limits the supervisor's memory.
const MAX_COPY_BYTES: u64 = 16 << 20;

/// Returns the offset that is stored at `position`, or else that of the file.
fn read_position(file: &File, position: Option<Pointer>) -> Result<u64, Errno> {
    let offset = match position {
        Some(position) => position.read_words::<1>()?[0].cast_signed(),
        None => lseek(file, 0, Whence::SeekCur)?,
    };
    u64::try_from(offset).map_err(|_| Errno::EINVAL)
}

/// The data that a call has yet to write.
pub(super) enum Source {
    Memory {
        thread: u32,
        buffers: Buffers,
    },
    /// The input of `sendfile` or `copy_file_range`. Its position is stored at `position`, or else in the file.
    File {
        file: File,
        range: Range<u64>,
        position: Option<Pointer>,
    },
}

impl Source {
    pub(super) fn len(&self) -> u64 {
        MAX_TRANSFER_BYTES.min(match self {
            Self::Memory { buffers, .. } => buffers::capacity(buffers),
            Self::File { range, .. } => range.end.saturating_sub(range.start),
        })
    }

    /// Returns at most the first `limit` bytes.
    pub(super) fn peek(&self, limit: u64) -> Result<Vec<u8>, Errno> {
        let length = limit.min(self.len());
        match self {
            Self::Memory { thread, buffers } => buffers::gather(*thread, buffers, length),
            Self::File { file, range, .. } => {
                real_files::read(file, range.start..range.start + length).map_err(to_errno)
            }
        }
    }

    /// Records that the first `count` bytes have been written.
    pub(super) fn consume(&self, count: u64) -> Result<(), Errno> {
        match self {
            Self::Memory { .. } => Ok(()),
            Self::File { range, position: Some(position), .. } => {
                position.write_words(&[range.start + count])
            }
            Self::File { file, .. } => lseek(file, count.cast_signed(), Whence::SeekCur).map(drop),
        }
    }
}

impl Context<'_> {
    pub(crate) fn read(&mut self, fd: Fd) -> Outcome {
        let file = self.file(fd)?;
        let stat = fstat(&file)?;
        match file_type(&stat) {
            libc::S_IFREG if stat.st_size > 0 && !HEADER_READ_BYTES.contains(&self.call.args[2]) => {
                Ok(PassThrough)
            }
            libc::S_IFSOCK if let Some(id) = self.host.network.find(stat.st_ino) => self.receive(id, file),
            libc::S_IFSOCK
                if self.call.number == libc::SYS_recvmsg && self.program.guest.unix_send_times.is_some() =>
            {
                self.receive_unix(file)
            }
            libc::S_IFIFO if status_flags(&file)?.contains(OFlag::O_WRONLY) => Ok(PassThrough),
            _ => self.program.read_file(&self.call, file.into()),
        }
    }

    /// Returns the parts of the call's buffers that it has not transferred yet.
    pub(super) fn remaining_buffers(&mut self) -> Result<Buffers, Errno> {
        Ok(buffers::skip(buffers::locate(&self.call)?, self.thread().transferred))
    }

    /// Handles `write` and its variants. `flags` holds `RWF_*` flags.
    pub(crate) fn write(&mut self, fd: Fd, offset: Option<i64>, flags: i32) -> Outcome {
        let offset = offset.map(u64::try_from).transpose().map_err(|_| Errno::EINVAL)?;
        let file = self.file(fd)?;
        let source = Source::Memory { thread: self.call.thread, buffers: self.remaining_buffers()? };
        if fd.0 == libc::STDERR_FILENO && !self.program.is_output(fstat(&file)?.st_ino) {
            self.host.reports.add_redirected(&source.peek(1 << 16).unwrap_or_default());
        }
        self.write_from(file, &source, offset, flags)
    }

    pub(crate) fn send_file(
        &mut self,
        output: Fd,
        input: Fd,
        position: Option<Pointer>,
        count: u64,
    ) -> Outcome {
        let (file, output) = (self.file(input)?, self.file(output)?);
        let metadata = fstat(&file)?;
        if status_flags(&file)?.contains(OFlag::O_WRONLY) || !is_writable(status_flags(&output)?) {
            return Err(Errno::EBADF);
        } else if file_type(&metadata) != libc::S_IFREG || status_flags(&output)?.contains(OFlag::O_APPEND) {
            return Err(Errno::EINVAL);
        }
        let start = read_position(&file, position)?;
        let end =
            start.saturating_add(count - self.thread().transferred).min(metadata.st_size.cast_unsigned());
        self.write_from(output, &Source::File { file, range: start..end, position }, None, 0)
    }

    /// Handles `copy_file_range`. Each file comes with a pointer to its position, unless the call uses the file's own.
    pub(crate) fn copy_range(
        &mut self,
        (input, position): (Fd, Option<Pointer>),
        (output, output_position): (Fd, Option<Pointer>),
        count: u64,
        flags: u32,
    ) -> Outcome {
        let (file, output) = (self.file(input)?, self.file(output)?);
        let (from, to) = (fstat(&file)?, fstat(&output)?);
        if flags != 0 || file_type(&from) != libc::S_IFREG || file_type(&to) != libc::S_IFREG {
            return Err(Errno::EINVAL);
        } else if status_flags(&file)?.contains(OFlag::O_WRONLY)
            || status_flags(&output)?.contains(OFlag::O_APPEND)
        {
            return Err(Errno::EBADF);
        } else if !self.host.is_on_disk(&output) {
            // The real result would depend on where the disk is stored. After this error, programs use `read` and `write`.
            return Err(Errno::EXDEV);
        }
        let (start, target) = (read_position(&file, position)?, read_position(&output, output_position)?);
        let count = count.min(from.st_size.cast_unsigned().saturating_sub(start));
        if (from.st_dev, from.st_ino) == (to.st_dev, to.st_ino) && start.abs_diff(target) < count {
            return Err(Errno::EINVAL);
        }
        let source = Source::File { file, range: start..start + count.min(MAX_COPY_BYTES), position };
        let (count, scope) = self.write_to_disk(&output, &to, &source, output_position.map(|_| target), 0)?;
        output_position
            .map(|position| position.write_words(&[target + count.cast_unsigned()]))
            .transpose()?;
        Ok(scope.map_or(succeed(count), |scope| self.wait_for_sync(scope, count)))
    }

    fn write_from(&mut self, file: File, source: &Source, offset: Option<u64>, flags: i32) -> Outcome {
        let metadata = fstat(&file)?;
        match file_type(&metadata) {
            libc::S_IFSOCK | libc::S_IFIFO if offset.is_some() => Err(Errno::ESPIPE),
            libc::S_IFSOCK => match self.host.network.find(metadata.st_ino) {
                Some(id) => self.send(id, file, source),
                None => self.send_unix(file, source),
            },
            _ if matches!(self.call.number, libc::SYS_sendto | libc::SYS_sendmsg) => Err(Errno::ENOTSOCK),
            libc::S_IFIFO if self.program.is_output(metadata.st_ino) => {
                if std::mem::replace(&mut self.program.guest.has_output, true) {
                    self.program.read_output();
                }
                Ok(PassThrough)
            }
            libc::S_IFIFO if is_writable(status_flags(&file)?) => self.write_stream(file, source, true),
            libc::S_IFREG if self.host.is_on_disk(&file) => {
                if self.host.process_faults.reach(CrashPoint::Write) {
                    return Ok(Decision::Wait(Condition::Time, Deadline::Never));
                }
                let (count, scope) = self.write_to_disk(&file, &metadata, source, offset, flags)?;
                let writer = self.descriptor();
                self.host.disk.record_writer(metadata.st_ino, writer);
                Ok(scope.map_or(succeed(count), |scope| self.wait_for_sync(scope, count)))
            }
            _ => Ok(PassThrough),
        }
    }

    /// Writes to a file on the disk. Returns the number of bytes and, if the write is synchronous, what must be synced.
    pub(super) fn write_to_disk(
        &mut self,
        file: &File,
        metadata: &libc::stat,
        source: &Source,
        offset: Option<u64>,
        flags: i32,
    ) -> Result<(i64, Option<SyncScope>), Errno> {
        self.program.count_write();
        self.host.process_faults.reach(CrashPoint::Written);
        let status = status_flags(file)?;
        if !is_writable(status) {
            return Err(Errno::EBADF);
        } else if source.len() == 0 {
            return Ok((0, None));
        }
        let start = match offset {
            _ if status.contains(OFlag::O_APPEND) || flags & libc::RWF_APPEND != 0 => {
                metadata.st_size.cast_unsigned()
            }
            Some(offset) => offset,
            None => lseek(file, 0, Whence::SeekCur)?.cast_unsigned(),
        };
        let mut bytes = source.peek(self.process()?.limits.file_size().saturating_sub(start))?;
        let end = start + bytes.len() as u64;
        if bytes.is_empty() {
            self.raise(libc::SIGXFSZ)?;
            return Err(Errno::EFBIG);
        } else if end.cast_signed() < 0
            || status.contains(OFlag::O_DIRECT) && !(start | end).is_multiple_of(SECTOR)
        {
            return Err(Errno::EINVAL);
        }
        let end = match (self.host.check_space(metadata, end), self.host.allocated_size(metadata)) {
            (Ok(()), _) => end,
            // Linux writes the part that fits.
            (Err(_), allocated) if allocated > start => allocated,
            (Err(error), _) => return Err(error),
        };
        bytes.truncate((end - start) as usize);
        // With these flags, the program's descriptor would wait for the real disk.
        let buffered = status
            .intersects(OFlag::O_DSYNC | OFlag::O_DIRECT)
            .then(|| force_open(&proc_fd_path(file), true));
        let buffered = buffered.transpose().map_err(to_errno)?;
        self.host.disk.write(buffered.as_ref().unwrap_or(file), metadata, start, &bytes).map_err(to_errno)?;
        source.consume(end - start)?;
        if offset.is_none() {
            lseek(file, end.cast_signed(), Whence::SeekSet)?;
        }
        let is_synchronous =
            status.contains(OFlag::O_DSYNC) || flags & (libc::RWF_DSYNC | libc::RWF_SYNC) != 0;
        Ok((
            bytes.len() as i64,
            is_synchronous.then(|| SyncScope::Ranges(vec![(metadata.st_ino, start..end)])),
        ))
    }

    /// Handles a write to a pipe or a Unix socket. The writer must not block in the kernel, because the kernel would wake it
    /// while the reader is still running.
    pub(super) fn write_stream(&mut self, file: File, source: &Source, is_pipe: bool) -> Outcome {
        let is_stream = || getsockopt(&file, sockopt::SockType) == Ok(SockType::Stream);
        let is_connected = || getpeername::<UnixAddr>(file.as_raw_fd()).is_ok();
        if source.len() > 0
            && is_ready(&file, PollFlags::empty())
            && (is_pipe || is_stream() && is_connected())
        {
            // The kernel's `SIGPIPE` would name the real process.
            return self.fail_write(Errno::EPIPE);
        } else if !self.may_block(&file) || source.len() == 0 {
            return Ok(PassThrough);
        }
        // A socket accepts data long after it stops being reported as writable. Only the kernel can send control messages.
        let is_plain_socket = !is_pipe && !buffers::has_extras(&self.call)? && is_stream();
        let result = if is_plain_socket {
            send(file.as_raw_fd(), &source.peek(1 << 18)?, MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL)
        } else if !is_ready(&file, PollFlags::POLLOUT) {
            Err(Errno::EAGAIN)
        } else if !is_pipe || self.thread().transferred + source.len() <= PIPE_ATOMIC_BYTES {
            return Ok(PassThrough);
        } else {
            let flags = OFlag::O_WRONLY | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC;
            nix::unistd::write(open(&proc_fd_path(&file), flags, Mode::empty())?, &source.peek(1 << 16)?)
        };
        match result {
            Ok(count) => self.continue_write(file, source, count as u64),
            Err(Errno::EAGAIN) => self.wait_until_ready(file, PollFlags::POLLOUT),
            Err(error) => self.fail_write(error),
        }
    }

    /// Counts bytes that have been written to a stream, and waits for room for the rest.
    pub(super) fn continue_write(&mut self, file: File, source: &Source, count: u64) -> Outcome {
        source.consume(count)?;
        self.thread().transferred += count;
        if count == source.len() {
            return Ok(self.partial_count().unwrap_or(succeed(0)));
        }
        self.wait_until_ready(file, PollFlags::POLLOUT)
    }

    /// Ends a write to a stream that accepts no more data.
    pub(super) fn fail_write(&mut self, error: Errno) -> Outcome {
        if let Some(count) = self.partial_count() {
            return Ok(count);
        } else if error == Errno::EPIPE && buffers::message_flags(&self.call) & libc::MSG_NOSIGNAL == 0 {
            self.raise(libc::SIGPIPE)?;
        }
        Err(error)
    }
}

impl HostState {
    /// Fails if the disk is full, and a file has no space up to the offset `end`.
    pub(super) fn check_space(&mut self, stat: &libc::stat, end: u64) -> Result<(), Errno> {
        if self.disk.faults.is_full && end > self.allocated_size(stat) {
            return Err(self.inject_error(Errno::ENOSPC));
        }
        Ok(())
    }

    /// Returns the offset up to which a file has space. Space is allocated in pages.
    fn allocated_size(&mut self, stat: &libc::stat) -> u64 {
        self.disk.inode(stat.st_ino).reserved.max(stat.st_size.cast_unsigned()).next_multiple_of(PAGE)
    }
}
