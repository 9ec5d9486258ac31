//! `anachron reproduce`: reruns an artefact or a published experiment.

use std::io::Write as _;
use std::path::Path;
use std::time::Instant;

use anachron::artefact::published::{self, Agreement, Reproducer};
use anachron::artefact::{Artefact, Differences, Error, Figure};
use anachron_report::notice::{Account, Failure, Notice, Shown, Subject};
use anachron_report::number::{count, format_elapsed};
use anachron_report::{jsonl, text};
use serde_json::json;

use crate::args::ReproduceArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::INTERRUPTED;
use crate::output::{Output, status};
use crate::output_target::{Kind, OutputTarget, create_directory, display_path};
use crate::progress::Progress;

const ARTEFACT_HINT: &str = "to reproduce an artefact, pass the directory that contains its `artefact.json`";

pub(crate) fn reproduce(args: &ReproduceArgs, output: &mut Output) -> Result<Exit, CliError> {
    let Some((first, filters)) = args.filter.split_first() else { return rerun_published(args, output) };
    // A bare word that does not name an artefact is a filter, even if a directory with that name exists.
    let is_path = first.starts_with('.') || first.contains(std::path::is_separator);
    match Artefact::open(first) {
        Err(error @ Error::NotAnArtefact(_)) if is_path && Path::new(first).exists() => {
            Err(CliError::from(error).with_hint(ARTEFACT_HINT))
        }
        Err(Error::NotAnArtefact(_)) => rerun_published(args, output),
        artefact => rerun_artefact(&artefact?, filters, output),
    }
}

fn rerun_artefact(artefact: &Artefact, filters: &[String], output: &mut Output) -> Result<Exit, CliError> {
    let executable = super::artefact::executable()?;
    let mut reproduction = artefact.prepare(&executable)?;
    for name in artefact.changed_files() {
        let text = format!("`{}` has changed since the artefact was created", display_path(name.as_ref()));
        output.notify(Notice::note("changed-file", text));
    }
    output.notify_all(artefact.engine_warning().map(|text| Notice::note("other-engine", text)));
    let (mut total, mut reproduced, mut not_compared) = (0, 0, 0);
    for (index, figure) in artefact.figures().iter().enumerate().filter(|(_, figure)| figure.matches(filters))
    {
        let differences = reproduction.rerun(index, &INTERRUPTED)?;
        print_figure(figure, &differences, output)?;
        total += 1;
        reproduced += u64::from(differences.results.is_empty() && differences.not_compared.is_none());
        not_compared += u64::from(differences.not_compared.is_some());
    }
    if total == 0 {
        return Err(CliError::Message(Exit::Empty, "no figure matches the filter".into())
            .with_hint("the artefact's README.md lists the title and command of each figure"));
    }
    let others = if not_compared == 0 { String::new() } else { format!(", {not_compared} not compared") };
    output.line(&format!("{reproduced} of {} reproduced{others}", count(total, "figure")))?;
    if reproduced < total && !artefact.is_from_this_release() {
        output.line(
            "hint: another release of Anachron created this artefact; use that release for an exact comparison, \
             and see the changelog for what has changed since",
        )?;
    }
    output.finish(None)
}

fn print_figure(figure: &Figure, differences: &Differences, output: &mut Output) -> Result<(), CliError> {
    let (Differences { results, not_compared, reformatted, error, .. }, style) = (differences, output.style);
    if let Some(error) = error {
        status(error);
    }
    let summary = match not_compared {
        Some(_) => "not compared",
        None if results.is_empty() => "reproduced",
        None => "differs",
    };
    let mut subject = Subject::new(figure.name(), summary, []);
    output.line(&format!("{}: {}", text::sanitize(figure.name(), style), subject.summary))?;
    for difference in results {
        let lines: Vec<String> = difference.lines().map(|line| text::sanitize(line, style)).collect();
        output.line(&format!("    {}", lines.join("\n")))?;
        subject
            .notices
            .push(Notice::failure(Failure::Diverged, "differs", lines.join(" ")).shown(Shown::InResult));
    }
    if let Some(reason) = not_compared {
        output.line(&format!("    {reason}"))?;
        subject
            .notices
            .push(Notice::failure(Failure::Undecided, "not-compared", reason.clone()).shown(Shown::InResult));
    }
    if results.is_empty() && !reformatted.is_empty() {
        let names = text::sanitize(&reformatted.join(", "), style);
        output.line(&format!("    the results match, but this release formats {names} differently"))?;
    }
    let fields = json!({ "title": figure.title, "command": figure.command, "differs": results, "reformatted": reformatted });
    let index = output.add(Account::of("artefact", subject));
    output.json_result(Some(index), || jsonl::line("figure", fields));
    Ok(output.release()?)
}

