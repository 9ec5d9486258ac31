//! The data that the text of a run is rendered from.

use anachron_checker::VerdictKind;
use anachron_environment::{ClientPlan, Workload};
use anachron_history_check::check::analysis::Isolation;
use anachron_report::notice::Notice;
use anachron_report::script::StepAccount;
use anachron_report::{Cause, Failure, ReportInput};
use anachron_scenario::Script;

use crate::Comparison;

/// Options that select the sections of a run's text.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools)] // the sections are independent
pub struct Layout {
    /// Adds the scenario's description, protocol details and the full explanation.
    pub verbose: bool,
    /// Draws the entire timeline instead of the relevant part.
    pub full_timeline: bool,
    /// Replaces the timeline and the explanation with a step-by-step walkthrough.
    pub walkthrough: bool,
    /// Adds the smallest edit that makes a passing script fail, which takes several hundred further runs.
    pub nearby: bool,
    /// Leaves out what only confirms the headline and the cause, such as a short counterexample and the results of replays.
    pub brief: bool,
}

/// What was recorded of a run.
#[derive(Clone, Copy, Debug)]
pub struct Run<'a> {
    /// The history, its verdict and the trace.
    pub input: ReportInput<'a>,
    /// The scenario's own clients. The history also has those that make the final reads.
    pub clients: &'a [ClientPlan],
    /// The clients that should have received a response and did not.
    pub unanswered: &'a [String],
    /// Whether the trace lacks some events.
    pub is_truncated: bool,
}

impl Run<'_> {
    /// Returns whether the scenario lists every operation, so that none is generated.
    pub fn is_scripted(&self) -> bool {
        self.clients.iter().all(|client| matches!(client.workload, Workload::Script(_)))
    }

    /// Returns whether the history is linearizable, some operation succeeded, and every client had a response.
    pub fn has_passing_verdict(&self) -> bool {
        self.is_linearizable() && self.unanswered.is_empty() && !self.input.history.is_vacuous()
    }

    pub(crate) fn is_linearizable(&self) -> bool {
        self.input.judgement.kind() == VerdictKind::Linearizable
    }
}

/// What checks and replays have found out about a run. A part that the [`Layout`] does not show may be empty.
#[derive(Debug)]
pub struct Analysis<'a> {
    /// The cause of the violation, with the replays that have tested it.
    pub cause: Option<&'a Cause>,
    /// The failure that takes the headline from the verdict on the history.
    pub leading_failure: Option<Failure>,
    /// A failure whose events are listed after the verdict's own evidence.
    pub traced_failure: Option<Failure>,
    /// Every failure that the verdict does not cover.
    pub failures: Failures,
    /// A sentence that names the acknowledged writes that the replicas have discarded.
    pub lost_writes: Option<String>,
    /// The name of every kind of anomaly in the run.
    pub anomalies: Vec<&'static str>,
    /// A sentence that says that the strategy does not promise the pass.
    pub unkept_promise: Option<&'a str>,
    /// The isolation levels of a history of transactions that is not linearizable.
    pub isolation: Option<&'a Isolation>,
    /// The scenario's own description of the run.
    pub background: Option<Background<'a>>,
    /// The note that the trace was truncated.
    pub truncation: Option<Notice>,
    /// The parts that depend on the kind of scenario.
    pub body: Body<'a>,
}

/// The failures of a run besides the verdict on its history.
#[derive(Debug)]
pub struct Failures {
    /// The violated invariants and the other findings, whether or not the scenario expects them.
    pub descriptions: Vec<String>,
    /// What went wrong after healing, although the scenario does not require it.
    pub unrequired: Vec<&'static str>,
    /// Whether some clients had no response, and the scenario does not say so.
    pub is_outage_undeclared: bool,
    /// The labels of the findings that the run's faults excuse.
    pub excused: Vec<String>,
    /// The mode of a campaign's scenario, if it does not promise linearizability.
    pub weaker_mode: Option<WeakerMode>,
}

/// A mode that promises less than linearizability.
#[derive(Debug)]
pub struct WeakerMode {
    /// The name of the mode.
    pub name: &'static str,
    /// The label of its guarantee.
    pub guarantee: &'static str,
    /// How the history violates that guarantee, if it does.
    pub violation: Option<BrokenGuarantee>,
}

/// A violation of the guarantee of a [`WeakerMode`].
#[derive(Debug)]
pub struct BrokenGuarantee {
    /// The name of the guarantee or promise, for the headline.
    pub title: &'static str,
    /// The description of the violation.
    pub text: String,
}

/// A scenario's description of a run, with its placeholders filled in.
#[derive(Debug)]
pub struct Background<'a> {
    /// What the scenario teaches.
    pub lesson: &'a str,
    /// The setup.
    pub setup: String,
    /// The result, or a sentence that says why the description may not apply.
    pub outcome: Result<String, String>,
}

/// The parts of an [`Analysis`] that depend on the kind of scenario.
#[derive(Debug)]
pub enum Body<'a> {
    /// The scenario gives the time of each operation and fault.
    Timed(TimedRun),
    /// The scenario is a script of steps.
    Script(ScriptRun<'a>),
}

/// What is known about the run of a timed scenario.
#[derive(Debug)]
pub struct TimedRun {
    /// The lines about the smallest edit that makes the run fail.
    pub nearby: String,
    /// The notes on defaults that the scenario's author may not expect.
    pub notes: Vec<Notice>,
    /// Whether the leading failure is a stall whose cause is in a note.
    pub is_explained_stall: bool,
    /// The summary of what a passing run has exercised.
    pub exercised: Option<String>,
    /// The notes on what a passing run has not exercised.
    pub coverage_notes: Vec<Notice>,
    /// A clause for each promotion and scripted operation that did not succeed.
    pub unsuccessful: Vec<String>,
}

/// What is known about the run of a script of steps.
#[derive(Debug)]
pub struct ScriptRun<'a> {
    /// The script.
    pub script: &'a Script,
    /// What each step did.
    pub steps: Vec<StepAccount>,
    /// The numbers of the steps that make a pass doubtful.
    pub doubtful_steps: Vec<usize>,
    /// The run under the script's own strategy, unless this is that run.
    pub comparison: Option<Comparison<'a>>,
}
