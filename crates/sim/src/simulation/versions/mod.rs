//! Checks what a leaderless or multi-leader configuration promises, in the step that breaks one of the `rules`.
//!
//! Replicas only identify their versions, in [`VersionFact`]s. The order of versions comes from `lineage`.
//!
//! A write's causal past is derived from what its client or coordinator has read, and never from the strategy's vectors.
//!
//! # Invariants
//!
//! - Write Quorum: When a write is acknowledged, `w` distinct replicas have synced it or a write that supersedes it. Fallback
//!   replicas count only with `quorums=sloppy`.
//! - Version Retention: A node keeps a version until it stores one that supersedes it, also across restarts. It keeps a hint
//!   until the hint's replica has synced it.
//! - Tombstone Purge: A tombstone is purged only after every replica has synced it.
//! - Delete Durability: No node passes on a deleted value after agreeing to purge its tombstone. After the purge, the value does
//!   not return, unless a message with it has outlasted the grace period.
//! - Version Durability: A coordinator syncs a new version before it sends it, so that it cannot reuse the version after a crash.
//! - Read Quorum: The result of a read includes the replies of `r` distinct replicas.
//! - Reply Completeness: A reply to a read includes all that its sender stores for the key, including tombstones and hints.
//! - Read Repair: With `background`, a read sends its result to each stale member of its quorum, and with `all-replicas` also to
//!   those that reply later. With `blocking`, `w` replicas have synced the result before it is returned.
//! - Clock Condition: A Lamport or hybrid timestamp exceeds every timestamp that its node has issued, stored or received.
//! - Causal Supersession: A version is never the sibling of one in its causal past. With `versions=client-vector`, a retry gets no
//!   new version at a node that has seen the first attempt.
//! - Delivery Order: With `delivery=causal`, a node applies a write only after all that its leader had applied. With `fifo`, only
//!   the writes that this leader has made since it booted count, because a crash may make it a new sender.
//!
//! With `--chaos`, each hint must also be handed off after healing, and each tombstone purged. That is not checked with intervals
//! over 10 s or a loss over 20%. A multi-leader node is its own quorum, with `r = w = 1`. Some options promise less:
//!
//! - With `tombstone_grace`, a node drops the hints and the late repairs that a tombstone supersedes once the purge of that
//!   tombstone has begun, because sending them could undo the delete.
//! - With `versions=client-vector`, a write may supersede its client's earlier writes without having read them.
//! - With `versions=version-vector` and a `context` other than `coordinator`, a write may supersede its coordinator's earlier
//!   writes without having read them. `server-vector` and `dotted` keep those values.
//! - With `conflicts=last-applied`, versions have no order, so none of these checks applies.

mod deletes;
mod delivery;
mod lineage;
mod reads;
mod storage;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use anachron_environment::{CausalContext, Precision, Supersession, VersionRules};
use anachron_node::{AuditedVersion, Clock, Names, Position, Request, RequestId, VersionFact};
use anachron_trace::Rule;
use anachron_vocabulary::{ClientId, Key, NodeId, Operation};
use lineage::{Lineage, Origin, VersionIndex};
use reads::OpenRead;
use storage::Storage;

use super::rules::{
    CAUSAL_SUPERSESSION, CLOCK_CONDITION, DELETE_DURABILITY, DELIVERY_ORDER, READ_QUORUM, READ_REPAIR,
    REPLY_COMPLETENESS, TOMBSTONE_PURGE, VERSION_DURABILITY, VERSION_RETENTION, WRITE_QUORUM,
};

/// A violated rule, and what the node did.
pub(super) type Breach = (Rule, String);

/// The versions in a cluster, and the operations on them.
pub(super) struct VersionAudit {
    rules: VersionRules,
    keys: BTreeMap<Key, KeyHistory>,
    nodes: Vec<Node>,
    /// The result of each read. It has several if it was retried.
    results: BTreeMap<RequestId, Vec<Vec<VersionIndex>>>,
    /// The key of each read, which its replies do not name.
    read_keys: BTreeMap<RequestId, Key>,
    /// The number of writes so far.
    writes: u64,
    /// The IDs of the versions that have arrived in a message which outlasted the grace period.
    late: BTreeSet<u64>,
}

#[derive(Default)]
struct KeyHistory {
    lineage: Lineage,
    /// The tombstones whose grace period has ended somewhere.
    expired: Vec<VersionIndex>,
    /// The tombstones that some node has purged after every replica had synced them.
    purged: Vec<VersionIndex>,
}

