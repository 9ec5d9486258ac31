//! `anachron sweep`: runs a scenario with many seeds.

mod errors;
mod render;
pub(super) mod report;
pub(crate) mod saved;
pub(super) mod search;
mod subject;

use std::ops::ControlFlow;
use std::path::{Path, PathBuf, absolute};

use anachron::scenarios::Source;
use anachron::sweeps::{Options, Results, Sweep};
use anachron_report::number::{count, thousands};
use anachron_report::{jsonl, verdict};

use crate::args::SweepArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, request_stop};
use crate::output::Output;
use crate::output_target::{Kind, OutputTarget, display_path};
use crate::progress::Progress;
use crate::study;
pub(super) use anachron::sweeps::text::exercised;
pub(super) use render::{print_causes, print_results, print_summaries};
use report::Requested;
use search::{Examples, Search, Target, View};
pub(crate) use subject::{Subject, accepted_by};

/// Loads the scenario, and hands it to the [stages of a search](Search::run).
pub(crate) fn sweep(args: &SweepArgs, output: &mut Output) -> Result<Exit, CliError> {
    set_detail(args.verbose, output);
    let (source, options, view) = load(args, output)?;

    output.layout.omits_exercised = options.chaos && !args.verbose && args.program.bin.is_none();
    let requested = Requested {
        command: "sweep",
        markdown: None,
        html: args.report.as_deref(),
        junit: args.junit.as_deref(),
        plot: args.plot.as_deref(),
        style: &args.style,
        summaries: args.tables.summaries.as_deref(),
        is_strict: args.strict,
    };
    let target = Target::Scenario(Box::new(source));
    let examples = select_examples(args, output);
    Search { target, options, view, requested, cases: args.cases.as_deref(), examples }.run(output)
}

/// Returns the scenario that the arguments name, or else that of the file which is resumed.
fn load(args: &SweepArgs, output: &Output) -> Result<(Source, Options, View), CliError> {
    let subject = Subject::from(args);
    let mut options = args.to_options();
    options.accepted_warnings = subject.accepted_warnings();
    let saved = if subject.is_unspecified() { args.search.saved()? } else { None };
    let Some((path, results)) = saved else { return Ok((subject.load(output)?, options, View::default())) };

    options.criterion = results.criterion();
    let view = View::take_from(&mut options);
    let source = saved::require(path, &results, "resume", (&args.program, subject.placement), output)?;
    Ok((source, options, view))
}

fn select_examples(args: &SweepArgs, output: &Output) -> Examples {
    let has_metrics = !args.metrics.is_empty() || !args.define.is_empty();
    if has_metrics && !output.layout.is_full {
        Examples::Command
    } else if !args.verbose && args.program.bin.is_none() && args.expect.is_none() {
        Examples::First
    } else if has_metrics || args.plot.is_some() || args.expect.is_some() {
        Examples::None
    } else {
        Examples::All
    }
}

/// Sets how much of the results a command prints.
pub(super) fn set_detail(is_verbose: bool, output: &mut Output) {
    output.is_verbose = is_verbose;
    output.layout.is_full = is_verbose;
}

/// Writes the summaries that an artefact keeps as the data of a command's text.
pub(super) fn save_summaries(results: &Results, path: Option<&Path>) -> Result<(), CliError> {
    let target = path.map(|path| OutputTarget::open(path, Kind::Summaries, &[])).transpose()?;
    study::save(target, || results.rows().map(|row| row.to_json() + "\n").collect())
}

/// Fails if the file for a search's results is also named as another output.
pub(super) fn ensure_distinct<const N: usize>(
    file: Option<&PathBuf>,
    others: [&Option<PathBuf>; N],
) -> Result<(), CliError> {
    let resolve = |path: &PathBuf| path.canonicalize().or_else(|_| absolute(path)).ok();
    match file.filter(|file| others.into_iter().flatten().any(|other| resolve(other) == resolve(file))) {
        Some(file) => {
            Err(CliError::usage(format!("`{}` is named as two different outputs", display_path(file))))
        }
        None => Ok(()),
    }
}

/// Shows the progress of the remaining seeds of a search.
pub(super) fn show_progress(task: &str, sweep: &Sweep, output: &Output) -> Progress {
    match sweep.remaining_seeds() {
        seeds if seeds.end == u64::MAX => Progress::start(task, output.style),
        seeds => Progress::for_seeds(task, seeds.end - seeds.start, output.style),
    }
}

/// Prints a heading and runs a sweep, showing its progress.
pub(super) fn run(sweep: &mut Sweep, output: &mut Output) -> Result<Results, CliError> {
    print_heading(sweep, output)?;
    let progress = show_progress(sweep.results().scenario(), sweep, output);
    let mut printed = Ok(());
    let results = sweep.search(&INTERRUPTED, &mut |runs| {
        progress.advance();
        if runs.iter().any(|run| run.has_failed()) {
            progress.record_violation();
        }
        printed = runs.iter().try_for_each(|run| output.json_line(|| run.to_json()));
        if printed.is_ok() {
            return ControlFlow::Continue(());
        }
        request_stop();
        ControlFlow::Break(())
    });
    printed?;
    Ok(results?)
}

fn print_heading(sweep: &Sweep, output: &mut Output) -> Result<(), CliError> {
    let results = sweep.results();
    let (version, scenario, seeds) = (env!("CARGO_PKG_VERSION"), results.scenario(), results.seeds());
    let start = jsonl::Start {
        command: "sweep",
        version,
        scenario: Some(scenario),
        variant: None,
        seed: Some(seeds.start),
    };
    output.json_line(|| jsonl::start(&start))?;
    let variants = results.variants().len() as u64;
    let mut parts = vec![scenario.to_owned(), count(variants, "variant")];
    if results.rows().any(|row| !row.parameters().is_empty()) {
        parts.push(count(results.rows().len() as u64 / variants, "configuration"));
    }
    parts.extend(results.faults().map(|faults| format!("faults: {faults}")));
    parts.push(match seeds.end - seeds.start {
        0 => "no seeds".to_owned(),
        1 => format!("seed {}", seeds.start),
        u64::MAX => "seeds from 0".to_owned(),
        length if sweep.has_time_limit() => format!("up to {} seeds from {}", thousands(length), seeds.start),
        length => format!("{} seeds ({} to {})", thousands(length), seeds.start, seeds.end - 1),
    });
    parts.push(format!("anachron {version}"));
    output.text(&verdict::footer(&parts, output.style))?;
    Ok(output.flush()?)
}
