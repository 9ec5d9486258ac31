//! Propagates updates to a leader's neighbours and tracks which updates each one has stored.
//!
//! An update is sent as soon as it is durable. The neighbour replies with its *status*, which lists the
//! updates that it has persisted, and any missing updates are resent until it has them all. This recovers
//! from lost messages, and refills a leader that restarts with an empty disk.
//!
//! A status is valid only for the incarnation that sent it, because a restart may lose the disk. A restarted
//! leader probes its neighbours, which also announces its new incarnation. A message from an unknown
//! incarnation may be either newer than the known one or delayed from an older one. The receiver finds out
//! which by sending a probe: the response is sent after the probe, so it cannot come from an incarnation
//! that had already ended.

use anachron_node::Context;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::NodeId;

use super::messages::Have;
use super::{Message, MultiLeader, Timer, Update, VersionsOf};
use crate::common::{Actor, Nonce, VersionVector, Versioning};

/// The maximum number of updates in one message.
const MAX_UPDATES_PER_MESSAGE: usize = 64;

/// A leader's view of its neighbours.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Links {
    /// The progress of each neighbour that this leader sends updates to.
    targets: SortedMap<NodeId, Progress>,
    /// The outstanding probe of each neighbour.
    probes: SortedMap<NodeId, Probe>,
    /// The updates that this leader had at the end of its latest step, and the targets that may lack some of them. Comparing every
    /// target in every step would make a run cubic in the number of nodes.
    stored: VersionVector,
    lagging: SortedSet<NodeId>,
    /// Whether the `Resend` timer is set.
    resend_timer_set: bool,
}

/// An outstanding request for a neighbour's status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Probe {
    id: Nonce,
    /// The unknown incarnation that triggered the probe, or `None` if the probe was triggered by this
    /// leader's own restart.
    incarnation: Option<Nonce>,
}

/// The updates that a neighbour is known to have.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Progress {
    /// The incarnation that reported `complete`, or `None` before the first message.
    incarnation: Option<Nonce>,
    /// For each origin, the counter up to which the neighbour has every update.
    complete: VersionVector,
}

impl Links {
    pub(super) fn new(targets: Vec<NodeId>) -> Self {
        let targets = targets.into_iter().map(|target| (target, Progress::default())).collect();
        let (stored, lagging) = Default::default();
        Self { targets, probes: SortedMap::new(), stored, lagging, resend_timer_set: false }
    }

    /// Updates [`Self::lagging`] after the progress of a node has changed.
    fn compare(&mut self, node: NodeId) {
        if self.targets.get(&node).is_some_and(|progress| !progress.complete.covers_all(&self.stored)) {
            self.lagging.insert(node);
        } else {
            self.lagging.remove(&node);
        }
    }

    /// Records a neighbour's status. `probe_id` is set if the status is a response to a probe.
    ///
    /// Returns `false` if a probe is needed: the status is from an unknown incarnation that has not been
    /// probed yet.
    fn record_status(&mut self, from: NodeId, status: &Have, probe_id: Option<Nonce>) -> bool {
        let probe = self.probes.get(&from).copied();
        let answers_probe = probe.is_some_and(|probe| probe_id == Some(probe.id));
        if answers_probe {
            self.probes.remove(&from);
        }
        let Some(progress) = self.targets.get_mut(&from) else { return true };
        if progress.incarnation == Some(status.life) {
            progress.complete.join(&status.complete);
            return true;
        }
        let is_first_contact = progress.incarnation.is_none() && probe.is_none();
        if answers_probe || is_first_contact {
            *progress = Progress { incarnation: Some(status.life), complete: status.complete.clone() };
        }
        answers_probe || is_first_contact || probe.is_some_and(|probe| probe.incarnation == Some(status.life))
    }
}

impl<V: Versioning> MultiLeader<V> {
    fn status(&self) -> Have {
        Have { life: self.incarnation, complete: self.log.complete().clone() }
    }

    /// Starts a probe for a neighbour's status, which is resent until the neighbour responds.
    pub(super) fn start_probe(
        &mut self,
        neighbour: NodeId,
        incarnation: Option<Nonce>,
        cx: &mut Context<'_, Self>,
    ) {
        self.links.probes.insert(neighbour, Probe { id: self.nonces.fresh(), incarnation });
        self.send_probes(Some(neighbour), cx);
    }

