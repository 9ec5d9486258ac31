//! `anachron merge`: combines the files of several sweeps.

use std::collections::BTreeSet;
use std::path::Path;

use anachron::scenarios::{self, Change, MissingGenerator, Source, quote};
use anachron::studies::Severity;
use anachron::sweeps::grid::Grid;
use anachron::sweeps::{self, Error, Merge, Recorded, Results, Row};
use anachron_report::Style;
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_report::text::{paragraph, sanitize};

use super::sweep::report::{Reports, Requested};
use super::sweep::{accepted_by, print_results, saved};
use crate::args::MergeArgs;
use crate::exit::{CliError, Context, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal};
use crate::output::Output;
use crate::{source, study};

pub(crate) fn merge(args: &MergeArgs, output: &mut Output) -> Result<Exit, CliError> {
    // A merge has no partial result, and opening a named pipe can block.
    exit_on_signal(|| merge_files(args, output))
}

fn merge_files(args: &MergeArgs, output: &mut Output) -> Result<Exit, CliError> {
    super::sweep::set_detail(args.verbose, output);
    let mut merge = Merge::open(&args.files)?;
    if let Some(path) = &args.scenario {
        merge.set_scenario_path(path);
    }
    if args.report.is_some() {
        merge.map_seeds()?;
    }
    merge.accept_warnings(accepted_warnings(&args.set)?);
    let file = file_to_name(args);
    let has_copy = saved::has_copy(merge.results());
    let replays_source = args.report.is_some() || has_copy;
    let confirms_runs = args.report.is_some() || args.files.len() > 1;
    let source = if replays_source || confirms_runs {
        saved::load(file, args.scenario.as_deref(), merge.results(), None, output).ok().flatten()
    } else {
        None
    };

    merge.select(&args.variant, &args.against)?;
    if let Some(path) = &args.out {
        merge.set_output(path, args.replace).map_err(|error| match error {
            Error::Occupied(error) => CliError::from(*error)
                .with_hint("choose another path for `--out`, or pass `--replace` to overwrite the file"),
            error => error.into(),
        })?;
    }
    let mut results = merge.results().with_metrics(&args.metrics)?;
    // The scenario of a program is not loaded, so its commands come from the recorded arguments.
    if has_copy && results.has_programs() && args.scenario.is_none() {
        results.set_scenario_path(&source::copy_name(file));
    }
    let requested = Requested {
        command: "merge",
        markdown: None,
        html: args.report.as_deref(),
        junit: args.junit.as_deref(),
        plot: args.plot.as_deref(),
        style: &args.style,
        summaries: args.tables.summaries.as_deref(),
        is_strict: args.strict,
    };
    let mut reports = Reports::open(&requested, &results, merge.outputs(), output)?;
    let confirmed_source = if confirms_runs { source.as_ref() } else { None };
    output.notify_all(merge.confirm(confirmed_source, &study::evaluator().context())?);
    merge.write(Some(&INTERRUPTED))?;

    let seeds = count(results.rows().map(|row| row.summary().seeds).max().unwrap_or(0), "seed");
    let files = count(args.files.len() as u64, "file");
    let faults = results.faults().map(|faults| format!(" (faults: {faults})")).unwrap_or_default();
    output.text(&paragraph(
        "",
        &format!("{}: merged {seeds} from {files}{faults}", results.scenario()),
        output.style,
    ))?;
    let missing_generator = args.report.as_ref().and_then(|_| missing_generator(&results, source.as_ref()));
    let source = source.filter(|source| replays_source && has_variants_of(source, &results));
    reports.add_results(&results, source.as_ref(), output)?;
    print_results(&results, output)?;
    print_saved_failures(&results, output)?;
    reports.grid.as_ref().map_or(Ok(()), |grid| print_replays(&results, grid, output))?;

    let has_scenario = matches!(results.recorded(), Recorded::Scenario { .. }) && !results.has_programs();
    if let Some(missing) = missing_generator {
        let text = format!(
            "the report cannot open its runs, because this build does not have {}",
            missing.description()
        );
        output.notify(Notice::note("missing-generator", text).with_hint(missing.hint()));
    } else if args.report.is_some() && source.is_none() && has_scenario {
        let text = "the report cannot open its runs, because the sweep's scenario is missing or has changed";
        let hint = "merge in the sweep's directory, or pass the original file with `--scenario`";
        output.notify(Notice::note("missing-scenario", text).with_hint(hint));
    }
    reports.finish(&results, &Context::of_search(&results), output)
}

