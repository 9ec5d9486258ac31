//! Named configurations of a strategy, with their guarantees, fault models and published costs.
//!
//! A strategy's guarantee depends on its options. A [`Mode`] records the options and the guarantee as data.
//! Each mode determines the harshest environment in which the guarantee must hold (its campaign), a row
//! of the overview, and the test that demonstrates what is *not* guaranteed.
//!
//! All modes assume an asynchronous network: messages may be dropped, duplicated, delayed or reordered, and
//! any set of directed links may fail. They also assume that synced data is durable. [`Crashes`] and
//! [`Clocks`] describe the assumptions that differ between modes.

use std::fmt;

use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels;

/// A named configuration of a strategy.
#[derive(Clone, Copy, Debug)]
pub struct Mode {
    /// The name, which is unique across all strategies, such as `raft-lease`.
    pub name: &'static str,
    /// The options, as the text of a JSON object. The placeholders `$nodes`, `$majority` and `$minority` are
    /// replaced with node counts before it is parsed.
    pub options: &'static str,
    /// The publication that describes the protocol and its costs.
    pub source: &'static str,
    /// The consistency guarantee.
    pub promise: Consistency,
    /// Which replicas must agree after healing.
    pub at_rest: Convergence,
    /// Whether nodes report their commit index and guarantee never to retract a committed entry while they
    /// are running.
    pub keeps_commits: bool,
    /// The crashes that the mode tolerates.
    pub crashes: Crashes,
    /// The links that suffice for the mode to make progress while all other links are down, or `None` if they
    /// are unknown.
    pub goes_on: Option<RequiredLinks>,
    /// The assumptions about clocks.
    pub clocks: Clocks,
    /// Whether clients may retry after a timeout.
    pub retries: Retries,
    /// The roles of the nodes.
    pub cluster: Cluster,
    /// The data type that clients operate on.
    pub object: Object,
    /// The nodes that receive the requests when costs are measured.
    pub asks: RequestTargets,
    /// The published cost of a write or lock acquisition.
    pub write: PaperCost,
    /// The published cost of a read or lock release.
    pub read: PaperCost,
    /// The reason why the measured cost differs from the published one, if it does.
    pub difference: Option<&'static str>,
}

/// The consistency guarantee of a mode.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Consistency {
    /// Linearizable.
    Linearizable,
    /// Weaker than linearizability.
    Less {
        /// The consistency level that is guaranteed instead.
        level: Level,
        /// A run that is not linearizable.
        shown_by: Violation,
    },
}

/// A guarantee that is weaker than linearizability.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Level {
    /// Sequential consistency, provided that each client stays with one node.
    Sequential,
    /// Causal consistency, provided that each client stays with one node.
    Causal,
    /// Eventual consistency: the replicas converge.
    Eventual,
    /// Eventual consistency that keeps concurrent writes as siblings. A write is discarded only if a later
    /// write has observed it.
    Siblings,
    /// Linearizable under two timing assumptions. First, no process is paused and no message is delayed between
    /// a worker's last check that its lock is valid and the write that follows. Second, no clock jump or loss of
    /// state invalidates a lock.
    OnTime,
    /// No guarantee about which writes other nodes observe, or when.
    Nothing,
}

/// A run of the mode's campaign scenario that is not linearizable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The seed.
    pub seed: u64,
    /// The kind of anomaly.
    pub kind: AnomalyKind,
}

/// The state of the replicas once all faults have healed and the cluster is quiescent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Convergence {
    /// All replicas of an object store the same value.
    AllAgree,
    /// A majority stores the same value for each object. The others are updated only by a later operation.
    MajorityAgrees,
    /// The replicas may differ forever.
    MayDiffer,
}

/// The crashes that a mode tolerates.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Crashes {
    /// Any number of nodes may crash at any time, even all of them together, and restart with the data that
    /// they had synced.
    Restart,
    /// Like `Restart`, but limited to a fixed minority of the nodes (or of the lock servers), because
    /// essential state is kept in memory.
    MinorityRestarts,
}

/// The links that suffice for operations to complete within a few election timeouts while all other links are
/// down.
///
/// A link counts only if it works in both directions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RequiredLinks {
    /// The links between one node and the other members of a majority.
    Hub,
    /// All links within a majority.
    Majority,
    /// The link between an up-to-date member and the node that manages membership (the master or controller,
    /// which is the last node).
    Keeper,
    /// All links.
    All,
}

