//! The mechanisms of a strategy that act only if several options, operations and faults come together.
//!
//! Independent draws rarely produce such a combination, so some runs of `--chaos` draw one as a whole.

use anachron_scenario::{Model, Scenario};

use super::description::Description;
use super::draw::{Baseline, Preserve, Range, replace};
use super::prerequisites::{Need, Subject};
use crate::rng::Rng;

/// The number of times that the options are drawn before a run goes without the feature.
const ATTEMPTS: usize = 8;

/// A combination of options, and what it needs in order to act. Changing a strategy's features changes the runs of `--chaos`.
#[allow(missing_docs)] // the names document the fields
pub struct FeatureDraw {
    pub name: &'static str,
    options: &'static [(&'static str, Range)],
    pub model: Option<Model>,
    pub keys: &'static [usize],
    needs: &'static [Need],
}

impl FeatureDraw {
    /// Creates a feature. A search counts the runs that have it under its name.
    pub const fn new(
        name: &'static str,
        options: &'static [(&'static str, Range)],
        needs: &'static [Need],
    ) -> Self {
        Self { name, options, model: None, keys: &[], needs }
    }

    /// Sets the numbers of keys to choose from. A slow mechanism acts only on a key that nobody writes for a while, and the next
    /// write to a key hides the loss of an earlier one.
    #[must_use]
    pub const fn with_keys(self, keys: &'static [usize]) -> Self {
        Self { keys, ..self }
    }

    /// Sets the model whose operations the feature needs, and the numbers of keys to choose from.
    #[must_use]
    pub const fn with_model(self, model: Model, keys: &'static [usize]) -> Self {
        Self { model: Some(model), keys, ..self }
    }

    /// Returns whether a configuration has the feature, and its scenario has all that the feature needs.
    pub fn is_present(&self, subject: Subject<'_>) -> bool {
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
    pub fn draw(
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
