//! One end of a TCP connection, as a state machine without I/O.
//!
//! It keeps the behaviour that programs can observe: ordered delivery over a network that drops, duplicates and reorders,
//! Linux's retransmission backoff and timeouts, flow control, keepalive probes and resets. It numbers segments instead of
//! bytes, and has no congestion control.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use nix::errno::Errno;

const SECOND: u64 = 1_000_000_000;

/// The number of bytes that may be in flight, or waiting for the receiver to make room.
const WINDOW: u64 = 1 << 20;

/// Linux's retransmission timeouts: the first for a `SYN`, the first for other segments, and the longest.
const SYN_RTO: u64 = SECOND;
const MIN_RTO: u64 = SECOND / 5;
const MAX_RTO: u64 = 120 * SECOND;

/// The times after which Linux gives up on a `SYN` and on other segments, by default.
const CONNECT_TIMEOUT: u64 = 127 * SECOND;
const DEFAULT_USER_TIMEOUT: u64 = 924 * SECOND;

/// The length of the `TIME_WAIT` state.
const TIME_WAIT: u64 = 60 * SECOND;

/// The data in a packet. Its hash depends only on its length.
///
/// Some servers derive nonces from the CPU's cycle counter, which cannot be intercepted. Those bytes differ between runs without
/// changing anything else, so they must not change the fingerprint.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Bytes(pub(super) Arc<[u8]>);

impl Hash for Bytes {
    fn hash<H: Hasher>(&self, state: &mut H) {
        // The simulator measures the size of a message by hashing it.
        self.0.chunks(256).for_each(|chunk| state.write(&[0; 256][..chunk.len()]));
        state.write_usize(self.0.len());
    }
}

/// The contents of a numbered segment.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Payload {
    Syn,
    /// Empty data is a window probe.
    Data(Bytes),
    Fin,
}

/// A message from one end of a connection to the other.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Segment {
    Reset,
    /// Asks for an acknowledgement. It has no number, so losing it does not delay data.
    Keepalive,
    Regular {
        /// The number of segments that the sender has received in order.
        ack: u64,
        /// The number of bytes that the sender has passed to its program.
        consumed: u64,
        /// A sequence number and its payload, or `None` for a bare acknowledgement.
        payload: Option<(u64, Payload)>,
    },
}

impl Segment {
    /// Returns whether this segment opens a connection.
    pub(super) fn is_connection_request(&self) -> bool {
        matches!(self, Self::Regular { ack: 0, payload: Some((_, Payload::Syn)), .. })
    }
}

/// The timeouts that a program has set with socket options, in nanoseconds.
#[derive(Clone, Copy, Default)]
pub(super) struct Timeouts {
    /// How long data may remain unacknowledged.
    pub(super) user: Option<u64>,
    pub(super) keepalive: Option<Keepalive>,
}

#[derive(Clone, Copy)]
pub(super) struct Keepalive {
    pub(super) idle: u64,
    pub(super) interval: u64,
    pub(super) count: u64,
}

/// The state of one end of a connection.
#[derive(Default)]
pub(super) struct Connection {
    pub(super) timeouts: Timeouts,
    /// The limit that replaces [`WINDOW`], if the program has set one.
    pub(super) send_buffer: Option<u64>,
    /// The segments to send.
    pub(super) outbox: Vec<Segment>,
    /// The bytes that have arrived in order and have not been passed to the program.
    pub(super) inbox: VecDeque<u8>,
    /// The reason that the connection failed, after which it does nothing.
    pub(super) failure: Option<Errno>,
    pub(super) has_received_fin: bool,
    pub(super) has_sent_fin: bool,
    /// Whether the program has closed the socket, so that further data causes a reset.
    pub(super) is_closed: bool,
    /// The number of segments that the peer has acknowledged, which is also the sequence number of the first in
    /// `unacknowledged`.
    acknowledged: u64,
    unacknowledged: VecDeque<Payload>,
    received: u64,
    out_of_order: BTreeMap<u64, Payload>,
    bytes_sent: u64,
    consumed: u64,
    peer_consumed: u64,
    rto: u64,
    retransmit_at: u64,
    /// The time at which the wait for an acknowledgement began. Each acknowledgement of a new segment restarts the wait.
    waiting_since: u64,
    last_received_at: u64,
    /// The number of keepalive probes since a segment last arrived, and the time of the last one.
    probes: (u64, u64),
    /// The time at which data was last sent, or consumed by the peer.
    last_progress_at: u64,
    /// The time at which this end sent its `FIN`, if it was the first to do so.
    active_close_at: Option<u64>,
}

