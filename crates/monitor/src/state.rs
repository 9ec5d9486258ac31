//! The invariant monitor's model of the cluster, and the observations that update it.
//!
//! Each observation is checked against the previous state before it is [recorded](ClusterState::record).

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::sync::LazyLock;

use anachron_node::{AuditedBallot, Claim, Voters};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{ClientId, Key, NodeId, VirtualTime};

use super::promises::promised_term;
use super::shadow_log::{LoggedEntry, ShadowLog};

/// An event at a node that invariants are checked against.
#[derive(Clone, Copy, Debug)]
pub(super) enum Observation<'a> {
    /// A node has a leader role, which at most one node may have in each term.
    Leader { node: NodeId, role: &'static str, term: u64 },
    /// A node sent a message that asserts a protocol fact, such as a vote.
    Claim { node: NodeId, claim: &'a Claim },
    /// An entry was appended to a node's log.
    Appended { node: NodeId, index: u64, entry: &'a LoggedEntry },
    /// A node discarded every entry after `last_kept`.
    Truncated { node: NodeId, last_kept: u64 },
    /// A node took, installed or recovered a snapshot that ends with the entry at `index`.
    Snapshot { node: NodeId, index: u64, term: u64, voters: Option<&'a Voters> },
    /// The configuration in a node's log changed. `in_use` is the one that the node now uses.
    Reconfigured { node: NodeId, in_use: &'a [Vec<NodeId>] },
    /// A leader's match index for a follower changed.
    Matched { leader: NodeId, follower: NodeId, index: u64 },
    /// A node's commit index advanced.
    Committed { node: NodeId, index: u64 },
    /// A node's commit index decreased without a crash.
    CommitDecreased { node: NodeId, before: u64, commit: u64 },
    /// A node has applied `update_count` updates. The digest covers all of them.
    Applied { node: NodeId, update_count: u64, digest: u64 },
    /// A node that has restarted takes part in the protocol in a term.
    Term { node: NodeId, term: u64 },
    /// A node would still serve a read under its lease, although a later term has a leader.
    HoldsLease { node: NodeId, term: u64 },
}

/// The variant of an [`Observation`], without its data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ObservationKind {
    Leader,
    Claim,
    Appended,
    Truncated,
    Snapshot,
    Reconfigured,
    Matched,
    Committed,
    CommitDecreased,
    Applied,
    Term,
    HoldsLease,
}

impl ObservationKind {
    pub(super) const COUNT: usize = Self::HoldsLease as usize + 1;
}

impl Observation<'_> {
    pub(super) fn kind(&self) -> ObservationKind {
        match self {
            Self::Leader { .. } => ObservationKind::Leader,
            Self::Claim { .. } => ObservationKind::Claim,
            Self::Appended { .. } => ObservationKind::Appended,
            Self::Truncated { .. } => ObservationKind::Truncated,
            Self::Snapshot { .. } => ObservationKind::Snapshot,
            Self::Reconfigured { .. } => ObservationKind::Reconfigured,
            Self::Matched { .. } => ObservationKind::Matched,
            Self::Committed { .. } => ObservationKind::Committed,
            Self::CommitDecreased { .. } => ObservationKind::CommitDecreased,
            Self::Applied { .. } => ObservationKind::Applied,
            Self::Term { .. } => ObservationKind::Term,
            Self::HoldsLease { .. } => ObservationKind::HoldsLease,
        }
    }
}

/// The monitor's model of one node.
#[derive(Clone, Hash, Debug, Default)]
pub(super) struct NodeState {
    pub(super) term: u64,
    /// Whether the node has a leader role in its term.
    pub(super) is_leader: bool,
    /// The commit index in the node's last role event.
    pub(super) reported_commit: u64,
    pub(super) log: ShadowLog,
    /// The commit index of the node's log.
    pub(super) commit_index: u64,
    /// A leader's match index for each node.
    pub(super) match_index: Vec<u64>,
    /// A digest of the match indices.
    pub(super) match_digest: u64,
    /// The highest ballot that the node has promised or accepted.
    pub(super) highest_ballot: Option<AuditedBallot>,
    /// The highest log index that the node has acknowledged in each term.
    pub(super) acknowledged: SortedMap<u64, u64>,
    /// The highest term in which the node has made a promise, and the highest such term before its latest crash.
    promised_term: u64,
    pub(super) promised_before_crash: u64,
    /// The highest number of updates that the node has applied, and the highest such number before its latest crash.
    applied: u64,
    pub(super) applied_before_crash: u64,
}

/// The last entry that is known to be committed.
#[derive(Clone, Copy, Hash, Debug)]
pub(super) struct CommittedEntry {
    pub(super) index: u64,
    pub(super) term: u64,
    /// The term that the first node to report the commit (normally the leader) was in at the time.
    pub(super) commit_term: u64,
}

/// The monitor's model of the cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct ClusterState {
    names: Vec<String>,
    nodes: Vec<NodeState>,
    /// The first node to have each leader role in each term.
    pub(super) leaders: SortedMap<(&'static str, u64), NodeId>,
    /// The highest term that has had a leader, and that leader.
    pub(super) latest_leader: Option<(u64, NodeId)>,
    /// The first candidate that each node voted for in each term.
    pub(super) votes: SortedMap<(NodeId, u64), NodeId>,
    /// The first entry with each index and term, and the node that stored it and when.
    pub(super) entries: SortedMap<(u64, u64), (LoggedEntry, NodeId, VirtualTime)>,
    /// The index of each configuration entry in `entries`.
    pub(super) configuration_indices: SortedSet<u64>,
    pub(super) last_committed: Option<CommittedEntry>,
    /// Maps a count of applied updates to the digest of those updates and the first node to report it.
    pub(super) applied: SortedMap<u64, (u64, NodeId)>,
    /// The nodes that have promised each ballot.
    pub(super) promised: SortedMap<AuditedBallot, Vec<NodeId>>,
    /// The digest of the value proposed for each slot and ballot.
    pub(super) proposed: SortedMap<(u64, AuditedBallot), u64>,
    /// The nodes that have accepted each proposal, including the proposer.
    pub(super) accepted: SortedMap<(u64, AuditedBallot), Vec<NodeId>>,
    /// The digest of the first value reported as chosen for each slot.
    pub(super) chosen: SortedMap<u64, u64>,
    /// The highest commit index that a leader has claimed.
    pub(super) claimed_commit: u64,
    /// The same for each term in which it has grown.
    pub(super) commits_by_term: SortedMap<u64, u64>,
    /// For each version, the digest of its write and the first node to report it.
    pub(super) versions: BTreeMap<u64, (u64, NodeId)>,
    /// The highest fencing token accepted for each key.
    pub(super) highest_tokens: SortedMap<Key, i64>,
    /// The first node and client to use each lock and fencing token.
    pub(super) token_holders: SortedMap<(Key, i64), (NodeId, ClientId)>,
}

/// Covers what the checks decide by. It omits what only their texts use, such as the first node to report an entry, so that
/// the model checker can merge more states.
impl Hash for ClusterState {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (&self.nodes, &self.leaders, self.latest_leader, &self.votes, self.last_committed).hash(hasher);
        (&self.promised, &self.proposed, &self.accepted, &self.chosen, &self.commits_by_term).hash(hasher);
        (&self.highest_tokens, &self.token_holders).hash(hasher);
        (self.entries.len(), self.applied.len(), self.versions.len()).hash(hasher);
        self.entries.iter().for_each(|(position, (entry, ..))| (position, entry).hash(hasher));
        self.applied.iter().for_each(|(count, (digest, _))| (count, digest).hash(hasher));
        self.versions.iter().for_each(|(version, (digest, _))| (version, digest).hash(hasher));
    }
}

impl ClusterState {
    pub(super) fn new(names: Vec<String>) -> Self {
        Self { names, ..Self::default() }
    }

    /// Returns a node's display name.
    pub(super) fn name(&self, node: NodeId) -> String {
        self.names.get(node.index()).cloned().unwrap_or_else(|| node.to_string())
    }

    pub(super) fn format_names(&self, nodes: &[NodeId]) -> String {
        nodes.iter().map(|&node| self.name(node)).collect::<Vec<_>>().join(" ")
    }

    pub(super) fn node(&self, node: NodeId) -> &NodeState {
        static EMPTY: LazyLock<NodeState> = LazyLock::new(NodeState::default);
        self.nodes.get(node.index()).unwrap_or_else(|| &EMPTY)
    }

    #[inline]
    pub(super) fn node_mut(&mut self, node: NodeId) -> &mut NodeState {
        if node.index() < self.nodes.len() { &mut self.nodes[node.index()] } else { self.add_node(node) }
    }

    #[cold]
    #[inline(never)]
    fn add_node(&mut self, node: NodeId) -> &mut NodeState {
        self.nodes.resize_with(node.index() + 1, NodeState::default);
        &mut self.nodes[node.index()]
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = (NodeId, &NodeState)> {
        self.nodes.iter().enumerate().map(|(index, node)| (NodeId::from_index(index), node))
    }

    /// Returns the term of the committed entry at `index`, if it is known.
    pub(super) fn committed_term(&self, index: u64) -> Option<u64> {
        let last = self.last_committed.filter(|last| last.index >= index)?;
        // The entries of one term form a single sequence, so only the first of each term has to be read.
        let (mut end, mut term) = (last.index, last.term);
        while !self.entries.contains_key(&(index, term)) {
            let mut before = index;
            while end - before > 1 {
                let middle = before.midpoint(end);
                if self.entries.contains_key(&(middle, term)) {
                    end = middle;
                } else {
                    before = middle;
                }
            }
            (end, term) = (end - 1, self.entries.get(&(end, term))?.0.previous_term);
        }
        Some(term)
    }

    /// Updates the state with an observation.
    #[inline(always)]
    #[allow(clippy::inline_always)] // Each caller passes one variant, so inlining leaves one match arm.
    pub(super) fn record(&mut self, time: VirtualTime, observation: Observation<'_>) {
        match observation {
            Observation::Leader { node, role, term } => {
                self.leaders.entry((role, term)).or_insert(node);
                if self.latest_leader.is_none_or(|(latest, _)| latest < term) {
                    self.latest_leader = Some((term, node));
                }
            }
            Observation::Claim { node, claim } => self.record_claim(node, claim),
            Observation::Appended { node, index, entry } => {
                self.entries.entry((index, entry.term)).or_insert_with(|| (entry.clone(), node, time));
                if entry.voters.is_some() {
                    self.configuration_indices.insert(index);
                }
            }
            Observation::Committed { node, index } => {
                let node = self.node(node);
                if self.last_committed.is_none_or(|last| last.index < index)
                    && let Some(term) = node.log.term(index)
                {
                    self.last_committed = Some(CommittedEntry { index, term, commit_term: node.term });
                }
            }
            Observation::Applied { node, update_count: count, digest } => {
                self.applied.entry(count).or_insert((digest, node));
                let state = self.node_mut(node);
                state.applied = state.applied.max(count);
            }
            Observation::Truncated { .. }
            | Observation::Snapshot { .. }
            | Observation::Reconfigured { .. }
            | Observation::Matched { .. }
            | Observation::CommitDecreased { .. }
            | Observation::Term { .. }
            | Observation::HoldsLease { .. } => {}
        }
    }

    fn record_claim(&mut self, node: NodeId, claim: &Claim) {
        if let Some(term) = promised_term(claim) {
            // A ballot's round need not be the term that the node reports.
            let state = self.node_mut(node);
            state.promised_term = state.promised_term.max(term.min(state.term));
        }

        match *claim {
            Claim::Stands { term } => {
                self.votes.entry((node, term)).or_insert(node);
            }
            Claim::Votes { term, candidate } => {
                self.votes.entry((node, term)).or_insert(candidate);
            }
            Claim::Promises { ballot } => {
                let promised = self.promised.entry(ballot).or_default();
                if !promised.contains(&node) {
                    promised.push(node);
                }
                let highest = &mut self.node_mut(node).highest_ballot;
                *highest = (*highest).max(Some(ballot));
            }
            Claim::Proposes { ballot, place: slot, value, .. } => {
                self.proposed.entry((slot, ballot)).or_insert(value);
                self.record_accept(node, (slot, ballot));
            }
            Claim::Accepts { ballot, place: slot } => {
                self.record_accept(node, (slot, ballot));
                let highest = &mut self.node_mut(node).highest_ballot;
                *highest = (*highest).max(Some(ballot));
            }
            Claim::Counts { .. } => {}
            Claim::Chosen { place: slot, value, .. } => {
                self.chosen.entry(slot).or_insert(value);
            }
            Claim::Holds { term, up_to } => {
                let acknowledged = self.node_mut(node).acknowledged.entry(term).or_default();
                *acknowledged = up_to.max(*acknowledged);
            }
            Claim::Commits { term, up_to, .. } => {
                if up_to > self.claimed_commit {
                    self.claimed_commit = up_to;
                    self.commits_by_term.insert(term, up_to);
                }
            }
            Claim::Names { name: version, what: digest } => {
                self.versions.entry(version).or_insert((digest, node));
            }
            Claim::Admits { key, token } => {
                let highest = self.highest_tokens.entry(key).or_insert(token);
                *highest = token.max(*highest);
            }
            Claim::Locks { lock, token, client } => {
                self.token_holders.entry((lock, token)).or_insert((node, client));
            }
        }
    }

    fn record_accept(&mut self, node: NodeId, proposal: (u64, AuditedBallot)) {
        let acceptors = self.accepted.entry(proposal).or_default();
        if !acceptors.contains(&node) {
            acceptors.push(node);
        }
    }
}

impl NodeState {
    /// Clears the volatile state after a crash. Durable state is kept.
    pub(super) fn crash(&mut self) {
        (self.is_leader, self.reported_commit, self.commit_index) = (false, 0, 0);
        self.clear_match_indices();
        self.log.needs_full_scan = true;
        self.promised_before_crash = self.promised_term;
        self.applied_before_crash = self.applied;
    }

    /// Clears the match indices, which a leader rebuilds in each term.
    pub(super) fn clear_match_indices(&mut self) {
        self.match_index.clear();
        self.match_digest = 0;
    }
}
