//! Options and modes of the `viewstamped` strategy (Viewstamped Replication).

use anachron_checker::explain::AnomalyKind;
use anachron_replication::viewstamped::{Config, InjectedBug, Reads, Viewstamped};

use super::strategy::description::needs::READ;
use super::strategy::description::{
    Description, OptionRow, Promises, Purpose, Rule, Subject, Survives, ValueType, option_docs,
};
use super::strategy::mode::{Consistency, Crashes, Level, Mode, RequiredLinks};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{ELECTION_TIMEOUT, LEADER_CHANGE, RANDOMIZED_TIMEOUT, RETRY, rows, with_local_reads};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "viewstamped",
    family: "consensus",
    summary: "Viewstamped Replication: the primary rotates with each view, and the log is kept in memory on \
        a majority of replicas",
    options: option_docs!(OPTIONS),
    modes: &[
        Mode { name: "viewstamped", ..MODE },
        Mode {
            name: "viewstamped-local",
            options: r#"{"reads": "local"}"#,
            promise: Consistency::weaker(Level::Eventual, 0, AnomalyKind::StaleRead),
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
    OptionRow::new(
        "view_change_timeout",
        ValueType::DurationRange,
        "the range of the randomized timeout after which a replica that has not heard from the \
         primary starts a view change",
    )
    .default(RANDOMIZED_TIMEOUT)
    .drawn_since(1, ELECTION_TIMEOUT)
    .purpose(Purpose::ViewChangeTimeout),
    rows::heartbeat_interval("how often the primary sends heartbeats and resends unacknowledged messages"),
    rows::check_quorum(
        "whether a replica runs a pre-vote before a view change and a primary steps down when \
         it loses contact with a majority; if disabled, a single failed link can block progress \
         until it recovers",
    ),
];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("Viewstamped Replication: nodes take turns as the primary")
    .prerequisites(&[PREREQUISITES])
    .situations(&[LEADER_CHANGE]);

fn promises(subject: Subject<'_>) -> Promises {
    let mut promises = Promises::state_machine(subject.is("reads", "log"))
        .with_elections(subject.nodes(), subject.is("check_quorum", "true"));

    promises.writes_survive = Survives::MinorityCrashes;
    promises
}

const PREREQUISITES: &[Rule] = &[(&["reads=local"], &[READ]), (&["smr-no-dedup"], &[RETRY])];

/// The defaults for the modes above.
const MODE: Mode = Mode {
    source: "Liskov and Cowling 2012, section 4.1",
    keeps_commits: true,
    goes_on: Some(RequiredLinks::Majority),
    crashes: Crashes::MinorityRestarts,
    ..Mode::ONE_ROUND
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let (view_change_timeout_min, view_change_timeout_max) = options.value("view_change_timeout")?;
    let reads = [("log", Reads::ThroughLog), ("local", Reads::Local)];
    let config = Config {
        view_change_timeout_min,
        view_change_timeout_max,
        heartbeat_interval: options.value("heartbeat_interval")?,
        check_quorum: options.value("check_quorum")?,
        reads: options.select("reads", &reads)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check().map_err(|error| options.error(error.setting, error.message))?;
    Ok(Box::new(BuiltIn::<Viewstamped>(config)))
}
