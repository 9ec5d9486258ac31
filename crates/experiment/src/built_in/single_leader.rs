//! Options and modes of the `single-leader` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_node::OperatorCommand;
use anachron_replication::common::Extended;
use anachron_replication::single_leader::{
    Config, Durability, Failover, Fencing, InjectedBug, Reads, Rejoin, Replication, SingleLeader,
};
use anachron_vocabulary::VirtualDuration;

use crate::strategy::description::{Description, FailureDetector, Rules};
use crate::strategy::draw::Draw::{ChangesPromises, DefinesMode, Tunes};
use crate::strategy::draw::Range::{Millis, Node, OneOf};
use crate::strategy::draw::{BATCH_SIZE, DURABILITY, FLAG, HEARTBEAT, RESEND};
use crate::strategy::mode::{
    Consistency, Formula, Level, Mode, NodePosition, PaperCost, RequestTargets, RequiredLinks,
};
use crate::strategy::prerequisites::Need::{Any, Bug, Feature, Is};
use crate::strategy::prerequisites::features::{READ, RESTART, RETRY};
use crate::strategy::prerequisites::{Need, Rule, Subject};
use crate::strategy::promises::{Promises, Survives};
use crate::strategy::{BuiltIn, OptionDoc, OptionError, Options, Strategy, StrategyEntry};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "single-leader",
    family: "single leader",
    summary: "one leader orders all writes in a replication log and streams it to its followers",
    options: &[
        OptionDoc {
            name: "replication",
            values: "\"asynchronous\", \"semi-synchronous\" or \"synchronous\"",
            default: "asynchronous",
            meaning: "when a write is acknowledged: once the leader has stored it, once some followers have \
                too, or once all followers have",
        },
        OptionDoc {
            name: "followers",
            values: "a positive number",
            default: "1",
            meaning: "number of followers that must store a write under semi-synchronous replication",
        },
        OptionDoc {
            name: "replication_delay",
            values: "a duration",
            default: "none",
            meaning: "how long the leader waits before it sends a write to its followers; under asynchronous \
                replication, a crash in that time loses the acknowledged write in the failover",
        },
        OptionDoc {
            name: "durability",
            values: "\"sync-then-acknowledge\" or \"acknowledge-then-sync\"",
            default: "sync-then-acknowledge",
            meaning: "whether a node acknowledges a write after syncing it to disk, or as soon as it is in memory",
        },
        OptionDoc {
            name: "reads",
            values: "\"leader\" or \"any\"",
            default: "leader",
            meaning: "whether reads are served only by the leader or by any node",
        },
        OptionDoc {
            name: "failover",
            values: "\"manual\" or \"automatic\"",
            default: "manual",
            meaning: "whether an operator promotes the new leader or the nodes elect it",
        },
        OptionDoc {
            name: "heartbeat_interval",
            values: "a duration",
            default: "50ms",
            meaning: "how often the leader sends heartbeats under automatic failover",
        },
        OptionDoc {
            name: "suspicion_timeout",
            values: "a duration",
            default: "150ms",
            meaning: "how long a node waits for a heartbeat before it considers the leader failed, under automatic failover",
        },
        OptionDoc {
            name: "fencing",
            values: "true or false",
            default: "true",
            meaning: "whether a newer epoch fences off the old leader; under automatic failover, a leader \
                without a majority then also steps down",
        },
        OptionDoc {
            name: "rejoin",
            values: "\"truncate\" or \"merge\"",
            default: "truncate",
            meaning: "whether a former leader discards the writes that the new leader is missing, or \
                reapplies them on top of the new leader's log",
        },
        OptionDoc { name: "initial_leader", values: "a node", default: "n1", meaning: "the initial leader" },
        OptionDoc {
            name: "sessions",
            values: "true or false",
            default: "true",
            meaning: "whether retries with the same request ID are deduplicated",
        },
        OptionDoc {
            name: "resend_interval",
            values: "a duration",
            default: "100ms",
            meaning: "how long the leader waits for an acknowledgement before it resends entries",
        },
        OptionDoc {
            name: "entries_per_message",
            values: "a number from 1 to 1000000",
            default: "64",
            meaning: "maximum number of log entries per message",
        },
        OptionDoc {
            name: "fallback_timeout",
            values: "a duration",
            default: "1s",
            meaning: "how long the leader waits for its followers when the bug sl-semisync-timeout-fallback is injected",
        },
    ],
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: |options| DESCRIPTION.attach(configure(options)),
};

