//! Options and modes of the `leaderless` strategy, which supports several versioning schemes, and of the
//! simpler `lamport` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::common::{
    Actors, DottedVersions, Extended, HybridClock, LamportClock, LastWriterWins, ReadPolicy, VectorVersions,
    WallClock,
};
use anachron_replication::leaderless::{
    AntiEntropy, Config, Extension, ExtraBug, InjectedBug, Leaderless, MAX_ANSWERED_READS, Quorums,
    ReadRepair, Replaces, first_replica,
};
use anachron_scenario::Model;
use anachron_simulators::Simulated;
use anachron_vocabulary::{Diagnostic, NodeId};

use super::strategy::description::Need::{Any, Feature, Is, NoBug, Set};
use super::strategy::description::Range::{Millis, NodeCount, OneOf, Optional, Unset};
use super::strategy::description::needs::{LOST_MEMORY, PARTITION, READ, RESTART, SLOW_NODE};
use super::strategy::description::{
    CausalContext, Description, Drill, Duties, FeatureDraw, Need, OptionRow, Precision, Promises, Purpose,
    Remedy, Repair, Routing, Rule, Situation, Subject, Supersession, Survives, ValueType, VersionRules,
    option_docs,
};
use super::strategy::mode::{Consistency, Formula, Level, Mode, PaperCost, Retries};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{RESEND, data_type_of_siblings, rows};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "leaderless",
    family: "leaderless",
    summary: "Dynamo-style replication: any node coordinates a write and sends it to the key's replicas, \
        with quorums, siblings, read repair and hinted handoff",
    options: option_docs!(OPTIONS),
    modes: MODES,
    weakenings: || {
        let lists: [Vec<_>; 2] = [bug_docs!(InjectedBug::ALL.iter()), bug_docs!(ExtraBug::ALL.iter())];
        lists.concat()
    },
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

/// Leaderless replication with Lamport timestamps, as presented in the course.
pub(super) const LAMPORT: StrategyEntry = StrategyEntry {
    name: "lamport",
    family: "leaderless",
    summary: "leaderless replication with Lamport timestamps: any node accepts a write, and the highest timestamp wins",
    options: option_docs!(LAMPORT_OPTIONS),
    modes: LAMPORT_MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: Configure::Function(|options| LAMPORT_DESCRIPTION.configure(options, configure_lamport)),
};

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "versions",
        ValueType::Choice(&[
            "lamport",
            "wall-clock",
            "hybrid",
            "version-vector",
            "server-vector",
            "client-vector",
            "dotted",
        ]),
        "how versions are ordered: by timestamp (last write wins), or by a per-node, per-client or \
             dotted version vector that keeps concurrent writes as siblings; server-vector is a per-node vector \
             that also keeps the values which a client has not read",
    )
    .default("dotted")
    .drawn_since(4, OneOf(&["version-vector", "server-vector", "client-vector"])),
    OptionRow::new("context", ValueType::Choice(&["coordinator", "client", "carried"]), "which versions a write supersedes when version vectors are used: all versions stored by its \
             coordinator, those that the client has read through that coordinator, or those of its last read at any \
             node, whose context it carries as in Dynamo").default("coordinator").drawn_since(1, OneOf(&["client", "carried"])),
    OptionRow::new(
        "siblings",
        ValueType::Choice(&["all", "one", "union"]),
        "how a read resolves siblings: return all of them, one of them, or their set union; with \
             \"union\", each key is a set that supports add and remove",
    )
    .default("all")
    .purpose(Purpose::Siblings),
    OptionRow::new("n", ValueType::NodeCount, "number of replicas of each key")
        .if_unset("all nodes")
        .drawn_since(1, NodeCount)
        .purpose(Purpose::Replicas),
    OptionRow::new(
        "r",
        ValueType::Quorum,
        "read quorum: the number of responses that a read waits for, including the coordinator's; the \
             request goes to all replicas of the key, but to none if the coordinator's copy is enough, unless read_repair is all-replicas",
    )
    .default("1"),
    OptionRow::new(
        "w",
        ValueType::Quorum,
        "write quorum: the number of replicas, including the coordinator, that must store a write \
             before it is acknowledged",
    )
    .default("1"),
    OptionRow::new(
        "quorums",
        ValueType::Choice(&["strict", "sloppy"]),
        "whether fallback replicas, which replace unreachable preferred replicas, count towards r and w",
    )
    .default("strict")
    .drawn_since(1, OneOf(&["sloppy"]))
    .drawn_after("hint_after"),
    OptionRow::new("hint_after", ValueType::Duration, "how long a coordinator waits for a preferred replica before it sends the write to a fallback replica as a hint").if_unset("never").drawn_since(1, Millis(10, 80)),
    OptionRow::new(
        "handoff_interval",
        ValueType::Duration,
        "how often a node tries to deliver its stored hints",
    )
    .default("100ms")
    .drawn_since(1, RESEND),
    OptionRow::new(
        "read_repair",
        ValueType::Choice(&["never", "background", "all-replicas", "blocking"]),
        "background: a read sends the newest version to those replicas in its quorum that returned an \
             older one; all-replicas: also to those that respond later, as in Dynamo; \
             blocking: a read sends it to every replica not known to have it, and returns once w \
             replicas are known to have it",
    )
    .default("never")
    .drawn_since(1, OneOf(&["never", "background", "all-replicas", "blocking"]))
    .purpose(Purpose::ReadRepair),
    OptionRow::new(
        "gossip_interval",
        ValueType::Duration,
        "how often a node runs anti-entropy with a random peer",
    )
    .if_unset("never")
    .drawn_since(1, Optional(&Millis(50, 100)))
    .purpose(Purpose::GossipInterval),
    OptionRow::new(
        "anti_entropy",
        ValueType::Choice(&["everything", "merkle-trees"]),
        "how anti-entropy compares replicas: by sending all data, or by exchanging Merkle tree hashes \
             and sending only the differences",
    )
    .default("everything")
    .drawn_since(1, OneOf(&["everything", "merkle-trees"])),
    OptionRow::new(
        "tombstone_grace",
        ValueType::Duration,
        "minimum time for which a tombstone is kept before the replicas agree to purge it",
    )
    .values("a duration longer than the maximum message delay")
    .if_unset("forever")
    .drawn_since(1, Millis(100, 400)),
    rows::resend_interval("how long a coordinator waits for a quorum before it resends its request"),
    OptionRow::new(
        "request_timeout",
        ValueType::Duration,
        "how long a coordinator waits for a quorum before it reports an unknown outcome to the client",
    )
    .if_unset("never")
    .drawn_since(1, Millis(200, 800)),
    rows::LAMPORT_RULE,
];

