//! Lists strategies and their modes, and describes a strategy in full.

use anachron_experiment::campaign::scenario_id;
use anachron_experiment::cost::{Cost, measure};
use anachron_experiment::strategy_overview::{CostComparison, ModeCosts, SIZES};
use anachron_report::text::{paragraph, table};
use anachron_report::{Style, jsonl};
use anachron_strategies::mode::{Clocks, Cluster, Consistency};
use anachron_strategies::{StrategyEntry, modes_in};
use anachron_sweep::grouping::group;
use anachron_sweep::text::capitalize;
use serde_json::json;

use crate::{Error, Render, StrategyMode, is_custom};

const LOCK_SCOPE: &str =
    "covers the resource that the lock protects, not the lock, which may have two holders at once";

/// Returns a description that fits on one line. A custom entry has only its own summary, whichever protocol it runs.
fn tagline(entry: &StrategyEntry) -> &'static str {
    if is_custom(entry) { entry.summary } else { entry.declared().tagline().unwrap_or(entry.summary) }
}

/// A list of strategies, one per line. The JSON records also describe every mode.
pub struct Strategies(Modes);

/// A list of the modes of some strategies, with their guarantees.
pub struct Modes {
    table: &'static [StrategyEntry],
    costs: Costs,
}

/// The modes, costs, options and injectable bugs of some strategies.
pub struct StrategyDetails {
    entries: Vec<&'static StrategyEntry>,
    costs: Costs,
}

/// The measured costs of some modes.
#[derive(Default)]
struct Costs(Vec<ModeCosts>);

impl Costs {
    /// Simulates each mode. A custom mode is omitted unless it completes a write and a read with every cluster size.
    fn measure(modes: impl Iterator<Item = StrategyMode>) -> Self {
        let measured = modes.filter_map(|(entry, mode)| {
            let [small, large] = SIZES.map(|nodes| measure(entry, mode, nodes).ok());
            Some(ModeCosts { entry, mode, costs: [small?, large?] })
        });
        Self(measured.collect())
    }

    /// Returns the cost of a write and of a read, if they were measured.
    fn of(&self, (entry, mode): StrategyMode) -> Option<[CostComparison; 2]> {
        let costs =
            self.0.iter().find(|costs| costs.entry.name == entry.name && costs.mode.name == mode.name)?;
        Some([costs.write(), costs.read()])
    }
}

impl Strategies {
    /// Lists a table, and simulates its modes to measure their costs.
    pub fn measure(table: &'static [StrategyEntry]) -> Self {
        Self(Modes::measure(table))
    }

    /// Lists a table without simulating. The text is the same, but the costs in the JSON records are `null`.
    pub fn without_costs(table: &'static [StrategyEntry]) -> Self {
        Self(Modes::without_costs(table))
    }
}

impl Modes {
    /// Lists the modes of a table, and simulates them to measure their costs.
    pub fn measure(table: &'static [StrategyEntry]) -> Self {
        Self { table, costs: Costs::measure(modes_in(table)) }
    }

    /// Lists the modes of a table without simulating. The text is the same, but the costs in the JSON records are `null`.
    pub fn without_costs(table: &'static [StrategyEntry]) -> Self {
        Self { table, costs: Costs::default() }
    }
}

impl Render for Strategies {
    fn text(&self, style: Style) -> String {
        let width = self.0.table.iter().map(|entry| entry.name.len()).max().unwrap_or(0);
        let line =
            |entry: &StrategyEntry| paragraph(&format!("  {:<width$}  ", entry.name), tagline(entry), style);
        let families = group(self.0.table.iter().map(|entry| (entry.family, line(entry))));
        families
            .iter()
            .map(|(family, lines)| ["\n", &capitalize(family), ":\n", &lines.concat()].concat())
            .collect()
    }

    fn json_lines(&self) -> Vec<String> {
        self.0.json_lines().into_iter().chain(self.0.table.iter().map(strategy_record)).collect()
    }
}

