//! One run of a cluster: its simulation, its verdict and any failure that the history does not show.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron_environment::Environment;
use anachron_experiment::assess::{self, Assessment, Evidence, Kind};
use anachron_experiment::watch::InvariantViolation;
use anachron_files::display_path;
use anachron_history_check::check::{Report, Verdict};
use anachron_history_check::cluster_support;
use anachron_report::notice::Notice;
use anachron_run::Severity;
use anachron_scenario::Scenario;
use anachron_sweep::{Repeat, RunRecord};
use anachron_trace::{EventKind, Fingerprint, FingerprintHasher};
use anachron_vocabulary::{Diagnostic, NodeId, VirtualDuration, VirtualTime};

use super::assertions::{Assertions, FailedAssertion};
use super::diagnostics::{PARTLY_SERVED_HINT, SanitizerReport, log_excerpt, partly_served};
use super::identity::Repetition;
use super::known::KnownFailures;
use super::output::{merged_log, shared_files_warning, unsupported_notes};
use super::{Cluster, Error, RunOptions, history};
use crate::hosts::description::{ClusterFile, Plan};
use crate::hosts::{Command, Effect, HostSpec, Options, Outcome, Termination, simulate_with};

/// The exit code with which the client reports that the cluster is unavailable (`EX_TEMPFAIL`).
const UNAVAILABLE: i32 = 75;

/// The exit codes with which a shell reports that it cannot run a command.
const NOT_EXECUTABLE: [i32; 2] = [126, 127];

/// A failure that the history does not show.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Finding {
    /// A server has exited or one of its processes has crashed, although no disk fault had affected it.
    Exit(Termination),
    /// The client is a test, and has exited with an error.
    TestFailed(Termination),
    /// The client reported that the cluster was unavailable, or did not exit in time.
    NoRecovery,
    /// The test broke after the client had printed some operations.
    Broken(Breakage),
}

/// A problem with the test itself, such as a client that exits with an error.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Breakage {
    pub(super) problem: String,
    /// The last lines of the relevant logs, and possibly a hint.
    pub(super) details: String,
}

impl Breakage {
    fn to_error(&self, scenario: &Scenario, outcome: &Outcome) -> Error {
        let log = merged_log(scenario, outcome).fold(String::new(), |text, line| text + &line + "\n");
        Error::BrokenTest {
            message: format!("{}\n{}", self.problem, self.details).trim_end().to_owned(),
            log,
        }
    }
}

/// The result of running a cluster with one seed.
#[derive(Debug)]
pub struct ClusterRun {
    pub(super) cluster: Cluster,
    pub(super) plan: Plan,
    /// The hosts and the faults, with their labels and the targets that they had in this run.
    pub(super) scenario: Scenario,
    pub(super) seed: u64,
    pub(super) outcome: Outcome,
    /// The start of the workload, when the client printed its first line. Displayed times are relative to it.
    pub(super) start: VirtualTime,
    pub(super) report: Report,
    pub(super) assertions: Assertions,
    pub(super) sanitizer_reports: Vec<SanitizerReport>,
    pub(super) finding: Option<Finding>,
    /// The failures that were removed from the three fields above, or that the history shows, because they are known.
    pub(super) known: KnownFailures,
    /// The time after `start` at which the caller asked for the run to be stopped, if any.
    pub(super) until: Option<VirtualDuration>,
    /// `None` unless the seed has been [repeated](Self::repeat).
    pub(super) repetition: Option<Repetition>,
}

/// A fault that has started. Its times are relative to the start of the workload.
pub(super) struct StartedFault {
    /// Its index in the plan.
    pub(super) index: usize,
    pub(super) at: VirtualDuration,
    /// `None` if it is instantaneous, or had not ended when the run did.
    pub(super) until: Option<VirtualDuration>,
    pub(super) label: String,
}

impl ClusterRun {
    pub(super) fn new(
        cluster: &Cluster,
        plan: Plan,
        seed: u64,
        options: &RunOptions,
        interrupted: &AtomicBool,
    ) -> Result<Self, Error> {
        Self::with_extras(cluster, plan, seed, options, Options::default(), interrupted)
    }

