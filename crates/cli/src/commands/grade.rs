//! `anachron grade`: runs a test suite against a node program.

use std::io::Write as _;
use std::path::Path;
use std::time::Instant;

use anachron::output::Staged;
use anachron::programs::Program;
use anachron::programs::suite::{Grader, Suite, SuiteError};

use super::check::wording;
use crate::args::GradeArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal, interrupted};
use crate::output::Output;
use crate::output_target::{Kind, Outputs};
use crate::progress::Progress;
use crate::{source, study};

/// Runs the suite, printing each case as it finishes. Then writes the requested files, and prints the failures and the
/// score.
pub(crate) fn grade(args: &GradeArgs, output: &mut Output) -> Result<Exit, CliError> {
    let style = output.style;
    // The suite file may be a pipe, and reading one can block, so let a signal exit immediately.
    let suite = exit_on_signal(|| Suite::load(&args.suite))?;
    let inputs: Vec<&Path> =
        suite.files().chain([&*args.bin]).chain(args.arguments.iter().map(Path::new)).collect();
    let mut outputs = Outputs::new(&inputs);
    let junit = outputs.open_requested(args.junit.as_deref(), Kind::Junit)?;
    let gradescope = outputs.open_requested(args.gradescope.as_deref(), Kind::Gradescope)?;
    let suite = suite.select(&args.cases)?;
    let mut grader = Grader::new(&suite)
        .first_seed(args.first_seed)
        .limits(args.budget.limits())
        .timeout(args.timeout)
        .wording(wording(style))
        .executable(source::executable(style));
    if !args.no_store {
        grader = grader.store(&args.store, args.store_url.as_deref());
    }

    let start = Instant::now();
    output.text(&suite.header(style))?;
    output.flush()?;
    let program = Program::new(&args.bin)
        .map(|program| args.environment.apply(program).args(&args.arguments).lockstep(args.lockstep));
    output.notify_all(program.iter().filter_map(Program::lockstep_notice));
    let mut grading = grader.start(program, &INTERRUPTED);
    while let Some(name) = grading.next_name() {
        let grade = Progress::during(&format!("running {name}"), style, || grading.run_next())?;
        output.text(&grade.line(style))?;
        output.json_line(|| grade.json())?;
        output.flush()?;
        // Gradescope kills an autograder at its time limit. A pipe can take only one document.
        if let Some(file) = gradescope.as_ref().map(|target| &target.0).filter(|file| file.is_regular()) {
            let results = grading.grades().gradescope();
            // The final write reports a lasting error, after the remaining cases have run.
            let _ = file.stage(None, |file| file.write_all(results.as_bytes())).and_then(Staged::commit);
        }
    }
    let results = grading.finish();
    output.add(results.account());
    let saved = [
        study::save(gradescope, || results.gradescope()),
        study::save(junit, || {
            let account = output.account();
            account.junit(&account.title)
        }),
    ];
    saved.into_iter().collect::<Result<(), _>>()?;
    output.verbatim(&results.summary(args.verbose, style))?;
    output.json_result(None, || results.json());
    output.print_notices()?;
    study::print_duration(suite.case_names().count() as u64, "case", start, output)?;
    let exit = output.finish(None)?;
    Ok(if interrupted() { Exit::Interrupted } else { exit })
}

impl From<SuiteError> for CliError {
    fn from(error: SuiteError) -> Self {
        match error {
            SuiteError::Read { path, source } => Self::unreadable(&path, &source),
            SuiteError::Invalid(problems) => Self::usage(problems.join("\n\nerror: ")),
            _ => Self::usage(error.to_string()),
        }
    }
}
