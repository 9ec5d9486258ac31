//! Options and modes of the `total-order` strategy (total order broadcast).

use anachron_checker::explain::AnomalyKind;
use anachron_replication::multi_paxos::MultiPaxos;
use anachron_replication::raft::Raft;
use anachron_replication::total_order::reliable::{CausalBroadcast, FifoBroadcast};
use anachron_replication::total_order::{
    Config, Consensus, InjectedBug, Lamport1978, Reads, Sequencer, TotalOrder,
};
use anachron_vocabulary::Diagnostic;

use super::strategy::description::Need::{Is, NoBug};
use super::strategy::description::needs::READ;
use super::strategy::description::{
    Description, OptionRow, Promises, Purpose, Rule, Situation, Subject, Survives, ValueType, option_docs,
};
use super::strategy::mode::{Consistency, Formula, Level, Mode, PaperCost, RequiredLinks};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{HEARTBEAT, PEER, ROUND_AND_COMMIT_COST, rows, with_local_reads};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "total-order",
    family: "total order broadcast",
    summary: "all nodes apply the same operations in the same order, which is determined by a sequencer, \
        Lamport timestamps or a consensus log",
    options: option_docs!(OPTIONS),
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "protocol",
        ValueType::Choice(&["sequencer", "lamport-1978", "raft", "multi-paxos"]),
        "how messages are ordered: by a sequencer that the next node replaces if it fails, by \
         Lamport timestamps that every node acknowledges, or by a consensus log with n1 as the \
         initial leader",
    )
    .default("sequencer"),
    OptionRow::new(
        "delivery",
        ValueType::Choice(&["total", "causal", "fifo"]),
        "the order in which nodes apply operations; with only causal or FIFO order, a node responds \
         without waiting for the others, and replicas diverge unless concurrent operations commute",
    )
    .default("total"),
    OptionRow::new(
        "reads",
        ValueType::Choice(&["local", "broadcast"]),
        "whether a read is served from local state or broadcast and ordered like a write",
    )
    .default("broadcast"),
    OptionRow::new(
        "failover",
        ValueType::Choice(&["automatic", "none"]),
        "whether the next node takes over from an unresponsive sequencer; with \"none\", a \
         sequencer crash blocks progress; consensus protocols always fail over",
    )
    .default("automatic")
    .purpose(Purpose::Failover),
    rows::suspicion_timeout(
        "suspicion_timeout",
        "how long a node with pending requests waits for the sequencer before it suspects a \
         failure; with a consensus protocol, the minimum election timeout",
    )
    .values("a duration longer than the resend interval"),
    rows::check_quorum(
        "whether replacing the sequencer requires a majority to suspect it; if disabled, a \
         single failed link can cause repeated failovers; consensus protocols always require a \
         majority",
    ),
    OptionRow::new(
        "resend_interval",
        ValueType::Duration,
        "how long a node waits for a response before it resends a message",
    )
    .default("50ms")
    .drawn_since(1, HEARTBEAT)
    .purpose(Purpose::Heartbeat),
];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("All nodes apply the same operations in the same order")
    .mode_headings(&[("total-order-lamport-1978", super::LAMPORT_CLOCKS)])
    .prerequisites(&[PREREQUISITES])
    .base_mode(base_mode)
    .situations(&[Situation::LEADER_CHANGE.only_if(&[
        PEER,
        Is("delivery", &["total"]),
        Is("protocol", &["sequencer", "raft", "multi-paxos"]),
        Is("failover", &["automatic"]),
    ])]);

fn promises(subject: Subject<'_>) -> Promises {
    if !subject.is("delivery", "total") {
        let mut unordered = Promises::NONE;
        unordered.writes_survive = Survives::AnyCrashes;
        unordered.tolerates_minority = true;
        unordered.spare_nodes = subject.nodes() - 1;
        return unordered;
    }

    let mut ordered = Promises::state_machine(subject.is("reads", "broadcast"));
    ordered.causal = true;
    if subject.is("protocol", "lamport-1978") || subject.is("failover", "none") {
        ordered.tolerates_minority = false;
        return ordered;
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
        ..Mode::ONE_ROUND
    },
    Mode {
        name: "total-order-local-reads",
        options: r#"{"reads": "local"}"#,
        promise: Consistency::weaker(Level::Sequential, 0, AnomalyKind::StaleRead),
        ..with_local_reads(SEQUENCER)
    },
    Mode { name: "total-order-raft", ..RAFT },
    Mode {
        name: "total-order-raft-local-reads",
        options: r#"{"protocol": "raft", "reads": "local"}"#,
        promise: Consistency::weaker(Level::Sequential, 0, AnomalyKind::StaleRead),
        ..with_local_reads(RAFT)
    },
    Mode { name: "total-order-multi-paxos", ..MULTI_PAXOS },
    Mode {
        name: "total-order-multi-paxos-local-reads",
        options: r#"{"protocol": "multi-paxos", "reads": "local"}"#,
        promise: Consistency::weaker(Level::Sequential, 0, AnomalyKind::StaleRead),
        ..with_local_reads(MULTI_PAXOS)
    },
];

const RAFT: Mode = Mode {
    options: r#"{"protocol": "raft"}"#,
    source: "Chandra and Toueg 1996, section 7; Ongaro and Ousterhout 2014, section 5.3; requests go to the leader",
    goes_on: Some(RequiredLinks::Majority),
    ..Mode::ONE_ROUND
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
    ..Mode::ONE_ROUND
};

const SEQUENCER: Mode = Mode {
    source: "Défago, Schiper and Urbán 2004: uniform fixed sequencer; requests go to the sequencer",
    goes_on: Some(RequiredLinks::Majority),
    write: ROUND_AND_COMMIT_COST,
    read: ROUND_AND_COMMIT_COST,
    ..Mode::ONE_ROUND
};

const LAMPORT_COST: PaperCost = PaperCost { messages: Formula::ALL_TO_ALL, delays: Formula::TWO };

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let protocols = [
        ("sequencer", Protocol::Sequencer),
        ("lamport-1978", Protocol::Lamport1978),
        ("raft", Protocol::Raft),
        ("multi-paxos", Protocol::MultiPaxos),
    ];
    let protocol = options.select("protocol", &protocols)?;
    let reads = [("local", Reads::Local), ("broadcast", Reads::Broadcast)];
    let has_failover = options.select("failover", &[("automatic", true), ("none", false)])?;
    if !has_failover && matches!(protocol, Protocol::Raft | Protocol::MultiPaxos) {
        return Err(options.error(
            "failover",
            Diagnostic::new(
                "failover cannot be disabled for a consensus protocol, which \
            always elects a new leader",
            )
            .with_hint("remove the `failover` option"),
        ));
    }
    let deliveries = [("total", protocol), ("causal", Protocol::Causal), ("fifo", Protocol::Fifo)];
    let protocol = options.select("delivery", &deliveries)?;
    let is_total = !matches!(protocol, Protocol::Causal | Protocol::Fifo);
    let has_leader = is_total && !matches!(protocol, Protocol::Lamport1978);
    let reads = options.select("reads", &reads)?;
    let timeout = options.value("suspicion_timeout")?;
    let config = Config {
        // Broadcasting a read helps only if that orders it after the writes of other nodes.
        reads: if is_total { reads } else { Reads::Local },
        resend_interval: options.value("resend_interval")?,
        suspicion_timeout: (has_leader && has_failover).then_some(timeout),
        check_quorum: options.value("check_quorum")?,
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
