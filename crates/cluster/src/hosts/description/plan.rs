//! The fault plan of one run: a scenario, and the effects that replace some of its faults.

use anachron_environment::Fault;
use anachron_scenario::{Scenario, ScheduledFault};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::schedule::default_label;
use crate::hosts::{CrashPoint, Damage, Effect, Outcome, ServerState};

/// The names of the points at which a crash can be aimed, and their descriptions in labels.
pub(super) const CRASH_POINTS: [(&str, CrashPoint, &str); 6] = [
    ("call", CrashPoint::Call, "after a system call"),
    ("write", CrashPoint::Write, "before a write"),
    ("sync", CrashPoint::Sync, "during a sync"),
    ("rename", CrashPoint::Rename, "after changing a directory"),
    ("send", CrashPoint::Send, "after a send"),
    ("unsynced-send", CrashPoint::UnsyncedSend, "after a send with unsynced data"),
];

/// The names of the types of file corruption.
pub(super) const DAMAGES: [(&str, Damage); 3] =
    [("bit-flip", Damage::BitFlip), ("truncation", Damage::Truncation), ("stale-block", Damage::StaleBlock)];

/// Returns the name by which a cluster file asks for a type of corruption.
pub(crate) fn damage_name(damage: Damage) -> &'static str {
    DAMAGES.iter().find(|(_, other)| *other == damage).unwrap_or(&DAMAGES[0]).0
}

/// Returns a fault or, if it targets the leader, its first alternative.
pub(super) fn first_alternative(fault: &Fault) -> &Fault {
    if let Fault::AtLeader(by_leader) = fault { &by_leader[0] } else { fault }
}

/// A fault of a cluster. If it has an effect other than an aimed crash or corruption, `scheduled` is a pause that supplies only the times and
/// the targets.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct PlannedFault {
    pub(super) scheduled: ScheduledFault,
    pub(super) effect: Option<Effect>,
}

impl PlannedFault {
    /// The nominal length of an action, which lasts until its command exits.
    pub(super) const ACTION_LENGTH: VirtualDuration = VirtualDuration(1);

    pub(super) fn new(effect: Effect, nodes: &[NodeId], [at, until]: [VirtualTime; 2]) -> Self {
        let fault = Fault::together(nodes.iter().map(|&node| Fault::Pause { node }));
        Self {
            scheduled: ScheduledFault { at, until: Some(until), fault, label: String::new() },
            effect: Some(effect),
        }
    }

    /// Returns whether a fault at the leader has found no leader, or only the link from the leader to itself. A file cannot have it.
    pub(super) fn is_empty(&self) -> bool {
        self.scheduled.fault.parts().iter().all(|part| match part {
            Fault::Cut { from, to }
            | Fault::Flapping { from, to, .. }
            | Fault::Slow { from, to, .. }
            | Fault::Lossy { from, to, .. } => from.len() == 1 && from == to,
            _ => false,
        })
    }

    /// Changes the start, and keeps the length.
    pub(super) fn move_to(&mut self, at: VirtualTime) {
        let scheduled = &mut self.scheduled;
        scheduled.until = scheduled.until.map(|until| at + until.since(scheduled.at));
        scheduled.at = at;
    }

    /// Sets the length, if this is an action.
    pub(super) fn set_action_length(&mut self, length: VirtualDuration) {
        if matches!(self.effect, Some(Effect::Action { .. })) {
            self.scheduled.until = Some(self.scheduled.at + length);
        }
    }

    /// Returns whether adding this fault to others neither ends a server that has been ended already, nor exceeds `max_down`.
    pub(super) fn fits(&self, faults: &[Self], max_down: Option<u16>) -> bool {
        let overlaps = |other: &&Self| {
            Some(other.scheduled.at) < self.scheduled.until && Some(self.scheduled.at) < other.scheduled.until
        };
        let own = self.outages();
        let others: Vec<_> = faults.iter().filter(overlaps).flat_map(Self::outages).collect();
        let down: SortedSet<NodeId> = own.iter().chain(&others).map(|(node, _)| *node).collect();
        own.is_empty()
            || !own.iter().any(|outage| outage.1 && others.contains(outage))
                && max_down.is_none_or(|limit| down.len() <= limit.into())
    }

    /// Returns the servers that the fault may take down, and for each whether it ends the server's processes.
    fn outages(&self) -> Vec<(NodeId, bool)> {
        let outage = |part: &Fault| match (part, &self.effect) {
            (&(Fault::Crash { node, .. } | Fault::Kill { node }), _)
            | (
                &Fault::Pause { node },
                Some(Effect::Stop | Effect::Action { server: ServerState::Stopped, .. }),
            ) => Some((node, true)),
            (&(Fault::Pause { node } | Fault::FailingWrite { node } | Fault::DiskFull { node }), None) => {
                Some((node, false))
            }
            _ => None,
        };
        self.scheduled.fault.parts().iter().filter_map(outage).collect()
    }

