//! Runs a program in virtual time without a [supervisor](anachron_supervisor). The program takes its clocks and its seed from
//! an extension of the protocol, which `docs/node-runtime.md#lockstep` specifies.
//!
//! ```text
//! to the node:    @time 1000120000000 1767225600120000000     the monotonic and wall clocks
//!                 {"src":"c1","dest":"n1","body":…}
//!                 @step
//! from the node:  {"src":"n1","dest":"c1","body":…}
//!                 @idle 1000220000000                          the next timer
//! ```
//!
//! Standard error is a separate pipe, so its lines could arrive after `@idle`. To assign them to the right step, this
//! module then writes a marker to that pipe itself, and reads up to the marker.
//!
//! A program may also accept the protocol [under the supervisor](supervised), and then has the same run in both modes.
//!
//! A step may write 64 MiB. After five timers of less than 1 ms in a row without a message, further ones last 1 ms.
//! `PYTHONHASHSEED` is set from the seed, unless it is set already.
//!
//! Nothing here controls threads or real clocks. The assignments' runtime therefore rejects threads unless it is supervised, and
//! replaces the clocks of `time` and `datetime`, `time.sleep`, `os.urandom` and the default seeds of `random`.

mod session;
mod supervised;

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel, sync_channel};
use std::time::{Duration, Instant};
use std::{env, io, mem, thread};

use anachron_supervisor::{CPU_LIMIT_SECS, Clocks, KillReason, MAX_OUTPUT_BYTES, MIN_LINE_BYTES, RunStatus};
pub(crate) use session::Breach;
use session::{GREETING, STEP, Session, Signal, setting};
pub(crate) use supervised::Supervised;

use crate::runtime::child::{
    MAX_BUFFERED_LINES, PipedChild, adapt_to_limits, lines, spawn_thread, spawn_writer,
};
use crate::runtime::process::RunOutput;

/// The environment variable that holds the seed and the initial clocks.
const VARIABLE: &str = "ANACHRON_LOCKSTEP";
/// The end of a step's standard error.
const MARKER: &str = "\0end of step\0";

/// The real time that a step may take, after another node has exceeded it, and while the program is starting.
const STEP_LIMIT: Duration = Duration::from_secs(CPU_LIMIT_SECS);
const REDUCED_LIMIT: Duration = Duration::from_secs(2);
const START_LIMIT: Duration = Duration::from_secs(20);
/// The time to wait for the rest of a terminated program's output. A descendant may keep the pipe open.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);
/// The interval at which a silent program is checked for having exited.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

enum Event {
    Stdout(String),
    StdoutClosed,
    Stderr(String),
}

/// The reason that a step ended.
enum End {
    Idle(Option<u64>),
    Status(RunStatus),
    Breach(Breach),
}

pub(crate) struct Lockstep {
    child: PipedChild,
    events: Receiver<Event>,
    /// Writes to the program's standard error.
    marker: Sender<Vec<u8>>,
    session: Session,
    stdout: Vec<String>,
    stderr: Vec<String>,
    /// The start of a line of standard error that an earlier step did not finish.
    partial_line: String,
    /// The memory that the current step's output occupies.
    output_bytes: usize,
    has_been_idle: bool,
    is_stdout_closed: bool,
    interrupt: Interrupt,
    pub(crate) breach: Option<Breach>,
}

/// A copy of a run's interrupt flag, which ends a step that is in progress.
#[derive(Clone, Default)]
pub(crate) struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// Calls `work`, and meanwhile sets this flag if `original` is set.
    pub(crate) fn follow<T>(&self, original: &AtomicBool, work: impl FnOnce() -> T) -> T {
        thread::scope(|scope| {
            // Dropping the sender ends the thread, even if `work` panics.
            let (_running, finished) = channel::<()>();
            scope.spawn(move || {
                while finished.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    self.0.fetch_or(original.load(Ordering::Relaxed), Ordering::Relaxed);
                }
            });
            work()
        })
    }
}

/// A limit on real time. It excludes the time for which Anachron itself is suspended, as when a laptop sleeps.
struct Watchdog {
    remaining: Duration,
    last_check: Instant,
}

impl Watchdog {
    fn new(limit: Duration) -> Self {
        Self { remaining: limit, last_check: Instant::now() }
    }

    fn has_expired(&mut self) -> bool {
        let elapsed = mem::replace(&mut self.last_check, Instant::now()).elapsed();
        self.remaining = self.remaining.saturating_sub(elapsed.min(2 * POLL_INTERVAL));
        self.remaining.is_zero()
    }
}

impl Lockstep {
    pub(crate) fn start(
        mut command: Command,
        seed: u64,
        now: Clocks,
        interrupt: Interrupt,
    ) -> io::Result<Self> {
        adapt_to_limits();
        command.env(VARIABLE, setting(seed, now));
        // Python decides these before a program's first line runs. The hash seed determines the order of a set.
        command.env("PYTHONDONTWRITEBYTECODE", "1").env("PYTHONIOENCODING", "utf-8");
        let explicit =
            command.get_envs().find(|(name, _)| *name == "PYTHONHASHSEED").and_then(|(_, value)| value);
        let hash_seed = explicit.map(ToOwned::to_owned).or_else(|| env::var_os("PYTHONHASHSEED"));
        if hash_seed.is_none_or(|seed| seed.to_string_lossy().parse::<u32>().is_err()) {
            command.env("PYTHONHASHSEED", (seed >> 32).to_string());
        }
        let ((stdout, stdout_writer), (stderr, stderr_writer)) = (io::pipe()?, io::pipe()?);
        let marker = spawn_writer(stderr_writer.try_clone()?)?;
        let child = PipedChild::spawn(command, stdout_writer, stderr_writer)?;
        let (sender, events) = sync_channel(MAX_BUFFERED_LINES);
        let stderr_sender = sender.clone();
        spawn_thread(move || {
            lines(stdout)
                .map(Event::Stdout)
                .chain([Event::StdoutClosed])
                .all(|event| sender.send(event).is_ok())
        })?;
        spawn_thread(move || lines(stderr).all(|line| stderr_sender.send(Event::Stderr(line)).is_ok()))?;
        Ok(Self {
            child,
            events,
            marker,
            session: Session::default(),
            stdout: Vec::new(),
            stderr: Vec::new(),
            partial_line: String::new(),
            output_bytes: 0,
            has_been_idle: false,
            is_stdout_closed: false,
            interrupt,
            breach: None,
        })
    }

