//! Client settings: workloads, node selection and retries.

use std::fmt;

use anachron_vocabulary::{ClientId, Key, NodeId, Operation, VirtualDuration, VirtualTime};

use crate::Distribution;

/// The configuration of one client.
#[derive(Clone, PartialEq, Debug)]
pub struct ClientPlan {
    /// The client's name.
    pub name: String,
    /// The operations that it issues.
    pub workload: Workload,
    /// The policy for choosing a node.
    pub choice: NodeChoice,
    /// The timeout for each attempt.
    pub timeout: VirtualDuration,
    /// The retry policy.
    pub retry: Retry,
}

impl ClientPlan {
    /// Groups clients by process. Consecutive clients named `A.1`, `A.2`, … are concurrent request streams of
    /// one process, `A`.
    pub fn group_by_process(clients: &[Self]) -> Vec<Vec<ClientId>> {
        let mut groups: Vec<(&str, Vec<ClientId>)> = Vec::new();
        for (index, plan) in clients.iter().enumerate() {
            let process = match plan.name.rsplit_once('.') {
                Some((process, stream)) if stream.parse::<u32>().is_ok() => process,
                _ => &plan.name,
            };
            let client = ClientId::from_index(index);
            match groups.last_mut() {
                Some((last, streams)) if *last == process => streams.push(client),
                _ => groups.push((process, vec![client])),
            }
        }
        groups.into_iter().map(|(_, streams)| streams).collect()
    }
}

/// The operations that a client issues. They are sequential: each starts at least one nanosecond after the
/// previous one ends.
#[derive(Clone, PartialEq, Debug)]
pub enum Workload {
    /// A fixed sequence of operations.
    Script(Vec<ScriptedOperation>),
    /// Operations generated from the client's random stream, until the configured number is reached or the
    /// run ends.
    Generated(Generated),
}

impl Workload {
    /// Returns the process by which operations arrive, if they do not wait for each other.
    pub fn rate(&self) -> Option<Rate> {
        match self {
            Self::Script(_) => None,
            Self::Generated(generated) => generated.rate,
        }
    }

    /// Returns the number of operations, assuming that the run is long enough for all of them.
    pub fn operations(&self) -> usize {
        match self {
            Self::Script(operations) => operations.len(),
            Self::Generated(generated) => generated.operations as usize,
        }
    }
}

/// One operation of a script.
#[derive(Clone, PartialEq, Debug)]
pub struct ScriptedOperation {
    /// The earliest time of the call.
    pub at: VirtualTime,
    /// The key of the object that the operation acts on.
    pub key: Key,
    /// The operation.
    pub operation: Operation,
    /// The node to try first, overriding the client's policy.
    pub node: Option<NodeId>,
}

/// A workload that is generated from the client's random stream.
#[derive(Clone, PartialEq, Debug)]
pub struct Generated {
    /// The earliest time of the first call.
    pub start: VirtualTime,
    /// The number of operations.
    pub operations: u32,
    /// The pause before each call, including the first.
    pub think_time: Distribution,
    /// The objects, with weights. An empty list stands for that of the nearest earlier client which has one, so that many clients
    /// can share many keys.
    pub keys: Vec<(u32, Key)>,
    /// The kinds of operation, with weights.
    pub mix: Vec<(u32, OperationKind)>,
    /// The source of written values.
    pub values: Values,
    /// The arrival process that replaces `think_time` and `operations`, if any.
    pub rate: Option<Rate>,
    /// Whether the workload repeats its `mix` in order, each kind as often as its weight, instead of drawing from it.
    /// The operations of one round have the same key, and no think time between them.
    pub repeats_mix: bool,
}

/// A Poisson process of operations, which the streams of a client share.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rate {
    /// The mean number of arrivals per second.
    pub per_second: f64,
    /// The number of arrivals after which the process ends.
    pub arrivals: Option<u32>,
}

/// Returns the weights of `keys` keys, of which the k-th is proportional to `1 / k^exponent`. Their sum fits in a `u32`.
pub fn zipf_weights(keys: usize, exponent: f64) -> Vec<u32> {
    const TOTAL: f64 = 4e9;
    let weights = (1_u32..).take(keys).map(|rank| libm::pow(rank.into(), -exponent));
    let sum: f64 = weights.clone().sum();
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // from 0 to `TOTAL`
    weights.map(|weight| (weight / sum * TOTAL).round() as u32).collect()
}