/// A mode's assumptions about clocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Clocks {
    /// No assumptions, apart from any that the guarantee itself makes, as [`Level::OnTime`] does.
    Anything,
    /// Clocks drift by at most this many parts per million and never stop. Wall clocks may jump.
    DriftWithin(u32),
}

/// Whether clients may retry after a timeout.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Retries {
    /// Clients may retry at any node with the same request ID, and the request is deduplicated.
    SameRequest,
    /// Clients must not retry, because a second request would be a second operation. An operation that times out
    /// has an unknown outcome.
    GiveUp,
}

/// The roles of the nodes in a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cluster {
    /// All nodes are peers, and each accepts client requests.
    Alike,
    /// Lock servers, one resource and three workers. Clients send their requests to the workers.
    Locks,
}

/// The data type that clients operate on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Object {
    /// A register: read and write.
    Register,
    /// A lock: acquire and release.
    Lock,
    /// A list: append and read. An append that is based on a stale version loses the intervening appends.
    List,
}

/// The nodes that receive the requests when costs are measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RequestTargets {
    /// The node that receives writes.
    pub write: NodePosition,
    /// The node that receives reads.
    pub read: NodePosition,
}

/// The position of a node in the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NodePosition {
    /// The first node, which is the leader if there is one.
    First,
    /// The second node.
    Second,
    /// The second-to-last node, which is the tail of a chain whose master is the last node.
    LastButOne,
}

/// The published cost of an operation without faults.
#[derive(Clone, Copy, Debug)]
pub struct PaperCost {
    /// Messages between nodes.
    pub messages: Formula,
    /// Sequential message delays between the arrival of the request and the sending of the response. A round
    /// trip is two delays.
    pub delays: Formula,
}

/// A number that depends on the number of nodes.
#[derive(Clone, Copy)]
pub struct Formula {
    /// The formula as text, such as `2(n-1)`.
    pub text: &'static str,
    /// Evaluates the formula for a number of nodes.
    pub of: fn(u64) -> u64,
}

impl fmt::Debug for Formula {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text)
    }
}

