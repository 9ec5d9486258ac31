//! Measures how many seeds a campaign needs to find each injectable bug, and shrinks a run that shows it.

use anachron_experiment::ENGINE;
use anachron_experiment::catalogue::declare_idle_parts;
use anachron_experiment::mutants::{
    Detection, Exemption, MutantSearch, Oracle, Undetected, fault_kinds, meets_expectations, seeds_to_detect,
};
use anachron_experiment::shrink::{KEPT_BY_SHRINKING, Settings, Size, expect_observed};
use anachron_report::notice::{Account, Notice, Shown, Subject};
use anachron_report::number::count;
use anachron_report::{Style, jsonl};
use anachron_scenario::Scenario;
use serde_json::json;

use super::markdown::{header, row};
use super::{Error, Evaluator, Event, Generator, Mutant, Render};

const NOT_SHRUNK: &str = "no failing run could be shrunk";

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

/// The result of [`Evaluator::test_mutant`].
#[non_exhaustive]
pub struct MutantResult {
    /// A small scenario that fails with the bug and passes without it.
    pub smallest: Option<Scenario>,
    id: String,
    mutant: Mutant,
    budget: MutantBudget,
    detection: Result<Detection, Undetected>,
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
            let is_executed = !matches!(mutant.exemption(), Some(Exemption::NotExecuted(_)));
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
            MutantResult { smallest, id: id.clone(), mutant, budget, detection }
        });
        (!self.is_interrupted()).then_some(result)
    }
}

impl MutantResult {
    /// Returns the account of the search. It measures the generator, so a bug that is not found is a note and no failure.
    pub fn account(&self) -> Account {
        let note = match &self.detection {
            Err(_) => Some(Notice::note("not-found", self.summary())),
            Ok(_) => self.smallest.is_none().then(|| Notice::note("not-shrunk", NOT_SHRUNK)),
        };
        Account::of("", Subject::new(&self.id, &self.summary(), note.map(|note| note.shown(Shown::InResult))))
    }

    fn summary(&self) -> String {
        let detection = match (&self.detection, self.mutant.exemption()) {
            (Ok(detection), _) => detection,
            (Err(undetected), _) if undetected.later.is_some() => {
                return format!("not found with the initial seeds. {undetected}");
            }
            (Err(_), Some(exemption)) => return format!("not found, and exempt. {}", exemption.reason()),
            (Err(undetected), None) => return format!("not found. {undetected}"),
        };
        let (median, p90) =
            seeds_to_detect(detection.times, detection.seeds).expect("a seed exposed the bug");
        let smallest = match &self.smallest {
            Some(scenario) => format!("smallest case: {}", Size::of(scenario)),
            None => NOT_SHRUNK.to_owned(),
        };
        format!(
            "found in mode {} (seeds needed: median {median}, p90 {p90}); {smallest}",
            detection.mode.name
        )
    }
}

impl Render for MutantResult {
    fn text(&self, _: Style) -> String {
        format!("{}: {}\n", self.id, self.summary())
    }

    fn json_lines(&self) -> Vec<String> {
        let (detection, size) = (self.detection.as_ref().ok(), self.smallest.as_ref().map(Size::of));
        let seeds_needed =
            |hits| seeds_to_detect(hits, detection?.seeds).map(|(p50, p90)| json!({"p50": p50, "p90": p90}));
        let by_oracle = detection.map(|detection| {
            let entries = Oracle::ALL
                .iter()
                .zip(detection.by)
                .map(|(oracle, hits)| (oracle.name(), seeds_needed(hits)));
            entries.collect::<serde_json::Value>()
        });
        let fields = json!({
            "weakening": self.mutant.weakening.name,
            "strategy": self.mutant.entry.name,
            "mode": detection.map(|detection| detection.mode.name),
            "seeds": detection.map(|detection| detection.seeds),
            "found": detection.map_or(0, |detection| detection.times),
            "until_found": detection.and_then(|detection| seeds_needed(detection.times)),
            "by": by_oracle,
            "missed": self.detection.as_ref().err().map(ToString::to_string),
            "operations": size.map(|size| size.operations),
            "faults": size.map(|size| size.faults),
            "needs": self.smallest.as_ref().and_then(|scenario| fault_kinds(scenario).ok()),
            "engine": ENGINE,
            "generator": self.budget.generator.name(),
            "exempt": self.mutant.exemption().map(Exemption::name),
        });
        vec![jsonl::line("mutant", fields)]
    }
}

const INTRODUCTION: &str = "\
# How quickly a campaign finds injected bugs

A fault-injection campaign that finds nothing is convincing only if it can find real bugs. This report injects known bugs into the
strategies, one at a time, and runs the same scenarios as `anachron campaign`. The generator does not know which bug is injected, but it was
designed and tuned with these bugs in view, so unknown bugs may take longer to find.

