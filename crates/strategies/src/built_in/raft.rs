//! Options and modes of the `raft` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_node::OperatorCommand::{
    AddLearner, AddVoter, Promote, RemoveNode, SetVoters, TransferLeadership,
};
use anachron_replication::raft::{Config, InjectedBug, PipelinedRaft, Raft, Reads};
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::strategy::description::Need::{Any, Bug, Feature, Is, NoBug, Set};
use super::strategy::description::Range::{Number, OneOf, Optional};
use super::strategy::description::needs::{CLOCK_STEP, DUPLICATES, LOST_MEMORY, PARTITION, READ, RESTART};
use super::strategy::description::{
    Description, Drill, Duties, FeatureDraw, Need, OptionRow, Promises, Purpose, Remedy, Rule, Situation,
    Subject, ValueType, option_docs,
};
use super::strategy::mode::{Clocks, Consistency, Formula, Level, Mode, PaperCost, RequiredLinks};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{FIRST_CANDIDATE, FLAG, FOLLOWER_READS, LEADER_CHANGE, PEER, RETRY, rows, with_local_reads};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "raft",
    family: "consensus",
    summary: "Raft: a majority elects one leader per term, and an entry is committed once a majority has logged it",
    options: option_docs!(OPTIONS),
    modes: MODES,
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

// `transactions` passes these options on to its log.
pub(super) const ELECTION: OptionRow = rows::election_timeout(
    "the range of the randomized timeout after which a node that has not heard from a \
         leader starts an election",
);
pub(super) const HEARTBEAT_INTERVAL: OptionRow =
    rows::heartbeat_interval("how often an idle leader sends heartbeats");
pub(super) const INITIAL_LEADER: OptionRow = OptionRow::new(
    "initial_leader",
    ValueType::Node,
    "a node that starts an election immediately on its first boot",
)
.drawn_since(1, FIRST_CANDIDATE)
.purpose(Purpose::InitialLeader);

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "reads",
        ValueType::Choice(&["log", "read-index", "lease", "follower-read-index", "leader-memory", "local"]),
        "how reads are served; two settings are not linearizable: \"leader-memory\" (equivalent to \
         the bug raft-read-leader-memory) and \"local\" (any node serves reads from its own state)",
    )
    .default("read-index"),
    ELECTION,
    HEARTBEAT_INTERVAL,
    OptionRow::new(
        "pre_vote",
        ValueType::Flag,
        "whether a node checks that it could win an election before it increments its term; if \
         disabled, a node that cannot hear from the leader can depose one leader after another",
    )
    .default("true")
    .drawn_since(1, FLAG),
    rows::check_quorum(
        "whether a leader steps down when it loses contact with a majority, and nodes ignore \
         vote requests while they have a live leader; if disabled, a leader that can send but not \
         receive blocks progress until its links recover",
    ),
    OptionRow::new(
        "clock_drift_bound_ppm",
        ValueType::Number(0, 999_999),
        "the assumed maximum clock drift (10000 is 1%); leases are shortened by this margin \
         and are safe only within it",
    )
    .values("a number from 0 to 999999, in parts per million")
    .default("10000")
    .purpose(Purpose::ClockDriftBound),
    OptionRow::new(
        "snapshot_after",
        ValueType::Number(1, 1_000_000),
        "number of log entries after which a node takes a snapshot and compacts its log",
    )
    .values("a number from 1 to 1000000, in log entries")
    .if_unset("never")
    .drawn_since(1, Optional(&Number(1, 31))),
    OptionRow::new(
        "voters",
        ValueType::Nodes,
        "the initial voters; a node that is neither a voter nor a learner waits to be added",
    )
    .if_unset("all nodes except learners")
    .purpose(Purpose::Voters),
    OptionRow::new(
        "learners",
        ValueType::Nodes,
        "the initial learners, which replicate the log but do not vote",
    )
    .purpose(Purpose::Learners),
    INITIAL_LEADER,
    rows::ENTRIES_PER_MESSAGE,
    OptionRow::new(
        "pipelining",
        ValueType::Flag,
        "whether a leader sends new entries before earlier ones are acknowledged, as production \
         implementations do; if disabled, a lost message stalls a follower for a heartbeat interval",
    )
    .default("false")
    .drawn_since(1, FLAG)
    .purpose(Purpose::Pipelining),
];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("An elected leader replicates its log to a majority")
    .prerequisites(&[PREREQUISITES])
    .features(&[
        FeatureDraw::new(
            "frequent snapshots with a restart",
            &[("snapshot_after", Number(1, 7))],
            &[LOST_MEMORY],
        ),
        FeatureDraw::new(
            "pipelining with a partition",
            &[("pipelining", OneOf(&["true"])), ("entries_per_message", Number(1, 3))],
            &[PARTITION],
        ),
    ])
    .situations(&[
        LEADER_CHANGE,
        Situation::SNAPSHOT.only_if(&[Set("snapshot_after", "3"), PEER]).needs(&[LONG_LOG]),
    ])
    .duties(duties)
    .drills(drills);