fn rerun_published(args: &ReproduceArgs, output: &mut Output) -> Result<Exit, CliError> {
    let figures = match &args.figures {
        None => published::built_in(),
        Some(path) => {
            let text = anachron::text_file::read(path).map_err(|error| CliError::unreadable(path, &error))?;
            let invalid =
                |error| CliError::usage(format!("{}: invalid list of figures: {error}", display_path(path)));
            published::parse(&text).map_err(invalid)?
        }
    };
    let figures = published::select(figures, &args.filter);
    if figures.is_empty() {
        return Err(CliError::Message(
            Exit::Empty,
            format!("no published figure matches `{}`", args.filter.join(" ")).into(),
        )
        .with_hint("omit the filter to reproduce all figures")
        .with_hint(ARTEFACT_HINT));
    }
    let inputs: Vec<&Path> = args.figures.as_deref().into_iter().collect();
    let report =
        args.report.as_deref().map(|path| OutputTarget::open(path, Kind::Markdown, &inputs)).transpose()?;
    let drawings = published::Drawing::of(&figures);
    if args.plots.is_some() && drawings.is_empty() {
        return Err(CliError::usage("none of the selected experiments has a plot")
            .with_hint("select `saturation`, `metastable` or `availability`"));
    }
    if let Some(directory) = &args.plots {
        create_directory(directory)?;
    }
    let start = Instant::now();
    let mut reproducer = Reproducer::new(crate::strategies(), args.budget.limits());
    let mut measurements = Vec::new();
    for figure in &figures {
        let seeds = args.seeds.unwrap_or(figure.seeds);
        let progress = Progress::for_seeds(&figure.of, seeds, output.style);
        let measured = reproducer.measure(figure, seeds, &INTERRUPTED, || progress.advance());
        drop(progress);
        let measurement = match measured {
            Ok(Some(measurement)) => measurement,
            Ok(None) => break,
            Err(published::Error::Scenario(error)) => return Err(error.into()),
            Err(error) => return Err(CliError::usage(error.to_string())),
        };
        output.json_line(|| measurement.to_json())?;
        output.line(&measurement.to_string())?;
        output.flush()?;
        measurements.push(measurement);
    }
    status(&format!("{} in {}", count(measurements.len() as u64, "figure"), format_elapsed(start.elapsed())));
    if measurements.len() < figures.len() {
        status("interrupted: the results are incomplete, so no report was written");
        return Ok(Exit::Interrupted);
    }
    if let Some(report) = report {
        report.write_uninterruptible(|file| file.write_all(published::report(&measurements).as_bytes()))?;
    }
    if let Some(directory) = &args.plots {
        for drawing in drawings {
            let progress = Progress::start("plotting", output.style);
            let path = drawing.draw(directory, args.seeds, args.budget.limits(), &INTERRUPTED)?;
            drop(progress);
            let Some(path) = path else { return Ok(Exit::Interrupted) };
            status(&format!("wrote `{}`", display_path(&path)));
        }
    } else if !drawings.is_empty() {
        crate::output::hint("to draw the curves of these experiments, add `--plots .`");
    }
    let failures = measurements.iter().filter_map(|measurement| match measurement.agreement {
        Agreement::Agrees => None,
        Agreement::Close => Some(Failure::Undecided),
        Agreement::Differs => Some(Failure::Violation),
    });
    Ok(Exit::of(failures.max(), &[]))
}
