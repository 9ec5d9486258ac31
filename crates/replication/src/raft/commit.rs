//! The commit rule, and applying committed entries (Raft, sections 5.3 and 5.4.2).
//!
//! A leader counts replicas only for entries from its current term. Earlier entries are then committed
//! indirectly, by the Log Matching property. Figure 8 shows why counting replicas of an earlier entry is
//! unsafe:
//! 1. S1 leads term 2 and replicates entry 2 to S2.
//! 2. S5 leads term 3 and appends a different entry 2 locally.
//! 3. S1 leads term 4, replicates its old entry 2 to S3 and considers it committed.
//! 4. S5, whose last entry has a higher term, wins term 5 with votes from S2, S3 and S4, and overwrites the
//!    entry.
//!
//! A quorum is a majority of the voters in the current configuration, or of both voter sets during joint
//! consensus (`membership.rs`). The leader counts itself only for entries that are durable on its own disk. A
//! follower advances its commit index only over the prefix that the leader's message shows to match the
//! leader's log.

use anachron_node::{Answer, Context, RequestId};
use anachron_vocabulary::{NodeId, Reply};

use crate::common::{Sessions, Store, execute};

use super::injected_bugs::InjectedBug;
use super::log::{Command, Index};
use super::{Raft, Role};

impl Raft {
    /// Advances the leader's commit index to the highest entry that is durable on a majority, if that entry
    /// is from the current term.
    pub(super) fn maybe_commit(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let (me, local_durable) = (cx.me(), self.log.durable());
        let match_index = |node: NodeId| {
            if node == me { local_durable } else { leader_state.progress[node.index()].match_index }
        };
        let learner_bug = InjectedBug::LearnerInQuorum;
        if !self
            .configurations
            .quorum_satisfies_with_bug(learner_bug, |node| match_index(node) > self.commit_index)
        {
            return;
        }
        let quorum_index = self.configurations.quorum_value_with_bug(learner_bug, match_index);
        if quorum_index <= self.commit_index {
            return;
        }
        if self.log.term_at(quorum_index) != Some(self.term) && !self.has_bug(InjectedBug::CommitOldTerm) {
            return;
        }
        self.commit_up_to(quorum_index, cx);
    }

    /// Advances a follower's commit index to `leader_commit`, but not past `verified`, the last index known
    /// to match the leader's log.
    pub(super) fn update_follower_commit(
        &mut self,
        leader_commit: Index,
        verified: Index,
        cx: &mut Context<'_, Self>,
    ) {
        let skip_verification = self.has_bug(InjectedBug::CommitBeyondVerifiedPrefix);
        let limit = if skip_verification { self.log.last_index() } else { verified };
        let commit = leader_commit.min(limit);
        if commit > self.commit_index {
            self.commit_up_to(commit, cx);
        }
    }

    fn commit_up_to(&mut self, commit: Index, cx: &mut Context<'_, Self>) {
        assert!(self.commit_index < commit, "the commit index must increase");
        self.commit_index = commit;
        cx.note(|| format!("advances its commit index to {commit}"));
    }

    /// Applies committed entries to the state machine and responds to waiting clients. Called at the end of a
    /// step.
    #[inline(never)]
    pub(super) fn apply_committed(&mut self, cx: &mut Context<'_, Self>) {
        let last = self.log.last_index();
        let target =
            if self.has_bug(InjectedBug::ApplyOnAppend) { last } else { self.commit_index.min(last) };
        let deduplicate = !self.has_bug(InjectedBug::NoDedup);
        while self.last_applied < target {
            self.last_applied = self.last_applied.next();
            let entry = self.log.get(self.last_applied).expect("unapplied entries are in the log");
            let (id, response) = match &entry.command {
                Command::NoOp | Command::Configuration(_) | Command::Submitted(_) => (None, None),
                Command::Client(request) => {
                    let response = execute(&mut self.store, &mut self.sessions, request, deduplicate);
                    (Some(request.id), response)
                }
            };
            self.respond_to_waiters(self.last_applied, id, response.as_ref(), cx);
            self.defer_unapplied_configurations();
        }
    }

    /// Prevents unapplied configurations from taking effect. Only for `raft-conf-at-apply-unguarded`.
    pub(super) fn defer_unapplied_configurations(&mut self) {
        if self.has_bug(InjectedBug::ConfAtApplyUnguarded) {
            self.configurations.defer_after(self.last_applied);
        }
    }

    /// Responds to the client, if any, that is waiting for the entry at `index`. `id` is the ID of the
    /// request in that entry. Unless a bug is injected, it is the waiting client's request, because a leader
    /// drops its waiters when it steps down.
    fn respond_to_waiters(
        &mut self,
        index: Index,
        id: Option<RequestId>,
        response: Option<&Answer>,
        cx: &mut Context<'_, Self>,
    ) {
        // Waiters are in index order, unless `OldWaiterAckedInNewTerm` has kept some from an earlier term.
        let is_in_order = !self.has_bug(InjectedBug::OldWaiterAckedInNewTerm);
        let scan_limit = if is_in_order { 1 } else { self.waiters.len() };
        while let Some(position) =
            self.waiters.iter().take(scan_limit).position(|waiter| waiter.index == index)
        {
            let waiter = self.waiters.remove(position).expect("the position is in bounds");
            if Some(waiter.id) == id {
                if let Some(response) = response {
                    cx.reply(waiter.id, response.clone());
                }
            } else if self.has_bug(InjectedBug::OldWaiterAckedInNewTerm) {
                cx.reply(waiter.id, Answer::Ok(Reply::Done));
            }
        }
    }

