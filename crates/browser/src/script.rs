//! Answers the requests of the script editor.
//!
//! ```text
//! {"do":"script","text":"A writes X=5\n…","strategy":"raft"}  ─▶  {"verdict":"✓ LINEARIZABLE","figure":"…","saved":"strategy raft\n…",…}
//! {"do":"slides","text":"A writes X=5\n…","strategy":"raft"}  ─▶  [["step-00.svg","<svg …"],…]
//! {"do":"orders","text":"A writes X=5\n…","strategy":"raft"}  ─▶  {"summary":"no violation in any order …","script":null,…}
//! ```
//!
//! A text and a strategy first become the script that *Save script* writes, and every response is about that script's own run.
//! The saved file therefore has the run, the verdict and the captions that the page shows.

mod orders;
mod output;
mod runs;
mod saved;
#[cfg(test)]
mod tests;

use anachron_analysis::suggestion::StrategyChange;
use anachron_analysis::{strategy_line, views};
use anachron_experiment::Experiment;
use anachron_report::Style;
use anachron_report::script::slide_name;
use anachron_scenario::{Scenario, StepOutcome};
use anachron_strategies::built_in_strategies;
use anachron_trace::StepProblem;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use self::output::Output;
use self::runs::{Problem, ScriptRun, variant_named};
use self::saved::SavedScript;

#[derive(Deserialize)]
pub(crate) struct ScriptParams {
    text: String,
    /// The name of a strategy that replaces the script's own, or an empty string.
    #[serde(default)]
    strategy: String,
    /// The number of columns that the text may take.
    width: Option<usize>,
}

#[derive(Deserialize)]
pub(crate) struct OffersParams {
    /// The script with each of the offered lines.
    texts: Vec<String>,
    strategy: String,
    /// The number of the step that each line adds.
    step: usize,
}

impl ScriptParams {
    fn style(&self) -> Style {
        Style { width: self.width.unwrap_or(80).clamp(Style::MIN_WIDTH, 100), ..Style::default() }
    }

    fn saved_script(&self) -> Result<SavedScript, Problem> {
        SavedScript::new(&self.text, &self.strategy, self.style())
    }
}

/// Returns the `ScriptResponse` of `crates/page/web/src/script/simulator.ts`.
pub(crate) fn run(params: &ScriptParams) -> Result<Json, String> {
    let saved = match params.saved_script() {
        Ok(saved) => saved,
        Err(problem) => {
            let start = run_finished_lines(params, &problem);
            return Ok(json!({ "kind": "unfinished", "problem": problem, "start": start }));
        }
    };
    let output = Output::new(&saved, params.style());
    Ok(json!({
        "kind": "finished",
        "verdict": output.verdict,
        "text": output.text,
        "figure": output.figure()?,
        "saved": saved.text,
        "unusedLines": saved.unused_lines,
        "hasFalseStatement": output.has_false_statement,
        "fix": find_fix(&saved.run),
        "permission": find_permission(&saved.run),
        "strategies": usable_strategies(saved.run.scenario()),
    }))
}

/// Runs the lines before a problem, so that an unfinished line leaves the stage in place. Returns their figure and their number of steps.
fn run_finished_lines(params: &ScriptParams, problem: &Problem) -> Option<Json> {
    let run = |text: &str| SavedScript::new(text, &params.strategy, params.style());
    let mut wrong_line = problem.first_line()?;
    let (saved, added_steps) = loop {
        let start = params.text.lines().take(wrong_line - 1).collect::<Vec<_>>().join("\n");
        match run(&start).map_err(|problem| problem.first_line()) {
            Ok(saved) => break (saved, 0),
            // A line may need a later one.
            Err(Some(line)) if 1 < line && line < wrong_line => wrong_line = line,
            // An error of the whole script, such as that it has no step, is in line 1. The cluster can still be shown.
            Err(_) => break (run(&format!("{start}\nshow")).ok()?, 1),
        }
    };
    let figure = Output::new(&saved, params.style()).figure().ok()?;
    Some(json!({ "figure": figure, "steps": saved.run.script.steps.len() - added_steps }))
}

/// Returns the name and the contents of each slide's file.
pub(crate) fn slides(params: &ScriptParams) -> Result<Json, String> {
    let slides = Output::new(&params.saved_script()?, params.style()).slides();
    let files = slides.iter().enumerate();
    Ok(files.map(|(index, slide)| json!([slide_name(index, slides.len()), slide])).collect())
}

/// Returns the `Orders` of `crates/page/web/src/script/simulator.ts`.
pub(crate) fn try_every_order(params: &ScriptParams) -> Result<Json, String> {
    orders::explore(&params.saved_script()?)
}

/// Returns for each text whether it runs, and whether its new step has an effect.
pub(crate) fn try_offers(OffersParams { texts, strategy, step }: &OffersParams) -> Json {
    texts.iter().map(|text| ScriptRun::new(text, strategy).is_ok_and(|run| has_effect(&run, *step))).collect()
}

fn has_effect(run: &ScriptRun, step: usize) -> bool {
    let Some(added) = run.script.steps.get(step.wrapping_sub(1)) else { return false };

    // A fault that no later step notices yet is still of use, because the user may add such a step next.
    let starts_fault = run.scenario().faults.iter().any(|fault| fault.at == added.at);
    let is_idle = run.coverage().step_findings().iter().any(|finding| {
        finding.step == step && matches!(finding.problem, StepProblem::Unstated { is_idle: true, .. })
    });
    starts_fault || !is_idle
}

/// Returns a strategy under which a replay of a failing run passes.
fn find_fix(run: &ScriptRun) -> Option<String> {
    if !run.is_violation() {
        return None;
    }
    let fix = run.suggest(|suggester| suggester.fix().or_else(|| suggester.fix_without_result()))?;
    Some(strategy_line(&fix.strategy))
}

/// Returns an option under which a refused step succeeds, unless the script states the refusal.
fn find_permission(run: &ScriptRun) -> Option<Json> {
    let outcomes = &run.finished.assessed.result.run.step_outcomes;
    let mut refusals = run.coverage().step_findings().iter().filter(|finding| {
        matches!(finding.problem, StepProblem::Unstated { .. })
            && outcomes.get(finding.step - 1) == Some(&Some(StepOutcome::Refused))
    });
    refusals.find_map(|refusal| {
        let way = run.suggest(|suggester| suggester.way_to_serve(refusal.step))?;
        let StrategyChange::Option(name, value) = &way.change else { return None };
        let setup = views::setup_lines(&way.strategy);
        Some(json!({ "step": refusal.step, "option": format!("{name}={value}"), "setup": setup }))
    })
}

/// Returns the built-in strategies that accept the script's nodes and operations.
fn usable_strategies(scenario: &Scenario) -> Vec<&'static str> {
    let names = built_in_strategies().iter().map(|entry| entry.name);
    names.filter(|name| Experiment::new(scenario, &variant_named(name)).is_ok()).collect()
}
