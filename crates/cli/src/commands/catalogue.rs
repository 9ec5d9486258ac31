//! `anachron catalogue`: checks that scenarios produce their expected results.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anachron::Diagnostic;
use anachron::scenarios::{
    Error, Source, built_in_ids, catalogue_ids, check_extension, did_you_mean, is_path, quote, scenario_files,
};
use anachron::studies::{Baseline, CatalogueResults, OwnRuns, Render as _, Selection, Status};
use anachron_report::Style;
use anachron_report::notice::Notice;

use super::format_throughput;
use super::sweep::report;
use crate::args::CatalogueArgs;
use crate::exit::{CliError, Exit};
use crate::output::{Ci, Output, status};
use crate::output_target::{Kind, OutputTarget, Outputs, display_path};
use crate::program::{self, Program};
use crate::{source, study};

/// Selects the scenarios, opens the outputs, verifies the selection, prints its account, and writes the reports.
pub(crate) fn catalogue(args: &CatalogueArgs, output: &mut Output) -> Result<Exit, CliError> {
    let mut inputs = select(args, output)?;
    let baseline = inputs.read_baseline(args, output.style)?;
    let reports = Reports::open(args, &inputs)?;

    let results = verify(&inputs.selection, baseline.as_ref(), args, output)?;

    output.add(results.account());
    output.print_notices()?;
    output.json_result(None, || results.json_lines().concat());
    // If no input can be run, their errors say it all.
    if inputs.selection.sources().next().is_some() || baseline.is_some() {
        print_totals(&results, output)?;
    }

    if results.status() == Status::Interrupted {
        output.finish(Some(Ci { command: "catalogue", junit: None }))?;
        return Ok(Exit::Interrupted);
    }
    let exit = reports.write(&results, output)?;

    // An input that cannot be run has the exit code that it has in any other command.
    Ok(inputs.rejected.iter().map(|&(_, exit)| exit).min_by_key(|&exit| exit != Exit::Usage).unwrap_or(exit))
}

/// Runs the variants, tests the claims, and compares the results with the baseline.
fn verify<'s>(
    selection: &'s Selection,
    baseline: Option<&Baseline>,
    args: &CatalogueArgs,
    output: &mut Output,
) -> Result<CatalogueResults<'s>, CliError> {
    study::run(args.budget.limits(), output, |evaluator| {
        let mut results = evaluator.verify(selection, args.max_seeds)?;
        if let Some(baseline) = baseline {
            evaluator.compare_with_baseline(&mut results, baseline)?;
        }
        Ok(results)
    })
}

fn print_totals(results: &CatalogueResults<'_>, output: &mut Output) -> Result<(), CliError> {
    let headline = output.account().headline(output.style);
    output.text(&format!("{headline}\n{}", results.totals()))?;
    output.flush()?;
    status(&format_throughput(results.runs(), results.run_time()));
    Ok(())
}

/// The files that the command writes, once they are known to be writable.
struct Reports<'a> {
    baseline: Option<(&'a Path, OutputTarget)>,
    junit: Option<OutputTarget>,
    html: Option<OutputTarget>,
}

impl<'a> Reports<'a> {
    fn open(args: &'a CatalogueArgs, inputs: &Inputs) -> Result<Self, CliError> {
        let mut files: Vec<&Path> = inputs.selection.sources().flat_map(Source::input_files).collect();
        files.extend(args.baseline.as_deref().filter(|_| !args.update_baseline));
        files.extend(inputs.rejected.iter().map(|(path, _)| &**path));
        let mut outputs = Outputs::new(&files);

        let baseline = match &args.baseline {
            Some(path) if args.update_baseline => Some((&**path, outputs.open(path, Kind::Baseline)?)),
            _ => None,
        };
        let junit = outputs.open_requested(args.junit.as_deref(), Kind::Junit)?;
        Ok(Self { baseline, junit, html: report::open(args.report.as_deref(), &mut outputs.0)? })
    }

    /// Writes the files, and returns the exit code of the command's account.
    fn write(self, results: &CatalogueResults<'_>, output: &mut Output) -> Result<Exit, CliError> {
        if let Some(target) = self.html {
            let grid = results.grid(&output.account(), &OwnRuns::simulate(results));
            output.continue_after(target.write(|file| grid.write(file)))?;
        }
        if let Some(((path, target), text)) = self.baseline.zip(results.updated_baseline()) {
            let written = study::save(Some(target), || text.to_owned());
            output.continue_after(written.inspect(|()| status(&format!("Wrote {}", display_path(path)))))?;
        }
        output.finish(Some(Ci { command: "catalogue", junit: self.junit }))
    }
}

/// The scenarios that the arguments name.
struct Inputs {
    selection: Selection,
    program: Option<Program>,
    /// The inputs that cannot be run, with their exit codes.
    rejected: Vec<(PathBuf, Exit)>,
}

impl Inputs {
    /// Adds a scenario, or rejects it if any of its variants cannot be run.
    fn open(&mut self, path: &Path, output: &Output) {
        let style = output.style;
        let source = source::open(path.as_os_str(), output).and_then(|mut source| {
            source.validate_names()?;
            if let Some(program) = &self.program {
                program.configure(&mut source, style).map_err(|error| Error::Flag(error.diagnostic()))?;
            }
            source.scenario.variants.iter().try_for_each(|variant| source.experiment(variant).map(drop))?;
            Ok(source)
        });
        match source {
            Ok(source) => self.selection.push(source),
            Err(error) => self.reject(path, error, style),
        }
    }

    /// Adds the scenarios of a file or a directory.
    fn open_path(&mut self, path: &Path, output: &Output) {
        self.selection.push_path(path);
        let files = match scenario_files(path, |notice| output.notify(notice)) {
            Ok(files) => files,
            Err(error) => return self.reject(path, error, output.style),
        };
        for file in &files {
            match check_extension(file) {
                Err(error) if path.is_dir() => self.reject(file, error, output.style),
                _ => self.open(file, output),
            }
        }
    }

    /// Reads the baseline. One that is only compared is rejected like a scenario, so that the reports are still written.
    fn read_baseline(&mut self, args: &CatalogueArgs, style: Style) -> Result<Option<Baseline>, Error> {
        Ok(match &args.baseline {
            Some(path) if args.update_baseline => Some(Baseline::read_for_update(path)?),
            Some(path) => Baseline::read(path).map_err(|error| self.reject(path, error, style)).ok(),
            None => None,
        })
    }

    /// Prints an input's error, and records it for the reports.
    fn reject(&mut self, path: &Path, error: Error, style: Style) {
        self.selection.push_invalid(path, &error);
        let error = match error {
            Error::NotFound { name, .. } => {
                let hint = did_you_mean(&name, &built_in_ids());
                let message = Diagnostic::new(format!(
                    "no scenario or variant matches `{}`",
                    quote(path.as_os_str(), style)
                ))
                .with_hints(hint);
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
    if args.claims && args.program.bin.is_some() {
        return Err(CliError::usage(
            "`--claims` cannot be used with `--bin`: claims are about a scenario's own variants",
        ));
    }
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
    let mut inputs = Inputs { selection, program, rejected: Vec::new() };
    for filter in unmatched {
        inputs.open(filter.as_ref(), output);
    }
    for path in paths {
        inputs.open_path(path.as_ref(), output);
    }
    inputs.selection.set_full_claims(args.claims);
    Ok(inputs)
}

/// Replaces the variants of built-in scenarios with a program, and skips those that cannot apply to it.
fn with_program(
    built_in: &Selection,
    program: &Program,
    output: &Output,
) -> Result<Selection, program::Error> {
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
