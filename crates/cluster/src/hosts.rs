//! Runs unmodified servers and their clients in the simulator.
//!
//! Each host is a node of the simulation, and each TCP segment or UDP datagram is a message, so the simulator's links, clocks
//! and faults apply unchanged. The last host runs the client program, which prints the history.
//!
//! ```text
//! hosts boot ─▶ the client prints its first line ─▶ faults start and heal ─▶ the client reads again and exits
//!               (time 0 of the schedule)
//! ```
//!
//! | Topic | Location |
//! |---|---|
//! | Cluster files, and the faults that a seed gives them | `description.rs` |
//! | Choosing the aimed faults | `description/aim.rs` |
//! | The runs of a guided search | `guide.rs` |
//! | Their faults, some of which repeat those before a rare event | `description/branch.rs` and `description/episode.rs` |
//! | The adapter from a host and its program to a replica | `linux/machine.rs` |
//! | Faults that act on a host's processes or disk | `linux/faults.rs` |
//! | Setup commands that run once for all seeds | `linux/setup.rs` |
//! | Graceful stops and operator actions | `linux/machine/operator.rs` |
//! | The end of a run, after its client has exited | `linux/faults/recovery.rs` |
//! | Running the simulation, and collecting its trace | `linux.rs` |
//! | Packet captures | `linux/capture.rs` |
//!
//! This requires Linux on x86-64. Elsewhere, [`simulate_with`] returns an error.

pub(crate) mod description;
pub(crate) mod guide;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod linux;
mod options;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::{fmt, io};

use anachron_sim::{Environment, Fault};
pub(crate) use anachron_supervisor::{CrashPoint, Damage, LostChange, check_support, diagnostics};
use anachron_trace::{Event, Fingerprint};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};
pub(crate) use options::{Effect, Inspector, Options, ServerState};

/// The default time limit for the client to print its first line.
pub(crate) const START_LIMIT: VirtualDuration = VirtualDuration::secs(120);

/// The initial reading of the monotonic clock of a host that boots at the start of a run, in nanoseconds.
pub(crate) const UPTIME: u64 = 1_000_000_000_000;

/// The default wall-clock time at the start of a run (1 January 2026), in nanoseconds since the Unix epoch.
pub(crate) const EPOCH: u64 = 1_767_225_600_000_000_000;

/// The start of a log line that the command of an action has written.
pub(crate) const ACTION_PREFIX: &str = "[action] ";

/// The start of a log line that was written to the output file of the Antithesis SDKs.
pub(crate) const SDK_PREFIX: &str = "[sdk] ";

/// Replaces [`SDK_PREFIX`] if the program ended before it had written the newline.
pub(crate) const UNFINISHED_SDK_PREFIX: &str = "[sdk, unfinished] ";

/// The start of the line with which the client names the leader in its log.
const LEADER_PREFIX: &str = "anachron: leader ";

/// The configuration of one host: its name, commands, environment and initial files.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub(crate) struct HostSpec {
    /// The host name.
    pub name: String,
    /// A shell command that prepares the disk before the first start.
    pub setup: Option<String>,
    /// If set, `setup` runs only once, for all runs that share this cache. It must not contact another host.
    pub setup_cache: Option<SetupCache>,
    /// The shell command that runs at every boot.
    pub run: String,
    /// Whether the `run` command is started again if it exits.
    pub restarts: bool,
    /// Whether a file's new length can survive a power loss without its data.
    pub has_writeback_journal: bool,
    /// Whether the seed preempts the threads of the `run` command.
    pub preempts: bool,
    /// The environment of both commands, to which `HOST`, `IP`, `DATA`, `HOME`, `PWD`, `TMPDIR` and the
    /// variables of the Antithesis SDKs are added.
    pub environment: Vec<(OsString, OsString)>,
    /// The relative paths and contents of the files that the disk starts with. They are not restored if the disk is
    /// erased, which happens before `setup` runs and in a crash that wipes the disk.
    pub files: &'static [(&'static str, &'static str)],
    /// The host's private root. Without one, it shares the machine's files.
    pub root: Option<Root>,
}

/// The directories of which a host gets a private, writable view.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) struct Root {
    /// The canonical path of the directory that becomes `/`.
    pub source: PathBuf,
    /// The canonical path of the test's directory.
    pub test_directory: PathBuf,
    /// The path at which the host sees that directory.
    pub test_mount: PathBuf,
}

/// The disk that one host's setup command has left. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct SetupCache(
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))] std::sync::Arc<linux::setup::Slot>,
);

impl fmt::Debug for SetupCache {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("SetupCache")
    }
}

/// The reason that a run ended early.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) struct Termination {
    /// The host whose command ended.
    pub node: NodeId,
    /// The command.
    pub command: Command,
    /// The time at which it ended.
    pub time: VirtualTime,
    /// Its exit code, unless it was killed.
    pub code: Option<i32>,
    /// Whether the supervisor killed it for exceeding a limit.
    pub exceeded_limit: bool,
    /// A description of how it ended, such as `exited with code 1`.
    pub description: String,
    /// A description of the thread and its stack, if the command was killed because it never blocked.
    pub stack: Option<String>,
}

