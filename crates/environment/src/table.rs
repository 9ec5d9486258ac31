//! The table of faults, with one row for the syntax and the properties of each type.
//!
//! ```
//! use anachron_environment::FaultEffect;
//! use anachron_environment::FaultType;
//! use anachron_environment::Scope;
//!
//! let kill = FaultType::find("kill").expect("a type of fault");
//! assert!(kill.scopes.contains(&Scope::PerNode));
//! assert_eq!(kill.effect, FaultEffect::Crash);
//! ```
//!
//! Files, flags, `anachron list faults` and the reference take their names from the rows. Generators, checks and causes ask a
//! fault's [row](Fault::row) how to treat it. No field has a default, so the compiler finds an omission.

mod parsers;

use anachron_vocabulary::{Diagnostic, Endpoint};
use parsers::{bridge, crash_parameters, deaf, nonzero_probability, on_clients, on_links, on_nodes};

use crate::{Fault, FaultFamily, FaultKind, Fields, Scope};

/// Parses one type of fault from its fields.
pub(crate) type Parser<T> = fn(&mut dyn Fields) -> T;

/// A row of [`FAULTS`].
pub struct FaultType {
    /// The name in files and flags.
    pub name: &'static str,
    /// Other names that `--faults` accepts.
    pub aliases: &'static [&'static str],
    /// The description that `anachron list faults` shows.
    pub meaning: &'static str,
    /// What a scheduled fault names as its targets.
    pub targets: TargetType,
    /// The ways in which a random fault can find its targets. `--faults` uses the first by default.
    pub scopes: &'static [Scope],
    /// The fields of a scheduled fault, other than its targets and times.
    pub parameters: &'static [&'static str],
    /// The fields and values that `--faults` gives a random fault.
    pub typical: &'static [(&'static str, &'static str)],
    /// What the fault does to its targets.
    pub effect: FaultEffect,
    /// Whether the fault has no duration.
    pub is_instantaneous: bool,
    /// Whether the fault may keep a correct node from making progress.
    pub is_disruptive: bool,
    /// The assumption that the fault violates even with its typical values.
    pub violates: Option<Assumption>,
    /// Which node programs must tolerate the fault. A generator draws it only for those.
    pub programs: Tolerated,
    /// Reads an entry of `faults`.
    pub scheduled: Parser<Fault>,
    /// Reads an entry of `fault_plan`.
    pub random: Parser<FaultKind>,
}

/// The form of a scheduled fault's targets.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TargetType {
    /// The sides of a partition.
    Groups,
    /// Senders and receivers.
    Links,
    /// A list of nodes.
    Nodes,
    /// A list of clients.
    Clients,
    /// Nodes and clients.
    Endpoints,
    /// All nodes, which are not listed.
    Cluster,
}

/// Something that a protocol may assume about its environment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Assumption {
    /// Synced data survives a crash.
    DurableSyncs,
    /// Clocks run at nearly the same rate.
    BoundedDrift,
    /// At most a minority of the nodes crash.
    MinorityCrashes,
}

/// The node programs that must tolerate a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tolerated {
    /// All programs, because they notice only a delayed or lost message, or a slow machine.
    Always,
    /// The programs that keep their data on disk, because the fault restarts a node and leaves its synced data intact.
    WithDisk,
    /// No program, unless the user asks for the fault.
    Never,
}

/// What a fault does to its targets. Faults with the same effect differ only in how they bring it about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FaultEffect {
    /// Links are down, either throughout or periodically.
    Cut,
    /// Links drop messages at random.
    Loss,
    /// Messages arrive late.
    Delay,
    /// Messages arrive twice.
    Duplication,
    /// Copies of messages arrive when the fault ends.
    LateDuplication,
    /// A node goes down at once.
    Crash,
    /// A node goes down when it next uses its disk in this way.
    CrashAt(DiskAccess),
    /// The disk reports an error when it is next used in this way, which may stop the node.
    DiskError(DiskAccess),
    /// A node or a client handles no input.
    Pause,
    /// A node falls behind its inputs, and may need a long time to catch up after the fault.
    Backlog,
    /// Syncs complete late.
    SlowSync,
    /// Syncs complete without making anything durable.
    LostSync,
    /// Stored data is damaged, which matters at the next boot.
    Corruption,
    /// A wall clock is wrong, but timers are unaffected.
    WallClock,
    /// Both clocks of a node, and therefore its timers, run at the wrong rate.
    ClockRate,
    /// A client goes down.
    ClientCrash,
    /// A client continues in a new session.
    SessionEnd,
}

