//! Runs each job in a worker process, enforces the limits and cross-checks the verdicts.
//!
//! Jobs run one at a time, so that they do not affect each other's measurements. The time limit starts once the history
//! has been converted. The memory limit applies to resident memory, not to reserved address space.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::thread;
use std::time::{Duration, Instant};

use crate::checkers::{Checker, Limits, Verdict};
use crate::family::{Family, InjectedViolation};
use crate::format;
use crate::job::{Job, WorkerMessage, read_cpu_time, read_status_kib};

/// The interval at which the parent polls a worker's output and memory use.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// The time limit for generating and converting a history.
const SETUP_TIMEOUT: Duration = Duration::from_mins(2);
/// Extra time beyond the limit, which allows for reporting the result.
const GRACE_PERIOD: Duration = Duration::from_millis(30);
/// On the grid's histories of up to this many operations, Anachron's time limit is [`PATIENCE`] times as long. This
/// measures how many stay undecided.
pub const SMALL_GRID: usize = 2_000;
/// See [`SMALL_GRID`].
pub const PATIENCE: u32 = 10;

/// The reason that a checker produced no verdict.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NoVerdict {
    /// The check exceeded the time limit.
    Timeout,
    /// The worker exceeded the memory limit.
    OutOfMemory,
    /// The checker stopped without deciding, before it reached either limit.
    Undecided,
    /// Generating and converting the history timed out.
    SetupTimeout,
    /// The worker crashed, with this description.
    Crashed(String),
}

/// The result of a job.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The checker decided the history within the limits.
    Decided {
        /// The verdict, which is never [`Verdict::Undecided`].
        verdict: Verdict,
        /// The duration of the check.
        time: Duration,
        /// The peak resident memory, in KiB.
        peak_kib: u64,
    },
    /// The checker ran but produced no verdict.
    NoVerdict(NoVerdict),
    /// The checker does not support this history.
    Unsupported,
    /// The checker was not run, because it did not decide a smaller history of the same family and concurrency.
    Skipped,
}

impl Outcome {
    /// Returns the duration of the check, if it produced a verdict.
    pub fn time(&self) -> Option<Duration> {
        match self {
            Self::Decided { time, .. } => Some(*time),
            _ => None,
        }
    }
}

/// One history, and the result of every checker.
#[derive(Clone, Debug)]
pub struct Row {
    /// The family of the history.
    pub family: &'static Family,
    /// The number of concurrent clients.
    pub concurrency: usize,
    /// The number of operations.
    pub operations: usize,
    /// The result of each checker.
    pub outcomes: BTreeMap<Checker, Outcome>,
}

impl Row {
    /// Returns Anachron's time, if it decided the history.
    pub fn anachron_time(&self) -> Option<Duration> {
        self.outcomes.get(&Checker::Anachron)?.time()
    }

    /// Returns the time of the fastest other checker, or `limit` if they ran out of time. Returns `None` if none ran.
    pub fn peer_time(&self, limit: Duration) -> Option<Duration> {
        let peers = self.outcomes.iter().filter(|(checker, _)| **checker != Checker::Anachron);
        let bound = |outcome: &Outcome| (*outcome == Outcome::NoVerdict(NoVerdict::Timeout)).then_some(limit);
        peers.filter_map(|(_, outcome)| outcome.time().or(bound(outcome))).min()
    }

    /// Returns the verdict, if any checker produced one. All verdicts in a row agree.
    pub fn verdict(&self) -> Option<Verdict> {
        self.outcomes.values().find_map(|outcome| match outcome {
            Outcome::Decided { verdict, .. } => Some(*verdict),
            _ => None,
        })
    }
}

/// The configuration of a benchmark run.
#[derive(Clone, Debug)]
pub struct Benchmark {
    /// The executable whose `job` subcommand runs one job.
    pub executable: PathBuf,
    /// The checkers to run.
    pub checkers: Vec<Checker>,
    /// The families of histories to generate.
    pub families: Vec<&'static Family>,
    /// The numbers of concurrent clients. If empty, each family uses its defaults.
    pub concurrencies: Vec<usize>,
    /// The history sizes. If empty, each family uses its defaults.
    pub sizes: Vec<usize>,
    /// The size above which histories are omitted.
    pub max_size: usize,
    /// The seed from which all histories are generated.
    pub seed: u64,
    /// The limits of each check.
    pub limits: Limits,
}

