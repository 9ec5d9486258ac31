//! Options and modes of the `transactions` strategy, which runs transactions over a Raft log.

use anachron_checker::explain::AnomalyKind;
use anachron_replication::raft::{Config as RaftConfig, Raft};
use anachron_replication::transactions::{Config, Snapshots, Transactions, Validation};
use anachron_scenario::Model;
use anachron_vocabulary::Diagnostic;

use super::strategy::description::Need::{Any, Feature, Is};
use super::strategy::description::{
    DataType, Description, Need, OptionRow, Promises, Remedy, Rule, Subject, ValueType, option_docs,
};
use super::strategy::mode::{Consistency, Level, Mode, RequiredLinks};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};
use super::{LEADER_CHANGE, raft, with_local_reads};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "transactions",
    family: "consensus",
    summary: "optimistic transactions over a Raft log: each transaction reads a snapshot and commits with \
        one log entry, which is validated when it is applied",
    options: option_docs!(OPTIONS),
    modes: &[
        Mode { name: "transactions", options: r#"{"initial_leader": "n1"}"#, ..MODE },
        Mode {
            name: "transactions-local-snapshots",
            options: r#"{"validate": "writes", "snapshots": "local", "initial_leader": "n1"}"#,
            promise: Consistency::weaker(Level::Eventual, 0, AnomalyKind::StaleRead),
            ..with_local_reads(MODE)
        },
    ],
    weakenings: Vec::new,
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

const OPTIONS: &[OptionRow] = &[
    OptionRow::new(
        "validate",
        ValueType::Choice(&["nothing", "writes", "reads"]),
        "what is checked for conflicts at commit: nothing (allows lost updates), the write set \
         (snapshot isolation, which allows write skew), or the read set as well (serializable)",
    )
    .default("reads"),
    OptionRow::new(
        "snapshots",
        ValueType::Choice(&["latest", "local"]),
        "whether a snapshot is ordered through the log, and so includes every earlier commit, \
         or is taken from the node's local state, which may be stale",
    )
    .default("latest"),
    raft::ELECTION,
    raft::HEARTBEAT_INTERVAL,
    raft::INITIAL_LEADER,
];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("Optimistic transactions on top of a Raft log")
    .prerequisites(&[PREREQUISITES])
    .data_type(|_| DataType::Transactions)
    .base_mode(|subject| {
        let is_weak = subject.is("snapshots", "local") && !subject.is("validate", "reads");
        if is_weak { "transactions-local-snapshots" } else { "transactions" }
    })
    .omitted_models(&[Model::Register])
    .situations(&[LEADER_CHANGE]);

fn promises(subject: Subject<'_>) -> Promises {
    let ordered_updates = subject.is("validate", "reads") || !TRANSACTION.is_met(subject);
    let log = Promises::state_machine(ordered_updates && subject.is("snapshots", "latest"));

    let mut promises = log.with_elections(subject.nodes(), true);
    // A deposed leader forgets the transactions that it has proposed.
    promises.answers_across_role_changes = false;
    promises.ordered_updates = ordered_updates;
    promises
}

const PREREQUISITES: &[Rule] = &[(&["validate"], &[Any(&[TRANSACTION, Is("snapshots", &["local"])])])];

const TRANSACTION: Need = Feature {
    what: "a transaction",
    is_present: |subject| subject.has_operation(&["txn"]),
    remedy: |_| Remedy::Edit("give the clients `txn` operations of the `transactions` model".to_owned()),
};

/// The defaults for both modes.
const MODE: Mode = Mode {
    source: "Kung and Robinson 1981; Ongaro and Ousterhout 2014, section 5.3",
    keeps_commits: true,
    goes_on: Some(RequiredLinks::Majority),
    ..Mode::ONE_ROUND
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    if !options.initial_values().own.is_empty() {
        let message =
            Diagnostic::new("`transactions` does not support a different initial value for each key")
                .with_hint("set `initial` to a single value");
        return Err(options.error("name", message));
    }
    let validations =
        [("nothing", Validation::Nothing), ("writes", Validation::Writes), ("reads", Validation::Reads)];
    let snapshots = [("latest", Snapshots::Latest), ("local", Snapshots::Local)];
    let (election_timeout_min, election_timeout_max) = options.value("election_timeout")?;
    let log = RaftConfig {
        election_timeout_min,
        election_timeout_max,
        heartbeat_interval: options.value("heartbeat_interval")?,
        initial_leader: options.node("initial_leader")?,
        // The transaction layer holds the application state, so Raft cannot take a snapshot of that state.
        snapshot_after: None,
        ..RaftConfig::default()
    };
    log.check(options.nodes()).map_err(|error| options.error(error.setting, error.message))?;
    Ok(Box::new(BuiltIn::<Transactions<Raft>>(Config {
        log,
        validation: options.select("validate", &validations)?,
        snapshots: options.select("snapshots", &snapshots)?,
        initial_value: options.initial(),
        names: options.keys().iter().map(|name| name.as_str().into()).collect(),
    })))
}
