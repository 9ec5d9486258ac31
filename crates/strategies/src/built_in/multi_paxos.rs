//! Options and modes of the `multi-paxos` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::multi_paxos::{Config, InjectedBug, MultiPaxos, Reads};
use anachron_vocabulary::NodeId;

use super::strategy::description::Need::{Is, NoBug};
use super::strategy::description::needs::READ;
use super::strategy::description::{
    Description, Drill, OptionRow, Promises, Purpose, Rule, Subject, ValueType, option_docs,
};
use super::strategy::mode::{Consistency, Level, Mode, RequiredLinks};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{
    BATCH_SIZE, FIRST_CANDIDATE, LEADER_CHANGE, RETRY, ROUND_AND_COMMIT_COST, rows, with_local_reads,
};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "multi-paxos",
    family: "consensus",
    summary: "Multi-Paxos: a leader runs phase 1 once per ballot, then has a majority accept a value for each log slot",
    options: option_docs!(OPTIONS),
    modes: &[
        Mode { name: "multi-paxos", options: r#"{"initial_leader": "n1"}"#, ..MODE },
        Mode {
            name: "multi-paxos-local",
            options: r#"{"reads": "local", "initial_leader": "n1"}"#,
            promise: Consistency::weaker(Level::Eventual, 1, AnomalyKind::StaleRead),
            ..with_local_reads(MODE)
        },
    ],
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "reads",
        ValueType::Choice(&["log", "local"]),
        "how reads are served: through the log, or from any node's local state (not linearizable)",
    )
    .default("log"),
    rows::election_timeout(
        "the range of the randomized timeout after which a node that has not heard from a leader starts phase 1",
    ),
    rows::heartbeat_interval("how often the leader sends heartbeats and resends unacknowledged messages"),
    rows::check_quorum(
        "whether a node runs a pre-vote before phase 1 and a leader steps down when it loses \
         contact with a majority; if disabled, a single failed link can block progress until it \
         recovers",
    ),
    OptionRow::new(
        "initial_leader",
        ValueType::Node,
        "a node that starts phase 1 immediately on its first boot",
    )
    .drawn_since(1, FIRST_CANDIDATE)
    .purpose(Purpose::InitialLeader),
    OptionRow::new(
        "decisions_per_message",
        ValueType::Number(1, 1_000_000),
        "maximum number of decisions per catch-up message",
    )
    .default("64")
    .drawn_since(1, BATCH_SIZE),
];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("A stable leader runs Paxos for each slot of a log")
    .prerequisites(&[PREREQUISITES])
    .situations(&[LEADER_CHANGE])
    .drills(drills);

fn promises(subject: Subject<'_>) -> Promises {
    Promises::state_machine(subject.is("reads", "log"))
        .with_elections(subject.nodes(), subject.is("check_quorum", "true"))
}

fn drills(subject: Subject<'_>, nodes: &[NodeId]) -> Vec<Drill> {
    let period = subject.total_duration(&["election_timeout"]).saturating_mul(3);
    vec![Drill::new(period).promote(nodes[0]).expect_leader(nodes[0]).expect_write(nodes[0], 1)]
}

const PREREQUISITES: &[Rule] = &[
    (&["paxos-read-skips-round"], &[Is("reads", &["log"])]),
    (&["reads=local", "paxos-read-skips-round"], &[READ]),
    (&["paxos-any-accepted-value"], &[NoBug("paxos-own-value")]),
    (&["smr-no-dedup"], &[RETRY]),
];

/// The defaults for both modes. A command costs one round for phase 2 and a broadcast of the decision.
const MODE: Mode = Mode {
    source: "van Renesse and Altinbuken 2015, section 3: phase 2, then the decision; Lamport 2001, section 3",
    keeps_commits: true,
    goes_on: Some(RequiredLinks::Hub),
    write: ROUND_AND_COMMIT_COST,
    read: ROUND_AND_COMMIT_COST,
    ..Mode::ONE_ROUND
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let (election_timeout_min, election_timeout_max) = options.value("election_timeout")?;
    let reads = [("log", Reads::ThroughLog), ("local", Reads::Local)];
    let config = Config {
        election_timeout_min,
        election_timeout_max,
        heartbeat_interval: options.value("heartbeat_interval")?,
        check_quorum: options.value("check_quorum")?,
        reads: options.select("reads", &reads)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        initial_leader: options.node("initial_leader")?,
        decisions_per_message: options.value("decisions_per_message")?,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check().map_err(|error| options.error(error.setting, error.message))?;
    Ok(Box::new(BuiltIn::<MultiPaxos>(config)))
}
