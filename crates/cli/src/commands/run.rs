//! `anachron run`: runs one variant of a scenario with one seed.

mod files;
mod slides;
mod text;

use std::io;
use std::time::{Duration, Instant};

use anachron::runs::{Error, Fingerprint, Layout, Report, Runner};
use anachron::scenarios::Source;
use anachron::studies::Expectation;
use anachron::{ENGINE, LATEST_ENGINE, Scenario, Variant};
use anachron_report::notice::{Account, Failure, Notice};
use anachron_report::number::{count, format_elapsed};
use anachron_report::{jsonl, verdict};
use serde_json::json;

use super::check::{FLAGS, wording};
use super::metrics;
use crate::args::{Format, RunArgs};
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::Output;
use crate::program::{Loaded, Program};
use crate::progress::Progress;
use crate::single_run::SingleRun;
use crate::source;
use files::Files;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Runs the scenario, prints the result and writes the requested files. The stages are those of ARCHITECTURE.md.
pub(crate) fn run(args: &RunArgs, output: &mut Output) -> Result<Exit, CliError> {
    output.is_verbose = args.verbose;
    let (loaded, seed) = SingleRun::from(args).load(output)?;
    let variant = loaded.source.variant(loaded.variant.as_deref())?;
    let (runner, metrics) = prepare(&loaded.source, variant, seed, args, output)?;
    let files = Files::open(args, &loaded.source)?;

    print_heading(&loaded.source.scenario, variant, seed.unwrap_or(variant.seed), args, output)?;
    let Some((report, elapsed)) = simulate_and_check(runner, &loaded, output)? else {
        return Ok(Exit::Interrupted);
    };
    output.add(build_account(&report, loaded.program.as_ref(), args, output)?);

    print_result(&report, elapsed, args, output)?;
    metrics::print_for_run(report.experiment(), &report.run().trial, &metrics, output)?;
    output.print_notices()?;
    print_extra_checks(&report, args, output)?;

    let written = files.write(&report, args, output);
    print_next_steps(&report, args, output)?;
    output.continue_after(written)?;

    let exit = output.finish(None)?;
    Ok(if interrupted() && exit != Exit::Diverged { Exit::Interrupted } else { exit })
}

fn has_figures(args: &RunArgs) -> bool {
    args.report.is_some() || args.slides.is_some()
}

fn layout(args: &RunArgs, format: Format) -> Layout {
    let mut layout = Layout::default();
    (layout.verbose, layout.full_timeline, layout.walkthrough) = (args.verbose, args.full, args.steps);
    layout.brief = !(args.verbose || args.full || args.steps);
    // A caller with `--expect` wants the exit code.
    layout.nearby = args.expect.is_none() && matches!(format, Format::Human);
    layout
}

/// Returns the runner of the variant's experiment, and the names of the metrics that it measures.
fn prepare<'a>(
    source: &'a Source,
    variant: &'a Variant,
    seed: Option<u64>,
    args: &RunArgs,
    output: &Output,
) -> Result<(Runner<'a>, Vec<String>), CliError> {
    let mut runner = Runner::new(source, variant)?
        .limits(args.budget.limits())
        .all_levels(args.levels)
        .full_trace(args.trace.is_some() || args.self_check || args.between.is_some())
        .trace_labels(has_figures(args) || args.verbose);
    output.notify_all(source::option_notice(variant));

    let experiment = runner.experiment_mut();
    experiment.own.clone_from(&args.define);
    let metrics = anachron::sweeps::metrics::select(experiment, &args.metrics)?;
    experiment.weighs_messages = !metrics.is_empty();
    if let Some(seed) = seed {
        runner = runner.seed(seed);
    }
    Ok((runner, metrics))
}

fn print_heading(
    scenario: &Scenario,
    variant: &Variant,
    seed: u64,
    args: &RunArgs,
    output: &mut Output,
) -> io::Result<()> {
    output.json_line(|| {
        let (scenario, variant) = (Some(&*scenario.id), Some(&*variant.name));
        jsonl::start(&jsonl::Start { command: "run", version: VERSION, scenario, variant, seed: Some(seed) })
    })?;
    output.text(&text::header(scenario, variant, seed, args, output.style))?;
    output.flush()
}

/// Returns the run with its findings, and the time that it took. Returns `None` if it was interrupted, and says so.
fn simulate_and_check<'a>(
    runner: Runner<'a>,
    loaded: &Loaded,
    output: &mut Output,
) -> Result<Option<(Report<'a>, Duration)>, CliError> {
    let start = Instant::now();
    let task = format!("running {}", loaded.source.scenario.id);
    let result = Progress::during(&task, output.style, || runner.run(&INTERRUPTED));
    let Err(Error::Interrupted { operations }) = result else {
        let report = result?;
        if let Some(program) = &loaded.program {
            program.ensure_started(&report)?;
        }
        return Ok(Some((report, start.elapsed())));
    };

    let operation_count = count(operations as u64, "operation");
    output.line(&format!(
        "Interrupted after {operation_count}. There is no verdict, and no files were written."
    ))?;
    output.json_line(|| jsonl::line("interrupted", json!({ "operations": operations })))?;
    Ok(None)
}

