//! `anachron cluster`: tests unmodified servers under faults, in virtual time.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anachron::cluster::{Cluster, ClusterRun, Coverage, Error, GuidedRuns, RunOptions, check_support};
use anachron::runs::{Fingerprint, Severity};
use anachron::scenarios::quote;
use anachron::sweeps::{Results, Row, RunIdentity, Storage};
use anachron_report::notice::{Account, Failure, Notice, Subject};
use anachron_report::number::{count, format_elapsed};
use anachron_report::{Style, jsonl, verdict};

use super::sweep::{ensure_distinct, print_causes, print_results, show_progress};
use crate::args::ClusterArgs;
use crate::diagnostic::scenario_errors;
use crate::exit::{CliError, Context, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal, interrupted, request_stop};
use crate::output::{Output, status};
use crate::output_target::{Kind, OutputTarget, Outputs, check_directory, display_path};
use crate::progress::Progress;
use crate::report_target::ReportTarget;
use crate::source;

/// The directory for the hosts' disks, if `--until` is given without `--data`.
const DEFAULT_DATA: &str = "cluster-data";

/// The directory for the files of a search, unless `--save` is given.
const DEFAULT_SAVE: &str = "cluster-runs";

/// The cluster files that a search has saved, by seed.
type SavedRuns = BTreeMap<u64, PathBuf>;

/// Unless it is privileged, gdb cannot find the files in a host's root by itself.
const DEFAULT_DEBUGGER: &str = "gdb -iex \"set sysroot /proc/$PID/root\" /proc/$PID/exe -p $PID";

/// The files that describe one run. They are opened first, so that a wrong path does not waste the run.
struct Files {
    outputs: Outputs,
    /// The history, the log, the shrunk file, the system calls and the packets.
    targets: [Option<OutputTarget>; 5],
    report: Option<ReportTarget>,
}

impl Files {
    fn open(args: &ClusterArgs) -> Result<Self, CliError> {
        let (mut outputs, mut targets) = (Outputs::new(&[&args.file]), [const { None }; 5]);
        let requested = [
            (&args.history, Kind::ClusterHistory),
            (&args.log, Kind::Log),
            (&args.shrink, Kind::ClusterFile),
            (&args.strace, Kind::Log),
            (&args.pcap, Kind::Capture),
        ];
        for (target, (path, kind)) in targets.iter_mut().zip(requested) {
            *target = outputs.open_requested(path.as_deref(), kind)?;
        }
        args.logs.as_deref().map(check_directory).transpose()?;
        let report = ReportTarget::open(args.report.as_deref(), &mut outputs)?;
        Ok(Self { outputs, targets, report })
    }

    fn is_requested(&self, args: &ClusterArgs) -> bool {
        args.logs.is_some() || self.report.is_some() || self.targets.iter().any(Option::is_some)
    }

    /// Writes all files but the shrunk one, which it returns. `command` replays the run.
    fn write(
        mut self,
        run: &ClusterRun,
        command: &str,
        account: &Account,
        args: &ClusterArgs,
    ) -> Result<Option<OutputTarget>, CliError> {
        let [history, log, shrunk, calls, capture] = self.targets;
        if let Some(data) = run_options(args).data {
            status(&format!("The hosts' disks are in {}", display_path(&data)));
        }
        history.map(|target| target.write_history(|file| run.write_history(file))).transpose()?;
        log.map(|target| target.write(|file| run.write_log(file))).transpose()?;
        args.logs.as_deref().map(|directory| write_logs(run, directory, &mut self.outputs)).transpose()?;
        calls.map(|target| target.write(|file| run.write_calls(file))).transpose()?;
        capture.map(|target| target.write(|file| run.write_capture(file))).transpose()?;
        self.report
            .map(|target| {
                target.write(|mut file| run.write_report(command, run.is_deterministic(), account, &mut file))
            })
            .transpose()?;
        Ok(shrunk)
    }
}

