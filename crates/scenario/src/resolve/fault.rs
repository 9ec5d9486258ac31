//! The script of faults.

use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
use anachron_world::{Distribution, Fault, Fields, ScheduledFault};
use serde::Deserialize;

use super::check::Check;
use super::fields::{Object, decoded};
use super::latency;
use super::names::{LEADER, Names};
use crate::json::{Kind, Node};
use crate::nearest::listed;
use crate::path::Path;
use crate::quantity::DurationText;
use crate::written::LatencyText;

/// The fields of a fault beside what it does.
const COMMON: [&str; 4] = ["at", "until", "lasting", "label"];

pub(crate) fn resolve(
    check: &mut Check<'_>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
) -> Vec<ScheduledFault> {
    let Some(written) = check.top("faults") else { return Vec::new() };
    let mut faults = Vec::new();
    for (index, node) in check.items(path, written).iter().enumerate() {
        let path = path.index(index);
        if let Some(fault) = one(check, &path, names, duration, node) {
            faults.push((path, fault));
        }
    }
    crash_once(check, &faults);
    let mut faults: Vec<ScheduledFault> = faults.into_iter().map(|(_, fault)| fault).collect();
    faults.sort_by_key(|fault| fault.at);
    faults
}

fn one<'c>(
    check: &mut Check<'c>,
    path: &Path,
    names: &Names,
    duration: VirtualDuration,
    node: &'c Node,
) -> Option<ScheduledFault> {
    let Kind::Object(members) = &node.kind else {
        check.form(path, format!("expected an object with `at` and a fault type, found {}", node.describe()));
        return None;
    };
    if node.field("at").is_none() {
        check.form(path, "missing field `at`");
    }
    let writes = acknowledged(check, path, node);
    let begins = if writes.is_some() { Distribution::ZERO } else { beginning(check, path, node, duration) };
    let label_path = path.field("label");
    let label: Option<String> = node.field("label").and_then(|label| decoded(check, &label_path, label));
    if let Some(label) = &label {
        check.not_blank(&label_path, label);
    }
    let mut found = Vec::new();
    let mut has_unknown_field = false;
    for member in members.iter().filter(|member| !COMMON.contains(&&*member.key)) {
        let Some((kind, read)) = Fault::KINDS.iter().find(|(kind, _)| *kind == member.key) else {
            let known: Vec<&str> = COMMON.into_iter().chain(kinds()).collect();
            check.unknown_field(path, member, &known);
            has_unknown_field = true;
            continue;
        };
        let (fault, end) = action(check, &path.field(kind), names, &member.value, *read);
        found.push((*kind, fault, end, &member.value));
    }
    if found.is_empty() && has_unknown_field {
        return None;
    }
    if found.len() != 1 {
        let message = if found.is_empty() {
            format!("missing fault type\nhint: add one of {}", listed(kinds()))
        } else {
            let names = listed(found.iter().map(|(kind, ..)| *kind)).replace(" or ", " and ");
            format!("expected one fault type, found {names}\nhint: write a separate fault for each")
        };
        check.form(path, message);
        return None;
    }
    let (kind, fault, end, value) = found.pop()?;
    let (end_path, until) = match end {
        Some(field) => {
            let path = path.field(kind);
            (path.field(field), moment(check, &path, value, field))
        }
        None => (path.field("until"), moment(check, path, node, "until")),
    };
    match (until, &begins) {
        (Some(_), _) if writes.is_some() => {
            check.error(&end_path, "a fault that starts on a condition cannot have a fixed end time\nhint: use `lasting` instead");
        }
        (Some(until), Distribution::Constant(at)) => {
            check.ends_after(&end_path, VirtualTime(at.0), until, duration);
        }
        (Some(_), _) => {
            check.error(
                &end_path,
                "a fault that starts at a random time cannot have a fixed end time\nhint: use `lasting` instead",
            );
        }
        (None, _) => {}
    }
    if node.field("until").is_some() {
        if let Some(field) = end {
            let example = format!("\"{kind}\": {{\"nodes\": …, \"{field}\": \"80ms\"}}");
            check.form(
                &path.field("until"),
                format!("`until` cannot be used with `{kind}`\nhint: use `lasting`, or `{example}`"),
            );
        } else if fault.is_momentary() {
            check.form(&path.field("until"), format!("`{kind}` is instantaneous\nhint: remove `until`"));
        }
    }
    let lasting = length(check, path, node);
    if lasting.is_some() && (until.is_some() || fault.is_momentary()) {
        let reason = if until.is_some() { "already has an end time" } else { "is instantaneous" };
        let message = format!("the fault {reason}\nhint: remove `lasting`");
        check.error(&path.field("lasting"), message);
    }
    let label = label.unwrap_or_else(|| fault.label(&|end| names.name(end)));
    if let Some(writes) = writes {
        let fault = Fault::Acknowledged { writes, lasting, fault: Box::new(fault) };
        return Some(ScheduledFault { at: VirtualTime::ZERO, until: None, fault, label });
    }
    let (at, until, fault) = match (begins, lasting) {
        (Distribution::Constant(at), None) => (VirtualTime(at.0), until, fault),
        (Distribution::Constant(at), Some(Distribution::Constant(length))) => {
            let (at, until) = (VirtualTime(at.0), VirtualTime(at.0) + length);
            check.ends_after(&path.field("lasting"), at, until, duration);
            (at, Some(until), fault)
        }
        (after, lasting) => {
            (VirtualTime::ZERO, None, Fault::AtRandom { after, lasting, fault: Box::new(fault) })
        }
    };
    Some(ScheduledFault { at, until, fault, label })
}

