//! Checks that scenarios produce their expected results.
//!
//! The command selects the scenarios, opens its outputs, verifies the selection, prints its account, and writes the reports. To
//! verify, this module runs each variant against its expectations, tests the claims, and compares the results with the
//! baseline.

mod baseline;
mod claims;
mod declare;
mod own_runs;
mod rare_faults;
mod remarks;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anachron_analysis::views::option_choices;
use anachron_experiment::catalogue::{Case, Mismatch, Plan, Verification, idle_parts, verify};
use anachron_loader as scenarios;
use anachron_loader::embedded::{EmbeddedSources, grid_subject};
use anachron_loader::{Source, built_in_sources_matching, check_extension, is_path, scenario_files};
use anachron_page::grid::Grid;
use anachron_report::Style;
use anachron_report::notice::{Account, Notice, Shown};
use anachron_scenario::{ScenarioError, Variant};
use anachron_studies_output::catalogue::{
    Catalogue, HardCodedResult, Header, Remark, RunFailure, ScenarioFile, ScenarioResult, Unmet,
    UnmetExpectation, VariantRecord,
};
pub use baseline::Baseline;
use baseline::Update;
pub use own_runs::OwnRuns;

use super::{Error, Evaluator, Event, Render, Status};

/// The field of a statement in a script that does not hold, where other unmet expectations have one of `expect`.
const STEPS_FIELD: &str = "steps";

/// The scenarios and variants to check. The default is empty.
#[derive(Default)]
pub struct Selection {
    /// Each scenario, with the indices of its selected variants.
    valid: Vec<(Source, Vec<usize>)>,
    /// The inputs that cannot be run.
    invalid: Vec<UnmetExpectation>,
    scope: Scope,
    /// Whether the claims are tested at full depth, however large the selection and however few its seeds.
    has_full_claims: bool,
}

/// What a selection has asked for. A baseline reports only a scenario in this scope as missing.
#[derive(Default)]
struct Scope {
    paths: Vec<PathBuf>,
    has_all_built_in: bool,
    /// The files and directories that could not be loaded, so that nothing is known about their scenarios.
    unloaded: Vec<PathBuf>,
}

/// The results of [`Evaluator::verify`].
pub struct CatalogueResults<'s> {
    selection: &'s Selection,
    /// The results so far, grouped by scenario.
    variants: Vec<VariantResult<'s>>,
    /// The same results as plain data, with those of the claims and the baseline.
    catalogue: Catalogue<'s>,
    /// The time that the runs of the variants took.
    run_time: Duration,
    /// The new baseline, if it is to be written.
    update: Option<Update>,
}

/// The runs of one variant, with the source that can repeat them.
struct VariantResult<'s> {
    source: &'s Source,
    /// The scenario's ID, or its file if another selected scenario has the same ID.
    label: &'s str,
    variant: &'s Variant,
    verification: Verification,
    /// The maximum number of seeds, if it has shortened the variant's range.
    seed_limit: Option<u64>,
    /// The mode whose guarantees are checked, if the scenario is a campaign's case.
    campaign_mode: Option<&'static str>,
}

impl Selection {
    /// Adds every variant of a scenario, and every strategy about which a script makes statements, unless the same file is already selected with the same content.
    pub fn push(&mut self, mut source: Source) {
        source.add_alternatives();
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
        if !matches!(error, scenarios::Error::NoScenarios { .. } | scenarios::Error::NoDirectory { .. }) {
            self.scope.unloaded.push(path.to_owned());
        }
        if self.invalid.iter().all(|other| other.file != path) {
            self.invalid.push(UnmetExpectation::of_input(path, line, column, error.to_string()));
        }
    }

    /// Declares that every scenario at this path is selected, so that a baseline reports any other as missing.
    pub fn push_path(&mut self, path: &Path) {
        self.scope.paths.push(path.to_owned());
    }

    /// Sets whether claims are always tested at full depth. By default, a limit on the seeds shortens their model checking in
    /// proportion, and the whole built-in catalogue gets such a limit.
    pub fn set_full_claims(&mut self, has_full_claims: bool) {
        self.has_full_claims = has_full_claims;
    }

