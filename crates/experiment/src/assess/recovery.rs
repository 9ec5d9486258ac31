//! Recognizes runs whose faults may still have had an effect when liveness and convergence were checked, and builds
//! an environment that gives the cluster longer to recover.

use std::sync::atomic::AtomicBool;

use anachron_scenario::Scenario;
use anachron_sim::{Environment, OperatorAction, Workload};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_strategies::mode::{Cluster, Convergence};
use anachron_trace::{Event, EventKind, MessageId, Observer};
use anachron_vocabulary::{NodeId, OperatorCommand, VirtualDuration, VirtualTime};

use super::removed_nodes;
use crate::Experiment;
use crate::assess::{Kind, Promised, Requirements, Retry};
use crate::requirements::{EXTRA_RECOVERY, PROBE_CLIENTS, PROBE_PERIOD, with_longer_recovery};

/// The time after the faults by which every delayed message and sync has normally completed.
const GRACE_PERIOD: VirtualDuration = VirtualDuration::secs(1);

/// The time that a follower needs for an operation if it receives one entry per heartbeat, and a retry has added another.
const CATCH_UP_PER_OPERATION: VirtualDuration = VirtualDuration::millis(100);

/// The number of operations for which it gets that time.
const MAX_BACKLOG: usize = 2_000;

impl Requirements {
    /// Returns a retry with longer to recover, if a correct strategy may need one after a failure of this kind.
    ///
    /// A delayed message or sync may complete seconds after its fault has ended, and the workers of a lock service may still
    /// have a backlog. In a linearizable mode, the leader may also be waiting to resend a snapshot. In the other modes,
    /// anti-entropy would eventually repair a divergence and hide the bug that caused it. A chaos run draws anti-entropy off to find those.
    pub(crate) fn longer_recovery(
        &self,
        experiment: &Experiment,
        seed: u64,
        kind: Kind,
    ) -> Option<Retry<Environment>> {
        let faults_end = self.faults_end.filter(|_| matches!(kind, Kind::Liveness | Kind::Divergence))?;
        let time_scale = self.promised.map_or(1, |promised| u64::from(promised.time_scale));
        let extra = EXTRA_RECOVERY.saturating_mul(time_scale);
        let mut case = experiment.environment(seed);
        // In a longer workload, a further write could mask the bug. So it is extended only if it has deadlines of its own.
        let has_deadlines = self
            .promised
            .is_none_or(|promised| self.has_probes || promised.completion || promised.membership);
        match &mut case.recovery {
            Some(probes) if !has_deadlines => probes.settle = probes.settle + extra,
            _ => case = with_longer_recovery(case, faults_end, extra),
        }
        if self.has_probes && self.promised.is_some_and(Promised::is_derived_from_mode) {
            // The deadline suits a protocol that redirects. With any other, a probe may wait for its timeout at several nodes.
            case.duration = case.duration + PROBE_PERIOD.saturating_mul(time_scale);
        }
        let mut change = "10 s more to recover";
        if let (Some(_), Some(probes)) = (self.promised, &mut case.recovery) {
            // A node that is down until the end may have missed every operation.
            let operations: usize = case.clients.iter().map(|client| client.workload.operations()).sum();
            probes.settle = probes.settle
                + CATCH_UP_PER_OPERATION.saturating_mul(operations.min(MAX_BACKLOG) as u64 * time_scale);
            change = "more time to recover";
        }
        let may_be_slow = kind == Kind::Divergence && self.mode.is_linearizable()
            || self.mode.cluster == Cluster::Locks
            // A program has promised no deadline.
            || experiment.strategy.declared().is_program
            || self.promised.is_some_and(|promised| promised.may_have_backlog(kind))
            // The original run may end while a delayed message still holds up an ordered link.
            || has_late_completion(experiment, &case, faults_end);
        may_be_slow.then_some(Retry {
            case,
            change,
            may_excuse: &[Kind::Liveness, Kind::Divergence, Kind::Empty],
            replaces_run: false,
        })
    }

