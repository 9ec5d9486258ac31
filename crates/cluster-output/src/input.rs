//! The data that the output of a cluster's run is rendered from.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anachron_findings::{CoverageWarning, Severity};
use anachron_history_check::check::Report;
use anachron_report::CauseLine;
use anachron_scenario::Scenario;
use anachron_trace::Fingerprint;
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::{Coverage, seconds};

/// What was recorded of a run, and what its checks have found.
#[derive(Debug)]
pub struct Run<'a> {
    /// The name of the cluster.
    pub name: String,
    /// The hosts and the faults.
    pub scenario: &'a Scenario,
    /// The number of hosts that are servers.
    pub servers: usize,
    /// The seed.
    pub seed: u64,
    /// The hash of the run.
    pub fingerprint: Fingerprint,
    /// The start of the workload. Displayed times are relative to it.
    pub start: VirtualTime,
    /// The end of the run.
    pub end: VirtualTime,
    /// The number of packets between hosts.
    pub packets: u64,
    /// The overall result.
    pub status: Severity,
    /// The result of checking the history.
    pub report: &'a Report,
    /// A description of the failures that the history does not show.
    pub failure: Option<String>,
    /// A description of how a second run of the seed has differed.
    pub nondeterminism: Option<String>,
    /// The name and the headline of each known failure that has occurred.
    pub known_failures: &'a [(String, String)],
    /// The faults that have started.
    pub faults: Vec<InjectedFault>,
    /// The power losses, in order.
    pub power_losses: Vec<PowerLoss>,
    /// For each corruption, its time, its host and a description of the damage, unless there was no data to damage.
    pub damages: &'a [(VirtualTime, NodeId, Option<String>)],
    /// What the run has exercised.
    pub coverage: Coverage,
}

impl Run<'_> {
    /// Formats a virtual time relative to the start of the workload.
    pub(crate) fn format_time(&self, time: VirtualTime) -> String {
        seconds(time.0.cast_signed() - self.start.0.cast_signed())
    }
}

/// A fault that has started. Its times are in nanoseconds since the start of the workload.
#[derive(Debug)]
pub struct InjectedFault {
    /// Its start.
    pub at: u64,
    /// Its actual or planned end, if it has one.
    pub until: Option<u64>,
    /// What it does.
    pub label: String,
}

/// A host's loss of power.
#[derive(Debug)]
pub struct PowerLoss {
    /// Its time.
    pub time: VirtualTime,
    /// The host.
    pub host: NodeId,
    /// A description of each change to the disk that it has undone.
    pub changes: Vec<String>,
}

/// The evidence that the text shows.
#[derive(Debug)]
pub struct Analysis {
    /// The log lines that explain [`Run::failure`], unless an error shows them.
    pub failure_logs: Option<String>,
    /// What the history says about the run.
    pub history: HistoryResult,
}

/// What a client's history says about a run.
#[derive(Debug)]
pub enum HistoryResult {
    /// The run has found no problem, but does not count as a pass.
    Inconclusive {
        /// Why it does not count.
        reason: &'static str,
        /// The last lines that the client has logged.
        client_log: String,
    },
    /// The result does not depend on a history.
    Unneeded {
        /// Whether the client is a test, and has exited normally.
        has_test_succeeded: bool,
    },
    /// The checker's verdict applies.
    Checked {
        /// The servers that handled the counterexample, and the faults that affected them. May be empty.
        cause: Vec<CauseLine>,
        /// Whether the history has transfers between accounts.
        is_bank: bool,
    },
}

/// The fields that only the JSON record has.
#[derive(Debug)]
pub struct Details<'a> {
    /// The command that replays the run.
    pub replay: Option<&'a str>,
    /// Whether a second run has matched, if there was one.
    pub is_deterministic: Option<bool>,
    /// The name of the guarantee that the cluster file expects.
    pub expectation: Option<&'a str>,
    /// The label by which a search groups the run.
    pub cause: Option<String>,
    /// The names of the assertions that have failed.
    pub failed_assertions: Vec<&'a str>,
    /// The reasons to doubt the result.
    pub warnings: Vec<CoverageWarning>,
    /// The features of Linux that a program tried to use and that are not simulated.
    pub unsupported: &'a BTreeSet<&'static str>,
    /// The notes on the supervisor's limitations.
    pub limitations: &'a BTreeSet<String>,
    /// The files outside the hosts' disks that a program tried to change.
    pub outside_writes: &'a BTreeSet<PathBuf>,
}
