//! The kinds of fault that a swarm chooses from, with their relative frequencies and the faults that they inject.

use anachron_scenario::Scenario;
use anachron_sim::plan::{Assumption, FaultEffect, FaultType};
use anachron_sim::{Distribution, Fault, UnsyncedTail};
use anachron_strategies::rng::Rng;
use anachron_vocabulary::{Endpoint, NodeId};

use super::Swarm;
use super::pattern::{Pattern, ratio};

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

/// Every kind, with its relative frequency. Any change to this list gives every seed another schedule.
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

/// Builds a pattern's fault on the links from some senders to some receivers.
type LinkFault = fn(&Pattern, Vec<Endpoint>, Vec<Endpoint>) -> Fault;

/// Builds a pattern's fault on a node.
type NodeFault = fn(Site<'_>) -> Fault;

/// One occurrence of a pattern on a node.
#[derive(Clone, Copy)]
pub(super) struct Site<'a> {
    pub(super) pattern: &'a Pattern,
    pub(super) swarm: &'a Swarm,
    pub(super) node: NodeId,
    pub(super) tail: UnsyncedTail,
    /// The direction of a clock fault: 1 or -1.
    pub(super) sign: i32,
}

/// What a kind injects.
pub(super) struct Row {
    /// The names in the table of faults. The first is the main fault, whose properties the kind has.
    faults: &'static [&'static str],
    pub(super) on_links: Option<LinkFault>,
    pub(super) on_node: Option<NodeFault>,
}

impl Row {
    fn links(faults: &'static [&'static str], build: LinkFault) -> Self {
        Self { faults, on_links: Some(build), on_node: None }
    }

    fn node(faults: &'static [&'static str], build: NodeFault) -> Self {
        Self { faults, on_links: None, on_node: Some(build) }
    }

    /// Creates the row of a kind that has its own case in `Schedule::inject`.
    fn special(faults: &'static [&'static str]) -> Self {
        Self { faults, on_links: None, on_node: None }
    }
}

fn cut(_: &Pattern, from: Vec<Endpoint>, to: Vec<Endpoint>) -> Fault {
    Fault::Cut { from, to }
}

fn crash(Site { node, tail, .. }: Site<'_>) -> Fault {
    Fault::Crash { node, tail, wipe: false }
}

fn suspend(Site { pattern, swarm, node, .. }: Site<'_>) -> Fault {
    if pattern.uses_alternate_form && swarm.kinds.contains(&Kind::ClockFreeze) {
        Fault::ClockFreeze { node }
    } else {
        Fault::Pause { node }
    }
}

impl Kind {
    /// Returns all kinds.
    pub fn all() -> impl Iterator<Item = Self> {
        WEIGHTS.iter().map(|&(kind, _)| kind)
    }

