//! Renders the run of a cluster as JSON.

use anachron_history_check::cluster_support;
use anachron_report::jsonl;
use serde_json::json;

use crate::{Details, InjectedFault, Run};

/// Returns the run as a JSON Lines record of kind `cluster`.
pub fn json_summary(run: &Run<'_>, details: &Details<'_>) -> String {
    let faults = run
        .faults
        .iter()
        .map(|InjectedFault { at, until, label }| json!({ "at": at, "until": until, "label": label }));
    let fields = json!({
        "cluster": run.name,
        "seed": run.seed,
        "status": run.status,
        "failure": run.failure.as_ref().or(run.nondeterminism.as_ref()),
        "fingerprint": run.fingerprint.to_string(),
        "deterministic": details.is_deterministic,
        "virtual_ns": run.end.0,
        "packets": run.packets,
        "faults": faults.collect::<Vec<_>>(),
        "unsupported": details.unsupported,
        "limitations": details.limitations,
        "replay": details.replay,
        "expect": details.expectation,
        "evidence": cluster_support::guarantee_evidence(run.report),
        "failed_assertions": details.failed_assertions,
        "known_failures": run.known_failures.iter().map(|(name, _)| name).collect::<Vec<_>>(),
        "coverage": run.coverage.to_json(),
        "warnings": details.warnings,
        "cause": details.cause,
        "outside_writes": details.outside_writes.iter().map(|path| path.to_string_lossy()).collect::<Vec<_>>(),
    });
    jsonl::line("cluster", fields)
}
