//! The faults that act on a host's processes or disk.
//!
//! The simulator applies network and clock faults, pauses and the downtime of a power loss at a fixed time. It does not model
//! real files or processes, so the other effects are derived here from the faults that are active.
//!
//! A crash that keeps all unsynced writes is a *kill*: the server dies, but its host stays up and resets its connections. The
//! simulator would drop that host's packets, so it is not given these crashes.

mod actions;
mod corruption;
mod recovery;

use std::collections::VecDeque;
use std::io;

use anachron_node::Random;
use anachron_sim::{Environment, Fault, OperatorAction, UnsyncedTail};
use anachron_supervisor::{DiskFaults, Host, LostChange, PowerLossMode};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{NodeId, OperatorCommand, VirtualDuration, VirtualTime};

use crate::hosts::Effect;

/// Returns the target of a fault that the host implements instead of the simulator: a disk fault or a kill. Returns
/// `None` for any other fault.
fn affected_node(fault: &Fault) -> Option<NodeId> {
    match *fault {
        Fault::DiskFull { node }
        | Fault::FailingWrite { node }
        | Fault::LyingSync { node }
        | Fault::Kill { node }
        | Fault::SlowDisk { node, .. } => Some(node),
        _ => None,
    }
}

fn killed_node(part: &Fault) -> Option<NodeId> {
    if let Fault::Kill { node } = part { Some(*node) } else { None }
}

/// Returns `fault` without the parts that hosts implement, which are all of them if it has an effect.
fn simulated_part(fault: &Fault, has_effect: bool) -> Fault {
    let is_simulated = |part: &&Fault| !has_effect && affected_node(part).is_none();
    match fault {
        Fault::AtLeader(by_leader) => {
            Fault::AtLeader(by_leader.iter().map(|fault| simulated_part(fault, has_effect)).collect())
        }
        _ if fault.parts().iter().all(|part| is_simulated(&part)) => fault.clone(),
        // Add a cut that affects no link, because a fault without parts would count as instantaneous.
        _ => Fault::together(
            fault
                .parts()
                .iter()
                .filter(is_simulated)
                .cloned()
                .chain([Fault::Cut { from: Vec::new(), to: Vec::new() }]),
        ),
    }
}

/// The time, host and lost changes of each power loss.
type LostChanges = Vec<(VirtualTime, NodeId, Vec<LostChange>)>;

/// A power loss whose effect on the disk has not been applied yet.
#[derive(Clone, Copy)]
struct PowerLoss {
    mode: PowerLossMode,
    wipes: bool,
    /// `None` until the recorder has seen the step in which it happened.
    time: Option<VirtualTime>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Inactive,
    /// An aimed crash that waits for its system call.
    Armed,
    Active,
}

/// One fault of the schedule.
struct Entry {
    fault: Fault,
    effect: Option<Effect>,
    label: String,
    phase: Phase,
}

/// The effects of the faults on one host.
#[derive(Clone, Default)]
struct HostState {
    revision: u64,
    /// The number of kills at fixed times that have started.
    kills: u32,
    /// The number of times that the host has restarted after a kill or a power loss.
    restarts: u32,
    power_loss: Option<PowerLoss>,
    /// The indexes of the actions that are due. The first may have started.
    actions: VecDeque<usize>,
    has_started_action: bool,
    has_left: bool,
    /// The index and start of each corruption that has not been applied yet.
    corruptions: Vec<(usize, VirtualTime)>,
}

/// The fault schedule of a run, which of its faults are active, and their pending effects on each host.
#[derive(Default)]
pub(super) struct HostFaults {
    schedule: Vec<Entry>,
    hosts: Vec<HostState>,
    /// The host that the client last named as the leader.
    leader: Option<NodeId>,
    /// The host whose server is stopped for an action.
    in_maintenance: Option<NodeId>,
    /// The events that the simulator does not know of, and that have not been recorded yet.
    events: Vec<EventKind>,
    power_losses: LostChanges,
    damages: Vec<(VirtualTime, NodeId, Option<String>)>,
    /// The time up to which the faults that have ended require the run to continue.
    watch_until: VirtualTime,
    /// The time of the latest event.
    pub(super) now: VirtualTime,
}

