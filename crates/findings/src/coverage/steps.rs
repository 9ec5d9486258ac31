//! Reports the steps of a script that have not done what it states, or what they are usually for.

use std::collections::{BTreeMap, BTreeSet};

use anachron_environment::script::{Expectation, ScriptStep, StepAction};
use anachron_history::Record;
use anachron_scenario::{Claim, Scenario, Script, StepOutcome};
use anachron_trace::{StepFinding, StepProblem};
use anachron_vocabulary::{Operation, Outcome, Reply, VirtualTime};
use serde::{Deserialize, Serialize};

use super::checklist::{Kind, RunFacts, Subject};
use super::{Coverage, CoverageWarning};
use crate::judge::Problem;

/// A warning about one line of a script.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct StepWarning {
    /// The index among the lines of the script.
    pub line: usize,
    /// The number of the step, or of the step that an `expect` line follows.
    pub step: usize,
    /// What the line states and what the run has shown instead, if the two differ.
    pub difference: Option<(String, String)>,
    /// The problem.
    pub text: String,
    hint: String,
}

impl StepWarning {
    /// Returns the warning with its name and its hint.
    pub fn describe(&self) -> CoverageWarning {
        let name = warning_name(self.step);
        let hint = format!("{}, or accept it with `--set allow_idle.{name}=REASON`", self.hint);
        let problem = self.difference.is_some().then_some(Problem::FalseStatement);
        CoverageWarning { problem, ..CoverageWarning::new(&name, self.text.clone(), hint) }
    }
}

/// What the runs of a script have shown about its steps.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(super) struct StepCoverage {
    warnings: BTreeSet<StepWarning>,
    /// All findings, including those that deserve no warning. Only the report of a single run needs them.
    #[serde(skip)]
    findings: BTreeSet<StepFinding>,
    /// The steps that qualify the verdict of a single run, although they have no warning.
    #[serde(skip)]
    doubtful_steps: BTreeSet<usize>,
}

impl StepCoverage {
    pub(super) fn has_no_warnings(&self) -> bool {
        self.warnings.is_empty()
    }

    pub(super) fn merge(&mut self, other: &Self) {
        self.warnings.extend(other.warnings.iter().cloned());
    }
}

/// What a script asks of its runs.
pub(super) struct StepChecklist {
    pub(super) script: Script,
    allowed: BTreeMap<String, String>,
    /// Whether the run has the strategy whose outcomes the script states.
    pub(super) has_own_strategy: bool,
}

/// Returns the name by which `allow_idle` accepts the warnings about a step.
fn warning_name(step: usize) -> String {
    format!("step-{step}")
}

/// Keeps the subjects of a script that are not steps, and its faults, which are only counted.
pub(super) fn adapt_subjects<T>(entries: &mut Vec<(Subject, T)>) {
    entries.retain(|(subject, _)| matches!(subject.kind, Kind::Fault | Kind::Option | Kind::Bug));

    // The faults go last, so that the counts line up with those in a sweep file that has none.
    let faults = entries.iter().take_while(|(subject, _)| subject.kind == Kind::Fault).count();
    for (fault, _) in &mut entries[..faults] {
        fault.allowed = Some("Its step has a warning if it is idle.".to_owned());
    }
    entries.rotate_left(faults);
}

impl StepChecklist {
    pub(super) fn new(scenario: &Scenario) -> Option<Self> {
        Some(Self {
            script: scenario.script()?,
            allowed: scenario.allow_idle.clone(),
            has_own_strategy: true,
        })
    }

    /// Returns whether a statement must hold in the runs of this checklist.
    pub(super) fn is_binding(&self, expectation: &Expectation) -> bool {
        self.has_own_strategy || expectation.is_alternative
    }

    pub(super) fn account(&self, findings: Vec<StepFinding>, run: &RunFacts<'_>) -> StepCoverage {
        let unaccepted =
            findings.iter().filter(|finding| !self.allowed.contains_key(&warning_name(finding.step)));
        let mut coverage = StepCoverage::default();
        for finding in unaccepted {
            let Some(warning) = self.warning(finding) else { continue };
            if self.needs_no_statement(finding) {
                coverage.doubtful_steps.insert(finding.step);
            } else {
                coverage.warnings.insert(warning);
            }
        }

        if let Some(warning) = self.unobserved(run)
            && !self.allowed.contains_key(&warning_name(warning.step))
            && coverage.warnings.iter().all(|other| other.step != warning.step)
        {
            coverage.warnings.insert(warning);
        }
        StepCoverage { findings: findings.into_iter().collect(), ..coverage }
    }

