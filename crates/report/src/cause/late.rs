//! Writes that reach a resource late, and replace a newer one there.

use anachron_node::Property;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, Happening};
use anachron_vocabulary::{Key, NodeId, OperationId};

use super::Weight;
use super::journeys::{Fate, Journey, Journeys};
use super::teller::Teller;
use crate::timeline::State;

impl Teller<'_> {
    /// That a resource carried out an operation that had been called before the one whose value it replaced.
    pub(super) fn late_writes(&mut self, journeys: &Journeys<'_>) {
        let (picture, until) = (self.picture, self.until);
        let is_resource =
            |node: &NodeId| matches!(self.state_at(*node, until), State::Role("resource", _, _));
        let resources: SortedSet<NodeId> = self.nodes().filter(is_resource).collect();
        if resources.is_empty() {
            return;
        }
        let arrivals: SortedMap<u64, &Journey<'_>> = journeys
            .all
            .iter()
            .filter_map(|journey| match journey.fate {
                Fate::Delivered { step, .. } => Some((step, journey)),
                Fate::Lost { .. } | Fate::OnItsWay => None,
            })
            .collect();
        let call = |id: OperationId| picture.history.record(id).call;
        let mut last: SortedMap<(NodeId, Key), OperationId> = SortedMap::new();
        for event in picture.events.iter().take_while(|event| event.time <= until) {
            let Happening::Facts { node, changed } = &event.what else { continue };
            let Some(journey) = arrivals.get(&event.step).filter(|_| resources.contains(node)) else {
                continue;
            };
            let written = changed.iter().filter_map(|(property, _)| match property {
                Property::Value(key) => Some(*key),
                _ => None,
            });
            for key in written {
                let is_of_key = |id: &&OperationId| {
                    picture.history.records.get(id.index()).is_some_and(|record| record.key == key)
                };
                let Some(&id) = journey.operations.iter().find(is_of_key) else { continue };
                let replaced = last.insert((*node, key), id).filter(|&newer| call(id) < call(newer));
                if let (Some(newer), Endpoint::Node(worker)) = (replaced, journey.from) {
                    let text = format!(
                        "{} applied {}, which arrived late from {}, and overwrote {}",
                        self.name(*node),
                        self.operation(id),
                        self.name(worker),
                        self.short(newer)
                    );
                    self.tell(Weight::Messages, event.time, text);
                }
            }
        }
    }
}