    /// Sends all outstanding probes, or only the one for the given neighbour.
    fn send_probes(&self, only: Option<NodeId>, cx: &mut Context<'_, Self>) {
        let probes =
            self.links.probes.iter().filter(|(neighbour, _)| only.is_none_or(|only| only == **neighbour));
        for (&neighbour, probe) in probes {
            let probe_id = probe.id;
            cx.send_after_sync(
                cx.appended(),
                neighbour,
                Message::Ask { have: self.status(), question: probe_id },
            );
        }
    }

    fn update_status(
        &mut self,
        from: NodeId,
        status: &Have,
        probe_id: Option<Nonce>,
        cx: &mut Context<'_, Self>,
    ) {
        if !self.links.record_status(from, status, probe_id) {
            self.start_probe(from, Some(status.life), cx);
        }
        self.links.compare(from);
    }

    /// Sends a new update to the neighbours that should receive it from this leader.
    pub(super) fn propagate(
        &mut self,
        update: &Update<VersionsOf<V>>,
        from: Option<NodeId>,
        cx: &mut Context<'_, Self>,
    ) {
        let Actor::Node { node: origin, .. } = update.dot.actor else {
            unreachable!("the actor of an update is always a node")
        };
        let forwards = self.config.topology.forwards();
        let status = self.status();
        for (&target, progress) in &mut self.links.targets {
            if target == origin {
                // The origin already has the update. If it loses its disk, its next status will show that.
                progress.complete.insert(update.dot);
            } else if Some(target) != from
                && (from.is_none() || forwards)
                && !progress.complete.covers(update.dot)
            {
                let updates = [update.clone()].into();
                let message = Message::Updates { have: status.clone(), updates };
                cx.send_after_sync(cx.appended(), target, message);
            }
        }
        self.links.compare(origin);
    }

    /// Handles updates from a neighbour and acknowledges them.
    pub(super) fn on_updates(
        &mut self,
        from: NodeId,
        status: &Have,
        updates: &[Update<VersionsOf<V>>],
        cx: &mut Context<'_, Self>,
    ) {
        for update in updates {
            self.accept_update(update, Some(from), cx);
        }
        self.update_status(from, status, None, cx);
        cx.send_after_sync(cx.appended(), from, Message::Confirm { have: self.status(), question: None });
    }

    /// Responds to a neighbour's probe.
    pub(super) fn on_ask(
        &mut self,
        from: NodeId,
        status: &Have,
        probe_id: Nonce,
        cx: &mut Context<'_, Self>,
    ) {
        self.update_status(from, status, None, cx);
        let response = Message::Confirm { have: self.status(), question: Some(probe_id) };
        cx.send_after_sync(cx.appended(), from, response);
    }

    /// Handles a neighbour's acknowledgement or probe response.
    pub(super) fn on_confirm(
        &mut self,
        from: NodeId,
        status: &Have,
        probe_id: Option<Nonce>,
        cx: &mut Context<'_, Self>,
    ) {
        self.update_status(from, status, probe_id, cx);
    }

    /// Resends outstanding probes and missing updates. Updates that originated at other leaders are resent
    /// too, because their origin may be down.
    pub(super) fn resend(&mut self, cx: &mut Context<'_, Self>) {
        self.links.resend_timer_set = false;
        self.send_probes(None, cx);
        for (&target, progress) in
            self.links.targets.iter().filter(|(target, _)| !self.links.probes.contains_key(target))
        {
            let missing = self.log.updates_after(&progress.complete);
            for updates in missing.chunks(MAX_UPDATES_PER_MESSAGE) {
                let message = Message::Updates { have: self.status(), updates: updates.into() };
                cx.send_after_sync(cx.appended(), target, message);
            }
        }
    }

    /// Keeps the `Resend` timer set while a probe is outstanding or a neighbour may be missing updates.
    pub(super) fn update_resend_timer(&mut self, cx: &mut Context<'_, Self>) {
        let Links { targets, stored, lagging, .. } = &mut self.links;
        if stored != self.log.complete() {
            stored.clone_from(self.log.complete());
            *lagging = targets
                .iter()
                .filter(|(_, progress)| !progress.complete.covers_all(stored))
                .map(|(&node, _)| node)
                .collect();
        }
        let waiting = !self.links.probes.is_empty() || !self.links.lagging.is_empty();
        if waiting && !self.links.resend_timer_set {
            cx.set_timer(Timer::Resend, self.config.resend_interval);
        } else if !waiting && self.links.resend_timer_set {
            cx.cancel_timer(Timer::Resend);
        }
        self.links.resend_timer_set = waiting;
    }
}
