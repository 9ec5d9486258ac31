//! The faults that act on a host's processes or disk.
//!
//! The simulator applies network and clock faults, pauses and the downtime of a power loss. It does not model real files, so
//! the other effects are derived here from the faults that are active.
//!
//! A crash that keeps all unsynced writes is a *kill*: the server dies, but its host stays up and resets its connections. The
//! simulator would drop that host's packets, so it is not given these crashes.

use std::io;

use anachron_cell::{DiskFaults, Host, PowerLossMode};
use anachron_node::Random;
use anachron_sim::{Environment, Fault, OperatorAction, UnsyncedTail};
use anachron_trace::EventKind;
use anachron_vocabulary::{NodeId, OperatorCommand};

/// Returns the node that a fault kills, if it is a kill.
fn killed_node(fault: &Fault) -> Option<NodeId> {
    match *fault {
        Fault::Crash { node, tail: UnsyncedTail::Keep, wipe: false } => Some(node),
        _ => None,
    }
}

/// Returns the target of a fault that the host implements instead of the simulator: a disk fault or a kill. Returns
/// `None` for any other fault.
fn affected_node(fault: &Fault) -> Option<NodeId> {
    match *fault {
        Fault::DiskFull { node }
        | Fault::FailingWrite { node }
        | Fault::LyingSync { node }
        | Fault::SlowDisk { node, .. } => Some(node),
        _ => killed_node(fault),
    }
}

/// Returns a copy of `environment` for the simulator. Each fault that a host implements is replaced by operator commands
/// that wake the host when the fault starts and ends.
pub(super) fn for_simulator(environment: &Environment) -> Environment {
    let mut simulated = environment.clone();
    for scheduled in &mut simulated.faults {
        for node in scheduled.fault.parts().iter().filter_map(affected_node) {
            // Any command will do: a machine responds to all of them by applying the active faults.
            let wake = |at| OperatorAction { at, node, command: OperatorCommand::Promote };
            simulated.operator.extend([Some(scheduled.at), scheduled.until].into_iter().flatten().map(wake));
        }
        if scheduled.fault.parts().iter().any(|part| affected_node(part).is_some()) {
            let others = scheduled.fault.parts().iter().filter(|part| affected_node(part).is_none());
            // Add a cut that affects no link, because a fault without parts would count as instantaneous.
            let placeholder = Fault::Cut { from: Vec::new(), to: Vec::new() };
            scheduled.fault = Fault::together(others.cloned().chain([placeholder]));
        }
    }
    simulated
}

/// A power loss whose effect on the disk has not been applied yet.
#[derive(Clone, Copy)]
struct PowerLoss {
    mode: PowerLossMode,
    wipes: bool,
}

/// The fault schedule of a run, which of its faults are active, and their pending effects on each host.
pub(super) struct HostFaults {
    schedule: Vec<Fault>,
    is_active: Vec<bool>,
    /// For each node, the number of kills that have started.
    kills: Vec<u32>,
    /// For each node, the number of times that it has restarted after a kill or a power loss.
    restarts: Vec<u32>,
    power_losses: Vec<Option<PowerLoss>>,
}

impl HostFaults {
    pub(super) fn new(environment: &Environment) -> Self {
        Self {
            schedule: environment.faults.iter().map(|scheduled| scheduled.fault.clone()).collect(),
            is_active: vec![false; environment.faults.len()],
            kills: vec![0; environment.nodes.into()],
            restarts: vec![0; environment.nodes.into()],
            power_losses: vec![None; environment.nodes.into()],
        }
    }

    /// Updates the active faults from a simulator event, and restores in that event the targets that [`for_simulator`] has
    /// removed. Renumbers boots to include kills. Returns the crashes and restarts that the event implies.
    pub(super) fn observe(&mut self, event: &mut EventKind) -> Vec<EventKind> {
        let (index, begins) = match event {
            EventKind::FaultBegins { fault, nodes, .. } => {
                *nodes = self.schedule[*fault].nodes();
                (*fault, true)
            }
            EventKind::FaultEnds { fault } => (*fault, false),
            EventKind::Booted { node, boot } if *boot > 1 => {
                *boot = self.count_restart(*node);
                return Vec::new();
            }
            _ => return Vec::new(),
        };
        self.is_active[index] = false;
        let mut implied = Vec::new();
        for part in self.schedule[index].clone().parts() {
            if let Some(node) = killed_node(part) {
                self.kills[node.index()] += u32::from(begins);
                if !self.is_down(node) {
                    implied.push(if begins {
                        EventKind::Crashed { node, lost_records: 0 }
                    } else {
                        EventKind::Booted { node, boot: self.count_restart(node) }
                    });
                }
            } else if let (&Fault::Crash { node, tail, wipe }, true) = (part, begins) {
                let mode = match tail {
                    UnsyncedTail::Lose => PowerLossMode::LoseAll,
                    UnsyncedTail::Torn => PowerLossMode::Torn,
                    UnsyncedTail::Any | UnsyncedTail::AllButOne => PowerLossMode::AnyPages,
                    UnsyncedTail::Prefix | UnsyncedTail::AllButLast | UnsyncedTail::Keep => {
                        PowerLossMode::Prefix
                    }
                };
                self.power_losses[node.index()].get_or_insert(PowerLoss { mode, wipes: false }).wipes |= wipe;
            }
        }
        self.is_active[index] = begins;
        implied
    }

    /// Counts a restart and returns its boot number. A node's first boot is number 1.
    fn count_restart(&mut self, node: NodeId) -> u32 {
        self.restarts[node.index()] += 1;
        self.restarts[node.index()] + 1
    }

    fn active(&self) -> impl Iterator<Item = &Fault> {
        self.schedule
            .iter()
            .zip(&self.is_active)
            .filter(|(_, is_active)| **is_active)
            .flat_map(|(fault, _)| fault.parts())
    }

    /// Returns whether a kill or a power loss keeps a node's server from running.
    pub(super) fn is_down(&self, node: NodeId) -> bool {
        self.active().any(|fault| matches!(fault, Fault::Crash { node: target, .. } if *target == node))
    }

    /// Returns the number of kills of a node that have started.
    pub(super) fn kills(&self, node: NodeId) -> u32 {
        self.kills[node.index()]
    }

    pub(super) fn disk_faults(&self, node: NodeId, random: &mut Random) -> DiskFaults {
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
        faults
    }

    /// Applies a host's pending power loss, if any, to its disk. Returns whether the disk was erased.
    pub(super) fn apply_power_loss(&mut self, index: usize, host: &Host, seed: u64) -> io::Result<bool> {
        match self.power_losses[index].take() {
            None => Ok(false),
            Some(PowerLoss { wipes: true, .. }) => host.erase_disk().map(|()| true),
            Some(PowerLoss { mode, .. }) => host.lose_power(mode, seed).map(|()| false),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn boot_numbers_count_kills_and_power_losses() {
        let node = NodeId(0);
        let mut faults = HostFaults {
            schedule: vec![Fault::Crash { node, tail: UnsyncedTail::Keep, wipe: false }],
            is_active: vec![true],
            kills: vec![1],
            restarts: vec![0],
            power_losses: vec![None],
        };
        // The simulator numbers only the boots that follow a power loss.
        faults.observe(&mut EventKind::Booted { node, boot: 2 });
        let implied = faults.observe(&mut EventKind::FaultEnds { fault: 0 });
        assert!(matches!(*implied, [EventKind::Booted { boot: 3, .. }]));
        let mut event = EventKind::Booted { node, boot: 3 };
        faults.observe(&mut event);
        assert!(matches!(event, EventKind::Booted { boot: 4, .. }));
    }
}
