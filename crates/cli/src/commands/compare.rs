//! `anachron compare`: compares the cost of strategies under the same operations and faults.

use anachron::sweeps::{Comparison, Error, ImageFile, Results, metrics};
use anachron_report::Style;
use anachron_report::text::{paragraph, table};

use super::sweep;
use crate::args::CompareArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::exit_on_signal;
use crate::output::{Output, note};
use crate::source;

const LEGEND: &str = "(read, write: median latency; success: operations that succeeded; minority: success rate on the \
                      minority side of a partition; stale: stale reads)";

pub(crate) fn compare(args: &CompareArgs, output: &mut Output) -> Result<Exit, CliError> {
    let source = source::open(&args.scenario, output.style)?;
    let modes: Vec<String> = args.modes.iter().map(|mode| mode.to_string_lossy().into_owned()).collect();
    let seeds = args.seeds.selected().map_or(0..args.seed_count, |seeds| seeds.first..seeds.end);
    let planned = Comparison::plan(&source, &modes, seeds, args.budget.limits());
    if let Ok((Comparison { skipped, .. }, _)) | Err(Error::NoModes { skipped, .. }) = &planned {
        for (mode, reason) in skipped {
            note(&format!("warning: skipping `{mode}`: {reason}"));
        }
    }
    let (comparison, mut sweep) = planned?;
    // The path may be a named pipe, and opening one can block, so let a signal exit immediately.
    let plot = exit_on_signal(|| {
        args.plot.as_deref().map(|path| ImageFile::open(path, sweep.outputs())).transpose()
    })?;
    let results = sweep::run(sweep, output)?;
    results.rows().try_for_each(|row| output.json_line(|| row.to_json()))?;
    output.text(&render(&comparison, &results, output.style))?;
    output.flush()?;
    if !results.is_complete() {
        return Ok(Exit::Interrupted);
    }
    // Report a panic as an error, because it ends its run early and so distorts the metrics.
    if let Some((row, (seed, message))) = results.rows().find_map(|row| Some((row, row.first_panic()?))) {
        return Err(CliError::Message(
            Exit::RunFailure,
            format!("`{}` failed with seed {seed}: {message}", row.variant()),
        ));
    }
    plot.map_or(Ok(()), |plot| plot.write(&comparison.to_svg(&results)))?;
    Ok(Exit::Success)
}

fn render(comparison: &Comparison, results: &Results, style: Style) -> String {
    let dash = sweep::dash(style);
    let heading = ["mode", "guarantee", "read", "write", "msgs/op", "success", "minority", "stale"];
    let mut rows = vec![heading.map(str::to_owned)];
    for (mode, row) in comparison.modes.iter().zip(results.rows()) {
        let statistics = row.statistics();
        let [read, write, messages, success, minority, stale_reads] = Comparison::METRICS.map(|name| {
            let found = statistics.iter().find(|statistic| statistic.name == name);
            found.map_or(dash.to_owned(), |statistic| {
                metrics::format(statistic.unit, statistic.estimate.without_interval(), dash)
            })
        });
        let (name, guarantee) = (mode.name.to_owned(), mode.promise.label().to_owned());
        rows.push([name, guarantee, read, write, messages, success, minority, stale_reads]);
    }
    table(&rows, style) + &paragraph("", LEGEND, style)
}
