//! `anachron explore`: bounded model checking of a scenario.

use std::io::Write as _;
use std::path::PathBuf;
use std::time::Instant;

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::explore::{
    Clocks, Exploration, ExploreError, Outcome, Progress as SearchProgress, Report, Settings, Wrong,
    explore as model_check,
};
use anachron_experiment::memory::{free_memory, most_memory};
use anachron_experiment::strategy::STRATEGIES;
use anachron_report::number::{count, took};
use anachron_report::{jsonl, text};
use anachron_scenario::Variant;
use serde_json::json;

use super::shrink::named_after;
use crate::args::{self, ExploreArgs};
use crate::exit::{Exit, Failure};
use crate::interrupt::interrupted;
use crate::output::{Output, note};
use crate::progress::Progress;
use crate::source::{self, Source};
use crate::target::Outputs;

/// Explores every interleaving within the bounds, and prints the result.
pub(crate) fn explore(args: &ExploreArgs, output: &mut Output) -> Result<Exit, Failure> {
    let source = source::load(&args.story, output.style)?.changed(&args.set, &args.weaken)?;
    let variant = source::variant(&source.scenario, args.variant.as_deref(), output.style)?;
    source::experiment(&source, variant)?;
    let path =
        args.out.clone().unwrap_or_else(|| PathBuf::from(format!("{}-found.json", source.scenario.id)));
    let mut outputs = Outputs::apart_from(&[source.file.as_ref()]);
    let target = args.out.as_deref().map(|path| outputs.open(path)).transpose()?;
    let settings = Settings {
        timeouts: args.timeouts,
        crashes: args.crashes,
        clocks: args.clocks.map(|clocks| match clocks {
            args::Clocks::Own => Clocks::Own,
            args::Clocks::Shared => Clocks::Shared,
        }),
        links_keep_order: args.in_order,
        only_clients: args.only_clients,
        ..Settings::default()
    };
    let memory = args.memory.unwrap_or_else(|| free_memory().min(most_memory()) / 2);
    let start = Instant::now();
    let progress = Progress::start(&format!("exploring {}", source.scenario.id), output.style);
    let goes_on = &mut |SearchProgress { states, depth, bytes }| {
        progress.say(&format!("{}, {}", count(states as u64, "state"), count(depth as u64, "step")));
        bytes < memory && start.elapsed() < args.time && !interrupted()
    };
    let found = model_check(&STRATEGIES, &source.scenario, variant, settings, goes_on);
    drop(progress);
    let mut found = match found {
        Ok(found) => found,
        Err(ExploreError::Vacuous { operations, timeouts, clocks, report, .. }) => {
            let (report, steps) = (*report, Vec::new());
            Exploration { operations, timeouts, clocks, report, steps, story: None, failure: None }
        }
        Err(error) => {
            let failure = Failure::usage(format!("{}: {error}", source.name));
            return Err(
                failure.with_hint(format!("use `anachron sweep {}` to test it with many seeds", source.name))
            );
        }
    };
    if let Some(story) = &mut found.story {
        named_after(story, &path);
    }
    let heading = if variant.title.is_empty() {
        variant.name.clone()
    } else {
        format!("{}: {}", variant.name, variant.title)
    };
    output.line(&text::sentence(&heading, output.style))?;
    output.line(&format!(
        "{}, {}, {}",
        count(source.scenario.clients_under(variant).len() as u64, "client"),
        count(found.operations as u64, "operation"),
        count(source.scenario.cluster.nodes.len() as u64, "node")
    ))?;
    let exit = print_outcome(&found, args, output)?;
    output.object(|| object(&source, variant, &found, args))?;
    if let Some(story) = &found.story {
        let text = story.to_json().map_err(Failure::internal)?;
        let target = target.map_or_else(|| outputs.open(&path), Ok)?;
        target.sum_up(|file| file.write_all(text.as_bytes()))?;
        output.line(&format!("Replay: anachron run {}", source::quoted_file(&path, output.style)))?;
    } else if exit == Exit::Violation || exit == Exit::Unsound {
        note("no scenario was written: the simulator cannot replay these exact steps");
    }
    // The time goes to stderr so that stdout is reproducible.
    output.finish()?;
    note(&format!("{} in {}", count(found.report.progress.states as u64, "state"), took(start.elapsed())));
    Ok(exit)
}

