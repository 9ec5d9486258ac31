//! Measures the CPU time that each generator needs to find each injected bug.
//!
//! ```text
//! cargo bench -p anachron-experiment --bench fault_search [-- [--limit=SECONDS] NAME...]
//! ```
//!
//! A search runs on one thread, takes the modes of the bug's strategy in turn, and ends at the first seed that fails with the
//! bug and passes without it. It includes creating the scenarios. The table shows the median of three searches. Every search has
//! its own seeds, which were not used to choose the generator's weights. A `NAME` selects the bugs whose ID contains it, including those
//! that are exempt.

// The library may not use clocks or the environment, but a benchmark needs them.
#![allow(clippy::disallowed_methods, clippy::cast_precision_loss)]

mod common;

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use anachron_experiment::campaign::Generator;
use anachron_experiment::check::Limits;
use anachron_experiment::mutants::{Mutant, exposing_run};

use common::cpu_seconds;

/// The first seed of each search, before an offset for the bug is added.
const FIRST_SEEDS: [u64; 3] = [1 << 48, 2 << 48, 3 << 48];

/// The CPU seconds after which a search gives up, unless `--limit` is given. Such a search counts as this long.
const DEFAULT_LIMIT: f64 = 60.0;

/// Returns the CPU seconds until the bug is found, or `limit` if that is reached first.
fn search(mutant: &Mutant, generator: Generator, first_seed: u64, limit: f64) -> f64 {
    let limits = Limits { threads: NonZeroUsize::MIN, ..Limits::default() };
    let runners: Vec<_> = mutant.runners(generator).collect();
    let since = Instant::now();
    let start = cpu_seconds(since);
    let elapsed = || cpu_seconds(since) - start;
    let exposes = |seed| {
        runners.iter().any(|(_, runner)| {
            exposing_run(runner, &runner.case(seed), limits, &AtomicBool::new(false)).is_some()
        })
    };
    let _ = (first_seed..u64::MAX).find(|&seed| exposes(seed) || elapsed() >= limit);
    elapsed().min(limit)
}

fn median_time(mutant: &Mutant, generator: Generator, offset: u64, limit: f64) -> f64 {
    let search = |index: usize, limit| search(mutant, generator, FIRST_SEEDS[index] + offset, limit);
    let [first, second] = [0, 1].map(|index| search(index, limit));
    let (low, high) = (first.min(second), first.max(second));
    // The median is between the first two, so the third search can stop early.
    if low >= limit { low } else { search(2, high).max(low) }
}

fn cell(seconds: f64, limit: f64) -> String {
    if seconds >= limit { format!("> {limit}") } else { format!("{seconds:.3}") }
}

/// Prints the geometric means of pairs of times for the swarm and the classic generator.
fn summarize(label: &str, times: &[[f64; 2]]) {
    let mean =
        |column: usize| (times.iter().map(|row| row[column].ln()).sum::<f64>() / times.len() as f64).exp();
    if !times.is_empty() {
        let (swarm, classic) = (mean(0), mean(1));
        println!("| {label} | {} | {swarm:.3} | {classic:.3} | {:.2} |", times.len(), swarm / classic);
    }
}

fn main() {
    let limit = std::env::args().find_map(|argument| Some(argument.strip_prefix("--limit=")?.parse()));
    let limit: f64 = limit.unwrap_or(Ok(DEFAULT_LIMIT)).expect("the limit is a number of seconds");
    let filters: Vec<String> =
        std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    let is_selected = |mutant: &Mutant| match &filters[..] {
        [] => mutant.exemption(Generator::Swarm).is_none(),
        filters => filters.iter().any(|filter| mutant.id().contains(filter)),
    };
    println!("| Bug | Swarm (CPU s) | Classic (CPU s) |\n|---|---:|---:|");
    let mut times = Vec::new();
    // If all bugs had the same seeds, one lucky seed would affect most rows.
    let offsets = (0_u64..).map(|index| index << 32);
    for (offset, mutant) in offsets.zip(Mutant::all()).filter(|(_, mutant)| is_selected(mutant)) {
        let [swarm, classic] = [Generator::Swarm, Generator::Classic]
            .map(|generator| median_time(&mutant, generator, offset, limit));
        println!("| {} | {} | {} |", mutant.id(), cell(swarm, limit), cell(classic, limit));
        times.push([swarm, classic]);
    }
    println!("\n| Bugs | Count | Swarm (CPU s) | Classic (CPU s) | Ratio |\n|---|---:|---:|---:|---:|");
    summarize("All", &times);
    // Grouping by either generator's own time would favor the other one, so the groups use the geometric mean of both.
    let (hard, easy): (Vec<_>, Vec<_>) =
        times.iter().partition(|[swarm, classic]| (swarm * classic).sqrt() >= 0.1);
    summarize("Under 0.1 s", &easy);
    summarize("0.1 s or more", &hard);
}
