//! The operator of a strategy with manual failover.
//!
//! Such a strategy never replaces a lost leader by itself, so random faults alone cannot expose what a failover loses. A scenario
//! that flags build therefore gets one promotion, halfway through its workload:
//!
//! ```text
//! --strategy single-leader-manual-failover  ─▶  "operator": [{"at": "2250ms", "promote": "n2"}]
//! ```
//!
//! The promotion depends on the final options, nodes, duration and faults, so it is derived again after every change, until the
//! user names an operator. A file keeps its run, and its sweep only gets the promotion as a hint.

use std::borrow::Cow;
use std::fmt;

use anachron_environment::Workload;
use anachron_report::Style;
use anachron_scenario::{Change, Document, Variant};
use anachron_strategies::ManualFailover;
use serde_json::{Value as Json, json};

use super::{Error, Source, quote};

/// The reason why a promotion may have no effect.
const IDLE_REASON: &str = "A random fault may have stopped that node.";

/// A command that makes a follower the leader.
pub struct Promotion {
    node: String,
    /// The time, as a file has it.
    at: String,
}

impl Promotion {
    /// Returns the name by which `allow_idle` refers to the command.
    fn name(&self) -> String {
        format!("promote {}", self.node)
    }

    fn to_change(&self, path: String) -> Change {
        Change { path, value: json!([{"at": self.at, "promote": self.node}]) }
    }

    /// Returns the changes that give this command to the variant with an index.
    pub fn changes(&self, variant: usize) -> [Change; 2] {
        [
            self.to_change(format!("variants.{variant}.operator")),
            Change { path: format!("allow_idle.{}", self.name()), value: IDLE_REASON.into() },
        ]
    }
}

/// Formats the command as a predicate, such as `promotes n2 at 2250ms`.
impl fmt::Display for Promotion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "promotes {} at {}", self.node, self.at)
    }
}

fn is_operator_path(path: &str) -> bool {
    path.split(['.', '[']).any(|field| field == "operator")
}

/// Returns a promotion for a variant with manual failover and a follower. A script states its own steps.
fn promotion(source: &Source, variant: &Variant) -> Option<Promotion> {
    let scenario = &source.scenario;
    let entry = source.strategies.iter().find(|entry| entry.name == variant.strategy.name)?;
    let ManualFailover { leader, successor } = entry.declared().manual_failover(scenario, variant)?;
    if successor == leader || scenario.has_steps() {
        return None;
    }
    let at = format!("{}ms", scenario.duration.0 / 2 / 1_000_000);
    Some(Promotion { node: scenario.node_name(successor).to_owned(), at })
}

/// Returns the promotion that a variant lacks, if it has manual failover, random faults and no commands.
pub fn missing_promotion(source: &Source, variant: &Variant) -> Option<Promotion> {
    let promotion = promotion(source, variant)?;
    let is_missing =
        source.scenario.operator_for(variant).is_empty() && source.scenario.fault_plan.has_recurring();
    is_missing.then_some(promotion)
}

/// Returns the advice for a sweep of a variant in which nobody replaces a lost leader.
///
/// There is none if the strategy needs no operator. Nor is there for fixed operations under fixed faults, which show the outage
/// that they describe.
pub fn failover_hint(source: &Source, variant: &Variant) -> Option<String> {
    let promotion = promotion(source, variant)?;
    let scenario = &source.scenario;
    let has_random_workload =
        scenario.clients.iter().any(|client| matches!(client.workload, Workload::Generated(_)));
    if !has_random_workload && !scenario.fault_plan.has_recurring() {
        return None;
    }
    if !scenario.operator_for(variant).is_empty() {
        return Some("run more seeds, or let the operator promote a follower that is running".to_owned());
    }

    // A variant's own list takes the place of the scenario's.
    let has_own_list = scenario.variants.len() > 1 || variant.operator.is_some();
    let path =
        if has_own_list { format!("variants.{}.operator", variant.name) } else { "operator".to_owned() };
    let change = quote(promotion.to_change(path).to_string().as_ref(), Style::default());
    Some(format!("to promote a node, sweep with `--set {change}`"))
}

/// Adds the missing promotions to a scenario that flags have built, unless the user has named an operator.
pub(super) fn add_operator_of_flags(source: &mut Source) -> Result<(), Error> {
    if !source.is_from_flags() || source.overridden_paths().iter().any(|path| is_operator_path(path)) {
        return Ok(());
    }
    let mut changes = Vec::new();
    for (index, variant) in source.scenario.variants.iter().enumerate() {
        if let Some(promotion) = missing_promotion(source, variant) {
            changes.extend(promotion.changes(index));
            source.added_promotions.push(promotion.name());
        }
    }
    if changes.is_empty() { Ok(()) } else { source.apply(&changes) }
}

/// Returns a copy to which `changes` can be applied. The operator of the flags is removed, unless they edit it.
pub(super) fn before_changes(source: &Source, changes: &[Change]) -> Source {
    let edits_operator =
        |change: &Change| change.path.starts_with("variants") && is_operator_path(&change.path);
    if changes.iter().any(edits_operator) {
        let mut copy = source.clone();
        copy.added_promotions.clear();
        return copy;
    }
    without_operator_of_flags(source).into_owned()
}

/// Returns the scenario without the promotions that it has got from its flags.
pub fn without_operator_of_flags(source: &Source) -> Cow<'_, Source> {
    if source.added_promotions.is_empty() {
        return Cow::Borrowed(source);
    }
    let mut fields = source.document.fields().as_object().cloned().unwrap_or_default();
    let variants = fields.get_mut("variants").and_then(Json::as_array_mut).into_iter().flatten();
    for variant in variants.filter_map(Json::as_object_mut) {
        variant.retain(|field, _| field != "operator");
    }
    if let Some(Json::Object(allowed)) = fields.get_mut("allow_idle") {
        allowed.retain(|name, _| !source.added_promotions.contains(name));
    }
    fields.retain(|field, value| field != "allow_idle" || *value != json!({}));

    let mut copy = source.clone();
    copy.added_promotions.clear();
    copy.set_document(Document::from_json(fields.into()), None);
    copy.scenario.allow_idle.retain(|name, _| !source.added_promotions.contains(name));
    for variant in &mut copy.scenario.variants {
        variant.operator = None;
    }
    Cow::Owned(copy)
}
