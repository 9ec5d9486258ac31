//! `anachron list`: prints the built-in scenarios, strategies, anomalies, metrics and regions.

mod scenarios;
mod strategies;

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::footprint::{self, Crowd, measure};
use anachron_report::jsonl;
use anachron_scenario::PublishedTable;
use serde_json::json;

use super::paragraph;
use crate::args::ListArgs;
use crate::exit::{Exit, Failure};
use crate::output::Output;

/// Prints the list that the arguments select. A list's name works with or without its dashes: `list metrics`.
pub(crate) fn list(args: &ListArgs, output: &mut Output) -> Result<Exit, Failure> {
    let flags = [
        (args.clocks, "clocks"),
        (args.strategies, "strategies"),
        (args.modes, "modes"),
        (args.anomalies, "anomalies"),
        (args.measures, "metrics"),
        (args.regions, "regions"),
    ];
    let flag = flags.into_iter().find_map(|(is_set, name)| is_set.then_some(name));
    let words: Vec<&str> = flag.into_iter().chain(args.names.iter().map(String::as_str)).collect();
    match words.as_slice() {
        ["clocks"] => clocks(output),
        ["strategies"] => strategies::overview(output),
        ["strategies", names @ ..] => strategies::describe(names, output),
        ["modes"] => strategies::modes(output),
        ["anomalies"] => anomalies(output),
        ["metrics" | "measures"] => super::measures::list(output),
        ["regions"] => regions(output),
        [name] if strategies::exists(name) => strategies::describe(&words, output),
        ["bugs" | "mutants"] => Err(Failure::usage("injectable bugs are listed by strategy")
            .with_hint("run `anachron list --strategies <NAME>`, for example with `raft`")),
        ["terms" | "glossary" | "invariants"] => {
            Err(Failure::usage("`anachron list` does not list terms or invariants")
                .with_hint("run `anachron explain` to list them"))
        }
        ["scenarios" | "stories" | "all", filter @ ..] | filter => scenarios::list(filter, output),
    }?;
    Ok(Exit::Fine)
}

/// The published round trips: the regions of each table, with those that are nearest and farthest.
fn regions(output: &mut Output) -> Result<(), Failure> {
    for table in PublishedTable::all() {
        output.line(&table.name)?;
        for said in [&table.says, &table.source] {
            output.text(&paragraph("    ", said, output.style))?;
        }
        let names: Vec<&String> = table.regions.keys().collect();
        let widest = names.iter().map(|name| name.len()).max().unwrap_or(0);
        for (name, place) in &table.regions {
            let trip = |other: &&&String| table.round_trip(name, other);
            let others = || names.iter().filter(|other| **other != name);
            let (Some(near), Some(far)) = (others().min_by_key(trip), others().max_by_key(trip)) else {
                continue;
            };
            let shown = |other: &&String| {
                format!(
                    "{other} ({})",
                    table.round_trip(name, other).map_or(String::new(), |trip| trip.to_string())
                )
            };
            let place = place.as_str().unwrap_or_default();
            let said = format!("{place}; nearest: {}, farthest: {}", shown(near), shown(far));
            output.text(&paragraph(&format!("    {name:<widest$}  "), &said, output.style))?;
        }
        output.object(|| {
            let trips = names.iter().enumerate().flat_map(|(at, one)| {
                let later = names[at + 1..].iter();
                later.map(move |other| {
                    let trip = table.round_trip(one, other).map_or(0, |trip| trip.0);
                    json!([one, other, trip])
                })
            });
            let trips: Vec<_> = trips.collect();
            jsonl::line(
                "regions",
                json!({ "name": table.name, "says": table.says, "source": table.source, "regions": table.regions, "round_trips_ns": trips }),
            )
        })?;
    }
    Ok(())
}

/// The space of stamps and vectors: O(1) against O(n).
fn clocks(output: &mut Output) -> Result<(), Failure> {
    output.as_it_is(&footprint::table(&Crowd::GROWING))?;
    for crowd in Crowd::GROWING {
        let bytes = measure(crowd);
        output.object(|| {
            jsonl::line(
                "clocks",
                json!({
                    "nodes": crowd.nodes,
                    "writers": crowd.writers,
                    "lamport": bytes.lamport,
                    "wall_clock": bytes.wall_clock,
                    "hybrid": bytes.hybrid,
                    "vector": bytes.vector_of_nodes,
                    "client_vector": bytes.vector_of_clients,
                    "dotted": bytes.dotted,
                }),
            )
        })?;
    }
    Ok(())
}

/// Lists the kinds of anomaly, for `explain` as well.
pub(crate) fn anomalies(output: &mut Output) -> Result<(), Failure> {
    let widest = AnomalyKind::ALL.iter().map(|kind| kind.name().len()).max().unwrap_or(0);
    for kind in AnomalyKind::ALL {
        let lead = format!("{:<widest$}  ", kind.name());
        output.text(&paragraph(&lead, kind.summary(), output.style))?;
        output
            .object(|| jsonl::line("anomaly", json!({ "name": kind.name(), "summary": kind.summary() })))?;
    }
    Ok(())
}
