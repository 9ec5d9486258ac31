//! `anachron catalogue`: checks that scenarios produce their expected results.

use std::ffi::OsString;
use std::path::Path;
use std::time::Instant;

use anachron::scenarios::{
    Error, Source, built_in, catalogue_ids, did_you_mean, is_path, quote, scenario_files,
};
use anachron::studies::{Selection, Status, UnmetExpectation};

use super::format_throughput;
use crate::args::CatalogueArgs;
use crate::ci::{self, Annotation};
use crate::exit::{CliError, Exit};
use crate::output::{Output, note};
use crate::output_target::OutputTarget;
use crate::{source, study};

/// Checks the selected variants, and reports the results to the terminal and to CI.
pub(crate) fn catalogue(args: &CatalogueArgs, output: &mut Output) -> Result<Exit, CliError> {
    let selection = select(args, output)?;
    let inputs: Vec<&Path> = selection.sources().map(|source| Path::new(&source.file)).collect();
    let junit = args.junit.as_deref().map(|path| OutputTarget::open(path, &inputs)).transpose()?;
    let start = Instant::now();
    let mut results =
        study::run(args.budget.limits(), output, |evaluator| evaluator.verify(&selection, args.max_seeds))?;
    let elapsed = start.elapsed();
    if args.claims {
        study::run(args.budget.limits(), output, |evaluator| {
            evaluator.verify_claims(&mut results, args.max_seeds)
        })?;
    }
    output.print(&results)?;
    output.flush()?;
    note(&format_throughput(results.runs(), elapsed));
    if ci::is_github() {
        let annotation = |UnmetExpectation { file, line, column, title, message, .. }| Annotation {
            file,
            line,
            column,
            title,
            message,
        };
        ci::annotate(&results.unmet().map(annotation).collect::<Vec<_>>());
        if let Err(error) = ci::append_step_summary(&results.markdown()) {
            note(&format!("warning: cannot write the GitHub step summary: {error}"));
        }
    }
    study::save(junit.filter(|_| results.status() != Status::Interrupted), || results.junit())?;
    Ok(results.status().into())
}

/// Selects the scenarios that the arguments name. An existing path is never a filter. A filter that matches no built-in
/// variant is opened as a scenario name or file path.
fn select(args: &CatalogueArgs, output: &mut Output) -> Result<Selection, CliError> {
    let style = output.style;
    let (paths, filters): (Vec<&OsString>, Vec<&OsString>) =
        args.filter.iter().partition(|argument| is_path(Path::new(argument)));
    let texts: Vec<_> = filters.iter().map(|filter| filter.to_string_lossy()).collect();
    let mut selection = if filters.is_empty() && !paths.is_empty() {
        Selection::default()
    } else {
        study::run(args.budget.limits(), output, |evaluator| evaluator.select(&texts))?
    };
    let unmatched: Vec<_> =
        filters.into_iter().filter(|filter| !selection.matches(&filter.to_string_lossy())).collect();
    for filter in unmatched {
        match source::open(filter, style) {
            Err(Error::NotFound { name, .. }) => {
                let hint = did_you_mean(&name, &catalogue_ids());
                let message = format!("no scenario or variant matches `{}`{hint}", quote(filter, style));
                return Err(CliError::Message(Exit::Empty, message)
                    .with_hint("run `anachron list` to see all scenarios"));
            }
            source => selection.push(source?),
        }
    }
    for path in paths {
        for file in scenario_files(path.as_ref(), note)? {
            selection.push(source::open(file.as_os_str(), style)?);
        }
    }
    let needs_program = |source: &&Source| {
        source
            .scenario
            .variants
            .iter()
            .any(|variant| matches!(source.experiment(variant), Err(Error::ProgramRequired { .. })))
    };
    if let Some(Source { name, .. }) =
        selection.sources().filter(|source| built_in(&source.name).is_none()).find(needs_program)
    {
        return Err(CliError::usage(format!(
            "scenario `{name}` requires a node program, which `catalogue` cannot run"
        ))
        .with_hint(format_args!("use `anachron run {name} --bin PROGRAM`")));
    }
    Ok(selection)
}