    /// Like [`new`](Self::new), with the inspector and the breakpoint of `extras`.
    pub(super) fn with_extras(
        cluster: &Cluster,
        plan: Plan,
        seed: u64,
        options: &RunOptions,
        mut extras: Options,
        interrupted: &AtomicBool,
    ) -> Result<Self, Error> {
        let (scenario, times) = (plan.labelled_scenario(), cluster.file.times);
        let limit = scenario.duration + times.finish_limit;
        let until = options
            .until
            .map(|until| VirtualDuration(u64::try_from(until.as_nanos()).unwrap_or(u64::MAX)))
            .filter(|until| *until < limit);
        let environment = Environment {
            seed,
            clients: Vec::new(),
            duration: until.unwrap_or(limit),
            step_limit: u64::MAX,
            recovery: None,
            // The settings of a scenario are about simulated clients and replicas, which a cluster does not have.
            settings: anachron_sim::SimulationSettings::default(),
            ..scenario.environment(&scenario.variants[0])
        };
        (extras.effects, extras.epoch) = (plan.effects(), Some(times.epoch));
        (extras.start_limit, extras.settle) = (Some(times.start_limit), times.settle);
        (extras.captures_packets, extras.traces_calls) = (options.captures_packets, options.traces_calls);
        (extras.traces_files, extras.is_test) = (options.traces_files, cluster.file.workload.is_test);
        extras.keeps_sends_whole = !plan.splits_sends;
        let hosts = cluster.hosts(&scenario, seed);
        let mut outcome = simulate(&hosts, &environment, extras, options.data.as_deref(), interrupted)?;
        let scenario = plan.resolve(&outcome).labelled_scenario();
        for event in &mut outcome.events {
            if let EventKind::FaultBegins { fault, label, .. } = &mut event.what {
                label.clone_from(&scenario.faults[*fault].label);
            }
        }
        let (start, mut finding) = classify_test(&scenario, &outcome)
            .filter(|_| cluster.file.workload.is_test)
            .map_or_else(|| classify(&scenario, &outcome, &cluster.file, until.is_some()), Ok)
            .unwrap_or_else(|breakage| (outcome.start.unwrap_or_default(), Some(Finding::Broken(breakage))));
        let (assertions, sanitizer_reports) = (Assertions::find(&outcome), SanitizerReport::find(&outcome));
        finding = finding.or_else(|| assertions.breakage(&scenario).map(Finding::Broken));
        let has_failed_assertion = !assertions.failed.is_empty() || !sanitizer_reports.is_empty();
        // A program may stop at a failed assertion or a sanitizer's check, which does not make the test a broken one.
        let stop = finding.take_if(|finding| has_failed_assertion && matches!(finding, Finding::Broken(_)));
        let end = outcome
            .finish
            .or(outcome.termination.as_ref().map(|exit| exit.time))
            .unwrap_or(start + until.unwrap_or(limit));
        let check = |text| history::check(&cluster.file, text, start..end, cluster.limits, &cluster.names);
        let mut checked = check(&outcome.history);
        if checked.is_err() && (finding.is_some() || has_failed_assertion) {
            checked = check(history::complete_lines(&outcome.history));
        }
        let unreadable = checked.as_ref().err().cloned();
        if checked.is_err() && has_failed_assertion {
            checked = check("");
        }
        if let Some(Finding::Broken(breakage)) = &finding
            && !checked.as_ref().is_ok_and(|report| !report.history().records.is_empty())
        {
            if !options.keeps_failed_boot {
                return Err(breakage.to_error(&scenario, &outcome));
            }
            checked = check("");
        }
        let report = checked.map_err(Error::Invalid)?.named(cluster.name());
        let mut run = Self {
            cluster: cluster.clone(),
            plan,
            scenario,
            seed,
            outcome,
            start,
            report,
            assertions,
            sanitizer_reports,
            finding,
            known: KnownFailures::default(),
            until,
            repetition: None,
        };
        run.set_known_failures_aside(stop, end);
        run.assertions.keep_first();
        SanitizerReport::keep_first(&mut run.sanitizer_reports);
        // A known failure does not excuse a history that cannot be checked.
        let is_excused = !run.assertions.failed.is_empty() || !run.sanitizer_reports.is_empty();
        match unreadable.filter(|_| has_failed_assertion && !is_excused) {
            Some(error) => Err(Error::Invalid(error)),
            None => run.boot_error().filter(|_| !options.keeps_failed_boot).map_or(Ok(run), Err),
        }
    }

