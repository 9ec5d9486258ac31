//! Assesses the run of a node program, and retries a generated test whose nodes cannot keep up with its clients.

use std::sync::atomic::AtomicBool;

use anachron_experiment::assess::{Assessment, Finding, Kind, Retry, Subject};
use anachron_history::Record;
use anachron_program_output::{Verdict, ViolatedModel};
use anachron_scenario::{NodeChoice, Scenario};
use anachron_vocabulary::Outcome;

use super::recording::Detail;
use super::{Error, Test, TestRun};
use crate::runtime::Test as TestGenerator;

/// The rule of the finding that too small a fraction of the operations succeeded.
const SUCCESS_RATE: &str = "low availability";

impl TestRun<'_> {
    /// Returns the findings of every check.
    pub(super) fn assess(&self) -> Assessment {
        let history = self.history();
        let convert = |kind, finding: &crate::runtime::Finding| {
            Finding::new(kind, finding.rule, &finding.text)
                .shown_by(history, finding.operations.iter().copied())
        };
        let reason = || self.undecided_reason().unwrap_or_default();
        let mut findings: Vec<Finding> = self.violations.iter().map(Finding::from).collect();
        match &self.verdict {
            Verdict::Incorrect(incorrect) => {
                for finding in incorrect {
                    if !findings
                        .iter()
                        .any(|other| other.kind == Kind::Consistency && other.rule == finding.rule)
                    {
                        findings.push(convert(Kind::Consistency, finding));
                    }
                }
            }
            Verdict::ConsistencyViolation(None) => findings.extend(self.not_linearizable.clone()),
            Verdict::ConsistencyViolation(Some(ViolatedModel { model, explanation })) => {
                let mut finding =
                    Finding::new(Kind::Consistency, model.name(), format!("the history violates {model}"));
                finding.anomaly = explanation.as_ref().map(|explanation| explanation.kind);
                let operations =
                    explanation.iter().flat_map(|explanation| explanation.numbered.iter().copied());
                findings.push(finding.shown_by(history, operations));
            }
            Verdict::Undecided | Verdict::Inconclusive(_) | Verdict::NoFinalRead => {
                findings.push(Finding::new(Kind::Undecided, "undecided", reason()));
            }
            Verdict::Empty => findings.push(Finding { text: reason(), ..Finding::empty() }),
            Verdict::Aborted if findings.is_empty() => {
                findings.push(Finding::new(Kind::BrokenTest, "aborted", reason()));
            }
            Verdict::Aborted | Verdict::Pass => {}
        }
        for failure in &self.liveness_failures {
            let name = failure.operations.first().map(|&id| self.operation_name(history.record(id)));
            let never_succeeded =
                name.filter(|name| !self.successes().any(|record| self.operation_name(record) == *name));
            let detail =
                never_succeeded.filter(|_| failure.rule == crate::runtime::LIVENESS).unwrap_or_default();
            findings.push(Finding { detail: detail.to_owned(), ..convert(Kind::Liveness, failure) });
        }
        findings.extend(
            self.availability_failure().map(|text| Finding::new(Kind::Availability, SUCCESS_RATE, text)),
        );
        findings.into_iter().collect()
    }

    fn operation_name(&self, record: &Record) -> &'static str {
        self.test.workload.operation_name(&record.operation)
    }

    pub(super) fn successes(&self) -> impl Iterator<Item = &Record> {
        self.history().records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_)))
    }

    fn node_of(&self, client: usize) -> &NodeChoice {
        &self.scenario().clients[client].choice
    }
}

/// A generated test. Slow nodes leave its clients with a backlog, which delays the final reads and hides anomalies.
pub(super) struct Generated<'a, 'g> {
    pub(super) test: &'a Test,
    pub(super) generator: &'g TestGenerator,
    pub(super) interrupt: &'a AtomicBool,
    /// The scenario without the first run's backlog, if it had one.
    pub(super) without_backlog: Option<Scenario>,
}

impl<'a> Subject for Generated<'a, '_> {
    type Case = Scenario;
    type Run = TestRun<'a>;
    type Error = Error;

    fn execute(&self, scenario: Scenario) -> Result<TestRun<'a>, Error> {
        let (mut run, options) =
            TestRun::simulate(self.test, scenario, Detail::Start, false, self.interrupt)?;
        run.final_reads_start = Some(self.generator.convergence_deadline(run.scenario(), run.history()));
        run.checked(&options, true)
    }

    fn assess(&self, run: &TestRun<'a>) -> Assessment {
        run.assess()
    }

    fn retry(&self, _: &TestRun<'a>, _: &Assessment) -> Option<Retry<Scenario>> {
        let may_excuse: &[Kind] = if self.test.workload.has_final_reads() {
            &[Kind::Liveness, Kind::Availability, Kind::Undecided, Kind::Empty]
        } else {
            &[Kind::Liveness]
        };
        Some(Retry {
            case: self.without_backlog.clone()?,
            change: "fewer operations",
            may_excuse,
            replaces_run: true,
        })
    }

    /// The shorter run may not contain the failing kind of operation at all, so a liveness failure needs a success as proof.
    fn retests(&self, first: &TestRun<'a>, finding: &Finding, second: &TestRun<'a>) -> bool {
        finding.kind != Kind::Liveness
            || second.successes().any(|record| match (&*finding.detail, &finding.operations[..]) {
                ("", [(client, _), ..]) => first.node_of(*client) == second.node_of(record.client.index()),
                (name, _) => second.operation_name(record) == name,
            })
    }
}
