//! Options and modes of the `leaderless` strategy, which supports several versioning schemes, and of the
//! simpler `lamport` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::common::{
    Actors, DottedVersions, Extended, HybridClock, LamportClock, LastWriterWins, ReadPolicy, VectorVersions,
    WallClock,
};
use anachron_replication::leaderless::{
    AntiEntropy, Config, Extension, ExtraBug, InjectedBug, Leaderless, Quorums, ReadRepair, Replaces,
    first_replica,
};
use anachron_scenario::Model;
use anachron_simulators::Simulated;

use crate::strategy::description::{Description, Rules};
use crate::strategy::draw::Draw::{ChangesPromises, DefinesMode, Tunes};
use crate::strategy::draw::RESEND;
use crate::strategy::draw::Range::{Millis, NodeCount, OneOf, Optional, Unset};
use crate::strategy::feature::FeatureDraw;
use crate::strategy::mode::{Consistency, Formula, Level, Mode, PaperCost, Retries};
use crate::strategy::operations::DataType;
use crate::strategy::prerequisites::Need::{Any, Feature, Is, NoBug, Set};
use crate::strategy::prerequisites::features::{LOST_MEMORY, PARTITION, READ, RESTART, SLOW_NODE};
use crate::strategy::prerequisites::{Need, Remedy, Rule, Subject};
use crate::strategy::promises::{Promises, Survives};
use crate::strategy::{BuiltIn, OptionDoc, OptionError, Options, Strategy, StrategyEntry};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "leaderless",
    family: "leaderless",
    summary: "Dynamo-style replication: any node coordinates a write and sends it to the key's replicas, \
        with quorums, siblings, read repair and hinted handoff",
    options: &[
        VERSIONS,
        CONTEXT,
        SIBLINGS,
        REPLICAS,
        R,
        W,
        QUORUMS,
        HINT_AFTER,
        HANDOFF_INTERVAL,
        READ_REPAIR,
        GOSSIP_INTERVAL,
        ANTI_ENTROPY,
        TOMBSTONE_GRACE,
        RESEND_INTERVAL,
        REQUEST_TIMEOUT,
    ],
    modes: MODES,
    weakenings: || {
        let lists: [Vec<_>; 2] = [bug_docs!(InjectedBug::ALL.iter()), bug_docs!(ExtraBug::ALL.iter())];
        lists.concat()
    },
    configure: |options| DESCRIPTION.attach(configure(options)),
};

/// Leaderless replication with Lamport timestamps, as presented in the course.
pub(super) const LAMPORT: StrategyEntry = StrategyEntry {
    name: "lamport",
    family: "leaderless",
    summary: "leaderless replication with Lamport timestamps: any node accepts a write, and the highest timestamp wins",
    options: &[
        REPLICAS,
        R,
        W,
        QUORUMS,
        HINT_AFTER,
        HANDOFF_INTERVAL,
        READ_REPAIR,
        GOSSIP_INTERVAL,
        ANTI_ENTROPY,
        TOMBSTONE_GRACE,
        RESEND_INTERVAL,
        REQUEST_TIMEOUT,
    ],
    modes: LAMPORT_MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: |options| LAMPORT_DESCRIPTION.attach(configure_lamport(options)),
};

