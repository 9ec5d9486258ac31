//! Options and modes of the `lease-lock` and `redlock` strategies.
//!
//! The cluster of each mode has several lock servers, one resource and three workers ([`Cluster::Locks`]).
//! The guarantee applies to the resource, which is a list so that lost updates are visible. Randomized tests
//! of the locks' own invariants are in `replication/tests/it/locks`.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::locks::{
    Config, InjectedBug, Instance, InstanceConfig, LockAlgorithm, LockSystem, Restart, Settings,
};
use anachron_replication::multi_paxos::MultiPaxos;
use anachron_replication::raft::Raft;
use anachron_replication::total_order::{Sequencer, TotalOrder};
use anachron_replication::viewstamped::Viewstamped;
use anachron_replication::{multi_paxos, raft, total_order, viewstamped};
use anachron_scenario::Model;
use anachron_simulators::Simulated;
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::rows;
use super::strategy::description::Need::{Is, NoBug};
use super::strategy::description::Range::Millis;
use super::strategy::description::needs::RESTART;
use super::strategy::description::{
    DataType, Description, OptionRow, Promises, Purpose, Roles, Rule, Situation, Subject, Survives,
    ValueType, option_docs,
};
use super::strategy::mode::{Cluster, Consistency, Crashes, Formula, Level, Mode, Object, PaperCost};
use super::strategy::{BugDoc, BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};

/// The default number of nodes that are not lock servers.
const OTHER_NODES: u8 = 3;

const LOCK_NODES: OptionRow = OptionRow::new(
    "lock_nodes",
    ValueType::Number(1, 1_000),
    "number of lock servers, which are the first nodes of the cluster; the next node is the \
         resource and the rest are workers",
)
.if_unset("all but the last three")
.purpose(Purpose::LockServers);

const ELECTION: OptionRow = rows::election_timeout(
    "the range of the lock servers' election timeout; protocols with a fixed timeout use the lower bound",
);

const HEARTBEAT_INTERVAL: OptionRow =
    rows::heartbeat_interval("how often the leader of the lock servers sends heartbeats");

const TTL: OptionRow =
    OptionRow::new("ttl", ValueType::Duration, "how long a lock remains valid unless it is renewed")
        .values("a duration longer than 2 ms")
        .default("500ms")
        .drawn_since(1, Millis(150, 250));

const WORK_TIME: OptionRow = OptionRow::new(
    "work_time",
    ValueType::Duration,
    "how long a worker takes between reading the resource and writing to it",
)
.values("a duration shorter than ttl")
.default("5ms")
.drawn_since(1, Millis(4, 30))
.purpose(Purpose::WorkTime);

const RETRY_DELAY: OptionRow = OptionRow::new(
    "retry_delay",
    ValueType::Duration,
    "how long a worker waits before it retries a failed lock acquisition; for Redlock, the maximum delay",
)
.default("20ms")
.drawn_since(1, Millis(40, 100));

const RESEND_INTERVAL: OptionRow = OptionRow::new(
    "resend_interval",
    ValueType::Duration,
    "how long a worker waits for a response before it resends a message",
)
.default("50ms")
.drawn_since(1, Millis(40, 60));

pub(super) const LEASE_LOCK: StrategyEntry = StrategyEntry {
    name: "lease-lock",
    family: "locks and leadership",
    summary: "workers update a shared resource under a lease with a fencing token; the lock service can be \
        built on any replicated register",
    options: option_docs!(OPTIONS),
    weakenings: || bugs_for(LockAlgorithm::Lease),
    modes: LEASE_MODES,
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure_lease_lock)),
};

pub(super) const REDLOCK: StrategyEntry = StrategyEntry {
    name: "redlock",
    family: "locks and leadership",
    summary: "Redis's Redlock: workers update a shared resource under a lock acquired from a majority of independent nodes",
    options: option_docs!(REDLOCK_DRAWS.split_at(2).1),
    weakenings: || bugs_for(LockAlgorithm::Redlock),
    modes: REDLOCK_MODES,
    configure: Configure::Function(|options| REDLOCK_DESCRIPTION.configure(options, configure_redlock)),
};

