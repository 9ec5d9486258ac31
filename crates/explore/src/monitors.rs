//! Runs the simulator's checks of invariants along the paths of a search.
//!
//! ```text
//! monitor 4, and the observations of "n1 receives an acknowledgement"   → monitor 9, or Match Index Durability is violated
//! ```
//!
//! Each global state carries the monitor of the path on which it was first reached. The monitor is not part of the state's
//! identity, so it adds no states, and every violation is that of a real path. A violation that the current state implies is
//! found on any path to that state. One that depends on earlier messages is found only if it occurs on the first.
//!
//! Many global states share a monitor, because they differ only in messages or clients. Its transitions are therefore cached.

use std::hash::Hash as _;

use anachron_monitor::InvariantMonitor;
use anachron_node::AuditedLog as _;
use anachron_sim::{SUCCESSOR_COMPLETENESS, Successors};
use anachron_trace::{Audit, Event, EventKind, FingerprintHasher, Observer as _};
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::cluster::hash_debug;
use crate::id_map::IdMap;
use crate::observations::{Observation, Observations, Status};
use crate::report::Violation;
use crate::table::PairMap;

/// An estimate of the memory that one monitor takes.
const MONITOR_BYTES: usize = 2_500;

/// The monitors that a search has reached, and the transitions between them. Monitor 0 has observed nothing.
#[derive(Default)]
pub(crate) struct Monitors {
    /// Whether a running node's commit index must never decrease.
    pub(crate) monotonic_commits: bool,
    /// Whether the obligations count that a scenario must ask for.
    pub(crate) has_obligations: bool,
    checks: Vec<(InvariantMonitor, Successors)>,
    monitor_ids: IdMap,
    /// The distinct observations of steps.
    observations: Vec<Observations>,
    observation_ids: IdMap,
    /// The monitor that follows each pair of a monitor and observations.
    transitions: PairMap,
}

impl Monitors {
    pub(crate) fn new(nodes: usize) -> Self {
        Self { checks: vec![(InvariantMonitor::default(), Successors::new(nodes))], ..Self::default() }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.checks.len() * MONITOR_BYTES
    }

    /// Returns the observations of all steps so far.
    pub(crate) fn observed(&self) -> impl Iterator<Item = &Observation> {
        self.observations.iter().flat_map(|observations| &observations.0).map(|(_, observation)| observation)
    }

    /// Returns the ID of a step's observations, which is zero if there are none.
    pub(crate) fn intern(&mut self, observations: Observations) -> u32 {
        if observations.0.is_empty() {
            return 0;
        }
        let mut hasher = FingerprintHasher::default();
        hash_debug(&observations, &mut hasher);
        let (index, is_new) = self.observation_ids.intern(hasher.fingerprint().0);
        if is_new {
            self.observations.push(observations);
        }
        index + 1
    }

    /// Advances a monitor by the observations with this ID. Returns their violation, if there is one.
    #[inline]
    pub(crate) fn advance(&mut self, monitor: &mut u32, observations: u32) -> Option<Violation> {
        if observations == 0 {
            return None;
        }
        let known = self.transitions.get(*monitor, observations);
        match known.map_or_else(|| self.compute(*monitor, observations), Ok) {
            Ok(next) => *monitor = next,
            Err(name) => return Some(Violation::Invariant { name, text: String::new() }),
        }
        None
    }

    /// Returns the next monitor, or the name of the violated invariant.
    #[cold]
    fn compute(&mut self, before: u32, observations: u32) -> Result<u32, &'static str> {
        let (mut monitor, mut successors) = self.checks[before as usize].clone();
        for &(node, ref observation) in &self.observations[observations as usize - 1].0 {
            match observation {
                Observation::Claim(claim) => monitor.hear(VirtualTime::ZERO, node, *claim),
                Observation::Crash => {
                    report(&mut monitor, EventKind::Crashed { node, lost_records: 0 });
                    successors.on_crash(node);
                }
                Observation::Status(status) => {
                    report_status(&mut monitor, node, status);
                    let log = status
                        .log_length
                        .filter(|_| self.has_obligations)
                        .map(|length| (length, status.commit));
                    successors.on_step(node, log, status.successors.iter().copied());
                }
            }
        }
        if let Some(name) = monitor.first_violated(self.monotonic_commits, self.has_obligations) {
            return Err(name);
        }
        if successors.violation().is_some() {
            return Err(SUCCESSOR_COMPLETENESS.name);
        }

        let mut hasher = FingerprintHasher::default();
        monitor.hash_state(&mut hasher);
        successors.hash(&mut hasher);
        let (index, is_new) = self.monitor_ids.intern(hasher.fingerprint().0);
        if is_new {
            self.checks.push((monitor, successors));
        }
        // Monitor 0 has no entry in `monitor_ids`.
        self.transitions.set(before, observations, index + 1);
        Ok(index + 1)
    }
}

/// Sends a monitor the simulator's events for a step. A path has no times, and no check depends on them.
fn report_status(monitor: &mut InvariantMonitor, node: NodeId, status: &Status) {
    let Status { role, leads, term, commit, applied, .. } = *status;
    if let Some(log) = &status.log {
        let time = VirtualTime::ZERO;
        let is_durable = log.is_synced;
        monitor.audit(&Audit {
            time,
            node,
            clock: time,
            wall_clock: 0,
            term,
            is_durable,
            outline: log.outline(),
            log,
        });
    }
    report(monitor, EventKind::Role { node, role, term, commit, leads });
    if let Some(applied) = applied {
        report(monitor, EventKind::Applied { node, changes: applied.changes, digest: applied.digest });
    }
}

fn report(monitor: &mut InvariantMonitor, what: EventKind) {
    monitor.on_event(&Event { time: VirtualTime::ZERO, step: 0, what });
}
