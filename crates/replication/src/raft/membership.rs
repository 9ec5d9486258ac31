//! Cluster configurations and their quorums (Raft, section 6; dissertation, chapter 4).
//!
//! A configuration is a log entry. Each node uses the latest one in its log, whether or not it is committed,
//! so a node that has the entry never counts quorums by the old rules. If the entry is truncated, the node
//! reverts to the previous configuration.
//!
//! Two kinds of change ensure that the quorums of consecutive configurations intersect:
//! - *Single-server changes* (dissertation, section 4.1): if two voter sets differ by one node, any majority
//!   of one intersects any majority of the other.
//! - *Joint consensus* (dissertation, section 4.3; Raft, section 6): an arbitrary change passes through a
//!   joint configuration, which requires majorities of both the old and the new voters.
//!
//! *Learners* (non-voting members; dissertation, section 4.2.1) receive the log but do not count towards
//! quorums.
//!
//! This module tracks the configurations in the log and computes their quorums. The rules for proposing
//! changes are in `reconfiguration.rs`. Every node gets the initial configuration from its settings, and
//! treats it as entry 0.

use std::fmt;
use std::sync::Arc;

use anachron_vocabulary::NodeId;

use super::injected_bugs::{InjectedBug, InjectedBugs};
use super::log::Index;

/// The voters and learners of a cluster. All lists are sorted and free of duplicates.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Configuration {
    voters: Vec<NodeId>,
    /// The old voters during joint consensus, and otherwise empty.
    outgoing: Vec<NodeId>,
    learners: Vec<NodeId>,
    /// All voters and learners. The leader replicates to these nodes.
    members: Vec<NodeId>,
}

impl Configuration {
    /// Creates a configuration that is not joint.
    pub(super) fn new(voters: Vec<NodeId>, learners: Vec<NodeId>) -> Self {
        Self::joint(voters, Vec::new(), learners)
    }

    fn joint(voters: Vec<NodeId>, outgoing: Vec<NodeId>, learners: Vec<NodeId>) -> Self {
        let sorted = |mut nodes: Vec<NodeId>| {
            anachron_sorted::ascending(&mut nodes);
            nodes.dedup();
            nodes
        };
        let members = sorted([&voters[..], &outgoing, &learners].concat());
        let (voters, outgoing, learners) = (sorted(voters), sorted(outgoing), sorted(learners));
        assert!(
            !learners.iter().any(|node| voters.contains(node)),
            "a node cannot be both a voter and a learner"
        );
        Self { voters, outgoing, learners, members }
    }

    /// Returns the voters. During joint consensus, these are the new voters.
    pub fn voters(&self) -> &[NodeId] {
        &self.voters
    }

    /// Returns the old voters during joint consensus, and otherwise an empty slice.
    pub fn outgoing(&self) -> &[NodeId] {
        &self.outgoing
    }

    /// Returns the non-voting members.
    pub fn learners(&self) -> &[NodeId] {
        &self.learners
    }

    /// Returns all voters and learners.
    pub(super) fn members(&self) -> &[NodeId] {
        &self.members
    }

    /// Returns whether this is a joint configuration, which requires majorities of two voter sets.
    pub(crate) fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns whether `node` is a voter in either the old or the new set.
    pub fn is_voter(&self, node: NodeId) -> bool {
        self.voters.binary_search(&node).is_ok() || self.outgoing.binary_search(&node).is_ok()
    }

    /// Returns the old voters if a majority of them is also required.
    fn old_voters(&self, bugs: InjectedBugs) -> Option<&[NodeId]> {
        let is_required = self.is_joint() && !bugs.contains(InjectedBug::JointNewMajorityOnly);
        is_required.then_some(&self.outgoing)
    }

    /// Returns whether `votes` form a quorum. Duplicates are counted each time they occur, so the caller must
    /// remove them.
    fn is_quorum(&self, votes: &[NodeId], bugs: InjectedBugs) -> bool {
        let has_majority = |voters: &[NodeId]| {
            let granted = votes.iter().filter(|vote| voters.binary_search(vote).is_ok()).count();
            granted >= majority(voters.len(), bugs)
        };
        has_majority(&self.voters) && self.old_voters(bugs).is_none_or(has_majority)
    }

