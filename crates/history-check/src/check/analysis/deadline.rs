//! One deadline for all the work on a history: the verdict, its explanation, hints and weaker levels.
//!
//! The verdict may use the entire budget, or three quarters of it if weaker levels follow. Every later phase
//! gets a share of what is left, so a slow phase cannot starve the next one. A phase that is cut short is
//! recorded, and [`Deadline::note`] reports it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anachron_budget::check::{Limits, check_history};
use anachron_budget::clock::Instant;
use anachron_budget::runs::{Holds, first_violation};
use anachron_checker::explain::{AnomalyKind, Explanation, explain_within};
use anachron_checker::{
    Budget, CheckOptions, HistoryVerdict, Objects, VerdictKind, extent_among, extent_within,
};
use anachron_history::History;

use crate::check::{Setting, Syntax};
use crate::stream::memory::can_copy;

/// The time limit for a group of checks that the user did not request, such as all hints.
const OPTIONAL_CHECKS_TIME: Duration = Duration::from_secs(2);

/// The budget is divided by this number to give the grace period. The explanation may overrun the budget by
/// the grace period, so that a violation found late is still explained.
const GRACE_DIVISOR: u32 = 20;

/// An estimate of the time to normalize a history, print its result and exit, per operation, on a 2 GHz processor.
const OUTPUT_TIME_PER_OPERATION: Duration = Duration::from_nanos(800);

/// Work is abandoned when it is this far past the budget, which leaves time to print the result within 110%.
const OVERRUN_PERCENT: u32 = 7;

/// The time allowed for a search to stop and free its memory. For a small budget, it is reduced to a quarter
/// of the budget, but not below [`MIN_STOPPING_TIME`].
const STOPPING_TIME: Duration = Duration::from_millis(70);

/// Enough time to start a thread and decide a trivial history, however small the budget.
const MIN_STOPPING_TIME: Duration = Duration::from_millis(10);

/// Splits a budget into the time until work is asked to stop, and the margin after which it is abandoned.
///
/// For a budget of 20 ms or more, the sum is at most 107% of it. If a search needs more than 7% to stop, it is asked to
/// stop before the budget ends.
fn split_budget(budget: Duration) -> (Duration, Duration) {
    let overrun = budget / 100 * OVERRUN_PERCENT;
    let margin = (budget / 4).clamp(MIN_STOPPING_TIME, STOPPING_TIME).max(overrun);
    (budget.saturating_sub(margin.saturating_sub(overrun)).max(budget / 2), margin)
}

/// Returns the CPU time of the process, if the platform reports it. On a busy machine, work may miss its
/// deadline merely because it was not scheduled.
fn cpu_time() -> Option<Duration> {
    #[cfg(unix)]
    return rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime).try_into().ok();
    #[cfg(not(unix))]
    None
}

/// The time left for one history.
#[derive(Debug)]
pub struct Deadline<'a> {
    start: Instant,
    limits: Limits,
    /// How long after the deadline supervised work is abandoned.
    margin: Duration,
    interrupt: &'a AtomicBool,
    /// The phases that ran out of time.
    cut_short: Mutex<Vec<&'static str>>,
}

impl<'a> Deadline<'a> {
    /// Starts the clock. The deadline also passes when `interrupt` is set.
    pub fn start(limits: Limits, interrupt: &'a AtomicBool) -> Self {
        Self { start: Instant::now(), limits, margin: Duration::ZERO, interrupt, cut_short: Mutex::default() }
    }

    /// Starts the clock for work that is abandoned if it overruns. Up to a fifth of the time is reserved for printing the
    /// result of a large history.
    pub(crate) fn supervised(limits: Limits, interrupt: &'a AtomicBool, history: &History) -> Self {
        let Some(time) = limits.time else { return Self::start(limits, interrupt) };
        let output = OUTPUT_TIME_PER_OPERATION * u32::try_from(history.records.len()).unwrap_or(u32::MAX);
        let (time, margin) = split_budget(time.saturating_sub(output.min(time / 5)));
        Self { margin, ..Self::start(Limits { time: Some(time), ..limits }, interrupt) }
    }

    /// Returns a deadline with the time that is left after a simulation, but at least the grace period. The
    /// simulation cannot be timed separately from its check, so it may have used up the budget.
    #[must_use]
    pub fn after_simulation(&self) -> Self {
        Self::start(Limits { time: Some(self.remaining().max(self.grace())), ..self.limits }, self.interrupt)
    }

    fn budget(&self) -> Duration {
        self.limits.time.unwrap_or(Duration::MAX)
    }

