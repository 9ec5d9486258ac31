//! Merkle trees, with which two nodes find the registers that differ by comparing digests from the root down
//! (Merkle 1987; Dynamo §4.7).
//!
//! If the nodes agree, one message with one digest is enough. If a few keys differ, they exchange the digests
//! along a few paths and the registers of a few leaves.
//!
//! The tree has [`LEAVES`] leaves, and a key's hash determines its leaf. The tree is built on demand, because
//! simulated nodes store few keys and incremental maintenance would only add complexity.

use std::fmt;

use anachron_vocabulary::Key;

use crate::common::{Versions, digest};

/// The number of leaves in a tree. A power of two.
pub(crate) const LEAVES: u32 = 64;

/// The index of a tree node. The root is 1, the children of `p` are `2p` and `2p + 1`, and the leaves start
/// at `LEAVES`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Subtree(u32);

impl Subtree {
    /// The root of the tree.
    pub const ROOT: Self = Self(1);

    /// Returns the leaf that contains `key`.
    fn leaf_for(key: Key) -> Self {
        let bucket = digest(&key) % u64::from(LEAVES);
        Self(LEAVES + u32::try_from(bucket).expect("a leaf index fits in u32"))
    }

    /// Returns the two children, or `None` for a leaf.
    fn children(self) -> Option<[Self; 2]> {
        (self.0 < LEAVES).then(|| [Self(2 * self.0), Self(2 * self.0 + 1)])
    }

    fn index(self) -> usize {
        self.0 as usize
    }
}

/// Formats as `root`, `leaf 5` or `subtree 9`.
impl fmt::Debug for Subtree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            1 => f.write_str("root"),
            leaf if leaf >= LEAVES => write!(f, "leaf {}", leaf - LEAVES),
            inner => write!(f, "subtree {inner}"),
        }
    }
}

/// The result of comparing a peer's digests with the local tree.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Differences {
    /// The local digests of the children of each inner node that differs.
    pub(super) children: Vec<(Subtree, u64)>,
    /// Leaves that differ.
    pub(super) leaves: Vec<Subtree>,
}

/// A Merkle tree over a set of registers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct MerkleTree {
    /// Indexed by `Subtree`. An empty subtree has digest 0.
    digests: Vec<u64>,
}

impl MerkleTree {
    /// Builds the tree. The registers must be in key order.
    pub(super) fn new<'a, V: Versions + 'a>(registers: impl Iterator<Item = (Key, &'a V)>) -> Self {
        let mut digests = vec![0; 2 * LEAVES as usize];
        for (key, versions) in registers {
            let leaf = &mut digests[Subtree::leaf_for(key).index()];
            *leaf = digest(&(*leaf, key, versions));
        }
        for index in (1..LEAVES as usize).rev() {
            let children = (digests[2 * index], digests[2 * index + 1]);
            digests[index] = if children == (0, 0) { 0 } else { digest(&children) };
        }
        Self { digests }
    }

    pub(super) fn root(&self) -> (Subtree, u64) {
        (Subtree::ROOT, self.digests[Subtree::ROOT.index()])
    }

    /// Compares a peer's digests with this tree, ignoring indices that are out of range.
    pub(super) fn compare(&self, peer_digests: &[(Subtree, u64)]) -> Differences {
        let mut differences = Differences::default();
        for &(subtree, digest) in peer_digests {
            match self.digests.get(subtree.index()) {
                Some(&local) if local != digest => match subtree.children() {
                    Some(children) => {
                        differences
                            .children
                            .extend(children.map(|child| (child, self.digests[child.index()])));
                    }
                    None => differences.leaves.push(subtree),
                },
                _ => {}
            }
        }
        differences
    }
}

/// Returns whether `key` belongs to `leaf`.
pub(super) fn leaf_contains(leaf: Subtree, key: Key) -> bool {
    Subtree::leaf_for(key) == leaf
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::common::{LamportTimestamp, Timestamped};
    use anachron_node::Random;
    use anachron_vocabulary::NodeId;
    use std::collections::{BTreeMap, BTreeSet};

    type Data = BTreeMap<Key, Timestamped>;

    fn tree(data: &Data) -> MerkleTree {
        MerkleTree::new(data.iter().map(|(&key, versions)| (key, versions)))
    }

    /// Simulates an exchange between two nodes, and returns the mismatched leaves and the number of messages.
    fn exchange(ours: &Data, theirs: &Data) -> (BTreeSet<Subtree>, usize) {
        let trees = [tree(ours), tree(theirs)];
        let (mut digests, mut messages) = (vec![trees[0].root()], 1);
        loop {
            let differences = trees[messages % 2].compare(&digests);
            if differences.children.is_empty() {
                return (differences.leaves.into_iter().collect(), messages);
            }
            (digests, messages) = (differences.children, messages + 1);
        }
    }

    /// Uses a key-by-key comparison as the oracle.
    #[test]
    fn exchange_finds_exactly_the_differing_leaves() {
        let mut random = Random::new(11, 0);
        let version = |counter| Timestamped::new(LamportTimestamp { counter, node: NodeId(0) }, 1.into());
        for _ in 0..5_000 {
            let (mut ours, mut theirs) = (Data::new(), Data::new());
            let (keys, edits) = (random.below(200), random.below(4));
            for key in (0..keys).map(|key| Key(u32::try_from(key).expect("the key fits in u32"))) {
                ours.insert(key, version(1));
                theirs.insert(key, version(1));
            }
            for _ in 0..edits {
                let key = Key(u32::try_from(random.below(250)).expect("the key fits in u32"));
                match random.below(3) {
                    0 => drop(ours.remove(&key)),
                    1 => drop(theirs.insert(key, version(2))),
                    _ => drop(ours.insert(key, version(3))),
                }
            }
            let keys: BTreeSet<Key> = ours.keys().chain(theirs.keys()).copied().collect();
            let differing = keys.into_iter().filter(|key| ours.get(key) != theirs.get(key));
            let expected: BTreeSet<Subtree> = differing.map(Subtree::leaf_for).collect();
            let (leaves, messages) = exchange(&ours, &theirs);
            assert_eq!(leaves, expected);
            // One message if the trees agree, otherwise one per level.
            assert_eq!(messages, if expected.is_empty() { 1 } else { 7 });
        }
    }

    #[test]
    fn formats_subtrees_and_ignores_out_of_range_index() {
        assert_eq!(
            format!("{:?} {:?} {:?}", Subtree::ROOT, Subtree(9), Subtree(69)),
            "root subtree 9 leaf 5"
        );
        let empty = tree(&Data::new());
        assert_eq!(empty.root(), (Subtree::ROOT, 0));
        assert_eq!(empty.compare(&[(Subtree(4_000), 7)]), Differences::default());
    }
}
