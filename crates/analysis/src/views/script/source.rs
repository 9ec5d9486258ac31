//! Tells the browser which lines of a script are which, so that it can edit the text without parsing it.

use anachron_experiment::Experiment;
use anachron_scenario::{Scenario, Script, Strategy};
use anachron_strategies::built_in_strategies;
use serde_json::{Value as Json, json};

use super::comments;
use crate::{ScenarioRun, strategy_line};

/// Returns whether a script's lines select `strategy`. The command line or a menu may have changed it.
pub(super) fn is_own_strategy(lines: &[String], strategy: &Strategy) -> bool {
    let Some(scenario) = Scenario::from_json(&json!({ "steps": lines })) else { return false };
    let own = &scenario.variants[0].strategy;
    own == strategy
        || Experiment::resolve_strategy(built_in_strategies(), own, &scenario).as_ref() == Some(strategy)
}

/// Returns the `ScriptSource` of `crates/page/web/src/data.ts`, for a run of `script`.
pub fn script_source(run: &ScenarioRun<'_>, script: &Script) -> Json {
    let (scenario, strategy) = (run.scenario, &run.variant.strategy);
    let (lines, strategy_lines) = scenario.script_lines();
    let replacement = if is_own_strategy(&lines, strategy) { Vec::new() } else { setup_lines(strategy) };

    // A new step goes after the `expect` lines of the one before it, because those state what holds at that point.
    // It goes before the comments of the one after it.
    let mut insertions =
        vec![script.steps.first().map_or(lines.len(), |step| comments::start_above(&lines, step.line))];
    for (number, step) in (1..).zip(&script.steps) {
        let stated = script.expectations_after(number).iter().map(|expectation| expectation.line);
        insertions.push(stated.fold(step.line, usize::max) + 1);
    }

    json!({
        "lines": lines,
        "steps": script.steps.iter().map(|step| step.line).collect::<Vec<_>>(),
        "clients": scenario.script_clients(),
        "insertions": insertions,
        "strategyLines": strategy_lines,
        "replacement": replacement,
    })
}

/// Returns the lines that select a strategy and inject its bugs.
pub fn setup_lines(strategy: &Strategy) -> Vec<String> {
    let mut correct = strategy.clone();
    let bugs = std::mem::take(&mut correct.weakenings);

    let mut lines = vec![format!("strategy {}", strategy_line(&correct))];
    if !bugs.is_empty() {
        lines.push(format!("inject {}", bugs.join(" ")));
    }
    lines
}