/// Defines [`Formula`] constants, each from its text and its function.
macro_rules! formulas {
    ($($name:ident = $text:literal, $of:expr;)*) => {
        impl Formula {
            $(#[doc = concat!("The formula `", $text, "`.")] pub const $name: Self = Self { text: $text, of: $of };)*
        }
    };
}

formulas! {
    UNLIMITED = "any", |_| u64::MAX;
    ZERO = "0", |_| 0;
    TWO = "2", |_| 2;
    FOUR = "4", |_| 4;
    ROUND = "2(n-1)", |n| 2 * (n - 1);
    ROUND_AND_COMMIT = "3(n-1)", |n| 3 * (n - 1);
    TWO_ROUNDS = "4(n-1)", |n| 4 * (n - 1);
    ROUND_AND_FORWARD = "2n", |n| 2 * n;
    ALL_TO_ALL = "n(n-1)", |n| n * (n - 1);
    DOWN_AND_UP_THE_CHAIN = "2(n-2)", |n| 2 * (n - 2);
    TWO_FETCH_ROUNDS = "4(n-2)", |n| 4 * (n - 2);
    DOWN_THE_CHAIN = "n-2", |n| n - 2;
    SIX = "6", |_| 6;
    TWELVE = "12", |_| 12;
    LEASE_OVER_RAFT = "6n+4", |n| 3 * (2 * (n - 1) + 2) + 4;
    LEASE_WITH_COMMITS = "9n+1", |n| 3 * (3 * (n - 1) + 2) + 4;
    REDLOCK = "4n+4", |n| 4 * n + 4;
}

impl PaperCost {
    /// No statement about the cost, so that no search checks it.
    pub const UNDECLARED: Self = Self { messages: Formula::UNLIMITED, delays: Formula::UNLIMITED };
    /// Served from the node's local state.
    pub const LOCAL: Self = Self { messages: Formula::ZERO, delays: Formula::ZERO };
    /// One round trip to all other nodes.
    pub const ROUND: Self = Self { messages: Formula::ROUND, delays: Formula::TWO };
    /// Two round trips to all other nodes.
    pub const TWO_ROUNDS: Self = Self { messages: Formula::TWO_ROUNDS, delays: Formula::FOUR };
}

impl Mode {
    /// The defaults for a mode: linearizable registers, tolerance of any number of crashes, no clock
    /// assumptions, deduplicated retries, convergence after healing, and no declared costs.
    pub const BASE: Self = Self {
        name: "",
        options: "{}",
        source: "",
        promise: Consistency::Linearizable,
        at_rest: Convergence::AllAgree,
        keeps_commits: false,
        crashes: Crashes::Restart,
        goes_on: None,
        clocks: Clocks::Anything,
        retries: Retries::SameRequest,
        cluster: Cluster::Alike,
        object: Object::Register,
        asks: RequestTargets { write: NodePosition::First, read: NodePosition::First },
        write: PaperCost::UNDECLARED,
        read: PaperCost::UNDECLARED,
        difference: None,
    };

    /// Like [`BASE`](Self::BASE), for a mode whose operations each take one round trip.
    pub const ONE_ROUND: Self = Self { write: PaperCost::ROUND, read: PaperCost::ROUND, ..Self::BASE };

    /// Returns whether the mode guarantees linearizability.
    pub fn is_linearizable(&self) -> bool {
        self.promise == Consistency::Linearizable
    }

    /// Returns the weaker consistency level that campaigns check in a run with this many keys, if there is one.
    ///
    /// A causal store whose replicas converge provides causal convergence. With several keys, that does not
    /// imply causal memory (Bouajjani et al. 2017).
    pub fn checker_level(&self, keys: usize) -> Option<levels::Level> {
        match (self.promise.checker_level(), self.at_rest) {
            (Some(levels::Level::CausalMemory), Convergence::AllAgree) if keys > 1 => {
                Some(levels::Level::CausalConvergence)
            }
            (level, _) => level,
        }
    }

    /// Returns which replicas must agree after healing.
    pub const fn convergence(&self) -> Convergence {
        self.at_rest
    }

    /// Returns the links that the strategy needs to make progress, if they are known.
    pub const fn required_links(&self) -> Option<RequiredLinks> {
        self.goes_on
    }
}

impl Consistency {
    /// Creates a weaker guarantee from its level and a run that is not linearizable.
    pub const fn weaker(level: Level, seed: u64, kind: AnomalyKind) -> Self {
        Self::Less { level, shown_by: Violation { seed, kind } }
    }

    /// Returns the weaker consistency level that is guaranteed, if the checker supports it.
    pub fn checker_level(self) -> Option<levels::Level> {
        match self {
            Self::Linearizable => None,
            Self::Less { level, .. } => level.checker_level(),
        }
    }

    /// Returns whether this guarantee can be tested: by checking a history or, for [`Level::Siblings`], by
    /// looking for lost writes.
    pub fn is_checkable(self) -> bool {
        self == Self::Linearizable || self.checker_level().is_some() || self.keeps_siblings()
    }

    /// Returns whether concurrent writes are guaranteed to be kept as siblings.
    pub fn keeps_siblings(self) -> bool {
        matches!(self, Self::Less { level: Level::Siblings, .. })
    }

    /// Returns the stable name of the guarantee.
    pub fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Less { level, .. } => level.name(),
        }
    }

    /// Returns the text to display for this guarantee. [`name`](Self::name) is its stable JSON value.
    pub fn label(self) -> &'static str {
        match self {
            Self::Less { level: Level::OnTime, .. } => "linearizable under timing assumptions",
            Self::Less { level: Level::Sequential, .. } => "sequential if each client stays with one node",
            Self::Less { level: Level::Nothing, .. } => "none",
            other => other.name(),
        }
    }
}

impl Level {
    /// Returns the stable name of the level.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sequential => "sequential",
            Self::Causal => "causal",
            Self::Eventual => "eventual",
            Self::Siblings => "eventual, with siblings",
            Self::OnTime => "linearizable while on time",
            Self::Nothing => "nothing",
        }
    }

    /// Returns the corresponding level of the checker, if there is one. Convergence and timing assumptions
    /// cannot be checked from a history.
    pub fn checker_level(self) -> Option<levels::Level> {
        match self {
            Self::Sequential => Some(levels::Level::Sequential),
            Self::Causal => Some(levels::Level::CausalMemory),
            Self::Eventual | Self::Siblings | Self::OnTime | Self::Nothing => None,
        }
    }
}

