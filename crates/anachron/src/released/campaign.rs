//! The released records of a campaign of modes: `finding` for a run, `campaign` for a mode, and the Markdown report.

use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::State;
use anachron_experiment::assess::{AssessedRun, Assessment};
use anachron_experiment::campaign::{Case, Cause, Digest, SeedResult, Tally, report};
use anachron_experiment::strategy::Mode;
use anachron_trace::Fingerprint;
use serde_json::{Value as Json, json};

use crate::sweeps::{ANSWERED, Row};

// The names under which a sweep file has the totals of a mode.
const CALLED: &str = "called";
const FAULTS: &str = "faults";
const GRADED: &str = "graded";
const HOLDS: &str = "holds";
const BROKEN: &str = "broken";
const DIVERGED: &str = "diverged";
const STUCK: &str = "stuck";

/// What a campaign's records say about one run.
#[derive(Debug)]
pub(crate) struct ModeRun {
    result: SeedResult,
    /// The name under which `anachron run` finds the scenario.
    pub scenario: String,
}

impl ModeRun {
    pub(crate) fn new(case: &Case<'_>, seed: u64, run: &Result<AssessedRun, Assessment>) -> Self {
        Self { result: SeedResult::new(&case.experiment, seed, run), scenario: case.name() }
    }

    pub(crate) fn seed(&self) -> u64 {
        self.result.seed
    }

    /// Returns the fingerprint, unless a panic has aborted the run.
    pub(crate) fn fingerprint(&self) -> Option<Fingerprint> {
        self.result.fingerprint
    }

    /// Returns what the run adds to the totals of its mode.
    pub(crate) fn counts(&self) -> [(&'static str, u64); 8] {
        let result = &self.result;
        [
            (CALLED, result.called as u64),
            (ANSWERED, result.answered as u64),
            (FAULTS, result.faults as u64),
            (GRADED, result.level.is_some().into()),
            (HOLDS, (result.level == Some(State::Holds)).into()),
            (BROKEN, (!result.broken.is_empty()).into()),
            (DIVERGED, (!result.at_rest).into()),
            (STUCK, (!result.stuck.is_empty()).into()),
        ]
    }

    /// Returns the fields of the `finding` record.
    pub(crate) fn to_json(&self, mode: &Mode, engine: u32, assessment: &Assessment) -> Json {
        let run = &self.result;
        let cause = Cause::of(assessment);
        json!({
            "mode": mode.name, "seed": run.seed, "verdict": run.decision.name(),
            "promised": run.level.map(State::name), "anomaly": run.kind.map(AnomalyKind::name),
            "broken": run.broken, "at_rest": run.at_rest, "stuck": run.stuck,
            "called": run.called, "answered": run.answered, "faults": run.faults,
            "fingerprint": run.fingerprint.map(|fingerprint| fingerprint.to_string()), "engine": engine,
            "clean": cause.is_none(), "scenario": self.scenario, "cause": cause.as_ref().map(ToString::to_string),
            "excused": assessment.excused(),
        })
    }
}

/// Converts the totals of a mode. It has no row if the campaign had no seeds.
fn to_tally(mode: &'static Mode, row: Option<Row<'_>>, digest: &Digest) -> Tally {
    let mut tally = Tally::with_digest(mode, digest.clone());
    let Some(row) = row else { return tally };

    let summary = row.summary();
    tally.seeds = summary.seeds;
    tally.violations = summary.violations;
    tally.undecided = summary.undecided;
    tally.called = row.count(CALLED);
    tally.answered = row.count(ANSWERED);
    tally.faults = row.count(FAULTS);
    tally.graded = row.count(GRADED);
    tally.holds = row.count(HOLDS);
    tally.broken = row.count(BROKEN);
    tally.diverged = row.count(DIVERGED);
    tally.stuck = row.count(STUCK);
    tally
}

/// Returns the fields of the `campaign` record from `mode` to `digest`.
pub(crate) fn totals_json(mode: &'static Mode, row: Row<'_>, digest: &Digest) -> Json {
    let tally = to_tally(mode, Some(row), digest);
    json!({
        "mode": mode.name, "promise": mode.promise.name(), "seeds": tally.seeds,
        "called": tally.called, "answered": tally.answered, "faults": tally.faults,
        "violations": tally.violations, "undecided": tally.undecided, "graded": tally.graded, "holds": tally.holds,
        "broken": tally.broken, "diverged": tally.diverged, "stuck": tally.stuck,
        "digest": tally.digest().to_string(),
    })
}

/// Returns the tables of the Markdown report.
pub(crate) fn markdown_report<'a>(
    modes: impl Iterator<Item = (&'static Mode, Option<Row<'a>>, &'a Digest)>,
) -> String {
    let tallies: Vec<Tally> = modes.map(|(mode, row, digest)| to_tally(mode, row, digest)).collect();
    report(&tallies)
}
