//! Renders a test's result as JSON.

use std::path::Path;

use anachron_findings::Finding;
use anachron_report::jsonl;
use serde_json::{Value as Json, json};

use crate::statistics::latencies;
use crate::{JournalEntry, MessageCounts, Run, Statistics, Summary, Verdict};

/// Returns the `test` record.
pub fn json_summary(run: &Run<'_>, statistics: &Statistics<'_>, summary: &Summary<'_>) -> String {
    let verdict = match run.verdict {
        Verdict::Pass => "fine",
        Verdict::Incorrect(_) => "wrong",
        Verdict::ConsistencyViolation(_) => "not-linearizable",
        Verdict::Undecided | Verdict::Inconclusive(_) | Verdict::Aborted => "undecided",
        Verdict::Empty => "nothing-observed",
        Verdict::NoFinalRead => "unread",
    };
    let violations: Vec<String> = run.violations.iter().map(ToString::to_string).collect();
    let findings: Vec<&str> = run.verdict.findings().iter().map(|finding| &*finding.text).collect();
    let liveness_failures = run.liveness_failures.iter().map(|failure| failure.text.clone());
    let failures: Vec<String> = liveness_failures.chain(run.availability_failure.clone()).collect();
    let counts = |counts: MessageCounts| json!({ "sent": counts.sent, "received": counts.received, "per_operation": counts.per_operation(run.history) });
    let net = statistics.net;
    let stable_latencies = quantiles(statistics.stable_latencies.iter().map(|(_, ms)| *ms));
    let divergence = run.divergence.as_ref().map(|divergence| {
        let (first, second) = divergence.messages.unwrap_or_default();
        json!({
            "fingerprint": divergence.second_fingerprint.to_string(),
            "first": first.map(message_json), "second": second.map(message_json),
        })
    });
    let mut record = json!({
        "workload": run.workload, "nodes": run.scenario.cluster.nodes.len(), "seed": run.seed,
        "runs": summary.runs, "verdict": verdict, "broken": violations, "findings": findings,
        "operations": run.history.records.len(), "messages": statistics.messages_between_nodes,
        "fingerprint": run.fingerprint.to_string(), "replay": summary.replay,
        "status": run.assessment.severity(), "failures": failures, "warnings": run.warnings,
        "undecided": run.undecided_reason, "successful": statistics.successful,
        "unsent": statistics.unsent, "anomaly": summary.anomaly,
        "net": { "all": counts(net.all), "clients": counts(net.clients), "servers": counts(net.servers) },
        "latencies_ns": latencies(run.history).and_then(|latencies| quantiles(latencies.iter().map(|latency| latency.0))),
        "stable_latencies_ms": stable_latencies,
        "lockstep": summary.is_lockstep,
        "deterministic": summary.is_deterministic, "divergence": divergence,
        "store": summary.store.map(Path::to_string_lossy),
    });
    record["cause"] = run.assessment.cause().map(Finding::label).into();
    record["excused"] = run.assessment.excused().into();
    record["coverage"] = summary.coverage.to_json();
    jsonl::line("test", record)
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