static DESCRIPTION: Description = Description {
    tagline: "Dynamo-style quorums; version vectors or Lamport clocks",
    draws: &[
        ("versions", DefinesMode),
        ("siblings", DefinesMode),
        ("r", DefinesMode),
        ("w", DefinesMode),
        ("context", ChangesPromises(OneOf(&["client", "carried"]))),
        ("n", ChangesPromises(NodeCount)),
        ("hint_after", ChangesPromises(Millis(10, 80))),
        ("quorums", ChangesPromises(OneOf(&["sloppy"]))),
        ("handoff_interval", RESEND),
        ("read_repair", Tunes(OneOf(&["never", "background", "all-replicas", "blocking"]))),
        ("gossip_interval", ChangesPromises(Optional(&Millis(50, 100)))),
        ("anti_entropy", Tunes(OneOf(&["everything", "merkle-trees"]))),
        ("tombstone_grace", ChangesPromises(Millis(100, 400))),
        ("resend_interval", RESEND),
        ("request_timeout", ChangesPromises(Millis(200, 800))),
    ],
    prerequisites: &[VERSION_PREREQUISITES, PREREQUISITES],
    features: FEATURES,
    data_type: DataType::of_siblings,
    base_mode: Some(base_mode),
    omitted_models: &[Model::Register],
    replica_of: Some(first_replica),
    ..Description::new(ENTRY, promises, rules)
};

static LAMPORT_DESCRIPTION: Description = Description {
    entry: LAMPORT,
    tagline: "Last write wins, ordered by Lamport clocks",
    prerequisites: &[LAMPORT_PREREQUISITES, PREREQUISITES],
    base_mode: Some(|subject| if favours_majorities(subject) { "lamport-majorities" } else { "lamport-one" }),
    ..DESCRIPTION
};

const FEATURES: &[FeatureDraw] = &[
    FeatureDraw {
        model: Some(Model::KeyValue),
        keys: &[2, 5, 12],
        ..FeatureDraw::new(
            "deletes with purges and a restart",
            &[("tombstone_grace", Millis(30, 150))],
            &[DELETE, LOST_MEMORY],
        )
    },
    FeatureDraw {
        model: Some(Model::KeyValue),
        keys: &[2, 5, 12],
        ..FeatureDraw::new(
            "hints with purges and a restart",
            &[("tombstone_grace", Millis(30, 150)), ("hint_after", Millis(10, 40))],
            &[DELETE, LOST_MEMORY],
        )
    },
    FeatureDraw::new(
        "sloppy quorums with a partition",
        &[("n", NodeCount), ("hint_after", Millis(10, 40)), ("quorums", OneOf(&["sloppy"]))],
        &[FALLBACK_REPLICA, PARTITION],
    ),
    FeatureDraw::new(
        "sloppy quorums with a restart",
        &[("n", NodeCount), ("hint_after", Millis(10, 40)), ("quorums", OneOf(&["sloppy"]))],
        &[FALLBACK_REPLICA, LOST_MEMORY],
    )
    .with_keys(&[2, 40, 40]),
    FeatureDraw::new(
        "hints under strict quorums with a restart",
        &[("n", NodeCount), ("hint_after", Millis(10, 40)), ("quorums", OneOf(&["strict"]))],
        &[FALLBACK_REPLICA, LOST_MEMORY],
    )
    .with_keys(&[2, 40, 40]),
    FeatureDraw::new(
        "hints without anti-entropy, with a partition",
        &[("hint_after", Millis(10, 40)), ("anti_entropy", Unset), ("gossip_interval", Unset)],
        &[PARTITION],
    ),
    FeatureDraw::new(
        "background read repair with a restart",
        &[("read_repair", OneOf(&["background", "all-replicas"]))],
        &[LOST_MEMORY],
    ),
    FeatureDraw::new(
        "blocking read repair with a partition",
        &[("read_repair", OneOf(&["blocking"]))],
        &[PARTITION],
    ),
    FeatureDraw::new(
        "Merkle trees with a partition",
        &[("anti_entropy", OneOf(&["merkle-trees"]))],
        &[PARTITION],
    ),
    FeatureDraw::new(
        "request timeouts with a partition",
        &[("request_timeout", Millis(30, 120))],
        &[PARTITION],
    ),
    FeatureDraw::new(
        "contexts of clients with a restart",
        &[("context", OneOf(&["client", "carried"]))],
        &[LOST_MEMORY],
    ),
];

