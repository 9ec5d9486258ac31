//! Tunes the parameters of some short swarm runs for a particular kind of bug.
//!
//! Parameters that are sampled independently rarely suit each other. For example, a very short run tests something only if its
//! clients are busy and its faults are frequent. A focus selects such a combination.

use anachron_strategies::rng::Rng;
use anachron_vocabulary::VirtualDuration;

use crate::swarm::{Kind, Swarm};

/// The faults that disturb an election, or make a node forget its part in one.
const ELECTION_FAULTS: [Kind; 9] = [
    Kind::Partition,
    Kind::Cut,
    Kind::SlowLink,
    Kind::Duplicates,
    Kind::Restart,
    Kind::RestartInFlight,
    Kind::CrashSyncing,
    Kind::Promote,
    Kind::PromoteRepeatedly,
];

/// The kind of bug that a run is aimed at.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Focus {
    /// Any bug.
    None,
    /// Bugs that need no failover: a run of about one election timeout, with busy clients and brief, frequent faults.
    Burst,
    /// Bugs in elections and recovery: many rounds, each with its own partition and leader.
    Elections,
}

impl Focus {
    /// Samples the length of a short run.
    pub(super) fn sample_duration(self, rng: &mut Rng) -> VirtualDuration {
        match self {
            Self::None => rng.choose_millis(&[(400, 10), (750, 35), (1_400, 42), (2_500, 13)]),
            Self::Burst => rng.choose_millis(&[(200, 55), (400, 45)]),
            Self::Elections => rng.choose_millis(&[(400, 10), (750, 65), (1_400, 25)]),
        }
    }

    /// Samples the mean time between a client's operations.
    pub(super) fn sample_think_time(self, rng: &mut Rng) -> VirtualDuration {
        match self {
            Self::Burst => rng.choose_millis(&[(4, 50), (12, 50)]),
            Self::None | Self::Elections => rng.choose_millis(&[(12, 15), (35, 55), (90, 22), (220, 8)]),
        }
    }

    /// Samples the clients' timeout, as a percentage of their timeout in a long run.
    pub(super) fn sample_timeout_percent(self, rng: &mut Rng) -> u64 {
        match self {
            Self::Burst => rng.choose(&[(10, 75), (25, 25)]),
            Self::None | Self::Elections => rng.choose(&[(10, 23), (25, 19), (50, 30), (100, 28)]),
        }
    }

    /// Adjusts the kinds and the time scale of a run's faults.
    pub(super) fn apply(self, swarm: &mut Swarm, rng: &mut Rng) {
        match self {
            Self::None => {}
            Self::Burst => swarm.timeout = rng.choose_millis(&[(25, 40), (60, 60)]),
            Self::Elections => {
                swarm.kinds.retain(|kind| ELECTION_FAULTS.contains(kind));
                swarm.uses_rounds = true;
                // Shorten the time scale only if nodes can be promoted. Otherwise a round must be long enough
                // for an election timeout.
                if swarm.kinds.contains(&Kind::Promote) {
                    swarm.timeout = rng.choose_millis(&[(60, 45), (120, 35), (200, 20)]);
                }
            }
        }
    }
}
