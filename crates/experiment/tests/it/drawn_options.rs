//! Checks that every option is declared, and that the declarations agree with the modes.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use anachron_experiment::campaign::{CHAOS_VERSION, Generator, Runner};
use anachron_scenario::{Scenario, Variant};
use anachron_strategies::description::{
    Description, OptionRow, Promises, Purpose, Range, Subject, ValueType, option_docs,
};
use anachron_strategies::draw::{Preserve, draw_options, draw_order};
use anachron_strategies::mode::{Convergence, Retries};
use anachron_strategies::rng::{Rng, Stream};
use anachron_strategies::{Configure, Mode, StrategyEntry, built_in_strategies, modes};
use serde_json::json;

/// The drawn options on which some promise depends.
const AFFECT_PROMISES: [&str; 15] = [
    "versions",
    "pre_vote",
    "check_quorum",
    "durability",
    "fencing",
    "rejoin",
    "delivery",
    "context",
    "n",
    "hint_after",
    "quorums",
    "gossip_interval",
    "tombstone_grace",
    "request_timeout",
    "min_in_sync",
];

fn scenario(entry: &StrategyEntry, mode: &Mode, has_crash: bool) -> Scenario {
    let faults =
        if has_crash { json!([{"at": "1s", "lasting": "1s", "crash": "leader"}]) } else { json!([]) };
    let promotions =
        Vec::from_iter(entry.has_manual_failover(mode).then(|| json!({"at": "1s", "promote": "n2"})));
    let file = json!({
        "model": "key-value",
        "cluster": {"nodes": mode.cluster.names(5)},
        "strategy": {"name": entry.name, "options": anachron_strategies::mode::options(mode, 5)},
        "clients": [{"name": "c", "workload": {"operations": 9, "mix": {"read": 1, "write": 1, "delete": 1}}}],
        "faults": faults,
        "operator": promotions,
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
        CHAOS_VERSION,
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
        let rows = description(entry).options;
        assert_eq!(draw_order(rows, None).len(), rows.len(), "{}", entry.name);
        for option in entry.options {
            let row = rows.iter().find(|row| row.name == option.name).expect(option.name);
            assert_eq!(
                changed.contains(option.name),
                row.draw.is_some(),
                "`{}` of {}",
                option.name,
                entry.name
            );
        }
    }
}

#[test]
fn a_strategy_with_heartbeats_declares_a_failure_detector_with_its_own_options() {
    let mut detectors = 0;
    for entry in built_in_strategies() {
        let has = |purpose| {
            description(entry).option_for(purpose).is_some_and(|name| entry.default_value(name).is_some())
        };
        let has_timeout = [Purpose::ElectionTimeout, Purpose::ViewChangeTimeout, Purpose::SuspicionTimeout]
            .into_iter()
            .any(has);
        assert_eq!(has(Purpose::Heartbeat), has_timeout, "{}", entry.name);
        detectors += usize::from(has_timeout);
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
            assert!(anachron_experiment::Experiment::new(&base, &variant).is_ok(), "{label}");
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
        let fixed = AFFECT_PROMISES.map(str::to_owned);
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

/// Returns Raft with a further option, which comes first and which this version starts to draw.
fn raft_with_option<const SINCE: u32>() -> StrategyEntry {
    const ROWS: &[OptionRow] = &[OptionRow::new("added", ValueType::Flag, "an option that changes nothing")];
    static DESCRIPTIONS: [OnceLock<Description>; 6] = [const { OnceLock::new() }; 6];

    let (raft, _) = anachron_experiment::campaign::find("raft-log").unwrap();
    let added = ROWS[0].drawn_since(SINCE, Range::OneOf(&["true", "false"]));
    let docs: &[_] = option_docs!(ROWS);
    let entry = StrategyEntry {
        options: [docs, raft.options].concat().leak(),
        configure: Configure::Function(|options| {
            DESCRIPTIONS[SINCE as usize].get().unwrap().configure(options, |options| {
                let (raft, _) = anachron_experiment::campaign::find("raft-log").unwrap();
                raft.configure.call(options)
            })
        }),
        ..*raft
    };
    let options = [&[added], description(raft).options].concat().leak();
    DESCRIPTIONS[SINCE as usize].get_or_init(|| Description { entry, options, ..*description(raft) });
    entry
}

/// Returns the scenarios of some seeds, which determine their runs.
fn scenarios(entry: &StrategyEntry) -> Vec<Scenario> {
    let runner = Runner::new(entry, &entry.modes[0], None, Generator::Chaos).unwrap();
    (0..20).map(|seed| runner.generated_case(seed).unwrap().scenario.clone()).collect()
}

#[test]
fn a_new_option_changes_only_the_versions_that_draw_it() {
    let (raft, _) = anachron_experiment::campaign::find("raft-log").unwrap();
    let current = scenarios(raft);
    assert!(scenarios(&raft_with_option::<5>()) == current);
    assert!(scenarios(&raft_with_option::<4>()) != current);
}

#[test]
fn only_a_range_of_election_timeouts_can_vary_too_little() {
    const fn options(timeout: ValueType) -> [OptionRow; 2] {
        [
            OptionRow::new("timeout", timeout, "").default("150ms").purpose(Purpose::ElectionTimeout),
            OptionRow::new("heartbeat", ValueType::Duration, "").default("50ms").purpose(Purpose::Heartbeat),
        ]
    }
    const SINGLE: &[OptionRow] = &options(ValueType::Duration);
    const RANGE: &[OptionRow] = &options(ValueType::DurationRange);
    const ENTRY: StrategyEntry =
        StrategyEntry { options: option_docs!(SINGLE), ..StrategyEntry::new("own", |_| unreachable!()) };
    static WITH_SINGLE: Description = Description::new(ENTRY, SINGLE, |_| Promises::state_machine(true));
    static WITH_RANGE: Description = Description::new(ENTRY, RANGE, |_| Promises::state_machine(true));

    let (entry, mode) = modes().find(|(entry, _)| entry.name == "raft").unwrap();
    let scenario = &scenario(entry, mode, true);
    let variant = &scenario.variants[0];
    assert!(Subject { description: &WITH_SINGLE, scenario, variant }.promises().recovers);
    assert!(!Subject { description: &WITH_RANGE, scenario, variant }.promises().recovers);
}
