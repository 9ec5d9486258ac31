//! Decides whether the replicas must converge in a scenario that has no expectation about it.

use anachron_scenario::{Against, Scenario, Variant, parse_duration};
use anachron_sim::Distribution;
use anachron_strategies::mode::Convergence;
use anachron_strategies::{Declared, StrategyEntry};
use anachron_vocabulary::{Ratio, VirtualDuration};
use serde_json::Value as Json;

/// The longest delay or timeout after which a long recovery is certainly enough.
const MAX_DELAY: VirtualDuration = VirtualDuration::secs(1);

/// Returns whether a variant promises convergence, in a scenario that examines the state after recovery.
pub(crate) fn is_implied(
    entry: &StrategyEntry,
    declared: Declared,
    scenario: &Scenario,
    variant: &Variant,
) -> bool {
    // Recovery does not end the network's own message loss.
    let max_loss = Ratio::new(1, 3).expect("a third is a probability");
    let network = &scenario.cluster.network;
    let mut links = network.exceptions.values().chain([&network.between_nodes]);
    let has_own_checks = variant.expect.converges.is_some() || scenario.checked_against() != Against::Expect;
    !has_own_checks
        && !variant.expect.is_anomaly()
        && scenario.simulation_settings().final_reads
        && links.all(|link| link.drop.is_less_than(max_loss) && !is_long(&link.latency))
        && scenario.cluster.disks.iter().all(|disk| !is_long(&disk.sync) && !is_long(&disk.write))
        && !variant.strategy.options.values().any(is_long_timeout)
        && entry.modes.iter().all(|mode| mode.at_rest == Convergence::AllAgree)
        && declared
            .promises(scenario, variant)
            .is_some_and(|promises| promises.linearizable && promises.catches_up)
}

pub(crate) fn is_long(delay: &Distribution) -> bool {
    // Either end of the random numbers may select the tail.
    let ends = [u64::MAX / 1_000, u64::MAX - u64::MAX / 1_000];
    ends.iter().any(|&first| ends.iter().any(|&second| delay.sample([first, second]) > MAX_DELAY))
}

fn is_long_timeout(option: &Json) -> bool {
    match option {
        Json::Array(range) => range.iter().any(is_long_timeout),
        Json::String(text) => parse_duration(text).is_ok_and(|timeout| timeout > MAX_DELAY),
        _ => false,
    }
}
