//! A simulated machine, on which unmodified servers get a network, a disk and a process tree.
//!
//! A [`Host`] plays the part of the kernel: it outlives the programs that [run on it](crate::Supervisor::start_on), and
//! exchanges [packets](Packet) with other hosts through its caller. It needs no privileges, and namespaces only for a [root](Host::set_root).
//!
//! | Topic | Location |
//! |---|---|
//! | The state that handlers share | `dispatch.rs` |
//! | TCP and UDP | `socket_calls.rs`, `socket_transfers.rs`, `socket_options.rs` and `control_messages.rs`, then `network.rs`, `socket.rs`, `tcp.rs` and `channel.rs` |
//! | Unix sockets, IPv6 and netlink | `unix_sockets.rs`, `unix_messages.rs`, `addresses.rs`, `interfaces.rs` |
//! | Files | `file_calls.rs`, `transfer_calls.rs`, `entry_calls.rs`, `aio.rs`, `locks.rs` |
//! | Durability and power loss | `sync_calls.rs`, then `disk.rs`, `unsynced.rs` and `directory_log.rs` |
//! | The disk of a node program | `node_disk.rs` |
//! | Private roots | `root.rs` |
//! | Copies of a disk, and file corruption | `image.rs`, `corruption.rs` |
//! | Reproducible paths, inodes and times | `paths.rs`, `metadata_calls.rs`, `listing.rs` |
//! | Processes, signals and shared memory | `processes.rs`, `signal_calls.rs`, `shared_memory.rs` |
//! | SDK output and crashed child processes | `reports.rs` |
//! | LeakSanitizer's use of `ptrace` | `leak_check.rs` |
//! | Aimed crashes, stalls and short sends | `process_faults.rs` |
//! | Traces of system calls and files, and packet captures | `call_trace.rs`, `file_accesses.rs`, `wire.rs` |
//! | Stopping a process for a debugger | `breakpoint.rs` |
//! | Host names, `/proc`, limits and the user | `system.rs`, `identity.rs` |
//!
//! # What a program sees
//!
//! Programs can access the user's files. If that user is root, they lose all capabilities but the one to read other users' files.
//! They have reproducible process IDs, and start with umask 022, default signal handlers and fixed resource limits, which the
//! user's own hard limits still cap. A power loss never reverts file permissions, timestamps or extended attributes.
//!
//! # Not simulated
//!
//! Unsupported are raw sockets, urgent data, netlink (except for listing interfaces), io_uring, `splice`, System V semaphores,
//! message queues, `RENAME_EXCHANGE`, namespaces, profiling timers, file leases, `F_NOTIFY`, `F_SETSIG`, `SO_TIMESTAMPING`,
//! `ptrace` (except as LeakSanitizer uses it), and privileged calls such as setting the clock. Using one, or any unknown call,
//! fails and is reported.
//!
//! These differences from Linux are not reported:
//!
//! - There is no congestion control or multicast. The control messages of UDP cover only the destination address, the hop limit,
//!   the traffic class and the time. The backlog of a listening socket is unlimited. A non-blocking socket cannot be reused after
//!   it fails to connect.
//! - `statx`, `O_TMPFILE`, `sendmmsg` and similar newer features fail with errors that make programs fall back to older calls.
//! - A signal from another process is delivered only when the receiver blocks or is stalled. A signal that was blocked when it
//!   was sent has the code `SI_QUEUE`, except in a `signalfd`. `O_ASYNC` signals only input. `SA_NOCLDWAIT` has no effect, and a
//!   child that stops causes no `SIGCHLD`.
//! - Linux AIO performs each write when it is submitted, so a sync covers writes whose completion the program has not awaited.
//! - `mincore`, `SEEK_HOLE`, extended attributes and `/proc/PID/maps` and `auxv` show the real machine. glibc keeps real thread
//!   IDs internally. If you are root, the permissions of directories may not be enforced.
//! - Computation takes no CPU time. Calls that set a priority, a user ID or a file's owner succeed and have no effect.
//! - Anachron detects that a server has exited only if its `run` command exits. A background process may exit, but not crash.
//! - File descriptors 1000 and 1001 are reserved.
//! - A run can depend on which existing directories are in `PATH`. Set `PATH` in `[env]` to share seeds between machines.
//! - The `rdtsc` and `rdrand` instructions are not simulated, although `std::random_device` in libstdc++ is. A program that uses
//!   them may not replay, but usually only the contents of its packets differ. A run's fingerprint ignores those contents. It
//!   covers the history, without memory addresses, and the time, endpoints and length of every packet.

