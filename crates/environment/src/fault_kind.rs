//! The kinds of fault that a fault plan can generate at random.

use anachron_vocabulary::{ClientId, Endpoint, NodeId, Ratio, VirtualDuration};

use crate::sampling::SampledTargets;
use crate::{Assumption, Distribution, Fault, FaultType, Field, UnsyncedTail, table};

/// A kind of fault whose targets, start times and durations are chosen at random.
#[derive(Clone, PartialEq, Debug)]
pub enum FaultKind {
    /// Partitions the nodes into two sides. The size of a side is chosen uniformly, and then its members.
    Split,
    /// Isolates one node from the others.
    Isolate,
    /// Takes one directed link down.
    OneWay,
    /// Makes the links between two nodes flap. The arguments are the period and the fraction of each period
    /// for which the links are down.
    Flapping(VirtualDuration, Ratio),
    /// Partitions the nodes into two sides, with one node that reaches both.
    Bridge,
    /// Delays messages on one directed link.
    Slow(Distribution),
    /// Drops messages on every link between nodes, with this probability.
    Lossy(Ratio),
    /// Duplicates messages on every link between nodes, with this probability.
    Duplicating(Ratio),
    /// Reorders messages on every link between nodes, with this probability.
    Reordering(Ratio),
    /// Crashes and restarts one node. The argument is the effect on its unsynced records, or `None` to choose
    /// one at random each time.
    Crash(Option<UnsyncedTail>),
    /// Pauses one node.
    Pause,
    /// Steps one node's wall clock by at most this much in either direction.
    ClockStep(VirtualDuration),
    /// Makes one node's clocks drift by at most this many parts per million in either direction.
    ClockDrift(u32),
    /// Freezes one node's clocks.
    ClockFreeze,
    /// Slows down one node's syncs.
    SlowDisk(Distribution),
    /// Makes one node's syncs complete without making anything durable.
    LyingSync,
    /// Crashes one node at its next write, if any, and restarts it. The argument is as for `Crash`.
    CrashWriting(Option<UnsyncedTail>),
    /// Crashes one node just before its next sync completes, if any, and restarts it. The argument is as for
    /// `Crash`.
    CrashSyncing(Option<UnsyncedTail>),
    /// Crashes all nodes simultaneously and restarts them simultaneously. If the argument is `None`, the
    /// effect on unsynced records varies between nodes.
    CrashAll(Option<UnsyncedTail>),
    /// Fills one node's disk.
    DiskFull,
    /// Fails one node's write. The node stops when it discovers the failure, and restarts.
    FailingWrite,
    /// Corrupts a record on one node's disk (bit rot). A node that finds the corrupt record at boot stays down
    /// until it is repaired.
    Rot,
    /// Creates an asymmetric partition: one node receives no messages from other nodes, but can still send.
    Deaf,
    /// Duplicates messages between nodes with this probability, and delivers the copies when the fault ends.
    DelayedDuplicates(Ratio),
    /// Limits one directed link to this many bytes per second.
    Narrow(u32),
    /// Makes one node take this long to process each input.
    Busy(Distribution),
    /// Crashes and restarts one client. Has no effect outside [`Scope::Clients`](crate::Scope::Clients).
    ClientCrash,
    /// Expires one client's session. Has no effect outside [`Scope::Clients`](crate::Scope::Clients).
    SessionExpiry,
    /// Kills and restarts one node's process.
    Kill,
    /// Crashes one node and erases its disk.
    Wipe,
    /// Corrupts a record on one node's disk, which the node does not detect at boot.
    UnnoticedRot,
    /// Delays the messages of one type on one directed link.
    SlowMessages {
        /// The message type as it appears in traces.
        messages: String,
        /// The extra latency.
        extra: Distribution,
    },
}

