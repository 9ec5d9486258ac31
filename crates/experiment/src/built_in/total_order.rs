//! Options and modes of the `total-order` strategy (total order broadcast).

use anachron_checker::explain::AnomalyKind;
use anachron_replication::multi_paxos::MultiPaxos;
use anachron_replication::raft::Raft;
use anachron_replication::total_order::reliable::{CausalBroadcast, FifoBroadcast};
use anachron_replication::total_order::{
    Config, Consensus, InjectedBug, Lamport1978, Reads, Sequencer, TotalOrder,
};

use crate::strategy::description::{Description, FailureDetector, Rules};
use crate::strategy::draw::Draw::{ChangesPromises, DefinesMode};
use crate::strategy::draw::{FLAG, HEARTBEAT, SUSPICION_TIMEOUT};
use crate::strategy::mode::{
    Consistency, Formula, Level, Mode, NodePosition, PaperCost, RequestTargets, RequiredLinks,
};
use crate::strategy::prerequisites::Need::{Is, NoBug};
use crate::strategy::prerequisites::features::READ;
use crate::strategy::prerequisites::{Rule, Subject};
use crate::strategy::promises::{Promises, Survives};
use crate::strategy::{BuiltIn, OptionDoc, OptionError, Options, Strategy, StrategyEntry};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "total-order",
    family: "total order broadcast",
    summary: "all nodes apply the same operations in the same order, which is determined by a sequencer, \
        Lamport timestamps or a consensus log",
    options: &[
        OptionDoc {
            name: "protocol",
            values: "\"sequencer\", \"lamport-1978\", \"raft\" or \"multi-paxos\"",
            default: "sequencer",
            meaning: "how messages are ordered: by a sequencer that the next node replaces if it fails, by \
                Lamport timestamps that every node acknowledges, or by a consensus log with n1 as the \
                initial leader",
        },
        OptionDoc {
            name: "delivery",
            values: "\"total\", \"causal\" or \"fifo\"",
            default: "total",
            meaning: "the order in which nodes apply operations; with only causal or FIFO order, a node responds \
                without waiting for the others, and replicas diverge unless concurrent operations commute",
        },
        OptionDoc {
            name: "reads",
            values: "\"local\" or \"broadcast\"",
            default: "broadcast",
            meaning: "whether a read is served from local state or broadcast and ordered like a write",
        },
        OptionDoc {
            name: "failover",
            values: "\"automatic\" or \"none\"",
            default: "automatic",
            meaning: "whether the next node takes over from an unresponsive sequencer; with \"none\", a \
                sequencer crash blocks progress; consensus protocols always fail over",
        },
        OptionDoc {
            name: "suspicion_timeout",
            values: "a duration longer than the resend interval",
            default: "300ms",
            meaning: "how long a node with pending requests waits for the sequencer before it suspects a \
                failure; with a consensus protocol, the minimum election timeout",
        },
        OptionDoc {
            name: "check_quorum",
            values: "true or false",
            default: "true",
            meaning: "whether replacing the sequencer requires a majority to suspect it; if disabled, a \
                single failed link can cause repeated failovers; consensus protocols always require a \
                majority",
        },
        OptionDoc {
            name: "resend_interval",
            values: "a duration",
            default: "50ms",
            meaning: "how long a node waits for a response before it resends a message",
        },
    ],
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: |options| DESCRIPTION.attach(configure(options)),
};

static DESCRIPTION: Description = Description {
    tagline: "All nodes apply the same operations in the same order",
    draws: &[
        ("protocol", DefinesMode),
        ("delivery", DefinesMode),
        ("reads", DefinesMode),
        ("failover", DefinesMode),
        ("suspicion_timeout", SUSPICION_TIMEOUT),
        ("check_quorum", ChangesPromises(FLAG)),
        ("resend_interval", HEARTBEAT),
    ],
    prerequisites: &[PREREQUISITES],
    base_mode: Some(base_mode),
    failure_detector: Some(FailureDetector {
        heartbeat: "resend_interval",
        ..FailureDetector::new("suspicion_timeout")
    }),
    ..Description::new(ENTRY, promises, rules)
};

