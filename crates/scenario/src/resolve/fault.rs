//! Resolves scheduled faults.

use anachron_environment::{Distribution, FAULTS, Fault, FaultType, ScheduledFault, TargetType};
use anachron_vocabulary::{Diagnostic, NodeId, VirtualDuration, VirtualTime};
use serde::Deserialize;

use super::context::Context;
use super::fields::{FieldReader, try_decode};
use super::latency;
use super::names::{FOLLOWERS, LEADER, Names};
use crate::json::{Kind, Node};
use crate::path::Path;
use crate::quantity::DurationText;
use crate::raw::LatencyText;
use crate::suggest::join_or;

/// The fields that every fault can have, in addition to the one that names its type.
const COMMON_FIELDS: [&str; 4] = ["at", "until", "lasting", "label"];

pub(crate) fn resolve(
    cx: &mut Context<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
) -> Vec<ScheduledFault> {
    let Some(raw) = cx.root_field("faults") else { return Vec::new() };
    let mut faults = Vec::new();
    for (index, node) in cx.expect_array(path, raw).iter().enumerate() {
        let path = path.index(index);
        if let Some(fault) = resolve_fault(cx, &path, names, duration, node) {
            faults.push((path, fault));
        }
    }
    check_overlapping_crashes(cx, &faults);
    faults.into_iter().map(|(_, fault)| fault).collect()
}

/// Returns the error for an entry that has no fault type, or several `kinds`.
fn not_one_fault_type(kinds: &[&str]) -> Diagnostic {
    if kinds.is_empty() {
        return Diagnostic::new("missing fault type")
            .with_hint(format!("add one of {}", join_or(kind_names())));
    }
    let names = crate::suggest::join(kinds.iter().copied(), "and");
    Diagnostic::new(format!("expected one fault type, found {names}"))
        .with_hint("write a separate fault for each")
}

fn resolve_fault<'c>(
    cx: &mut Context<'c>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    node: &'c Node,
) -> Option<ScheduledFault> {
    let Kind::Object(members) = &node.kind else {
        cx.schema_error(
            path,
            format!("expected an object with `at` and a fault type, found {}", node.describe()),
        );
        return None;
    };
    if node.field("at").is_none() {
        cx.schema_error(path, "missing field `at`");
    }
    let writes = trigger_write_count(cx, path, node);
    let start = if writes.is_some() { Distribution::ZERO } else { start_time(cx, path, node, duration) };
    let label_path = path.field("label");
    let label: Option<String> = node.field("label").and_then(|label| try_decode(cx, &label_path, label));
    if let Some(label) = &label {
        cx.check_not_blank(&label_path, label);
    }
    let mut actions = Vec::new();
    let mut has_unknown_field = false;
    for member in members.iter().filter(|member| !COMMON_FIELDS.contains(&&*member.key)) {
        let Some(fault_type) = FaultType::find(&member.key) else {
            let known: Vec<&str> = COMMON_FIELDS.into_iter().chain(kind_names()).collect();
            cx.unknown_field(path, member, &known);
            has_unknown_field = true;
            continue;
        };
        let (fault, end_field) =
            read_action(cx, &path.field(fault_type.name), names, &member.value, fault_type);
        actions.push((fault_type.name, fault, end_field, &member.value));
    }
    if actions.is_empty() && has_unknown_field {
        return None;
    }
    if actions.len() != 1 {
        let kinds: Vec<&str> = actions.iter().map(|(kind, ..)| *kind).collect();
        cx.schema_error(path, not_one_fault_type(&kinds));
        return None;
    }
    let (kind, fault, end_field, value) = actions.pop()?;
    // A crash ends at its `restart` or, like other faults, at `until`.
    let end_field = end_field.filter(|field| value.field(field).is_some());
    let (end_path, until) = match end_field {
        Some(field) => {
            let path = path.field(kind);
            (path.field(field), time_field(cx, &path, value, field))
        }
        None => (path.field("until"), time_field(cx, path, node, "until")),
    };
    let open_ended = |start: &str| {
        Diagnostic::new(format!("a fault that starts {start} cannot have a fixed end time"))
            .with_hint("use `lasting` instead")
    };
    match (until, &start) {
        (Some(_), _) if writes.is_some() => cx.error(&end_path, open_ended("on a condition")),
        (Some(until), Distribution::Constant(at)) => {
            cx.check_end_time(&end_path, VirtualTime(at.0), until, duration);
        }
        (Some(_), _) => cx.error(&end_path, open_ended("at a random time")),
        (None, _) => {}
    }
    if node.field("until").is_some() {
        if let Some(field) = end_field {
            cx.error(
                &path.field("until"),
                Diagnostic::new(format!("the fault already ends at its `{field}`"))
                    .with_hint("remove `until`"),
            );
        } else if fault.is_instantaneous() {
            cx.schema_error(
                &path.field("until"),
                Diagnostic::new(format!("`{kind}` is instantaneous")).with_hint("remove `until`"),
            );
        }
    }
    let lasting = fault_duration(cx, path, node);
    if lasting.is_some() && (until.is_some() || fault.is_instantaneous()) {
        let reason = if until.is_some() { "already has an end time" } else { "is instantaneous" };
        let message = Diagnostic::new(format!("the fault {reason}")).with_hint("remove `lasting`");
        cx.error(&path.field("lasting"), message);
    }
    let label = label.unwrap_or_else(|| fault.label(&|endpoint| names.name(endpoint)));
    if let Some(writes) = writes {
        let fault = Fault::Acknowledged { writes, lasting, fault: Box::new(fault) };
        return Some(ScheduledFault { at: VirtualTime::ZERO, until: None, fault, label });
    }
    let (at, until, fault) = match (start, lasting) {
        (Distribution::Constant(at), None) => (VirtualTime(at.0), until, fault),
        (Distribution::Constant(at), Some(Distribution::Constant(length))) => {
            let (at, until) = (VirtualTime(at.0), VirtualTime(at.0) + length);
            cx.check_end_time(&path.field("lasting"), at, until, duration);
            (at, Some(until), fault)
        }
        (after, lasting) => {
            (VirtualTime::ZERO, None, Fault::AtRandom { after, lasting, fault: Box::new(fault) })
        }
    };
    Some(ScheduledFault { at, until, fault, label })
}

