//! `anachron compare`: compares the cost of strategies under the same operations and faults.

use anachron::scenarios::Source;
use anachron::sweeps::{Comparison, Error, ImageFile, Sweep, text};
use anachron_report::jsonl;
use anachron_report::notice::Notice;
use serde_json::json;

use super::sweep;
use crate::args::{ChaosArg, CompareArgs, DEFAULT_SEEDS};
use crate::exit::{CliError, Exit};
use crate::interrupt::exit_on_signal;
use crate::output::Output;
use crate::output_target::Kind;
use crate::program::{self, Loaded, Placement, Program, Request};

pub(crate) fn compare(args: &CompareArgs, output: &mut Output) -> Result<Exit, CliError> {
    sweep::set_detail(args.verbose, output);
    let (source, modes) = load(args, output)?;
    let seeds = args.seeds.selected().map_or(DEFAULT_SEEDS, |seeds| seeds.first..seeds.end);
    let planned = Sweep::comparing(&source, &modes, seeds, args.budget.limits());
    if let Ok((Comparison { skipped, .. }, _)) | Err(Error::NoModes { skipped, .. }) = &planned {
        for (mode, reason) in skipped {
            output.notify(Notice::note("skipped-mode", format!("skipping `{mode}`: {reason}")));
        }
    }
    let (comparison, mut sweep) = planned?;
    // The path may be a named pipe, and opening one can block, so let a signal exit immediately.
    let plot = exit_on_signal(|| {
        args.plot.as_deref().map(|path| ImageFile::open(path, Kind::Plot, sweep.outputs())).transpose()
    })?;
    let results = sweep::run(&mut sweep, output)?;
    output.add(comparison.account(&results, args.strict));
    sweep::print_summaries(&results, output);
    for (change, modes) in &comparison.overrides {
        output.json_line(|| jsonl::line("override", json!({ "variants": modes, "text": change })))?;
    }
    output.text(&text::comparison(&comparison, &results, output.layout, output.style))?;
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
    output.notify_all(Program::clock_notes(&source));
    Ok((source, modes))
}
