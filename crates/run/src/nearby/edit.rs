//! Edits, and what their generators know about a script and its run.

use std::rc::Rc;

use anachron_history::History;
use anachron_loader::possible_modes;
use anachron_scenario::{Change, Scenario, parse_duration};
use anachron_strategies::StrategyEntry;
use anachron_strategies::description::Purpose;
use anachron_strategies::mode::{Cluster, Consistency, Crashes, Level, Retries};
use anachron_trace::EventKind;
use serde_json::Value as Json;

use crate::Report;

/// Times are in nanoseconds.
pub(super) const MILLISECOND: u64 = 1_000_000;
pub(super) const SECOND: u64 = 1_000 * MILLISECOND;

/// The number of a subject's alternatives that are tried before the next kind of edit.
const NEAR_RANKS: usize = 6;

/// The number of times that are tried for one event.
const MAX_TIMES: usize = 30;

/// What an edit changes.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Kind {
    #[default]
    Retry,
    Timeout,
    /// The key of an operation, or the values that it meets.
    Data,
    /// The node that receives an operation.
    Target,
    /// The time, target or strength of a fault or command.
    Fault,
    /// The time of an operation.
    Call,
    Promotion,
    Lag,
    NewFault,
    /// An option that protects the strategy by default.
    Safeguard,
    /// The length of the run, its engine or its random parts.
    Setting,
}

/// A small change to a scenario.
#[derive(Clone, Default)]
pub(super) struct Edit {
    pub(super) kind: Kind,
    /// Its position among the alternatives for the same subject, of which the nearest is the first. A generator may skip
    /// positions, so that the likelier edits of other subjects come first.
    pub(super) rank: usize,
    /// The words that follow "if": `Bob retries`.
    pub(super) clause: String,
    pub(super) changes: Vec<Change>,
}

impl Edit {
    pub(super) fn new(clause: impl Into<String>, path: impl Into<String>, value: impl Into<Json>) -> Self {
        Self { clause: clause.into(), ..Self::default() }.with(path, value)
    }

    pub(super) fn with(mut self, path: impl Into<String>, value: impl Into<Json>) -> Self {
        self.changes.push(Change { path: path.into(), value: value.into() });
        self
    }

    pub(super) fn ranked(self, rank: usize) -> Self {
        Self { rank, ..self }
    }

    pub(super) fn is_remote(&self) -> bool {
        self.rank >= NEAR_RANKS || matches!(self.kind, Kind::NewFault | Kind::Safeguard)
    }

    /// Combines two edits, unless the second would change what the first has set.
    pub(super) fn then(&self, second: &Self) -> Option<Self> {
        let is_overridden =
            |change: &Change| second.changes.iter().any(|later| later.path.starts_with(&change.path));
        (!self.changes.iter().any(is_overridden)).then(|| Self {
            clause: format!("{} and {}", self.clause, second.clause),
            changes: [&self.changes[..], &second.changes].concat(),
            ..*second
        })
    }

    /// Returns a text that is the same for the same changes in any order.
    pub(super) fn key(&self) -> String {
        let mut changes: Vec<String> =
            self.changes.iter().map(|change| format!("{}={}", change.path, change.value)).collect();
        anachron_sorted::ascending(&mut changes);
        changes.join("\n")
    }
}

/// What all neighbours have in common: the strategy, what it tolerates, and what the original run has shown of it.
#[allow(clippy::struct_excessive_bools)] // the facts are independent
pub(super) struct StrategyFacts {
    pub(super) entry: &'static StrategyEntry,
    /// The path of the strategy's options.
    pub(super) options: String,
    /// Whether the strategy promises linearizability, and nothing suggests that this run should fail.
    pub(super) is_linearizable: bool,
    pub(super) tolerates_retries: bool,
    pub(super) tolerates_crashes: bool,
    /// Whether its guarantee is free of timing assumptions.
    pub(super) tolerates_delays: bool,
    pub(super) hides_siblings: bool,
    /// The times at which a node became leader.
    pub(super) elections: Vec<u64>,
    pub(super) message_types: Vec<String>,
}

