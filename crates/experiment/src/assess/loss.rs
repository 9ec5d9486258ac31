//! Keeps the random loss of messages from causing a liveness failure. No protocol can promise progress while that lasts.

use std::sync::atomic::AtomicBool;

use anachron_scenario::Expectation;
use anachron_sim::{Environment, Run};
use anachron_trace::NoopObserver;

use super::failures::unexpected_failures;
use super::{Finding, Kind};
use crate::Experiment;

/// Repeats the probes of a run that has failed them while links were losing messages, and records the results without that loss.
pub(super) fn probe_without_loss(
    experiment: &Experiment,
    seed: u64,
    run: &mut Run,
    interrupted: &AtomicBool,
) {
    let Experiment { world, expect, requirements, .. } = experiment;
    // A search has its own checks of liveness, and a script delivers every message that its steps name.
    let applies = requirements.is_none() && world.settings.script.is_none();
    if !applies || !has_lasting_loss(world) || !lacks_liveness(run, world, expect) {
        return;
    }

    let mut environment = experiment.environment(seed);
    environment.settings.end_loss = true;
    environment.recovery = environment.recovery.or_else(|| experiment.skipped_probes.clone());
    let healed = experiment.strategy.simulate(&environment, &mut NoopObserver, interrupted);
    let Some(later) = healed.rest else { return };

    run.asked = healed.asked;
    match &mut run.rest {
        Some(state) => state.progressed = later.progressed,
        None => _ = run.asked.progressed_in_trouble.get_or_insert(later.progressed),
    }
}

fn has_lasting_loss(environment: &Environment) -> bool {
    let overrides = environment.link_overrides.iter().map(|exception| &exception.link);
    let mut links = overrides.chain([&environment.network, &environment.client_network]);
    !environment.settings.end_loss && links.any(|link| !link.drop.is_zero())
}

fn lacks_liveness(run: &Run, environment: &Environment, expect: &Expectation) -> bool {
    let failures = unexpected_failures(run, environment.duration, Vec::new(), expect);
    failures.iter().any(|failure: &Finding| failure.kind == Kind::Liveness)
}
