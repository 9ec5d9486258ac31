//! `anachron merge`: combines the files of several sweeps.

use anachron::scenarios::{Change, quote};
use anachron::sweeps::{Error, Merge, PlotFiles, Results, Row};
use anachron_report::Style;
use anachron_report::number::count;
use anachron_report::text::{paragraph, sanitize};

use super::sweep::print_results;
use crate::args::MergeArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal};
use crate::output::{Output, note};
use crate::source;

pub(crate) fn merge(args: &MergeArgs, output: &mut Output) -> Result<Exit, CliError> {
    // A path may be a named pipe, and opening one can block, so let a signal exit immediately.
    let prepared = exit_on_signal(|| {
        let mut merge = Merge::new(&args.files, &args.out, args.replace)?;
        if let Some(path) = &args.scenario {
            merge.set_scenario_path(path);
        }
        let results = merge.results().with_metrics(&args.metrics)?;
        let plot = args.plot.as_deref().map(|path| PlotFiles::open(path, merge.outputs())).transpose()?;
        Ok((merge, results, plot))
    });
    let (merge, results, plot) = prepared.map_err(|error| match error {
        Error::Occupied(error) => CliError::from(*error)
            .with_hint("choose another path for `--out`, or pass `--replace` to overwrite the file"),
        error => error.into(),
    })?;
    merge.write(Some(&INTERRUPTED))?;
    let seeds = count(results.seeds().end - results.seeds().start, "seed");
    let files = count(args.files.len() as u64, "file");
    output.text(&paragraph(
        "",
        &format!("{}: merged {seeds} from {files}", results.scenario()),
        output.style,
    ))?;
    print_results(&results, output)?;
    print_saved_failures(&results, output)?;
    print_replays(&results, output)?;
    let style = args.style.to_style();
    for warning in style.warnings(&results) {
        note(&warning);
    }
    plot.map_or(Ok(()), |plot| plot.write(&results, &style))?;
    let exit = if args.strict { Exit::of_search(&results) } else { Exit::Success };
    Ok(exit.strict_sweep(args.strict, &results))
}

/// Prints a replay command for each variant of a scenario that had a failure.
fn print_replays(results: &Results, output: &mut Output) -> Result<(), CliError> {
    let mut failures: Vec<_> =
        results.rows().filter_map(|row| Some((row, failing_seed(results, row)?))).collect();
    failures.dedup_by_key(|(row, _)| row.variant());
    for (row, seed) in failures {
        let Some(arguments) = row.replay_arguments(seed, output.style) else {
            if row.causes().is_empty() {
                print_replay_hint(results, row, seed, output.style);
            }
            break;
        };
        output.verbatim(&format!("Replay: {} run {arguments}\n", source::executable(output.style)))?;
    }
    Ok(output.flush()?)
}

fn failing_seed(results: &Results, row: Row<'_>) -> Option<u64> {
    let summary = row.summary();
    let broken_guarantee = row.causes().first().map(|&(.., seed)| seed);
    let violation = summary.first_violation.filter(|_| results.expectation().is_none());
    let run_failure = summary.troubles.values().map(|&(_, seed, _)| seed).min();
    broken_guarantee.or(row.first_unexpected_seed()).or(violation).or(run_failure)
}

/// Says how to replay a failure from a file that does not record where its scenario is.
fn print_replay_hint(results: &Results, row: Row<'_>, seed: u64, style: Style) {
    let option = |name: &str, value: &str| format!("--{name} {}", quote(value.as_ref(), style));
    let mut options = vec![option("variant", row.variant())];
    options.extend(row.parameters().iter().map(|(path, value)| {
        option("set", &Change { path: path.clone(), value: value.clone() }.to_string())
    }));
    options.extend(results.injected_bugs().iter().map(|bug| option("inject-bug", bug)));
    note(&format!(
        "hint: to replay a failure, give `{} run` the sweep's scenario or flags, and `{} --seed {seed}`",
        source::executable(style),
        sanitize(&options.join(" "), style)
    ));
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
        note(
            "hint: to write those files here, repeat the search's command with `--resume` and the merged file, without `--shard` and `--out`",
        );
    }
    Ok(())
}
