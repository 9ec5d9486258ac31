//! `anachron shrink`: reduces a failing run to a small scenario or script.

use std::io::Write as _;
use std::path::Path;
use std::time::Instant;

use anachron::check::AnomalyKind;
use anachron::runs::{Runner, ScriptError, ShrinkError, ShrinkOptions, Shrunk, Size, WrittenScript};
use anachron::scenarios::{name_after_file, quote_path};
use anachron_report::jsonl;
use anachron_report::notice::Notice;
use anachron_report::number::{count, format_elapsed};
use serde_json::json;

use super::run::replay_mismatch;
use crate::args::ShrinkArgs;
use crate::exit::{CliError, Exit};
use crate::interrupt::{INTERRUPTED, interrupted};
use crate::output::{Output, status};
use crate::output_target::{Kind, OutputTarget, Outputs};
use crate::program::Loaded;
use crate::progress::Progress;
use crate::single_run::SingleRun;
use crate::source;

/// Shrinks a run, and writes or prints the resulting scenario.
pub(crate) fn shrink(args: &ShrinkArgs, output: &mut Output) -> Result<Exit, CliError> {
    let request = SingleRun::from(args);
    let (Loaded { source, program, variant, .. }, seed) = request.load(output)?;
    source.refuse_steps("`shrink`", "it edits times and faults; delete steps by hand instead")?;
    let variant = source.variant(variant.as_deref())?;
    let seed = seed.unwrap_or(variant.seed);
    let runner = Runner::new(&source, variant)?.seed(seed).limits(args.budget.limits());
    output.notify_all(source::option_notice(variant));
    if args.engine.is_some() || args.expect_run.is_some() {
        let actual = source.experiment(variant)?.run_unobserved(seed, &INTERRUPTED).fingerprint;
        if !interrupted()
            && let Some(mismatch) =
                replay_mismatch(args.engine, args.expect_run, source.scenario.engine_version(), actual)
        {
            output.notify(args.program.explain_divergence(mismatch));
            return output.finish(None);
        }
    }
    let mut outputs = Outputs::new(&request.input_files(&source));
    let is_script = args.out.as_deref().is_some_and(is_script_path);
    let target =
        outputs.open_requested(args.out.as_deref(), if is_script { Kind::Script } else { Kind::Scenario })?;
    let options = program
        .map(|program| program.with_values_of(variant).command_line(output.style).concat())
        .unwrap_or_default();
    let job = ShrinkJob {
        scenario_id: &source.scenario.id,
        variant: &variant.name,
        seed,
        command: "run",
        options: &options,
    };
    let mut options = ShrinkOptions::default();
    options.max_runs = args.max_runs;
    options.any_cause = args.any_cause;
    if let Some(reason) = runner.obstacle_to_shrinking(&INTERRUPTED) {
        return Err(CliError::Message(Exit::Empty, format!("cannot shrink seed {seed}: {reason}").into())
            .with_hint("a response is required only by comparison with the scenario's other variants or `expect.available`, which shrinking drops; `anachron run` shows the run"));
    }
    let mut change = None;
    let exit = job.run_with_script(
        |progress| {
            let reduction = runner.shrink_with(options, &INTERRUPTED, progress)?;
            let script = is_script.then(|| runner.write_script(&reduction, &INTERRUPTED));
            change = reduction.change;
            Ok((reduction.shrunk, script))
        },
        args.out.as_deref().zip(target),
        output,
    )?;
    output.notify_all(change.map(|text| Notice::note("changed-failure", text)));
    Ok(exit)
}

/// Returns whether the name of an output file asks for a script.
pub(super) fn is_script_path(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("steps"))
}

/// Returns the contents of a script's file, whose last line allows a later command to replace it.
pub(super) fn script_file(lines: &[String]) -> String {
    format!("{}\n{}\n", lines.join("\n"), anachron::runs::SAVED_SCRIPT)
}

/// Returns the error for a failure that has not become the script at `path`.
fn script_error(error: &ScriptError, path: &Path, output: &Output) -> CliError {
    let message = format!("cannot write {}: {error}", quote_path(path, output.style));
    let json = format!(
        "save it as a timed scenario with `--out {}`",
        quote_path(&path.with_extension("json"), output.style)
    );
    match error {
        ScriptError::Interrupted => CliError::Message(Exit::Interrupted, error.to_string().into()),
        ScriptError::OtherCause(_) => CliError::Message(Exit::Undecided, message.into())
            .with_hint(format!("{json}, or add `--any-cause`")),
        _ => CliError::Message(Exit::Undecided, message.into()).with_hint(json),
    }
}

/// Returns a note if a shrunk run is still too large to read.
fn large_case_note(size: Size) -> Option<Notice> {
    const READABLE: usize = 20;
    (size.operations + size.faults > READABLE).then(|| {
        Notice::note("large-case", "the scenario is still large").with_hint(
            "another failing seed may shrink further; `anachron campaign` lists some with `--output jsonl`",
        )
    })
}