    /// Returns whether `predicate` is true for a majority of the voters, or of both voter sets during joint
    /// consensus.
    fn quorum_satisfies(&self, predicate: impl Fn(NodeId) -> bool, bugs: InjectedBugs) -> bool {
        let has_majority = |voters: &[NodeId]| {
            voters.iter().filter(|&&voter| predicate(voter)).count() >= majority(voters.len(), bugs)
        };
        has_majority(&self.voters) && self.old_voters(bugs).is_none_or(has_majority)
    }

    /// Returns the highest value, such as a match index, round or time, that a majority of the voters has
    /// reached. Joint consensus requires a majority of both voter sets.
    fn quorum_value<T: Ord + Copy>(&self, value_of: impl Fn(NodeId) -> T, bugs: InjectedBugs) -> T {
        let reached = |voters: &[NodeId]| {
            // The usual cluster needs no allocation.
            let values: &mut [T] = match *voters {
                [a, b, c] => &mut [a, b, c].map(&value_of),
                [a, b, c, d, last] => &mut [a, b, c, d, last].map(&value_of),
                _ => &mut voters.iter().map(|&voter| value_of(voter)).collect::<Vec<T>>(),
            };
            anachron_sorted::ascending(values);
            values[values.len() - majority(voters.len(), bugs)]
        };
        let new = reached(&self.voters);
        self.old_voters(bugs).map_or(new, |old| new.min(reached(old)))
    }

    /// Like [`Configuration::quorum_value`], but also counts learners, without increasing the quorum size.
    /// Only for injected bugs.
    fn quorum_value_with_learners<T: Ord + Copy>(&self, value_of: impl Fn(NodeId) -> T) -> T {
        let mut values: Vec<T> = self.members.iter().map(|&member| value_of(member)).collect();
        anachron_sorted::ascending(&mut values);
        values[values.len() - majority(self.voters.len(), InjectedBugs::NONE)]
    }

    /// Returns this configuration with `node` added as a learner.
    pub(super) fn with_learner(&self, node: NodeId) -> Self {
        Self::new(self.voters.clone(), [&self.learners[..], &[node]].concat())
    }

    /// Returns this configuration with `node` added as a voter, or promoted if it is a learner.
    pub(super) fn with_voter(&self, node: NodeId) -> Self {
        Self::new([&self.voters[..], &[node]].concat(), without(&self.learners, node))
    }

    /// Returns this configuration with `node` removed.
    pub(super) fn without(&self, node: NodeId) -> Self {
        Self::new(without(&self.voters, node), without(&self.learners, node))
    }

    /// Returns the joint configuration for a change to `voters`.
    pub(super) fn enter_joint(&self, voters: &[NodeId]) -> Self {
        let learners = self.learners.iter().copied().filter(|node| !voters.contains(node)).collect();
        Self::joint(voters.to_vec(), self.voters.clone(), learners)
    }

    /// Returns the configuration that follows this joint one, with only the new voters.
    pub(super) fn leave_joint(&self) -> Self {
        Self::new(self.voters.clone(), self.learners.clone())
    }
}

/// Returns the size of a majority of `voters` voters.
fn majority(voters: usize, bugs: InjectedBugs) -> usize {
    if bugs.contains(InjectedBug::HalfIsMajority) { voters.div_ceil(2) } else { voters / 2 + 1 }
}

fn without(nodes: &[NodeId], node: NodeId) -> Vec<NodeId> {
    nodes.iter().copied().filter(|&other| other != node).collect()
}

/// Formats as `n1 n2 n3`, `n1 n2 n3 joint with n1 n4` or `n1 n2, learners n3`.
impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |nodes: &[NodeId]| nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
        if self.is_joint() {
            write!(f, "{} joint with ", list(&self.outgoing))?;
        }
        f.write_str(&list(&self.voters))?;
        if !self.learners.is_empty() {
            write!(f, ", learners {}", list(&self.learners))?;
        }
        Ok(())
    }
}

