//! Formats the states and the operations in a campaign's coverage.

use std::fmt::Write as _;

use anachron_findings::Coverage;
use anachron_report::number::{count, thousands};
use anachron_scenario::Model;

/// The number of calls from which it is suspicious that none succeeded. Fewer may all be from one run that its faults blocked.
const SIGNIFICANT_CALLS: u64 = 100;

/// Lists how often each operation succeeded.
pub fn operation_lines(coverage: &Coverage) -> String {
    let mut lines = String::new();
    for (name, called, succeeded) in coverage.operations() {
        let _ = writeln!(lines, "  {name:<9}  {} of {}", thousands(succeeded), thousands(called));
    }
    let keys = count(coverage.max_keys() as u64, "key");
    if lines.is_empty() { lines } else { format!("Successful operations (up to {keys} per run):\n{lines}") }
}

/// Describes the operations that a campaign did not test, although the strategy seems to offer them.
pub fn gaps(coverage: &Coverage, untested_models: &[Model]) -> Vec<String> {
    let failed = failed_operations(coverage).map(|(_, text)| text);
    failed.chain(untested_models.iter().copied().map(describe_untested)).collect()
}

/// Returns the name of each operation of which no call has succeeded, and a description.
pub(crate) fn failed_operations(coverage: &Coverage) -> impl Iterator<Item = (&'static str, String)> {
    let failed =
        coverage.operations().filter(|&(_, called, succeeded)| called >= SIGNIFICANT_CALLS && succeeded == 0);
    failed.map(|(name, called, _)| {
        (name, format!("`{name}` was not tested, because none of its {} calls succeeded", thousands(called)))
    })
}

/// Says why a campaign has not tested a model.
pub fn describe_untested(model: Model) -> String {
    format!(
        "the `{model}` model was not tested, because the strategy accepts its operations but is not linearizable even \
         without faults; select that model to see the violation"
    )
}

/// Formats each state with the share of runs that reached it. Each item is `(state, runs that reached it, total runs)`.
pub fn coverage_lines(states: impl Iterator<Item = (&'static str, u64, u64)>) -> String {
    let mut lines = String::new();
    for (state, runs, total) in states {
        let _ = writeln!(lines, "  {:>5}  {state} ({})", percentage(runs, total), count(runs, "run"));
    }
    if lines.is_empty() { lines } else { format!("States reached:\n{lines}") }
}

/// Formats a fraction as a whole percentage. A nonzero fraction below 1% is shown as `<1%`.
pub fn percentage(part: u64, total: u64) -> String {
    match part * 100 / total.max(1) {
        0 if part > 0 => "<1%".to_owned(),
        percent => format!("{percent}%"),
    }
}
