//! `anachron mutants`: measures how quickly a campaign finds each injectable bug.

use std::time::Instant;

use anachron::Scenario;
use anachron::studies::{MutantBudget, mutants_markdown};

use crate::args::MutantsArgs;
use crate::exit::{CliError, Exit};
use crate::output::Output;
use crate::output_target::{Kind, OutputTarget, check_directory};
use crate::study;

/// Tests the selected bugs. With `--cases`, saves a small scenario for each bug that is found.
pub(crate) fn mutants(args: &MutantsArgs, output: &mut Output) -> Result<Exit, CliError> {
    let mutants = study::evaluator().mutants(&args.bugs)?;
    let report =
        args.report.as_deref().map(|path| OutputTarget::open(path, Kind::Markdown, &[])).transpose()?;
    args.cases.as_deref().map_or(Ok(()), check_directory)?;
    let mut budget = MutantBudget::default();
    (budget.seeds, budget.max_seeds, budget.max_runs) = (args.seeds, args.max_seeds, args.max_runs);
    budget.generator = args.generator;
    let (limits, start) = (args.budget.limits(), Instant::now());
    let mut results = Vec::new();
    for &mutant in &mutants {
        let path =
            args.cases.as_ref().map(|dir| dir.join(format!("{}.json", mutant.id_in(crate::strategies()))));
        let previous =
            path.as_ref().and_then(|path| Scenario::parse(&anachron::text_file::read(path).ok()?).ok());
        let Some(result) = study::run(limits, output, |evaluator| {
            Ok(evaluator.test_mutant(mutant, budget, previous.clone()))
        })?
        else {
            break;
        };
        // A saved scenario that still exposes its bug stays as it is, with any comments.
        if let (Some(path), Some(scenario)) = (path, &result.smallest)
            && result.smallest != previous
        {
            study::save_case(&path, scenario, output)?;
        }
        let subject = output.add(result.account());
        output.print_result(Some(subject), &result)?;
        output.release()?;
        results.push(result);
    }
    study::print_duration(results.len() as u64, "injected bug", start, output)?;
    if results.len() < mutants.len() {
        return Err(study::interrupted_error());
    }
    study::save(report, || mutants_markdown(&results, args.seeds))?;
    output.finish(None)
}
