//! Options and modes of the `multi-leader` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::common::{
    DottedVersions, HybridClock, LamportClock, LastWriterWins, ReadPolicy, VectorVersions, WallClock,
};
use anachron_replication::multi_leader::{Config, Conflicts, Delivery, InjectedBug, MultiLeader, Topology};
use anachron_scenario::Model;
use anachron_vocabulary::NodeId;

use crate::strategy::description::{Description, Rules};
use crate::strategy::draw::Draw::{ChangesPromises, DefinesMode, Tunes};
use crate::strategy::draw::RESEND;
use crate::strategy::draw::Range::{Node, OneOf};
use crate::strategy::feature::FeatureDraw;
use crate::strategy::mode::{Consistency, Formula, Level, Mode, PaperCost, Retries};
use crate::strategy::operations::DataType;
use crate::strategy::prerequisites::Need::Is;
use crate::strategy::prerequisites::features::{LOST_MEMORY, RESTART};
use crate::strategy::prerequisites::{Rule, Subject};
use crate::strategy::promises::{Promises, Survives};
use crate::strategy::{BuiltIn, OptionDoc, OptionError, Options, Strategy, StrategyEntry};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "multi-leader",
    family: "multi-leader",
    summary: "every node is a leader: it acknowledges a write immediately and replicates it asynchronously; \
        conflicts are resolved later",
    options: &[
        OptionDoc {
            name: "conflicts",
            values: "\"lamport\", \"wall-clock\", \"hybrid\", \"version-vector\", \"dotted\" or \"last-applied\"",
            default: "lamport",
            meaning: "how conflicting writes to a key are resolved: the highest timestamp wins, version \
                vectors keep both as siblings, or conflicts go undetected and the last write applied wins",
        },
        OptionDoc {
            name: "siblings",
            values: "\"all\", \"one\" or \"union\"",
            default: "all",
            meaning: "how a read resolves siblings: return all of them, one of them, or their set union; \
                with \"union\", each key is a set that supports add and remove",
        },
        OptionDoc {
            name: "topology",
            values: "\"all-to-all\", \"star\" or \"circle\"",
            default: "all-to-all",
            meaning: "the replication topology along which updates are sent",
        },
        OptionDoc {
            name: "hub",
            values: "a node",
            default: "the first node",
            meaning: "the central node of the star topology",
        },
        OptionDoc {
            name: "delivery",
            values: "\"arrival\", \"fifo\" or \"causal\"",
            default: "arrival",
            meaning: "the order in which updates are applied: order of arrival, FIFO order per leader, or causal order",
        },
        OptionDoc {
            name: "resend_interval",
            values: "a duration",
            default: "100ms",
            meaning: "how long a leader waits for an acknowledgement before it resends updates to a neighbour",
        },
    ],
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: |options| DESCRIPTION.attach(configure(options)),
};

static DESCRIPTION: Description = Description {
    tagline: "Any node accepts writes; Lamport clocks or version vectors",
    draws: &[
        ("conflicts", DefinesMode),
        ("siblings", DefinesMode),
        ("topology", Tunes(OneOf(&["all-to-all", "star", "circle"]))),
        ("hub", Tunes(Node)),
        ("delivery", ChangesPromises(OneOf(&["arrival", "fifo", "causal"]))),
        ("resend_interval", RESEND),
    ],
    prerequisites: &[PREREQUISITES],
    features: &[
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
    ],
    data_type: DataType::of_siblings,
    base_mode: Some(base_mode),
    omitted_models: &[Model::Register],
    alternative: Some(
        "for nodes that apply updates in different orders, use `total-order` with its option `delivery` set to \"fifo\"",
    ),
    ..Description::new(ENTRY, promises, rules)
};

fn promises(subject: Subject<'_>) -> Promises {
    let resolves_conflicts = !subject.is("conflicts", "last-applied");
    let has_logical_clock = subject.is("conflicts", "lamport") || subject.is("conflicts", "hybrid");
    Promises {
        causal: has_logical_clock && subject.is("delivery", "causal"),
        writes_survive: Survives::AnyCrashes,
        ordered_per_node: resolves_conflicts && !subject.is("conflicts", "wall-clock"),
        catches_up: resolves_conflicts,
        tolerates_minority: true,
        spare_nodes: subject.nodes() - 1,
        ..Promises::NONE
    }
}

