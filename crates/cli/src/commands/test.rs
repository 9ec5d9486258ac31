//! `anachron test`: tests a node program under faults.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use anachron::check::IsolationLevel;
use anachron::programs::{Error, Generator, Program, SearchError, Test, TestRun, Topology, Workload};
use anachron::runs::Severity;
use anachron::scenarios::quote;
use anachron::sweeps::{Options, Results, RunIdentity};
use anachron_report::notice::{Failure, Level, Notice};
use anachron_report::number::{count, format_elapsed};
use anachron_report::text::{paragraph, sanitize};
use anachron_report::{Style, verdict};

use super::check::wording;
use super::shrink::ShrinkJob;
use super::sweep;
use crate::args::{Concurrency, TestArgs};
use crate::exit::{CliError, Context, Exit};
use crate::interrupt::{INTERRUPTED, exit_on_signal, interrupted};
use crate::output::{Output, status};
use crate::output_target::{Kind, OutputTarget, Outputs, check_directory, display_path};
use crate::progress::Progress;
use crate::report_target::ReportTarget;
use crate::source;

/// The options that a replay command omits: the search options, which are replaced by a single `--seed`; the output
/// files, so that a replay does not overwrite them; and the password, which must not end up in a report.
const NOT_REPLAYED: [&str; 16] = [
    "--seeds",
    "--test-count",
    "--seed",
    "--report",
    "--history",
    "--logs",
    "--log",
    "--expect-run",
    "--shrink",
    "--password",
    "--seed-count",
    "--time",
    "--shard",
    "--out",
    "-o",
    "--resume",
];
/// Like [`NOT_REPLAYED`], for options without a value.
const FLAGS_NOT_REPLAYED: [&str; 4] = ["--lockstep", "--keep-going", "--fail-fast", "--replace"];

/// For each cause of failure, the seed and the directory of a run that is saved.
type SavedFailures = Mutex<BTreeMap<String, (u64, PathBuf)>>;

/// Runs one seed, or searches many. Prints and saves the result, and writes the requested files.
pub(crate) fn test(args: &TestArgs, output: &mut Output) -> Result<Exit, CliError> {
    let style = output.style;
    let program = args.program.to_program()?.expect("`--bin` is required");
    output.notify_all(program.lockstep_notice().filter(|_| !args.live));
    let test = configure(program.clone(), args, output)?;
    let inputs: Vec<&Path> = args
        .scenario
        .iter()
        .map(Path::new)
        .chain(args.program.bin.as_deref())
        .chain(args.nodes_file.as_deref())
        .collect();
    let mut outputs = Outputs::new(&inputs);
    args.logs.as_deref().map(check_directory).transpose()?;
    let history = outputs.open_requested(args.history.as_deref(), Kind::History)?;
    let shrink_target = outputs.open_requested(args.shrink.as_deref(), Kind::Scenario)?;
    let log = outputs.open_requested(args.log.as_deref(), Kind::Log)?;
    let html = ReportTarget::open(args.report.as_deref(), &mut outputs)?;

    output.notify_all(ignored_options(args).into_iter().flatten());

    let start = Instant::now();
    let show_progress = |task: &str| Progress::start(task, style);
    let early = SavedFailures::default();
    let (totals, run) = if let Some(mut options) = args.search.options_if_requested(args.seeds)? {
        options.notes.clone_from(&output.account().notices);
        match search(&test, &options, &inputs, &early, args, output)? {
            (totals, Some(run)) => (Some(totals), run),
            (totals, None) => return output.finish_search(&totals),
        }
    } else {
        let _progress = show_progress("testing");
        match test.run(args.seed.unwrap_or(test.default_seed()), &INTERRUPTED) {
            Err(Error::Interrupted) => {
                status("The run was interrupted, so there is no verdict.");
                return Ok(Exit::Interrupted);
            }
            run => (None, run?),
        }
    };
    let runs = totals.as_ref().map_or(1, Results::runs);
    if run.status() != Severity::Pass {
        let _progress = show_progress(&format!("running seed {} again", run.seed()));
        run.repeat();
    }
    let mut notices = run.notices();
    notices.extend(
        args.replay.mismatch(|| run.identity()).map(|notice| args.program.explain_divergence(notice)),
    );
    let live = "the nodes ran in real time, so this run cannot be replayed";
    notices.extend(args.live.then(|| Notice::note("real-time", live)));
    super::add_run(run.seed(), notices, args.strict, output);
    let printed = print_result(&test, &run, runs, start.elapsed(), args, output)
        .and_then(|()| print_exercised(&run, totals.as_ref(), output));
    let replay = replay_run(&test, &run, args, Style::default());
    let report_command = replay.clone() + replay_comment(&run, args);
    // Save the run even if standard output was closed early, for example by `head`.
    // `latest` must link to the run that is reported.
    let early: Vec<_> = early.into_inner().unwrap_or_default().into_values().collect();
    let saved = early
        .first()
        .filter(|(seed, _)| early.len() == 1 && *seed == run.seed())
        .cloned()
        .map(|(_, directory)| directory);
    let saved = saved.or_else(|| {
        let _progress = Progress::start("saving the results", style);
        save(&run, args, report_command.clone(), output)
    });
    printed?;
    output.json_result(None, || run.json_summary(runs, (!args.live).then_some(&replay), saved.as_deref()));
    if interrupted() {
        return Ok(Exit::Interrupted);
    }

    history.map(|target| target.write_history(|file| run.write_history(file))).transpose()?;
    args.logs.as_deref().map(|directory| run.write_logs(directory)).transpose()?;
    if let Some(target) = log {
        target.write(|file| {
            run.timed_logs().into_iter().try_for_each(|(node, line)| writeln!(file, "{node}  {line}"))
        })?;
    }
    if let Some(target) = html {
        let _progress = show_progress("saving the report");
        target.write(|mut file| run.write_report(report_command, &output.account(), &mut file))?;
    }
    if let Some(out) = args.shrink.as_deref().zip(shrink_target) {
        if !run.can_shrink() {
            output.notify(Notice::note("not-shrunk", "the run did not fail, so there is nothing to shrink"));
        } else if shrink(&run, &program, args, out, output)? == Exit::Interrupted {
            return Ok(Exit::Interrupted);
        }
    }
    output.finish_in(&totals.as_ref().map(Context::of_search).unwrap_or_default(), None)
}

