//! Random choices that use only integer arithmetic, and are therefore the same on every platform.

use anachron_node::Random;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

/// The protocol timeout for which the durations in the generator's code are written. These *nominal* durations
/// are multiplied by the ratio of the strategy's own timeout to this value.
pub const NOMINAL_TIMEOUT: VirtualDuration = VirtualDuration::millis(200);

/// The independent random streams of one seed.
#[derive(Clone, Copy)]
pub enum Stream {
    /// The cluster, the length of the run and the clients.
    Scenario,
    /// The latencies and clock rates.
    Environment,
    /// The fault schedule.
    Faults,
    /// The operations and keys of the full generator.
    Workload,
    /// The faults that the full generator adds.
    Restarts,
    /// What a chaos run tests, and its periods without faults.
    Theme,
    /// The kinds and the time scale of its faults.
    Limits,
    /// The values that its clients use.
    Clients,
    /// The options of its strategy.
    Options,
    /// The faults and commands under which it must stay live.
    Liveness,
    /// The pace of the faults whose kinds the user has named.
    Given,
    /// Whether it is an ambush.
    Ambush,
    /// The feature of the strategy that an ambush exercises.
    Feature,
    /// Whether it stays as its faults and commands have left it: with an abrupt end, or without its removed members.
    Unrepaired,
    /// The drill that accompanies it.
    Drill,
    /// Whether the faults that the user has named keep their own pace.
    Pace,
}

/// A random stream whose durations are whole microseconds, which keeps scenario files readable.
pub struct Rng {
    random: Random,
    timeout: VirtualDuration,
}

impl Rng {
    /// Creates a stream that scales durations by `timeout / NOMINAL_TIMEOUT`.
    pub fn new(seed: u64, stream: Stream, timeout: VirtualDuration) -> Self {
        // The top byte distinguishes these streams from the simulator's.
        Self { random: Random::new(seed, 0x73 << 56 | stream as u64), timeout }
    }

    /// Creates a stream that does not scale durations.
    pub fn unscaled(seed: u64, stream: Stream) -> Self {
        Self::new(seed, stream, NOMINAL_TIMEOUT)
    }

    /// Returns a uniformly random index below `length`.
    pub fn index(&mut self, length: usize) -> usize {
        usize::try_from(self.random.below(length as u64)).expect("an index below `length` fits in usize")
    }

    /// Returns one of the first `count` nodes.
    pub fn node(&mut self, count: u16) -> NodeId {
        NodeId::from_index(self.index(count.into()))
    }

    /// Returns true with a probability of `percent` / 100.
    pub fn percent(&mut self, percent: u64) -> bool {
        self.random.below(100) < percent
    }

    /// Returns one of the items, each with equal probability.
    pub fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.index(items.len())].clone()
    }

    /// Returns one of the values, each of which is listed with its weight.
    pub fn choose<T: Copy>(&mut self, choices: &[(T, u64)]) -> T {
        let mut remaining = self.random.below(choices.iter().map(|&(_, weight)| weight).sum());
        let is_chosen =
            |choice: &&(T, u64)| remaining.checked_sub(choice.1).map(|rest| remaining = rest).is_none();
        choices.iter().find(is_chosen).expect("the sample is less than the total weight").0
    }

    /// Chooses a number of milliseconds like [`choose`](Self::choose), multiplies it by a random factor between
    /// 2/3 and 3/2, and scales the result.
    pub fn choose_millis(&mut self, choices: &[(u64, u64)]) -> VirtualDuration {
        let micros = self.choose(choices) * 1_000;
        let micros = micros * 2 / 3 + self.random.below(micros * 5 / 6 + 1);
        self.scale(micros)
    }

    /// Puts the items in a random order.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for last in (1..items.len()).rev() {
            items.swap(last, self.index(last + 1));
        }
    }

    /// Returns a number in `low..=high`, sampled so that each octave (`low..2 * low`, `2 * low..4 * low`, …)
    /// is equally likely. If `high` cuts the last octave short, that octave is proportionally less likely.
    pub fn log_uniform(&mut self, low: u64, high: u64) -> u64 {
        let low = low.max(1);
        let octaves = u64::from((high.max(low) / low).ilog2()) + 1;
        loop {
            let start = low << self.random.below(octaves);
            let value = start + self.random.below(start);
            if value <= high.max(low) {
                return value;
            }
        }
    }

    /// Converts a nominal duration in microseconds, which assumes a timeout of [`NOMINAL_TIMEOUT`], to the
    /// corresponding duration for this stream's timeout.
    fn scale(&self, micros: u64) -> VirtualDuration {
        VirtualDuration::micros((micros * (self.timeout.0 / 1_000) / (NOMINAL_TIMEOUT.0 / 1_000)).max(1))
    }

    /// Returns a log-uniform duration between two nominal numbers of milliseconds. A lower bound of zero is
    /// treated as 0.1 ms.
    pub fn millis(&mut self, low: u64, high: u64) -> VirtualDuration {
        let micros = self.log_uniform((low * 1_000).max(100), high * 1_000);
        self.scale(micros)
    }

    /// Returns a uniform duration from zero to `max`.
    pub fn up_to(&mut self, max: VirtualDuration) -> VirtualDuration {
        VirtualDuration::micros(self.random.below(max.0 / 1_000 + 1))
    }

    /// Returns a positive duration from a quarter of `mean` to seven quarters of it.
    pub fn around(&mut self, mean: VirtualDuration) -> VirtualDuration {
        VirtualDuration::micros(mean.0 / 4_000 + 1) + self.up_to(VirtualDuration(mean.0 / 2 * 3))
    }

    /// Returns `time` itself or, half of the time, a nearby time.
    pub fn near(&mut self, time: VirtualTime) -> VirtualTime {
        if self.percent(50) {
            return time;
        }
        let later = time + self.millis(0, 20);
        VirtualTime(later.0.saturating_sub(self.millis(0, 20).0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_uniform_covers_each_octave_equally() {
        let mut rng = Rng::unscaled(1, Stream::Faults);
        let mut counts = [0; 4];
        for _ in 0..4_000 {
            counts[(rng.log_uniform(10, 159) / 10).ilog2() as usize] += 1;
        }
        assert!(counts.iter().all(|count| (900..1_100).contains(count)), "{counts:?}");
        assert_eq!(rng.log_uniform(5, 5), 5);
    }

    #[test]
    fn durations_are_proportional_to_the_timeout() {
        let sample = |timeout| Rng::new(1, Stream::Faults, VirtualDuration::millis(timeout)).millis(1, 100);
        assert_eq!(sample(2_000), sample(200).saturating_mul(10));
    }
}
