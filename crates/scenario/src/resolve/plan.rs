//! Resolves the fault plan, from which random faults are generated.

use anachron_environment::{
    Distribution, FAULTS, FaultPlan, FaultType, Fields as _, Interval, RandomEntry, RecurringFault, Scope,
};
use anachron_vocabulary::{Diagnostic, NodeId, Ratio, VirtualDuration, VirtualTime};

use super::context::Context;
use super::fields::FieldReader;
use super::names::Names;
use crate::json::{Kind, Node};
use crate::path::Path;
use crate::quantity::{DurationText, RatioText};
use crate::raw;

/// Resolves `fault_plan`, and the fields of `cluster` that give each seed other clocks.
pub(crate) fn resolve(
    cx: &mut Context<'_>,
    names: &Names,
    cluster: &raw::Cluster,
    duration: VirtualDuration,
) -> FaultPlan {
    let root = Path::default();
    let path = root.field("fault_plan");
    let mut faults = resolve_plan(cx, &path, names, duration)
        .unwrap_or(FaultPlan { max_down: Some(0), ..FaultPlan::default() });
    if cluster.regions.is_empty() && faults.recurring().any(|fault| fault.scope == Scope::PerRegion) {
        let message =
            Diagnostic::new("the cluster has no regions").with_hint("define them in `cluster.regions`");
        cx.error(&path.field(Scope::PerRegion.field()), message);
    }
    if let Some(max) = cluster.clock_skew.filter(|max| max.0 != VirtualDuration::ZERO) {
        faults.entries.push(RandomEntry::ClockSkew(max.0));
    }
    if let Some(max_ppm) = cluster.clock_drift_ppm.filter(|&max_ppm| max_ppm != 0) {
        cx.check_range(&root.field("cluster").field("clock_drift_ppm"), max_ppm, 0, 999_999);
        faults.entries.push(RandomEntry::ClockDrift { max_ppm: max_ppm.unsigned_abs() });
    }
    faults.normalize(u16::try_from(names.all_nodes().len()).unwrap_or(u16::MAX));
    faults
}

fn resolve_plan(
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
    let [max_down, max_crashed] = ["max_down", "max_crashed"].map(|field| {
        let limit: u16 = fields.optional(field)?;
        if limit > node_count {
            let message = format!("`{field}` is {limit}, but the cluster size is {node_count}");
            fields.cx.error(&path.field(field), message);
        }
        Some(limit)
    });
    let entries = resolve_groups(fields, path, names);
    let from = from.unwrap_or(VirtualTime::ZERO);
    cx.check_before_end(&path.field("from"), from, duration);
    if let Some(until) = until {
        cx.check_end_time(&path.field("until"), from, until, duration);
    }
    let until = until.unwrap_or(VirtualTime(duration.0));
    Some(FaultPlan { entries, from, until, max_down, max_crashed: max_crashed.unwrap_or(node_count) })
}

/// Resolves the entries of all groups, in the order of `Scope::ALL` and `FAULTS`, regardless of their order in the file.
fn resolve_groups(mut plan: FieldReader<'_, '_>, path: &Path, names: &Names) -> Vec<RandomEntry> {
    let groups = Scope::ALL.map(|scope| plan.optional_node(scope.field()));
    if groups.iter().all(Option::is_none) {
        plan.required_node(Scope::Any.field());
    }
    let omit = plan.optional("omit").map(|RatioText(probability)| probability);
    let mut entries = Vec::new();
    for (scope, group) in Scope::ALL.into_iter().zip(groups) {
        let path = path.field(scope.field());
        let Some(group) = group.filter(|group| expect_object(plan.cx, &path, group)) else { continue };
        let types = || FAULTS.iter().filter(|fault_type| fault_type.scopes.contains(&scope));
        for fault_type in types() {
            let path = path.field(fault_type.name);
            if let Some(node) =
                group.field(fault_type.name).filter(|node| expect_object(plan.cx, &path, node))
            {
                let fields = FieldReader::new(plan.cx, names, path, node);
                entries.push(RandomEntry::Recurring(resolve_entry(fields, fault_type, scope, omit)));
            }
        }
        let Kind::Object(members) = &group.kind else { continue };
        let known: Vec<&str> = types().map(|fault_type| fault_type.name).collect();
        for member in members.iter().filter(|member| !known.contains(&&*member.key)) {
            plan.cx.unknown_field(&path, member, &known);
        }
        if members.is_empty() {
            plan.cx.schema_error(&path, "expected at least one fault type");
        }
    }
    plan.finish();
    entries
}

fn resolve_entry(
    mut fields: FieldReader<'_, '_>,
    fault_type: &FaultType,
    scope: Scope,
    omit: Option<Ratio>,
) -> RecurringFault {
    let interval = if fields.optional_node("uptime").is_some() {
        if fields.optional_node("every").is_some() {
            fields.wrong(
                "every",
                Diagnostic::new("`every` cannot be used with `uptime`").with_hint("remove one of them"),
            );
        }
        Interval::Uptime(random_time(&mut fields, "uptime"))
    } else {
        Interval::Every(random_time(&mut fields, "every"))
    };
    let kind = (fault_type.random)(&mut fields);
    let lasting = if fault_type.is_instantaneous {
        Distribution::Exponential { mean: VirtualDuration::ZERO }
    } else {
        random_time(&mut fields, "lasting")
    };
    let nodes = eligible_nodes(&mut fields, fault_type, scope);
    fields.finish();
    RecurringFault { kind, scope, nodes, interval, lasting, omit }
}

/// Reads a distribution, or the mean of an exponential one.
fn random_time(fields: &mut FieldReader<'_, '_>, field: &'static str) -> Distribution {
    if !fields.optional_node(field).is_some_and(|node| matches!(node.kind, Kind::Object(_))) {
        return Distribution::Exponential { mean: fields.duration(field) };
    }
    let errors = fields.cx.error_count();
    let distribution = fields.distribution(field);
    if fields.cx.error_count() == errors && distribution.mean() <= 0.0 {
        fields.wrong("", format!("`{field}` must be greater than zero").into());
    }
    distribution
}

fn eligible_nodes(
    fields: &mut FieldReader<'_, '_>,
    fault_type: &FaultType,
    scope: Scope,
) -> Option<Vec<NodeId>> {
    fields.optional_node("nodes")?;
    // The types that can be aimed at the leader are those that single out one node.
    let picks_node = scope == Scope::Any && fault_type.scopes.contains(&Scope::Leader);
    if !picks_node && !scope.is_independent() {
        fields.wrong(
            "",
            Diagnostic::new("this fault does not choose one node at random").with_hint("remove `nodes`"),
        );
    }
    Some(fields.nodes())
}

fn expect_object(cx: &mut Context<'_>, path: &Path, node: &Node) -> bool {
    let is_object = matches!(node.kind, Kind::Object(_));
    if !is_object {
        cx.schema_error(path, format!("expected an object, found {}", node.describe()));
    }
    is_object
}