impl Connection {
    /// Creates the connecting end of a connection, and queues its `SYN`.
    pub(super) fn new(now: u64, timeouts: Timeouts) -> Self {
        let mut connection = Self { timeouts, last_received_at: now, ..Self::default() };
        connection.enqueue(Payload::Syn, now);
        connection
    }

    /// Creates the accepting end of a connection, whose `SYN` acknowledges the peer's.
    pub(super) fn accept(now: u64, timeouts: Timeouts) -> Self {
        let mut connection = Self { timeouts, last_received_at: now, received: 1, ..Self::default() };
        connection.enqueue(Payload::Syn, now);
        connection
    }

    pub(super) fn is_established(&self) -> bool {
        self.acknowledged > 0 && self.received > 0
    }

    /// Returns whether the connection has failed, or has been shut down in both directions.
    pub(super) fn has_ended(&self) -> bool {
        self.failure.is_some() || self.has_sent_fin && self.has_received_fin && self.unacknowledged.is_empty()
    }

    /// Returns whether the connection is open, closing or in `TIME_WAIT`.
    pub(super) fn occupies_port(&self, now: u64) -> bool {
        let lingers = self.active_close_at.is_some_and(|time| now < time + TIME_WAIT);
        self.failure.is_none() && (!self.is_closed || !self.unacknowledged.is_empty() || lingers)
    }

    /// Returns the state as Linux numbers it.
    pub(super) fn state(&self) -> u8 {
        match (self.has_sent_fin, self.has_received_fin) {
            _ if self.has_ended() => 7,                           // CLOSE
            _ if !self.is_established() => 2,                     // SYN_SENT
            (false, false) => 1,                                  // ESTABLISHED
            (true, false) if self.unacknowledged.is_empty() => 5, // FIN_WAIT2
            (true, false) => 4,                                   // FIN_WAIT1
            (false, true) => 8,                                   // CLOSE_WAIT
            (true, true) => 9,                                    // LAST_ACK
        }
    }

    /// Returns the number of bytes that have been sent and are not known to be in the peer's receive buffer.
    pub(super) fn queued_bytes(&self) -> u64 {
        self.bytes_sent - self.peer_consumed
    }

    /// Returns the number of bytes that the program may send.
    pub(super) fn room(&self) -> u64 {
        if self.is_established() {
            self.send_buffer.unwrap_or(WINDOW).saturating_sub(self.queued_bytes())
        } else {
            0
        }
    }

    pub(super) fn send(&mut self, bytes: &[u8], now: u64) {
        self.bytes_sent += bytes.len() as u64;
        self.last_progress_at = now;
        self.enqueue(Payload::Data(Bytes(bytes.into())), now);
    }

    /// Ends the outgoing stream.
    pub(super) fn shut_down(&mut self, now: u64) {
        if self.failure.is_none() && !std::mem::replace(&mut self.has_sent_fin, true) {
            self.active_close_at = (!self.has_received_fin).then_some(now);
            self.enqueue(Payload::Fin, now);
        }
    }

    /// Handles the program closing the socket. Like Linux, this resets the connection if `aborts` is set
    /// or the handshake is incomplete.
    pub(super) fn close(&mut self, aborts: bool, now: u64) {
        self.is_closed = true;
        if aborts || !self.is_established() {
            self.reset();
        } else {
            self.shut_down(now);
        }
    }

    pub(super) fn reset(&mut self) {
        if self.failure.is_none() {
            self.outbox.push(Segment::Reset);
            self.fail(Errno::ECONNRESET);
        }
    }

    /// Removes bytes that have been passed to the program from the inbox, which opens the peer's window.
    pub(super) fn consume(&mut self, count: usize) {
        self.inbox.drain(..count);
        self.consumed += count as u64;
        match self.outbox.last_mut() {
            Some(Segment::Regular { consumed, .. }) => *consumed = self.consumed,
            _ if self.failure.is_none() => self.transmit(None),
            _ => {}
        }
    }

