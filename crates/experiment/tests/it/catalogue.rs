//! Tests that every scenario meets its expectations, and that unmet expectations are reported.

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use anachron_experiment::catalogue::{Case, Plan, Verification, verify};
use anachron_experiment::{Experiment, check};
use anachron_scenario::{ExpectedLevel, ExpectedVerdict, Scenario};

use crate::{scenarios, single_threaded};

/// The number of seeds to run from each range, unless `ANACHRON_MAX_SEEDS` is set. `anachron catalogue` runs
/// all of them.
const DEFAULT_MAX_SEEDS: u64 = 60;

fn plan(threads: usize) -> Plan {
    let max_seeds = std::env::var("ANACHRON_MAX_SEEDS").ok();
    let max_seeds = max_seeds.map_or(DEFAULT_MAX_SEEDS, |max_seeds| {
        max_seeds.parse().expect("ANACHRON_MAX_SEEDS must be an integer")
    });
    let threads = NonZeroUsize::new(threads).expect("the thread count is not zero");
    Plan { threads, limits: single_threaded(), most_seeds: Some(max_seeds) }
}

fn cases(scenarios: &[Scenario]) -> Vec<(String, Case<'_>)> {
    let prepare = |scenario: &Scenario, variant| {
        Experiment::new(scenario, variant).unwrap_or_else(|error| panic!("{}: {error}", scenario.id))
    };
    let named = scenarios.iter().flat_map(|scenario| {
        scenario.variants.iter().map(move |variant| {
            let name = format!("{} --variant {}", scenario.id, variant.name);
            (name, Case { variant, experiment: prepare(scenario, variant) })
        })
    });
    named.collect()
}

fn verify_all(scenarios: &[Scenario], plan: Plan) -> Vec<(String, Verification)> {
    let (names, cases): (Vec<_>, Vec<_>) = cases(scenarios).into_iter().unzip();
    let (never_interrupted, runs) = (AtomicBool::new(false), AtomicU64::new(0));
    let mut results = Vec::new();
    let on_run = || {
        runs.fetch_add(1, Ordering::Relaxed);
    };
    verify(&cases, plan, &never_interrupted, &on_run, &mut |case, verification| {
        results.push((case, verification.clone()));
    });
    assert!(
        results.iter().map(|(case, _)| *case).eq(0..cases.len()),
        "every case must be reported once, in order"
    );
    // Several threads may run seeds beyond the first match, which do not count.
    let (counted, run) =
        (results.iter().map(|(_, verification)| verification.runs).sum::<u64>(), runs.into_inner());
    assert!(counted == run || counted < run && plan.threads.get() > 1, "{counted} of {run} runs");
    names.into_iter().zip(results.into_iter().map(|(_, verification)| verification)).collect()
}

#[test]
fn scenario_numbers_are_unique() {
    let numbers: Vec<u32> = scenarios().iter().filter_map(|scenario| scenario.number).collect();
    assert!(numbers.windows(2).all(|pair| pair[0] < pair[1]), "duplicate scenario number: {numbers:?}");
}

/// The one scenario whose register history is linearizable by design. It violates a lock's guarantee instead.
const LINEARIZABLE_EXCEPTION: &str = "delayed-packet-from-dead-owner";

#[test]
fn every_scenario_has_an_anomaly_and_a_fix() {
    for scenario in scenarios() {
        let id = &scenario.id;
        let is_anomaly = scenario.variants[0].expect.is_anomaly();
        assert_eq!(
            is_anomaly,
            id != LINEARIZABLE_EXCEPTION,
            "{id}: the first variant must expect an anomaly, unless the scenario is linearizable by design"
        );
        assert!(
            scenario.variants[1..].iter().any(|variant| variant.expect.is_passing()),
            "{id} has no passing variant"
        );
    }
}