    /// Returns the seed.
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Returns a hash of the history, and of the time, endpoints and length of every packet.
    pub fn fingerprint(&self) -> Fingerprint {
        self.outcome.fingerprint
    }

    /// Returns the result of checking the history for the guarantee that the cluster file expects.
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// Returns the overall result. Unless the history has a violation, a failed assertion, a server that exits, a cluster that does not recover or [replay](Self::repeat), or
    /// a [`test_error`](Self::test_error) gives [`Severity::Failure`].
    /// An otherwise passing run that attempted writes but had none acknowledged is [`Severity::Empty`], as is a test that ends
    /// before its first fault.
    pub fn status(&self) -> Severity {
        self.assess().severity()
    }

    /// Returns the error that ended the test early, such as a client that exited with an error. The history up to that point
    /// is still checked.
    pub fn test_error(&self) -> Option<Error> {
        let Some(Finding::Broken(breakage)) = &self.finding else { return None };
        Some(breakage.to_error(&self.scenario, &self.outcome))
    }

    /// Returns the [error](Self::test_error) of a run that has no operations to check. Only [`RunOptions::keeps_failed_boot`] gives
    /// such a run.
    pub fn boot_error(&self) -> Option<Error> {
        self.test_error().filter(|_| self.report.history().records.is_empty())
    }

    /// Runs the seed again, and returns the second run if it differs from this one.
    ///
    /// # Errors
    /// Fails as [`Cluster::run`] does.
    pub(crate) fn differing_rerun(&self, interrupted: &AtomicBool) -> Result<Option<Self>, Error> {
        let options = RunOptions {
            until: self.until.map(|until| Duration::from_nanos(until.0)),
            ..RunOptions::default()
        };
        let second = Self::new(&self.cluster, self.plan.clone(), self.seed, &options, interrupted)?;
        // The fingerprint does not cover the logs, in which an assertion may fail.
        let failures = |run: &Self| (run.assertions.failed.len(), run.finding.is_some());
        Ok((second.fingerprint() != self.fingerprint() || failures(&second) != failures(self))
            .then_some(second))
    }

    /// Returns the findings of every check.
    pub(super) fn assess(&self) -> Assessment {
        let of_history = match self.verdict() {
            Verdict::Violation => self.violation().filter(|_| !self.known.has_violation),
            verdict if !matches!(verdict, Verdict::Pass | Verdict::Empty) => {
                Some(assess::Finding::undecided("Consistency"))
            }
            // A known failure may end the run before its first write.
            _ if self.known.has_ended_run => None,
            _ if self.has_missed_every_fault() && self.run_failures().is_empty() => {
                Some(assess::Finding::empty())
            }
            Verdict::Empty if self.needs_no_history() => None,
            Verdict::Empty => Some(assess::Finding::empty()),
            _ => (self.run_failures().is_empty() && self.all_writes_failed()).then(assess::Finding::empty),
        };
        self.run_failures().into_iter().chain(of_history).collect()
    }

    /// Returns the history's violation, even if it is a known failure.
    pub(super) fn violation(&self) -> Option<assess::Finding> {
        let rule = cluster_support::guarantee_title(&self.report).unwrap_or("Consistency");
        let finding = assess::Finding::new(Kind::Consistency, rule, "the history is not consistent");
        (self.verdict() == Verdict::Violation).then(|| {
            let operations = self.report.counterexample().unwrap_or_default();
            let at = finding.clone().shown_by(self.report.history(), operations).at;
            assess::Finding { anomaly: self.report.anomaly(), at, ..finding }
        })
    }

