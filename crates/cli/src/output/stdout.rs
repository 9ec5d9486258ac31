//! Standard output, whose reader may stop reading before the command has written its files.

use std::io::{self, Write};

/// Standard output. If `outlives_reader` is set, it discards what it gets once the pipe is closed, and does not fail.
#[derive(Default)]
pub(super) struct Stdout {
    pub outlives_reader: bool,
    pub is_closed: bool,
}

impl Stdout {
    /// Performs a write, unless the pipe is closed. `discarded` is then its result.
    fn attempt<T>(&mut self, discarded: T, write: impl FnOnce(io::Stdout) -> io::Result<T>) -> io::Result<T> {
        if self.is_closed {
            return Ok(discarded);
        }
        match write(io::stdout()) {
            Err(error) if self.outlives_reader && error.kind() == io::ErrorKind::BrokenPipe => {
                self.is_closed = true;
                Ok(discarded)
            }
            result => result,
        }
    }
}

impl Write for Stdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.attempt(bytes.len(), |mut stdout| stdout.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.attempt((), |mut stdout| stdout.flush())
    }
}