/// Prints what a run or a search has exercised, unless it has failed, and then the notices.
fn print_exercised(run: &TestRun<'_>, totals: Option<&Results>, output: &mut Output) -> Result<(), CliError> {
    if run.status() == Severity::Pass {
        output.text(&match totals {
            Some(totals) => sweep::exercised(totals, output.style),
            None => paragraph("Exercised: ", &run.account().summary(), output.style),
        })?;
    }
    Ok(output.print_notices()?)
}

/// Runs many seeds, and prints their totals unless the run that is returned says everything.
///
/// A search that keeps going saves a run with each cause of failure at once, and adds it to `early`.
fn search<'a>(
    test: &'a Test,
    options: &Options,
    inputs: &[&Path],
    early: &SavedFailures,
    args: &TestArgs,
    output: &mut Output,
) -> Result<(Results, Option<TestRun<'a>>), CliError> {
    sweep::ensure_distinct(args.search.file(), [&args.history, &args.report, &args.shrink, &args.log])?;
    let plan = exit_on_signal(|| test.plan(options, inputs))?;
    output.notify_all(plan.notices().to_vec());
    let (progress, style) = (sweep::show_progress("testing", &plan, output), output.style);
    let on_run = |run: &TestRun<'_>| {
        progress.advance();
        let Some(cause) = run.cause().filter(|_| options.stop_at.is_none() && !args.no_store) else { return };
        let mut early = early.lock().unwrap_or_else(PoisonError::into_inner);
        if !early.contains_key(&cause) {
            run.repeat();
            let command = replay_run(test, run, args, Style::default()) + replay_comment(run, args);
            early.extend(save(run, args, command, output).map(|directory| (cause, (run.seed(), directory))));
        }
    };
    let (totals, run) = test.search(plan, &INTERRUPTED, &on_run).map_err(|error| match error {
        SearchError::Test(error) => CliError::from(error),
        SearchError::Sweep(error) => error.into(),
    })?;
    drop(progress);
    output.add(totals.account(args.strict));
    let has_excused = totals.rows().any(|row| row.excused().next().is_some());
    if options.stop_at.is_none()
        || options.time.is_some()
        || has_excused
        || run.as_ref().is_some_and(|run| run.status() == Severity::Pass) && !totals.is_fully_exercised()
        || run.is_none() && totals.runs() > 0
    {
        sweep::print_causes(
            &totals,
            &|seed| (!args.live).then(|| replay_command(test, seed, totals.identity(seed), style)),
            output,
        )?;
    }
    Ok((totals, run))
}

