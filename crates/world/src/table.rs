//! The table of faults, from which files, flags, generators, `anachron list faults` and the reference take their names.
//!
//! ```
//! use anachron_world::{FaultType, Scope};
//!
//! let kill = FaultType::find("kill").expect("a type of fault");
//! assert!(kill.scopes.contains(&Scope::PerNode));
//! ```

mod parsers;

use anachron_vocabulary::Endpoint;

use crate::{Fault, FaultKind, Fields, Scope};
use parsers::{bridge, crash_parameters, deaf, nonzero_probability, on_clients, on_links, on_nodes};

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
    /// Whether the fault has no duration.
    pub is_instantaneous: bool,
    /// The assumption that the fault violates even with its typical values.
    pub violates: Option<Assumption>,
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

impl FaultType {
    /// Returns the type with this name.
    pub fn find(name: &str) -> Option<&'static Self> {
        FAULTS.iter().find(|fault_type| fault_type.name == name)
    }
}

const ON_NODES: &[Scope] = &[Scope::Any, Scope::Leader, Scope::PerNode, Scope::PerRegion];
const ON_LINKS: &[Scope] = &[Scope::Any, Scope::Leader, Scope::Clients, Scope::PerLink];

const DEFAULTS: FaultType = FaultType {
    name: "",
    aliases: &[],
    meaning: "",
    targets: TargetType::Nodes,
    scopes: ON_NODES,
    parameters: &[],
    typical: &[],
    is_instantaneous: false,
    violates: None,
    scheduled: |_| unreachable!("every type of fault can be scheduled"),
    random: |_| unreachable!("every type of fault can be random"),
};

