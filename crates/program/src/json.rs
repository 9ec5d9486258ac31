//! Renders a test's result as JSON.

use std::path::Path;

use anachron_experiment::assess::Finding;
use anachron_report::jsonl;
use anachron_run::Severity;
use serde_json::{Value as Json, json};

use super::TestRun;
use super::run::Verdict;
use crate::runtime::{JournalEntry, MessageCounts};

impl TestRun<'_> {
    /// Returns the `test` record. `runs` is the number of seeds that ran, `replay` the command that replays
    /// this one, and `store` the directory that it was [saved](Self::save) in.
    ///
    /// Unless the run passed, this [repeats](Self::repeat) it.
    pub fn json_summary(&self, runs: u64, replay: Option<&str>, store: Option<&Path>) -> String {
        if self.status() != Severity::Pass {
            self.repeat();
        }
        let verdict = match self.verdict {
            Verdict::Pass => "fine",
            Verdict::Incorrect(_) => "wrong",
            Verdict::ConsistencyViolation(_) => "not-linearizable",
            Verdict::Undecided | Verdict::Inconclusive(_) | Verdict::Aborted => "undecided",
            Verdict::Empty => "nothing-observed",
            Verdict::NoFinalRead => "unread",
        };
        let violations: Vec<String> = self.violations.iter().map(ToString::to_string).collect();
        let findings: Vec<&str> = self.findings().iter().map(|finding| &*finding.text).collect();
        let liveness_failures = self.liveness_failures.iter().map(|failure| failure.text.clone());
        let failures: Vec<String> = liveness_failures.chain(self.availability_failure()).collect();
        let counts = |counts: MessageCounts| json!({ "sent": counts.sent, "received": counts.received, "per_operation": counts.per_operation(self.history()) });
        let net = self.shared_state.net_stats();
        let stable_latencies =
            self.set_stats().and_then(|stats| quantiles(stats.stable_latencies.iter().map(|(_, ms)| *ms)));
        let divergence = self.divergence().map(|divergence| {
            let (first, second) = divergence.messages.unwrap_or_default();
            json!({
                "fingerprint": divergence.second_fingerprint.to_string(),
                "first": first.map(message_json), "second": second.map(message_json),
            })
        });
        let mut record = json!({
            "workload": self.test.workload.name(), "nodes": self.scenario().cluster.nodes.len(), "seed": self.seed(),
            "runs": runs, "verdict": verdict, "broken": violations, "findings": findings,
            "operations": self.history().records.len(), "messages": self.shared_state.messages_between_nodes(),
            "fingerprint": self.fingerprint().to_string(), "replay": replay,
            "status": self.status(), "failures": failures, "warnings": self.warnings(),
            "undecided": self.undecided_reason(), "successful": self.success_count(),
            "unsent": self.unsent_operations, "anomaly": self.anomaly(),
            "net": { "all": counts(net.all), "clients": counts(net.clients), "servers": counts(net.servers) },
            "latencies_ns": self.latencies().and_then(|latencies| quantiles(latencies.iter().map(|latency| latency.0))),
            "stable_latencies_ms": stable_latencies,
            "lockstep": self.test.is_lockstep(),
            "deterministic": self.is_deterministic(), "divergence": divergence,
            "store": store.map(Path::to_string_lossy),
        });
        record["cause"] = self.assessment.cause().map(Finding::label).into();
        record["excused"] = self.assessment.excused().into();
        record["coverage"] = self.account().to_json();
        jsonl::line("test", record)
    }

    /// Returns the headline of a violation of linearizability or of a consistency model.
    pub(super) fn anomaly(&self) -> Option<String> {
        let Verdict::ConsistencyViolation(violated) = &self.verdict else { return None };
        if let Some(explanation) = violated.as_ref().and_then(|violated| violated.explanation.as_ref()) {
            return Some(explanation.headline.clone());
        }
        self.with_report(self.test.limits, |report| Some(report.report_input().explanation?.headline.clone()))
            .ok()?
    }
}

/// Converts the minimum, median, 95th percentile, 99th percentile and maximum, in that order, to a JSON object.
/// Returns `None` if there are no values.
fn quantiles(values: impl Iterator<Item = u64>) -> Option<Json> {
    let named: Vec<_> = ["min", "median", "p95", "p99", "max"].into_iter().zip(values).collect();
    (!named.is_empty()).then(|| named.into_iter().collect())
}

fn message_json(message: &JournalEntry) -> Json {
    json!({
        "src": &*message.src, "dest": &*message.dest, "body": &*message.body,
        "sent_ns": message.sent.0, "received_ns": message.received.map(|time| time.0),
    })
}