/// A use of a disk that triggers a fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskAccess {
    /// A record is appended.
    Write,
    /// A sync is about to complete.
    Sync,
}

impl FaultEffect {
    /// Returns whether a node may go down, and lose its volatile state.
    pub fn may_crash(self) -> bool {
        matches!(self, Self::Crash | Self::CrashAt(_) | Self::DiskError(_))
    }

    /// Returns whether a clock shows the wrong time.
    pub fn changes_clock(self) -> bool {
        self.family() == FaultFamily::Clocks
    }

    /// Returns whether messages are delayed, dropped or duplicated on a link that stays up.
    pub fn degrades_links(self) -> bool {
        self.family() == FaultFamily::Links && self != Self::Cut
    }

    /// Returns the group of faults that a plan omits together.
    pub(crate) fn family(self) -> FaultFamily {
        match self {
            Self::Cut | Self::Loss | Self::Delay | Self::Duplication | Self::LateDuplication => {
                FaultFamily::Links
            }
            Self::Crash | Self::CrashAt(_) | Self::DiskError(_) | Self::Corruption => FaultFamily::Crashes,
            Self::Pause | Self::Backlog | Self::SlowSync | Self::LostSync => FaultFamily::Delays,
            Self::WallClock | Self::ClockRate => FaultFamily::Clocks,
            Self::ClientCrash | Self::SessionEnd => FaultFamily::Clients,
        }
    }
}

impl FaultType {
    /// Returns the type with this name.
    pub fn find(name: &str) -> Option<&'static Self> {
        FAULTS.iter().find(|fault_type| fault_type.name == name)
    }
}

const ON_NODES: &[Scope] = &[Scope::Any, Scope::Leader, Scope::PerNode, Scope::PerRegion];
const ON_LINKS: &[Scope] = &[Scope::Any, Scope::Leader, Scope::Clients, Scope::PerLink];

/// Every type of fault. The order determines the random streams of a plan, so only append to it.
pub const FAULTS: &[FaultType] = &[
    PARTITION,
    CUT,
    ISOLATE,
    BRIDGE,
    SLOW_LINK,
    LOSSY,
    DUPLICATING,
    REORDERING,
    FLAPPING,
    CRASH,
    PAUSE,
    CLOCK_STEP,
    CLOCK_DRIFT,
    CLOCK_FREEZE,
    SLOW_DISK,
    LYING_SYNC,
    CRASH_WRITING,
    CRASH_SYNCING,
    CRASH_ALL,
    DISK_FULL,
    FAILING_WRITE,
    ROT,
    DEAF,
    DELAYED_DUPLICATES,
    NARROW_LINK,
    BUSY,
    CLIENT_CRASH,
    SESSION_EXPIRY,
    KILL,
    SLOW_MESSAGES,
];

pub(crate) const PARTITION: FaultType = FaultType {
    name: "partition",
    aliases: &["network", "network-partition", "netsplit", "split-brain"],
    meaning: "Drops all messages between the groups.",
    targets: TargetType::Groups,
    scopes: &[Scope::Any, Scope::Clients],
    parameters: &[],
    typical: &[],
    effect: FaultEffect::Cut,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| Fault::Partition { groups: fields.groups() },
    random: |_| FaultKind::Split,
};

pub(crate) const CUT: FaultType = FaultType {
    name: "cut",
    aliases: &[],
    meaning: "Drops all messages on the links.",
    targets: TargetType::Links,
    scopes: ON_LINKS,
    parameters: &[],
    typical: &[],
    effect: FaultEffect::Cut,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| on_links(fields, &|from, to| Fault::Cut { from, to }),
    random: |_| FaultKind::OneWay,
};

pub(crate) const ISOLATE: FaultType = FaultType {
    name: "isolate",
    aliases: &[],
    meaning: "Disconnects the targets from everything else. A node that is isolated at random keeps \
              its links to clients.",
    targets: TargetType::Endpoints,
    scopes: &[Scope::Any, Scope::Leader, Scope::Clients, Scope::PerNode, Scope::PerRegion],
    parameters: &[],
    typical: &[],
    effect: FaultEffect::Cut,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| Fault::Isolate { alone: fields.endpoints() },
    random: |_| FaultKind::Isolate,
};