static DESCRIPTION: Description = Description {
    tagline: "One leader orders writes and ships its log to followers",
    draws: &[
        ("replication", DefinesMode),
        ("followers", DefinesMode),
        ("reads", DefinesMode),
        ("failover", DefinesMode),
        ("sessions", DefinesMode),
        // Only an injected bug reads this option.
        ("fallback_timeout", DefinesMode),
        ("durability", ChangesPromises(DURABILITY)),
        ("fencing", ChangesPromises(FLAG)),
        ("rejoin", ChangesPromises(OneOf(&["truncate", "merge"]))),
        ("heartbeat_interval", HEARTBEAT),
        ("suspicion_timeout", Tunes(Millis(150, 200))),
        ("initial_leader", Tunes(Node)),
        ("replication_delay", Tunes(Millis(1, 40))),
        ("resend_interval", RESEND),
        ("entries_per_message", BATCH_SIZE),
    ],
    prerequisites: &[PREREQUISITES],
    base_mode: Some(base_mode),
    failure_detector: Some(FailureDetector::new("suspicion_timeout")),
    ..Description::new(ENTRY, promises, rules)
};

fn promises(subject: Subject<'_>) -> Promises {
    let nodes = subject.nodes();
    let copies = match subject.choice("replication") {
        Some("synchronous") => nodes,
        Some("semi-synchronous") => subject.count("followers").unwrap_or(1) + 1,
        _ => 1,
    };
    let elects = AUTOMATIC.is_met(subject);
    let has_one_leader = !FAILOVER.is_met(subject);
    let is_fenced = subject.is("fencing", "true");
    let catches_up = has_one_leader || is_fenced && subject.is("rejoin", "truncate");
    // A write survives a failover if one of the nodes that choose the new leader has it.
    let electors = if elects { nodes / 2 + 1 } else { 1 };
    let survives_failover = has_one_leader || catches_up && copies + electors > nodes;
    let syncs = WAITS_FOR_DISK.is_met(subject);
    let deduplicates = subject.is("sessions", "true");
    let ordered_updates = survives_failover && (syncs || !subject.loses_memory()) && deduplicates;
    // A deposed leader serves stale reads, unless its successor can commit nothing without it.
    let has_fresh_reads = subject.is("reads", "leader") && (has_one_leader || copies == nodes);
    Promises {
        writes_survive: match (survives_failover, syncs) {
            (false, _) => Survives::Nothing,
            (true, false) => Survives::NetworkFaults,
            (true, true) => Survives::AnyCrashes,
        },
        ordered_updates,
        ordered_per_node: ordered_updates,
        catches_up,
        stable_leader: elects && is_fenced,
        tolerates_minority: elects && is_fenced && copies <= electors,
        spare_nodes: if elects { nodes.saturating_sub(copies.max(electors)) } else { 0 },
        deduplicates,
        // An unfenced leader never follows its successor, so it can keep the nodes that do from making progress.
        recovers: has_one_leader || is_fenced,
        ..Promises::state_machine(ordered_updates && has_fresh_reads)
    }
}

