//! The interface to versioning schemes: last-writer-wins, version vectors and dotted version vectors.
//!
//! Message flow, quorums, repair, hinted handoff, gossip and topologies do not depend on how versions are
//! compared. Leaderless and multi-leader replication are therefore generic over [`Versioning`]. Its
//! implementations are in `last_writer_wins` (with the clocks in `lamport`, `wall_clock` and `hybrid_clock`)
//! and `vectors` (with `version_vector` and `dotted`).

use std::fmt::Debug;
use std::hash::Hash;

use anachron_node::{AuditedVersion, Claim, Datum, RequestId, State};
use anachron_vocabulary::{Key, NodeId, Value};

use super::{Content, Encoder, Nonce, VersionVector};

/// The rule for deciding which of two versions is newer. All but `Total` are for injected bugs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum VersionOrder {
    /// Compares timestamps, breaking ties by node ID. The order is total, so all nodes agree on the newest
    /// version. Version vectors are compared causally instead, and concurrent versions are kept as siblings.
    Total,
    /// Compares timestamps, ignoring node IDs. On a tie, each node keeps the write that it received first.
    CounterOnly,
    /// Like `Total`, but also discards all siblings except the one with the greatest clock.
    GreatestOnly,
}

/// The versions of one key, as stored by a node and sent between nodes.
pub trait Versions: Clone + Eq + Hash + Debug {
    /// A compact identifier of these versions, such as a timestamp or digest, for use in acknowledgements.
    type Mark: Copy + Eq + Hash + Debug;

    /// Returns the state of a key before its first write.
    fn absent(initial: &Value) -> Self;

    /// Merges in another replica's versions and returns whether anything changed. Merging is idempotent.
    fn merge(&mut self, other: &Self, order: VersionOrder) -> bool;

    /// Returns the identifier of these versions.
    fn mark(&self) -> Self::Mark;

    /// Returns the content of each version, in an order that is the same on every node.
    fn contents(&self) -> Vec<&Content>;

    /// Returns the causal history of these versions, which is empty if the scheme does not track causality.
    fn seen(&self) -> VersionVector;

    /// Encodes the metadata, excluding the values.
    fn encode(&self, encoder: &mut Encoder);

    /// Converts the versions for display.
    fn shown(&self) -> Datum;

    /// Reports the ID of each version to the invariant monitor, if its clock uniquely identifies a write. A
    /// version vector is unique only per key, so it is not reported if `key` is `None`.
    fn claims(&self, key: Option<Key>, claim: &mut dyn FnMut(Claim));

    /// Calls `visit` with each version that a write has created.
    fn audit(&self, visit: &mut dyn FnMut(AuditedVersion)) {
        let _ = visit;
    }

    /// Adds the values of `held` that `context` does not cover, under the clock of the only version.
    fn keep_unseen_values(&mut self, held: &Self, context: &VersionVector) {
        let _ = (held, context);
    }

    /// Returns whether only tombstones remain.
    fn is_deleted(&self) -> bool {
        let contents = self.contents();
        !contents.is_empty() && contents.iter().all(|content| content.is_deleted())
    }

    /// Returns the encoded size of the metadata in bytes.
    fn metadata_bytes(&self) -> usize {
        let mut encoder = Encoder::default();
        self.encode(&mut encoder);
        encoder.len()
    }
}

/// Returns the versions for a [`VersionFact`](anachron_node::VersionFact).
pub(crate) fn audited(versions: &impl Versions) -> Vec<AuditedVersion> {
    let mut audited = Vec::new();
    versions.audit(&mut |version| audited.push(version));
    audited
}

/// The parameters with which a node initializes its versioning state at boot.
#[derive(Clone, Copy, Debug)]
pub struct VersioningParams {
    /// The node.
    pub node: NodeId,
    /// The disk ID, or `None` for the original disk.
    pub disk: Option<Nonce>,
    /// Whether vector entries belong to nodes or to clients.
    pub actors: Actors,
    /// How a Lamport clock treats a higher counter.
    pub receive_rule: super::ReceiveRule,
}

/// The kind of actor that version vector entries belong to.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Actors {
    /// One entry per node, counting the writes that it coordinated.
    #[default]
    Nodes,
    /// One entry per client that has written the key, holding its serial number. A client's write supersedes
    /// its earlier writes on every replica.
    Clients,
}

/// The coordinator's inputs for versioning a new write.
#[derive(Clone, Copy, Debug)]
pub struct Write<'a, V> {
    /// The coordinator.
    pub node: NodeId,
    /// The ID of the client's request.
    pub request: RequestId,
    /// The coordinator's wall clock.
    pub wall_clock: i64,
    /// The versions that the coordinator stores for the key.
    pub held: &'a V,
    /// The causal context: the writes that the writer is assumed to have seen.
    pub context: &'a VersionVector,
    /// The new counter must exceed this value, because the coordinator may have used counters up to it in
    /// versions that it has since discarded.
    pub counter_floor: u64,
}

/// A node's state for versioning writes, such as its clock or actor ID.
pub trait Versioning: Debug + Sized {
    /// The type of the versions that it creates.
    type Versions: Versions;

    /// Whether versions contain actor IDs, as version vectors do. A node must not reuse its actor ID after
    /// losing its disk.
    const NAMES_ACTORS: bool;

    /// Whether versions depend on [`Write::wall_clock`]. If not, the clock stays unread, and its faults count as idle.
    const READS_WALL_CLOCK: bool = true;

    /// Creates the state at boot.
    fn new(params: VersioningParams) -> Self;

    /// Creates the version for a new write. Schemes that replicate entire sibling sets merge it with the
    /// coordinator's stored versions.
    fn write(&mut self, content: Content, write: Write<'_, Self::Versions>) -> Self::Versions;

    /// Observes versions received from another node.
    fn observe(&mut self, versions: &Self::Versions);

    /// Observes versions recovered from the journal, so that this node never reissues one of its timestamps.
    fn recall(&mut self, versions: &Self::Versions, me: NodeId);

    /// Adds the versioning state to `state`, for display.
    fn show(&self, state: &mut State);
}