    pub(super) fn row(self) -> Row {
        match self {
            Self::Partition => Row::special(&["partition", "isolate", "bridge"]),
            Self::Isolate => Row::links(&["isolate", "partition", "cut"], cut),
            Self::Cut => Row::links(&["cut", "deaf"], cut),
            Self::Flapping => Row::links(&["flapping"], |pattern, from, to| Fault::Flapping {
                from,
                to,
                period: pattern.magnitude,
                down: ratio(1, 2),
            }),
            Self::SlowLink => Row::links(&["slow-link"], |pattern, from, to| Fault::Slow {
                from,
                to,
                extra: pattern.delay(),
            }),
            // The delay is constant, because the samples of a random one would depend on the fault's index,
            // which shrinking changes.
            Self::SlowMessages => Row::links(&["slow-messages"], |pattern, from, to| Fault::SlowMessages {
                from,
                to,
                messages: pattern.message_type.clone(),
                extra: Distribution::Constant(pattern.magnitude),
            }),
            Self::Lossy => Row::links(&["lossy"], |pattern, from, to| Fault::Lossy {
                from,
                to,
                drop: pattern.probability,
            }),
            Self::Duplicates => Row::links(&["duplicating"], |pattern, from, to| Fault::Duplicating {
                from,
                to,
                duplicate: pattern.probability,
            }),
            Self::LateDuplicates => Row::links(&["delayed-duplicates"], |pattern, from, to| {
                Fault::DelayedDuplicates { from, to, duplicate: pattern.probability }
            }),
            Self::Reordering => Row::links(&["reordering"], |pattern, from, to| Fault::Reordering {
                from,
                to,
                reorder: pattern.probability,
            }),
            Self::NarrowLink => Row::links(&["narrow-link"], |pattern, from, to| {
                let bytes_per_second = if pattern.uses_alternate_form { 2_000 } else { 8_000 };
                Fault::Narrow { from, to, bytes_per_second }
            }),
            Self::Crash | Self::Restart => Row::node(&["crash"], crash),
            Self::RestartInFlight => Row::special(&["crash", "slow-link"]),
            Self::CrashWriting => {
                Row::node(&["crash-writing"], |Site { node, tail, .. }| Fault::CrashWriting { node, tail })
            }
            Self::CrashSyncing => {
                Row::node(&["crash-syncing"], |Site { node, tail, .. }| Fault::CrashSyncing { node, tail })
            }
            Self::CrashAll => Row::node(&["crash-all", "crash"], crash),
            Self::FailingWrite => {
                Row::node(&["failing-write"], |site| Fault::FailingWrite { node: site.node })
            }
            Self::Rot => Row::node(&["rot"], |site| Fault::Rot { node: site.node, unnoticed: false }),
            Self::Pause => Row::node(&["pause"], |site| Fault::Pause { node: site.node }),
            Self::Suspend => {
                Row { faults: &["pause", "cut", "clock-freeze"], on_links: Some(cut), on_node: Some(suspend) }
            }
            Self::Busy => Row::node(&["busy"], |site| Fault::Busy {
                node: site.node,
                each: site.pattern.exponential(10),
            }),
            Self::SlowDisk => Row::node(&["slow-disk"], |site| Fault::SlowDisk {
                node: site.node,
                extra: site.pattern.exponential(2),
            }),
            Self::ClockStep => Row::node(&["clock-step"], |Site { pattern, node, sign, .. }| {
                let size = i64::try_from(pattern.magnitude.saturating_mul(5).0).unwrap_or(i64::MAX);
                Fault::ClockStep { node, by: i64::from(sign) * size }
            }),
            Self::ClockDrift => Row::node(&["clock-drift"], |site| Fault::ClockDrift {
                node: site.node,
                ppm: site.sign * site.swarm.max_drift_ppm,
            }),
            Self::ClockFreeze => Row::node(&["clock-freeze"], |site| Fault::ClockFreeze { node: site.node }),
            Self::Client => Row::special(&["client-crash", "session-expiry", "slow-link", "cut", "lossy"]),
            Self::Promote | Self::PromoteRepeatedly | Self::Transfer | Self::Membership => Row::special(&[]),
        }
    }

    /// Returns the names in the table of faults of what this kind injects. An operator action has none.
    pub fn faults(self) -> &'static [&'static str] {
        self.row().faults
    }

    /// Returns the type of fault whose properties this kind has. An operator action has none.
    pub(crate) fn main_fault(self) -> Option<&'static FaultType> {
        FaultType::find(self.faults().first()?)
    }

    /// Returns the effect of the main fault.
    pub(crate) fn effect(self) -> Option<FaultEffect> {
        self.main_fault().map(|fault| fault.effect)
    }

    /// Returns whether the main fault violates an assumption, whatever the swarm's limits are.
    pub(crate) fn violates(self, assumption: Assumption) -> bool {
        self.main_fault().is_some_and(|fault| fault.violates == Some(assumption))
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
            Self::Suspend | Self::Transfer => has_links,
            kind if kind.effect() == Some(FaultEffect::Cut) => has_links,
            Self::ClockDrift => swarm.max_drift_ppm > 0,
            Self::Client => !scenario.clients.is_empty(),
            Self::RestartInFlight => has_links && swarm.max_crashed > 0,
            kind if kind.is_crash() => swarm.max_crashed > 0,
            kind => has_links || !kind.degrades_links(),
        }
    }

    /// Returns whether this kind of fault may crash a node, so that the node loses its volatile state.
    pub(crate) fn is_crash(self) -> bool {
        self.effect().is_some_and(FaultEffect::may_crash)
    }

    /// Returns whether this kind of fault delays, drops, duplicates or reorders messages without cutting a
    /// link.
    pub(super) fn degrades_links(self) -> bool {
        self.effect().is_some_and(FaultEffect::degrades_links)
    }

    /// Returns whether this kind of fault has no duration.
    pub(super) fn is_instantaneous(self) -> bool {
        matches!(self, Self::Promote | Self::Transfer)
            || self.main_fault().is_some_and(|fault| fault.is_instantaneous)
    }
}

#[cfg(test)]
mod tests {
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
