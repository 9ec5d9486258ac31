//! The kinds of fault that a swarm chooses from, and their relative frequencies.

use anachron_scenario::Scenario;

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