/// One node. A restart keeps only its storage.
#[derive(Default)]
struct Node {
    storage: Storage,
    /// The greatest timestamp that the node has issued, stored or received.
    timestamp: Option<Clock>,
    /// The versions that the node has created and not yet synced, each with the position at which it is durable.
    unsynced: Vec<(Key, u64, Position)>,
    /// The version of each key that the node has created last.
    last_writes: BTreeMap<Key, VersionIndex>,
    unacknowledged: BTreeMap<RequestId, Acknowledgement>,
    reads: BTreeMap<RequestId, OpenRead>,
    /// The number of reads that the node has answered with a repair in the background.
    answered: usize,
    /// The reads for which the current step owes repairs.
    repairing: Vec<RequestId>,
    /// The versions that each client has read through this node.
    contexts: BTreeMap<(ClientId, Key), Vec<VersionIndex>>,
}

/// What a write quorum must have synced before a request succeeds.
struct Acknowledgement {
    key: Key,
    versions: Vec<VersionIndex>,
    is_read: bool,
}

/// The step in which a node has stated facts.
pub(super) struct Step<'a> {
    pub(super) node: NodeId,
    /// The request that the step handles, and the read whose context its client has sent with it.
    pub(super) request: Option<(&'a Request, Option<RequestId>)>,
    /// The end of the journal after the step.
    pub(super) appended: Position,
    pub(super) synced: Position,
    /// Whether the step handles a message that has outlasted the grace period of tombstones.
    pub(super) has_late_message: bool,
}

impl Node {
    fn observe(&mut self, version: &AuditedVersion) {
        if version.timestamp > self.timestamp {
            self.timestamp.clone_from(&version.timestamp);
        }
    }
}

impl KeyHistory {
    /// Returns one of `wanted` that neither `held` nor a purged tombstone accounts for.
    fn find_missing(&self, held: &[VersionIndex], wanted: &[VersionIndex]) -> Option<VersionIndex> {
        self.lineage.find_missing(&[held, &self.purged].concat(), wanted)
    }

    /// Checks that versions are concurrent. `verb` says what the node does with them.
    fn check_siblings(&self, verb: &str, versions: &[VersionIndex]) -> Result<(), Breach> {
        let Some(&older) = self.lineage.superseded(versions).first() else { return Ok(()) };
        let write = self.lineage.request(older);
        Err((CAUSAL_SUPERSESSION, format!("{verb} {write:?} as a sibling of a write that has seen it")))
    }
}

impl VersionAudit {
    pub(super) fn new(rules: VersionRules) -> Self {
        Self {
            rules,
            keys: BTreeMap::new(),
            nodes: (0..rules.nodes).map(|_| Node::default()).collect(),
            results: BTreeMap::new(),
            read_keys: BTreeMap::new(),
            writes: 0,
            late: BTreeSet::new(),
        }
    }

    fn history(&mut self, key: Key) -> &mut KeyHistory {
        self.keys.entry(key).or_default()
    }

    pub(super) fn on_boot(&mut self, node: NodeId) {
        let state = &mut self.nodes[node.index()];
        let mut storage = std::mem::take(&mut state.storage);
        storage.restart();
        *state = Node { timestamp: storage.durable_timestamp.clone(), storage, ..Node::default() };
    }

    /// Checks the facts of one step, before its effects are applied.
    pub(super) fn check_step(
        &mut self,
        step: &Step<'_>,
        facts: impl Iterator<Item = VersionFact>,
    ) -> Result<(), Breach> {
        let node = step.node;
        self.nodes[node.index()].unsynced.retain(|&(.., position)| position > step.synced);
        for fact in facts {
            match (fact, step.request) {
                (VersionFact::Received { from, reply_to, versions }, _) => {
                    for version in &versions {
                        self.nodes[node.index()].observe(version);
                    }
                    if step.has_late_message {
                        self.late.extend(versions.iter().map(|version| version.id));
                    }
                    if let Some(id) = reply_to {
                        self.on_reply(node, from, id, &versions);
                    }
                }
                (VersionFact::Wrote { versions, .. }, Some(request)) => {
                    self.on_write(step, request, &versions)?;
                }
                (VersionFact::ReadStarted, Some((request, _))) => self.on_read_started(node, request),
                (VersionFact::Wrote { .. } | VersionFact::ReadStarted, None) => {}
                (VersionFact::Read { request, versions }, _) => self.on_read(node, request, &versions)?,
                (VersionFact::Expired(key, versions), _) => {
                    self.on_expired(node, step.appended, key, &versions);
                }
                (VersionFact::Sent { to, request, reply_to, after, versions }, _) => {
                    self.check_durability(node, (to, after), &versions)?;
                    self.check_withheld((node, to), &versions)?;
                    let versions = versions.into_iter().map(|(_, version)| version);
                    if let Some(id) = request {
                        self.on_repair(node, to, id, &versions.collect::<Vec<_>>());
                    } else if let Some(id) = reply_to {
                        self.check_reply(node, id, &versions.collect::<Vec<_>>())?;
                    }
                }
                (VersionFact::Stores(versions), _) => self.on_stores(node, step.appended, &versions)?,
            }
        }
        self.on_synced(node, step.synced);
        let repairing = std::mem::take(&mut self.nodes[node.index()].repairing);
        repairing.into_iter().try_for_each(|id| self.check_repairs(node, id))
    }

