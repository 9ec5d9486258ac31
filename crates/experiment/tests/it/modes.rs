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

use std::collections::BTreeSet;

use anachron_checker::VerdictKind;
use anachron_experiment::campaign::{self, Generator, Runner};
use anachron_experiment::strategy_overview::{self, CostComparison};
use anachron_strategies::mode::Consistency;
use anachron_strategies::{Mode, StrategyEntry, built_in_strategies, modes};
use anachron_vocabulary::Outcome;

use crate::{cause, run_case};

const DOCS_PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/strategies.md");

/// Returns the number of seeds to run per campaign.
fn seeds() -> u64 {
    std::env::var("CAMPAIGN_SEEDS").map_or(16, |text| text.parse().expect("CAMPAIGN_SEEDS is a number"))
}

fn classic_runner(entry: &StrategyEntry, mode: &Mode, bug: Option<&str>) -> Runner<'static> {
    Runner::new(entry, mode, bug, Generator::Classic).expect("the mode's options and the bug are valid")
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
fn weaker_modes_violate_linearizability() {
    let mut checked = 0;
    let mut failures = Vec::new();
    for (entry, mode) in modes() {
        let Consistency::Less { shown_by, .. } = mode.promise else { continue };
        checked += 1;
        let runner = classic_runner(entry, mode, None);
        let run = run_case(&runner, &runner.case(shown_by.seed));
        let has_expected_anomaly =
            run.result.verdict_kind() == VerdictKind::NotLinearizable && run.anomaly == Some(shown_by.kind);
        // The mode's other guarantees must still hold.
        if !has_expected_anomaly || !run.result.failures().is_empty() {
            failures.push(format!("{}: {:?}, {:?}", mode.name, run.anomaly, run.result.failures()));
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
        let runner = classic_runner(entry, mode, Some(bug));
        let found = (0..300).find(|&seed| cause(&run_case(&runner, &runner.case(seed))).is_some());
        assert!(found.is_some(), "300 runs did not detect {bug}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn linearizable_modes_pass_their_campaigns() {
        let mut checked = 0;
        let mut failures = Vec::new();
        for (entry, mode) in modes().filter(|(_, mode)| mode.is_linearizable()) {
            checked += 1;
            let runner = classic_runner(entry, mode, None);
            let (mut called, mut succeeded, mut faults) = (0, 0, 0);
            for seed in 0..seeds() {
                let run = run_case(&runner, &runner.case(seed));
                let records = &run.result.run.history.records;
                called += records.len();
                succeeded += records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_))).count();
                faults += run.observed.faults;
                if let Some(cause) = cause(&run) {
                    failures.push(format!("anachron run {}: {cause}", campaign::replay_args(mode, seed)));
                }
            }
            assert!(
                succeeded * 2 > called,
                "{} completed {succeeded} of {called}, which is too few",
                mode.name
            );
            assert!(faults as u64 > 30 * seeds(), "{}: {faults} faults are too few", mode.name);
        }
        assert!(failures.is_empty(), "{}", failures.join("\n"));
        assert!(checked >= 10, "only {checked} cases were checked");
    }
}