    /// Returns whether a [filter](Evaluator::select) matches some selected variant.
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
    format!("{}/{}", source.scenario.id, variant.name).contains(filter) || source.is_described_by(filter)
}

impl Evaluator<'_> {
    /// Selects scenarios by path or by filter, or all built-in ones if there are no arguments.
    ///
    /// An argument that names an existing file or directory selects its [scenarios](scenarios::scenario_files). Any other is a filter,
    /// which selects the built-in scenarios that it [describes](Source::is_described_by), and the built-in variants whose
    /// `SCENARIO/VARIANT` contains it.
    ///
    /// # Errors
    /// Fails if a file is unreadable, invalid or misnamed, or if a directory is missing or has no scenario.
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
            for file in scenario_files(path.as_ref(), |notice| self.notify(&notice))? {
                if Path::new(path).is_dir() {
                    check_extension(&file)?;
                }
                let source = self.load(file)?;
                source.validate_names()?;
                selection.push(source);
            }
        }
        Ok(selection)
    }

    fn select_built_in(&self, filters: &[&str]) -> Result<Selection, Error> {
        let mut selection = Selection::default();
        selection.scope.has_all_built_in = filters.is_empty();
        for mut source in built_in_sources_matching(self.strategies, filters)? {
            self.executable.clone_into(&mut source.executable);
            source.add_alternatives();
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

    /// Runs each selected variant, compares the results with its expectations, and tests the claims about it.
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
        let mut cases = Vec::new();
        for (source, variant) in selection.variants() {
            cases.push(Case { variant, experiment: source.experiment(variant)? });
        }
        self.emit(Event::Result(&Header { scenarios: selection.valid.len(), variants: cases.len() }));

        let mut notices = Vec::new();
        let hard_coded =
            selection.sources().flat_map(|source| self.check_captions(source, &mut notices)).collect();

        let plan = Plan { threads: self.limits.threads, limits: self.limits, most_seeds: max_seeds };
        let start = Instant::now();
        let (variants, records) = self.run_cases(selection, &cases, plan);
        let is_complete =
            variants.len() == cases.len() && variants.iter().all(|it| !it.verification.interrupted);
        let catalogue = Catalogue {
            scenarios: selection.valid.len(),
            invalid: &selection.invalid,
            variants: records,
            claims: Vec::new(),
            hard_coded,
            notices,
            comparison: None,
            is_complete,
        };
        let mut results =
            CatalogueResults { selection, variants, catalogue, run_time: start.elapsed(), update: None };
        if is_complete {
            self.verify_claims(&mut results, max_seeds)?;
        }
        Ok(results)
    }

    /// Runs the case of each selected variant, and reports each scenario as soon as its last variant has finished.
    fn run_cases<'s>(
        &self,
        selection: &'s Selection,
        cases: &[Case<'s>],
        plan: Plan,
    ) -> (Vec<VariantResult<'s>>, Vec<VariantRecord<'s>>) {
        let sources: Vec<&Source> = selection.variants().map(|(source, _)| source).collect();
        let mut results: Vec<VariantResult<'s>> = Vec::new();
        let mut records = Vec::new();
        let on_verified = &mut |index: usize, verification: &Verification| {
            let result =
                VariantResult::new(selection, sources[index], &cases[index], plan, verification.clone());
            if result.is_unexpected() {
                self.emit(Event::Failed);
            }
            results.push(result);
            if sources.get(index + 1).is_none_or(|&next| !std::ptr::eq(next, sources[index])) {
                let finished = self.finish_variants(&results[records.len()..]);
                self.emit(Event::Result(&ScenarioResult(&finished)));
                records.extend(finished);
            }
        };
        self.task("checking scenarios", Some((plan.max_runs(cases), "seed")), || {
            verify(cases, plan, self.interrupted, &|| self.emit(Event::Advanced), on_verified);
        });

        // An interrupt may leave a scenario unfinished.
        records.extend(self.finish_variants(&results[records.len()..]));
        (results, records)
    }

    /// Determines the remarks about one scenario's variants, and reports and returns the record of each.
    fn finish_variants<'s>(&self, results: &[VariantResult<'s>]) -> Vec<VariantRecord<'s>> {
        let coverages: Vec<_> = results.iter().map(|result| &result.verification.coverage).collect();
        let idle = idle_parts(&results.iter().map(|result| &result.verification).collect::<Vec<_>>());
        let rare: Vec<_> = coverages.iter().map(|own| rare_faults::notes(own, &coverages)).collect();
        let mut records = Vec::new();
        for ((result, idle), rare) in results.iter().zip(idle).zip(rare) {
            let record = result.to_record(result.collect_remarks(&idle, rare));
            for remark in &record.remarks {
                self.announce(&format!("{}/{}: ", result.label, result.variant.name), &remark.notice);
            }
            self.emit(Event::Result(&record));
            records.push(record);
        }
        records
    }

    /// Shows observers a notice of the results, unless the text of a result has it. `subject` goes before its text.
    fn announce(&self, subject: &str, notice: &Notice) {
        if notice.shown != Shown::InResult {
            let mut named = notice.clone();
            named.text.insert_str(0, subject);
            self.emit(Event::Warning(&named.lines()));
        }
    }

    /// Adds a notice about the whole catalogue.
    fn add_notice(&self, notices: &mut Vec<Notice>, notice: Notice) {
        self.announce("", &notice);
        notices.push(notice);
    }

    /// Reports the results that a scenario's captions hard-code, and returns those that are errors.
    ///
    /// A scenario without any placeholders may have been written for a release that lacked them, so it only gets a note.
    fn check_captions<'s>(&self, source: &'s Source, notices: &mut Vec<Notice>) -> Vec<HardCodedResult<'s>> {
        // The captions describe the variants that a program has replaced.
        if source.scenario.variants.iter().all(Source::has_default_expectation) {
            return Vec::new();
        }
        let messages = source.lint_captions();
        if source.has_placeholders() {
            let places = source.document.lint_captions(&source.scenario);
            let errors = messages.into_iter().zip(places).map(|(message, place)| HardCodedResult {
                source: scenario_file(source),
                message,
                place,
            });
            return errors.inspect(|error| self.emit(Event::Result(error))).collect();
        }
        if let [first, rest @ ..] = &messages[..] {
            let more =
                if rest.is_empty() { String::new() } else { format!(" (and {} more like this)", rest.len()) };
            self.add_notice(notices, Notice::note("hard-coded-result", format!("{first}{more}")));
        }
        Vec::new()
    }
}