| Column | Meaning |
|-|-|
| mode | The mode of the strategy in which the most seeds expose the bug |
| history | Seeds needed until a history violates the mode's consistency guarantee |
| invariants | Seeds needed until a protocol invariant is violated |
| convergence | Seeds needed until the replicas fail to converge as guaranteed after healing |
| liveness | Seeds needed until operations fail to complete after healing |
| any | Seeds needed until any of these four checks fails |
| smallest case | The size of the smallest scenario found by shrinking failing runs |
| required faults | The faults and operator actions in the smallest case |

Seed counts are given as median / 90th percentile, estimated from the fraction of seeds that expose the bug. If `scenarios/weakenings` has
the smallest case, `anachron run <BUG>` replays it, and `anachron catalogue` checks that it fails with the bug and passes without it.
With `--cases DIR`, a case that is already in that directory is kept if it still exposes the bug, so shrinking again may give another size.

";

/// Formats the results for `seeds` seeds per mode as a Markdown report.
pub fn mutants_markdown(results: &[MutantResult], seeds: u64) -> String {
    let mut found = header(&[
        "injected bug",
        "mode",
        "history",
        "invariants",
        "convergence",
        "liveness",
        "any",
        "smallest case",
        "required faults",
    ]);
    let [mut rare, mut harmless, mut not_executed] = [const { String::new() }; 3];
    let (mut found_early, mut found_later, mut missed) = (0, 0, 0);
    for MutantResult { smallest, id, mutant, detection, .. } in results {
        let (bug, strategy) = (mutant.weakening, mutant.entry.name);
        match (detection, mutant.exemption()) {
            (Ok(detection), _) => {
                found_early += 1;
                let seeds_needed = detection.by.iter().chain([&detection.times]).map(|&hits| {
                    seeds_to_detect(hits, detection.seeds)
                        .map_or("–".to_owned(), |(median, p90)| format!("{median} / {p90}"))
                });
                let seeds_needed = seeds_needed.collect::<Vec<_>>().join(" | ");
                let [size, faults] = smallest.as_ref().map_or(["–".to_owned(), String::new()], describe_case);
                found += &row(&[id, detection.mode.name, &seeds_needed, &size, &faults]);
            }
            (Err(undetected), Some(exemption)) if undetected.later.is_none() => {
                let rows = if matches!(exemption, Exemption::Harmless(_)) {
                    &mut harmless
                } else {
                    &mut not_executed
                };
                *rows += &row(&[bug.name, strategy, bug.summary, exemption.reason()]);
            }
            (Err(undetected), _) => {
                *(if undetected.later.is_some() { &mut found_later } else { &mut missed }) += 1;
                rare += &row(&[bug.name, strategy, bug.summary, &undetected.to_string()]);
            }
        }
    }
    let section = |title: &str, introduction: &str, last_column: &str, rows: &str| {
        let header = header(&["injected bug", "strategy", "description", last_column]);
        if rows.is_empty() {
            String::new()
        } else {
            format!("\n## {title}\n\n{introduction}\n\n{header}{rows}")
        }
    };
    let sections = [
        section(
            &format!("Not found within {seeds} seeds"),
            "The search continued up to `--max-seeds`.",
            "result",
            &rare,
        ),
        section("Bugs that cannot break a guarantee", "These bugs are not counted.", "reason", &harmless),
        section(
            "Bugs in code that no mode executes",
            "These bugs are not counted. Their strategy shares its code with another, or needs an option that no mode sets.",
            "reason",
            &not_executed,
        ),
    ];
    let MutantBudget { max_seeds, max_runs, generator, .. } =
        results.first().map(|result| result.budget).unwrap_or_default();
    let generator = generator.name();
    format!(
        "{INTRODUCTION}Generated by `anachron mutants --generator {generator} --seeds {seeds} --max-seeds {max_seeds} \
         --max-runs {max_runs} --report FILE` with engine version {ENGINE}.\n\
         The campaign finds **{} of {} bugs**, {found_early} of them within {seeds} seeds per mode.\n\n{found}{}",
        found_early + found_later,
        found_early + found_later + missed,
        sections.concat()
    )
}

/// Describes a scenario's size and its kinds of fault.
fn describe_case(scenario: &Scenario) -> [String; 2] {
    let Size { operations, faults, .. } = Size::of(scenario);
    let kinds = fault_kinds(scenario).unwrap_or_default();
    [
        format!("{}, {}", count(operations as u64, "operation"), count(faults as u64, "fault")),
        if kinds.is_empty() { "none".to_owned() } else { kinds.join(", ") },
    ]
}
