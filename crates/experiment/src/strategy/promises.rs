//! Derives what a configuration of a built-in strategy guarantees.

use anachron_scenario::{Scenario, Variant};

use super::draw::Draw;
use super::prerequisites::Subject;
use super::{
    abd, chain, in_sync, leaderless, locks, multi_leader, multi_paxos, option_warning, raft, single_leader,
    total_order, transactions, viewstamped,
};

/// The guarantees of a configuration in one scenario, provided that no disk loses synced data and no bug is injected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(clippy::struct_excessive_bools)] // The promises are independent.
pub(crate) struct Promises {
    pub(crate) linearizable: bool,
    /// Clients that stay with one node observe causal consistency.
    pub(crate) causal: bool,
    pub(crate) writes_survive: Survives,
    /// The updates are linearizable, although reads may not be.
    pub(crate) ordered_updates: bool,
    /// A read sees a version at least as new as each write that was acknowledged before it began. Without `ordered_updates`, the
    /// order of versions may contradict real time.
    pub(crate) fresh_reads: bool,
    /// A write supersedes the writes that the same node has already acknowledged.
    pub(crate) ordered_per_node: bool,
    /// After healing, the replicas converge without further operations.
    pub(crate) catches_up: bool,
    /// A leader with healthy links to a majority stays in office, unless an operator intervenes.
    pub(crate) stable_leader: bool,
    /// Operations finish while only the mode's [required links](super::mode::RequiredLinks) are healthy.
    pub(crate) tolerates_minority: bool,
    /// The number of nodes, whichever they are, that may stay down while operations finish.
    pub(crate) spare_nodes: usize,
    /// A request that is retried at any node takes effect once.
    pub(crate) deduplicates: bool,
}

/// The faults that an acknowledged write survives, unless another write supersedes it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Survives {
    Nothing,
    NetworkFaults,
    MinorityCrashes,
    AnyCrashes,
}

impl Promises {
    pub(super) const NONE: Self = Self {
        linearizable: false,
        causal: false,
        writes_survive: Survives::Nothing,
        ordered_updates: false,
        fresh_reads: false,
        ordered_per_node: false,
        catches_up: false,
        stable_leader: false,
        tolerates_minority: false,
        spare_nodes: 0,
        deduplicates: false,
    };

    /// Returns the promises of a durable replicated state machine.
    pub(super) const fn state_machine(has_linearizable_reads: bool) -> Self {
        Self {
            linearizable: has_linearizable_reads,
            causal: has_linearizable_reads,
            writes_survive: Survives::AnyCrashes,
            ordered_updates: true,
            fresh_reads: has_linearizable_reads,
            ordered_per_node: true,
            catches_up: true,
            tolerates_minority: true,
            deduplicates: true,
            ..Self::NONE
        }
    }

    /// Adds a leader that a majority of `voters` elects. Unless it `checks_quorum`, a node with faulty links can disrupt it.
    pub(super) const fn with_elections(self, voters: usize, checks_quorum: bool) -> Self {
        Self {
            stable_leader: checks_quorum,
            tolerates_minority: checks_quorum,
            spare_nodes: voters.saturating_sub(1) / 2,
            ..self
        }
    }
}

/// What a strategy declares about its options.
pub(super) struct Declaration {
    /// Every option, after those that it needs in order to act.
    pub(super) draws: &'static [(&'static str, Draw)],
    pub(super) promises: fn(Subject<'_>) -> Promises,
}

pub(super) fn declaration(strategy: &str) -> Option<Declaration> {
    Some(match strategy {
        "single-leader" => single_leader::DECLARATION,
        "in-sync-replicas" => in_sync::DECLARATION,
        "multi-leader" => multi_leader::DECLARATION,
        "lamport" | "leaderless" => leaderless::DECLARATION,
        "abd" => abd::DECLARATION,
        "total-order" => total_order::DECLARATION,
        "chain" | "craq" => chain::DECLARATION,
        "raft" => raft::DECLARATION,
        "multi-paxos" => multi_paxos::DECLARATION,
        "viewstamped" => viewstamped::DECLARATION,
        "transactions" => transactions::DECLARATION,
        "lease-lock" | "redlock" => locks::DECLARATION,
        _ => return None,
    })
}

/// Returns what a variant guarantees, or `None` if its strategy is not built in.
pub(crate) fn promises(scenario: &Scenario, variant: &Variant) -> Option<Promises> {
    let mut promises = (declaration(&variant.strategy.name)?.promises)(Subject { scenario, variant });
    // Followers depose a leader whose heartbeats are too rare.
    promises.stable_leader &= option_warning(&variant.strategy).is_none();
    Some(promises)
}
