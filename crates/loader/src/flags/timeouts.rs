//! Stretches the timeouts of strategies, whose defaults suit one data centre, to a longer latency.

use anachron_scenario::{Change, Scenario};
use anachron_strategies::StrategyEntry;
use serde_json::Value as Json;

use super::{change, duration_text, micros};
use crate::PROGRAM_STRATEGY;

/// The longest latency for which the defaults leave a safe margin, in microseconds.
const MAX_DEFAULT_LATENCY: u64 = 20_000;

/// The same for workers that take a lease for each update. They need twelve message delays within one lease.
const MAX_LEASE_LATENCY: u64 = 12_000;

/// Returns the factor by which timeouts, leases and faults are stretched at a latency of `latency` microseconds.
pub(super) fn time_scale(latency: u64, has_short_leases: bool) -> u64 {
    latency.div_ceil(if has_short_leases { MAX_LEASE_LATENCY } else { MAX_DEFAULT_LATENCY }).max(1)
}

/// Returns the changes that multiply every duration among the variants' active options by `factor`.
pub(super) fn changes(table: &[StrategyEntry], scenario: &Scenario, factor: u64) -> Vec<Change> {
    let mut changes = Vec::new();
    if factor <= 1 {
        return changes;
    }
    // A program's options are its arguments, which need not be timeouts.
    for variant in scenario.variants.iter().filter(|variant| variant.strategy.name != PROGRAM_STRATEGY) {
        let mut scaled = variant.clone();
        let Some(entry) = table.iter().find(|entry| entry.name == variant.strategy.name) else { continue };
        for option in entry.options {
            let default = Change::new(option.name, option.default).value;
            if let Some(value) = scale(variant.strategy.options.get(option.name).unwrap_or(&default), factor)
            {
                scaled.strategy.options.insert(option.name.to_owned(), value);
            }
        }
        let inactive = entry.declared().inactive_names(scenario, &scaled);
        scaled.strategy.options.retain(|name, _| !inactive.contains(name));
        changes.push(change(&format!("variants.{}.strategy.options", variant.name), scaled.strategy.options));
    }
    changes
}

/// Multiplies a duration or a range of durations. Returns `None` for any other value.
pub(super) fn scale(value: &Json, factor: u64) -> Option<Json> {
    match value {
        Json::Array(range) => range.iter().map(|bound| scale(bound, factor)).collect(),
        _ => Some(duration_text(micros(value.as_str())?.saturating_mul(factor)).into()),
    }
}