impl Benchmark {
    /// Runs all jobs in sequence, and calls `on_result` after each.
    ///
    /// # Errors
    /// Returns an error that names the job and its seed if two verdicts disagree, a history that is linearizable by
    /// construction is rejected, two workers generate different histories, Anachron's checker crashes, or a worker cannot
    /// be started or prints unexpected output.
    pub fn run(&self, mut on_result: impl FnMut(&Job, &Outcome)) -> Result<Vec<Row>, String> {
        let mut rows = Vec::new();
        for &family in &self.families {
            for concurrency in sorted_or_default(&self.concurrencies, family.concurrencies) {
                let mut active = self.checkers.clone();
                for operations in sorted_or_default(&self.sizes, family.sizes)
                    .into_iter()
                    .filter(|&size| size <= self.max_size)
                {
                    let row = self.run_row(family, concurrency, operations, &mut active, &mut on_result)?;
                    rows.push(row);
                }
            }
        }
        Ok(rows)
    }

    /// Runs the `active` checkers on one history, and removes from `active` those that do not decide it.
    fn run_row(
        &self,
        family: &'static Family,
        concurrency: usize,
        operations: usize,
        active: &mut Vec<Checker>,
        on_result: &mut impl FnMut(&Job, &Outcome),
    ) -> Result<Row, String> {
        let mut row = Row { family, concurrency, operations, outcomes: BTreeMap::new() };
        let mut history_hash = None;
        for &checker in &self.checkers {
            if !active.contains(&checker) {
                row.outcomes.insert(checker, Outcome::Skipped);
                continue;
            }
            let job = Job { checker, family, concurrency, operations, seed: self.seed };
            let mut limits = self.limits;
            if checker == Checker::Anachron && family.grid.is_some() && operations <= SMALL_GRID {
                limits.time *= PATIENCE;
            }
            let (outcome, reported_hash) = run_job(&self.executable, &job, limits)?;
            on_result(&job, &outcome);
            if let Some(reported_hash) = reported_hash
                && *history_hash.get_or_insert(reported_hash) != reported_hash
            {
                return Err(format!(
                    "{}: the history differs from the one that the other checkers received",
                    describe_job(&job)
                ));
            }
            cross_check(&row, &job, &outcome)?;
            if !matches!(outcome, Outcome::Decided { .. }) {
                active.retain(|other| *other != checker);
            }
            row.outcomes.insert(checker, outcome);
        }
        Ok(row)
    }
}

/// Returns a sorted and deduplicated copy of `selected`, or of `defaults` if nothing is selected. Sizes must ascend so
/// that the larger ones can be skipped after a failure.
fn sorted_or_default(selected: &[usize], defaults: &[usize]) -> Vec<usize> {
    let mut sorted = if selected.is_empty() { defaults } else { selected }.to_vec();
    sorted.sort_unstable();
    sorted.dedup();
    sorted
}

/// Describes a job for error messages.
fn describe_job(job: &Job) -> String {
    let Job { checker, family, concurrency, operations, seed } = job;
    format!("{checker} on {} (concurrency {concurrency}, {operations} operations, seed {seed})", family.name)
}

/// Checks a verdict against the others in its row, and against the generator's guarantee of linearizability.
/// A crash of Anachron's checker is also an error.
fn cross_check(row: &Row, job: &Job, outcome: &Outcome) -> Result<(), String> {
    let Outcome::Decided { verdict, .. } = outcome else {
        return match outcome {
            Outcome::NoVerdict(NoVerdict::Crashed(description)) if job.checker == Checker::Anachron => {
                Err(format!("{}: the checker crashed ({description})", describe_job(job)))
            }
            _ => Ok(()),
        };
    };
    let conflict = row.outcomes.iter().find_map(|(other, outcome)| match outcome {
        Outcome::Decided { verdict: other_verdict, .. } if other_verdict != verdict => {
            Some((other.name(), *other_verdict))
        }
        _ => None,
    });
    let expected = (job.family.violation == InjectedViolation::None && *verdict != Verdict::Linearizable)
        .then_some(("the history generator", Verdict::Linearizable));
    match conflict.or(expected) {
        None => Ok(()),
        Some((source, other_verdict)) => Err(format!(
            "verdicts disagree: {} reports {verdict}, but {source} reports {other_verdict}\n\
             hint: to reproduce, run `checker-benchmarks job {} {} {} {} --seed {}`",
            describe_job(job),
            job.checker,
            job.family.name,
            job.concurrency,
            job.operations,
            job.seed,
        )),
    }
}

