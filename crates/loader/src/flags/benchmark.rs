//! Turns a random workload into one for measuring, as `--benchmark` does.
//!
//! A workload that finds bugs has clients that visit every node, give up early, and wait for each response before they think
//! again. A slower system then also gets less load, and its slowest operations are never counted. This module replaces those
//! fields, so that `--strategy raft --benchmark` has these clients:
//!
//! ```text
//! {"name": "c", "count": 3, "node": "leader", "timeout": "100ms", "workload": {"rate": 10},
//!  "retry": {"attempts": 1000, "deadline": "5000ms"}}
//! ```
//!
//! The setting `simulation.benchmark` does the rest, which depends on each variant's strategy.

use anachron_scenario::Change;
use anachron_strategies::mode::Cluster;
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::{Flags, change, duration_text, is_lock_model, micros, possible_modes};
use crate::{Error, Source};

/// The number of timeouts after which an operation is abandoned.
const TIMEOUTS_PER_DEADLINE: u64 = 50;

/// Enough attempts to outlast an election, during which every node refuses a request at once.
const ATTEMPTS: u32 = 1_000;

/// The timeout of a client that states none, in microseconds.
const DEFAULT_TIMEOUT: u64 = 100_000;

/// Less than the time that a lock's client needs for an operation, in microseconds.
const SHORTEST_LOCK_OPERATION: u64 = 2_000;

/// Returns the mean time between a client's operations, in microseconds. It does not depend on the latency.
pub(super) fn pace(cluster: Cluster) -> u64 {
    match cluster {
        Cluster::Alike => 100_000,
        // The workers take turns, and each needs a dozen message delays.
        Cluster::Locks => 500_000,
    }
}

/// Returns the changes that make a scenario of `duration` microseconds a benchmark. They include `--operations`, and precede
/// those of the other flags.
pub(super) fn changes(source: &Source, flags: &Flags, duration: u64) -> Result<Vec<Change>, Error> {
    let file = source.document.fields();
    let groups = file["clients"].as_array().into_iter().flatten().enumerate();
    let groups: Vec<_> = groups.filter(|(_, group)| group["workload"].is_object()).collect();
    if groups.is_empty() {
        return Err(Error::Flag(
            Diagnostic::new("`--benchmark` does not apply to scripted clients")
                .with_hint("for a random workload, omit the scenario and pass `--strategy`"),
        ));
    }

    let mut changes = vec![change("simulation.benchmark", true)];
    if file["duration"].is_null() {
        // Operations arrive until the stated duration.
        changes.push(change("duration", duration_text(duration)));
    }
    for (index, group) in groups {
        let timeout = micros(group["timeout"].as_str()).unwrap_or(DEFAULT_TIMEOUT);
        let mut fields = vec![
            ("workload", paced(&group["workload"], source, flags, duration)),
            ("retry.deadline", json!(duration_text(timeout.saturating_mul(TIMEOUTS_PER_DEADLINE)))),
            ("retry.attempts", json!(ATTEMPTS)),
        ];
        if group["node"] == "round-robin" {
            fields.push(("node", json!("leader")));
        }
        changes.extend(
            fields.into_iter().map(|(field, value)| change(&format!("clients.{index}.{field}"), value)),
        );
    }
    Ok(changes)
}

/// Returns a workload that keeps its pace until the run ends.
fn paced(workload: &Json, source: &Source, flags: &Flags, duration: u64) -> Json {
    let mut fields = workload.as_object().cloned().unwrap_or_default();
    if flags.model_name().map_or(source.scenario.model.is_lock(), is_lock_model) {
        // A client must release a lock before it acquires it again, so its operations cannot arrive at a rate.
        fields.insert("operations".to_owned(), json!(duration.div_ceil(SHORTEST_LOCK_OPERATION)));
    } else if !fields.contains_key("rate") || flags.operations.is_some() {
        fields.retain(|name, _| name != "operations" && name != "think_time");
        fields.insert("rate".to_owned(), json!(rate(source, flags, duration)));
    }
    fields.into()
}

/// Returns each client's mean number of operations per second.
#[allow(clippy::cast_precision_loss)] // A rate need not be exact.
fn rate(source: &Source, flags: &Flags, duration: u64) -> f64 {
    if let Some(operations) = flags.operations {
        return f64::from(operations) * 1e6 / duration.max(1) as f64;
    }
    let modes = possible_modes(source.strategies, &source.scenario.variants[0].strategy);
    1e6 / pace(modes.first().map_or(Cluster::Alike, |mode| mode.cluster)) as f64
}
