//! `anachron catalogue`: checks that scenarios produce their expected results.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anachron::programs::{self, Program};
use anachron::scenarios::{
    Error, Source, built_in_ids, catalogue_ids, did_you_mean, is_path, quote, scenario_files_with,
};
use anachron::studies::{Baseline, CatalogueResults, Render as _, Selection, Status};
use anachron_report::Style;
use anachron_report::notice::Notice;

use super::format_throughput;
use super::sweep::report;
use crate::args::CatalogueArgs;
use crate::exit::{CliError, Exit};
use crate::output::{Ci, Output, status};
use crate::output_target::{Outputs, display_path};
use crate::{source, study};

/// Checks the selected variants, and reports the results to the terminal and to CI.
pub(crate) fn catalogue(args: &CatalogueArgs, output: &mut Output) -> Result<Exit, CliError> {
    if args.claims && args.program.bin.is_some() {
        return Err(CliError::usage(
            "`--claims` cannot be used with `--bin`: claims are about a scenario's own variants",
        ));
    }
    let mut inputs = select(args, output)?;
    let updated_path = args.baseline.as_deref().filter(|_| args.update_baseline);
    let compared_path = args.baseline.as_deref().filter(|_| !args.update_baseline);
    let baseline = match updated_path {
        Some(path) => Some(Baseline::read_for_update(path)?),
        None => compared_path.and_then(|path| inputs.read_baseline(path, output.style)),
    };
    let Inputs { mut selection, rejected, .. } = inputs;
    selection.set_strict(args.strict);
    let files = selection.sources().flat_map(Source::input_files).chain(compared_path);
    let inputs: Vec<&Path> = files.chain(rejected.iter().map(|(path, _)| &**path)).collect();
    let mut outputs = Outputs::new(&inputs);
    let update = updated_path.map(|path| outputs.open(path)).transpose()?;
    let junit = args.junit.as_deref().map(|path| outputs.open(path)).transpose()?;
    let html = report::open(args.report.as_deref(), &mut outputs.0)?;

    let results = verify(&selection, baseline.as_ref(), args, output)?;
    if results.status() == Status::Interrupted {
        output.finish(Some(Ci { command: "catalogue", junit: None }))?;
        return Ok(Exit::Interrupted);
    }
    if let Some(target) = html {
        let grid = results.grid(&output.account());
        output.continue_after(target.write(|file| grid.write(file)))?;
    }
    if let Some((path, text)) = updated_path.zip(results.updated_baseline()) {
        let written = study::save(update, || text.to_owned());
        output.continue_after(written.inspect(|()| status(&format!("Wrote {}", display_path(path)))))?;
    }
    let exit = output.finish(Some(Ci { command: "catalogue", junit }))?;

    // An input that cannot be run has the exit code that it has in any other command.
    Ok(rejected.iter().map(|&(_, exit)| exit).min_by_key(|&exit| exit != Exit::Usage).unwrap_or(exit))
}

/// Checks the selected variants and prints the results.
fn verify<'s>(
    selection: &'s Selection,
    baseline: Option<&Baseline>,
    args: &CatalogueArgs,
    output: &mut Output,
) -> Result<CatalogueResults<'s>, CliError> {
    let start = Instant::now();
    let mut results =
        study::run(args.budget.limits(), output, |evaluator| evaluator.verify(selection, args.max_seeds))?;
    let elapsed = start.elapsed();
    let has_scenarios = selection.sources().next().is_some();
    if args.claims && has_scenarios {
        study::run(args.budget.limits(), output, |evaluator| {
            evaluator.verify_claims(&mut results, args.max_seeds)
        })?;
    }
    if let Some(baseline) = baseline {
        study::run(args.budget.limits(), output, |evaluator| {
            evaluator.compare_with_baseline(&mut results, baseline);
            Ok(())
        })?;
    }

    output.add(results.account());
    output.print_notices()?;
    output.json_result(None, || results.json_lines().concat());
    // If no input can be run, their errors say it all.
    if has_scenarios || baseline.is_some() {
        let headline = output.account().headline(output.style);
        output.text(&format!("{headline}\n{}", results.totals()))?;
        output.flush()?;
        status(&format_throughput(results.runs(), elapsed));
    }
    Ok(results)
}

