//! Sending, delivering, dropping, duplicating and holding the messages of a scripted cluster.

use anachron_vocabulary::NodeId;

use super::super::script::Selection;
use super::{Cluster, InFlight};
use crate::Replica;

impl<R: Replica> Cluster<R> {
    pub(super) fn send(&mut self, from: NodeId, to: NodeId, message: R::Message) {
        self.print_detail(|names| format!("{from} → {to} {}", names.readable(&format!("{message:?}"))));
        assert!(to.0 < self.size(), "{from} sends to {to}, which is not in the cluster");
        self.sent += 1;
        let sequence = self.sent;
        self.links.entry((from, to)).or_default().push_back(InFlight { sequence, message });
    }

    /// Removes the selected messages from a link. If none match, reports that in the transcript.
    fn take(&mut self, from: NodeId, to: NodeId, selection: Selection) -> Vec<R::Message> {
        let link = self.links.entry((from, to)).or_default();
        let taken: Vec<R::Message> = match selection {
            Selection::At(index) => {
                link.remove(index).into_iter().map(|in_flight| in_flight.message).collect()
            }
            Selection::All => link.drain(..).map(|in_flight| in_flight.message).collect(),
        };
        if taken.is_empty() {
            self.print_event(&format!("no matching message in flight {from} → {to}"));
        }
        taken
    }

    pub(in crate::driver) fn deliver(&mut self, from: NodeId, to: NodeId, selection: Selection) {
        for message in self.take(from, to, selection) {
            self.receive(from, to, message);
        }
    }

    /// Delivers the oldest message that is not on a held link. Returns `false` if there is none.
    pub(in crate::driver) fn deliver_oldest(&mut self) -> bool {
        let oldest = self
            .links
            .iter()
            .filter(|(link_id, _)| !self.held.contains(link_id))
            .filter_map(|(&link_id, link)| {
                Some((link.iter().map(|in_flight| in_flight.sequence).min()?, link_id))
            })
            .min();
        let Some((sequence, (from, to))) = oldest else { return false };
        let link = self.links.get_mut(&(from, to)).expect("the link was just found");
        let index = link
            .iter()
            .position(|in_flight| in_flight.sequence == sequence)
            .expect("the message was just found");
        let in_flight = link.remove(index).expect("the index is in range");
        self.receive(from, to, in_flight.message);
        true
    }

    fn receive(&mut self, from: NodeId, to: NodeId, message: R::Message) {
        if self.is_up(to) {
            self.print_detail(|names| format!("{to} ← {from} {}", names.readable(&format!("{message:?}"))));
            self.step_and_autosync(to, |replica, cx| replica.on_message(from, message, cx));
        } else {
            self.print_detail(|names| {
                format!(
                    "{to} is down and does not receive {}",
                    names.readable(&format!("{message:?} from {from}"))
                )
            });
        }
    }

    pub(in crate::driver) fn drop_messages(&mut self, from: NodeId, to: NodeId, selection: Selection) {
        for message in self.take(from, to, selection) {
            self.print_detail(|names| {
                format!("dropped {from} → {to} {}", names.readable(&format!("{message:?}")))
            });
        }
    }

    pub(in crate::driver) fn drop_all(&mut self) {
        let links: Vec<(NodeId, NodeId)> =
            self.links.iter().filter(|(_, link)| !link.is_empty()).map(|(&link_id, _)| link_id).collect();
        for (from, to) in links {
            self.drop_messages(from, to, Selection::All);
        }
    }

    pub(in crate::driver) fn duplicate(&mut self, from: NodeId, to: NodeId, selection: Selection) {
        let link = self.links.entry((from, to)).or_default();
        let copies: Vec<R::Message> = match selection {
            Selection::At(index) => {
                link.get(index).into_iter().map(|in_flight| in_flight.message.clone()).collect()
            }
            Selection::All => link.iter().map(|in_flight| in_flight.message.clone()).collect(),
        };
        if copies.is_empty() {
            self.print_event(&format!("no matching message in flight {from} → {to}"));
        }
        for message in copies {
            self.send(from, to, message);
        }
    }

    /// Holds or resumes the link from `from` to `to`, or all links from and to `from` if `to` is `None`.
    pub(in crate::driver) fn set_held(&mut self, from: NodeId, to: Option<NodeId>, on: bool) {
        let links: Vec<(NodeId, NodeId)> = match to {
            Some(to) => vec![(from, to)],
            None => self
                .node_ids()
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