fn base_mode(subject: Subject<'_>) -> &'static str {
    match subject.choice("replication") {
        Some("synchronous") if subject.is("reads", "any") => "single-leader-any-reads",
        Some("synchronous") => "single-leader-synchronous",
        Some("semi-synchronous") => "single-leader-semi-synchronous",
        _ => "single-leader-asynchronous",
    }
}

fn rules(subject: Subject<'_>) -> Rules {
    let update = match subject.choice("replication") {
        Some("synchronous") => "the leader acknowledges a write once every follower has stored it",
        Some("semi-synchronous") => "the leader acknowledges a write once some followers have stored it",
        _ => "the leader acknowledges a write before any follower has it",
    };
    let read = if subject.is("reads", "any") { Rules::LOCAL_READ } else { Rules::LEADER_READ };
    let has_manual_failover = !AUTOMATIC.is_met(subject);
    let election =
        if has_manual_failover { "an operator promotes a node, whatever its log lacks" } else { Rules::VOTE };
    Rules { can_read_anywhere: true, has_manual_failover, ..Rules::with_leader(update, read, election) }
}

const PREREQUISITES: &[Rule] = &[
    (&["followers"], &[Is("replication", &["semi-synchronous"])]),
    (&["heartbeat_interval", "suspicion_timeout", "sl-promote-any"], &[AUTOMATIC]),
    (&["fencing=false", "rejoin=merge", "sl-old-primary-not-fenced"], &[FAILOVER]),
    (&["sl-old-primary-not-fenced"], &[Is("fencing", &["true"])]),
    (&["fallback_timeout"], &[Bug("sl-semisync-timeout-fallback")]),
    (&["fallback_timeout", "sl-semisync-timeout-fallback"], &[WAITS_FOR_FOLLOWERS]),
    (&["sl-visible-before-replica-ack"], &[Any(&[WAITS_FOR_FOLLOWERS, WAITS_FOR_DISK])]),
    (&["reads=any"], &[READ]),
    // A merge also consults the sessions.
    (&["sessions=false"], &[Any(&[RETRY, Is("rejoin", &["merge"])])]),
];

const AUTOMATIC: Need = Is("failover", &["automatic"]);
const WAITS_FOR_FOLLOWERS: Need = Is("replication", &["semi-synchronous", "synchronous"]);
const WAITS_FOR_DISK: Need = Is("durability", &["sync-then-acknowledge"]);

/// A leader whose log or epoch conflicts with another node's, which includes one that restarts without some of its data.
const FAILOVER: Need = Feature {
    what: "automatic failover or a `promote` command",
    is_present: |subject| {
        AUTOMATIC.is_met(subject)
            || subject.has_command(|command| *command == OperatorCommand::Promote)
            || RESTART.is_met(subject) && (subject.loses_synced_data() || !WAITS_FOR_DISK.is_met(subject))
    },
    remedy: |subject| subject.set("options.failover=automatic"),
};

const MODES: &[Mode] = &[
    Mode {
        name: "single-leader-synchronous",
        goes_on: Some(RequiredLinks::All),
        options: r#"{"replication": "synchronous", "failover": "automatic"}"#,
        ..MODE
    },
    Mode {
        name: "single-leader-semi-synchronous",
        goes_on: Some(RequiredLinks::Majority),
        options: r#"{"replication": "semi-synchronous", "followers": $minority, "failover": "automatic"}"#,
        promise: Consistency::weaker(Level::Eventual, 23, AnomalyKind::StaleRead),
        ..MODE
    },
    Mode {
        name: "single-leader-asynchronous",
        options: r#"{"replication": "asynchronous", "failover": "automatic"}"#,
        promise: Consistency::weaker(Level::Eventual, 11, AnomalyKind::StaleRead),
        write: PaperCost { messages: Formula::ROUND, delays: Formula::ZERO },
        ..MODE
    },
    Mode {
        name: "single-leader-any-reads",
        goes_on: Some(RequiredLinks::All),
        options: r#"{"replication": "synchronous", "failover": "automatic", "reads": "any"}"#,
        promise: Consistency::weaker(Level::Eventual, 3, AnomalyKind::FlipFlop),
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
        ..MODE
    },
];

/// The defaults for the modes above.
const MODE: Mode =
    Mode { source: "Kleppmann 2017, chapter 5, Leaders and Followers", read: PaperCost::LOCAL, ..Mode::BASE };

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let defaults = Config::default();
    let followers = options.number("followers", 1..=usize::from(u16::MAX))?;
    let followers = u16::try_from(followers.unwrap_or(1)).expect("in the option's range");
    let replications = [
        ("asynchronous", Replication::Asynchronous),
        ("semi-synchronous", Replication::SemiSynchronous { followers }),
        ("synchronous", Replication::Synchronous),
    ];
    let durabilities = [
        ("sync-then-acknowledge", Durability::SyncThenAcknowledge),
        ("acknowledge-then-sync", Durability::AcknowledgeThenSync),
    ];
    let automatic = Failover::Automatic {
        heartbeat_interval: options.duration("heartbeat_interval", VirtualDuration::millis(50))?,
        suspicion_timeout: options.duration("suspicion_timeout", VirtualDuration::millis(150))?,
    };
    let config = Config {
        replication: options.choice("replication", &replications, defaults.replication)?,
        durability: options.choice("durability", &durabilities, defaults.durability)?,
        reads: options.choice("reads", &[("leader", Reads::Leader), ("any", Reads::Any)], defaults.reads)?,
        failover: options.choice(
            "failover",
            &[("manual", Failover::Manual), ("automatic", automatic)],
            defaults.failover,
        )?,
        fencing: if options.flag("fencing", true)? { Fencing::ByEpoch } else { Fencing::Off },
        rejoin: options.choice(
            "rejoin",
            &[("truncate", Rejoin::Truncate), ("merge", Rejoin::Merge)],
            defaults.rejoin,
        )?,
        initial_leader: options.node("initial_leader")?.unwrap_or(defaults.initial_leader),
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        sessions: options.flag("sessions", defaults.sessions)?,
        resend_interval: options.duration("resend_interval", defaults.resend_interval)?,
        entries_per_message: options
            .number("entries_per_message", 1..=1_000_000)?
            .unwrap_or(defaults.entries_per_message),
        fallback_timeout: options.duration("fallback_timeout", defaults.fallback_timeout)?,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    Ok(match options.duration("replication_delay", VirtualDuration::ZERO)? {
        VirtualDuration::ZERO => Box::new(BuiltIn::<SingleLeader>(config)),
        delay => Box::new(BuiltIn::<Extended<SingleLeader>>((config, delay))),
    })
}
