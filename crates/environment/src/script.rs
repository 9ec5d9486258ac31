//! A script: an order of events that replaces the timing of a run.
//!
//! Each step has its own interval of virtual time, so its faults, commands and calls are those of an ordinary
//! [`Environment`](crate::Environment). The script adds what an environment cannot say: which messages arrive, and which timers fire.
//!
//! # Add a verb to scripts
//!
//! A verb that only starts or ends a fault needs no new action: add it to `crates/scenario/src/steps/faults.rs`. Otherwise,
//! follow `timeout`.
//!
//! | File | Change |
//! |-|-|
//! | `crates/environment/src/script.rs` | A variant of `StepAction` |
//! | `crates/scenario/src/steps/compile.rs` | The verb and its arguments |
//! | `crates/scenario/src/steps/clauses.rs`, `crates/scenario/src/steps/expectations.rs` | The clauses that it accepts, such as `reaching`, and the outcomes that a script may state for it |
//! | `crates/scenario/src/steps/canonical.rs`, `crates/scenario/src/steps/names.rs` | Which spellings mean the same in a baseline, and whether the step may elect a leader |
//! | `crates/sim/src/simulation/script.rs`, `crates/sim/src/simulation/script/outcomes.rs` | Its effect, and the comparison with a stated outcome |
//! | `crates/experiment/src/explore/script.rs` | What the step allows `explore` to do |
//! | `crates/findings/src/coverage/steps.rs` | Whether the step is a failover, after which a script should read something |
//! | `crates/report/src/script/` | The sentence that describes the step, and its drawing |
//! | `crates/page/web/src/script/notation.ts`, `crates/page/web/src/script/suggestions.ts` | The editor's help, and the menu of a node |
//! | `docs/scripts.md` | Its row in the grammar |
//!
//! Add the verb to the random scripts in `crates/cli/tests/it/steps/random.rs`. The page knows it only after you run `cargo
//! xtask engine`.

mod expectation;

use anachron_vocabulary::{ClientId, Endpoint, NodeId, VirtualDuration, VirtualTime};

pub use expectation::{Claim, Expectation, StepOutcome, StoredVersion, VersionClock};

/// Parts of the names of timers that detect a failed leader. A replica that is driven by ticks may call its only timer `()`.
const FAILURE_TIMERS: [&str; 6] = ["elect", "suspect", "suspicion", "viewchange", "tick", "()"];

/// The number of times that `timeout` fires a timer to which the node does not react.
pub const MAX_TICKS: usize = 100;

/// Returns whether `timeout` fires the timer that has this `Debug` output.
pub fn is_failure_timer(name: &str) -> bool {
    let name = name.to_lowercase();
    FAILURE_TIMERS.iter().any(|part| name.contains(part))
}

/// The steps of a run, and the state from which it starts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub struct Script {
    /// The steps, in order.
    pub steps: Vec<ScriptStep>,
    /// The logs with which the nodes first boot, if the script gives any.
    pub start: Option<GivenLogs>,
    /// Whether the nodes hold no election before the first step.
    pub skips_election: bool,
    /// What the script states about its run, in the order of the steps. The claims about the whole run come last.
    pub expectations: Vec<Expectation>,
    /// The names of the nodes.
    pub nodes: Vec<String>,
    /// The names of the clients. In the history, a client that shares its name with a node has a prefix.
    pub clients: Vec<String>,
    /// The indices of the lines that end all network faults.
    pub heal_lines: Vec<usize>,
    /// The indices of the lines that freeze a clock, or let it run again.
    pub freeze_lines: Vec<usize>,
    /// Whether the order of a list matters. It does not for siblings, or for the elements of a set.
    pub has_ordered_lists: bool,
    /// Whether a line states the verdict or the anomaly.
    pub states_verdict: bool,
    /// Whether the run has one of the other strategies about which the script makes statements, and `expectations` include those.
    pub is_alternative: bool,
}

impl Script {
    /// Returns what must hold when a number of steps have run.
    pub fn expectations_after(&self, steps: usize) -> &[Expectation] {
        let start = self.expectations.partition_point(|expectation| expectation.step < steps);
        let end = self.expectations.partition_point(|expectation| expectation.step <= steps);
        &self.expectations[start..end]
    }

