//! A node's disk on a simulated host.

use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use anachron_sim::{DiskEvent, UnsyncedTail};
use anachron_supervisor::{
    Clocks, CrashPoint, DATA_DIRECTORY, Damage, DiskFaults, Host, PowerLossMode, StartError, Supervisor,
};

use super::NodeDisk;

/// The host is alone on its simulated network, because nodes communicate through standard input and output.
const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);

#[derive(Clone)]
pub(crate) struct SimulatedDisk(Host);

impl SimulatedDisk {
    /// Creates an empty disk inside a real directory.
    pub(super) fn create(node: &str, directory: &Path) -> io::Result<NodeDisk> {
        let host =
            Host::new(&[(node.to_owned(), ADDRESS)], 0, &directory.join("disk"), &directory.join("scratch"))?;
        Ok(NodeDisk { path: DATA_DIRECTORY.into(), simulated: Some(Self(host)) })
    }

    pub(crate) fn start(&self, command: Command, seed: u64, now: Clocks) -> Result<Supervisor, StartError> {
        self.0.boot(seed).map_err(StartError::Program)?;
        Supervisor::start_node_on(&self.0, command, seed, now)
    }

    pub(super) fn apply(&self, event: DiskEvent, seed: u64) -> io::Result<()> {
        let mut faults = DiskFaults::default();
        faults.ignores_syncs = event == DiskEvent::Sync { is_durable: false };
        self.0.set_disk_faults(faults);
        match event {
            DiskEvent::PowerLoss(tail) => self.lose_power(tail, seed),
            DiskEvent::Wipe => self.0.erase_disk(),
            DiskEvent::Truncation => self.0.corrupt_file(Damage::Truncation, "", seed).map(drop),
            // The simulator learns of a write after the step, so the program must not get any further.
            DiskEvent::CrashOnWrite(true) => {
                self.0.arm_crash(0, CrashPoint::Written, 1);
                Ok(())
            }
            DiskEvent::CrashOnWrite(false) => {
                self.0.take_crash();
                self.0.retain_crashes(|_| false);
                Ok(())
            }
            _ => Ok(()),
        }
    }

    pub(super) fn has_outside_writes(&self) -> bool {
        !self.0.usage().outside_writes.is_empty()
    }

    fn lose_power(&self, tail: UnsyncedTail, seed: u64) -> io::Result<()> {
        let mode = match tail {
            UnsyncedTail::Keep => {
                self.0.sync_disk();
                return Ok(());
            }
            UnsyncedTail::Lose => PowerLossMode::LoseAll,
            UnsyncedTail::Prefix => PowerLossMode::Prefix,
            UnsyncedTail::Torn => PowerLossMode::Torn,
            UnsyncedTail::AllButLast | UnsyncedTail::AllButOne => PowerLossMode::AllButLast,
            UnsyncedTail::Any => PowerLossMode::AnyPages,
        };
        self.0.lose_power(mode, seed)
    }
}
