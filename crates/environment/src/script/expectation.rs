//! What a script states about its own run.

use std::fmt;

use anachron_vocabulary::{ClientId, NodeId, Value};

/// The stated outcome of a step, or an `expect` line about the state after one. Neither changes the run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expectation {
    /// The number of steps that have run when it must hold.
    pub step: usize,
    /// The index of its line among the lines of the script.
    pub line: usize,
    /// The claim as it was understood, such as `returns 5` or `n2 leads`.
    pub text: String,
    /// What must hold.
    pub claim: Claim,
    /// Whether the line names another strategy than the script's own.
    pub is_alternative: bool,
}

impl Expectation {
    /// Returns whether this is part of a step's line, as opposed to an `expect` line.
    pub fn is_outcome(&self) -> bool {
        matches!(self.claim, Claim::Outcome(_))
    }

    /// Returns whether this is about the whole run, wherever its line is.
    pub fn is_about_run(&self) -> bool {
        matches!(self.claim, Claim::Violated(_) | Claim::Guarantee(_))
    }
}

/// The content of an [`Expectation`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Claim {
    /// The step has this outcome when it ends.
    Outcome(StepOutcome),
    /// The latest operation of a client has this outcome.
    Operation(ClientId, StepOutcome),
    /// This node considers itself a leader. `None` means that no node does.
    Leader(Option<NodeId>),
    /// The node has crashed, and has not restarted.
    Down(NodeId),
    /// Each of the nodes stores exactly these versions of a key, in any order.
    Stored {
        /// The nodes.
        nodes: Vec<NodeId>,
        /// The name of the key.
        key: String,
        /// One value, or several siblings.
        versions: Vec<StoredVersion>,
        /// The value that a node has until it stores one.
        initial: Value,
    },
    /// The entries of a node's log have these terms.
    Log(NodeId, Vec<u64>),
    /// The run violates the invariant with this name, in any letter case.
    Violated(String),
    /// The history has the consistency level with this name.
    Guarantee(&'static str),
}

/// How a step ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum StepOutcome {
    /// The operation returns a value. `true` and `false` are text.
    Returns(Value),
    /// The operation succeeds.
    Acknowledged,
    /// A node rejects the request.
    Refused,
    /// The client does not know the result.
    Open,
    /// The node becomes a leader.
    Elected,
    /// An election starts, and the node does not win it.
    NotElected,
    /// The step cannot happen, or finds nothing to act on.
    NoEffect,
}

impl fmt::Display for StepOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Returns(Value::Null) => f.write_str("returns nothing"),
            Self::Returns(value) => write!(f, "returns {value}"),
            Self::Acknowledged => f.write_str("is acknowledged"),
            Self::Refused => f.write_str("is refused"),
            Self::Open => f.write_str("stays open"),
            Self::Elected => f.write_str("is elected"),
            Self::NotElected => f.write_str("is not elected"),
            Self::NoEffect => f.write_str("has no effect"),
        }
    }
}

/// A value at a node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoredVersion {
    /// The value. A deleted one is null.
    pub value: Value,
    /// Its clock. A claim without one holds for any.
    pub clock: Option<VersionClock>,
}

/// A clock that a script can state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum VersionClock {
    /// A Lamport timestamp, such as `2@B`.
    Timestamp(u64, NodeId),
    /// A version vector with a count per node, such as `[3, 1]`.
    Vector(Vec<u64>),
}

impl StoredVersion {
    /// Formats the version as a script states it: `X=4 [3, 1]` or `X=5 (2@B)`.
    pub fn format(&self, key: &str, nodes: &[String]) -> String {
        let value = if self.value == Value::Null { "nothing".to_owned() } else { self.value.to_string() };
        match &self.clock {
            None => format!("{key}={value}"),
            Some(VersionClock::Vector(counts)) => format!("{key}={value} {counts:?}"),
            Some(VersionClock::Timestamp(counter, node)) => {
                format!("{key}={value} ({counter}@{})", nodes[node.index()])
            }
        }
    }
}
