//! `anachron run`: runs one variant of a scenario with one seed.

mod slides;
mod text;

use std::path::Path;
use std::time::Instant;

use anachron::runs::{
    Error, Fingerprint, Layout, Report, Runner, Status, warnings_text, without_repetitions,
};
use anachron::{ENGINE, LATEST_ENGINE};
use anachron_report::number::{count, format_elapsed};
use anachron_report::text::paragraph;
use anachron_report::{jsonl, verdict};
use serde_json::json;

use super::check::{FLAGS, wording};
use super::metrics;
use crate::args::{Format, RunArgs};
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::{Output, note};
use crate::output_target::{OutputTarget, Outputs};
use crate::program::Loaded;
use crate::progress::Progress;
use crate::report_target::ReportTarget;
use crate::single_run::SingleRun;
use crate::{caveats, source};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Runs the scenario, prints the result and writes the requested files.
pub(crate) fn run(args: &RunArgs, output: &mut Output) -> Result<Exit, CliError> {
    let style = output.style;
    let has_figures = args.report.is_some() || args.slides.is_some();
    if has_figures {
        caveats::start();
    }
    let (Loaded { source, program, variant, .. }, given_seed) = SingleRun::from(args).load(output)?;
    let (id, variant) = (&source.scenario.id, source.variant(variant.as_deref())?);
    if args.variant.is_none() && program.is_none() && args.flags.to_flags().strategies.len() > 1 {
        note(
            "note: only the first strategy is run\nhint: select another with `--variant`, or compare them with `sweep`",
        );
    }
    let seed = given_seed.unwrap_or(variant.seed);
    let mut runner = Runner::new(&source, variant)?
        .limits(args.budget.limits())
        .all_levels(args.levels)
        .full_trace(args.trace.is_some() || args.self_check || args.between.is_some())
        .trace_labels(has_figures || args.verbose);
    if let Some(seed) = given_seed {
        runner = runner.seed(seed);
    }
    output.notify_all(source::option_notice(variant));
    let experiment = runner.experiment_mut();
    experiment.own.clone_from(&args.define);
    let metrics = metrics::select(&args.metrics, experiment)?;
    experiment.weighs_messages = !metrics.is_empty();
    let mut outputs = Outputs::new(&SingleRun::from(args).input_files(&source));
    let mut open = |path: Option<&Path>| path.map(|path| outputs.open(path)).transpose();
    let files = [open(args.history.as_deref())?, open(args.trace.as_deref())?];
    let html = ReportTarget::open(args.report.as_deref(), &mut outputs)?;
    args.slides.as_deref().map(|directory| slides::check(directory, &source)).transpose()?;

    output.json_line(|| {
        let (scenario, variant) = (Some(&**id), Some(&*variant.name));
        jsonl::start(&jsonl::Start { command: "run", version: VERSION, scenario, variant, seed: Some(seed) })
    })?;
    output.text(&text::header(&source.scenario, variant, seed, args, style))?;
    output.flush()?;

    let (start, progress) = (Instant::now(), Progress::start(&format!("running {id}"), style));
    let result = runner.run(&INTERRUPTED);
    drop(progress);
    if let Err(Error::Interrupted { operations }) = result {
        let operation_count = count(operations as u64, "operation");
        output.line(&format!(
            "Interrupted after {operation_count}. There is no verdict, and no files were written."
        ))?;
        output.json_line(|| jsonl::line("interrupted", json!({ "operations": operations })))?;
        return Ok(Exit::Interrupted);
    }
    let report = result?;
    if let Some(program) = &program {
        program.ensure_started(&report)?;
    }
    output.transcript = has_figures.then(String::new);
    print_result(&report, &format_elapsed(start.elapsed()), args, output)?;
    metrics::print_for_run(report.experiment(), &report.run().trial, &metrics, output)?;
    output.flush()?;
    print_warnings(&report, args, output);
    output.notify_all(program.and_then(|program| program.diagnose(&report)));
    print_extra_checks(&report, args, output)?;
    let transcript = output.transcript.take().map(|text| text + &caveats::finish());
    let mut written = write_files(&report, files, html.zip(transcript.clone()), args);
    if let Some((directory, printed)) = args.slides.as_deref().zip(transcript) {
        written = written.and(slides::write(directory, &report, printed, &mut outputs));
    }
    // The advice costs further runs, and is not part of the JSON output.
    if !matches!(output.format, Format::Jsonl) {
        output.text(&text::next_steps(&report, args, style))?;
    }
    output.flush()?;
    written?;

    if args.self_check {
        report.self_check()?;
        note("self-check passed: three runs, with and without tracing, were identical");
    }
    if let Some(message) = replay_mismatch(
        args.engine,
        args.expect_run,
        source.scenario.engine_version(),
        report.run().fingerprint(),
    ) {
        return Err(args.program.explain_divergence(CliError::Message(Exit::Diverged, message)));
    }
    let exit = match args.expect {
        _ if interrupted() => Exit::Interrupted,
        Some(expected) => report.status_expecting(expected.verdict, expected.kind).into(),
        None => report.status().into(),
    };
    Ok(exit.strict(args.strict, report.warnings().is_empty()))
}

