//! Records the arguments that repeat the runs of a sweep, and finds the scenarios of saved results again.

use std::path::Path;
use std::sync::Arc;

use anachron_loader::{Source, split_quoted};
use anachron_report::Style;
use anachron_strategies::StrategyEntry;
use anachron_sweep_output::file::StoredSweep;
use anachron_sweep_output::replay::{Replay, RowArguments, join, path_argument};
use anachron_sweep_output::{Error as ResultsError, Results, Row};

use super::describe::{ensure_known_generator, source_of};
use super::drawn::DrawnRow;
use super::fixed::FixedRow;
use super::{Context, Error, ModeSettings};

/// Returns the arguments of each row, or `None` if an argument cannot be recorded, such as a path that is not UTF-8.
pub(super) fn replay_of(source: &Source, rows: &[FixedRow]) -> Option<Replay> {
    let scenario = match &source.path {
        Some(path) => vec![path_argument(path)?],
        None => unquote(&source.name)?,
    };
    let delays = rows.iter().flat_map(|row| row.source.delay_files.contents()).collect();
    let rows = rows.iter().map(|FixedRow { source: row, .. }| {
        Some(RowArguments {
            scenario: if row.name == source.name { None } else { Some(unquote(&row.name)?) },
            options: unquote(&row.options)?,
            engine: row.scenario.engine_version(),
        })
    });
    let text = source.file_document.as_ref().map(|file| file.canonical_text().replace('\r', ""));
    Some(Replay { scenario, rows: rows.collect::<Option<_>>()?, text, delays })
}

fn unquote(text: &str) -> Option<Vec<String>> {
    split_quoted(text).filter(|words| join(words, Style::default()) == text.trim_start())
}

/// Loads the copy of the scenario's file that the sweep file at `path` holds, without any option of the sweep.
///
/// # Errors
/// Fails if that is not a sweep file, or has no such copy.
pub fn open_scenario_copy(path: &Path, strategies: &'static [StrategyEntry]) -> Result<Source, Error> {
    let header = StoredSweep::open(path)?.header;
    let Some(Replay { text: Some(text), delays, .. }) = header.replay else {
        let reason = "it has no copy of a scenario's file".to_owned();
        return Err(ResultsError::Invalid { path: path.to_owned(), reason: reason.into() }.into());
    };

    let mut source = Source::from_copy(path, text, &header.scenario, strategies)?;
    if !delays.is_empty() {
        source.restrict_delays(&delays);
    }
    Ok(source)
}

/// Checks that the seeds of a sweep can run again.
///
/// # Errors
/// Fails if this build does not have the generator that drew them.
pub fn ensure_generator(results: &Results) -> Result<(), Error> {
    Ok(ensure_known_generator(&results.header)?)
}

/// Returns the scenario of a row. `swept` is that of the sweep.
///
/// # Errors
/// Fails if the row's values do not apply to it, or if this build cannot draw its runs.
pub fn row_source(row: Row<'_>, swept: &Source) -> Result<Source, Error> {
    let mut source = source_of(row.header(), row.case(), swept)?;
    // Any further override is the user's, and may name a file.
    source.delay_files = Arc::default();
    Ok(source)
}

/// Returns the name under which `anachron run` finds the scenario of a seed, if the row is a mode that `context` has.
pub fn case_name(row: Row<'_>, seed: u64, context: &Context<'_>) -> Option<String> {
    let mode = context.find_mode(row.variant())?;
    let settings = ModeSettings::of_recorded(row.header().campaign.as_ref()?).ok()?;
    Some(DrawnRow::of_mode(mode, settings).ok()?.runner.case(seed).name())
}
