//! Tests the documentation, message costs and guarantees of every mode. A campaign must find no violation if
//! the mode claims linearizability, and must find one otherwise.
//!
//! To run more seeds:
//!
//! ```text
//! CAMPAIGN_SEEDS=1000 cargo test --release -p anachron-experiment --test it modes
//! ```
//!
//! `anachron campaign` runs the full campaigns, whose results are in `reports/strategy-campaign.md`.

#![allow(clippy::disallowed_types)] // these tests cover the released result types

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_experiment::campaign::{self, Campaign, SeedResult};
use anachron_experiment::strategy::mode::Consistency;
use anachron_experiment::strategy::{Mode, StrategyEntry, built_in_strategies, modes};
use anachron_experiment::strategy_overview::{self, CostComparison};

use crate::single_threaded;

const DOCS_PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/strategies.md");
const REPORT_PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../reports/strategy-campaign.md");

/// Returns the number of seeds to run per campaign.
fn seeds() -> u64 {
    std::env::var("CAMPAIGN_SEEDS").map_or(16, |text| text.parse().expect("CAMPAIGN_SEEDS is a number"))
}

fn campaign(entry: &StrategyEntry, mode: &'static Mode) -> Campaign {
    Campaign::new(entry, mode).expect("the mode's options are valid")
}

fn run_seed(campaign: &Campaign, seed: u64) -> SeedResult {
    campaign.run_seed(seed, single_threaded(), &AtomicBool::new(false))
}

#[test]
fn every_strategy_has_uniquely_named_modes() {
    assert!(built_in_strategies().iter().all(|entry| !entry.modes.is_empty()));
    let names: BTreeSet<&str> = modes().map(|(_, mode)| mode.name).collect();
    assert_eq!(names.len(), modes().count());
    assert!(modes().all(|(_, mode)| !mode.source.is_empty()));
}

#[test]
fn strategy_docs_are_up_to_date() {
    let page =
        strategy_overview::render_markdown(&strategy_overview::measure_all().expect("every mode is valid"));
    expect_test::expect_file![DOCS_PATH].assert_eq(&page);
}

#[test]
fn costs_match_papers_or_differences_are_explained() {
    let mut failures = Vec::new();
    for measured in strategy_overview::measure_all().expect("every mode is valid") {
        let matches_paper = [measured.write(), measured.read()].iter().all(CostComparison::matches_paper);
        if matches_paper != measured.mode.difference.is_none() {
            failures.push(format!("{}: {:?}", measured.mode.name, measured.costs));
        }
    }
    assert!(
        failures.is_empty(),
        "unexplained cost differences, or unnecessary explanations:\n{}",
        failures.join("\n")
    );
}

#[test]
fn linearizable_modes_pass_their_campaigns() {
    let mut checked = 0;
    let mut failures = Vec::new();
    for (entry, mode) in modes().filter(|(_, mode)| mode.is_linearizable()) {
        checked += 1;
        let campaign = campaign(entry, mode);
        let (mut called, mut succeeded, mut faults) = (0, 0, 0);
        for seed in 0..seeds() {
            let seed_result = run_seed(&campaign, seed);
            (called, succeeded, faults) =
                (called + seed_result.called, succeeded + seed_result.answered, faults + seed_result.faults);
            if !seed_result.is_clean(mode) {
                failures.push(format!("anachron run {}: {seed_result:?}", campaign::replay_args(mode, seed)));
            }
        }
        assert!(succeeded * 2 > called, "{} completed {succeeded} of {called}, which is too few", mode.name);
        assert!(faults as u64 > 30 * seeds(), "{}: {faults} faults are too few", mode.name);
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(checked >= 10, "only {checked} cases were checked");
}

#[test]
fn weaker_modes_violate_linearizability() {
    let mut checked = 0;
    let never_interrupted = AtomicBool::new(false);
    let mut failures = Vec::new();
    for (entry, mode) in modes() {
        let Consistency::Less { shown_by, .. } = mode.promise else { continue };
        checked += 1;
        let campaign = campaign(entry, mode);
        let experiment = &campaign.scenario_for(shown_by.seed).experiment;
        let result = experiment.run(shown_by.seed, single_threaded(), &never_interrupted);
        let kind = experiment.explain(&result).map(|explanation| explanation.kind);
        let seed_result = run_seed(&campaign, shown_by.seed);
        let has_expected_anomaly =
            result.verdict_kind() == VerdictKind::NotLinearizable && kind == Some(shown_by.kind);
        // The mode's other guarantees must still hold.
        if !has_expected_anomaly
            || !seed_result.broken.is_empty()
            || !seed_result.at_rest
            || !seed_result.stuck.is_empty()
        {
            failures.push(format!("{}: {kind:?}, {seed_result:?}", mode.name));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(checked >= 10, "only {checked} cases were checked");
}

/// Shows that campaigns can detect real bugs.
#[test]
fn campaigns_find_injected_bugs() {
    for (mode, bug) in [
        ("single-leader-synchronous", "sl-visible-before-replica-ack"),
        ("in-sync-confirmed-reads", "isr-change-before-confirmed"),
        ("abd", "abd-no-tag-tiebreak"),
        ("total-order-sequencer", "tob-deliver-before-stable"),
        ("total-order-lamport-1978", "tob-lamport-majority-acks"),
        ("chain", "chain-no-epoch-check"),
        ("craq", "chain-dirty-read"),
        ("raft-log", "raft-uptodate-index-only"),
        ("raft-read-index", "raft-readindex-without-noop"),
        ("raft-lease", "raft-no-uptodate-check"),
        ("multi-paxos", "paxos-own-value"),
        ("viewstamped", "smr-no-dedup"),
    ] {
        let (entry, mode) = campaign::find(mode).expect("the mode is built in");
        let mut campaign = campaign(entry, mode);
        campaign.inject_bug(bug).expect("the strategy has this bug");
        let found = (0..300).find(|&seed| !run_seed(&campaign, seed).is_clean(mode));
        assert!(found.is_some(), "300 runs did not detect {bug}");
    }
}

#[test]
fn report_has_10_000_clean_runs_per_checkable_mode() {
    let report = std::fs::read_to_string(REPORT_PATH).expect("reports/strategy-campaign.md");
    let tables = report.strip_prefix(campaign::REPORT_HEAD).expect("the report's introduction is up to date");
    let rows: Vec<Vec<&str>> = tables
        .lines()
        .filter(|line| line.starts_with("| ") && !line.starts_with("| mode "))
        .map(|row| row.split('|').map(str::trim).skip(1).collect())
        .collect();
    let reported: Vec<&str> = rows.iter().map(|row| row[0]).collect();
    let checkable_modes = |linearizable: bool| {
        modes()
            .map(|(_, mode)| mode)
            .filter(move |mode| mode.promise.is_checkable() && mode.is_linearizable() == linearizable)
    };
    let expected: Vec<&str> =
        checkable_modes(true).chain(checkable_modes(false)).map(|mode| mode.name).collect();
    assert_eq!(reported, expected, "regenerate the report with the command that it gives");
    for row in &rows {
        let number = |column: usize| row[column].parse::<u64>().expect("a number");
        // Rows of weaker modes have the guarantee and "N of M" between the name and the seeds.
        let (seeds_column, failure_columns) = if row.len() > 12 { (3, 8..11) } else { (1, 5..10) };
        assert!(number(seeds_column) >= 10_000, "{row:?}");
        assert!(failure_columns.into_iter().all(|column| number(column) == 0), "{row:?}");
        assert!(seeds_column == 1 || row[2] == format!("{0} of {0}", row[3]), "{row:?}");
    }
}
