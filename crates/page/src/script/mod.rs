//! The text and the figure of a script's run, which the terminal and the browser share.

mod comments;
mod comparison;
mod fix;
pub(crate) mod request;
mod source;

use anachron_experiment::Experiment;
use anachron_experiment::strategy::Rules;
use anachron_report::script::{StepAccount, StrategyTraits, events_text};
use anachron_report::text::paragraph;
use anachron_report::{Cause, Style};
use anachron_scenario::{Script, Strategy};
use anachron_vocabulary::VirtualTime;

use crate::{ScenarioRun, ScriptFigure, node_names};

impl ScenarioRun<'_> {
    /// Returns the rules that this run's own strategy declares under its options.
    fn rules(&self, experiment: &Experiment) -> Option<Rules> {
        experiment.strategy.declared().rules(self.scenario, self.variant)
    }

    /// Describes each step of the script that this run of `experiment` has followed.
    pub fn step_accounts(&self, experiment: &Experiment, script: &Script, style: Style) -> Vec<StepAccount> {
        let traits = self
            .rules(experiment)
            .map(|rules| StrategyTraits { has_manual_failover: rules.has_manual_failover });
        let nodes = node_names(&self.scenario.cluster);
        self.report_input(&nodes).step_accounts(script, traits.unwrap_or_default(), style)
    }

    /// Renders the cause of a violation in a script, after an empty line. Empty if there is none.
    pub fn cause_text(&self, script: &Script, cause: Option<&Cause>, style: Style) -> String {
        let Some(cause) = cause.filter(|cause| !cause.lines.is_empty()) else { return String::new() };
        let replays = cause.replays.iter().map(|sentence| paragraph("  ", sentence, style));
        format!("\n{}{}", events_text("Cause:", &cause.lines, script, style), replays.collect::<String>())
    }

    /// Returns the figure of this run of a script, whose steps have the given accounts.
    pub fn script_figure(&self, script: &Script, accounts: &[StepAccount]) -> ScriptFigure {
        let (lines, _) = self.scenario.script_lines();
        let is_own = source::is_own_strategy(&lines, &self.variant.strategy);
        let ends = script.steps.iter().map(|step| step.end);
        ScriptFigure {
            // The comments describe the run under the script's own strategy.
            captions: if is_own { comments::captions(&lines, script) } else { Vec::new() },
            skews: [VirtualTime::ZERO]
                .into_iter()
                .chain(ends)
                .map(|end| self.scenario.clock_skews_before(end))
                .collect(),
            title: self.scenario.title.clone(),
            strategy: strategy_line(&self.variant.strategy),
            diagram: self.report_input(&node_names(&self.scenario.cluster)).diagram(script, accounts),
            source: source::json(self.scenario, script, (!is_own).then_some(&self.variant.strategy)),
        }
    }
}

/// Describes a strategy as a script's `strategy` line would give it, followed by any injected bugs.
pub fn strategy_line(strategy: &Strategy) -> String {
    let options = strategy
        .options
        .iter()
        .map(|(name, value)| format!(" {name}={}", value.to_string().replace('"', "")));
    let bugs = strategy.weakenings.iter().map(|bug| format!(", injected bug {bug}"));
    strategy.name.clone() + &options.chain(bugs).collect::<String>()
}
