//! Compares the declared operations with those that the nodes accept.

use anachron_experiment::Experiment;
use anachron_scenario::Scenario;
use anachron_strategies::{Options, built_in_strategies};
use anachron_vocabulary::Outcome;
use serde_json::json;

#[test]
fn strategy_is_refused_exactly_if_its_nodes_reject_the_update() {
    let updates = [
        ("register", "write"),
        ("cas-register", "cas"),
        ("key-value", "delete"),
        ("list", "append"),
        ("mutex", "lock"),
        ("queue", "enqueue"),
        ("set", "add"),
        ("counter", "increment"),
        ("leader-register", "claim"),
        ("transactions", "txn"),
    ];
    let plain = built_in_strategies().iter().map(|entry| json!(entry.name));
    let with_sets =
        ["leaderless", "multi-leader"].map(|name| json!({"name": name, "options": {"siblings": "union"}}));
    let mut refusals = 0;
    for strategy in plain.chain(with_sets) {
        for (model, update) in updates {
            let mut workload = json!({"operations": 1, "start": "600ms"});
            if !matches!(update, "lock" | "txn") {
                workload["mix"] = json!({update: 1});
            }
            let file = json!({
                "model": model, "strategy": strategy, "cluster": {"nodes": 4}, "duration": "1s",
                "recovery": {"heal": false}, "clients": [{"name": "A", "workload": workload}],
            });
            let scenario = Scenario::parse(&file.to_string()).expect(update);
            let variant = &scenario.variants[0];
            let entry = built_in_strategies().iter().find(|entry| entry.name == variant.strategy.name);
            let entry = entry.expect("a built-in strategy");
            let options = Options::new(entry, &scenario, &variant.strategy).expect("known options");
            let run =
                entry.configure.call(&options).expect("valid options").run(&scenario.environment(variant));
            let succeeds = matches!(run.history.records[0].outcome, Outcome::Ok(_));
            assert_eq!(Experiment::new(&scenario, variant).is_ok(), succeeds, "{strategy} {update}");
            refusals += usize::from(!succeeds);
        }
    }
    assert_eq!(refusals, 66);
}