pub(crate) const BRIDGE: FaultType = FaultType {
    name: "bridge",
    aliases: &[],
    meaning: "Drops all messages between two groups, while the remaining nodes reach both.",
    targets: TargetType::Groups,
    scopes: &[Scope::Any],
    parameters: &[],
    typical: &[],
    effect: FaultEffect::Cut,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: bridge,
    random: |_| FaultKind::Bridge,
};

pub(crate) const SLOW_LINK: FaultType = FaultType {
    name: "slow-link",
    aliases: &["delay", "latency", "slow"],
    meaning: "Adds `extra` to the latency of each message.",
    targets: TargetType::Links,
    scopes: ON_LINKS,
    parameters: &["extra"],
    typical: &[("extra", "50ms")],
    effect: FaultEffect::Delay,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| {
        let extra = fields.distribution("extra");
        on_links(fields, &|from, to| Fault::Slow { from, to, extra: extra.clone() })
    },
    random: |fields| FaultKind::Slow(fields.distribution("extra")),
};

pub(crate) const LOSSY: FaultType = FaultType {
    name: "lossy",
    aliases: &["loss", "drop", "packet-loss", "message-loss"],
    meaning: "Drops each message with the probability `drop`.",
    targets: TargetType::Links,
    scopes: &[Scope::Any, Scope::Clients, Scope::PerLink],
    parameters: &["drop"],
    typical: &[("drop", "0.3")],
    effect: FaultEffect::Loss,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| {
        let drop = fields.probability("drop");
        on_links(fields, &|from, to| Fault::Lossy { from, to, drop })
    },
    random: |fields| FaultKind::Lossy(nonzero_probability(fields, "drop")),
};

pub(crate) const DUPLICATING: FaultType = FaultType {
    name: "duplicating",
    aliases: &["duplicate"],
    meaning: "Duplicates each message between nodes with the probability `duplicate`.",
    targets: TargetType::Links,
    scopes: &[Scope::Any, Scope::PerLink],
    parameters: &["duplicate"],
    typical: &[("duplicate", "0.3")],
    effect: FaultEffect::Duplication,
    is_instantaneous: false,
    is_disruptive: false,
    violates: None,
    programs: Tolerated::Never,
    scheduled: |fields| {
        let duplicate = fields.probability("duplicate");
        let fault = on_links(fields, &|from, to| Fault::Duplicating { from, to, duplicate });
        if fault.endpoints().iter().any(|endpoint| matches!(endpoint, Endpoint::Client(_))) {
            fields.wrong("", "messages cannot be duplicated on client links".into());
        }
        fault
    },
    random: |fields| FaultKind::Duplicating(nonzero_probability(fields, "duplicate")),
};

pub(crate) const REORDERING: FaultType = FaultType {
    name: "reordering",
    aliases: &["reorder"],
    meaning: "Delays each message with the probability `reorder`, so that later ones can overtake it.",
    targets: TargetType::Links,
    scopes: &[Scope::Any, Scope::Clients, Scope::PerLink],
    parameters: &["reorder"],
    typical: &[("reorder", "0.3")],
    effect: FaultEffect::Delay,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| {
        let reorder = fields.probability("reorder");
        on_links(fields, &|from, to| Fault::Reordering { from, to, reorder })
    },
    random: |fields| FaultKind::Reordering(nonzero_probability(fields, "reorder")),
};

pub(crate) const FLAPPING: FaultType = FaultType {
    name: "flapping",
    aliases: &[],
    meaning: "Takes the links down for the fraction `down` of each `period`.",
    targets: TargetType::Links,
    scopes: ON_LINKS,
    parameters: &["period", "down"],
    typical: &[("period", "100ms"), ("down", "0.5")],
    effect: FaultEffect::Cut,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| {
        let (period, down) = (fields.duration("period"), nonzero_probability(fields, "down"));
        on_links(fields, &|from, to| Fault::Flapping { from, to, period, down })
    },
    random: |fields| FaultKind::Flapping(fields.duration("period"), nonzero_probability(fields, "down")),
};

pub(crate) const CRASH: FaultType = FaultType {
    name: "crash",
    aliases: &["restart", "node-crash", "power-loss"],
    meaning: "Cuts the power until the fault ends. `unsynced` selects the unsynced writes that \
              survive, and `wipe` erases the disk.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &["unsynced", "wipe"],
    typical: &[],
    effect: FaultEffect::Crash,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::WithDisk,
    scheduled: |fields| {
        let (unsynced, wipe) = crash_parameters(fields);
        fields.ends("restart");
        on_nodes(fields, &|node| Fault::Crash { node, tail: unsynced.unwrap_or_default(), wipe })
    },
    random: |fields| match crash_parameters(fields) {
        (_, true) => FaultKind::Wipe,
        (unsynced, false) => FaultKind::Crash(unsynced),
    },
};