    /// Returns the number of the step that is in progress at a time, or 0 before the first.
    pub fn step_at(&self, time: VirtualTime) -> usize {
        self.steps.partition_point(|step| step.at <= time)
    }

    /// Returns the outcome with which the line of a step ends, if it has one. The first step has the number 1.
    pub fn stated_outcome(&self, step: usize) -> Option<(&Expectation, &StepOutcome)> {
        let first = self.expectations_after(step).first()?;
        if let Claim::Outcome(outcome) = &first.claim { Some((first, outcome)) } else { None }
    }
}

/// The persistent state of the nodes before the first step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GivenLogs {
    /// The term that every node has reached.
    pub term: u64,
    /// The terms of each node's entries, indexed by node.
    pub logs: Vec<Vec<u64>>,
}

/// One step of a [`Script`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ScriptStep {
    /// The step as it was understood, without its outcome. It is a line that gives the same run.
    pub text: String,
    /// The index of its line among the lines of the script.
    pub line: usize,
    /// The start of the step's interval.
    pub at: VirtualTime,
    /// The start of the next interval.
    pub end: VirtualTime,
    /// What happens first.
    pub action: StepAction,
    /// Which of the resulting messages stay in flight.
    pub reach: Reach,
}

impl ScriptStep {
    /// The length of a step's interval, apart from the time that it waits. The nodes boot in the first such interval.
    pub const LENGTH: VirtualDuration = VirtualDuration::millis(1);
}

/// The event that starts a step.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepAction {
    /// A client calls its next operation.
    Call(Attempt),
    /// A client sends its open request again.
    Retry(Attempt),
    /// Faults of the environment begin or end.
    Fault,
    /// The environment's operator promotes the node.
    Promote(NodeId),
    /// The node's election or failure timer fires.
    Timeout(NodeId),
    /// Messages in flight arrive.
    Deliver(Links),
    /// Messages in flight are lost.
    Drop(Links),
    /// Messages in flight between nodes are copied.
    Duplicate(Links),
    /// The node's pending syncs complete.
    Sync(NodeId),
    /// The node's next timer whose name contains this text fires.
    Fire(NodeId, String),
    /// Time passes, and timers fire.
    Wait(VirtualDuration),
    /// Nothing happens, and the report shows the nodes' state.
    Show,
}

/// A request of a client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Attempt {
    /// The client.
    pub client: ClientId,
    /// The receiver. Without one, the client picks a node and follows its redirects.
    pub node: Option<NodeId>,
    /// Whether the client's next step is a retry, so that a rejection does not end the operation.
    pub is_retried: bool,
}

/// The messages in flight on a set of directed links. An empty list stands for every endpoint.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Links {
    /// The senders.
    pub from: Vec<Endpoint>,
    /// The receivers.
    pub to: Vec<Endpoint>,
    /// The only message that is meant, unless all are.
    pub message: Option<MessageChoice>,
}

/// One of the messages in flight.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct MessageChoice {
    /// Its type, in any letter case. `None` stands for every type.
    pub kind: Option<String>,
    /// The number of older messages of that type on the same links.
    pub older: usize,
}

impl Links {
    /// Returns whether the set has a link.
    pub fn contains(&self, from: Endpoint, to: Endpoint) -> bool {
        (self.from.is_empty() || self.from.contains(&from)) && (self.to.is_empty() || self.to.contains(&to))
    }
}

/// The limits on the messages of a step. By default, all of them arrive.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // each is a clause
pub struct Reach {
    /// The only nodes that receive messages, apart from those at which the step starts.
    pub nodes: Option<Vec<NodeId>>,
    /// Whether a leader's messages stay in flight.
    pub until_elected: bool,
    /// Whether only the messages of the nodes at which the step starts arrive.
    pub once: bool,
    /// Whether responses to clients stay in flight.
    pub without_reply: bool,
    /// Whether the syncs that nodes start stay pending.
    pub without_sync: bool,
}
