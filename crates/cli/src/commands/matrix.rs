//! `anachron matrix`: tabulates which guarantees each mode provides.

use std::time::Instant;

use anachron::check::Limits;
use anachron::studies::Status;

use crate::args::MatrixArgs;
use crate::exit::{CliError, Exit};
use crate::output::Output;
use crate::output_target::{Outputs, check_directory};
use crate::study;

/// Tests the selected modes, prints the matrix and writes its reports.
pub(crate) fn matrix(args: &MatrixArgs, output: &mut Output) -> Result<Exit, CliError> {
    if !args.bin.is_empty() {
        return Err(crate::program::refuse(
            "matrix",
            "it tests the guarantees that a mode declares, and a program declares none",
        ));
    }
    let modes = study::evaluator().modes_named(&args.mode)?;
    args.report.as_deref().map(check_directory).transpose()?;
    let defaults = Limits::default();
    let limits = Limits { threads: args.threads.unwrap_or(defaults.threads), ..defaults };
    let start = Instant::now();
    let matrix = study::run(limits, output, |evaluator| evaluator.matrix(&modes, args.seeds))?;
    output.add(matrix.account());
    output.print(&matrix)?;
    study::print_duration(matrix.modes(), "row", start, output)?;
    if matrix.status() == Status::Interrupted {
        return Err(study::interrupted_error());
    }
    if let Some(directory) = &args.report {
        #[allow(clippy::redundant_closure_for_method_calls)]
        // the method's path would fix the evaluator's lifetime
        let outcomes = study::run(limits, output, |evaluator| evaluator.scenario_outcomes())?
            .ok_or_else(study::interrupted_error)?;
        let files = [("catalogue.md", matrix.markdown(&outcomes)), ("strategy-matrix.svg", matrix.svg())];
        Outputs::new(&[])
            .write_directory(directory, &files.map(|(name, text)| (name.to_owned(), text.into())))?;
    }
    output.finish(None)
}
