//! Options and modes of the `chain` and `craq` strategies.

use anachron_replication::chain::{Chain, Config, InjectedBug, Reads};

use super::rows;
use super::strategy::description::needs::READ;
use super::strategy::description::{
    Description, OptionRow, Promises, Roles, Rule, Situation, Subject, ValueType, option_docs,
};
use super::strategy::mode::{Formula, Mode, NodePosition, PaperCost, RequestTargets, RequiredLinks};
use super::strategy::{BugDoc, BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};

pub(super) const CHAIN: StrategyEntry = StrategyEntry {
    name: "chain",
    family: "chain",
    summary: "chain replication: updates enter at the head, and the tail commits them and serves reads; one \
        node outside the chain is the master, which removes failed members",
    options: option_docs!(OPTIONS),
    modes: &[Mode {
        name: "chain",
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::LastButOne },
        ..CHAIN_MODE
    }],
    weakenings: chain_bugs,
    configure: Configure::Function(|options| {
        DESCRIPTION.configure(options, |options| configure(options, Reads::Tail))
    }),
};

pub(super) const CRAQ: StrategyEntry = StrategyEntry {
    name: "craq",
    family: "chain",
    summary: "chain replication with apportioned queries: any member serves reads, and asks the tail for \
        the committed version if the object is dirty; one node is the master",
    options: option_docs!(OPTIONS),
    modes: &[Mode {
        name: "craq",
        source: "Terrace and Freedman 2009, sections 2.3 and 3; one of the n nodes is the master",
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::Second },
        ..CHAIN_MODE
    }],
    weakenings: all_bugs,
    configure: Configure::Function(|options| {
        CRAQ_DESCRIPTION.configure(options, |options| configure(options, Reads::Apportioned))
    }),
};

static DESCRIPTION: Description =
    describe(CHAIN, chain_promises).tagline("Writes enter at the head, and the tail serves reads");

static CRAQ_DESCRIPTION: Description =
    describe(CRAQ, craq_promises).tagline("Chain replication in which any member serves reads");

const fn describe(entry: StrategyEntry, promises: fn(Subject<'_>) -> Promises) -> Description {
    Description::new(entry, OPTIONS, promises)
        .prerequisites(&[PREREQUISITES])
        .situations(SITUATIONS)
        .roles(|subject| Roles::managed_by(subject, "master"))
}

fn chain_promises(subject: Subject<'_>) -> Promises {
    let mut promises = craq_promises(subject);
    // A member forwards a read to the tail only once.
    promises.answers_reads = false;
    promises
}

fn craq_promises(_: Subject<'_>) -> Promises {
    let mut promises = Promises::state_machine(true);
    // Only the tail reports a success, so a change of the tail may leave a committed update to its client's retry.
    promises.answers_across_role_changes = false;
    promises
}

const SITUATIONS: &[Situation] = &[Situation::new("chain reconfigured")];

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
    ..Mode::ONE_ROUND
};

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "master",
        ValueType::Node,
        "the node that detects failures and reconfigures the chain; it stores no objects and must \
         eventually recover from any crash",
    )
    .if_unset("the last node"),
    rows::heartbeat_interval("how often a node sends a heartbeat to the master"),
    rows::suspicion_timeout(
        "suspicion_timeout",
        "how long the master waits for a heartbeat before it removes a member from the chain",
    ),
    rows::resend_interval("how long a node waits for a response before it resends a message"),
];

fn all_bugs() -> Vec<BugDoc> {
    bug_docs!(InjectedBug::ALL.iter())
}

/// Returns all bugs except the dirty read, which cannot occur if the tail serves all reads.
fn chain_bugs() -> Vec<BugDoc> {
    all_bugs().into_iter().filter(|bug| bug.name != InjectedBug::DirtyRead.name()).collect()
}

fn configure(options: &Options<'_>, reads: Reads) -> Result<Box<dyn Strategy>, OptionError> {
    let config = Config {
        reads,
        master: options.node("master")?,
        heartbeat_interval: options.value("heartbeat_interval")?,
        suspicion_timeout: options.value("suspicion_timeout")?,
        resend_interval: options.value("resend_interval")?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check(options.nodes()).map_err(|message| options.error("options", message))?;
    Ok(Box::new(BuiltIn::<Chain>(config)))
}
