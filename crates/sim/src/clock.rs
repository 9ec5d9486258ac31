//! A node's clocks: a monotonic clock that can drift and freeze, and a wall clock that can also jump.

use std::cell::Cell;

use anachron_environment::Magnitude;
use anachron_node::Random;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::Environment;

const MILLION: u32 = 1_000_000;

/// The monotonic and wall clocks of one node, as linear functions of true time since the last rate change.
#[derive(Clone, Debug)]
pub(crate) struct Clock {
    /// The true time of the last rate change or boot.
    anchor: VirtualTime,
    /// The monotonic reading at `anchor`.
    anchor_local: VirtualTime,
    /// Local microseconds per true second: one million plus the drift, or zero while frozen.
    rate: u32,
    /// The rate when the clock is not frozen.
    running_rate: u32,
    /// The wall clock minus the monotonic one, in nanoseconds.
    wall_offset: i64,
}

impl Clock {
    /// Creates a clock whose wall time is `offset` nanoseconds ahead of true time and which drifts by
    /// `drift_ppm` parts per million.
    pub(crate) fn new(offset: i64, drift_ppm: i32) -> Self {
        let rate = rate(drift_ppm);
        let anchor = VirtualTime::ZERO;
        Self { anchor, anchor_local: anchor, rate, running_rate: rate, wall_offset: offset }
    }

    /// Resets the monotonic clock to `reading` when the node boots. The wall clock is unaffected.
    pub(crate) fn boot(&mut self, now: VirtualTime, reading: VirtualTime) {
        let before = self.local(now);
        self.wall_offset =
            self.wall_offset.saturating_add_unsigned(before.0).saturating_sub_unsigned(reading.0);
        (self.anchor, self.anchor_local) = (now, reading);
    }

    /// Returns the monotonic reading at true time `now`.
    #[inline]
    pub(crate) fn local(&self, now: VirtualTime) -> VirtualTime {
        if self.rate == MILLION {
            return self.anchor_local + now.since(self.anchor);
        }
        self.local_scaled(now)
    }

    #[inline(never)]
    fn local_scaled(&self, now: VirtualTime) -> VirtualTime {
        let elapsed = u128::from(now.since(self.anchor).0) * u128::from(self.rate) / u128::from(MILLION);
        self.anchor_local + VirtualDuration(u64::try_from(elapsed).unwrap_or(u64::MAX))
    }

    /// Returns the wall-clock time that corresponds to the monotonic reading `local`.
    #[inline]
    pub(crate) fn wall(&self, local: VirtualTime) -> i64 {
        i64::try_from(local.0).unwrap_or(i64::MAX).saturating_add(self.wall_offset)
    }

    /// Returns the earliest true time at which the monotonic clock reaches `local`, or `None` if the clock is
    /// frozen before that reading.
    #[inline]
    pub(crate) fn true_time_of(&self, local: VirtualTime) -> Option<VirtualTime> {
        let ahead = local.since(self.anchor_local);
        if self.rate == MILLION { Some(self.anchor + ahead) } else { self.true_time_scaled(ahead) }
    }

    /// Slow path of `true_time_of`, for the reading `anchor_local + ahead`.
    #[inline(never)]
    fn true_time_scaled(&self, ahead: VirtualDuration) -> Option<VirtualTime> {
        if ahead == VirtualDuration::ZERO {
            return Some(self.anchor);
        }
        if self.rate == 0 {
            return None;
        }
        let elapsed = (u128::from(ahead.0) * u128::from(MILLION)).div_ceil(u128::from(self.rate));
        Some(self.anchor + VirtualDuration(u64::try_from(elapsed).unwrap_or(u64::MAX)))
    }

    fn set_rate(&mut self, now: VirtualTime, rate: u32) {
        self.anchor_local = self.local(now);
        self.anchor = now;
        self.rate = rate;
    }

    /// Advances both clocks as if `elapsed` had passed, although true time has not.
    pub(crate) fn advance(&mut self, elapsed: VirtualDuration) {
        self.anchor_local = self.local(self.anchor + elapsed);
    }

    /// Steps the wall clock. The monotonic clock is unaffected.
    pub(crate) fn step_wall(&mut self, by: i64) {
        self.wall_offset = self.wall_offset.saturating_add(by);
    }

    /// Sets the drift. On a frozen clock, it takes effect when the clock resumes.
    pub(crate) fn set_drift(&mut self, now: VirtualTime, drift_ppm: i32) {
        self.running_rate = rate(drift_ppm);
        if self.rate != 0 {
            self.set_rate(now, self.running_rate);
        }
    }

