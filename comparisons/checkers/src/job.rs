//! Runs one checker on one history, in a worker process.
//!
//! The separate process isolates a checker that exceeds a limit or overflows its stack. The worker writes two lines to
//! standard output: `ready` once it has converted the history, and then the result. If the checker does not support the
//! history, it writes only `unsupported`. The parent enforces the limits (see [`runner`](crate::runner)).

use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write};
use std::time::Duration;

use anachron_history::History;

use crate::checkers::{Checker, Limits, Verdict, cpu_time, prepare};
use crate::family::Family;

/// A job that takes less than this, including setup, is repeated and reports its fastest run.
const REPEAT_THRESHOLD: Duration = Duration::from_millis(30);
/// The total number of runs of a repeated job.
const RUNS: u32 = 3;

/// One checker and one generated history: a cell in the report's tables.
#[derive(Clone, Debug)]
pub struct Job {
    /// The checker to run.
    pub checker: Checker,
    /// The family of the history.
    pub family: &'static Family,
    /// The number of concurrent clients.
    pub concurrency: usize,
    /// The number of operations.
    pub operations: usize,
    /// The seed from which the history is generated.
    pub seed: u64,
}

/// A line that a worker process sends to its parent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WorkerMessage {
    /// The history has been converted, and the check is about to start.
    Ready {
        /// A hash of the history before conversion.
        history_hash: u64,
    },
    /// The checker does not support this history.
    Unsupported,
    /// The check has finished.
    Done {
        /// The checker's verdict.
        verdict: Verdict,
        /// The duration of the check, or of the fastest run if it was repeated.
        time: Duration,
        /// The peak resident memory during the first run, in KiB.
        peak_kib: u64,
    },
}

impl WorkerMessage {
    /// Encodes the message as a line of text.
    pub fn to_line(self) -> String {
        match self {
            Self::Ready { history_hash } => format!("ready {history_hash}"),
            Self::Unsupported => "unsupported".to_owned(),
            Self::Done { verdict, time, peak_kib } => {
                format!("done {} {} {peak_kib}", verdict.name(), time.as_nanos())
            }
        }
    }

    /// Parses the output of [`to_line`](Self::to_line).
    pub fn parse(line: &str) -> Option<Self> {
        match line.split_whitespace().collect::<Vec<_>>().as_slice() {
            ["ready", history_hash] => Some(Self::Ready { history_hash: history_hash.parse().ok()? }),
            ["unsupported"] => Some(Self::Unsupported),
            ["done", verdict, nanoseconds, peak_kib] => Some(Self::Done {
                verdict: Verdict::from_name(verdict)?,
                time: Duration::from_nanos(nanoseconds.parse().ok()?),
                peak_kib: peak_kib.parse().ok()?,
            }),
            _ => None,
        }
    }
}

impl Job {
    fn history(&self) -> History {
        self.family.history(self.concurrency, self.operations, self.seed)
    }

    /// Runs the job in this process and writes its messages to standard output.
    ///
    /// # Errors
    /// Returns an error if writing to standard output fails.
    pub fn run(&self, limits: Limits) -> io::Result<()> {
        let send = |message: WorkerMessage| -> io::Result<()> {
            let mut out = io::stdout().lock();
            writeln!(out, "{}", message.to_line())?;
            out.flush()
        };
        let history = self.history();
        let history_hash = hash_history(&history);
        let Some(mut prepared) = prepare(self.checker, self.family.model, history, limits) else {
            return send(WorkerMessage::Unsupported);
        };
        // Reset the peak resident set size, so that it excludes the setup.
        let _ = fs::write("/proc/self/clear_refs", "5");
        send(WorkerMessage::Ready { history_hash })?;
        let (mut fastest, verdict) = prepared();
        let peak_kib = read_status_kib("self", "VmHWM:").unwrap_or(0);
        if cpu_time() < REPEAT_THRESHOLD {
            for _ in 1..RUNS {
                prepared = prepare(self.checker, self.family.model, self.history(), limits)
                    .expect("the first run converted the same history");
                let (time, repeated_verdict) = prepared();
                assert_eq!(repeated_verdict, verdict, "the verdict changed between runs");
                fastest = fastest.min(time);
            }
        }
        send(WorkerMessage::Done { verdict, time: fastest, peak_kib })
    }
}

/// Reads a field of `/proc/<process>/status`, in KiB. Returns `None` if there is no `/proc` or the process has exited.
pub(crate) fn read_status_kib(process: &str, field: &str) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(field))?;
    line.split_whitespace().next()?.parse().ok()
}

/// Reads the CPU time of a process from `/proc`.
pub(crate) fn read_cpu_time(process: &str) -> Option<Duration> {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).ok()?;
    let user_and_system = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
    let ticks: u64 = user_and_system.map(|field| field.parse::<u64>().ok()).sum::<Option<_>>()?;
    Some(Duration::from_millis(1_000 * ticks / rustix::param::clock_ticks_per_second()))
}

/// Hashes a history, to confirm that all checkers received the same one. Hashes are comparable only within one build.
fn hash_history(history: &History) -> u64 {
    let mut hasher = DefaultHasher::new();
    for record in &history.records {
        (record.client, record.key, &record.operation, record.call.0).hash(&mut hasher);
        (record.end.map(|end| end.0), &record.outcome).hash(&mut hasher);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worker_messages_round_trip() {
        let time = Duration::from_nanos(12_345);
        for message in [
            WorkerMessage::Ready { history_hash: u64::MAX },
            WorkerMessage::Unsupported,
            WorkerMessage::Done { verdict: Verdict::NotLinearizable, time, peak_kib: 17 },
            WorkerMessage::Done { verdict: Verdict::Undecided, time, peak_kib: 0 },
        ] {
            assert_eq!(WorkerMessage::parse(&message.to_line()), Some(message));
        }
        for invalid in ["", "ready", "done linearizable x 3", "done perhaps 1 3", "ready 1 2"] {
            assert_eq!(WorkerMessage::parse(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn history_is_determined_by_seed() {
        let history =
            |seed| crate::family::find_family("cas").expect("the family exists").history(5, 500, seed);
        assert_eq!(hash_history(&history(1)), hash_history(&history(1)));
        assert_ne!(hash_history(&history(1)), hash_history(&history(2)));
    }
}
