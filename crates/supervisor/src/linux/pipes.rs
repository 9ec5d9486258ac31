//! Non-blocking pipes for a program's standard streams.

use std::collections::VecDeque;
use std::io::{PipeReader, PipeWriter, Read as _, Write as _};
use std::os::fd::AsFd;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::PollFlags;
use nix::sys::stat::fstat;

use crate::MIN_LINE_BYTES;
use crate::linux::wait::{is_nonblocking, is_ready};

/// The capacity of an enlarged pipe.
const PIPE_BYTES: i32 = 1 << 20;

fn set_nonblocking(pipe: impl AsFd) {
    // This cannot fail on an open pipe.
    let _ = fcntl(&pipe, FcntlArg::F_SETFL(OFlag::O_NONBLOCK));
}

/// Enlarges a pipe's buffer, if the user's quota allows it.
pub(crate) fn enlarge(pipe: impl AsFd) {
    let _ = fcntl(&pipe, FcntlArg::F_SETPIPE_SZ(PIPE_BYTES));
}

/// A program's output stream, split into lines.
pub(crate) struct Output {
    pipe: PipeReader,
    pub(crate) inode: u64,
    /// The incomplete last line.
    partial: Vec<u8>,
    lines: Vec<String>,
    /// The number of bytes that count towards the limit on output, with each line as at least [`MIN_LINE_BYTES`].
    pub(crate) bytes_read: usize,
}

impl Output {
    pub(crate) fn new(pipe: PipeReader) -> Self {
        set_nonblocking(&pipe);
        let inode = fstat(&pipe).map_or(0, |stat| stat.st_ino);
        Self { pipe, inode, partial: Vec::new(), lines: Vec::new(), bytes_read: 0 }
    }

    /// Reads the available data, but little of what arrives meanwhile.
    pub(crate) fn read(&mut self) {
        let mut buffer = [0; 1 << 13];
        let old_length = self.partial.len();
        // An error means that no data is available, and zero means EOF.
        while let Ok(length @ 1..) = self.pipe.read(&mut buffer) {
            self.bytes_read += length;
            self.partial.extend(&buffer[..length]);
            if length < buffer.len() || self.partial.len() - old_length > PIPE_BYTES as usize {
                break;
            }
        }
        let Some(end) = memchr::memrchr(b'\n', &self.partial[old_length..]) else { return };
        let rest = self.partial.split_off(old_length + end + 1);
        let complete = std::mem::replace(&mut self.partial, rest);
        for line in String::from_utf8_lossy(&complete).lines() {
            self.bytes_read += MIN_LINE_BYTES.saturating_sub(line.len());
            self.lines.push(line.to_owned());
        }
    }

    /// Reads the remaining data, including a last line without a newline.
    pub(crate) fn finish(&mut self) {
        self.read();
        let last = self.take_unfinished();
        self.lines.extend(last);
    }

    /// Returns the data that has been read since the last newline, if there is any.
    pub(crate) fn take_unfinished(&mut self) -> Option<String> {
        let last = std::mem::take(&mut self.partial);
        (!last.is_empty()).then(|| String::from_utf8_lossy(&last).into_owned())
    }

    /// Returns the number of lines that have been read and not taken.
    pub(crate) fn line_count(&self) -> usize {
        self.lines.len()
    }

    pub(crate) fn take(&mut self) -> Vec<String> {
        std::mem::take(&mut self.lines)
    }
}

/// A program's standard input.
pub(crate) struct Input {
    pipe: PipeWriter,
    /// The program's end of the pipe.
    reader: PipeReader,
    inode: u64,
    /// Data that has not been written to the pipe yet.
    pending: VecDeque<u8>,
    /// An upper bound on the number of bytes in the pipe, which saves polling it when it is empty.
    unread: usize,
}

impl Input {
    pub(crate) fn new(pipe: PipeWriter, reader: PipeReader) -> Self {
        set_nonblocking(&pipe);
        let inode = fstat(&pipe).map_or(0, |stat| stat.st_ino);
        Self { pipe, reader, inode, pending: VecDeque::new(), unread: 0 }
    }

    pub(crate) fn inode(&self) -> u64 {
        self.inode
    }

    /// Returns whether the program has made its end of the pipe non-blocking.
    pub(crate) fn is_nonblocking(&self) -> bool {
        is_nonblocking(&self.reader)
    }

    pub(crate) fn is_readable(&mut self) -> bool {
        self.flush();
        if self.unread > 0 && !is_ready(&self.reader, PollFlags::POLLIN) {
            self.unread = 0;
        }
        self.unread > 0
    }

    /// Records that the program is reading up to `length` bytes.
    pub(crate) fn record_read(&mut self, length: usize) {
        self.unread = self.unread.saturating_sub(length);
    }

    /// Queues data. It reaches the pipe with the next [`flush`](Self::flush).
    pub(crate) fn write(&mut self, bytes: &[u8]) {
        self.pending.extend(bytes);
    }

    /// Writes as much pending data as fits into the pipe.
    pub(crate) fn flush(&mut self) {
        while !self.pending.is_empty() {
            match self.pipe.write(self.pending.as_slices().0) {
                Ok(length) => {
                    self.pending.drain(..length);
                    self.unread += length;
                }
                Err(_) => return,
            }
        }
    }
}
