//! Which faults and operator commands of a run have acted, and why the others have not.

use anachron_node::IgnoredCommand;

/// The simulator's record of one run. Removing an idle fault or command would leave the history unchanged.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Activity {
    /// For each fault of the environment, the reason why it was idle, or `None` if it acted.
    pub faults: Vec<Option<Idle>>,
    /// The same for each operator action.
    pub commands: Vec<Option<Idle>>,
    /// The number of faults that acted only after the workload, so that only the final reads could notice them.
    pub late_faults: u64,
    /// The types of the messages that nodes sent while a fault was waiting for one of a certain type.
    pub message_types: Vec<String>,
    /// The parts of the scenario that these replicas cannot be subjected to.
    pub limitations: Vec<Limitation>,
    /// The methods of `Replica` that gave their safety checks nothing to look at, if those checks ran.
    pub idle_hooks: Option<Vec<&'static str>>,
    /// The steps of a script that have not gone as it says.
    pub steps: Vec<StepFinding>,
}

/// A problem with one line of a script.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct StepFinding {
    /// The number of the step, from 1. For an `expect` line, the number of steps before it.
    pub step: usize,
    /// The index among the lines of the script.
    pub line: usize,
    /// The problem.
    pub problem: StepProblem,
}

/// The content of a [`StepFinding`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum StepProblem {
    /// What the line states does not hold.
    Differs {
        /// What holds instead, such as `it returns 1`.
        found: String,
    },
    /// The step is refused, impossible, empty or left open, and the script does not say so.
    Unstated {
        /// What has become of the step, such as `stays open`.
        found: String,
        /// The outcome that the step would have to state.
        statement: String,
        /// Whether the step has had no effect at all.
        is_idle: bool,
        /// A way to make the step work.
        hint: Option<String>,
    },
    /// The run stopped before the end of the step.
    Stopped,
}

/// Something that a scenario asks for, and that a run of node programs could not test.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Limitation {
    /// A node with files crashed, and its directory cannot lose unsynced writes.
    PowerLoss,
    /// The scenario sets the latency of disks, and the nodes have ordinary directories.
    DiskLatency,
    /// A node lost its disk or its power, and may keep its files elsewhere.
    OutsideFiles,
    /// The scenario has expectations of the nodes' final values, which they do not report.
    UnknownContents,
}

/// The reason why a fault or command was idle. A later variant came closer to acting.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Idle {
    /// The run ended before its start.
    NotStarted,
    /// Too few writes were acknowledged to trigger it.
    NotTriggered,
    /// It targets the leader, and there was none at its start or at the end of the run.
    Leaderless,
    /// It targets the leader, and there was none at its start.
    NoLeader,
    /// It targets the leader, which the limits of its plan protect.
    Excluded,
    /// Its probability or delay is zero.
    Zero,
    /// Its node was down or paused.
    NodeDown,
    /// Its node or client had nothing to process.
    NoInput,
    /// Its node did not read the wall clock afterwards.
    WallClockUnread,
    /// Its node neither read a clock afterwards nor had a timer.
    ClocksUnread,
    /// Its node did not write to the disk or sync it.
    NoDiskAccess,
    /// Its node did not restart, and so never depended on the contents of its disk.
    NoRestart,
    /// No message used its links.
    NoMessage,
    /// No message of its type used its links.
    NoSuchMessage,
    /// Messages used its links, but it spared them all.
    Chance,
    /// The node ignored the command.
    Ignored(IgnoredCommand),
    /// It started after the last operation had ended, and found nothing to act on.
    StartedLate,
    /// It had no effect until the last operation had ended.
    TooLate,
}

impl Idle {
    /// A disk fault targets a node program that has an ordinary directory.
    pub const UNSIMULATED_DISK: Self = Self::Ignored(IgnoredCommand::Because("disk-not-simulated"));
}