fn print_warnings(report: &Report<'_>, args: &RunArgs, output: &Output) {
    let with_remedies = || report.warnings_after_text(args.expect.is_none(), output.style);
    let warnings = match output.format {
        Format::Human if args.verbose => with_remedies(),
        Format::Human => without_repetitions(with_remedies()),
        Format::Jsonl => report.warnings(),
    };
    warnings_text("", &warnings).lines().for_each(note);
}

fn print_result(
    report: &Report<'_>,
    elapsed: &str,
    args: &RunArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let style = output.style;
    report.budget_warning(FLAGS).inspect(|warning| note(warning));
    if let Format::Jsonl = output.format {
        report.json_details().try_for_each(|record| output.json_line(|| record))?;
    }
    if matches!(output.format, Format::Human) || output.transcript.is_some() {
        let mut layout = Layout::default();
        (layout.verbose, layout.full_timeline, layout.walkthrough) = (args.verbose, args.full, args.steps);
        layout.brief = !(args.verbose || args.full || args.steps);
        // A caller with `--expect` wants the exit code.
        layout.nearby = args.expect.is_none() && matches!(output.format, Format::Human);
        output.text(&report.text(layout, wording(style)))?;
        if (args.verbose || args.between.is_some())
            && let Some(messages) = report.messages_text(args.between.as_ref(), style)
        {
            output.text(&format!("\n{messages}"))?;
        }
    }
    if args.verbose {
        let timing =
            verdict::footer(&[format!("computed in {elapsed}"), format!("anachron {VERSION}")], style);
        output.text(&format!("\n{}{timing}", report.statistics(style)))?;
    }
    let events = report.run().trace().len();
    for (resource, limit, message) in
        text::limit_notes(report.stopped_after_steps(), report.traced_interval(), events)
    {
        output.text(&format!("\n{}", paragraph("Note: ", &message, style)))?;
        output.json_line(|| jsonl::line("limit", json!({ "of": resource, "most": limit })))?;
    }
    Ok(output.json_line(|| report.json_summary())?)
}

/// Handles `--levels` and `--verify`.
fn print_extra_checks(report: &Report<'_>, args: &RunArgs, output: &mut Output) -> Result<(), CliError> {
    let (id, style) = (&report.source().scenario.id, output.style);
    if args.levels {
        let mut progress = None;
        let (table, records) = report.levels(wording(style), |level| {
            // Drop the previous progress indicator first, so that two are never shown together.
            drop(progress.take());
            progress = Some(Progress::start(&format!("checking {id}: {}", level.title()), style));
        });
        drop(progress);
        output.text(&format!("\n{table}"))?;
        records.into_iter().try_for_each(|record| output.json_line(|| record))?;
        output.flush()?;
    }
    if args.verify {
        let verification =
            report.verify().map_err(|error| CliError::internal(format_args!("{id}: {error}")))?;
        for message in verification.messages() {
            note(&format!("{id}: {message}"));
        }
    }
    Ok(())
}

/// Tries to write every requested file, and returns the first error, if any.
fn write_files(
    report: &Report<'_>,
    [history, trace]: [Option<OutputTarget>; 2],
    html: Option<(ReportTarget, String)>,
    args: &RunArgs,
) -> Result<(), CliError> {
    let results = [
        history.map(|target| target.write(|file| report.write_history(file))),
        trace.map(|target| target.write(|file| report.write_trace(file))),
        html.map(|(target, printed)| {
            let html = report.html()?.editable(!args.small).printed(printed);
            target.write(|mut file| html.write(&mut file))
        }),
    ];
    results.into_iter().flatten().collect()
}

/// Returns an error message if this run does not match `--expect-run` or `--engine`.
pub(super) fn replay_mismatch(
    engine: Option<u32>,
    expected: Option<Fingerprint>,
    actual_engine: u32,
    actual: Fingerprint,
) -> Option<String> {
    if expected == Some(actual) {
        return None;
    }
    // Engine version 1 printed replay commands without `--engine`.
    let engine = engine.or(expected.map(|_| 1))?;
    if !(ENGINE..=LATEST_ENGINE).contains(&engine) {
        return Some(format!(
            "cannot replay a run from engine version {engine}: this build has versions {ENGINE} to {LATEST_ENGINE}\n\
             hint: use a build whose `anachron --version` shows `engine {engine}`\n\
             hint: to start a new run instead, remove `--engine` and `--expect-run`"
        ));
    }
    if engine != actual_engine {
        return Some(format!(
            "the scenario has run with engine {actual_engine}, not {engine}\n\
             hint: `--engine` only checks a replay; to select the engine, pass `--set engine={engine}`"
        ));
    }
    let expected = expected?;
    Some(format!(
        "fingerprint mismatch: expected {expected}, found {actual}\n\
         hint: check that the scenario, variant and seed are those of the original run"
    ))
}

impl From<Status> for Exit {
    fn from(status: Status) -> Self {
        Self::of(status.severity(), &[])
    }
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Scenario(error) => error.into(),
            Error::Interrupted { .. } => Self::Message(Exit::Interrupted, error.to_string()),
            Error::Nondeterministic(_) => Self::Message(Exit::Diverged, error.to_string()),
            _ => Self::internal(error),
        }
    }
}
