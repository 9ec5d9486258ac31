//! Explains a commit that ignored a concurrent transaction: the snapshots, and what the commit checked.

use anachron_history::Record;
use anachron_node::StepFact;
use anachron_trace::EventKind;
use anachron_vocabulary::{Operation, Step};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::Statement;
use super::statement::results::Execution;
use crate::trace_index::Observation;

/// Returns a register that one transaction writes and another reads.
fn conflict<'r>(update: &Record, reader: &'r Record) -> Option<&'r str> {
    let (Operation::Transaction(writes), Operation::Transaction(reads)) =
        (&update.operation, &reader.operation)
    else {
        return None;
    };
    let is_written = |read: &&Step| {
        writes.iter().any(|write| write.value().is_some() && write.register() == read.register())
    };
    reads.iter().filter(|step| matches!(step, Step::Read(_))).find(is_written).map(|step| &**step.register())
}

/// Returns whether an update can change the result of an operation on the same object.
pub(super) fn can_affect(update: &Record, other: &Record) -> bool {
    [update, other].iter().any(|record| !matches!(record.operation, Operation::Transaction(_)))
        || conflict(update, other).is_some()
}

impl Chain<'_> {
    /// Adds a transaction that committed although another had changed what it read. Returns whether there is one.
    pub(super) fn add_transaction_conflict(&mut self, observations: &[Observation]) -> bool {
        let (trace, record) =
            (self.trace, |observation: &Observation| self.input.history.record(observation.id));
        let found = observations.iter().enumerate().find_map(|(index, later)| {
            let checks_writes = trace.steps[later.step].facts().find_map(|fact| match fact {
                StepFact::Validated { reads: false, writes } => Some(writes),
                _ => None,
            })?;
            let mut missed = observations[index + 1..].iter().filter(|earlier| self.lacks(later, earlier.id));
            missed.find_map(|earlier| {
                Some((earlier, later, conflict(record(earlier), record(later))?, checks_writes))
            })
        });
        let Some((earlier, later, register, checks_writes)) = found else { return false };
        let (node, step) = later.copies[0];
        let state = |(node, step)| {
            let mut events = trace.steps_of(node, ..=step).rev().flat_map(|(_, step)| step.events);
            events.find_map(|event| {
                if let EventKind::Applied { digest, .. } = event.what { Some(digest) } else { None }
            })
        };
        // Two nodes without a digest are both in the initial state, unless the strategy never reports one.
        let has_digests = state((node, trace.steps.len() - 1)).is_some();
        let is_same = has_digests
            && self.trace.is_traced(earlier.id)
            && state(earlier.copies[0]) == state((node, step));
        let snapshot = Execution::Snapshot { node, reader: later.id, update: earlier.id, is_same };
        self.add(Priority::Replication, step, snapshot);
        if earlier.step < step {
            self.follow(earlier.id, earlier, later);
        }
        self.add(Priority::Acknowledgement, earlier.step, Statement::bare_response(earlier));
        let unchecked = Execution::Unvalidated { update: earlier.id, register, checks_writes };
        self.add(
            Priority::Response,
            later.step,
            Clause::from(Statement::bare_response(later)).and(Some(unchecked)),
        );
        true
    }
}
