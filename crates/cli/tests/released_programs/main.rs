//! Compiles and runs the Rust programs in the user docs of release 302b72062, and those of 2eaee26b that differ.
//!
//! The modules are copies, which `tests/data/release-302b72062/README.md` describes. Change one only by following an upgrade
//! step in `CHANGELOG.md`. They were crates of their own, so this crate answers to their names and exports what their roots did.

// A user's program is not held to the lints of this workspace.
#![allow(clippy::all, clippy::pedantic, clippy::disallowed_methods, clippy::disallowed_types)]
#![allow(dead_code, missing_docs, unreachable_patterns, unreachable_pub)]

extern crate self as concurrent_map;
extern crate self as own_strategy;

pub use cached_map::CachedMap;
pub use primary_backup::{Config, PrimaryBackup, Reads};
pub use table::ENTRY;

mod names;

#[path = "../data/release-302b72062/documented/examples/concurrent-map/src/lib.rs"]
mod cached_map;
#[path = "../data/release-302b72062/documented/examples/concurrent-map/tests/linearizable.rs"]
mod cached_map_linearizable;
#[path = "../data/release-302b72062/documented/examples/concurrent-map/tests/race.rs"]
mod cached_map_race;
#[path = "../data/release-302b72062/documented/crates/anachron/examples/check-a-history.rs"]
mod check_a_history;
#[path = "../data/release-302b72062/documented/examples/own-strategy/src/bin/custom-cli.rs"]
mod custom_cli;
#[path = "../data/release-302b72062/documented/docs/rust.rs"]
mod manual;
#[path = "../data/release-302b72062/documented/crates/anachron/examples/measure-a-sweep.rs"]
mod measure_a_sweep;
#[path = "../data/release-302b72062/documented/examples/own-specification/src/main.rs"]
mod own_specification;
#[path = "../data/release-302b72062/documented/examples/own-strategy/src/primary_backup.rs"]
mod primary_backup;
#[path = "../data/release-302b72062/documented/examples/own-strategy/tests/campaign.rs"]
mod primary_backup_campaign;
#[path = "../data/release-302b72062/documented/crates/anachron/examples/run-a-scenario.rs"]
mod run_a_scenario;
#[path = "../data/release-302b72062/documented/crates/anachron/examples/shrink-a-failure.rs"]
mod shrink_a_failure;
#[path = "../data/release-302b72062/documented/my-store/src/main.rs"]
mod starter_crate;
#[path = "../data/release-302b72062/documented/examples/own-strategy/src/table.rs"]
mod table;

#[path = "../data/release-2eaee26b/documented/examples/own-strategy/src/primary_backup.rs"]
mod earlier_primary_backup;
#[path = "../data/release-2eaee26b/documented/my-store/src"]
mod earlier_starter_crate {
    mod description;
    mod replica;
}

#[test]
fn earlier_strategy_runs_its_scenario() {
    use anachron::strategy::{Scenario, campaign};
    use earlier_primary_backup::{Config, PrimaryBackup};

    let text = include_str!("../data/release-2eaee26b/documented/examples/own-strategy/storm.json");
    let config = Config { initial: 0.into(), ..Config::default() };
    campaign::<PrimaryBackup>(config).scenario(Scenario::parse(text).unwrap()).seeds(0..5).assert();
}

#[test]
fn examples_of_the_library_run() {
    // The examples name their inputs by relative paths. No other test here depends on the working directory.
    let enter = |release: &str| {
        let directory = format!("{}/tests/data/release-{release}/documented", env!("CARGO_MANIFEST_DIR"));
        std::env::set_current_dir(directory).expect("the directory exists");
    };

    enter("2eaee26b");
    run_a_scenario::main().unwrap();

    enter("302b72062");
    check_a_history::main().unwrap();
    run_a_scenario::main().unwrap();
    measure_a_sweep::main().unwrap();
    shrink_a_failure::main().unwrap();
}
