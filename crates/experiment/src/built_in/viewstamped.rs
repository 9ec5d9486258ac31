//! Options and modes of the `viewstamped` strategy (Viewstamped Replication).

use anachron_checker::explain::AnomalyKind;
use anachron_replication::viewstamped::{Config, InjectedBug, Reads, Viewstamped};

use crate::strategy::description::{Description, FailureDetector, Rules};
use crate::strategy::draw::Draw::{ChangesPromises, DefinesMode};
use crate::strategy::draw::{ELECTION_TIMEOUT, FLAG, HEARTBEAT};
use crate::strategy::mode::{
    Consistency, Crashes, Level, Mode, NodePosition, PaperCost, RequestTargets, RequiredLinks,
};
use crate::strategy::prerequisites::features::{READ, RETRY};
use crate::strategy::prerequisites::{Rule, Subject};
use crate::strategy::promises::{Promises, Survives};
use crate::strategy::{BuiltIn, OptionDoc, OptionError, Options, Strategy, StrategyEntry};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "viewstamped",
    family: "consensus",
    summary: "Viewstamped Replication: the primary rotates with each view, and the log is kept in memory on \
        a majority of replicas",
    options: &[
        OptionDoc {
            name: "reads",
            values: "\"log\" or \"local\"",
            default: "log",
            meaning: "how reads are served: through the log, or from any node's local state (not linearizable)",
        },
        OptionDoc {
            name: "view_change_timeout",
            values: "a pair of durations",
            default: "[\"150ms\", \"300ms\"]",
            meaning: "the range of the randomized timeout after which a replica that has not heard from the \
                primary starts a view change",
        },
        OptionDoc {
            name: "heartbeat_interval",
            values: "a duration",
            default: "50ms",
            meaning: "how often the primary sends heartbeats and resends unacknowledged messages",
        },
        OptionDoc {
            name: "check_quorum",
            values: "true or false",
            default: "true",
            meaning: "whether a replica runs a pre-vote before a view change and a primary steps down when \
                it loses contact with a majority; if disabled, a single failed link can block progress \
                until it recovers",
        },
    ],
    modes: &[
        Mode { name: "viewstamped", ..MODE },
        Mode {
            name: "viewstamped-local",
            options: r#"{"reads": "local"}"#,
            promise: Consistency::weaker(Level::Eventual, 0, AnomalyKind::StaleRead),
            asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
            read: PaperCost::LOCAL,
            ..MODE
        },
    ],
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: |options| DESCRIPTION.attach(configure(options)),
};

static DESCRIPTION: Description = Description {
    tagline: "Viewstamped Replication: nodes take turns as the primary",
    draws: &[
        ("reads", DefinesMode),
        ("view_change_timeout", ELECTION_TIMEOUT),
        ("heartbeat_interval", HEARTBEAT),
        ("check_quorum", ChangesPromises(FLAG)),
    ],
    prerequisites: &[PREREQUISITES],
    failure_detector: Some(FailureDetector::new("view_change_timeout")),
    ..Description::new(ENTRY, promises, rules)
};

fn promises(subject: Subject<'_>) -> Promises {
    let consensus = Promises::state_machine(subject.is("reads", "log"))
        .with_elections(subject.nodes(), subject.is("check_quorum", "true"));
    Promises { writes_survive: Survives::MinorityCrashes, ..consensus }
}

fn rules(subject: Subject<'_>) -> Rules {
    let read = if subject.is("reads", "local") { Rules::LOCAL_READ } else { Rules::LOG_READ };
    Rules::consensus(read, "the nodes lead in turn, and the new primary adopts the newest log of a majority")
}

const PREREQUISITES: &[Rule] = &[(&["reads=local"], &[READ]), (&["smr-no-dedup"], &[RETRY])];

/// The defaults for the modes above.
const MODE: Mode = Mode {
    source: "Liskov and Cowling 2012, section 4.1",
    keeps_commits: true,
    goes_on: Some(RequiredLinks::Majority),
    crashes: Crashes::MinorityRestarts,
    ..Mode::BASE
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let defaults = Config::default();
    let (view_change_timeout_min, view_change_timeout_max) = options.duration_range(
        "view_change_timeout",
        (defaults.view_change_timeout_min, defaults.view_change_timeout_max),
    )?;
    let reads = [("log", Reads::ThroughLog), ("local", Reads::Local)];
    let config = Config {
        view_change_timeout_min,
        view_change_timeout_max,
        heartbeat_interval: options.duration("heartbeat_interval", defaults.heartbeat_interval)?,
        check_quorum: options.flag("check_quorum", defaults.check_quorum)?,
        reads: options.choice("reads", &reads, defaults.reads)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check().map_err(|error| options.error(error.setting, error.message))?;
    Ok(Box::new(BuiltIn::<Viewstamped>(config)))
}