impl HostFaults {
    pub(super) fn new(environment: &Environment, effects: &[Option<Effect>]) -> Self {
        let entries = environment.faults.iter().enumerate().map(|(index, scheduled)| Entry {
            fault: scheduled.fault.clone(),
            effect: effects.get(index).cloned().flatten(),
            label: scheduled.label.clone(),
            phase: Phase::Inactive,
        });
        let hosts = vec![HostState::default(); environment.nodes.into()];
        Self { schedule: entries.collect(), hosts, ..Self::default() }
    }

    /// Returns a copy of `environment` for the simulator. Each fault that a host implements is replaced by operator commands
    /// that wake the host when the fault starts and ends.
    pub(super) fn for_simulator(&self, environment: &Environment) -> Environment {
        let mut simulated = environment.clone();
        for (scheduled, entry) in simulated.faults.iter_mut().zip(&self.schedule) {
            scheduled.fault = simulated_part(&entry.fault, entry.effect.is_some());
            // If the leader is paused before its boot, only its host applies a fault that targets it.
            let needs_host = scheduled.fault != entry.fault || matches!(entry.fault, Fault::AtLeader(_));
            for node in entry.fault.nodes().into_iter().filter(|_| needs_host) {
                // Any command will do: a machine responds to all of them by applying the active faults.
                let wake = |at| OperatorAction { at, node, command: OperatorCommand::Promote };
                simulated
                    .operator
                    .extend([Some(scheduled.at), scheduled.until].into_iter().flatten().map(wake));
            }
        }
        simulated
    }

    /// Updates the active faults from a simulator event, and restores in that event the targets that
    /// [`for_simulator`](Self::for_simulator) has removed. Renumbers boots to include kills. Returns false if the event does not
    /// describe what happened, such as the start of a crash that waits for a system call.
    pub(super) fn observe(&mut self, event: &mut EventKind) -> bool {
        match event {
            EventKind::FaultBegins { fault: index, nodes, .. } => {
                let leader = self.leader();
                let entry = &mut self.schedule[*index];
                if let Fault::AtLeader(by_leader) = &entry.fault {
                    let Some(leader) = leader else { return false };
                    entry.fault = by_leader[leader.index()].clone();
                }
                *nodes = entry.fault.nodes();
                for node in &*nodes {
                    self.hosts[node.index()].revision += 1;
                }
                match entry.effect {
                    Some(Effect::AimedCrash { .. }) => entry.phase = Phase::Armed,
                    Some(Effect::Action { .. }) => {
                        for node in &*nodes {
                            self.hosts[node.index()].actions.push_back(*index);
                        }
                    }
                    _ => {
                        if let (Some(Effect::Corrupt { .. }), [node]) = (&entry.effect, &nodes[..]) {
                            self.hosts[node.index()].corruptions.push((*index, self.now));
                        }
                        let killed = entry.fault.parts().iter().filter_map(killed_node);
                        killed.for_each(|node| self.hosts[node.index()].kills += 1);
                        self.activate(*index);
                        return true;
                    }
                }
                false
            }
            EventKind::FaultEnds { fault } => {
                self.end(*fault);
                false
            }
            EventKind::Booted { node, boot } if *boot > 1 => {
                *boot = self.count_restart(*node);
                true
            }
            _ => true,
        }
    }

    /// Returns the hosts that a fault crashes although the simulator keeps them up, and that no active fault has crashed.
    fn hidden_crashes(&self, index: usize) -> Vec<NodeId> {
        let Entry { fault, effect, .. } = &self.schedule[index];
        let is_hidden =
            |part: &&Fault| killed_node(part).is_some() || matches!(effect, Some(Effect::AimedCrash { .. }));
        fault
            .parts()
            .iter()
            .filter(is_hidden)
            .flat_map(Fault::nodes)
            .filter(|node| !self.is_down(*node))
            .collect()
    }

    fn activate(&mut self, index: usize) {
        let crashed = self.hidden_crashes(index).into_iter();
        self.events.extend(crashed.map(|node| EventKind::Crashed { node, lost_records: 0 }));
        self.schedule[index].phase = Phase::Active;
        for part in self.schedule[index].fault.parts() {
            let &Fault::Crash { node, tail, wipe } = part else { continue };
            let mode = match tail {
                UnsyncedTail::Lose => PowerLossMode::LoseAll,
                UnsyncedTail::Torn => PowerLossMode::Torn,
                UnsyncedTail::Any | UnsyncedTail::AllButOne => PowerLossMode::AnyPages,
                UnsyncedTail::Prefix | UnsyncedTail::AllButLast | UnsyncedTail::Keep => PowerLossMode::Prefix,
            };
            let pending = &mut self.hosts[node.index()].power_loss;
            pending.get_or_insert(PowerLoss { mode, wipes: false, time: None }).wipes |= wipe;
        }
    }

