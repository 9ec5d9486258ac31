//! The edits of the strategy, the network and the extent of a run.

use anachron_scenario::LATEST_ENGINE;
use anachron_strategies::description::Purpose;
use serde_json::{Value as Json, json};

use super::edit::{Edit, SECOND, Script, items, nanos, time_text};
use super::faults::longer;

impl Script {
    /// Returns `None` if the strategy lacks the option, or if it already has that value.
    pub(super) fn set_option(&self, clause: &str, purpose: Purpose, value: &str) -> Option<Edit> {
        let name = self.strategy.entry.declared().option_for(purpose)?;
        let has_option = self.strategy.entry.options.iter().any(|option| option.name == name);
        let is_new = self.variant()["strategy"]["options"][name] != value;
        (has_option && is_new).then(|| Edit::new(clause, format!("{}.{name}", self.strategy.options), value))
    }

    /// Returns the edits that keep an update from the other replicas for longer.
    pub(super) fn lags(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        if !self.strategy.tolerates_delays {
            return edits;
        }
        if self.scenario.cluster.network.between_nodes.fifo {
            edits.extend(self.delays_of_one_update());
            edits
                .push(Edit::new("messages can overtake each other", "cluster.network.fifo", false).ranked(1));
        }
        for (rank, delay) in ["20ms", "80ms", "1s"].into_iter().enumerate() {
            let lag =
                self.set_option(&format!("replication lags by {delay}"), Purpose::ReplicationDelay, delay);
            let latency =
                Edit::new(format!("messages between nodes take {delay}"), "cluster.network.latency", delay);
            edits.extend(lag.into_iter().chain([latency]).map(|edit| edit.ranked(rank)));
        }
        let cluster = &self.file["cluster"];
        for (index, link) in items(&cluster["network"]["links"]) {
            for latency in longer(&link["latency"]) {
                let clause = format!("link {index} takes {}", latency.as_str().unwrap_or_default());
                edits.push(
                    Edit::new(clause, format!("cluster.network.links.{index}.latency"), latency).ranked(2),
                );
            }
        }
        for (node, clock) in cluster["clocks"].as_object().into_iter().flatten() {
            for offset in longer(&clock["offset"]) {
                let clause = format!("{node}'s clock is off by {}", offset.as_str().unwrap_or_default());
                edits.push(Edit::new(clause, format!("cluster.clocks.{node}.offset"), offset));
            }
        }
        edits.extend(self.latest_engine().map(|edit| edit.ranked(3)));
        edits
    }

    /// Returns the edits that turn off what the author has not asked for, unless the strategy's promise may depend on it.
    pub(super) fn disabled_safeguards(&self) -> Vec<Edit> {
        let declared = self.strategy.entry.declared();
        if declared.promises_linearizability(&self.scenario, &self.scenario.variants[0]) != Some(false) {
            return Vec::new();
        }

        let chosen = &self.scenario.variants[0].strategy.options;
        let options = self.strategy.entry.options.iter();
        options
            .filter(|option| option.default == "true" && !chosen.contains_key(option.name))
            .map(|option| {
                let path = format!("{}.{}", self.strategy.options, option.name);
                Edit::new(format!("`{}` is off", option.name), path, false)
            })
            .collect()
    }

    fn latest_engine(&self) -> Option<Edit> {
        let clause = format!("the scenario uses engine {LATEST_ENGINE}");
        (self.scenario.engine_version() < LATEST_ENGINE).then(|| Edit::new(clause, "engine", LATEST_ENGINE))
    }

    pub(super) fn settings(&self) -> Vec<Edit> {
        let scenario = &self.scenario;
        let duration =
            time_text(scenario.duration.0.saturating_mul(2).div_ceil(SECOND).saturating_mul(SECOND));
        let settle = time_text(scenario.recovery.settle.0.saturating_mul(5).max(2 * SECOND));
        let mut edits = Vec::from_iter(self.latest_engine());
        edits.extend(self.changed_plans());
        edits.push(Edit::new(format!("the workload lasts {duration}"), "duration", duration));
        edits.push(Edit::new(format!("recovery may take {settle}"), "recovery.settle", settle));
        edits
    }

    fn changed_plans(&self) -> Vec<Edit> {
        let mut edits = Vec::new();
        let Some(plan) = self.file["fault_plan"].as_object() else { return edits };
        for (group, entries) in plan {
            if matches!(group.as_str(), "max_down" | "max_crashed") {
                let nodes = self.scenario.cluster.nodes.len();
                edits.push(Edit::new("every node may fail", format!("fault_plan.{group}"), nodes));
            }
            for (kind, entry) in entries.as_object().into_iter().flatten() {
                for field in ["every", "uptime"] {
                    let Some(interval) = nanos(&entry[field]) else { continue };
                    let shorter = time_text(interval.min(self.scenario.duration.0) / 10);
                    let path = format!("fault_plan.{group}.{kind}.{field}");
                    edits.push(Edit::new(format!("`{kind}` is more frequent"), path, shorter));
                }
            }
        }
        let mut unaimed = plan.clone();
        if let Some(Json::Object(aimed)) = unaimed.remove("at_leader")
            && let Json::Object(kinds) = unaimed.entry("kinds").or_insert(json!({}))
        {
            kinds.extend(aimed);
            edits.push(Edit::new("faults target any node instead of the leader", "fault_plan", unaimed));
        }
        if self.strategy.tolerates_crashes && self.file["fault_plan"]["kinds"].get("crash").is_none() {
            let crashes = json!({"every": "300ms", "lasting": "100ms"});
            edits.push(Edit::new("nodes also crash", "fault_plan.kinds.crash", crashes));
        }
        edits
    }
}
