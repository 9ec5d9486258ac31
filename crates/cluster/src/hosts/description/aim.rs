//! Adds the faults that need a host to a random schedule: aimed crashes, stalls, short sends and operator actions.
//!
//! The choices use only the seed and the cluster file, so they suit any server.
//!
//! Some aimed crashes interrupt the recovery from an earlier crash. If all of a seed's faults are aimed, it also gets one crash
//! at a fixed time. The network faults that may reach the clients' links are `cut`, `flapping`, `slow-link` and `lossy`.

use anachron_environment::{Fault, UnsyncedTail};
use anachron_node::Random;
use anachron_scenario::ScheduledFault;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::fault_settings::FaultSettings;
use super::plan::{PlannedFault, first_alternative};
use crate::hosts::{CrashPoint, Effect, ServerState};

/// The points at which crashes are aimed, each as often as it is listed.
const POINTS: [CrashPoint; 10] = {
    use CrashPoint::{Call, Rename, Send, Sync, UnsyncedSend, Write};
    [Call, Write, Write, Sync, Sync, Sync, Rename, Send, UnsyncedSend, UnsyncedSend]
};

/// The points for a crash during recovery, which mostly works on the disk.
const RECOVERY_POINTS: [CrashPoint; 3] = [CrashPoint::Write, CrashPoint::Sync, CrashPoint::Rename];

/// The limits of a stall. Short stalls are frequent and reorder adjacent calls, whereas long ones let whole requests overtake.
const STALL_LIMITS: [VirtualDuration; 3] =
    [VirtualDuration::millis(2), VirtualDuration::millis(20), VirtualDuration::millis(100)];

/// The maximum number of times that one action runs, per minute of a run.
const MAX_ACTIONS_PER_MINUTE: u64 = 24;

pub(super) fn pick<T: Clone>(items: &[T], random: &mut Random) -> T {
    items[usize::try_from(random.below(items.len() as u64)).expect("the index is in range")].clone()
}

fn servers(settings: &FaultSettings) -> Vec<NodeId> {
    (0..settings.servers.len()).map(NodeId::from_index).collect()
}

/// Applies `change` to a fault or, if it targets the leader, to each of its alternatives.
pub(super) fn for_each_alternative(fault: &mut Fault, mut change: impl FnMut(&mut Fault)) {
    match fault {
        Fault::AtLeader(by_leader) => by_leader.iter_mut().for_each(change),
        fault => change(fault),
    }
}

/// Returns stalls for the whole run on all servers, or on one.
pub(super) fn stall(settings: &FaultSettings, random: &mut Random) -> PlannedFault {
    let (all, limit) = (servers(settings), pick(&STALL_LIMITS, random));
    let nodes = if random.below(2) == 0 { vec![pick(&all, random)] } else { all };
    PlannedFault::new(Effect::Stall(limit), &nodes, [VirtualTime::ZERO, VirtualTime(settings.duration.0)])
}

pub(super) fn short_sends(settings: &FaultSettings) -> PlannedFault {
    PlannedFault::new(
        Effect::ShortSends,
        &servers(settings),
        [VirtualTime::ZERO, VirtualTime(settings.duration.0)],
    )
}

/// Returns how often one random action may run.
pub(super) fn action_limit(settings: &FaultSettings) -> u64 {
    (MAX_ACTIONS_PER_MINUTE * settings.duration.0).div_ceil(VirtualDuration::secs(60).0)
}

/// Adds some of the random actions that leave the server running. Half of them start with another fault, so that an aimed crash
/// can interrupt the work that they cause.
pub(super) fn add_actions(faults: &mut Vec<PlannedFault>, settings: &FaultSettings, random: &mut Random) {
    let starts: Vec<(VirtualTime, Vec<NodeId>)> =
        faults.iter().map(|fault| (fault.scheduled.at, fault.scheduled.fault.nodes())).collect();
    let limit = action_limit(settings);
    for action in settings.random_actions(ServerState::Running) {
        let count = if random.below(3) == 0 { 0 } else { 1 + random.below(limit) };
        for _ in 0..count {
            let (at, nodes) = if starts.is_empty() || random.below(2) == 0 {
                (VirtualTime(random.below(settings.duration.0)), Vec::new())
            } else {
                pick(&starts, random)
            };
            let is_one_server = nodes.len() == 1 && nodes[0].index() < settings.servers.len();
            let node = if is_one_server && random.below(2) == 0 {
                nodes[0]
            } else {
                pick(&servers(settings), random)
            };
            faults.push(PlannedFault::new(action.clone(), &[node], [at, at + PlannedFault::ACTION_LENGTH]));
        }
    }
}

