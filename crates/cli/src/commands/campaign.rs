//! `anachron campaign`: tests each mode's guarantee under random faults.

use std::path::Path;
use std::time::Instant;

use anachron::studies::{CampaignOptions, Generator, Status};

use crate::args::CampaignArgs;
use crate::exit::{CliError, Context, Exit};
use crate::output::{Output, note};
use crate::output_target::{OutputTarget, check_directory, display_path};
use crate::study;

/// The directory for shrunk failures if `--time` is given without `--cases`.
const DEFAULT_CASES: &str = "failures";

/// Runs the selected campaigns, prints their results, and writes any shrunk failures and the report.
pub(crate) fn campaign(args: &CampaignArgs, output: &mut Output) -> Result<Exit, CliError> {
    let mut modes = study::evaluator().modes_named(&args.mode)?;
    if modes.is_empty() {
        modes = study::evaluator().modes();
        // Some bugs show only in a mode whose histories cannot be checked.
        modes.retain(|(_, mode)| {
            args.all || args.chaos.is_set() || args.bug.is_some() || mode.promise.is_checkable()
        });
    }
    let mut options = CampaignOptions::default();
    let search = args.search.options(args.seeds.selected())?;
    let cases = args.cases.as_deref().or(search.time.map(|_| Path::new(DEFAULT_CASES)));
    cases.map_or(Ok(()), check_directory)?;
    options.generator = if args.chaos.is_set() { Generator::Chaos } else { args.generator };
    options.shrinks = cases.is_some();
    options.bug.clone_from(&args.bug);
    super::sweep::ensure_distinct(args.search.file(), [&args.report])?;
    let report = args.report.as_deref().map(|path| OutputTarget::open(path, &[])).transpose()?;
    let start = Instant::now();
    let results = study::run(args.budget.limits(), output, |evaluator| {
        evaluator.campaign_search(&modes, &options, &search)
    })?;
    output.print(&results)?;
    study::print_duration(results.runs(), "run", start, output)?;
    for (directory, (name, scenario)) in cases.into_iter().cycle().zip(results.shrunk_scenarios()) {
        let path = directory.join(name);
        study::save_scenario(&path, scenario)?;
        note(&format!("Wrote {}", display_path(&path)));
    }
    if results.status() == Status::Interrupted {
        return Err(study::interrupted_error());
    }
    study::save(report, || results.markdown())?;
    let shard = results.is_complete_shard().map(Context::shard);
    Ok(Exit::of(results.severity(), &[Some(Context::Campaign), shard]))
}
