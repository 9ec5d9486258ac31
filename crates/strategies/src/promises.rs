//! What a configuration guarantees, and under which faults.

use anachron_vocabulary::VirtualDuration;

use super::mode::{Convergence, Retries};
use super::option_row::{OptionRow, ValueType};
use super::prerequisites::Subject;
use super::{DataType, Declared, Purpose};

/// The guarantees of a configuration in one scenario, provided that no disk loses synced data and no bug is injected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(clippy::struct_excessive_bools)] // The promises are independent.
#[non_exhaustive]
pub struct Promises {
    /// Every history is linearizable.
    pub linearizable: bool,
    /// Clients that stay with one node observe causal consistency.
    pub causal: bool,
    /// The faults that an acknowledged write survives.
    pub writes_survive: Survives,
    /// The updates are linearizable, although reads may not be.
    pub ordered_updates: bool,
    /// A read sees a version at least as new as each write that was acknowledged before it began. Without `ordered_updates`, the
    /// order of versions may contradict real time.
    pub fresh_reads: bool,
    /// A write supersedes the writes that the same node has already acknowledged.
    pub ordered_per_node: bool,
    /// After healing, the replicas converge.
    pub catches_up: bool,
    /// A replica that lags may be noticed only at the next write, so an idle cluster need not converge.
    pub needs_write_to_catch_up: bool,
    /// A leader with healthy links to a majority stays in office, unless an operator intervenes.
    pub stable_leader: bool,
    /// Operations finish while only the mode's [required links](super::mode::RequiredLinks) are healthy.
    pub tolerates_minority: bool,
    /// The number of nodes, whichever they are, that may stay down while operations finish.
    pub spare_nodes: usize,
    /// A request that is retried at any node takes effect once.
    pub deduplicates: bool,
    /// Operations finish again after the faults have ended.
    pub recovers: bool,
    /// The other promises, except those about acknowledged writes, still hold if one node restarts with an empty disk.
    pub tolerates_disk_loss: bool,
    /// Only a key's replicas serve it, unless the operator removes one. A fallback or a node that waits to be added may lack it.
    pub reads_only_replicas: bool,
    /// The timeouts let an election end, and the heartbeats reach the nodes in time. Otherwise, no progress is promised.
    pub has_workable_timing: bool,
    /// A node leaves no read for its client to retry: after healing, each gets some response, as each update must. Only built-in
    /// strategies are held to this.
    pub answers_reads: bool,
    /// Requests get their responses even if a node changes its role or its term meanwhile.
    pub answers_across_role_changes: bool,
}

/// The faults that an acknowledged write survives, unless another write supersedes it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Survives {
    /// A write may be lost in any run.
    Nothing,
    /// Any faults of the network, but no crash.
    NetworkFaults,
    /// Also the crashes of a fixed minority of the nodes.
    MinorityCrashes,
    /// Also the crashes of all nodes.
    AnyCrashes,
}

impl Promises {
    /// The time for which a client waits for a response, while the [spare nodes](Self::spare_nodes) are down.
    pub const MAX_RESPONSE_TIME: VirtualDuration = VirtualDuration::secs(1);

    /// The promises of a configuration that only keeps responding.
    pub const NONE: Self = Self {
        linearizable: false,
        causal: false,
        writes_survive: Survives::Nothing,
        ordered_updates: false,
        fresh_reads: false,
        ordered_per_node: false,
        catches_up: false,
        needs_write_to_catch_up: false,
        stable_leader: false,
        tolerates_minority: false,
        spare_nodes: 0,
        deduplicates: false,
        recovers: true,
        tolerates_disk_loss: false,
        reads_only_replicas: true,
        has_workable_timing: true,
        answers_reads: true,
        answers_across_role_changes: true,
    };

    /// Returns the promises of a durable replicated state machine.
    pub const fn state_machine(has_linearizable_reads: bool) -> Self {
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

    /// Returns whether the replicas converge without any further write.
    pub fn converges_when_idle(&self) -> bool {
        self.catches_up && !self.needs_write_to_catch_up
    }

    /// Adds a leader that a majority of `voters` elects. Unless it `checks_quorum`, a node with faulty links can disrupt it.
    #[must_use]
    pub const fn with_elections(self, voters: usize, checks_quorum: bool) -> Self {
        Self {
            stable_leader: checks_quorum,
            tolerates_minority: checks_quorum,
            spare_nodes: voters.saturating_sub(1) / 2,
            ..self
        }
    }
}

impl Subject<'_> {
    /// Returns what the configuration promises.
    pub fn promises(self) -> Promises {
        let mut promises = (self.description.promises)(self);
        // Followers depose a leader whose heartbeats are too rare.
        let declared = Declared::of_protocol(self.description);
        promises.stable_leader &=
            declared.option_warning(&self.description.entry, &self.variant.strategy).is_none();
        promises.has_workable_timing = self.has_workable_timing();

        // What every mode disclaims need not be disclaimed again.
        let modes = self.description.entry.campaign_modes();
        promises.catches_up &= modes.iter().any(|mode| mode.at_rest != Convergence::MayDiffer);
        promises.deduplicates &= modes.iter().any(|mode| mode.retries == Retries::SameRequest);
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
        let option_for = |purpose| self.description.option_for(purpose);
        let timeouts = [Purpose::ElectionTimeout, Purpose::ViewChangeTimeout, Purpose::SuspicionTimeout];
        let Some(timeout) = timeouts.into_iter().find_map(option_for) else { return true };
        let range = |name| self.description.entry.duration_range(&self.variant.strategy, name);
        let Some((shortest, longest)) = range(timeout) else { return true };
        let Some((heartbeat, _)) = option_for(Purpose::Heartbeat).and_then(range) else { return true };

        let delay = self.message_delay();
        // Candidates whose timeouts hardly vary may split the vote again and again. A single duration does not say how
        // much they vary, so it excuses nothing.
        let is_election_range = |row: &OptionRow| {
            row.purpose == Some(Purpose::ElectionTimeout)
                && matches!(row.value_type, ValueType::DurationRange)
        };
        let has_rivals = self.description.options.iter().any(is_election_range) && self.nodes() > 1;
        let breaks_ties = !has_rivals || longest.0.saturating_sub(shortest.0) > delay.0 / 10;
        let is_inactive = || self.check(timeout, false).is_some();
        heartbeat.max(delay) < shortest && breaks_ties || is_inactive()
    }
}
