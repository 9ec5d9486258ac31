//! Lists the strategies and their modes, and describes a strategy in full.

use anachron_experiment::campaign::story_of;
use anachron_experiment::cost::{Cost, measure};
use anachron_experiment::figures::{self, Figure, Figures, SIZES};
use anachron_experiment::strategy::mode::{Clocks, Promise};
use anachron_experiment::strategy::{STRATEGIES, StrategyEntry};
use anachron_report::{Style, jsonl};
use serde_json::json;

use crate::args::Format;
use crate::commands::paragraph;
use crate::commands::table::table;
use crate::exit::Failure;
use crate::output::Output;
use crate::source::{backticked, suggestion};

/// A description of each strategy that fits on one line. The full summary appears in [`describe`].
const TAGLINES: [(&str, &str); 15] = [
    ("single-leader", "One leader orders writes and ships its log to followers"),
    ("in-sync-replicas", "The leader waits for all in-sync replicas, as in Kafka"),
    ("multi-leader", "Every node accepts writes; conflicts are resolved later"),
    ("lamport", "Last write wins, ordered by Lamport timestamps"),
    ("leaderless", "Dynamo-style quorums with read repair and hinted handoff"),
    ("abd", "Linearizable registers using majorities and write-back"),
    ("total-order", "All nodes apply the same operations in the same order"),
    ("chain", "Writes enter at the head, and the tail serves reads"),
    ("craq", "Chain replication in which any member serves reads"),
    ("raft", "An elected leader replicates its log to a majority"),
    ("multi-paxos", "A stable leader runs Paxos for each slot of a log"),
    ("viewstamped", "Viewstamped Replication: nodes take turns as the primary"),
    ("transactions", "Optimistic transactions on top of a Raft log"),
    ("lease-lock", "Locks with leases and fencing tokens"),
    ("redlock", "Locks granted by a majority of independent nodes"),
];

fn tagline(name: &str) -> Option<&'static str> {
    TAGLINES.iter().find(|(strategy, _)| *strategy == name).map(|(_, tagline)| *tagline)
}

pub(super) fn exists(name: &str) -> bool {
    STRATEGIES.iter().any(|entry| entry.name == name)
}

/// Prints one line per strategy. The JSON output has every mode and strategy in full.
pub(super) fn overview(output: &mut Output) -> Result<(), Failure> {
    mode_objects(output)?;
    let style = output.style;
    let intro = format!(
        "{} strategies. Use `anachron list --strategies <NAME>` for guarantees, costs, options and injectable bugs, or \
         `anachron list --modes` for all modes.",
        STRATEGIES.len()
    );
    output.text(&paragraph("", &intro, style))?;
    let width = STRATEGIES.iter().map(|entry| entry.name.len()).max().unwrap_or(0);
    let mut family = "";
    for entry in &STRATEGIES {
        if entry.family != family {
            family = entry.family;
            output.line(&format!("\n{}:", capitalized(family)))?;
        }
        let summary = tagline(entry.name).unwrap_or(entry.summary);
        output.text(&paragraph(&format!("  {:<width$}  ", entry.name), summary, style))?;
        output.object(|| strategy_object(entry))?;
    }
    Ok(())
}

/// Prints one line per mode.
pub(super) fn modes(output: &mut Output) -> Result<(), Failure> {
    let mut rows = vec![["mode", "strategy", "guarantee"].map(str::to_owned)];
    for entry in &STRATEGIES {
        rows.extend(
            entry.modes.iter().map(|mode| [mode.name, entry.name, mode.promise.label()].map(str::to_owned)),
        );
    }
    output.text(&table(&rows, output.style))?;
    output.line("")?;
    let more = "Run `anachron campaign <MODE>` to test a guarantee under random faults.";
    output.text(&paragraph("", more, output.style))?;
    mode_objects(output)
}

/// Describes the named strategies: their modes, options and injectable bugs.
pub(super) fn describe(names: &[&str], output: &mut Output) -> Result<(), Failure> {
    if let Some(unknown) = names.iter().find(|name| !exists(name)) {
        return Err(not_found(unknown));
    }
    for (index, entry) in STRATEGIES.iter().filter(|entry| names.contains(&entry.name)).enumerate() {
        if index > 0 {
            output.line("")?;
        }
        let modes = entry.modes.iter().map(|mode| {
            let [small, large] = SIZES.map(|nodes| measure(entry, mode, nodes).map_err(Failure::internal));
            Ok(Figures { entry, mode, costs: [small?, large?] })
        });
        let modes = modes.collect::<Result<Vec<_>, Failure>>()?;
        output.text(&description(entry, &modes, output.style))?;
        output.object(|| strategy_object(entry))?;
    }
    Ok(())
}

fn not_found(name: &str) -> Failure {
    let owner = STRATEGIES.iter().find(|entry| entry.modes.iter().any(|mode| mode.name == name));
    let hint = match owner {
        Some(entry) => format!("\nhint: `{name}` is a mode; try `anachron list --strategies {}`", entry.name),
        None => suggestion(name.as_ref(), &STRATEGIES.map(|entry| entry.name)),
    };
    Failure::usage(format!("strategy {} not found{hint}", backticked(name.as_ref())))
        .with_hint("run `anachron list --strategies` to see all strategies")
}