/// Returns the number of acknowledged writes that trigger the fault, if `at` is a condition such as
/// `{"acknowledged": 3}`.
fn trigger_write_count(cx: &mut Context<'_>, path: &Path, node: &Node) -> Option<u32> {
    let at = node.field("at")?;
    at.field("acknowledged")?;
    let path = path.field("at");
    let Condition { acknowledged } = try_decode(cx, &path, at)?;
    if acknowledged == 0 {
        cx.schema_error(&path.field("acknowledged"), "the number of writes must be at least 1");
    }
    Some(acknowledged.max(1))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Condition {
    acknowledged: u32,
}

/// Returns the distribution of the fault's start time, which is constant for a fixed time.
fn start_time(cx: &mut Context<'_>, path: &Path, node: &Node, duration: VirtualDuration) -> Distribution {
    let at_path = path.field("at");
    let start = match node.field("at") {
        Some(at) if matches!(at.kind, Kind::Object(_)) => {
            try_decode(cx, &at_path, at).map(|LatencyText(at)| at)
        }
        _ => time_field(cx, path, node, "at").map(|at| Distribution::Constant(at.since(VirtualTime::ZERO))),
    };
    let start = start.unwrap_or(Distribution::ZERO);
    latency::validate(cx, &at_path, &start);
    if let Distribution::Constant(latest) | Distribution::Uniform { high: latest, .. } = start {
        cx.check_before_end(&at_path, VirtualTime(latest.0), duration);
    }
    start
}

/// Returns the fault's duration, if it has a `lasting` field.
fn fault_duration(cx: &mut Context<'_>, path: &Path, node: &Node) -> Option<Distribution> {
    let path = path.field("lasting");
    let LatencyText(lasting) = try_decode(cx, &path, node.field("lasting")?)?;
    latency::validate(cx, &path, &lasting);
    if lasting == Distribution::ZERO {
        cx.error(&path, "the duration must be greater than zero");
    }
    Some(lasting)
}

/// Reads the fault's action: the value of the field that names its type, such as `crash`. Also returns the name
/// of the action's own end-time field, if it has one.
///
/// An action that mentions `leader` or `followers` is read once per node, with that node as the leader.
fn read_action<'c>(
    cx: &mut Context<'c>,
    path: &Path,
    names: &Names,
    value: &'c Node,
    fault_type: &FaultType,
) -> (Fault, Option<&'static str>) {
    if fault_type.targets == TargetType::Cluster && !matches!(value.kind, Kind::Object(_)) {
        cx.schema_error(
            path,
            Diagnostic::new("this fault has no targets")
                .with_hint(format!("write `\"{}\": {{}}`", fault_type.name)),
        );
    }
    let read_once = |cx: &mut Context<'c>, names: &Names| {
        let mut reader = FieldReader::new(cx, names, path.clone(), value);
        let fault = (fault_type.scheduled)(&mut reader);
        (fault, reader.finish())
    };
    let has_followers = value.contains_string(FOLLOWERS) && !names.contains(FOLLOWERS);
    if !has_followers && !value.contains_string(LEADER) {
        return read_once(cx, names);
    }
    let nodes = names.all_nodes();
    if has_followers && nodes.len() == 1 {
        cx.error(path, "a cluster of one node has no `followers`");
        return (Fault::Together(Vec::new()), None);
    }
    if nodes.len() > MAX_POSSIBLE_LEADERS {
        let target = if has_followers { FOLLOWERS } else { LEADER };
        let message = format!(
            "a fault can target `{target}` only in a cluster of at most {MAX_POSSIBLE_LEADERS} nodes"
        );
        cx.error(path, message);
        return (Fault::Together(Vec::new()), None);
    }
    let initial_errors = cx.error_count();
    let (mut names, mut end, mut is_valid) = (names.clone(), None, false);
    let mut read_for_leader = |leader| {
        let errors = cx.error_count();
        names.set_leader(leader);
        if has_followers {
            names.set_followers(leader);
        }
        let (fault, end_field) = read_once(cx, &names);
        end = end_field;
        is_valid |= cx.error_count() == errors;
        fault
    };
    let per_leader = nodes.into_iter().map(&mut read_for_leader).collect();
    // `["leader", "n2"]` lists a node twice only if `n2` is the leader. Report errors only if the fault is
    // invalid for every leader. A node that is listed next to `followers` is a mistake, however.
    if is_valid && !has_followers {
        cx.truncate_errors(initial_errors);
    }
    (Fault::AtLeader(per_leader), end)
}

