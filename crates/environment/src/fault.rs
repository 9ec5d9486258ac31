//! Faults, with their targets, their parameters and their labels in timelines.
//!
//! ```
//! use anachron_vocabulary::NodeId;
//! use anachron_environment::Fault;
//!
//! let pauses = Fault::together((0..2).map(|node| Fault::Pause { node: NodeId(node) }));
//! assert_eq!(pauses.nodes(), [NodeId(0), NodeId(1)]);
//! ```
//!
//! This module has the properties that depend on a fault's parameters. The others are in its [row](Fault::row) of the table.
//! CONTRIBUTING.md explains how to add a kind of fault.

use std::borrow::Cow;

use anachron_vocabulary::{ClientId, Endpoint, NodeId, Ratio, VirtualDuration};

use crate::targets::{Targets, TargetsMut};
use crate::{Assumption, Distribution, FaultEffect, FaultType, Field, UnsyncedTail, table};

/// A fault and its targets.
///
/// Message loss is decided on arrival, so a partition also drops messages that are already in flight. Delays,
/// duplication and reordering are decided when a message is sent.
#[derive(Clone, PartialEq, Debug)]
pub enum Fault {
    /// Drops messages between different groups. An endpoint that is in no group reaches all of them, and so
    /// acts as a bridge.
    Partition {
        /// The sides of the partition.
        groups: Vec<Vec<Endpoint>>,
    },
    /// Drops messages between these endpoints and all other nodes and clients. The isolated endpoints can
    /// still reach each other.
    Isolate {
        /// The isolated endpoints.
        alone: Vec<Endpoint>,
    },
    /// Drops messages from one set to another. The opposite direction is unaffected.
    Cut {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
    },
    /// Drops messages from one set to another during the first part of every period.
    Flapping {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
        /// The length of one down-and-up cycle. Must be positive.
        period: VirtualDuration,
        /// The fraction of each period for which the link is down.
        down: Ratio,
    },
    /// Delays messages from one set to another.
    Slow {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
        /// The extra latency.
        extra: Distribution,
    },
    /// Delays messages of one type from one set of nodes to another.
    SlowMessages {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
        /// The message type as it appears in traces, such as `AppendEntries`.
        messages: String,
        /// The extra latency.
        extra: Distribution,
    },
    /// Limits the bandwidth of each link from one set to another, so that messages queue up. A message's size
    /// is that of its payload in a compact encoding.
    Narrow {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
        /// The bandwidth of each link. Must be positive.
        bytes_per_second: u32,
    },
    /// Drops messages from one set to another with at least this probability.
    Lossy {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
        /// The probability.
        drop: Ratio,
    },
    /// Duplicates messages from one set of nodes to another with at least this probability.
    Duplicating {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
        /// The probability.
        duplicate: Ratio,
    },
    /// Duplicates messages from one set of nodes to another with this probability, and delivers all the
    /// copies when the fault ends. If the fault never ends, the copies are never delivered.
    DelayedDuplicates {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
        /// The probability.
        duplicate: Ratio,
    },
    /// Delays messages from one set to another with at least this probability, so that later ones overtake
    /// them.
    Reordering {
        /// The senders.
        from: Vec<Endpoint>,
        /// The receivers.
        to: Vec<Endpoint>,
        /// The probability.
        reorder: Ratio,
    },
    /// Crashes a node immediately and restarts it when the fault ends. Messages that arrive meanwhile are lost.
    Crash {
        /// The node.
        node: NodeId,
        /// The effect on its unsynced records.
        tail: UnsyncedTail,
        /// Whether the entire disk is erased.
        wipe: bool,
    },
    /// Crashes a node at its next write and restarts it when the fault ends. Has no effect if the node does
    /// not write before then.
    ///
    /// The record is appended but not synced, and the step's remaining effects are discarded. A disk error
    /// has the same result: the node must stop, because the disk's contents are unknown (Rebello et al.
    /// 2020).
    CrashWriting {
        /// The node.
        node: NodeId,
        /// The effect on its unsynced records.
        tail: UnsyncedTail,
    },
    /// Crashes a node just before its next sync completes, and restarts it when the fault ends. Has no effect
    /// if no sync would complete before then.
    ///
    /// All effects that did not wait for the sync have happened, but the records are not durable.
    CrashSyncing {
        /// The node.
        node: NodeId,
        /// The effect on its unsynced records.
        tail: UnsyncedTail,
    },
    /// Pauses a node. Its inputs are queued and delivered in a burst when the fault ends.
    Pause {
        /// The node.
        node: NodeId,
    },
    /// Makes a node take time to process each input: a request, message, timer, completed sync or boot.
    /// Inputs that arrive meanwhile are queued.
    Busy {
        /// The node.
        node: NodeId,
        /// The processing time per input.
        each: Distribution,
    },
    /// Crashes a client. Its pending operation has an unknown outcome, and its locks are not released. When
    /// the fault ends, it continues with its next operation in a new session.
    ClientCrash {
        /// The client.
        client: ClientId,
    },
    /// Expires a client's session. The client cannot retry its pending operation, which has an unknown
    /// outcome, and continues in a new session.
    SessionExpiry {
        /// The client.
        client: ClientId,
    },
    /// Steps a node's wall clock.
    ClockStep {
        /// The node.
        node: NodeId,
        /// The step in nanoseconds. A negative step moves the clock backwards.
        by: i64,
    },
    /// Makes a node's clocks run fast or slow. The configured drift rate is restored when the fault ends.
    ClockDrift {
        /// The node.
        node: NodeId,
        /// The drift rate in parts per million. A positive rate makes the clocks run fast.
        ppm: i32,
    },
    /// Freezes a node's clocks.
    ClockFreeze {
        /// The node.
        node: NodeId,
    },
    /// Slows down a node's syncs.
    SlowDisk {
        /// The node.
        node: NodeId,
        /// The extra latency.
        extra: Distribution,
    },
    /// Makes a node's syncs complete without making anything durable. Every protocol assumes that synced
    /// data is durable, and this fault shows what happens when that assumption fails.
    LyingSync {
        /// The node.
        node: NodeId,
    },
    /// Makes a node's disk reject writes, for example because it is full. The node cannot continue without
    /// its log, so it stops at its next write and restarts when the fault ends. Existing records are
    /// unaffected.
    DiskFull {
        /// The node.
        node: NodeId,
    },
    /// Fails a write, which the node discovers when its next sync would complete. Unless its replica handles the
    /// error, the node crashes with an arbitrary unsynced record missing, and restarts when the fault ends. Has
    /// no effect if no sync would complete before then.
    FailingWrite {
        /// The node.
        node: NodeId,
    },
    /// Corrupts one synced record (bit rot). A booting node detects this by its checksum and does not start
    /// until the fault ends and the record is repaired, because no protocol can safely forget durable state.
    Rot {
        /// The node.
        node: NodeId,
        /// Whether the node instead starts without the corrupt record. If its recovery stops at the first
        /// gap in the journal, it also loses all later records. No protocol tolerates this.
        unnoticed: bool,
    },
    /// Kills a node's process and restarts it when the fault ends. Every record survives, but the unsynced ones stay
    /// unsynced, so a later crash can lose them.
    Kill {
        /// The node.
        node: NodeId,
    },
    /// Pauses a client. It keeps its session but sends nothing, and handles its responses and timeouts when the fault ends.
    PauseClient {
        /// The client.
        client: ClientId,
    },
    /// Several simultaneous faults, such as both directions of a link or a power failure. `Together` cannot
    /// be nested.
    Together(Vec<Fault>),
    /// A fault that targets whichever node is the leader when the fault starts. Entry `i` is the fault to
    /// inject if node `i` is the leader. Has no effect if there is no leader.
    AtLeader(Vec<Fault>),
    /// A fault that is triggered once nodes have acknowledged a number of writes or other updates to clients.
    Acknowledged {
        /// The number of writes. Must be positive.
        writes: u32,
        /// The duration, or `None` if the fault never ends.
        lasting: Option<Distribution>,
        /// The fault to inject.
        fault: Box<Fault>,
    },
    /// A fault whose start time and duration are sampled from the seed.
    AtRandom {
        /// The delay after the scheduled time.
        after: Distribution,
        /// The duration, or `None` if the fault never ends.
        lasting: Option<Distribution>,
        /// The fault to inject.
        fault: Box<Fault>,
    },
}