/// Aims some of the crashes at system calls, and follows some with a crash during recovery.
pub(super) fn aim_crashes(faults: &mut Vec<PlannedFault>, settings: &FaultSettings, random: &mut Random) {
    // As in swarm testing, each seed concentrates on a few choices.
    let (percent, recovery_percent) = (pick(&[0, 50, 100, 100], random), pick(&[0, 0, 25, 50], random));
    let points = [pick(&POINTS, random), pick(&POINTS, random)];
    for index in 0..faults.len() {
        let PlannedFault {
            scheduled: original @ ScheduledFault { at, until: Some(until), .. },
            effect: None,
        } = faults[index].clone()
        else {
            continue;
        };
        if !matches!(
            first_alternative(&original.fault),
            Fault::Crash { wipe: false, .. } | Fault::Kill { .. }
        ) {
            continue;
        }
        let (downtime, is_aimed) = (until.since(at), random.below(100) < percent);
        let latest = latest_end(faults, index, settings);
        // The time of a restart must be known to aim at the recovery. Which host was the leader is not.
        let repeats =
            random.below(100) < recovery_percent && latest > until && original.fault.downed_node().is_some();
        if repeats {
            let scheduled = ScheduledFault { at: until, until: Some(latest), ..original.clone() };
            faults.push(aimed(scheduled, pick(&RECOVERY_POINTS, random), Some(downtime), random));
        }
        if is_aimed {
            let scheduled = ScheduledFault { until: Some(if repeats { until } else { latest }), ..original };
            faults[index] = aimed(scheduled, pick(&points, random), (!repeats).then_some(downtime), random);
        }
    }
}

/// Adds a crash at a fixed time to a schedule in which every fault waits for a system call, because the servers may never make
/// those calls. It takes the end of the last one's period, so that no more servers are down at once.
pub(super) fn ensure_a_crash(faults: &mut Vec<PlannedFault>) {
    if faults.iter().all(|fault| matches!(fault.effect, Some(Effect::AimedCrash { .. })))
        && let Some(last) =
            faults.iter_mut().map(|fault| &mut fault.scheduled).max_by_key(|fault| fault.until)
        && let Some(until) = last.until
        && let eighth @ 1.. = until.since(last.at).0 / 8
    {
        let scheduled = ScheduledFault { at: VirtualTime(until.0 - eighth), ..last.clone() };
        last.until = Some(VirtualTime(until.0 - 2 * eighth));
        faults.push(PlannedFault { scheduled, effect: None });
    }
}

/// Returns the time up to which a crash may wait for its call. It must not add to the number of servers that are down at once.
fn latest_end(faults: &[PlannedFault], index: usize, settings: &FaultSettings) -> VirtualTime {
    let own = &faults[index].scheduled;
    let (until, nodes) = (own.until.unwrap_or(own.at), own.fault.nodes());
    let conflicts = |other: &&ScheduledFault| {
        other.at >= until
            && matches!(
                first_alternative(&other.fault),
                Fault::Crash { .. } | Fault::Kill { .. } | Fault::Pause { .. }
            )
            && (settings.max_down.is_some() || other.fault.nodes().iter().any(|node| nodes.contains(node)))
    };
    let others = faults.iter().map(|fault| &fault.scheduled).filter(conflicts).map(|other| other.at);
    others.fold(VirtualTime(settings.duration.0).min(until + settings.timeout), VirtualTime::min)
}

fn aimed(
    mut scheduled: ScheduledFault,
    point: CrashPoint,
    downtime: Option<VirtualDuration>,
    random: &mut Random,
) -> PlannedFault {
    let new_tail = pick(
        &[UnsyncedTail::Lose, UnsyncedTail::Lose, UnsyncedTail::Torn, UnsyncedTail::Torn, UnsyncedTail::Any],
        random,
    );
    for_each_alternative(&mut scheduled.fault, |fault| {
        if let Fault::Crash { tail, .. } = fault {
            *tail = new_tail;
        }
    });
    // The distribution is roughly log-uniform.
    let bits = random.below(if point == CrashPoint::Call { 9 } else { 5 });
    let nth = 1 + u32::try_from(random.below(1 << bits)).expect("the number is small");
    PlannedFault { scheduled, effect: Some(Effect::AimedCrash { point, nth, downtime }) }
}