    pub(super) fn receive(&mut self, segment: Segment, now: u64) {
        if segment == Segment::Reset {
            if !self.has_ended() {
                self.fail(if self.is_established() { Errno::ECONNRESET } else { Errno::ECONNREFUSED });
            }
            return;
        }
        if self.failure.is_some() {
            return self.outbox.push(Segment::Reset);
        }
        (self.last_received_at, self.probes) = (now, (0, 0));
        let Segment::Regular { ack, consumed, payload } = segment else { return self.transmit(None) };
        if consumed > self.peer_consumed {
            (self.peer_consumed, self.last_progress_at) = (consumed, now);
        }
        if ack > self.acknowledged {
            self.unacknowledged.drain(..(ack - self.acknowledged) as usize);
            self.acknowledged = ack;
            self.restart_timer(now);
        }
        let Some((number, payload)) = payload else { return };
        if number >= self.received {
            self.out_of_order.insert(number, payload);
        }
        while let Some(payload) = self.out_of_order.remove(&self.received) {
            self.received += 1;
            match payload {
                Payload::Syn => {}
                Payload::Data(Bytes(bytes)) if self.is_closed && !bytes.is_empty() => return self.reset(),
                Payload::Data(Bytes(bytes)) => self.inbox.extend(&*bytes),
                Payload::Fin => self.has_received_fin = true,
            }
        }
        self.transmit(None);
    }

    /// Returns the time at which [`on_timer`](Self::on_timer) must be called.
    pub(super) fn deadline(&self) -> Option<u64> {
        if self.failure.is_some() {
            None
        } else if !self.unacknowledged.is_empty() {
            Some(self.retransmit_at.min(self.give_up_at()))
        } else if self.is_closed {
            None
        } else if self.room() == 0 {
            // The segment that reopens the window may be lost.
            Some(self.last_received_at + SECOND)
        } else {
            self.timeouts.keepalive.map(|keepalive| match self.probes {
                (0, _) => self.last_received_at + keepalive.idle,
                (_, last) => last + keepalive.interval,
            })
        }
    }

    pub(super) fn on_timer(&mut self, now: u64) {
        if self.unacknowledged.is_empty() {
            self.probe(now);
        } else if now >= self.give_up_at() {
            self.fail(Errno::ETIMEDOUT);
        } else {
            self.rto = (2 * self.rto).min(MAX_RTO);
            self.retransmit_at = now + self.rto;
            for (number, payload) in (self.acknowledged..).zip(self.unacknowledged.clone()) {
                self.transmit(Some((number, payload)));
            }
        }
    }

    /// Sends a window probe or a keepalive probe, unless it is time to give up.
    fn probe(&mut self, now: u64) {
        let (is_full, (count, _)) = (self.room() == 0, self.probes);
        let has_timed_out = match self.timeouts.user {
            Some(limit) if is_full => now >= self.last_progress_at + limit,
            Some(limit) => count > 0 && now >= self.last_received_at + limit,
            None => self.timeouts.keepalive.is_some_and(|keepalive| count >= keepalive.count),
        };
        if has_timed_out {
            self.outbox.push(Segment::Reset);
            self.fail(Errno::ETIMEDOUT);
        } else if is_full {
            self.enqueue(Payload::Data(Bytes::default()), now);
        } else {
            self.probes = (count + 1, now);
            self.outbox.push(Segment::Keepalive);
        }
    }

    fn give_up_at(&self) -> u64 {
        let limit = if self.acknowledged == 0 { CONNECT_TIMEOUT } else { DEFAULT_USER_TIMEOUT };
        self.waiting_since.saturating_add(self.timeouts.user.unwrap_or(limit))
    }

    fn enqueue(&mut self, payload: Payload, now: u64) {
        if self.unacknowledged.is_empty() {
            self.restart_timer(now);
        }
        self.transmit(Some((self.acknowledged + self.unacknowledged.len() as u64, payload.clone())));
        self.unacknowledged.push_back(payload);
    }

    fn restart_timer(&mut self, now: u64) {
        self.rto = if self.acknowledged == 0 { SYN_RTO } else { MIN_RTO };
        (self.retransmit_at, self.waiting_since) = (now + self.rto, now);
    }

    fn transmit(&mut self, payload: Option<(u64, Payload)>) {
        self.outbox.push(Segment::Regular { ack: self.received, consumed: self.consumed, payload });
    }