/// Returns a fault's targets as `Targets` or `TargetsMut`.
macro_rules! targets {
    ($Targets:ident, $fault:expr) => {
        match $fault {
            Fault::Partition { groups } => $Targets::Groups(groups),
            Fault::Isolate { alone } => $Targets::Endpoints(alone),
            Fault::Cut { from, to }
            | Fault::Flapping { from, to, .. }
            | Fault::Slow { from, to, .. }
            | Fault::SlowMessages { from, to, .. }
            | Fault::Narrow { from, to, .. }
            | Fault::Lossy { from, to, .. }
            | Fault::Duplicating { from, to, .. }
            | Fault::DelayedDuplicates { from, to, .. }
            | Fault::Reordering { from, to, .. } => $Targets::Links([from, to]),
            Fault::Crash { node, .. }
            | Fault::CrashWriting { node, .. }
            | Fault::CrashSyncing { node, .. }
            | Fault::Kill { node }
            | Fault::Pause { node }
            | Fault::Busy { node, .. }
            | Fault::ClockStep { node, .. }
            | Fault::ClockDrift { node, .. }
            | Fault::ClockFreeze { node }
            | Fault::SlowDisk { node, .. }
            | Fault::LyingSync { node }
            | Fault::DiskFull { node }
            | Fault::FailingWrite { node }
            | Fault::Rot { node, .. } => $Targets::Node(node),
            Fault::ClientCrash { client }
            | Fault::SessionExpiry { client }
            | Fault::PauseClient { client } => $Targets::Client(client),
            Fault::Together(parts) | Fault::AtLeader(parts) => $Targets::Faults(parts),
            Fault::AtRandom { fault, .. } | Fault::Acknowledged { fault, .. } => $Targets::Inner(fault),
        }
    };
}

