//! The versions of the chaos generator. Replay commands and saved sweeps name one, so a released row never changes.

use super::Theme;
use crate::campaign::Generator;

/// The settings in which the versions differ.
pub(in crate::campaign) struct Version {
    pub(super) generator: Generator,
    pub(super) number: u32,
    /// The themes and their weights.
    pub(super) themes: &'static [(Theme, u64)],
    /// Whether runs follow the strategy's declarations, its trial and the assumptions of each theme. Otherwise, only a built-in
    /// strategy gets themes, and only if the user has named nothing but its size and simple options.
    pub(in crate::campaign) adapts: bool,
    /// Whether about half of the runs are ambushes, and some of the others keep the members that their operator has left. The
    /// patient clients of a weak built-in strategy then also wait without retries.
    pub(super) has_ambushes: bool,
    /// Whether the operator promotes a node under the manual failover of a described strategy.
    pub(super) promotes_standby: bool,
}

const FIRST: Version = Version {
    generator: Generator::Chaos1,
    number: 1,
    themes: &[
        (Theme::Faults, 62),
        (Theme::NoFaults, 2),
        (Theme::Echoes, 5),
        (Theme::Takeover, 5),
        (Theme::PatientClients, 6),
        (Theme::BareQuorum, 12),
        (Theme::FlakyFollower, 3),
        (Theme::SlowRecovery, 3),
        (Theme::Reconfiguration, 2),
    ],
    adapts: false,
    has_ambushes: false,
    promotes_standby: false,
};

const SECOND: Version = Version {
    generator: Generator::Chaos2,
    number: 2,
    themes: &[
        (Theme::Faults, 45),
        (Theme::NoFaults, 2),
        (Theme::Echoes, 5),
        (Theme::Takeover, 5),
        (Theme::PatientClients, 4),
        (Theme::BareQuorum, 10),
        (Theme::FlakyFollower, 3),
        (Theme::SlowRecovery, 2),
        (Theme::Reconfiguration, 2),
        (Theme::Succession, 6),
        (Theme::InterruptedChange, 5),
        (Theme::Amnesia, 10),
        (Theme::Classic, 5),
    ],
    adapts: true,
    has_ambushes: false,
    promotes_standby: false,
};

const CURRENT: Version = Version {
    generator: Generator::Chaos,
    number: super::CHAOS_VERSION,
    has_ambushes: true,
    promotes_standby: true,
    ..SECOND
};

impl Version {
    pub(in crate::campaign) fn of(generator: Generator) -> &'static Self {
        match generator {
            Generator::Chaos1 => &FIRST,
            Generator::Chaos2 => &SECOND,
            _ => &CURRENT,
        }
    }
}
