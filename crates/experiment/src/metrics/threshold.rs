//! Chooses the default length from which a wait counts as unavailability.
//!
//! It must exceed the waits of a healthy system, and must not depend on the faults or the seeds that are measured. It therefore comes
//! from one run without faults.

use std::sync::atomic::{AtomicBool, Ordering};

use anachron_sim::{Environment, Fault, Link};
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::clients::latencies;
use super::observed::Requests;
use super::scope::Group;
use super::waits::Waits;
use crate::Experiment;

/// The threshold is a multiple of this, so that similar scenarios get the same one.
const RESOLUTION: VirtualDuration = VirtualDuration::millis(100);
const MAX_STEPS: u64 = 1_000_000;

/// Returns a threshold, in nanoseconds, that suits each of these groups.
pub(super) fn calibrate(experiment: &Experiment, groups: &[&Group], interrupted: &AtomicBool) -> u64 {
    let cache = (groups == [&Group::All]).then_some(&experiment.measurement.default_max_wait);
    if let Some(&threshold) = cache.and_then(|cache| cache.get()) {
        return threshold;
    }
    let (run, trace) = experiment.run_metered(&without_faults(&experiment.world), interrupted);
    let requests = Requests::new(experiment, 0, &run.history, &trace.asked);
    let longest = groups.iter().map(|group| healthy_wait(&requests, group, experiment.world.duration)).max();
    let threshold = (longest.unwrap_or(0) + 1).next_multiple_of(RESOLUTION.0);
    match cache {
        Some(cache) if !interrupted.load(Ordering::Relaxed) => *cache.get_or_init(|| threshold),
        _ => threshold,
    }
}

fn without_faults(environment: &Environment) -> Environment {
    let mut healthy = Environment {
        seed: 0,
        step_limit: MAX_STEPS,
        operator: Vec::new(),
        recovery: None,
        ..environment.clone()
    };
    // A node that is always busy has a processing time, not a fault.
    healthy.faults.retain(|scheduled| {
        let is_busy = scheduled.fault.parts().iter().all(|part| matches!(part, Fault::Busy { .. }));
        is_busy && scheduled.at == VirtualTime::ZERO && scheduled.until.is_none()
    });
    let overrides = healthy.link_overrides.iter_mut().map(|special| &mut special.link);
    for link in overrides.chain([&mut healthy.network, &mut healthy.client_network]) {
        link.drop = Link::reliable(link.latency.clone()).drop;
    }
    healthy
}

/// Returns a length that the waits of a group hardly ever reach without a fault.
fn healthy_wait(requests: &Requests<'_>, group: &Group, duration: VirtualDuration) -> u64 {
    let operations: Vec<_> = requests
        .operations
        .iter()
        .filter(|operation| operation.is_ok() && group.contains(operation))
        .collect();
    let waits = Waits::new(&operations, duration).intervals;
    // The first half includes the start of the cluster, such as its first election.
    let lengths = waits[waits.len().div_ceil(2)..].iter().map(|wait| wait.end - wait.start).collect();
    // After a stall, concurrent requests advance in step, so their responses come in batches up to one message delay apart.
    let latency =
        latencies(operations.into_iter()).into_iter().map(|(_, values)| percentile(values, 5)).max();
    (2 * percentile(lengths, 99)).max(latency.unwrap_or(0) / 2)
}

fn percentile(mut values: Vec<u64>, percent: usize) -> u64 {
    values.sort_unstable();
    values.get(values.len() * percent / 100).copied().unwrap_or(0)
}