    pub(super) fn assertion_finding(&self, failed: &FailedAssertion) -> assess::Finding {
        let finding = assess::Finding::new(Kind::Invariant, "assertion", self.assertion_headline(failed));
        let at = VirtualTime(failed.time.0.saturating_sub(self.start.0));
        assess::Finding { detail: failed.name.clone(), at, ..finding }
    }

    /// Returns whether the history has the expected guarantee.
    pub(super) fn verdict(&self) -> Verdict {
        self.report.verdict()
    }

    /// Returns whether the test relies on assertions alone, or one has failed before any operation succeeded.
    pub(super) fn needs_no_history(&self) -> bool {
        !self.cluster.file.workload.has_history
            || self.report.verdict() == Verdict::Empty
                && !(self.assertions.failed.is_empty() && self.sanitizer_reports.is_empty())
            || self.outcome.history.trim().is_empty()
                && self.assertions.reached.values().any(|&reached| reached)
    }

    /// Returns the failures that the history does not show.
    fn run_failures(&self) -> Vec<assess::Finding> {
        let assertions = self.assertions.failed.iter().map(|failed| self.assertion_finding(failed));
        let reports = self.sanitizer_reports.iter().map(|report| {
            assess::Finding::from(&InvariantViolation {
                invariant: report.rule(),
                at: VirtualTime(report.time.0.saturating_sub(self.start.0)),
                node: None,
                text: self.sanitizer_headline(report),
                location: None,
                times: 1,
            })
        });
        let nondeterminism = self.nondeterminism().map(assess::Finding::nondeterminism);
        nondeterminism.into_iter().chain(reports).chain(assertions).chain(self.run_failure()).collect()
    }

    pub(super) fn run_failure(&self) -> Option<assess::Finding> {
        Some(match self.finding.as_ref()? {
            Finding::NoRecovery => Evidence::Stuck.into(),
            Finding::Exit(exit) => assess::Finding::from(&InvariantViolation {
                invariant: if exit.command == Command::Child {
                    "Child Process Uptime"
                } else {
                    "Server Uptime"
                },
                at: VirtualTime::ZERO + self.end().since(self.start),
                node: None,
                text: self.finding_headline()?,
                location: None,
                times: 1,
            }),
            Finding::TestFailed(exit) => {
                let finding = assess::Finding::new(Kind::Invariant, "Test Success", self.ending_headline()?);
                let detail = self.failed_test(exit).unwrap_or_default();
                let at = VirtualTime::ZERO + self.end().since(self.start);
                assess::Finding { detail, at, ..finding }
            }
            Finding::Broken(breakage) => broken_test(&breakage.problem),
        })
    }

    /// Returns whether a complete run has attempted writes and none was acknowledged. Reads of the initial value prove nothing.
    pub(super) fn all_writes_failed(&self) -> bool {
        let records = self.report.history().records.iter();
        let mut writes = records.filter(|record| !record.operation.is_read()).peekable();
        let (attempted_transfers, transfers) = history::count_transfers(&self.outcome.history);
        self.until.is_none()
            && (writes.peek().is_some() || attempted_transfers > 0)
            && transfers == 0
            && !writes.any(|record| matches!(record.outcome, anachron_vocabulary::Outcome::Ok(_)))
    }

    /// Writes the history as the client printed it.
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub fn write_history(&self, out: &mut impl Write) -> io::Result<()> {
        out.write_all(self.outcome.history.trim_start().as_bytes())
    }

