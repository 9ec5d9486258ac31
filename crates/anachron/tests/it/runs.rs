//! Running and shrinking scenarios, with built-in and custom strategies.
#![cfg(feature = "simulation")]

use std::sync::LazyLock;
use std::sync::atomic::AtomicBool;

use anachron::check::{AnomalyKind, Checker, Verdict, VerdictKind};
use anachron::runs::{Error, Report, Runner, Severity, ShrinkError};
use anachron::scenarios::{Change, Source};
use anachron_strategies as strategy;
use anachron_strategies::StrategyEntry;

static NEVER_INTERRUPTED: AtomicBool = AtomicBool::new(false);

const FAILOVER: &str = "lost-acked-write-on-failover";

fn run<'a>(source: &'a Source, variant: Option<&str>) -> Report<'a> {
    Runner::new(source, source.variant(variant).unwrap()).unwrap().run(&NEVER_INTERRUPTED).unwrap()
}

fn html_size(report: &Report<'_>) -> usize {
    let mut html = Vec::new();
    report.html().unwrap().write(&mut html).unwrap();
    html.len()
}

/// Replaces every strategy of a scenario with a custom one that behaves the same.
fn with_custom_strategies(mut source: Source) -> Source {
    static CUSTOM: LazyLock<Vec<StrategyEntry>> = LazyLock::new(|| {
        let rename =
            |entry: &StrategyEntry| StrategyEntry { name: format!("my-{}", entry.name).leak(), ..*entry };
        strategy::built_in_strategies().iter().map(rename).collect()
    });
    source.strategies = &CUSTOM;
    for variant in &mut source.scenario.variants {
        variant.strategy.name.insert_str(0, "my-");
    }
    source
}

#[test]
fn a_violation_is_explained_verified_and_reproducible() {
    let source = Source::load(FAILOVER).unwrap();
    let report = run(&source, None);
    assert_eq!((report.status(), report.anomaly()), (Severity::Violation, Some(AnomalyKind::StaleRead)));
    assert_eq!(report.status_expecting(VerdictKind::NotLinearizable, report.anomaly()), Severity::Pass);
    assert_eq!(
        report.status_expecting(VerdictKind::NotLinearizable, Some(AnomalyKind::Phantom)),
        Severity::Violation
    );
    assert!(report.verify().unwrap().is_complete());
    report.self_check().unwrap();

    let mut history = Vec::new();
    report.write_history(&mut history).unwrap();
    let checked = Checker::new().check_str(str::from_utf8(&history).unwrap()).unwrap();
    assert_eq!(checked.verdict(), Verdict::Violation);
}

#[test]
fn a_run_without_responses_is_not_a_pass() {
    let slow = [Change::new("cluster.network.latency", "1h")];
    let source = Source::load(FAILOVER).unwrap().with_changes(&slow, &[]).unwrap();
    let report = run(&source, Some("raft"));
    assert!(report.run().is_linearizable());
    assert_eq!(report.status(), Severity::Empty);
}

#[test]
fn an_interrupted_run_has_no_verdict() {
    let source = Source::load("campaign-raft-log").unwrap();
    let interrupt = AtomicBool::new(true);
    let result = Runner::new(&source, source.variant(None).unwrap()).unwrap().run(&interrupt);
    assert!(matches!(result, Err(Error::Interrupted { .. })));
}

#[test]
fn custom_strategies_give_the_same_results_as_built_in_ones() {
    let short_timeout =
        [Change::new("clients.2.timeout", "2.1ms"), Change::new("clients.2.retry", r#"{"attempts":1}"#)];
    let built_in = Source::load(FAILOVER).unwrap().with_changes(&short_timeout, &[]).unwrap();
    let custom = with_custom_strategies(built_in.clone());
    for variant in &built_in.scenario.variants {
        let [expected, actual] = [&built_in, &custom].map(|source| run(source, Some(&variant.name)));
        assert_eq!(actual.to_string(), expected.to_string(), "{}", variant.name);
        assert!(actual.json_details().eq(expected.json_details()), "{}", variant.name);
        assert_eq!(actual.json_summary(), expected.json_summary());
    }
    // Client C's timeout is a failure only because C gets a response in the variant with the anomaly, so that
    // variant has to be run too.
    assert_eq!(run(&custom, Some("raft")).status(), Severity::Failure);
}

#[test]
fn only_reports_of_built_in_strategies_embed_the_simulator() {
    assert!(html_size(&run(&Source::load(FAILOVER).unwrap(), None)) > 1_000_000);
    assert!(html_size(&run(&with_custom_strategies(Source::load(FAILOVER).unwrap()), None)) < 1_000_000);
}

#[test]
fn a_run_of_a_custom_strategy_shrinks() {
    let mut source = with_custom_strategies(Source::load(FAILOVER).unwrap());
    let shrink_variant = |variant| {
        Runner::new(&source, source.variant(variant).unwrap()).unwrap().shrink(
            Some(200),
            &NEVER_INTERRUPTED,
            &|_| {},
        )
    };
    assert_eq!(shrink_variant(Some("raft")), Err(ShrinkError::Sound));
    let shrunk = shrink_variant(None).unwrap();
    assert!(shrunk.after.operations < shrunk.before.operations);
    source.scenario = shrunk.scenario;
    assert_eq!(run(&source, None).status(), Severity::Violation);
}
