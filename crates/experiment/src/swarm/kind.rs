//! The kinds of fault that a swarm chooses from, and their relative frequencies.

use anachron_scenario::Scenario;
use anachron_sim::Fault;

use super::{Rng, Swarm};

/// A kind of fault or operator action.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Kind {
    /// Partitions the nodes into two sides, sometimes with a node that reaches both.
    Partition,
    /// Cuts all links between one node and the others.
    Isolate,
    /// Cuts some links of one node, often in one direction only.
    Cut,
    /// Makes links go down and up periodically.
    Flapping,
    /// Delays the messages on some links.
    SlowLink,
    /// Delays one type of message.
    SlowMessages,
    /// Drops messages.
    Lossy,
    /// Duplicates messages.
    Duplicates,
    /// Duplicates messages, and delivers the copies when the fault ends.
    LateDuplicates,
    /// Reorders messages.
    Reordering,
    /// Limits the bandwidth of some links.
    NarrowLink,
    /// Crashes a node and restarts it.
    Crash,
    /// Crashes a node and restarts it before the other nodes time out.
    Restart,
    /// Delays the messages on one link, and repeatedly restarts their sender or receiver while they are in flight.
    RestartInFlight,
    /// Crashes a node at its next write.
    CrashWriting,
    /// Crashes a node just before its next sync completes.
    CrashSyncing,
    /// Crashes as many nodes as the limits allow, at the same time.
    CrashAll,
    /// Fails a write to disk. The node crashes when its next sync would complete, and restarts when the fault
    /// ends.
    FailingWrite,
    /// Corrupts a record on disk (bit rot) in a way that the node detects.
    Rot,
    /// Pauses a node.
    Pause,
    /// Isolates a node and pauses it or freezes its clocks, like a suspended virtual machine.
    Suspend,
    /// Adds a processing delay to each of a node's inputs.
    Busy,
    /// Slows down a node's syncs.
    SlowDisk,
    /// Steps a node's wall clock.
    ClockStep,
    /// Makes a node's clocks drift.
    ClockDrift,
    /// Freezes a node's clocks.
    ClockFreeze,
    /// Crashes a client, expires its session or disrupts its links, or drops responses to several clients.
    Client,
    /// Promotes a node to leader.
    Promote,
    /// Promotes a node repeatedly, so that it is elected as early as the protocol allows.
    PromoteRepeatedly,
    /// Requests a leadership transfer.
    Transfer,
    /// Removes nodes from the cluster and adds them again. The last change may fail and leave a node removed.
    Membership,
}

/// Every kind, with its relative frequency.
const WEIGHTS: &[(Kind, u64)] = &[
    (Kind::Partition, 5),
    (Kind::Isolate, 10),
    (Kind::Cut, 10),
    (Kind::Flapping, 2),
    (Kind::SlowLink, 6),
    (Kind::SlowMessages, 6),
    (Kind::Lossy, 6),
    (Kind::Duplicates, 2),
    (Kind::LateDuplicates, 6),
    (Kind::Reordering, 2),
    (Kind::NarrowLink, 1),
    (Kind::Crash, 3),
    (Kind::Restart, 10),
    (Kind::RestartInFlight, 8),
    (Kind::CrashWriting, 3),
    (Kind::CrashSyncing, 8),
    (Kind::CrashAll, 4),
    (Kind::FailingWrite, 6),
    (Kind::Rot, 1),
    (Kind::Pause, 7),
    (Kind::Suspend, 8),
    (Kind::Busy, 2),
    (Kind::SlowDisk, 6),
    (Kind::ClockStep, 4),
    (Kind::ClockDrift, 5),
    (Kind::ClockFreeze, 3),
    (Kind::Client, 5),
    (Kind::Promote, 25),
    (Kind::PromoteRepeatedly, 10),
    (Kind::Transfer, 6),
    (Kind::Membership, 10),
];

impl Kind {
    /// Returns all kinds.
    pub fn all() -> impl Iterator<Item = Self> {
        WEIGHTS.iter().map(|&(kind, _)| kind)
    }

