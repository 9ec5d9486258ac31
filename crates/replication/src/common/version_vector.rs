//! Version vectors, which record the causal history of a value (Parker et al., *Detection of Mutual
//! Inconsistency in Distributed Systems*, IEEE TSE 1983). A vector counts the writes seen from each node.
//!
//! `[3,1]` covers three writes from node 1 and one from node 2. If neither of two vectors covers the other,
//! the writes are concurrent. Detecting this requires one entry per writer (Charron-Bost 1991). A Lamport
//! timestamp takes O(1) space, but orders concurrent writes as if one had seen the other.

use std::fmt;

use anachron_node::Writer;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, NodeId};

use super::{Encoder, Nonce};

/// The writer that a vector entry belongs to.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Actor {
    /// A node, which counts the writes that it coordinates.
    Node {
        /// The node.
        node: NodeId,
        /// The disk ID, or `None` for the original disk. A node that has lost its disk restarts its counter
        /// at 1, so it must become a new actor. Otherwise other nodes would mistake its new writes for ones
        /// that they have already seen (`riak_kv#679`).
        disk: Option<Nonce>,
    },
    /// A client, which counts its own writes.
    Client(ClientId),
}

impl Actor {
    /// Returns the actor for a node with its original disk.
    pub fn node(node: NodeId) -> Self {
        Self::Node { node, disk: None }
    }

    fn encode(self, encoder: &mut Encoder) {
        match self {
            Self::Node { node, disk } => {
                encoder.number(u64::from(node.0));
                encoder.number(disk.map_or(0, Nonce::number));
            }
            Self::Client(client) => encoder.number(u64::from(client.0)),
        }
    }
}

impl From<Actor> for Writer {
    fn from(actor: Actor) -> Self {
        match actor {
            Actor::Node { node, disk } => Self::Node(node, disk.map(Nonce::number)),
            Actor::Client(client) => Self::Client(client),
        }
    }
}

/// Formats as `n1`, as `n1~3fa0` after a disk loss, or as `c2`.
impl fmt::Debug for Actor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node { node, disk: None } => write!(f, "{node}"),
            Self::Node { node, disk: Some(disk) } => write!(f, "{node}{disk:?}"),
            Self::Client(client) => write!(f, "{client}"),
        }
    }
}

/// The ID of a write: an actor and its sequence number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Dot {
    /// The writer.
    pub actor: Actor,
    /// The actor's sequence number, starting at 1.
    pub counter: u64,
}

impl Dot {
    pub(super) fn encode(self, encoder: &mut Encoder) {
        self.actor.encode(encoder);
        encoder.number(self.counter);
    }
}

/// Formats as `n1:3`.
impl fmt::Debug for Dot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}:{}", self.actor, self.counter)
    }
}

/// The causal relation between two version vectors.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Causality {
    /// The vectors are equal.
    Equal,
    /// The second strictly dominates the first.
    Before,
    /// The first strictly dominates the second.
    After,
    /// Neither dominates the other.
    Concurrent,
}

/// The number of writes seen from each actor. A missing entry is zero.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct VersionVector {
    /// Invariant: no entry is zero, so that each vector has a unique representation.
    entries: SortedMap<Actor, u64>,
}

impl VersionVector {
    /// Returns the number of writes seen from `actor`.
    pub fn get(&self, actor: Actor) -> u64 {
        self.entries.get(&actor).copied().unwrap_or(0)
    }

    /// Returns whether the vector includes this write.
    pub fn covers(&self, dot: Dot) -> bool {
        dot.counter <= self.get(dot.actor)
    }

    /// Returns whether the vector includes every write that `other` includes.
    pub(crate) fn covers_all(&self, other: &Self) -> bool {
        other.entries.iter().all(|(&actor, &counter)| counter <= self.get(actor))
    }

    /// Adds this write and all earlier writes by the same actor.
    pub fn insert(&mut self, dot: Dot) {
        if dot.counter > self.get(dot.actor) {
            self.entries.insert(dot.actor, dot.counter);
        }
    }

    /// Merges `other` into this vector by taking the pointwise maximum.
    pub fn join(&mut self, other: &Self) {
        for (&actor, &counter) in &other.entries {
            self.insert(Dot { actor, counter });
        }
    }

    /// Returns the causal relation of this vector to `other`.
    pub fn compare(&self, other: &Self) -> Causality {
        match (self.covers_all(other), other.covers_all(self)) {
            (true, true) => Causality::Equal,
            (true, false) => Causality::After,
            (false, true) => Causality::Before,
            (false, false) => Causality::Concurrent,
        }
    }

