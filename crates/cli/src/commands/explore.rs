//! `anachron explore`: bounded model checking of a scenario.

use std::time::Instant;

use anachron::output::write_numbered;
use anachron::scenarios::{Flags, name_after_file, quote_path};
use anachron::studies::{ClockModel, Exploration, ExploreSettings, Status};

use anachron_report::notice::Notice;

use super::shrink::{is_script_path, script_file};
use crate::args::{Budget, Clocks, ExploreArgs};
use crate::exit::{CliError, Exit};
use crate::output::Output;
use crate::output_target::{Kind, Outputs};
use crate::{source, study};

/// Explores every interleaving within the bounds, prints the result and saves any counterexample.
pub(crate) fn explore(args: &ExploreArgs, output: &mut Output) -> Result<Exit, CliError> {
    let refusal = || {
        crate::program::refuse(
            "explore",
            "model checking copies and compares the states of nodes, which a process does not allow",
        )
    };
    if !args.bin.is_empty() {
        return Err(refusal());
    }
    let mut source = source::open(&args.scenario, output)?;
    if let Some(strategy) = &args.strategy {
        let mut flags = Flags::default();
        flags.strategies = vec![strategy.clone()];
        source = source.with_flags(&flags, &args.overrides.set)?.with_changes(&[], &args.overrides.bugs)?;
    } else {
        source = source.with_changes(&args.overrides.set, &args.overrides.bugs)?;
    }
    let variant = source.variant(args.variant.as_deref())?;
    if variant.strategy.name == crate::program::NAME {
        return Err(refusal());
    }
    output.notify_all(source::option_notice(variant));
    let saves_script = source.scenario.has_steps() || args.out.as_deref().is_some_and(is_script_path);
    let (kind, extension) = if saves_script { (Kind::Script, "steps") } else { (Kind::Scenario, "json") };
    let target = Outputs::new(&source.input_files()).open_requested(args.out.as_deref(), kind)?;
    let settings = settings(args);
    let limits = Budget { time: args.time, memory: args.memory, threads: None }.limits();
    let start = Instant::now();
    let mut result = study::run(limits, output, |evaluator| {
        if args.elected {
            evaluator.explore_elected(&source, variant, settings)
        } else {
            evaluator.explore(&source, variant, settings)
        }
    })?;
    let path = args.out.clone().unwrap_or_else(|| format!("{}-found.{extension}", source.scenario.id).into());
    if let Some(scenario) = &mut result.counterexample {
        name_after_file(scenario, &path);
    }
    let is_custom =
        anachron::strategy::built_in_strategies().iter().all(|entry| entry.name != variant.strategy.name);
    let (mut account, hint) = (result.account(), advice(&result, args, is_custom));
    // The advice on a search without a result belongs to its failure, which comes first.
    if account.failure().is_some() {
        account.subjects[0].notices[0].hint.clone_from(&hint);
    }
    output.add(account);
    output.print_result(None, &result)?;
    hint.lines().try_for_each(|line| output.line(&format!("hint: {line}")))?;
    let script = result
        .script
        .as_ref()
        .filter(|_| saves_script || result.counterexample.is_none() && target.is_none());
    if let Some(Ok(lines)) = script {
        let path = if target.is_some() {
            study::save(target, || script_file(lines))?;
            path
        } else {
            write_numbered(&path.with_extension("steps"), |_| Ok(script_file(lines)))?
        };
        output.line(&format!("Replay: {} run {}", source.executable, quote_path(&path, output.style)))?;
    } else if let Some(Err(reason)) = script.filter(|_| saves_script) {
        output.flush()?;
        let mut note = Notice::note("no-replay", format!("no script was written: {reason}"));
        if result.counterexample.is_some() {
            note.hint = format!(
                "save a timed scenario with `--out {}`",
                quote_path(&path.with_extension("json"), output.style)
            );
        }
        output.notify(note);
    } else if let Some(scenario) = &result.counterexample {
        let path = if target.is_some() {
            let json = scenario.to_json().map_err(CliError::internal)?;
            study::save(target, || json)?;
            path
        } else {
            study::save_scenario(&path, scenario)?
        };
        output.line(&format!("Replay: {} run {}", source.executable, quote_path(&path, output.style)))?;
    } else if matches!(result.status(), Status::Violation | Status::Failure) {
        output.flush()?;
        output.notify(Notice::note(
            "no-replay",
            "no scenario was written: the simulator cannot replay these exact steps",
        ));
    }
    if result.states() > 0 {
        study::print_duration(result.states(), "state", start, output)?;
    }
    let exit = output.finish(None)?;
    Ok(if result.status() == Status::Interrupted { Exit::Interrupted } else { exit })
}

fn settings(args: &ExploreArgs) -> ExploreSettings {
    ExploreSettings {
        timeouts: args.timeouts,
        crashes: args.crashes,
        clocks: args.clocks.map(|clocks| match clocks {
            Clocks::Independent => ClockModel::Own,
            Clocks::Shared => ClockModel::Shared,
        }),
        links_keep_order: args.in_order,
        only_clients: args.only_clients,
        ..ExploreSettings::default()
    }
}

/// Returns the hints for extending the search, one per line. There are none after a violation.
fn advice(result: &Exploration<'_>, args: &ExploreArgs, is_custom: bool) -> String {
    let (timeouts, crashes) = (result.timeouts + 1, args.crashes + 1);
    let election = if args.elected { "" } else { ", or skip the first election with `--elected`" };
    match result.status() {
        Status::Empty => format!(
            "allow more timers to fire, for example with `--timeouts {timeouts}`{election}\n\
             requests are not redirected, so check that each client's `node` serves them"
        ),
        Status::Undecided if is_custom => {
            "unless the replica implements `whole_state`, the search repeats equal states\n\
             raise `--budget` or `--memory`, or use fewer operations, timeouts or crashes"
                .to_owned()
        }
        Status::Undecided => {
            "raise `--budget` or `--memory`, or use fewer operations, timeouts or crashes".to_owned()
        }
        Status::Pass => format!("widen the search with `--timeouts {timeouts}` or `--crashes {crashes}`"),
        _ => String::new(),
    }
}