/// An operation without its arguments.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum OperationKind {
    /// Returns the object's value.
    Read,
    /// Replaces the object's value.
    Write,
    /// Replaces the value if it equals an expected one.
    CompareAndSet,
    /// Appends text to a string, or an element to a list.
    Append,
    /// Removes a key's value.
    Delete,
    /// Acquires the lock.
    Acquire,
    /// Releases the lock.
    Release,
    /// Adds an element at the tail of a queue.
    Enqueue,
    /// Removes and returns the head of a queue.
    Dequeue,
    /// Adds an element to a set.
    Add,
    /// Removes an element from a set.
    Remove,
    /// Returns whether a set contains an element.
    Contains,
    /// Adds a number to a counter. Generated workloads always add 1.
    Increment,
    /// Makes a candidate the leader of an election object, unless another candidate already is.
    Claim,
    /// Ends a candidate's leadership.
    Resign,
    /// Reads and writes several registers atomically. A generated workload chooses the registers from its
    /// keys. The first key has a weight of zero and names the object that contains all the registers.
    Transaction,
    /// Alternately acquires and releases a lock. This is the only useful pattern in a generated workload, so
    /// `Acquire` and `Release` behave the same way there.
    Lock,
}

impl OperationKind {
    /// The kinds that a script can use.
    pub const ALL: [Self; 16] = [
        Self::Read,
        Self::Write,
        Self::CompareAndSet,
        Self::Append,
        Self::Delete,
        Self::Acquire,
        Self::Release,
        Self::Enqueue,
        Self::Dequeue,
        Self::Add,
        Self::Remove,
        Self::Contains,
        Self::Increment,
        Self::Claim,
        Self::Resign,
        Self::Transaction,
    ];

    /// Returns the name used in scenario and history files.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::CompareAndSet => "cas",
            Self::Append => "append",
            Self::Delete => "delete",
            Self::Acquire => "acquire",
            Self::Release => "release",
            Self::Enqueue => "enqueue",
            Self::Dequeue => "dequeue",
            Self::Add => "add",
            Self::Remove => "remove",
            Self::Contains => "contains",
            Self::Increment => "increment",
            Self::Claim => "claim",
            Self::Resign => "resign",
            Self::Transaction => "txn",
            Self::Lock => "lock",
        }
    }

    /// Returns `false` for reads and lock operations, which never use a generated value, and `true` for all
    /// other kinds. That includes some without an argument, such as `Delete` and `Dequeue`.
    pub fn takes_value(self) -> bool {
        !matches!(self, Self::Read | Self::Acquire | Self::Release | Self::Lock)
    }
}

impl fmt::Display for OperationKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The size of the range of unique values that is reserved for each client.
pub const UNIQUE_VALUES_PER_CLIENT: u32 = 1_000_000;

/// The source of values in a generated workload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Values {
    /// No two operations of a run write the same value.
    Unique,
    /// Uniformly random integers less than this bound.
    Below(u32),
}

/// A client's policy for choosing a node. Lists must not be empty.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NodeChoice {
    /// Always uses this node.
    Fixed(NodeId),
    /// Moves to the next node on every attempt.
    RoundRobin(Vec<NodeId>),
    /// Starts with a random node from the list, and moves to the next only after an unsuccessful attempt.
    Sticky(Vec<NodeId>),
    /// Starts with the node that has the lowest mean latency from this client, and moves to the next nearest
    /// after an unsuccessful attempt.
    Nearest,
    /// Starts with the first node and follows redirects to the leader. Moves to the next node after any other
    /// unsuccessful attempt.
    Leader(Vec<NodeId>),
}

/// A client's retry policy.
#[derive(Clone, PartialEq, Debug)]
pub struct Retry {
    /// The maximum number of attempts per operation, including the first.
    pub attempts: u32,
    /// The delay before the next attempt. It is skipped after a redirect to the leader.
    pub backoff: Distribution,
    /// The factor by which each backoff of an operation exceeds the previous one.
    pub backoff_multiplier: Option<f64>,
    /// The longest backoff.
    pub max_backoff: Option<VirtualDuration>,
    /// The action to take after an attempt times out or its response leaves the outcome unknown.
    pub after_timeout: AfterTimeout,
    /// The interval at which to retry an acquire while another client holds the lock. Each retry uses a new
    /// request ID. Retries are limited by `deadline` but not by `attempts`. If `None`, the acquire fails
    /// instead.
    pub lock_retry_interval: Option<VirtualDuration>,
    /// The time limit for an operation, including all attempts, or `None` for no limit.
    pub deadline: Option<VirtualDuration>,
}

/// A client's action after a timeout, when it cannot know whether the request took effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AfterTimeout {
    /// Gives up, leaving the outcome unknown.
    GiveUp,
    /// Retries with the same request ID, so that a session can deduplicate the request.
    SameRequest,
    /// Retries with a new request ID, as a client without a session would.
    NewRequest,
}

impl AfterTimeout {
    /// All variants, with their names in scenario files.
    pub const ALL: [(&'static str, Self); 3] =
        [("give-up", Self::GiveUp), ("same-request", Self::SameRequest), ("new-request", Self::NewRequest)];
}
