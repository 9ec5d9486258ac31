//! The public form of a run that was checked against the guarantees of its mode.

use std::fmt;

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_history::History;
use anachron_sim::{PANIC_INVARIANT, Panic, catch_panic};
use anachron_vocabulary::Outcome;

use super::scenario::PROBE_CLIENTS;
use super::{Coverage, SeedResult};
use crate::assess::{
    AssessedRun, Assessment, Assessor, Finding, Kind, LINEARIZABILITY, Policy, Recording, Severity,
};
use crate::run_failure::RunFailure;
use crate::watch::invariant_title;
use crate::{Experiment, RunResult};

/// The check results, failure cause and coverage of one seed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SeedReport {
    /// The results of the checks.
    pub result: SeedResult,
    /// The cause of the failure, or `None` if the run passed.
    pub cause: Option<Cause>,
    /// The coverage of the run: which of the tracked states it reached.
    pub coverage: Coverage,
    /// The findings from which `result` and `cause` are derived.
    #[doc(hidden)]
    pub assessment: Assessment,
    /// The result under the policy of a campaign.
    #[doc(hidden)]
    pub severity: Severity,
}

impl SeedReport {
    /// Runs one seed.
    ///
    /// # Errors
    /// Returns the report of a panic that the simulator did not catch, which is a finding too.
    #[doc(hidden)]
    pub fn try_run(
        assessor: Assessor<'_>,
        experiment: &Experiment,
        seed: u64,
    ) -> Result<AssessedRun, Box<Self>> {
        catch_panic(|| assessor.run(experiment, seed))
            .map_err(|panic| Box::new(panic_report(seed, &panic, experiment.environment(seed).faults.len())))
    }

    /// Converts a run that has recorded its states.
    #[doc(hidden)]
    pub fn of_run(run: &AssessedRun) -> Self {
        Self {
            result: seed_result(run),
            cause: Cause::of(&run.assessment),
            severity: Policy::CAMPAIGN.severity(run),
            coverage: run.observed.states.clone(),
            assessment: run.assessment.clone(),
        }
    }

    /// Runs one seed, counting the states that it reaches. A panic anywhere in the strategy is a finding.
    #[doc(hidden)]
    pub fn assessed_by(assessor: Assessor<'_>, experiment: &Experiment, seed: u64) -> Self {
        let assessor = Assessor { recording: Recording::States, ..assessor };
        Self::try_run(assessor, experiment, seed).map_or_else(|report| *report, |run| Self::of_run(&run))
    }
}

/// The most specific symptom of a failing run, by which failures are grouped.
///
/// Runs with different causes may still be due to one bug.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// A replica panicked at this source location, which is empty if it is unknown.
    Panic(String),
    /// This invariant was the first to be violated.
    Invariant(&'static str),
    /// The history is not linearizable, although the mode guarantees linearizability.
    Anomaly(Option<AnomalyKind>),
    /// The history violates a guarantee that is weaker than linearizability.
    Guarantee,
    /// Operations do not complete after healing.
    Liveness,
    /// The replicas do not converge after healing.
    Divergence,
    /// Two runs of the seed differ.
    Nondeterminism,
    /// The checker reached its limits.
    Undecided,
}

impl Cause {
    /// Returns the panic or the first invariant violation of a run, which is closer to the bug than any later symptom.
    pub fn violated_invariant(result: &RunResult) -> Option<Self> {
        Self::of(&result.invariant_violations().map(Finding::from).collect())
    }

