//! Decides whether another strategy fixes a script's violation, so that the terminal and the browser suggest the same one, and
//! says what the fix changes.
//!
//! Raft passes `lecture-3-leadership` only because a follower refuses the read. ABD serves the read, and so is the fix.

use anachron_checker::VerdictKind;
use anachron_experiment::RunResult;
use anachron_experiment::assess::AssessedRun;
use anachron_history::{History, Record, Timestamp};
use anachron_report::script::StepAccount;
use anachron_scenario::Script;
use anachron_trace::Idle;
use anachron_vocabulary::{Outcome, VirtualTime};

use crate::{ScenarioRun, node_names};

/// Returns whether `other`, the history of another run of the same script, has the results that the script asks for: the operation
/// that went wrong in `run` succeeds, and no read fails. If no single operation is at fault, all that succeeded in `run` must succeed.
///
/// A history can be linearizable merely because it lacks those results.
pub fn is_answered_in(run: &ScenarioRun<'_>, other: &History) -> bool {
    let wrong = run.report_input(&node_names(&run.scenario.cluster)).marks().wrong;
    run.trial.run.history.iter().all(|(id, record)| {
        let is_required = wrong.map_or(matches!(record.outcome, Outcome::Ok(_)), |wrong| wrong == id);
        match counterpart(other, record).map(|other| &other.outcome) {
            Some(Outcome::Ok(_)) => true,
            Some(Outcome::Failed) if record.operation.is_read() => false,
            _ => !is_required,
        }
    })
}

/// Returns whether another run passes, and has the results that the script asks for.
pub(crate) fn is_fixed_by(run: &ScenarioRun<'_>, other: &RunResult) -> bool {
    has_passed(other) && is_answered_in(run, &other.run.history)
}

pub(crate) fn has_passed(run: &RunResult) -> bool {
    run.verdict_kind() == VerdictKind::Linearizable && run.failures().is_empty()
}

/// What a fix changes, as far as the two runs show it.
pub struct Fix {
    /// How the operations of the counterexample differ.
    pub takeaway: String,
    /// Sentences about the steps that have no result or no effect.
    pub details: Vec<String>,
    /// The numbers of the steps that the fix is meant to leave without a result or an effect, such as one that skews a clock which
    /// is never read. They get no warning.
    pub intended_steps: Vec<usize>,
}

impl Fix {
    /// Compares the `original` run of a script with an `other` one, whose steps have the given accounts. Returns `None` if the other
    /// run is no fix, or if the operations of the counterexample do not show what it changes.
    pub fn new(
        original: &ScenarioRun<'_>,
        other: &AssessedRun,
        script: &Script,
        accounts: &[StepAccount],
    ) -> Option<Self> {
        if !is_fixed_by(original, &other.result) {
            return None;
        }
        let after = &other.result.run.history;
        let takeaway = describe_difference(original, after, script, accounts)?;

        let ignored_clocks = steps_with_unread_clocks(other, script);
        let mut details: Vec<String> =
            after.records.iter().filter_map(|record| describe_abandonment(script, after, record)).collect();
        details.extend(ignored_clocks.iter().map(|number| {
            format!("The skew of step {number} has no effect, because the node does not read its wall clock after it.")
        }));
        Some(Self { takeaway, details, intended_steps: ignored_clocks })
    }

    /// Like [`new`](Self::new), for an `other` run that passes because the operation that went wrong has no result.
    pub fn without_result(
        original: &ScenarioRun<'_>,
        other: &AssessedRun,
        script: &Script,
        accounts: &[StepAccount],
    ) -> Option<Self> {
        let wrong = original.trial.run.history.record(original.report_input(&[]).marks().wrong?);
        let outcome = &counterpart(&other.result.run.history, wrong)?.outcome;
        if !has_passed(&other.result) || matches!(outcome, Outcome::Ok(_)) {
            return None;
        }
        let number = step_at(script, wrong.call);
        let takeaway = format!(
            "The fix: step {number}, whose result was the violation, now {}. The client gets no result instead of a wrong one, \
             so the price is availability.",
            accounts[number - 1].result
        );
        Some(Self { takeaway, details: Vec::new(), intended_steps: vec![number] })
    }
}

/// Describes how the operations of the original counterexample differ in the history `after` a fix. The histories do not show why
/// they differ, so the text gives no reason.
fn describe_difference(
    original: &ScenarioRun<'_>,
    after: &History,
    script: &Script,
    accounts: &[StepAccount],
) -> Option<String> {
    let marks = original.report_input(&[]).marks();
    let before = &original.trial.run.history;
    let wrong = before.record(marks.wrong?);
    let number = step_at(script, wrong.call);
    let result = &accounts[number - 1].result;

    // The counterexample needs its earlier updates to succeed before the wrong operation. Find them in the new history.
    let earlier = marks.numbered.iter().map(|&id| before.record(id)).filter(|record| record.precedes(wrong));
    let updates =
        earlier.filter_map(|record| counterpart(after, record)).filter(|record| !record.operation.is_read());

    // A refused update has a response, so it does not count as unfinished.
    let unfinished = name_steps(script, updates.clone().filter(|record| !record.precedes(wrong)));
    if !unfinished.is_empty() {
        return Some(format!(
            "The fix: before step {number}, no client is told that {} has succeeded, and an operation without a response may or may \
             not have taken effect. Step {number} {result}, which is correct in this run.",
            unfinished.join(" or ")
        ));
    }

    if counterpart(after, wrong).is_none_or(|record| record.outcome != wrong.outcome) {
        return Some(format!("The fix: step {number}, whose result was the violation, now {result}."));
    }

    // The result is the same as before, and is correct because an update has been refused.
    let refused = name_steps(script, updates.filter(|record| record.outcome == Outcome::Failed));
    (!refused.is_empty()).then(|| {
        format!(
            "The fix: the strategy refuses {}. Step {number} {result}, which is correct in this run.",
            refused.join(" and ")
        )
    })
}

/// Names the step that has called each operation, such as `step 2`.
fn name_steps<'a>(script: &Script, operations: impl Iterator<Item = &'a Record>) -> Vec<String> {
    operations.map(|record| format!("step {}", step_at(script, record.call))).collect()
}

/// Returns the numbers of the steps that change a wall clock which its node does not read afterwards.
fn steps_with_unread_clocks(run: &AssessedRun, script: &Script) -> Vec<usize> {
    let times = run.observed.account.times_of_idle_faults(Idle::WallClockUnread);
    times.into_iter().map(|time| step_at(script, Timestamp(time.0.cast_signed()))).collect()
}

/// Returns the operation of another run that the same step has called. A step has the same time in every run.
pub(crate) fn counterpart<'a>(history: &'a History, record: &Record) -> Option<&'a Record> {
    history.records.iter().find(|other| (other.client, other.call) == (record.client, record.call))
}

/// Returns the number of the step that is in progress at a time. The first step has the number 1.
fn step_at(script: &Script, time: Timestamp) -> usize {
    script.step_at(VirtualTime(time.0.unsigned_abs()))
}

/// Returns a sentence about an operation that its client gives up in order to start the next one, or `None` for any other operation.
fn describe_abandonment(script: &Script, history: &History, record: &Record) -> Option<String> {
    let next = history.records.iter().find(|next| next.client == record.client && next.call > record.call)?;
    let number = step_at(script, record.call);
    let next_number = step_at(script, next.call);

    let is_abandoned = record.outcome == Outcome::Unknown && step_at(script, record.end?) == next_number;
    is_abandoned
        .then(|| format!("The client of step {number} abandons that operation to start step {next_number}."))
}
