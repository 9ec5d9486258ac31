//! Bandwidth limits. A throttled link transmits one message at a time, in the order they were sent.
//!
//! At 100 bytes per second, two 50-byte messages sent at 0 s and 0.1 s depart at 0.5 s and 1 s.
//!
//! The size of a message is the number of bytes that it feeds to a hasher. Strategies therefore need not
//! report message sizes, and the time to send a snapshot grows with the data that it contains.

use std::hash::{Hash, Hasher};

use anachron_sorted::SortedMap;
use anachron_vocabulary::{VirtualDuration, VirtualTime};

/// The links that are or have been throttled, keyed by the endpoint indices of sender and receiver.
#[derive(Default)]
pub(crate) struct ThrottledLinks(SortedMap<(usize, usize), Throttle>);

#[derive(Default)]
struct Throttle {
    /// The limit of each active fault. The lowest one applies.
    bytes_per_second: Vec<u32>,
    /// The time at which the last message finishes transmitting.
    busy_until: VirtualTime,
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
    pub(crate) fn transmit(&mut self, now: VirtualTime, link: (usize, usize), size: u64) -> VirtualTime {
        let Some(state) = self.0.get_mut(&link) else { return now };
        let Some(&rate) = state.bytes_per_second.iter().min() else { return now };
        let nanoseconds = u128::from(size) * 1_000_000_000 / u128::from(rate.max(1));
        state.busy_until =
            state.busy_until.max(now) + VirtualDuration(u64::try_from(nanoseconds).unwrap_or(u64::MAX));
        state.busy_until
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
            links.transmit(VirtualTime(millis * 1_000_000), (0, 1), message_size(&[0_u64; 4].as_slice())).0
                / 1_000_000
        };
        links.update_limit((0, 1), 400, true); // 32 bytes plus an 8-byte length take 100 ms.
        assert_eq!((depart(&mut links, 0), depart(&mut links, 10), depart(&mut links, 500)), (100, 200, 600));
        links.update_limit((0, 1), 40, true);
        assert_eq!(depart(&mut links, 1_000), 2_000);
        links.update_limit((0, 1), 40, false);
        assert_eq!(depart(&mut links, 1_000), 2_100);
        links.update_limit((0, 1), 400, false);
        assert_eq!(depart(&mut links, 1_000), 1_000);
    }
}
