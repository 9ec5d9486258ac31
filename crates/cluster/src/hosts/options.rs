//! The faults that only a host can implement, and the tools for debugging a run.

use anachron_vocabulary::{NodeId, VirtualDuration};

use crate::hosts::{CrashPoint, Damage};

/// What a host does in place of a scheduled fault, which then supplies only its times and its targets.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) enum Effect {
    /// Delays a crash of one host until a system call. If the fault ends first, nothing happens.
    AimedCrash {
        /// The calls to count.
        point: CrashPoint,
        /// The number of the call, counting from 1 at the start of the fault.
        nth: u32,
        /// The time after which the host restarts, if that is before the end of the fault.
        downtime: Option<VirtualDuration>,
    },
    /// Suspends single threads before some of their I/O calls, for at most this long.
    Stall(VirtualDuration),
    /// Makes non-blocking sends accept only a part of their data.
    ShortSends,
    /// Stops the server with `SIGTERM`, and starts it again when the fault ends.
    Stop,
    /// Runs a shell command on the host. A command that a crash interrupts is run again.
    Action {
        /// The name of the action.
        name: String,
        /// The command.
        command: String,
        /// What happens to the host's server.
        server: ServerState,
    },
    /// Damages a file after a kill of one server, which may then exit at any time.
    Corrupt {
        /// The type of damage.
        damage: Damage,
        /// A part of the file's path. If it is empty, any file may be chosen.
        file: String,
        /// The seed that chooses the file and the place.
        choice: u64,
    },
}

/// The state of a server while an action runs on its host.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub(crate) enum ServerState {
    /// It keeps running.
    #[default]
    Running,
    /// It is stopped gracefully before the command, and started after it. Only one host at a time runs such an action.
    Stopped,
    /// It leaves the cluster: from the start of the command, it may exit and is never started again.
    Removed,
}

/// Receives a host and the real IDs of its main processes.
pub(crate) type Inspector = Box<dyn Fn(NodeId, &[u32])>;

/// The options of [`simulate_with`](crate::hosts::simulate_with). Those for tracing and inspecting do not affect the run.
#[derive(Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools, reason = "the options are independent")]
pub(crate) struct Options {
    /// The effect, if any, of each fault of the environment, by index.
    pub effects: Vec<Option<Effect>>,
    /// The time limit for the client's first line, in place of [`START_LIMIT`](crate::hosts::START_LIMIT).
    pub start_limit: Option<VirtualDuration>,
    /// The wall-clock time at the start, in place of [`EPOCH`](crate::hosts::EPOCH).
    pub epoch: Option<u64>,
    /// If set, the client starts this much later, and the servers' disks are synced when the faults start.
    pub settle: Option<VirtualDuration>,
    /// Whether the faults start together with the client, whose standard output is then a log and not a history.
    pub is_test: bool,
    /// Whether no TCP send is split in two.
    pub keeps_sends_whole: bool,
    /// Whether to fill [`Outcome::capture`](crate::hosts::Outcome::capture).
    pub captures_packets: bool,
    /// Whether to fill [`Outcome::calls`](crate::hosts::Outcome::calls).
    pub traces_calls: bool,
    /// Whether to fill [`Outcome::file_accesses`](crate::hosts::Outcome::file_accesses).
    pub traces_files: bool,
    /// Called at the end of the run for each host whose program is running, before that is killed.
    pub inspector: Option<Inspector>,
    /// Ends the run before a host makes the system call with this number. The inspector gets that process first.
    pub breakpoint: Option<(NodeId, u64)>,
}
