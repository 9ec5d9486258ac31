//! Tests that runs change only when the engine version does.
//!
//! `tests/engines/N.txt` lists the runs of engine version N, one variant per line:
//!
//! ```text
//! lost-acked-write-on-failover raft 1 70a8ef553d3096cf3cc8f5005ae15b3b
//! ```
//!
//! The columns are the scenario, the variant, the seed and the run's fingerprint. The files of engines 1 to 3 have
//! another hash before the fingerprint, which is ignored.
//!
//! The first line says whether the version is open or closed. An open version may change, and
//! `cargo xtask bless` rewrites its file. Once the version is released, the line is changed to `closed` and
//! the file is frozen: new behaviour needs a setting or a new engine. A recorded variant must keep its run, so add a
//! variant instead of changing one. Later variants are pinned by `pinned-runs.md`.

use std::collections::BTreeSet;
use std::fs;

use anachron_experiment::{ENGINE, Experiment, LATEST_ENGINE};

use crate::scenarios_with;

/// Each closed engine version, with the number of runs in its file.
const CLOSED: [(u32, usize); 2] = [(3, 191), (4, 191)];

#[test]
fn runs_change_only_with_engine_version() {
    (ENGINE..=LATEST_ENGINE).for_each(assert_unchanged);
}

fn assert_unchanged(engine: u32) {
    let runs = current_runs(engine);
    let path = format!("{}/tests/engines/{engine}.txt", env!("CARGO_MANIFEST_DIR"));
    let stored = fs::read_to_string(&path).unwrap_or_default();
    let rows = stored.strip_prefix(&format!("engine {engine}, closed\n"));
    let Some((_, count)) = CLOSED.into_iter().find(|&(closed, _)| closed == engine) else {
        assert!(rows.is_none(), "add engine {engine} to `CLOSED`");
        let rows = Vec::from_iter(runs).join("\n");
        return expect_test::expect_file![path].assert_eq(&format!("engine {engine}, open\n{rows}\n"));
    };
    let recorded: BTreeSet<String> =
        rows.expect("the file of a closed engine says so").lines().map(without_extra_hash).collect();
    assert_eq!(recorded.len(), count, "engine {engine} is closed, so its file must keep its rows");
    let changed: Vec<&str> = recorded.difference(&runs).map(String::as_str).collect();
    assert!(
        changed.is_empty(),
        "engine {engine} is closed, but these runs have changed or are missing. Put new behaviour behind a \
         setting, which a new `LATEST_ENGINE` may turn on:\n{}",
        changed.join("\n")
    );
}

fn without_extra_hash(row: &str) -> String {
    let mut columns: Vec<&str> = row.split(' ').collect();
    columns.drain(3..columns.len() - 1);
    columns.join(" ")
}

/// Returns a row for each variant's default run.
fn current_runs(engine: u32) -> BTreeSet<String> {
    let mut runs = BTreeSet::new();
    for scenario in scenarios_with(&format!("\"engine\": {engine},")) {
        assert_eq!(scenario.engine_version(), engine);
        for variant in &scenario.variants {
            let experiment = Experiment::new(&scenario, variant).expect("the strategy is built in");
            let run = experiment.strategy.run(&experiment.environment(variant.seed));
            runs.insert(format!("{} {} {} {}", scenario.id, variant.name, variant.seed, run.fingerprint));
        }
    }
    runs
}