/// Returns the generator of the runs, if this build does not have it.
fn missing_generator(results: &Results, source: Option<&Source>) -> Option<MissingGenerator> {
    let error = sweeps::ensure_generator(results)
        .err()
        .or_else(|| results.rows().find_map(|row| sweeps::row_source(row, source?).err()));
    match error? {
        Error::Scenario(scenarios::Error::Generator(missing)) => Some(missing),
        _ => None,
    }
}

/// Returns whether a scenario has the variant of every row. That of an edited file may not.
fn has_variants_of(source: &Source, results: &Results) -> bool {
    results
        .rows()
        .all(|row| sweeps::row_source(row, source).is_ok_and(|own| own.variant(Some(row.variant())).is_ok()))
}

/// Returns the sweep file that replay commands name: the merged one if it can be read again, or else the first input.
fn file_to_name(args: &MergeArgs) -> &Path {
    let out = args.out.as_deref().filter(|path| !path.exists() || source::is_readable_again(path));
    out.unwrap_or(&args.files[0])
}

/// Returns the names of the warnings that `--set` accepts. No other field can change after the runs.
fn accepted_warnings(changes: &[Change]) -> Result<Vec<String>, CliError> {
    if let Some(Change { path, .. }) = changes.iter().find(|change| accepted_by(change).is_empty()) {
        return Err(CliError::usage(format!("`merge` cannot set `{path}`, because it runs nothing"))
            .with_hint("it only accepts warnings, with `--set allow_idle.NAME=REASON`"));
    }
    Ok(changes.iter().flat_map(accepted_by).collect())
}

/// Prints a replay command for each cause of failure in each variant. Causes that share their first run share a command.
fn print_replays(results: &Results, grid: &Grid, output: &mut Output) -> Result<(), CliError> {
    let rows: Vec<Row<'_>> = results.rows().collect();
    let mut causes = BTreeSet::new();
    let mut commands = BTreeSet::new();
    let mut hint = "";
    for finding in &grid.findings {
        let Some((run, command)) = finding.runs.first().zip(finding.command.as_ref()) else { continue };
        let row = rows[run.subject];
        let subject = &grid.subjects[run.subject];
        // A run without a template has a saved file, which is printed separately.
        if row.severity() != Severity::Pass
            && subject.replay.is_some()
            && causes.insert((row.variant(), &finding.cause))
            && commands.insert(command)
        {
            output.verbatim(&format!("Replay: {}\n", sanitize(command, Style::default())))?;
            if !subject.is_loaded {
                hint = &subject.hint;
            }
        }
    }
    if !hint.is_empty() {
        output.advice(hint)?;
    }
    Ok(output.flush()?)
}

/// Prints a replay command for each failure that the search of a cluster has saved.
fn print_saved_failures(results: &Results, output: &mut Output) -> Result<(), CliError> {
    let (style, mut is_missing) = (output.style, false);
    for (.., seed) in results.rows().flat_map(Row::causes) {
        let Some(file) = results.saved_file(seed) else { continue };
        is_missing |= !file.exists();
        let command = format!("{} cluster {}", source::executable(style), quote(file.as_os_str(), style));
        output.verbatim(&format!("Replay of seed {seed}: {}\n", sanitize(&command, style)))?;
    }
    output.flush()?;
    if is_missing {
        let hint = "to write them, repeat the search's command with `--resume` and the merged file, without `--shard` and `--out`";
        output.notify(Notice::note("missing-cases", "some of the saved runs are not here").with_hint(hint));
    }
    Ok(())
}
