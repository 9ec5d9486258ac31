//! Checks that scenarios produce their expected results.

mod baseline;
mod claims;
mod idle_faults;
mod render;
mod report;

use std::path::{Path, PathBuf};

use anachron_experiment::catalogue::{Case, Mismatch, Plan, Verification, verify};
use anachron_scenario::{ScenarioError, Variant, documented_name};

use super::{Error, Evaluator, Event, Status};
use crate::runs::{CoverageWarning, Fingerprint, warnings_text};
use crate::scenarios::{self, CATALOGUE, INJECTED_BUGS, Source, is_path, scenario_files, strategy_warning};
pub use baseline::Baseline;
use baseline::{Comparison, Difference};
use claims::ClaimResult;
use render::{HardCodedResult, Header, ScenarioResult, describe_warning, warning_field};

const SEEDS_HINT: &str = r#"hint: to test more, set `expect.seeds` in the variant: `"expect": {"verdict": "linearizable", "seeds": {"from": 0, "to": 100}}`"#;

/// The [`Problem::field`] of a statement in a script that does not hold.
const STEPS_FIELD: &str = "steps";

/// The scenarios and variants to check. The default is empty.
#[derive(Default)]
pub struct Selection {
    /// Each scenario, with the indices of its selected variants.
    valid: Vec<(Source, Vec<usize>)>,
    invalid: Vec<UnmetExpectation>,
    /// The files and directories that were asked for.
    paths: Vec<PathBuf>,
    is_strict: bool,
}

/// The results of [`Evaluator::verify`].
pub struct CatalogueResults<'s> {
    scenarios: usize,
    /// The results so far, grouped by scenario.
    variants: Vec<VariantResult<'s>>,
    /// The claims that [`Evaluator::verify_claims`] has tested, grouped by scenario.
    claims: Vec<ClaimResult<'s>>,
    /// The hard-coded results in captions that count as errors; see [`Evaluator::check_captions`].
    hard_coded: Vec<HardCodedResult<'s>>,
    /// The inputs that could not be run.
    invalid: &'s [UnmetExpectation],
    /// The files and directories that were asked for.
    paths: &'s [PathBuf],
    /// The result of comparing the catalogue with a baseline, if it has one.
    comparison: Option<Comparison>,
    is_complete: bool,
}

/// An expectation that was not met, and its location in the scenario file.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct UnmetExpectation {
    /// The scenario file.
    pub file: PathBuf,
    /// The line, starting at 1.
    pub line: usize,
    /// The column, starting at 1.
    pub column: usize,
    /// The scenario and variant.
    pub title: String,
    /// The expected and actual results, or the evidence against a claim, followed by a replay command if there is one.
    pub message: String,
}

impl UnmetExpectation {
    /// Creates an unmet expectation that is located at one of the variant's fields. `fields` is the path to that
    /// field; an empty path refers to the variant itself.
    fn new(source: &Source, variant: &Variant, fields: &[&str], message: String) -> Self {
        let location = source.locate(variant, fields, String::new());
        Self {
            file: source.file.clone().into(),
            line: location.line,
            column: location.column,
            title: format!("{} {}", source.scenario.id, variant.name),
            message,
        }
    }
}

struct VariantResult<'s> {
    source: &'s Source,
    /// The scenario's ID, or its file if another selected scenario has the same ID.
    label: &'s str,
    variant: &'s Variant,
    verification: Verification,
    /// The reasons to doubt that the runs have tested the scenario, given what its other variants have exercised.
    doubts: Vec<CoverageWarning>,
    /// The notes about faults that have acted in almost no run.
    rare_faults: Vec<String>,
    /// The maximum number of seeds, if it has shortened the variant's range.
    seed_limit: Option<u64>,
    /// The mode whose guarantees are checked, if the scenario is a campaign's case.
    campaign_mode: Option<&'static str>,
    /// Whether a random scenario has passed with the only seed that ran. That is a test, so `--strict` accepts it.
    is_one_sample: bool,
    is_strict: bool,
}