fn promises(subject: Subject<'_>) -> Promises {
    let has_stale_reads = subject.is("reads", "leader-memory") || subject.is("reads", "local");
    let checks_quorum = subject.is("pre_vote", "true") && subject.is("check_quorum", "true");
    let voters = initial_voters(subject);

    let mut promises = Promises::state_machine(!has_stale_reads).with_elections(voters, checks_quorum);
    promises.reads_only_replicas = voters + list_length(subject, "learners") >= subject.nodes();
    // A follower asks the leader for a read index only once.
    promises.answers_reads = !subject.is("reads", "follower-read-index");
    promises
}

fn duties(options: &Options<'_>) -> Result<Duties, OptionError> {
    if !options.is("reads", "lease") {
        return Ok(Duties::NONE);
    }
    let (shortest_timeout, _): (VirtualDuration, VirtualDuration) = options.value("election_timeout")?;
    Ok(Duties::NONE.with_lease("AppendEntries", shortest_timeout))
}

fn drills(subject: Subject<'_>, nodes: &[NodeId]) -> Vec<Drill> {
    let &[leader, follower, third, ..] = nodes else { return Vec::new() };
    let (shortest_timeout, longest_timeout) = subject.duration_range("election_timeout");
    let heartbeat = subject.total_duration(&["heartbeat_interval"]);

    // Every drill starts with all nodes as voters, and with a known leader.
    let mut start = Drill::new(longest_timeout.saturating_mul(3));
    if initial_voters(subject) < nodes.len() {
        start = start.command(SetVoters { voters: nodes.to_vec() }).expect_voters(nodes);
    } else if let Some(initial_leader) = subject.node("initial_leader") {
        start = start.expect_leader(initial_leader);
    }
    let start =
        start.command(TransferLeadership { to: leader }).expect_leader(leader).expect_write(follower, 1);

    let without_leader = start.clone().command(RemoveNode { node: leader }).expect_voters(&nodes[1..]);
    let mut drills = vec![without_leader.command(AddVoter { node: leader }).expect_voters(nodes)];

    // A removed leader steps down even if no successor can be elected (dissertation, section 4.2.2). Of three nodes, one stores
    // the removal and then stalls, and the other commits it.
    let removed =
        start.clone().isolate(third).command(RemoveNode { node: leader }).heal().stall_disk(follower);
    drills.push(removed.wait().submit(leader, 2).expect_response());

    // A leader refuses writes and changes during a transfer, and abandons one whose target does not respond.
    let isolated = start.clone().isolate(follower);
    let transfer = TransferLeadership { to: follower };
    let refusing =
        isolated.clone().command(transfer.clone()).submit(leader, 2).command(RemoveNode { node: follower });
    drills.push(refusing.expect_voters(nodes).expect_read(leader, Some(1)).expect_write(leader, 3));

    // An isolated leader ends its requests when it steps down, which without `check_quorum` is only after healing.
    let mut deposed = start.clone().isolate(leader).submit(leader, 2);
    if !CHECK_QUORUM.is_met(subject) {
        deposed = deposed.expect_leader(leader).heal();
    }
    drills.push(deposed.expect_response());

    // Without pre-votes, a node that returns may depose the leader, which then forgets its commands (dissertation, section 9.6).
    if subject.is("pre_vote", "true") {
        drills.push(shrink_and_grow(start.clone(), nodes));

        // A target that lags needs a few heartbeats to catch up.
        if heartbeat.saturating_mul(4) < longest_timeout {
            drills.push(isolated.expect_write(leader, 2).heal().command(transfer).expect_leader(follower));
        }
    }

    // With a drift of 10%, a lease lasts for over four fifths of the timeout, and it may be two heartbeats old.
    let keeps_lease = subject.count("clock_drift_bound_ppm") <= Some(100_000)
        && heartbeat.saturating_mul(5) < shortest_timeout.saturating_mul(2);
    if !LEASES.is_met(subject) {
        drills.push(start.promote(follower).expect_leader(follower));
    } else if keeps_lease {
        drills.push(start.isolate(leader).expect_read(leader, Some(1)));
    }
    drills
}

/// Reduces the voters to the leader, which is the first of `nodes`, and then adds two.
fn shrink_and_grow(start: Drill, nodes: &[NodeId]) -> Drill {
    let leader = nodes[0];
    let alone = start.command(SetVoters { voters: vec![leader] }).expect_voters(&[leader]);

    // A new node votes only once it has caught up, however long that takes.
    let waiting = alone.isolate(nodes[1]).command(AddVoter { node: nodes[1] }).expect_voters(&[leader]);
    let grown = waiting.heal().expect_voters(&nodes[..2]).command(AddVoter { node: nodes[2] });
    grown.expect_voters(&nodes[..3])
}