    fn grace(&self) -> Duration {
        self.budget() / GRACE_DIVISOR
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    pub(crate) fn remaining(&self) -> Duration {
        self.budget().saturating_sub(self.elapsed())
    }

    /// Returns whether the interrupt is set.
    pub fn is_interrupted(&self) -> bool {
        self.interrupt.load(Ordering::Relaxed)
    }

    /// Returns whether the budget is used up or the interrupt is set.
    pub fn has_passed(&self) -> bool {
        self.is_interrupted() || self.remaining().is_zero()
    }

    pub(crate) fn memory(&self) -> usize {
        self.limits.memory
    }

    /// Returns the limits for the verdict. If weaker levels follow, a quarter of the time is reserved for them.
    pub fn verdict_limits(&self, levels_follow: bool) -> Limits {
        let reserved = if levels_follow { self.remaining() / 4 } else { Duration::ZERO };
        Limits { time: self.limits.time.map(|_| self.remaining().saturating_sub(reserved)), ..self.limits }
    }

    /// Returns successive timeouts for waiting on work that should stop at the deadline. When the iterator
    /// ends, the work has overrun: the margin has elapsed in both wall-clock time and CPU time.
    pub(crate) fn wait_timeouts(&self) -> impl Iterator<Item = Duration> {
        let mut cpu_at_deadline = None;
        std::iter::from_fn(move || {
            if !self.remaining().is_zero() {
                return Some(self.remaining());
            }
            let (overrun, cpu) = (self.elapsed().saturating_sub(self.budget()), cpu_time());
            let used = cpu
                .zip(*cpu_at_deadline.get_or_insert(cpu))
                .map_or(overrun, |(now, then)| now.saturating_sub(then));
            self.margin.checked_sub(overrun.min(used)).map(|left| left.max(Duration::from_millis(1)))
        })
    }

    /// Records that a phase ran out of time.
    pub(crate) fn record_timeout(&self, phase: &'static str) {
        let mut phases = self.cut_short.lock().unwrap_or_else(PoisonError::into_inner);
        if !phases.contains(&phase) {
            phases.push(phase);
        }
    }

    /// Records that minimization was cut short, if the time in `limits` has run out and the first counterexample is not
    /// minimal.
    pub(crate) fn record_minimization_timeout(
        &self,
        history: &History,
        verdict: &HistoryVerdict,
        limits: Limits,
    ) {
        let is_late = limits.time.is_some_and(|time| self.elapsed() >= time);
        if is_late
            && verdict.first_violation(history).is_some_and(|(_, counterexample)| !counterexample.minimal)
        {
            self.record_timeout("minimizing the counterexample");
        }
    }

    /// Runs `work` with all the time that is left. No timeout is recorded, because `work` itself reports what
    /// it left undecided.
    pub fn with_remaining<T>(&self, work: impl FnOnce(&mut Budget<'_>) -> T) -> T {
        work(&mut Budget::with_stop(&mut || self.has_passed()).memory(self.limits.memory))
    }

    /// Runs `work` with a budget that ends after `time` or on an interrupt. Returns its result and whether it was
    /// stopped, in which case a timeout is recorded for `phase`.
    fn run<T>(
        &self,
        phase: &'static str,
        time: Duration,
        work: impl FnOnce(&mut Budget<'_>) -> T,
    ) -> (T, bool) {
        let (start, mut stopped) = (Instant::now(), false);
        let mut stop = || {
            stopped = stopped || self.is_interrupted() || start.elapsed() >= time;
            stopped
        };
        let result = work(&mut Budget::with_stop(&mut stop).memory(self.limits.memory));
        if stopped {
            self.record_timeout(phase);
        }
        (result, stopped)
    }

    /// Explains a violation. Also returns whether time ran out before the anomaly was identified.
    pub(crate) fn explain(
        &self,
        explain: impl FnOnce(&mut Budget<'_>) -> Option<Explanation>,
    ) -> (Option<Explanation>, bool) {
        let time = (self.remaining() / 2).saturating_add(self.grace());
        let (explanation, stopped) = self.run("explaining the violation", time, explain);
        let is_unclassified = stopped
            && explanation.as_ref().is_some_and(|explanation| explanation.kind == AnomalyKind::NoOrder);
        (explanation, is_unclassified)
    }

    /// Adds the violation's extent (the number of anomalous results) to an explanation, in at most about `steps` steps and
    /// within the checker's fixed limits. If `steps` is `None`, only time and memory limit the count.
    pub(crate) fn add_extent(
        &self,
        explanation: Explanation,
        history: &History,
        violated: Option<&Objects<'_>>,
        options: &CheckOptions,
        verdict: &HistoryVerdict,
        steps: impl Into<Option<u64>>,
    ) -> Explanation {
        // Counting takes about as much memory as the history.
        if !can_copy(history, self.memory()) {
            return explanation;
        }
        let (extent, _) = self.run("counting the anomalous results", self.remaining() / 2, |budget| {
            match steps.into() {
                Some(steps) => budget.configurations = steps,
                None => budget.set_exhaustive(true),
            }
            match violated {
                Some(violated) => extent_among(violated, options, verdict, budget),
                None => extent_within(history, options, verdict, budget),
            }
        });
        let mut explanation = explanation;
        explanation.extent = extent;
        explanation
    }

    /// Explains the violation in a simulated run, and counts its anomalous results. Call [`note`](Self::note) afterwards.
    pub fn explain_run(
        &self,
        experiment: &impl Holds<CheckOptions>,
        result: &(impl Holds<History> + Holds<HistoryVerdict>),
    ) -> Option<Explanation> {
        let history: &History = result.held();
        let verdict: &HistoryVerdict = result.held();
        let options = experiment.held();
        let (explanation, _) = self.explain(|budget| {
            let (subject, counterexample) = first_violation(history, options, verdict)?;
            explain_within(&subject, counterexample, budget)
        });
        Some(self.add_extent(explanation?, history, None, options, verdict, u64::MAX))
    }

    /// Allots half of the remaining time, up to [`OPTIONAL_CHECKS_TIME`], to a group of optional checks. `phase`
    /// completes the phrase "time ran out while".
    pub(crate) fn optional_checks(&self, phase: &'static str) -> OptionalChecks<'_> {
        let share = self.remaining() / 2;
        let end = Instant::now() + share.min(OPTIONAL_CHECKS_TIME);
        OptionalChecks { deadline: self, end, phase: (share < OPTIONAL_CHECKS_TIME).then_some(phase) }
    }

    /// Returns a note that lists the phases that ran out of time, or `None` if none did or the check was interrupted.
    pub fn note(&self, syntax: Syntax) -> Option<String> {
        let phases = self.cut_short.lock().unwrap_or_else(PoisonError::into_inner);
        let (last, others) = phases.split_last().filter(|_| !self.is_interrupted())?;
        let joined =
            if others.is_empty() { (*last).to_owned() } else { format!("{} and {last}", others.join(", ")) };
        Some(format!(
            "time ran out while {joined}. The verdict is not affected; a larger {} may give more detail",
            syntax.quote(Setting::Budget, "")
        ))
    }
}

/// A time limit shared by a group of optional checks, each of which rechecks a modified version of the history.
pub(crate) struct OptionalChecks<'a> {
    deadline: &'a Deadline<'a>,
    end: Instant,
    /// The phase to report if time runs out, or `None` if a larger budget would not give it more time.
    phase: Option<&'static str>,
}

impl OptionalChecks<'_> {
    /// Returns the time left, or `None` if there is none or the check was interrupted. If time has run out and a larger
    /// budget would help, also records the timeout.
    pub(crate) fn remaining(&self) -> Option<Duration> {
        let left = self.end.saturating_duration_since(Instant::now());
        if left.is_zero()
            && let Some(phase) = self.phase
        {
            self.deadline.record_timeout(phase);
        }
        (!left.is_zero() && !self.deadline.is_interrupted()).then_some(left)
    }

    /// Returns `history` if there is time and memory to check a modified copy of it.
    pub(crate) fn copyable<'h>(&self, history: &'h History) -> Option<&'h History> {
        self.remaining()?;
        can_copy(history, self.deadline.memory()).then_some(history)
    }

    /// Runs `work` with the time that is left.
    pub(crate) fn run<T>(&self, work: impl FnOnce(&mut Budget<'_>) -> T) -> T {
        let mut stop = || self.remaining().is_none();
        work(&mut Budget::with_stop(&mut stop).memory(self.deadline.memory()))
    }

    /// Checks a history. Returns `None` if it is invalid or undecided, or if time ran out while checking a violation.
    pub(crate) fn check(&self, history: &History, options: &CheckOptions) -> Option<HistoryVerdict> {
        let limits = Limits { time: Some(self.remaining()?), ..self.deadline.limits };
        let verdict = check_history(history, options, limits, self.deadline.interrupt).ok()?;
        // Discard a violation if time ran out, because its counterexample may not belong to the first violation.
        (verdict.kind() == VerdictKind::Linearizable
            || self.remaining().is_some() && verdict.kind() == VerdictKind::NotLinearizable)
            .then_some(verdict)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_is_abandoned_within_107_percent_of_budget() {
        for budget in (20..3_000).map(Duration::from_millis) {
            let (work, margin) = split_budget(budget);
            assert!(work + margin <= budget * 107 / 100, "{budget:?}: {work:?} + {margin:?}");
            assert!(work >= budget / 2 && margin >= MIN_STOPPING_TIME, "{budget:?}: {work:?} + {margin:?}");
        }
    }

    #[test]
    fn large_budget_is_not_reduced() {
        for budget in [Duration::from_secs(1), Duration::from_mins(1), Duration::MAX] {
            assert_eq!(split_budget(budget).0, budget);
        }
    }
}
