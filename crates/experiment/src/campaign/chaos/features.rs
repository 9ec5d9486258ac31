//! Gives some ambushes a [`FeatureDraw`] of the strategy, with the options and the operations that it needs.

use anachron_scenario::{Model, Scenario};
use anachron_sim::{ClientPlan, Workload};
use anachron_strategies::feature::FeatureDraw;
use anachron_strategies::rng::{Rng, Stream};

use super::{Chaos, Draft, Given, Theme};
use crate::campaign::workload::Operations;

/// The share of ambushes that have a feature, if the strategy lists any.
const FEATURE_PERCENT: u64 = 60;

/// The number of runs that are drawn to find out whether a feature is possible.
const TRIAL_DRAFTS: u64 = 8;

impl Chaos<'_> {
    pub(super) fn sample_feature(&self, seed: u64, theme: Theme) -> Option<&'static FeatureDraw> {
        let rng = &mut Rng::unscaled(seed, Stream::Feature);
        let features = self.features();
        (theme == Theme::Ambush && !features.is_empty() && rng.percent(FEATURE_PERCENT))
            .then(|| rng.pick(features))
    }

    /// Returns the features that the mode and the user's values allow.
    fn features(&self) -> &[&'static FeatureDraw] {
        self.full.cache.features.get_or_init(|| {
            let Some(description) = self.full.declared.protocol.filter(|_| self.allows_ambush()) else {
                return Vec::new();
            };
            description.features.iter().filter(|feature| self.is_possible(feature)).collect()
        })
    }

    fn is_possible(&self, feature: &FeatureDraw) -> bool {
        if feature.model.is_some() && self.given.is_some_and(Given::fixes_data) {
            return false;
        }
        (0..TRIAL_DRAFTS).any(|seed| {
            let draft =
                self.compose(seed, Theme::Ambush, Some(feature), &mut Rng::unscaled(seed, Stream::Theme));
            self.has_feature(&draft.scenario, feature)
        })
    }

    fn has_feature(&self, scenario: &Scenario, feature: &FeatureDraw) -> bool {
        let subject = self.full.declared.subject(scenario, &scenario.variants[0]);
        subject.is_some_and(|subject| feature.is_present(subject))
    }

    /// Returns the name of each possible feature, and whether a scenario has it.
    pub(super) fn feature_states(&self, scenario: &Scenario) -> Vec<(&'static str, bool)> {
        self.features().iter().map(|feature| (feature.name, self.has_feature(scenario, feature))).collect()
    }

    /// Gives the clients the operations and the keys that a feature needs.
    pub(super) fn add_operations(&self, draft: &mut Draft, feature: &FeatureDraw) {
        let is_generated = |client: &ClientPlan| matches!(client.workload, Workload::Generated(_));
        // A run starts with sets only if its configuration stores nothing else.
        let is_free = draft.scenario.model != Model::Set && draft.scenario.clients.iter().all(is_generated);
        if is_free && !feature.keys.is_empty() && !self.given.is_some_and(Given::fixes_data) {
            let rng = &mut draft.rng(Stream::Workload);
            let (model, keys) = (feature.model.unwrap_or(draft.scenario.model), rng.pick(feature.keys));
            Operations::Of(model).assign(&mut draft.scenario, keys, rng);
        }
    }
}
