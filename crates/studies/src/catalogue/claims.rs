//! Tests that the variants a scenario presents as fixes work, and that the faults it presents as causes are needed.
//!
//! A variant can meet its expectation by luck, and a scenario with fixed delays produces the same run for every seed. A fix must
//! therefore pass four tests: a sweep of the scenario as written, a sweep with random message delays, and model checking both without
//! and with a timeout and a crash. The searches are limited by their number of states, not by time, so results are reproducible.

use anachron_experiment::catalogue::{Case, Mismatch, Plan, Verification, verify};
use anachron_experiment::explore::{self, ExploreError, Outcome, Progress, Settings};
use anachron_loader::Source;
use anachron_report::number::count;
use anachron_scenario::{Change, Claims, Expectation, ExpectedVerdict, Occurs, SeedRange, Variant};
use anachron_studies_output::catalogue::{ClaimKind, ClaimResult, Finding};

use super::{CatalogueResults, Selection, describe_mismatch, scenario_file};
use crate::{Error, Evaluator, Event, Status};

/// The seeds of each sweep.
const SEEDS: SeedRange = SeedRange { from: 0, to: 200, occurs: Occurs::Always };

/// The delay of messages between nodes in the second sweep.
const RANDOM_LATENCY: &str = r#"{"exponential":{"mean":"5ms"}}"#;

/// A search stops once it has explored this many states.
const MAX_STATES: u64 = 30_000;

/// The number of seeds for the claims of the whole built-in catalogue, whose full tests take four times as long as its variants.
const BUILT_IN_SEEDS: u64 = 2;

/// The maximum numbers of timeouts and crashes in each search. `None` allows a timeout only if operations need one.
const SEARCH_BOUNDS: [(Option<u8>, u8); 2] = [(None, 0), (Some(1), 1)];

/// How far the tests of claims go.
#[derive(Clone, Copy)]
struct Depth {
    /// The plan of each sweep.
    plan: Plan,
    /// The number of states after which a search stops.
    max_states: u64,
}

