//! Follows the requests that the end of a run cuts off, which are disproportionately the slow ones.
//!
//! The seed is simulated again for longer, with the same load and without healing. The run itself does not change.

use std::sync::atomic::AtomicBool;

use anachron_history::{History, Record};
use anachron_monitor::metrics::Attempt;
use anachron_sim::{Ending, Environment};
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::observed::Requests;
use crate::workload::workload_records;
use crate::{Experiment, RunResult};

/// Each attempt adds this many times as much time as the previous one.
const GROWTH: u64 = 8;
const MAX_ATTEMPTS: usize = 4;

/// A request may never end, so an attempt is limited to this multiple of the run's steps, plus [`EXTRA_STEPS`].
const STEP_FACTOR: u64 = 4;
const EXTRA_STEPS: u64 = 20_000;

pub(super) struct Continuation {
    pub history: History,
    /// The node that answered each operation, or to which it was last sent.
    pub nodes: Vec<NodeId>,
    pub attempts: Vec<Attempt>,
}

/// Returns a longer run, or `None` if no request was cut off or the run cannot be continued.
pub(super) fn follow(
    experiment: &Experiment,
    result: &RunResult,
    requests: &Requests<'_>,
    interrupted: &AtomicBool,
) -> Option<Continuation> {
    if requests.have_ended() || result.run.ending != Ending::TimeUp || result.panic().is_some() {
        return None;
    }
    let duration = experiment.world.duration;
    let longest = requests.operations.iter().map(|operation| operation.end - operation.arrival).max();
    let mut extra = (2 * longest.unwrap_or(0)).max(duration.0 / GROWTH);
    let mut environment = Environment {
        recovery: None,
        step_limit: STEP_FACTOR * result.run.statistics.steps + EXTRA_STEPS,
        ..experiment.environment(result.seed)
    };
    let mut continued = None;
    for _ in 0..MAX_ATTEMPTS {
        // Timestamps are signed.
        environment.duration = VirtualDuration(duration.0.saturating_add(extra).min(u64::MAX / 2));
        let (run, trace) = experiment.run_metered(&environment, interrupted);
        if !extends(&run.history.records, workload_records(&result.run.history, duration)) {
            break;
        }
        let longer = Continuation { history: run.history, nodes: trace.asked, attempts: trace.attempts };
        let history = &continued.insert(longer).history;
        if run.ending != Ending::TimeUp || Requests::new(experiment, result.seed, history, &[]).have_ended() {
            break;
        }
        extra = extra.saturating_mul(GROWTH);
    }
    continued
}

/// Returns whether a run starts like the original, as that of a nondeterministic node program may not.
fn extends(longer: &[Record], original: &[Record]) -> bool {
    let agrees =
        |(new, old): (&Record, &Record)| new.call == old.call && (old.end.is_none() || new.end == old.end);
    longer.len() >= original.len() && longer.iter().zip(original).all(agrees)
}
