//! Checks and renders the consistency levels below linearizability.
//!
//! Each group of levels may use half of the remaining time, and the last group all of it. An NP-complete level can therefore
//! be undecided without starving the others.

use std::cell::Cell;
use std::time::Duration;

use anachron_checker::levels::{
    Evidence, Level, LevelResult, LevelResults, StalenessBound, State, classify_with_verdict,
};
use anachron_checker::{Budget, CheckOptions, HistoryVerdict, Limit};
use anachron_history::{History, TimeUnit};
use anachron_report::jsonl;
use anachron_report::levels::{LevelRow, LevelStatus, format_levels};
use anachron_report::number::count;
use anachron_vocabulary::{OperationId, VirtualDuration};

use super::{Deadline, Wording, level_status};
use crate::check::Setting;

/// The maximum length of an order that is listed in full. Longer ones are summarized.
const MAX_ORDER_LEN: usize = 12;

/// Checks a history against every weaker consistency level, calling `on_level` at the start of each group of levels.
pub fn check_levels(
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    deadline: &Deadline<'_>,
    on_level: impl FnMut(Level),
) -> LevelResults {
    check_levels_within(history, options, verdict, deadline, u64::MAX, on_level)
}

/// Like [`check_levels`], but the search for each level explores at most `steps` configurations.
pub(crate) fn check_levels_within(
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
    deadline: &Deadline<'_>,
    steps: u64,
    mut on_level: impl FnMut(Level),
) -> LevelResults {
    let reserved = Cell::new(Duration::ZERO);
    let mut stop = || deadline.is_interrupted() || deadline.remaining() <= reserved.get();
    let mut begin = |level: Level| {
        reserved.set(if level == Level::Sequential { Duration::ZERO } else { deadline.remaining() / 2 });
        on_level(level);
    };
    let mut budget = Budget::with_stop(&mut stop).memory(deadline.memory()).configurations(steps);
    classify_with_verdict(history, options, verdict.clone(), &mut budget, &mut begin)
        .expect("the model has already accepted this history")
}

/// Checks the levels without searching. A level that needs a search is reported as stopped by the time limit.
pub(crate) fn check_levels_without_search(
    history: &History,
    options: &CheckOptions,
    verdict: &HistoryVerdict,
) -> LevelResults {
    let mut stop = || true;
    let mut budget = Budget::with_stop(&mut stop).configurations(0);
    let mut results = classify_with_verdict(history, options, verdict.clone(), &mut budget, &mut |_| {})
        .expect("the model has already accepted this history");
    if let LevelResult::Undecided(limit) = &mut results.sequential {
        *limit = Limit::Stopped;
    }
    if let StalenessBound::Undecided { limit, .. } = &mut results.k_atomicity {
        *limit = Limit::Stopped;
    }
    results
}

/// The consistency levels of a history, ready to be rendered.
#[derive(Clone, Copy, Debug)]
pub struct Levels<'a> {
    /// The history.
    pub history: &'a History,
    /// The result of [`check_levels`].
    pub results: &'a LevelResults,
}

