//! Options and modes of the `in-sync-replicas` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::single_leader::Durability;
use anachron_replication::single_leader::in_sync::{Config, InSync, InjectedBug, KafkaInSync, Reads};

use crate::strategy::description::{Description, FailureDetector, Roles, Rules};
use crate::strategy::draw::Draw::{ChangesPromises, DefinesMode, Tunes};
use crate::strategy::draw::Range::{Millis, Node, NodeCount, OneOf};
use crate::strategy::draw::{BATCH_SIZE, DURABILITY, HEARTBEAT, RESEND, SUSPICION_TIMEOUT};
use crate::strategy::mode::{
    Consistency, Formula, Level, Mode, NodePosition, PaperCost, RequestTargets, RequiredLinks,
};
use crate::strategy::prerequisites::Need::Is;
use crate::strategy::prerequisites::features::{READ, RETRY};
use crate::strategy::prerequisites::{Rule, Subject};
use crate::strategy::promises::{Promises, Survives};
use crate::strategy::{BuiltIn, OptionDoc, OptionError, Options, Strategy, StrategyEntry};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "in-sync-replicas",
    family: "single leader",
    summary: "Kafka-style replication: the leader waits for all in-sync replicas; a controller maintains \
        the in-sync set and appoints the leader",
    options: &[
        OptionDoc {
            name: "reads",
            values: "\"leader\", \"confirmed\" or \"any\"",
            default: "leader",
            meaning: "which node serves reads: the leader from its local state, the leader after the controller \
                confirms its leadership, or any replica; reads never go past the high watermark",
        },
        OptionDoc {
            name: "min_in_sync",
            values: "a number from 1 to the number of replicas",
            default: "1",
            meaning: "minimum number of in-sync replicas required to accept a write (min.insync.replicas)",
        },
        OptionDoc {
            name: "durability",
            values: "\"sync-then-acknowledge\" or \"acknowledge-then-sync\"",
            default: "sync-then-acknowledge",
            meaning: "whether a node acknowledges a write after syncing it to disk, or as soon as it is in \
                memory, as Kafka brokers do",
        },
        OptionDoc {
            name: "lag_timeout",
            values: "a duration",
            default: "300ms",
            meaning: "how long a follower may lag behind the leader before it is removed from the in-sync \
                set (replica.lag.time.max.ms)",
        },
        OptionDoc {
            name: "shrink_rule",
            values: "\"connectivity\" or \"kafka\"",
            default: "connectivity",
            meaning: "what happens when the leader cannot reach its followers: the controller appoints a better \
                connected replica, or, as in Kafka, the leader stays and removes them from the in-sync set",
        },
        OptionDoc {
            name: "controller",
            values: "a node",
            default: "the last node",
            meaning: "the node that maintains the in-sync set and appoints the leader; it stores no objects \
                and must eventually recover from any crash",
        },
        OptionDoc {
            name: "initial_leader",
            values: "a node other than the controller",
            default: "the first such node",
            meaning: "the initial leader",
        },
        OptionDoc {
            name: "heartbeat_interval",
            values: "a duration",
            default: "50ms",
            meaning: "how often a replica sends a heartbeat to the controller",
        },
        OptionDoc {
            name: "session_timeout",
            values: "a duration longer than the heartbeat interval",
            default: "300ms",
            meaning: "how long the controller waits for a heartbeat before it considers a replica failed",
        },
        OptionDoc {
            name: "fetch_interval",
            values: "a duration",
            default: "100ms",
            meaning: "how long a node waits for a response before it resends a request",
        },
        OptionDoc {
            name: "entries_per_message",
            values: "a number from 1 to 1000000",
            default: "64",
            meaning: "maximum number of log entries per message",
        },
        OptionDoc {
            name: "sessions",
            values: "true or false",
            default: "true",
            meaning: "whether retries with the same request ID are deduplicated",
        },
    ],
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: |options| DESCRIPTION.attach(configure(options)),
};