    /// Stops both clocks.
    pub(crate) fn freeze(&mut self, now: VirtualTime) {
        self.set_rate(now, 0);
    }

    /// Resumes both clocks from where they stopped.
    pub(crate) fn thaw(&mut self, now: VirtualTime) {
        self.set_rate(now, self.running_rate);
    }
}

/// Samples a node's monotonic reading at boot, up to 2^53 ns (104 days). The distribution is roughly
/// log-uniform, so a restart moves the clock backwards about as often as forwards.
pub(crate) fn sample_boot_reading(random: &mut Random) -> VirtualTime {
    let bits = 1 + random.below(53);
    VirtualTime(random.below(1 << bits))
}

/// Converts a drift to a rate in local microseconds per true second. The result is at least 1.
fn rate(drift_ppm: i32) -> u32 {
    u32::try_from((1_000_000_i64 + i64::from(drift_ppm)).max(1)).expect("the rate fits in 32 bits")
}

/// Returns the true time in which the fastest clock of a run may advance by `duration`, rounded down.
pub(crate) fn on_fastest_clock(duration: VirtualDuration, env: &Environment) -> VirtualDuration {
    let fastest = Cell::new(env.clocks.iter().map(|clock| clock.drift_ppm).max().unwrap_or(0));
    for scheduled in &env.faults {
        // No part matches, so this visits them all, including those that depend on the leader.
        scheduled.fault.any_part(&|part| {
            if let Some(Magnitude::Drift(ppm)) = part.magnitude() {
                fastest.set(fastest.get().max(ppm));
            }
            false
        });
    }

    // Dividing first rounds down to whole milliseconds, which leaves room for the clocks' own rounding.
    let rate_ppm = 1_000_000 + u64::try_from(fastest.get()).unwrap_or(0);
    VirtualDuration(duration.0 / rate_ppm * 1_000_000)
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(nanos: u64) -> VirtualTime {
        VirtualTime(nanos)
    }

    #[test]
    fn fast_clock_runs_ahead() {
        let clock = Clock::new(0, 100_000);
        assert_eq!(clock.local(at(1_000)), at(1_100));
        assert_eq!(clock.true_time_of(at(1_100)), Some(at(1_000)));
    }

    #[test]
    fn true_time_of_returns_earliest_time() {
        for drift in [-300_000, -7, 0, 13, 250_000] {
            let clock = Clock::new(0, drift);
            for local in (0..10_000).step_by(37) {
                let true_time = clock.true_time_of(at(local)).expect("the clock runs");
                assert!(clock.local(true_time) >= at(local), "drift {drift}, local {local}");
                assert!(
                    true_time.0 == 0 || clock.local(at(true_time.0 - 1)) < at(local),
                    "drift {drift}, local {local}"
                );
            }
        }
    }

    #[test]
    fn step_moves_only_wall_clock() {
        let mut clock = Clock::new(5, 0);
        clock.step_wall(-25);
        assert_eq!(clock.wall(clock.local(at(100))), 80);
        assert_eq!(clock.local(at(100)), at(100));
    }

    #[test]
    fn boot_resets_only_monotonic_clock() {
        let mut clock = Clock::new(5, 100_000);
        clock.boot(at(1_000), at(7));
        assert_eq!((clock.local(at(1_000)), clock.local(at(2_000))), (at(7), at(1_107)));
        assert_eq!(clock.wall(clock.local(at(1_000))), 1_105);
        assert_eq!(clock.true_time_of(at(1_107)), Some(at(2_000)));
        // A frozen clock stays frozen at the new reading.
        clock.freeze(at(2_000));
        clock.boot(at(3_000), at(1 << 40));
        assert_eq!(clock.local(at(9_000)), at(1 << 40));
    }

    #[test]
    fn boot_readings_span_many_magnitudes() {
        let mut random = Random::new(1, 1);
        let readings: Vec<u64> = (0..1_000).map(|_| sample_boot_reading(&mut random).0).collect();
        let under_a_second = readings.iter().filter(|&&reading| reading < 1_000_000_000).count();
        assert!((450..650).contains(&under_a_second), "{under_a_second}");
        assert!(readings.iter().any(|&reading| reading > 1_000_000_000_000_000));
    }

    #[test]
    fn frozen_clock_stops_and_resumes() {
        let mut clock = Clock::new(0, 0);
        clock.freeze(at(100));
        assert_eq!(clock.local(at(500)), at(100));
        assert_eq!(clock.true_time_of(at(101)), None);
        clock.set_drift(at(200), 1_000_000);
        clock.thaw(at(500));
        assert_eq!(clock.local(at(600)), at(300));
        assert_eq!(clock.true_time_of(at(300)), Some(at(600)));
    }
}