/// A group of fault kinds that swarm testing omits together. The order determines random streams, so only append to it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum FaultFamily {
    /// Faults on links between nodes.
    Links,
    /// Faults on clients and their links.
    Clients,
    /// Faults that stop and restart nodes.
    Crashes,
    /// Faults that delay nodes or affect their syncs.
    Delays,
    /// Clock faults.
    Clocks,
}

impl FaultKind {
    /// Returns the kind's row in [`FAULTS`](crate::FAULTS), and its fields in scenario files, excluding its timing.
    pub fn details(&self) -> (&'static FaultType, Vec<(&'static str, Field<'_>)>) {
        match self {
            Self::Split => (&table::PARTITION, vec![]),
            Self::Isolate => (&table::ISOLATE, vec![]),
            Self::OneWay => (&table::CUT, vec![]),
            Self::Bridge => (&table::BRIDGE, vec![]),
            Self::Deaf => (&table::DEAF, vec![]),
            Self::Flapping(period, down) => (
                &table::FLAPPING,
                vec![("period", Field::Duration(*period)), ("down", Field::Probability(*down))],
            ),
            Self::Slow(extra) => (&table::SLOW_LINK, vec![("extra", Field::Distribution(extra))]),
            Self::Narrow(bytes) => {
                (&table::NARROW_LINK, vec![("bytes_per_second", Field::Number(i64::from(*bytes)))])
            }
            Self::Lossy(drop) => (&table::LOSSY, vec![("drop", Field::Probability(*drop))]),
            Self::Duplicating(duplicate) => {
                (&table::DUPLICATING, vec![("duplicate", Field::Probability(*duplicate))])
            }
            Self::DelayedDuplicates(duplicate) => {
                (&table::DELAYED_DUPLICATES, vec![("duplicate", Field::Probability(*duplicate))])
            }
            Self::Reordering(reorder) => {
                (&table::REORDERING, vec![("reorder", Field::Probability(*reorder))])
            }
            Self::Crash(tail) => (&table::CRASH, vec![("unsynced", Field::Unsynced(*tail))]),
            Self::CrashWriting(tail) => (&table::CRASH_WRITING, vec![("unsynced", Field::Unsynced(*tail))]),
            Self::CrashSyncing(tail) => (&table::CRASH_SYNCING, vec![("unsynced", Field::Unsynced(*tail))]),
            Self::CrashAll(tail) => (&table::CRASH_ALL, vec![("unsynced", Field::Unsynced(*tail))]),
            Self::DiskFull => (&table::DISK_FULL, vec![]),
            Self::FailingWrite => (&table::FAILING_WRITE, vec![]),
            Self::Rot => (&table::ROT, vec![]),
            Self::Pause => (&table::PAUSE, vec![]),
            Self::Busy(each) => (&table::BUSY, vec![("each", Field::Distribution(each))]),
            Self::SlowDisk(extra) => (&table::SLOW_DISK, vec![("extra", Field::Distribution(extra))]),
            Self::LyingSync => (&table::LYING_SYNC, vec![]),
            Self::ClockStep(max) => (&table::CLOCK_STEP, vec![("at_most", Field::Duration(*max))]),
            Self::ClockDrift(max) => {
                (&table::CLOCK_DRIFT, vec![("at_most_ppm", Field::Number(i64::from(*max)))])
            }
            Self::ClockFreeze => (&table::CLOCK_FREEZE, vec![]),
            Self::ClientCrash => (&table::CLIENT_CRASH, vec![]),
            Self::SessionExpiry => (&table::SESSION_EXPIRY, vec![]),
            Self::Kill => (&table::KILL, vec![]),
            Self::Wipe => (&table::CRASH, vec![("wipe", Field::Flag(true))]),
            Self::UnnoticedRot => (&table::ROT, vec![("unnoticed", Field::Flag(true))]),
            Self::SlowMessages { messages, extra } => (
                &table::SLOW_MESSAGES,
                vec![("messages", Field::Word(messages)), ("extra", Field::Distribution(extra))],
            ),
        }
    }

