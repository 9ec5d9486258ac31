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
    /// Why the operation that went wrong is now correct.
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
        let mut fix = Self::default();
        let marks = original.report_input(&[]).marks();
        let before = &original.trial.run.history;
        let after = &other.result.run.history;
        let Some(wrong) = marks.wrong.map(|id| before.record(id)) else { return fix };
        if !original.is_fixed_by(&other.result) {
            return fix;
        }

        // The counterexample needs these operations to complete before the wrong one, and they no longer do.
        let earlier =
            marks.numbered.iter().map(|&id| before.record(id)).filter(|record| record.precedes(wrong));
        let unfinished: Vec<&Record> = earlier
            .filter_map(|record| counterpart(after, record))
            .filter(|record| !record.precedes(wrong))
            .collect();
        let names: Vec<String> =
            unfinished.iter().map(|record| format!("step {}", step_at(script, record.call))).collect();
        let number = step_at(script, wrong.call);
        let result = &accounts[number - 1].result;
        let is_unchanged = counterpart(after, wrong).is_some_and(|record| record.outcome == wrong.outcome);
        if !unfinished.is_empty() {
            fix.takeaway = format!(
                "The fix: before step {number}, no client is told that {} has succeeded. An operation without a response may or may \
                 not have taken effect, so it is now correct that step {number} {result}.",
                names.join(" or ")
            );
        } else if !is_unchanged {
            fix.takeaway = format!("The fix: step {number}, whose result was the violation, now {result}.");
        }
        let held_up = after
            .records
            .iter()
            .filter(|record| record.outcome == Outcome::Unknown || unfinished.contains(record));
        fix.details.extend(held_up.filter_map(|record| describe_holdup(script, after, record)));

        let coverage = other.observed.account.to_json();
        let faults = coverage["faults"].as_array().into_iter().flatten();
        for fault in faults.filter(|fault| fault["idle"]["wall-clock-unread"].is_u64()) {
            let number = step_at(script, Timestamp(fault["at_ns"].as_i64().unwrap_or_default()));
            fix.details.push(format!(
                "The skew of step {number} has no effect, because the node does not read its wall clock after it."
            ));
            fix.ignored_clocks.push(number);
        }
        fix
    }
}

/// Returns the operation of another run that the same step has called. A step has the same time in every run.
fn counterpart<'a>(history: &'a History, record: &Record) -> Option<&'a Record> {
    history.records.iter().find(|other| (other.client, other.call) == (record.client, record.call))
}

/// Returns the number of the step that is in progress at a time.
fn step_at(script: &Script, time: Timestamp) -> usize {
    script.steps.partition_point(|step| step.at.0 <= time.0.unsigned_abs())
}

/// Says what the script itself does to an operation that it limits with `reaching`.
fn describe_holdup(script: &Script, history: &History, record: &Record) -> Option<String> {
    let number = step_at(script, record.call);
    script.steps[number - 1].reach.nodes.as_ref()?;

    let mut sentence =
        format!("In step {number}, `reaching` holds back the messages that the operation sends");
    let next = history.records.iter().find(|next| next.client == record.client && next.call > record.call);
    if let Some(last) = next.map(|next| step_at(script, next.call))
        && record.outcome == Outcome::Unknown
        && record.end.is_some_and(|end| step_at(script, end) == last)
    {
        sentence = format!("{sentence}, and the client abandons the operation to start step {last}");
    }
    Some(sentence + ".")
}