/// The largest cluster in which a fault may target the leader. Such a fault stores one alternative per
/// possible leader.
const MAX_POSSIBLE_LEADERS: usize = 100;

/// Returns the time in `field`, if it is present and valid.
fn time_field(cx: &mut Context<'_>, path: &Path, node: &Node, field: &str) -> Option<VirtualTime> {
    let DurationText(time) = try_decode(cx, &path.field(field), node.field(field)?)?;
    Some(VirtualTime(time.0))
}

fn kind_names() -> impl Iterator<Item = &'static str> {
    FAULTS.iter().map(|fault_type| fault_type.name)
}

/// Checks that no fault crashes a node that is already down. Only crashes of named nodes at fixed times are
/// compared. A node whose process is killed can still lose power.
fn check_overlapping_crashes(cx: &mut Context<'_>, faults: &[(Path, ScheduledFault)]) {
    let crashed_nodes = |fault: &Fault| -> Vec<NodeId> {
        let node = |part| if let &Fault::Crash { node, .. } = part { Some(node) } else { None };
        fault.parts().iter().filter_map(node).collect()
    };
    let mut by_time: Vec<&(Path, ScheduledFault)> = faults.iter().collect();
    anachron_sorted::by_key(&mut by_time, |(_, scheduled)| scheduled.at);

    // For each node, the crash so far that ends last.
    let mut longest = anachron_sorted::SortedMap::<NodeId, &ScheduledFault>::new();
    let end = |crash: &ScheduledFault| crash.until.unwrap_or(anachron_vocabulary::VirtualTime::MAX);
    for (path, later) in by_time {
        let nodes = crashed_nodes(&later.fault);
        if let Some(earlier) =
            nodes.iter().filter_map(|node| longest.get(node)).find(|earlier| later.at < end(earlier))
        {
            cx.error(path, format!("cannot crash a node that has been down since {}", earlier.at));
        }
        for node in nodes {
            if longest.get(&node).is_none_or(|earlier| end(earlier) < end(later)) {
                longest.insert(node, later);
            }
        }
    }
}