impl Render for Modes {
    fn text(&self, style: Style) -> String {
        let mut rows = vec![["mode", "strategy", "guarantee"].map(str::to_owned)];
        rows.extend(
            modes_in(self.table)
                .map(|(entry, mode)| [mode.name, entry.name, mode.promise.label()].map(str::to_owned)),
        );
        let mut text = table(&rows, style);
        let with_heading = |(entry, mode): StrategyMode| {
            Some((entry.declared().mode_heading(mode.name)?, mode.name.to_owned()))
        };
        for (heading, modes) in group(modes_in(self.table).filter_map(with_heading)) {
            text += "\n";
            text += &paragraph(&format!("{heading}: "), &modes.join(", "), style);
        }
        if modes_in(self.table).any(|(_, mode)| mode.cluster == Cluster::Locks) {
            text += "\n";
            text += &paragraph("", &format!("The guarantee of a lock {LOCK_SCOPE}."), style);
        }
        text
    }

    fn json_lines(&self) -> Vec<String> {
        modes_in(self.table).map(|mode| mode_record(mode, &self.costs)).collect()
    }
}

impl StrategyDetails {
    /// Selects strategies from a table by name, and simulates their modes to measure the costs.
    ///
    /// # Errors
    /// Returns [`Error::UnknownStrategy`] for the first name that is not in the table.
    pub fn named(table: &'static [StrategyEntry], names: &[&str]) -> Result<Self, Error> {
        let available: Vec<&str> = table.iter().map(|entry| entry.name).collect();
        if let Some(&name) = names.iter().find(|name| !available.contains(name)) {
            return Err(Error::UnknownStrategy { name: name.to_owned(), available });
        }

        let entries = table.iter().filter(|entry| names.contains(&entry.name)).collect();
        let costs = Costs::measure(modes_in(table).filter(|(entry, _)| names.contains(&entry.name)));
        Ok(Self { entries, costs })
    }
}

impl Render for StrategyDetails {
    fn text(&self, style: Style) -> String {
        self.entries
            .iter()
            .map(|entry| describe_strategy(entry, &self.costs, style))
            .collect::<Vec<_>>()
            .join("\n")
    }

    fn json_lines(&self) -> Vec<String> {
        self.entries.iter().copied().map(strategy_record).collect()
    }
}

fn describe_strategy(entry: &'static StrategyEntry, costs: &Costs, style: Style) -> String {
    let mut out = paragraph("", &format!("{} ({})", entry.name, entry.family), style);
    out += &paragraph("  ", &capitalize(entry.summary), style);
    if entry.campaign_modes().iter().any(|mode| mode.cluster == Cluster::Locks) {
        out += &paragraph("  ", &format!("Each guarantee {LOCK_SCOPE}."), style);
    }
    out += "\nModes:\n";
    out.extend(entry.campaign_modes().iter().map(|mode| describe_mode((entry, mode), costs, style)));
    let [small, large] = SIZES;
    let legend = if is_custom(entry) {
        format!(
            "These guarantees are claims, which a campaign tests. Costs count messages between nodes per operation, without faults, \
             with {small} and {large} nodes. They are omitted unless the strategy runs with both sizes."
        )
    } else {
        format!(
            "The guarantees also hold with network partitions and dropped, delayed, duplicated and reordered messages. Costs count \
             messages between nodes per operation, without faults. Each shows the formula for n nodes, followed by the counts \
             measured with {small} and {large} nodes."
        )
    };
    out += "\n";
    out += &paragraph("  ", &legend, style);
    if !entry.options.is_empty() {
        out += "\nOptions:\n";
    }
    for option in entry.options {
        out += &paragraph(
            &format!("  {}: ", option.name),
            &format!("{} [default: {}]", option.values, option.default),
            style,
        );
        out += &paragraph("      ", option.meaning, style);
    }
    let bugs = entry.injectable_bugs();
    if !bugs.is_empty() {
        out += "\nInjectable bugs (`--inject-bug <BUG>`):\n";
    }
    for bug in bugs {
        out += &paragraph("  ", bug.name, style);
        out += &paragraph("      ", bug.summary, style);
    }
    out
}