fn description(entry: &StrategyEntry, modes: &[Figures], style: Style) -> String {
    let mut out = paragraph("", &format!("{} ({})", entry.name, entry.family), style);
    out += &paragraph("  ", &capitalized(entry.summary), style);
    if !modes.is_empty() {
        out += "\nModes:\n";
        out.extend(modes.iter().map(|figures| mode_description(figures, style)));
        let [small, large] = SIZES;
        let legend = format!(
            "The guarantees also hold with network partitions and dropped, delayed, duplicated and reordered messages. Costs count \
             messages between nodes per operation, without faults. Each shows the formula for n nodes, followed by the counts \
             measured with {small} and {large} nodes."
        );
        out += "\n";
        out += &paragraph("  ", &legend, style);
    }
    if !entry.options.is_empty() {
        out += "\nOptions:\n";
    }
    for option in entry.options {
        let values = format!("{} [default: {}]", option.values, option.default);
        out += &paragraph(&format!("  {}: ", option.name), &values, style);
        out += &paragraph("      ", option.meaning, style);
    }
    let bugs = (entry.weakenings)();
    if !bugs.is_empty() {
        out += "\nInjectable bugs (`--inject-bug <BUG>`):\n";
    }
    for bug in bugs {
        out += &paragraph("  ", bug.name, style);
        out += &paragraph("      ", bug.summary, style);
    }
    out
}

fn mode_description(figures: &Figures, style: Style) -> String {
    let mode = figures.mode;
    let faults = match mode.clocks {
        Clocks::Anything => mode.crashes.words().to_owned(),
        clocks @ Clocks::DriftWithin(_) => format!("{}; {clocks}", mode.crashes.words()),
    };
    let cost =
        |figure: Figure| format!("messages: {}; round trips: {}", figure.messages(), figure.round_trips());
    let rows = [
        ("guarantee", mode.promise.label().to_owned()),
        ("tolerates", faults),
        ("write", cost(figures.write())),
        ("read", cost(figures.read())),
    ];
    let mut out = paragraph("  ", mode.name, style);
    out.extend(rows.iter().map(|(label, value)| paragraph(&format!("      {label:<9}  "), value, style)));
    out
}

fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

/// Prints every mode as JSON. Measuring the costs takes simulations, so they are skipped for text output.
fn mode_objects(output: &mut Output) -> Result<(), Failure> {
    if output.format == Format::Jsonl {
        for figures in figures::all().map_err(Failure::internal)? {
            output.object(|| mode_object(&figures))?;
        }
    }
    Ok(())
}

fn mode_object(figures: &Figures) -> String {
    let Figures { entry, mode, .. } = figures;
    let cost = |figure: Figure| {
        let by_size = |costs: [Cost; SIZES.len()]| {
            let of = |(nodes, cost): (u16, Cost)| json!({ "nodes": nodes, "messages": cost.messages, "delays": cost.delays });
            SIZES.into_iter().zip(costs).map(of).collect::<Vec<_>>()
        };
        let (least, most) =
            (figure.measured.map(|spread| spread.least), figure.measured.map(|spread| spread.most));
        json!({
            "formula": figure.paper.messages.text,
            "paper": by_size(figure.expected()),
            "measured": by_size(least),
            "measured_at_most": by_size(most),
        })
    };
    let violation = match mode.promise {
        Promise::Linearizable => None,
        Promise::Less { shown_by, .. } => Some(
            json!({ "story": story_of(mode, shown_by.seed), "seed": shown_by.seed, "anomaly": shown_by.kind.name() }),
        ),
    };
    jsonl::line(
        "mode",
        json!({
            "name": mode.name,
            "strategy": entry.name,
            "family": entry.family,
            "options": mode.options,
            "promise": mode.promise.name(),
            "violation": violation,
            "nodes": mode.crashes.words(),
            "clocks": mode.clocks.to_string(),
            "clients": mode.retries.words(),
            "at_rest": mode.at_rest.words(),
            "write": cost(figures.write()),
            "read": cost(figures.read()),
            "source": mode.source,
            "difference": mode.difference,
        }),
    )
}

fn strategy_object(entry: &StrategyEntry) -> String {
    let options: Vec<_> = entry
        .options
        .iter()
        .map(|option| {
            json!({
                "name": option.name,
                "values": option.values,
                "default": option.default,
                "meaning": option.meaning,
            })
        })
        .collect();
    let bugs: Vec<_> = (entry.weakenings)()
        .iter()
        .map(|bug| json!({ "name": bug.name, "summary": bug.summary, "source": bug.source }))
        .collect();
    jsonl::line(
        "strategy",
        json!({
            "name": entry.name,
            "family": entry.family,
            "summary": entry.summary,
            "options": options,
            "weakenings": bugs,
        }),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_strategy_has_a_tagline_that_fits_in_80_columns() {
        let indent = STRATEGIES.iter().map(|entry| entry.name.len()).max().unwrap_or(0) + 4;
        for entry in &STRATEGIES {
            assert!(tagline(entry.name).is_some_and(|line| indent + line.len() <= 80), "{}", entry.name);
        }
    }
}
