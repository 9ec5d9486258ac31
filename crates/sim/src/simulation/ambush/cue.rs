//! Runs a simulation step by step until a node does what an ambush is waiting for.

use std::borrow::Cow;

use anachron_node::Random;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::replicas::{InspectReplica, Replicas};
use crate::simulation::Simulation;

/// The probability that a kind of message is a cue in one round.
const KIND_PERCENT: u64 = 25;

/// A kind of step to which an ambush reacts, in the order of [`AMBUSH_CUES`](super::AMBUSH_CUES).
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cue {
    /// A node acknowledges an update.
    Acknowledgement,
    /// A node that does not lag sends one of some random kinds of message.
    Message,
    /// A node appends several records, of which a crash may keep only some.
    Records,
    /// A node appends a record while earlier ones are unsynced, so that a crash may leave a gap.
    Backlog,
    /// A node changes its role or its term.
    Role,
}

impl Cue {
    /// Each cue, as often as its weight.
    pub(super) const WEIGHTED: [Self; 10] = [
        Self::Acknowledgement,
        Self::Acknowledgement,
        Self::Acknowledgement,
        Self::Acknowledgement,
        Self::Message,
        Self::Message,
        Self::Message,
        Self::Records,
        Self::Backlog,
        Self::Role,
    ];
}

/// The step that has given a cue.
pub(super) struct Sighting {
    pub(super) node: NodeId,
    /// What the node did, as the predicate of a sentence.
    pub(super) action: String,
}

/// What a cue compares before and after a step of a node.
#[derive(Clone, Copy)]
struct Snapshot {
    records: u64,
    /// The role and the term, if the node is up and the cue needs them.
    office: Option<(&'static str, u64)>,
}

impl Simulation<'_> {
    /// Runs until the end of the first step that gives a cue, or else until `deadline`.
    pub(super) fn wait_for_cue(
        &mut self,
        replicas: &mut dyn Replicas,
        cue: Cue,
        lagging: &[NodeId],
        deadline: VirtualTime,
        random: &mut Random,
    ) -> Option<Sighting> {
        let nodes = (0..self.env.nodes).map(NodeId);
        let mut snapshots: Vec<Snapshot> = nodes.map(|node| self.snapshot(replicas, node, cue)).collect();
        let mut selected: SortedMap<Cow<'static, str>, bool> = SortedMap::new();
        let writes = self.acknowledged_writes;

        loop {
            let step = self.step;
            self.sent_kinds = (cue == Cue::Message).then(Vec::new);
            self.run_until(replicas, deadline, Some(&|simulation| simulation.step > step));
            let kinds = self.sent_kinds.take().unwrap_or_default();
            if self.step == step {
                return None;
            }

            let node = self.active_node;
            let after = self.snapshot(replicas, node, cue);
            let before = std::mem::replace(&mut snapshots[node.index()], after);
            let action = match cue {
                Cue::Acknowledgement => {
                    (self.acknowledged_writes > writes).then(|| "acknowledges an update".to_owned())
                }
                Cue::Message if lagging.contains(&node) => None,
                Cue::Message => kinds
                    .into_iter()
                    .find(|kind| {
                        *selected.entry(kind.clone()).or_insert_with(|| random.below(100) < KIND_PERCENT)
                    })
                    .map(|kind| format!("sends {kind}")),
                Cue::Records => (after.records > before.records + 1)
                    .then(|| format!("appends {} records", after.records - before.records)),
                Cue::Backlog => {
                    let durable = self.processes[node.index()].journal.durable().0;
                    (after.records > before.records && before.records > durable)
                        .then(|| "appends to unsynced records".to_owned())
                }
                Cue::Role => match before.office.zip(after.office) {
                    Some(((old, _), (new, _))) if old != new => Some(format!("becomes {new}")),
                    Some(((_, old), (_, new))) if old != new => Some(format!("enters term {new}")),
                    _ => None,
                },
            };
            if let Some(action) = action {
                return Some(Sighting { node, action });
            }
        }
    }

    fn snapshot(&self, replicas: &dyn Replicas, node: NodeId, cue: Cue) -> Snapshot {
        let view = if cue == Cue::Role { replicas.get(node).map(InspectReplica::view) } else { None };
        Snapshot {
            records: self.processes[node.index()].journal.appended().0,
            office: view.map(|view| (view.role, view.term)),
        }
    }
}
