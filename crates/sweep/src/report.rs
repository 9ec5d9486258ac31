//! Builds the HTML report of a sweep: its rows against its seeds, and its failures by cause.

mod findings;
mod result;
mod seeds;

use anachron_analysis::views::option_choices;
use anachron_experiment::campaign::{self, Generator};
use anachron_loader::embedded::{EmbeddedSources, PLACEHOLDER_SEED, grid_subject, replay_template};
use anachron_loader::{Source, quote};
use anachron_page::grid::{self, Grid, ReplayTemplate, Subject};
use anachron_report::Style;
use anachron_report::number::{count, thousands};
pub(super) use seeds::SeedMap;

use super::plan::sources_of_rows;
use super::{Error, ModeSettings, RecordedModes, Results, Row, identity};

impl Results {
    /// Returns the report, without its headline and sections. It has cells only if the [seeds were
    /// mapped](super::Sweep::map_seeds), and can open them only if it has the `source` that was swept.
    ///
    /// # Errors
    /// Fails if a row's settings do not apply to `source`.
    pub fn grid(&self, source: Option<&Source>, executable: &str, style: Style) -> Result<Grid, Error> {
        let mut grid = Grid {
            title: self.scenario().to_owned(),
            has_seeds: true,
            choices: option_choices().clone(),
            ..Grid::default()
        };
        let sources: Vec<_> = match source {
            Some(source) => {
                sources_of_rows(source, &self.header, Some((&self.header, &self.progress.tallies)))
                    .collect::<Result<_, _>>()?
            }
            None => Vec::new(),
        };
        let mut embedded = EmbeddedSources::default();
        for row in self.rows() {
            let subject = match sources.get(row.index) {
                Some(source) => grid_subject(
                    source,
                    source.variant(Some(row.variant()))?,
                    self.header.chaos.is_some(),
                    &mut grid,
                    &mut embedded,
                ),
                None => row.with_mode_scenario(row.stored_subject(executable, style), &mut grid),
            };
            grid.findings.extend(findings::of_row(self, row, &subject, executable));
            grid.subjects.push(Subject { label: row.label(), ..subject });
            let cells = self.seed_map.as_ref().map(|map| map.cells(row)).unwrap_or_default();
            grid.rows.push(grid::Row { label: row.label(), summary: row.totals(), cells });
        }
        let first = self.header.first_seed;
        let seeds = self.rows().map(|row| row.summary().seeds).max().unwrap_or(0);
        if let Some(map) = &self.seed_map
            && seeds > 0
        {
            let cell = match map.cell_width(seeds) {
                1 => "Select a cell to open its run".to_owned(),
                width => format!("Each cell summarizes {}, and opens the worst", count(width, "run")),
            };
            grid.deck = format!("{} per row, from seed {first}. {cell}.", count(seeds, "seed"));
        }
        Ok(grid)
    }

    /// Returns whether `source` behaves like the scenario that was swept.
    pub fn is_sweep_of(&self, source: &Source) -> bool {
        let header = &self.header;
        let hashes =
            if header.chaos.is_some() { identity::chaos_hashes(source) } else { identity::hashes(source) };
        (header.behavior_hash == Some(hashes.behavior) || header.text_hash == hashes.text)
            && identity::delay_hash(source, &header.cases).is_ok_and(|hash| hash == header.delay_hash)
    }
}