/// A child process that is killed when dropped.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Runs a job in a worker process. Returns its outcome, and the hash of its history if the worker reported one.
fn run_job(executable: &Path, job: &Job, limits: Limits) -> Result<(Outcome, Option<u64>), String> {
    let mut child = Command::new(executable)
        .arg("job")
        .args([job.checker.name(), job.family.name])
        .args([job.concurrency.to_string(), job.operations.to_string()])
        .args(["--seed".to_owned(), job.seed.to_string()])
        .args(["--time-limit".to_owned(), limits.time.as_secs_f64().to_string()])
        .args(["--memory-limit".to_owned(), (limits.memory >> 20).to_string()])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map(KillOnDrop)
        .map_err(|error| format!("cannot start {}: {error}", describe_job(job)))?;
    let stdout = spawn_line_reader(child.0.stdout.take().expect("stdout is piped"));
    let stderr = spawn_line_reader(child.0.stderr.take().expect("stderr is piped"));
    let pid = child.0.id().to_string();
    let mut history_hash = None;
    let started = Instant::now();
    let used = || read_cpu_time(&pid).unwrap_or_else(|| started.elapsed());
    let mut deadline = SETUP_TIMEOUT;
    loop {
        match stdout.try_recv() {
            Ok(line) => match WorkerMessage::parse(&line) {
                Some(WorkerMessage::Ready { history_hash: reported_hash }) => {
                    history_hash = Some(reported_hash);
                    deadline = used() + limits.time + GRACE_PERIOD;
                }
                Some(WorkerMessage::Unsupported) => return Ok((Outcome::Unsupported, history_hash)),
                Some(WorkerMessage::Done { verdict, time, peak_kib }) => {
                    return Ok((classify(verdict, time, peak_kib, limits), history_hash));
                }
                None => return Err(format!("{}: unexpected output `{line}`", describe_job(job))),
            },
            Err(TryRecvError::Disconnected) => {
                let status = child.0.wait().map_err(|error| format!("{}: {error}", describe_job(job)))?;
                let outcome = Outcome::NoVerdict(NoVerdict::Crashed(describe_crash(status, &stderr)));
                return Ok((outcome, history_hash));
            }
            Err(TryRecvError::Empty) => {
                if used() >= deadline {
                    let limit =
                        if history_hash.is_some() { NoVerdict::Timeout } else { NoVerdict::SetupTimeout };
                    return Ok((Outcome::NoVerdict(limit), history_hash));
                }
                if read_status_kib(&pid, "VmRSS:").is_some_and(|resident| resident > limits.memory >> 10) {
                    return Ok((Outcome::NoVerdict(NoVerdict::OutOfMemory), history_hash));
                }
                thread::sleep(POLL_INTERVAL);
            }
        }
    }
}

/// Classifies a finished check. The verdict is discarded if the check exceeded a limit, and an undecided check that
/// came within 100 ms of the time limit counts as a timeout.
fn classify(verdict: Verdict, time: Duration, peak_kib: u64, limits: Limits) -> Outcome {
    if verdict == Verdict::Undecided {
        let near_time_limit = time + Duration::from_millis(100) >= limits.time;
        Outcome::NoVerdict(if near_time_limit { NoVerdict::Timeout } else { NoVerdict::Undecided })
    } else if time > limits.time {
        Outcome::NoVerdict(NoVerdict::Timeout)
    } else if peak_kib > limits.memory >> 10 {
        Outcome::NoVerdict(NoVerdict::OutOfMemory)
    } else {
        Outcome::Decided { verdict, time, peak_kib }
    }
}

/// Reads lines from a pipe on a new thread, so that the child never blocks on a full pipe.
fn spawn_line_reader(pipe: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        for line in BufReader::new(pipe).lines().map_while(Result::ok) {
            if sender.send(line).is_err() {
                break;
            }
        }
    });
    receiver
}

