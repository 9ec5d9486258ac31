//! A reliable FIFO link, built from sequence numbers and a hold-back queue. Lamport 1978 (p. 561) assumes
//! that "for any two processes, the messages sent from Pi to Pj are received in the same order as they are
//! sent", and that "every message is eventually received".

use anachron_sorted::SortedMap;

use super::messages::TimestampedRequest;

/// The state of the link with one peer.
#[derive(Debug)]
pub(super) struct Peer<P> {
    /// The number of the peer's requests received, in order and without gaps.
    received: u64,
    /// Requests that arrived out of order. Every sequence number exceeds `received`.
    out_of_order: SortedMap<u64, TimestampedRequest<P>>,
    /// The peer's future requests all have counters greater than this.
    watermark: u64,
    /// Acknowledgements that overtook earlier requests, as a map from the peer's request count to its clock.
    early_acks: SortedMap<u64, u64>,
    /// The number of this node's requests that the peer has persisted, or `None` until it reports that.
    pub(super) acknowledged: Option<u64>,
}

impl<P> Peer<P> {
    /// Creates the state for a peer that has sent nothing yet.
    pub(super) fn new() -> Self {
        Self {
            received: 0,
            out_of_order: SortedMap::new(),
            watermark: 0,
            early_acks: SortedMap::new(),
            acknowledged: None,
        }
    }

    pub(super) fn received(&self) -> u64 {
        self.received
    }

    pub(super) fn watermark(&self) -> u64 {
        self.watermark
    }

    /// Receives requests and returns those that are now in order, with their sequence numbers. If `fifo` is
    /// false (an injected bug), it returns them even after a gap.
    pub(super) fn receive(
        &mut self,
        first: u64,
        requests: Vec<TimestampedRequest<P>>,
        fifo: bool,
    ) -> Vec<(u64, TimestampedRequest<P>)> {
        let mut ready = Vec::new();
        for (number, request) in (first..).zip(requests) {
            if number > self.received {
                self.out_of_order.entry(number).or_insert(request);
            }
        }
        while let Some(request) = self.out_of_order.remove(&(self.received + 1)) {
            self.mark_received(self.received + 1, request.counter);
            ready.push((self.received, request));
        }
        if !fifo {
            while let Some((number, request)) = self.out_of_order.pop_first() {
                self.mark_received(number, request.counter);
                ready.push((number, request));
            }
        }
        ready
    }

    /// Records that a request has been received, now or before a restart.
    pub(super) fn mark_received(&mut self, number: u64, counter: u64) {
        self.received = self.received.max(number);
        // The request itself implies that the peer's future requests have later timestamps.
        self.watermark = self.watermark.max(counter);
        let later = self.early_acks.split_off(&(self.received + 1));
        let ready = std::mem::replace(&mut self.early_acks, later);
        self.watermark = ready.into_values().fold(self.watermark, u64::max);
    }

    /// Records an acknowledgement: every request after the peer's first `sent` has a counter greater than
    /// `clock`. The watermark advances only once those `sent` requests have arrived, unless `fifo` is false
    /// (an injected bug).
    pub(super) fn record_ack(&mut self, sent: u64, clock: u64, fifo: bool) {
        if sent <= self.received || !fifo {
            self.watermark = self.watermark.max(clock);
        } else {
            let known = self.early_acks.entry(sent).or_default();
            *known = clock.max(*known);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(counter: u64) -> TimestampedRequest<()> {
        TimestampedRequest { counter, payload: () }
    }

    fn numbers(received: Vec<(u64, TimestampedRequest<()>)>) -> Vec<u64> {
        received.into_iter().map(|(number, _)| number).collect()
    }

    #[test]
    fn requests_are_received_in_order_exactly_once() {
        let mut peer = Peer::new();
        assert_eq!(numbers(peer.receive(2, vec![request(5)], true)), Vec::<u64>::new());
        assert_eq!(numbers(peer.receive(1, vec![request(4)], true)), [1, 2]);
        assert_eq!(numbers(peer.receive(1, vec![request(4), request(5), request(8)], true)), [3]);
        assert_eq!((peer.received(), peer.watermark()), (3, 8));
    }

    /// The peer acknowledges with clock 9 after sending its second request. While that request is delayed,
    /// the acknowledgement must not advance the watermark.
    #[test]
    fn ack_waits_for_earlier_requests() {
        let mut peer = Peer::new();
        peer.receive(1, vec![request(1)], true);
        peer.record_ack(2, 9, true);
        assert_eq!(peer.watermark(), 1);
        peer.receive(2, vec![request(7)], true);
        assert_eq!(peer.watermark(), 9);
        let mut non_fifo = Peer::<()>::new();
        non_fifo.record_ack(2, 9, false);
        assert_eq!(non_fifo.watermark(), 9);
    }

    #[test]
    fn stale_ack_does_not_lower_watermark() {
        let mut peer = Peer::<()>::new();
        peer.record_ack(0, 9, true);
        peer.record_ack(0, 3, true);
        assert_eq!(peer.watermark(), 9);
    }
}
