//! Options and modes of the `chain` and `craq` strategies.

use anachron_replication::chain::{Chain, Config, InjectedBug, Reads};

use crate::strategy::description::{Description, FailureDetector, Roles, Rules};
use crate::strategy::draw::Draw::DefinesMode;
use crate::strategy::draw::{HEARTBEAT, RESEND, SUSPICION_TIMEOUT};
use crate::strategy::mode::{Formula, Mode, NodePosition, PaperCost, RequestTargets, RequiredLinks};
use crate::strategy::prerequisites::features::READ;
use crate::strategy::prerequisites::{Rule, Subject};
use crate::strategy::promises::Promises;
use crate::strategy::{BugDoc, BuiltIn, OptionDoc, OptionError, Options, Strategy, StrategyEntry};

pub(super) const CHAIN: StrategyEntry = StrategyEntry {
    name: "chain",
    family: "chain",
    summary: "chain replication: updates enter at the head, and the tail commits them and serves reads; one \
        node outside the chain is the master, which removes failed members",
    options: OPTIONS,
    modes: &[Mode {
        name: "chain",
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::LastButOne },
        ..CHAIN_MODE
    }],
    weakenings: chain_bugs,
    configure: |options| DESCRIPTION.attach(configure(options, Reads::Tail)),
};

pub(super) const CRAQ: StrategyEntry = StrategyEntry {
    name: "craq",
    family: "chain",
    summary: "chain replication with apportioned queries: any member serves reads, and asks the tail for \
        the committed version if the object is dirty; one node is the master",
    options: OPTIONS,
    modes: &[Mode {
        name: "craq",
        source: "Terrace and Freedman 2009, sections 2.3 and 3; one of the n nodes is the master",
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
        ..CHAIN_MODE
    }],
    weakenings: all_bugs,
    configure: |options| CRAQ_DESCRIPTION.attach(configure(options, Reads::Apportioned)),
};

static DESCRIPTION: Description = Description {
    tagline: "Writes enter at the head, and the tail serves reads",
    draws: &[
        ("master", DefinesMode),
        ("heartbeat_interval", HEARTBEAT),
        ("suspicion_timeout", SUSPICION_TIMEOUT),
        ("resend_interval", RESEND),
    ],
    prerequisites: &[PREREQUISITES],
    roles: |subject| Roles::managed_by(subject, "master"),
    failure_detector: Some(FailureDetector::new("suspicion_timeout")),
    ..Description::new(CHAIN, promises, rules)
};

static CRAQ_DESCRIPTION: Description = Description {
    entry: CRAQ,
    tagline: "Chain replication in which any member serves reads",
    rules: |subject| Rules {
        read: "any member serves a read, and asks the tail if it has an unacknowledged write",
        ..rules(subject)
    },
    ..DESCRIPTION
};

fn promises(_: Subject<'_>) -> Promises {
    Promises::state_machine(true)
}

fn rules(_: Subject<'_>) -> Rules {
    let update = "a write enters at the head, and is acknowledged only once it has reached the tail";
    Rules {
        order: Some("the head orders the writes"),
        election: Some("the master reconfigures the chain"),
        ..Rules::new(update, "only the tail serves a read")
    }
}

const PREREQUISITES: &[Rule] = &[(&["chain-dirty-read", "chain-no-epoch-check"], &[READ])];

/// The properties that chain replication and CRAQ share.
const CHAIN_MODE: Mode = Mode {
    goes_on: Some(RequiredLinks::Keeper),
    source: "van Renesse and Schneider 2004, section 2.3; one of the n nodes is the master",
    write: PaperCost { messages: Formula::DOWN_AND_UP_THE_CHAIN, delays: Formula::DOWN_THE_CHAIN },
    read: PaperCost::LOCAL,
    difference: Some(
        "the paper assumes that a server stops when it is removed from the chain; this implementation \
         confirms the current epoch with the master on each read",
    ),
    ..Mode::BASE
};

const OPTIONS: &[OptionDoc] = &[
    OptionDoc {
        name: "master",
        values: "a node",
        default: "the last node",
        meaning: "the node that detects failures and reconfigures the chain; it stores no objects and must \
            eventually recover from any crash",
    },
    OptionDoc {
        name: "heartbeat_interval",
        values: "a duration",
        default: "50ms",
        meaning: "how often a node sends a heartbeat to the master",
    },
    OptionDoc {
        name: "suspicion_timeout",
        values: "a duration longer than the heartbeat interval",
        default: "300ms",
        meaning: "how long the master waits for a heartbeat before it removes a member from the chain",
    },
    OptionDoc {
        name: "resend_interval",
        values: "a duration",
        default: "100ms",
        meaning: "how long a node waits for a response before it resends a message",
    },
];

fn all_bugs() -> Vec<BugDoc> {
    bug_docs!(InjectedBug::ALL.iter())
}

/// Returns all bugs except the dirty read, which cannot occur if the tail serves all reads.
fn chain_bugs() -> Vec<BugDoc> {
    all_bugs().into_iter().filter(|bug| bug.name != InjectedBug::DirtyRead.name()).collect()
}

fn configure(options: &Options<'_>, reads: Reads) -> Result<Box<dyn Strategy>, OptionError> {
    let defaults = Config::default();
    let config = Config {
        reads,
        master: options.node("master")?,
        heartbeat_interval: options.duration("heartbeat_interval", defaults.heartbeat_interval)?,
        suspicion_timeout: options.duration("suspicion_timeout", defaults.suspicion_timeout)?,
        resend_interval: options.duration("resend_interval", defaults.resend_interval)?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    Ok(Box::new(BuiltIn::<Chain>(config)))
}