    /// Returns whether a correct strategy that recovers in `original` can also recover in `smaller`, which lacks some of its
    /// elements.
    pub(crate) fn allows_recovery(&self, original: &Scenario, smaller: &Scenario) -> bool {
        if let Some(promised) = self.promised {
            // The promises depend on the size of the cluster, and a leader may refuse any single command.
            let late_commands = |scenario: &Scenario| {
                scenario.operator.iter().filter(|action| Some(action.at) >= self.faults_end).count()
            };
            if smaller.cluster.nodes.len() != original.cluster.nodes.len()
                || promised.membership && ![0, late_commands(original)].contains(&late_commands(smaller))
            {
                return false;
            }
        }
        let removed = removed_nodes(smaller);
        // The operator repeats these commands because any one of them may be rejected.
        let restores = |action: &&OperatorAction| {
            self.faults_end.is_none_or(|end| action.at >= end)
                && match &action.command {
                    OperatorCommand::AddVoter { node } => removed.contains(node),
                    OperatorCommand::SetVoters { voters } => voters.len() == original.cluster.nodes.len(),
                    _ => false,
                }
        };
        let restorations = |scenario: &Scenario| scenario.operator.iter().filter(restores).count();
        // A built-in strategy that promises to change its members must recover with any of them, unless a probe visits each node.
        let needs_all_members = self.has_probes
            || self.promised.is_none_or(|promised| promised.is_derived_from_mode() || !promised.membership);
        let keeps_quorum = smaller.cluster.nodes.len() == original.cluster.nodes.len()
            || removed.is_empty()
                && self.mode.cluster == Cluster::Alike
                && smaller.faults.iter().all(|fault| fault.until.is_some() || fault.fault.is_instantaneous());
        // A majority is certain to agree on a key only after a write to it has completed.
        let is_written_after_healing = |scenario: &Scenario, key: &String| {
            scenario.clients.iter().any(|client| {
                PROBE_CLIENTS.iter().any(|prefix| client.name.starts_with(prefix))
                    && matches!(&client.workload, Workload::Script(script) if script.iter().any(|scripted| {
                        !scripted.operation.is_read() && scenario.keys[scripted.key.index()] == *key
                    }))
            })
        };
        let keeps_write =
            |key| is_written_after_healing(smaller, key) || !is_written_after_healing(original, key);
        keeps_quorum
            && (removed.is_empty() || !needs_all_members || restorations(smaller) == restorations(original))
            && (self.mode.convergence() != Convergence::MajorityAgrees
                || smaller.keys.iter().all(keeps_write))
    }
}

/// Runs an environment, and returns whether a message or disk write that was issued by `faults_end` was delivered or
/// synced more than [`GRACE_PERIOD`] after that time.
fn has_late_completion(experiment: &Experiment, environment: &Environment, faults_end: VirtualTime) -> bool {
    let mut observer = LateCompletions { faults_end, ..LateCompletions::default() };
    experiment.strategy.simulate(environment, &mut observer, &AtomicBool::new(false));
    observer.found
}

#[derive(Default)]
struct LateCompletions {
    faults_end: VirtualTime,
    /// The messages that were sent by `faults_end`.
    messages: SortedSet<MessageId>,
    /// The number of records that each node had appended by `faults_end`, and how many of them are synced or lost.
    records: SortedMap<NodeId, (u64, u64)>,
    found: bool,
}

impl Observer for LateCompletions {
    fn reads(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        let (is_early, is_late) =
            (event.time <= self.faults_end, event.time > self.faults_end + GRACE_PERIOD);
        match event.what {
            EventKind::Sent { message, .. } if is_early => {
                self.messages.insert(message);
            }
            EventKind::Delivered { message } => self.found |= is_late && self.messages.contains(&message),
            EventKind::Appended { node, .. } if is_early => self.records.entry(node).or_default().0 += 1,
            EventKind::Synced { node, records } => {
                let (appended, settled) = self.records.entry(node).or_default();
                self.found |= is_late && settled < appended;
                *settled = records.max(*settled);
            }
            EventKind::Crashed { node, .. } => {
                let (appended, settled) = self.records.entry(node).or_default();
                *settled = *appended;
            }
            _ => {}
        }
    }
}
