//! Gathers the data of the figure of a script's run.

mod comments;
mod source;

use anachron_page::ScriptFigure;
use anachron_report::script::StepAccount;
use anachron_scenario::Script;
use anachron_vocabulary::VirtualTime;

use crate::{ScenarioRun, node_names, strategy_line};

/// Returns the figure of a run of a script, whose steps have the given accounts.
pub fn script_figure(run: &ScenarioRun<'_>, script: &Script, accounts: &[StepAccount]) -> ScriptFigure {
    let (lines, _) = run.scenario.script_lines();
    let is_own = source::is_own_strategy(&lines, &run.variant.strategy);
    let ends = script.steps.iter().map(|step| step.end);
    ScriptFigure {
        // The comments describe the run under the script's own strategy.
        captions: if is_own { comments::captions(&lines, script) } else { Vec::new() },
        skews: [VirtualTime::ZERO]
            .into_iter()
            .chain(ends)
            .map(|end| run.scenario.clock_skews_before(end))
            .collect(),
        title: run.scenario.title.clone(),
        strategy: strategy_line(&run.variant.strategy),
        diagram: run.report_input(&node_names(&run.scenario.cluster)).diagram(script, accounts),
        source: source::json(run.scenario, script, (!is_own).then_some(&run.variant.strategy)),
    }
}
