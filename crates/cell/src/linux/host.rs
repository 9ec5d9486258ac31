//! A simulated machine, on which unmodified servers get a network, a disk and a process tree.
//!
//! A [`Host`] plays the part of the kernel: it outlives the programs that [run on it](crate::Supervisor::start_on), and
//! exchanges [packets](Packet) with other hosts through its caller. It needs no privileges or namespaces.
//!
//! | Topic | Location |
//! |---|---|
//! | Routing system calls | `dispatch.rs` |
//! | TCP and UDP | `socket_calls.rs`, then `network.rs`, `socket.rs`, `tcp.rs` and `channel.rs` |
//! | Unix sockets | `unix_sockets.rs` |
//! | Files and power loss | `file_calls.rs` and `entry_calls.rs`, then `disk.rs`, `unsynced.rs` and `directory_log.rs` |
//! | Reproducible paths, inodes and times | `paths.rs`, `metadata_calls.rs` |
//! | Processes, signals and shared memory | `processes.rs`, `shared_memory.rs` |
//! | Host names, `/proc` and the user | `system.rs` |

mod channel;
mod directory_log;
mod disk;
mod dispatch;
mod entry_calls;
mod file_calls;
mod metadata_calls;
mod network;
mod paths;
mod processes;
mod shared_memory;
mod socket;
mod socket_calls;
mod system;
mod tcp;
mod unix_sockets;
mod unsynced;

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::io;
use std::net::Ipv4Addr;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use nix::errno::Errno;

use crate::Clocks;
use disk::Disk;
pub use disk::{DiskFaults, PowerLossMode};
pub(crate) use dispatch::Guest;
use network::Network;
pub use network::Packet;

/// The path at which every program sees its host's disk.
pub const DATA_DIRECTORY: &str = "/proc/self/fd/1000";
/// The file descriptor that [`DATA_DIRECTORY`] refers to.
pub(crate) const DATA_FD: i32 = 1_000;
/// The file descriptor of the pipe whose closure kills the program.
pub(crate) const LIFELINE_FD: i32 = 1_001;

/// A handle to a simulated machine.
#[derive(Clone)]
pub struct Host(Arc<Mutex<HostState>>);

/// The external files and unsupported features that a host's programs have used, which may affect a replay.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Usage {
    /// The executables, libraries and Java archives that the programs tried to load.
    pub binaries: BTreeSet<PathBuf>,
    /// The unsupported features that the programs tried to use. Each attempt failed.
    pub unsupported: BTreeSet<&'static str>,
    /// The files outside the host's disk that the programs tried to change. These files are not simulated, so they are shared
    /// with other hosts and runs.
    pub outside_writes: BTreeSet<PathBuf>,
}

pub(crate) struct HostState {
    name: String,
    address: Ipv4Addr,
    /// The names and addresses of all hosts.
    hosts: Vec<(String, Ipv4Addr)>,
    network: Network,
    disk: Disk,
    /// The real directory that stands in for `/dev/shm`.
    shared_memory: PathBuf,
    /// Whether a program has created a symbolic link, after which paths take longer to resolve.
    has_symlinks: bool,
    pub(crate) usage: Usage,
}