    /// Ends a fault, unless it has ended already.
    pub(super) fn end(&mut self, index: usize) {
        let phase = std::mem::replace(&mut self.schedule[index].phase, Phase::Inactive);
        if phase != Phase::Inactive {
            self.schedule[index].fault.nodes().iter().for_each(|node| self.hosts[node.index()].revision += 1);
        }
        if phase == Phase::Active {
            self.events.push(EventKind::FaultEnds { fault: index });
            for node in self.hidden_crashes(index) {
                let boot = self.count_restart(node);
                self.events.push(EventKind::Booted { node, boot });
            }
        }
    }

    /// Starts an aimed crash. Returns whether it is a power loss, and its downtime.
    pub(super) fn trigger(&mut self, index: usize, node: NodeId) -> (bool, Option<VirtualDuration>) {
        self.announce(index, node);
        self.activate(index);
        let Entry { fault, effect, .. } = &self.schedule[index];
        let downtime = if let Some(Effect::AimedCrash { downtime, .. }) = effect { *downtime } else { None };
        (killed_node(fault).is_none(), downtime)
    }

    /// Records the start of a fault that has waited for its host.
    fn announce(&mut self, fault: usize, node: NodeId) {
        let (label, nodes) = (self.schedule[fault].label.clone(), vec![node]);
        self.events.push(EventKind::FaultBegins {
            fault,
            label,
            nodes,
            separates: Vec::new(),
            cuts: Vec::new(),
        });
    }

    pub(super) fn has_events(&self) -> bool {
        !self.events.is_empty()
    }

    /// Returns the events that have been implied since the last call, which happened at `time`.
    pub(super) fn take_events(&mut self, time: VirtualTime) -> Vec<EventKind> {
        for power_loss in self.hosts.iter_mut().filter_map(|host| host.power_loss.as_mut()) {
            power_loss.time.get_or_insert(time);
        }
        let events = std::mem::take(&mut self.events);
        for event in &events {
            if let EventKind::FaultEnds { fault } = event {
                self.watch_after(*fault, time);
            }
        }
        events
    }

    /// Counts a restart and returns its boot number. A node's first boot is number 1.
    fn count_restart(&mut self, node: NodeId) -> u32 {
        self.hosts[node.index()].restarts += 1;
        self.hosts[node.index()].restarts + 1
    }

    /// Returns the parts of the active faults that have no [`Effect`] other than a delay or damage.
    fn active(&self) -> impl Iterator<Item = &Fault> {
        let is_plain = |entry: &&Entry| {
            matches!(entry.effect, None | Some(Effect::AimedCrash { .. } | Effect::Corrupt { .. }))
        };
        let entries = self.schedule.iter().filter(|entry| entry.phase == Phase::Active);
        entries.filter(is_plain).flat_map(|entry| entry.fault.parts())
    }

    /// Returns the effects on a node that are in `phase`, with their indexes.
    fn effects(&self, node: NodeId, phase: Phase) -> impl Iterator<Item = (usize, &Effect)> {
        let applies =
            move |(_, entry): &(usize, &Entry)| entry.phase == phase && entry.fault.nodes().contains(&node);
        self.schedule
            .iter()
            .enumerate()
            .filter(applies)
            .filter_map(|(index, entry)| Some((index, entry.effect.as_ref()?)))
    }

    /// Returns whether a kill or a power loss keeps a node's server from running.
    pub(super) fn is_down(&self, node: NodeId) -> bool {
        self.active().any(|fault| fault.downed_node() == Some(node))
    }

    /// Returns whether a node's server must be stopped gracefully.
    pub(super) fn must_stop(&self, node: NodeId) -> bool {
        self.in_maintenance == Some(node)
            || self.effects(node, Phase::Active).any(|(_, effect)| *effect == Effect::Stop)
    }

    pub(super) fn has_left(&self, node: NodeId) -> bool {
        self.hosts[node.index()].has_left
    }

    /// Returns whether a node's server may be started.
    pub(super) fn may_run(&self, node: NodeId) -> bool {
        !self.is_down(node) && !self.must_stop(node) && !self.has_left(node)
    }

    /// Returns the number of kills of a node at fixed times that have started.
    pub(super) fn kills(&self, node: NodeId) -> u32 {
        self.hosts[node.index()].kills
    }

