//! The fault plan.

use anachron_vocabulary::{VirtualDuration, VirtualTime};
use anachron_world::{FaultKind, FaultPlan, PlannedFault};

use super::check::Check;
use super::fields::Object;
use super::names::Names;
use crate::json::{Kind, Node};
use crate::path::Path;
use crate::quantity::{DurationText, RatioText};

pub(crate) fn resolve(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
) -> Option<FaultPlan> {
    let written = check.top("fault_plan")?;
    if !is_object(check, path, written) {
        return None;
    }
    let mut fields = Object::new(check, names, path.clone(), written);
    let [from, until] = ["from", "until"].map(|field| {
        let moment: Option<DurationText> = fields.optional(field);
        moment.map(|moment| VirtualTime(moment.0.0))
    });
    let most = u16::try_from(names.all_nodes().len()).unwrap_or(u16::MAX);
    let [max_nodes_down, max_nodes_crashed] =
        [("max_down", most.saturating_sub(1) / 2), ("max_crashed", most)].map(|(field, default)| {
            let limit = fields.optional(field).unwrap_or(default);
            if limit > most {
                let message = format!("`{field}` is {limit}, but the cluster size is {most}");
                fields.check.error(&path.field(field), message);
            }
            limit
        });
    let written = GROUPS.map(|(field, ..)| fields.unread(field));
    if written.iter().all(Option::is_none) {
        fields.expected(GROUPS[0].0);
    }
    let omit: Option<RatioText> = fields.optional("omit");
    fields.finish();
    check.before_end(&path.field("from"), from.unwrap_or(VirtualTime::ZERO), duration);
    let from = from.unwrap_or(VirtualTime::ZERO);
    if let Some(until) = until {
        check.ends_after(&path.field("until"), from, until, duration);
    }
    let until = until.unwrap_or(VirtualTime(duration.0));
    let mut kinds = Vec::new();
    for ((field, allows, aimed), node) in GROUPS.into_iter().zip(written) {
        let Some(node) = node else { continue };
        let found = self::kinds(check, &path.field(field), names, node, allows);
        kinds.extend(found.into_iter().map(|planned| PlannedFault { kind: aimed(planned.kind), ..planned }));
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

/// A group of kinds: its field, which it allows, and whom they strike.
type Group = (&'static str, fn(&str) -> bool, fn(FaultKind) -> FaultKind);

const GROUPS: [Group; 3] = [
    ("kinds", |name| !FaultKind::OF_CLIENTS.contains(&name), |kind| kind),
    ("at_leader", |name| FaultKind::AT_LEADER.contains(&name), |kind| FaultKind::AtLeader(Box::new(kind))),
    ("at_clients", |name| FaultKind::AT_CLIENTS.contains(&name), |kind| FaultKind::AtClients(Box::new(kind))),
];

/// The kinds of a group in the order in which they are known, whatever their order in the file.
fn kinds<'c>(
    check: &mut Check<'c>,
    path: &Path,
    names: &Names,
    node: &'c Node,
    allows: fn(&str) -> bool,
) -> Vec<PlannedFault> {
    if !is_object(check, path, node) {
        return Vec::new();
    }
    let mut found = Vec::new();
    for (name, read) in FaultKind::KINDS.iter().filter(|(name, _)| allows(name)) {
        let (path, Some(node)) = (path.field(name), node.field(name)) else { continue };
        if !is_object(check, &path, node) {
            continue;
        }
        let mut fields = Object::new(check, names, path, node);
        let mean_interval = fields.positive("every");
        let kind = read(&mut fields);
        let mean_duration =
            if kind.is_momentary() { VirtualDuration::ZERO } else { fields.positive("lasting") };
        fields.finish();
        found.push(PlannedFault { kind, mean_interval, mean_duration });
    }
    let Kind::Object(members) = &node.kind else { return found };
    let known: Vec<&str> =
        FaultKind::KINDS.iter().map(|(name, _)| *name).filter(|name| allows(name)).collect();
    for member in members.iter().filter(|member| !known.contains(&&*member.key)) {
        check.unknown_field(path, member, &known);
    }
    if members.is_empty() {
        check.form(path, "expected at least one fault type");
    }
    found
}

fn is_object(check: &mut Check<'_>, path: &Path, node: &Node) -> bool {
    let is = matches!(node.kind, Kind::Object(_));
    if !is {
        check.form(path, format!("expected an object, found {}", node.describe()));
    }
    is
}
