//! Bandwidth limits. A throttled link transmits one message at a time, in the order they were sent.
//!
//! At 100 bytes per second, two 50-byte messages sent at 0 s and 0.1 s depart at 0.5 s and 1 s.
//!
//! The size of a message is the number of bytes that it feeds to a hasher. Strategies therefore need not
//! report message sizes, and the time to send a snapshot grows with the data that it contains.

use std::collections::VecDeque;
use std::hash::{Hash, Hasher};

use anachron_sorted::SortedMap;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::queue::EventHandle;

/// The links that are or have been throttled, keyed by the endpoint indices of sender and receiver.
#[derive(Default)]
pub(crate) struct ThrottledLinks(SortedMap<(usize, usize), Throttle>);

#[derive(Default)]
struct Throttle {
    /// The limit of each active fault. The lowest one applies.
    bytes_per_second: Vec<u32>,
    /// The messages that had not departed when the link was last used.
    waiting: VecDeque<Transmission>,
}

/// A message that waits for a throttled link, or is being transmitted.
pub(crate) struct Transmission {
    departure: VirtualTime,
    bytes_per_second: u32,
    /// The last arrival of the earlier messages, on a FIFO link.
    pub(crate) previous_arrival: VirtualTime,
    /// The arrivals of the message and of any duplicate. None precedes the departure, so their events are still queued.
    pub(crate) arrivals: Vec<Arrival>,
}

/// The queued event that delivers a message.
pub(crate) struct Arrival {
    pub(crate) at: VirtualTime,
    pub(crate) event: EventHandle,
}

impl Throttle {
    fn forget_departed(&mut self, now: VirtualTime) {
        while self.waiting.pop_front_if(|transmission| transmission.departure <= now).is_some() {}
    }
}

impl ThrottledLinks {
    /// Returns whether no link has ever been throttled.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds a limit to `link` if `begins` is true, and removes it otherwise.
    pub(crate) fn update_limit(&mut self, link: (usize, usize), bytes_per_second: u32, begins: bool) {
        let rates = &mut self.0.entry(link).or_default().bytes_per_second;
        if begins {
            rates.push(bytes_per_second);
        } else if let Some(index) = rates.iter().position(|&rate| rate == bytes_per_second) {
            rates.remove(index);
        }
    }

    /// Queues a message of `size` bytes and returns the time at which it finishes transmitting. Returns `now`
    /// if the link has no active limit.
    pub(crate) fn transmit(
        &mut self,
        now: VirtualTime,
        link: (usize, usize),
        size: u64,
        previous_arrival: VirtualTime,
    ) -> VirtualTime {
        let Some(state) = self.0.get_mut(&link) else { return now };
        state.forget_departed(now);
        let Some(&rate) = state.bytes_per_second.iter().min() else { return now };
        let nanoseconds = u128::from(size) * 1_000_000_000 / u128::from(rate.max(1));
        let start = state.waiting.back().map_or(now, |last| last.departure);
        let departure = start + VirtualDuration(u64::try_from(nanoseconds).unwrap_or(u64::MAX));
        state.waiting.push_back(Transmission {
            departure,
            bytes_per_second: rate,
            previous_arrival,
            arrivals: Vec::new(),
        });
        departure
    }

    /// Records an arrival of the message that was last passed to [`transmit`](Self::transmit).
    pub(crate) fn add_arrival(&mut self, link: (usize, usize), arrival: Arrival) {
        if let Some(transmission) = self.0.get_mut(&link).and_then(|state| state.waiting.back_mut()) {
            transmission.arrivals.push(arrival);
        }
    }

    /// Lets the waiting messages use the bandwidth that the end of a limit has freed. Calls `on_change` with each message that
    /// now departs earlier, and the time that it saves.
    pub(crate) fn speed_up(
        &mut self,
        now: VirtualTime,
        link: (usize, usize),
        mut on_change: impl FnMut(&mut Transmission, VirtualDuration),
    ) {
        let Some(state) = self.0.get_mut(&link) else { return };
        state.forget_departed(now);
        let limit = state.bytes_per_second.iter().min().copied();
        let mut old_departure = now;
        let mut departure = now;
        for transmission in &mut state.waiting {
            if let Some(limit) = limit {
                let rate = limit.max(transmission.bytes_per_second);
                let remaining = u128::from(transmission.departure.since(old_departure).0);
                let scaled = remaining * u128::from(transmission.bytes_per_second) / u128::from(rate.max(1));
                departure += VirtualDuration(u64::try_from(scaled).expect("the time does not grow"));
                transmission.bytes_per_second = rate;
            }
            old_departure = std::mem::replace(&mut transmission.departure, departure);
            if departure < old_departure {
                on_change(transmission, old_departure.since(departure));
            }
        }
    }
}

/// Returns the size of a message in bytes. The result is the same on every platform.
pub(crate) fn message_size(message: &impl Hash) -> u64 {
    let mut counter = ByteCounter(0);
    message.hash(&mut counter);
    counter.0
}

struct ByteCounter(u64);

impl Hasher for ByteCounter {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    fn write_usize(&mut self, _: usize) {
        self.0 += 8;
    }

    fn write_isize(&mut self, _: isize) {
        self.0 += 8;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_queue_at_the_lowest_active_limit() {
        let mut links = ThrottledLinks::default();
        assert!(links.is_empty());
        let depart = |links: &mut ThrottledLinks, millis: u64| {
            links
                .transmit(
                    VirtualTime(millis * 1_000_000),
                    (0, 1),
                    message_size(&[0_u64; 4].as_slice()),
                    VirtualTime::ZERO,
                )
                .0
                / 1_000_000
        };
        links.update_limit((0, 1), 400, true); // 32 bytes plus an 8-byte length take 100 ms.
        assert_eq!((depart(&mut links, 0), depart(&mut links, 10), depart(&mut links, 500)), (100, 200, 600));
        links.update_limit((0, 1), 40, true);
        assert_eq!(depart(&mut links, 1_000), 2_000);
        links.update_limit((0, 1), 40, false);
        links.speed_up(VirtualTime(1_500_000_000), (0, 1), |_, saved| {
            assert_eq!(saved, VirtualDuration::millis(450));
        });
        assert_eq!(depart(&mut links, 1_500), 1_650, "half of the previous message was left");
        links.update_limit((0, 1), 400, false);
        assert_eq!(depart(&mut links, 1_500), 1_500);
    }
}