fn base_mode(subject: Subject<'_>) -> &'static str {
    match ["conflicts", "siblings", "delivery"].map(|option| subject.choice(option).unwrap_or_default()) {
        ["wall-clock", _, _] => "multi-leader-wall-clock",
        ["lamport", "one", "causal"] | [_, "all", "causal"] => "multi-leader-causal",
        ["dotted", "one", _] => "multi-leader-siblings",
        _ => "multi-leader-lamport",
    }
}

fn rules(subject: Subject<'_>) -> Rules {
    let order = Rules::version_order(subject.choice("conflicts").unwrap_or_default());
    Rules::without_leader(
        "any node acknowledges a write at once, and replicates it afterwards",
        order,
        Rules::LOCAL_READ,
    )
}

const PREREQUISITES: &[Rule] = &[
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

/// How conflicting writes to a key are resolved.
#[derive(Clone, Copy)]
enum ConflictRule {
    Lamport,
    WallClock,
    Hybrid,
    VersionVector,
    Dotted,
    LastApplied,
}

#[derive(Clone, Copy)]
enum TopologyKind {
    AllToAll,
    Star,
    Circle,
}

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
    ..Mode::BASE
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let defaults = Config::default();
    let rules = [
        ("lamport", ConflictRule::Lamport),
        ("wall-clock", ConflictRule::WallClock),
        ("hybrid", ConflictRule::Hybrid),
        ("version-vector", ConflictRule::VersionVector),
        ("dotted", ConflictRule::Dotted),
        ("last-applied", ConflictRule::LastApplied),
    ];
    let rule = options.choice("conflicts", &rules, ConflictRule::Lamport)?;
    let read_policies = [("all", ReadPolicy::All), ("one", ReadPolicy::One), ("union", ReadPolicy::Union)];
    let topologies = [
        ("all-to-all", TopologyKind::AllToAll),
        ("star", TopologyKind::Star),
        ("circle", TopologyKind::Circle),
    ];
    // Only a star has a hub, so any other topology ignores an invalid one.
    let hub = options.node("hub");
    let topology = match options.choice("topology", &topologies, TopologyKind::AllToAll)? {
        TopologyKind::AllToAll => Topology::AllToAll,
        TopologyKind::Star => Topology::Star { hub: hub?.unwrap_or(NodeId(0)) },
        TopologyKind::Circle => Topology::Circle,
    };
    let orders = [("arrival", Delivery::Arrival), ("fifo", Delivery::Fifo), ("causal", Delivery::Causal)];
    let config = Config {
        topology,
        delivery: options.choice("delivery", &orders, defaults.delivery)?,
        conflicts: match rule {
            ConflictRule::LastApplied => Conflicts::LastApplied,
            _ => Conflicts::Resolved,
        },
        reading: options.choice("siblings", &read_policies, defaults.reading)?,
        resend_interval: options.duration("resend_interval", defaults.resend_interval)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    // This injected bug replaces the logical clock with the wall clock.
    let uses_wall_clock = config.weakenings.contains(InjectedBug::WallClock);
    Ok(match rule {
        ConflictRule::Lamport | ConflictRule::Hybrid if uses_wall_clock => wall_clock_strategy(config),
        ConflictRule::Lamport | ConflictRule::LastApplied => {
            Box::new(BuiltIn::<MultiLeader<LastWriterWins<LamportClock>>>(config))
        }
        ConflictRule::WallClock => wall_clock_strategy(config),
        ConflictRule::Hybrid => Box::new(BuiltIn::<MultiLeader<LastWriterWins<HybridClock>>>(config)),
        ConflictRule::VersionVector => Box::new(BuiltIn::<MultiLeader<VectorVersions>>(config)),
        ConflictRule::Dotted => Box::new(BuiltIn::<MultiLeader<DottedVersions>>(config)),
    })
}

fn wall_clock_strategy(config: Config) -> Box<dyn Strategy> {
    Box::new(BuiltIn::<MultiLeader<LastWriterWins<WallClock>>>(config))
}