/// Every type of fault. The order determines the random streams of a plan, so only append to it.
pub const FAULTS: &[FaultType] = &[
    FaultType {
        name: "partition",
        aliases: &["network", "network-partition", "netsplit", "split-brain"],
        meaning: "Drops all messages between the groups.",
        targets: TargetType::Groups,
        scopes: &[Scope::Any, Scope::Clients],
        scheduled: |fields| Fault::Partition { groups: fields.groups() },
        random: |_| FaultKind::Split,
        ..DEFAULTS
    },
    FaultType {
        name: "cut",
        meaning: "Drops all messages on the links.",
        targets: TargetType::Links,
        scopes: ON_LINKS,
        scheduled: |fields| on_links(fields, &|from, to| Fault::Cut { from, to }),
        random: |_| FaultKind::OneWay,
        ..DEFAULTS
    },
    FaultType {
        name: "isolate",
        meaning: "Disconnects the targets from everything else. A node that is isolated at random keeps \
                  its links to clients.",
        targets: TargetType::Endpoints,
        scopes: &[Scope::Any, Scope::Leader, Scope::Clients, Scope::PerNode, Scope::PerRegion],
        scheduled: |fields| Fault::Isolate { alone: fields.endpoints() },
        random: |_| FaultKind::Isolate,
        ..DEFAULTS
    },
    FaultType {
        name: "bridge",
        meaning: "Drops all messages between two groups, while the remaining nodes reach both.",
        targets: TargetType::Groups,
        scopes: &[Scope::Any],
        scheduled: bridge,
        random: |_| FaultKind::Bridge,
        ..DEFAULTS
    },
    FaultType {
        name: "slow-link",
        aliases: &["delay", "latency", "slow"],
        meaning: "Adds `extra` to the latency of each message.",
        targets: TargetType::Links,
        scopes: ON_LINKS,
        parameters: &["extra"],
        typical: &[("extra", "50ms")],
        scheduled: |fields| {
            let extra = fields.distribution("extra");
            on_links(fields, &|from, to| Fault::Slow { from, to, extra: extra.clone() })
        },
        random: |fields| FaultKind::Slow(fields.distribution("extra")),
        ..DEFAULTS
    },
    FaultType {
        name: "lossy",
        aliases: &["loss", "drop", "packet-loss", "message-loss"],
        meaning: "Drops each message with the probability `drop`.",
        targets: TargetType::Links,
        scopes: &[Scope::Any, Scope::Clients, Scope::PerLink],
        parameters: &["drop"],
        typical: &[("drop", "0.3")],
        scheduled: |fields| {
            let drop = fields.probability("drop");
            on_links(fields, &|from, to| Fault::Lossy { from, to, drop })
        },
        random: |fields| FaultKind::Lossy(nonzero_probability(fields, "drop")),
        ..DEFAULTS
    },
    FaultType {
        name: "duplicating",
        aliases: &["duplicate"],
        meaning: "Duplicates each message between nodes with the probability `duplicate`.",
        targets: TargetType::Links,
        scopes: &[Scope::Any, Scope::PerLink],
        parameters: &["duplicate"],
        typical: &[("duplicate", "0.3")],
        scheduled: |fields| {
            let duplicate = fields.probability("duplicate");
            let fault = on_links(fields, &|from, to| Fault::Duplicating { from, to, duplicate });
            if fault.endpoints().iter().any(|endpoint| matches!(endpoint, Endpoint::Client(_))) {
                fields.wrong("", "messages cannot be duplicated on client links");
            }
            fault
        },
        random: |fields| FaultKind::Duplicating(nonzero_probability(fields, "duplicate")),
        ..DEFAULTS
    },
    FaultType {
        name: "reordering",
        aliases: &["reorder"],
        meaning: "Delays each message with the probability `reorder`, so that later ones can overtake it.",
        targets: TargetType::Links,
        scopes: &[Scope::Any, Scope::Clients, Scope::PerLink],
        parameters: &["reorder"],
        typical: &[("reorder", "0.3")],
        scheduled: |fields| {
            let reorder = fields.probability("reorder");
            on_links(fields, &|from, to| Fault::Reordering { from, to, reorder })
        },
        random: |fields| FaultKind::Reordering(nonzero_probability(fields, "reorder")),
        ..DEFAULTS
    },
    FaultType {
        name: "flapping",
        meaning: "Takes the links down for the fraction `down` of each `period`.",
        targets: TargetType::Links,
        scopes: ON_LINKS,
        parameters: &["period", "down"],
        typical: &[("period", "100ms"), ("down", "0.5")],
        scheduled: |fields| {
            let (period, down) = (fields.duration("period"), nonzero_probability(fields, "down"));
            on_links(fields, &|from, to| Fault::Flapping { from, to, period, down })
        },
        random: |fields| FaultKind::Flapping(fields.duration("period"), nonzero_probability(fields, "down")),
        ..DEFAULTS
    },
    FaultType {
        name: "crash",
        aliases: &["restart", "node-crash", "power-loss"],
        meaning: "Cuts the power until the fault ends. `unsynced` selects the unsynced writes that \
                  survive, and `wipe` erases the disk.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        parameters: &["unsynced", "wipe"],
        scheduled: |fields| {
            let (unsynced, wipe) = crash_parameters(fields);
            fields.ends("restart");
            on_nodes(fields, &|node| Fault::Crash { node, tail: unsynced.unwrap_or_default(), wipe })
        },
        random: |fields| match crash_parameters(fields) {
            (_, true) => FaultKind::Wipe,
            (unsynced, false) => FaultKind::Crash(unsynced),
        },
        ..DEFAULTS
    },
    FaultType {
        name: "pause",
        meaning: "Suspends the targets. They handle their messages and timeouts when they resume.",
        targets: TargetType::Endpoints,
        scopes: &[Scope::Any, Scope::Leader, Scope::Clients, Scope::PerNode, Scope::PerRegion],
        scheduled: |fields| Fault::together(fields.processes().into_iter().map(Fault::pause)),
        random: |_| FaultKind::Pause,
        ..DEFAULTS
    },
    FaultType {
        name: "clock-step",
        aliases: &["clock", "skew", "clock-skew", "clock-jump"],
        meaning: "Makes the wall clock jump. A random step has `at_most` instead of `by`, and goes in \
                  either direction.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        parameters: &["by"],
        typical: &[("at_most", "500ms")],
        is_instantaneous: true,
        scheduled: |fields| {
            let by = fields.step("by");
            on_nodes(fields, &|node| Fault::ClockStep { node, by })
        },
        random: |fields| FaultKind::ClockStep(fields.duration("at_most")),
        ..DEFAULTS
    },
    FaultType {
        name: "clock-drift",
        meaning: "Changes the rate of both clocks. Random drift has `at_most_ppm` instead of `drift_ppm`, \
                  and goes in either direction.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        parameters: &["drift_ppm"],
        typical: &[("at_most_ppm", "10000")],
        scheduled: |fields| {
            let ppm = fields.number("drift_ppm", -999_999, 1_000_000);
            on_nodes(fields, &|node| Fault::ClockDrift { node, ppm })
        },
        random: |fields| FaultKind::ClockDrift(fields.number("at_most_ppm", 1, 999_999).unsigned_abs()),
        ..DEFAULTS
    },
    FaultType {
        name: "clock-freeze",
        meaning: "Stops both clocks, and therefore all timers.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        violates: Some(Assumption::BoundedDrift),
        scheduled: |fields| on_nodes(fields, &|node| Fault::ClockFreeze { node }),
        random: |_| FaultKind::ClockFreeze,
        ..DEFAULTS
    },
    FaultType {
        name: "slow-disk",
        meaning: "Adds `extra` to the latency of each sync.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        parameters: &["extra"],
        typical: &[("extra", "50ms")],
        scheduled: |fields| {
            let extra = fields.distribution("extra");
            on_nodes(fields, &|node| Fault::SlowDisk { node, extra: extra.clone() })
        },
        random: |fields| FaultKind::SlowDisk(fields.distribution("extra")),
        ..DEFAULTS
    },
    FaultType {
        name: "lying-sync",
        meaning: "Reports that syncs succeed without persisting the data, which a crash then loses.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        violates: Some(Assumption::DurableSyncs),
        scheduled: |fields| on_nodes(fields, &|node| Fault::LyingSync { node }),
        random: |_| FaultKind::LyingSync,
        ..DEFAULTS
    },
    FaultType {
        name: "crash-writing",
        meaning: "Crashes a node at its next disk write.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        parameters: &["unsynced"],
        scheduled: |fields| {
            fields.ends("restart");
            let tail = fields.unsynced().unwrap_or_default();
            on_nodes(fields, &|node| Fault::CrashWriting { node, tail })
        },
        random: |fields| FaultKind::CrashWriting(fields.unsynced()),
        ..DEFAULTS
    },
    FaultType {
        name: "crash-syncing",
        meaning: "Crashes a node just before its next sync completes.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        parameters: &["unsynced"],
        scheduled: |fields| {
            fields.ends("restart");
            let tail = fields.unsynced().unwrap_or_default();
            on_nodes(fields, &|node| Fault::CrashSyncing { node, tail })
        },
        random: |fields| FaultKind::CrashSyncing(fields.unsynced()),
        ..DEFAULTS
    },
    FaultType {
        name: "crash-all",
        meaning: "Crashes every node at once.",
        targets: TargetType::Cluster,
        scopes: &[Scope::Any],
        parameters: &["unsynced"],
        violates: Some(Assumption::MinorityCrashes),
        scheduled: |fields| {
            fields.ends("restart");
            let tail = fields.unsynced().unwrap_or_default();
            Fault::together(fields.all_nodes().into_iter().map(|node| Fault::Crash {
                node,
                tail,
                wipe: false,
            }))
        },
        random: |fields| FaultKind::CrashAll(fields.unsynced()),
        ..DEFAULTS
    },
    FaultType {
        name: "disk-full",
        meaning: "Makes the disk reject writes. The node stops at its next write, and restarts when the \
                  fault ends.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        scheduled: |fields| on_nodes(fields, &|node| Fault::DiskFull { node }),
        random: |_| FaultKind::DiskFull,
        ..DEFAULTS
    },
    FaultType {
        name: "failing-write",
        meaning: "Loses one unsynced write. The next sync reports the error, and the node stops until the \
                  fault ends, unless its replica handles the error.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        scheduled: |fields| on_nodes(fields, &|node| Fault::FailingWrite { node }),
        random: |_| FaultKind::FailingWrite,
        ..DEFAULTS
    },
    FaultType {
        name: "rot",
        meaning: "Corrupts a record on disk. A node that restarts meanwhile stays down until the fault \
                  ends. With `unnoticed`, it starts without the record and, if it stores a log, without \
                  all later ones.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        parameters: &["unnoticed"],
        scheduled: |fields| {
            let unnoticed = fields.flag("unnoticed");
            on_nodes(fields, &|node| Fault::Rot { node, unnoticed })
        },
        random: |fields| {
            if fields.flag("unnoticed") { FaultKind::UnnoticedRot } else { FaultKind::Rot }
        },
        ..DEFAULTS
    },
    FaultType {
        name: "deaf",
        meaning: "Drops all messages from the other nodes to the targets, which can still send.",
        targets: TargetType::Nodes,
        scopes: &[Scope::Any, Scope::Leader, Scope::PerNode],
        scheduled: deaf,
        random: |_| FaultKind::Deaf,
        ..DEFAULTS
    },
    FaultType {
        name: "delayed-duplicates",
        meaning: "Duplicates messages between nodes, and delivers all the duplicates when the fault ends.",
        targets: TargetType::Links,
        scopes: &[Scope::Any, Scope::PerLink],
        parameters: &["duplicate"],
        typical: &[("duplicate", "0.3")],
        scheduled: |fields| {
            let duplicate = nonzero_probability(fields, "duplicate");
            let fault = on_links(fields, &|from, to| Fault::DelayedDuplicates { from, to, duplicate });
            if fault.endpoints().iter().any(|endpoint| matches!(endpoint, Endpoint::Client(_))) {
                fields.wrong("", "messages cannot be duplicated on client links");
            }
            fault
        },
        random: |fields| FaultKind::DelayedDuplicates(nonzero_probability(fields, "duplicate")),
        ..DEFAULTS
    },
    FaultType {
        name: "narrow-link",
        meaning: "Limits bandwidth, so that messages queue according to their size. The queue drains when \
                  the fault ends.",
        targets: TargetType::Links,
        scopes: ON_LINKS,
        parameters: &["bytes_per_second"],
        typical: &[("bytes_per_second", "2000")],
        scheduled: |fields| {
            let bytes_per_second = fields.number("bytes_per_second", 1, i32::MAX).unsigned_abs();
            on_links(fields, &|from, to| Fault::Narrow { from, to, bytes_per_second })
        },
        random: |fields| FaultKind::Narrow(fields.number("bytes_per_second", 1, i32::MAX).unsigned_abs()),
        ..DEFAULTS
    },
    FaultType {
        name: "busy",
        meaning: "Makes a node process its events one at a time, taking `each` per event.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        parameters: &["each"],
        typical: &[("each", "5ms")],
        scheduled: |fields| {
            let each = fields.distribution("each");
            on_nodes(fields, &|node| Fault::Busy { node, each: each.clone() })
        },
        random: |fields| FaultKind::Busy(fields.distribution("each")),
        ..DEFAULTS
    },
    FaultType {
        name: "client-crash",
        meaning: "Stops a client until the fault ends. Its pending operations have unknown outcomes, it \
                  does not release its locks, and it continues in a new session.",
        targets: TargetType::Clients,
        scopes: &[Scope::Clients],
        scheduled: |fields| on_clients(fields, &|client| Fault::ClientCrash { client }),
        random: |_| FaultKind::ClientCrash,
        ..DEFAULTS
    },
    FaultType {
        name: "session-expiry",
        meaning: "Ends a session as `client-crash` does, but the client continues at once.",
        targets: TargetType::Clients,
        scopes: &[Scope::Clients],
        is_instantaneous: true,
        scheduled: |fields| on_clients(fields, &|client| Fault::SessionExpiry { client }),
        random: |_| FaultKind::SessionExpiry,
        ..DEFAULTS
    },
    FaultType {
        name: "kill",
        meaning: "Kills a node's process until the fault ends. All writes survive, but unsynced ones \
                  remain unsynced, so a later `crash` can lose them.",
        targets: TargetType::Nodes,
        scopes: ON_NODES,
        scheduled: |fields| {
            fields.ends("restart");
            on_nodes(fields, &|node| Fault::Kill { node })
        },
        random: |_| FaultKind::Kill,
        ..DEFAULTS
    },
    FaultType {
        name: "slow-messages",
        meaning: "Adds `extra` to the latency of one type of message between nodes, named as in the output \
                  of `anachron run --trace`.",
        targets: TargetType::Links,
        scopes: &[Scope::Any, Scope::Leader, Scope::PerLink],
        parameters: &["messages", "extra"],
        typical: &[("extra", "50ms")],
        scheduled: |fields| {
            let (messages, extra) = (fields.word("messages"), fields.distribution("extra"));
            let slow =
                |from, to| Fault::SlowMessages { from, to, messages: messages.clone(), extra: extra.clone() };
            let fault = on_links(fields, &slow);
            if fault.endpoints().iter().any(|endpoint| matches!(endpoint, Endpoint::Client(_))) {
                fields.wrong(
                    "",
                    "this fault applies only to links between nodes\nhint: use `slow-link` to delay client links",
                );
            }
            fault
        },
        random: |fields| FaultKind::SlowMessages {
            messages: fields.word("messages"),
            extra: fields.distribution("extra"),
        },
        ..DEFAULTS
    },
];
