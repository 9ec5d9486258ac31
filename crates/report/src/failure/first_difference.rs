//! Finds the steps in which two replicas with the same log came to differ, and the update that each applied there.
//!
//! Nodes apply entries in batches, so their states are compared at each commit index at which both have stopped.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use anachron_node::{Datum, Property};
use anachron_trace::EventKind;
use anachron_vocabulary::{Key, NodeId};

use super::Derivation;
use super::statement::{Held, Remark, Statement};

/// The last state that a node had with one commit index.
#[derive(Clone, Default)]
struct Checkpoint<'a> {
    /// The index of the step that produced it.
    step: usize,
    values: BTreeMap<Key, &'a Datum>,
    /// The digest of the applied updates, if the node reports one.
    digest: Option<u64>,
}

/// The states of two nodes with the same commit index.
struct Comparison<'c, 'a> {
    commit_index: u64,
    states: [&'c Checkpoint<'a>; 2],
}

impl Comparison<'_, '_> {
    fn differing_key(&self) -> Option<Key> {
        let [ours, theirs] = self.states.map(|state| &state.values);
        ours.keys().chain(theirs.keys()).find(|key| ours.get(key) != theirs.get(key)).copied()
    }

    fn is_agreement(&self) -> bool {
        self.states[0].digest == self.states[1].digest && self.differing_key().is_none()
    }
}

impl<'a> Derivation<'a> {
    fn checkpoints(&self, node: NodeId) -> BTreeMap<u64, Checkpoint<'a>> {
        let mut checkpoints = BTreeMap::new();
        let mut state = Checkpoint::default();
        for (index, step) in
            self.trace.steps_of(node, ..).filter(|(_, step)| step.has_effect() && !step.after.down)
        {
            for &(property, _, after) in &step.changes {
                let Property::Value(key) = property else { continue };
                match after {
                    Some(datum) => state.values.insert(key, datum),
                    None => state.values.remove(&key),
                };
            }
            if step.is_boot() {
                state.digest = None;
            }
            for event in step.events {
                if let EventKind::Applied { digest, .. } = event.what {
                    state.digest = Some(digest);
                }
            }

            state.step = index;
            checkpoints.insert(step.after.commit_index, state.clone());
        }
        checkpoints
    }

    /// Explains the commit index from which two nodes have differed ever since. Does nothing if they agree at their latest common one.
    pub(super) fn explain_first_difference(&mut self, nodes: [NodeId; 2]) {
        if !self.trace.has_log || nodes[0] == nodes[1] {
            return;
        }
        let [ours, theirs] = nodes.map(|node| self.checkpoints(node));
        let common: Vec<Comparison<'_, '_>> = ours
            .iter()
            .filter_map(|(&commit_index, own)| {
                Some(Comparison { commit_index, states: [own, theirs.get(&commit_index)?] })
            })
            .collect();

        // An earlier difference that has vanished may only mean that a node applies entries some time after it commits them.
        let Some(last_agreement) = common.iter().rposition(Comparison::is_agreement) else { return };
        let [agreed, first, ..] = &common[last_agreement..] else { return };
        self.explain_difference(nodes, agreed, first);

        // An update that is applied again may change no value until much later.
        if first.differing_key().is_none()
            && let Some([before, visible]) =
                common[last_agreement..].windows(2).find(|pair| pair[1].differing_key().is_some())
        {
            self.explain_difference(nodes, before, visible);
        }
    }

    /// Adds the steps between two comparisons that made the nodes differ, and states the difference.
    fn explain_difference(
        &mut self,
        nodes: [NodeId; 2],
        earlier: &Comparison<'_, 'a>,
        later: &Comparison<'_, 'a>,
    ) {
        let key = later.differing_key();
        for (node, state) in nodes.into_iter().zip(later.states) {
            self.add_deviation(node, key, &(earlier.commit_index + 1..=later.commit_index), state.step);
        }

        let steps = &self.trace.steps;
        let copies = [0, 1].map(|side| {
            let state = later.states[side];
            let datum = key.and_then(|key| state.values.get(&key).copied());
            Held { node: nodes[side], step: &steps[state.step], datum }
        });
        let agreement = earlier.is_agreement().then(|| &steps[earlier.states[0].step]);
        self.summary.push(Statement::Difference { key, copies, agreement });
        self.focus.extend(key.map(Property::Value));
    }

    /// Adds a node's last step up to `last` that changed the key at one of these commit indices or, failing that, reached one.
    fn add_deviation(&mut self, node: NodeId, key: Option<Key>, indices: &RangeInclusive<u64>, last: usize) {
        let steps = || {
            self.trace.steps_of(node, ..=last).filter(|(_, step)| indices.contains(&step.after.commit_index))
        };
        let writer =
            steps().rfind(|(_, step)| key.is_some_and(|key| step.change(Property::Value(key)).is_some()));
        let commit = || steps().rfind(|(_, step)| step.after.commit_index > step.before.commit_index);
        let Some((index, _)) = writer.or_else(commit) else { return };

        self.chosen.insert(index);
        self.slice.add_step([index], 0);
        if let Some(remark) = self.name_update(node, key, index) {
            self.remarks.insert(index, remark);
        }
    }

    /// Names the last update of a key that a step has committed, preferring one that repeats an earlier entry.
    fn name_update(&self, node: NodeId, key: Option<Key>, index: usize) -> Option<Remark<'a>> {
        let (trace, step) = (self.trace, &self.trace.steps[index]);
        let (_, log) = trace.logs().nth(node.index())?;

        let updates = (step.before.commit_index + 1..=step.after.commit_index).filter_map(|position| {
            // The step may also have trimmed the entry from the log.
            let property = Property::Entry(position);
            let datum =
                trace.fact(node, property, index).or_else(|| trace.fact(node, property, index - 1))?;
            let Datum::Entry(entry) = datum else { return None };
            let id = *trace.requests.get(&entry.command.request()?)?;

            let record = trace.history.record(id);
            let earlier =
                log.changes(id).flat_map(|(_, indices)| indices).filter(|&&other| other < position).max();
            (!record.operation.is_read() && key.is_none_or(|key| key == record.key))
                .then_some((position, datum, earlier))
        });

        let (position, entry, earlier) =
            updates.max_by_key(|(position, _, earlier)| (earlier.is_some(), *position))?;
        Some(Remark::Update { index: position, entry, earlier_index: earlier.copied() })
    }
}