#[test]
fn numbered_scenarios_are_fully_described() {
    let mut checked = 0;
    for scenario in scenarios().iter().filter(|scenario| scenario.number.is_some()) {
        checked += 1;
        let texts = [&scenario.why, &scenario.rule, &scenario.fix, &scenario.question];
        assert!(
            texts.iter().all(|text| text.is_some()),
            "{} must specify `why`, `rule`, `fix` and `question`",
            scenario.id
        );
        assert!(!scenario.in_practice.is_empty(), "{} must specify `in_practice`", scenario.id);
        for variant in &scenario.variants {
            let expect = &variant.expect;
            let name = format!("{} {}", scenario.id, variant.name);
            assert!(
                expect.converges.is_some() && expect.progresses.is_some(),
                "{name} must specify `converges` and `progresses`"
            );
            let is_classified = expect.anomaly.is_some() && expect.holds.is_some();
            assert!(
                is_classified || expect.verdict == ExpectedVerdict::Linearizable,
                "{name}: a non-linearizable variant must specify `kind` and `holds`"
            );
        }
    }
    assert!(checked >= 30, "only {checked} cases were checked");
}

#[test]
fn expected_levels_are_known_to_the_checker() {
    for name in ExpectedLevel::NAMES {
        assert!(anachron_checker::levels::Level::from_name(name).is_some(), "{name}");
    }
}

/// Returns a scenario with a lagging follower. The seed determines whether the reader contacts it.
fn lagging_follower(seed_and_expect: &str) -> Scenario {
    let text = r#"{
  "id": "lagging", "title": "-", "story": "-", "notice": "-", "source": "-", "model": "register", "initial": 0,
  "duration": "200ms",
  "cluster": {"nodes": 2, "network": {"latency": "40ms", "clients": {"latency": "1ms"}}},
  "clients": [
    {"name": "W", "node": "n1", "operations": [{"at": "10ms", "f": "write", "arg": 1}]},
    {"name": "R", "node": "sticky", "operations": [{"at": "20ms", "f": "read"}]}],
  "variants": [{"name": "v", "title": "-",
    "strategy": {"name": "single-leader", "options": {"replication": "asynchronous", "reads": "any"}},
    "seed": SEED, "expect": EXPECT}]
}"#;
    let (seed, expect) = seed_and_expect.split_once(' ').expect("a seed and an expectation");
    let text = text.replace("SEED", seed).replace("EXPECT", expect);
    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Returns the unmet expectations, as `field @seed: expected; found`.
fn unmet_expectations(seed_and_expect: &str) -> Vec<String> {
    let scenario = lagging_follower(seed_and_expect);
    let plan = Plan { most_seeds: None, ..plan(1) };
    let [(_, sequential)] = &verify_all(std::slice::from_ref(&scenario), plan)[..] else {
        panic!("expected exactly one variant")
    };
    for threads in [2, 5] {
        let plan =
            Plan { threads: NonZeroUsize::new(threads).expect("the thread count is not zero"), ..plan };
        let [(_, parallel)] = &verify_all(std::slice::from_ref(&scenario), plan)[..] else {
            panic!("expected exactly one variant")
        };
        assert_eq!(
            (&parallel.missed, parallel.found_at),
            (&sequential.missed, sequential.found_at),
            "{threads} threads"
        );
    }
    let describe = |mismatch: &anachron_experiment::catalogue::Mismatch| {
        format!("{} @{}: {}; {}", mismatch.field, mismatch.seed, mismatch.expected, mismatch.found)
    };
    sequential.missed.iter().map(describe).collect()
}