/// Runs one seed and reports on it. With `--seeds`, runs a sweep and then reports on its first failing seed, if any.
pub(crate) fn cluster(args: &ClusterArgs, output: &mut Output) -> Result<Exit, CliError> {
    check_support()?;
    let mut cluster = load(args, None)?;
    let files = Files::open(args)?;
    let writes_files = files.is_requested(args);

    let (totals, saved) = search(&cluster, args, output)?.unzip();
    let (mut seed, earlier) = match totals.as_ref().map(|totals| (totals, first_failure(totals))) {
        None => (args.seed.unwrap_or(cluster.default_seed()), None),
        Some((_, Some((seed, fingerprint)))) => (seed, Some(fingerprint)),
        Some((totals, None)) => {
            if writes_files {
                output.notify(
                    Notice::note("no-failing-run", "there is no failing run to write files for")
                        .with_hint("select a run with `--seed`"),
                );
            }
            return output.finish_search(totals);
        }
    };
    let saved = saved.and_then(|mut saved| saved.remove(&seed)).filter(|_| args.guided);
    if saved.is_some() {
        cluster = load(args, saved.as_deref())?;
        seed = cluster.default_seed();
    } else if let Some(totals) = totals.as_ref().filter(|_| args.guided) {
        // Without its file, the run cannot be shown.
        return output.finish_search(totals);
    }
    if let Some((host, time)) = &args.attach {
        attach(&cluster, seed, host, *time, args.debugger.as_deref(), output)?;
    }
    let options = run_options(args);
    let (start, style) = (Instant::now(), output.style);
    let task = format!("running seed {seed}");
    let mut run = Progress::during(&task, style, || cluster.run(seed, &options, &INTERRUPTED))?;
    if let Some(error) = run.boot_error() {
        let account = Account::of("", Subject::new("", "", run.notices()));
        files.write(
            &run,
            &replay_command(args, seed, saved.as_deref(), None, Style::default()),
            &account,
            args,
        )?;
        let error = CliError::from(error);
        let hint = "to investigate, add `--log FILE`, `--strace FILE`, `--pcap FILE` or `--attach HOST@0s`";
        return Err(if writes_files || args.attach.is_some() { error } else { error.with_hint(hint) });
    }
    let elapsed = start.elapsed();
    let has_failed = run.status() != Severity::Pass || earlier.is_some();
    if has_failed {
        let _progress = Progress::start(&format!("running seed {seed} again"), style);
        run.repeat(earlier, &INTERRUPTED)?;
    }
    let is_deterministic = run.is_deterministic();
    let is_replayed = has_failed || args.report.is_some() || args.replay.expect_run.is_some();
    // A run that stops early has another fingerprint, and may load fewer binaries.
    let is_whole = args.until.is_none();
    let identity = (is_replayed && is_whole && is_deterministic != Some(false)).then(|| run.identity());
    let replay =
        |style| is_replayed.then(|| replay_command(args, seed, saved.as_deref(), identity.clone(), style));

    let mut notices = run.notices();
    notices.extend(confirm_replay(&run, args));
    super::add_run(seed, notices, args.strict, output);
    let text = output.account().qualify(&run.text(style), style);
    output.text(&text)?;
    output.text(&verdict::footer(&[format!("finished in {}", format_elapsed(elapsed))], style))?;
    if let Some(command) = replay(style).filter(|_| has_failed) {
        let comment =
            if is_deterministic == Some(false) { "  # not deterministic, so results vary" } else { "" };
        output.verbatim(&format!("Replay: {command}{comment}\n"))?;
    }
    let command = replay(Style::default());
    run.report().json_lines(&display_path(&args.file), |line| output.json_line(|| line))?;
    output.json_result(None, || run.json_summary(command.as_deref(), is_deterministic));
    output.print_notices()?;
    if run.status() == Severity::Violation && !writes_files {
        crate::output::hint(
            "to investigate, replay with `--shrink FILE`, `--report FILE`, `--log FILE` or `--strace FILE`",
        );
    }
    let shrunk = files.write(&run, &command.unwrap_or_default(), &output.account(), args)?;
    if let Some((path, target)) = args.shrink.as_deref().zip(shrunk) {
        shrink(&run, path, target, output)?;
    }
    exit_code(&run, totals.as_ref(), output)
}

/// Returns the exit code of the reported run, and of the search that has found it.
fn exit_code(run: &ClusterRun, totals: Option<&Results>, output: &mut Output) -> Result<Exit, CliError> {
    if interrupted() {
        return Ok(Exit::Interrupted);
    }
    let error = run.test_error();
    let [shard, nondeterministic, ..] = totals.map(Context::of_search).unwrap_or_default();
    let differs = (run.is_deterministic() == Some(false)).then_some(Context::Nondeterministic);
    let contexts = [shard, nondeterministic, differs, error.as_ref().map(|_| Context::BrokenTest)];
    match (output.finish_in(&contexts, None)?, error) {
        (Exit::Usage, Some(error)) => Err(error.into()),
        (exit, _) => Ok(exit),
    }
}