    /// Adds the version of a write to its key's lineage, and checks its timestamp or its values.
    fn on_write(
        &mut self,
        step: &Step<'_>,
        (request, last_read): (&Request, Option<RequestId>),
        versions: &[AuditedVersion],
    ) -> Result<(), Breach> {
        let (node, key) = (step.node, request.key);
        self.writes += 1;
        let stored = self.nodes[node.index()].storage.register(key).to_vec();
        let lineage = &self.history(key).lineage;
        let is_new =
            |version: &&AuditedVersion| lineage.find(version).is_none_or(|index| !stored.contains(&index));
        let new: Vec<&AuditedVersion> = versions.iter().filter(is_new).collect();

        let (mut parents, mut has_seen_all, mut sequence) = (Vec::new(), true, None);
        if let Supersession::Causal(context, precision) = self.supersession_of(&request.operation) {
            (parents, has_seen_all) = self.context_of(node, (request, last_read), context);
            match precision {
                // The write may be a retry, or its client's next one may have overtaken it.
                Precision::OrdersClient => {
                    if !new.is_empty() && self.keys[&key].lineage.has_seen(&stored, request.id) {
                        let text =
                            format!("gives {request:?} a second version, although it has seen the first");
                        return Err((CAUSAL_SUPERSESSION, text));
                    }
                    sequence = Some((request.id.client.0, request.id.serial));
                }
                _ if new.is_empty() => {
                    return Err((CAUSAL_SUPERSESSION, format!("gives {request:?} no version of its own")));
                }
                Precision::OrdersCoordinator => sequence = Some((node.0.into(), self.writes)),
                Precision::KeepsUnseenValues => {
                    self.check_kept_values(request, &parents, &stored, versions)?;
                    parents.extend(&stored);
                }
                Precision::Exact => {}
            }
        } else if self.rules.supersession == Supersession::LogicalClock {
            self.check_timestamp(node, request, versions)?;
        }

        let (write, parents) = (self.writes, Arc::from(parents));
        for version in new {
            let dependencies = self.dependencies_at(node);
            let lineage = &mut self.history(key).lineage;
            let is_first_use = lineage.find(version).is_none();
            let index = lineage.add(
                version,
                Origin {
                    request: request.clone(),
                    coordinator: node,
                    dependencies,
                    write,
                    parents: Arc::clone(&parents),
                    has_seen_all,
                    sequence,
                },
            );
            let state = &mut self.nodes[node.index()];
            state.observe(version);
            state.last_writes.insert(key, index);
            if is_first_use && step.appended > step.synced {
                state.unsynced.push((key, version.id, step.appended));
            }
        }
        let versions = self.keys[&key].lineage.find_all(versions);
        self.nodes[node.index()]
            .unacknowledged
            .insert(request.id, Acknowledgement { key, versions, is_read: false });
        Ok(())
    }

    /// Returns the rule by which the version of an update supersedes others.
    fn supersession_of(&self, operation: &Operation) -> Supersession {
        let Supersession::Causal(mut context, mut precision) = self.rules.supersession else {
            return self.rules.supersession;
        };
        // An update of a set is computed from the stored versions, whatever its client has read.
        if !matches!(operation, Operation::Write(_) | Operation::Delete) {
            context = CausalContext::Stored;
        }
        // Such a write has seen the earlier writes of its coordinator.
        if context == CausalContext::Stored && precision == Precision::OrdersCoordinator {
            precision = Precision::Exact;
        }
        Supersession::Causal(context, precision)
    }

