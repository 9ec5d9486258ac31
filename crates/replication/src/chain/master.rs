//! The master: one node that watches the others and makes the configurations (section 3: "a service, called the
//! *master*, that detects failures of servers, informs each server in the chain of its new predecessor or successor").
//!
//! The rules:
//! - A chain works if each member talks to the master and to its neighbours ([`Hearing`]). When it does not, the master makes the
//!   longest part of it that does the new chain. So a member that is down, deaf or dumb is taken out, and of two neighbours that
//!   can't reach each other one.
//! - A member that talks to the master is taken out only if the chain has not worked at three looks in a row.
//! - A member that has the state is always kept; if none is left that talks to the master, it is waited for.
//! - A node outside that talks to the tail joins behind it, one at a time. The next one waits until that one has the state.
//! - A configuration is on the master's disk before anybody hears of it.
//!
//! The paper takes out only servers that have failed, and all its links work. That any part of a chain is a chain again follows
//! from its Update Propagation Invariant: what the tail had committed, each member has.
//!
//! A suspicion may be wrong; that costs a reconfiguration, not safety. Why: the old member is not trusted to know that it
//! is out. It can't commit an update without those that stayed, and it can't answer a read without asking here.

use anachron_node::Context;
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::{Chain, Configuration, Epoch, Message, Record, Timer};
use crate::common::Hearing;

/// The master's state.
#[derive(Debug)]
pub(super) struct Master {
    pub(super) current: Configuration,
    /// At how many looks in a row the chain did not work for the sake of a member that talks to the master.
    doubts: u32,
    interval: VirtualDuration,
}

/// Of two neighbours that can't reach each other one may have gone deaf, and says so only with its next heartbeat. The master takes
/// no member out that talks to it before all have had the time to say whom they hear.
const LOOKS_TO_SETTLE: u32 = 3;

impl Master {
    pub(super) fn boot(current: Configuration, config: &super::Config, cx: &mut Context<'_, Chain>) -> Self {
        cx.set_timer(Timer::Check, config.heartbeat_interval);
        if cx.appended().0 > 0 {
            // What was read may have come from a cache.
            cx.sync();
        }
        Self { current, doubts: 0, interval: config.heartbeat_interval }
    }

    pub(super) fn on_message(
        &mut self,
        from: NodeId,
        message: &Message,
        hearing: &Hearing,
        cx: &mut Context<'_, Chain>,
    ) {
        match *message {
            Message::Heartbeat { epoch, complete, .. } => {
                self.on_heartbeat(from, (epoch, complete), hearing, cx);
            }
            Message::Confirm { epoch, ticket } if epoch == self.current.epoch => {
                cx.send_after_sync(cx.appended(), from, Message::Confirmed { epoch, ticket });
            }
            Message::Confirm { .. } => self.inform(from, cx),
            // The rest is between members.
            _ => {}
        }
    }

    fn on_heartbeat(
        &mut self,
        from: NodeId,
        told: (Epoch, bool),
        hearing: &Hearing,
        cx: &mut Context<'_, Chain>,
    ) {
        let current = &self.current;
        let talks_to = |node| hearing.talk(from, node, cx.now());
        if !current.has(from) && current.joining.is_none() && talks_to(cx.me()) && talks_to(current.tail()) {
            let mut chain = current.chain.to_vec();
            chain.push(from);
            self.reconfigure(chain, Some(from), cx);
        } else if current.joining == Some(from) && told == (current.epoch, true) {
            self.reconfigure(current.chain.to_vec(), None, cx);
        } else if told.0 < current.epoch {
            self.inform(from, cx);
        }
    }

    /// Looks whether the chain works.
    pub(super) fn check(&mut self, hearing: &Hearing, cx: &mut Context<'_, Chain>) {
        cx.set_timer(Timer::Check, self.interval);
        let hears = hearing.heard(cx.now());
        for peer in cx.peers() {
            let alive =
                Message::Heartbeat { epoch: self.current.epoch, complete: false, hears: hears.clone() };
            cx.send_after_sync(cx.appended(), peer, alive);
        }
        let working = self.working(hearing, cx);
        let lives = |member: &NodeId| hearing.talk(cx.me(), *member, cx.now());
        let loses_living = self.current.chain.iter().any(|member| !working.contains(member) && lives(member));
        self.doubts = if loses_living { self.doubts + 1 } else { 0 };
        if loses_living && self.doubts < LOOKS_TO_SETTLE {
            return;
        }
        if !working.is_empty() && working.len() < self.current.chain.len() {
            let joining = self.current.joining.filter(|node| working.contains(node));
            self.reconfigure(working, joining, cx);
        }
    }

    /// The longest part of the chain that works and has the state; empty if there is none.
    fn working(&self, hearing: &Hearing, cx: &Context<'_, Chain>) -> Vec<NodeId> {
        let talk = |one, other| hearing.talk(one, other, cx.now());
        let present = self.current.chain.iter().copied().filter(|&member| talk(cx.me(), member));
        // For each member, the longest part that ends with it.
        let mut parts: Vec<Vec<NodeId>> = Vec::new();
        for member in present {
            let before = parts.iter().filter(|part| part.last().is_some_and(|&last| talk(last, member)));
            // Of two that are as long, the one that ends earlier: it is as good, and found first.
            let longest = before.rev().max_by_key(|part| part.len()).cloned();
            let mut part = longest.unwrap_or_default();
            part.push(member);
            parts.push(part);
        }
        // The member that joins is the last, so a part that begins with it has no other.
        let has_state = |part: &Vec<NodeId>| self.current.joining != Some(part[0]);
        parts.into_iter().rev().filter(has_state).max_by_key(Vec::len).unwrap_or_default()
    }

    fn reconfigure(&mut self, chain: Vec<NodeId>, joining: Option<NodeId>, cx: &mut Context<'_, Chain>) {
        self.current = self.current.next(chain, joining);
        cx.append(Record::Configured(self.current.clone()));
        cx.sync();
        cx.note(|| format!("reconfigures the chain to {:?}", self.current));
        for peer in cx.peers() {
            self.inform(peer, cx);
        }
    }

    fn inform(&self, node: NodeId, cx: &mut Context<'_, Chain>) {
        cx.send_after_sync(cx.appended(), node, Message::Configure(self.current.clone()));
    }
}