const PREREQUISITES: &[Rule] = &[
    (&["clock_drift_bound_ppm"], &[LEASES, CHECK_QUORUM]),
    (
        &[
            "raft-lease-no-drift-bound",
            "raft-lease-wall-clock",
            "raft-lease-from-ack-time",
            "raft-lease-until-step-down",
            "raft-lease-survives-transfer",
        ],
        &[LEASES, CHECK_QUORUM, CONFIRMED_READS],
    ),
    (
        &["raft-lease-no-drift-bound", "raft-lease-wall-clock", "raft-lease-from-ack-time"],
        &[NoBug("raft-lease-until-step-down")],
    ),
    (&["raft-lease-wall-clock"], &[CLOCK_STEP]),
    (&["raft-lease-survives-transfer"], &[TRANSFER]),
    (
        &["raft-readindex-without-noop", "raft-readindex-reused-context", "raft-learner-confirms-reads"],
        &[Is("reads", &["read-index", "lease", "follower-read-index"]), CONFIRMED_READS, READ],
    ),
    (&["raft-follower-read-no-apply-wait"], &[Is("reads", &["follower-read-index"]), CONFIRMED_READS, READ]),
    (
        &["raft-read-leader-memory"],
        &[Is("reads", &["read-index", "log", "lease", "follower-read-index", "local"]), Any(&[READ, LEASES])],
    ),
    (
        &["raft-vote-against-lease", "raft-no-prevote-no-checkquorum"],
        &[Any(&[CHECK_QUORUM, Is("pre_vote", &["true"])])],
    ),
    (&["raft-restarted-voter-ignores-lease", "raft-follower-lease-deadlock"], &[CHECK_QUORUM]),
    (
        &[
            "raft-vote-not-persisted",
            "raft-own-vote-not-persisted",
            "raft-term-not-persisted",
            "raft-restarted-voter-ignores-lease",
        ],
        &[RESTART],
    ),
    (&["raft-own-vote-not-persisted", "raft-vote-written-apart"], &[NoBug("raft-vote-not-persisted")]),
    (&["raft-uptodate-index-only"], &[NoBug("raft-no-uptodate-check")]),
    (&["raft-duplicate-vote-counted"], &[Any(&[DUPLICATES, Bug("raft-stale-vote-counted")])]),
    (&["raft-half-is-majority"], &[Any(&[EVEN_VOTERS, MEMBERSHIP_CHANGE])]),
    (
        &[
            "raft-conf-change-before-noop",
            "raft-two-changes-in-flight",
            "raft-truncated-configuration-stays",
            "raft-conf-at-apply-unguarded",
        ],
        &[MEMBERSHIP_CHANGE],
    ),
    (&["raft-removal-not-pending"], &[Any(&[REMOVAL, JOINT_CONSENSUS])]),
    (&["raft-joint-new-majority-only"], &[JOINT_CONSENSUS]),
    (&["raft-learner-in-quorum", "raft-learner-confirms-reads"], &[Any(&[LEARNER, JOINT_CONSENSUS])]),
    (
        &["raft-old-snapshot-truncates", "raft-snapshot-without-sessions", "raft-applied-index-not-atomic"],
        &[Set("snapshot_after", "3")],
    ),
    (&["smr-no-dedup"], &[RETRY]),
];

const LEASES: Need = Is("reads", &["lease"]);
const CHECK_QUORUM: Need = Is("check_quorum", &["true"]);
const CONFIRMED_READS: Need = NoBug("raft-read-leader-memory");

const LONG_LOG: Need = Feature {
    what: "more log entries than `snapshot_after`",
    is_present: |subject| {
        /// A generous allowance for the entries of elections and final reads.
        const OTHER_ENTRIES: usize = 200;
        let scenario = subject.scenario;
        let operations: usize = scenario.clients.iter().map(|client| client.workload.operations()).sum();
        subject.count("snapshot_after") <= Some(operations + scenario.operator.len() + OTHER_ENTRIES)
    },
    remedy: |subject| subject.set("options.snapshot_after=10"),
};

const TRANSFER: Need = Feature {
    what: "a leadership transfer",
    is_present: |subject| subject.has_command(|command| matches!(command, TransferLeadership { .. })),
    remedy: |subject| subject.add_command("transfer"),
};

const MEMBERSHIP_CHANGE: Need = Feature {
    what: "a membership change",
    is_present: |subject| {
        subject.has_command(|command| !matches!(command, Promote | TransferLeadership { .. }))
    },
    remedy: |subject| subject.add_command("remove"),
};

const REMOVAL: Need = Feature {
    what: "the removal of a node",
    is_present: |subject| subject.has_command(|command| matches!(command, RemoveNode { .. })),
    remedy: |subject| subject.add_command("remove"),
};