pub(crate) const PAUSE: FaultType = FaultType {
    name: "pause",
    aliases: &[],
    meaning: "Suspends the targets. They handle their messages and timeouts when they resume.",
    targets: TargetType::Endpoints,
    scopes: &[Scope::Any, Scope::Leader, Scope::Clients, Scope::PerNode, Scope::PerRegion],
    parameters: &[],
    typical: &[],
    effect: FaultEffect::Pause,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| Fault::together(fields.processes().into_iter().map(Fault::pause)),
    random: |_| FaultKind::Pause,
};

pub(crate) const CLOCK_STEP: FaultType = FaultType {
    name: "clock-step",
    aliases: &["clock", "skew", "clock-skew", "clock-jump"],
    meaning: "Makes the wall clock jump. A random step has `at_most` instead of `by`, and goes in \
              either direction.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &["by"],
    typical: &[("at_most", "500ms")],
    effect: FaultEffect::WallClock,
    is_instantaneous: true,
    is_disruptive: false,
    violates: None,
    programs: Tolerated::Never,
    scheduled: |fields| {
        let by = fields.step("by");
        on_nodes(fields, &|node| Fault::ClockStep { node, by })
    },
    random: |fields| FaultKind::ClockStep(fields.duration("at_most")),
};

pub(crate) const CLOCK_DRIFT: FaultType = FaultType {
    name: "clock-drift",
    aliases: &[],
    meaning: "Changes the rate of both clocks. Random drift has `at_most_ppm` instead of `drift_ppm`, \
              and goes in either direction.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &["drift_ppm"],
    typical: &[("at_most_ppm", "10000")],
    effect: FaultEffect::ClockRate,
    is_instantaneous: false,
    is_disruptive: false,
    violates: None,
    programs: Tolerated::Never,
    scheduled: |fields| {
        let ppm = fields.number("drift_ppm", -999_999, 1_000_000);
        on_nodes(fields, &|node| Fault::ClockDrift { node, ppm })
    },
    random: |fields| FaultKind::ClockDrift(fields.number("at_most_ppm", 1, 999_999).unsigned_abs()),
};

pub(crate) const CLOCK_FREEZE: FaultType = FaultType {
    name: "clock-freeze",
    aliases: &[],
    meaning: "Stops both clocks, and therefore all timers.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &[],
    typical: &[],
    effect: FaultEffect::ClockRate,
    is_instantaneous: false,
    is_disruptive: true,
    violates: Some(Assumption::BoundedDrift),
    programs: Tolerated::Never,
    scheduled: |fields| on_nodes(fields, &|node| Fault::ClockFreeze { node }),
    random: |_| FaultKind::ClockFreeze,
};

pub(crate) const SLOW_DISK: FaultType = FaultType {
    name: "slow-disk",
    aliases: &[],
    meaning: "Adds `extra` to the latency of each sync.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &["extra"],
    typical: &[("extra", "50ms")],
    effect: FaultEffect::SlowSync,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| {
        let extra = fields.distribution("extra");
        on_nodes(fields, &|node| Fault::SlowDisk { node, extra: extra.clone() })
    },
    random: |fields| FaultKind::SlowDisk(fields.distribution("extra")),
};

pub(crate) const LYING_SYNC: FaultType = FaultType {
    name: "lying-sync",
    aliases: &[],
    meaning: "Reports that syncs succeed without persisting the data, which a crash then loses.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &[],
    typical: &[],
    effect: FaultEffect::LostSync,
    is_instantaneous: false,
    is_disruptive: true,
    violates: Some(Assumption::DurableSyncs),
    programs: Tolerated::Never,
    scheduled: |fields| on_nodes(fields, &|node| Fault::LyingSync { node }),
    random: |_| FaultKind::LyingSync,
};

pub(crate) const CRASH_WRITING: FaultType = FaultType {
    name: "crash-writing",
    aliases: &[],
    meaning: "Crashes a node at its next disk write.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &["unsynced"],
    typical: &[],
    effect: FaultEffect::CrashAt(DiskAccess::Write),
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::WithDisk,
    scheduled: |fields| {
        fields.ends("restart");
        let tail = fields.unsynced().unwrap_or_default();
        on_nodes(fields, &|node| Fault::CrashWriting { node, tail })
    },
    random: |fields| FaultKind::CrashWriting(fields.unsynced()),
};

