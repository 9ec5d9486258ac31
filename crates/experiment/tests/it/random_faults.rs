//! Tests random faults against probability theory, and the account of those that a run does not get.

use std::sync::atomic::AtomicBool;

use anachron_experiment::shrink::make_explicit;
use anachron_experiment::{Coverage, Experiment};
use anachron_scenario::{Scenario, ScheduledFault};
use anachron_vocabulary::VirtualTime;
use serde_json::{Value as Json, json};

fn scenario(duration: &str, plan: &Json) -> Scenario {
    let file = json!({
        "strategy": "abd", "duration": duration, "fault_plan": plan,
        "cluster": {"regions": {"east": ["n1", "n2"], "west": ["n3", "A"]}},
        "clients": [{"name": "A", "node": "round-robin", "workload": {"operations": 100, "think_time": "200ms"}}],
    });
    let scenario = Scenario::parse(&file.to_string()).unwrap_or_else(|errors| panic!("{errors}"));
    Scenario::parse(&scenario.to_json().unwrap()).unwrap()
}

fn experiment(scenario: &Scenario) -> Experiment {
    Experiment::new(scenario, &scenario.variants[0]).unwrap()
}

fn schedule(duration: &str, plan: &Json) -> Vec<ScheduledFault> {
    experiment(&scenario(duration, plan)).environment(1).faults
}

fn account(plan: &Json) -> Coverage {
    experiment(&scenario("20s", plan)).run_accounted(1, crate::single_threaded(), &AtomicBool::new(false)).1
}

#[test]
fn independent_units_fail_binomially_under_any_distribution() {
    const SECONDS: u32 = 10_000;
    let uniform = json!({"uniform": {"low": "1s", "high": "7s"}});
    let mixture = json!({"mixture": [{"weight": 1, "latency": "1s"}, {"weight": 1, "latency": "3s"}]});
    // Each unit is down for a third of the time. These are the chances in 27 that 0, 1, 2 and 3 are.
    for (plan, expected) in [
        (json!({"per_node": {"kill": {"uptime": "4s", "lasting": "2s"}}}), [8, 12, 6, 1]),
        (json!({"per_link": {"cut": {"uptime": uniform, "lasting": mixture}}}), [8, 12, 6, 1]),
        (json!({"per_region": {"crash": {"uptime": "4s", "lasting": {"constant": "2s"}}}}), [12, 12, 3, 0]),
        (json!({"per_node": {"pause": {"uptime": "4s", "lasting": "2s", "nodes": "east"}}}), [12, 12, 3, 0]),
    ] {
        let second = |time: VirtualTime| usize::try_from(time.0.div_ceil(1_000_000_000)).unwrap();
        let mut down = vec![0; SECONDS as usize];
        for fault in schedule(&format!("{SECONDS}s"), &plan) {
            for count in &mut down[second(fault.at)..second(fault.until.unwrap())] {
                *count += 1;
            }
        }
        for (units, chances) in (0..).zip(expected) {
            let seconds: u32 = down.iter().map(|&count| u32::from(count == units)).sum();
            let error = f64::from(seconds) / f64::from(SECONDS) - f64::from(chances) / 27.0;
            assert!(error.abs() < 0.02, "{plan}: {units} down: {error}");
        }
    }
}

#[test]
fn entries_do_not_change_each_other_and_can_be_saved_as_a_script() {
    let timing = json!({"uptime": "2s", "lasting": "1s"});
    let groups = json!({
        "kinds": {"cut": {"every": "2s", "lasting": "1s"}},
        "at_clients": {"pause": timing},
        "per_node": {"crash": timing, "kill": timing},
        "per_link": {"cut": timing},
        "per_region": {"crash": timing, "isolate": timing},
    });
    let mut separate: Vec<ScheduledFault> = groups
        .as_object()
        .unwrap()
        .iter()
        .flat_map(|(name, group)| schedule("20s", &json!({name: group})))
        .collect();
    anachron_sorted::by_key(&mut separate, |fault| fault.at);
    assert_eq!(schedule("20s", &groups), separate);

    let random = scenario("20s", &groups);
    let saved =
        Scenario::parse(&make_explicit(&random, &random.variants[0], 1).unwrap().to_json().unwrap()).unwrap();
    assert!(saved.fault_plan.entries.is_empty());
    let history = |scenario| experiment(scenario).run_unobserved(1, &AtomicBool::new(false)).history.records;
    assert_eq!(history(&saved), history(&random));
}

#[test]
fn a_limit_that_defeats_a_fault_is_reported() {
    let timing = json!({"every": "2s", "lasting": "500ms"});
    for mut plan in [json!({"kinds": {"crash-all": timing}}), json!({"per_region": {"kill": timing}})] {
        assert!(schedule("20s", &plan).iter().any(|fault| fault.fault.nodes().len() > 1));
        assert_eq!(account(&plan).warnings(), []);
        plan["max_down"] = 1.into();
        assert!(schedule("20s", &plan).iter().all(|fault| fault.fault.nodes().len() == 1));
        assert!(account(&plan).warnings()[0].text.contains("spared some nodes"));
        plan["max_down"] = 3.into();
        assert_eq!(account(&plan).warnings(), []);
    }
    let timing = json!({"every": "500ms", "lasting": "200ms"});
    let ordinary = account(&json!({"kinds": {"crash": timing, "pause": timing}}));
    assert!(ordinary.summary().contains("the plan's limits cut"), "{}", ordinary.summary());
    assert_eq!(ordinary.warnings(), []);
}

#[test]
fn a_rate_that_cannot_be_reached_is_reported() {
    // The larger of two equal exponential times has 1.5 times their mean.
    let plan = json!({"kinds": {"crash": {"every": "1s", "lasting": "1s"}}});
    let rate = scenario("1s", &plan).fault_plan.recurring().next().unwrap().reachable_rate();
    assert!((rate - 2.0 / 3.0).abs() < 0.01, "{rate}");
    assert!(account(&plan).warnings()[0].hint.contains("`per_node`"));
    assert_eq!(account(&json!({"per_node": {"crash": {"uptime": "1s", "lasting": "1s"}}})).warnings(), []);
}

#[test]
fn crash_all_also_strikes_paused_and_killed_nodes() {
    let timing = json!({"every": "1s", "lasting": "500ms"});
    let plan = json!({"max_down": 3, "kinds": {"crash-all": timing, "pause": timing, "kill": timing}, "at_leader": {"pause": timing}});
    let mut crashes = schedule("100s", &plan);
    crashes.retain(|fault| fault.label.ends_with("down"));
    assert!(crashes.len() > 50 && crashes.iter().all(|crash| crash.fault.nodes().len() == 3));
}
