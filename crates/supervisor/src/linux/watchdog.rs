//! Detects a program that keeps computing, even if it makes system calls in between.

use std::time::{Duration, Instant};

use crate::linux::proc::total_cpu_ticks;
use crate::linux::threads::Process;
use crate::{CPU_LIMIT_SECS, Clocks, STALL_LIMIT_SECS};

/// The real time between samples of the CPU time. Most busy periods end before the first sample.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(250);

/// The length of a tick, the unit in which `/proc` reports CPU time.
const TICK_NS: u64 = 10_000_000;

/// Measures the CPU time of a busy period, which lasts until every thread blocks without busy-waiting.
pub(crate) struct Watchdog {
    next_sample: Instant,
    /// The virtual time at which the period started.
    start: u64,
    /// The CPU ticks at the period's first sample.
    initial_ticks: Option<u64>,
    limit_secs: u64,
}

impl Watchdog {
    /// Returns a watchdog with a generous limit, because a runtime may compile the program at startup.
    pub(crate) fn new(now: Clocks) -> Self {
        let next_sample = Instant::now() + SAMPLE_INTERVAL;
        Self { next_sample, start: now.monotonic, initial_ticks: None, limit_secs: STALL_LIMIT_SECS }
    }

    /// Lowers the limit to [`CPU_LIMIT_SECS`]. The period may continue, as when the JVM busy-waits, but the CPU time of
    /// the startup does not count against the lower limit.
    pub(crate) fn end_startup(&mut self) {
        if self.limit_secs != CPU_LIMIT_SECS {
            (self.limit_secs, self.initial_ticks) = (CPU_LIMIT_SECS, None);
        }
    }

    /// Starts a new busy period.
    pub(crate) fn reset(&mut self, now: Clocks) {
        *self = Self { limit_secs: self.limit_secs, ..Self::new(now) };
    }

    /// Returns whether the period has exceeded the limit. A busy-waiting program may continue for as long as
    /// virtual time advances at least as fast as the program uses CPU time.
    pub(crate) fn has_expired(&mut self, processes: &[Process], now: Clocks) -> bool {
        let real_time = Instant::now();
        if real_time < self.next_sample {
            return false;
        }
        self.next_sample = real_time + SAMPLE_INTERVAL;
        let ticks: u64 = processes.iter().map(|process| total_cpu_ticks(process.id)).sum();
        let used = ticks.saturating_sub(*self.initial_ticks.get_or_insert(ticks));
        used > self.limit_secs * 100 && used > now.monotonic.saturating_sub(self.start) / TICK_NS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_output_restarts_the_count() {
        let mut watchdog = Watchdog::new(Clocks { monotonic: 0, wall: 0 });
        for expected in [None, Some(7)] {
            watchdog.initial_ticks = Some(7);
            watchdog.end_startup();
            assert_eq!((watchdog.limit_secs, watchdog.initial_ticks), (CPU_LIMIT_SECS, expected));
        }
    }
}
