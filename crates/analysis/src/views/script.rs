//! Gathers the data of the figure of a script's run.

mod comments;
mod source;

use anachron_page::ScriptFigure;
use anachron_report::script::StepAccount;
use anachron_scenario::Script;
use anachron_vocabulary::VirtualTime;

pub use self::comments::{Caption, false_verdict, script_captions};
pub use self::source::{script_source, setup_lines};
use crate::{ScenarioRun, node_names, strategy_line};

/// Returns the figure of a run of a script, whose steps have the given accounts and captions.
pub fn script_figure(
    run: &ScenarioRun<'_>,
    script: &Script,
    accounts: &[StepAccount],
    captions: &[Caption],
) -> ScriptFigure {
    let ends = script.steps.iter().map(|step| step.end);
    ScriptFigure {
        captions: captions
            .iter()
            .filter(|caption| caption.holds)
            .map(|caption| caption.text.clone())
            .collect(),
        skews: [VirtualTime::ZERO]
            .into_iter()
            .chain(ends)
            .map(|end| run.scenario.clock_skews_before(end))
            .collect(),
        title: run.scenario.title.clone(),
        strategy: strategy_line(&run.variant.strategy),
        diagram: run.report_input(&node_names(&run.scenario.cluster)).diagram(script, accounts),
        source: script_source(run, script),
    }
}
