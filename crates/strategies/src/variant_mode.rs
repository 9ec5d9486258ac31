//! Selects the mode of a variant, which gives a search its cluster, its clients and its fault model.
//!
//! A described strategy derives its guarantees from its options, so the mode is only where a search starts. For any other strategy,
//! the modes are all that is known.

use std::cmp::Reverse;

use anachron_scenario::{Change, Scenario, Strategy, Variant};
use serde_json::Value as Json;

use super::mode;
use super::mode::Clocks;
use super::{Declared, Mode, Purpose, StrategyEntry};

/// The number of nodes for which a mode's choices are read. Only its numbers depend on that.
const ANY_SIZE: u16 = 3;

impl StrategyEntry {
    /// Returns the modes that a variant may be running: those that make no other choice between named alternatives.
    pub fn possible_modes(&self, strategy: &Strategy) -> Vec<&'static Mode> {
        let is_possible = |mode: &&Mode| {
            self.choices(mode).into_iter().all(|(name, value)| self.value(strategy, name) == Some(value))
        };
        self.campaign_modes().iter().filter(is_possible).collect()
    }

    /// Returns the mode of a variant, with the assumptions about clocks and retries that its own options make.
    pub fn mode_of(&self, declared: Declared, scenario: &Scenario, variant: &Variant) -> Mode {
        let mut mode = *self
            .described_mode(declared, scenario, variant)
            .or_else(|| self.most_specific_mode(scenario, &variant.strategy))
            .unwrap_or(&self.campaign_modes()[0]);

        if let Clocks::DriftWithin(ppm) = &mut mode.clocks
            && let Some(option) = declared.option_for(Purpose::ClockDriftBound)
            && let Some(bound) = self.value(&variant.strategy, option)
        {
            *ppm = serde_json::from_value(bound).unwrap_or(0);
        }
        Mode { retries: declared.narrow(mode, scenario, variant).retries, ..mode }
    }

    /// Returns the options for which a variant chooses another alternative than a mode.
    pub fn other_choices(&self, mode: &Mode, strategy: &Strategy) -> Vec<&'static str> {
        let own = mode::options(mode, ANY_SIZE);
        let mut names: Vec<&str> = self.options.iter().map(|option| option.name).collect();
        names.retain(|name| {
            let usual = own.get(name).cloned().or_else(|| self.default_value(name));
            self.is_choice(name) && self.value(strategy, name) != usual
        });
        names
    }

    /// Returns an option's default, as it would be written for `--set`.
    pub fn default_value(&self, option: &str) -> Option<Json> {
        self.options.iter().find(|doc| doc.name == option).map(|doc| Change::new("", doc.default).value)
    }

    pub(super) fn value(&self, strategy: &Strategy, option: &str) -> Option<Json> {
        strategy.options.get(option).cloned().or_else(|| self.default_value(option))
    }

    /// Returns the choices between named alternatives that a mode spells out.
    fn choices(&self, mode: &Mode) -> Vec<(&'static str, Json)> {
        let options = mode::options(mode, ANY_SIZE);
        let names = self.options.iter().map(|option| option.name).filter(|name| self.is_choice(name));
        names.filter_map(|name| Some((name, options.get(name)?.clone()))).collect()
    }

    /// Returns this entry's copy of the mode that the description names.
    fn described_mode(
        &self,
        declared: Declared,
        scenario: &Scenario,
        variant: &Variant,
    ) -> Option<&'static Mode> {
        let subject = declared.subject(scenario, variant)?;
        let name = subject.description.base_mode?(subject);
        let described = subject.description.entry.modes.iter().find(|mode| mode.name == name)?;
        self.campaign_modes().iter().find(|mode| mode.options == described.options)
    }

    /// Returns the possible mode that accounts for the most of a variant's choices, and then of its other options.
    fn most_specific_mode(&self, scenario: &Scenario, strategy: &Strategy) -> Option<&'static Mode> {
        self.possible_modes(strategy).into_iter().min_by_key(|mode| {
            let servers = scenario.cluster.nodes.len().saturating_sub(mode.cluster.names(0).len()).max(1);
            let own = mode::options(mode, u16::try_from(servers).unwrap_or(u16::MAX));
            let shared = self.options.iter().filter(|option| {
                let usual = own.get(option.name).cloned().or_else(|| self.default_value(option.name));
                self.value(strategy, option.name) == usual
            });
            (self.other_choices(mode, strategy).len(), Reverse(shared.count()))
        })
    }
}