/// Returns a failure if the run is not the one that a replay command expects, or a note if that cannot be told.
fn confirm_replay(run: &ClusterRun, args: &ClusterArgs) -> Option<Notice> {
    let expects_run = args.replay.expect_run.is_some();
    if args.until.is_some() {
        let text = "`--expect-run` was not checked, because `--until` ends the run early";
        return expects_run.then(|| Notice::note("ignored-flag", text));
    }
    args.replay.mismatch(|| run.identity())
}

fn write_logs(run: &ClusterRun, directory: &Path, outputs: &mut Outputs) -> Result<(), CliError> {
    let files = run.logs().map(|(host, lines)| {
        (format!("{host}.log"), lines.iter().flat_map(|line| line.bytes().chain([b'\n'])).collect())
    });
    outputs.write_directory(directory, &files.collect::<Vec<_>>())
}

/// Loads the cluster file or a `saved` run of it, and applies the variables and limits of the command line.
fn load(args: &ClusterArgs, saved: Option<&Path>) -> Result<Cluster, CliError> {
    let path = saved.unwrap_or(&args.file);
    let mut cluster = exit_on_signal(|| Cluster::load(path)).map_err(|error| match error {
        Error::File(errors) => CliError::usage(scenario_errors(&display_path(path), &errors)),
        Error::Read { path, source } => CliError::unreadable(&path, &source),
        error => error.into(),
    })?;
    args.variables.iter().try_for_each(|(name, value)| cluster.set_variable(name, value))?;
    args.expect.map(|guarantee| cluster.set_guarantee(guarantee)).transpose()?;
    args.names.iter().for_each(|rules| cluster.add_mapping(rules));
    cluster.set_limits(args.budget.limits());
    Ok(cluster)
}

fn run_options(args: &ClusterArgs) -> RunOptions {
    let mut options = RunOptions::default();
    options.keeps_failed_boot = true;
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
    output: &Output,
) -> Result<(), CliError> {
    let script = debugger.unwrap_or(DEFAULT_DEBUGGER).to_owned();
    let run_debugger = move |processes: &[u32]| {
        let ids: Vec<String> = processes.iter().map(u32::to_string).collect();
        let first = ids.first().cloned().unwrap_or_default();
        Command::new("/bin/sh").args(["-c", &script]).env("PID", first).env("PIDS", ids.join(" ")).status()
    };
    let result = cluster.inspect(seed, host, time, &INTERRUPTED, run_debugger);
    // The run that is reported next explains the failure.
    if let Err(Error::BrokenTest { .. }) = result {
        let text =
            format!("nothing was running on `{host}` when the cluster failed, so there is no debugger");
        output.notify(Notice::note("no-debugger", text));
        return Ok(());
    }
    match result? {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(CliError::usage(format!("the debugger failed ({status})"))
            .with_hint("install gdb, or choose another command with `--debugger`")),
        Err(error) => Err(CliError::usage(format!("cannot run the debugger: {error}"))),
    }
}

/// Returns the seed and fingerprint of the first failure, unless the search was interrupted.
fn first_failure(results: &Results) -> Option<(u64, Fingerprint)> {
    results.rows().find_map(Row::first_failure).filter(|_| !results.is_interrupted())
}

