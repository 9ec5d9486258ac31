//! Options and modes of the `multi-leader` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::common::{
    DottedVersions, HybridClock, LamportClock, LastWriterWins, ReadPolicy, VectorVersions, WallClock,
};
use anachron_replication::multi_leader::{Config, Conflicts, Delivery, InjectedBug, MultiLeader, Topology};
use anachron_scenario::Model;
use anachron_simulators::Simulated;
use anachron_vocabulary::NodeId;

use super::strategy::description::Need::Is;
use super::strategy::description::Range::{Node, OneOf};
use super::strategy::description::needs::{LOST_MEMORY, RESTART};
use super::strategy::description::{
    CausalContext, DeliveryOrder, Description, Duties, FeatureDraw, OptionRow, Precision, Promises, Purpose,
    Routing, Rule, Situation, Subject, Supersession, Survives, ValueType, VersionRules, option_docs,
};
use super::strategy::mode::{Consistency, Formula, Level, Mode, PaperCost, Retries};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{data_type_of_siblings, rows};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "multi-leader",
    family: "multi-leader",
    summary: "every node is a leader: it acknowledges a write immediately and replicates it asynchronously; \
        conflicts are resolved later",
    options: option_docs!(OPTIONS),
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "conflicts",
        ValueType::Choice(&["lamport", "wall-clock", "hybrid", "version-vector", "dotted", "last-applied"]),
        "how conflicting writes to a key are resolved: the highest timestamp wins, version \
         vectors keep both as siblings, or conflicts go undetected and the last write applied wins",
    )
    .default("lamport"),
    OptionRow::new(
        "siblings",
        ValueType::Choice(&["all", "one", "union"]),
        "how a read resolves siblings: return all of them, one of them, or their set union; \
         with \"union\", each key is a set that supports add and remove",
    )
    .default("all")
    .purpose(Purpose::Siblings),
    OptionRow::new(
        "topology",
        ValueType::Choice(&["all-to-all", "star", "circle"]),
        "the replication topology along which updates are sent",
    )
    .default("all-to-all")
    .drawn_since(1, OneOf(&["all-to-all", "star", "circle"])),
    OptionRow::new("hub", ValueType::Node, "the central node of the star topology")
        .if_unset("the first node")
        .drawn_since(1, Node),
    OptionRow::new(
        "delivery",
        ValueType::Choice(&["arrival", "fifo", "causal"]),
        "the order in which updates are applied: order of arrival, FIFO order per leader, or causal order",
    )
    .default("arrival")
    .drawn_since(1, OneOf(&["arrival", "fifo", "causal"])),
    rows::resend_interval(
        "how long a leader waits for an acknowledgement before it resends updates to a neighbour",
    ),
    rows::LAMPORT_RULE,
];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("Any node accepts writes; Lamport clocks or version vectors")
    .mode_headings(&[("multi-leader-lamport", super::LAMPORT_CLOCKS), ("multi-leader-causal", super::LAMPORT_CLOCKS), ("multi-leader-siblings", super::VERSION_VECTORS)])
    .prerequisites(&[PREREQUISITES])
    .features(&[
        FeatureDraw::new(
            "forwarded updates with a restart",
            &[("topology", OneOf(&["star", "circle"]))],
            &[LOST_MEMORY],
        ),
        FeatureDraw::new(
            "ordered delivery with a restart",
            &[("delivery", OneOf(&["fifo", "causal"]))],
            &[LOST_MEMORY],
        ),
    ])
    .data_type(data_type_of_siblings)
    .base_mode(base_mode)
    .omitted_models(&[Model::Register])
    .alternative("for nodes that apply updates in different orders, use `total-order` with its option `delivery` set to \"fifo\"")
    .situations(&[Situation::UNSYNCED_RESTART])
    .duties(duties)
    .routing(Routing::Local);

fn promises(subject: Subject<'_>) -> Promises {
    let resolves_conflicts = !subject.is("conflicts", "last-applied");
    let has_logical_clock = subject.is("conflicts", "lamport") || subject.is("conflicts", "hybrid");

    let mut promises = Promises::NONE;
    promises.causal = has_logical_clock && subject.is("delivery", "causal");
    promises.writes_survive = Survives::AnyCrashes;
    promises.ordered_per_node = resolves_conflicts && !subject.is("conflicts", "wall-clock");
    promises.catches_up = resolves_conflicts;
    promises.tolerates_minority = true;
    promises.spare_nodes = subject.nodes() - 1;
    promises
}

fn duties(options: &Options<'_>) -> Result<Duties, OptionError> {
    let causal = Supersession::Causal(CausalContext::Stored, Precision::Exact);
    let conflicts = [
        ("lamport", Some(Supersession::LogicalClock)),
        ("wall-clock", Some(Supersession::WallClock)),
        ("hybrid", Some(Supersession::LogicalClock)),
        ("version-vector", Some(causal)),
        ("dotted", Some(causal)),
        ("last-applied", None),
    ];
    let Some(supersession) = options.select("conflicts", &conflicts)? else { return Ok(Duties::NONE) };

    let orders =
        [("arrival", DeliveryOrder::Any), ("fifo", DeliveryOrder::Fifo), ("causal", DeliveryOrder::Causal)];
    let delivery = options.select("delivery", &orders)?;
    Ok(Duties::NONE
        .with_versions(VersionRules { delivery, ..VersionRules::new(supersession, options.nodes()) }))
}

