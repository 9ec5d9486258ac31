//! Repeats a run without some of its faults, to test the cause of a violation.

use std::sync::atomic::AtomicBool;

use anachron_checker::{Budget, HistoryVerdict, check_within};
use anachron_history::History;
use anachron_sim::{Ending, Fault};
use anachron_trace::NoopObserver;
use anachron_vocabulary::VirtualDuration;

use crate::{Experiment, RunResult};

/// The number of steps that all replays of a run may take together. Time is not a limit, so that a cause is reproducible.
const MAX_STEPS: u64 = 400_000;
/// The cost of checking an operation, in steps.
const STEPS_PER_OPERATION: u64 = 20;
/// The number of configurations that the check of a replay may visit for each object.
const MAX_CONFIGURATIONS: u64 = 50_000;

impl Experiment {
    /// Returns the time at which to stop the replays of a long run whose violation is complete at `violation`, or `None` to repeat it all.
    #[doc(hidden)]
    pub fn replay_end(&self, result: &RunResult, violation: VirtualDuration) -> Option<VirtualDuration> {
        let end = VirtualDuration::millis((violation.0.div_ceil(1_000_000_000) + 1) * 1000);
        (result.run.statistics.steps > MAX_STEPS / 16 && end < self.world.duration).then_some(end)
    }

    /// Returns a function that repeats a run without the faults at the given indices, and checks its history. It returns `None`
    /// once its steps are used up. The replays stop at `end`, if that is given.
    #[doc(hidden)]
    pub fn rerunner(
        &self,
        result: &RunResult,
        end: Option<VirtualDuration>,
    ) -> impl FnMut(&[usize]) -> Option<(History, HistoryVerdict)> {
        let (mut original, run) = (self.environment(result.seed), &result.run);
        // The recovery phase adds nothing to a history but the final reads.
        if run.history.records.iter().all(|record| record.call.0.unsigned_abs() <= original.duration.0) {
            original.afterwards = None;
        }
        if let Some(end) = end {
            (original.duration, original.afterwards) = (end, None);
        }
        // A strategy without an entry may be a recording, which cannot run again.
        let mut steps_left = if self.entry.is_some() { MAX_STEPS } else { 0 };
        move |removed| {
            steps_left = steps_left.checked_sub(1)?;
            let mut environment = original.clone();
            environment.step_limit = environment.step_limit.min(steps_left + 1);
            for &index in removed {
                // The other faults keep their indices, and therefore their random streams.
                environment.faults[index].fault = Fault::Together(Vec::new());
            }
            let run = self.strategy.run_until(&environment, &mut NoopObserver, &AtomicBool::new(false));
            steps_left = steps_left.saturating_sub(
                run.statistics.steps + STEPS_PER_OPERATION * run.history.records.len() as u64,
            );
            if run.ending != Ending::TimeUp {
                return None;
            }
            let budget = &mut Budget::default().configurations(MAX_CONFIGURATIONS);
            let verdict = check_within(&run.history, &self.options, budget).ok()?;
            Some((run.history, verdict))
        }
    }
}
