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
use anachron_vocabulary::Outcome;

use crate::{ScenarioRun, node_names};

impl ScenarioRun<'_> {
    /// The strategies that are tried as fixes for a script, in order of preference.
    pub const SUGGESTED_STRATEGIES: [&'static str; 3] = ["raft", "abd", "total-order"];

    /// Returns whether another run of this script completes the operation that went wrong here, and refuses no read. A run that
    /// passes without doing so has avoided the question. If no single operation is at fault, all that succeeded here must complete.
    pub fn is_served_by(&self, theirs: &History) -> bool {
        let wrong = self.report_input(&node_names(&self.scenario.cluster)).marks().wrong;
        self.trial.run.history.iter().all(|(id, record)| {
            let is_required = wrong.map_or(matches!(record.outcome, Outcome::Ok(_)), |wrong| wrong == id);
            match counterpart(theirs, record).map(|other| &other.outcome) {
                Some(Outcome::Ok(_)) => true,
                Some(Outcome::Failed) if record.operation.is_read() => false,
                _ => !is_required,
            }
        })
    }

    /// Returns whether another run passes without avoiding the question.
    pub(super) fn is_fixed_by(&self, other: &RunResult) -> bool {
        other.verdict_kind() == VerdictKind::Linearizable
            && other.failures().is_empty()
            && self.is_served_by(&other.run.history)
    }
}

/// What a fix changes, as far as the two runs show it. It is empty for a run that is no fix.
#[derive(Default)]
pub(super) struct Fix {
    /// How the operations of the counterexample differ.
    pub(super) takeaway: String,
    /// Sentences about the steps that have no result or no effect.
    pub(super) details: Vec<String>,
    /// The numbers of the steps that change a wall clock that is never read. That is the lesson, and deserves no warning.
    pub(super) ignored_clocks: Vec<usize>,
}

impl Fix {
    /// Compares the `original` run of a script with an `other` one, whose steps have the given accounts.
    pub(super) fn new(
        original: &ScenarioRun<'_>,
        other: &AssessedRun,
        script: &Script,
        accounts: &[StepAccount],
    ) -> Self {
        if !original.is_fixed_by(&other.result) {
            return Self::default();
        }
        let after = &other.result.run.history;
        let Some(takeaway) = takeaway(original, after, script, accounts) else { return Self::default() };

        let ignored_clocks = steps_with_unread_clocks(other, script);
        let mut details: Vec<String> =
            after.records.iter().filter_map(|record| describe_abandonment(script, after, record)).collect();
        details.extend(ignored_clocks.iter().map(|number| {
            format!("The skew of step {number} has no effect, because the node does not read its wall clock after it.")
        }));
        Self { takeaway, details, ignored_clocks }
    }
}

/// Says how the operations of the original counterexample differ in the history `after` a fix. It states facts, and no cause.
fn takeaway(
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

    // The counterexample needs these updates to complete before the wrong operation, and they no longer do.
    let earlier = marks.numbered.iter().map(|&id| before.record(id)).filter(|record| record.precedes(wrong));
    let unfinished: Vec<String> = earlier
        .filter_map(|record| counterpart(after, record))
        .filter(|record| !record.operation.is_read() && !record.precedes(wrong))
        .map(|record| format!("step {}", step_at(script, record.call)))
        .collect();
    if !unfinished.is_empty() {
        return Some(format!(
            "The fix: before step {number}, no client is told that {} has succeeded, and an operation without a response may or may \
             not have taken effect. Step {number} {result}, which is correct in this run.",
            unfinished.join(" or ")
        ));
    }

    let has_changed = counterpart(after, wrong).is_none_or(|record| record.outcome != wrong.outcome);
    has_changed.then(|| format!("The fix: step {number}, whose result was the violation, now {result}."))
}

/// Returns the numbers of the steps that change a wall clock which its node does not read afterwards.
fn steps_with_unread_clocks(run: &AssessedRun, script: &Script) -> Vec<usize> {
    let coverage = run.observed.account.to_json();
    let faults = coverage["faults"].as_array().into_iter().flatten();
    let unread = faults.filter(|fault| fault["idle"]["wall-clock-unread"].is_u64());
    unread.filter_map(|fault| Some(step_at(script, Timestamp(fault["at_ns"].as_i64()?)))).collect()
}

/// Returns the operation of another run that the same step has called. A step has the same time in every run.
fn counterpart<'a>(history: &'a History, record: &Record) -> Option<&'a Record> {
    history.records.iter().find(|other| (other.client, other.call) == (record.client, record.call))
}

/// Returns the number of the step that is in progress at a time.
fn step_at(script: &Script, time: Timestamp) -> usize {
    script.steps.partition_point(|step| step.at.0 <= time.0.unsigned_abs())
}

/// Says so if an operation ends without a result in the step in which its client starts the next one.
fn describe_abandonment(script: &Script, history: &History, record: &Record) -> Option<String> {
    let next = history.records.iter().find(|next| next.client == record.client && next.call > record.call)?;
    let number = step_at(script, record.call);
    let next_number = step_at(script, next.call);

    let is_abandoned = record.outcome == Outcome::Unknown && step_at(script, record.end?) == next_number;
    is_abandoned
        .then(|| format!("The client of step {number} abandons that operation to start step {next_number}."))
}
