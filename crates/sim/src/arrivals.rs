//! Open-loop load: operations arrive at random times, whether or not earlier ones have ended.
//!
//! The streams of a client call its operations in order of arrival. The times depend only on the seed and are generated on
//! demand, so a backlog takes no memory, and metrics can generate the same times again.

use anachron_environment::UNIQUE_VALUES_PER_CLIENT;
use anachron_node::Random;
use anachron_vocabulary::{ClientId, VirtualDuration, VirtualTime};

use crate::streams::Streams;
use crate::{ClientPlan, Distribution, Workload};

/// The arrival times of one client's operations, which form a Poisson process.
pub struct Arrivals {
    gap: Distribution,
    last: VirtualTime,
    remaining: u32,
    random: Random,
}

impl Arrivals {
    /// Returns the streams and the arrivals of each client that has a rate.
    pub fn of_clients(clients: &[ClientPlan], seed: u64) -> Vec<(Vec<ClientId>, Self)> {
        if clients.iter().all(|client| client.workload.rate().is_none()) {
            return Vec::new();
        }
        let with_arrivals = |(process, streams): (usize, Vec<ClientId>)| {
            let Workload::Generated(workload) = &clients[streams[0].index()].workload else { return None };
            let rate = workload.rate?;
            #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // a rate is positive
            let mean = VirtualDuration((1e9 / rate.per_second).round() as u64);
            let arrivals = Self {
                gap: Distribution::Exponential { mean },
                last: workload.start,
                remaining: rate.arrivals.unwrap_or(UNIQUE_VALUES_PER_CLIENT - 1),
                random: Streams::new(seed).arrivals(process),
            };
            Some((streams, arrivals))
        };
        ClientPlan::group_by_process(clients).into_iter().enumerate().filter_map(with_arrivals).collect()
    }
}

impl Iterator for Arrivals {
    type Item = VirtualTime;

    fn next(&mut self) -> Option<VirtualTime> {
        self.remaining = self.remaining.checked_sub(1)?;
        let gap = self.gap.sample([self.random.bits(), self.random.bits()]);
        self.last += gap.max(VirtualDuration::nanos(1));
        Some(self.last)
    }
}
