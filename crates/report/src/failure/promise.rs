//! Shows where a node made a promise and broke it, and what its state lost in between.

use anachron_vocabulary::NodeId;

use super::Derivation;
use super::statement::{Remark, Statement};

impl<'a> Derivation<'a> {
    /// Adds and marks the steps with these numbers, in which a node made a promise and broke it.
    pub(super) fn add_broken_promise(&mut self, node: NodeId, made: u64, broken: u64) {
        self.mark_step(node, made, Remark::MakesPromise);
        if let Some(index) = self.mark_step(node, broken, Remark::BreaksPromise)
            && made != broken
        {
            self.summary.push(Statement::BrokenPromise(&self.trace.steps[index]));
        }
    }

    fn mark_step(&mut self, node: NodeId, number: u64, remark: Remark<'a>) -> Option<usize> {
        // A crash has the number of the step that it interrupts.
        let (index, _) =
            self.trace.steps_of(node, ..).rfind(|(_, step)| step.number == number && !step.after.down)?;
        self.chosen.insert(index);
        self.slice.add_step([index], 0);
        self.remarks.insert(index, remark);
        Some(index)
    }
}