impl StrategyFacts {
    pub(super) fn new(report: &Report<'_>) -> Option<Self> {
        let source = report.source();
        let variant = report.variant();
        let entry = source.strategies.iter().find(|entry| entry.name == variant.strategy.name)?;
        let mut modes = possible_modes(source.strategies, &variant.strategy);
        if modes.is_empty() {
            modes.extend(entry.campaign_modes());
        }
        let assumes_timing =
            modes.iter().any(|mode| matches!(mode.promise, Consistency::Less { level: Level::OnTime, .. }));
        let mut leaders = Vec::new();
        let mut elections = Vec::new();
        for event in report.run.trace() {
            if let EventKind::Role { node, term, leads: true, .. } = event.what
                && !leaders.contains(&(node, term))
            {
                leaders.push((node, term));
                elections.push(event.time.0);
            }
        }
        let selector = if source.scenario.variants.len() > 1 {
            format!("variants.{}.", variant.name)
        } else {
            String::new()
        };
        Some(Self {
            entry,
            options: format!("{selector}strategy.options"),
            is_linearizable: variant.strategy.weakenings.is_empty()
                && !variant.expect.is_anomaly()
                && modes.iter().all(|mode| mode.is_linearizable() && mode.cluster == Cluster::Alike),
            tolerates_retries: modes.iter().all(|mode| mode.retries == Retries::SameRequest),
            tolerates_crashes: !assumes_timing && modes.iter().all(|mode| mode.crashes == Crashes::Restart),
            tolerates_delays: !assumes_timing,
            hides_siblings: entry
                .declared()
                .value_for(Purpose::Siblings, &variant.strategy)
                .is_some_and(|siblings| siblings == "one"),
            elections,
            message_types: report.coverage.message_types().map(str::to_owned).collect(),
        })
    }
}

/// A scenario with a single variant, and the history of its run.
pub(super) struct Script {
    /// The scenario in canonical form.
    pub(super) file: Json,
    pub(super) scenario: Scenario,
    pub(super) history: History,
    pub(super) strategy: Rc<StrategyFacts>,
}

impl Script {
    /// Returns the edits of one kind, with the nearest first. Some may give an invalid scenario.
    pub(super) fn edits(&self, kind: Kind) -> Vec<Edit> {
        let mut edits = match kind {
            Kind::Retry => self.retries(),
            Kind::Timeout => self.timeouts(),
            Kind::Data => self.other_data(),
            Kind::Target => self.other_targets(),
            Kind::Fault => self.changed_faults(),
            Kind::Call => self.moved_calls(),
            Kind::Promotion => self.promotions(),
            Kind::Lag => self.lags(),
            Kind::NewFault => self.new_faults(),
            Kind::Safeguard => self.disabled_safeguards(),
            Kind::Setting => self.settings(),
        };
        for edit in &mut edits {
            edit.kind = kind;
        }
        anachron_sorted::by_key(&mut edits, |edit| edit.rank);
        edits
    }

    pub(super) fn variant(&self) -> &Json {
        &self.file["variants"][0]
    }

    pub(super) fn variant_path(&self, field: &str) -> String {
        format!("variants.{}.{field}", self.scenario.variants[0].name)
    }

    /// Returns the times that put an event in another order relative to the others, starting with the nearest to its `current` time.
    pub(super) fn other_times(&self, current: u64) -> Vec<u64> {
        let scenario = &self.scenario;
        let records =
            self.history.records.iter().filter(|record| record.client.index() < scenario.clients.len());
        let operations = records.flat_map(|record| record.end.into_iter().chain([record.call]));
        let faults = scenario.faults.iter().flat_map(|fault| fault.until.into_iter().chain([fault.at]));
        let commands = scenario.operator_for(&scenario.variants[0]).iter().map(|action| action.at);
        let mut events: Vec<u64> = operations.map(|time| time.0.unsigned_abs()).collect();
        events.extend(faults.chain(commands).map(|time| time.0));
        events.extend(self.strategy.elections.iter().filter(|&&time| time < scenario.duration.0));
        events.extend([0, scenario.duration.0]);
        anachron_sorted::ascending(&mut events);
        events.dedup();
        let mut times = Vec::new();
        for gap in events.windows(2) {
            let first = gap[0] / MILLISECOND + 1;
            let last = (gap[1] - 1) / MILLISECOND;
            // Messages arrive between the events, so each end of a gap and its middle may give another run.
            times.extend((gap[0] != current).then_some(first));
            times.extend((last > first + 1 && gap[1] != current).then_some(last));
            times.extend((last > first + 3).then(|| first.midpoint(last)));
        }
        let mut times: Vec<u64> = times.into_iter().map(|millis| millis * MILLISECOND).collect();
        times.retain(|&time| time != current && time < scenario.duration.0);
        anachron_sorted::by_key(&mut times, |&time| (time.abs_diff(current), time));
        times.dedup();
        times.truncate(MAX_TIMES);
        times
    }
}

/// Returns the elements of an array with their indices, or none for any other value.
pub(super) fn items(array: &Json) -> impl Iterator<Item = (usize, &Json)> {
    array.as_array().into_iter().flatten().enumerate()
}

pub(super) fn nanos(duration: &Json) -> Option<u64> {
    Some(parse_duration(duration.as_str()?).ok()?.0)
}

/// Formats a time as a file would, in the largest unit that keeps it whole.
pub(super) fn time_text(nanos: u64) -> String {
    let units = [(SECOND, "s"), (MILLISECOND, "ms"), (1_000, "us")];
    let (unit, name) = units.into_iter().find(|&(unit, _)| nanos.is_multiple_of(unit)).unwrap_or((1, "ns"));
    format!("{}{name}", nanos / unit)
}