pub(crate) const CRASH_SYNCING: FaultType = FaultType {
    name: "crash-syncing",
    aliases: &[],
    meaning: "Crashes a node just before its next sync completes.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &["unsynced"],
    typical: &[],
    effect: FaultEffect::CrashAt(DiskAccess::Sync),
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::WithDisk,
    scheduled: |fields| {
        fields.ends("restart");
        let tail = fields.unsynced().unwrap_or_default();
        on_nodes(fields, &|node| Fault::CrashSyncing { node, tail })
    },
    random: |fields| FaultKind::CrashSyncing(fields.unsynced()),
};

pub(crate) const CRASH_ALL: FaultType = FaultType {
    name: "crash-all",
    aliases: &[],
    meaning: "Crashes every node at once.",
    targets: TargetType::Cluster,
    scopes: &[Scope::Any],
    parameters: &["unsynced"],
    typical: &[],
    effect: FaultEffect::Crash,
    is_instantaneous: false,
    is_disruptive: true,
    violates: Some(Assumption::MinorityCrashes),
    programs: Tolerated::WithDisk,
    scheduled: |fields| {
        fields.ends("restart");
        let tail = fields.unsynced().unwrap_or_default();
        Fault::together(fields.all_nodes().into_iter().map(|node| Fault::Crash { node, tail, wipe: false }))
    },
    random: |fields| FaultKind::CrashAll(fields.unsynced()),
};

pub(crate) const DISK_FULL: FaultType = FaultType {
    name: "disk-full",
    aliases: &[],
    meaning: "Makes the disk reject writes. The node stops at its next write, and restarts when the \
              fault ends.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &[],
    typical: &[],
    effect: FaultEffect::DiskError(DiskAccess::Write),
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Never,
    scheduled: |fields| on_nodes(fields, &|node| Fault::DiskFull { node }),
    random: |_| FaultKind::DiskFull,
};

pub(crate) const FAILING_WRITE: FaultType = FaultType {
    name: "failing-write",
    aliases: &[],
    meaning: "Loses one unsynced write. The next sync reports the error, and the node stops until the \
              fault ends, unless its replica handles the error.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &[],
    typical: &[],
    effect: FaultEffect::DiskError(DiskAccess::Sync),
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::WithDisk,
    scheduled: |fields| on_nodes(fields, &|node| Fault::FailingWrite { node }),
    random: |_| FaultKind::FailingWrite,
};

pub(crate) const ROT: FaultType = FaultType {
    name: "rot",
    aliases: &[],
    meaning: "Corrupts a record on disk. A node that restarts meanwhile stays down until the fault \
              ends. With `unnoticed`, it starts without the record and, if it stores a log, without \
              all later ones.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &["unnoticed"],
    typical: &[],
    effect: FaultEffect::Corruption,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Never,
    scheduled: |fields| {
        let unnoticed = fields.flag("unnoticed");
        on_nodes(fields, &|node| Fault::Rot { node, unnoticed })
    },
    random: |fields| {
        if fields.flag("unnoticed") { FaultKind::UnnoticedRot } else { FaultKind::Rot }
    },
};

pub(crate) const DEAF: FaultType = FaultType {
    name: "deaf",
    aliases: &[],
    meaning: "Drops all messages from the other nodes to the targets, which can still send.",
    targets: TargetType::Nodes,
    scopes: &[Scope::Any, Scope::Leader, Scope::PerNode],
    parameters: &[],
    typical: &[],
    effect: FaultEffect::Cut,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: deaf,
    random: |_| FaultKind::Deaf,
};

pub(crate) const DELAYED_DUPLICATES: FaultType = FaultType {
    name: "delayed-duplicates",
    aliases: &[],
    meaning: "Duplicates messages between nodes, and delivers all the duplicates when the fault ends.",
    targets: TargetType::Links,
    scopes: &[Scope::Any, Scope::PerLink],
    parameters: &["duplicate"],
    typical: &[("duplicate", "0.3")],
    effect: FaultEffect::LateDuplication,
    is_instantaneous: false,
    is_disruptive: false,
    violates: None,
    programs: Tolerated::Never,
    scheduled: |fields| {
        let duplicate = nonzero_probability(fields, "duplicate");
        let fault = on_links(fields, &|from, to| Fault::DelayedDuplicates { from, to, duplicate });
        if fault.endpoints().iter().any(|endpoint| matches!(endpoint, Endpoint::Client(_))) {
            fields.wrong("", "messages cannot be duplicated on client links".into());
        }
        fault
    },
    random: |fields| FaultKind::DelayedDuplicates(nonzero_probability(fields, "duplicate")),
};

