//! Shows where a node made a promise and broke it, and what its state lost in between.

use anachron_node::{Datum, Property};
use anachron_vocabulary::NodeId;

use super::Derivation;
use crate::trace_index::{Change, Step};

/// The maximum number of changes that are listed.
const MAX_CHANGES: usize = 5;

impl Derivation<'_> {
    /// Adds and marks the steps with these numbers, in which a node made a promise and broke it.
    pub(super) fn add_broken_promise(&mut self, node: NodeId, made: u64, broken: u64) {
        self.mark_step(node, made, "this step makes the promise");
        if let Some(index) = self.mark_step(node, broken, "this step breaks the promise")
            && made != broken
        {
            self.summary.push(self.describe_changes(node, &self.trace.steps[index]));
        }
    }

    fn mark_step(&mut self, node: NodeId, number: u64, remark: &str) -> Option<usize> {
        let index = self.trace.last_step(node, self.trace.steps.len(), |step| step.number == number)?;
        self.chosen.insert(index);
        self.slice.add_step([index], 0);
        self.remarks.insert(index, remark.to_owned());
        Some(index)
    }

    /// Compares a node's state after the step that breaks a promise with the state that upheld it.
    fn describe_changes(&self, node: NodeId, step: &Step<'_>) -> String {
        let phrases = self.phrases;
        let mut changes = Vec::new();
        if step.after.term != step.before.term {
            changes.push(format!(
                "{} (was {})",
                phrases.term(step.after.term),
                phrases.term(step.before.term)
            ));
        }

        // The values and the log would crowd out the protocol's own state, so they come last.
        let mut others: Vec<&Change<'_>> = step.changes.iter().collect();
        others.retain(|(property, ..)| !matches!(property, Property::Matched(_) | Property::Follows));
        anachron_sorted::by_key(&mut others, |(property, ..)| match property {
            Property::Value(_) => 2,
            Property::Entry(_) => 1,
            _ => 0,
        });
        changes.extend(
            others
                .into_iter()
                .map(|&(property, before, after)| self.describe_change(property, before, after)),
        );
        changes.truncate(MAX_CHANGES);

        let name = phrases.node(node);
        match (changes.is_empty(), step.is_boot()) {
            (true, _) => format!("The promise rests on state that {name} does not report."),
            (false, true) => {
                format!("What {name} recovers differs from what it had: {}.", changes.join("; "))
            }
            (false, false) => {
                format!("The step that breaks the promise changes {name}: {}.", changes.join("; "))
            }
        }
    }

    fn describe_change(&self, property: Property, before: Option<&Datum>, after: Option<&Datum>) -> String {
        let name = self.phrases.property(property);
        let old = before.map(|datum| format!(" (was {})", self.phrases.datum(datum))).unwrap_or_default();
        match after {
            Some(datum) => format!("{name} = {}{old}", self.phrases.datum(datum)),
            None => format!("no {name}{old}"),
        }
    }
}