const JOINT_CONSENSUS: Need = Feature {
    what: "a new set of voters",
    is_present: |subject| subject.has_command(|command| matches!(command, SetVoters { .. })),
    remedy: |subject| subject.add_command("voters"),
};

const LEARNER: Need = Feature {
    what: "a learner",
    is_present: |subject| {
        list_length(subject, "learners") > 0
            || subject.has_command(|command| matches!(command, AddLearner { .. } | AddVoter { .. }))
    },
    remedy: |_| Remedy::Edit("list a node in the option `learners`".to_owned()),
};

const EVEN_VOTERS: Need = Feature {
    what: "an even number of voters",
    is_present: |subject| initial_voters(subject).is_multiple_of(2),
    remedy: |subject| {
        let list =
            if list_length(subject, "voters") == 0 { "`cluster.nodes`" } else { "the option `voters`" };
        Remedy::Edit(format!("add a node to {list}"))
    },
};

fn initial_voters(subject: Subject<'_>) -> usize {
    match list_length(subject, "voters") {
        0 => subject.nodes().saturating_sub(list_length(subject, "learners")),
        voters => voters,
    }
}

fn list_length(subject: Subject<'_>, option: &str) -> usize {
    subject.option(option).and_then(serde_json::Value::as_array).map_or(0, Vec::len)
}

/// The modes of Raft. The linearizable ones enable snapshots, so that campaigns also exercise log compaction.
const MODES: &[Mode] = &[
    Mode {
        name: "raft-log",
        options: r#"{"reads": "log", "snapshot_after": 7, "initial_leader": "n1"}"#,
        ..MODE
    },
    Mode {
        name: "raft-read-index",
        options: r#"{"reads": "read-index", "snapshot_after": 20, "initial_leader": "n1"}"#,
        ..MODE
    },
    Mode {
        name: "raft-lease",
        options: r#"{"reads": "lease", "clock_drift_bound_ppm": 100000, "snapshot_after": 10, "initial_leader": "n1"}"#,
        clocks: Clocks::DriftWithin(100_000),
        read: PaperCost::LOCAL,
        ..MODE
    },
    Mode {
        name: "raft-follower-read-index",
        options: r#"{"reads": "follower-read-index", "snapshot_after": 3, "entries_per_message": 2, "initial_leader": "n1"}"#,
        asks: FOLLOWER_READS,
        read: PaperCost { messages: Formula::ROUND_AND_FORWARD, delays: Formula::FOUR },
        ..MODE
    },
    Mode {
        name: "raft-leader-memory",
        options: r#"{"reads": "leader-memory", "initial_leader": "n1"}"#,
        promise: Consistency::weaker(Level::Eventual, 2, AnomalyKind::StaleRead),
        read: PaperCost::LOCAL,
        ..MODE
    },
    Mode {
        name: "raft-local",
        options: r#"{"reads": "local", "initial_leader": "n1"}"#,
        promise: Consistency::weaker(Level::Eventual, 0, AnomalyKind::StaleRead),
        ..with_local_reads(MODE)
    },
];

/// The defaults for the modes above.
const MODE: Mode = Mode {
    source: "Ongaro and Ousterhout 2014, section 5.3; Ongaro 2014, section 6.4",
    keeps_commits: true,
    goes_on: Some(RequiredLinks::Majority),
    ..Mode::ONE_ROUND
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let reads = [
        ("log", Reads::ThroughLog),
        ("read-index", Reads::ReadIndex),
        ("lease", Reads::Lease),
        ("follower-read-index", Reads::FollowerReadIndex),
        ("leader-memory", Reads::LeaderMemory),
        ("local", Reads::Local),
    ];
    let reads = options.select("reads", &reads)?;
    let (election_timeout_min, election_timeout_max) = options.value("election_timeout")?;
    let drift_bound: usize = options.value("clock_drift_bound_ppm")?;
    let config = Config {
        election_timeout_min,
        election_timeout_max,
        heartbeat_interval: options.value("heartbeat_interval")?,
        reads,
        pre_vote: options.value("pre_vote")?,
        check_quorum: options.value("check_quorum")?,
        clock_drift_bound_ppm: u32::try_from(drift_bound).expect("below a million"),
        snapshot_after: options.value::<Option<usize>>("snapshot_after")?.map(|entries| entries as u64),
        initial_voters: options.node_list("voters")?,
        initial_learners: options.node_list("learners")?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        initial_leader: options.node("initial_leader")?,
        entries_per_message: options.value("entries_per_message")?,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|error| options.error(error.setting, error.message))?;
    if options.value("pipelining")? {
        return Ok(Box::new(BuiltIn::<PipelinedRaft>(config)));
    }
    Ok(Box::new(BuiltIn::<Raft>(config)))
}
