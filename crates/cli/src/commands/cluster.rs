//! `anachron cluster`: tests unmodified servers under faults, in virtual time.

use std::io::Write as _;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anachron::cluster::{Cluster, ClusterRun, Coverage, Error, RunOptions};
use anachron::runs::Status;
use anachron::scenarios::quote;
use anachron::sweeps::{Options, Row, Storage};
use anachron_report::number::{count, format_elapsed};
use anachron_report::{Style, verdict};

use super::sweep::{ensure_distinct, exit_code, print_causes, print_results, show_progress};
use crate::args::ClusterArgs;
use crate::diagnostic::scenario_errors;
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal, interrupted, request_stop};
use crate::output::{Output, note};
use crate::output_target::{OutputTarget, Outputs, display_path};
use crate::progress::Progress;
use crate::source;

/// The directory for the hosts' disks, if `--until` is given without `--data`.
const DEFAULT_DATA: &str = "cluster-data";

const DEFAULT_DEBUGGER: &str = "gdb -p $PID";

/// Runs one seed and reports on it. With `--seeds`, runs a sweep and then reports on its first failing seed, if any.
pub(crate) fn cluster(args: &ClusterArgs, output: &mut Output) -> Result<Exit, CliError> {
    let cluster = load(args)?;
    let mut outputs = Outputs::new(&[&args.file]);
    let mut open = |path: &Option<PathBuf>| path.as_deref().map(|path| outputs.open(path)).transpose();
    let (history, log, html, shrunk) =
        (open(&args.history)?, open(&args.log)?, open(&args.report)?, open(&args.shrink)?);
    let (calls, capture) = (open(&args.strace)?, open(&args.pcap)?);
    let writes_files =
        [&history, &log, &html, &shrunk, &calls, &capture].iter().any(|target| target.is_some());

    let search = args.search.options_if_requested(args.seeds)?;
    let sweep_result = search.map(|options| sweep(&cluster, options, args, output)).transpose()?;
    let (seed, sweep_fingerprint) = match &sweep_result {
        None => (args.seed.unwrap_or(cluster.default_seed()), None),
        Some((_, Some((seed, fingerprint)))) => (*seed, Some(fingerprint.clone())),
        Some((exit, None)) => {
            if writes_files {
                note("warning: there is no failing run to write files for\nhint: select a run with `--seed`");
            }
            return Ok(*exit);
        }
    };
    if let Some((host, time)) = &args.attach {
        attach(&cluster, seed, host, *time, args.debugger.as_deref())?;
    }
    let options = run_options(args);
    let (start, style) = (Instant::now(), output.style);
    let progress = Progress::start(&format!("running seed {seed}"), style);
    let result = cluster.run(seed, &options, &INTERRUPTED);
    drop(progress);
    let run = match result {
        Ok(run) => run,
        Err(error) => {
            if let (Error::BrokenTest { log: text, .. }, Some(target)) = (&error, log) {
                target.write(|file| file.write_all(text.as_bytes()))?;
            }
            return Err(error.into());
        }
    };
    let elapsed = start.elapsed();
    let has_failed = run.status() != Status::Pass || sweep_fingerprint.is_some();

    // Run a failing seed again to check that it is deterministic, unless this run already matches the sweep's run.
    let is_confirmed = sweep_fingerprint == Some(run.fingerprint().to_string());
    let second = if has_failed && !is_confirmed {
        let _progress = Progress::start(&format!("running seed {seed} again"), style);
        run.differing_rerun(&INTERRUPTED)?
    } else {
        None
    };
    let is_deterministic =
        has_failed.then_some(is_confirmed || second.is_none() && sweep_fingerprint.is_none());
    let binaries = (has_failed || html.is_some() || args.binaries.is_some()).then(|| run.binaries_hash());
    let replay = |style| binaries.as_ref().map(|hash| replay_command(args, seed, Some(hash), style));

    output.text(&run.text(style))?;
    output.text(&verdict::footer(&[format!("finished in {}", format_elapsed(elapsed))], style))?;
    if let Some(command) = replay(style).filter(|_| has_failed) {
        let comment =
            if is_deterministic == Some(false) { "  # not deterministic, so results vary" } else { "" };
        output.verbatim(&format!("Replay: {command}{comment}\n"))?;
    }
    let command = replay(Style::default());
    run.report().json_lines(&display_path(&args.file), |line| output.json_line(|| line))?;
    output.json_line(|| run.json_summary(command.as_deref(), is_deterministic))?;
    output.flush()?;
    run.remarks().iter().for_each(|remark| note(remark));
    if run.status() == Status::Violation && !writes_files {
        note(
            "hint: to investigate, replay with `--shrink FILE`, `--report FILE`, `--log FILE` or `--strace FILE`",
        );
    }
    if is_deterministic == Some(false) {
        warn_about_nondeterminism(seed, second.and_then(|second| run.first_difference(&second)));
    }
    if let Some(data) = options.data {
        note(&format!("The hosts' disks are in {}", display_path(&data)));
    }

    history.map(|target| target.write(|file| run.write_history(file))).transpose()?;
    log.map(|target| target.write(|file| run.write_log(file))).transpose()?;
    calls.map(|target| target.write(|file| run.write_calls(file))).transpose()?;
    capture.map(|target| target.write(|file| run.write_capture(file))).transpose()?;
    let command = command.unwrap_or_default();
    html.map(|target| target.write(|file| run.write_html_with(&command, is_deterministic, file)))
        .transpose()?;
    if let Some((path, target)) = args.shrink.as_deref().zip(shrunk) {
        shrink(&run, path, target, output)?;
    }
    // Skip the comparison with `--until`, because a run that stops early may load fewer binaries.
    if args.until.is_none() && args.binaries.is_some() && args.binaries != binaries {
        let message =
            "the binaries differ from those of the original run, so this may be a different run".to_owned();
        return Err(CliError::Message(Exit::Diverged, message)
            .with_hint("install the original versions, or omit `--binaries`"));
    }
    match (sweep_result.map_or(run.status().into(), |(exit, _)| exit), run.test_error()) {
        _ if interrupted() => Ok(Exit::Interrupted),
        // The seed failed in the sweep but passed when rerun, which must not be reported as a success.
        _ if has_failed && run.status() == Status::Pass => Ok(Exit::Diverged),
        (exit, Some(error)) if exit != Exit::Violation && run.status() != Status::Violation => {
            Err(error.into())
        }
        (exit, _) => Ok(exit),
    }
}