/// The scenarios that the arguments name.
struct Inputs {
    selection: Selection,
    program: Option<Program>,
    /// Whether the claims will be tested, which refutes one with an unknown name.
    tests_claims: bool,
    /// The inputs that cannot be run, with their exit codes.
    rejected: Vec<(PathBuf, Exit)>,
}

impl Inputs {
    /// Adds a scenario, or rejects it if any of its variants cannot be run.
    fn open(&mut self, path: &Path, output: &Output) {
        let style = output.style;
        let source = source::open(path.as_os_str(), output).and_then(|mut source| {
            if !self.tests_claims {
                source.validate_claims()?;
            }
            if let Some(program) = &self.program {
                program.configure(&mut source, style).map_err(|error| Error::Flag(error.to_string()))?;
            }
            source.scenario.variants.iter().try_for_each(|variant| source.experiment(variant).map(drop))?;
            Ok(source)
        });
        match source {
            Ok(source) => self.selection.push(source),
            Err(error) => self.reject(path, error, style),
        }
    }

    /// Reads the baseline, or rejects it like a scenario, so that the reports are still written.
    fn read_baseline(&mut self, path: &Path, style: Style) -> Option<Baseline> {
        Baseline::read(path).map_err(|error| self.reject(path, error, style)).ok()
    }

    /// Prints an input's error, and records it for the reports.
    fn reject(&mut self, path: &Path, error: Error, style: Style) {
        self.selection.push_invalid(path, &error);
        let error = match error {
            Error::NotFound { name, .. } => {
                let hint = did_you_mean(&name, &built_in_ids());
                let message =
                    format!("no scenario or variant matches `{}`{hint}", quote(path.as_os_str(), style));
                CliError::Message(Exit::Empty, message).with_hint("run `anachron list` to see all scenarios")
            }
            error => error.into(),
        };
        self.rejected.push((path.to_owned(), error.report()));
    }
}

/// Selects the scenarios that the arguments name. An existing path is never a filter. A filter that matches no built-in
/// variant is opened as a scenario name or file path.
fn select(args: &CatalogueArgs, output: &mut Output) -> Result<Inputs, CliError> {
    let style = output.style;
    let (paths, filters): (Vec<&OsString>, Vec<&OsString>) =
        args.filter.iter().partition(|argument| is_path(Path::new(argument)));
    let texts: Vec<_> = filters.iter().map(|filter| filter.to_string_lossy()).collect();
    let selection = if filters.is_empty() && !paths.is_empty() {
        Selection::default()
    } else {
        study::run(args.budget.limits(), output, |evaluator| evaluator.select(&texts))?
    };
    let unmatched: Vec<_> =
        filters.into_iter().filter(|filter| !selection.matches(&filter.to_string_lossy())).collect();
    let program = args.program.to_program()?;
    output.notify_all(program.iter().filter_map(Program::lockstep_notice));
    let selection = match &program {
        Some(program) => with_program(&selection, program, output)?,
        None => selection,
    };
    let mut inputs = Inputs { selection, program, tests_claims: args.claims, rejected: Vec::new() };
    for filter in unmatched {
        inputs.open(filter.as_ref(), output);
    }
    for path in paths {
        inputs.selection.push_path(path.as_ref());
        match scenario_files_with(path.as_ref(), args.strict, |notice| output.notify(notice)) {
            Ok(files) => {
                for file in &files {
                    match anachron::scenarios::check_extension(file) {
                        Err(error) if Path::new(path).is_dir() => inputs.reject(file, error, style),
                        _ => inputs.open(file, output),
                    }
                }
            }
            Err(error) => inputs.reject(path.as_ref(), error, style),
        }
    }
    Ok(inputs)
}

/// Replaces the variants of built-in scenarios with a program, and skips those that cannot apply to it.
fn with_program(
    built_in: &Selection,
    program: &Program,
    output: &Output,
) -> Result<Selection, programs::Error> {
    let mut selection = Selection::default();
    // A script, and the scenario of an injected bug, depend on the messages of their strategy.
    for source in built_in.sources().filter(|source| catalogue_ids().contains(&&*source.scenario.id)) {
        if let Some(reason) = Program::inapplicability(&source.scenario) {
            output.notify(Notice::note(
                "skipped-scenario",
                format!("skipping `{}`: {reason}", source.scenario.id),
            ));
            continue;
        }
        let mut source = source.clone();
        program.configure(&mut source, output.style)?;
        selection.push(source);
    }
    Ok(selection)
}
