//! Runs programs in real time on machines without a [supervisor](anachron_supervisor), and records their output for
//! replay.
//!
//! ```text
//! record: n1 receives a request at 120 ms and responds 0.4 ms later   → "read_ok" is recorded at 121 ms
//! replay: n1 sends "read_ok" at 121 ms, regardless of its input       → checked and reported like any other run
//! ```
//!
//! A run can be replayed for as long as its recording exists, but the programs cannot be made to repeat it.

use std::io::{self, Read};
use std::process::Command;
use std::sync::mpsc::{Receiver, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use anachron_sorted::SortedMap;
use anachron_supervisor::RunStatus;

use crate::runtime::child::{MAX_BUFFERED_LINES, PipedChild, lines, spawn_thread};
use crate::runtime::process::RunOutput;

/// The interval at which a program's output is polled.
const POLL_INTERVAL_NS: u64 = 1_000_000;

/// How long to wait for more output after a program exits. A leftover child process can keep the pipe open.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(100);

/// The maximum total time spent reading a stream after a program exits. A leftover child process can keep writing.
const MAX_DRAIN_TIME: Duration = Duration::from_secs(1);

/// The maximum number of lines read from a stream after a program exits. It exceeds [`MAX_BUFFERED_LINES`] plus
/// the number of lines that fit in a 64 KiB pipe, so that none of the program's own output is lost.
const MAX_DRAINED_LINES: usize = 100_000;

/// The timestamped output of all programs in one real-time run.
#[derive(Clone, Default, Debug)]
pub(crate) struct Recording(Arc<Mutex<Inner>>);

#[derive(Default, Debug)]
struct Inner {
    is_recorded: bool,
    /// The output of each incarnation, by node name and number of earlier starts.
    chunks: SortedMap<(String, usize), Vec<Chunk>>,
}

/// A program's output and status at one poll.
#[derive(Clone, Debug)]
pub(crate) struct Chunk {
    at: u64,
    stdout: Vec<String>,
    stderr: Vec<String>,
    status: RunStatus,
}

impl Chunk {
    fn empty(at: u64) -> Self {
        Self { at, stdout: Vec::new(), stderr: Vec::new(), status: RunStatus::Quiet }
    }
}

impl Recording {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("the mutex is not poisoned")
    }

    pub(crate) fn is_recorded(&self) -> bool {
        self.lock().is_recorded
    }

    pub(crate) fn finish(&self) {
        self.lock().is_recorded = true;
    }
}

/// A program that runs in real time, or a replay of its recorded output.
pub(crate) enum Live {
    Running(Box<Running>),
    /// The remaining chunks, in time order.
    Replay(std::vec::IntoIter<Chunk>),
}

pub(crate) struct Running {
    child: PipedChild,
    /// Input that has not been sent yet.
    pending_input: Vec<u8>,
    /// A real instant and the corresponding time on the node's monotonic clock, which a restart resets.
    origin: Option<(Instant, u64)>,
    /// The time of the last poll.
    last_poll: Option<u64>,
    stdout: Receiver<String>,
    stderr: Receiver<String>,
    recording: Recording,
    /// The key of this process's output in the recording.
    incarnation: (String, usize),
}

impl Live {
    pub(crate) fn start(
        command: Command,
        recording: &Recording,
        incarnation: (String, usize),
    ) -> io::Result<Self> {
        if recording.is_recorded() {
            let chunks = recording.lock().chunks.get(&incarnation).cloned().unwrap_or_default();
            return Ok(Self::Replay(chunks.into_iter()));
        }
        let ((stdout, stdout_writer), (stderr, stderr_writer)) = (io::pipe()?, io::pipe()?);
        let child = PipedChild::spawn(command, stdout_writer, stderr_writer)?;
        let (stdout, stderr) = (spawn_line_reader(stdout)?, spawn_line_reader(stderr)?);
        Ok(Self::Running(Box::new(Running {
            child,
            pending_input: Vec::new(),
            origin: None,
            last_poll: None,
            stdout,
            stderr,
            recording: recording.clone(),
            incarnation,
        })))
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) {
        if let Self::Running(running) = self {
            running.pending_input.extend(bytes);
        }
    }