const OPTIONS: &[OptionRow] = &[
    LOCK_NODES,
    OptionRow::new(
        "service",
        ValueType::Choice(&["raft", "multi-paxos", "viewstamped", "sequencer"]),
        "the replication protocol of the lock servers; the first server is the initial leader",
    )
    .default("raft"),
    OptionRow::new(
        "resource",
        ValueType::Choice(&["checks-token", "trusts-lock"]),
        "whether the resource rejects requests whose fencing token is lower than the highest it has seen",
    )
    .default("checks-token"),
    ELECTION,
    HEARTBEAT_INTERVAL,
    TTL,
    WORK_TIME,
    RETRY_DELAY,
    RESEND_INTERVAL,
];

/// The options of `redlock`, after two that it rejects. Its runs draw those and discard their values, and saved seeds depend on that.
const REDLOCK_DRAWS: &[OptionRow] = &[
    ELECTION,
    HEARTBEAT_INTERVAL,
    LOCK_NODES,
    OptionRow::new(
        "restart",
        ValueType::Choice(&["empty", "persisted", "delayed"]),
        "how a lock server restarts: with no locks, with its locks restored from disk, or with \
         no locks but only after all earlier locks have expired",
    )
    .default("empty"),
    TTL,
    WORK_TIME,
    RETRY_DELAY,
    RESEND_INTERVAL,
];

static DESCRIPTION: Description = describe(LEASE_LOCK, OPTIONS, promises)
    .tagline("Locks with leases and fencing tokens")
    .base_mode(base_mode)
    .situations(&[Situation::LEADER_CHANGE])
    .with_short_leases();

static REDLOCK_DESCRIPTION: Description = describe(REDLOCK, REDLOCK_DRAWS, redlock_promises)
    .tagline("Locks granted by a majority of independent nodes")
    .situations(&[Situation::UNSYNCED_RESTART]);

