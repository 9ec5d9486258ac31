//! Checks that every option is declared, and that the declarations agree with the modes.

use std::collections::BTreeSet;

use serde_json::json;

use super::*;
use crate::strategy::mode::{Convergence, Retries};
use crate::strategy::{Mode, StrategyEntry, built_in_strategies, modes};
use crate::swarm::Stream;

fn scenario(entry: &StrategyEntry, mode: &Mode, has_crash: bool) -> Scenario {
    let faults =
        if has_crash { json!([{"at": "1s", "lasting": "1s", "crash": "leader"}]) } else { json!([]) };
    let file = json!({
        "model": "key-value",
        "cluster": {"nodes": mode.cluster.names(5)},
        "strategy": {"name": entry.name, "options": crate::campaign::options(mode, 5)},
        "clients": [{"name": "c", "workload": {"operations": 9, "mix": {"read": 1, "write": 1, "delete": 1}}}],
        "faults": faults,
    });
    Scenario::parse(&file.to_string()).expect("a valid scenario")
}

fn description(entry: &StrategyEntry) -> &'static Description {
    entry.declared().protocol.expect(entry.name)
}

fn promises(entry: &StrategyEntry, scenario: &Scenario, variant: &Variant) -> Promises {
    Subject { description: description(entry), scenario, variant }.promises()
}

fn drawn(entry: &StrategyEntry, base: &Scenario, fixed: &[String], preserve: Preserve, seed: u64) -> Variant {
    let mut scenario = base.clone();
    draw_options(
        description(entry),
        &mut scenario,
        fixed,
        preserve,
        &mut Rng::unscaled(seed, Stream::Scenario),
    );
    scenario.variants.remove(0)
}

#[test]
fn every_option_is_drawn_unless_it_defines_the_mode() {
    for entry in built_in_strategies() {
        let mut changed = BTreeSet::new();
        for mode in entry.modes {
            let base = scenario(entry, mode, false);
            for seed in 0..60 {
                let options = drawn(entry, &base, &[], Preserve::Safety, seed).strategy.options;
                let is_changed =
                    |name: &&str| options.get(*name) != base.variants[0].strategy.options.get(*name);
                changed.extend(entry.options.iter().map(|option| option.name).filter(is_changed));
            }
        }
        let draws = description(entry).draws;
        for option in entry.options {
            let label = format!("option `{}` of {}", option.name, entry.name);
            let Some((_, draw)) = draws.iter().find(|(name, _)| *name == option.name) else {
                panic!("{label} is missing from its strategy's description");
            };
            assert_eq!(changed.contains(option.name), !matches!(draw, Draw::DefinesMode), "{label}");
        }
    }
}

#[test]
fn a_strategy_with_heartbeats_declares_a_failure_detector_with_its_own_options() {
    let mut detectors = 0;
    for entry in built_in_strategies() {
        let names: Vec<&str> = entry.options.iter().map(|option| option.name).collect();
        let Some(detector) = description(entry).failure_detector else {
            assert!(!names.contains(&"heartbeat_interval"), "{} declares no failure detector", entry.name);
            continue;
        };
        assert!(names.contains(&detector.timeout), "{}", entry.name);
        assert!(names.contains(&detector.heartbeat), "{}", entry.name);
        detectors += 1;
    }
    assert_eq!(detectors, 10);
}

#[test]
fn drawn_options_are_valid_and_keep_the_guarantees_of_the_mode() {
    for (entry, mode) in modes() {
        let base = scenario(entry, mode, true);
        for seed in 0..20 {
            let variant = drawn(entry, &base, &[], Preserve::Liveness, seed);
            let label = format!("{} with {:?}", mode.name, variant.strategy.options);
            assert!(crate::Experiment::new(&base, &variant).is_ok(), "{label}");
            let promised = promises(entry, &base, &variant);
            assert_eq!(promised.linearizable, mode.is_linearizable(), "{label}");
            assert_eq!(promised.catches_up, mode.convergence() == Convergence::AllAgree, "{label}");
            assert!(promised.has_workable_timing, "{label}");
            assert_eq!(promised.deduplicates, mode.retries == Retries::SameRequest, "{label}");
            assert!(promised.causal || mode.promise.checker_level().is_none(), "{label}");
        }
    }
}

#[test]
fn fixed_options_stay_and_tuning_changes_no_promise() {
    for (entry, mode) in modes() {
        let base = scenario(entry, mode, true);
        let draws = description(entry).draws.iter();
        let fixed: Vec<String> = draws
            .filter(|(_, draw)| !matches!(draw, Draw::Tunes(_)))
            .map(|(name, _)| (*name).to_owned())
            .collect();
        for seed in 0..20 {
            let variant = drawn(entry, &base, &fixed, Preserve::Safety, seed);
            assert_eq!(
                promises(entry, &base, &variant),
                promises(entry, &base, &base.variants[0]),
                "{}",
                mode.name
            );
            for name in &fixed {
                assert_eq!(variant.strategy.options.get(name), base.variants[0].strategy.options.get(name));
            }
        }
    }
}