/// The options that do not depend on the versioning scheme.
const LAMPORT_OPTIONS: &[OptionRow] = OPTIONS.split_at(3).1;

static DESCRIPTION: Description = describe(ENTRY)
    .tagline("Dynamo-style quorums; version vectors or Lamport clocks")
    .mode_headings(&[
        ("leaderless-siblings", super::VERSION_VECTORS),
        ("leaderless-majorities", super::VERSION_VECTORS),
    ])
    .prerequisites(&[VERSION_PREREQUISITES, PREREQUISITES])
    .base_mode(base_mode)
    .explore_error(|subject| {
        subject.is("context", "carried").then(|| {
            Diagnostic::new("the model checker's clients cannot carry a context")
                .with_hint("set the option `context` to \"client\"")
        })
    });

static LAMPORT_DESCRIPTION: Description = describe(LAMPORT)
    .tagline("Last write wins, ordered by Lamport clocks")
    .mode_headings(&[("lamport-one", super::LAMPORT_CLOCKS), ("lamport-majorities", super::LAMPORT_CLOCKS)])
    .prerequisites(&[LAMPORT_PREREQUISITES, PREREQUISITES])
    .base_mode(|subject| if favours_majorities(subject) { "lamport-majorities" } else { "lamport-one" });

/// The runs of `lamport` draw all of `OPTIONS`, and discard the values that it rejects. Saved seeds depend on those draws.
const fn describe(entry: StrategyEntry) -> Description {
    Description::new(entry, OPTIONS, promises)
        .features(FEATURES)
        .situations(SITUATIONS)
        .duties(duties)
        .drills(drills)
        .data_type(data_type_of_siblings)
        .omitted_models(&[Model::Register])
        .replica_of(first_replica)
        .routing(Routing::Coordinator)
}

const SITUATIONS: &[Situation] = &[
    Situation::new("hint handed off").only_if(&[HINTS]),
    Situation::new("hint stored on a fallback")
        .only_if(&[HINTS, Is("quorums", &["sloppy"])])
        .needs(&[FALLBACK_REPLICA]),
    Situation::new("tombstone purged")
        .only_if(&[Set("tombstone_grace", "100ms")])
        .needs(&[DELETE, SHORT_GRACE]),
];

