//! `anachron compare`: compares the cost of strategies under the same operations and faults.

use anachron::scenarios::Source;
use anachron::sweeps::{Comparison, Error, ImageFile, Results, text};
use anachron_report::notice::Notice;
use anachron_report::number::thousands;
use anachron_report::text::{paragraph, split_table};
use anachron_report::{Style, jsonl};
use serde_json::json;

use super::sweep;
use crate::args::{ChaosArg, CompareArgs};
use crate::exit::{CliError, Exit};
use crate::interrupt::exit_on_signal;
use crate::output::Output;
use crate::program::{self, Loaded, Placement, Request};

/// The headings of the table, each with its meaning unless that is obvious.
const COLUMNS: [(&str, &str); 10] = [
    ("mode", ""),
    ("guarantee", ""),
    ("read", ""),
    ("write", ""),
    ("msgs/op", ""),
    ("success", ""),
    ("minority", "success rate on the minority side of a partition"),
    ("stale", "stale reads"),
    ("violations", "runs that are not linearizable"),
    ("other failures", "runs with an invariant or liveness failure, or without successful operations"),
];

pub(crate) fn compare(args: &CompareArgs, output: &mut Output) -> Result<Exit, CliError> {
    sweep::set_detail(args.verbose, args.tables.full_tables, output);
    let (source, modes) = load(args, output)?;
    let seeds = args.seeds.selected().map_or(0..args.seed_count, |seeds| seeds.first..seeds.end);
    let plan = if args.rewrite_scenario { Comparison::plan_rewritten } else { Comparison::plan };
    let planned = plan(&source, &modes, seeds, args.budget.limits());
    if let Ok((Comparison { skipped, .. }, _)) | Err(Error::NoModes { skipped, .. }) = &planned {
        for (mode, reason) in skipped {
            output.notify(Notice::note("skipped-mode", format!("skipping `{mode}`: {reason}")));
        }
    }
    let (comparison, mut sweep) = planned?;
    // The path may be a named pipe, and opening one can block, so let a signal exit immediately.
    let plot = exit_on_signal(|| {
        args.plot.as_deref().map(|path| ImageFile::open(path, sweep.outputs())).transpose()
    })?;
    let results = sweep::run(&mut sweep, output)?;
    output.add(comparison.account(&results, args.strict));
    sweep::print_summaries(&results, output);
    for (change, modes) in &comparison.overrides {
        output.json_line(|| jsonl::line("override", json!({ "variants": modes, "text": change })))?;
    }
    output.text(&render(&comparison, &results, output.layout, output.style))?;
    output.print_notices()?;
    if !results.is_complete() {
        return Ok(Exit::Interrupted);
    }
    sweep::save_summaries(&results, args.tables.summaries.as_deref())?;
    if let Some(plot) = plot.filter(|_| results.rows().all(|row| row.first_panic().is_none())) {
        plot.write(&comparison.to_svg(&results))?;
    }
    output.finish(None)
}

/// Returns the scenario and the modes to compare. An empty list stands for all.
fn load(args: &CompareArgs, output: &Output) -> Result<(Source, Vec<String>), CliError> {
    let mut flags = args.flags.to_flags();
    let mut modes: Vec<String> = args.modes.iter().map(|mode| mode.to_string_lossy().into_owned()).collect();
    modes.extend_from_slice(&flags.strategies);
    if flags.strategies.iter().any(|name| name == "all") {
        modes.clear();
    }
    if args.scenario.is_some() {
        // The modes inherit their timings and roles from the scenario's own variants.
        flags.strategies.clear();
    }
    let request = Request {
        scenario: args.scenario.as_deref(),
        flags,
        chaos: &ChaosArg::default(),
        program: &args.program,
        placement: Placement::BesideVariants,
        changes: &args.set,
    };
    let Loaded { source, flags, program, .. } = request.load(output)?;
    if program.is_some() && !modes.is_empty() {
        modes.push(program::NAME.to_owned());
    }
    let source = source.with_flags(&flags, &args.set)?;
    output.notify_all(anachron::programs::Program::clock_notes(&source));
    Ok((source, modes))
}

/// Returns the headings, and a line for each mode.
fn cells(comparison: &Comparison, results: &Results, layout: text::Layout, dash: &str) -> Vec<Vec<String>> {
    let mut lines = vec![COLUMNS.map(|(heading, _)| heading.to_owned()).to_vec()];
    for (mode, row) in comparison.modes.iter().zip(results.rows()) {
        let statistics = row.statistics();
        let mut line = vec![Comparison::marked_name(row), mode.promise.label().to_owned()];
        for name in Comparison::METRICS {
            let found = statistics.iter().find(|statistic| statistic.name == name);
            line.push(found.map_or(dash.to_owned(), |statistic| text::value(statistic, layout)));
        }
        line.extend([row.summary().violations, row.failed()].map(thousands));
        lines.push(line);
    }
    lines
}

fn render(comparison: &Comparison, results: &Results, layout: text::Layout, style: Style) -> String {
    let dash = sweep::dash(style);
    let mut lines = cells(comparison, results, layout, dash);
    let mut legend = Vec::new();
    for (column, (heading, meaning)) in COLUMNS.into_iter().enumerate().rev() {
        // A count of zero or a missing value says nothing, whereas a measured zero has a unit. No headline counts the violations.
        if !layout.is_full
            && heading != "violations"
            && lines[1..].iter().all(|line| ["0", dash].contains(&&*line[column]))
        {
            for line in &mut lines {
                line.remove(column);
            }
        } else if !meaning.is_empty() {
            legend.insert(0, format!("; {heading}: {meaning}"));
        }
    }

    if !results.is_fully_exercised() {
        legend.push(format!("; {}", Comparison::MARK_LEGEND));
    }

    // A table that is too wide continues below, unless it must keep the form that artefacts have.
    let columns = lines[0].len();
    let keys = if layout.is_full { columns } else { 1 };
    let table = split_table(&lines, keys, std::slice::from_ref(&(keys..columns)), style);
    let legend = format!("(read, write: median latency{})", legend.concat());
    table + &paragraph("", &legend, style) + &text::notes(results, style)
}