#[test]
fn reports_unmet_expectations() {
    // With seed 4, the reader contacts the follower and reads 0. With seed 0, it contacts the leader.
    let stale = r#""verdict": "not-linearizable", "kind": "stale-read""#;
    let levels_json = ExpectedLevel::NAMES[..11].join(r#"", ""#);
    let levels_text = ExpectedLevel::NAMES[..11].join(", ");
    for (seed_and_expect, messages) in [
        (
            format!(r#"4 {{{stale}, "holds": ["{levels_json}"], "k_atomicity": 2, "converges": true}}"#),
            vec![],
        ),
        (
            r#"4 {"verdict": "linearizable"}"#.to_owned(),
            vec!["verdict @4: linearizable; not-linearizable: stale-read".to_owned()],
        ),
        (format!("0 {{{stale}}}"), vec!["verdict @0: not-linearizable; linearizable".to_owned()]),
        (
            r#"4 {"verdict": "not-linearizable", "kind": "flip-flop"}"#.to_owned(),
            vec!["anomaly @4: flip-flop; stale-read".to_owned()],
        ),
        (
            format!(r#"4 {{{stale}, "holds": ["sequential", "safe"], "k_atomicity": 3}}"#),
            vec![format!("holds @4: sequential, safe; {levels_text}"), "k_atomicity @4: 3; 2".to_owned()],
        ),
        (
            format!(r#"4 {{{stale}, "converges": false, "progresses": false}}"#),
            vec![
                "converges @4: replicas diverge after healing; replicas converge after healing".to_owned(),
                "progresses @4: some requests fail after healing; requests succeed after healing".to_owned(),
            ],
        ),
        (
            format!(
                r#"4 {{{stale}, "available": [{{"completes": "all"}}, {{"clients": "R", "from": "20ms", "by": "22ms", "completes": "some"}}]}}"#
            ),
            vec![],
        ),
        (
            format!(r#"4 {{{stale}, "available": [{{"clients": "R", "by": "21ms", "completes": "some"}}]}}"#),
            vec![
                "available @4: some of the operations called at or after 0 ns to complete by 21 ms; 0 of 1"
                    .to_owned(),
            ],
        ),
        (
            format!(
                r#"4 {{{stale}, "available": [{{"clients": "W", "from": "20ms", "completes": "none"}}]}}"#
            ),
            vec![
                "available @4: none of the operations called at or after 20 ms to complete by 200 ms; \
                 no operations in that interval"
                    .to_owned(),
            ],
        ),
    ] {
        assert_eq!(unmet_expectations(&seed_and_expect), messages, "{seed_and_expect}");
    }
}

#[test]
fn seed_ranges_support_always_within_and_never() {
    let stale = r#""verdict": "not-linearizable", "kind": "stale-read""#;
    let seeds = |from: u64, to: u64, occurs: &str| {
        format!(r#""seeds": {{"from": {from}, "to": {to}, "occurs": "{occurs}"}}"#)
    };
    for (seed_and_expect, message) in [
        (format!("0 {{\"verdict\": \"linearizable\", {}}}", seeds(0, 4, "always")), None),
        (
            format!("0 {{\"verdict\": \"linearizable\", {}}}", seeds(0, 200, "always")),
            Some("verdict @4: linearizable; not-linearizable: stale-read"),
        ),
        (format!("4 {{{stale}, {}}}", seeds(0, 100, "within")), None),
        (
            format!("4 {{{stale}, {}}}", seeds(0, 4, "within")),
            Some(
                "seeds @0: at least one seed in 0..4 that meets the expectations; no such seed (the first seed is shown)",
            ),
        ),
        (format!("0 {{{stale}, {}}}", seeds(0, 4, "never")), None),
        (
            format!("0 {{{stale}, {}}}", seeds(0, 100, "never")),
            Some("seeds @4: no seed with the result stale-read; stale-read"),
        ),
    ] {
        assert_eq!(
            unmet_expectations(&seed_and_expect),
            message.into_iter().collect::<Vec<_>>(),
            "{seed_and_expect}"
        );
    }
}

mod slow {
    use super::*;

    #[test]
    fn every_variant_meets_its_expectations() {
        let scenarios = scenarios();
        let results = verify_all(&scenarios, plan(check::cores().get()));
        let failures: Vec<String> = results
            .iter()
            .flat_map(|(name, verification)| {
                verification.missed.iter().map(move |mismatch| {
                    let (field, expected, found) = (mismatch.field, &mismatch.expected, &mismatch.found);
                    format!("{name} --seed {}: {field}: expected {expected}, found {found}", mismatch.seed)
                })
            })
            .collect();
        assert!(failures.is_empty(), "unmet expectations:\n{}", failures.join("\n"));
    }
}