impl Selection {
    /// Adds every variant of a scenario, unless the same file is already selected with the same content.
    pub fn push(&mut self, source: Source) {
        let real_path = |source: &Source| source.path.as_ref()?.canonicalize().ok();
        let is_same = |other: &Source| {
            other.scenario == source.scenario
                && real_path(other).is_some_and(|path| Some(path) == real_path(&source))
        };
        if self.sources().any(is_same) {
            return;
        }
        let variants = (0..source.scenario.variants.len()).collect();
        self.valid.push((source, variants));
    }

    /// Adds an input that cannot be run, so that the results list it as an error and do not pass.
    pub fn push_invalid(&mut self, path: &Path, error: &scenarios::Error) {
        let (line, column) = match error {
            scenarios::Error::Invalid { errors, .. } => {
                errors.first().map_or((1, 1), |first| (first.line, first.column))
            }
            scenarios::Error::Encoding { line, column, .. } => (*line, *column),
            _ => (1, 1),
        };
        if self.invalid.iter().all(|other| other.file != path) {
            let title = path.display().to_string();
            self.invalid.push(UnmetExpectation {
                file: path.to_owned(),
                line,
                column,
                title,
                message: error.to_string(),
            });
        }
    }

    /// Declares that every scenario at this path is selected, so that a baseline reports any other as missing.
    #[doc(hidden)]
    pub fn push_path(&mut self, path: &Path) {
        self.paths.push(path.to_owned());
    }

    /// Sets whether a [warning](crate::runs::Coverage::warnings) fails its variant. The default is `false`.
    pub fn set_strict(&mut self, is_strict: bool) {
        self.is_strict = is_strict;
    }

    /// Returns whether `filter` is a substring of some selected `SCENARIO/VARIANT`.
    pub fn matches(&self, filter: &str) -> bool {
        self.variants().any(|(source, variant)| matches(source, variant, filter))
    }

    /// Returns the selected scenarios.
    pub fn sources(&self) -> impl Iterator<Item = &Source> {
        self.valid.iter().map(|(source, _)| source)
    }

    fn label<'s>(&self, source: &'s Source) -> &'s str {
        let is_shared = self.sources().filter(|other| other.scenario.id == source.scenario.id).count() > 1;
        if is_shared && source.path.is_some() { &source.file } else { &source.scenario.id }
    }

    fn variants(&self) -> impl Iterator<Item = (&Source, &Variant)> {
        self.valid.iter().flat_map(|(source, indices)| {
            indices.iter().map(move |&index| (source, &source.scenario.variants[index]))
        })
    }
}

fn matches(source: &Source, variant: &Variant, filter: &str) -> bool {
    format!("{}/{}", source.scenario.id, variant.name).contains(filter)
}