    /// Returns a number that changes whenever one of a node's faults starts or ends.
    pub(super) fn revision(&self, node: NodeId) -> u64 {
        self.hosts[node.index()].revision
    }

    pub(super) fn set_leader(&mut self, leader: Option<NodeId>) {
        self.leader = leader;
    }

    pub(super) fn leader(&self) -> Option<NodeId> {
        self.leader.filter(|node| !self.is_down(*node))
    }

    /// Passes a node's active faults to its host.
    pub(super) fn configure(&self, node: NodeId, host: &Host, random: &mut Random) {
        let mut faults = DiskFaults::default();
        for fault in self.active().filter(|fault| affected_node(fault) == Some(node)) {
            match fault {
                Fault::DiskFull { .. } => faults.is_full = true,
                Fault::FailingWrite { .. } => faults.fails_syncs = true,
                Fault::LyingSync { .. } => faults.ignores_syncs = true,
                Fault::SlowDisk { extra, .. } => {
                    faults.extra_sync_ns += extra.sample([random.bits(), random.bits()]).0;
                }
                _ => {}
            }
        }
        host.set_disk_faults(faults);
        let active = || self.effects(node, Phase::Active).map(|(_, effect)| effect);
        let stalls = active().map(|effect| if let Effect::Stall(limit) = effect { limit.0 } else { 0 });
        host.set_max_stall(stalls.max().unwrap_or(0));
        host.set_short_sends(active().any(|effect| *effect == Effect::ShortSends));
        host.retain_crashes(|index| self.schedule[index].phase == Phase::Armed);
        for (index, effect) in self.effects(node, Phase::Armed) {
            if let &Effect::AimedCrash { point, nth, .. } = effect {
                host.arm_crash(index, point, nth);
            }
        }
    }

    /// Applies a host's pending power loss, if any, to its disk. Returns whether the disk was erased.
    pub(super) fn apply_power_loss(&mut self, index: usize, host: &Host, seed: u64) -> io::Result<bool> {
        match self.hosts[index].power_loss.take() {
            None => Ok(false),
            Some(PowerLoss { wipes: true, .. }) => host.erase_disk().map(|()| true),
            Some(PowerLoss { mode, time, .. }) => {
                host.lose_power(mode, seed)?;
                self.power_losses.push((
                    time.unwrap_or_default(),
                    NodeId::from_index(index),
                    host.take_lost_changes(),
                ));
                Ok(false)
            }
        }
    }

    /// Stores the number of lost changes in each crash among `events`. Returns what each fault did, and the power losses.
    pub(super) fn finish(&mut self, events: &mut [Event]) -> (Vec<Fault>, LostChanges) {
        for event in events {
            if let EventKind::Crashed { node, lost_records } = &mut event.what {
                let loss =
                    self.power_losses.iter().find(|(time, host, _)| (*time, *host) == (event.time, *node));
                *lost_records = loss.map_or(0, |(.., changes)| changes.len() as u64);
            }
        }
        let resolved = |entry: &Entry| match &entry.fault {
            Fault::AtLeader(_) => Fault::Together(Vec::new()),
            fault => fault.clone(),
        };
        anachron_sorted::by_key(&mut self.power_losses, |(time, node, _)| (*time, *node));
        (self.schedule.iter().map(resolved).collect(), std::mem::take(&mut self.power_losses))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn boot_numbers_count_kills_and_power_losses() {
        let node = NodeId(0);
        let fault = Fault::Kill { node };
        let mut faults = HostFaults {
            schedule: vec![Entry { fault, effect: None, label: String::new(), phase: Phase::Active }],
            hosts: vec![HostState::default()],
            leader: None,
            in_maintenance: None,
            events: Vec::new(),
            power_losses: Vec::new(),
            damages: Vec::new(),
            watch_until: VirtualTime::ZERO,
            now: VirtualTime::ZERO,
        };
        // The simulator numbers only the boots that follow a power loss.
        faults.observe(&mut EventKind::Booted { node, boot: 2 });
        faults.observe(&mut EventKind::FaultEnds { fault: 0 });
        assert!(matches!(*faults.take_events(VirtualTime::ZERO), [_, EventKind::Booted { boot: 3, .. }]));
        let mut event = EventKind::Booted { node, boot: 3 };
        faults.observe(&mut event);
        assert!(matches!(event, EventKind::Booted { boot: 4, .. }));
    }
}
