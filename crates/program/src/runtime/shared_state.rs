//! The configuration of node programs, and the state shared within a run: services, pending requests, logs
//! and directories.
//!
//! The simulator steps one node at a time, so the seed determines the order of all accesses.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use anachron_program_output::{JournalEntry, NetStats};
use anachron_sim::Distribution;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_supervisor::PolicyViolation;
use anachron_vocabulary::{Key, NodeId, OperationId, Value, VirtualDuration, VirtualTime};
use serde_json::Value as Json;

use crate::runtime::Workload;
use crate::runtime::client::Clients;
use crate::runtime::disks::Disks;
use crate::runtime::disruption::Disruptions;
use crate::runtime::environment::NodeEnvironment;
use crate::runtime::integers::{Substitutes, unused_keys};
use crate::runtime::journal::Journal;
use crate::runtime::live::Recording;
use crate::runtime::lockstep::Interrupt;
use crate::runtime::log_limit::LogLimit;
use crate::runtime::node::{Adaptation, Startup};
use crate::runtime::service::Services;
use crate::runtime::stderr::{Diagnostic, LogLine, diagnostics};
use crate::runtime::storm::StormDetector;

/// The configuration of the node programs, which is the same for every run.
#[derive(Clone, Debug)]
pub(crate) struct ProgramConfig {
    /// The path of the executable.
    pub program: PathBuf,
    /// The command-line arguments.
    pub arguments: Vec<OsString>,
    /// The workload.
    pub workload: Workload,
    /// The node names.
    pub nodes: Vec<String>,
    /// The key names.
    pub keys: Vec<String>,
    /// The initial value of every key. Programs do not know it, and report an unwritten key as missing.
    pub initial: Value,
    /// The one-way latency between a node and a service, and of a node's messages to itself.
    pub latency: Distribution,
    /// The neighbours of each node, if the workload uses a topology.
    pub topology: Option<Json>,
    /// The recording of the programs' output, if they run in real time.
    pub tape: Option<Recording>,
}

impl ProgramConfig {
    /// Returns the name of `key`. The final probes after a run use unnamed keys, which get unused integers.
    pub(crate) fn key_name(&self, key: Key) -> String {
        self.keys.get(key.index()).cloned().unwrap_or_else(|| {
            unused_keys(&self.keys).nth(key.index() - self.keys.len()).unwrap_or_default().to_string()
        })
    }
}

/// The state shared by all nodes in one run.
#[derive(Clone, Default)]
pub(crate) struct SharedState(Arc<Mutex<Inner>>);

#[allow(clippy::struct_excessive_bools)] // the flags are independent
#[derive(Default)]
pub(crate) struct Inner {
    pub(crate) adaptation: Adaptation,
    pub(crate) services: Services,
    pub(crate) clients: Clients,
    pub(crate) journal: Journal,
    pub(crate) messages_between_nodes: u64,
    pub(crate) storms: StormDetector,
    pub(crate) startup: Startup,
    pub(crate) disruptions: Disruptions,
    /// The nodes that are up, but not ready for client requests.
    pub(crate) starting_nodes: SortedSet<NodeId>,
    /// The operations that were sent to a node while it was in `starting_nodes`.
    pub(crate) held_operations: BTreeSet<OperationId>,
    /// The time that the setup needs, if the run was aborted because clients or faults started before the setup
    /// was complete.
    pub(crate) setup_time: Option<VirtualDuration>,
    /// Whether links deliver messages in order.
    pub(crate) keeps_order: bool,
    /// Whether a message to a service is a protocol error.
    pub(crate) forbids_services: bool,
    /// Set if the programs use the [lockstep protocol](crate::runtime::lockstep) instead of a supervisor.
    pub(crate) lockstep: Option<Interrupt>,
    pub(crate) is_aborted: bool,
    /// The time at which a node first exited or was stopped, and a description that starts with its name.
    pub(crate) first_stop: Option<(VirtualTime, String)>,
    /// A description of the first error in the initial setup, which starts with the node's name.
    pub(crate) failed_setup: Option<String>,
    /// Whether a storm or a loop of messages has aborted the run.
    pub(crate) has_storm: bool,
    /// The policy violations that have been reported.
    pub(crate) violations: SortedSet<(NodeId, PolicyViolation)>,
    pub(crate) warnings: Vec<String>,
    /// The `id` of the last message written to a node.
    pub(crate) last_message_id: u64,
    /// The nodes' standard error lines, in the order written.
    pub(crate) logs: Vec<LogLine>,
    pub(crate) log_limit: LogLimit,
    /// The positions in `logs` of the reports that a violation already quotes.
    pub(crate) quoted_diagnostics: BTreeSet<usize>,
    /// The simulator's time. May be stale if neither messages are recorded nor progress is reported.
    pub(crate) now: VirtualTime,
    /// The types of the first messages that nodes sent to nodes and services.
    pub(crate) message_types: BTreeSet<String>,
    pub(crate) start_error: Option<anachron_vocabulary::Diagnostic>,
    /// Whether `start_error` is due to the machine rather than the program.
    pub(crate) lacks_virtual_time: bool,
    /// Whether a node has been killed for exceeding a limit. The other nodes run the same program, so they then
    /// get a lower CPU limit.
    pub(crate) is_cpu_limit_reduced: bool,
    /// The number of times each node has started.
    starts: SortedMap<NodeId, usize>,
    /// The keys whose values some node has reported in an `@state` line.
    pub(crate) reported_keys: BTreeSet<Key>,
    pub(crate) disks: Disks,
    pub(crate) environment: NodeEnvironment,
}

