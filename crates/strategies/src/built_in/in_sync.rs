//! Options and modes of the `in-sync-replicas` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::single_leader::Durability;
use anachron_replication::single_leader::in_sync::{Config, InSync, InjectedBug, KafkaInSync, Reads};

use super::strategy::description::Need::Is;
use super::strategy::description::Range::{Millis, Node, NodeCount, OneOf};
use super::strategy::description::needs::READ;
use super::strategy::description::{
    Description, OptionRow, Promises, Purpose, Roles, Rule, Subject, Survives, ValueType, option_docs,
};
use super::strategy::mode::{Consistency, Formula, Level, Mode, PaperCost, RequiredLinks};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{DURABILITY, FOLLOWER_READS, LEADER_CHANGE, RESEND, RETRY, rows};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "in-sync-replicas",
    family: "single leader",
    summary: "Kafka-style replication: the leader waits for all in-sync replicas; a controller maintains \
        the in-sync set and appoints the leader",
    options: option_docs!(OPTIONS),
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "reads",
        ValueType::Choice(&["leader", "confirmed", "any"]),
        "which node serves reads: the leader from its local state, the leader after the controller \
         confirms its leadership, or any replica; reads never go past the high watermark",
    )
    .default("leader"),
    OptionRow::new(
        "min_in_sync",
        ValueType::Number(1, u16::MAX as usize),
        "minimum number of in-sync replicas required to accept a write (min.insync.replicas)",
    )
    .values("a number from 1 to the number of replicas")
    .default("1")
    .drawn_since(1, NodeCount),
    OptionRow::new(
        "durability",
        ValueType::Choice(&["sync-then-acknowledge", "acknowledge-then-sync"]),
        "whether a node acknowledges a write after syncing it to disk, or as soon as it is in \
         memory, as Kafka brokers do",
    )
    .default("sync-then-acknowledge")
    .drawn_since(1, DURABILITY),
    OptionRow::new(
        "lag_timeout",
        ValueType::Duration,
        "how long a follower may lag behind the leader before it is removed from the in-sync \
         set (replica.lag.time.max.ms)",
    )
    .default("300ms")
    .drawn_since(1, Millis(100, 360))
    .drawn_after("shrink_rule"),
    OptionRow::new(
        "shrink_rule",
        ValueType::Choice(&["connectivity", "kafka"]),
        "what happens when the leader cannot reach its followers: the controller appoints a better \
         connected replica, or, as in Kafka, the leader stays and removes them from the in-sync set",
    )
    .default("connectivity")
    .drawn_since(1, OneOf(&["connectivity", "kafka"])),
    OptionRow::new(
        "controller",
        ValueType::Node,
        "the node that maintains the in-sync set and appoints the leader; it stores no objects \
         and must eventually recover from any crash",
    )
    .if_unset("the last node"),
    OptionRow::new("initial_leader", ValueType::Node, "the initial leader")
        .values("a node other than the controller")
        .if_unset("the first such node")
        .drawn_since(1, Node)
        .purpose(Purpose::InitialLeader),
    rows::heartbeat_interval("how often a replica sends a heartbeat to the controller"),
    rows::suspicion_timeout(
        "session_timeout",
        "how long the controller waits for a heartbeat before it considers a replica failed",
    ),
    OptionRow::new(
        "fetch_interval",
        ValueType::Duration,
        "how long a node waits for a response before it resends a request",
    )
    .default("100ms")
    .drawn_since(1, RESEND),
    rows::ENTRIES_PER_MESSAGE,
    OptionRow::new("sessions", ValueType::Flag, "whether retries with the same request ID are deduplicated")
        .default("true"),
];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("The leader waits for all in-sync replicas, as in Kafka")
    .prerequisites(&[PREREQUISITES])
    .roles(|subject| Roles::managed_by(subject, "controller"))
    .situations(&[LEADER_CHANGE]);

