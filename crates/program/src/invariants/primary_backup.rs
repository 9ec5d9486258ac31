//! The invariants of primary-backup replication, for nodes that report their primary and their data:
//!
//! ```text
//! @state {"protocol":"primary-backup","primary":"n1","store":{"x":5}}
//! ```

use anachron_environment::{Fault, ScheduledFault};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Endpoint, NodeId, VirtualTime};
use serde_json::Value as Json;

use super::replicas::{Access, Breach, Observations, Rule, Snapshot, abbreviate};

const SINGLE_PRIMARY: Rule = ("Single Primary", "At most one node that is up regards itself as the primary.");
const REPLICATION: Rule = (
    "Replication Before Response",
    "When a response acknowledges or reveals a write, every node that is up has that write or a later one in its `store`.",
);
pub(super) const RULES: [Rule; 2] = [SINGLE_PRIMARY, REPLICATION];

/// Returns the first broken invariant, or the reason why the reports cannot be checked.
pub(super) fn check(observations: &Observations<'_>) -> Result<Option<Breach>, &'static str> {
    let is_written = |(key, value): (&String, &Json)| {
        let is_write = |access: &Access<'_>| access.is_write && access.key == key && access.value == *value;
        observations.accesses.iter().any(is_write)
    };
    let mut has_data = false;
    for snapshot in &observations.snapshots {
        let store = snapshot.state["store"].as_object().ok_or("`store` must be an object")?;
        has_data = has_data || store.iter().any(is_written);
    }
    if !has_data && observations.accesses.iter().any(|access| access.is_write && access.end.is_some()) {
        return Err("`store` never maps a key to a value that a client wrote");
    }
    let breaches = check_primaries(observations).into_iter().chain(check_responses(observations));
    Ok(breaches.min_by_key(|breach| breach.at))
}

/// Returns whether a node is up at `time`. To the others, a node that is isolated for good has crashed.
fn is_up(observations: &Observations<'_>, node: NodeId, time: VirtualTime) -> bool {
    let run = observations.run;
    let stops_node = |scheduled: &ScheduledFault| {
        scheduled.fault.parts().iter().any(|fault| match fault {
            Fault::Isolate { alone } => scheduled.until.is_none() && alone.contains(&Endpoint::Node(node)),
            _ => fault.downed_node() == Some(node),
        })
    };
    let faults = run.run.settled_faults.as_ref().unwrap_or(&run.environment.faults);
    !faults.iter().any(|scheduled| {
        scheduled.at <= time && scheduled.until.is_none_or(|until| time < until) && stops_node(scheduled)
    })
}

fn check_primaries(observations: &Observations<'_>) -> Option<Breach> {
    // The nodes that regard themselves as the primary, and since when.
    let mut primaries: SortedMap<NodeId, VirtualTime> = SortedMap::new();
    for Snapshot { line, state } in &observations.snapshots {
        let name = observations.name(line.node);
        if state["primary"] != name {
            primaries.remove(&line.node);
            continue;
        }
        primaries.entry(line.node).or_insert(line.time);
        primaries.retain(|node, _| is_up(observations, *node, line.time));
        let other = primaries.iter().find(|(node, _)| **node != line.node);
        if let Some((other, since)) = other.filter(|_| primaries.contains_key(&line.node)) {
            let other = observations.name(*other);
            let mut details = observations.describe_step(line);
            details.push(format!("Earlier:  at {since}, {other} became the primary"));
            let summary = format!("{name} becomes the primary while {other} is still up and the primary");
            return Some(Breach {
                rule: SINGLE_PRIMARY,
                at: line.time,
                node: Some(line.node),
                summary,
                details,
            });
        }
    }
    None
}

fn check_responses(observations: &Observations<'_>) -> Option<Breach> {
    let mut snapshots = observations.snapshots.iter().peekable();
    let mut latest: SortedMap<NodeId, &Json> = SortedMap::new();
    for (end, access) in observations.responses() {
        while let Some(snapshot) = snapshots.next_if(|snapshot| snapshot.line.time <= end) {
            latest.insert(snapshot.line.node, &snapshot.state);
        }
        latest.retain(|node, _| is_up(observations, *node, end));
        let is_behind =
            |(_, state): &(&NodeId, &&Json)| is_older(observations, &state["store"][access.key], access, end);
        let Some((behind, _)) = latest.iter().find(is_behind) else { continue };
        let mut details = observations.describe_response_step(access);
        details.extend(latest.iter().map(|(node, state)| {
            let (node, value) = (observations.name(*node), abbreviate(&state["store"][access.key]));
            let primary = state["primary"].as_str().unwrap_or("unknown");
            format!("State:    {node} has {value} for key {}, and its primary is {primary}", access.key)
        }));
        let node = Some(*behind);
        let (response, behind) = (observations.describe(access), observations.name(*behind));
        let summary = format!("{response}, but {behind} is up and does not have that write");
        return Some(Breach { rule: REPLICATION, at: end, node, summary, details });
    }
    None
}

/// Returns whether `stored` is certainly older than the value of `access`: every write of it had completed before any write
/// that `access` may have observed began.
fn is_older(observations: &Observations<'_>, stored: &Json, access: &Access<'_>, end: VirtualTime) -> bool {
    if *stored == access.value {
        return false;
    }
    let writes_of = |value: &Json| -> Vec<&Access<'_>> {
        let is_match = |other: &&Access<'_>| {
            other.is_write && other.key == access.key && other.value == *value && other.call <= end
        };
        observations.accesses.iter().filter(is_match).collect()
    };
    let first_call = || writes_of(&access.value).first().map(|write| write.call);
    let Some(since) = access.is_write.then_some(access.call).or_else(first_call) else { return false };
    let writes = writes_of(stored);
    (stored.is_null() || !writes.is_empty())
        && writes.iter().all(|write| write.end.is_some_and(|end| end < since))
}
