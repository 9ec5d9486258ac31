//! Finds where replicas differ: the first log entry, or else a stored value.

use std::collections::BTreeMap;

use anachron_node::{Datum, Property};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, NodeId, Value};

use super::Derivation;
use super::slice::DIRECT;
use super::statement::{Held, Statement};
use crate::trace_index::Step;

/// A node's log after the step with this index.
#[derive(Clone, Copy)]
pub(super) struct LogAt {
    pub(super) node: NodeId,
    pub(super) step: usize,
}

impl<'a> Derivation<'a> {
    /// Returns the entries of a log that its node considers committed, or all of them if it reports no commit index.
    fn committed_entries(&self, LogAt { node, step }: LogAt) -> BTreeMap<u64, &'a Datum> {
        let mut entries = BTreeMap::new();
        for &(property, _, after) in self.trace.steps_of(node, ..=step).flat_map(|(_, step)| &step.changes) {
            match (property, after) {
                (Property::Entry(index), Some(entry)) => _ = entries.insert(index, entry),
                (Property::Entry(index), None) => _ = entries.remove(&index),
                _ => {}
            }
        }
        let commit_index = self.trace.status_after(node, step).commit_index;
        entries.retain(|&index, _| commit_index == 0 || index <= commit_index);
        entries
    }

    /// Explains the first index at which two logs have committed different commands. Returns false if there is none.
    pub(super) fn explain_conflict(&mut self, logs: [LogAt; 2]) -> bool {
        let [first, second] = logs.map(|log| self.committed_entries(log));
        let conflict = first.iter().find_map(|(&index, &ours)| match (ours, *second.get(&index)?) {
            (Datum::Entry(a), theirs @ Datum::Entry(b)) if a.command != b.command => {
                Some((index, [ours, theirs]))
            }
            _ => None,
        });
        let Some((index, entries)) = conflict else { return false };
        let entries = [0, 1].map(|side| {
            let LogAt { node, step } = logs[side];
            Held { node, step: &self.trace.steps[step], datum: Some(entries[side]) }
        });
        self.summary.push(Statement::ConflictingEntries(index, entries));
        self.focus.push(Property::Entry(index));
        for LogAt { node, step } in logs {
            self.slice.add_writer(node, Property::Entry(index), step + 1, 0);
        }
        self.slice.add_step(self.trace.first_commit(index), DIRECT);
        true
    }

    /// Explains why the nodes' final `contents` differ.
    pub(super) fn explain_divergence(&mut self, contents: &'a [Vec<(Key, Value)>]) {
        let (trace, end) = (self.trace, self.trace.steps.len());
        let value_at = |node: NodeId, key: Key| {
            let stored = contents.get(node.index())?.iter().find(|(other, _)| *other == key);
            stored.map(|(_, value)| value)
        };
        // The values of a node that has left the cluster are not compared.
        let has_left = |node: NodeId| {
            contents.get(node.index()).is_none_or(Vec::is_empty)
                && trace.facts(node).any(|(property, _)| matches!(property, Property::Value(_)))
                && !trace.status(node, self.end).down
        };
        let replicas: Vec<_> =
            trace.nodes().filter(|&node| trace.is_replica(node) && !has_left(node)).collect();
        let values = |key| replicas.iter().map(|&node| value_at(node, key)).collect::<SortedSet<_>>();
        let keys: SortedSet<Key> = contents.iter().flatten().map(|&(key, _)| key).collect();
        // A node may lack a key because it is not one of the key's replicas.
        let differing = keys.into_iter().filter(|&key| values(key).len() > 1);
        let Some(key) = differing.min_by_key(|&key| values(key).iter().flatten().count() < 2) else { return };
        let property = Property::Value(key);
        let written = |node| trace.last_step(node, end, |step| step.change(property).is_some());
        let progress = |&node: &NodeId| (trace.status(node, self.end).commit_index, written(node));
        let Some(ahead) = replicas.iter().copied().max_by_key(progress) else { return };
        let mut others = replicas.clone();
        others.retain(|&node| value_at(node, key) != value_at(ahead, key));
        anachron_sorted::by_key(&mut others, |&node| value_at(node, key).is_none());
        let other = others[0];

        self.summary
            .push(Statement::FinalValues(key, [other, ahead].map(|node| (node, value_at(node, key)))));
        self.focus.push(property);
        if self.explain_conflict([other, ahead].map(|node| LogAt { node, step: end - 1 })) {
            return;
        }
        self.explain_first_difference([other, ahead]);
        let [behind, reached] = [other, ahead].map(|node| trace.status(node, self.end).commit_index);
        if trace.has_log && behind < reached {
            self.slice.add_state(other, Property::Entry(behind + 1), end);
        } else {
            self.slice.add_state(other, property, end);
            self.slice.add_state(ahead, property, end);
        }
        self.explain_stall(vec![other], None);
    }

    /// Explains where lost values were first stored, and the steps that replaced them.
    pub(super) fn explain_lost_values(&mut self, lost: &[Value]) {
        let holds = |datum: Option<&Datum>| {
            datum.is_some_and(|datum| datum.values().iter().any(|value| lost.contains(value)))
        };
        let changes = |step: &Step<'_>, had: bool| {
            let mut changes =
                step.changes.iter().filter(|(property, ..)| matches!(property, Property::Value(_)));
            changes
                .find(|&&(_, before, after)| holds(before) == had && holds(after) != had)
                .map(|change| change.0)
        };
        for had in [false, true] {
            let mut steps = self.trace.steps.iter().enumerate();
            let first = steps.find_map(|(index, step)| Some((index, step.node()?, changes(step, had)?)));
            if let Some((index, node, property)) = first {
                self.slice.add_writer(node, property, index + 1, 0);
                self.focus.push(property);
            }
        }
    }
}