impl Evaluator<'_> {
    /// Tests the claimed fixes and causes of the variants in `results`, and adds the findings to `results`.
    ///
    /// A fix must pass seed sweeps and, if the variant supports it, bounded model checking. Removing a cause must remove the
    /// first variant's anomaly; causes are tested only if that variant was selected. If the anomaly does not occur in the
    /// first place, a claim that is not refuted is reported as untested, and the status is at best undecided. `max_seeds` limits the number of seeds in
    /// each sweep.
    ///
    /// # Errors
    /// Fails if a variant is invalid.
    pub(super) fn verify_claims(
        &self,
        results: &mut CatalogueResults<'_>,
        max_seeds: Option<u64>,
    ) -> Result<(), Error> {
        let mut claims = Vec::new();
        // The claims are not about a node program that has replaced the variants.
        for selected in
            results.by_scenario().filter(|selected| !Source::has_default_expectation(selected[0].variant))
        {
            let (source, label) = (selected[0].source, selected[0].label);
            let (scenario, Claims { fixes, causes, .. }) =
                (&source.scenario, source.document.claims().unwrap_or_default());
            let causes = causes.into_iter().map(|fault| (ClaimKind::Cause, None, fault));
            let fixes = fixes.into_iter().map(|name| (ClaimKind::Fix, scenario.variant(&name), name));
            for (kind, variant, name) in causes.chain(fixes) {
                let variant = variant.unwrap_or(&scenario.variants[0]);
                if selected.iter().any(|result| result.variant.name == variant.name) {
                    claims.push((source, label, variant, kind, name));
                }
            }
        }
        if claims.is_empty() {
            return Ok(());
        }
        self.task("checking claims", Some((claims.len() as u64, "claim")), || {
            for (source, label, variant, kind, name) in claims {
                let depth = self.depth(results.selection, source, max_seeds);
                let finding = match kind {
                    ClaimKind::Cause => self.test_cause(source, &name, depth.plan)?,
                    ClaimKind::Fix if variant.name == name => self.test_fix(source, variant, depth)?,
                    ClaimKind::Fix => Finding::new(Status::Violation, "no variant has this name"),
                };
                if self.is_interrupted() {
                    results.catalogue.is_complete = false;
                    break;
                }
                if finding.status != Status::Pass {
                    self.emit(Event::Failed);
                }
                let place =
                    (finding.status != Status::Pass).then(|| source.locate(variant, &[], String::new()));
                let result = ClaimResult { source: scenario_file(source), label, place, kind, name, finding };
                self.emit(Event::Result(&result));
                self.emit(Event::Advanced);
                results.catalogue.claims.push(result);
            }
            Ok(())
        })
    }

    fn depth(&self, selection: &Selection, source: &Source, max_seeds: Option<u64>) -> Depth {
        let plan = Plan { threads: self.limits.threads, limits: self.limits, most_seeds: max_seeds };
        if selection.has_full_claims {
            return Depth { plan, max_states: MAX_STATES };
        }
        let is_in_whole_catalogue = selection.scope.has_all_built_in && source.path.is_none();
        let all_seeds = if is_in_whole_catalogue { BUILT_IN_SEEDS } else { SEEDS.to };
        let seeds = max_seeds.map_or(all_seeds, |limit| limit.min(all_seeds));
        Depth { plan: Plan { most_seeds: Some(seeds), ..plan }, max_states: MAX_STATES * seeds / SEEDS.to }
    }

    /// Tests that the first variant's anomaly disappears when the faults with this label are removed.
    fn test_cause(&self, source: &Source, label: &str, plan: Plan) -> Result<Finding, Error> {
        let mut reduced = source.clone();
        reduced.scenario.faults.retain(|fault| fault.label != label);
        if reduced.scenario.faults.len() == source.scenario.faults.len() {
            return Ok(Finding::new(Status::Violation, "no fault has this label"));
        }
        let variant = &source.scenario.variants[0];
        if !variant.expect.is_anomaly() {
            return Ok(Finding::new(Status::Violation, format!("`{}` expects no anomaly", variant.name)));
        }
        if let Some(untested) = self.untested_without_anomaly(source, plan)? {
            return Ok(untested);
        }
        let verification = self.verify_anomaly(&reduced, plan)?;
        Ok(if verification.is_met() {
            Finding::new(Status::Violation, format!("`{}` has the anomaly without this fault", variant.name))
        } else if verification.is_undecided() {
            Finding::new(Status::Undecided, "the run without this fault is undecided")
        } else if verification.is_vacuous() {
            Finding::untested("no operation succeeds without this fault")
        } else {
            Finding::new(Status::Pass, "no anomaly without it")
        })
    }

    /// Tests whether the first variant has an anomaly with its default seed.
    fn verify_anomaly(&self, source: &Source, plan: Plan) -> Result<Verification, Error> {
        let variant = &source.scenario.variants[0];
        // Any linearizability violation counts as the anomaly, even one of another kind.
        let expect = match variant.expect.verdict {
            ExpectedVerdict::NotLinearizable => Expectation::new(ExpectedVerdict::NotLinearizable),
            ExpectedVerdict::Linearizable => Expectation { seeds: None, ..variant.expect.clone() },
        };
        self.verify_variant(source, variant, expect, plan)
    }

    /// Returns the finding for a claim about an anomaly that the scenario expects but that does not occur.
    fn untested_without_anomaly(&self, source: &Source, plan: Plan) -> Result<Option<Finding>, Error> {
        // Without an expected anomaly, a fix claims only that its variant is linearizable.
        if !source.scenario.variants[0].expect.is_anomaly() {
            return Ok(None);
        }
        let (verification, name) = (self.verify_anomaly(source, plan)?, &source.scenario.variants[0].name);
        let outcome = if verification.is_undecided() { "is undecided" } else { "does not show the anomaly" };
        Ok((!verification.is_met()).then(|| Finding::untested(&format!("`{name}` {outcome}"))))
    }

    fn test_fix(&self, source: &Source, variant: &Variant, depth: Depth) -> Result<Finding, Error> {
        let Depth { plan, max_states } = depth;
        if !variant.expect.is_passing() || source.scenario.known_failures.contains_key(&variant.name) {
            return Ok(Finding::new(Status::Violation, "the variant is expected to fail"));
        }
        let delayed = source.with_changes(&[Change::new("cluster.network.latency", RANDOM_LATENCY)], &[])?;
        // Random delays change when operations complete, so the second sweep tests only safety.
        let sweeps =
            [(source, variant.expect.clone()), (&delayed, Expectation::new(ExpectedVerdict::Linearizable))];
        let mut runs = 0;
        for (source, mut expect) in sweeps {
            // These bounds are about the variant's own range.
            expect.range_metrics.clear();
            let verification =
                self.verify_variant(source, variant, Expectation { seeds: Some(SEEDS), ..expect }, plan)?;
            runs += verification.runs;
            // Random delays may keep every operation of one run from succeeding.
            if let Some(mismatch) = verification.missed.first().filter(|_| !verification.is_vacuous()) {
                return Ok(sweep_failure(source, variant, mismatch));
            }
        }
        let mut finding = self.explore_fix(source, variant, max_states);
        if finding.status == Status::Pass {
            if let Some(untested) = self.untested_without_anomaly(source, plan)? {
                return Ok(untested);
            }
            finding.evidence = format!("{}, {}", count(runs, "run"), finding.evidence);
        }
        Ok(finding)
    }

    /// Model-checks a variant within each of the [`SEARCH_BOUNDS`]. A variant that cannot be model-checked passes.
    fn explore_fix(&self, source: &Source, variant: &Variant, max_states: u64) -> Finding {
        let mut states = 0;
        for (timeouts, crashes) in SEARCH_BOUNDS {
            let settings = Settings { timeouts, crashes, limits: self.limits, ..Settings::default() };
            let should_continue =
                &mut |progress: Progress| (progress.states as u64) < max_states && !self.is_interrupted();
            let search = match explore::explore(
                source.strategies,
                &source.scenario,
                variant,
                settings,
                should_continue,
            ) {
                Ok(search) => search,
                Err(ExploreError::Vacuous { .. }) => continue,
                Err(_) => break,
            };
            if let Outcome::Wrong(steps, _) = &search.report.outcome {
                let failure =
                    search.failure.map_or_else(|| "violation".to_owned(), |failure| failure.to_string());
                let (Source { executable, name, options, .. }, timeouts) = (source, search.timeouts);
                let evidence =
                    format!("{failure} after {} of model checking", count(steps.len() as u64, "step"));
                let command = format!(
                    "{executable} explore {name} --variant {}{options} --timeouts {timeouts} --crashes {crashes}",
                    variant.name
                );
                return Finding { command: Some(command), ..Finding::new(Status::Violation, evidence) };
            }
            states += search.report.progress.states as u64;
        }
        Finding::new(
            Status::Pass,
            if states == 0 { "not model-checked".to_owned() } else { count(states, "state") },
        )
    }

    /// Tests a variant against `expect` instead of its own expectation.
    fn verify_variant(
        &self,
        source: &Source,
        variant: &Variant,
        expect: Expectation,
        plan: Plan,
    ) -> Result<Verification, Error> {
        let variant = &Variant { expect, ..variant.clone() };
        let case = Case { variant, experiment: source.experiment(variant)? };
        let mut result = Verification::default();
        verify(&[case], plan, self.interrupted, &|| {}, &mut |_, verification| {
            result.clone_from(verification);
        });
        Ok(result)
    }
}

fn sweep_failure(source: &Source, variant: &Variant, mismatch: &Mismatch) -> Finding {
    Finding {
        status: if mismatch.is_undecided() { Status::Undecided } else { Status::Violation },
        evidence: format!("with seed {}, {}", mismatch.seed, describe_mismatch(mismatch)),
        command: Some(source.replay_command(variant, mismatch.seed, mismatch.fingerprint)),
        is_untested: false,
    }
}