impl Evaluator<'_> {
    /// Selects scenarios by path or by filter, or all built-in ones if there are no arguments.
    ///
    /// An argument that names an existing file or directory selects its [scenarios](scenario_files). Any other is a filter,
    /// which selects the built-in variants whose `SCENARIO/VARIANT` contains it.
    ///
    /// # Errors
    /// Fails if a file is unreadable or invalid, or if a directory is missing or has no scenario.
    pub fn select(&self, filters: &[impl AsRef<str>]) -> Result<Selection, Error> {
        let (paths, filters): (Vec<&str>, Vec<&str>) =
            filters.iter().map(AsRef::as_ref).partition(|argument| is_path(Path::new(argument)));
        let mut selection = if filters.is_empty() && !paths.is_empty() {
            Selection::default()
        } else {
            self.select_built_in(&filters)?
        };
        for path in paths {
            selection.push_path(path.as_ref());
            for file in scenario_files(path.as_ref(), |warning| self.emit(Event::Warning(warning)))? {
                let mut source = Source::load_with(file, self.strategies)?;
                self.executable.clone_into(&mut source.executable);
                selection.push(source);
            }
        }
        Ok(selection)
    }

    fn select_built_in(&self, filters: &[&str]) -> Result<Selection, Error> {
        let mut selection = Selection::default();
        for built_in in CATALOGUE.iter().chain(INJECTED_BUGS) {
            let source = self.load(built_in.id)?;
            let variants = &source.scenario.variants;
            let is_selected = |&index: &usize| {
                filters.is_empty() || filters.iter().any(|filter| matches(&source, &variants[index], filter))
            };
            let indices: Vec<usize> = (0..variants.len()).filter(is_selected).collect();
            if !indices.is_empty() {
                selection.valid.push((source, indices));
            }
        }
        Ok(selection)
    }

    /// Runs each selected variant and compares the results with its expectations.
    ///
    /// `max_seeds` limits the number of seeds per variant, unless the variant expects its result with only some seeds.
    ///
    /// # Errors
    /// Fails if a variant is invalid.
    pub fn verify<'s>(
        &self,
        selection: &'s Selection,
        max_seeds: Option<u64>,
    ) -> Result<CatalogueResults<'s>, Error> {
        let selected: Vec<(&Source, &Variant)> = selection.variants().collect();
        let mut cases = Vec::new();
        let mut warnings = Vec::new();
        for &(source, variant) in &selected {
            cases.push(Case { variant, experiment: source.experiment(variant)? });
            if let Some(warning) = strategy_warning(variant).filter(|warning| !warnings.contains(warning)) {
                self.emit(Event::Warning(&warning));
                warnings.push(warning);
            }
        }
        self.emit(Event::Result(&Header { scenarios: selection.valid.len(), variants: cases.len() }));
        let hard_coded = selection.sources().flat_map(|source| self.check_captions(source)).collect();
        let plan = Plan { threads: self.limits.threads, limits: self.limits, most_seeds: max_seeds };
        let mut results: Vec<VariantResult<'s>> = Vec::new();
        let mut scenario_start = 0;
        let on_verified = &mut |index: usize, verification: &Verification| {
            let (source, variant) = selected[index];
            let mut verification = verification.clone();
            verification.check_responses_with(source.strategies, &source.scenario, &cases[index]);
            if !verification.is_met()
                || !verification.warnings.is_empty()
                || has_step_difference(&verification)
            {
                self.emit(Event::Failed);
            }
            results.push(VariantResult {
                source,
                label: selection.label(source),
                variant,
                is_one_sample: verification.is_met() && cases[index].samples_one_seed(),
                verification,
                doubts: Vec::new(),
                rare_faults: Vec::new(),
                seed_limit: seed_limit(plan, &cases[index]),
                campaign_mode: cases[index]
                    .experiment
                    .requirements
                    .map(|requirements| requirements.mode.name),
                is_strict: selection.is_strict,
            });
            if selected.get(index + 1).is_none_or(|&(next, _)| !std::ptr::eq(next, source)) {
                self.finish_variants(&mut results[scenario_start..]);
                self.emit(Event::Result(&ScenarioResult(&results[scenario_start..])));
                scenario_start = index + 1;
            }
        };
        self.task("checking scenarios", Some((plan.max_runs(&cases), "seed")), || {
            verify(&cases, plan, self.interrupted, &|| self.emit(Event::Advanced), on_verified);
        });
        // An interrupt may leave a scenario unfinished.
        self.finish_variants(&mut results[scenario_start..]);
        let is_complete =
            results.len() == cases.len() && results.iter().all(|result| !result.verification.interrupted);
        Ok(CatalogueResults {
            scenarios: selection.valid.len(),
            variants: results,
            claims: Vec::new(),
            hard_coded,
            invalid: &selection.invalid,
            paths: &selection.paths,
            comparison: None,
            is_complete,
        })
    }

    /// Determines the doubts about one scenario's variants, and reports each variant.
    fn finish_variants(&self, results: &mut [VariantResult<'_>]) {
        let exercised = idle_faults::exercised(results.iter().map(|result| &result.verification.coverage));
        let coverages: Vec<_> = results.iter().map(|result| &result.verification.coverage).collect();
        let rare_faults: Vec<_> =
            coverages.iter().map(|own| idle_faults::rare_fault_notes(own, &coverages)).collect();
        for (result, rare_faults) in results.iter_mut().zip(rare_faults) {
            result.rare_faults = rare_faults;
            result.doubts = idle_faults::doubts(&result.verification.coverage, &exercised);
            let steps = result.verification.coverage.step_warnings();
            let differences: Vec<_> = steps.filter(|step| step.difference.is_some()).collect();
            result.doubts.retain(|doubt| differences.iter().all(|step| step.text != doubt.text));

            let name = format!("{}/{}", result.label, result.variant.name);
            if !result.is_strict {
                warnings_text(&name, &result.doubts).lines().for_each(|line| self.emit(Event::Warning(line)));
            }
            for note in &result.rare_faults {
                self.emit(Event::Warning(&format!("note: {name}: {note}")));
            }
            if result.is_one_sample {
                let seed = result.variant.seed;
                let warning = format!("warning: {name}: only seed {seed} of this random scenario ran");
                self.emit(Event::Warning(&warning));
                self.emit(Event::Warning(SEEDS_HINT));
            }
            self.emit(Event::Result(result));
        }
    }

    /// Reports the results that a scenario's captions hard-code, and returns those that are errors.
    ///
    /// A scenario without any placeholders may have been written for a release that lacked them, so it only gets a warning.
    fn check_captions<'s>(&self, source: &'s Source) -> Vec<HardCodedResult<'s>> {
        // The captions describe the variants that a program has replaced.
        if source.scenario.variants.iter().all(Source::has_default_expectation) {
            return Vec::new();
        }
        let messages = source.lint_captions();
        if source.has_placeholders() {
            let errors = messages.into_iter().map(|message| HardCodedResult { source, message });
            return errors.inspect(|error| self.emit(Event::Result(error))).collect();
        }
        if let [first, rest @ ..] = &messages[..] {
            let more =
                if rest.is_empty() { String::new() } else { format!(" (and {} more like this)", rest.len()) };
            self.emit(Event::Warning(&format!("warning: {first}{more}")));
        }
        Vec::new()
    }
}

