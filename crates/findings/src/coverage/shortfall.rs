//! Reports the random faults that a plan asks for, but that its runs do not get.
//!
//! A limit is meant to remove some faults, so they are only counted. There is a warning if the result is another fault model than
//! the one that the file describes. A plan with `omit` varies its faults on purpose, and describes none.

use anachron_environment::{FaultType, MAX_FAULTS, RandomEntry, RecurringFault, Scope, Shortfall};
use serde::{Deserialize, Serialize};

/// The fraction of its rate below which an entry gets a warning.
const MIN_RATE: f64 = 0.75;

/// The sum of an entry's [`Shortfall`]s.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Shortfalls {
    /// The number of faults that a limit has removed, in whole or in part.
    pub(super) limited: u64,
    /// The number of runs in which that happened to a fault that [is unbounded](is_unbounded).
    distorted_runs: u64,
    /// The number of runs that reached the maximum number of faults.
    truncated_runs: u64,
}

impl Shortfalls {
    pub(super) fn of_run(Shortfall { limited, is_truncated }: Shortfall, is_unbounded: bool) -> Self {
        Self {
            limited,
            distorted_runs: (is_unbounded && limited > 0).into(),
            truncated_runs: is_truncated.into(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.limited += other.limited;
        self.distorted_runs += other.distorted_runs;
        self.truncated_runs += other.truncated_runs;
    }

    /// Returns the problem and its remedy, if there is one.
    pub(super) fn defect(&self) -> Option<(String, String)> {
        if self.truncated_runs > 0 {
            let problem = format!("stopped early, because a run has at most {MAX_FAULTS} random faults");
            Some((problem, "make faults rarer, or reduce `duration` and run more seeds".to_owned()))
        } else if self.distorted_runs > 0 {
            let problem = format!(
                "spared some nodes in {} of its occurrences, because of the plan's limits",
                self.limited
            );
            Some((
                problem,
                "set `fault_plan.max_down` and `fault_plan.max_crashed` to the number of nodes, if the strategy \
                 tolerates that; one that keeps its log in memory does not".to_owned(),
            ))
        } else {
            None
        }
    }
}

fn fault_model(entry: &RandomEntry) -> Option<&RecurringFault> {
    match entry {
        RandomEntry::Recurring(fault) if fault.omit.is_none() => Some(fault),
        _ => None,
    }
}

/// Returns whether a limit would defeat the purpose of an entry.
pub(super) fn is_unbounded(entry: &RandomEntry) -> bool {
    fault_model(entry).is_some_and(RecurringFault::is_unbounded)
}

/// Returns the problem and its remedy, if an entry's faults last too long to occur as often as it says.
pub(super) fn unreachable_rate(entry: &RandomEntry) -> Option<(String, String)> {
    let fault = fault_model(entry)?;
    let rate = fault.reachable_rate();
    if rate >= MIN_RATE {
        return None;
    }
    let share = if rate < 0.01 { "under 1%".to_owned() } else { format!("about {:.0}%", 100.0 * rate) };
    let problem = format!(
        "reaches only {share} of its rate, because each occurrence waits for the previous one to end"
    );
    let remedy = "replace `every` with `uptime`, the time between faults";
    let independent = FaultType::find(fault.kind.name())?.scopes.iter().find(|scope| scope.is_independent());
    Some(match (fault.scope, independent) {
        (Scope::Any, Some(scope)) => (
            problem,
            format!("{remedy}; for faults that overlap, also move it from `kinds` to `{}`", scope.field()),
        ),
        _ => (problem, remedy.to_owned()),
    })
}