    /// Returns the names in the table of faults of what this kind injects. An operator action has none.
    pub fn faults(self) -> &'static [&'static str] {
        match self {
            Self::Partition => &["partition", "isolate", "bridge"],
            Self::Isolate => &["isolate", "partition", "cut"],
            Self::Cut => &["cut", "deaf"],
            Self::Flapping => &["flapping"],
            Self::SlowLink => &["slow-link"],
            Self::SlowMessages => &["slow-messages"],
            Self::Lossy => &["lossy"],
            Self::Duplicates => &["duplicating"],
            Self::LateDuplicates => &["delayed-duplicates"],
            Self::Reordering => &["reordering"],
            Self::NarrowLink => &["narrow-link"],
            Self::Crash | Self::Restart => &["crash"],
            Self::RestartInFlight => &["crash", "slow-link"],
            Self::CrashWriting => &["crash-writing"],
            Self::CrashSyncing => &["crash-syncing"],
            Self::CrashAll => &["crash-all", "crash"],
            Self::FailingWrite => &["failing-write"],
            Self::Rot => &["rot"],
            Self::Pause => &["pause"],
            Self::Suspend => &["pause", "cut", "clock-freeze"],
            Self::Busy => &["busy"],
            Self::SlowDisk => &["slow-disk"],
            Self::ClockStep => &["clock-step"],
            Self::ClockDrift => &["clock-drift"],
            Self::ClockFreeze => &["clock-freeze"],
            Self::Client => &["client-crash", "session-expiry", "slow-link", "cut", "lossy"],
            Self::Promote | Self::PromoteRepeatedly | Self::Transfer | Self::Membership => &[],
        }
    }

    /// Returns whether a fault has an effect of this kind.
    pub fn matches(self, fault: &Fault) -> bool {
        fault.any_part(&|part| part.name().is_some_and(|name| self.faults().contains(&name)))
    }

    /// Samples one of the `allowed` kinds, with a probability proportional to its weight. `allowed` must not be
    /// empty.
    pub(super) fn sample(allowed: &[Self], rng: &mut Rng) -> Self {
        std::iter::repeat_with(|| rng.choose(WEIGHTS))
            .find(|kind| allowed.contains(kind))
            .expect("the iterator is endless")
    }

    /// Returns whether this kind of fault is possible in the scenario and within the swarm's limits.
    pub(super) fn applies(self, swarm: &Swarm, scenario: &Scenario) -> bool {
        let has_links = scenario.cluster.nodes.len() > 1;
        match self {
            Self::Partition | Self::Membership => swarm.targets > 1,
            Self::SlowMessages => has_links && !swarm.message_types.is_empty(),
            Self::Isolate | Self::Cut | Self::Flapping | Self::Suspend | Self::Transfer => has_links,
            Self::ClockDrift => swarm.max_drift_ppm > 0,
            Self::Client => !scenario.clients.is_empty(),
            Self::RestartInFlight => has_links && swarm.max_crashed > 0,
            kind if kind.is_crash() => swarm.max_crashed > 0,
            kind => has_links || !kind.degrades_links(),
        }
    }

    /// Returns whether this kind of fault may crash a node, so that the node loses its volatile state.
    pub(crate) fn is_crash(self) -> bool {
        matches!(
            self,
            Self::Crash
                | Self::Restart
                | Self::RestartInFlight
                | Self::CrashWriting
                | Self::CrashSyncing
                | Self::CrashAll
                | Self::FailingWrite
        )
    }

    /// Returns whether this kind of fault delays, drops, duplicates or reorders messages without cutting a
    /// link.
    pub(super) fn degrades_links(self) -> bool {
        matches!(
            self,
            Self::SlowLink
                | Self::SlowMessages
                | Self::Lossy
                | Self::Duplicates
                | Self::LateDuplicates
                | Self::Reordering
                | Self::NarrowLink
        )
    }

    /// Returns whether this kind of fault has no duration.
    pub(super) fn is_instantaneous(self) -> bool {
        matches!(self, Self::ClockStep | Self::Promote | Self::Transfer)
    }
}

#[cfg(test)]
mod tests {
    use anachron_sim::plan::FaultType;
    use anachron_vocabulary::VirtualTime;

    use super::*;

    #[test]
    fn each_kind_injects_the_faults_of_the_table_that_it_names() {
        let file = r#"{"strategy": "raft", "duration": "5s", "clients": [{"name": "A", "workload": {"operations": 5}}]}"#;
        for kind in Kind::all() {
            assert!(kind.faults().iter().all(|name| FaultType::find(name).is_some()), "{kind:?}");
            let mut injected = 0;
            for seed in 0..5 {
                let mut scenario = Scenario::parse(file).unwrap();
                let mut swarm = Swarm::new(&scenario, VirtualTime::ZERO..VirtualTime(scenario.duration.0));
                swarm.kinds = vec![kind];
                swarm.message_types = vec!["AppendEntries".to_owned()];
                swarm.add_faults(&mut scenario, seed);
                assert!(scenario.faults.iter().all(|scheduled| kind.matches(&scheduled.fault)), "{kind:?}");
                injected += scenario.faults.len();
            }
            assert_eq!(injected == 0, kind.faults().is_empty(), "{kind:?}");
        }
    }
}
