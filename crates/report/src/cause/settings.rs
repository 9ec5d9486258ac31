//! Finds the settings of a cluster that act like permanent faults, such as message loss and clock offsets.

use anachron_environment::{Environment, Link};
use anachron_vocabulary::{NodeId, Ratio};

use super::CauseKind;
use super::chain::Chain;

/// A setting that a cause can cite.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Setting {
    Loss,
    Duplication,
    Reordering,
    ClockOffsets,
    ClockDrift,
}

pub(super) fn links(environment: &Environment) -> impl Iterator<Item = &Link> {
    let special = environment.link_overrides.iter().map(|special| &special.link);
    special.chain([&environment.network, &environment.client_network])
}

impl Setting {
    /// Returns the settings that an environment has.
    pub(super) fn all_in(environment: &Environment) -> Vec<Self> {
        let mut all =
            vec![Self::Loss, Self::Duplication, Self::Reordering, Self::ClockOffsets, Self::ClockDrift];
        all.retain(|setting| match setting {
            Self::Loss => links(environment).any(|link| !link.drop.is_zero()),
            Self::Duplication => links(environment).any(|link| !link.duplicate.is_zero()),
            Self::Reordering => links(environment).any(|link| !link.reorder.is_zero()),
            Self::ClockOffsets => environment.clocks.iter().any(|clock| clock.offset != 0),
            Self::ClockDrift => environment.clocks.iter().any(|clock| clock.drift_ppm != 0),
        });
        all
    }

    pub(super) fn remove_from(self, environment: &mut Environment) {
        let special = environment.link_overrides.iter_mut().map(|special| &mut special.link);
        let links = special.chain([&mut environment.network, &mut environment.client_network]);
        let clocks = environment.clocks.iter_mut();
        match self {
            Self::Loss => links.for_each(|link| link.drop = Ratio::ZERO),
            Self::Duplication => links.for_each(|link| link.duplicate = Ratio::ZERO),
            Self::Reordering => links.for_each(|link| link.reorder = Ratio::ZERO),
            Self::ClockOffsets => clocks.for_each(|clock| clock.offset = 0),
            Self::ClockDrift => clocks.for_each(|clock| clock.drift_ppm = 0),
        }
    }

    pub(super) fn kind(self) -> CauseKind {
        match self {
            Self::Loss => CauseKind::Loss,
            Self::Duplication => CauseKind::Duplication,
            Self::Reordering => CauseKind::Reordering,
            Self::ClockOffsets => CauseKind::ClockSkew,
            Self::ClockDrift => CauseKind::ClockDrift,
        }
    }
}

/// Returns the percentage of messages that are lost, if it is the same on every lossy link.
fn loss_percentage(environment: &Environment) -> Option<f64> {
    let mut rates = links(environment).map(|link| link.drop).filter(|rate| !rate.is_zero());
    let rate = rates.next().filter(|&first| rates.all(|other| other == first))?.to_string();
    let (numerator, denominator) = rate.split_once('/')?;
    Some((1e9 * numerator.parse::<f64>().ok()? / denominator.parse::<f64>().ok()?).round() / 1e7)
}

impl Chain<'_> {
    /// Returns the index of a setting among the [`Faults`](super::faults::Faults), if the run has it.
    pub(super) fn setting_index(&self, setting: Setting) -> Option<usize> {
        Some(self.trace.faults.len() + self.settings.iter().position(|&other| other == setting)?)
    }

    /// Returns the setting at an index of the [`Faults`](super::faults::Faults), or `None` for an injected fault.
    pub(super) fn setting(&self, index: usize) -> Option<Setting> {
        Some(self.settings[index.checked_sub(self.trace.faults.len())?])
    }

    /// Returns the indices of the settings that change a node's clock. An offset changes only the wall clock.
    pub(super) fn clock_settings(&self, node: NodeId, is_wall: bool) -> impl Iterator<Item = usize> {
        let clock = self.environment.and_then(|environment| environment.clocks.get(node.index()));
        let clock = clock.copied().unwrap_or_default();
        let offset = (is_wall && clock.offset != 0).then_some(Setting::ClockOffsets);
        let drift = (clock.drift_ppm != 0).then_some(Setting::ClockDrift);
        offset.into_iter().chain(drift).filter_map(|setting| self.setting_index(setting))
    }

    /// Returns a phrase such as `10% message loss`.
    pub(super) fn setting_name(&self, setting: Setting) -> String {
        match (setting, self.environment.and_then(loss_percentage)) {
            (Setting::Loss, Some(percentage)) => format!("{percentage}% message loss"),
            _ => format!("configured {}", setting.kind().noun()),
        }
    }
}
