//! Recovers the scenario of a sweep from its file.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use anachron::scenarios::{Source, built_in};
use anachron::sweeps::{Recorded, Results};
use anachron_report::Style;

use crate::args::{Command, ProgramArgs, RunArgs};
use crate::exit::CliError;
use crate::output::note;
use crate::output_target::display_path;
use crate::program::{Loaded, Placement, Request};
use crate::source::quote_path;

/// The arguments with which a saved sweep loaded its scenario.
struct Arguments<'a> {
    run: RunArgs,
    /// The text of the scenario's file.
    text: Option<&'a str>,
}

fn arguments(results: &Results) -> Option<Arguments<'_>> {
    let (words, row_changes, text) = match results.recorded() {
        Recorded::Scenario { arguments, row_changes, text } => (arguments, row_changes, text),
        // An early build recorded only the ID.
        Recorded::Unknown => (vec![built_in(results.scenario())?.id.to_owned()], 0, None),
        Recorded::Modes(_) => return None,
    };
    let words =
        ["anachron", "run"].map(OsString::from).into_iter().chain(words.into_iter().map(OsString::from));
    let Command::Run(mut run) = crate::args::parse(words).ok()?.command? else { return None };
    let changes = &mut run.overrides.set;
    changes.truncate(changes.len().checked_sub(row_changes)?);
    Some(Arguments { run, text })
}

/// Returns the path that a sweep file records for its scenario.
pub(crate) fn scenario_path(results: &Results) -> Option<PathBuf> {
    arguments(results)?.run.scenario.map(PathBuf::from)
}

/// Loads the scenario of a saved sweep. If its file is missing or has changed, this uses the copy in the sweep file.
/// `program` is the node program that the user has named, if any.
pub(crate) fn load(
    results: &Results,
    program: Option<(&ProgramArgs, Placement)>,
    style: Style,
) -> Result<Option<Source>, CliError> {
    let Some(Arguments { run, text }) = arguments(results) else { return Ok(None) };
    let (program, placement) = program.unwrap_or((&run.program, Placement::Alone));
    if results.has_programs() && program.bin.is_none() {
        return Ok(None);
    }
    let load = |scenario: Option<&OsStr>| {
        let changes = &run.overrides.set;
        let request =
            Request { scenario, flags: run.flags.to_flags(), chaos: &run.chaos, program, placement, changes };
        let Loaded { mut source, flags, .. } = request.load(style)?;
        // A scenario without an ID is named after its file, which the copy lacks.
        results.scenario().clone_into(&mut source.scenario.id);
        Ok::<_, CliError>(
            Some(source.with_flags(&flags, changes)?).filter(|source| results.is_sweep_of(source)),
        )
    };

    let name = run.scenario.as_deref();
    // The sweep may have read a pipe, which would now block.
    let is_special = name.map(Path::new).is_some_and(|path| path.exists() && !path.is_file());
    let original = if is_special { Ok(None) } else { load(name) };
    let (Ok(None) | Err(_), Some(text), Some(name)) = (&original, text, name) else { return original };
    let copy = load(Some(text.trim_start_matches('\u{feff}').trim().as_ref()))?;
    if copy.is_some() {
        note(&format!(
            "note: `{}` is missing or has changed, so the sweep's own copy of it is used",
            display_path(name.as_ref())
        ));
    }
    Ok(copy)
}

/// Like [`load`], for a `--resume` that names no scenario.
pub(crate) fn resume(
    path: &Path,
    results: &Results,
    program: (&ProgramArgs, Placement),
    style: Style,
) -> Result<Source, CliError> {
    let error = |reason| CliError::usage(format!("cannot resume `{}`: {reason}", display_path(path)));
    if let Recorded::Modes(_) = results.recorded() {
        let hint = format!("continue it with `anachron campaign --resume {}`", quote_path(path, style));
        return Err(error("it was created by a campaign").with_hint(hint));
    }
    match load(results, Some(program), style)? {
        Some(source) => Ok(source),
        None if results.has_programs() && program.0.bin.is_none() => {
            Err(error("it tests a program, which a file cannot start")
                .with_hint("repeat the command that created it, with the program and `--resume`"))
        }
        None => Err(error("its scenario is not available")
            .with_hint("name the scenario and repeat its `--set` options")),
    }
}
