//! Keeps the leases of clients alive, and records in the history when a lock may have expired.
//!
//! The checker's lock models know no expiry. A release with an unknown outcome means the same: the lock may become free at any
//! later time, or never. An additional client calls one when
//!
//! - the holder's session ends,
//! - the holder tries to release a lease, and fails, or
//! - a lease with a fencing token runs out. Without a token, nothing stops the old holder, so it still counts as one.
//!
//! A keep-alive is not a message. It takes no time, and arrives unless the client is down, paused or cut off from its worker.

use anachron_history::{History, Record, Timestamp};
use anachron_node::{Answer, RequestId};
use anachron_sorted::SortedSet;
use anachron_trace::Loss;
use anachron_vocabulary::{ClientId, Endpoint, NodeId, Operation, Outcome, VirtualDuration, VirtualTime};

use super::clients::{timestamp, unused_name};
use super::{Occasion, SimEvent, Simulation};
use crate::Environment;
use crate::client::Grant;
use crate::replicas::{Replicas, Response};

const CLIENT_NAME: &str = "expiry";

const KEEP_ALIVES_PER_LEASE: u64 = 8;

const MIN_KEEP_ALIVE_INTERVAL: VirtualDuration = VirtualDuration::micros(100);

/// Returns whether a record of a simulated history stands for the expiry of a lock, instead of a client's request.
pub fn is_expiry(history: &History, record: &Record) -> bool {
    record.end == Some(record.call)
        && record.outcome == Outcome::Unknown
        && history.client_name(record.client).starts_with(CLIENT_NAME)
}

/// The leases of a run.
#[derive(Default)]
pub(super) struct Leases {
    /// The nodes that grant leases. Empty unless leases expire.
    pub(super) workers: Vec<NodeId>,
    /// The session and serial number of each acquire whose expiry is in the history.
    expired: SortedSet<(ClientId, u64)>,
    /// The client of each lease that is still running.
    pub(super) holders: Vec<ClientId>,
}

impl Leases {
    /// Returns the name of the client that records expiries, if there are any.
    pub(super) fn client_name(&self, env: &Environment) -> Option<String> {
        (!self.expired.is_empty()).then(|| unused_name(env, CLIENT_NAME))
    }
}

/// A lease that a worker holds on behalf of a client.
pub(crate) struct Lease {
    worker: NodeId,
    acquire: RequestId,
    /// The grant, if it has a fencing token and the client was still waiting for it.
    fenced: Option<Grant>,
    /// The end of the lease, as the client last learned it.
    until: Option<VirtualTime>,
    interval: VirtualDuration,
}

impl Simulation<'_> {
    /// Tells the clients which nodes are workers.
    pub(super) fn find_workers(&mut self, replicas: &dyn Replicas) {
        let workers = replicas.workers();
        for client in &mut self.clients {
            client.set_workers(&workers);
        }
        if self.settings.expire_leases {
            self.leases.workers = workers;
        }
    }

    /// Starts the keep-alives for a worker's response. They end at once if it has not granted a lock.
    #[inline(never)]
    pub(super) fn start_keep_alives(&mut self, worker: NodeId, response: &Response) {
        let &(acquire, Answer::Ok(ref reply)) = response else { return };
        let holder = self.client_of(acquire.client);
        let client = &self.clients[holder.index()];
        let fenced = match client.current_operation() {
            Some((_, key, operation)) if client.is_awaiting(acquire) => {
                if *operation != Operation::Acquire {
                    return;
                }
                Some(Grant::new(acquire, key, reply)).filter(|grant| grant.token.is_some())
            }
            _ => None,
        };
        self.leases.holders.push(holder);
        let lease = Lease { worker, acquire, fenced, until: None, interval: MIN_KEEP_ALIVE_INTERVAL };
        self.queue.push(self.now, SimEvent::KeepAlive(Box::new(lease)));
    }

    /// Tells the worker whether the holder is responsive, and the holder when its lease ends.
    #[inline(never)]
    pub(super) fn on_keep_alive_due(&mut self, replicas: &mut dyn Replicas, mut lease: Box<Lease>) {
        let holder = self.client_of(lease.acquire.client);
        self.record_step(12, u64::from(holder.0), u64::from(lease.worker.0));
        let client = &self.clients[holder.index()];
        let is_wanted =
            client.is_awaiting(lease.acquire) || client.grants().any(|grant| grant.acquire == lease.acquire);
        let has_arrived = is_wanted && !self.is_held_back(holder) && !self.is_cut_off(holder, lease.worker);
        self.active_node = lease.worker;
        let local_end = replicas.on_keep_alive_due(lease.worker, lease.acquire, has_arrived);
        let process = &mut self.processes[lease.worker.index()];
        if let Some(local_end) = local_end
            && (lease.until.is_none() || has_arrived && process.pause_faults() == 0)
        {
            let remaining = local_end.0.saturating_sub(process.clock.local(self.now).0);
            lease.until = Some(self.now + VirtualDuration(remaining));
            lease.interval = lease.interval.max(VirtualDuration(remaining / KEEP_ALIVES_PER_LEASE));
        }
        let mut next = self.now + lease.interval;
        if let Some(until) = lease.until.filter(|&until| until > self.now) {
            next = next.min(until);
        } else {
            if is_wanted && let Some(grant) = lease.fenced {
                self.record_expiry(grant, timestamp(self.now));
            }
            // A worker that still has the lock may yet renew it.
            if !is_wanted || local_end.is_none() {
                let position = self.leases.holders.iter().position(|&other| other == holder);
                self.leases.holders.swap_remove(position.expect("every lease is listed"));
                return;
            }
        }
        self.queue.push(next, SimEvent::KeepAlive(lease));
    }

    fn is_cut_off(&mut self, client: ClientId, worker: NodeId) -> bool {
        let client = Endpoint::Client(client);
        let worker = Endpoint::Node(worker);
        let network = &self.network;
        let cut = [(client, worker), (worker, client)].into_iter().find(|&(from, to)| {
            network.is_down(self.now, network.endpoint_index(from), network.endpoint_index(to))
        });
        if let Some(link) = cut {
            self.note(Occasion::Arrived(link, Some(Loss::Cut)));
        }
        cut.is_some()
    }

    /// Records the expiry of the locks that the client at `index` gave up at time `since`.
    pub(super) fn expire_abandoned(&mut self, index: usize, since: Timestamp) {
        while let Some(grant) = self.clients[index].abandoned_grants.pop() {
            self.record_expiry(grant, since);
        }
    }

    #[cold]
    fn record_expiry(&mut self, grant: Grant, time: Timestamp) {
        if !self.schedule_over && self.leases.expired.insert((grant.acquire.client, grant.acquire.serial)) {
            self.history_records.push(Record {
                client: ClientId::from_index(self.env.clients.len()),
                key: grant.key,
                operation: grant.token.map_or(Operation::Release, Operation::ReleaseToken),
                call: time,
                end: Some(time),
                outcome: Outcome::Unknown,
            });
        }
    }
}
