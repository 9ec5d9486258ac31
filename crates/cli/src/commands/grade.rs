//! `anachron grade`: runs a test suite against a node program.

use std::io::Write as _;
use std::path::Path;
use std::time::Instant;

use anachron::output::Staged;
use anachron::programs::Program;
use anachron::programs::suite::{Grader, Suite, SuiteError};
use anachron_report::notice::{Account, Subject};

use super::check::wording;
use crate::args::GradeArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal, interrupted};
use crate::output::Output;
use crate::output_target::Outputs;
use crate::progress::Progress;
use crate::{source, study};

/// Runs the suite, printing each case as it finishes. Then writes the requested files, and prints the failures and the
/// score.
pub(crate) fn grade(args: &GradeArgs, output: &mut Output) -> Result<Exit, CliError> {
    let style = output.style;
    // The suite file may be a pipe, and reading one can block, so let a signal exit immediately.
    let suite = exit_on_signal(|| Suite::load(&args.suite)).map_err(|error| abort(args, error.into()))?;
    let inputs: Vec<&Path> =
        suite.files().chain([&*args.bin]).chain(args.arguments.iter().map(Path::new)).collect();
    let mut outputs = Outputs::new(&inputs);
    let mut open = |path: Option<&Path>| path.map(|path| outputs.open(path)).transpose();
    let (junit, gradescope) = (open(args.junit.as_deref())?, open(args.gradescope.as_deref())?);
    let suite = suite.select(&args.cases).map_err(|error| abort(args, error.into()))?;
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
    // Return any error from printing only at the end, so that the result files are written even if standard output is
    // closed.
    let mut printed = output.text(&suite.header(style)).and_then(|()| output.flush());
    let program = Program::new(&args.bin)
        .map(|program| args.environment.apply(program).args(&args.arguments).lockstep(args.lockstep));
    output.notify_all(program.iter().filter_map(Program::lockstep_notice));
    let mut grading = grader.start(program, &INTERRUPTED);
    while let Some(name) = grading.next_name() {
        let grade = Progress::during(&format!("running {name}"), style, || grading.run_next());
        let grade = grade.map_err(|error| abort(args, error.into()))?;
        printed = printed
            .and_then(|()| output.text(&grade.line(style)))
            .and_then(|()| output.json_line(|| grade.json()))
            .and_then(|()| output.flush());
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
    printed?;
    output.verbatim(&results.summary(args.verbose, style))?;
    output.json_result(None, || results.json());
    output.print_notices()?;
    study::print_duration(suite.case_names().count() as u64, "case", start, output)?;
    let exit = output.finish(None)?;
    Ok(if interrupted() { Exit::Interrupted } else { exit })
}

/// Writes the error that ends grading to the JUnit report, so that no earlier report passes for this one.
fn abort(args: &GradeArgs, error: CliError) -> CliError {
    if let (Some(path), notices @ Some(_)) = (&args.junit, error.notice("invalid-input")) {
        let file = args.suite.display().to_string();
        let junit =
            || Account::of("", Subject::new(&file, "", notices).within("", &file)).junit("anachron grade");
        let inputs: Vec<&Path> =
            [&*args.suite, &*args.bin].into_iter().chain(args.arguments.iter().map(Path::new)).collect();
        if let Err(unwritten) =
            Outputs::new(&inputs).open(path).and_then(|target| study::save(Some(target), junit))
        {
            unwritten.report();
        }
    }
    error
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