impl<'s> CatalogueResults<'s> {
    /// Returns the overall result.
    pub fn status(&self) -> Status {
        if !self.is_complete {
            return Status::Interrupted;
        }
        let has_file_error =
            !self.hard_coded.is_empty() || !self.invalid.is_empty() || !self.differences().is_empty();
        let file_status = has_file_error.then_some(Status::Violation);
        let claims = self.claims.iter().map(|claim| claim.finding.status);
        let variants = self.variants.iter().map(VariantResult::status);
        variants.chain(claims).chain(file_status).max().unwrap_or(Status::Empty)
    }

    /// Returns the number of runs.
    pub fn runs(&self) -> u64 {
        total_runs(&self.variants)
    }

    /// Returns the invalid inputs, the expectations that were not met, the run failures that no expectation declares, the
    /// claims that are refuted, undecided or untested, and the differences from a baseline.
    pub fn unmet(&self) -> impl Iterator<Item = UnmetExpectation> {
        let claims = self.failed_claims().map(|claim| {
            let replay = claim.finding.command.iter().flat_map(|command| ["\n", command]);
            let message = claim.describe() + &replay.collect::<String>();
            UnmetExpectation::new(claim.source, claim.variant, &[], message)
        });
        let expectations = self.variants.iter().flat_map(|result| {
            result.problems().map(|Problem { field, text, replay, location, .. }| {
                let message = format!("{text}\n{replay}");
                let mut unmet =
                    UnmetExpectation::new(result.source, result.variant, &["expect", field], message);
                if let Some(location) = location {
                    (unmet.line, unmet.column) = (location.line, location.column);
                }
                unmet
            })
        });
        let differences = self.differences().iter().map(|difference| UnmetExpectation {
            file: difference.file.clone().into(),
            line: 1,
            column: 1,
            title: difference.title(),
            message: difference.message(),
        });
        self.invalid.iter().cloned().chain(expectations).chain(claims).chain(differences)
    }

    fn differences(&self) -> &[Difference] {
        self.comparison.as_ref().map_or(&[], |comparison| &comparison.differences)
    }

    fn failed_claims(&self) -> impl Iterator<Item = &ClaimResult<'s>> {
        self.claims.iter().filter(|claim| claim.finding.status != Status::Pass)
    }

    fn by_scenario(&self) -> impl Iterator<Item = &[VariantResult<'s>]> {
        self.variants.chunk_by(|a, b| std::ptr::eq(a.source, b.source))
    }
}

