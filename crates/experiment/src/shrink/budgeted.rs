//! Shrinks the run of a node program, which can afford only dozens of candidates.
//!
//! The passes are those of any other run, but the cuts that save the most time come first, and each candidate ends at the failure.
//! The budget is counted in simulated time, so the result does not depend on the machine.
//!
//! The search stops once its unsuccessful candidates have simulated about 10 times as much as the failing run, or 30 times while
//! more than 20 operations are left. An interrupt saves the smallest scenario so far.

use anachron_scenario::{Scenario, parse_duration};
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::passes::{keep_counterexample, remove_chunks, remove_faults, remove_nodes, without_operations};
use super::search::Search;
use super::{Scope, edit};

/// The number of operations that a result should not exceed.
const READABLE_OPERATIONS: usize = 20;

/// The budget for candidates that do not fail, as a multiple of the original run's cost.
const BUDGET: u64 = 10;

/// The budget while more than [`READABLE_OPERATIONS`] are left.
const EXTENDED_BUDGET: u64 = 30;

/// The limit on runs for which these budgets are meant. A multiple of it multiplies them.
const USUAL_RUNS: u64 = 1_000;

/// The simulated time that costs about as much as starting the processes.
const START_COST: VirtualDuration = VirtualDuration::secs(3);

/// The time by which a candidate may fail later than the run that it is derived from.
const SLACK: VirtualDuration = VirtualDuration::millis(100);

/// The number of further seeds for a cut that leaves few operations. Slow runs get a sixteenth of them.
const OTHER_SEEDS: u64 = 32;

/// Estimates the cost of a run, as a simulated time in nanoseconds.
pub(super) fn cost(scenario: &Scenario) -> u64 {
    let option = |name| scenario.variants[0].strategy.options.get(name);
    let speed = option("clock_speed").and_then(serde_json::Value::as_u64).unwrap_or(1);
    let warm_up = option("warm_up").and_then(|time| parse_duration(time.as_str()?).ok()).unwrap_or_default();
    let recovery = if scenario.recovery.heal { scenario.recovery.settle } else { VirtualDuration::ZERO };
    (START_COST + warm_up + (scenario.duration + recovery).saturating_mul(speed)).0
}

pub(super) fn run(search: &mut Search<'_>, scope: Scope) {
    let original_cost = cost(&search.best).saturating_mul((search.max_runs / USUAL_RUNS).max(1));
    search.budget = Some(original_cost.saturating_mul(EXTENDED_BUDGET));
    let is_timeless = scope == Scope::Everything && search.is_safety_violation();
    let shorten = |search: &mut Search<'_>| {
        if is_timeless {
            end_at_failure(search);
        }
    };
    shorten(search);
    // Scripting a run's random events may have changed its timing.
    if search.evidence.is_none()
        && search.try_candidates(1, 2 * OTHER_SEEDS, &|best, _| Some(best.clone())).is_none()
    {
        return;
    }

    keep_counterexample(search, 0);
    let mut chunks = 2;
    while !is_readable(search) && chunks < 2 * edit::operation_count(&search.best) && !search.should_stop() {
        // Removing an operation changes the timing of all later events, so a rare failure needs several seeds.
        keep_last_operations(search, if chunks > 2 { OTHER_SEEDS } else { 0 });
        if !is_readable(search) {
            remove_chunks(search, 0, 2 * chunks, edit::operation_count, without_operations);
        }
        shorten(search);
        if !is_readable(search) {
            remove_faults(search, 0, chunks);
            keep_counterexample(search, OTHER_SEEDS);
        }
        chunks *= 2;
    }

    if is_readable(search) {
        search.budget = Some(original_cost.saturating_mul(BUDGET));
    }
    // Fewer faults make the failure less sensitive to timing, so the large cuts among them come before single operations.
    remove_faults(search, 0, 2);
    while !search.should_stop() {
        let before = search.best.clone();
        keep_counterexample(search, 0);
        remove_chunks(search, 0, usize::MAX, edit::operation_count, without_operations);
        shorten(search);
        remove_faults(search, 0, usize::MAX);
        // A workload's checker may cite more operations than it needs.
        remove_chunks(search, 0, usize::MAX, edit::operation_count, |best, removed, shown| {
            without_operations(best, removed, &[]).filter(|_| shown.len() > 2)
        });
        remove_nodes(search, 0);
        if search.best == before {
            break;
        }
    }
}

fn is_readable(search: &Search<'_>) -> bool {
    edit::operation_count(&search.best) <= READABLE_OPERATIONS
}

/// Tries ending the scenario soon after the failure, without a recovery.
fn end_at_failure(search: &mut Search<'_>) {
    let evidence = search.evidence.as_ref().unwrap_or(search.original);
    let Some(failed_at) =
        evidence.symptoms().map(|finding| finding.at).max().filter(|&at| at > VirtualTime::ZERO)
    else {
        return;
    };
    let end = VirtualTime((failed_at + SLACK).0.next_multiple_of(SLACK.0));
    search.try_candidates(2, 0, &|best, index| {
        // Only the final reads have shown the failure.
        if failed_at.0 > best.duration.0 {
            return None;
        }
        // Trimming may change the timing of earlier events, whereas omitting only the recovery does not.
        let trimmed = if index == 0 { edit::trim_end(best, end) } else { None };
        let mut shorter = trimmed.unwrap_or_else(|| best.clone());
        shorter.recovery.heal = false;
        (shorter != *best).then_some(shorter)
    });
}

/// Tries keeping the counterexample and the operations on its keys: only the latest of them, and then all.
fn keep_last_operations(search: &mut Search<'_>, other_seeds: u64) {
    let counterexample = search.counterexample();
    search.try_candidates(2, other_seeds, &|best, index| {
        let mut operations: Vec<_> =
            edit::operations(best).map(|(place, scripted)| (scripted.at, scripted.key, place)).collect();
        let shown = operations.iter().filter(|(.., place)| counterexample.contains(place));
        let keys: Vec<_> = shown.map(|&(_, key, _)| key).collect();
        operations.retain(|(_, key, place)| {
            (keys.is_empty() || keys.contains(key)) && !counterexample.contains(place)
        });
        anachron_sorted::by_key(&mut operations, |&(at, ..)| std::cmp::Reverse(at));
        if index == 0 {
            operations.truncate(READABLE_OPERATIONS.saturating_sub(counterexample.len()));
        }

        let keep = |client, index| {
            counterexample.contains(&(client, index))
                || operations.iter().any(|&(.., place)| place == (client, index))
        };
        edit::with_operations(best, &keep)
            .filter(|smaller| edit::operation_count(smaller) < edit::operation_count(best))
    });
}
