//! One run of a cluster: its simulation, its verdict and any failure that the history does not show.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anachron_cluster::{Command, Outcome, START_LIMIT, Termination, simulate};
use anachron_experiment::run_failure::RunFailure;
use anachron_experiment::sweep;
use anachron_experiment::watch::InvariantViolation;
use anachron_scenario::Scenario;
use anachron_trace::{EventKind, Fingerprint, FingerprintHasher};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
use anachron_world::Environment;

use super::output::{log_excerpt, merged_log};
use super::{Cluster, Error, RunOptions, faults, history};
use crate::artefact::sha256;
use crate::check::{Report, Verdict, VerdictKind};
use crate::output::display_path;
use crate::runs::Status;

/// The time allowed for the client to exit after the faults have healed.
const FINISH_LIMIT: VirtualDuration = VirtualDuration::secs(180);

/// The exit code with which the client reports that the cluster is unavailable (`EX_TEMPFAIL`).
const UNAVAILABLE: i32 = 75;

/// A failure that the history does not show.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Finding {
    /// A server has exited, although no disk fault had affected it.
    Exit(Termination),
    /// The client reported that the cluster was unavailable, or did not exit within [`FINISH_LIMIT`].
    NoRecovery,
}

/// The result of running a cluster with one seed.
#[derive(Debug)]
pub struct ClusterRun {
    pub(super) cluster: Cluster,
    pub(super) scenario: Scenario,
    pub(super) seed: u64,
    pub(super) outcome: Outcome,
    /// The start of the workload, when the client printed its first line. Displayed times are relative to it.
    pub(super) start: VirtualTime,
    pub(super) report: Report,
    pub(super) finding: Option<Finding>,
    /// The time after `start` at which the caller asked for the run to be stopped, if any.
    pub(super) until: Option<VirtualDuration>,
}

impl ClusterRun {
    pub(super) fn new(
        cluster: &Cluster,
        scenario: Scenario,
        seed: u64,
        options: &RunOptions,
        interrupted: &AtomicBool,
    ) -> Result<Self, Error> {
        let limit = scenario.duration + FINISH_LIMIT;
        let until = options
            .until
            .map(|until| VirtualDuration(u64::try_from(until.as_nanos()).unwrap_or(u64::MAX)))
            .filter(|until| *until < limit);
        let mut environment = Environment {
            seed,
            clients: Vec::new(),
            duration: until.unwrap_or(limit),
            step_limit: u64::MAX,
            afterwards: None,
            ..scenario.environment(&scenario.variants[0])
        };
        for scheduled in &mut environment.faults {
            scheduled.label = faults::label(scheduled, &scenario.cluster.nodes);
        }
        let temporary = options
            .data
            .is_none()
            .then(|| tempfile::Builder::new().prefix("anachron-cluster-").tempdir())
            .transpose()?;
        let directory = match (&options.data, &temporary) {
            (Some(path), _) => prepare_directory(path)?,
            (None, temporary) => temporary.as_ref().expect("created above").path().canonicalize()?,
        };
        let outcome = simulate(&cluster.hosts(&scenario, seed), &environment, &directory, interrupted)?
            .ok_or(Error::Interrupted)?;
        let (start, finding) = classify(&scenario, &outcome, until.is_some())?;
        let report = history::check(&cluster.file, &outcome.history, start, cluster.limits).map_err(|error| {
            Error::Invalid(format!("cannot check the history that the client printed: {error}\nhint: the client must print only its history to standard output"))
        })?;
        let report = report.named(cluster.name());
        Ok(Self { cluster: cluster.clone(), scenario, seed, outcome, start, report, finding, until })
    }

    /// Returns the seed.
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Returns a hash of the history, and of the time, endpoints and length of every packet.
    pub fn fingerprint(&self) -> Fingerprint {
        self.outcome.fingerprint
    }

    /// Returns the result of checking the history.
    pub fn report(&self) -> &Report {
        &self.report
    }

    /// Returns the overall result. Unless the history has a violation, a server that exits or a cluster that does not recover
    /// gives [`Status::Failure`]. An otherwise passing run that attempted writes but had none acknowledged is [`Status::Empty`].
    pub fn status(&self) -> Status {
        match self.report.verdict() {
            Verdict::Violation => Status::Violation,
            _ if self.finding.is_some() => Status::Failure,
            Verdict::Pass if self.all_writes_failed() => Status::Empty,
            Verdict::Pass => Status::Pass,
            Verdict::Undecided => Status::Undecided,
            Verdict::Empty => Status::Empty,
        }
    }

    /// Returns whether a complete run has attempted writes and none was acknowledged. Reads of the initial value prove nothing.
    pub(super) fn all_writes_failed(&self) -> bool {
        let records = self.report.history().records.iter();
        let mut writes = records.filter(|record| !record.operation.is_read()).peekable();
        self.until.is_none()
            && writes.peek().is_some()
            && !writes.any(|record| matches!(record.outcome, anachron_vocabulary::Outcome::Ok(_)))
    }

    /// Returns a short hash of the executables, libraries and Java archives that the run has loaded. A replay is guaranteed to
    /// match only while they are unchanged.
    pub fn binaries_hash(&self) -> String {
        let hashes = self.outcome.binaries.iter().filter_map(|path| Some(sha256(&fs::read(path).ok()?)));
        let mut hashes: Vec<String> = hashes.collect();
        hashes.sort();
        hashes.dedup();
        sha256(hashes.concat().as_bytes())[..12].to_owned()
    }

