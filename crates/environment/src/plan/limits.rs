//! Removes the random faults that would exceed `max_crashed` or `max_down`. Earlier faults take precedence.

use anachron_vocabulary::{NodeId, VirtualTime};

use super::generate::Candidate;
use super::{FaultPlan, RandomEntry};
use crate::{Fault, FaultEffect, FaultKind, ScheduledFault};

/// Removes the parts of a fault for which `keep` returns `false`.
fn retain_parts(fault: &mut Fault, mut keep: impl FnMut(&Fault) -> bool) {
    let retained: Vec<&Fault> = fault.parts().iter().filter(|part| keep(part)).collect();
    if retained.len() < fault.parts().len() {
        *fault = Fault::together(retained.into_iter().cloned());
    }
}

/// Removes crashes of all but the first `max_crashed` nodes that crash.
pub(super) fn limit_nodes_crashed(plan: &FaultPlan, nodes: u16, candidates: &mut [Candidate]) {
    let limit = usize::from(plan.max_crashed);
    let mut crashed: Vec<NodeId> = Vec::new();
    for Candidate { scheduled, is_limited, .. } in &mut *candidates {
        retain_parts(&mut scheduled.fault, |part| {
            let Some(node) = part.crash_target() else { return true };
            if !crashed.contains(&node) && crashed.len() < limit {
                crashed.push(node);
            }
            *is_limited |= !crashed.contains(&node);
            crashed.contains(&node)
        });
    }
    // A crash that targets the leader may take effect only if the leader is in `crashed`. Fill `crashed` up
    // to the limit with other nodes, so that as few of these crashes as possible are disabled.
    let others: Vec<NodeId> = (0..nodes).map(NodeId).filter(|node| !crashed.contains(node)).collect();
    crashed.extend(others.into_iter().take(limit.saturating_sub(crashed.len())));
    for candidate in candidates {
        let Fault::AtLeader(by_leader) = &mut candidate.scheduled.fault else { continue };
        for fault in by_leader {
            retain_parts(fault, |part| part.crash_target().is_none_or(|node| crashed.contains(&node)));
        }
    }
}

/// A node that is down or paused.
struct Outage {
    /// The node, or `None` for the leader, which is not known yet.
    node: Option<NodeId>,
    until: VirtualTime,
    /// The time until which the node has no power, as opposed to being paused, killed or due to crash at its next write.
    powerless_until: VirtualTime,
}

/// Removes crashes and pauses that would exceed `max_down`, or that cannot strike a node which is already down.
pub(super) fn limit_nodes_down(plan: &FaultPlan, nodes: u16, candidates: &mut [Candidate]) {
    let corruptions: Vec<ScheduledFault> = candidates
        .iter()
        .map(|candidate| &candidate.scheduled)
        .filter(|scheduled| scheduled.fault.any_part(&|part| part.effect() == Some(FaultEffect::Corruption)))
        .cloned()
        .collect();
    let mut outages: Vec<Outage> = Vec::new();
    for Candidate { origin, scheduled, is_limited } in candidates {
        let RandomEntry::Recurring(entry) = &plan.entries[*origin] else { continue };
        let limit = plan.max_down.unwrap_or(entry.default_max_down(nodes));
        // A plan with `omit` thins its faults on purpose, so there any outage may exempt a node.
        let is_unlimited =
            entry.is_unbounded() && limit >= nodes && (entry.omit.is_none() || plan.max_down.is_none());
        // A saved schedule merges the overlapping crashes of a node, which would lose a wipe.
        let may_overlap = entry.scope.is_independent() && entry.kind != FaultKind::Wipe;
        outages.retain(|outage| outage.until > scheduled.at);
        let end = scheduled.until.unwrap_or(VirtualTime::MAX);
        retain_parts(&mut scheduled.fault, |part| {
            let node = match part {
                Fault::AtLeader(_) if part.any_part(&|part| stopped_node(part).is_some()) => None,
                _ if stopped_node(part).is_none() => return true,
                _ => stopped_node(part),
            };
            let is_crash = matches!(part, Fault::Crash { .. });
            let powerless_until = if is_crash { end } else { VirtualTime::ZERO };
            let until = recovery_time(&corruptions, node, end);
            if let Some(outage) = outages.iter_mut().find(|outage| node.is_some() && outage.node == node) {
                let strikes = may_overlap || is_unlimited && outage.powerless_until <= scheduled.at;
                if strikes {
                    outage.until = outage.until.max(until);
                    outage.powerless_until = outage.powerless_until.max(powerless_until);
                }
                return strikes;
            }
            if !is_unlimited && outages.len() >= usize::from(limit) {
                // A limit of all nodes is reached only if the leader counts twice, and the user cannot raise it.
                *is_limited |= limit < nodes;
                return false;
            }
            outages.push(Outage { node, until, powerless_until });
            true
        });
    }
}

fn stopped_node(part: &Fault) -> Option<NodeId> {
    part.node_with(FaultEffect::Pause).or(part.crash_target())
}

/// Returns when a node is up again. If it finds a corrupt record at its restart, it stays down until that is repaired.
fn recovery_time(corruptions: &[ScheduledFault], node: Option<NodeId>, restart: VirtualTime) -> VirtualTime {
    corruptions
        .iter()
        .filter(|corruption| corruption.at <= restart)
        .filter(|corruption| corruption.until.is_none_or(|until| restart < until))
        .filter(|corruption| node.is_none_or(|node| corruption.fault.nodes().contains(&node)))
        .map(|corruption| corruption.until.unwrap_or(VirtualTime::MAX))
        .fold(restart, Ord::max)
}