impl<'s> CatalogueResults<'s> {
    /// Returns the overall result.
    pub fn status(&self) -> Status {
        self.catalogue.status()
    }

    /// Returns the number of runs.
    pub fn runs(&self) -> u64 {
        self.catalogue.runs()
    }

    /// Returns the time that those runs took.
    pub fn run_time(&self) -> Duration {
        self.run_time
    }

    /// Returns the invalid inputs, the expectations that were not met, the run failures that no expectation declares, the
    /// claims that are refuted, undecided or untested, the hard-coded results, and the differences from a baseline.
    pub fn unmet(&self) -> impl Iterator<Item = UnmetExpectation> {
        self.catalogue.unmet().into_iter()
    }

    /// Returns every subject with its failures, warnings and notes.
    pub fn account(&self) -> Account {
        self.catalogue.account()
    }

    /// Formats the results as JUnit XML, with a suite per scenario and a test case per variant and per claim. A baseline has a suite too.
    pub fn junit(&self) -> String {
        self.catalogue.junit()
    }

    /// Formats the results as Markdown: a table of the failures and remarks, and a table of everything that was tested.
    pub fn markdown(&self) -> String {
        self.account().markdown()
    }

    /// Returns the lines that follow the headline: the totals of the claims, of the baseline and of the hard-coded results.
    pub fn totals(&self) -> String {
        self.catalogue.totals()
    }