/// Uses the `Display` format, to keep traces readable.
impl fmt::Debug for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Configuration({self})")
    }
}

/// The configurations in a node's log, starting with the initial one or the one in its snapshot.
///
/// Invariant: `entries` is never empty, and its indices are strictly increasing.
#[derive(Clone, Debug)]
pub(super) struct Configurations {
    entries: Vec<(Index, Arc<Configuration>)>,
    bugs: InjectedBugs,
    /// Configurations after this index have not taken effect. Only for `raft-conf-at-apply-unguarded`.
    effective_up_to: Option<Index>,
}

impl Configurations {
    /// Starts with the configuration that is in effect at `index`.
    pub(super) fn new(index: Index, initial: Arc<Configuration>, bugs: InjectedBugs) -> Self {
        Self { entries: vec![(index, initial)], bugs, effective_up_to: None }
    }

    /// Returns whether `votes` form a quorum of the current configuration.
    pub(super) fn is_quorum(&self, votes: &[NodeId]) -> bool {
        self.current().is_quorum(votes, self.bugs)
    }

    /// Returns the highest value that a quorum of the current configuration has reached.
    pub(super) fn quorum_value<T: Ord + Copy>(&self, value_of: impl Fn(NodeId) -> T) -> T {
        self.current().quorum_value(value_of, self.bugs)
    }

    /// Returns whether `predicate` is true for a quorum of the current configuration.
    pub(super) fn quorum_satisfies(&self, predicate: impl Fn(NodeId) -> bool) -> bool {
        self.current().quorum_satisfies(predicate, self.bugs)
    }

    /// Like [`Self::quorum_satisfies`], but also counts learners if `bug` is injected.
    pub(super) fn quorum_satisfies_with_bug(
        &self,
        bug: InjectedBug,
        predicate: impl Fn(NodeId) -> bool,
    ) -> bool {
        if self.bugs.contains(bug) {
            self.current().quorum_value_with_learners(predicate)
        } else {
            self.quorum_satisfies(predicate)
        }
    }

    /// Like [`Self::quorum_value`], but also counts learners if `bug` is injected.
    pub(super) fn quorum_value_with_bug<T: Ord + Copy>(
        &self,
        bug: InjectedBug,
        value_of: impl Fn(NodeId) -> T,
    ) -> T {
        if self.bugs.contains(bug) {
            self.current().quorum_value_with_learners(value_of)
        } else {
            self.quorum_value(value_of)
        }
    }

    /// Prevents configurations after `applied` from taking effect. Only for `raft-conf-at-apply-unguarded`.
    pub(super) fn defer_after(&mut self, applied: Index) {
        self.effective_up_to = Some(applied);
    }

    /// Returns the configuration in effect: the latest in the log, whether or not it is committed.
    pub(super) fn current(&self) -> &Arc<Configuration> {
        match self.effective_up_to {
            None => &self.entries.last().expect("never empty").1,
            Some(applied) => self.at(applied),
        }
    }

    /// Returns the index of the latest configuration.
    pub(super) fn latest_index(&self) -> Index {
        self.entries.last().expect("never empty").0
    }

    /// Returns the configuration before the latest, or `None` if there is none or it has been compacted.
    pub(super) fn previous(&self) -> Option<&Arc<Configuration>> {
        self.entries.len().checked_sub(2).map(|position| &self.entries[position].1)
    }

    /// Returns the configuration that is in effect at `index`.
    pub(super) fn at(&self, index: Index) -> &Arc<Configuration> {
        let first_later = self.entries.partition_point(|&(entry_index, _)| entry_index <= index);
        &self.entries[first_later.saturating_sub(1)].1
    }

    /// Records the configuration entry at `index`.
    pub(super) fn append(&mut self, index: Index, configuration: Arc<Configuration>) {
        assert!(index > self.latest_index(), "configurations must be appended in log order");
        self.entries.push((index, configuration));
    }