/// A shrunk run, with the attempt to write it as a script if the user has asked for one.
type Reduced = (Shrunk, Option<Result<WrittenScript, ScriptError>>);

/// The run to shrink, and how to replay the result.
pub(super) struct ShrinkJob<'a> {
    pub(super) scenario_id: &'a str,
    pub(super) variant: &'a str,
    pub(super) seed: u64,
    /// The part of the replay command between the executable and the file.
    pub(super) command: &'a str,
    /// The options that follow the file in the replay command. Starts with a space unless it is empty.
    pub(super) options: &'a str,
}

impl ShrinkJob<'_> {
    /// Calls `search` with a progress callback, and writes the reduced scenario to `out` or prints it.
    pub(super) fn run(
        &self,
        search: impl FnOnce(&(dyn Fn(Size) + Sync)) -> Result<Shrunk, ShrinkError>,
        out: Option<(&Path, OutputTarget)>,
        output: &mut Output,
    ) -> Result<Exit, CliError> {
        self.run_with_script(|progress| Ok((search(progress)?, None)), out, output)
    }

    fn run_with_script(
        &self,
        search: impl FnOnce(&(dyn Fn(Size) + Sync)) -> Result<Reduced, ShrinkError>,
        out: Option<(&Path, OutputTarget)>,
        output: &mut Output,
    ) -> Result<Exit, CliError> {
        let Self { scenario_id: id, variant, seed, command, options } = self;
        let (start, progress) = (Instant::now(), Progress::start(&format!("shrinking {id}"), output.style));
        let result = search(&|size| progress.set_message(&size.to_string()));
        drop(progress);
        let (mut shrunk, script) = result.map_err(|error| match error {
            ShrinkError::Sound => CliError::Message(Exit::Empty, format!("seed {seed}: {error}").into())
                .with_hint("find a failing seed with `anachron sweep`, and pass it with `--seed`"),
            ShrinkError::Undecided => {
                CliError::Message(Exit::Undecided, format!("seed {seed}: {error}").into())
                    .with_hint("raise `--budget` or `--memory`")
            }
            ShrinkError::Interrupted => CliError::Message(Exit::Interrupted, error.to_string().into()),
            ShrinkError::Experiment(error) => CliError::usage(error.diagnostic()),
        })?;
        let mut written = None;
        if let Some((path, _)) = &out {
            name_after_file(&mut shrunk.scenario, path);
            written = script.transpose().map_err(|error| script_error(&error, path, output))?;
        }
        let text = shrunk.scenario.to_json().map_err(CliError::internal)?;
        let Shrunk { failure, before, after, runs, is_cut_short, .. } = shrunk;
        output.json_result(None, || {
            let size = |Size { operations, faults, nodes, clients }| {
                json!({"operations": operations, "faults": faults, "nodes": nodes, "clients": clients})
            };
            let scenario: serde_json::Value = serde_json::from_str(&text).expect("a scenario is JSON");
            let record = json!({
                "scenario": id, "variant": variant, "seed": seed,
                "anomaly": failure.anomaly.map(AnomalyKind::name), "breaks": failure.breaks, "trouble": failure.trouble,
                "before": size(before), "after": size(after), "runs": runs, "cut_short": is_cut_short, "story": scenario,
                "script": written.as_ref().map(|script| &script.lines),
            });
            jsonl::line("shrunk", record)
        });
        let (runs, elapsed) = (count(runs, "run"), format_elapsed(start.elapsed()));
        status(&format!(
            "Failure: {}\nBefore:  {before}\nAfter:   {} ({runs} in {elapsed})",
            failure.describe_for(&shrunk.scenario),
            shrunk.size_text()
        ));
        if let Some(script) = &written {
            status(&format!("Script:  {}", count(script.steps as u64, "step")));
        } else if is_cut_short {
            output.notify(Notice::note(
                "shrinking-stopped",
                "shrinking stopped early, so a smaller scenario may exist",
            ));
        }
        if !interrupted() && written.is_none() {
            output.notify_all(
                crate::program::explain_size(&shrunk.scenario)
                    .or_else(|| large_case_note(after).filter(|_| !is_cut_short)),
            );
        }
        let text = written.map_or(text, |script| script_file(&script.lines));
        match out {
            None => output.verbatim(&text)?,
            Some((path, target)) => {
                target.write_uninterruptible(|file| file.write_all(text.as_bytes()))?;
                let (executable, file) = (source::executable(output.style), quote_path(path, output.style));
                output.verbatim(&format!("Replay: {executable} {command} {file}{options}\n"))?;
            }
        }
        Ok(if is_cut_short && interrupted() { Exit::Interrupted } else { Exit::Success })
    }
}