const fn describe(
    entry: StrategyEntry,
    options: &'static [OptionRow],
    promises: fn(Subject<'_>) -> Promises,
) -> Description {
    Description::new(entry, options, promises)
        .prerequisites(&[PREREQUISITES])
        .data_type(|_| DataType::Resource)
        .roles(|subject| {
            let default = subject.nodes().saturating_sub(OTHER_NODES.into());
            Roles::LockServers(subject.count("lock_nodes").unwrap_or(default))
        })
        // A lock that expires is not a linearizable mutex.
        .omitted_models(&[Model::Mutex])
}

fn promises(subject: Subject<'_>) -> Promises {
    let recovers = leaves_time_for_messages(subject);
    if !subject.is("resource", "checks-token") {
        let mut promises = Promises::NONE;
        promises.catches_up = true;
        promises.deduplicates = true;
        promises.recovers = recovers;
        return promises;
    }
    let is_in_memory = subject.is("service", "viewstamped");
    let writes_survive = if is_in_memory { Survives::MinorityCrashes } else { Survives::AnyCrashes };

    let mut promises = Promises::state_machine(true);
    promises.writes_survive = writes_survive;
    promises.tolerates_minority = false;
    promises.recovers = recovers;
    promises
}

fn redlock_promises(subject: Subject<'_>) -> Promises {
    let mut promises = promises(subject);
    // A worker abandons an attempt that no majority has granted within this time.
    let timeout = subject.duration("resend_interval").unwrap_or(Settings::default().resend_interval);
    promises.recovers &= timeout > subject.message_delay();
    promises
}

/// Returns whether a lease outlasts a worker's computation by as much as in the modes, or by all the messages of an update.
fn leaves_time_for_messages(subject: Subject<'_>) -> bool {
    const MODE_MARGIN: VirtualDuration = VirtualDuration::millis(120);
    let defaults = Settings::default();
    let ttl = subject.duration("ttl").unwrap_or(defaults.ttl);
    let work_time = subject.duration("work_time").unwrap_or(defaults.work_time);
    ttl >= work_time + MODE_MARGIN.min(subject.message_delay().saturating_mul(12))
}

fn base_mode(subject: Subject<'_>) -> &'static str {
    match subject.choice("service") {
        Some("multi-paxos") => "lease-lock-multi-paxos",
        Some("viewstamped") => "lease-lock-viewstamped",
        Some("sequencer") => "lease-lock-sequencer",
        _ if subject.is("resource", "trusts-lock") => "lease-lock-trusts-lock",
        _ => "lease-lock-raft",
    }
}

const PREREQUISITES: &[Rule] = &[
    (&["resource-read-without-token", "resource-fence-in-memory"], &[Is("resource", &["checks-token"])]),
    (&["lock-takeover-of-a-renewed-lease"], &[NoBug("lock-expiry-by-wall-clock")]),
    (&["restart=delayed"], &[RESTART]),
];

const LEASE_MODES: &[Mode] = &[
    Mode { name: "lease-lock-raft", ..LEASE_MODE },
    Mode {
        name: "lease-lock-multi-paxos",
        write: WRITE_WITH_COMMIT_MESSAGES,
        options: r#"{"lock_nodes": $nodes, "ttl": "150ms", "work_time": "30ms", "service": "multi-paxos"}"#,
        ..LEASE_MODE
    },
    Mode {
        name: "lease-lock-viewstamped",
        options: r#"{"lock_nodes": $nodes, "ttl": "150ms", "work_time": "30ms", "service": "viewstamped"}"#,
        crashes: Crashes::MinorityRestarts,
        ..LEASE_MODE
    },
    Mode {
        name: "lease-lock-sequencer",
        write: WRITE_WITH_COMMIT_MESSAGES,
        options: r#"{"lock_nodes": $nodes, "ttl": "150ms", "work_time": "30ms", "service": "sequencer"}"#,
        ..LEASE_MODE
    },
    Mode {
        name: "lease-lock-trusts-lock",
        options: r#"{"lock_nodes": $nodes, "ttl": "150ms", "work_time": "30ms", "service": "raft", "resource": "trusts-lock"}"#,
        promise: Consistency::weaker(Level::OnTime, 37, AnomalyKind::LostAppend),
        ..LEASE_MODE
    },
];

const LEASE_MODE: Mode = Mode {
    options: r#"{"lock_nodes": $nodes, "ttl": "150ms", "work_time": "30ms", "service": "raft"}"#,
    source: "Kleppmann 2016: one read of the lock record, one compare-and-set each to acquire and release \
        it, and one read and one write of the resource",
    write: PaperCost { messages: Formula::LEASE_OVER_RAFT, delays: Formula::TWELVE },
    cluster: Cluster::Locks,
    object: Object::List,
    read: RESOURCE_ROUND_TRIP,
    ..Mode::ONE_ROUND
};

const REDLOCK_MODES: &[Mode] = &[
    Mode { name: "redlock-empty", ..REDLOCK_MODE },
    Mode {
        name: "redlock-persisted",
        options: r#"{"lock_nodes": $nodes, "ttl": "150ms", "work_time": "30ms", "retry_delay": "100ms", "restart": "persisted"}"#,
        promise: Consistency::weaker(Level::OnTime, 35, AnomalyKind::LostAppend),
        ..REDLOCK_MODE
    },
    Mode {
        name: "redlock-delayed",
        options: r#"{"lock_nodes": $nodes, "ttl": "150ms", "work_time": "30ms", "retry_delay": "100ms", "restart": "delayed"}"#,
        ..REDLOCK_MODE
    },
];

const REDLOCK_MODE: Mode = Mode {
    options: r#"{"lock_nodes": $nodes, "ttl": "150ms", "work_time": "30ms", "retry_delay": "100ms", "restart": "empty"}"#,
    source: "Redis documentation, Distributed Locks with Redis: the key is set and deleted on every node, \
        and the resource is read and written once",
    write: PaperCost { messages: Formula::REDLOCK, delays: Formula::SIX },
    promise: Consistency::weaker(Level::OnTime, 37, AnomalyKind::LostAppend),
    cluster: Cluster::Locks,
    object: Object::List,
    read: RESOURCE_ROUND_TRIP,
    ..Mode::ONE_ROUND
};

/// The cost of a write if the lock service, unlike Raft, sends its followers a separate commit message.
const WRITE_WITH_COMMIT_MESSAGES: PaperCost =
    PaperCost { messages: Formula::LEASE_WITH_COMMITS, delays: Formula::TWELVE };

/// One request to the resource and its response.
const RESOURCE_ROUND_TRIP: PaperCost = PaperCost { messages: Formula::TWO, delays: Formula::TWO };

#[derive(Clone, Copy)]
enum Service {
    Raft,
    MultiPaxos,
    Viewstamped,
    Sequencer,
}

fn bugs_for(algorithm: LockAlgorithm) -> Vec<BugDoc> {
    bug_docs!(InjectedBug::ALL.iter().filter(|bug| bug.algorithm() == algorithm))
}

fn parse_settings(
    options: &Options<'_>,
    algorithm: LockAlgorithm,
    checks_token: bool,
) -> Result<Settings, OptionError> {
    let lock_nodes = options.value::<Option<usize>>("lock_nodes")?;
    let lock_nodes = lock_nodes.unwrap_or_else(|| options.nodes().saturating_sub(OTHER_NODES.into()));
    let settings = Settings {
        lock_nodes: u16::try_from(lock_nodes).expect("the number of lock servers fits in u16"),
        method: algorithm,
        ttl: options.value("ttl")?,
        work_time: options.value("work_time")?,
        retry_delay: options.value("retry_delay")?,
        resend_interval: options.value("resend_interval")?,
        checks_token,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    settings.check(options.nodes()).map_err(|(setting, message)| options.error(setting, message))?;
    Ok(settings)
}

fn configure_lease_lock(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let resources = [("checks-token", true), ("trusts-lock", false)];
    let checks_token = options.select("resource", &resources)?;
    let settings = parse_settings(options, LockAlgorithm::Lease, checks_token)?;
    let (election_timeout_min, election_timeout_max) = options.value("election_timeout")?;
    let heartbeat_interval = options.value("heartbeat_interval")?;
    let initial_leader = Some(NodeId(0));
    let services = [
        ("raft", Service::Raft),
        ("multi-paxos", Service::MultiPaxos),
        ("viewstamped", Service::Viewstamped),
        ("sequencer", Service::Sequencer),
    ];
    match options.select("service", &services)? {
        Service::Raft => {
            let config = raft::Config {
                election_timeout_min,
                election_timeout_max,
                heartbeat_interval,
                initial_leader,
                ..raft::Config::default()
            };
            let checked = config.check(usize::from(settings.lock_nodes));
            checked.map_err(|error| options.error(error.setting, error.message))?;
            Ok(build_strategy::<Raft>(settings, config))
        }
        Service::MultiPaxos => {
            let config = multi_paxos::Config {
                election_timeout_min,
                election_timeout_max,
                heartbeat_interval,
                initial_leader,
                ..multi_paxos::Config::default()
            };
            config.check().map_err(|error| options.error(error.setting, error.message))?;
            Ok(build_strategy::<MultiPaxos>(settings, config))
        }
        Service::Viewstamped => {
            let config = viewstamped::Config {
                view_change_timeout_min: election_timeout_min,
                view_change_timeout_max: election_timeout_max,
                heartbeat_interval,
                ..viewstamped::Config::default()
            };
            config.check().map_err(|error| options.error(error.setting, error.message))?;
            Ok(build_strategy::<Viewstamped>(settings, config))
        }
        Service::Sequencer => {
            let config = total_order::Config {
                suspicion_timeout: Some(election_timeout_min),
                resend_interval: heartbeat_interval,
                ..total_order::Config::default()
            };
            config.check().map_err(|message| options.error("options", message))?;
            Ok(build_strategy::<TotalOrder<Sequencer>>(settings, config))
        }
    }
}

fn configure_redlock(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let settings = parse_settings(options, LockAlgorithm::Redlock, false)?;
    let restarts =
        [("empty", Restart::Empty), ("persisted", Restart::Persisted), ("delayed", Restart::Delayed)];
    let restart = options.select("restart", &restarts)?;
    let instance_config = InstanceConfig { ttl: settings.ttl, restart };
    Ok(build_strategy::<Instance>(settings, instance_config))
}

fn build_strategy<L>(settings: Settings, lock_service: L::Config) -> Box<dyn Strategy>
where
    L: anachron_node::Replica + 'static,
    L::Config: Send + Sync,
    LockSystem<L>: Simulated<Config = Config<L::Config>>,
{
    Box::new(BuiltIn::<LockSystem<L>>(Config { settings, lock_service }))
}
