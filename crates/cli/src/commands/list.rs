//! `anachron list`: prints the built-in scenarios, strategies, modes, faults, anomalies, metrics, regions or clock sizes.

use anachron::Diagnostic;
use anachron::scenarios::{Flags, built_in_ids, did_you_mean};
use anachron::studies::Render as _;
use anachron::studies::list::{
    Anomalies, ClockSizes, Faults, Modes, Regions, Scenarios, Strategies, StrategyDetails,
};
use anachron_report::number::count;

use crate::args::{Format, ListArgs};
use crate::exit::{CliError, Exit};
use crate::output::Output;
use crate::source::backticked;

/// Prints the list that the arguments select, either by flag (`list --metrics`) or by name (`list metrics`).
pub(crate) fn list(args: &ListArgs, output: &mut Output) -> Result<Exit, CliError> {
    let flags = [
        (args.clocks, "clocks"),
        (args.strategies, "strategies"),
        (args.modes, "modes"),
        (args.faults, "faults"),
        (args.anomalies, "anomalies"),
        (args.metrics, "metrics"),
        (args.regions, "regions"),
    ];
    let flag = flags.into_iter().find_map(|(is_set, name)| is_set.then_some(name));
    let words: Vec<&str> = flag.into_iter().chain(args.names.iter().map(String::as_str)).collect();
    let table = crate::strategies();
    let shows_costs = output.format == Format::Jsonl;
    match words.as_slice() {
        ["clocks"] if output.format == Format::Human => output.verbatim(&ClockSizes.text(output.style))?,
        ["clocks"] => output.print(&ClockSizes)?,
        ["strategies"] => {
            output.advice(&format!(
                "{} strategies. Use `anachron list --strategies <NAME>` for guarantees, costs, options and injectable bugs, or \
                 `anachron list --modes` for all modes.",
                table.len()
            ))?;
            output.print(&if shows_costs {
                Strategies::measure(table)
            } else {
                Strategies::without_costs(table)
            })?;
        }
        ["strategies", names @ ..] => describe_strategies(names, output)?,
        ["modes"] => {
            output.print(&if shows_costs { Modes::measure(table) } else { Modes::without_costs(table) })?;
            output.line("")?;
            output.advice("Run `anachron campaign <MODE>` to test a guarantee under random faults.")?;
        }
        ["faults"] => output.print(&Faults::default())?,
        ["anomalies"] => output.print(&Anomalies)?,
        ["metrics" | "measures"] => super::metrics::list(output)?,
        ["regions"] => output.print(&Regions)?,
        [name] if table.iter().any(|entry| entry.name == *name) => describe_strategies(&words, output)?,
        ["bugs" | "mutants"] => {
            return Err(CliError::usage("injectable bugs are listed by strategy")
                .with_hint("run `anachron list --strategies <NAME>`, for example with `raft`"));
        }
        ["terms" | "glossary" | "invariants"] => {
            return Err(CliError::usage("`anachron list` does not list terms or invariants")
                .with_hint("run `anachron explain` to list them"));
        }
        ["scenarios" | "stories" | "all", filter @ ..] | filter => list_scenarios(filter, output)?,
    }
    Ok(Exit::Success)
}

fn describe_strategies(names: &[&str], output: &mut Output) -> Result<(), CliError> {
    let resolved: Vec<String> =
        names.iter().map(|&name| strategy_behind(name).unwrap_or_else(|| name.to_owned())).collect();
    let names: Vec<&str> = resolved.iter().map(String::as_str).collect();
    Ok(output.print(&StrategyDetails::named(crate::strategies(), &names)?)?)
}

/// Returns the strategy that `--strategy NAME` runs, where the name may also be a mode or an alias.
fn strategy_behind(name: &str) -> Option<String> {
    let mut flags = Flags::default();
    flags.strategies.push(name.to_owned());
    match flags.to_source(crate::strategies()).ok()?.scenario.variants.as_slice() {
        [variant] => Some(variant.strategy.name.clone()),
        _ => None,
    }
}

fn list_scenarios(filter: &[&str], output: &mut Output) -> Result<(), CliError> {
    let scenarios = Scenarios::matching(filter)?;
    if scenarios.count() == 0 {
        let filter = filter.join(" ");
        let mut names =
            vec!["course", "scenarios", "strategies", "modes", "faults", "anomalies", "metrics", "regions"];
        names.extend(built_in_ids());
        let hint = did_you_mean(&filter, &names);
        return Err(CliError::usage(
            Diagnostic::new(format!("no scenario matches {}", backticked(filter.as_ref()))).with_hints(hint),
        )
        .with_hint("run `anachron list` to see all scenarios, or `anachron list -h` for other lists"));
    }
    output.advice(&format!(
        "{}. Run one with `anachron run <SCENARIO>`.",
        count(scenarios.count(), "scenario")
    ))?;
    output.advice("Use `anachron explain <SCENARIO>` for its background and variants.")?;
    Ok(output.print(&scenarios)?)
}
