//! Gathers the data that an HTML report shows of a run. None of these functions simulates.

mod captions;
mod script;

use std::sync::LazyLock;

use anachron_checker::VerdictKind;
use anachron_experiment::watch::INVARIANT_TITLES;
use anachron_experiment::{CoverageWarning, Experiment};
use anachron_page::{Coverage, PropertyVerdict, Source, View};
use anachron_report::text::sanitize;
use anachron_report::{NodeName, Style};
use anachron_scenario::{ClockSettings, Scenario};
use anachron_strategies::{OptionType, StrategyEntry, built_in_strategies, is_built_in};
use captions::read_captions;
pub use script::{Caption, false_verdict, script_captions, script_figure, script_source, setup_lines};
use serde_json::Value as Json;

use crate::ScenarioRun;

/// The step limit of a run in the browser. This many steps take about half a second there.
pub const MAX_STEPS: u64 = 400_000;
/// The maximum number of nodes of a run in the browser.
pub const MAX_NODES: usize = 100;
/// The maximum number of clients of a run in the browser.
pub const MAX_CLIENTS: usize = 1_000;

/// Returns a run as a view of an HTML report. `unanswered` has the clients that should have received a response but did not, and
/// `command` is the command line that reproduces the run.
pub fn view<'a>(
    run: &ScenarioRun<'a>,
    nodes: &'a [NodeName],
    unanswered: Vec<String>,
    command: String,
) -> View<'a> {
    let failure = run.failure().filter(|_| run.trial.verdict_kind() != VerdictKind::NotLinearizable);
    View {
        name: run.variant.name.clone(),
        title: run.variant.title.clone(),
        summary: run.outcome(Style::default()).unwrap_or_else(|replacement| replacement),
        telling: run.report_input(nodes),
        unanswered,
        command,
        run: Some((run.trial.seed, run.trial.run.fingerprint)),
        ruling: failure.as_ref().map(PropertyVerdict::from),
        invariant_titles: INVARIANT_TITLES,
    }
}

/// Returns what a view needs besides the history and the trace: the clock drifts, and the failure to centre on.
pub fn coverage(run: &ScenarioRun<'_>) -> Coverage {
    let is_violation = run.trial.verdict_kind() == VerdictKind::NotLinearizable;
    let mut coverage = Coverage::default();
    coverage.clock_drifts = clock_drifts(run.scenario);
    // Next to a counterexample, only an invariant violation helps to find the cause.
    coverage.failure = run.failure().filter(|failure| !is_violation || failure.time().is_some());
    coverage
}

/// Like [`coverage`], with any captions for this run in `fields`, which are those of the scenario file.
pub fn coverage_with_captions(run: &ScenarioRun<'_>, fields: &serde_json::Value) -> Coverage {
    let mut coverage = coverage(run);
    coverage.captions = read_captions(fields, &run.variant.name, run.trial.run.fingerprint);
    coverage
}

/// Returns the sentences that say what a passing run has exercised, followed by the given warnings.
pub fn coverage_note(
    run: &ScenarioRun<'_>,
    account: &anachron_experiment::Coverage,
    warnings: &[CoverageWarning],
) -> String {
    let has_passed = run.trial.verdict_kind() == VerdictKind::Linearizable && run.trial.failures().is_empty();
    let summary = has_passed.then(|| format!("Exercised: {}.", account.summary()));
    let warnings = warnings.iter().map(|warning| format!("Warning: {warning}."));
    let sentences: Vec<String> = summary.into_iter().chain(warnings).collect();
    sanitize(&sentences.join(" ").replace(" `", " “").replace('`', "”"), Style::default())
}

/// Returns whether the run is small enough for the simulator that an editable report embeds.
pub fn fits_in_browser(run: &ScenarioRun<'_>) -> bool {
    run.trial.run.statistics.steps <= MAX_STEPS
        && run.scenario.cluster.nodes.len() <= MAX_NODES
        && run.scenario.clients.len() <= MAX_CLIENTS
}

/// Returns a scenario as the source of a report, which is editable if the built-in strategies can run every variant.
/// `text` is its strict JSON, and `name` is its name on the command line.
pub fn scenario_source<'a>(scenario: &Scenario, text: &'a str, name: &'a str) -> Source<'a> {
    let is_runnable = scenario.variants.iter().all(|variant| {
        // A custom strategy may have the same name as an alias of a built-in one.
        is_built_in(&variant.strategy.name)
            && Experiment::with_strategies(built_in_strategies(), scenario, variant).is_ok()
    });
    Source::Story { text, name, choices: is_runnable.then(option_choices) }
}

/// Returns the values of each option that has a fixed set of them, by built-in strategy and option.
pub fn option_choices() -> &'static Json {
    static CHOICES: LazyLock<Json> =
        LazyLock::new(|| built_in_strategies().iter().map(|entry| (entry.name, choices_of(entry))).collect());
    &CHOICES
}

fn choices_of(entry: &StrategyEntry) -> Json {
    let options = entry.options.iter().filter_map(|option| match entry.option_type(option.name)? {
        OptionType::Choice(names) => Some((option.name, Json::from(names.clone()))),
        OptionType::Flag => Some((option.name, Json::from([true, false]))),
        _ => None,
    });
    options.collect()
}

/// Returns the drift of each node's clock in parts per million, or `None` for a clock that has an offset or
/// that a fault may change.
fn clock_drifts(scenario: &Scenario) -> Vec<Option<i32>> {
    let parts = || scenario.faults.iter().flat_map(|scheduled| scheduled.fault.parts());
    let may_change = |index: usize| {
        // A fault without details chooses its targets during the run.
        parts().any(|part| {
            part.details().is_none_or(|details| {
                details.kind.starts_with("clock-") && part.nodes().iter().any(|node| node.index() == index)
            })
        })
    };
    let drift = |(index, clock): (usize, &ClockSettings)| {
        (scenario.fault_plan.is_empty() && clock.offset == 0 && !may_change(index)).then_some(clock.drift_ppm)
    };
    scenario.cluster.clocks.iter().enumerate().map(drift).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn custom_strategy_is_not_editable() {
        let is_editable = |text: &str| {
            let scenario = Scenario::parse(text).unwrap();
            matches!(scenario_source(&scenario, text, ""), Source::Story { choices: Some(_), .. })
        };
        let text = include_str!("../../../scenarios/lost-acked-write-on-failover.json");
        assert!(is_editable(text));
        let text = &text.replacen(r#""single-leader""#, r#""primary-backup""#, 1);
        assert!(!is_editable(text));
    }
}
