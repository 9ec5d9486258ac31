//! Measures how many seeds a campaign needs to find each injectable bug, and shrinks a run that shows it.

use anachron_experiment::catalogue::declare_idle_parts;
use anachron_experiment::mutants::{
    Detection, Exemption, MutantSearch, Oracle, fault_kinds, meets_expectations, seeds_to_detect,
};
use anachron_experiment::shrink::{KEPT_BY_SHRINKING, Settings, Size, expect_observed};
use anachron_scenario::Scenario;
use anachron_studies_output::mutants::{self as output, CaseSize, MutantResult};

use super::{Error, Evaluator, Event, Generator, Mutant};

/// Limits on the work for one mutant.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct MutantBudget {
    /// The number of seeds to run for each mode.
    pub seeds: u64,
    /// The maximum number of seeds to try if the first `seeds` do not expose the bug.
    pub max_seeds: u64,
    /// The maximum number of runs for shrinking.
    pub max_runs: u64,
    /// The fault generator.
    pub generator: Generator,
}

impl Default for MutantBudget {
    fn default() -> Self {
        Self { seeds: 200, max_seeds: 2_000, max_runs: 20_000, generator: Generator::default() }
    }
}

impl MutantBudget {
    fn settings(self) -> output::Settings {
        output::Settings {
            generator: self.generator.name(),
            max_seeds: self.max_seeds,
            max_runs: self.max_runs,
        }
    }
}

impl Evaluator<'_> {
    /// Returns the mutants whose bug or strategy has one of these names, or all mutants if there are no names.
    ///
    /// # Errors
    /// Returns [`Error::UnknownMutant`] for the first name that selects nothing.
    pub fn mutants(&self, names: &[String]) -> Result<Vec<Mutant>, Error> {
        let mut mutants = Mutant::all_in(self.strategies);
        let selects =
            |name: &str, mutant: &Mutant| name == mutant.weakening.name || name == mutant.entry.name;
        if let Some(name) = names.iter().find(|name| !mutants.iter().any(|mutant| selects(name, mutant))) {
            let available = mutants.iter().map(|mutant| mutant.weakening.name).collect();
            return Err(Error::UnknownMutant { name: name.clone(), available });
        }
        mutants.retain(|mutant| names.is_empty() || names.iter().any(|name| selects(name, mutant)));
        Ok(mutants)
    }

    /// Runs a campaign with an injected bug and shrinks a failing run. Returns `None` if interrupted.
    ///
    /// `previous` is the smallest scenario of an earlier result. If it still meets its expectations, it is reused and
    /// nothing is shrunk.
    pub fn test_mutant(
        &self,
        mutant: Mutant,
        budget: MutantBudget,
        previous: Option<Scenario>,
    ) -> Option<MutantResult> {
        let Self { strategies, limits, interrupted, .. } = *self;
        let MutantBudget { seeds, max_seeds, max_runs, generator } = budget;
        let (id, threads) = (mutant.id_in(strategies), limits.threads);
        let result = self.task(&id, None, || {
            let on_run = &|| self.emit(Event::Advanced);
            let mut search = MutantSearch::new(limits, interrupted);
            (search.generator, search.on_run) = (generator, on_run);
            // A bug that is believed to be harmless may still break a guarantee, so skip the additional seeds only if
            // the bug's code never runs.
            let is_executed = !matches!(mutant.exemption(generator), Some(Exemption::NotExecuted(_)));
            let max_seeds = if is_executed { max_seeds.max(seeds) } else { seeds };
            let detection = search
                .measure_detection(&mutant, seeds)
                .ok_or_else(|| search.investigate_undetected(&mutant, seeds, max_seeds));
            let previous =
                previous.filter(|scenario| meets_expectations(strategies, scenario, limits, interrupted));
            let smallest = previous.or_else(|| {
                let settings = Settings { threads, limits, most_runs: max_runs };
                let on_smaller = &|_, size: Size| self.emit(Event::Message(&size.to_string()));
                let mut scenario =
                    search.shrink_failures(&mutant, detection.as_ref().ok()?, settings, on_smaller)?.scenario;
                scenario.id.clone_from(&id);
                let prepare = &|scenario: &_, variant: &_| {
                    anachron_experiment::Experiment::with_strategies(strategies, scenario, variant)
                };
                expect_observed(prepare, &mut scenario, limits);
                declare_idle_parts(prepare, &mut scenario, limits, KEPT_BY_SHRINKING);
                Some(scenario)
            });

            let detection = detection.as_ref().map(estimate_seeds).map_err(|undetected| output::Undetected {
                text: undetected.to_string(),
                is_found_later: undetected.later.is_some(),
            });
            let search = output::Search {
                id: id.clone(),
                bug: mutant.weakening.name,
                description: mutant.weakening.summary,
                strategy: mutant.entry.name,
                settings: budget.settings(),
                exemption: mutant.exemption(generator).map(describe_exemption),
                detection,
                size: smallest.as_ref().map(case_size),
            };
            MutantResult::new(search, smallest)
        });
        (!self.is_interrupted()).then_some(result)
    }
}

/// Formats the results for `seeds` seeds per mode as a Markdown report.
pub fn mutants_markdown(results: &[MutantResult], seeds: u64) -> String {
    output::markdown(results, seeds, MutantBudget::default().settings())
}

fn describe_exemption(exemption: Exemption) -> output::Exemption {
    let is_harmless = matches!(exemption, Exemption::Harmless(_));
    output::Exemption { name: exemption.name(), reason: exemption.reason(), is_harmless }
}

/// Estimates the seeds that each check needs to expose a bug.
fn estimate_seeds(detection: &Detection) -> output::Detection {
    let Detection { mode, seeds, by, times, .. } = *detection;
    let by_check =
        std::array::from_fn(|check| (Oracle::ALL[check].name(), seeds_to_detect(by[check], seeds)));
    output::Detection { mode: mode.name, seeds, times, seeds_needed: seeds_to_detect(times, seeds), by_check }
}

fn case_size(scenario: &Scenario) -> CaseSize {
    let size = Size::of(scenario);
    CaseSize {
        operations: size.operations,
        faults: size.faults,
        text: size.to_string(),
        fault_kinds: fault_kinds(scenario).ok(),
    }
}
