//! Simulates a scenario while it is being drawn, so that its faults can be aimed at what the nodes do.

use std::sync::atomic::AtomicBool;

use anachron_scenario::Checks;
use anachron_sim::{AmbushLimits, ScheduledFault};
use anachron_trace::Observer;
use anachron_vocabulary::VirtualTime;

use super::{Chaos, Draft};
use crate::run::storm_limit;

impl Chaos<'_> {
    /// Simulates a draft until the end of its faults, and returns those that the `ambush` has added. The result is `None` if the
    /// strategy rejects the scenario, which it then does again for the run itself.
    pub(super) fn rehearse(
        &self,
        draft: &mut Draft,
        seed: u64,
        ambush: Option<AmbushLimits>,
        observer: &mut dyn Observer,
    ) -> Option<Vec<ScheduledFault>> {
        let scenario = &mut draft.scenario;
        scenario.simulation.wait_for_leader = Some(false);
        // The user's settings have replaced the template's checks. Without any, the rehearsal would derive them from the
        // template's ID, which costs more than the run.
        scenario.checks.get_or_insert_with(|| Checks::of_mode(self.full.mode.name, None, Vec::new()));

        let experiment = (self.prepare)(scenario, &scenario.variants[0]).ok()?;
        let mut environment = experiment.environment(seed);
        environment.step_limit = environment.step_limit.min(storm_limit(&environment));
        environment.duration = draft.window.end.since(VirtualTime::ZERO);
        environment.recovery = None;
        environment.settings.check_obligations = false;
        environment.settings.ambush = ambush;

        let run = experiment.strategy.simulate(&environment, observer, &AtomicBool::new(false));
        Some(run.settled_faults?.split_off(environment.faults.len()))
    }
}
