//! Chooses the seeds of a random variant that expects to pass, because one seed could pass by luck.

use anachron_scenario::Expectation;
use anachron_sim::{Distribution, Environment, Fault, Link, UnsyncedTail, Workload};
use anachron_vocabulary::Ratio;

use super::Case;

/// The number of seeds with which a random variant must pass, including its own.
pub const SAMPLE_SIZE: u64 = 100;

/// Returns the seeds to run after the variant's own, so that there are at most `max_seeds` in all.
pub(super) fn further_seeds(case: &Case<'_>, max_seeds: Option<u64>) -> Vec<u64> {
    if !needs_sample(case) {
        return Vec::new();
    }
    let size = max_seeds.map_or(SAMPLE_SIZE, |limit| limit.min(SAMPLE_SIZE));
    let mut seeds: Vec<u64> = (0..size).collect();
    match seeds.iter().position(|&seed| seed == case.variant.seed) {
        Some(own) => drop(seeds.remove(own)),
        None => drop(seeds.pop()),
    }
    seeds
}

fn needs_sample(Case { variant, experiment }: &Case<'_>) -> bool {
    let is_about_one_run = experiment.is_case || experiment.requirements.is_some();
    let expects_failure = expects_failure(&variant.expect) || !experiment.known_failures.is_empty();
    if variant.expect.seeds.is_some() || is_about_one_run || expects_failure {
        return false;
    }

    let world = &experiment.world;
    let has_workload = world.clients.iter().any(|client| matches!(client.workload, Workload::Generated(_)));
    // The fixed times of a shrunk scenario fit only the delays of the seed that it names.
    has_workload
        || !experiment.fault_plan.is_empty()
        || has_random_timing(world) && !variant.has_chosen_seed()
}

fn expects_failure(expect: &Expectation) -> bool {
    expect.is_anomaly() || expect.stalls == Some(true) || !expect.violates.is_empty()
}

/// Returns whether the seed decides about some delay, loss or fault.
fn has_random_timing(world: &Environment) -> bool {
    let overrides = world.link_overrides.iter().map(|special| &special.link);
    [&world.network, &world.client_network].into_iter().chain(overrides).any(is_random_link)
        || world.disks.iter().any(|disk| is_random_delay(&disk.write) || is_random_delay(&disk.sync))
        || world.faults.iter().any(|scheduled| is_random_fault(&scheduled.fault))
}

fn is_random_link(link: &Link) -> bool {
    is_random_delay(&link.latency) || [link.drop, link.duplicate, link.reorder].into_iter().any(is_chance)
}

fn is_random_fault(fault: &Fault) -> bool {
    let has_random_effect = |part: &Fault| match part {
        Fault::Slow { extra: delay, .. }
        | Fault::SlowMessages { extra: delay, .. }
        | Fault::SlowDisk { extra: delay, .. }
        | Fault::Busy { each: delay, .. } => is_random_delay(delay),
        Fault::Lossy { drop: ratio, .. }
        | Fault::Duplicating { duplicate: ratio, .. }
        | Fault::DelayedDuplicates { duplicate: ratio, .. }
        | Fault::Reordering { reorder: ratio, .. } => is_chance(*ratio),
        Fault::Crash { tail, .. } | Fault::CrashWriting { tail, .. } | Fault::CrashSyncing { tail, .. } => {
            !matches!(tail, UnsyncedTail::Lose | UnsyncedTail::Keep | UnsyncedTail::AllButLast)
        }
        _ => false,
    };
    matches!(fault, Fault::AtRandom { .. }) || fault.any_part(&has_random_effect)
}

fn is_random_delay(delay: &Distribution) -> bool {
    match delay {
        Distribution::Constant(_) => false,
        Distribution::Uniform { low, high } => low != high,
        Distribution::Shifted { rest, .. } => is_random_delay(rest),
        _ => true,
    }
}

fn is_chance(ratio: Ratio) -> bool {
    ratio != Ratio::ZERO && ratio != Ratio::ONE
}
