//! What a configuration guarantees, and under which faults.

use anachron_vocabulary::VirtualDuration;

use super::DataType;
use super::prerequisites::Subject;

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
    /// Operations finish again after the faults have ended.
    pub(crate) recovers: bool,
    /// The other promises, except those about acknowledged writes, still hold if one node restarts with an empty disk.
    pub(crate) tolerates_disk_loss: bool,
    /// Only a key's replicas serve it, unless the operator removes one. A fallback or a node that waits to be added may lack it.
    pub(crate) reads_only_replicas: bool,
    /// The timeouts let an election end, and the heartbeats reach the nodes in time. Otherwise, no progress is promised.
    pub(crate) has_workable_timing: bool,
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
    /// The time for which a client waits for a response, while the [spare nodes](Self::spare_nodes) are down.
    pub(crate) const MAX_RESPONSE_TIME: VirtualDuration = VirtualDuration::secs(1);

    /// The promises of a configuration that only keeps responding.
    pub(crate) const NONE: Self = Self {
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
        recovers: true,
        tolerates_disk_loss: false,
        reads_only_replicas: true,
        has_workable_timing: true,
    };

    /// Returns the promises of a durable replicated state machine.
    pub(crate) const fn state_machine(has_linearizable_reads: bool) -> Self {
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
    pub(crate) const fn with_elections(self, voters: usize, checks_quorum: bool) -> Self {
        Self {
            stable_leader: checks_quorum,
            tolerates_minority: checks_quorum,
            spare_nodes: voters.saturating_sub(1) / 2,
            ..self
        }
    }
}

impl Subject<'_> {
    pub(crate) fn promises(self) -> Promises {
        let mut promises = (self.description.promises)(self);
        // Followers depose a leader whose heartbeats are too rare.
        promises.stable_leader &= self.description.entry.option_warning(&self.variant.strategy).is_none();
        promises.has_workable_timing = self.has_workable_timing();
        promises.recovers &= promises.has_workable_timing;

        if (self.description.data_type)(&self.variant.strategy) == DataType::Sets {
            // These are defined for reads that return the value of one write.
            promises.causal = false;
            promises.fresh_reads = false;
            promises.writes_survive = Survives::Nothing;
        }
        promises
    }

    /// Checks the timing requirement of Raft (Ongaro and Ousterhout 2014, §5.6), which every failure detector shares.
    fn has_workable_timing(self) -> bool {
        let Some(detector) = self.description.failure_detector else { return true };
        let range = |name| self.description.entry.duration_range(&self.variant.strategy, name);
        let Some((shortest, longest)) = range(detector.timeout) else { return true };
        let Some((heartbeat, _)) = range(detector.heartbeat) else { return true };

        let delay = self.message_delay();
        // Candidates whose timeouts hardly vary may split the vote again and again.
        let has_rivals = detector.has_rival_candidates && self.nodes() > 1;
        let breaks_ties = !has_rivals || longest.0.saturating_sub(shortest.0) > delay.0 / 10;
        let is_inactive = || self.check(detector.timeout, false).is_some();
        heartbeat.max(delay) < shortest && breaks_ties || is_inactive()
    }
}