fn base_mode(subject: Subject<'_>) -> &'static str {
    match ["conflicts", "siblings", "delivery"].map(|option| subject.choice(option).unwrap_or_default()) {
        ["wall-clock", _, _] => "multi-leader-wall-clock",
        ["lamport", "one", "causal"] | [_, "all", "causal"] => "multi-leader-causal",
        ["dotted", "one", _] => "multi-leader-siblings",
        _ => "multi-leader-lamport",
    }
}

const PREREQUISITES: &[Rule] = &[
    (&["lamport_rule"], &[Is("conflicts", &["lamport"])]),
    (&["hub"], &[Is("topology", &["star"])]),
    (
        &["siblings=all", "siblings=one", "siblings-concurrent-dropped"],
        &[Is("conflicts", &["dotted", "version-vector"])],
    ),
    (&["lamport-not-merged-on-receive"], &[Is("conflicts", &["lamport", "hybrid", "last-applied"])]),
    (&["abd-no-tag-tiebreak"], &[Is("conflicts", &["lamport", "hybrid", "wall-clock"])]),
    (&["lww-wall-clock"], &[Is("conflicts", &["lamport", "hybrid"])]),
    (&["vv-actor-reuse"], &[RESTART]),
];

/// Builds the strategy for one kind of versions.
type Build = fn(Config) -> Box<dyn Strategy>;

const MODES: &[Mode] = &[
    Mode { name: "multi-leader-lamport", options: r#"{"conflicts": "lamport"}"#, ..MULTI_LEADER_MODE },
    Mode {
        name: "multi-leader-wall-clock",
        options: r#"{"conflicts": "wall-clock"}"#,
        promise: Consistency::weaker(Level::Eventual, 0, AnomalyKind::StaleRead),
        ..MULTI_LEADER_MODE
    },
    Mode {
        name: "multi-leader-siblings",
        options: r#"{"conflicts": "dotted", "siblings": "one"}"#,
        promise: Consistency::weaker(Level::Siblings, 1, AnomalyKind::StaleRead),
        ..MULTI_LEADER_MODE
    },
    Mode {
        name: "multi-leader-causal",
        options: r#"{"conflicts": "lamport", "delivery": "causal"}"#,
        promise: Consistency::weaker(Level::Causal, 0, AnomalyKind::StaleRead),
        ..MULTI_LEADER_MODE
    },
];

/// The defaults for the modes above.
const MULTI_LEADER_MODE: Mode = Mode {
    source: "Kleppmann 2017, chapter 5, Multi-Leader Replication",
    promise: Consistency::weaker(Level::Eventual, 1, AnomalyKind::StaleRead),
    retries: Retries::GiveUp,
    write: PaperCost { messages: Formula::ROUND, delays: Formula::ZERO },
    read: PaperCost::LOCAL,
    ..Mode::ONE_ROUND
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let wall_clock: Build = build::<MultiLeader<LastWriterWins<WallClock>>>;
    // This injected bug replaces the logical clock with the wall clock.
    let mut bugs = options.injected_bugs().filter_map(InjectedBug::from_name);
    let replacement = bugs.any(|bug| bug == InjectedBug::WallClock).then_some(wall_clock);
    let rules: [(&str, Build); 6] = [
        ("lamport", replacement.unwrap_or(build::<MultiLeader<LastWriterWins<LamportClock>>>)),
        ("wall-clock", wall_clock),
        ("hybrid", replacement.unwrap_or(build::<MultiLeader<LastWriterWins<HybridClock>>>)),
        ("version-vector", build::<MultiLeader<VectorVersions>>),
        ("dotted", build::<MultiLeader<DottedVersions>>),
        ("last-applied", build::<MultiLeader<LastWriterWins<LamportClock>>>),
    ];
    let rule = options.select("conflicts", &rules)?;
    let read_policies = [("all", ReadPolicy::All), ("one", ReadPolicy::One), ("union", ReadPolicy::Union)];
    // Reading an option declares its type. Only a star has a hub, so any other topology ignores an invalid one.
    let hub = options.node("hub");
    let hub = if options.is("topology", "star") { hub? } else { None };
    let star = Topology::Star { hub: hub.unwrap_or(NodeId(0)) };
    let topologies = [("all-to-all", Topology::AllToAll), ("star", star), ("circle", Topology::Circle)];
    let orders = [("arrival", Delivery::Arrival), ("fifo", Delivery::Fifo), ("causal", Delivery::Causal)];
    let is_undetected = options.is("conflicts", "last-applied");
    let config = Config {
        topology: options.select("topology", &topologies)?,
        delivery: options.select("delivery", &orders)?,
        conflicts: if is_undetected { Conflicts::LastApplied } else { Conflicts::Resolved },
        reading: options.select("siblings", &read_policies)?,
        resend_interval: options.value("resend_interval")?,
        receive_rule: rows::receive_rule(options)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    Ok(rule(config))
}

fn build<R: Simulated<Config = Config> + 'static>(config: Config) -> Box<dyn Strategy> {
    Box::new(BuiltIn::<R>(config))
}
