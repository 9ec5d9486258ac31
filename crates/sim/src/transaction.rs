//! The client side of an interactive transaction, whose steps depend on the values that it reads.
//!
//! ```text
//! snapshot_request()                        → request a snapshot of `bob`
//! on_reply(snapshot at index 2, bob = on)   → request a commit of [read bob, write alice = off]
//! on_reply(committed)                       → complete with [on, null], one result per step
//! ```
//!
//! If the commit is aborted because of a conflict, the client starts again with a new snapshot.

use std::sync::Arc;

use anachron_node::transaction::evaluate_plan;
use anachron_vocabulary::{Clause, Interactive, Operation, Reply, Value};

/// An interactive transaction in progress.
pub(crate) struct Transaction {
    plan: Arc<[Clause]>,
    /// The result of each step that is being committed: the value read, or null for a write.
    step_results: Vec<Value>,
}

/// The client's next step after a reply.
pub(crate) enum NextStep {
    /// Send this request.
    Send(Operation),
    /// Complete the transaction with this reply.
    Complete(Reply),
}

impl Transaction {
    /// Creates a transaction if `operation` is a transaction plan.
    pub(crate) fn from_operation(operation: &Operation) -> Option<Self> {
        match operation {
            Operation::Interactive(Interactive::Plan(plan)) => {
                Some(Self { plan: Arc::clone(plan), step_results: Vec::new() })
            }
            _ => None,
        }
    }

    /// Returns the first request of the transaction, which is repeated after a conflict.
    pub(crate) fn snapshot_request(&self) -> Operation {
        Operation::Interactive(Interactive::snapshot_for(&self.plan))
    }

    /// Handles the reply to `request`.
    ///
    /// # Panics
    /// Panics if the reply to a snapshot request is not a valid snapshot.
    pub(crate) fn on_reply(&mut self, request: &Operation, reply: &Reply) -> NextStep {
        let Operation::Interactive(Interactive::Snapshot(registers)) = request else {
            return NextStep::Complete(Reply::Value(
                std::mem::take(&mut self.step_results).into_iter().collect(),
            ));
        };
        let Reply::Value(Value::List(snapshot)) = reply else {
            panic!("expected a snapshot, found {reply:?}")
        };
        let [Value::Integer(log_index), values @ ..] = &**snapshot else {
            panic!("the snapshot {reply:?} has no log index")
        };
        assert_eq!(values.len(), registers.len(), "a snapshot must contain one value per register");
        let value_of = |name: &str| {
            let position = registers.iter().position(|register| **register == *name);
            position.map_or(Value::Null, |index| values[index].clone())
        };
        let (steps, read) = evaluate_plan(&self.plan, value_of);
        self.step_results = read;
        NextStep::Send(Operation::Interactive(Interactive::Commit {
            snapshot: *log_index,
            steps: steps.into(),
        }))
    }
}
