//! The standard workload, which every scenario of flags has, and which `--benchmark` gives to a file.
//!
//! Operations arrive at a fixed mean rate, so a slower system gets no less load. Clients persist, so its slowest operations are
//! counted. `--strategy raft` has these clients:
//!
//! ```text
//! {"name": "c", "count": 3, "streams": 10, "timeout": "100ms", "workload": {"rate": 10},
//!  "retry": {"attempts": 1000, "deadline": "5000ms", "backoff_multiplier": 2, "max_backoff": "50ms"}}
//! ```
//!
//! The setting `simulation.standard_clients` does the rest, which depends on each variant's strategy.

use anachron_environment::TIMEOUTS_PER_UPDATE;
use anachron_scenario::{Change, default_streams};
use anachron_strategies::mode::Cluster;
use anachron_vocabulary::Diagnostic;
use serde_json::{Value as Json, json};

use super::{DEFAULT_CLIENTS, Flags, change, duration_text, is_lock_model, micros, possible_modes};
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

/// Returns the default number of operations per client.
pub(super) fn operations(cluster: Cluster) -> u64 {
    match cluster {
        Cluster::Alike => 40,
        Cluster::Locks => 20,
    }
}

/// Returns the changes that give the standard workload to a scenario of `duration` microseconds. They include `--operations`, and
/// precede those of the other flags.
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

    let mut changes = vec![change("simulation.standard_clients", true)];
    if file["duration"].is_null() {
        // Operations arrive until the stated duration.
        changes.push(change("duration", duration_text(duration)));
    }
    for (index, group) in groups {
        let timeout = micros(group["timeout"].as_str()).unwrap_or(DEFAULT_TIMEOUT);
        let mut workload = group["workload"].as_object().cloned().unwrap_or_default();
        let mut fields = Vec::new();
        if flags.model_name().map_or(source.scenario.model.is_lock(), is_lock_model) {
            // A client must release a lock before it acquires it again, so its operations cannot arrive at a rate.
            let operations = flags.operations.map_or(duration.div_ceil(SHORTEST_LOCK_OPERATION), u64::from);
            workload.insert("operations".to_owned(), json!(operations));
        } else if !workload.contains_key("rate") || flags.operations.is_some() {
            let rate = rate(source, flags, duration);
            workload.retain(|name, _| name != "operations" && name != "think_time");
            workload.insert("rate".to_owned(), json!(rate));
            if group["streams"].is_null() {
                fields.push(("streams", json!(streams(group, flags, rate, timeout))));
            }
        }

        fields.push(("workload", workload.into()));
        fields.push(("retry.deadline", json!(duration_text(timeout.saturating_mul(TIMEOUTS_PER_DEADLINE)))));
        fields.push(("retry.attempts", json!(ATTEMPTS)));
        if ["backoff", "backoff_multiplier", "max_backoff"]
            .iter()
            .all(|field| group["retry"][field].is_null())
        {
            // Many requests wait during an outage, and would otherwise flood the nodes.
            fields.push(("retry.backoff_multiplier", json!(2)));
            fields.push(("retry.max_backoff", json!(duration_text(timeout / 2))));
        }
        if group["node"] == "round-robin" {
            fields.push(("node", json!("leader")));
        }
        changes.extend(
            fields.into_iter().map(|(field, value)| change(&format!("clients.{index}.{field}"), value)),
        );
    }
    Ok(changes)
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

/// Returns a stream for each operation that arrives while a client waits for a lost update. Further streams would only slow the
/// simulation down.
#[allow(clippy::cast_possible_truncation, clippy::cast_precision_loss, clippy::cast_sign_loss)] // The cast saturates.
fn streams(group: &Json, flags: &Flags, rate: f64, timeout: u64) -> u32 {
    let arrivals_per_timeout = (rate * timeout as f64 / 1e6).ceil() as u32;
    let own_count = group["count"].as_u64().map_or(1, |count| count.try_into().unwrap_or(DEFAULT_CLIENTS));
    let most = default_streams(flags.clients.unwrap_or(own_count));
    arrivals_per_timeout.max(1).saturating_mul(TIMEOUTS_PER_UPDATE).min(most)
}
