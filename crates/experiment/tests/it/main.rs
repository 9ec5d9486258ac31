//! End-to-end tests that run, check and explain scenarios.

mod catalogue;
mod census;
mod conditions;
mod crash_after_send;
mod determinism;
mod drawn_options;
mod earliest_violation;
mod engine;
mod explore;
mod fault_table;
mod features;
mod full_generator;
mod injected_bugs;
mod judge;
mod lost_data;
mod modes;
mod objects;
mod operations;
mod partial_partitions;
mod prerequisites;
mod promises;
mod protocols;
mod raft;
mod random_faults;
mod reference_catalogue;
mod shrink;
mod strategies;
mod swarm;
mod sweeps;
mod transactions;

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_experiment::assess::AssessedRun;
use anachron_experiment::campaign::{Case, Cause, Runner};
use anachron_experiment::check::Limits;
use anachron_scenario::Scenario;

/// Returns the default limits with one thread.
fn single_threaded() -> Limits {
    Limits { threads: NonZeroUsize::MIN, ..Limits::default() }
}

/// Runs and checks a case of a campaign on this thread.
fn run_case(runner: &Runner<'_>, case: &Case<'_>) -> AssessedRun {
    runner.assess(case, single_threaded(), &AtomicBool::new(false)).expect("no panic escapes the simulator")
}

/// Returns the cause of a run's failure, unless the run has passed.
fn cause(run: &AssessedRun) -> Option<Cause> {
    Cause::of(&run.result.assessment)
}

/// Returns every scenario in the catalogue, sorted by number with unnumbered ones last.
fn scenarios() -> Vec<Scenario> {
    scenarios_with("")
}

/// Like [`scenarios`], with further top-level fields, each followed by a comma.
fn scenarios_with(fields: &str) -> Vec<Scenario> {
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios");
    let paths =
        std::fs::read_dir(directory).expect("scenarios/").map(|entry| entry.expect("an entry").path());
    let read = |path: std::path::PathBuf| {
        let text = std::fs::read_to_string(&path).expect("the scenario is readable");
        Scenario::parse(&text.replacen("\"title\":", &format!("{fields}\"title\":"), 1))
            .unwrap_or_else(|errors| panic!("{}:{errors}", path.display()))
    };
    let mut scenarios: Vec<Scenario> = paths
        .filter(|path| {
            path.extension().is_some_and(|extension| extension == "json") && !path.ends_with("schema.json")
        })
        .map(read)
        .collect();
    scenarios.sort_by_key(|scenario| (scenario.number.unwrap_or(u32::MAX), scenario.id.clone()));
    scenarios
}