fn promises(subject: Subject<'_>) -> Promises {
    let replicas = subject.count("n").unwrap_or(subject.nodes());
    let [r, w] = ["r", "w"].map(|name| match subject.choice(name) {
        Some("quorum") => replicas / 2 + 1,
        Some("all") => replicas,
        _ => subject.count(name).unwrap_or(1),
    });
    let eligible_nodes = if subject.is("quorums", "sloppy") { subject.nodes() } else { replicas };
    let reached_in_time = if reaches_fallbacks(subject, replicas) { eligible_nodes } else { replicas };
    // A fallback deletes a hint once it has delivered it, so two quorums must have one of the key's own replicas in common.
    let fallbacks = eligible_nodes.saturating_sub(replicas);
    let quorums_overlap = r + w > replicas + 2 * fallbacks;
    // A message that outlasts the grace period undoes a delete.
    let purges = subject.option("tombstone_grace").is_some() && subject.has_operation(&["delete"]);
    // A coordinator remembers only in memory which replicas need a hint.
    let hints_suffice = HINTS.is_met(subject) && !subject.loses_memory() && !purges;
    let supersedes_stored = match subject.choice("versions") {
        Some("wall-clock" | "client-vector") => false,
        Some("dotted" | "version-vector" | "server-vector") => subject.is("context", "coordinator"),
        _ => true,
    };
    Promises {
        writes_survive: if purges { Survives::Nothing } else { Survives::AnyCrashes },
        fresh_reads: quorums_overlap && !purges,
        ordered_per_node: supersedes_stored && !purges,
        catches_up: subject.option("gossip_interval").is_some() || hints_suffice,
        reads_only_replicas: eligible_nodes <= replicas,
        spare_nodes: reached_in_time.saturating_sub(r.max(w)),
        // A read with blocking repair takes two round trips.
        recovers: subject
            .duration("request_timeout")
            .is_none_or(|timeout| timeout > subject.message_delay().saturating_mul(4)),
        // These versions include the ID of their disk. With others, a node would reuse a version that it has forgotten.
        tolerates_disk_loss: subject.is("versions", "dotted") || subject.is("versions", "version-vector"),
        ..Promises::NONE
    }
}

/// Returns whether a request reaches the last fallback replica before its coordinator or its client gives up.
fn reaches_fallbacks(subject: Subject<'_>, replicas: usize) -> bool {
    /// The number of times that a coordinator sends a hint to one fallback before it tries the next.
    const ROUNDS: u64 = 2;
    let later_fallbacks = subject.nodes().saturating_sub(replicas + 1) as u64;
    let write =
        subject.duration("hint_after").unwrap_or_default().saturating_mul(1 + ROUNDS * later_fallbacks);
    let read = subject.duration("resend_interval").unwrap_or_default();
    subject.option("request_timeout").is_none() && write.max(read) < Promises::MAX_RESPONSE_TIME
}

