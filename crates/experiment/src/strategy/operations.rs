//! The operations that each built-in strategy supports.

use anachron_scenario::{Scenario, Strategy};

use super::prerequisites::features::operation_names;
use super::{OptionError, built_in_strategies, find};

/// Returns whether a built-in strategy executes the operation with this name, instead of rejecting it as unsupported.
pub(crate) fn supports(spec: &Strategy, operation: &str) -> bool {
    let is_on_set = matches!(operation, "add" | "remove" | "contains");
    match spec.name.as_str() {
        "abd" | "lamport" | "leaderless" | "multi-leader" => {
            matches!(operation, "read" | "write" | "delete")
                || is_on_set && spec.options.get("siblings").is_some_and(|policy| policy == "union")
        }
        "transactions" => matches!(operation, "read" | "write" | "txn"),
        "lease-lock" | "redlock" => !is_on_set && operation != "txn",
        _ => operation != "txn",
    }
}

/// Fails if a built-in strategy would reject every update in the scenario, which would look like a liveness failure.
///
/// Only a trial run shows what a custom strategy supports, so it is never refused.
pub(super) fn ensure_supported(scenario: &Scenario, spec: &Strategy) -> Result<(), OptionError> {
    let Some(entry) = find(&spec.name) else { return Ok(()) };
    let mut updates = Vec::new();
    for name in operation_names(scenario).filter(|name| !matches!(*name, "read" | "contains")) {
        if supports(spec, name) {
            return Ok(());
        }
        if !updates.contains(&name) {
            updates.push(name);
        }
    }
    // If the clients only read, the only update is the one that tests liveness.
    if updates.is_empty() && scenario.afterwards.heal {
        updates.push(scenario.model.probe().name());
    }
    let supports_all = |spec: &Strategy| updates.iter().all(|name| supports(spec, name));
    if supports_all(spec) {
        return Ok(());
    }
    let names = built_in_strategies().iter().map(|entry| entry.name);
    let others: Vec<&str> = names.filter(|name| supports_all(&Strategy::named(name))).collect();
    let mut message = format!(
        "strategy `{}` does not support `{}`, so every update would fail\nhint: use one of these strategies: {}",
        spec.name,
        updates.join("` or `"),
        others.join(", ")
    );
    let mut with_sets = spec.clone();
    with_sets.options.insert("siblings".to_owned(), "union".into());
    if entry.options.iter().any(|option| option.name == "siblings") && supports_all(&with_sets) {
        message += "\nhint: or set its option `siblings` to \"union\"";
    } else if spec.name == "multi-leader" && others.contains(&"total-order") {
        message += "\nhint: for nodes that apply updates in different orders, use `total-order` with its option `delivery` set to \"fifo\"";
    }
    Err(OptionError { option: "name".to_owned(), message })
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::Outcome;
    use serde_json::json;

    use super::super::Options;
    use super::*;
    use crate::Experiment;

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
        let with_sets = ["leaderless", "multi-leader"]
            .map(|name| json!({"name": name, "options": {"siblings": "union"}}));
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
                let entry = find(&variant.strategy.name).expect("a built-in strategy");
                let options = Options::new(entry, &scenario, &variant.strategy).expect("known options");
                let run =
                    (entry.configure)(&options).expect("valid options").run(&scenario.environment(variant));
                let succeeds = matches!(run.history.records[0].outcome, Outcome::Ok(_));
                assert_eq!(Experiment::new(&scenario, variant).is_ok(), succeeds, "{strategy} {update}");
                refusals += usize::from(!succeeds);
            }
        }
        assert_eq!(refusals, 66);
    }
}