    /// Returns the run's entry in a sweep. Only a sweep that is saved needs the hashes of every run's files.
    fn sweep_entry(&self, seed: u64, is_saved: bool) -> RunRecord {
        let mut entry = RunRecord::new(seed, self.fingerprint(), &self.assess());
        let counterexample = self.report.counterexample().filter(|_| !self.known.has_violation);
        entry.counterexample_size = counterexample.map_or(0, |operations| operations.len());
        entry.ending.has_progressed = entry.ending.has_progressed.or(self.finding.is_none().then_some(true));
        // A sweep file has one name for all violated invariants.
        entry.failures = self.run_failures();
        entry.failures.dedup_by_key(|failure| (!failure.is_violation()).then_some(failure.rule));
        entry.excused =
            self.known.found.iter().map(|(name, _)| format!("the known failure `{name}`")).collect();
        self.coverage().add_to(&mut entry);
        entry.coverage = self.account();
        // The faults of one seed may block every write, which is counted but does not end the search.
        entry.cause.take_if(|_| self.status() == Severity::Empty);
        entry.identity =
            (entry.cause.is_some() && self.is_deterministic() != Some(false)).then(|| self.identity());
        if is_saved {
            entry.binaries = self.files();
        }
        entry
    }

    /// Returns the faults that have started, in order. An aimed crash starts only if it is triggered.
    pub(super) fn started_faults(&self) -> Vec<StartedFault> {
        let mut faults: Vec<StartedFault> = Vec::new();
        for event in &self.outcome.events {
            let time = event.time.since(self.start);
            match &event.what {
                EventKind::FaultBegins { fault, label, .. } => {
                    faults.push(StartedFault { index: *fault, at: time, until: None, label: label.clone() });
                }
                EventKind::FaultEnds { fault } if self.scenario.faults[*fault].until.is_some() => {
                    let open = faults.iter_mut().find(|other| other.index == *fault && other.until.is_none());
                    if let Some(open) = open {
                        open.until = Some(time);
                    }
                }
                _ => {}
            }
        }
        faults
    }

    /// Returns whether the client had not exited before `time`.
    pub(super) fn is_during_test(&self, time: VirtualTime) -> bool {
        self.outcome.finish.is_none_or(|finish| time <= finish)
    }

    pub(super) fn faults_during_test(&self) -> Vec<StartedFault> {
        self.started_faults().into_iter().filter(|fault| self.is_during_test(self.start + fault.at)).collect()
    }

    /// Returns the number of faults that were due only after a test had succeeded.
    pub(super) fn missed_faults(&self) -> u64 {
        let finish = self.outcome.finish.filter(|_| self.cluster.file.workload.is_test);
        let faults = self.scenario.faults.iter();
        faults.filter(|fault| finish.is_some_and(|finish| self.start.0 + fault.at.0 > finish.0)).count()
            as u64
    }

    /// Returns whether a test has succeeded before the first of its faults.
    pub(super) fn has_missed_every_fault(&self) -> bool {
        self.missed_faults() > 0 && !self.has_started_fault()
    }

    /// Returns whether a fault has started, other than the stalls and short sends that accompany most runs.
    pub(super) fn has_started_fault(&self) -> bool {
        let effects = self.plan.effects();
        let is_background =
            |index: usize| matches!(effects[index], Some(Effect::Stall(_) | Effect::ShortSends));
        self.faults_during_test()
            .iter()
            .any(|fault| fault.at > VirtualDuration::ZERO || !is_background(fault.index))
    }

    /// Returns the time at which the run ended.
    pub(super) fn end(&self) -> VirtualTime {
        let times = self.cluster.file.times;
        let length = self.until.unwrap_or(self.scenario.duration + times.finish_limit);
        let limit = self.start + if self.outcome.start.is_some() { length } else { times.start_limit };
        self.outcome
            .recovery
            .or(self.outcome.termination.as_ref().map(|termination| termination.time))
            .unwrap_or(limit)
    }
}

/// Returns the time, host and text of each line that a server or the client has logged.
pub(super) fn log_lines(outcome: &Outcome) -> impl Iterator<Item = (VirtualTime, NodeId, &str)> {
    outcome.events.iter().filter_map(|event| match &event.what {
        EventKind::Note { node, text } => Some((event.time, *node, text.as_str())),
        _ => None,
    })
}