/// One of the commands that a host runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) enum Command {
    /// [`HostSpec::setup`].
    Setup,
    /// The first start of [`HostSpec::run`].
    FirstStart,
    /// A later start of [`HostSpec::run`].
    Restart,
    /// A process that [`HostSpec::run`] has started.
    Child,
}

/// A packet between two hosts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) struct PacketRecord {
    /// The time at which it was sent.
    pub sent: VirtualTime,
    /// The sender and the receiver.
    pub hosts: [NodeId; 2],
    /// The source and destination ports.
    pub ports: [u16; 2],
    /// The number of bytes of data.
    pub length: usize,
    /// Whether it reached the receiver. A packet that was in flight at the end of the run did not.
    pub is_delivered: bool,
}

/// The result of one run. Times are measured from the boot of the hosts.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub(crate) struct Outcome {
    /// A hash of the history without its memory addresses, and of the time, endpoints and length of every packet.
    pub fingerprint: Fingerprint,
    /// The client's standard output.
    pub history: String,
    /// The faults, boots, crashes and pauses, and a note for each line of a log. An aimed crash begins when it is triggered,
    /// and an action when its command starts.
    pub events: Vec<Event>,
    /// The faults of the environment. One that targets the leader is replaced by what it did, which is nothing if there was no
    /// leader.
    pub faults: Vec<Fault>,
    /// For each power loss, its time, its host and the changes that it undid.
    pub power_losses: Vec<(VirtualTime, NodeId, Vec<LostChange>)>,
    /// For each corruption, its time, its host and a description of the damage, unless there was no data to damage.
    pub damages: Vec<(VirtualTime, NodeId, Option<String>)>,
    /// The name of each action whose command has exited, and whether it succeeded.
    pub actions: Vec<(String, bool)>,
    /// For each exit of a server that is no failure, its time, its host and whether it causes a restart.
    pub allowed_exits: Vec<(VirtualTime, NodeId, bool)>,
    /// The packets between hosts, in the order in which they were sent.
    pub traffic: Vec<PacketRecord>,
    /// Those packets in the pcap format, if [`Options::captures_packets`] is set.
    pub capture: Vec<u8>,
    /// The time, host and description of each system call, if [`Options::traces_calls`] is set.
    pub calls: Vec<(VirtualTime, NodeId, String)>,
    /// The time, host, verb and path of each access to a file on a server's disk, if [`Options::traces_files`] is set.
    pub file_accesses: Vec<(VirtualTime, NodeId, &'static str, PathBuf)>,
    /// The time of the client's first line, if it printed one.
    pub start: Option<VirtualTime>,
    /// The time at which the client exited normally, if it did.
    pub finish: Option<VirtualTime>,
    /// The time at which the run ended after that, once the faults had healed and the servers had kept running.
    pub recovery: Option<VirtualTime>,
    /// The number of TCP sends that were split in two.
    pub split_sends: u64,
    /// The exit that ended the run early, if there was one.
    pub termination: Option<Termination>,
    /// The number of the last system call on the host of [`Options::breakpoint`], ignoring those of shells if there are others.
    pub last_call: Option<u64>,
    /// The number of packets between hosts.
    pub packets: u64,
    /// The executables, libraries and Java archives that the hosts tried to load.
    pub binaries: BTreeSet<PathBuf>,
    /// The other paths outside the hosts' disks that a program tried to read, such as scripts.
    pub outside_reads: BTreeSet<PathBuf>,
    /// The features of Linux that a program tried to use and that are not simulated.
    pub unsupported: BTreeSet<&'static str>,
    /// Notes on the patches to a program's code that could not be applied, and on threads that spin.
    pub limitations: BTreeSet<String>,
    /// The files outside the hosts' disks that a program tried to change.
    pub outside_writes: BTreeSet<PathBuf>,
}

/// Runs a cluster until the client has exited and the servers have recovered, a server exits unexpectedly, or the environment's
/// duration has passed since the client's first line. Returns `None` if `interrupted` is set.
///
/// `environment` has one node per host and no clients, and its faults have fixed times and targets. Each host's disk is a
/// subdirectory of `directory`, which must be empty. The disks are kept after the run, and the changes to a host's root
/// are in `NAME.root`. A fault may target the leader, which is the host that the client last named by logging `anachron: leader NAME`.
///
/// # Errors
/// Fails if this machine cannot supervise programs, or if the directories cannot be written. A cached setup that
/// contacts another host gives an error of kind [`io::ErrorKind::InvalidInput`] that has no OS error code, and so does
/// a root without a shell. If a root cannot be mounted, the kind is [`io::ErrorKind::Unsupported`].
pub(crate) fn simulate_with(
    hosts: &[HostSpec],
    environment: &Environment,
    options: Options,
    directory: &Path,
    interrupted: &AtomicBool,
) -> io::Result<Option<Outcome>> {
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    return linux::simulate(hosts, environment, options, directory, interrupted);
    #[cfg(not(all(target_os = "linux", target_arch = "x86_64")))]
    {
        let _ = (hosts, environment, options, directory, interrupted);
        Err(io::Error::other("simulating servers requires Linux on x86-64"))
    }
}
