//! Qualifies the pass of a strategy that does not promise linearizability.

use anachron_loader::known_violations;
use anachron_scenario::Strategy;
use anachron_strategies::{OptionType, StrategyEntry};

use super::Report;

/// Returns a sentence if the strategy may violate linearizability in other runs, with a built-in scenario in which it does.
pub(super) fn broken_promise(report: &Report<'_>) -> Option<String> {
    let (source, strategy) = (report.source(), &report.variant().strategy);
    let declared = report.experiment().strategy.declared();
    if declared.promises_linearizability(&source.scenario, report.variant())? {
        return None;
    }

    // The catalogue knows the protocol under its built-in name.
    let protocol = Strategy { name: declared.built_in_name()?.to_owned(), ..strategy.clone() };
    let entry = source.strategies.iter().find(|entry| entry.name == strategy.name)?;
    // The sentence of a script also goes on its slides, where a command is of no use.
    let nearest = if source.scenario.has_steps() { None } else { nearest_violation(entry, &protocol) };
    let example = nearest.map(|run| format!(": see `{} run {run}`", source.executable));
    Some(format!("With these options, {} does not promise it{}.", strategy.name, example.unwrap_or_default()))
}

/// Returns the arguments that run the built-in violation whose options differ least from those of `strategy`.
fn nearest_violation(entry: &StrategyEntry, strategy: &Strategy) -> Option<String> {
    let distance = |other: &Strategy| {
        let names = other.options.keys().chain(strategy.options.keys());
        names.filter(|&name| choice(entry, other, name) != choice(entry, strategy, name)).count()
    };
    let nearest =
        known_violations(&strategy.name).into_iter().min_by_key(|violation| distance(&violation.strategy));
    nearest.map(|violation| violation.arguments)
}

/// Returns the value of an option or its default, unless it is a duration, which does not select another algorithm.
fn choice(entry: &StrategyEntry, strategy: &Strategy, name: &str) -> Option<String> {
    let option = entry.options.iter().find(|option| option.name == name)?;
    let value = strategy
        .options
        .get(name)
        .map_or_else(|| option.default.to_owned(), |value| value.to_string().replace('"', ""));
    let is_duration =
        matches!(entry.option_type(name), Some(OptionType::Duration | OptionType::DurationRange));
    (!is_duration).then_some(value)
}