/// Returns the entry in a sweep for the result of `seed`, after repeating its run if that is due. Returns `None` if interrupted.
pub(super) fn sweep_entry(
    seed: u64,
    result: Result<ClusterRun, Error>,
    repeat: Repeat,
    is_saved: bool,
    interrupted: &AtomicBool,
) -> Option<RunRecord> {
    let result = result.and_then(|mut run| {
        let has_failed = !matches!(run.status(), Severity::Pass | Severity::Empty);
        if has_failed && repeat.after_failure || !has_failed && repeat.after_pass {
            run.repeat(None, interrupted)?;
        }
        Ok(run.sweep_entry(seed, is_saved))
    });
    match result {
        Err(Error::Interrupted) => None,
        result => Some(result.unwrap_or_else(|error| failed_entry(seed, &error))),
    }
}

/// Returns the entry in a sweep for a seed that could not be run.
fn failed_entry(seed: u64, error: &Error) -> RunRecord {
    let finding = broken_test(error.to_string().lines().next().unwrap_or_default());
    let assessment = Assessment::from_iter([finding, assess::Finding::empty()]);
    RunRecord::new(seed, FingerprintHasher::default().fingerprint(), &assessment)
}

fn broken_test(problem: &str) -> assess::Finding {
    assess::Finding::new(Kind::BrokenTest, assess::TEST_ERROR, problem)
}

/// Runs the simulation with the hosts' disks in `data`, or else in a temporary directory.
fn simulate(
    hosts: &[HostSpec],
    environment: &Environment,
    options: Options,
    data: Option<&Path>,
    interrupted: &AtomicBool,
) -> Result<Outcome, Error> {
    let temporary;
    let directory = if let Some(path) = data {
        prepare_directory(path)?
    } else {
        temporary = tempfile::Builder::new().prefix("anachron-cluster-").tempdir()?;
        temporary.path().canonicalize()?
    };
    simulate_with(hosts, environment, options, &directory, interrupted)
        .map_err(|error| match (error.kind(), error.raw_os_error()) {
            (io::ErrorKind::InvalidInput, None) => Error::Invalid(error.to_string().into()),
            (io::ErrorKind::Unsupported, None) => Error::Unsupported(error.to_string()),
            _ => Error::Simulation(error),
        })?
        .ok_or(Error::Interrupted)
}

/// Creates the directory for the hosts' disks, and returns its canonical path. Fails if it exists and is not empty.
fn prepare_directory(path: &Path) -> Result<PathBuf, Error> {
    let name = display_path(path);
    let entries = fs::create_dir_all(path).and_then(|()| fs::read_dir(path));
    if entries
        .map_err(|error| Error::Invalid(format!("cannot create `{name}`: {error}").into()))?
        .next()
        .is_some()
    {
        return Err(Error::Invalid(
            Diagnostic::new(format!("`{name}` is not empty"))
                .with_hint("remove it, or choose another directory for the hosts' data"),
        ));
    }
    Ok(path.canonicalize()?)
}

pub(super) fn could_not_execute(exit: &Termination) -> bool {
    exit.code.is_some_and(|code| NOT_EXECUTABLE.contains(&code))
}

/// Like [`classify`], if a client that is a test has ended with a verdict.
fn classify_test(scenario: &Scenario, outcome: &Outcome) -> Option<(VirtualTime, Option<Finding>)> {
    let start = outcome.start?;
    let Some(exit) = &outcome.termination else { return outcome.finish.map(|_| (start, None)) };
    let has_failed = exit.node.index() + 1 == scenario.cluster.nodes.len()
        && !exit.exceeded_limit
        && exit.code != Some(UNAVAILABLE)
        && !could_not_execute(exit);
    has_failed.then(|| (start, Some(Finding::TestFailed(exit.clone()))))
}

