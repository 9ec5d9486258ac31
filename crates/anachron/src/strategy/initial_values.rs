//! Runs a strategy that does not know its scenario's initial values.

use anachron_strategies::starting_from_null;
use anachron_vocabulary::Diagnostic;

use super::{Model, OptionError, Options, Strategy};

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
        let message = Diagnostic::new(format!(
            "this strategy does not support initial values with the `{model}` model"
        ))
        .with_hint(
            "register it with `StrategyEntry::new`, and pass `options.initial_values()` to the replica",
        );
        return Err(options.error("name", message));
    }
    Ok(starting_from_null(strategy, options.initial_values()))
}