impl Row<'_> {
    /// Returns the counts of the row's problems, such as `7 of 20 not linearizable, 1 undecided`.
    pub(super) fn totals(self) -> String {
        let summary = self.summary();
        let broken = self.broken_guarantees();
        // Tests and campaigns, whose runs have causes, may require other models than linearizability.
        let violation =
            if self.causes().is_empty() || broken.is_some() { "not linearizable" } else { "inconsistent" };
        let counts = [
            (self.unexpected(), "with an unexpected verdict"),
            (broken.unwrap_or(0), "broke a guarantee"),
            (summary.violations, violation),
            (if broken.is_some() { 0 } else { summary.unsound }, "with a run failure"),
            (summary.undecided, "undecided"),
            (summary.cut_off, "cut short"),
            (summary.nothing_observed, "with nothing to check"),
            (self.coverage().runs_outside_fault_model(), "outside the fault model"),
        ];
        let parts = counts.iter().filter(|(runs, _)| *runs > 0);
        let mut parts: Vec<String> =
            parts.map(|(runs, problem)| format!("{} {problem}", thousands(*runs))).collect();
        if !self.coverage().false_statements().is_empty() {
            parts.push("a false statement in the script".to_owned());
        }
        if parts.is_empty() {
            format!("no violation in {}", count(summary.seeds, "run"))
        } else {
            parts.join(", ")
        }
    }

    /// Lets the browser draw and run the scenarios of a built-in mode.
    fn with_mode_scenario(self, subject: Subject, grid: &mut Grid) -> Subject {
        let Some(recorded) = &self.header().campaign else { return subject };
        let ModeSettings { generator, bug } = match recorded.settings() {
            Ok(settings) => settings,
            Err(missing) => {
                let hint = format!(
                    "This report's simulator does not have {}, so {}.",
                    missing.description(),
                    missing.hint()
                );
                return Subject { hint, ..subject };
            }
        };
        let Some((_, mode)) = campaign::find(self.variant()) else {
            return Subject {
                hint: "This report's simulator has only the built-in strategies.".to_owned(),
                ..subject
            };
        };
        let bugs = Vec::from_iter(bug.map(str::to_owned));
        let source = Source::load(campaign::builtin_scenario_id(mode, 0))
            .and_then(|source| source.with_changes(&[], &bugs));
        let Ok(source) = source else { return subject };
        Subject {
            replay: subject.replay,
            chaos: Some(Vec::new()),
            generator: Some(generator.name()),
            ..grid_subject(
                &source,
                &source.scenario.variants[0],
                false,
                grid,
                &mut EmbeddedSources::default(),
            )
        }
    }

    /// Describes how to replay the row from what its sweep file records. That is never a program to run, because the file
    /// may be untrusted.
    fn stored_subject(self, executable: &str, style: Style) -> Subject {
        let header = self.header();
        let variant = self.variant();
        if let Some(arguments) = self.replay_arguments(PLACEHOLDER_SEED, style) {
            return Subject {
                replay: replay_template(&format!("{executable} run {arguments}")),
                ..Subject::default()
            };
        }
        if header.scenario.ends_with(" (guided)") {
            let hint = "A run of a guided search replays only from the file that the search saved.";
            return Subject { hint: hint.to_owned(), ..Subject::default() };
        }
        let option = |name: &str, value: &str| format!(" --{name}={}", quote(value.as_ref(), style));
        if let Some(RecordedModes { generator, bug }) = &header.campaign {
            // The stored name may be any text.
            let generator =
                Generator::option_for(&generator.replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
            let bugs = bug.as_deref().map(|bug| option("inject-bug", bug)).unwrap_or_default();
            let mode = quote(variant.trim_start_matches('-').as_ref(), style);
            let start = format!("{executable} campaign {mode} {generator}{bugs}");
            let end =
                if header.host.is_some() { "  # append the campaign's --bin and arguments" } else { "" };
            return Subject {
                replay: Some(ReplayTemplate { start, end: end.to_owned(), ..ReplayTemplate::default() }),
                ..Subject::default()
            };
        }
        // Only the sweep of a scenario has a behaviour hash, and only the others group their runs by cause.
        let is_scenario = header.behavior_hash.is_some() || header.host.is_none() && self.causes().is_empty();
        let command = if is_scenario {
            let changes =
                self.parameters().iter().map(|(path, value)| super::options::change(path, value.clone()));
            let changes: String = changes.map(|change| option("set", &change.to_string())).collect();
            format!("run{}{changes}", option("variant", variant))
        } else if header.scenario == format!("test-{variant}") {
            "test".to_owned()
        } else {
            "cluster".to_owned()
        };
        let start = format!("{executable} {command}");
        Subject {
            replay: Some(ReplayTemplate { start, options: String::new(), end: " ARGUMENTS".to_owned(), checks_run: true }),
            hint: "Replace ARGUMENTS with those of the search, except for its seeds, variants, `--shard` and output files."
                .to_owned(),
            ..Subject::default()
        }
    }
}
