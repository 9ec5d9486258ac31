//! Options and modes of the `multi-paxos` strategy.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::multi_paxos::{Config, InjectedBug, MultiPaxos, Reads};

use crate::strategy::description::{Description, FailureDetector, Rules};
use crate::strategy::draw::Draw::{ChangesPromises, DefinesMode};
use crate::strategy::draw::{BATCH_SIZE, ELECTION_TIMEOUT, FIRST_CANDIDATE, FLAG, HEARTBEAT};
use crate::strategy::mode::{
    Consistency, Formula, Level, Mode, NodePosition, PaperCost, RequestTargets, RequiredLinks,
};
use crate::strategy::prerequisites::Need::{Is, NoBug};
use crate::strategy::prerequisites::features::{READ, RETRY};
use crate::strategy::prerequisites::{Rule, Subject};
use crate::strategy::promises::Promises;
use crate::strategy::{BuiltIn, OptionDoc, OptionError, Options, Strategy, StrategyEntry};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "multi-paxos",
    family: "consensus",
    summary: "Multi-Paxos: a leader runs phase 1 once per ballot, then has a majority accept a value for each log slot",
    options: &[
        OptionDoc {
            name: "reads",
            values: "\"log\" or \"local\"",
            default: "log",
            meaning: "how reads are served: through the log, or from any node's local state (not linearizable)",
        },
        OptionDoc {
            name: "election_timeout",
            values: "a pair of durations",
            default: "[\"150ms\", \"300ms\"]",
            meaning: "the range of the randomized timeout after which a node that has not heard from a leader starts phase 1",
        },
        OptionDoc {
            name: "heartbeat_interval",
            values: "a duration",
            default: "50ms",
            meaning: "how often the leader sends heartbeats and resends unacknowledged messages",
        },
        OptionDoc {
            name: "check_quorum",
            values: "true or false",
            default: "true",
            meaning: "whether a node runs a pre-vote before phase 1 and a leader steps down when it loses \
                contact with a majority; if disabled, a single failed link can block progress until it \
                recovers",
        },
        OptionDoc {
            name: "initial_leader",
            values: "a node",
            default: "none",
            meaning: "a node that starts phase 1 immediately on its first boot",
        },
        OptionDoc {
            name: "decisions_per_message",
            values: "a number from 1 to 1000000",
            default: "64",
            meaning: "maximum number of decisions per catch-up message",
        },
    ],
    modes: &[
        Mode { name: "multi-paxos", options: r#"{"initial_leader": "n1"}"#, ..MODE },
        Mode {
            name: "multi-paxos-local",
            options: r#"{"reads": "local", "initial_leader": "n1"}"#,
            promise: Consistency::weaker(Level::Eventual, 1, AnomalyKind::StaleRead),
            asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
            read: PaperCost::LOCAL,
            ..MODE
        },
    ],
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: |options| DESCRIPTION.attach(configure(options)),
};

static DESCRIPTION: Description = Description {
    tagline: "A stable leader runs Paxos for each slot of a log",
    draws: &[
        ("reads", DefinesMode),
        ("election_timeout", ELECTION_TIMEOUT),
        ("heartbeat_interval", HEARTBEAT),
        ("check_quorum", ChangesPromises(FLAG)),
        ("initial_leader", FIRST_CANDIDATE),
        ("decisions_per_message", BATCH_SIZE),
    ],
    prerequisites: &[PREREQUISITES],
    failure_detector: Some(FailureDetector::ELECTION),
    ..Description::new(ENTRY, promises, rules)
};

fn promises(subject: Subject<'_>) -> Promises {
    Promises::state_machine(subject.is("reads", "log"))
        .with_elections(subject.nodes(), subject.is("check_quorum", "true"))
}

fn rules(subject: Subject<'_>) -> Rules {
    let read = if subject.is("reads", "local") { Rules::LOCAL_READ } else { Rules::LOG_READ };
    Rules::consensus(
        read,
        "a node needs the promises of a majority, and adopts the values that they have accepted",
    )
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
    write: COMMAND_COST,
    read: COMMAND_COST,
    ..Mode::BASE
};

const COMMAND_COST: PaperCost = PaperCost { messages: Formula::ROUND_AND_COMMIT, delays: Formula::TWO };

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let defaults = Config::default();
    let (election_timeout_min, election_timeout_max) = options
        .duration_range("election_timeout", (defaults.election_timeout_min, defaults.election_timeout_max))?;
    let reads = [("log", Reads::ThroughLog), ("local", Reads::Local)];
    let config = Config {
        election_timeout_min,
        election_timeout_max,
        heartbeat_interval: options.duration("heartbeat_interval", defaults.heartbeat_interval)?,
        check_quorum: options.flag("check_quorum", defaults.check_quorum)?,
        reads: options.choice("reads", &reads, defaults.reads)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        initial_leader: options.node("initial_leader")?,
        decisions_per_message: options
            .number("decisions_per_message", 1..=1_000_000)?
            .unwrap_or(defaults.decisions_per_message),
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check().map_err(|error| options.error(error.setting, error.message))?;
    Ok(Box::new(BuiltIn::<MultiPaxos>(config)))
}
