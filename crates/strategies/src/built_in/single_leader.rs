//! Options and modes of the `single-leader` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_node::OperatorCommand;
use anachron_replication::common::Extended;
use anachron_replication::single_leader::{
    AfterPromotion, Config, Durability, Failover, Fencing, InjectedBug, Reads, Rejoin, Replication,
    SingleLeader,
};
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::strategy::description::Need::{Any, Bug, Feature, Is};
use super::strategy::description::Range::{Millis, Node, OneOf};
use super::strategy::description::needs::{READ, RESTART};
use super::strategy::description::{
    Description, Drill, Need, OptionRow, Promises, Purpose, Rule, Rules, Subject, Survives, ValueType,
    option_docs,
};
use super::strategy::mode::{Consistency, Formula, Level, Mode, PaperCost, RequiredLinks};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{DURABILITY, FLAG, FOLLOWER_READS, HEARTBEAT, LEADER_CHANGE, RETRY, rows};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "single-leader",
    family: "single leader",
    summary: "one leader orders all writes in a replication log and streams it to its followers",
    options: option_docs!(OPTIONS),
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

const OPTIONS: &[OptionRow] = &[
        OptionRow::new("replication", ValueType::Choice(&["asynchronous", "semi-synchronous", "synchronous"]), "when a write is acknowledged: once the leader has stored it, once some followers have \
         too, or once all followers have").default("asynchronous"),
        OptionRow::new("followers", ValueType::Number(1, u16::MAX as usize), "number of followers that must store a write under semi-synchronous replication").values("a positive number").default("1"),
        OptionRow::new("replication_delay", ValueType::Duration, "how long the leader waits before it sends a write to its followers; under asynchronous \
         replication, a crash in that time loses the acknowledged write in the failover").drawn_since(1, Millis(1, 40)).drawn_after("initial_leader").purpose(Purpose::ReplicationDelay),
        OptionRow::new("durability", ValueType::Choice(&["sync-then-acknowledge", "acknowledge-then-sync"]), "whether a node acknowledges a write after syncing it to disk, or as soon as it is in memory").default("sync-then-acknowledge").drawn_since(1, DURABILITY),
        OptionRow::new("reads", ValueType::Choice(&["leader", "any"]), "whether reads are served only by the leader or by any node").default("leader"),
        OptionRow::new("failover", ValueType::Choice(&["manual", "automatic"]), "whether an operator promotes the new leader or the nodes elect it").default("manual").purpose(Purpose::Failover),
        OptionRow::new("after_promotion", ValueType::Choice(&["wait", "serve-alone"]), "whether a node that an operator has promoted waits for its followers before it responds, or \
         serves alone until they have caught up, as in the usual failover of a primary and one synchronous standby").default("wait"),
        OptionRow::new("heartbeat_interval", ValueType::Duration, "how often the leader sends heartbeats under automatic failover").default("50ms").drawn_since(1, HEARTBEAT).drawn_after("rejoin").purpose(Purpose::Heartbeat),
        OptionRow::new("suspicion_timeout", ValueType::Duration, "how long a node waits for a heartbeat before it considers the leader failed, under automatic failover").default("150ms").drawn_since(1, Millis(150, 200)).drawn_after("heartbeat_interval").purpose(Purpose::SuspicionTimeout),
        OptionRow::new("fencing", ValueType::Flag, "whether a newer epoch fences off the old leader; under automatic failover, a leader \
         without a majority then also steps down").default("true").drawn_since(1, FLAG),
        OptionRow::new("rejoin", ValueType::Choice(&["truncate", "merge"]), "whether a former leader discards the writes that the new leader is missing, or \
         reapplies them on top of the new leader's log").default("truncate").drawn_since(1, OneOf(&["truncate", "merge"])),
        OptionRow::new("initial_leader", ValueType::Node, "the initial leader").if_unset("n1").drawn_since(1, Node).purpose(Purpose::InitialLeader),
        OptionRow::new("sessions", ValueType::Flag, "whether retries with the same request ID are deduplicated").default("true"),
        rows::resend_interval("how long the leader waits for an acknowledgement before it resends entries"),
        rows::ENTRIES_PER_MESSAGE,
        // Only an injected bug reads this option, so it is not drawn.
OptionRow::new("fallback_timeout", ValueType::Duration, "how long the leader waits for its followers when the bug sl-semisync-timeout-fallback is injected").default("1s"),
    ];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("One leader orders writes and ships its log to followers")
    .prerequisites(&[PREREQUISITES])
    .base_mode(base_mode)
    .situations(&[LEADER_CHANGE.needs(&[NEW_LEADER])])
    .drills(drills)
    .rules(rules);

