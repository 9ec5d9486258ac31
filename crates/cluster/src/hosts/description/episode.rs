//! The faults that led up to an event, which a branch can repeat to cause that event again in another state.

use anachron_vocabulary::{VirtualDuration, VirtualTime};

use super::plan::PlannedFault;
use crate::hosts::Effect;

/// The number of different times at which an episode's faults may start.
const MAX_STARTS: usize = 4;

/// A few faults, whose times are relative to the start of the first.
pub(crate) struct Episode {
    pub(super) faults: Vec<PlannedFault>,
}

impl Episode {
    /// Returns the last faults that were in effect within `window` before an event, without their parts from before that window.
    /// `faults` are in the order of their starts.
    pub(super) fn before(
        faults: &[PlannedFault],
        event: VirtualTime,
        window: VirtualDuration,
    ) -> Option<Self> {
        let earliest = VirtualTime(event.0.saturating_sub(window.0));
        let is_cause = |PlannedFault { scheduled, effect }: &&PlannedFault| {
            // The hosts that may be corrupted depend on the seed, and the other two effects last for a whole run.
            !matches!(effect, Some(Effect::Corrupt { .. } | Effect::Stall(_) | Effect::ShortSends))
                && scheduled.at <= event
                && scheduled.until.unwrap_or(scheduled.at) > earliest
        };
        let causes: Vec<&PlannedFault> = faults.iter().filter(is_cause).collect();
        let groups = causes.chunk_by(|left, right| left.scheduled.at == right.scheduled.at);
        let first = groups.rev().take(MAX_STARTS).last()?[0].scheduled.at;
        let relative = |time: VirtualTime| VirtualTime(time.0.saturating_sub(first.max(earliest).0));
        let mut faults: Vec<PlannedFault> =
            causes.into_iter().filter(|fault| fault.scheduled.at >= first).cloned().collect();
        for PlannedFault { scheduled, .. } in &mut faults {
            (scheduled.at, scheduled.until) = (relative(scheduled.at), scheduled.until.map(relative));
        }
        Some(Self { faults })
    }
}

#[cfg(test)]
mod tests {
    use anachron_vocabulary::NodeId;

    use super::*;
    use crate::hosts::Damage;

    #[test]
    fn an_episode_has_the_recent_faults_with_their_timing() {
        let time = |millis| VirtualTime(VirtualDuration::millis(millis).0);
        let fault = |effect, span: [u64; 2]| PlannedFault::new(effect, &[NodeId(0)], span.map(time));
        let corruption = Effect::Corrupt { damage: Damage::BitFlip, file: String::new(), choice: 0 };
        let faults = [
            fault(Effect::Stop, [0, 3_000]),
            fault(Effect::Stop, [3_000, 4_200]),
            fault(corruption, [4_300, 4_400]),
            fault(Effect::Stop, [4_500, 6_000]),
            fault(Effect::Stop, [7_000, 8_000]),
        ];
        let before = |event| Episode::before(&faults, time(event), VirtualDuration::secs(1));
        let episode = before(5_000).unwrap();
        assert_eq!(episode.faults, [fault(Effect::Stop, [0, 200]), fault(Effect::Stop, [500, 2_000])]);
        assert!(before(9_000).is_none());

        let power_failure = vec![fault(Effect::Stop, [0, 100]); MAX_STARTS + 1];
        let episode = Episode::before(&power_failure, time(200), VirtualDuration::secs(1)).unwrap();
        assert_eq!(episode.faults, power_failure);
    }
}