fn base_mode(subject: Subject<'_>) -> &'static str {
    match subject.choice("read_repair") {
        Some("blocking") => "leaderless-majorities",
        Some("background" | "all-replicas") if favours_majorities(subject) => "leaderless-majorities",
        _ => "leaderless-siblings",
    }
}

/// Returns whether more of `r` and `w` are a majority of the nodes than are one node.
fn favours_majorities(subject: Subject<'_>) -> bool {
    let majority = subject.nodes() / 2 + 1;
    let sizes = ["r", "w"].map(|name| match subject.option(name) {
        None => Some(1),
        Some(size) if size == "quorum" => Some(majority),
        Some(_) => subject.count(name),
    });
    let count = |size| sizes.iter().filter(|&&own| own == Some(size)).count();
    count(majority) > count(1)
}

fn rules(subject: Subject<'_>) -> Rules {
    let update = "any node coordinates a write, and acknowledges it once a write quorum has stored it";
    let order = Rules::version_order(subject.choice("versions").unwrap_or("lamport"));
    let read = if subject.is("read_repair", "blocking") {
        "a read asks a read quorum, and writes the newest version back before it returns"
    } else {
        "a read asks a read quorum, and returns without waiting for any write-back"
    };
    Rules::without_leader(update, order, read)
}

/// The prerequisites that do not depend on the versioning scheme.
const PREREQUISITES: &[Rule] = &[
    (&["handoff_interval"], &[HINTS]),
    (&["anti_entropy"], &[Set("gossip_interval", "100ms")]),
    (&["leaderless-repair-before-sync"], &[Is("read_repair", &["background", "all-replicas"])]),
    (
        &["read_repair=background", "leaderless-repair-before-sync"],
        &[Any(&[READ_QUORUM, Is("read_repair", &["all-replicas"])]), READ],
    ),
    (&["read_repair=blocking"], &[READ]),
    (&["resend_interval"], &[Any(&[WRITE_QUORUM, READ_QUORUM, FALLBACK_REPLICA, HINTS])]),
    (&["quorums=sloppy", "dynamo-sloppy-quorum"], &[FALLBACK_REPLICA]),
    (&["dynamo-sloppy-quorum"], &[Is("quorums", &["strict"])]),
    (&["tombstone-gc-early"], &[Set("tombstone_grace", "100ms")]),
    (&["tombstone_grace", "tombstone-gc-early"], &[DELETE]),
    (
        &["leaderless-unknown-reported-as-failed"],
        &[Set("request_timeout", "50ms"), Any(&[WRITE_QUORUM, FALLBACK_REPLICA, SLOW_NODE])],
    ),
    (&["lamport-not-merged-on-receive"], &[NoBug("lww-wall-clock")]),
    (&["vv-actor-reuse"], &[RESTART]),
];

const VERSION_PREREQUISITES: &[Rule] = &[
    (
        &["context", "siblings=all", "siblings=one", "siblings-concurrent-dropped", "vv-actor-reuse"],
        &[VECTORS],
    ),
    (&["leaderless-context-ignored"], &[VECTORS]),
    (&["leaderless-duplicate-reply-counted"], &[READ_QUORUM]),
    (
        &["leaderless-repair-only-if-absent"],
        &[Is("read_repair", &["blocking", "background", "all-replicas"])],
    ),
    (&["lamport-not-merged-on-receive", "lww-wall-clock"], &[Is("versions", &["lamport", "hybrid"])]),
    (&["abd-no-tag-tiebreak"], &[Is("versions", &["lamport", "hybrid", "wall-clock"])]),
];

const LAMPORT_PREREQUISITES: &[Rule] = &[(
    &["siblings-concurrent-dropped", "vv-actor-reuse"],
    &[Feature {
        what: "version vectors",
        is_present: |_| false,
        remedy: |subject| subject.set("name=leaderless"),
    }],
)];

const VECTORS: Need = Is("versions", &["dotted", "version-vector", "server-vector", "client-vector"]);

const HINTS: Need = Set("hint_after", "50ms");

const READ_QUORUM: Need = Feature {
    what: "`r` to be at least 2",
    is_present: |subject| subject.option("r").is_some_and(|size| size != 1),
    remedy: |subject| subject.set("options.r=2"),
};

const WRITE_QUORUM: Need = Feature {
    what: "`w` to be at least 2",
    is_present: |subject| subject.option("w").is_some_and(|size| size != 1),
    remedy: |subject| subject.set("options.w=2"),
};

const FALLBACK_REPLICA: Need = Feature {
    what: "`n` to be less than the number of nodes",
    is_present: |subject| subject.option("n").is_some_and(|n| n != subject.scenario.cluster.nodes.len()),
    remedy: |subject| {
        let nodes = subject.scenario.cluster.nodes.len();
        if nodes == 1
            || ["r", "w"].into_iter().filter_map(|name| subject.option(name)).any(|size| size == nodes)
        {
            return Remedy::Edit(format!("set the option `n` to {nodes}, and add a node to `cluster.nodes`"));
        }
        subject.set(&format!("options.n={}", nodes - 1))
    },
};

const DELETE: Need = Feature {
    what: "a delete",
    is_present: |subject| subject.has_operation(&["delete"]),
    remedy: |_| Remedy::Edit("give a client a `delete` operation of the `key-value` model".to_owned()),
};

const VERSIONS: OptionDoc = OptionDoc {
    name: "versions",
    values: "\"lamport\", \"wall-clock\", \"hybrid\", \"version-vector\", \"server-vector\", \"client-vector\" or \"dotted\"",
    default: "dotted",
    meaning: "how versions are ordered: by timestamp (last write wins), or by a per-node, per-client or \
        dotted version vector that keeps concurrent writes as siblings; server-vector is a per-node vector \
        that also keeps the values which a client has not read",
};

const CONTEXT: OptionDoc = OptionDoc {
    name: "context",
    values: "\"coordinator\", \"client\" or \"carried\"",
    default: "coordinator",
    meaning: "which versions a write supersedes when version vectors are used: all versions stored by its \
        coordinator, those that the client has read through that coordinator, or those of its last read at any \
        node, whose context it carries as in Dynamo",
};

const SIBLINGS: OptionDoc = OptionDoc {
    name: "siblings",
    values: "\"all\", \"one\" or \"union\"",
    default: "all",
    meaning: "how a read resolves siblings: return all of them, one of them, or their set union; with \
        \"union\", each key is a set that supports add and remove",
};

const REPLICAS: OptionDoc = OptionDoc {
    name: "n",
    values: "a number from 1 to the number of nodes",
    default: "all nodes",
    meaning: "number of replicas of each key",
};

const R: OptionDoc = OptionDoc {
    name: "r",
    values: "a number from 1 to n, \"quorum\" (a majority of n) or \"all\"",
    default: "1",
    meaning: "read quorum: the number of responses that a read waits for, including the coordinator's; the \
        request goes to all replicas of the key",
};

const W: OptionDoc = OptionDoc {
    name: "w",
    values: "a number from 1 to n, \"quorum\" (a majority of n) or \"all\"",
    default: "1",
    meaning: "write quorum: the number of replicas, including the coordinator, that must store a write \
        before it is acknowledged",
};

const QUORUMS: OptionDoc = OptionDoc {
    name: "quorums",
    values: "\"strict\" or \"sloppy\"",
    default: "strict",
    meaning: "whether fallback replicas, which replace unreachable preferred replicas, count towards r and w",
};

const HINT_AFTER: OptionDoc = OptionDoc {
    name: "hint_after",
    values: "a duration",
    default: "never",
    meaning: "how long a coordinator waits for a preferred replica before it sends the write to a fallback replica as a hint",
};

const HANDOFF_INTERVAL: OptionDoc = OptionDoc {
    name: "handoff_interval",
    values: "a duration",
    default: "100ms",
    meaning: "how often a node tries to deliver its stored hints",
};

const READ_REPAIR: OptionDoc = OptionDoc {
    name: "read_repair",
    values: "\"never\", \"background\", \"all-replicas\" or \"blocking\"",
    default: "never",
    meaning: "background: a read sends the newest version to those replicas in its quorum that returned an \
        older one; all-replicas: also to those that respond later, as in Dynamo; \
        blocking: a read sends it to every replica not known to have it, and returns once w \
        replicas are known to have it",
};

const GOSSIP_INTERVAL: OptionDoc = OptionDoc {
    name: "gossip_interval",
    values: "a duration",
    default: "never",
    meaning: "how often a node runs anti-entropy with a random peer",
};

const ANTI_ENTROPY: OptionDoc = OptionDoc {
    name: "anti_entropy",
    values: "\"everything\" or \"merkle-trees\"",
    default: "everything",
    meaning: "how anti-entropy compares replicas: by sending all data, or by exchanging Merkle tree hashes \
        and sending only the differences",
};

const TOMBSTONE_GRACE: OptionDoc = OptionDoc {
    name: "tombstone_grace",
    values: "a duration longer than the maximum message delay",
    default: "forever",
    meaning: "minimum time for which a tombstone is kept before the replicas agree to purge it",
};

const RESEND_INTERVAL: OptionDoc = OptionDoc {
    name: "resend_interval",
    values: "a duration",
    default: "100ms",
    meaning: "how long a coordinator waits for a quorum before it resends its request",
};

const REQUEST_TIMEOUT: OptionDoc = OptionDoc {
    name: "request_timeout",
    values: "a duration",
    default: "never",
    meaning: "how long a coordinator waits for a quorum before it reports an unknown outcome to the client",
};

/// The versioning scheme.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Versioning {
    Lamport,
    WallClock,
    Hybrid,
    VersionVector,
    ClientVector,
    Dotted,
}