fn promises(subject: Subject<'_>) -> Promises {
    if !subject.is("delivery", "total") {
        return Promises {
            writes_survive: Survives::AnyCrashes,
            tolerates_minority: true,
            spare_nodes: subject.nodes() - 1,
            ..Promises::NONE
        };
    }
    let ordered = Promises { causal: true, ..Promises::state_machine(subject.is("reads", "broadcast")) };
    if subject.is("protocol", "lamport-1978") || subject.is("failover", "none") {
        return Promises { tolerates_minority: false, ..ordered };
    }
    let checks_quorum = subject.is("check_quorum", "true") || !subject.is("protocol", "sequencer");
    ordered.with_elections(subject.nodes(), checks_quorum)
}

fn base_mode(subject: Subject<'_>) -> &'static str {
    match (subject.choice("protocol"), subject.is("reads", "local")) {
        (Some("lamport-1978"), _) => "total-order-lamport-1978",
        (Some("raft"), false) => "total-order-raft",
        (Some("raft"), true) => "total-order-raft-local-reads",
        (Some("multi-paxos"), false) => "total-order-multi-paxos",
        (Some("multi-paxos"), true) => "total-order-multi-paxos-local-reads",
        (_, false) => "total-order-sequencer",
        (_, true) => "total-order-local-reads",
    }
}

fn rules(subject: Subject<'_>) -> Rules {
    if !subject.is("delivery", "total") {
        let order = if subject.is("delivery", "causal") {
            "nodes apply the writes in causal order"
        } else {
            "nodes apply each sender's writes in the order sent"
        };
        let update = "a node acknowledges a write without waiting for a common order";
        return Rules::without_leader(update, order, Rules::LOCAL_READ);
    }

    let update = "a write is acknowledged only once its place in the common order is settled";
    let is_local = subject.is("reads", "local");
    let read =
        if is_local { Rules::LOCAL_READ } else { "a read takes a place in the common order, like a write" };
    let replaces_sequencer = subject.is("protocol", "sequencer") && subject.is("failover", "automatic");
    Rules {
        order: Some("all nodes apply the writes in one order"),
        election: replaces_sequencer.then_some("the next node replaces a sequencer that is suspected"),
        ..Rules::new(update, read)
    }
}

const PREREQUISITES: &[Rule] = &[
    (
        &["failover", "suspicion_timeout", "tob-deliver-before-stable"],
        &[Is("protocol", &["sequencer", "raft", "multi-paxos"])],
    ),
    (
        &["check_quorum", "tob-sequencer-without-transfer", "tob-longest-order"],
        &[Is("protocol", &["sequencer"])],
    ),
    (
        &["suspicion_timeout", "check_quorum", "tob-sequencer-without-transfer", "tob-longest-order"],
        &[Is("failover", &["automatic"])],
    ),
    (&["tob-longest-order"], &[NoBug("tob-sequencer-without-transfer")]),
    (&["tob-lamport-no-fifo", "tob-lamport-majority-acks"], &[Is("protocol", &["lamport-1978"])]),
    (&["reads=local"], &[READ]),
    (
        &[
            "protocol",
            "reads=broadcast",
            "failover",
            "suspicion_timeout",
            "check_quorum",
            "tob-deliver-before-stable",
            "tob-sequencer-without-transfer",
            "tob-longest-order",
            "tob-lamport-no-fifo",
            "tob-lamport-majority-acks",
        ],
        &[Is("delivery", &["total"])],
    ),
];

/// The protocol that orders the messages.
#[derive(Clone, Copy)]
enum Protocol {
    Sequencer,
    Lamport1978,
    Raft,
    MultiPaxos,
    Causal,
    Fifo,
}

const MODES: &[Mode] = &[
    Mode { name: "total-order-sequencer", ..SEQUENCER },
    Mode {
        name: "total-order-lamport-1978",
        options: r#"{"protocol": "lamport-1978"}"#,
        source: "Lamport 1978, pp. 560-562, with acknowledgements broadcast to all nodes",
        goes_on: Some(RequiredLinks::All),
        write: LAMPORT_COST,
        read: LAMPORT_COST,
        ..Mode::BASE
    },
    Mode {
        name: "total-order-local-reads",
        options: r#"{"reads": "local"}"#,
        promise: Consistency::weaker(Level::Sequential, 0, AnomalyKind::StaleRead),
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
        read: PaperCost::LOCAL,
        ..SEQUENCER
    },
    Mode { name: "total-order-raft", ..RAFT },
    Mode {
        name: "total-order-raft-local-reads",
        options: r#"{"protocol": "raft", "reads": "local"}"#,
        promise: Consistency::weaker(Level::Sequential, 0, AnomalyKind::StaleRead),
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
        read: PaperCost::LOCAL,
        ..RAFT
    },
    Mode { name: "total-order-multi-paxos", ..MULTI_PAXOS },
    Mode {
        name: "total-order-multi-paxos-local-reads",
        options: r#"{"protocol": "multi-paxos", "reads": "local"}"#,
        promise: Consistency::weaker(Level::Sequential, 0, AnomalyKind::StaleRead),
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
        read: PaperCost::LOCAL,
        ..MULTI_PAXOS
    },
];

const RAFT: Mode = Mode {
    options: r#"{"protocol": "raft"}"#,
    source: "Chandra and Toueg 1996, section 7; Ongaro and Ousterhout 2014, section 5.3; requests go to the leader",
    goes_on: Some(RequiredLinks::Majority),
    ..Mode::BASE
};

const MULTI_PAXOS: Mode = Mode {
    options: r#"{"protocol": "multi-paxos"}"#,
    source: "Chandra and Toueg 1996, section 7; van Renesse and Altinbuken 2015, section 3; requests go to the leader",
    goes_on: Some(RequiredLinks::Hub),
    write: ROUND_AND_COMMIT_COST,
    read: ROUND_AND_COMMIT_COST,
    difference: Some(
        "a heartbeat sent while an entry is in flight carries that entry again; its responses wait for the \
         same disk syncs as the original responses and are included in the count",
    ),
    ..Mode::BASE
};

const SEQUENCER: Mode = Mode {
    source: "Défago, Schiper and Urbán 2004: uniform fixed sequencer; requests go to the sequencer",
    goes_on: Some(RequiredLinks::Majority),
    write: ROUND_AND_COMMIT_COST,
    read: ROUND_AND_COMMIT_COST,
    ..Mode::BASE
};

const ROUND_AND_COMMIT_COST: PaperCost =
    PaperCost { messages: Formula::ROUND_AND_COMMIT, delays: Formula::TWO };
const LAMPORT_COST: PaperCost = PaperCost { messages: Formula::ALL_TO_ALL, delays: Formula::TWO };

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let defaults = Config::default();
    let protocols = [
        ("sequencer", Protocol::Sequencer),
        ("lamport-1978", Protocol::Lamport1978),
        ("raft", Protocol::Raft),
        ("multi-paxos", Protocol::MultiPaxos),
    ];
    let protocol = options.choice("protocol", &protocols, Protocol::Sequencer)?;
    let reads = [("local", Reads::Local), ("broadcast", Reads::Broadcast)];
    let has_failover = options.choice("failover", &[("automatic", true), ("none", false)], true)?;
    if !has_failover && matches!(protocol, Protocol::Raft | Protocol::MultiPaxos) {
        return Err(options.error(
            "failover",
            "failover cannot be disabled for a consensus protocol, which \
            always elects a new leader\nhint: remove the `failover` option",
        ));
    }
    let deliveries = [("total", protocol), ("causal", Protocol::Causal), ("fifo", Protocol::Fifo)];
    let protocol = options.choice("delivery", &deliveries, protocol)?;
    let is_total = !matches!(protocol, Protocol::Causal | Protocol::Fifo);
    let has_leader = is_total && !matches!(protocol, Protocol::Lamport1978);
    let reads = options.choice("reads", &reads, defaults.reads)?;
    let timeout = defaults.suspicion_timeout.expect("failover is enabled by default");
    let timeout = options.duration("suspicion_timeout", timeout)?;
    let config = Config {
        // Broadcasting a read helps only if that orders it after the writes of other nodes.
        reads: if is_total { reads } else { Reads::Local },
        resend_interval: options.duration("resend_interval", defaults.resend_interval)?,
        suspicion_timeout: (has_leader && has_failover).then_some(timeout),
        check_quorum: options.flag("check_quorum", defaults.check_quorum)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check().map_err(|message| options.error("options", message))?;
    Ok(match protocol {
        Protocol::Sequencer => Box::new(BuiltIn::<TotalOrder<Sequencer>>(config)),
        Protocol::Lamport1978 => Box::new(BuiltIn::<TotalOrder<Lamport1978>>(config)),
        Protocol::Causal => Box::new(BuiltIn::<TotalOrder<CausalBroadcast>>(config)),
        Protocol::Fifo => Box::new(BuiltIn::<TotalOrder<FifoBroadcast>>(config)),
        Protocol::Raft => Box::new(BuiltIn::<TotalOrder<Consensus<Raft>>>(config)),
        Protocol::MultiPaxos => Box::new(BuiltIn::<TotalOrder<Consensus<MultiPaxos>>>(config)),
    })
}