mod addresses;
mod aio;
mod breakpoint;
mod call_trace;
mod channel;
mod control_messages;
mod corruption;
mod directory_log;
mod disk;
mod dispatch;
mod entry_calls;
mod file_accesses;
mod file_calls;
mod identity;
mod image;
mod interfaces;
mod leak_check;
mod listing;
mod locks;
mod metadata_calls;
mod network;
mod node_disk;
mod paths;
mod process_faults;
mod processes;
mod real_files;
mod reports;
mod root;
mod shared_memory;
mod signal_calls;
mod socket;
mod socket_calls;
mod socket_options;
mod socket_transfers;
mod sync_calls;
mod system;
mod tcp;
mod transfer_calls;
mod unix_messages;
mod unix_sockets;
mod unsynced;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder};
use std::io;
use std::net::Ipv4Addr;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anachron_sorted::{SortedMap, SortedSet};
use nix::errno::Errno;

use crate::{Clocks, LostChange};
use breakpoint::Breakpoint;
use disk::Disk;
pub use disk::{DiskFaults, PowerLossMode};
pub(crate) use dispatch::Guest;
pub(crate) use file_calls::{LOCK_COMMANDS, SIGNAL_COMMANDS};
pub(crate) use identity::{Limits, MAX_OPEN_FILES, USER_ID, describe_capabilities, fill, hide_user};
pub use image::DiskImage;
pub(crate) use metadata_calls::TimeFormat;
use network::Network;
pub use network::Packet;
use process_faults::ProcessFaults;
pub use reports::{ChildCrash, SDK_OUTPUT};
pub(crate) use root::Step;
use root::{DATA_MOUNT, Root};
pub(crate) use sync_calls::PendingSync;
use unix_sockets::UnixNames;
pub use wire::PacketEncoder;

/// The path at which every program sees its host's disk.
pub const DATA_DIRECTORY: &str = "/dev/fd/1000";
/// The file descriptor that [`DATA_DIRECTORY`] refers to.
pub(crate) const DATA_FD: i32 = 1_000;
/// The file descriptor of the pipe whose closure kills the program.
pub(crate) const LIFELINE_FD: i32 = 1_001;

/// The virtual inode of the first simulated socket. Other files without a name have lower ones.
const FIRST_SOCKET_INODE: u64 = 1 << 30;

/// A handle to a simulated machine.
#[derive(Clone)]
pub struct Host {
    state: Arc<Mutex<HostState>>,
    is_interrupted: Arc<AtomicBool>,
}

