//! Checks a run against the `available` expectations of its scenario.

use anachron_history::{Record, Timestamp};
use anachron_report::Style;
use anachron_report::text::truncate;
use anachron_scenario::{Available, Completes, NodeChoice, Variant};
use anachron_vocabulary::{OperationId, Outcome, VirtualTime};

use super::{TestRun, Workload};
use crate::runtime::Finding;

/// The name of the rule that is violated if an operation succeeds during an interval in which all must fail.
const FORBIDDEN_SUCCESS: &str = "Unavailability";

/// The maximum width of a response that a failure quotes.
const MAX_RESPONSE_WIDTH: usize = 160;

impl TestRun<'_> {
    /// Returns whether the run has a liveness failure, low availability or no successful operation. Returns
    /// `false` if an operation succeeded that was required to fail.
    pub(super) fn lacks_progress(&self) -> bool {
        let failures = &self.liveness_failures;
        failures.iter().all(|failure| failure.rule != FORBIDDEN_SUCCESS)
            && (!failures.is_empty() || self.success_count() == 0 || self.low_availability().is_some())
    }

    /// Adds a failure for each interval of `variant` in which too few or too many operations succeeded.
    ///
    /// A run that ended early is not checked.
    pub(super) fn check_availability(&mut self, variant: &Variant) {
        if self.shared_state.is_aborted() || self.run.step_limit_reached {
            return;
        }
        let failures: Vec<Finding> =
            variant.expect.available.iter().filter_map(|interval| self.check_interval(interval)).collect();
        self.liveness_failures.extend(failures);
    }

    fn check_interval(&self, interval: &Available) -> Option<Finding> {
        let Available { clients, from, by, completes } = interval;
        let is_inside = |(_, record): &(OperationId, &Record)| {
            clients.contains(&record.client) && (*from..*by).contains(&virtual_time(record.call))
        };
        let (in_time, late_or_failed): (Vec<_>, Vec<_>) =
            self.history().iter().filter(is_inside).partition(|(_, record)| {
                matches!(record.outcome, Outcome::Ok(_))
                    && record.end.is_some_and(|end| virtual_time(end) <= *by)
            });
        // As in `anachron catalogue`, an interval without operations always fails its expectation.
        let is_empty = in_time.is_empty() && late_or_failed.is_empty();
        let (is_met, quantifier, witness) = match completes {
            Completes::All => (late_or_failed.is_empty(), "Every operation", late_or_failed.first()),
            Completes::Some => (!in_time.is_empty(), "At least one operation", late_or_failed.last()),
            Completes::None => (in_time.is_empty(), "No operation", in_time.first()),
        };
        if is_met && !is_empty {
            return None;
        }
        let mut names: Vec<&str> = clients.iter().map(|&client| self.history().client_name(client)).collect();
        let last = names.pop().unwrap_or_default();
        let names =
            if names.is_empty() { last.to_owned() } else { format!("{} or {last}", names.join(", ")) };
        let evidence = witness.map_or_else(
            || "No operation started in the required interval.".to_owned(),
            |&(id, _)| self.describe_result(id),
        );
        let verb = if *completes == Completes::None { "may" } else { "must" };
        Some(Finding {
            rule: if *completes == Completes::None && !is_empty { FORBIDDEN_SUCCESS } else { "Availability" },
            text: format!(
                "{evidence} {quantifier} that {names} starts between {from} and {by} {verb} succeed in that interval."
            ),
            operations: witness.iter().map(|(id, _)| *id).collect(),
            about: None,
        })
    }

    /// Returns a sentence such as "Client B's write of key x, sent to n3 at 1500 ms, got no response."
    pub(super) fn describe_result(&self, id: OperationId) -> String {
        let record = self.history().record(id);
        let (scenario, workload) = (self.scenario(), self.test.workload);
        let call = virtual_time(record.call);
        let Some(client) = scenario.clients.get(record.client.index()) else {
            return format!(
                "The final read of key {} at {call} failed.",
                self.history().key_name(record.key)
            );
        };
        let key = match workload {
            Workload::LinKv => format!(" of key {}", self.history().key_name(record.key)),
            _ => String::new(),
        };
        let node = match client.choice {
            NodeChoice::Fixed(node) => format!(" to {}", scenario.cluster.nodes[node.index()]),
            _ => String::new(),
        };
        let result = match (&record.outcome, record.end.map(virtual_time)) {
            (Outcome::Ok(_), Some(end)) => format!("succeeded at {end}"),
            (_, Some(end)) if end < call + client.timeout => self.response(id).map_or_else(
                || "got an error or a malformed response".to_owned(),
                |body| format!("got the response {}", truncate(body, MAX_RESPONSE_WIDTH, Style::default())),
            ),
            (_, Some(_)) => format!("got no response within {}", client.timeout),
            _ => "got no response".to_owned(),
        };
        let operation = workload.operation_name(&record.operation);
        format!("Client {}'s {operation}{key}, sent{node} at {call}, {result}.", client.name)
    }

    /// Returns the body of the last response to an operation, if it was recorded.
    fn response(&self, id: OperationId) -> Option<&str> {
        let mut messages = self.recording().journal.iter().filter(|message| message.operation == Some(id));
        let client = &messages.next()?.src;
        Some(&messages.rfind(|message| message.dest == *client)?.body)
    }
}

pub(super) fn virtual_time(timestamp: Timestamp) -> VirtualTime {
    VirtualTime(u64::try_from(timestamp.0).unwrap_or_default())
}
