//! Membership changes (dissertation, chapter 4; Raft, section 6).
//!
//! Safety requires a leader to check two conditions before it appends a configuration. An injected bug can
//! disable each check:
//! - *An entry from its term is committed.* Otherwise two successive leaders could each make a different
//!   single-server change to the same committed configuration. The results would differ by two servers and
//!   could have disjoint majorities (Ongaro on the raft-dev list, 2015; the original algorithm lacked this
//!   rule).
//! - *The previous change is committed.* Two uncommitted changes also add up to a difference of two servers.
//!
//! The single-server changes are [`AddVoter`](OperatorCommand::AddVoter),
//! [`AddLearner`](OperatorCommand::AddLearner) and [`RemoveNode`](OperatorCommand::RemoveNode). A new voter
//! starts as a learner and catches up in rounds (section 4.2.1). Each round replicates the entries that were
//! in the log when it began. The learner is promoted once a round completes within an election timeout. If
//! none of ten rounds is that fast, it remains a learner. Several learners may catch up at once, and are promoted one
//! at a time.
//!
//! [`SetVoters`](OperatorCommand::SetVoters) makes an arbitrary change using joint consensus. Once the joint
//! configuration is committed, the current leader appends a configuration with only the new voters. Nodes
//! added this way should first catch up as learners, or the cluster may stall until they do.
//!
//! A leader that removes itself keeps leading, without counting itself, until the change is committed. It
//! then sends `TimeoutNow` to the most up-to-date voter and steps down (section 4.2.2).
//!
//! Operator commands have no response; their results appear as notes in the trace. A rejected command is not
//! retried.

use std::sync::Arc;

use anachron_node::{Context, IgnoredCommand, OperatorCommand};
use anachron_vocabulary::{NodeId, VirtualTime};

use super::injected_bugs::InjectedBug;
use super::log::{Command, Entry, Index};
use super::membership::Configuration;
use super::{Raft, Role};

/// The number of catch-up rounds after which a learner is considered too slow (section 4.2.1).
const MAX_CATCH_UP_ROUNDS: u32 = 10;

/// The progress of a learner that is catching up to become a voter.
#[derive(Debug)]
pub(super) struct Promotion {
    node: NodeId,
    round: u32,
    /// The index that completes this round.
    target: Index,
    /// When this round began, by the leader's clock.
    round_start: VirtualTime,
    /// Whether the learner has caught up.
    is_ready: bool,
}

impl Raft {
    /// Handles an operator's membership command.
    pub(super) fn change_membership(&mut self, command: &OperatorCommand, cx: &mut Context<'_, Self>) {
        let result = self.try_change_membership(command, cx);
        if let Err(reason) = result {
            cx.ignore_command(if self.is_leader() {
                IgnoredCommand::Because(reason)
            } else {
                IgnoredCommand::NotLeader
            });
            cx.note(|| format!("rejects the command \"{command:?}\": {reason}"));
        }
    }

