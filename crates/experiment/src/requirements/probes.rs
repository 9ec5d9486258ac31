//! The clients that test whether a cluster has recovered from its faults, and the time that they get.

use anachron_history::History;
use anachron_sim::{Environment, Workload};
use anachron_vocabulary::{Outcome, VirtualDuration, VirtualTime};

/// The name prefixes of the clients that send requests after healing. Each name ends with a number.
pub(crate) const PROBE_CLIENTS: [&str; 3] = ["late", "last", "still"];

/// The additional time that [`with_longer_recovery`] gives a cluster.
pub(crate) const EXTRA_RECOVERY: VirtualDuration = VirtualDuration::secs(10);

/// The additional time that the last probes of a drawn scenario get.
pub(crate) const PROBE_PERIOD: VirtualDuration = VirtualDuration::secs(5);

pub(crate) fn is_probe_client(name: &str) -> bool {
    PROBE_CLIENTS.iter().any(|prefix| name.starts_with(prefix))
}

/// Describes each unsuccessful operation of the probe clients, which send their requests after healing.
pub fn incomplete_after_healing(history: &History) -> Vec<String> {
    let incomplete = history.records.iter().filter(|record| {
        is_probe_client(history.client_name(record.client)) && !matches!(record.outcome, Outcome::Ok(_))
    });
    incomplete
        .map(|record| format!("{} by {}", record.operation.name(), history.client_name(record.client)))
        .collect()
}

/// Returns an environment in which the probes and the pending operations have as long as in any retry.
pub(crate) fn with_longer_deadlines(
    environment: Environment,
    faults_end: VirtualTime,
    time_scale: u64,
) -> Environment {
    let mut longer = with_longer_recovery(environment, faults_end, EXTRA_RECOVERY.saturating_mul(time_scale));
    longer.duration = longer.duration + PROBE_PERIOD.saturating_mul(time_scale);
    longer
}

/// Returns an environment that has the same faults until `faults_end`, but postpones all later probes, faults and
/// operator actions by `extra`.
pub(crate) fn with_longer_recovery(
    mut environment: Environment,
    faults_end: VirtualTime,
    extra: VirtualDuration,
) -> Environment {
    environment.duration = VirtualDuration(environment.duration.0 + extra.0);
    let postpone = |time: &mut VirtualTime| {
        if *time > faults_end {
            *time += extra;
        }
    };
    for fault in environment.faults.iter_mut().filter(|fault| fault.at > faults_end) {
        postpone(&mut fault.at);
        fault.until.iter_mut().for_each(postpone);
    }
    for action in &mut environment.operator {
        postpone(&mut action.at);
    }
    for client in &mut environment.clients {
        let Workload::Script(operations) = &mut client.workload else { continue };
        for operation in operations {
            postpone(&mut operation.at);
        }
    }
    environment
}
