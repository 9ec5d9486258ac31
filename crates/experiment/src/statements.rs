//! Gives each strategy the statements that a script makes about it, as in `expect linearizable under raft`.

use anachron_scenario::{Alternative, Scenario};
use anachron_strategies::StrategyEntry;
use anachron_strategies::obligations::script_expects_obligation;

use crate::Experiment;

impl Experiment {
    /// Selects the statements of a script that apply to this experiment's `strategy`. `own` is that of the script's own lines, and
    /// the names of both have been resolved with `strategies`.
    pub fn select_statements(
        &mut self,
        strategies: &[StrategyEntry],
        scenario: &Scenario,
        [strategy, own]: [&anachron_scenario::Strategy; 2],
    ) {
        if strategy != own {
            self.waive_stated_outcomes();
        }
        let mut alternatives = Self::alternatives(strategies, scenario, own).into_iter();
        let Some(Alternative { script, .. }) = alternatives.find(|other| other.variant.strategy == *strategy)
        else {
            return;
        };

        let settings = &mut self.world.settings;
        if script_expects_obligation(&script) {
            (settings.check_obligations, settings.duties) = (true, self.strategy.declared().duties);
        }
        self.checklist.adopt_statements(script.clone());
        settings.script = Some(script);
    }

    /// Returns the other strategies about which a script makes statements, with their names resolved.
    pub fn alternatives(
        strategies: &[StrategyEntry],
        scenario: &Scenario,
        own: &anachron_scenario::Strategy,
    ) -> Vec<Alternative> {
        let mut alternatives = scenario.alternatives(own);
        for Alternative { variant, .. } in &mut alternatives {
            if let Some(resolved) = Self::resolve_strategy(strategies, &variant.strategy, scenario) {
                variant.strategy = resolved;
            }
        }
        alternatives
    }
}
