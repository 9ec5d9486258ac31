//! Assigns the [`Arrivals`] of a client to its idle streams.

use anachron_vocabulary::{ClientId, VirtualDuration};

use super::Simulation;
use crate::Arrivals;

/// The streams of a client that has a rate.
pub(super) struct StreamPool {
    arrivals: Arrivals,
    /// The idle streams. The most recently used one is taken first, because it knows the leader.
    idle: Vec<ClientId>,
    /// Whether a stream is waiting to call the next operation.
    is_assigned: bool,
    /// The number of arrivals that have been assigned.
    turn: usize,
}

impl Simulation<'_> {
    /// Schedules the first call of every client.
    pub(super) fn start_clients(&mut self) {
        for (mut idle, arrivals) in Arrivals::of_clients(&self.env.clients, self.env.seed) {
            for stream in &idle {
                self.clients[stream.index()].pool = Some(self.pools.len());
            }
            idle.reverse();
            self.pools.push(StreamPool { arrivals, idle, is_assigned: false, turn: 0 });
            self.assign_arrival(self.pools.len() - 1);
        }
        for index in 0..self.clients.len() {
            if self.clients[index].pool.is_none() {
                let first_call = self.clients[index].start();
                self.schedule_wakeup(index, first_call);
            }
        }
    }

    /// Handles a call by the stream that was assigned an arrival.
    pub(super) fn on_stream_busy(&mut self, pool: usize) {
        self.pools[pool].is_assigned = false;
        self.assign_arrival(pool);
    }

    /// Handles the end of a stream's operation.
    pub(super) fn on_stream_idle(&mut self, pool: usize, stream: ClientId) {
        self.pools[pool].idle.push(stream);
        self.assign_arrival(pool);
    }

    fn assign_arrival(&mut self, pool: usize) {
        let pool = &mut self.pools[pool];
        if !pool.is_assigned
            && let Some(stream) = pool.idle.pop()
            && let Some(arrival) = pool.arrivals.next()
        {
            pool.is_assigned = true;
            // The stream's previous operation may have ended just now.
            let call = arrival.max(self.now + VirtualDuration::nanos(1));
            self.clients[stream.index()].assign_call(call);
            // If each stream rotated by itself, the order of the nodes would depend on how many streams a strategy keeps busy.
            if self.settings.benchmark {
                self.clients[stream.index()].rotate_to(pool.turn);
                pool.turn += 1;
            }
            self.schedule_wakeup(stream.index(), Some(call));
        }
    }
}