    fn fail(&mut self, error: Errno) {
        self.failure = Some(error);
        (self.unacknowledged, self.out_of_order) = (VecDeque::new(), BTreeMap::new());
    }
}

#[cfg(test)]
mod tests {
    use rand_chacha::ChaCha8Rng;
    use rand_core::{Rng as _, SeedableRng as _};

    use super::*;

    fn deliver(from: &mut Connection, to: &mut Connection, now: u64) {
        for segment in from.outbox.drain(..) {
            to.receive(segment, now);
        }
    }

    fn established(timeouts: Timeouts) -> (Connection, Connection) {
        let (mut client, mut server) = (Connection::new(0, timeouts), Connection::accept(0, timeouts));
        assert!(client.outbox.pop().unwrap().is_connection_request());
        deliver(&mut server, &mut client, 0);
        deliver(&mut client, &mut server, 0);
        assert!(client.is_established() && server.is_established());
        (client, server)
    }

    /// Fires timers while every segment is lost, and returns their times.
    fn time_out(connection: &mut Connection) -> Vec<u64> {
        std::iter::from_fn(|| connection.deadline().inspect(|&now| connection.on_timer(now))).collect()
    }

    #[test]
    fn delivers_the_stream_despite_loss_duplication_and_reordering() {
        for seed in 0..50 {
            let mut random = ChaCha8Rng::seed_from_u64(seed);
            let (client, server) = established(Timeouts::default());
            let mut ends = [client, server];
            let data: Vec<u8> = (0..=255).collect();
            data.chunks(7).for_each(|chunk| ends[0].send(chunk, 0));
            ends[0].shut_down(0);
            let (mut in_flight, mut now) = (Vec::new(), 0);
            while !ends[1].has_received_fin {
                for (index, end) in ends.iter_mut().enumerate() {
                    in_flight.extend(end.outbox.drain(..).map(|segment| (1 - index, segment)));
                }
                if in_flight.is_empty() {
                    now = ends[0].deadline().unwrap();
                    ends[0].on_timer(now);
                    continue;
                }
                let (to, segment) = in_flight.swap_remove(random.next_u32() as usize % in_flight.len());
                (0..random.next_u32() % 3).for_each(|_| ends[to].receive(segment.clone(), now));
            }
            assert_eq!(Vec::from(ends[1].inbox.clone()), data);
        }
    }

    #[test]
    fn an_unanswered_syn_is_retransmitted_with_linux_backoff() {
        let mut client = Connection::new(0, Timeouts::default());
        assert_eq!(time_out(&mut client), [1, 3, 7, 15, 31, 63, 127].map(|seconds| seconds * SECOND));
        assert_eq!(client.failure, Some(Errno::ETIMEDOUT));
    }

    #[test]
    fn keepalive_detects_a_silent_peer() {
        let (mut client, _) = established(Timeouts {
            user: None,
            keepalive: Some(Keepalive { idle: 5 * SECOND, interval: SECOND, count: 3 }),
        });
        assert_eq!(time_out(&mut client), [5, 6, 7, 8].map(|seconds| seconds * SECOND));
        assert_eq!(client.failure, Some(Errno::ETIMEDOUT));
    }

    #[test]
    fn a_probe_recovers_a_lost_window_update() {
        let (mut client, mut server) = established(Timeouts::default());
        client.send(&vec![0; WINDOW as usize], 0);
        deliver(&mut client, &mut server, 0);
        deliver(&mut server, &mut client, 0);
        server.consume(100);
        server.outbox.clear();
        assert_eq!(client.room(), 0);
        client.on_timer(client.deadline().unwrap());
        deliver(&mut client, &mut server, SECOND);
        deliver(&mut server, &mut client, SECOND);
        assert_eq!(client.room(), 100);
    }

    #[test]
    fn data_for_a_closed_socket_resets_the_connection() {
        let (mut client, mut server) = established(Timeouts::default());
        server.close(false, 0);
        deliver(&mut server, &mut client, 0);
        assert!(client.has_received_fin && client.failure.is_none());
        client.send(b"late", 0);
        deliver(&mut client, &mut server, 0);
        deliver(&mut server, &mut client, 0);
        assert_eq!(client.failure, Some(Errno::ECONNRESET));
    }
}
