//! Reads the input on a background thread, so that pauses of the writer can be detected.

use std::io::{self, ErrorKind, Read};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

/// Bytes that are read or parsed at a time.
pub(super) const CHUNK_BYTES: usize = 1 << 16;
/// How long the writer must be silent to count as paused. A piped file arrives without such a pause.
const PAUSE: Duration = Duration::from_millis(20);
/// The longest wait for input, which bounds the response time to an interrupt.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Number of empty polls after which a pause is reported as [`InputEvent::Idle`]. The model is then inferred from the lines that
/// have arrived.
const POLLS_UNTIL_IDLE: u64 = 2;

/// Returns whether an input that starts with these bytes may be compressed with gzip.
pub(crate) fn is_compressed(start: &[u8]) -> bool {
    start.first() == Some(&0x1f)
}

/// Returns the number of bytes to decode at a time. Compressed data can expand a thousandfold.
pub(super) fn piece_bytes(is_compressed: bool) -> usize {
    if is_compressed { 512 } else { CHUNK_BYTES }
}

/// The result of waiting for input.
pub(super) enum InputEvent {
    Chunk(Vec<u8>),
    /// The writer has paused. Reported once per pause.
    Paused,
    /// The pause has become long. Reported once per pause.
    Idle,
    /// The pause continues.
    StillPaused,
    End,
    Failed(io::Error),
}

pub(super) struct Input {
    receiver: Receiver<InputEvent>,
    /// Number of consecutive waits that timed out.
    timeouts: u64,
}

impl Input {
    pub(super) fn from_reader(mut reader: impl Read + Send + 'static) -> Self {
        Self::spawn(move |sender| {
            loop {
                let mut chunk = vec![0; CHUNK_BYTES];
                match reader.read(&mut chunk) {
                    Ok(0) => return Some(InputEvent::End),
                    Ok(length) => {
                        chunk.truncate(length);
                        sender.send(InputEvent::Chunk(chunk)).ok()?;
                    }
                    Err(error) if error.kind() == ErrorKind::Interrupted => {}
                    Err(error) => return Some(InputEvent::Failed(error)),
                }
            }
        })
    }

    pub(super) fn from_lines(lines: impl IntoIterator<Item: AsRef<str>> + Send + 'static) -> Self {
        Self::spawn(move |sender| {
            for line in lines {
                sender.send(InputEvent::Chunk([line.as_ref().as_bytes(), b"\n"].concat())).ok()?;
            }
            Some(InputEvent::End)
        })
    }

    /// Runs `produce` on a new thread. It sends chunks and returns the final event, or `None` if the receiver
    /// was dropped.
    fn spawn(produce: impl FnOnce(&SyncSender<InputEvent>) -> Option<InputEvent> + Send + 'static) -> Self {
        // The channel has a small capacity, so that a fast writer waits for the checker.
        let (sender, receiver) = sync_channel(4);
        std::thread::spawn(move || produce(&sender).map(|last| sender.send(last)));
        Self { receiver, timeouts: 0 }
    }

    /// Waits briefly for more input.
    pub(super) fn next(&mut self) -> InputEvent {
        match self.receiver.recv_timeout(if self.timeouts == 0 { PAUSE } else { POLL_INTERVAL }) {
            Ok(event) => {
                self.timeouts = 0;
                event
            }
            // Treating this as the end of the input could pass a truncated history.
            Err(RecvTimeoutError::Disconnected) => {
                InputEvent::Failed(io::Error::other("the thread that reads the input panicked"))
            }
            Err(RecvTimeoutError::Timeout) => {
                self.timeouts += 1;
                match self.timeouts - 1 {
                    0 => InputEvent::Paused,
                    POLLS_UNTIL_IDLE => InputEvent::Idle,
                    _ => InputEvent::StillPaused,
                }
            }
        }
    }
}
