//! The Unix socket pair that stands in for an Internet socket.
//!
//! The program holds one end, so the kernel handles `epoll`, `dup` and `fork`, and reports when the last copy is closed. Data
//! that the program sends is copied directly from its memory and does not pass through the pair.
//!
//! One byte from the program's end always stays unread, because closing a socket with unread data makes its peer report an error.

use std::fs::File;
use std::io::{self, Read as _, Write as _};
use std::net::Shutdown;
use std::os::fd::{AsFd, AsRawFd as _, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;

use nix::sys::socket::{MsgFlags, recv, send, setsockopt, sockopt};

/// The number of bytes that make the program's end unwritable. A single byte does not.
const FILLER_BYTES: usize = 2_048;

/// The default and the largest size of the buffer for data that the program has not read.
const RECEIVE_BUFFER_BYTES: usize = 200_000;

/// Reads one [token](super::socket::SocketState) from the program's end of a channel, if it has one.
pub(super) fn take_token(program_end: &File) {
    let _ = recv(program_end.as_raw_fd(), &mut [0], MsgFlags::MSG_DONTWAIT);
}

fn send_filler(program_end: impl AsFd, length: usize) {
    let flags = MsgFlags::MSG_DONTWAIT | MsgFlags::MSG_NOSIGNAL;
    // This fails only if the program has shut its end down.
    let _ = send(program_end.as_fd().as_raw_fd(), &[0; FILLER_BYTES][..length], flags);
}

/// The supervisor's end of a pair.
pub(super) struct Channel {
    stream: UnixStream,
    is_blocked: bool,
    fails_on_close: bool,
}

impl Channel {
    /// Creates a socket pair, and returns the supervisor's end and the program's end.
    pub(super) fn new() -> io::Result<(Self, OwnedFd)> {
        let (stream, program_end) = UnixStream::pair()?;
        stream.set_nonblocking(true)?;
        // Set the buffer sizes explicitly, because the defaults depend on the real machine.
        setsockopt(&stream, sockopt::SndBuf, &(RECEIVE_BUFFER_BYTES / 2))?;
        setsockopt(&program_end, sockopt::SndBuf, &(2 * FILLER_BYTES))?;
        send_filler(&program_end, 1);
        Ok((Self { stream, is_blocked: false, fails_on_close: false }, program_end.into()))
    }

    pub(super) fn set_receive_buffer(&self, bytes: usize) {
        // The kernel doubles the value. This cannot fail on an open socket.
        let _ = setsockopt(&self.stream, sockopt::SndBuf, &(bytes.min(RECEIVE_BUFFER_BYTES) / 2));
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
    pub(super) fn block(&mut self, program_end: &File) {
        if !std::mem::replace(&mut self.is_blocked, true) {
            send_filler(program_end, FILLER_BYTES);
            send_filler(program_end, 1);
        }
    }

    /// Makes the program's end report an error when this end is closed.
    pub(super) fn fail_on_close(&mut self) {
        self.fails_on_close = true;
    }

    /// Makes the program's end writable. Returns whether it was blocked.
    pub(super) fn unblock(&mut self) -> bool {
        let was_blocked = std::mem::take(&mut self.is_blocked);
        if was_blocked {
            let _ = self.stream.read(&mut [0; FILLER_BYTES + 1]);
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
        if !self.fails_on_close {
            let _ = self.stream.read(&mut [0; 2 * FILLER_BYTES]);
        }
    }
}