const LAMPORT_MODES: &[Mode] = &[
    Mode { name: "lamport-one", options: r#"{"r": 1, "w": 1, "gossip_interval": "100ms"}"#, ..QUORUM_ONE },
    Mode {
        name: "lamport-majorities",
        options: r#"{"r": $majority, "w": $majority, "gossip_interval": "100ms"}"#,
        promise: Consistency::weaker(Level::Eventual, 4, AnomalyKind::StaleRead),
        ..QUORUM_MAJORITY
    },
];

const MODES: &[Mode] = &[
    Mode {
        name: "leaderless-siblings",
        options: r#"{"versions": "dotted", "siblings": "one", "r": 1, "w": 1, "gossip_interval": "100ms"}"#,
        promise: Consistency::weaker(Level::Siblings, 1, AnomalyKind::StaleRead),
        ..QUORUM_ONE
    },
    Mode {
        name: "leaderless-majorities",
        options: r#"{"versions": "dotted", "siblings": "one", "r": $majority, "w": $majority, "read_repair": "blocking", "gossip_interval": "100ms"}"#,
        promise: Consistency::weaker(Level::Eventual, 0, AnomalyKind::StaleRead),
        difference: Some(
            "blocking read repair also writes the result to replicas that were not part of the read quorum",
        ),
        ..QUORUM_MAJORITY
    },
];

const QUORUM_ONE: Mode = Mode {
    source: "Kleppmann 2017, chapter 5, Leaderless Replication; DeCandia et al. 2007, section 4.5",
    promise: Consistency::weaker(Level::Eventual, 1, AnomalyKind::StaleRead),
    retries: Retries::GiveUp,
    write: PaperCost { messages: Formula::ROUND, delays: Formula::ZERO },
    read: PaperCost::LOCAL,
    ..Mode::BASE
};

const QUORUM_MAJORITY: Mode = Mode { write: PaperCost::ROUND, read: PaperCost::ROUND, ..QUORUM_ONE };

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let schemes = [
        ("lamport", Versioning::Lamport),
        ("wall-clock", Versioning::WallClock),
        ("hybrid", Versioning::Hybrid),
        ("version-vector", Versioning::VersionVector),
        ("server-vector", Versioning::VersionVector),
        ("client-vector", Versioning::ClientVector),
        ("dotted", Versioning::Dotted),
    ];
    let versioning = options.choice("versions", &schemes, Versioning::Dotted)?;
    let contexts = [
        ("coordinator", Replaces::WhatTheCoordinatorHolds),
        ("client", Replaces::WhatTheClientRead),
        ("carried", Replaces::WhatTheClientRead),
    ];
    let read_policies = [("all", ReadPolicy::All), ("one", ReadPolicy::One), ("union", ReadPolicy::Union)];
    let actors = if versioning == Versioning::ClientVector { Actors::Clients } else { Actors::Nodes };
    let config = Config {
        replaces: options.choice("context", &contexts, Replaces::default())?,
        reading: options.choice("siblings", &read_policies, ReadPolicy::default())?,
        actors,
        ..common_config(options)?
    };
    Ok(build_strategy(versioning, config, options))
}