fn promises(subject: Subject<'_>) -> Promises {
    let syncs = subject.is("durability", "sync-then-acknowledge");
    let deduplicates = subject.is("sessions", "true");
    let ordered_updates = (syncs || !subject.loses_memory()) && deduplicates;

    let mut promises = Promises::state_machine(ordered_updates && subject.is("reads", "confirmed"));
    promises.writes_survive = if syncs { Survives::AnyCrashes } else { Survives::NetworkFaults };
    promises.ordered_updates = ordered_updates;
    promises.ordered_per_node = ordered_updates;
    promises.tolerates_minority = subject.count("min_in_sync").unwrap_or(1) == 1;
    promises.deduplicates = deduplicates;
    // Without sessions, a client cannot repeat a write that has timed out.
    promises.recovers = deduplicates || shrinks_in_time(subject);
    promises
}

/// Returns whether an unreachable follower leaves the in-sync set before the client of a waiting write gives up.
fn shrinks_in_time(subject: Subject<'_>) -> bool {
    let defaults = Config::default();
    let lag = subject.duration("lag_timeout").unwrap_or(defaults.lag_timeout);
    let heartbeat = subject.duration("heartbeat_interval").unwrap_or(defaults.heartbeat_interval);
    // The leader repeats its proposal after each lag, and the controller first waits for three heartbeats.
    lag.saturating_mul(2) + heartbeat.saturating_mul(3) < Promises::MAX_RESPONSE_TIME
}

const PREREQUISITES: &[Rule] = &[
    (&["sessions=false"], &[RETRY]),
    (&["reads=any", "reads=confirmed", "isr-read-before-epoch-committed"], &[READ]),
    (&["isr-read-before-epoch-committed"], &[Is("reads", &["leader", "confirmed"])]),
];

const MODES: &[Mode] = &[
    Mode {
        name: "in-sync-confirmed-reads",
        options: r#"{"reads": "confirmed"}"#,
        read: PaperCost { messages: Formula::TWO, delays: Formula::TWO },
        ..IN_SYNC_MODE
    },
    Mode {
        name: "in-sync-leader-reads",
        options: r#"{"reads": "leader"}"#,
        promise: Consistency::weaker(Level::Eventual, 20, AnomalyKind::StaleRead),
        ..IN_SYNC_MODE
    },
    Mode {
        name: "in-sync-any-reads",
        options: r#"{"reads": "any"}"#,
        promise: Consistency::weaker(Level::Eventual, 1, AnomalyKind::StaleRead),
        asks: FOLLOWER_READS,
        ..IN_SYNC_MODE
    },
];

const IN_SYNC_MODE: Mode = Mode {
    source: "Kafka 4.0 documentation, 4.7 Replication: one fetch for the entry and another to advance the \
        high watermark; one of the n nodes is the controller",
    keeps_commits: true,
    goes_on: Some(RequiredLinks::Keeper),
    write: PaperCost { messages: Formula::TWO_FETCH_ROUNDS, delays: Formula::TWO },
    read: PaperCost::LOCAL,
    ..Mode::ONE_ROUND
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let durabilities = [
        ("sync-then-acknowledge", Durability::SyncThenAcknowledge),
        ("acknowledge-then-sync", Durability::AcknowledgeThenSync),
    ];
    let reads = [("leader", Reads::Leader), ("confirmed", Reads::Confirmed), ("any", Reads::Any)];
    let config = Config {
        controller: options.node("controller")?,
        initial_leader: options.node("initial_leader")?,
        min_in_sync: options.value("min_in_sync")?,
        durability: options.select("durability", &durabilities)?,
        reads: options.select("reads", &reads)?,
        lag_timeout: options.value("lag_timeout")?,
        heartbeat_interval: options.value("heartbeat_interval")?,
        session_timeout: options.value("session_timeout")?,
        fetch_interval: options.value("fetch_interval")?,
        entries_per_message: options.value("entries_per_message")?,
        sessions: options.value("sessions")?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    if options.select("shrink_rule", &[("connectivity", false), ("kafka", true)])? {
        return Ok(Box::new(BuiltIn::<KafkaInSync>(config)));
    }
    Ok(Box::new(BuiltIn::<InSync>(config)))
}
