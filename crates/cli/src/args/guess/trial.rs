//! Tries a command line: makes the checks that precede its first run, and prints and writes nothing.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};

use anachron::output::{Kind, Outputs};
use anachron::scenarios::Source;
use anachron::sweeps::{PlotFiles, Sweep, metrics};
use anachron_report::Style;

use super::is_scenario;
use crate::args::{Command, NewArgs, RunArgs, ShrinkArgs, SweepArgs};
use crate::commands::sweep::Subject;
use crate::output::Output;
use crate::program::Loaded;
use crate::report_target::ReportTarget;
use crate::single_run::SingleRun;

/// Returns whether the words after the program name are a command that would start. One with a node program does not count,
/// because it cannot be tried without starting that.
pub(super) fn succeeds(words: &[String]) -> bool {
    try_command(words).is_some()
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
    let (source, variant) = load(&SingleRun::from(args))?;
    let mut experiment = source.experiment(source.variant(variant.as_deref()).ok()?).ok()?;
    experiment.own.clone_from(&args.define);
    metrics::select(&experiment, &args.metrics).ok()?;
    let report = (&args.report, args.report.as_deref().map_or(Kind::Html, ReportTarget::kind));
    let files = [(&args.history, Kind::History), (&args.trace, Kind::Trace), report];
    try_outputs(&mut Outputs::new(&source.input_files()), &files)
}

fn try_shrink(args: &ShrinkArgs) -> Option<()> {
    let (source, variant) = load(&SingleRun::from(args))?;
    source.experiment(source.variant(variant.as_deref()).ok()?).ok()?;
    try_outputs(&mut Outputs::new(&source.input_files()), &[(&args.out, Kind::Scenario)])
}

fn try_sweep(args: &SweepArgs) -> Option<()> {
    let outputs = [args.search.file(), args.plot.as_ref()];
    if outputs.into_iter().flatten().any(|path| is_stream(path)) || !can_reread(args.scenario.as_deref()) {
        return None;
    }

    let source = Subject::from(args).load(&Output::silent(Style::default())).ok()?;
    let mut sweep = Sweep::new(&source, &args.to_options()).ok()?;
    if let Some(path) = &args.plot {
        PlotFiles::open(path, sweep.outputs()).ok()?;
    }
    try_outputs(sweep.outputs(), &[(&args.report, Kind::Html), (&args.junit, Kind::Junit)])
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
    Outputs::new(&[]).open_new(&path).ok().map(drop)
}

fn load(run: &SingleRun<'_>) -> Option<(Source, Option<String>)> {
    if !can_reread(run.scenario) {
        return None;
    }
    let (Loaded { source, variant, .. }, _) = run.load(&Output::silent(Style::default())).ok()?;
    Some((source, variant))
}

/// Returns whether a scenario is absent, built in or a regular file. A pipe cannot be read twice.
fn can_reread(scenario: Option<&OsStr>) -> bool {
    scenario.is_none_or(|name| name.to_str().is_some_and(is_scenario))
}

fn try_outputs(outputs: &mut Outputs, files: &[(&Option<PathBuf>, Kind)]) -> Option<()> {
    let mut requested = files.iter().filter_map(|&(path, kind)| Some((path.as_ref()?, kind)));
    requested.all(|(path, kind)| is_stream(path) || outputs.open(path, kind).is_ok()).then_some(())
}

/// Returns whether a path is a pipe or a device. Opening one may block, or end its reader's input.
fn is_stream(path: &Path) -> bool {
    path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}
