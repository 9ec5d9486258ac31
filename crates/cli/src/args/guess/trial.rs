//! Tries a command line: makes the checks that precede its first run, and prints and writes nothing.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use anachron::output::Outputs;
use anachron::scenarios::{Change, Source};
use anachron::sweeps::{PlotFiles, Sweep, metrics};

use super::is_scenario;
use crate::args::{Command, FlagArgs, NewArgs, RunArgs, ShrinkArgs, SweepArgs};

/// Returns whether the words after the program name are a command that would start. One with a node program does not count,
/// because it cannot be tried without starting that.
pub(super) fn succeeds(words: &[String]) -> bool {
    crate::output::without_notes(|| try_command(words).is_some())
}

fn try_command(words: &[String]) -> Option<()> {
    let line = [crate::program_name()].into_iter().chain(words.iter().map(String::as_str));
    match crate::args::parse(line.map(Into::into)).ok()?.command? {
        Command::Run(args) if is_built_in(&args.program) => try_run(&args),
        Command::Shrink(args) if is_built_in(&args.program) => try_shrink(&args),
        Command::Sweep(args) if is_built_in(&args.program) => try_sweep(&args),
        Command::New(args) => try_new(&args),
        _ => None,
    }
}

fn is_built_in(program: &crate::args::ProgramArgs) -> bool {
    program.bin.is_none() && program.arguments.is_empty()
}

fn try_run(args: &RunArgs) -> Option<()> {
    let source = load(args.scenario.as_deref(), &args.flags, &args.overrides.set)?;
    let source = source.with_changes(&[], &args.overrides.bugs).ok()?;
    let source = args.chaos.apply(source, args.variant.as_deref(), args.seed).ok()?;

    let mut experiment = source.experiment(source.variant(args.variant.as_deref()).ok()?).ok()?;
    experiment.own.clone_from(&args.define);
    metrics::select(&experiment, &args.metrics).ok()?;
    try_outputs(&mut Outputs::new(&source.input_files()), &[&args.history, &args.trace, &args.report])
}

fn try_shrink(args: &ShrinkArgs) -> Option<()> {
    let source = load(args.scenario.as_deref(), &args.flags, &args.overrides.set)?;
    let source = source.with_changes(&[], &args.overrides.bugs).ok()?;
    let source = args.chaos.apply(source, args.variant.as_deref(), args.seed).ok()?;

    source.experiment(source.variant(args.variant.as_deref()).ok()?).ok()?;
    try_outputs(&mut Outputs::new(&source.input_files()), &[&args.out])
}

fn try_sweep(args: &SweepArgs) -> Option<()> {
    crate::commands::sweep::ensure_distinct_values(&args.vary, &args.program).ok()?;
    if [args.search.file(), args.plot.as_ref()].into_iter().flatten().any(|path| is_stream(path)) {
        return None;
    }

    // The overrides may be valid only together with a varied field.
    let first_values = args.vary.iter().filter_map(|varied| varied.changes.first());
    let with_first: Vec<Change> = args.overrides.set.iter().chain(first_values).cloned().collect();
    let load = |changes: &[Change]| load(args.scenario.as_deref(), &args.flags, changes);
    let source = load(&args.overrides.set).or_else(|| load(&with_first))?;

    let mut sweep = Sweep::new(&source, &args.to_options()).ok()?;
    if let Some(path) = &args.plot {
        PlotFiles::open(path, sweep.outputs()).ok()?;
    }
    try_outputs(sweep.outputs(), &[&args.report, &args.junit])
}

fn try_new(args: &NewArgs) -> Option<()> {
    let mut path = PathBuf::from(&args.name);
    if path.extension().is_none() {
        path.set_extension("json");
    }
    if path.exists() {
        return None;
    }

    crate::commands::new::scenario_text(args, path.file_stem()?.to_str()?).ok()?;
    try_outputs(&mut Outputs::new(&[]), &[&Some(path)])
}

fn load(scenario: Option<&OsStr>, flags: &FlagArgs, changes: &[Change]) -> Option<Source> {
    let flags = flags.to_flags();
    let source = match scenario {
        // A pipe cannot be read twice.
        Some(name) if !is_scenario(name.to_str()?) => return None,
        Some(name) => Source::load_with(name, crate::strategies()).ok()?.with_flags(&flags, changes),
        None => flags.to_source(crate::strategies()).ok()?.with_changes(changes, &[]),
    };
    source.ok()
}

fn try_outputs(outputs: &mut Outputs, paths: &[&Option<PathBuf>]) -> Option<()> {
    let mut paths = paths.iter().copied().flatten();
    paths.all(|path| is_stream(path) || outputs.open(path).is_ok()).then_some(())
}

/// Returns whether a path is a pipe or a device. Opening one may block, or end its reader's input.
fn is_stream(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}