impl Host {
    /// Creates the host at `index` among `hosts`, which holds the names and addresses of all of them.
    ///
    /// Its disk is the directory `disk`, and `scratch` is a directory for its own use on the same file system. Both are
    /// created, and must not exist yet.
    ///
    /// # Errors
    /// Fails if a directory cannot be created.
    pub fn new(hosts: &[(String, Ipv4Addr)], index: usize, disk: &Path, scratch: &Path) -> io::Result<Self> {
        let (backups, shared_memory) = (scratch.join("backups"), scratch.join("shm"));
        for directory in [disk, scratch, &backups, &shared_memory] {
            create_private_directory(directory)?;
        }
        let (name, address) = hosts[index].clone();
        Ok(Self(Arc::new(Mutex::new(HostState {
            name,
            address,
            hosts: hosts.to_vec(),
            network: Network::new(address, BTreeSet::new(), 0)?,
            disk: Disk::new(disk.canonicalize()?, backups),
            shared_memory,
            has_symlinks: false,
            usage: Usage::default(),
        }))))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, HostState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Boots the host, which clears its connections and shared memory. The seed determines ports and segment boundaries.
    ///
    /// # Errors
    /// Fails if this process is out of file descriptors, or if the shared memory directory cannot be recreated.
    pub fn boot(&self, seed: u64) -> io::Result<()> {
        let host = &mut *self.lock();
        host.network =
            Network::new(host.address, host.hosts.iter().map(|(_, address)| *address).collect(), seed)?;
        fs::remove_dir_all(&host.shared_memory)?;
        create_private_directory(&host.shared_memory)
    }

    /// Sets the clocks, and handles the network's timers and any sockets that were closed by killing a program.
    pub fn advance(&self, now: Clocks) {
        let host = &mut *self.lock();
        host.set_clocks(now);
        host.network.update();
        host.network.fire_timers();
    }

    /// Handles a packet from another host.
    pub fn receive(&self, packet: Packet, now: Clocks) {
        let host = &mut *self.lock();
        host.set_clocks(now);
        host.network.receive(packet);
    }

    /// Returns whether a socket has changed since the program last ran, so that it must run again.
    pub fn has_events(&self) -> bool {
        self.lock().network.has_events
    }

    /// Returns the packets for other hosts that have been sent since the last call.
    pub fn take_packets(&self) -> Vec<Packet> {
        std::mem::take(&mut self.lock().network.outbox)
    }

    /// Returns the monotonic time at which [`advance`](Self::advance) must be called.
    pub fn wakes_at(&self) -> Option<u64> {
        self.lock().network.deadline()
    }

    /// Sets whether every change to the disk is durable immediately, and syncs take no time.
    pub fn set_write_through(&self, is_write_through: bool) {
        self.lock().disk.is_write_through = is_write_through;
    }

    /// Sets the active disk faults.
    pub fn set_disk_faults(&self, faults: DiskFaults) {
        self.lock().disk.faults = faults;
    }

    /// Returns the monotonic time at which a disk fault last made a system call fail, or `None` if that has not happened since
    /// this method was last called.
    pub fn take_disk_error(&self) -> Option<u64> {
        self.lock().disk.last_error.take()
    }

    /// Simulates a power loss by undoing the unsynced changes that do not survive it. No program may be running.
    ///
    /// # Errors
    /// Fails if the real files cannot be changed.
    pub fn lose_power(&self, mode: PowerLossMode, seed: u64) -> io::Result<()> {
        self.lock().disk.lose_power(mode, seed)
    }

    /// Deletes every file on the disk. No program may be running.
    ///
    /// # Errors
    /// Fails if the real files cannot be deleted.
    pub fn erase_disk(&self) -> io::Result<()> {
        self.lock().disk.erase()
    }

    /// Returns the external files and unsupported features that the host's programs have used so far.
    pub fn usage(&self) -> Usage {
        self.lock().usage.clone()
    }
}

impl HostState {
    fn set_clocks(&mut self, now: Clocks) {
        (self.network.now, self.disk.now) = (now.monotonic, now);
    }

    pub(crate) fn root(&self) -> &Path {
        self.disk.root()
    }

    /// Prepares for the program to run. Returns whether a socket has changed since the program last ran.
    pub(crate) fn before_run(&mut self, now: Clocks) -> bool {
        self.set_clocks(now);
        self.disk.write_back();
        std::mem::take(&mut self.network.has_events)
    }

    /// Updates the disk and the network once the program is idle. Returns whether a socket has changed, in which case the
    /// program may be able to continue.
    pub(crate) fn after_run(&mut self) -> bool {
        self.disk.confirm();
        self.network.update();
        std::mem::take(&mut self.network.has_events)
    }

    /// Records the use of an unsupported feature, and returns `error`.
    fn unsupported(&mut self, feature: &'static str, error: Errno) -> Errno {
        self.usage.unsupported.insert(feature);
        error
    }

    /// Records an access to a path outside the disk, if it writes to an ordinary file or loads a library or Java archive.
    fn record_outside_access(&mut self, path: &Path, is_write: bool) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_special =
            path.starts_with("/proc") || path.starts_with("/dev") && !path.starts_with("/dev/shm");
        if is_write && !is_special {
            self.usage.outside_writes.insert(path.to_owned());
        } else if name.contains(".so.") && name != "ld.so.cache"
            || path.extension().is_some_and(|extension| extension == "so" || extension == "jar")
        {
            self.usage.binaries.insert(path.to_owned());
        }
    }
}

/// Creates a directory that only its owner can use, as PostgreSQL and etcd require.
fn create_private_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().mode(0o700).create(path)
}
