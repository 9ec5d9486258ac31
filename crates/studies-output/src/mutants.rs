//! The results of searching for injected bugs, and their text, JSON and Markdown.

use anachron_environment::ENGINE;
use anachron_report::notice::markdown::{header, row};
use anachron_report::notice::{Account, Notice, Shown, Subject};
use anachron_report::number::count;
use anachron_report::{Style, jsonl};
use anachron_scenario::Scenario;
use serde_json::{Value as Json, json};

use crate::Render;

const NOT_SHRUNK: &str = "no failing run could be shrunk";

/// The result of `Evaluator::test_mutant`.
#[non_exhaustive]
pub struct MutantResult {
    /// A small scenario that fails with the bug and passes without it.
    pub smallest: Option<Scenario>,
    search: Search,
}

/// The search for one injected bug.
pub struct Search {
    /// The name of the bug, followed by its strategy if several strategies have it.
    pub id: String,
    /// The name of the bug.
    pub bug: &'static str,
    /// What the bug does.
    pub description: &'static str,
    /// The name of its strategy.
    pub strategy: &'static str,
    /// The settings of the search.
    pub settings: Settings,
    /// Why a campaign is not expected to find the bug.
    pub exemption: Option<Exemption>,
    /// Whether the initial seeds have exposed the bug.
    pub detection: Result<Detection, Undetected>,
    /// The size of the smallest scenario, if there is one.
    pub size: Option<CaseSize>,
}

/// The settings that the command in the report repeats.
#[derive(Clone, Copy)]
pub struct Settings {
    /// The name of the fault generator.
    pub generator: &'static str,
    /// The maximum number of seeds.
    pub max_seeds: u64,
    /// The maximum number of runs for shrinking.
    pub max_runs: u64,
}

/// Why a campaign is not expected to find a bug.
pub struct Exemption {
    /// The stable name of the kind of exemption.
    pub name: &'static str,
    /// The reason, as a sentence.
    pub reason: &'static str,
    /// Whether the bug's code runs but cannot break a guarantee. Otherwise no mode executes it.
    pub is_harmless: bool,
}

