//! Writes and reads the lines of the lockstep protocol. This module does no I/O.

use std::mem;

use anachron_supervisor::Clocks;

use crate::runtime::message::{Envelope, truncate};

/// The line with which a program accepts the protocol.
pub(super) const GREETING: &str = "@lockstep";
/// The end of a step's input.
pub(super) const STEP: &[u8] = b"@step\n";
const IDLE: &str = "@idle";

/// After [`MAX_SHORT_SLEEPS`] shorter sleeps without input, a sleep lasts at least this long, as under the supervisor.
/// Otherwise a timer of zero would stop virtual time.
const MIN_SLEEP_NS: u64 = 1_000_000;
const MAX_SHORT_SLEEPS: u32 = 5;

/// A departure from the protocol, for which the process must be killed.
pub(crate) enum Breach {
    /// The program does not implement the protocol, as the given observation shows.
    Unsupported(String),
    /// The program wrote this malformed `@idle` line.
    InvalidIdle(String),
}

/// The meaning of a line of output for the protocol.
pub(super) enum Signal {
    /// The program has accepted the protocol, and waits for [`STEP`].
    Greeting,
    /// The step has ended, with a request for another at the given time.
    Idle(Option<u64>),
    Breach(Breach),
}

/// The state of the protocol for one process.
#[derive(Default)]
pub(super) struct Session {
    /// The messages of the next step.
    pub(super) input: Vec<u8>,
    pub(super) has_greeted: bool,
    short_sleeps: u32,
}

/// Returns the value of the environment variable that gives a program its seed and its initial clocks.
pub(super) fn setting(seed: u64, now: Clocks) -> String {
    format!("{seed} {} {}", now.monotonic, now.wall)
}

impl Session {
    /// Returns the bytes that start a step.
    pub(super) fn start_step(&mut self, now: Clocks) -> Vec<u8> {
        let input = mem::take(&mut self.input);
        if !input.is_empty() {
            self.short_sleeps = 0;
        }
        // Until the greeting, only messages are sent. A program that lacks the extension then responds, and does not crash.
        if !self.has_greeted {
            return input;
        }
        [format!("@time {} {}\n", now.monotonic, now.wall).as_bytes(), &input, STEP].concat()
    }

    /// Interprets a line of standard output, and appends to `output` whatever is not part of the protocol.
    pub(super) fn read_line(&mut self, line: String, output: &mut Vec<String>) -> Option<Signal> {
        // The program may have printed text without a newline before a line of the protocol.
        let mut keep = |text: &str| output.extend((!text.is_empty()).then(|| text.to_owned()));
        if !self.has_greeted {
            if let Some(before) = line.strip_suffix(GREETING) {
                keep(before);
                self.has_greeted = true;
                return Some(Signal::Greeting);
            } else if Envelope::parse(&line).is_ok() {
                keep(&line);
                let observation = format!("it sent a message without first writing `{GREETING}`");
                return Some(Signal::Breach(Breach::Unsupported(observation)));
            }
        } else if let Some((before, wake)) = split_idle(&line) {
            keep(before);
            return Some(Signal::Idle(wake));
        } else if line.starts_with(IDLE) {
            return Some(Signal::Breach(Breach::InvalidIdle(truncate(&line))));
        }
        output.push(line);
        None
    }

    /// Returns the time of the step that a program has requested for `wake`.
    pub(super) fn wake_time(&mut self, now: Clocks, wake: Option<u64>) -> Option<u64> {
        let (wake, earliest) = (wake?, now.monotonic.saturating_add(MIN_SLEEP_NS));
        self.short_sleeps = if wake < earliest { self.short_sleeps.saturating_add(1) } else { 0 };
        Some(if self.short_sleeps > MAX_SHORT_SLEEPS { earliest } else { wake })
    }
}

/// If a line ends with `@idle` and an optional time, returns the text before that, and the time.
fn split_idle(line: &str) -> Option<(&str, Option<u64>)> {
    let (before, time) = line.rsplit_once(IDLE)?;
    let time = time.trim();
    Some((before, if time.is_empty() { None } else { Some(time.parse().ok()?) }))
}