fn promises(subject: Subject<'_>) -> Promises {
    let nodes = subject.nodes();
    let serves_alone = subject.is("after_promotion", "serve-alone")
        && !AUTOMATIC.is_met(subject)
        && NEW_LEADER.is_met(subject);
    let copies = match subject.choice("replication") {
        _ if serves_alone => 1,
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

    let mut promises = Promises::state_machine(ordered_updates && has_fresh_reads);
    promises.writes_survive = match (survives_failover, syncs) {
        (false, _) => Survives::Nothing,
        (true, false) => Survives::NetworkFaults,
        (true, true) => Survives::AnyCrashes,
    };
    promises.ordered_updates = ordered_updates;
    promises.ordered_per_node = ordered_updates;
    promises.catches_up = catches_up;
    // Without heartbeats, the leader does not learn that a follower has lost entries which it had acknowledged.
    promises.needs_write_to_catch_up = !elects && !syncs && subject.loses_memory();
    promises.stable_leader = elects && is_fenced;
    promises.tolerates_minority = elects && is_fenced && copies <= electors;
    promises.spare_nodes = if elects { nodes.saturating_sub(copies.max(electors)) } else { 0 };
    promises.deduplicates = deduplicates;
    // An unfenced leader never follows its successor, so it can keep the nodes that do from making progress.
    promises.recovers = has_one_leader || is_fenced;
    promises
}

fn drills(subject: Subject<'_>, nodes: &[NodeId]) -> Vec<Drill> {
    let &[leader, standby, _, ..] = nodes else { return Vec::new() };
    // An unfenced leader never gives way.
    if subject.is("fencing", "false") {
        return Vec::new();
    }
    let round = subject.total_duration(&["suspicion_timeout", "resend_interval", "replication_delay"]);
    let start =
        Drill::new(round.saturating_mul(3)).promote(leader).expect_leader(leader).expect_write(standby, 1);

    // Only the old leader gets the second write. A replication delay suffices to keep it from the others.
    let diverged = if subject.duration("replication_delay") >= Some(VirtualDuration::millis(1)) {
        start.clone().submit(leader, 2).isolate(leader)
    } else {
        start.clone().isolate(leader).submit(leader, 2)
    };
    let rejoined = diverged.promote(standby).expect_leader(standby).heal().expect_response();
    let value = if subject.is("rejoin", "merge") { 2 } else { 1 };

    // The outcome survives a restart and another truncation, and does not undo a later write.
    let restarted =
        rejoined.clone().promote(leader).expect_leader(leader).isolate(leader).restart(leader).wait();
    let mut drills = vec![
        expect_stored(rejoined.clone(), leader, value),
        expect_stored(restarted.promote(standby).expect_leader(standby).heal().wait(), leader, value),
        expect_stored(rejoined.expect_write(standby, 3).restart(leader).wait(), leader, 3),
    ];

    // A follower that has lost an entry after acknowledging it gets that entry again.
    if !WAITS_FOR_DISK.is_met(subject) {
        let forgetful = start.clone().stall_disk(standby).expect_write(leader, 2).heal().restart(standby);
        drills.push(expect_stored(forgetful.expect_write(leader, 3).wait(), standby, 3));
    }
    if subject.is("reads", "any") {
        drills.push(start.isolate(standby).expect_read(standby, Some(1)));
    }
    drills
}

/// Checks the value on a node, by making it the leader and reading there.
fn expect_stored(drill: Drill, node: NodeId, value: i64) -> Drill {
    drill.promote(node).expect_leader(node).expect_read(node, Some(value))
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
    let mut rules = Rules::new("", "");
    rules.has_manual_failover = !AUTOMATIC.is_met(subject);
    rules
}

const PREREQUISITES: &[Rule] = &[
    (&["followers"], &[Is("replication", &["semi-synchronous"])]),
    (&["heartbeat_interval", "suspicion_timeout", "sl-promote-any"], &[AUTOMATIC]),
    (&["after_promotion=serve-alone"], &[Is("failover", &["manual"]), WAITS_FOR_FOLLOWERS, PROMOTION]),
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

const NEW_LEADER: Need = Feature {
    what: "automatic failover or a `promote` command",
    is_present: |subject| AUTOMATIC.is_met(subject) || PROMOTION.is_met(subject),
    remedy: |subject| subject.add_command("promote"),
};

const PROMOTION: Need = Feature {
    what: "a `promote` command",
    is_present: |subject| subject.has_command(|command| *command == OperatorCommand::Promote),
    remedy: |subject| subject.add_command("promote"),
};

/// A leader whose log or epoch conflicts with another node's, which includes one that restarts without some of its data.
const FAILOVER: Need = Feature {
    what: "automatic failover or a `promote` command",
    is_present: |subject| {
        NEW_LEADER.is_met(subject)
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
        asks: FOLLOWER_READS,
        ..MODE
    },
    // Without heartbeats, only retransmission repairs a follower.
    Mode {
        name: "single-leader-manual-failover",
        options: r#"{"replication": "semi-synchronous", "followers": 1, "failover": "manual"}"#,
        promise: Consistency::weaker(Level::Eventual, 81, AnomalyKind::StaleRead),
        ..MODE
    },
];

/// The defaults for the modes above.
const MODE: Mode = Mode {
    source: "Kleppmann 2017, chapter 5, Leaders and Followers",
    read: PaperCost::LOCAL,
    ..Mode::ONE_ROUND
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let defaults = Config::default();
    let followers: usize = options.value("followers")?;
    let followers = u16::try_from(followers).expect("in the option's range");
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
        heartbeat_interval: options.value("heartbeat_interval")?,
        suspicion_timeout: options.value("suspicion_timeout")?,
    };
    let config = Config {
        replication: options.select("replication", &replications)?,
        durability: options.select("durability", &durabilities)?,
        reads: options.select("reads", &[("leader", Reads::Leader), ("any", Reads::Any)])?,
        failover: options.select("failover", &[("manual", Failover::Manual), ("automatic", automatic)])?,
        after_promotion: options.select(
            "after_promotion",
            &[("wait", AfterPromotion::Wait), ("serve-alone", AfterPromotion::ServeAlone)],
        )?,
        fencing: if options.value("fencing")? { Fencing::ByEpoch } else { Fencing::Off },
        rejoin: options.select("rejoin", &[("truncate", Rejoin::Truncate), ("merge", Rejoin::Merge)])?,
        initial_leader: options.node("initial_leader")?.unwrap_or(defaults.initial_leader),
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        sessions: options.value("sessions")?,
        resend_interval: options.value("resend_interval")?,
        entries_per_message: options.value("entries_per_message")?,
        fallback_timeout: options.value("fallback_timeout")?,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    Ok(match options.duration("replication_delay", VirtualDuration::ZERO)? {
        VirtualDuration::ZERO => Box::new(BuiltIn::<SingleLeader>(config)),
        delay => Box::new(BuiltIn::<Extended<SingleLeader>>((config, delay))),
    })
}