impl VariantResult<'_> {
    fn status(&self) -> Status {
        let verification = &self.verification;
        if has_step_difference(verification) && !verification.interrupted {
            Status::Violation
        } else if verification.is_met() {
            match self.problems().next() {
                None => Status::Pass,
                Some(_) if verification.warnings.is_empty() => Status::Empty,
                Some(_) => Status::Failure,
            }
        } else if verification.missed.is_empty() {
            Status::Interrupted
        } else if verification.is_undecided() {
            Status::Undecided
        } else if verification.is_vacuous() {
            Status::Empty
        } else {
            Status::Violation
        }
    }

    fn replay(&self, mismatch: &Mismatch) -> String {
        self.source.replay_command(self.variant, mismatch.seed, mismatch.fingerprint)
    }

    /// Names a seed of a `within` range that has the expected result, if the variant's own seed does not.
    fn suggest_seed(&self, mismatch: &Mismatch) -> Option<String> {
        let own = self.variant.seed;
        let found = self.verification.found_at.filter(|&found| mismatch.seed == own && found != own)?;
        Some(format!("; the variant's own seed ({own}) must have the result too, so try `\"seed\": {found}`"))
    }

    fn is_about_step(&self, warning: &CoverageWarning) -> bool {
        self.verification.coverage.step_warnings().any(|step| step.text == warning.text)
    }

    /// Returns the lines of a script whose statements do not hold and, under `--strict`, those with any other warning.
    fn step_problems(&self) -> impl Iterator<Item = Problem> {
        let steps = self.verification.coverage.step_warnings();
        steps.filter(|step| self.is_strict || step.difference.is_some()).map(|step| {
            let location = ScenarioError::in_steps(&self.source.text, step.line, String::new());
            let problem =
                if step.difference.is_some() { step.text.clone() } else { step.describe().to_string() };
            Problem {
                field: if step.difference.is_some() { STEPS_FIELD } else { "verdict" },
                text: format!("{}:{}: {problem}", self.source.file, location.line),
                replay: self.source.run_command(self.variant, self.variant.seed),
                run: None,
                location: Some(location),
            }
        })
    }

    /// Returns every reason why the variant did not pass.
    fn problems(&self) -> impl Iterator<Item = Problem> {
        let unmet = self.verification.missed.iter().map(|mismatch| Problem {
            field: mismatch.field,
            text: describe_mismatch(mismatch) + &self.suggest_seed(mismatch).unwrap_or_default(),
            replay: self.replay(mismatch),
            run: Some((mismatch.seed, mismatch.fingerprint)),
            location: None,
        });
        let doubts = if self.is_strict { &self.doubts[..] } else { &[] };
        let doubts = doubts.iter().filter(|warning| !self.is_about_step(warning)).map(|warning| Problem {
            field: "verdict",
            text: format!("{warning}; if this is intended, give `{}` a reason in `allow_idle`", warning.name),
            replay: self.source.run_command(self.variant, self.variant.seed),
            run: None,
            location: None,
        });
        self.step_problems()
            .chain(unmet)
            .chain(self.verification.warnings.iter().map(|warning| Problem {
                field: warning_field(warning),
                text: describe_warning(warning),
                replay: self.source.replay_command(self.variant, warning.seed, warning.fingerprint),
                run: Some((warning.seed, warning.fingerprint)),
                location: None,
            }))
            .chain(doubts)
    }
}

/// An unmet expectation, or a run failure that no expectation declares.
struct Problem {
    /// The field of `expect` that it concerns.
    field: &'static str,
    text: String,
    replay: String,
    /// The seed and fingerprint of the run that shows it, unless it concerns all runs.
    run: Option<(u64, Fingerprint)>,
    /// The line of a script that it concerns.
    location: Option<ScenarioError>,
}

/// Returns whether a run has contradicted what a script states.
fn has_step_difference(verification: &Verification) -> bool {
    verification.coverage.step_warnings().any(|step| step.difference.is_some())
}

/// Returns the plan's maximum number of seeds, if that shortens the range of a case.
fn seed_limit(plan: Plan, case: &Case<'_>) -> Option<u64> {
    let cases = std::slice::from_ref(case);
    let unlimited = Plan { most_seeds: None, ..plan };
    if plan.max_runs(cases) < unlimited.max_runs(cases) { plan.most_seeds } else { None }
}

fn total_runs(results: &[VariantResult<'_>]) -> u64 {
    results.iter().map(|result| result.verification.runs).sum()
}

fn describe_mismatch(mismatch: &Mismatch) -> String {
    format!("{}: expected {}, found {}", documented_name(mismatch.field), mismatch.expected, mismatch.found)
}
