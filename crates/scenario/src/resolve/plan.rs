//! Resolves the fault plan, from which random faults are generated.

use anachron_vocabulary::{VirtualDuration, VirtualTime};
use anachron_world::{FaultKind, FaultPlan, PlannedFault};

use super::context::Context;
use super::fields::FieldReader;
use super::names::Names;
use crate::json::{Kind, Node};
use crate::path::Path;
use crate::quantity::{DurationText, RatioText};

pub(crate) fn resolve(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
) -> Option<FaultPlan> {
    let raw = cx.root_field("fault_plan")?;
    if !expect_object(cx, path, raw) {
        return None;
    }
    let mut fields = FieldReader::new(cx, names, path.clone(), raw);
    let [from, until] = ["from", "until"].map(|field| {
        let time: Option<DurationText> = fields.optional(field);
        time.map(|time| VirtualTime(time.0.0))
    });
    let node_count = u16::try_from(names.all_nodes().len()).unwrap_or(u16::MAX);
    let [max_nodes_down, max_nodes_crashed] =
        [("max_down", node_count.saturating_sub(1) / 2), ("max_crashed", node_count)].map(
            |(field, default)| {
                let limit = fields.optional(field).unwrap_or(default);
                if limit > node_count {
                    let message = format!("`{field}` is {limit}, but the cluster size is {node_count}");
                    fields.cx.error(&path.field(field), message);
                }
                limit
            },
        );
    let raw = GROUPS.map(|(field, ..)| fields.optional_node(field));
    if raw.iter().all(Option::is_none) {
        fields.required_node(GROUPS[0].0);
    }
    let omit: Option<RatioText> = fields.optional("omit");
    fields.finish();
    cx.check_before_end(&path.field("from"), from.unwrap_or(VirtualTime::ZERO), duration);
    let from = from.unwrap_or(VirtualTime::ZERO);
    if let Some(until) = until {
        cx.check_end_time(&path.field("until"), from, until, duration);
    }
    let until = until.unwrap_or(VirtualTime(duration.0));
    let mut kinds = Vec::new();
    for ((field, allows, with_target), node) in GROUPS.into_iter().zip(raw) {
        let Some(node) = node else { continue };
        let faults = self::resolve_kinds(cx, &path.field(field), names, node, allows);
        kinds.extend(
            faults.into_iter().map(|planned| PlannedFault { kind: with_target(planned.kind), ..planned }),
        );
    }
    if let Some(RatioText(omit)) = omit {
        let sometimes = |kind| FaultKind::Sometimes(omit, Box::new(kind));
        kinds = kinds
            .into_iter()
            .map(|planned| PlannedFault { kind: sometimes(planned.kind), ..planned })
            .collect();
    }
    Some(FaultPlan { kinds, from, until, max_nodes_down, max_nodes_crashed })
}

/// A group of fault kinds: its field name, a predicate for the kinds it allows, and a function that applies
/// the group's target (the leader or the clients), if it has one, to a kind.
type Group = (&'static str, fn(&str) -> bool, fn(FaultKind) -> FaultKind);

const GROUPS: [Group; 3] = [
    ("kinds", |name| !FaultKind::CLIENT_ONLY.contains(&name), |kind| kind),
    ("at_leader", |name| FaultKind::AT_LEADER.contains(&name), |kind| FaultKind::AtLeader(Box::new(kind))),
    ("at_clients", |name| FaultKind::AT_CLIENTS.contains(&name), |kind| FaultKind::AtClients(Box::new(kind))),
];

/// Resolves the fault kinds of a group. They are returned in the order of `FaultKind::KINDS`, regardless of
/// their order in the file.
fn resolve_kinds<'c>(
    cx: &mut Context<'c>,
    path: &Path,
    names: &Names,
    node: &'c Node,
    allows: fn(&str) -> bool,
) -> Vec<PlannedFault> {
    if !expect_object(cx, path, node) {
        return Vec::new();
    }
    let mut faults = Vec::new();
    for (name, read) in FaultKind::KINDS.iter().filter(|(name, _)| allows(name)) {
        let (path, Some(node)) = (path.field(name), node.field(name)) else { continue };
        if !expect_object(cx, &path, node) {
            continue;
        }
        let mut fields = FieldReader::new(cx, names, path, node);
        let mean_interval = fields.positive_duration("every");
        let kind = read(&mut fields);
        let mean_duration =
            if kind.is_instantaneous() { VirtualDuration::ZERO } else { fields.positive_duration("lasting") };
        fields.finish();
        faults.push(PlannedFault { kind, mean_interval, mean_duration });
    }
    let Kind::Object(members) = &node.kind else { return faults };
    let known: Vec<&str> =
        FaultKind::KINDS.iter().map(|(name, _)| *name).filter(|name| allows(name)).collect();
    for member in members.iter().filter(|member| !known.contains(&&*member.key)) {
        cx.unknown_field(path, member, &known);
    }
    if members.is_empty() {
        cx.schema_error(path, "expected at least one fault type");
    }
    faults
}

fn expect_object(cx: &mut Context<'_>, path: &Path, node: &Node) -> bool {
    let is_object = matches!(node.kind, Kind::Object(_));
    if !is_object {
        cx.schema_error(path, format!("expected an object, found {}", node.describe()));
    }
    is_object
}
