//! Adds file corruption to a random schedule. It affects only a minority of the servers, which a replicated system should survive.
//!
//! Servers without `count` form one group if there is no other, and one of them is damaged. If the schedule corrupts, wipes or
//! removes hosts, random corruption uses only those. A damaged server that exits or is killed for looping stays down until
//! another fault restarts it.

use anachron_environment::Fault;
use anachron_node::Random;
use anachron_scenario::ScheduledFault;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::aim::pick;
use super::fault_settings::{FaultSettings, FaultType};
use super::plan::{PlannedFault, first_alternative};
use crate::hosts::{Effect, ServerState};

/// The ID of the random stream that chooses the servers.
const STREAM: u64 = 0x636f_7272_7570_7400;

/// The times for which a damaged server may stay down.
const DOWNTIMES: [VirtualDuration; 3] =
    [VirtualDuration::millis(10), VirtualDuration::millis(200), VirtualDuration::secs(2)];

/// Returns whether a fault damages or wipes a server's disk, or removes the server.
fn loses_data(fault: &PlannedFault) -> bool {
    let is_wipe = |part: &Fault| matches!(part, Fault::Crash { wipe: true, .. });
    matches!(fault.effect, Some(Effect::Corrupt { .. } | Effect::Action { server: ServerState::Removed, .. }))
        || first_alternative(&fault.scheduled.fault).parts().iter().any(is_wipe)
}

/// Returns the servers that random faults may damage. They depend only on the seed, so all branches of a run agree.
fn victims(settings: &FaultSettings, seed: u64) -> Vec<NodeId> {
    let losses: Vec<&Fault> = settings
        .schedule
        .iter()
        .filter(|fault| loses_data(fault))
        .map(|fault| &fault.scheduled.fault)
        .collect();
    // Any server may be the leader, so no choice is sure to leave a majority intact.
    if losses.iter().any(|fault| matches!(fault, Fault::AtLeader(_))) {
        return Vec::new();
    } else if !losses.is_empty() {
        return losses.into_iter().flat_map(Fault::nodes).collect();
    }
    // Replicas that have different commands each have a table of their own. Any three of those hosts may be the replicas.
    let count = settings.servers.len();
    let groups: Vec<(usize, usize)> = if settings.group_sizes.len() == count {
        vec![(count, usize::from(count >= 3))]
    } else {
        settings.group_sizes.iter().map(|&size| (size, (size - 1) / 2)).collect()
    };
    let (mut random, mut victims) = (Random::new(seed, STREAM), Vec::new());
    let mut nodes = (0..count).map(NodeId::from_index);
    for (size, minority) in groups {
        let mut rest: Vec<NodeId> = nodes.by_ref().take(size).collect();
        for _ in 0..minority {
            victims.push(pick(&rest, &mut random));
            rest.retain(|node| !victims.contains(node));
        }
    }
    victims
}

/// Returns whether the file asks for random corruption, but has no server that may be damaged.
pub(super) fn is_impossible(settings: &FaultSettings) -> bool {
    settings.types.iter().any(|fault_type| matches!(fault_type, FaultType::Corruption(_)))
        && victims(settings, 0).is_empty()
}

pub(super) fn add(faults: &mut Vec<PlannedFault>, settings: &FaultSettings, seed: u64, random: &mut Random) {
    let damage = |fault_type: &FaultType| {
        if let FaultType::Corruption(damage) = fault_type { Some(*damage) } else { None }
    };
    let damages: Vec<_> = settings.types.iter().filter_map(damage).collect();
    let victims = if damages.is_empty() { Vec::new() } else { victims(settings, seed) };
    if victims.is_empty() {
        return;
    }
    let end = settings.duration.0;
    for _ in 0..random.below(4) {
        // At the start, there is little data to lose.
        let at = VirtualTime(end / 5 + random.below(end - end / 5));
        let until = Some(VirtualTime(end).min(at + pick(&DOWNTIMES, random)));
        let fault = Fault::Kill { node: pick(&victims, random) };
        let effect = Effect::Corrupt {
            damage: pick(&damages, random),
            file: String::new(),
            choice: random.below(1_000_000),
        };
        let fault = PlannedFault {
            scheduled: ScheduledFault { at, until, fault, label: String::new() },
            effect: Some(effect),
        };
        if fault.fits(faults, settings.max_down) {
            faults.push(fault);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::super::ClusterFile;

    #[test]
    fn scheduled_losses_count_against_the_minority() {
        let parse = |fault: &str| {
            let text = format!(
                "faults = ['corruption']\nschedule = [{{ at = '1s', {fault} }}]\nclients.run = ''\n\
                 actions.remove = {{ run = '', server = 'removed' }}\nservers.db = {{ count = 3, run = '' }}"
            );
            ClusterFile::parse(&text, Path::new("/"))
        };
        assert!(parse("corrupt = 'leader'").is_err());
        for fault in ["corrupt = 'db2'", "action = 'remove', host = 'db2'"] {
            let file = parse(fault).unwrap();
            let faults = (0..80).step_by(4).flat_map(|seed| file.plan(seed).faults);
            let damaged: BTreeSet<_> = faults.flat_map(|fault| fault.scheduled.fault.nodes()).collect();
            assert_eq!(damaged.iter().map(|node| node.index()).collect::<Vec<_>>(), [1], "{fault}");
        }
    }

    #[test]
    fn only_a_minority_of_each_group_is_damaged() {
        let parse = |servers: &str| {
            ClusterFile::parse(
                &format!("faults = ['corruption']\nschedule = []\nclients.run = ''\n{servers}"),
                Path::new("/"),
            )
        };
        let file =
            parse("servers.db = { count = 5, run = '' }\nservers.proxy = { count = 2, run = '' }").unwrap();
        let mut all = BTreeSet::new();
        for seed in (0..160).step_by(4) {
            let damaged: BTreeSet<_> =
                file.plan(seed).faults.iter().flat_map(|fault| fault.scheduled.fault.nodes()).collect();
            assert!((1..=2).contains(&damaged.len()), "{seed}");
            all.extend(damaged.iter().map(|node| node.index()));
        }
        assert_eq!(Vec::from_iter(all), [0, 1, 2, 3, 4]);
        assert!(parse("servers.db = { count = 2, run = '' }").is_err());

        let shards =
            parse("servers.s1 = { count = 3, run = '' }\nservers.s2 = { count = 3, run = '' }").unwrap();
        for seed in 0..40 {
            let groups: Vec<_> =
                super::victims(&shards.faults, seed).iter().map(|node| node.index() / 3).collect();
            assert_eq!(groups, [0, 1]);
        }
    }
}
