//! Finds the failures of a run that its history's verdict does not cover, such as a cluster that has stopped responding.

use std::sync::atomic::AtomicBool;

use anachron_history::{History, Record, Timestamp, unanswered_clients};
use anachron_scenario::{Available, Completes, Expectation, ExpectedVerdict, Scenario, Variant};
use anachron_sim::{FinalState, Run};
use anachron_vocabulary::{ClientId, Outcome, Value, VirtualDuration, VirtualTime};

use super::{Evidence, Finding, Unanswered};
use crate::run::Prepare;
use crate::watch::InvariantViolation;
use crate::workload::{declares_silence, requests, response_stats, to_virtual_time};

/// Finds the unanswered clients in a run of `variant`. `prepare` builds the other variants, which run only if some client
/// received no response.
pub fn find_unanswered(
    prepare: Prepare<'_>,
    scenario: &Scenario,
    variant: &Variant,
    history: &History,
) -> Unanswered {
    // A script shows what became of each request.
    if scenario.has_steps() && variant.expect.available.is_empty() {
        return Unanswered::default();
    }
    let expect = &variant.expect;
    let intervals = &expect.available;
    let mut clients =
        if intervals.is_empty() { silenced_by_fix(prepare, scenario, history) } else { Vec::new() };

    let mut is_declared = clients.is_empty() || declares_silence(expect, scenario.duration);
    for interval in
        intervals.iter().filter(|interval| matches!(count_completed(history, interval), Some((0, _))))
    {
        is_declared &= interval.completes == Completes::None;
        clients.extend(operations_in(history, interval).map(|record| record.client));
    }
    anachron_sorted::ascending(&mut clients);
    clients.dedup();
    Unanswered {
        clients: clients.iter().map(|&client| history.client_name(client).to_owned()).collect(),
        is_told: is_declared,
    }
}

/// Returns the clients without a response in `history` that have one in some variant with the anomaly.
fn silenced_by_fix(prepare: Prepare<'_>, scenario: &Scenario, history: &History) -> Vec<ClientId> {
    let end = Timestamp(i64::try_from(scenario.duration.0).unwrap_or(i64::MAX));
    let anomalous =
        scenario.variants.iter().filter(|other| other.expect.verdict == ExpectedVerdict::NotLinearizable);
    if anomalous.clone().next().is_none() {
        return Vec::new();
    }
    let mut clients = unanswered_clients(&requests(history, scenario.duration), end);

    let mut never_answered = clients.clone();
    for other in anomalous {
        if never_answered.is_empty() {
            break;
        }
        let Ok(experiment) = prepare(scenario, other) else { continue };
        let run = experiment.run_unobserved(other.seed, &AtomicBool::new(false));
        let unanswered = unanswered_clients(&requests(&run.history, scenario.duration), end);
        never_answered.retain(|client| unanswered.contains(client));
    }
    clients.retain(|client| !never_answered.contains(client));
    clients
}

/// Returns the operations that the interval's clients called during the interval.
fn operations_in<'h>(history: &'h History, interval: &'h Available) -> impl Iterator<Item = &'h Record> {
    let times = [interval.from, interval.by].map(|time| i64::try_from(time.0).unwrap_or(i64::MAX));
    history.records.iter().filter(move |record| {
        interval.clients.contains(&record.client) && (times[0]..times[1]).contains(&record.call.0)
    })
}

/// Returns how many of the interval's operations completed in time, and their total number.
///
/// Returns `None` if there are no operations, so that an expectation cannot be met vacuously.
pub(crate) fn count_completed(history: &History, interval: &Available) -> Option<(usize, usize)> {
    let deadline = i64::try_from(interval.by.0).unwrap_or(i64::MAX);
    let in_time = |record: &Record| {
        matches!(record.outcome, Outcome::Ok(_)) && record.end.is_some_and(|end| end.0 <= deadline)
    };
    let (mut completed, mut total) = (0, 0);
    for record in operations_in(history, interval) {
        total += 1;
        completed += usize::from(in_time(record));
    }
    (total > 0).then_some((completed, total))
}

/// Returns the failures of a run that its scenario does not expect.
pub fn unexpected_failures(
    run: &Run,
    duration: VirtualDuration,
    violations: Vec<InvariantViolation>,
    expect: &Expectation,
) -> Vec<Finding> {
    let mut failures: Vec<Evidence> = violations.into_iter().map(Evidence::Violation).collect();
    if let Some(since) = silent_since(run, duration).filter(|_| !declares_silence(expect, duration)) {
        failures.push(Evidence::Silent { since });
    }
    let final_state = run.rest.as_ref();
    if expect.progresses != Some(false) {
        if final_state.is_some_and(|final_state| !final_state.progressed) {
            failures.push(Evidence::Stuck);
        }
        if !run.asked.locked_out.is_empty() {
            let names = run.asked.locked_out.iter().map(|&client| run.history.client_name(client).to_owned());
            failures.push(Evidence::LockedOut(names.collect()));
        }
    }
    if expect.converges == Some(true) && final_state.is_some_and(|final_state| !final_state.converged) {
        failures.push(Evidence::Diverged);
    }
    if let Some(final_state) = final_state.filter(|state| state.convergence().is_some()) {
        let lost: Vec<Value> =
            expect.retains.iter().filter(|value| !is_retained(final_state, value)).cloned().collect();
        if !lost.is_empty() {
            failures.push(Evidence::LostValues(lost));
        }
    }
    failures.into_iter().map(Finding::from).collect()
}

/// Returns the time of the last response if later operations received none, unless a final probe showed that
/// the cluster was still available.
///
/// Returns `None` for a run without any response, which is reported as vacuous instead.
pub(crate) fn silent_since(run: &Run, duration: VirtualDuration) -> Option<VirtualTime> {
    let is_unavailable = match (run.asked.progressed_in_trouble, &run.rest) {
        (Some(progressed), _) => !progressed,
        // No fault was active at the end, so the probe after healing is equivalent.
        (None, Some(final_state)) => !final_state.progressed,
        (None, None) => true,
    };
    let stats = is_unavailable.then(|| response_stats(run, duration))?;
    stats.none_since.filter(|_| stats.answered > 0).map(to_virtual_time)
}

/// Returns whether every non-empty replica stores `value`, possibly as one of several siblings. Returns
/// `false` if all replicas are empty.
fn is_retained(final_state: &FinalState, value: &Value) -> bool {
    let contains_value = |stored: &Value| match stored {
        Value::List(siblings) => siblings.contains(value),
        stored => stored == value,
    };
    let mut replicas =
        final_state.contents.iter().flatten().filter(|contents| !contents.is_empty()).peekable();
    replicas.peek().is_some()
        && replicas.all(|stored| stored.iter().any(|(_, stored)| contains_value(stored)))
}
