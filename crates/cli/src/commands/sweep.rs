//! `anachron sweep`: runs a scenario with many seeds.

mod errors;
mod render;
pub(super) mod report;

use std::ops::ControlFlow;
use std::path::{PathBuf, absolute};
use std::time::Instant;

use anachron::runs::Status;
use anachron::scenarios::{self, Change, Flags, Number, Source};
use anachron::sweeps::{Error, PlotFiles, Results, Sweep};
use anachron_report::number::{count, thousands};
use anachron_report::{Style, jsonl, text, verdict};

use super::format_throughput;
use crate::args::{Format, SweepArgs};
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal, request_stop};
use crate::output::{Output, note, status};
use crate::output_target::display_path;
use crate::program::{self, Loaded, Placement, Request};
use crate::progress::Progress;
use crate::{caveats, source};
pub(super) use render::{dash, exercised, print_causes, print_results, print_warnings};

pub(crate) fn sweep(args: &SweepArgs, output: &mut Output) -> Result<Exit, CliError> {
    if args.report.is_some() {
        caveats::start();
    }
    ensure_distinct_values(args)?;
    let source = load(args, output.style)?;
    let scales_scenario = |path: &str| ["latency", "jitter", "duration", "operations"].contains(&path);
    if args.scenario.is_none()
        && let Some(varied) = args.vary.iter().find(|varied| scales_scenario(&varied.path))
    {
        let name = &varied.path;
        note(&format!(
            "note: unlike `--{name}`, `--vary {name}` does not adjust the timeouts or the workload\n\
             hint: also pass `--{name}` with the largest value, to adjust them for all rows"
        ));
    }
    let advice = chaos_advice(&source, args, output.style);
    let assumptions = source.named_assumptions();
    // An output may be a named pipe, and opening one can block, so let a signal exit immediately.
    let (mut sweep, plot) = exit_on_signal(|| {
        let mut sweep = Sweep::new(&source, &args.to_options())?;
        let plot = args.plot.as_deref().map(|path| PlotFiles::open(path, sweep.outputs())).transpose()?;
        Ok::<_, Error>((sweep, plot))
    })?;
    let html = report::open(args.report.as_deref(), sweep.outputs())?;
    if html.is_some() {
        sweep.map_seeds()?;
    }
    for warning in sweep.warnings() {
        note(warning);
    }
    args.style.to_style().warnings(sweep.results()).iter().for_each(|warning| note(warning));
    if let Some(path) = args.search.out.as_deref().filter(|_| sweep.results().is_complete()) {
        let path = display_path(path);
        note(&format!(
            "`{path}` already contains this sweep, so nothing was run\nhint: pass `--replace` to run it again"
        ));
    }
    let (start, stored_runs) = (Instant::now(), sweep.results().runs());
    let results = run(sweep, output)?;
    let elapsed = start.elapsed();
    print_results(&results, output)?;
    let mut remarks = Vec::new();
    let wants_examples =
        matches!(output.format, Format::Human) && !is_measurement(args) && args.expect.is_none();
    if wants_examples && !results.is_interrupted() && !results.is_shard() {
        output.flush()?;
        let examples = results.small_examples(&source, args.budget.limits(), &INTERRUPTED, output.style);
        output.verbatim(&examples)?;
        remarks.push(examples);
    }
    for command in results.replay_commands() {
        output.line(&format!("Replay: {command}"))?;
    }
    let is_plain = results.rows().all(|row| row.broken_guarantees().is_none());
    if let Some(advice) = advice.filter(|_| is_plain && results.status() == Status::Pass) {
        output.verbatim(&advice)?;
        remarks.push(advice);
    }
    output.flush()?;
    if !assumptions.is_empty() && results.rows().any(|row| row.broken_guarantees() > Some(0)) {
        note(&format!(
            "note: the guarantees assume tolerable faults, delays and clocks, so your settings may be the cause: {}\n\
             hint: to distinguish that from a bug, sweep without them",
            assumptions.join(", ")
        ));
    }
    render::note_harmless_replays(&results, output.style);
    match plot.zip(args.plot.as_deref()) {
        Some((plot, _)) if !results.is_interrupted() => plot.write(&results, &args.style.to_style())?,
        Some((_, path)) => note(&format!("interrupted: the plot `{}` was not written", display_path(path))),
        None => {}
    }
    status(&format_throughput(results.runs() - stored_runs, elapsed));
    // Only the merged results show whether something was idle too often.
    let exit = Exit::of_search(&results).strict_sweep(args.strict && !results.is_shard(), &results);
    if let Some(target) = html {
        let mut grid = report::build(&results, Some(&source), &remarks, output.style)?;
        report::mark_strict_failure(&mut grid, &results, exit);
        report::write(target, grid, &results, args.plot.as_ref().map(|_| args.style.to_style()))?;
    }
    Ok(exit)
}

