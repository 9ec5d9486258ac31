//! The Unix socket pair that stands in for an Internet socket.
//!
//! The program holds one end, so the kernel handles `epoll`, `dup` and `fork`, and reports when the last copy is closed. Data
//! that the program sends is copied directly from its memory and does not pass through the pair.

use std::io::{self, Read as _, Write as _};
use std::net::Shutdown;
use std::os::fd::{AsFd, AsRawFd as _, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;

use nix::sys::socket::{MsgFlags, send, setsockopt, sockopt};

/// The number of bytes that make the smallest possible send buffer unwritable.
const FILLER_BYTES: usize = 2_048;

/// The supervisor's end of a pair.
pub(super) struct Channel {
    stream: UnixStream,
    is_blocked: bool,
}

impl Channel {
    /// Creates a socket pair, and returns the supervisor's end and the program's end.
    pub(super) fn new() -> io::Result<(Self, OwnedFd)> {
        let (stream, program_end) = UnixStream::pair()?;
        stream.set_nonblocking(true)?;
        // Set the buffer sizes explicitly, because the defaults depend on the real machine.
        setsockopt(&stream, sockopt::SndBuf, &100_000)?;
        setsockopt(&program_end, sockopt::SndBuf, &1)?;
        Ok((Self { stream, is_blocked: false }, program_end.into()))
    }

    /// Writes as many of `bytes` as fit for the program to read, and returns the number written.
    pub(super) fn write(&mut self, bytes: &[u8]) -> usize {
        self.stream.write(bytes).unwrap_or(0)
    }

    /// Shuts down writing, so that the program reads EOF after any buffered data.
    pub(super) fn end_stream(&self) {
        // This fails only if the program has closed its end.
        let _ = self.stream.shutdown(Shutdown::Write);
    }

    /// Makes the program's end unwritable by filling its send buffer. This models a socket that is connecting or whose send
    /// window is full.
    pub(super) fn block(&mut self, program_end: &OwnedFd) {
        if !std::mem::replace(&mut self.is_blocked, true) {
            let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL;
            let _ = send(program_end.as_raw_fd(), &[0; FILLER_BYTES], flags);
        }
    }

    /// Makes the program's end, if it is blocked, report an error when this end is closed.
    pub(super) fn fail_on_close(&mut self) {
        // `drop` then leaves the filler bytes unread, which the kernel reports to the program as a reset.
        self.is_blocked = false;
    }

    /// Makes the program's end writable. Returns whether it was blocked.
    pub(super) fn unblock(&mut self) -> bool {
        let was_blocked = std::mem::take(&mut self.is_blocked);
        if was_blocked {
            let _ = self.stream.read(&mut [0; FILLER_BYTES]);
        }
        was_blocked
    }
}

impl AsFd for Channel {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.stream.as_fd()
    }
}

impl Drop for Channel {
    fn drop(&mut self) {
        // The program would see a reset if this end were closed with unread data.
        self.unblock();
    }
}
