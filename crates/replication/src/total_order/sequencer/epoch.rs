//! Failover to the next epoch's sequencer.
//!
//! 1. Once a majority suspects the sequencer (`suspicion`), a node starts the next epoch. It durably promises
//!    to reject earlier epochs, and announces the new one. Any node that learns of a later epoch makes the
//!    same promise. Without `check_quorum`, one node's suspicion is enough.
//! 2. Each promise is sent to the new sequencer, with the node's log and the epoch that produced it.
//! 3. With promises from a majority, the sequencer adopts the log from the latest epoch, breaking ties by
//!    length. That log contains every entry that was ever stable.
//! 4. It sends that log to all nodes. A node accepts new entries only after it has adopted the log.
//!
//! No delivered message is lost. A delivered message is stable, so a majority persisted it in some epoch `e`.
//! The majority of any later epoch includes one of those nodes, and that node stored the message before it
//! promised, because it would have rejected epoch `e` afterwards. By induction, the log of every epoch from
//! `e` on contains the message, so the latest log among the promises does. This is the argument of
//! Viewstamped Replication (Oki and Liskov 1988) and of ZooKeeper's atomic broadcast (Junqueira, Reed and
//! Serafini, *Zab*, DSN 2011).
//!
//! Adopting the longest log regardless of its epoch is unsafe. Suppose that n1 orders `a` and `b` in epoch 0
//! while it is isolated. In epoch 1, n2 orders `c`, which becomes stable with n3 and is acknowledged to a
//! client. Then n1 reconnects and n3 fails. When n1 next becomes sequencer, the two logs are `a b` and `c`,
//! and the shorter one has been delivered.

use std::sync::Arc;

use anachron_node::Request;
use anachron_sorted::SortedMap;
use anachron_vocabulary::NodeId;

use super::super::{InjectedBug, Output};
use super::messages::{Body, Entry, Epoch, Record};
use super::suspicion::Suspicions;
use super::{Role, Sequencer};
use crate::common::majority;

/// The contents of a promise: the epoch that produced the node's log, and that log.
pub(super) type PromisedLog = (Epoch, Arc<[Entry<Request>]>);

impl Sequencer {
    /// Enters `epoch`, and promises to reject all earlier ones.
    pub(super) fn enter_epoch(&mut self, epoch: Epoch, out: &mut Output<'_, Self>) {
        assert!(epoch > self.epoch, "epochs must increase");
        self.epoch = epoch;
        out.append(Record::Promise(epoch));
        self.out_of_order.clear();
        self.suspicions = Suspicions::default();
        out.note(|| format!("promises to reject epochs below {}", epoch.0));
        self.start_epoch_change(out);
        // Give the new sequencer a full timeout to respond.
        self.reset_suspect_timer(out);
    }

    /// Starts or, after a restart, resumes the change to an epoch whose log this node has not adopted yet.
    pub(super) fn start_epoch_change(&mut self, out: &mut Output<'_, Self>) {
        if self.sequencer() == self.me {
            let local = (self.log_epoch, self.log.shared_entries());
            self.role = Role::Candidate { promises: SortedMap::from([(self.me, local)]) };
            self.multicast(Body::NewEpoch, out);
            self.maybe_become_leader(out);
        } else {
            self.role = Role::Follower;
            self.send_promise(out);
        }
    }

    pub(super) fn send_promise(&mut self, out: &mut Output<'_, Self>) {
        let body = Body::Promise { accepted: self.log_epoch, log: self.log.shared_entries() };
        self.send(self.sequencer(), body, out);
    }

    /// Handles a promise at the sequencer.
    pub(super) fn on_promise(&mut self, from: NodeId, promised: PromisedLog, out: &mut Output<'_, Self>) {
        match &mut self.role {
            Role::Candidate { promises } => {
                promises.insert(from, promised);
                self.maybe_become_leader(out);
            }
            // The promise arrived after the majority was reached, or its sender missed the `Adopt` message.
            Role::Leader { .. } if promised.0 < self.epoch => self.send_log(from, out),
            Role::Leader { .. } | Role::Follower => {}
        }
    }

    /// Becomes the active sequencer once a majority has promised.
    fn maybe_become_leader(&mut self, out: &mut Output<'_, Self>) {
        let Role::Candidate { promises } = &self.role else { return };
        let nodes = usize::from(out.nodes());
        if promises.len() < majority(nodes) {
            return;
        }
        let chosen = if self.has_bug(InjectedBug::NoTransfer) {
            promises.get(&self.me)
        } else if self.has_bug(InjectedBug::LongestOrder) {
            promises.values().max_by_key(|(_, log)| log.len())
        } else {
            promises.values().max_by_key(|(log_epoch, log)| (*log_epoch, log.len()))
        };
        let (log_epoch, log) = chosen.expect("a majority is not empty").clone();
        out.note(|| {
            let from: Vec<String> = promises.keys().map(ToString::to_string).collect();
            format!(
                "becomes sequencer of epoch {} with promises from {}; adopts {} messages ordered in epoch {}",
                self.epoch.0,
                from.join(", "),
                log.len(),
                log_epoch.0
            )
        });
        self.adopt_log(&log, out);
        self.role = Role::Leader { acknowledged: vec![None; nodes] };
        for peer in out.peers() {
            self.send_log(peer, out);
        }
        self.advance_stable(out);
        self.order_local_messages(out);
    }

    fn send_log(&mut self, to: NodeId, out: &mut Output<'_, Self>) {
        self.send(to, Body::Adopt { log: self.log.shared_entries(), stable: self.stable }, out);
    }

    /// Handles the log sent by this epoch's sequencer.
    pub(super) fn on_adopt(&mut self, log: &Arc<[Entry<Request>]>, stable: u64, out: &mut Output<'_, Self>) {
        if self.log_epoch < self.epoch {
            self.adopt_log(log, out);
            self.submit(out);
        }
        self.learn_stable(stable);
        self.acknowledge(out);
    }

    /// Replaces the local log with that of this epoch's sequencer.
    fn adopt_log(&mut self, log: &Arc<[Entry<Request>]>, out: &mut Output<'_, Self>) {
        let position = out.append(Record::Adopt { epoch: self.epoch, log: Arc::clone(log) });
        let is_lost = |&index: &u64| log.get(to_offset(index)) != Some(self.log.get(index));
        if self.preserves_delivered()
            && let Some(index) = (1..=self.delivered.min(self.log.len())).find(is_lost)
        {
            out.report_violation(
                "Leader Completeness",
                format!("adopts a log that lacks its delivered entry {index}"),
            );
        }
        self.log_epoch = self.epoch;
        self.log.replace(log, position);
        self.recovery_target = self.recovery_target.min(self.log.len());
        self.out_of_order.clear();
    }
}

fn to_offset(index: u64) -> usize {
    usize::try_from(index - 1).expect("a log index fits in usize")
}