    pub(crate) fn write(&mut self, bytes: &[u8]) {
        self.session.input.extend(bytes);
    }

    /// Returns the unterminated last line of standard error, if there is one.
    pub(crate) fn take_partial_line(&mut self) -> Option<String> {
        Some(mem::take(&mut self.partial_line)).filter(|line| !line.is_empty())
    }

    /// Runs one step.
    pub(crate) fn run(&mut self, now: Clocks, is_limit_reduced: bool) -> RunOutput {
        self.child.send(self.session.start_step(now));
        self.output_bytes = 0;
        let end = self.read_step(match (self.has_been_idle, is_limit_reduced) {
            (false, _) => START_LIMIT,
            (true, false) => STEP_LIMIT,
            (true, true) => REDUCED_LIMIT,
        });
        let is_alive = matches!(end, End::Idle(_));
        if !is_alive {
            self.child.kill();
        }
        self.read_stderr();
        if !is_alive {
            let rest = self.take_partial_line();
            self.stderr.extend(rest);
        }
        let (status, wakes_at) = match end {
            End::Idle(wake) => (RunStatus::Quiet, self.session.wake_time(now, wake)),
            End::Status(status) => (status, None),
            End::Breach(breach) => {
                self.breach = Some(breach);
                (RunStatus::Quiet, None)
            }
        };
        let stdout = mem::take(&mut self.stdout);
        RunOutput { status, stdout, stderr: mem::take(&mut self.stderr), wakes_at }
    }

    /// Collects output until the program is idle, exits or exceeds a limit.
    fn read_step(&mut self, limit: Duration) -> End {
        let (mut watchdog, mut exit_status) = (Watchdog::new(limit), None);
        loop {
            // The exit follows the closing of the pipe almost immediately.
            let timeout = if self.is_stdout_closed { Duration::from_millis(1) } else { POLL_INTERVAL };
            match self.events.recv_timeout(timeout) {
                Ok(Event::Stdout(line)) => {
                    if let Some(end) = self.handle_stdout(line) {
                        return end;
                    }
                }
                Ok(Event::Stderr(line)) => self.push_stderr(&line),
                Ok(Event::StdoutClosed) => self.is_stdout_closed = true,
                Err(_) if exit_status.is_none() => {
                    exit_status = self.child.exit_status();
                    if exit_status.is_some() {
                        self.child.kill();
                        watchdog = Watchdog::new(DRAIN_LIMIT);
                    }
                }
                Err(_) => {}
            }
            let has_expired = watchdog.has_expired();
            match exit_status {
                Some(status) if self.is_stdout_closed || has_expired => {
                    return End::Status(RunStatus::Ended(status));
                }
                _ if self.output_bytes > MAX_OUTPUT_BYTES => {
                    return End::Status(RunStatus::Restless(KillReason::Writes));
                }
                _ if self.interrupt.0.load(Ordering::Relaxed) => {
                    return End::Status(RunStatus::Restless(KillReason::Stuck));
                }
                _ if !has_expired => {}
                _ if self.session.has_greeted => return End::Status(RunStatus::Restless(KillReason::Stuck)),
                _ => {
                    let observation = format!(
                        "it did not write and flush the line `{GREETING}` within {} s",
                        limit.as_secs()
                    );
                    return End::Breach(Breach::Unsupported(observation));
                }
            }
        }
    }

    fn handle_stdout(&mut self, line: String) -> Option<End> {
        self.output_bytes += line.len().max(MIN_LINE_BYTES);
        match self.session.read_line(line, &mut self.stdout)? {
            Signal::Greeting => {
                self.child.send(STEP.to_vec());
                None
            }
            Signal::Idle(wake) => {
                self.has_been_idle = true;
                Some(End::Idle(wake))
            }
            Signal::Breach(breach) => Some(End::Breach(breach)),
        }
    }

    fn push_stderr(&mut self, line: &str) {
        self.output_bytes += line.len().max(MIN_LINE_BYTES);
        self.stderr.push(mem::take(&mut self.partial_line) + line);
    }

    /// Collects everything that the program has written to standard error so far.
    fn read_stderr(&mut self) {
        let _ = self.marker.send(format!("{MARKER}\n").into_bytes());
        let mut watchdog = Watchdog::new(STEP_LIMIT);
        while !watchdog.has_expired() {
            match self.events.recv_timeout(POLL_INTERVAL) {
                Ok(Event::Stderr(line)) => match line.strip_suffix(MARKER) {
                    Some(partial) => return self.partial_line += partial,
                    None => self.push_stderr(&line),
                },
                Ok(Event::Stdout(line)) => self.stdout.push(line),
                Ok(Event::StdoutClosed) => self.is_stdout_closed = true,
                Err(_) => {}
            }
        }
    }
}