    /// Returns a warning if a run has passed although no client has seen the data, unless the script says so or tests something else.
    fn unobserved(&self, run: &RunFacts<'_>) -> Option<StepWarning> {
        let records = &run.history.records;
        let is_observation = |record: &Record| {
            matches!(record.outcome, Outcome::Ok(Reply::Value(_) | Reply::Answer(_)))
                || record.operation == Operation::Acquire
        };
        if !run.needs_operations() || records.iter().any(is_observation) {
            return None;
        }

        let Some(read) = records.iter().rfind(|record| record.operation.is_read()) else {
            let shows_state = self.script.steps.iter().any(|step| step.action == StepAction::Show);
            let changes_leader =
                |step: &ScriptStep| matches!(step.action, StepAction::Promote(_) | StepAction::Timeout(_));
            let has_failover = self.script.steps.iter().any(changes_leader);
            let text = "the script reads nothing and states nothing, so its verdict cannot show a lost write";
            return (has_failover && self.states_no_outcome() && !shows_state).then(|| {
                let hint = "add a read, or a line such as `expect X=1 at all`";
                self.remark(self.script.steps.len(), text.to_owned(), hint.to_owned())
            });
        };

        let number = self.script.step_at(VirtualTime(read.call.0.unsigned_abs()));
        let step = &self.script.steps[number - 1];
        let is_about_read = |stated: &&Expectation| match stated.claim {
            Claim::Outcome(_) => stated.step == number,
            Claim::Operation(client, _) => client == read.client && stated.step >= number,
            _ => false,
        };
        let is_failure = |stated: &Expectation| {
            let (Claim::Outcome(outcome) | Claim::Operation(_, outcome)) = &stated.claim else {
                return false;
            };
            matches!(outcome, StepOutcome::Refused | StepOutcome::Open)
        };
        let mut statements = self.script.expectations.iter().filter(is_about_read);
        if statements.any(|stated| self.is_binding(stated) || is_failure(stated)) {
            return None;
        }
        let outcome = if read.outcome == Outcome::Failed { StepOutcome::Refused } else { StepOutcome::Open };
        let text = format!("no read has succeeded: step {number} (`{}`) {outcome}", step.text);
        let hint = "the verdict is only about the updates; let a node that can answer serve a read";
        Some(self.remark(number, text, hint.to_owned()))
    }

    fn remark(&self, step: usize, text: String, hint: String) -> StepWarning {
        StepWarning { line: self.script.steps[step - 1].line, step, difference: None, text, hint }
    }

    fn states_no_outcome(&self) -> bool {
        self.script.expectations.iter().all(Expectation::is_about_run)
    }

    /// A script that states no outcome at all must state only that a step has no effect.
    fn needs_no_statement(&self, finding: &StepFinding) -> bool {
        self.states_no_outcome() && matches!(finding.problem, StepProblem::Unstated { is_idle: false, .. })
    }

    fn warning(&self, &StepFinding { step, line, ref problem }: &StepFinding) -> Option<StepWarning> {
        let subject = match step.checked_sub(1) {
            Some(index) => format!("step {step} (`{}`)", self.script.steps[index].text),
            None => "the start".to_owned(),
        };
        match problem {
            StepProblem::Differs { found } => {
                let mut statements = self.script.expectations_after(step).iter();
                let stated = statements.find(|other| other.line == line && self.is_binding(other))?;
                let place = if stated.is_about_run() {
                    String::new()
                } else {
                    format!("{} {subject}, ", if stated.is_outcome() { "for" } else { "after" })
                };
                Some(StepWarning {
                    line,
                    step,
                    difference: Some((stated.text.clone(), found.clone())),
                    text: format!("{place}the script states `{}`, but {found}", stated.text),
                    hint: "correct the statement, or the steps that lead to it".to_owned(),
                })
            }
            // Whether a step gets by without the messages that it holds back is the lesson of another strategy.
            StepProblem::Unstated { statement, hint: None, .. }
                if !self.has_own_strategy
                    && self.script.steps[step - 1].reach.nodes.is_some()
                    && *statement == StepOutcome::Open.to_string() =>
            {
                None
            }
            StepProblem::Unstated { found, statement, hint, .. } => {
                let remedy = hint.as_ref().map(|hint| format!("{hint}; ")).unwrap_or_default();
                let advice = if self.has_own_strategy {
                    format!("end the step with `: {statement}`")
                } else if self.script.is_alternative {
                    "state that in an `expect` line that names this strategy".to_owned()
                } else {
                    "state the outcome that the step has under the script's own strategy".to_owned()
                };
                Some(StepWarning {
                    line,
                    step,
                    difference: None,
                    text: format!("{subject} {found}, and the script does not say so"),
                    hint: format!("{remedy}if this is intended, {advice}"),
                })
            }
            // A run that is cut short has a failure of its own.
            StepProblem::Stopped => None,
        }
    }
}

impl Coverage {
    /// Returns what a single run has shown about the steps of its script.
    pub fn step_findings(&self) -> &BTreeSet<StepFinding> {
        &self.steps.findings
    }

    /// Returns the [warnings](Self::warnings) that are about the lines of a script.
    pub fn step_warnings(&self) -> impl Iterator<Item = &StepWarning> {
        self.steps.warnings.iter()
    }

    /// Returns the indices of the lines whose statements are false. A difference that the script accepts, or that another strategy
    /// makes, is not among them.
    pub fn false_statements(&self) -> BTreeSet<usize> {
        self.step_warnings()
            .filter(|warning| warning.difference.is_some())
            .map(|warning| warning.line)
            .collect()
    }

    /// Returns the numbers of the steps that qualify a pass, in order.
    pub fn warned_steps(&self) -> Vec<usize> {
        let mut steps = self.steps.doubtful_steps.clone();
        steps.extend(self.step_warnings().map(|warning| warning.step));
        steps.into_iter().collect()
    }

    pub(super) fn describe_steps(&self) -> impl Iterator<Item = CoverageWarning> {
        self.step_warnings().map(StepWarning::describe)
    }
}
