//! Makes a scenario that is about to be saved state what its runs do, so that it passes `catalogue`.
//!
//! | What a variant does | What the scenario then states |
//! |-|-|
//! | Its own seed misses its expectation | The verdict of that run, and its failures in `known_failures` |
//! | Only another seed misses it | `expect.seeds`, with only the variant's own seed |
//! | A fault, command, option or operation has no effect | An entry in `allow_idle` |
//!
//! None of these changes a run, and a variant that passes is left as it is. Everything runs on the calling thread, because the
//! browser has no other.

use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_monitor::invariant_title;
use anachron_scenario::{
    Available, Change, Completes, Expectation, ExpectedVerdict, Occurs, Scenario, SeedRange,
};
use anachron_strategies::obligations::lists_invariant;
use anachron_vocabulary::{ClientId, VirtualTime};
use serde_json::Value as Json;

use super::parallel::verify_until_failure;
use super::{Case, Mismatch, Plan, Verification, idle_parts, verify_default_seed};
use crate::assess::{Assessment, Assessor, LINEARIZABILITY, Severity};
use crate::check::Limits;
use crate::run::Prepare;
use crate::{CoverageWarning, ExperimentError};

/// The number of operations in one variant's runs up to which saving waits for them all, which takes a few seconds.
const MAX_OPERATIONS: u64 = 300_000;

/// The reason in the entries that [`declare_outcomes`] adds to `allow_idle`.
const IDLE_REASON: &str = "It had no effect when the file was saved.";

/// What [`declare_outcomes`] has stated.
#[derive(Default, Debug)]
pub struct Declarations {
    /// The same edits, for the text of the scenario.
    pub changes: Vec<Change>,
    /// The variants whose expectations now cover only their own seeds.
    pub single_seeds: Vec<String>,
    /// The idle parts that the scenario now accepts.
    pub idle_parts: Vec<CoverageWarning>,
    /// The variants that fail whatever the scenario states, such as one in which no operation succeeds, each with what it misses.
    pub failing: Vec<(String, Mismatch)>,
}

/// Runs a scenario as `catalogue` does, and makes it state whatever would fail. Its claims are not tested.
///
/// # Errors
/// Fails if a variant cannot be run.
pub fn declare_outcomes(
    prepare: Prepare<'_>,
    scenario: &mut Scenario,
    limits: Limits,
    interrupted: &AtomicBool,
) -> Result<Declarations, ExperimentError> {
    let original = scenario.clone();
    let declarer = Declarer { prepare, limits, interrupted };
    scenario.known_failures.retain(|name, _| scenario.variants.iter().any(|variant| variant.name == *name));
    for index in 0..scenario.variants.len() {
        declarer.declare_own_seed(scenario, index)?;
    }

    // The clients that need a response depend on the expected verdicts of all variants.
    let mut declarations = Declarations::default();
    let mut verifications = Vec::new();
    for index in 0..scenario.variants.len() {
        declarer.declare_unanswered(scenario, index)?;
        let verification = if let Some(verification) = declarer.pass_all_seeds(scenario, index)? {
            verification
        } else {
            let variant = &mut scenario.variants[index];
            let (from, to) = (variant.seed, variant.seed.saturating_add(1));
            variant.expect.seeds = (from < to).then_some(SeedRange { from, to, occurs: Occurs::Always });
            declarations.single_seeds.push(variant.name.clone());
            verify_default_seed(&declarer.case(scenario, index)?, limits)
        };
        if let Some(mismatch) = verification.missed.first() {
            declarations.failing.push((scenario.variants[index].name.clone(), mismatch.clone()));
        }
        verifications.push(verification);
    }

    for part in idle_parts(&verifications.iter().collect::<Vec<_>>()).into_iter().flatten() {
        if !scenario.allow_idle.contains_key(&part.name) {
            scenario.allow_idle.insert(part.name.clone(), IDLE_REASON.to_owned());
            declarations.idle_parts.push(part);
        }
    }
    declarations.changes = changes(&original, scenario)?;
    Ok(declarations)
}

/// Adds an entry to `allow_idle` for each part that has no effect with the own seed of some variant.
pub fn declare_idle_parts(prepare: Prepare<'_>, scenario: &mut Scenario, limits: Limits, reason: &str) {
    for variant in &scenario.variants.clone() {
        let Ok(experiment) = prepare(scenario, variant) else { continue };
        let (_, coverage) = experiment.run_accounted(variant.seed, limits, &AtomicBool::new(false));
        for warning in coverage.warnings() {
            scenario.allow_idle.insert(warning.name.clone(), reason.to_owned());
        }
    }
}

