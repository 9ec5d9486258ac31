//! Remembers recent failed operations, so that the explanation of a violation can name them.
//!
//! The checker ignores failed writes. It detects a read of such a write's value, but cannot say where the value came from.

use std::collections::VecDeque;

use anachron_checker::stream::{StreamOperation, Violation};
use anachron_vocabulary::{Key, Reply};

/// Number of failed operations to remember. It exceeds the default `--lag`.
const CAPACITY: usize = 1 << 14;

/// An operation that is known to have had no effect.
#[derive(Clone, Debug)]
pub(super) struct FailedOperation {
    pub(super) key: Key,
    pub(super) request: StreamOperation,
    pub(super) end: Option<i64>,
}

/// The most recent failed operations, other than reads.
pub(super) struct RecentFailures {
    failed: VecDeque<FailedOperation>,
    bytes: usize,
    max_bytes: usize,
}

impl RecentFailures {
    pub(super) fn new(max_bytes: usize) -> Self {
        Self { failed: VecDeque::new(), bytes: 0, max_bytes }
    }

    pub(super) fn push(&mut self, failed: FailedOperation) {
        if failed.request.operation.is_read() {
            return;
        }
        self.bytes += failed.request.bytes();
        self.failed.push_back(failed);
        while (self.failed.len() > CAPACITY || self.bytes > self.max_bytes)
            && let Some(oldest) = self.failed.pop_front()
        {
            self.bytes -= oldest.request.bytes();
        }
    }

    /// Returns the failed operations that tried to write the value that was observed in `violation`.
    pub(super) fn related_to(&self, violation: &Violation) -> Vec<FailedOperation> {
        let trigger = violation.window.iter().find(|operation| operation.mark == violation.at);
        // If the violation became certain when a write failed, only the reads of its value are in the window.
        let anomalous_read = trigger.or(violation.window.first());
        let Some((_, Reply::Value(value))) = anomalous_read.and_then(|operation| operation.answer.as_ref())
        else {
            return Vec::new();
        };
        let is_related = |failed: &&FailedOperation| {
            failed.key == violation.key && failed.request.operation.arguments().last() == Some(value)
        };
        self.failed.iter().filter(is_related).cloned().collect()
    }
}