/// Loads the cluster file, and applies the variables and limits of the command line.
fn load(args: &ClusterArgs) -> Result<Cluster, CliError> {
    let mut cluster = exit_on_signal(|| Cluster::load(&args.file)).map_err(|error| match error {
        Error::File(errors) => CliError::usage(scenario_errors(&display_path(&args.file), &errors)),
        Error::Read { path, source } => CliError::unreadable(&path, &source),
        error => error.into(),
    })?;
    args.variables.iter().try_for_each(|(name, value)| cluster.set_variable(name, value))?;
    cluster.set_limits(args.budget.limits());
    Ok(cluster)
}

fn run_options(args: &ClusterArgs) -> RunOptions {
    let mut options = RunOptions::default();
    (options.traces_calls, options.captures_packets) = (args.strace.is_some(), args.pcap.is_some());
    (options.until, options.data) =
        (args.until, args.data.clone().or(args.until.map(|_| DEFAULT_DATA.into())));
    options
}

/// Replays a seed up to `time`, and runs a debugger on the main process of `host`.
fn attach(
    cluster: &Cluster,
    seed: u64,
    host: &str,
    time: Duration,
    debugger: Option<&str>,
) -> Result<(), CliError> {
    let script = debugger.unwrap_or(DEFAULT_DEBUGGER).to_owned();
    let run_debugger = move |processes: &[u32]| {
        let ids: Vec<String> = processes.iter().map(u32::to_string).collect();
        let first = ids.first().cloned().unwrap_or_default();
        Command::new("/bin/sh").args(["-c", &script]).env("PID", first).env("PIDS", ids.join(" ")).status()
    };
    match cluster.inspect(seed, host, time, &INTERRUPTED, run_debugger)? {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(CliError::usage(format!("the debugger failed ({status})"))
            .with_hint("install gdb, or choose another command with `--debugger`")),
        Err(error) => Err(CliError::usage(format!("cannot run the debugger: {error}"))),
    }
}

