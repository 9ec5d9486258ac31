//! Everything that general code may know about a protocol, as functions of a configuration's final options.

use std::fmt;

use anachron_scenario::Model;
use anachron_vocabulary::{Key, NodeId};

use super::draw::Draw;
use super::feature::FeatureDraw;
use super::operations::DataType;
use super::prerequisites::{Rule, Subject};
use super::promises::Promises;
use super::{Declared, OptionError, Strategy, StrategyEntry};

/// The description of a protocol. It accompanies the configured strategy, under whichever name that is registered.
pub(crate) struct Description {
    /// The entry under which the protocol is built in.
    pub(crate) entry: StrategyEntry,
    /// A summary that fits on one line of a list.
    pub(crate) tagline: &'static str,
    /// Every option, after those that it needs in order to act.
    pub(crate) draws: &'static [(&'static str, Draw)],
    pub(crate) prerequisites: &'static [&'static [Rule]],
    pub(crate) features: &'static [FeatureDraw],
    /// Returns the guarantees, and the faults under which they hold.
    pub(crate) promises: fn(Subject<'_>) -> Promises,
    /// Returns what the replicas store, which depends only on the options.
    pub(crate) data_type: fn(&anachron_scenario::Strategy) -> DataType,
    pub(crate) roles: fn(Subject<'_>) -> Roles,
    pub(crate) rules: fn(Subject<'_>) -> Rules,
    /// Names the mode whose clients and messages a search starts from. It is needed only if the options can combine choices that no
    /// mode has. Changing its result changes the runs of `--chaos`.
    pub(crate) base_mode: Option<fn(Subject<'_>) -> &'static str>,
    /// The supported models that a generator does not add to the mode's own. Changing them changes the case of each seed.
    pub(crate) omitted_models: &'static [Model],
    /// What to use instead, for updates that only a replicated state machine supports.
    pub(crate) alternative: Option<&'static str>,
    /// Whether each update needs twelve message delays within one lease.
    pub(crate) has_short_leases: bool,
    /// `None` if no node is ever suspected of having failed.
    pub(crate) failure_detector: Option<FailureDetector>,
    /// Returns a replica of a key, given the number of nodes. `None` if every member that stores a key is one of its replicas.
    pub(crate) replica_of: Option<fn(Key, usize) -> NodeId>,
}

impl Description {
    /// Describes a state machine whose nodes are all replicas. Add the rest with struct update syntax.
    pub(crate) const fn new(
        entry: StrategyEntry,
        promises: fn(Subject<'_>) -> Promises,
        rules: fn(Subject<'_>) -> Rules,
    ) -> Self {
        Self {
            entry,
            tagline: entry.summary,
            draws: &[],
            prerequisites: &[],
            features: &[],
            promises,
            data_type: |_| DataType::StateMachine,
            roles: |_| Roles::Replicas,
            rules,
            base_mode: None,
            omitted_models: &[],
            alternative: None,
            has_short_leases: false,
            failure_detector: None,
            replica_of: None,
        }
    }

    /// Attaches this description to the result of an entry's `configure`.
    pub(crate) fn attach(
        &'static self,
        configured: Result<Box<dyn Strategy>, OptionError>,
    ) -> Result<Box<dyn Strategy>, OptionError> {
        Ok(Declared::of_protocol(self).attach(configured?))
    }
}

impl fmt::Debug for Description {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.entry.name)
    }
}

/// The options that determine when a silent node counts as failed.
#[derive(Clone, Copy)]
pub(crate) struct FailureDetector {
    /// The option for the time without a heartbeat after which a node is suspected.
    pub(crate) timeout: &'static str,
    /// The option for the time between heartbeats.
    pub(crate) heartbeat: &'static str,
    /// Whether each node that times out becomes a candidate, so that only random timeouts break ties.
    pub(crate) has_rival_candidates: bool,
}

impl FailureDetector {
    pub(crate) const ELECTION: Self = Self { has_rival_candidates: true, ..Self::new("election_timeout") };

    pub(crate) const fn new(timeout: &'static str) -> Self {
        Self { timeout, heartbeat: "heartbeat_interval", has_rival_candidates: false }
    }
}

/// The roles that a configuration gives to the nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Roles {
    /// Every node is a replica.
    Replicas,
    /// This node manages the membership and stores no objects. The others are replicas.
    Manager(NodeId),
    /// This many nodes are lock servers. The next is the resource, and the rest are workers.
    LockServers(usize),
}

impl Roles {
    /// Returns the roles of a cluster whose manager an option names. By default, it is the last node.
    pub(crate) fn managed_by(subject: Subject<'_>, option: &str) -> Self {
        let nodes = &subject.scenario.cluster.nodes;
        let named = subject.option(option).and_then(|name| nodes.iter().position(|node| name == node));
        Self::Manager(NodeId::from_index(named.unwrap_or(nodes.len() - 1)))
    }
}

/// The rules by which a configuration completes operations, for explanations. Equal rules have equal texts.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Rules {
    /// A clause that says when an update is acknowledged.
    pub update: &'static str,
    /// A clause that says how writes are ordered.
    pub order: Option<&'static str>,
    /// A clause that says what a read returns.
    pub read: &'static str,
    /// A clause that says how a leader is chosen.
    pub election: Option<&'static str>,
    /// Whether a leader needs a majority for every update.
    pub needs_majority: bool,
    /// Whether the option `reads` has the value `any`, with which a follower serves reads.
    pub can_read_anywhere: bool,
    /// Whether only an operator replaces the leader, although the option `failover` would let the nodes elect one.
    pub has_manual_failover: bool,
}

impl Rules {
    pub(crate) const LOG_ORDER: &str = "one leader orders the writes in its log";
    pub(crate) const LOCAL_READ: &str = "any node serves a read from its own copy";
    pub(crate) const LEADER_READ: &str =
        "the leader serves a read from its own copy, without checking that it still leads";
    pub(crate) const LOG_READ: &str = "a read takes a place in the log, like a write";
    pub(crate) const VOTE: &str =
        "a node needs the votes of a majority, and gets none from a node with a newer log";

    pub(crate) const fn new(update: &'static str, read: &'static str) -> Self {
        Self {
            update,
            order: None,
            read,
            election: None,
            needs_majority: false,
            can_read_anywhere: false,
            has_manual_failover: false,
        }
    }

    /// Returns the rules of a strategy with one leader and one log.
    pub(crate) const fn with_leader(
        update: &'static str,
        read: &'static str,
        election: &'static str,
    ) -> Self {
        Self { order: Some(Self::LOG_ORDER), election: Some(election), ..Self::new(update, read) }
    }

    pub(crate) const fn consensus(read: &'static str, election: &'static str) -> Self {
        let update = "the leader acknowledges a write once a majority has stored it";
        Self { needs_majority: true, ..Self::with_leader(update, read, election) }
    }

    /// Returns the rules of a strategy in which any node accepts a write.
    pub(crate) const fn without_leader(
        update: &'static str,
        order: &'static str,
        read: &'static str,
    ) -> Self {
        Self { order: Some(order), election: Some("no node is elected"), ..Self::new(update, read) }
    }

    /// Returns the order of a versioning scheme, which several strategies offer under these names.
    pub(crate) fn version_order(scheme: &str) -> &'static str {
        match scheme {
            "lamport" => {
                "a write takes its timestamp from its node's own logical clock, and the highest timestamp wins"
            }
            "wall-clock" => {
                "a write takes its timestamp from its node's wall clock, and the highest timestamp wins"
            }
            "hybrid" => {
                "a write takes its timestamp from its node's hybrid clock, and the highest timestamp wins"
            }
            "last-applied" => "the write that a node applies last wins there",
            _ => "version vectors order the writes, and concurrent writes are kept as siblings",
        }
    }
}
