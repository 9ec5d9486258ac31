//! Decides which settings of a scenario a search honours, and names the others.

use anachron_scenario::{Scenario, Variant};
use anachron_sim::AfterTimeout;
use anachron_strategies::{Declared, Purpose};

use crate::ExperimentError;

/// Returns the offsets of the nodes' wall clocks in each search. There is at least one.
///
/// With `clock_skew`, each node in turn is as far ahead of all others as possible, and as far behind.
pub(super) fn clock_offsets(scenario: &Scenario) -> Vec<Vec<i64>> {
    let clocks = &scenario.cluster.clocks;
    let skew = scenario.fault_plan.clock_skew();
    let skew = skew.map_or(0, |max| i64::try_from(max.0).unwrap_or(i64::MAX));
    let mut searches = Vec::new();
    for shift in [skew, -skew, 0] {
        for outlier in 0..clocks.len() {
            let offset = |node: usize| {
                clocks[node].offset.saturating_add(if node == outlier { shift } else { -shift })
            };
            let offsets: Vec<i64> = (0..clocks.len()).map(offset).collect();
            if !searches.contains(&offsets) {
                searches.push(offsets);
            }
        }
    }
    searches
}

/// Returns a variant whose lock holders finish their work at once, so that it uses up none of the `timeouts`. Delaying the
/// write has the same effect as working for longer.
///
/// Without timeouts the work stays, because no lease can expire and even a broken lock would pass.
pub(super) fn without_work_time(
    declared: Declared,
    scenario: &Scenario,
    variant: &Variant,
    timeouts: u8,
) -> Variant {
    let mut variant = variant.clone();
    if timeouts > 0
        && declared.lock_servers(scenario, &variant).is_some()
        && let Some(option) = declared.option_for(Purpose::WorkTime)
    {
        variant.strategy.options.insert(option.to_owned(), "0ms".into());
    }
    variant
}

/// Fails if the strategy's description says that the model checker cannot run a configuration.
pub(super) fn ensure_supported(
    declared: Declared,
    scenario: &Scenario,
    variant: &Variant,
) -> Result<(), ExperimentError> {
    let subject = declared.subject(scenario, variant);
    let message = subject.and_then(|subject| (subject.description.explore_error)(subject));
    message.map_or(Ok(()), |message| Err(ExperimentError::World(message)))
}

/// Returns the settings of a scenario that have no effect on a search.
pub(super) fn ignored(scenario: &Scenario) -> Vec<&'static str> {
    let network = &scenario.cluster.network;
    let mut links = network.exceptions.values().chain([&network.between_nodes]);
    let simulation = scenario.simulation_settings();
    let random_faults = &scenario.fault_plan;
    let is_lock = scenario.model.is_lock();
    let settings = [
        ("timings", true),
        ("faults", !scenario.faults.is_empty()),
        ("fault plan", random_faults.has_recurring()),
        ("final reads", simulation.final_reads && scenario.recovery.heal && !is_lock),
        ("benchmark setting", simulation.benchmark),
        ("keep-alives of leases", simulation.expire_leases && is_lock),
        (
            "clock drift",
            random_faults.clock_drift_ppm().is_some()
                || scenario.cluster.clocks.iter().any(|clock| clock.drift_ppm != 0),
        ),
        ("message duplication", links.any(|link| !link.duplicate.is_zero())),
        (
            "client retries",
            simulation.retry_reads
                || scenario.clients.iter().any(|client| client.retry.after_timeout != AfterTimeout::GiveUp),
        ),
    ];
    settings.into_iter().filter_map(|(name, is_set)| is_set.then_some(name)).collect()
}