/// The external files and unsupported features that a host's programs have used, which may affect a replay.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct Usage {
    /// The executables, libraries and Java archives that the programs tried to load.
    pub binaries: BTreeSet<PathBuf>,
    /// The other paths outside the host's disk that the programs tried to read, such as scripts.
    pub outside_reads: BTreeSet<PathBuf>,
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
    /// The contents to which a stale block reverts.
    old_pages: corruption::Pages,
    root: Option<Root>,
    /// The real directory of the files that stand in for `/dev/shm` and for sockets outside the disk.
    private_files: PathBuf,
    /// The real directory whose empty subdirectories stand in for those of `/proc` and `/sys`.
    system_directories: PathBuf,
    unix_names: UnixNames,
    /// The virtual inodes of files without a name, by real device and inode.
    anonymous_inodes: SortedMap<(u64, u64), u64>,
    /// Determines the order of directory entries. The first boot sets it.
    listing_salt: Option<u64>,
    /// Whether a program has created a symbolic link, after which paths take longer to resolve.
    has_symlinks: bool,
    reports: reports::Reports,
    process_faults: ProcessFaults,
    breakpoint: Option<Breakpoint>,
    /// The descriptions of recent system calls, or `None` if they are not traced.
    traced_calls: Option<Vec<String>>,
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
        let (backups, private_files) = (scratch.join("backups"), scratch.join("shm"));
        for directory in [disk, scratch, &backups, &private_files] {
            create_private_directory(directory)?;
        }
        let (name, address) = hosts[index].clone();
        Ok(Self {
            is_interrupted: Arc::default(),
            state: Arc::new(Mutex::new(HostState {
                name,
                address,
                hosts: hosts.to_vec(),
                network: Network::new(address, SortedSet::new(), 0)?,
                disk: Disk::new(disk.canonicalize()?, backups),
                root: None,
                private_files: private_files.canonicalize()?,
                system_directories: scratch.canonicalize()?.join("system"),
                unix_names: UnixNames::default(),
                anonymous_inodes: SortedMap::new(),
                old_pages: BTreeMap::new(),
                listing_salt: None,
                has_symlinks: false,
                reports: reports::Reports::default(),
                process_faults: ProcessFaults::default(),
                breakpoint: None,
                traced_calls: None,
                usage: Usage::default(),
            })),
        })
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, HostState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Kills the host's program, even if another thread is running it and it never blocks.
    pub fn interrupt(&self) {
        self.is_interrupted.store(true, Ordering::Relaxed);
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        self.is_interrupted.load(Ordering::Relaxed)
    }

    /// Boots the host, which clears its connections, its shared memory and the `/run` of its root. The seed determines ports and segment boundaries.
    ///
    /// # Errors
    /// Fails if this process is out of file descriptors, or if the shared memory directory cannot be recreated.
    pub fn boot(&self, seed: u64) -> io::Result<()> {
        let host = &mut *self.lock();
        host.network =
            Network::new(host.address, host.hosts.iter().map(|(_, address)| *address).collect(), seed)?;
        host.listing_salt.get_or_insert(seed);
        (host.unix_names, host.anonymous_inodes) = (UnixNames::default(), SortedMap::new());
        host.root.iter_mut().try_for_each(Root::unmount)?;
        fs::remove_dir_all(&host.private_files)?;
        create_private_directory(&host.private_files)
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

    /// Sets whether a file's new length can survive a power loss without its data, as on ext4 with `data=writeback`.
    pub fn set_writeback_journal(&self, is_writeback: bool) {
        self.lock().disk.has_writeback_journal = is_writeback;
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
        let host = &mut *self.lock();
        let unlocked =
            host.root.as_ref().map(|root| real_files::unlock_directories(&root.changes)).transpose()?;
        host.disk.lose_power(mode, seed)?;
        unlocked.map_or(Ok(()), real_files::relock_directories)
    }

    /// Makes every change to the disk durable. No program may be in the middle of a step.
    pub fn sync_disk(&self) {
        let disk = &mut self.lock().disk;
        disk.confirm();
        let sync = disk.start_sync(disk::SyncScope::Everything);
        disk.finish_sync(&sync);
    }

    /// Returns the changes that power losses have undone since the last call.
    pub fn take_lost_changes(&self) -> Vec<LostChange> {
        let host = &mut *self.lock();
        let mut changes = std::mem::take(&mut host.disk.lost_changes);
        for path in changes.iter_mut().flat_map(LostChange::paths) {
            if let Ok(relative) = path.strip_prefix(DATA_MOUNT) {
                *path = relative.to_owned();
            } else if let Some(inside) = host.path_in_root(path) {
                *path = inside;
            }
        }
        changes
    }

    /// Deletes every file on the disk, and every change to the root. No program may be running.
    ///
    /// # Errors
    /// Fails if the real files cannot be deleted.
    pub fn erase_disk(&self) -> io::Result<()> {
        self.lock().erase()
    }

    /// Returns the external files and unsupported features that the host's programs have used so far.
    pub fn usage(&self) -> Usage {
        self.lock().real_usage()
    }
}

impl HostState {
    fn set_clocks(&mut self, now: Clocks) {
        (self.network.now, self.disk.now) = (now.monotonic, now);
    }

    fn erase(&mut self) -> io::Result<()> {
        self.disk.erase()?;
        self.root.iter_mut().try_for_each(Root::erase)
    }

    /// Returns the usage, with the paths of the originals in place of those in the root.
    fn real_usage(&self) -> Usage {
        let mut usage = self.usage.clone();
        if let Some(root) = &self.root {
            for paths in [&mut usage.binaries, &mut usage.outside_reads] {
                let outside = paths.iter().filter(|path| !path.starts_with(DATA_MOUNT));
                *paths = outside.map(|path| root.source_of(path)).collect();
            }
        }
        usage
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

    /// Returns the virtual inode of a file without a name.
    fn anonymous_inode(&mut self, stat: &libc::stat) -> u64 {
        let next = self.anonymous_inodes.len() as u64 + 1;
        match self.network.find(stat.st_ino).filter(|_| stat.st_mode & libc::S_IFMT == libc::S_IFSOCK) {
            Some(id) => FIRST_SOCKET_INODE + id as u64,
            None => *self.anonymous_inodes.entry((stat.st_dev, stat.st_ino)).or_insert(next),
        }
    }

    /// Records the use of an unsupported feature, and returns `error`.
    pub(crate) fn unsupported(&mut self, feature: &'static str, error: Errno) -> Errno {
        self.usage.unsupported.insert(feature);
        error
    }

    /// Records an access to a path outside the disk, unless it is a special file.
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
        } else if !is_special {
            self.usage.outside_reads.insert(path.to_owned());
        }
    }
}

/// Creates a directory that only its owner can use, as PostgreSQL and etcd require.
fn create_private_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().mode(0o700).create(path)
}