    /// Removes the configurations after index `keep`, and returns whether the current configuration changed.
    pub(super) fn truncate(&mut self, keep: Index) -> bool {
        let old_len = self.entries.len();
        let new_len = self.entries.partition_point(|&(entry_index, _)| entry_index <= keep).max(1);
        if new_len != old_len && self.bugs.contains(InjectedBug::TruncatedConfigurationStays) {
            let latest = Arc::clone(&self.entries[old_len - 1].1);
            self.entries.truncate(new_len);
            self.entries[new_len - 1].1 = latest;
            return false;
        }
        self.entries.truncate(new_len);
        new_len != old_len
    }

    /// Returns whether the latest configuration removes a voter.
    pub(super) fn latest_removes_voter(&self) -> bool {
        let latest = &self.entries.last().expect("never empty").1;
        self.previous().is_some_and(|old| old.voters.iter().any(|&node| !latest.is_voter(node)))
    }

    /// Discards the configurations that a snapshot at `index` makes obsolete.
    pub(super) fn compact(&mut self, index: Index) {
        let first_later = self.entries.partition_point(|&(entry_index, _)| entry_index <= index);
        self.entries.drain(..first_later.saturating_sub(1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONE: InjectedBugs = InjectedBugs::NONE;

    fn nodes(numbers: &[u16]) -> Vec<NodeId> {
        numbers.iter().copied().map(NodeId).collect()
    }

    fn configuration(voters: &[u16]) -> Configuration {
        Configuration::new(nodes(voters), Vec::new())
    }

    /// Returns every subset of the first `n` nodes.
    fn subsets(n: u16) -> impl Iterator<Item = Vec<NodeId>> {
        (0_u32..1 << n)
            .map(move |bits| (0..n).filter(|node| bits & 1 << node != 0).map(NodeId).collect::<Vec<_>>())
    }

    fn intersects(a: &[NodeId], b: &[NodeId]) -> bool {
        a.iter().any(|node| b.contains(node))
    }

    /// Returns whether every quorum of `old` intersects every quorum of `new`.
    fn quorums_intersect(old: &Configuration, new: &Configuration) -> bool {
        let quorums =
            |config: &Configuration| subsets(6).filter(|set| config.is_quorum(set, NONE)).collect::<Vec<_>>();
        let (old, new) = (quorums(old), quorums(new));
        old.iter().all(|old_quorum| new.iter().all(|new_quorum| intersects(old_quorum, new_quorum)))
    }

    #[test]
    fn single_server_changes_preserve_quorum_intersection() {
        for voters in subsets(5).filter(|voters| !voters.is_empty()) {
            let old = Configuration::new(voters.clone(), Vec::new());
            assert!(quorums_intersect(&old, &old.with_voter(NodeId(5))), "{old} plus one voter");
            if voters.len() > 1 {
                assert!(quorums_intersect(&old, &old.without(voters[0])), "{old} minus one voter");
            }
            assert!(quorums_intersect(&old, &old.with_learner(NodeId(5))));
        }
    }

    #[test]
    fn joint_quorums_intersect_old_and_new_quorums() {
        for old in subsets(4).filter(|voters| !voters.is_empty()) {
            for new in subsets(6).filter(|voters| !voters.is_empty()) {
                let old = Configuration::new(old.clone(), Vec::new());
                let joint = old.enter_joint(&new);
                assert!(
                    quorums_intersect(&old, &joint) && quorums_intersect(&joint, &joint.leave_joint()),
                    "{joint}"
                );
            }
        }
        let two_added = configuration(&[0, 1, 2, 3, 4]);
        assert!(
            !quorums_intersect(&configuration(&[0, 1, 2]), &two_added),
            "adding two voters allows disjoint quorums"
        );
    }

    #[test]
    fn quorum_value_requires_majority_of_each_voter_set() {
        let reached = [9, 7, 5, 3, 1, 8];
        let value_of = |node: NodeId| reached[node.index()];
        assert_eq!(configuration(&[0, 1, 2]).quorum_value(value_of, NONE), 7);
        assert_eq!(configuration(&[1, 2, 3, 4]).quorum_value(value_of, NONE), 3);
        let half_is_majority = NONE.with(InjectedBug::HalfIsMajority);
        assert_eq!(configuration(&[1, 2, 3, 4]).quorum_value(value_of, half_is_majority), 5, "two of four");
        let joint = configuration(&[0, 1, 2]).enter_joint(&nodes(&[3, 4, 5]));
        let new_only = NONE.with(InjectedBug::JointNewMajorityOnly);
        assert_eq!(
            (
                joint.quorum_value(value_of, NONE),
                configuration(&[0, 3, 4]).enter_joint(&nodes(&[0, 1, 2])).quorum_value(value_of, new_only)
            ),
            (3, 7)
        );
        let with_learner = configuration(&[2, 3, 4]).with_learner(NodeId(0));
        assert_eq!(
            (with_learner.quorum_value(value_of, NONE), with_learner.quorum_value_with_learners(value_of)),
            (3, 5)
        );
    }

    #[test]
    fn quorum_functions_agree() {
        let joint = configuration(&[0, 1, 2]).enter_joint(&nodes(&[1, 3, 4]));
        for set in subsets(6) {
            assert_eq!(
                joint.is_quorum(&set, NONE),
                joint.quorum_value(|node| set.contains(&node), NONE),
                "{set:?}"
            );
            assert_eq!(
                joint.is_quorum(&set, NONE),
                joint.quorum_satisfies(|node| set.contains(&node), NONE),
                "{set:?}"
            );
        }
    }

    #[test]
    fn learner_is_promoted_by_single_or_joint_change() {
        let with_learner = configuration(&[0, 1]).with_learner(NodeId(2));
        assert_eq!(with_learner.to_string(), "n1 n2, learners n3");
        assert!(!with_learner.is_voter(NodeId(2)));
        assert_eq!(with_learner.members(), nodes(&[0, 1, 2]));
        assert_eq!(with_learner.with_voter(NodeId(2)).to_string(), "n1 n2 n3");
        let joint = with_learner.enter_joint(&nodes(&[1, 2]));
        assert_eq!(joint.to_string(), "n1 n2 joint with n2 n3");
        assert!(joint.is_voter(NodeId(0)) && !joint.leave_joint().is_voter(NodeId(0)));
    }

    #[test]
    fn latest_configuration_applies_until_truncated() {
        let first = Arc::new(configuration(&[0]));
        let mut configs = Configurations::new(Index::ZERO, Arc::clone(&first), NONE);
        for (index, size) in [(3, 2), (5, 3)] {
            configs.append(Index(index), Arc::new(configuration(&[0, 1, 2][..size])));
        }
        assert_eq!(configs.current().voters().len(), 3);
        assert_eq!(configs.at(Index(4)).voters().len(), 2);
        assert_eq!(configs.previous().map(|old| old.voters().len()), Some(2));
        assert!(!configs.truncate(Index(5)) && configs.truncate(Index(4)));
        assert_eq!((configs.latest_index(), configs.current().voters().len()), (Index(3), 2));
        configs.append(Index(7), first);
        configs.compact(Index(6));
        assert_eq!((configs.at(Index(6)).voters().len(), configs.latest_index()), (2, Index(7)));
        configs.defer_after(Index(6));
        assert_eq!(configs.current().voters().len(), 2, "not applied yet");
    }

    #[test]
    fn injected_bug_keeps_truncated_configuration() {
        let bugs = NONE.with(InjectedBug::TruncatedConfigurationStays);
        let mut configs = Configurations::new(Index::ZERO, Arc::new(configuration(&[0, 1, 2])), bugs);
        configs.append(Index(3), Arc::new(configuration(&[0, 1])));
        assert!(configs.latest_removes_voter());
        assert!(!configs.truncate(Index(2)));
        assert_eq!((configs.latest_index(), configs.current().voters().len()), (Index::ZERO, 2));
    }
}
