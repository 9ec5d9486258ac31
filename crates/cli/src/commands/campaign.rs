//! `anachron campaign`: tests each mode's guarantee under random faults.

use std::path::Path;
use std::time::Instant;

use anachron::studies::{CampaignOptions, Status};

use crate::args::{CampaignArgs, Seeds};
use crate::exit::{CliError, Exit};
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
        modes.retain(|(_, mode)| args.all || mode.promise.is_checkable());
    }
    let mut options = CampaignOptions::default();
    match args.seeds {
        Some(Seeds { first, end }) if first >= end => return Err(super::sweep::empty_range(first, end)),
        Some(Seeds { first, end }) => options.seeds = first..end,
        None if args.time.is_some() => options.seeds = 0..u64::MAX,
        None => {}
    }
    let cases = args.cases.as_deref().or(args.time.map(|_| Path::new(DEFAULT_CASES)));
    cases.map_or(Ok(()), check_directory)?;
    (options.time, options.generator, options.shrinks) = (args.time, args.generator, cases.is_some());
    options.bug.clone_from(&args.bug);
    let report = args.report.as_deref().map(|path| OutputTarget::open(path, &[])).transpose()?;
    let start = Instant::now();
    let results =
        study::run(args.budget.limits(), output, |evaluator| evaluator.campaign_with(&modes, &options))?;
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
    Ok(results.status().into())
}