    /// Returns the label. For a crash, it distinguishes a kill, a power loss and a lost disk.
    pub(super) fn label(&self, hosts: &[String]) -> String {
        let ScheduledFault { fault, label, .. } = &self.scheduled;
        let names = || fault.nodes().iter().map(|node| &*hosts[node.index()]).collect::<Vec<_>>().join(" ");
        let describe_crash = |part: &Fault| {
            Some(match part {
                Fault::Crash { node, wipe: true, .. } => format!("{} loses its disk", hosts[node.index()]),
                Fault::Kill { node } => format!("{} killed", hosts[node.index()]),
                Fault::Crash { node, .. } => format!("{} loses power", hosts[node.index()]),
                _ => return None,
            })
        };
        let crashes = fault
            .parts()
            .iter()
            .map(describe_crash)
            .collect::<Option<Vec<_>>>()
            .map(|crashes| crashes.join(", "));
        match (&self.effect, crashes) {
            (Some(Effect::AimedCrash { point, .. }), Some(crash)) => {
                let (.., description) =
                    CRASH_POINTS.iter().find(|(_, other, _)| other == point).unwrap_or(&CRASH_POINTS[0]);
                format!("{crash} {description}")
            }
            (Some(Effect::Stall(limit)), _) => format!("threads of {} stall for up to {limit}", names()),
            (Some(Effect::ShortSends), _) => format!("short sends on {}", names()),
            (Some(Effect::Corrupt { damage, .. }), Some(kill)) => {
                format!("{kill}, with a {} in a file", damage_name(*damage).replace('-', " "))
            }
            (Some(Effect::Stop), _) => format!("{} stopped", names()),
            (Some(Effect::Action { name, .. }), _) => format!("{name} on {}", names()),
            (_, crashes) => crashes.unwrap_or_else(|| label.clone()),
        }
    }
}

/// The network, clocks and faults of one run.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// The hosts, their links and clocks, and the duration. It has no faults. The last node is the client's host.
    pub(super) scenario: Scenario,
    /// The faults in the order of their starts. All have fixed times.
    pub(super) faults: Vec<PlannedFault>,
    /// Whether some TCP sends are split in two.
    pub splits_sends: bool,
}

impl Plan {
    /// Returns the seed of the run.
    pub(crate) fn seed(&self) -> u64 {
        self.scenario.variants[0].seed
    }

    /// Returns whether any fault targets the leader.
    pub(crate) fn targets_leader(&self) -> bool {
        self.faults.iter().any(|fault| matches!(fault.scheduled.fault, Fault::AtLeader(_)))
    }

    /// Returns the scenario with the faults and their labels.
    pub(crate) fn labelled_scenario(&self) -> Scenario {
        let label = |fault: &PlannedFault| ScheduledFault {
            label: fault.label(&self.scenario.cluster.nodes),
            ..fault.scheduled.clone()
        };
        Scenario { faults: self.faults.iter().map(label).collect(), ..self.scenario.clone() }
    }

    /// Returns the plan for a copy of its [scenario](Self::labelled_scenario) in which faults were removed or ended earlier.
    #[must_use]
    pub(crate) fn reduced_to(&self, scenario: &Scenario) -> Self {
        let labelled = self.labelled_scenario().faults;
        let mut originals = labelled.into_iter().zip(&self.faults);
        let restore = |kept: &ScheduledFault| {
            let is_kept =
                |original: ScheduledFault| ScheduledFault { until: kept.until, ..original } == *kept;
            let mut fault =
                originals.find_map(|(original, fault)| is_kept(original).then_some(fault))?.clone();
            fault.scheduled.until = kept.until;
            Some(fault)
        };
        Self {
            faults: scenario.faults.iter().filter_map(restore).collect(),
            scenario: Scenario { faults: Vec::new(), ..scenario.clone() },
            splits_sends: self.splits_sends,
        }
    }

    /// Returns this plan without the faults that have found no leader, or no link of the leader.
    #[must_use]
    pub(crate) fn without_empty_faults(mut self) -> Self {
        self.faults.retain(|fault| !fault.is_empty());
        self
    }

    /// Returns the effect of each fault, for [`Options::effects`](crate::hosts::Options::effects).
    pub(crate) fn effects(&self) -> Vec<Option<Effect>> {
        self.faults.iter().map(|fault| fault.effect.clone()).collect()
    }

    /// Returns this plan with each fault that targets the leader replaced by what it did in a run. One that found no leader has
    /// no parts.
    #[must_use]
    pub(crate) fn resolve(&self, outcome: &Outcome) -> Self {
        let mut resolved = self.clone();
        for (PlannedFault { scheduled, .. }, fault) in resolved.faults.iter_mut().zip(&outcome.faults) {
            if scheduled.fault != *fault {
                scheduled.label = default_label(fault, &self.scenario);
                scheduled.fault = fault.clone();
            }
        }
        resolved
    }
}