fn configure(program: Program, args: &TestArgs, output: &Output) -> Result<Test, CliError> {
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // the parsers bound every value
    let seconds = |seconds: f64| Duration::from_nanos((seconds * 1e9) as u64);
    let mut test = Test::new(program, args.workload)
        .rate(args.rate)
        .duration(seconds(args.time_limit))
        .latency(seconds(args.latency / 1e3), args.latency_dist)
        .loss(args.loss)
        .max_transaction_length(args.max_txn_length.into())
        .max_writes_per_key(args.max_writes_per_key as usize)
        .topology(args.topology)
        .consistency_models(args.consistency_models.iter().copied())
        .availability(args.availability.unwrap_or(0.0))
        .limits(args.budget.limits())
        .allow_services(!args.no_services)
        .log_times(args.log_times)
        .live(args.live);
    if !args.operations.is_empty() {
        test = test.operations(args.operations.iter().map(|name| name.trim()));
    }
    test = args.nemesis.iter().copied().fold(test, Test::nemesis);
    test = match (args.nemesis_interval, args.generator) {
        (Some(_), Some(generator)) if generator != Generator::Classic => {
            return Err(CliError::usage(format!(
                "`--nemesis-interval` cannot be combined with `--generator {}`, which chooses its own rates",
                generator.name()
            )));
        }
        (Some(interval), _) => test.nemesis_interval(seconds(interval)),
        (None, Some(generator)) => test.generator(generator),
        (None, None) => test,
    };
    test = match args.node_count {
        Some(count) => test.nodes(count.into()),
        None if args.nodes.is_empty() && args.node.is_empty() && args.nodes_file.is_none() => test,
        None => test.node_names(node_names(args)?),
    };
    test = match args.concurrency {
        Concurrency::Clients(count) => test.clients(count.into()),
        Concurrency::PerNode(count) => test.clients_per_node(count.into()),
    };
    if let Some(count) = args.key_count {
        test = test.keys(count.into());
    }
    let Some(name) = &args.scenario else { return Ok(test) };
    let source = source::open(name, output)?;
    test.scenario(source.scenario).map_err(|error| {
        CliError::usage(
            error.diagnostic().within(format_args!("cannot test with the scenario `{}`", source.name)),
        )
    })
}

/// Returns the names from `--nodes-file`, `--nodes` and `--node`, in that order, as Maelstrom does.
fn node_names(args: &TestArgs) -> Result<Vec<String>, CliError> {
    if let Some(count) = args.node.iter().find(|name| name.parse::<u64>().is_ok()) {
        return Err(CliError::usage(format!("`--node` takes a name, but `{count}` is a number"))
            .with_hint(format_args!("to set the number of nodes, use `--nodes {count}`")));
    }
    let read = |path| {
        exit_on_signal(|| fs::read_to_string(path)).map_err(|error| CliError::unreadable(path, &error))
    };
    let file = args.nodes_file.as_deref().map(read).transpose()?.unwrap_or_default();
    let from_file = file.lines().map(str::trim).filter(|line| !line.is_empty()).map(str::to_owned);
    Ok(from_file.chain(args.nodes.iter().chain(&args.node).cloned()).collect())
}

/// Returns a note for each option that was given and has no effect.
fn ignored_options(args: &TestArgs) -> [Option<Notice>; 3] {
    let note = |text: &str| Notice::note("ignored-flag", text);
    let has_transactions = matches!(args.workload, Workload::TxnListAppend | Workload::TxnRwRegister);
    let has_models = args.consistency_models != [IsolationLevel::STRICT_SERIALIZABLE.into()];
    [
        args.ignored.leave_db_running.then(|| note("`--leave-db-running` has no effect: nodes stop when the simulation ends")),
        (has_models && !has_transactions).then(|| {
            note(&format!(
                "`--expect` and `--consistency-models` apply only to transactions; the `{}` workload has its own check",
                args.workload
            ))
        }),
        args.ignored.logging_json.then(|| note("`--logging-json` has no effect").with_hint("use `--output jsonl` for JSON")),
    ]
}

fn print_result(
    test: &Test,
    run: &TestRun<'_>,
    runs: u64,
    elapsed: Duration,
    args: &TestArgs,
    output: &mut Output,
) -> Result<(), CliError> {
    let style = output.style;
    output.text(&run.header(style))?;
    if args.log_net_send || args.log_net_recv {
        for line in run.render_messages(args.log_net_send, args.log_net_recv) {
            output.verbatim(&format!("{}\n", sanitize(&line, style)))?;
        }
    }
    if args.log_stderr {
        for (node, line) in run.timed_logs() {
            output.verbatim(&format!("{node}  {}\n", sanitize(&line, style)))?;
        }
    }
    let result = output.account().qualify(&run.text(wording(style))?, style);
    output.text(&result)?;
    output.text(&run.statistics(style))?;
    let work = if runs == 1 { "finished".to_owned() } else { count(runs, "run") };
    output.text(&verdict::footer(&[format!("{work} in {}", format_elapsed(elapsed))], style))?;
    if !args.live && run.status() != Severity::Pass {
        let command = replay_run(test, run, args, style);
        output.verbatim(&format!("Replay: {command}{}\n", replay_comment(run, args)))?;
    }
    Ok(output.flush()?)
}