    fn try_change_membership(
        &mut self,
        command: &OperatorCommand,
        cx: &mut Context<'_, Self>,
    ) -> Result<(), &'static str> {
        self.check_change_allowed()?;
        let current = Arc::clone(self.configurations.current());
        // The cluster of a lock service also has nodes that do not run Raft.
        let added = match command {
            OperatorCommand::AddLearner { node } | OperatorCommand::AddVoter { node } => {
                std::slice::from_ref(node)
            }
            OperatorCommand::SetVoters { voters } => voters,
            _ => &[],
        };
        if added.iter().any(|node| node.index() >= cx.nodes()) {
            return Err("the node does not run Raft");
        }
        let next = match command {
            OperatorCommand::AddLearner { node } if current.members().contains(node) => {
                return Err("the node is already a member");
            }
            OperatorCommand::AddLearner { node } => current.with_learner(*node),
            OperatorCommand::AddVoter { node } => return self.begin_promotion(*node, &current, cx),
            OperatorCommand::RemoveNode { node } if !current.members().contains(node) => {
                return Err("the node is not a member");
            }
            OperatorCommand::RemoveNode { node } if current.voters() == [*node] => {
                return Err("the node is the last voter");
            }
            OperatorCommand::RemoveNode { node } => current.without(*node),
            OperatorCommand::SetVoters { voters } => {
                let joint = current.enter_joint(voters);
                if joint.voters().is_empty() {
                    return Err("the cluster must have at least one voter");
                }
                if joint.voters() == current.voters() {
                    return Err("the set of voters is unchanged");
                }
                joint
            }
            OperatorCommand::Promote | OperatorCommand::TransferLeadership { .. } => {
                unreachable!("not a membership command")
            }
        };
        self.append_configuration(next, cx);
        Ok(())
    }

    /// Checks that this node may append a configuration, and otherwise returns the reason.
    fn check_change_allowed(&self) -> Result<(), &'static str> {
        let Role::Leader(leader_state) = &self.role else { return Err("it is not the leader") };
        if self.commit_index < leader_state.term_start && !self.has_bug(InjectedBug::ConfChangeBeforeNoop) {
            return Err("it has not yet committed an entry in its term");
        }
        let allowed_by_bug = self.has_bug(InjectedBug::TwoChangesInFlight)
            || self.has_bug(InjectedBug::RemovalNotPending) && self.configurations.latest_removes_voter();
        if self.configurations.latest_index() > self.commit_index && !allowed_by_bug {
            return Err("the previous configuration change is not yet committed");
        }
        if self.configurations.current().is_joint() {
            return Err("joint consensus is in progress");
        }
        if leader_state.transfer.is_some() {
            return Err("a leadership transfer is in progress");
        }
        Ok(())
    }

    fn append_configuration(&mut self, configuration: Configuration, cx: &mut Context<'_, Self>) {
        if let Role::Leader(leader_state) = &mut self.role {
            let members = self.configurations.current().members();
            for node in configuration.members().iter().filter(|node| !members.contains(node)) {
                leader_state.progress[node.index()].member_since = cx.now();
            }
        }
        let entry = Entry { term: self.term, command: Command::Configuration(Arc::new(configuration)) };
        self.append_entry(entry, cx);
        if let Role::Leader(leader_state) = &mut self.role {
            leader_state.config_change_pending = true;
        }
        self.replicate_to_all(cx);
    }

    /// Starts promoting `node` to voter, first adding it as a learner if necessary.
    fn begin_promotion(
        &mut self,
        node: NodeId,
        current: &Configuration,
        cx: &mut Context<'_, Self>,
    ) -> Result<(), &'static str> {
        if current.is_voter(node) {
            return Err("the node is already a voter");
        }
        if !current.learners().contains(&node) {
            self.append_configuration(current.with_learner(node), cx);
        }
        let target = self.log.last_index();
        if let Role::Leader(leader_state) = &mut self.role {
            leader_state.promotions.retain(|promotion| promotion.node != node);
            leader_state.promotions.push(Promotion {
                node,
                round: 1,
                target,
                round_start: cx.now(),
                is_ready: false,
            });
        }
        self.check_catch_up(node, cx);
        Ok(())
    }

    /// Ends the current catch-up round if `from` is being promoted and has reached the round's target. If the
    /// round was fast enough, the learner is ready. Otherwise another round starts, or the promotion is
    /// abandoned after the last round.
    pub(super) fn check_catch_up(&mut self, from: NodeId, cx: &mut Context<'_, Self>) {
        let (timeout, last_index) = (self.config.election_timeout_min, self.log.last_index());
        let Role::Leader(leader_state) = &mut self.role else { return };
        let matched = leader_state.progress[from.index()].match_index;
        let Some(promotion) = leader_state.promotions.iter_mut().find(|promotion| promotion.node == from)
        else {
            return;
        };
        if matched < promotion.target || promotion.is_ready {
            return;
        }
        let elapsed = cx.now().since(promotion.round_start);
        if elapsed <= timeout {
            promotion.is_ready = true;
        } else if promotion.round == MAX_CATCH_UP_ROUNDS {
            leader_state.promotions.retain(|promotion| promotion.node != from);
            cx.note(|| {
                format!("keeps {from} as a learner because it has not caught up after {MAX_CATCH_UP_ROUNDS} rounds")
            });
        } else {
            promotion.round += 1;
            (promotion.target, promotion.round_start) = (last_index, cx.now());
        }
    }

    /// Promotes a caught-up learner and finishes a committed configuration change. Called at the end of a
    /// step.
    pub(super) fn advance_membership_change(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let ready = leader_state.promotions.iter().find(|promotion| promotion.is_ready);
        if let Some(node) = ready.map(|promotion| promotion.node) {
            self.promote_learner(node, cx);
        }
        let Role::Leader(leader_state) = &self.role else { return };
        if leader_state.config_change_pending && self.configurations.latest_index() <= self.commit_index {
            self.finish_config_change(cx);
        }
    }

    /// Promotes a caught-up learner to voter, unless configuration changes are currently blocked.
    fn promote_learner(&mut self, node: NodeId, cx: &mut Context<'_, Self>) {
        let current = Arc::clone(self.configurations.current());
        let is_learner = current.learners().contains(&node);
        if is_learner && self.check_change_allowed().is_err() {
            return;
        }
        if let Role::Leader(leader_state) = &mut self.role {
            leader_state.promotions.retain(|promotion| promotion.node != node);
        }
        if is_learner {
            self.append_configuration(current.with_voter(node), cx);
        }
    }

    /// Acts on a newly committed configuration. If it is joint, leaves joint consensus. Otherwise notifies
    /// the removed nodes and, if the leader is not a voter in it, hands over leadership and steps down.
    fn finish_config_change(&mut self, cx: &mut Context<'_, Self>) {
        let current = Arc::clone(self.configurations.current());
        if current.is_joint() {
            return self.append_configuration(current.leave_joint(), cx);
        }
        let Role::Leader(leader_state) = &mut self.role else { return };
        leader_state.config_change_pending = false;
        let voters = current.voters().iter().copied().rev();
        let successor = voters.max_by_key(|voter| leader_state.progress[voter.index()].match_index);
        self.notify_removed_nodes(&current, cx);
        if !current.is_voter(cx.me()) {
            cx.note(|| {
                format!("steps down because it is not a voter in the committed configuration {current}")
            });
            self.send_timeout_now(successor.expect("a cluster has a voter"), cx);
            self.step_down(cx);
        }
    }

    /// Sends removed nodes a final `AppendEntries`, which carries the commit index. A node that does not know
    /// that its removal is committed keeps requesting votes.
    fn notify_removed_nodes(&mut self, current: &Configuration, cx: &mut Context<'_, Self>) {
        let Some(previous) = self.configurations.previous().cloned() else { return };
        let me = cx.me();
        for &removed in
            previous.members().iter().filter(|&&node| node != me && !current.members().contains(&node))
        {
            self.send_append(removed, cx);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{TestNode, matched};
    use super::super::{Config, InjectedBugs, Message};
    use super::*;
    use anachron_node::Replica;
    use anachron_vocabulary::VirtualDuration;

    fn config(voters: u16) -> Config {
        Config { initial_voters: (0..voters).map(NodeId).collect(), ..Config::original() }
    }

    fn config_with_bug(bug: InjectedBug) -> Config {
        Config { weakenings: InjectedBugs::NONE.with(bug), ..config(3) }
    }

    fn run_command(node: &mut TestNode, command: OperatorCommand) {
        node.step(|raft, cx| raft.on_operator(command, cx));
        node.sync();
    }

    fn members(node: &TestNode) -> String {
        node.raft.configuration().to_string()
    }

    /// Returns a leader of term 1 whose no-op is committed, with voters n1 to n3 out of five nodes.
    fn leader(config: Config) -> TestNode {
        let mut node = TestNode::new(5, config, vec![]);
        node.elect();
        node.receive(1, matched(1, 1));
        node.take_sent();
        node
    }

    #[test]
    fn change_requires_committed_entry_in_current_term() {
        let members_after = |config: Config| {
            let mut node = TestNode::new(5, config, vec![]);
            node.elect();
            run_command(&mut node, OperatorCommand::RemoveNode { node: NodeId(2) });
            members(&node)
        };
        assert_eq!(members_after(config(3)), "n1 n2 n3");
        assert_eq!(members_after(config_with_bug(InjectedBug::ConfChangeBeforeNoop)), "n1 n2");
    }

    #[test]
    fn allows_one_change_at_a_time() {
        let members_after = |config: Config| {
            let mut node = leader(config);
            run_command(&mut node, OperatorCommand::RemoveNode { node: NodeId(2) });
            run_command(&mut node, OperatorCommand::AddLearner { node: NodeId(3) });
            let early = members(&node);
            node.receive(1, matched(1, 2));
            run_command(&mut node, OperatorCommand::AddLearner { node: NodeId(4) });
            (early, members(&node))
        };
        assert_eq!(members_after(config(3)), ("n1 n2".to_owned(), "n1 n2, learners n5".to_owned()));
        let after_both_changes = "n1 n2, learners n4".to_owned();
        assert_eq!(members_after(config_with_bug(InjectedBug::TwoChangesInFlight)).0, after_both_changes);
    }

    #[test]
    fn new_voter_catches_up_as_learner_first() {
        let mut node = leader(config(3));
        run_command(&mut node, OperatorCommand::AddVoter { node: NodeId(3) });
        assert_eq!(members(&node), "n1 n2 n3, learners n4");
        let sent_to_learner = node.take_sent().iter().filter(|(to, _)| *to == NodeId(3)).count();
        assert_eq!(sent_to_learner, 1, "the learner is sent entries");
        node.receive(3, matched(1, 2));
        assert_eq!(members(&node), "n1 n2 n3, learners n4", "the learner entry is not committed yet");
        node.receive(1, matched(1, 2));
        assert_eq!(members(&node), "n1 n2 n3 n4");
        node.receive(2, matched(1, 3));
        node.sync();
        assert_eq!(node.raft.commit_index(), Index(2), "two of four are not a majority");
        node.receive(3, matched(1, 3));
        assert_eq!(node.raft.commit_index(), Index(3));
    }

    #[test]
    fn slow_learner_is_not_promoted() {
        let mut node = leader(config(3));
        run_command(&mut node, OperatorCommand::AddVoter { node: NodeId(3) });
        node.receive(1, matched(1, 2));
        for round in 1..=u64::from(MAX_CATCH_UP_ROUNDS) {
            node.request(round, anachron_vocabulary::Operation::Write(1.into()));
            node.advance(VirtualDuration::millis(151));
            node.receive(3, matched(1, 1 + round));
        }
        node.receive(3, matched(1, 12));
        assert_eq!(members(&node), "n1 n2 n3, learners n4");
    }

    #[test]
    fn learners_do_not_count_towards_quorum() {
        let committed = |bugs| {
            let config =
                Config { initial_learners: vec![NodeId(3), NodeId(4)], weakenings: bugs, ..config(3) };
            let mut node = TestNode::new(5, config, vec![]);
            node.elect();
            node.receive(3, matched(1, 1));
            node.receive(4, matched(1, 1));
            node.raft.commit_index()
        };
        assert_eq!(committed(InjectedBugs::NONE), Index(0));
        assert_eq!(committed(InjectedBugs::NONE.with(InjectedBug::LearnerInQuorum)), Index(1));
    }

    #[test]
    fn joint_consensus_needs_both_majorities_then_completes() {
        let mut node = leader(config(3));
        run_command(&mut node, OperatorCommand::SetVoters { voters: vec![NodeId(0), NodeId(3), NodeId(4)] });
        assert_eq!(members(&node), "n1 n2 n3 joint with n1 n4 n5");
        node.receive(1, matched(1, 2));
        assert_eq!(node.raft.commit_index(), Index(1), "a majority of the old voters is not enough");
        node.receive(3, matched(1, 2));
        assert_eq!(node.raft.commit_index(), Index(2));
        assert_eq!(members(&node), "n1 n4 n5", "the new configuration follows immediately");
        node.sync();
        node.receive(1, matched(1, 3));
        assert_eq!(node.raft.commit_index(), Index(2), "the old voters don't count any more");
        node.receive(4, matched(1, 3));
        assert_eq!(node.raft.commit_index(), Index(3));
    }

    #[test]
    fn removed_leader_steps_down_after_removal_commits() {
        let mut node = leader(config(3));
        run_command(&mut node, OperatorCommand::RemoveNode { node: NodeId(0) });
        node.receive(1, matched(1, 2));
        assert!(node.raft.is_leader(), "n2 alone is not a majority of n2 and n3");
        node.take_sent();
        node.receive(2, matched(1, 2));
        assert!(!node.raft.is_leader());
        let timeout_now: Vec<_> = node
            .take_sent()
            .into_iter()
            .filter(|(_, sent)| matches!(sent, Message::TimeoutNow { .. }))
            .collect();
        assert_eq!(timeout_now, [(NodeId(1), Message::TimeoutNow { term: node.raft.term() })]);
        node.fire_timer(super::super::Timer::Election);
        assert_eq!(node.raft.term(), super::super::Term(1), "a removed node starts no election");
    }

    #[test]
    fn non_voter_does_not_start_election() {
        let mut node =
            TestNode::new(5, Config { initial_voters: vec![NodeId(1)], ..Config::original() }, vec![]);
        node.fire_timer(super::super::Timer::Election);
        node.sync();
        assert_eq!((node.take_sent(), node.raft.term().0), (vec![], 0));
    }

    #[test]
    fn last_voter_cannot_be_removed() {
        let mut node = TestNode::new(2, config(1), vec![]);
        node.fire_timer(super::super::Timer::Election);
        node.sync();
        node.sync();
        run_command(&mut node, OperatorCommand::RemoveNode { node: NodeId(0) });
        assert_eq!(members(&node), "n1");
    }
}