/// How many acknowledged writes a fault waits for, if it does: `{"acknowledged": 3}` in the place of a time.
fn acknowledged(check: &mut Check<'_>, path: &Path, node: &Node) -> Option<u32> {
    let at = node.field("at")?;
    at.field("acknowledged")?;
    let path = path.field("at");
    let Condition { acknowledged } = decoded(check, &path, at)?;
    if acknowledged == 0 {
        check.form(&path.field("acknowledged"), "the number of writes must be at least 1");
    }
    Some(acknowledged.max(1))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Condition {
    acknowledged: u32,
}

/// When a fault begins: a time, or the distribution that it is drawn from.
fn beginning(check: &mut Check<'_>, path: &Path, node: &Node, duration: VirtualDuration) -> Distribution {
    let at_path = path.field("at");
    let earliest = match node.field("at") {
        Some(at) if matches!(at.kind, Kind::Object(_)) => {
            let Some(LatencyText(at)) = decoded(check, &at_path, at) else { return Distribution::ZERO };
            latency::check(check, &at_path, &at);
            if !matches!(at, Distribution::Constant(_)) {
                if let Distribution::Uniform { high, .. } = at {
                    check.before_end(&at_path, VirtualTime(high.0), duration);
                }
                return at;
            }
            at
        }
        _ => Distribution::Constant(
            moment(check, path, node, "at").unwrap_or(VirtualTime::ZERO).since(VirtualTime::ZERO),
        ),
    };
    if let Distribution::Constant(at) = earliest {
        check.before_end(&at_path, VirtualTime(at.0), duration);
    }
    earliest
}

/// How long a fault lasts, if it says so.
fn length(check: &mut Check<'_>, path: &Path, node: &Node) -> Option<Distribution> {
    let path = path.field("lasting");
    let LatencyText(lasting) = decoded(check, &path, node.field("lasting")?)?;
    latency::check(check, &path, &lasting);
    if lasting == Distribution::ZERO {
        check.error(&path, "the duration must be greater than zero");
    }
    Some(lasting)
}

/// What a fault does, and the field of its own that says when it ends.
fn action<'c>(
    check: &mut Check<'c>,
    path: &Path,
    names: &Names,
    value: &'c Node,
    read: fn(&mut dyn Fields) -> Fault,
) -> (Fault, Option<&'static str>) {
    let once = |check: &mut Check<'c>, names: &Names| {
        let mut object = Object::new(check, names, path.clone(), value);
        let fault = read(&mut object);
        (fault, object.finish())
    };
    if !value.mentions(LEADER) {
        return once(check, names);
    }
    let nodes = names.all_nodes();
    if nodes.len() > MOST_THAT_MAY_LEAD {
        let message =
            format!("a fault can target `leader` only in a cluster of at most {MOST_THAT_MAY_LEAD} nodes");
        check.error(path, message);
        return (Fault::Together(Vec::new()), None);
    }
    let before = check.count();
    let (mut names, mut end, mut is_right) = (names.clone(), None, false);
    let mut led_by = |leader| {
        let noted = check.count();
        names.lead(leader);
        let (fault, its_end) = once(check, &names);
        end = its_end;
        is_right |= check.count() == noted;
        fault
    };
    let each = nodes.into_iter().map(&mut led_by).collect();
    // `["leader", "n2"]` names a node twice only while `n2` leads, which is no mistake.
    if is_right {
        check.forget_after(before);
    }
    (Fault::AtLeader(each), end)
}

/// A fault at the leader holds what happens for each node that may be it.
const MOST_THAT_MAY_LEAD: usize = 100;

/// A moment that a field names, if it is there.
fn moment(check: &mut Check<'_>, path: &Path, node: &Node, field: &str) -> Option<VirtualTime> {
    let DurationText(moment) = decoded(check, &path.field(field), node.field(field)?)?;
    Some(VirtualTime(moment.0))
}

fn kinds() -> impl Iterator<Item = &'static str> {
    Fault::KINDS.iter().map(|(kind, _)| *kind)
}

/// A node that is down can't crash.
fn crash_once(check: &mut Check<'_>, faults: &[(Path, ScheduledFault)]) {
    let down_by = |fault: &Fault| -> Vec<NodeId> {
        let node = |part: &Fault| if let Fault::Crash { node, .. } = part { Some(*node) } else { None };
        fault.parts().iter().filter_map(node).collect()
    };
    let crashes: Vec<(&Path, &ScheduledFault, Vec<NodeId>)> =
        faults.iter().map(|(path, scheduled)| (path, scheduled, down_by(&scheduled.fault))).collect();
    for (index, (path, later, nodes)) in crashes.iter().enumerate() {
        for (other, (_, earlier, down)) in crashes.iter().enumerate() {
            let first = (earlier.at, other) < (later.at, index);
            let still_down = earlier.until.is_none_or(|until| later.at < until);
            if first && still_down && nodes.iter().any(|node| down.contains(node)) {
                check.error(path, format!("cannot crash a node that has been down since {}", earlier.at));
            }
        }
    }
}
