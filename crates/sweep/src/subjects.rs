//! Tells the HTML report of a sweep how to run the seeds of each row again, in the browser or with a command.

use anachron_analysis::views::option_choices;
use anachron_experiment::campaign::{self, Generator};
use anachron_loader::embedded::{EmbeddedSources, PLACEHOLDER_SEED, grid_subject, replay_template};
use anachron_loader::{Source, quote, split_quoted};
use anachron_page::grid::{Grid, ReplayTemplate, Subject};
use anachron_report::Style;
use anachron_sweep_output::header::change;

use super::plan::sources_of_rows;
use super::{Error, ModeSettings, RecordedModes, Results, Row, identity};

/// Returns the report of a sweep, without its headline and sections. It has cells only if the [seeds were
/// mapped](super::Sweep::map_seeds), and can open them only if it has the `source` that was swept.
///
/// # Errors
/// Fails if a row's settings do not apply to `source`.
pub fn report_grid(
    results: &Results,
    source: Option<&Source>,
    executable: &str,
    style: Style,
) -> Result<Grid, Error> {
    let header = &results.header;
    let sources: Vec<_> = match source {
        Some(source) => sources_of_rows(source, header).collect::<Result<_, _>>()?,
        None => Vec::new(),
    };

    let mut grid = Grid { choices: option_choices().clone(), ..Grid::default() };
    let mut embedded = EmbeddedSources::default();
    let mut subjects = Vec::new();
    for row in results.rows() {
        subjects.push(match sources.get(row.index) {
            Some(source) => {
                let variant = source.variant(Some(row.variant()))?;
                grid_subject(source, variant, header.chaos.is_some(), &mut grid, &mut embedded)
            }
            None => with_mode_scenario(row, stored_subject(row, executable, style), &mut grid),
        });
    }
    Ok(results.fill_grid(grid, subjects, executable))
}

/// Returns whether `source` behaves like the scenario that was swept.
pub fn is_sweep_of(results: &Results, source: &Source) -> bool {
    let header = &results.header;
    let hashes =
        if header.chaos.is_some() { identity::chaos_hashes(source) } else { identity::hashes(source) };
    let has_same_flags = source.options.is_empty()
        && header
            .flags_of_drawn_runs()
            .is_some_and(|flags| split_quoted(&source.name).as_deref() == Some(flags));
    (has_same_flags || header.behavior_hash == Some(hashes.behavior) || header.text_hash == hashes.text)
        && identity::delay_hash(source, &header.cases).is_ok_and(|hash| hash == header.delay_hash)
}

/// Lets the browser draw and run the scenarios of a built-in mode.
fn with_mode_scenario(row: Row<'_>, subject: Subject, grid: &mut Grid) -> Subject {
    let Some(recorded) = &row.header().campaign else { return subject };
    let ModeSettings { generator, bug } = match ModeSettings::of_recorded(recorded) {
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
    let Some((_, mode)) = campaign::find(row.variant()) else {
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
        ..grid_subject(&source, &source.scenario.variants[0], false, grid, &mut EmbeddedSources::default())
    }
}

/// Describes how to replay the row from what its sweep file records. That is never a program to run, because the file
/// may be untrusted.
fn stored_subject(row: Row<'_>, executable: &str, style: Style) -> Subject {
    let header = row.header();
    let variant = row.variant();
    if let Some(arguments) = row.replay_arguments(PLACEHOLDER_SEED, style) {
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
        let generator = Generator::option_for(&generator.replace(|c: char| !c.is_ascii_alphanumeric(), "_"));
        let bugs = bug.as_deref().map(|bug| option("inject-bug", bug)).unwrap_or_default();
        let mode = quote(variant.trim_start_matches('-').as_ref(), style);
        let start = format!("{executable} campaign {mode} {generator}{bugs}");
        let end = if header.host.is_some() { "  # append the campaign's --bin and arguments" } else { "" };
        return Subject {
            replay: Some(ReplayTemplate { start, end: end.to_owned(), ..ReplayTemplate::default() }),
            ..Subject::default()
        };
    }
    // Only the sweep of a scenario has a behaviour hash, and only the others group their runs by cause.
    let is_scenario = header.behavior_hash.is_some() || header.host.is_none() && row.causes().is_empty();
    let command = if is_scenario {
        let changes = row.parameters().iter().map(|(path, value)| change(path, value.clone()));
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