const FEATURES: &[FeatureDraw] = &[
    FeatureDraw::new(
        "deletes with purges and a restart",
        &[("tombstone_grace", Millis(30, 150))],
        &[DELETE, LOST_MEMORY],
    )
    .with_model(Model::KeyValue, &[2, 5, 12]),
    FeatureDraw::new(
        "hints with purges and a restart",
        &[("tombstone_grace", Millis(30, 150)), ("hint_after", Millis(10, 40))],
        &[DELETE, LOST_MEMORY],
    )
    .with_model(Model::KeyValue, &[2, 5, 12]),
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

    let mut promises = Promises::NONE;
    promises.writes_survive = if purges { Survives::Nothing } else { Survives::AnyCrashes };
    promises.fresh_reads = quorums_overlap && !purges;
    promises.ordered_per_node = supersedes_stored && !purges;
    promises.catches_up = subject.option("gossip_interval").is_some() || hints_suffice;
    promises.reads_only_replicas = eligible_nodes <= replicas;
    promises.spare_nodes = reached_in_time.saturating_sub(r.max(w));
    // A read with blocking repair takes two round trips.
    promises.recovers = subject
        .duration("request_timeout")
        .is_none_or(|timeout| timeout > subject.message_delay().saturating_mul(4));
    // These versions include the ID of their disk. With others, a node would reuse a version that it has forgotten.
    promises.tolerates_disk_loss =
        subject.is("versions", "dotted") || subject.is("versions", "version-vector");
    promises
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

fn duties(options: &Options<'_>) -> Result<Duties, OptionError> {
    let config = common_config(options)?;
    let repair = match config.read_repair {
        _ if options.is("read_repair", "all-replicas") => Repair::LateReplies(MAX_ANSWERED_READS),
        ReadRepair::Never => Repair::Never,
        ReadRepair::Background => Repair::Quorum,
        ReadRepair::Blocking => Repair::Blocking,
    };
    Ok(Duties::NONE.with_versions(VersionRules {
        replicas: config.replicas.map_or(options.nodes(), usize::from),
        is_sloppy: config.quorums == Quorums::Sloppy,
        read_quorum: config.read_quorum.into(),
        write_quorum: config.write_quorum.into(),
        repair,
        handoff_interval: config.hint_after.and(Some(config.handoff_interval)),
        tombstone_grace: config.tombstone_grace,
        ..VersionRules::new(supersession(options)?, options.nodes())
    }))
}

fn supersession(options: &Options<'_>) -> Result<Supersession, OptionError> {
    // `lamport` has no choice of versions.
    if options.entry().options.iter().all(|option| option.name != "versions") {
        return Ok(Supersession::LogicalClock);
    }

    let contexts = [
        ("coordinator", CausalContext::Stored),
        ("client", CausalContext::ReadHere),
        ("carried", CausalContext::LastRead),
    ];
    let context = options.select("context", &contexts)?;
    let schemes = [
        ("lamport", Supersession::LogicalClock),
        ("wall-clock", Supersession::WallClock),
        ("hybrid", Supersession::LogicalClock),
        ("version-vector", Supersession::Causal(context, Precision::OrdersCoordinator)),
        ("server-vector", Supersession::Causal(context, Precision::KeepsUnseenValues)),
        ("client-vector", Supersession::Causal(context, Precision::OrdersClient)),
        ("dotted", Supersession::Causal(context, Precision::Exact)),
    ];
    options.select("versions", &schemes)
}

fn drills(subject: Subject<'_>, nodes: &[NodeId]) -> Vec<Drill> {
    // A coordinator asks each fallback twice before it tries the next.
    let round = subject.total_duration(&["hint_after", "resend_interval"]);
    let period = round.saturating_mul(2 * nodes.len() as u64) + subject.total_duration(&["request_timeout"]);
    let (spare, quorum) = nodes.split_at(promises(subject).spare_nodes);
    let coordinator = quorum[0];

    // The fallbacks lack the first write, so a read with blocking repair must also write to them.
    let mut bare_quorum = Drill::new(period).expect_write(coordinator, 1);
    for &node in spare {
        bare_quorum = bare_quorum.isolate(node);
    }
    let mut drills = vec![bare_quorum.expect_read(coordinator, None).expect_write(coordinator, 2)];

    if subject.option("request_timeout").is_some() && nodes.len() > 1 {
        drills.push(Drill::new(period).isolate(coordinator).submit(coordinator, 1).expect_response());
    }
    drills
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
    (&["lamport_rule"], &[Is("versions", &["lamport"])]),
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

const SHORT_GRACE: Need = Feature {
    what: "a `tombstone_grace` that ends within the run",
    is_present: |subject| {
        // The probes after healing may take as long again.
        let length = (subject.scenario.duration + subject.scenario.recovery.settle).saturating_mul(2);
        subject.duration("tombstone_grace") < Some(length)
    },
    remedy: |subject| subject.set("options.tombstone_grace=100ms"),
};

const DELETE: Need = Feature {
    what: "a delete",
    is_present: |subject| subject.has_operation(&["delete"]),
    remedy: |_| Remedy::Edit("give a client a `delete` operation of the `key-value` model".to_owned()),
};

/// Builds the strategy for one kind of versions.
type Build = fn(Config, Extension) -> Box<dyn Strategy>;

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
            "blocking read repair waits for `w` copies of the result, also on replicas that were not read; Cassandra repairs only \
             the replicas of the read, and only if they disagree",
        ),
        ..QUORUM_MAJORITY
    },
];

