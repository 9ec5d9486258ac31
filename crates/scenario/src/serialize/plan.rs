//! Serializes the fault plan.

use anachron_environment::{Distribution, FaultPlan, Interval, RandomEntry, Scope};
use anachron_vocabulary::VirtualTime;
use serde_json::{Map, Value as Json, json};

use super::Object;
use super::fault::fields;
use super::quantity::{distribution, duration, ratio, time};
use crate::Scenario;

pub(crate) fn to_json(plan: &FaultPlan, scenario: &Scenario) -> Json {
    let node_count = u16::try_from(scenario.cluster.nodes.len()).unwrap_or(u16::MAX);
    let mut object = Object::default()
        .with_unless(plan.from == VirtualTime::ZERO, "from", time(plan.from))
        .with_unless(plan.until.0 == scenario.duration.0, "until", time(plan.until))
        .with_some("max_down", plan.max_down.filter(|&limit| !plan.is_default_max_down(limit, node_count)))
        .with_unless(plan.max_crashed == node_count, "max_crashed", plan.max_crashed);
    object.0.extend(write_groups(&plan.entries, &scenario.cluster.nodes));
    object.into()
}

/// Returns the groups of the recurring faults among `entries`, and their probability of being omitted.
fn write_groups(entries: &[RandomEntry], node_names: &[String]) -> Map<String, Json> {
    let mut groups = Scope::ALL.map(|_| Object::default());
    let mut omit = None;
    for entry in entries {
        let RandomEntry::Recurring(fault) = entry else { continue };
        let (row, parameters) = fault.kind.details();
        let object = match &fault.interval {
            Interval::Every(every) => Object::default().with("every", random_time(every)),
            Interval::Uptime(uptime) => Object::default().with("uptime", random_time(uptime)),
        };
        let nodes: Option<Json> =
            fault.nodes.as_ref().map(|nodes| nodes.iter().map(|node| &*node_names[node.index()]).collect());
        let mut object = object
            .with_unless(fault.kind.is_instantaneous(), "lasting", random_time(&fault.lasting))
            .with_some("nodes", nodes);
        object.0.extend(fields(&parameters).0);
        groups[fault.scope as usize].0.insert(row.name.to_owned(), object.into());
        omit = fault.omit.or(omit);
    }
    let mut object = Object::default().with_some("omit", omit.map(ratio));
    for (scope, group) in Scope::ALL.into_iter().zip(groups) {
        object = object.with_unless(group.is_empty(), scope.field(), group);
    }
    object.0
}

/// Serializes a time of a plan, in which a plain duration is the mean of an exponential distribution.
fn random_time(time: &Distribution) -> Json {
    match time {
        Distribution::Exponential { mean } => duration(*mean).into(),
        Distribution::Constant(length) => json!({"constant": duration(*length)}),
        other => distribution(other),
    }
}
