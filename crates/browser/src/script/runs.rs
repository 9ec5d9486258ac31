//! Parses the text of a script, and runs it under its own strategy or another one.

use std::sync::atomic::AtomicBool;

use anachron_analysis::suggestion::Suggester;
use anachron_analysis::views::{self, Caption, MAX_NODES, MAX_STEPS};
use anachron_experiment::{Coverage, Experiment};
use anachron_report::Style;
use anachron_report::script::{StepAccount, add_findings};
use anachron_scenario::{Scenario, ScenarioError, Script, Strategy, Variant};
use anachron_strategies::{Declared, built_in_strategies};
use serde::Serialize;

use crate::requests::{Detail, FinishedRun, PreparedRun, limits};

/// The reason why a script cannot run.
#[derive(Serialize)]
pub(super) struct Problem {
    message: String,
    /// The numbers of the lines that have an error, in order.
    lines: Vec<usize>,
}

impl Problem {
    fn located<'a>(errors: impl IntoIterator<Item = &'a ScenarioError>) -> Self {
        let describe = |error: &ScenarioError| {
            (format!("line {}, column {}: {}", error.line, error.column, error.diagnostic), error.line)
        };
        let (messages, lines): (Vec<_>, _) = errors.into_iter().map(describe).unzip();
        Self { message: messages.join("\n"), lines }
    }

    pub(super) fn unlocated(message: impl Into<String>) -> Self {
        Self { message: message.into(), lines: Vec::new() }
    }

    pub(super) fn first_line(&self) -> Option<usize> {
        self.lines.first().copied()
    }
}

impl From<Problem> for String {
    fn from(problem: Problem) -> Self {
        problem.message
    }
}

/// The run of a script under one strategy.
pub(super) struct ScriptRun {
    pub(super) finished: FinishedRun,
    /// The steps, with the statements about this strategy.
    pub(super) script: Script,
}

impl ScriptRun {
    /// Runs a text under the strategy of a `strategy` line, or under its own if that is empty.
    pub(super) fn new(text: &str, strategy: &str) -> Result<Self, Problem> {
        let (scenario, script) = parse(text)?;
        let own = &scenario.variants[0];
        let mut variant = if strategy.is_empty() { own.clone() } else { variant_named(strategy) };
        let mut own = own.strategy.clone();
        for written in [&mut variant.strategy, &mut own] {
            if let Some(resolved) = Experiment::resolve_strategy(built_in_strategies(), written, &scenario) {
                *written = resolved;
            }
        }

        let mut experiment = Experiment::new(&scenario, &variant).map_err(|error| {
            let at_step = Declared::locate_string_list(&scenario, text).filter(|_| error.fields().is_empty());
            let in_strategy = || ScenarioError::in_variant(text, 0, &error.fields(), error.problem());
            Problem::located([&at_step.unwrap_or_else(in_strategy)])
        })?;
        experiment.world.step_limit = MAX_STEPS;
        experiment.select_statements(built_in_strategies(), &scenario, [&variant.strategy, &own]);

        let script = experiment.simulation_settings().script.clone().unwrap_or(script);
        let prepared = PreparedRun { scenario, seed: variant.seed, variant, experiment };
        Ok(Self { finished: prepared.finish(Detail::Trace).map_err(Problem::unlocated)?, script })
    }

    pub(super) fn scenario(&self) -> &Scenario {
        &self.finished.prepared.scenario
    }

    pub(super) fn strategy(&self) -> &Strategy {
        &self.finished.prepared.variant.strategy
    }

    pub(super) fn experiment(&self) -> &Experiment {
        &self.finished.prepared.experiment
    }

    pub(super) fn coverage(&self) -> &Coverage {
        &self.finished.assessed.observed.account
    }

    /// Returns whether the run violates linearizability or an invariant.
    pub(super) fn is_violation(&self) -> bool {
        let run = self.finished.scenario_run();
        run.explanation.is_some() || run.failure().is_some()
    }

    /// Describes each step, without what the script states about it.
    pub(super) fn plain_accounts(&self, style: Style) -> Vec<StepAccount> {
        self.finished.scenario_run().step_accounts(self.experiment(), &self.script, style)
    }

    /// Describes each step, and marks what the script states about it.
    pub(super) fn accounts(&self, style: Style) -> Vec<StepAccount> {
        let mut accounts = self.plain_accounts(style);
        let false_lines = self.coverage().false_statements();
        add_findings(&mut accounts, &self.script, self.coverage().step_findings(), &false_lines, None, style);
        accounts
    }

    pub(super) fn captions(&self) -> Vec<Caption> {
        views::script_captions(
            &self.finished.scenario_run(),
            self.experiment(),
            &self.script,
            self.coverage(),
        )
    }

    /// Calls a function that runs the script under other strategies.
    pub(super) fn suggest<T>(&self, find: impl FnOnce(Suggester<'_>) -> T) -> T {
        find(Suggester {
            run: &self.finished.scenario_run(),
            strategies: built_in_strategies(),
            limits: limits(),
            interrupted: &AtomicBool::new(false),
        })
    }
}

pub(super) fn variant_named(strategy: &str) -> Variant {
    let strategy = Strategy::from_line(strategy).unwrap_or_else(|| Strategy::named(strategy));
    Variant::new(&strategy.name.clone(), strategy)
}

fn parse(text: &str) -> Result<(Scenario, Script), Problem> {
    // A text without a word would be taken for an empty JSON file.
    let is_empty = text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with("//"));
    let scenario = Scenario::parse(if is_empty { "#" } else { text })
        .map_err(|errors| Problem::located(errors.iter()))?;
    let Some(script) = scenario.script() else {
        return Err(Problem::unlocated("this is a timed scenario\nhint: open it on the Check page"));
    };
    if scenario.cluster.nodes.len() > MAX_NODES {
        let message = format!("the browser runs at most {MAX_NODES} nodes\nhint: use `anachron run`");
        return Err(Problem::unlocated(message));
    }
    Ok((scenario, script))
}