const QUORUM_ONE: Mode = Mode {
    source: "Kleppmann 2017, chapter 5, Leaderless Replication; DeCandia et al. 2007, section 4.5",
    promise: Consistency::weaker(Level::Eventual, 1, AnomalyKind::StaleRead),
    retries: Retries::GiveUp,
    write: PaperCost { messages: Formula::ROUND, delays: Formula::ZERO },
    read: PaperCost { messages: Formula::ROUND, delays: Formula::ZERO },
    difference: Some(
        "a read uses only the coordinator's copy, whereas Dynamo asks all replicas and waits for the first",
    ),
    ..Mode::ONE_ROUND
};

const QUORUM_MAJORITY: Mode =
    Mode { write: PaperCost::ROUND, read: PaperCost::ROUND, difference: None, ..QUORUM_ONE };

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let schemes: [(&str, Build); 7] = [
        ("lamport", build::<Leaderless<LastWriterWins<LamportClock>>>),
        ("wall-clock", build::<Leaderless<LastWriterWins<WallClock>>>),
        ("hybrid", build::<Leaderless<LastWriterWins<HybridClock>>>),
        ("version-vector", build::<Leaderless<VectorVersions>>),
        ("server-vector", build::<Leaderless<VectorVersions>>),
        ("client-vector", build::<Leaderless<VectorVersions>>),
        ("dotted", build::<Leaderless<DottedVersions>>),
    ];
    let scheme = options.select("versions", &schemes)?;
    let contexts = [
        ("coordinator", Replaces::WhatTheCoordinatorHolds),
        ("client", Replaces::WhatTheClientRead),
        ("carried", Replaces::WhatTheClientRead),
    ];
    let read_policies = [("all", ReadPolicy::All), ("one", ReadPolicy::One), ("union", ReadPolicy::Union)];
    let actors = if options.is("versions", "client-vector") { Actors::Clients } else { Actors::Nodes };
    let config = Config {
        replaces: options.select("context", &contexts)?,
        reading: options.select("siblings", &read_policies)?,
        actors,
        ..common_config(options)?
    };
    build_strategy(scheme, config, options)
}

fn configure_lamport(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    build_strategy(build::<Leaderless<LastWriterWins<LamportClock>>>, common_config(options)?, options)
}

/// Parses the options that do not depend on the versioning scheme.
fn common_config(options: &Options<'_>) -> Result<Config, OptionError> {
    let to_u16 = |count| u16::try_from(count).expect("at most the size of a cluster");
    let replicas = options.value::<Option<usize>>("n")?;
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
        quorums: options.select("quorums", &quorums)?,
        hint_after: options.optional_duration("hint_after")?,
        handoff_interval: options.value("handoff_interval")?,
        read_repair: options.select("read_repair", &repairs)?,
        gossip_interval: options.optional_duration("gossip_interval")?,
        anti_entropy: options.select("anti_entropy", &anti_entropy_choices)?,
        tombstone_grace: options.optional_duration("tombstone_grace")?,
        resend_interval: options.value("resend_interval")?,
        request_timeout: options.optional_duration("request_timeout")?,
        receive_rule: rows::receive_rule(options)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
        ..Config::default()
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    Ok(config)
}

fn build_strategy(
    scheme: Build,
    config: Config,
    options: &Options<'_>,
) -> Result<Box<dyn Strategy>, OptionError> {
    let has_vectors = matches!(supersession(options)?, Supersession::Causal(..));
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
    let uses_wall_clock = !has_vectors && config.weakenings.contains(InjectedBug::WallClock);
    let scheme = if uses_wall_clock { build::<Leaderless<LastWriterWins<WallClock>>> } else { scheme };
    Ok(scheme(config, extension))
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
