//! Finds the request behind a liveness failure, and what the nodes logged while the client waited.

use std::ops::RangeInclusive;

use anachron_program_output::{FailedRequest, NodeLine};
use anachron_report::ReportInput;
use anachron_vocabulary::{OperationId, Outcome, VirtualTime};

use super::availability::virtual_time;
use super::invariants::summarize_state;
use super::{TestRun, Workload};
use crate::runtime::{LogLine, operation_stats};

/// The maximum numbers of log lines and of the nodes' states.
const MAX_LOG_LINES: usize = 5;
const MAX_STATES: usize = 7;

impl TestRun<'_> {
    /// Gathers the evidence on a [failed request](Self::failed_request).
    pub(super) fn analyze_request<'r>(
        &'r self,
        id: OperationId,
        input: &ReportInput<'r>,
    ) -> FailedRequest<'r> {
        let record = self.history().record(id);
        let call = virtual_time(record.call);
        let end = record.end.map_or(VirtualTime::ZERO + self.environment.duration, virtual_time).max(call);
        FailedRequest {
            id,
            call,
            end,
            input: *input,
            is_unique_ids: self.test.workload == Workload::UniqueIds,
            log: self.log_lines(call..=end),
            states: self.last_states(end),
        }
    }

    /// Suggests leaving out the kinds of operation that never succeeded, if the rest still make a test.
    pub(super) fn operations_hint(&self) -> Option<String> {
        // A suite, which does not check reported states, prescribes its operations.
        if self.test.scenario.is_some() || !self.test.checks_reported_state || !self.assessment.has_failed() {
            return None;
        }
        let kinds = operation_stats(self.test.workload, self.history());
        let names = |is_valid| {
            kinds.iter().filter(|kind| kind.is_valid == is_valid).map(|kind| kind.name).collect::<Vec<_>>()
        };
        (names(true).len() > 1 && !names(false).is_empty() && !self.liveness_failures.is_empty()).then(|| {
            format!(
                "If the program does not implement `{}`, pass `--operations {}`.",
                names(false).join("` or `"),
                names(true).join(",")
            )
        })
    }

    /// Returns the request that shows a liveness failure or low availability.
    pub(super) fn failed_request(&self) -> Option<OperationId> {
        // A node that has exited or broken the protocol explains the failure better.
        if self.protocol_errors().next().is_some() {
            return None;
        }
        let witness = self.liveness_failures.iter().find_map(|failure| failure.operations.first().copied());
        witness.or_else(|| self.first_unsuccessful())
    }

    /// Returns the first operation that did not succeed, if the availability is too low.
    pub(super) fn first_unsuccessful(&self) -> Option<OperationId> {
        self.low_availability()?;
        Some(self.history().iter().find(|(_, record)| !matches!(record.outcome, Outcome::Ok(_)))?.0)
    }

    fn log_lines(&self, period: RangeInclusive<VirtualTime>) -> Vec<NodeLine<'_>> {
        self.shared_state.with_log(|log| {
            let lines = log.iter().filter(|line| period.contains(&line.time) && line.state().is_none());
            let quote = |line: &LogLine| NodeLine {
                time: line.time,
                node: &self.config.nodes[line.node.index()],
                text: line.text.clone(),
            };
            lines.take(MAX_LOG_LINES).map(quote).collect()
        })
    }

    fn last_states(&self, end: VirtualTime) -> Vec<NodeLine<'_>> {
        self.shared_state.with_log(|log| {
            let states = self.config.nodes.iter().enumerate().filter_map(|(index, node)| {
                let mut lines =
                    log.iter().rev().filter(|line| line.node.index() == index && line.time <= end);
                lines.find_map(|line| {
                    Some(NodeLine { time: line.time, node, text: summarize_state(line.state()?)? })
                })
            });
            states.take(MAX_STATES).collect()
        })
    }
}