    /// Returns the output up to `now`, and the time of the next poll. A running program also receives its pending
    /// input.
    pub(crate) fn run(&mut self, now: u64) -> RunOutput {
        let (chunk, wakes_at) = match self {
            Self::Running(running) => (running.run(now), Some(now + POLL_INTERVAL_NS)),
            Self::Replay(rest) => {
                let mut merged = Chunk::empty(now);
                while let Some(chunk) = rest.as_slice().first().filter(|chunk| chunk.at <= now).cloned() {
                    rest.next();
                    merged.stdout.extend(chunk.stdout);
                    merged.stderr.extend(chunk.stderr);
                    merged.status = chunk.status;
                }
                (merged, rest.as_slice().first().map(|chunk| chunk.at))
            }
        };
        let Chunk { stdout, stderr, status, .. } = chunk;
        RunOutput { status, stdout, stderr, wakes_at }
    }
}

impl Running {
    /// Sleeps until real time reaches `now`, polls for output, and then sends pending input.
    ///
    /// It polls at most once per instant, so that a response is never recorded at the same time as its
    /// request.
    fn run(&mut self, now: u64) -> Chunk {
        self.wait_until(now);
        let chunk =
            if self.last_poll.replace(now) == Some(now) { Chunk::empty(now) } else { self.poll_output(now) };
        if !self.pending_input.is_empty() {
            self.child.send(std::mem::take(&mut self.pending_input));
        }
        chunk
    }

    /// Sleeps until real time catches up with `time` on the node's monotonic clock.
    fn wait_until(&mut self, time: u64) {
        let (real_start, virtual_start) = *self.origin.get_or_insert_with(|| (Instant::now(), time));
        let deadline = real_start + Duration::from_nanos(time.saturating_sub(virtual_start));
        thread::sleep(deadline.saturating_duration_since(Instant::now()));
    }

    fn poll_output(&mut self, now: u64) -> Chunk {
        let mut chunk = Chunk::empty(now);
        // Check for exit first, so that all output written before the exit is collected below.
        let exit_status = self.child.exit_status();
        if let Some(status) = exit_status {
            chunk.status = RunStatus::Ended(status);
            chunk.stdout.extend(drain(&self.stdout));
            chunk.stderr.extend(drain(&self.stderr));
        } else {
            chunk.stdout.extend(self.stdout.try_iter());
            chunk.stderr.extend(self.stderr.try_iter());
        }
        if exit_status.is_some() || !chunk.stdout.is_empty() || !chunk.stderr.is_empty() {
            self.recording.lock().chunks.entry(self.incarnation.clone()).or_default().push(chunk.clone());
        }
        chunk
    }
}

/// Returns the remaining lines of a program that has exited.
fn drain(lines: &Receiver<String>) -> Vec<String> {
    let deadline = Instant::now() + MAX_DRAIN_TIME;
    let next_line = || {
        let remaining = deadline.checked_duration_since(Instant::now())?;
        lines.recv_timeout(remaining.min(DRAIN_TIMEOUT)).ok()
    };
    std::iter::from_fn(next_line).take(MAX_DRAINED_LINES).collect()
}

/// Spawns a thread that reads `stream` and sends each line to the returned channel.
fn spawn_line_reader(stream: impl Read + Send + 'static) -> io::Result<Receiver<String>> {
    let (sender, receiver) = sync_channel(MAX_BUFFERED_LINES);
    spawn_thread(move || lines(stream).all(|line| sender.send(line).is_ok()))?;
    Ok(receiver)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn drain_ends_while_output_continues() {
        let (sender, lines) = channel();
        sender.send("last words".to_owned()).expect("the receiver exists");
        let writer = thread::spawn(move || {
            (0..3000).all(|_| {
                thread::sleep(Duration::from_millis(10));
                sender.send("tick".to_owned()).is_ok()
            })
        });
        assert_eq!(drain(&lines)[0], "last words");
        drop(lines);
        let has_sent_all = writer.join().expect("the writer does not panic");
        assert!(!has_sent_all);
    }
}
