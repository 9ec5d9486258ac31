//! Counts the messages that nodes send while no client needs them.

use anachron_monitor::metrics::IDLE_PERIOD;
use anachron_sim::{Arrivals, Ending, Environment, Workload};
use anachron_vocabulary::VirtualTime;

use super::observed::Observed;
use crate::workload::workload_end;

/// Returns the number of messages in the [`IDLE_PERIOD`] after the last response, if all of that can be simulated. A part of it
/// may fall between two heartbeats.
pub(super) fn messages(run: &Observed<'_>) -> Option<u64> {
    let Observed { experiment, result, interrupted, .. } = run;
    if result.run.step_limit_reached {
        return None;
    }
    if run.requests.period.end + IDLE_PERIOD.0 <= experiment.world.duration.0 {
        return Some(result.trace_metrics.idle_messages);
    }

    let environment = with_idle_period(experiment.environment(result.seed))?;
    let (longer, metrics) = experiment.run_metered(&environment, interrupted);
    let last_response = workload_end(&longer.history, environment.duration);
    let is_whole = last_response + IDLE_PERIOD <= VirtualTime::ZERO + environment.duration;
    (is_whole && longer.ending == Ending::TimeUp).then_some(metrics.idle_messages)
}

/// Lets a run continue after its last arrival. Returns `None` unless operations arrive at a rate, and so never end by themselves.
fn with_idle_period(mut environment: Environment) -> Option<Environment> {
    let end = VirtualTime::ZERO + environment.duration;
    let clients = Arrivals::of_clients(&environment.clients, environment.seed);
    if clients.is_empty() {
        return None;
    }
    for (streams, arrivals) in clients {
        let count = u32::try_from(arrivals.take_while(|&time| time <= end).count()).ok()?;
        for stream in streams {
            if let Workload::Generated(workload) = &mut environment.clients[stream.index()].workload {
                workload.rate.as_mut()?.arrivals = Some(count);
            }
        }
    }

    // The last operations get as long to end as a cluster has to recover.
    let settle = environment.recovery.take().map_or(IDLE_PERIOD, |probes| probes.settle);
    environment.duration = environment.duration + settle + IDLE_PERIOD;
    Some(environment)
}