fn load(args: &SweepArgs, style: Style) -> Result<Source, CliError> {
    let varied = args.vary.iter().flat_map(crate::args::VariedParameter::settings);
    let changes: Vec<Change> = args.overrides.set.iter().cloned().chain(varied).collect();
    let request = Request {
        scenario: args.scenario.as_deref(),
        flags: args.flags.to_flags(),
        chaos: &args.chaos,
        program: &args.program,
        placement: Placement::BesideVariants,
        changes: &changes,
    };
    let Loaded { source, flags, .. } = request.load(style)?;
    let source = with_overrides(&source, &flags, args)?;
    program::print_notes(&source);
    Ok(source)
}

fn is_measurement(args: &SweepArgs) -> bool {
    !args.metrics.is_empty() || !args.define.is_empty() || args.plot.is_some()
}

/// Returns what a search with a random workload holds fixed, and the command that draws it.
fn chaos_advice(source: &Source, args: &SweepArgs, style: Style) -> Option<String> {
    // A measurement or a comparison holds its environment fixed on purpose.
    if is_measurement(args) || !args.vary.is_empty() || !args.extra_nodes.is_empty() || args.expect.is_some()
    {
        return None;
    }
    let source = source.with_changes(&[], &args.overrides.bugs).ok()?;
    let fixed = source.held_fixed()?;
    let variants =
        args.variant.iter().map(|name| format!(" --variant {}", source::quote(name.as_ref(), style)));
    let command = variants.fold(source.chaos_command(), |command, variant| command + &variant)
        + source.program_command();
    Some(format!("{}Vary them: {command}\n", text::paragraph("Held fixed: ", &fixed, style)))
}

/// Fails if two values of a field are the same number, such as `0.01` and `1/100`. Data files could not tell their rows apart.
pub(crate) fn ensure_distinct_values(args: &SweepArgs) -> Result<(), CliError> {
    let number = |change: &Change| {
        // A program may distinguish `1.1` from `1.10`.
        let is_text = change.value.as_str().is_some_and(|text| text.parse::<f64>().is_ok());
        Number::parse(change.value.to_string().trim_matches('"'))
            .filter(|_| !is_text || args.program.bin.is_none())
    };
    for changes in args.vary.iter().map(|varied| &varied.changes) {
        for (index, change) in changes.iter().enumerate().filter(|(_, change)| number(change).is_some()) {
            if let Some(earlier) = changes[..index].iter().find(|earlier| number(earlier) == number(change)) {
                let [earlier, change] =
                    [earlier, change].map(|change| source::backticked(change.to_string().as_ref()));
                return Err(CliError::usage(format!("duplicate value: {change} is the same as {earlier}")));
            }
        }
    }
    Ok(())
}

/// Applies the flags and `--set`. If the result is valid only together with a varied field, also applies each field's first value,
/// which every row then overrides.
fn with_overrides(source: &Source, flags: &Flags, args: &SweepArgs) -> Result<Source, scenarios::Error> {
    source.with_flags(flags, &args.overrides.set).or_else(|error| {
        let first_values = args.vary.iter().filter_map(|varied| varied.changes.first());
        let changes: Vec<_> = args.overrides.set.iter().chain(first_values).cloned().collect();
        source.with_flags(flags, &changes).or(Err(error))
    })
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
pub(super) fn run(sweep: Sweep, output: &mut Output) -> Result<Results, CliError> {
    print_heading(sweep.results(), output)?;
    let progress = show_progress(sweep.results().scenario(), &sweep, output);
    let mut printed = Ok(());
    let results = sweep.run_with(&INTERRUPTED, |runs| {
        progress.advance();
        if runs.iter().any(|run| run.is_violation()) {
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

fn print_heading(results: &Results, output: &mut Output) -> Result<(), CliError> {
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
    parts.push(match seeds.end - seeds.start {
        0 => "no seeds".to_owned(),
        1 => format!("seed {}", seeds.start),
        u64::MAX => "seeds from 0".to_owned(),
        length => format!("{} seeds ({} to {})", thousands(length), seeds.start, seeds.end - 1),
    });
    parts.push(format!("anachron {version}"));
    output.text(&verdict::footer(&parts, output.style))?;
    Ok(output.flush()?)
}
