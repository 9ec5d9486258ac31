//! Recognizes runs whose faults may still have had an effect when liveness and convergence were checked, and builds
//! a scenario that gives the cluster longer to recover.

use std::sync::atomic::AtomicBool;

use anachron_scenario::Scenario;
use anachron_sim::Workload;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Event, EventKind, MessageId, Observer};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::Experiment;

/// The time after the faults by which every delayed message and sync has normally completed.
const GRACE_PERIOD: VirtualDuration = VirtualDuration::secs(1);

/// The additional time that [`with_longer_recovery`] gives a cluster.
const EXTRA_RECOVERY: VirtualDuration = VirtualDuration::secs(10);

/// Reruns a seed, and returns whether a message or disk write that was issued by `faults_end` was delivered or
/// synced more than [`GRACE_PERIOD`] after that time.
pub(super) fn has_late_completion(
    experiment: &Experiment,
    seed: u64,
    faults_end: VirtualTime,
    interrupted: &AtomicBool,
) -> bool {
    let mut observer = LateCompletions { faults_end, ..LateCompletions::default() };
    experiment.strategy.run_until(&experiment.environment(seed), &mut observer, interrupted);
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

/// Returns a scenario that has the same faults until `faults_end`, but postpones all later probes, faults and
/// operator actions by [`EXTRA_RECOVERY`].
pub(super) fn with_longer_recovery(scenario: &Scenario, faults_end: VirtualTime) -> Scenario {
    let mut scenario = Scenario { duration: scenario.duration + EXTRA_RECOVERY, ..scenario.clone() };
    let postpone = |time: &mut VirtualTime| {
        if *time > faults_end {
            *time += EXTRA_RECOVERY;
        }
    };
    for fault in scenario.faults.iter_mut().filter(|fault| fault.at > faults_end) {
        postpone(&mut fault.at);
        fault.until.iter_mut().for_each(postpone);
    }
    for action in &mut scenario.operator {
        postpone(&mut action.at);
    }
    for client in &mut scenario.clients {
        let Workload::Script(operations) = &mut client.workload else { continue };
        for operation in operations {
            postpone(&mut operation.at);
        }
    }
    scenario
}