/// How often the seeds of the best mode expose a bug.
pub struct Detection {
    /// The name of the mode.
    pub mode: &'static str,
    /// The number of seeds that have run.
    pub seeds: u64,
    /// The number of those that expose the bug.
    pub times: u64,
    /// The median and the 90th percentile of the seeds needed until any check fails.
    pub seeds_needed: Option<(u64, u64)>,
    /// The same for each check that ever fails, with the name of the check.
    pub by_check: [(&'static str, Option<(u64, u64)>); 4],
}

/// What is known about a bug that the initial seeds do not expose.
pub struct Undetected {
    /// The result of the further search, as a sentence.
    pub text: String,
    /// Whether additional seeds expose the bug.
    pub is_found_later: bool,
}

/// The size of a shrunk scenario.
pub struct CaseSize {
    /// The number of operations.
    pub operations: usize,
    /// The number of faults.
    pub faults: usize,
    /// The whole size in words, with the nodes and clients.
    pub text: String,
    /// The kinds of its faults and operator actions, unless the scenario has no file format.
    pub fault_kinds: Option<Vec<String>>,
}

impl MutantResult {
    /// Creates the result of a search.
    #[doc(hidden)] // only for `anachron-studies`
    pub fn new(search: Search, smallest: Option<Scenario>) -> Self {
        Self { smallest, search }
    }

    /// Returns the account of the search. It measures the generator, so a bug that is not found is a note and no failure.
    pub fn account(&self) -> Account {
        let note = match &self.search.detection {
            Err(_) => Some(Notice::note("not-found", self.summary())),
            Ok(_) => self.smallest.is_none().then(|| Notice::note("not-shrunk", NOT_SHRUNK)),
        };
        Account::of(
            "",
            Subject::new(&self.search.id, &self.summary(), note.map(|note| note.shown(Shown::InResult))),
        )
    }

    fn summary(&self) -> String {
        let detection = match (&self.search.detection, &self.search.exemption) {
            (Ok(detection), _) => detection,
            (Err(undetected), _) if undetected.is_found_later => {
                return format!("not found with the initial seeds. {}", undetected.text);
            }
            (Err(_), Some(exemption)) => return format!("not found, and exempt. {}", exemption.reason),
            (Err(undetected), None) => return format!("not found. {}", undetected.text),
        };
        let (median, p90) = detection.seeds_needed.expect("a seed exposed the bug");
        let smallest = match &self.search.size {
            Some(size) => format!("smallest case: {}", size.text),
            None => NOT_SHRUNK.to_owned(),
        };
        format!("found in mode {} (seeds needed: median {median}, p90 {p90}); {smallest}", detection.mode)
    }
}

impl Render for MutantResult {
    fn text(&self, _: Style) -> String {
        format!("{}: {}\n", self.search.id, self.summary())
    }

    fn json_lines(&self) -> Vec<String> {
        let Search { bug, strategy, settings, exemption, size, .. } = &self.search;
        let detection = self.search.detection.as_ref().ok();
        let size = size.as_ref();
        let by_check = detection.map(|detection| {
            let entries = detection.by_check.iter().map(|&(name, seeds)| (name, seeds.map(quantiles_json)));
            entries.collect::<Json>()
        });
        let fields = json!({
            "weakening": bug,
            "strategy": strategy,
            "mode": detection.map(|detection| detection.mode),
            "seeds": detection.map(|detection| detection.seeds),
            "found": detection.map_or(0, |detection| detection.times),
            "until_found": detection.and_then(|detection| detection.seeds_needed.map(quantiles_json)),
            "by": by_check,
            "missed": self.search.detection.as_ref().err().map(|undetected| &undetected.text),
            "operations": size.map(|size| size.operations),
            "faults": size.map(|size| size.faults),
            "needs": size.and_then(|size| size.fault_kinds.as_ref()),
            "engine": ENGINE,
            "generator": settings.generator,
            "exempt": exemption.as_ref().map(|exemption| exemption.name),
        });
        vec![jsonl::line("mutant", fields)]
    }
}

fn quantiles_json((p50, p90): (u64, u64)) -> Json {
    json!({"p50": p50, "p90": p90})
}

const INTRODUCTION: &str = "\
# How quickly a campaign finds injected bugs

A fault-injection campaign that finds nothing is convincing only if it can find real bugs. This report injects known bugs into the
strategies, one at a time, and runs the same scenarios as `anachron campaign` with the same generator. That does not know which bug is injected, but it was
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

/// Formats the results for `seeds` seeds per mode as a Markdown report. It states `defaults` if there are no results.
pub fn markdown(results: &[MutantResult], seeds: u64, defaults: Settings) -> String {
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
    for result in results {
        let Search { id, bug, description, strategy, exemption, detection, size, .. } = &result.search;
        match (detection, exemption) {
            (Ok(detection), _) => {
                found_early += 1;
                let by_check = detection.by_check.iter().map(|&(_, seeds)| seeds);
                let seeds_needed = by_check
                    .chain([detection.seeds_needed])
                    .map(|seeds| seeds.map_or("–".to_owned(), |(median, p90)| format!("{median} / {p90}")));
                let seeds_needed = seeds_needed.collect::<Vec<_>>().join(" | ");
                let [size, faults] = size.as_ref().map_or(["–".to_owned(), String::new()], describe_case);
                found += &row(&[id, detection.mode, &seeds_needed, &size, &faults]);
            }
            (Err(undetected), Some(exemption)) if !undetected.is_found_later => {
                let rows = if exemption.is_harmless { &mut harmless } else { &mut not_executed };
                *rows += &row(&[bug, strategy, description, exemption.reason]);
            }
            (Err(undetected), _) => {
                *(if undetected.is_found_later { &mut found_later } else { &mut missed }) += 1;
                rare += &row(&[bug, strategy, description, &undetected.text]);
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
    let Settings { generator, max_seeds, max_runs } =
        results.first().map_or(defaults, |result| result.search.settings);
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
fn describe_case(size: &CaseSize) -> [String; 2] {
    let CaseSize { operations, faults, .. } = *size;
    let kinds = size.fault_kinds.as_deref().unwrap_or_default();
    [
        format!("{}, {}", count(operations as u64, "operation"), count(faults as u64, "fault")),
        if kinds.is_empty() { "none".to_owned() } else { kinds.join(", ") },
    ]
}