/// Runs many seeds if the arguments ask for that, and prints their totals unless the first failure says everything.
fn search(
    cluster: &Cluster,
    args: &ClusterArgs,
    output: &mut Output,
) -> Result<Option<(Results, SavedRuns)>, CliError> {
    if !args.guided && args.search.options_if_requested(args.seeds)?.is_none() {
        return Ok(None);
    }
    let mut options = args.search.program_options(args.seeds)?;
    ensure_distinct(
        args.search.file(),
        [&args.history, &args.log, &args.report, &args.shrink, &args.strace, &args.pcap],
    )?;
    options.limits = args.budget.limits();
    // For this command, `--out` continues an unfinished file too.
    if let Storage::Create(path) = options.storage {
        options.storage = Storage::Resume(path);
    }
    let directory = args.save.as_deref().unwrap_or(DEFAULT_SAVE.as_ref());
    // A random search that stops at its first failure reports the seed at once.
    let saves_runs = args.guided || args.save.is_some() || options.stop_at.is_none();
    if args.guided || args.save.is_some() {
        check_directory(directory)?;
    }
    let (sweep, runs) =
        exit_on_signal(|| cluster.search(&options, args.guided, saves_runs.then_some(directory)))?;
    output.notify_all(sweep.notices().to_vec());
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
    let saved = save_runs(&runs, &results, directory, output);
    printed?;
    for (seed, path) in &saved {
        output.json_line(|| {
            jsonl::line("saved", serde_json::json!({ "seed": seed, "file": path.to_string_lossy() }))
        })?;
    }
    let summary = format!("{} in {}", count(results.runs(), "run"), format_elapsed(start.elapsed()));
    output.add(results.account(args.strict));
    let failure = first_failure(&results);
    let coverage = Coverage::of_sweep(&results);
    output.json_line(|| coverage.json_line())?;
    let has_failure = results.rows().any(|row| row.first_failure().is_some());
    if !has_failure {
        print_results(&results, output)?;
        output.text(&format!("\n{}", coverage.text(output.style)))?;
    } else if options.stop_at.is_none() || failure.is_none() || args.guided && saved.is_empty() {
        let style = output.style;
        let replay = |seed| {
            let file = if args.guided { Some(&**saved.get(&seed)?) } else { None };
            Some(replay_command(args, seed, file, results.identity(seed), style))
        };
        print_causes(&results, &replay, output)?;
        output.print_notices()?;
    }
    let seeds = coverage.seeds_text(&saved, output.style);
    if !seeds.is_empty() {
        output.verbatim(&if failure.is_some() { seeds + "\n" } else { format!("\n{seeds}") })?;
    }
    output.flush()?;
    if let Some(seed) = results.nondeterministic_seed() {
        output.notify(Notice::note("nondeterministic-seed", format!("two runs of seed {seed} differed")));
    }
    match results.rows().find_map(Row::first_failure) {
        Some((seed, _)) => {
            let file = saved.get(&seed).map(|path| format!(", and is saved as {}", display_path(path)));
            status(&format!(
                "Seed {seed} is the first that failed ({summary}){}\n",
                file.unwrap_or_default()
            ));
        }
        None => status(&summary),
    }
    Ok(Some((results, saved)))
}

/// Saves the notable runs of a search. If that fails, adds a failure and uses a temporary directory, so that neither they nor the
/// summary are lost.
fn save_runs(runs: &GuidedRuns, results: &Results, directory: &Path, output: &Output) -> SavedRuns {
    let save = |directory: &Path| {
        runs.save(results, directory)
            .inspect_err(|error| {
                output.notify(Notice::failure(Failure::Internal, "not-saved", error.to_string()));
            })
            .ok()
    };
    let fallback = || save(&tempfile::Builder::new().prefix("anachron-runs-").tempdir().ok()?.keep());
    save(directory).or_else(fallback).unwrap_or_default()
}

fn shrink(run: &ClusterRun, path: &Path, target: OutputTarget, output: &mut Output) -> Result<(), CliError> {
    if !matches!(run.status(), Severity::Violation | Severity::Failure) {
        output.notify(Notice::note("not-shrunk", "the run did not fail, so there is nothing to shrink"));
        return Ok(());
    }
    if run.is_deterministic() == Some(false) {
        output.notify(Notice::note("not-shrunk", "the seed does not replay, so it cannot be shrunk"));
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

/// Returns the command that runs one seed again. A `saved` file has its own seed, variables and guarantee.
fn replay_command(
    args: &ClusterArgs,
    seed: u64,
    saved: Option<&Path>,
    identity: Option<RunIdentity>,
    style: Style,
) -> String {
    let file = quote(saved.unwrap_or(&args.file).as_os_str(), style);
    let mut words = vec![source::executable(style), "cluster".to_owned(), file];
    if saved.is_none() {
        let variable = |(name, value): &(String, String)| {
            format!("--env {}", quote(format!("{name}={value}").as_ref(), style))
        };
        words.extend(args.variables.iter().map(variable));
        words.extend(args.expect.map(|guarantee| format!("--expect {guarantee}")));
        words.push(format!("--seed {seed}"));
    }
    for rules in &args.names {
        let rules = rules.to_string().lines().collect::<Vec<_>>().join(",");
        words.push(format!("--names {}", quote(rules.as_ref(), style)));
    }
    words.extend(identity.map(|identity| format!("--expect-run {identity}")));
    words.join(" ")
}

impl From<Error> for CliError {
    fn from(error: Error) -> Self {
        match error {
            Error::Interrupted => Self::Message(Exit::Interrupted, error.to_string().into()),
            Error::Simulation(_) => Self::internal(error),
            _ => Self::usage(error.to_string()),
        }
    }
}