impl Levels<'_> {
    /// Renders one row per level, with its evidence.
    pub fn table(&self, wording: Wording) -> String {
        let mut shown: Vec<(Level, &Evidence)> = Vec::new();
        let mut rows = Vec::with_capacity(Level::ALL.len());
        for level in Level::ALL {
            let mut row = self.row(level, wording);
            if let Some(evidence) = self.results.evidence(level)
                && row.standing == LevelStatus::Broken
            {
                match shown.iter().find(|(_, earlier)| *earlier == evidence) {
                    Some((earlier, _)) if self.staleness_bound(level).is_none() => {
                        row.said = format!("for the same reason as {}", earlier.title());
                        row.evidence.clear();
                    }
                    _ => shown.push((level, evidence)),
                }
            }
            rows.push(row);
        }
        format!("Consistency levels:\n{}", format_levels(&rows, wording.style))
    }

    fn row(&self, level: Level, wording: Wording) -> LevelRow<'static> {
        let state = self.results.state(level);
        let mut lines = match (state, self.results.evidence(level)) {
            // The verdict or the row's summary already covers these.
            (_, Some(Evidence::Judgement(_) | Evidence::EveryReadFits)) => Vec::new(),
            (State::Violated, Some(evidence)) => self.evidence_lines(evidence),
            (State::Holds, Some(evidence)) if self.is_strongest(level) => self.evidence_lines(evidence),
            _ => Vec::new(),
        };
        // The evidence for a staleness bound shows that the next smaller bound is violated.
        if let Some(line) = lines.first_mut()
            && self.staleness_bound(level).is_some()
            && matches!(self.results.evidence(level), Some(Evidence::Clash(_)))
        {
            *line = format!("with a smaller bound, {line}");
        }
        let mut summary = self.summary(level, wording).unwrap_or_default();
        if summary.is_empty() && state == State::Violated && !lines.is_empty() {
            summary = lines.remove(0);
        }
        LevelRow { title: level.title(), standing: level_status(state), said: summary, evidence: lines }
    }

    /// Returns whether no stronger level holds. Only then is the evidence for this one worth showing.
    fn is_strongest(&self, level: Level) -> bool {
        level.implied_by().iter().all(|&stronger| self.results.state(stronger) != State::Holds)
    }

    /// Describes evidence line by line. Returns no lines if one of its orders is longer than [`MAX_ORDER_LEN`].
    fn evidence_lines(&self, evidence: &Evidence) -> Vec<String> {
        let longest = orders(self.history, evidence).iter().map(|(_, order)| order.len()).max();
        if longest.is_some_and(|longest| longest > MAX_ORDER_LEN) {
            return Vec::new();
        }
        evidence.describe(self.history).to_string().lines().map(str::to_owned).collect()
    }

    /// Returns the staleness bound for k-atomicity or Δ-atomicity, and `None` for any other level.
    fn staleness_bound(&self, level: Level) -> Option<&StalenessBound> {
        match level {
            Level::KAtomicity => Some(&self.results.k_atomicity),
            Level::DeltaAtomicity => Some(&self.results.delta),
            _ => None,
        }
    }

    fn describe_bound(&self, level: Level, staleness: &StalenessBound, wording: Wording) -> String {
        let format_bound = |value: u64| match level {
            Level::KAtomicity => format!("k = {value}"),
            _ => format!("Δ = {}", self.format_duration(value)),
        };
        match staleness {
            StalenessBound::Least { value, too_little: None, .. } => format_bound(*value),
            StalenessBound::Least { value, too_little: Some(_), .. } => {
                format!("{} is the smallest bound that holds", format_bound(*value))
            }
            StalenessBound::Never(_) => "no bound holds".to_owned(),
            StalenessBound::Undecided { at_least, limit } => {
                format!("at least {}; {}", format_bound(*at_least), stopped_by(*limit, wording))
            }
            StalenessBound::NotDefined(undefined) => undefined.to_string(),
        }
    }

    /// Returns a short text for a level: its staleness bound, the reason that it is undecided or undefined, or a summary
    /// of the evidence that it holds. For a violation, returns "see above" if the verdict shows it, and `None` otherwise.
    fn summary(&self, level: Level, wording: Wording) -> Option<String> {
        if let Some(staleness) = self.staleness_bound(level) {
            return Some(self.describe_bound(level, staleness, wording));
        }
        match self.results.result(level)? {
            LevelResult::NotDefined(undefined) => Some(undefined.to_string()),
            LevelResult::Undecided(limit) => Some(stopped_by(*limit, wording)),
            LevelResult::Violated(Evidence::Judgement(_)) => Some("see above".to_owned()),
            LevelResult::Violated(_) => None,
            LevelResult::Holds(evidence) => Some(self.summarize_evidence(evidence)),
        }
    }

    fn summarize_evidence(&self, evidence: &Evidence) -> String {
        let orders = orders(self.history, evidence);
        let operation_count = orders.iter().map(|(_, order)| order.len()).sum::<usize>() as u64;
        let order_count = orders.len() as u64;
        match evidence {
            Evidence::Judgement(_) => "see above".to_owned(),
            Evidence::Order(_) => format!("a valid order of {}", count(operation_count, "operation")),
            Evidence::Orders(_) => format!("{}, one per object", count(order_count, "order")),
            Evidence::Views(_) => format!("{}, one per reading client", count(order_count, "order")),
            Evidence::Versions(_) => count(order_count, "version order"),
            Evidence::EveryReadFits => "every read returns a permitted value".to_owned(),
            _ => String::new(),
        }
    }

    fn format_duration(&self, value: u64) -> String {
        match self.history.time_unit {
            TimeUnit::Nanoseconds => VirtualDuration(value).to_string(),
            TimeUnit::EventIndex => count(value, "event"),
            TimeUnit::Unstated => i64::try_from(value)
                .map_or_else(|_| value.to_string(), |value| self.history.format_unitless(value)),
        }
    }

    /// Returns one JSON record per level. `file` identifies the history.
    pub fn json_lines(&self, file: &str, wording: Wording) -> Vec<String> {
        let record = |level: Level| {
            let (state, evidence) = (self.results.state(level), self.results.evidence(level));
            let refutation = evidence.filter(|_| state == State::Violated);
            let witness = match self.staleness_bound(level) {
                Some(StalenessBound::Least { enough, .. }) => Some(enough),
                Some(_) => None,
                None => evidence.filter(|_| refutation.is_none()),
            };
            let text = match evidence {
                Some(_) => refutation.map(|evidence| evidence.describe(self.history).to_string()),
                None => self.summary(level, wording),
            };
            jsonl::level(&jsonl::LevelRecord {
                file,
                level: level.name(),
                state: state.name(),
                least: self.staleness_bound(level).and_then(StalenessBound::value),
                evidence: evidence.map(Evidence::name),
                text,
                operations: &refutation.map(Evidence::operations).unwrap_or_default(),
                orders: witness.map(|evidence| orders(self.history, evidence)).unwrap_or_default(),
            })
        };
        Level::ALL.into_iter().map(record).collect()
    }
}

/// Names the limit that left a level undecided, and how to raise it.
fn stopped_by(limit: Limit, wording: Wording) -> String {
    match limit {
        Limit::Configurations => {
            format!("stopped by the step limit; try {}", wording.syntax.quote(Setting::Exhaustive, ""))
        }
        _ => wording.stopped_by(limit),
    }
}

/// An order of operations, and the name of the object or client that it belongs to.
type NamedOrder<'a> = (Option<&'a str>, &'a [OperationId]);

/// Returns the orders that witness a level.
pub(crate) fn orders<'a>(history: &'a History, evidence: &'a Evidence) -> Vec<NamedOrder<'a>> {
    match evidence {
        Evidence::Order(order) => vec![(None, order)],
        Evidence::Orders(orders) => {
            orders.iter().map(|(key, order)| (Some(history.key_name(*key)), order.as_slice())).collect()
        }
        Evidence::Views(views) => {
            let view = |view: &'a anachron_checker::levels::View| {
                (Some(history.client_name(view.client)), view.order.as_slice())
            };
            views.iter().map(view).collect()
        }
        Evidence::Versions(versions) => versions
            .iter()
            .map(|version| (Some(history.key_name(version.key)), version.order.as_slice()))
            .collect(),
        _ => Vec::new(),
    }
}