impl SharedState {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().expect("the mutex is not poisoned")
    }

    /// Records a start of `node`, and returns the number of its earlier starts.
    pub(crate) fn count_start(&self, node: NodeId) -> usize {
        let mut inner = self.lock();
        let starts = inner.starts.entry(node).or_default();
        *starts += 1;
        *starts - 1
    }

    /// Returns the number of messages that nodes have sent to nodes. [`net_stats`](Self::net_stats) also counts
    /// those of services and clients.
    pub(crate) fn messages_between_nodes(&self) -> u64 {
        self.lock().messages_between_nodes
    }

    /// Returns the numbers of messages sent and received until the last operation ended.
    ///
    /// The counts cover the entire run if no operation ended, or if [`RunOptions`](crate::runtime::RunOptions) requested
    /// neither a journal nor progress reports, because operations are then not traced.
    pub(crate) fn net_stats(&self) -> NetStats {
        let journal = &self.lock().journal;
        journal.stats_at_last_return.unwrap_or(journal.stats)
    }

    /// Returns the number of messages sent in the entire run, including those after the last operation.
    pub(crate) fn total_messages(&self) -> u64 {
        self.lock().journal.stats.all.sent
    }

    /// Returns the messages in the order sent, or as many of the first ones as
    /// [`RunOptions::journal_bytes`](crate::runtime::RunOptions::journal_bytes) allows.
    pub(crate) fn journal(&self) -> Vec<JournalEntry> {
        self.lock().journal.entries.clone()
    }

    /// Returns descriptions of likely bugs that do not affect the verdict, because Maelstrom tolerates them, and of
    /// the supervisor's limitations in this run.
    pub(crate) fn warnings(&self) -> Vec<String> {
        self.lock().warnings.clone()
    }

    /// Returns whether a request of this type has had a well-formed response other than the error `not-supported`, or `None` if
    /// none has had any response.
    pub(crate) fn understands(&self, request_type: &str) -> Option<bool> {
        self.lock().clients.understood.get(request_type).copied()
    }

    /// Returns the integers that were sent in place of the scenario's values.
    pub(crate) fn substitutes(&self) -> Substitutes {
        self.lock().clients.substitutes.clone()
    }

    /// Returns when a node first exited or was stopped for an error, and a description with its last output.
    pub(crate) fn first_stop(&self) -> Option<(VirtualTime, String)> {
        self.lock().first_stop.clone()
    }

    /// Describes the first node that failed before it had answered `init` and `topology` at the start of the run.
    pub(crate) fn failed_setup(&self) -> Option<String> {
        self.lock().failed_setup.clone()
    }

    /// Returns whether the run was stopped because of a storm or an endless loop of messages.
    pub(crate) fn has_storm(&self) -> bool {
        self.lock().has_storm
    }

    /// Returns whether the nodes were stopped early, because of a failed or late setup or a message storm. All
    /// later operations fail, so the history has no meaningful verdict.
    pub(crate) fn is_aborted(&self) -> bool {
        self.lock().is_aborted
    }

    /// Returns the nodes' standard error lines, in the order written.
    pub(crate) fn logs(&self) -> Vec<(NodeId, String)> {
        self.lock().logs.iter().map(|line| (line.node, line.text.clone())).collect()
    }

    /// Calls `read` with the nodes' standard error lines, in the order written. It must not use this state.
    ///
    /// The times are valid only if [`RunOptions`](crate::runtime::RunOptions) requested a journal or progress reports.
    pub(crate) fn with_log<T>(&self, read: impl FnOnce(&[LogLine]) -> T) -> T {
        read(&self.lock().logs)
    }

    /// Returns the tracebacks and sanitizer reports in the nodes' logs, except those that explain a node's exit
    /// in a violation.
    pub(crate) fn diagnostics(&self) -> Vec<Diagnostic> {
        let inner = self.lock();
        diagnostics(&inner.logs, 0)
            .filter(|found| !inner.quoted_diagnostics.contains(&found.position))
            .collect()
    }

    /// Returns the types of the first few thousand messages that nodes sent to nodes and services.
    pub(crate) fn message_types(&self) -> Vec<String> {
        self.lock().message_types.iter().cloned().collect()
    }

    /// Returns the error message if the program could not be started.
    pub(crate) fn start_error(&self) -> Option<anachron_vocabulary::Diagnostic> {
        self.lock().start_error.clone()
    }

    /// Returns whether a node did not start because this machine cannot run programs in virtual time.
    pub(crate) fn lacks_virtual_time(&self) -> bool {
        self.lock().lacks_virtual_time
    }
}
