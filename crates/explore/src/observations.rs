//! Records what one step shows to the checks of invariants, so that it can be checked again without running the replica.
//!
//! ```text
//! n2 receives RequestVote   → [the claim "votes for n1 in term 2", the status "follower in term 2, with this log"]
//! ```
//!
//! The order is the simulator's: the claims of a handler's messages come before the status that it leaves.

use anachron_node::machine::Machine;
use anachron_node::{Applied, AuditedLog, Claim, Replica, Voters};
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::erased::AnyReplica;

/// What one step of a node shows to the checks of invariants, in order.
#[derive(Clone, Debug, Default)]
pub struct Observations(pub(crate) Vec<(NodeId, Observation)>);

#[derive(Clone, Debug)]
#[allow(clippy::large_enum_variant)] // few are stored
pub(crate) enum Observation {
    Claim(Claim),
    Status(Status),
    Crash,
}

/// All that the checks read from a running node.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Status {
    pub(crate) role: &'static str,
    pub(crate) leads: bool,
    pub(crate) term: u64,
    pub(crate) commit: u64,
    pub(crate) applied: Option<Applied>,
    pub(crate) log: Option<LogCopy>,
    pub(crate) log_length: Option<u64>,
    pub(crate) successors: Vec<NodeId>,
}

impl Status {
    /// Returns the status of a node, unless it is down.
    pub(crate) fn of(machine: &Machine<AnyReplica>, leading_roles: &[&str]) -> Option<Self> {
        let replica = machine.replica.as_ref()?;
        let view = replica.view();
        Some(Self {
            role: view.role,
            leads: leading_roles.contains(&view.role),
            term: view.term,
            commit: view.commit,
            // Like the simulator, this skips a node that has applied nothing.
            applied: replica.applied().filter(|applied| *applied != Applied::default()),
            log: replica.audited_log().map(|log| LogCopy::new(log, machine)),
            log_length: replica.log_length(),
            successors: (0..machine.nodes).map(NodeId).filter(|&node| replica.may_promote(node)).collect(),
        })
    }
}

/// The results of all methods of an [`AuditedLog`] at one moment.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct LogCopy {
    base: u64,
    /// The term, the digest and the voters at the base and at each later index.
    entries: Vec<(u64, u64, Option<Voters>)>,
    durable: u64,
    committed: u64,
    voters_in_force: Voters,
    matched: Vec<u64>,
    pub(crate) has_lease: bool,
    /// Whether all of the node's records are synced.
    pub(crate) is_synced: bool,
}

impl LogCopy {
    fn new(log: &dyn AuditedLog, machine: &Machine<AnyReplica>) -> Self {
        let base = log.base();
        let entry =
            |index| (log.term(index), if index > base { log.digest(index) } else { 0 }, log.voters(index));
        let mut matched = Vec::new();
        log.all_matched(&mut matched);
        let wall_clock = machine.wall_offset.saturating_add_unsigned(machine.now.0);
        Self {
            base,
            entries: (base..=log.last()).map(entry).collect(),
            durable: log.durable(),
            committed: log.committed(),
            voters_in_force: log.voters_in_force(),
            matched,
            has_lease: log.reads_alone(machine.now, wall_clock),
            is_synced: machine.unsynced() == 0,
        }
    }

    fn entry(&self, index: u64) -> &(u64, u64, Option<Voters>) {
        &self.entries[usize::try_from(index - self.base).expect("the log fits in memory")]
    }
}

impl AuditedLog for LogCopy {
    fn base(&self) -> u64 {
        self.base
    }

    fn last(&self) -> u64 {
        self.base + self.entries.len() as u64 - 1
    }

    fn term(&self, index: u64) -> u64 {
        self.entry(index).0
    }

    fn digest(&self, index: u64) -> u64 {
        self.entry(index).1
    }

    fn durable(&self) -> u64 {
        self.durable
    }

    fn committed(&self) -> u64 {
        self.committed
    }

    fn voters(&self, index: u64) -> Option<Voters> {
        self.entry(index).2.clone()
    }

    fn voters_in_force(&self) -> Voters {
        self.voters_in_force.clone()
    }

    fn matched(&self, node: NodeId) -> Option<u64> {
        self.matched.get(node.index()).copied()
    }

    fn reads_alone(&self, _: VirtualTime, _: i64) -> bool {
        self.has_lease
    }
}
