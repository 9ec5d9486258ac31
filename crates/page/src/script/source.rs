//! Tells the browser which lines of a script are which, so that it can edit the text without parsing it.

use anachron_experiment::strategy::built_in_strategies;
use anachron_scenario::{Scenario, Script, Strategy};
use serde_json::{Value as Json, json};

use super::strategy_line;

/// Returns the `ScriptSource` of `web/src/data.ts`, for a run of `script` under `strategy`.
pub(super) fn json(scenario: &Scenario, script: &Script, strategy: &Strategy) -> Json {
    let (lines, strategy_lines) = scenario.script_lines();

    // A new step goes after the `expect` lines of the one before it, because those state what holds at that point.
    let mut insertions = vec![script.steps.first().map_or(lines.len(), |step| step.line)];
    for (number, step) in (1..).zip(&script.steps) {
        let stated = script.expectations_after(number).iter().map(|expectation| expectation.line);
        insertions.push(stated.fold(step.line, usize::max) + 1);
    }

    // The command line may have changed the strategy that the lines give.
    let is_own = Scenario::parse(&lines.join("\n")).is_ok_and(|own| own.variants[0].strategy == *strategy);
    let replacement = if is_own { Vec::new() } else { setup_lines(strategy) };

    json!({
        "lines": lines,
        "steps": script.steps.iter().map(|step| step.line).collect::<Vec<_>>(),
        "clients": scenario.script_clients(),
        "insertions": insertions,
        "strategyLines": strategy_lines,
        "replacement": replacement,
        "strategies": built_in_strategies().iter().map(|entry| entry.name).collect::<Vec<_>>(),
    })
}

/// Returns the lines that select a strategy and inject its bugs.
fn setup_lines(strategy: &Strategy) -> Vec<String> {
    let mut correct = strategy.clone();
    let bugs = std::mem::take(&mut correct.weakenings);

    let mut lines = vec![format!("strategy {}", strategy_line(&correct))];
    if !bugs.is_empty() {
        lines.push(format!("inject {}", bugs.join(" ")));
    }
    lines
}