/// Saves the run under the `--store` directory and returns the run's own directory. If that fails, adds a
/// failure (unless interrupted) and returns `None`, so that the verdict and the other files are not lost.
fn save(run: &TestRun<'_>, args: &TestArgs, command: String, output: &Output) -> Option<PathBuf> {
    let saved = (!args.no_store).then(|| run.save(&args.store, command))?;
    match &saved {
        Ok(directory) => status(&format!("Saved the results in {}", display_path(directory))),
        Err(_) if interrupted() => {}
        Err(error) => output.notify(
            Notice::failure(Failure::Internal, "not-saved", format!("the results were not saved: {error}"))
                .with_hint("choose another directory with `--store DIR`, or pass `--no-store`"),
        ),
    }
    saved.ok()
}

/// Returns a shell comment to append to the replay command if it may not reproduce the run, or else an empty string.
fn replay_comment(run: &TestRun<'_>, args: &TestArgs) -> &'static str {
    if args.live {
        "  # runs in real time, so results vary"
    } else if run.is_deterministic() == Some(false) {
        "  # not deterministic, so results vary"
    } else {
        ""
    }
}

fn shrink(
    run: &TestRun<'_>,
    program: &Program,
    args: &TestArgs,
    out: (&Path, OutputTarget),
    output: &mut Output,
) -> Result<Exit, CliError> {
    let (mut command, mut options) = ("run".to_owned(), program.command_line(output.style).concat());
    if !run.fails_as_plain_scenario() {
        command = format!("test -w {} --scenario", args.workload);
        if matches!(args.workload, Workload::TxnListAppend | Workload::TxnRwRegister) {
            let models: Vec<&str> = args.consistency_models.iter().map(|model| model.name()).collect();
            options = format!(" --consistency-models {}{options}", models.join(","));
        }
        // A smaller scenario may have a lower fraction of successes, even with a correct program.
        if let Some(availability) = args
            .availability
            .filter(|_| run.status() == Severity::Failure && run.low_availability().is_some())
        {
            options = format!(" --availability {availability}{options}");
        }
        if args.no_services {
            options = format!(" --no-services{options}");
        }
        let selected = Topology::ALL.iter().find(|(_, topology)| *topology == args.topology);
        if let Some((name, _)) = selected.filter(|_| args.topology != Topology::Grid) {
            options = format!(" --topology {name}{options}");
        }
    }
    let (id, variant) = (&run.scenario().id, &run.scenario().variants[0].name);
    let job = ShrinkJob { scenario_id: id, variant, seed: run.seed(), command: &command, options: &options };
    match job.run(|progress| run.shrink(progress), Some(out), output) {
        // The exit code must still report the verdict.
        Err(error) if error.is_usage() => {
            let mut note = error.notice("not-shrunk").expect("a usage error is a result");
            note.level = Level::Note;
            output.notify(note);
            Ok(Exit::Success)
        }
        result => result,
    }
}

/// Returns the replay command of a run. It expects the same run unless that is known not to recur.
fn replay_run(test: &Test, run: &TestRun<'_>, args: &TestArgs, style: Style) -> String {
    let identity = replay_comment(run, args).is_empty().then(|| run.identity());
    replay_command(test, run.seed(), identity, style)
}

/// Returns the current command line, changed to run only `seed` and to overwrite no files.
fn replay_command(test: &Test, seed: u64, identity: Option<RunIdentity>, style: Style) -> String {
    let mut words = vec![source::executable(style)];
    let mut arguments = std::env::args_os().skip(1).peekable();
    while let Some(word) = arguments.next_if(|word| word != "--") {
        let argument = word.to_string_lossy();
        if NOT_REPLAYED.contains(&&*argument) {
            arguments.next();
        } else if !FLAGS_NOT_REPLAYED.contains(&&*argument)
            && !argument.starts_with("-o")
            && !argument.split_once('=').is_some_and(|(option, _)| NOT_REPLAYED.contains(&option))
        {
            words.push(quote(&word, style));
        }
    }
    words.extend(test.is_lockstep().then(|| "--lockstep".to_owned()));
    words.extend(test.implicit_generator().map(|generator| format!("--generator {}", generator.name())));
    words.push(format!("--seed {seed}"));
    words.extend(identity.map(|identity| format!("--expect-run {identity}")));
    words.extend(arguments.map(|word| quote(&word, style)));
    words.join(" ")
}
