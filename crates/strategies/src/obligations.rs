//! Decides whether a scenario's runs check the obligations that replicas declare.
//!
//! A replica that has synced a vote must keep it. After a fault that wipes its disk it cannot, so the check would accuse a
//! correct node.

use anachron_monitor::invariant_title;
use anachron_scenario::{Against, Check, Claim, Expectation, Scenario, Script};
use anachron_sim::{Fault, OBLIGATIONS};

/// Returns whether a scenario's runs check the obligations that replicas declare.
pub fn includes_obligations(scenario: &Scenario) -> bool {
    let is_required = scenario.checks.clone().is_some_and(|checks| {
        // A chaos run lists the check only if its faults allow it. The others leave that to be decided here.
        checks.require.contains(&Check::Promises)
            && (checks.against() == Against::Options || !may_lose_synced_data(scenario))
    });
    let is_expected =
        |invariant| scenario.variants.iter().any(|variant| lists_invariant(&variant.expect, invariant));
    is_required || OBLIGATIONS.iter().copied().any(is_expected)
}

/// Returns whether a script states that an obligation is violated. Only then do its runs check them.
pub fn script_expects_obligation(script: &Script) -> bool {
    let is_obligation = |name: &str| OBLIGATIONS.iter().any(|rule| is_same_invariant(name, rule));
    let mut claims = script.expectations.iter().map(|expectation| &expectation.claim);
    claims.any(|claim| matches!(claim, Claim::Violated(name) if is_obligation(name)))
}

/// Returns whether two names or titles, in any letter case, are those of one invariant.
pub fn is_same_invariant(first: &str, second: &str) -> bool {
    invariant_title(first).eq_ignore_ascii_case(invariant_title(second))
}

/// Returns whether `expect` lists an invariant, by its name or by the title under which the output shows it.
pub fn lists_invariant(expect: &Expectation, invariant: &str) -> bool {
    expect.violates.iter().any(|name| invariant_title(name) == invariant_title(invariant))
}

/// Returns whether a scheduled or random fault may lose synced data, which excuses a broken promise.
pub fn may_lose_synced_data(scenario: &Scenario) -> bool {
    scenario.faults.iter().any(|scheduled| scheduled.fault.any_part(&Fault::loses_synced_data))
        || scenario.fault_plan.recurring().any(|fault| fault.kind.loses_synced_data())
}
