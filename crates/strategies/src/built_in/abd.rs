//! Options and modes of the `abd` strategy.

use anachron_replication::abd::{Abd, Config, InjectedBug};
use anachron_scenario::Model;

use super::rows;
use super::strategy::description::Need::{Feature, NoBug};
use super::strategy::description::needs::READ;
use super::strategy::description::{
    DataType, Description, Need, OptionRow, Promises, Remedy, Routing, Rule, Situation, Subject, option_docs,
};
use super::strategy::mode::{Convergence, Mode, PaperCost, RequiredLinks, Retries};
use super::strategy::{BuiltIn, Configure, OptionError, Options, Strategy, StrategyEntry};

pub(super) const ENTRY: StrategyEntry = StrategyEntry {
    name: "abd",
    family: "leaderless",
    summary: "leaderless atomic registers: query a majority, pick the highest timestamp and write it back \
        to a majority; a retry at another node counts as a new write",
    options: option_docs!(OPTIONS),
    modes: &[Mode {
        name: "abd",
        source: "Attiya, Bar-Noy and Dolev 1995; Lynch and Shvartsman 1997",
        at_rest: Convergence::MajorityAgrees,
        goes_on: Some(RequiredLinks::Hub),
        retries: Retries::GiveUp,
        write: PaperCost::TWO_ROUNDS,
        read: PaperCost::TWO_ROUNDS,
        ..Mode::ONE_ROUND
    }],
    weakenings: || bug_docs!(InjectedBug::ALL.iter()),
    configure: Configure::Function(|options| DESCRIPTION.configure(options, configure)),
};

const OPTIONS: &[OptionRow] =
    &[rows::resend_interval("how long a coordinator waits for a majority before it resends its request")];

static DESCRIPTION: Description = Description::new(ENTRY, OPTIONS, promises)
    .tagline("Linearizable registers using majorities and write-back")
    .prerequisites(&[PREREQUISITES])
    .data_type(|_| DataType::Registers)
    .omitted_models(&[Model::Register, Model::KeyValue])
    .situations(&[Situation::UNSYNCED_RESTART])
    .routing(Routing::Coordinator);

fn promises(subject: Subject<'_>) -> Promises {
    let mut promises = Promises::state_machine(true);
    promises.catches_up = false;
    promises.deduplicates = false;
    promises.spare_nodes = (subject.nodes() - 1) / 2;
    promises
}

const PREREQUISITES: &[Rule] = &[
    (&["abd-no-write-back", "abd-async-write-back"], &[READ]),
    (&["abd-async-write-back"], &[NoBug("abd-no-write-back")]),
    (&["abd-half-is-majority"], &[EVEN_NODES]),
];

const EVEN_NODES: Need = Feature {
    what: "an even number of nodes",
    is_present: |subject| subject.scenario.cluster.nodes.len().is_multiple_of(2),
    remedy: |_| Remedy::Edit("add a node to `cluster.nodes`".to_owned()),
};

fn configure(options: &Options<'_>) -> Result<Box<dyn Strategy>, OptionError> {
    let config = Config {
        resend_interval: options.value("resend_interval")?,
        initial_value: options.initial(),
        own_initial: options.initial_values().own,
        weakenings: options.injected_bugs().filter_map(InjectedBug::from_name).collect(),
    };
    config.check().map_err(|message| options.error("options", message))?;
    Ok(Box::new(BuiltIn::<Abd>(config)))
}