/// Returns the start of the workload and the run's finding, or an error if the test itself is broken.
fn classify(
    scenario: &Scenario,
    outcome: &Outcome,
    file: &ClusterFile,
    was_stopped: bool,
) -> Result<(VirtualTime, Option<Finding>), Breakage> {
    let (hosts, times) = (&scenario.cluster.nodes, file.times);
    let client = NodeId::from_index(hosts.len() - 1);
    let error = |problem: String, nodes: &[NodeId], hint: &str| {
        let logs: String =
            nodes.iter().map(|&node| log_excerpt(outcome, node, &hosts[node.index()])).collect();
        // A run with a history gets these remarks anyway.
        let shared = shared_files_warning(outcome).filter(|_| outcome.history.trim().is_empty());
        let shared = shared.map(|(text, hint)| Notice::warning("shared-files", text).with_hint(hint));
        let remarks = unsupported_notes(outcome).chain(shared);
        Err(Breakage {
            problem,
            details: remarks.fold(logs, |text, remark| text + &remark.lines() + "\n") + hint,
        })
    };
    let boot_hint = |hint: &str| {
        format!(
            "hint: if the servers need more than {} to start, raise `boot_timeout`\nhint: {hint}",
            times.boot_timeout
        )
    };
    // A client may exit slightly early if the end of the workload falls between two operations.
    let slack = VirtualDuration(scenario.duration.0 / 20).min(VirtualDuration::secs(1));
    let all: Vec<NodeId> = scenario.node_ids().collect();
    match (outcome.start, &outcome.termination) {
        (_, Some(exit)) if exit.exceeded_limit => error(
            format!("{} {}", hosts[exit.node.index()], exit.description),
            &[exit.node],
            &(exit.stack.clone().unwrap_or_default()
                + "hint: this may be a limitation of the simulation, in which computation takes no virtual time, rather than a bug in the program"),
        ),
        (Some(start), Some(exit)) if exit.node == client && exit.code == Some(UNAVAILABLE) => {
            Ok((start, Some(Finding::NoRecovery)))
        }
        (None, Some(exit)) if exit.node == client && exit.code == Some(UNAVAILABLE) => {
            match partly_served(outcome, client) {
                Some(problem) => error(problem, &[client], PARTLY_SERVED_HINT),
                None => error(
                    "the cluster did not become available".to_owned(),
                    &all,
                    &boot_hint(
                        "check the client's errors above; a server must listen on `$IP` or 0.0.0.0, not on localhost",
                    ),
                ),
            }
        }
        (_, Some(exit)) if exit.node == client => {
            let hint = "hint: if the client has found a bug, it should log `anachron: assertion failed: NAME: DETAILS`, or be set as `test` instead of `run`";
            error(
                format!("the client {}", exit.description),
                &[client],
                if outcome.start.is_some() && file.python_file().is_none() && !could_not_execute(exit) {
                    hint
                } else {
                    ""
                },
            )
        }
        (_, Some(exit)) if exit.command == Command::Setup => {
            error(format!("the setup of {} {}", hosts[exit.node.index()], exit.description), &[exit.node], "")
        }
        (None, Some(exit)) => {
            let hint = if exit.code == Some(0) { "hint: a server must stay in the foreground" } else { "" };
            error(
                format!("{} {} before the first operation", hosts[exit.node.index()], exit.description),
                &[exit.node],
                hint,
            )
        }
        (Some(start), Some(exit)) => Ok((start, Some(Finding::Exit(exit.clone())))),
        (None, None) if outcome.finish.is_some() => {
            error("the client exited without printing a history".to_owned(), &[client], "")
        }
        (None, None) => error(
            format!("the client printed nothing within {}", times.start_limit),
            &all,
            &boot_hint("check that the servers have started, and that the client flushes standard output"),
        ),
        (Some(start), None) => match outcome.finish {
            // The client exited early, so a pass would say nothing about the faults that had not been injected yet.
            Some(finish)
                if finish + slack < start + scenario.duration
                    && scenario.faults.iter().any(|fault| start.0 + fault.at.0 > finish.0) =>
            {
                error(
                    format!(
                        "the client exited {} after its first line, before all faults had been injected",
                        finish.since(start)
                    ),
                    &[],
                    "hint: print a line, which may be empty, when the workload starts, and then run for `$ANACHRON_DURATION` seconds",
                )
            }
            finish => Ok((start, (finish.is_none() && !was_stopped).then_some(Finding::NoRecovery))),
        },
    }
}