/// The description of a fault, excluding its targets.
pub struct FaultDetails<'a> {
    /// The fault's name in scenario files.
    pub kind: &'static str,
    /// Its fields in a scenario file.
    pub fields: Vec<(&'static str, Field<'a>)>,
    /// The text that timelines combine with the targets, such as `down` in `n1 down`.
    pub shown: Cow<'static, str>,
}

/// The parameter that says how severe a fault is.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Magnitude<'a> {
    /// The time that each message, sync or input takes in addition.
    Delay(&'a Distribution),
    /// The probability that a message is affected.
    Probability(Ratio),
    /// The nanoseconds by which a wall clock jumps.
    Step(i64),
    /// The parts per million by which clocks run fast.
    Drift(i32),
    /// The clocks do not advance at all.
    Standstill,
}

/// The parameter of a fault that changes with the time scale of a run.
pub enum TimeMut<'a> {
    /// A random delay.
    Delay(&'a mut Distribution),
    /// The length of a cycle.
    Period(&'a mut VirtualDuration),
    /// The nanoseconds by which a wall clock jumps.
    Step(&'a mut i64),
}

impl Fault {
    /// Returns the fault's row in [`FAULTS`](crate::FAULTS), or `None` if it only wraps other faults.
    pub fn row(&self) -> Option<&'static FaultType> {
        Some(match self {
            Self::Partition { .. } => &table::PARTITION,
            Self::Isolate { .. } => &table::ISOLATE,
            Self::Cut { .. } => &table::CUT,
            Self::Flapping { .. } => &table::FLAPPING,
            Self::Slow { .. } => &table::SLOW_LINK,
            Self::SlowMessages { .. } => &table::SLOW_MESSAGES,
            Self::Narrow { .. } => &table::NARROW_LINK,
            Self::Lossy { .. } => &table::LOSSY,
            Self::Duplicating { .. } => &table::DUPLICATING,
            Self::DelayedDuplicates { .. } => &table::DELAYED_DUPLICATES,
            Self::Reordering { .. } => &table::REORDERING,
            Self::Crash { .. } => &table::CRASH,
            Self::CrashWriting { .. } => &table::CRASH_WRITING,
            Self::CrashSyncing { .. } => &table::CRASH_SYNCING,
            Self::Kill { .. } => &table::KILL,
            Self::Pause { .. } | Self::PauseClient { .. } => &table::PAUSE,
            Self::Busy { .. } => &table::BUSY,
            Self::ClientCrash { .. } => &table::CLIENT_CRASH,
            Self::SessionExpiry { .. } => &table::SESSION_EXPIRY,
            Self::ClockStep { .. } => &table::CLOCK_STEP,
            Self::ClockDrift { .. } => &table::CLOCK_DRIFT,
            Self::ClockFreeze { .. } => &table::CLOCK_FREEZE,
            Self::SlowDisk { .. } => &table::SLOW_DISK,
            Self::LyingSync { .. } => &table::LYING_SYNC,
            Self::DiskFull { .. } => &table::DISK_FULL,
            Self::FailingWrite { .. } => &table::FAILING_WRITE,
            Self::Rot { .. } => &table::ROT,
            Self::Together(_) | Self::AtLeader(_) | Self::AtRandom { .. } | Self::Acknowledged { .. } => {
                return None;
            }
        })
    }

    /// Returns what the fault does to its targets, or `None` if it only wraps other faults.
    pub fn effect(&self) -> Option<FaultEffect> {
        self.row().map(|row| row.effect)
    }

    /// Returns how severe the fault is, if one of the measures applies to it.
    pub fn magnitude(&self) -> Option<Magnitude<'_>> {
        match self {
            Self::Slow { extra, .. }
            | Self::SlowMessages { extra, .. }
            | Self::SlowDisk { extra, .. }
            | Self::Busy { each: extra, .. } => Some(Magnitude::Delay(extra)),
            Self::Lossy { drop: probability, .. }
            | Self::Duplicating { duplicate: probability, .. }
            | Self::DelayedDuplicates { duplicate: probability, .. }
            | Self::Reordering { reorder: probability, .. } => Some(Magnitude::Probability(*probability)),
            Self::ClockStep { by, .. } => Some(Magnitude::Step(*by)),
            Self::ClockDrift { ppm, .. } => Some(Magnitude::Drift(*ppm)),
            Self::ClockFreeze { .. } => Some(Magnitude::Standstill),
            Self::Partition { .. }
            | Self::Isolate { .. }
            | Self::Cut { .. }
            | Self::Flapping { .. }
            | Self::Narrow { .. }
            | Self::Crash { .. }
            | Self::CrashWriting { .. }
            | Self::CrashSyncing { .. }
            | Self::Kill { .. }
            | Self::Pause { .. }
            | Self::PauseClient { .. }
            | Self::ClientCrash { .. }
            | Self::SessionExpiry { .. }
            | Self::LyingSync { .. }
            | Self::DiskFull { .. }
            | Self::FailingWrite { .. }
            | Self::Rot { .. }
            | Self::Together(_)
            | Self::AtLeader(_)
            | Self::AtRandom { .. }
            | Self::Acknowledged { .. } => None,
        }
    }

    /// Returns the parameter to multiply when a run is stretched, if the fault has one of its own.
    pub fn time_mut(&mut self) -> Option<TimeMut<'_>> {
        match self {
            Self::Slow { extra, .. }
            | Self::SlowMessages { extra, .. }
            | Self::SlowDisk { extra, .. }
            | Self::Busy { each: extra, .. } => Some(TimeMut::Delay(extra)),
            Self::Flapping { period, .. } => Some(TimeMut::Period(period)),
            Self::ClockStep { by, .. } => Some(TimeMut::Step(by)),
            Self::Partition { .. }
            | Self::Isolate { .. }
            | Self::Cut { .. }
            | Self::Narrow { .. }
            | Self::Lossy { .. }
            | Self::Duplicating { .. }
            | Self::DelayedDuplicates { .. }
            | Self::Reordering { .. }
            | Self::Crash { .. }
            | Self::CrashWriting { .. }
            | Self::CrashSyncing { .. }
            | Self::Kill { .. }
            | Self::Pause { .. }
            | Self::PauseClient { .. }
            | Self::ClientCrash { .. }
            | Self::SessionExpiry { .. }
            | Self::ClockDrift { .. }
            | Self::ClockFreeze { .. }
            | Self::LyingSync { .. }
            | Self::DiskFull { .. }
            | Self::FailingWrite { .. }
            | Self::Rot { .. }
            | Self::Together(_)
            | Self::AtLeader(_)
            | Self::AtRandom { .. }
            | Self::Acknowledged { .. } => None,
        }
    }

    /// Returns whether the fault may make a node run without data that it has synced.
    pub fn loses_synced_data(&self) -> bool {
        matches!(self, Self::Crash { wipe: true, .. } | Self::Rot { unnoticed: true, .. })
            || self.violates(Assumption::DurableSyncs)
    }

    /// Returns whether the fault changes the rate of a clock by more than `max_ppm` parts per million.
    pub fn exceeds_drift(&self, max_ppm: u32) -> bool {
        matches!(self.magnitude(), Some(Magnitude::Drift(ppm)) if ppm.unsigned_abs() > max_ppm)
            || self.violates(Assumption::BoundedDrift)
    }

    fn violates(&self, assumption: Assumption) -> bool {
        self.row().is_some_and(|row| row.violates == Some(assumption))
    }

    pub(crate) fn targets(&self) -> Targets<'_> {
        targets!(Targets, self)
    }

    pub(crate) fn targets_mut(&mut self) -> TargetsMut<'_> {
        targets!(TargetsMut, self)
    }

    /// Returns the fault's name, fields and label, or `None` if it only wraps other faults.
    pub fn details(&self) -> Option<FaultDetails<'_>> {
        let kind = self.name()?;
        let details = |fields, label: &'static str| FaultDetails { kind, fields, shown: label.into() };
        let with_field = |field, value, label: String| FaultDetails {
            kind,
            fields: vec![(field, value)],
            shown: label.into(),
        };
        let unsynced = |tail: &UnsyncedTail| {
            ("unsynced", Field::Unsynced(Some(*tail).filter(|tail| *tail != UnsyncedTail::default())))
        };
        Some(match self {
            Self::Partition { .. } => details(vec![], "partition"),
            Self::Isolate { .. } => details(vec![], "isolated"),
            Self::Cut { .. } => details(vec![], "link down"),
            Self::Flapping { period, down, .. } => {
                let fields = vec![("period", Field::Duration(*period)), ("down", Field::Probability(*down))];
                details(fields, "flapping")
            }
            Self::Slow { extra, .. } => details(vec![("extra", Field::Distribution(extra))], "slow"),
            Self::SlowMessages { messages, extra, .. } => FaultDetails {
                kind,
                fields: vec![("messages", Field::Word(messages)), ("extra", Field::Distribution(extra))],
                shown: format!("{messages} delayed").into(),
            },
            Self::Narrow { bytes_per_second: bandwidth, .. } => with_field(
                "bytes_per_second",
                Field::Number(i64::from(*bandwidth)),
                format!("{bandwidth} bytes/s"),
            ),
            Self::Lossy { drop, .. } => {
                with_field("drop", Field::Probability(*drop), format!("{drop} dropped"))
            }
            Self::Duplicating { duplicate, .. } => {
                with_field("duplicate", Field::Probability(*duplicate), format!("{duplicate} duplicated"))
            }
            Self::DelayedDuplicates { duplicate, .. } => {
                let label = format!("{duplicate} duplicated with delay");
                with_field("duplicate", Field::Probability(*duplicate), label)
            }
            Self::Reordering { reorder, .. } => {
                with_field("reorder", Field::Probability(*reorder), format!("{reorder} reordered"))
            }
            Self::Crash { tail, wipe, .. } => {
                let label = if *wipe { "down, disk wiped" } else { "down" };
                details(vec![unsynced(tail), ("wipe", Field::Flag(*wipe))], label)
            }
            Self::CrashWriting { tail, .. } => details(vec![unsynced(tail)], "crashes on next write"),
            Self::CrashSyncing { tail, .. } => details(vec![unsynced(tail)], "crashes during next sync"),
            Self::Kill { .. } => details(vec![], "killed"),
            Self::Pause { .. } | Self::PauseClient { .. } => details(vec![], "paused"),
            Self::Busy { each, .. } => details(vec![("each", Field::Distribution(each))], "busy"),
            Self::ClientCrash { .. } => details(vec![], "down"),
            Self::SessionExpiry { .. } => details(vec![], "session expired"),
            Self::ClockStep { by, .. } => {
                let (sign, size) = (if *by < 0 { '−' } else { '+' }, VirtualDuration(by.unsigned_abs()));
                with_field("by", Field::Step(*by), format!("clock {sign}{size}"))
            }
            Self::ClockDrift { ppm, .. } => {
                with_field("drift_ppm", Field::Number(i64::from(*ppm)), format!("clock {ppm:+} ppm"))
            }
            Self::ClockFreeze { .. } => details(vec![], "clock frozen"),
            Self::SlowDisk { extra, .. } => details(vec![("extra", Field::Distribution(extra))], "disk slow"),
            Self::LyingSync { .. } => details(vec![], "fsync not durable"),
            Self::DiskFull { .. } => details(vec![], "disk full"),
            Self::FailingWrite { .. } => details(vec![], "disk write fails"),
            Self::Rot { unnoticed, .. } => {
                let label = if *unnoticed { "silent disk corruption" } else { "disk corruption" };
                details(vec![("unnoticed", Field::Flag(*unnoticed))], label)
            }
            Self::Together(_) | Self::AtLeader(_) | Self::AtRandom { .. } | Self::Acknowledged { .. } => {
                return None;
            }
        })
    }

    /// Returns the name in [`FAULTS`](crate::FAULTS), or `None` for a fault that only wraps others.
    pub fn name(&self) -> Option<&'static str> {
        self.row().map(|row| row.name)
    }

    /// Creates a fault that pauses a node or a client.
    pub fn pause(target: Endpoint) -> Self {
        match target {
            Endpoint::Node(node) => Self::Pause { node },
            Endpoint::Client(client) => Self::PauseClient { client },
        }
    }

    /// Returns the node that goes down as soon as this fault starts, if it is a crash or a kill.
    pub fn downed_node(&self) -> Option<NodeId> {
        self.node_with(FaultEffect::Crash)
    }

    /// Returns the node that may go down during this fault.
    pub fn crash_target(&self) -> Option<NodeId> {
        if self.effect()?.may_crash() { self.node() } else { None }
    }

    /// Returns the node on which the fault has this effect, if there is one.
    pub fn node_with(&self, effect: FaultEffect) -> Option<NodeId> {
        if self.effect()? == effect { self.node() } else { None }
    }

    /// Returns whether any part that the fault may have, under any leader or trigger, satisfies `is_match`.
    pub fn any_part(&self, is_match: &dyn Fn(&Self) -> bool) -> bool {
        match self {
            Self::Together(faults) | Self::AtLeader(faults) => {
                faults.iter().any(|fault| fault.any_part(is_match))
            }
            Self::AtRandom { fault, .. } | Self::Acknowledged { fault, .. } => fault.any_part(is_match),
            _ => is_match(self),
        }
    }

    /// Calls `change` on each part that the fault may have, under any leader or trigger.
    pub fn for_each_part_mut(&mut self, change: &mut dyn FnMut(&mut Self)) {
        match self {
            Self::Together(faults) | Self::AtLeader(faults) => {
                for fault in faults {
                    fault.for_each_part_mut(change);
                }
            }
            Self::AtRandom { fault, .. } | Self::Acknowledged { fault, .. } => {
                fault.for_each_part_mut(change);
            }
            _ => change(self),
        }
    }

    /// Combines several faults into one. A single fault is returned unchanged.
    pub fn together(faults: impl IntoIterator<Item = Self>) -> Self {
        let mut parts: Vec<Self> = faults.into_iter().flat_map(Self::into_parts).collect();
        if parts.len() == 1 { parts.remove(0) } else { Self::Together(parts) }
    }

    /// Returns the parts of a combined fault, or a slice of just this fault.
    pub fn parts(&self) -> &[Self] {
        if let Self::Together(parts) = self { parts } else { std::slice::from_ref(self) }
    }

    /// Consumes the fault and returns its [`parts`](Self::parts).
    pub fn into_parts(self) -> Vec<Self> {
        if let Self::Together(parts) = self { parts } else { vec![self] }
    }

    /// Returns whether the fault has no duration, as for a clock step or a session expiry.
    pub fn is_instantaneous(&self) -> bool {
        let is_instantaneous = |part: &Self| match part {
            Self::AtLeader(by_leader) => by_leader.iter().any(Self::is_instantaneous),
            Self::AtRandom { fault, .. } | Self::Acknowledged { fault, .. } => fault.is_instantaneous(),
            _ => part.row().is_some_and(|row| row.is_instantaneous),
        };
        !self.parts().is_empty() && self.parts().iter().all(is_instantaneous)
    }
}