    /// Returns the report for the `account` of the whole command. `own_runs` must come from these results.
    pub fn grid(&self, account: &Account, own_runs: &OwnRuns) -> Grid {
        let mut grid = Grid { choices: option_choices().clone(), ..Grid::default() };
        let mut embedded = EmbeddedSources::default();
        for VariantResult { source, variant, .. } in &self.variants {
            let subject = grid_subject(source, variant, false, &mut grid, &mut embedded);
            grid.subjects.push(subject);
        }
        self.catalogue.grid(grid, account, &own_runs.0)
    }

    fn by_scenario(&self) -> impl Iterator<Item = &[VariantResult<'s>]> {
        self.variants.chunk_by(|a, b| std::ptr::eq(a.source, b.source))
    }
}

impl Render for CatalogueResults<'_> {
    fn text(&self, style: Style) -> String {
        self.catalogue.text(style)
    }

    fn json_lines(&self) -> Vec<String> {
        self.catalogue.json_lines()
    }
}

impl<'s> VariantResult<'s> {
    /// Completes the verification of a case with the check that its clients get responses.
    fn new(
        selection: &Selection,
        source: &'s Source,
        case: &Case<'s>,
        plan: Plan,
        mut verification: Verification,
    ) -> Self {
        verification.check_responses(source.strategies, &source.scenario, case);
        Self {
            source,
            label: selection.label(source),
            variant: case.variant,
            verification,
            seed_limit: seed_limit(plan, case),
            campaign_mode: case.experiment.requirements.map(|requirements| requirements.mode.name),
        }
    }

    /// Returns whether a run has missed an expectation, has failed, or has contradicted what a script states.
    fn is_unexpected(&self) -> bool {
        let Verification { warnings, coverage, .. } = &self.verification;
        !self.verification.is_met()
            || !warnings.is_empty()
            || coverage.step_warnings().any(|step| step.difference.is_some())
    }

    /// Returns the result as plain data, with the commands that replay its failures.
    fn to_record(&self, remarks: Vec<Remark>) -> VariantRecord<'s> {
        let Self { source, label, variant, ref verification, .. } = *self;
        let missed = verification.missed.iter().map(|unmet| Unmet {
            field: unmet.field,
            expected: unmet.expected.clone(),
            found: unmet.found.clone(),
            is_undecided: unmet.is_undecided(),
            seed: unmet.seed,
            replay: source.replay_command(variant, unmet.seed, unmet.fingerprint),
            line: None,
        });
        let false_statements = verification.coverage.step_warnings().filter_map(|step| {
            let (expected, found) = step.difference.clone()?;
            Some(Unmet {
                field: STEPS_FIELD,
                expected,
                found,
                is_undecided: false,
                seed: variant.seed,
                replay: source.run_command(variant, variant.seed),
                line: Some(ScenarioError::in_steps(source.text(), step.line, String::new()).line),
            })
        });
        let warnings = verification.warnings.iter().map(|warning| RunFailure {
            finding: warning.finding.clone(),
            seed: warning.seed,
            replay: source.replay_command(variant, warning.seed, warning.fingerprint),
        });
        VariantRecord {
            source: scenario_file(source),
            label,
            variant,
            runs: verification.runs,
            is_sampled: verification.own_seed.is_some(),
            missed: missed.collect(),
            false_statements: false_statements.collect(),
            warnings: warnings.collect(),
            unanswered: verification.unanswered.clone(),
            found_at: verification.found_at,
            coverage: verification.coverage.clone(),
            interrupted: verification.interrupted,
            is_vacuous: verification.is_vacuous(),
            remarks,
        }
    }
}

fn scenario_file(source: &Source) -> ScenarioFile<'_> {
    ScenarioFile { scenario: &source.scenario, file: &source.file }
}

/// Returns the plan's maximum number of seeds, if that shortens the range of a case.
fn seed_limit(plan: Plan, case: &Case<'_>) -> Option<u64> {
    let cases = std::slice::from_ref(case);
    let unlimited = Plan { most_seeds: None, ..plan };
    let has_range = case.variant.expect.seeds.is_some();
    if has_range && plan.max_runs(cases) < unlimited.max_runs(cases) { plan.most_seeds } else { None }
}

fn describe_mismatch(mismatch: &Mismatch) -> String {
    format!("{}: expected {}, found {}", mismatch.field, mismatch.expected, mismatch.found)
}