/// Returns the account of the run, with what the arguments require of it.
fn build_account(
    report: &Report<'_>,
    program: Option<&Program>,
    args: &RunArgs,
    output: &Output,
) -> Result<Account, CliError> {
    let expectation =
        args.expect.map(|expected| Expectation { verdict: expected.verdict, anomaly: expected.kind });
    let shown = matches!(output.format, Format::Human).then(|| layout(args, output.format));
    let mut account = report.account(expectation, args.strict, shown, output.style);

    let notices = &mut account.subjects[0].notices;
    notices.extend(report.budget_warning(FLAGS).map(|text| Notice::note("out-of-time", text)));
    notices.extend(program.and_then(|program| program.diagnose(report)));
    notices.extend(text::missing_anomaly(report, args));
    if args.self_check {
        notices.push(match report.self_check() {
            Ok(()) => Notice::note(
                "self-check",
                "self-check passed: three runs, with and without tracing, were identical",
            ),
            Err(error @ Error::Nondeterministic(_)) => {
                Notice::failure(Failure::Diverged, "nondeterminism", error.to_string())
            }
            Err(error) => return Err(error.into()),
        });
    }
    let engine = report.source().scenario.engine_version();
    let mismatch = replay_mismatch(args.engine, args.expect_run, engine, report.run().fingerprint());
    notices.extend(mismatch.map(|notice| args.program.explain_divergence(notice)));
    Ok(account)
}

fn print_result(
    report: &Report<'_>,
    elapsed: Duration,
    args: &RunArgs,
    output: &mut Output,
) -> io::Result<()> {
    let style = output.style;
    output.transcript = has_figures(args).then(String::new);
    if let Format::Jsonl = output.format {
        report.json_details().try_for_each(|record| output.json_line(|| record))?;
    }
    if matches!(output.format, Format::Human) || output.transcript.is_some() {
        let text = output.account().qualify(&report.text(layout(args, output.format), wording(style)), style);
        output.text(&text)?;
        if (args.verbose || args.between.is_some())
            && let Some(messages) = report.messages_text(args.between.as_ref(), style)
        {
            output.text(&format!("\n{messages}"))?;
        }
    }
    if args.verbose {
        let timing = verdict::footer(
            &[format!("computed in {}", format_elapsed(elapsed)), format!("anachron {VERSION}")],
            style,
        );
        output.text(&format!("\n{}{timing}", report.statistics(style)))?;
    }

    let steps = report.stopped_after_steps().map(|steps| ("steps", steps));
    let events = report.traced_interval().map(|_| ("events", report.run().trace().len() as u64));
    for (resource, limit) in steps.into_iter().chain(events) {
        output.json_line(|| jsonl::line("limit", json!({ "of": resource, "most": limit })))?;
    }
    output.json_result(None, || report.json_summary());
    Ok(())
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
        output.notify_all(verification.messages().into_iter().map(|text| Notice::note("verification", text)));
    }
    Ok(())
}

fn print_next_steps(report: &Report<'_>, args: &RunArgs, output: &mut Output) -> io::Result<()> {
    // The advice costs further runs, and is not part of the JSON output.
    if let Format::Human = output.format {
        output.text(&text::next_steps(report, args, output.style))?;
    }
    output.flush()
}

/// Returns a failure if this run does not match `--expect-run` or `--engine`.
pub(super) fn replay_mismatch(
    engine: Option<u32>,
    expected: Option<Fingerprint>,
    actual_engine: u32,
    actual: Fingerprint,
) -> Option<Notice> {
    let (text, hint) = match engine.filter(|&engine| engine != actual_engine) {
        _ if expected == Some(actual) => return None,
        Some(engine) if !(ENGINE..=LATEST_ENGINE).contains(&engine) => (
            format!("cannot replay a run from engine version {engine}: this build has versions {ENGINE} to {LATEST_ENGINE}"),
            format!(
                "use a build whose `anachron --version` shows `engine {engine}`\n\
                 to start a new run instead, remove `--engine` and `--expect-run`"
            ),
        ),
        Some(engine) => (
            format!("the scenario has run with engine {actual_engine}, not {engine}"),
            format!("`--engine` only checks a replay; to select the engine, pass `--set engine={engine}`"),
        ),
        None => (
            format!("fingerprint mismatch: expected {}, found {actual}", expected?),
            "a fingerprint does not show what differs; a run depends on its scenario, variant, seed and build".to_owned(),
        ),
    };
    Some(Notice::failure(Failure::Diverged, "different-run", text).with_hint(hint))
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Scenario(error) => error.into(),
            Error::Interrupted { .. } => Self::Message(Exit::Interrupted, error.to_string().into()),
            Error::Nondeterministic(_) => Self::Message(Exit::Diverged, error.to_string().into()),
            _ => Self::internal(error),
        }
    }
}