    /// Returns the kind's row in [`FAULTS`](crate::FAULTS).
    pub fn row(&self) -> &'static FaultType {
        self.details().0
    }

    /// Returns the name in [`FAULTS`](crate::FAULTS).
    pub fn name(&self) -> &'static str {
        self.row().name
    }

    /// Returns whether faults of this kind have no duration.
    pub fn is_instantaneous(&self) -> bool {
        self.row().is_instantaneous
    }

    /// Returns whether faults of this kind may make a node run without data that it has synced.
    pub fn loses_synced_data(&self) -> bool {
        matches!(self, Self::Wipe | Self::UnnoticedRot)
            || self.row().violates == Some(Assumption::DurableSyncs)
    }

    /// Returns whether the kind's random stream never depends on its position in a plan. Saved seeds depend on this list.
    pub(crate) fn has_own_stream(&self) -> bool {
        matches!(self, Self::Kill | Self::Wipe | Self::UnnoticedRot | Self::SlowMessages { .. })
    }

    /// Builds a fault of this kind on the sampled targets. The fault has no parts if there is nothing to
    /// target.
    pub(crate) fn instantiate(&self, targets: &SampledTargets) -> Fault {
        let (node, other) = (targets.first(), targets.last());
        let all_nodes = || targets.sorted_nodes().into_iter().map(Endpoint::Node).collect();
        let tail = |tail: &Option<UnsyncedTail>| tail.unwrap_or(targets.tail(0));
        match self {
            Self::Split => Fault::Partition { groups: targets.sides() },
            Self::Isolate => Fault::Partition { groups: targets.isolate_first() },
            Self::Bridge => Fault::Partition { groups: targets.bridge_sides() },
            Self::OneWay => Fault::Cut { from: node_endpoint(node), to: node_endpoint(other) },
            Self::Slow(extra) => {
                Fault::Slow { from: node_endpoint(node), to: node_endpoint(other), extra: extra.clone() }
            }
            Self::Flapping(period, down) => {
                let pair = [node_endpoint(node), node_endpoint(other)].concat();
                Fault::Flapping { from: pair.clone(), to: pair, period: *period, down: *down }
            }
            Self::Lossy(drop) => Fault::Lossy { from: all_nodes(), to: all_nodes(), drop: *drop },
            Self::Duplicating(duplicate) => {
                Fault::Duplicating { from: all_nodes(), to: all_nodes(), duplicate: *duplicate }
            }
            Self::Reordering(reorder) => {
                Fault::Reordering { from: all_nodes(), to: all_nodes(), reorder: *reorder }
            }
            Self::Crash(unsynced) => Fault::Crash { node, tail: tail(unsynced), wipe: false },
            Self::CrashWriting(unsynced) => Fault::CrashWriting { node, tail: tail(unsynced) },
            Self::CrashSyncing(unsynced) => Fault::CrashSyncing { node, tail: tail(unsynced) },
            Self::CrashAll(unsynced) => {
                let crash = |(index, node)| {
                    let tail = unsynced.unwrap_or(targets.tail(index));
                    Fault::Crash { node, tail, wipe: false }
                };
                Fault::together(targets.sorted_nodes().into_iter().enumerate().map(crash))
            }
            Self::Pause => Fault::Pause { node },
            Self::ClockStep(max) => Fault::ClockStep { node, by: targets.scale(*max) },
            Self::ClockDrift(max) => {
                let ppm = targets.scale(VirtualDuration(u64::from(*max)));
                Fault::ClockDrift { node, ppm: i32::try_from(ppm).unwrap_or(i32::MAX) }
            }
            Self::ClockFreeze => Fault::ClockFreeze { node },
            Self::SlowDisk(extra) => Fault::SlowDisk { node, extra: extra.clone() },
            Self::LyingSync => Fault::LyingSync { node },
            Self::DiskFull => Fault::DiskFull { node },
            Self::FailingWrite => Fault::FailingWrite { node },
            Self::Rot => Fault::Rot { node, unnoticed: false },
            Self::Deaf => {
                let [to, from] = <[_; 2]>::try_from(targets.isolate_first()).expect("two sides");
                Fault::Cut { from, to }
            }
            Self::DelayedDuplicates(duplicate) => {
                Fault::DelayedDuplicates { from: all_nodes(), to: all_nodes(), duplicate: *duplicate }
            }
            Self::Narrow(bytes_per_second) => Fault::Narrow {
                from: node_endpoint(node),
                to: node_endpoint(other),
                bytes_per_second: *bytes_per_second,
            },
            Self::Busy(each) => Fault::Busy { node, each: each.clone() },
            Self::Kill => Fault::Kill { node },
            Self::Wipe => Fault::Crash { node, tail: UnsyncedTail::Lose, wipe: true },
            Self::UnnoticedRot => Fault::Rot { node, unnoticed: true },
            Self::SlowMessages { messages, extra } => Fault::SlowMessages {
                from: node_endpoint(node),
                to: node_endpoint(other),
                messages: messages.clone(),
                extra: extra.clone(),
            },
            Self::ClientCrash | Self::SessionExpiry => Fault::Together(Vec::new()),
        }
    }

    /// Builds a fault of this kind on clients or the links between clients and nodes.
    pub(crate) fn instantiate_on_clients(&self, targets: &SampledTargets) -> Fault {
        let Some(clients) = &targets.clients else { return Fault::Together(Vec::new()) };
        let endpoints =
            |client_ids: &[ClientId]| client_ids.iter().copied().map(Endpoint::Client).collect::<Vec<_>>();
        let (client, node) = (endpoints(clients.target()), node_endpoint(targets.first()));
        let link = || {
            if clients.is_sender { (client.clone(), node.clone()) } else { (node.clone(), client.clone()) }
        };
        let all_links = |fault: &dyn Fn(Vec<Endpoint>, Vec<Endpoint>) -> Fault| {
            let nodes: Vec<Endpoint> = targets.sorted_nodes().into_iter().map(Endpoint::Node).collect();
            let all_clients = endpoints(&clients.processes.concat());
            Fault::together([fault(all_clients.clone(), nodes.clone()), fault(nodes, all_clients)])
        };
        match self {
            Self::Split => {
                let mut groups = targets.sides();
                for (index, client) in clients.processes.iter().enumerate() {
                    groups[clients.side(index)].extend(endpoints(client));
                }
                Fault::Partition { groups }
            }
            Self::Isolate => Fault::Isolate { alone: client },
            Self::Pause => Fault::together(client.into_iter().map(Fault::pause)),
            Self::OneWay => {
                let (from, to) = link();
                Fault::Cut { from, to }
            }
            Self::Slow(extra) => {
                let (from, to) = link();
                Fault::Slow { from, to, extra: extra.clone() }
            }
            Self::Flapping(period, down) => {
                let pair = [client, node].concat();
                Fault::Flapping { from: pair.clone(), to: pair, period: *period, down: *down }
            }
            Self::Lossy(drop) => all_links(&|from, to| Fault::Lossy { from, to, drop: *drop }),
            Self::Reordering(reorder) => {
                all_links(&|from, to| Fault::Reordering { from, to, reorder: *reorder })
            }
            Self::Narrow(bytes_per_second) => {
                let (from, to) = link();
                Fault::Narrow { from, to, bytes_per_second: *bytes_per_second }
            }
            Self::ClientCrash => {
                Fault::together(clients.target().iter().map(|&client| Fault::ClientCrash { client }))
            }
            Self::SessionExpiry => {
                Fault::together(clients.target().iter().map(|&client| Fault::SessionExpiry { client }))
            }
            _ => Fault::Together(Vec::new()),
        }
    }
}

fn node_endpoint(node: NodeId) -> Vec<Endpoint> {
    vec![Endpoint::Node(node)]
}