    /// Writes the history as the client printed it.
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub fn write_history(&self, out: &mut impl Write) -> io::Result<()> {
        out.write_all(self.outcome.history.trim_start().as_bytes())
    }

    /// Returns the run's entry in a sweep.
    pub(super) fn sweep_outcome(&self) -> sweep::Outcome {
        let failure = self.finding.as_ref().map(|finding| match finding {
            Finding::NoRecovery => RunFailure::Stuck,
            Finding::Exit(_) => invariant_violation(
                "Server Uptime",
                self.finding_headline().unwrap_or_default(),
                self.end().since(self.start),
            ),
        });
        sweep::Outcome {
            decision: match self.report.verdict() {
                Verdict::Violation => VerdictKind::NotLinearizable,
                Verdict::Undecided => VerdictKind::Undecided,
                Verdict::Pass | Verdict::Empty => VerdictKind::Linearizable,
            },
            kind: self.report.anomaly().filter(|_| self.status() == Status::Violation),
            core: self
                .report
                .counterexample()
                .filter(|_| self.status() == Status::Violation)
                .map_or(0, |operations| operations.len()),
            progressed: (!matches!(self.finding, Some(Finding::Exit(_)))).then_some(self.finding.is_none()),
            observes_nothing: self.report.verdict() == Verdict::Empty || self.status() == Status::Empty,
            troubles: failure.into_iter().collect(),
            ..empty_outcome(self.seed, self.fingerprint())
        }
    }

    /// Returns the time at which the run ended.
    pub(super) fn end(&self) -> VirtualTime {
        let limit = self.start + self.until.unwrap_or(self.scenario.duration + FINISH_LIMIT);
        self.outcome
            .finish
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

/// Returns the entry in a sweep for a seed that could not be run.
pub(super) fn failed_outcome(seed: u64, error: &Error) -> sweep::Outcome {
    let headline = error.to_string().lines().next().unwrap_or_default().to_owned();
    let troubles = vec![invariant_violation("Test Setup", headline, VirtualDuration::ZERO)];
    sweep::Outcome {
        observes_nothing: true,
        troubles,
        ..empty_outcome(seed, FingerprintHasher::default().fingerprint())
    }
}

fn empty_outcome(seed: u64, fingerprint: Fingerprint) -> sweep::Outcome {
    sweep::Outcome {
        seed,
        fingerprint,
        decision: VerdictKind::Linearizable,
        kind: None,
        core: 0,
        converged: None,
        progressed: None,
        cut_off: false,
        observes_nothing: false,
        troubles: Vec::new(),
    }
}

fn invariant_violation(invariant: &'static str, text: String, after: VirtualDuration) -> RunFailure {
    RunFailure::Broken(InvariantViolation { invariant, at: VirtualTime::ZERO + after, text, times: 1 })
}

/// Creates the directory for the hosts' disks, and returns its canonical path. Fails if it exists and is not empty.
fn prepare_directory(path: &Path) -> Result<PathBuf, Error> {
    let name = display_path(path);
    let entries = fs::create_dir_all(path).and_then(|()| fs::read_dir(path));
    if entries.map_err(|error| Error::Invalid(format!("cannot create `{name}`: {error}")))?.next().is_some() {
        return Err(Error::Invalid(format!(
            "`{name}` is not empty\nhint: remove it, or choose another directory for the hosts' data"
        )));
    }
    Ok(path.canonicalize()?)
}

/// Returns the start of the workload and the run's finding, or an error if the test itself is broken.
fn classify(
    scenario: &Scenario,
    outcome: &Outcome,
    was_stopped: bool,
) -> Result<(VirtualTime, Option<Finding>), Error> {
    let hosts = &scenario.cluster.nodes;
    let client = NodeId::from_index(hosts.len() - 1);
    let error = |problem: String, nodes: &[NodeId], hint: &str| {
        let logs: String =
            nodes.iter().map(|&node| log_excerpt(outcome, node, &hosts[node.index()])).collect();
        let log = merged_log(scenario, outcome).fold(String::new(), |text, line| text + &line + "\n");
        Err(Error::BrokenTest { message: format!("{problem}\n{logs}{hint}").trim_end().to_owned(), log })
    };
    // A client may exit slightly early if the end of the workload falls between two operations.
    let slack = VirtualDuration(scenario.duration.0 / 20).min(VirtualDuration::secs(1));
    let all: Vec<NodeId> = scenario.node_ids().collect();
    match (outcome.start, &outcome.termination) {
        (_, Some(exit)) if exit.exceeded_limit => error(
            format!("{} {}", hosts[exit.node.index()], exit.description),
            &[exit.node],
            "hint: this may be a limitation of the simulation, in which computation takes no virtual time, rather than a bug in the program",
        ),
        (Some(start), Some(exit)) if exit.node == client && exit.code == Some(UNAVAILABLE) => {
            Ok((start, Some(Finding::NoRecovery)))
        }
        (None, Some(exit)) if exit.node == client && exit.code == Some(UNAVAILABLE) => error(
            "the cluster did not become available".to_owned(),
            &all,
            "hint: check the client's errors above; a server must listen on `$IP` or 0.0.0.0, not on localhost",
        ),
        (_, Some(exit)) if exit.node == client => {
            error(format!("the client {}", exit.description), &[client], "")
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
            format!("the client printed nothing within {START_LIMIT}"),
            &all,
            "hint: check that the servers have started, and that the client flushes standard output",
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