    /// Returns the versions that a write may have seen, and whether it has certainly seen them all.
    fn context_of(
        &self,
        node: NodeId,
        (request, last_read): (&Request, Option<RequestId>),
        context: CausalContext,
    ) -> (Vec<VersionIndex>, bool) {
        let state = &self.nodes[node.index()];
        match context {
            CausalContext::Stored => (state.storage.register(request.key).to_vec(), true),
            CausalContext::ReadHere => {
                (state.contexts.get(&(request.id.client, request.key)).cloned().unwrap_or_default(), true)
            }
            CausalContext::LastRead => {
                let results = last_read.and_then(|id| self.results.get(&id)).map_or(&[][..], Vec::as_slice);
                (results.concat(), results.len() <= 1)
            }
        }
    }

    fn check_timestamp(
        &self,
        node: NodeId,
        request: &Request,
        versions: &[AuditedVersion],
    ) -> Result<(), Breach> {
        let issued = versions.first().and_then(|version| version.timestamp.as_ref());
        match (issued, &self.nodes[node.index()].timestamp) {
            (Some(issued), Some(seen)) if issued <= seen => {
                let [issued, seen] = [issued, seen].map(|timestamp| timestamp.format(&Names::default()));
                Err((
                    CLOCK_CONDITION,
                    format!("gives {request:?} the timestamp {issued}, although it has seen {seen}"),
                ))
            }
            _ => Ok(()),
        }
    }

    /// Checks that a write has taken over the stored values that are not in the past of `seen`.
    fn check_kept_values(
        &self,
        request: &Request,
        seen: &[VersionIndex],
        stored: &[VersionIndex],
        versions: &[AuditedVersion],
    ) -> Result<(), Breach> {
        let history = &self.keys[&request.key];
        let is_kept =
            |index| versions.iter().any(|version| version.content == history.lineage.version(index).content);
        let dropped: Vec<_> = stored.iter().copied().filter(|&index| !is_kept(index)).collect();
        match history.find_missing(seen, &dropped) {
            Some(_) => Err((
                VERSION_RETENTION,
                format!("lets {request:?} replace a value that its client has not read"),
            )),
            None => Ok(()),
        }
    }

    /// Checks that a message which leaves once the journal is durable up to `after` reveals no version that a crash could still undo.
    fn check_durability(
        &self,
        node: NodeId,
        (to, after): (NodeId, Position),
        versions: &[(Option<Key>, AuditedVersion)],
    ) -> Result<(), Breach> {
        for &(key, id, _) in
            self.nodes[node.index()].unsynced.iter().filter(|&&(.., position)| position > after)
        {
            let sent = versions
                .iter()
                .find(|(named, version)| version.id == id && named.is_none_or(|named| named == key));
            let lineage = &self.keys[&key].lineage;
            if let Some(index) = sent.and_then(|(_, version)| lineage.find(version)) {
                let write = lineage.request(index);
                let text = format!(
                    "sends {write:?} to {to:?} before it has synced that write, whose version it could reuse after a crash"
                );
                return Err((VERSION_DURABILITY, text));
            }
        }
        Ok(())
    }

    /// Checks that a write quorum has synced what the success of a request promises.
    pub(super) fn check_response(&mut self, node: NodeId, id: RequestId) -> Result<(), Breach> {
        let Some(Acknowledgement { key, versions, is_read }) =
            self.nodes[node.index()].unacknowledged.remove(&id)
        else {
            return Ok(());
        };
        let lineage = &self.keys[&key].lineage;

        let holders = |wanted: &[VersionIndex]| {
            let nodes = (0..self.nodes.len()).map(NodeId::from_index);
            nodes
                .filter(|&other| {
                    self.rules.counts_towards_quorum(other, key) && self.has_synced(other, key, wanted)
                })
                .count()
        };
        let needed = self.rules.write_quorum;
        // There may be hundreds of siblings, which one quorum usually has together.
        if versions.len() > 1 && holders(&versions) >= needed {
            return Ok(());
        }
        let Some((count, index)) =
            versions.into_iter().map(|index| (holders(&[index]), index)).find(|&(count, _)| count < needed)
        else {
            return Ok(());
        };
        let (invariant, verb) =
            if is_read { (READ_REPAIR, "returns") } else { (WRITE_QUORUM, "acknowledges") };
        let write = lineage.request(index);
        Err((
            invariant,
            format!("{verb} {write:?}, which only {count} of the required {needed} replicas have synced"),
        ))
    }
}