fn configure_lamport(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    Ok(build_strategy(Versioning::Lamport, common_config(options)?, options))
}

/// Parses the options that do not depend on the versioning scheme.
fn common_config(options: &Options<'_>) -> Result<Config, OptionError> {
    let defaults = Config::default();
    let to_u16 = |count| u16::try_from(count).expect("at most the size of a cluster");
    let replicas = options.number("n", 1..=options.nodes())?;
    let quorum = |name| options.quorum(name, replicas.unwrap_or(options.nodes()));
    let quorums = [("strict", Quorums::Strict), ("sloppy", Quorums::Sloppy)];
    let repairs = [
        ("never", ReadRepair::Never),
        ("background", ReadRepair::Background),
        ("all-replicas", ReadRepair::Background),
        ("blocking", ReadRepair::Blocking),
    ];
    let anti_entropy_choices =
        [("everything", AntiEntropy::Everything), ("merkle-trees", AntiEntropy::MerkleTrees)];
    let config = Config {
        replicas: replicas.map(to_u16),
        read_quorum: quorum("r")?.map_or(1, to_u16),
        write_quorum: quorum("w")?.map_or(1, to_u16),
        quorums: options.choice("quorums", &quorums, defaults.quorums)?,
        hint_after: options.optional_duration("hint_after")?,
        handoff_interval: options.duration("handoff_interval", defaults.handoff_interval)?,
        read_repair: options.choice("read_repair", &repairs, defaults.read_repair)?,
        gossip_interval: options.optional_duration("gossip_interval")?,
        anti_entropy: options.choice("anti_entropy", &anti_entropy_choices, defaults.anti_entropy)?,
        tombstone_grace: options.optional_duration("tombstone_grace")?,
        resend_interval: options.duration("resend_interval", defaults.resend_interval)?,
        request_timeout: options.optional_duration("request_timeout")?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
        ..defaults
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    Ok(config)
}

fn build_strategy(versioning: Versioning, config: Config, options: &Options<'_>) -> Box<dyn Strategy> {
    let has_vectors = !matches!(versioning, Versioning::Lamport | Versioning::Hybrid | Versioning::WallClock);
    let extension = Extension {
        clients_carry_context: has_vectors && options.is("context", "carried"),
        repairs_late_responses: options.is("read_repair", "all-replicas"),
        keeps_unseen_values: has_vectors && options.is("versions", "server-vector"),
        bugs: options
            .injected_bugs()
            .filter_map(ExtraBug::from_name)
            .filter(|bug| bug.can_act(&config, has_vectors))
            .collect(),
    };
    // This injected bug replaces the logical clock with the wall clock.
    let uses_wall_clock = config.weakenings.contains(InjectedBug::WallClock);
    let build = match versioning {
        Versioning::Lamport if !uses_wall_clock => build::<Leaderless<LastWriterWins<LamportClock>>>,
        Versioning::Hybrid if !uses_wall_clock => build::<Leaderless<LastWriterWins<HybridClock>>>,
        Versioning::Lamport | Versioning::Hybrid | Versioning::WallClock => {
            build::<Leaderless<LastWriterWins<WallClock>>>
        }
        Versioning::VersionVector | Versioning::ClientVector => build::<Leaderless<VectorVersions>>,
        Versioning::Dotted => build::<Leaderless<DottedVersions>>,
    };
    build(config, extension)
}

fn build<R>(config: Config, extension: Extension) -> Box<dyn Strategy>
where
    R: Simulated<Config = Config> + 'static,
    Extended<R>: Simulated<Config = (Config, Extension)>,
{
    if extension == Extension::default() {
        Box::new(BuiltIn::<R>(config))
    } else {
        Box::new(BuiltIn::<Extended<R>>((config, extension)))
    }
}