/// Records the failures of a variant's run, if it has any, in `known_failures`. Violated invariants other than the cause go to
/// `expect`. The cause stays unexpected, so `run` still fails.
pub fn declare_failure(scenario: &mut Scenario, index: usize, assessment: &Assessment) {
    let Some(cause) = assessment.cause().filter(|_| assessment.has_failed()) else { return };
    let variant = &mut scenario.variants[index];
    let expects_violation = variant.expect.verdict == ExpectedVerdict::NotLinearizable;
    let mut rules = vec![invariant_title(cause.rule).to_owned()];
    for finding in assessment.findings().iter().filter(|finding| finding.kind.severity() >= Severity::Failure)
    {
        let title = invariant_title(finding.rule).to_owned();
        if rules.contains(&title) {
            continue;
        }
        if finding.is_violation() {
            if !lists_invariant(&variant.expect, finding.rule) {
                variant.expect.violates.push(title);
            }
        } else if finding.rule != LINEARIZABILITY || !expects_violation {
            rules.push(title);
        }
    }

    let name = variant.name.clone();
    scenario.known_failures.insert(name, rules);
}

/// The settings of the runs of [`declare_outcomes`].
struct Declarer<'a> {
    prepare: Prepare<'a>,
    limits: Limits,
    interrupted: &'a AtomicBool,
}

impl Declarer<'_> {
    fn case<'s>(&self, scenario: &'s Scenario, index: usize) -> Result<Case<'s>, ExperimentError> {
        let variant = &scenario.variants[index];
        Ok(Case { variant, experiment: (self.prepare)(scenario, variant)? })
    }

    fn passes_own_seed(&self, scenario: &Scenario, index: usize) -> Result<bool, ExperimentError> {
        Ok(verify_default_seed(&self.case(scenario, index)?, self.limits).has_passed())
    }

    /// Replaces an expectation that the variant's own seed misses.
    fn declare_own_seed(&self, scenario: &mut Scenario, index: usize) -> Result<(), ExperimentError> {
        if self.passes_own_seed(scenario, index)? {
            return Ok(());
        }
        scenario.known_failures.remove(&scenario.variants[index].name);
        scenario.variants[index].expect = Expectation::new(ExpectedVerdict::Linearizable);

        let Case { variant, experiment } = self.case(scenario, index)?;
        let run = Assessor::new(&experiment, self.limits, self.interrupted).run(&experiment, variant.seed);
        if run.result.verdict_kind() == VerdictKind::NotLinearizable {
            let kind = experiment.explain(&run.result).map(|explanation| explanation.kind.name().to_owned());
            scenario.variants[index].expect =
                Expectation { anomaly: kind, ..Expectation::new(ExpectedVerdict::NotLinearizable) };
        }
        if !self.passes_own_seed(scenario, index)? {
            declare_failure(scenario, index, &run.result.assessment);
        }
        Ok(())
    }

    /// Declares the clients that get a response only in a variant with an anomaly.
    fn declare_unanswered(&self, scenario: &mut Scenario, index: usize) -> Result<(), ExperimentError> {
        let mut verification = Verification::default();
        verification.check_responses_of(self.prepare, scenario, &self.case(scenario, index)?);
        if verification.unanswered.is_told {
            return Ok(());
        }
        let clients = (0..scenario.clients.len())
            .filter(|&client| verification.unanswered.clients.contains(&scenario.clients[client].name))
            .map(ClientId::from_index)
            .collect();
        let by = VirtualTime(scenario.duration.0);
        scenario.variants[index].expect.available =
            vec![Available { clients, from: VirtualTime::ZERO, by, completes: Completes::None }];
        Ok(())
    }

    /// Returns the result of all the seeds of a variant, unless it has further seeds that fail or would take too long.
    fn pass_all_seeds(
        &self,
        scenario: &Scenario,
        index: usize,
    ) -> Result<Option<Verification>, ExperimentError> {
        let case = self.case(scenario, index)?;
        let plan = Plan { threads: self.limits.threads, limits: self.limits, most_seeds: None };
        let runs = plan.max_runs(std::slice::from_ref(&case));
        let operations: usize =
            case.experiment.world.clients.iter().map(|client| client.workload.operations()).sum();
        if runs > 1 && runs.saturating_mul(operations as u64) > MAX_OPERATIONS {
            return Ok(None);
        }
        let verification = verify_until_failure(&case, plan, self.interrupted);
        Ok((runs == 1 || verification.has_passed()).then_some(verification))
    }
}

/// Returns the changes that give the text of `original` the statements of `declared`.
fn changes(original: &Scenario, declared: &Scenario) -> Result<Vec<Change>, ExperimentError> {
    let text = declared.to_json().map_err(|error| ExperimentError::World(error.to_string().into()))?;
    let file: Json = serde_json::from_str(&text).expect("a scenario is JSON");
    let change = |path: String, object: &Json| Change {
        path,
        value: object.as_object().cloned().unwrap_or_default().into(),
    };

    let mut changes = Vec::new();
    for (index, (old, new)) in original.variants.iter().zip(&declared.variants).enumerate() {
        if old.expect != new.expect {
            changes.push(change(format!("variants.{index}.expect"), &file["variants"][index]["expect"]));
        }
    }
    if original.known_failures != declared.known_failures {
        changes.push(change("known_failures".to_owned(), &file["known_failures"]));
    }
    if original.allow_idle != declared.allow_idle {
        changes.push(change("allow_idle".to_owned(), &file["allow_idle"]));
    }
    Ok(changes)
}
