//! The nodes' files: the disk of a simulated host each or, without the supervisor or the setting `program_disk`, an ordinary directory.
//!
//! ```text
//! program: write    → cx.append(())        simulator: the sync completes → the program's `fsync` returns
//! program: fsync    → cx.sync()            simulator: a crash            → the host undoes unsynced writes
//! ```
//!
//! The node's journal has one empty record for each write, so the simulator times syncs and triggers disk faults as it does for
//! any replica. Only a wipe can affect an ordinary directory.
//!
//! On a simulated disk, `disk-full` and `failing-write` stop the node without returning an error, and like `all-but-one` they
//! lose each file's last unsynced write. Unnoticed `rot` truncates a file. Writes through `mmap` trigger no fault, and a socket
//! reaches only its own node.
//!
//! Syncing a new file also makes its directory entries durable, which POSIX does not promise. A missing `fsync` of the directory
//! is therefore found after a rename, but not after a creation.

#[cfg_attr(not(all(target_os = "linux", target_arch = "x86_64")), path = "disks/unsupported.rs")]
mod simulated;

use std::path::PathBuf;
use std::{fs, io};

use anachron_scenario::{Model, Scenario};
use anachron_sim::{DiskEvent, Environment, Fault, UnsyncedTail};
use anachron_sorted::SortedMap;
use anachron_trace::{Activity, Idle, Limitation};
use anachron_vocabulary::NodeId;
pub(crate) use simulated::SimulatedDisk;

/// The files of one node.
#[derive(Clone)]
pub(crate) struct NodeDisk {
    /// The directory, as the program sees it.
    pub(crate) path: PathBuf,
    pub(crate) simulated: Option<SimulatedDisk>,
}

impl NodeDisk {
    fn has_files(&self) -> bool {
        fs::read_dir(&self.path).is_ok_and(|mut entries| entries.next().is_some())
    }
}

#[derive(Default)]
pub(crate) struct Disks {
    is_simulated: bool,
    /// The seed of the next choice of the data that a fault destroys.
    seed: u64,
    nodes: SortedMap<NodeId, NodeDisk>,
    root: Option<tempfile::TempDir>,
    /// The latest event of each node that has not started yet, if it concerns the first write.
    early_events: SortedMap<NodeId, DiskEvent>,
    has_missed_power_loss: bool,
    /// Whether the program seems to keep its files elsewhere, once a fault has given a reason to ask.
    has_outside_files: Option<bool>,
    /// The first failure to change the real files, which keeps the next node from starting.
    error: Option<io::Error>,
}

impl Disks {
    pub(crate) fn new(is_simulated: bool, seed: u64) -> Self {
        // Neighbouring seeds must not share their choices.
        Self { is_simulated, seed: seed.rotate_left(32), ..Self::default() }
    }

    /// Returns the disk of a node that starts. It is empty the first time.
    pub(crate) fn open(&mut self, node: NodeId, name: &str) -> io::Result<Option<NodeDisk>> {
        if let Some(error) = self.error.take() {
            return Err(io::Error::other(format!("cannot apply a fault to the node's files: {error}")));
        }
        match self.find_or_create(node, name) {
            Ok(disk) => Ok(Some(disk)),
            Err(error) if self.is_simulated => {
                Err(io::Error::other(format!("cannot create the node's disk: {error}")))
            }
            // The program may not need a directory.
            Err(_) => Ok(None),
        }
    }

    fn find_or_create(&mut self, node: NodeId, name: &str) -> io::Result<NodeDisk> {
        if self.is_simulated
            && let Some(disk) = self.nodes.get(&node)
        {
            return Ok(disk.clone());
        }
        let root = match &mut self.root {
            Some(root) => root,
            // The name has a fixed length, because the environment determines a program's memory layout.
            None => self.root.insert(tempfile::Builder::new().prefix("anachron-").rand_bytes(21).tempdir()?),
        };
        let path = root.path().join(name);
        fs::create_dir_all(&path)?;
        let disk = if self.is_simulated {
            SimulatedDisk::create(name, &path)?
        } else {
            NodeDisk { path, simulated: None }
        };
        self.nodes.insert(node, disk.clone());
        if let Some(event) = self.early_events.remove(&node) {
            self.apply(node, event);
        }
        Ok(disk)
    }

    /// Changes a node's files as the simulator has changed its journal.
    pub(crate) fn apply(&mut self, node: NodeId, event: DiskEvent) {
        let Some(disk) = self.nodes.get(&node) else {
            if matches!(event, DiskEvent::CrashOnWrite(_)) {
                self.early_events.insert(node, event);
            }
            return;
        };
        match (&disk.simulated, event) {
            (Some(simulated), DiskEvent::Wipe | DiskEvent::PowerLoss(_))
                if simulated.has_outside_writes() =>
            {
                self.has_outside_files = Some(true);
            }
            // Writes are not intercepted, so an empty directory at every wipe is the only sign.
            (None, DiskEvent::Wipe) => *self.has_outside_files.get_or_insert(true) &= !disk.has_files(),
            _ => {}
        }
        self.seed = self.seed.wrapping_add(1);
        let result = match (&disk.simulated, event) {
            (Some(simulated), _) => simulated.apply(event, self.seed),
            (None, DiskEvent::Wipe) if disk.has_files() => fs::remove_dir_all(&disk.path),
            (None, DiskEvent::PowerLoss(tail)) => {
                self.has_missed_power_loss |= tail != UnsyncedTail::Keep && disk.has_files();
                Ok(())
            }
            (None, _) => Ok(()),
        };
        if let Err(error) = result {
            self.error.get_or_insert(error);
        }
    }

    /// Adds to the simulator's record what could not act on ordinary directories.
    pub(crate) fn correct(&self, activity: &mut Activity, environment: &Environment) {
        if self.has_outside_files == Some(true) {
            activity.limitations.push(Limitation::OutsideFiles);
        }
        if self.is_simulated {
            return;
        }
        let is_other_than_rot = |part: &Fault| !matches!(part, Fault::Rot { .. });
        for (idle, scheduled) in activity.faults.iter_mut().zip(&environment.faults) {
            if *idle == Some(Idle::NoDiskAccess) || !scheduled.fault.any_part(&is_other_than_rot) {
                *idle = Some(Idle::UNSIMULATED_DISK);
            }
        }
        if self.has_missed_power_loss {
            activity.limitations.push(Limitation::PowerLoss);
        }
        let default_disks = Scenario::new(Model::Register, 1, "program").cluster.disks;
        if environment.disks.iter().any(|disk| !default_disks.contains(disk)) {
            activity.limitations.push(Limitation::DiskLatency);
        }
    }
}