/// Runs many seeds. Returns the exit code and, if the sweep completed and found a failure, the seed and fingerprint of
/// the first one.
fn sweep(
    cluster: &Cluster,
    mut options: Options,
    args: &ClusterArgs,
    output: &mut Output,
) -> Result<(Exit, Option<(u64, String)>), CliError> {
    ensure_distinct(
        args.search.file(),
        [&args.history, &args.log, &args.report, &args.shrink, &args.strace, &args.pcap],
    )?;
    options.limits = args.budget.limits();
    // For this command, `--out` continues an unfinished file too.
    if let Storage::Create(path) = options.storage {
        options.storage = Storage::Resume(path);
    }
    let sweep = exit_on_signal(|| cluster.sweep(&options))?;
    sweep.warnings().iter().for_each(|warning| note(warning));
    let (start, progress) = (Instant::now(), show_progress("testing", &sweep, output));
    let mut printed = Ok(());
    let results = sweep.run_with(&INTERRUPTED, |runs| {
        progress.advance();
        for run in runs {
            if run.is_violation() {
                progress.record_violation();
            }
            printed = output.json_line(|| run.to_json());
        }
        if printed.is_err() {
            request_stop();
        }
        ControlFlow::Continue(())
    })?;
    drop(progress);
    printed?;
    let summary = format!("{} in {}", count(results.runs(), "run"), format_elapsed(start.elapsed()));
    let failure = results.rows().find_map(Row::first_failure).filter(|_| !results.is_interrupted());
    let coverage = Coverage::of_sweep(&results);
    output.json_line(|| coverage.json_line())?;
    if failure.is_none() {
        print_results(&results, output)?;
        output.text(&format!("\n{}", coverage.text(output.style)))?;
    } else if options.stop_at.is_none() {
        let style = output.style;
        print_causes(&results, &|seed| Some(replay_command(args, seed, None, style)), output)?;
    }
    output.flush()?;
    if let Some(seed) = results.nondeterministic_seed() {
        warn_about_nondeterminism(seed, None);
    }
    note(
        &failure.map_or(summary.clone(), |(seed, _)| {
            format!("Seed {seed} is the first that failed ({summary})\n")
        }),
    );
    Ok((exit_code(&results), failure.map(|(seed, fingerprint)| (seed, fingerprint.to_string()))))
}

fn warn_about_nondeterminism(seed: u64, difference: Option<String>) {
    let difference = difference.map(|lines| format!("; the first difference is:\n{lines}"));
    note(&format!(
        "warning: two runs of seed {seed} differed{}hint: look for state that a program keeps outside `$DATA`",
        difference.unwrap_or("\n".to_owned())
    ));
}

fn shrink(run: &ClusterRun, path: &Path, target: OutputTarget, output: &mut Output) -> Result<(), CliError> {
    if !matches!(run.status(), Status::Violation | Status::Failure) {
        note("warning: the run did not fail, so there is nothing to shrink");
        return Ok(());
    }
    let progress = Progress::start("shrinking", output.style);
    let show = |runs, faults: usize| {
        progress.set_message(&format!("{} after {}", count(faults as u64, "fault"), count(runs, "run")));
    };
    let shrunk = run.shrink(path, &INTERRUPTED, &show)?;
    drop(progress);
    target.write_uninterruptible(|file| file.write_all(shrunk.file.as_bytes()))?;
    let (before, runs) = (count(shrunk.faults_before as u64, "fault"), count(shrunk.runs, "run"));
    output.text(&format!("\nShrunk {before} to {} in {runs}.\n", shrunk.faults_after))?;
    let (executable, file) = (source::executable(output.style), quote(path.as_os_str(), output.style));
    Ok(output.verbatim(&format!("Replay: {executable} cluster {file}\n"))?)
}

/// Returns the command that runs one seed again.
fn replay_command(args: &ClusterArgs, seed: u64, binaries: Option<&str>, style: Style) -> String {
    let mut words =
        vec![source::executable(style), "cluster".to_owned(), quote(args.file.as_os_str(), style)];
    words.extend(
        args.variables
            .iter()
            .map(|(name, value)| format!("--env {}", quote(format!("{name}={value}").as_ref(), style))),
    );
    words.push(format!("--seed {seed}"));
    words.extend(binaries.filter(|_| args.until.is_none()).map(|binaries| format!("--binaries {binaries}")));
    words.join(" ")
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Interrupted => Self::Message(Exit::Interrupted, error.to_string()),
            Error::Simulation(_) => Self::internal(error),
            _ => Self::usage(error.to_string()),
        }
    }
}