    /// Rebuilds the state machine after the log has been truncated to `keep`. Only `raft-apply-on-append`
    /// needs this, because committed entries are never truncated.
    pub(super) fn roll_back_state_machine(&mut self, keep: Index) {
        if self.has_bug(InjectedBug::ApplyOnAppend) && self.last_applied > keep {
            self.restore_state_machine();
            for entry in self.log.entries() {
                if let Command::Client(request) = &entry.command {
                    execute(&mut self.store, &mut self.sessions, request, true);
                }
            }
            self.last_applied = keep;
        }
    }

    /// Resets the state machine to the latest snapshot, or to its initial state if there is none.
    pub(super) fn restore_state_machine(&mut self) {
        (self.store, self.sessions) = if let Some(snapshot) = &self.snapshot {
            (snapshot.store.clone(), snapshot.sessions.clone())
        } else {
            (Store::new((&self.config.initial_value, &self.config.own_initial)), Sessions::default())
        };
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::{TestNode, append, config_with_bug, journal, matched};
    use super::super::{Config, Timer};
    use super::*;
    use anachron_node::Replica;
    use anachron_vocabulary::{Key, Operation, Value};

    #[test]
    fn old_term_entry_commits_only_with_current_term_entry() {
        let commits = |config: Config| {
            // S1 in Figure 8 (c): it has entry 2 from term 2 and is elected in term 4.
            let mut node = TestNode::new(5, config, journal(3, &[1, 2]));
            node.elect();
            node.receive(1, matched(4, 2));
            node.receive(2, matched(4, 2));
            let after_old_entry = node.raft.commit_index();
            node.receive(1, matched(4, 3));
            node.receive(2, matched(4, 3));
            (after_old_entry.0, node.raft.commit_index().0)
        };
        assert_eq!(commits(Config::original()), (0, 3));
        assert_eq!(commits(config_with_bug(InjectedBug::CommitOldTerm)), (2, 3));
    }

    #[test]
    fn leader_counts_itself_only_after_sync() {
        let mut node = TestNode::new(3, Config::original(), vec![]);
        node.elect();
        node.receive(1, matched(1, 1));
        node.request(1, Operation::Acquire);
        node.receive(1, matched(1, 2));
        assert_eq!(node.raft.commit_index(), Index(1), "the entry is durable on only one of three nodes");
        node.receive(2, matched(1, 2));
        assert_eq!(node.raft.commit_index(), Index(2), "two followers form a majority without the leader");
        node.request(2, Operation::Release);
        node.receive(1, matched(1, 3));
        assert_eq!(node.raft.commit_index(), Index(2));
        node.sync();
        assert_eq!(node.raft.commit_index(), Index(3));
        let done = |serial| (serial, Answer::Ok(Reply::Done));
        assert_eq!(node.take_responses(), [done(1), done(2)]);
    }

    #[test]
    fn follower_commits_only_verified_prefix() {
        let commit = |config| {
            let mut node = TestNode::new(3, config, journal(2, &[1, 2, 2]));
            node.receive(1, append(3, (1, 1), &[], 3));
            node.raft.commit_index()
        };
        assert_eq!(commit(Config::original()), Index(1));
        assert_eq!(commit(config_with_bug(InjectedBug::CommitBeyondVerifiedPrefix)), Index(3));
    }

    #[test]
    fn commit_index_never_decreases() {
        let mut node = TestNode::new(3, Config::original(), journal(1, &[1, 1]));
        node.receive(1, append(1, (2, 1), &[], 2));
        node.receive(1, append(1, (1, 1), &[1], 1));
        assert_eq!(node.raft.commit_index(), Index(2));
    }

    #[test]
    fn uncommitted_entries_are_not_applied() {
        let applied = |config: Config| {
            let mut node = TestNode::new(3, config, vec![]);
            node.elect();
            node.request(1, Operation::Write(5.into()));
            let early = (node.take_responses().len(), node.raft.contents());
            node.receive(1, append(2, (0, 0), &[2], 0));
            (early, node.raft.contents())
        };
        assert_eq!(applied(Config::original()), ((0, vec![]), vec![]));
        let dirty = vec![(Key(0), Value::Integer(5))];
        assert_eq!(
            applied(config_with_bug(InjectedBug::ApplyOnAppend)),
            ((1, dirty), vec![]),
            "applied, then rolled back"
        );
    }

    #[test]
    fn retry_is_deduplicated() {
        let final_contents = |config: Config| {
            let mut node = TestNode::new(3, config, vec![]);
            node.elect();
            for _ in 0..2 {
                node.request(1, Operation::Append("a".into()));
            }
            node.sync();
            node.receive(1, matched(1, 1));
            node.receive(1, matched(1, 3));
            node.request(1, Operation::Append("a".into()));
            node.sync();
            node.receive(1, matched(1, 4));
            assert_eq!(node.take_responses(), vec![(1, Answer::Ok(Reply::Done)); 3]);
            node.raft.contents()
        };
        assert_eq!(final_contents(Config::original()), [(Key(0), Value::from("a"))]);
        assert_eq!(final_contents(config_with_bug(InjectedBug::NoDedup)), [(Key(0), Value::from("aaa"))]);
    }

    #[test]
    fn restarted_node_reapplies_committed_entries() {
        let mut node = TestNode::new(1, Config::original(), vec![]);
        node.fire_timer(Timer::Election);
        node.sync();
        node.sync();
        node.request(1, Operation::Write(5.into()));
        node.sync();
        let before = node.raft.contents();
        assert_eq!(before, [(Key(0), Value::Integer(5))]);
        node.restart(node.journal.len());
        assert_eq!(node.raft.contents(), []);
        node.fire_timer(Timer::Election);
        node.sync();
        node.sync();
        assert_eq!(node.raft.contents(), before);
    }
}
