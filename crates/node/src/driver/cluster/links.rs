//! What is in flight between the nodes of a driven cluster: sent, delivered, lost, doubled, held back.

use anachron_vocabulary::NodeId;

use super::super::script::Which;
use super::{Cluster, InFlight};
use crate::Replica;

impl<R: Replica> Cluster<R> {
    pub(super) fn send(&mut self, from: NodeId, to: NodeId, message: R::Message) {
        self.mention(|names| format!("{from} → {to} {}", names.readable(&format!("{message:?}"))));
        assert!(to.0 < self.size(), "{from} sends to {to}, which is not in the cluster");
        self.sent += 1;
        let sequence = self.sent;
        self.links.entry((from, to)).or_default().push_back(InFlight { sequence, message });
    }

    /// Takes the chosen messages off a link; says so if there are none.
    fn take(&mut self, from: NodeId, to: NodeId, which: Which) -> Vec<R::Message> {
        let link = self.links.entry((from, to)).or_default();
        let taken: Vec<R::Message> = match which {
            Which::At(index) => link.remove(index).into_iter().map(|flying| flying.message).collect(),
            Which::All => link.drain(..).map(|flying| flying.message).collect(),
        };
        if taken.is_empty() {
            self.tell(&format!("no matching message in flight {from} → {to}"));
        }
        taken
    }

    pub(in crate::driver) fn deliver(&mut self, from: NodeId, to: NodeId, which: Which) {
        for message in self.take(from, to, which) {
            self.arrive(from, to, message);
        }
    }

    /// Delivers the message that was sent first, held links apart. False if there is none.
    pub(in crate::driver) fn deliver_oldest(&mut self) -> bool {
        let oldest = self
            .links
            .iter()
            .filter(|(ends, _)| !self.held.contains(ends))
            .filter_map(|(&ends, link)| Some((link.iter().map(|flying| flying.sequence).min()?, ends)))
            .min();
        let Some((sequence, (from, to))) = oldest else { return false };
        let link = self.links.get_mut(&(from, to)).expect("found just now");
        let index = link.iter().position(|flying| flying.sequence == sequence).expect("found just now");
        let flying = link.remove(index).expect("found just now");
        self.arrive(from, to, flying.message);
        true
    }

    fn arrive(&mut self, from: NodeId, to: NodeId, message: R::Message) {
        if self.is_up(to) {
            self.mention(|names| format!("{to} ← {from} {}", names.readable(&format!("{message:?}"))));
            self.step_and_settle(to, |replica, cx| replica.on_message(from, message, cx));
        } else {
            self.mention(|names| {
                format!(
                    "{to} is down and does not receive {}",
                    names.readable(&format!("{message:?} from {from}"))
                )
            });
        }
    }

    pub(in crate::driver) fn drop_messages(&mut self, from: NodeId, to: NodeId, which: Which) {
        for message in self.take(from, to, which) {
            self.mention(|names| {
                format!("dropped {from} → {to} {}", names.readable(&format!("{message:?}")))
            });
        }
    }

    pub(in crate::driver) fn drop_all(&mut self) {
        let links: Vec<(NodeId, NodeId)> =
            self.links.iter().filter(|(_, link)| !link.is_empty()).map(|(&ends, _)| ends).collect();
        for (from, to) in links {
            self.drop_messages(from, to, Which::All);
        }
    }

    pub(in crate::driver) fn duplicate(&mut self, from: NodeId, to: NodeId, which: Which) {
        let link = self.links.entry((from, to)).or_default();
        let copies: Vec<R::Message> = match which {
            Which::At(index) => link.get(index).into_iter().map(|flying| flying.message.clone()).collect(),
            Which::All => link.iter().map(|flying| flying.message.clone()).collect(),
        };
        if copies.is_empty() {
            self.tell(&format!("no matching message in flight {from} → {to}"));
        }
        for message in copies {
            self.send(from, to, message);
        }
    }

    pub(in crate::driver) fn hold(&mut self, from: NodeId, to: Option<NodeId>, on: bool) {
        let links: Vec<(NodeId, NodeId)> = match to {
            Some(to) => vec![(from, to)],
            None => self
                .all()
                .filter(|&peer| peer != from)
                .flat_map(|peer| [(from, peer), (peer, from)])
                .collect(),
        };
        for link in links {
            if on {
                self.held.insert(link);
            } else {
                self.held.remove(&link);
            }
        }
    }
}