    /// Iterates over the entries in actor order.
    pub fn entries(&self) -> impl Iterator<Item = (Actor, u64)> {
        self.entries.iter().map(|(&actor, &counter)| (actor, counter))
    }

    /// Returns the entries for display.
    pub fn counts(&self) -> Vec<(Writer, u64)> {
        self.entries().map(|(actor, count)| (actor.into(), count)).collect()
    }

    /// Returns whether the vector has no entries.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Encodes the number of entries, then each entry's actor and counter.
    pub fn encode(&self, encoder: &mut Encoder) {
        encoder.number(self.entries.len() as u64);
        for (actor, counter) in self.entries() {
            Dot { actor, counter }.encode(encoder);
        }
    }

    /// Returns the counters indexed by node, up to the last nonzero one. Returns `None` unless every actor is
    /// a node with its original disk.
    fn dense_counters(&self) -> Option<Vec<u64>> {
        let mut counters = Vec::new();
        for (actor, counter) in self.entries() {
            let Actor::Node { node, disk: None } = actor else { return None };
            counters.resize(node.index(), 0);
            counters.push(counter);
        }
        Some(counters)
    }
}

impl FromIterator<(Actor, u64)> for VersionVector {
    fn from_iter<I: IntoIterator<Item = (Actor, u64)>>(entries: I) -> Self {
        let mut vector = Self::default();
        entries.into_iter().for_each(|(actor, counter)| vector.insert(Dot { actor, counter }));
        vector
    }
}

/// Formats as `[3,1]`, as in the course, omitting trailing zeros. If any actor is a client or a node with a
/// replacement disk, the entries are labelled: `[c1:3,c4:1]`.
impl fmt::Debug for VersionVector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let texts: Vec<String> = match self.dense_counters() {
            Some(counters) => counters.iter().map(u64::to_string).collect(),
            None => self.entries().map(|(actor, counter)| format!("{:?}", Dot { actor, counter })).collect(),
        };
        write!(f, "[{}]", texts.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::Nonces;

    fn vector(counters: &[u64]) -> VersionVector {
        let nodes = (0..).map(|node| Actor::node(NodeId(node)));
        nodes.zip(counters.iter().copied()).collect()
    }

    /// Returns the actor for node 1 with a replacement disk.
    fn actor_with_new_disk(seed: u64) -> Actor {
        let disk = Nonces::new(&mut anachron_node::Random::new(seed, 0)).fresh();
        Actor::Node { node: NodeId(0), disk: Some(disk) }
    }

    /// Uses the example from the course: three writes from one node and one from another, versus two from
    /// each.
    #[test]
    fn compares_and_joins_vectors() {
        assert_eq!(vector(&[3, 1]).compare(&vector(&[2, 2])), Causality::Concurrent);
        assert_eq!(vector(&[3, 1]).compare(&vector(&[2, 1])), Causality::After);
        assert_eq!(vector(&[2]).compare(&vector(&[2, 1])), Causality::Before);
        assert_eq!(vector(&[0, 0]).compare(&VersionVector::default()), Causality::Equal);
        let mut joined = vector(&[3, 1]);
        joined.join(&vector(&[2, 2]));
        assert_eq!(joined, vector(&[3, 2]));
        assert!(joined.covers(Dot { actor: Actor::node(NodeId(1)), counter: 2 }));
        assert!(!joined.covers(Dot { actor: Actor::node(NodeId(1)), counter: 3 }));
    }

    #[test]
    fn debug_format_matches_course_notation() {
        assert_eq!(format!("{:?} {:?}", vector(&[3, 1]), vector(&[0, 0, 2])), "[3,1] [0,0,2]");
        let new_actor = actor_with_new_disk(5);
        let mixed: VersionVector = [(new_actor, 1), (Actor::Client(ClientId(1)), 4)].into_iter().collect();
        assert_eq!(format!("{mixed:?}"), format!("[{new_actor:?}:1,c2:4]"));
    }

    #[test]
    fn node_with_new_disk_is_new_actor() {
        let old = vector(&[3]);
        let new_actor = actor_with_new_disk(9);
        let new: VersionVector = [(new_actor, 1)].into_iter().collect();
        assert_eq!(old.compare(&new), Causality::Concurrent);
        // Under the old actor ID, the new write would appear to have been seen already.
        assert_eq!(old.compare(&vector(&[1])), Causality::After);
    }
}
