//! Serializes the fault plan.

use anachron_vocabulary::{Ratio, VirtualDuration, VirtualTime};
use anachron_world::{FaultKind, FaultPlan, PlannedFault};
use serde_json::Value as Json;

use super::fault::fields;
use super::quantity::{duration, ratio, time};
use super::{Object, WriteError};
use crate::Scenario;

/// Separates a plan from its clock skew, which a file lists under `cluster`.
pub(crate) fn split_clock_skew(plan: Option<FaultPlan>) -> (Option<FaultPlan>, Option<VirtualDuration>) {
    let Some(mut plan) = plan else { return (None, None) };
    let Some(max) = plan.kinds.last().and_then(PlannedFault::as_clock_skew) else {
        return (Some(plan), None);
    };
    plan.kinds.pop();
    ((!plan.kinds.is_empty()).then_some(plan), Some(max))
}

pub(crate) fn to_json(plan: &FaultPlan, scenario: &Scenario) -> Result<Json, WriteError> {
    let FaultPlan { kinds, from, until, max_nodes_down, max_nodes_crashed } = plan;
    let mut groups = [Object::default(), Object::default(), Object::default()];
    let mut omit: Option<Ratio> = None;
    for PlannedFault { kind, mean_interval, mean_duration } in kinds {
        let kind = match kind {
            FaultKind::Sometimes(probability, kind) => {
                omit = Some(*probability);
                &**kind
            }
            kind => kind,
        };
        let (group, kind) = match kind {
            FaultKind::AtLeader(kind) => (1, &**kind),
            FaultKind::AtClients(kind) => (2, &**kind),
            kind => (0, kind),
        };
        let details = kind
            .details()
            .ok_or_else(|| WriteError::new("cannot write a random fault that is nested in another one"))?;
        let mut entry = Object::default().with("every", duration(*mean_interval)).with_unless(
            kind.is_instantaneous(),
            "lasting",
            duration(*mean_duration),
        );
        entry.0.extend(fields(&details.1).0);
        groups[group].0.insert(details.0.to_owned(), entry.into());
    }
    let node_count = u16::try_from(scenario.cluster.nodes.len()).unwrap_or(u16::MAX);
    let [kinds, at_leader, at_clients] = groups;
    let has_targeted = !at_leader.is_empty() || !at_clients.is_empty();
    Ok(Object::default()
        .with_unless(*from == VirtualTime::ZERO, "from", time(*from))
        .with_unless(until.0 == scenario.duration.0, "until", time(*until))
        .with_unless(*max_nodes_down == node_count.saturating_sub(1) / 2, "max_down", *max_nodes_down)
        .with_unless(*max_nodes_crashed == node_count, "max_crashed", *max_nodes_crashed)
        .with_some("omit", omit.map(ratio))
        .with_unless(kinds.is_empty() && has_targeted, "kinds", kinds)
        .with_unless(at_leader.is_empty(), "at_leader", at_leader)
        .with_unless(at_clients.is_empty(), "at_clients", at_clients)
        .into())
}
