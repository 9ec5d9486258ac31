//! Tests that no strategy panics when its disks lose synced data. It may break any guarantee, but the run must go on and show that.
//!
//! `ANACHRON_MAX_SEEDS` sets the number of seeds per mode.

use std::collections::BTreeMap;

use anachron_experiment::Experiment;
use anachron_experiment::campaign::mode_options;
use anachron_node::Random;
use anachron_scenario::Scenario;
use anachron_sim::catch_panic;
use anachron_strategies::{Mode, StrategyEntry, modes};
use serde_json::{Value as Json, json};

const DEFAULT_SEEDS: u64 = 12;

/// Nodes whose logs contradict each other may exchange messages without end.
const MAX_STEPS: u64 = 10_000;

fn pick<'a, T>(random: &mut Random, items: &'a [T]) -> &'a T {
    &items[usize::try_from(random.below(items.len() as u64)).expect("an index")]
}

/// Returns a crash in which a node loses synced data, 200 ms after `start`.
fn data_loss(node: &str, start: u64, random: &mut Random) -> Vec<Json> {
    let lasting = pick(random, &["1ms", "20ms", "150ms"]);
    let crash = |wipe: bool| json!({"at": format!("{}ms", start + 200), "lasting": lasting, "crash": {"nodes": node, "wipe": wipe}});
    let at = format!("{start}ms");
    match random.below(3) {
        0 => vec![crash(true)],
        1 => vec![json!({"at": at, "lasting": "201ms", "lying-sync": node}), crash(false)],
        _ => vec![
            json!({"at": at, "lasting": "400ms", "rot": {"nodes": node, "unnoticed": true}}),
            crash(false),
        ],
    }
}

fn scenario(entry: &StrategyEntry, mode: &Mode, seed: u64) -> Scenario {
    let random = &mut Random::new(seed, 0);
    let nodes = *pick(random, &[2, 3, 3, 3, 4, 5]);
    let names = mode.cluster.names(nodes);
    let mut faults = Vec::new();
    let mut operator = Vec::new();
    let rounds_per_loss = *pick(random, &[2, 4, 8]);
    for round in 0..6 {
        for node in &names {
            if random.below(rounds_per_loss) == 0 {
                faults.extend(data_loss(node, 250 * round + random.below(90), random));
            }
        }
        let command = *pick(random, &["promote", "transfer", "remove", "add_voter"]);
        operator.push(json!({"at": format!("{}ms", random.below(1_500)), command: pick(random, &names)}));
    }
    let mut options = mode_options(mode, nodes);
    let alternatives = json!({"pipelining": true, "shrink_rule": "kafka", "entries_per_message": 1, "rejoin": "merge",
        "durability": "acknowledge-then-sync", "replication_delay": "9ms", "delivery": "causal", "context": "carried"});
    for option in entry.options {
        if let Some(value) = alternatives.get(option.name)
            && random.below(4) == 0
        {
            options[option.name] = value.clone();
        }
    }
    let file = json!({
        "model": mode.object.model(),
        "duration": "2s",
        "cluster": {"nodes": names, "network": {"latency": {"exponential": {"mean": "4ms"}}, "fifo": false}},
        "strategy": {"name": entry.name, "options": options},
        "clients": [{"name": "c", "count": 3, "node": {"round-robin": mode.cluster.entry_nodes(nodes)}, "timeout": "100ms",
            "retry": {"after_timeout": "same-request"}, "workload": {"operations": 40, "think_time": "20ms"}}],
        "faults": faults,
        "operator": operator,
        "fault_plan": {"omit": "1/2", "kinds": {
            "isolate": {"every": "700ms", "lasting": "400ms"},
            "delayed-duplicates": {"every": "500ms", "lasting": "400ms", "duplicate": "1/4"},
        }},
    });
    Scenario::parse(&file.to_string()).expect("a valid scenario")
}

#[test]
fn no_strategy_panics() {
    let seeds =
        std::env::var("ANACHRON_MAX_SEEDS").map_or(DEFAULT_SEEDS, |text| text.parse().expect("a number"));
    let mut panics = BTreeMap::new();
    for (index, (entry, mode)) in (0..).zip(modes()) {
        for seed in index * seeds..(index + 1) * seeds {
            let scenario = scenario(entry, mode, seed);
            let experiment = Experiment::new(&scenario, &scenario.variants[0]).expect(mode.name);
            let mut environment = experiment.environment(seed);
            environment.step_limit = MAX_STEPS;
            if let Err(panic) = catch_panic(|| experiment.strategy.run(&environment)) {
                // Panics that differ only in their numbers are listed once.
                let kind = panic.to_string().replace(char::is_numeric, "");
                panics.entry(kind).or_insert(format!("{} with seed {seed}: {panic}", mode.name));
            }
        }
    }
    assert!(panics.is_empty(), "{:#?}", panics.values());
}