fn describe_mode((entry, mode): StrategyMode, costs: &Costs, style: Style) -> String {
    let faults = match mode.clocks {
        Clocks::Anything => mode.crashes.description().to_owned(),
        clocks @ Clocks::DriftWithin(_) => format!("{}; {clocks}", mode.crashes.description()),
    };
    let describe_cost = |comparison: CostComparison| {
        // A custom mode has no published formula to compare with.
        if is_custom(entry) {
            let [small, large] = comparison.measured.map(|range| range.most.messages);
            return format!("messages: at most {small}, {large}");
        }
        format!("messages: {}; round trips: {}", comparison.messages(), comparison.round_trips())
    };
    let mut rows = vec![("guarantee", mode.promise.label().to_owned()), ("tolerates", faults)];
    rows.extend(
        ["write", "read"].into_iter().zip(costs.of((entry, mode)).into_iter().flatten().map(describe_cost)),
    );
    let mut out = paragraph("  ", mode.name, style);
    out.extend(rows.iter().map(|(label, value)| paragraph(&format!("      {label:<9}  "), value, style)));
    out
}

fn mode_record((entry, mode): StrategyMode, costs: &Costs) -> String {
    let by_size = |costs: [Cost; SIZES.len()]| {
        let sizes = SIZES.into_iter().zip(costs);
        sizes
            .map(|(nodes, cost)| json!({ "nodes": nodes, "messages": cost.messages, "delays": cost.delays }))
            .collect::<Vec<_>>()
    };
    let cost_record = |comparison: CostComparison| {
        let published = (!is_custom(entry)).then_some(comparison);
        json!({
            "formula": published.map(|comparison| comparison.paper.messages.text),
            "paper": published.map(|comparison| by_size(comparison.expected())),
            "measured": by_size(comparison.measured.map(|range| range.least)),
            "measured_at_most": by_size(comparison.measured.map(|range| range.most)),
        })
    };
    let [write, read] =
        costs.of((entry, mode)).map(|comparisons| comparisons.map(cost_record)).unwrap_or_default();
    let violation = match mode.promise {
        Consistency::Linearizable => None,
        Consistency::Less { shown_by: run, .. } => Some(
            json!({ "story": scenario_id(entry, mode, run.seed), "seed": run.seed, "anomaly": run.kind.name() }),
        ),
    };
    let fields = json!({
        "name": mode.name, "strategy": entry.name, "family": entry.family, "options": mode.options,
        "promise": mode.promise.name(), "violation": violation,
        "nodes": mode.crashes.description(), "clocks": mode.clocks.to_string(), "clients": mode.retries.name(),
        "at_rest": mode.convergence().description(), "write": write, "read": read, "source": mode.source, "difference": mode.difference,
    });
    jsonl::line("mode", fields)
}

fn strategy_record(entry: &StrategyEntry) -> String {
    let options = entry.options.iter().map(|option| {
        json!({ "name": option.name, "values": option.values, "default": option.default, "meaning": option.meaning })
    });
    let bugs = entry
        .injectable_bugs()
        .into_iter()
        .map(|bug| json!({ "name": bug.name, "summary": bug.summary, "source": bug.source }));
    let fields = json!({
        "name": entry.name, "family": entry.family, "summary": entry.summary,
        "options": options.collect::<Vec<_>>(), "weakenings": bugs.collect::<Vec<_>>(),
    });
    jsonl::line("strategy", fields)
}

#[cfg(test)]
mod tests {
    use anachron_strategies::built_in_strategies;

    #[test]
    fn every_strategy_has_a_tagline_that_fits_in_80_columns() {
        let indent = built_in_strategies().iter().map(|entry| entry.name.len()).max().unwrap_or(0) + 4;
        for entry in built_in_strategies() {
            assert!(
                entry.declared().tagline().is_some_and(|line| indent + line.len() <= 80),
                "{}",
                entry.name
            );
        }
    }
}