pub(crate) const NARROW_LINK: FaultType = FaultType {
    name: "narrow-link",
    aliases: &[],
    meaning: "Limits bandwidth, so that messages queue according to their size. The queue drains when \
              the fault ends.",
    targets: TargetType::Links,
    scopes: ON_LINKS,
    parameters: &["bytes_per_second"],
    typical: &[("bytes_per_second", "2000")],
    effect: FaultEffect::Delay,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| {
        let bytes_per_second = fields.number("bytes_per_second", 1, i32::MAX).unsigned_abs();
        on_links(fields, &|from, to| Fault::Narrow { from, to, bytes_per_second })
    },
    random: |fields| FaultKind::Narrow(fields.number("bytes_per_second", 1, i32::MAX).unsigned_abs()),
};

pub(crate) const BUSY: FaultType = FaultType {
    name: "busy",
    aliases: &[],
    meaning: "Makes a node process its events one at a time, taking `each` per event.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &["each"],
    typical: &[("each", "5ms")],
    effect: FaultEffect::Backlog,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| {
        let each = fields.distribution("each");
        on_nodes(fields, &|node| Fault::Busy { node, each: each.clone() })
    },
    random: |fields| FaultKind::Busy(fields.distribution("each")),
};

pub(crate) const CLIENT_CRASH: FaultType = FaultType {
    name: "client-crash",
    aliases: &[],
    meaning: "Stops a client until the fault ends. Its pending operations have unknown outcomes, it \
              does not release its locks, and it continues in a new session.",
    targets: TargetType::Clients,
    scopes: &[Scope::Clients],
    parameters: &[],
    typical: &[],
    effect: FaultEffect::ClientCrash,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Never,
    scheduled: |fields| on_clients(fields, &|client| Fault::ClientCrash { client }),
    random: |_| FaultKind::ClientCrash,
};

pub(crate) const SESSION_EXPIRY: FaultType = FaultType {
    name: "session-expiry",
    aliases: &[],
    meaning: "Ends a session as `client-crash` does, but the client continues at once.",
    targets: TargetType::Clients,
    scopes: &[Scope::Clients],
    parameters: &[],
    typical: &[],
    effect: FaultEffect::SessionEnd,
    is_instantaneous: true,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Never,
    scheduled: |fields| on_clients(fields, &|client| Fault::SessionExpiry { client }),
    random: |_| FaultKind::SessionExpiry,
};

pub(crate) const KILL: FaultType = FaultType {
    name: "kill",
    aliases: &[],
    meaning: "Kills a node's process until the fault ends. All writes survive, but unsynced ones \
              remain unsynced, so a later `crash` can lose them.",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &[],
    typical: &[],
    effect: FaultEffect::Crash,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::WithDisk,
    scheduled: |fields| {
        fields.ends("restart");
        on_nodes(fields, &|node| Fault::Kill { node })
    },
    random: |_| FaultKind::Kill,
};

pub(crate) const SLOW_MESSAGES: FaultType = FaultType {
    name: "slow-messages",
    aliases: &[],
    meaning: "Adds `extra` to the latency of one type of message between nodes, named as in the output \
              of `anachron run --trace`.",
    targets: TargetType::Links,
    scopes: &[Scope::Any, Scope::Leader, Scope::PerLink],
    parameters: &["messages", "extra"],
    typical: &[("extra", "50ms")],
    effect: FaultEffect::Delay,
    is_instantaneous: false,
    is_disruptive: true,
    violates: None,
    programs: Tolerated::Always,
    scheduled: |fields| {
        let (messages, extra) = (fields.word("messages"), fields.distribution("extra"));
        let slow =
            |from, to| Fault::SlowMessages { from, to, messages: messages.clone(), extra: extra.clone() };
        let fault = on_links(fields, &slow);
        if fault.endpoints().iter().any(|endpoint| matches!(endpoint, Endpoint::Client(_))) {
            fields.wrong(
                "",
                Diagnostic::new("this fault applies only to links between nodes")
                    .with_hint("use `slow-link` to delay client links"),
            );
        }
        fault
    },
    random: |fields| FaultKind::SlowMessages {
        messages: fields.word("messages"),
        extra: fields.distribution("extra"),
    },
};
