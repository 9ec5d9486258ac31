//! Applies bandwidth limits to messages, and brings their arrivals forward when a limit ends.
//!
//! An arrival is queued when its message is sent, as on any other link, because the end of a limit may not be known yet.

use anachron_vocabulary::{Endpoint, VirtualTime};

use super::{SimEvent, Simulation};
use crate::bandwidth::Arrival;

impl Simulation<'_> {
    /// Starts or ends a fault that limits the bandwidth of links.
    pub(super) fn throttle(
        &mut self,
        from: &[Endpoint],
        to: &[Endpoint],
        bytes_per_second: u32,
        begins: bool,
    ) {
        for (from, to) in from.iter().flat_map(|from| to.iter().map(move |to| (*from, *to))) {
            let link = (self.network.endpoint_index(from), self.network.endpoint_index(to));
            if from != to {
                self.throttled_links.update_limit(link, bytes_per_second, begins);
                if !begins {
                    self.drain(link);
                }
            }
        }
    }

    /// Returns the departure time of a message that is sent now. It is later than now only on a throttled link.
    #[inline]
    pub(super) fn departure(
        &mut self,
        sender: usize,
        receiver: usize,
        size: impl FnOnce() -> u64,
    ) -> VirtualTime {
        if self.throttled_links.is_empty() {
            return self.now;
        }
        let previous_arrival = *self.network.last_arrival(sender, receiver);
        self.throttled_links.transmit(self.now, (sender, receiver), size(), previous_arrival)
    }

    /// Queues an arrival of the last message that was given a [`departure`](Self::departure) on a link.
    #[inline]
    pub(super) fn queue_arrival(
        &mut self,
        (from, to): (Endpoint, Endpoint),
        at: VirtualTime,
        event: SimEvent,
    ) {
        let event = self.queue.push(at, event);
        if !self.throttled_links.is_empty() {
            let link = (self.network.endpoint_index(from), self.network.endpoint_index(to));
            self.throttled_links.add_arrival(link, Arrival { at, event });
        }
    }

    /// Moves the arrivals of a link's waiting messages to suit its current limit.
    fn drain(&mut self, (sender, receiver): (usize, usize)) {
        let mut is_first = true;
        self.throttled_links.speed_up(self.now, (sender, receiver), |transmission, saved| {
            let overtaken_until = transmission.previous_arrival;
            let last_arrival = self.network.last_arrival(sender, receiver);
            if std::mem::take(&mut is_first) {
                *last_arrival = transmission.previous_arrival;
            }
            transmission.previous_arrival = *last_arrival;
            for arrival in &mut transmission.arrivals {
                let is_in_order = arrival.at >= overtaken_until;
                arrival.at = VirtualTime(arrival.at.0 - saved.0);
                if is_in_order {
                    arrival.at = self.network.schedule_arrival(sender, receiver, arrival.at);
                }
                arrival.event = self.queue.reschedule(arrival.event, arrival.at);
            }
        });
    }
}