    fn of(assessment: &Assessment) -> Option<Self> {
        let finding = assessment.cause()?;
        Some(match finding.kind {
            Kind::Nondeterminism => Self::Nondeterminism,
            Kind::Panic => Self::Panic(finding.detail.clone()),
            Kind::Consistency if finding.rule == LINEARIZABILITY => Self::Anomaly(finding.anomaly),
            Kind::Consistency | Kind::LostWrite => Self::Guarantee,
            Kind::Invariant | Kind::BrokenTest => Self::Invariant(finding.rule),
            Kind::Liveness | Kind::Availability => Self::Liveness,
            Kind::Divergence => Self::Divergence,
            Kind::Undecided => Self::Undecided,
            // Random faults may block every operation of one run. A campaign requires a success in some run.
            Kind::Empty => return None,
        })
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Panic(location) if location.is_empty() => f.write_str("panic"),
            Self::Panic(location) => {
                // The last three components are usually the crate, `src` and the file.
                let start = location.rmatch_indices(['/', '\\']).nth(2).map_or(0, |(index, _)| index + 1);
                write!(f, "panic at {}", &location[start..])
            }
            Self::Invariant(name) => write!(f, "{} violated", invariant_title(name)),
            Self::Anomaly(Some(kind)) => f.write_str(&kind.title().to_lowercase()),
            Self::Anomaly(None) => f.write_str("linearizability violation"),
            Self::Guarantee => f.write_str("consistency guarantee violated"),
            Self::Liveness => f.write_str("liveness failure"),
            Self::Divergence => f.write_str("replica divergence"),
            Self::Nondeterminism => f.write_str("nondeterminism"),
            Self::Undecided => f.write_str("undecided"),
        }
    }
}

fn seed_result(AssessedRun { result, anomaly, level, observed, .. }: &AssessedRun) -> SeedResult {
    let (mut broken, mut stuck, mut at_rest) = (Vec::new(), Vec::new(), true);
    for failure in result.failures() {
        match failure {
            RunFailure::Broken(_) | RunFailure::Vanished(_) => broken.push(failure.to_string()),
            RunFailure::Other(finding) if finding.kind == Kind::Undecided => {}
            RunFailure::Other(finding) if finding.kind != Kind::Liveness => broken.push(failure.to_string()),
            RunFailure::Diverged => at_rest = false,
            RunFailure::Incomplete(operations) => stuck = [operations.clone(), stuck].concat(),
            RunFailure::Stuck => stuck.push("the final liveness probe".to_owned()),
            _ => stuck.push(failure.to_string()),
        }
    }
    let records = &result.run.history.records;
    SeedResult {
        seed: result.seed,
        fingerprint: Some(result.run.fingerprint),
        decision: result.verdict_kind(),
        level: *level,
        kind: *anomaly,
        broken,
        at_rest,
        stuck,
        called: records.len(),
        answered: records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_))).count(),
        faults: observed.faults,
    }
}

/// Returns the report of a run that was aborted by a panic that the simulator did not catch, for example in a
/// custom implementation of [`Strategy`](crate::strategy::Strategy).
fn panic_report(seed: u64, panic: &Panic, faults: usize) -> SeedReport {
    let result = SeedResult {
        seed,
        fingerprint: None,
        decision: VerdictKind::Undecided,
        level: None,
        kind: None,
        broken: vec![format!("a replica {panic}")],
        at_rest: true,
        stuck: Vec::new(),
        called: 0,
        answered: 0,
        faults,
    };
    let detail = panic.location.clone().unwrap_or_default();
    let finding = Finding { detail, ..Finding::new(Kind::Panic, PANIC_INVARIANT, &result.broken[0]) };
    let assessment = Assessment::from_iter([finding]);
    SeedReport {
        result,
        cause: Cause::of(&assessment),
        severity: assessment.severity(),
        coverage: Coverage::default(),
        assessment,
    }
}

pub(crate) fn is_probe_client(name: &str) -> bool {
    PROBE_CLIENTS.iter().any(|prefix| name.starts_with(prefix))
}

/// Describes each unsuccessful operation of the probe clients, which send their requests after healing.
pub fn incomplete_after_healing(history: &History) -> Vec<String> {
    let incomplete = history.records.iter().filter(|record| {
        is_probe_client(history.client_name(record.client)) && !matches!(record.outcome, Outcome::Ok(_))
    });
    incomplete
        .map(|record| format!("{} by {}", record.operation.name(), history.client_name(record.client)))
        .collect()
}