static DESCRIPTION: Description = Description {
    tagline: "The leader waits for all in-sync replicas, as in Kafka",
    draws: &[
        ("reads", DefinesMode),
        ("controller", DefinesMode),
        ("sessions", DefinesMode),
        ("min_in_sync", ChangesPromises(NodeCount)),
        ("durability", ChangesPromises(DURABILITY)),
        ("shrink_rule", Tunes(OneOf(&["connectivity", "kafka"]))),
        ("lag_timeout", Tunes(Millis(100, 360))),
        ("initial_leader", Tunes(Node)),
        ("heartbeat_interval", HEARTBEAT),
        ("session_timeout", SUSPICION_TIMEOUT),
        ("fetch_interval", RESEND),
        ("entries_per_message", BATCH_SIZE),
    ],
    prerequisites: &[PREREQUISITES],
    roles: |subject| Roles::managed_by(subject, "controller"),
    failure_detector: Some(FailureDetector::new("session_timeout")),
    ..Description::new(ENTRY, promises, rules)
};

fn promises(subject: Subject<'_>) -> Promises {
    let syncs = subject.is("durability", "sync-then-acknowledge");
    let deduplicates = subject.is("sessions", "true");
    let ordered_updates = (syncs || !subject.loses_memory()) && deduplicates;
    Promises {
        writes_survive: if syncs { Survives::AnyCrashes } else { Survives::NetworkFaults },
        ordered_updates,
        ordered_per_node: ordered_updates,
        tolerates_minority: subject.count("min_in_sync").unwrap_or(1) == 1,
        deduplicates,
        // Without sessions, a client cannot repeat a write that has timed out.
        recovers: deduplicates || shrinks_in_time(subject),
        ..Promises::state_machine(ordered_updates && subject.is("reads", "confirmed"))
    }
}

/// Returns whether an unreachable follower leaves the in-sync set before the client of a waiting write gives up.
fn shrinks_in_time(subject: Subject<'_>) -> bool {
    let defaults = Config::default();
    let lag = subject.duration("lag_timeout").unwrap_or(defaults.lag_timeout);
    let heartbeat = subject.duration("heartbeat_interval").unwrap_or(defaults.heartbeat_interval);
    // The leader repeats its proposal after each lag, and the controller first waits for three heartbeats.
    lag.saturating_mul(2) + heartbeat.saturating_mul(3) < Promises::MAX_RESPONSE_TIME
}

fn rules(subject: Subject<'_>) -> Rules {
    let update = "the leader acknowledges a write once the in-sync replicas have stored it";
    let read = match subject.choice("reads") {
        Some("any") => Rules::LOCAL_READ,
        Some("confirmed") => "the leader serves a read once the controller has confirmed that it still leads",
        _ => Rules::LEADER_READ,
    };
    Rules {
        can_read_anywhere: true,
        ..Rules::with_leader(update, read, "the controller appoints the leader")
    }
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
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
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
    ..Mode::BASE
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let defaults = Config::default();
    let durabilities = [
        ("sync-then-acknowledge", Durability::SyncThenAcknowledge),
        ("acknowledge-then-sync", Durability::AcknowledgeThenSync),
    ];
    let reads = [("leader", Reads::Leader), ("confirmed", Reads::Confirmed), ("any", Reads::Any)];
    let config = Config {
        controller: options.node("controller")?,
        initial_leader: options.node("initial_leader")?,
        min_in_sync: options
            .number("min_in_sync", 1..=usize::from(u16::MAX))?
            .unwrap_or(defaults.min_in_sync),
        durability: options.choice("durability", &durabilities, defaults.durability)?,
        reads: options.choice("reads", &reads, defaults.reads)?,
        lag_timeout: options.duration("lag_timeout", defaults.lag_timeout)?,
        heartbeat_interval: options.duration("heartbeat_interval", defaults.heartbeat_interval)?,
        session_timeout: options.duration("session_timeout", defaults.session_timeout)?,
        fetch_interval: options.duration("fetch_interval", defaults.fetch_interval)?,
        entries_per_message: options
            .number("entries_per_message", 1..=1_000_000)?
            .unwrap_or(defaults.entries_per_message),
        sessions: options.flag("sessions", defaults.sessions)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    if options.choice("shrink_rule", &[("connectivity", false), ("kafka", true)], false)? {
        return Ok(Box::new(BuiltIn::<KafkaInSync>(config)));
    }
    Ok(Box::new(BuiltIn::<InSync>(config)))
}
