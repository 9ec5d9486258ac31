//! Recovers the scenario of a sweep from its file, which has a copy of the scenario and of its delays.
//!
//! The file may be untrusted, so the paths that it names are not opened. The only exception is the regular file of a scenario
//! of which it has no usable copy. Printed commands name the copy, as in `all.jsonl:scenario`.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::Path;

use anachron::scenarios::{Delays, FlagList, Source, built_in, delay_files};
use anachron::sweeps::{self, Recorded, Results};
use anachron_report::notice::Notice;

use super::Subject;
use crate::args::{Command, ProgramArgs, RunArgs};
use crate::exit::CliError;
use crate::output::Output;
use crate::output_target::display_path;
use crate::program::Placement;
use crate::source::{copy_name, on_one_line, quote_path, sweep_file_of_copy};

/// The arguments with which a saved sweep loaded its scenario.
struct Arguments<'a> {
    run: RunArgs,
    /// The text of the scenario's file.
    text: Option<&'a str>,
    delays: Delays,
    lists: &'a [FlagList],
}

fn arguments(results: &Results) -> Option<Arguments<'_>> {
    let (words, row_changes, text, delays, lists) = match results.recorded() {
        Recorded::Scenario { arguments, row_changes, text, delays, flag_lists } => {
            (arguments, row_changes, text, delays.clone(), flag_lists)
        }
        // Without recorded arguments, the ID may still name a built-in scenario.
        Recorded::Unknown => {
            (vec![built_in(results.scenario())?.id.to_owned()], 0, None, Delays::new(), &[][..])
        }
        Recorded::Modes(_) => return None,
    };
    let words =
        ["anachron", "run"].map(OsString::from).into_iter().chain(words.into_iter().map(OsString::from));
    let Command::Run(mut run) = crate::args::parse(words).ok()?.command? else { return None };
    let changes = &mut run.overrides.set;
    changes.truncate(changes.len().checked_sub(row_changes)?);
    Some(Arguments { run, text, delays, lists })
}

/// Returns whether a sweep file has a copy of a scenario's file.
pub(crate) fn has_copy(results: &Results) -> bool {
    matches!(results.recorded(), Recorded::Scenario { text: Some(_), .. })
}

/// Loads the scenario of a saved sweep. `file` is the sweep file that printed commands will name, and `program` is the node program
/// that the user has named, if any.
///
/// If the user has `named` a scenario's file, that must be the recorded path. Commands then name it, provided that its contents match.
pub(crate) fn load(
    file: &Path,
    named: Option<&Path>,
    results: &Results,
    program: Option<(&ProgramArgs, Placement)>,
    output: &Output,
) -> Result<Option<Source>, CliError> {
    let Some(Arguments { run, text, delays, lists }) = arguments(results) else { return Ok(None) };
    let (program, placement) = program.unwrap_or((&run.program, Placement::Alone));
    if results.has_programs() && program.bin.is_none() {
        return Ok(None);
    }

    let mut flags = run.flags.to_flags();
    flags.saved_delays = Some(delays);
    let path = run.scenario.as_deref().map(Path::new);
    let load = |scenario: Option<&OsStr>, rename: &dyn Fn(&mut Source)| {
        let (set, chaos) = (&run.overrides.set, &run.chaos);
        let subject = Subject {
            scenario,
            flags: flags.clone(),
            lists: lists.to_vec(),
            set,
            vary: &[],
            chaos,
            program,
            placement,
        };
        let source = subject.load_with(output, &|source| {
            // A scenario without an ID is named after its file, which the copy lacks.
            results.scenario().clone_into(&mut source.scenario.id);
            rename(source);
        })?;
        Ok::<_, CliError>(Some(source).filter(|source| sweeps::is_sweep_of(results, source)))
    };
    let is_safe = |path: &Path| named == Some(path) || is_self_contained(path);
    let (Some(text), Some(path)) = (text, path) else {
        let can_load = path.is_none_or(|path| is_built_in_name(path) || is_safe(path));
        return match can_load.then(|| load(run.scenario.as_deref(), &|_| {})) {
            // A missing file may have held a built-in scenario, which the sweep's hash confirms.
            Some(Err(_)) if named.is_none() && path.is_some_and(|path| !path.exists()) => {
                built_in(results.scenario()).map_or(Ok(None), |entry| load(Some(entry.id.as_ref()), &|_| {}))
            }
            loaded => loaded.unwrap_or(Ok(None)),
        };
    };

    // Any other text would be taken for a path.
    let copy = on_one_line(text);
    if !copy.starts_with('{') || Path::new(&copy).exists() {
        return Ok(None);
    }
    let matching =
        named.filter(|path| load(Some(path.as_ref()), &|_| {}).is_ok_and(|source| source.is_some()));
    let name = matching.map_or_else(|| copy_name(file), Path::to_owned);
    let from_copy = load(Some(copy.as_ref()), &|source| {
        source.file = path.display().to_string();
        source.name = quote_path(&name, output.style);
    });
    match from_copy {
        Ok(Some(_)) if named != matching => {
            let text = format!(
                "`{}` is missing or has changed, so the sweep's own copy of it is used",
                display_path(path)
            );
            output.notify(Notice::note("saved-scenario", text));
        }
        // A copy may already have the arguments applied, and some cannot be applied twice.
        Ok(None) | Err(_) if is_safe(path) => return load(Some(path.as_ref()), &|_| {}),
        _ => {}
    }
    from_copy
}

/// Returns whether a path is a regular file with a valid scenario that names no further file.
fn is_self_contained(path: &Path) -> bool {
    path.is_file()
        && fs::read(path).is_ok_and(|bytes| delay_files(&String::from_utf8_lossy(&bytes)).is_empty())
        && Source::load(path).is_ok()
}

/// Returns whether a scenario with this name can be loaded without opening a file.
fn is_built_in_name(name: &Path) -> bool {
    !name.exists() && sweep_file_of_copy(name).is_none()
}

/// Like [`load`], but fails without the scenario. `action` is what the command does to the file, such as `resume`.
pub(crate) fn require(
    path: &Path,
    results: &Results,
    action: &str,
    program: (&ProgramArgs, Placement),
    output: &Output,
) -> Result<Source, CliError> {
    let error = |reason| CliError::usage(format!("cannot {action} `{}`: {reason}", display_path(path)));
    if let Recorded::Modes(_) = results.recorded() {
        let hint =
            format!("continue it with `anachron campaign --resume {}`", quote_path(path, output.style));
        return Err(error("it was created by a campaign").with_hint(hint));
    }
    match load(path, None, results, Some(program), output)? {
        Some(source) => Ok(source),
        None if results.has_programs() && program.0.bin.is_none() => {
            Err(error("it tests a program, which a file cannot start")
                .with_hint("repeat the command that created it, with the program and `--resume`"))
        }
        None if arguments(results).is_some_and(|saved| saved.run.scenario.is_none()) => {
            Err(error("its flags give other runs in this build")
                .with_hint("use the build that created it, or repeat the sweep with `--out` and `--replace`"))
        }
        None => Err(error("its scenario is not available").with_hint(
            "use the directory in which the sweep ran, or name the scenario and repeat its `--set` options",
        )),
    }
}
