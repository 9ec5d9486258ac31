//! The times that a file gives its events. Verdicts use only the order of events, and reports show these times beside it.

use anachron_history::Timestamp;
use anachron_history::record::decimal;
use anachron_syntax::timestamp::TimeFormat;

use super::order::Order;
use super::pairing::ClientEvent;

const NANOS_PER_SECOND: i64 = 1_000_000_000;
/// Jepsen's `:time` counts nanoseconds. If events are closer than this on average, the file has some other unit.
const MIN_MEAN_NANOS: u64 = 10_000;
/// Jepsen counts from the start of the test. A later first event suggests an epoch time, whose unit is unknown.
const MAX_START_NANOS: i64 = 1_000 * NANOS_PER_SECOND;

/// The time of each client event of a history whose timestamps are event numbers.
#[derive(Clone, Debug, Default)]
pub struct EventTimes {
    /// The time of each event, by rank.
    times: Vec<i64>,
    /// The number of each event, by rank. Empty if the two are equal.
    pub(super) numbers: Vec<i64>,
    pub(super) format: TimeFormat,
    pub(super) is_edn: bool,
}

impl EventTimes {
    /// Adds the events of a test run whose first rank is `start`, unless any event so far lacks a time.
    pub(super) fn add_run(&mut self, events: &[ClientEvent], order: &Order, start: i64) {
        if usize::try_from(start) != Ok(self.times.len()) || events.iter().any(|event| event.time.is_none()) {
            return;
        }
        let times = events.iter().filter_map(|event| event.time);
        match order {
            Order::File => self.times.extend(times),
            Order::Index(ranks) | Order::Time(ranks) => {
                let mut ranked: Vec<(i64, i64)> = ranks.iter().copied().zip(times).collect();
                ranked.sort_unstable();
                ranked.dedup();
                self.times.extend(ranked.into_iter().map(|(_, time)| time));
            }
        }
    }

    /// Adds further events of the only test run, in file order. A run has no times unless all of its events do.
    pub(super) fn continue_run(&mut self, events: &[ClientEvent], start: i64) {
        let expected = self.times.len() + events.len();
        self.add_run(events, &Order::File, start);
        if self.times.len() < expected {
            self.times = Vec::new();
        }
    }

    /// Returns whether no event has an earlier time than the one before it.
    pub(super) fn are_ascending(&self) -> bool {
        self.times.is_sorted()
    }

    /// Formats the time of an event without rounding it: `70.25 s`, `12:00:00.25 UTC`, or the file's number.
    pub fn text(&self, Timestamp(event): Timestamp) -> Option<String> {
        let rank = if self.numbers.is_empty() {
            usize::try_from(event).ok()?
        } else {
            self.numbers.binary_search(&event).ok()?
        };
        let time = *self.times.get(rank)?;
        if self.format == TimeFormat::Dates {
            let minutes = time.div_euclid(60 * NANOS_PER_SECOND).rem_euclid(24 * 60);
            let nanos = time.rem_euclid(60 * NANOS_PER_SECOND);
            let padding = if nanos < 10 * NANOS_PER_SECOND { "0" } else { "" };
            let seconds = decimal(nanos, NANOS_PER_SECOND);
            return Some(format!("{:02}:{:02}:{padding}{seconds} UTC", minutes / 60, minutes % 60));
        }
        let mean_gap = self.times.last()?.abs_diff(self.times[0]) / self.times.len() as u64;
        if self.is_edn && mean_gap >= MIN_MEAN_NANOS && self.times[0] < MAX_START_NANOS {
            return Some(decimal(time, NANOS_PER_SECOND) + " s");
        }
        Some(decimal(time, self.format.scale()))
    }
}

/// The `:index` of each client event.
#[derive(Default)]
pub(super) struct EventIndices {
    /// The number of leading events whose index is their position, which need not be stored.
    leading: i64,
    others: Vec<i64>,
    is_incomplete: bool,
}

impl EventIndices {
    pub(super) fn add(&mut self, events: &[ClientEvent]) {
        for event in events {
            match event.index {
                None => self.is_incomplete = true,
                Some(index) if index == self.leading && self.others.is_empty() => self.leading += 1,
                Some(index) => self.others.push(index),
            }
        }
    }

    /// Returns the indices in order if the file has other events between them, and otherwise nothing.
    pub(super) fn with_gaps(self) -> Vec<i64> {
        let mut indices = self.others;
        if self.is_incomplete || indices.is_empty() {
            return Vec::new();
        }
        indices.splice(..0, 0..self.leading);
        indices.sort_unstable();

        let last = indices.len() - 1;
        if usize::try_from(indices[last]) == Ok(last) { Vec::new() } else { indices }
    }
}
