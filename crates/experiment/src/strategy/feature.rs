//! The mechanisms of a strategy that act only if several options, operations and faults come together.
//!
//! Independent draws rarely produce such a combination, so some runs of `--chaos` draw one as a whole.

use anachron_scenario::{Model, Scenario};

use super::description::Description;
use super::draw::{Baseline, Preserve, Range, replace};
use super::prerequisites::{Need, Subject};
use crate::swarm::Rng;

/// The number of times that the options are drawn before a run goes without the feature.
const ATTEMPTS: usize = 8;

/// A combination of options, and what it needs in order to act. Changing a strategy's features changes the runs of `--chaos`.
pub(crate) struct FeatureDraw {
    /// The name under which a campaign counts the runs that have it.
    pub(crate) name: &'static str,
    pub(crate) options: &'static [(&'static str, Range)],
    /// The model whose operations it needs, if the mode's own do not suffice.
    pub(crate) model: Option<Model>,
    /// The numbers of keys to choose from, or none to keep the run's own. A slow mechanism acts only on a key that nobody writes for a
    /// while, and the next write to a key hides the loss of an earlier one.
    pub(crate) keys: &'static [usize],
    pub(crate) needs: &'static [Need],
}

impl FeatureDraw {
    pub(crate) const fn new(
        name: &'static str,
        options: &'static [(&'static str, Range)],
        needs: &'static [Need],
    ) -> Self {
        Self { name, options, model: None, keys: &[], needs }
    }

    pub(crate) const fn with_keys(self, keys: &'static [usize]) -> Self {
        Self { keys, ..self }
    }

    /// Returns whether a configuration has the feature, and its scenario has all that the feature needs.
    pub(crate) fn is_present(&self, subject: Subject<'_>) -> bool {
        let is_on = |(name, range): &(&str, Range)| match range {
            Range::OneOf(values) => subject.choice(name).is_some_and(|value| values.contains(&value)),
            Range::Number(low, high) => {
                subject.count(name).is_some_and(|count| (*low..=*high).contains(&(count as u64)))
            }
            Range::Unset => subject.option(name).is_none(),
            _ => subject.option(name).is_some(),
        };
        self.options.iter().all(is_on) && self.needs.iter().all(|need| need.is_met(subject))
    }

    /// Draws the feature's options for a scenario's only variant, except those named in `fixed`. It changes nothing if the result
    /// lacks the feature, or breaks a promise that the run checks.
    pub(crate) fn draw(
        &self,
        description: &'static Description,
        scenario: &mut Scenario,
        fixed: &[String],
        preserve: Preserve,
        rng: &mut Rng,
    ) {
        let (mut variant, baseline) = Baseline::new(description, scenario, preserve);
        for _ in 0..ATTEMPTS {
            for (name, range) in
                self.options.iter().filter(|(name, _)| !fixed.iter().any(|option| option == name))
            {
                replace(&mut variant, name, range.sample(&scenario.cluster.nodes, rng));
            }
            let drawn = Subject { description, scenario, variant: &variant };
            if self.is_present(drawn) && baseline.accepts(drawn) {
                scenario.variants[0].strategy.options = variant.strategy.options;
                return;
            }
        }
    }
}