/// Prints the verdict with its bounds, followed by the counterexample or by the ways to search further.
fn print_outcome(found: &Exploration, args: &ExploreArgs, output: &mut Output) -> Result<Exit, Failure> {
    let report = &found.report;
    let states = count(report.progress.states as u64, "state");
    let bounds = format!(
        "{}, {}",
        at_most(found.timeouts, "timeout", "timeouts"),
        at_most(args.crashes, "crash", "crashes")
    );
    let (timeouts, crashes) = (found.timeouts + 1, args.crashes + 1);
    match &report.outcome {
        Outcome::Sound if !report.answered => {
            output.line(&format!("? no successful operations in {states} ({bounds})"))?;
            output.line("  No client received a result, so nothing was checked.")?;
            output.line(&format!(
                "hint: allow more timers to fire, for example with `--timeouts {timeouts}`"
            ))?;
            Ok(Exit::Nothing)
        }
        Outcome::Sound => {
            output.line(&format!("{} no violation in all {states} ({bounds})", mark(output, true)))?;
            for assumption in assumptions(found, args) {
                output.line(&format!("  {assumption}"))?;
            }
            output.line(&format!(
                "hint: widen the search with `--timeouts {timeouts}` or `--crashes {crashes}`"
            ))?;
            Ok(Exit::Fine)
        }
        Outcome::Stopped => {
            let depth = count(report.progress.depth as u64, "step");
            output.line(&format!("? undecided: no violation within {depth} ({bounds})"))?;
            output.line(&format!("  The search is incomplete: it stopped after {states}."))?;
            if interrupted() {
                return Ok(Exit::Interrupted);
            }
            output.line("hint: raise `--budget` or `--memory`, or use fewer operations or faults")?;
            Ok(Exit::Undecided)
        }
        Outcome::Wrong(steps, wrong) => {
            let violation = match (&found.failure, wrong) {
                (Some(failure), _) => failure.to_string(),
                (None, Wrong::Answers) => "linearizability violation".to_owned(),
                (None, Wrong::Invariant { name, .. }) => {
                    format!("violation of {}", anachron_experiment::watch::invariant_title(name))
                }
            };
            let length = count(steps.len() as u64, "step");
            output.line(&format!("{} {violation} after {length} ({bounds})", mark(output, false)))?;
            for (step, number) in found.steps.iter().zip(1..) {
                output.line(&format!("{number:>4}. {}", text::sentence(step, output.style)))?;
            }
            Ok(if *wrong == Wrong::Answers { Exit::Violation } else { Exit::Unsound })
        }
    }
}

fn at_most(bound: u8, singular: &str, plural: &str) -> String {
    match bound {
        0 => format!("no {plural}"),
        1 => format!("at most 1 {singular}"),
        _ => format!("at most {bound} {plural}"),
    }
}

/// Lists what a pass assumes in addition to the bounds on timeouts and crashes.
fn assumptions(found: &Exploration, args: &ExploreArgs) -> Vec<&'static str> {
    let mut all = vec![if args.in_order {
        "No message loss, reordering or duplication; omit `--in-order` to allow loss and reordering."
    } else {
        "Messages may be delayed, reordered or lost, but not duplicated."
    }];
    if found.clocks == Clocks::Shared {
        all.push("Clocks do not drift; use `--clocks independent` to allow drift.");
    }
    if args.only_clients {
        all.push("Invariants were not checked; omit `--only-clients` to check them.");
    }
    all
}

fn mark(output: &Output, is_fine: bool) -> &'static str {
    match (output.style.ascii, is_fine) {
        (false, true) => "✓",
        (false, false) => "✗",
        (true, true) => "ok",
        (true, false) => "X",
    }
}

/// Returns the result as a JSON line.
fn object(source: &Source, variant: &Variant, found: &Exploration, args: &ExploreArgs) -> String {
    let Report { progress, reached, steps, nodes, outcome, .. } = &found.report;
    let (verdict, length, breaks) = match outcome {
        Outcome::Sound if !found.report.answered => ("nothing-observed", None, None),
        Outcome::Sound => ("sound", None, None),
        Outcome::Stopped => ("stopped", None, None),
        Outcome::Wrong(moments, Wrong::Answers) => ("wrong-answers", Some(moments.len()), None),
        Outcome::Wrong(moments, Wrong::Invariant { name, .. }) => {
            ("broken-invariant", Some(moments.len()), Some(*name))
        }
    };
    let story = found.story.as_ref().and_then(|story| story.to_json().ok());
    let story = story.and_then(|text| serde_json::from_str::<serde_json::Value>(&text).ok());
    let anomaly = found.failure.and_then(|failure| failure.anomaly).map(AnomalyKind::name);
    jsonl::line(
        "explored",
        json!({
            "scenario": source.scenario.id, "variant": variant.name, "outcome": verdict,
            "states": progress.states, "depth": progress.depth, "ends": reached.ends, "steps": steps,
            "node_states": reached.nodes, "messages": nodes.messages, "answered": found.report.answered,
            "length": length, "anomaly": anomaly, "breaks": breaks, "way": found.steps, "story": story,
            "bounds": {
                "timeouts": found.timeouts, "crashes": args.crashes,
                "clocks": if found.clocks == Clocks::Shared { "shared" } else { "own" },
                "message_loss": !args.in_order, "message_reordering": !args.in_order, "message_duplication": false,
                "invariants": !args.only_clients,
            },
        }),
    )
}
