//! Runs a strategy that does not know its scenario's initial values.

use std::sync::atomic::AtomicBool;

use anachron_experiment::strategy::{AcceptsSettings, Simulate};
use anachron_sim::{Environment, Run, SimulationSettings};
use anachron_trace::Observer;

use super::{Initial, Model, OptionError, Options, Strategy};

/// Returns a strategy whose clients see the scenario's initial values, although its replicas start from the model's.
pub(super) fn adapt(
    strategy: Box<dyn Strategy>,
    options: &Options<'_>,
) -> Result<Box<dyn Strategy>, OptionError> {
    let scenario = options.scenario();
    let model = scenario.model;
    if scenario.initial == model.default_initial() && scenario.initial_by_key.is_empty() {
        return Ok(strategy);
    }
    // The other models compute with their values, so renaming one would change the results.
    if !matches!(model, Model::Register | Model::CasRegister) {
        let message = format!(
            "this strategy does not support initial values with the `{model}` model\n\
             hint: register it with `StrategyEntry::new`, and pass `options.initial_values()` to the replica"
        );
        return Err(options.error("name", message));
    }
    Ok(Box::new(StartsFromNull { strategy, initial: options.initial_values() }))
}

struct StartsFromNull {
    strategy: Box<dyn Strategy>,
    initial: Initial,
}

impl Simulate for StartsFromNull {
    fn simulate(
        &self,
        environment: &Environment,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run {
        self.simulate_with_settings(environment, &SimulationSettings::default(), observer, interrupted)
    }

    fn accepts_settings(&self) -> Option<&dyn AcceptsSettings> {
        Some(self)
    }

    fn tolerates_disk_loss(&self) -> bool {
        self.strategy.tolerates_disk_loss()
    }
}

impl AcceptsSettings for StartsFromNull {
    fn simulate_with_settings(
        &self,
        environment: &Environment,
        settings: &SimulationSettings,
        observer: &mut dyn Observer,
        interrupted: &AtomicBool,
    ) -> Run {
        let mut settings = settings.clone();
        settings.initial_as_null = Some(self.initial.clone());
        let simulation = self.strategy.accepts_settings().expect("a replica accepts settings");
        simulation.simulate_with_settings(environment, &settings, observer, interrupted)
    }
}