/// The number of workers in a lock cluster.
const WORKERS: u16 = 3;

impl Cluster {
    /// Returns the names of all nodes, given the number of replicas or lock servers.
    pub fn names(self, nodes: u16) -> Vec<String> {
        let numbered = |letter: char, count: u16| (1..=count).map(move |number| format!("{letter}{number}"));
        match self {
            Self::Alike => numbered('n', nodes).collect(),
            Self::Locks => {
                numbered('l', nodes).chain(["resource".to_owned()]).chain(numbered('w', WORKERS)).collect()
            }
        }
    }

    /// Returns the names of the nodes that accept client requests.
    pub fn entry_nodes(self, nodes: u16) -> Vec<String> {
        let mut names = self.names(nodes);
        match self {
            Self::Alike => names,
            Self::Locks => names.split_off(usize::from(nodes) + 1),
        }
    }
}

impl Object {
    /// Returns the name of the checker's model, as used in scenario files.
    pub fn model(self) -> &'static str {
        match self {
            Self::Register => "register",
            Self::Lock => "mutex",
            Self::List => "list",
        }
    }

    /// Returns the names of the operations that count as a write and as a read, in that order. For a lock, they
    /// are `acquire` and `release`.
    pub fn operations(self) -> [&'static str; 2] {
        match self {
            Self::Register => ["write", "read"],
            Self::Lock => ["acquire", "release"],
            Self::List => ["append", "read"],
        }
    }
}

impl Convergence {
    /// Returns a short description.
    pub fn description(self) -> &'static str {
        match self {
            Self::AllAgree => "all agree",
            Self::MajorityAgrees => "a majority agrees",
            Self::MayDiffer => "may differ",
        }
    }
}

impl RequiredLinks {
    /// Returns a short description.
    pub fn description(self) -> &'static str {
        match self {
            Self::Hub => "between one node and a majority",
            Self::Majority => "among a majority",
            Self::Keeper => "between the master and a member",
            Self::All => "all",
        }
    }
}

impl Crashes {
    /// Returns a short description.
    pub fn description(self) -> &'static str {
        match self {
            Self::Restart => "any crash and restart",
            Self::MinorityRestarts => "crashes and restarts of a minority",
        }
    }
}

impl fmt::Display for Clocks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Anything => f.write_str("any clocks"),
            Self::DriftWithin(ppm) => {
                write!(f, "clock drift within the configured bound ({}%)", ppm / 10_000)
            }
        }
    }
}

impl NodePosition {
    /// Returns the zero-based index of this position in a cluster of `nodes` nodes.
    pub fn index(self, nodes: u16) -> u16 {
        match self {
            Self::First => 0,
            Self::Second => 1,
            Self::LastButOne => nodes - 2,
        }
    }
}

impl Retries {
    /// Returns the stable name of the retry policy.
    pub fn name(self) -> &'static str {
        match self {
            Self::SameRequest => "ask again",
            Self::GiveUp => "give up",
        }
    }

    /// Returns the text to display for this retry policy. [`name`](Self::name) is its stable JSON value.
    pub fn label(self) -> &'static str {
        match self {
            Self::SameRequest => "retry",
            Self::GiveUp => "do not retry",
        }
    }
}

/// Returns a mode's strategy options for a cluster of `nodes` nodes, as they appear in a scenario.
pub fn options(mode: &Mode, nodes: u16) -> serde_json::Value {
    let minority = nodes / 2;
    let text = mode
        .options
        .replace("$minority", &minority.to_string())
        .replace("$majority", &(minority + 1).to_string())
        .replace("$nodes", &nodes.to_string());
    serde_json::from_str(&text).expect("a mode's options are JSON")
}

/// Adds `value` as the argument of an update. Lock operations take no argument.
pub fn with_value(
    object: Object,
    mut operation: serde_json::Value,
    value: serde_json::Value,
) -> serde_json::Value {
    if object != Object::Lock {
        operation["arg"] = value;
    }
    operation
}