/// Describes a crash as a stack overflow, or else by the exit status and the first non-blank line of standard error.
fn describe_crash(status: ExitStatus, stderr: &Receiver<String>) -> String {
    let stderr: Vec<String> = stderr.iter().filter(|line| !line.trim().is_empty()).collect();
    if stderr.iter().any(|line| line.contains("overflowed its stack")) {
        return "stack overflow".to_owned();
    }
    let description = stderr.first().map_or_else(|| status.to_string(), |line| format!("{status}: {line}"));
    format::sanitize_for_table(&description, 80)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::family::find_family;

    const LIMITS: Limits = Limits { time: Duration::from_secs(1), memory: 1 << 20 };

    fn decided(verdict: Verdict) -> Outcome {
        Outcome::Decided { verdict, time: Duration::from_millis(1), peak_kib: 1 }
    }

    fn job(checker: Checker, name: &str) -> Job {
        let family = find_family(name).expect("the family exists");
        Job { checker, family, concurrency: 5, operations: 1_000, seed: 7 }
    }

    fn row(name: &str, outcomes: &[(Checker, Outcome)]) -> Row {
        let family = find_family(name).expect("the family exists");
        Row { family, concurrency: 5, operations: 1_000, outcomes: outcomes.iter().cloned().collect() }
    }

    #[test]
    fn conflicting_verdicts_are_an_error() {
        let outcomes = [(Checker::Anachron, decided(Verdict::NotLinearizable))];
        let todc_job = job(Checker::TodcUtils, "mutex-lost");
        let error = cross_check(&row("mutex-lost", &outcomes), &todc_job, &decided(Verdict::Linearizable))
            .unwrap_err();
        assert_eq!(
            error,
            "verdicts disagree: todc-utils on mutex-lost (concurrency 5, 1000 operations, seed 7) reports \
             linearizable, but anachron reports not linearizable\n\
             hint: to reproduce, run `checker-benchmarks job todc-utils mutex-lost 5 1000 --seed 7`"
        );
        assert_eq!(
            cross_check(&row("mutex-lost", &outcomes), &todc_job, &decided(Verdict::NotLinearizable)),
            Ok(())
        );
        assert_eq!(
            cross_check(&row("mutex-lost", &outcomes), &todc_job, &Outcome::NoVerdict(NoVerdict::Timeout)),
            Ok(())
        );
    }

    #[test]
    fn rejecting_a_linearizable_history_is_an_error() {
        let first = job(Checker::Anachron, "mutex");
        let error = cross_check(&row("mutex", &[]), &first, &decided(Verdict::NotLinearizable)).unwrap_err();
        assert!(error.contains("the history generator reports linearizable"), "{error}");
        assert_eq!(cross_check(&row("mutex", &[]), &first, &decided(Verdict::Linearizable)), Ok(()));
    }

    #[test]
    fn crash_is_an_error_only_for_anachron() {
        let crashed = Outcome::NoVerdict(NoVerdict::Crashed("stack overflow".into()));
        assert_eq!(cross_check(&row("mutex", &[]), &job(Checker::Stateright, "mutex"), &crashed), Ok(()));
        assert!(cross_check(&row("mutex", &[]), &job(Checker::Anachron, "mutex"), &crashed).is_err());
    }

    #[test]
    fn verdict_beyond_a_limit_is_discarded() {
        let classify = |verdict, milliseconds, peak_kib| {
            classify(verdict, Duration::from_millis(milliseconds), peak_kib, LIMITS)
        };
        assert!(matches!(classify(Verdict::Linearizable, 900, 1_000), Outcome::Decided { .. }));
        assert_eq!(classify(Verdict::Linearizable, 1_001, 1_000), Outcome::NoVerdict(NoVerdict::Timeout));
        assert_eq!(classify(Verdict::Linearizable, 900, 1_025), Outcome::NoVerdict(NoVerdict::OutOfMemory));
        assert_eq!(classify(Verdict::Undecided, 1_000, 1_000), Outcome::NoVerdict(NoVerdict::Timeout));
        assert_eq!(classify(Verdict::Undecided, 200, 1_000), Outcome::NoVerdict(NoVerdict::Undecided));
    }
}
